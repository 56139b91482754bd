//! Tracks what each unavailable replica is waiting for, such as scheduling or an image pull, until it is serving.
//!
//! A wait belongs to a replica and can span several pods. When a pod is deleted, the next pod that the workload creates
//! continues the wait. In between, the replica waits without a pod.

use crate::cause::{Cause, TimelineEventId};
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::metrics::Metrics;
use crate::engine::network::zones::Zones;
use crate::engine::scheduler::state::Scheduler;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::objects::pod_wait_thresholds::{MIN_RECORDED_WAIT, NODE_WAIT_ATTRIBUTION_WINDOW};
use crate::plan::{Plan, ZoneId};
use crate::record::{PodWait, SchedulingFailure, Shortage, WaitPhase, WaitStep, WorkloadWaits};
use sim_kernel::{SimDuration, SimTime};
use std::collections::{BTreeMap, VecDeque};

/// The maximum number of waits, and separately of replica shortages, that are recorded per workload. The longest ones
/// are kept.
const MAX_RECORDS_PER_WORKLOAD: usize = 24;
/// The maximum number of phases in a wait. Repeated evictions can reach this limit. Any further time is then added to
/// the last phase.
const MAX_PHASES_PER_WAIT: usize = 32;

/// The current state of an unavailable pod.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WaitingPod {
    id: PodId,
    pub(super) workload: WorkloadId,
    phase: WaitPhase,
    node: Option<(NodeId, ZoneId)>,
    /// The launch time of the node's instance, if it was launched during the run.
    node_launched_at: Option<SimTime>,
    pub(super) volume_zone: Option<ZoneId>,
    /// The latest timeline event about the pod or its node.
    latest_event: Option<u32>,
    /// The latest timeline event that delayed the pod's start.
    delayed_by: Option<u32>,
}

/// Tracks the waits of the unavailable replicas of all workloads except DaemonSets.
#[derive(Clone, Debug)]
pub(crate) struct PodWaitTracker {
    counted_from: SimTime,
    /// Whether each pod is serving.
    is_serving: Vec<bool>,
    active_waits: BTreeMap<PodId, PodWait>,
    /// The wait state of each workload. Empty if metrics collection is off.
    workloads: Vec<WorkloadWaitState>,
    /// For each node that was launched during the run, the time at which the node became schedulable.
    schedulable_since: BTreeMap<NodeId, SimTime>,
}

/// The replica counts, waits and shortages of one workload.
#[derive(Clone, Debug, Default)]
struct WorkloadWaitState {
    desired: u32,
    serving: u32,
    /// The number of pods that exist but are not serving yet.
    waiting_pods: u32,
    /// The desired replicas that have no pod. Each entry holds the replica's previous pod, if there was one, and the
    /// wait in progress.
    replicas_without_pod: VecDeque<(Option<PodId>, PodWait)>,
    current_shortage: Option<Shortage>,
    updated_at: SimTime,
    /// The number of replicas that have been missing since `updated_at`.
    missing: u32,
    last_scheduling_failure: Option<CachedFailure>,
    /// The cached pairs of node group and zone in which a new node could run a pod of the workload.
    fitting_node_groups: Option<Vec<(usize, ZoneId)>>,
    record: WorkloadWaits,
}

/// The explanation of a scheduling failure. It also holds for the workload's other pods with the same volume zone.
#[derive(Clone, Debug)]
struct CachedFailure {
    at: SimTime,
    volume_zone: Option<ZoneId>,
    failure: SchedulingFailure,
}

impl PodWaitTracker {
    pub(crate) fn new(plan: &Plan) -> Self {
        let count = if plan.modes.probes_off { 0 } else { plan.deployments.len() };
        PodWaitTracker {
            counted_from: SimTime::ZERO + plan.warm_up,
            is_serving: Vec::new(),
            active_waits: BTreeMap::new(),
            workloads: vec![WorkloadWaitState::default(); count],
            schedulable_since: BTreeMap::new(),
        }
    }

    /// Returns whether a workload's pods are tracked.
    pub(super) fn is_tracked(&self, workload: WorkloadId) -> bool {
        workload.index() < self.workloads.len()
    }

    /// Returns the phase of a waiting pod.
    pub(super) fn phase_of(&self, pod: PodId) -> Option<WaitPhase> {
        Some(self.active_waits.get(&pod)?.steps.last()?.phase)
    }

    pub(super) fn set_desired_replicas(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        desired: u32,
        event: Option<u32>,
    ) {
        if let Some(replicas) = self.workloads.get_mut(workload.index()) {
            replicas.desired = desired;
            replicas.sync_replicas_without_pod(now, self.counted_from, event);
        }
    }

    pub(crate) fn on_node_schedulable(&mut self, now: SimTime, node: NodeId) {
        self.schedulable_since.entry(node).or_insert(now);
    }

    /// Ends the wait of a pod that has become available.
    pub(super) fn on_pod_serving(&mut self, now: SimTime, pod: PodId, workload: WorkloadId, delayed_by: Option<u32>) {
        if self.replace_is_serving(pod, true) {
            return;
        }
        let replicas = &mut self.workloads[workload.index()];
        replicas.serving += 1;
        if let Some(mut wait) = self.active_waits.remove(&pod) {
            replicas.waiting_pods -= 1;
            record_delay_cause(&mut wait, delayed_by);
            replicas.finish_wait(now, wait);
        }
        replicas.sync_replicas_without_pod(now, self.counted_from, None);
    }

    /// Starts or updates the wait of a pod that is unavailable but has not been deleted or finished.
    pub(super) fn on_pod_waiting(&mut self, now: SimTime, pod: &WaitingPod) {
        let was_serving = self.replace_is_serving(pod.id, false);
        let replicas = &mut self.workloads[pod.workload.index()];
        let wait = self.active_waits.entry(pod.id).or_insert_with(|| {
            replicas.waiting_pods += 1;
            if was_serving {
                replicas.serving -= 1;
                return new_wait_for_lost_pod(pod);
            }
            let vacancy = replicas.replicas_without_pod.pop_front().map(|(_, wait)| wait).unwrap_or_default();
            PodWait { origin: vacancy.origin.max(pod.latest_event), ..vacancy }
        });
        if pod.phase > WaitPhase::NodeLaunch
            && let (Some((node, _)), Some(launched)) = (pod.node, pod.node_launched_at)
            && let Some(&schedulable_at) = self.schedulable_since.get(&node)
            && now < schedulable_at + NODE_WAIT_ATTRIBUTION_WINDOW
        {
            insert_node_launch_phase(wait, launched, schedulable_at);
        }
        advance_wait_phase(wait, now, pod);
        replicas.sync_replicas_without_pod(now, self.counted_from, None);
    }

    /// Advances a waiting pod to the image pull or container start phase at `at`, which may be slightly in the future.
    fn advance_to_startup_phase(&mut self, at: SimTime, pod: &WaitingPod) {
        if let Some(wait) = self.active_waits.get_mut(&pod.id) {
            advance_wait_phase(wait, at, pod);
        }
    }

    /// Records that a pod was deleted or has finished. Its replica then waits for a replacement pod, in the phase
    /// `pod.phase`.
    pub(super) fn on_pod_removed(&mut self, now: SimTime, pod: &WaitingPod) {
        let was_serving = self.replace_is_serving(pod.id, false);
        let replicas = &mut self.workloads[pod.workload.index()];
        if was_serving {
            replicas.serving -= 1;
            replicas.replicas_without_pod.push_back((Some(pod.id), new_wait_for_lost_pod(pod)));
        } else if let Some(wait) = self.active_waits.remove(&pod.id) {
            replicas.waiting_pods -= 1;
            replicas.replicas_without_pod.push_back((Some(pod.id), wait));
        }
        if let Some((_, wait)) = replicas.replicas_without_pod.iter_mut().rfind(|(deleted, _)| *deleted == Some(pod.id))
        {
            advance_wait_phase(wait, now, pod);
        }
        replicas.sync_replicas_without_pod(now, self.counted_from, None);
    }

    /// Returns the cached scheduling failure for a pod's workload and volume zone, if it is newer than `age`.
    pub(super) fn recent_scheduling_failure(
        &self,
        now: SimTime,
        pod: &WaitingPod,
        age: SimDuration,
    ) -> Option<&SchedulingFailure> {
        let CachedFailure { at, volume_zone, failure } =
            self.workloads[pod.workload.index()].last_scheduling_failure.as_ref()?;
        (now < *at + age && *volume_zone == pod.volume_zone).then_some(failure)
    }

    pub(super) fn cache_scheduling_failure(&mut self, now: SimTime, pod: &WaitingPod, failure: SchedulingFailure) {
        self.workloads[pod.workload.index()].last_scheduling_failure =
            Some(CachedFailure { at: now, volume_zone: pod.volume_zone, failure });
    }

    /// Returns the cached pairs of node group and zone in which a new node could run a pod of `workload`.
    pub(super) fn fitting_node_groups_cache_mut(&mut self, workload: WorkloadId) -> &mut Option<Vec<(usize, ZoneId)>> {
        &mut self.workloads[workload.index()].fitting_node_groups
    }

    /// Records that the scheduler found no node for a pod.
    pub(super) fn on_scheduling_failed(&mut self, now: SimTime, pod: &WaitingPod, failure: SchedulingFailure) {
        self.on_pod_waiting(now, pod);
        let rejections = &mut self.workloads[pod.workload.index()].record.rejections;
        let is_same = |other: &SchedulingFailure| {
            (other.filter, other.rejects_empty_nodes, other.limited_group, &other.groups)
                == (failure.filter, failure.rejects_empty_nodes, failure.limited_group, &failure.groups)
        };
        let index = rejections.iter().position(is_same).unwrap_or(rejections.len());
        if index == rejections.len() {
            rejections.push(failure);
        }
        let (Some(wait), Ok(index)) = (self.active_waits.get_mut(&pod.id), u16::try_from(index)) else { return };
        let has_other = wait.steps.last().is_some_and(|step| step.rejection.is_some_and(|other| other != index));
        if has_other && wait.steps.len() < MAX_PHASES_PER_WAIT {
            wait.steps.push(WaitStep::new(now, WaitPhase::Unschedulable, None));
        }
        if let Some(step) = wait.steps.last_mut().filter(|step| step.phase == WaitPhase::Unschedulable) {
            step.rejection = Some(index);
        }
    }

    /// Returns the pods that are currently waiting.
    pub(super) fn waiting_pods(&self) -> Vec<PodId> {
        self.active_waits.keys().copied().collect()
    }

    /// Ends all waits at the end of the run, and returns a record for each workload that had any wait. `workload_of`
    /// returns the workload of a pod.
    pub(super) fn finish(&mut self, end: SimTime, workload_of: impl Fn(PodId) -> WorkloadId) -> Vec<WorkloadWaits> {
        for (pod, wait) in std::mem::take(&mut self.active_waits) {
            self.workloads[workload_of(pod).index()].finish_wait(end, PodWait { is_unfinished: true, ..wait });
        }
        let mut records = Vec::new();
        for (workload, mut replicas) in std::mem::take(&mut self.workloads).into_iter().enumerate() {
            for (_, wait) in std::mem::take(&mut replicas.replicas_without_pod) {
                replicas.finish_wait(end, PodWait { is_unfinished: true, ..wait });
            }
            replicas.desired = 0;
            replicas.accumulate_missing_replicas(end, self.counted_from);
            let mut record = WorkloadWaits { workload, ..replicas.record };
            record.waits.sort_by_key(|wait| (wait.from(), wait.until));
            record.shortages.sort_by_key(|shortage| shortage.from);
            if !record.waits.is_empty() {
                records.push(record);
            }
        }
        records
    }

    /// Sets whether a pod is serving, and returns the previous value.
    fn replace_is_serving(&mut self, pod: PodId, serves: bool) -> bool {
        if self.is_serving.len() <= pod.index() {
            self.is_serving.resize(pod.index() + 1, false);
        }
        std::mem::replace(&mut self.is_serving[pod.index()], serves)
    }
}

impl WorkloadWaitState {
    /// Updates `replicas_without_pod` to hold exactly one wait for each desired replica that has no pod. `event` is the
    /// timeline event that is recorded as the cause of any new wait.
    fn sync_replicas_without_pod(&mut self, now: SimTime, counted_from: SimTime, event: Option<u32>) {
        let needed = self.desired.saturating_sub(self.serving + self.waiting_pods) as usize;
        while self.replicas_without_pod.len() > needed {
            if let Some((_, wait)) = self.replicas_without_pod.pop_back() {
                self.finish_wait(now, wait);
            }
        }
        while self.replicas_without_pod.len() < needed {
            let steps = vec![WaitStep::new(now, WaitPhase::Creation, None)];
            self.replicas_without_pod.push_back((None, PodWait { steps, origin: event, ..PodWait::default() }));
        }
        self.accumulate_missing_replicas(now, counted_from);
    }

    fn accumulate_missing_replicas(&mut self, now: SimTime, counted_from: SimTime) {
        let (serving, desired) = (self.serving, self.desired);
        let elapsed = now.saturating_since(self.updated_at.max(counted_from));
        self.record.missing_s += f64::from(self.missing) * elapsed.as_secs_f64();
        self.updated_at = now;
        self.missing = desired.saturating_sub(serving);
        if serving < desired {
            let current = Shortage { from: now, until: now, worst_at: now, serving, wanted: desired };
            let shortage = self.current_shortage.get_or_insert(current);
            // Keep the moment with the lowest share of serving replicas.
            if u64::from(serving) * u64::from(shortage.wanted) < u64::from(shortage.serving) * u64::from(desired) {
                *shortage = Shortage { from: shortage.from, ..current };
            }
        } else if let Some(shortage) = self.current_shortage.take().filter(|shortage| now > shortage.from) {
            let length = |shortage: &Shortage| shortage.until.saturating_since(shortage.from);
            push_and_drop_shortest_if_full(&mut self.record.shortages, Shortage { until: now, ..shortage }, length);
        }
    }

    fn finish_wait(&mut self, now: SimTime, wait: PodWait) {
        if wait.steps.first().is_some_and(|first| first.at < now) {
            let length = |wait: &PodWait| wait.until.saturating_since(wait.from());
            let is_one_dropped =
                push_and_drop_shortest_if_full(&mut self.record.waits, PodWait { until: now, ..wait }, length);
            self.record.unlisted += u64::from(is_one_dropped);
        }
    }
}

/// Adds an item to a list that holds at most [`MAX_RECORDS_PER_WORKLOAD`] items. If the list is full, the shortest item
/// is dropped. Returns whether an item was dropped.
fn push_and_drop_shortest_if_full<T>(kept: &mut Vec<T>, item: T, length: impl Fn(&T) -> SimDuration) -> bool {
    if kept.len() < MAX_RECORDS_PER_WORKLOAD {
        kept.push(item);
        return false;
    }
    if let Some(shortest) =
        kept.iter_mut().min_by_key(|other| length(other)).filter(|other| length(other) < length(&item))
    {
        *shortest = item;
    }
    true
}

fn new_wait_for_lost_pod(pod: &WaitingPod) -> PodWait {
    PodWait { origin: pod.latest_event, lost_on: pod.node.map(|(node, zone)| (node.0, zone)), ..PodWait::default() }
}

/// Records `delayed_by` as the timeline event that delayed the current phase of `wait`. Does nothing in the phases
/// before `WaitPhase::Attachment`.
fn record_delay_cause(wait: &mut PodWait, delayed_by: Option<u32>) {
    if let Some(step) = wait.steps.last_mut().filter(|step| step.phase >= WaitPhase::Attachment) {
        step.event = delayed_by.or(step.event);
    }
}

fn advance_wait_phase(wait: &mut PodWait, now: SimTime, pod: &WaitingPod) {
    record_delay_cause(wait, pod.delayed_by);
    wait.volume_zone = pod.volume_zone.or(wait.volume_zone);
    // A container start is recorded with a time slightly in the future. Clamp `now` to keep the phases in time order.
    let now = wait.steps.last().map_or(now, |last| last.at.max(now));
    let event = if pod.phase.is_on_failed_node() { pod.latest_event } else { None };
    let step = WaitStep::new(now, pod.phase, event);
    let count = wait.steps.len();
    match wait.steps.last_mut() {
        Some(last) if last.phase == pod.phase || count >= MAX_PHASES_PER_WAIT => {}
        // A very short phase is overwritten by the next one. The first phase is always kept, because it shows how the
        // pod was lost.
        Some(last) if count > 1 && now < last.at + MIN_RECORDED_WAIT => *last = WaitStep { at: last.at, ..step },
        _ => wait.steps.push(step),
    }
}

/// Splits a pod's `Unschedulable` phase at the launch time of the pod's node, and relabels the second part as
/// `NodeLaunch`. Does nothing if that node was already schedulable when the pod became unschedulable.
fn insert_node_launch_phase(wait: &mut PodWait, launched: SimTime, schedulable_at: SimTime) {
    let unschedulable = wait.steps.iter().rev().take_while(|step| step.phase == WaitPhase::Unschedulable).count();
    let first = wait.steps.len() - unschedulable;
    let Some(since) = wait.steps.get(first).map(|step| step.at).filter(|since| *since < schedulable_at) else { return };
    let starts_at = launched.max(since);
    wait.steps.retain(|step| step.at < starts_at || step.phase != WaitPhase::Unschedulable);
    wait.steps.push(WaitStep::new(starts_at, WaitPhase::NodeLaunch, None));
}

impl Metrics {
    /// Reports that a pod has begun to pull images or to start its main container. The caller must pass the `phase`,
    /// because the pod's state is `Containers::Starting` in both cases.
    pub(crate) fn track_pod_startup_phase(
        &mut self,
        cluster: &ClusterState,
        now: SimTime,
        pod: PodId,
        phase: WaitPhase,
    ) {
        let state = &cluster.pods[pod.index()];
        let is_starting = state.is_active() && state.containers() == Containers::Starting;
        if is_starting && self.pod_wait_reasons.is_tracked(state.deployment) {
            let waiting = waiting_pod(cluster, pod, phase);
            self.pod_wait_reasons.advance_to_startup_phase(now, &waiting);
        }
    }

    pub(crate) fn track_desired_replicas(
        &mut self,
        cluster: &ClusterState,
        now: SimTime,
        workload: WorkloadId,
        cause: Cause,
    ) {
        let desired = cluster.deployments[workload.index()].desired_replicas();
        self.pod_wait_reasons.set_desired_replicas(now, workload, desired, cause.map(TimelineEventId::index));
    }

    /// Returns the latest FailedScheduling message that applies to the unschedulable pod `id`. The message may come
    /// from another pod with the same workload and the same volume zone.
    pub(crate) fn latest_scheduling_failure_message(
        &self,
        model: &Model,
        cluster: &ClusterState,
        now: SimTime,
        id: PodId,
    ) -> Option<&str> {
        let pod = waiting_pod(cluster, id, WaitPhase::Unschedulable);
        if !self.pod_wait_reasons.is_tracked(pod.workload) {
            return None;
        }
        Some(&self.pod_wait_reasons.recent_scheduling_failure(now, &pod, model.end().since_start())?.message)
    }

    /// Returns the node groups that could launch a suitable node for `pod`. Only healthy zones are considered.
    pub(super) fn find_usable_node_groups(
        &mut self,
        model: &Model,
        zones: &Zones,
        scheduler: &Scheduler,
        pod: &WaitingPod,
    ) -> Vec<usize> {
        let cached = self.pod_wait_reasons.fitting_node_groups_cache_mut(pod.workload).take();
        let fitting = cached.unwrap_or_else(|| scheduler.node_groups_fitting_workload(model, pod.workload));
        let is_usable = |zone: ZoneId| {
            let is_up = zones.has_power(zone) && !zones.partitioned_zones().contains(zone);
            is_up && pod.volume_zone.is_none_or(|volume_zone| volume_zone == zone)
        };
        let mut groups: Vec<usize> =
            fitting.iter().filter(|(_, zone)| is_usable(*zone)).map(|(group, _)| *group).collect();
        groups.dedup();
        *self.pod_wait_reasons.fitting_node_groups_cache_mut(pod.workload) = Some(fitting);
        groups
    }
}

pub(super) fn waiting_pod(cluster: &ClusterState, id: PodId, phase: WaitPhase) -> WaitingPod {
    let state = &cluster.pods[id.index()];
    let node = if state.object() == PodObjectState::Pending { None } else { state.node };
    let host = node.map(|node| &cluster.nodes[node.index()]);
    WaitingPod {
        id,
        workload: state.deployment,
        phase,
        node: node.zip(host.map(|host| host.zone)),
        node_launched_at: host.and_then(|host| host.launched),
        volume_zone: cluster.volumes.zone_of(id),
        latest_event: state.story.max(host.and_then(|host| host.story)).map(TimelineEventId::index),
        delayed_by: state.way.kept_by.map(TimelineEventId::index),
    }
}
