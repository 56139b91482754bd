//! Searches the parameters and settings of one stage for values with which the simulation reproduces that stage.

use super::comparison::{ComparedStage, Comparison, judge, spread};
use super::milestones::rule_of;
use super::{DrillComparison, simulate};
use crate::runs::Runner;
use crate::studies::calibrate::parameter_scaling::scale_value;
use reports::formats::drill_timeline::{Agreement, MedianAndRange};
use sim_eks::Declaration;
use sim_eks::parameters::DECLARATIONS;
use sim_eks::recorder::Transition;
use sim_study::StudyError;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A parameter is multiplied or divided by at most this factor. It also stays within its own range.
const FACTOR_MAX: f64 = 100.0;
/// The number of runs for each step of the search. The result is confirmed with all runs.
const SEARCH_RUNS: u32 = 3;
const SEARCH_STEPS_MAX: usize = 5;
/// The search ends once at most this fraction of the difference remains.
const SEARCH_TOLERANCE: f64 = 0.05;

/// `--set` arguments that reproduce a stage, and the duration of the stage with them.
pub(super) struct Proposal {
    pub sets: Vec<String>,
    pub duration: MedianAndRange,
    pub description: &'static str,
}

/// A parameter or a group of scenario settings that the search can vary.
enum Variable {
    /// A parameter, which is multiplied by a factor.
    Parameter(&'static Declaration),
    /// The paths of settings, which all get the same number of seconds.
    Settings(Vec<String>),
}

pub(super) struct Search<'a> {
    pub study: &'a DrillComparison<'a>,
    pub runner: &'a Runner<'a>,
    pub comparison: &'a Comparison,
    pub stage: &'a ComparedStage,
}

impl Search<'_> {
    /// Returns the proposals. Settings are tried only if no parameter reproduces the stage.
    pub fn run(&self) -> Result<Vec<Proposal>, StudyError> {
        let Some(observed) = self.stage.observed.filter(|_| !self.stage.predicted.is_empty()) else {
            return Ok(Vec::new());
        };
        let transitions = transitions_within(self.comparison, self.stage);
        let paths = transitions.iter().flat_map(|transition| rule_of(*transition).parameters);
        let mut proposals = Vec::new();
        for parameter in paths.filter_map(|path| DECLARATIONS.iter().find(|parameter| parameter.path == *path)) {
            proposals.extend(self.fit(&Variable::Parameter(parameter), observed.duration_s())?);
        }
        for settings in transitions.iter().filter_map(|transition| self.settings_of(*transition)) {
            if proposals.is_empty() {
                proposals.extend(self.fit(&settings, observed.duration_s())?);
            }
        }
        Ok(proposals)
    }

    /// Returns the setting that governs a transition, for each workload or dependency that makes the transition.
    fn settings_of(&self, transition: Transition) -> Option<Variable> {
        let path = rule_of(transition).setting?;
        let occurrences = self.comparison.runs.iter().flat_map(|run| run.occurrences_of(transition));
        let is_database = transition == Transition::DatabaseFailedOver;
        let names: BTreeSet<&str> =
            occurrences.map(|found| if is_database { found.object.as_str() } else { found.owner() }).collect();
        let paths = names.iter().map(|name| path.replace("NAME", name.rsplit('/').next().unwrap_or(name)));
        // Add-ons such as CoreDNS have no such setting.
        let is_valid =
            |path: &String| self.study.source.model_variation(self.study.scenario, &[format!("{path}=60s")]).is_ok();
        Some(Variable::Settings(BTreeSet::from_iter(paths).into_iter().filter(is_valid).collect()))
    }

    /// Searches for the value that gives the stage a median of `target_s`, by the secant method.
    fn fit(&self, variable: &Variable, target_s: f64) -> Result<Option<Proposal>, StudyError> {
        let count = self.comparison.runs.len() as u32;
        let first_runs = self.comparison.runs.iter().take(SEARCH_RUNS as usize);
        let stages = first_runs.filter_map(|run| run.stage(self.stage.milestone, &self.stage.starts));
        let before = spread(stages.map(|stage| stage.duration_s())).or(self.stage.predicted_duration());
        let before_s = before.map_or(0.0, |before| before.median);
        let (mut previous, mut value, [lowest, highest]) = match variable {
            Variable::Parameter(_) => ((1.0, before_s), target_s / before_s.max(1.0), [1.0 / FACTOR_MAX, FACTOR_MAX]),
            Variable::Settings(_) => ((before_s, before_s), target_s, [0.0, self.comparison.drill.length_s]),
        };
        let (tolerance_s, mut sets) = (SEARCH_TOLERANCE * (target_s - before_s).abs(), Vec::new());
        for _ in 0..SEARCH_STEPS_MAX {
            value = value.clamp(lowest, highest);
            sets = self.sets_for(variable, value);
            let Some(found) = self.duration_with(&sets, SEARCH_RUNS.min(count))? else {
                // The value is out of range, or delays the milestone beyond the end of the run.
                value = (value + previous.0) / 2.0;
                continue;
            };
            if found.median == before_s {
                return Ok(None);
            }
            // A timer that is polled changes the stage in steps, so the search may not get any closer.
            if found.median == previous.1 || (found.median - target_s).abs() <= tolerance_s {
                break;
            }
            let slope = (found.median - previous.1) / (value - previous.0);
            (previous, value) = ((value, found.median), value + (target_s - found.median) / slope);
        }
        let confirmed = self.duration_with(&sets, count)?;
        let confirmed = confirmed.filter(|found| judge(target_s, *found, self.stage.resolution_s) == Agreement::Agrees);
        let description = match variable {
            Variable::Parameter(parameter) => parameter.governs.trim(),
            Variable::Settings(_) => "A setting of your scenario or manifests.",
        };
        Ok(confirmed.map(|duration| Proposal { sets, duration, description }))
    }

    fn sets_for(&self, variable: &Variable, value: f64) -> Vec<String> {
        match variable {
            Variable::Parameter(parameter) => {
                let current = self.study.model.parameters.get(parameter.path);
                let scaled = current.and_then(|current| scale_value(&current, parameter.kind, value));
                Vec::from_iter(scaled.map(|scaled| format!("{}={scaled}", parameter.path)))
            }
            Variable::Settings(paths) => paths.iter().map(|path| format!("{path}={value:.0}s")).collect(),
        }
    }

    /// Returns the stage's duration with additional settings; `None` if they are invalid or no run has the stage.
    fn duration_with(&self, sets: &[String], runs: u32) -> Result<Option<MedianAndRange>, StudyError> {
        let model = self.study.source.model_variation(self.study.scenario, sets);
        let Some(model) = model.ok().filter(|_| !sets.is_empty()) else { return Ok(None) };
        let runs = simulate(self.runner, &Arc::new(model), runs)?;
        let stages = runs.iter().filter_map(|run| run.stage(self.stage.milestone, &self.stage.starts));
        Ok(spread(stages.map(|stage| stage.duration_s())))
    }
}

/// Returns the transition that ends a stage, and the simulated transitions within the stage that the files do not show.
pub(super) fn transitions_within(comparison: &Comparison, stage: &ComparedStage) -> Vec<Transition> {
    let (mut within, mut next) = (vec![stage.milestone.transition], 0);
    while let Some(&transition) = within.get(next).filter(|_| !stage.milestone.starts_at_fault()) {
        for earlier in comparison.drill.waits_for(transition) {
            if !comparison.shared.contains(&earlier) && !within.contains(&earlier) {
                within.push(earlier);
            }
        }
        next += 1;
    }
    let is_simulated = |found: Transition| comparison.runs.iter().any(|run| run.occurrences_of(found).next().is_some());
    within.retain(|found| is_simulated(*found));
    within
}
