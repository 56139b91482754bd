//! A tested change that is not recommended, because only the cluster's owner can tell whether it is safe.

use crate::short_answer::{ShortAnswer, Topic, Weight};
use crate::study_result::label::QUESTION;
use crate::{Sentence, VerdictStatus, set_flags};
use serde::{Deserialize, Serialize};

/// The most `--set` flags that the sentence of a question lists.
const LISTED_SETTINGS_MAX: usize = 4;

/// A change that helped in the simulation, on top of the recommended changes. No patch has it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Question {
    /// The description, such as `run 2 replicas of worker and spread them out`.
    pub name: String,
    /// The `--set` arguments that apply the change.
    #[serde(rename = "set")]
    pub sets: Vec<String>,
    /// The names of all objects that the change edits.
    pub objects: Vec<String>,
    /// What the owner must check, as clauses that name all objects concerned.
    pub check_first: Vec<String>,
    /// The drawback, as a sentence without a final period.
    pub drawback: String,
    /// The increase of the monthly cost, in US dollars.
    pub usd_a_month: f64,
    /// The same as `check_first`, as one clause that names only the first few objects.
    pub condition: String,
    /// The change and its condition as one clause, which names the objects only once.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub summary: String,
}

impl Question {
    /// Adds the question to a short answer.
    #[doc(hidden)]
    pub fn add_to(&self, answer: &mut ShortAnswer) {
        let text = match self.summary.as_str() {
            "" => format!("{}; then it would help to {}", self.condition, self.name),
            summary => format!("it would help to {summary}"),
        };
        let is_only_remedy = answer.actions.is_empty() && answer.verdict == Some(VerdictStatus::Missed);
        answer.add(Topic::Question, if is_only_remedy { Weight::Essential } else { Weight::Useful }, text);
    }

    /// Returns the question as a sentence. The condition comes first, so that no summary shows the change without it.
    pub fn sentence(&self) -> Sentence {
        let settings = match self.sets.len() {
            count if count > LISTED_SETTINGS_MAX => {
                format!("Its {count} settings are under questions in the JSON result")
            }
            _ => format!("Try it with {}", set_flags(&self.sets)),
        };
        let text = format!("{}; then it would help to {}. {settings}", self.condition, self.name);
        Sentence { label: Some(QUESTION), text, outcome: None }
    }
}
