//! Faults that [`crate::plan::Change`] has no variant for, and the schedule of all faults and changes.

use super::Objects;
use crate::plan::Plan;
use crate::quantity::show_duration;
use crate::spec::{Spec, StepSpec};
use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// A fault that a run treats like those in [`Plan::steps`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Fault {
    /// When it begins, from the start of the run.
    pub at: SimTime,
    /// How long it lasts; `None` is until the end of the run. A fault that happens at one moment ignores it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<SimDuration>,
    /// What fails.
    pub kind: FaultKind,
}

/// What fails in a [`Fault`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FaultKind {
    /// The dependency of this name fails over to its standby.
    DependencyFailover(String),
    /// The dependency of this name does not answer.
    DependencyDown(String),
}

/// A fault or change of a model, as reports list it.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ScheduledStep {
    /// When it begins, from the start of the run.
    pub at: SimTime,
    /// How long it lasts, if it has a planned end.
    pub lasts: Option<SimDuration>,
    /// Whether it is a fault, rather than a planned change.
    pub is_fault: bool,
    /// What happens, and for how long.
    pub description: String,
}

impl Fault {
    /// A fault that begins at `at`.
    pub fn new(at: SimTime, lasts: Option<SimDuration>, kind: FaultKind) -> Fault {
        Fault { at, lasts, kind }
    }

    /// Ends it at `now`. Returns whether it would have lasted longer.
    pub(crate) fn cut_short(&mut self, now: SimTime) -> bool {
        let lasted = now.saturating_since(self.at);
        let is_cut = !self.kind.is_momentary() && self.lasts.is_none_or(|lasts| lasts > lasted);
        if is_cut {
            self.lasts = Some(lasted);
        }
        is_cut
    }

    /// Returns the duration, or `None` for a fault that is instantaneous or permanent.
    pub(crate) fn duration(&self) -> Option<SimDuration> {
        self.lasts.filter(|_| !self.kind.is_momentary())
    }

    pub(crate) fn description(&self) -> String {
        let summary = self.kind.describe();
        match self.duration() {
            Some(duration) => format!("{summary} for {}", show_duration(duration)),
            None if self.kind.is_momentary() => summary,
            None => format!("{summary} permanently"),
        }
    }
}

impl FaultKind {
    /// What happens, without the duration.
    pub fn describe(&self) -> String {
        match self {
            FaultKind::DependencyFailover(name) => format!("dependency {name} fails over"),
            FaultKind::DependencyDown(name) => format!("dependency {name} is down"),
        }
    }

    fn is_momentary(&self) -> bool {
        matches!(self, FaultKind::DependencyFailover(_))
    }
}

impl Objects {
    /// The steps of a plan and the faults of these objects, in the order of their times.
    pub fn schedule(&self, plan: &Plan) -> Vec<ScheduledStep> {
        let steps = Spec::of_parts(plan, self).schedule().map(|step| ScheduledStep {
            at: step.at(),
            lasts: step.duration(),
            is_fault: step.is_fault(),
            description: step.description(),
        });
        let mut schedule: Vec<ScheduledStep> = steps.collect();
        schedule.sort_by_key(|step| step.at);
        schedule
    }

    /// The time of the first entry of [`Objects::schedule`].
    pub fn first_step(&self, plan: &Plan) -> Option<SimTime> {
        Spec::of_parts(plan, self).schedule().map(StepSpec::at).min()
    }
}
