//! The fault `subnet.disrupt`, which replaces the network ACLs of subnets. It follows the action
//! `aws:network:disrupt-connectivity` in the AWS Fault Injection Service (FIS) actions reference.

use crate::plan::{Cluster, ZoneId};
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;

/// Network ACLs that deny traffic into and out of some subnets of one zone. Traffic within a subnet passes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SubnetDisruption {
    /// The zone of the subnets.
    pub zone: ZoneId,
    /// The subnets of that zone whose network ACLs are replaced.
    pub subnets: SubnetSelection,
    /// The traffic that the network ACLs deny.
    pub scope: DisruptionScope,
    /// How long the bootstrap of an instance waits for the EC2 API before it fails permanently.
    pub bootstrap_timeout: SimDuration,
    /// Whether databases and caches have subnets of their own, which the fault does not affect.
    #[serde(default, skip_serializing_if = "super::is_default")]
    pub spares_dependencies: bool,
}

/// A selection among the subnets of a zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SubnetSelection {
    /// The private subnets, and the public subnets in which nodes are launched.
    PrivateAndNodes,
    /// The private subnets.
    Private,
    /// The public subnets.
    Public,
    /// All subnets.
    All,
    /// The subnets with these names.
    Named(Vec<String>),
}

/// The traffic that a [`SubnetDisruption`] denies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum DisruptionScope {
    /// All traffic that enters or leaves a subnet.
    All,
    /// Traffic to and from the addresses of the VPC's subnets in other zones.
    AvailabilityZone,
}

impl SubnetDisruption {
    /// The interval at which an instance's bootstrap calls the EC2 API again. It is the longest backoff of the AWS SDK
    /// for Go (`retry.DefaultMaxBackoff`), which nodeadm uses.
    pub(crate) const BOOTSTRAP_RETRY_INTERVAL: SimDuration = SimDuration::from_secs(20);

    /// Creates a disruption.
    pub fn new(zone: ZoneId, subnets: SubnetSelection, scope: DisruptionScope, bootstrap_timeout: SimDuration) -> Self {
        SubnetDisruption { zone, subnets, scope, bootstrap_timeout, spares_dependencies: false }
    }

    /// Returns the indices of the disrupted subnets in [`crate::plan::Network::subnets`].
    pub fn subnet_indices(&self, cluster: &Cluster) -> Vec<usize> {
        let is_selected = |index: &usize| {
            let subnet = &cluster.network.subnets[*index];
            subnet.zone == self.zone
                && match &self.subnets {
                    SubnetSelection::Named(names) => names.contains(&subnet.name),
                    SubnetSelection::PrivateAndNodes if launches_nodes_in(cluster, *index) => true,
                    _ => self.covers_every_subnet_of_kind(subnet.public),
                }
        };
        (0..cluster.network.subnets.len()).filter(is_selected).collect()
    }

    /// Returns the indices of the disrupted subnets in which nodes are launched.
    pub fn node_subnet_indices(&self, cluster: &Cluster) -> Vec<usize> {
        self.subnet_indices(cluster).into_iter().filter(|subnet| launches_nodes_in(cluster, *subnet)).collect()
    }

    /// Returns whether the fault disrupts all public subnets of the zone (if `is_public` is true) or all private
    /// subnets (otherwise). This includes subnets that the model does not list.
    pub(crate) fn covers_every_subnet_of_kind(&self, is_public: bool) -> bool {
        match self.subnets {
            SubnetSelection::PrivateAndNodes | SubnetSelection::Private => !is_public,
            SubnetSelection::Public => is_public,
            SubnetSelection::All => true,
            SubnetSelection::Named(_) => false,
        }
    }

    /// Describes the disruption with the names of its subnets, and without its duration.
    pub(crate) fn describe_in(&self, cluster: &Cluster) -> String {
        let subnets = self.subnet_indices(cluster).into_iter();
        let names: Vec<&str> = subnets.map(|subnet| cluster.network.subnets[subnet].name.as_str()).collect();
        self.describe_with_subnets(&match names[..] {
            [] => format!("subnets in {}", cluster.zones.get(self.zone.index()).map_or("?", |zone| zone.name.as_str())),
            [name] => format!("subnet {name}"),
            _ => format!("subnets {}", names.join(" and ")),
        })
    }

    pub(super) fn describe_with_subnets(&self, subnets: &str) -> String {
        match self.scope {
            DisruptionScope::All => format!("network ACLs cut off {subnets}"),
            DisruptionScope::AvailabilityZone => format!("network ACLs cut off {subnets} from the other zones"),
        }
    }
}

/// Returns whether a node group, NodePool or Fargate profile uses a subnet.
fn launches_nodes_in(cluster: &Cluster, subnet: usize) -> bool {
    cluster.node_groups.iter().any(|group| group.subnets.contains(&subnet))
        || cluster.fargate_profiles.iter().any(|profile| profile.subnets.contains(&subnet))
}
