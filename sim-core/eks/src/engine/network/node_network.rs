//! The place of each node in the VPC, the network ACL that cuts it off, and whether requests can reach it.

use crate::engine::cluster::ClusterState;
use crate::engine::faults::state::Faults;
use crate::engine::network::vpc::{NetworkAcl, SubnetRef, Vpc};
use crate::engine::network::zones::{NetworkLocation, Origin, Zones};
use crate::ids::{NodeId, PodId};
use crate::model::Model;

/// A read-only view of where the nodes are in the network.
#[derive(Clone, Copy)]
pub(crate) struct NodeNetwork<'a> {
    model: &'a Model,
    vpc: &'a Vpc,
    cluster: &'a ClusterState,
    faults: &'a Faults,
}

impl<'a> NodeNetwork<'a> {
    pub(crate) fn new(model: &'a Model, vpc: &'a Vpc, cluster: &'a ClusterState, faults: &'a Faults) -> Self {
        NodeNetwork { model, vpc, cluster, faults }
    }

    /// Returns the network location of a node.
    pub(crate) fn origin_of(&self, node: NodeId) -> Origin {
        let state = &self.cluster.nodes[node.index()];
        let site = self.vpc.nodes_in_zone(&self.model.cluster, state.group.index(), state.zone);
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

    pub(crate) fn is_pod_reachable(&self, zones: &Zones, pod: PodId, node: NodeId) -> bool {
        let is_partitioned =
            self.faults.can_affect_pods() && self.faults.pod_link(self.cluster, pod).drops_all_packets();
        !is_partitioned && self.can_requests_reach_node(zones, node)
    }

    pub(crate) fn can_requests_reach_node(&self, zones: &Zones, node: NodeId) -> bool {
        let host = &self.cluster.nodes[node.index()];
        let is_partitioned = self.faults.can_affect_pods() && self.faults.is_node_isolated(node);
        host.has_network() && !zones.is_isolated(host.zone) && !is_partitioned && self.acl_of(node).is_none()
    }

    pub(crate) fn can_nodes_connect(&self, zones: &Zones, from: NodeId, to: NodeId) -> bool {
        let [from_zone, to_zone] = [from, to].map(|node| self.cluster.nodes[node.index()].zone);
        let is_partitioned = self.faults.is_node_isolated(from)
            || self.faults.is_node_isolated(to)
            || self.vpc.has_acls() && self.vpc.acl_between(self.subnet_of(from), self.subnet_of(to)).is_some();
        from == to || !is_partitioned && zones.passes((NetworkLocation::Zone(from_zone), to_zone))
    }
}
