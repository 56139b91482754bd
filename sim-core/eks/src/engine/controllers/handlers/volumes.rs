//! The volume of a pod, from its claim to its mount, and from a node that is gone to the next one:
//!
//! ```text
//! placed for the first time -> Created -> BindPod
//! bound -> the controller hears -> AttachVolume -> Attached -> ReportAttached -> the kubelet hears --.
//!       -> the kubelet wants it -> its next report of the node's status: in use ---------------------'-> Mounted: it starts
//! its pod stops -> Unmounted -> RemovePod; the next report: not in use -> DetachVolume -> Detached -> attached elsewhere
//! its node dies: nobody reports -> the pod is gone -> 6 min, or the taint out-of-service -> DetachVolume, by force
//! ```
//!
//! The controller is the attach-detach controller of the controller manager; what EBS and its CSI driver take for a step is
//! one law for each. Nothing happens to a volume whose zone has no power: what was ordered is done once it has.

use crate::api_op::ApiOp;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::Object;
use crate::engine::controllers::volumes::{Attachment, Host, Reconciliation};
use crate::engine::event::steps::{PodStep, VolumeStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, PodId, VolumeId};
use crate::record::{EventKind, Weight};
use crate::spec::Spec;
use sim_kernel::{Law, Purpose, SimDuration, SimTime};

const ATTACH_DETACH: Controller = Controller::AttachDetach;
const STEP: Purpose = Purpose::new("volume/step");

impl World {
    /// The bill of the volumes that are there from the start begins.
    pub(crate) fn volumes_are_billed(&mut self) {
        for id in self.cluster.volumes.ids() {
            if self.cluster.volumes.at(id).exists {
                self.volume_is_billed(SimTime::ZERO, id);
            }
        }
    }

    fn volume_is_billed(&mut self, now: SimTime, id: VolumeId) {
        let volume = self.cluster.volumes.at(id);
        let of_template = Spec::of(&self.model).workload(volume.deployment.index()).claim_template_gib();
        let gib = volume.shared_gib().or(of_template).unwrap_or(0);
        self.bill.claimed_gib.add(now, gib);
    }

    /// The attach-detach controller will look at a volume.
    fn attach_detach_hears(&mut self, now: SimTime, id: VolumeId, calendar: &mut Calendar) {
        self.controller_hears(now, ATTACH_DETACH, id.0, calendar);
    }

    /// The controller begins: it looks at every volume, and every wait starts anew.
    pub(crate) fn attach_detach_begins(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.cluster.volumes.begin();
        if now != SimTime::ZERO {
            for id in self.cluster.volumes.ids() {
                self.attach_detach_hears(now, id, calendar);
            }
        }
    }

    /// A pod was bound, or is gone: its volume may have to move.
    pub(crate) fn volume_may_move(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if let Some(id) = self.cluster.volumes.of(pod) {
            self.attach_detach_hears(now, id, calendar);
        }
    }

    /// A Job's pod has ended: its kubelet unmounts the volume unless another pod there uses it.
    pub(crate) fn release_volume_of_finished(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let (Some(id), Some(node)) = (self.cluster.volumes.of(pod), self.cluster.pods[pod.index()].node) else {
            return;
        };
        if self.cluster.volumes.at(id).kubelet == Some(node)
            && self.cluster.volumes.at(id).pods_on(&self.cluster.pods, node).is_empty()
        {
            self.cluster.volumes.is_let_go(id);
            self.status_differs(now, node, None, calendar);
        }
        self.volume_is_released(now, pod, calendar);
    }

    /// A pod is gone: its volume is free for the next one.
    pub(crate) fn volume_is_released(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.cluster.volumes.of(pod).is_none() {
            return;
        }
        let cause = self.cluster.deployments[self.cluster.pods[pod.index()].deployment.index()].story;
        if let Some(id) = self.cluster.volumes.is_released(pod) {
            self.cluster.volumes.at_mut(id).story = cause;
            self.attach_detach_hears(now, id, calendar);
        }
    }

    /// A node is not Ready any more, or out of service: the controller sees the volumes on it with other eyes.
    pub(crate) fn volumes_of_node_change(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.cluster.volumes.is_empty() {
            for id in self.cluster.volumes.attached_to(node) {
                self.attach_detach_hears(now, id, calendar);
            }
        }
    }

    /// A worker looks at a volume. Whether it waits for an answer.
    pub(crate) fn sync_volume(&mut self, now: SimTime, id: VolumeId, calendar: &mut Calendar) -> bool {
        let nodes = &self.cluster.nodes;
        let host = |node: NodeId| {
            let state = &nodes[node.index()];
            Host { is_ready: state.ready() == Some(Ready::True), is_out_of_service: state.is_out_of_service() }
        };
        let desired = self.cluster.volumes.at(id).desired_node(&self.cluster.pods);
        let patience = self.model.parameters.volumes.unmount_wait;
        let next = self.cluster.volumes.at_mut(id).reconcile(now, desired, host, patience);
        let cause = self.cluster.volumes.at(id).story;
        match next {
            Reconciliation::Content => return false,
            Reconciliation::Tell(node) => self.order(now, ApiOp::ReportAttached(id, node), cause, calendar),
            Reconciliation::Attach(node) => self.order(now, ApiOp::AttachVolume(id, node), cause, calendar),
            Reconciliation::Detach(node, by_force) => {
                if by_force {
                    self.controller_events().record_force_detach(now, id, node);
                }
                self.order(now, ApiOp::DetachVolume(id, node), cause, calendar);
            }
            Reconciliation::Wait(node, until) => {
                self.controller_events().record_unmount_wait(now, id, node);
                if let Some((_, generation)) = self.leader(ATTACH_DETACH.component()).filter(|_| until > now) {
                    calendar.schedule(until, Event::Work(ATTACH_DETACH, id.0, generation));
                }
                return false;
            }
        }
        true
    }

    /// The attachment of a volume to a node is in the API: the CSI driver has EBS make it.
    pub(crate) fn volume_is_to_attach(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.volumes.at(id).attachment == Attachment::Detached {
            self.cluster.volumes.at_mut(id).attachment = Attachment::Attaching(node);
            let law = self.model.parameters.volumes.attach_time.clone();
            self.volume_takes(now, id, &law, VolumeStep::Attached, calendar);
        }
    }

    /// It is no more: the CSI driver has EBS end it.
    pub(crate) fn volume_is_to_detach(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.volumes.at(id).attachment == Attachment::Attached(node) {
            let volume = self.cluster.volumes.at_mut(id);
            (volume.attachment, volume.is_told) = (Attachment::Detaching(node), false);
            let law = self.model.parameters.volumes.detach_time.clone();
            self.volume_takes(now, id, &law, VolumeStep::Detached, calendar);
        }
    }

    /// A node's status says that a volume is attached: its kubelet will hear of it.
    pub(crate) fn volume_is_told(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        let volume = self.cluster.volumes.at_mut(id);
        if volume.attachment == Attachment::Attached(node) {
            volume.is_told = true;
            if self.kubelet_hears(node) {
                self.kubelet_hears_of(now, id, node, calendar);
            }
        }
    }

    /// A node's status is in the API, and with it which volumes its kubelet uses.
    pub(crate) fn volumes_in_use_are_told(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.volumes.is_empty() {
            return;
        }
        for id in self.cluster.volumes.are_told(node) {
            self.attach_detach_hears(now, id, calendar);
            if self.cluster.volumes.at(id).is_in_use(node) {
                self.kubelet_hears_of(now, id, node, calendar);
            }
        }
    }

    fn kubelet_hears_of(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        for pod in self.cluster.volumes.at(id).pods_on(&self.cluster.pods, node) {
            let heard = now + self.watch_delay(crate::engine::cluster::Watcher::Pod(pod));
            calendar.schedule(heard, Event::Pod(pod, self.cluster.pods[pod.index()].life(), PodStep::Seen));
        }
    }

    /// Whether a pod has to wait for its volume before it can start; its kubelet does what it can about it.
    pub(crate) fn lacks_volume(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) -> bool {
        let Some(id) = self.cluster.volumes.of(pod) else { return false };
        if self.cluster.volumes.at(id).desired_node(&self.cluster.pods) != Some(node) {
            self.controller_events().record_multi_attach_error(now, pod);
            return true;
        }
        if self.cluster.volumes.is_wanted(id, node) {
            let cause = self.cluster.pods[pod.index()].story;
            self.status_differs(now, node, cause, calendar);
        }
        if self.cluster.volumes.at(id).may_be_mounted(node) {
            self.cluster.volumes.at_mut(id).turns = true;
            let law = self.model.parameters.volumes.mount_time.clone();
            self.volume_takes(now, id, &law, VolumeStep::Mounted, calendar);
        }
        let volume = self.cluster.volumes.at(id);
        !volume.is_mounted || volume.turns
    }

    /// Whether a pod whose containers have stopped still has its volume mounted: its kubelet unmounts it first.
    pub(crate) fn keeps_volume(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) -> bool {
        let Some(id) = self.cluster.volumes.of(pod) else { return false };
        let is_running = |other: &PodId| self.cluster.pods[other.index()].object() == Object::Bound;
        let is_still_used = self.cluster.volumes.at(id).pods_on(&self.cluster.pods, node).iter().any(is_running);
        let volume = self.cluster.volumes.at_mut(id);
        if volume.kubelet != Some(node) || is_still_used {
            return false;
        }
        if !volume.is_mounted && !volume.turns {
            self.cluster.volumes.is_let_go(id);
            self.status_differs(now, node, None, calendar);
            return false;
        }
        if volume.is_mounted && !volume.turns {
            volume.turns = true;
            let law = self.model.parameters.volumes.unmount_time.clone();
            self.volume_takes(now, id, &law, VolumeStep::Unmounted, calendar);
        }
        true
    }

    /// Whether the volume of a pod that has found a node has to be created before it is bound: it is bound to that zone.
    pub(crate) fn creates_volume(&mut self, now: SimTime, pod: PodId, node: NodeId, calendar: &mut Calendar) -> bool {
        let Some(id) = self.cluster.volumes.of(pod) else { return false };
        let zone = self.cluster.zone_of(node);
        let volume = self.cluster.volumes.at_mut(id);
        if volume.zone.is_none() {
            volume.zone = Some(zone);
            let law = self.model.parameters.volumes.create_time.clone();
            self.volume_takes(now, id, &law, VolumeStep::Created, calendar);
        }
        !self.cluster.volumes.at(id).exists
    }

    /// Schedules a step of a volume after a time that is drawn for it.
    fn volume_takes(&mut self, now: SimTime, id: VolumeId, law: &Law, step: VolumeStep, calendar: &mut Calendar) {
        let volume = self.cluster.volumes.at_mut(id);
        let (entity, life) = (u64::from(volume.deployment.0) << 32 | u64::from(volume.ordinal), volume.life());
        let ordinal = volume.next_draw();
        let time = law.duration(&mut self.key.draw(STEP, entity, ordinal));
        let (zone, is_of_ebs) = (volume.zone, !matches!(step, VolumeStep::Mounted | VolumeStep::Unmounted));
        let delay = if is_of_ebs { self.ebs_delay(zone) } else { SimDuration::ZERO };
        calendar.schedule(now + time + delay, Event::Volume(id, life, step));
    }

    /// A volume has come a step further.
    pub(crate) fn volume(&mut self, now: SimTime, id: VolumeId, life: u32, step: VolumeStep, calendar: &mut Calendar) {
        let is_dark = self.cluster.volumes.at(id).zone.is_some_and(|zone| !self.zones.has_power(zone));
        let stuck = self.volumes_are_stuck(self.cluster.volumes.at(id).zone);
        let is_stale = self.cluster.volumes.at(id).life() != life;
        match step {
            VolumeStep::Mounted | VolumeStep::Unmounted if is_stale => {}
            VolumeStep::Mounted => {
                let volume = self.cluster.volumes.at_mut(id);
                (volume.turns, volume.is_mounted) = (false, true);
                let node = volume.kubelet;
                self.resume_pods_of_volume(now, id, node, calendar);
            }
            VolumeStep::Unmounted => {
                let node = self.cluster.volumes.at(id).kubelet;
                self.cluster.volumes.is_let_go(id);
                if let Some(node) = node {
                    self.status_differs(now, node, None, calendar);
                }
                self.resume_pods_of_volume(now, id, node, calendar);
            }
            _ if stuck.is_some() => {
                let text = || "a volume is waiting for EBS to create, attach or detach it".to_owned();
                self.metrics.timeline.record(now, Weight::Step, stuck.flatten(), EventKind::VolumeStuck, (), text);
                calendar.schedule(now + self.model.parameters.volumes.stuck_retry, Event::Volume(id, life, step));
            }
            _ if self.aws_call_fails(now, AwsCall::Volume, u64::from(id.0)).is_some() => {
                calendar.schedule(now + self.model.parameters.volumes.stuck_retry, Event::Volume(id, life, step));
            }
            _ if is_dark => {
                let law = self.model.parameters.volumes.attach_time.clone();
                self.volume_takes(now, id, &law, step, calendar);
            }
            VolumeStep::Created => self.volume_is_created(now, id, calendar),
            VolumeStep::Attached => {
                let volume = self.cluster.volumes.at_mut(id);
                if let Attachment::Attaching(node) = volume.attachment {
                    volume.attachment = Attachment::Attached(node);
                    self.attach_detach_hears(now, id, calendar);
                }
            }
            VolumeStep::Detached => {
                self.cluster.volumes.at_mut(id).attachment = Attachment::Detached;
                self.attach_detach_hears(now, id, calendar);
            }
        }
    }

    fn resume_pods_of_volume(&mut self, now: SimTime, id: VolumeId, node: Option<NodeId>, calendar: &mut Calendar) {
        for pod in node.map_or_else(Vec::new, |node| self.cluster.volumes.at(id).pods_on(&self.cluster.pods, node)) {
            self.kubelet_turns_to(now, pod, calendar);
        }
    }

    fn volume_is_created(&mut self, now: SimTime, id: VolumeId, calendar: &mut Calendar) {
        self.cluster.volumes.at_mut(id).exists = true;
        self.volume_is_billed(now, id);
        for pod in self.cluster.volumes.at(id).pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if let (Object::Pending, Some(node), cause) = (state.object(), state.node, state.story) {
                self.order(now, ApiOp::BindPod(pod, node), cause, calendar);
            }
        }
    }

    pub(crate) fn volumes_die_with(&mut self, node: NodeId) {
        self.cluster.volumes.on_kubelet_lost(node);
    }
}
