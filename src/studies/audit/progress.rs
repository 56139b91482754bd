//! Counts the runs of an audit.

use crate::studies::shared::observer::Phase;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

/// Counts all runs of an audit for [`crate::RunOptions::progress`]. Their total grows as the audit learns what to
/// simulate.
pub(super) struct Progress<'a> {
    report: &'a (dyn Fn(u32, u32) + Sync),
    finished: AtomicU32,
    expected: AtomicU32,
    pub on_phase: &'a (dyn Fn(Phase) + Sync),
}

impl<'a> Progress<'a> {
    pub fn new(report: &'a (dyn Fn(u32, u32) + Sync), on_phase: &'a (dyn Fn(Phase) + Sync)) -> Self {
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
