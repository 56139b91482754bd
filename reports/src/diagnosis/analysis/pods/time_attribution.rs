//! Divides the duration of an outage or recovery among the pods that were not yet Ready. If several pods wait at the
//! same time, each moment is attributed to only one of them.

use super::indexed_run::{IndexedRun, TimeWindow, overlap, window_seconds};
use super::{phases, preconditions};
use crate::diagnosis::Part;
use sim_eks::record::{PodWait, WaitPhase, WaitStep, WorkloadWaits};
use sim_kernel::CompactSort;

/// One phase, such as scheduling or the image pull, of a pod's wait to become Ready.
#[derive(Clone, Copy, Debug)]
pub(super) struct PhaseSpan<'w> {
    pub workload_waits: &'w WorkloadWaits,
    pub wait: &'w PodWait,
    pub step: &'w WaitStep,
    /// The index of `step` in `wait.steps`.
    pub step_index: usize,
    /// The start and end of the whole phase.
    pub window: TimeWindow,
    /// The seconds of the phase that count toward the metric.
    pub attributed_seconds: f64,
}

/// The rule that selects the pod to blame when several pods wait at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BlameRule {
    /// Blames the pod that becomes Ready last. Used for metrics that need all replicas to be serving.
    LastReady,
    /// Blames the pod that becomes Ready first. Used for metrics that need only one replica to be serving.
    FirstReady,
    /// Like `LastReady`, but also counts the time in which no replica is missing, as when a rollout waits for surge
    /// pods.
    LastReadyIncludingSurge,
}

/// The result of [`attribute_time_to_pods`]. `spans` are the pod startup phases that were blamed, and `uncovered` are
/// the intervals for which no pod was blamed.
pub(super) struct TimeAttribution<'w> {
    pub spans: Vec<PhaseSpan<'w>>,
    pub uncovered: Vec<TimeWindow>,
}

impl<'w> PhaseSpan<'w> {
    /// Returns a `PhaseSpan` for each phase of `wait`, with `attributed_seconds` set to the full length of the phase.
    pub fn all_of_wait(waits: &'w WorkloadWaits, wait: &'w PodWait) -> impl Iterator<Item = PhaseSpan<'w>> {
        wait.steps.iter().enumerate().map(move |(index, step)| {
            let window = (step.at, wait.steps.get(index + 1).map_or(wait.until, |next| next.at));
            PhaseSpan {
                workload_waits: waits,
                wait,
                step,
                step_index: index,
                window,
                attributed_seconds: window_seconds(window),
            }
        })
    }

    pub fn workload(&self) -> usize {
        self.workload_waits.workload
    }

    /// Returns the length of the whole phase, in seconds.
    pub fn duration_s(&self) -> f64 {
        window_seconds(self.window)
    }

    pub fn earlier_steps(&self) -> &'w [WaitStep] {
        &self.wait.steps[..self.step_index]
    }

    pub fn next_phase(&self) -> Option<WaitPhase> {
        self.wait.steps.get(self.step_index + 1).map(|step| step.phase)
    }

    /// Returns the intervals of this phase in which the pod's workload lacked replicas.
    fn shortage_intervals(&self) -> impl Iterator<Item = TimeWindow> {
        self.workload_waits
            .shortages
            .iter()
            .filter_map(|shortage| overlap(self.window, (shortage.from, shortage.until)))
    }
}

fn spans_of(waits: &WorkloadWaits) -> impl Iterator<Item = PhaseSpan<'_>> {
    waits.waits.iter().flat_map(move |wait| PhaseSpan::all_of_wait(waits, wait))
}

/// Returns the phases that a workload's pods went through before they became Ready. `PhaseSpan::attributed_seconds`
/// counts only the time that lies within `windows` and during which the workload lacked replicas.
pub(super) fn spans_during_shortages<'w>(waits: &'w WorkloadWaits, windows: &[TimeWindow]) -> Vec<PhaseSpan<'w>> {
    let clip_to_windows = |span: PhaseSpan<'w>| {
        let shared = span
            .shortage_intervals()
            .flat_map(|shortage| windows.iter().filter_map(move |window| overlap(shortage, *window)));
        PhaseSpan { attributed_seconds: shared.map(window_seconds).sum(), ..span }
    };
    spans_of(waits).map(clip_to_windows).filter(|span| span.attributed_seconds > 0.0).collect()
}

/// Attributes each moment of `windows` to one pod that was not yet Ready, and to the phase that the pod was in. `rule`
/// selects the pod.
pub(super) fn attribute_time_to_pods<'w>(
    workloads: &[&'w WorkloadWaits],
    windows: &[TimeWindow],
    rule: BlameRule,
) -> TimeAttribution<'w> {
    let mut candidates: Vec<PhaseSpan<'w>> = workloads.iter().flat_map(|waits| spans_of(waits)).collect();
    candidates.compact_sort_by_cached_key(|span| {
        let ends = i128::from(span.wait.until.as_nanos());
        (waits_for_predecessor(span), if rule == BlameRule::FirstReady { ends } else { -ends }, span.wait.from())
    });
    let mut blamed = TimeAttribution { spans: Vec::new(), uncovered: windows.to_vec() };
    for span in candidates {
        let attributed_s: f64 = match rule {
            BlameRule::LastReady => {
                span.shortage_intervals().map(|shortage| subtract_window(&mut blamed.uncovered, shortage)).sum()
            }
            BlameRule::FirstReady | BlameRule::LastReadyIncludingSurge => {
                subtract_window(&mut blamed.uncovered, span.window)
            }
        };
        blamed.spans.extend((attributed_s > 0.0).then_some(PhaseSpan { attributed_seconds: attributed_s, ..span }));
        if blamed.uncovered.is_empty() {
            break;
        }
    }
    blamed
}

/// Returns whether a pod could not be created until an earlier pod was Ready, as in a StatefulSet. The record does not
/// say so directly. This function checks whether another pod became Ready just before this pod was created.
fn waits_for_predecessor(span: &PhaseSpan<'_>) -> bool {
    const WATCH_DELAY_S: f64 = 5.0;
    let ends_just_before = |other: &PodWait| {
        other.until > span.window.0
            && window_seconds((other.until, span.window.1)) < WATCH_DELAY_S
            && other.from() < span.window.1
    };
    span.step.phase == WaitPhase::Creation
        && span.duration_s() > WATCH_DELAY_S
        && span.workload_waits.waits.iter().any(|other| !std::ptr::eq(other, span.wait) && ends_just_before(other))
}

/// Subtracts `window` from `uncovered`, and returns the seconds that were removed.
fn subtract_window(uncovered: &mut Vec<TimeWindow>, window: TimeWindow) -> f64 {
    let removed_s: f64 = uncovered.iter().filter_map(|free| overlap(*free, window)).map(window_seconds).sum();
    if removed_s > 0.0 {
        let rest = uncovered.iter().flat_map(|free| [(free.0, free.1.min(window.0)), (free.0.max(window.1), free.1)]);
        *uncovered = rest.filter(|(from, until)| from < until).collect();
    }
    removed_s
}

/// Returns the causes of `spans`. The amount of each cause is weighted by [`PhaseSpan::attributed_seconds`].
pub(super) fn weighted_causes(run: &IndexedRun<'_>, spans: &[PhaseSpan<'_>]) -> Vec<Part> {
    let each = spans.iter().flat_map(|span| {
        phases::diagnose_phase(run, span).into_iter().map(|part| part.scaled(span.attributed_seconds))
    });
    crate::diagnosis::analysis::averaging::merge_parts(each.collect())
}

/// Like [`weighted_causes`], but also returns the settings that caused the previous pods to be removed, such as
/// consolidation. The additional `Part`s are in `Stage::Precondition`.
pub(super) fn causes_with_preconditions(run: &IndexedRun<'_>, spans: &[PhaseSpan<'_>]) -> Vec<Part> {
    let mut all = weighted_causes(run, spans);
    for wait_spans in spans.chunk_by(|a, b| std::ptr::eq(a.wait, b.wait)) {
        let seconds = wait_spans.iter().map(|span| span.attributed_seconds).sum();
        all.extend(
            preconditions::pod_removal_cause(run, wait_spans[0].workload_waits, wait_spans[0].wait)
                .map(|part| part.scaled(seconds)),
        );
    }
    all
}
