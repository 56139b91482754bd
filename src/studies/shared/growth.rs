//! Scales a cluster's workloads and traffic for capacity planning.

use super::margins::load_margins;
use scenarios::audience::is_user_facing;
use scenarios::growth::{GrowingWorkloads, WorkloadGrowth};
use scenarios::platform_limits::PlatformLimit;
use scenarios::problem::did_you_mean;
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, Severity};
use sim_eks::plan::PlannedWorkload;
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};
use sim_eks::{Model, Plan};

/// The growth factors of the workloads.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Growth {
    /// The factor for all applications; `None` leaves them unchanged. Stores, singletons and add-ons keep their replicas.
    pub all: Option<f64>,
    /// The growth factors of individual workloads, keyed by `name` or `namespace/name`. They override `all`.
    pub single: Vec<(String, f64)>,
}

/// The reason why growth cannot be applied to a plan.
#[derive(Debug, thiserror::Error)]
pub enum GrowthError {
    /// No workload has this name. The second field suggests the closest match.
    #[error("--load {0}: the cluster has no workload with this name{1}")]
    Unknown(String, String),
    /// The grown cluster would have this many pods, which exceeds the limit.
    #[error("the workloads would grow to {0} pods, but the limit is {PODS_MAX}")]
    TooLarge(u64),
}

/// The maximum number of pods that Kubernetes supports in a cluster.
const PODS_MAX: u64 = PlatformLimit::PODS.default.expect("Kubernetes publishes it");

impl Growth {
    pub(crate) fn apply_to_model(&self, model: &mut Model) -> Result<Vec<String>, GrowthError> {
        let plan = &model.plan;
        if *self == Growth::default() {
            return Ok(Vec::new());
        }
        if let Some((name, _)) =
            self.single.iter().find(|(name, _)| !plan.deployments.iter().any(|workload| has_name(workload, name)))
        {
            return Err(GrowthError::Unknown(
                name.clone(),
                did_you_mean(name, plan.deployments.iter().map(|workload| &*workload.name)),
            ));
        }
        let (growing, factor, before) = (self.workloads(model), self.all.unwrap_or(1.0), peak_pod_count(model));
        growing.grow(model, factor);
        match peak_pod_count(model) {
            pods if pods > PODS_MAX.max(before) => Err(GrowthError::TooLarge(pods)),
            _ => Ok(growing.capped(factor).map(|index| model.deployments[index].name.clone()).collect()),
        }
    }

    pub(crate) fn workloads(&self, model: &Model) -> GrowingWorkloads {
        let mut growing = GrowingWorkloads::of(model);
        for (name, factor) in &self.single {
            for index in (0..model.deployments.len()).filter(|index| has_name(&model.deployments[*index], name)) {
                growing.set_factor(model, index, *factor);
            }
        }
        growing
    }
}

/// What to do about [`unmeasured_services`].
pub(crate) const HOW_TO_MEASURE_LOAD: &str =
    "Measure the load with ekssim snapshot --prometheus URL, or add the output of kubectl top pods -A with -f";

/// Returns a sentence on the user-facing workloads that get no more replicas and have no known load. Nothing shows how
/// much growth they bear. If no workload gets more replicas, background work counts too.
pub(crate) fn unmeasured_services(model: &Model, growing: &GrowingWorkloads) -> Option<String> {
    let names = names_of_unmeasured_services(model, growing);
    let they_get = if names.len() == 1 { "it gets" } else { "they get" };
    let listed = super::remedies::format_names(&names);
    (!names.is_empty()).then(|| format!("The load of {listed} is not measured, and {they_get} no more replicas"))
}

pub(crate) fn names_of_unmeasured_services(model: &Model, growing: &GrowingWorkloads) -> Vec<String> {
    let (graph, loads) = (ServiceGraph::of(model), load_margins(model));
    let running = || growing.kinds().iter().enumerate().filter(|(index, _)| model.deployments[*index].replicas > 0);
    let any_grows = running().any(|(index, it)| {
        matches!(it, WorkloadGrowth::Replicas | WorkloadGrowth::Autoscaled { .. }) || growing.could_add_replicas(index)
    });
    let mut names = Vec::new();
    let keeps_replicas = |(index, kind): &(usize, &WorkloadGrowth)| match kind {
        // An HPA whose status shows a low load has that measurement.
        WorkloadGrowth::Autoscaled { wanted, bounds: [_, max] } => {
            model.deployments[*index].replicas >= *max && wanted.ceil() >= f64::from(*max)
        }
        _ => **kind == WorkloadGrowth::Load,
    };
    for (index, _) in running().filter(keeps_replicas) {
        let name = model.workload_full_name(index);
        let is_measured = model.objects.measured.workloads.get(&name).is_some_and(|it| it.milli_cpu.mean.is_some())
            || loads.iter().any(|margin| margin.workload == index);
        // That a pod on each node serves no growing load is only a guess.
        let is_guess = growing.kinds()[index] == WorkloadGrowth::Load
            && !scenarios::replica_safety::keeps_data(model, index)
            && scenarios::growth::has_one_pod_per_node(model, index);
        let matters = is_guess
            || !any_grows
            || graph.services_of(index).iter().any(|service| is_user_facing(model, &graph, *service));
        // A DaemonSet grows with the nodes.
        if matters && !is_measured && !Spec::of(model).workload(index).serves_daemon_set() {
            names.push(name);
        }
    }
    names
}

/// Returns the defects of the input, as they count for capacity. Without traffic, a doubt about the path to known pods
/// cannot change the figure. A route that leads to no pods can, because their manifest may be missing.
pub(crate) fn defects_for_capacity(model: &Model) -> Vec<Defect> {
    let (graph, mut defects) = (ServiceGraph::of(model), model.objects.defects.clone());
    for defect in defects.iter_mut().filter(|it| it.severity == Severity::Open) {
        let is_about_path = match defect.is_of(DiagnosticKind::DoubtfulRoute) {
            true => defect.object.starts_with("Ingress/"),
            false => defect.kind == DefectKind::Unresolved && graph.find(&defect.object).is_some(),
        };
        if is_about_path && !model.has_traffic() || defect.kind == DefectKind::BlockedUpgrade {
            defect.severity = Severity::Named;
        }
    }
    defects.sort_by_key(|defect| defect.severity);
    defects
}

/// Returns a sentence on the workloads whose pods cannot serve their known load after growth by `factor`, on any nodes.
pub(crate) fn overloaded_services(model: &Model, growing: &GrowingWorkloads, factor: f64) -> Option<String> {
    let is_bounded =
        |index: usize| matches!(growing.kinds()[index], WorkloadGrowth::Load | WorkloadGrowth::Autoscaled { .. });
    let overloaded =
        load_margins(model).into_iter().filter(|it| is_bounded(it.workload) && it.need * factor > it.ceiling);
    let names: Vec<String> = overloaded.map(|margin| model.workload_full_name(margin.workload)).collect();
    let listed = super::remedies::format_names(&names);
    (!names.is_empty())
        .then(|| format!("The load of {listed} outgrows the pods, whatever the nodes. See ekssim headroom"))
}

fn peak_pod_count(plan: &Plan) -> u64 {
    let scaled =
        Spec::of_plan(plan).steps().filter_map(StepSpec::scaled_workload_and_replicas).map(|(_, replicas)| replicas);
    plan.deployments.iter().map(|deployment| deployment.replicas).chain(scaled.max()).map(u64::from).sum()
}

fn has_name(deployment: &PlannedWorkload, name: &str) -> bool {
    name == deployment.name || name.split_once('/') == Some((&deployment.namespace, &deployment.name))
}
