//! Lists the references between Terraform resources whose loss the simulation would not show.
//!
//! The importer replaces a subnet or launch template that is not in the input with an assumption, and reads only the
//! zones of a load balancer that Terraform manages. `ekssim diff` compares these references instead.

use super::inventory::{Inventory, InventoryEntry};
use super::network::SUBNET_TYPES;
use crate::tables::object_references::{Problem, Reference, ReferenceKind};
use serde_json::Value;
use sim_kernel::SortedSet;

pub(super) const LISTENER_TYPES: &str = "aws_lb_listener aws_alb_listener aws_lb_listener_rule aws_alb_listener_rule";
const TARGET_GROUP_TYPES: &str = "aws_lb_target_group aws_alb_target_group";
const ATTACHMENT_TYPES: &str = "aws_autoscaling_attachment aws_autoscaling_traffic_source_attachment \
    aws_lb_target_group_attachment aws_alb_target_group_attachment";
const ATTACHMENT_ATTRIBUTES: &str =
    "lb_target_group_arn alb_target_group_arn target_group_arn traffic_source.identifier";
const GROUP_TYPE: &str = "aws_autoscaling_group";

/// The types of the referring resources, their attributes that hold IDs, and the types that those IDs name. Attributes
/// that AWS computes are left out, because a plan keeps their old values.
const ID_REFERENCES: [(&str, &str, &str); 7] = [
    (
        "aws_eks_cluster aws_eks_node_group aws_eks_fargate_profile aws_autoscaling_group aws_nat_gateway \
         aws_db_subnet_group aws_docdb_subnet_group aws_elasticache_subnet_group",
        "vpc_config.subnet_ids subnet_ids vpc_zone_identifier subnet_id",
        SUBNET_TYPES,
    ),
    (
        "aws_eks_node_group aws_autoscaling_group",
        "launch_template.id mixed_instances_policy.launch_template.launch_template_specification.launch_template_id",
        "aws_launch_template",
    ),
    (
        "aws_eks_cluster aws_launch_template",
        "vpc_config.security_group_ids vpc_security_group_ids network_interfaces.security_groups",
        "aws_security_group",
    ),
    ("aws_route_table_association", "route_table_id", "aws_route_table"),
    ("aws_route", "gateway_id transit_gateway_id", "aws_internet_gateway aws_ec2_transit_gateway"),
    ("aws_route_table", "route.gateway_id", "aws_internet_gateway"),
    (ATTACHMENT_TYPES, "autoscaling_group_name", GROUP_TYPE),
];

pub(super) fn list(inventory: &Inventory) -> Vec<Reference> {
    let mut all = Vec::new();
    for (source_types, paths, target_types) in ID_REFERENCES {
        for source in
            inventory.entries_of_types(source_types).filter(|it| it.is_managed() && !has_copied_routes(inventory, it))
        {
            // Removing a data source deletes nothing.
            let is_data = |id: &&str| inventory.find_by_id(target_types, id).is_some_and(|it| !it.is_managed());
            let ids = texts_at(source, paths).into_iter().filter(|id| !is_data(id));
            all.extend(ids.map(|id| reference_by_id(inventory, source, id, target_types)));
        }
    }
    let served = served_target_groups(inventory);
    for listener in inventory.entries_of_types(LISTENER_TYPES) {
        for arn in target_groups_of(listener) {
            let reference = reference_by_id(inventory, listener, arn, TARGET_GROUP_TYPES);
            let takes_instances = |group: &InventoryEntry| group.text("target_type").is_none_or(|it| it == "instance");
            let problem = match inventory.find_by_id(TARGET_GROUP_TYPES, arn) {
                _ if served.as_ref().is_none_or(|served| served.contains(&arn)) => None,
                Some(group) if takes_instances(group) => Some(Problem::NoTargets),
                _ => Some(Problem::UnknownTargets),
            };
            all.extend([Reference { kind: ReferenceKind::Targets, problem, ..reference.clone() }, reference]);
        }
    }
    all
}

/// Returns whether a route table's inline routes are copies of `aws_route` resources.
fn has_copied_routes(inventory: &Inventory, table: &InventoryEntry) -> bool {
    let mut routes = inventory.entries_of_types("aws_route").chain(&inventory.stale_resources);
    table.type_name == "aws_route_table" && routes.any(|route| route.text("route_table_id") == Some(table.id()))
}

fn reference_by_id(inventory: &Inventory, source: &InventoryEntry, id: &str, target_types: &str) -> Reference {
    let target = inventory.find_by_id(target_types, id);
    // An ARN holds the account's ID, which is left out.
    let name = target.map_or_else(|| id.rsplit(':').next().unwrap_or(id), |target| &target.address).to_owned();
    let problem = target.is_none().then_some(Problem::NotInInput);
    Reference {
        key: id.to_owned(),
        ..Reference::new(&source.address, source.line, ReferenceKind::Resource, name, problem)
    }
}

/// Returns the strings at the space-separated `paths`, from every block of a repeated one.
fn texts_at<'r>(resource: &'r InventoryEntry, paths: &str) -> Vec<&'r str> {
    let values = paths.split_whitespace().flat_map(|path| values_at(resource, path));
    values.filter_map(Value::as_str).filter(|text| !text.is_empty()).collect()
}

fn values_at<'r>(resource: &'r InventoryEntry, path: &str) -> Vec<&'r Value> {
    let items = |value: &'r Value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let mut keys = path.split('.');
    let first = keys.next().and_then(|key| resource.attributes.get(key)).into_iter().flat_map(items).collect();
    keys.fold(first, |blocks: Vec<&Value>, key| {
        blocks.into_iter().filter_map(|it| it.get(key)).flat_map(items).collect()
    })
}

/// Returns the ARNs of the target groups to which a listener or rule sends requests.
pub(super) fn target_groups_of(listener: &InventoryEntry) -> Vec<&str> {
    let weighted = ["default_action", "action"].map(|key| values_at(listener, &format!("{key}.forward.target_group")));
    let weighted =
        weighted.into_iter().flatten().filter(|group| group["weight"] != 0).filter_map(|it| it["arn"].as_str());
    let mut arns = texts_at(listener, "default_action.target_group_arn action.target_group_arn");
    arns.extend(weighted);
    arns.dedup();
    arns
}

/// Returns the ARNs of the target groups that get targets, or `None` if some are unknown until apply.
fn served_target_groups(inventory: &Inventory) -> Option<SortedSet<&str>> {
    let has_nodes =
        |group: &InventoryEntry| group.count("desired_capacity") != Some(0) || group.count("min_size") > Some(0);
    let mut served = SortedSet::new();
    for group in inventory.entries_of_types(GROUP_TYPE).filter(|group| has_nodes(group)) {
        if group.contains_unknown_value("target_group_arns") {
            return None;
        }
        // The group's own list still shows an attachment that the plan deletes.
        let detached =
            inventory.stale_resources.iter().filter(|old| old.text("autoscaling_group_name") == Some(group.id()));
        let detached: Vec<&str> = detached.flat_map(|old| texts_at(old, ATTACHMENT_ATTRIBUTES)).collect();
        served.extend(group.texts("target_group_arns").into_iter().filter(|arn| !detached.contains(arn)));
    }
    for attachment in inventory.entries_of_types(ATTACHMENT_TYPES) {
        let group = attachment.text("autoscaling_group_name").and_then(|name| inventory.find_by_id(GROUP_TYPE, name));
        let arns = texts_at(attachment, ATTACHMENT_ATTRIBUTES);
        if arns.is_empty() && !attachment.after_unknown.is_null() && attachment.get("id").is_none() {
            return None;
        }
        served.extend(arns.into_iter().filter(|_| group.is_none_or(has_nodes)));
    }
    Some(served)
}
