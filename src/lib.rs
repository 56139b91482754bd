#![doc = include_str!("../docs/library.md")]

mod compat;
mod looks;
mod run_source;
mod shard;
mod simulation;
mod store;
pub mod studies;
mod trial;

pub use compat::study;
pub use looks::Runs;
pub use reports::{Document, Report};
use run_source::RunSource;
pub use shard::{Shard, Work};
use sim_eks::{Model, Plan};
use sim_study::StudyError;
pub use simulation::{Simulation, SimulationError};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
pub use store::{Header, Store, StoreError};
use trial::{Among, Column};

/// The program, its version and the fingerprint of its source, as records and shards name them:
/// `ekssim 0.2.0+5f0c2b7e91ad`.
pub const PROGRAM: &str = concat!("ekssim ", env!("CARGO_PKG_VERSION"), "+", env!("EKSSIM_FINGERPRINT"));

/// How a plan is run.
#[derive(Clone, Copy)]
pub struct Study<'a> {
    /// The seed of everything that is drawn.
    pub seed: u64,
    /// How often it is run.
    pub runs: Runs,
    /// Threads for the replications; the result does not depend on it. `None`: one for each core.
    pub threads: Option<usize>,
    /// Is told how many runs are done, of how many; from any of the threads. There are more to do each time that they do not
    /// decide the objectives.
    pub progress: &'a (dyn Fn(u32, u32) + Sync),
    /// Raise it to end the study within a hundredth of a run.
    pub stop: &'a AtomicBool,
    /// Runs that are finished, and a place for new ones; `None` if they are not worth it.
    pub finished: Option<&'a Store>,
}

/// What nobody raises.
static NEVER: AtomicBool = AtomicBool::new(false);

impl Default for Study<'_> {
    fn default() -> Self {
        let runs = Runs::UntilDecided { limit: None };
        Study { seed: 1, runs, threads: None, progress: &|_, _| {}, stop: &NEVER, finished: None }
    }
}

impl Study<'_> {
    /// The threads that a study of a plan uses.
    pub fn threads_for(&self, plan: &Arc<Plan>) -> usize {
        self.useful_threads(plan)
    }

    /// The threads that the first replications of a plan can keep busy.
    pub(crate) fn useful_threads(&self, plan: &Plan) -> usize {
        let first = self.runs.looks(plan).iter().next().map_or(1, |look| look.runs);
        self.cores().min(first as usize)
    }

    /// An empty answer of a kind of study.
    pub(crate) fn answer(&self, study: &str) -> reports::Answer {
        reports::Answer { program: PROGRAM.to_owned(), study: study.to_owned(), seed: self.seed, ..Default::default() }
    }

    /// The threads that it may use.
    pub(crate) fn cores(&self) -> usize {
        self.threads.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from))
    }
}

/// Runs the replications of a model and of its variants, all with the same draws, until they decide what it asks
/// ([`Study::runs`]), and gathers what they tell.
///
/// # Errors
/// [`StudyError::Interrupted`] if `stop` was raised; otherwise what keeps the system or the simulator from running the plan.
pub fn study_model(model: Model, study: &Study<'_>) -> Result<Report, StudyError> {
    let variants: Vec<Arc<Model>> = model.variant_models().map(Arc::new).collect();
    let plan = Arc::new(model);
    let plans = || std::iter::once(&plan).chain(&variants);
    let sources: Vec<RunSource<'_>> = plans().map(|plan| RunSource::new(plan, study.seed, study)).collect();
    let mut columns: Vec<Column<'_>> = sources.iter().map(Column::new).collect();
    let mut before = 0;
    for look in study.runs.looks(&plan).iter() {
        run_to(&mut columns, before, look.runs, study, study.useful_threads(&plan))?;
        columns.iter_mut().zip(plans()).for_each(|(column, plan)| column.judge(plan, look, Among::ALONE));
        before = look.runs;
        if columns.iter().all(|column| column.is_enough(study.runs)) {
            break;
        }
    }
    let mut told = columns.into_iter().map(Column::into_trial);
    let base = told.next().expect("the plan itself");
    let others: Vec<_> = told.collect();
    drop(sources);
    let mut report = Report::new(PROGRAM, study.seed, Arc::unwrap_or_clone(plan), base.findings, base.records);
    report.diagnoses = base.diagnoses;
    for (at, other) in others.into_iter().enumerate() {
        let name = report.plan.variants[at].name.clone();
        report.add_variant(&name, other.findings, other.records);
    }
    Ok(report)
}

/// Brings all columns from `before` runs to `runs`.
fn run_to(
    columns: &mut [Column<'_>],
    before: u32,
    runs: u32,
    study: &Study<'_>,
    threads: usize,
) -> Result<(), StudyError> {
    let (all, more) = (columns.len() as u32, runs - before);
    for (at, column) in (0..).zip(columns) {
        let done_before = before.saturating_mul(all).saturating_add(more.saturating_mul(at));
        let progress = |done: u32, _| {
            (study.progress)(done_before.saturating_add(done - before), runs.saturating_mul(all));
        };
        column.run_to(runs, study, threads, &progress)?;
    }
    Ok(())
}
