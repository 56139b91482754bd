//! The run that shows how well a model reproduces the measurements of the real cluster.

use super::{Answer, Source};
use crate::Study;
use reports::fit::Fit;
use scenarios::InputErrors;
use scenarios::measured::{AS_WRITTEN, healthy_at_measured_load, raise_to_mean_cpu};
use sim_eks::objects::MeasuredLoad;
use sim_eks::{Model, Run};
use sim_kernel::SimTime;
use sim_study::{StudyError, Subject};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The parts of the run between which it can be interrupted.
const PARTS: u64 = 100;

/// One run of the healthy cluster at the measured load, whatever the faults and the traffic of its scenario.
#[derive(Clone, Debug, Default)]
pub struct FitCheck {
    /// `None` without measurements.
    healthy: Option<Arc<Model>>,
}

impl FitCheck {
    /// The check of the `model` that a source gives for a scenario.
    ///
    /// # Errors
    /// All that is wrong with the scenario, if it has to be loaded again.
    pub fn new(source: Source<'_>, scenario: &str, model: &Model) -> Result<FitCheck, InputErrors> {
        // Without jitter no model has the measured tail, and that is no fault of the model.
        let reload = |sets: &[String]| Source { still: false, ..source }.model(scenario, sets);
        FitCheck::with_reload(model, source.still, reload)
    }

    /// The same where `reload` gives the model with jitter, and with further settings.
    ///
    /// # Errors
    /// Those of `reload`, which is called if the model `is_still` or at its measured peak.
    pub fn with_reload<E>(
        model: &Model,
        is_still: bool,
        reload: impl FnOnce(&[String]) -> Result<Model, E>,
    ) -> Result<FitCheck, E> {
        let measured = &model.objects.measured;
        let is_at_peak = measured.load == Some(MeasuredLoad::Peak);
        let mut healthy = match is_at_peak || is_still && !measured.workloads.is_empty() {
            true => healthy_at_measured_load(&reload(&[AS_WRITTEN.to_owned()])?),
            false => healthy_at_measured_load(model),
        };
        // At the peak, usage that the scenario does not state comes from the measurements, and so is not missing.
        healthy.iter_mut().filter(|_| is_at_peak).for_each(raise_to_mean_cpu);
        // One replication is compared with the measurements, so it must not have the error of a sample.
        healthy.iter_mut().for_each(|model| model.objects.exact = true);
        Ok(FitCheck { healthy: healthy.map(Arc::new) })
    }

    /// Runs the cluster with the study's seed, and compares it with the measurements. `None` if there are none.
    ///
    /// # Errors
    /// [`StudyError::Interrupted`] if `stop` was raised, or [`StudyError::Stuck`] if the simulator fails.
    pub fn run(&self, study: &Study<'_>) -> Result<Option<Fit>, StudyError> {
        let Some(model) = &self.healthy else { return Ok(None) };
        let mut run = Run::of_model(model, study.seed, 0);
        for part in 1..=PARTS {
            if study.stop.load(Ordering::Relaxed) {
                return Err(StudyError::Interrupted);
            }
            let until = SimTime::ZERO + model.duration * part / PARTS;
            run.run_until(until).map_err(|stuck| StudyError::Stuck { replication: 0, stuck })?;
        }
        Ok(Some(Fit::of(model, &run.workload_usage())))
    }

    /// The answer of a study, with a warning if the model fits poorly.
    ///
    /// # Errors
    /// As [`FitCheck::run`].
    pub fn add_to(&self, answer: Answer, study: &Study<'_>) -> Result<Answer, StudyError> {
        Ok(match self.run(study)? {
            Some(fit) => answer.with_fit(&fit),
            None => answer,
        })
    }
}
