//! The groups of settings that the input can leave unknown, or that a defect depends on.

use serde::{Deserialize, Serialize};

/// A group of settings of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SettingGroup {
    /// Which subnets, node groups, NodePools and Fargate profiles exist, and their zones.
    Topology,
    /// The size, instance types, labels and other settings of a node group that is known.
    Nodes,
    /// Routes, gateways, endpoints and security groups.
    Network,
    /// The addresses that a rule of a security group allows. The model allows none of them.
    AllowedAddresses,
    /// The addresses that may reach the public endpoint of the API.
    ApiAddresses,
    /// Add-ons, Helm releases and Kubernetes objects.
    Manifests,
    /// Requests, calls and the limits by which services are judged.
    Traffic,
    /// Managed databases, caches and file systems.
    Databases,
    /// The Kubernetes version.
    Version,
    /// The name of the cluster. No tag or selector matches it in the model.
    Names,
}

impl SettingGroup {
    /// Reads the name of a group in a scenario file.
    pub fn from_name(name: &str) -> Option<SettingGroup> {
        serde_json::from_value(name.into()).ok()
    }

    /// Returns the name in scenario files and JSON.
    pub fn name(self) -> String {
        serde_json::json!(self).as_str().unwrap_or_default().to_owned()
    }

    /// Returns whether the model can be kinder than the real cluster if these settings are unknown.
    pub fn can_hide_harm(self) -> bool {
        !matches!(self, SettingGroup::AllowedAddresses | SettingGroup::Names)
    }
}
