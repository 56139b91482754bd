//! Chooses the warm-up, which is the initial part of a run that the metrics exclude. The warm-up should not hide the
//! events under test: faults, changes, traffic spikes and ramps, and rates from a file.

use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Note, NoteKind};
use sim_eks::quantity::show_duration;
use sim_eks::{Model, Plan};
use sim_kernel::{SimDuration, SimTime};

const WARM_UP_KEY: &str = "warm_up";
const MAX_DEFAULT_WARM_UP: SimDuration = SimDuration::from_secs(300);

/// Returns the default warm-up and a note about it. [`adjust_for_early_events`] may shorten this warm-up later.
pub(super) fn default_for_duration(duration: SimDuration) -> (SimDuration, Diagnostic) {
    let tenth = (duration / 10).min(MAX_DEFAULT_WARM_UP);
    let text = format!("{} (a tenth of the duration, at most 5m)", show_duration(tenth));
    (tenth, Diagnostic::new(DiagnosticKind::AppliedDefault, "", WARM_UP_KEY, text))
}

/// Shortens a default warm-up to end before the first event. An explicit warm-up is kept, with a warning if it hides a
/// change in traffic. Hidden faults and cluster changes get their warning from the code that reads them.
pub(super) fn adjust_for_early_events(file: &Fields, model: &mut Model, first_step: Option<SimTime>, errors: &Errors) {
    let traffic = traffic_changes(file, model);
    let end = SimTime::ZERO + model.warm_up;
    if !file.has(WARM_UP_KEY) {
        let jobs = model.deployments.iter().filter_map(|workload| Some(workload.control.job.as_ref()?.created));
        let steps = first_step.into_iter().chain(jobs.filter(|created| *created > SimTime::ZERO));
        let first = steps.chain(traffic.iter().map(|(at, _)| *at)).min();
        // End the warm-up halfway to the first event. The metrics then include some normal operation before the event,
        // as well as the requests that are in flight when the event occurs.
        if let Some(first) = first.filter(|first| *first <= end) {
            model.warm_up = (first - SimTime::ZERO) / 2;
            for note in model.diagnostics.iter_mut().filter(|note| note.object == WARM_UP_KEY) {
                note.text = describe_shortened(model.plan.warm_up);
            }
        }
        return;
    }
    let hidden: Vec<String> =
        traffic.into_iter().filter(|(at, _)| *at < end).map(|(_, description)| description).collect();
    if !hidden.is_empty() {
        let text =
            format!("metrics exclude the first {}, which hides {}", show_duration(model.warm_up), hidden.join(" and "));
        let place = errors.format_position(file.line_of(WARM_UP_KEY));
        model.diagnostics.push(Diagnostic::new(DiagnosticKind::RunSetup, place, WARM_UP_KEY, text));
    }
}

/// Returns the start time and a description of each spike, ramp and rates file.
fn traffic_changes(file: &Fields, plan: &Plan) -> Vec<(SimTime, String)> {
    let change = |fields: &Fields| {
        let name = fields.text("name")?;
        if fields.has("file") {
            return Some((SimTime::ZERO, format!("the start of the recorded rates of {}", quoted(name))));
        }
        let (at, _) = plan.traffic.sources.iter().find(|source| source.name == *name)?.surge?;
        Some((at, format!("the start of the {} of {}", fields.text("shape")?, quoted(name))))
    };
    file.tables("traffic").into_iter().flatten().filter_map(change).collect()
}

fn is_default_warm_up_note(note: &Note) -> bool {
    note.kind == NoteKind::Filled && note.field == WARM_UP_KEY
}

fn shorten(plan: &mut Plan, warm_up: SimDuration) {
    plan.warm_up = warm_up;
    for note in plan.notes.iter_mut().filter(|note| is_default_warm_up_note(note)) {
        note.text = describe_shortened(warm_up);
    }
}

fn describe_shortened(warm_up: SimDuration) -> String {
    format!("{}, shortened so that it hides no fault, change, spike, ramp or recorded rate", show_duration(warm_up))
}

/// Gives all plans in a comparison the same warm-up, namely the shortest one. Does nothing if any plan sets its warm-up
/// explicitly.
pub fn share_default_warm_up<'p>(plans: impl IntoIterator<Item = &'p mut Plan>) {
    let plans: Vec<&mut Plan> = plans.into_iter().collect();
    let are_defaults = plans.iter().all(|plan| plan.notes.iter().any(is_default_warm_up_note));
    if let Some(shortest) = plans.iter().map(|plan| plan.warm_up).min().filter(|_| are_defaults) {
        plans.into_iter().filter(|plan| plan.warm_up > shortest).for_each(|plan| shorten(plan, shortest));
    }
}
