//! The wording of a question.

use super::Entry;
use super::headline::set_flags;
use crate::results::study_result::label::Label;
use crate::results::{Question, Sentence};

/// The most `--set` flags that the sentence of a question lists.
const LISTED_SETTINGS_MAX: usize = 4;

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
