//! Finds the time of each action, from the record of an experiment or else from `startAfter` and the durations.
//!
//! In the output of `get-experiment`, a failed action counts until it failed, with a warning.

use super::document::{Action, Experiment, value_of};
use super::findings::Findings;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SimDuration;
use sim_kernel::duration_text::parse_compact_duration;

/// The simulated time of the first action. The time before it is the warm-up and a baseline without faults.
pub(super) const FIRST_ACTION_TIME: SimDuration = SimDuration::from_mins(5);
/// The longest duration that FIS accepts for an action.
const ACTION_DURATION_MAX: SimDuration = SimDuration::from_mins(12 * 60);

/// The parameters that say how long an action takes. An action without one is assumed to complete immediately.
const DURATION_PARAMETERS: [&str; 4] =
    ["duration", "startInstancesAfterDuration", "durationBeforeInterruption", "maxDuration"];

/// The simulated times at which an action starts and completes.
#[derive(Clone, Copy)]
pub(super) struct ActionTimes {
    pub start: SimDuration,
    pub end: SimDuration,
    ending: EffectEnd,
}

/// What ends the effect of an action.
#[derive(Clone, Copy)]
enum EffectEnd {
    Planned,
    Recorded,
    /// An SSM document has its own timer, so its effect can end before the recorded end of the action.
    EarlierOfBoth,
}

impl ActionTimes {
    /// Returns the actual duration of an effect. `planned` is the duration in the action's parameters.
    pub fn effect_duration(self, planned: SimDuration) -> SimDuration {
        let recorded = (self.end - self.start).max(SimDuration::from_secs(1));
        match self.ending {
            EffectEnd::Planned => planned,
            EffectEnd::Recorded => recorded,
            EffectEnd::EarlierOfBoth => recorded.min(planned),
        }
    }
}

/// Parses an ISO 8601 duration in the range that FIS accepts.
pub(super) fn parse_action_duration(text: &str) -> Option<SimDuration> {
    let range = SimDuration::from_secs(1)..=ACTION_DURATION_MAX;
    parse_compact_duration(text).filter(|duration| text.starts_with("PT") && range.contains(duration))
}

/// Returns the start and end of each action, or `None` for an action that did not run. Rejects a cycle of `startAfter`.
pub(super) fn action_times(experiment: &Experiment, findings: &Findings<'_>) -> Vec<Option<ActionTimes>> {
    let actions = &experiment.actions;
    let mut slots: Vec<Option<ActionTimes>> = vec![None; actions.len()];
    let end_of = |slots: &[Option<ActionTimes>], name: &str| {
        Some(slots[actions.iter().position(|action| action.name.value == name)?]?.end)
    };
    let ready_time = |slots: &[Option<ActionTimes>], action: &Action| {
        action.start_after.iter().try_fold(FIRST_ACTION_TIME, |time, name| Some(time.max(end_of(slots, &name.value)?)))
    };
    while let Some((index, ready)) = (0..actions.len())
        .filter(|index| slots[*index].is_none())
        .find_map(|index| Some((index, ready_time(&slots, &actions[index])?)))
    {
        slots[index] = Some(times_of(&actions[index], ready, experiment.first_start_unix_s()));
    }
    let blocked = actions.iter().zip(&slots).filter(|(_, slot)| slot.is_none()).map(|(action, _)| &action.name);
    let blocked: Vec<_> = blocked.collect();
    if let Some(first) = blocked.first() {
        let names: Vec<&str> = blocked.iter().map(|name| name.value.as_str()).collect();
        findings.reject(first, format!("startAfter forms a cycle, so these actions never start: {}", names.join(", ")));
    }
    let if_run =
        |(action, slot): (&Action, Option<ActionTimes>)| slot.filter(|_| check_has_run(experiment, action, findings));
    actions.iter().zip(slots).map(if_run).collect()
}

/// Returns the start and end of an action. `ready` is the time at which the actions in `startAfter` have completed.
fn times_of(action: &Action, ready: SimDuration, first_start_unix_s: Option<i64>) -> ActionTimes {
    let simulated = |unix_s: Option<i64>| {
        Some(FIRST_ACTION_TIME + SimDuration::from_secs(u64::try_from(unix_s? - first_start_unix_s?).ok()?))
    };
    let start = simulated(action.recorded.start_unix_s);
    if let Some((start, end)) = start.zip(simulated(action.recorded.end_unix_s)) {
        let ending =
            if action.id.value.starts_with("aws:ssm:") { EffectEnd::EarlierOfBoth } else { EffectEnd::Recorded };
        return ActionTimes { start, end, ending };
    }
    let length = DURATION_PARAMETERS.iter().find_map(|key| value_of(&action.parameters, key));
    let length = length.and_then(|length| parse_action_duration(&length.value)).unwrap_or_default();
    let start = start.unwrap_or(ready);
    ActionTimes { start, end: start + length, ending: EffectEnd::Planned }
}

/// Returns whether an action ran or is still to run. Warns about an action that did not complete.
fn check_has_run(experiment: &Experiment, action: &Action, findings: &Findings<'_>) -> bool {
    let Some(status) = &action.recorded.status else { return true };
    let (name, has_started) = (&action.name.value, action.recorded.start_unix_s.is_some());
    let has_run = match status.value.as_str() {
        "skipped" | "cancelled" => false,
        "pending" => !experiment.has_ended,
        "failed" | "stopped" => has_started,
        _ => true,
    };
    if !has_run {
        findings.warn(
            DiagnosticKind::RunSetup,
            status,
            format!("{name} is not simulated, because its recorded status is {}", status.value),
        );
    } else if status.value == "failed" {
        let text = format!(
            "{name} failed, and is assumed to have had its full effect until then; if it had none, add --set fis.skip={name}"
        );
        findings.warn(DiagnosticKind::Assumption, status, text);
    }
    has_run
}
