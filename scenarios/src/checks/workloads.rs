//! Lint rules for workloads that block node drains or do not survive the loss of a node.

use super::truncate_warnings;
use crate::known::replica_safety::ReplicaSafety;
use crate::resolve::scenario::SourcePositions;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{DisruptionBudget, PlannedWorkload};
use sim_eks::preflight::disruptions_allowed;
use sim_eks::spec::{ServiceGraph, Spec};

/// Returns whether a workload has pods on EC2 nodes when the run starts. The lint rules about nodes skip Fargate pods,
/// because AWS manages Fargate nodes.
pub(super) fn runs_on_ec2_nodes(model: &Model, deployment: &PlannedWorkload) -> bool {
    deployment.replicas > 0 && model.cluster.fargate_profile_of(deployment).is_none()
}

/// Warns about `deployments` entries whose name has the form `NAMESPACE/NAME` but matches no existing workload. Such an
/// entry was meant to override a workload, but adds a new workload instead.
pub(super) fn unmatched_override_warnings(model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let unmatched = model.deployments.iter().enumerate().filter(|(_, deployment)| deployment.name.contains('/'));
    let warn = |(index, deployment): (usize, &PlannedWorkload)| {
        let text = "no existing workload has this namespace and name, so a new one is added. Correct the name, \
                    or set name and namespace separately";
        Diagnostic::new(
            DiagnosticKind::IgnoredInput,
            positions.workload_key_position(model, index, "name"),
            &deployment.name,
            text,
        )
    };
    truncate_warnings(unmatched.map(warn).collect())
}

/// Warns about workloads whose `pdb_min_available` or `pdb_max_unavailable` allows no eviction, even when all pods are
/// Ready. PodDisruptionBudgets that the scenario lists as separate objects are checked elsewhere, when their selectors
/// are resolved.
pub(super) fn blocking_pdb_warnings(model: &Model, positions: &SourcePositions<'_>) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for (index, deployment) in model.deployments.iter().enumerate() {
        let Some(budget) = Spec::of(model).workload(index).shorthand_pdb().and_then(|budget| budget.limit()) else {
            continue;
        };
        if runs_on_ec2_nodes(model, deployment)
            && disruptions_allowed(budget, deployment.replicas, deployment.replicas) == 0
        {
            let key = match budget {
                DisruptionBudget::MinAvailable(_) => "pdb_min_available",
                DisruptionBudget::MaxUnavailable(_) => "pdb_max_unavailable",
            };
            let may_double = || ReplicaSafety::of(model, &ServiceGraph::of(model), index) == ReplicaSafety::Safe;
            let remedy = match deployment.replicas {
                1 if may_double() => "run 2 replicas and set maxUnavailable: 1",
                1 => "set maxUnavailable: 1 if its only pod may be evicted",
                _ => "set maxUnavailable: 1",
            };
            let text = format!("its PodDisruptionBudget allows 0 disruptions and blocks node drains; {remedy}");
            warnings.push(Diagnostic::new(
                DiagnosticKind::BlockedDrain,
                positions.workload_key_position(model, index, key),
                model.workload_full_name(index),
                text,
            ));
        }
    }
    truncate_warnings(warnings)
}

fn single_replicas(model: &Model) -> Vec<usize> {
    let node_autoscalers = model.autoscaler.iter().chain(&model.objects.node_autoscaling.second);
    let exempt: Vec<usize> = node_autoscalers.filter_map(|autoscaler| autoscaler.deployment).collect();
    let is_single = |index: &usize| {
        let deployment = &model.deployments[*index];
        let workload = Spec::of(model).workload(*index);
        let is_fixed = deployment.control.job.is_none() && !workload.has_hpa() && workload.has_managed_replicas();
        deployment.replicas == 1 && is_fixed && !exempt.contains(index) && runs_on_ec2_nodes(model, deployment)
    };
    (0..model.deployments.len()).filter(is_single).collect()
}

/// Warns about workloads with a single replica, separately for those with and without a zonal volume.
pub(super) fn single_replica_warnings(model: &Model) -> Vec<Diagnostic> {
    let (with_volume, stateless): (Vec<usize>, Vec<usize>) =
        single_replicas(model).into_iter().partition(|index| Spec::of(model).workload(*index).has_zonal_volume());
    let name = |index: &usize| model.workload_full_name(*index);
    let warn = |kind, indices: &[usize], rest: &str| {
        let verb = if indices.len() == 1 { "has" } else { "each have" };
        let assumed = match indices.iter().filter(|it| Spec::of(model).workload(**it).has_assumed_replicas()).count() {
            0 => "",
            count if count == indices.len() => " (assumed, without spec.replicas)",
            _ => " (assumed for those without spec.replicas)",
        };
        let names = short_list(indices.iter().map(name), 4, ListStyle::Commas);
        Diagnostic::new(kind, "", "deployments", format!("{names} {verb} a single replica{assumed}{rest}"))
    };
    let graph = if stateless.is_empty() { ServiceGraph::default() } else { ServiceGraph::of(model) };
    let stateless = Diagnostic::of_each(&stateless, name, |indices| {
        let safety = Vec::from_iter(indices.iter().map(|index| ReplicaSafety::of(model, &graph, *index)));
        let remedy = match safety.iter().filter(|it| matches!(it, ReplicaSafety::Unsafe(_))).count() {
            _ if safety.iter().all(|it| *it == ReplicaSafety::Safe) => "run at least 2 replicas",
            0 => "run at least 2 replicas if the software allows it",
            count if count == safety.len() => "a second replica is probably not safe",
            _ => "not all of them can run twice, so see `ekssim advise`",
        };
        let rest = format!(", so a node or zone failure causes downtime until a replacement is Ready; {remedy}");
        warn(DiagnosticKind::SingleReplica, indices, &rest)
    });
    let until_restored = " with a zonal volume, so a zone failure causes downtime until the zone recovers; \
                          replicate the data to another zone, or use a Multi-AZ service";
    let with_volume =
        Diagnostic::of_each(&with_volume, name, |it| warn(DiagnosticKind::SingleVolume, it, until_restored));
    stateless.into_iter().chain(with_volume).collect()
}
