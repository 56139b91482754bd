//! The state of a cluster's zonal shift (Amazon Application Recovery Controller). A zonal shift moves traffic and new
//! nodes away from one zone. A user starts a manual shift, and AWS starts an autoshift when a zone is impaired. A
//! manual shift takes precedence over an autoshift.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::Pod;
use crate::ids::{NodeId, PodId};
use crate::model::Model;
use crate::plan::ZoneId;
use crate::spec::Spec;

/// The zonal shift of a cluster.
#[derive(Clone, Debug, Default)]
pub struct ZonalShift {
    /// The latest timeline event about the shift, which later events cite as their cause.
    pub story: Cause,
    /// The zone of the manual shift, and the index of the scenario step that started it.
    manual_shift: Option<(ZoneId, u32)>,
    /// The zones that AWS considers impaired, in the order of detection. The autoshift is away from the first.
    detected_zones: Vec<ZoneId>,
    /// The zone of each active zone fault, and the index of the scenario step that started it.
    zone_faults: Vec<(ZoneId, u32)>,
    cordoned_nodes: Vec<NodeId>,
}

impl ZonalShift {
    /// Returns the zone that the cluster is shifted away from.
    pub fn away_from(&self) -> Option<ZoneId> {
        self.manual_shift.map(|(zone, _)| zone).or(self.detected_zones.first().copied())
    }

    /// Starts a manual shift. Returns false if another manual shift is active.
    pub fn start_manual_shift(&mut self, zone: ZoneId, step: u32) -> bool {
        let is_free = self.manual_shift.is_none();
        if is_free {
            self.manual_shift = Some((zone, step));
        }
        is_free
    }

    /// Ends the manual shift, if it was started by the scenario step with the index `step`.
    pub fn end_manual_shift(&mut self, step: u32) {
        self.manual_shift = self.manual_shift.filter(|(_, started_by)| *started_by != step);
    }

    /// Records that a fault impairs a zone.
    pub fn add_zone_fault(&mut self, zone: ZoneId, step: u32) {
        self.zone_faults.push((zone, step));
    }

    /// Records the end of the zone fault that was started by the scenario step with the index `step`.
    pub fn remove_zone_fault(&mut self, step: u32) {
        self.zone_faults.retain(|(_, started_by)| *started_by != step);
    }

    /// Starts an autoshift if `zone` is impaired and no autoshift is active. Ends the autoshift away from `zone` if the
    /// zone has recovered. A zone that is found impaired during another zone's autoshift gets its own when that ends.
    pub fn update_autoshift(&mut self, zone: ZoneId) {
        let is_impaired = self.zone_faults.iter().any(|(impaired, _)| *impaired == zone);
        if !is_impaired {
            self.detected_zones.retain(|detected| *detected != zone);
        } else if !self.detected_zones.contains(&zone) {
            self.detected_zones.push(zone);
        }
    }

    /// Records that the shift cordoned a node.
    pub fn record_cordon(&mut self, node: NodeId) {
        self.cordoned_nodes.push(node);
    }

    /// Returns the nodes that the shift cordoned, and clears that list.
    pub fn take_cordoned_nodes(&mut self) -> Vec<NodeId> {
        std::mem::take(&mut self.cordoned_nodes)
    }

    /// Returns whether the EndpointSlice controller omits a ready pod because of a zonal shift. The pod is omitted only
    /// if all of its Services have ready pods in other zones.
    pub(crate) fn excludes_endpoint(&self, model: &Model, cluster: &ClusterState, pod: PodId) -> bool {
        let Some(avoided_zone) = self.away_from() else { return false };
        let is_in_avoided_zone = |pod: &Pod| pod.node.is_some_and(|node| cluster.zone_of(node) == avoided_zone);
        let target = &cluster.pods[pod.index()];
        let has_ready_pod_elsewhere = |workloads: &Vec<usize>| {
            let mut pods = cluster.pods.iter();
            pods.any(|pod| workloads.contains(&pod.deployment.index()) && pod.is_ready() && !is_in_avoided_zone(pod))
        };
        is_in_avoided_zone(target)
            && Spec::of(model)
                .workload(target.deployment.index())
                .workloads_by_service()
                .iter()
                .all(has_ready_pod_elsewhere)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn manual_shift_takes_precedence_over_autoshift() {
        let mut shift = ZonalShift::default();
        shift.add_zone_fault(ZoneId(1), 7);
        shift.update_autoshift(ZoneId(1));
        assert_eq!(shift.away_from(), Some(ZoneId(1)));
        assert!(shift.start_manual_shift(ZoneId(2), 8) && !shift.start_manual_shift(ZoneId(0), 9));
        assert_eq!(shift.away_from(), Some(ZoneId(2)));
        shift.end_manual_shift(9);
        assert_eq!(shift.away_from(), Some(ZoneId(2)), "a rejected shift cannot end the active one");
        shift.end_manual_shift(8);
        assert_eq!(shift.away_from(), Some(ZoneId(1)));
    }

    #[test]
    fn autoshift_ends_when_the_last_zone_fault_ends() {
        let mut shift = ZonalShift::default();
        (7..9).for_each(|step| shift.add_zone_fault(ZoneId(1), step));
        shift.update_autoshift(ZoneId(1));
        shift.remove_zone_fault(7);
        shift.update_autoshift(ZoneId(1));
        assert_eq!(shift.away_from(), Some(ZoneId(1)));
        shift.remove_zone_fault(8);
        shift.update_autoshift(ZoneId(0));
        assert_eq!(shift.away_from(), Some(ZoneId(1)), "other zones are irrelevant");
        shift.update_autoshift(ZoneId(1));
        assert_eq!(shift.away_from(), None);
    }
}
