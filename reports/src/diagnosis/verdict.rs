//! Evaluates a plan's objectives.

pub mod limits;

use crate::diagnosis::blast_radius::BlastRadius;
use crate::results::numbers::{
    MISSING_VALUE, describe_unfinished_runs, format_chance, format_run_count, format_unfinished_period,
    format_with_interval, show,
};
use crate::results::{Cell, RunResults};
use limits::{is_limit, judged_metric};
use sim_eks::record::HarmKind;
use sim_kernel::CompactSort;
pub use sim_study::VerdictStatus;
use sim_study::{Decision, Estimate, Findings, InterimAnalysis, Objective, RunRow, RunStatus, Unit, worst_verdict};

/// The results of all objectives of a plan.
#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// The result of each objective, in the plan's order.
    pub objectives: Vec<Judgement>,
    /// Whether at least one objective was missed. The program then exits with code 99.
    pub missed: bool,
}

/// The result of one objective.
#[derive(Clone, Debug, PartialEq)]
pub struct Judgement {
    /// The objective that was evaluated.
    pub objective: Objective,
    /// The metric's estimate over all replications; `None` if no run has a metric of that name.
    pub estimate: Option<Estimate>,
    /// The verdict on the objective.
    pub outcome: VerdictStatus,
    /// The value and the confidence interval on which the verdict is based.
    pub decision: Decision,
    /// Whether the verdict is inconclusive: the threshold is inside the confidence interval, so more replications are
    /// needed.
    pub close: bool,
    /// The cases whose mean misses the objective, as indices into `Findings::cases`. A case is a group of similar
    /// replications, such as all replications in which the etcd leader failed.
    pub missed_in: Vec<usize>,
    /// The number of replications that miss the objective, and the number of replications in which the metric has a
    /// value.
    pub missed_runs: (u32, u32),
}

impl Verdict {
    /// Returns the worst outcome of any objective, or `None` without objectives. From worst to best, the order is
    /// missed, unknown, inconclusive (`Open`) and met. An objective for information does not count.
    pub fn outcome(&self) -> Option<VerdictStatus> {
        worst_verdict(self.objectives.iter().filter(|it| it.objective.decides()).map(|judgement| judgement.outcome))
    }

    /// Returns the objectives that determine the overall verdict, which are those with the worst outcome. The objective
    /// that matters most to end users comes first.
    pub fn deciding(&self) -> Vec<&Judgement> {
        let outcome = self.outcome();
        let mut deciding: Vec<_> =
            self.objectives.iter().filter(|it| Some(it.outcome) == outcome && it.objective.decides()).collect();
        deciding.compact_sort_by_key(|judgement| judgement.importance_sort_key());
        deciding
    }

    /// Leaves out the rare harms that no run has shown, for lists and counts.
    pub(crate) fn without_absent_harms(&self) -> Verdict {
        let is_absent = |it: &Judgement| {
            is_limit(&it.objective)
                && HarmKind::is_rare(&it.objective.measure)
                && it.missed_runs.0 == 0
                && (it.outcome == VerdictStatus::Met
                    || it.outcome == VerdictStatus::Open
                        && self.objectives.iter().any(|other| {
                            other.outcome != VerdictStatus::Met && !HarmKind::is_rare(&other.objective.measure)
                        }))
        };
        Verdict::from_judgements(self.objectives.iter().filter(|it| !is_absent(it)).cloned().collect())
    }

    /// Returns the number of objectives with `outcome`.
    pub fn count(&self, outcome: VerdictStatus) -> usize {
        self.objectives.iter().filter(|judgement| judgement.outcome == outcome).count()
    }
}

/// Evaluates the base plan's objectives, followed by the objectives that are specific to its variants.
///
/// This can be MET where the command says OPEN or MISSED, because it ignores gaps and defects of the input.
/// [`Report::outcome`](crate::diagnosis::Report::outcome) is the command's verdict.
pub fn verdict(results: &RunResults) -> Verdict {
    let mut objectives = judge_all(&results.plan.objectives, &results.findings);
    for (variant, variant_results) in results.plan.variants.iter().zip(&results.variants) {
        let variant_objectives = variant.plan.objectives.iter().filter(|objective| objective.variant.is_some());
        // Clear `missed_in`, because it indexes the base plan's cases, and a variant's cases may differ.
        objectives.extend(variant_objectives.map(|objective| Judgement {
            missed_in: Vec::new(),
            ..evaluate_objective(&variant_results.findings, objective)
        }));
    }
    Verdict::from_judgements(objectives)
}

impl Verdict {
    /// Evaluates objectives against the findings of a plan or of one of its variants.
    pub(crate) fn evaluate(objectives: &[Objective], findings: &Findings) -> Verdict {
        Verdict::from_judgements(judge_all(objectives, findings))
    }

    fn from_judgements(objectives: Vec<Judgement>) -> Verdict {
        let missed = objectives.iter().any(|it| it.outcome == VerdictStatus::Missed && it.objective.decides());
        Verdict { objectives, missed }
    }
}

/// Evaluates each objective against `findings`.
pub fn judge_all(objectives: &[Objective], findings: &Findings) -> Vec<Judgement> {
    objectives.iter().map(|objective| evaluate_objective(findings, objective)).collect()
}

/// Like [`judge_all`], without the objectives for information.
pub fn judge_deciding(objectives: &[Objective], findings: &Findings) -> Vec<Judgement> {
    objectives.iter().filter(|it| it.decides()).map(|objective| evaluate_objective(findings, objective)).collect()
}

/// Evaluates one objective. If `findings` already holds a decision on the objective, that decision is reused.
/// Otherwise, the decision comes from a single statistical test that uses all replications.
fn evaluate_objective(findings: &Findings, objective: &Objective) -> Judgement {
    let decided = findings.decisions.iter().find(|decision| decision.objective == *objective);
    let analysis = InterimAnalysis { runs: findings.replications, of: 1, is_last: true };
    let decision = decided.cloned().unwrap_or_else(|| limits::decide(analysis, objective, findings, 1, 1));
    let metric = judged_metric(&objective.measure, findings);
    let column = findings.total.iter().position(|estimate| estimate.name == metric);
    let missed_in = |estimates: &[Estimate]| {
        let found = estimates.iter().find(|estimate| estimate.name == metric);
        found.and_then(|found| RunStatus::of_mean(objective, found)).is_some_and(RunStatus::is_miss)
    };
    let misses = |run: &RunRow| RunStatus::of_run(objective, run, column?).map(RunStatus::is_miss);
    let runs: Vec<bool> = findings.runs.iter().filter_map(misses).collect();
    let estimate = column.map(|column| Estimate { name: objective.measure.clone(), ..findings.total[column].clone() });
    let is_by_placement = limits::is_judged_by_placement(objective);
    let missed_placements =
        estimate.as_ref().filter(|_| is_by_placement).and_then(|it| missed_placements(&decision, it));
    let missed_runs = (runs.iter().filter(|misses| **misses).count() as u32, runs.len() as u32);
    Judgement {
        objective: objective.clone(),
        outcome: decision.outcome,
        close: decision.outcome == VerdictStatus::Open,
        decision,
        estimate,
        missed_in: (0..findings.cases.len()).filter(|&case| missed_in(&findings.cases[case].measures)).collect(),
        missed_runs: missed_placements.unwrap_or(missed_runs),
    }
}

/// Returns the number of pod placements whose worst zone failure misses an objective, and the total number of
/// placements. The stored runs cover only one zone, so the result is `None` unless the count can be derived from
/// `decision` or from the range of `estimate`.
fn missed_placements(decision: &Decision, estimate: &Estimate) -> Option<(u32, u32)> {
    if let Some(failed) = decision.failed_runs {
        return Some((failed, estimate.n));
    }
    if decision.objective.share_of_runs.is_some() {
        let missed = ((1.0 - decision.value?) * f64::from(decision.runs)).round() as u32;
        // An objective is decided once, but the runs that other objectives need afterwards may miss it.
        return (missed > 0 || estimate.range?.iter().all(|it| decision.objective.keeps(*it)))
            .then_some((missed, decision.runs));
    }
    estimate.range?.iter().all(|it| !decision.objective.keeps(*it)).then_some((estimate.n, estimate.n))
}

impl Judgement {
    /// Returns a key that sorts objectives by importance, in this order:
    ///
    /// 1. The service limits, and changes that can never succeed.
    /// 2. Objectives on application requests.
    /// 3. Objectives on recovery and scale-out times, and on updates that never complete.
    /// 4. Objectives on other workload metrics.
    /// 5. All other objectives.
    ///
    /// An objective that only a brief outage misses comes after all of these. Last come the limits that are met, and
    /// the objectives that are met with a perfect value, such as zero downtime.
    fn importance_sort_key(&self) -> (bool, bool, u8) {
        let best = if self.objective.is_upper() { 0.0 } else { 1.0 };
        let is_unaffected = self.outcome == VerdictStatus::Met
            && self.estimate.as_ref().is_some_and(|estimate| estimate.mean == Some(best));
        let metric = &self.objective.measure;
        let never_ends =
            self.estimate.as_ref().is_some_and(|estimate| estimate.unfinished > 0 && estimate.unfinished >= estimate.n);
        let kind = match metric.split('.').next() {
            _ if is_limit(&self.objective) && self.outcome == VerdictStatus::Met => return (true, true, u8::MAX - 1),
            // A target that is met beforehand says nothing about the incident.
            _ if limits::is_before_incident(metric) && self.outcome == VerdictStatus::Met => {
                return (true, true, u8::MAX);
            }
            _ if is_limit(&self.objective) => 0,
            Some("traffic") => 1,
            Some("deployments" | "node_groups" | "control_plane") if never_ends => 2,
            Some("workload") if metric.ends_with(".recovery") || metric.ends_with(".growth") => 2,
            Some("workload") => 3,
            _ => 4,
        };
        (is_unaffected, self.is_missed_by_brief_outage(), kind)
    }

    fn is_missed_by_brief_outage(&self) -> bool {
        let is_outage = [".downtime", ".degraded", ".recovery"].iter().any(|end| self.objective.measure.ends_with(end));
        let is_brief = |it: &Estimate| it.unfinished == 0 && it.mean.is_some_and(|mean| mean < BlastRadius::BRIEF_S);
        self.outcome == VerdictStatus::Missed && is_outage && self.estimate.as_ref().is_some_and(is_brief)
    }

    /// Formats the value on which the verdict is based, with its confidence interval.
    ///
    /// Examples: `5m25s (4m50s to 6m01s)`, `97.2 % of runs (90 to 99 %)`, `never`.
    pub fn figure(&self) -> String {
        match self.value_and_interval() {
            (value, Some(interval)) => format!("{value} {interval}"),
            (value, None) => value,
        }
    }

    /// Returns the two parts of [`Judgement::figure`]: the value, and the interval or range in parentheses, if any.
    pub fn value_and_interval(&self) -> (String, Option<String>) {
        let Some(estimate) = &self.estimate else { return ("unknown metric".to_owned(), None) };
        let is_fraction_of_runs = self.objective.share_of_runs.is_some();
        let unit = if is_fraction_of_runs { Unit::Share } else { estimate.unit };
        let suffix = if is_fraction_of_runs { " of runs" } else { "" };
        let never_ends = estimate.unfinished > 0 && estimate.unfinished >= estimate.n;
        let at_least = if estimate.unfinished > 0 && !is_fraction_of_runs { "> " } else { "" };
        let (missed, runs) = self.missed_runs;
        match (self.decision.value, self.decision.interval) {
            (None, _) => ("no value in any run".to_owned(), None),
            (Some(passed), _)
                if is_limit(&self.objective)
                    && passed >= 1.0
                    && self.outcome == VerdictStatus::Open
                    && estimate.unfinished > 0 =>
            {
                ("undecided".to_owned(), None)
            }
            (Some(passed @ ..1.0), _) if is_limit(&self.objective) => (format_chance(1.0 - passed), None),
            _ if is_limit(&self.objective) => (format_chance(f64::from(missed) / f64::from(runs.max(1))), None),
            _ if never_ends && !is_fraction_of_runs => (format_unfinished_period(estimate, estimate.mean), None),
            _ if self.objective.share_of_runs == Some(1.0) => (self.format_worst_run(estimate), None),
            (Some(value), _) if self.range_if_it_decides_verdict().is_some() => {
                let [low, high] = self.range_if_it_decides_verdict().unwrap_or([value; 2]).map(|end| show(unit, end));
                let low = low.strip_suffix(" %").unwrap_or(&low);
                (
                    format!("{at_least}{}", self.format_near_threshold(unit, value)),
                    Some(format!("(range {low} to {high})")),
                )
            }
            (Some(value), Some([low, high])) if low < high => {
                let (value, interval) = format_with_interval(unit, value, [low, high]);
                (format!("{at_least}{value}{suffix}"), interval)
            }
            (Some(value), _) if is_fraction_of_runs => (format!("{}{suffix}", show(unit, value)), None),
            (Some(value), _) => (format!("{at_least}{}", self.format_near_threshold(unit, value)), None),
        }
    }

    /// Returns the minimum and maximum of the metric over all runs, if the verdict is based on this range instead of
    /// the confidence interval. That happens if there are few runs and they all give the same verdict, if the
    /// threshold leaves no tolerance (such as zero failed requests), or if it must hold in 9 runs of 10.
    pub(crate) fn range_if_it_decides_verdict(&self) -> Option<[f64; 2]> {
        let range = self.estimate.as_ref()?.range.filter(|[low, high]| low < high)?;
        (self.objective.share_of_runs.is_none() && self.is_contradicted_by(self.decision.interval?)).then_some(range)
    }

    /// Returns whether the verdict is conclusive (met or missed) even though one bound of `interval` lies on the other
    /// side of the threshold.
    pub(crate) fn is_contradicted_by(&self, interval: [f64; 2]) -> bool {
        let is_decided = matches!(self.outcome, VerdictStatus::Met | VerdictStatus::Missed);
        is_decided && interval.iter().any(|end| self.objective.keeps(*end) != (self.outcome == VerdictStatus::Met))
    }

    /// Formats a value. If the value misses the threshold but would be displayed as equal to it, "just over" or "just
    /// under" is added.
    fn format_near_threshold(&self, unit: Unit, value: f64) -> String {
        let (shown, threshold) = (show(unit, value), self.objective.threshold);
        let side = if value < threshold { "under" } else { "over" };
        let is_hidden = !self.objective.keeps(value) && value != threshold && shown == show(unit, threshold);
        if is_hidden { format!("just {side} {shown}") } else { shown }
    }

    /// Formats the value of the worst run, for an objective that every single run must meet.
    fn format_worst_run(&self, estimate: &Estimate) -> String {
        let worst = match estimate.range {
            range if estimate.unfinished > 0 && self.objective.is_upper() => {
                format_unfinished_period(estimate, range.map(|[_, high]| high))
            }
            Some([low, high]) => show(estimate.unit, if self.objective.is_upper() { high } else { low }),
            None => MISSING_VALUE.to_owned(),
        };
        format!("{worst} in the worst run")
    }

    /// Returns notes on how reliable the verdict is, such as "a single run". For an inconclusive verdict, one note
    /// estimates how many runs a conclusive verdict needs.
    pub(crate) fn caveats(&self) -> Vec<String> {
        let Decision { runs, interval, runs_needed, .. } = self.decision;
        if let Some([low, high]) = interval.filter(|_| is_limit(&self.objective)) {
            let [low, high] = [high, low].map(|passed| (100.0 * (1.0 - passed)).round());
            return vec![format!("the chance of a miss is {low} to {high} % after {runs} placements")];
        }
        let mut caveats: Vec<String> = self.estimate.as_ref().and_then(describe_unfinished_runs).into_iter().collect();
        let are_runs_equal = interval.is_none_or(|[low, high]| low == high);
        match (self.outcome, runs_needed) {
            (VerdictStatus::Unknown, _) => {}
            (VerdictStatus::Open, Some(needed)) => {
                let needed = show(Unit::Count, f64::from(round_up_to_two_significant_digits(needed)));
                caveats.push(format!("inconclusive in {}; about {needed} runs are needed", format_run_count(runs)));
            }
            (VerdictStatus::Open, None) => caveats.push(format!("inconclusive after {}", format_run_count(runs))),
            _ if runs == 1 => caveats.push("a single run".to_owned()),
            _ if are_runs_equal => caveats.push(format!("the same in all {}", format_run_count(runs))),
            _ => {}
        }
        caveats
    }
}

/// Rounds a number up to two significant digits.
fn round_up_to_two_significant_digits(number: u32) -> u32 {
    let last_digit = 10_u32.pow(number.max(1).ilog10().saturating_sub(1));
    number.div_ceil(last_digit).saturating_mul(last_digit)
}

impl Cell {
    /// Creates a cell for an objective's metric, with its verdict.
    pub fn judged(findings: &Findings, judgement: &Judgement) -> Cell {
        let Judgement { objective, decision, outcome, .. } = judgement;
        let mut cell =
            Cell::measured(findings, crate::diagnosis::verdict::limits::judged_metric(&objective.measure, findings));
        cell.measure = cell
            .measure
            .map(|_| crate::diagnosis::verdict::limits::reported_metric(&objective.measure, findings).to_owned());
        // The interval on which a verdict is based differs from the ordinary 95 % confidence interval. Show the
        // ordinary interval only if the verdict is conclusive and that interval does not contradict the verdict.
        let agrees = |interval| *outcome != VerdictStatus::Open && !judgement.is_contradicted_by(interval);
        if objective.share_of_runs.is_some() || !cell.interval.is_none_or(agrees) {
            cell.text = judgement.figure();
        }
        if objective.share_of_runs.is_none() {
            cell.interval = cell.interval.and(judgement.range_if_it_decides_verdict().or(decision.interval));
            cell.interval = cell.interval.filter(|[_, high]| *high != sim_study::NOT_SERVED_S);
        }
        Cell { wanted: Some(objective.text.clone()), outcome: objective.decides().then_some(*outcome), ..cell }
    }
}
