//! Estimates whether a change of applications can leave other pods without capacity.

use sim_eks::Model;
use sim_eks::plan::{NodeGroup, ZoneId};
use sim_eks::spec::Spec;
use sim_kernel::{SortedMap, SortedSet};

/// The fraction of the capacity beyond which pods may not fit, because what is free is split among nodes. Assumed.
const USABLE_FRACTION: f64 = 0.75;

/// Millicores, MiB of memory, and pods.
type Amounts = [f64; 3];

/// What a workload asks of the nodes.
struct Demand {
    amounts: Amounts,
    groups: Vec<usize>,
    priority: i32,
    /// The number of ways in which its pods keep others off a node: host ports, GPUs and required anti-affinities.
    exclusions: usize,
    has_quota: bool,
}

impl Demand {
    fn exceeds(&self, earlier: &Demand) -> bool {
        self.amounts.iter().zip(earlier.amounts).any(|(now, earlier)| *now > earlier)
            || self.exclusions > earlier.exclusions
            || (&self.groups, self.priority) != (&earlier.groups, earlier.priority)
    }
}

/// The Jobs of one CronJob share an entry.
fn demands(model: &Model) -> SortedMap<String, Demand> {
    let mut demands = SortedMap::new();
    for (index, (planned, groups)) in
        model.deployments.iter().zip(sim_eks::preflight::fitting_groups(model)).enumerate()
    {
        let pods = f64::from(planned.control.job.as_ref().map_or(planned.replicas, |job| job.parallelism));
        let amounts = [planned.requests.milli_cpu, planned.requests.memory_mib, 1].map(|each| each as f64 * pods);
        let has_quota = model.objects.resource_quotas.iter().any(|quota| quota.namespace == planned.namespace);
        let workload = Spec::of(model).workload(index);
        let repelling = workload.pod_affinity_terms().filter(|term| term.is_anti() && term.weight().is_none()).count();
        let exclusions = repelling + workload.host_ports().len() + planned.control.placing.gpus as usize;
        let demand = Demand { amounts, groups, priority: model.priority(index), exclusions, has_quota };
        demands.insert(workload.declared_name(), demand);
    }
    demands
}

/// How a change alters the demand for nodes.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Pressure {
    #[default]
    NoHigher,
    /// A workload asks for more. That fits in sum, but a large pod may no longer find a node.
    Higher,
    /// It asks for more of nodes that are nearly full once their largest zone is lost, or of something that is not added
    /// up here, such as a ResourceQuota or a host port.
    Scarce,
}

pub(super) fn pressure([before, after]: [&Model; 2]) -> Pressure {
    let (earlier, later) = (demands(before), demands(after));
    let growing = later.iter().filter(|(name, it)| earlier.get(*name).is_none_or(|earlier| it.exceeds(earlier)));
    let growing: SortedSet<(&Vec<usize>, bool)> =
        growing.map(|(_, it)| (&it.groups, it.has_quota || it.exclusions > 0)).collect();
    if growing.is_empty() {
        return Pressure::NoHigher;
    }
    let is_scarce = growing.into_iter().any(|(groups, is_uncounted)| {
        let rivals = later.values().filter(|other| other.groups.iter().any(|group| groups.contains(group)));
        let rivals: Vec<&Demand> = rivals.collect();
        let is_short = |resource: usize| {
            let needed: f64 = rivals.iter().map(|it| it.amounts[resource]).sum();
            needed > USABLE_FRACTION * capacity_without_a_zone(after, groups, resource)
        };
        is_uncounted || (0..Amounts::default().len()).any(is_short)
    });
    if is_scarce { Pressure::Scarce } else { Pressure::Higher }
}

/// Groups that are all in one zone count with half of their capacity, which stands for the loss of some nodes.
fn capacity_without_a_zone(model: &Model, groups: &[usize], resource: usize) -> f64 {
    let mut by_zone: SortedMap<ZoneId, f64> = SortedMap::new();
    for group in groups.iter().map(|index| &model.cluster.node_groups[*index]) {
        let share = largest_capacity(model, group)[resource] / group.zones.len() as f64;
        group.zones.iter().for_each(|zone| *by_zone.entry(*zone).or_default() += share);
    }
    let (total, largest) = by_zone.values().fold((0.0, 0.0), |(sum, max), each| (sum + each, each.max(max)));
    if by_zone.len() > 1 { total - largest } else { total / 2.0 }
}

/// Returns what a group offers at the largest size that it reaches on its own, less what all DaemonSets request.
fn largest_capacity(model: &Model, group: &NodeGroup) -> Amounts {
    let spec = Spec::of(model);
    if let Some(pool) = group.pool.as_ref().filter(|_| spec.is_dynamic_node_pool(group)) {
        let memory_mib = model.objects.node_autoscaling.pools.get(&group.name).and_then(|it| it.memory_limit_mib);
        let limits = [pool.cpu_limit.map(|cpus| cpus.saturating_mul(1000)), memory_mib, None];
        return limits.map(|limit| limit.unwrap_or(u64::MAX) as f64);
    }
    let nodes =
        if spec.is_scaled_by_cluster_autoscaler(group) { *spec.autoscaled_sizes(group).end() } else { group.desired };
    let node = group.preferred();
    let mut free = [node.allocatable.milli_cpu, node.allocatable.memory_mib, node.max_pods.into()];
    for set in &model.cluster.daemon_sets {
        let used = [set.requests.milli_cpu, set.requests.memory_mib, 1];
        free = std::array::from_fn(|resource| free[resource].saturating_sub(used[resource]));
    }
    free.map(|each| each as f64 * f64::from(nodes))
}
