//! Reduces query results to the rows of `prometheus.json`. The peak of a series is taken before the series is
//! downsampled.

use super::coverage::DataCoverage;
use super::fetch::{SeriesSummary, SummariesByLabels};
use super::response::Labels;
use super::time_grid::SeriesTable;
use serde::Serialize;
use std::ops::Range;

/// The maximum number of pod startup times that are saved for each workload.
const STARTUP_SAMPLES_MAX: usize = 200;

/// One series in `prometheus.json`. A list of numbers is stored as a space-separated string, so that a JSON formatter
/// keeps it on one line.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SavedSeries {
    #[serde(flatten)]
    pub key: Labels,
    pub mean: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peak: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_peak: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    coverage: Option<f64>,
    #[serde(skip_serializing_if = "String::is_empty")]
    values: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    buckets: String,
}

impl SavedSeries {
    /// Returns the mean over the whole window, with gaps counted as zero.
    pub fn window_mean(&self) -> f64 {
        self.mean * self.coverage.unwrap_or(1.0)
    }
}

/// Converts the result of a range query to rows. `range` is the range that the query uses in PromQL's `rate`, in
/// seconds.
pub fn series_rows(table: &SeriesTable, span: &DataCoverage, range: i64) -> Vec<SavedSeries> {
    // Leave points near a gap in the data out of the means. At such a point, `rate` has samples for only part of its
    // range, so the value is too low.
    let totals = table.sum_per_point(span.grid.point_count);
    let margin = (range as u64).div_ceil(span.grid.step as u64) as usize;
    let totals_near = |point: usize| &totals[point.saturating_sub(margin)..totals.len().min(point + margin + 1)];
    let is_complete: Vec<bool> =
        (0..totals.len()).map(|point| totals_near(point).iter().all(Option::is_some)).collect();
    let rows = table.rows.iter().filter_map(|(key, row)| {
        let value = |point: usize| Some(f64::from(row[point])).filter(|value| !value.is_nan());
        let has_no_complete_point = !span.points.clone().any(|point| is_complete[point] && value(point).is_some());
        let mean_of = |points: Range<usize>| {
            mean(points.filter(|point| has_no_complete_point || is_complete[*point]).filter_map(value))
        };
        let ends = (span.points.start + 1..span.points.end + 1).rev().step_by(span.downsampling_factor());
        let mut means: Vec<_> = ends
            .map(|end| mean_of(end.saturating_sub(span.downsampling_factor()).max(span.points.start)..end))
            .collect();
        means.reverse();
        let words: Vec<String> =
            means.iter().map(|mean| mean.map_or("_".to_owned(), |mean| format_number(mean, 4))).collect();
        let coverage = span.points.clone().filter_map(value).count() as f64 / span.points.len() as f64;
        Some(SavedSeries {
            key: key.clone(),
            mean: round_significant(mean_of(span.points.clone())?),
            peak: span.points.clone().filter_map(value).reduce(f64::max).map(round_significant),
            at_peak: span.peak_point.and_then(value).map(round_significant),
            coverage: (coverage < 1.0).then(|| round_significant(coverage)),
            values: words.join(" "),
            buckets: String::new(),
        })
    });
    rows.collect()
}

pub fn summary_rows(summaries: SummariesByLabels) -> Vec<SavedSeries> {
    let rows = summaries.into_iter().map(|(key, mut summary)| SavedSeries {
        key,
        mean: round_significant(mean(summary.samples.iter().copied()).unwrap_or(summary.mean)),
        buckets: format_buckets(&summary),
        values: format_quantiles(&mut summary.samples),
        ..SavedSeries::default()
    });
    rows.collect()
}

/// Formats a histogram as pairs of upper bound and cumulative rate, such as `0.1:5 0.25:9.5 +Inf:10`. Consecutive empty
/// buckets are merged.
fn format_buckets(summary: &SeriesSummary) -> String {
    let mut total = 0.0f64;
    let mut all = Vec::new();
    for (bits, rate) in &summary.classic_buckets {
        // Cumulative rates must never decrease. A bucket's rate can be lower than the previous bucket's if pods use
        // different bounds, or if a scrape happened between the updates of the two buckets.
        total = total.max(*rate);
        all.push((f64::from_bits(*bits), round_significant(total)));
    }
    if all.is_empty() && !summary.native_buckets.is_empty() {
        for (bits, rate) in &summary.native_buckets {
            total += rate;
            all.push((f64::from_bits(*bits), round_significant(total)));
        }
        all.push((f64::INFINITY, round_significant(total)));
    }
    // OpenTelemetry's span metrics processor adds a bucket whose bound is derived from the largest integer. Drop that
    // bucket, because `+Inf` covers it.
    all.retain(|(bound, _)| *bound < 1e12 || bound.is_infinite());
    let rate_at = |index: usize| all.get(index).map(|(_, rate)| *rate);
    let is_needed = |index: usize| {
        rate_at(index) != rate_at(index + 1) || rate_at(index) != rate_at(index.wrapping_sub(1)).or(Some(0.0))
    };
    let word = |(bound, rate): (f64, f64)| match bound.is_finite() {
        true => format!("{}:{rate}", format_number(bound, 6)),
        false => format!("+Inf:{rate}"),
    };
    (0..all.len()).filter(|index| is_needed(*index)).map(|index| word(all[index])).collect::<Vec<_>>().join(" ")
}

/// Formats the samples in ascending order. If there are more than [`STARTUP_SAMPLES_MAX`], only that many evenly spaced
/// quantiles are kept.
fn format_quantiles(samples: &mut [f64]) -> String {
    samples.sort_by(f64::total_cmp);
    let count = samples.len().min(STARTUP_SAMPLES_MAX);
    let kept = (0..count).map(|index| samples[index * (samples.len() - 1) / (count - 1).max(1)]);
    kept.map(|sample| format_number(sample, 4)).collect::<Vec<_>>().join(" ")
}

fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0u32), |(sum, count), value| (sum + value, count + 1));
    (count > 0).then(|| sum / f64::from(count))
}

/// Rounds to six significant digits.
fn round_significant(number: f64) -> f64 {
    format!("{number:.5e}").parse().unwrap_or(number)
}

/// Formats a number with `digits` significant digits, in plain or scientific notation, whichever is shorter.
fn format_number(number: f64, digits: usize) -> String {
    let number: f64 = format!("{number:.*e}", digits - 1).parse().unwrap_or(number);
    std::cmp::min_by_key(number.to_string(), format!("{number:e}"), String::len)
}
