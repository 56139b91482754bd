//! The resources in the output of `aws ec2 describe-*`.
//!
//! Source: the EC2 API reference, data types Vpc, Subnet, RouteTable, NatGateway, VpcEndpoint and SecurityGroup.

use super::super::Object;
use super::security_groups::SecurityGroup;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use ipnet::Ipv4Net;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};
use std::net::Ipv4Addr;

/// The imported resources of all VPCs, by ID.
#[derive(Debug, Default)]
pub(super) struct Resources {
    /// The source line of the first `aws ec2` response.
    pub first_response_line: Option<Line>,
    /// The address ranges of each VPC, the primary one first.
    cidrs_by_vpc: SortedMap<String, Vec<Ipv4Net>>,
    /// The DNS settings that are off, as keys of a scenario, with the ID and the line of their VPC.
    pub disabled_dns_settings: Vec<(&'static str, String, Line)>,
    pub subnets: SortedMap<String, Subnet>,
    pub route_tables: SortedMap<String, RouteTable>,
    pub nat_gateways: SortedMap<String, NatGateway>,
    /// The VPC endpoints, or `None` if no file lists them.
    pub endpoints: Option<SortedMap<String, VpcEndpoint>>,
    pub security_groups: SortedMap<String, SecurityGroup>,
}

#[derive(Debug)]
pub(super) struct Subnet {
    pub line: Line,
    pub vpc: Option<String>,
    pub zone: String,
    /// The IPv4 CIDR block, or `None` for an IPv6-only subnet.
    pub cidr: Option<Ipv4Net>,
    pub maps_public_ip: Option<bool>,
    pub available_addresses: Option<u64>,
    pub tags: SortedMap<String, String>,
    /// Whether the input may lack some tags of this subnet, or other subnets of the same VPC. This can happen if the
    /// subnet comes from Terraform.
    pub may_be_incomplete: bool,
}

#[derive(Debug)]
pub(super) struct RouteTable {
    pub line: Line,
    vpc: Option<String>,
    is_main: bool,
    subnets: Vec<String>,
    /// The target ID of the IPv4 default route, unless the route is a blackhole.
    pub default_route_target: Option<String>,
    /// Whether the table has routes to other private networks.
    pub has_routes_to_other_networks: bool,
}

#[derive(Debug)]
pub(super) struct NatGateway {
    pub line: Line,
    vpc: Option<String>,
    pub subnet: Option<String>,
    pub is_available: bool,
    pub is_regional: bool,
    /// The gateway's public addresses, each with its zone if the gateway is regional.
    pub public_addresses: Vec<(Option<String>, String)>,
}

#[derive(Debug)]
pub(super) struct VpcEndpoint {
    pub line: Line,
    vpc: Option<String>,
    /// The service name without its prefix and Region, such as `ecr.dkr`.
    pub service: String,
    /// Whether the endpoint is available and, for an interface endpoint, has private DNS enabled.
    pub is_usable: bool,
    /// The route tables of a gateway endpoint.
    pub route_tables: Option<Vec<String>>,
    /// The subnets of an interface endpoint.
    pub subnets: Vec<String>,
    pub security_groups: Vec<String>,
}

/// The top-level keys of the supported responses.
const RESPONSE_KEYS: [&str; 7] =
    ["Vpcs", "Subnets", "RouteTables", "NatGateways", "VpcEndpoints", "SecurityGroups", "InternetGateways"];

impl Resources {
    /// Imports an `aws ec2` response. Returns false for any other object.
    pub fn import_response(&mut self, response: Object<'_>, diagnostics: &mut Diagnostics) -> bool {
        let Some(kind) = RESPONSE_KEYS.into_iter().find(|kind| response.get(&[kind]).is_some()) else { return false };
        if response.text(&["NextToken"]).is_some() {
            diagnostics.warn(
                DiagnosticKind::MissingInput,
                response.line(),
                kind,
                "this is only one page of the list; run the command without --max-items".to_owned(),
            );
        }
        self.first_response_line.get_or_insert(response.line());
        if kind == "VpcEndpoints" {
            self.endpoints.get_or_insert_default();
        }
        for item in response.items(&[kind]) {
            if self.import_item(kind, item).is_none() {
                let text = "an item has no ID, zone or CIDR block, and is ignored".to_owned();
                diagnostics.warn(DiagnosticKind::IgnoredInput, item.line(), kind, text);
            }
        }
        true
    }

    fn import_item(&mut self, kind: &str, item: Object<'_>) -> Option<()> {
        let id = |key: &str| non_empty_string(item, key);
        match kind {
            "Vpcs" => {
                let secondary = item.items(&["CidrBlockAssociationSet"]).filter_map(parse_cidr_block);
                let primary = parse_cidr_block(item)?;
                for (field, key) in [("EnableDnsHostnames", "dns_hostnames"), ("EnableDnsSupport", "dns_support")] {
                    if item.boolean(&[field]) == Some(false) {
                        self.disabled_dns_settings.push((key, id("VpcId")?, item.line()));
                    }
                }
                self.cidrs_by_vpc.insert(id("VpcId")?, [primary].into_iter().chain(secondary).collect());
            }
            "Subnets" => _ = self.subnets.insert(id("SubnetId")?, Subnet::read(item)?),
            "RouteTables" => _ = self.route_tables.insert(id("RouteTableId")?, RouteTable::read(item)),
            "NatGateways" => _ = self.nat_gateways.insert(id("NatGatewayId")?, NatGateway::read(item)),
            "VpcEndpoints" => _ = self.endpoints.as_mut()?.insert(id("VpcEndpointId")?, VpcEndpoint::read(item)),
            "SecurityGroups" => _ = self.security_groups.insert(id("GroupId")?, SecurityGroup::read(item)),
            // `InternetGateways` items are not needed, because a route's target ID already identifies an internet
            // gateway.
            _ => {}
        }
        Some(())
    }

    /// Returns the VPC IDs of all imported resources.
    pub fn vpc_ids(&self) -> SortedSet<String> {
        let owners = (self.subnets.values().map(|it| &it.vpc))
            .chain(self.route_tables.values().map(|it| &it.vpc))
            .chain(self.nat_gateways.values().filter(|it| it.is_available).map(|it| &it.vpc))
            .chain(self.endpoints.iter().flat_map(SortedMap::values).map(|it| &it.vpc))
            .chain(self.security_groups.values().map(|it| &it.vpc));
        owners.flatten().chain(self.cidrs_by_vpc.keys()).cloned().collect()
    }

    /// Returns whether nodes can pull images from ECR without a default route.
    pub fn has_ecr_endpoint(&self) -> bool {
        let mut endpoints = self.endpoints.iter().flat_map(SortedMap::values);
        endpoints.any(|endpoint| endpoint.is_usable && endpoint.service == "ecr.dkr")
    }

    /// Drops the resources of other VPCs.
    pub fn retain_vpc(&mut self, id: &str) {
        let is_in_vpc = |vpc: &Option<String>| vpc.as_deref().is_none_or(|vpc| vpc == id);
        self.cidrs_by_vpc.retain(|vpc, _| vpc == id);
        self.subnets.retain(|_, it| is_in_vpc(&it.vpc));
        self.route_tables.retain(|_, it| is_in_vpc(&it.vpc));
        self.nat_gateways.retain(|_, it| is_in_vpc(&it.vpc));
        self.endpoints.iter_mut().for_each(|endpoints| endpoints.retain(|_, it| is_in_vpc(&it.vpc)));
        self.security_groups.retain(|_, it| is_in_vpc(&it.vpc));
    }

    /// Returns the first VPC CIDR block that contains one of `subnets`. A block smaller than /24 is widened to /24,
    /// because a scenario allows only VPC sizes from /16 to /24.
    pub fn vpc_cidr_containing(&self, subnets: &[&String]) -> Option<Ipv4Net> {
        let contains_subnet =
            |range: &&Ipv4Net| subnets.iter().filter_map(|id| self.subnets[*id].cidr).any(|it| range.contains(&it));
        let range = self.cidrs_by_vpc.values().flatten().find(contains_subnet)?;
        Ipv4Net::new(range.network(), range.prefix_len().min(24)).ok().map(|range| range.trunc())
    }

    /// Returns the ID and the route table of a subnet. A subnet without an association uses the main route table.
    pub fn route_table_of(&self, subnet: &str) -> Option<(&String, &RouteTable)> {
        let associated = self.route_tables.iter().find(|(_, table)| table.subnets.iter().any(|id| id == subnet));
        associated.or_else(|| self.route_tables.iter().find(|(_, table)| table.is_main))
    }
}

impl Subnet {
    fn read(item: Object<'_>) -> Option<Subnet> {
        let tag =
            |tag: Object<'_>| Some((non_empty_string(tag, "Key")?, non_empty_string(tag, "Value").unwrap_or_default()));
        Some(Subnet {
            line: item.line(),
            vpc: non_empty_string(item, "VpcId"),
            zone: non_empty_string(item, "AvailabilityZone")?,
            cidr: parse_cidr_block(item),
            maps_public_ip: item.boolean(&["MapPublicIpOnLaunch"]),
            available_addresses: item.unsigned_integer(&["AvailableIpAddressCount"]),
            tags: item.items(&["Tags"]).filter_map(tag).collect(),
            may_be_incomplete: item.boolean(&["MayHaveOtherTags"]) == Some(true),
        })
    }

    /// Returns the cluster names in the subnet's tags.
    pub fn tagged_cluster_names(&self) -> impl Iterator<Item = &str> {
        self.tags.iter().filter_map(|(key, value)| match key.as_str() {
            "alpha.eksctl.io/cluster-name" | "karpenter.sh/discovery" => Some(value.as_str()),
            key => key.strip_prefix("kubernetes.io/cluster/"),
        })
    }

    /// Returns the number of free IP addresses. If the response has no `AvailableIpAddressCount`, all addresses are
    /// free except the five that AWS reserves.
    pub fn free_address_count(&self) -> u64 {
        let size = self.cidr.map_or(0, |cidr| (1 << (32 - cidr.prefix_len())) - 5);
        self.available_addresses.map_or(size, |available| available.min(size))
    }
}

impl RouteTable {
    fn read(item: Object<'_>) -> RouteTable {
        /// An arbitrary public AWS address. The most specific /0 or /1 route to this address is treated as the default
        /// route. This also covers route tables that split `0.0.0.0/0` into two /1 routes.
        const SAMPLE_PUBLIC_ADDRESS: Ipv4Addr = Ipv4Addr::new(52, 0, 0, 1);
        const ROUTE_TARGET_KEYS: [&str; 8] = [
            "NatGatewayId",
            "TransitGatewayId",
            "GatewayId",
            "VpcEndpointId",
            "InstanceId",
            "NetworkInterfaceId",
            "CoreNetworkArn",
            "VpcPeeringConnectionId",
        ];
        let is_active =
            |it: &Object<'_>| it.text(&["AssociationState", "State"]).is_none_or(|it| it.starts_with("associat"));
        let associations = || item.items(&["Associations"]).filter(is_active);
        let destination = |route: Object<'_>| route.text(&["DestinationCidrBlock"])?.parse::<Ipv4Net>().ok();
        let routes = || item.items(&["Routes"]).filter_map(|route| Some((destination(route)?, route)));
        let wide = routes().filter(|(cidr, _)| cidr.prefix_len() <= 1 && cidr.contains(&SAMPLE_PUBLIC_ADDRESS));
        let default = wide.max_by_key(|(cidr, _)| cidr.prefix_len()).map(|(_, route)| route);
        let default = default.filter(|route| route.text(&["State"]) != Some("blackhole"));
        RouteTable {
            line: item.line(),
            vpc: non_empty_string(item, "VpcId"),
            is_main: associations().any(|it| it.boolean(&["Main"]) == Some(true)),
            subnets: associations().filter_map(|it| non_empty_string(it, "SubnetId")).collect(),
            default_route_target: default
                .and_then(|route| ROUTE_TARGET_KEYS.iter().find_map(|key| non_empty_string(route, key))),
            has_routes_to_other_networks: routes()
                .any(|(cidr, it)| cidr.prefix_len() > 1 && it.text(&["GatewayId"]) != Some("local")),
        }
    }
}

impl NatGateway {
    fn read(item: Object<'_>) -> NatGateway {
        let address = |it: Object<'_>| {
            let address = it.text(&["PublicIp"])?.parse::<Ipv4Addr>().ok()?;
            Some((non_empty_string(it, "AvailabilityZone"), address.to_string()))
        };
        NatGateway {
            line: item.line(),
            vpc: non_empty_string(item, "VpcId"),
            subnet: non_empty_string(item, "SubnetId"),
            is_available: item.text(&["State"]).is_none_or(|state| matches!(state, "available" | "pending")),
            is_regional: item.text(&["AvailabilityMode"]) == Some("regional"),
            public_addresses: item.items(&["NatGatewayAddresses"]).filter_map(address).collect(),
        }
    }
}

impl VpcEndpoint {
    fn read(item: Object<'_>) -> VpcEndpoint {
        // A service name looks like `com.amazonaws.eu-west-1.ecr.dkr`. In China it has the prefix `cn.`.
        let name = item.text(&["ServiceName"]).unwrap_or_default();
        let service = name.split_once("com.amazonaws.").and_then(|(_, rest)| rest.split_once('.'));
        let is_gateway = item.text(&["VpcEndpointType"]) == Some("Gateway");
        let is_available = item.text(&["State"]).is_none_or(|state| state.eq_ignore_ascii_case("available"));
        VpcEndpoint {
            line: item.line(),
            vpc: non_empty_string(item, "VpcId"),
            service: service.map_or("", |(_, service)| service).to_owned(),
            is_usable: is_available && (is_gateway || item.boolean(&["PrivateDnsEnabled"]) != Some(false)),
            route_tables: is_gateway.then(|| item.text_list(&["RouteTableIds"])),
            subnets: item.text_list(&["SubnetIds"]),
            security_groups: item.items(&["Groups"]).filter_map(|it| non_empty_string(it, "GroupId")).collect(),
        }
    }
}

pub(super) fn non_empty_string(item: Object<'_>, key: &str) -> Option<String> {
    item.text(&[key]).filter(|text| !text.is_empty()).map(str::to_owned)
}

/// Parses the `CidrBlock` of a VPC or a subnet. Marks a malformed value as invalid, which the importer later reports as
/// an input error.
fn parse_cidr_block(item: Object<'_>) -> Option<Ipv4Net> {
    let block = item.get(&["CidrBlock"])?;
    let cidr = block.text(&[])?.parse::<Ipv4Net>().ok().filter(|cidr| (16..=28).contains(&cidr.prefix_len()));
    if cidr.is_none() {
        block.node.reject("a CIDR block of /16 to /28, such as 10.0.32.0/19");
    }
    cidr.map(|cidr| cidr.trunc())
}
