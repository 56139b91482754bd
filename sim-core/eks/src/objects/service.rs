//! Services that select several workloads, and the entry points and calls that connect services.

use super::{PodSelector, is_default};
use crate::plan::traffic::{LoadBalancer, LoadBalancerKind, TargetType};
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use std::collections::{BTreeMap, BTreeSet};

/// A Service that receives traffic and selects the pods of several workloads.
///
/// Such a Service has its own entry in [`crate::plan::traffic::Traffic::servers`]. Traffic sources, load balancers and
/// calling workloads send their requests to that entry (see [`crate::plan::traffic::Traffic::is_shared_service`]).
///
/// A Service that selects only one workload needs no object of this type, because requests go directly to the
/// workload's entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Service {
    /// The file and line that define the Service, such as `web.yaml:12`.
    pub source: String,
    /// The name of the Service's entry in [`crate::plan::traffic::Traffic::servers`].
    pub name: String,
    /// The pod selector.
    pub selector: PodSelector,
}

/// The workloads behind each Service and gateway, whether or not traffic is simulated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceMap {
    /// The workloads that each Service selects, keyed by Service. The map contains every Service that selects several
    /// workloads, and every other Service that selects one of those workloads. All names have the form
    /// `namespace/name`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub selected: BTreeMap<String, Vec<String>>,
    /// The workloads that each ingress controller or gateway routes to, by the name of the gateway's workload.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub routed: BTreeMap<String, BTreeSet<String>>,
    /// The load balancers, Ingresses and routes through which requests from outside reach workloads.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub entry_points: BTreeSet<ServiceEntryPoint>,
    /// The required calls. If such a call fails, the caller's request fails too.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub calls: BTreeSet<ServiceCall>,
    /// The full names of the workloads that have clients, among those that often have none. These are bare pods and
    /// workloads with a negative priority if a Service, entry point or call leads to them, and DaemonSets if an entry
    /// point does.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub with_clients: BTreeSet<String>,
}

/// A load balancer, Ingress or route through which external requests reach workloads.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceEntryPoint {
    /// The full names of the workloads that receive the requests.
    pub workloads: Vec<String>,
    /// The full name of the workload that forwards the requests; `None` if they pass through no known proxy.
    #[serde(skip_serializing_if = "is_default")]
    pub proxy: Option<String>,
    /// The settings of the load balancer that sends requests directly to the workloads, if there is a known one.
    #[serde(skip_serializing_if = "is_default")]
    pub load_balancer: Option<TargetGroupSettings>,
}

/// The settings of a [`LoadBalancer`] that decide how soon it uses a new pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct TargetGroupSettings {
    kind: LoadBalancerKind,
    target_type: Option<TargetType>,
    check_interval: Option<SimDuration>,
    healthy_threshold: Option<u32>,
}

impl From<&LoadBalancer> for TargetGroupSettings {
    fn from(&LoadBalancer { kind, target_type, check_interval, healthy_threshold, .. }: &LoadBalancer) -> Self {
        TargetGroupSettings { kind, target_type, check_interval, healthy_threshold }
    }
}

impl From<TargetGroupSettings> for LoadBalancer {
    fn from(TargetGroupSettings { kind, target_type, check_interval, healthy_threshold }: TargetGroupSettings) -> Self {
        LoadBalancer { kind, target_type, check_interval, healthy_threshold, ..LoadBalancer::default() }
    }
}

/// A required call to workloads or to a dependency.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceCall {
    /// The full name of the calling workload.
    pub from: String,
    /// The full names of the workloads behind the called Service.
    #[serde(skip_serializing_if = "is_default")]
    pub workloads: Vec<String>,
    /// The name of the called dependency.
    #[serde(skip_serializing_if = "is_default")]
    pub dependency: Option<String>,
    /// The group of alternative calls that this call belongs to.
    #[serde(skip_serializing_if = "is_default")]
    pub one_of: Option<String>,
    /// Whether the call was inferred from an address in the caller's configuration.
    #[serde(skip_serializing_if = "is_default")]
    pub is_guessed: bool,
    /// Whether the caller opens a connection, and so makes a DNS lookup, for each request.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_dns: bool,
}

/// A Service, or a single workload, whose downtime is measured. It counts as down while none of its pods is serving.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MonitoredService {
    /// The Service or workload, as `namespace/name`.
    pub name: String,
    /// The name in metrics such as `workload.NAME.downtime`.
    pub metric_name: String,
    /// The workloads that provide the pods, as indices into [`crate::Plan::deployments`].
    pub workloads: Vec<usize>,
    /// Whether this entry counts in the metrics that aggregate over all services. It is false in three cases:
    ///
    /// - The entry is a workload that a Service's entry already includes.
    /// - The entry has no clients, and consists of bare pods or has a negative priority, as overprovisioning pods do.
    /// - The entry is a Service that selects the same workloads as an earlier Service.
    pub is_service: bool,
}
