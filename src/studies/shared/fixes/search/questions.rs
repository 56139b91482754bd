//! The second search, for the changes that would help but that only the cluster's owner can tell are safe. It starts
//! from the cluster with the safe changes, so that no question stands in for a safe fix.

use super::{FullRunResults, MarginalEffect, Search};
use crate::studies::shared::remedies::{Proposal, format_names};
use reports::Question;
use reports::internal::causes::RemedyId;
use sim_kernel::internal::SortedMap;
use sim_study::StudyError;

impl Search<'_> {
    /// Searches for questions about the problems that `evidence` shows. It must come from runs of the current version
    /// with `seed`. The search may use up to `budget` runs.
    pub(crate) fn find_questions(
        &self,
        evidence: &FullRunResults<'_>,
        seed: u64,
        budget: u32,
    ) -> Result<Vec<Question>, StudyError> {
        let safe_sets = self.current_version.sets();
        let load = |sets: &[String]| (self.load_model)(&[&safe_sets, sets].concat());
        let mut search = Search::new(&self.current_version.model, &load, self.runner, budget);
        search.asks_questions = true;
        search.original_collection = self.original_collection.filter(|_| safe_sets.is_empty());
        search.find_fixes(evidence, seed)?;
        Ok(to_questions(&search.current_version.changes, &search.effects_by_kind))
    }
}

/// Converts the changes of a search for questions. A safe change among them helps only with the questions, and so
/// becomes part of each.
pub(crate) fn to_questions(
    changes: &[Proposal],
    effects_by_kind: &SortedMap<RemedyId, MarginalEffect>,
) -> Vec<Question> {
    let to_question = |asked: &Proposal| {
        let parts = || changes.iter().filter(|it| std::ptr::eq(*it, asked) || !it.is_question());
        let mut question = Question::default();
        question.name = parts().map(Proposal::description).collect::<Vec<_>>().join(", and ");
        question.sets = parts().flat_map(Proposal::sets).collect();
        question.objects = asked.object_names();
        question.check_first = asked.cautions(|names| names.join(", "));
        question.condition = asked.cautions(format_names).join(", and ");
        let change = parts().map(Proposal::short_description).collect::<Vec<_>>().join(", and ");
        let is_all = |names: &[String]| names.len() > 1 && names.len() == question.objects.len();
        let conditions = asked.cautions(|names| if is_all(names) { "each".to_owned() } else { format_names(names) });
        question.summary = format!("{change}, but {}", conditions.join(", and "));
        question.drawback = asked.kind().drawback.to_owned();
        let effects = parts().filter_map(|part| effects_by_kind.get(&part.remedy));
        question.usd_a_month = effects.fold(0.0, |sum, effect| sum + effect.added_monthly_cost_usd);
        question
    };
    changes.iter().filter(|change| change.is_question()).map(to_question).collect()
}
