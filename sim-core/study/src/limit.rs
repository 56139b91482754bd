//! Verdicts on limits. A limit is an objective that must hold in a given fraction of runs. Usually no run exceeds the
//! limit, and the rules in this module confirm that case after only a few runs.

use crate::binomial::proportion_confidence_interval;
use crate::findings::Findings;
use crate::objective::Objective;
use crate::rules::{FAILING_FRACTION_MAX, RunStatus};
use crate::verdict::{Decision, InterimAnalysis, MIN_RUNS_FOR_INTERVAL, SIGNIFICANCE_LEVEL, VerdictStatus};

/// A limit is met once this many runs have completed and none has exceeded it. With 95 % confidence, the probability
/// that a run exceeds the limit is then below 19 %.
pub(crate) const MIN_PASSING_RUNS_FOR_EARLY_VERDICT: u32 = 18;

/// Returns whether the runs show that a limit holds with a probability below `required`. `all` is the number of runs,
/// and `failed` is the number that exceeded the limit. The significance level is divided by `tests`, the number of such
/// tests (a Bonferroni correction).
pub fn misses_limit(failed: u32, all: u32, required: f64, tests: f64) -> bool {
    match all < MIN_RUNS_FOR_INTERVAL {
        true => all > 0 && failed == all,
        false => proportion_confidence_interval(all - failed, all, SIGNIFICANCE_LEVEL / tests)[1] < required,
    }
}

/// Returns the upper end of the 99 % interval of a chance, of which `hits` of `all` draws are known.
pub fn chance_at_most(hits: u32, all: u32) -> f64 {
    proportion_confidence_interval(hits, all, 0.01)[1]
}

impl Decision {
    /// Evaluates a limit at one interim analysis. `met` and `missed` have the same meaning as in [`Decision::among`].
    ///
    /// The limit is met if every run is within it, either after 18 runs or at the last analysis. With fewer than six
    /// runs, the limit is missed if all runs exceed it. Otherwise the binomial confidence interval decides. A value
    /// that is within the limit but censored (cut off by the end of its run) counts against both verdicts.
    pub fn on_limit(
        analysis: InterimAnalysis,
        objective: &Objective,
        findings: &Findings,
        met: u32,
        missed: u32,
    ) -> Decision {
        let RunCounts { all, passed, failed } = RunCounts::of(objective, findings);
        let required = objective.share_of_runs.unwrap_or(1.0);
        let tests = |candidates: u32| f64::from(analysis.of) * f64::from(candidates.max(1));
        let interval = |passed: u32, candidates: u32| {
            proportion_confidence_interval(passed, all, SIGNIFICANCE_LEVEL / tests(candidates))
        };
        let is_missed = misses_limit(failed, all, required, tests(missed));
        let [low, high] = [interval(passed, met)[0], interval(all - failed, missed)[1]];
        let is_clean = passed == all;
        let outcome = match () {
            () if all == 0 => VerdictStatus::Unknown,
            () if is_clean && (all >= MIN_PASSING_RUNS_FOR_EARLY_VERDICT || analysis.is_last) => VerdictStatus::Met,
            () if all < MIN_RUNS_FOR_INTERVAL && is_missed && analysis.is_last => VerdictStatus::Missed,
            () if all < MIN_RUNS_FOR_INTERVAL => VerdictStatus::Open,
            () if low >= required => VerdictStatus::Met,
            () if is_missed => VerdictStatus::Missed,
            () => VerdictStatus::Open,
        };
        let interval = if is_clean { crate::share(passed, all) } else { [low, high] };
        Decision {
            objective: objective.clone(),
            outcome,
            runs: all,
            looks: analysis.of,
            value: (all > 0).then(|| f64::from(all - failed) / f64::from(all)),
            interval: (all > 1).then_some(interval),
            runs_needed: None,
            failed_runs: None,
        }
    }

    /// Evaluates an upper bound that must hold in 9 runs of 10, like a limit. A mean over the bound does not meet it
    /// either, and the value and the interval are those of the mean.
    pub fn on_bound_of_most_runs(
        analysis: InterimAnalysis,
        objective: &Objective,
        findings: &Findings,
        met: u32,
        missed: u32,
    ) -> Decision {
        let of_mean = Decision::among(analysis, objective, findings, met, missed);
        let limit = Objective { share_of_runs: Some(1.0 - FAILING_FRACTION_MAX), ..objective.clone() };
        let outcome = match Decision::on_limit(analysis, &limit, findings, met, missed).outcome {
            _ if matches!(of_mean.outcome, VerdictStatus::Missed | VerdictStatus::Unknown) => of_mean.outcome,
            VerdictStatus::Met if of_mean.value.is_some_and(|mean| !objective.keeps(mean)) => VerdictStatus::Open,
            of_runs => of_runs,
        };
        let runs_needed = of_mean.runs_needed.filter(|_| outcome == VerdictStatus::Open);
        Decision { outcome, runs_needed, failed_runs: Some(RunCounts::of(objective, findings).failed), ..of_mean }
    }
}

/// The counts of the runs that have a value for a limit's metric. A run counts as neither passed nor failed if its
/// value is within the limit, but was cut off by the end of the run.
#[derive(Default)]
struct RunCounts {
    all: u32,
    passed: u32,
    failed: u32,
}

impl RunCounts {
    fn of(objective: &Objective, findings: &Findings) -> RunCounts {
        let mut counts = RunCounts::default();
        let Some(column) = findings.total.iter().position(|estimate| estimate.name == objective.measure) else {
            return counts;
        };
        for status in findings.runs.iter().filter_map(|run| RunStatus::of_run(objective, run, column)) {
            counts.all += 1;
            counts.failed += u32::from(status == RunStatus::Fails);
            counts.passed += u32::from(status == RunStatus::Passes);
        }
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Better, Bound, Estimate, RunRow, Unit};
    use VerdictStatus::{Met, Missed, Open};

    /// Returns the verdict after `runs` runs. Of these, `failed` exceed the limit, and `undecided` have a value that
    /// was cut off by the end of the run.
    fn verdict(runs: u32, failed: u32, undecided: u32, is_last: bool) -> VerdictStatus {
        let (name, unit, better, definition) = ("over".to_owned(), Unit::Count, Better::Down, String::new());
        let estimate = Estimate {
            name,
            unit,
            better,
            definition,
            n: runs,
            mean: None,
            half_width: None,
            range: None,
            unfinished: 0,
        };
        let row = |replication: u32| RunRow {
            replication,
            case: 0,
            values: vec![Some(f64::from(u8::from(replication < failed)))],
            unfinished: Vec::from_iter((replication >= runs - undecided).then_some(0)),
        };
        let (total, rows) = (vec![estimate], (0..runs).map(row).collect());
        let findings =
            Findings { replications: runs, total, cases: vec![], bands: vec![], runs: rows, decisions: vec![] };
        let (measure, text) = ("over".to_owned(), String::new());
        let objective =
            Objective { measure, bound: Bound::AtMost, threshold: 0.0, text, share_of_runs: Some(0.9), variant: None };
        Decision::on_limit(InterimAnalysis { runs, of: 4, is_last }, &objective, &findings, 1, 1).outcome
    }

    #[test]
    fn limit_is_met_after_18_clean_runs_and_otherwise_by_its_interval() {
        assert_eq!([verdict(17, 0, 0, false), verdict(18, 0, 0, false)], [Open, Met]);
        assert_eq!([verdict(18, 1, 0, false), verdict(144, 2, 0, true), verdict(18, 9, 0, false)], [Open, Met, Missed]);
    }

    #[test]
    fn few_runs_give_a_verdict_only_if_they_agree() {
        assert_eq!([0, 2, 3].map(|failed| verdict(3, failed, 0, true)), [Met, Open, Missed]);
    }

    #[test]
    fn runs_that_end_too_early_are_inconclusive() {
        assert_eq!(verdict(18, 0, 18, true), Open);
    }
}
