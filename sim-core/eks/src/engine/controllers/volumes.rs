//! The EBS volumes that pods claim: their zone, attachment, mount and entries in node status.
//!
//! A volume is created in the zone where its pod is first scheduled (`WaitForFirstConsumer`). From then on, the pod can
//! run only in that zone. A volume is attached to one node at a time.
//!
//! The attach-detach controller detaches an unneeded volume once the node's `volumesInUse` no longer lists the volume.
//! The controller forces the detach after `maxWaitForUnmountDuration` if the node is NotReady, and immediately if the
//! node has the out-of-service taint. Follows `pkg/controller/volume/attachdetach/reconciler`.
//!
//! Each ordinal of a StatefulSet has its own volume. The pods of any other workload share one PersistentVolumeClaim, so
//! a pod has to wait while the volume is attached to another node (`Multi-Attach error`).

mod claims;

use crate::cause::Cause;
use crate::engine::cluster::pod::PodObjectState;
use crate::engine::cluster::pod_table::Pods;
use crate::ids::{NodeId, PodId, VolumeId, WorkloadId};
use crate::model::Model;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};
use std::collections::{BTreeMap, BTreeSet};

/// The `ordinal` of a volume that all pods of a workload share.
const SHARED_CLAIM_ORDINAL: u32 = u32::MAX;

/// The attachment state of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attachment {
    /// Not attached.
    Detached,
    /// Being attached to this node.
    Attaching(NodeId),
    /// Attached to this node.
    Attached(NodeId),
    /// Being detached from this node.
    Detaching(NodeId),
}

/// The attach-detach controller's decision for a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reconciliation {
    /// Do nothing for now.
    Content,
    /// Attach the volume to this node.
    Attach(NodeId),
    /// Add the volume to this node's `volumesAttached`.
    Tell(NodeId),
    /// Detach the volume from this node. The flag is `true` if the detach is forced, which means that the node's
    /// `volumesInUse` still lists the volume.
    Detach(NodeId, bool),
    /// Wait for this node to unmount the volume. The time is a deadline, after which the detach is forced if the node
    /// is NotReady.
    Wait(NodeId, SimTime),
}

/// The node state that the attach-detach controller reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeHealth {
    /// Whether the Node exists and is Ready.
    pub is_ready: bool,
    /// Whether the node is tainted out-of-service.
    pub is_out_of_service: bool,
}

/// The state of an EBS volume that pods claim.
#[derive(Clone, Debug)]
pub struct Volume {
    /// The workload whose pods claim the volume. If several workloads share the volume, this is the first of them.
    pub deployment: WorkloadId,
    /// The ordinal of the StatefulSet pod that claims the volume, or `u32::MAX` for a shared claim.
    pub ordinal: u32,
    /// The newest pod that claims the volume, if any.
    pub pod: Option<PodId>,
    /// The volume's zone, or `None` until the first pod that claims it has been scheduled.
    pub zone: Option<ZoneId>,
    /// Whether EBS has created the volume.
    pub exists: bool,
    /// The attachment state.
    pub attachment: Attachment,
    /// Whether the node's `volumesAttached` lists the volume.
    pub is_told: bool,
    /// The node whose kubelet needs the volume or has it mounted.
    pub kubelet: Option<NodeId>,
    /// Whether the kubelet is currently mounting or unmounting the volume.
    pub turns: bool,
    /// Whether the kubelet has the volume mounted.
    pub is_mounted: bool,
    /// All pods that claim the volume, oldest first.
    pods: Vec<PodId>,
    /// The volume's size in GiB, if all pods of a workload share one claim for it. `None` if the volume comes from a
    /// StatefulSet's `volumeClaimTemplates`.
    shared_claim_gib: Option<u64>,
    /// The nodes whose `volumesInUse` lists the volume. A failed node stays in this list, because it sends no status
    /// updates.
    in_use_on_nodes: Vec<NodeId>,
    /// The timeline event that explains why a pod most recently had to wait for this volume.
    pub story: Cause,
    /// The time at which the controller first tried to detach the volume.
    detach_requested_at: Option<SimTime>,
    generation: u32,
    operation_count: u32,
}

impl Volume {
    fn new(workload: WorkloadId, ordinal: u32) -> Self {
        Volume {
            deployment: workload,
            ordinal,
            pod: None,
            zone: None,
            exists: false,
            attachment: Attachment::Detached,
            is_told: false,
            kubelet: None,
            turns: false,
            is_mounted: false,
            pods: Vec::new(),
            shared_claim_gib: None,
            in_use_on_nodes: Vec::new(),
            story: None,
            detach_requested_at: None,
            generation: 0,
            operation_count: 0,
        }
    }

    /// Marks the volume as attached to `node`, mounted on it and listed in its status. Used to set up the cluster at
    /// the start of a run.
    pub fn initialize_as_mounted(&mut self, node: NodeId, zone: ZoneId) {
        self.zone = Some(zone);
        self.exists = true;
        self.attachment = Attachment::Attached(node);
        self.is_told = true;
        self.kubelet = Some(node);
        self.is_mounted = true;
        self.in_use_on_nodes = vec![node];
    }

    /// Returns the pods that claim the volume, oldest first.
    pub(super) fn pods(&self) -> &[PodId] {
        &self.pods
    }

    /// Returns the volume's size in GiB, if all pods of a workload share one claim for it. Returns `None` if the volume
    /// comes from a StatefulSet's `volumeClaimTemplates`.
    pub(crate) fn shared_claim_gib(&self) -> Option<u64> {
        self.shared_claim_gib
    }

    /// Returns the volume's generation, a counter that increases each time the kubelet releases the volume. A mount or
    /// unmount that was scheduled in an earlier generation is ignored.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Increments and returns the count of the volume's operations. The count selects the random duration of an
    /// operation, so that each operation gets a different one.
    pub fn next_draw(&mut self) -> u64 {
        self.operation_count += 1;
        u64::from(self.operation_count)
    }

    /// Returns whether a node's `volumesInUse` lists the volume.
    pub fn is_in_use(&self, node: NodeId) -> bool {
        self.in_use_on_nodes.contains(&node)
    }

    /// Returns whether a node's kubelet can mount the volume. The node's status must list the volume as both attached
    /// and in use.
    pub fn may_be_mounted(&self, node: NodeId) -> bool {
        let is_attached = self.attachment == Attachment::Attached(node) && self.is_told;
        is_attached && self.is_in_use(node) && self.kubelet == Some(node) && !self.is_mounted && !self.turns
    }

    /// Returns the attach-detach controller's next action for the volume. `desired` is the node that the volume should
    /// be attached to, if any. `health_of` looks up the state of a node.
    pub fn reconcile(
        &mut self,
        now: SimTime,
        desired: Option<NodeId>,
        health_of: impl Fn(NodeId) -> NodeHealth,
        max_unmount_wait: SimDuration,
    ) -> Reconciliation {
        match (self.attachment, desired) {
            (Attachment::Detached, Some(node)) if self.exists => Reconciliation::Attach(node),
            (Attachment::Attached(node), desired) if desired != Some(node) => {
                let deadline = *self.detach_requested_at.get_or_insert(now) + max_unmount_wait;
                let (is_in_use, health) = (self.is_in_use(node), health_of(node));
                let is_overdue = now >= deadline && !health.is_ready;
                let may_force = is_overdue || health.is_out_of_service;
                if is_in_use && !may_force {
                    Reconciliation::Wait(node, deadline)
                } else {
                    Reconciliation::Detach(node, is_in_use)
                }
            }
            (Attachment::Attached(node), _) => {
                self.detach_requested_at = None;
                if self.is_told { Reconciliation::Content } else { Reconciliation::Tell(node) }
            }
            _ => Reconciliation::Content,
        }
    }

    /// Returns the bound pods that claim the volume, with their nodes, oldest first.
    fn bound_pods(&self, pods: &Pods) -> impl Iterator<Item = (PodId, NodeId)> {
        self.pods().iter().filter_map(|pod| {
            let state = &pods[pod.index()];
            let is_bound = matches!(state.object(), PodObjectState::Bound | PodObjectState::Terminating);
            if is_bound { Some((*pod, state.node?)) } else { None }
        })
    }

    /// Returns the pods on a node that claim the volume.
    pub(super) fn claiming_pods_on(&self, pods: &Pods, node: NodeId) -> Vec<PodId> {
        self.bound_pods(pods).filter(|(_, at)| *at == node).map(|(pod, _)| pod).collect()
    }

    /// Returns the node that the volume should be attached to. The volume stays on its current node while a pod there
    /// claims it.
    pub(super) fn desired_node(&self, pods: &Pods) -> Option<NodeId> {
        let current = match self.attachment {
            Attachment::Attaching(node) | Attachment::Attached(node) => Some(node),
            Attachment::Detached | Attachment::Detaching(_) => None,
        };
        let nodes = || self.bound_pods(pods).map(|(_, node)| node);
        nodes().find(|node| Some(*node) == current).or_else(|| nodes().next())
    }

    /// Returns the name by which messages identify the volume: a StatefulSet pod's name such as `db-0`, or the
    /// workload's name for a shared claim.
    pub(super) fn name(&self, model: &Model) -> String {
        let workload = model.workload_name(self.deployment.index());
        if self.shared_claim_gib().is_some() { workload.to_owned() } else { format!("{workload}-{}", self.ordinal) }
    }
}

/// All volumes that pods claim.
#[derive(Clone, Debug, Default)]
pub struct Volumes {
    table: Vec<Volume>,
    by_pod: BTreeMap<PodId, VolumeId>,
    by_ordinal: BTreeMap<(WorkloadId, u32), VolumeId>,
    /// For each workload with a shared claim, the volume that all its pods use.
    shared_by_workload: BTreeMap<WorkloadId, VolumeId>,
    /// Changes of `volumesInUse` that kubelets have not reported yet.
    unreported_in_use_changes: BTreeSet<(NodeId, VolumeId)>,
}

impl Volumes {
    /// Returns whether there are no volumes.
    pub fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    /// Returns the ids of all volumes.
    pub fn ids(&self) -> impl Iterator<Item = VolumeId> + use<> {
        (0..self.table.len() as u32).map(VolumeId)
    }

    /// Returns a volume.
    pub fn at(&self, id: VolumeId) -> &Volume {
        &self.table[id.index()]
    }

    /// Returns a volume for modification.
    pub fn at_mut(&mut self, id: VolumeId) -> &mut Volume {
        &mut self.table[id.index()]
    }

    /// Returns the volume that a pod claims.
    pub fn of(&self, pod: PodId) -> Option<VolumeId> {
        if self.is_empty() { None } else { self.by_pod.get(&pod).copied() }
    }

    /// Assigns a volume to a new StatefulSet pod. The pod reuses the volume of its ordinal. If the ordinal has no
    /// volume yet, one is added.
    pub fn claim_for_ordinal(&mut self, workload: WorkloadId, ordinal: u32, pod: PodId) -> VolumeId {
        let id = self.get_or_create_for_ordinal(workload, ordinal);
        self.add_pod(id, pod);
        id
    }

    /// Assigns the workload's shared volume to a new pod. Does nothing if the workload has no shared volume or the pod
    /// already has a volume.
    pub(crate) fn claim_shared_volume(&mut self, workload: WorkloadId, pod: PodId) {
        if let Some(&id) = self.shared_by_workload.get(&workload)
            && self.of(pod).is_none()
        {
            self.add_pod(id, pod);
        }
    }

    fn get_or_create_for_ordinal(&mut self, workload: WorkloadId, ordinal: u32) -> VolumeId {
        *self.by_ordinal.entry((workload, ordinal)).or_insert_with(|| {
            self.table.push(Volume::new(workload, ordinal));
            VolumeId(self.table.len() as u32 - 1)
        })
    }

    fn add_pod(&mut self, id: VolumeId, pod: PodId) {
        let volume = &mut self.table[id.index()];
        volume.pod = Some(pod);
        volume.pods.push(pod);
        self.by_pod.insert(pod, id);
    }

    /// Releases the claim of a removed pod, and returns its volume.
    pub fn release_claim(&mut self, pod: PodId) -> Option<VolumeId> {
        let id = self.by_pod.remove(&pod)?;
        let volume = &mut self.table[id.index()];
        volume.pods.retain(|other| *other != pod);
        volume.pod = volume.pods.last().copied();
        Some(id)
    }

    /// Returns the zone of a pod's volume.
    pub fn zone_of(&self, pod: PodId) -> Option<ZoneId> {
        self.of(pod).and_then(|id| self.at(id).zone)
    }

    /// Records that a node's kubelet needs a volume. Returns `true` if that kubelet did not need the volume before. The
    /// kubelet must then report the volume in the node's `volumesInUse`.
    pub fn mark_needed_by_kubelet(&mut self, id: VolumeId, node: NodeId) -> bool {
        let is_new = self.table[id.index()].kubelet.replace(node) != Some(node);
        if is_new {
            self.unreported_in_use_changes.insert((node, id));
        }
        is_new
    }

    /// Records that a volume is no longer mounted, because the kubelet has unmounted it or has died. The node's next
    /// status update removes the volume from `volumesInUse`. A dead node sends no such update.
    pub fn mark_unmounted(&mut self, id: VolumeId) {
        let volume = &mut self.table[id.index()];
        volume.is_mounted = false;
        volume.turns = false;
        volume.generation += 1;
        if let Some(node) = volume.kubelet.take() {
            self.unreported_in_use_changes.insert((node, id));
        }
    }

    /// Returns the volumes that a node's kubelet needs or has mounted.
    pub fn needed_on(&self, node: NodeId) -> Vec<VolumeId> {
        self.ids().filter(|id| self.at(*id).kubelet == Some(node)).collect()
    }

    /// Returns the volumes that are attached to a node.
    pub fn attached_to(&self, node: NodeId) -> Vec<VolumeId> {
        self.ids().filter(|id| self.at(*id).attachment == Attachment::Attached(node)).collect()
    }

    /// Updates a node's `volumesInUse`, once the API server has stored the node's status. Returns the volumes that were
    /// added or removed.
    pub fn apply_volumes_in_use_update(&mut self, node: NodeId) -> Vec<VolumeId> {
        let all = (node, VolumeId(0))..=(node, VolumeId(u32::MAX));
        let changed: Vec<VolumeId> = self.unreported_in_use_changes.range(all).map(|(_, id)| *id).collect();
        for id in &changed {
            self.unreported_in_use_changes.remove(&(node, *id));
            let volume = &mut self.table[id.index()];
            volume.in_use_on_nodes.retain(|other| *other != node);
            if volume.kubelet == Some(node) {
                volume.in_use_on_nodes.push(node);
            }
        }
        changed
    }

    /// Restarts the `maxWaitForUnmountDuration` timer of every volume, as a newly elected controller manager does.
    pub fn restart_force_detach_timers(&mut self) {
        for volume in &mut self.table {
            volume.detach_requested_at = None;
        }
    }

    /// Marks all volumes on a node as unmounted, because the node's kubelet has died. The node's `volumesInUse` keeps
    /// listing the volumes.
    pub(crate) fn on_kubelet_lost(&mut self, node: NodeId) {
        for id in self.needed_on(node) {
            self.mark_unmounted(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX_UNMOUNT_WAIT: SimDuration = SimDuration::from_secs(360);
    const READY: NodeHealth = NodeHealth { is_ready: true, is_out_of_service: false };
    const NOT_READY: NodeHealth = NodeHealth { is_ready: false, is_out_of_service: false };
    const OUT_OF_SERVICE: NodeHealth = NodeHealth { is_ready: false, is_out_of_service: true };

    fn at(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    fn volume_in_use() -> (Volumes, VolumeId) {
        let mut volumes = Volumes::default();
        let id = volumes.claim_for_ordinal(WorkloadId(0), 0, PodId(5));
        volumes.at_mut(id).initialize_as_mounted(NodeId(1), ZoneId(0));
        (volumes, id)
    }

    fn reconcile(volumes: &mut Volumes, id: VolumeId, seconds: u64, health: NodeHealth) -> Reconciliation {
        volumes.at_mut(id).reconcile(at(seconds), None, |_| health, MAX_UNMOUNT_WAIT)
    }

    #[test]
    fn volume_is_detached_once_its_node_reports_the_unmount() {
        let (mut volumes, id) = volume_in_use();
        assert_eq!(reconcile(&mut volumes, id, 10, READY), Reconciliation::Wait(NodeId(1), at(370)));
        assert_eq!(
            reconcile(&mut volumes, id, 900, READY),
            Reconciliation::Wait(NodeId(1), at(370)),
            "the node is Ready"
        );
        volumes.mark_unmounted(id);
        assert_eq!(
            reconcile(&mut volumes, id, 901, READY),
            Reconciliation::Wait(NodeId(1), at(370)),
            "not reported yet"
        );
        assert_eq!(volumes.apply_volumes_in_use_update(NodeId(1)), [id]);
        assert_eq!(reconcile(&mut volumes, id, 902, READY), Reconciliation::Detach(NodeId(1), false));
    }

    #[test]
    fn volume_on_a_dead_node_is_force_detached_after_six_minutes_or_at_once_if_out_of_service() {
        let (mut volumes, id) = volume_in_use();
        volumes.mark_unmounted(id); // The node has failed, so its status never reports the unmount.
        assert_eq!(reconcile(&mut volumes, id, 10, NOT_READY), Reconciliation::Wait(NodeId(1), at(370)));
        assert_eq!(reconcile(&mut volumes, id, 369, NOT_READY), Reconciliation::Wait(NodeId(1), at(370)));
        assert_eq!(reconcile(&mut volumes, id, 370, NOT_READY), Reconciliation::Detach(NodeId(1), true));
        assert_eq!(reconcile(&mut volumes, id, 11, OUT_OF_SERVICE), Reconciliation::Detach(NodeId(1), true));
        volumes.mark_needed_by_kubelet(id, NodeId(2));
        volumes.apply_volumes_in_use_update(NodeId(2));
        assert_eq!(
            reconcile(&mut volumes, id, 369, NOT_READY),
            Reconciliation::Wait(NodeId(1), at(370)),
            "another node's report"
        );
        volumes.restart_force_detach_timers();
        assert_eq!(
            reconcile(&mut volumes, id, 400, NOT_READY),
            Reconciliation::Wait(NodeId(1), at(760)),
            "a new leader"
        );
    }

    #[test]
    fn pod_on_the_same_node_cancels_the_detach_timer() {
        let (mut volumes, id) = volume_in_use();
        reconcile(&mut volumes, id, 10, NOT_READY);
        let decision = volumes.at_mut(id).reconcile(at(20), Some(NodeId(1)), |_| READY, MAX_UNMOUNT_WAIT);
        assert_eq!(decision, Reconciliation::Content);
        assert_eq!(reconcile(&mut volumes, id, 30, NOT_READY), Reconciliation::Wait(NodeId(1), at(390)));
    }

    #[test]
    fn replacement_pod_gets_the_volume_of_its_ordinal() {
        let (mut volumes, id) = volume_in_use();
        assert_eq!(volumes.release_claim(PodId(5)), Some(id));
        assert_eq!((volumes.of(PodId(5)), volumes.at(id).pod), (None, None));
        assert_eq!(volumes.claim_for_ordinal(WorkloadId(0), 0, PodId(8)), id);
        assert_eq!(volumes.zone_of(PodId(8)), Some(ZoneId(0)));
        assert_ne!(volumes.claim_for_ordinal(WorkloadId(0), 1, PodId(9)), id);
        assert_eq!(volumes.zone_of(PodId(9)), None, "it is bound where its pod is placed first");
    }

    #[test]
    fn mount_requires_node_status_to_list_the_volume_as_attached_and_in_use() {
        let mut volumes = Volumes::default();
        let id = volumes.claim_for_ordinal(WorkloadId(0), 0, PodId(5));
        let attach =
            |volumes: &mut Volumes| volumes.at_mut(id).reconcile(at(0), Some(NodeId(1)), |_| READY, MAX_UNMOUNT_WAIT);
        assert_eq!(attach(&mut volumes), Reconciliation::Content);
        volumes.at_mut(id).exists = true;
        assert_eq!(attach(&mut volumes), Reconciliation::Attach(NodeId(1)));
        volumes.at_mut(id).attachment = Attachment::Attached(NodeId(1));
        volumes.at_mut(id).is_told = true;
        assert!(volumes.mark_needed_by_kubelet(id, NodeId(1)) && !volumes.mark_needed_by_kubelet(id, NodeId(1)));
        assert!(!volumes.at(id).may_be_mounted(NodeId(1)), "volumesInUse does not list it yet");
        volumes.apply_volumes_in_use_update(NodeId(1));
        assert!(volumes.at(id).may_be_mounted(NodeId(1)));
        volumes.at_mut(id).is_told = false;
        assert!(!volumes.at(id).may_be_mounted(NodeId(1)), "volumesAttached does not list it");
    }
}
