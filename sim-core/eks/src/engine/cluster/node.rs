//! A node: its EC2 instance, its Node object, and the pods that are bound to the node.
//!
//! The actual state of the instance is stored separately from the Node object in the API. An instance can be down while
//! its Node is still Ready. It can also be running while its Node is Unknown, because its heartbeats do not arrive.
//!
//! A node is not Ready until its pod network is up. Memory pressure and kubelet failures are modeled by the kubelet and
//! fault components.

use crate::cause::Cause;
use crate::ids::{GroupId, ImageId, OfferingId, PodId};
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};

/// The actual state of an instance, which the Node object may not reflect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instance {
    /// The launch has been requested.
    Ordered,
    /// The instance is booting, and the kubelet has not started.
    Boots,
    /// The kubelet is running. Pods can run once the network is up.
    Runs {
        /// Whether the VPC CNI is initialized.
        network: bool,
    },
    /// The instance has stopped without notice, and may come back.
    Dark,
    /// The instance is terminated.
    Terminated,
}

/// The Ready condition of a Node object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ready {
    /// The kubelet reports that the node is Ready.
    True,
    /// The kubelet reports that its network is not up, or that it is shutting down.
    False,
    /// The node lifecycle controller has not seen a heartbeat for the grace period.
    Unknown,
}

/// A milestone in the startup of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartupStage {
    /// The kubelet has registered the node.
    Registered,
    /// The pod network is up.
    Initialised,
    /// The Node is Ready.
    Ready,
}

/// The Node object in the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeObjectState {
    /// The kubelet has not registered yet.
    Absent,
    /// The object exists, with this Ready condition.
    Present(Ready),
    /// The object was deleted after its instance was terminated.
    Deleted,
}

/// The parameters of an instance launch: the node group, the instance type and capacity type, and the zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Launch {
    /// The node group that launches the instance.
    pub group: GroupId,
    /// The instance type and capacity type.
    pub offering: OfferingId,
    /// The Availability Zone of the instance.
    pub zone: ZoneId,
}

/// A worker node: its EC2 instance and its Node object.
#[derive(Clone, Debug)]
pub struct Node {
    /// The node group that launched the instance.
    pub group: GroupId,
    /// The instance type and capacity type.
    pub offering: OfferingId,
    /// The Availability Zone of the instance.
    pub zone: ZoneId,
    /// The node's latest timeline event. Later events that result from the node's state record this event as their
    /// cause.
    pub story: Cause,
    /// The timeline event that allows the stopped instance to restart, such as the end of a zone outage. This event is
    /// recorded as the cause of the reboot.
    pub returns_by: Cause,
    /// Whether the node was launched to replace a node that was lost.
    pub replaces: bool,
    /// The launch time of the instance, or `None` if it predates the run.
    pub launched: Option<SimTime>,
    /// Whether EC2 is reclaiming the instance. If so, the loss of the node's pods counts as an involuntary disruption.
    pub is_taken_back: bool,
    /// Whether the node still has one of its NodePool's `startupTaints`.
    pub(crate) has_startup_taints: bool,
    /// Whether the instance is stopping or stopped because of an EC2 API call. Unlike a failed instance, such an
    /// instance has left the EC2 state `running`.
    pub(crate) is_stop_requested: bool,
    instance: Instance,
    generation: u32,
    object: NodeObjectState,
    has_no_schedule_taint: bool,
    has_no_execute_taint: bool,
    is_cordoned_for_scale_in: bool,
    is_spec_unschedulable: bool,
    /// Whether the cordon comes with a taint or label that excludes the node from load balancers.
    is_marked_for_removal: bool,
    has_out_of_service_taint: bool,
    has_been_ready: bool,
    is_shutting_down: bool,
    latest_repair_check: u32,
    taint_generation: u32,
    /// The time until which the node's CPUs are busy with starting pods.
    busy_starting_pods_until: SimTime,
    pods: Vec<PodId>,
    /// Each image with the revision of the pod template that it was pulled for.
    cached_images: Vec<(ImageId, u32)>,
}

impl Node {
    /// Creates a node whose launch was just requested. `replaces` is true if the node replaces a lost node.
    pub fn ordered(Launch { group, offering, zone }: Launch, cause: Cause, replaces: bool) -> Self {
        Node {
            group,
            offering,
            zone,
            story: cause,
            returns_by: None,
            replaces,
            launched: None,
            is_taken_back: false,
            has_startup_taints: false,
            is_stop_requested: false,
            instance: Instance::Ordered,
            generation: 0,
            object: NodeObjectState::Absent,
            has_no_schedule_taint: false,
            has_no_execute_taint: false,
            is_cordoned_for_scale_in: false,
            is_spec_unschedulable: false,
            is_marked_for_removal: false,
            has_out_of_service_taint: false,
            has_been_ready: false,
            is_shutting_down: false,
            latest_repair_check: 0,
            taint_generation: 0,
            busy_starting_pods_until: SimTime::ZERO,
            pods: Vec::new(),
            cached_images: Vec::new(),
        }
    }

    /// Creates a node whose kubelet is running but has not registered.
    pub fn joining(launch: Launch) -> Self {
        Node { instance: Instance::Runs { network: false }, ..Node::ordered(launch, None, false) }
    }

    /// Creates a running, Ready node.
    pub fn running(launch: Launch) -> Self {
        let instance = Instance::Runs { network: true };
        Node {
            instance,
            object: NodeObjectState::Present(Ready::True),
            has_been_ready: true,
            ..Node::ordered(launch, None, false)
        }
    }

    /// Returns the state of the instance.
    pub fn instance(&self) -> Instance {
        self.instance
    }

    /// Returns a counter that increases whenever the instance stops, reboots or is terminated. Events that carry an
    /// earlier value are stale.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Returns whether the instance has booted and not stopped.
    pub fn is_running(&self) -> bool {
        matches!(self.instance, Instance::Runs { .. })
    }

    /// Returns whether the pod network is up.
    pub fn has_network(&self) -> bool {
        self.instance == Instance::Runs { network: true }
    }

    /// Returns the Ready condition, or `None` if there is no Node object.
    pub fn ready(&self) -> Option<Ready> {
        match self.object {
            NodeObjectState::Present(ready) => Some(ready),
            NodeObjectState::Absent | NodeObjectState::Deleted => None,
        }
    }

    /// Returns whether the Node object was deleted.
    pub fn is_deleted(&self) -> bool {
        self.object == NodeObjectState::Deleted
    }

    /// Returns whether the node is Ready, is not cordoned, and has no not-ready or unreachable taint.
    pub fn is_schedulable(&self) -> bool {
        self.ready() == Some(Ready::True) && !self.is_tainted() && !self.is_cordoned_or_out_of_service()
    }

    /// Returns whether the node is in a state that explains the loss of one of its pods.
    pub(crate) fn is_down_or_unschedulable(&self) -> bool {
        !self.is_running() || !self.is_schedulable()
    }

    /// Returns whether the node lifecycle controller has tainted the node.
    pub fn is_tainted(&self) -> bool {
        self.has_no_schedule_taint || self.has_no_execute_taint
    }

    /// Returns whether the node has the not-ready or unreachable taint with the NoExecute effect.
    pub fn is_tainted_no_execute(&self) -> bool {
        self.has_no_execute_taint
    }

    /// Returns a counter that increases whenever the NoExecute taint is added or removed. A pod's toleration timer is
    /// ignored if the counter has changed since the timer was set.
    #[cfg(test)]
    pub fn taint_generation(&self) -> u32 {
        self.taint_generation
    }

    /// Marks the instance as booting.
    pub fn mark_booting(&mut self) {
        self.instance = Instance::Boots;
    }

    /// Marks the kubelet as running, before the network is up.
    pub fn mark_kubelet_running(&mut self) {
        self.instance = Instance::Runs { network: false };
    }

    /// Marks the pod network as up.
    pub fn mark_network_ready(&mut self) {
        self.instance = Instance::Runs { network: true };
    }

    /// Stops the instance without notice. Returns `false` if it was already stopped or terminated.
    pub fn power_off(&mut self, cause: Cause) -> bool {
        if matches!(self.instance, Instance::Dark | Instance::Terminated) {
            return false;
        }
        self.instance = Instance::Dark;
        self.is_shutting_down = false;
        self.generation += 1;
        self.story = cause;
        true
    }

    /// Reboots a stopped instance, which keeps its disk.
    pub fn reboot(&mut self) {
        debug_assert_eq!(self.instance, Instance::Dark, "only a stopped instance reboots");
        self.generation += 1;
        self.is_stop_requested = false;
        self.story = self.returns_by.take().or(self.story);
        self.mark_booting();
    }

    /// Terminates the instance.
    pub fn terminate(&mut self) {
        self.instance = Instance::Terminated;
        self.generation += 1;
    }

    /// Starts a graceful node shutdown. The kubelet delays the shutdown until the node's pods are terminated.
    pub fn start_graceful_shutdown(&mut self, cause: Cause) {
        self.is_shutting_down = true;
        self.story = cause;
    }

    /// Returns whether a graceful node shutdown is in progress.
    pub fn is_shutting_down(&self) -> bool {
        self.is_shutting_down
    }

    /// Returns whether the node is cordoned for a drain or a scale-in.
    pub(crate) fn is_being_emptied(&self) -> bool {
        self.is_cordoned_for_scale_in || self.is_spec_unschedulable
    }

    /// Cordons the node by setting `spec.unschedulable`.
    pub fn set_spec_unschedulable(&mut self) {
        self.is_spec_unschedulable = true;
    }

    /// Uncordons the node.
    pub fn clear_spec_unschedulable(&mut self) {
        self.is_spec_unschedulable = false;
        self.is_marked_for_removal = false;
    }

    /// Records that the node is about to be cordoned by a node autoscaler or a node group update, and not by `kubectl`.
    /// Unlike `kubectl cordon`, such a cordon removes the node from load balancers.
    pub(crate) fn mark_for_removal(&mut self) {
        self.is_marked_for_removal = true;
    }

    /// Returns whether load balancers deregister the node as an instance target. They deregister a node that has the
    /// taint of Karpenter or the Cluster Autoscaler, or the label that a node group update sets. A plain cordon is not
    /// enough. Source: aws-load-balancer-controller, `endpoint_utils.go`.
    pub(crate) fn is_excluded_from_load_balancers(&self) -> bool {
        self.is_cordoned_for_scale_in || (self.is_spec_unschedulable && self.is_marked_for_removal)
    }

    /// Returns whether the node is cordoned or out of service.
    pub fn is_cordoned_or_out_of_service(&self) -> bool {
        self.is_being_emptied() || self.has_out_of_service_taint
    }

    /// Returns whether the loss of the node's pods counts as a voluntary disruption. This is the case if the node is
    /// cordoned or out of service, and EC2 is not reclaiming the instance.
    pub fn is_voluntarily_disrupted(&self) -> bool {
        self.is_cordoned_or_out_of_service() && !self.is_taken_back
    }

    /// Sets or clears the `node.kubernetes.io/out-of-service` taint.
    pub fn set_out_of_service_taint(&mut self, is_tainted: bool) {
        self.has_out_of_service_taint = is_tainted && self.ready().is_some();
    }

    /// Returns whether the node has the out-of-service taint.
    pub fn is_out_of_service(&self) -> bool {
        self.has_out_of_service_taint
    }

    /// Cordons the node for a scale-in.
    pub fn cordon(&mut self) {
        self.is_cordoned_for_scale_in = true;
    }

    /// Returns whether the node is cordoned for a scale-in. A `kubectl cordon` does not count: see
    /// [`Node::is_cordoned_or_out_of_service`].
    pub fn is_cordoned(&self) -> bool {
        self.is_cordoned_for_scale_in
    }

    /// Returns whether the instance counts toward the size of its group: it is neither terminated nor being removed.
    pub(crate) fn counts_toward_group(&self) -> bool {
        !self.is_cordoned() && self.instance() != Instance::Terminated
    }

    /// Returns whether the node was removed by a scale-in: cordoned, drained and terminated.
    pub fn is_retired(&self) -> bool {
        self.is_cordoned_for_scale_in && self.instance == Instance::Terminated
    }

    /// Creates the Node object, which starts as NotReady.
    pub fn register(&mut self) {
        if self.object == NodeObjectState::Absent {
            self.object = NodeObjectState::Present(Ready::False);
        }
    }

    /// Applies a node status update from the kubelet once etcd has committed it. Returns the previous Ready condition,
    /// or `None` if there is no Node object. The update changes nothing if the kubelet has stopped in the meantime.
    pub fn apply_status_update(&mut self) -> Option<Ready> {
        let previous = self.ready()?;
        if let Instance::Runs { network } = self.instance {
            self.object =
                NodeObjectState::Present(if network && !self.is_shutting_down { Ready::True } else { Ready::False });
        }
        Some(previous)
    }

    /// Returns whether the node has ever been Ready.
    pub fn has_been_ready(&self) -> bool {
        self.has_been_ready
    }

    /// Records that the node has become Ready, and returns whether it had ever been Ready before.
    pub fn record_became_ready(&mut self) -> bool {
        std::mem::replace(&mut self.has_been_ready, true)
    }

    /// Sets the Ready condition to Unknown. Returns `false` if it was already Unknown, or if there is no Node object.
    pub fn mark_ready_unknown(&mut self) -> bool {
        let is_change = matches!(self.ready(), Some(Ready::True | Ready::False));
        if is_change {
            self.object = NodeObjectState::Present(Ready::Unknown);
            self.has_no_schedule_taint = true;
        }
        is_change
    }

    /// Starts a node auto repair check for a NotReady node. Returns the sequence number of the check, which the caller
    /// passes to [`Node::needs_repair`] when the repair is due.
    pub fn start_repair_check(&mut self) -> u32 {
        self.latest_repair_check += 1;
        self.latest_repair_check
    }

    /// Returns whether `check` is the latest repair check, and the node is still NotReady or has not joined, and is not
    /// being removed.
    pub fn needs_repair(&self, check: u32) -> bool {
        let is_not_ready = self.ready() != Some(Ready::True) && !self.is_deleted();
        self.latest_repair_check == check && is_not_ready && self.counts_toward_group()
    }

    /// Adds the NoExecute taint. Returns `false` if the node already has it, or has no Node object.
    pub fn add_no_execute_taint(&mut self) -> bool {
        let is_change = self.ready().is_some() && !self.has_no_execute_taint;
        if is_change {
            self.has_no_execute_taint = true;
            self.taint_generation += 1;
        }
        is_change
    }

    /// Removes the not-ready and unreachable taints. The NoSchedule taint stays while the Ready condition is Unknown.
    pub fn remove_condition_taints(&mut self) {
        if self.ready() != Some(Ready::Unknown) {
            self.has_no_schedule_taint = false;
        }
        self.has_no_execute_taint = false;
        self.taint_generation += 1;
    }

    /// Deletes the Node object. Returns whether there was one.
    pub fn delete_object(&mut self) -> bool {
        let existed = self.ready().is_some();
        if existed {
            self.object = NodeObjectState::Deleted;
        }
        existed
    }

    /// Queues the CPU work of starting a pod, which occupies all vCPUs for `duration`. Returns the time at which that
    /// work is done.
    pub fn queue_pod_start_work(&mut self, now: SimTime, duration: SimDuration) -> SimTime {
        self.busy_starting_pods_until = self.busy_starting_pods_until.max(now) + duration;
        self.busy_starting_pods_until
    }

    /// Returns the pods that are bound to the node.
    pub fn pods(&self) -> &[PodId] {
        &self.pods
    }

    /// Adds a pod that has been bound to the node.
    pub fn add_pod(&mut self, pod: PodId) {
        self.pods.push(pod);
    }

    /// Removes a pod from the node.
    pub fn remove_pod(&mut self, pod: PodId) {
        self.pods.retain(|&bound| bound != pod);
    }

    /// Returns whether the node has cached an image. The image is given as its id and the revision of the pod template.
    pub fn has_image(&self, image: (ImageId, u32)) -> bool {
        self.cached_images.contains(&image)
    }

    /// Adds an image to the node's cache.
    pub fn add_image(&mut self, image: (ImageId, u32)) {
        if !self.has_image(image) {
            self.cached_images.push(image);
        }
    }

    /// Returns the cached images, in the order of their pulls.
    pub(crate) fn cached_images(&self) -> &[(ImageId, u32)] {
        &self.cached_images
    }

    pub(crate) fn delete_images(&mut self, images: &[(ImageId, u32)]) {
        self.cached_images.retain(|image| !images.contains(image));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAUNCH: Launch = Launch { group: GroupId(0), offering: OfferingId(0), zone: ZoneId(0) };

    #[test]
    fn node_object_lags_behind_the_instance_state() {
        let mut node = Node::running(LAUNCH);
        assert!(node.power_off(None));
        assert!(!node.power_off(None), "it has stopped already");
        assert!(!node.is_running() && node.ready() == Some(Ready::True) && node.is_schedulable());
        assert!(node.mark_ready_unknown());
        assert!(!node.mark_ready_unknown());
        assert!(node.is_tainted() && !node.is_schedulable());
    }

    #[test]
    fn recovered_node_is_schedulable_once_untainted() {
        let mut node = Node::running(LAUNCH);
        node.mark_ready_unknown();
        assert!(node.add_no_execute_taint());
        let generation = node.taint_generation();
        assert_eq!(node.apply_status_update(), Some(Ready::Unknown));
        assert!(node.ready() == Some(Ready::True) && !node.is_schedulable());
        node.remove_condition_taints();
        assert!(node.is_schedulable() && node.taint_generation() != generation);
    }

    #[test]
    fn new_node_becomes_ready_once_its_network_is_up() {
        let mut node = Node::ordered(LAUNCH, None, false);
        assert_eq!(node.apply_status_update(), None, "the node is not registered");
        node.mark_booting();
        node.mark_kubelet_running();
        node.register();
        node.apply_status_update();
        assert_eq!(node.ready(), Some(Ready::False));
        node.mark_network_ready();
        node.apply_status_update();
        assert!(node.is_schedulable());
    }

    #[test]
    fn image_cache_distinguishes_template_revisions() {
        let mut node = Node::running(LAUNCH);
        node.add_image((ImageId(3), 0));
        node.add_image((ImageId(3), 0));
        assert!(node.has_image((ImageId(3), 0)) && !node.has_image((ImageId(3), 1)));
        assert_eq!(node.cached_images.len(), 1);
    }
}
