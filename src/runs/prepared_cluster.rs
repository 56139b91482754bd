//! The cluster as every study judges it, and which of its facts are assumed.
//!
//! Loading a scenario has already settled the node groups, so a study starts from the nodes that the autoscaler keeps.
//! What remains to know is where the model guesses. A guess about the user's cluster never gives MISSED.
//!
//! A `Trial` keeps the verdict of the model as it is, so that searches can tell what helps, and names the assumed
//! replica counts behind its misses. The judge turns that MISSED into OPEN.

use reports::diagnosis::blast_radius::ServiceResult;
use reports::diagnosis::cause::{Area, Trait};
use reports::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use scenarios::replica_safety::ReplicaSafety;
use sim_eks::Model;
use sim_eks::plan::workloads_with_full_name;
use sim_eks::preflight::disruptions_allowed;
use sim_eks::record::STRANDED_PODS;
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};
use sim_kernel::SortedSet;
use sim_study::Objective;
use std::sync::Arc;

/// The metrics about pods that are missing. More replicas would be missing too.
const METRICS_OF_MISSING_PODS: [&str; 3] = ["workload.recovery", "pods.pending.end", STRANDED_PODS];

/// A replica count at which every budget that is not absolute allows an eviction.
const MANY_REPLICAS: u32 = 1_000;

#[derive(Clone)]
pub(crate) struct PreparedCluster {
    model: Arc<Model>,
    /// The workloads that have no `spec.replicas` and may have more than the one that is simulated, and their services.
    assumed_replicas: SortedSet<String>,
}

impl PreparedCluster {
    pub fn of(model: &Arc<Model>) -> PreparedCluster {
        let (mut graph, mut assumed_replicas) = (None, SortedSet::new());
        for index in (0..model.deployments.len()).filter(|it| Spec::of(model).workload(*it).has_assumed_replicas()) {
            let graph = graph.get_or_insert_with(|| ServiceGraph::of(model));
            if !matches!(ReplicaSafety::of(model, graph, index), ReplicaSafety::Unsafe(_)) {
                assumed_replicas.insert(model.workload_full_name(index));
                assumed_replicas.extend(graph.services_of(index).iter().map(|it| graph.services()[*it].name.clone()));
            }
        }
        PreparedCluster { model: Arc::clone(model), assumed_replicas }
    }

    pub fn assumes_replicas(&self) -> bool {
        !self.assumed_replicas.is_empty()
    }

    /// Returns the warning about an admission policy that may change a field that `cause` blames.
    pub fn policy_that_may_remove(&self, cause: Cause) -> Option<&str> {
        Spec::of(&self.model).warning_about_mutation_of(cause.info().fields)
    }

    /// Returns whether the harm that `cause` does to a workload or service may be gone at its real replica count.
    /// `is_at_rest` says that the harm needs no fault or change.
    pub fn rests_on_replicas(&self, name: &str, cause: Cause, is_at_rest: bool) -> bool {
        let never_runs = is_at_rest && matches!(cause.info().area, Area::Scheduling | Area::Replacement);
        let depends = match cause {
            Cause::DisruptionBudget => self.may_allow_eviction(name),
            Cause::EndpointAccess => !is_at_rest && self.loses_api_by_zone(),
            _ => cause.has(Trait::DependsOnReplicas),
        };
        self.assumed_replicas.contains(&name.to_owned()) && depends && !never_runs
    }

    /// Returns whether nodes can lose the public API endpoint only with one of several NAT gateways, so that other zones
    /// keep it.
    fn loses_api_by_zone(&self) -> bool {
        let changes_endpoint = Spec::of(&self.model).steps().any(StepSpec::changes_endpoint_access);
        self.model.cluster.network.nat_gateways.len() > 1 && !changes_endpoint
    }

    /// Returns whether the budget of a workload or service would allow an eviction if there were many replicas.
    fn may_allow_eviction(&self, name: &str) -> bool {
        let (spec, graph) = (Spec::of(&self.model), ServiceGraph::of(&self.model));
        let members = graph.find(name).map(|service| graph.services()[service].members.clone());
        members.unwrap_or_else(|| workloads_with_full_name(&self.model, name).collect()).into_iter().all(|workload| {
            match Vec::from_iter(spec.disruption_budgets_of(workload))[..] {
                [ref only] => only.limit().is_some_and(|it| disruptions_allowed(it, MANY_REPLICAS, MANY_REPLICAS) > 0),
                _ => false,
            }
        })
    }

    /// Returns the workloads of a diagnosis's main cause, if the harm to each rests on its assumed replica count, and
    /// the harm to all others is within `objective`.
    pub fn replicas_behind(&self, diagnosis: &Diagnosis, objective: Option<&Objective>) -> Option<Vec<String>> {
        let main = diagnosis.main_cause().filter(|_| !METRICS_OF_MISSING_PODS.contains(&diagnosis.metric.as_str()))?;
        let is_stated = |part: &&Part| self.workload_of(part).is_none_or(|it| !self.assumed_replicas.contains(&it));
        let others = diagnosis.parts.iter().filter(|part| part.stage != Stage::Precondition && !part.is_ordinary);
        let loss: f64 = others.filter(is_stated).map(|part| part.impact).sum();
        if objective.is_some_and(|it| !it.keeps(if it.is_upper() { loss } else { 1.0 - loss })) {
            return None;
        }
        let assumed = |part: &&Part| {
            self.workload_of(part).filter(|it| self.rests_on_replicas(it, part.cause, part.predates_fault))
        };
        main.parts.iter().map(assumed).collect()
    }

    /// Returns the service in which an outage originates, if the outage rests on its assumed replica count.
    pub fn replicas_behind_outage<'d>(
        &self,
        service: &ServiceResult,
        diagnoses: impl Iterator<Item = &'d Diagnosis>,
    ) -> Option<String> {
        let root = service.root.as_ref().unwrap_or(&service.name);
        let own = diagnoses
            .flat_map(|it| &it.parts)
            .filter(|it| !it.is_ordinary && self.workload_of(it).as_ref() == Some(root));
        let main = own.max_by(|a, b| a.amount.total_cmp(&b.amount))?;
        self.rests_on_replicas(root, main.cause, service.never_ran).then(|| root.clone())
    }

    fn workload_of(&self, part: &Part) -> Option<String> {
        match &part.subject {
            Subject::Workload(name) => Some(name.clone()),
            Subject::Webhook(name) => {
                let backend = self.model.webhooks.iter().find(|webhook| webhook.name == *name)?.deployment?;
                Some(self.model.workload_full_name(backend))
            }
            _ => part.workload.clone(),
        }
    }
}
