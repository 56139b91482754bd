//! Resolves the start time of each step (a fault or change). A step gives either an absolute time (`at`) or the name of
//! the step that it follows (`after`).

use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use sim_kernel::SimDuration;

/// The progress in computing the start time of one fault or change.
#[derive(Clone, Copy)]
enum VisitState {
    Unvisited,
    /// The step is on the chain of `after` references that is being followed. Reaching it again means that there is a
    /// cycle.
    Visiting,
    Resolved(Option<SimDuration>),
}

/// Returns the start time of each fault or change, measured from the start of the run. An entry is `None` if its time
/// is invalid, in which case an error has been reported.
pub(crate) fn resolve(steps: &[&Fields], errors: &mut Errors) -> Vec<Option<SimDuration>> {
    reject_duplicate_names(steps, errors);
    let mut times = vec![VisitState::Unvisited; steps.len()];
    (0..steps.len()).map(|index| resolve_start_time(index, steps, &mut times, errors)).collect()
}

fn reject_duplicate_names(steps: &[&Fields], errors: &mut Errors) {
    for (index, step) in steps.iter().enumerate() {
        let Some(name) = step.text("name") else { continue };
        if let Some(first) = steps[..index].iter().find(|other| other.text("name") == Some(name)) {
            let problem = format!(
                "duplicate name {}, already used by {} on line {}",
                quoted(name),
                first.path,
                first.line.number
            );
            errors.add(step.line_of("name"), step.key_path("name"), problem);
        }
    }
}

/// Returns the start time of the step at `index`. Follows the `after` references until a step with a known time is
/// reached, and stores the time of every visited step in `times`.
fn resolve_start_time(
    index: usize,
    steps: &[&Fields],
    times: &mut [VisitState],
    errors: &mut Errors,
) -> Option<SimDuration> {
    let mut chain = Vec::new();
    let mut current = index;
    let mut time = loop {
        match times[current] {
            VisitState::Resolved(time) => break time,
            VisitState::Visiting => {
                reject(steps[current], "after", "the `after` references form a cycle".to_owned(), errors);
                break None;
            }
            VisitState::Unvisited => times[current] = VisitState::Visiting,
        }
        chain.push(current);
        match read_start(steps[current], steps, errors) {
            StartTimeSpec::At(time) => break time,
            StartTimeSpec::After(other) => current = other,
        }
    };
    let is_relative = |step: &Fields| step.has("after");
    while let Some(step) = chain.pop() {
        if is_relative(steps[step]) {
            time = time.and_then(|time| add_wait_delay(time, steps[step], errors));
        }
        times[step] = VisitState::Resolved(time);
    }
    match times[index] {
        VisitState::Resolved(time) => time,
        _ => None,
    }
}

fn add_wait_delay(time: SimDuration, step: &Fields, errors: &mut Errors) -> Option<SimDuration> {
    let wait = step.duration("wait").map_or(0, |wait| wait.as_nanos());
    let sum = time.as_nanos().checked_add(wait).map(SimDuration::from_nanos);
    if sum.is_none() {
        reject(step, "wait", "the delay is too long".to_owned(), errors);
    }
    sum
}

/// The start of a fault or change, as the scenario gives it: an absolute time, or the index of the step that `after`
/// names.
enum StartTimeSpec {
    At(Option<SimDuration>),
    After(usize),
}

fn read_start(step: &Fields, steps: &[&Fields], errors: &mut Errors) -> StartTimeSpec {
    if step.has("at") && step.has("after") {
        reject(step, "after", "cannot be set together with `at`".to_owned(), errors);
        return StartTimeSpec::At(None);
    }
    if step.has("wait") && !step.has("after") {
        reject(step, "wait", "requires `after`".to_owned(), errors);
    }
    let Some(name) = step.text("after") else {
        if !step.has("at") && !step.is_invalid("after") {
            let problem =
                "missing start time; set `at`, or set `after` to the name of another fault or change".to_owned();
            errors.add(step.line, step.key_path("at"), problem);
        }
        return StartTimeSpec::At(step.duration("at").copied());
    };
    let names = || steps.iter().filter_map(|step| step.text("name")).map(String::as_str);
    match steps.iter().position(|other| other.text("name") == Some(name)) {
        Some(other) => StartTimeSpec::After(other),
        None if names().next().is_none() => {
            reject(step, "after", format!("unknown name {}; no fault or change has a name", quoted(name)), errors);
            StartTimeSpec::At(None)
        }
        None => {
            reject(step, "after", unknown_name_message(name, names()), errors);
            StartTimeSpec::At(None)
        }
    }
}

fn reject(step: &Fields, key: &str, problem: String, errors: &mut Errors) {
    errors.add(step.line_of(key), step.key_path(key), problem);
}
