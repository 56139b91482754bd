//! The attributes that refer to other resources, and the locations of their unknown values.

use super::super::resources::Resource;
use serde_json::Value;

/// The kind of resource that an attribute refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TargetKind {
    Vpc,
    Subnet,
    RouteTable,
    InternetOrVpnGateway,
    NatGateway,
    TransitGateway,
    SecurityGroup,
    LaunchTemplate,
    LaunchConfiguration,
    Cluster,
    SubnetGroup,
    VpcEndpoint,
    DatabaseCluster,
    CacheReplicationGroup,
}

impl TargetKind {
    /// The types of the resources and data sources of this kind.
    pub fn resource_types(self) -> &'static [&'static str] {
        match self {
            TargetKind::Vpc => &["aws_vpc", "aws_default_vpc"],
            TargetKind::Subnet => &["aws_subnet", "aws_default_subnet", "aws_subnets", "aws_subnet_ids"],
            TargetKind::RouteTable => &["aws_route_table", "aws_default_route_table"],
            TargetKind::InternetOrVpnGateway => &["aws_internet_gateway", "aws_vpn_gateway"],
            TargetKind::NatGateway => &["aws_nat_gateway"],
            TargetKind::TransitGateway => &["aws_ec2_transit_gateway"],
            TargetKind::SecurityGroup => &["aws_security_group", "aws_default_security_group"],
            TargetKind::LaunchTemplate => &["aws_launch_template"],
            TargetKind::LaunchConfiguration => &["aws_launch_configuration"],
            TargetKind::Cluster => &["aws_eks_cluster"],
            TargetKind::SubnetGroup => {
                &["aws_db_subnet_group", "aws_docdb_subnet_group", "aws_elasticache_subnet_group"]
            }
            TargetKind::VpcEndpoint => &["aws_vpc_endpoint"],
            TargetKind::DatabaseCluster => &["aws_rds_cluster", "aws_docdb_cluster"],
            TargetKind::CacheReplicationGroup => &["aws_elasticache_replication_group"],
        }
    }

    /// Returns the attribute that identifies a resource of this kind in references.
    pub fn identifier_attribute(self) -> &'static str {
        match self {
            TargetKind::LaunchConfiguration | TargetKind::Cluster | TargetKind::SubnetGroup => "name",
            TargetKind::DatabaseCluster => "cluster_identifier",
            TargetKind::CacheReplicationGroup => "replication_group_id",
            _ => "id",
        }
    }

    /// Whether the name of an attribute suggests that it holds IDs of this kind of resource. For example, `vpc_id`
    /// suggests a VPC.
    pub fn is_id_attribute(self, attribute: &str) -> bool {
        let ending = match self {
            TargetKind::Vpc => "vpc_id",
            TargetKind::Subnet => "subnet_id",
            TargetKind::RouteTable => "route_table_id",
            TargetKind::SecurityGroup => "security_group_id",
            TargetKind::Cluster => "cluster_name",
            _ => return false,
        };
        attribute.trim_end_matches('s').ends_with(ending)
    }

    /// Whether a string is an AWS ID of this kind of resource. Constants and variables may hold secrets, so the
    /// importer copies nothing but such IDs from them.
    pub fn is_aws_id(self, text: &str) -> bool {
        let prefix = match self {
            TargetKind::Subnet => "subnet-",
            TargetKind::RouteTable => "rtb-",
            TargetKind::SecurityGroup => "sg-",
            _ => return false,
        };
        text.strip_prefix(prefix)
            .is_some_and(|id| matches!(id.len(), 8 | 17) && id.bytes().all(|b| b.is_ascii_hexdigit()))
    }
}

/// The number of resources that an attribute refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cardinality {
    /// One resource. Several instances of the referring block may share that resource.
    One,
    /// A different resource for each `count` or `for_each` instance, like the subnet of a route table association.
    OnePerInstance,
    List,
}

/// An attribute that refers to other resources.
#[derive(Debug)]
pub(super) struct ReferenceAttribute {
    pub referring_types: &'static [&'static str],
    /// The dotted path of the attribute. If the path contains a repeated nested block, such as `route`, it stands for
    /// the attribute in each of those blocks.
    pub path: &'static str,
    pub target_kind: TargetKind,
    pub cardinality: Cardinality,
}

const fn link(
    referring_types: &'static [&'static str],
    path: &'static str,
    kind: TargetKind,
    cardinality: Cardinality,
) -> ReferenceAttribute {
    ReferenceAttribute { referring_types, path, target_kind: kind, cardinality }
}

const TYPES_WITH_VPC_ID: &[&str] = &[
    "aws_subnet",
    "aws_route_table",
    "aws_main_route_table_association",
    "aws_internet_gateway",
    "aws_security_group",
    "aws_default_security_group",
    "aws_vpc_endpoint",
];
const ROUTE_TABLE_TYPES: &[&str] = &["aws_route_table", "aws_default_route_table"];
const SECURITY_GROUP_TYPES: &[&str] = &["aws_security_group", "aws_default_security_group"];
const SECURITY_GROUP_RULE_TYPES: &[&str] =
    &["aws_vpc_security_group_ingress_rule", "aws_vpc_security_group_egress_rule"];
const TYPES_WITH_SUBNET_IDS: &[&str] = &[
    "aws_eks_node_group",
    "aws_eks_fargate_profile",
    "aws_vpc_endpoint",
    "aws_db_subnet_group",
    "aws_docdb_subnet_group",
    "aws_elasticache_subnet_group",
];
const TYPES_WITH_CLUSTER_NAME: &[&str] = &["aws_eks_node_group", "aws_eks_fargate_profile", "aws_eks_addon"];
const DATABASE_TYPES: &[&str] = &["aws_db_instance", "aws_rds_cluster", "aws_docdb_cluster"];
const DATABASE_INSTANCE_TYPES: &[&str] = &["aws_rds_cluster_instance", "aws_docdb_cluster_instance"];
const ENDPOINT_ASSOCIATION_TYPES: &[&str] =
    &["aws_vpc_endpoint_subnet_association", "aws_vpc_endpoint_route_table_association"];
const CACHE_TYPES: &[&str] = &["aws_elasticache_replication_group", "aws_elasticache_cluster"];
const MIXED_POLICY_TEMPLATE_ID_PATH: &str =
    "mixed_instances_policy.launch_template.launch_template_specification.launch_template_id";

/// All attributes that refer to other resources, in the order in which they are resolved. The order matters, because a
/// reference such as `aws_subnet.a.vpc_id` copies an attribute that must already be resolved.
pub(super) const REFERENCE_ATTRIBUTES: &[ReferenceAttribute] = {
    use Cardinality::*;
    use TargetKind::*;
    &[
        link(&["aws_vpc_ipv4_cidr_block_association"], "vpc_id", Vpc, One),
        link(TYPES_WITH_VPC_ID, "vpc_id", Vpc, One),
        link(&["aws_default_route_table"], "default_route_table_id", RouteTable, One),
        link(&["aws_route_table_association"], "subnet_id", Subnet, OnePerInstance),
        link(&["aws_route_table_association", "aws_main_route_table_association"], "route_table_id", RouteTable, One),
        link(&["aws_nat_gateway"], "subnet_id", Subnet, One),
        link(&["aws_vpc_endpoint_subnet_association"], "subnet_id", Subnet, OnePerInstance),
        link(&["aws_route", "aws_vpc_endpoint_route_table_association"], "route_table_id", RouteTable, OnePerInstance),
        link(&["aws_route"], "nat_gateway_id", NatGateway, One),
        link(&["aws_route"], "gateway_id", InternetOrVpnGateway, One),
        // EC2 also accepts the ID of a NAT gateway in `gateway_id`.
        link(&["aws_route"], "gateway_id", NatGateway, One),
        link(&["aws_route"], "transit_gateway_id", TransitGateway, One),
        link(ROUTE_TABLE_TYPES, "route.nat_gateway_id", NatGateway, One),
        link(ROUTE_TABLE_TYPES, "route.gateway_id", InternetOrVpnGateway, One),
        link(ROUTE_TABLE_TYPES, "route.gateway_id", NatGateway, One),
        link(ROUTE_TABLE_TYPES, "route.transit_gateway_id", TransitGateway, One),
        link(&["aws_eks_cluster"], "vpc_config.subnet_ids", Subnet, List),
        link(&["aws_eks_cluster"], "vpc_config.security_group_ids", SecurityGroup, List),
        link(TYPES_WITH_CLUSTER_NAME, "cluster_name", Cluster, One),
        link(TYPES_WITH_SUBNET_IDS, "subnet_ids", Subnet, List),
        link(&["aws_autoscaling_group"], "vpc_zone_identifier", Subnet, List),
        link(&["aws_eks_node_group", "aws_autoscaling_group"], "launch_template.id", LaunchTemplate, One),
        link(&["aws_autoscaling_group"], MIXED_POLICY_TEMPLATE_ID_PATH, LaunchTemplate, One),
        link(&["aws_autoscaling_group"], "launch_configuration", LaunchConfiguration, One),
        link(&["aws_launch_template"], "vpc_security_group_ids", SecurityGroup, List),
        link(&["aws_launch_template"], "network_interfaces.security_groups", SecurityGroup, List),
        link(&["aws_launch_configuration"], "security_groups", SecurityGroup, List),
        link(&["aws_vpc_endpoint"], "route_table_ids", RouteTable, List),
        link(&["aws_vpc_endpoint"], "security_group_ids", SecurityGroup, List),
        link(SECURITY_GROUP_TYPES, "ingress.security_groups", SecurityGroup, List),
        link(SECURITY_GROUP_TYPES, "egress.security_groups", SecurityGroup, List),
        link(&["aws_security_group_rule"], "security_group_id", SecurityGroup, One),
        link(&["aws_security_group_rule"], "source_security_group_id", SecurityGroup, One),
        link(SECURITY_GROUP_RULE_TYPES, "security_group_id", SecurityGroup, One),
        link(SECURITY_GROUP_RULE_TYPES, "referenced_security_group_id", SecurityGroup, One),
        link(DATABASE_TYPES, "db_subnet_group_name", SubnetGroup, One),
        link(DATABASE_INSTANCE_TYPES, "cluster_identifier", DatabaseCluster, One),
        link(CACHE_TYPES, "subnet_group_name", SubnetGroup, One),
        link(&["aws_elasticache_cluster"], "replication_group_id", CacheReplicationGroup, One),
        link(ENDPOINT_ASSOCIATION_TYPES, "vpc_endpoint_id", VpcEndpoint, One),
    ]
};

/// The location of one attribute value in a resource.
#[derive(Clone, Debug)]
pub(super) struct AttributeLocation {
    /// The name and position of each enclosing block, outermost first.
    pub enclosing_blocks: Vec<(&'static str, usize)>,
    pub name: &'static str,
}

/// The way in which the plan's `configuration` defines an attribute.
pub(super) enum AttributeDefinition<'c> {
    Expression(&'c Value),
    /// The configuration does not set the attribute. The value is unknown only because the provider computes it.
    Unset,
    /// The value is in a dynamic block, which the plan's configuration omits.
    DynamicBlock,
}

impl ReferenceAttribute {
    /// Returns the locations at which this attribute is wholly or partly unknown until apply.
    pub fn unknown_locations(&self, resource: &Resource, is_created: bool) -> Vec<AttributeLocation> {
        let mut names: Vec<&'static str> = self.path.split('.').collect();
        let name = names.pop().unwrap_or_default();
        let mut locations = vec![AttributeLocation { enclosing_blocks: Vec::new(), name }];
        for block in names {
            let items = |outer: AttributeLocation| {
                let count = outer.sibling_attribute(resource, block).as_array().map_or(0, Vec::len);
                (0..count).map(move |item| AttributeLocation {
                    enclosing_blocks: [&outer.enclosing_blocks[..], &[(block, item)]].concat(),
                    name,
                })
            };
            locations = locations.into_iter().flat_map(items).collect();
        }
        locations.retain(|location| {
            match location.enclosing_blocks.iter().fold(&resource.after_unknown, |it, (b, i)| &it[b][i]).get(name) {
                Some(Value::Array(items)) => items.contains(&Value::Bool(true)),
                Some(flag) => flag == true,
                None => {
                    is_created
                        && resource.after_unknown.is_null()
                        && location.sibling_attribute(resource, name).is_null()
                }
            }
        });
        locations
    }
}

impl AttributeLocation {
    /// Returns the attribute `name` of the block that contains this location, or null.
    pub fn sibling_attribute<'r>(&self, resource: &'r Resource, name: &str) -> &'r Value {
        let top = |name: &str| resource.attributes.get(name).unwrap_or(&Value::Null);
        match self.enclosing_blocks.split_first() {
            None => top(name),
            Some(((block, item), inner)) => &inner.iter().fold(&top(block)[item], |it, (b, i)| &it[b][i])[name],
        }
    }

    /// Sets the attribute at this location in `resource`, and marks it as known.
    pub fn set(&self, resource: &mut Resource, value: Value) {
        let pointer: String = self.enclosing_blocks.iter().map(|(block, item)| format!("/{block}/{item}")).collect();
        let mut attributes = Value::Object(std::mem::take(&mut resource.attributes));
        if let Some(block) = attributes.pointer_mut(&pointer).and_then(Value::as_object_mut) {
            block.insert(self.name.to_owned(), value);
        }
        if let Value::Object(attributes) = attributes {
            resource.attributes = attributes;
        }
        if let Some(flags) = resource.after_unknown.pointer_mut(&pointer).and_then(Value::as_object_mut) {
            flags.remove(self.name);
        }
    }

    /// Finds the definition of this attribute in the `expressions` of its `resource` block.
    pub fn find_definition<'c>(&self, expressions: &'c Value) -> AttributeDefinition<'c> {
        let mut block = expressions;
        for (name, item) in &self.enclosing_blocks {
            block = match &block[name] {
                Value::Array(items) if *item < items.len() => &items[*item],
                // The plan merges the references of all inline routes or rules of a resource into one list.
                whole @ Value::Object(_) => return AttributeDefinition::Expression(whole),
                _ => return AttributeDefinition::DynamicBlock,
            };
        }
        // A launch template may be referenced by name instead of by ID.
        let by_name = match self.name {
            "id" => block.get("name"),
            "launch_template_id" => block.get("launch_template_name"),
            _ => None,
        };
        block.get(self.name).or(by_name).map_or(AttributeDefinition::Unset, AttributeDefinition::Expression)
    }
}
