//! A pod: what the API says of it, what runs of it, and whether kube-proxies send traffic to it.
//!
//! Left out: readiness that comes and goes by itself, and restarts of containers but for those that the kernel has killed.

use crate::cause::Cause;
use crate::ids::{NodeId, WorkloadId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// The pod's object in the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Object {
    /// Created, without a node.
    Pending,
    /// Bound to its node.
    Bound,
    /// It has done its work, or has failed; its object is still there.
    Finished,
    /// It has a deletion time; its kubelet is to confirm.
    Terminating,
    /// It is no more.
    Gone,
}

/// Who owns a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// A ReplicaSet or a StatefulSet; a Service stands in front of it.
    Set,
    /// A DaemonSet, which created it for this node.
    DaemonSet(NodeId),
    /// A Job.
    Job,
    /// Nobody: it comes from this row of a trace.
    Nobody(u32),
}

/// What runs of the pod on its node: the truth.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Containers {
    /// Nothing: not started, or dead with the node.
    Absent,
    /// Sandbox, image, start.
    Starting,
    /// They run; the first readiness probe has not passed.
    Started,
    /// They run and answer.
    Running,
    /// They were told to stop, and still answer.
    Stopping,
    /// They have stopped for good.
    Stopped,
    /// They have crashed, and start again after a pause.
    Restarting,
}

/// What happens to a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodChange {
    /// Its binding to a node is in the API.
    Bound(NodeId),
    /// Its containers have started; their first readiness probe has yet to pass.
    Started,
    /// Its containers run and answer.
    Runs,
    /// Its containers have stopped for good.
    Stopped,
    /// The API's Ready condition is another.
    Readiness(bool),
    /// Its object has a deletion time.
    Deleted,
    /// It has done its work, or has failed; its object is still there.
    Finished,
    /// Its object is gone. This is what it was before.
    Gone(Object),
}

/// A set of zones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ZoneSet(u32);

impl ZoneSet {
    /// No zone.
    pub const NONE: ZoneSet = ZoneSet(0);
    /// Every zone.
    pub const ALL: ZoneSet = ZoneSet(u32::MAX);

    /// The set with this zone too. No region has as many zones as there are bits.
    #[must_use]
    pub fn with(self, zone: ZoneId) -> Self {
        ZoneSet(self.0 | 1 << zone.0.min(31))
    }

    /// Whether a zone is in it.
    pub fn contains(self, zone: ZoneId) -> bool {
        self.0 & 1 << zone.0.min(31) != 0
    }

    /// Whether no zone is in it.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// The zones of this set that are not in another one.
    #[must_use]
    pub fn without(self, other: ZoneSet) -> Self {
        ZoneSet(self.0 & !other.0)
    }
}

/// What a pod counts for in the measures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// The API gives its phase as Pending.
    pub pending: bool,
    /// The kube-proxies that hear from the API send traffic to it.
    pub listed: bool,
    /// They do, and it answers them.
    pub serving: bool,
    /// It answers whoever reaches it.
    pub answers: bool,
    /// It runs in a zone that is not cut off, and opens connections to Services. A DaemonSet's pod does not.
    pub is_client: bool,
    /// The zones whose kube-proxies do the opposite of what `listed` says: they have not heard of the last change.
    pub outdated: ZoneSet,
}

impl Standing {
    /// Whether the kube-proxies of a zone send traffic to it.
    pub fn is_listed_in(&self, zone: ZoneId) -> bool {
        self.listed != self.outdated.contains(zone)
    }
}

/// When a pod came to each stage on its way to serving; zero where it has not.
#[derive(Clone, Copy, Debug, Default)]
pub struct Way {
    /// It had a node.
    pub bound: SimTime,
    /// It had its volume and its address there, and its containers began to start.
    pub starts: SimTime,
    /// They ran and passed their probes.
    pub runs: SimTime,
    /// The latest fact that says what kept it on its node.
    pub kept_by: Cause,
}

/// A pod.
#[derive(Clone, Debug)]
pub struct Pod {
    /// Whose it is.
    pub deployment: WorkloadId,
    /// Where it is bound, or assumed by the scheduler to be bound soon.
    pub node: Option<NodeId>,
    /// Why it was created.
    pub story: Cause,
    /// The taint eviction ordered its deletion.
    pub is_evicted: bool,
    /// Its kubelet has a request about it under way.
    pub reports: bool,
    /// A request to delete it is under way or waits.
    pub is_being_deleted: bool,
    /// The scheduler has found no room for it.
    pub is_unschedulable: bool,
    /// It bears a scheduling gate.
    pub is_gated: bool,
    /// Its EndpointSlice leaves it out, though it is ready: the cluster is shifted away from its zone.
    pub is_left_out: bool,
    /// The Fargate profile that it was given when it was created, if one selected it.
    pub fargate_profile: Option<u16>,
    /// Which template of its Deployment it has.
    pub revision: u32,
    /// When its object was created.
    pub created: SimTime,
    /// When it last became Ready; `None` if that was before the run, or never.
    pub(crate) ready_since: Option<SimTime>,
    /// The grace period of its deletion, where that is not its template's.
    pub(crate) deletion_grace: Option<SimDuration>,
    /// How far it has come on its way to serving.
    pub way: Way,
    /// How long it has waited for images and init containers.
    pub pulled: SimDuration,
    /// The network interface of its node that has its address, if it has one of its own.
    pub eni: Option<u8>,
    /// Whether it waits for an address.
    pub lacks_address: bool,
    /// Its kubelet has evicted it: it has failed.
    pub has_failed: bool,
    /// It is in a zone that most others do not reach.
    pub is_cut_off: bool,
    /// It answers nobody even while it runs: it hangs, or no packet reaches it.
    pub is_unresponsive: bool,
    /// Its kubelet has said that its containers run.
    start_told: bool,
    owner: Owner,
    object: Object,
    containers: Containers,
    /// The Ready condition that the API holds.
    ready: bool,
    listed: bool,
    outdated: ZoneSet,
    life: u32,
    number: u32,
    draws: u32,
}

impl Pod {
    /// A pod that no controller owns, from a row of a trace.
    pub fn bare(shape: WorkloadId, row: u32, now: SimTime, cause: Cause) -> Self {
        Pod { owner: Owner::Nobody(row), created: now, ..Pod::new(shape, row, cause) }
    }

    /// The `number`th pod of a DaemonSet, for a node.
    pub fn of_daemon_set(set: WorkloadId, number: u32, node: NodeId, cause: Cause) -> Self {
        Pod { owner: Owner::DaemonSet(node), ..Pod::new(set, number, cause) }
    }

    /// The `number`th pod of a Job.
    pub fn of_job(job: WorkloadId, number: u32, cause: Cause) -> Self {
        Pod { owner: Owner::Job, ..Pod::new(job, number, cause) }
    }

    /// The same pod, running on a node as the API knows; no Service lists it.
    pub fn runs_from_the_start(self, node: NodeId) -> Self {
        let (object, containers) = (Object::Bound, Containers::Running);
        Pod { node: Some(node), object, containers, start_told: true, ready: true, ..self }
    }

    /// The same pod, created at a time.
    pub fn created_at(self, now: SimTime) -> Self {
        Pod { created: now, ..self }
    }

    /// The same pod, with the Fargate profile that selects it.
    pub fn on_fargate(self, profile: Option<usize>) -> Self {
        Pod { fargate_profile: profile.map(|index| index as u16), ..self }
    }

    /// The row of the trace that it comes from, if no controller owns it.
    pub fn row(&self) -> Option<u32> {
        match self.owner {
            Owner::Nobody(row) => Some(row),
            _ => None,
        }
    }

    /// Who owns it.
    pub fn owner(&self) -> Owner {
        self.owner
    }

    /// Whether a ReplicaSet counts it, and a Service stands in front of it.
    pub fn is_served(&self) -> bool {
        self.owner == Owner::Set
    }

    /// Whether it is a DaemonSet's.
    pub fn is_daemon(&self) -> bool {
        matches!(self.owner, Owner::DaemonSet(_))
    }

    /// A new pod without a node, the `number`th of its Deployment.
    pub fn new(deployment: WorkloadId, number: u32, cause: Cause) -> Self {
        Pod {
            deployment,
            number,
            node: None,
            story: cause,
            is_evicted: false,
            reports: false,
            is_being_deleted: false,
            is_unschedulable: false,
            is_gated: false,
            is_left_out: false,
            fargate_profile: None,
            revision: 0,
            created: SimTime::ZERO,
            ready_since: None,
            deletion_grace: None,
            way: Way::default(),
            pulled: SimDuration::ZERO,
            eni: None,
            lacks_address: false,
            has_failed: false,
            is_cut_off: false,
            is_unresponsive: false,
            start_told: false,
            owner: Owner::Set,
            object: Object::Pending,
            containers: Containers::Absent,
            ready: false,
            listed: false,
            outdated: ZoneSet::default(),
            life: 0,
            draws: 0,
        }
    }

    /// A pod that runs on a node and is listed.
    pub fn running(deployment: WorkloadId, number: u32, node: NodeId) -> Self {
        Pod { listed: true, ..Pod::new(deployment, number, None).runs_from_the_start(node) }
    }

    /// What stands for a pod that is over.
    pub fn over() -> Self {
        Pod { object: Object::Gone, ..Pod::new(WorkloadId(u32::MAX), 0, None) }
    }

    /// Whether any kube-proxy sends traffic to it.
    pub fn is_listed(&self) -> bool {
        self.listed || !self.outdated.is_empty()
    }

    /// What the API says.
    pub fn object(&self) -> Object {
        self.object
    }

    /// What is true.
    pub fn containers(&self) -> Containers {
        self.containers
    }

    /// Which life of its containers this is; events of earlier ones are stale.
    pub fn life(&self) -> u32 {
        self.life
    }

    /// Whether the API holds it for ready.
    pub fn is_ready(&self) -> bool {
        self.ready
    }

    /// Whether the API gives its phase as Pending: it has no node, or nobody has said yet that its containers have started.
    /// One that is being deleted does not count.
    pub fn is_pending(&self) -> bool {
        self.is_active() && !self.start_told
    }

    /// Whether its ReplicaSet counts it.
    pub fn is_active(&self) -> bool {
        matches!(self.object, Object::Pending | Object::Bound)
    }

    /// Whether its kubelet has nothing to do for it: it runs, as the API wants and knows, or waits for an address.
    pub fn is_at_rest(&self) -> bool {
        let runs = self.containers == Containers::Running && self.ready;
        self.object == Object::Bound && (runs || self.lacks_address)
    }

    /// What it counts for.
    pub fn standing(&self) -> Standing {
        let answers = matches!(self.containers, Containers::Running | Containers::Stopping) && !self.is_unresponsive;
        let serving = self.listed && answers && !self.is_cut_off;
        let is_client = answers && self.object != Object::Gone && !self.is_cut_off && !self.is_daemon();
        let (pending, listed, outdated) = (self.is_pending(), self.listed, self.outdated);
        Standing { pending, listed, serving, answers, is_client, outdated }
    }

    /// Whose its random draws are: the Deployment's `number`th pod, whatever pods of others came between.
    pub fn entity(&self) -> u64 {
        u64::from(self.deployment.0) << 32 | u64::from(self.number)
    }

    /// Which of its Deployment's pods it is, in the order of their creation.
    pub fn number(&self) -> u32 {
        self.number
    }

    /// The number of its next random draw.
    pub fn next_draw(&mut self) -> u64 {
        self.draws += 1;
        u64::from(self.draws)
    }

    /// A change takes place.
    pub fn becomes(&mut self, change: PodChange) {
        match change {
            PodChange::Bound(node) => self.is_bound(node),
            PodChange::Started => self.has_started(),
            PodChange::Runs => self.runs(),
            PodChange::Stopped => self.has_stopped(),
            PodChange::Readiness(ready) => self.ready = ready,
            PodChange::Deleted => self.is_deleted(),
            PodChange::Finished => self.finishes(),
            PodChange::Gone(_) => self.is_gone(),
        }
    }

    /// Its binding is in the API.
    pub fn is_bound(&mut self, node: NodeId) {
        self.node = Some(node);
        self.object = Object::Bound;
    }

    /// Its containers begin to start.
    pub fn starts(&mut self) {
        self.containers = Containers::Starting;
        self.life += 1;
    }

    /// They run.
    pub fn has_started(&mut self) {
        self.containers = Containers::Started;
    }

    /// Whether its kubelet has said that its containers run.
    pub fn start_is_told(&self) -> bool {
        self.start_told
    }

    /// Its kubelet says that its containers run. Whether it had not said so before.
    pub fn tells_start(&mut self) -> bool {
        !std::mem::replace(&mut self.start_told, true)
    }

    /// The API knows that it has done its work, or has failed.
    pub fn finishes(&mut self) {
        self.object = Object::Finished;
    }

    /// They run and answer.
    pub fn runs(&mut self) {
        self.containers = Containers::Running;
    }

    /// They are told to stop; those that have crashed do not start again.
    pub fn stops(&mut self) {
        let runs = self.containers != Containers::Restarting;
        self.containers = if runs { Containers::Stopping } else { Containers::Stopped };
        self.life += 1;
    }

    /// They have crashed.
    pub fn crashes(&mut self) {
        self.containers = Containers::Restarting;
        self.life += 1;
    }

    /// They have stopped.
    pub fn has_stopped(&mut self) {
        self.containers = Containers::Stopped;
    }

    /// Its node died, and its containers with it.
    pub fn dies_with_its_node(&mut self) {
        self.containers = Containers::Absent;
        self.life += 1;
        self.reports = false;
        self.eni = None;
    }

    /// The Ready condition that the API holds after a report, if that is another: only a bound pod is ready.
    pub fn new_readiness(&self, reported: bool) -> Option<bool> {
        let ready = reported && self.object == Object::Bound;
        (ready != self.ready).then_some(ready)
    }

    /// Its object gets a deletion time.
    pub fn is_deleted(&mut self) {
        self.object = Object::Terminating;
        self.is_being_deleted = false;
    }

    /// Its object goes.
    pub fn is_gone(&mut self) {
        self.object = Object::Gone;
    }

    /// kube-proxies act on what the API last said, but for those of the zones that do not hear it: they keep their rules.
    pub fn is_propagated(&mut self, deaf: ZoneSet) {
        let was_listed_in = if self.listed { ZoneSet::ALL.without(self.outdated) } else { self.outdated };
        self.listed = self.ready && !self.is_left_out;
        let differ = if self.listed { ZoneSet::ALL.without(was_listed_in) } else { was_listed_in };
        self.outdated = differ.without(ZoneSet::ALL.without(deaf));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_serves_while_it_answers_and_is_listed() {
        let mut pod = Pod::running(WorkloadId(0), 1, NodeId(0));
        let serves = Standing { listed: true, serving: true, answers: true, is_client: true, ..Standing::default() };
        assert_eq!(pod.standing(), serves);
        pod.dies_with_its_node();
        assert_eq!(pod.standing(), Standing { serving: false, answers: false, is_client: false, ..serves });
        pod.becomes(PodChange::Readiness(false));
        assert!(pod.standing().listed, "kube-proxies do not know yet");
        pod.is_propagated(ZoneSet::default());
        assert_eq!(pod.standing(), Standing::default());
    }

    #[test]
    fn a_zone_that_hears_nothing_keeps_its_rules() {
        let [a, b] = [ZoneId(0), ZoneId(1)];
        let deaf = ZoneSet::default().with(a);
        let mut pod = Pod::running(WorkloadId(0), 1, NodeId(0));
        pod.becomes(PodChange::Readiness(false));
        pod.is_propagated(deaf);
        let listed = |pod: &Pod| [a, b].map(|zone| pod.standing().is_listed_in(zone));
        assert_eq!((listed(&pod), pod.is_listed()), ([true, false], true));
        pod.becomes(PodChange::Readiness(true));
        pod.is_propagated(deaf);
        assert_eq!((listed(&pod), pod.standing().outdated), ([true, true], ZoneSet::default()));
        pod.becomes(PodChange::Readiness(false));
        pod.is_propagated(deaf);
        pod.is_propagated(ZoneSet::default());
        assert_eq!((listed(&pod), pod.is_listed()), ([false, false], false));
    }

    #[test]
    fn a_pod_is_pending_until_its_containers_are_said_to_have_started() {
        let mut pod = Pod::new(WorkloadId(0), 1, None);
        assert!(pod.standing().pending);
        pod.is_bound(NodeId(0));
        pod.starts();
        assert!(pod.standing().pending, "it has a node, and pulls its images");
        assert!(pod.tells_start() && !pod.standing().pending);
    }

    #[test]
    fn a_terminating_pod_is_not_ready_whatever_its_kubelet_says() {
        let mut pod = Pod::running(WorkloadId(0), 1, NodeId(0));
        pod.is_deleted();
        assert_eq!(pod.new_readiness(true), Some(false));
        assert!(!pod.is_active());
    }
}
