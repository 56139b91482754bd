//! A single run that stops once it has cost too much.

use crate::RunOptions;
use sim_eks::{Model, Run};
use sim_kernel::SimTime;
use sim_study::{ReplicableModel, StudyError};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The number of times in a run at which its limit is checked.
const TIME_SLICES: u32 = 100;

pub(super) enum LimitedRun {
    Complete(Run),
    /// The run as it was when it exceeded the limit.
    CutShort(Run),
}

/// Runs one replication to its end, or until `is_over_limit` holds.
pub(super) fn run_within_limit(
    model: &Arc<Model>,
    replication: u32,
    options: &RunOptions<'_>,
    is_over_limit: impl Fn(&mut Run) -> bool,
) -> Result<LimitedRun, StudyError> {
    let mut run = Run::of_model(model, options.seed, replication);
    let slices =
        (1..TIME_SLICES).map(|slice| SimTime::ZERO + model.duration.scaled(f64::from(slice) / f64::from(TIME_SLICES)));
    for until in slices.chain([model.end()]) {
        if options.stop.load(Ordering::Relaxed) {
            return Err(StudyError::Interrupted);
        }
        run.run_until(until).map_err(|stuck| StudyError::Stuck { replication, stuck })?;
        if is_over_limit(&mut run) {
            return Ok(LimitedRun::CutShort(run));
        }
    }
    Ok(LimitedRun::Complete(run))
}
