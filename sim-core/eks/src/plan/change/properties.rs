//! What kind of step a change is: whether it is a fault, how long it lasts, and where it strikes.

use super::Change;
use crate::plan::{Disturbance, StorageChange, ZoneId};
use sim_kernel::SimDuration;

impl Change {
    /// Whether the cluster is to be larger or smaller from then on, and with it what it costs.
    pub fn resizes(&self) -> bool {
        matches!(
            self,
            Change::ScaleDeployment { .. }
                | Change::ScaleNodeGroup { .. }
                | Change::ChangeLoad { .. }
                | Change::ChangeTier { .. }
        )
    }

    /// Whether somebody makes it by a write to the Kubernetes API.
    pub fn is_a_write(&self) -> bool {
        matches!(
            self,
            Change::ScaleDeployment { .. }
                | Change::UpdateDeployment { .. }
                | Change::UpdateDaemonSet { .. }
                | Change::DrainNodes { .. }
                | Change::OutOfService { .. }
                | Change::ForceDeletePods { .. }
                | Change::SetPriority { .. }
                | Change::Disturbance { what: Disturbance::PodKill(_), .. }
        )
    }

    /// How long it lasts; `None` for good, and for changes that have no end.
    pub fn lasts(&self) -> Option<SimDuration> {
        match self {
            Change::NatLoss { lasts, .. }
            | Change::CapacityShortage { lasts, .. }
            | Change::InterfaceLoss { lasts, .. }
            | Change::ServiceEndpointLoss { lasts, .. }
            | Change::EtcdPartition { lasts, .. }
            | Change::ZonePowerLoss { lasts, .. }
            | Change::ApiServerLoss { lasts, .. }
            | Change::NodeLoss { lasts, .. }
            | Change::StsTrouble { lasts, .. }
            | Change::ZonalShift { lasts, .. }
            | Change::ShiftCluster { lasts, .. }
            | Change::ZoneImpairment { lasts, .. }
            | Change::ZoneCut { lasts, .. }
            | Change::WebhookTrouble { lasts, .. }
            | Change::Traffic { lasts, .. }
            | Change::EtcdMemberLoss { lasts, .. }
            | Change::OutOfService { lasts, .. }
            | Change::Disturbance { lasts, .. }
            | Change::EtcdStorage { lasts, .. }
            | Change::SpotReclaim { recommended: lasts, .. } => *lasts,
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

    /// The zone that it strikes as a whole, or whose nodes it strikes.
    pub fn zone(&self) -> Option<ZoneId> {
        match self {
            Change::ZonePowerLoss { zone, .. }
            | Change::NodeLoss { zone, .. }
            | Change::ZoneImpairment { zone, .. }
            | Change::ZoneCut { zone, .. } => Some(*zone),
            _ => None,
        }
    }

    /// The same in another zone: what it does to `a` it does to `b`, and the other way round.
    pub fn exchanged(mut self, a: ZoneId, b: ZoneId) -> Change {
        let zone = match &mut self {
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
            _ => None,
        };
        match zone {
            Some(zone) if *zone == a => *zone = b,
            Some(zone) if *zone == b => *zone = a,
            _ => {}
        }
        self
    }

    /// Whether it breaks something, rather than being somebody's will.
    pub fn is_fault(&self) -> bool {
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

    /// What happens to the storage of etcd, if that is what happens.
    pub fn storage(&self) -> Option<&StorageChange> {
        match self {
            Change::EtcdStorage { what, .. } => Some(what),
            _ => None,
        }
    }
}
