//! Translates Terraform route tables, routes and associations to the output format of `aws ec2 describe-route-tables`.

use super::inventory::{Inventory, InventoryEntry};
use super::network::SUBNET_TYPES;
use super::output::TranslationOutput;
use super::resources::text_at;
use serde_json::{Value, json};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

const ROUTE_TABLE_TYPES: &str = "aws_route_table aws_default_route_table";

/// The kinds of route target. Each entry holds the Terraform attribute, the field in the EC2 API, and an ID prefix. The
/// network importer recognizes the kind of a target by that prefix.
const ROUTE_TARGETS: [(&str, &str, &str); 8] = [
    ("nat_gateway_id", "NatGatewayId", "nat-"),
    ("transit_gateway_id", "TransitGatewayId", ""),
    ("gateway_id", "GatewayId", ""),
    ("vpc_endpoint_id", "VpcEndpointId", "vpce-"),
    ("instance_id", "InstanceId", "i-"),
    ("network_interface_id", "NetworkInterfaceId", "eni-"),
    ("core_network_arn", "CoreNetworkArn", ""),
    ("vpc_peering_connection_id", "VpcPeeringConnectionId", ""),
];

struct RouteTable<'i> {
    inventory_entry: &'i InventoryEntry,
    /// The target of each route, by destination CIDR block. `None` if the target is unknown.
    routes: SortedMap<&'i str, Option<Value>>,
    subnets: Vec<&'i str>,
}

/// Prepends an AWS ID prefix, such as `nat-`, unless `id` already has it. Placeholder IDs lack the prefix.
pub(super) fn with_id_prefix(prefix: &str, id: &str) -> String {
    if id.starts_with(prefix) { id.to_owned() } else { format!("{prefix}{id}") }
}

/// The route tables whose default route is known.
struct KnownRoutes<'i> {
    tables: SortedMap<&'i str, RouteTable<'i>>,
    /// The first resource that refers to a subnet, route table or gateway whose ID is unknown until apply.
    first_unknown: Option<&'i InventoryEntry>,
    /// Whether a route table is associated with an unknown subnet, so that no subnet is known to use the main table.
    has_unknown_subnet: bool,
}

/// Translates the route tables. One whose default route is unknown is left out, so that the route of its subnets is unknown too.
pub(super) fn translate(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    let KnownRoutes { tables, first_unknown, has_unknown_subnet } = collect_route_tables(inventory);
    if let Some(unknown) = first_unknown {
        let text = "a subnet, route table or gateway that it refers to is unknown until apply, so the default route of some \
                    subnets is not known";
        output.warn(DiagnosticKind::Assumption, unknown, "routes", text);
        output.has_unknown_routes = true;
    }
    let main = if has_unknown_subnet { SortedSet::new() } else { main_route_table_ids(inventory, &tables) };
    for (id, table) in &tables {
        let associations = table.subnets.iter().map(|subnet| json!({ "SubnetId": subnet }));
        let associations: Vec<Value> = associations.chain(main.contains(id).then(|| json!({ "Main": true }))).collect();
        let routes: Vec<&Value> = table.routes.values().flatten().collect();
        let owner = table.inventory_entry;
        let vpc = if owner.type_name == "aws_vpc" { Some(owner.id()) } else { owner.text("vpc_id") };
        let item = json!({ "RouteTableId": id, "VpcId": vpc, "Associations": associations, "Routes": routes });
        output.add_aws_list_item(table.inventory_entry, "RouteTables", item);
    }
}

fn collect_route_tables(inventory: &Inventory) -> KnownRoutes<'_> {
    let (mut tables, mut first_unknown) = (SortedMap::new(), None);
    let (mut has_unknown_table, mut has_unknown_subnet) = (false, false);
    for (vpc, id) in new_main_tables(inventory) {
        tables.insert(id, RouteTable { inventory_entry: vpc, routes: SortedMap::new(), subnets: Vec::new() });
    }
    for source in inventory.entries_of_types(ROUTE_TABLE_TYPES) {
        let inline = source.items("route").iter().filter_map(|block| {
            let destination = text_at(block, "cidr_block")?;
            Some((destination, route_json(inventory, destination, |key| text_at(block, key))))
        });
        tables
            .insert(source.id(), RouteTable { inventory_entry: source, routes: inline.collect(), subnets: Vec::new() });
    }
    for old in &inventory.stale_resources {
        if let Some((id, destination)) = old.text("route_table_id").zip(old.text("destination_cidr_block")) {
            tables.get_mut(id).map(|table| table.routes.remove(destination));
        }
    }
    for source in inventory.entries_of_types("aws_route") {
        let Some(destination) = source.text("destination_cidr_block") else { continue };
        let mut found = route_json(inventory, destination, |key| source.text(key));
        if let Some(found) = &mut found {
            found["State"] = source.text("state").into();
        }
        match source.text("route_table_id") {
            Some(id) if found.is_some() || is_default_route(destination) => {
                first_unknown = first_unknown.or(found.is_none().then_some(source));
                let new = || RouteTable { inventory_entry: source, routes: SortedMap::new(), subnets: Vec::new() };
                tables.entry(id).or_insert_with(new).routes.insert(destination, found);
            }
            None if is_default_route(destination) => {
                (first_unknown, has_unknown_table) = (first_unknown.or(Some(source)), true)
            }
            _ => {}
        }
    }
    for association in
        inventory.entries_of_types("aws_route_table_association").filter(|it| it.get("gateway_id").is_none())
    {
        match (association.text("route_table_id"), association.text("subnet_id")) {
            (Some(id), Some(subnet)) => tables.get_mut(id).into_iter().for_each(|table| table.subnets.push(subnet)),
            (_, subnet) => {
                first_unknown = first_unknown.or(Some(association));
                has_unknown_subnet |= subnet.is_none();
            }
        }
    }
    let mut known = SortedMap::new();
    for (id, table) in tables {
        let default_routes = Vec::from_iter(table.routes.iter().filter(|(to, _)| is_default_route(to)).map(|it| it.1));
        // A default route in an unknown table may be in any table that has none.
        if default_routes.iter().any(|it| it.is_none()) || has_unknown_table && default_routes.is_empty() {
            first_unknown = first_unknown.or(Some(table.inventory_entry));
        } else {
            known.insert(id, table);
        }
    }
    KnownRoutes { tables: known, first_unknown, has_unknown_subnet }
}

/// Returns each VPC in source with the route table that AWS gives it, which has no default route.
fn new_main_tables(inventory: &Inventory) -> impl Iterator<Item = (&InventoryEntry, &str)> {
    let vpcs = inventory.entries_of_types("aws_vpc").filter(|it| it.source.is_some());
    vpcs.filter_map(|vpc| Some((vpc, vpc.text("main_route_table_id")?)))
}

pub(super) fn is_default_route(destination: &str) -> bool {
    destination.ends_with("/0") || destination.ends_with("/1")
}

fn route_json<'v>(
    inventory: &Inventory,
    destination: &str,
    attribute: impl Fn(&str) -> Option<&'v str>,
) -> Option<Value> {
    let (field, prefix, id) =
        ROUTE_TARGETS.iter().find_map(|(key, field, prefix)| Some((*field, *prefix, attribute(key)?)))?;
    // AWS also accepts a NAT gateway as `gateway_id`.
    let gateway_prefixes = [("aws_internet_gateway", "igw-"), ("aws_nat_gateway", "nat-")];
    let gateway_prefixes =
        gateway_prefixes.into_iter().find(|(type_name, _)| inventory.find_by_id(type_name, id).is_some());
    let id = with_id_prefix(gateway_prefixes.map_or(prefix, |(_, prefix)| prefix), id);
    Some(json!({ "DestinationCidrBlock": destination, field: id }))
}

/// Returns the ID of each VPC's main route table, which applies to all subnets without an explicit association.
///
/// A VPC is left out if one of its subnets may be associated with a route table that is not in the input. That subnet
/// would look unassociated, and would wrongly get the main route table.
fn main_route_table_ids<'i>(
    inventory: &'i Inventory,
    tables: &SortedMap<&'i str, RouteTable<'i>>,
) -> SortedSet<&'i str> {
    let associated = inventory.entries_of_types("aws_route_table_association").filter_map(|it| it.text("subnet_id"));
    let associated: SortedSet<&str> = associated.collect();
    let listed: SortedSet<&str> = tables.values().flat_map(|table| table.subnets.iter().copied()).collect();
    let may_use_unknown_table =
        |it: &&InventoryEntry| !listed.contains(it.id()) && (!it.is_managed() || associated.contains(it.id()));
    let excluded_vpcs: SortedSet<Option<&str>> =
        inventory.entries_of_types(SUBNET_TYPES).filter(may_use_unknown_table).map(|it| it.text("vpc_id")).collect();
    let defaults =
        inventory.entries_of_types("aws_default_route_table").map(|table| (table.text("vpc_id"), table.id()));
    let chosen = inventory.entries_of_types("aws_main_route_table_association");
    let chosen =
        chosen.filter_map(|association| Some((association.text("vpc_id"), association.text("route_table_id")?)));
    let new = new_main_tables(inventory).map(|(vpc, id)| (Some(vpc.id()), id));
    let mut by_vpc: SortedMap<Option<&str>, &str> = SortedMap::new();
    new.chain(defaults).chain(chosen).for_each(|(vpc, id)| _ = by_vpc.insert(vpc, id));
    by_vpc.into_iter().filter(|(vpc, _)| !excluded_vpcs.contains(vpc)).map(|(_, id)| id).collect()
}
