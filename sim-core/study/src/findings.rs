//! The aggregated results of the replications, as plain data.

use crate::model::{Better, Case, Unit};
use crate::stratified::{Mean, Point};
use crate::student::quantile;
use crate::verdict::Decision;
use crate::verdict::FEW_RUNS;
use serde::{Deserialize, Serialize};

/// What the replications of one plan tell together.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Findings {
    /// How many replications there were.
    pub replications: u32,
    /// Every measure over all replications, in the order of the records.
    pub total: Vec<Estimate>,
    /// The same by case, most probable first. Cases that no replication drew are absent.
    pub cases: Vec<CaseFindings>,
    /// Every series over all replications.
    pub bands: Vec<Band>,
    /// One row per replication, in order.
    pub runs: Vec<RunRow>,
    /// What became of the objectives that the study was asked about.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub decisions: Vec<Decision>,
}

impl Findings {
    /// A measure whose name is that of another with this ending has the same expected value, and less variance.
    pub const EXPECTED: &str = ".expected";

    /// The place in [`Findings::total`] of the values that best estimate the mean of the measure at `column`: its own, or
    /// those of the measure that ends in [`Findings::EXPECTED`]. A few runs are judged one by one, so they keep their own.
    pub fn column_for_mean(&self, column: usize) -> usize {
        let own = &self.total[column];
        let is_estimator = |other: &Estimate| other.name.strip_suffix(Self::EXPECTED) == Some(&own.name);
        (own.unit == Unit::Share && self.replications >= FEW_RUNS)
            .then(|| self.total.iter().position(is_estimator))
            .flatten()
            .unwrap_or(column)
    }

    /// A measure over all replications that gave it a value, by its place in [`Findings::total`].
    pub fn mean(&self, column: usize) -> Option<Mean> {
        if self.runs.is_empty() {
            return self.total[column].as_mean();
        }
        let column = self.column_for_mean(column);
        let weights: Vec<f64> = self.cases.iter().map(|case| case.case.probability).collect();
        let point = |run: &RunRow| {
            let value = run.values.get(column).copied().flatten();
            Point { case: run.case, y: value.unwrap_or(0.0), x: f64::from(u8::from(value.is_some())) }
        };
        Mean::of(&self.runs.iter().map(point).collect::<Vec<_>>(), &weights)
    }

    /// Whether the 95 % interval of a measure reaches no further than a share of its mean; one without a value never will.
    pub fn is_precise(&self, measure: &str, share: f64) -> bool {
        let found = self.total.iter().find(|estimate| estimate.name == measure);
        let Some((mean, half)) = found.and_then(|found| Some((found.mean?, found.half_width?))) else { return true };
        half <= share * mean.abs()
    }
}

/// What the replications of one case tell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CaseFindings {
    /// The case and its exact probability.
    pub case: Case,
    /// How many replications drew it.
    pub replications: u32,
    /// Every measure over those replications.
    pub measures: Vec<Estimate>,
}

/// A measure over replications, with its 95 % interval (Student t, stratified by case).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Estimate {
    /// The measure's name.
    pub name: String,
    /// Its unit.
    pub unit: Unit,
    /// Whether more is better.
    pub better: Better,
    /// What it is, in a sentence.
    pub definition: String,
    /// Replications that gave a value.
    pub n: u32,
    /// Mean of the values; `None` if there is none.
    pub mean: Option<f64>,
    /// Half the width of the 95 % interval of the mean; `None` below two values.
    pub half_width: Option<f64>,
    /// Smallest and largest value.
    pub range: Option<[f64; 2]>,
    /// Replications in which the wait that it measures was not over at the end: the true mean is larger.
    #[serde(default, skip_serializing_if = "is_none")]
    pub unfinished: u32,
}

impl Estimate {
    /// Takes over a mean with the interval that misses the truth with probability `error`; it needs two values.
    pub(crate) fn is(&mut self, mean: Option<Mean>, error: f64) {
        self.mean = mean.map(|mean| mean.value);
        self.half_width = mean.filter(|_| self.n > 1).and_then(|mean| mean.half_width(error));
    }

    /// What is still known of it where the rows of the replications were left out.
    fn as_mean(&self) -> Option<Mean> {
        let freedom = self.half_width.map_or(0, |_| self.n.saturating_sub(1).max(1));
        let error = self.half_width.map_or(0.0, |half| half / quantile(0.05, freedom));
        Some(Mean { value: self.mean?, error, freedom, skewness: 0.0 })
    }
}

fn is_none(count: &u32) -> bool {
    *count == 0
}

/// A series over replications: per window the mean, or the median of times, and its 95 % interval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Band {
    /// The series' name.
    pub name: String,
    /// Its unit.
    pub unit: Unit,
    /// Length of a window, seconds.
    pub window_s: f64,
    /// What it is, in a sentence.
    pub definition: String,
    /// Per window: mean over the replications that have a value there; of a series in seconds, their median.
    pub mean: Vec<Option<f64>>,
    /// Per window: lower end of the interval (equal to the mean below two values).
    pub low: Vec<Option<f64>>,
    /// Per window: upper end of the interval.
    pub high: Vec<Option<f64>>,
}

/// One replication in short.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunRow {
    /// Its number, from 0.
    pub replication: u32,
    /// Index into [`Findings::cases`].
    pub case: usize,
    /// The values of the measures, in the order of [`Findings::total`].
    pub values: Vec<Option<f64>>,
    /// The places of those whose wait was not over when the run ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unfinished: Vec<u32>,
}
