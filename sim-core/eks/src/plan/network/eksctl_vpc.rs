//! The VPC that eksctl creates: subnets, routes, NAT gateways and security groups.
//!
//! Source: eksctl-io/eksctl, `pkg/cfn/builder` and `pkg/vpc` (the resources of its CloudFormation stacks).

use super::unknown_addresses::nat_gateway_address;
use super::{
    AwsService, EndpointAccess, Family, NatGateway, Network, Peer, Route, RouteTarget, Rule, SecurityGroup, Subnet,
    VpcDns, cluster_zones,
};
use crate::plan::{Zone, ZoneId};
use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The NAT gateway mode of a VPC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NatMode {
    /// One gateway in the first zone, shared by all zones. This is eksctl's default.
    #[default]
    Single,
    /// One gateway in each zone.
    HighlyAvailable,
    /// A regional gateway, which expands automatically to each zone with hosts. eksctl does not create these.
    Regional,
    /// No gateway.
    Disable,
}

/// The options for building a VPC.
#[derive(Clone, Debug)]
pub struct VpcLayout {
    /// The CIDR block, /16 to /24.
    pub cidr: Ipv4Net,
    /// The IP family of pods and Services.
    pub family: Family,
    /// The NAT gateway mode.
    pub nat: NatMode,
    /// Whether the VPC is fully private. Such a VPC has only private subnets and no internet egress. It has VPC
    /// endpoints for the AWS services that nodes need.
    pub fully_private: bool,
    /// The API endpoint access.
    pub access: EndpointAccess,
}

/// The options that determine a node group's security groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSecurity {
    /// Whether the node group is an EKS managed node group.
    pub managed: bool,
    /// The indices of the additional security groups that the user attaches.
    pub attached: Vec<usize>,
    /// Whether self-managed nodes get eksctl's `ClusterSharedNodeSecurityGroup` (`withShared`).
    pub with_shared: bool,
    /// Whether self-managed nodes get a security group that is specific to their node group (`withLocal`).
    pub with_local: bool,
    /// The sources from which SSH is allowed. An empty list disables SSH.
    pub ssh: Vec<Peer>,
}

impl NodeSecurity {
    /// Returns eksctl's defaults.
    #[cfg(test)]
    pub(crate) fn new(managed: bool) -> Self {
        NodeSecurity { managed, attached: Vec::new(), with_shared: true, with_local: true, ssh: Vec::new() }
    }
}

impl Default for VpcLayout {
    fn default() -> Self {
        VpcLayout {
            cidr: Ipv4Net::new(Ipv4Addr::new(192, 168, 0, 0), 16).expect("a valid prefix"),
            family: Family::IPv4,
            nat: NatMode::Single,
            fully_private: false,
            access: EndpointAccess { public: true, private: false, public_cidrs: vec![all_ipv4_addresses()] },
        }
    }
}

impl VpcLayout {
    /// The services for which eksctl creates endpoints in a fully private VPC.
    pub const PRIVATE_SERVICES: [AwsService; 5] =
        [AwsService::Ec2, AwsService::EcrApi, AwsService::EcrDkr, AwsService::S3, AwsService::Sts];

    /// Returns the prefix length of the subnets in a VPC with `zones` zones.
    ///
    /// Each zone needs two subnets, one public and one private. eksctl splits an IPv4 VPC into eight CIDR blocks, or
    /// into sixteen if there are more than four zones. In an IPv6 cluster, CloudFormation splits the VPC into two
    /// blocks per zone plus two spare blocks.
    pub fn subnet_prefix(&self, zones: usize) -> u8 {
        let bits = match self.family {
            Family::IPv4 if 2 * zones <= 8 => 3,
            Family::IPv4 => 4,
            Family::IPv6 => (2 * zones + 2).next_power_of_two().trailing_zeros() as u8,
        };
        self.cidr.prefix_len().saturating_add(bits).min(32)
    }
}

impl Peer {
    /// Returns the peer `0.0.0.0/0`, which matches every IPv4 address.
    #[cfg(test)]
    pub(crate) fn everywhere() -> Self {
        Peer::Cidr(all_ipv4_addresses())
    }
}

/// Returns `0.0.0.0/0`.
pub(super) fn all_ipv4_addresses() -> IpNet {
    IpNet::V4(Ipv4Net::new(Ipv4Addr::UNSPECIFIED, 0).expect("a valid prefix"))
}

/// Returns `::/0`.
fn all_ipv6_addresses() -> IpNet {
    IpNet::V6(Ipv6Net::new(Ipv6Addr::UNSPECIFIED, 0).expect("a valid prefix"))
}

impl Network {
    /// Returns a subnet's CIDR block. For IPv6, this is a /64 within the VPC's /56. The simulator takes that /56 from
    /// the range reserved for documentation (RFC 3849).
    pub(crate) fn subnet_range(&self, subnet: usize, family: Family) -> IpNet {
        const VPC: u128 = 0x2001_0db8_0000_5600 << 64;
        match family {
            Family::IPv4 => IpNet::V4(self.subnets[subnet].cidr),
            Family::IPv6 => {
                let address = Ipv6Addr::from(VPC | (subnet as u128) << 64);
                IpNet::V6(Ipv6Net::new(address, 64).expect("a valid prefix"))
            }
        }
    }

    /// Converts a host's IPv4 address to `family`. The IPv6 address is the subnet's prefix with the IPv4 address as its
    /// low bits.
    pub(crate) fn address_in(&self, subnet: usize, address: IpAddr, family: Family) -> IpAddr {
        match (self.subnet_range(subnet, family), address) {
            (IpNet::V6(range), IpAddr::V4(ipv4)) => {
                IpAddr::V6((u128::from(range.network()) | u128::from(u32::from(ipv4))).into())
            }
            _ => address,
        }
    }

    /// Builds the VPC that eksctl would create in the cluster's zones.
    pub fn new(zones: &[Zone], layout: &VpcLayout) -> Self {
        let vpc_zones: Vec<(ZoneId, &Zone)> = cluster_zones(zones).collect();
        let prefix = layout.subnet_prefix(vpc_zones.len());
        let blocks: Vec<Ipv4Net> = layout.cidr.subnets(prefix).expect("a longer prefix").collect();
        let public = if layout.fully_private { 0 } else { vpc_zones.len() };
        let subnet = |index: usize, kind: &str, (zone, named): (ZoneId, &Zone)| Subnet {
            name: format!("{kind}-{}", named.name),
            zone,
            public: kind == "public",
            cidr: blocks[index % blocks.len()],
            free: None,
            routes: Vec::new(),
        };
        let publics = vpc_zones.iter().take(public).enumerate().map(|(index, at)| subnet(index, "public", *at));
        let privates = vpc_zones.iter().enumerate().map(|(index, at)| subnet(vpc_zones.len() + index, "private", *at));
        Self::of_subnets(publics.chain(privates).collect(), layout)
    }

    /// Builds a VPC from existing subnets, with eksctl's routes and security groups.
    pub fn of_subnets(subnets: Vec<Subnet>, layout: &VpcLayout) -> Self {
        let service_cidr = match layout.family {
            Family::IPv6 => "fd30:1c53:5f8a::/108".parse().expect("a valid range"),
            Family::IPv4 if is_in_10_slash_8(layout.cidr) => "172.20.0.0/16".parse().expect("a valid range"),
            Family::IPv4 => "10.100.0.0/16".parse().expect("a valid range"),
        };
        let mut network = Network {
            cidr: layout.cidr,
            family: layout.family,
            service_cidr,
            dns: VpcDns { hostnames: true, support: true },
            control_plane_subnets: (0..subnets.len()).collect(),
            subnets,
            nat_gateways: Vec::new(),
            regional_nat: false,
            vpc_endpoints: if layout.fully_private { VpcLayout::PRIVATE_SERVICES.to_vec() } else { Vec::new() },
            connected: Vec::new(),
            security_groups: eksctl_security_groups(layout.family),
            control_plane_groups: vec![Self::CLUSTER_GROUP, Self::CONTROL_PLANE_GROUP],
            access: layout.access.clone(),
        };
        network.set_nat(layout.nat);
        if layout.fully_private {
            network.close_private_subnets();
        }
        network
    }

    /// Replaces the NAT gateways and updates the subnets' routes.
    pub fn set_nat(&mut self, mode: NatMode) {
        self.nat_gateways.clear();
        self.regional_nat = mode == NatMode::Regional;
        let mut zones: Vec<ZoneId> = Vec::new();
        for subnet in self.subnets.iter().filter(|subnet| !subnet.public) {
            if !zones.contains(&subnet.zone) {
                zones.push(subnet.zone);
            }
        }
        let public_subnet_in = |zone: ZoneId| self.subnet_in(zone, true);
        let first_public_subnet = self.subnets.iter().position(|subnet| subnet.public);
        let gateways: Vec<(Option<usize>, ZoneId)> = match mode {
            NatMode::Disable => Vec::new(),
            NatMode::Single => {
                let zone = first_public_subnet.map(|subnet| self.subnets[subnet].zone).or(zones.first().copied());
                zone.into_iter().map(|zone| (public_subnet_in(zone), zone)).collect()
            }
            NatMode::Regional => zones.iter().map(|zone| (None, *zone)).collect(), // not in a public subnet
            NatMode::HighlyAvailable => zones.iter().map(|zone| (public_subnet_in(*zone), *zone)).collect(),
        };
        let numbered = gateways.into_iter().enumerate();
        self.nat_gateways = numbered
            .map(|(index, (subnet, zone))| NatGateway { subnet, zone, address: nat_gateway_address(index) })
            .collect();
        for index in 0..self.subnets.len() {
            let (zone, public) = (self.subnets[index].zone, self.subnets[index].public);
            let nat = self.nat_gateways.iter().position(|nat| nat.zone == zone);
            let nat = nat.or((mode == NatMode::Single && !self.nat_gateways.is_empty()).then_some(0));
            let target = if public { Some(RouteTarget::InternetGateway) } else { nat.map(RouteTarget::Nat) };
            let defaults = self.default_routes(target, public);
            let routes = &mut self.subnets[index].routes;
            routes.retain(|route| matches!(route.target, RouteTarget::Connected(_)));
            routes.splice(0..0, defaults);
        }
    }

    /// Removes internet egress from the private subnets, by removing the NAT gateways and the routes to the egress-only
    /// internet gateway.
    pub fn close_private_subnets(&mut self) {
        self.nat_gateways.clear();
        self.regional_nat = false;
        for subnet in self.subnets.iter_mut().filter(|subnet| !subnet.public) {
            subnet.routes.retain(|route| matches!(route.target, RouteTarget::Connected(_)));
        }
    }

    fn default_routes(&self, target: Option<RouteTarget>, public: bool) -> Vec<Route> {
        let mut routes: Vec<Route> =
            target.into_iter().map(|target| Route { destination: all_ipv4_addresses(), target }).collect();
        if self.family == Family::IPv6 {
            let target = if public { RouteTarget::InternetGateway } else { RouteTarget::EgressOnlyGateway };
            routes.push(Route { destination: all_ipv6_addresses(), target });
        }
        routes
    }

    /// Connects a network to the VPC, and adds a route to that network in every subnet. Returns the network's index.
    pub fn connect(&mut self, network: super::ConnectedNetwork) -> usize {
        self.connect_from(network, |_| true)
    }

    /// Connects a network to the VPC, and adds a route to that network in each subnet for which `from` returns true.
    /// Returns the network's index.
    pub fn connect_from(&mut self, network: super::ConnectedNetwork, from: impl Fn(&Subnet) -> bool) -> usize {
        let index = self.connected.len();
        let destination = IpNet::V4(network.cidr);
        for subnet in self.subnets.iter_mut().filter(|subnet| from(subnet)) {
            subnet.routes.push(Route { destination, target: RouteTarget::Connected(index) });
        }
        self.connected.push(network);
        index
    }

    /// Creates eksctl's default security groups for a node group. `ssh` allows SSH from anywhere.
    #[cfg(test)]
    pub(crate) fn add_default_node_security_groups(&mut self, name: &str, managed: bool, ssh: bool) -> Vec<usize> {
        let ssh = if ssh { vec![Peer::everywhere()] } else { Vec::new() };
        self.secure_nodes(name, &NodeSecurity { ssh, ..NodeSecurity::new(managed) })
    }

    /// Creates a node group's security groups and returns their indices.
    ///
    /// Managed nodes get the cluster security group. If SSH is allowed, they also get a separate security group with
    /// the SSH rules. Self-managed nodes get the shared node security group and a security group for their own node
    /// group. The latter holds the SSH rules.
    pub fn secure_nodes(&mut self, name: &str, security: &NodeSecurity) -> Vec<usize> {
        let ssh = || security.ssh.iter().map(|peer| Rule::port(Self::SSH_PORT, peer.clone())).collect::<Vec<_>>();
        let mut groups = Vec::new();
        if security.managed {
            groups.push(Self::CLUSTER_GROUP);
            groups.extend(&security.attached);
            if !security.ssh.is_empty() {
                groups.push(self.add_group(format!("nodegroup-{name}-remoteAccess"), ssh()));
            }
            return groups;
        }
        groups.extend(&security.attached);
        if security.with_shared {
            groups.push(Self::SHARED_NODE_GROUP);
        }
        if security.with_local {
            groups.push(self.add_node_security_group(name, ssh()));
        }
        if groups.is_empty() {
            groups.push(self.ensure_default_security_group());
        }
        groups
    }

    fn add_node_security_group(&mut self, name: &str, ssh: Vec<Rule>) -> usize {
        let from_control_plane = Peer::Group(Self::CONTROL_PLANE_GROUP);
        let mut inbound = vec![
            Rule { from_port: 1025, to_port: u16::MAX, peer: from_control_plane.clone() },
            Rule::port(Self::API_PORT, from_control_plane),
        ];
        inbound.extend(ssh);
        let group = self.add_group(format!("nodegroup-{name}-SG"), inbound);
        let to_api = Rule::port(Self::API_PORT, Peer::Group(group));
        self.security_groups[Self::CONTROL_PLANE_GROUP].inbound.push(to_api);
        group
    }

    /// Returns the index of the VPC's default security group, and creates the group if it does not exist. The default
    /// group applies to instances that have no other security group.
    fn ensure_default_security_group(&mut self) -> usize {
        if let Some(existing) = self.group("default") {
            return existing;
        }
        let index = self.add_group("default".to_owned(), Vec::new());
        self.security_groups[index].inbound.push(Rule::all(Peer::Group(index)));
        index
    }

    /// Returns the index of the security group named `name`, creating it without inbound rules if it does not exist.
    pub fn ensure_security_group(&mut self, name: &str) -> usize {
        self.group(name).unwrap_or_else(|| self.add_group(name.to_owned(), Vec::new()))
    }

    /// Adds a security group that allows all outbound traffic, and returns its index.
    pub fn add_group(&mut self, name: String, inbound: Vec<Rule>) -> usize {
        self.security_groups.push(SecurityGroup { name, inbound, outbound: default_outbound_rules(self.family) });
        self.security_groups.len() - 1
    }

    /// Allows `cidr` to reach the control plane's network interfaces, like eksctl's `vpc.extraCIDRs`.
    pub fn allow_extra_cidr(&mut self, cidr: IpNet) {
        let rule = Rule::port(Self::API_PORT, Peer::Cidr(cidr));
        self.security_groups[Self::CONTROL_PLANE_GROUP].inbound.push(rule);
    }
}

/// Returns the default outbound rules of a new security group.
fn default_outbound_rules(family: Family) -> Vec<Rule> {
    let ipv6_range = (family == Family::IPv6).then(all_ipv6_addresses);
    [all_ipv4_addresses()].into_iter().chain(ipv6_range).map(|all| Rule::all(Peer::Cidr(all))).collect()
}

/// Returns the security groups of every eksctl cluster, at the indices [`Network::CLUSTER_GROUP`],
/// [`Network::CONTROL_PLANE_GROUP`] and [`Network::SHARED_NODE_GROUP`].
fn eksctl_security_groups(family: Family) -> Vec<SecurityGroup> {
    let group = |name: &str, inbound: Vec<Rule>| SecurityGroup {
        name: name.to_owned(),
        inbound,
        outbound: default_outbound_rules(family),
    };
    let from = |index: usize| Rule::all(Peer::Group(index));
    vec![
        group("eks-cluster-sg", vec![from(Network::CLUSTER_GROUP), from(Network::SHARED_NODE_GROUP)]),
        group("ControlPlaneSecurityGroup", Vec::new()),
        group("ClusterSharedNodeSecurityGroup", vec![from(Network::SHARED_NODE_GROUP), from(Network::CLUSTER_GROUP)]),
    ]
}

/// Whether the VPC is within 10.0.0.0/8, in which case EKS uses 172.20.0.0/16 for Services.
fn is_in_10_slash_8(cidr: Ipv4Net) -> bool {
    let ten: Ipv4Net = "10.0.0.0/8".parse().expect("a valid range");
    ten.contains(&cidr)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn three_zones() -> Vec<Zone> {
        ["a", "b", "c"].map(|letter| Zone { name: format!("eu-west-1{letter}"), in_cluster: true }).to_vec()
    }

    #[test]
    fn default_vpc_has_two_subnets_per_zone_and_one_nat_gateway() {
        let network = Network::new(&three_zones(), &VpcLayout::default());
        let cidrs: Vec<String> = network.subnets.iter().map(|subnet| subnet.cidr.to_string()).collect();
        let expected = ["0", "32", "64", "96", "128", "160"].map(|third| format!("192.168.{third}.0/19"));
        assert_eq!(cidrs, expected);
        assert_eq!(network.subnets.iter().filter(|subnet| subnet.public).count(), 3);
        assert_eq!(network.nat_gateways.len(), 1);
        assert_eq!(network.nat_gateways[0].subnet, Some(0));
        for subnet in network.subnets.iter().filter(|subnet| !subnet.public) {
            assert_eq!(subnet.routes, vec![Route { destination: all_ipv4_addresses(), target: RouteTarget::Nat(0) }]);
        }
        assert_eq!(network.kubernetes_service().to_string(), "10.100.0.1");
    }

    #[test]
    fn private_subnet_uses_the_nat_gateway_of_its_zone_in_highly_available_mode() {
        let layout = VpcLayout { nat: NatMode::HighlyAvailable, ..VpcLayout::default() };
        let network = Network::new(&three_zones(), &layout);
        for subnet in network.subnets.iter().filter(|subnet| !subnet.public) {
            let RouteTarget::Nat(nat) = subnet.routes[0].target else { panic!("{subnet:?}") };
            assert_eq!(network.nat_gateways[nat].zone, subnet.zone);
        }
    }

    #[test]
    fn fully_private_vpc_has_endpoints_and_no_egress() {
        let layout = VpcLayout { fully_private: true, ..VpcLayout::default() };
        let network = Network::new(&three_zones(), &layout);
        assert!(network.subnets.iter().all(|subnet| !subnet.public && subnet.routes.is_empty()));
        assert_eq!(network.vpc_endpoints.len(), 5);
    }

    #[test]
    fn ipv6_vpc_has_egress_only_routes_and_two_spare_cidr_blocks() {
        let layout = VpcLayout { family: Family::IPv6, ..VpcLayout::default() };
        assert_eq!([2, 3, 4].map(|zones| layout.subnet_prefix(zones)), [19, 19, 20]);
        assert_eq!([2, 4, 5].map(|zones| VpcLayout::default().subnet_prefix(zones)), [19, 19, 20]);
        let route_targets = |layout: &VpcLayout| {
            let network = Network::new(&three_zones(), layout);
            let private = network.subnets.iter().find(|subnet| !subnet.public).expect("the VPC has a private subnet");
            private.routes.iter().map(|route| route.target).collect::<Vec<_>>()
        };
        assert_eq!(route_targets(&layout), [RouteTarget::Nat(0), RouteTarget::EgressOnlyGateway]);
        assert_eq!(route_targets(&VpcLayout { fully_private: true, ..layout }), []);
    }

    #[test]
    fn ssh_gets_a_separate_security_group_only_on_managed_nodes() {
        let mut network = Network::new(&three_zones(), &VpcLayout::default());
        let names = |network: &Network, groups: &[usize]| -> Vec<String> {
            groups.iter().map(|group| network.security_groups[*group].name.clone()).collect()
        };
        let managed = network.add_default_node_security_groups("m", true, true);
        assert_eq!(names(&network, &managed), ["eks-cluster-sg", "nodegroup-m-remoteAccess"]);
        let self_managed = network.add_default_node_security_groups("s", false, true);
        assert_eq!(names(&network, &self_managed), ["ClusterSharedNodeSecurityGroup", "nodegroup-s-SG"]);
        assert!(
            network.security_groups[self_managed[1]]
                .inbound
                .iter()
                .any(|rule| rule.has_port(22) && rule.from_port == 22)
        );
        let bare = NodeSecurity { with_shared: false, with_local: false, ..NodeSecurity::new(false) };
        let bare = network.secure_nodes("b", &bare);
        assert_eq!(names(&network, &bare), ["default"]);
    }

    #[test]
    fn changing_nat_mode_keeps_routes_to_connected_networks() {
        let mut network = Network::new(&three_zones(), &VpcLayout::default());
        let cidr = "10.8.0.0/16".parse().expect("a range");
        let office =
            crate::plan::ConnectedNetwork { name: "office".to_owned(), kind: crate::plan::Connection::Vpn, cidr };
        network.connect_from(office, |subnet| !subnet.public);
        network.set_nat(NatMode::Disable);
        for subnet in &network.subnets {
            let has_route = subnet.routes.iter().any(|route| route.target == RouteTarget::Connected(0));
            assert_eq!(has_route, !subnet.public, "{}", subnet.name);
        }
    }

    #[test]
    fn subnet_reserves_five_addresses() {
        let network = Network::new(&three_zones(), &VpcLayout::default());
        assert_eq!(network.subnets[0].usable(), 8187);
        assert_eq!(network.subnets[0].address(0).to_string(), "192.168.0.4");
    }
}
