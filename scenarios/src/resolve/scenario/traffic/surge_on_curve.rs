//! Lets the spike or ramp of a built-in scenario start from the peak of the user's daily curve.
//!
//! A traffic source has one shape. A built-in scenario asks about the worst time, so the curve gives way to its peak.

use super::note_assumption;
use super::values::{parse_peak_rate, parse_rate};
use crate::tables::set_overrides::{KeyOverride, has_entry_name};
use crate::tables::tree::{Item, Node};
use sim_eks::objects::Diagnostic;
use std::borrow::Cow;

/// Replaces each daily curve in the `user`'s tables by its peak rate, if `scenario` gives that source a spike or ramp.
/// The `sets` of that source's rate and peak describe the curve and not the surge, so they are applied here and removed.
pub(crate) fn hold_curves_at_peak(
    scenario: &Item,
    user: &mut Cow<'_, Item>,
    sets: &mut Vec<KeyOverride>,
    notes: &mut Vec<Diagnostic>,
) {
    let mut sources = user.list("traffic").unwrap_or_default().to_vec();
    let mut is_changed = false;
    for source in &mut sources {
        let Some(name) = source.text("name").map(str::to_owned) else { continue };
        // Reading the source reports an invalid curve.
        let Some(peak) = peak_of_daily_curve(source, sets).filter(|_| has_surge(scenario, &name)) else { continue };
        sets.retain(|set| !is_key_of(set, source, "rate") && !is_key_of(set, source, "peak"));
        for key in ["shape", "peak", "at", "period"] {
            source.remove(key);
        }
        source.set_node("rate", Node::Text(format!("{peak}/s")));
        note_assumption(notes, "traffic", format!("the rise in the load of {name} starts from the peak of its day"));
        is_changed = true;
    }
    if is_changed && let Some(list) = user.to_mut().get_mut("traffic") {
        list.node = Node::List(sources);
    }
}

fn has_surge(scenario: &Item, name: &str) -> bool {
    let mut sources = scenario.list("traffic").unwrap_or_default().iter();
    sources.any(|it| it.text("name") == Some(name) && matches!(it.text("shape"), Some("spike" | "ramp")))
}

/// Returns the highest rate of the source per second, if it follows a daily curve.
fn peak_of_daily_curve(source: &Item, sets: &[KeyOverride]) -> Option<f64> {
    if source.text("shape") != Some("daily") {
        return None;
    }
    let value_of = |key| {
        sets.iter().rfind(|set| is_key_of(set, source, key)).map(|set| set.value.trim_matches('"')).or(source.text(key))
    };
    let base = parse_rate(value_of("rate")?)?;
    Some(parse_peak_rate(value_of("peak")?, base)?.max(base))
}

fn is_key_of(set: &KeyOverride, source: &Item, key: &str) -> bool {
    matches!(&set.segments[..], [list, name, last] if list == "traffic" && has_entry_name(source, name) && last == key)
}
