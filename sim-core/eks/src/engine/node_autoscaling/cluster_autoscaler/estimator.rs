//! What the Cluster Autoscaler decides: how many nodes of which group would take the pods that found no room.
//!
//! A pod is estimated by first fit, the largest first, over empty nodes as a group would launch them. What it knows of the
//! groups' own state is with [`crate::engine::node_autoscaling::cluster_autoscaler::group_state`].
//!
//! Source: `kubernetes/autoscaler cluster-autoscaler/FAQ.md`, and its `estimator` and `expander`.
//! Left out: limits of cores and memory over the whole cluster.

use crate::engine::node_autoscaling::autoscaler::{Demand, fill};
use crate::engine::node_autoscaling::cluster_autoscaler::group_state as group_growth;
use crate::engine::node_autoscaling::cluster_autoscaler::group_state::{GroupGrowth, Readiness};
use crate::engine::node_autoscaling::cluster_autoscaler::scale_down::ScaleIn;
use crate::engine::node_autoscaling::cluster_autoscaler::scan_loop::ScanLoop;
use crate::engine::scheduler::framework::Admits;
use crate::engine::scheduler::preemption::Amounts;
use crate::ids::GroupId;
use crate::parameters::ClusterAutoscalerParameters;
use crate::plan::Expander;
use sim_kernel::{Draw, SimDuration, SimTime};

/// What a group offers.
#[derive(Clone, Debug)]
pub struct Offer {
    /// The group.
    pub group: GroupId,
    /// What is free on a new node beside its DaemonSets.
    pub template: Amounts,
    /// Nodes by which it may still grow.
    pub growth: u32,
    /// By demand: how many of its pods may go to new nodes.
    pub admits: Vec<Admits>,
    /// Its rank for the expander `priority`: the largest is asked first.
    pub priority: i32,
}

/// What growth of a group would do.
#[derive(Clone, Debug, PartialEq)]
pub struct Estimate {
    /// The group.
    pub group: GroupId,
    /// New nodes.
    pub nodes: u32,
    /// By demand: the pods that would have room.
    pub helped: Vec<u32>,
    /// Share of the CPU and memory of the new nodes that would stay idle, 0 to 2.
    pub waste: f64,
    priority: i32,
}

/// What growth of a group would do for the pods that found no room; `None` if nothing.
pub fn estimate(offer: &Offer, demands: &[Demand]) -> Option<Estimate> {
    let size = |demand: &Demand| {
        let share = |index: usize| demand.needs[index] as f64 / offer.template[index].max(1) as f64;
        share(0) + share(1)
    };
    let mut order: Vec<usize> = (0..demands.len()).collect();
    order.sort_by(|&a, &b| size(&demands[b]).total_cmp(&size(&demands[a])));
    let mut bins: Vec<Amounts> = Vec::new();
    let mut helped = vec![0; demands.len()];
    for index in order {
        let needs = &demands[index].needs;
        let Admits { pods, per_node } = offer.admits[index];
        let wanted = demands[index].pods.min(pods);
        let mut left = wanted;
        for bin in &mut bins {
            left -= fill(bin, needs, left.min(per_node));
        }
        while left > 0 && (bins.len() as u64) < u64::from(offer.growth) {
            let mut bin = offer.template;
            let taken = fill(&mut bin, needs, left.min(per_node));
            if taken == 0 {
                break;
            }
            left -= taken;
            bins.push(bin);
        }
        helped[index] = wanted - left;
    }
    let idle = |index: usize| {
        let whole = offer.template[index].max(1) as f64 * bins.len() as f64;
        bins.iter().map(|bin| bin[index] as f64).sum::<f64>() / whole
    };
    let (group, nodes, priority) = (offer.group, bins.len() as u32, offer.priority);
    (nodes > 0).then(|| Estimate { group, nodes, waste: idle(0) + idle(1), helped, priority })
}

/// The group that grows, of those that help: at a tie one of them by lot.
pub fn choose(expander: Expander, estimates: Vec<Estimate>, draw: &mut Draw) -> Option<Estimate> {
    let pods = |estimate: &Estimate| estimate.helped.iter().sum::<u32>();
    let score = |estimate: &Estimate| match expander {
        Expander::Random => 0.0,
        Expander::LeastWaste => -estimate.waste,
        Expander::MostPods => f64::from(pods(estimate)),
        Expander::Priority => f64::from(estimate.priority),
    };
    let best = estimates.iter().map(score).fold(f64::NEG_INFINITY, f64::max);
    let mut best: Vec<Estimate> = estimates.into_iter().filter(|estimate| score(estimate) >= best).collect();
    match best.len() {
        0 => None,
        1 => best.pop(),
        many => Some(best.swap_remove(draw.below(many as u64) as usize)),
    }
}

/// Splits a scale-up among similar groups, each given with its size. Every node goes to the smallest group that can still
/// grow, as in upstream's `BalanceScaleUpBetweenGroups`.
pub(crate) fn balance(chosen: &Estimate, groups: &[(&Offer, u32)]) -> Vec<Estimate> {
    let mut added = vec![0; groups.len()];
    for _ in 0..chosen.nodes {
        let open = (0..groups.len()).filter(|&index| added[index] < groups[index].0.growth);
        let Some(smallest) = open.min_by_key(|&index| groups[index].1 + added[index]) else { break };
        added[smallest] += 1;
    }
    let parts = groups.iter().zip(added).filter(|(_, nodes)| *nodes > 0);
    parts.map(|((offer, _), nodes)| Estimate { group: offer.group, nodes, ..chosen.clone() }).collect()
}

/// The Cluster Autoscaler.
#[derive(Clone, Debug)]
pub struct ClusterAutoscaler {
    /// What it remembers of each group.
    pub groups: Vec<GroupGrowth>,
    /// When it scans.
    pub scan_loop: ScanLoop,
    /// The half that removes nodes.
    pub scale_in: ScaleIn,
    scans: u64,
    refreshed: Option<SimTime>,
}

impl ClusterAutoscaler {
    /// One that has seen nothing, of so many groups.
    pub fn new(groups: usize) -> Self {
        ClusterAutoscaler {
            groups: vec![GroupGrowth::default(); groups],
            scan_loop: ScanLoop::default(),
            scale_in: ScaleIn::default(),
            scans: 0,
            refreshed: None,
        }
    }

    /// A scan begins: its number.
    pub fn scans(&mut self) -> u64 {
        self.scans += 1;
        self.scans
    }

    /// A pod acts from now on, without memory.
    pub fn begins(&mut self) {
        self.groups.fill(GroupGrowth::default());
        self.refreshed = None;
    }

    /// Whether a scan reads the list of groups from AWS anew.
    pub fn refreshes(&mut self, now: SimTime, interval: SimDuration) -> bool {
        let is_due = self.refreshed.is_none_or(|last| now >= last + interval);
        if is_due {
            self.refreshed = Some(now);
        }
        is_due
    }

    /// It has changed the size of a group other than by growth: the next scan reads the list anew.
    pub fn must_refresh(&mut self) {
        self.refreshed = None;
    }

    /// A group is told to grow by so many nodes.
    pub fn grows(&mut self, now: SimTime, group: GroupId, nodes: u32) {
        self.groups[group.index()].grows(now, nodes);
        self.scale_in.grows(now);
    }
}

/// What the first release asked of it in place of [`GroupGrowth`], by the number of nodes alone.
impl ClusterAutoscaler {
    /// See [`group_growth::is_healthy`].
    pub fn is_healthy(parameters: &ClusterAutoscalerParameters, nodes: u32, unready: u32) -> bool {
        group_growth::is_healthy(parameters, nodes, unready)
    }

    /// Whether a group may grow: it does not back off.
    pub fn may_grow(&self, now: SimTime, group: GroupId) -> bool {
        !self.groups[group.index()].backs_off(now)
    }

    /// Whether the nodes that are still to come have taken too long: then the group backs off.
    pub fn awaits(
        &mut self,
        now: SimTime,
        group: GroupId,
        upcoming: u32,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        self.groups[group.index()].awaits(now, &Readiness::default(), upcoming, parameters)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::WorkloadId;
    use sim_kernel::{Purpose, RunKey};

    fn demand(workload: u32, pods: u32, milli_cpu: i64) -> Demand {
        Demand { workload: WorkloadId(workload), zone: None, pods, needs: [milli_cpu, 128, 0, 1] }
    }

    fn offer(group: u16, milli_cpu: i64, growth: u32, demands: usize) -> Offer {
        let admits = vec![Admits::ALL; demands];
        Offer { group: GroupId(group), template: [milli_cpu, 8000, 0, 29], growth, admits, priority: 0 }
    }

    #[test]
    fn pods_are_packed_first_fit_the_largest_first() {
        let demands = [demand(0, 4, 500), demand(1, 2, 1500)];
        let found = estimate(&offer(0, 2000, 9, 2), &demands).expect("two kinds of pods fit");
        assert_eq!((found.nodes, found.helped), (3, vec![4, 2]), "each large pod leaves room for a small one");
    }

    #[test]
    fn a_group_grows_to_its_largest_size_and_helps_only_whom_it_admits() {
        let demands = [demand(0, 40, 1000)];
        let found = estimate(&offer(0, 2000, 3, 1), &demands).expect("some fit");
        assert_eq!((found.nodes, found.helped), (3, vec![6]));
        let closed = Offer { admits: vec![Admits::NONE], ..offer(0, 2000, 3, 1) };
        assert_eq!(estimate(&closed, &demands), None);
        let apart = Offer { admits: vec![Admits { per_node: 1, ..Admits::ALL }], ..offer(0, 2000, 9, 1) };
        assert_eq!(estimate(&apart, &demands).map(|found| found.nodes), Some(9), "one pod on each");
        assert_eq!(estimate(&offer(0, 500, 3, 1), &demands), None, "a pod larger than the node");
    }

    #[test]
    fn expanders_choose_by_waste_by_pods_and_by_rank() {
        let demands = [demand(0, 3, 1000)];
        let large = Offer { priority: 5, ..offer(0, 8000, 9, 1) };
        let small = offer(1, 1000, 2, 1);
        let both = || [&large, &small].map(|offer| estimate(offer, &demands).expect("they fit")).to_vec();
        let mut draw = RunKey::new(1, 0).draw(Purpose::new("test/expander"), 0, 0);
        let mut by = |expander| choose(expander, both(), &mut draw).expect("there are two").group;
        assert_eq!(by(Expander::LeastWaste), GroupId(1));
        assert_eq!(by(Expander::MostPods), GroupId(0), "the small group may grow by two only");
        assert_eq!(by(Expander::Priority), GroupId(0));
        assert!((0..64).map(|_| by(Expander::Random)).any(|group| group == GroupId(1)));
    }

    #[test]
    fn it_reads_the_list_of_groups_once_a_minute_and_after_it_has_lowered_one() {
        let (mut scaler, interval) = (ClusterAutoscaler::new(1), SimDuration::from_mins(1));
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        assert!(scaler.refreshes(at(0), interval) && !scaler.refreshes(at(59), interval));
        assert!(scaler.refreshes(at(60), interval));
        scaler.must_refresh();
        assert!(scaler.refreshes(at(61), interval));
    }
}
