//! Draws placements of a cluster's pods, and finds the services that the loss of some pods would take down.
//!
//! A placement is far cheaper to draw than an incident is to simulate. The audit therefore checks many placements, and
//! simulates incidents in those where a service could go down. A diff checks whether its first few are typical.

use super::INCIDENT_DELAY;
use crate::runs::Runner;
use sim_eks::plan::ZoneId;
use sim_eks::preflight::node_with_most_pods;
use sim_eks::run::{ServingPod, instances, serving_pods_with_ordinals};
use sim_eks::spec::{GraphService, Spec, StoreMember, StoreSpec};
use sim_eks::{Model, Run};
use sim_kernel::{CompactSort, SimTime, SortedSet};
use sim_study::{ReplicableModel, StudyError};
use std::sync::Arc;

/// The serving pods of one replication, just before the incident.
pub(crate) struct Placement {
    pods_by_workload: Vec<Vec<ServingPod>>,
    /// The ordinals of those pods, in the same order.
    ordinals_by_workload: Vec<Vec<u32>>,
    /// For each workload, what it needs in addition to a serving pod.
    stores: Vec<Option<StoreSpec>>,
    /// The node groups and NodePools that have an instance.
    groups_with_instances: SortedSet<usize>,
    has_spot_instances: bool,
}

/// The kinds of instance that exist in at least one placement. An incident that acts on any other kind has no effect.
pub(crate) struct InstancesInUse {
    groups: SortedSet<usize>,
    pub has_spot: bool,
}

impl InstancesInUse {
    pub fn of(placements: &[Placement]) -> InstancesInUse {
        InstancesInUse {
            groups: placements.iter().flat_map(|it| it.groups_with_instances.iter().copied()).collect(),
            has_spot: placements.iter().any(|it| it.has_spot_instances),
        }
    }

    pub fn has_group(&self, group: usize) -> bool {
        self.groups.contains(&group)
    }
}

/// Returns the placements of the first `count` replications.
pub(crate) fn draw_placements(
    model: &Arc<Model>,
    count: u32,
    runner: &Runner<'_>,
) -> Result<Vec<Placement>, StudyError> {
    runner.parallel_map(&Vec::from_iter(0..count), |&replication| {
        Placement::draw(model, runner.options.seed, replication)
    })
}

impl Placement {
    pub fn draw(model: &Arc<Model>, seed: u64, replication: u32) -> Result<Placement, StudyError> {
        let workloads = Spec::of(model).workloads().take(model.deployments.len());
        let stores: Vec<Option<StoreSpec>> = workloads.map(|workload| workload.store()).collect();
        let mut run = Run::of_model(model, seed, replication);
        let until = SimTime::ZERO + model.warm_up + INCIDENT_DELAY;
        run.run_until(until.min(model.end())).map_err(|stuck| StudyError::Stuck { replication, stuck })?;
        let mut pods_by_workload = vec![Vec::new(); stores.len()];
        let mut ordinals_by_workload = vec![Vec::new(); stores.len()];
        for (pod, ordinal) in
            serving_pods_with_ordinals(&run).into_iter().filter(|(pod, _)| pod.workload < stores.len())
        {
            pods_by_workload[pod.workload].push(pod);
            ordinals_by_workload[pod.workload].push(ordinal);
        }
        Ok(Placement {
            pods_by_workload,
            ordinals_by_workload,
            stores,
            groups_with_instances: instances(&run).map(|(group, _)| group).collect(),
            has_spot_instances: instances(&run).any(|(_, offering)| offering.spot),
        })
    }

    /// Returns the ordinal and the zone of each serving pod of a workload.
    pub fn zones_of(&self, workload: usize) -> impl Iterator<Item = (u32, ZoneId)> {
        self.ordinals_by_workload[workload]
            .iter()
            .zip(self.pods_of(workload))
            .map(|(ordinal, pod)| (*ordinal, pod.zone))
    }

    /// Returns a pod of the service on the node that `node.stop` would select. The fault must name that pod's workload.
    pub fn busiest_node_of(&self, service: &GraphService) -> Option<ServingPod> {
        let pods = service.members.iter().map(|member| self.pods_of(*member)).find(|pods| !pods.is_empty())?;
        let node = node_with_most_pods(&pods.iter().map(|pod| pod.node).collect::<Vec<_>>())?;
        pods.iter().find(|pod| pod.node == node).copied()
    }

    /// Returns whether a service can go down if the pods that `is_lost` selects stop serving.
    pub fn puts_at_risk(&self, service: &GraphService, is_lost: &dyn Fn(&ServingPod) -> bool) -> bool {
        let mut running = service.members.iter().filter(|member| !self.pods_of(**member).is_empty()).peekable();
        running.peek().is_some() && running.all(|member| self.puts_workload_at_risk(*member, is_lost))
    }

    /// Returns the pods that keep a service up: the voters of its quorum if it has one, and otherwise its own pods.
    pub(super) fn pods_needed_by(&self, service: &GraphService) -> Vec<&ServingPod> {
        let quorum = service.members.iter().find_map(|member| self.stores.get(*member)?.as_ref()?.quorum.as_ref());
        let workloads = quorum.map_or(&service.members, |quorum| &quorum.workloads);
        workloads.iter().flat_map(|workload| self.pods_of(*workload)).collect()
    }

    fn puts_workload_at_risk(&self, workload: usize, is_lost: &dyn Fn(&ServingPod) -> bool) -> bool {
        let Some(store) = &self.stores[workload] else { return self.pods_of(workload).iter().all(is_lost) };
        let ordinals_of = |member| self.ordinals_by_workload.get::<usize>(member).into_iter().flatten();
        let pods =
            store.workloads().into_iter().flat_map(|member| self.pods_of(member).iter().zip(ordinals_of(member)));
        let mut members: Vec<StoreMember> = pods
            .map(|(pod, ordinal)| StoreMember::new(pod.workload, *ordinal, Some(pod.zone), !is_lost(pod)))
            .collect();
        members.compact_sort_by_key(|member| (member.workload, member.ordinal));
        store.may_fail(&members)
    }

    fn pods_of(&self, member: usize) -> &[ServingPod] {
        self.pods_by_workload.get(member).map_or(&[], Vec::as_slice)
    }
}
