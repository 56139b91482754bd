//! The wording of a question.

use super::Entry;
use super::headline::set_flags;
use crate::results::Question;
use crate::results::short_answer::Topic;
use crate::results::study_result::label::Label;

/// The most `--set` flags that the sentence of a question lists.
const LISTED_SETTINGS_MAX: usize = 4;

/// The objection to a change that has not helped. Results store it as the first entry of [`Question::check_first`].
pub const NOT_ENOUGH: &str = "in the runs with it, the weakness did as much harm as before";

impl Question {
    /// Returns the question as an entry of an answer.
    pub fn entry(&self) -> Entry {
        match self.summary.as_str() {
            _ if self.has_not_helped() => {
                let entry = Label::Question.entry(format!("it does not help to {}", self.name));
                entry.under(Topic::Also).in_full(self.describe())
            }
            "" => Label::Question.entry(self.describe()),
            summary => Label::Question.entry(format!("it would help to {summary}")).in_full(self.describe()),
        }
    }

    /// Returns whether the runs with the change had as much harm as those without it.
    pub fn has_not_helped(&self) -> bool {
        self.check_first.first().is_some_and(|objection| objection == NOT_ENOUGH)
    }

    fn describe(&self) -> String {
        let settings = match self.sets.len() {
            count if count > LISTED_SETTINGS_MAX => {
                format!("Its {count} settings are under questions in the JSON result")
            }
            _ => format!("Try it with {}", set_flags(&self.sets)),
        };
        if self.has_not_helped() {
            return format!("it does not help to {}: {NOT_ENOUGH}. {settings}", self.name);
        }
        format!("{}; then it would help to {}. {settings}", self.condition, self.name)
    }
}
