//! Orders the causes of a diagnosis by what their removal would do toward the objective.

use super::{Cause, Diagnosis, Part, Stage, Subject};
use std::collections::BTreeMap;

/// An ordinary cause counts this much beside an unusual one of the same size, since it can only be shortened, not removed.
const ORDINARY_WEIGHT: f64 = 0.5;
/// The same for an ordinary setting of the control plane, which only EKS can shorten.
const MANAGED_WEIGHT: f64 = 0.25;

/// One cause of a diagnosis, with all its subjects and stages.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct RankedCause<'d> {
    /// The setting, limit or client.
    pub cause: Cause,
    /// The fraction of the metric's loss that goes if the cause goes, 0 to 1.
    pub share: f64,
    /// Whether a healthy cluster has it too.
    pub is_ordinary: bool,
    /// The number of replications in which it had an impact.
    pub runs: u32,
    /// Its parts, the largest impact first. There is at least one.
    pub parts: Vec<&'d Part>,
}

impl<'d> RankedCause<'d> {
    /// The clause of its largest part.
    pub fn text(&self) -> &'d str {
        &self.parts[0].text
    }

    /// The objects that have it, each once, the largest impact first.
    pub fn subjects(&self) -> Vec<&'d Subject> {
        let mut seen = std::collections::BTreeSet::new();
        self.parts.iter().map(|part| &part.subject).filter(|subject| seen.insert(*subject)).collect()
    }

    /// Whether it exposed the service to the loss, instead of taking some of the time.
    pub fn is_precondition(&self) -> bool {
        self.parts[0].stage == Stage::Precondition
    }
}

impl Diagnosis {
    /// All causes, first the one whose removal would do most toward the objective. A cause may be listed twice, as
    /// ordinary for some subjects and as unusual for others.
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
            // Causes that account for the same time must not be told apart by rounding errors.
            let share = (share * 1e6).round() / 1e6;
            let counted = self.runs_by_cause.get(&cause).copied().filter(|_| !is_ordinary);
            let runs = counted.or(parts.iter().map(|part| part.runs).max()).unwrap_or(0);
            causes.push(RankedCause { cause, share, is_ordinary, runs, parts });
        }
        let amount = |cause: &RankedCause<'_>| cause.parts.iter().map(|part| part.amount).fold(0.0, f64::max);
        causes.sort_by(|a, b| {
            (self.benefit(b).total_cmp(&self.benefit(a)))
                .then(a.is_ordinary.cmp(&b.is_ordinary))
                .then(b.share.total_cmp(&a.share))
                .then(b.is_precondition().cmp(&a.is_precondition()))
                .then(amount(b).total_cmp(&amount(a)))
        });
        causes
    }

    /// The cause whose removal would do most toward the objective.
    pub fn main_cause(&self) -> Option<RankedCause<'_>> {
        self.causes().into_iter().next()
    }

    /// The impact of each stage that has any, in the order of the stages. Preconditions are left out.
    pub fn stages(&self) -> Vec<(Stage, f64)> {
        let mut stages: BTreeMap<Stage, f64> = BTreeMap::new();
        for part in self.parts.iter().filter(|part| part.stage != Stage::Precondition && part.impact > 0.0) {
            *stages.entry(part.stage).or_default() += part.impact;
        }
        stages.into_iter().collect()
    }

    /// The parts that cost one workload (`namespace/name`) its pods, as if the metric were that workload's own.
    pub fn of_workload(&self, workload: &str) -> Diagnosis {
        let is_own = |part: &&Part| match (&part.workload, &part.subject) {
            (Some(name), _) | (None, Subject::Workload(name)) => name == workload,
            _ => false,
        };
        let mut parts: Vec<Part> =
            self.parts.iter().filter(is_own).map(|part| Part { impact: part.amount, ..part.clone() }).collect();
        parts.sort_by(|a, b| b.impact.total_cmp(&a.impact));
        let runs_by_cause =
            parts.iter().rev().filter(|part| !part.is_ordinary).map(|part| (part.cause, part.runs)).collect();
        let own = Diagnosis { metric: self.metric.clone(), runs: self.runs, parts, runs_by_cause, ..Self::default() };
        Diagnosis { loss: own.total_impact(), ..own }
    }

    /// The sum of the impacts of the stages, or of the preconditions if there are only those.
    pub(super) fn total_impact(&self) -> f64 {
        let of_stages: f64 = self.stages().iter().map(|(_, impact)| impact).sum();
        if of_stages > 0.0 { of_stages } else { self.parts.iter().map(|part| part.impact).sum() }
    }

    /// How far the removal of a cause goes toward the objective. Removing more than the objective needs is worth no more.
    fn benefit(&self, cause: &RankedCause<'_>) -> f64 {
        let excess = self.allowed_loss.filter(|allowed| *allowed < self.loss).map(|allowed| 1.0 - allowed / self.loss);
        let weight = match cause.cause {
            _ if !cause.is_ordinary => 1.0,
            Cause::NodeMonitorGracePeriod | Cause::NodeEvictionRate | Cause::ControllerRate => MANAGED_WEIGHT,
            _ => ORDINARY_WEIGHT,
        };
        (cause.share * weight).min(excess.unwrap_or(1.0))
    }
}
