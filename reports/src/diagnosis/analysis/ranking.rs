//! Orders the causes of a diagnosis: by their effect in paired runs, and else by the harm that the engine recorded for each.

use crate::diagnosis::experiment::{CauseTrial, Effect};
use crate::diagnosis::{Cause, Diagnosis, Part, Stage, Subject};
use sim_kernel::CompactSort;
use std::collections::BTreeMap;

/// The rank of a cause that no trial has confirmed.
const UNCONFIRMED_RANK: usize = usize::MAX - 1;
/// The fraction of the loss from which a loop is named, whatever else is.
const LOOP_FRACTION_MIN: f64 = 0.05;

/// One cause of a diagnosis, aggregated over all the objects and stages in which it occurs.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct RankedCause<'d> {
    /// The setting, limit or client that is responsible.
    pub cause: Cause,
    /// The fraction of [`Diagnosis::loss`] that the runs record for the cause, from 0 to 1.
    pub share: f64,
    /// Whether the cause also occurs in a healthy cluster.
    pub is_ordinary: bool,
    /// The number of replications in which the cause had an impact.
    pub runs: u32,
    /// The cause's contributions to the loss, by descending impact. Never empty.
    pub parts: Vec<&'d Part>,
}

impl<'d> RankedCause<'d> {
    /// Returns the description of the cause, taken from the part with the largest impact, or from one that feeds itself.
    pub fn text(&self) -> &'d str {
        &self.parts.iter().find(|part| part.feeds_itself).unwrap_or(&self.parts[0]).text
    }

    /// Returns whether the cause is a loop that is worth naming.
    pub(crate) fn is_notable_loop(&self) -> bool {
        self.share >= LOOP_FRACTION_MIN && self.parts.iter().any(|part| part.feeds_itself)
    }

    /// Returns the distinct objects, such as workloads, to which this cause applies, by descending impact.
    pub fn subjects(&self) -> Vec<&'d Subject> {
        let mut seen = std::collections::BTreeSet::new();
        self.parts.iter().map(|part| &part.subject).filter(|subject| seen.insert(*subject)).collect()
    }

    /// Returns whether the cause made the outage or shortage possible, as a single replica does. Other causes, such as
    /// a slow image pull, only make the disruption last longer.
    pub(crate) fn is_precondition(&self) -> bool {
        self.parts[0].stage == Stage::Precondition
    }
}

impl Diagnosis {
    /// Returns all causes, starting with the one whose removal would help most to meet the objective. A cause is listed
    /// twice if it is normal behavior for some objects (see [`Part::is_ordinary`]) and abnormal for others.
    pub fn causes(&self) -> Vec<RankedCause<'_>> {
        let mut groups: BTreeMap<(Cause, bool), Vec<&Part>> = BTreeMap::new();
        for part in &self.parts {
            groups.entry((part.cause, part.is_ordinary)).or_default().push(part);
        }
        let total = self.total_impact();
        let mut causes: Vec<RankedCause<'_>> = Vec::new();
        for ((cause, is_ordinary), parts) in groups {
            let impact_of = |preconditions: bool| -> f64 {
                let chosen = parts.iter().filter(|part| (part.stage == Stage::Precondition) == preconditions);
                chosen.map(|part| part.impact).sum()
            };
            let share = if total > 0.0 { (impact_of(true).max(impact_of(false)) / total).min(1.0) } else { 0.0 };
            // Round the fraction. Otherwise floating-point error would decide the order of causes with equal impact.
            let share = (share * 1e6).round() / 1e6;
            let counted = self.runs_by_cause.get(&cause).copied().filter(|_| !is_ordinary);
            let runs = counted.or(parts.iter().map(|part| part.runs).max()).unwrap_or(0);
            causes.push(RankedCause { cause, share, is_ordinary, runs, parts });
        }
        let amount = |cause: &RankedCause<'_>| cause.parts.iter().map(|part| part.amount).fold(0.0, f64::max);
        // That a failed node ran one of the replicas only restates the fault.
        let is_premise = |cause: &RankedCause<'_>| {
            cause.is_ordinary && matches!(cause.cause, Cause::ReplicasOnOneNode | Cause::ReplicasInOneZone)
        };
        causes.compact_sort_by(|a, b| {
            (self.measured_rank(a).cmp(&self.measured_rank(b)))
                .then(is_premise(a).cmp(&is_premise(b)))
                .then(b.share.total_cmp(&a.share))
                .then(a.is_ordinary.cmp(&b.is_ordinary))
                .then(b.is_precondition().cmp(&a.is_precondition()))
                .then(amount(b).total_cmp(&amount(a)))
        });
        causes
    }

    /// Returns the cause whose removal would help most to meet the objective.
    pub fn main_cause(&self) -> Option<RankedCause<'_>> {
        self.causes().into_iter().next()
    }

    /// Returns the main cause if its remedy has helped in paired runs.
    pub fn confirmed_cause(&self) -> Option<Cause> {
        self.main_cause().filter(|main| self.measured_rank(main) < UNCONFIRMED_RANK).map(|main| main.cause)
    }

    /// Returns the total impact of each stage, in the order of [`Stage`]. [`Stage::Precondition`] and stages without
    /// impact are omitted.
    pub fn stages(&self) -> Vec<(Stage, f64)> {
        let mut stages: BTreeMap<Stage, f64> = BTreeMap::new();
        for part in self.parts.iter().filter(|part| part.stage != Stage::Precondition && part.impact > 0.0) {
            *stages.entry(part.stage).or_default() += part.impact;
        }
        stages.into_iter().collect()
    }

    /// Returns the diagnosis restricted to one workload (`namespace/name`), as if the metric covered only that
    /// workload.
    pub fn of_workload(&self, workload: &str) -> Diagnosis {
        self.restricted_to(|part| match (&part.workload, &part.subject) {
            (Some(name), _) | (None, Subject::Workload(name)) => name == workload,
            _ => false,
        })
    }

    /// Returns the diagnosis as if the metric covered only the parts that `is_included` accepts.
    pub(super) fn restricted_to(&self, is_included: impl Fn(&Part) -> bool) -> Diagnosis {
        let mut parts: Vec<Part> = self
            .parts
            .iter()
            .filter(|part| is_included(part))
            .map(|part| Part { impact: part.amount, ..part.clone() })
            .collect();
        parts.compact_sort_by(|a, b| b.impact.total_cmp(&a.impact));
        let runs_by_cause =
            parts.iter().rev().filter(|part| !part.is_ordinary).map(|part| (part.cause, part.runs)).collect();
        let restricted =
            Diagnosis { metric: self.metric.clone(), runs: self.runs, parts, runs_by_cause, ..Self::default() };
        Diagnosis { loss: restricted.total_impact(), ..restricted }
    }

    /// Returns the sum of `Part::impact` over all parts outside `Stage::Precondition`. If that sum is zero, returns the
    /// sum over the preconditions instead.
    pub(crate) fn total_impact(&self) -> f64 {
        let stage_total: f64 = self.stages().iter().map(|(_, impact)| impact).sum();
        if stage_total > 0.0 { stage_total } else { self.parts.iter().map(|part| part.impact).sum() }
    }

    /// Returns the position of a cause's trial if its remedy has helped. The other causes follow those, and a fault that is
    /// shown to be harmless comes last.
    fn measured_rank(&self, cause: &RankedCause<'_>) -> usize {
        let Some(experiment) = &self.experiment else { return UNCONFIRMED_RANK };
        let helps = |trial: &CauseTrial| trial.effect == Effect::Helps && trial.is_about(cause);
        let refuted = usize::from(experiment.refutes(cause.parts[0]));
        experiment.trials.iter().position(helps).unwrap_or(UNCONFIRMED_RANK + refuted)
    }
}
