//! The settings of traffic that [`crate::plan::Traffic`] cannot hold, by the names of its entries.

use super::is_default;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Further settings of sources, servers, calls and load balancers. One without an entry has the defaults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct TrafficSettings {
    /// Of the sources.
    #[serde(skip_serializing_if = "is_default")]
    pub sources: BTreeMap<String, SourceSettings>,
    /// Of the servers.
    #[serde(skip_serializing_if = "is_default")]
    pub servers: BTreeMap<String, ServerSettings>,
    /// Of the calls.
    #[serde(skip_serializing_if = "is_default")]
    pub calls: BTreeMap<String, CallSettings>,
    /// Of the load balancers.
    #[serde(skip_serializing_if = "is_default")]
    pub load_balancers: BTreeMap<String, LoadBalancerSettings>,
}

/// Further settings of a population of clients.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SourceSettings {}

/// Further settings of a workload that serves requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServerSettings {}

/// Further settings of a call.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallSettings {}

/// Further settings of a load balancer and its target group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LoadBalancerSettings {}
