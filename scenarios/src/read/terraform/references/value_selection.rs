//! Chooses a value for an attribute that is unknown until apply. The value is chosen among the resources that the
//! attribute may refer to.

use super::super::resources::{InstanceKey, Resource};
use super::attributes::{AttributeDefinition, AttributeLocation, Cardinality, ReferenceAttribute, TargetKind};
use super::candidates::{Candidate, Candidates, Uncertainty};
use super::search::{EvaluationScope, ReferenceSearch, string_values};
use super::{assumptions, syntax};
use serde_json::Value;
use sim_kernel::SortedSet;

const NO_CONFIGURATION_WARNING: &str = "the plan has no configuration for this resource, so the subnets, routes, security \
    groups and launch templates that it refers to are unknown until apply. Use the complete output of terraform show -json PLAN";
const TOO_MANY_REFERENCES_WARNING: &str =
    "the plan has too many references to follow, so some ids remain unknown. Import the state after apply";

/// Words that name the purpose of a subnet or route table. They are searched for in the names of locals and in resource
/// addresses.
const SUBNET_ROLES: [&str; 5] = ["private", "public", "intra", "database", "elasticache"];

pub(super) enum Resolution {
    Resolved {
        value: Value,
        assumption: Option<String>,
    },
    /// The configuration does not set the attribute.
    Unset,
    Unknown {
        reason: Option<&'static str>,
    },
}

pub(super) fn choose_value(
    search: &mut ReferenceSearch<'_, '_>,
    position: usize,
    link: &ReferenceAttribute,
    location: &AttributeLocation,
) -> Resolution {
    let resource = &search.resources[position];
    if is_ruled_out(resource, link) {
        return Resolution::Unset;
    }
    let module = search.modules.module_by_resource[position];
    let Some(block) = search.modules.resource_block(position, resource) else {
        return Resolution::Unknown { reason: (!resource.after_unknown.is_null()).then_some(NO_CONFIGURATION_WARNING) };
    };
    let key = (resource.mode, resource.type_name.clone(), resource.name.clone());
    let siblings = search.modules.instances[module].resource_instances.get(&key).map_or(&[][..], Vec::as_slice);
    let ordinal = siblings.partition_point(|it| search.resources[*it].index < resource.index);
    let scope =
        EvaluationScope { module, block, instance_key: resource.index.as_ref(), instance_count: siblings.len() };
    let known_module = search.known_module(module);
    let (candidates, references) = match (
        known_module.source_security_group_references(resource, link),
        location.find_definition(&block["expressions"]),
    ) {
        (Some(references), _) => (search.resolve_references(scope, references, None), Vec::new()),
        (_, AttributeDefinition::Unset) => return Resolution::Unset,
        (_, AttributeDefinition::Expression(it)) => {
            (search.resolve_expression(scope, it, None), syntax::references(it))
        }
        (_, AttributeDefinition::DynamicBlock) => match known_module.dynamic_block_reference(link.target_kind) {
            Some(reference) => (search.resolve_references(scope, &[reference], None), Vec::new()),
            None => (Candidates::omitted_source(""), Vec::new()),
        },
    };
    // The plan merges the references of all inline rules of a security group, so it does not show which reference
    // belongs to which rule.
    let has_siblings =
        matches!(location.enclosing_blocks[..], [(name @ ("ingress" | "egress"), _)] if resource.items(name).len() > 1);
    let candidates = if has_siblings && candidates.is_from_several_references {
        candidates.with_uncertainty(Uncertainty::MergedReferences)
    } else {
        candidates
    };
    let candidates = add_guessed_candidates(search, scope, link, candidates, references.contains(&"count.index"));
    search.consume_step_budget(
        references.len()
            + if link.cardinality == Cardinality::List || candidates.list.len() > 1 {
                candidates.list.len()
            } else {
                0
            },
    );
    if search.is_step_budget_exhausted() {
        return Resolution::Unknown { reason: Some(TOO_MANY_REFERENCES_WARNING) };
    }
    // The attribute is unknown, so it must refer to a resource that the plan creates. If no candidate is such a
    // resource, the search has missed the real target.
    if !candidates.has_new_resource {
        return Resolution::Unknown { reason: None };
    }
    resolve_from_candidates(search, (resource, link, location), candidates, (ordinal, scope.instance_count))
}

/// Chooses the attribute's value from the candidates. `instances` is the number of instances of the `resource` block,
/// and `ordinal` is the position of `resource` among those instances.
fn resolve_from_candidates<'c>(
    search: &ReferenceSearch<'_, 'c>,
    (resource, link, location): (&Resource, &ReferenceAttribute, &AttributeLocation),
    candidates: Candidates<'c>,
    (ordinal, instances): (usize, usize),
) -> Resolution {
    let may_lack_literals = link.cardinality == Cardinality::List
        && !location.sibling_attribute(resource, location.name).is_array()
        && assumptions::wrong_guess_affects_simulation(resource, link, location, Uncertainty::None)
        && candidates.list.iter().any(|candidate| is_in_existing_vpc(search, candidate));
    let (value, candidates) = match link.cardinality {
        Cardinality::List => build_id_list(
            search,
            location.sibling_attribute(resource, location.name),
            candidates,
            is_node_subnet_attribute(resource, link),
        ),
        Cardinality::OnePerInstance if candidates.list.len() > 1 && candidates.list.len() == instances => {
            choose_single_id(candidates.select_index(ordinal as u64).with_uncertainty(Uncertainty::PairedByIndex))
        }
        Cardinality::One | Cardinality::OnePerInstance => choose_single_id(candidates),
    };
    let assumption = assumptions::wrong_guess_affects_simulation(resource, link, location, candidates.uncertainty)
        .then(|| assumptions::assumption_message(search, resource, link, &candidates))
        .flatten();
    let literal_warning = may_lack_literals.then(|| {
        format!("{} has new resources, so the plan omits any literal IDs in it, and none were assumed", link.path)
    });
    Resolution::Resolved {
        value,
        assumption: assumption.into_iter().chain(literal_warning).reduce(|a, b| format!("{a}. Also, {b}")),
    }
}

/// Returns whether a candidate is in a VPC that already exists. A list attribute can have hard-coded IDs next to new
/// resources only in such a VPC, because nothing in a new VPC has an ID yet.
fn is_in_existing_vpc(search: &ReferenceSearch<'_, '_>, candidate: &Candidate) -> bool {
    let vpc = candidate.resource_index.and_then(|position| search.resources[position].text("vpc_id"));
    vpc.is_some_and(|id| !search.ids.is_placeholder(id))
}

/// Whether another attribute of `resource` implies that the attribute `link` is unset. For example, a rule with
/// `cidr_blocks` cannot have a `source_security_group_id`. The plan's `configuration` cannot show this, because all
/// instances of a block share one expression.
fn is_ruled_out(resource: &Resource, link: &ReferenceAttribute) -> bool {
    let has = |name: &str| !resource.items(name).is_empty();
    match (resource.type_name.as_str(), link.path) {
        (_, "source_security_group_id") => {
            resource.get("self") == Some(&Value::Bool(true))
                || ["cidr_blocks", "ipv6_cidr_blocks"].into_iter().any(|it| has(it) || resource.is_unknown(it))
        }
        ("aws_vpc_endpoint", "route_table_ids") => resource.text("vpc_endpoint_type") == Some("Interface"),
        ("aws_vpc_endpoint", "subnet_ids" | "security_group_ids") => {
            resource.text("vpc_endpoint_type") == Some("Gateway")
        }
        _ => false,
    }
}

/// Adds guessed candidates if the expression uses a local or a dynamic block, which the plan omits. The guessed
/// candidates are the resources that the plan creates in the nearest enclosing module.
fn add_guessed_candidates<'c>(
    search: &mut ReferenceSearch<'_, 'c>,
    scope: EvaluationScope<'_, 'c>,
    link: &ReferenceAttribute,
    candidates: Candidates<'c>,
    is_indexed: bool,
) -> Candidates<'c> {
    let Some(name) = candidates.omitted_source else { return candidates };
    if candidates.has_new_resource {
        // The candidates already include a resource that the plan creates, so no guess is added. For an attribute with
        // a single ID, the omitted local is usually only a condition, so the result counts as certain. For a list, the
        // local may add or remove items.
        return if link.cardinality == Cardinality::List {
            candidates.with_uncertainty(Uncertainty::Guessed)
        } else {
            candidates
        };
    }
    let Some((module, all)) = search.nearest_module_with_new_resources(scope.module) else { return candidates };
    let is_only_one = all.len() == 1;
    // Guess a security group only if there is exactly one candidate. A wrong guess would allow or block traffic
    // arbitrarily.
    if link.target_kind == TargetKind::SecurityGroup
        && !(is_only_one && module == scope.module && link.path == "security_group_id")
    {
        return candidates;
    }
    let role = SUBNET_ROLES.into_iter().find(|role| name.contains(role));
    let guess = Candidates::from_list(role.map_or(all.clone(), |role| filter_by_role(search, &all, role)));
    let guess = match scope.instance_key {
        // Do not pair routes by index with guessed NAT gateways. Such a pairing would imply one gateway per zone, which
        // is too optimistic.
        Some(InstanceKey::Count(position))
            if is_indexed && link.target_kind != TargetKind::NatGateway && role.is_some() =>
        {
            guess.select_index(*position)
        }
        _ => guess,
    };
    let is_certain = is_only_one && link.cardinality != Cardinality::List;
    Candidates::union(&[candidates, guess]).with_uncertainty(if is_certain {
        Uncertainty::None
    } else {
        Uncertainty::Guessed
    })
}

/// Returns the candidates whose address contains `role`, or all candidates if none does.
fn filter_by_role(search: &ReferenceSearch<'_, '_>, all: &[Candidate], role: &str) -> Vec<Candidate> {
    let has_role = |it: &&Candidate| it.resource_index.is_some_and(|it| search.resources[it].address.contains(role));
    let matching: Vec<Candidate> = all.iter().filter(has_role).cloned().collect();
    if matching.is_empty() { all.to_vec() } else { matching }
}

/// Selects the first candidate that the plan creates. All instances of a `resource` block get the same candidate. For
/// example, all routes then lead to a single NAT gateway.
fn choose_single_id(candidates: Candidates<'_>) -> (Value, Candidates<'_>) {
    let position = candidates.list.iter().position(|it| it.is_created_by_plan).unwrap_or_default();
    let is_ambiguous = candidates.list.iter().any(|it| it.is_created_by_plan && it.id != candidates.list[position].id);
    let chosen = candidates.select_index(position as u64).with_uncertainty(if is_ambiguous {
        Uncertainty::Guessed
    } else {
        Uncertainty::None
    });
    (chosen.list.first().map_or(Value::Null, |it| Value::from(&*it.id)), chosen)
}

/// Builds the value of a list attribute: the IDs that the plan already shows, followed by those of the candidates.
fn build_id_list<'c>(
    search: &ReferenceSearch<'_, 'c>,
    known: &Value,
    mut candidates: Candidates<'c>,
    is_for_nodes: bool,
) -> (Value, Candidates<'c>) {
    if is_for_nodes && candidates.uncertainty == Uncertainty::Guessed {
        candidates = Candidates::from_list(filter_by_role(search, &candidates.list, "private"))
            .with_uncertainty(Uncertainty::Guessed);
    }
    // If the plan shows part of the list, that part already has the IDs of all existing resources. Add only the new
    // resources in that case.
    let added = candidates.list.iter().filter(|it| it.is_created_by_plan || !known.is_array()).map(|it| &*it.id);
    let mut seen = SortedSet::new();
    (string_values(known).chain(added).filter(|id| seen.insert(*id)).collect(), candidates.clone())
}

/// Whether the attribute `link` of a resource lists the subnets in which nodes or Fargate pods run. These subnets
/// determine their zones.
pub(super) fn is_node_subnet_attribute(resource: &Resource, link: &ReferenceAttribute) -> bool {
    link.target_kind == TargetKind::Subnet
        && match resource.type_name.as_str() {
            "aws_eks_cluster" => resource.get("compute_config.enabled") == Some(&Value::Bool(true)),
            other => ["aws_eks_node_group", "aws_eks_fargate_profile", "aws_autoscaling_group"].contains(&other),
        }
}
