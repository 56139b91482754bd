//! The external dependencies of a run, with their outages and the servers that represent them in the traffic
//! simulation.

use crate::cause::Cause;
use crate::engine::dependencies::failover::{ClientWait, ConnectionResponse, DependencyState};
use crate::engine::metrics::dependencies::ExternalDependencyResults;
use crate::model::Model;
use crate::plan::ZoneId;
use crate::record::{DependencyOutage, DependencyRecord};
use sim_kernel::{RunKey, SimTime};

/// A dependency's failover state, together with its outage history and its servers in the traffic simulation.
#[derive(Clone)]
pub(crate) struct TrackedDependency {
    pub state: DependencyState,
    pub(super) outages: Vec<DependencyOutage>,
    pub(super) failover_count: u64,
    /// The timeline event that will be shown as the cause of the dependency's next event. It is the dependency's own
    /// latest event, or the event of a fault that has just affected the dependency.
    pub(super) latest_event: Cause,
    /// The expiry time of the most recently scheduled timer.
    pub(super) timer_expires_at: Option<SimTime>,
    /// The servers that represent the dependency's instances in the traffic simulation.
    pub traffic_servers: Vec<DependencyServer>,
}

impl TrackedDependency {
    pub(super) fn instance_zone_name(&self, model: &Model, instance: usize) -> Option<String> {
        let zone = self.state.instances[instance].zone.as_ref()?;
        Some(zone.name(&model.cluster).to_owned())
    }
}

/// A server in the `sim-traffic` simulation that represents one instance of a dependency. The fields hold the state
/// that was last sent to that simulation.
#[derive(Clone)]
pub(crate) struct DependencyServer {
    pub id: sim_traffic::PodId,
    pub instance: usize,
    pub zone: ZoneId,
    pub response: ConnectionResponse,
    /// Whether the dependency's DNS name resolves to this server.
    pub is_dns_target: bool,
}

/// Creates the dependencies of a model, healthy and placed in their zones.
pub(crate) fn create_dependencies(model: &Model, key: RunKey) -> Vec<TrackedDependency> {
    let in_cluster = (0..).map(ZoneId).zip(&model.cluster.zones).filter(|(_, zone)| zone.in_cluster);
    let zones: Vec<ZoneId> = in_cluster.map(|(id, _)| id).collect();
    let tracked = |spec| TrackedDependency {
        state: DependencyState::new(spec, &zones, key),
        outages: Vec::new(),
        failover_count: 0,
        latest_event: None,
        timer_expires_at: None,
        traffic_servers: Vec::new(),
    };
    model.objects.dependencies.iter().map(tracked).collect()
}

/// Returns a dependency's latest timeline event. `server` is the dependency's server index in the simulation of
/// application traffic. Returns `None` if that server is not a dependency.
pub(crate) fn latest_dependency_event(model: &Model, dependencies: &[TrackedDependency], server: usize) -> Cause {
    dependencies.get(server.checked_sub(model.traffic.servers.len())?)?.latest_event
}

pub(crate) fn dependency_results(
    model: &Model,
    dependencies: &[TrackedDependency],
    end: SimTime,
) -> ExternalDependencyResults {
    let records = dependencies.iter().enumerate().map(|(index, tracked)| {
        let mut outages = tracked.outages.clone();
        if let Some(ongoing) = outages.last_mut().filter(|outage| outage.until.is_none()) {
            ongoing.kept_dead_connections = tracked.state.client_wait() == Some(ClientWait::ConnectionTimeout);
        }
        let record = DependencyRecord {
            name: model.objects.dependencies[index].name.clone(),
            server: model.traffic.servers.len() + index,
            zone: tracked.instance_zone_name(model, 0),
            outages,
        };
        (record, tracked.failover_count)
    });
    ExternalDependencyResults::from_records(records.collect(), SimTime::ZERO + model.warm_up, end)
}
