//! Reads an experiment of AWS Fault Injection Service (FIS) as a scenario.
//!
//! `document` parses a template or a recorded experiment. `schedule` finds the time of each action, `targets`
//! finds its resources in the user's cluster, and `actions` converts it to faults. The result is the same tables that
//! a scenario file would have, with the lines of the experiment.
//!
//! Source: the AWS FIS User Guide, pages "Actions reference", "Targets" and "Use Systems Manager SSM documents".

mod actions;
mod document;
mod example;
mod findings;
mod label_selector;
mod schedule;
mod settings;
mod targets;

use crate::tables::resource_ids::ResourceIds;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line};
use crate::text::problem::InputErrors;
use actions::Step;
pub(crate) use document::Experiment;
use document::{Action, Text};
use findings::Findings;
use schedule::{ActionTimes, FIRST_ACTION_TIME};
use settings::Settings;
pub(crate) use settings::is_setting;
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::quantity::show_duration;
use sim_kernel::{SimDuration, SimTime};
use std::path::Path;

/// The time for which the run continues after the last action. It covers the 5 minutes after which pods are evicted
/// from an unreachable node, and the replacement of that node.
const RECOVERY_PERIOD: SimDuration = SimDuration::from_mins(20);

/// The relation between the wall clock of a recorded experiment and simulated time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExperimentClock {
    /// The wall-clock time of the start of the run, in seconds since 1970.
    pub run_start_unix_s: i64,
    /// The simulated time at which the first action starts.
    pub first_action: SimTime,
}

/// Returns the clock of the experiment in a file, or `None` if the file records no start time, as in a template.
///
/// # Errors
/// Fails if the file is not a valid experiment.
pub fn experiment_clock(path: &Path) -> Result<Option<ExperimentClock>, InputErrors> {
    let lead_s = FIRST_ACTION_TIME.as_secs_f64() as i64;
    Ok(Experiment::read(path)?.first_start_unix_s().map(|start| ExperimentClock {
        run_start_unix_s: start - lead_s,
        first_action: SimTime::ZERO + FIRST_ACTION_TIME,
    }))
}

/// Returns whether a file has the actions of an FIS experiment. The file need not be valid.
pub fn is_experiment_file(path: &Path) -> bool {
    let has_action = |text: String| text.contains("actionId") || text.contains(document::CLOUDFORMATION_TYPE);
    document::read_text(path).is_ok_and(has_action)
}

/// The parts of the model that the user's files provide. Missing parts are taken from a built-in example.
#[derive(Clone, Copy)]
pub(crate) struct UserInput {
    pub has_cluster: bool,
    pub has_workloads: bool,
}

/// Everything that the conversion of an action reads, and the errors and warnings so far.
struct Context<'a> {
    experiment: &'a Experiment,
    /// The user's cluster and workloads, without faults.
    model: &'a Model,
    ids: &'a ResourceIds,
    input: UserInput,
    settings: Settings,
    findings: Findings<'a>,
}

impl Experiment {
    /// Returns a scenario without faults. Loading it gives the model in which [`Self::to_scenario`] finds targets.
    pub(crate) fn idle_scenario(&self, input: UserInput) -> Item {
        let mut table = example::base_scenario(self, input);
        table.set_text("duration", Line::default(), show_duration(SimDuration::from_mins(60)));
        table.into()
    }

    /// Converts the experiment to scenario tables, and returns them with the warnings. `sets` are the `--set` arguments.
    pub(crate) fn to_scenario(
        &self,
        model: &Model,
        ids: &ResourceIds,
        input: UserInput,
        sets: &[String],
    ) -> Result<(Item, Vec<Diagnostic>), InputErrors> {
        let findings = Findings::new(&self.path);
        let context = Context { experiment: self, model, ids, input, settings: Settings::read(sets, self)?, findings };
        example::warn_about_examples(input, &context.findings);
        let slots = schedule::action_times(self, &context.findings);
        let mut steps: Vec<ScheduledStep<'_>> = Vec::new();
        for (action, slot) in self.actions.iter().zip(&slots) {
            if let Some(slot) = slot {
                add_steps(&context, action, *slot, &mut steps);
            }
        }
        if let Some(alarm) = self.alarm.as_ref().filter(|_| !self.has_ended) {
            let text = "CloudWatch alarms are not evaluated, so the simulated experiment never stops early";
            context.findings.warn(DiagnosticKind::Approximation, alarm, text);
        }
        if steps.is_empty() && !context.findings.has_errors() {
            context.findings.reject_experiment_without_faults();
        }
        let notes = context.findings.finish()?;
        let ends = slots.iter().flatten().map(|slot| slot.end).chain(steps.iter().map(ScheduledStep::end));
        let duration = ends.max().unwrap_or(FIRST_ACTION_TIME) + RECOVERY_PERIOD;
        let mut table = example::base_scenario(self, input);
        table.set_text("duration", Line::default(), show_duration(duration));
        for (list, is_change) in [("faults", false), ("changes", true)] {
            let listed = steps.iter().filter(|scheduled| scheduled.step.is_change() == is_change);
            table.set_table_list(list, Line::default(), listed.map(ScheduledStep::to_table));
        }
        Ok((table.into(), notes))
    }
}

/// A fault or change with its start time.
struct ScheduledStep<'a> {
    /// The name of the action, followed by a number if the action has several steps.
    name: String,
    action: &'a Text,
    at: SimDuration,
    step: Step,
}

impl ScheduledStep<'_> {
    fn end(&self) -> SimDuration {
        self.at + self.step.duration.unwrap_or_default()
    }

    fn to_table(&self) -> Table {
        let line = Line::from(self.action.line);
        let mut table = Table::new(line);
        table.set_text("name", line, &self.name).set_text("kind", line, self.step.kind);
        for (key, value) in &self.step.keys {
            match value.parse() {
                Ok(count) if *key == "count" => table.set_integer(key, line, count),
                _ => table.set_text(key, line, value),
            };
        }
        table.set_text("at", line, show_duration(self.at));
        if let Some(duration) = self.step.duration {
            table.set_text("duration", line, show_duration(duration));
        }
        table
    }
}

/// Appends the steps of an action, unless the user skips the action.
fn add_steps<'a>(context: &Context<'_>, action: &'a Action, slot: ActionTimes, steps: &mut Vec<ScheduledStep<'a>>) {
    let name = &action.name.value;
    if context.settings.skipped_actions.contains(name) {
        let text = format!("{name} ({}) is not simulated, because of fis.skip", action.id.value);
        return context.findings.warn(DiagnosticKind::RunSetup, &action.name, text);
    }
    for (index, mut step) in actions::convert(context, action).into_iter().enumerate() {
        step.duration = step.duration.map(|planned| slot.effect_duration(planned));
        let is_repeated = |other: &ScheduledStep<'_>| other.at == slot.start && other.step == step;
        if !(step.is_idempotent() && steps.iter().any(is_repeated)) {
            let name = findings::redact(&if index == 0 { name.clone() } else { format!("{name}#{}", index + 1) });
            steps.push(ScheduledStep { name, action: &action.name, at: slot.start, step });
        }
    }
}
