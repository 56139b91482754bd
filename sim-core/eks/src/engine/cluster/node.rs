//! A node: the instance, the Node object that the API holds of it, and the pods that are bound to it.
//!
//! What is true and what the API says are kept apart: an instance may be dead while its Node is Ready (nobody has
//! noticed yet), and alive while its Node is Unknown (its heartbeats do not arrive).
//!
//! Left out: a kubelet that dies alone. A node whose network is not up is not Ready. Its memory pressure is with [`crate::engine::kubelet::memory`].

use crate::cause::Cause;
use crate::ids::{GroupId, ImageId, OfferingId, PodId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// How far the instance is: the truth, whatever the API says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instance {
    /// Launch ordered.
    Ordered,
    /// Boots; no kubelet yet.
    Boots,
    /// The kubelet runs; pods can run once the network is up.
    Runs {
        /// Whether the VPC CNI is initialised.
        network: bool,
    },
    /// Stopped silently, and may come back.
    Dark,
    /// Gone for good.
    Terminated,
}

/// The Ready condition of a Node object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ready {
    /// The kubelet said so.
    True,
    /// The kubelet says that its network is not up.
    False,
    /// The node lifecycle controller has not seen a heartbeat for the grace period.
    Unknown,
}

/// How far a node has come on its way from its launch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// Its kubelet has registered it.
    Registered,
    /// Its network is up.
    Initialised,
    /// The API calls it Ready.
    Ready,
}

/// The Node object in the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Object {
    /// The kubelet has not registered yet.
    Absent,
    /// There is one.
    Present(Ready),
    /// It was deleted after the end of its instance.
    Deleted,
}

/// What is launched: one of a group's offerings, in one of its zones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Launch {
    /// The group that launches it.
    pub group: GroupId,
    /// What it is launched as.
    pub offering: OfferingId,
    /// Where.
    pub zone: ZoneId,
}

/// A node.
#[derive(Clone, Debug)]
pub struct Node {
    /// The group that launched it.
    pub group: GroupId,
    /// What it was launched as.
    pub offering: OfferingId,
    /// Where it is.
    pub zone: ZoneId,
    /// The last fact of its story: what whoever is hurt by its state may name as the cause.
    pub story: Cause,
    /// What lets it boot again, once it does.
    pub returns_by: Cause,
    /// Always `None`: several faults can hold an instance down, and the world keeps track of them.
    pub stopped_by: Option<u32>,
    /// Whether it was launched in place of a lost one.
    pub replaces: bool,
    /// When EC2 launched its instance; `None` of those that there were before the run.
    pub launched: Option<SimTime>,
    /// Whether EC2 takes it back: what leaves it does so by nobody's will in the cluster.
    pub is_taken_back: bool,
    instance: Instance,
    life: u32,
    object: Object,
    no_schedule: bool,
    no_execute: bool,
    cordoned: bool,
    unschedulable: bool,
    /// Whether the cordon comes with a taint or label that load balancers heed.
    is_marked_for_removal: bool,
    out_of_service: bool,
    has_been_ready: bool,
    shuts_down: bool,
    repair_looks: u32,
    taint_life: u32,
    /// When its CPU has done its part of all starts of pods so far.
    starts_until: SimTime,
    pods: Vec<PodId>,
    images: Vec<(ImageId, u32)>,
}

impl Node {
    /// A node whose instance was just ordered, perhaps in place of a lost one.
    pub fn ordered(Launch { group, offering, zone }: Launch, cause: Cause, replaces: bool) -> Self {
        Node {
            group,
            offering,
            zone,
            story: cause,
            returns_by: None,
            stopped_by: None,
            replaces,
            launched: None,
            is_taken_back: false,
            instance: Instance::Ordered,
            life: 0,
            object: Object::Absent,
            no_schedule: false,
            no_execute: false,
            cordoned: false,
            unschedulable: false,
            is_marked_for_removal: false,
            out_of_service: false,
            has_been_ready: false,
            shuts_down: false,
            repair_looks: 0,
            taint_life: 0,
            starts_until: SimTime::ZERO,
            pods: Vec::new(),
            images: Vec::new(),
        }
    }

    /// The start of a pod takes so much time of all its vCPUs together: when they are done with it, one after another.
    pub fn starts_pod(&mut self, now: SimTime, takes: SimDuration) -> SimTime {
        self.starts_until = self.starts_until.max(now) + takes;
        self.starts_until
    }

    /// A node whose kubelet runs and tries to register.
    pub fn joining(launch: Launch) -> Self {
        Node { instance: Instance::Runs { network: false }, ..Node::ordered(launch, None, false) }
    }

    /// A node that runs and is Ready.
    pub fn running(launch: Launch) -> Self {
        let instance = Instance::Runs { network: true };
        Node {
            instance,
            object: Object::Present(Ready::True),
            has_been_ready: true,
            ..Node::ordered(launch, None, false)
        }
    }

    /// How far its instance is.
    pub fn instance(&self) -> Instance {
        self.instance
    }

    /// Which life of the instance this is; events of earlier ones are stale.
    pub fn life(&self) -> u32 {
        self.life
    }

    /// Whether its kubelet runs.
    pub fn lives(&self) -> bool {
        matches!(self.instance, Instance::Runs { .. })
    }

    /// Whether pods can run on it.
    pub fn has_network(&self) -> bool {
        self.instance == Instance::Runs { network: true }
    }

    /// Its Ready condition; `None` where there is no Node object.
    pub fn ready(&self) -> Option<Ready> {
        match self.object {
            Object::Present(ready) => Some(ready),
            Object::Absent | Object::Deleted => None,
        }
    }

    /// Whether the Node object was deleted.
    pub fn is_deleted(&self) -> bool {
        self.object == Object::Deleted
    }

    /// Whether the scheduler may use it.
    pub fn is_schedulable(&self) -> bool {
        self.ready() == Some(Ready::True) && !self.no_schedule && !self.no_execute && !self.takes_no_pods()
    }

    /// Whether it bears a taint of the node lifecycle controller.
    pub fn is_tainted(&self) -> bool {
        self.no_schedule || self.no_execute
    }

    /// Whether its pods are to leave unless they tolerate it.
    pub fn is_tainted_no_execute(&self) -> bool {
        self.no_execute
    }

    /// Which NoExecute taint it bears; a toleration that ran under another one is over.
    pub fn taint_life(&self) -> u32 {
        self.taint_life
    }

    /// The instance boots.
    pub fn boots(&mut self) {
        self.instance = Instance::Boots;
    }

    /// The kubelet runs; the network is not up yet.
    pub fn kubelet_runs(&mut self) {
        self.instance = Instance::Runs { network: false };
    }

    /// The network is up.
    pub fn network_comes_up(&mut self) {
        self.instance = Instance::Runs { network: true };
    }

    /// The instance stops silently. `true` unless it had stopped before.
    pub fn goes_dark(&mut self, cause: Cause) -> bool {
        if matches!(self.instance, Instance::Dark | Instance::Terminated) {
            return false;
        }
        self.instance = Instance::Dark;
        self.shuts_down = false;
        self.life += 1;
        self.story = cause;
        true
    }

    /// The instance that had stopped boots again, with what it had stored.
    pub fn wakes(&mut self) {
        debug_assert_eq!(self.instance, Instance::Dark, "only what is dark wakes");
        self.life += 1;
        self.story = self.returns_by.take().or(self.story);
        self.boots();
    }

    /// The instance is gone for good.
    pub fn terminates(&mut self) {
        self.instance = Instance::Terminated;
        self.life += 1;
    }

    /// Its instance is told to end, and its kubelet makes that wait for its pods.
    pub fn shuts_down(&mut self, cause: Cause) {
        (self.shuts_down, self.story) = (true, cause);
    }

    /// Whether its kubelet makes the end of its instance wait for its pods.
    pub fn is_shutting_down(&self) -> bool {
        self.shuts_down
    }

    /// Somebody cordons it: it stays, and takes no new pods.
    pub fn is_made_unschedulable(&mut self) {
        self.unschedulable = true;
    }

    /// That is taken back.
    pub fn is_made_schedulable(&mut self) {
        (self.unschedulable, self.is_marked_for_removal) = (false, false);
    }

    /// Its next cordon is that of a node autoscaler or of a node group update.
    pub(crate) fn mark_for_removal(&mut self) {
        self.is_marked_for_removal = true;
    }

    /// Whether load balancers deregister it as an instance target. A plain cordon is no reason; the taints of both node
    /// autoscalers and the label that a node group update sets are (aws-load-balancer-controller, `endpoint_utils.go`).
    pub(crate) fn is_being_removed(&self) -> bool {
        self.cordoned || self.unschedulable && self.is_marked_for_removal
    }

    /// Whether somebody's will keeps new pods away.
    pub fn takes_no_pods(&self) -> bool {
        self.cordoned || self.unschedulable || self.out_of_service
    }

    /// Whether its pods leave as somebody of the cluster wants it: not so where EC2 takes it back.
    pub fn is_emptied_by_will(&self) -> bool {
        self.takes_no_pods() && !self.is_taken_back
    }

    /// Somebody says that it is gone for good (`node.kubernetes.io/out-of-service`), or says so no more.
    pub fn puts_out_of_service(&mut self, out: bool) {
        self.out_of_service = out && self.ready().is_some();
    }

    /// Whether somebody says that it is gone for good.
    pub fn is_out_of_service(&self) -> bool {
        self.out_of_service
    }

    /// It is one too many: no new pods are wanted on it.
    pub fn cordon(&mut self) {
        self.cordoned = true;
    }

    /// Whether it was cordoned.
    pub fn is_cordoned(&self) -> bool {
        self.cordoned
    }

    /// Whether it was one too many and is gone: cordoned, drained and terminated.
    pub fn is_retired(&self) -> bool {
        self.cordoned && self.instance == Instance::Terminated
    }

    /// The kubelet created the Node object.
    pub fn registers(&mut self) {
        if self.object == Object::Absent {
            self.object = Object::Present(Ready::False);
        }
    }

    /// The kubelet's report is in the API. What the condition was before, if there is a Node object. A report that
    /// outlived its kubelet changes nothing.
    pub fn reports(&mut self) -> Option<Ready> {
        let was = self.ready()?;
        if let Instance::Runs { network } = self.instance {
            self.object = Object::Present(if network && !self.shuts_down { Ready::True } else { Ready::False });
        }
        Some(was)
    }

    /// Whether it has been Ready before.
    pub fn has_been_ready(&self) -> bool {
        self.has_been_ready
    }

    /// Whether it has been Ready before; from now on it has.
    pub fn is_ready_again(&mut self) -> bool {
        std::mem::replace(&mut self.has_been_ready, true)
    }

    /// The node lifecycle controller gave its heartbeat up. `true` unless it had done so before.
    pub fn is_given_up(&mut self) -> bool {
        let changes = matches!(self.ready(), Some(Ready::True | Ready::False));
        if changes {
            self.object = Object::Present(Ready::Unknown);
            self.no_schedule = true;
        }
        changes
    }

    /// It is not Ready, and EKS will look whether it still is not: which look that is.
    pub fn awaits_repair(&mut self) -> u32 {
        self.repair_looks += 1;
        self.repair_looks
    }

    /// Whether it has not been Ready since that look was set, and is on nobody's way out.
    pub fn needs_repair(&self, look: u32) -> bool {
        let is_ill = self.ready().is_some_and(|ready| ready != Ready::True);
        self.repair_looks == look && is_ill && !self.cordoned && self.instance != Instance::Terminated
    }

    /// It is tainted NoExecute. `true` unless it was before.
    pub fn is_tainted_now(&mut self) -> bool {
        let changes = self.ready().is_some() && !self.no_execute;
        if changes {
            self.no_execute = true;
            self.taint_life += 1;
        }
        changes
    }

    /// The tolerations of its pods start again: whoever watches them has no memory.
    pub fn restart_tolerations(&mut self) {
        self.taint_life += 1;
    }

    /// Its taints are gone, but for NoSchedule while it is Unknown.
    pub fn is_untainted(&mut self) {
        self.no_schedule &= self.ready() == Some(Ready::Unknown);
        self.no_execute = false;
        self.taint_life += 1;
    }

    /// The Node object is deleted. `true` if there was one.
    pub fn object_goes(&mut self) -> bool {
        let was = self.ready().is_some();
        if was {
            self.object = Object::Deleted;
        }
        was
    }

    /// The pods that are bound to it.
    pub fn pods(&self) -> &[PodId] {
        &self.pods
    }

    /// A pod is bound to it.
    pub fn binds(&mut self, pod: PodId) {
        self.pods.push(pod);
    }

    /// A pod of it is gone.
    pub fn loses(&mut self, pod: PodId) {
        self.pods.retain(|&bound| bound != pod);
    }

    /// Whether an image has been pulled, in the version of this template.
    pub fn has_image(&self, image: (ImageId, u32)) -> bool {
        self.images.contains(&image)
    }

    /// An image is there.
    pub fn gains_image(&mut self, image: (ImageId, u32)) {
        if !self.has_image(image) {
            self.images.push(image);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAUNCH: Launch = Launch { group: GroupId(0), offering: OfferingId(0), zone: ZoneId(0) };

    #[test]
    fn what_is_true_and_what_the_api_says_are_two_things() {
        let mut node = Node::running(LAUNCH);
        assert!(node.goes_dark(None));
        assert!(!node.goes_dark(None), "it has stopped already");
        assert!(!node.lives() && node.ready() == Some(Ready::True) && node.is_schedulable());
        assert!(node.is_given_up());
        assert!(!node.is_given_up());
        assert!(node.is_tainted() && !node.is_schedulable());
    }

    #[test]
    fn a_node_is_schedulable_again_once_it_reports_and_is_untainted() {
        let mut node = Node::running(LAUNCH);
        node.is_given_up();
        assert!(node.is_tainted_now());
        let under = node.taint_life();
        assert_eq!(node.reports(), Some(Ready::Unknown));
        assert!(node.ready() == Some(Ready::True) && !node.is_schedulable());
        node.is_untainted();
        assert!(node.is_schedulable() && node.taint_life() != under);
    }

    #[test]
    fn a_new_node_is_ready_when_its_network_is() {
        let mut node = Node::ordered(LAUNCH, None, false);
        assert_eq!(node.reports(), None, "nobody has registered it");
        node.boots();
        node.kubelet_runs();
        node.registers();
        node.reports();
        assert_eq!(node.ready(), Some(Ready::False));
        node.network_comes_up();
        node.reports();
        assert!(node.is_schedulable());
    }

    #[test]
    fn a_new_template_has_a_new_image() {
        let mut node = Node::running(LAUNCH);
        node.gains_image((ImageId(3), 0));
        node.gains_image((ImageId(3), 0));
        assert!(node.has_image((ImageId(3), 0)) && !node.has_image((ImageId(3), 1)));
        assert_eq!(node.images.len(), 1);
    }
}
