//! How fast the load may rise: the largest sudden step that keeps the targets for requests, and what a larger one needs.
//!
//! The runs are those of [`Headroom::STEP_SCENARIO`], so users can repeat them.

mod doubling;
mod spare_capacity;

use super::cluster::GrowingCluster;
use super::confirmation::{self, TARGET_MARGIN};
use super::fix::Fix;
use super::output::format_factor;
use super::{Headroom, round_factor_down};
use crate::runs::Runner;
use crate::runs::trial::{Task, Trial};
use crate::studies::shared::request_targets::missed_target;
use doubling::Doubling;
use scenarios::growth::GrowingWorkloads;
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::plan::traffic::Demand;
use sim_study::StudyError;
use std::sync::Arc;

/// The ratio between a step that works and one that fails at which the search ends.
const RESOLUTION: f64 = 1.06;
const ATTEMPTS_MAX: usize = 8;
/// The utilization of today's pods at which the search begins.
const FIRST_UTILIZATION: f64 = 0.9;
/// The runs that confirm a step if an HPA scales, because chance then decides how many pods the step finds.
const CONFIRMING_RUNS: u32 = 6;

pub(super) struct LoadStep {
    /// The largest factor that was seen to work, less a margin. It is 1 if none did.
    pub largest: f64,
    /// Whether a larger one was seen to fail.
    is_bounded: bool,
    has_hpa: bool,
    pub doubling: Option<Doubling>,
    /// The cheapest change that was seen to take the required step.
    pub fix: Option<Fix>,
}

/// The cluster with some settings, before a step.
struct SteppedCluster<'s> {
    cluster: GrowingCluster,
    runner: &'s Runner<'s>,
}

impl<'s> SteppedCluster<'s> {
    /// Returns `None` if the input rejects the settings.
    fn load(study: &Headroom<'_>, sets: &[String], runner: &'s Runner<'s>) -> Option<SteppedCluster<'s>> {
        let model = study.source.model(Headroom::STEP_SCENARIO, sets).ok()?;
        Some(SteppedCluster { cluster: study.cluster.after_fix(model), runner })
    }

    fn model_with_step(&self, factor: f64) -> Model {
        let mut model = self.cluster.model.clone();
        GrowingWorkloads::step_up(&mut model, factor);
        confirmation::leave_out_other_limits(&mut model);
        model
    }

    fn run(&self, model: Model, runs: u32) -> Result<Trial, StudyError> {
        let task = Task::new(&Arc::new(model), self.runner.options);
        self.runner.run_task(&task.with_exact_runs(self.cluster.stated_runs.unwrap_or(runs)))
    }

    fn takes(&self, factor: f64, runs: u32) -> Result<bool, StudyError> {
        self.takes_in_exactly(factor, self.cluster.stated_runs.unwrap_or(runs))
    }

    fn takes_in_exactly(&self, factor: f64, runs: u32) -> Result<bool, StudyError> {
        let task = Task::new(&Arc::new(self.model_with_step(factor)), self.runner.options);
        Ok(missed_target(&self.runner.run_task(&task.with_exact_runs(runs))?).is_none())
    }

    /// Returns whether further runs take a step that the first one has taken.
    fn confirms(&self, factor: f64) -> Result<bool, StudyError> {
        if self.cluster.stated_runs.is_some() || self.cluster.autoscaled_servers().is_empty() {
            return Ok(true);
        }
        self.takes(factor, CONFIRMING_RUNS)
    }

    /// Returns the largest step up to `reach` that works, and whether a larger one fails.
    fn largest_step(&self, reach: f64, required: Option<f64>) -> Result<(f64, bool), StudyError> {
        let (largest, is_bounded) = self.search(reach, f64::INFINITY, required, 1)?;
        if largest <= 1.0 || self.confirms(largest)? {
            return Ok((largest, is_bounded));
        }
        self.search(reach, largest, required, CONFIRMING_RUNS)
    }

    /// Searches with `runs` of each step, below one that `fails`.
    fn search(&self, reach: f64, mut fails: f64, required: Option<f64>, runs: u32) -> Result<(f64, bool), StudyError> {
        let mut works = 1.0_f64;
        if let Some(required) = required.filter(|it| *it <= reach && *it < fails) {
            // Fewer replications must not pass a step that the usual number fails.
            let is_checked_further = self.cluster.stated_runs.is_some_and(|it| it < default_runs(&self.cluster));
            let takes = self.takes(required, runs)?
                && (!is_checked_further || self.takes_in_exactly(required, CONFIRMING_RUNS)?);
            *(if takes { &mut works } else { &mut fails }) = required;
        }
        let passed = works;
        let settled = self.cluster.growing.settled_replicas(&self.cluster.model);
        let busiest =
            self.cluster.busiest_with(&settled, 1.0).filter(|_| !self.cluster.autoscaled_servers().is_empty());
        let mut first = Some(busiest.map_or(reach, |(_, used)| reach.min(FIRST_UTILIZATION / used)));
        // Take growing steps away from the estimate until both ends are known, and then bisect.
        let mut ratio = RESOLUTION;
        for _ in 0..ATTEMPTS_MAX {
            if works >= reach || fails / works <= RESOLUTION * 1.001 {
                break;
            }
            let factor = first.take().filter(|it| works < *it && *it < fails).unwrap_or_else(|| {
                ratio *= ratio;
                if fails.is_finite() { (fails / ratio).max((works * fails).sqrt()) } else { reach.min(works * ratio) }
            });
            *(if self.takes(factor, runs)? { &mut works } else { &mut fails }) = factor;
        }
        let safe = if fails.is_finite() { works / TARGET_MARGIN } else { works };
        Ok((round_factor_down(safe).max(passed), fails.is_finite()))
    }
}

/// Returns the runs that decide a step, unless the user states another number.
pub(super) fn default_runs(cluster: &GrowingCluster) -> u32 {
    if is_load_known(cluster) && !cluster.autoscaled_servers().is_empty() { CONFIRMING_RUNS } else { 1 }
}

/// Returns whether the input says enough about the load for [`find`].
pub(super) fn is_load_known(cluster: &GrowingCluster) -> bool {
    let has_rates = cluster.model.traffic.sources.iter().all(|source| matches!(source.demand, Demand::Open { .. }));
    has_rates && cluster.busiest_workload(1.0).is_some()
}

/// Studies the steps of a cluster that can grow by `reach`, or further with `growth_fix`.
pub(super) fn find(
    study: &Headroom<'_>,
    reach: f64,
    growth_fix: Option<&Fix>,
    runner: &Runner<'_>,
) -> Result<Option<LoadStep>, StudyError> {
    let is_simulated = is_load_known(&study.cluster) && study.cluster.size_at(1.0).pods <= confirmation::PODS_MAX;
    let Some(today) = is_simulated.then(|| SteppedCluster::load(study, &[], runner)).flatten() else { return Ok(None) };
    let (largest, is_bounded) = today.largest_step(reach, study.required_step)?;
    // The settings with which the cluster holds a load at all.
    let holding = |factor: f64| match growth_fix {
        _ if factor <= reach => Some(None),
        Some(fix) if factor <= fix.growth && !fix.sets.is_empty() => Some(Some(fix)),
        _ => None,
    };
    let has_hpa = !today.cluster.autoscaled_servers().is_empty();
    let doubling = match holding(2.0).filter(|_| has_hpa) {
        Some(None) => Some(Doubling::measure(&today, false)?),
        Some(Some(fix)) => {
            SteppedCluster::load(study, &fix.sets, runner).map(|it| Doubling::measure(&it, true)).transpose()?
        }
        None => None,
    };
    let mut fix = None;
    if let Some(required) = study.required_step.filter(|required| largest < *required)
        && let Some(growth_fix) = holding(required)
    {
        fix = spare_capacity::cheapest(study, &today, growth_fix, [largest, required])?;
    }
    Ok(Some(LoadStep { largest, is_bounded, has_hpa, doubling, fix }))
}

impl LoadStep {
    /// Returns the headline if the required step is missed.
    pub fn miss(&self, required: Option<f64>) -> Option<String> {
        let required = required.filter(|required| self.largest < *required)?;
        let need = self.fix.as_ref().map_or_else(String::new, |fix| format!(", and needs {}", fix.with_price()));
        Some(format!("The traffic can jump {}, not {required}x{need}", format_factor(self.largest)))
    }

    pub fn describe(&self) -> String {
        let step = match (self.largest > 1.0, self.is_bounded) {
            (false, _) => "Any sudden jump in traffic misses a target".to_owned(),
            (true, true) => format!(
                "The traffic can jump by up to {} at once without missing a target",
                format_factor(self.largest)
            ),
            (true, false) => {
                format!("The traffic can even jump by {} at once without missing a target", format_factor(self.largest))
            }
        };
        match &self.doubling {
            Some(doubling) => format!("{step}. {}", doubling.describe()),
            None if self.has_hpa => step,
            None => format!("{step}. There is no HPA that would add pods"),
        }
    }

    pub fn to_json(&self, required: Option<f64>) -> Value {
        json!({
            "largest": self.largest,
            "required": required,
            "doubling": self.doubling.as_ref().map(Doubling::to_json),
            "fix": self.fix.as_ref().map(Fix::to_json),
        })
    }
}
