//! The timeline section of the HTML report. It lists the events of each stored run, with their causes.

use super::placement_label;
use crate::diagnosis::Report;
use crate::results::numbers::show;
use crate::results::summary;
use crate::results::text::harmless;
use serde::Serialize;
use sim_eks::record::{Record, TimelineEvent, Weight};
use sim_kernel::CompactSort;
use sim_study::Unit;
use std::collections::BTreeSet;

/// The maximum total number of rows in all timelines of a report.
const TOTAL_ROWS_MAX: usize = 2_000;

#[derive(Serialize)]
pub struct Timeline {
    number: usize,
    replication: u32,
    label: String,
    placement: String,
    is_expanded: bool,
    rows: Vec<EventRow>,
    /// The number of rows that are major events (milestones).
    milestone_count: usize,
    intermediate_event_count: usize,
    omitted_events_note: Option<String>,
}

#[derive(Serialize)]
struct EventRow {
    id: u32,
    weight: &'static str,
    /// The time of the first occurrence, in seconds since the start of the run.
    at_s: f64,
    clock: String,
    relative_time: String,
    count: Option<String>,
    text: String,
    cause: Option<CausingEvent>,
}

#[derive(Serialize)]
struct CausingEvent {
    id: u32,
    text: String,
    /// The importance level of the causing event. The reader of the report can hide events by level. If the causing
    /// event is hidden, the page shows its text instead of a link to it.
    weight: &'static str,
}

/// Builds one timeline for each stored run. The timeline for the control plane placement with the worst results starts
/// expanded.
pub fn build_timelines(report: &Report) -> Vec<Timeline> {
    let worst_case = summary::worst_placement_index(&report.findings);
    let budgets = row_budgets(report, worst_case);
    (0..report.records.len()).map(|index| build_timeline(report, index, budgets[index], index == worst_case)).collect()
}

/// Returns the maximum number of rows for each timeline. `TOTAL_ROWS_MAX` is divided equally among the timelines. If a
/// timeline is shorter than its limit, the unused rows go to the timeline at index `worst_case`.
fn row_budgets(report: &Report, worst_case: usize) -> Vec<usize> {
    let rows_per_timeline = TOTAL_ROWS_MAX / report.records.len().max(1);
    let mut budgets: Vec<usize> =
        report.records.iter().map(|record| record.timeline.len().min(rows_per_timeline)).collect();
    let unused = TOTAL_ROWS_MAX.saturating_sub(budgets.iter().sum());
    if let Some(budget) = budgets.get_mut(worst_case) {
        *budget += unused;
    }
    budgets
}

fn build_timeline(report: &Report, index: usize, budget: usize, is_expanded: bool) -> Timeline {
    let record = &report.records[index];
    let shown = most_important_event_ids(&record.timeline, budget);
    let rows: Vec<EventRow> = record
        .timeline
        .iter()
        .filter(|event| shown.contains(&event.id))
        .map(|event| event_row(report, index, event, &shown))
        .collect();
    let count_with = |weight: &str| rows.iter().filter(|row| row.weight == weight).count();
    let omitted_count = (record.timeline.len() - rows.len()) as u64;
    Timeline {
        number: index + 1,
        replication: record.replication,
        label: placement_label(report, index),
        placement: describe_placement(&report.records[index]),
        is_expanded,
        milestone_count: count_with("turn"),
        intermediate_event_count: count_with("step"),
        omitted_events_note: (omitted_count > 0).then(|| {
            format!("See record.json for {}", summary::count_with_noun(omitted_count, "less important event"))
        }),
        rows,
    }
}

/// Returns the ids of the `budget` most important events. Ties go to the earlier event.
fn most_important_event_ids(timeline: &[TimelineEvent], budget: usize) -> BTreeSet<u32> {
    let mut ranked: Vec<&TimelineEvent> = timeline.iter().collect();
    ranked.compact_sort_by(|a, b| b.weight.cmp(&a.weight).then(a.id.cmp(&b.id)));
    ranked.into_iter().take(budget).map(|event| event.id).collect()
}

fn event_row(report: &Report, index: usize, event: &TimelineEvent, shown: &BTreeSet<u32>) -> EventRow {
    let timeline = &report.records[index].timeline;
    let cause = summary::nearest_shown_cause(timeline, event, |cause| shown.contains(&cause.id));
    EventRow {
        id: event.id,
        weight: importance_level(event),
        at_s: event.first.as_secs_f64(),
        clock: summary::format_clock_time(event.first),
        relative_time: summary::format_time_since_first_fault(&report.plan, report.objects(), event),
        count: (event.count > 1).then(|| show(Unit::Count, event.count as f64)),
        text: harmless(&event.text),
        cause: cause.map(|cause| CausingEvent {
            id: cause.id,
            text: harmless(&cause.text),
            weight: importance_level(cause),
        }),
    }
}

fn importance_level(event: &TimelineEvent) -> &'static str {
    match event.weight {
        Weight::Turn | Weight::Outcome => "turn",
        Weight::Step => "step",
        Weight::Detail => "detail",
    }
}

/// Describes the replication and its initial control plane placement.
fn describe_placement(record: &Record) -> String {
    let placement = &record.placement;
    harmless(&format!(
        "Replication {} starts with API servers in {}, the etcd leader in {}, and the kube-controller-manager leader in {}.",
        record.replication,
        placement.api_servers.join(", "),
        placement.etcd_leader,
        placement.controllers
    ))
}
