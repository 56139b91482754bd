//! Checks without a simulation whether the nodes of a candidate cluster size can hold all pods.
//!
//! A size that fails the check is certainly too small. A size that passes may still be too small because its free
//! capacity is fragmented, which only a simulation shows. When sizing for the measured peak load, the nodes must have
//! capacity for the pods' measured usage as well as for their requests.

use super::groups::{is_autoscaled, max_autoscaled_size};
use super::ip_addresses::{POD_IP_ADDRESSES_LABEL, cap_pod_slots_at_ip_addresses, format_address_count};
use super::peak_load::raise_needs_to_peak_usage;
use super::rejection_reason::{Rejection, RejectionReason, Resource, format_name_list};
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_eks::preflight::{Capacity, PodKind};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_kernel::{SortedMap, SortedSet};

/// If more than this many pods of a workload fit on one node, fragmentation is ignored and only their total requests
/// are checked.
const LARGE_PODS_PER_NODE_MAX: i64 = 16;

/// The resource needs of a model's pods, and the capacity of the nodes that they can run on.
pub(super) struct CapacityCheck<'m> {
    pub model: &'m Model,
    /// The resource needs of each workload's pods, and the free resources of each kind of node (a node group in one
    /// zone). Workloads on Fargate have zero replicas here.
    pub capacity: Capacity,
    /// Whether measured usage is used instead of requests for some pods, because their usage is higher.
    includes_measured_usage: bool,
    /// For each entry of `capacity.nodes`, whether the node runs out of IP addresses before it reaches `maxPods`.
    is_ip_limited: Vec<bool>,
}

/// The number of nodes of each kind (a node group in one zone); `None` for a NodePool, which launches nodes as needed.
pub(super) struct ZonalNodeCounts(Vec<Option<u32>>);

impl<'m> CapacityCheck<'m> {
    pub fn of(model: &'m Model) -> CapacityCheck<'m> {
        let mut capacity = Capacity::of(model);
        for (pods, workload) in capacity.pods.iter_mut().zip(&model.deployments) {
            if model.cluster.fargate_profile_of(workload).is_some() {
                pods.replicas = 0;
                pods.fits.clear();
            }
        }
        let counts_usage = raise_needs_to_peak_usage(model, &mut capacity);
        let lacks_addresses = cap_pod_slots_at_ip_addresses(model, &mut capacity);
        CapacityCheck { model, capacity, includes_measured_usage: counts_usage, is_ip_limited: lacks_addresses }
    }

    /// Returns the node counts that the model configures. An autoscaled group is counted at its maximum size. The
    /// groups in `sized`, whose size is being chosen, are always counted at their desired size.
    pub fn configured_node_counts(&self, sized: &[usize]) -> ZonalNodeCounts {
        self.node_counts_with_more(sized, 0)
    }

    /// Like [`Self::configured_node_counts`], but the groups in `sized` get a node for every pod, in every zone.
    pub fn ample_node_counts(&self, sized: &[usize]) -> ZonalNodeCounts {
        let pods: u32 = self.capacity.pods.iter().map(|it| it.replicas).sum();
        self.node_counts_with_more(sized, pods * self.model.cluster.zones.len() as u32)
    }

    fn node_counts_with_more(&self, sized: &[usize], added: u32) -> ZonalNodeCounts {
        let counts =
            self.model.cluster.node_groups.iter().enumerate().map(|(index, group)| match sized.contains(&index) {
                true => group.desired + added,
                false if is_autoscaled(self.model, group) => max_autoscaled_size(self.model, group),
                false => group.desired,
            });
        self.distribute_nodes_over_zones(&counts.collect::<Vec<_>>())
    }

    /// Distributes `counts[i]` nodes over the zones of node group `i`. Nodes that were imported from a running cluster
    /// keep their zone. Each further node goes to the zone with the fewest nodes.
    pub fn distribute_nodes_over_zones(&self, counts: &[u32]) -> ZonalNodeCounts {
        let cluster = &self.model.cluster;
        let mut node_counts = Vec::new();
        for (group, &count) in cluster.node_groups.iter().zip(counts) {
            let observed = self.model.objects.nodes.iter().filter(|node| node.group == group.name);
            let zones = observed.filter_map(|node| cluster.zone(&node.zone));
            let zone_indices = zones.filter_map(|zone| group.zones.iter().position(|group_zone| *group_zone == zone));
            let mut by_zone = vec![0; group.zones.len()];
            zone_indices.take(count as usize).for_each(|place| by_zone[place] += 1);
            for _ in by_zone.iter().sum::<u32>()..count {
                by_zone.iter_mut().min().into_iter().for_each(|emptiest| *emptiest += 1);
            }
            node_counts.extend(by_zone.into_iter().map(|nodes| group.pool.is_none().then_some(nodes)));
        }
        ZonalNodeCounts(node_counts)
    }

    /// Returns the zones that have nodes or a NodePool.
    pub fn zones_with_nodes(&self, node_counts: &ZonalNodeCounts) -> SortedSet<ZoneId> {
        let kinds = self.capacity.nodes.iter().zip(&node_counts.0);
        kinds.filter(|(_, nodes)| **nodes != Some(0)).map(|(kind, _)| kind.zone).collect()
    }

    /// Returns whether any pod could run in more than one zone.
    pub fn can_any_pod_use_several_zones(&self) -> bool {
        let mut workloads = self.capacity.pods.iter().enumerate();
        workloads.any(|(workload, pods)| pods.replicas > 0 && self.fits_several_zones(workload))
    }

    /// Returns whether the pods of a workload could run in more than one zone.
    pub fn fits_several_zones(&self, workload: usize) -> bool {
        let (fits, nodes) = (&self.capacity.pods[workload].fits, &self.capacity.nodes);
        fits.iter().any(|kind| nodes[*kind].zone != nodes[fits[0]].zone)
    }

    /// Returns the workloads whose pods fit no node, not even an empty one.
    pub fn workloads_that_fit_no_node(&self) -> SortedSet<usize> {
        let pods = self.capacity.pods.iter().enumerate();
        pods.filter(|(_, pods)| pods.replicas > 0 && pods.fits.is_empty()).map(|(index, _)| index).collect()
    }

    /// Returns the reason for rejecting a cluster size whose nodes are all too small for a pod of `workload`.
    pub fn rejection_reason_for_oversized_pod(&self, workload: usize) -> RejectionReason {
        let needs = self.capacity.pods[workload].needs;
        let (cpu, memory) = (Resource::Cpu.format_amount(needs[0]), Resource::Memory.format_amount(needs[1]));
        let name = self.model.workload_full_name(workload);
        let verb = self.need_or_request_verb();
        RejectionReason::new(
            Rejection::NodeType,
            format!("a {name} pod {verb}s {cpu} and {memory}, and does not fit on this instance type"),
        )
    }

    /// Describes the resource shortage if the nodes in `node_counts` cannot hold all pods. Returns `None` if the check finds
    /// no shortage.
    pub fn find_shortage(&self, node_counts: &ZonalNodeCounts) -> Option<RejectionReason> {
        self.shortage_without_zone(node_counts, None).or_else(|| self.shortage_of_volume_attachments(node_counts))
    }

    /// Compares the pods' EBS volumes with the attachment limit of the nodes that can run those pods.
    fn shortage_of_volume_attachments(&self, node_counts: &ZonalNodeCounts) -> Option<RejectionReason> {
        let (needed, kinds) = self.volume_demand();
        let nodes: u32 = kinds.iter().map(|kind| node_counts.0[*kind]).sum::<Option<u32>>()?;
        let per_node = self.model.parameters.volumes.per_node as i64;
        let available = i64::from(nodes) * per_node;
        let needed_text = Resource::Volumes.format_amount(needed);
        let text = format!("EBS volumes: {needed_text} needed, {available} available ({per_node} per node)");
        (needed > available).then(|| RejectionReason::new(Rejection::Shortage(Resource::Volumes), text))
    }

    /// Returns the number of volume attachments that the pods need, and the entries of `capacity.nodes` that can run
    /// a pod with a volume.
    pub fn volume_demand(&self) -> (i64, SortedSet<usize>) {
        let pods = self.capacity.pods.iter().enumerate();
        let with_volumes = pods.filter(|(_, pods)| pods.has_volume && pods.replicas > 0 && !pods.fits.is_empty());
        let volumes_of = |workload: usize| Spec::of(self.model).workload(workload).zonal_volume_count() as i64;
        let needed = with_volumes.clone().map(|(workload, pods)| volumes_of(workload) * i64::from(pods.replicas)).sum();
        (needed, with_volumes.flat_map(|(_, pods)| pods.fits.iter().copied()).collect())
    }

    /// Checks for each zone whether the other zones can hold all pods if that zone fails. Pods that can run only in the
    /// failed zone are ignored. Returns the first shortage found.
    pub fn shortage_after_zone_loss(&self, node_counts: &ZonalNodeCounts) -> Option<RejectionReason> {
        self.zones_with_nodes(node_counts).into_iter().find_map(|zone| {
            let shortage = self.shortage_without_zone(node_counts, Some(zone))?;
            let name = &self.model.cluster.zones[zone.index()].name;
            Some(RejectionReason::new(Rejection::ZoneCapacity, format!("without {name}, {}", shortage.text)))
        })
    }

    fn shortage_without_zone(
        &self,
        node_counts: &ZonalNodeCounts,
        failed_zone: Option<ZoneId>,
    ) -> Option<RejectionReason> {
        let mut demands = Vec::new();
        for (workload, pods) in self.capacity.pods.iter().enumerate() {
            let mut pods = pods.clone();
            pods.fits.retain(|kind| Some(self.capacity.nodes[*kind].zone) != failed_zone);
            // Only the leader of an autoscaler works, so a standby may wait for the zone.
            if failed_zone.is_some() && Spec::of(self.model).node_autoscaler_workloads().any(|it| it == workload) {
                pods.replicas = pods.replicas.min(1);
            }
            // The members in the failed zone wait for their volumes, whatever nodes the others have.
            if failed_zone.is_some() && pods.has_volume {
                let zones = self.capacity.pods[workload].fits.iter().map(|kind| self.capacity.nodes[*kind].zone);
                let zones = &SortedSet::from_iter(zones) & &self.zones_with_nodes(node_counts);
                if failed_zone.is_some_and(|zone| zones.contains(&zone)) {
                    pods.replicas -= pods.replicas / zones.len() as u32;
                }
            }
            if pods.replicas > 0 && !pods.fits.is_empty() {
                demands.push((workload, pods));
            }
        }
        self.shortage_by_total_requests(&demands, node_counts, failed_zone)
            .or_else(|| self.shortage_by_pods_per_node(&demands, node_counts))
    }

    /// Returns the worst shortage of a resource, comparing only totals.
    ///
    /// Node selectors and volumes can restrict pods to some node groups and zones. So the comparison is repeated for
    /// each set of nodes that some workload is restricted to. The capacity of that set must cover the requests of all
    /// pods that cannot run outside it.
    fn shortage_by_total_requests(
        &self,
        demands: &[(usize, PodKind)],
        node_counts: &ZonalNodeCounts,
        failed_zone: Option<ZoneId>,
    ) -> Option<RejectionReason> {
        let mut by_kinds: SortedMap<&[usize], [i64; 4]> = SortedMap::new();
        for (_, pods) in demands {
            let total = by_kinds.entry(&pods.fits).or_default();
            for (total, need) in total.iter_mut().zip(pods.needs) {
                *total = total.saturating_add(need.saturating_mul(pods.replicas.into()));
            }
        }
        let all: SortedSet<usize> = by_kinds.keys().flat_map(|kinds| kinds.iter().copied()).collect();
        let all: Vec<usize> = all.into_iter().collect();
        let mut shortages = Vec::new();
        for kinds in by_kinds.keys().copied().chain([&all[..]]) {
            for resource in Resource::ALL {
                let confined = by_kinds.iter().filter(|(fits, _)| is_subset(fits, kinds));
                let needed = confined.map(|(_, total)| total[resource as usize]).fold(0, i64::saturating_add);
                let available = self.available_amount(kinds, node_counts, resource);
                if needed > available {
                    shortages.push((available as f64 / needed as f64, kinds, resource, needed, available));
                }
            }
        }
        let (_, kinds, resource, needed, available) = shortages.into_iter().min_by(|a, b| a.0.total_cmp(&b.0))?;
        let is_addresses = self.is_limited_by_ip_addresses(resource, kinds);
        let show = |amount| if is_addresses { format_address_count(amount) } else { resource.format_amount(amount) };
        let [lacking, needed, available] = [needed - available, needed, available].map(show);
        let (name, place) = (self.resource_name(resource, kinds), self.describe_location(kinds, failed_zone));
        Some(RejectionReason::new(
            Rejection::Shortage(resource),
            format!("{name}{place}: {needed} needed, {available} available, {lacking} short"),
        ))
    }

    /// Returns the total amount of a resource that is available to pods on the given nodes. `kinds` has indices into
    /// `capacity.nodes`, each a node group in one zone. A NodePool contributes its configured limit for the resource.
    fn available_amount(&self, kinds: &[usize], node_counts: &ZonalNodeCounts, resource: Resource) -> i64 {
        let (mut total, mut pools) = (0_i64, SortedSet::new());
        for &kind in kinds {
            let node = &self.capacity.nodes[kind];
            let amount = match node_counts.0[kind] {
                Some(nodes) => node.free[resource as usize].saturating_mul(nodes.into()),
                None if pools.insert(node.group) => {
                    node_pool_limit(self.model, node.group, resource).unwrap_or(i64::MAX)
                }
                None => 0,
            };
            total = total.saturating_add(amount);
        }
        total
    }

    /// Finds a shortage that comparing totals would miss, by counting how many whole pods fit on each node. This
    /// matters for large pods, and for pods that each need their own node.
    fn shortage_by_pods_per_node(
        &self,
        demands: &[(usize, PodKind)],
        node_counts: &ZonalNodeCounts,
    ) -> Option<RejectionReason> {
        let mut seen = SortedSet::new();
        for (workload, pods) in demands {
            let Some(nodes) = pods.fits.iter().map(|kind| node_counts.0[*kind]).collect::<Option<Vec<u32>>>() else {
                continue;
            };
            let name = self.model.workload_full_name(*workload);
            let total: u32 = nodes.iter().sum();
            if pods.is_alone && pods.replicas > total {
                let (replicas, nodes) = (pods.replicas, counted(total as usize, "node"));
                let text = format!(
                    "the {replicas} {name} pods each need their own node (anti-affinity or a host port), but can use \
                     only {nodes}"
                );
                return Some(RejectionReason::new(Rejection::AntiAffinity, text));
            }
            let fits: Vec<_> =
                pods.fits.iter().map(|kind| fitting_pod_count(self.capacity.nodes[*kind].free, pods)).collect();
            let (max_per_node, resource) = fits.iter().copied().max_by_key(|(count, _)| *count)?;
            if max_per_node > LARGE_PODS_PER_NODE_MAX || !seen.insert((pods.needs, &pods.fits)) {
                continue;
            }
            let is_as_large = |other: &&PodKind| {
                other.needs.iter().zip(pods.needs).all(|(other, need)| *other >= need)
                    && is_subset(&other.fits, &pods.fits)
            };
            let as_large = demands.iter().map(|(_, other)| other).filter(is_as_large);
            let needed: i64 = as_large.map(|other| i64::from(other.replicas)).sum();
            let slots: i64 = fits.iter().zip(&nodes).map(|((count, _), nodes)| count * i64::from(*nodes)).sum();
            if needed > slots {
                let each = resource.format_amount(pods.needs[resource as usize]);
                let text = format!(
                    "{}: the nodes fit only {slots} of the {needed} pods that {} {each} or more, such as {name} \
                     ({max_per_node} per node)",
                    self.resource_name(resource, &pods.fits),
                    self.need_or_request_verb()
                );
                return Some(RejectionReason::new(Rejection::Shortage(resource), text));
            }
        }
        None
    }

    /// Returns whether `resource` is the pod capacity, and IP addresses limit that capacity on any of the nodes in
    /// `kinds`.
    fn is_limited_by_ip_addresses(&self, resource: Resource, kinds: &[usize]) -> bool {
        resource == Resource::Pods && kinds.iter().any(|kind| self.is_ip_limited[*kind])
    }

    /// Returns the display name of a resource on the nodes in `kinds`. The name says whether requests, measured usage
    /// or IP addresses were counted.
    fn resource_name(&self, resource: Resource, kinds: &[usize]) -> &'static str {
        if self.is_limited_by_ip_addresses(resource, kinds) {
            return POD_IP_ADDRESSES_LABEL;
        }
        if self.includes_measured_usage { resource.name_including_usage() } else { resource.name() }
    }

    /// Returns the verb for a pod's resources in messages: "need" if measured usage is included, and "request"
    /// otherwise.
    fn need_or_request_verb(&self) -> &'static str {
        if self.includes_measured_usage { "need" } else { "request" }
    }

    /// Returns text such as ` in workers in eu-west-1a`, which names the node groups and zones of the nodes in `kinds`.
    /// Names are omitted if they would list all groups or all surviving zones.
    fn describe_location(&self, kinds: &[usize], failed_zone: Option<ZoneId>) -> String {
        let (nodes, cluster) = (&self.capacity.nodes, &self.model.cluster);
        let groups: SortedSet<usize> = kinds.iter().map(|kind| nodes[*kind].group).collect();
        let zones: SortedSet<ZoneId> = kinds.iter().map(|kind| nodes[*kind].zone).collect();
        let remaining = || nodes.iter().filter(|node| Some(node.zone) != failed_zone);
        let mut place = String::new();
        if groups.iter().all(|group| cluster.node_groups[*group].pool.is_some()) {
            place.push_str(" against the limits");
        }
        if !place.is_empty() || remaining().any(|node| !groups.contains(&node.group)) {
            let names: Vec<&str> = groups.iter().map(|group| &*cluster.node_groups[*group].name).collect();
            place.push_str(&format!(" in {}", format_name_list(&names)));
        }
        if remaining().any(|node| groups.contains(&node.group) && !zones.contains(&node.zone)) {
            let names: Vec<&str> = zones.iter().map(|zone| &*cluster.zones[zone.index()].name).collect();
            place.push_str(&format!(" in {}", format_name_list(&names)));
        }
        place
    }
}

/// Returns how many pods with the needs of `pods` fit into the `free` resources of a node, and the resource that runs
/// out first.
fn fitting_pod_count(free: [i64; 4], pods: &PodKind) -> (i64, Resource) {
    let needed = Resource::ALL.into_iter().filter(|resource| pods.needs[*resource as usize] > 0);
    let counts = needed.map(|resource| (free[resource as usize].max(0) / pods.needs[resource as usize], resource));
    counts.min_by_key(|(count, _)| *count).unwrap_or((i64::from(u32::MAX), Resource::Pods))
}

/// Returns a NodePool's limit on a resource, in millicores, MiB or GPUs.
pub(super) fn node_pool_limit(model: &Model, group: usize, resource: Resource) -> Option<i64> {
    let group = &model.cluster.node_groups[group];
    let settings = model.objects.node_autoscaling.pools.get(&group.name);
    let limit = match resource {
        Resource::Cpu => group.pool.as_ref()?.cpu_limit?.saturating_mul(1000),
        Resource::Memory => settings?.memory_limit_mib?,
        Resource::Gpus => settings?.gpu_limit?,
        Resource::Pods | Resource::Volumes => return None,
    };
    i64::try_from(limit).ok()
}

/// Returns whether `some` is a subset of `all`. Both must be sorted.
fn is_subset(some: &[usize], all: &[usize]) -> bool {
    some.iter().all(|item| all.binary_search(item).is_ok())
}
