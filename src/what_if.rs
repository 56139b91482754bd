//! Builds the models that `compare`, `sweep`, `size` and `benchmark` run, for the command and the library alike.

mod after_fix;
mod alternative;
mod axes;
mod benchmark;
mod comparison;
mod fleet;
mod sizes;

pub use alternative::{Alternatives, size_variants};
pub use axes::{Axis, combinations, sweep};
pub use benchmark::BenchmarkAlternatives;
pub use comparison::Comparison;
pub use sizes::sizing;

use crate::studies::Source;
use scenarios::InputErrors;
use sim_eks::quantity::show_duration;
use std::collections::BTreeSet;

/// Returns the settings of `source`, with a `duration` if one of the `variations` adds a fault or change that extends the
/// run. A duration that the user sets stays.
fn with_equal_durations(
    source: Source<'_>,
    scenario: &str,
    variations: &[Vec<String>],
) -> Result<Vec<String>, InputErrors> {
    let paths = || source.sets.iter().chain(variations.iter().flatten()).filter_map(|set| set.split('=').next());
    let adds_step = |path: &str| ["faults+", "changes+"].contains(&path) || path.ends_with(".kind");
    let mut durations = BTreeSet::new();
    if paths().any(adds_step) && !paths().any(|path| path.trim() == "duration") {
        for sets in variations {
            durations.insert(source.model_variation(scenario, sets)?.duration);
        }
    }
    let longest = durations.last().filter(|_| durations.len() > 1).map(|it| format!("duration={}", show_duration(*it)));
    Ok(source.sets.iter().cloned().chain(longest).collect())
}
