//! Goes through the candidates in order of cost, and decides which of the tested ones to choose.

use super::{CandidateState, SearchState};
use crate::StoppingRule;
use crate::runs::trial::{Task, Trial};
use crate::studies::size::confirmation::Confirmation;
use crate::studies::size::run_analysis;
use reports::answer::alternatives::{SAME_PRICE_FACTOR, gain_for_users};
use sim_kernel::SortedSet;
use sim_study::{StudyError, VerdictStatus};

/// After this many inconclusive candidates, the search assumes that more runs would not settle the objective at any
/// size. The remaining candidates then get only the minimum number of runs.
const MAX_INCONCLUSIVE_CANDIDATES: usize = 4;

impl SearchState<'_> {
    /// Once a size meets the objectives, a further one is worth its runs only if it may avoid a defect or a doubt, or if
    /// it is of another family at about the same price.
    fn may_be_better(&self, at: usize) -> bool {
        let (states, candidate) = (&self.candidate_states, self.candidate_states[at].candidate);
        let best = self.chosen.as_ref().filter(|_| self.are_objectives_met());
        let Some(best) = best.and_then(|it| states[it.0].judged.as_ref()) else { return true };
        let (own, met) = (
            self.search.judge(&candidate.model, None),
            states.iter().filter(|it| it.outcome == Some(VerdictStatus::Met)),
        );
        let mut smaller = met.filter(|it| it.candidate.family_id == candidate.family_id);
        (best.is_outranked_by(&own) || self.has_about_lowest_price(at))
            && smaller.all(|it| self.search.judge(&it.candidate.model, None).is_outranked_by(&own))
    }

    fn has_about_lowest_price(&self, at: usize) -> bool {
        let cheapest = self.advantage.as_ref().map(|it| it.0).or(self.chosen.as_ref().map(|it| it.0));
        let lowest = cheapest.and_then(|it| self.candidate_states[it].monthly_cost_usd);
        self.candidate_states[at].monthly_cost_usd <= lowest.map(|usd| SAME_PRICE_FACTOR * usd)
    }

    /// Chooses a size unless the one so far, which is no more expensive, is as good.
    fn choose_if_better(&mut self, at: usize, trial: Trial) {
        if let Some((best, of_best)) = &self.chosen {
            let [old, new] = [*best, at].map(|it| &self.candidate_states[it]);
            let [was_met, is_met] = [old, new].map(|it| it.outcome == Some(VerdictStatus::Met));
            let (Some(old), Some(new)) = (&old.judged, &new.judged) else { return };
            let is_rival = is_met && !new.is_outranked_by(old) && self.has_about_lowest_price(at);
            self.advantage = match gain_for_users(&trial.model, &trial.findings, &of_best.findings).filter(|_| is_rival)
            {
                _ if was_met && !is_met => return,
                _ if is_met && !was_met || old.is_outranked_by(new) => None,
                Some(gain) => self.advantage.take().or(Some((*best, gain))),
                None => return,
            };
        }
        self.chosen = Some((at, trial));
    }

    pub(super) fn find_cheapest(&mut self, mut confirmation: Confirmation<'_>) -> Result<(), StudyError> {
        let (mut inconclusive, mut settled) = (0, SortedSet::new());
        for at in 0..self.candidate_states.len() {
            let family = self.candidate_states[at].candidate.family_id;
            if self.candidate_states[at].rejection_reason.is_some()
                || settled.contains(&family)
                || !self.may_be_better(at)
            {
                continue;
            }
            let is_single_batch =
                inconclusive >= MAX_INCONCLUSIVE_CANDIDATES && self.runner.options.runs == StoppingRule::default();
            let trial = self.evaluate(at, is_single_batch)?;
            let candidate = self.candidate_states[at].candidate;
            if self.candidate_states[at].outcome() == Some(VerdictStatus::Met)
                && self.search.rejects_avoidable_outages
                && self.search.removes_capacity(candidate)
                && let Some(reason) = confirmation.objection(&candidate.changes.sets, self.runner.options)?
            {
                self.record_result(at, &trial, Some(reason));
            }
            match self.candidate_states[at].outcome() {
                _ if self.candidate_states[at].rejection_reason.is_some() => {}
                Some(VerdictStatus::Met) => self.choose_if_better(at, trial),
                // This candidate misses only objectives that more nodes would not fix. Keep it as a fallback and
                // continue, because another instance type or other settings may meet those objectives.
                Some(VerdictStatus::Missed) => {
                    settled.insert(family);
                    self.choose_if_better(at, trial);
                }
                _ if self.candidate_states[at].is_stepped_past => {}
                _ => inconclusive += 1,
            }
        }
        Ok(())
    }

    /// If no size meets the objectives, goes back to the current size: always from a smaller one, and from a larger one
    /// unless the added nodes clearly help.
    pub(super) fn keep_current_size_if_missed(&mut self) -> Result<(), StudyError> {
        let Some((at, other)) = self.chosen.as_ref().filter(|_| !self.are_objectives_met()) else { return Ok(()) };
        let chosen = self.candidate_states[*at].candidate;
        let Some(nodes) = self.search.current_nodes(chosen).filter(|nodes| *nodes != chosen.nodes) else {
            return Ok(());
        };
        let shrinks = chosen.nodes < nodes;
        let is_current = |state: &CandidateState<'_>| {
            let is_possible = state.monthly_cost_usd.is_some() && (shrinks || state.runs > 0);
            is_possible && state.candidate.family_id == chosen.family_id && state.candidate.nodes == nodes
        };
        let Some(current) = self.candidate_states.iter().position(is_current) else { return Ok(()) };
        let candidate = self.candidate_states[current].candidate;
        let task = Task::new(&candidate.model, self.runner.options).with_verdict_after(other.findings.replications);
        let trial = self.runner.run_task(&task)?;
        if run_analysis::rejection_reason_for_early_scale_up(candidate, &trial).is_none()
            && (shrinks || !run_analysis::is_clearly_worse(&trial, other))
        {
            self.record_result(current, &trial, None);
            self.chosen = Some((current, trial));
        }
        Ok(())
    }
}
