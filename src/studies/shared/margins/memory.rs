//! The memory that each container needs, against its limit or, without an effective one, against its node.

use super::{Bound, Evidence, FittingNodes, Margin, Resource, history_of};
use sim_eks::Model;
use sim_eks::objects::{Container, ContainerHistory, MeasuredWorkload};

/// The images of software that has a fixed heap or buffer pool, or whose working set includes the page cache of its files.
const IMAGES_NEAR_THEIR_LIMIT: [&str; 19] = [
    "cassandra",
    "cp-kafka",
    "cp-zookeeper",
    "elasticsearch",
    "kafka",
    "keycloak",
    "logstash",
    "mariadb",
    "memcached",
    "mongo",
    "mongodb",
    "mysql",
    "opensearch",
    "postgres",
    "postgresql",
    "solr",
    "trino",
    "varnish",
    "zookeeper",
];

pub(super) fn margins(nodes: &FittingNodes<'_>, workload: usize, is_autoscaled: bool) -> Vec<Margin> {
    let model = nodes.model;
    let measured = model.objects.measured.workloads.get(&model.workload_full_name(workload));
    let (history, pod_mib) = (history_of(model, workload), pod_usage_mib(model, workload, measured, is_autoscaled));
    if history.is_empty() && pod_mib.is_none() {
        return Vec::new();
    }
    let containers = containers(model, workload);
    let margin = |container: &Container| {
        let history = history.iter().find(|it| if container.is_main { it.is_main } else { it.name == container.name });
        let usage = usage(container, &containers, pod_mib, measured).map(|(mib, evidence)| match evidence {
            Evidence::Measured if is_near_limit_by_design(model, workload, container, history) => {
                (mib, Evidence::ByDesign)
            }
            _ => (mib, evidence),
        });
        let (ceiling, bound) = ceiling(nodes, workload, container, usage.map_or(0, |(mib, _)| mib))?;
        let margin = |(need, evidence): (u64, Evidence)| Margin {
            workload,
            container: (containers.len() > 1).then(|| container.name.clone()),
            is_sidecar: !container.is_main,
            resource: Resource::Memory,
            need: need.max(1) as f64,
            ceiling: ceiling as f64,
            bound,
            // No heap setting makes a full node safe.
            evidence: if (evidence, bound) == (Evidence::ByDesign, Bound::NodeMemory) {
                Evidence::Measured
            } else {
                evidence
            },
        };
        match (history.and_then(kill).map(margin), usage.map(margin)) {
            (Some(killed), _) if killed.decides() => Some(Margin { need: killed.need.max(pod_need(usage)), ..killed }),
            // The limit has been raised since the kill, which still shows what the container can need.
            (Some(killed), used) if used.as_ref().is_none_or(|used| used.need < killed.need) => {
                Some(Margin { evidence: Evidence::Measured, ..killed })
            }
            (_, used) => used,
        }
    };
    let of_node = pod_mib.and_then(|pod_mib| shared_node(model, workload, history, pod_mib));
    containers.iter().filter_map(margin).chain(of_node).collect()
}

/// Returns the margin of the node that a workload fills, while its pods use more than they request.
fn shared_node(model: &Model, workload: usize, history: &[ContainerHistory], pod_mib: u64) -> Option<Margin> {
    let [used, allocatable] = history.iter().find_map(|it| it.node_memory_mib)?;
    (pod_mib > request_mib(model, workload)).then_some(Margin {
        workload,
        container: None,
        is_sidecar: false,
        resource: Resource::Memory,
        need: used.max(1) as f64,
        ceiling: allocatable as f64,
        bound: Bound::SharedNode(pod_mib),
        evidence: Evidence::Measured,
    })
}

pub(super) fn request_mib(model: &Model, workload: usize) -> u64 {
    let of_daemon_set = || model.cluster.daemon_sets[workload - model.deployments.len()].requests;
    model.deployments.get(workload).map_or_else(of_daemon_set, |it| it.requests).memory_mib
}

fn pod_need(usage: Option<(u64, Evidence)>) -> f64 {
    usage.filter(|(_, evidence)| *evidence != Evidence::Estimated).map_or(0.0, |(mib, _)| mib as f64)
}

/// Returns a workload's containers. The model does not list a single one.
fn containers(model: &Model, workload: usize) -> Vec<Container> {
    let mut containers = model.containers_of(workload).to_vec();
    if containers.is_empty() {
        let mut only = Container::default();
        only.is_main = true;
        only.memory_limit_mib = model.deployments.get(workload).and_then(|it| it.control.memory.limit_mib);
        containers.push(only);
    }
    containers
}

/// Returns the highest measured or stated memory usage of one pod.
fn pod_usage_mib(
    model: &Model,
    workload: usize,
    measured: Option<&MeasuredWorkload>,
    is_autoscaled: bool,
) -> Option<u64> {
    let stated = model.deployments.get(workload).and_then(|it| it.control.memory.used_mib);
    let peak = measured.and_then(|it| it.memory_mib.highest()).map(|mib| mib as u64);
    // The importer guesses the usage of an autoscaled workload from the autoscaler's target.
    peak.max(stated.filter(|_| peak.is_some() || !is_autoscaled))
}

/// Returns the memory that one of `all` containers uses.
fn usage(
    container: &Container,
    all: &[Container],
    pod_mib: Option<u64>,
    measured: Option<&MeasuredWorkload>,
) -> Option<(u64, Evidence)> {
    if let Some(by_name) = measured.map(|it| &it.container_memory_mib).filter(|it| !it.is_empty()) {
        // A pod can have an injected container that its manifest lacks, and the model does not name a single one.
        let own = by_name.get(&container.name).map(|mib| (*mib, Evidence::Measured));
        return own.or_else(|| Some((*by_name.values().max().filter(|_| all.len() == 1)?, Evidence::Estimated)));
    }
    let (pod_mib, others) = (pod_mib.filter(|_| container.is_main)?, all.iter().filter(|other| !other.is_main));
    let at_least = others.clone().try_fold(pod_mib, |rest, other| Some(rest.saturating_sub(other.memory_limit_mib?)));
    let is_certainly_thin = |mib: &u64| {
        container
            .memory_limit_mib
            .is_some_and(|limit| *mib as f64 * (1.0 + Resource::Memory.margin_min()) > limit as f64)
    };
    Some(match at_least.filter(|mib| all.len() == 1 || is_certainly_thin(mib)) {
        Some(mib) => (mib, Evidence::Measured),
        None => (pod_mib.saturating_sub(others.filter_map(|other| other.memory_mib).sum()), Evidence::Estimated),
    })
}

fn kill(history: &ContainerHistory) -> Option<(u64, Evidence)> {
    let evidence = Evidence::Killed { pods: history.oom_killed_pods, restarts: history.restarts };
    Some((history.oom_limit_mib.filter(|_| history.oom_killed_pods > 0)?, evidence))
}

fn is_near_limit_by_design(
    model: &Model,
    workload: usize,
    container: &Container,
    history: Option<&ContainerHistory>,
) -> bool {
    let image = model.deployments.get(workload).and_then(|it| it.control.start.image.name.as_deref());
    let name = image.filter(|_| container.is_main).and_then(|image| image.rsplit('/').next()?.split([':', '@']).next());
    history.is_some_and(|it| it.has_fixed_heap) || name.is_some_and(|name| IMAGES_NEAR_THEIR_LIMIT.contains(&name))
}

/// Returns the memory that a container can get. A node bounds it only in node groups, because a NodePool's nodes
/// follow the requests.
fn ceiling(nodes: &FittingNodes<'_>, workload: usize, container: &Container, used_mib: u64) -> Option<(u64, Bound)> {
    let sizes = nodes.offerings(workload).map(|offering| offering.allocatable.memory_mib);
    let node = sizes.clone().filter(|size| *size >= used_mib).min().or(sizes.max());
    let is_known = container.is_main && nodes.groups(workload).all(|group| group.pool.is_none());
    let node = node.filter(|_| is_known).map(|mib| (mib, Bound::NodeMemory));
    let limit = container.memory_limit_mib.map(|mib| (mib, Bound::MemoryLimit));
    limit.into_iter().chain(node).min_by_key(|(mib, _)| *mib)
}
