//! Lets a caller follow a long study: which phase it is in, and what it has found so far. No result depends on it.

use reports::StudyResult;

/// A phase of a study.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The pods are placed on nodes, to find out which incidents need a run.
    PlacingPods,
    /// The incidents of an audit are simulated. The last `done` is the number of runs in the result. `planned` grows as
    /// the audit learns what else to simulate.
    Simulating {
        done: u32,
        planned: u32,
    },
    /// The incidents that a number of fixes can reach are simulated with them.
    ConfirmingFixes {
        changes: usize,
    },
    /// The runs that the study has planned.
    Running,
    RecordingReplays,
    SearchingFix,
    CheckingAssumptions,
    SizingAlternative {
        number: usize,
        count: usize,
    },
    TestingReplicas,
    TestingSizes,
    TestingOtherChoices,
    FindingLimits,
    FindingLoadStep,
    WritingReport,
}

/// The callbacks through which a caller follows a study.
#[derive(Clone, Copy)]
pub struct Observer<'a> {
    /// Called at the start of each phase, and after each run of [`Phase::Simulating`].
    pub on_phase: &'a (dyn Fn(Phase) + Sync),
    /// Called with the answer so far, whenever the study has a better one.
    pub on_findings: Option<&'a (dyn Fn(&StudyResult) + Sync)>,
}

impl Observer<'_> {
    /// Follows nothing.
    pub const NONE: Observer<'static> = Observer { on_phase: &|_| {}, on_findings: None };

    pub(crate) fn start(self, phase: Phase) {
        (self.on_phase)(phase);
    }

    /// Passes on the answer so far, which is built only if the caller wants it.
    pub(crate) fn preview(self, findings: impl FnOnce() -> StudyResult) {
        if let Some(on_findings) = self.on_findings {
            on_findings(&findings());
        }
    }
}
