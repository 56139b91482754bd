//! Translates RDS, ElastiCache and EFS resources into the responses of their `describe-*` commands.

use super::inventory::{Inventory, InventoryEntry};
use super::network::SUBNET_TYPES;
use super::output::TranslationOutput;
use super::resources::text_at;
use serde_json::{Value, json};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;

const DB_CLUSTER_TYPES: &str = "aws_rds_cluster aws_docdb_cluster";
const DB_CLUSTER_INSTANCE_TYPES: &str = "aws_rds_cluster_instance aws_docdb_cluster_instance";
/// ElastiCache allows 500 shards with 5 replicas each.
const SHARDS_MAX: u64 = 500;
const NODES_PER_SHARD_MAX: u64 = 6;

pub(super) fn translate(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    for instance in inventory.entries_of_types("aws_db_instance") {
        let mut item = db_instance_json(inventory, instance, "address");
        item["MultiAZ"] = instance.flag("multi_az").into();
        output.add_aws_list_item(instance, "DBInstances", item);
    }
    for system in inventory.entries_of_types("aws_efs_file_system") {
        let item =
            json!({ "FileSystemId": system.id(), "AvailabilityZoneName": system.text("availability_zone_name") });
        output.add_aws_list_item(system, "FileSystems", item);
    }
    translate_rds_clusters(inventory, output);
    for group in inventory.entries_of_types("aws_elasticache_subnet_group") {
        let item = json!({ "CacheSubnetGroupName": resource_identifier(group, "name"), "VpcId": subnet_group_vpc_id(inventory, group) });
        output.add_aws_list_item(group, "CacheSubnetGroups", item);
    }
    for group in inventory.entries_of_types("aws_elasticache_replication_group") {
        translate_replication_group(group, output);
    }
    for cluster in inventory.entries_of_types("aws_elasticache_cluster") {
        let node = |node: &Value| {
            let endpoint = json!({ "Address": text_at(node, "address") });
            json!({ "CustomerAvailabilityZone": text_at(node, "availability_zone"), "Endpoint": endpoint })
        };
        let item = json!({
            "CacheClusterId": resource_identifier(cluster, "cluster_id"),
            "ReplicationGroupId": cluster.text("replication_group_id"),
            "NumCacheNodes": cluster.count("num_cache_nodes"),
            "PreferredAvailabilityZone": cluster.text("availability_zone"),
            "ConfigurationEndpoint": { "Address": cluster.text("cluster_address") },
            "CacheSubnetGroupName": cluster.text("subnet_group_name"),
            "CacheNodes": cluster.items("cache_nodes").iter().map(node).collect::<Vec<_>>(),
        });
        output.add_aws_list_item(cluster, "CacheClusters", item);
    }
    for cache in inventory.entries_of_types("aws_elasticache_serverless_cache") {
        let item = json!({
            "ServerlessCacheName": resource_identifier(cache, "name"),
            "Endpoint": { "Address": cache.text("endpoint.address") },
            "ReaderEndpoint": { "Address": cache.text("reader_endpoint.address") },
        });
        output.add_aws_list_item(cache, "ServerlessCaches", item);
    }
}

/// Returns the database or cache identifier in the attribute at `path`. If AWS generates the identifier during apply,
/// derives one from the Terraform address.
fn resource_identifier(resource: &InventoryEntry, path: &str) -> String {
    let from_address = || {
        let words = resource.address.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let is_meaningful = |word: &&str| !["", "module", "this"].contains(word) && *word != resource.type_name;
        let words: Vec<&str> = words.filter(is_meaningful).collect();
        if words.is_empty() { resource.type_name.clone() } else { words.join("-") }
    };
    resource.text(path).map_or_else(from_address, str::to_owned)
}

fn subnet_group_vpc_id<'i>(inventory: &'i Inventory, subnet_group: &'i InventoryEntry) -> Option<&'i str> {
    let subnets =
        || subnet_group.texts("subnet_ids").into_iter().filter_map(|id| inventory.find_by_id(SUBNET_TYPES, id));
    subnet_group.text("vpc_id").or_else(|| subnets().find_map(|subnet| subnet.text("vpc_id")))
}

fn db_instance_json(inventory: &Inventory, instance: &InventoryEntry, host_attribute: &str) -> Value {
    const SUBNET_GROUP_TYPES: &str = "aws_db_subnet_group aws_docdb_subnet_group";
    let group = instance.text("db_subnet_group_name").and_then(|name| {
        inventory
            .find_by_id(SUBNET_GROUP_TYPES, name)
            .or_else(|| inventory.entries_of_types(SUBNET_GROUP_TYPES).find(|group| group.text("name") == Some(name)))
    });
    let subnets = group.into_iter().flat_map(|group| group.texts("subnet_ids"));
    let zones = subnets.filter_map(|id| inventory.find_by_id(SUBNET_TYPES, id)?.text("availability_zone"));
    let zones: Vec<Value> = zones.map(|zone| json!({ "SubnetAvailabilityZone": { "Name": zone } })).collect();
    json!({
        "DBInstanceIdentifier": resource_identifier(instance, "identifier"),
        "Engine": instance.text("engine"),
        "AvailabilityZone": instance.text("availability_zone"),
        "Endpoint": { "Address": instance.text(host_attribute) },
        "DBSubnetGroup": { "VpcId": group.and_then(|group| subnet_group_vpc_id(inventory, group)), "Subnets": zones },
    })
}

fn translate_rds_clusters(inventory: &Inventory, output: &mut TranslationOutput<'_>) {
    let mut members: SortedMap<String, Vec<Value>> = SortedMap::new();
    for instance in inventory.entries_of_types(DB_CLUSTER_INSTANCE_TYPES) {
        let owner = match instance.text("cluster_identifier") {
            Some(id) => inventory.find_by_id(DB_CLUSTER_TYPES, id),
            None => {
                inventory.entries_of_types(DB_CLUSTER_TYPES).max_by_key(|cluster| cluster.module_proximity(instance))
            }
        };
        let cluster = resource_identifier(owner.unwrap_or(instance), "cluster_identifier");
        let mut item = db_instance_json(inventory, instance, "endpoint");
        members.entry(cluster.clone()).or_default().push(json!({
            "DBInstanceIdentifier": item["DBInstanceIdentifier"],
            "IsClusterWriter": instance.flag("writer"),
            "PromotionTier": instance.count("promotion_tier"),
        }));
        item["DBClusterIdentifier"] = cluster.into();
        output.add_aws_list_item(instance, "DBInstances", item);
    }
    for cluster in inventory.entries_of_types(DB_CLUSTER_TYPES) {
        let name = resource_identifier(cluster, "cluster_identifier");
        let mut members = members.remove(&name).unwrap_or_default();
        // An `aws_rds_cluster` with a non-Aurora engine is a Multi-AZ DB cluster, for which RDS creates three instances
        // itself.
        if matches!(cluster.text("engine"), Some("mysql" | "postgres")) {
            members =
                (1..=3).map(|number| json!({ "DBInstanceIdentifier": format!("{name}-instance-{number}") })).collect();
        }
        let item = json!({
            "DBClusterIdentifier": name,
            "Engine": cluster.text("engine"),
            "AvailabilityZones": cluster.texts("availability_zones"),
            "Endpoint": cluster.text("endpoint"),
            "ReaderEndpoint": cluster.text("reader_endpoint"),
            // RDS places instances without an explicit zone in different zones.
            "MultiAZ": members.len() > 1,
            "DBClusterMembers": members,
        });
        output.add_aws_list_item(cluster, "DBClusters", item);
    }
}

fn translate_replication_group(group: &InventoryEntry, output: &mut TranslationOutput<'_>) {
    let name = resource_identifier(group, "replication_group_id");
    let shards = group.count("num_node_groups").unwrap_or(1).clamp(1, SHARDS_MAX);
    let total = group.count("num_cache_clusters").or(group.count("number_cache_clusters")).filter(|nodes| *nodes > 0);
    let nodes_per_shard = group.count("replicas_per_node_group").map(|replicas| replicas.saturating_add(1));
    let nodes = total.map(|total| total / shards).or(nodes_per_shard).unwrap_or(1).clamp(1, NODES_PER_SHARD_MAX);
    let zones = group.texts("preferred_cache_cluster_azs");
    let member = |index: u64| {
        let zone = zones.get(index as usize).filter(|_| shards == 1);
        json!({ "PreferredAvailabilityZone": zone, "CurrentRole": zone.filter(|_| index == 0).map(|_| "primary") })
    };
    let shard = json!({
        "PrimaryEndpoint": { "Address": group.text("primary_endpoint_address") },
        "ReaderEndpoint": { "Address": group.text("reader_endpoint_address") },
        "NodeGroupMembers": (0..nodes).map(member).collect::<Vec<_>>(),
    });
    let fails_over = group.flag("automatic_failover_enabled") == Some(true);
    if fails_over && nodes > 1 && zones.is_empty() && group.flag("multi_az_enabled") != Some(true) {
        output.warn(
            DiagnosticKind::Assumption,
            group,
            "multi_az_enabled",
            "not enabled, but the replicas are assumed to be in other zones than the primary",
        );
    }
    let item = json!({
        "ReplicationGroupId": name,
        "AutomaticFailover": if fails_over { "enabled" } else { "disabled" },
        "ConfigurationEndpoint": { "Address": group.text("configuration_endpoint_address") },
        "NodeGroups": vec![shard; shards as usize],
    });
    output.add_aws_list_item(group, "ReplicationGroups", item);
    // The ElastiCache importer finds the VPC of a replication group through the group's cache clusters, so add one
    // cache cluster.
    let subnet_group = group.text("subnet_group_name");
    let member = json!({ "CacheClusterId": format!("{name}-001"), "ReplicationGroupId": name, "CacheSubnetGroupName": subnet_group });
    output.add_aws_list_item(group, "CacheClusters", member);
}
