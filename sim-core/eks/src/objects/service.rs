//! Services over several workloads.

use super::PodSelector;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A Service that traffic reaches and whose selector matches the pods of several workloads.
///
/// Traffic, load balancers and calls address it through an entry of [`crate::plan::traffic::Traffic::servers`], see
/// [`crate::plan::traffic::Traffic::is_shared_service`]. The entry of a single workload is the shorthand for its own Service.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Service {
    /// File and line, such as `web.yaml:12`.
    pub source: String,
    /// The name of its entry among the plan's servers.
    pub name: String,
    /// Its pods.
    pub selector: PodSelector,
}

/// Which workloads stand behind which Services and gateways, whether or not traffic is simulated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceMap {
    /// The workloads of each Service that selects several, and of each other Service of those workloads.
    /// All names are `namespace/name`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub selected: BTreeMap<String, Vec<String>>,
    /// The workloads that each ingress controller or gateway has routes to, by the name of its own workload.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub routed: BTreeMap<String, BTreeSet<String>>,
}

/// Pods of which at least one must serve: those of a Service, or of a single workload.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MonitoredService {
    /// The Service or workload, as `namespace/name`.
    pub name: String,
    /// Its name in metrics such as `workload.NAME.downtime`.
    pub metric_name: String,
    /// Indices into [`crate::Plan::deployments`].
    pub workloads: Vec<usize>,
    /// Whether it counts in the metrics of all services. A workload does not if a Service stands for it, or if its
    /// priority is negative, as that of placeholder pods is. Of Services with the same workloads only one does.
    pub is_service: bool,
}
