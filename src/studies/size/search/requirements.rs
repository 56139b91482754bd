//! Finds the requirement that the runs of a candidate violate: an objective, or something that the largest size of its
//! family achieves.

use super::{CandidateState, SearchState};
use crate::runs::trial::Trial;
use crate::studies::size::failing_runs::FailingRuns;
use crate::studies::size::rejection_reason::RejectionReason;
use crate::studies::size::run_analysis;

impl SearchState<'_> {
    /// Returns the reason for rejecting the candidate because of its first missed objective. Objectives on the metrics
    /// in `FamilyResults::size_independent_metrics` are skipped, because more nodes would not fix them.
    pub(super) fn rejection_reason_for_missed_objective(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let candidate = self.candidate_states[at].candidate;
        let exempt = self.size_independent_metrics(at);
        run_analysis::missed_objectives(trial)
            .find(|miss| !exempt.contains(&miss.objective.measure))
            .map(|miss| miss.rejection_reason(candidate))
    }

    /// Returns a reason to reject the candidate even though no objective requires it. Examples are pods that are
    /// unschedulable before the fault, and waits for capacity or outages that the largest size avoids.
    pub fn rejection_reason_beyond_objectives(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let candidate = self.candidate_states[at].candidate;
        let one_zone =
            || run_analysis::rejection_reason_for_single_zone(trial).filter(|_| self.search.rejects_avoidable_outages);
        if let Some(rejection_reason) = run_analysis::rejection_reason_for_early_scale_up(candidate, trial)
            .or_else(one_zone)
            .or_else(|| self.rejection_reason_for_unschedulable_pods(at, trial))
        {
            return Some(rejection_reason);
        }
        let frequent_failures = || self.avoidable_failures(at, trial).filter(FailingRuns::are_frequent);
        self.rejection_reason_from_largest(at, trial).or_else(|| Some(frequent_failures()?.rejection_reason()))
    }

    /// Returns a reason to reject the candidate if it has waits for capacity or outages that the largest size avoids.
    fn rejection_reason_from_largest(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let (candidate, family) = (self.candidate_states[at].candidate, self.family_of(at)?);
        let (_, largest) = family.largest.as_ref()?;
        let always_waiting = run_analysis::objects_waiting_for_node_capacity(largest, &family.size_independent_metrics);
        let mut waiting =
            run_analysis::objects_waiting_for_node_capacity(trial, &family.size_independent_metrics).into_iter();
        if let Some((_, part)) = waiting.find(|(subject, _)| !always_waiting.contains_key(subject)) {
            return Some(run_analysis::rejection_reason_for_capacity_wait(candidate, trial, part));
        }
        // If no size meets the objectives, it can be chance which services go down. More nodes must then reduce them.
        if !family.size_independent_metrics.is_empty() && !run_analysis::has_more_outages(trial, largest) {
            return None;
        }
        let outages = run_analysis::rejection_reason_for_outages(trial, largest);
        outages
            .filter(|_| self.search.judges_outages(candidate))
            .or_else(|| run_analysis::rejection_reason_for_limits(trial, largest))
    }

    /// Returns the index of the most expensive candidate that differs from the one at `at` only in size. Candidates
    /// that failed the capacity check are ignored.
    pub fn largest_of_family(&self, at: usize) -> usize {
        let family = self.candidate_states[at].candidate.family_id;
        let is_possible =
            |entry: &CandidateState<'_>| entry.candidate.family_id == family && entry.monthly_cost_usd.is_some();
        self.candidate_states.iter().rposition(is_possible).unwrap_or(at)
    }

    /// Returns a reason to reject the candidate if pods are unschedulable before the fault, unless they are
    /// unschedulable at the largest size too.
    pub fn rejection_reason_for_unschedulable_pods(&self, at: usize, trial: &Trial) -> Option<RejectionReason> {
        let largest = Some(self.largest_of_family(at)).filter(|largest| *largest != at)?;
        let always = &self.candidate_states[largest].unschedulable_pods;
        let mut pending = run_analysis::unschedulable_before_fault(trial).into_values();
        pending
            .find(|pods| always.iter().all(|other| other.workload != pods.workload))
            .map(run_analysis::rejection_reason_for_unschedulable)
    }
}
