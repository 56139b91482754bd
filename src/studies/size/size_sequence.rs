//! Generates the cluster sizes that `ekssim size` tests. A size is a node count for each node group. Testing every
//! combination of counts would take too long, so the sizes form one ascending sequence.
//!
//! The sequence passes through a few precomputed sizes, called waypoints: the smallest size that fits the pods, the
//! smallest size that survives a zone failure, and the size for the scenario's peak load. It ends at about twice the
//! current number of nodes. Each step adds a node to the groups that are furthest from the next waypoint.

use super::capacity_check::CapacityCheck;
use super::groups::{EquallySizedGroups, is_autoscaled, max_autoscaled_size};
use super::kept_nodes::KeptNodes;
use super::packing::{NODES_MAX, Packer, PackingRequirements};
use sim_eks::Model;
use sim_eks::plan::ZoneId;
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::{CompactSort, SortedSet};

/// A cluster size: the number of nodes in each node group, indexed like `cluster.node_groups`.
pub(super) type NodeCounts = Vec<u32>;

/// An ascending sequence of cluster sizes. Each size gives a node count for every node group that is being sized.
pub(super) struct SizeSequence<'l> {
    demand: &'l CapacityCheck<'l>,
    group_sets: &'l [EquallySizedGroups],
    /// The smallest size that fits the pods' resource requests. A node autoscaler would scale down to this size.
    pub smallest_fitting_size: NodeCounts,
    /// The size that fits the highest replica counts in the scenario. If the scenario has a zone failure, the pods
    /// still fit after the loss of any one zone.
    pub size_for_peak_load: NodeCounts,
    /// The five sizes that the sequence must pass through, in ascending order: no nodes, the smallest size that fits
    /// the pods, the smallest size that survives a zone failure, `size_for_peak_load`, and the largest size to test.
    waypoints: Vec<NodeCounts>,
    has_min_nodes: bool,
}

/// The constraints on a size sequence.
pub(super) struct SizeConstraints {
    /// The minimum node count of each node group; `None` if the cluster may shrink.
    pub min_nodes: Option<NodeCounts>,
    /// The nodes that are kept for other reasons than today's pods.
    pub kept_nodes: Vec<KeptNodes>,
    /// Whether the replicas of a workload must span at least two zones.
    pub requires_zone_spread: bool,
    /// The factor by which the workloads have grown.
    pub growth_factor: f64,
}

/// Returns whether the scenario has a fault that takes down every node in a zone.
pub(super) fn has_zone_failure(model: &Model) -> bool {
    Spec::of(model).steps().any(StepSpec::fails_whole_zone)
}

/// Returns the highest replica count of each workload in the scenario.
pub(super) fn peak_replicas(demand: &CapacityCheck<'_>) -> Vec<u32> {
    let model = demand.model;
    let mut replicas: Vec<u32> = demand.capacity.pods.iter().map(|pods| pods.replicas).collect();
    for (workload, scaled) in Spec::of(model).steps().filter_map(StepSpec::scaled_workload_and_replicas) {
        replicas[workload] = replicas[workload].max(scaled);
    }
    let follows_load = model.uses_cpu();
    for (index, (peak, workload)) in replicas.iter_mut().zip(&model.deployments).enumerate() {
        let scaled = Spec::of(model).workload(index).hpa_max_replicas();
        let job_pods = workload.control.job.as_ref().map(|job| job.parallelism.min(job.completions));
        *peak = scaled.filter(|_| follows_load).max(job_pods).unwrap_or(0).max(*peak);
    }
    replicas
}

/// Adds nodes to `counts` until they hold `replicas`, also after the loss of any zone if the scenario has one.
pub(super) fn grow_for_zone_losses(
    demand: &CapacityCheck<'_>,
    packer: &Packer<'_>,
    mut counts: NodeCounts,
    replicas: &[u32],
) -> NodeCounts {
    let zones: SortedSet<ZoneId> = demand.capacity.nodes.iter().map(|node| node.zone).collect();
    let losses = zones.into_iter().filter(|_| has_zone_failure(demand.model)).map(Some);
    for failed_zone in std::iter::once(None).chain(losses) {
        counts = packer.pack(counts, PackingRequirements { replicas, failed_zone, requires_two_zones: false });
    }
    counts
}

impl<'l> SizeSequence<'l> {
    pub fn new(
        demand: &'l CapacityCheck<'l>,
        sets: &'l [EquallySizedGroups],
        constraints: &SizeConstraints,
    ) -> SizeSequence<'l> {
        let (model, packer) = (demand.model, Packer::new(demand, sets));
        let groups = &model.cluster.node_groups;
        let mut empty: NodeCounts =
            groups.iter().map(|group| if group.pool.is_some() { 0 } else { group.desired }).collect();
        sets.iter().flatten().for_each(|group| empty[*group] = 0);
        let mut floor = empty.clone();
        for set in sets {
            let min_nodes = constraints.min_nodes.iter().flat_map(|floor| set.iter().map(|group| floor[*group])).max();
            set.iter().for_each(|group| floor[*group] = min_nodes.unwrap_or(0));
        }
        let replicas: Vec<u32> = demand.capacity.pods.iter().map(|pods| pods.replicas).collect();
        let goal = PackingRequirements { replicas: &replicas, failed_zone: None, requires_two_zones: false };
        let minimal_size = packer.pack(floor.clone(), goal);
        let mut has_min_nodes = constraints.min_nodes.is_some();
        for set in sets {
            let kept = constraints.kept_nodes.iter().flat_map(|kept| set.iter().map(|group| kept.floor[*group])).max();
            has_min_nodes |= kept > Some(minimal_size[set[0]]);
            set.iter().for_each(|group| floor[*group] = floor[*group].max(kept.unwrap_or(0)));
        }
        let mut smallest =
            packer.pack(floor, PackingRequirements { requires_two_zones: constraints.requires_zone_spread, ..goal });
        packer.keep_nodes_for_idle_workloads(&mut smallest);
        let zone_tolerant = grow_for_zone_losses(demand, &packer, smallest.clone(), &replicas);
        let peak = grow_for_zone_losses(demand, &packer, zone_tolerant.clone(), &peak_replicas(demand));

        let mut largest = peak.clone();
        let is_demand_unknown = model.pod_trace.is_some() || sets.iter().all(|set| peak[set[0]] == 0);
        for set in sets.iter().filter(|set| is_demand_unknown || peak[set[0]] > 0) {
            let min_nodes = if sets.len() == 1 { 3_u32.div_ceil(set.len() as u32) } else { 1 };
            let current = set.iter().map(|group| groups[*group].desired).fold(min_nodes, u32::max);
            let grown = (f64::from(current) * 2.0 * constraints.growth_factor) as u32;
            let max_nodes = grown.max(2 * zone_tolerant[set[0]]).max(peak[set[0]] * 3 / 2).min(NODES_MAX);
            set.iter().for_each(|group| largest[*group] = max_nodes);
        }
        let waypoints = vec![empty, smallest, zone_tolerant, peak.clone(), largest];
        SizeSequence {
            demand,
            group_sets: sets,
            smallest_fitting_size: minimal_size,
            size_for_peak_load: peak,
            waypoints,
            has_min_nodes,
        }
    }

    /// Returns the smallest size that holds today's pods, also after the loss of a zone if the scenario has one.
    pub fn size_for_pods(&self) -> &NodeCounts {
        &self.waypoints[2]
    }

    /// Returns the total number of nodes in the node groups that are being sized.
    pub fn total_nodes(&self, counts: &[u32]) -> u32 {
        self.group_sets.iter().flatten().map(|group| counts[*group]).sum()
    }

    /// Returns about `count` sizes to test. Small sizes are spaced more densely than large ones.
    ///
    /// If only one [`EquallySizedGroups`] is being sized, the first size is deliberately too small for the pods. The
    /// report can then name the resource that runs out.
    pub fn sample_sizes(&self, count: usize) -> Vec<NodeCounts> {
        let (smallest, largest) = (&self.waypoints[1], &self.waypoints[4]);
        let mut sizes: Vec<NodeCounts> =
            self.all_sizes().take_while(|size| self.total_nodes(size) <= self.total_nodes(largest)).collect();
        let Some(mut first) = sizes.iter().position(|size| self.total_nodes(size) >= self.total_nodes(smallest)) else {
            return vec![smallest.clone()];
        };
        // The smallest size comes from heuristic bin packing, so fewer nodes may still fit the pods.
        while self.group_sets.len() == 1 && !self.has_min_nodes && first > 0 && self.fits_all_pods(&sizes[first]) {
            first -= 1;
        }
        sizes.drain(..first);
        let range = f64::from(self.total_nodes(largest)) / f64::from(self.total_nodes(&sizes[0]));
        let mut next = 0.0;
        // Geometric spacing would use the `count`-th root of `range` as the ratio between consecutive sizes. This
        // formula only approximates that root. It avoids `powf`, whose result can differ between platforms.
        let ratio = 1.0 + f64::from((range as u32).max(2).ilog2()) / count as f64;
        sizes.retain(|size| {
            let nodes = f64::from(self.total_nodes(size));
            let is_kept = nodes >= next || self.waypoints.contains(size);
            if is_kept {
                next = nodes * ratio;
            }
            is_kept
        });
        sizes
    }

    /// Returns, for each node count in `node_counts`, the smallest size that has at least that many nodes.
    pub fn sizes_for_node_counts(&self, node_counts: &[u32]) -> Vec<NodeCounts> {
        let with_empty = || std::iter::once(self.waypoints[0].clone()).chain(self.all_sizes());
        let mut sizes: Vec<NodeCounts> =
            node_counts.iter().filter_map(|nodes| with_empty().find(|size| self.total_nodes(size) >= *nodes)).collect();
        sizes.compact_sort_by_key(|size| self.total_nodes(size));
        sizes.dedup();
        sizes
    }

    /// Returns whether the node autoscaler would keep every node group at its configured size. The autoscaler resizes a
    /// group that has too few nodes for its pods. It also resizes a group that has unneeded nodes and is above its
    /// minimum size.
    pub fn autoscaler_keeps_configured_size(&self) -> bool {
        let model = self.demand.model;
        self.group_sets.iter().flatten().all(|index| {
            let group = &model.cluster.node_groups[*index];
            !is_autoscaled(model, group)
                || (self.smallest_fitting_size[*index]..=group.min.max(self.smallest_fitting_size[*index]))
                    .contains(&group.desired)
        })
    }

    fn fits_all_pods(&self, size: &NodeCounts) -> bool {
        let model = self.demand.model;
        let mut counts = size.clone();
        for (index, group) in model.cluster.node_groups.iter().enumerate() {
            if is_autoscaled(model, group) && self.group_sets.iter().all(|set| !set.contains(&index)) {
                counts[index] = max_autoscaled_size(model, group);
            }
        }
        self.demand.find_shortage(&self.demand.distribute_nodes_over_zones(&counts)).is_none()
    }

    /// Returns the whole sequence, except for the initial size without nodes. After the last waypoint, the node groups
    /// keep growing in the proportions of that waypoint.
    fn all_sizes(&self) -> impl Iterator<Item = NodeCounts> {
        let next = |size: &NodeCounts| {
            let is_ahead = |waypoint: &&NodeCounts| self.group_sets.iter().any(|set| size[set[0]] < waypoint[set[0]]);
            let target = self.waypoints.iter().find(is_ahead).or(self.waypoints.last())?;
            let progress = |set: &EquallySizedGroups| f64::from(size[set[0]]) / f64::from(target[set[0]]);
            let growing = self.group_sets.iter().filter(|set| target[set[0]] > 0);
            let set = growing.min_by(|a, b| progress(a).total_cmp(&progress(b)))?;
            let mut size = size.clone();
            set.iter().for_each(|group| size[*group] += 1);
            Some(size)
        };
        std::iter::successors(Some(self.waypoints[0].clone()), next).skip(1)
    }
}
