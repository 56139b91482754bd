//! Draws placements: where the pods, the nodes and the databases of a replication are when its incident begins.
//!
//! A placement is far cheaper to draw than an incident is to simulate. `run` and `audit` therefore draw many, and
//! `exposure` tells them which to simulate. `diff` checks whether its first few are typical.

use super::stopping_rule::is_large_cluster;
use sim_eks::plan::ZoneId;
use sim_eks::preflight::node_with_most_pods;
use sim_eks::run::{instance_zones, instances, primary_zones, serving_pods};
use sim_eks::spec::{GraphService, PodPlacement, ServingPod, Spec};
use sim_eks::{Model, Run};
use sim_kernel::{SimTime, SortedSet};
use sim_study::{ReplicableModel, StudyError};
use std::sync::Arc;

/// The number of placements that are drawn at first. They all lack a weakness with a chance of 1 in 5 for one seed in
/// 9 million, or for one in 3,000 if drawing is costly.
const FIRST_DRAWS: u32 = 72;
const FIRST_COSTLY_DRAWS: u32 = 36;
/// The most placements for a chance that is close to 1 in 10. That many tell it from 1 in 9.
const DRAWS_MAX: u32 = 18_432;
const COSTLY_DRAWS_MAX: u32 = 288;
/// The most pods and nodes in all drawn placements together, which take a few seconds.
const PLACED_OBJECTS_MAX: u32 = 400_000;

/// The placement of one replication.
pub(crate) struct Placement {
    pub pods: PodPlacement,
    /// The zone of each dependency's primary.
    pub primary_zones: Vec<Option<ZoneId>>,
    /// The number of instances in each zone.
    pub instances_by_zone: Vec<u32>,
    /// The node groups and NodePools that have an instance.
    groups_with_instances: SortedSet<usize>,
    has_spot_instances: bool,
}

/// The kinds of instance that exist in at least one placement. An incident that acts on any other kind has no effect.
pub(crate) struct InstancesInUse {
    groups: SortedSet<usize>,
    pub has_spot: bool,
}

/// Draws the placements of one model.
pub(crate) struct Drawer {
    model: Arc<Model>,
    seed: u64,
    /// The time until which a replication is simulated. It is zero unless pods move before the incident.
    until: SimTime,
    /// The number of placements to draw at first.
    pub first_count: u32,
    /// The most that are worth their time.
    pub count_max: u32,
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

impl Drawer {
    /// Prepares to draw the placements just before `incident`. The first replication shows whether they differ from those
    /// at the start of a run.
    pub fn new(model: &Arc<Model>, seed: u64, incident: SimTime) -> Result<Drawer, StudyError> {
        let until = SimTime::from_nanos(incident.min(model.end()).as_nanos().saturating_sub(1));
        let mut run = Run::of_model(model, seed, 0);
        let at_start = (serving_pods(&run), instances(&run).count());
        run.run_until(until).map_err(|stuck| StudyError::Stuck { replication: 0, stuck })?;
        let pods_move = at_start != (serving_pods(&run), instances(&run).count());
        let objects = (at_start.0.len() + at_start.1).max(1) as u32;
        let is_costly = pods_move || is_large_cluster(model);
        let first_count = if is_costly { FIRST_COSTLY_DRAWS } else { FIRST_DRAWS };
        let count_max =
            (PLACED_OBJECTS_MAX / objects).clamp(first_count, if is_costly { COSTLY_DRAWS_MAX } else { DRAWS_MAX });
        let until = if pods_move { until } else { SimTime::ZERO };
        Ok(Drawer { model: Arc::clone(model), seed, until, first_count, count_max })
    }

    /// Returns a replication with its pods in place.
    pub fn start(&self, replication: u32) -> Result<Run, StudyError> {
        let mut run = Run::of_model(&self.model, self.seed, replication);
        if self.until > SimTime::ZERO {
            run.run_until(self.until).map_err(|stuck| StudyError::Stuck { replication, stuck })?;
        }
        Ok(run)
    }

    pub fn draw(&self, replication: u32) -> Result<Placement, StudyError> {
        Ok(Placement::of(&self.start(replication)?, &self.model))
    }

    /// Returns the placements of some replications, drawn in parallel.
    pub fn draw_all(
        &self,
        replications: std::ops::Range<u32>,
        runner: &super::Runner<'_>,
    ) -> Result<Vec<Placement>, StudyError> {
        runner.parallel_map(&Vec::from_iter(replications), |replication| self.draw(*replication))
    }
}

impl Placement {
    pub fn of(run: &Run, model: &Model) -> Placement {
        let mut instances_by_zone = vec![0; model.cluster.zones.len()];
        instance_zones(run).for_each(|zone| instances_by_zone[zone.index()] += 1);
        Placement {
            pods: PodPlacement::new(Spec::of(model), &serving_pods(run)),
            primary_zones: primary_zones(run),
            instances_by_zone,
            groups_with_instances: instances(run).map(|(group, _)| group).collect(),
            has_spot_instances: instances(run).any(|(_, offering)| offering.spot),
        }
    }

    /// Returns the ordinal and the zone of each serving pod of a workload.
    pub fn zones_of(&self, workload: usize) -> impl Iterator<Item = (u32, ZoneId)> {
        self.pods.pods_of(workload).iter().map(|pod| (pod.ordinal, pod.zone))
    }

    /// Returns a pod of the service on the node that `node.stop` would select. The fault must name that pod's workload.
    pub fn busiest_node_of(&self, service: &GraphService) -> Option<ServingPod> {
        let pods = service.members.iter().map(|member| self.pods.pods_of(*member)).find(|pods| !pods.is_empty())?;
        let node = node_with_most_pods(&pods.iter().map(|pod| pod.node).collect::<Vec<_>>())?;
        pods.iter().find(|pod| pod.node == node).copied()
    }
}
