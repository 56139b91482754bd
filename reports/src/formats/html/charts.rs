//! The charts of the HTML report, and the data for their tooltips. One tab shows the mean over all replications. Each
//! further tab shows one run for one initial placement of the control plane.

use super::placement_label;
use crate::answer::requests::{Requests, charted_group, request_series};
use crate::diagnosis::Report;
use crate::formats::chart::{Chart, Figure, Gantt, inline_svg, render_inline_gantt};
use crate::formats::figures;
use crate::formats::figures::services::{is_service_series, service_charts};
use crate::results::numbers::significant;
use crate::results::text::harmless;
use serde::Serialize;
use sim_eks::measures::requests::Requester;
use sim_kernel::CompactSort;
use sim_study::Band;

/// The size of a chart in CSS pixels, before it is scaled to its column.
const CHART_SIZE: [u32; 2] = [540, 165];
/// The size of a chart on a phone, where scaling down the wide chart would make its text unreadable.
pub(super) const NARROW_CHART_SIZE: [u32; 2] = [350, 165];
/// The maximum number of time series charts that appear directly below the report's headline.
const KEY_CHARTS_MAX: usize = 4;
/// The most groups of clients that have charts under the replay.
const CHARTED_REQUESTERS_MAX: usize = 2;

#[derive(Serialize)]
pub struct ChartsSection {
    /// The outage chart, and the replication number if the chart shows a single run.
    outages: Option<(ResponsiveChart, Option<u32>)>,
    stages: Option<ResponsiveChart>,
    /// The time series charts that are visible without expanding a section.
    key_charts: Vec<ResponsiveChart>,
    #[serde(skip)]
    pub(super) request_charts: RequestCharts,
    tabs: Vec<Tab>,
    /// The [`TooltipData`] of all charts, as JSON that is safe to embed in a script element.
    values: String,
}

/// The charts of availability and latency under the replay, for `requests.html`.
#[derive(Serialize)]
pub(super) struct RequestCharts {
    services: Vec<Vec<ResponsiveChart>>,
    has_assumed_latency: bool,
    /// The charts of all traffic and of API clients.
    groups: Vec<ResponsiveChart>,
}

/// A chart that is rendered in two widths. The style sheet shows the one that suits the screen.
#[derive(Serialize)]
struct ResponsiveChart {
    wide: String,
    narrow: String,
}

#[derive(Serialize)]
struct Tab {
    label: String,
    note: String,
    groups: Vec<ChartGroup>,
}

#[derive(Serialize)]
struct ChartGroup {
    title: String,
    charts: Vec<String>,
}

/// The data points of one chart, for its tooltips.
#[derive(Serialize)]
struct TooltipData {
    unit: sim_study::Unit,
    end_s: f64,
    lines: Vec<TooltipLine>,
}

#[derive(Serialize)]
struct TooltipLine {
    label: String,
    window_s: f64,
    values: Vec<serde_json::Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    low: Vec<serde_json::Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    high: Vec<serde_json::Value>,
}

/// Builds the charts of a report.
pub fn charts_section(report: &Report) -> ChartsSection {
    let mut values = Vec::new();
    let findings = &report.findings;
    let all = match findings.replications {
        1 => ("The run".to_owned(), String::new()),
        n => (
            format!("All {n} replications"),
            "Each line is the mean over the replications, and the band is its 95 % confidence interval. \
             A latency is that of the requests of all runs, and its band is the range of the runs. \
             If the cases differ widely, select them one by one."
                .to_owned(),
        ),
    };
    let mut tabs = Vec::new();
    if !report.variants.is_empty() {
        let note = "Each line is the mean over the replications of the scenario or of one variant.";
        let label = ("Variants".to_owned(), note.to_owned());
        tabs.push(build_tab(label, figures::variant_chart_groups(report), &mut values));
    }
    tabs.push(build_tab(all, figures::mean_chart_groups(report, &findings.bands), &mut values));
    if findings.replications > 1 {
        for (index, record) in report.records.iter().enumerate() {
            let note = format!("One run: replication {}, {}.", record.replication, placement_label(report, index));
            let label = format!("Case {}", index + 1);
            tabs.push(build_tab((label, note), figures::single_run_chart_groups(report, record), &mut values));
        }
    }
    let request_charts = request_charts(report, &mut values);
    let top_charts = key_charts(report).iter().map(|chart| responsive_chart(chart, &mut values)).collect();
    // Escape `<`, because a browser ends a script element at any `</script`, even inside a JSON string.
    let values = serde_json::to_string(&values).expect("plain numbers and names").replace('<', "\\u003c");
    let outages =
        figures::outage_chart(report).map(|(chart, replication)| (responsive_gantt(&chart, true), replication));
    ChartsSection {
        outages,
        stages: figures::recovery_stage_chart(report).map(|chart| responsive_gantt(&chart, false)),
        key_charts: top_charts,
        request_charts,
        tabs,
        values,
    }
}

fn responsive_gantt(chart: &Gantt, has_cursor: bool) -> ResponsiveChart {
    let [wide, narrow] = [CHART_SIZE[0], NARROW_CHART_SIZE[0]]
        .map(|width| render_inline_gantt(&Gantt { width, ..chart.clone() }, has_cursor));
    ResponsiveChart { wide, narrow }
}

/// Returns the most informative time series charts. Constant series are skipped. The others are ranked by how closely
/// their names match the metric of an objective.
fn key_charts(report: &Report) -> Vec<Chart> {
    let relevance = |band: &Band| {
        let common_prefix_length =
            |metric: &str| metric.split('.').zip(band.name.split('.')).take_while(|(a, b)| a == b).count();
        let objectives = report.plan.objectives.iter();
        let has_objective = objectives.clone().any(|objective| objective.measure == band.name);
        let is_about_workloads =
            ["traffic.", "pods.", "workload.", "nodes."].iter().any(|area| band.name.starts_with(area));
        (has_objective, is_about_workloads, objectives.map(|objective| common_prefix_length(&objective.measure)).max())
    };
    let varies =
        |band: &&Band| band.mean.iter().flatten().any(|value| Some(value) != band.mean.iter().flatten().next());
    let mut bands: Vec<Band> = report.findings.bands.iter().filter(varies).cloned().collect();
    let shown = charted_requesters(report).into_iter().flat_map(request_series).collect::<Vec<_>>();
    bands.retain(|band| {
        !shown.contains(&band.name) && !is_service_series(&band.name) && !band.name.starts_with("api.latency.")
    });
    bands.compact_sort_by_key(|band| std::cmp::Reverse(relevance(band)));
    bands.truncate(KEY_CHARTS_MAX + 1);
    let figures = figures::mean_chart_groups(report, &bands);
    let mut charts: Vec<Chart> = figures.into_iter().flat_map(|figure| figure.charts).collect();
    charts.truncate(KEY_CHARTS_MAX);
    charts
}

/// Returns the groups of the most relevant clients. Only the classes and all traffic together have time series.
fn charted_requesters(report: &Report) -> Vec<Requester<'_>> {
    let mut groups = Vec::from_iter(report.plan.has_traffic().then_some(Requester::Traffic));
    for requests in Requests::all(&report.plan, &report.findings) {
        groups.extend(charted_group(&report.plan, requests.requester).filter(|group| !groups.contains(group)));
    }
    groups.truncate(CHARTED_REQUESTERS_MAX);
    groups
}

fn request_charts(report: &Report, values: &mut Vec<TooltipData>) -> RequestCharts {
    let services = service_charts(report);
    let mut groups = Vec::new();
    for group in charted_requesters(report) {
        if group == Requester::Traffic && services.iter().any(|it| it.has_all_traffic) {
            continue;
        }
        let names = request_series(group);
        let bands = report.findings.bands.iter().filter(|band| names.contains(&band.name));
        let charts = figures::mean_chart_groups(report, bands).into_iter().flat_map(|figure| figure.charts);
        groups.extend(request_row(charts.collect(), values));
    }
    RequestCharts {
        has_assumed_latency: services.iter().any(|it| it.is_latency_assumed),
        services: services.into_iter().map(|it| request_row(it.charts, values)).collect(),
        groups,
    }
}

fn request_row(mut charts: Vec<Chart>, values: &mut Vec<TooltipData>) -> Vec<ResponsiveChart> {
    // One run with a slow client would fill the chart with its band.
    charts.iter_mut().filter(|chart| chart.log).flat_map(|chart| &mut chart.lines).for_each(|line| line.band = None);
    charts.iter().map(|chart| responsive_chart(chart, values)).collect()
}

fn responsive_chart(chart: &Chart, values: &mut Vec<TooltipData>) -> ResponsiveChart {
    let wide = render_chart(chart, values);
    ResponsiveChart { wide, narrow: inline_svg(chart, NARROW_CHART_SIZE, values.len() - 1) }
}

fn render_chart(chart: &Chart, values: &mut Vec<TooltipData>) -> String {
    values.push(tooltip_data(chart));
    inline_svg(chart, CHART_SIZE, values.len() - 1)
}

fn build_tab((label, note): (String, String), figures: Vec<Figure>, values: &mut Vec<TooltipData>) -> Tab {
    let mut draw = |chart: &Chart| render_chart(chart, values);
    let groups = figures.iter().map(|figure| {
        let group = ChartGroup { title: figure.title.clone(), charts: figure.charts.iter().map(&mut draw).collect() };
        (figure.name.as_str(), group)
    });
    Tab { label, note, groups: arrange_in_two_columns(groups.collect()) }
}

/// Arranges the charts for a two-column layout. The availability chart of each kind of API client is placed next to its
/// latency chart. Charts that are not about the API or the variants are merged into one group.
fn arrange_in_two_columns(groups: Vec<(&str, ChartGroup)>) -> Vec<ChartGroup> {
    let mut paired: Vec<ChartGroup> = Vec::new();
    let mut remaining = ChartGroup { title: "Nodes, pods and other metrics".to_owned(), charts: Vec::new() };
    for (name, group) in groups {
        match paired.last_mut() {
            Some(last)
                if last.charts.len() == group.charts.len()
                    && group.charts.len() > 1
                    && name.starts_with("api-latency") =>
            {
                last.title = "API availability and latency of successful requests, by client class".to_owned();
                let left = std::mem::take(&mut last.charts);
                last.charts = left.into_iter().zip(group.charts).flat_map(|(left, right)| [left, right]).collect();
            }
            _ if name.starts_with("variants") || name.starts_with("api-") => paired.push(group),
            _ => remaining.charts.extend(group.charts),
        }
    }
    if !remaining.charts.is_empty() {
        paired.push(remaining);
    }
    paired
}

fn tooltip_data(chart: &Chart) -> TooltipData {
    let lines = chart.lines.iter().map(|line| TooltipLine {
        label: harmless(&line.label),
        window_s: line.window_s,
        values: run_length_encode(&line.values),
        low: line.band.as_ref().map(|band| run_length_encode(&band.low)).unwrap_or_default(),
        high: line.band.as_ref().map(|band| run_length_encode(&band.high)).unwrap_or_default(),
    });
    TooltipData { unit: chart.unit, end_s: chart.end_s, lines: lines.collect() }
}

/// Encodes values as JSON, and writes each run of equal values as `[value, count]`. This saves space because most
/// series are flat most of the time.
fn run_length_encode(values: &[Option<f64>]) -> Vec<serde_json::Value> {
    let rounded =
        values.chunk_by(|one, next| one == next).flat_map(|equal| vec![to_rounded_json(equal[0]); equal.len()]);
    let rounded: Vec<_> = rounded.collect();
    let entry = |equal: &[serde_json::Value]| match equal {
        [single] => single.clone(),
        _ => serde_json::json!([equal[0], equal.len()]),
    };
    rounded.chunk_by(|one, next| one == next).map(entry).collect()
}

/// Rounds a value to five significant digits, because a tooltip never shows more.
fn to_rounded_json(value: Option<f64>) -> serde_json::Value {
    let shown = value.filter(|value| value.is_finite()).map(|value| significant(value, 5).replace(',', ""));
    shown.and_then(|shown| shown.parse::<serde_json::Number>().ok()).map_or(serde_json::Value::Null, Into::into)
}
