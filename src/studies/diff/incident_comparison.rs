//! Simulates one incident before and after the change. Replications are added until the comparison is conclusive or
//! their limit is reached.

use super::classification::MetricFinding;
use super::first_look::{FEW_REPLICATIONS, can_end_early};
use super::impairment::Impairment;
use super::incidents::{Incident, IncidentKind};
use super::metric::{Aggregation, Metric, ValueSource};
use super::metric_selection::{metrics_to_compare, metrics_without_comparison};
use super::runs::{RunsByZone, is_suite_scenario};
use super::statistics::{FALSE_POSITIVE_RATE, FalsePositiveRates};
use super::table_lines::{ComparedMetric, TableLine, mean_cell};
use super::trade_offs::GainsAndLosses;
use super::transitions::{excuse_disruption_within_limits, show_exceeded_limit};
use super::{Diff, cost};
use crate::runs::Runner;
use crate::runs::prepared_cluster::PreparedCluster;
use crate::studies::shared::reach::Reach;
use crate::{RunOptions, StoppingRule};
use reports::diagnosis::scope::Gap;
use reports::{Cell, RunWarning};
use scenarios::Transition;
use sim_eks::record::LimitDoubt;
use sim_eks::{Model, Run};
use sim_kernel::{CompactSort, SortedSet};
use sim_study::{AnalysisSchedule, StudyError, is_frequent};
use std::sync::Arc;

/// The default maximum number of replications for an incident whose comparison stays inconclusive.
const DEFAULT_REPLICATIONS_MAX: u32 = 4 * StoppingRule::FIRST;
/// The fraction of the regression threshold up to which two means count as equal. The value is an assumption.
const NEGLIGIBLE_FRACTION: f64 = 0.1;
/// The minimum request success rate and replica availability of a healthy cluster. The value is an assumption.
const HEALTHY_AVAILABILITY_MIN: f64 = 0.99;

/// An availability loss that the cluster already has before the change, even without a fault.
#[derive(Debug)]
pub(super) struct PreexistingUnavailability {
    /// The display name of the availability metric.
    pub metric_name: String,
    /// The value of that metric, from 0 to 1.
    pub availability: f64,
    pub diagnosis: Option<String>,
}

/// The result of comparing one incident before and after the change.
#[derive(Debug, Default)]
pub(super) struct IncidentResult {
    /// One result line for each reported metric, most important first. Empty if the incident was not simulated.
    pub lines: Vec<TableLine>,
    /// The number of replications of each of the two models.
    pub replications: u32,
    /// The total number of runs of both models in all zones, plus the runs spent on finding the responsible changes.
    pub total_runs: u32,
    pub monthly_cost_usd: [Option<f64>; 2],
    /// Whether the two monthly costs differ, but only by chance.
    pub is_cost_difference_noise: bool,
    pub warnings: Vec<RunWarning>,
    /// A limit that the change leaves undecided.
    pub undecided_limit: Option<Gap>,
    pub preexisting_unavailability: Option<PreexistingUnavailability>,
    /// Advice on how to apply the change more safely. It is set only for an incident that simulates applying the
    /// change.
    pub safer_update_advice: Option<String>,
    /// The names by which the user accepts regressions of this incident.
    pub accepted_names: Vec<String>,
    pub gains_and_losses: GainsAndLosses,
    /// The sentence that explains why the incident's regression is a trade-off.
    pub trade_off: Option<String>,
}

impl IncidentResult {
    /// A regression is hard to detect in a cluster that is already mostly down.
    pub fn is_mostly_down_before(&self) -> bool {
        self.preexisting_unavailability.as_ref().is_some_and(|loss| loss.availability < 0.5)
    }

    pub fn most_severe_finding(&self) -> MetricFinding {
        self.lines.iter().map(|line| line.finding).min().unwrap_or(MetricFinding::Same)
    }
}

impl Diff<'_> {
    /// Returns the replication counts at which an incident is evaluated, such as 18, 36 and 72. The incident stops at
    /// the first count that gives a conclusive result. The list is never empty.
    pub(super) fn replications_per_interim_analysis(&self, incident: &Incident, study: &RunOptions<'_>) -> Vec<u32> {
        let round = incident.newest_model().map_or(1, |model| Run::round_of(model).max(1));
        let first = StoppingRule::FIRST.div_ceil(round) * round;
        let schedule = match study.runs {
            // If the change deletes the cluster, one run is enough, because only the cost is needed.
            _ if self.comparison.after().is_none() => AnalysisSchedule::once(1),
            StoppingRule::Exactly(runs) => AnalysisSchedule::once(runs),
            StoppingRule::UntilDecided { limit } | StoppingRule::UntilPrecise { limit, .. } => {
                AnalysisSchedule::up_to(limit.unwrap_or(DEFAULT_REPLICATIONS_MAX), first)
            }
        };
        schedule.iter().map(|analysis| analysis.runs).collect()
    }

    pub(super) fn transition_of(&self, incident: &Incident) -> Option<&Transition> {
        let IncidentKind::Transition(index) = incident.kind else { return None };
        self.comparison.transitions().get(index)
    }

    /// Compares an incident before and after the change. With `passes_after`, it can end before the first analysis: after that
    /// many replications if the two sides agree, or after a few if the change is clearly worse.
    pub(super) fn run_incident(
        &self,
        incident: &Incident,
        passes_after: Option<u32>,
        runner: &Runner<'_>,
    ) -> Result<IncidentResult, StudyError> {
        let transition = self.transition_of(incident);
        let mut result = match &incident.models {
            _ if transition.is_some_and(|transition| transition.is_total_outage) => {
                let mut line = TableLine::new("all services", ["up", "down"].map(Cell::words), MetricFinding::Worse);
                let accepted_names = self.name_and_accept(incident, "", &mut line);
                IncidentResult { lines: vec![line], accepted_names, ..IncidentResult::default() }
            }
            _ if incident.kind == IncidentKind::Margins => self.compare_margins(incident),
            _ if !incident.needs_simulation() => IncidentResult::default(),
            [Ok(before), Ok(after)] => {
                self.compare_before_and_after(incident, [before, after], passes_after, runner)?
            }
            _ => self.run_without_comparison(incident, runner)?,
        };
        if let Some(transition) = transition {
            self.explain_transition(transition, incident, &mut result, runner)?;
        }
        Ok(result)
    }

    fn compare_before_and_after(
        &self,
        incident: &Incident,
        models: [&Arc<Model>; 2],
        passes_after: Option<u32>,
        runner: &Runner<'_>,
    ) -> Result<IncidentResult, StudyError> {
        let analyses = self.replications_per_interim_analysis(incident, runner.options);
        let is_routine = self.transition_of(incident).is_some_and(|transition| transition.is_routine);
        let early = passes_after.into_iter().flat_map(|count| [count, FEW_REPLICATIONS]).filter(|it| *it < analyses[0]);
        let counts: SortedSet<u32> = early.chain(analyses.iter().copied()).collect();
        let tests = counts.iter().filter(|count| **count >= FEW_REPLICATIONS.min(analyses[0])).count();
        let mut counts = counts.into_iter().peekable();
        let stops_services = !self.stopped_and_started()[0].is_empty();
        let cluster = PreparedCluster::of(models[1]);
        let (replications, sides, mut compared, accepted_names, doubt) = loop {
            let count = counts.next().expect("the last analysis ends the loop");
            let mut sides = runner.parallel_map(&models, |model| RunsByZone::run(model, count, runner))?.into_iter();
            let sides = [(); 2].map(|()| sides.next().expect("both models were run"));
            let mut compared = self.compare_metrics(incident, &sides, tests);
            if counts.peek().is_none() {
                self.dismiss_noise(&mut compared);
            }
            if stops_services {
                dismiss_better_totals(&mut compared);
            }
            let accept = |it: &mut ComparedMetric| self.name_and_accept(incident, it.metric.subject(), &mut it.line);
            let accepted_names: Vec<String> = compared.iter_mut().flat_map(accept).collect();
            self.accept_count_over_limit(incident, &mut compared);
            let doubt = doubt_regressions_of_assumed_replicas(&mut compared, &sides[1], &cluster);
            let rests_on_unknown = doubt_regressions_of_unknown_settings(&mut compared, [&sides[0], &sides[1]]);
            if is_routine {
                excuse_disruption_within_limits(&mut compared);
            }
            let worst = compared.iter().map(|each| each.line.finding).min();
            let is_decided = match count < analyses[0] {
                true => can_end_early(&compared, count, passes_after, self.limits.threshold),
                // More runs cannot tell a replica count or a setting.
                false => doubt.is_some() || rests_on_unknown || worst != Some(MetricFinding::Inconclusive),
            };
            if is_decided || counts.peek().is_none() {
                break (count, sides, compared, accepted_names, doubt);
            }
        };
        let gains_and_losses = GainsAndLosses::of(incident.kind, &sides, &compared);
        select_reported_metrics(&mut compared);
        if is_routine {
            show_exceeded_limit(&mut compared);
        }
        if let Some(first) = compared.first_mut().filter(|first| first.line.finding == MetricFinding::Worse) {
            let [before, after] = sides.each_ref().map(|side| side.losses(&first.metric, usize::MAX).worst_zone);
            first.line.diagnosis = after.describe_cause(&first.metric, Some(before));
        }
        let has_no_earlier_fault = matches!(incident.kind, IncidentKind::NormalOperation | IncidentKind::Transition(_));
        let attribution_runs = self.find_responsible_changes(incident, &sides, &mut compared, runner)?;
        Ok(IncidentResult {
            lines: compared.into_iter().map(|each| each.line).collect(),
            replications,
            total_runs: sides[0].run_count() + sides[1].run_count() + attribution_runs,
            monthly_cost_usd: sides.each_ref().map(|side| reports::month(&side.0[0].findings)),
            is_cost_difference_noise: cost::differs_by_chance(&sides),
            warnings: run_warnings_after_change(incident.kind, &sides).into_iter().chain(doubt).collect(),
            undecided_limit: newly_undecided_limit(&sides, |service| self.accepts_regression_of(incident, service)),
            preexisting_unavailability: has_no_earlier_fault
                .then(|| find_preexisting_unavailability(&sides[0]))
                .flatten(),
            safer_update_advice: None,
            accepted_names,
            gains_and_losses,
            trade_off: None,
        })
    }

    /// Passes the metrics that stay inconclusive although their means are equal, or the change cannot reach their service.
    fn dismiss_noise(&self, compared: &mut [ComparedMetric]) {
        for ComparedMetric { metric, pairs, line } in compared {
            let negligible = NEGLIGIBLE_FRACTION * self.limits.threshold * metric.reference_loss(pairs.means()[0]);
            let is_unreached = matches!(metric.value_source, ValueSource::PerWorkload(..))
                && self.at_rest.as_ref().is_some_and(|it| !it.reach.has(metric.subject()));
            let is_equal = !pairs.0.is_empty() && pairs.mean_increase() <= negligible;
            if line.finding == MetricFinding::Inconclusive && (is_equal || is_unreached) {
                (line.finding, line.cells[1].difference) = (MetricFinding::Same, None);
            }
        }
    }

    /// Compares all metrics of an incident.
    ///
    /// The allowed false positive rate is divided evenly among three groups: the metrics with an objective, those of the
    /// edited services, and all others. With an even split among the metrics, the many other services would make the
    /// tests of the first two groups too insensitive.
    pub(super) fn compare_metrics(
        &self,
        incident: &Incident,
        sides: &[RunsByZone; 2],
        analyses: usize,
    ) -> Vec<ComparedMetric> {
        let everything = Reach::of_everything();
        let reach = self.at_rest.as_ref().map_or(&everything, |at_rest| &at_rest.reach);
        let is_edited = |metric: &Metric| reach.edited_services.contains(metric.subject());
        let metrics = metrics_to_compare(incident, sides, reach);
        let incident_count = self.incidents.iter().filter(|incident| incident.needs_simulation()).count();
        let group_of =
            |metric: &Metric| if metric.objective.is_some() { 0 } else { 2 - usize::from(is_edited(metric)) };
        let group_sizes = [0, 1, 2].map(|group| metrics.iter().filter(|metric| group_of(metric) == group).count());
        let groups = group_sizes.iter().filter(|size| **size > 0).count();
        let compare = |metric: Metric| {
            let tests = incident_count * analyses * groups * group_sizes[group_of(&metric)];
            let errors = FalsePositiveRates {
                significance_test: FALSE_POSITIVE_RATE / tests as f64,
                threshold_test: FALSE_POSITIVE_RATE / analyses as f64,
            };
            ComparedMetric::of(metric, sides, self.limits.threshold, errors)
        };
        metrics.into_iter().map(compare).collect()
    }

    /// Runs an incident whose model exists only before or only after the change. This is expected if the change creates
    /// or deletes the cluster. Otherwise one model failed to load, and the result is inconclusive.
    fn run_without_comparison(&self, incident: &Incident, runner: &Runner<'_>) -> Result<IncidentResult, StudyError> {
        let side = usize::from(incident.models[1].is_ok());
        let model = incident.newest_model().expect("a simulated incident has a model");
        let replications = self.replications_per_interim_analysis(incident, runner.options)[0];
        let runs = RunsByZone::run(model, replications, runner)?;
        let finding = match (self.comparison.before(), self.comparison.after()) {
            (None, _) => MetricFinding::Same,
            (_, None) => MetricFinding::Worse,
            _ => MetricFinding::Inconclusive,
        };
        let line = |metric: &Metric| {
            let losses = runs.losses(metric, usize::MAX);
            let mut cells = ["n/a"; 2].map(Cell::words);
            cells[side] = mean_cell(metric, &losses);
            let is_lacking =
                losses.mean.is_some_and(|loss| loss > metric.allowed_loss().unwrap_or(metric.min_reference_loss));
            let why = (is_lacking && side == 1).then(|| losses.worst_zone.describe_cause(metric, None)).flatten();
            TableLine { diagnosis: why, ..TableLine::new(metric.display_name(), cells, finding) }
        };
        let mut monthly_cost_usd = [None; 2];
        monthly_cost_usd[side] = reports::month(&runs.0[0].findings);
        let lines = metrics_without_comparison(&runs).iter().map(line).collect();
        Ok(IncidentResult {
            lines,
            replications,
            total_runs: runs.run_count(),
            monthly_cost_usd,
            ..IncidentResult::default()
        })
    }
}

/// A total over all services improves if a weak one stops, which is no gain.
fn dismiss_better_totals(compared: &mut [ComparedMetric]) {
    for ComparedMetric { metric, line, .. } in compared {
        if line.finding == MetricFinding::Better && !matches!(metric.value_source, ValueSource::PerWorkload(..)) {
            line.finding = MetricFinding::Same;
        }
    }
}

/// Selects and sorts the metrics to report for an incident. Only the metrics with the most severe finding are kept. If
/// no metric changed, only those with an objective are kept.
///
/// Metrics with an objective come first, counts of unschedulable pods next, and the runs over a limit last. Ties are
/// ordered by the size of the difference.
fn select_reported_metrics(compared: &mut Vec<ComparedMetric>) {
    let finding = compared.iter().map(|each| each.line.finding).min().unwrap_or(MetricFinding::Same);
    compared.retain(|each| {
        each.line.finding == finding && (finding != MetricFinding::Same || each.metric.objective.is_some())
    });
    let has_plain = |compared: &[ComparedMetric], name: &str| {
        compared.iter().any(|it| it.metric.name == name && is_directly_measured(it))
    };
    let repeats: Vec<bool> =
        compared.iter().map(|it| !is_directly_measured(it) && has_plain(compared, &it.metric.name)).collect();
    let mut repeats = repeats.into_iter();
    compared.retain(|_| repeats.next() == Some(false));
    let rank = |each: &ComparedMetric| {
        (
            each.metric.objective.is_none(),
            !matches!(each.metric.value_source, ValueSource::PerWorkload(Impairment::Unschedulable, _)),
            matches!(each.metric.value_source, ValueSource::PerWorkload(Impairment::OverLimit, _)),
        )
    };
    compared.compact_sort_by(|a, b| {
        rank(a).cmp(&rank(b)).then(b.relative_difference().total_cmp(&a.relative_difference()))
    });
    for (index, each) in compared.iter_mut().enumerate() {
        each.line.is_hidden_in_terminal = index > 0 || finding == MetricFinding::Same;
    }
}

/// Returns whether a compared metric is measured directly. That is false for the two metrics that are derived from
/// another one: its mean over all zones, and its fraction of unfinished runs.
fn is_directly_measured(compared: &ComparedMetric) -> bool {
    compared.metric.aggregation != Aggregation::MeanOfZones && compared.metric.value_source != ValueSource::IsUnfinished
}

/// Returns a limit that a service often leaves undecided after the change, and that it always kept before. `is_accepted`
/// says whether the user accepts a regression of a service.
fn newly_undecided_limit([before, after]: &[RunsByZone; 2], is_accepted: impl Fn(&str) -> bool) -> Option<Gap> {
    let known = before.outcomes().filter(|(_, it)| it.doubt.is_some() || it.is_over_limit());
    let known: SortedSet<&String> = known.map(|(name, _)| name).collect();
    let doubts = Vec::from_iter(after.outcomes().filter_map(|(name, it)| Some((name, it.doubt.as_ref()?))));
    doubts.first()?;
    let former_names = super::renames::former_names([&before.0[0].model, &after.0[0].model]);
    let (name, doubt) = doubts.iter().find(|(name, doubt)| {
        let runs = doubts.iter().filter(|it| it.0 == *name).count();
        let is_old = known.contains(&former_names.get(*name).unwrap_or(name));
        let has_accepted_callee = matches!(doubt, LimitDoubt::GuessedCall(callee) if is_accepted(callee));
        runs > 1
            && is_frequent(runs as f64 / f64::from(after.0[0].findings.replications))
            && !(is_old || has_accepted_callee || is_accepted(name))
    })?;
    Some(Gap::UndecidedLimit { name: (*name).clone(), doubt: (*doubt).clone() })
}

/// Checks whether the cluster is already unhealthy in the fault-free runs before the change. Returns the request
/// success rate if that is too low, or otherwise the replica availability if that is too low.
fn find_preexisting_unavailability(before: &RunsByZone) -> Option<PreexistingUnavailability> {
    let loss_in = |name: &str| {
        let metric = Metric::new(name, 0.0);
        let losses = before.losses(&metric, usize::MAX);
        let remaining = metric.convert_to_or_from_loss(losses.mean?);
        let why = || losses.worst_zone.describe_cause(&metric, None);
        (remaining < HEALTHY_AVAILABILITY_MIN).then(|| PreexistingUnavailability {
            metric_name: metric.display_name(),
            availability: remaining,
            diagnosis: why(),
        })
    };
    loss_in("traffic.availability").or_else(|| loss_in("workload.availability"))
}

/// Returns the warnings from the runs after the change, one of each kind. A warning about a verdict is omitted if the
/// runs before the change have it too.
fn run_warnings_after_change(kind: IncidentKind, sides: &[RunsByZone; 2]) -> Vec<RunWarning> {
    // Only a scenario that the user has chosen must have an effect.
    let is_chosen = kind == IncidentKind::Fault && !is_suite_scenario(&sides[1].0[0].model);
    let [before, after] = sides.each_ref().map(|side| {
        side.0
            .iter()
            .flat_map(|zone| RunWarning::of_model(&zone.model, &zone.findings, &zone.records))
            .collect::<Vec<_>>()
    });
    let mut kept: Vec<RunWarning> = Vec::new();
    for warning in after.into_iter().filter(|warning| is_chosen || !warning.is_gap()) {
        let is_among = |others: &[RunWarning]| {
            others.iter().any(|other| reports::diagnosis::run_warnings::is_same_warning(other, &warning))
        };
        if !(is_among(&kept) || warning.is_about_verdict() && is_among(&before)) {
            kept.push(warning);
        }
    }
    kept
}

/// Makes each regression inconclusive that may be gone at the real replica count, and returns the warning about those.
fn doubt_regressions_of_assumed_replicas(
    compared: &mut [ComparedMetric],
    after: &RunsByZone,
    cluster: &PreparedCluster,
) -> Option<RunWarning> {
    let mut names = SortedSet::new();
    for each in
        compared.iter_mut().filter(|each| each.line.finding == MetricFinding::Worse && cluster.assumes_replicas())
    {
        if let Some(behind) = after.losses(&each.metric, usize::MAX).worst_zone.replicas_behind(&each.metric, cluster) {
            each.line.finding = MetricFinding::Inconclusive;
            names.extend(behind);
        }
    }
    (!names.is_empty()).then(|| reports::diagnosis::run_warnings::assumed_replicas_warning(&Vec::from_iter(names)))
}

/// Makes each regression inconclusive that an unknown setting of the cluster may explain. Returns whether there is one.
fn doubt_regressions_of_unknown_settings(compared: &mut [ComparedMetric], sides: [&RunsByZone; 2]) -> bool {
    let mut has_doubt = false;
    for each in compared.iter_mut().filter(|each| each.line.finding == MetricFinding::Worse) {
        let [before, after] = sides.map(|side| side.losses(&each.metric, usize::MAX).worst_zone);
        if after.may_rest_on_unknown_setting(&each.metric, before) {
            (each.line.finding, has_doubt) = (MetricFinding::Inconclusive, true);
        }
    }
    has_doubt
}
