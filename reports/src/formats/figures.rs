//! Selects and groups the time series charts of a report. Application requests come first, then API availability and
//! latency for each kind of API client, then nodes, pods and all other series. Series are grouped by name prefix, and
//! an unknown series gets its own chart.
//!
//! `outages` builds the chart of outage periods, and `recovery_stages` builds the waterfall chart of a recovery.
//! `chart/gantt.rs` draws both charts. `services` has the charts of the public services, which no group includes.

mod outages;
mod recovery_stages;
pub(crate) mod services;
pub mod targets;

pub(crate) use outages::outage_chart;
pub(crate) use recovery_stages::recovery_stage_chart;

use crate::diagnosis::{Report, variants};
use crate::formats::chart::{Band, Chart, Figure, Line, Mark, MarkKind};
use crate::results::summary;
use services::is_service_series;
use sim_eks::Record;
use sim_kernel::CompactSort;
use sim_study::Unit;
use targets::{chart_target, target_line};

/// A time series to draw. It holds either the values of one run, or the mean and confidence band of all replications.
struct PlottedSeries<'a> {
    name: &'a str,
    unit: Unit,
    definition: &'a str,
    line: Line,
}

/// Returns the chart groups for the mean over all replications. The lines have confidence bands unless there is only
/// one replication.
pub(crate) fn mean_chart_groups<'b>(
    report: &Report,
    bands: impl IntoIterator<Item = &'b sim_study::Band>,
) -> Vec<Figure> {
    let with_values = bands.into_iter().filter(|band| band.mean.iter().any(Option::is_some));
    let curves = with_values.map(|band| PlottedSeries {
        name: &band.name,
        unit: band.unit,
        definition: &band.definition,
        line: mean_line(report, band),
    });
    group_into_figures(report, curves.collect())
}

fn mean_line(report: &Report, band: &sim_study::Band) -> Line {
    Line {
        label: String::new(),
        window_s: band.window_s,
        values: band.mean.clone(),
        band: (report.findings.replications > 1).then(|| Band { low: band.low.clone(), high: band.high.clone() }),
    }
}

/// Returns the chart groups for one run.
pub(crate) fn single_run_chart_groups(report: &Report, record: &Record) -> Vec<Figure> {
    let with_values = record.series.iter().filter(|series| series.values.iter().any(Option::is_some));
    let curves = with_values.map(|series| PlottedSeries {
        name: &series.name,
        unit: series.unit,
        definition: &series.definition,
        line: Line { label: String::new(), window_s: series.window_s, values: series.values.clone(), band: None },
    });
    group_into_figures(report, curves.collect())
}

/// Returns the chart groups that compare a plan with its variants: one chart per time series, with a line for the base
/// plan and for each variant.
pub(crate) fn variant_chart_groups(report: &Report) -> Vec<Figure> {
    let mut figure = Figure::empty("variants", "The scenario and its variants");
    let names = variants::names(report);
    let all = || std::iter::once(&report.findings).chain(report.variants.iter().map(|variant| &variant.findings));
    let mut bands: Vec<_> = report.findings.bands.iter().filter(|band| !is_service_series(&band.name)).collect();
    bands.compact_sort_by_key(|band| !band.name.starts_with("traffic."));
    for band in bands {
        let curve =
            PlottedSeries { name: &band.name, unit: band.unit, definition: &band.definition, line: Line::default() };
        let log = is_latency_series(&band.name);
        let template = Chart {
            title: variant_chart_title(&curve),
            unit: band.unit,
            log,
            end_s: report.plan.duration.as_secs_f64(),
            lines: Vec::new(),
            marks: warm_up_and_fault_marks(report),
        };
        for (name, findings) in names.iter().zip(all()) {
            let Some(candidate) = findings.bands.iter().find(|candidate| candidate.name == band.name) else { continue };
            if candidate.mean.iter().all(Option::is_none) {
                continue;
            }
            let (label, values) = (name.clone(), candidate.mean.clone());
            figure.add_line(template.clone(), Line { label, window_s: candidate.window_s, values, band: None });
        }
        figure.add_target(report, &template.title, &band.name, "");
    }
    figure.paginate()
}

fn variant_chart_title(curve: &PlottedSeries<'_>) -> String {
    if let Some(class) = curve.name.strip_prefix(AVAILABILITY_PREFIX) {
        return format!("{class}: availability");
    }
    match curve.name.strip_prefix(LATENCY_PREFIX).and_then(|rest| rest.split_once('.')) {
        Some((quantile, class)) => format!("{class}: latency, {quantile}"),
        None => series_title(curve),
    }
}

const AVAILABILITY_PREFIX: &str = "api.availability.";
const LATENCY_PREFIX: &str = "api.latency.";
const NODES_TITLE: &str = "Number of nodes";
const PODS_TITLE: &str = "Number of pods";

/// The time series of application requests, as (series name, chart title, line label).
const TRAFFIC_SERIES: [(&str, &str, &str); 5] = [
    ("traffic.availability", "Request success rate", ""),
    ("traffic.rate.answered", "Requests per second", "successful"),
    ("traffic.rate.failed", "Requests per second", "failed"),
    ("traffic.latency.p50", "Latency of successful requests", "p50"),
    ("traffic.latency.p99", "Latency of successful requests", "p99"),
];

fn is_latency_series(series: &str) -> bool {
    series.starts_with(LATENCY_PREFIX) || series.starts_with("traffic.latency.")
}

fn group_into_figures(report: &Report, curves: Vec<PlottedSeries<'_>>) -> Vec<Figure> {
    let (plan, marks) = (&report.plan, warm_up_and_fault_marks(report));
    let chart = |title: String, unit: Unit, log: bool, lines: Vec<Line>| Chart {
        title,
        unit,
        log,
        end_s: plan.duration.as_secs_f64(),
        lines,
        marks: marks.clone(),
    };
    let mut availability = Figure::empty("api-availability", "API availability by client class");
    let mut latency = Figure::empty("api-latency", "Latency of successful API requests by client class");
    let mut traffic = Figure::empty("traffic", "Application requests");
    let mut nodes = Figure::empty("nodes", NODES_TITLE);
    let mut pods = Figure::empty("pods", PODS_TITLE);
    let mut others = Figure::empty("other", "Other metrics over time");
    for curve in curves.into_iter().filter(|curve| !is_service_series(curve.name)) {
        let (figure, title, label) = if let Some(class) = curve.name.strip_prefix(AVAILABILITY_PREFIX) {
            (&mut availability, format!("{class}: availability"), String::new())
        } else if let Some((quantile, class)) =
            curve.name.strip_prefix(LATENCY_PREFIX).and_then(|rest| rest.split_once('.'))
        {
            (&mut latency, format!("{class}: latency"), quantile.to_owned())
        } else if let Some((_, title, label)) = TRAFFIC_SERIES.iter().find(|(name, ..)| *name == curve.name) {
            (&mut traffic, (*title).to_owned(), (*label).to_owned())
        } else if let Some(state) = curve.name.strip_prefix("nodes.") {
            (&mut nodes, NODES_TITLE.to_owned(), state.replace('_', " "))
        } else if let Some(state) = curve.name.strip_prefix("pods.") {
            (&mut pods, PODS_TITLE.to_owned(), state.replace('_', " "))
        } else {
            (&mut others, series_title(&curve), String::new())
        };
        let line = Line { label: label.clone(), ..curve.line };
        let log = is_latency_series(curve.name);
        figure.add_line(chart(title.clone(), curve.unit, log, Vec::new()), line);
        figure.add_target(report, &title, curve.name, &label);
    }
    let all = [traffic, availability, latency, nodes, pods, others];
    all.into_iter().map(Figure::with_labels_in_titles).flat_map(Figure::paginate).collect()
}

/// Chart titles by series name. A series that is not listed here uses the heading of the metric with the same name.
const SERIES_TITLES: [(&str, &str); 5] = [
    ("traffic.rate.answered", "successful requests per second"),
    ("traffic.rate.failed", "failed requests per second"),
    ("nodes.ready", "Ready nodes"),
    ("pods.serving", "serving pods"),
    ("pods.pending", "Pending pods"),
];

fn series_title(curve: &PlottedSeries<'_>) -> String {
    if let Some((_, title)) = SERIES_TITLES.iter().find(|(name, _)| *name == curve.name) {
        return (*title).to_owned();
    }
    match summary::metric_heading(curve.name) {
        heading if heading != curve.name => heading,
        name if curve.definition.is_empty() || curve.definition.len() > 80 => name,
        name => format!("{name}: {}", curve.definition.trim_end_matches('.')),
    }
}

/// The maximum number of charts in one `Figure`, so that the figure fits on a page.
const CHARTS_PER_FIGURE_MAX: usize = 12;
/// The maximum number of lines per chart, so that they stay distinguishable.
const LINES_PER_CHART_MAX: usize = 4;

impl Figure {
    fn empty(name: &str, title: &str) -> Figure {
        Figure { name: name.to_owned(), title: title.to_owned(), charts: Vec::new() }
    }

    /// Adds `line` to a chart that has the same title and unit as `template`. If there is no such chart with space for
    /// another line, a new chart is created from `template`.
    fn add_line(&mut self, template: Chart, line: Line) {
        let fits = |chart: &&mut Chart| {
            chart.title == template.title && chart.unit == template.unit && chart.lines.len() < LINES_PER_CHART_MAX
        };
        match self.charts.iter_mut().find(fits) {
            Some(chart) => chart.lines.push(line),
            None => self.charts.push(Chart { lines: vec![line], ..template }),
        }
    }

    /// Adds the target of a series of availability or latency, if it has one, to the charts with this title.
    fn add_target(&mut self, report: &Report, title: &str, series: &str, label: &str) {
        for chart in self.charts.iter_mut().filter(|it| it.title == title && (it.log || it.unit == Unit::Share)) {
            chart.lines.extend(chart_target(&report.plan, series).map(|it| target_line(&report.plan, it, label)));
        }
    }

    /// Moves the label of a chart's only line into the chart's title. Charts with several lines are unchanged.
    fn with_labels_in_titles(mut self) -> Figure {
        for chart in self.charts.iter_mut().filter(|chart| chart.lines.len() == 1) {
            let label = std::mem::take(&mut chart.lines[0].label);
            if !label.is_empty() {
                chart.title = format!("{}, {label}", chart.title);
            }
        }
        self
    }

    /// Splits the figure into page-sized figures with the same title. Returns an empty list if the figure has no
    /// charts.
    fn paginate(self) -> Vec<Figure> {
        let part = |(n, charts): (usize, &[Chart])| Figure {
            name: if n == 0 { self.name.clone() } else { format!("{}-{}", self.name, n + 1) },
            title: self.title.clone(),
            charts: charts.to_vec(),
        };
        self.charts.chunks(CHARTS_PER_FIGURE_MAX).enumerate().map(part).collect()
    }
}

/// Returns chart marks for the warm-up and for the plan's faults and changes.
fn warm_up_and_fault_marks(report: &Report) -> Vec<Mark> {
    let plan = &report.plan;
    let end = plan.duration.as_secs_f64();
    let warm_up = plan.warm_up.as_secs_f64();
    let mut marks = Vec::new();
    if warm_up > 0.0 {
        let label = "warm-up".to_owned();
        marks.push(Mark { from_s: 0.0, to_s: warm_up.min(end), label, kind: MarkKind::WarmUp });
    }
    let mut steps = Vec::new();
    for step in report.schedule() {
        let from_s = step.at.as_secs_f64();
        let to_s = match step.lasts {
            Some(span) => (from_s + span.as_secs_f64()).min(end),
            None if step.is_fault => end,
            None => from_s,
        };
        steps.push(Mark { from_s, to_s, label: step.description, kind: MarkKind::Fault });
    }
    marks.extend(if steps.len() > SEPARATE_MARKS_MAX {
        merge_marks(steps, end / SEPARATE_MARKS_MAX as f64)
    } else {
        steps
    });
    marks
}

/// The maximum number of faults and changes that are marked separately on a chart. More marks would be
/// indistinguishable, and hundreds of dashed lines take seconds to draw.
const SEPARATE_MARKS_MAX: usize = 24;

/// Merges marks that are less than `gap_s` seconds apart into one mark. The merged label gives the number of marks and
/// the first mark's label. `marks` must be sorted by time.
fn merge_marks(marks: Vec<Mark>, gap_s: f64) -> Vec<Mark> {
    let mut spans: Vec<(Mark, usize)> = Vec::new();
    for mark in marks {
        match spans.last_mut() {
            Some((span, steps)) if mark.from_s < span.to_s + gap_s => {
                span.to_s = span.to_s.max(mark.to_s);
                *steps += 1;
            }
            _ => spans.push((mark, 1)),
        }
    }
    let labeled = |(span, steps): (Mark, usize)| match steps {
        1 => span,
        _ => Mark { label: format!("{steps} faults and changes: {}, ...", span.label), ..span },
    };
    spans.into_iter().map(labeled).collect()
}
