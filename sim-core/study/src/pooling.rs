//! Latency percentiles over the requests of all runs together. A mean of percentiles is no percentile.
//!
//! The requests of one run are not independent, so the interval comes from the runs: it is the interval of the share
//! of requests over the percentile, mapped back through the pooled histogram (Woodruff 1952).

use crate::findings::{Band, Estimate, Findings};
use crate::latency_histogram::{LatencyHistogram, LatencyRecorder, NOT_SERVED_S};
use crate::objective::Objective;
use crate::stratified_mean::{Mean, Point};
use serde::{Deserialize, Serialize};
use sim_kernel::SortedMap;

/// The runs of a case share this many histograms, which bounds the memory. Each is one observation for the interval.
const BATCHES_PER_CASE: u32 = 12;

/// The requests behind some percentiles of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LatencyDistribution {
    /// The name of each metric or series, with its percentile, such as 99.
    pub percentiles: Vec<(String, u8)>,
    /// One histogram for a metric, or one for each window of a series.
    pub histograms: Vec<LatencyHistogram>,
}

impl LatencyDistribution {
    /// Creates a distribution.
    pub fn new(percentiles: Vec<(String, u8)>, histograms: Vec<LatencyHistogram>) -> Self {
        LatencyDistribution { percentiles, histograms }
    }
}

/// Returns whether the estimate of a metric is a percentile of the requests of all runs, instead of a mean over runs.
pub fn is_pooled(metric: &str) -> bool {
    metric.rsplit('.').next().is_some_and(|last| last.starts_with("pooled"))
}

/// Returns the name of the pooled counterpart of a latency percentile.
pub fn pooled_metric(metric: &str) -> String {
    if is_pooled(metric) { metric.to_owned() } else { format!("{metric}.pooled") }
}

/// Returns the name of the metric that tests a latency objective: the number of requests over the target, less the
/// number that the percentile allows. Its mean over runs is positive exactly if the pooled percentile is over the target.
pub fn excess_metric(objective: &Objective) -> String {
    format!("{}.over_{:.0}us.excess", pooled_metric(&objective.measure), objective.threshold * 1e6)
}

impl Findings {
    /// Returns the name of the pooled percentile that judges an objective on `metric`, or else `metric`.
    pub fn pooled_or_same<'a>(&'a self, metric: &'a str) -> &'a str {
        let pooled = self.total.iter().find(|it| it.name.strip_suffix(".pooled") == Some(metric));
        pooled.map_or(metric, |estimate| &estimate.name)
    }
}

/// The distributions of the runs so far.
#[derive(Clone, Default)]
pub(crate) struct Pools(Vec<Pool>);

#[derive(Clone, Default)]
struct Pool {
    percentiles: Vec<(String, u8)>,
    /// The requests of a metric, by case and batch.
    batches: SortedMap<(usize, u32), LatencyHistogram>,
    /// The requests of a series, by window.
    windows: Vec<LatencyHistogram>,
}

impl Pools {
    /// Adds the distributions of the run that is number `ordinal` of its case.
    pub fn add(&mut self, distributions: Vec<LatencyDistribution>, case: usize, ordinal: u32) {
        self.0.resize_with(self.0.len().max(distributions.len()), Pool::default);
        for (pool, LatencyDistribution { percentiles, histograms }) in self.0.iter_mut().zip(distributions) {
            if percentiles.iter().any(|(name, _)| is_pooled(name)) {
                let batch = pool.batches.entry((case, ordinal % BATCHES_PER_CASE)).or_default();
                histograms.iter().for_each(|histogram| batch.merge(histogram));
            } else {
                pool.windows.resize_with(pool.windows.len().max(histograms.len()), LatencyHistogram::default);
                pool.windows.iter_mut().zip(&histograms).for_each(|(sum, added)| sum.merge(added));
            }
            pool.percentiles = percentiles;
        }
    }

    fn find(&self, name: &str) -> Option<(&Pool, f64)> {
        self.0.iter().find_map(|pool| {
            let (_, percentile) = pool.percentiles.iter().find(|(known, _)| known == name)?;
            Some((pool, f64::from(*percentile) / 100.0))
        })
    }

    /// Sets a pooled metric's estimate from the runs of one case, or of all. `weights` has each case's probability.
    pub fn estimate(&self, estimate: &mut Estimate, only_case: Option<usize>, weights: &[f64]) {
        // No pooled percentile exceeds that of the worst run, which stands in for it if the runs kept no histograms.
        (estimate.mean, estimate.half_width) = (estimate.range.map(|[_, worst]| worst), None);
        let (Some((pool, rank)), Some([best, worst])) = (self.find(&estimate.name), estimate.range) else { return };
        let batches = || pool.batches.iter().filter(|((case, _), _)| only_case.is_none_or(|only| only == *case));
        let mut all = LatencyRecorder::default();
        batches().for_each(|(_, batch)| all.merge(batch));
        let all = all.take();
        let Some(value) = all.quantile(rank) else { return };
        estimate.mean = Some(value);
        let mut points = Vec::new();
        for ((case, _), batch) in batches() {
            // Half of the percentile's own bucket counts as over it, because the bucket may be the last.
            let over = (batch.count_over(value) + batch.count_over(value.next_down())) as f64 / 2.0;
            points.push(Point { case: *case, y: over, x: batch.count() as f64 });
        }
        let Some(margin) = Mean::of(&points, weights).and_then(|share| share.half_width(0.05)) else { return };
        let [low, high] = [-margin, margin].map(|it| all.quantile(rank + it).unwrap_or(value).clamp(best, worst));
        estimate.half_width = (high < NOT_SERVED_S).then(|| (value - low).max(high - value));
    }

    /// Replaces the values of a band by the pooled percentiles.
    pub fn set_percentiles(&self, band: &mut Band) {
        if let Some((pool, rank)) = self.find(&band.name) {
            band.mean = pool.windows.iter().map(|window| window.quantile(rank)).collect();
        }
    }
}

/// Returns `other` minus `base`, for two pooled percentiles. There is no difference if either is not served.
/// `by_run` has the paired differences between the percentiles of single runs.
pub(crate) fn difference(base: &Estimate, other: &Estimate, by_run: Estimate) -> Estimate {
    let values = base.mean.zip(other.mean).filter(|(base, other)| base.max(*other) < NOT_SERVED_S);
    let is_always_served = [base, other].iter().all(|it| it.range.is_some_and(|[_, worst]| worst < NOT_SERVED_S));
    let mean = values.map(|(base, other)| other - base);
    let unpaired = base.half_width.zip(other.half_width).map(|(a, b)| libm::hypot(a, b));
    // The pairs' interval holds for the pooled difference too, once it is widened by the distance between the two.
    let paired = by_run.half_width.zip(by_run.mean.zip(mean)).map(|(half, (a, b))| half + (a - b).abs());
    let half_width = if is_always_served { paired } else { unpaired };
    Estimate { mean, half_width, range: by_run.range.filter(|_| is_always_served), ..by_run }
}
