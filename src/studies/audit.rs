//! `ekssim audit`: finds the smallest failure that takes each service down, and the changes that prevent it.
//!
//! ```text
//! model -> incidents and pairs -> runs -> harm in each run -> findings -> weaknesses -> fixes -> a second audit
//!                    placements -----^
//! ```
//!
//! A *case* is one incident or a pair of incidents. A *placement* is the assignment of pods to nodes in one
//! replication. A service is *at risk* in a placement if the case removes its last pod, quorum or primary.
//! *Harm* is an outage over the service's downtime limit, a blocked operation, or failed requests during an operation.
//!
//! `schedule`, `node_batches` and `follow_up` choose the runs, `survey` simulates them, `harm` reads one run,
//! and `findings` reduces the runs to findings. `dropped_requests` adds those that do not decide. `weaknesses` groups and ranks those, `fixes` searches for changes,
//! and `location`, `wording` and `result` write the output.

mod dropped_requests;
mod findings;
mod fixes;
mod follow_up;
mod harm;
mod location;
mod node_batches;
mod result;
mod schedule;
mod survey;
mod weaknesses;
mod wording;

use super::cluster_incidents::SCENARIO;
use super::{Recommendation, Runner, Source, StudyDefinition, StudyResult};
use crate::trial::Task;
use crate::{PlannedRuns, RunOptions, StoppingRule};
use scenarios::InputErrors;
use sim_eks::Model;
use sim_study::StudyError;
use std::sync::Arc;
use survey::{Cluster, Progress, Survey};

/// An audit of a cluster.
pub struct Audit<'a> {
    source: Source<'a>,
    cluster: Cluster,
    fails_on_pairs: bool,
    is_exhaustive: bool,
    searches_fixes: bool,
    format_command: &'a dyn Fn(&[String]) -> String,
}

/// The outcome of an [`Audit`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AuditReport {
    /// The findings, in the form that every output format can render.
    pub result: StudyResult,
    /// The changes to make together, in the order in which their `--set` arguments must be applied.
    pub changes: Vec<Recommendation>,
    /// The cluster with the changes, and without an incident.
    pub changed_model: Arc<Model>,
}

impl<'a> Audit<'a> {
    /// The built-in scenario to which an audit adds its incidents.
    pub const SCENARIO: &'static str = SCENARIO;

    /// Creates an audit of the cluster in `source`. `format_command` receives the `--set` arguments of an incident,
    /// and returns the command that runs [`Audit::SCENARIO`] with them.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn new(source: Source<'a>, format_command: &'a dyn Fn(&[String]) -> String) -> Result<Self, InputErrors> {
        let cluster = Cluster::load(&source, Vec::new())?;
        Ok(Audit { source, cluster, fails_on_pairs: false, is_exhaustive: false, searches_fixes: true, format_command })
    }

    /// Returns whether any service has a downtime limit. Without one, an audit can find no outage.
    pub fn has_limits(&self) -> bool {
        self.cluster.judged_services().any(|(_, service)| service.limit.is_some())
    }

    /// Sets whether a weakness that needs two failures makes the verdict MISSED.
    #[must_use]
    pub fn with_pairs_in_verdict(self, fails_on_pairs: bool) -> Self {
        Audit { fails_on_pairs, ..self }
    }

    /// Sets whether every incident is simulated in every placement, instead of only in those that can matter.
    #[must_use]
    pub fn with_all_runs(self, is_exhaustive: bool) -> Self {
        Audit { is_exhaustive, ..self }
    }

    /// Sets whether the audit searches for fixes. The findings do not depend on that.
    #[must_use]
    pub fn with_fixes(self, searches_fixes: bool) -> Self {
        Audit { searches_fixes, ..self }
    }

    /// Returns the baseline runs, which have no incident. They are enough to identify the audit, and are quicker to
    /// list than [`StudyDefinition::work`].
    pub fn identity(&self, options: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(vec![Task::new(&self.cluster.model, options)])
    }

    /// Runs the audit.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study`].
    pub fn run(&self, options: &RunOptions<'_>) -> Result<AuditReport, StudyError> {
        let progress = Progress::new(options.progress);
        let count_run = |_, _| progress.add_unplanned_run();
        let counting = RunOptions { progress: &count_run, ..*options };
        let placements = match options.runs {
            StoppingRule::Exactly(count) => count,
            _ => StoppingRule::FIRST,
        };
        let simulator = survey::Simulator {
            source: self.source,
            runner: &Runner::new(&counting)?,
            progress: &progress,
            placements,
            placements_max: Task::new(&self.cluster.model, options).max_runs(),
            is_exhaustive: self.is_exhaustive,
        };
        let survey = Survey::run(&self.cluster, &simulator)?;
        let weaknesses = weaknesses::group(&survey, self.fails_on_pairs);
        let fixes = match self.searches_fixes {
            true => fixes::search(&survey, &weaknesses, &simulator, self.fails_on_pairs)?,
            false => fixes::Fixes { remaining: weaknesses.clone(), is_skipped: true, ..fixes::Fixes::default() },
        };
        let result = result::build(self, &survey, &weaknesses, &fixes, options)?;
        let changed_model = Arc::clone(&fixes.after.as_ref().unwrap_or(&survey).cluster.model);
        Ok(AuditReport { result, changes: fixes.changes, changed_model })
    }
}

impl StudyDefinition for Audit<'_> {
    /// Returns the first runs of each incident and pair. The other runs depend on the placements and on the findings.
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        let cases = self.cluster.cases.iter().filter(|case| !case.needs_target());
        let models = cases.filter_map(|case| self.source.model_variation(SCENARIO, &case.sets()).ok());
        let task = |model| Task::new(&Arc::new(model), options).with_exact_runs(schedule::FIRST_PLACEMENTS);
        PlannedRuns::of_independent_tasks(models.map(task).collect())
    }

    fn answer(&self, options: &RunOptions<'_>) -> Result<StudyResult, StudyError> {
        Ok(self.run(options)?.result)
    }
}
