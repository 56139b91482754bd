//! Tells the user which Terraform resource to edit for a manual step.

use super::ManualStep;
use super::editor::SetArgument;
use crate::tables::imported::Imported;
use crate::tables::tree::{Item, Line};

/// If Terraform manages the resource that `setting` changes, adds the Terraform resource address to the step's
/// instructions. The step's CLI command is then removed, because the next `terraform apply` would undo the command's
/// effect.
pub(super) fn with_terraform_address(
    step: ManualStep,
    setting: &SetArgument<'_>,
    imported: Option<&Imported>,
) -> ManualStep {
    let place = imported.and_then(|imported| {
        imported.terraform_resource_at(defining_line(&setting.path(), imported.tables())?, setting.path().last()?)
    });
    match place {
        Some(place) => {
            ManualStep { text: format!("{} Change it in Terraform ({place}).", step.text), command: Vec::new(), ..step }
        }
        None => step,
    }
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
