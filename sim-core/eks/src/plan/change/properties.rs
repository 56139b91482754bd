//! The properties of a `Change`, such as its duration, its zone and whether it is a fault.

use super::Change;
use crate::plan::{ChaosFault, StorageChange, ZoneId};
use sim_kernel::SimDuration;

/// Expands to a pattern that matches every change with a `lasts` field, and binds that field to the given name.
macro_rules! any_change_with_duration {
    ($lasts:ident) => {
        Change::NatLoss { lasts: $lasts, .. }
            | Change::CapacityShortage { lasts: $lasts, .. }
            | Change::InterfaceLoss { lasts: $lasts, .. }
            | Change::ServiceEndpointLoss { lasts: $lasts, .. }
            | Change::EtcdPartition { lasts: $lasts, .. }
            | Change::ZonePowerLoss { lasts: $lasts, .. }
            | Change::ApiServerLoss { lasts: $lasts, .. }
            | Change::NodeLoss { lasts: $lasts, .. }
            | Change::StsTrouble { lasts: $lasts, .. }
            | Change::ZonalShift { lasts: $lasts, .. }
            | Change::ShiftCluster { lasts: $lasts, .. }
            | Change::ZoneImpairment { lasts: $lasts, .. }
            | Change::ZoneCut { lasts: $lasts, .. }
            | Change::WebhookTrouble { lasts: $lasts, .. }
            | Change::Traffic { lasts: $lasts, .. }
            | Change::EtcdMemberLoss { lasts: $lasts, .. }
            | Change::OutOfService { lasts: $lasts, .. }
            | Change::Disturbance { lasts: $lasts, .. }
            | Change::EtcdStorage { lasts: $lasts, .. }
            | Change::TaintNodes { lasts: $lasts, .. }
    };
}

impl Change {
    /// Whether the change resizes the cluster, and therefore changes its cost.
    pub fn resizes(&self) -> bool {
        matches!(
            self,
            Change::ScaleDeployment { .. }
                | Change::ScaleNodeGroup { .. }
                | Change::ChangeLoad { .. }
                | Change::ChangeTier { .. }
        )
    }

    /// Whether an administrator applies the change through the Kubernetes API.
    pub(crate) fn is_a_write(&self) -> bool {
        matches!(
            self,
            Change::ScaleDeployment { .. }
                | Change::UpdateDeployment { .. }
                | Change::UpdateDaemonSet { .. }
                | Change::DrainNodes { .. }
                | Change::OutOfService { .. }
                | Change::ForceDeletePods { .. }
                | Change::SetPriority { .. }
                | Change::TaintNodes { .. }
                | Change::Disturbance { what: ChaosFault::PodKill(_), .. }
        )
    }

    /// Returns the duration, or `None` if the change is permanent or instantaneous.
    pub fn lasts(&self) -> Option<SimDuration> {
        match self {
            any_change_with_duration!(lasts) | Change::SpotReclaim { recommended: lasts, .. } => *lasts,
            Change::ApiServerCrash { .. }
            | Change::ApiServerTermination { .. }
            | Change::EndpointAccess { .. }
            | Change::SecurityRule { .. }
            | Change::DeleteCluster { .. }
            | Change::UpgradeControlPlane
            | Change::ChangeTier { .. }
            | Change::RestartApiServers
            | Change::ScaleDeployment { .. }
            | Change::UpdateDeployment { .. }
            | Change::ChangeLoad { .. }
            | Change::LeakMemory { .. }
            | Change::DrainNodes { .. }
            | Change::UpdateNodeGroup { .. }
            | Change::PatchFargate
            | Change::NewAmi { .. }
            | Change::ForceDeletePods { .. }
            | Change::UpdateDaemonSet { .. }
            | Change::StartWorkload { .. }
            | Change::RestartWorkload { .. }
            | Change::SetPriority { .. }
            | Change::SetParameter { .. }
            | Change::ScaleNodeGroup { .. } => None,
        }
    }

    /// Limits a fault's duration to at most `max_duration`. Returns whether the fault was shortened.
    pub(crate) fn limit_duration(&mut self, max_duration: SimDuration) -> bool {
        let is_fault = self.is_fault();
        match self {
            Change::Disturbance { what, .. } if what.is_momentary() => false,
            any_change_with_duration!(lasts) if is_fault && lasts.is_none_or(|lasts| lasts > max_duration) => {
                *lasts = Some(max_duration);
                true
            }
            _ => false,
        }
    }

    /// Returns the change with zones `a` and `b` swapped.
    pub fn exchanged(mut self, a: ZoneId, b: ZoneId) -> Change {
        match self.zone_mut() {
            Some(zone) if *zone == a => *zone = b,
            Some(zone) if *zone == b => *zone = a,
            _ => {}
        }
        self
    }

    pub(crate) fn zone_mut(&mut self) -> Option<&mut ZoneId> {
        match self {
            Change::ZonePowerLoss { zone, .. }
            | Change::NodeLoss { zone, .. }
            | Change::ZoneImpairment { zone, .. }
            | Change::ZoneCut { zone, .. }
            | Change::ZonalShift { zone, .. }
            | Change::ShiftCluster { zone, .. }
            | Change::InterfaceLoss { zone, .. }
            | Change::OutOfService { zone, .. } => Some(zone),
            Change::ApiServerLoss { zone, .. }
            | Change::ApiServerCrash { zone }
            | Change::ApiServerTermination { zone }
            | Change::EtcdMemberLoss { zone, .. }
            | Change::NatLoss { zone, .. }
            | Change::CapacityShortage { zone, .. }
            | Change::SpotReclaim { zone, .. } => zone.as_mut(),
            Change::Disturbance { what, .. } => what.zone_mut(),
            Change::TaintNodes { nodes, .. } => nodes.zone.as_mut(),
            _ => None,
        }
    }

    /// Whether this is a fault rather than a planned change.
    pub(crate) fn is_fault(&self) -> bool {
        match self {
            Change::EtcdStorage { what, .. } => what.is_fault(),
            Change::ZonePowerLoss { .. }
            | Change::ApiServerLoss { .. }
            | Change::ApiServerCrash { .. }
            | Change::ApiServerTermination { .. }
            | Change::EtcdMemberLoss { .. }
            | Change::EtcdPartition { .. }
            | Change::NodeLoss { .. }
            | Change::StsTrouble { .. }
            | Change::ZoneImpairment { .. }
            | Change::ZoneCut { .. }
            | Change::NatLoss { .. }
            | Change::InterfaceLoss { .. }
            | Change::SpotReclaim { .. }
            | Change::CapacityShortage { .. }
            | Change::ServiceEndpointLoss { .. }
            | Change::WebhookTrouble { .. }
            | Change::Traffic { .. }
            | Change::Disturbance { .. }
            | Change::TaintNodes { .. }
            | Change::LeakMemory { .. } => true,
            Change::ZonalShift { .. }
            | Change::ShiftCluster { .. }
            | Change::EndpointAccess { .. }
            | Change::SecurityRule { .. }
            | Change::DeleteCluster { .. }
            | Change::UpgradeControlPlane
            | Change::ChangeTier { .. }
            | Change::RestartApiServers
            | Change::ScaleDeployment { .. }
            | Change::UpdateDeployment { .. }
            | Change::ChangeLoad { .. }
            | Change::DrainNodes { .. }
            | Change::OutOfService { .. }
            | Change::UpdateDaemonSet { .. }
            | Change::ForceDeletePods { .. }
            | Change::UpdateNodeGroup { .. }
            | Change::NewAmi { .. }
            | Change::PatchFargate
            | Change::StartWorkload { .. }
            | Change::RestartWorkload { .. }
            | Change::SetPriority { .. }
            | Change::SetParameter { .. }
            | Change::ScaleNodeGroup { .. } => false,
        }
    }

    /// Returns the details of a [`Change::EtcdStorage`], or `None` for any other change.
    pub(crate) fn storage(&self) -> Option<&StorageChange> {
        match self {
            Change::EtcdStorage { what, .. } => Some(what),
            _ => None,
        }
    }
}
