//! The parts of a call graph: alternatives, client-side balancing, and what request classes cost.

use serde::{Deserialize, Serialize};
use sim_kernel::{Law, SimDuration};
use sim_traffic::Algorithm;

/// Makes a call one of several adjacent calls, of which a request makes exactly one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Alternative {
    /// The name that the alternatives share.
    pub group: String,
    /// Its chance, relative to the other alternatives that apply to a request; at least 0.
    pub weight: f64,
}

impl Alternative {
    /// An alternative of this group, with this weight.
    pub fn new(group: impl Into<String>, weight: f64) -> Self {
        Self { group: group.into(), weight }
    }
}

/// gRPC's client-side balancing: the caller resolves a headless Service and keeps a connection to each pod.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClientBalancing {
    /// How the caller picks a pod for each call.
    pub algorithm: Algorithm,
    /// The minimum time between two resolutions.
    pub resolve_interval: SimDuration,
    /// How long DNS may answer with an old list of pods.
    pub dns_ttl: SimDuration,
}

impl ClientBalancing {
    /// Source: grpc/grpc-go, internal/resolver/dns/dns_resolver.go, `MinResolutionInterval`.
    pub const RESOLVE_INTERVAL: SimDuration = SimDuration::from_secs(30);
    /// Source: coredns/coredns, plugin/kubernetes/README.md, `ttl`.
    pub const DNS_TTL: SimDuration = SimDuration::from_secs(5);

    /// With the defaults of grpc-go and CoreDNS.
    pub fn new(algorithm: Algorithm) -> Self {
        Self { algorithm, resolve_interval: Self::RESOLVE_INTERVAL, dns_ttl: Self::DNS_TTL }
    }

    /// How old the list of pods in a DNS answer is, in seconds: any age up to the TTL.
    pub(crate) fn dns_lag(&self) -> Law {
        let ttl = self.dns_ttl.as_secs_f64();
        if ttl > 0.0 { Law::uniform(0.0, ttl) } else { Law::constant(0.0) }
    }
}

/// The cost of one request class to a workload. Where a field is `None`, the workload's own value holds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ClassCost {
    /// A request's own time in the pod, in seconds.
    pub service_time: Option<Law>,
    /// The mean CPU time of a request, which is part of its service time.
    pub cpu_per_request: Option<SimDuration>,
}

/// A moment in the termination of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum TerminationStep {
    /// The kubelet learns of the deletion, and starts the preStop hook if there is one.
    PreStop,
    /// The server gets SIGTERM.
    Sigterm,
}
