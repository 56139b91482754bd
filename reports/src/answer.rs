//! What a study of several plans answers: sentences, a table, and what one must know to read it. All formats tell the same.

mod json;
mod text;

use serde_json::Value;
use sim_study::Judged;
use std::collections::BTreeMap;

/// What a study of several plans answers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Answer {
    /// The command, without its program: `size`, `sweep`.
    pub study: String,
    /// The question that was asked: the title of the scenario.
    pub title: String,
    /// The command line that gives this answer again.
    pub command: String,
    /// The seed of all draws.
    pub seed: u64,
    /// The answer itself, what is most wanted first.
    pub sentences: Vec<Sentence>,
    /// The columns after that of the rows' names.
    pub columns: Vec<Column>,
    /// A row for each plan, or for each question that was asked of them.
    pub rows: Vec<Row>,
    /// What one must know to read the table.
    pub notes: Vec<String>,
    /// What programs look for by a name of its own, such as `best`; in JSON only.
    pub named: BTreeMap<String, Value>,
}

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

/// A column of an answer's table.
#[derive(Clone, Debug, PartialEq)]
pub struct Column {
    /// Its name for programs: the measure, or a word.
    pub name: String,
    /// Its name for people.
    pub heading: String,
}

/// A row of an answer's table.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    /// What it is about.
    pub name: String,
    /// What is set in it, by path: `[("nodes", "8")]`. Every row of a study that varies something has the same paths.
    pub settings: Vec<(String, String)>,
    /// A cell for each column.
    pub cells: Vec<Cell>,
    /// Why its figures are what they are.
    pub why: Option<String>,
    /// Whether it is the one that the answer names.
    pub is_chosen: bool,
}

/// A cell of an answer's table.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Cell {
    /// For people: a figure with its unit and interval.
    pub text: String,
    /// The figure alone, in the unit of the measure: shares as 0 to 1, times in seconds.
    pub value: Option<f64>,
    /// Its 95 % interval.
    pub interval: Option<[f64; 2]>,
    /// What became of the objective on it.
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

impl Column {
    /// A column by its name for programs and its heading.
    pub fn new(name: impl Into<String>, heading: impl Into<String>) -> Column {
        Column { name: name.into(), heading: heading.into() }
    }
}

impl Cell {
    /// A cell that holds words.
    pub fn words(text: impl Into<String>) -> Cell {
        Cell { text: text.into(), ..Cell::default() }
    }

    /// A cell with a figure, and how it is shown.
    pub fn figure(value: f64, text: impl Into<String>) -> Cell {
        Cell { text: text.into(), value: Some(value), ..Cell::default() }
    }
}
