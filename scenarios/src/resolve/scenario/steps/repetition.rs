//! Expands a fault or change with the keys `repeat` and `every` into its individual occurrences.

use crate::resolve::scenario::traffic::values::{MONTH, SECOND, read_duration_in_range, reject};
use crate::tables::fields::{Errors, Fields};
use sim_eks::quantity::show_duration;
use sim_kernel::{SimDuration, SimTime};

/// The maximum number of faults and changes, counting each repetition. The limit is needed because the check for
/// overlapping faults takes quadratic time.
const STEPS_MAX: u64 = 10_000;

/// Returns the start time of each repetition of a fault or change. `step_count` is the number of faults and changes
/// that were read before this one.
pub(super) fn start_times(
    fields: &Fields,
    first: Option<SimTime>,
    duration: SimDuration,
    step_count: usize,
    errors: &mut Errors,
) -> Vec<SimTime> {
    match (fields.has("repeat"), fields.has("every")) {
        (true, false) => {
            reject(fields, "every", "missing required key; repeat requires the interval between repetitions", errors)
        }
        (false, true) => {
            reject(fields, "repeat", "missing required key; every requires the total number of occurrences", errors)
        }
        _ => {}
    }
    let every = read_duration_in_range(fields, "every", SECOND..=MONTH, errors);
    let (Some(first), Some(&times), Some(every)) = (first, fields.count("repeat"), every) else {
        return first.into_iter().collect();
    };
    let max_occurrences = (duration.as_nanos() - first.as_nanos()).div_ceil(every.as_nanos());
    let problem = if times > max_occurrences {
        format!(
            "the run ends at {}, which leaves time for only {max_occurrences} of the {times} occurrences",
            show_duration(duration)
        )
    } else if step_count as u64 + times > STEPS_MAX {
        format!("the scenario would have more than {STEPS_MAX} faults and changes")
    } else {
        return (0..times).map(|time| first + every * time).collect();
    };
    reject(fields, "repeat", problem, errors);
    Vec::new()
}
