//! Built-in knowledge of the terraform-aws-modules `eks` (versions 20 and 21) and `vpc` (versions 5 and 6) modules. A
//! Terraform plan omits locals and dynamic blocks, so this file lists the references that they contain.

use super::super::resources::{InstanceKey, Resource};
use super::attributes::{ReferenceAttribute, TargetKind};
use serde_json::Value;
use sim_kernel::SortedMap;

/// A well-known Terraform module. It is recognized by its resources and variables, because a `module` block can have
/// any name, and its `source` may point to a mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KnownModule {
    Vpc,
    VpcEndpoints,
    Eks,
    /// The eks module's submodules for managed and self-managed node groups.
    NodeGroup,
    Other,
}

/// The input variable of the node group submodule that holds the cluster security group. The `eks` module sets this
/// variable only if `attach_cluster_primary_security_group` is true.
pub(super) const CLUSTER_SECURITY_GROUP_VARIABLE: &str = "cluster_primary_security_group_id";
pub(super) const CLUSTER_SECURITY_GROUP_REFERENCE: &str =
    "aws_eks_cluster.this[0].vpc_config[0].cluster_security_group_id";

impl KnownModule {
    pub fn detect(blocks: &SortedMap<(&str, &str), &Value>, variables: &Value) -> KnownModule {
        let has = |type_name, name| blocks.contains_key(&(type_name, name));
        let takes = |variable: &str| variables.get(variable).is_some();
        if has("aws_route", "private_nat_gateway") && has("aws_nat_gateway", "this") && takes("one_nat_gateway_per_az")
        {
            KnownModule::Vpc
        } else if has("aws_vpc_endpoint", "this") && takes("endpoints") && takes("security_group_ids") {
            KnownModule::VpcEndpoints
        } else if has("aws_eks_cluster", "this")
            && has("aws_security_group", "node")
            && takes("eks_managed_node_groups")
        {
            KnownModule::Eks
        } else if has("aws_launch_template", "this") && takes(CLUSTER_SECURITY_GROUP_VARIABLE) {
            KnownModule::NodeGroup
        } else {
            KnownModule::Other
        }
    }

    /// Returns the references in the definition of the Terraform local `name`, or `None` if the module is not a
    /// well-known one. The list is empty for a local that holds no resource IDs.
    pub fn local_references(self, name: &str) -> Option<&'static [&'static str]> {
        Some(match (self, name) {
            (KnownModule::Other, _) => return None,
            (KnownModule::Vpc, "vpc_id") => &["aws_vpc.this"],
            (KnownModule::Vpc, "private_route_table_ids") => &["aws_route_table.private"],
            (KnownModule::Vpc, "public_route_table_ids") => &["aws_route_table.public"],
            (KnownModule::VpcEndpoints, "endpoints") => &["var.endpoints"],
            (KnownModule::VpcEndpoints, "security_group_ids") => &["var.security_group_ids", "aws_security_group.this"],
            (KnownModule::Eks, "node_security_group_id") => &["aws_security_group.node", "var.node_security_group_id"],
            (KnownModule::Eks, "security_group_id") => &["aws_security_group.cluster", "var.security_group_id"],
            (KnownModule::Eks, "cluster_security_group_id") => {
                &["aws_security_group.cluster", "var.cluster_security_group_id"]
            }
            (KnownModule::NodeGroup, "launch_template_id") => &["aws_launch_template.this", "var.launch_template_id"],
            (KnownModule::NodeGroup, "security_group_ids") => {
                &["var.cluster_primary_security_group_id", "var.vpc_security_group_ids", "aws_security_group.this"]
            }
            _ => &[],
        })
    }

    /// Returns the reference that the module's `dynamic` block uses for a resource of `kind`, such as
    /// `local.launch_template_id`. Returns `None` if no such block is known.
    pub fn dynamic_block_reference(self, kind: TargetKind) -> Option<&'static str> {
        match (self, kind) {
            (KnownModule::NodeGroup, TargetKind::LaunchTemplate) => Some("local.launch_template_id"),
            (KnownModule::NodeGroup, TargetKind::SecurityGroup) => Some("local.security_group_ids"),
            _ => None,
        }
    }

    /// Replaces a reference to the `time_sleep` resource of the `eks` module with a reference to the cluster. The
    /// module passes the cluster name through that resource. Other references are returned unchanged.
    pub fn resolve_alias(self, reference: &str) -> &str {
        if self == KnownModule::Eks && reference.starts_with("time_sleep.this") {
            "aws_eks_cluster.this"
        } else {
            reference
        }
    }

    /// Returns whether this module uses only the first reference that has a value when it chooses a resource of `kind`.
    /// The module does that with `try`, `coalesce` or `coalescelist`. For example, `control_plane_subnet_ids` takes
    /// precedence over `subnet_ids`, and database subnets fall back to the private route tables.
    pub fn uses_fallback_chain(self, kind: TargetKind) -> bool {
        matches!((self, kind), (KnownModule::Eks, TargetKind::Subnet) | (KnownModule::Vpc, TargetKind::RouteTable))
    }

    /// Returns whether this module pairs the instances of two blocks by index, wrapping around as Terraform's `element`
    /// does. For example, route `i` uses NAT gateway `i % n`, where `n` is the number of gateways.
    pub fn pairs_instances_round_robin(self) -> bool {
        self == KnownModule::Vpc
    }

    /// Returns the references in the `source_security_group_id` of a security group rule that is built into the `eks`
    /// module. Returns `None` for any other rule or attribute.
    pub fn source_security_group_references(
        self,
        rule: &Resource,
        link: &ReferenceAttribute,
    ) -> Option<&'static [&'static str]> {
        let (KnownModule::Eks, "source_security_group_id", Some(InstanceKey::ForEach(key))) =
            (self, link.path, &rule.index)
        else {
            return None;
        };
        match (rule.name.as_str(), key.strip_prefix("ingress_cluster_")) {
            ("cluster", _) if key == "ingress_nodes_443" => self.local_references("node_security_group_id"),
            ("node", Some(rest)) if matches!(rest, "443" | "kubelet") || rest.ends_with("_webhook") => {
                Some(&["local.security_group_id", "local.cluster_security_group_id"])
            }
            _ => None,
        }
    }
}

/// Whether a node group sets `attach_cluster_primary_security_group`. `arguments` are the arguments of the `eks`
/// module. `call` is the name of the node group's `module` block, and `key` is the node group's `for_each` key.
///
/// Returns `None` if the arguments are not constants, because a plan then omits their values.
pub(super) fn attaches_cluster_security_group(arguments: &Value, call: &str, key: &str) -> Option<bool> {
    const FLAG: &str = "attach_cluster_primary_security_group";
    let constant = |name: String| arguments.get(name).map_or(Some(&Value::Null), |it| it.get("constant_value"));
    match constant(format!("{call}s"))?[key][FLAG].as_bool() {
        Some(is_attached) => Some(is_attached),
        None => Some(constant(format!("{call}_defaults"))?[FLAG] == true),
    }
}
