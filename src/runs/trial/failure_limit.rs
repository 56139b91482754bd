//! Ends a task once too many of its runs have failed. A run fails if it misses a target with the faults in any zone.

use reports::diagnosis::verdict::limits::judged_metric;
use sim_kernel::SortedSet;
use sim_study::{Findings, Objective, RunStatus};

/// The number of runs that may miss the target of any of `objectives`.
#[derive(Clone, Debug)]
pub(crate) struct FailureLimit {
    pub objectives: Vec<Objective>,
    pub failing_runs_max: usize,
}

impl FailureLimit {
    pub(super) fn is_exceeded(&self, zones: &[&Findings]) -> bool {
        let in_zone = |zone: &Findings| -> Vec<u32> {
            self.objectives.iter().flat_map(|objective| replications_that_miss(objective, zone)).collect()
        };
        let failing: SortedSet<u32> = zones.iter().flat_map(|zone| in_zone(zone)).collect();
        failing.len() > self.failing_runs_max
    }
}

/// Returns the replications in which the metric misses the target. A duration that is still ongoing at the end of its
/// run misses any upper bound. No run misses an objective for information.
pub(crate) fn replications_that_miss(objective: &Objective, findings: &Findings) -> Vec<u32> {
    let metric = judged_metric(&objective.measure, findings);
    let Some(column) = findings.total.iter().position(|estimate| estimate.name == metric && objective.decides()) else {
        return Vec::new();
    };
    let missing =
        findings.runs.iter().filter(|run| RunStatus::of_run(objective, run, column).is_some_and(RunStatus::is_miss));
    missing.map(|run| run.replication).collect()
}
