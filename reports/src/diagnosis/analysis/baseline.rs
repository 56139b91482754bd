//! Describes pods that could not run even at the baseline, the moment just before the first fault or change.

use crate::results::summary::count_with_noun;
use sim_eks::Model;
use sim_eks::plan::PlannedWorkload;
use sim_eks::record::{DetailedRecord, Details, EventKind, Record, TimelineEvent, UnschedulablePods};
use sim_eks::spec::Spec;
use sim_kernel::CompactSort;

/// A sentence about unschedulable pods describes one workload in detail, and lists at most this many others by name.
const LISTED_NAMES_MAX: usize = 2;

/// Describes why pods could not run before the first fault or change; `None` if the cluster was healthy.
pub(crate) fn describe_preexisting_problems(spec: Spec<'_>, record: &Record, details: &Details) -> Option<String> {
    let failing = || {
        preexisting_failure_event(record, details)
            .map(|event| format!("already {}, {}", baseline_time_phrase(spec), event.text))
    };
    describe_unschedulable_pods(spec, details, None).or_else(failing)
}

/// Describes the pods that were unschedulable before the first fault or change. The text starts with the pods of
/// `workload`. Returns `None` if `workload` had no such pods.
pub(super) fn describe_unschedulable_workload(
    model: &Model,
    record: &DetailedRecord,
    workload: usize,
) -> Option<String> {
    let name = model.workload_full_name(workload);
    record.details.baseline.as_ref()?.unschedulable.iter().find(|pods| pods.workload == name)?;
    describe_unschedulable_pods(Spec::of(model), &record.details, Some(&name))
}

/// Returns a phrase for the moment at which the cluster's initial health was checked, such as `before the fault`.
pub(super) fn baseline_time_phrase(spec: Spec<'_>) -> &'static str {
    match spec.steps().min_by_key(|step| step.start_time()) {
        Some(step) if step.is_fault() => "before the fault",
        Some(_) => "before the first change",
        None => "after the warm-up",
    }
}

/// Formats a workload's node selector in parentheses. The scheduler's FailedScheduling message does not include the
/// selector.
pub(super) fn format_node_selector(workload: &PlannedWorkload) -> String {
    let labels: Vec<String> = workload.node_selector.iter().map(|(key, value)| format!("{key}={value}")).collect();
    if labels.is_empty() { String::new() } else { format!(" (nodeSelector {})", labels.join(",")) }
}

/// Returns the first quota rejection, probe failure or crash loop that was already ongoing when the first fault or
/// change began.
fn preexisting_failure_event<'r>(record: &'r Record, details: &Details) -> Option<&'r TimelineEvent> {
    const KINDS: [EventKind; 3] = [EventKind::PodOverQuota, EventKind::PodProbeFailed, EventKind::PodCrashLoop];
    let at = details.baseline.as_ref()?.at;
    record.timeline.iter().find(|event| event.first <= at && event.last > at && event.is_any(&KINDS))
}

fn describe_unschedulable_pods(spec: Spec<'_>, details: &Details, first: Option<&str>) -> Option<String> {
    let mut all: Vec<&UnschedulablePods> = details.baseline.as_ref()?.unschedulable.iter().collect();
    all.compact_sort_by_key(|pods| Some(pods.workload.as_str()) != first);
    let (main, others) = all.split_first()?;
    let planned = spec
        .plan()
        .deployments
        .iter()
        .find(|workload| main.workload.split_once('/') == Some((&workload.namespace, &workload.name)));
    let (pods, verb) = (count_with_noun(u64::from(main.pods), "pod"), if main.pods == 1 { "is" } else { "are" });
    let selector = planned.map(format_node_selector).unwrap_or_default();
    let mut text = format!(
        "{pods} of {}{selector} {verb} unschedulable {}",
        strip_default_namespace(&main.workload),
        baseline_time_phrase(spec)
    );
    if !others.is_empty() {
        let pods = count_with_noun(others.iter().map(|other| u64::from(other.pods)).sum(), "pod");
        text.push_str(&format!(
            ", along with {pods} of {}",
            format_workload_list(others.iter().map(|other| &*other.workload))
        ));
    }
    if let Some(reason) = &main.reason {
        text.push_str(&format!(": {}", reason.trim_end_matches('.')));
    }
    Some(text)
}

fn strip_default_namespace(workload: &str) -> &str {
    workload.strip_prefix("default/").unwrap_or(workload)
}

/// Formats workload names as `a`, `a and b`, or `a, b and 3 more workloads`.
fn format_workload_list<'w>(workloads: impl Iterator<Item = &'w str>) -> String {
    let names: Vec<&str> = workloads.map(strip_default_namespace).collect();
    match names.len().saturating_sub(LISTED_NAMES_MAX) {
        0 => names.join(" and "),
        more => {
            format!("{} and {}", names[..LISTED_NAMES_MAX].join(", "), count_with_noun(more as u64, "more workload"))
        }
    }
}
