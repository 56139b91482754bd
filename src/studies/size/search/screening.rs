//! Prepares the candidates for the search. It rejects those whose nodes cannot hold the pods, and sorts the others by
//! their cost.

use super::{CandidateState, SizeCandidate, SizeSearch};
use crate::runs::Runner;
use crate::studies::shared::limits::exceeded_own_quota;
use crate::studies::size::capacity_check::CapacityCheck;
use crate::studies::size::pricing::{monthly_cost, price_candidate, run_in_one_zone};
use crate::studies::size::rejection_reason::{Rejection, RejectionReason};
use crate::studies::size::running_nodes::RunningNodes;
use crate::studies::size::size_sequence::has_zone_failure;
use crate::studies::size::{output, pricing, run_analysis, user_charts};
use sim_eks::Model;
use sim_kernel::CompactSort;
use sim_study::{StudyError, VerdictStatus};

impl SizeSearch {
    /// Checks without a simulation whether each candidate's nodes can hold the pods. Returns a rejection reason for
    /// each candidate that fails, and `None` for each that passes.
    pub(super) fn check_capacity(&self) -> Vec<Option<RejectionReason>> {
        let checks: Vec<CapacityCheck<'_>> =
            self.candidates.iter().map(|candidate| CapacityCheck::of(&candidate.model)).collect();
        // Ignore a workload whose pods fit on the nodes of no candidate, because it would cause every candidate to be
        // rejected. The input warnings and the simulation still report that workload.
        let never_fitting = checks
            .iter()
            .map(CapacityCheck::workloads_that_fit_no_node)
            .reduce(|all, unfittable| &all & &unfittable)
            .unwrap_or_default();
        // Node groups must hold their pods without new nodes.
        // A run replaces neither the pods of a StatefulSet nor any pod while all nodes are NotReady, so count them here.
        let after_zone_loss = |(candidate, check): (&SizeCandidate, &CapacityCheck<'_>)| {
            check.shortage_after_zone_loss(&check.configured_node_counts(&candidate.sized_groups))
        };
        // The rule is waived only if no size can meet it, and not because `--nodes` leaves out those that do.
        let is_met_by_some_size = |(candidate, check): (&SizeCandidate, &CapacityCheck<'_>)| {
            after_zone_loss((candidate, check)).is_none()
                || self.has_explicit_node_counts
                    && check.shortage_after_zone_loss(&check.ample_node_counts(&candidate.sized_groups)).is_none()
        };
        let must_hold_pods =
            self.needs_spare_nodes && self.candidates.iter().zip(&checks).rev().any(is_met_by_some_size);
        let rejection_reason = |(candidate, check): (&SizeCandidate, &CapacityCheck<'_>)| {
            let node_counts = check.configured_node_counts(&candidate.sized_groups);
            let unfit = check
                .workloads_that_fit_no_node()
                .difference(&never_fitting)
                .next()
                .map(|unfit| check.rejection_reason_for_oversized_pod(*unfit));
            let is_in_one_zone = self.rejects_avoidable_outages
                && has_zone_failure(&candidate.model)
                && check.zones_with_nodes(&node_counts).len() < 2
                && check.can_any_pod_use_several_zones();
            let one_zone = || {
                RejectionReason::new(
                    Rejection::Zones,
                    "all its nodes are in one zone, so an outage of that zone takes every service down",
                )
            };
            unfit
                .or_else(|| check.find_shortage(&node_counts))
                .or_else(|| is_in_one_zone.then(one_zone))
                .or_else(|| must_hold_pods.then(|| after_zone_loss((candidate, check)))?)
                .or_else(|| Some(RejectionReason::new(Rejection::Quota, exceeded_own_quota(&candidate.model)?.text)))
        };
        self.candidates.iter().zip(&checks).map(rejection_reason).collect()
    }

    /// Runs each candidate briefly to find its cost, and returns the candidates cheapest first. Those that are rejected
    /// without a run come before all others.
    pub(super) fn price_and_sort_candidates(&self, runner: &Runner<'_>) -> Result<Vec<CandidateState<'_>>, StudyError> {
        let (mut rejected, mut possible) = (Vec::new(), Vec::new());
        for (candidate, rejection_reason) in self.candidates.iter().zip(self.check_capacity()) {
            let row = rejection_reason
                .as_ref()
                .map(|rejection_reason| output::row_for_failed_capacity_check(self, candidate, rejection_reason));
            let entries = if rejection_reason.is_some() { &mut rejected } else { &mut possible };
            entries.push(CandidateState {
                candidate,
                monthly_cost_usd: None,
                outcome: row.as_ref().map(|_| VerdictStatus::Missed),
                judged: None,
                row,
                rejection_reason,
                runs: 0,
                experience: [None, None],
                is_stepped_past: false,
                unschedulable_pods: Vec::new(),
            });
        }
        let candidates: Vec<&SizeCandidate> = possible.iter().map(|entry| entry.candidate).collect();
        possible = runner.parallel_map(&candidates, |&candidate| {
            let trial = price_candidate(candidate, runner)?;
            let rejection_reason = run_analysis::rejection_reason_for_early_scale_up(candidate, &trial)
                .or_else(|| RunningNodes::of(&trial)?.rejection_reason_for_peak_usage());
            let whole = rejection_reason
                .as_ref()
                .map(|_| run_in_one_zone(Model::clone(&candidate.model), 1, runner))
                .transpose()?;
            let row = whole.map(|whole| output::candidate_row(self, candidate, &whole, rejection_reason.as_ref()));
            let (monthly_cost_usd, unschedulable) =
                (monthly_cost(&trial.findings).or(Some(0.0)), pricing::unschedulable_pods(&trial));
            Ok(CandidateState {
                candidate,
                monthly_cost_usd,
                runs: u32::from(row.is_some()),
                outcome: row.as_ref().map(|_| VerdictStatus::Missed),
                judged: None,
                experience: [Some(user_charts::in_normal_operation(&trial)), None],
                is_stepped_past: false,
                row,
                rejection_reason,
                unschedulable_pods: unschedulable,
            })
        })?;
        // Round to whole cents, so that floating-point noise does not reorder candidates of equal cost. For example, a
        // candidate with a raised NodePool limit must stay after the same candidate with the original limit.
        possible.compact_sort_by_key(|CandidateState { candidate, monthly_cost_usd, .. }| {
            let cents = (monthly_cost_usd.unwrap_or(0.0) * 100.0).round() as u64;
            (cents, !candidate.changes.display_lines.is_empty(), candidate.settings.get(1..))
        });
        rejected.append(&mut possible);
        Ok(rejected)
    }
}
