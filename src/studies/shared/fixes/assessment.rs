//! The verdict on one version of a cluster.

use super::search::FullRunResults;
use crate::runs::Runner;
use crate::runs::trial::{Outcomes, Task};
use reports::VerdictStatus;
use reports::diagnosis::Diagnosis;
use reports::diagnosis::blast_radius::BlastRadius;
use sim_eks::Model;
use sim_eks::record::DetailedRecord;
use sim_study::{Findings, StudyError};
use std::sync::Arc;

/// The verdict on one version of the cluster, with its metrics and their diagnoses.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Assessment {
    /// The simulated model. If the faults were tested in every zone, they target the zone with the worst result.
    pub model: Arc<Model>,
    /// The random seed of the runs.
    pub seed: u64,
    /// The verdict on all objectives together.
    pub verdict: Option<VerdictStatus>,
    /// The metrics for a fault in the zone with the worst result.
    pub findings: Findings,
    /// The diagnosis of each objective's metric, for a fault in the zone with the worst result.
    pub diagnoses: Vec<Diagnosis>,
    /// The services that go down for a fault in any of the tested zones.
    pub blast_radius: BlastRadius,
    /// The detailed records of some runs, one for each simulated assignment of the control plane's instances to zones.
    pub records: Vec<DetailedRecord>,
    /// What happened to each service in each run.
    pub(crate) outcomes: Outcomes,
    /// The diagnoses for a fault in each of the other zones, which had better results.
    pub(crate) other_zone_diagnoses: Vec<Diagnosis>,
    /// The metrics for a fault in each tested zone.
    pub(crate) findings_by_zone: Vec<Findings>,
    /// The indices of the objectives that the recommended changes cannot affect. These objectives were not evaluated
    /// again, and their verdicts are copied from the unchanged cluster.
    pub(crate) carried_over_objectives: Vec<usize>,
}

impl Assessment {
    pub(crate) fn evaluate(model: &Arc<Model>, seed: u64, runner: &Runner<'_>) -> Result<Assessment, StudyError> {
        Assessment::of_task(&Task { seed, ..Task::new(model, runner.options) }, runner)
    }

    /// Runs `original`, which is the cluster without the changes, with the seed and the objectives of this
    /// assessment's own runs.
    pub(crate) fn repeat_without_changes(
        &self,
        original: &Arc<Model>,
        runs: u32,
        runner: &Runner<'_>,
    ) -> Result<Assessment, StudyError> {
        let mut model = Model::clone(original);
        for index in self.carried_over_objectives.iter().rev() {
            model.objectives.remove(*index);
        }
        let task = Task { seed: self.seed, ..Task::new(&Arc::new(model), runner.options) };
        Assessment::of_task(&task.with_exact_runs(runs).without_case_details(), runner)
    }

    pub(crate) fn of_task(task: &Task, runner: &Runner<'_>) -> Result<Assessment, StudyError> {
        let trial = runner.run_task(task)?;
        let zones = std::iter::once(&trial.findings).chain(trial.other_zones.iter().map(|zone| &zone.findings));
        let mut findings_by_zone: Vec<Findings> = zones.cloned().collect();
        // The estimates for each placement of the control plane are large, and comparisons do not use them.
        findings_by_zone.iter_mut().flat_map(|zone| &mut zone.cases).for_each(|case| case.measures = Vec::new());
        Ok(Assessment {
            model: trial.model,
            seed: task.seed,
            findings_by_zone,
            verdict: trial.verdict,
            findings: trial.findings,
            diagnoses: trial.diagnoses,
            blast_radius: trial.blast_radius,
            outcomes: trial.outcomes,
            records: trial.records,
            other_zone_diagnoses: trial.other_zones.into_iter().flat_map(|zone| zone.diagnoses).collect(),
            carried_over_objectives: Vec::new(),
        })
    }

    /// Returns the objection to changes with which the cluster misses its first objective.
    pub(crate) fn describe_new_miss(&self) -> String {
        let judgements = reports::diagnosis::verdict::judge_deciding(&self.model.objectives, &self.findings);
        let missed = judgements.iter().filter(|it| it.outcome == VerdictStatus::Missed);
        let targets: Vec<String> =
            missed.map(|it| reports::answer::alternatives::name_and_target(&it.objective).join(" ")).collect();
        format!("in a retest, the changes cause a new miss ({})", targets.join(" and "))
    }

    pub(crate) fn evidence(&self) -> FullRunResults<'_> {
        FullRunResults {
            findings: &self.findings,
            diagnoses: self.diagnoses.iter().chain(&self.other_zone_diagnoses).collect(),
            services_down: self.outcomes.services_down(),
        }
    }
}
