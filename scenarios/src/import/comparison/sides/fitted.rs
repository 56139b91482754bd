//! Keeps what is fitted to shared measurements the same on both sides.
//!
//! The measurements are of the side before. Fitted to them again, a workload with fewer replicas or a lower CPU limit would get
//! more workers or shorter service times, until it performs as well as it was measured to.

use crate::import::comparison::edits::{self, Edit, Step};
use crate::import::comparison::trees::WORKLOADS;
use crate::imported::Imported;
use std::collections::BTreeSet;
use std::ops::Bound;

/// The keys that the fit keeps within a side's own bounds.
const BOUNDED: [&str; 2] = ["replicas", "memory_used"];

/// The differences within workloads that both sides have.
pub(super) fn of_workloads(before: &Imported, after: &Imported) -> Vec<Edit> {
    let mut edits = edits::between(&before.tables, &after.tables);
    // Operations and classes name calls, which a side may lack.
    let has_other_calls = edits.iter().any(|edit| edit.parts()[0] == "calls" && edit.added_or_removed().is_some());
    let is_own = |key: &str| BOUNDED.contains(&key) || has_other_calls && ["operations", "classes"].contains(&key);
    edits.retain(|edit| matches!(edit.parts()[..], [list, _, key, ..] if WORKLOADS.contains(&list) && !is_own(key)));
    edits
}

/// Undoes the differences that the sides have only with the measurements.
pub(super) fn undo(after: &mut Imported, with_measurements: &[Edit], without: &[Edit]) {
    let declared: BTreeSet<Vec<Step>> = without.iter().map(|edit| edit.path.clone()).collect();
    let is_declared = |path: &[Step]| {
        let next = declared.range::<[Step], _>((Bound::Included(path), Bound::Unbounded)).next();
        next.is_some_and(|next| next.starts_with(path))
            || (3..path.len()).any(|steps| declared.contains(&path[..steps]))
    };
    for edit in with_measurements.iter().filter(|edit| !is_declared(&edit.path)) {
        let mut values = edit.before.clone();
        // The side before has other files.
        values.iter_mut().for_each(|value| edits::relocate(value, &|_| edit.line));
        edits::put(&mut after.tables, &edit.path, &values);
    }
}
