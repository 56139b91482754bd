//! The changes that only the cluster's owner can decide on, and the patches of all changes.

use super::{FullRunResults, Search};
use crate::studies::shared::fixes::derivation::{DerivedFix, merged};
use crate::studies::shared::fixes::modified_cluster::{ModifiedCluster, with_proposal_merged};
use crate::studies::shared::fixes::patch::{WeaknessPatch, questions};
use crate::studies::shared::remedies::Proposal;
use crate::studies::shared::root_cause::WeaknessId;
use reports::Question;
use reports::diagnosis::Subject;
use sim_study::StudyError;

impl Search<'_> {
    /// Returns the questions: those of the weaknesses, and then those that help the other objectives on top of them.
    /// `evidence` must come from runs of the current version with `seed`. The search may use up to `budget` runs.
    pub(crate) fn find_questions(
        &mut self,
        evidence: &FullRunResults<'_>,
        seed: u64,
        budget: u32,
    ) -> Result<Vec<Question>, StudyError> {
        let mut all = questions(&self.derived, |weakness| self.prices.of_fix(weakness));
        let Some(start) = self.with_conditional_fixes() else { return Ok(all) };
        let (load_model, earlier) = (self.load_model, start.sets());
        let load = |sets: &[String]| load_model(&[&earlier, sets].concat());
        let mut search = Search::new(&start.model, &load, self.runner, budget);
        (search.asks_questions, search.seed, search.derived) = (true, seed, self.derived.clone());
        search.original_collection = self.original_collection.filter(|_| earlier.is_empty());
        search.find_fixes(evidence)?;
        // A safe change helps only with the questions, and so becomes part of each.
        let changes = &search.current_version.changes;
        for asked in changes.iter().filter(|it| it.is_question()) {
            let parts = changes.iter().filter(|it| std::ptr::eq(*it, asked) || !it.is_question());
            let (fix, usd) = search.as_fix(asked, parts.cloned().collect());
            all.extend(questions([&fix], |_| usd));
            patch_for_objectives(&fix, usd).add_to(&mut self.patches);
        }
        Ok(all)
    }

    /// Returns the current version as it is if the owner agrees to the fixes of all weaknesses.
    pub(super) fn with_conditional_fixes(&self) -> Option<ModifiedCluster> {
        let agreed = merged(self.derived.iter().filter(|fix| fix.has_condition() && fix.objection.is_none()));
        self.load_version(
            agreed.iter().fold(self.current_version.changes.clone(), |all, it| with_proposal_merged(&all, it)),
        )
    }

    /// Adds a patch for each current change that the fixes of the weaknesses do not cover.
    pub(super) fn add_patches_for_objectives(&mut self, derived: &[Proposal]) {
        for change in &self.current_version.changes {
            if derived.iter().all(|it| it.sets() != change.sets()) {
                let (fix, usd) = self.as_fix(change, vec![change.clone()]);
                patch_for_objectives(&fix, usd).add_to(&mut self.patches);
            }
        }
    }

    /// Turns the current changes into questions, for a harm that the runs do not attribute to one of them.
    pub(crate) fn object_to_all(&mut self, objection: &str) {
        let changes = std::mem::take(&mut self.current_version.changes);
        self.derived.retain(|fix| !fix.is_recommended());
        for change in changes {
            let (fix, usd) = self.as_fix(&change, vec![change.clone()]);
            self.prices.by_weakness.insert(fix.weakness.clone(), usd);
            self.derived.push(DerivedFix { objection: Some(objection.to_owned()), ..fix });
        }
        for patch in self.patches.iter_mut().filter(|patch| patch.is_recommended) {
            (patch.is_recommended, patch.objection) = (false, Some(objection.to_owned()));
        }
        (self.current_version.model, self.added_monthly_cost_usd) = (self.original_model.clone(), 0.0);
    }

    /// Returns `changes` as the fix of the cause that `main` addresses, with their price.
    fn as_fix(&self, main: &Proposal, changes: Vec<Proposal>) -> (DerivedFix, f64) {
        let object = if let [only] = &main.edited_objects()[..] { only.subject.clone() } else { None };
        let weakness = WeaknessId { kind: main.cause, object: object.unwrap_or(Subject::Cluster) };
        let effects = changes.iter().filter_map(|change| self.effects_by_kind.get(&change.remedy));
        let usd = effects.fold(0.0, |sum, effect| sum + effect.added_monthly_cost_usd);
        (DerivedFix { weakness, changes, objection: None }, usd)
    }
}

fn patch_for_objectives(fix: &DerivedFix, usd_a_month: f64) -> WeaknessPatch {
    let problem = fix.weakness.kind.info().meaning.trim_end_matches('.').replace('`', "");
    WeaknessPatch::new(fix, problem, "it brings a missed objective closer to its target".to_owned(), usd_a_month)
}
