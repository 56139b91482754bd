//! Placeholder IDs for the resources that a Terraform plan creates. Their real IDs are unknown until apply.

use super::super::resources::{Resource, ResourceMode};
use super::attributes::{AttributeLocation, ReferenceAttribute};
use serde_json::Value;
use sim_kernel::{SortedMap, SortedSet};

/// The resource types that are referenced by name instead of by ID. Terraform generates the name if only `name_prefix`
/// is set.
const TYPES_REFERENCED_BY_NAME: [&str; 4] =
    ["aws_launch_configuration", "aws_db_subnet_group", "aws_docdb_subnet_group", "aws_elasticache_subnet_group"];

/// The real and placeholder resource IDs of one root module.
pub(super) struct ResourceIds {
    placeholders: SortedSet<String>,
    /// Maps a resource ID to the resource's index in the plan's resource list.
    index_by_id: SortedMap<String, usize>,
    /// For each resource, whether the plan creates it.
    created_by_plan: Vec<bool>,
}

impl ResourceIds {
    /// Assigns a placeholder ID to each managed resource that the plan creates. Objects that AWS creates implicitly,
    /// such as the default route table of a VPC, also get one.
    pub fn assign(resources: &mut [Resource], prefix: &str) -> ResourceIds {
        let mut ids =
            ResourceIds { placeholders: SortedSet::new(), index_by_id: SortedMap::new(), created_by_plan: Vec::new() };
        for (index, resource) in resources.iter_mut().enumerate() {
            let is_created = resource.mode == ResourceMode::Managed && resource.get("id").is_none();
            if is_created {
                ids.assign_placeholder(resource, &format!("{prefix}{}", resource.address));
            }
            ids.created_by_plan.push(is_created);
            ids.index_by_id.extend(resource.text("id").map(|id| (id.to_owned(), index)));
        }
        ids
    }

    fn assign_placeholder(&mut self, resource: &mut Resource, id: &str) {
        let mut values = vec![(top_level_location("id"), id.to_owned())];
        match resource.type_name.as_str() {
            "aws_vpc" => values.extend([
                (top_level_location("default_route_table_id"), format!("{id}.default_route_table_id")),
                (top_level_location("main_route_table_id"), format!("{id}.default_route_table_id")),
                (top_level_location("default_security_group_id"), format!("{id}.default_security_group_id")),
            ]),
            "aws_eks_cluster" => {
                values.push((
                    vpc_config_location("cluster_security_group_id"),
                    format!("{id}.cluster_security_group_id"),
                ));
            }
            other if TYPES_REFERENCED_BY_NAME.contains(&other) => {
                values.push((top_level_location("name"), id.to_owned()))
            }
            _ => {}
        }
        for (location, value) in values {
            if location.sibling_attribute(resource, location.name).as_str().is_none_or(str::is_empty) {
                location.set(resource, Value::from(value.as_str()));
                self.placeholders.insert(value);
            }
        }
    }

    pub fn has_placeholders(&self) -> bool {
        !self.placeholders.is_empty()
    }

    pub fn is_placeholder(&self, id: &str) -> bool {
        self.placeholders.contains(id)
    }

    pub fn is_created_by_plan(&self, resource: usize) -> bool {
        self.created_by_plan[resource]
    }

    pub fn resource_index(&self, id: &str) -> Option<usize> {
        self.index_by_id.get(id).copied()
    }

    /// Assigns the IDs of `aws_default_route_table` and `aws_default_security_group` resources. These resources adopt
    /// an object that AWS creates together with the VPC, so their IDs are copied from the VPC.
    ///
    /// `resolved` is the attribute whose references the caller has just resolved. The VPC of such a resource is known
    /// only after its `vpc_id` or `default_route_table_id` is resolved, so this function does nothing for other
    /// attributes.
    pub fn assign_vpc_default_ids(&mut self, resources: &mut [Resource], resolved: &ReferenceAttribute) {
        let (type_name, attribute) = match resolved.path {
            "vpc_id" => ("aws_default_security_group", "default_security_group_id"),
            "default_route_table_id" => ("aws_default_route_table", "default_route_table_id"),
            _ => return,
        };
        let vpcs = resources.iter().filter(|it| it.type_name == "aws_vpc");
        let defaults: Vec<(String, String)> =
            vpcs.filter_map(|vpc| Some((vpc.text("id")?.to_owned(), vpc.text(attribute)?.to_owned()))).collect();
        let by_vpc_or_default_id: SortedMap<&str, &(String, String)> =
            defaults.iter().flat_map(|pair| [(pair.0.as_str(), pair), (pair.1.as_str(), pair)]).collect();
        for (index, resource) in resources.iter_mut().enumerate() {
            if self.created_by_plan[index]
                && resource.type_name == type_name
                && let Some((vpc, id)) =
                    resource.text(resolved.path).and_then(|id| by_vpc_or_default_id.get(id).copied())
            {
                top_level_location("vpc_id").set(resource, Value::from(vpc.as_str()));
                top_level_location("id").set(resource, Value::from(id.as_str()));
                self.index_by_id.insert(id.clone(), index);
            }
        }
    }

    /// Sets a cluster's missing VPC ID to the VPC of the cluster's subnets, as EKS does.
    pub fn fill_cluster_vpcs(&self, resources: &mut [Resource]) {
        for index in 0..resources.len() {
            let cluster = &resources[index];
            if cluster.type_name == "aws_eks_cluster" && cluster.get("vpc_config.vpc_id").is_none() {
                let mut subnets =
                    cluster.texts("vpc_config.subnet_ids").into_iter().filter_map(|id| self.resource_index(id));
                if let Some(vpc) = subnets.find_map(|subnet| resources[subnet].get("vpc_id").cloned()) {
                    vpc_config_location("vpc_id").set(&mut resources[index], vpc);
                }
            }
        }
    }
}

/// Returns the location of a top-level attribute.
pub(super) fn top_level_location(name: &'static str) -> AttributeLocation {
    AttributeLocation { enclosing_blocks: Vec::new(), name }
}

fn vpc_config_location(name: &'static str) -> AttributeLocation {
    AttributeLocation { enclosing_blocks: vec![("vpc_config", 0)], name }
}
