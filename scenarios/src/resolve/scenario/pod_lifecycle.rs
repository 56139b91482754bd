//! Reads the pod lifecycle settings: images, init containers, readiness probe and graceful termination.

use super::deployment_index::tables_by_deployment;
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::quantity::show_memory;
use crate::text::typed_quantity::parse_typed_memory;
use sim_eks::plan::{Image, InitContainer, PlannedWorkload, PodStart, PodStop, Readiness, Registry};
use sim_eks::quantity::{parse_duration, show_duration};
use sim_eks::{Model, Plan};
use sim_kernel::{SimDuration, SortedMap};

/// The default period of a readiness probe. Source: Kubernetes API, SetDefaults_Probe, documented.
const DEFAULT_PROBE_PERIOD: SimDuration = SimDuration::from_secs(10);

/// Reads a Deployment's startup and termination settings.
pub(crate) fn read_pod_lifecycle(fields: &Fields, errors: &mut Errors) -> PodStart {
    let image = read_workload_image(fields, errors);
    let init_containers = read_init_containers(fields, &image, errors);
    PodStart { image, init_containers, readiness: read_readiness(fields, errors), stop: read_termination(fields) }
}

/// Gives each process without `ends_after` its shutdown time. It exits soon after SIGTERM, once the requests in flight
/// have finished, unless it ignores that signal. Call this after the traffic, which sets the time of proxies.
pub(super) fn assume_exit_times(file: &Fields, model: &mut Model) {
    /// The time that the slowest request in flight is assumed to take, as a multiple of the mean service time.
    const SLOWEST_REQUEST_FACTOR: f64 = 10.0;
    let Plan { deployments, traffic, cluster, .. } = &mut model.plan;
    let tables = tables_by_deployment(file, deployments);
    let mut in_flight = vec![0.0; deployments.len()];
    for server in &traffic.servers {
        in_flight[server.deployment] = server.service_time.as_ref().map_or(0.0, |time| time.mean());
    }
    for (index, workload) in deployments.iter_mut().enumerate() {
        if tables[index].and_then(|fields| fields.text("on_sigterm")).is_none_or(|action| action != "ignore") {
            let draining = SimDuration::from_secs_f64(SLOWEST_REQUEST_FACTOR * in_flight[index]);
            workload.control.start.stop.ends_after.get_or_insert(draining.max(PodStop::ASSUMED_EXIT_TIME));
        }
    }
    for set in &mut cluster.daemon_sets {
        set.start.stop.ends_after.get_or_insert(PodStop::ASSUMED_EXIT_TIME);
    }
}

/// Maximum image size in MiB: the largest EBS volume that a node can have. Source: AWS, EBS volume types, gp3.
pub(crate) const MAX_IMAGE_SIZE_MIB: u64 = 16 * 1024 * 1024;

/// Reads the image of a workload.
pub(crate) fn read_workload_image(fields: &Fields, errors: &mut Errors) -> Image {
    if let Some(size) = fields.count("image_size").filter(|size| **size > MAX_IMAGE_SIZE_MIB) {
        let problem = format!(
            "{} is larger than the largest node volume, {}",
            show_memory(*size),
            show_memory(MAX_IMAGE_SIZE_MIB)
        );
        errors.add(fields.line_of("image_size"), fields.key_path("image_size"), problem);
    }
    Image {
        name: fields.text("image").cloned(),
        size_mib: fields.count("image_size").copied(),
        registry: fields.text("registry").and_then(|word| parse_registry_name(word)).unwrap_or_default(),
        always: fields.text("image_pull_policy").is_some_and(|policy| policy == "Always"),
    }
}

fn parse_registry_name(word: &str) -> Option<Registry> {
    match word {
        "ecr" => Some(Registry::Ecr),
        "public" => Some(Registry::Public),
        "internet" => Some(Registry::Internet),
        _ => None,
    }
}

/// Reads `init_containers`. Each entry gives a run time, optionally followed by an image, an image size and a registry.
fn read_init_containers(fields: &Fields, main_image: &Image, errors: &mut Errors) -> Vec<InitContainer> {
    let mut found = Vec::new();
    for (index, item) in fields.texts("init_containers").into_iter().flatten().enumerate() {
        match parse_init_container(&item.text, main_image) {
            Some(init) => found.push(init),
            None => {
                let problem = format!(
                    "expected a run time and optionally an image, size and registry, such as \"30s\", \"30s migrate 200Mi\" or \"1s busybox public\", found {}",
                    quoted(&item.text)
                );
                errors.add(item.line, format!("{}[{index}]", fields.key_path("init_containers")), problem);
            }
        }
    }
    found
}

fn parse_init_container(text: &str, main_image: &Image) -> Option<InitContainer> {
    let mut words = text.split_whitespace();
    let run_time = parse_duration(words.next()?).ok()?;
    let Some(name) = words.next() else { return Some(InitContainer { runs: run_time, image: None }) };
    let mut image = Image { name: Some(name.to_owned()), size_mib: None, ..main_image.clone() };
    let mut words = words.peekable();
    if let Some(size) = words.next_if(|word| parse_registry_name(word).is_none()) {
        image.size_mib = Some(parse_typed_memory(size).ok().filter(|size| *size <= MAX_IMAGE_SIZE_MIB)?);
    }
    if let Some(word) = words.next() {
        image.registry = parse_registry_name(word)?;
    }
    words.next().is_none().then_some(InitContainer { runs: run_time, image: Some(image) })
}

pub(super) fn read_readiness(fields: &Fields, errors: &mut Errors) -> Option<Readiness> {
    if let Some(period) = fields.duration("readiness_period").filter(|period| **period < SimDuration::from_secs(1)) {
        let problem = format!("expected at least 1s, found {}", show_duration(*period));
        errors.add(fields.line_of("readiness_period"), fields.key_path("readiness_period"), problem);
    }
    let keys = ["answers_after", "readiness_initial_delay", "readiness_period"];
    let [answers_after, initial_delay, period] = keys.map(|key| fields.duration(key).copied());
    // If `startup_cpu` is set but `answers_after` is not, assume that the application starts on one full core. The
    // startup then takes as long as its CPU time.
    let answers_after = answers_after.or(fields.duration("startup_cpu").copied());
    let answers_after = answers_after.or_else(|| super::objects::container_history::observed_startup(fields));
    answers_after.or(initial_delay).or(period)?;
    Some(Readiness {
        answers_after: answers_after.unwrap_or(SimDuration::ZERO),
        initial_delay: initial_delay.unwrap_or(SimDuration::ZERO),
        period: period.unwrap_or(DEFAULT_PROBE_PERIOD),
    })
}

fn read_termination(fields: &Fields) -> PodStop {
    let [pre_stop, ends_after, grace] =
        ["pre_stop", "ends_after", "termination_grace"].map(|key| fields.duration(key).copied());
    PodStop { pre_stop: pre_stop.unwrap_or(SimDuration::ZERO), ends_after, grace }
}

/// Reports workloads that use the same image name with different sizes. The registry may differ, because a login or a
/// mirror belongs to the pod.
pub(crate) fn check_shared_images(file: &Fields, deployments: &[PlannedWorkload], errors: &mut Errors) {
    let mut first_by_name: SortedMap<Option<&str>, &Image> = SortedMap::new();
    let listed = file.tables("deployments").into_iter().flatten();
    // The counts differ if a workload is invalid. That error has already been reported.
    if listed.clone().count() != deployments.len() {
        return;
    }
    for (fields, deployment) in listed.zip(deployments) {
        let start = &deployment.control.start;
        let inits = start.init_containers.iter().filter_map(|init| init.image.as_ref());
        let images = inits.map(|image| ("init_containers", image)).chain([("image", &start.image)]);
        for (key, image) in images.filter(|(_, image)| image.name.is_some()) {
            let first = *first_by_name.entry(image.name.as_deref()).or_insert(image);
            if first.size_mib != image.size_mib {
                report_image_conflict(fields, key, image, first, errors);
            }
        }
    }
}

fn report_image_conflict(fields: &Fields, key: &str, image: &Image, other: &Image, errors: &mut Errors) {
    let name = image.name.as_deref().unwrap_or_default();
    let size = other.size_mib.map_or("the default size".to_owned(), show_memory);
    let problem = format!("the image {} is already defined with a different size ({size})", quoted(name));
    errors.add(fields.line_of(key), fields.key_path(key), problem);
}
