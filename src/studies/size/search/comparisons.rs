//! Runs what is shown next to the chosen size: other instance types and settings, Fargate, the current cluster, the
//! range for missing requests, and each zone.

use super::{ComparisonResults, FargateOption, SearchState};
use crate::runs::trial::{MultipleTestCorrection, Task};
use crate::studies::size::failing_runs::FailingRuns;
use crate::studies::size::fargate_result::FargateResult;
use crate::studies::size::output;
use crate::studies::size::pricing::{monthly_cost, run_to_measure_cost};
use crate::studies::size::request_range::SizeRange;
use reports::Row;
use reports::diagnosis::judge::{Evidence, judge};
use sim_eks::Model;
use sim_kernel::{CompactSort, SortedMap};
use sim_study::{StudyError, VerdictStatus};
use std::sync::Arc;

/// The maximum number of alternatives that are shown next to the chosen size. An alternative is the cheapest size with
/// another instance type or other settings.
const MAX_ALTERNATIVES: usize = 6;
/// If the cluster has more pods than this, the objectives are tested on Fargate only if Fargate is cheaper than the
/// chosen size. Fargate runs one node for each pod, which is slow to simulate.
const FARGATE_FULL_TEST_PODS_MAX: u64 = 200;

impl<'s> SearchState<'s> {
    /// Finds alternatives to show next to the chosen size. For each of the next few instance types and settings, the
    /// sizes are tested in order of cost until one is not rejected. Each size gets only the minimum number of runs.
    pub(super) fn evaluate_alternatives(&mut self) -> Result<(), StudyError> {
        let Some(best) = self.chosen.as_ref().map(|(at, _)| *at).filter(|_| self.are_objectives_met()) else {
            return Ok(());
        };
        let met = self.candidate_states.iter().filter(|it| it.outcome == Some(VerdictStatus::Met));
        let mut is_found = SortedMap::from_iter(met.map(|it| (it.candidate.family_id, true)));
        for at in best + 1..self.candidate_states.len() {
            let family = self.candidate_states[at].candidate.family_id;
            if is_found.len() <= MAX_ALTERNATIVES {
                is_found.entry(family).or_insert(false);
            }
            if is_found.get(&family) == Some(&false) && self.candidate_states[at].rejection_reason.is_none() {
                self.evaluate(at, true)?;
                is_found.insert(family, self.candidate_states[at].rejection_reason.is_none());
            }
        }
        Ok(())
    }

    /// Simulates the workloads on Fargate with the minimum number of runs. Further runs are added only if the verdict
    /// is inconclusive and Fargate may be the cheapest sufficient option.
    fn evaluate_fargate(&self) -> Result<Option<FargateResult<'s>>, StudyError> {
        let Some(FargateOption::Candidate(choice)) = &self.search.fargate else { return Ok(None) };
        let added_defect = self
            .search
            .current_model
            .as_ref()
            .and_then(|today| reports::diagnosis::judge::added_defect(today, &choice.model));
        let requires_services_up = self.search.rejects_avoidable_outages;
        let best = self.chosen.as_ref().filter(|_| self.are_objectives_met());
        let best_ec2_cost_usd = best.and_then(|(at, _)| self.candidate_states[*at].monthly_cost_usd);
        if choice.model.deployments.iter().map(|workload| u64::from(workload.replicas)).sum::<u64>()
            > FARGATE_FULL_TEST_PODS_MAX
        {
            let trial = run_to_measure_cost(&choice.model, self.runner)?;
            if best_ec2_cost_usd.is_some_and(|nodes| monthly_cost(&trial.findings) >= Some(nodes)) {
                return Ok(Some(FargateResult {
                    candidate: choice,
                    trial,
                    best_ec2_cost_usd,
                    requires_services_up,
                    has_untested_objectives: true,
                    added_defect,
                }));
            }
        }
        let task =
            Task { correction: MultipleTestCorrection::SINGLE_PLAN, ..self.search.task(choice, self.runner.options) };
        let first_batch = task.clone().first_batch_only();
        let first_batch = if task.checks_for_early_miss { FailingRuns::limit(first_batch, &[]) } else { first_batch };
        let mut result = FargateResult {
            candidate: choice,
            trial: self.runner.run_task(&first_batch)?,
            best_ec2_cost_usd,
            requires_services_up,
            has_untested_objectives: false,
            added_defect,
        };
        if result.may_be_best() && !result.is_best() && task.max_runs() > task.first_batch_size() {
            result.trial = self.runner.run_task(&task)?;
        }
        Ok(Some(result))
    }

    fn find_request_range(&self) -> Result<Option<SizeRange>, StudyError> {
        let Some([low, high]) = self.search.request_range.as_deref() else { return Ok(None) };
        let (low, high) = (low.search(self.runner, None)?, high.search(self.runner, None)?);
        Ok(Some(SizeRange([output::summarize_chosen_size(&low), output::summarize_chosen_size(&high)])))
    }

    pub(super) fn run_comparisons(&self) -> Result<ComparisonResults<'s>, StudyError> {
        let runner = self.runner;
        let first_batch = |model: &Arc<Model>| {
            runner.run_task(&Task::new(model, runner.options).with_early_miss_checks().first_batch_only())
        };
        let fargate = self.evaluate_fargate()?;
        let current = self.search.current_model.as_ref().map(|model| run_to_measure_cost(model, runner)).transpose()?;
        let request_range = self.find_request_range()?;
        let Some((at, trial)) = &self.chosen else {
            return Ok(ComparisonResults {
                current_cluster: current,
                fargate,
                request_range,
                rows_by_zone: Vec::new(),
                replicas: None,
            });
        };
        let model = &self.candidate_states[*at].candidate.model;
        let evidence = self.search.judge(model, Some(trial)).evidence().clone();
        let mut zones = Vec::new();
        let mut add = |name: &String, findings: &_, diagnoses: &[_]| {
            let row = Row { name: name.clone(), ..reports::diagnosed_row(model, findings, diagnoses, &[]) };
            zones.push(judge(Evidence { of_runs: row.outcome, ..evidence.clone() }).row(row));
        };
        trial.worst_zone.iter().for_each(|zone| add(zone, &trial.findings, &trial.diagnoses));
        trial.other_zones.iter().for_each(|it| add(&it.zone, &it.findings, &it.diagnoses));
        for (zone, moved) in model.elsewhere() {
            zones.push(Row { name: zone, ..first_batch(&Arc::new(moved))?.table_row(model, &[]) });
        }
        zones.compact_sort_by(|a, b| a.name.cmp(&b.name));
        Ok(ComparisonResults { current_cluster: current, fargate, request_range, rows_by_zone: zones, replicas: None })
    }
}
