//! A pod: its API object, its containers, and whether kube-proxies send traffic to it.
//!
//! Pods never become unready or restart at random. Each such change results from something simulated, such as a fault
//! or an overload.

use crate::cause::Cause;
use crate::ids::{NodeId, WorkloadId};
use crate::objects::pod_wait_thresholds::ORDINARY_START;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// The workload of a removed pod's placeholder. No workload has this id.
const NO_WORKLOAD: WorkloadId = WorkloadId(u32::MAX);

/// The state of a pod's API object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodObjectState {
    /// Created, but not bound to a node.
    Pending,
    /// Bound to a node.
    Bound,
    /// Succeeded or failed. The object still exists.
    Finished,
    /// The pod has a deletion timestamp. The object is removed once the kubelet confirms that the containers have
    /// stopped.
    Terminating,
    /// Removed from the API.
    Gone,
}

/// The owner of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// A ReplicaSet or a StatefulSet. Such a pod is an endpoint of its workload's Service.
    Set,
    /// A DaemonSet, which created the pod for the given node.
    DaemonSet(NodeId),
    /// A Job.
    Job,
    /// No owner: a bare pod, created from the given row of the pod trace.
    Nobody(u32),
}

/// The actual state of a pod's containers, which the API may not reflect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Containers {
    /// Not started, or lost with the node.
    Absent,
    /// Creating the sandbox, pulling images or starting.
    Starting,
    /// Running, but the first readiness probe has not passed.
    Started,
    /// Running and serving requests.
    Running,
    /// Shutting down, but still serving requests.
    Stopping,
    /// Stopped permanently.
    Stopped,
    /// Crashed, and waiting for a restart.
    Restarting,
}

/// A state transition of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodChange {
    /// The binding to a node is committed.
    Bound(NodeId),
    /// The containers have started, but the first readiness probe has not passed.
    Started,
    /// The containers are running and serving requests.
    Runs,
    /// The containers have stopped permanently.
    Stopped,
    /// The Ready condition has changed to this value.
    Readiness(bool),
    /// The object has received a deletion timestamp.
    Deleted,
    /// The pod has succeeded or failed. Its object still exists.
    Finished,
    /// The pod's object was removed from the API. The value is the state that the object had before.
    Gone(PodObjectState),
}

/// A set of zones, with one bit for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ZoneSet(u32);

impl ZoneSet {
    /// The empty set.
    pub(crate) const NONE: ZoneSet = ZoneSet(0);
    /// The set of all zones.
    pub(crate) const ALL: ZoneSet = ZoneSet(u32::MAX);

    /// No AWS region has more zones than the set has bits.
    #[inline]
    fn bit(zone: ZoneId) -> u32 {
        1 << u32::from(zone.0).min(u32::BITS - 1)
    }

    /// Returns the set with a zone added.
    #[must_use]
    pub(crate) fn with(self, zone: ZoneId) -> Self {
        ZoneSet(self.0 | Self::bit(zone))
    }

    /// Returns whether the set contains a zone.
    pub(crate) fn contains(self, zone: ZoneId) -> bool {
        self.0 & Self::bit(zone) != 0
    }

    /// Returns whether the set is empty.
    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the zones of this set that are not in `other`.
    #[must_use]
    pub(crate) fn without(self, other: ZoneSet) -> Self {
        ZoneSet(self.0 & !other.0)
    }
}

/// A pod's status as a Service endpoint and as a client of other Services. The availability metrics are computed from
/// this status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PodEndpointStatus {
    /// Whether the pod's phase is Pending.
    pub pending: bool,
    /// Whether up-to-date kube-proxies send traffic to the pod.
    pub listed: bool,
    /// Whether the pod serves traffic: kube-proxies send traffic to the pod, its zone is reachable, and the pod
    /// responds.
    pub serving: bool,
    /// Whether the pod responds to the requests that reach it.
    pub answers: bool,
    /// Whether the pod counts as a client of Services: it is running in a zone that is not partitioned, and is not a
    /// DaemonSet pod.
    pub is_client: bool,
    /// The zones whose kube-proxies missed the pod's last endpoint change. These kube-proxies send traffic to the pod
    /// if `listed` is false, and send none if `listed` is true.
    pub outdated: ZoneSet,
}

impl PodEndpointStatus {
    /// Returns whether the kube-proxies of a zone send traffic to the pod.
    pub(crate) fn is_listed_in(&self, zone: ZoneId) -> bool {
        self.listed != self.outdated.contains(zone)
    }
}

/// The times at which a pod reached each stage of its startup. The time is zero for a stage that was not reached.
#[derive(Clone, Copy, Debug, Default)]
pub struct StartupTimes {
    /// The time at which the pod was bound to its node.
    pub bound: SimTime,
    /// The time at which the volume and IP address were ready, and the containers began to start.
    pub starts: SimTime,
    /// The time at which the containers passed their probes.
    pub runs: SimTime,
    /// The latest timeline event that delayed the pod's startup after it was bound, such as a Multi-Attach error.
    pub kept_by: Cause,
}

/// A pod: its API object and the state of its containers.
#[derive(Clone, Debug)]
pub struct Pod {
    /// The workload that the pod belongs to, of any kind: a Deployment, StatefulSet, DaemonSet or Job.
    pub deployment: WorkloadId,
    /// The node that the pod is bound to. The scheduler sets this field as soon as it has chosen the node, before the
    /// binding is committed.
    pub node: Option<NodeId>,
    /// The timeline event that caused the pod's creation. Later events of the pod name it as their cause.
    pub story: Cause,
    /// Whether the taint eviction controller has requested the pod's deletion.
    pub is_evicted: bool,
    /// Whether the kubelet has a status update or deletion request for the pod in flight.
    pub reports: bool,
    /// Whether a request to delete the pod is queued or in flight.
    pub is_being_deleted: bool,
    /// Whether the pod was preempted by a pod that no fault had displaced, so that its loss starts no recovery.
    pub(crate) is_preempted_without_fault: bool,
    /// Whether the scheduler has found the pod unschedulable.
    pub is_unschedulable: bool,
    /// Whether the pod has a scheduling gate.
    pub is_gated: bool,
    /// Whether the pod is left out of its EndpointSlice although the pod is Ready. This happens during a zonal shift,
    /// for example.
    pub is_left_out: bool,
    /// The Fargate profile that selected the pod at its creation, if any.
    pub fargate_profile: Option<u16>,
    /// The revision of the pod's template.
    pub revision: u32,
    /// The creation time.
    pub created: SimTime,
    /// The time at which the pod last became Ready, or `None` if that was before the run or never.
    pub(crate) ready_since: Option<SimTime>,
    /// The grace period of the pod's deletion, if it overrides `terminationGracePeriodSeconds` in the pod template.
    pub(crate) deletion_grace_period: Option<SimDuration>,
    /// The time at which the pod began terminating.
    pub(crate) deleted_at: SimTime,
    /// The timestamps of the pod's startup.
    pub way: StartupTimes,
    /// The time spent waiting for images and init containers.
    pub pulled: SimDuration,
    /// The index of the node's network interface (ENI) that holds the pod's IP address, or `None` if the pod has no
    /// address of its own.
    pub eni: Option<u8>,
    /// Whether the pod is waiting for an IP address.
    pub lacks_address: bool,
    /// Whether the pod has failed because its kubelet evicted it.
    pub has_failed: bool,
    /// Whether the pod is in a zone that a network partition separates from most other zones.
    pub is_cut_off: bool,
    /// Whether the pod is running but unresponsive, because it hangs or is unreachable.
    pub is_unresponsive: bool,
    /// Whether the kubelet has reported that the containers have started.
    is_start_reported: bool,
    owner: Owner,
    /// Whether the pod belongs to a DaemonSet that is behind a Service.
    is_serving_daemon: bool,
    object: PodObjectState,
    containers: Containers,
    /// The Ready condition in the API.
    is_ready: bool,
    /// Whether up-to-date kube-proxies send traffic to the pod.
    is_in_proxy_rules: bool,
    /// The zones whose kube-proxies still do the opposite of `is_in_proxy_rules`.
    zones_with_stale_rules: ZoneSet,
    generation: u32,
    sequence_number: u32,
    random_draw_count: u32,
}

impl Pod {
    /// Creates the `number`th pod of a workload, without a node.
    pub(crate) fn new(workload: WorkloadId, number: u32, cause: Cause) -> Self {
        Pod {
            deployment: workload,
            sequence_number: number,
            node: None,
            story: cause,
            is_evicted: false,
            reports: false,
            is_being_deleted: false,
            is_preempted_without_fault: false,
            is_unschedulable: false,
            is_gated: false,
            is_left_out: false,
            fargate_profile: None,
            revision: 0,
            created: SimTime::ZERO,
            ready_since: None,
            deletion_grace_period: None,
            deleted_at: SimTime::ZERO,
            way: StartupTimes::default(),
            pulled: SimDuration::ZERO,
            eni: None,
            lacks_address: false,
            has_failed: false,
            is_cut_off: false,
            is_unresponsive: false,
            is_start_reported: false,
            owner: Owner::Set,
            is_serving_daemon: false,
            object: PodObjectState::Pending,
            containers: Containers::Absent,
            is_ready: false,
            is_in_proxy_rules: false,
            zones_with_stale_rules: ZoneSet::default(),
            generation: 0,
            random_draw_count: 0,
        }
    }

    /// Creates a bare pod from a row of a trace.
    pub(crate) fn bare(workload: WorkloadId, row: u32, now: SimTime, cause: Cause) -> Self {
        Pod { owner: Owner::Nobody(row), created: now, ..Pod::new(workload, row, cause) }
    }

    /// Creates a DaemonSet's pod for a node. `number` is the pod's sequence number within the DaemonSet.
    pub(crate) fn of_daemon_set(set: WorkloadId, number: u32, node: NodeId, cause: Cause) -> Self {
        Pod { owner: Owner::DaemonSet(node), ..Pod::new(set, number, cause) }
    }

    /// Returns this DaemonSet pod as an endpoint of a Service, which kube-proxies use if the pod is already Ready.
    pub(crate) fn behind_service(self) -> Self {
        Pod { is_serving_daemon: true, is_in_proxy_rules: self.is_ready, ..self }
    }

    /// Creates the `number`th pod of a Job.
    pub(crate) fn of_job(job: WorkloadId, number: u32, cause: Cause) -> Self {
        Pod { owner: Owner::Job, ..Pod::new(job, number, cause) }
    }

    /// Returns this pod as running and Ready on `node`. This is used to build the initial state of a run. The pod is
    /// not added to the endpoints of a Service.
    pub(crate) fn running_on(self, node: NodeId) -> Self {
        Pod {
            node: Some(node),
            object: PodObjectState::Bound,
            containers: Containers::Running,
            is_start_reported: true,
            is_ready: true,
            ..self
        }
    }

    /// Reverts [`Pod::running_on`], but keeps the pod bound to its node. The pod then starts the run in
    /// ContainerCreating.
    pub(crate) fn reset_to_container_creating(&mut self) {
        self.containers = Containers::Absent;
        self.is_start_reported = false;
        self.is_ready = false;
        self.is_in_proxy_rules = false;
    }

    /// Returns this pod with its creation time set to `now`.
    pub(crate) fn created_at(self, now: SimTime) -> Self {
        Pod { created: now, ..self }
    }

    /// Returns this pod with the Fargate profile that selects it.
    pub(crate) fn on_fargate(self, profile: Option<usize>) -> Self {
        Pod { fargate_profile: profile.map(|index| index as u16), ..self }
    }

    /// Returns the row of the pod trace that the pod was created from, or `None` if the pod has a controller.
    pub(crate) fn row(&self) -> Option<u32> {
        match self.owner {
            Owner::Nobody(row) => Some(row),
            _ => None,
        }
    }

    /// Returns the pod's owner.
    pub(crate) fn owner(&self) -> Owner {
        self.owner
    }

    /// Returns whether the pod is modeled as a Service endpoint. It then belongs to a ReplicaSet, a StatefulSet or a
    /// DaemonSet that is behind a Service.
    pub(crate) fn is_service_endpoint(&self) -> bool {
        self.owner == Owner::Set || self.is_serving_daemon
    }

    /// Returns whether the pod belongs to a DaemonSet.
    pub(crate) fn is_daemon(&self) -> bool {
        matches!(self.owner, Owner::DaemonSet(_))
    }

    /// Creates a pod that is running on a node and is an endpoint of its Service.
    pub(crate) fn running(workload: WorkloadId, number: u32, node: NodeId) -> Self {
        Pod { is_in_proxy_rules: true, ..Pod::new(workload, number, None).running_on(node) }
    }

    /// Returns the placeholder that replaces a removed pod in the pod table.
    pub(crate) fn over() -> Self {
        Pod { object: PodObjectState::Gone, ..Pod::new(NO_WORKLOAD, 0, None) }
    }

    /// Returns whether any kube-proxy sends traffic to the pod.
    pub(crate) fn is_listed(&self) -> bool {
        self.is_in_proxy_rules || !self.zones_with_stale_rules.is_empty()
    }

    /// Returns the state of the API object.
    pub(crate) fn object(&self) -> PodObjectState {
        self.object
    }

    /// Returns the actual state of the containers.
    pub(crate) fn containers(&self) -> Containers {
        self.containers
    }

    /// Returns a counter that increases whenever the containers start, stop, crash or are lost. Events that carry an
    /// earlier value are stale.
    pub(crate) fn generation(&self) -> u32 {
        self.generation
    }

    /// Returns the Ready condition in the API.
    pub(crate) fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Returns whether the pod's phase is Pending: it has no node, or its containers have not been reported as started.
    /// Terminating pods do not count.
    pub(crate) fn is_pending(&self) -> bool {
        self.is_active() && !self.is_start_reported
    }

    /// Returns whether the pod is Pending at `now` for any other reason than that it was just created.
    pub(crate) fn stays_pending(&self, now: SimTime) -> bool {
        let is_blocked = self.is_unschedulable || self.is_gated || self.lacks_address;
        self.is_pending() && (is_blocked || now.saturating_since(self.created) > ORDINARY_START)
    }

    /// Returns whether the pod is neither finished nor deleted (`IsPodActive`).
    pub(crate) fn is_active(&self) -> bool {
        matches!(self.object, PodObjectState::Pending | PodObjectState::Bound)
    }

    /// Returns whether the kubelet has nothing to do for the pod. This is the case if the pod is running and Ready, or
    /// is waiting for an IP address.
    pub(crate) fn is_at_rest(&self) -> bool {
        let is_running = self.containers == Containers::Running && self.is_ready;
        self.object == PodObjectState::Bound && (is_running || self.lacks_address)
    }

    /// Returns the pod's status as a Service endpoint and as a client of other Services.
    pub(crate) fn endpoint_status(&self) -> PodEndpointStatus {
        let is_responding =
            matches!(self.containers, Containers::Running | Containers::Stopping) && !self.is_unresponsive;
        let serving = self.is_in_proxy_rules && is_responding && !self.is_cut_off;
        let is_client = is_responding && self.object != PodObjectState::Gone && !self.is_cut_off && !self.is_daemon();
        PodEndpointStatus {
            pending: self.is_pending(),
            listed: self.is_in_proxy_rules,
            serving,
            answers: is_responding,
            is_client,
            outdated: self.zones_with_stale_rules,
        }
    }

    /// Returns the number that seeds the pod's random numbers. The number combines the workload id with the pod's
    /// sequence number within the workload. Unlike the pod id, it does not change when other workloads create more or
    /// fewer pods.
    pub(crate) fn entity(&self) -> u64 {
        u64::from(self.deployment.0) << 32 | u64::from(self.sequence_number)
    }

    /// Returns the pod's number within its workload, in order of creation.
    pub(crate) fn number(&self) -> u32 {
        self.sequence_number
    }

    /// Increments and returns the number of random draws made for this pod. Callers use it to seed the next draw.
    pub(crate) fn next_draw(&mut self) -> u64 {
        self.random_draw_count += 1;
        u64::from(self.random_draw_count)
    }

    /// Applies a state transition.
    pub(crate) fn apply_change(&mut self, change: PodChange) {
        match change {
            PodChange::Bound(node) => self.bind(node),
            PodChange::Started => self.mark_containers_started(),
            PodChange::Runs => self.mark_containers_running(),
            PodChange::Stopped => self.mark_containers_stopped(),
            PodChange::Readiness(ready) => self.is_ready = ready,
            PodChange::Deleted => self.mark_terminating(),
            PodChange::Finished => self.mark_finished(),
            PodChange::Gone(_) => self.mark_removed(),
        }
    }

    /// Binds the pod to a node.
    pub(crate) fn bind(&mut self, node: NodeId) {
        self.node = Some(node);
        self.object = PodObjectState::Bound;
    }

    /// Marks the containers as starting.
    pub(crate) fn mark_containers_starting(&mut self) {
        self.containers = Containers::Starting;
        self.generation += 1;
    }

    /// Marks the containers as started, but not yet ready.
    pub(crate) fn mark_containers_started(&mut self) {
        self.containers = Containers::Started;
    }

    /// Returns whether the kubelet has reported that the containers have started.
    pub(crate) fn is_start_reported(&self) -> bool {
        self.is_start_reported
    }

    /// Records the kubelet's report that the containers have started. Returns whether this is the first such report.
    pub(crate) fn record_start_report(&mut self) -> bool {
        !std::mem::replace(&mut self.is_start_reported, true)
    }

    /// Marks the pod as succeeded or failed.
    pub(crate) fn mark_finished(&mut self) {
        self.object = PodObjectState::Finished;
    }

    /// Marks the containers as running and serving.
    pub(crate) fn mark_containers_running(&mut self) {
        self.containers = Containers::Running;
    }

    /// Starts the shutdown of the containers. Crashed containers are not restarted.
    pub(crate) fn stop_containers(&mut self) {
        let is_running = self.containers != Containers::Restarting;
        self.containers = if is_running { Containers::Stopping } else { Containers::Stopped };
        self.generation += 1;
    }

    /// Marks the containers as crashed.
    pub(crate) fn mark_containers_crashed(&mut self) {
        self.containers = Containers::Restarting;
        self.generation += 1;
    }

    /// Marks the containers as stopped.
    pub(crate) fn mark_containers_stopped(&mut self) {
        self.containers = Containers::Stopped;
    }

    /// Marks the containers as lost because their node has failed.
    pub(crate) fn mark_containers_lost(&mut self) {
        self.containers = Containers::Absent;
        self.generation += 1;
        self.reports = false;
        self.eni = None;
    }

    /// Returns the pod's new Ready condition, given the readiness that was reported for the pod. Returns `None` if the
    /// condition does not change. Only a pod that is bound and not terminating can be Ready.
    pub(crate) fn new_readiness(&self, is_reported_ready: bool) -> Option<bool> {
        let ready = is_reported_ready && self.object == PodObjectState::Bound;
        (ready != self.is_ready).then_some(ready)
    }

    /// Marks the pod as terminating.
    pub(crate) fn mark_terminating(&mut self) {
        self.object = PodObjectState::Terminating;
        self.is_being_deleted = false;
    }

    /// Marks the pod's object as removed.
    pub(crate) fn mark_removed(&mut self) {
        self.object = PodObjectState::Gone;
    }

    /// Updates the kube-proxy rules: a Ready pod is added, and an unready pod is removed. The kube-proxies in
    /// `stale_zones` keep their old rules.
    pub(crate) fn sync_proxy_rules(&mut self, stale_zones: ZoneSet) {
        let was_listed_in = if self.is_in_proxy_rules {
            ZoneSet::ALL.without(self.zones_with_stale_rules)
        } else {
            self.zones_with_stale_rules
        };
        self.is_in_proxy_rules = self.is_ready && !self.is_left_out;
        let changed_zones = if self.is_in_proxy_rules { ZoneSet::ALL.without(was_listed_in) } else { was_listed_in };
        let updated_zones = ZoneSet::ALL.without(stale_zones);
        self.zones_with_stale_rules = changed_zones.without(updated_zones);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_serves_while_it_responds_and_is_in_kube_proxy_rules() {
        let mut pod = Pod::running(WorkloadId(0), 1, NodeId(0));
        let serving = PodEndpointStatus {
            listed: true,
            serving: true,
            answers: true,
            is_client: true,
            ..PodEndpointStatus::default()
        };
        assert_eq!(pod.endpoint_status(), serving);
        pod.mark_containers_lost();
        assert_eq!(
            pod.endpoint_status(),
            PodEndpointStatus { serving: false, answers: false, is_client: false, ..serving }
        );
        pod.apply_change(PodChange::Readiness(false));
        assert!(pod.endpoint_status().listed, "kube-proxies do not know yet");
        pod.sync_proxy_rules(ZoneSet::default());
        assert_eq!(pod.endpoint_status(), PodEndpointStatus::default());
    }

    #[test]
    fn kube_proxy_rules_stay_stale_in_a_zone_that_receives_no_updates() {
        let [a, b] = [ZoneId(0), ZoneId(1)];
        let stale = ZoneSet::default().with(a);
        let mut pod = Pod::running(WorkloadId(0), 1, NodeId(0));
        pod.apply_change(PodChange::Readiness(false));
        pod.sync_proxy_rules(stale);
        let listed = |pod: &Pod| [a, b].map(|zone| pod.endpoint_status().is_listed_in(zone));
        assert_eq!((listed(&pod), pod.is_listed()), ([true, false], true));
        pod.apply_change(PodChange::Readiness(true));
        pod.sync_proxy_rules(stale);
        assert_eq!((listed(&pod), pod.endpoint_status().outdated), ([true, true], ZoneSet::default()));
        pod.apply_change(PodChange::Readiness(false));
        pod.sync_proxy_rules(stale);
        pod.sync_proxy_rules(ZoneSet::default());
        assert_eq!((listed(&pod), pod.is_listed()), ([false, false], false));
    }

    #[test]
    fn pod_is_pending_until_its_start_is_reported() {
        let mut pod = Pod::new(WorkloadId(0), 1, None);
        assert!(pod.endpoint_status().pending);
        pod.bind(NodeId(0));
        pod.mark_containers_starting();
        assert!(pod.endpoint_status().pending, "it has a node, and pulls its images");
        assert!(pod.record_start_report() && !pod.endpoint_status().pending);
    }

    #[test]
    fn terminating_pod_is_never_ready() {
        let mut pod = Pod::running(WorkloadId(0), 1, NodeId(0));
        pod.mark_terminating();
        assert_eq!(pod.new_readiness(true), Some(false));
        assert!(!pod.is_active());
    }
}
