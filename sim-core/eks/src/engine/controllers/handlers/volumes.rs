//! The lifecycle of a volume, driven by the attach-detach controller and the kubelet:
//!
//! ```text
//! pod first scheduled -> Created -> BindPod
//! bound -> watch event -> AttachVolume -> Attached -> ReportAttached -> the kubelet observes it --.
//!       -> the kubelet needs it -> its next node status lists it in volumesInUse -----------------'-> Mounted
//! pod stops -> Unmounted -> RemovePod; next node status: not in use -> DetachVolume -> Detached
//! node dies: no more reports -> pod removed -> 6 min, or the out-of-service taint -> forced DetachVolume
//! ```
//!
//! The time to create, attach, detach, mount or unmount a volume is random, with a separate distribution for each
//! operation. An EBS operation in a zone without power is retried until the zone recovers.

use crate::api_op::ApiOp;
use crate::engine::cluster::node::Ready;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::cluster::{ClusterState, WatchedObject};
use crate::engine::controllers::volumes::{Attachment, NodeHealth, Reconciliation};
use crate::engine::event::steps::{PodStep, VolumeStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::faults::handlers::AwsCall;
use crate::engine::faults::state::Faults;
use crate::engine::world::World;
use crate::ids::{Controller, NodeId, PodId, VolumeId};
use crate::model::Model;
use crate::record::{EventKind, Weight};
use sim_kernel::{Distribution, RunKey, SimDuration, SimTime, StreamId};

const ATTACH_DETACH_CONTROLLER: Controller = Controller::AttachDetach;
const OPERATION_TIME_STREAM: StreamId = StreamId::new("volume/step");

/// The handler that starts the operations on EBS volumes, and schedules their completion.
pub(crate) struct VolumeOperations<'a> {
    model: &'a Model,
    key: RunKey,
    faults: &'a Faults,
    cluster: &'a mut ClusterState,
}

impl World {
    #[inline]
    pub(crate) fn volume_operations(&mut self) -> VolumeOperations<'_> {
        VolumeOperations { model: &self.model, key: self.key, faults: &self.faults, cluster: &mut self.cluster }
    }

    /// Notifies the attach-detach controller that a volume needs a sync.
    fn notify_attach_detach_controller(&mut self, now: SimTime, id: VolumeId, calendar: &mut Calendar) {
        self.notify_controller(now, ATTACH_DETACH_CONTROLLER, id.0, calendar);
    }

    /// Starts the attach-detach controller on a newly elected controller manager. The controller syncs every volume,
    /// and every `maxWaitForUnmountDuration` timer starts again.
    pub(super) fn start_attach_detach_controller(&mut self, now: SimTime, calendar: &mut Calendar) {
        self.cluster.volumes.restart_force_detach_timers();
        if now != SimTime::ZERO {
            for id in self.cluster.volumes.ids() {
                self.notify_attach_detach_controller(now, id, calendar);
            }
        }
    }

    /// Triggers a sync of the volume of a pod that was just bound.
    pub(crate) fn sync_volume_of_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if let Some(id) = self.cluster.volumes.of(pod) {
            self.notify_attach_detach_controller(now, id, calendar);
        }
    }

    /// Releases a finished pod's claim on its volume. Also unmounts the volume, unless another pod on the same node
    /// uses it.
    pub(crate) fn release_volume_of_finished_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        let (Some(id), Some(node)) = (self.cluster.volumes.of(pod), self.cluster.pods[pod.index()].node) else {
            return;
        };
        if self.cluster.volumes.at(id).kubelet == Some(node)
            && self.cluster.volumes.at(id).claiming_pods_on(&self.cluster.pods, node).is_empty()
        {
            self.cluster.volumes.mark_unmounted(id);
            self.on_node_status_outdated(now, node, None, calendar);
        }
        self.release_volume_of_pod(now, pod, calendar);
    }

    /// Releases the volume of a removed pod, so that the replacement pod can use it.
    pub(crate) fn release_volume_of_pod(&mut self, now: SimTime, pod: PodId, calendar: &mut Calendar) {
        if self.cluster.volumes.of(pod).is_none() {
            return;
        }
        let cause = self.cluster.deployments[self.cluster.pods[pod.index()].deployment.index()].story;
        if let Some(id) = self.cluster.volumes.release_claim(pod) {
            self.cluster.volumes.at_mut(id).story = cause;
            self.notify_attach_detach_controller(now, id, calendar);
        }
    }

    /// Triggers a sync of the volumes on a node that became NotReady, went out of service or was deleted.
    pub(super) fn sync_volumes_on_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if !self.cluster.volumes.is_empty() {
            for id in self.cluster.volumes.attached_to(node) {
                self.notify_attach_detach_controller(now, id, calendar);
            }
        }
    }

    /// Runs the attach-detach controller's sync for one volume. Returns `true` if the sync has sent an API request.
    pub(super) fn sync_volume(&mut self, now: SimTime, id: VolumeId, calendar: &mut Calendar) -> bool {
        let nodes = &self.cluster.nodes;
        let node_health = |node: NodeId| {
            let state = &nodes[node.index()];
            NodeHealth { is_ready: state.ready() == Some(Ready::True), is_out_of_service: state.is_out_of_service() }
        };
        let desired = self.cluster.volumes.at(id).desired_node(&self.cluster.pods);
        let max_unmount_wait = self.model.parameters.volumes.unmount_wait;
        let next = self.cluster.volumes.at_mut(id).reconcile(now, desired, node_health, max_unmount_wait);
        let cause = self.cluster.volumes.at(id).story;
        match next {
            Reconciliation::Content => return false,
            Reconciliation::Tell(node) => {
                self.queue_controller_request(now, ApiOp::ReportAttached(id, node), cause, calendar)
            }
            Reconciliation::Attach(node) => {
                self.queue_controller_request(now, ApiOp::AttachVolume(id, node), cause, calendar)
            }
            Reconciliation::Detach(node, is_forced) => {
                if is_forced {
                    self.controller_event_recorder().record_force_detach(now, id, node);
                }
                self.queue_controller_request(now, ApiOp::DetachVolume(id, node), cause, calendar);
            }
            Reconciliation::Wait(node, until) => {
                self.controller_event_recorder().record_wait_for_force_detach(now, id, node);
                if until > now
                    && let Some((_, generation)) = self.api.leader(ATTACH_DETACH_CONTROLLER.component())
                {
                    calendar.schedule(until, Event::Work(ATTACH_DETACH_CONTROLLER, id.0, generation));
                }
                return false;
            }
        }
        true
    }

    /// Records that a node's `status.volumesAttached` lists the volume, once the API server has stored that status.
    /// Also notifies the node's kubelet.
    pub(super) fn on_volume_reported_attached(
        &mut self,
        now: SimTime,
        id: VolumeId,
        node: NodeId,
        calendar: &mut Calendar,
    ) {
        let volume = self.cluster.volumes.at_mut(id);
        if volume.attachment == Attachment::Attached(node) {
            volume.is_told = true;
            if self.is_kubelet_watching(node) {
                self.notify_kubelet_of_volume(now, id, node, calendar);
            }
        }
    }

    /// Updates a node's `status.volumesInUse` once the API server has stored it, and triggers a sync of each volume
    /// that was added or removed.
    pub(super) fn on_volumes_in_use_reported(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.volumes.is_empty() {
            return;
        }
        for id in self.cluster.volumes.apply_volumes_in_use_update(node) {
            self.notify_attach_detach_controller(now, id, calendar);
            if self.cluster.volumes.at(id).is_in_use(node) {
                self.notify_kubelet_of_volume(now, id, node, calendar);
            }
        }
    }

    fn notify_kubelet_of_volume(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        for pod in self.cluster.volumes.at(id).claiming_pods_on(&self.cluster.pods, node) {
            let observed_at = now + self.draw_watch_delay(WatchedObject::Pod(pod));
            calendar.schedule(observed_at, Event::Pod(pod, self.cluster.pods[pod.index()].generation(), PodStep::Seen));
        }
    }

    /// Starts or continues mounting a pod's volume, and returns whether the pod still has to wait for the mount.
    pub(crate) fn wait_for_volume_mount(
        &mut self,
        now: SimTime,
        pod: PodId,
        node: NodeId,
        calendar: &mut Calendar,
    ) -> bool {
        let Some(id) = self.cluster.volumes.of(pod) else { return false };
        if self.cluster.volumes.at(id).desired_node(&self.cluster.pods) != Some(node) {
            self.controller_event_recorder().record_multi_attach_error(now, pod);
            return true;
        }
        if self.cluster.volumes.mark_needed_by_kubelet(id, node) {
            let cause = self.cluster.pods[pod.index()].story;
            self.on_node_status_outdated(now, node, cause, calendar);
        }
        if self.cluster.volumes.at(id).may_be_mounted(node) {
            self.cluster.volumes.at_mut(id).turns = true;
            let distribution = self.model.parameters.volumes.mount_time.clone();
            self.volume_operations().schedule_step(now, id, &distribution, VolumeStep::Mounted, calendar);
        }
        let volume = self.cluster.volumes.at(id);
        !volume.is_mounted || volume.turns
    }

    /// Starts or continues unmounting a stopped pod's volume, and returns whether the kubelet still has to wait for the
    /// unmount.
    pub(crate) fn wait_for_volume_unmount(
        &mut self,
        now: SimTime,
        pod: PodId,
        node: NodeId,
        calendar: &mut Calendar,
    ) -> bool {
        let Some(id) = self.cluster.volumes.of(pod) else { return false };
        let is_bound = |other: &PodId| self.cluster.pods[other.index()].object() == PodObjectState::Bound;
        let is_still_used = self.cluster.volumes.at(id).claiming_pods_on(&self.cluster.pods, node).iter().any(is_bound);
        let volume = self.cluster.volumes.at_mut(id);
        if volume.kubelet != Some(node) || is_still_used {
            return false;
        }
        if !volume.is_mounted && !volume.turns {
            self.cluster.volumes.mark_unmounted(id);
            self.on_node_status_outdated(now, node, None, calendar);
            return false;
        }
        if volume.is_mounted && !volume.turns {
            volume.turns = true;
            let distribution = self.model.parameters.volumes.unmount_time.clone();
            self.volume_operations().schedule_step(now, id, &distribution, VolumeStep::Unmounted, calendar);
        }
        true
    }

    /// Completes a volume operation. An EBS operation is retried instead if EBS or the volume's zone is down, or if the
    /// AWS call fails.
    pub(crate) fn handle_volume_event(
        &mut self,
        now: SimTime,
        id: VolumeId,
        generation: u32,
        step: VolumeStep,
        calendar: &mut Calendar,
    ) {
        let is_zone_down = self.cluster.volumes.at(id).zone.is_some_and(|zone| !self.zones.has_power(zone));
        let outage = self.ebs_outage_cause(self.cluster.volumes.at(id).zone);
        let is_stale = self.cluster.volumes.at(id).generation() != generation;
        match step {
            VolumeStep::Mounted | VolumeStep::Unmounted if is_stale => {}
            VolumeStep::Mounted => {
                let volume = self.cluster.volumes.at_mut(id);
                volume.turns = false;
                volume.is_mounted = true;
                let node = volume.kubelet;
                self.sync_pods_using_volume(now, id, node, calendar);
            }
            VolumeStep::Unmounted => {
                let node = self.cluster.volumes.at(id).kubelet;
                self.cluster.volumes.mark_unmounted(id);
                if let Some(node) = node {
                    self.on_node_status_outdated(now, node, None, calendar);
                }
                self.sync_pods_using_volume(now, id, node, calendar);
            }
            _ if outage.is_some() => {
                let text = || "a volume is waiting for EBS to create, attach or detach it".to_owned();
                self.metrics.timeline.record(now, Weight::Step, outage.flatten(), EventKind::VolumeStuck, (), text);
                calendar.schedule(now + self.model.parameters.volumes.stuck_retry, Event::Volume(id, generation, step));
            }
            _ if self.draw_aws_error(now, AwsCall::VolumeOperation, u64::from(id.0)).is_some() => {
                calendar.schedule(now + self.model.parameters.volumes.stuck_retry, Event::Volume(id, generation, step));
            }
            _ if is_zone_down => {
                let distribution = self.model.parameters.volumes.attach_time.clone();
                self.volume_operations().schedule_step(now, id, &distribution, step, calendar);
            }
            VolumeStep::Created => self.on_volume_created(now, id, calendar),
            VolumeStep::Attached => {
                let volume = self.cluster.volumes.at_mut(id);
                if let Attachment::Attaching(node) = volume.attachment {
                    volume.attachment = Attachment::Attached(node);
                    self.notify_attach_detach_controller(now, id, calendar);
                }
            }
            VolumeStep::Detached => {
                self.cluster.volumes.at_mut(id).attachment = Attachment::Detached;
                self.notify_attach_detach_controller(now, id, calendar);
            }
        }
    }

    fn sync_pods_using_volume(&mut self, now: SimTime, id: VolumeId, node: Option<NodeId>, calendar: &mut Calendar) {
        let Some(node) = node else { return };
        for pod in self.cluster.volumes.at(id).claiming_pods_on(&self.cluster.pods, node) {
            self.sync_pod(now, pod, calendar);
        }
    }

    /// Starts billing a new volume, and binds the pods that were waiting for it to the nodes chosen for them.
    fn on_volume_created(&mut self, now: SimTime, id: VolumeId, calendar: &mut Calendar) {
        self.cluster.volumes.at_mut(id).exists = true;
        self.billing().start_volume(now, id);
        for pod in self.cluster.volumes.at(id).pods().to_vec() {
            let state = &self.cluster.pods[pod.index()];
            if state.object() == PodObjectState::Pending
                && let Some(node) = state.node
            {
                self.queue_controller_request(now, ApiOp::BindPod(pod, node), state.story, calendar);
            }
        }
    }
}

impl VolumeOperations<'_> {
    /// Starts the EBS attach operation, once the API server has stored the VolumeAttachment.
    pub(super) fn on_attach_requested(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.volumes.at(id).attachment == Attachment::Detached {
            self.cluster.volumes.at_mut(id).attachment = Attachment::Attaching(node);
            let distribution = self.model.parameters.volumes.attach_time.clone();
            self.schedule_step(now, id, &distribution, VolumeStep::Attached, calendar);
        }
    }

    /// Starts the EBS detach operation, once the API server has deleted the VolumeAttachment.
    pub(super) fn on_detach_requested(&mut self, now: SimTime, id: VolumeId, node: NodeId, calendar: &mut Calendar) {
        if self.cluster.volumes.at(id).attachment == Attachment::Attached(node) {
            let volume = self.cluster.volumes.at_mut(id);
            volume.attachment = Attachment::Detaching(node);
            volume.is_told = false;
            let distribution = self.model.parameters.volumes.detach_time.clone();
            self.schedule_step(now, id, &distribution, VolumeStep::Detached, calendar);
        }
    }

    /// Starts creating a pod's volume in the zone of the node that the scheduler has chosen, unless the volume already
    /// has a zone. Returns `true` if the pod cannot be bound yet because the volume does not exist.
    pub(crate) fn wait_for_provisioning(
        &mut self,
        now: SimTime,
        pod: PodId,
        node: NodeId,
        calendar: &mut Calendar,
    ) -> bool {
        let Some(id) = self.cluster.volumes.of(pod) else { return false };
        let zone = self.cluster.zone_of(node);
        let volume = self.cluster.volumes.at_mut(id);
        if volume.zone.is_none() {
            volume.zone = Some(zone);
            let distribution = self.model.parameters.volumes.create_time.clone();
            self.schedule_step(now, id, &distribution, VolumeStep::Created, calendar);
        }
        !self.cluster.volumes.at(id).exists
    }

    /// Schedules the completion of a volume operation, such as an attach or a mount, after a duration drawn from
    /// `distribution`.
    fn schedule_step(
        &mut self,
        now: SimTime,
        id: VolumeId,
        distribution: &Distribution,
        step: VolumeStep,
        calendar: &mut Calendar,
    ) {
        let volume = self.cluster.volumes.at_mut(id);
        let entity = u64::from(volume.deployment.0) << 32 | u64::from(volume.ordinal);
        let generation = volume.generation();
        let ordinal = volume.next_draw();
        let time = distribution.duration(&mut self.key.draw(OPERATION_TIME_STREAM, entity, ordinal));
        let is_ebs_operation = !matches!(step, VolumeStep::Mounted | VolumeStep::Unmounted);
        let delay = if is_ebs_operation { self.faults.ebs_delay(volume.zone) } else { SimDuration::ZERO };
        calendar.schedule(now + time + delay, Event::Volume(id, generation, step));
    }
}
