//! The baseline: how the pods stand just before the first fault or change. Problems that exist then are not its effects.

use crate::ids::DeploymentId;
use crate::model::Model;
use crate::plan::Plan;
use crate::record::{Baseline, EventDetails, EventKind, Fact, UnschedulablePods};
use crate::world::World;
use sim_kernel::SimTime;
use std::collections::BTreeMap;

/// The pods of Deployments and StatefulSets at one moment.
#[derive(Clone, Debug)]
pub(super) struct PodCensus {
    at: SimTime,
    pods_by_zone: Vec<u32>,
    unschedulable: BTreeMap<DeploymentId, u32>,
}

/// The last instant before the first fault or change, or the end of the warm-up if there is neither.
/// `None` if the cluster does not run undisturbed for any time.
pub(super) fn baseline_time(model: &Model) -> Option<SimTime> {
    let first = model.objects.first_step(model).unwrap_or(SimTime::ZERO + model.warm_up);
    let before = first.as_nanos().checked_sub(1).map(SimTime::from_nanos);
    before.filter(|_| model.creation.is_none() && !model.modes.probes_off)
}

impl PodCensus {
    pub(super) fn of(world: &World, at: SimTime) -> PodCensus {
        let pods_by_zone = vec![0; world.plan.cluster.zones.len()];
        let mut census = PodCensus { at, pods_by_zone, unschedulable: BTreeMap::new() };
        for pod in world.cluster.pods.iter().filter(|pod| pod.is_served() && pod.is_active()) {
            match pod.node {
                Some(node) => census.pods_by_zone[world.cluster.zone_of(node).index()] += 1,
                None if pod.is_unschedulable => *census.unschedulable.entry(pod.deployment).or_default() += 1,
                None => {}
            }
        }
        census
    }

    /// The census with names in the place of ids.
    pub(super) fn named(&self, plan: &Plan, timeline: &[Fact], events: &[EventDetails]) -> Baseline {
        let zones = plan.cluster.zones.iter().zip(&self.pods_by_zone).filter(|(zone, _)| zone.in_cluster);
        let unschedulable = self.unschedulable.iter().map(|(workload, pods)| {
            let workload = plan.workload_full_name(workload.index());
            let reason = self.scheduler_reason(&workload, timeline, events);
            UnschedulablePods { workload, pods: *pods, reason }
        });
        Baseline {
            at: self.at,
            pods_by_zone: zones.map(|(zone, pods)| (zone.name.clone(), *pods)).collect(),
            unschedulable: unschedulable.collect(),
        }
    }

    /// The scheduler's latest reason for rejecting a pod of a workload before the census.
    fn scheduler_reason(&self, workload: &str, timeline: &[Fact], events: &[EventDetails]) -> Option<String> {
        let is_rejection = |details: &&EventDetails| {
            let event = &timeline[details.id as usize];
            event.first <= self.at && event.is_any(&[EventKind::PodNoRoom, EventKind::PodBoundToZone])
        };
        let own = events.iter().filter(|details| details.workload.as_deref() == Some(workload));
        own.rev().find(is_rejection)?.reason.clone()
    }
}
