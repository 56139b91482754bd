//! Groups findings by their root cause, and ranks the groups by their harm to users.

use super::findings::Finding;
use crate::studies::shared::cluster_incidents::Kind;
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::Cause;
use reports::diagnosis::cause::Trait;
use reports::results::audit::Harm;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use std::cmp::Reverse;

/// How many outages of a public service one outage is worth if that service only probably calls the one that is down.
/// This and the next weights are assumptions, and only order the weaknesses.
const GUESSED_CALL_WEIGHT: f64 = 0.5;
/// The same for a service that no public one is known to call.
const INTERNAL_WEIGHT: f64 = 0.1;
/// How many failures of a zone or node a routine operation is worth, because it is more frequent.
const OPERATION_WEIGHT: f64 = 5.0;
/// The same for harm in normal operation.
const STEADY_STATE_WEIGHT: f64 = 100.0;

/// A root cause with its findings.
#[derive(Clone, Debug)]
pub(super) struct Weakness {
    pub id: WeaknessId,
    /// The findings, those that matter most first, and then from the most to the least frequent incident. Never empty.
    pub findings: Vec<Finding>,
    /// Whether the main finding needs two failures, or the loss of a whole node group.
    pub is_secondary: bool,
    /// Whether the harm is of a kind that never decides, such as the loss of synthetic requests within the limit.
    pub stays_within_limits: bool,
    /// The team's reason for accepting the weakness.
    pub accepted: Option<String>,
    /// Whether the weakness makes the verdict MISSED.
    pub decides: bool,
}

/// Orders findings by what keeps them from deciding the verdict. Those that decide come first.
fn standing(finding: &Finding) -> [bool; 4] {
    let is_secondary = finding.context.is_secondary;
    [!finding.decides(), !finding.is_confirmed, is_secondary, finding.accepted.is_some()]
}

/// Returns the seconds of downtime that a finding is worth, averaged over the placements.
pub(super) fn expected_harm_s(finding: &Finding) -> f64 {
    finding.chance * finding.impact.harm_s()
}

impl Weakness {
    /// Returns whether the weakness only drops requests, and gets a fix.
    pub fn is_fixable_drop(&self) -> bool {
        self.stays_within_limits
            && self.accepted.is_none()
            && self.main().impact.harm == reports::results::audit::Harm::LostRequests
            && self.main().impact.cause.id.kind.has(Trait::FixedByDraining)
    }

    /// Returns the finding that represents the weakness in reports.
    pub fn main(&self) -> &Finding {
        &self.findings[0]
    }

    /// Returns the findings that matter as much as the main one, such as all that decide.
    pub fn primary_findings(&self) -> impl Iterator<Item = &Finding> + Clone {
        self.findings.iter().filter(|finding| standing(finding) == standing(self.main()))
    }

    pub fn services(&self) -> SortedSet<&str> {
        self.primary_findings().map(|finding| finding.impact.service.as_str()).collect()
    }

    pub fn is_user_facing(&self) -> bool {
        self.primary_findings().any(|finding| finding.context.audience.is_user_facing)
    }

    fn of(id: WeaknessId, mut findings: Vec<Finding>, stays_within_limits: bool) -> Weakness {
        findings.compact_sort_by_cached_key(|it| {
            let (impact, audience) = (&it.impact, it.context.audience);
            let is_lesser = impact.harm == Harm::MissingReplicas;
            let relevance = [impact.cause.id != id, is_lesser, !audience.is_public, !audience.is_user_facing];
            (standing(it), relevance, it.run.case, impact.harm, impact.service != impact.root)
        });
        let main = &findings[0];
        let is_open = findings.iter().any(|finding| finding.counts);
        Weakness {
            is_secondary: main.context.is_secondary,
            accepted: main.accepted.clone().filter(|_| !is_open),
            decides: main.decides(),
            id,
            findings,
            stays_within_limits,
        }
    }

    /// Returns the expected harm, weighted by who notices it and by how often its incident happens.
    fn harm_to_users(&self) -> f64 {
        let weighted = |finding: &Finding| {
            let audience = finding.context.audience;
            let guessed = GUESSED_CALL_WEIGHT * audience.probable_public_callers as f64;
            let frequency = match finding.context.incident {
                Kind::AtRest => STEADY_STATE_WEIGHT,
                Kind::Operation => OPERATION_WEIGHT,
                _ => 1.0,
            };
            expected_harm_s(finding) * frequency * (guessed + if audience.is_public { 1.0 } else { INTERNAL_WEIGHT })
        };
        self.primary_findings().map(weighted).sum()
    }
}

/// Returns the weaknesses of `findings`, and of the `dropped` ones that stay within their limits. Those that fail the
/// audit come first, then those of user-facing services, and then the most harmful.
pub(super) fn group(findings: &[Finding], dropped: &[Finding]) -> Vec<Weakness> {
    let by_id = |findings: &[Finding]| {
        let mut by_id: SortedMap<WeaknessId, Vec<Finding>> = SortedMap::new();
        findings.iter().for_each(|it| by_id.entry(it.impact.cause.id.clone()).or_default().push(it.clone()));
        by_id
    };
    let mut harmful = by_id(findings);
    merge_spread_weaknesses(&mut harmful, findings);
    let mut weaknesses = Vec::new();
    for (id, mut dropped) in by_id(dropped) {
        if !findings.iter().any(|it| it.is_confirmed && it.impact.cause.id == id) {
            dropped.extend(harmful.remove(&id).into_iter().flatten());
            weaknesses.push(Weakness::of(id, dropped, true));
        }
    }
    weaknesses.extend(harmful.into_iter().map(|(id, findings)| Weakness::of(id, findings, false)));
    weaknesses.compact_sort_by_cached_key(|it| {
        let order = (!it.decides, it.stays_within_limits, standing(it.main()), !it.is_user_facing());
        (order, Reverse(it.harm_to_users() as u64), it.id.name())
    });
    weaknesses
}

/// Merges a workload's "replicas on one node" weakness into its "replicas in one zone" weakness, because spreading
/// across zones fixes both. Accepted weaknesses are not merged.
fn merge_spread_weaknesses(by_id: &mut SortedMap<WeaknessId, Vec<Finding>>, findings: &[Finding]) {
    let deciding = findings.iter().filter(|it| it.decides() && !it.context.is_secondary);
    for zonal in deciding.map(|it| &it.impact.cause.id).filter(|id| id.kind == Cause::ReplicasInOneZone) {
        let on_one_node = WeaknessId { kind: Cause::ReplicasOnOneNode, ..zonal.clone() };
        if by_id.get(&on_one_node).is_some_and(|findings| findings[0].accepted.is_none()) {
            let merged = by_id.remove(&on_one_node).unwrap_or_default();
            by_id.entry(zonal.clone()).or_default().extend(merged);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::diagnosis::Subject;

    fn names(findings: &[Finding]) -> Vec<String> {
        group(findings, &[]).iter().map(|weakness| weakness.id.name()).collect()
    }

    fn single(service: &str, downtime_s: f64) -> Finding {
        Finding::own_example(Cause::SingleReplica, service, downtime_s)
    }

    fn public(mut finding: Finding) -> Finding {
        (finding.context.audience.is_public, finding.context.audience.is_user_facing) = (true, true);
        finding
    }

    #[test]
    fn deciding_weaknesses_come_first_then_user_facing_ones_then_the_most_harmful() {
        let accepted = public(single("a", 9000.0)).into_accepted();
        let findings = [accepted, single("b", 700.0), single("c", 5000.0), public(single("d", 70.0))];
        assert_eq!(names(&findings), ["d", "c", "b", "a"].map(|it| format!("single-replica:{it}")));
    }

    #[test]
    fn routine_operation_outranks_a_longer_outage_in_a_failure() {
        let mut in_rollout = single("b", 700.0);
        in_rollout.context.incident = Kind::Operation;
        assert_eq!(names(&[single("a", 1400.0), in_rollout]), ["single-replica:b", "single-replica:a"]);
    }

    #[test]
    fn replicas_on_one_node_join_replicas_in_one_zone_unless_accepted() {
        let [zonal, on_node] =
            [Cause::ReplicasInOneZone, Cause::ReplicasOnOneNode].map(|kind| Finding::own_example(kind, "a", 700.0));
        assert_eq!(names(&[on_node.clone(), zonal.clone()]), ["replicas-in-one-zone:a"]);
        assert_eq!(names(&[on_node.into_accepted(), zonal]), ["replicas-in-one-zone:a", "replicas-on-one-node:a"]);
    }

    #[test]
    fn objects_of_different_kinds_with_one_name_are_different_weaknesses() {
        let objects = [Subject::LoadBalancer("a".to_owned()), Subject::Workload("a".to_owned())];
        assert_eq!(group(&objects.map(|it| Finding::example(Cause::IdleTimeout, it, "a", 700.0)), &[]).len(), 2);
    }
}
