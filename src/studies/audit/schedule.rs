//! Chooses the runs of an audit.
//!
//! Each case is simulated with a few pod placements, to find the problems that do not depend on placement. Those that
//! disrupt pods are then screened in more, because pod placement, control plane placement and timing all matter. A service is
//! *at risk* in a run that removes its last pod, quorum or primary. More placements are added until each vulnerable
//! service has been at risk in two runs, and each zone has had such a run. `runs::exposure` adds the runs for any
//! risk that these lack. Of the other nodes, the most exposed one of each node group is tested. An incident that acts on no node in any placement, such as the upgrade
//! of an empty NodePool, gets no runs.
//!
//! # Number of runs
//!
//! An audit draws at least 36 placements. It skips the upgrade and loss of a group that
//! never has a node, and the Spot wave without Spot nodes.
//!
//! An incident runs in this many placements:
//!
//! - At first: 3, and more until each service that would lose its last pod, quorum or primary has done so twice, and
//!   each zone has had such a service.
//! - If it can decide the verdict and disrupted a pod; consolidation and the Spot wave: 12, or 18 if the audit is about
//!   to pass. Node failures and restarts are exempt, because the zone outage and the rollout do the same and more.
//! - With harm that is no miss yet: at least 36. Up to 72 while more than 1 in 10 has harm, and 144 with 1 in 6. Only
//!   18 if it cannot decide, or if its cause already makes that service miss.
//! - With one unexplained harm, an outage of 75 % of its limit, or a zone's failure that takes down a service with pods
//!   elsewhere and another finding: up to 18.
//!
//! Harm that occurs whenever a service loses its last pod, quorum or primary needs no more runs, because the placements
//! give its chance.
//!
//! All rollouts first run together, and those that show harm run again alone. From 40 nodes, so do the failures of up
//! to 10 nodes, which can add 90 s to a downtime within its limit. A pair with `no-new-nodes` or `controller-outage`
//! then starts in one placement.

use super::survey::Cluster;
use crate::StoppingRule;
use crate::runs::exposure::{Loss, Risk, RunId, next_run};
use crate::runs::placement::{InstancesInUse, Placement};
use crate::studies::shared::cluster_incidents::{
    Event, Incident, Kind, Scope, groups_with_nodes, node_failure_in, node_failure_of, rollout_of, running_workloads,
};
use scenarios::audience::is_application;
use sim_eks::plan::ZoneId;
use sim_eks::spec::ServingPod;
use sim_kernel::{SortedMap, SortedSet};

/// The number of placements in which every case is simulated.
pub(super) const FIRST_PLACEMENTS: u32 = 3;
/// The number of placements in which the incidents that disrupt pods are screened. Harm with a chance of 1 in 3 shows
/// in more than 99 audits of 100. An audit that is about to pass screens all its placements.
pub(super) const SCREENED_PLACEMENTS: u32 = 12;
/// A cluster with at least this many nodes is assumed to have similar spare capacity in all pod placements.
const LARGE_CLUSTER_NODES_MIN: u32 = 40;
/// The number of runs to simulate in which a given service loses its last pod, quorum or primary.
const RUNS_AT_RISK_PER_SERVICE: u32 = 2;

/// A single incident, or a pair of incidents.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub first: Incident,
    pub second: Option<Incident>,
}

/// One run of a case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PlannedRun {
    /// The index of the case.
    pub case: usize,
    /// The `--set` arguments of the case and its target.
    pub sets: Vec<String>,
    /// The zone of a fault with `zone=every`.
    pub zone: Option<ZoneId>,
    pub replication: u32,
    /// The services that lose their last pod, quorum or primary, each with a workload that has a pod on the lost node.
    pub at_risk: Vec<(usize, usize)>,
}

/// The runs of one case.
pub(super) struct Schedule {
    pub runs: Vec<PlannedRun>,
    /// For each service index, the placements in which the service loses its last pod, quorum or primary. Services that
    /// never do have no entry.
    pub exposure: SortedMap<usize, SortedSet<u32>>,
}

impl Case {
    /// Returns each incident alone, followed by the pairs.
    pub fn all(incidents: &[Incident]) -> Vec<Case> {
        let singles = incidents.iter().map(|first| Case { first: first.clone(), second: None });
        let pairs = incidents.iter().flat_map(|first| {
            let seconds = incidents.iter().filter(|second| first.pairs_with(second));
            seconds.map(|second| Case { first: first.clone(), second: Some(second.clone()) })
        });
        singles.chain(pairs).collect()
    }

    pub fn incidents(&self) -> impl Iterator<Item = &Incident> {
        std::iter::once(&self.first).chain(&self.second)
    }

    /// Returns whether the case is listed after the single incidents, and counts toward the verdict only on request.
    pub fn is_secondary(&self) -> bool {
        self.second.is_some() || self.first.kind == Kind::CorrelatedFailure
    }

    /// Returns whether both cases have the same incidents. They may belong to different versions of a cluster.
    pub fn is_same_as(&self, other: &Case) -> bool {
        self.incidents().map(|it| &it.name).eq(other.incidents().map(|it| &it.name))
    }

    /// Returns whether the case needs more than the first placements. `has_disrupted` tells whether those have.
    pub fn needs_screening(&self, has_disrupted: bool) -> bool {
        match self.first.event {
            // The zone outage loses the same nodes and more, and the rollout restarts the same pods.
            Event::NodeFailure | Event::Restart => false,
            // Whether these disrupt any pod depends on the placement.
            Event::Consolidation | Event::SpotWave => true,
            _ => has_disrupted,
        }
    }

    /// Returns whether [`Case::sets`] lacks the node or workload to act on.
    pub fn needs_target(&self) -> bool {
        matches!(self.first.scope, Scope::Node | Scope::Rollout) || self.first.uses_up_margin()
    }

    /// Returns whether the case can have an effect on the nodes of `scope`, which is false if there are none.
    pub fn can_affect(&self, scope: Scope, in_use: &InstancesInUse) -> bool {
        let has_nodes = match scope {
            Scope::NodeGroup(group) | Scope::Drain(group) => in_use.has_group(group),
            Scope::Spot => in_use.has_spot,
            Scope::Cluster | Scope::Node | Scope::Zone | Scope::NatGateway | Scope::Rollout => true,
        };
        // The peak load starts with other nodes than the placements have.
        has_nodes || self.incidents().any(Incident::is_peak_load)
    }

    pub fn sets(&self) -> Vec<String> {
        self.incidents().flat_map(|incident| incident.sets.clone()).collect()
    }

    pub fn sets_with(&self, target: String) -> Vec<String> {
        std::iter::once(target).chain(self.sets()).collect()
    }

    /// Returns a noun phrase, such as `a zone outage with no new nodes`.
    pub fn title(&self) -> String {
        self.incidents().map(|incident| incident.title.as_str()).collect::<Vec<_>>().join(" with ")
    }
}

impl PlannedRun {
    /// Returns the first run without an incident.
    pub fn at_rest() -> PlannedRun {
        PlannedRun { case: 0, sets: Vec::new(), zone: None, replication: 0, at_risk: Vec::new() }
    }

    /// Returns the first run of the first incident with `event`, or else that without an incident.
    pub fn first_of(event: Event, cluster: &Cluster) -> PlannedRun {
        let case = cluster.cases.iter().position(|case| case.first.event == event).unwrap_or(0);
        PlannedRun { case, sets: cluster.cases[case].sets(), ..PlannedRun::at_rest() }
    }

    /// Returns what tells this run from all others.
    pub fn identity(&self) -> (usize, &[String], Option<ZoneId>, u32) {
        (self.case, &self.sets, self.zone, self.replication)
    }

    /// Returns whether two runs belong to the same `ekssim run` command.
    pub fn has_same_command(&self, other: &PlannedRun) -> bool {
        self.case == other.case && self.sets == other.sets
    }

    /// Returns the workload that `node.stop` must name to select the lost node, if `service` is in `at_risk`.
    pub fn workload_at_risk(&self, service: usize) -> Option<usize> {
        self.at_risk.iter().find(|(at_risk, _)| *at_risk == service).map(|(_, workload)| *workload)
    }
}

impl Schedule {
    /// Chooses the runs of the case at `index`. It runs in the first `screened` placements. No run is left out of the first
    /// `exhaustive` ones.
    pub fn of(
        cluster: &Cluster,
        index: usize,
        placements: &[Placement],
        screened: u32,
        exhaustive: Option<u32>,
    ) -> Schedule {
        let is_exhaustive = exhaustive.is_some();
        let mut schedule = Schedule { runs: Vec::new(), exposure: SortedMap::new() };
        let mut simulated: SortedMap<usize, u32> = SortedMap::new();
        let mut zones_with_risk: SortedSet<Option<ZoneId>> = SortedSet::new();
        // The runs of the two single incidents already cover the control plane's placements. The pair differs from
        // those runs only in that no new nodes can launch.
        let lacks_new_nodes = cluster.cases[index].second.is_some();
        let is_large = cluster.node_count() >= LARGE_CLUSTER_NODES_MIN;
        let first_placements = if lacks_new_nodes && is_large && screened <= FIRST_PLACEMENTS { 1 } else { screened };
        let in_use = InstancesInUse::of(placements);
        let can_affect = |scope| is_exhaustive || cluster.cases[index].can_affect(scope, &in_use);
        let (mut others, mut losses) = (SortedMap::<RunId, PlannedRun>::new(), Vec::new());
        for (replication, placement) in (0..).zip(placements) {
            let runs = possible_runs(cluster, index, (replication, placement), &can_affect);
            losses.push(Vec::from_iter(runs.iter().map(|(run, _)| loss_in(run, placement, cluster))));
            for (failure, (run, is_targeted)) in runs.into_iter().enumerate() {
                for (service, _) in &run.at_risk {
                    schedule.exposure.entry(*service).or_default().insert(replication);
                }
                let is_new = |(service, _): &(usize, usize)| {
                    simulated.get(service).is_none_or(|count| *count < RUNS_AT_RISK_PER_SERVICE)
                };
                // The zones are not alike: one may have the only NAT gateway, or the only nodes that fit.
                let is_new_zone = !run.at_risk.is_empty() && zones_with_risk.insert(run.zone);
                let is_first = replication < first_placements && !is_targeted || Some(replication) < exhaustive;
                if is_first || replication < StoppingRule::FIRST && (is_new_zone || run.at_risk.iter().any(is_new)) {
                    run.at_risk.iter().for_each(|(service, _)| *simulated.entry(*service).or_default() += 1);
                    schedule.runs.push(run);
                } else {
                    others.insert((replication, failure), run);
                }
            }
        }
        let risks = if cluster.cases[index].is_secondary() { Vec::new() } else { Risk::all(&losses) };
        while let Some(id) = next_run(&risks, placements.len() as u32, &|id| !others.contains_key(&id)) {
            schedule.runs.extend(others.remove(&id));
        }
        schedule
    }

    /// Returns the services that some run of a case puts at risk in a placement.
    pub fn services_at_risk(
        cluster: &Cluster,
        index: usize,
        placement: &Placement,
    ) -> impl Iterator<Item = usize> + use<> {
        let runs = possible_runs(cluster, index, (0, placement), &|_| true);
        runs.into_iter().flat_map(|(run, _)| run.at_risk).map(|(service, _)| service)
    }
}

fn loss_in(run: &PlannedRun, placement: &Placement, cluster: &Cluster) -> Loss {
    match run.zone.filter(|_| matches!(cluster.cases[run.case].first.event, Event::ZoneOutage | Event::SubnetCut)) {
        Some(zone) if !cluster.cases[run.case].first.is_in_quiet_hour => {
            Loss::of(placement, (&cluster.model, &cluster.graph), &[zone], &|_| false)
        }
        _ => Loss::of_services(run.at_risk.iter().map(|(service, _)| *service).collect()),
    }
}

/// Returns the possible runs of a case in one placement. Each has a flag that is true if the run targets the node of
/// specific services.
fn possible_runs(
    cluster: &Cluster,
    index: usize,
    (replication, placement): (u32, &Placement),
    can_affect: &dyn Fn(Scope) -> bool,
) -> Vec<(PlannedRun, bool)> {
    let (case, model) = (&cluster.cases[index], &*cluster.model);
    let run = |sets, zone, at_risk| PlannedRun { case: index, sets, zone, replication, at_risk };
    let at_risk_from = |is_lost: &dyn Fn(&ServingPod) -> bool| -> Vec<(usize, usize)> {
        let at_risk = cluster.judged_services().filter(|(_, service)| placement.pods.puts_at_risk(service, is_lost));
        at_risk.map(|(index, service)| (index, service.members[0])).collect()
    };
    let whole = |at_risk| vec![(run(case.sets(), None, at_risk), false)];
    let in_zone = |zone: &ZoneId| (run(case.sets(), Some(*zone), at_risk_from(&|pod| pod.zone == *zone)), false);
    match case.first.scope {
        scope if !can_affect(scope) => Vec::new(),
        // The placements are those of the present pods, so they predict nothing about fewer or newer ones.
        Scope::Zone if case.first.is_in_quiet_hour || case.first.event == Event::ZoneOutageAfterRollout => {
            cluster.zones.iter().map(|zone| (run(case.sets(), Some(*zone), Vec::new()), false)).collect()
        }
        _ if case.first.is_in_quiet_hour => whole(Vec::new()),
        Scope::Cluster => whole(Vec::new()),
        Scope::Zone => cluster.zones.iter().map(in_zone).collect(),
        Scope::NatGateway => {
            let has_gateway = |zone: &&ZoneId| model.cluster.network.nat_gateways.iter().any(|it| it.zone == **zone);
            cluster.zones.iter().filter(has_gateway).map(in_zone).collect()
        }
        Scope::Spot => whole(at_risk_from(&|pod| pod.is_on_spot)),
        Scope::NodeGroup(group) => whole(at_risk_from(&|pod| pod.node_group == Some(group))),
        Scope::Drain(group) => {
            let at_risk = at_risk_by_node(cluster, placement).into_values().flatten();
            whole(
                at_risk.filter(|(_, pod)| pod.node_group == Some(group)).map(|(it, pod)| (it, pod.workload)).collect(),
            )
        }
        Scope::Node => {
            let targeted = at_risk_by_node(cluster, placement).into_values().map(|at_risk| {
                let sets = case.sets_with(node_failure_of(model, at_risk[0].1.workload));
                (run(sets, None, at_risk.iter().map(|(service, pod)| (*service, pod.workload)).collect()), true)
            });
            let on_fargate = (!model.cluster.fargate_profiles.is_empty()).then_some(None);
            let groups = groups_with_nodes(model).filter(|(group, _)| can_affect(Scope::NodeGroup(*group)));
            let groups = groups.map(|(_, group)| Some(group)).chain(on_fargate);
            let random = groups.map(|group| (run(case.sets_with(node_failure_in(group)), None, Vec::new()), false));
            targeted.chain(random).collect()
        }
        // All workloads roll out at once. `survey` repeats the rollouts that show harm, one at a time.
        Scope::Rollout => {
            let rollouts = running_workloads(model).map(|workload| rollout_of(model, workload));
            vec![(run(rollouts.chain(case.sets()).collect(), None, Vec::new()), false)]
        }
    }
}

/// Returns, for each node, the services that its loss can take down, each with one of its pods on the node. Services
/// with a higher priority than some application are included, because their replacement pods can preempt other pods.
fn at_risk_by_node(cluster: &Cluster, placement: &Placement) -> SortedMap<u32, Vec<(usize, ServingPod)>> {
    let model = &*cluster.model;
    let applications = running_workloads(model).filter(|index| is_application(model, *index));
    let lowest_priority = applications.map(|index| model.priority(index)).filter(|priority| *priority >= 0).min();
    let mut by_node: SortedMap<u32, Vec<(usize, ServingPod)>> = SortedMap::new();
    for (index, service) in cluster.judged_services() {
        let Some(pod) = placement.busiest_node_of(service) else { continue };
        let can_preempt = lowest_priority.is_some_and(|lowest| model.priority(pod.workload) > lowest);
        if can_preempt || placement.pods.puts_at_risk(service, &|other| other.node == pod.node) {
            by_node.entry(pod.node).or_default().push((index, pod));
        }
    }
    by_node
}
