//! Evaluates a query over a time window. The window is split into chunks that are short enough for the server to
//! accept.

use super::client::{Client, QueryError};
use super::query::{EvaluationMode, Query};
use super::response::{Labels, Series, StringEncodedFloat};
use super::time_grid::{SeriesTable, TimeGrid};
use std::collections::BTreeMap;
use std::ops::Range;

/// The longest period that one request covers, which is one day. A step is at least a minute, so a request stays far
/// below Prometheus's limit of 11,000 points per series.
const CHUNK_SECONDS_MAX: i64 = 86_400;
/// The maximum number of values of one query that are held in memory.
const VALUES_MAX: usize = 64_000_000;

/// The aggregate of one series over a whole window.
#[derive(Debug, Default)]
pub struct SeriesSummary {
    /// The mean value of the series. For a native histogram, this is the mean rate at which the sum of its observations
    /// grows.
    pub mean: f64,
    /// The cumulative rate of each bucket of a classic histogram. The key is `f64::to_bits` of the bucket's upper
    /// bound. Bounds are not negative, so the keys sort in the same order as the bounds.
    pub classic_buckets: BTreeMap<u64, f64>,
    /// The non-cumulative rate of each bucket of a native histogram, keyed like `classic_buckets`. The bounds of a
    /// native histogram can change over time.
    pub native_buckets: BTreeMap<u64, f64>,
    pub samples: Vec<f64>,
}

pub type SummariesByLabels = BTreeMap<Labels, SeriesSummary>;

/// Evaluates a range query at every point of `grid`.
pub fn fetch_series(client: &mut Client, query: &Query, grid: TimeGrid) -> Result<SeriesTable, QueryError> {
    let mut table = SeriesTable::default();
    for_each_chunk(grid, |points| {
        let part = grid.subgrid(&points);
        let numbers = [("start", part.timestamp_of(0)), ("end", part.end), ("step", part.step)];
        let form = numbers.map(|(name, number)| (name, number.to_string()));
        let form = [&[("query", query.promql_for_period(grid.step))][..], &form].concat();
        for series in client.query("query_range", &form)? {
            let mut samples =
                series.samples().filter_map(|(time, value)| Some((part.point_index(time)?, value))).peekable();
            let (Some(key), Some(_)) = (query.row_key(&series.metric), samples.peek()) else { continue };
            let row = &mut table.rows.entry(key).or_insert_with(|| vec![f32::NAN; grid.point_count])[points.clone()];
            for (point, value) in samples {
                row[point] = value as f32 + if row[point].is_nan() { 0.0 } else { row[point] };
            }
            if table.rows.len() * grid.point_count > VALUES_MAX {
                return Err(QueryError::Rejected(format!(
                    "the result exceeds the limit of {VALUES_MAX} values. Shorten --window, or narrow --selector"
                )));
            }
        }
        Ok(())
    })?;
    Ok(table)
}

/// Aggregates a query over the period of `grid`. It evaluates an instant query at the end of each chunk of that period,
/// and averages the results, weighted by the length of the chunks.
pub fn fetch_summaries(client: &mut Client, query: &Query, grid: TimeGrid) -> Result<SummariesByLabels, QueryError> {
    let mut summaries = SummariesByLabels::new();
    for_each_chunk(grid, |points| {
        let part = grid.subgrid(&points);
        let form = [("query", query.promql_for_period(part.duration_s())), ("time", part.end.to_string())];
        for series in client.query("query", &form)? {
            let has_data = series.histogram.is_some() || series.samples().next().is_some();
            if let Some(key) = query.row_key(&series.metric).filter(|_| has_data) {
                summaries.entry(key).or_default().add(
                    &series,
                    query.evaluation,
                    part.point_count as f64 / grid.point_count as f64,
                );
            }
        }
        Ok(())
    })?;
    Ok(summaries)
}

impl SeriesSummary {
    fn add(&mut self, series: &Series, evaluation: EvaluationMode, weight: f64) {
        let weighted = |number: StringEncodedFloat| number.valid_value().unwrap_or(0.0) * weight;
        // Compare bounds as numbers, because Prometheus 3 writes `le="1.0"` where earlier versions write `le="1"`.
        let bits = |bound: f64| (bound >= 0.0).then(|| bound.abs().to_bits());
        for (_, value) in series.samples() {
            match series.metric.get("le") {
                _ if evaluation == EvaluationMode::ValueList => self.samples.push(value),
                Some(bound) => {
                    if let Some(bound) = bound.parse().ok().and_then(bits) {
                        *self.classic_buckets.entry(bound).or_default() += value * weight;
                    }
                }
                None => self.mean += value * weight,
            }
        }
        if let Some((_, histogram)) = &series.histogram {
            self.mean += weighted(histogram.sum);
            for &(_, lower, upper, count) in &histogram.buckets {
                // Prometheus omits empty buckets, and the map stores only upper bounds. To preserve this bucket's lower
                // bound, add an empty bucket that ends there.
                self.native_buckets.entry(bits(lower.0).unwrap_or(0)).or_default();
                *self.native_buckets.entry(bits(upper.0).unwrap_or(0)).or_default() += weighted(count);
            }
        }
    }
}

/// Splits the points of `grid` into consecutive chunks, and calls `request` for each chunk. If a request is too large
/// or times out, the chunk size is reduced for the retry and for all later chunks.
fn for_each_chunk(
    grid: TimeGrid,
    mut request: impl FnMut(Range<usize>) -> Result<(), QueryError>,
) -> Result<(), QueryError> {
    let mut size = (CHUNK_SECONDS_MAX / grid.step).max(1) as usize;
    let mut first = 0;
    while first < grid.point_count {
        let count = size.min(grid.point_count - first);
        match request(first..first + count) {
            Ok(()) => first += count,
            Err(QueryError::TooLarge(_)) if count > 1 => size = count / 2,
            // Waiting for a timeout takes minutes, so shrink the chunks more than after a size error.
            Err(QueryError::TimedOut) if count > 1 => size = count.div_ceil(6),
            Err(problem) => return Err(problem),
        }
    }
    Ok(())
}
