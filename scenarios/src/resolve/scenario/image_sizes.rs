//! Gives images the sizes that the nodes of a cluster dump report.

use super::pod_lifecycle::MAX_IMAGE_SIZE_MIB;
use crate::known::known_software::strip_image_tag;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::typed_quantity::parse_typed_memory;
use sim_eks::{Model, Plan};
use sim_kernel::SortedMap;

/// Sets the size of each image that has none, if `image_sizes` lists the image or another tag of its repository.
pub(super) fn resolve(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let sizes = read_sizes(file, errors);
    if sizes.is_empty() {
        return;
    }
    let Plan { deployments, cluster, .. } = &mut model.plan;
    let daemons = cluster.daemon_sets.iter_mut().map(|set| &mut set.start);
    for start in deployments.iter_mut().map(|workload| &mut workload.control.start).chain(daemons) {
        let inits = start.init_containers.iter_mut().filter_map(|init| init.image.as_mut());
        for image in inits.chain([&mut start.image]).filter(|image| image.size_mib.is_none()) {
            let Some(name) = image.name.as_deref().map(without_default_registry) else { continue };
            image.size_mib = sizes.get(name).or_else(|| sizes.get(strip_image_tag(name))).copied();
        }
    }
}

/// Returns the size in MiB of each listed image, and the largest size in each repository.
fn read_sizes<'f>(file: &'f Fields, errors: &mut Errors) -> SortedMap<&'f str, u64> {
    let mut sizes = SortedMap::new();
    for nodes in file.tables("observed_nodes").into_iter().flatten() {
        for leaf in nodes.leaves("image_sizes").into_iter().flatten() {
            let Some(mib) = parse_typed_memory(&leaf.text).ok().filter(|mib| *mib <= MAX_IMAGE_SIZE_MIB) else {
                let problem = format!("expected an image size such as \"300Mi\", found {}", quoted(&leaf.text));
                errors.add(leaf.line, format!("{}.{}", nodes.key_path("image_sizes"), leaf.path), problem);
                continue;
            };
            let name = without_default_registry(&leaf.path);
            for key in [name, strip_image_tag(name)] {
                let largest: &mut u64 = sizes.entry(key).or_default();
                *largest = mib.max(*largest);
            }
        }
    }
    sizes
}

/// Removes the prefixes that the container runtime adds to the name of an image on Docker Hub.
fn without_default_registry(image: &str) -> &str {
    let path = image.strip_prefix("docker.io/").unwrap_or(image);
    path.strip_prefix("library/").unwrap_or(path)
}
