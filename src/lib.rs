//! Simulates an Amazon EKS cluster during a zone outage, an API endpoint change or a scale-out.
//!
//! This is the library behind the `ekssim` command. Most programs need only two types:
//!
//! - [`Simulation`] loads a scenario and your manifests, and runs it until every objective is met or missed.
//! - [`Report`] holds the metrics, the verdict and the diagnosis, and renders them as text, Markdown, HTML or JSON.
//!
//! ```
//! let report = ekssim::Simulation::new("steady-state").set("duration=5m").replications(1).run()?;
//! assert_eq!(reports::verdict(&report).outcome(), Some(reports::Judged::Met));
//! # Ok::<(), ekssim::SimulationError>(())
//! ```
//!
//! For more control, [`study_model`] takes run options ([`Study`]) with a progress callback and cancellation. [`studies`]
//! compares many configurations, as `ekssim size`, `sweep` and `advise` do. [`Shard`] and [`Store`] split the runs across
//! machines. The same input, seed and version always give the same result, on any number of threads.
//!
#![doc = include_str!("../docs/library.md")]

mod compat;
mod looks;
mod replays;
mod run_source;
mod shard;
mod simulation;
mod store;
pub mod studies;
mod trial;

pub use compat::study;
pub use looks::Runs;
use reports::Tried;
pub use reports::{Document, Report};
use run_source::RunSource;
pub use shard::{Shard, Work};
use sim_eks::{Model, Plan};
use sim_study::StudyError;
pub use simulation::{Simulation, SimulationError};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
pub use store::{Header, Store, StoreError};
use trial::{Among, Executor, Rules, Trial, ZoneTrial, Zones};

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
/// ([`Study::runs`]), and gathers what they tell. Where a fault has `zone = "every"`, the report is that of the worst zone.
///
/// # Errors
/// [`StudyError::Interrupted`] if `stop` was raised; otherwise what keeps the system or the simulator from running the plan.
pub fn study_model(model: Model, study: &Study<'_>) -> Result<Report, StudyError> {
    run_study(model, study, true)
}

/// [`study_model`] without [`Report::replays`], for callers that draw no page of the report.
///
/// # Errors
/// As [`study_model`].
pub fn study_model_without_replays(model: Model, study: &Study<'_>) -> Result<Report, StudyError> {
    run_study(model, study, false)
}

fn run_study(model: Model, study: &Study<'_>, has_replays: bool) -> Result<Report, StudyError> {
    let looks: Vec<_> = study.runs.looks(&model).iter().collect();
    let executor = Executor::new(study, study.useful_threads(&model));
    let variants: Vec<Arc<Model>> = model.variant_models().map(Arc::new).collect();
    let model = Arc::new(model);
    let sources = std::iter::once(&model)
        .chain(&variants)
        .map(|each| RunSource::for_each_zone(each, study.seed, each.collection, study));
    let mut sources: Vec<Vec<RunSource<'_>>> = sources.collect();
    let has_replays = has_replays && !model.modes.probes_off;
    if has_replays {
        replays::prepare(&mut sources, &looks, study);
    }
    let rules = Rules { runs: study.runs, among: Among::ALONE, ends_at_miss: false };
    let mut all: Vec<Zones<'_>> = sources.iter().map(|zones| Zones::new(zones, looks.clone(), rules)).collect();
    let mut before = 0;
    for look in &looks {
        let columns = if before == 0 { sources.iter().map(Vec::len).sum() } else { all.len() };
        executor.expect((look.runs - before).saturating_mul(columns as u32));
        all.iter_mut().try_for_each(|zones| zones.advance(&executor))?;
        before = look.runs;
        if all.iter().all(Zones::is_enough) {
            break;
        }
    }
    let trials: Vec<Trial> = all.into_iter().map(Zones::into_trial).collect();
    let replays = if has_replays { replays::record(&model, &sources, &trials, study)? } else { Vec::new() };
    drop(sources);
    let mut report = report_of(Arc::unwrap_or_clone(model), trials, study.seed);
    report.replays = replays;
    Ok(report)
}

/// `trials` holds that of the model, then those of its variants. Each plan gets its faults in its worst zone.
fn report_of(mut model: Model, mut trials: Vec<Trial>, seed: u64) -> Report {
    let base = trials.remove(0);
    model.plan.steps.clone_from(&base.model.steps);
    for (variant, trial) in model.plan.variants.iter_mut().zip(&trials) {
        variant.plan.steps.clone_from(&trial.model.steps);
    }
    let mut report = Report::new(PROGRAM, seed, model, base.findings, base.records);
    (report.diagnoses, report.blast_radius) = (base.diagnoses, base.blast_radius);
    let tried = |other: &ZoneTrial| Tried::diagnosed(&other.zone, &other.model, &other.findings, &other.diagnoses);
    report.document.follow_up.other_zones = base.other_zones.iter().map(tried).collect();
    for (at, other) in trials.into_iter().enumerate() {
        let name = report.plan.variants[at].name.clone();
        report.add_variant(&name, other.findings, other.records, &other.diagnoses);
        report.variant_blast_radii.push(other.blast_radius);
    }
    report
}
