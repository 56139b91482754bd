//! The *reach* of a change: the services that it can affect, and the incidents in which it can do so.
//!
//! An edit of applications reaches the edited services and those that need them. It reaches the others if capacity
//! becomes scarce. Their pods always stay in the model, because they decide which nodes exist and where a pod fits.

use super::scarcity::{Pressure, pressure};
use crate::studies::shared::cluster_incidents::{Event, Incident, Scope};
use scenarios::quiet_hour::replica_floors;
use scenarios::{EditEffect, EditedObject};
use sim_eks::Model;
use sim_eks::model::RequestPaths;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::SortedSet;

#[derive(Clone, Default)]
pub(crate) struct Reach {
    /// The edited workloads, including those of an edited budget, claim or route.
    pub workloads: SortedSet<String>,
    pub edited_services: SortedSet<String>,
    /// The edited services, and those that need or probably need them.
    pub services: SortedSet<String>,
    /// Whether the change edits more than applications, such as nodes, the network, an add-on or a proxy.
    pub is_cluster_wide: bool,
    pressure: Pressure,
    /// Whether every incident is to run on every service.
    pub is_exhaustive: bool,
    effects: SortedSet<EditEffect>,
    /// Whether one of `services` runs after the change.
    pub has_running_service: bool,
}

impl Reach {
    /// `components` are the add-ons, proxies, webhooks and autoscalers of either side.
    pub fn of(
        edits: Vec<(EditedObject, EditEffect)>,
        models: [&Model; 2],
        graphs: &[ServiceGraph; 2],
        components: &[&String],
    ) -> Reach {
        let (objects, effects): (Vec<EditedObject>, Vec<EditEffect>) = edits.into_iter().unzip();
        let mut reach = Reach { effects: effects.into_iter().collect(), has_running_service: true, ..Reach::default() };
        for (model, graph) in models.into_iter().zip(graphs) {
            for workload in (0..model.deployments.len()).filter(|index| is_edited(model, *index, &objects)) {
                reach.add_workload(workload, model, graph);
            }
        }
        reach.is_cluster_wide =
            objects.contains(&EditedObject::Cluster) || components.iter().any(|name| reach.workloads.contains(*name));
        reach.pressure = pressure(models);
        reach
    }

    pub fn of_everything() -> Reach {
        Reach { is_cluster_wide: true, ..Reach::default() }
    }

    fn add_workload(&mut self, workload: usize, model: &Model, graph: &ServiceGraph) {
        self.workloads.insert(model.workload_full_name(workload));
        let name = |service: usize| graph.services()[service].name.clone();
        self.edited_services.extend(graph.services_of(workload).iter().copied().map(name));
        // The other parts of a store can lose their quorum or primary.
        let members = Spec::of(model).workload(workload).software_group().into_iter().chain([workload]);
        for &service in members.flat_map(|member| graph.services_of(member)) {
            let callers = graph.dependents(service).into_iter().chain(graph.probably_affected(service));
            self.services.extend(callers.chain([service]).map(name));
        }
    }

    pub fn is_capacity_scarce(&self) -> bool {
        self.pressure == Pressure::Scarce
    }

    /// Returns whether the new pods of an untouched workload may no longer find a node.
    pub fn has_other_rollouts(&self) -> bool {
        self.has_all_services() || self.pressure == Pressure::Higher && self.affects_failures()
    }

    pub fn has_all_services(&self) -> bool {
        self.is_cluster_wide || self.is_capacity_scarce() || self.is_exhaustive
    }

    /// Returns whether the change reaches a service or a workload.
    pub fn has(&self, name: &str) -> bool {
        self.has_all_services() || self.services.contains(name) || self.workloads.contains(name)
    }

    /// Returns whether the change can alter which pods a failure hits, or what follows from their loss.
    pub fn affects_failures(&self) -> bool {
        self.is_cluster_wide || self.is_capacity_scarce() || self.effects.iter().any(|it| *it >= EditEffect::PodLoss)
    }

    /// Returns whether the change can alter the outcome of an incident of `model`.
    pub fn has_incident(&self, incident: &Incident, model: &Model) -> bool {
        if self.is_cluster_wide || self.is_exhaustive {
            return true;
        }
        let is_edited =
            |workload: usize| self.is_capacity_scarce() || self.workloads.contains(&model.workload_full_name(workload));
        if incident.is_in_quiet_hour && !replica_floors(model).iter().any(|(workload, _)| is_edited(*workload)) {
            return false;
        }
        if let Scope::Drain(group) = incident.scope
            && !sim_eks::preflight::fitting_groups(model)
                .iter()
                .enumerate()
                .any(|(at, groups)| groups.contains(&group) && is_edited(at))
            && self.workloads.iter().all(|name| model.label_index().find(name).is_some())
        {
            return false;
        }
        self.has_event(incident.event, model)
    }

    pub fn has_event(&self, event: Event, model: &Model) -> bool {
        let has = |effect| self.effects.contains(&effect);
        let in_failures = self.affects_failures();
        let in_drains = in_failures || has(EditEffect::Evictions) || has(EditEffect::Shutdown);
        match event {
            _ if self.is_cluster_wide || self.is_exhaustive => true,
            // Even a workload that is not compared can block a drain, or keep other pods off its nodes.
            Event::NodeUpgrade => in_drains,
            Event::ZoneOutage | Event::ZoneOutageAfterRollout => in_failures,
            Event::Rollout if self.has_other_rollouts() => true,
            _ if !self.has_running_service && !self.is_capacity_scarce() => false,
            Event::Rollout => in_failures || has(EditEffect::Rollouts) || has(EditEffect::Shutdown),
            Event::FargatePatch | Event::Consolidation | Event::SpotWave => in_drains,
            Event::NodeFailure | Event::SubnetCut | Event::PeakLoad | Event::WebhookNodeFailure => in_failures,
            // With a private endpoint, the nodes stay Ready and no pod is lost.
            Event::NatOutage => has(EditEffect::Requests) || in_failures && !model.cluster.network.access.private,
            Event::Failover | Event::Restart => has(EditEffect::Requests) || in_failures && model.has_traffic(),
            // Some stores need the Kubernetes API, and an HPA under load needs new pods.
            Event::ControlPlaneUpgrade | Event::ApiOutage | Event::RegistryOutage => {
                let mut stores = Spec::of(model).workloads().filter(|it| it.store().is_some());
                in_failures && (model.has_traffic() || stores.any(|it| self.workloads.contains(&it.declared_name())))
            }
            Event::SteadyState
            | Event::NoNewNodes
            | Event::ControllerOutage
            | Event::GroupLoss
            | Event::MemoryGrowth
            | Event::SlowStart => false,
        }
    }
}

fn is_edited(model: &Model, index: usize, objects: &[EditedObject]) -> bool {
    let (spec, namespace) = (Spec::of(model), model.namespace_of(index));
    let (workload, full_name) = (spec.workload(index), model.workload_full_name(index));
    objects.iter().any(|object| match object {
        EditedObject::Workload(name) => *name == full_name || *name == workload.declared_name(),
        EditedObject::Budget(name) => {
            spec.disruption_budgets_of(index).any(|it| it.pdb_object().is_some_and(|it| it.name == *name))
        }
        EditedObject::Claim(name) => name.split_once('/').filter(|it| it.0 == namespace).is_some_and(|(_, name)| {
            let claims = model.objects.volume_claims.iter().filter(|claim| claim.name == name);
            workload.shared_volume_claims().iter().any(|claim| claim == name)
                || claims.filter_map(|claim| claim.stateful_pod.as_ref()).any(|(owner, _)| *owner == full_name)
        }),
        EditedObject::Cluster => false,
    })
}

/// Stops the synthetic requests to all other services.
pub(crate) fn keep_requests_to(services: &SortedSet<String>, model: &mut Model) {
    let Some(with_requests) = model.with_synthetic_traffic() else { return };
    let graph = ServiceGraph::of(model);
    let paths = RequestPaths::of(&with_requests, &graph);
    model.objects.synthetic_traffic.take_if(|synthetic| {
        let sources = &mut synthetic.traffic.sources;
        sources.retain(|source| {
            paths.services_of_source(source).iter().any(|it| services.contains(&graph.services()[*it].name))
        });
        sources.is_empty()
    });
}
