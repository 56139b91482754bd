//! One plan of a study that has several.

use crate::Study;
use sim_eks::{Plan, Run};
use sim_kernel::SimDuration;
use sim_study::{StudyError, Subject};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// One plan of a study that has several, and what is set in it.
#[derive(Clone, Debug, PartialEq)]
pub struct Cell {
    /// What it is called in the answer.
    pub name: String,
    /// What is set, by path; every cell of a study has the same paths.
    pub settings: Vec<(String, String)>,
    /// The plan.
    pub plan: Arc<Plan>,
}

/// How long a run has to be for its bill of a month.
const A_MINUTE: SimDuration = SimDuration::from_secs(60);

/// US dollars that a plan's cluster costs a month as it stands before anything happens to it.
///
/// # Errors
/// [`StudyError::Stuck`], which is a mistake of the simulator.
pub fn month(plan: &Plan, seed: u64) -> Result<f64, StudyError> {
    let mut calm = plan.clone();
    calm.steps.clear();
    calm.variants.clear();
    calm.objectives.clear();
    calm.duration = calm.warm_up + A_MINUTE;
    let (calm, mut run) = (calm.duration, Run::start(&Arc::new(calm), seed, 0));
    run.run_until(sim_kernel::SimTime::ZERO + calm).map_err(|stuck| StudyError::Stuck { replication: 0, stuck })?;
    let record = run.finish();
    let bill = record.measures.iter().find(|measure| measure.name == "cost.month.total");
    Ok(bill.and_then(|bill| bill.value).unwrap_or(0.0))
}

/// Counts the runs of several plans for the one who waits.
#[derive(Default)]
pub(super) struct Count(AtomicU32);

impl Count {
    /// Carries out a part of a study, whose runs are counted on top of those before.
    pub fn during<T>(&self, study: &Study<'_>, part: impl FnOnce(&Study<'_>) -> T) -> T {
        let before = self.0.load(Ordering::Relaxed);
        let progress = |done: u32, of: u32| {
            self.0.fetch_max(before.saturating_add(done), Ordering::Relaxed);
            (study.progress)(before.saturating_add(done), before.saturating_add(of));
        };
        part(&Study { progress: &progress, ..*study })
    }
}
