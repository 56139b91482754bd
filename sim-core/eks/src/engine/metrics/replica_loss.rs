//! Notifies the downtime metrics when a pod starts or stops serving, and classifies why a pod stopped.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::Pod;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::service_outages::PodLoss;
use crate::engine::network::zones::Zones;
use crate::ids::{PodId, WorkloadId};
use crate::record::ReplicaLoss;
use sim_kernel::SimTime;

impl Metrics {
    /// Updates the outage tracking of a pod's Services after the pod has started or stopped serving. Call it only
    /// after the Deployment's count of serving pods has been updated.
    pub(crate) fn on_pod_serving_changed(
        &mut self,
        cluster: &ClusterState,
        zones: &Zones,
        now: SimTime,
        pod: PodId,
        is_serving: bool,
    ) {
        let state = &cluster.pods[pod.index()];
        let loss = if is_serving { None } else { classify_replica_loss(cluster, zones, state, now) };
        self.service_outages.update(now, state.deployment, &cluster.deployments, loss);
        let (collector, workloads) = self.service_graph_and_workloads(cluster, zones);
        collector.on_serving_changed(now, pod, workloads, loss);
    }

    /// Tells a store that one of its pods has changed while it does not serve. That may trigger a failover.
    pub(crate) fn on_idle_pod_changed(
        &mut self,
        cluster: &ClusterState,
        zones: &Zones,
        now: SimTime,
        workload: WorkloadId,
    ) {
        if self.service_graph.stores().has_members_in(workload.index()) {
            let (collector, workloads) = self.service_graph_and_workloads(cluster, zones);
            collector.on_store_pod_changed(now, workload, workloads);
        }
    }

    /// Tells the service graph that a terminating pod refuses connections, although it is still an endpoint.
    #[cold]
    pub(crate) fn on_port_closed(
        &mut self,
        cluster: &ClusterState,
        zones: &Zones,
        now: SimTime,
        pod: PodId,
        generation: u32,
    ) {
        let state = &cluster.pods[pod.index()];
        let is_counted = state.generation() == generation && (state.is_service_endpoint() || !state.is_daemon());
        if is_counted && let Some(loss) = classify_replica_loss(cluster, zones, state, now) {
            let (collector, workloads) = self.service_graph_and_workloads(cluster, zones);
            collector.on_port_closed(pod, workloads, loss);
        }
    }
}

fn classify_replica_loss(cluster: &ClusterState, zones: &Zones, pod: &Pod, at: SimTime) -> Option<PodLoss> {
    let (workload, id) = (pod.deployment, pod.node?);
    let (node, deployment) = (&cluster.nodes[id.index()], &cluster.deployments[workload.index()]);
    let is_updating = match cluster.stateful_set_index(workload) {
        _ if pod.is_daemon() => pod.revision < cluster.daemon_sets[cluster.daemon_set_index(workload)].revision(),
        Some(index) => cluster.stateful_sets[index].rollout_start_time().is_some(),
        None => pod.revision < deployment.revision(),
    };
    let reason = if !node.is_running() {
        ReplicaLoss::NodeDown
    } else if pod.is_cut_off && !zones.partitioned_zones().contains(node.zone) {
        ReplicaLoss::SubnetDisrupted
    } else if pod.is_cut_off {
        ReplicaLoss::ZoneCutOff
    } else if pod.is_unresponsive {
        ReplicaLoss::Unresponsive
    } else if pod.is_active() {
        if pod.endpoint_status().answers { ReplicaLoss::NotReady } else { ReplicaLoss::Crashed }
    } else if is_updating && !pod.is_evicted && !node.is_cordoned_or_out_of_service() {
        ReplicaLoss::Replaced
    } else {
        ReplicaLoss::Deleted
    };
    let event = if reason == ReplicaLoss::Replaced { deployment.story } else { pod.story.max(node.story) };
    // A rolling update deletes the last old pod as soon as a new pod is Ready. kube-proxy adds the new endpoint
    // slightly later, and this short gap must not count as downtime.
    let is_successor =
        |other: &Pod| other.deployment == workload && other.is_ready() && other.endpoint_status().answers;
    let has_successor = reason == ReplicaLoss::Replaced
        && deployment.serving == 0
        && cluster.pods.iter().any(|other| is_successor(other) && other.is_active());
    Some(PodLoss {
        workload,
        node: id,
        zone: node.zone,
        at,
        reason,
        event: event.map(|event| event.index()),
        has_ready_replacement: has_successor,
    })
}
