//! Reads the fault `subnet.disrupt`, and warns of the assumptions that decide its outcome.

use super::every_zone::has_every_zone_keyword;
use super::targets::resolve_target_zone;
use crate::resolve::scenario::traffic::values::reject;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use sim_eks::Model;
use sim_eks::objects::{Diagnostic, DiagnosticKind, DisruptionScope, SubnetDisruption, SubnetSelection};
use sim_eks::plan::{Cluster, Subnet, ZoneId};

const SUBNET_KINDS: [&str; 3] = ["private", "public", "all"];

/// Reads a `subnet.disrupt` fault from `fields`, and adds its warnings to the model. `file` is the whole scenario.
pub(super) fn read(file: &Fields, fields: &Fields, model: &mut Model, errors: &mut Errors) -> Option<SubnetDisruption> {
    let cluster = &model.plan.cluster;
    let zone = resolve_target_zone(fields, cluster, cluster.zones.len(), errors)?;
    let subnets = match fields.text("subnets").map(String::as_str) {
        None => SubnetSelection::PrivateAndNodes,
        Some("private") => SubnetSelection::Private,
        Some("public") => SubnetSelection::Public,
        Some("all") => SubnetSelection::All,
        Some(list) => {
            let names = list.split(',').map(|name| resolve_subnet(file, fields, cluster, (zone, name.trim()), errors));
            SubnetSelection::Named(names.collect::<Option<_>>()?)
        }
    };
    let scope = match fields.text("scope")?.as_str() {
        "all" => DisruptionScope::All,
        _ => DisruptionScope::AvailabilityZone,
    };
    let mut disruption = SubnetDisruption::new(zone, subnets, scope, *fields.duration("bootstrap_timeout")?);
    disruption.spares_dependencies = !*fields.flag("dependencies")?;
    let texts = assumption_warnings(file, cluster, &disruption);
    model.diagnostics.extend(texts.into_iter().map(|text| warning(fields, text, errors)));
    Some(disruption)
}

/// Returns the name of the subnet whose name or ID is `name`. The subnet must be in `zone`.
fn resolve_subnet(
    file: &Fields,
    fields: &Fields,
    cluster: &Cluster,
    (zone, name): (ZoneId, &str),
    errors: &mut Errors,
) -> Option<String> {
    let mut tables = file.table("network").and_then(|network| network.tables("subnets")).into_iter().flatten();
    let with_id = tables.find(|table| table.text("id").is_some_and(|id| id == name));
    let name = with_id.and_then(|table| table.text("name")).map_or(name, String::as_str);
    let subnets = &cluster.network.subnets;
    let problem = match subnets.iter().find(|subnet| subnet.name == name) {
        Some(subnet) if subnet.zone == zone && !has_every_zone_keyword(fields) => return Some(subnet.name.clone()),
        Some(subnet) => format!("subnet {name} requires zone = \"{}\"", cluster.zones[subnet.zone.index()].name),
        None => unknown_name_message(name, subnets.iter().map(|it| it.name.as_str()).chain(SUBNET_KINDS)),
    };
    reject(fields, "subnets", problem, errors);
    None
}

/// Returns warnings about what is assumed to be in the disrupted subnets. Only the assumptions that affect the outcome
/// get a warning.
fn assumption_warnings(file: &Fields, cluster: &Cluster, disruption: &SubnetDisruption) -> Vec<&'static str> {
    let (network, mut warnings) = (&cluster.network, Vec::new());
    let (disrupted, with_nodes) = (disruption.subnet_indices(cluster), disruption.node_subnet_indices(cluster));
    let has_table = |key: &str| file.tables(key).is_some_and(|tables| !tables.is_empty());
    let is_in_zone = |subnet: &Subnet| subnet.zone == disruption.zone;
    let for_interfaces = || network.control_plane_subnets.iter().filter(|it| is_in_zone(&network.subnets[**it]));
    let is_interface_subnet_unknown =
        for_interfaces().any(|it| with_nodes.contains(it)) && for_interfaces().any(|it| !with_nodes.contains(it));
    if with_nodes.is_empty() {
        warnings.push("no node is launched in the disrupted subnets");
    } else if network.access.private && is_interface_subnet_unknown {
        warnings.push(
            "an EKS network interface in the zone is assumed to be in the nodes' subnet, where it can keep the nodes \
             Ready and their pods from being replaced; set control_plane in [[network.subnets]] to place it",
        );
    }
    let is_public_spared = network.subnet_in(disruption.zone, true).is_some_and(|public| !disrupted.contains(&public));
    if has_table("load_balancers") && is_public_spared {
        warnings.push(
            "load balancers are assumed to be in the public subnets, which this fault spares; an internal one would \
             also lose its node in the zone, as with subnets = \"all\"",
        );
    }
    let is_private_spared = network.subnet_in(disruption.zone, false).is_some_and(|it| !disrupted.contains(&it));
    if has_table("dependencies") && is_private_spared && disruption.subnets != SubnetSelection::Public {
        warnings.push("databases are assumed to be in the zone's first private subnet, which this fault spares");
    }
    warnings
}

/// Returns a warning for a `network.partition` of all nodes in a zone. That fault resembles the AWS FIS action
/// `aws:network:disrupt-connectivity`, but is milder.
pub(super) fn zonal_partition_warning(fields: &Fields, errors: &Errors) -> Option<Diagnostic> {
    let is_narrowed = ["deployment", "node_group", "count", "share"].into_iter().any(|key| fields.has(key));
    let text = "network.partition spares databases and the nodes that are launched later; use subnet.disrupt for what \
                AWS FIS does in aws:network:disrupt-connectivity";
    (fields.kind == "network.partition" && fields.has("zone") && !is_narrowed).then(|| warning(fields, text, errors))
}

fn warning(fields: &Fields, text: &str, errors: &Errors) -> Diagnostic {
    let place = errors.format_position(fields.line);
    Diagnostic::new(DiagnosticKind::Assumption, place, fields.path.clone(), text)
}
