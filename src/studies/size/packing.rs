//! Computes how many nodes each node group needs, by bin packing. The pods are placed one by one with the scheduler's
//! filters, starting with the most constrained. When a pod does not fit, the group whose new nodes hold the most
//! requested resources per dollar gets more nodes.

use super::capacity_check::CapacityCheck;
use super::groups::{EquallySizedGroups, is_autoscaled};
use sim_eks::plan::ZoneId;
use sim_eks::preflight::Packing;
use sim_kernel::{CompactSort, SortedSet};
use std::cmp::Reverse;

/// The maximum total number of nodes in a candidate cluster size.
pub(super) const NODES_MAX: u32 = 10_000;
/// The relative value of a millicore, a MiB, a GPU and a pod slot. Only the ratios matter; they are assumed, roughly
/// following EC2 prices.
const RESOURCE_WEIGHTS: [f64; 4] = [0.03 / 1000.0, 0.004 / 1024.0, 0.5, 0.001];
/// The maximum number of times that one call of [`Packer::pack`] places all pods.
const PACKING_ATTEMPTS_MAX: usize = 3;

/// The pods that the nodes must hold, and their constraints.
#[derive(Clone, Copy)]
pub(super) struct PackingRequirements<'g> {
    /// The number of pods of each workload.
    pub replicas: &'g [u32],
    /// A zone that is assumed to have failed, so that no pods are placed on its nodes.
    pub failed_zone: Option<ZoneId>,
    /// Whether the replicas of a workload must span at least two zones.
    pub requires_two_zones: bool,
}

/// Packs the pods of a model onto its node groups.
pub(super) struct Packer<'p> {
    capacity_check: &'p CapacityCheck<'p>,
    group_sets: &'p [EquallySizedGroups],
    /// The indices of the workloads to place, most constrained first. A workload is left out if it can run on a
    /// NodePool, or on an autoscaled group that is not being sized.
    placement_order: Vec<usize>,
    /// The cluster without nodes.
    empty_cluster: Packing<'p>,
}

/// The state of one attempt to place all pods.
struct PackingAttempt<'r> {
    packer: &'r Packer<'r>,
    cluster: Packing<'r>,
    failed_zone: Option<ZoneId>,
    /// The number of nodes in each group.
    node_counts: Vec<u32>,
    /// The pods that are still to be placed, indexed by workload.
    unplaced: Vec<UnplacedPods>,
}

/// The pods of a workload that are still to be placed.
#[derive(Clone, Copy)]
struct UnplacedPods {
    count: u32,
    /// Whether one of these pods must go to a zone other than `first_zone`, so that the workload spans two zones.
    needs_second_zone: bool,
    /// The zone of the first pod that was placed.
    first_zone: Option<ZoneId>,
}

impl<'p> Packer<'p> {
    pub fn new(capacity_check: &'p CapacityCheck<'p>, sets: &'p [EquallySizedGroups]) -> Packer<'p> {
        let (model, capacity) = (capacity_check.model, &capacity_check.capacity);
        let empty = Packing::new(model, capacity);
        let is_autoscaled_elsewhere = |kind: &usize| {
            let index = capacity.nodes[*kind].group;
            let group = &model.cluster.node_groups[index];
            group.pool.is_some() || is_autoscaled(model, group) && sets.iter().all(|set| !set.contains(&index))
        };
        let mut order: Vec<usize> = (0..capacity.pods.len()).collect();
        order.retain(|workload| !capacity.pods[*workload].fits.iter().any(is_autoscaled_elsewhere));
        order.compact_sort_by_key(|&workload| {
            let pods = &capacity.pods[workload];
            let is_constrained = pods.is_alone || empty.depends_on_pods(workload);
            let size = weighted_resource_sum(pods.needs).to_bits();
            (empty.needs_other_pods(workload), pods.fits.len(), !is_constrained, Reverse(size))
        });
        Packer { capacity_check, group_sets: sets, placement_order: order, empty_cluster: empty }
    }

    /// Adds nodes to the per-group node `counts` until the pods of `requirements` fit, or until more nodes do not help. Returns
    /// the new counts.
    pub fn pack(&self, mut counts: Vec<u32>, requirements: PackingRequirements<'_>) -> Vec<u32> {
        // With topology spread or affinity, place all pods again after adding nodes. A new node can add a topology
        // domain, which may make the earlier placements invalid.
        let has_constraints = self.placement_order.iter().any(|workload| self.empty_cluster.depends_on_pods(*workload));
        for _ in 0..if has_constraints { PACKING_ATTEMPTS_MAX } else { 1 } {
            let grown = PackingAttempt::new(self, counts.clone(), requirements).place_all_pods();
            if grown == counts {
                break;
            }
            counts = grown;
        }
        counts
    }

    /// Ensures that each workload without running pods, such as a CronJob, has a node that it can run on. A workload
    /// needs no such node if an autoscaler would launch one.
    pub fn keep_nodes_for_idle_workloads(&self, counts: &mut [u32]) {
        let (model, capacity) = (self.capacity_check.model, &self.capacity_check.capacity);
        for pods in
            self.placement_order.iter().map(|workload| &capacity.pods[*workload]).filter(|pods| pods.replicas == 0)
        {
            let groups: SortedSet<usize> = pods.fits.iter().map(|kind| capacity.nodes[*kind].group).collect();
            if groups.iter().all(|at| counts[*at] == 0 && !is_autoscaled(model, &model.cluster.node_groups[*at])) {
                let set = self.group_sets.iter().find(|set| groups.contains(&set[0]));
                set.into_iter().flatten().for_each(|group| counts[*group] = 1);
            }
        }
    }
}

impl<'r> PackingAttempt<'r> {
    fn new(packer: &'r Packer<'r>, counts: Vec<u32>, requirements: PackingRequirements<'_>) -> PackingAttempt<'r> {
        let mut cluster = packer.empty_cluster.clone();
        for (group, &count) in counts.iter().enumerate() {
            (0..count).for_each(|number| cluster.add_node(group, number, requirements.failed_zone));
        }
        let unplaced = |(workload, &count): (usize, &u32)| UnplacedPods {
            count,
            needs_second_zone: requirements.requires_two_zones
                && count > 1
                && packer.capacity_check.fits_several_zones(workload),
            first_zone: None,
        };
        let unplaced = requirements.replicas.iter().enumerate().map(unplaced).collect();
        PackingAttempt { packer, cluster, failed_zone: requirements.failed_zone, node_counts: counts, unplaced }
    }

    /// Places as many pods as possible, and returns the number of nodes in each group.
    fn place_all_pods(mut self) -> Vec<u32> {
        self.place_pods_and_add_nodes();
        // First-fit packing can fill a node completely, so that a pod with affinity to the pods on that node no longer
        // fits there. The real scheduler spreads pods out and may be able to place that pod. So reserve capacity for
        // the unplaced pods anyway, ignoring their pod affinity.
        let mut has_dropped_affinity = false;
        for &workload in &self.packer.placement_order {
            has_dropped_affinity |= self.unplaced[workload].count > 0 && self.cluster.drop_pod_affinity(workload);
        }
        if has_dropped_affinity {
            self.place_pods_and_add_nodes();
        }
        self.node_counts
    }

    fn place_pods_and_add_nodes(&mut self) {
        self.fill_nodes(0);
        for &workload in &self.packer.placement_order {
            while self.unplaced[workload].count > 0 && self.node_counts.iter().sum::<u32>() < NODES_MAX {
                let Some(set) = self.cheapest_groups_for(workload) else { break };
                if self.add_nodes_until_pod_fits(set, workload, true).is_none() {
                    break;
                }
            }
        }
    }

    /// Returns the node groups to grow for a pod of `workload`. These are the groups whose new nodes have the lowest
    /// price per unit of resources that pods request on them.
    fn cheapest_groups_for(&mut self, workload: usize) -> Option<&'r EquallySizedGroups> {
        let (capacity, sets) = (&self.packer.capacity_check.capacity, self.packer.group_sets);
        let fits = &capacity.pods[workload].fits;
        let is_fitting = |set: &&EquallySizedGroups| fits.iter().any(|kind| set.contains(&capacity.nodes[*kind].group));
        let fitting: Vec<&'r EquallySizedGroups> = sets.iter().filter(is_fitting).collect();
        if let [only] = fitting[..] {
            return Some(only);
        }
        let priced =
            fitting.into_iter().filter_map(|set| Some((self.add_nodes_until_pod_fits(set, workload, false)?, set)));
        priced.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, set)| set)
    }

    /// Adds nodes to the groups in `set` until a pod of `workload` fits. This can take one new node in each zone.
    ///
    /// Returns the price of the new nodes divided by the [`weighted_resource_sum`] of the pods that this call places,
    /// or `None` if no pod of `workload` fits. The new nodes are kept only if such a pod fits and `is_final` is true.
    fn add_nodes_until_pod_fits(&mut self, set: &EquallySizedGroups, workload: usize, is_final: bool) -> Option<f64> {
        let model = self.packer.capacity_check.model;
        let (checkpoint, counts, unplaced) =
            (self.cluster.checkpoint(), self.node_counts.clone(), self.unplaced.clone());
        let (mut price, mut placed, mut price_per_value) = (0.0, 0.0, None);
        for _ in &model.cluster.node_groups[set[0]].zones {
            let first_node = self.cluster.nodes();
            for &group in set {
                self.cluster.add_node(group, self.node_counts[group], self.failed_zone);
                price += model.price_of(model.cluster.node_groups[group].preferred());
                self.node_counts[group] += 1;
            }
            placed += self.fill_nodes(first_node);
            if self.unplaced[workload].count < unplaced[workload].count {
                price_per_value = Some(price / placed);
                break;
            }
        }
        if !is_final || price_per_value.is_none() {
            self.cluster.revert(checkpoint);
            (self.node_counts, self.unplaced) = (counts, unplaced);
        }
        price_per_value
    }

    /// Places as many pods as possible on the nodes whose index is at least `first_node`. Returns the total
    /// [`weighted_resource_sum`] of the placed pods.
    fn fill_nodes(&mut self, first_node: usize) -> f64 {
        let mut value = 0.0;
        for &workload in &self.packer.placement_order {
            let mut placed = self.place(workload, first_node);
            // Placing a pod in the emptiest topology domain lowers the skew. The topology spread constraint may then
            // allow more pods on the older nodes, so try those again.
            if placed > 0 && first_node > 0 && self.cluster.depends_on_pods(workload) {
                placed += self.place(workload, 0);
            }
            value +=
                weighted_resource_sum(self.packer.capacity_check.capacity.pods[workload].needs) * f64::from(placed);
        }
        value
    }

    /// Places pods of a workload on the nodes whose index is at least `first_node`. Returns the number of pods placed.
    fn place(&mut self, workload: usize, first_node: usize) -> u32 {
        let pods = &mut self.unplaced[workload];
        let before = pods.count;
        if before == 0 {
            return 0;
        }
        let holds_back_last = pods.needs_second_zone;
        pods.record_placements(&self.cluster.place(workload, before - u32::from(holds_back_last), first_node, None));
        if holds_back_last && pods.count == 1 {
            let avoided = pods.first_zone.filter(|_| pods.needs_second_zone);
            pods.record_placements(&self.cluster.place(workload, 1, first_node, avoided));
        }
        before - pods.count
    }
}

impl UnplacedPods {
    /// Records that one pod was placed for each entry of `zones`, which is the zone of that pod.
    fn record_placements(&mut self, zones: &[ZoneId]) {
        for &zone in zones {
            self.count -= 1;
            self.needs_second_zone &= *self.first_zone.get_or_insert(zone) == zone;
        }
    }
}

fn weighted_resource_sum(needs: [i64; 4]) -> f64 {
    needs.into_iter().zip(RESOURCE_WEIGHTS).map(|(need, weight)| need as f64 * weight).sum()
}
