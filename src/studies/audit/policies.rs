//! Tells whether an admission policy, which is not evaluated, may change the setting that a weakness blames.

use super::harm::RootCause;
use reports::diagnosis::Cause;
use sim_eks::Model;
use sim_eks::spec::Spec;

const SPREAD_FIELDS: &[&str] = &["topologySpreadConstraints", "podAntiAffinity"];
const BLAMED_FIELDS: [(Cause, &[&str]); 14] = [
    (Cause::SingleReplica, &["replicas"]),
    (Cause::TooFewReplicas, &["replicas"]),
    (Cause::ReplicasInOneZone, SPREAD_FIELDS),
    (Cause::ReplicasOnOneNode, SPREAD_FIELDS),
    (Cause::TopologySpread, SPREAD_FIELDS),
    (Cause::PodAffinity, SPREAD_FIELDS),
    (Cause::NoDisruptionBudget, &["PodDisruptionBudget"]),
    (Cause::RolloutStrategy, &["strategy"]),
    (Cause::Toleration, &["tolerations"]),
    (Cause::NodeSelector, &["nodeSelector", "nodeAffinity", "tolerations"]),
    (Cause::TerminationGracePeriod, &["terminationGracePeriodSeconds"]),
    (Cause::PreStop, &["preStop"]),
    (Cause::NoSpareCapacity, &["requests", "priorityClassName"]),
    (Cause::ReadinessProbe, &["readinessProbe"]),
];

/// Returns the warning about the policy, if there is one.
pub(super) fn doubt_about<'m>(cause: &RootCause, model: &'m Model) -> Option<&'m str> {
    let (_, fields) = BLAMED_FIELDS.iter().find(|(blamed, _)| blamed.name() == cause.kind)?;
    Spec::of(model).warning_about_mutation_of(fields)
}
