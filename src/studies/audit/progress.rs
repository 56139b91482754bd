//! Reports what an audit is doing.

use crate::studies::StudyResult;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// A phase of an audit. Not part of the API.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AuditPhase {
    /// The pods are placed on nodes, to find out which incidents need a run.
    PlacingPods,
    /// The incidents are simulated. The last `done` is the number of runs in the result. `planned` grows as the audit
    /// learns what else to simulate.
    Simulating {
        done: u32,
        planned: u32,
    },
    /// Never reported, like the next two. They stay for the programs that match them.
    SearchingFixes {
        number: usize,
        count: usize,
    },
    SearchingDropFixes,
    SearchingQuestions,
    /// The incidents that a number of fixes can reach are simulated with them.
    ConfirmingFixes {
        changes: usize,
    },
}

/// The callbacks through which a caller follows an audit. Not part of the API.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct AuditObserver<'a> {
    /// Called at the start of each phase, and after each run of [`AuditPhase::Simulating`].
    pub on_phase: &'a (dyn Fn(AuditPhase) + Sync),
    /// Called with the findings so far, after each batch of runs once a weakness is decided.
    pub on_findings: Option<&'a (dyn Fn(&StudyResult) + Sync)>,
}

/// Counts all runs of an audit for [`crate::RunOptions::progress`]. Their total grows as the audit learns what to
/// simulate.
pub(super) struct Progress<'a> {
    report: &'a (dyn Fn(u32, u32) + Sync),
    finished: AtomicU32,
    expected: AtomicU32,
    pub on_phase: &'a (dyn Fn(AuditPhase) + Sync),
}

impl<'a> Progress<'a> {
    pub fn new(report: &'a (dyn Fn(u32, u32) + Sync), on_phase: &'a (dyn Fn(AuditPhase) + Sync)) -> Self {
        Progress { report, finished: AtomicU32::new(0), expected: AtomicU32::new(0), on_phase }
    }

    pub fn expect_runs(&self, count: u32) {
        self.expected.fetch_add(count, Relaxed);
    }

    pub fn add_unplanned_run(&self) {
        self.expect_runs(1);
        self.finish_run();
    }

    pub fn finish_run(&self) {
        (self.report)(self.finished.fetch_add(1, Relaxed) + 1, self.expected.load(Relaxed));
    }
}
