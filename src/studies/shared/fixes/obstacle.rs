//! Says why a weakness has no fix, and what its owner can do instead.

use crate::studies::shared::impact::Impact;
use crate::studies::shared::naming::Layout;
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::Cause;
use reports::diagnosis::cause::Role;
use reports::results::audit::Harm;
use reports::results::short_answer::format_names;
use scenarios::replica_safety::ReplicaSafety;
use sim_eks::Model;
use sim_eks::plan::workloads_with_full_name;
use sim_eks::spec::Spec;

/// The reason why a weakness has no fix.
pub(crate) struct Obstacle {
    /// A clause that holds for every weakness with this kind of obstacle.
    pub summary: &'static str,
    /// A clause on this weakness.
    pub text: String,
}

pub(crate) fn obstacle(impact: &Impact, layout: Layout<'_>) -> Obstacle {
    let (Layout { model, graph, .. }, Impact { root, cause, .. }) = (layout, impact);
    let workload = layout.workloads_of(root).first().copied().filter(|_| impact.is_caused_by_root());
    let safety =
        workload.filter(|_| cause.id.kind == Cause::SingleReplica).map(|it| ReplicaSafety::of(model, graph, it));
    let workload = workload.map(|index| Spec::of(model).workload(index));
    let (summary, text) = match (manual_fix(model, &cause.id), safety) {
        (Some(step), ..) => ("each needs a change by hand, which the report describes", step),
        (_, Some(ReplicaSafety::Unsafe(reason))) => (
            "a second replica needs replication or leader election first",
            format!(
                "more replicas of {root} are not safe, because {reason}. It needs replication, leader election or a managed service"
            ),
        ),
        (_, Some(ReplicaSafety::Unlikely(reason))) => (
            "a second replica needs replication or leader election first",
            format!(
                "more replicas of {root} may not be safe, because {reason}. If they are, set its more_replicas to safe"
            ),
        ),
        _ if workload.as_ref().is_some_and(|it| !it.shared_volume_claims().is_empty()) => (
            "give each pod its own volume, or use EFS",
            format!("give each pod of {root} its own volume, or use a shared file system such as EFS"),
        ),
        _ if workload.as_ref().is_some_and(|it| it.has_zonal_volume()) => (
            "the data is on EBS in one zone, so the application must replicate it",
            format!("{root} keeps its data on an EBS volume in one zone, so the application itself must replicate it"),
        ),
        _ if cause.id.kind == Cause::Fault && impact.harm == Harm::LostTime && workload.is_some() => (
            "keep requests away from pods that are Ready and cannot be reached",
            format!(
                "let the proxy before {root} retry a failed connection on another pod, or give its load balancer IP targets"
            ),
        ),
        _ if cause.id.kind.is(Role::Unexplained) || cause.id.kind == Cause::Fault => {
            ("ekssim has no patch for it", "ekssim has no patch for that".to_owned())
        }
        _ => ("ekssim has no patch for it", format!("{} (ekssim has no patch for it)", usual_fix(cause.id.kind))),
    };
    Obstacle { summary, text }
}

/// Returns instructions for a fix that no setting expresses.
fn manual_fix(model: &Model, id: &WeaknessId) -> Option<String> {
    let object = id.object_name()?;
    match id.kind {
        Cause::Evicted => {
            let histories = model.objects.measured.containers.get(object).into_iter().flatten();
            Some(match histories.map(|it| &it.evicted_for[..]).max() {
                Some("ephemeral-storage-limit") => {
                    format!("raise the ephemeral storage limit or emptyDir sizeLimit of {object}")
                }
                Some("ephemeral-storage" | "inodes") => format!("give the nodes of {object} a larger root volume"),
                _ => format!(
                    "give {object}, and the other pods on its nodes, requests and limits that match their usage"
                ),
            })
        }
        Cause::AdmissionWebhook => {
            model.webhooks.iter().find(|it| it.name == object && it.deployment.is_some() && !it.exempts_itself)?;
            Some(format!("{object} must admit its own pods, so exclude them with a namespaceSelector"))
        }
        Cause::ReplicasInOneZone | Cause::ReplicasOnOneNode => {
            model
                .cluster
                .fargate_profile_of(model.deployments.get(workloads_with_full_name(model, object).next()?)?)?;
            Some(format!(
                "Fargate ignores topology spread, so run {object} in each zone through a profile with only that subnet"
            ))
        }
        Cause::DisruptionBudget => manual_fix_of_budget(model, workloads_with_full_name(model, id.service()?).next()?),
        kind => Some(kind.info().by_hand).filter(|text| !text.is_empty()).map(|text| text.replace("{}", object)),
    }
}

fn manual_fix_of_budget(model: &Model, workload: usize) -> Option<String> {
    let budgets: Vec<_> = Spec::of(model).disruption_budgets_of(workload).filter_map(|it| it.pdb_object()).collect();
    match &budgets[..] {
        [_, _, ..] => {
            let names = format_names(&Vec::from_iter(budgets.iter().map(|budget| &budget.name)));
            Some(format!(
                "only you know which of the PodDisruptionBudgets {names} to delete, or to give a narrower selector"
            ))
        }
        [only] if only.protects_primary_until.is_some() && model.deployments.get(workload)?.replicas > 1 => {
            Some("give the NodePool a terminationGracePeriod, or run the database on a managed node group".to_owned())
        }
        [only] if only.operator.is_some() => {
            Some(format!("an operator owns the PodDisruptionBudget {}, so change its custom resource", only.name))
        }
        _ => None,
    }
}

/// Returns the first sentence of the usual fix for a cause, without its period.
pub(crate) fn usual_fix(cause: Cause) -> String {
    let usual = cause.info().fix;
    usual.split_once(". ").map_or(usual, |(first, _)| first).trim_end_matches('.').replace('`', "")
}
