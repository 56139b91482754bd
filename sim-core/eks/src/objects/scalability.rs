//! What matters only to how far a cluster scales. No run reads it.

use super::is_default;
use crate::plan::traffic::LoadBalancerKind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The objects that count against quotas, and the add-ons that follow the cluster's size.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Scalability {
    /// The target groups of each load balancer, by its title.
    #[serde(skip_serializing_if = "is_default")]
    pub target_groups: BTreeMap<String, Vec<TargetGroup>>,
    /// The listener rules of each ALB beyond one for each target group, by its title.
    #[serde(skip_serializing_if = "is_default")]
    pub further_rules: BTreeMap<String, u64>,
    /// The number of Services.
    #[serde(skip_serializing_if = "is_default")]
    pub services: u64,
    /// The fewest and the most replicas of CoreDNS, if they follow the number of nodes and cores.
    #[serde(skip_serializing_if = "is_default")]
    pub coredns_autoscaling: Option<[u32; 2]>,
}

/// The targets of a load balancer for one Service.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TargetGroup {
    /// The type of the load balancer.
    pub kind: LoadBalancerKind,
    /// The indices of the workloads whose pods are the targets; `None` if every node is one.
    pub workloads: Option<Vec<usize>>,
    /// Whether an NLB sends connections to the targets in other zones.
    pub is_cross_zone: bool,
}
