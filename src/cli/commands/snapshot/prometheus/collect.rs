//! Runs the Prometheus queries of a snapshot in three passes:
//!
//! 1. Discovery queries find out which metrics exist.
//! 2. Range queries fetch the time series of those metrics.
//! 3. Summary queries compute aggregates over the period for which the range queries found data.

use super::client::{Client, QueryError};
use super::coverage::{DataCoverage, step_for_window};
use super::output_file::{PrometheusSnapshot, QueryRecord, Window};
use super::query::{EvaluationMode, Query};
use super::request_metrics::{self, RequestMetric, RequestMetricSource, RequestQueryBuilder};
use super::selector::Selector;
use super::time_grid::{SeriesTable, TimeGrid};
use super::workload_metrics::{self, WorkloadQueryBuilder};
use super::{discovery, downsample, fetch};
use crate::cli::commands::snapshot::print_note;
use crate::cli::exit::Failure;
use crate::cli::terminal;
use sim_kernel::CompactSort;

/// The minimum range of a PromQL `rate`, in scrape intervals. With four intervals, the rate still has enough samples if
/// one scrape is missed. Grafana's `$__rate_interval` uses the same factor.
const SCRAPES_PER_RATE_RANGE: i64 = 4;

/// A metrics snapshot in progress.
pub struct MetricsCollector<'a> {
    client: &'a mut Client,
    selector: &'a Selector,
    /// The timestamps at which range queries are evaluated. They cover the `--window` period and one extra step before
    /// it. A value at the extra timestamp means that the data began before the period.
    grid: TimeGrid,
    has_checked_single_cluster: bool,
    /// The range queries that returned data, each with its result.
    range_results: Vec<(Query, SeriesTable)>,
    /// The queries that aggregate over the whole period. They are deferred until the range queries have shown which
    /// part of the period has data.
    summary_queries: Vec<Query>,
    /// The request metrics that have data. Each is paired with the range to use in its PromQL `rate`, in seconds.
    request_metrics: Vec<(RequestMetric, i64)>,
    query_records: Vec<QueryRecord>,
    warnings: Vec<String>,
}

impl<'a> MetricsCollector<'a> {
    pub fn new(client: &'a mut Client, selector: &'a Selector, end: i64, window: i64) -> Self {
        let step = step_for_window(window);
        MetricsCollector {
            client,
            selector,
            grid: TimeGrid { end, step, point_count: (window as u64).div_ceil(step as u64) as usize + 1 },
            has_checked_single_cluster: false,
            range_results: Vec::new(),
            summary_queries: Vec::new(),
            request_metrics: Vec::new(),
            query_records: Vec::new(),
            warnings: Vec::new(),
        }
    }

    /// Runs all queries. Returns `None` if the window has no data.
    pub fn run(mut self) -> Result<Option<PrometheusSnapshot>, Failure> {
        self.collect_workloads()?;
        for source in request_metrics::sources(self.discover_span_metrics()?) {
            self.collect_request_metrics(source)?;
        }
        self.collect_request_metrics(RequestMetricSource {
            per_service: request_metrics::api_server_metric(),
            per_call_edge: None,
        })?;
        let Some(span) = DataCoverage::find(&self.range_results, self.grid) else { return Ok(None) };
        let grid = self.grid.subgrid(&span.points);
        span.warnings(&self.range_results).into_iter().for_each(|warning| self.warn(warning));
        for (query, table) in std::mem::take(&mut self.range_results) {
            self.query_records.push(QueryRecord::new(&query, downsample::series_rows(&table, &span, query.rate_range)));
        }
        for query in std::mem::take(&mut self.summary_queries) {
            if !self.collect_summary(&query, grid)? {
                print_no_data_note(&query);
            }
        }
        for (metric, range) in std::mem::take(&mut self.request_metrics) {
            self.collect_latency(
                &RequestQueryBuilder { metric: &metric, selector: self.selector, rate_range: range },
                grid,
            )?;
        }
        for warning in std::mem::take(&mut self.client.warnings) {
            self.warn(format!("the metrics may be incomplete, because Prometheus warned: {warning}"));
        }
        let step = grid.step * span.downsampling_factor() as i64;
        let window = Window {
            start: grid.start(),
            end: grid.end,
            step,
            resolution: span.peak_resolution_s,
            peak_at: span.peak_point.map(|point| self.grid.timestamp_of(point)),
        };
        Ok(Some(PrometheusSnapshot { window, warnings: self.warnings, queries: self.query_records }))
    }

    fn collect_workloads(&mut self) -> Result<(), Failure> {
        let containers =
            self.selector.series_selector(workload_metrics::CPU_METRIC, workload_metrics::CONTAINER_FILTER);
        let interval = self.discover_scrape_interval("cadvisor", "CPU use", containers)?;
        let title = "the owners of pods, so workloads are inferred from pod names";
        let owner_interval = self.discover_scrape_interval(
            "kube-state-metrics",
            title,
            self.selector.series_selector(workload_metrics::POD_OWNER_METRIC, ""),
        )?;
        let Some(scrape_interval) = interval.or(owner_interval) else { return Ok(()) };
        let range = self.rate_range(scrape_interval).max(owner_interval.map_or(0, |interval| 2 * interval));
        let builder = WorkloadQueryBuilder {
            selector: self.selector,
            has_pod_owner_metric: owner_interval.is_some(),
            rate_range: range,
            scrape_interval: scrape_interval.max(30),
        };
        for query in interval
            .map(|_| builder.cadvisor_queries())
            .into_iter()
            .flatten()
            .chain(builder.kube_state_metrics_queries())
            .chain(builder.coredns_queries())
        {
            match query.evaluation {
                EvaluationMode::TimeSeries => _ = self.collect_series(query)?,
                _ => self.summary_queries.push(query),
            }
        }
        Ok(())
    }

    /// Finds the names under which the server stores the OpenTelemetry span metrics. An upgrade of the OpenTelemetry
    /// Collector can rename these metrics, so several names may exist. The names with the most data in the window are
    /// chosen.
    fn discover_span_metrics(&mut self) -> Result<Option<RequestMetric>, Failure> {
        let query = discovery::discovery_query(
            "span-metrics",
            "span metrics",
            request_metrics::span_metric_names_query(self.selector),
        );
        // Use a range query over the whole window. An instant query would only find series from the last five minutes.
        let Some(table) = self.fetch_series(&query, self.grid)? else { return Ok(None) };
        let mut found: Vec<_> = table.rows.iter().collect();
        found.compact_sort_by_key(|(_, row)| row.iter().filter(|value| value.is_nan()).count());
        Ok(Some(request_metrics::select_span_metric(&found.into_iter().map(|(labels, _)| labels).collect::<Vec<_>>())))
    }

    fn collect_request_metrics(
        &mut self,
        RequestMetricSource { per_service: services, per_call_edge: edges }: RequestMetricSource,
    ) -> Result<(), Failure> {
        let discover_interval = |this: &mut Self, metric: &RequestMetric| {
            let series = this.selector.series_selector(&metric.counter, &metric.label_matchers);
            this.discover_scrape_interval(&metric.source_name, &metric.title, series)
        };
        let mut interval = discover_interval(self, &services)?;
        let mut metrics: Vec<RequestMetric> = interval.map(|_| services.clone()).into_iter().collect();
        // Look for `edges` even if `services` has no data. In a cluster without sidecars, an Istio gateway reports the
        // calls that it makes (`edges`), but no pod reports the requests that it receives (`services`).
        if let Some(edges) = edges.filter(|edges| interval.is_some() || edges.label_matchers != services.label_matchers)
        {
            interval = if interval.is_some() { interval } else { discover_interval(self, &edges)? };
            metrics.push(edges);
        }
        let Some(range) = interval.map(|interval| self.rate_range(interval)) else { return Ok(()) };
        for metric in metrics {
            let builder = RequestQueryBuilder { metric: &metric, selector: self.selector, rate_range: range };
            if self.collect_series(builder.request_rate_query())? {
                self.summary_queries.extend(builder.error_rate_query());
                self.request_metrics.push((metric, range));
            }
        }
        Ok(())
    }

    /// Returns the scrape interval of a metric in seconds, or `None` if the metric has no data.
    fn discover_scrape_interval(&mut self, source: &str, title: &str, series: String) -> Result<Option<i64>, Failure> {
        let points = ((self.grid.duration_s() - self.grid.step) as u64).div_ceil(discovery::STEP_S as u64) as usize;
        let grid = TimeGrid { end: self.grid.end, step: discovery::STEP_S, point_count: points };
        let Some(table) = self.fetch_series(&discovery::sample_count_query(source, title, series), grid)? else {
            return Ok(None);
        };
        // Check whether the server mixes data from several clusters. Only the first metric that has data is checked,
        // because the later metrics can carry pod labels, and a pod label named `cluster` need not name a Kubernetes
        // cluster.
        if !std::mem::replace(&mut self.has_checked_single_cluster, true) {
            discovery::check_single_cluster(&table, points, self.selector)?;
        }
        Ok(discovery::estimate_scrape_interval(&table))
    }

    fn rate_range(&self, scrape_interval: i64) -> i64 {
        self.grid.step.max(SCRAPES_PER_RATE_RANGE * scrape_interval)
    }

    /// Runs a range query and stores its result. Returns whether the result has data.
    fn collect_series(&mut self, query: Query) -> Result<bool, Failure> {
        if terminal::stderr_is_terminal() {
            terminal::print_stderr(&format!("Querying {}", query.title));
        }
        let Some(table) = self.fetch_series(&query, self.grid)? else { return Ok(false) };
        self.range_results.push((query, table));
        Ok(true)
    }

    fn fetch_series(&mut self, query: &Query, grid: TimeGrid) -> Result<Option<SeriesTable>, Failure> {
        let result = fetch::fetch_series(self.client, query, grid);
        let table = self.handle_query_result(query, result)?;
        if table.as_ref().is_some_and(|table| table.rows.is_empty()) {
            self.query_records.push(QueryRecord::new(query, Vec::new()));
            print_no_data_note(query);
        }
        Ok(table.filter(|table| !table.rows.is_empty()))
    }

    /// Runs a query that aggregates over the period of `grid`, and stores its result. Returns whether the result has
    /// data.
    fn collect_summary(&mut self, query: &Query, grid: TimeGrid) -> Result<bool, Failure> {
        let result = fetch::fetch_summaries(self.client, query, grid);
        let Some(summaries) = self.handle_query_result(query, result)? else { return Ok(false) };
        let has_data = !summaries.is_empty();
        self.query_records.push(QueryRecord::new(query, downsample::summary_rows(summaries)));
        Ok(has_data)
    }

    /// Queries and stores the latency histogram of a request metric. It tries the classic histogram first, and the
    /// native histogram if the classic one is missing or incomplete.
    fn collect_latency(&mut self, builder: &RequestQueryBuilder<'_>, window: TimeGrid) -> Result<(), Failure> {
        let mut empty = Vec::new();
        for query in builder.classic_histogram_queries() {
            if !self.collect_summary(&query, window)? {
                empty.push(query);
            }
        }
        let Some(first) = empty.first() else { return Ok(()) };
        if !builder.native_histogram_query().map_or(Ok(false), |native| self.collect_summary(&native, window))? {
            print_no_data_note(first);
        }
        Ok(())
    }

    /// Returns the value of a successful query. If the error affects only this query, records a warning and returns
    /// `None`. An error that affects all queries, or a timeout, ends the command.
    fn handle_query_result<T>(&mut self, query: &Query, result: Result<T, QueryError>) -> Result<Option<T>, Failure> {
        let reason = match result {
            Ok(value) => return Ok(Some(value)),
            Err(QueryError::TooLarge(reason)) => format!("{reason}, even for a single step. Narrow it with --selector"),
            Err(QueryError::Rejected(reason)) => reason,
            Err(problem) => return Err(self.client.to_command_failure(problem)),
        };
        self.warn(format!("the query of {} failed: {reason}", query.series_selector));
        self.query_records.push(QueryRecord { error: Some(reason), ..QueryRecord::new(query, Vec::new()) });
        Ok(None)
    }

    fn warn(&mut self, text: String) {
        if !self.warnings.contains(&text) {
            print_note(&text);
            self.warnings.push(text);
        }
    }
}

fn print_no_data_note(query: &Query) {
    print_note(&format!("no data for {}: {}", query.title, query.series_selector));
}
