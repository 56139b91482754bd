//! The API: its servers, what stands in front of them, whom they ask, and the components beside them.

use crate::cause::Cause;
use crate::control_plane_placement::{CONTROL_PLANE_ZONES, Placement};
use crate::engine::api_server::authentication::{Sts, TokenCache};
use crate::engine::api_server::fleet::Fleet;
use crate::engine::api_server::load_balancer::Nlb;
use crate::engine::api_server::scaling::Scaling;
use crate::engine::api_server::server::ApiServer;
use crate::engine::api_server::watchers::Audience;
use crate::engine::api_server::webhooks::Webhooks;
use crate::engine::clients::backoff::Backoff;
use crate::engine::clients::outage::Outage;
use crate::engine::leader_election::lease::LeaderLease;
use crate::engine::settings::{kind_at_start, parameters_of};
use crate::ids::{ApiServerId, Component};
use crate::plan::Plan;
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// The API without etcd.
#[derive(Clone)]
pub(crate) struct Api {
    /// The load balancer in front of the API servers.
    pub nlb: Nlb,
    /// The API servers.
    pub servers: Vec<ApiServer>,
    /// The instances that run the API servers.
    pub fleet: Fleet,
    /// How loaded a standard control plane has been.
    pub scaling: Scaling,
    /// Who reviews writes.
    pub webhooks: Webhooks,
    /// Who vouches for IAM tokens.
    pub sts: Sts,
    /// The identities that the API servers remember, by server.
    pub token_caches: Vec<TokenCache>,
    /// Who watches, by server.
    pub audiences: Vec<Audience>,
    /// The API servers that do not learn of what etcd commits.
    pub deaf_servers: Vec<ApiServerId>,
    /// By deployment: the first one of the same namespace.
    pub namespaces: Vec<u32>,
    /// The leases of the components, by component.
    pub leases: Vec<LeaderLease>,
    /// Why each component's holder cannot renew.
    pub leadership_causes: Vec<Cause>,
    /// The components as clients, by component and server.
    pub components: Vec<Vec<ComponentClient>>,
    /// Their loopback connections, by component and server.
    pub loopbacks: Vec<Vec<u32>>,
    /// Longest time without an acting controller manager.
    pub failover_time: Option<SimDuration>,
}

impl Api {
    /// API servers where the provider has placed them, with the leader of every component on one of them.
    pub fn new(plan: &Plan, placement: &Placement) -> Self {
        let (parameters, zones) = (&plan.parameters, &placement.api_servers);
        let instance = parameters_of(plan, kind_at_start(plan));
        let holder =
            zones.iter().position(|zone| *zone == placement.controllers).expect("controllers run on an API server");
        let lease = || LeaderLease::new(ApiServerId(holder as u16), zones.len() as u16, &parameters.leader_election);
        let server = |zone| ApiServer::new(zone, CONTROL_PLANE_ZONES.into(), &instance);
        Api {
            nlb: Nlb::new(plan.cluster.zones.len(), zones, &parameters.nlb),
            servers: zones.iter().copied().map(server).collect(),
            fleet: Fleet::new(zones.len(), kind_at_start(plan)),
            scaling: Scaling::default(),
            webhooks: Webhooks::new(&plan.webhooks),
            sts: Sts::default(),
            token_caches: vec![TokenCache::default(); zones.len()],
            audiences: vec![Audience::default(); zones.len()],
            deaf_servers: Vec::new(),
            namespaces: namespaces(plan),
            leases: Component::ALL.map(|_| lease()).to_vec(),
            leadership_causes: vec![None; Component::ALL.len()],
            components: vec![vec![ComponentClient::default(); zones.len()]; Component::ALL.len()],
            loopbacks: Vec::new(),
            failover_time: None,
        }
    }
}

/// A component on an API server instance as a client.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ComponentClient {
    /// Requests so far: the ordinal of their draws.
    pub(crate) requests: u32,
    /// Times in which it had nothing but failures.
    pub(crate) outage: Outage,
    /// What a new leader among its candidates has for its start.
    pub(crate) start: Start,
}

/// What a new leader has: it acts when it has both, in the generation of its candidate.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Start {
    /// Its first lists.
    pub(crate) listed: Option<u32>,
    /// Its time to start.
    pub(crate) ready: Option<u32>,
    /// The pauses of its lists.
    pub(crate) backoff: Backoff,
}

/// By deployment: the first one of the same namespace.
fn namespaces(plan: &Plan) -> Vec<u32> {
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    let numbered = (0..).zip(&plan.deployments);
    numbered.map(|(index, planned)| *seen.entry(planned.namespace.as_str()).or_insert(index)).collect()
}
