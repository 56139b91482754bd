//! Verdicts on objectives: met, missed or inconclusive. A verdict depends on the confidence interval, not only on the
//! mean.
//!
//! A naive study would check the 95 % interval after every run, and stop once the interval excludes the threshold. If
//! the true value is close to the threshold, that gives a wrong verdict about 20 % of the time. A study therefore makes
//! only a few interim analyses and divides the 5 % error rate among them. This method is valid for any correlation
//! between the analyses (repeated confidence intervals with a Bonferroni bound; Jennison and Turnbull, Group Sequential
//! Methods, chapter 9).

use crate::binomial::proportion_confidence_interval;
use crate::findings::Findings;
use crate::objective::{Objective, value_range};
use crate::pooling::excess_metric;
use crate::rules::RunStatus;
use serde::{Deserialize, Serialize};

/// The distance from its target, as a fraction of it, within which a percentile passes narrowly. That is a little more than
/// the sampling error of one run's p99.
const NARROW_PASS_FRACTION: f64 = 0.05;

/// The maximum probability of a wrong verdict.
pub(crate) const SIGNIFICANCE_LEVEL: f64 = 0.05;
/// If all runs have the same value, this many runs are needed for a verdict before the final analysis. Fewer runs could
/// overlook a rare outcome. An outcome that occurs in 1 of 25 runs appears among 72 runs with 95 % probability.
const MIN_IDENTICAL_RUNS_FOR_EARLY_VERDICT: u32 = 72;
/// The minimum number of runs for an informative confidence interval. With fewer runs, the verdict is conclusive if all
/// runs meet the target or all runs miss it.
pub(crate) const MIN_RUNS_FOR_INTERVAL: u32 = 6;

/// The numbers of runs after which a study evaluates its objectives. Each evaluation is an [`InterimAnalysis`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnalysisSchedule(Vec<u32>);

/// One evaluation of the objectives, based on the runs completed so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InterimAnalysis {
    /// The number of runs completed at this analysis.
    pub runs: u32,
    /// The total number of planned analyses, among which the 5 % error rate is divided.
    pub of: u32,
    /// Whether this is the final analysis.
    pub is_last: bool,
}

impl AnalysisSchedule {
    /// Plans a single analysis after `runs` runs.
    pub fn once(runs: u32) -> AnalysisSchedule {
        AnalysisSchedule(vec![runs])
    }

    /// Plans analyses after `first` runs, twice as many runs, and so on. The last analysis is after `limit` runs. For
    /// example, `up_to(90, 18)` gives 18, 36, 72 and 90. If `limit` is below `first`, the only analysis is after
    /// `limit` runs.
    pub fn up_to(limit: u32, first: u32) -> AnalysisSchedule {
        let doubled = std::iter::successors(Some(first.max(1)), |runs| runs.checked_mul(2));
        AnalysisSchedule(doubled.take_while(|runs| *runs < limit).chain([limit]).collect())
    }

    /// Iterates over the analyses in order.
    pub fn iter(&self) -> impl Iterator<Item = InterimAnalysis> {
        let analyses = self.0.len() as u32;
        (1..).zip(&self.0).map(move |(number, &runs)| InterimAnalysis {
            runs,
            of: analyses,
            is_last: number == analyses,
        })
    }
}

/// The verdict on an objective.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum VerdictStatus {
    /// The metric meets the target.
    Met,
    /// The metric misses the target.
    Missed,
    /// Inconclusive: the runs do not show whether the metric meets the target.
    Open,
    /// The metric does not exist, or no run has a value for it.
    Unknown,
}

impl VerdictStatus {
    /// Returns the verdict's name in reports: `met`, `missed`, `open` (inconclusive) or `unknown`.
    pub fn word(self) -> &'static str {
        match self {
            VerdictStatus::Met => "met",
            VerdictStatus::Missed => "missed",
            VerdictStatus::Open => "open",
            VerdictStatus::Unknown => "unknown",
        }
    }
}

/// The verdict on an objective, with its statistical evidence.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Decision {
    /// The objective that was evaluated.
    pub objective: Objective,
    /// The verdict on the objective.
    pub outcome: VerdictStatus,
    /// The number of runs that the verdict is based on. These are the first of [`Findings::runs`].
    pub runs: u32,
    /// The number of interim analyses among which the 5 % error rate is divided.
    pub looks: u32,
    /// The mean of the metric, or the fraction of runs that meet the target.
    pub value: Option<f64>,
    /// The confidence interval that the verdict is based on; `None` with a single run.
    pub interval: Option<[f64; 2]>,
    /// The estimated number of runs needed to resolve an inconclusive verdict; `None` if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_needed: Option<u32>,
    /// The number of runs that miss the target, if it must hold both on average and in 9 runs of 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_runs: Option<u32>,
}

impl Decision {
    /// Evaluates an objective at one interim analysis.
    pub fn at(analysis: InterimAnalysis, objective: &Objective, findings: &Findings) -> Decision {
        let column_of = |name: &str| findings.total.iter().position(|estimate| estimate.name == name);
        let column = column_of(findings.pooled_or_same(&objective.measure));
        let excess = column_of(&excess_metric(objective)).filter(|_| objective.share_of_runs.is_none());
        let evidence = column.and_then(|column| match (objective.share_of_runs, excess) {
            (Some(fraction), _) => VerdictEvidence::for_run_fraction(objective, fraction, findings, column, analysis),
            (None, Some(excess)) => VerdictEvidence::for_percentile(objective, findings, [column, excess], analysis),
            (None, None) => VerdictEvidence::for_mean(objective, findings, column, analysis),
        });
        let available_evidence = evidence.as_ref();
        let outcome = available_evidence.map_or(VerdictStatus::Unknown, |evidence| evidence.verdict(analysis));
        let decision = Decision {
            objective: objective.clone(),
            outcome,
            runs: findings.replications,
            looks: analysis.of,
            value: available_evidence.map(|evidence| evidence.point_estimate),
            interval: available_evidence.and_then(|evidence| evidence.interval),
            runs_needed: available_evidence
                .filter(|_| outcome == VerdictStatus::Open)
                .and_then(|evidence| evidence.runs_needed()),
            failed_runs: None,
        };
        let Some(percentile) = excess.and(column).map(|column| &findings.total[column]) else { return decision };
        let (value, half_width) = (percentile.mean, percentile.half_width.unwrap_or(f64::INFINITY));
        let bounds = decision.interval.and(value).zip(percentile.range);
        let interval = bounds.map(|(value, [low, high])| [low.max(value - half_width), high.min(value + half_width)]);
        Decision { value, interval, ..decision }
    }

    /// Evaluates an objective for one of several candidate configurations. Testing more candidates makes a wrong
    /// verdict more likely, so this function lowers the allowed error rate (a Bonferroni correction). `met` is the
    /// number of candidates by which the error rate is divided for the verdict `Met`. `missed` is the corresponding
    /// number for the verdict `Missed`.
    pub fn among(
        analysis: InterimAnalysis,
        objective: &Objective,
        findings: &Findings,
        met: u32,
        missed: u32,
    ) -> Decision {
        let corrected_for = |candidates: u32| {
            let analyses = analysis.of.saturating_mul(candidates.max(1));
            Decision {
                looks: analysis.of,
                ..Decision::at(InterimAnalysis { of: analyses, ..analysis }, objective, findings)
            }
        };
        let for_met = corrected_for(met);
        let for_missed = corrected_for(missed);
        match (for_met.outcome, for_missed.outcome) {
            (VerdictStatus::Open, VerdictStatus::Missed) => for_missed,
            (VerdictStatus::Missed, VerdictStatus::Open) => for_missed,
            _ => for_met,
        }
    }

    /// Combines this decision with the decision of a later analysis. A conclusive verdict is final. If `self` is
    /// conclusive and `later` has a different verdict, the result is therefore `self`. Otherwise the result is `later`.
    pub fn then(self, later: Decision) -> Decision {
        let is_decided = matches!(self.outcome, VerdictStatus::Met | VerdictStatus::Missed);
        if is_decided && later.outcome != self.outcome { self } else { later }
    }
}

/// The statistics that determine a verdict.
struct VerdictEvidence {
    run_count: u32,
    point_estimate: f64,
    interval: Option<[f64; 2]>,
    /// The threshold that the interval is compared with.
    threshold: f64,
    /// Whether the interval must be above the threshold to meet the objective.
    must_exceed_threshold: bool,
    /// Whether the point estimate meets the target.
    meets_target: bool,
    /// Whether the objective is missed as soon as one run violates the target.
    is_zero_tolerance: bool,
    /// Whether the verdict follows from `meets_target` alone, without the confidence interval. True if the standard
    /// error is 0, or if there are only a few runs and they all meet the target or all miss it. Also true if the
    /// objective requires every run to meet the target, and every run does.
    is_unanimous: bool,
    /// The number of runs whose value is a duration that was cut off by the end of the run. Such values are
    /// underestimates. If there are any, the runs cannot show that the mean is below the threshold.
    censored_run_count: u32,
}

impl VerdictEvidence {
    fn for_mean(
        objective: &Objective,
        findings: &Findings,
        column: usize,
        analysis: InterimAnalysis,
    ) -> Option<VerdictEvidence> {
        let (mean, estimate) = (findings.mean(column)?, &findings.total[column]);
        let meets_target = objective.keeps(mean.value);
        let mut values = findings.runs.iter().filter_map(|run| run.values.get(column).copied()?);
        let [min, max] = value_range(estimate.unit);
        let interval = mean.interval(SIGNIFICANCE_LEVEL / f64::from(analysis.of));
        Some(VerdictEvidence {
            run_count: estimate.n,
            point_estimate: mean.value,
            interval: interval.map(|ends| ends.map(|end| end.clamp(min, max))),
            threshold: objective.threshold,
            must_exceed_threshold: !objective.is_upper(),
            meets_target,
            is_zero_tolerance: objective.is_zero_tolerance(estimate.unit),
            is_unanimous: mean.error == 0.0
                || estimate.n < MIN_RUNS_FOR_INTERVAL && values.all(|value| objective.keeps(value) == meets_target),
            censored_run_count: estimate.unfinished,
        })
    }

    /// Collects the evidence on the pooled percentile at `column`, from each run's requests in excess of the target.
    fn for_percentile(
        objective: &Objective,
        findings: &Findings,
        [column, excess]: [usize; 2],
        analysis: InterimAnalysis,
    ) -> Option<VerdictEvidence> {
        let (mean, percentile) = (findings.mean(excess)?, &findings.total[column]);
        let meets_target = objective.keeps(percentile.mean?);
        // Only the excess weights the runs by their cases. If that matters, the runs so far decide nothing.
        let is_consistent = ((mean.value <= 0.0) == objective.is_upper()) == meets_target;
        let ([lowest, highest], [least_excess, most_excess]) = (percentile.range?, findings.total[excess].range?);
        // Runs that differ by more than their distance from the target may all pass by chance, so the interval decides.
        let is_narrow_pass = meets_target
            && objective.is_upper()
            && highest > (1.0 - NARROW_PASS_FRACTION) * objective.threshold
            && most_excess - least_excess > -most_excess;
        let do_runs_agree = [lowest, highest].iter().all(|it| objective.keeps(*it) == meets_target) && !is_narrow_pass;
        Some(VerdictEvidence {
            run_count: percentile.n,
            point_estimate: mean.value,
            interval: mean.interval(SIGNIFICANCE_LEVEL / f64::from(analysis.of)).filter(|_| is_consistent),
            threshold: 0.0,
            must_exceed_threshold: !objective.is_upper(),
            meets_target,
            is_zero_tolerance: false,
            is_unanimous: do_runs_agree && (analysis.is_last || percentile.n < MIN_RUNS_FOR_INTERVAL),
            censored_run_count: 0,
        })
    }

    /// Collects the evidence for an objective that a given fraction of runs must meet. If the target is an upper bound,
    /// a duration that was cut off by the end of its run counts as a miss.
    fn for_run_fraction(
        objective: &Objective,
        fraction: f64,
        findings: &Findings,
        column: usize,
        analysis: InterimAnalysis,
    ) -> Option<VerdictEvidence> {
        let statuses = findings.runs.iter().filter_map(|run| RunStatus::of_run(objective, run, column));
        let passed = statuses.map(|status| !status.is_miss());
        let (passed_count, runs) =
            passed.fold((0, 0), |(passed_count, runs), passed| (passed_count + u32::from(passed), runs + 1));
        let value = f64::from(passed_count) / f64::from(runs);
        (runs > 0).then(|| VerdictEvidence {
            run_count: runs,
            point_estimate: value,
            interval: Some(proportion_confidence_interval(
                passed_count,
                runs,
                SIGNIFICANCE_LEVEL / f64::from(analysis.of),
            )),
            threshold: fraction,
            must_exceed_threshold: true,
            meets_target: value >= fraction,
            is_zero_tolerance: fraction >= 1.0,
            is_unanimous: fraction >= 1.0 && passed_count == runs,
            censored_run_count: 0,
        })
    }

    fn verdict(&self, analysis: InterimAnalysis) -> VerdictStatus {
        let is_always_censored = self.censored_run_count > 0 && self.censored_run_count >= self.run_count;
        let verdict = match self.interval {
            _ if is_always_censored && !self.must_exceed_threshold => VerdictStatus::Missed,
            _ if self.is_zero_tolerance && !self.meets_target => VerdictStatus::Missed,
            _ if self.is_unanimous && !analysis.is_last && self.run_count < MIN_IDENTICAL_RUNS_FOR_EARLY_VERDICT => {
                VerdictStatus::Open
            }
            _ if self.is_unanimous => {
                if self.meets_target {
                    VerdictStatus::Met
                } else {
                    VerdictStatus::Missed
                }
            }
            Some([low, _]) if low >= self.threshold => self.verdict_for_side_of_threshold(true),
            Some([_, high]) if high <= self.threshold => self.verdict_for_side_of_threshold(false),
            _ => VerdictStatus::Open,
        };
        // A duration that was cut off by the end of its run is an underestimate. With such values, the runs can only
        // show that the mean is above the threshold.
        let is_reliable =
            self.censored_run_count == 0 || (verdict == VerdictStatus::Missed) != self.must_exceed_threshold;
        if is_reliable { verdict } else { VerdictStatus::Open }
    }

    fn verdict_for_side_of_threshold(&self, is_above: bool) -> VerdictStatus {
        if self.must_exceed_threshold == is_above { VerdictStatus::Met } else { VerdictStatus::Missed }
    }

    /// Estimates the number of runs after which the confidence interval would exclude the threshold. The estimate
    /// assumes that the interval's width is inversely proportional to the square root of the number of runs.
    fn runs_needed(&self) -> Option<u32> {
        let [low, high] = self.interval?;
        let margin =
            if self.threshold < self.point_estimate { self.point_estimate - low } else { high - self.point_estimate };
        let ratio = margin / (self.point_estimate - self.threshold).abs();
        let runs = f64::from(self.run_count) * ratio * ratio;
        (self.censored_run_count == 0 && runs.is_finite()).then_some(runs.ceil() as u32)
    }
}
