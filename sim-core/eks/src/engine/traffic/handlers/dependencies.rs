//! Represents each instance of a dependency, such as a database, as a placeholder pod in the traffic simulation. The
//! only ready endpoint is the instance that the dependency's DNS name resolves to.
//!
//! A regional service, or an instance in a zone outside the plan, has one placeholder pod in every zone. Callers use
//! the placeholder in their own zone. That placeholder stops responding when its zone is partitioned from all other
//! zones.

use crate::engine::dependencies::failover::ConnectionResponse;
use crate::engine::dependencies::state::{DependencyServer, TrackedDependency};
use crate::engine::network::zones::Zones;
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::model::Model;
use crate::objects::InstanceZone;
use crate::plan::ZoneId;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::{Change, Endpoint, NodeId, PodId, Process, ServiceId};

impl TrafficSimulations {
    pub(super) fn add_dependencies(
        &mut self,
        model: &Model,
        zones: &Zones,
        dependencies: &mut [TrackedDependency],
        now: SimTime,
    ) {
        let all_zones: Vec<ZoneId> = (0..model.cluster.zones.len() as u8).map(ZoneId).collect();
        let cross_zone_round_trip = zones.typical_cross_zone_round_trip();
        // The IDs of these placeholder pods count down from the maximum, so they cannot collide with the cluster's pod
        // IDs.
        let mut pod = PodId(u32::MAX);
        for (index, tracked) in dependencies.iter_mut().enumerate() {
            for (instance, instance_zone) in tracked.state.instances.iter().map(|instance| &instance.zone).enumerate() {
                let planned_zone = instance_zone.as_ref().and_then(InstanceZone::planned);
                for &zone in planned_zone.as_ref().map_or(&all_zones[..], std::slice::from_ref) {
                    pod.0 -= 1;
                    let node = NodeId::outside(sim_traffic::ZoneId(zone.0));
                    for kind in self.kinds() {
                        let traffic = &mut self[kind];
                        let service = ServiceId((traffic.model.traffic.servers.len() + index) as u16);
                        traffic.simulation.change(now, Change::PodAdded { pod, service, node, cpu_limit_milli: None });
                        if matches!(instance_zone, Some(InstanceZone::Other(_))) {
                            traffic.simulation.change(now, Change::PodDelay(pod, cross_zone_round_trip));
                        }
                    }
                    let response = ConnectionResponse::Refusing;
                    tracked.traffic_servers.push(DependencyServer {
                        id: pod,
                        instance,
                        zone,
                        response,
                        is_dns_target: false,
                    });
                }
            }
            self.sync_dependency(zones, now, tracked);
        }
    }

    /// Reports changes in a dependency's state to the traffic simulations.
    pub(crate) fn sync_dependency(&mut self, zones: &Zones, now: SimTime, tracked: &mut TrackedDependency) {
        let mut report = |change: Change| {
            for kind in self.kinds() {
                self[kind].simulation.change(now, change.clone());
            }
        };
        for placeholder in &mut tracked.traffic_servers {
            let instance_zone = tracked.state.instances[placeholder.instance].zone.as_ref();
            let is_remote = instance_zone.and_then(InstanceZone::planned).is_none();
            let response = match is_remote && zones.is_isolated(placeholder.zone) {
                true => ConnectionResponse::Unresponsive,
                false => tracked.state.response(placeholder.instance),
            };
            let (pod, is_dns_target) = (placeholder.id, tracked.state.dns_target_instance == placeholder.instance);
            if std::mem::replace(&mut placeholder.response, response) != response {
                let loss = if response == ConnectionResponse::Unresponsive { 1.0 } else { 0.0 };
                report(Change::PodLink { pod, delay: SimDuration::ZERO, loss });
                // Do not mark an unresponsive instance as down, because that would close the clients' connections.
                match response {
                    ConnectionResponse::Serving => report(Change::Process(pod, Process::Serving)),
                    ConnectionResponse::Refusing => report(Change::Process(pod, Process::Down)),
                    ConnectionResponse::Unresponsive => {}
                }
            }
            if std::mem::replace(&mut placeholder.is_dns_target, is_dns_target) != is_dns_target {
                let endpoint = if is_dns_target { Endpoint::Ready } else { Endpoint::Absent };
                report(Change::Endpoint(pod, endpoint));
            }
        }
    }
}
