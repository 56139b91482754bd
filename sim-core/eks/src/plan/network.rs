//! A cluster's network: its VPC, subnets, routes, security groups and API endpoint access.

mod eksctl_vpc;
pub(crate) mod unknown_addresses;

use super::{Zone, ZoneId};
pub use eksctl_vpc::{NatMode, NodeSecurity, VpcLayout};
use ipnet::{IpNet, Ipv4Net};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

/// A cluster's VPC and the networks connected to it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Network {
    /// The VPC's CIDR block.
    pub cidr: Ipv4Net,
    /// The IP family of pods and Services.
    pub family: Family,
    /// The Service CIDR. Its first address belongs to the `kubernetes` Service.
    pub service_cidr: IpNet,
    /// The VPC's DNS attributes.
    pub dns: VpcDns,
    /// The subnets.
    pub subnets: Vec<Subnet>,
    /// The NAT gateways.
    pub nat_gateways: Vec<NatGateway>,
    /// Whether the VPC has a regional NAT gateway, which expands to each zone that has hosts. If so, that single
    /// gateway is represented in `nat_gateways` by one entry per zone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub regional_nat: bool,
    /// The AWS services that have an interface or gateway endpoint in the VPC.
    pub vpc_endpoints: Vec<AwsService>,
    /// The networks with a private connection to the VPC.
    pub connected: Vec<ConnectedNetwork>,
    /// The security groups.
    pub security_groups: Vec<SecurityGroup>,
    /// The subnets that contain the control plane's EKS-managed network interfaces, as indices into `subnets`.
    pub control_plane_subnets: Vec<usize>,
    /// The security groups of the EKS-managed network interfaces, as indices into `security_groups`.
    pub control_plane_groups: Vec<usize>,
    /// The API endpoint access at the start of the run.
    pub access: EndpointAccess,
}

/// An IP address family.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Family {
    /// IPv4.
    #[default]
    IPv4,
    /// IPv6.
    IPv6,
}

/// A VPC's DNS attributes. The private hosted zone of the API endpoint works only if both are enabled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VpcDns {
    /// Whether instances get DNS hostnames (`enableDnsHostnames`).
    pub hostnames: bool,
    /// Whether the VPC's DNS resolver is enabled (`enableDnsSupport`).
    pub support: bool,
}

/// A subnet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Subnet {
    /// The name, unique in the VPC.
    pub name: String,
    /// The zone.
    pub zone: ZoneId,
    /// Whether instances in the subnet get a public IP address.
    pub public: bool,
    /// The subnet's CIDR block.
    pub cidr: Ipv4Net,
    /// The number of free addresses at the start of the run, before nodes and EKS network interfaces get their
    /// addresses. `None` means that every address is free, except for the five that AWS reserves.
    pub free: Option<u32>,
    /// The route table. The local route within the VPC is implicit.
    pub routes: Vec<Route>,
}

/// A route.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Route {
    /// The destination CIDR.
    pub destination: IpNet,
    /// The next hop.
    pub target: RouteTarget,
}

/// The next hop of a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RouteTarget {
    /// The internet gateway, for hosts with a public address.
    InternetGateway,
    /// The egress-only internet gateway, which carries outbound IPv6 traffic.
    EgressOnlyGateway,
    /// A NAT gateway: index in [`Network::nat_gateways`].
    Nat(usize),
    /// A connected network: index in [`Network::connected`].
    Connected(usize),
}

/// A NAT gateway.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NatGateway {
    /// The gateway's public subnet, as an index into [`Network::subnets`]; `None` if it is not in a modelled subnet.
    pub subnet: Option<usize>,
    /// The gateway's zone.
    pub zone: ZoneId,
    /// The gateway's public IP address.
    pub address: IpAddr,
}

/// An AWS service that nodes need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AwsService {
    /// The EC2 API, which assigns IP addresses and network interfaces for pods.
    Ec2,
    /// The ECR API, which authorizes image pulls.
    EcrApi,
    /// The ECR Docker registry, which serves image manifests.
    EcrDkr,
    /// S3, which serves image layers.
    S3,
    /// The Security Token Service.
    Sts,
    /// CloudWatch Logs.
    Logs,
    /// Auto Scaling's API.
    Autoscaling,
    /// CloudFormation's API.
    Cloudformation,
    /// Elastic Load Balancing's API.
    Elasticloadbalancing,
    /// The EKS API.
    Eks,
}

/// A network with a private connection to the VPC.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConnectedNetwork {
    /// The network's name.
    pub name: String,
    /// The connection type.
    pub kind: Connection,
    /// The network's CIDR block.
    pub cidr: Ipv4Net,
}

/// The type of a private connection to the VPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Connection {
    /// A VPN over the internet.
    Vpn,
    /// Direct Connect.
    DirectConnect,
    /// VPC peering or a transit gateway, within the region.
    Peering,
}

/// A stateful security group. It silently drops traffic that no rule allows, but always allows responses.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SecurityGroup {
    /// The name, unique in the VPC.
    pub name: String,
    /// The inbound rules.
    pub inbound: Vec<Rule>,
    /// The outbound rules.
    pub outbound: Vec<Rule>,
}

/// A security group rule. Only TCP and all-protocol rules are modelled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// The first port of the range.
    pub from_port: u16,
    /// The last port of the range, inclusive.
    pub to_port: u16,
    /// The source or destination.
    pub peer: Peer,
}

/// The source or destination of a rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Peer {
    /// A CIDR block.
    Cidr(IpNet),
    /// The members of a security group, as an index into [`Network::security_groups`].
    Group(usize),
}

/// The access configuration of the API endpoint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndpointAccess {
    /// Whether the public endpoint is enabled.
    pub public: bool,
    /// Whether the private endpoint is enabled.
    pub private: bool,
    /// The CIDRs that may use the public endpoint; at most [`EndpointAccess::CIDRS_MAX`].
    pub public_cidrs: Vec<IpNet>,
}

/// A client's network location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClientLocation {
    /// On the internet, at this address.
    Internet(IpAddr),
    /// In a connected network, at this address.
    Connected {
        /// Index in [`Network::connected`].
        network: usize,
        /// The client's IP address in the connected network.
        address: IpAddr,
    },
    /// On a host in a subnet of the VPC (a bastion).
    Subnet {
        /// Index in [`Network::subnets`].
        subnet: usize,
        /// The host's IP address.
        address: IpAddr,
        /// The host's security groups, as indices into [`Network::security_groups`].
        groups: Vec<usize>,
    },
}

impl Connection {
    /// Returns the display name of the connection type, such as `Direct Connect`.
    pub fn name(self) -> &'static str {
        match self {
            Connection::Vpn => "VPN",
            Connection::DirectConnect => "Direct Connect",
            Connection::Peering => "peering",
        }
    }
}

impl Default for ClientLocation {
    /// Returns an internet location in a range reserved for documentation (RFC 5737).
    fn default() -> Self {
        ClientLocation::Internet(unknown_addresses::OF_CLIENT)
    }
}

impl ClientLocation {
    /// Returns the client's IP address.
    pub fn address(&self) -> IpAddr {
        match self {
            ClientLocation::Internet(address)
            | ClientLocation::Connected { address, .. }
            | ClientLocation::Subnet { address, .. } => *address,
        }
    }
}

impl EndpointAccess {
    /// The maximum number of public access CIDRs (EKS quotas).
    pub const CIDRS_MAX: usize = 40;

    /// Sorts and deduplicates the CIDRs, so that equivalent lists compare equal.
    pub(crate) fn put_in_order(&mut self) {
        self.public_cidrs.sort_unstable();
        self.public_cidrs.dedup();
    }

    /// Returns whether `other` grants different access. The comparison ignores the order of the CIDRs. If the public
    /// endpoint is disabled, it ignores the CIDRs entirely.
    pub fn differs(&self, other: &EndpointAccess) -> bool {
        let ordered = |access: &EndpointAccess| {
            let mut access = access.clone();
            access.put_in_order();
            if !access.public {
                access.public_cidrs.clear();
            }
            access
        };
        ordered(self) != ordered(other)
    }

    /// Returns the name of the access mode.
    pub fn name(&self) -> &'static str {
        match (self.public, self.private) {
            (true, false) => "public",
            (true, true) => "public and private",
            (false, true) => "private",
            (false, false) => "none",
        }
    }

    /// Whether the public endpoint is open to all IPv4 addresses.
    pub fn admits_all(&self) -> bool {
        self.public && self.public_cidrs.iter().any(|cidr| cidr.addr().is_ipv4() && cidr.prefix_len() == 0)
    }
}

impl fmt::Display for EndpointAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name())?;
        if self.public && !self.admits_all() {
            let mut list: Vec<String> = self.public_cidrs.iter().map(unknown_addresses::show_address).collect();
            list.dedup();
            write!(f, " (public from {})", list.join(", "))?;
        }
        Ok(())
    }
}

impl Rule {
    /// Returns a rule for all ports.
    pub fn all(peer: Peer) -> Self {
        Rule { from_port: 0, to_port: u16::MAX, peer }
    }

    /// Returns a rule for a single port.
    pub fn port(port: u16, peer: Peer) -> Self {
        Rule { from_port: port, to_port: port, peer }
    }

    /// Whether the rule covers `port`.
    pub fn has_port(&self, port: u16) -> bool {
        (self.from_port..=self.to_port).contains(&port)
    }

    /// Describes the port range.
    pub(crate) fn ports(&self) -> String {
        match (self.from_port, self.to_port) {
            (0, u16::MAX) => "all ports".to_owned(),
            (from, to) if from == to => format!("port {from}"),
            (from, to) => format!("ports {from} to {to}"),
        }
    }
}

impl AwsService {
    /// All services.
    pub const ALL: [AwsService; 10] = [
        AwsService::Ec2,
        AwsService::EcrApi,
        AwsService::EcrDkr,
        AwsService::S3,
        AwsService::Sts,
        AwsService::Logs,
        AwsService::Autoscaling,
        AwsService::Cloudformation,
        AwsService::Elasticloadbalancing,
        AwsService::Eks,
    ];

    /// The services that a node needs to join the cluster and start a pod.
    pub(crate) const OF_NODES: [AwsService; 4] =
        [AwsService::Ec2, AwsService::EcrApi, AwsService::EcrDkr, AwsService::S3];

    /// Returns the service's name in VPC endpoint names, such as `ecr.dkr`.
    pub fn name(self) -> &'static str {
        match self {
            AwsService::Ec2 => "ec2",
            AwsService::EcrApi => "ecr.api",
            AwsService::EcrDkr => "ecr.dkr",
            AwsService::S3 => "s3",
            AwsService::Sts => "sts",
            AwsService::Logs => "logs",
            AwsService::Autoscaling => "autoscaling",
            AwsService::Cloudformation => "cloudformation",
            AwsService::Elasticloadbalancing => "elasticloadbalancing",
            AwsService::Eks => "eks",
        }
    }
}

impl Network {
    /// The port of the API endpoint.
    pub const API_PORT: u16 = 443;
    /// The port of a kubelet.
    pub const KUBELET_PORT: u16 = 10250;
    /// The SSH port.
    pub(crate) const SSH_PORT: u16 = 22;
    /// The index of the cluster security group, which EKS creates for the control plane and managed nodes.
    pub const CLUSTER_GROUP: usize = 0;
    /// The index of eksctl's `ControlPlaneSecurityGroup`.
    pub const CONTROL_PLANE_GROUP: usize = 1;
    /// The index of eksctl's `ClusterSharedNodeSecurityGroup`.
    pub const SHARED_NODE_GROUP: usize = 2;

    /// Returns the index of one subnet in each of `zones`, for a node group. `public` chooses between public and
    /// private subnets. If a zone has no subnet of the chosen kind, a subnet of the other kind is used.
    pub fn subnets_in(&self, zones: &[ZoneId], public: bool) -> Vec<usize> {
        let other = |zone| self.subnet_in(zone, !public);
        zones.iter().filter_map(|zone| self.subnet_in(*zone, public).or_else(|| other(*zone))).collect()
    }

    /// Returns the index of a zone's first public subnet if `public` is true, or else of its first private subnet.
    pub fn subnet_in(&self, zone: ZoneId, public: bool) -> Option<usize> {
        self.subnets.iter().position(|subnet| subnet.zone == zone && subnet.public == public)
    }

    /// Returns the index of the security group with this name.
    pub fn group(&self, name: &str) -> Option<usize> {
        self.security_groups.iter().position(|group| group.name == name)
    }

    /// Returns the ClusterIP of the `kubernetes` Service.
    pub fn kubernetes_service(&self) -> IpAddr {
        let mut hosts = self.service_cidr.hosts();
        match self.service_cidr {
            IpNet::V4(_) => hosts.next().unwrap_or(self.service_cidr.addr()),
            IpNet::V6(net) => IpAddr::V6((u128::from(net.network()) + 1).into()),
        }
    }

    /// Describes the addition or removal of an inbound rule.
    pub fn describe_rule(&self, group: usize, rule: &Rule, allow: bool) -> String {
        let name = |group: usize| self.security_groups.get(group).map_or("?", |group| group.name.as_str());
        let peer = match &rule.peer {
            Peer::Cidr(cidr) => cidr.to_string(),
            Peer::Group(peer) => name(*peer).to_owned(),
        };
        let verb = if allow { "allows" } else { "no longer allows" };
        format!("security group {} {verb} {} from {peer}", name(group), rule.ports())
    }

    /// Describes a client's location.
    pub fn describe_place(&self, place: &ClientLocation) -> String {
        match place {
            ClientLocation::Internet(unknown_addresses::OF_CLIENT) => "on the internet".to_owned(),
            ClientLocation::Internet(address) => format!("on the internet, {address}"),
            ClientLocation::Connected { network, address } => {
                let name = self.connected.get(*network).map_or("?", |network| network.name.as_str());
                format!("in {name}, {address}")
            }
            ClientLocation::Subnet { subnet, address, groups } => {
                let name = self.subnets.get(*subnet).map_or("?", |subnet| subnet.name.as_str());
                let groups: Vec<&str> =
                    groups.iter().filter_map(|group| Some(self.security_groups.get(*group)?.name.as_str())).collect();
                format!("on a host in {name}, {address}, security groups {}", groups.join(", "))
            }
        }
    }

    /// Lists the differences from `other`, each as `setting: old -> new`.
    pub fn differences(&self, other: &Network) -> Vec<String> {
        let mut differences = Vec::new();
        let mut differ = |what: &str, old: String, new: String| {
            if old != new {
                differences.push(format!("{what}: {old} -> {new}"));
            }
        };
        differ("VPC", self.cidr.to_string(), other.cidr.to_string());
        differ("family", format!("{:?}", self.family), format!("{:?}", other.family));
        differ("endpoint access", self.access.to_string(), other.access.to_string());
        let zones = |network: &Network| match network.nat_gateways.len() {
            0 => "none".to_owned(),
            _ if network.regional_nat => "regional".to_owned(),
            count => count.to_string(),
        };
        differ("NAT gateways", zones(self), zones(other));
        let services = |network: &Network| match network.vpc_endpoints[..] {
            [] => "none".to_owned(),
            ref some => some.iter().map(|service| service.name()).collect::<Vec<_>>().join(", "),
        };
        differ("VPC endpoints", services(self), services(other));
        let on = |flag: bool| if flag { "on" } else { "off" }.to_owned();
        differ("enableDnsHostnames", on(self.dns.hostnames), on(other.dns.hostnames));
        differ("enableDnsSupport", on(self.dns.support), on(other.dns.support));
        for new in &other.subnets {
            let Some(old) = self.subnets.iter().find(|old| old.name == new.name) else { continue };
            let what = format!("free IP addresses in {}", old.name);
            differ(&what, old.usable().to_string(), new.usable().to_string());
        }
        for (group, other_group) in other.security_groups.iter().enumerate() {
            let Some(at) = self.group(&other_group.name) else { continue };
            // A rule refers to a security group by index, and the indices may differ between the two networks. The
            // rules are therefore compared by their descriptions.
            let ours =
                |rules: &[Rule]| rules.iter().map(|rule| self.describe_rule(at, rule, true)).collect::<BTreeSet<_>>();
            let theirs = |rules: &[Rule]| rules.iter().map(|rule| other.describe_rule(group, rule, true)).collect();
            let (own_group, new): (_, BTreeSet<String>) = (&self.security_groups[at], theirs(&other_group.inbound));
            differences.extend(new.difference(&ours(&own_group.inbound)).cloned());
            if ours(&own_group.outbound) != theirs(&other_group.outbound) {
                differences.push(format!("security group {} has different outbound rules", other_group.name));
            }
        }
        differences
    }

    /// Returns the distinct zones of the control plane subnets.
    pub fn control_plane_zones(&self) -> Vec<ZoneId> {
        let mut zones: Vec<ZoneId> = Vec::new();
        for subnet in &self.control_plane_subnets {
            let zone = self.subnets[*subnet].zone;
            if !zones.contains(&zone) {
                zones.push(zone);
            }
        }
        zones
    }
}

impl Subnet {
    /// The number of addresses that AWS reserves in every subnet.
    pub(crate) const RESERVED: u32 = 5;

    /// Returns the number of assignable addresses in the CIDR block.
    pub fn size(&self) -> u32 {
        let size = 1u64 << (32 - self.cidr.prefix_len());
        u32::try_from(size).unwrap_or(u32::MAX).saturating_sub(Self::RESERVED)
    }

    /// Returns the number of addresses that are free for the cluster at the start of the run.
    pub fn usable(&self) -> u32 {
        self.free.map_or(self.size(), |free| free.min(self.size()))
    }

    /// Returns the `n`th assignable address, counting from 0.
    pub fn address(&self, n: u32) -> IpAddr {
        let base = u32::from(self.cidr.network());
        IpAddr::V4(base.wrapping_add(4).wrapping_add(n).into())
    }
}

/// Returns the zones in which the VPC has subnets.
fn cluster_zones(zones: &[Zone]) -> impl Iterator<Item = (ZoneId, &Zone)> {
    (0u8..).map(ZoneId).zip(zones).filter(|(_, zone)| zone.in_cluster)
}
