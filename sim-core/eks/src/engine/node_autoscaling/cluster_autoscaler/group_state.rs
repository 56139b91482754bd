//! The Cluster Autoscaler's state for each node group: upcoming nodes, failed launches and backoff.
//!
//! The autoscaler learns of failed launches from the Auto Scaling group's scaling activities, which it reads on each
//! cache refresh. It then tries to cancel these launches by decreasing the group's desired size. Before version 1.36,
//! if the desired size cannot be decreased, the failed launches keep counting as upcoming nodes.
//!
//! Source: `kubernetes/autoscaler cluster-autoscaler/clusterstate/clusterstate.go`,
//! `cloudprovider/aws/auto_scaling_groups.go` and `utils/backoff/exponential_backoff.go`.

use crate::parameters::ClusterAutoscalerParameters;
use sim_kernel::{SimDuration, SimTime};

/// The node counts of a group in one scan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Readiness {
    /// Nodes that are Ready and have no startup taint.
    pub ready: u32,
    /// Nodes that are no longer Ready, or took too long to become Ready.
    pub unready: u32,
    /// Nodes that have registered and are not Ready yet.
    pub not_started: u32,
    /// Instances that have not registered yet.
    pub unregistered: u32,
    /// Instances that did not register within `--max-node-provision-time`.
    pub long_unregistered: u32,
}

impl Readiness {
    /// Returns how many nodes the group lacks to reach `desired`, whether or not they are launching.
    fn missing_nodes(&self, desired: u32) -> u32 {
        desired.saturating_sub(self.ready + self.unready + self.long_unregistered)
    }

    /// Returns the number of registered nodes.
    pub fn nodes(&self) -> u32 {
        self.ready + self.unready + self.not_started
    }
}

/// The nodes of a group that the Cluster Autoscaler expects to become Ready soon.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Upcoming {
    /// Nodes that are launching or were requested.
    pub nodes: u32,
    /// Nodes that the autoscaler expects but that will never exist, because their launch failed or was never requested.
    pub phantoms: u32,
}

/// The nodes that were requested and have not arrived yet (upstream: `ScaleUpRequest`).
#[derive(Clone, Copy, Debug)]
struct ScaleUpRequest {
    /// The time of the latest request, from which `--max-node-provision-time` counts.
    requested_at: SimTime,
    nodes: u32,
}

impl ScaleUpRequest {
    /// Returns what is left of the request after `failed` of its nodes have failed, if anything.
    fn without(self, failed: u32) -> Option<Self> {
        (self.nodes > failed).then(|| ScaleUpRequest { nodes: self.nodes - failed, ..self })
    }
}

/// The scale-up and backoff state of one node group.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupGrowth {
    pending_scale_up: Option<ScaleUpRequest>,
    /// The time when the autoscaler last set the group's desired size.
    last_resized_at: Option<SimTime>,
    /// The number of failed launches when the autoscaler last refreshed its cache of Auto Scaling groups.
    failed_launches: u32,
    backoff_until: Option<SimTime>,
    backoff_duration: SimDuration,
    last_failed_at: Option<SimTime>,
}

impl GroupGrowth {
    /// Records a request to add `nodes` nodes.
    pub fn register_scale_up(&mut self, now: SimTime, nodes: u32) {
        self.pending_scale_up = Some(ScaleUpRequest { requested_at: now, nodes: self.requested_nodes() + nodes });
        self.last_resized_at = Some(now);
    }

    fn requested_nodes(&self) -> u32 {
        self.pending_scale_up.map_or(0, |request| request.nodes)
    }

    pub(super) fn last_resized_at(&self) -> Option<SimTime> {
        self.last_resized_at
    }

    /// Updates the state from the Auto Scaling group's scaling activities. `missing` is the group's desired size minus
    /// its number of instances, and `failed_launch` is the time of the last failed launch.
    ///
    /// Returns whether the pending scale-up failed. A failure starts a backoff.
    pub fn update_from_scaling_activities(
        &mut self,
        now: SimTime,
        missing: u32,
        failed_launch: Option<SimTime>,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        let has_failed = failed_launch.is_some() && failed_launch >= self.last_resized_at;
        let failed_launches = if has_failed { missing } else { 0 };
        let new_failures = failed_launches.saturating_sub(self.failed_launches);
        self.failed_launches = failed_launches;
        if new_failures == 0 {
            return false;
        }
        let Some(request) = self.pending_scale_up else { return false };
        self.pending_scale_up = request.without(new_failures);
        self.start_backoff(now, parameters);
        true
    }

    /// Returns the number of failed launches when the autoscaler last refreshed its cache of Auto Scaling groups.
    pub fn failed_launches(&self) -> u32 {
        self.failed_launches
    }

    /// Records that the desired size was decreased to the number of existing instances.
    pub fn record_desired_size_decrease(&mut self, now: SimTime) {
        self.failed_launches = 0;
        self.last_resized_at = Some(now);
    }

    /// Updates the pending scale-up from a scan's node counts. Returns whether the scale-up timed out. A timeout starts
    /// a backoff.
    pub fn update_scale_up_request(
        &mut self,
        now: SimTime,
        readiness: &Readiness,
        desired: u32,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        if desired <= readiness.ready + readiness.unready {
            self.pending_scale_up = None;
        }
        let has_timed_out = self
            .pending_scale_up
            .is_some_and(|request| now >= request.requested_at + parameters.max_node_provision_time);
        if has_timed_out {
            self.pending_scale_up = None;
            self.start_backoff(now, parameters);
        }
        has_timed_out
    }

    /// Records the termination of an instance that never registered, and starts a backoff.
    pub fn record_unregistered_instance_removal(&mut self, now: SimTime, parameters: &ClusterAutoscalerParameters) {
        self.pending_scale_up = self.pending_scale_up.and_then(|request| request.without(1));
        self.start_backoff(now, parameters);
    }

    /// Returns the nodes that the autoscaler expects to become Ready. Instances that exist and are still starting
    /// always count. A node that the desired size calls for but that has no instance counts as a real upcoming node
    /// while a scale-up is pending. At other times, it counts in [`Upcoming::phantoms`], unless `skips_failed_launches`
    /// is set.
    pub fn upcoming(&self, now: SimTime, readiness: &Readiness, desired: u32, skips_failed_launches: bool) -> Upcoming {
        let missing = readiness.missing_nodes(desired);
        let starting = missing.min(readiness.not_started + readiness.unregistered);
        match self.pending_scale_up.is_some() && !self.is_in_backoff(now) {
            true => Upcoming { nodes: missing, phantoms: 0 },
            false => Upcoming { nodes: starting, phantoms: if skips_failed_launches { 0 } else { missing - starting } },
        }
    }

    /// Returns whether the group may be scaled up: it is healthy and not in backoff.
    pub fn may_grow(
        &self,
        now: SimTime,
        readiness: &Readiness,
        desired: u32,
        parameters: &ClusterAutoscalerParameters,
    ) -> bool {
        let expected = desired.saturating_sub(readiness.long_unregistered + self.requested_nodes());
        let is_group_healthy = match *readiness == Readiness::default() {
            true => expected == 0,
            false => is_healthy(parameters, readiness.nodes(), expected.saturating_sub(readiness.ready)),
        };
        is_group_healthy && !self.is_in_backoff(now)
    }

    pub(super) fn is_in_backoff(&self, now: SimTime) -> bool {
        self.backoff_until.is_some_and(|until| now < until)
    }

    /// Starts a backoff after a failed scale-up. The backoff doubles with each consecutive failure. A failure during a
    /// backoff restarts the backoff without doubling it.
    fn start_backoff(&mut self, now: SimTime, parameters: &ClusterAutoscalerParameters) {
        let is_first = self.last_failed_at.is_none_or(|failed| now > failed + parameters.backoff_reset);
        self.backoff_duration = match (is_first, self.is_in_backoff(now)) {
            (true, _) => parameters.initial_backoff,
            (false, true) => self.backoff_duration,
            (false, false) => (self.backoff_duration * 2).min(parameters.max_backoff),
        };
        self.last_failed_at = Some(now);
        self.backoff_until = Some(now + self.backoff_duration);
    }
}

/// Returns whether the number of `unready` nodes is within `--ok-total-unready-count` or
/// `--max-total-unready-percentage`. `nodes` is the total number of nodes.
pub fn is_healthy(parameters: &ClusterAutoscalerParameters, nodes: u32, unready: u32) -> bool {
    let limit = parameters.max_total_unready_share * f64::from(nodes);
    u64::from(unready) <= parameters.ok_total_unready_count || f64::from(unready) <= limit
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn ready(ready: u32) -> Readiness {
        Readiness { ready, ..Readiness::default() }
    }

    #[test]
    fn backoff_doubles_from_five_to_thirty_minutes() {
        let parameters = Parameters::default().cluster_autoscaler;
        let (mut group, readiness, mut now) = (GroupGrowth::default(), ready(3), 0);
        for backoff in [300, 600, 1200, 1800, 1800] {
            group.register_scale_up(at(now), 5);
            assert!(
                !group.update_from_scaling_activities(at(now + 20), 5, None, &parameters),
                "no launch has failed yet"
            );
            assert!(group.update_from_scaling_activities(at(now + 40), 5, Some(at(now + 1)), &parameters));
            group.record_desired_size_decrease(at(now + 40));
            now += 40 + backoff;
            assert!(!group.may_grow(at(now - 1), &readiness, 3, &parameters));
            assert!(group.may_grow(at(now), &readiness, 3, &parameters));
        }
        now += 3 * 3600 + 1;
        group.register_scale_up(at(now), 5);
        assert!(group.update_from_scaling_activities(at(now), 5, Some(at(now)), &parameters));
        assert!(group.may_grow(at(now + 300), &readiness, 3, &parameters), "the backoff resets after three hours");
    }

    #[test]
    fn launch_failure_before_the_scale_up_is_ignored() {
        let parameters = Parameters::default().cluster_autoscaler;
        let mut group = GroupGrowth::default();
        group.register_scale_up(at(100), 2);
        assert!(!group.update_from_scaling_activities(at(120), 2, Some(at(99)), &parameters));
        assert_eq!(group.failed_launches(), 0);
    }

    #[test]
    fn scale_up_times_out_after_fifteen_minutes() {
        let parameters = Parameters::default().cluster_autoscaler;
        let booting = Readiness { unregistered: 1, ..ready(3) };
        let mut group = GroupGrowth::default();
        group.register_scale_up(at(0), 1);
        assert!(!group.update_scale_up_request(at(899), &booting, 4, &parameters));
        assert!(group.update_scale_up_request(at(900), &booting, 4, &parameters));
        assert!(!group.may_grow(at(1199), &ready(3), 3, &parameters));
        group.register_scale_up(at(1200), 1);
        assert!(!group.update_scale_up_request(at(1260), &ready(4), 4, &parameters), "the node has registered");
        assert!(!group.update_scale_up_request(at(3000), &ready(4), 5, &parameters), "the node is no longer awaited");
    }

    #[test]
    fn failed_launches_below_minimum_size_count_as_upcoming_before_1_36() {
        let parameters = Parameters::default().cluster_autoscaler;
        let (mut group, readiness) = (GroupGrowth::default(), ready(1));
        group.update_from_scaling_activities(at(60), 3, Some(at(30)), &parameters);
        assert_eq!(group.upcoming(at(60), &readiness, 4, false), Upcoming { nodes: 0, phantoms: 3 });
        assert_eq!(group.upcoming(at(60), &readiness, 4, true), Upcoming::default());
        let booting = Readiness { unregistered: 2, ..readiness };
        assert_eq!(group.upcoming(at(60), &booting, 4, true).nodes, 2, "instances that exist always count");
    }

    #[test]
    fn group_cannot_scale_up_with_too_many_missing_nodes_or_no_ready_node() {
        let parameters = Parameters::default().cluster_autoscaler;
        let group = GroupGrowth::default();
        let may_grow = |readiness: &Readiness, desired| group.may_grow(at(0), readiness, desired, &parameters);
        assert!(may_grow(&ready(6), 9) && !may_grow(&ready(6), 10));
        assert!(may_grow(&ready(0), 0) && !may_grow(&ready(0), 1), "nothing is known of its nodes");
    }
}
