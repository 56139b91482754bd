//! Attributes a difference in a metric to individual changes, by simulating the old cluster with subsets of the changes
//! applied.

use super::Diff;
use super::classification::MetricFinding;
use super::delta_debugging::{ResponsibleChanges, find_sufficient_causes};
use super::incidents::Incident;
use super::pinned_scenario::{PinnedScenario, fingerprint};
use super::runs::{RunsByZone, zone_tasks};
use super::table_lines::ComparedMetric;
use crate::runs::Runner;
use sim_kernel::Digest;
use sim_study::StudyError;
use std::sync::Arc;

/// The maximum number of metrics per incident for which the responsible changes are searched.
const ATTRIBUTED_METRICS_MAX: usize = 5;
/// The maximum number of subsets of the changes that are loaded for one incident. The run budget does not limit
/// loading, because a subset needs no runs if its model is identical to an earlier one.
const SUBSETS_MAX: usize = 100;
/// The number of runs that may be spent on subsets of the changes, per incident. If the incident's before-and-after
/// comparison took more runs than this, the budget is raised to that number.
const ATTRIBUTION_RUN_BUDGET: u32 = 216;
/// The minimum number of replications per subset.
const REPLICATIONS_MIN: usize = 2;
/// Each subset of the changes gets enough replications for the whole change's effect to be this many times the standard
/// error. Half of that effect can then be distinguished both from no effect and from the whole effect.
const TARGET_SIGNAL_TO_NOISE_RATIO: f64 = 5.0;
/// The maximum number of changes that a sentence names. Any others are summarized as "N more".
const MAX_LISTED_CHANGES: usize = 3;

/// The search for the changes that are responsible for a difference in one incident. It remembers the subsets of the
/// changes that have been loaded and run.
struct SubsetSearch<'a> {
    diff: &'a Diff<'a>,
    scenario: &'a PinnedScenario,
    runner: &'a Runner<'a>,
    /// The runs before and after the change.
    before_and_after_runs: &'a [RunsByZone; 2],
    fingerprints: Vec<(Digest, Vec<usize>)>,
    /// The runs of each distinct model that a subset produces. Entry `i` belongs to entry `i + 2` of `fingerprints`,
    /// because the first two models are those before and after the whole change, whose runs are in
    /// `before_and_after_runs`.
    subset_runs: Vec<RunsByZone>,
    /// Each subset tried so far, with the index of its model in `fingerprints`, or `None` if the subset is invalid.
    loaded_subsets: Vec<(Vec<usize>, Option<usize>)>,
    replications: usize,
    runs_left: u32,
}

impl Diff<'_> {
    /// Finds the responsible changes for the first few metrics in `compared` that differ, and writes them into the
    /// metrics' table lines. A metric's line is shown in the terminal if it names a responsible change that no earlier
    /// line names. Returns the number of runs used.
    pub(super) fn find_responsible_changes(
        &self,
        incident: &Incident,
        sides: &[RunsByZone; 2],
        compared: &mut [ComparedMetric],
        runner: &Runner<'_>,
    ) -> Result<u32, StudyError> {
        let count = self.comparison.changes().len();
        let is_decided = |metric: &&mut ComparedMetric| {
            ![MetricFinding::Same, MetricFinding::Inconclusive].contains(&metric.line.finding)
        };
        let mut lines: Vec<&mut ComparedMetric> =
            compared.iter_mut().filter(is_decided).take(ATTRIBUTED_METRICS_MAX).collect();
        let Some(scenario) = &incident.pinned_scenario else {
            let all = ResponsibleChanges { changes: (0..count).collect(), is_minimal: count == 1 };
            lines
                .iter_mut()
                .filter(|_| count > 0)
                .for_each(|metric| metric.line.responsible_changes = vec![self.describe_cause(&all)]);
            return Ok(0);
        };
        let budget = ATTRIBUTION_RUN_BUDGET.max(sides[0].run_count() + sides[1].run_count());
        let mut subsets = SubsetSearch {
            diff: self,
            scenario,
            runner,
            before_and_after_runs: sides,
            fingerprints: incident.models.iter().flatten().map(|model| fingerprint(model)).collect(),
            subset_runs: Vec::new(),
            loaded_subsets: Vec::new(),
            replications: lines.iter().map(|metric| replications_to_detect_effect(metric)).max().unwrap_or(0),
            runs_left: budget,
        };
        let mut shown: Vec<String> = Vec::new();
        for metric in lines {
            let found = find_sufficient_causes(count, &mut |applied| subsets.try_reproduce_effect(applied, metric))?;
            metric.line.responsible_changes = found.iter().map(|cause| self.describe_cause(cause)).collect();
            metric.line.causes = found;
            metric.line.is_hidden_in_terminal &=
                metric.line.responsible_changes.iter().all(|cause| shown.contains(cause));
            shown.extend(metric.line.responsible_changes.iter().cloned());
        }
        Ok(budget - subsets.runs_left)
    }

    fn describe_cause(&self, cause: &ResponsibleChanges) -> String {
        let summary = |index: &usize| self.comparison.changes()[*index].summary.as_str();
        let mut named = cause.changes.iter().take(MAX_LISTED_CHANGES).map(summary).collect::<Vec<_>>().join(" + ");
        if cause.changes.len() > MAX_LISTED_CHANGES {
            named += &format!(" + {} more", cause.changes.len() - MAX_LISTED_CHANGES);
        }
        match (cause.changes.len(), cause.is_minimal) {
            (1, _) => named,
            (_, true) => format!("only in combination: {named}"),
            (_, false) => format!("one or more of: {named}"),
        }
    }
}

impl SubsetSearch<'_> {
    /// Returns whether the changes with the indices in `applied` reproduce a substantial part of the whole change's
    /// effect on a metric. Returns `None` if the run budget is exhausted.
    fn try_reproduce_effect(
        &mut self,
        applied: &[usize],
        compared: &ComparedMetric,
    ) -> Result<Option<bool>, StudyError> {
        if self.loaded_subsets.iter().all(|(known, _)| known != applied) && !self.load_and_run(applied)? {
            return Ok(None);
        }
        let index = self.loaded_subsets.iter().find(|(known, _)| known == applied).and_then(|(_, index)| *index);
        let Some(index) = index.filter(|index| *index >= self.before_and_after_runs.len()) else {
            return Ok(Some(index == Some(1)));
        };
        let losses = |runs| RunsByZone::losses(runs, &compared.metric, self.replications);
        let growth = losses(&self.before_and_after_runs[0])
            .paired_with(&losses(&self.subset_runs[index - self.before_and_after_runs.len()]))
            .mean_increase();
        Ok(Some(growth / compared.pairs.mean_increase() >= self.required_effect_fraction(compared)))
    }

    /// Returns the fraction of the whole change's effect on a metric that a subset must reproduce. The fraction is
    /// large enough to exceed both the regression threshold and the sampling noise, but is clamped to between 0.25 and
    /// 0.5.
    fn required_effect_fraction(&self, ComparedMetric { metric, pairs, .. }: &ComparedMetric) -> f64 {
        let [before, after] = pairs.means();
        let margin = self.diff.limits.threshold * metric.reference_loss(before.min(after));
        let noise = TARGET_SIGNAL_TO_NOISE_RATIO / 2.0 * pairs.difference_standard_deviation()
            / (self.replications as f64).sqrt();
        (margin.max(noise) / (after - before).abs()).clamp(0.25, 0.5)
    }

    /// Loads the model with only the changes in `applied`, and runs it unless an identical model has been run. Returns
    /// `false` if the budget is exhausted.
    fn load_and_run(&mut self, applied: &[usize]) -> Result<bool, StudyError> {
        if self.loaded_subsets.len() >= SUBSETS_MAX {
            return Ok(false);
        }
        let mut index = None;
        if let Ok(model) = self.scenario.load(self.diff.source, &self.diff.comparison.with(applied)) {
            let (subset_fingerprint, model) = (fingerprint(&model), Arc::new(model));
            index = self.fingerprints.iter().position(|known| *known == subset_fingerprint);
            if index.is_none() {
                let replications = self.replications as u32;
                let runs = replications * zone_tasks(&model, replications, self.runner.options).len() as u32;
                let Some(left) = self.runs_left.checked_sub(runs) else { return Ok(false) };
                self.subset_runs.push(RunsByZone::run(&model, replications, self.runner)?);
                (self.runs_left, index) = (left, Some(self.fingerprints.len()));
                self.fingerprints.push(subset_fingerprint);
            }
        }
        self.loaded_subsets.push((applied.to_vec(), index));
        Ok(true)
    }
}

fn replications_to_detect_effect(compared: &ComparedMetric) -> usize {
    let ratio =
        TARGET_SIGNAL_TO_NOISE_RATIO * compared.pairs.difference_standard_deviation() / compared.pairs.mean_increase();
    ((ratio * ratio).ceil() as usize).max(REPLICATIONS_MIN).min(compared.pairs.0.len())
}
