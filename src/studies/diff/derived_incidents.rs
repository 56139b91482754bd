//! Selects the *derived incidents* of a diff. `ekssim audit` derives incidents from the cluster's model, and the diff
//! runs those that the change can reach.

use super::existing_volumes::ExistingVolumes;
use super::incidents::{Incident, IncidentKind, IncidentLoader};
use crate::studies::shared::cluster_incidents::{
    self, Event, Kind, SCENARIO, Scope, incidents_of, node_failure_in, node_failure_of, rollout_of, running_workloads,
};
use crate::studies::shared::reach::Reach;
use sim_eks::Model;
use sim_eks::objects::ServiceLimits;
use sim_eks::quantity::counted;
use sim_eks::spec::ServiceGraph;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use std::sync::Arc;

/// The maximum number of edited workloads whose nodes fail, each in its own incident.
const NODE_FAILURES_MAX: usize = 3;
/// The scenarios in which stated traffic triples. An audit has no such incident, but a change can lower what the pods serve.
const PEAK_SCENARIOS: [&str; 3] = ["suite-2/peak-sold-out", "suite-2/peak-nat-lost", "suite-2/peak-allow-list"];

/// The cluster without an incident, before and after the change.
#[derive(Clone)]
pub(super) struct ClusterAtRest {
    pub models: [Arc<Model>; 2],
    pub graphs: [ServiceGraph; 2],
    pub reach: Reach,
    pub volumes: ExistingVolumes,
    /// The unpaired incidents of an audit of each side.
    incidents: [Vec<cluster_incidents::Incident>; 2],
}

impl ClusterAtRest {
    /// Returns the service limits after the change. They also apply to the cluster before the change.
    pub fn service_limits(&self) -> Option<&ServiceLimits> {
        self.models[1].objects.service_limits.as_ref()
    }

    /// Returns whether an incident of the new cluster can also happen to the old one.
    fn applies_before(&self, incident: &cluster_incidents::Incident) -> bool {
        let is_same = |old: &cluster_incidents::Incident| match incident.is_in_quiet_hour {
            true => old.event == incident.event && (old.target == incident.target || old.target.is_none()),
            false => old.name == incident.name && old.sets.first() == incident.sets.first(),
        };
        // A webhook's incident can run before the change even if the webhook is new there, or did not fail closed.
        incident.event == Event::WebhookNodeFailure || self.incidents[0].iter().any(is_same)
    }

    /// Returns whether pods can run in other node groups than before. The upgrade of one group is then not comparable.
    fn changes_groups_of_pods(&self) -> bool {
        let [before, after] = self.models.each_ref().map(|model| {
            let names =
                |groups: Vec<usize>| SortedSet::from_iter(groups.iter().map(|it| &model.cluster.node_groups[*it].name));
            let fitting = sim_eks::preflight::fitting_groups(model).into_iter().enumerate();
            SortedMap::from_iter(fitting.map(|(index, groups)| (model.workload_full_name(index), names(groups))))
        });
        after.iter().any(|(name, groups)| before.get(name).is_some_and(|earlier| earlier != groups))
    }

    /// Returns the workloads that run both before and after the change, fewest replicas first. The indices refer to the
    /// new model.
    fn common_workloads(&self) -> Vec<usize> {
        let [before, after] = &self.models;
        let earlier: SortedSet<String> = running_workloads(before).map(|it| before.workload_full_name(it)).collect();
        let mut common: Vec<usize> =
            running_workloads(after).filter(|it| earlier.contains(&after.workload_full_name(*it))).collect();
        common.compact_sort_by_cached_key(|it| (after.deployments[*it].replicas, after.workload_full_name(*it)));
        common
    }
}

impl IncidentLoader<'_> {
    fn has_changed_cluster(&self) -> bool {
        self.comparison.before().is_some() && self.comparison.after().is_some() && !self.comparison.changes().is_empty()
    }

    pub(super) fn load_at_rest(&self, is_exhaustive: bool) -> Option<ClusterAtRest> {
        let loaded = self.has_changed_cluster().then(|| self.load(SCENARIO, IncidentKind::Derived, Vec::new()))?;
        let [Ok(before), Ok(after)] = loaded.incident.models else { return None };
        let graphs = [ServiceGraph::of(&before), ServiceGraph::of(&after)];
        let mut incidents = [(&before, &graphs[0]), (&after, &graphs[1])].map(|(model, graph)| {
            let mut incidents = incidents_of(model, graph);
            incidents.retain(|it| matches!(it.kind, Kind::Operation | Kind::Failure) || it.is_peak_load());
            incidents
        });
        let restarts = incidents.iter().flatten().filter(|incident| incident.event == Event::Restart);
        let components: Vec<&String> = restarts.flat_map(|incident| &incident.target).collect();
        let mut reach = Reach::of(self.comparison.edited_parts(), [&before, &after], &graphs, &components);
        let running = super::presence::running_services(&after);
        reach.has_running_service = reach.services.iter().any(|it| running.contains(it));
        reach.is_exhaustive = is_exhaustive;
        if reach.affects_failures() && !reach.is_cluster_wide {
            incidents.iter_mut().for_each(join_node_upgrades);
        }
        let mut models = [before, after];
        // These models are run only to place the pods.
        models.iter_mut().for_each(|model| Arc::make_mut(model).objects.synthetic_traffic = None);
        let volumes = ExistingVolumes::of([&models[0], &models[1]], &reach);
        models.iter_mut().for_each(|model| volumes.apply_to(Arc::make_mut(model)));
        Some(ClusterAtRest { models, graphs, reach, volumes, incidents })
    }

    /// Loads the derived incidents. `loaded` are the scenarios that the diff already has.
    pub(super) fn load_derived(&self, loaded: &[&str]) -> Vec<Incident> {
        let Some(at_rest) = &self.at_rest else {
            // Add a placeholder incident, whose table row reports why no incidents could be derived.
            let (name, title) = ("audit".to_owned(), "the incidents of an audit".to_owned());
            let row = || Incident { name, title, ..self.load(SCENARIO, IncidentKind::Derived, Vec::new()).incident };
            return Vec::from_iter(self.has_changed_cluster().then(row));
        };
        let (model, moves_pods) = (&*at_rest.models[1], at_rest.changes_groups_of_pods());
        let (mut incidents, mut scenarios) = (Vec::new(), SortedMap::new());
        for incident in at_rest.incidents[1].iter().filter(|incident| at_rest.reach.has_incident(incident, model)) {
            // Where the two sides have other nodes, a scenario that adapts to each side takes the incident's place.
            match (incident.event, at_rest.applies_before(incident)) {
                (event @ Event::NodeUpgrade, applies) if moves_pods || !applies => {
                    scenarios.insert("suite-2/node-upgrade", event);
                }
                (event @ Event::SpotWave, false) => _ = scenarios.insert("suite-2/spot-wave", event),
                (_, true) => incidents.extend(self.load_with_targets(incident, at_rest)),
                (_, false) => {}
            }
        }
        let has_load = model.has_traffic() || self.comparison.after().is_some_and(|files| !files.has_workloads());
        if has_load && at_rest.reach.has_event(Event::PeakLoad, model) {
            scenarios.extend(PEAK_SCENARIOS.map(|name| (name, Event::PeakLoad)));
        }
        for (name, event) in scenarios.into_iter().filter(|(name, _)| !loaded.contains(name)) {
            incidents
                .push(Incident { event: Some(event), ..self.load(name, IncidentKind::Fault, Vec::new()).incident });
        }
        incidents
    }

    /// A new service has no rollout before the change. Its other incidents need no row of their own, because they act on
    /// the whole cluster, and the loss of a zone includes that of its node.
    fn load_rollout_of_new_services(
        &self,
        rollout: &cluster_incidents::Incident,
        at_rest: &ClusterAtRest,
    ) -> Option<Incident> {
        let ([before, after], graph) = (&at_rest.models, &at_rest.graphs[1]);
        let [_, started] = super::presence::stopped_and_started([before, after]);
        let is_new = |service: &usize| started.contains(&graph.services()[*service].name);
        let workloads = Vec::from_iter(running_workloads(after).filter(|it| graph.services_of(*it).iter().any(is_new)));
        let target = match workloads[..] {
            [] => return None,
            [only] => after.workload_full_name(only),
            _ => counted(workloads.len(), "new workload"),
        };
        let sets = workloads.iter().map(|it| rollout_of(after, *it)).chain(rollout.sets.clone()).collect();
        let mut incident = self.load(SCENARIO, IncidentKind::Derived, sets).incident;
        incident.models[0] = Ok(Arc::clone(before));
        Some(Incident {
            name: rollout.name.clone(),
            title: format!("{} of {target}", rollout.title),
            kind: IncidentKind::RolloutOfNewServices,
            event: Some(rollout.event),
            pinned_scenario: None,
            ..incident
        })
    }

    /// Loads an incident once for each workload or node that it should act on.
    fn load_with_targets(&self, incident: &cluster_incidents::Incident, at_rest: &ClusterAtRest) -> Vec<Incident> {
        let (model, reach, all) = (&*at_rest.models[1], &at_rest.reach, at_rest.common_workloads());
        let mut edited = all.clone();
        edited.retain(|index| reach.workloads.contains(&model.workload_full_name(*index)));
        let load = |target: &str, sets: Vec<String>| Incident {
            name: incident.name.clone(),
            title: format!("{}{target}", incident.title),
            event: Some(incident.event),
            ..self.load(SCENARIO, IncidentKind::Derived, [sets, incident.sets.clone()].concat()).incident
        };
        match incident.scope {
            Scope::Rollout => {
                let others =
                    all.iter().copied().filter(|it| reach.has_other_rollouts() && !edited.contains(it)).collect();
                let batches = if reach.is_cluster_wide { vec![all] } else { vec![edited, others] };
                let rollouts = batches.iter().zip(["workload", "other workload"]).filter_map(|(workloads, noun)| {
                    let target = match workloads[..] {
                        [] => return None,
                        [only] => model.workload_full_name(only),
                        _ => counted(workloads.len(), noun),
                    };
                    Some(load(&format!(" of {target}"), workloads.iter().map(|it| rollout_of(model, *it)).collect()))
                });
                rollouts.chain(self.load_rollout_of_new_services(incident, at_rest)).collect()
            }
            Scope::Node => {
                let targeted = edited.iter().take(if reach.is_exhaustive { usize::MAX } else { NODE_FAILURES_MAX });
                let targeted = targeted.map(|&index| Incident {
                    is_aimed_at_edit: true,
                    ..load(&format!(" under {}", model.workload_full_name(index)), vec![node_failure_of(model, index)])
                });
                let has_others = reach.has_all_services() || edited.len() > NODE_FAILURES_MAX;
                targeted.chain(has_others.then(|| load("", vec![node_failure_in(None)]))).collect()
            }
            _ => {
                let loaded = load("", Vec::new());
                let has_new_workload = incident.event == Event::WebhookNodeFailure && loaded.models[0].is_err();
                Vec::from_iter((!has_new_workload).then_some(loaded))
            }
        }
    }
}

/// Upgrades all node groups in one incident. An edit can shift pods from one group to another, which would make the upgrade
/// of one look worse and that of the other better.
fn join_node_upgrades(incidents: &mut Vec<cluster_incidents::Incident>) {
    incidents.dedup_by(|next, first| {
        let is_joined =
            [next.event, first.event] == [Event::NodeUpgrade; 2] && next.is_in_quiet_hour == first.is_in_quiet_hour;
        if is_joined {
            first.join(next);
        }
        is_joined
    });
}
