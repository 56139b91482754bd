//! The fix of one weakness, as a patch that stands alone.

use super::derivation::{DerivedFix, merged};
use super::format_cost;
use crate::studies::shared::remedies::{Proposal, format_names, raise_counts};
use crate::studies::shared::root_cause::WeaknessId;
use reports::answer::Entry;
use reports::results::sentence_format::capitalized;
use reports::results::short_answer::{NextStep, Topic};
use reports::{Question, StudyResult};
use serde::{Deserialize, Serialize};

/// An entry of `patches` in the result of `audit` or `advise`. Its texts have no final period.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct WeaknessPatch {
    /// The names of the weaknesses that have this fix. The first one names the patch.
    pub weaknesses: Vec<String>,
    /// The edit, as an instruction.
    pub title: String,
    /// The weakness and its harm.
    pub problem: String,
    /// What the runs with the edit have shown.
    pub effect: String,
    /// The price, such as `at no extra cost`.
    pub price: String,
    /// The drawback.
    pub drawback: String,
    /// What the owner must know to be true, because the input cannot show it.
    pub conditions: Vec<String>,
    /// What the runs hold against the edit.
    pub objection: Option<String>,
    /// Whether the edit is among the recommended changes. Otherwise it is a question.
    pub is_recommended: bool,
    /// The `--set` arguments that apply the edit.
    #[serde(rename = "set")]
    pub sets: Vec<String>,
}

impl WeaknessPatch {
    pub(crate) const KEY: &str = "patches";

    /// Returns the patches of a result of `audit` or `advise`.
    pub fn all_in(result: &StudyResult) -> Vec<WeaknessPatch> {
        result.named.get(Self::KEY).and_then(|list| Vec::deserialize(list).ok()).unwrap_or_default()
    }

    /// Makes patches apply together in any order: where several raise the same count, all get the highest.
    pub fn reconcile(patches: &mut [WeaknessPatch]) {
        let all: Vec<String> = patches.iter().flat_map(|patch| patch.sets.clone()).collect();
        patches.iter_mut().for_each(|patch| raise_counts(&mut patch.sets, &all));
    }

    pub(crate) fn new(fix: &DerivedFix, problem: String, effect: String, usd_a_month: f64) -> WeaknessPatch {
        let Question { name: title, sets, .. } = to_question(&fix.changes, None, usd_a_month);
        WeaknessPatch {
            weaknesses: vec![fix.weakness.name()],
            price: format_cost(usd_a_month, fix.has_other_costs()),
            drawback: Vec::from_iter(fix.changes.iter().map(|it| it.kind().drawback)).join(". "),
            conditions: fix.changes.iter().flat_map(Proposal::conditions).collect(),
            objection: fix.objection.clone(),
            is_recommended: fix.is_recommended(),
            title,
            problem,
            effect,
            sets,
        }
    }

    /// Adds the patch to a list, or only its weakness if the list has the same edit.
    pub(crate) fn add_to(self, patches: &mut Vec<WeaknessPatch>) {
        match patches.iter_mut().find(|it| it.sets == self.sets && it.is_recommended == self.is_recommended) {
            Some(known) => known.weaknesses.extend(self.weaknesses),
            None => patches.push(self),
        }
    }
}

/// Returns the step that writes the first of `patches` that the runs do not speak against, with the others of its kind.
pub(crate) fn step_to_choose<'p>(patches: impl Iterator<Item = &'p WeaknessPatch>) -> Option<NextStep> {
    let mut names = patches.filter(|patch| patch.objection.is_none()).flat_map(|patch| patch.weaknesses.first());
    let first = names.next()?;
    let kind = first.split(':').next()?;
    Some(NextStep::ChoosePatch(
        if names.any(|it| it.split(':').next() == Some(kind)) { kind } else { first }.to_owned(),
    ))
}

/// Returns the fixes that are not recommended as questions. Those with the same remedies and objection share one.
pub(crate) fn questions<'f>(
    fixes: impl IntoIterator<Item = &'f DerivedFix>,
    price_of: impl Fn(&WeaknessId) -> f64,
) -> Vec<Question> {
    let mut left: Vec<&DerivedFix> = fixes.into_iter().filter(|fix| !fix.is_recommended()).collect();
    let mut questions = Vec::new();
    while let Some(&first) = left.first() {
        let is_alike = |fix: &mut &DerivedFix| {
            fix.objection == first.objection
                && fix.changes.iter().map(|it| it.remedy).eq(first.changes.iter().map(|it| it.remedy))
        };
        let alike: Vec<&DerivedFix> = left.extract_if(.., is_alike).collect();
        let usd = alike.iter().fold(0.0, |sum, fix| sum + price_of(&fix.weakness));
        questions.push(to_question(&merged(alike), first.objection.as_ref(), usd));
    }
    questions
}

/// Returns a question as it stands under its problem.
pub(crate) fn question_as_remedy(question: &Question) -> Entry {
    if question.has_not_helped() {
        return Entry::context(Topic::Also, format!("It does not help to {}", question.name));
    }
    let mut text = capitalized(&question.summary);
    if question.usd_a_month >= 0.5 {
        text += &format!(" ({})", format_cost(question.usd_a_month, false));
    }
    Entry::context(Topic::Question, text)
}

/// Combines changes that belong together into one question.
pub(crate) fn to_question(parts: &[Proposal], objection: Option<&String>, usd_a_month: f64) -> Question {
    let asked: Vec<&Proposal> = parts.iter().filter(|it| it.is_question() || objection.is_some()).collect();
    let conditions = |format: &dyn Fn(&[String]) -> String| -> Vec<String> {
        objection.cloned().into_iter().chain(asked.iter().flat_map(|it| it.cautions(format))).collect()
    };
    let mut question = Question::default();
    question.name = Vec::from_iter(parts.iter().map(Proposal::description)).join(", and ");
    question.sets = parts.iter().flat_map(Proposal::sets).collect();
    question.objects = asked.iter().flat_map(|it| it.object_names()).collect();
    question.check_first = conditions(&|names| names.join(", "));
    question.condition = conditions(&|names| format_names(names)).join(", and ");
    let change = Vec::from_iter(parts.iter().map(Proposal::short_description)).join(", and ");
    let is_all = |names: &[String]| names.len() > 1 && names.len() == question.objects.len();
    let short = conditions(&|names| if is_all(names) { "each".to_owned() } else { format_names(names) });
    question.summary = format!("{change}, but {}", short.join(", and "));
    question.drawback = Vec::from_iter(asked.iter().map(|it| it.kind().drawback)).join(". ");
    question.usd_a_month = usd_a_month;
    question
}
