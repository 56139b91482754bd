//! Keeps calibrated workload settings, such as service times, equal before and after a change. These settings are
//! fitted to the traces and metrics in the shared files.
//!
//! The traces and metrics describe the cluster before the change. Suppose that the change reduces a workload's replicas
//! or CPU limit. If the new cluster were calibrated separately, that workload would get more workers or shorter service
//! times, so that it still matches the measured performance. That would hide the effect of the change.

use crate::compare::edits::{self, Edit, PathSegment};
use crate::compare::scenario_trees::WORKLOAD_LIST_KEYS;
use crate::tables::imported::Imported;
use sim_kernel::SortedSet;
use std::ops::Bound;

/// The workload keys whose calibrated values may differ before and after the change. Calibration clamps these values to
/// the workload's limits, which the change may alter.
const KEYS_ALLOWED_TO_DIFFER: [&str; 2] = ["replicas", "memory_used"];

/// Returns the differences within the workloads that exist both before and after the change.
pub(super) fn workload_edits(before: &Imported, after: &Imported) -> Vec<Edit> {
    let mut edits = edits::diff_trees(&before.tables, &after.tables);
    // A workload's `operations` and `classes` refer to entries of `calls` by name. If the change adds or removes a
    // call, the old values of these two keys must not be copied to the new workloads.
    let has_other_calls =
        edits.iter().any(|edit| edit.path_segments()[0] == "calls" && edit.added_or_removed_item_id().is_some());
    let may_differ = |key: &str| {
        KEYS_ALLOWED_TO_DIFFER.contains(&key) || has_other_calls && ["operations", "classes"].contains(&key)
    };
    edits.retain(
        |edit| matches!(edit.path_segments()[..], [list, _, key, ..] if WORKLOAD_LIST_KEYS.contains(&list) && !may_differ(key)),
    );
    edits
}

/// Reverts the differences in `after` that are caused only by calibration to traces and metrics. `calibrated_edits`
/// holds the differences between the calibrated imports, and `uncalibrated_edits` holds the differences between the uncalibrated
/// imports. An edit is reverted if it is only in `calibrated_edits`.
pub(super) fn revert_calibration_differences(
    after: &mut Imported,
    calibrated_edits: &[Edit],
    uncalibrated_edits: &[Edit],
) {
    let declared: SortedSet<Vec<PathSegment>> = uncalibrated_edits.iter().map(|edit| edit.path.clone()).collect();
    let is_declared = |path: &[PathSegment]| {
        let next = declared.range::<[PathSegment], _>((Bound::Included(path), Bound::Unbounded)).next();
        next.is_some_and(|next| next.starts_with(path))
            || (3..path.len()).any(|steps| declared.contains(&path[..steps]))
    };
    for edit in calibrated_edits.iter().filter(|edit| !is_declared(&edit.path)) {
        let mut values = edit.before.clone();
        // The source lines of the copied values refer to the old input files, so replace them with the line of the
        // edit.
        values.iter_mut().for_each(|value| crate::tables::tree::map_source_lines(value, &|_| edit.line));
        edits::set_at_path(&mut after.tables, &edit.path, &values);
    }
}
