//! A tested change that is not recommended, because only the cluster's owner can tell whether it is safe.

use crate::short_answer::Entry;
use crate::study_result::label::Label;
use crate::{Sentence, set_flags};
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
    /// Returns the question as a sentence. The condition comes first, so that no summary shows the change without it.
    pub fn sentence(&self) -> Sentence {
        Label::Question.sentence(self.describe())
    }

    /// Returns the question as an entry of an answer.
    #[doc(hidden)]
    pub fn entry(&self) -> Entry {
        match self.summary.as_str() {
            "" => Label::Question.entry(self.describe()),
            summary => Label::Question.entry(format!("it would help to {summary}")).in_full(self.describe()),
        }
    }

    fn describe(&self) -> String {
        let settings = match self.sets.len() {
            count if count > LISTED_SETTINGS_MAX => {
                format!("Its {count} settings are under questions in the JSON result")
            }
            _ => format!("Try it with {}", set_flags(&self.sets)),
        };
        format!("{}; then it would help to {}. {settings}", self.condition, self.name)
    }
}
