//! The combined effect of the active faults on a pod, a node, a volume or a load balancer.

use super::state::{ActiveFault, Faults};
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Pod, PodObjectState};
use crate::engine::network::pod_link_quality::PodLink;
use crate::fault::{Effect, Target};
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::ZoneId;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use sim_traffic::Impairment;

const PROBE_PACKET_LOSS_STREAM: StreamId = StreamId::new("disturbance/probe");

/// The upper limit on the product of several faults' slowdown factors.
const MAX_SLOWDOWN_FACTOR: f64 = 1e6;

impl Faults {
    /// Returns the active faults on a node's network, CPU, memory or disk.
    pub(super) fn affecting_node(&self, node: NodeId) -> impl Iterator<Item = &ActiveFault> {
        self.active().filter(move |fault| fault.impairs_node(node))
    }

    /// Returns the active faults that affect a pod, the pod's volume, or the network, CPU, memory or disk of the pod's
    /// node.
    pub(crate) fn affecting_pod<'a>(
        &'a self,
        cluster: &'a ClusterState,
        pod: PodId,
    ) -> impl Iterator<Item = &'a ActiveFault> {
        self.active().filter(move |fault| fault.affects_pod(&cluster.pods[pod.index()], cluster.volumes.of(pod)))
    }

    /// Returns the timeline event of the fault that pushes a node's free disk space below the eviction threshold, if
    /// any.
    pub(crate) fn disk_pressure_cause(&self, node: NodeId, threshold: f64) -> Option<Cause> {
        let fills_disk = |effect: &Effect| matches!(effect, Effect::FillDisk(used) if used + threshold > 1.0);
        self.affecting_node(node).find(|fault| fills_disk(&fault.effect)).map(|fault| fault.cause)
    }

    /// Returns whether a fault has stopped the load balancer controllers. Load balancer targets are then not updated.
    pub(crate) fn is_lb_controller_stopped(&self) -> bool {
        self.find(Target::LoadBalancerController, Effect::Stop).is_some()
    }

    pub(crate) fn health_check_error_rate(&self) -> f64 {
        self.error_rate(Target::LoadBalancerHealthChecks)
    }

    /// Returns the combined slowdown and error rate that the active faults impose on the application requests that a
    /// workload serves.
    pub(crate) fn workload_impairment(&self, workload: usize) -> Impairment {
        self.with_target(Target::Workload(workload)).fold(Impairment::NONE, |sum, fault| match fault.effect {
            Effect::DegradeRequests { slowdown, errors, .. } => Impairment {
                slowdown: (sum.slowdown * slowdown).min(MAX_SLOWDOWN_FACTOR),
                errors: 1.0 - (1.0 - sum.errors) * (1.0 - errors),
            },
            _ => sum,
        })
    }

    /// Returns the active fault that makes the public image registries unreachable, if any.
    pub(crate) fn registry_outage(&self) -> Option<&ActiveFault> {
        self.active().find(|fault| matches!(fault.target, Target::ImageRegistries | Target::UpstreamDns))
    }

    /// Returns a pod's priority, which is the priority that its workload had when the pod was created.
    pub(crate) fn pod_priority(&self, model: &Model, pod: &Pod) -> i32 {
        let changed = self
            .priority_changes
            .iter()
            .rfind(|(since, workload, _)| *workload == pod.deployment && *since < pod.created);
        changed.map_or_else(|| model.priority(pod.deployment.index()), |(.., priority)| *priority)
    }

    /// Returns the combined delay and packet loss that the active faults add to a pod's network link.
    pub(crate) fn pod_link(&self, cluster: &ClusterState, pod: PodId) -> PodLink {
        self.affecting_pod(cluster, pod).fold(PodLink::default(), add_fault_to_link)
    }

    /// Returns the delay that network faults add to a kubelet probe, for the TCP handshake and the request together.
    /// Returns `None` if the probe gets no response.
    pub(crate) fn draw_probe_network_delay(
        &self,
        model: &Model,
        key: RunKey,
        cluster: &ClusterState,
        now: SimTime,
        pod: PodId,
    ) -> Option<SimDuration> {
        // The kubelet probes from the pod's own node, so neither a fault on that node nor a partition affects it.
        let affects_probe = |fault: &&ActiveFault| fault.nodes.is_empty() && fault.effect != Effect::Partition;
        let link = self.affecting_pod(cluster, pod).filter(affects_probe).fold(PodLink::default(), add_fault_to_link);
        let mut draw = key.draw(PROBE_PACKET_LOSS_STREAM, cluster.pods[pod.index()].entity(), now.as_nanos());
        let handshake_delay = link.draw_extra_round_trip_time(model.parameters.connection.syn_retry, &mut draw)?;
        Some(handshake_delay + link.draw_extra_round_trip_time(model.parameters.network.rto_min, &mut draw)?)
    }

    /// Returns whether a fault isolates a node from the network.
    pub(crate) fn is_node_isolated(&self, node: NodeId) -> bool {
        self.affecting_node(node).any(ActiveFault::isolates_nodes)
    }

    /// Returns the latest active fault that partitions nodes.
    pub(crate) fn latest_node_partition(&self) -> Option<&ActiveFault> {
        self.active().rfind(|fault| fault.isolates_nodes())
    }

    /// Returns the delay that faults add to each EBS operation in a zone.
    pub(crate) fn ebs_delay(&self, zone: Option<ZoneId>) -> SimDuration {
        let in_zone = zone.map_or(SimDuration::ZERO, |zone| self.added_delay(Target::Ebs(Some(zone))));
        self.added_delay(Target::Ebs(None)) + in_zone
    }

    /// Returns whether a pod is blocked on the I/O of its volume.
    pub(crate) fn is_pod_blocked_on_volume(&self, cluster: &ClusterState, pod: PodId) -> bool {
        self.affecting_pod(cluster, pod).any(|fault| fault.effect == Effect::StallDisk)
    }
}

impl ActiveFault {
    /// Returns the bound pods that the fault affects.
    pub(super) fn affected_pods(&self, cluster: &ClusterState) -> Vec<PodId> {
        let all = (0..).map(PodId).zip(cluster.pods.iter());
        let bound = all.filter(|(_, pod)| matches!(pod.object(), PodObjectState::Bound | PodObjectState::Terminating));
        bound.filter(|(id, pod)| self.affects_pod(pod, cluster.volumes.of(*id))).map(|(id, _)| id).collect()
    }
}

/// Returns `link` with the effect of `fault` added.
pub(crate) fn add_fault_to_link(link: PodLink, fault: &ActiveFault) -> PodLink {
    match fault.effect {
        Effect::Delay(delay) => link.with_added_delay(delay),
        Effect::PacketLoss(loss) => link.with_added_loss(loss),
        Effect::Partition => link.with_added_loss(1.0),
        _ => link,
    }
}
