//! The parts of the cluster's state that the service graph's collector reads.

use super::ServiceGraphMetrics;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Node;
use crate::engine::cluster::pod::ZoneSet;
use crate::engine::cluster::pod_table::Pods;
use crate::engine::controllers::deployment::Deployment;
use crate::engine::controllers::stateful_set::StatefulSet;
use crate::engine::controllers::volumes::Volumes;
use crate::engine::metrics::recovery::FaultTimes;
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

impl ClusterState {
    /// Returns the collector of the service graph, together with the `Workloads` view that its methods need.
    pub(crate) fn service_graph_and_workloads(&mut self) -> (&mut ServiceGraphMetrics, Workloads<'_>) {
        let workloads = Workloads {
            deployments: &self.deployments,
            stateful_sets: &self.stateful_sets,
            pods: &self.pods,
            nodes: &self.nodes,
            volumes: &self.volumes,
            failed_zones: self.failed_zones,
            fault_times: self.metrics.fault_times(),
        };
        (&mut self.service_graph, workloads)
    }

    /// Returns whether a pod is the primary of a store, or is about to become it.
    pub(crate) fn is_store_primary(&self, pod: PodId) -> bool {
        let member = self.ordinal_of(pod).map(|ordinal| (self.pods[pod.index()].deployment.index(), ordinal));
        member.is_some_and(|member| self.service_graph.stores().is_primary(member))
    }

    /// Returns a pod's ordinal in its StatefulSet, or its number in any other workload.
    pub(crate) fn ordinal_of(&self, pod: PodId) -> Option<u32> {
        let state = &self.pods[pod.index()];
        let set = self.stateful_set_index(state.deployment);
        set.map_or(Some(state.number()), |index| self.stateful_sets[index].ordinal_of(pod))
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
