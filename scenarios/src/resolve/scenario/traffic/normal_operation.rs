//! Turns `[normal_operation]` into objectives on the requests that no incident affects.

use super::super::objectives::parse_objective;
use crate::tables::fields::{Errors, Fields};
use crate::tables::format::NORMAL_OPERATION;
use crate::text::problem::{expected_found_message, quoted};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, SettingGroup};
use sim_eks::spec::Spec;

const LATENCY: &str = "a duration such as \"250ms\"";
/// Each key with the end of its metric's name, its comparison, and the value that it expects.
const TARGETS: [(&str, &str, char, &str); 4] = [
    ("p50", "latency.p50", '<', LATENCY),
    ("p95", "latency.p95", '<', LATENCY),
    ("p99", "latency.p99", '<', LATENCY),
    ("availability", "availability", '>', "a percentage such as \"99.9%\""),
];

/// Returns whether these targets, with the service limits, take the place of the default objective on requests.
pub(super) fn replaces_default_objective(file: &Fields, model: &Model) -> bool {
    let Some(targets) = file.table(NORMAL_OPERATION) else { return false };
    // Only `--set` has no line. It empties the table when it states all objectives.
    if targets.line.number == 0 && !has_any(targets) {
        return true;
    }
    if has_incident(file, model) { super::service_limits::are_enabled(file) } else { targets.has("availability") }
}

pub(super) fn add_objectives(file: &Fields, model: &mut Model, errors: &mut Errors) {
    let Some(targets) = file.table(NORMAL_OPERATION).filter(|it| has_any(it)) else { return };
    if !model.has_traffic() {
        let text = "not judged, because no traffic is stated; add [[traffic]] or use --traffic NAME=200/s";
        let place = errors.format_position(targets.line);
        let unread = Diagnostic::new(DiagnosticKind::UnreadObject, place, NORMAL_OPERATION, text);
        model.diagnostics.push(unread.concerning(SettingGroup::Traffic));
    }
    let phase = if has_incident(file, model) { ".before" } else { "" };
    let mut senders = vec!["traffic".to_owned()];
    // A busy source must not hide a slow one.
    if model.traffic.sources.len() > 1 {
        senders.extend(model.traffic.sources.iter().map(|source| format!("traffic.{}", source.name)));
    }
    for (key, quantity, sign, expected) in TARGETS {
        let Some(value) = targets.text(key) else { continue };
        let target = if value.starts_with(sign) { value.clone() } else { format!("{sign}= {value}") };
        for sender in &senders {
            let metric = format!("{sender}.{quantity}{phase}");
            let Ok(objective) = parse_objective(&metric, &target) else {
                errors.add(
                    targets.line_of(key),
                    targets.key_path(key),
                    expected_found_message(expected, quoted(value)),
                );
                break;
            };
            // An objective on the same metric stays, unless the target comes from a later file or from `--set`.
            let mut stated = file.leaves("objectives").into_iter().flatten();
            if model.has_traffic() && !stated.any(|it| it.path == metric && it.line.file >= targets.line_of(key).file) {
                model.objectives.retain(|it| it.measure != metric);
                model.objectives.push(objective);
            }
        }
    }
}

fn has_any(targets: &Fields) -> bool {
    TARGETS.iter().any(|(key, ..)| targets.has(key))
}

/// A spike is an incident if the scenario adds it to the user's files. Their own is part of normal operation.
fn has_incident(file: &Fields, model: &Model) -> bool {
    let is_added = |source: &Fields| source.has("at") && source.line_of("at").file == 0;
    Spec::of(model).steps().next().is_some()
        || file.line_of(NORMAL_OPERATION).file > 0 && super::tables(file, "traffic").iter().any(is_added)
}
