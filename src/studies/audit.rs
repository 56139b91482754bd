//! `ekssim audit`: finds the smallest failure that takes each service down, and the changes that prevent it.
//!
//! ```text
//! model -> incidents and pairs -> runs -> harm in each run -> findings -> weaknesses -> fixes -> confirmation
//!                    placements -----^
//! ```
//!
//! A *case* is one incident or a pair of incidents. A *placement* is the assignment of pods to nodes in one
//! replication. A service is *at risk* in a placement if the case removes its last pod, quorum or primary.
//! *Harm* is an outage over the service's downtime limit, a blocked operation, or failed requests during an operation.
//!
//! `schedule`, `node_batches` and `follow_up` choose the runs, `survey` simulates them, `harm` reads one run,
//! and `findings` reduces the runs to findings. `run_targets` adds what `ekssim run` judges besides the limits,
//! `lost_data` the stores without a volume, `dropped_requests` and `lesser_harm` the findings that do not decide, `margins` those that are measured, and `defects` those that the input shows. `weaknesses` groups them and ranks them by `audience`, `fixes` derives the edits for what is `editable`, `confirmation` runs them, and `fix_effect`
//! judges those. `well_built_service` stands in for a missing application. `location`, `wording`, `table` and `result` write the output. `progress` reports the phases.

mod answer;
mod audience;
mod confirmation;
mod defects;
mod dropped_requests;
mod editable;
mod findings;
mod fix_effect;
mod fix_table;
mod fixes;
mod follow_up;
mod harm;
mod idle_cron_jobs;
mod incident_table;
mod lesser_harm;
mod location;
mod lost_data;
mod margins;
mod node_batches;
mod outage_table;
mod progress;
mod report;
mod result;
mod run_targets;
mod schedule;
mod spread_decay;
mod survey;
mod table;
mod weaknesses;
mod well_built_service;
mod wording;

use super::shared::observer::{Observer, Phase};
pub use report::AuditWeakness;

use super::shared::Source;
use super::shared::cluster_incidents::{SCENARIO, drawer_of};
use super::shared::fixes::Recommendation;
use super::{StudyDefinition, StudyResult};
use crate::runs::placement::InstancesInUse;
use crate::runs::trial::Task;
use crate::runs::{PlannedRuns, Runner};
use crate::{RunOptions, StoppingRule};
use progress::Progress;
use reports::Question;
use scenarios::InputErrors;
use sim_eks::Model;
use sim_kernel::SortedSet;
use sim_study::StudyError;
use std::sync::Arc;
use survey::{Cluster, Rules, Survey};

/// An audit of a cluster.
pub struct Audit<'a> {
    source: Source<'a>,
    cluster: Cluster,
    rules: Rules,
    omits_accepted: bool,
    is_exhaustive: bool,
    searches_fixes: bool,
    has_replays: bool,
    format_command: &'a dyn Fn(&[String]) -> String,
}

/// The outcome of [`Simulation::audit`](crate::Simulation::audit).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AuditReport {
    /// The findings, in the form that every output format can render.
    pub result: StudyResult,
    /// The root causes of the findings, the most harmful first.
    pub weaknesses: Vec<AuditWeakness>,
    /// The changes to make together, in the order in which their `--set` arguments must be applied.
    pub changes: Vec<Recommendation>,
    /// The cluster with the changes, and without an incident.
    pub changed_model: Arc<Model>,
    /// Further changes that helped on top of `changes`, but that only the cluster's owner can tell are safe.
    pub questions: Vec<Question>,
    /// The names of the weaknesses that only `ekssim audit --accept-all` has accepted.
    pub newly_accepted: Vec<String>,
    /// The workloads whose findings do not count, because it is only guessed that they run on this cluster.
    excused_by_pairing: SortedSet<String>,
}

impl<'a> Audit<'a> {
    /// The built-in scenario to which an audit adds its incidents.
    pub const SCENARIO: &'static str = SCENARIO;
    /// The reason that [`Audit::with_all_accepted`] gives a weakness.
    pub const REASON_OF_ACCEPT_ALL: &'static str = "known when the audit was adopted";

    /// Creates an audit of the cluster in `source`. `format_command` receives the `--set` arguments of an incident,
    /// and returns the command that runs [`Audit::SCENARIO`] with them.
    ///
    /// # Errors
    /// Returns all errors in the input.
    pub fn new(source: Source<'a>, format_command: &'a dyn Fn(&[String]) -> String) -> Result<Self, InputErrors> {
        let mut cluster = Cluster::load(&source, Vec::new())?;
        let added = well_built_service::settings(&source, &cluster.model);
        if !added.is_empty() {
            cluster = Cluster::load(&source, added)?;
        }
        Ok(Audit {
            source,
            cluster,
            rules: Rules::default(),
            omits_accepted: false,
            is_exhaustive: false,
            searches_fixes: true,
            has_replays: true,
            format_command,
        })
    }

    /// Returns the command that repeats a run with these `--set` arguments.
    fn command(&self, sets: &[String]) -> String {
        (self.format_command)(&[&self.cluster.changes[..], sets].concat())
    }

    /// Returns whether any service has a downtime limit. Without one, an audit can find no outage.
    pub fn has_limits(&self) -> bool {
        self.cluster.judged_services().any(|(_, service)| service.limit.is_some())
    }

    /// Returns whether the audit can give a verdict. That takes a limit, unless nothing runs at all, as in a new EKS
    /// Auto Mode cluster. The verdict is then OPEN.
    pub fn can_judge(&self) -> bool {
        self.has_limits() || !self.cluster.has_application && self.cluster.judged_services().next().is_none()
    }

    /// Sets whether a weakness that needs two failures makes the verdict MISSED.
    #[must_use]
    pub fn with_pairs_in_verdict(self, fails_on_pairs: bool) -> Self {
        Audit { rules: Rules { fails_on_pairs, ..self.rules }, ..self }
    }

    /// Sets whether every weakness is accepted. The audit then has the same runs as a later one whose limits file
    /// accepts [`AuditReport::newly_accepted`].
    #[must_use]
    pub fn with_all_accepted(self, accepts_all: bool) -> Self {
        Audit { rules: Rules { accepts_all, ..self.rules }, ..self }
    }

    /// Sets whether SARIF leaves out the accepted weaknesses. GitHub opens alerts for suppressed results too.
    #[must_use]
    pub fn with_accepted_omitted(self, omits_accepted: bool) -> Self {
        Audit { omits_accepted, ..self }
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

    /// Returns the same audit. If it trusts a guessed pairing of cluster and workloads, that excuses no miss.
    #[must_use]
    pub fn trusting_pairing(&self, trusts_pairing: bool) -> Self {
        Audit { cluster: self.cluster.clone(), rules: Rules { trusts_pairing, ..self.rules }, ..*self }
    }

    /// Leaves out all that cannot change the verdict: fixes, replays, and the cases that count only on request.
    pub(crate) fn for_verdict_only(mut self) -> Self {
        self.cluster.cases.retain(|case| self.rules.fails_on_pairs || !case.is_secondary());
        Audit { searches_fixes: false, has_replays: false, ..self }
    }

    /// Returns the baseline runs, which have no incident. They are enough to identify the audit, and are quicker to
    /// list than [`StudyDefinition::work`].
    pub fn identity(&self, options: &RunOptions<'_>) -> PlannedRuns {
        PlannedRuns::of_independent_tasks(vec![Task::new(&self.cluster.model, options)])
    }

    /// Runs the audit.
    ///
    /// # Errors
    /// Fails in the same cases as [`crate::study_model`].
    pub fn run(&self, options: &RunOptions<'_>) -> Result<AuditReport, StudyError> {
        self.run_observed(options, Observer::NONE)
    }

    /// Like [`Audit::run`], and reports each phase.
    pub fn run_observed(&self, options: &RunOptions<'_>, observer: Observer<'_>) -> Result<AuditReport, StudyError> {
        observer.start(Phase::PlacingPods);
        let progress = Progress::new(options.progress, observer.on_phase);
        let count_run = |_, _| progress.add_unplanned_run();
        let counting = RunOptions { progress: &count_run, ..*options };
        let simulator = survey::Simulator {
            source: self.source,
            runner: &Runner::new(&counting)?,
            progress: &progress,
            focus: None,
            placements: placement_count(options),
            placements_max: Task::new(&self.cluster.model, options).max_runs(),
            is_exhaustive: self.is_exhaustive,
            rules: self.rules,
        };
        let no_fixes = fixes::Fixes { is_skipped: true, ..fixes::Fixes::default() };
        let show = |mut survey: Survey| {
            defects::add_findings(&mut survey, None);
            let weaknesses = weaknesses::group(&survey.findings, &survey.dropped);
            // A pass is decided only by the last run.
            if let Some(on_findings) = observer.on_findings.filter(|_| weaknesses.iter().any(|it| it.decides)) {
                on_findings(&result::build(self, &survey, &weaknesses, (&no_fixes, Vec::new()), options));
            }
        };
        let mut survey = Survey::run(&self.cluster, &simulator, observer.on_findings.and(Some(&show)))?;
        defects::add_findings(&mut survey, None);
        let weaknesses = weaknesses::group(&survey.findings, &survey.dropped);
        let fixes = if self.searches_fixes { fixes::Fixes::find(&survey, &weaknesses, &simulator)? } else { no_fixes };
        let replays = result::record_replays(self, &survey, &weaknesses, options)?;
        let result = result::build(self, &survey, &weaknesses, (&fixes, replays), options);
        let changed_model = Arc::clone(&fixes.recommended.as_ref().map_or(&survey, |it| &it.survey).cluster.model);
        let is_new = |finding: &findings::Finding| finding.accepted.as_deref() == Some(Audit::REASON_OF_ACCEPT_ALL);
        let new = weaknesses.iter().filter(|weakness| self.rules.accepts_all && weakness.findings.iter().any(is_new));
        let newly_accepted = new.map(|weakness| weakness.id.name()).collect();
        let weaknesses = AuditWeakness::list(&weaknesses, &result);
        Ok(AuditReport {
            result,
            weaknesses,
            changes: fixes.changes,
            changed_model,
            questions: fixes.questions,
            newly_accepted,
            excused_by_pairing: defects::excused_by_pairing(&survey),
        })
    }
}

/// Returns the number of placements in which an audit simulates every incident that needs it.
fn placement_count(options: &RunOptions<'_>) -> u32 {
    match options.runs {
        StoppingRule::Exactly(count) => count,
        _ => StoppingRule::FIRST,
    }
}

impl StudyDefinition for Audit<'_> {
    /// Returns the first runs of each incident and pair. The other runs depend on the placements and on the findings.
    fn work(&self, options: &RunOptions<'_>) -> PlannedRuns {
        let draw = |runner| {
            let drawer = drawer_of(&self.cluster.model, options.seed)?;
            drawer.draw_all(0..drawer.first_count.max(placement_count(options)), &runner)
        };
        // If the placements cannot be drawn, the runs fail in the same way and report it.
        let placements = if self.is_exhaustive { None } else { Runner::new(options).and_then(draw).ok() };
        let in_use = placements.as_deref().map(InstancesInUse::of);
        let cases = self.cluster.cases.iter().filter(|case| {
            !case.needs_target() && in_use.as_ref().is_none_or(|in_use| case.can_affect(case.first.scope, in_use))
        });
        let models = cases.filter_map(|case| self.cluster.with_incident(&self.source, &case.sets()).ok());
        let task = |model| Task::new(&Arc::new(model), options).with_exact_runs(schedule::FIRST_PLACEMENTS);
        PlannedRuns::of_independent_tasks(models.map(task).collect())
    }

    fn answer(&self, options: &RunOptions<'_>, _: Observer<'_>) -> Result<StudyResult, StudyError> {
        Ok(self.run(options)?.result)
    }
}
