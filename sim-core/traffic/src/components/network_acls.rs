//! The subnets that network ACLs cut off, and the hosts in them.

use std::collections::BTreeMap;

use crate::ids::{NodeId, PodId, ZoneId};

/// A host, or a group of hosts, whose IP addresses are all in one subnet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SubnetMember {
    /// The nodes of all load balancers in one zone.
    LoadBalancerNodes(ZoneId),
    /// A node and its pods.
    Node(NodeId),
    /// A server outside the cluster, such as a database.
    Pod(PodId),
}

/// A subnet whose network ACL drops the packets that enter or leave it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DisruptedSubnet {
    /// A value that distinguishes the subnets of a zone.
    pub index: Option<usize>,
    /// Whether traffic to and from the other subnets of the zone still passes.
    pub allows_own_zone: bool,
}

/// One end of a connection: its zone, and its subnet if that subnet is disrupted.
pub(crate) type ConnectionEnd = (ZoneId, Option<DisruptedSubnet>);

/// The members of the disrupted subnets.
#[derive(Clone, Debug, Default)]
pub(crate) struct NetworkAcls(BTreeMap<SubnetMember, DisruptedSubnet>);

impl NetworkAcls {
    #[inline(always)]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn subnet_of(&self, member: SubnetMember) -> Option<DisruptedSubnet> {
        self.0.get(&member).copied()
    }

    pub fn set_subnet(&mut self, member: SubnetMember, subnet: Option<DisruptedSubnet>) {
        match subnet {
            Some(subnet) => self.0.insert(member, subnet),
            None => self.0.remove(&member),
        };
    }

    /// Returns whether the load balancer nodes of any zone are in a disrupted subnet.
    pub fn affect_load_balancers(&self) -> bool {
        // `LoadBalancerNodes` sorts before the other variants, so checking the first key is enough.
        matches!(self.0.keys().next(), Some(SubnetMember::LoadBalancerNodes(_)))
    }
}

/// Returns whether a network ACL drops the packets between two ends of a connection.
pub(crate) fn is_denied_between((zone, subnet): ConnectionEnd, (other_zone, other_subnet): ConnectionEnd) -> bool {
    let is_same_zone = zone == other_zone;
    let denies = |subnet: DisruptedSubnet| !(is_same_zone && subnet.allows_own_zone);
    !(is_same_zone && subnet == other_subnet) && (subnet.is_some_and(denies) || other_subnet.is_some_and(denies))
}
