//! The kinds and texts of the timeline events that report the start and end of a fault.

use super::state::{ActiveFault, Faults};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::etcd::state::EtcdCluster;
use crate::engine::event::steps::ControlPlaneProcess;
use crate::fault::Effect::*;
use crate::fault::{Effect, LaunchFilter, Target};
use crate::model::Model;
use crate::plan::{NodeChoice, ZoneId};
use crate::quantity::show_duration;
use crate::record::EventKind;
use sim_kernel::SimDuration;

pub(super) type TimelineMessage = (EventKind, String);

/// Builds the timeline messages of faults from a read-only view of the simulation state.
pub(super) struct FaultMessages<'a> {
    pub(super) model: &'a Model,
    pub(super) faults: &'a Faults,
    pub(super) api: &'a ApiLayer,
    pub(super) etcd: &'a EtcdCluster,
}

impl FaultMessages<'_> {
    /// Returns the timeline message for the start of a fault. Returns `None` if the fault has no target, or if the
    /// affected component records the start itself.
    pub(super) fn start_message(&self, fault: &ActiveFault) -> Option<TimelineMessage> {
        let step = self.faults.step(fault.step_index);
        Some(match (&fault.target, &fault.effect) {
            (_, InterruptSpot) if fault.nodes.is_empty() => {
                (EventKind::SpotNotice, "EC2 interrupts 0 of 0 Spot Instances".to_owned())
            }
            (_, InterruptSpot | LeakMemory { .. } | ApiEndpointZonalShift | ClusterZonalShift | TaintOutOfService) => {
                return None;
            }
            (_, Defragment { .. }) => (EventKind::FaultBegins, step.summary.clone()),
            (Target::ApiServer(_) | Target::EtcdMembers(_), _) => self.control_plane_start_message(fault)?,
            (&Target::Zone(zone), Stop) => {
                (EventKind::ZoneDark, format!("zone {} loses power", self.model.zone_name(zone)))
            }
            (Target::Zone(_), Partition | PartitionFromZones) => (EventKind::ZoneCutOff, step.summary.clone()),
            (&Target::Zone(zone), ImpairZoneBoundary { latency, loss }) => {
                let name = self.model.zone_name(zone);
                let latency = show_duration(SimDuration::from_secs_f64(latency.median()));
                let text = format!(
                    "the network in zone {name} is degraded: {latency} of added one-way latency, {:.1} % packet loss",
                    loss * 100.0
                );
                (EventKind::ZoneImpaired, text)
            }
            (Target::EtcdDatabase, _) => (EventKind::EtcdFill, step.description.clone()),
            (Target::Sts, effect) => {
                let symptom = if matches!(effect, Delay(_)) { "STS responds slowly" } else { &step.summary };
                let text = format!(
                    "{symptom}: API servers can authenticate IAM principals only while their tokens are cached"
                );
                (EventKind::StsTrouble, text)
            }
            (Target::Webhook(_), Stop | ErrorRate(_)) => (EventKind::WebhookDown, step.summary.clone()),
            (Target::NatGateways(_) | Target::ControlPlaneInterfaces(_) | Target::VpcEndpoint(_), _) => {
                (EventKind::VpcChange, step.description.clone())
            }
            (Target::InstanceLaunches(launches), Stop) => {
                (EventKind::CapacityShort, self.capacity_shortage_text(launches))
            }
            (Target::Nodes(choice), Stop) if selects_fraction_of_zone(choice) => {
                (EventKind::NodeLoss, step.summary.clone())
            }
            (_, Taint(_)) => (EventKind::TaintSet, step.summary.clone()),
            _ if is_traffic_fault(fault) => (EventKind::TrafficFault, step.summary.clone()),
            _ => (EventKind::FaultBegins, step.summary.clone()),
        })
    }

    fn control_plane_start_message(&self, fault: &ActiveFault) -> Option<TimelineMessage> {
        let process = *fault.control_plane_processes.first()?;
        let name = self.model.zone_name(self.zone_of_process(process));
        let is_leader = self.etcd.raft.leader().map(ControlPlaneProcess::EtcdMember) == Some(process);
        let role = if is_leader { "leader" } else { "follower" };
        Some(match (process, &fault.effect) {
            (ControlPlaneProcess::ApiServer(_), Stop) => {
                (EventKind::ServerLost, format!("API server in {name} stops responding"))
            }
            (ControlPlaneProcess::ApiServer(_), Terminate { .. }) => {
                (EventKind::ServerTerminated, format!("API server instance in {name} is terminated"))
            }
            (_, Partition) if fault.control_plane_processes.len() > 1 => {
                (EventKind::EtcdCut, "etcd members are partitioned from each other".to_owned())
            }
            (_, Partition) if is_leader => {
                (EventKind::EtcdCut, format!("etcd leader in {name} is partitioned from the other members"))
            }
            (_, Partition) => {
                (EventKind::EtcdCut, format!("etcd member in {name} is partitioned from the other members"))
            }
            (_, SlowFsync { .. }) => (EventKind::EtcdDisk, format!("etcd {role} in {name} has a slow disk")),
            (_, StallDisk) => (EventKind::EtcdDisk, format!("etcd {role} in {name} has a stalled disk")),
            _ => return None,
        })
    }

    fn capacity_shortage_text(&self, launches: &LaunchFilter) -> String {
        let capacity = if launches.only_spot { "Spot capacity" } else { "capacity" };
        let instance_type = launches.instance_type.as_ref().map_or_else(String::new, |name| format!("{name} "));
        let place = launches.zone.map_or_else(|| "all zones".to_owned(), |zone| self.model.zone_name(zone));
        let groups = launches.group.map_or("all node groups", |id| &self.model.cluster.node_groups[id.index()].name);
        format!("EC2 has insufficient {instance_type}{capacity} in {place} for {groups}")
    }

    /// Returns the timeline message for the end of a fault, or `None` if the affected component records the end itself.
    pub(super) fn end_message(&self, fault: &ActiveFault) -> Option<TimelineMessage> {
        let summary = &self.faults.step(fault.step_index).summary;
        let (kind, recovery_text) = match (&fault.target, &fault.effect) {
            (_, InterruptSpot | ApiEndpointZonalShift | ClusterZonalShift | TaintOutOfService) => return None,
            (Target::ApiServer(_) | Target::EtcdMembers(_), Stop) | (Target::EtcdDatabase, _) => return None,
            (&Target::Zone(zone), Stop) => {
                (EventKind::ZoneLit, format!("power is restored in zone {}", self.model.zone_name(zone)))
            }
            (&Target::Zone(zone), Partition | PartitionFromZones) => {
                (EventKind::ZoneReached, format!("zone {} is reachable again", self.model.zone_name(zone)))
            }
            (&Target::Zone(zone), ImpairZoneBoundary { .. }) => {
                (EventKind::ZoneClear, format!("the network in zone {} is healthy again", self.model.zone_name(zone)))
            }
            (Target::EtcdMembers(_), Partition) => {
                (EventKind::EtcdHealed, "the etcd network partition ends".to_owned())
            }
            (Target::EtcdMembers(_), _) => {
                let name = self.model.zone_name(self.zone_of_process(*fault.control_plane_processes.first()?));
                (EventKind::EtcdDiskWell, format!("etcd member in {name} has a healthy disk again"))
            }
            (Target::Nodes(choice), Stop) if selects_fraction_of_zone(choice) => {
                (EventKind::NodeReturn, "the stopped nodes restart".to_owned())
            }
            (Target::Sts, _) => (EventKind::StsWell, "STS is healthy again".to_owned()),
            (&Target::Webhook(webhook), Stop | ErrorRate(_)) => {
                (EventKind::WebhookWell, format!("webhook {} is healthy again", self.model.webhooks[webhook].name))
            }
            (Target::NatGateways(_), _) => (EventKind::VpcWell, "the NAT gateways are available again".to_owned()),
            (&Target::ControlPlaneInterfaces(zone), _) => (
                EventKind::VpcWell,
                format!("the EKS network interfaces in {} are reachable again", self.model.zone_name(zone)),
            ),
            (Target::VpcEndpoint(service), _) => {
                (EventKind::VpcWell, format!("the VPC endpoint for {} is reachable again", service.name()))
            }
            (Target::InstanceLaunches(_), Stop) => (EventKind::CapacityBack, "EC2 has capacity again".to_owned()),
            (_, Taint(taint)) => return Some((EventKind::FaultEnds, format!("kubectl removes the taint {taint}"))),
            _ if is_traffic_fault(fault) => {
                return Some((EventKind::TrafficFaultEnds, format!("fault ends: {summary}")));
            }
            _ => return Some((EventKind::FaultEnds, format!("fault ends: {summary}"))),
        };
        // The messages above announce a recovery, which would be wrong while an overlapping fault is still active.
        let outlasts = |other: &ActiveFault| other.ends_at.is_none() || other.ends_at > fault.ends_at;
        if self.faults.active().any(|other| outlasts(other) && prevents_recovery(fault, other)) {
            return Some((
                EventKind::FaultEnds,
                format!("fault ends, but an overlapping fault is still active: {summary}"),
            ));
        }
        Some((kind, recovery_text))
    }

    fn zone_of_process(&self, process: ControlPlaneProcess) -> ZoneId {
        match process {
            ControlPlaneProcess::ApiServer(server) => self.api.servers[server.index()].zone,
            ControlPlaneProcess::EtcdMember(member) => self.etcd.zone_of(member),
        }
    }
}

/// Returns whether a fault affects only application requests.
fn is_traffic_fault(fault: &ActiveFault) -> bool {
    matches!(
        (&fault.target, &fault.effect),
        (Target::LoadBalancerController | Target::LoadBalancerHealthChecks, _)
            | (Target::Workload(_), DegradeRequests { .. })
    )
}

/// Returns whether the active fault `other` keeps the target of the fault `ended` from recovering.
fn prevents_recovery(ended: &ActiveFault, other: &ActiveFault) -> bool {
    let is_partition = |effect: &Effect| matches!(effect, Partition | PartitionFromZones);
    let is_disk_fault = |effect: &Effect| matches!(effect, SlowFsync { .. } | StallDisk);
    match (&ended.target, &other.target) {
        (Target::NatGateways(_), Target::NatGateways(_)) => true,
        (Target::InstanceLaunches(_), Target::InstanceLaunches(_)) => other.effect == Stop,
        (Target::EtcdMembers(_), Target::EtcdMembers(_)) if is_partition(&ended.effect) => is_partition(&other.effect),
        (Target::EtcdMembers(_), Target::EtcdMembers(_)) => {
            is_disk_fault(&other.effect) && ended.control_plane_processes == other.control_plane_processes
        }
        (target, other_target) if target != other_target => false,
        (Target::Zone(_), _) if is_partition(&ended.effect) => is_partition(&other.effect),
        (Target::Zone(_), _) => std::mem::discriminant(&ended.effect) == std::mem::discriminant(&other.effect),
        (Target::Webhook(_), _) => !matches!(other.effect, Delay(_)),
        _ => true,
    }
}

/// Returns whether `choice` selects a fraction of one zone's nodes. A fault that stops such nodes is reported as
/// `NodeLoss` and `NodeReturn` instead of the generic fault events.
fn selects_fraction_of_zone(choice: &NodeChoice) -> bool {
    choice.zone.is_some() && choice.node_group.is_none() && choice.count.is_none()
}
