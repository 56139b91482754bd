//! One sentence of a study result, with an optional label such as `why` or `fix`.

use super::label::Label;
use serde::{Deserialize, Serialize};
use sim_study::VerdictStatus;

/// A sentence of a [`StudyResult`](crate::results::StudyResult), with an optional label.
#[derive(Clone, Debug, PartialEq)]
pub struct Sentence {
    /// The sentence's role, such as `why`, `fix` or `change`; `None` for the main conclusion.
    pub label: Option<&'static str>,
    /// The sentence, without a final period.
    pub text: String,
    /// The verdict that the sentence states, if any.
    pub outcome: Option<VerdictStatus>,
}

impl Sentence {
    /// Creates an unlabeled sentence that states a conclusion.
    pub fn answer(outcome: Option<VerdictStatus>, text: impl Into<String>) -> Sentence {
        Sentence { label: None, text: text.into(), outcome }
    }

    /// Creates a `why` sentence, which explains the conclusion.
    pub fn why(text: impl Into<String>) -> Sentence {
        Label::Why.sentence(text)
    }

    /// Creates a `fix` sentence, which suggests a remedy.
    pub fn fix(text: impl Into<String>) -> Sentence {
        Label::Fix.sentence(text)
    }

    /// Returns the text with its label as a prefix: `why: no node has free capacity`.
    pub fn told(&self) -> String {
        self.label.map_or_else(|| self.text.clone(), |label| format!("{label}: {}", self.text))
    }
}

/// A sentence as `result.json` stores it, with the label as a prefix of its text.
#[derive(Serialize, Deserialize)]
struct StoredSentence {
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<VerdictStatus>,
}

impl Serialize for Sentence {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        StoredSentence { text: self.told(), verdict: self.outcome }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Sentence {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        StoredSentence::deserialize(deserializer)
            .map(|StoredSentence { text, verdict }| Sentence::answer(verdict, text))
    }
}
