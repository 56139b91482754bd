//! The state of the API tier: the API servers, their load balancer, authentication, webhooks and co-located components.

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

/// The control plane, without etcd.
#[derive(Clone)]
pub(crate) struct Api {
    /// The load balancer in front of the API servers.
    pub nlb: Nlb,
    /// The API servers.
    pub servers: Vec<ApiServer>,
    /// The instances that run the API servers.
    pub fleet: Fleet,
    /// The recent load of a standard control plane.
    pub scaling: Scaling,
    /// The admission webhooks.
    pub webhooks: Webhooks,
    /// The service that verifies IAM tokens.
    pub sts: Sts,
    /// The token cache of each API server.
    pub token_caches: Vec<TokenCache>,
    /// The watchers of each API server.
    pub audiences: Vec<Audience>,
    /// The API servers that no longer receive changes from etcd.
    pub deaf_servers: Vec<ApiServerId>,
    /// The namespace of each workload, as the index of the first workload in that namespace.
    pub namespaces: Vec<u32>,
    /// The leader lease of each component.
    pub leases: Vec<LeaderLease>,
    /// The cause of the latest failed lease renewal of each component.
    pub leadership_causes: Vec<Cause>,
    /// The client state of each component instance, indexed by component and API server.
    pub components: Vec<Vec<ComponentClient>>,
    /// The loopback connection of each component instance, indexed by component and API server.
    pub loopbacks: Vec<Vec<u32>>,
    /// The longest time without an active controller manager.
    pub failover_time: Option<SimDuration>,
}

impl Api {
    /// Creates the API servers in the zones of `placement`, with the leaders of all components on one of them.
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

/// The API client of one component on one API server instance.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ComponentClient {
    /// The number of requests so far: the ordinal of their draws.
    pub(crate) requests: u32,
    /// The periods in which all of its requests failed.
    pub(crate) outage: Outage,
    /// The startup progress after it has acquired the leader lease.
    pub(crate) start: Start,
}

/// The startup progress of a new leader. It becomes active when both steps are complete in its current generation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Start {
    /// The generation in which its initial LISTs succeeded.
    pub(crate) listed: Option<u32>,
    /// The generation in which its startup delay ended.
    pub(crate) ready: Option<u32>,
    /// The backoff after failed LISTs.
    pub(crate) backoff: Backoff,
}

/// Returns the namespace of each workload, as the index of the first workload in that namespace.
fn namespaces(plan: &Plan) -> Vec<u32> {
    let mut seen: BTreeMap<&str, u32> = BTreeMap::new();
    let numbered = (0..).zip(&plan.deployments);
    numbered.map(|(index, planned)| *seen.entry(planned.namespace.as_str()).or_insert(index)).collect()
}
