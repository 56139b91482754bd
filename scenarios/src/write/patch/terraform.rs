//! Tells the user which Terraform resource to edit for a manual step.

use super::ManualStep;
use super::editor::SetArgument;
use super::eksctl::{api_tier_name, node_group_scenario_key};
use crate::tables::imported::Imported;
use crate::tables::tree::{Item, Line};
use sim_eks::Model;

/// If Terraform manages the resource that `setting` changes, adds the Terraform resource address to the step's
/// instructions. The step's CLI command is then removed, because the next `terraform apply` would undo the command's
/// effect.
pub(super) fn with_terraform_address(
    step: ManualStep,
    setting: &SetArgument<'_>,
    imported: Option<&Imported>,
    model: &Model,
) -> ManualStep {
    let place = imported.and_then(|imported| {
        imported.terraform_resource_at(defining_line(&setting.path(), imported.tables())?, setting.path().last()?)
    });
    match place {
        Some(place) => {
            let values = new_values(setting, model).map(|values| format!(": {values}")).unwrap_or_default();
            ManualStep {
                text: format!("{} Change it in Terraform ({place}){values}.", step.text),
                command: Vec::new(),
                ..step
            }
        }
        None => step,
    }
}

/// Returns the arguments of the AWS provider or the vpc module that make the change, where they are evident.
fn new_values(setting: &SetArgument<'_>, model: &Model) -> Option<String> {
    let value = (!setting.is_null()).then_some(setting.value)?;
    Some(match setting.path()[..] {
        ["network", "nat"] if value == "HighlyAvailable" => {
            "with the vpc module, single_nat_gateway = false and one_nat_gateway_per_az = true".to_owned()
        }
        ["network", "access"] => {
            let (private, public) = (value.contains("private"), value.contains("public"));
            format!("endpoint_private_access = {private} and endpoint_public_access = {public}")
        }
        ["cluster", "zonal_shift"] => format!("enabled = {value} in zonal_shift_config"),
        ["control_plane", "tier"] => format!("tier = {:?} in control_plane_scaling_config", api_tier_name(value)),
        ["cluster", "node_groups", name, ref key @ ..] => {
            let group = model.cluster.node_groups.iter().find(|group| group.name == name)?;
            match (node_group_scenario_key(key)?, group.managed) {
                ("min" | "desired" | "max", is_managed) => {
                    let desired = if is_managed { "desired_size" } else { "desired_capacity" };
                    format!("min_size = {}, max_size = {} and {desired} = {}", group.min, group.max, group.desired)
                }
                ("instance_type" | "instance_types", true) => format!("instance_types = {:?}", setting.list_items()),
                ("spot", true) => format!("capacity_type = {:?}", if value == "true" { "SPOT" } else { "ON_DEMAND" }),
                ("max_unavailable", true) => format!("max_unavailable = {value} in update_config"),
                ("auto_repair", true) => format!("enabled = {value} in node_repair_config"),
                _ => return None,
            }
        }
        _ => return None,
    })
}

/// Returns the source position of the imported object that a `--set` path refers to.
fn defining_line(path: &[&str], tables: &Item) -> Option<Line> {
    fn find_by_name<'t>(parent: &'t Item, list: &str, name: &str) -> Option<&'t Item> {
        parent.list(list)?.iter().find(|item| item.text("name") == Some(name))
    }
    let (cluster, network) = (tables.get("cluster"), tables.get("network"));
    let item = match *path {
        ["cluster", "node_groups", name, ..] => find_by_name(cluster?, "node_groups", name)?.get("min"),
        ["cluster", "zonal_shift" | "version"]
        | ["control_plane", "tier"]
        | ["network", "access" | "public_access_cidrs"] => cluster?.get("name"),
        ["network", "nat"] => network?.list("nat_gateways")?.first(),
        ["network", list, name, ..] => find_by_name(network?, list, name),
        ["network", "cidr" | "vpc_endpoints"] => network?.list("subnets")?.first(),
        ["deployments", "kube-system/coredns", ..] => cluster?.get("coredns"),
        ["autoscaler", ..] => tables.get("autoscaler"),
        [list, name, ..] => find_by_name(tables, list, name.rsplit('/').next()?),
        _ => None,
    };
    item.map(|item| item.line)
}
