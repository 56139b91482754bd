//! The traffic settings that have no field in [`crate::plan::Traffic`].

use super::{
    Alternative, ClassCost, ClientBalancing, DependencyCall, Operation, Proxy, ProxyPolicy, Service, TerminationStep,
    is_default,
};
use crate::plan::ZoneId;
use crate::plan::traffic::{Source, Traffic};
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// Additional settings of traffic sources, servers, service-to-service calls and load balancers. Each map is keyed by
/// name. Anything that is not listed uses the default settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TrafficSettings {
    /// The settings of each traffic source (a population of clients).
    #[serde(skip_serializing_if = "is_default")]
    pub sources: BTreeMap<String, SourceSettings>,
    /// The settings of each workload that serves requests.
    #[serde(skip_serializing_if = "is_default")]
    pub servers: BTreeMap<String, ServerSettings>,
    /// The settings of each call from one workload to another.
    #[serde(skip_serializing_if = "is_default")]
    pub calls: BTreeMap<String, CallSettings>,
    /// The settings of load balancers. An entry with zones has the key `NAMESPACE/NAME`, with the namespace of the
    /// backend, because a name is unique only in its namespace.
    #[serde(skip_serializing_if = "is_default")]
    pub load_balancers: BTreeMap<String, LoadBalancerSettings>,
}

impl TrafficSettings {
    /// Returns the route that the requests of a traffic source take, such as `NLB -> ingress-nginx -> web`. Returns
    /// `None` if the requests pass through no proxy.
    pub fn path_of(&self, traffic: &Traffic, source: &Source) -> Option<String> {
        let hops = self.sources.get(&source.name).map(|settings| &settings.path).filter(|hops| !hops.is_empty())?;
        let balancer = source.load_balancer.and_then(|index| traffic.load_balancers.get(index));
        Some(format!("{} -> {}", balancer.map_or("ClusterIP", |it| it.kind.name()), hops.join(" -> ")))
    }
}

/// The synthetic requests to the public services that have no stated or measured traffic. The fields stand in for
/// [`crate::Plan::traffic`] and its objects; see [`crate::Model::with_synthetic_traffic`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SyntheticTraffic {
    /// One source for each entry point, with the load balancers and workloads on its path.
    pub traffic: Traffic,
    /// The counterpart of [`super::Objects::traffic`].
    #[serde(skip_serializing_if = "is_default")]
    pub settings: TrafficSettings,
    /// The counterpart of [`super::Objects::services`].
    #[serde(skip_serializing_if = "is_default")]
    pub services: Vec<Service>,
    /// The counterpart of [`super::Objects::dependency_calls`].
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) dependency_calls: Vec<DependencyCall>,
}

impl SyntheticTraffic {
    /// The time between two requests of one source. The value is an assumption: it gives enough requests in ten seconds
    /// to tell a service that loses two thirds of them from one that is down.
    pub(crate) const INTERVAL: SimDuration = SimDuration::from_millis(200);
    /// The lowest rate, in requests per second, at which stated traffic replaces synthetic requests. At a lower rate, an
    /// outage of some tens of seconds fails too few requests to be noticed.
    pub const STATED_RATE_MIN: f64 = 1.0;
    /// The time for which all sources send before a fault or change, or else at the start. It gives the usual latency, and
    /// opens the connections that steady traffic would have: it is the default of `app_client.connection_age`.
    pub(crate) const LEAD_TIME: SimDuration = SimDuration::from_secs(60);
    /// The longest time between two syncs with the cluster while any source sends or fails. Faults and changes of pods
    /// are reported at once, so this delays only what the cluster itself takes many seconds to notice, such as a node
    /// that stops being a target.
    pub(crate) const SYNC_PERIOD: SimDuration = SimDuration::from_secs(5);
    /// The time between two syncs while all requests would succeed.
    pub(crate) const IDLE_SYNC_PERIOD: SimDuration = SimDuration::from_secs(60);
    /// The time that a load balancer may take to use a workload's first pod. Requests that fail until then are ignored,
    /// because the first start of a workload is no outage. The value is an assumption, well above the registration time
    /// of an NLB.
    pub(crate) const FIRST_REGISTRATION_MAX: SimDuration = SimDuration::from_mins(5);

    /// Returns the request rate of one source.
    pub fn requests_per_second() -> f64 {
        1.0 / Self::INTERVAL.as_secs_f64()
    }
}

/// The stored form of [`sim_traffic::Dial`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ClientDial {
    /// Like Go.
    #[default]
    Sequential,
    /// Like Node.
    HappyEyeballs,
    /// Without a second address.
    OneAddress,
}

/// Additional settings of a traffic source.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SourceSettings {
    /// The names of the proxies that the requests pass through, followed by the backend workloads. The list is empty if
    /// the requests pass through no proxy.
    #[serde(skip_serializing_if = "is_default")]
    pub path: Vec<String>,
    /// The name of the request class (the type of request) that this source sends. Each server looks up the cost of a
    /// request under this name in [`ServerSettings::classes`]. With `None`, the name of the traffic source is used.
    #[serde(skip_serializing_if = "is_default")]
    pub class: Option<String>,
    /// The maximum time for which a client reuses a connection; `None` to use the parameter
    /// `app_client.connection_age`.
    #[serde(skip_serializing_if = "is_default")]
    pub max_connection_age: Option<SimDuration>,
}

/// Additional settings of a workload that serves requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServerSettings {
    /// The proxy that runs in the workload's pods, either as the main container or as a sidecar.
    #[serde(skip_serializing_if = "is_default")]
    pub proxy: Option<Proxy>,
    /// The service time and CPU time of each request class (a named type of request), keyed by class name. A class that
    /// is not listed uses the workload's defaults.
    #[serde(skip_serializing_if = "is_default")]
    pub classes: BTreeMap<String, ClassCost>,
    /// The operations that the workload serves. For a downstream call that these operations make,
    /// [`crate::plan::traffic::Call::fan_out`] is the mean number of calls per request.
    #[serde(skip_serializing_if = "is_default")]
    pub operations: Vec<Operation>,
    /// Whether a request's CPU time is drawn independently, instead of being proportional to its service time.
    #[serde(skip_serializing_if = "is_default")]
    pub has_independent_cpu: bool,
    /// The coefficient of variation of the CPU time, from 0.1 to 10; `None` means 1. It applies only with
    /// `has_independent_cpu`, where the CPU time follows a gamma distribution.
    #[serde(skip_serializing_if = "is_default")]
    pub cpu_variation: Option<f64>,
    /// The connection age at which the server asks a client to reconnect.
    #[serde(skip_serializing_if = "is_default")]
    pub max_connection_age: Option<SimDuration>,
    /// Whether the server skips a queued request whose client is no longer waiting.
    #[serde(skip_serializing_if = "is_default")]
    pub drops_abandoned: bool,
    /// The termination step from which a terminating pod fails the HTTP health checks of load balancers.
    #[serde(skip_serializing_if = "is_default")]
    pub fails_health_check: Option<TerminationStep>,
    /// How a container that has just started is slower than a warm one.
    #[serde(skip_serializing_if = "is_default")]
    pub warm_up: Option<WarmUp>,
}

/// The time in which a new container compiles its code and fills its caches. It begins with the first request.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WarmUp {
    /// The time until requests have their usual cost.
    pub duration: SimDuration,
    /// The factor on the service time and CPU time of the first request, at least 1. It falls evenly to 1.
    pub slowdown: f64,
}

impl WarmUp {
    /// The slowdown unless one is stated. The value is an assumption.
    pub const DEFAULT_SLOWDOWN: f64 = 3.0;

    /// Creates a warm-up.
    pub fn new(duration: SimDuration, slowdown: f64) -> WarmUp {
        WarmUp { duration, slowdown }
    }
}

/// Additional settings of a call from one workload to another.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallSettings {
    /// The policy of the proxy in the calling pod; `None` if the application makes the call directly.
    #[serde(skip_serializing_if = "is_default")]
    pub proxy: Option<ProxyPolicy>,
    /// The names of the traffic sources whose requests trigger the call; `None` for all sources.
    #[serde(skip_serializing_if = "is_default")]
    pub sources: Option<Vec<String>>,
    /// The group of mutually exclusive calls that this call belongs to. A request makes exactly one call of the group.
    #[serde(skip_serializing_if = "is_default")]
    pub alternative: Option<Alternative>,
    /// Whether this call runs in parallel with the previous call. Otherwise, it starts after the previous call has
    /// ended.
    #[serde(skip_serializing_if = "is_default")]
    pub with_previous: bool,
    /// The client-side load balancing, which finds the pods through DNS; `None` if kube-proxy picks the pod.
    #[serde(skip_serializing_if = "is_default")]
    pub balancing: Option<ClientBalancing>,
    /// How long the caller reuses a connection; `None` for no limit.
    #[serde(skip_serializing_if = "is_default")]
    pub max_connection_age: Option<SimDuration>,
    /// Whether the call was inferred from an address in the calling workload's configuration, rather than declared.
    #[serde(skip_serializing_if = "is_default")]
    pub guessed: bool,
}

impl CallSettings {
    /// Returns the relative probability that a request from the traffic source `source` makes this call. The result is
    /// 0 if that source never triggers the call. Otherwise, it is the call's weight within its group of mutually
    /// exclusive calls, or 1 if the call belongs to no group.
    pub fn weight_for(&self, source: &str) -> f64 {
        let applies = self.sources.as_ref().is_none_or(|names| names.iter().any(|name| name == source));
        if applies { self.alternative.as_ref().map_or(1.0, |alternative| alternative.weight) } else { 0.0 }
    }
}

/// Additional settings of a load balancer and its target group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LoadBalancerSettings {
    /// Whether this load balancer is a placeholder. The simulator adds one when traffic enters the cluster in a way
    /// that it does not model. Reports recommend no changes to a placeholder, because it does not exist in the real
    /// cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub is_stand_in: bool,
    /// The zones in which the load balancer has a subnet; empty for all zones of the cluster. It has no address in other
    /// zones, and sends their targets no requests (`Target.NotInUse`).
    #[serde(skip_serializing_if = "is_default")]
    pub zones: Vec<ZoneId>,
    /// The zones whose nodes are selected as instance targets; empty for all.
    #[serde(skip_serializing_if = "is_default")]
    pub target_zones: Vec<ZoneId>,
    /// The file and line that limit the zones, such as `web.yaml:12`.
    #[serde(skip_serializing_if = "is_default")]
    pub source: String,
}

impl LoadBalancerSettings {
    /// Returns whether the load balancer or its targets are in only some of the cluster's zones.
    pub fn limits_zones(&self) -> bool {
        !self.zones.is_empty() || !self.target_zones.is_empty()
    }

    /// Returns whether a target in `zone` can get requests.
    pub(crate) fn uses_targets_in(&self, zone: ZoneId) -> bool {
        [&self.zones, &self.target_zones].iter().all(|zones| zones.is_empty() || zones.contains(&zone))
    }
}
