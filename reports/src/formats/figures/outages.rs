//! The outage chart: bars for the periods in which each service, dependency and API client was down or degraded in one
//! run.
//!
//! A mean duration cannot be placed on a time axis, so the chart shows one stored run: the one that is worst for the
//! service that decides the verdict, or else the one with the most downtime. If
//! nothing was down or degraded in any stored run, the chart shows the worst variant instead. A variant's bars come
//! from its mean success rates over time, because its individual runs are not stored.

use crate::diagnosis::Report;
use crate::diagnosis::blast_radius::format_outage_duration;
use crate::formats::chart::{BarStyle, Gantt, GanttBar, GanttRow, MarkKind};
use crate::results::summary::{self, count_with_noun};
use sim_eks::Record;
use sim_eks::record::{BlockedPath, DependencyRecord, LimitStatus, ServiceDowntime, ServiceImpact};
use sim_kernel::{CompactSort, SimTime};
use sim_study::Findings;

/// The success rates below which a time window counts as down (`DOWN_THRESHOLD`) or as degraded
/// (`DEGRADED_THRESHOLD`).
const DOWN_THRESHOLD: f64 = 0.5;
const DEGRADED_THRESHOLD: f64 = 0.99;
/// An API client whose longest outage is shorter than one window of the time series gets a chart row only if the client
/// was degraded for at least this many seconds.
const CLIENT_DEGRADED_MIN_S: f64 = 60.0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum RowKind {
    Service,
    Dependency,
    ApplicationRequests,
    ApiClient,
}

/// The maximum number of rows of each kind, as (kind, limit, singular name, plural name).
const ROW_LIMITS: [(RowKind, usize, &str, &str); 3] = [
    (RowKind::Service, 8, "service", "services"),
    (RowKind::Dependency, 3, "dependency", "dependencies"),
    (RowKind::ApiClient, 5, "API client", "API clients"),
];

/// A chart row with its sort keys.
struct OutageRow {
    kind: RowKind,
    down_s: f64,
    /// The degraded time in seconds, including the downtime.
    degraded_s: f64,
    /// Whether this is the service that decides the verdict, and it exceeds its limit in this run.
    decides: bool,
    /// Whether the service was already down before the first fault.
    was_down_before_fault: bool,
    /// Whether some bars are missing, because the run recorded only the service's longest down and degraded periods.
    has_missing_periods: bool,
    row: GanttRow,
}

/// A success rate over time, of one run or as the mean of several.
struct SuccessRateSeries<'a> {
    name: &'a str,
    window_s: f64,
    values: &'a [Option<f64>],
}

/// Returns the outage chart, or `None` if nothing was down or degraded. If the chart shows a single run, the second
/// value is that run's replication number.
pub(crate) fn outage_chart(report: &Report) -> Option<(Gantt, Option<u32>)> {
    let runs = || report.records.iter().chain(&report.follow_up.missed_runs);
    let rows_by_run = || runs().map(|record| (record, run_outage_rows(report, record)));
    let shows_miss = |rows: &[OutageRow]| rows.iter().any(|row| row.decides && row.down_s > 0.0);
    let deciding = select_most_downtime(rows_by_run().filter(|(_, rows)| shows_miss(rows)));
    if let Some((record, rows)) = deciding.or_else(|| select_most_downtime(rows_by_run())) {
        let subtitle = run_subtitle(report, record, runs().count());
        return Some((build_gantt(report, subtitle, rows), Some(record.replication)));
    }
    // The chart's marks show when the base plan's faults occur. Remove the marks if the variant has different faults,
    // because they would be misleading.
    let has_same_steps = |name: &str| {
        let mut variants = report.plan.variants.iter().zip(report.variant_specs());
        variants
            .any(|(variant, spec)| variant.name == name && spec.objects().schedule(spec.plan()) == report.schedule())
    };
    let variants = report.variants.iter().map(|variant| (variant, mean_outage_rows(report, &variant.findings)));
    let (variant, rows) = select_most_downtime(variants)?;
    let runs = count_with_noun(variant.findings.replications.into(), "run");
    let subtitle = format!("Mean of {runs} of the variant \"{}\", not of \"{}\".", variant.name, report.plan.base);
    let mut chart = build_gantt(report, subtitle, rows);
    chart.marks.retain(|_| has_same_steps(&variant.name));
    Some((chart, None))
}

/// Returns the run or variant with the most service downtime. Ties are broken by total downtime, then by degraded time,
/// and then in favor of the first candidate.
fn select_most_downtime<T>(
    candidates: impl DoubleEndedIterator<Item = (T, Vec<OutageRow>)>,
) -> Option<(T, Vec<OutageRow>)> {
    let severity = |rows: &[OutageRow]| {
        let affected = || rows.iter().filter(|row| !row.was_down_before_fault);
        let service_down_s = affected().filter(|row| row.kind == RowKind::Service).map(|row| row.down_s).sum::<f64>();
        [service_down_s, affected().map(|row| row.down_s).sum(), affected().map(|row| row.degraded_s).sum()]
            .map(|s| s as u64)
    };
    candidates.filter(|(_, rows)| !rows.is_empty()).rev().max_by_key(|(_, rows)| severity(rows))
}

fn build_gantt(report: &Report, subtitle: String, mut rows: Vec<OutageRow>) -> Gantt {
    rows.compact_sort_by(|a, b| {
        let longer =
            b.decides.cmp(&a.decides).then(b.down_s.total_cmp(&a.down_s)).then(b.degraded_s.total_cmp(&a.degraded_s));
        let is_client = |row: &OutageRow| row.kind == RowKind::ApiClient;
        a.was_down_before_fault.cmp(&b.was_down_before_fault).then(is_client(a).cmp(&is_client(b))).then(longer)
    });
    let mut notes = Vec::from_iter(describe_outages_in_other_runs(report, &rows));
    notes.splice(..0, ROW_LIMITS.iter().filter_map(|limit| remove_excess_rows(&mut rows, *limit)));
    if rows.iter().any(|row| row.has_missing_periods) {
        notes.push("Only the longest periods of each service are drawn.".to_owned());
    }
    if rows.iter().any(|row| matches!(row.kind, RowKind::ApplicationRequests | RowKind::ApiClient)) {
        notes.push(
            "For requests and API clients, down means that over 50 % of requests fail, and degraded over 1 %."
                .to_owned(),
        );
    }
    Gantt {
        title: "What was down, and for how long".to_owned(),
        subtitle,
        width: Gantt::IMAGE_FILE_WIDTH,
        end_s: report.plan.duration.as_secs_f64(),
        marks: super::warm_up_and_fault_marks(report).into_iter().filter(|mark| mark.kind == MarkKind::Fault).collect(),
        legend: match rows.iter().all(|row| row.kind == RowKind::Service) {
            true => {
                vec![(BarStyle::Down, "down"), (BarStyle::Degraded, "degraded (replicas missing)")]
            }
            false => vec![(BarStyle::Down, "down"), (BarStyle::Degraded, "degraded")],
        },
        rows: rows.into_iter().map(|affected| affected.row).collect(),
        arrow_legend_label: "ongoing when the run ends",
        notes,
    }
}

fn run_subtitle(report: &Report, record: &Record, stored_run_count: usize) -> String {
    let (replication, runs) = (record.replication, report.findings.replications);
    let variant = crate::diagnosis::variants::names(report).into_iter().next().filter(|_| !report.variants.is_empty());
    let variant_suffix = variant.map_or_else(String::new, |name| format!(" of \"{name}\""));
    match stored_run_count {
        _ if runs == 1 => format!("The only run{variant_suffix}."),
        _ if stored_run_count == runs as usize => {
            format!("The worst of {runs} runs{variant_suffix} (replication {replication}).")
        }
        1 => format!("One of {runs} runs{variant_suffix} (replication {replication})."),
        _ => format!(
            "One of {runs} runs{variant_suffix}: replication {replication}, the worst of the {stored_run_count} recorded in full."
        ),
    }
}

/// Returns a row for everything that was down or degraded in a run.
fn run_outage_rows(report: &Report, record: &Record) -> Vec<OutageRow> {
    let end_s = report.plan.duration.as_secs_f64();
    let mut rows = Vec::new();
    if let Some(details) = report.details_of(record) {
        rows.extend(details.services.iter().map(|impact| service_row(impact, end_s)));
        rows.extend(details.dependencies.iter().map(|found| dependency_row(found, end_s)));
        let worst = report.blast_radius.limits.as_ref().and_then(|limits| limits.services.first());
        let is_deciding =
            |it: &&ServiceDowntime| it.status == LimitStatus::Over && worst.is_some_and(|w| w.name == it.service);
        if let Some(downtime) = details.service_downtimes.iter().find(is_deciding) {
            // A service can be down although it has ready pods, so its row comes from what the verdict counts.
            let bars = downtime.periods.iter().map(|it| period_bar(BarStyle::Down, (it.from, it.until), end_s));
            let row = row_from_spans(RowKind::Service, downtime.service.clone(), bars.collect());
            let lacks_pods = |it: &OutageRow| it.row.name == downtime.service && it.down_s > 0.0;
            match rows.iter_mut().find(|it| lacks_pods(it)) {
                Some(own) => own.decides = true,
                None => {
                    rows.retain(|it| it.row.name != downtime.service);
                    rows.push(OutageRow { decides: true, ..row });
                }
            }
        }
    }
    // Skip the network paths from nodes to the API server. Nodes in a failed zone always lose API access, and the chart
    // already has a row for the kubelets.
    rows.extend(
        record.closed_ways.iter().filter(|path| path.nodes.is_none()).map(|path| blocked_path_row(path, end_s)),
    );
    let metric_value = |metric: &str| record.measures.iter().find(|measure| measure.name == metric)?.value;
    let rates = record.series.iter().map(|series| SuccessRateSeries {
        name: &series.name,
        window_s: series.window_s,
        values: &series.values,
    });
    rows.extend(rates.filter_map(|rate| success_rate_row(report, &rate, metric_value)));
    rows.retain(|row| row.degraded_s > 0.0);
    rows
}

/// Returns rows for the requests and API clients whose mean success rate drops.
fn mean_outage_rows(report: &Report, findings: &Findings) -> Vec<OutageRow> {
    let value = |metric: &str| summary::find_estimate(&findings.total, metric)?.mean;
    let rates = findings.bands.iter().map(|series| SuccessRateSeries {
        name: &series.name,
        window_s: series.window_s,
        values: &series.mean,
    });
    rates.filter_map(|rate| success_rate_row(report, &rate, value)).filter(|row| row.degraded_s > 0.0).collect()
}

fn service_row(impact: &ServiceImpact, end_s: f64) -> OutageRow {
    let degraded = impact.degraded_periods.iter().map(|(from, until)| {
        let is_ongoing = impact.is_degraded_at_end && until.as_secs_f64() >= end_s;
        period_bar(BarStyle::Degraded, (*from, (!is_ongoing).then_some(*until)), end_s)
    });
    let down = impact.outages.iter().map(|outage| period_bar(BarStyle::Down, (outage.from, outage.until), end_s));
    let spans: Vec<GanttBar> = degraded.chain(down).collect();
    let (down_s, degraded_s) = (impact.down.as_secs_f64(), impact.degraded.as_secs_f64());
    let is_partial = total_length_s(&spans, BarStyle::Down) + 1.0 < down_s
        || total_length_s(&spans, BarStyle::Down) + total_length_s(&spans, BarStyle::Degraded) + 1.0 < degraded_s;
    let was_never_running = impact.never_served();
    let values = match was_never_running {
        true => vec!["not running".to_owned()],
        false => {
            format_down_and_degraded_times((down_s, impact.is_down_at_end), (degraded_s, impact.is_degraded_at_end))
        }
    };
    let remark = if was_never_running {
        "even before the fault".to_owned()
    } else {
        count_with_noun(impact.replicas.into(), "replica")
    };
    let row = GanttRow {
        name: impact.service.clone(),
        annotation: remark,
        duration_labels: values,
        is_bold: down_s > 0.0,
        bars: spans,
    };
    OutageRow {
        kind: RowKind::Service,
        down_s,
        degraded_s,
        decides: false,
        was_down_before_fault: was_never_running,
        has_missing_periods: is_partial,
        row,
    }
}

fn dependency_row(dependency: &DependencyRecord, end_s: f64) -> OutageRow {
    let spans = dependency.outages.iter().map(|outage| period_bar(BarStyle::Down, (outage.from, outage.until), end_s));
    row_from_spans(RowKind::Dependency, format!("dependency {}", dependency.name), spans.collect())
}

fn blocked_path_row(path: &BlockedPath, end_s: f64) -> OutageRow {
    let spans = path.closed.iter().map(|period| period_bar(BarStyle::Down, *period, end_s));
    row_from_spans(RowKind::ApiClient, format!("API path from {}", path.from), spans.collect())
}

/// Returns the chart row for a success rate series. Returns `None` if the series is not a success rate, or if it
/// belongs to an API client with only a few failed requests.
fn success_rate_row(
    report: &Report,
    series: &SuccessRateSeries<'_>,
    value_of: impl Fn(&str) -> Option<f64>,
) -> Option<OutageRow> {
    let spans =
        || low_success_rate_periods(series, report.plan.warm_up.as_secs_f64(), report.plan.duration.as_secs_f64());
    if series.name == "traffic.availability" {
        return Some(row_from_spans(RowKind::ApplicationRequests, "application requests".to_owned(), spans()));
    }
    let class = series.name.strip_prefix(super::AVAILABILITY_PREFIX)?;
    let mut client = row_from_spans(RowKind::ApiClient, format!("API client {class}"), spans());
    // One failed request can mark a whole window as down, so the bars can overstate an outage. Print the value of the
    // `api.outage` metric instead, which is also the value that the summary shows.
    let outage_s = value_of(&format!("api.outage.{class}"))?;
    if outage_s >= series.window_s {
        let is_ongoing = client.row.bars.iter().any(|span| span.is_unfinished && span.style == BarStyle::Down);
        client.row.duration_labels = vec![format!("longest outage {}", format_outage_duration(outage_s, is_ongoing))];
        client.down_s = outage_s;
    } else if client.degraded_s < CLIENT_DEGRADED_MIN_S {
        return None;
    }
    Some(client)
}

/// Returns the periods after the warm-up in which the success rate was low. A time window without requests keeps the
/// state of the previous window: down, degraded or healthy.
fn low_success_rate_periods(series: &SuccessRateSeries<'_>, warm_up_s: f64, end_s: f64) -> Vec<GanttBar> {
    let mut spans = Vec::new();
    for (style, threshold) in [(BarStyle::Degraded, DEGRADED_THRESHOLD), (BarStyle::Down, DOWN_THRESHOLD)] {
        let mut ongoing: Option<GanttBar> = None;
        for (index, rate) in series.values.iter().enumerate() {
            let from_s = index as f64 * series.window_s;
            let to_s = (from_s + series.window_s).min(end_s);
            match rate.filter(|_| from_s >= warm_up_s && from_s < end_s) {
                Some(rate) if rate < threshold => {
                    ongoing.get_or_insert(GanttBar { from_s, to_s, style, is_unfinished: false }).to_s = to_s;
                }
                Some(_) => spans.extend(ongoing.take()),
                None => {}
            }
        }
        spans.extend(ongoing.map(|span| GanttBar { to_s: end_s, is_unfinished: true, ..span }));
    }
    spans
}

/// Creates a chart row. Its downtime and degraded time are the total lengths of the corresponding `spans`.
fn row_from_spans(kind: RowKind, name: String, spans: Vec<GanttBar>) -> OutageRow {
    let is_ongoing = |style| spans.iter().any(|span| span.is_unfinished && span.style == style);
    let down_s = total_length_s(&spans, BarStyle::Down);
    let degraded_s = total_length_s(&spans, BarStyle::Degraded).max(down_s);
    let values = format_down_and_degraded_times(
        (down_s, is_ongoing(BarStyle::Down)),
        (degraded_s, is_ongoing(BarStyle::Degraded)),
    );
    let row = GanttRow { name, annotation: String::new(), duration_labels: values, is_bold: down_s > 0.0, bars: spans };
    OutageRow {
        kind,
        down_s,
        degraded_s,
        decides: false,
        was_down_before_fault: false,
        has_missing_periods: false,
        row,
    }
}

fn period_bar(style: BarStyle, (from, until): (SimTime, Option<SimTime>), end_s: f64) -> GanttBar {
    let to_s = until.map_or(end_s, |until| until.as_secs_f64());
    GanttBar { from_s: from.as_secs_f64(), to_s, style, is_unfinished: until.is_none() }
}

fn total_length_s(spans: &[GanttBar], style: BarStyle) -> f64 {
    spans.iter().filter(|span| span.style == style).map(|span| span.to_s - span.from_s).sum()
}

/// Formats the two durations as `down 6m20s` and `degraded 31m`. Each argument holds a duration in seconds, and a flag
/// that is true if the period had not ended when the run ended.
fn format_down_and_degraded_times(down: (f64, bool), degraded: (f64, bool)) -> Vec<String> {
    let down_text = (down.0 > 0.0).then(|| format!("down {}", format_outage_duration(down.0, down.1)));
    let adds_time = down_text.is_none() || degraded.0 >= down.0 + 1.0;
    down_text
        .into_iter()
        .chain(adds_time.then(|| format!("degraded {}", format_outage_duration(degraded.0, degraded.1))))
        .collect()
}

/// Removes the rows of `kind` beyond the first `limit`, and returns a sentence that counts the removed rows.
fn remove_excess_rows(
    rows: &mut Vec<OutageRow>,
    (kind, limit, singular, plural): (RowKind, usize, &str, &str),
) -> Option<String> {
    let (first, _) = rows.iter().enumerate().filter(|(_, row)| row.kind == kind).nth(limit)?;
    let (excess, kept): (Vec<_>, Vec<_>) = rows.split_off(first).into_iter().partition(|row| row.kind == kind);
    rows.extend(kept);
    let clause = |state: &str, times: Vec<f64>| {
        let longest = times.iter().copied().reduce(f64::max)?;
        Some(format!("{} {state} for up to {}", times.len(), format_outage_duration(longest, false)))
    };
    let (down, degraded): (Vec<_>, Vec<_>) = excess.iter().partition(|row| row.down_s > 0.0);
    let down = clause("down", down.iter().map(|row| row.down_s).collect());
    let degraded = clause("degraded", degraded.iter().map(|row| row.degraded_s).collect());
    let clauses: Vec<String> = down.into_iter().chain(degraded).collect();
    Some(format!(
        "{} more {}: {}.",
        excess.len(),
        if excess.len() == 1 { singular } else { plural },
        clauses.join(", ")
    ))
}

/// Returns a note on the services that go down in some run, but not in the run that the chart shows.
fn describe_outages_in_other_runs(report: &Report, rows: &[OutageRow]) -> Option<String> {
    let is_down_here = |name: &str| rows.iter().any(|row| row.down_s > 0.0 && row.row.name == name);
    let long_outages = report.blast_radius.down.iter().filter(|service| !service.is_brief());
    match long_outages.filter(|service| !is_down_here(&service.name)).collect::<Vec<_>>()[..] {
        [] => None,
        [only] => Some(format!("{} goes down in other runs or zones.", only.name)),
        ref several => Some(format!("{} other services go down in other runs or zones.", several.len())),
    }
}
