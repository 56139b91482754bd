//! The state of the control plane, except for etcd. It covers the API servers, their load balancer, authentication and
//! webhooks. It also covers the leader-elected components, such as the scheduler, which share the API servers'
//! instances.

use crate::api_op::{ApiOp, Verb};
use crate::cause::Cause;
use crate::control_plane_placement::{CONTROL_PLANE_ZONES, Placement};
use crate::engine::api_server::authentication::{Sts, TokenCache};
use crate::engine::api_server::fleet::{Fleet, ServerInstanceState};
use crate::engine::api_server::load_balancer::Nlb;
use crate::engine::api_server::requests::{Request, Requests};
use crate::engine::api_server::scaling::ScalingState;
use crate::engine::api_server::server::ApiServer;
use crate::engine::api_server::watchers::WatcherCounts;
use crate::engine::api_server::webhooks::Webhooks;
use crate::engine::clients::backoff::Backoff;
use crate::engine::clients::outage::OutageTracker;
use crate::engine::leader_election::lease::LeaderLease;
use crate::engine::network::zones::Zones;
use crate::engine::settings::{initial_api_server_spec, parameters_for_api_server};
use crate::ids::{ApiServerId, Component};
use crate::model::Model;
use crate::parameters::Parameters;
use crate::plan::{Plan, ZoneId};
use sim_kernel::{RunKey, StreamId};
use std::collections::BTreeMap;

const LAUNCH_ZONE_STREAM: StreamId = StreamId::new("server/zone");

/// The first minor version of Kubernetes with `ResilientWatchCacheInitialization`.
const RESILIENT_WATCH_CACHE_SINCE_MINOR: u32 = 31;

/// The state of the control plane, except for etcd: the API servers, their load balancer, authentication, webhooks and
/// leader election.
#[derive(Clone)]
pub(crate) struct ApiLayer {
    /// The load balancer in front of the API servers.
    pub nlb: Nlb,
    /// The API servers.
    pub servers: Vec<ApiServer>,
    /// The instances that run the API servers.
    pub fleet: Fleet,
    /// The number of consecutive high or low load readings, which determines when a standard (not provisioned) control
    /// plane scales.
    pub(super) scaling: ScalingState,
    /// The admission webhooks.
    pub webhooks: Webhooks,
    /// The service that verifies IAM tokens.
    pub sts: Sts,
    /// The token cache of each API server.
    pub token_caches: Vec<TokenCache>,
    /// The number of watch clients on each API server.
    pub watchers: Vec<WatcherCounts>,
    /// The API servers that no longer receive changes from etcd.
    pub servers_with_stale_cache: Vec<ApiServerId>,
    /// The namespace index of each workload. Each namespace is numbered with the index of the first workload that it
    /// contains.
    pub(super) namespace_index_by_workload: Vec<u32>,
    /// The leader lease of each component.
    pub leases: Vec<LeaderLease>,
    /// The cause of the latest failed lease renewal of each component.
    pub lease_failure_causes: Vec<Cause>,
    /// The API client state of each replica of a control plane component, indexed by component and then by API server.
    pub component_clients: Vec<Vec<ComponentClient>>,
    /// The loopback connection of each replica of a control plane component, indexed by component and then by API
    /// server.
    pub loopback_connections: Vec<Vec<u32>>,
}

impl ApiLayer {
    /// Creates the API servers in the zones of `placement`. The leaders of all components start on the same instance.
    pub fn new(plan: &Plan, placement: &Placement) -> Self {
        let (parameters, zones) = (&plan.parameters, &placement.api_servers);
        let instance = parameters_for_api_server(plan, initial_api_server_spec(plan));
        let holder =
            zones.iter().position(|zone| *zone == placement.controllers).expect("controllers run on an API server");
        let lease = || LeaderLease::new(ApiServerId(holder as u16), zones.len() as u16, &parameters.leader_election);
        let server = |zone| ApiServer::new(zone, CONTROL_PLANE_ZONES.into(), &instance);
        ApiLayer {
            nlb: Nlb::new(plan.cluster.zones.len(), zones, &parameters.nlb),
            servers: zones.iter().copied().map(server).collect(),
            fleet: Fleet::new(zones.len(), initial_api_server_spec(plan)),
            scaling: ScalingState::default(),
            webhooks: Webhooks::new(&plan.webhooks),
            sts: Sts::default(),
            token_caches: vec![TokenCache::default(); zones.len()],
            watchers: vec![WatcherCounts::default(); zones.len()],
            servers_with_stale_cache: Vec::new(),
            namespace_index_by_workload: namespace_indices(plan),
            leases: Component::ALL.map(|_| lease()).to_vec(),
            lease_failure_causes: vec![None; Component::ALL.len()],
            component_clients: vec![vec![ComponentClient::default(); zones.len()]; Component::ALL.len()],
            loopback_connections: Vec::new(),
        }
    }

    /// Whether a request's API server has kept running, without a crash or restart, since the request was sent.
    pub(crate) fn has_server_run_since_send(&self, requests: &Requests, slot: u32) -> bool {
        let request = requests.at(slot);
        self.servers[request.server.index()].generation() == request.server_life
    }

    /// Picks a zone that is up and has the fewest API servers. If all zones are down, returns the zone of `server`.
    pub(super) fn pick_zone_for_new_server(&self, zones: &Zones, key: RunKey, server: ApiServerId) -> ZoneId {
        let servers_in = |zone: &ZoneId| {
            let count =
                |role| self.fleet.servers_with_role(role).filter(|id| self.servers[id.index()].zone == *zone).count();
            count(ServerInstanceState::Serving) + count(ServerInstanceState::Launching)
        };
        let powered_zones = || (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| zones.has_power(*zone));
        let Some(fewest) = powered_zones().map(|zone| servers_in(&zone)).min() else {
            return self.servers[server.index()].zone;
        };
        let best: Vec<ZoneId> = powered_zones().filter(|zone| servers_in(zone) == fewest).collect();
        best[key.draw(LAUNCH_ZONE_STREAM, u64::from(server.0), 0).below(best.len() as u64) as usize]
    }

    /// Returns the zones for the `count` new instances of a control plane update. A new instance gets the zone of the
    /// instance in `old` that it replaces. If it replaces no instance, or that zone is down, it gets the healthy zone
    /// with the fewest new instances.
    pub(super) fn pick_zones_for_update(&self, zones: &Zones, old: &[ApiServerId], count: usize) -> Vec<ZoneId> {
        let mut chosen: Vec<ZoneId> = Vec::new();
        for index in 0..count {
            let predecessor = old.get(index).copied();
            let same_zone =
                predecessor.map(|server| self.servers[server.index()].zone).filter(|zone| zones.has_power(*zone));
            let servers_in = |zone: &ZoneId| chosen.iter().filter(|taken| *taken == zone).count();
            let powered_zones = (0..CONTROL_PLANE_ZONES).map(ZoneId).filter(|zone| zones.has_power(*zone));
            let fewest = powered_zones.min_by_key(|zone| (servers_in(zone), zone.0));
            chosen.push(same_zone.or(fewest).unwrap_or(ZoneId(0)));
        }
        chosen
    }

    /// Returns the utilization of the API servers, which is the higher of two values: the CPU utilization since the
    /// last call, and the current utilization of the API Priority and Fairness seats.
    pub(super) fn measure_utilization(&mut self, parameters: &Parameters) -> f64 {
        let period = parameters.scaling.period.as_secs_f64();
        let serving: Vec<usize> =
            self.fleet.servers_with_role(ServerInstanceState::Serving).map(|server| server.index()).collect();
        let (mut cpu, mut cores, mut in_flight, mut seats) = (0.0, 0.0, 0.0, 0.0);
        for server in serving {
            let api_server = &mut self.servers[server];
            cpu += api_server.sample_cpu_time().as_secs_f64();
            cores += api_server.cores.count() as f64;
            in_flight += api_server.flow_control.request_count() as f64;
            seats += api_server.seats as f64;
        }
        if cores == 0.0 {
            return 0.0;
        }
        (cpu / (cores * period)).max(in_flight / seats)
    }

    /// Returns the IDs of all API servers.
    pub(crate) fn server_ids(&self) -> impl Iterator<Item = ApiServerId> + use<> {
        (0..self.servers.len() as u16).map(ApiServerId)
    }

    /// Returns the API servers in a zone, including failed ones.
    pub(crate) fn servers_in_zone(&self, zone: ZoneId) -> Vec<ApiServerId> {
        self.server_ids().filter(|server| self.servers[server.index()].zone == zone).collect()
    }

    /// Whether a request is a LIST or a watch that must be rejected because the watch cache is not initialized yet. The
    /// paginated LISTs of `kubectl get` are never rejected, because the API server reads them from etcd.
    pub(super) fn needs_uninitialized_watch_cache(&self, model: &Model, requests: &Requests, slot: u32) -> bool {
        let Request { aim: op, server, .. } = *requests.at(slot);
        let reads_watch_cache = matches!(op.verb_kind(), Verb::List | Verb::Watch) && !matches!(op, ApiOp::List(_));
        let cache = &self.servers[server.index()].watch_cache;
        let rejects_until_filled = model.parameters.watch_cache.refuses_until_filled;
        reads_watch_cache
            && !cache.is_filled()
            && rejects_until_filled.holds(self.fleet.at(server).kind.minor, RESILIENT_WATCH_CACHE_SINCE_MINOR)
    }
}

/// The API client of one component on one API server instance.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ComponentClient {
    /// The number of requests sent so far. It is part of the seed of each request's random numbers.
    pub(crate) request_count: u32,
    /// The periods in which all of the component's requests failed.
    pub(crate) outage: OutageTracker,
    /// The component's startup progress after it has acquired the leader lease.
    pub(crate) startup: LeaderStartup,
}

/// The startup progress of a new leader. The leader becomes active once its initial LISTs have succeeded and its
/// startup delay has ended.
///
/// Each new leader gets a new generation number. A completed step is stored as that number, so that a step completed by
/// an earlier leader is not counted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeaderStartup {
    /// The leader's generation when its initial LISTs succeeded.
    pub(crate) generation_with_synced_caches: Option<u32>,
    /// The leader's generation when its startup delay ended.
    pub(crate) generation_past_startup_delay: Option<u32>,
    /// The backoff after failed LISTs.
    pub(crate) backoff: Backoff,
}

/// Returns the namespace index of each workload. Each namespace is numbered with the index of the first workload that
/// it contains.
fn namespace_indices(plan: &Plan) -> Vec<u32> {
    let mut index_by_namespace: BTreeMap<&str, u32> = BTreeMap::new();
    let numbered = (0..).zip(&plan.deployments);
    numbered.map(|(index, workload)| *index_by_namespace.entry(workload.namespace.as_str()).or_insert(index)).collect()
}
