//! Finds the services that a change renames, so that a new name cannot hide a regression.
//!
//! The outages of a renamed service are compared, except in a rollout or a targeted node failure.

use scenarios::image_repository;
use sim_eks::Model;
use sim_kernel::{SortedMap, SortedSet};

/// The properties by which a service is recognized under another name, the most reliable first: its pod labels, its
/// name without the namespace, its image, and its image repository.
type Identity = [Option<String>; 4];

/// Returns the former name of each renamed service, keyed by its new name. A removed and an added service are the same
/// if they share a property of their [`Identity`] that no other removed or added service has.
pub(super) fn former_names([before, after]: [&Model; 2]) -> SortedMap<String, String> {
    let (mut removed, mut added) = (services_only_in(before, after), services_only_in(after, before));
    let mut former_names = SortedMap::new();
    for property in 0..Identity::default().len() {
        let old_names = names_by_property(&removed, property);
        for (value, new_names) in names_by_property(&added, property) {
            if let (Some([old]), [new]) = (old_names.get(&value).map(Vec::as_slice), &new_names[..]) {
                removed.remove(old);
                added.remove(new);
                former_names.insert(new.clone(), old.clone());
            }
        }
    }
    former_names
}

fn services_only_in(model: &Model, other: &Model) -> SortedMap<String, Identity> {
    let in_other: SortedSet<String> = other.monitored_services().into_iter().map(|service| service.name).collect();
    let services = model.monitored_services().into_iter().filter(|service| !in_other.contains(&service.name));
    services.filter_map(|it| Some((it.name.clone(), identity(model, &it.name, *it.workloads.first()?)))).collect()
}

fn identity(model: &Model, service: &str, workload: usize) -> Identity {
    let labels = model.labels_of(workload);
    let image = model.deployments.get(workload).and_then(|it| it.control.start.image.name.as_deref());
    [
        (!labels.is_empty()).then(|| format!("{labels:?}")),
        service.split_once('/').map(|(_, name)| name.to_owned()),
        image.map(str::to_owned),
        image.map(|image| image_repository(image).to_owned()),
    ]
}

fn names_by_property(services: &SortedMap<String, Identity>, property: usize) -> SortedMap<String, Vec<String>> {
    let mut names: SortedMap<String, Vec<String>> = SortedMap::new();
    for (name, identity) in services {
        if let Some(value) = &identity[property] {
            names.entry(value.clone()).or_default().push(name.clone());
        }
    }
    names
}
