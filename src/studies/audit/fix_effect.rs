//! Tells what an audit's changes do to each weakness. A weakness is removed only if its cause is gone too.

use super::findings::Finding;
use super::fixes::{Fixes, display_names};
use super::harm::{Impact, NO_FAILOVER};
use super::margins::{CAUSES_OF_MARGINS, is_about_margin};
use super::naming::{Confinement, NODES_IN_ONE_ZONE};
use super::survey::Survey;
use super::weaknesses::{Weakness, expected_harm_s};
use crate::studies::Recommendation;
use crate::studies::cluster_incidents::Scope;
use reports::diagnosis::Cause;
use reports::internal::audit::FixEffect;
use sim_kernel::internal::SortedSet;

/// Harm counts as smaller if at most this fraction of it is left. The value is an assumption.
pub(super) const SMALLER_HARM_FRACTION: f64 = 0.8;

/// The kinds of root cause that have no [`Cause`], and that any change to their own object addresses.
const OWN_KINDS: [&str; 6] = ["quorum", "write-copies", "slow-failover", "fixed-primary", "unavailable", "other"];

impl Fixes {
    /// Returns what the changes do to a weakness of the survey `before`.
    pub fn effect_on(&self, weakness: &Weakness, before: &Survey) -> FixEffect {
        let Some(after) = self.after.as_ref().filter(|_| !self.leaves_quorum_exposed(weakness, before)) else {
            return FixEffect::Unchanged;
        };
        let (left, is_gone) = (self.findings_left(weakness, before), self.is_cause_gone(weakness, before, after));
        let harm_before: f64 = weakness.primary_findings(before).map(expected_harm_s).sum();
        let is_smaller = left.iter().map(|it| expected_harm_s(it)).sum::<f64>() < SMALLER_HARM_FRACTION * harm_before;
        match (left.is_empty(), is_gone) {
            (true, true) => FixEffect::Removed,
            // Rare harm is absent from most audits anyway.
            (true, false) if weakness.main().is_confirmed => FixEffect::Masked,
            (false, _) if is_smaller && !self.changes_for(weakness, before).is_empty() => FixEffect::Improved,
            _ => FixEffect::Unchanged,
        }
    }

    /// Returns the findings with the changes in which the services of a weakness still suffer the same harm in the same
    /// incident, even if the diagnosed cause has changed. Harm that belongs to another weakness of `before` is left
    /// out. So is a failover that is not triggered, which no change can remove and which is a weakness of its own.
    pub fn findings_left(&self, weakness: &Weakness, before: &Survey) -> Vec<&Finding> {
        let Some(after) = &self.after else { return Vec::new() };
        let key = |finding: &Finding, survey: &Survey| {
            (finding.impact.root.clone(), finding.impact.harm, survey.case_of(finding).title())
        };
        let old: SortedSet<_> = weakness.primary_findings(before).map(|finding| key(finding, before)).collect();
        let is_another = |name: String| {
            let has_name = |finding: &Finding| finding.decides() && finding.impact.cause.name() == name;
            before.findings.iter().any(has_name) && !weakness.findings.iter().any(has_name)
        };
        let is_left = |new: &&Finding| {
            (new.is_confirmed || new.is_likely())
                && (old.contains(&key(new, after))
                    || is_about_margin(&new.impact.cause) && new.impact.cause.name() == weakness.name)
                && (new.impact.cause.name() == weakness.name
                    || new.impact.cause.kind != NO_FAILOVER && !is_another(new.impact.cause.name()))
        };
        let dropped = after.dropped.iter().filter(|_| weakness.stays_within_limits);
        after.findings.iter().chain(dropped).filter(is_left).collect()
    }

    fn is_cause_gone(&self, weakness: &Weakness, before: &Survey, after: &Survey) -> bool {
        let Impact { root, cause, .. } = &weakness.main().impact;
        let network = &after.cluster.model.cluster.network;
        let is_remedy = |change: &Recommendation| {
            OWN_KINDS.contains(&&*cause.kind) || change.remedied_causes.iter().any(|it| it.name() == cause.kind)
        };
        match &cause.kind {
            kind if *kind == Cause::SingleNatGateway.name() => network.regional_nat || network.nat_gateways.len() > 1,
            kind if *kind == Cause::SingleReplica.name() => after.cluster.replicas_of(root) > 1,
            kind if kind == NODES_IN_ONE_ZONE => Confinement::of(root, &after.cluster).is_none(),
            _ => self.changes_for(weakness, before).into_iter().any(is_remedy),
        }
    }

    /// Returns whether the weakness is a service's own in a zone failure, and its quorum stays in too few zones.
    pub fn leaves_quorum_exposed(&self, weakness: &Weakness, before: &Survey) -> bool {
        let Impact { root, cause, .. } = &weakness.main().impact;
        cause.object.as_ref() == Some(root)
            && weakness.primary_findings(before).any(|finding| before.case_of(finding).first.scope == Scope::Zone)
            && display_names(root, &before.cluster).iter().any(|name| self.exposed_quorums.contains(name))
    }

    /// Returns the changes that address a weakness. A change to workloads counts if the weakness makes one of them
    /// fail. A change to other kinds of object counts if it was found for one of the weakness's incidents. A cause of the
    /// whole cluster that has its own change needs no other.
    pub fn changes_for(&self, weakness: &Weakness, before: &Survey) -> Vec<&Recommendation> {
        let (model, own) = (&before.cluster.model, own_names(weakness, before));
        let is_workload = |name: &String| {
            (0..model.deployments.len())
                .any(|it| model.workload_name(it) == name || model.workload_full_name(it) == *name)
        };
        let found = || weakness.findings.iter().filter_map(|finding| self.searched.get(&finding.run.sets)).flatten();
        let cause = &weakness.main().impact.cause;
        let widens_margin =
            |change: &Recommendation| change.remedied_causes.iter().any(|it| CAUSES_OF_MARGINS.contains(it));
        let is_relevant = |change: &&Recommendation| {
            if is_about_margin(cause) || widens_margin(change) {
                return change.remedied_causes.iter().any(|it| it.name() == cause.kind)
                    && change.objects.iter().any(|name| own.contains(name));
            }
            change.objects.iter().any(|name| own.contains(name))
                || !change.objects.iter().any(is_workload) && found().any(|set| change.sets.contains(set))
        };
        let has_own_cause = |change: &&Recommendation| change.cause.name() == weakness.name;
        match self.changes.iter().find(has_own_cause) {
            Some(change) => vec![change],
            None => self.changes.iter().filter(is_relevant).collect(),
        }
    }

    /// Returns the question whose change edits the object of a weakness.
    pub fn question_for(&self, weakness: &Weakness, before: &Survey) -> Option<&reports::Question> {
        let own = own_names(weakness, before);
        let mut questions = self.questions.iter().filter(|_| !is_about_margin(&weakness.main().impact.cause));
        questions.find(|question| question.objects.iter().any(|name| own.contains(name)))
    }
}

/// Returns the names by which a change can refer to the object of a weakness, or to the services in which it originates.
fn own_names(weakness: &Weakness, survey: &Survey) -> Vec<String> {
    let cause = &weakness.main().impact.cause;
    let roots = weakness.findings.iter().map(|it| &it.impact.root).filter(|_| cause.kind != NODES_IN_ONE_ZONE);
    let objects: SortedSet<&String> = roots.chain(&cause.object).collect();
    objects.iter().flat_map(|name| display_names(name, &survey.cluster)).collect()
}
