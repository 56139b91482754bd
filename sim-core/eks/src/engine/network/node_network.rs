//! The place of each node in the VPC, and the network ACL that cuts it off.

use crate::engine::cluster::ClusterState;
use crate::engine::faults::state::Faults;
use crate::engine::network::vpc::{NetworkAcl, SubnetRef, Vpc};
use crate::engine::network::zones::{NetworkLocation, Origin};
use crate::ids::NodeId;
use crate::model::Model;

/// A read-only view of where the nodes are in the network.
#[derive(Clone, Copy)]
pub(crate) struct NodeNetwork<'a> {
    pub(super) model: &'a Model,
    pub(super) vpc: &'a Vpc,
    pub(super) cluster: &'a ClusterState,
    pub(super) faults: &'a Faults,
}

impl<'a> NodeNetwork<'a> {
    /// Returns the network location of a node.
    pub(crate) fn origin_of(&self, node: NodeId) -> Origin {
        let state = &self.cluster.nodes[node.index()];
        let (zones, _) = self.model.cluster.places_of(state.group.index());
        let nth = zones.iter().position(|zone| *zone == state.zone).expect("a node is in a zone of its group");
        let site = self.vpc.nodes(state.group.index(), nth);
        Origin { place: NetworkLocation::Zone(state.zone), site, is_isolated: self.faults.is_node_isolated(node) }
    }

    pub(crate) fn subnet_of(&self, node: NodeId) -> Option<SubnetRef> {
        self.vpc.subnet_of_hosts(self.origin_of(node).site)
    }

    /// Returns the network ACL with which a fault cuts off a node's subnet, if any.
    #[inline]
    pub(crate) fn acl_of(&self, node: NodeId) -> Option<&'a NetworkAcl> {
        self.vpc.has_acls().then(|| self.vpc.acl_of(self.subnet_of(node)?)).flatten()
    }
}
