//! The options of client-side balancing and of proxies. Distributions are in seconds.
//!
//! | | [`Balancing`] | [`Proxy`] |
//! |---|---|---|
//! | a route of ingress-nginx or of an Istio gateway | [`Discovery::Watch`] | [`ProxyRole::Gateway`] |
//! | the same with `service-upstream` | none | [`ProxyRole::Gateway`] |
//! | a call through a sidecar | [`Discovery::Watch`] | [`ProxyRole::Sidecar`] |
//! | gRPC's `round_robin` on a headless Service | [`Discovery::Dns`] | none |

mod check;

use serde::{Deserialize, Serialize};
use sim_kernel::{Law, SimDuration};

use crate::facts::Symptom;
use crate::layout::{Algorithm, Client};

/// Each calling pod keeps its own list of ready endpoints and picks a pod for each attempt, bypassing kube-proxy.
///
/// The call's [`Client::connections`] then applies to each pair of pods.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Balancing {
    /// How the list is kept up to date.
    pub discovery: Discovery,
    /// From a write of the EndpointSlice until a calling pod, or DNS, knows of it; drawn for each pod.
    pub lag: Law,
    /// [`Algorithm::LeastOutstanding`] is Envoy's least request: the less busy of two random pods, by the caller's count.
    pub algorithm: Algorithm,
    /// How often a retry picks again if it gets a pod that the request has tried, at most 1,000. Istio has 5.
    /// ingress-nginx has 0: its retry takes whichever pod is next in turn.
    pub reselections: u32,
    /// Prefer the caller's zone, with this overprovisioning factor (1.4 in Envoy; 1 to 1,000). The zone keeps the fraction
    /// min(1, factor × the fraction of its pods that are not ejected).
    pub locality: Option<f64>,
    /// Passive health checks, which each calling pod makes for itself.
    pub outlier_detection: Option<OutlierDetection>,
}

impl Balancing {
    /// Round robin, without reselection, locality and outlier detection.
    pub fn new(discovery: Discovery, lag: Law) -> Self {
        let algorithm = Algorithm::RoundRobin;
        Self { discovery, lag, algorithm, reselections: 0, locality: None, outlier_detection: None }
    }
}

/// Where a calling pod gets its list of endpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Discovery {
    /// Every change is pushed to it.
    Watch,
    /// As in gRPC: it resolves a headless Service again only after a connection has closed or failed, and passes over
    /// pods to which it cannot connect. Needs [`Connections::Multiplexed`](crate::Connections::Multiplexed).
    Dns {
        /// The minimum time between two resolutions (30 s in grpc-go).
        min_interval: SimDuration,
    },
}

/// Envoy's outlier detection by consecutive errors. Failed connections, resets and timeouts count as gateway errors.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct OutlierDetection {
    /// The number of consecutive errors of any kind that eject a pod; 0: never.
    pub consecutive_5xx: u32,
    /// The same without status 500.
    pub consecutive_gateway_errors: u32,
    /// The time between the sweeps that end ejections, above zero.
    pub interval: SimDuration,
    /// An ejection lasts this long times the number of ejections. Each sweep that a pod stays in takes one off.
    pub base_ejection_time: SimDuration,
    /// The longest ejection, unless the base time is longer.
    pub max_ejection_time: SimDuration,
    /// A pod is ejected only if no more than this percentage of the list is then ejected, 0 to 100.
    pub max_ejection_percent: f64,
    /// If less than this percentage is left, ejections are ignored; 0 to 100.
    pub panic_threshold_percent: f64,
}

impl OutlierDetection {
    /// Ejects any number of pods for a fixed time, without a panic threshold.
    pub fn new(consecutive_5xx: u32, interval: SimDuration, base_ejection_time: SimDuration) -> Self {
        Self {
            consecutive_5xx,
            consecutive_gateway_errors: 0,
            interval,
            base_ejection_time,
            max_ejection_time: base_ejection_time,
            max_ejection_percent: 100.0,
            panic_threshold_percent: 0.0,
        }
    }
}

/// A call is made by an HTTP proxy.
///
/// The call's [`Client`] is then the proxy's: its timeout for each attempt once connected, connect timeout, connections, retries, backoff
/// and retry budget.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Proxy {
    /// Whose requests it forwards.
    pub role: ProxyRole,
    /// The failures that it retries. It never retries for lack of endpoints.
    pub retry_on: Vec<RetryOn>,
    /// The fraction of requests that are not retried once they have been sent, as POST in nginx; 0 to 1.
    pub non_idempotent: f64,
    /// The timeout of all attempts together, above zero: Envoy's route timeout.
    pub timeout: Option<SimDuration>,
    /// No retry starts later than this after the first attempt: nginx's `proxy_next_upstream_timeout`.
    pub retry_within: Option<SimDuration>,
    /// Its status codes when the last attempt got none.
    pub codes: StatusCodes,
}

impl Proxy {
    /// A proxy that retries nothing and has no overall timeout.
    pub fn new(role: ProxyRole, codes: StatusCodes) -> Self {
        Self { role, retry_on: Vec::new(), non_idempotent: 0.0, timeout: None, retry_within: None, codes }
    }
}

/// Where a proxy runs. It cancels a request when its own client does, which is no error of the called pod; that
/// pod still finishes its work.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum ProxyRole {
    /// The calling pod is the proxy and the call is a route, so its status is passed on. Its fan-out is at most 1.
    Gateway,
    /// The application calls through a sidecar, with this client. Its timeout covers all of the sidecar's attempts, and each
    /// of its retries starts them again. Its retry budget stands in for the sidecar's. If the call fails,
    /// the application answers 500.
    Sidecar(Client),
}

/// A failure that a proxy can retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum RetryOn {
    /// The connection was refused.
    Refused,
    /// The connect timeout expired.
    ConnectTimeout,
    /// The pod had closed the connection before it read the request, as with HTTP/2's `REFUSED_STREAM`.
    ResetBeforeRequest,
    /// Any reset.
    Reset,
    /// The timeout of one attempt expired.
    Timeout,
    /// The pod answered 500.
    Http500,
    /// The pod answered 502.
    Http502,
    /// The pod or its sidecar answered 503, or gRPC's `UNAVAILABLE`.
    Http503,
    /// The pod answered 504.
    Http504,
}

/// The status that a proxy returns for each failure of its own. A pod's 5xx passes through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StatusCodes {
    /// The connection was refused or reset.
    pub reset: Symptom,
    /// The connect timeout expired.
    pub connect_timeout: Symptom,
    /// The timeout of the attempt, or of all attempts, expired.
    pub timeout: Symptom,
    /// The list has no pod to pick.
    pub no_endpoint: Symptom,
}

impl StatusCodes {
    /// `ngx_http_upstream_next`, and ingress-nginx's `balancer.rewrite` for an empty list.
    pub const NGINX: Self = Self {
        reset: Symptom::Http502,
        connect_timeout: Symptom::Http504,
        timeout: Symptom::Http504,
        no_endpoint: Symptom::Http503,
    };
    /// Envoy's response flags UF and UC, UF, UT, and UH.
    pub const ENVOY: Self = Self {
        reset: Symptom::Http503,
        connect_timeout: Symptom::Http503,
        timeout: Symptom::Http504,
        no_endpoint: Symptom::Http503,
    };
}
