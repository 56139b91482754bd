//! Decides which of several waits counts at each moment.

use super::run::{Run, Window, overlap, seconds};
use super::{exposure, phases};
use crate::diagnosis::Part;
use sim_eks::record::{PodWait, WaitPhase, WaitStep, WorkloadWaits};

/// One phase of one wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span<'w> {
    pub of: &'w WorkloadWaits,
    pub wait: &'w PodWait,
    pub step: &'w WaitStep,
    /// The position of the step in the wait.
    pub index: usize,
    /// The whole phase.
    pub window: Window,
    /// How much of it counts.
    pub seconds: f64,
}

/// The wait that a moment is blamed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Blame {
    /// The one that ends last: all replicas must serve.
    Slowest,
    /// The one that ends first: any replica will do.
    Fastest,
    /// The one that ends last, even that of a surge pod while enough replicas serve.
    SlowestWithSurge,
}

/// The phases that some windows are blamed on, and the times in which no replica was waited for.
pub(super) struct Blamed<'w> {
    pub spans: Vec<Span<'w>>,
    pub uncovered: Vec<Window>,
}

impl<'w> Span<'w> {
    /// The phases of a wait, each counting in full.
    pub fn all(of: &'w WorkloadWaits, wait: &'w PodWait) -> impl Iterator<Item = Span<'w>> {
        wait.steps.iter().enumerate().map(move |(index, step)| {
            let window = (step.at, wait.steps.get(index + 1).map_or(wait.until, |next| next.at));
            Span { of, wait, step, index, window, seconds: seconds(window) }
        })
    }

    pub fn workload(&self) -> usize {
        self.of.workload
    }

    /// The length of the whole phase in seconds.
    pub fn length(&self) -> f64 {
        seconds(self.window)
    }

    pub fn earlier_steps(&self) -> &'w [WaitStep] {
        &self.wait.steps[..self.index]
    }

    pub fn next_phase(&self) -> Option<WaitPhase> {
        self.wait.steps.get(self.index + 1).map(|step| step.phase)
    }

    /// The parts of the phase in which its workload lacked replicas.
    fn in_shortages(&self) -> impl Iterator<Item = Window> {
        self.of.shortages.iter().filter_map(|shortage| overlap(self.window, (shortage.from, shortage.until)))
    }
}

fn spans_of(of: &WorkloadWaits) -> impl Iterator<Item = Span<'_>> {
    of.waits.iter().flat_map(move |wait| Span::all(of, wait))
}

/// Every phase of a workload's waits, as far as it lies in some windows and the workload lacked replicas.
pub(super) fn during_shortages<'w>(of: &'w WorkloadWaits, windows: &[Window]) -> Vec<Span<'w>> {
    let counted = |span: Span<'w>| {
        let shared = span.in_shortages().flat_map(|own| windows.iter().filter_map(move |window| overlap(own, *window)));
        Span { seconds: shared.map(seconds).sum(), ..span }
    };
    spans_of(of).map(counted).filter(|span| span.seconds > 0.0).collect()
}

/// Blames each moment of some windows on one phase of one wait.
pub(super) fn blame<'w>(workloads: &[&'w WorkloadWaits], windows: &[Window], rule: Blame) -> Blamed<'w> {
    let mut candidates: Vec<Span<'w>> = workloads.iter().flat_map(|of| spans_of(of)).collect();
    candidates.sort_by_key(|span| {
        let ends = i128::from(span.wait.until.as_nanos());
        (waits_for_predecessor(span), if rule == Blame::Fastest { ends } else { -ends }, span.wait.from())
    });
    let mut blamed = Blamed { spans: Vec::new(), uncovered: windows.to_vec() };
    for span in candidates {
        let taken: f64 = match rule {
            Blame::Slowest => span.in_shortages().map(|own| take(&mut blamed.uncovered, own)).sum(),
            Blame::Fastest | Blame::SlowestWithSurge => take(&mut blamed.uncovered, span.window),
        };
        blamed.spans.extend((taken > 0.0).then_some(Span { seconds: taken, ..span }));
        if blamed.uncovered.is_empty() {
            break;
        }
    }
    blamed
}

/// Whether a replica had no pod because an earlier one was not Ready, as in a StatefulSet: another wait ended just before it got one.
fn waits_for_predecessor(span: &Span<'_>) -> bool {
    const WATCH_DELAY_S: f64 = 5.0;
    let ends_just_before = |other: &PodWait| {
        other.until > span.window.0
            && seconds((other.until, span.window.1)) < WATCH_DELAY_S
            && other.from() < span.window.1
    };
    span.step.phase == WaitPhase::Creation
        && span.length() > WATCH_DELAY_S
        && span.of.waits.iter().any(|other| !std::ptr::eq(other, span.wait) && ends_just_before(other))
}

/// Removes a window from some others, and returns the seconds that this took from them.
fn take(uncovered: &mut Vec<Window>, window: Window) -> f64 {
    let taken: f64 = uncovered.iter().filter_map(|free| overlap(*free, window)).map(seconds).sum();
    if taken > 0.0 {
        let rest = uncovered.iter().flat_map(|free| [(free.0, free.1.min(window.0)), (free.0.max(window.1), free.1)]);
        *uncovered = rest.filter(|(from, until)| from < until).collect();
    }
    taken
}

/// The causes of some phases, each with the seconds that count.
pub(super) fn parts(run: &Run<'_>, spans: &[Span<'_>]) -> Vec<Part> {
    let each =
        spans.iter().flat_map(|span| phases::causes(run, span).into_iter().map(|part| part.scaled(span.seconds)));
    crate::diagnosis::mean::merged(each.collect())
}

/// The same, and as preconditions the settings that removed the pods in the first place.
pub(super) fn parts_with_triggers(run: &Run<'_>, spans: &[Span<'_>]) -> Vec<Part> {
    let mut all = parts(run, spans);
    for of_wait in spans.chunk_by(|a, b| std::ptr::eq(a.wait, b.wait)) {
        let seconds = of_wait.iter().map(|span| span.seconds).sum();
        all.extend(exposure::avoidable_loss(run, of_wait[0].of, of_wait[0].wait).map(|part| part.scaled(seconds)));
    }
    all
}
