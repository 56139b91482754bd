//! The parts of the cluster's state that the service graph's collector reads.

use super::ServiceGraphMetrics;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Node;
use crate::engine::cluster::pod::ZoneSet;
use crate::engine::cluster::pod_table::Pods;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::stateful_set::StatefulSet;
use crate::engine::controllers::volumes::Volumes;
use crate::engine::metrics::Metrics;
use crate::engine::metrics::recovery::FaultTimes;
use crate::engine::network::zones::Zones;
use crate::ids::{PodId, WorkloadId};

/// The workloads with their pods, nodes and volumes.
#[derive(Clone, Copy)]
pub(crate) struct Workloads<'a> {
    pub(super) deployments: &'a [Deployment],
    pub(super) stateful_sets: &'a [StatefulSet],
    pub(super) pods: &'a Pods,
    pub(super) nodes: &'a [Node],
    pub(super) volumes: &'a Volumes,
    /// The zones that have no power or are cut off.
    pub(super) failed_zones: ZoneSet,
    pub(super) fault_times: &'a FaultTimes,
}

impl Metrics {
    /// Returns the collector of the service graph, together with the `Workloads` view that its methods need.
    pub(crate) fn service_graph_and_workloads<'a>(
        &'a mut self,
        cluster: &'a ClusterState,
        zones: &Zones,
    ) -> (&'a mut ServiceGraphMetrics, Workloads<'a>) {
        let workloads = Workloads {
            deployments: &cluster.deployments,
            stateful_sets: &cluster.stateful_sets,
            pods: &cluster.pods,
            nodes: &cluster.nodes,
            volumes: &cluster.volumes,
            failed_zones: zones.failed_zones(),
            fault_times: self.cluster.fault_times(),
        };
        (&mut self.service_graph, workloads)
    }
}

impl<'a> Workloads<'a> {
    pub(super) fn stateful_set(self, workload: usize) -> Option<&'a StatefulSet> {
        let index = self.stateful_sets.binary_search_by_key(&WorkloadId(workload as u32), |set| set.deployment);
        index.ok().map(|index| &self.stateful_sets[index])
    }

    pub(super) fn is_serving(self, pod: PodId) -> bool {
        self.pods[pod.index()].endpoint_status().serving
    }
}
