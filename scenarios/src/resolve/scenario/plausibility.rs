//! Reports the quantities of a scenario that are valid, but probably have the wrong unit.

use crate::tables::fields::{Errors, Fields};
use crate::tables::format::NORMAL_OPERATION;
use crate::text::typed_quantity::{MemoryRole, check_latency_target, check_memory};
use sim_eks::objects::Diagnostic;

/// The lists whose entries describe pods, with the kind of object that an entry is by default.
const WORKLOAD_LISTS: [(&str, &str); 3] =
    [("deployments", "Deployment"), ("jobs", "Job"), ("daemon_sets", "DaemonSet")];

pub(super) fn check(file: &Fields, notes: &mut Vec<Diagnostic>, errors: &Errors) {
    for (key, table) in file.subtables() {
        match WORKLOAD_LISTS.iter().find(|(list, _)| *list == key) {
            Some((_, kind)) => check_memory_in(table, Some((*kind, table)), notes, errors),
            // Each variant is checked when it is resolved.
            None if key == "variants" => {}
            None => check_memory_in(table, None, notes, errors),
        }
    }
    let mut targets = Vec::new();
    if let Some(table) = file.table(NORMAL_OPERATION) {
        for key in ["p50", "p95", "p99"] {
            targets.extend(table.text(key).map(|text| (table.line_of(key), table.key_path(key), text)));
        }
    }
    for objective in file.leaves("objectives").into_iter().flatten() {
        // A pod can wait for the scheduler for hours, unlike a request for its response.
        if objective.path.contains("latency.p") && !objective.path.starts_with("scheduler.") {
            targets.push((objective.line, format!("objectives.{}", objective.path), &objective.text));
        }
    }
    for (line, field, text) in targets {
        let bound = text.split_once(" in ").map_or(text.as_str(), |(bound, _)| bound);
        if let Some((kind, problem)) = check_latency_target(bound.trim_start_matches([' ', '<', '='])) {
            notes.push(Diagnostic::new(kind, errors.format_position(line), field, problem));
        }
    }
}

/// `workload` has the default kind and the table of the workload that `table` is part of.
fn check_memory_in(table: &Fields, workload: Option<(&str, &Fields)>, notes: &mut Vec<Diagnostic>, errors: &Errors) {
    for (key, text) in table.tiny_memory() {
        let role = match (workload, *key) {
            (Some(_), "memory") => MemoryRole::Request,
            (Some(_), "memory_limit") => MemoryRole::Limit,
            _ => MemoryRole::Other,
        };
        let Some((kind, problem)) = check_memory(text, role) else { continue };
        let note = Diagnostic::new(kind, errors.format_position(table.line_of(key)), table.key_path(key), problem);
        notes.push(match workload {
            Some((kind, workload)) => note.about(object_name(kind, workload)),
            None => note,
        });
    }
    for (_, subtable) in table.subtables() {
        check_memory_in(subtable, workload, notes, errors);
    }
}

/// Names a workload as the reader of manifests does, so that one name accepts the finding in either format.
fn object_name(default_kind: &str, workload: &Fields) -> String {
    let text = |key| workload.text(key).map(String::as_str);
    let (kind, name) = (text("kind").unwrap_or(default_kind), text("name").unwrap_or_default());
    match text("namespace") {
        None | Some("default") => format!("{kind} {name}"),
        Some(namespace) => format!("{kind} {namespace}/{name}"),
    }
}
