//! Supports `zone = "every"` in a fault or change. The scenario is then run once per zone, and each run targets a
//! different zone.

use super::LocatedStep;
use super::cross_validation::reject_overlapping_faults;
use crate::tables::fields::{Errors, Fields};
use sim_eks::plan::{Cluster, ZoneId};

/// Whether a fault or change is written with `zone = "every"`.
pub(super) fn has_every_zone_keyword(fields: &Fields) -> bool {
    fields.text("zone").is_some_and(|zone| zone.eq_ignore_ascii_case("every"))
}

/// Returns the zone that a step with `zone = "every"` targets in the first run. Further runs target the other zones.
pub(super) fn first_zone(cluster: &Cluster) -> ZoneId {
    ZoneId(cluster.zones.iter().position(|zone| zone.in_cluster).unwrap_or(0) as u8)
}

/// Checks for overlapping faults once per zone. In each check, the faults with `zone = "every"` target that zone, so
/// they can collide with a fault that names the zone explicitly.
pub(super) fn reject_overlaps_per_zone(steps: &[LocatedStep], cluster: &Cluster, errors: &mut Errors) {
    if !steps.iter().any(|located| located.targets_every_zone) {
        return;
    }
    for zone in (0..cluster.zones.len() as u8).map(ZoneId) {
        let mut moved = steps.to_vec();
        for located in moved.iter_mut().filter(|located| located.targets_every_zone) {
            located.step.change = located.step.change.clone().exchanged(first_zone(cluster), zone);
        }
        if errors.is_empty() {
            reject_overlapping_faults(&moved, errors);
        }
    }
}
