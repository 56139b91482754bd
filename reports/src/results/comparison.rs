//! Alternatives side by side. `result.json` stores this as `comparison`, and the page opens with it.

use super::{Detail, StudyResult};
use serde::{Deserialize, Serialize};
use sim_study::Unit;

const JSON_KEY: &str = "comparison";

/// What a row of the first screen's table of alternatives stands for.
pub(crate) const VARIANT_NOUN: &str = "variant";

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Comparison {
    /// A row for each alternative.
    pub table: Detail,
    /// The sentences that explain the table.
    pub note: String,
    /// A row for each alternative, and a column for each item of the bill that differs. It is empty if none does.
    pub costs: Detail,
    pub overlays: Vec<Overlay>,
}

/// One time series of all alternatives.
#[derive(Serialize, Deserialize)]
pub(crate) struct Overlay {
    pub title: String,
    pub unit: Unit,
    /// The time in the run at which the lines start.
    pub start_s: f64,
    pub target: Option<f64>,
    pub lines: Vec<OverlayLine>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct OverlayLine {
    pub name: String,
    pub window_s: f64,
    pub values: Vec<Option<f64>>,
}

impl Comparison {
    pub fn of(result: &StudyResult) -> Option<Comparison> {
        Comparison::deserialize(result.named.get(JSON_KEY)?).ok()
    }

    pub fn attach_to(&self, result: &mut StudyResult) {
        result.named.insert(JSON_KEY.to_owned(), serde_json::json!(self));
    }
}
