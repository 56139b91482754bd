//! The lint pass: warnings about input that is valid but probably a mistake.
//!
//! The rules run on the resolved model whenever a scenario is loaded, so all commands report the same warnings. The
//! rules do not decide whether a pod fits a node. They ask the simulated scheduler, and add the source position and a
//! suggested fix.

pub(crate) mod closed_flows;
mod fargate;
mod findings;
mod karpenter;
pub(crate) mod network;
mod node_autoscalers;
mod platforms;
mod scheduling;
mod volumes;
mod workloads;

pub use findings::{Finding, findings};

use crate::resolve::scenario::SourcePositions;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;

/// The maximum number of workloads that get their own warning from one lint rule. A final warning gives the number of
/// remaining workloads.
const LISTED_WORKLOADS_MAX: usize = 10;

/// The set of lint rules to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LintDepth {
    /// Runs only the cheap rules. This is the usual depth, because some commands load a model many times.
    Quick,
    /// Runs all rules. This includes one scheduler pass over all pods, to find the pods that are Pending at the start
    /// of a run.
    Full,
}

/// Runs the lint rules and adds the warnings to the model's notes, with the most serious warning first. Warnings with
/// the same text may be merged.
pub(crate) fn run(model: &mut Model, positions: &SourcePositions<'_>, depth: LintDepth) {
    let (no_workload, loader_notes): (Vec<Diagnostic>, Vec<Diagnostic>) =
        std::mem::take(&mut model.diagnostics).into_iter().partition(|note| note.kind == DiagnosticKind::NoWorkloads);
    let mut notes = no_workload;
    notes.extend(workloads::unmatched_override_warnings(model, positions));
    notes.extend(closed_flows::diagnostics(&sim_eks::preflight::closed_flows(model), positions));
    notes.extend(network::warnings(model, positions));
    notes.extend(network::assumed_autoshift(model));
    if scheduling::has_or_can_provision_nodes(model) {
        let fit = scheduling::NodeGroupFit::of(model);
        notes.extend(node_autoscalers::warnings(model, &fit, positions));
        notes.extend(fit.unschedulable_warnings(model, positions));
        notes.extend(network::unreachable_image_warnings(model, &fit, positions));
        notes.extend(platforms::unsupported_pods(model, &fit.fitting_groups, positions));
        if depth == LintDepth::Full {
            notes.extend(fit.pending_at_start_warnings(model, positions));
            notes.extend(network::pods_without_ip_warnings(model, positions));
        }
        notes.extend(loader_notes);
        if depth == LintDepth::Full || Spec::of(model).steps().any(|step| step.fails_whole_zone()) {
            notes.extend(karpenter::zone_spread_warnings(model, &fit.fitting_groups, positions));
        }
        notes.extend(workloads::blocking_pdb_warnings(model, positions));
        notes.extend(volumes::shared_claim_warnings(model, &notes, positions));
        notes.extend(fit.single_zone_warnings(model, positions));
        if depth == LintDepth::Full || Spec::of(model).steps().any(|step| step.zone_of_zonal_step().is_some()) {
            notes.extend(scheduling::all_nodes_in_one_zone_warning(model, positions));
            notes.extend(fargate::uneven_spread_warning(model));
        }
        notes.extend(workloads::single_replica_warnings(model));
        notes.extend(network::unused_coredns_warning(model, positions));
    } else {
        notes.push(Diagnostic::new(
            DiagnosticKind::PendingPods,
            String::new(),
            "cluster",
            "the cluster has no nodes at the start of the run, so all pods are Pending",
        ));
        notes.extend(loader_notes);
    }
    model.diagnostics = findings::merge_repeated_warnings(notes);
}

/// Keeps the first few warnings of a rule, and replaces the rest with one warning that counts them.
fn truncate_warnings(mut warnings: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if warnings.len() > LISTED_WORKLOADS_MAX + 1 {
        let more = counted(warnings.len() - LISTED_WORKLOADS_MAX, "more workload");
        let members = warnings.split_off(LISTED_WORKLOADS_MAX);
        let Diagnostic { kind, place, field, text, .. } = &members[0];
        let summary = Diagnostic::new(*kind, place, "deployments", format!("{more} like {field}: {text}"));
        warnings.push(Diagnostic { members: members.into(), ..summary });
    }
    warnings
}
