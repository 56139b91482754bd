//! The allow-list: the resource types and attributes that are kept while a file is read. Everything else may be a secret.

use super::digest;
use super::resources::{ResourceMode, split_module_path};
use serde_json::{Map, Value};
use sim_kernel::SortedMap;
use std::sync::LazyLock;

/// The resource types and their allowed attributes. Every type also keeps its `id`. `block.attribute` names an
/// attribute of a nested block. A suffix gives the type of a non-string value: `:n` non-negative integer, `:i` integer,
/// `:b` boolean, `:l` list of strings, `:m` map of strings, `:*` anything.
const MANAGED_RESOURCE_ATTRIBUTES: &[(&str, &str)] = &[
    ("aws_eks_cluster", CLUSTER_ATTRIBUTES),
    (
        "aws_eks_node_group",
        "cluster_name node_group_name node_group_name_prefix instance_types:l capacity_type subnet_ids:l ami_type \
         disk_size:n labels:m version scaling_config.min_size:n scaling_config.max_size:n scaling_config.desired_size:n \
         taint.key taint.value taint.effect update_config.max_unavailable:n update_config.max_unavailable_percentage:n \
         update_config.update_strategy node_repair_config.enabled:b launch_template.id launch_template.name \
         launch_template.version:* release_version node_role_arn remote_access.ec2_ssh_key \
         remote_access.source_security_group_ids:l",
    ),
    ("aws_eks_fargate_profile", "cluster_name fargate_profile_name subnet_ids:l selector.namespace selector.labels:m"),
    ("aws_eks_addon", "cluster_name addon_name configuration_values preserve:b"),
    (
        "aws_launch_template",
        "name latest_version:* image_id instance_type user_data vpc_security_group_ids:l network_interfaces.security_groups:l \
         network_interfaces.associate_public_ip_address:* \
         block_device_mappings.device_name block_device_mappings.ebs.volume_size:n instance_market_options.market_type",
    ),
    (
        "aws_launch_configuration",
        "name instance_type user_data user_data_base64 security_groups:l spot_price root_block_device.volume_size:n",
    ),
    (
        "aws_autoscaling_group",
        "name name_prefix min_size:n max_size:n desired_capacity:n vpc_zone_identifier:l availability_zones:l \
         suspended_processes:l launch_configuration launch_template.id launch_template.name tag.key tag.value tags.key \
         tags.value mixed_instances_policy.instances_distribution.on_demand_base_capacity:n \
         mixed_instances_policy.instances_distribution.on_demand_percentage_above_base_capacity:n \
         mixed_instances_policy.launch_template.launch_template_specification.launch_template_id \
         mixed_instances_policy.launch_template.launch_template_specification.launch_template_name \
         mixed_instances_policy.launch_template.launch_template_specification.version:* launch_template.version:* \
         mixed_instances_policy.launch_template.override.instance_type instance_refresh.strategy instance_refresh.triggers:l \
         instance_refresh.preferences.min_healthy_percentage:n target_group_arns:l",
    ),
    ("aws_lb aws_alb", LOAD_BALANCER_ATTRIBUTES),
    (
        "aws_lb_listener aws_alb_listener",
        "load_balancer_arn default_action.target_group_arn default_action.forward.target_group.arn \
         default_action.forward.target_group.weight:n",
    ),
    (
        "aws_lb_listener_rule aws_alb_listener_rule",
        "listener_arn action.target_group_arn action.forward.target_group.arn action.forward.target_group.weight:n",
    ),
    ("aws_lb_target_group aws_alb_target_group", "target_type"),
    ("aws_lb_target_group_attachment aws_alb_target_group_attachment", "target_group_arn"),
    ("aws_autoscaling_attachment", "autoscaling_group_name lb_target_group_arn alb_target_group_arn"),
    ("aws_autoscaling_traffic_source_attachment", "autoscaling_group_name traffic_source.identifier"),
    (
        "aws_vpc",
        "cidr_block enable_dns_support:b enable_dns_hostnames:b default_route_table_id main_route_table_id default_security_group_id",
    ),
    ("aws_vpc_ipv4_cidr_block_association", "vpc_id cidr_block"),
    ("aws_subnet aws_default_subnet", SUBNET_ATTRIBUTES),
    ("aws_internet_gateway aws_egress_only_internet_gateway aws_ec2_transit_gateway aws_vpn_gateway", "vpc_id"),
    ("aws_nat_gateway", NAT_GATEWAY_ATTRIBUTES),
    (
        "aws_route_table aws_default_route_table",
        "vpc_id default_route_table_id route.cidr_block route.gateway_id route.nat_gateway_id route.transit_gateway_id \
         route.vpc_endpoint_id route.network_interface_id route.instance_id route.core_network_arn \
         route.vpc_peering_connection_id",
    ),
    (
        "aws_route",
        "route_table_id destination_cidr_block gateway_id nat_gateway_id transit_gateway_id vpc_endpoint_id \
         network_interface_id instance_id core_network_arn vpc_peering_connection_id state",
    ),
    ("aws_route_table_association", "route_table_id subnet_id gateway_id"),
    ("aws_main_route_table_association", "route_table_id vpc_id"),
    (
        "aws_vpc_endpoint",
        "vpc_id service_name vpc_endpoint_type subnet_ids:l route_table_ids:l security_group_ids:l private_dns_enabled:b",
    ),
    ("aws_vpc_endpoint_route_table_association", "vpc_endpoint_id route_table_id"),
    ("aws_vpc_endpoint_subnet_association", "vpc_endpoint_id subnet_id"),
    ("aws_vpc_endpoint_security_group_association", "vpc_endpoint_id security_group_id"),
    (
        "aws_security_group aws_default_security_group",
        "vpc_id ingress.protocol ingress.from_port:i ingress.to_port:i ingress.cidr_blocks:l ingress.ipv6_cidr_blocks:l \
         ingress.prefix_list_ids:l ingress.security_groups:l ingress.self:b egress.protocol egress.from_port:i \
         egress.to_port:i egress.cidr_blocks:l egress.ipv6_cidr_blocks:l egress.prefix_list_ids:l \
         egress.security_groups:l egress.self:b",
    ),
    (
        "aws_security_group_rule",
        "security_group_id type protocol from_port:i to_port:i cidr_blocks:l ipv6_cidr_blocks:l prefix_list_ids:l \
         source_security_group_id self:b",
    ),
    (
        "aws_vpc_security_group_ingress_rule aws_vpc_security_group_egress_rule",
        "security_group_id ip_protocol from_port:i to_port:i cidr_ipv4 cidr_ipv6 prefix_list_id \
         referenced_security_group_id",
    ),
    (
        "aws_network_acl aws_default_network_acl",
        "subnet_ids:l ingress.rule_no:i ingress.action ingress.protocol ingress.cidr_block ingress.ipv6_cidr_block \
         egress.rule_no:i egress.action egress.protocol egress.cidr_block egress.ipv6_cidr_block",
    ),
    ("aws_network_acl_rule", "network_acl_id egress:b rule_number:i rule_action protocol cidr_block ipv6_cidr_block"),
    ("aws_network_acl_association", "network_acl_id subnet_id"),
    ("aws_db_instance", "identifier engine multi_az:b availability_zone address db_subnet_group_name"),
    (
        "aws_rds_cluster aws_docdb_cluster",
        "cluster_identifier engine engine_mode availability_zones:l endpoint reader_endpoint db_subnet_group_name",
    ),
    (
        "aws_rds_cluster_instance aws_docdb_cluster_instance",
        "identifier cluster_identifier engine writer:b promotion_tier:n availability_zone endpoint db_subnet_group_name",
    ),
    ("aws_db_subnet_group aws_docdb_subnet_group aws_elasticache_subnet_group", "name vpc_id subnet_ids:l"),
    (
        "aws_elasticache_replication_group",
        "replication_group_id automatic_failover_enabled:b multi_az_enabled:b num_cache_clusters:n \
         number_cache_clusters:n num_node_groups:n replicas_per_node_group:n preferred_cache_cluster_azs:l \
         primary_endpoint_address reader_endpoint_address configuration_endpoint_address subnet_group_name",
    ),
    (
        "aws_elasticache_cluster",
        "cluster_id replication_group_id num_cache_nodes:n availability_zone cluster_address subnet_group_name \
         cache_nodes.address cache_nodes.availability_zone",
    ),
    ("aws_efs_file_system", "availability_zone_name"),
    ("aws_elasticache_serverless_cache", "name endpoint.address reader_endpoint.address"),
    ("helm_release", "name namespace chart version values:l set.name set.value"),
    ("kubectl_manifest", "yaml_body yaml_body_parsed override_namespace"),
    ("kubernetes_manifest", "manifest:*"),
    (UNIMPORTED_WORKLOAD_TYPES, "metadata.name metadata.namespace"),
];

const DATA_SOURCE_ATTRIBUTES: &[(&str, &str)] = &[
    ("aws_eks_cluster", CLUSTER_ATTRIBUTES),
    ("aws_vpc", "cidr_block"),
    ("aws_subnet", SUBNET_ATTRIBUTES),
    ("aws_subnets", "ids:l"),
    ("aws_nat_gateway", NAT_GATEWAY_ATTRIBUTES),
    ("aws_lb aws_alb", LOAD_BALANCER_ATTRIBUTES),
    ("aws_availability_zones", "names:l zone_ids:l"),
    ("aws_region", "name region"),
];

const CLUSTER_ATTRIBUTES: &str = "name arn region version vpc_config.vpc_id vpc_config.subnet_ids:l vpc_config.endpoint_public_access:b \
    vpc_config.endpoint_private_access:b vpc_config.public_access_cidrs:l vpc_config.security_group_ids:l \
    vpc_config.cluster_security_group_id compute_config.enabled:b compute_config.node_pools:l zonal_shift_config.enabled:b \
    upgrade_policy.support_type control_plane_scaling_config.tier kubernetes_network_config.ip_family \
    outpost_config.control_plane_instance_type kube_scheduler_config.node_resources_fit.scoring_strategy.type \
    kube_scheduler_config.node_resources_fit.scoring_strategy.resource.name \
    kube_scheduler_config.node_resources_fit.scoring_strategy.resource.weight:n role_arn bootstrap_self_managed_addons:b \
    access_config.bootstrap_cluster_creator_admin_permissions:b kubernetes_network_config.service_ipv4_cidr";
const SUBNET_ATTRIBUTES: &str =
    "vpc_id cidr_block availability_zone availability_zone_id map_public_ip_on_launch:b tags:m tags_all:m";
const LOAD_BALANCER_ATTRIBUTES: &str = "subnets:l subnet_mapping.subnet_id";
const NAT_GATEWAY_ATTRIBUTES: &str = "vpc_id subnet_id public_ip availability_mode connectivity_type";

/// The resource types for workloads in the Kubernetes provider's own schema. They are counted but not imported.
pub(super) const UNIMPORTED_WORKLOAD_TYPES: &str = "kubernetes_deployment kubernetes_deployment_v1 kubernetes_stateful_set \
    kubernetes_stateful_set_v1 kubernetes_daemonset kubernetes_daemon_set_v1 kubernetes_pod_disruption_budget \
    kubernetes_pod_disruption_budget_v1 kubernetes_job kubernetes_job_v1 kubernetes_cron_job kubernetes_cron_job_v1 \
    kubernetes_pod kubernetes_pod_v1 kubernetes_replication_controller kubernetes_replication_controller_v1";

/// The prefixes of the resource types that no cluster or workload depends on. Logs and alarms only observe the cluster.
/// If a generated value such as a `random_id` changes, the resources that use the value show the change. For every
/// other type that is not imported, a hash of each resource is kept to detect changes.
const HARMLESS_TYPE_PREFIXES: &str = "null_resource terraform_data random_ time_ tls_ local_ archive_ aws_budgets_ \
    aws_cloudwatch_log_ aws_cloudwatch_dashboard aws_cloudwatch_metric_alarm aws_cloudwatch_composite_alarm aws_flow_log \
    aws_cloudtrail aws_prometheus_ aws_grafana_ grafana_ datadog_ newrelic_ pagerduty_";

/// The prefixes of the unsimulated resource types for which even creating a resource can break a cluster.
const RISKY_TO_CREATE_TYPE_PREFIXES: &str = "aws_eks_ aws_iam_role aws_iam_policy aws_iam_instance_profile aws_iam_openid_ aws_kms_key \
    aws_kms_grant aws_ec2_ aws_instance aws_autoscaling_ aws_placement_group aws_vpc_ aws_vpn_ aws_dx_ aws_eip \
    aws_network_interface aws_networkfirewall_ aws_route53_ aws_lb aws_alb aws_elb aws_wafv2_ aws_cloudfront_distribution \
    aws_ecr_ aws_efs_ aws_ebs_ aws_sqs_queue aws_cloudwatch_event_ aws_db_ aws_rds_ aws_elasticache_ aws_docdb_ \
    kubernetes_ kubectl_";

/// The allowed type of an attribute, or the allowed attributes of a resource or nested block.
#[derive(Debug, Default)]
pub(super) struct AttributeSchema {
    /// The type suffix from the allow-list. Blocks and strings have none.
    type_suffix: &'static str,
    children: SortedMap<&'static str, AttributeSchema>,
}

/// A value of the wrong type: the path of its attribute, and the problem.
pub(super) type TypeMismatch = (String, String);

static SCHEMAS_BY_TYPE: LazyLock<[SortedMap<&str, AttributeSchema>; 2]> = LazyLock::new(|| {
    [MANAGED_RESOURCE_ATTRIBUTES, DATA_SOURCE_ATTRIBUTES].map(|list| {
        let types = list.iter().flat_map(|(types, paths)| types.split_whitespace().map(move |name| (name, *paths)));
        types.map(|(name, paths)| (name, AttributeSchema::from_attribute_lists([paths]))).collect()
    })
});

static UNION_SCHEMA: LazyLock<AttributeSchema> = LazyLock::new(|| {
    AttributeSchema::from_attribute_lists(
        MANAGED_RESOURCE_ATTRIBUTES.iter().chain(DATA_SOURCE_ATTRIBUTES).map(|(_, paths)| *paths),
    )
});

/// Returns the allowed attributes of a resource type, or `None` if the type is not read.
pub(super) fn schema_of_type(mode: ResourceMode, type_name: &str) -> Option<&'static AttributeSchema> {
    SCHEMAS_BY_TYPE[usize::from(mode == ResourceMode::Data)].get(type_name)
}

/// Returns the allowed attributes of a managed resource type that is neither imported nor harmless. Returns `None` for
/// all other types.
pub(super) fn schema_of_unsimulated_type(mode: ResourceMode, type_name: &str) -> Option<&'static AttributeSchema> {
    static EMPTY_SCHEMA: LazyLock<AttributeSchema> = LazyLock::new(AttributeSchema::default);
    static TAG_SCHEMA: LazyLock<AttributeSchema> = LazyLock::new(|| AttributeSchema::from_attribute_lists(["key"]));
    let is_unsimulated = mode == ResourceMode::Managed
        && schema_of_type(mode, type_name).is_none()
        && !has_prefix(type_name, HARMLESS_TYPE_PREFIXES);
    is_unsimulated.then(|| if type_name == "aws_ec2_tag" { &*TAG_SCHEMA } else { &*EMPTY_SCHEMA })
}

/// Whether a new resource of a type that is not imported can break a cluster, as a DNS record or a firewall can.
pub(super) fn is_risky_to_create(type_name: &str) -> bool {
    has_prefix(type_name, RISKY_TO_CREATE_TYPE_PREFIXES)
}

fn has_prefix(type_name: &str, prefixes: &str) -> bool {
    prefixes.split_whitespace().any(|prefix| type_name.starts_with(prefix))
}

/// Whether the resources of a type are part of the simulated cluster.
pub(super) fn is_simulated_type(type_name: &str) -> bool {
    schema_of_type(ResourceMode::Managed, type_name).is_some()
        && !["network_acl", "aws_lb", "aws_alb", "_attachment"].iter().any(|part| type_name.contains(part))
        && UNIMPORTED_WORKLOAD_TYPES.split_whitespace().all(|unimported| unimported != type_name)
}

/// Returns the resource type in a Terraform address, or an empty string if that type is imported.
pub(super) fn unsimulated_type_in_address(address: &str) -> &str {
    let (_, resource) = split_module_path(address);
    resource.split('.').next().filter(|name| schema_of_type(ResourceMode::Managed, name).is_none()).unwrap_or_default()
}

/// Returns the union of the allowed attributes of all resource types. It is used when a file lists a resource's
/// attributes before its type, as happens with sorted JSON keys.
pub(super) fn union_of_all_schemas() -> &'static AttributeSchema {
    &UNION_SCHEMA
}

impl AttributeSchema {
    fn from_attribute_lists(lists: impl IntoIterator<Item = &'static str>) -> AttributeSchema {
        let mut root = AttributeSchema::default();
        for entry in lists.into_iter().flat_map(str::split_whitespace).chain(["id"]) {
            let (path, suffix) = entry.split_once(':').unwrap_or((entry, ""));
            path.split('.').fold(&mut root, |parent, key| parent.children.entry(key).or_default()).type_suffix = suffix;
        }
        root
    }

    pub fn child(&self, key: &str) -> Option<&AttributeSchema> {
        self.children.get(key)
    }

    /// Returns `None` for a block.
    pub fn type_suffix(&self) -> Option<&str> {
        self.children.is_empty().then_some(self.type_suffix)
    }

    pub fn allows(&self, key: &str) -> bool {
        self.children.contains_key(key)
    }

    /// Drops the attributes that are not allowed or not set, and checks the types of the remaining attributes. Adds the
    /// hash of the disallowed attributes to the running sum `discarded_digest`.
    pub fn retain_allowed(
        &self,
        attributes: &mut Map<String, Value>,
        discarded_digest: &mut u64,
    ) -> Result<(), TypeMismatch> {
        *discarded_digest = discarded_digest
            .wrapping_add(digest::of_attributes(attributes.iter().filter(|(key, _)| !self.allows(key))));
        attributes.retain(|key, value| self.allows(key) && !value.is_null() && value.as_str() != Some(""));
        attributes.iter_mut().try_for_each(|(key, value)| {
            let prefix_path = |(path, problem): TypeMismatch| {
                (if path.is_empty() { key.clone() } else { format!("{key}.{path}") }, problem)
            };
            // A tag block has fields other than `key` and `value`, such as `propagate_at_launch`. Changes to those
            // fields do not matter, so discard their hash.
            let discarded_digest = if digest::is_ignored_attribute(key) { &mut 0 } else { &mut *discarded_digest };
            self.children[key.as_str()].check_type(value, discarded_digest).map_err(prefix_path)
        })
    }

    fn check_type(&self, value: &mut Value, discarded_digest: &mut u64) -> Result<(), TypeMismatch> {
        let is_text = |item: &Value| item.is_string() || item.is_null();
        let expected = match (self.type_suffix, &mut *value) {
            (_, Value::Object(block)) if !self.children.is_empty() => {
                return self.retain_allowed(block, discarded_digest);
            }
            (_, Value::Array(blocks)) if !self.children.is_empty() => {
                return blocks
                    .iter_mut()
                    .filter(|block| !block.is_null())
                    .try_for_each(|block| self.check_type(block, discarded_digest));
            }
            _ if !self.children.is_empty() => "a block",
            ("*", _) | ("", Value::String(_)) | ("b", Value::Bool(_)) => return Ok(()),
            ("n", Value::Number(number)) if number.is_u64() => return Ok(()),
            ("i", Value::Number(number)) if number.is_i64() => return Ok(()),
            ("l", Value::Array(items)) if items.iter().all(is_text) => return Ok(()),
            ("m", Value::Object(map)) if map.values().all(is_text) => return Ok(()),
            ("b", _) => "true or false",
            ("n", _) => "an integer of 0 or more",
            ("i", _) => "an integer",
            ("l", _) => "a list of strings",
            ("m", _) => "a map of strings",
            _ => "a string",
        };
        Err((String::new(), crate::text::problem::expected_found_message(expected, describe_json_type(value))))
    }
}

/// Describes the JSON type of a value. The value itself is not quoted, because it may be a secret.
fn describe_json_type(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(number) if number.is_u64() => "a number",
        Value::Number(_) => "a negative or fractional number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list of other values",
        Value::Object(_) => "an object with other values",
    }
}
