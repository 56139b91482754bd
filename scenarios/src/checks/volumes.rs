//! Lint rules for pods that would need one ReadWriteOnce volume on two nodes at once.

use super::workloads::runs_on_ec2_nodes;
use crate::resolve::scenario::SourcePositions;
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::{Spec, WorkloadSpec};

/// Warns about replicas that share a ReadWriteOnce claim, and about rolling updates that such a claim blocks. It leaves out
/// the workloads whose volume one of the `notes` assumes.
pub(super) fn shared_claim_warnings(
    model: &Model,
    notes: &[Diagnostic],
    positions: &SourcePositions<'_>,
) -> Vec<Diagnostic> {
    let (mut replicated, mut blocked) = (Vec::new(), Vec::new());
    for (index, planned) in model.deployments.iter().enumerate() {
        let workload = Spec::of(model).workload(index);
        if planned.control.job.is_some() || !runs_on_ec2_nodes(model, planned) || !may_use_claim_elsewhere(&workload) {
            continue;
        }
        let name = model.workload_full_name(index);
        if notes
            .iter()
            .flat_map(Diagnostic::each)
            .any(|it| it.kind == DiagnosticKind::AssumedVolume && it.object == name)
        {
            continue;
        }
        if planned.replicas.max(workload.hpa_max_replicas().unwrap_or(0)) > 1 {
            replicated.push(index);
        }
        if workload.keeps_claim_during_rollout() {
            blocked.push(index);
        }
    }
    let name_of = |index: &usize| model.workload_full_name(*index);
    let warn = |kind, all: &[usize], key: &str, describe: fn(&str) -> String| {
        Diagnostic::of_each(all, name_of, |workloads| {
            let place = positions.workload_key_position(model, workloads[0], key);
            let names: Vec<String> = workloads.iter().map(name_of).collect();
            Diagnostic::new(kind, place, key, describe(&short_list(&names, 3, ListStyle::And)))
        })
    };
    let replicated = warn(DiagnosticKind::SharedClaim, &replicated, "volume_claims", |names| {
        format!(
            "the replicas of {names} share a ReadWriteOnce claim, so a pod on a second node can never start; use a \
             StatefulSet with volumeClaimTemplates, or a ReadWriteMany volume"
        )
    });
    let blocked = warn(DiagnosticKind::BlockedRollout, &blocked, Spec::BLOCKED_ROLLOUT_FIELD, |names| {
        format!(
            "a rolling update of {names} can never finish if a new pod lands on another node, because an old pod \
             keeps the ReadWriteOnce claim; set maxSurge: 0 and maxUnavailable: 100%, or use the Recreate strategy"
        )
    });
    replicated.into_iter().chain(blocked).collect()
}

fn may_use_claim_elsewhere(workload: &WorkloadSpec<'_>) -> bool {
    !workload.shared_volume_claims().is_empty() && !workload.has_required_node_colocation()
}
