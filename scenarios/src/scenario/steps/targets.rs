//! What a step is aimed at: a zone, a node group, a workload, a webhook, or a share of them.

use super::every_zone;
use crate::problem::quoted;
use crate::scenario::fields::{Errors, Fields, not_one_of};
use crate::scenario::settings::zone_names;
use sim_eks::plan::{Cluster, Deployment, NodeGroup, Webhook, WorkloadClient, ZoneId};

/// The instances of a zone, of a node group, or of both; of all where neither is given.
pub(super) fn instances(
    fields: &Fields,
    cluster: &Cluster,
    errors: &mut Errors,
) -> Option<(Option<ZoneId>, Option<usize>)> {
    let has = |key: &str| fields.text(key).is_some() || fields.is_spoilt(key);
    let at = has("zone").then(|| zone(fields, cluster, cluster.zones.len(), errors));
    let group = has("node_group").then(|| node_group(fields, cluster, errors));
    if at == Some(None) || group == Some(None) {
        return None;
    }
    Some((at.flatten(), group.flatten()))
}

/// A zone by letter, by name, `first` or `every`, among the first `among` of the plan's zones.
pub(super) fn zone(fields: &Fields, cluster: &Cluster, among: usize, errors: &mut Errors) -> Option<ZoneId> {
    let name = fields.text("zone")?;
    if every_zone::is_meant(fields) && among >= cluster.zones.len() {
        return Some(every_zone::first_zone(cluster));
    }
    let found = cluster.zone(name).filter(|zone| zone.index() < among);
    if found.is_none() {
        let zones = &cluster.zones[..among.min(cluster.zones.len())];
        let problem =
            format!("unknown zone {}; expected one of {}, \"first\" or \"second\"", quoted(name), zone_names(zones));
        errors.add(fields.line_of("zone"), fields.field("zone"), problem);
    }
    found
}

/// The deployment that a change or a webhook means, by its name or its namespace and name.
pub(crate) fn deployment(fields: &Fields, deployments: &[Deployment], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("deployment")?;
    let full = |deployment: &Deployment| format!("{}/{}", deployment.namespace, deployment.name);
    let meant: Vec<usize> = (0..deployments.len())
        .filter(|&index| deployments[index].name == *name || full(&deployments[index]) == *name)
        .collect();
    let problem = match meant[..] {
        [deployment] if deployments[deployment].control.job.is_some() => {
            "expected a Deployment or StatefulSet, found a Job".to_owned()
        }
        [deployment] => return Some(deployment),
        [] => not_one_of(name, deployments.iter().map(|deployment| deployment.name.as_str())),
        _ => {
            let names: Vec<String> = meant.iter().map(|&index| full(&deployments[index])).collect();
            format!("{} is ambiguous; use one of {}", quoted(name), names.join(", "))
        }
    };
    errors.add(fields.line_of("deployment"), fields.field("deployment"), problem);
    None
}

/// The webhook that a step names.
pub(super) fn webhook(fields: &Fields, webhooks: &[Webhook], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("webhook")?;
    let found = webhooks.iter().position(|webhook| webhook.name == *name);
    if found.is_none() {
        let problem = if webhooks.is_empty() {
            format!("unknown webhook {}; the scenario has no [[webhooks]]", quoted(name))
        } else {
            not_one_of(name, webhooks.iter().map(|webhook| webhook.name.as_str()))
        };
        errors.add(fields.line_of("webhook"), fields.field("webhook"), problem);
    }
    found
}

/// The agents or the operator that a step names.
pub(super) fn workload(fields: &Fields, workloads: &[WorkloadClient], errors: &mut Errors) -> Option<usize> {
    let name = fields.text("client")?;
    let found = workloads.iter().position(|workload| workload.name == *name);
    if found.is_none() {
        let problem = if workloads.is_empty() {
            format!("unknown client {}; the scenario has no agents or operators", quoted(name))
        } else {
            not_one_of(name, workloads.iter().map(|workload| workload.name.as_str()))
        };
        errors.add(fields.line_of("client"), fields.field("client"), problem);
    }
    found
}

/// The DaemonSet that a step names: one of the file, or one of those that EKS brings.
pub(super) fn daemon_set(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    let name = fields.text("daemon_set")?;
    let found = cluster.daemon_sets.iter().position(|set| set.name == *name);
    if found.is_none() {
        let problem = not_one_of(name, cluster.daemon_sets.iter().map(|set| set.name.as_str()));
        errors.add(fields.line_of("daemon_set"), fields.field("daemon_set"), problem);
    }
    found
}

/// The node group that a change means.
pub(super) fn node_group(fields: &Fields, cluster: &Cluster, errors: &mut Errors) -> Option<usize> {
    node_group_of(fields, cluster, "node group", |_| true, errors)
}

/// The node group that a step names, or the first or last of those that it can be about; `kind` is what these are called.
pub(super) fn node_group_of(
    fields: &Fields,
    cluster: &Cluster,
    kind: &str,
    fits: impl Fn(&NodeGroup) -> bool,
    errors: &mut Errors,
) -> Option<usize> {
    let name = fields.text("node_group")?;
    let fitting: Vec<usize> =
        (0..cluster.node_groups.len()).filter(|index| fits(&cluster.node_groups[*index])).collect();
    let named = cluster.node_groups.iter().position(|group| group.name == *name);
    let found = named.or(match name.as_str() {
        "first" => fitting.first().copied(),
        "last" => fitting.last().copied(),
        _ => None,
    });
    if let Some(found) = found.filter(|found| fitting.contains(found)) {
        return Some(found);
    }
    let names = fitting.iter().map(|index| cluster.node_groups[*index].name.as_str());
    let problem = match named {
        Some(_) if fitting.is_empty() => format!("{} is not a {kind}, and the cluster has none", quoted(name)),
        Some(_) => {
            format!("{} is not a {kind}; the cluster has {}", quoted(name), names.collect::<Vec<_>>().join(", "))
        }
        None if fitting.is_empty() => format!("the cluster has no {kind}"),
        None => not_one_of(name, names),
    };
    errors.add(fields.line_of("node_group"), fields.field("node_group"), problem);
    None
}

/// A share in percent, more than none and at most all.
pub(super) fn share(fields: &Fields, errors: &mut Errors) -> Option<f64> {
    if fields.has("share") { share_of(fields, "share", errors) } else { Some(1.0) }
}

/// The same under any key, if it is given.
pub(super) fn share_of(fields: &Fields, key: &str, errors: &mut Errors) -> Option<f64> {
    let text = fields.text(key)?;
    let share = percent(text).filter(|share| *share > 0.0 && *share <= 1.0);
    if share.is_none() {
        let problem = format!("expected a percentage above 0% and up to 100%, found {}", quoted(text));
        errors.add(fields.line_of(key), fields.field(key), problem);
    }
    share
}

/// A share written in percent.
pub(super) fn percent(text: &str) -> Option<f64> {
    let number = text.trim().strip_suffix('%')?.trim();
    number.parse::<f64>().ok().map(|percent| percent / 100.0)
}
