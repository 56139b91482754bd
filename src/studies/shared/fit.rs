//! Checks how well a model reproduces the measurements of the real cluster.

use super::Source;
use crate::RunOptions;
use crate::studies::StudyResult;
use reports::diagnosis::fit::Fit;
use scenarios::InputErrors;
use scenarios::measured::{AS_WRITTEN, healthy_at_measured_load, raise_to_mean_cpu};
use sim_eks::objects::MeasuredLoad;
use sim_eks::{Model, Run};
use sim_kernel::SimTime;
use sim_study::{ReplicableModel, StudyError};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The number of time slices into which the run is split, so that it can be interrupted between them.
const TIME_SLICES: u64 = 100;

/// A check of how well the model matches the real cluster's measurements. It consists of one run of the healthy cluster
/// at the measured load, without the scenario's faults and traffic.
#[derive(Clone, Debug, Default)]
pub struct FitCheck {
    /// The model to run; `None` without measurements.
    healthy_model: Option<Arc<Model>>,
}

impl FitCheck {
    /// Creates the check for the `model` that `source` has loaded for `scenario`.
    ///
    /// # Errors
    /// Returns all errors of the scenario, if it has to be reloaded.
    pub fn new(source: Source<'_>, scenario: &str, model: &Model) -> Result<FitCheck, InputErrors> {
        // The check always uses random delays, even with `--no-jitter`. Fixed delays cannot reproduce the measured tail
        // latency.
        let reload = |sets: &[String]| Source { still: false, ..source }.model(scenario, sets);
        FitCheck::with_reload(model, source.still, reload)
    }

    /// Creates the check with a custom loader. `reload` must load the model again with the given additional `--set`
    /// arguments, and with random delays enabled. `is_jitter_free` says whether `model` was loaded with `--no-jitter`.
    ///
    /// # Errors
    /// Returns the errors of `reload`. It is called only if `model` was loaded without jitter or with the measured peak
    /// load.
    pub fn with_reload<E>(
        model: &Model,
        is_jitter_free: bool,
        reload: impl FnOnce(&[String]) -> Result<Model, E>,
    ) -> Result<FitCheck, E> {
        let measured = &model.objects.measured;
        let is_at_peak = measured.load == Some(MeasuredLoad::Peak);
        let mut healthy = match is_at_peak || is_jitter_free && !measured.workloads.is_empty() {
            true => healthy_at_measured_load(&reload(&[AS_WRITTEN.to_owned()])?),
            false => healthy_at_measured_load(model),
        };
        // When a model is loaded for the measured peak, its CPU usage is raised to the measurements even if the
        // scenario configures less. Raise the CPU usage of the checked model in the same way, but only to the measured
        // means.
        healthy.iter_mut().filter(|_| is_at_peak).for_each(raise_to_mean_cpu);
        // Only one replication is compared with the measurements. Simulate every request, because extrapolating from a
        // sample of the requests would add noise.
        healthy.iter_mut().for_each(|model| model.objects.exact = true);
        Ok(FitCheck { healthy_model: healthy.map(Arc::new) })
    }

    /// Runs the cluster with the study's seed and compares it with the measurements. Returns `None` if there are none.
    ///
    /// # Errors
    /// [`StudyError::Interrupted`] if `stop` was set, or [`StudyError::Stuck`] if the simulator fails.
    pub fn run(&self, study: &RunOptions<'_>) -> Result<Option<Fit>, StudyError> {
        let Some(model) = &self.healthy_model else { return Ok(None) };
        let mut run = Run::of_model(model, study.seed, 0);
        for part in 1..=TIME_SLICES {
            if study.stop.load(Ordering::Relaxed) {
                return Err(StudyError::Interrupted);
            }
            let until = SimTime::ZERO + model.duration * part / TIME_SLICES;
            run.run_until(until).map_err(|stuck| StudyError::Stuck { replication: 0, stuck })?;
        }
        Ok(Some(Fit::of(model, &run.workload_usage())))
    }

    /// Adds a warning to a study's result if the model fits poorly.
    ///
    /// # Errors
    /// Returns the same errors as [`FitCheck::run`].
    pub fn add_to(&self, result: StudyResult, study: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        Ok(match self.run(study)? {
            Some(fit) => result.with_fit(&fit),
            None => result,
        })
    }
}
