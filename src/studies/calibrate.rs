//! Compares the simulation with a drill (a failure test on a real cluster), and finds the uncertain parameters that
//! would explain the difference between the two.
//!
//! Few of the hundreds of parameters affect any one metric, so the parameters are first scaled in groups. Only a group
//! that changes the metric is split and tested again (sequential bifurcation, Bettonvil and Kleijnen 1997). For each
//! parameter that turns out to matter, a search finds the value that reproduces the drill's result. If no single
//! parameter is enough, these parameters are scaled together. That is needed, for example, if the shorter of two
//! timeouts decides the result, so that raising only one of them has little effect.

pub(super) mod drill;
mod output;
mod parameter_scaling;

use super::StudyDefinition;
use super::shared::Source;
use crate::runs::trial::Task;
use crate::runs::{PlannedRuns, Runner};
use crate::studies::shared::observer::Observer;
use crate::{RunOptions, StoppingRule};
use reports::diagnosis::judge::{Evidence, judge};
use reports::diagnosis::scope::Gap;
use reports::{Cell, StudyResult};
use sim_eks::parameters::DECLARATIONS;
use sim_eks::spec::Spec;
use sim_eks::{Confidence, Declaration, Model, Plan};
use sim_kernel::CompactSort;
use sim_study::{Findings, StudyError};
use std::sync::Arc;

/// A study that calibrates the simulation against a drill, which is a failure test on a real cluster. It compares a
/// measured value with the simulated one, and finds the `--set` arguments that would make the two agree. It changes no
/// files.
#[derive(Clone, Debug)]
pub struct Calibration<'s> {
    /// The input files of the cluster on which the drill was run.
    pub source: Source<'s>,
    /// The scenario that reproduces the drill.
    pub scenario: &'s str,
    /// The scenario's unmodified plan, without variants.
    pub plan: Arc<Plan>,
    /// The name of the metric that the drill measured.
    pub measure: String,
    /// The value that the drill measured, in the metric's unit.
    pub measured: f64,
}

/// One or more parameters whose scaling moves the simulated metric toward the value measured in the drill.
struct ParameterFit {
    influences: Vec<ParameterInfluence>,
    /// Each factor that was tested for the first parameter, with the resulting value of the metric. The factor 1 is
    /// included. The entry that comes closest to the measured value is first.
    tested_factors: Vec<(f64, Cell)>,
}

/// The lowest and highest factor by which a parameter is scaled.
const SCALE_FACTOR_RANGE: [f64; 2] = [0.25, 4.0];
/// The number of runs for a quick test of whether a group of parameters affects the metric.
const SCREENING_RUNS: u32 = 4;
/// A parameter is considered only if it closes at least this fraction of the gap between the simulation and the drill.
const MIN_CLOSED_GAP_FRACTION: f64 = 0.25;
/// The limits on how many parameters are fitted to the drill's result, as `[uncertain parameters, documented
/// parameters]`. A parameter is uncertain if its default does not come from documentation.
const SEARCHED_PARAMETERS_MAX: [usize; 2] = [5, 2];
/// The maximum number of scale factors that are tested for one parameter.
const SEARCH_STEPS_MAX: usize = 5;
/// The search for a factor stops once at most this fraction of the gap between the simulation and the drill remains.
const SEARCH_TOLERANCE: f64 = 0.1;
/// A parameter value counts as an explanation if it reduces the difference between the simulated and the measured value
/// to at most this fraction.
const EXPLAINED_GAP_TOLERANCE: f64 = 0.2;

impl Calibration<'_> {
    /// Simulates the drill, and searches for the parameters that explain a difference.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    pub fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        StudyDefinition::answer(self, options, Observer::NONE)
    }
}

impl StudyDefinition for Calibration<'_> {
    fn work(&self, study: &RunOptions<'_>) -> PlannedRuns {
        let groups = self.parameter_groups();
        let moved =
            groups.iter().flat_map(|group| SCALE_FACTOR_RANGE.map(|factor| self.scaled_model(group, factor))).flatten();
        PlannedRuns::of_independent_tasks(
            moved
                .map(|plan| screening_task(&plan, study))
                .chain([full_replications_task(&self.model(), study)])
                .collect(),
        )
    }

    fn answer(&self, study: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        let runner = Runner::new(study)?;
        let base = self.model();
        let trial = runner.run_task(&full_replications_task(&base, study))?;
        let mut warnings = reports::RunWarning::of_model(&base, &trial.findings, &trial.records);
        // This study does not judge the scenario's objectives.
        warnings.retain(|warning| !warning.is_about_verdict());
        let findings = trial.findings;
        let simulated = Cell::measured(&findings, &self.measure);
        let gap = self
            .simulated_mean(&findings)
            .map(|mean| self.measured - mean)
            .filter(|_| !self.agrees_with_drill(&simulated));
        let mut explanations = Vec::new();
        if let Some(gap) = gap {
            let parameter_search = ParameterSearch {
                calibration: self,
                runner: &runner,
                measured_minus_simulated: gap,
                baseline_findings: runner.run_task(&screening_task(&base, study))?.findings,
            };
            let mut found = runner
                .parallel_map(&self.parameter_groups(), |group| parameter_search.find_influential_parameters(group))?
                .concat();
            found.compact_sort_by(|a, b| b.closed_gap_fraction.total_cmp(&a.closed_gap_fraction));
            let (uncertain, documented): (Vec<_>, Vec<_>) =
                found.into_iter().partition(|candidate| is_uncertain(candidate.parameter));
            let searched: Vec<_> = uncertain
                .into_iter()
                .take(SEARCHED_PARAMETERS_MAX[0])
                .chain(documented.into_iter().take(SEARCHED_PARAMETERS_MAX[1]))
                .collect();
            explanations = runner.parallel_map(&searched, |influence| {
                parameter_search.find_matching_factor(vec![*influence], &simulated)
            })?;
            explanations
                .retain(|candidate| self.remaining_gap_fraction(candidate, gap) <= 1.0 - MIN_CLOSED_GAP_FRACTION);
            if explanations.len() > 1
                && explanations
                    .iter()
                    .all(|candidate| self.remaining_gap_fraction(candidate, gap) > EXPLAINED_GAP_TOLERANCE)
            {
                explanations.push(parameter_search.find_matching_factor(
                    explanations.iter().map(|candidate| candidate.influences[0]).collect(),
                    &simulated,
                )?);
            }
        }
        let result = output::build_result(self, &findings, gap, explanations, study.empty_result("calibrate"));
        let mut evidence = Evidence { of_runs: None, ..Evidence::of_input(Spec::of(&base)) };
        evidence.gaps.extend(warnings.iter().filter_map(Gap::of_warning));
        Ok(result.with_reasons(&judge(evidence), &warnings).with_input_warnings(&[Spec::of(&base)]))
    }
}

impl Calibration<'_> {
    /// Returns the model: the plan, plus the Kubernetes objects that are loaded from the input files.
    fn model(&self) -> Arc<Model> {
        let objects = self.source.model_variation(self.scenario, &[]).map(|model| model.objects).unwrap_or_default();
        Arc::new(Model::new(Plan::clone(&self.plan), objects))
    }

    /// Returns the parameters that can be multiplied by a factor and that the user has not set, grouped by component.
    fn parameter_groups(&self) -> Vec<Vec<&'static Declaration>> {
        let is_set = |path: &str| self.plan.settings.iter().any(|setting| setting.path == path);
        let is_scalable = |parameter: &&Declaration| {
            !parameter.path.starts_with("cost.")
                && !is_set(parameter.path)
                && self.scaled_setting(parameter, 4.0).is_some()
        };
        let scalable: Vec<&Declaration> = DECLARATIONS.iter().filter(is_scalable).collect();
        // Keep durations and counts in separate groups. Longer durations slow a component down and larger counts speed
        // it up, so their effects could cancel out.
        let (durations, others): (Vec<_>, Vec<_>) =
            scalable.into_iter().partition(|parameter| parameter.kind.contains("duration"));
        let is_same_component =
            |a: &&Declaration, b: &&Declaration| a.path.split('.').next() == b.path.split('.').next();
        durations.chunk_by(is_same_component).chain(others.chunk_by(is_same_component)).map(<[_]>::to_vec).collect()
    }

    /// Returns the `--set` that multiplies a parameter by `factor`.
    fn scaled_setting(&self, parameter: &Declaration, factor: f64) -> Option<String> {
        let value = parameter_scaling::scale_value(&self.plan.parameters.get(parameter.path)?, parameter.kind, factor)?;
        Some(format!("{}={value}", parameter.path))
    }

    /// Returns a `--set` argument for each parameter in `influences`. The first parameter is multiplied by `factor`,
    /// and so is every parameter that must change in the same direction. The parameters that must change in the
    /// opposite direction are divided by `factor`.
    fn scaled_settings(&self, influences: &[ParameterInfluence], factor: f64) -> Vec<String> {
        let factor_for = |influence: &ParameterInfluence| {
            if influence.factor == influences[0].factor { factor } else { 1.0 / factor }
        };
        influences
            .iter()
            .filter_map(|influence| self.scaled_setting(influence.parameter, factor_for(influence)))
            .collect()
    }

    /// Returns the model with each parameter in `group` multiplied by `factor`. A parameter stays unchanged if its new
    /// value would be out of range. Returns `None` if the resulting model is invalid.
    fn scaled_model(&self, group: &[&Declaration], factor: f64) -> Option<Arc<Model>> {
        let mut parameters = self.plan.parameters.clone();
        let is_in_range =
            |set: &String| set.split_once('=').is_some_and(|(path, value)| parameters.set(path, value).is_ok());
        let sets: Vec<String> =
            group.iter().filter_map(|parameter| self.scaled_setting(parameter, factor)).filter(is_in_range).collect();
        self.source.model_variation(self.scenario, &sets).ok().map(Arc::new)
    }

    fn simulated_mean(&self, findings: &Findings) -> Option<f64> {
        findings.total.iter().find(|estimate| estimate.name == self.measure)?.mean
    }

    /// Returns whether the drill's result is within the confidence interval of a simulated mean.
    fn agrees_with_drill(&self, cell: &Cell) -> bool {
        let ends = cell.interval.or(cell.value.map(|value| [value; 2]));
        ends.is_some_and(|[low, high]| (low..=high).contains(&self.measured))
    }

    /// Returns the fraction of `gap` (the drill's value minus the simulated one) that remains with the explanation's
    /// best factor.
    fn remaining_gap_fraction(&self, explanation: &ParameterFit, gap: f64) -> f64 {
        self.distance_from_drill(&explanation.tested_factors[0].1) / gap.abs()
    }

    fn distance_from_drill(&self, cell: &Cell) -> f64 {
        cell.value.map_or(f64::INFINITY, |value| (value - self.measured).abs())
    }
}

/// The search for parameter values that make the simulation match the drill.
struct ParameterSearch<'a> {
    calibration: &'a Calibration<'a>,
    runner: &'a Runner<'a>,
    /// The value measured in the drill minus the simulated value.
    measured_minus_simulated: f64,
    /// The results of a few runs with unmodified parameters. Runs with scaled parameters are compared with these
    /// results.
    baseline_findings: Findings,
}

/// The influence of one parameter on the metric. Multiplying the parameter by `factor` moves the simulated value toward
/// the measured one. `effect` is the fraction of the gap between the two values that this closes.
#[derive(Clone, Copy)]
struct ParameterInfluence {
    parameter: &'static Declaration,
    factor: f64,
    closed_gap_fraction: f64,
}

impl ParameterSearch<'_> {
    fn find_influential_parameters(
        &self,
        group: &[&'static Declaration],
    ) -> Result<Vec<ParameterInfluence>, StudyError> {
        let effects = [
            self.closed_gap_fraction(group, SCALE_FACTOR_RANGE[0])?,
            self.closed_gap_fraction(group, SCALE_FACTOR_RANGE[1])?,
        ];
        if let [parameter] = *group {
            let both = SCALE_FACTOR_RANGE.into_iter().zip(effects).filter_map(|(factor, effect)| {
                Some(ParameterInfluence { parameter, factor, closed_gap_fraction: effect? })
            });
            return Ok(both
                .filter(|influence| influence.closed_gap_fraction >= MIN_CLOSED_GAP_FRACTION)
                .max_by(|a, b| a.closed_gap_fraction.total_cmp(&b.closed_gap_fraction))
                .into_iter()
                .collect());
        }
        if effects.iter().all(|effect| effect.is_some_and(|effect| effect < MIN_CLOSED_GAP_FRACTION)) {
            return Ok(Vec::new());
        }
        let (first, second) = group.split_at(group.len() / 2);
        Ok([self.find_influential_parameters(first)?, self.find_influential_parameters(second)?].concat())
    }

    /// Multiplies the parameters in `group` by `factor`, and returns the fraction by which the difference between the
    /// simulated and the measured value shrinks. Returns `None` if the scaled model is invalid or has no value for the
    /// metric.
    fn closed_gap_fraction(&self, group: &[&Declaration], factor: f64) -> Result<Option<f64>, StudyError> {
        let Some(plan) = self.calibration.scaled_model(group, factor) else { return Ok(None) };
        let findings = self.runner.run_task(&screening_task(&plan, self.runner.options))?.findings;
        Ok(self
            .calibration
            .simulated_mean(&findings)
            .zip(self.calibration.simulated_mean(&self.baseline_findings))
            .map(|(moved, base)| (moved - base) / self.measured_minus_simulated))
    }

    /// Finds the scale factor with which the simulation matches the drill, by the false position method (regula falsi).
    fn find_matching_factor(
        &self,
        influences: Vec<ParameterInfluence>,
        simulated: &Cell,
    ) -> Result<ParameterFit, StudyError> {
        let calibration = self.calibration;
        let mut attempts = vec![(1.0, simulated.clone())];
        // The solution lies between the factors `short` and `beyond`. With `short` the simulation does not reach the
        // measured value, and with `beyond` it reaches or overshoots that value. Each factor is stored with the
        // fraction of the gap that it closes.
        let (mut short, mut beyond, mut factor) = ((1.0, 0.0), None, influences[0].factor);
        for _ in 0..SEARCH_STEPS_MAX {
            let Ok(plan) = calibration
                .source
                .model_variation(calibration.scenario, &calibration.scaled_settings(&influences, factor))
                .map(Arc::new)
            else {
                break;
            };
            let findings = self.runner.run_task(&full_replications_task(&plan, self.runner.options))?.findings;
            attempts.push((factor, Cell::measured(&findings, &calibration.measure)));
            let Some(closed) = calibration
                .simulated_mean(&findings)
                .map(|mean| 1.0 + (mean - calibration.measured) / self.measured_minus_simulated)
            else {
                break;
            };
            if closed < 1.0 {
                short = (factor, closed)
            } else {
                beyond = Some((factor, closed))
            }
            let Some(beyond) = beyond.filter(|_| (closed - 1.0).abs() > SEARCH_TOLERANCE) else { break };
            factor = short.0 + (beyond.0 - short.0) * (1.0 - short.1) / (beyond.1 - short.1);
        }
        attempts.compact_sort_by(|a, b| {
            calibration.distance_from_drill(&a.1).total_cmp(&calibration.distance_from_drill(&b.1))
        });
        Ok(ParameterFit { influences, tested_factors: attempts })
    }
}

fn is_uncertain(parameter: &Declaration) -> bool {
    parameter.confidence != Confidence::Documented
}

fn full_replications_task(plan: &Arc<Model>, study: &RunOptions<'_>) -> Task {
    single_zone_task(plan, study).with_exact_runs(if let StoppingRule::Exactly(runs) = study.runs {
        runs
    } else {
        StoppingRule::FIRST
    })
}

fn screening_task(plan: &Arc<Model>, study: &RunOptions<'_>) -> Task {
    single_zone_task(plan, study)
        .with_exact_runs(SCREENING_RUNS.min(full_replications_task(plan, study).first_batch_size()))
}

/// Creates a task that runs the faults only in the zone that the scenario names, and on a random node. By default a
/// study reports the worst zone and node, but a drill affects one particular zone, and whichever node its tool draws.
fn single_zone_task(plan: &Arc<Model>, study: &RunOptions<'_>) -> Task {
    let mut model = Model::clone(plan).in_this_zone();
    model.objects.worst_node_faults.clear();
    Task::new(&Arc::new(model), study).with_all_metrics()
}
