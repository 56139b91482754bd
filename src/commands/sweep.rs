//! `ekssim sweep SCENARIO PATH=VALUES...`: how a cluster responds as something changes.

use super::asker::Asker;
use super::axes::{Axis, check_objectives, combinations, sets};
use super::measured::Measures;
use super::studying::inquire;
use crate::arguments::Sweep;
use crate::exit::{Ended, Failure};
use ekssim::studies::{self, Combination};
use std::sync::Arc;

/// Runs a scenario with each combination of some values.
///
/// # Errors
/// If the input is wrong, a signal came, or the system fails.
pub fn sweep(arguments: &Sweep) -> Result<Ended, Failure> {
    let axes = arguments.paths.iter().map(|path| Axis::parse(path)).collect::<Result<Vec<_>, _>>()?;
    let question = arguments.asked.of(&arguments.scenario);
    let asker = Asker::new(&question)?;
    let resolved = combinations(&axes)?.into_iter().map(|settings| {
        let sets = sets(&settings);
        Ok(Combination { name: sets.join(" "), settings, plan: Arc::new(asker.variation(&sets)?) })
    });
    let combinations = resolved.collect::<Result<Vec<_>, Failure>>()?;
    check_objectives(combinations.iter())?;
    let last = &combinations.last().expect("every axis has a value").plan;
    if !arguments.measures.is_empty() {
        let known = Measures::of(last)?;
        arguments.measures.iter().try_for_each(|name| known.named(name).map(drop))?;
    }
    inquire(
        &arguments.asked,
        &studies::Sweep { title: last.title.clone(), measures: arguments.measures.clone(), combinations },
    )
}
