//! Finds the zone spreads that a rollout can undo, because they count the old pods.
//!
//! The other incidents start from pods that were placed afresh, so they cannot show that.

use super::harm::Outcome;
use super::survey::Cluster;
use crate::studies::shared::cluster_incidents::{Incident, rollout_of, running_workloads};
use crate::studies::shared::impact::source_of;
use crate::studies::shared::root_cause::RootCause;
use reports::diagnosis::{Cause, Subject};
use scenarios::audience::is_application;
use sim_eks::Model;
use sim_eks::objects::{UpdateStrategy, ZONE_LABEL};
use sim_eks::plan::WorkloadKind;
use sim_eks::spec::Spec;
use sim_kernel::SortedSet;

/// Returns whether a rollout can put all replicas of an application into one zone, if `other_zones` compete for them.
///
/// The last new pod may join the others if each other zone has at most `maxSkew` pods fewer. Those are old pods, and
/// only `maxSurge` of them are left by then.
pub(super) fn can_decay(model: &Model, workload: usize, other_zones: u32) -> bool {
    let (planned, spec) = (&model.deployments[workload], Spec::of(model).workload(workload));
    let spreads = spec.topology_spread().filter(|it| it.topology_key() == ZONE_LABEL && spec.is_selected_by_spread(it));
    let Some(skew) = spreads.map(|it| it.max_skew()).min().filter(|_| planned.replicas > 1 && other_zones > 0) else {
        return false;
    };
    let listed = model.workload(workload).map_or(&[][..], |it| &it.template.scheduling.topology_spread);
    let lasts = listed.iter().any(|it| it.topology_key == ZONE_LABEL && it.same_revision)
        || spec.pod_affinity_terms().any(|it| it.is_anti() && it.weight().is_none() && it.topology_key() == ZONE_LABEL);
    let surge = spec.declared_max_surge().unwrap_or(planned.replicas.div_ceil(4)).min(planned.replicas);
    !lasts
        && surge >= other_zones.saturating_mul(planned.replicas.saturating_sub(skew)).max(1)
        && planned.control.kind == WorkloadKind::Deployment
        && spec.rollout_settings().strategy == UpdateStrategy::RollingUpdate
        && model.cluster.fargate_profile_of(planned).is_none()
        && is_application(model, workload)
}

/// Returns the zone outage after a rollout of the workloads whose spread can decay, if there are any.
pub(super) fn incident(model: &Model, fitting_groups: &[Vec<usize>]) -> Option<Incident> {
    let mut rollouts = Vec::new();
    for workload in running_workloads(model) {
        let groups = fitting_groups[workload].iter().map(|group| &model.cluster.node_groups[*group]);
        let zones: SortedSet<_> = groups.clone().flat_map(|group| &group.zones).collect();
        // The scheduler counts only the zones that have nodes. A NodePool may have no more than the replicas need.
        let nodes = groups.map(|it| if it.pool.is_some() { model.deployments[workload].replicas } else { it.desired });
        let in_use = nodes.fold(0, u32::saturating_add).max(2).min(zones.len() as u32);
        if can_decay(model, workload, in_use.saturating_sub(1)) {
            rollouts.push(rollout_of(model, workload));
        }
    }
    (!rollouts.is_empty()).then(|| Incident::zone_outage_after(rollouts, model))
}

pub(super) fn cause(model: &Model, service: &str, workload: usize) -> RootCause {
    let text =
        format!("a rollout can put all replicas of {service} into one zone, because its spread counts the old pods");
    let cause = RootCause::new(Cause::SpreadDecay, Subject::Workload(service.to_owned()), text);
    RootCause { source: source_of(model, service, Some(workload)), ..cause }
}

/// Keeps only the harm of a lost spread. The rollout and the zone outage are incidents of their own.
pub(super) fn own_harm(outcome: Outcome, incident: &Incident, cluster: &Cluster) -> Outcome {
    let mut impacts = Vec::new();
    for mut impact in outcome.impacts {
        let is_rolled_out = |workload: &usize| incident.sets.contains(&rollout_of(&cluster.model, *workload));
        if matches!(impact.cause.id.kind, Cause::ReplicasInOneZone | Cause::ReplicasOnOneNode)
            && let Some(workload) = cluster.workloads_of(&impact.root).into_iter().find(is_rolled_out)
        {
            let named = cause(&cluster.model, &impact.root, workload);
            impact.diagnosed_cause = Some(std::mem::replace(&mut impact.cause, named).id);
            impacts.push(impact);
        }
    }
    Outcome { impacts, is_disrupted: outcome.is_disrupted, ..Outcome::default() }
}
