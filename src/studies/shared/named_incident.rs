//! Turns the name of an incident, as answers give it, into the settings that simulate it on a cluster.

use super::cluster_incidents::{
    Event, Incident, Scope, incidents_of, node_failure_in, node_failure_of, rollout_of, running_workloads,
};
use super::margins::{Margin, Resource};
use super::year::{Nodes, is_self_managed};
use scenarios::audience::is_application;
use scenarios::quiet_hour::{QUIET_HOUR, replica_floors};
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use sim_eks::spec::ServiceGraph;

/// The names that come before any target, and what a cluster needs to have each incident.
const NAMES: [(&str, &str); 31] = [
    ("steady-state", ""),
    ("rollout", "an application"),
    ("node-upgrade", "nodes"),
    ("fargate-patch", "a Fargate profile"),
    ("control-plane-upgrade", ""),
    ("consolidation", "a node autoscaler"),
    ("node-failure", "nodes"),
    ("node-lost", "nodes"),
    ("spot-wave", "Spot Instances"),
    ("zone-outage", ""),
    ("zone-lost", ""),
    ("zone-lost-no-capacity", ""),
    ("zone-cut-off", ""),
    ("zone-outage-after-rollout", "an application"),
    ("subnet-cut", ""),
    ("nat-outage", "a NAT gateway"),
    ("registry-outage", ""),
    ("api-outage", ""),
    ("failover", "a database or cache outside the cluster"),
    ("restart", "an add-on, a proxy or a webhook"),
    ("webhook-node-failure", "an admission webhook that a release needs"),
    ("no-new-nodes", ""),
    ("controller-outage", "a node autoscaler that runs in the cluster"),
    ("peak-load", "measured load"),
    ("group-loss", "several node groups or NodePools"),
    ("memory-growth", "measured memory usage"),
    ("slow-start", "a measured startup time and a probe"),
    ("quiet-hour", "an HPA that can scale in"),
    ("node-drain", "running self-managed nodes"),
    ("node-expiry", "running nodes of Karpenter or EKS Auto Mode"),
    ("spot-interruption", "running Spot Instances"),
];

fn need_of(name: &str) -> Option<&'static str> {
    NAMES.iter().find(|(known, _)| name.split(':').next() == Some(known)).map(|(_, need)| *need)
}

/// Returns whether `name` is that of an incident, or of several with `+` between them.
pub(super) fn is_incident(name: &str) -> bool {
    name.split('+').all(|part| need_of(part.trim()).is_some())
}

/// Returns the `--set` arguments for the audit's scenario, or what is wrong with the name.
pub(super) fn settings(name: &str, model: &Model) -> Result<Vec<String>, String> {
    let (mut titles, mut sets) = (Vec::new(), Vec::new());
    for part in name.replace("zone-lost-no-capacity", "zone-outage+no-new-nodes").split('+') {
        let (title, own) = find(part.trim(), model)?;
        titles.push(title);
        sets.extend(own);
    }
    sets.push(format!("title={}", titles.join(" with ")));
    Ok(sets)
}

fn find(name: &str, model: &Model) -> Result<(String, Vec<String>), String> {
    let (kind, target) = name.split_once(':').map_or((name, None), |(kind, target)| (kind, Some(target)));
    let single = |title: &str, set: &str| Ok((title.to_owned(), vec![set.to_owned()]));
    match (kind, target) {
        ("zone-lost", None) => find("zone-outage", model),
        ("zone-cut-off", None) => {
            single("a network partition of a zone", "faults+=zone.cut_off,zone=every,internet=false,duration=30m")
        }
        ("spot-interruption", None) if !Nodes::of(model).has_spot() => Err(lacks(name)),
        ("spot-interruption", None) => single("a Spot interruption in one zone", "faults+=spot.reclaim,zone=every"),
        ("spot-interruption", Some(_)) => Err("expected spot-interruption without a target".to_owned()),
        ("node-drain", _) => drain(kind, target, model, is_self_managed),
        ("node-expiry", _) => drain(kind, target, model, |group| group.pool.is_some()),
        ("quiet-hour", None) if replica_floors(model).is_empty() => Err(lacks(name)),
        ("quiet-hour", None) => single("the HPAs' minimum", QUIET_HOUR),
        ("node-failure" | "node-lost", None) => single("the failure of the worst node", &node_failure_in(None)),
        ("node-failure" | "node-lost", Some(target)) => {
            let workload = workloads(Some(target), model)?[0];
            single(
                &format!("the failure of the node with the most pods of {target}"),
                &node_failure_of(model, workload),
            )
        }
        ("rollout" | "zone-outage-after-rollout", _) => {
            let sets = workloads(target, model)?.into_iter().map(|it| rollout_of(model, it)).collect();
            let (event, sets) = match kind {
                "rollout" => (Event::Rollout, sets),
                _ => (Event::ZoneOutageAfterRollout, Incident::zone_outage_after(sets, model).sets),
            };
            Ok((format!("{} of {}", event.title(), target.unwrap_or("all applications")), sets))
        }
        ("memory-growth", _) => {
            thinnest_margin(Event::MemoryGrowth, Resource::Memory, target, model)?.ok_or_else(|| lacks(name))
        }
        ("slow-start", _) => {
            thinnest_margin(Event::SlowStart, Resource::Startup, target, model)?.ok_or_else(|| lacks(name))
        }
        _ => derived(name, kind, model),
    }
}

/// Drains one node of the group or NodePool `target`, or else of each that `is_affected`.
fn drain(
    kind: &str,
    target: Option<&str>,
    model: &Model,
    is_affected: fn(&NodeGroup) -> bool,
) -> Result<(String, Vec<String>), String> {
    let mut names = Vec::new();
    for (index, _) in Nodes::of(model).instances {
        let group = &model.cluster.node_groups[index];
        if is_affected(group) && !names.contains(&group.name.as_str()) {
            names.push(group.name.as_str());
        }
    }
    match target {
        _ if names.is_empty() => return Err(lacks(kind)),
        Some(name) if !names.contains(&name) => {
            return Err(format!("expected one of these targets: {}", names.join(", ")));
        }
        Some(name) => names = vec![name],
        None => {}
    }
    let sets = names.iter().map(|name| format!("changes+=node.drain,node_group={name}")).collect();
    Ok((format!("the drain of a node of {}", names.join(", and of ")), sets))
}

/// Finds one of the cluster's own incidents. A name without its target means all targets at once.
fn derived(name: &str, kind: &str, model: &Model) -> Result<(String, Vec<String>), String> {
    let mut all = incidents_of(model, &ServiceGraph::of(model));
    all.retain(|it| it.name.split(':').next() == Some(kind));
    let names = Vec::from_iter(all.iter().map(|it| it.name.as_str())).join(", ");
    let expected =
        if all.is_empty() { lacks(name) } else { format!("expected one of this cluster's incidents: {names}") };
    let mut matching = all.into_iter().filter(|it| it.name == name || it.name.starts_with(&format!("{name}:")));
    let Some(mut incident) = matching.next() else { return Err(expected) };
    for other in matching {
        // No cluster survives the loss of all its groups.
        if matches!(other.scope, Scope::NodeGroup(_)) {
            return Err(expected);
        }
        incident.join(&other);
    }
    Ok((incident.title, incident.sets))
}

fn thinnest_margin(
    event: Event,
    resource: Resource,
    target: Option<&str>,
    model: &Model,
) -> Result<Option<(String, Vec<String>)>, String> {
    let (named, mut margins) = (target.map(|it| workloads(Some(it), model)).transpose()?, Margin::all(model));
    margins.retain(|it| it.resource == resource && named.as_ref().is_none_or(|named| named.contains(&it.workload)));
    margins.sort_by(|a, b| a.spare().total_cmp(&b.spare()));
    let title = |margin: &Margin| format!("{} of {}", event.title(), model.workload_full_name(margin.workload));
    Ok(margins.iter().find_map(|margin| Some((title(margin), margin.rehearsal(model)?))))
}

/// Returns the workload that `target` names, or else all applications.
fn workloads(target: Option<&str>, model: &Model) -> Result<Vec<usize>, String> {
    let is_meant = |index: &usize| match target {
        Some(name) => model.workload_full_name(*index) == name || model.deployments[*index].name == name,
        None => is_application(model, *index),
    };
    match (Vec::from_iter(running_workloads(model).filter(is_meant)), target) {
        (found, Some(name)) if found.len() != 1 => {
            Err(format!("expected a running workload as NAMESPACE/NAME, found {name}"))
        }
        (found, None) if found.is_empty() => Err(lacks("rollout")),
        (found, _) => Ok(found),
    }
}

fn lacks(name: &str) -> String {
    format!("this incident needs {}, which the input does not have", need_of(name).unwrap_or_default())
}
