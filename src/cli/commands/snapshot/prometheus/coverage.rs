//! Finds the part of the query window for which Prometheus has data, and the time of the peak load. It also warns about
//! gaps in the data, because the real peak may lie in a gap.

use super::format_seconds;
use super::query::Query;
use super::request_metrics::API_SERVER_SOURCE;
use super::time_grid::{SeriesTable, TimeGrid};
use std::ops::Range;

/// The maximum query step in seconds. The peak is averaged over one step, so a longer step would flatten it.
const STEP_MAX_S: i64 = 300;
/// The maximum number of values in a saved series. For a window of one week, this gives one value per hour.
const SAVED_VALUES_MAX: usize = 168;
/// The fraction of the window that the data must cover to avoid a warning.
const COVERAGE_MIN: f64 = 0.9;

/// Returns the query step for a window, in seconds. The step is a twelfth of the window, rounded down to whole minutes
/// and clamped to between 1 and 5 minutes.
pub fn step_for_window(window: i64) -> i64 {
    (window / 12 / 60 * 60).clamp(60, STEP_MAX_S)
}

/// The part of the query window that has data. It extends from the first to the last timestamp at which any query has a
/// value.
#[derive(Debug)]
pub struct DataCoverage {
    /// The timestamps at which range queries are evaluated. They cover the query window and one extra step before it. A
    /// value at the extra timestamp means that the data began before the window.
    pub grid: TimeGrid,
    pub points: Range<usize>,
    pub peak_point: Option<usize>,
    /// The length of the interval over which the peak value is averaged, in seconds.
    pub peak_resolution_s: i64,
}

/// The total CPU usage or request rate that one query measured. `totals` has the sum of the query's series for each
/// timestamp of the [`DataCoverage`].
struct TotalLoad<'q> {
    query: &'q Query,
    totals: Vec<Option<f64>>,
}

impl TotalLoad<'_> {
    fn sum(&self) -> f64 {
        self.totals.iter().flatten().sum()
    }

    fn points_with_data(&self) -> usize {
        self.totals.iter().flatten().count()
    }

    fn has_enough_coverage(&self) -> bool {
        self.points_with_data() as f64 >= COVERAGE_MIN * self.totals.len() as f64
    }
}

impl DataCoverage {
    /// Finds the part of the window that has data, and the time of the peak load. Returns `None` if the window has no
    /// data.
    pub fn find(tables: &[(Query, SeriesTable)], grid: TimeGrid) -> Option<DataCoverage> {
        let totals: Vec<_> = tables.iter().map(|(_, table)| table.sum_per_point(grid.point_count)).collect();
        let mut with_data = (1..grid.point_count).filter(|point| totals.iter().any(|totals| totals[*point].is_some()));
        let first = with_data.next()?;
        let points = first..with_data.next_back().unwrap_or(first) + 1;
        let mut span = DataCoverage { grid, points, peak_point: None, peak_resolution_s: grid.step };
        // Choose the query whose maximum defines the time of the peak. The criteria are, in order:
        // 1. Nearly complete data, because a recently installed exporter may have missed the peak.
        // 2. Request rates instead of CPU usage.
        // 3. The highest total, because an exporter that sees only a few requests may peak at another time.
        let rank = |load: &TotalLoad<'_>| (load.has_enough_coverage(), load.query.metric == "requests");
        let loads = span
            .total_loads(tables)
            .into_iter()
            .filter(|load| load.query.source != API_SERVER_SOURCE && load.sum() > 0.0);
        if let Some(load) = loads.max_by(|a, b| rank(a).cmp(&rank(b)).then(a.sum().total_cmp(&b.sum()))) {
            let totals = span.points.clone().zip(load.totals).filter_map(|(point, total)| Some((point, total?)));
            span.peak_point = totals.max_by(|a, b| a.1.total_cmp(&b.1)).map(|(point, _)| point);
            span.peak_resolution_s = load.query.rate_range;
        }
        Some(span)
    }

    /// Returns the number of consecutive points that are averaged into one value of a saved series. The groups are
    /// formed backwards from the last point, so the earliest group may be smaller.
    pub fn downsampling_factor(&self) -> usize {
        self.points.len().div_ceil(SAVED_VALUES_MAX)
    }

    /// Returns warnings about gaps that could hide the real peak.
    pub fn warnings(&self, tables: &[(Query, SeriesTable)]) -> Vec<String> {
        let length = |points: usize| format_seconds(points as i64 * self.grid.step);
        let (requested, found) = (length(self.grid.point_count - 1), length(self.points.len()));
        let mut warnings = Vec::new();
        if (self.points.len() as f64) < COVERAGE_MIN * (self.grid.point_count - 1) as f64 {
            warnings.push(format!(
                "Prometheus has data for only {found} of the {requested} window, so the peak may be higher"
            ));
        }
        for load in self.total_loads(tables) {
            let Query { title, rate_range: range, .. } = load.query;
            if !load.has_enough_coverage() {
                warnings
                    .push(format!("the data for {title} covers only {} of {found}", length(load.points_with_data())));
            }
            if *range > STEP_MAX_S {
                warnings.push(format!(
                    "scrapes are rare, so the peaks of {title} are averaged over {}",
                    format_seconds(*range)
                ));
            }
        }
        warnings
    }

    /// Returns the total load for each query that measures CPU usage or the request rate of services.
    fn total_loads<'t>(&self, tables: &'t [(Query, SeriesTable)]) -> Vec<TotalLoad<'t>> {
        let is_load =
            |query: &Query| matches!(query.metric.as_str(), "cpu" | "requests") && !query.source.ends_with("-edges");
        let loads = tables.iter().filter(|(query, _)| is_load(query));
        loads
            .map(|(query, table)| TotalLoad {
                query,
                totals: table.sum_per_point(self.grid.point_count)[self.points.clone()].to_vec(),
            })
            .collect()
    }
}
