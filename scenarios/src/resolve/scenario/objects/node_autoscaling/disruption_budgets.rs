//! Reads the disruption budgets of a NodePool, and computes when each scheduled budget is active during the run.

use super::warning_at_key;
use crate::resolve::scenario::cron::CronSchedule;
use crate::resolve::scenario::wall_clock::WallClock;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_eks::Model;
use sim_eks::objects::{DiagnosticKind, DisruptionReason, NodeBudget};
use sim_eks::plan::Amount;
use sim_eks::quantity::show_duration;
use sim_kernel::SimTime;
use sim_kernel::duration_text::parse_compact_duration;
use std::ops::Range;

/// Returns the disruption budgets of the NodePool `name`. For each budget with a schedule, adds a note that says when
/// the budget is active.
pub(super) fn read(
    name: &str,
    pool: &Fields,
    clock: &WallClock,
    model: &mut Model,
    errors: &mut Errors,
) -> Vec<NodeBudget> {
    let mut budgets = Vec::new();
    for fields in pool.tables("budgets").into_iter().flatten() {
        let (Some(nodes), reasons) =
            (read_max_disrupted_nodes(fields, errors), read_disruption_reasons(fields, errors))
        else {
            continue;
        };
        let mut budget = NodeBudget::new(nodes, reasons);
        if let Some(schedule) = fields.text("schedule") {
            let subject = format!("the disruption budget of NodePool {name} with the schedule {}", quoted(schedule));
            let Some((cron, length)) = schedule.rsplit_once(" for ") else {
                let text = format!("{subject} is ignored, because it has no duration such as \"for 8h\"");
                model.diagnostics.push(warning_at_key(
                    DiagnosticKind::RejectedSetting,
                    fields,
                    "schedule",
                    text,
                    errors,
                ));
                continue;
            };
            let Some((cron, length)) = CronSchedule::parse(cron).zip(parse_compact_duration(length)) else {
                let expected = r#"a cron schedule and a duration such as "0 9 * * mon-fri for 8h""#;
                let problem = format!("expected {expected}, found {}", quoted(schedule));
                errors.add(fields.line_of("schedule"), fields.key_path("schedule"), problem);
                continue;
            };
            let periods = cron.active_periods(clock, length, model.end());
            let (activity, start) = (describe_active_periods(&periods, model.end()), clock.format_start_time());
            let (kind, text) = match clock.has_default_start() {
                true => (
                    DiagnosticKind::Assumption,
                    format!(
                        "{subject} is {activity}, because the run is assumed to start at {start} (UTC). Try another \
                         time with --set 'start_time=Tue 14:30'"
                    ),
                ),
                false => (
                    DiagnosticKind::AppliedDefault,
                    format!("{subject} is {activity}, because the run starts at {start}"),
                ),
            };
            model.diagnostics.push(warning_at_key(kind, fields, "schedule", text, errors));
            budget.active = Some(periods);
        }
        budgets.push(budget);
    }
    budgets
}

/// Formats the active periods of a budget for a note, such as `active from 10m to 40m`. The run ends at `end`.
fn describe_active_periods(periods: &[Range<SimTime>], end: SimTime) -> String {
    let time = |at: SimTime| show_duration(at.since_start());
    match periods {
        [] => "inactive".to_owned(),
        [only] if only.start == SimTime::ZERO && only.end >= end => "active throughout".to_owned(),
        [only] => format!("active from {} to {}", time(only.start), time(only.end.min(end))),
        [first, ..] => {
            format!("active {} times, first from {} to {}", periods.len(), time(first.start), time(first.end))
        }
    }
}

fn read_max_disrupted_nodes(fields: &Fields, errors: &mut Errors) -> Option<Amount> {
    let text = fields.text("nodes")?;
    let nodes = match text.strip_suffix('%') {
        Some(percent) => {
            let percent = percent.parse::<u32>().ok().filter(|percent| *percent <= 100);
            percent.map(|percent| Amount::Share(f64::from(percent) / 100.0))
        }
        None => text.parse().ok().map(Amount::Pods),
    };
    if nodes.is_none() {
        let problem = format!("expected a number of nodes or a percentage up to 100%, found {}", quoted(text));
        errors.add(fields.line_of("nodes"), fields.key_path("nodes"), problem);
    }
    nodes
}

fn read_disruption_reasons(fields: &Fields, errors: &mut Errors) -> Vec<DisruptionReason> {
    let known = [
        ("Empty", DisruptionReason::Empty),
        ("Drifted", DisruptionReason::Drifted),
        ("Underutilized", DisruptionReason::Underutilized),
    ];
    let mut reasons = Vec::new();
    for item in fields.texts("reasons").into_iter().flatten() {
        match known.iter().find(|(name, _)| *name == item.text) {
            Some((_, reason)) => reasons.push(*reason),
            None => {
                let problem = unknown_name_message(&item.text, known.iter().map(|(name, _)| *name));
                errors.add(item.line, fields.key_path("reasons"), problem);
            }
        }
    }
    reasons
}
