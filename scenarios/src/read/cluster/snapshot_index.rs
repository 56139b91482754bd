//! Reads the index file that `ekssim snapshot` writes. The index lists the resources that could not be collected.

use super::Object;
use crate::tables::diagnostics::{Diagnostics, Message};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

/// The resources without which workloads, their paths or what blocks them would be missing unnoticed.
const JUDGED_RESOURCES: [&str; 8] = [
    "services",
    "deployments",
    "statefulsets",
    "daemonsets",
    "cronjobs",
    "poddisruptionbudgets",
    "ingresses",
    "httproutes",
];

/// Imports the index of a snapshot. Returns false for any other object.
pub(super) fn import_index(object: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
    if object.text(&["apiVersion"]) != Some("ekssim/v1") {
        return false;
    }
    let remark = |text| Message { line: object.line(), subject: "snapshot".to_owned(), text };
    // The importer does not need `files`. It reads the field only so that the field is not reported as ignored. The
    // list is meant for `ekssim snapshot`, which uses it when it writes to the same directory again.
    object.text_list(&["files"]);
    let mut by_reason: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for missing in object.items(&["missing"]) {
        let reason = missing.text(&["reason"]).unwrap_or("unknown reason");
        by_reason.entry(reason).or_default().extend(missing.text(&["what"]));
    }
    if !by_reason.is_empty() {
        let parts: Vec<String> =
            by_reason.iter().map(|(reason, what)| format!("{} ({reason})", what.join(", "))).collect();
        let Message { line, subject, text } = remark(format!("could not collect {}", parts.join("; ")));
        let lacks_judged = by_reason.values().flatten().any(|what| JUDGED_RESOURCES.contains(what));
        let kind = if lacks_judged { DiagnosticKind::UnreadObject } else { DiagnosticKind::MissingInput };
        diagnostics.warn(kind, line, subject, text);
    }
    let not_measured = object.text_list(&["notMeasured"]);
    if !not_measured.is_empty() {
        diagnostics.applied_defaults.push(remark(format!("not measured: {}", not_measured.join(", "))));
    }
    let absent = object.text_list(&["notInstalled"]);
    if !absent.is_empty() {
        diagnostics
            .applied_defaults
            .push(remark(format!("the cluster does not have these resource types: {}", absent.join(", "))));
    }
    true
}
