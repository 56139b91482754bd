//! `ekssim snapshot --prometheus URL`: saves the load measured over a time window. It calls neither `kubectl` nor
//! `aws`.
//!
//! ```text
//!   workload_metrics, request_metrics --> collect --> fetch --> client --> downsample --> output_file
//! ```
//!
//! This is the only code in ekssim that opens a network connection.
//!
//! Queries use a step of at most five minutes. Each series is downsampled to keep the saved file small. Its peak is
//! recorded before that, so a short peak is kept even in a window of a whole week.
//!
//! A warning from the server, as for a partial response, is saved and shown by later runs. HTTP 401, 403 or 404, a
//! redirect, an HTML page or no data at all gives exit code 1, and leaves the directory unchanged.

mod client;
mod collect;
mod coverage;
mod discovery;
mod downsample;
mod endpoint;
mod fetch;
mod output_file;
mod query;
mod request_metrics;
mod response;
mod selector;
mod time_grid;
mod workload_metrics;

use super::directory::{self, UnindexedFile};
use super::print_note;
use crate::cli::arguments::Snapshot;
use crate::cli::exit::{Completion, Failure};
use crate::cli::{shell, terminal};
use client::Client;
use collect::MetricsCollector;
use downsample::SavedSeries;
use endpoint::Endpoint;
use output_file::PrometheusSnapshot;
use request_metrics::RequestQueryBuilder;
use scenarios::source::show_time;
use selector::Selector;
use sim_eks::quantity::{counted, show_duration};
use sim_kernel::SimDuration;
use std::path::Path;
use std::time::Duration;
use workload_metrics::WorkloadQueryBuilder;

/// Saves the metrics. With `--dry-run` or without `-o`, prints the queries instead.
pub fn snapshot(url: &str, arguments: &Snapshot) -> Result<Completion, Failure> {
    let options = &arguments.prometheus;
    let (endpoint, selector) = (Endpoint::new(url, &options.headers)?, Selector::parse(&options.selectors)?);
    let window = options.window();
    let Some(out) = arguments.out.as_ref().filter(|_| !arguments.dry_run) else {
        terminal::print(&terminal::strip_control_characters(&dry_run_queries(&selector, window)))?;
        return Ok(Completion::Success);
    };
    let file = UnindexedFile::new(out, output_file::FILE_NAME, output_file::KIND)?;
    if endpoint.sends_credentials_unencrypted() {
        print_note(&format!("credentials are sent to {} without encryption", endpoint.origin));
    }
    let mut client = Client::new(endpoint, options.ca_file.as_deref(), Duration::from_secs(arguments.timeout))?;
    client.check_connection()?;
    let end = options.end.unwrap_or_else(previous_minute_start);
    let Some(metrics) = MetricsCollector::new(&mut client, &selector, end, window).run()? else {
        return Err(Failure::System(format!(
            "no query found data in the {} before {}, so {} was not changed. Check --end, --selector and the tenant header",
            format_seconds(window),
            show_time(end),
            out.display()
        )));
    };
    file.write(|out| metrics.write(out))?;
    terminal::print(&terminal::strip_control_characters(&format_summary(&metrics, out)))?;
    Ok(Completion::Success)
}

/// Returns the start of the previous minute in Unix seconds, because later samples may not have arrived yet.
#[expect(clippy::disallowed_types, reason = "this is the time of the measurement, not of a run")]
fn previous_minute_start() -> i64 {
    let now = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    (now.as_secs() / 60 * 60) as i64 - 60
}

fn format_seconds(seconds: i64) -> String {
    show_duration(SimDuration::from_nanos(seconds as u64 * 1_000_000_000))
}

/// Returns the main queries, for `--dry-run`. The server is not contacted, so this assumes that all supported exporters
/// are present and use their default metric names.
fn dry_run_queries(selector: &Selector, window: i64) -> String {
    let range = coverage::step_for_window(window);
    let workloads =
        WorkloadQueryBuilder { selector, has_pod_owner_metric: true, rate_range: range, scrape_interval: 30 };
    let mut queries = [workloads.cadvisor_queries(), workloads.kube_state_metrics_queries()].concat();
    let sources = request_metrics::sources(Some(request_metrics::select_span_metric(&[])));
    let request_metrics =
        sources.into_iter().flat_map(|source| [Some(source.per_service), source.per_call_edge]).flatten();
    for metric in request_metrics.chain([request_metrics::api_server_metric()]) {
        let builder = RequestQueryBuilder { metric: &metric, selector, rate_range: range };
        queries.extend(
            [builder.request_rate_query()]
                .into_iter()
                .chain(builder.error_rate_query())
                .chain(builder.classic_histogram_queries()),
        );
    }
    queries.iter().map(|query| format!("# {}\n{}\n", query.title, query.promql_for_period(range))).collect()
}

fn format_summary(metrics: &PrometheusSnapshot, out: &Path) -> String {
    let window = &metrics.window;
    let path = out.join(output_file::FILE_NAME);
    let mut text = format!(
        "Wrote {}: {} until {}.\n",
        path.display(),
        format_seconds(window.end - window.start),
        show_time(window.end)
    );
    for record in metrics.queries.iter().filter(|record| !record.result.is_empty()) {
        let (noun, unit) = match record.measure.as_str() {
            "cpu" => ("workload", "cores"),
            "requests" if record.source == request_metrics::API_SERVER_SOURCE => ("operation", "requests/s"),
            "requests" if record.source.ends_with("-edges") => ("call edge", "calls/s"),
            "requests" => ("service", "requests/s"),
            _ => continue,
        };
        let mean: f64 = record.result.iter().map(SavedSeries::window_mean).sum();
        let at_peak = record.result.iter().filter_map(|row| row.at_peak).reduce(|a, b| a + b);
        let at_peak = at_peak.map(|value| format!(", {value:.2} at the peak")).unwrap_or_default();
        let (source, count) = (record.source.trim_end_matches("-edges"), counted(record.result.len(), noun));
        text += &format!("  {source}: {count}, {mean:.2} {unit} on average{at_peak}\n");
    }
    if let Some(peak) = window.peak_at {
        text += &format!("Peak: the {} before {}\n", format_seconds(window.resolution), show_time(peak));
    }
    let name = out.to_string_lossy();
    let check = shell::join_quoted(["ekssim", "check", "-f", &name, "--fit"]);
    match directory::has_other_files(out, output_file::FILE_NAME) {
        true => format!("{text}Next: {check}\n"),
        false => {
            let snapshot = shell::join_quoted(["ekssim", "snapshot", "-o", &name]);
            format!("{text}Next: add your manifests to the directory, or the cluster with {snapshot}\nThen: {check}\n")
        }
    }
}
