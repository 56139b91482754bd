//! Timeline events of the controllers: their messages and causes.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Ready;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::controllers::budgets::EvictionRefusal;
use crate::engine::controllers::job::Phase;
use crate::engine::controllers::state::Controllers;
use crate::engine::controllers::taint_eviction::{NOT_READY_TAINT_KEY, UNREACHABLE_TAINT_KEY};
use crate::engine::metrics::Metrics;
use crate::engine::metrics::timeline::{InvolvedObjects, Message};
use crate::ids::{NodeId, PodId, VolumeId, WorkloadId};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::quantity::format_elapsed;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

/// Records the controllers' timeline events. Some events are also saved on the affected node, pod or volume, so that
/// later events can refer to the saved event as their cause.
pub(crate) struct EventRecorder<'a> {
    pub(super) model: &'a Model,
    pub(super) cluster: &'a mut ClusterState,
    pub(super) controllers: &'a Controllers,
    pub(super) metrics: &'a mut Metrics,
}

impl EventRecorder<'_> {
    /// Records that an eviction was refused, and names the PodDisruptionBudget that refused it.
    pub(super) fn record_refused_eviction(&mut self, now: SimTime, pod: PodId) {
        let view = BudgetView::new(self.model, self.cluster, self.controllers, self.metrics);
        let state = &self.cluster.pods[pod.index()];
        // By the time the response arrives, the budget may allow evictions again. In that case, attribute the refusal
        // to the first budget that selects the pod.
        let exhausted =
            view.budgets_selecting(state.deployment).first().copied().map(EvictionRefusal::NoDisruptionsAllowed);
        let Some(refusal) = view.eviction_refusal(pod).or(exhausted) else { return };
        let cause = state.node.and_then(|node| self.cluster.nodes[node.index()].story);
        let (name, budgets) = (self.model.workload_name(state.deployment.index()), &self.controllers.budgets);
        let message = || {
            let reason = match refusal {
                EvictionRefusal::NoDisruptionsAllowed(budget) => {
                    format!("PodDisruptionBudget {} allows 0 disruptions", budgets.name(budget))
                }
                EvictionRefusal::TooFewHealthyPods(budget) => format!(
                    "the pod is not Ready and PodDisruptionBudget {} is not met (IfHealthyBudget)",
                    budgets.name(budget)
                ),
                EvictionRefusal::MultipleBudgets(first, second) => {
                    format!(
                        "PodDisruptionBudgets {} and {} both select the pod",
                        budgets.name(first),
                        budgets.name(second)
                    )
                }
            };
            Message::from(format!("cannot evict {name} pod: {reason}")).with_reason(reason)
        };
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodRefused, state.deployment, message);
    }

    /// Records that a node is marked NotReady. Returns the new event, which is the cause of later events on the node.
    pub(super) fn record_node_not_ready(
        &mut self,
        now: SimTime,
        node: NodeId,
        is_running: bool,
        cause: Cause,
    ) -> Cause {
        let zone = self.cluster.zone_of(node);
        let name = &self.model.cluster.zones[zone.index()].name;
        let (weight, kind, text) = match is_running {
            true => (
                Weight::Step,
                EventKind::NodeNotReadyFalsely,
                format!("running node in {name} is marked NotReady: its heartbeats do not reach the API server"),
            ),
            false if self.cluster.nodes[node.index()].is_retired() => (
                Weight::Detail,
                EventKind::NodeRetiredNotReady,
                format!("drained node in {name} is NotReady: its instance was terminated"),
            ),
            false => (Weight::Step, EventKind::NodeNotReady, format!("node in {name} is NotReady")),
        };
        self.metrics.timeline.record(now, weight, cause, kind, zone, || text).or(cause)
    }

    /// Records that a node has got its NoExecute taint. Returns the cause of later events on the node.
    pub(super) fn record_no_execute_taint(&mut self, now: SimTime, node: NodeId, cause: Cause) -> Cause {
        let state = &self.cluster.nodes[node.index()];
        let name = self.model.zone_name(state.zone);
        let eviction_delay = |key| self.controllers.taint_eviction.describe_eviction_delay(key);
        let is_unreachable = state.ready() == Some(Ready::Unknown);
        let (weight, kind, text) = if is_unreachable && state.is_retired() {
            (Weight::Detail, EventKind::NodeRetiredTainted, format!("drained node in {name} is tainted unreachable"))
        } else if is_unreachable {
            let text = format!("node in {name} is tainted unreachable: {}", eviction_delay(UNREACHABLE_TAINT_KEY));
            (Weight::Step, EventKind::NodeTainted, text)
        } else if state.has_been_ready() {
            let text = format!("node in {name} is tainted not-ready: {}", eviction_delay(NOT_READY_TAINT_KEY));
            (Weight::Step, EventKind::NodeTaintedNotReady, text)
        } else {
            // Every new node is tainted not-ready until its network is up, so this event gets the lowest weight.
            let text = format!("new node in {name} is tainted not-ready until it becomes Ready");
            (Weight::Detail, EventKind::NodeNewNotReady, text)
        };
        self.metrics.timeline.record(now, weight, cause, kind, state.zone, || text).or(cause)
    }

    /// Returns whether a change of a zone's disruption state is part of normal operation, and not a sign of a failure.
    /// A disruption is normal if every node that is not Ready is new, drained or deleted. A recovery is normal if the
    /// disruption that it ends was normal.
    pub(super) fn is_zone_state_change_expected(&self, zone: ZoneId, is_recovery: bool) -> bool {
        if is_recovery {
            let disruptions = [EventKind::ZoneFull, EventKind::ZonePartial];
            return self.metrics.timeline.weight_of_latest_event(zone, &disruptions) == Some(Weight::Detail);
        }
        let mut not_ready_nodes =
            self.cluster.nodes.iter().filter(|node| node.zone == zone && node.ready() != Some(Ready::True));
        not_ready_nodes.all(|node| !node.has_been_ready() || node.is_retired() || node.is_deleted())
    }

    /// Records that a volume waits to be force-detached from a NotReady or deleted node.
    pub(super) fn record_wait_for_force_detach(&mut self, now: SimTime, id: VolumeId, node: NodeId) {
        let (name, state) = (self.cluster.volumes.at(id).name(self.model), &self.cluster.nodes[node.index()]);
        if state.ready() == Some(Ready::True) {
            return; // The node is healthy, so its kubelet is about to report the unmount.
        }
        let wait = self.model.parameters.volumes.unmount_wait;
        let which_node = if state.is_deleted() { "a deleted node" } else { "a NotReady node" };
        let text = || {
            format!("the volume of {name} is still attached to {which_node} and will be force-detached after {wait}")
        };
        let cause = state.story;
        let involved = InvolvedObjects::from(self.cluster.volumes.at(id).deployment).with_dedup_key(u64::from(id.0));
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::VolumeWait, involved, text);
        self.cluster.volumes.at_mut(id).story = event.or(cause);
    }

    /// Records that a volume is force-detached.
    pub(super) fn record_force_detach(&mut self, now: SimTime, id: VolumeId, node: NodeId) {
        let name = self.cluster.volumes.at(id).name(self.model);
        let reason = match self.cluster.nodes[node.index()].is_out_of_service() {
            true => "its node has the out-of-service taint",
            false => "it was not unmounted in time",
        };
        let text = || format!("the volume of {name} is force-detached: {reason}");
        let cause = self.cluster.volumes.at(id).story;
        let involved = InvolvedObjects::from(self.cluster.volumes.at(id).deployment).with_dedup_key(u64::from(id.0));
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::VolumeForced, involved, text);
        self.cluster.volumes.at_mut(id).story = event.or(cause);
    }

    /// Records that a pod waits for a volume that is in use on another node.
    pub(super) fn record_multi_attach_error(&mut self, now: SimTime, pod: PodId) {
        let state = &self.cluster.pods[pod.index()];
        let name = self.model.workload_name(state.deployment.index());
        let text = || format!("Multi-Attach error for {name} pod: its volume is in use on another node");
        let (cause, workload) = (state.story, state.deployment);
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::VolumeWait, workload, text);
        self.cluster.pods[pod.index()].way.kept_by = event;
    }

    /// Records that a lost StatefulSet replica is Ready again. `pod` is the original pod, or its replacement with the
    /// same ordinal.
    pub(super) fn record_stateful_pod_recovery(&mut self, now: SimTime, pod: PodId) {
        let Some(set) = self.cluster.stateful_set_of(pod) else { return };
        let Some(ordinal) = set.ordinal_of(pod) else { return };
        let Some(loss) = set.take_pod_loss(ordinal) else { return };
        let state = &self.cluster.pods[pod.index()];
        let volume_cause = self.cluster.volumes.of(pod).and_then(|id| self.cluster.volumes.at(id).story);
        // The later of the two events explains the recovery.
        let cause = volume_cause.max(state.story).or(loss.cause);
        let zone = state.node.map_or("", |node| &self.model.cluster.zones[self.cluster.zone_of(node).index()].name);
        let name = self.model.workload_name(state.deployment.index());
        let downtime = format_elapsed(now.saturating_since(loss.since));
        let text = || format!("{name}-{ordinal} is Ready again in {zone}, {downtime} after it was lost");
        let subject = InvolvedObjects::from(state.deployment).with_dedup_key(u64::from(ordinal));
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::StatefulBack, subject, text);
    }

    /// Records that a rolling update has completed.
    pub(super) fn record_rollout_completed(&mut self, now: SimTime, workload: WorkloadId, started_at: SimTime) {
        let duration =
            now.saturating_since(self.metrics.cluster().refused_changes.rollout_due_at(workload, started_at));
        self.metrics.cluster_mut().refused_changes.on_rollout_completed(workload);
        self.metrics.cluster_mut().on_rollout_completed(duration);
        let (name, cause) =
            (self.model.workload_name(workload.index()), self.cluster.deployments[workload.index()].story);
        let message = || format!("rolling update of {name} completes after {}", format_elapsed(duration));
        let subject = InvolvedObjects::from(workload);
        self.metrics.timeline.record(now, Weight::Turn, cause, EventKind::DeploymentRolledOut, subject, message);
    }

    /// Records that a Job has completed or failed.
    pub(super) fn record_job_finished(&mut self, now: SimTime, id: WorkloadId, phase: Phase, cause: Cause) {
        let created = self.cluster.job_mut(id).map_or(SimTime::ZERO, |job| job.created_at);
        let name = self.model.workload_name(id.index());
        let duration = format_elapsed(now.saturating_since(created));
        let (kind, text) = match phase {
            Phase::Failed(_) => (
                EventKind::JobFailed,
                format!("Job {name} fails after {duration}: too many pods failed (BackoffLimitExceeded)"),
            ),
            _ => (EventKind::JobComplete, format!("Job {name} completes after {duration}")),
        };
        self.metrics.timeline.record(now, Weight::Turn, cause, kind, id, || text);
    }

    /// Records that `concurrencyPolicy: Forbid` delays a CronJob's next Job.
    pub(super) fn record_job_delayed_by_forbid_policy(&mut self, now: SimTime, due: WorkloadId, active: WorkloadId) {
        let [due_name, active_name] = [due, active].map(|job| self.model.workload_name(job.index()));
        let text = || format!("Job {due_name} is not created while {active_name} is active (concurrencyPolicy Forbid)");
        self.metrics.timeline.record(now, Weight::Step, None, EventKind::JobHeld, active, text);
    }
}
