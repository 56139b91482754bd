//! Simulates a version of the cluster, which is the original cluster plus some proposed changes. The runs are repeated
//! with the scenario's faults in each zone in turn. All versions use the same random numbers, so their results are
//! comparable.

use super::goals::Goal;
use super::paired::worst_per_placement;
use super::search::ModelLoader;
use crate::runs::Runner;
use crate::runs::trial::{Task, Trial};
use crate::studies::shared::limits::adds_obstacle;
use crate::studies::shared::remedies::{PeakDemand, Proposal};
use reports::diagnosis::Diagnosis;
use scenarios::replica_safety::ReplicaSafety;
use sim_eks::Model;
use sim_eks::record::DEADLOCKED_ROLLOUTS;
use sim_eks::spec::ServiceGraph;
use sim_kernel::SortedSet;
use sim_study::{Findings, StudyError};
use std::cell::OnceCell;
use std::sync::Arc;

/// The names of the metrics that measure how long a rollout, a node group update or a control plane update takes.
const UPDATE_DURATION_METRICS: [&str; 3] = ["deployments.rollout", "node_groups.update", "control_plane.update"];

/// The cluster with a set of changes applied.
#[derive(Clone)]
pub(crate) struct ModifiedCluster {
    pub changes: Vec<Proposal>,
    pub model: Arc<Model>,
}

/// The results of a few simulation runs of one [`ModifiedCluster`].
pub(crate) struct ClusterRunResults {
    pub model: Arc<Model>,
    /// The metric estimates, one entry for each zone in which the faults were placed.
    findings_by_zone: Vec<Findings>,
    /// The diagnoses from all runs, whichever zone the faults were placed in.
    pub diagnoses: Vec<Diagnosis>,
    /// The services that went down in any run.
    pub services_down: SortedSet<String>,
    /// The mean number of services that go down per run. A mean is computed for each zone in which the faults were
    /// placed, and these means are added up.
    pub outages_per_run: f64,
    demand: OnceCell<PeakDemand>,
}

impl ModifiedCluster {
    /// Returns the `--set` arguments of all changes.
    pub fn sets(&self) -> Vec<String> {
        set_arguments_of(&self.changes)
    }
}

pub(crate) fn set_arguments_of(changes: &[Proposal]) -> Vec<String> {
    changes.iter().flat_map(Proposal::sets).collect()
}

/// Appends `proposal` to `changes`, merging it with an earlier change of the same kind.
pub(crate) fn with_proposal_merged(changes: &[Proposal], proposal: &Proposal) -> Vec<Proposal> {
    let (same, mut others): (Vec<Proposal>, Vec<Proposal>) =
        changes.iter().cloned().partition(|change| change.remedy == proposal.remedy);
    let mut merged = proposal.clone();
    same.iter().for_each(|earlier| merged.merge(earlier));
    others.push(merged);
    others
}

/// Loads a version of `original` that is judged by the same objectives.
pub(crate) fn load_for_objectives_of(original: &Model, load: ModelLoader<'_>, sets: &[String]) -> Option<Model> {
    let mut model = load(sets)?.without_variants();
    model.objectives.clone_from(&original.objectives);
    Some(model)
}

/// Returns the part of `proposal` that the user's files accept. `load` adds settings to `current`.
/// Returns `None` if the model stays the same, gains a defect, or needs a higher quota.
pub(crate) fn applicable_part(
    proposal: &Proposal,
    original: &Model,
    current: &Model,
    load: ModelLoader<'_>,
) -> Option<Proposal> {
    // An earlier change may have removed the sign that a workload must run alone, so ask the original model.
    let graph = OnceCell::new();
    let must_run_alone = |index| {
        let graph = graph.get_or_init(|| ServiceGraph::of(original));
        let own = sim_eks::plan::workloads_with_full_name(original, &current.workload_full_name(index)).next();
        let own = own.filter(|own| *own < original.deployments.len());
        own.is_some_and(|own| matches!(ReplicaSafety::of(original, graph, own), ReplicaSafety::Unsafe(_)))
    };
    let with_model = |proposal: Proposal| load(&proposal.sets()).map(|model| (proposal, model));
    let proposal = proposal.without_scaling(must_run_alone)?;
    let (proposal, model) =
        with_model(proposal.clone()).or_else(|| with_model(proposal.filter_accepted(|sets| load(sets).is_some())?))?;
    let differs = model.cluster != current.cluster || !current.differences(&model).is_empty();
    (differs && !adds_obstacle(original, &model)).then_some(proposal)
}

impl ClusterRunResults {
    /// Runs all tasks in parallel, and returns the results of each. A model whose faults can be placed in several
    /// zones gets its task's runs for each of those zones.
    pub fn run_all(tasks: &[Task], runner: &Runner<'_>) -> Result<Vec<ClusterRunResults>, StudyError> {
        let trials = runner.run_tasks_in_each_zone(tasks)?;
        Ok(tasks.iter().zip(trials).map(|(task, zones)| ClusterRunResults::new(task, zones)).collect())
    }

    fn new(task: &Task, zones: Vec<Trial>) -> ClusterRunResults {
        let mut results = ClusterRunResults {
            model: Arc::clone(&task.plan),
            findings_by_zone: Vec::new(),
            diagnoses: Vec::new(),
            services_down: SortedSet::new(),
            outages_per_run: 0.0,
            demand: OnceCell::new(),
        };
        for Trial { findings, diagnoses, outcomes, .. } in zones {
            results.findings_by_zone.push(findings);
            results.diagnoses.extend(diagnoses);
            let outages = outcomes.significant_outages();
            let runs_down: u32 = outages.iter().map(|outage| outage.runs_down).sum();
            results.outages_per_run += f64::from(runs_down) / f64::from(task.max_runs());
            results.services_down.extend(outages.into_iter().map(|outage| outage.name));
        }
        results
    }

    pub fn demand(&self) -> &PeakDemand {
        self.demand.get_or_init(|| PeakDemand::estimate(&self.model))
    }

    /// Returns how far the runs are from meeting `goal` (see [`Goal::gap_to_objective`]). The result is the mean over
    /// the zones in which the faults were placed, unless the objective is judged by the worst zone of each placement.
    pub fn gap_to_goal(&self, goal: &Goal, margin: f64) -> f64 {
        if let Some(worst) = worst_per_placement(&goal.objective, &self.findings_by_zone) {
            return goal.gap_to_objective(&self.model, &worst, margin);
        }
        let gaps = self.findings_by_zone.iter().map(|findings| goal.gap_to_objective(&self.model, findings, margin));
        gaps.sum::<f64>() / self.findings_by_zone.len() as f64
    }

    /// Returns whether a rollout or an update fails or does not finish within a run.
    pub fn has_stalled_update(&self) -> bool {
        let mut estimates = self.findings_by_zone.iter().flat_map(|findings| &findings.total);
        estimates.any(|estimate| match estimate.name.as_str() {
            DEADLOCKED_ROLLOUTS => estimate.mean.is_some_and(|count| count > 0.0),
            metric => estimate.unfinished > 0 && UPDATE_DURATION_METRICS.contains(&metric),
        })
    }

    /// Returns the monthly cost in US dollars.
    pub fn monthly_cost_usd(&self) -> f64 {
        self.findings_by_zone.iter().filter_map(reports::month).sum::<f64>() / self.findings_by_zone.len() as f64
    }
}
