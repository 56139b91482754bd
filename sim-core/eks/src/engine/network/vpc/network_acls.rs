//! The network ACLs with which faults cut off subnets.
//!
//! A network ACL filters the packets that enter or leave its subnet, by their addresses. It is stateless, so it also
//! drops the packets of open connections. It does not filter traffic within the subnet, or queries to the VPC's DNS
//! resolver. Source: VPC user guide, "Control subnet traffic with network access control lists".

use super::{SiteId, Vpc};
use crate::cause::Cause;
use crate::objects::{DisruptionScope, SubnetDisruption};
use crate::plan::{AwsService, Cluster, ZoneId};
use crate::spec::{Spec, StepSpec};

/// The subnet that an address belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SubnetRef {
    pub zone: ZoneId,
    is_public: bool,
    /// The index in `Network::subnets`, or `None` for a subnet that the model does not list.
    pub index: Option<usize>,
}

/// The network ACLs of one active fault.
#[derive(Clone, Debug)]
pub(crate) struct NetworkAcl {
    step_index: u32,
    pub disruption: SubnetDisruption,
    subnet_indices: Vec<usize>,
    /// The timeline event of the fault's start.
    pub cause: Cause,
}

impl NetworkAcl {
    fn covers(&self, subnet: SubnetRef) -> bool {
        match subnet.index {
            Some(index) => self.subnet_indices.contains(&index),
            None => {
                subnet.zone == self.disruption.zone && self.disruption.covers_every_subnet_of_kind(subnet.is_public)
            }
        }
    }

    /// Returns whether the ACL of `subnet` drops the packets to and from `peer`. `None` stands for an address outside
    /// the VPC.
    fn denies(&self, subnet: Option<SubnetRef>, peer: Option<SubnetRef>) -> bool {
        let Some(subnet) = subnet.filter(|subnet| self.covers(*subnet)) else { return false };
        match self.disruption.scope {
            DisruptionScope::All => peer != Some(subnet),
            DisruptionScope::AvailabilityZone => peer.is_some_and(|peer| peer.zone != subnet.zone),
        }
    }
}

/// Methods that change and query the network ACLs.
impl Vpc {
    /// Adds the network ACLs of the fault with the index `step_index`.
    pub(crate) fn add_acl(&mut self, cluster: &Cluster, step_index: u32, disruption: &SubnetDisruption, cause: Cause) {
        let subnet_indices = disruption.subnet_indices(cluster);
        self.acls.push(NetworkAcl { step_index, disruption: disruption.clone(), subnet_indices, cause });
    }

    pub(crate) fn remove_acl(&mut self, step_index: u32) {
        self.acls.retain(|acl| acl.step_index != step_index);
    }

    pub(crate) fn has_acls(&self) -> bool {
        !self.acls.is_empty()
    }

    pub(crate) fn has_acls_in(&self, zone: ZoneId) -> bool {
        self.acls.iter().any(|acl| acl.disruption.zone == zone)
    }

    /// Makes the EKS network interfaces prefer the cluster subnets that the scenario disrupts and that contain nodes.
    /// EKS does not document which of a zone's cluster subnets it picks. The model assumes the worst case: nodes that
    /// share a subnet with an interface stay Ready, so their unreachable pods are not replaced.
    pub(crate) fn prefer_disrupted_subnets_for_interfaces(&mut self, spec: Spec<'_>) {
        let disruptions = spec.steps().filter_map(StepSpec::subnet_disruption);
        let subnets: Vec<usize> = disruptions.flat_map(|it| it.node_subnet_indices(&spec.plan().cluster)).collect();
        let (mut preferred, others): (Vec<usize>, Vec<usize>) =
            self.network.control_plane_subnets.iter().partition(|subnet| subnets.contains(*subnet));
        preferred.extend(others);
        self.network.control_plane_subnets = preferred;
    }

    /// Returns the strictest network ACL of a subnet, if a fault has replaced the subnet's ACL.
    pub(crate) fn acl_of(&self, subnet: SubnetRef) -> Option<&NetworkAcl> {
        self.acls.iter().filter(|acl| acl.covers(subnet)).min_by_key(|acl| acl.disruption.scope != DisruptionScope::All)
    }

    /// Returns the network ACL that drops the packets between two subnets. `None` stands for an address outside the
    /// VPC.
    #[inline]
    pub(crate) fn acl_between(&self, one: Option<SubnetRef>, other: Option<SubnetRef>) -> Option<&NetworkAcl> {
        self.acls.iter().find(|acl| acl.denies(one, other) || acl.denies(other, one))
    }

    /// Returns the network ACL that keeps the hosts of `site` from reaching the internet. `nat` is the NAT gateway on
    /// their route. The ACL of the hosts sees only the public destination address, whereas the ACL of the gateway also
    /// sees the addresses of the hosts.
    pub(crate) fn acl_denying_egress(&self, site: SiteId, nat: Option<u8>) -> Option<&NetworkAcl> {
        let (hosts, gateway) = (self.subnet_of_hosts(site), nat.and_then(|nat| self.subnet_of_nat(nat)));
        self.acls.iter().find(|acl| acl.denies(hosts, None) || acl.denies(gateway, hosts) || acl.denies(gateway, None))
    }

    /// Returns the network ACL that keeps the hosts of `site` from reaching an AWS service. S3 has a gateway endpoint,
    /// which is outside all subnets. Any other endpoint has a network interface in each zone, and one reachable
    /// interface is enough.
    pub(crate) fn acl_denying_service(&self, site: SiteId, service: AwsService) -> Option<&NetworkAcl> {
        if !self.has_acls() {
            return None;
        }
        let hosts = Some(self.subnet_of_hosts(site)?);
        if !self.has_endpoint(service) {
            return self.acl_denying_egress(site, self.access_of(site).nat);
        }
        if service == AwsService::S3 {
            return self.acl_between(hosts, None);
        }
        let interfaces = self.network.subnets.iter().map(|subnet| self.subnet_of_managed_services(subnet.zone));
        let acls: Option<Vec<&NetworkAcl>> = interfaces.map(|subnet| self.acl_between(hosts, Some(subnet))).collect();
        acls?.first().copied()
    }

    /// Returns the subnet with this index in `Network::subnets`.
    pub(crate) fn listed_subnet(&self, index: usize) -> SubnetRef {
        let subnet = &self.network.subnets[index];
        SubnetRef { zone: subnet.zone, is_public: subnet.public, index: Some(index) }
    }

    /// Returns the subnet of the hosts of `site`, or `None` if they are not in a subnet of the VPC.
    pub(crate) fn subnet_of_hosts(&self, site: SiteId) -> Option<SubnetRef> {
        self.subnet_of(site).map(|index| self.listed_subnet(index))
    }

    /// Returns the subnet of a NAT gateway. A regional gateway is in no subnet.
    pub(crate) fn subnet_of_nat(&self, nat: u8) -> Option<SubnetRef> {
        let gateway = &self.network.nat_gateways[usize::from(nat)];
        (!self.network.regional_nat).then_some(SubnetRef { zone: gateway.zone, is_public: true, index: gateway.subnet })
    }

    /// Returns the subnet that is assumed for the databases, caches and interface VPC endpoints in a zone.
    pub(crate) fn subnet_of_managed_services(&self, zone: ZoneId) -> SubnetRef {
        SubnetRef { zone, is_public: false, index: self.network.subnet_in(zone, false) }
    }

    /// Returns the subnet of the load balancer nodes in a zone. It is public, unless the VPC has no public subnet.
    pub(crate) fn subnet_of_load_balancers(&self, zone: ZoneId) -> SubnetRef {
        let is_public = self.network.subnets.iter().any(|subnet| subnet.public);
        SubnetRef { zone, is_public, index: self.network.subnet_in(zone, is_public) }
    }
}
