//! Selects the *derived incidents* of a diff. `ekssim audit` derives incidents from the cluster's model, and the diff
//! runs those that the change can affect.
//!
//! A change to applications alone leaves the network, the control plane and the other components as they are, and the
//! suite already fails zones and upgrades nodes. Such a change is therefore tested only with the incidents that act on
//! the edited workloads. Any other change is tested with every unpaired incident that applies both before and after it.
//! Node failures target only edited workloads, because the suite fails a random node.

use super::incidents::{Incident, IncidentKind, IncidentLoader};
use crate::studies::shared::cluster_incidents::{
    self, Event, Kind, SCENARIO, Scope, incidents_of, node_failure_of, rollout_of, running_workloads,
};
use scenarios::internal::replica_floors;
use sim_eks::Model;
use sim_eks::objects::ServiceLimits;
use sim_eks::quantity::counted;
use sim_eks::spec::ServiceGraph;
use sim_kernel::internal::{CompactSort, SortedSet};
use std::sync::Arc;

/// The maximum number of edited workloads whose nodes fail, each in its own incident.
pub(super) const NODE_FAILURES_MAX: usize = 3;

/// The cluster without an incident, before and after the change.
#[derive(Clone)]
pub(super) struct ClusterAtRest {
    pub models: [Arc<Model>; 2],
    pub graphs: [ServiceGraph; 2],
    /// The names of the services that have an edited workload.
    pub edited_services: SortedSet<String>,
    /// Whether the change edits only existing workloads, and none that is an add-on, proxy, webhook or autoscaler.
    pub edits_only_applications: bool,
    /// The unpaired incidents that apply both before and after the change.
    common_incidents: Vec<cluster_incidents::Incident>,
}

impl ClusterAtRest {
    /// Returns the service limits after the change. They also apply to the cluster before the change.
    pub fn service_limits(&self) -> Option<&ServiceLimits> {
        self.models[1].objects.service_limits.as_ref()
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

    pub(super) fn load_at_rest(&self) -> Option<ClusterAtRest> {
        let loaded = self.has_changed_cluster().then(|| self.load(SCENARIO, IncidentKind::Derived, Vec::new()))?;
        let [Ok(before), Ok(after)] = loaded.incident.models else { return None };
        let graphs = [ServiceGraph::of(&before), ServiceGraph::of(&after)];
        let earlier = incidents_of(&before, &graphs[0]);
        let mut common_incidents = incidents_of(&after, &graphs[1]);
        // A webhook's incident can run before the change even if the webhook is new there, or did not fail closed.
        common_incidents.retain(|incident| {
            matches!(incident.kind, Kind::Operation | Kind::Failure)
                && (earlier.iter().any(|other| other.name == incident.name && other.sets == incident.sets)
                    || incident.event == Event::WebhookNodeFailure
                    || incident.is_in_quiet_hour
                        && earlier.iter().any(|it| (it.event, &it.target) == (incident.event, &incident.target)))
        });
        let is_component =
            |name: &String| earlier.iter().any(|it| it.event == Event::Restart && it.target.as_ref() == Some(name));
        let is_edited = |index: &usize| self.edited_workloads.contains(&after.workload_full_name(*index));
        let edited = (0..after.deployments.len()).filter(is_edited).flat_map(|index| graphs[1].services_of(index));
        let edited_services = edited.map(|service| graphs[1].services()[*service].name.clone()).collect();
        let edits_only_applications =
            self.comparison.edits_only_workloads() && !self.edited_workloads.iter().any(is_component);
        Some(ClusterAtRest {
            models: [before, after],
            graphs,
            edited_services,
            edits_only_applications,
            common_incidents,
        })
    }

    pub(super) fn load_derived(&self) -> Vec<Incident> {
        let load = |name: &str, title: String, sets: Vec<String>| Incident {
            name: name.to_owned(),
            title,
            ..self.load(SCENARIO, IncidentKind::Derived, sets).incident
        };
        let Some(at_rest) = &self.at_rest else {
            // Add a placeholder incident, whose table row reports why no incidents could be derived.
            let row = || load("audit", "the incidents of an audit".to_owned(), Vec::new());
            return Vec::from_iter(self.has_changed_cluster().then(row));
        };
        let (model, all) = (&*at_rest.models[1], at_rest.common_workloads());
        let mut edited = all.clone();
        edited.retain(|index| self.edited_workloads.contains(&model.workload_full_name(*index)));
        let edits_autoscaled = replica_floors(model).iter().any(|(workload, _)| edited.contains(workload));
        let mut incidents = Vec::new();
        for cluster_incidents::Incident { event, name, title, scope, sets, is_in_quiet_hour, .. } in
            &at_rest.common_incidents
        {
            match scope {
                Scope::Rollout => {
                    let workloads = if at_rest.edits_only_applications { &edited } else { &all };
                    let target = match workloads[..] {
                        [] => continue,
                        [only] => model.workload_full_name(only),
                        _ => counted(workloads.len(), "workload"),
                    };
                    let rollouts = workloads.iter().map(|index| rollout_of(model, *index));
                    incidents.push(load(name, format!("{title} of {target}"), rollouts.chain(sets.clone()).collect()));
                }
                Scope::Node => incidents.extend(edited.iter().take(NODE_FAILURES_MAX).map(|&index| {
                    let title = format!("{title} under {}", model.workload_full_name(index));
                    load(name, title, [sets.clone(), vec![node_failure_of(model, index)]].concat())
                })),
                _ if *is_in_quiet_hour && edits_autoscaled => incidents.push(load(name, title.clone(), sets.clone())),
                // Keep consolidation and Spot interruptions: the suite lacks the former, and interrupts only some Spot
                // nodes.
                _ if at_rest.edits_only_applications && !matches!(event, Event::SpotWave | Event::Consolidation) => {}
                _ => {
                    let incident = load(name, title.clone(), sets.clone());
                    let has_new_workload = *event == Event::WebhookNodeFailure && incident.models[0].is_err();
                    incidents.extend((!has_new_workload).then_some(incident));
                }
            }
        }
        incidents
    }
}
