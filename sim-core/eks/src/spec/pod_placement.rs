//! Where the pods of a run are at one moment, and which services the loss of some of them would take down.

use super::{GraphService, Spec, StoreMember, StoreSpec};
use crate::plan::ZoneId;
use sim_kernel::CompactSort;

/// A serving pod of a Deployment or StatefulSet, and its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServingPod {
    /// The index of the workload.
    pub workload: usize,
    /// The pod's ordinal in its StatefulSet, or its number in its Deployment.
    pub ordinal: u32,
    /// The ID of the node.
    pub node: u32,
    /// The zone of the node.
    pub zone: ZoneId,
    /// The index of the node's group or NodePool; `None` on Fargate.
    pub node_group: Option<usize>,
    /// Whether the node is a Spot Instance.
    pub is_on_spot: bool,
}

/// The serving pods of each workload.
pub struct PodPlacement {
    pods_by_workload: Vec<Vec<ServingPod>>,
    /// For each workload, what it needs in addition to a serving pod.
    stores: Vec<Option<StoreSpec>>,
}

impl PodPlacement {
    /// Groups the serving pods of a model.
    pub fn new(spec: Spec<'_>, pods: &[ServingPod]) -> PodPlacement {
        let stores = Vec::from_iter(spec.workloads().take(spec.plan.deployments.len()).map(|it| it.store()));
        let mut pods_by_workload = vec![Vec::new(); stores.len()];
        for pod in pods.iter().filter(|pod| pod.workload < stores.len()) {
            pods_by_workload[pod.workload].push(*pod);
        }
        PodPlacement { pods_by_workload, stores }
    }

    /// Returns the serving pods of a member of the service graph.
    pub fn pods_of(&self, member: usize) -> &[ServingPod] {
        self.pods_by_workload.get(member).map_or(&[], Vec::as_slice)
    }

    /// Returns the pods that keep a service up: the voters of its quorum if it has one, and otherwise its own pods.
    pub fn pods_needed_by(&self, service: &GraphService) -> Vec<&ServingPod> {
        let quorum = service.members.iter().find_map(|member| self.stores.get(*member)?.as_ref()?.quorum.as_ref());
        let workloads = quorum.map_or(&service.members, |quorum| &quorum.workloads);
        workloads.iter().flat_map(|workload| self.pods_of(*workload)).collect()
    }

    /// Returns whether a service can go down if the pods that `is_lost` selects stop serving.
    pub fn puts_at_risk(&self, service: &GraphService, is_lost: &dyn Fn(&ServingPod) -> bool) -> bool {
        let mut running = service.members.iter().filter(|member| !self.pods_of(**member).is_empty()).peekable();
        running.peek().is_some() && running.all(|member| self.puts_workload_at_risk(*member, is_lost))
    }

    fn puts_workload_at_risk(&self, workload: usize, is_lost: &dyn Fn(&ServingPod) -> bool) -> bool {
        let Some(store) = &self.stores[workload] else { return self.pods_of(workload).iter().all(is_lost) };
        let mut members = Vec::new();
        for pod in store.workloads().into_iter().flat_map(|member| self.pods_of(member)) {
            members.push(StoreMember::new(pod.workload, pod.ordinal, Some(pod.zone), !is_lost(pod)));
        }
        members.compact_sort_by_key(|member| (member.workload, member.ordinal));
        store.may_fail(&members)
    }
}
