//! A sentence of an answer.

use serde::{Deserialize, Serialize};
use sim_study::Judged;

/// A sentence of an answer.
#[derive(Clone, Debug, PartialEq)]
pub struct Sentence {
    /// What it tells, if it is not the answer itself: `why`, `fix`, `change`.
    pub label: Option<&'static str>,
    /// The sentence, without a final period.
    pub text: String,
    /// What it says of objectives, if it does.
    pub outcome: Option<Judged>,
}

impl Sentence {
    /// The answer itself.
    pub fn answer(outcome: Option<Judged>, text: impl Into<String>) -> Sentence {
        Sentence { label: None, text: text.into(), outcome }
    }

    /// The reason for it.
    pub fn why(text: impl Into<String>) -> Sentence {
        Sentence { label: Some("why"), text: text.into(), outcome: None }
    }

    /// What would help.
    pub fn fix(text: impl Into<String>) -> Sentence {
        Sentence { label: Some("fix"), text: text.into(), outcome: None }
    }

    /// What to change in a file to have what the answer says.
    pub fn change(text: impl Into<String>) -> Sentence {
        Sentence { label: Some("change"), text: text.into(), outcome: None }
    }

    /// As people read it: `why: no node has room`.
    pub fn told(&self) -> String {
        self.label.map_or_else(|| self.text.clone(), |label| format!("{label}: {}", self.text))
    }
}

/// A sentence in `result.json`: the label is part of its text.
#[derive(Serialize, Deserialize)]
struct Stored {
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<Judged>,
}

impl Serialize for Sentence {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Stored { text: self.told(), verdict: self.outcome }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Sentence {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Stored::deserialize(deserializer).map(|Stored { text, verdict }| Sentence::answer(verdict, text))
    }
}
