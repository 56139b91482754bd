//! Resolves the target of a fault or change, such as a zone, node group, workload or webhook. Also reads the fraction
//! of nodes or pods that a fault affects.

use super::every_zone;
use crate::resolve::scenario::parameter_values::zone_names;
use crate::tables::fields::{Errors, Fields, unknown_name_message};
use crate::text::problem::quoted;
use crate::text::typed_quantity::parse_percent;
use sim_eks::plan::{Cluster, NodeGroup, PlannedWorkload, Webhook, WorkloadClient, ZoneId};

/// Reads the optional `zone` and `node_group` keys, which select the EC2 instances that a fault affects. If both keys
/// are absent, all instances are selected.
pub(super) fn read_instance_filter(
    fields: &Fields,
    cluster: &Cluster,
    errors: &mut Errors,
) -> Option<(Option<ZoneId>, Option<usize>)> {
    let has = |key: &str| fields.text(key).is_some() || fields.is_invalid(key);
    let zone = has("zone").then(|| resolve_target_zone(fields, cluster, cluster.zones.len(), errors));
    let group = has("node_group").then(|| resolve_target_node_group(fields, cluster, errors));
    if zone == Some(None) || group == Some(None) {
        return None;
    }
    Some((zone.flatten(), group.flatten()))
}

/// Resolves the `zone` key, which is a letter, a zone name, `first` or `every`. Only the first `zone_count` zones of
/// the cluster are valid.
pub(super) fn resolve_target_zone(
    fields: &Fields,
    cluster: &Cluster,
    zone_count: usize,
    errors: &mut Errors,
) -> Option<ZoneId> {
    let name = fields.text("zone")?;
    if every_zone::has_every_zone_keyword(fields) && zone_count >= cluster.zones.len() {
        return Some(every_zone::first_zone(cluster));
    }
    let found = cluster.zone(name).filter(|zone| zone.index() < zone_count);
    if found.is_none() {
        let zones = &cluster.zones[..zone_count.min(cluster.zones.len())];
        let problem =
            format!("unknown zone {}; expected one of {}, \"first\" or \"second\"", quoted(name), zone_names(zones));
        errors.add(fields.line_of("zone"), fields.key_path("zone"), problem);
    }
    found
}

/// Resolves the Deployment of a change or webhook, by name or `NAMESPACE/NAME`.
pub(crate) fn resolve_target_deployment(
    fields: &Fields,
    deployments: &[PlannedWorkload],
    errors: &mut Errors,
) -> Option<usize> {
    let name = fields.text("deployment")?;
    let full = |deployment: &PlannedWorkload| format!("{}/{}", deployment.namespace, deployment.name);
    let matches: Vec<usize> = (0..deployments.len())
        .filter(|&index| deployments[index].name == *name || full(&deployments[index]) == *name)
        .collect();
    let problem = match matches[..] {
        [deployment] if deployments[deployment].control.job.is_some() => {
            "expected a Deployment or StatefulSet, found a Job".to_owned()
        }
        [deployment] => return Some(deployment),
        [] => unknown_name_message(name, deployments.iter().map(|deployment| deployment.name.as_str())),
        _ => {
            let names: Vec<String> = matches.iter().map(|&index| full(&deployments[index])).collect();
            format!("{} is ambiguous; use one of {}", quoted(name), names.join(", "))
        }
    };
    errors.add(fields.line_of("deployment"), fields.key_path("deployment"), problem);
    None
}

/// Returns the index of the webhook that a fault names.
pub(super) fn resolve_target_webhook(fields: &Fields, webhooks: &[Webhook], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("webhook")?;
    let found = webhooks.iter().position(|webhook| webhook.name == *name);
    if found.is_none() {
        let problem = if webhooks.is_empty() {
            format!("unknown webhook {}; the scenario has no [[webhooks]]", quoted(name))
        } else {
            unknown_name_message(name, webhooks.iter().map(|webhook| webhook.name.as_str()))
        };
        errors.add(fields.line_of("webhook"), fields.key_path("webhook"), problem);
    }
    found
}

/// Returns the index of the in-cluster API client that a change names. In-cluster clients have the class `agents` or
/// `operator`.
pub(super) fn resolve_target_client(
    fields: &Fields,
    workloads: &[WorkloadClient],
    errors: &mut Errors,
) -> Option<usize> {
    let name = fields.text("client")?;
    let found = workloads.iter().position(|workload| workload.name == *name);
    if found.is_none() {
        let problem = if workloads.is_empty() {
            format!("unknown client {}; the scenario has no agents or operators", quoted(name))
        } else {
            unknown_name_message(name, workloads.iter().map(|workload| workload.name.as_str()))
        };
        errors.add(fields.line_of("client"), fields.key_path("client"), problem);
    }
    found
}

/// Returns the index of the DaemonSet that a change names. The DaemonSet may come from the scenario or from a default
/// EKS add-on.
pub(super) fn resolve_target_daemon_set(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    let name = fields.text("daemon_set")?;
    let found = cluster.daemon_sets.iter().position(|set| set.name == *name);
    if found.is_none() {
        let problem = unknown_name_message(name, cluster.daemon_sets.iter().map(|set| set.name.as_str()));
        errors.add(fields.line_of("daemon_set"), fields.key_path("daemon_set"), problem);
    }
    found
}

/// Resolves the node group of a change.
pub(super) fn resolve_target_node_group(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    resolve_eligible_node_group(fields, cluster, "node group", |_| true, errors)
}

/// Resolves the `node_group` key, which is a name, `first` or `last`. Only node groups that satisfy `is_eligible` are valid.
/// `kind` is the term for such groups in error messages, such as "managed node group".
pub(super) fn resolve_eligible_node_group(
    fields: &Fields,
    cluster: &Cluster,
    kind: &str,
    is_eligible: impl Fn(&NodeGroup) -> bool,
    errors: &mut Errors,
) -> Option<usize> {
    let name = fields.text("node_group")?;
    let eligible: Vec<usize> =
        (0..cluster.node_groups.len()).filter(|index| is_eligible(&cluster.node_groups[*index])).collect();
    let named = cluster.node_groups.iter().position(|group| group.name == *name);
    let found = named.or(match name.as_str() {
        "first" => eligible.first().copied(),
        "last" => eligible.last().copied(),
        _ => None,
    });
    if let Some(found) = found.filter(|found| eligible.contains(found)) {
        return Some(found);
    }
    let names = eligible.iter().map(|index| cluster.node_groups[*index].name.as_str());
    let problem = match named {
        Some(_) if eligible.is_empty() => format!("{} is not a {kind}, and the cluster has none", quoted(name)),
        Some(_) => {
            format!("{} is not a {kind}; the cluster has {}", quoted(name), names.collect::<Vec<_>>().join(", "))
        }
        None if eligible.is_empty() => format!("the cluster has no {kind}"),
        None => unknown_name_message(name, names),
    };
    errors.add(fields.line_of("node_group"), fields.key_path("node_group"), problem);
    None
}

/// Reads the `share` key: the fraction of nodes, pods or requests that a fault affects. The fraction is in (0, 1] and
/// defaults to 1.
pub(super) fn read_target_fraction(fields: &Fields, errors: &mut Errors) -> Option<f64> {
    if fields.has("share") { read_positive_fraction(fields, "share", errors) } else { Some(1.0) }
}

/// Reads an optional percentage as a fraction in (0, 1].
pub(super) fn read_positive_fraction(fields: &Fields, key: &str, errors: &mut Errors) -> Option<f64> {
    let text = fields.text(key)?;
    let fraction = parse_percent_as_fraction(text).filter(|fraction| *fraction > 0.0 && *fraction <= 1.0);
    if fraction.is_none() {
        let problem = format!("expected a percentage above 0% and up to 100%, found {}", quoted(text));
        errors.add(fields.line_of(key), fields.key_path(key), problem);
    }
    fraction
}

/// Parses a percentage as a fraction.
pub(super) fn parse_percent_as_fraction(text: &str) -> Option<f64> {
    parse_percent(text).map(|percent| percent / 100.0)
}
