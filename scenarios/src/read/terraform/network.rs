//! The VPC, its subnets, NAT gateways and endpoints, as `aws ec2 describe-*` reports them.

use super::clusters::SelectedCluster;
use super::inventory::{Inventory, InventoryEntry};
use super::output::TranslationOutput;
use super::resources::InstanceKey;
use super::{network_acls, routes};
use serde_json::{Value, json};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

pub(super) const SUBNET_TYPES: &str = "aws_subnet aws_default_subnet";

pub(super) fn translate(inventory: &Inventory, cluster: &SelectedCluster<'_>, output: &mut TranslationOutput<'_>) {
    let secondary = group_by_attribute(inventory, "aws_vpc_ipv4_cidr_block_association", "vpc_id", "cidr_block");
    for vpc in inventory.entries_of_types("aws_vpc") {
        let is_own = cluster.resource.is_some_and(|it| it.text("vpc_config.vpc_id") == Some(vpc.id()));
        if is_own && !vpc.is_new() && vpc.flag("enable_dns_support") == Some(false) {
            let text = "the VPC's DNS resolver is off, which is not simulated. Nodes may not find the API server";
            output.warn(DiagnosticKind::UnsimulatedHarm, vpc, "enable_dns_support", text);
        }
        let [hostnames, support] =
            ["enable_dns_hostnames", "enable_dns_support"].map(|it| vpc.get_or_default(it).filter(|_| vpc.is_new()));
        let Some(cidr) = vpc.text("cidr_block") else { continue };
        let others: Vec<Value> =
            secondary.get(vpc.id()).into_iter().flatten().map(|it| json!({ "CidrBlock": it })).collect();
        output.add_aws_list_item(
            vpc,
            "Vpcs",
            json!({
                "VpcId": vpc.id(),
                "CidrBlock": cidr,
                "CidrBlockAssociationSet": others,
                "EnableDnsHostnames": hostnames,
                "EnableDnsSupport": support,
            }),
        );
    }
    translate_subnets(inventory, cluster, output);
    routes::translate(inventory, output);
    translate_nat_gateways(inventory, output);
    translate_vpc_endpoints(inventory, output);
    network_acls::warn_about_restrictive_acls(inventory, output);
}

fn translate_nat_gateways(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    let vpc_of = |gateway: &InventoryEntry| {
        let subnet_vpc = || inventory.find_by_id(SUBNET_TYPES, gateway.text("subnet_id")?)?.text("vpc_id");
        gateway.text("vpc_id").or_else(subnet_vpc).map(str::to_owned)
    };
    let gateway_json = |gateway: &InventoryEntry, state: &str| {
        json!({
            "NatGatewayId": routes::with_id_prefix("nat-", gateway.id()),
            "State": state,
            "VpcId": vpc_of(gateway),
            "SubnetId": gateway.text("subnet_id"),
            "AvailabilityMode": gateway.text("availability_mode"),
            "NatGatewayAddresses": [{ "PublicIp": gateway.text("public_ip") }],
        })
    };
    // Emit the deleted NAT gateways too. A route in another root module may still point to a deleted gateway, which
    // makes that route a blackhole.
    let deleted =
        inventory.stale_resources.iter().filter(|old| old.type_name == "aws_nat_gateway" && old.get("id").is_some());
    let deleted: SortedMap<&str, &InventoryEntry> = deleted.map(|old| (old.id(), old)).collect();
    deleted.values().for_each(|old| output.add_aws_list_item(old, "NatGateways", gateway_json(old, "deleted")));
    for gateway in inventory
        .entries_of_types("aws_nat_gateway")
        .filter(|it| it.get("id").is_none() || !deleted.contains_key(it.id()))
    {
        if gateway.text("connectivity_type") == Some("private") {
            let text = "a private NAT gateway has no internet access of its own, but is assumed to provide it";
            output.warn(DiagnosticKind::AssumedEgress, gateway, "connectivity_type", text);
        }
        output.add_aws_list_item(gateway, "NatGateways", gateway_json(gateway, "available"));
    }
}

/// Groups the `value` attributes of some resource types by their `key` attribute.
fn group_by_attribute<'i>(
    inventory: &'i Inventory,
    types: &'static str,
    key: &str,
    value: &str,
) -> SortedMap<&'i str, Vec<&'i str>> {
    let mut groups: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for (key, value) in inventory.entries_of_types(types).filter_map(|entry| entry.text(key).zip(entry.text(value))) {
        groups.entry(key).or_default().push(value);
    }
    groups
}

fn translate_subnets(inventory: &Inventory, cluster: &SelectedCluster<'_>, output: &mut TranslationOutput<'_>) {
    let zones = cluster.region.map(|region| region.eligible_zones()).unwrap_or_default();
    let mut guessed = Vec::new();
    // A data source that is read during apply has no values yet.
    for subnet in inventory
        .entries_of_types(SUBNET_TYPES)
        .filter(|subnet| subnet.is_managed() || subnet.get("cidr_block").is_some())
    {
        let zone =
            subnet.text("availability_zone").or_else(|| zone_name_from_zone_id(inventory, subnet)).or_else(|| {
                let zone_index =
                    if let Some(InstanceKey::Count(index)) = subnet.index { index as usize } else { guessed.len() };
                guessed.push(subnet);
                zones.get(zone_index % zones.len().clamp(1, 3)).map(String::as_str)
            });
        // `tags_all` includes the provider's default tags.
        let tags: Vec<Value> = subnet
            .text_map("tags_all")
            .chain(subnet.text_map("tags"))
            .map(|(key, value)| json!({ "Key": key, "Value": value }))
            .collect();
        let item = json!({
            "SubnetId": subnet.id(),
            "VpcId": subnet.text("vpc_id"),
            "AvailabilityZone": zone,
            "CidrBlock": subnet.text("cidr_block"),
            "MapPublicIpOnLaunch": subnet.flag("map_public_ip_on_launch"),
            "Tags": tags,
            // Subnets from data sources may be only some of the VPC's subnets, so another subnet may have the tags that
            // a selector needs.
            "MayHaveOtherTags": inventory.has_ec2_tag_resources || subnet.contains_unknown_value("tags") || !subnet.is_managed(),
        });
        if zone.is_some() {
            output.add_aws_list_item(subnet, "Subnets", item);
        }
    }
    if let Some(first) = guessed.first() {
        let text = format!(
            "unknown until apply for {} of the subnets, so they are assumed to take turns in the first three zones",
            guessed.len()
        );
        output.warn(DiagnosticKind::Assumption, first, "availability_zone", text);
    }
}

/// Converts a subnet's zone ID to a zone name. The mapping differs between AWS accounts, so it is read from the
/// `aws_availability_zones` data source.
fn zone_name_from_zone_id<'i>(inventory: &'i Inventory, subnet: &InventoryEntry) -> Option<&'i str> {
    let id = subnet.text("availability_zone_id")?;
    let mut pairs = inventory
        .entries_of_types("aws_availability_zones")
        .flat_map(|it| it.texts("zone_ids").into_iter().zip(it.texts("names")));
    pairs.find(|(zone_id, _)| *zone_id == id).map(|(_, name)| name)
}

fn translate_vpc_endpoints(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    let tables =
        group_by_attribute(inventory, "aws_vpc_endpoint_route_table_association", "vpc_endpoint_id", "route_table_id");
    let subnets = group_by_attribute(inventory, "aws_vpc_endpoint_subnet_association", "vpc_endpoint_id", "subnet_id");
    let associated_groups = group_by_attribute(
        inventory,
        "aws_vpc_endpoint_security_group_association",
        "vpc_endpoint_id",
        "security_group_id",
    );
    for endpoint in inventory.entries_of_types("aws_vpc_endpoint") {
        let Some(service) = endpoint.text("service_name") else {
            output.warn(
                DiagnosticKind::IgnoredInput,
                endpoint,
                "service_name",
                "unknown until apply, so the VPC endpoint is ignored",
            );
            continue;
        };
        let all = |path: &str, associated: &SortedMap<&str, Vec<&str>>| -> SortedSet<String> {
            let associated = associated.get(endpoint.id()).into_iter().flatten().map(|id| (*id).to_owned());
            endpoint.texts(path).into_iter().map(str::to_owned).chain(associated).collect()
        };
        let mut groups = all("security_group_ids", &associated_groups);
        if groups.is_empty() {
            groups.extend(default_group_of_endpoint(inventory, endpoint).map(str::to_owned));
        }
        let item = json!({
            "VpcEndpointId": endpoint.id(),
            "VpcId": endpoint.text("vpc_id"),
            "ServiceName": service,
            "VpcEndpointType": endpoint.text("vpc_endpoint_type").unwrap_or("Gateway"),
            "PrivateDnsEnabled": endpoint.flag("private_dns_enabled") == Some(true),
            "RouteTableIds": all("route_table_ids", &tables),
            "SubnetIds": all("subnet_ids", &subnets),
            "Groups": Vec::from_iter(groups.iter().map(|id| json!({ "GroupId": id }))),
        });
        output.add_aws_list_item(endpoint, "VpcEndpoints", item);
    }
}

/// Returns the security group of an interface endpoint whose source names none. Source: the EC2 API reference,
/// CreateVpcEndpoint.
pub(super) fn default_group_of_endpoint<'i>(inventory: &'i Inventory, endpoint: &InventoryEntry) -> Option<&'i str> {
    let is_omitted = endpoint.source.is_some() && !endpoint.is_unknown("security_group_ids");
    let vpc =
        endpoint.text("vpc_id").filter(|_| is_omitted && endpoint.text("vpc_endpoint_type") == Some("Interface"))?;
    inventory.find_by_id("aws_vpc", vpc)?.text("default_security_group_id")
}

/// Returns the subnet IDs in the attribute at `path`. If the attribute has a CIDR block in place of an ID, warns and
/// uses the subnet with that block. Terraform itself reports this mistake only during `apply`.
pub(super) fn subnet_ids(
    inventory: &Inventory,
    resource: &InventoryEntry,
    path: &str,
    output: &mut TranslationOutput<'_>,
) -> Vec<String> {
    let given = resource.texts(path);
    let is_cidr = |id: &str| id.parse::<ipnet::Ipv4Net>().is_ok();
    if given.iter().any(|id| is_cidr(id)) {
        let text = "expected subnet IDs, found CIDR blocks, which AWS rejects. The subnets with these blocks are used";
        output.warn(DiagnosticKind::RejectedSetting, resource, path, text);
    }
    let with_cidr =
        |cidr: &str| inventory.entries_of_types(SUBNET_TYPES).find(|subnet| subnet.text("cidr_block") == Some(cidr));
    let id = |id: &str| Some(id).filter(|id| is_cidr(id)).and_then(with_cidr).map_or(id, InventoryEntry::id).to_owned();
    given.into_iter().map(id).collect()
}
