//! The settings of calls between workloads: mutually exclusive calls, operations, client-side load balancing, and the
//! cost of each class of requests.

use super::is_default;
use serde::{Deserialize, Serialize};
use sim_kernel::{Distribution, SimDuration};
use sim_traffic::Algorithm;
pub use sim_traffic::CpuQuota;

/// A call's membership in a group of mutually exclusive calls. A request makes exactly one call of the group. The calls
/// of a group must be adjacent in the calling workload's list of calls.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Alternative {
    /// The name of the group of mutually exclusive calls.
    pub group: String,
    /// The call's weight, relative to the other calls of the group that apply to the request. It must be at least 0.
    pub weight: f64,
}

impl Alternative {
    /// Creates an alternative in `group`.
    pub fn new(group: impl Into<String>, weight: f64) -> Self {
        Self { group: group.into(), weight }
    }
}

/// gRPC's client-side balancing: the caller resolves a headless Service and keeps a connection to each pod.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClientBalancing {
    /// The algorithm that picks a pod for each call.
    pub algorithm: Algorithm,
    /// The minimum time between two DNS resolutions.
    pub resolve_interval: SimDuration,
    /// The time for which DNS may return a stale list of pods.
    pub dns_ttl: SimDuration,
}

impl ClientBalancing {
    /// The default minimum time between resolutions. Source: grpc/grpc-go, internal/resolver/dns/dns_resolver.go,
    /// `MinResolutionInterval`.
    pub(crate) const RESOLVE_INTERVAL: SimDuration = SimDuration::from_secs(30);
    /// The default TTL of cluster DNS records. Source: coredns/coredns, plugin/kubernetes/README.md, `ttl`.
    pub(crate) const DNS_TTL: SimDuration = SimDuration::from_secs(5);

    /// Creates the settings with the defaults of grpc-go and CoreDNS.
    pub fn new(algorithm: Algorithm) -> Self {
        Self { algorithm, resolve_interval: Self::RESOLVE_INTERVAL, dns_ttl: Self::DNS_TTL }
    }

    /// Returns the age distribution of the pod list in a DNS response, in seconds: uniform up to the TTL.
    pub(crate) fn dns_lag(&self) -> Distribution {
        let ttl = self.dns_ttl.as_secs_f64();
        if ttl > 0.0 { Distribution::uniform(0.0, ttl) } else { Distribution::constant(0.0) }
    }
}

/// The service time and CPU time that a workload spends on one class of requests. A field that is `None` defaults to
/// the workload's value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ClassCost {
    /// The service time of a request in seconds, excluding the time spent on outbound calls.
    pub service_time: Option<Distribution>,
    /// The mean CPU time of a request, which is part of its service time.
    pub cpu_per_request: Option<SimDuration>,
}

/// A kind of request that one workload or dependency handles, with the outbound calls that such a request causes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Operation {
    /// The name, which is unique among the operations of its workload or dependency.
    pub name: String,
    /// The relative probability that this operation is chosen when the caller names no operation. It must be at
    /// least 0.
    pub weight: f64,
    /// The service time in seconds, excluding outbound calls. `None` uses the server's service time. The mean CPU time
    /// scales in proportion to the service time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub service_time: Option<Distribution>,
    /// The operation's outbound calls, in order. Any calls of the server that belong to no operation are made first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub steps: Vec<OperationStep>,
}

impl Operation {
    /// Creates an operation without steps, with the server's service time.
    pub fn new(name: impl Into<String>, weight: f64) -> Self {
        Self { name: name.into(), weight, service_time: None, steps: Vec::new() }
    }
}

/// A step of an [`Operation`], which makes one of the server's calls one or more times in a row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OperationStep {
    /// The name of the call. The step is skipped if the server has no such call.
    pub call: String,
    /// The number of times that the call is made in a row.
    pub times: u32,
    /// The number of concurrent calls per repetition. For example, 2.3 means two calls, plus a third with probability
    /// 0.3.
    pub fan_out: f64,
    /// Whether the first repetition is concurrent with the last repetition of the previous step.
    #[serde(default, skip_serializing_if = "is_default")]
    pub with_previous: bool,
    /// The operation to request from the called server. If that server has no operation of this name, a random
    /// operation is used.
    #[serde(default, skip_serializing_if = "is_default")]
    pub operation: Option<String>,
}

impl OperationStep {
    /// Creates a step that makes a call once, after the previous step.
    pub fn new(call: impl Into<String>) -> Self {
        Self { call: call.into(), times: 1, fan_out: 1.0, with_previous: false, operation: None }
    }
}

/// A stage of pod termination.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum TerminationStep {
    /// The kubelet observes the deletion, and starts the preStop hook if there is one.
    PreStop,
    /// The server gets SIGTERM.
    Sigterm,
}
