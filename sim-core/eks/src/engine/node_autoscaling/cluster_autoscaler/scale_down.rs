//! The Cluster Autoscaler's scale-down state: unneeded nodes, cooldowns and removals in progress.
//!
//! Source: `kubernetes/autoscaler cluster-autoscaler/FAQ.md`, "How does scale-down work?".

use crate::cause::Cause;
use crate::engine::node_autoscaling::simulation::{CPU, GPU, MEMORY};
use crate::engine::scheduler::preemption::ResourceAmounts;
use crate::ids::{GroupId, NodeId};
use crate::parameters::ClusterAutoscalerParameters;
use sim_kernel::{SimDuration, SimTime};

/// Returns the utilization of a node, as the fraction of a resource that pods request. A GPU node is measured by its
/// GPUs. Other nodes are measured by CPU or memory, whichever fraction is higher.
pub fn utilisation(capacity: ResourceAmounts, free: ResourceAmounts) -> f64 {
    let fraction = |kind: usize| (capacity[kind] - free[kind]) as f64 / capacity[kind].max(1) as f64;
    if capacity[GPU] > 0 { fraction(GPU) } else { fraction(CPU).max(fraction(MEMORY)) }
}

/// The scale-down state of one node.
#[derive(Clone, Copy, Debug, Default)]
struct NodeScaleDownState {
    unneeded_since: Option<SimTime>,
    /// The time until which the node counts as unremovable and is not checked again.
    unremovable_until: Option<SimTime>,
}

/// The phase of a node removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The node is tainted, so that no new pod is scheduled on it.
    Tainted,
    /// The node's pods are being evicted.
    Drains,
    /// The call to terminate the instance is in flight.
    Terminates,
}

/// A node removal in progress.
#[derive(Clone, Copy, Debug)]
pub struct Removal {
    /// The node that is being removed.
    pub node: NodeId,
    /// The node's group.
    pub group: GroupId,
    /// Whether the node ran only DaemonSet pods.
    pub is_empty: bool,
    /// The current phase of the removal.
    pub phase: Phase,
    /// The time at which the drain started.
    pub drains_since: SimTime,
}

/// The scale-down state of the Cluster Autoscaler.
#[derive(Clone, Debug, Default)]
pub struct ScaleDown {
    /// The last timeline event that caused a pod deletion. The timeline reports it as the cause of later node removals.
    pub story: Cause,
    /// The scale-down state of each node.
    node_states: Vec<NodeScaleDownState>,
    removals: Vec<Removal>,
    last_scale_up: Option<SimTime>,
    last_removal: Option<SimTime>,
    last_failure: Option<SimTime>,
}

impl ScaleDown {
    /// Resets the state for a new leader, and returns the removals that the previous leader had started.
    pub fn reset_for_new_leader(&mut self) -> Vec<Removal> {
        let abandoned = std::mem::take(&mut self.removals);
        *self = ScaleDown { story: self.story, ..ScaleDown::default() };
        abandoned
    }

    /// Records a scale-up, which starts the cooldown `--scale-down-delay-after-add`.
    pub fn record_scale_up(&mut self, now: SimTime) {
        self.last_scale_up = Some(now);
    }

    /// Replaces the set of unneeded nodes with `unneeded`. A node that was already in the set keeps the time at which
    /// it became unneeded.
    pub fn update_unneeded_nodes(&mut self, now: SimTime, unneeded: &[NodeId]) {
        let before = std::mem::take(&mut self.node_states);
        let nodes = unneeded.iter().map(|node| node.index() + 1).max().unwrap_or(0).max(before.len());
        let unremovable_until =
            |index: usize| before.get(index).and_then(|state: &NodeScaleDownState| state.unremovable_until);
        self.node_states = (0..nodes)
            .map(|index| NodeScaleDownState { unneeded_since: None, unremovable_until: unremovable_until(index) })
            .collect();
        for node in unneeded {
            let since = before.get(node.index()).and_then(|state| state.unneeded_since);
            self.node_states[node.index()].unneeded_since = Some(since.unwrap_or(now));
        }
    }

    /// Returns the time since which a node has been unneeded.
    pub fn unneeded_since(&self, node: NodeId) -> Option<SimTime> {
        self.node_states.get(node.index()).and_then(|state| state.unneeded_since)
    }

    /// Returns whether a scan may consider a node for scale-down. A node is skipped for a while after it was found to
    /// be unremovable.
    pub fn is_due_for_recheck(&self, now: SimTime, node: NodeId) -> bool {
        self.node_states.get(node.index()).and_then(|state| state.unremovable_until).is_none_or(|until| until <= now)
    }

    /// Marks a node as unremovable until `until`.
    pub fn mark_unremovable(&mut self, node: NodeId, until: SimTime) {
        if self.node_states.len() <= node.index() {
            self.node_states.resize(node.index() + 1, NodeScaleDownState::default());
        }
        self.node_states[node.index()].unremovable_until = Some(until);
    }

    /// Returns whether all three scale-down cooldowns have passed: the cooldown after a scale-up, after a node removal,
    /// and after a failed removal.
    pub fn may_remove(&self, now: SimTime, parameters: &ClusterAutoscalerParameters) -> bool {
        let is_over = |at: Option<SimTime>, delay: SimDuration| at.is_none_or(|at| now >= at + delay);
        is_over(self.last_scale_up, parameters.scale_down_delay_after_add)
            && is_over(self.last_removal, parameters.scale_down_delay_after_delete)
            && is_over(self.last_failure, parameters.scale_down_delay_after_failure)
    }

    /// Returns the removals in progress.
    pub fn removals(&self) -> &[Removal] {
        &self.removals
    }

    /// Returns whether a node is being removed.
    pub fn is_being_removed(&self, node: NodeId) -> bool {
        self.removals.iter().any(|removal| removal.node == node)
    }

    /// Returns the removal of a node, if one is in progress.
    pub fn removal(&mut self, node: NodeId) -> Option<&mut Removal> {
        self.removals.iter_mut().find(|removal| removal.node == node)
    }

    /// Returns the number of a group's nodes that are being removed.
    pub fn removal_count(&self, group: GroupId) -> u32 {
        self.removals.iter().filter(|removal| removal.group == group).count() as u32
    }

    /// Starts the removal of a node.
    pub fn start_removal(&mut self, now: SimTime, node: NodeId, group: GroupId, is_empty: bool) {
        self.removals.push(Removal { node, group, is_empty, phase: Phase::Tainted, drains_since: now });
    }

    /// Ends the removal of a node after its instance was terminated, whether by the autoscaler or by something else.
    pub fn finish_removal(&mut self, now: SimTime, node: NodeId) {
        self.removals.retain(|removal| removal.node != node);
        self.last_removal = Some(now);
    }

    /// Cancels a failed removal, and marks the node as unremovable until `recheck_at`.
    pub fn fail_removal(&mut self, now: SimTime, node: NodeId, recheck_at: SimTime) {
        self.removals.retain(|removal| removal.node != node);
        self.last_failure = Some(now);
        self.mark_unremovable(node, recheck_at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    #[test]
    fn utilization_counts_only_gpus_on_gpu_nodes_and_cpu_or_memory_elsewhere() {
        assert_eq!(utilisation([2000, 8000, 0, 29], [1500, 2000, 0, 20]), 0.75);
        assert_eq!(utilisation([2000, 8000, 4, 29], [1500, 2000, 3, 20]), 0.25);
    }

    #[test]
    fn unneeded_since_time_is_reset_when_the_node_is_needed_again() {
        let (mut scale_down, node) = (ScaleDown::default(), NodeId(4));
        scale_down.update_unneeded_nodes(at(10), &[node]);
        scale_down.update_unneeded_nodes(at(20), &[node, NodeId(7)]);
        assert_eq!([node, NodeId(7)].map(|node| scale_down.unneeded_since(node)), [Some(at(10)), Some(at(20))]);
        scale_down.update_unneeded_nodes(at(30), &[]);
        scale_down.update_unneeded_nodes(at(40), &[node]);
        assert_eq!(scale_down.unneeded_since(node), Some(at(40)));
    }

    #[test]
    fn cooldown_is_ten_minutes_after_scale_up_three_after_failure_and_none_after_removal() {
        let parameters = Parameters::default().cluster_autoscaler;
        let mut scale_down = ScaleDown::default();
        assert!(scale_down.may_remove(at(0), &parameters), "nothing has happened yet");
        scale_down.record_scale_up(at(0));
        assert!(!scale_down.may_remove(at(599), &parameters) && scale_down.may_remove(at(600), &parameters));
        scale_down.finish_removal(at(700), NodeId(0));
        assert!(scale_down.may_remove(at(700), &parameters));
        scale_down.fail_removal(at(800), NodeId(1), at(1100));
        assert!(!scale_down.may_remove(at(979), &parameters) && scale_down.may_remove(at(980), &parameters));
        assert!(
            !scale_down.is_due_for_recheck(at(1099), NodeId(1)) && scale_down.is_due_for_recheck(at(1100), NodeId(1))
        );
    }

    #[test]
    fn new_leader_starts_with_empty_state() {
        let mut scale_down = ScaleDown::default();
        scale_down.update_unneeded_nodes(at(10), &[NodeId(2)]);
        scale_down.start_removal(at(20), NodeId(2), GroupId(0), true);
        assert_eq!((scale_down.removal_count(GroupId(0)), scale_down.removal_count(GroupId(1))), (1, 0));
        assert_eq!(scale_down.reset_for_new_leader().len(), 1);
        assert_eq!((scale_down.unneeded_since(NodeId(2)), scale_down.removal_count(GroupId(0))), (None, 0));
    }
}
