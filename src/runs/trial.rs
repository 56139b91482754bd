//! Runs replications of one plan until there is a verdict on its objectives. A [`Trial`] holds the results.
//!
//! If a fault has `zone = "every"`, the plan is run with that fault in each zone in turn. A [`Task`] then returns the
//! results for the zone whose failure has the worst effect, so studies need not handle zones themselves.
//!
//! The module `zones` decides which zones need more runs, `comparison` decides which of two zones does worse, and
//! `sampler` performs the runs for one zone. `placements` judges limits and times lost, which take the worst zone of each
//! replication instead. `outcomes` is the table from which every study reads what happened to each service. `quiet_hour`
//! repeats an incident with the fewest pods that the HPAs leave, and `worst_node` with other nodes. `drawn` chooses the
//! placements that expose a service, and weights them by their chance.

mod comparison;
mod drawn;
mod failure_limit;
mod outcomes;
mod placements;
mod quiet_hour;
mod sampler;
mod worst_node;
mod zones;

pub(crate) use drawn::DrawnPlacements;
pub(crate) use failure_limit::{FailureLimit, replications_that_miss};
pub(crate) use outcomes::{
    ImpairedTime, Outage, Outcomes, ReportedOutages, RunOutcomes, ServiceOutcome, ZoneOutcomes, outages_by_root,
};
pub(crate) use quiet_hour::keep_monthly_cost;
pub(crate) use sampler::RunContext;
pub(crate) use worst_node::with_node_of;
pub(crate) use zones::{MIN_RUNS_PER_ZONE, SamplingPolicy, ZoneSamplers};

use crate::runs::prepared_cluster::PreparedCluster;
use crate::runs::run_source::RunSource;
use crate::{RunOptions, StoppingRule};
use reports::RunWarning;
use reports::diagnosis::Diagnosis;
use reports::diagnosis::blast_radius::BlastRadius;
use reports::diagnosis::judge::{Blame, Evidence, Judged, judge};
use reports::diagnosis::verdict::limits::is_limit;
use sim_eks::record::{DetailedRecord, SERVICES_OVER_LIMIT};
use sim_eks::spec::Spec;
use sim_eks::{Collection, Model, Plan};
use sim_kernel::SortedSet;
use sim_study::{Decision, Findings, Objective, StudyError, VerdictStatus, worst_verdict};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The correction for multiple comparisons. A study that tests many plans divides the allowed probability of a wrong
/// verdict by the counts in this struct.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MultipleTestCorrection {
    /// The divisor for the allowed probability of a false MET verdict. A study that may recommend any passing plan must
    /// set this to its total number of plans, because each plan could pass by chance.
    pub met_error_divisor: u32,
    /// The divisor for the allowed probability of a false MISSED verdict.
    pub missed_error_divisor: u32,
    /// The number of plans that differ in more than their nodes. It replaces `met_error_divisor` for metrics that
    /// nodes do not affect.
    pub node_independent_plan_count: u32,
}

impl MultipleTestCorrection {
    /// No correction, for a plan that is judged on its own.
    pub const SINGLE_PLAN: MultipleTestCorrection =
        MultipleTestCorrection { met_error_divisor: 1, missed_error_divisor: 1, node_independent_plan_count: 1 };

    /// Returns the number of independent tests in which `objective` could be met by chance. Nodes do not affect metrics
    /// about external API clients. For such a metric, plans that differ only in their nodes count as one test.
    fn met_error_divisor_for(self, objective: &Objective) -> u32 {
        if is_external_client_metric(&objective.measure) {
            self.node_independent_plan_count
        } else {
            self.met_error_divisor
        }
    }
}

/// Returns whether a metric measures the API access of administrators or CI systems. Nodes and workloads do not affect
/// these metrics.
pub(crate) fn is_external_client_metric(metric: &str) -> bool {
    matches!(metric.rsplit_once('.'), Some(("api.availability" | "api.outage", "admin" | "ci")))
}

/// The results of all runs of one plan. If the plan was run with its faults in each zone in turn, the results are for
/// the zone whose failure has the worst effect.
pub(crate) struct Trial {
    /// The verdict of the runs alone, by which searches tell what helps; `None` if the plan has no objectives.
    /// [`Trial::judged`] has the verdict to report.
    pub verdict: Option<VerdictStatus>,
    /// The metric estimates over all runs, with the verdict on each objective. They normally come from the worst zone.
    /// An objective with a worse verdict in another zone, and a request figure that is worse there, come from that zone.
    pub findings: Findings,
    /// The detailed records of some runs. The control plane components can start in different zones, and there is one
    /// record for each such placement. Empty unless the task has `keeps_case_details`.
    pub records: Vec<DetailedRecord>,
    /// The diagnosis of each objective's metric, over all runs.
    pub diagnoses: Vec<Diagnosis>,
    /// The model that was run. Its faults target the worst zone.
    pub model: Arc<Model>,
    /// The name of the zone whose failure has the worst effect; `None` if the faults do not target a zone.
    pub worst_zone: Option<String>,
    /// The results with the faults in each of the other zones. All runs stop once an objective is missed, so a zone may
    /// have only a few runs. A zone without runs is omitted.
    pub other_zones: Vec<ZoneResults>,
    /// What happened to each service in each run, in all zones.
    pub outcomes: Outcomes,
    /// The summary of the outages that a report stores and shows. Studies decide by `outcomes`.
    pub blast_radius: BlastRadius,
    /// A map from a metric name to an index into `other_zones`. It lists the metrics whose values in `findings` were
    /// copied from that zone instead of from the worst zone.
    source_zone_by_metric: BTreeMap<String, usize>,
}

/// The results of a plan whose faults target one particular zone. The fields have the same meaning as in [`Trial`].
pub(crate) struct ZoneResults {
    pub zone: String,
    pub model: Arc<Model>,
    pub findings: Findings,
    pub records: Vec<DetailedRecord>,
    pub diagnoses: Vec<Diagnosis>,
}

impl ZoneResults {
    fn zone_name(&self) -> Option<&str> {
        Some(self.zone.as_str()).filter(|zone| !zone.is_empty())
    }
}

impl Trial {
    /// Combines the per-zone results into a trial. The first element of `zones` must be the worst zone.
    /// `by_placement` has the objectives that are judged by the worst zone of each placement.
    fn from_zone_results(
        mut zones: Vec<ZoneResults>,
        by_placement: Option<Findings>,
        outcomes: Outcomes,
        blast_radius: BlastRadius,
    ) -> Trial {
        let mut worst = zones.remove(0);
        let adopted = zones::copy_worse_verdicts(&mut worst, &zones);
        zones.iter().for_each(|other| zones::copy_worse_request_figures(&mut worst.findings, &other.findings));
        placements::retest_percentiles(&mut worst.findings, &zones);
        if let Some(by_placement) = by_placement {
            placements::adopt_diagnoses(&mut worst, &zones);
            placements::merge_into(&mut worst.findings, by_placement, &worst.model.objectives);
        }
        let zone = worst.zone_name().map(str::to_owned);
        let outcome = worst_verdict(worst.findings.decisions.iter().map(|decision| decision.outcome));
        let ZoneResults { model, findings, records, diagnoses, .. } = worst;
        let mut trial = Trial {
            verdict: outcome,
            findings,
            records,
            diagnoses,
            model,
            worst_zone: zone,
            other_zones: zones,
            outcomes,
            blast_radius,
            source_zone_by_metric: adopted,
        };
        trial.blast_radius.assumed_replicas = trial.replicas_behind_misses().unwrap_or_default();
        trial
    }

    /// Returns the workloads whose assumed replica counts explain the missed objectives, or `None` if one has another cause.
    fn replicas_behind_misses(&self) -> Option<Vec<String>> {
        let (mut cluster, mut names) = (None, SortedSet::new());
        for decision in self.findings.decisions.iter().filter(|decision| decision.outcome == VerdictStatus::Missed) {
            let cluster = cluster.get_or_insert_with(|| PreparedCluster::of(&self.model));
            let metric = &decision.objective.measure;
            let diagnoses = || self.all_diagnoses().filter(|it| it.metric == *metric && !it.parts.is_empty());
            let behind: Option<Vec<String>> = match metric.as_str() {
                SERVICES_OVER_LIMIT => {
                    self.outcomes.over_limit().map(|it| cluster.replicas_behind_outage(it, diagnoses())).collect()
                }
                _ => diagnoses()
                    .map(|it| cluster.replicas_behind(it, Some(&decision.objective)))
                    .collect::<Option<Vec<_>>>()
                    .map(|it| it.concat()),
            };
            names.extend(behind.filter(|names| !names.is_empty())?);
        }
        Some(names.into_iter().collect())
    }

    /// Returns what the input and the runs show.
    pub fn evidence(&self) -> Evidence {
        let objectives = reports::judge_all(&self.model.objectives, &self.findings);
        Evidence::of(
            Spec::of(&self.model),
            &objectives,
            &Blame::of(&self.diagnoses),
            &self.blast_radius,
            &self.warnings(),
        )
    }

    /// Returns the verdict that `ekssim run` gives for these runs.
    pub fn judged(&self) -> Judged {
        judge(self.evidence())
    }

    /// Returns the warnings about the runs.
    pub fn warnings(&self) -> Vec<RunWarning> {
        let mut warnings = RunWarning::of_model(&self.model, &self.findings, &self.records);
        warnings.extend(self.blast_radius.doubt());
        warnings
    }

    /// Returns the model and the metric estimates of the zone that supplies the reported values of `metric`. This is
    /// the worst zone, unless the objective on `metric` has a worse verdict in another zone.
    pub fn model_and_findings_for_metric(&self, metric: Option<&str>) -> (&Arc<Model>, &Findings) {
        match metric.and_then(|metric| self.source_zone_by_metric.get(metric)) {
            Some(index) => (&self.other_zones[*index].model, &self.other_zones[*index].findings),
            None => (&self.model, &self.findings),
        }
    }

    /// Returns the diagnoses of all zones, starting with those of the worst zone.
    pub fn all_diagnoses(&self) -> impl Iterator<Item = &Diagnosis> {
        self.diagnoses.iter().chain(self.other_zones.iter().flat_map(|zone| &zone.diagnoses))
    }

    /// Returns the plan's row in a study's result table. The row shows the objectives and the additional metrics named
    /// in `metrics`.
    pub fn table_row(&self, plan: &Plan, metrics: &[String]) -> reports::Row {
        let plan = if self.other_zones.is_empty() { plan } else { &self.model.plan };
        self.judged().row(reports::diagnosed_row(plan, &self.findings, &self.diagnoses, metrics))
    }
}

/// Runs replications of a plan until there is a verdict on its objectives.
pub(crate) fn run_to_verdict(
    plan: &Arc<Model>,
    options: &RunOptions<'_>,
    multiplicity: MultipleTestCorrection,
) -> Result<Trial, StudyError> {
    Task { correction: multiplicity, ..Task::new(plan, options) }.run(options, options.thread_count_for(plan))
}

/// Returns the number of tests among which `ekssim run` divides the significance level of a missed limit by default:
/// one for each objective in each interim analysis.
pub(crate) fn default_test_count(plan: &Arc<Model>) -> u32 {
    let task = Task::new(plan, &RunOptions::default());
    task.tests_for_a_miss().saturating_mul(task.stopping_rule.interim_analyses(plan).iter().count() as u32)
}

/// A plan to evaluate, with the rule that decides how many replications to run. By default, the replications stop when
/// all objectives are met or one objective is missed.
#[derive(Clone, Debug)]
pub(crate) struct Task {
    pub plan: Arc<Model>,
    pub seed: u64,
    pub stopping_rule: StoppingRule,
    pub correction: MultipleTestCorrection,
    /// Whether to check after the first few runs if an objective is clearly missed. A clear miss ends the task before
    /// its first batch of runs is complete.
    pub checks_for_early_miss: bool,
    /// The number of failing runs beyond which the task ends before its first batch is complete, without a verdict.
    pub failure_limit: Option<FailureLimit>,
    /// Verdicts reused from another plan, for objectives that the differences between the two plans cannot affect. The
    /// task adds no runs for these objectives.
    pub known_decisions: Vec<Decision>,
    /// The metrics and time series that each run collects. By default, runs collect only what the objectives need.
    pub metric_collection: Collection,
    /// Whether the trial has a record and estimates for each case, which is a placement of the control plane. These
    /// take most of its memory.
    pub keeps_case_details: bool,
    /// Whether every objective takes the worst zone of each placement, and not only those on downtime and failed requests.
    pub judges_all_by_placement: bool,
    /// Whether the runs include the exposed placements and the worst node. Otherwise they are a random sample.
    pub draws_placements: bool,
}

/// The run counts at which a task checks for a clearly missed objective and for too many failing runs, if those checks
/// are enabled.
const EARLY_CHECK_RUN_COUNTS: [u32; 4] = [2, 4, 6, 10];
/// The allowed probability that the early checks at [`EARLY_CHECK_RUN_COUNTS`] wrongly report an objective as missed. A
/// false MISSED verdict may have a probability of 2.5 % in total. Half of that is allowed for the early checks, and
/// half for the regular tests that follow each batch of runs.
const EARLY_CHECK_ERROR_PROBABILITY: f64 = 0.0125;

impl Task {
    pub fn new(plan: &Arc<Model>, options: &RunOptions<'_>) -> Task {
        let collection = match &plan.objectives[..] {
            [] => Collection::Metrics, // without objectives, the report diagnoses the faults' effects on any metric
            objectives if Spec::of(plan).is_own_scenario() && objectives.iter().all(is_limit) => Collection::Metrics,
            // The latencies show whether the API was overloaded before the first step.
            _ if !plan.workloads.is_empty() && Spec::of(plan).steps().next().is_some() => Collection::Metrics,
            objectives => Collection::for_metrics(objectives.iter().map(|objective| objective.measure.as_str())),
        };
        Task {
            plan: Arc::clone(plan),
            seed: options.seed,
            stopping_rule: options.runs,
            correction: MultipleTestCorrection::SINGLE_PLAN,
            checks_for_early_miss: false,
            failure_limit: None,
            known_decisions: Vec::new(),
            metric_collection: collection,
            keeps_case_details: true,
            judges_all_by_placement: false,
            draws_placements: true,
        }
    }

    /// Makes the runs collect all metrics, not only those that the objectives need.
    pub fn with_all_metrics(self) -> Task {
        Task { metric_collection: Collection::Metrics, ..self }
    }

    pub fn without_case_details(self) -> Task {
        Task { keeps_case_details: false, ..self }
    }

    /// Makes the task measure the first `runs` replications.
    pub fn with_exact_runs(self, runs: u32) -> Task {
        Task { stopping_rule: StoppingRule::Exactly(runs), draws_placements: false, ..self }
    }

    /// Makes the task give its verdict after exactly `runs` replications.
    pub fn with_verdict_after(self, runs: u32) -> Task {
        Task { stopping_rule: StoppingRule::Exactly(runs), ..self }
    }

    /// Limits the task to its first batch of runs.
    pub fn first_batch_only(self) -> Task {
        let runs = self.first_batch_size();
        self.with_verdict_after(runs)
    }

    /// Enables the early checks for a clearly missed objective. Has no effect if the user has requested an exact number
    /// of runs or a precision.
    pub fn with_early_miss_checks(self) -> Task {
        Task { checks_for_early_miss: matches!(self.stopping_rule, StoppingRule::UntilDecided { .. }), ..self }
    }

    pub fn first_batch_size(&self) -> u32 {
        self.stopping_rule.interim_analyses(&self.plan).iter().next().map_or(0, |analysis| analysis.runs)
    }

    pub fn max_runs(&self) -> u32 {
        self.stopping_rule.interim_analyses(&self.plan).iter().last().map_or(0, |analysis| analysis.runs)
    }

    /// Runs the task on `threads` threads. If `threads` is 0, the task uses the caller's thread pool.
    pub fn run(&self, options: &RunOptions<'_>, threads: usize) -> Result<Trial, StudyError> {
        let trial = self.run_at_own_load(options, threads)?;
        Ok(self.worse_quiet_hour(&trial, options, threads)?.unwrap_or(trial))
    }

    fn run_at_own_load(&self, options: &RunOptions<'_>, threads: usize) -> Result<Trial, StudyError> {
        let trial = self.run_as_planned(options, threads)?;
        Ok(self.worse_node(&trial, options, threads)?.unwrap_or(trial))
    }

    fn run_as_planned(&self, options: &RunOptions<'_>, threads: usize) -> Result<Trial, StudyError> {
        let sources = RunSource::one_per_zone(&self.plan, self.seed, self.metric_collection, options);
        let executor = RunContext::new(options, threads);
        let analyses = Vec::from_iter(self.stopping_rule.interim_analyses(&self.plan).iter());
        let drawn = if self.draws_placements { DrawnPlacements::new(&sources, &analyses, options)? } else { None };
        let mut zones = self.samplers(&sources, drawn.as_ref());
        for runs in EARLY_CHECK_RUN_COUNTS.into_iter().filter(|runs| *runs < self.first_batch_size()) {
            let error_probability = EARLY_CHECK_ERROR_PROBABILITY / f64::from(self.tests_for_a_miss());
            if self.checks_for_early_miss && zones.screen_for_missed_objectives(runs, error_probability, &executor)? {
                return Ok(zones.into_trial());
            }
            if let Some(limit) = &self.failure_limit
                && limit.is_exceeded(&zones.run_all_zones(runs, &executor)?)
            {
                return Ok(zones.into_trial());
            }
        }
        zones.run_first_placements(&executor)?;
        for _ in self.stopping_rule.interim_analyses(&self.plan).iter() {
            zones.run_next_batch(&executor)?;
            if zones.has_enough_runs() {
                break;
            }
        }
        Ok(zones.into_trial())
    }

    /// Runs the first batch in every zone, and returns a separate trial for each zone.
    pub fn run_each_zone(&self, options: &RunOptions<'_>, threads: usize) -> Result<Vec<Trial>, StudyError> {
        let sources = RunSource::one_per_zone(&self.plan, self.seed, self.metric_collection, options);
        let context = RunContext::new(options, threads);
        let mut zones = self.samplers(&sources, None);
        zones.run_all_zones(self.first_batch_size(), &context)?;
        zones.into_single_zones().map(|mut zone| zone.run_next_batch(&context).map(|()| zone.into_trial())).collect()
    }

    /// Returns the number of tests in the whole study that could report a miss by chance.
    fn tests_for_a_miss(&self) -> u32 {
        self.correction
            .missed_error_divisor
            .saturating_mul(reports::diagnosis::verdict::limits::test_count(&self.plan.objectives) as u32)
    }

    fn samplers<'a>(&self, sources: &'a [RunSource<'a>], drawn: Option<&'a DrawnPlacements<'a>>) -> ZoneSamplers<'a> {
        let missed_error_divisor = self.tests_for_a_miss().saturating_mul(1 + u32::from(self.checks_for_early_miss));
        let policy = SamplingPolicy {
            stopping_rule: self.stopping_rule,
            correction: MultipleTestCorrection { missed_error_divisor, ..self.correction },
            stops_at_first_miss: matches!(self.stopping_rule, StoppingRule::UntilDecided { .. }),
            keeps_case_details: self.keeps_case_details,
            judges_all_by_placement: self.judges_all_by_placement,
        };
        let analyses = self.stopping_rule.interim_analyses(&self.plan).iter().collect();
        let mut zones = ZoneSamplers::new(sources, drawn, analyses, policy);
        zones.adopt_decisions(&self.known_decisions);
        zones
    }
}
