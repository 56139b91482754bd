//! Chooses among the remedies of a cause, by the configuration and by the kind of harm.

use super::scenario_queries::{affects_a_zone, can_lose_nodes, has_rollout_of, scales_out};
use super::target::Workload;
use super::{Proposal, Target, definitions};
use crate::studies::shared::limits::limit::{Kind, Usage};
use crate::studies::shared::limits::usage_today;
use reports::diagnosis::cause::RemedyId;
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_eks::Model;

/// Returns the changes that suit a weakness, in the order of its cause's row. The first that the user's files accept
/// is its fix.
pub(crate) fn own_remedies<'t>(target: &'t Target<'t>, harm: Harm) -> impl Iterator<Item = Proposal> + 't {
    let remedies = target.cause.info().remedies.iter().copied().filter(move |remedy| suits(*remedy, target, harm));
    remedies.filter_map(|remedy| {
        let proposal = Proposal::new(remedy, target.cause, definitions(remedy)[0].edits_for(target))?;
        Some(if covers_another_cause(remedy, target.cause) { proposal.covering_another_cause() } else { proposal })
    })
}

/// Tells a cause's forms apart where its remedies do not, by skipping the objects that have their setting.
fn suits(remedy: RemedyId, target: &Target<'_>, harm: Harm) -> bool {
    let (model, is_blocked) = (target.model, harm == Harm::BlockedOperation);
    let any_workload = |test: fn(Workload<'_>) -> bool| target.diagnosed_workloads().into_iter().any(test);
    match remedy {
        _ if target.cause == Cause::Quorum && remedy != RemedyId::ThreeVoters => {
            (remedy == RemedyId::AddDisruptionBudget) != (affects_a_zone(model) || can_lose_nodes(model))
        }
        // These only make a rollout or a start faster.
        RemedyId::FasterRollout | RemedyId::ParallelPodManagement => false,
        // An owner who allows no unavailable pod wants the capacity for one more.
        RemedyId::OneUnavailable
            if target.cause == Cause::NoSpareCapacity
                && any_workload(|it| it.spec().declared_max_unavailable().is_some()) =>
        {
            false
        }
        RemedyId::OneUnavailable => any_workload(|it| has_rollout_of(it.model, it.index)),
        RemedyId::Recreate => is_blocked,
        RemedyId::ZeroMaxUnavailable | RemedyId::WebhookExemptsItself => !is_blocked,
        RemedyId::ShorterGracePeriod => !matches!(harm, Harm::LostRequests | Harm::LostTime),
        RemedyId::ThirdZone => any_workload(|it| it.needs_three_zones()),
        RemedyId::RemoveZoneConstraint => target.cause == Cause::NodeSelector || any_workload(|it| it.names_one_zone()),
        RemedyId::StartupProbe | RemedyId::LongerStartupProbe => any_workload(|it| it.may_be_killed_at_start()),
        RemedyId::MoreCorednsReplicas | RemedyId::HigherCorednsMemoryLimit => !outgrows_resolver_on_all_nodes(model),
        RemedyId::ClusterAutoscaler => scales_out(model),
        RemedyId::NoClusterWideLimits => target.diagnosed_subjects.contains(&Subject::Cluster),
        _ => true,
    }
}

/// The VPC resolver limits the packets of each network interface, which the CoreDNS pods of a node share.
fn outgrows_resolver_on_all_nodes(model: &Model) -> bool {
    let groups = &model.cluster.node_groups;
    let nodes: u32 = groups.iter().map(|group| group.desired).sum();
    let is_beyond = |it: &Usage| it.kind == Kind::VpcResolver && it.is_exceeded && it.needed > nodes.into();
    nodes > 0 && groups.iter().all(|group| group.pool.is_none()) && usage_today(model).iter().any(is_beyond)
}

/// Returns whether a remedy buys something, although no lack of it is the cause.
fn covers_another_cause(remedy: RemedyId, cause: Cause) -> bool {
    match remedy {
        RemedyId::MoreNodes | RemedyId::LargerNodes | RemedyId::CapacityBuffer => {
            !matches!(cause, Cause::NoSpareCapacity | Cause::InstanceCapacity | Cause::NodeCpu | Cause::Preemption)
        }
        RemedyId::OnDemandInsteadOfSpot => cause != Cause::SpotInterruption,
        RemedyId::MultiAzDbCluster => true,
        _ => false,
    }
}
