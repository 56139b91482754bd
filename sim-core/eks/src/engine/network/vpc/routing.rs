//! Traces a connection through the VPC's routes and security rules. Failures on the path are checked elsewhere.
//!
//! In an IPv6 cluster, the API endpoint is dual-stack, and a dual-stack client tries IPv6 first and then IPv4. The pods
//! and nodes of such a cluster use IPv6 addresses, but call AWS services over IPv4. Source: EKS user guide,
//! cluster-endpoint and cni-ipv6.

use super::{Site, SiteId, SiteLocation, Target, Vpc};
use crate::engine::network::security_groups as packet_filter;
use crate::engine::network::security_groups::{FlowEnd, MatchedRule};
use crate::plan::network::unknown_addresses::show_address;
use crate::plan::{AwsService, Family, Network, Peer, RouteTarget, ZoneId};
use crate::record::trace::{BlockReason, Hop, NO_NAMES, Trace};
use ipnet::IpNet;
use std::net::IpAddr;

impl Vpc {
    /// Traces a connection through routes and security rules, ignoring faults. Returns the trace for the first IP
    /// family in which the connection is allowed. If all families are blocked, returns the trace for the last family.
    pub(crate) fn trace_connection(&self, from: SiteId, to: Target) -> Trace {
        let (last, others) = self.ip_families_to_try(from, to).split_last().expect("a host has an address");
        let allowed =
            others.iter().map(|family| self.trace_with_family(*family, from, to)).find(|trace| trace.closed.is_none());
        allowed.unwrap_or_else(|| self.trace_with_family(*last, from, to))
    }

    /// Returns the IP families that a connection tries, in order.
    fn ip_families_to_try(&self, from: SiteId, to: Target) -> &'static [Family] {
        const IPV4_ONLY: &[Family] = &[Family::IPv4];
        const IPV6_ONLY: &[Family] = &[Family::IPv6];
        const DUAL_STACK: &[Family] = &[Family::IPv6, Family::IPv4];
        let is_client = from.0 >= self.first_client_host_set;
        match (self.network.family, to, &self.site(from).at) {
            (Family::IPv4, ..) | (_, Target::Service(_) | Target::Internet, _) => IPV4_ONLY,
            (_, Target::Host(..), _) => {
                if is_client {
                    IPV4_ONLY
                } else {
                    IPV6_ONLY
                }
            }
            (_, _, SiteLocation::Subnet { .. } | SiteLocation::Interfaces) => DUAL_STACK,
            (_, _, SiteLocation::Internet(address) | SiteLocation::Connected { address, .. }) => {
                if address.is_ipv6() {
                    IPV6_ONLY
                } else {
                    IPV4_ONLY
                }
            }
        }
    }

    fn trace_with_family(&self, family: Family, from: SiteId, to: Target) -> Trace {
        let hops = vec![self.hop_for_hosts(from, family)];
        let mut trace = Trace { family, hops, nat: None, decided_by: String::new(), closed: None };
        trace.closed = match to {
            Target::PublicEndpoint => self.trace_to_public_endpoint(from, &mut trace).err(),
            Target::Interface => self.trace_to_host(from, SiteId::CONTROL_PLANE, Network::API_PORT, &mut trace).err(),
            Target::Host(site, port) => self.trace_to_host(from, site, port, &mut trace).err(),
            Target::Service(service) => self.trace_to_aws_service(from, service, &mut trace).err(),
            Target::Internet => self.trace_to_internet(from, &mut trace).err(),
        };
        trace
    }

    fn trace_to_internet(&self, from: SiteId, trace: &mut Trace) -> Result<InternetRoute, BlockReason> {
        let egress = self.route_to_internet(from, trace.family)?;
        self.check_outbound_rules(from, trace.family, &[any_address_cidr(trace.family)], &[])?;
        add_egress_hops(&self.network, &egress, trace);
        Ok(egress)
    }

    fn trace_to_public_endpoint(&self, from: SiteId, trace: &mut Trace) -> Result<(), BlockReason> {
        let egress = self.trace_to_internet(from, trace)?;
        trace.hops.push(hop("NLB, public address", "", None));
        let access = &self.network.access;
        if !access.public {
            return Err(BlockReason::PublicEndpointOff);
        }
        // A source whose public address is unknown could have any address. It is therefore allowed only if
        // `publicAccessCidrs` covers all addresses.
        let source = egress.public_source.unwrap_or(any_address_cidr(trace.family));
        let Some(matching_cidr) = access.public_cidrs.iter().find(|cidr| cidr.contains(&source)) else {
            return Err(BlockReason::NotListed {
                address: egress.public_source.map(|source| format_address_or_cidr(&source)).unwrap_or_default(),
            });
        };
        trace.add_deciding_rule(format!("publicAccessCidrs {}", show_address(&matching_cidr)));
        Ok(())
    }

    /// Returns whether a host's security groups allow outbound HTTPS to any IPv4 address.
    pub(super) fn allows_internet_egress(&self, from: SiteId) -> bool {
        self.check_outbound_rules(from, Family::IPv4, &[any_address_cidr(Family::IPv4)], &[]).is_ok()
    }

    /// Checks that a host's security groups allow outbound HTTPS to the IP ranges `to`, or to one of `groups`.
    fn check_outbound_rules(
        &self,
        from: SiteId,
        family: Family,
        to: &[IpNet],
        groups: &[usize],
    ) -> Result<(), BlockReason> {
        let source = self.connection_end_of(from, family);
        let passes = || {
            let other = FlowEnd { ranges: to, groups };
            packet_filter::outbound(&self.network, source, other, Network::API_PORT).is_some()
        };
        if source.groups.is_empty() || passes() {
            return Ok(());
        }
        let groups = self.security_group_names(source.groups);
        Err(BlockReason::NoRuleOutbound { groups, to: format_ranges(to), port: Network::API_PORT })
    }

    fn trace_to_aws_service(&self, from: SiteId, service: AwsService, trace: &mut Trace) -> Result<(), BlockReason> {
        let is_inside = matches!(self.sites[from.index()].at, SiteLocation::Subnet { .. });
        if is_inside && !self.network.dns.support {
            return Err(BlockReason::NoAddress { why: NO_NAMES.to_owned() });
        }
        if is_inside && self.network.vpc_endpoints.contains(&service) {
            let (ranges, groups) =
                (&[IpNet::V4(self.network.cidr)], &self.security_groups_at(Target::Service(service)));
            self.check_outbound_rules(from, trace.family, ranges, groups)?;
            trace.hops.push(hop(&format!("VPC endpoint for {}", service.name()), "", None));
            let (source, endpoint) = (self.connection_end_of(from, trace.family), FlowEnd { ranges, groups });
            if !groups.is_empty()
                && packet_filter::inbound(&self.network, source, endpoint, Network::API_PORT).is_none()
            {
                return Err(self.missing_inbound_rule_reason(source, endpoint, Network::API_PORT));
            }
            if !self.has_endpoint(service) {
                return Err(BlockReason::Dead { what: format!("the VPC endpoint for {}", service.name()) });
            }
            trace.add_deciding_rule(format!("VPC endpoint for {}", service.name()));
            return Ok(());
        }
        self.trace_to_internet(from, trace).map_err(|reason| match reason {
            BlockReason::NoRoute { subnet, .. } => BlockReason::NoRoute { subnet, to: service.name().to_owned() },
            other => other,
        })?;

        trace.hops.push(hop(&format!("AWS {}", service.name()), "", None));
        Ok(())
    }

    /// Traces a connection from the hosts of `from` to the hosts of `to` over private addresses.
    fn trace_to_host(&self, from: SiteId, to: SiteId, port: u16, trace: &mut Trace) -> Result<(), BlockReason> {
        self.trace_route_into_subnet(from, to, trace)?;
        trace.hops.push(self.hop_for_hosts(to, trace.family));
        let (source, destination) =
            (self.connection_end_of(from, trace.family), self.connection_end_of(to, trace.family));
        if !source.groups.is_empty() {
            let matched = packet_filter::outbound(&self.network, source, destination, port);
            if matched.is_none() {
                let (groups, to) = (self.security_group_names(source.groups), format_ranges(destination.ranges));
                return Err(BlockReason::NoRuleOutbound { groups, to, port });
            }
        }
        if destination.groups.is_empty() {
            return Ok(());
        }
        match packet_filter::inbound(&self.network, source, destination, port) {
            Some(matched) => {
                trace.add_deciding_rule(self.describe_matched_rule(&matched));
                Ok(())
            }
            None => Err(self.missing_inbound_rule_reason(source, destination, port)),
        }
    }

    /// Returns the block reason for a missing inbound rule. The reason names the control plane security group if the
    /// destination is in that group.
    fn missing_inbound_rule_reason(&self, source: FlowEnd<'_>, destination: FlowEnd<'_>, port: u16) -> BlockReason {
        let group = destination.groups.iter().max_by_key(|group| **group == Network::CONTROL_PLANE_GROUP);
        let groups = group.map(|group| self.network.security_groups[*group].name.clone()).unwrap_or_default();
        BlockReason::NoRuleInbound { groups, source: format_ranges(source.ranges), port }
    }

    /// Checks that a route leads from the source into the destination's subnet, and adds it to the trace.
    fn trace_route_into_subnet(&self, from: SiteId, to: SiteId, trace: &mut Trace) -> Result<(), BlockReason> {
        match &self.sites[from.index()].at {
            SiteLocation::Internet(_) => {
                trace.hops.push(self.hop_for_hosts(to, trace.family));
                Err(BlockReason::NotRoutable { from: "the internet".to_owned() })
            }
            SiteLocation::Connected { network, .. } => self.trace_route_from_connected_network(*network, to, trace),
            SiteLocation::Subnet { .. } | SiteLocation::Interfaces => {
                trace.add_deciding_rule("route within the VPC".to_owned());
                Ok(())
            }
        }
    }

    /// Traces a connection from a network that is connected by VPN, Direct Connect or peering. The destination subnets
    /// need a route back to that network.
    fn trace_route_from_connected_network(
        &self,
        network: usize,
        to: SiteId,
        trace: &mut Trace,
    ) -> Result<(), BlockReason> {
        let connected = &self.network.connected[network];
        trace.hops.push(hop(&format!("connection {}", connected.name), &connected.cidr.to_string(), None));
        let subnets: Vec<usize> = match &self.sites[to.index()].at {
            SiteLocation::Subnet { subnet, .. } => vec![*subnet],
            _ => self.network.control_plane_subnets.clone(),
        };
        for subnet in subnets {
            let subnet = &self.network.subnets[subnet];
            if !subnet.routes.iter().any(|route| route.target == RouteTarget::Connected(network)) {
                return Err(BlockReason::NoRoute { subnet: subnet.name.clone(), to: connected.cidr.to_string() });
            }
        }
        trace.add_deciding_rule(format!("route {}", connected.cidr));
        Ok(())
    }

    /// Returns the route from the hosts of `from` to the internet.
    pub(super) fn route_to_internet(&self, from: SiteId, family: Family) -> Result<InternetRoute, BlockReason> {
        let subnet = match &self.site(from).at {
            SiteLocation::Internet(address) => return Ok(InternetRoute::from_public_address(*address)),
            // A connected network uses its own internet access.
            SiteLocation::Connected { network, .. } => {
                return Ok(InternetRoute::from_public_address(connected_network_public_address(*network)));
            }
            SiteLocation::Interfaces => return Ok(InternetRoute::default()),
            SiteLocation::Subnet { subnet, .. } => *subnet,
        };
        let (name, routes) = (&self.network.subnets[subnet].name, &self.network.subnets[subnet].routes);
        let default_route = any_address_cidr(family);
        let target = routes.iter().find(|route| route.destination == default_route).map(|route| route.target);
        let gateway_target =
            target.filter(|target| !matches!(target, RouteTarget::Connected(_))).map(|target| match target {
                RouteTarget::Nat(nat) => RouteTarget::Nat(self.nat_gateways.serving(nat)),
                other => other,
            });
        let public_source = match gateway_target {
            None => return Err(BlockReason::NoRoute { subnet: name.clone(), to: default_route.to_string() }),
            Some(RouteTarget::Nat(nat)) => Some(IpNet::from(self.network.nat_gateways[nat].address)),
            Some(_) if family == Family::IPv6 => Some(self.network.subnet_range(subnet, family)),
            Some(_) => self.public_address_of_host(from).map(IpNet::from),
        };
        Ok(InternetRoute { gateway: gateway_target, public_source })
    }

    /// Returns the public IP address of a single host in a public subnet. The address is made up: a host at 10.0.3.4
    /// gets 198.18.3.4, in the benchmarking range 198.18.0.0/15. Returns `None` for nodes, because each new instance
    /// gets a different address.
    fn public_address_of_host(&self, site: SiteId) -> Option<IpAddr> {
        match &self.site(site).at {
            SiteLocation::Subnet { address: Some(IpAddr::V4(address)), .. } => {
                let [.., third, fourth] = address.octets();
                Some(IpAddr::V4([198, 18, third, fourth].into()))
            }
            _ => None,
        }
    }

    fn hop_for_hosts(&self, site: SiteId, family: Family) -> Hop {
        let Site { name, at } = self.site(site);
        match at {
            SiteLocation::Internet(address) | SiteLocation::Connected { address, .. } => {
                hop(name, &address.to_string(), None)
            }
            SiteLocation::Interfaces => hop("EKS network interface", "", None),
            SiteLocation::Subnet { subnet, address, .. } => {
                let address = address.filter(|_| family == Family::IPv4).map(|address| address.to_string());
                let shown = address.unwrap_or_else(|| self.network.subnet_range(*subnet, family).to_string());
                hop(name, &shown, Some(self.network.subnets[*subnet].zone))
            }
        }
    }

    fn connection_end_of(&self, site: SiteId, family: Family) -> FlowEnd<'_> {
        FlowEnd { ranges: &self.address_ranges[site.index()][family as usize], groups: self.security_groups_of(site) }
    }

    /// Returns the address ranges of the hosts of `site`. For the control plane's interfaces, these are the ranges of
    /// all control plane subnets.
    pub(super) fn address_ranges_of(network: &Network, site: &Site, family: Family) -> Vec<IpNet> {
        let subnet = |subnet: &usize| network.subnet_range(*subnet, family);
        match &site.at {
            SiteLocation::Internet(address) | SiteLocation::Connected { address, .. } => vec![IpNet::from(*address)],
            SiteLocation::Interfaces => network.control_plane_subnets.iter().map(subnet).collect(),
            SiteLocation::Subnet { address: Some(address), .. } if family == Family::IPv4 => {
                vec![IpNet::from(*address)]
            }
            SiteLocation::Subnet { subnet: index, .. } => vec![subnet(index)],
        }
    }

    fn security_group_names(&self, groups: &[usize]) -> String {
        let names: Vec<&str> = groups.iter().map(|group| self.network.security_groups[*group].name.as_str()).collect();
        names.join(", ")
    }

    fn describe_matched_rule(&self, matched: &MatchedRule) -> String {
        let peer = match &matched.rule.peer {
            Peer::Cidr(cidr) => cidr.to_string(),
            Peer::Group(group) => self.network.security_groups[*group].name.clone(),
        };
        format!("{}: {} from {peer}", self.network.security_groups[matched.group].name, matched.rule.ports())
    }
}

/// The route from a host to the internet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct InternetRoute {
    /// The gateway through which traffic leaves the VPC, or `None` for a host outside the VPC.
    gateway: Option<RouteTarget>,
    /// The public source address or range, or `None` if each new instance gets a different address.
    public_source: Option<IpNet>,
}

impl InternetRoute {
    fn from_public_address(address: IpAddr) -> Self {
        InternetRoute { gateway: None, public_source: Some(IpNet::from(address)) }
    }

    /// Returns the NAT gateway on the route, if any.
    pub(super) fn nat(&self) -> Option<usize> {
        match self.gateway {
            Some(RouteTarget::Nat(nat)) => Some(nat),
            _ => None,
        }
    }
}

fn add_egress_hops(network: &Network, egress: &InternetRoute, trace: &mut Trace) {
    let Some(gateway_target) = egress.gateway else { return };
    let default_route = any_address_cidr(trace.family);
    let name = match gateway_target {
        RouteTarget::Nat(nat) => {
            let gateway = &network.nat_gateways[nat];
            trace.hops.push(hop("NAT gateway", &gateway.address.to_string(), Some(gateway.zone)));
            trace.nat = Some(nat);
            "NAT gateway"
        }
        RouteTarget::EgressOnlyGateway => "egress-only internet gateway",
        _ => "internet gateway",
    };
    let is_egress_only = gateway_target == RouteTarget::EgressOnlyGateway;
    trace.hops.push(hop(if is_egress_only { name } else { "internet gateway" }, "", None));
    trace.add_deciding_rule(format!("route {default_route} to the {name}"));
}

/// Formats a range, omitting the prefix length of a single address.
fn format_address_or_cidr(range: &IpNet) -> String {
    if range.prefix_len() == range.max_prefix_len() { range.addr().to_string() } else { range.to_string() }
}

impl Trace {
    fn add_deciding_rule(&mut self, rule: String) {
        if !self.decided_by.is_empty() {
            self.decided_by.push_str("; ");
        }
        self.decided_by.push_str(&rule);
    }
}

fn hop(name: &str, address: &str, zone: Option<ZoneId>) -> Hop {
    Hop { name: name.to_owned(), address: address.to_owned(), zone }
}

/// Returns `0.0.0.0/0` or `::/0`. The public API endpoint and AWS services can have any address, so only an outbound
/// rule for this whole range allows connections to them.
fn any_address_cidr(family: Family) -> IpNet {
    match family {
        Family::IPv4 => IpNet::V4(ipnet::Ipv4Net::default()),
        Family::IPv6 => IpNet::V6(ipnet::Ipv6Net::default()),
    }
}

fn format_ranges(ranges: &[IpNet]) -> String {
    ranges.iter().map(IpNet::to_string).collect::<Vec<_>>().join(", ")
}

/// Returns the public address of a connected network, from the documentation range 198.51.100.0/24.
fn connected_network_public_address(network: usize) -> IpAddr {
    IpAddr::V4([198, 51, 100, (network % 100) as u8 + 100].into())
}
