//! Follows the causal chains of timeline events, and formats times for sentences.

use sim_eks::plan::ZoneId;
use sim_eks::record::{DetailedRecord, EventKind, TimelineEvent};
use sim_eks::spec::{Spec, StepSpec};
use sim_eks::{Plan, Record};
use sim_kernel::SimDuration;

/// Iterates over `event`, its cause, and so on up to the root cause.
pub(super) fn causal_chain<'r>(
    record: &'r Record,
    event: &'r TimelineEvent,
) -> impl Iterator<Item = &'r TimelineEvent> {
    std::iter::successors(Some(event), |event| event_by_id(record, event.cause.filter(|cause| *cause < event.id)))
}

/// Looks up a timeline event by id.
pub(super) fn event_by_id(record: &Record, id: Option<u32>) -> Option<&TimelineEvent> {
    record.timeline.binary_search_by_key(&id?, |event| event.id).ok().map(|index| &record.timeline[index])
}

/// Returns the ids of `event` and of the events that led to it. The root cause comes first, then `event`, then the
/// events in between.
pub(super) fn causal_chain_ids(record: &Record, event: &TimelineEvent) -> Vec<u32> {
    let mut chain: Vec<u32> = causal_chain(record, event).map(|event| event.id).collect();
    chain.rotate_right(1);
    chain
}

/// Describes an event as a clause, with its root cause in parentheses.
pub(super) fn describe_event(model: &sim_eks::Model, record: &DetailedRecord, event: &TimelineEvent) -> String {
    let details = record.details.of(event);
    // `PodNoImage` and `PodNoService` events have a text that begins with the pod status that kubectl shows. That
    // status does not give the cause, so use the `reason` from the event's details instead.
    let with_reason = details.filter(|_| event.is_any(&[EventKind::PodNoImage, EventKind::PodNoService]));
    let text = with_reason.and_then(|details| details.reason.as_deref()).unwrap_or(&event.text);
    if details.is_some_and(|details| details.nat_gateway.is_some()) {
        return format!("{}{text}", assumed_nat_caveat(model));
    }
    match causal_chain(record, event).last().filter(|root| is_root_cause_informative(root, event)) {
        Some(root) => format!("{text} ({})", root.text),
        None => text.to_owned(),
    }
}

/// Returns a caveat that the NAT gateway layout is only assumed, to be put before a clause about the gateways. Returns
/// an empty string if an input file describes the gateways.
pub(super) fn assumed_nat_caveat(model: &sim_eks::Model) -> &'static str {
    if crate::diagnosis::scope::is_nat_assumed(sim_eks::spec::Spec::of(model)) {
        "if the NAT gateways are as assumed (no file describes them), "
    } else {
        ""
    }
}

/// Returns whether the root cause adds information to the text of `event`.
fn is_root_cause_informative(root: &TimelineEvent, event: &TimelineEvent) -> bool {
    // The text of these event kinds already names the AWS outage, so appending the root cause would repeat it.
    let quotes_root = root.is(EventKind::FaultBegins)
        && event.is_any(&[EventKind::PodNoService, EventKind::Ec2Unreached, EventKind::AutoscalerIdle]);
    root.id != event.id && (root.kind != event.kind || root.kind.is_empty()) && !quotes_root
}

/// Returns the zones that lose power or are partitioned.
pub(crate) fn failed_zones(spec: Spec<'_>) -> impl Iterator<Item = ZoneId> {
    spec.steps().filter_map(StepSpec::failed_zone)
}

/// Formats a duration in the style of the reports.
pub(super) fn format_duration(time: SimDuration) -> String {
    crate::results::numbers::show(sim_study::Unit::Seconds, time.as_secs_f64())
}

/// Formats `part` as a percentage of `whole`: `94 %`, `under 1 %`.
pub(super) fn format_percent_of(part: f64, whole: f64) -> String {
    match (100.0 * part / whole.max(f64::MIN_POSITIVE)).min(100.0) {
        small if small < 1.0 => "under 1 %".to_owned(),
        share => format!("{share:.0} %"),
    }
}

/// Formats a duration with the percentage of the run that it covers: `30m (55 % of the run)`. The warm-up is not
/// counted.
pub(super) fn format_duration_with_run_percent(plan: &Plan, time: SimDuration) -> String {
    let measured = plan.duration.as_secs_f64() - plan.warm_up.as_secs_f64();
    format!("{} ({} of the run)", format_duration(time), format_percent_of(time.as_secs_f64(), measured))
}

/// Formats the time at which `events` occurred: `at 0:10:02`, `over 30m`.
pub(super) fn format_time_range(events: &[&TimelineEvent]) -> String {
    let first = events.iter().map(|event| event.first).min().unwrap_or_default();
    match events.iter().map(|event| event.last).max().unwrap_or_default().saturating_since(first) {
        short if short < SimDuration::from_secs(1) => {
            format!("at {}", crate::results::summary::format_clock_time(first))
        }
        long => format!("over {}", format_duration(long)),
    }
}
