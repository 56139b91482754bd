//! `ekssim sweep SCENARIO PATH=VALUES...`: what becomes of a cluster as something changes.

use super::asker::Asker;
use super::axes::{Axis, choices};
use super::studying::carry_out;
use crate::arguments::Sweep;
use crate::exit::{Ended, Failure};
use ekssim::Runs;
use ekssim::studies::{self, Cell};
use std::sync::Arc;

/// Combinations that are run, at most.
const CELLS_MAX: usize = 1_000;

/// Runs a scenario with each combination of some values.
///
/// # Errors
/// If the input is wrong, a signal came, or stdout cannot be written.
pub fn sweep(arguments: &Sweep) -> Result<Ended, Failure> {
    let question = arguments.asked.of(&arguments.scenario);
    let asker = Asker::new(&question)?;
    let axes = arguments.paths.iter().map(|path| Axis::parse(path)).collect::<Result<Vec<_>, _>>()?;
    let count = axes.iter().fold(1_usize, |count, axis| count.saturating_mul(axis.values.len()));
    if count > CELLS_MAX {
        return Err(Failure::Usage(format!("{count} combinations are too many; {CELLS_MAX} are allowed")));
    }
    let base = asker.with(&[])?;
    let mut cells = Vec::new();
    for settings in choices(&axes) {
        let sets: Vec<String> = settings.iter().map(|(path, value)| format!("{path}={value}")).collect();
        let mut plan = asker.variation(&base, &sets)?;
        plan.variants.clear();
        cells.push(Cell { name: sets.join(" "), settings, plan: Arc::new(plan) });
    }
    let plans: Vec<_> = cells.iter().map(|cell| Arc::clone(&cell.plan)).collect();
    let asked = studies::Sweep { title: base.title, cells, measures: arguments.measures.clone() };
    carry_out(&arguments.asked, Runs::UntilDecided { limit: None }, &plans, |study| studies::sweep(&asked, study))
}
