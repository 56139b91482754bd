//! Tells what an audit's changes do to each weakness. A weakness is removed only if its cause is gone too.

use super::findings::Finding;
use super::fixes::Fixes;
use super::naming::Confinement;
use super::survey::Survey;
use super::weaknesses::{Weakness, expected_harm_s};
use crate::studies::shared::cluster_incidents::Scope;
use crate::studies::shared::fixes::Recommendation;
use crate::studies::shared::fixes::derivation::{DerivedEdit, SMALLER_HARM_FRACTION, merged};
use crate::studies::shared::remedies::Proposal;
use crate::studies::shared::root_cause::WeaknessId;
use reports::diagnosis::{Cause, Subject};
use reports::internal::audit::FixEffect;
use reports::internal::causes::Trait;

impl Fixes {
    /// Returns what the changes do to a weakness of the survey `before`.
    pub fn effect_on(&self, weakness: &Weakness, before: &Survey) -> FixEffect {
        let Some(after) = self.after.as_ref().filter(|_| !self.leaves_quorum_exposed(weakness, before)) else {
            return FixEffect::Unchanged;
        };
        let (left, is_gone) = (self.findings_left(weakness, before), self.is_cause_gone(weakness, after));
        let harm_before: f64 = weakness.primary_findings().map(expected_harm_s).sum();
        let is_smaller = left.iter().map(|it| expected_harm_s(it)).sum::<f64>() < SMALLER_HARM_FRACTION * harm_before;
        match (left.is_empty(), is_gone) {
            (true, true) => FixEffect::Removed,
            // Rare harm is absent from most audits anyway.
            (true, false) if weakness.main().is_confirmed => FixEffect::Masked,
            (false, _) if is_smaller && !self.changes_for(weakness).is_empty() => FixEffect::Improved,
            _ => FixEffect::Unchanged,
        }
    }

    /// Returns the findings with the changes in which the services of a weakness still suffer the same harm in the same
    /// incident, even if the diagnosed cause has changed. Harm that belongs to another weakness of `before` is left
    /// out. So is a failover that is not triggered, which no change can remove and which is a weakness of its own.
    pub fn findings_left(&self, weakness: &Weakness, before: &Survey) -> Vec<&Finding> {
        let Some(after) = &self.after else { return Vec::new() };
        let is_another = |id: &WeaknessId| {
            let has_id = |finding: &Finding| finding.decides() && finding.impact.cause.id == *id;
            before.findings.iter().any(has_id) && !weakness.findings.iter().any(has_id)
        };
        let is_left = |new: &&Finding| {
            let (id, case) = (&new.impact.cause.id, after.case_of(new));
            let is_same_harm = |old: &Finding| {
                (&old.impact.root, old.impact.harm) == (&new.impact.root, new.impact.harm)
                    && before.case_of(old).is_same_as(case)
            };
            (new.is_confirmed || new.is_likely() || !weakness.main().is_confirmed && *id == weakness.id)
                && (weakness.primary_findings().any(is_same_harm)
                    || (id.kind.is_observed() || weakness.is_fixable_drop()) && *id == weakness.id)
                && (*id == weakness.id || id.kind != Cause::FailoverTrigger && !is_another(id))
        };
        let dropped = after.dropped.iter().filter(|_| weakness.stays_within_limits);
        after.findings.iter().chain(dropped).filter(is_left).collect()
    }

    fn is_cause_gone(&self, weakness: &Weakness, after: &Survey) -> bool {
        let (impact, network) = (&weakness.main().impact, &after.cluster.model.cluster.network);
        match impact.cause.id.kind {
            // A defect needs no run, so its absence is certain.
            _ if impact.harm == reports::internal::audit::Harm::Defect => true,
            Cause::SingleNatGateway => network.regional_nat || network.nat_gateways.len() > 1,
            Cause::SingleReplica => after.cluster.replicas_of(&impact.root) > 1,
            Cause::NodesInOneZone => Confinement::of(&impact.root, &after.cluster).is_none(),
            kind => {
                self.changes_for(weakness).iter().any(|it| kind.has(Trait::FixedByAnyOwnEdit) || it.is_remedy_for(kind))
            }
        }
    }

    /// Returns whether the weakness is a service's own in a zone failure, and its quorum stays in too few zones.
    pub fn leaves_quorum_exposed(&self, weakness: &Weakness, before: &Survey) -> bool {
        weakness.main().impact.is_caused_by_root()
            && weakness.primary_findings().any(|finding| before.case_of(finding).first.scope == Scope::Zone)
            && self
                .exposed_quorums
                .iter()
                .any(|it| weakness.main().context.root_objects.contains(&Subject::Workload(it.clone())))
    }

    /// Returns the changes that address a weakness.
    pub fn changes_for(&self, weakness: &Weakness) -> Vec<&Recommendation> {
        let (own, kind) = (own_objects(weakness), weakness.main().impact.cause.id.kind);
        let derived: Vec<_> =
            self.edits.iter().filter(|it| it.weakness == weakness.id).map(|it| it.proposal.remedy).collect();
        // The edit for another weakness may remove this one too.
        let also_helps = |change: &Recommendation| {
            let is_remedy = change.is_remedy_for(kind)
                || !kind.is_observed() && !change.cause.is_observed() && !weakness.is_fixable_drop();
            change.edited.iter().any(|it| it.concerns_any(&own)) && is_remedy
                || weakness.id == WeaknessId { kind: change.cause, object: Subject::Cluster }
        };
        self.changes
            .iter()
            .filter(|it| if derived.is_empty() { also_helps(it) } else { derived.contains(&it.remedy) })
            .collect()
    }

    /// Returns the question for a weakness, or for the one that takes its place, with the cause that it addresses.
    pub fn question_for(&self, weakness: &Weakness) -> Option<(&reports::Question, Cause)> {
        let is_replaced = !weakness.id.kind.is_observed() && self.remaining.iter().all(|it| it.id != weakness.id);
        let is_own = |edit: &&DerivedEdit| {
            edit.weakness == weakness.id
                || is_replaced && weakness.findings.iter().any(|it| it.impact.root == edit.root)
        };
        self.questions.iter().find_map(|(question, edits)| Some((question, edits.iter().find(is_own)?.proposal.cause)))
    }

    /// Returns the edits that were derived for a weakness, one for each remedy.
    pub fn edits_of(&self, id: &WeaknessId) -> Vec<Proposal> {
        let own = merged(self.edits.iter().filter(|edit| edit.weakness == *id).map(|edit| &edit.proposal));
        // Another weakness may have raised the same value further.
        let final_form = |own: &Proposal| {
            let same = self.edits.iter().filter(|it| it.proposal.remedy == own.remedy);
            merged(Vec::from_iter(same.filter_map(|it| it.proposal.on_objects_of(own))).iter()).pop()
        };
        own.iter().filter_map(final_form).collect()
    }
}

/// Returns the object of a weakness, and the services in which it originates, with their workloads.
fn own_objects(weakness: &Weakness) -> Vec<Subject> {
    let findings = weakness.findings.iter().filter(|_| weakness.id.kind != Cause::NodesInOneZone);
    findings.flat_map(|it| &it.context.root_objects).chain(&weakness.main().context.cause_objects).cloned().collect()
}
