//! Samples the state of the zones, the load balancers, the databases and the network paths to the API endpoint.

use crate::engine::dependencies::failover::DependencyState;
use crate::engine::network::vpc::{DnsView, SiteId};
use crate::engine::world::World;
use crate::plan::ZoneId;
use crate::replay::{
    ApiPath, Database, DatabaseState, DatabaseStatus, EndpointAccess, Health, Interface, LoadBalancer, NatGateway,
    NatState, Network, PathState, Replay, Targets, Zone, ZoneState, ZoneStatus,
};
use std::net::IpAddr;

pub(super) struct NetworkRecorder {
    /// The network location at which each path in [`Network::paths`] starts, in the same order as those paths.
    path_sources: Vec<SiteId>,
    /// The API server index and IP address of each recorded network interface. Together, the two values identify an
    /// interface. The engine's interface index cannot do so, because it is reused after an interface is deleted.
    interface_keys: Vec<(usize, IpAddr)>,
}

impl NetworkRecorder {
    /// Creates the recorder, and adds the zones, NAT gateways, load balancers, databases and API paths to the replay.
    pub fn new(world: &World, replay: &mut Replay) -> NetworkRecorder {
        let zones = world.model.cluster.zones.iter();
        replay.zones = zones
            .map(|zone| Zone { name: zone.name.clone(), in_cluster: zone.in_cluster, ..Zone::default() })
            .collect();
        let gateway = |nat| NatGateway { zone: world.vpc.zone_of_nat(nat).index(), ..NatGateway::default() };
        replay.network.nat_gateways = (0..world.vpc.network().nat_gateways.len() as u8).map(gateway).collect();
        replay.load_balancers = build_replay_load_balancers(world);
        replay.databases = build_replay_databases(world);
        let (path_sources, paths) = api_paths_with_sources(world, replay.groups.len()).into_iter().unzip();
        replay.network.paths = paths;
        NetworkRecorder { path_sources, interface_keys: Vec::new() }
    }

    /// Samples the API endpoint and the paths to it.
    pub fn sample_api_endpoint(&mut self, world: &World, ms: u64, network: &mut Network) {
        let (access, is_updating) = (&world.vpc.network().access, world.vpc.update().is_some());
        network.access.set(ms, EndpointAccess { public: access.public, private: access.private, is_updating });
        self.sample_interfaces(world, ms, &mut network.interfaces);
        for (nat, gateway) in (0..).zip(&mut network.nat_gateways) {
            gateway.states.set(ms, nat_state(world, nat));
        }
        for (source, path) in self.path_sources.iter().zip(&mut network.paths) {
            path.states.set(ms, api_path_state(world, *source));
        }
    }

    fn sample_interfaces(&mut self, world: &World, ms: u64, recorded: &mut Vec<Interface>) {
        let mut health = vec![Health::Gone; recorded.len()];
        for (interface_index, interface) in world.network.interfaces.all().filter(|(_, interface)| interface.exists) {
            let (server, address) = (interface.server.index(), interface.address);
            let index = self.interface_keys.iter().position(|known| *known == (server, address)).unwrap_or_else(|| {
                let (zone, text) = (interface.zone.index(), address.to_string());
                self.interface_keys.push((server, address));
                recorded.push(Interface { zone, server, address: text, ..Interface::default() });
                health.push(Health::Gone);
                recorded.len() - 1
            });
            health[index] = if !world.network_view().is_interface_up(interface_index) {
                Health::Down
            } else if !world.api.servers[server].listens() {
                Health::Unhealthy
            } else if !interface.is_named {
                Health::OutOfDns
            } else {
                Health::Healthy
            };
        }
        recorded.iter_mut().zip(health).for_each(|(interface, health)| interface.states.set(ms, health));
    }
}

/// Samples the zones, load balancers and databases.
pub(super) fn sample(world: &World, ms: u64, replay: &mut Replay) {
    for (id, zone) in (0..).map(ZoneId).zip(&mut replay.zones) {
        let is_shifted_away =
            world.network.zonal_shift().away_from() == Some(id) || world.api.nlb.shifted() == Some(id);
        zone.states.set(ms, ZoneState { status: zone_status(world, id), is_shifted_away });
    }
    sample_load_balancer_targets(world, ms, &mut replay.load_balancers);
    for (tracked, database) in world.dependencies.iter().zip(&mut replay.databases) {
        let primary = (!database.instances.is_empty()).then_some(tracked.state.primary);
        database.states.set(ms, DatabaseState { status: database_status(&tracked.state), primary });
    }
}

/// Merges the API paths of node groups into one entry if the paths start in the same zone and had the same state
/// throughout the run.
pub(super) fn merge_equal_paths(paths: &mut Vec<ApiPath>) {
    for path in std::mem::take(paths) {
        let is_equal = |known: &&mut ApiPath| {
            known.client.is_none() && path.client.is_none() && known.zone == path.zone && known.states == path.states
        };
        match paths.iter_mut().find(is_equal) {
            Some(known) => known.groups.extend(path.groups),
            None => paths.push(path),
        }
    }
}

fn api_paths_with_sources(world: &World, groups: usize) -> Vec<(SiteId, ApiPath)> {
    let mut paths = Vec::new();
    for group in 0..groups {
        for (nth, zone) in world.model.cluster.places_of(group).0.iter().enumerate() {
            let location = format!("nodes in {}", world.model.zone_name(*zone));
            let path = ApiPath { place: location, zone: Some(zone.index()), groups: vec![group], ..ApiPath::default() };
            paths.push((world.vpc.nodes(group, nth), path));
        }
    }
    paths.sort_by_key(|(_, path)| path.zone);
    for (kind, client) in world.model.clients.iter().enumerate() {
        let source = world.vpc.client(kind);
        let location = world.model.cluster.network.describe_place(&client.place);
        let zone = world.vpc.zone_of(source).map(ZoneId::index);
        paths
            .push((source, ApiPath { client: Some(client.name.clone()), place: location, zone, ..ApiPath::default() }));
    }
    paths
}

fn api_path_state(world: &World, source: SiteId) -> PathState {
    // Tracing a path is slow, because every hop is formatted as text. A path is therefore traced only if it may be
    // blocked.
    let reason = if world.network_view().stale_dns_records(source).iter().any(Option::is_some) {
        world
            .network_view()
            .client_paths_to_endpoint(source)
            .into_iter()
            .find(|path| !path.open)
            .map(|path| path.decided_by)
    } else {
        (!world.network_view().can_reach_endpoint(source))
            .then(|| world.network_view().path_to_endpoint(source).decided_by)
    };
    let is_private = world.network_view().uses_private_endpoint(source);
    let is_public = !is_private && world.vpc.view(source) != DnsView::Nothing;
    let nat_gateway = world.vpc.access_of(source).public_nat.filter(|_| is_public).map(usize::from);
    PathState { is_open: reason.is_none(), is_private, nat_gateway, reason }
}

fn zone_status(world: &World, zone: ZoneId) -> ZoneStatus {
    let zones = &world.zones;
    let mut others = (0..world.model.cluster.zones.len() as u8).map(ZoneId);
    if !zones.has_power(zone) {
        ZoneStatus::PowerLoss
    } else if zones.is_isolated(zone) {
        ZoneStatus::Partitioned
    } else if zones.is_zone_impaired(zone)
        || !zones.is_reachable_from_internet(zone)
        || world.vpc.has_acls_in(zone)
        || others.any(|other| !zones.reaches(zone, other) && !zones.is_isolated(other))
    {
        ZoneStatus::Impaired
    } else {
        ZoneStatus::Up
    }
}

fn nat_state(world: &World, nat: u8) -> NatState {
    let users = world.network_view().node_host_sets().filter(|source| {
        let paths = world.vpc.access_of(*source);
        paths.nat == Some(nat) || paths.public_nat == Some(nat)
    });
    let mut used_by: Vec<usize> = users.filter_map(|source| world.vpc.zone_of(source)).map(ZoneId::index).collect();
    used_by.sort_unstable();
    used_by.dedup();
    let is_cut_off = world.vpc.acl_between(world.vpc.subnet_of_nat(nat), None).is_some();
    NatState { is_up: world.network_view().is_nat_up(nat) && !is_cut_off, used_by }
}

fn build_replay_load_balancers(world: &World) -> Vec<LoadBalancer> {
    let (Some(serving), traffic) = (&world.traffic.stated, &world.model.traffic) else { return Vec::new() };
    let describe = |planned: &crate::plan::traffic::LoadBalancer| LoadBalancer {
        name: planned.name.clone(),
        kind: planned.kind.name().to_owned(),
        workloads: serving.backends[planned.server].iter().map(|server| traffic.servers[*server].deployment).collect(),
        ..LoadBalancer::default()
    };
    traffic.load_balancers.iter().map(describe).collect()
}

/// Samples the target counts of the load balancers. The traffic simulation may lag behind the current time, but by at
/// most one second. That is accurate enough for a replay.
fn sample_load_balancer_targets(world: &World, ms: u64, balancers: &mut [LoadBalancer]) {
    let Some(traffic) = &world.traffic.stated else { return };
    let zones = world.model.cluster.zones.len();
    for (group, balancer) in (0..).map(sim_traffic::GroupId).zip(balancers) {
        let mut targets = Targets { healthy: vec![0; zones], registered: vec![0; zones] };
        for (zone, is_healthy) in traffic.simulation.targets(group) {
            targets.registered[zone.index()] += 1;
            targets.healthy[zone.index()] += u32::from(is_healthy);
        }
        balancer.targets.set(ms, targets);
    }
}

fn build_replay_databases(world: &World) -> Vec<Database> {
    let mut databases = Vec::new();
    for (spec, tracked) in world.model.objects.dependencies.iter().zip(&world.dependencies) {
        let zones = tracked.state.instances.iter().filter_map(|instance| instance.zone.as_ref());
        databases.push(Database {
            name: spec.name.clone(),
            kind: spec.kind.title().to_owned(),
            instances: zones.map(|zone| zone.name(&world.model.cluster).to_owned()).collect(),
            ..Database::default()
        });
    }
    databases
}

fn database_status(state: &DependencyState) -> DatabaseStatus {
    match (state.accepts_writes(), state.client_wait()) {
        (true, None) => DatabaseStatus::Available,
        (true, Some(_)) => DatabaseStatus::Reconnecting,
        (false, _) if state.is_failing_over() => DatabaseStatus::FailingOver,
        (false, _) => DatabaseStatus::Down,
    }
}
