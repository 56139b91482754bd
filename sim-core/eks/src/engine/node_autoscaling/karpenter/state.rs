//! Karpenter's state between events: the batch of unschedulable pods, the unavailable offerings, and the nodes that are
//! being launched or removed.

use crate::cause::Cause;
use crate::engine::node_autoscaling::karpenter::consolidation::{
    ConsolidationState, PodEventTracker, RejectedConsolidations,
};
use crate::engine::node_autoscaling::karpenter::node_claim::NodeClaim;
use crate::engine::node_autoscaling::karpenter::node_pool::NodePool;
use crate::engine::node_autoscaling::karpenter::node_pools::NodePools;
use crate::engine::node_autoscaling::karpenter::option_set::OptionSet;
use crate::engine::node_autoscaling::karpenter::unavailable_options::UnavailableOptions;
use crate::ids::NodeId;
use crate::objects::SCHEDULING_TIMEOUT;
use crate::parameters::KarpenterParameters;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimDuration, SimTime};
use std::sync::Arc;

/// The reason for a consolidation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The nodes have no pods to reschedule.
    Empty,
    /// The nodes' pods fit on other nodes or on a cheaper one.
    Underutilized,
}

/// A decision to consolidate nodes.
#[derive(Clone, Debug)]
pub(super) struct ConsolidationCommand {
    pub(super) nodes: Vec<NodeId>,
    pub(super) reason: Reason,
    /// The cheaper node to launch for the pods that do not fit on the remaining nodes.
    pub(super) replacement: Option<NodeClaim>,
}

/// An ongoing replacement of old nodes by new nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replacement {
    /// The nodes that were launched to replace the old nodes.
    pub new: Vec<NodeId>,
    /// The nodes to remove once all new nodes are schedulable.
    pub old: Vec<NodeId>,
    /// The reason for removing the old nodes, as a pair: the kind of timeline event to record, and that event's cause.
    pub why: (&'static str, Cause),
}

/// A stopped instance whose EC2 status checks fail, or soon will.
#[derive(Clone, Copy, Debug)]
struct ImpairedInstance {
    node: NodeId,
    /// The node's generation when the instance stopped.
    generation: u32,
    checks_fail_from: SimTime,
}

/// The state of Karpenter.
#[derive(Clone, Debug, Default)]
pub struct Karpenter {
    /// The arrival times of the first and the last pod of the current batch.
    batch_times: Option<(SimTime, SimTime)>,
    /// The end of the last scheduling simulation. The next batch begins only then.
    busy_until: SimTime,
    /// The number of pods that no NodePool could fit in the last provisioning run.
    pub homeless: u32,
    /// Whether another provisioning run is scheduled for the pods that are still unschedulable.
    pub looks_again: bool,
    pub(super) unavailable_options: UnavailableOptions,
    /// The launched nodes that have not registered yet, with their launch times.
    pub launched: Vec<(SimTime, NodeId)>,
    /// The consolidation command that is waiting for validation.
    pub(super) pending_consolidation: Option<ConsolidationCommand>,
    /// The NodePools, in the order in which they are tried.
    pub(super) pools: Arc<NodePools>,
    pub(super) key: RunKey,
    /// The nodes whose pods changed less than `consolidateAfter` ago.
    pub(super) recently_changed_nodes: Vec<NodeId>,
    /// The time of the latest search for nodes to disrupt. Disruption budgets and annotations are evaluated as of this
    /// time.
    pub(super) disruption_search_time: SimTime,
    /// The nodes for which the interruption queue holds an EC2 state change message ("stopping" or "shutting-down").
    pub(crate) pending_ec2_state_changes: Vec<NodeId>,
    /// The nodes whose pods are evicted because their instances have stopped.
    pub(super) stopped_nodes: Vec<NodeId>,
    /// The nodes that are being drained, with the start of each drain.
    pub leaving: Vec<(NodeId, SimTime)>,
    /// The replacements whose new nodes are not ready yet.
    pub replacements: Vec<Replacement>,
    /// The time when consolidation last found nothing to do, with a fingerprint of the cluster at that time.
    pub settled: Option<(ConsolidationState, SimTime)>,
    /// The last pod event of each node, for `consolidateAfter`.
    pub quiet: PodEventTracker,
    /// The nodes that cannot be consolidated yet, because they are nominated for pods or `consolidateAfter` has not
    /// passed.
    pub restless: Vec<NodeId>,
    /// The consolidations that the `Balanced` policy rejected.
    pub refused: RejectedConsolidations,
    /// The number of placeholder pods of each capacity buffer.
    pub buffers: Vec<u32>,
    /// The nodes that hold the placeholder pods of capacity buffers.
    pub spare_on: Vec<NodeId>,
    /// The zone that a zonal shift moves traffic away from, as Karpenter last observed it.
    pub shifted: Option<ZoneId>,
    /// The drifted nodes, in the order of detection.
    pub drifted: Vec<NodeId>,
    /// The Kubernetes minor version of the latest AMI that Karpenter has discovered, paired with the timeline event
    /// that led to the discovery.
    pub newest_ami: (u32, Cause),
    /// The expiration time of each node.
    expirations: Vec<(NodeId, SimTime)>,
    provisioning_runs: u64,
    /// Whether Karpenter has resolved the cluster endpoint and its AMIs.
    has_started: bool,
    /// The NotReady nodes, with the time when each was first observed.
    not_ready_since: Vec<(NodeId, SimTime)>,
    impaired_instances: Vec<ImpairedInstance>,
    /// The nodes that are being forcefully terminated, with the time when each instance is gone.
    forced_terminations: Vec<(NodeId, SimTime)>,
}

impl Karpenter {
    /// Creates the initial state, without NodePools.
    pub(crate) fn new(key: RunKey) -> Self {
        Karpenter { key, ..Karpenter::default() }
    }

    pub(in crate::engine::node_autoscaling) fn has_started(&self) -> bool {
        self.has_started
    }

    /// Records that Karpenter has reached AWS. From then on, it no longer needs the services that it calls at startup.
    pub(in crate::engine::node_autoscaling) fn mark_started(&mut self) {
        self.has_started = true;
    }

    /// Returns the timeline event that led to the newest AMI.
    pub(super) fn drift_cause(&self) -> Cause {
        let (_, cause) = self.newest_ami;
        cause
    }

    /// Records that an unschedulable pod joined the provisioning batch at `now`. Returns whether this starts a new
    /// batch.
    pub fn start_or_extend_batch(&mut self, now: SimTime) -> bool {
        let is_new_batch = self.batch_times.is_none();
        let (first, _) = self.batch_times.unwrap_or((now, now));
        self.batch_times = Some((first, now));
        is_new_batch
    }

    /// Returns the time at which the current batch ends if no more pods arrive, or `None` if there is no batch.
    pub fn batch_end(&self, parameters: &KarpenterParameters) -> Option<SimTime> {
        let (first, last) = self.batch_times?;
        let [first, last] = [first, last].map(|at| at.max(self.busy_until));
        Some((last + parameters.batch_idle).min(first + parameters.batch_max))
    }

    /// Records a scheduling simulation that takes `duration` for `claims` NodeClaims. Returns when each is created.
    /// Upstream stops a simulation after a minute and creates what it has, so a long one delivers in rounds.
    pub(super) fn simulate_scheduling(&mut self, now: SimTime, duration: SimDuration, claims: usize) -> Vec<SimTime> {
        self.busy_until = now + duration;
        let created = |claim: usize| {
            let solved = duration.scaled(claim as f64 / claims as f64);
            self.busy_until.min(now + SCHEDULING_TIMEOUT * solved.as_nanos().div_ceil(SCHEDULING_TIMEOUT.as_nanos()))
        };
        (1..=claims).map(created).collect()
    }

    /// Closes the batch and returns the sequence number of the provisioning run that handles it.
    pub fn close_batch(&mut self) -> u64 {
        self.batch_times = None;
        self.provisioning_runs += 1;
        self.provisioning_runs
    }

    /// Records that exactly the nodes in `not_ready` are NotReady. Returns the nodes that have been NotReady for at
    /// least `threshold`.
    pub fn update_and_find_unhealthy_nodes(
        &mut self,
        now: SimTime,
        threshold: SimDuration,
        not_ready: &[NodeId],
    ) -> Vec<NodeId> {
        self.not_ready_since.retain(|(node, _)| not_ready.contains(node));
        let new = not_ready.iter().filter(|node| self.not_ready_since.iter().all(|(known, _)| known != *node));
        let new: Vec<_> = new.map(|node| (*node, now)).collect();
        self.not_ready_since.extend(new);
        self.not_ready_since.iter().filter(|(_, since)| now >= *since + threshold).map(|(node, _)| *node).collect()
    }

    /// Returns whether consolidation can be skipped. That is the case if an earlier search found nothing to do in the
    /// same `state`, less than `max_age` ago. The age limit is needed because `state` does not capture every change to
    /// the cluster.
    pub fn is_settled(&self, now: SimTime, state: &ConsolidationState, max_age: SimDuration) -> bool {
        self.settled.as_ref().is_some_and(|(settled, at)| settled == state && now < *at + max_age)
    }

    /// Records that a node's instance has stopped, and that the instance's EC2 status checks start to fail at time
    /// `from`. `generation` is the node's generation when the instance stopped.
    pub fn record_impaired_instance(&mut self, node: NodeId, generation: u32, from: SimTime) {
        self.impaired_instances.push(ImpairedInstance { node, generation, checks_fail_from: from });
    }

    /// Returns the nodes whose EC2 status checks have failed for at least `threshold`, and stops tracking them.
    /// `is_stopped` takes a node and its generation, and returns whether the instance is still stopped.
    pub fn take_impaired_nodes(
        &mut self,
        now: SimTime,
        threshold: SimDuration,
        is_stopped: impl Fn(NodeId, u32) -> bool,
    ) -> Vec<NodeId> {
        self.impaired_instances.retain(|entry| is_stopped(entry.node, entry.generation));
        let has_failed = |entry: &ImpairedInstance| now >= entry.checks_fail_from + threshold;
        let failed = self.impaired_instances.iter().filter(|entry| has_failed(entry)).map(|entry| entry.node).collect();
        self.impaired_instances.retain(|entry| !has_failed(entry));
        failed
    }

    /// Records a forceful termination that completes at `ends_at`.
    pub fn record_forced_termination(&mut self, node: NodeId, ends_at: SimTime) {
        self.forced_terminations.push((node, ends_at));
    }

    /// Returns the time at which the forceful termination of a node completes, if one is in progress.
    pub fn forced_end(&self, node: NodeId) -> Option<SimTime> {
        self.forced_terminations.iter().find(|(forced, _)| *forced == node).map(|(_, ends_at)| *ends_at)
    }

    /// Marks the Spot offerings of an instance type as unavailable in a zone, in all NodePools.
    pub(super) fn mark_spot_unavailable(&mut self, instance_type: &str, zone: ZoneId, until: SimTime) {
        for pool in self.pools.iter() {
            let mut options = pool.no_options();
            options.extend(pool.options_of_instance_type(instance_type).iter().copied());
            options.intersect_with(&pool.spot_options);
            options.intersect_with(&pool.options_by_zone[zone.index()]);
            self.unavailable_options.mark(pool.group, options, until);
        }
    }

    /// Returns the launch options of a NodePool that are neither marked as unavailable nor in `avoided_zone`.
    pub(super) fn available_options(&self, pool: &NodePool, avoided_zone: Option<ZoneId>, now: SimTime) -> OptionSet {
        let mut options = pool.all_options();
        if let Some(zone) = avoided_zone {
            options.difference_with(&pool.options_by_zone[zone.index()]);
        }
        self.unavailable_options.exclude_from(&mut options, pool, now);
        options
    }

    /// Sets the expiration time of a node.
    pub fn set_expiration(&mut self, node: NodeId, at: SimTime) {
        self.expirations.push((node, at));
    }

    /// Returns the expired nodes that are not being drained yet.
    pub fn expired(&self, now: SimTime) -> Vec<NodeId> {
        let old = self.expirations.iter().filter(|(node, at)| now >= *at && !self.is_draining(*node));
        old.map(|(node, _)| *node).collect()
    }

    /// Returns the time until a node expires.
    #[cfg(test)]
    pub fn time_until_expiration(&self, now: SimTime, node: NodeId) -> SimDuration {
        let end = self.expirations.iter().find(|(known, _)| *known == node).map(|(_, at)| *at);
        end.map_or(SimDuration::ZERO, |end| end.saturating_since(now))
    }

    /// Returns whether Karpenter is draining a node.
    pub fn is_draining(&self, node: NodeId) -> bool {
        self.leaving.iter().any(|(leaving, _)| *leaving == node)
    }

    /// Returns whether Karpenter is evicting a node's pods. Eviction continues after the node's instance has stopped.
    pub(crate) fn is_evicting_from(&self, node: NodeId) -> bool {
        self.is_draining(node) || self.stopped_nodes.contains(&node)
    }

    /// Stops tracking a terminated node.
    pub fn forget_node(&mut self, node: NodeId) {
        self.leaving.retain(|(leaving, _)| *leaving != node);
        self.expirations.retain(|(known, _)| *known != node);
        self.drifted.retain(|drifted| *drifted != node);
        self.forced_terminations.retain(|(forced, _)| *forced != node);
    }

    /// Returns the nodes that are being drained or are waiting for their replacements.
    pub fn disrupting_nodes(&self) -> Vec<NodeId> {
        let leaving = self.leaving.iter().map(|(node, _)| *node);
        leaving.chain(self.replacements.iter().flat_map(|replacement| replacement.old.iter().copied())).collect()
    }

    /// Returns whether a node is waiting for its replacements.
    pub fn is_awaiting_replacement(&self, node: NodeId) -> bool {
        self.replacements.iter().any(|replacement| replacement.old.contains(&node))
    }

    /// Returns whether a node is an old or a new node of a replacement in progress.
    pub fn is_part_of_replacement(&self, node: NodeId) -> bool {
        self.is_awaiting_replacement(node)
            || self.replacements.iter().any(|replacement| replacement.new.contains(&node))
    }

    /// Drops the expired entries of the unavailable offerings cache.
    pub fn drop_expired_unavailable_offerings(&mut self, now: SimTime) {
        self.unavailable_options.drop_expired(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_scheduling_simulation_delivers_each_minute_and_delays_the_next_batch() {
        let (mut karpenter, at) = (Karpenter::default(), |second| SimTime::ZERO + SimDuration::from_secs(second));
        let created = karpenter.simulate_scheduling(at(10), SimDuration::from_secs(100), 4);
        assert_eq!(created, [at(70), at(70), at(110), at(110)]);
        karpenter.start_or_extend_batch(at(20));
        assert_eq!(karpenter.batch_end(&crate::Parameters::default().karpenter), Some(at(111)));
    }
    use crate::parameters::Parameters;

    #[test]
    fn batch_ends_after_one_idle_second_or_ten_seconds_in_total() {
        let parameters = Parameters::default().karpenter;
        let at = |millis| SimTime::ZERO + SimDuration::from_millis(millis);
        let mut karpenter = Karpenter::default();
        assert!(karpenter.start_or_extend_batch(at(0)) && !karpenter.start_or_extend_batch(at(700)));
        assert_eq!(karpenter.batch_end(&parameters), Some(at(1700)));
        assert!((1..20).all(|step| !karpenter.start_or_extend_batch(at(700 * step))));
        assert_eq!(karpenter.batch_end(&parameters), Some(at(10_000)));
        karpenter.close_batch();
        assert!(karpenter.start_or_extend_batch(at(20_000)));
    }

    #[test]
    fn node_is_reported_as_expired_until_its_drain_starts() {
        let at = |minutes| SimTime::ZERO + SimDuration::from_mins(minutes);
        let mut karpenter = Karpenter::default();
        karpenter.set_expiration(NodeId(3), at(10));
        karpenter.set_expiration(NodeId(4), at(60));
        assert_eq!((karpenter.expired(at(9)), karpenter.expired(at(10))), (vec![], vec![NodeId(3)]));
        assert_eq!(karpenter.time_until_expiration(at(50), NodeId(4)), SimDuration::from_mins(10));
        karpenter.leaving.push((NodeId(3), at(10)));
        assert!(karpenter.expired(at(11)).is_empty() && karpenter.is_draining(NodeId(3)));
        karpenter.forget_node(NodeId(3));
        assert!(!karpenter.is_draining(NodeId(3)) && karpenter.expired(at(11)).is_empty());
    }

    #[test]
    fn failed_status_check_is_reported_once_after_two_minutes_unless_the_instance_restarts() {
        let at = |seconds| SimTime::ZERO + SimDuration::from_secs(seconds);
        let mut karpenter = Karpenter::default();
        (3..5).for_each(|node| karpenter.record_impaired_instance(NodeId(node), 1, at(60)));
        let threshold = SimDuration::from_secs(120);
        let mut failed = |now| {
            karpenter.take_impaired_nodes(at(now), threshold, |node, generation| (node, generation) == (NodeId(3), 1))
        };
        assert_eq!([failed(179), failed(180), failed(240)], [vec![], vec![NodeId(3)], vec![]]);
    }
}
