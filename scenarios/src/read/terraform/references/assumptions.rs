//! Builds the warning that explains which candidate resource was assumed for an unknown reference, and why.

use super::super::resources::Resource;
use super::attributes::{AttributeLocation, Cardinality, ReferenceAttribute, TargetKind};
use super::candidates::{Candidate, Candidates, Uncertainty};
use super::format_name_list;
use super::search::ReferenceSearch;
use super::value_selection::is_node_subnet_attribute;
use sim_kernel::SortedSet;

/// Whether a wrong guess for the attribute `link` could change the result of a simulation. `uncertainty` is the reason
/// why the guess may be wrong.
pub(super) fn wrong_guess_affects_simulation(
    resource: &Resource,
    link: &ReferenceAttribute,
    location: &AttributeLocation,
    uncertainty: Uncertainty,
) -> bool {
    let destination = ["destination_cidr_block", "cidr_block"]
        .iter()
        .find_map(|it| location.sibling_attribute(resource, it).as_str());
    let is_route = resource.type_name == "aws_route" || link.path.starts_with("route.");
    match uncertainty {
        _ if is_route && destination.is_some_and(|it| it != "0.0.0.0/0") => false,
        // Using only some of the candidates matters only for the subnets of nodes and VPC endpoints. Control planes and
        // databases must span at least two zones, whichever subnets they use.
        Uncertainty::MayBeSubset => {
            is_node_subnet_attribute(resource, link)
                || (resource.type_name == "aws_vpc_endpoint" && link.target_kind == TargetKind::Subnet)
        }
        _ => true,
    }
}

/// Returns the warning that names the resources assumed for an unknown reference, or `None` if the result is certain.
/// Where possible, the warning names `resource` blocks instead of their instances, so that all instances share one
/// message.
pub(super) fn assumption_message(
    search: &ReferenceSearch<'_, '_>,
    resource: &Resource,
    link: &ReferenceAttribute,
    candidates: &Candidates<'_>,
) -> Option<String> {
    let name = |candidate: &Candidate| {
        let Some(resource) = candidate.resource_index.map(|it| &search.resources[it]) else {
            return candidate.id.to_string();
        };
        let is_block = candidates.uncertainty == Uncertainty::PairedByIndex
            || (link.cardinality != Cardinality::One && candidates.list.len() > 1);
        let end = resource.address.rfind(&format!("{}.{}", resource.type_name, resource.name));
        match end.filter(|_| is_block || link.cardinality == Cardinality::OnePerInstance) {
            Some(end) => format!("{}{}.{}", &resource.address[..end], resource.type_name, resource.name),
            None => resource.address.clone(),
        }
    };
    let names = format_name_list(&Vec::from_iter(candidates.list.iter().map(name).collect::<SortedSet<String>>()));
    let (subject, assumed) = match (link.cardinality, link.target_kind, candidates.list.len()) {
        (Cardinality::List, TargetKind::Subnet, count @ 2..) => {
            ("the subnets are".to_owned(), format!("{count} subnets of {names} were"))
        }
        (Cardinality::List, _, 2..) => (format!("{} is", link.path), format!("all of {names} were")),
        (Cardinality::OnePerInstance, ..) => (format!("{} is", link.path), format!("an instance of {names} was")),
        _ => (format!("{} is", link.path), format!("{names} was")),
    };
    let reason = match candidates.uncertainty {
        Uncertainty::None => return None,
        Uncertainty::MayHaveClusterSecurityGroup => {
            let text = "the plan does not show attach_cluster_primary_security_group, so the nodes were assumed not to have \
                the cluster security group";
            return Some(text.to_owned());
        }
        Uncertainty::PairedByIndex => {
            return Some(format!(
                "{subject} unknown until apply, so each instance was paired with the matching instance of {names}. A plan \
                 does not show how an index is computed"
            ));
        }
        Uncertainty::MayBeSubset => "A plan does not show whether an expression selects only part of a list",
        Uncertainty::MergedReferences => &format!(
            "Some {} have their own value, and a plan does not show which",
            plural_noun_for_instances(resource)
        ),
        Uncertainty::Guessed => "A plan does not show locals, dynamic blocks, functions or conditions",
    };
    Some(format!("{subject} unknown until apply, so {assumed} assumed. {reason}"))
}

/// Returns the plural noun that a message uses for the instances of a resource, such as `node groups`.
fn plural_noun_for_instances(resource: &Resource) -> &'static str {
    match resource.type_name.as_str() {
        "aws_eks_node_group" | "aws_autoscaling_group" | "aws_launch_template" => "node groups",
        "aws_eks_fargate_profile" => "Fargate profiles",
        "aws_vpc_endpoint" => "VPC endpoints",
        other if other.contains("security_group") => "rules",
        _ => "instances",
    }
}
