//! The aggregated results of the replications, as plain data.

use crate::model::{Better, Case, Unit};
use crate::stratified_mean::{Mean, Point};
use crate::student_t::critical_value;
use crate::verdict::{Decision, MIN_RUNS_FOR_INTERVAL};
use serde::{Deserialize, Serialize};

/// The aggregated results of all replications of one plan (simulation input).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Findings {
    /// The number of replications.
    pub replications: u32,
    /// The estimate of each metric over all replications, in the order in which each run reports its metrics.
    pub total: Vec<Estimate>,
    /// The estimates for each [`Case`] (stratum), most probable first. Cases that occurred in no replication are
    /// omitted.
    pub cases: Vec<CaseFindings>,
    /// Each time series, aggregated over all replications.
    pub bands: Vec<Band>,
    /// One row per replication, in order.
    pub runs: Vec<RunRow>,
    /// The verdict on each objective of the study.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub decisions: Vec<Decision>,
}

impl Findings {
    /// The name suffix of metrics that estimate another metric with less noise. A metric named `x.expected` has the
    /// same mean as the metric `x`, but varies less between runs.
    pub const EXPECTED: &str = ".expected";

    /// Returns the index of the metric that best estimates the mean of `self.total[column]`.
    ///
    /// If the metric `x` at `column` is a fraction and a metric `x.expected` exists ([`Findings::EXPECTED`]), the
    /// result is the index of `x.expected`. Otherwise the result is `column`. With fewer than six runs the result is
    /// always `column`, because objectives are then judged by the actual value of each run.
    pub fn column_for_mean(&self, column: usize) -> usize {
        let estimate = &self.total[column];
        let is_estimator = |other: &Estimate| other.name.strip_suffix(Self::EXPECTED) == Some(&estimate.name);
        (estimate.unit == Unit::Share && self.replications >= MIN_RUNS_FOR_INTERVAL)
            .then(|| self.total.iter().position(is_estimator))
            .flatten()
            .unwrap_or(column)
    }

    /// Returns the mean of the metric `self.total[column]` over the runs that have a value for it. Runs are weighted
    /// according to the probability of their [`Case`] (a stratified mean). A [pooled](crate::is_pooled) percentile is
    /// returned as it is.
    pub fn mean(&self, column: usize) -> Option<Mean> {
        if self.runs.is_empty() || crate::is_pooled(&self.total[column].name) {
            return self.total[column].reconstruct_mean();
        }
        let column = self.column_for_mean(column);
        let weights: Vec<f64> = self.cases.iter().map(|case| case.case.probability).collect();
        let point = |run: &RunRow| {
            let value = run.values.get(column).copied().flatten();
            Point { case: run.case, y: value.unwrap_or(0.0), x: f64::from(u8::from(value.is_some())) }
        };
        Mean::of(&self.runs.iter().map(point).collect::<Vec<_>>(), &weights)
    }

    /// Returns whether the half-width of a metric's 95 % confidence interval is at most `fraction` times the metric's
    /// mean. Also returns true if the metric has no interval, so that a caller does not keep adding replications for a
    /// metric that has too few values.
    pub fn is_precise(&self, metric: &str, fraction: f64) -> bool {
        let found = self.total.iter().find(|estimate| estimate.name == metric);
        let Some((mean, half_width)) = found.and_then(|found| Some((found.mean?, found.half_width?))) else {
            return true;
        };
        half_width <= fraction * mean.abs()
    }
}

/// The aggregated results of the replications in one [`Case`] (stratum).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CaseFindings {
    /// The case and its exact probability.
    pub case: Case,
    /// The number of replications in which this case occurred.
    pub replications: u32,
    /// The estimate of each metric over the replications of this case.
    pub measures: Vec<Estimate>,
}

/// The mean of a metric over replications, with its 95 % confidence interval. The interval uses Student's
/// t-distribution, and runs are weighted by the probability of their [`Case`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Estimate {
    /// The name of the metric.
    pub name: String,
    /// The unit of the metric.
    pub unit: Unit,
    /// The direction in which the metric improves.
    pub better: Better,
    /// A one-sentence description of the metric.
    pub definition: String,
    /// The number of replications that have a value.
    pub n: u32,
    /// The mean of the values, or the [pooled](crate::is_pooled) percentile; `None` if no replication has a value.
    pub mean: Option<f64>,
    /// The half-width of the 95 % interval of the mean; `None` with fewer than two values.
    pub half_width: Option<f64>,
    /// The smallest and the largest value among the replications.
    pub range: Option<[f64; 2]>,
    /// The number of replications in which the metric is censored. A metric is censored if it measures a duration, such
    /// as an outage, that was still ongoing at the end of the run. If this count is not 0, the true mean is larger than
    /// `mean`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unfinished: u32,
}

impl Estimate {
    /// Sets the mean and the half-width of its confidence interval at significance level `alpha`. With fewer than two
    /// values, the half-width is `None`.
    pub(crate) fn set_mean(&mut self, mean: Option<Mean>, alpha: f64) {
        self.mean = mean.map(|mean| mean.value);
        self.half_width = mean.filter(|_| self.n > 1).and_then(|mean| mean.half_width(alpha));
    }

    /// Reconstructs a `Mean` with its standard error from `mean` and `half_width`. This is needed if `Findings::runs`
    /// is empty.
    fn reconstruct_mean(&self) -> Option<Mean> {
        let degrees_of_freedom = self.half_width.map_or(0, |_| self.n.saturating_sub(1).max(1));
        let standard_error =
            self.half_width.map_or(0.0, |half_width| half_width / critical_value(0.05, degrees_of_freedom));
        Some(Mean { value: self.mean?, error: standard_error, freedom: degrees_of_freedom, skewness: 0.0 })
    }
}

fn is_zero(count: &u32) -> bool {
    *count == 0
}

/// A time series aggregated over replications. Each time window has a mean and a 95 % confidence interval. A series of
/// durations has the median instead of the mean. A latency percentile is pooled over the requests of all runs, and its
/// bounds are the lowest and the highest value of any run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Band {
    /// The name of the series.
    pub name: String,
    /// The unit of the series.
    pub unit: Unit,
    /// The length of a window, in seconds.
    pub window_s: f64,
    /// A one-sentence description of the series.
    pub definition: String,
    /// The mean of each time window, over the replications that have a value in that window. For a series in seconds,
    /// this is the median or the pooled percentile instead.
    pub mean: Vec<Option<f64>>,
    /// The lower bound of each window's confidence interval. If a window has only one value, the bound equals the mean.
    pub low: Vec<Option<f64>>,
    /// The upper bound of each window's confidence interval.
    pub high: Vec<Option<f64>>,
}

/// The metric values of one replication.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunRow {
    /// The replication number, starting at 0.
    pub replication: u32,
    /// The case that occurred in this replication, as an index into [`Findings::cases`].
    pub case: usize,
    /// The metric values, in the order of [`Findings::total`].
    pub values: Vec<Option<f64>>,
    /// The indices in `values` of censored metrics: durations that were still ongoing at the end of the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unfinished: Vec<u32>,
}
