//! What a change is worth: which objectives it mends or harms, how much of their loss it saves, and at what price.

use super::Remedy;
use reports::{Fix, Judged, Judgement, Tried, judge_all};
use sim_eks::Plan;
use sim_study::{Estimate, Findings, Objective, Unit};

/// The share of a loss below which a difference is not worth a change, unless it decides the objective.
const NOTICEABLE: f64 = 0.05;
/// What a change that costs nothing is ranked with, US dollars a month.
const LEAST_PRICE: f64 = 1.0;

/// What a change is worth.
#[derive(Clone, Debug, Default)]
pub(super) struct Worth {
    /// The measures that it surely improves: those of objectives that are not met, or of any if all are.
    improved: Vec<String>,
    /// The measures that it surely worsens, and leaves beyond their thresholds.
    pub harmed: Vec<String>,
    /// Objectives that it brings within their thresholds.
    mended: usize,
    /// Whether one of them is about pods or the requests to them.
    mends_services: bool,
    /// The shares of the improved objectives' losses that it saves, added up.
    saved: f64,
    /// What a month costs more, US dollars.
    usd: f64,
}

impl Worth {
    /// Compares the runs with a change to those without; `differences` are paired, run by run.
    pub fn of(objectives: &[Objective], without: &Findings, with: &Findings, differences: &[Estimate]) -> Worth {
        let difference = |name: &str| differences.iter().find(|of| of.name == name);
        let usd = difference("cost.month.total").and_then(|of| of.mean).unwrap_or(0.0);
        let mut worth = Worth { usd, ..Worth::default() };
        let before = judge_all(objectives, without);
        let all_hold = before.iter().all(|of| holds(of) || of.outcome == Judged::Unknown);
        for (before, after) in before.iter().zip(judge_all(objectives, with)) {
            let measure = &before.objective.measure;
            let saved = difference(measure).and_then(|change| saved(before, &after, change)).unwrap_or(0.0);
            let holds_after = holds(&after);
            if saved.abs() < NOTICEABLE && holds(before) == holds_after {
                continue;
            }
            if saved < 0.0 && !holds_after {
                worth.harmed.push(measure.clone());
            } else if saved > 0.0 && (all_hold || !holds(before)) {
                let mends = !holds(before) && holds_after;
                worth.improved.push(measure.clone());
                worth.mended += usize::from(mends);
                worth.mends_services |= mends && (measure.starts_with("workload.") || measure.starts_with("traffic."));
                worth.saved += saved;
            }
        }
        worth
    }

    /// Whether it improves an objective and harms none.
    pub fn is_pure_gain(&self) -> bool {
        !self.improved.is_empty() && self.harmed.is_empty()
    }

    /// The change with the figures that it moves.
    pub fn as_fix(&self, remedy: &Remedy, plan: &Plan, with: &Findings) -> Fix {
        let mut change = Tried::new(&remedy.name, plan, with, &[]);
        change.figures.retain(|of| self.improved.iter().chain(&self.harmed).any(|name| *name == of.estimate.name));
        Fix::Found { change, sets: remedy.sets.clone(), usd_a_month: self.usd }
    }
}

/// The places of the changes that improve something. Those that harm nothing come first, of these the ones that mend most, and of
/// equal ones the largest saving for each dollar.
pub(super) fn ranking(worths: &[Worth]) -> Vec<usize> {
    let class = |of: &Worth| (of.harmed.is_empty(), of.mended, of.mends_services);
    let per_dollar = |of: &Worth| of.saved / of.usd.max(LEAST_PRICE);
    let mut ranked: Vec<(usize, &Worth)> =
        worths.iter().enumerate().filter(|(_, of)| !of.improved.is_empty()).collect();
    ranked.sort_by(|(_, a), (_, b)| class(b).cmp(&class(a)).then(per_dollar(b).total_cmp(&per_dollar(a))));
    ranked.into_iter().map(|(at, _)| at).collect()
}

/// Whether an objective is met, or open with its figure on the good side.
fn holds(judgement: &Judgement) -> bool {
    let Judgement { objective, estimate, decision, outcome, .. } = judgement;
    match (outcome, decision.value, objective.share_of_runs) {
        (Judged::Open, Some(share), Some(wanted)) => share >= wanted,
        (Judged::Open, Some(mean), None) => {
            objective.keeps(mean) && estimate.as_ref().is_some_and(|of| of.unfinished == 0)
        }
        _ => *outcome == Judged::Met,
    }
}

/// The share of an objective's loss that a change surely saves; negative if it adds to it, `None` if that is not sure.
fn saved(before: &Judgement, after: &Judgement, change: &Estimate) -> Option<f64> {
    let (here, there, mean) = (before.estimate.as_ref()?, after.estimate.as_ref()?, change.mean?);
    let all_runs_agree = change.range.is_some_and(|[low, high]| low > 0.0 || high < 0.0);
    let is_sure = all_runs_agree || change.half_width.is_some_and(|half| mean.abs() > half);
    let (gain, loss) = match (before.objective.is_upper(), here.unit) {
        (true, _) => (-mean, here.mean?.abs()),
        (false, Unit::Share) => (mean, 1.0 - here.mean?),
        (false, _) => (mean, here.mean?.max(there.mean?)),
    };
    // A wait that is cut off by the end of the run only seems shorter.
    let never = |of: &Estimate| f64::from(of.unfinished) / f64::from(of.n.max(1));
    let gain = if never(there) > never(here) { -gain.abs() } else { gain };
    is_sure.then(|| (gain / loss.max(f64::MIN_POSITIVE)).clamp(-1.0, 1.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_study::{Better, Bound, Case, CaseFindings, RunRow, paired};

    /// The length of a run: a recovery that takes so long is not over.
    const NEVER: f64 = 3000.0;

    /// Six equal runs with a recovery, an availability and a monthly cost.
    fn findings(values: [f64; 3]) -> Findings {
        let columns =
            [("workload.recovery", Unit::Seconds), ("api.availability", Unit::Share), ("cost.month.total", Unit::Usd)];
        let estimate = |((name, unit), value): ((&str, Unit), f64)| Estimate {
            name: name.to_owned(),
            unit,
            better: Better::Neither,
            definition: String::new(),
            n: 6,
            mean: Some(value),
            half_width: Some(0.0),
            range: Some([value; 2]),
            unfinished: if value == NEVER { 6 } else { 0 },
        };
        let unfinished = || Vec::from_iter((values[0] == NEVER).then_some(0));
        let run =
            |replication| RunRow { replication, case: 0, values: values.map(Some).to_vec(), unfinished: unfinished() };
        let case = CaseFindings {
            case: Case { label: String::new(), probability: 1.0 },
            replications: 6,
            measures: Vec::new(),
        };
        let (total, runs) = (columns.into_iter().zip(values).map(estimate).collect(), (0..6).map(run).collect());
        Findings { replications: 6, total, cases: vec![case], bands: Vec::new(), runs, decisions: Vec::new() }
    }

    /// Ranks changes where a recovery within 600 s and an availability of 99.99 % are wanted.
    fn ranked(without: [f64; 3], changes: &[[f64; 3]]) -> Vec<usize> {
        let objectives = [("workload.recovery", Bound::AtMost, 600.0), ("api.availability", Bound::AtLeast, 0.9999)]
            .map(|(name, bound, threshold)| Objective {
                measure: name.to_owned(),
                bound,
                threshold,
                text: String::new(),
                share_of_runs: None,
                variant: None,
            });
        let without = findings(without);
        let worth = |with: Findings| Worth::of(&objectives, &without, &with, &paired(&without, &with));
        ranking(&changes.iter().copied().map(findings).map(worth).collect::<Vec<_>>())
    }

    #[test]
    fn what_mends_comes_first_and_then_the_better_bargain() {
        let changes = [[900.0, 1.0, 100.0], [300.0, 1.0, 500.0], [500.0, 1.0, 150.0], [1790.0, 1.0, 100.0]];
        assert_eq!(ranked([1800.0, 1.0, 100.0], &changes), [2, 1, 0], "ten seconds of thirty minutes are no help");
    }

    #[test]
    fn a_cluster_that_never_recovers_is_helped_only_by_a_recovery() {
        assert_eq!(ranked([NEVER, 1.0, 100.0], &[[NEVER, 1.0, 50.0], [900.0, 1.0, 200.0]]), [1]);
    }

    #[test]
    fn availability_counts_by_the_failures_that_are_saved() {
        let changes = [[1500.0, 0.999, 200.0], [1800.0, 0.9998, 200.0]];
        assert_eq!(
            ranked([1800.0, 0.999, 100.0], &changes),
            [1, 0],
            "four fifths of the failures, against a sixth of the time"
        );
    }

    #[test]
    fn what_breaks_another_objective_comes_last_and_margin_elsewhere_is_no_help() {
        let changes = [[300.0, 0.99, 100.0], [900.0, 0.99995, 900.0], [1800.0, 1.0, 100.0]];
        assert_eq!(ranked([1800.0, 0.99995, 100.0], &changes), [1, 0]);
    }
}
