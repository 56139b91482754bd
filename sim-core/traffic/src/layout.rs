//! The fixed configuration of a run: services, load balancers and clients. Nothing here has a default.

pub(crate) mod check;

pub use check::LayoutError;

use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

use crate::ids::{BalancerId, GroupId, ServiceId, ZoneId};

/// The fixed configuration of the traffic. Pods and nodes are reported separately, as [`Change`](crate::Change)s.
///
/// All probability distributions yield seconds. [`Layout::check`] lists the limits on the values.
#[derive(Clone, Debug, PartialEq)]
pub struct Layout {
    /// The number of zones, 1 to 15.
    pub zones: u8,
    /// The length of the time windows in which requests are counted. The first window starts at time zero.
    pub window: SimDuration,
    /// Round-trip times, and the settings of kube-proxy and DNS.
    pub network: Network,
    /// The timing and rate limit of the controller that registers targets.
    pub controller: Controller,
    /// The Services.
    pub services: Vec<Service>,
    /// The load balancers.
    pub balancers: Vec<Balancer>,
    /// The target groups. The Ingresses of one IngressGroup are separate target groups of one load balancer.
    pub groups: Vec<TargetGroup>,
    /// The request sources.
    pub sources: Vec<Source>,
}

/// The healthy network, kube-proxy, and the resolver in each pod.
#[derive(Clone, Debug, PartialEq)]
pub struct Network {
    /// The round-trip time within a zone.
    pub round_trip_in_zone: SimDuration,
    /// The round-trip time between two zones.
    pub round_trip_across_zones: SimDuration,
    /// The round-trip time between an external client and a load balancer.
    pub round_trip_outside: SimDuration,
    /// TCP's initial retransmission timeout. It doubles with each further loss.
    pub retransmission: SimDuration,
    /// The delay from an EndpointSlice write until a node's kube-proxy has applied it; drawn for each node.
    pub proxy_delay: sim_kernel::Distribution,
    /// The time that a pod waits for CoreDNS before it retries a query.
    pub dns_timeout: SimDuration,
    /// The total number of attempts per DNS lookup, 1 to 100.
    pub dns_attempts: u32,
}

/// The controller that synchronizes target groups with endpoints and nodes.
#[derive(Clone, Debug, PartialEq)]
pub struct Controller {
    /// The duration of one reconcile, without waiting for the rate limit.
    pub reconcile: sim_kernel::Distribution,
    /// The number of target groups that are reconciled concurrently, at least 1.
    pub workers: u32,
    /// The rate limit on RegisterTargets and DeregisterTargets calls per second, 0.001 to 10^6.
    pub calls_per_second: f64,
    /// The burst size of the API rate limit, in calls, at least 1.
    pub burst: u32,
    /// The maximum number of targets per call, at least 1.
    pub targets_per_call: u32,
}

/// A Service and the request handling of its pods.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// The number of requests that a pod processes concurrently, at least 1.
    pub workers: u32,
    /// The number of requests that may wait for a worker in a pod. Further requests are rejected.
    pub queue: u32,
    /// The processing time of a request, excluding queueing, throttling and calls.
    pub service_time: sim_kernel::Distribution,
    /// The fraction of the service time that is spent on a CPU, 0 to 1.
    pub cpu_share: f64,
    /// Whether a worker stays busy during its calls (a thread pool) or not (an event loop).
    pub holds_worker: bool,
    /// The idle time after which the server closes a connection; `None` for no limit.
    pub keep_alive: Option<SimDuration>,
    /// The Service's `spec.trafficDistribution`: the endpoints that kube-proxy prefers.
    pub distribution: TrafficDistribution,
    /// The bytes of a request and its response together.
    pub bytes: u32,
    /// The downstream calls that a pod makes, one after another, once it has processed a request. The calls between
    /// Services must not form a cycle.
    pub calls: Vec<Call>,
}

/// The endpoints that kube-proxy prefers, from a Service's `spec.trafficDistribution`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TrafficDistribution {
    /// No preference: all ready endpoints are equally likely.
    Any,
    /// `PreferClose` or `PreferSameZone`: endpoints in the same zone, otherwise any.
    SameZone,
    /// `PreferSameNode`: endpoints on the same node, otherwise in the same zone, otherwise any.
    SameNode,
}

/// A call from one service to another's ClusterIP.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// The service that is called.
    pub to: ServiceId,
    /// The number of parallel calls per request, 0 to 1,000. The request waits for all of them. A fractional part is
    /// the probability of one more call.
    pub fan_out: f64,
    /// Whether the request fails if the call does.
    pub required: bool,
    /// The connection, timeout and retry settings of the calling pods.
    pub client: Client,
}

/// The connection, timeout and retry settings of a client.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Client {
    /// The timeout of each attempt, above zero. For a client without a timeout, use TCP's retransmission limit.
    pub timeout: SimDuration,
    /// The timeout for establishing a connection.
    pub connect_timeout: SimDuration,
    /// The connection reuse policy.
    pub connections: Connections,
    /// The maximum age at which a connection is reused; `None` for no limit.
    pub connection_age_max: Option<SimDuration>,
    /// The number of attempts after the first, at most 100.
    pub retries: u32,
    /// The backoff before the first retry. It doubles with each further retry.
    pub backoff: SimDuration,
    /// The maximum backoff.
    pub backoff_max: SimDuration,
    /// The fraction of each backoff that is random, from 0 to 1 (full jitter).
    pub jitter: f64,
    /// A limit on retries, shared by all clients of the source or call.
    pub budget: Option<RetryBudget>,
}

impl Client {
    /// Returns the backoff after attempt number `attempt`, counted from 0. `uniform` is the random value for the
    /// jitter.
    pub(crate) fn retry_backoff(&self, attempt: u8, uniform: f64) -> SimDuration {
        let doubled = SimDuration::from_nanos(self.backoff.as_nanos().saturating_mul(1 << attempt.min(63)));
        doubled.min(self.backoff_max).scaled(1.0 - self.jitter * uniform)
    }
}

/// The connection reuse policy of a client. All requests on one connection go to the same pod. The exception is a layer
/// 7 load balancer, which terminates the connection and chooses a target for each request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Connections {
    /// A new connection for each attempt.
    PerRequest,
    /// HTTP/1.1: one request at a time per connection. The client reuses the connection that became idle last, or opens
    /// a new one.
    Pooled {
        /// The maximum number of idle connections.
        idle_max: u32,
        /// The time after which an idle connection is closed.
        idle_timeout: SimDuration,
    },
    /// HTTP/2 and gRPC: one connection for all requests.
    Multiplexed {
        /// The time without any response from the server after which the client replaces the connection.
        dead_after: SimDuration,
    },
}

/// A token bucket from which each retry takes one token.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RetryBudget {
    /// The tokens that each request adds to the bucket, such as 0.1.
    pub per_request: f64,
    /// The size of the bucket, which starts full.
    pub burst: f64,
}

/// A traffic source: a group of clients that send requests to one Service.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    /// The destination of the requests.
    pub entry: Entry,
    /// The arrival process.
    pub load: Load,
    /// The number of clients, 1 to 10^6. Each has its own connections and DNS cache. With [`Load::Closed`], each client
    /// is one user.
    pub clients: u32,
    /// The settings of each client.
    pub client: Client,
    /// The time for which a client caches a load balancer's addresses beyond their TTL.
    pub dns_cache: SimDuration,
}

/// The entry point of a source's requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    /// From outside the VPC, through a load balancer to this target group.
    Balancer(GroupId),
    /// Through a ClusterIP, from clients that are spread evenly over the available zones.
    ClusterIp(ServiceId),
}

/// The arrival process of a source.
#[derive(Clone, Debug, PartialEq)]
pub enum Load {
    /// Open loop: requests arrive regardless of the outcome of earlier ones.
    Open {
        /// Points of (time, requests per second up to 10^7) in time order, interpolated linearly. Two points at the
        /// same time form a step. The rate is constant before the first point and after the last.
        rates: Vec<(SimDuration, f64)>,
        /// The period after which the rate curve repeats; `None` if it does not repeat.
        period: Option<SimDuration>,
        /// Whether arrivals form a Poisson process. Otherwise, they are evenly spaced.
        poisson: bool,
    },
    /// Closed loop: each client waits for its response, thinks, and sends again.
    Closed {
        /// The think time after each response or failure.
        think: sim_kernel::Distribution,
        /// The minimum time between the starts of two requests of one client, above zero.
        pace: SimDuration,
    },
}

/// An Elastic Load Balancer: one node and one address in each of its zones.
#[derive(Clone, Debug, PartialEq)]
pub struct Balancer {
    /// The type of load balancer.
    pub kind: BalancerKind,
    /// The enabled zones, at least one. Targets in other zones receive no traffic.
    pub zones: Vec<ZoneId>,
    /// The idle timeout, above zero.
    pub idle_timeout: SimDuration,
    /// The timeout of a layer 7 load balancer for connecting to a target.
    pub connect_timeout: SimDuration,
    /// The delay from RegisterTargets to the first health check. A new target is healthy as soon as it passes one
    /// check.
    pub registration: sim_kernel::Distribution,
    /// The delay from DeregisterTargets until the target stops receiving new requests or connections.
    pub deregistration: sim_kernel::Distribution,
    /// The delay from the health check that marks a target unhealthy until the target stops receiving new requests or
    /// connections.
    pub ejection: sim_kernel::Distribution,
    /// The time that AWS takes to detect the failure or recovery of a load balancer node and to update DNS.
    pub zone_detection: sim_kernel::Distribution,
    /// The TTL of the load balancer's DNS records.
    pub dns_ttl: SimDuration,
    /// The load balancer's own capacity; `None` for unlimited.
    pub capacity: Option<Capacity>,
}

/// The types of load balancer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BalancerKind {
    /// An ALB. It routes each request, and uses all targets if none is healthy (fails open).
    Application,
    /// An NLB. It routes each connection, uses all targets if none is healthy (fails open), and resets connections to
    /// unhealthy targets.
    Network,
    /// A Classic Load Balancer with a TCP listener. It routes each connection.
    ClassicTcp,
    /// A Classic Load Balancer with an HTTP listener. It routes each request.
    ClassicHttp,
}

impl BalancerKind {
    /// Returns whether this type routes each request (layer 7) rather than each connection (layer 4).
    pub fn routes_requests(self) -> bool {
        matches!(self, Self::Application | Self::ClassicHttp)
    }

    /// Returns whether this type supports zonal shift.
    pub(crate) fn can_shift(self) -> bool {
        matches!(self, Self::Application | Self::Network)
    }

    /// Returns whether this type routes to all targets when none is healthy.
    pub(crate) fn fails_open(self) -> bool {
        matches!(self, Self::Application | Self::Network)
    }
}

/// The capacity of a load balancer that needs time to scale up.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Capacity {
    /// The initial capacity in requests per second, at least 1.
    pub initial: f64,
    /// The scaling factor. After each scaling period, the capacity grows to this multiple of the peak request rate.
    pub growth: f64,
    /// The time between two scaling steps, above zero.
    pub period: SimDuration,
}

/// The targets of one Service behind one load balancer.
#[derive(Clone, Debug, PartialEq)]
pub struct TargetGroup {
    /// The load balancer that routes to this target group.
    pub balancer: BalancerId,
    /// The Service that the targets serve.
    pub service: ServiceId,
    /// The type of target: pods or nodes.
    pub target_type: TargetType,
    /// The routing algorithm.
    pub algorithm: Algorithm,
    /// Whether cross-zone load balancing is enabled.
    pub cross_zone: bool,
    /// The settings of the targets' health checks.
    pub check: HealthCheck,
    /// The time after DeregisterTargets at which the target's requests and connections are reset. The reset waits until
    /// the target has stopped receiving new traffic. Zero disables connection draining. `None` leaves connections open,
    /// as an NLB does by default.
    pub deregistration_delay: Option<SimDuration>,
    /// The time over which a newly healthy target's weight ramps up linearly; zero disables slow start.
    pub slow_start: SimDuration,
}

/// The type of the targets in a target group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TargetType {
    /// Pods, registered by IP address.
    Ip,
    /// Nodes, with `externalTrafficPolicy: Cluster`: kube-proxy forwards to any endpoint.
    Instance,
    /// Nodes, with `externalTrafficPolicy: Local`: kube-proxy forwards to the node's own endpoints.
    InstanceLocal,
}

/// The algorithm that selects a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Algorithm {
    /// Round robin.
    RoundRobin,
    /// The target with the fewest outstanding requests.
    LeastOutstanding,
    /// A random target. This also models the flow hash algorithm of an NLB.
    Random,
}

/// A target group's health check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HealthCheck {
    /// Whether this is an HTTP check rather than a TCP check. An HTTP check waits in the pod's request queue, while a
    /// TCP check needs only an open port.
    pub http: bool,
    /// The time between the starts of consecutive checks, at least 100 ms.
    pub interval: SimDuration,
    /// The timeout of a check.
    pub timeout: SimDuration,
    /// Consecutive successes that make an unhealthy target healthy again.
    pub healthy_threshold: u32,
    /// Consecutive failures that make a target unhealthy.
    pub unhealthy_threshold: u32,
}
