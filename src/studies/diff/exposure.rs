//! Draws the initial placements of a cluster's pods, and measures how much of each service one failure can take down.
//!
//! No event is simulated, so a placement costs about a tenth of a run.

use crate::studies::Runner;
use sim_eks::internal::{ServingPod, serving_pods};
use sim_eks::spec::{GraphService, ServiceGraph, Spec};
use sim_eks::{Model, Run};
use sim_kernel::internal::{CompactSort, SortedMap};
use sim_study::StudyError;
use std::sync::Arc;

/// A set of nodes that fail together.
#[derive(Clone, Copy, Debug)]
pub(super) enum FailureDomain {
    Node,
    SpotInstances,
    Zone,
    TwoZones,
}

impl FailureDomain {
    pub const ALL: [FailureDomain; 4] = [Self::Node, Self::SpotInstances, Self::Zone, Self::TwoZones];

    /// Returns the largest number of `pods` that one failure of this kind takes down.
    fn max_pods_lost(self, pods: &[&ServingPod]) -> usize {
        let in_fullest = |count: usize, place_of: fn(&ServingPod) -> usize| -> usize {
            let mut pods_by_place: SortedMap<usize, usize> = SortedMap::new();
            pods.iter().for_each(|pod| *pods_by_place.entry(place_of(pod)).or_default() += 1);
            let mut sizes: Vec<usize> = pods_by_place.into_values().collect();
            sizes.compact_sort();
            sizes.iter().rev().take(count).sum()
        };
        match self {
            FailureDomain::Node => in_fullest(1, |pod| pod.node as usize),
            FailureDomain::SpotInstances => pods.iter().filter(|pod| pod.is_on_spot).count(),
            FailureDomain::Zone => in_fullest(1, |pod| pod.zone.index()),
            FailureDomain::TwoZones => in_fullest(2, |pod| pod.zone.index()),
        }
    }
}

/// The worst-case impact of losing one failure domain on a service, in one pod placement.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exposure {
    /// The fraction of the service's pods that are lost.
    pub lost_fraction: f64,
    /// Whether the service loses all its pods or its quorum.
    pub is_down: bool,
}

/// The worst-case pod losses of a service: one array per replication, indexed by [`FailureDomain`].
pub(super) type Exposures = Vec<[Exposure; 4]>;

/// Returns the exposures of each service in the first `count` replications, by the service's name.
pub(super) fn draw_exposures(
    model: &Arc<Model>,
    graph: &ServiceGraph,
    count: u32,
    runner: &Runner<'_>,
) -> Result<SortedMap<String, Exposures>, StudyError> {
    let placements = runner.parallel_map(&Vec::from_iter(0..count), |&replication| {
        let mut pods_by_workload: SortedMap<usize, Vec<ServingPod>> = SortedMap::new();
        for pod in serving_pods(&Run::of_model(model, runner.options.seed, replication)) {
            pods_by_workload.entry(pod.workload).or_default().push(pod);
        }
        Ok(pods_by_workload)
    })?;
    let exposures_of = |service: &GraphService| -> Exposures {
        let (workloads, needed) = needed_pods(model, service);
        let in_placement = |pods_by_workload: &SortedMap<usize, Vec<ServingPod>>| {
            let pods: Vec<&ServingPod> = workloads.iter().filter_map(|it| pods_by_workload.get(it)).flatten().collect();
            FailureDomain::ALL.map(|domain| {
                let lost = domain.max_pods_lost(&pods);
                Exposure { lost_fraction: lost as f64 / pods.len().max(1) as f64, is_down: pods.len() - lost < needed }
            })
        };
        placements.iter().map(in_placement).collect()
    };
    let services = graph.services().iter().filter(|service| !service.is_dependency);
    Ok(services.map(|service| (service.name.clone(), exposures_of(service))).collect())
}

/// Returns the workloads whose pods keep a service up, and the number of these pods that it needs.
fn needed_pods(model: &Model, service: &GraphService) -> (Vec<usize>, usize) {
    let mut members = service.members.iter().filter(|member| **member < model.deployments.len());
    match members.find_map(|member| Spec::of(model).workload(*member).quorum()) {
        Some(quorum) => (quorum.workloads, quorum.needed as usize),
        None => (service.members.clone(), 1),
    }
}
