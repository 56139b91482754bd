//! What the input says about the VPC, beyond [`crate::plan::Network`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::plan::AwsService;

/// Facts about the VPC. Security groups and subnets are indices into the lists of [`crate::plan::Network`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct VpcFacts {
    /// The security groups of interface endpoints. Any other endpoint admits the whole VPC.
    #[serde(skip_serializing_if = "is_default")]
    pub endpoint_groups: Vec<(AwsService, usize)>,
    /// The security groups that may have more rules than the input shows.
    #[serde(skip_serializing_if = "is_default")]
    pub incomplete_groups: Vec<usize>,
    /// The node groups and NodePools whose security groups are assumed, by index.
    #[serde(skip_serializing_if = "is_default")]
    pub assumed_members: Vec<usize>,
    /// Whether the node autoscaler is that of a built-in scenario, on the user's cluster.
    #[serde(skip_serializing_if = "is_default")]
    pub assumes_autoscaler: bool,
    /// The subnets whose free addresses were observed, with that number.
    #[serde(skip_serializing_if = "is_default")]
    pub free_addresses: Vec<(usize, u32)>,
    /// The container ports to which proxies send requests, by the workload's full name.
    #[serde(skip_serializing_if = "is_default")]
    pub routed_ports: BTreeMap<String, Vec<u16>>,
    /// Likewise for calls.
    #[serde(skip_serializing_if = "is_default")]
    pub called_ports: BTreeMap<String, Vec<u16>>,
}
