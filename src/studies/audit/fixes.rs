//! Gives each weakness the remedy of its cause, and reports what the edits do.
//!
//! The recommended edits are confirmed together, and those with a condition on top of them.

use super::confirmation::Confirmation;
use super::editable::is_exempt;
use super::findings::Finding;
use super::margins;
use super::survey::{self, Cluster, Simulator, Survey};
use super::weaknesses::Weakness;
use crate::studies::shared::cluster_incidents::{Kind, Scope};
use crate::studies::shared::fixes::Recommendation;
use crate::studies::shared::fixes::derivation::{DerivedFix, Symptom, derive, merged};
use crate::studies::shared::fixes::modified_cluster::applicable_part;
use crate::studies::shared::fixes::patch::questions;
use crate::studies::shared::fixes::prices::Prices;
use crate::studies::shared::fixes::recommendation::recommendation;
use crate::studies::shared::fixes::search::ModelLoader;
use crate::studies::shared::remedies::{Proposal, proposals_for_margins};
use reports::Question;
use reports::diagnosis::Cause;
use reports::results::audit::{FixEffect, Harm};
use sim_kernel::{CompactSort, SortedMap};
use sim_study::StudyError;

#[derive(Default)]
pub(super) struct Fixes {
    /// The fix of each weakness that has one.
    pub all: Vec<DerivedFix>,
    /// The recommended ones, merged into one change for each remedy.
    pub changes: Vec<Recommendation>,
    /// The others.
    pub questions: Vec<Question>,
    pub prices: Prices,
    /// The runs with the recommended changes; `None` if there are none.
    pub recommended: Option<Confirmation>,
    /// The runs that also have the fixes with a condition; `None` if there are none.
    pub conditional: Option<Confirmation>,
    /// Whether the user has turned the fixes off.
    pub is_skipped: bool,
}

impl Fixes {
    /// Fixes the weaknesses that fail the audit or may do so, and the lesser ones with a plain remedy.
    pub fn find(survey: &Survey, weaknesses: &[Weakness], simulator: &Simulator<'_>) -> Result<Fixes, StudyError> {
        let load = |sets: &[String]| survey::load(&simulator.source, sets).ok();
        let symptoms: Vec<Symptom<'_>> = weaknesses.iter().flat_map(|it| symptoms(it, survey)).collect();
        let mut all = derive(&symptoms, &survey.cluster.model, &load, &|cause, it| is_exempt(cause, it, weaknesses));
        for fix in all.iter_mut().filter(|fix| weaknesses.iter().all(|it| it.id != fix.weakness || !it.decides)) {
            fix.changes.iter_mut().for_each(Proposal::ask_unless_a_setting);
        }
        all.extend(fixes_of_margins(survey, &load));
        all.compact_sort_by_key(|fix| weaknesses.iter().position(|it| it.id == fix.weakness));
        let mut recommended = Confirmation::run(&mut all, false, survey, simulator)?;
        while recommended.as_ref().is_some_and(|it| it.object_to(&mut all, weaknesses, survey)) {
            // The result must be that of the changes that the user gets.
            recommended = Confirmation::run(&mut all, false, survey, simulator)?;
        }
        if let Some(confirmation) = &recommended {
            // Nothing needs to be bought for a weakness that the recommended changes have made harmless.
            let masked = weaknesses
                .iter()
                .filter(|it| it.decides && !confirmation.findings_left(it, survey).iter().any(|left| left.decides()));
            masked.for_each(|weakness| {
                all.retain(|fix| fix.weakness != weakness.id || fix.is_recommended() || !fix.has_other_costs())
            });
        }
        let base = recommended.as_ref().map_or(survey, |it| &it.survey);
        let conditional = Confirmation::run(&mut all, true, base, simulator)?;
        if let Some(confirmation) = &conditional {
            confirmation.object_to(&mut all, weaknesses, base);
        }
        let prices = Prices::of(&all, &load, simulator.runner)?;
        let changes = merged(all.iter().filter(|fix| fix.is_recommended()));
        let changes = changes.iter().map(|it| recommendation(it, prices.by_remedy[&it.remedy])).collect();
        let questions = questions(&all, |weakness| prices.of_fix(weakness));
        Ok(Fixes { all, changes, questions, prices, recommended, conditional, is_skipped: false })
    }

    /// Returns the fix of a weakness, or else a recommended one that is also a remedy for it.
    pub fn of(&self, weakness: &Weakness) -> Option<&DerivedFix> {
        let also_helps = |fix: &&DerivedFix| {
            fix.is_recommended() && fix.addresses(&weakness.id, &weakness.main().context.cause_objects)
        };
        self.all.iter().find(|fix| fix.weakness == weakness.id).or_else(|| self.all.iter().find(also_helps))
    }

    /// Returns the runs that have a fix, unless they speak against it.
    pub fn runs_with(&self, fix: &DerivedFix) -> Option<&Confirmation> {
        if fix.has_condition() { &self.conditional } else { &self.recommended }
            .as_ref()
            .filter(|_| fix.objection.is_none())
    }

    /// Returns the fix of a weakness as a question, if it is not recommended.
    pub fn question_for(&self, weakness: &Weakness) -> Option<Question> {
        questions(self.of(weakness), |weakness| self.prices.of_fix(weakness)).pop()
    }

    /// Returns what the recommended changes do to a weakness of the survey `before`.
    pub fn effect_on(&self, weakness: &Weakness, before: &Survey) -> FixEffect {
        self.recommended.as_ref().map_or(FixEffect::Unchanged, |it| it.effect_on(weakness, before))
    }
}

/// Returns a symptom for each kind of harm that a weakness does in failures, and for each in operations.
fn symptoms<'w>(weakness: &'w Weakness, survey: &Survey) -> Vec<Symptom<'w>> {
    let mut groups: SortedMap<_, Vec<&Finding>> = SortedMap::new();
    for finding in weakness.primary_findings().filter(|it| it.impact.harm != Harm::Defect) {
        let recurs = finding.decides() || finding.counts && !finding.is_isolated;
        let is_minor = weakness.is_fixable_drop()
            || weakness.accepted.is_none()
                && (matches!(finding.impact.harm, Harm::LostEgress | Harm::LostSpread)
                    || weakness.id.kind == Cause::ZoneRebalancing);
        if !weakness.id.kind.is_observed() && (is_minor || recurs && !weakness.stays_within_limits) {
            groups.entry((finding.context.incident != Kind::Failure, finding.impact.harm)).or_default().push(finding);
        }
    }
    let mut symptoms = Vec::new();
    for ((_, harm), mut findings) in groups {
        // What survives a zone outage survives the loss of a node. Such incidents are also the same for all services.
        findings.compact_sort_by_key(|it| (survey.case_of(it).first.scope != Scope::Zone, it.run.case));
        let impacts = findings.iter().map(|finding| &finding.impact).collect();
        symptoms.push(Symptom { weakness: weakness.id.clone(), harm, impacts, incident: &findings[0].run.sets });
    }
    symptoms
}

fn fixes_of_margins(survey: &Survey, load: ModelLoader<'_>) -> Vec<DerivedFix> {
    let (Cluster { model, .. }, mut by_weakness) = (&survey.cluster, SortedMap::<_, Vec<_>>::new());
    for margin in margins::to_widen(survey) {
        by_weakness
            .entry(margins::weakness_id(&survey.cluster, margin.workload, margin.cause()))
            .or_default()
            .push(margin);
    }
    let mut fixes = Vec::new();
    for (weakness, margins) in by_weakness {
        let proposals = proposals_for_margins(model, &margins);
        let changes: Vec<_> = proposals.iter().filter_map(|it| applicable_part(it, model, model, load)).collect();
        fixes.extend((!changes.is_empty()).then_some(DerivedFix { weakness, changes, objection: None }));
    }
    fixes
}
