//! Compares the timeline of a drill with simulated runs, milestone by milestone, and explains the first difference.
//!
//! `milestones` defines the milestones, `timeline` finds them in a drill or a run, `comparison` compares their stages,
//! and `proposals` searches for settings that reproduce the stage that differs. `workloads` drops unrelated pods.

mod comparison;
mod milestones;
mod output;
mod proposals;
mod timeline;
mod workloads;

use crate::runs::{PlannedRuns, Runner};
use crate::studies::StudyDefinition;
use crate::studies::shared::Source;
use crate::studies::shared::observer::Observer;
use crate::{RunOptions, StoppingRule};
use comparison::{Comparison, FaultTime};
use reports::StudyResult;
use reports::diagnosis::judge::{Evidence, judge};
use scenarios::drill::Observations;
use sim_eks::Model;
use sim_eks::recorder::record_history;
use sim_study::StudyError;
use std::sync::Arc;
use timeline::Timeline;

/// A study that compares the files of a drill with the simulation. It serves `ekssim calibrate --observed`, and is not
/// part of the API.
#[derive(Clone, Debug)]
pub struct DrillComparison<'s> {
    /// The input files of the cluster on which the drill was run.
    pub source: Source<'s>,
    /// The scenario that reproduces the drill.
    pub scenario: &'s str,
    /// The scenario's model, without variants.
    pub model: Arc<Model>,
    /// The observations that were read from the drill's files.
    pub observations: &'s Observations,
}

impl StudyDefinition for DrillComparison<'_> {
    /// Returns no runs, because a shard stores only records, which lack the times of individual nodes and pods.
    fn work(&self, _: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(Vec::new())
    }

    fn answer(&self, study: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        let runner = Runner::new(study)?;
        let count = if let StoppingRule::Exactly(runs) = study.runs { runs } else { StoppingRule::FIRST };
        let runs = simulate(&runner, &self.model, count)?;
        let observations = &workloads::keep_simulated_pods(self.observations, &self.model);
        let drill = &DrillComparison { observations, ..self.clone() };
        let comparison = Comparison::new(observations, FaultTime::of(observations, &runs), runs);
        let proposals = match comparison.first_difference() {
            Some(stage) => proposals::Search { study: drill, runner: &runner, comparison: &comparison, stage }.run()?,
            None => Vec::new(),
        };
        let result = output::build_result(drill, &comparison, &proposals, study.empty_result("calibrate"));
        let spec = sim_eks::spec::Spec::of(&self.model);
        Ok(result
            .with_reasons(&judge(Evidence { of_runs: None, ..Evidence::of_input(spec) }), &[])
            .with_input_warnings(&[spec]))
    }
}

/// Returns the timelines of the first `count` replications.
fn simulate(runner: &Runner<'_>, model: &Arc<Model>, count: u32) -> Result<Vec<Timeline>, StudyError> {
    let seed = runner.options.seed;
    runner.parallel_map(&Vec::from_iter(0..count), |replication| {
        let history = record_history(model, seed, *replication)?;
        let span = [history.fault_s, model.end().as_secs_f64()];
        Ok(Timeline::new(&history.occurrences, span, history.has_node_autoscaler))
    })
}
