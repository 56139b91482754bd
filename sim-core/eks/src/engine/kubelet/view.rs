//! Read-only access to the state that the kubelet's decisions depend on.

use super::image_store::ImageKey;
use super::pod_startup::PodStartup;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::fargate::state::FargateState;
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::scheduler::state::Scheduler;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::Registry;
use sim_kernel::{RunKey, SimTime, StreamId};

const FIRST_STATUS_CHECK_OFFSET_STREAM: StreamId = StreamId::new("kubelet/status-phase");

/// A read-only view of the pods, nodes and faults, for computing a kubelet's decisions.
#[derive(Clone, Copy)]
pub(crate) struct KubeletView<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) cluster: &'a ClusterState,
    pub(super) kubelets: &'a Kubelets,
    pub(super) scheduler: &'a Scheduler,
    pub(super) fargate: &'a FargateState,
    pub(super) faults: &'a Faults,
}

impl<'a> KubeletView<'a> {
    pub(super) fn pod_startup(&self, pod: PodId) -> PodStartup<'a> {
        PodStartup { model: self.model, key: self.key, pod: &self.cluster.pods[pod.index()] }
    }

    /// Returns whether a pod's main container can start as soon as the sandbox is ready. This requires that the pod has
    /// no init containers and needs no image pull.
    pub(super) fn can_start_after_sandbox(&self, pod: PodId, node: NodeId) -> bool {
        let state = &self.cluster.pods[pod.index()];
        let start = self.model.pod_start(state.deployment);
        let main_image = (self.kubelets.images.own(state.deployment), state.revision);
        start.init_containers.is_empty()
            && !start.image.always
            && self.cluster.nodes[node.index()].has_image(main_image)
    }

    /// Returns the image that a pod needs next, and whether its pull policy is `Always`.
    pub(super) fn next_required_image(&self, pod: PodId) -> (ImageKey, bool) {
        let state = &self.cluster.pods[pod.index()];
        let (images, workload) = (&self.kubelets.images, state.deployment);
        let init = self.kubelets.image_stores.progress_of(pod).inits as usize;
        let main_image = images.own(workload);
        let init_count = self.model.pod_start(workload).init_containers.len();
        let id = if init < init_count { images.of_init(workload, init) } else { main_image };
        let revision = if id == main_image { state.revision } else { 0 };
        ((id, revision), self.model.pod_start(workload).image.always)
    }

    pub(super) fn registry_for(&self, pod: PodId, (image, _): ImageKey) -> Registry {
        self.kubelets.images.registry_for(self.model, self.cluster.pods[pod.index()].deployment, image)
    }

    /// Returns the running pods that a graceful node shutdown terminates. DaemonSet pods are excluded, because they run
    /// until the node is gone.
    pub(super) fn pods_for_graceful_shutdown(&self, node: NodeId) -> Vec<PodId> {
        let is_running = |pod: &PodId| {
            let state = &self.cluster.pods[pod.index()];
            let is_inactive =
                matches!(state.containers(), Containers::Absent | Containers::Stopping | Containers::Stopped);
            state.object() == PodObjectState::Bound && !state.is_daemon() && !is_inactive
        };
        self.cluster.nodes[node.index()].pods().iter().copied().filter(is_running).collect()
    }

    /// Returns the time of the kubelet's first periodic status check after `now`.
    pub(super) fn next_status_check_time(&self, now: SimTime, node: NodeId) -> SimTime {
        let interval = self.model.parameters.kubelet.status_update_interval;
        let phase = interval.scaled(self.key.draw(FIRST_STATUS_CHECK_OFFSET_STREAM, u64::from(node.0), 0).uniform());
        let periods = now.saturating_since(SimTime::ZERO + phase).as_nanos() / interval.as_nanos();
        SimTime::ZERO + phase + interval * (periods + 1)
    }
}
