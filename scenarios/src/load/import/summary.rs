//! The one-line summary of an import.

use crate::tables::imported::Imported;
use crate::tables::tree::{Item, Node};
use sim_eks::quantity::counted;
use sim_kernel::SortedSet;

/// The kinds that the summary does not count from the input objects. Some are counted from the scenario tables instead,
/// and the others are not worth listing.
const KINDS_EXCLUDED_FROM_OBJECT_COUNTS: [&str; 14] = [
    "Node",
    "List",
    "Snapshot",
    "Namespace",
    "Deployment",
    "StatefulSet",
    "DaemonSet",
    "ReplicaSet",
    "Job",
    "CronJob",
    "Pod",
    "NodePool",
    "EC2NodeClass",
    "PriorityClass",
];

/// Returns a summary such as `6 nodes of m6i.xlarge in 3 zones, 14 Deployments, 2 StatefulSets`.
pub(super) fn summary(imported: &Imported) -> String {
    let mut parts: Vec<String> = summarize_nodes(&imported.tables).into_iter().collect();
    if let Some(file) = &imported.eksctl_file {
        parts.push(format!("the cluster in {}", file.path.display()));
    }
    let listed = |key| imported.tables.list(key).unwrap_or_default();
    let is_stateful = |item: &&Item| strings_under_keys(item, &["kind"]) == ["StatefulSet"];
    let stateful = listed("deployments").iter().filter(is_stateful).count();
    let stand_ins = listed("deployments").iter().filter(|item| item.get("one_per_node").is_some()).count();
    let counts = [
        (listed("node_pools").len(), "NodePool"),
        (listed("deployments").len().saturating_sub(stateful + stand_ins), "Deployment"),
        (stateful, "StatefulSet"),
        (listed("daemon_sets").len(), "DaemonSet"),
        (listed("jobs").len(), "Job"),
        (listed("dependencies").len(), "dependency"),
    ];
    parts.extend(
        counts.iter().filter(|(count, _)| *count > 0).map(|(count, kind)| format_kind_count(*count as u64, kind)),
    );
    let others =
        imported.objects.iter().filter(|(kind, _)| !KINDS_EXCLUDED_FROM_OBJECT_COUNTS.contains(&kind.as_str()));
    parts.extend(others.map(|(kind, count)| format_kind_count(*count, kind)));
    if parts.is_empty() { "nothing that can be simulated".to_owned() } else { parts.join(", ") }
}

/// Formats a count with the plural of a kind: `2 Ingresses`, `3 NetworkPolicies`.
fn format_kind_count(count: u64, kind: &str) -> String {
    match (count, kind.strip_suffix('y')) {
        (1, _) => format!("1 {kind}"),
        _ if kind.contains(" of ") => format!("{count} {}", kind.replacen(" of ", "s of ", 1)),
        (_, Some(stem)) if !stem.ends_with(['a', 'e', 'o', 'u']) => format!("{count} {stem}ies"),
        _ if kind.ends_with('s') => format!("{count} {kind}es"),
        _ => format!("{count} {kind}s"),
    }
}

/// Summarizes the cluster's nodes, instance types and zones.
fn summarize_nodes(tables: &Item) -> Option<String> {
    let cluster = tables.get("cluster")?;
    let groups = cluster.list("node_groups").or(tables.get("observed_nodes").map(|_| &[][..]))?;
    let number = |group: &Item| match group.get("desired").map(|item| &item.node) {
        Some(Node::Integer(number)) => number.parse().unwrap_or(0),
        _ => 0,
    };
    let mut types: SortedSet<&str> =
        groups.iter().flat_map(|group| strings_under_keys(group, &["instance_type", "instance_types"])).collect();
    let group_zones = || groups.iter().flat_map(|group| strings_under_keys(group, &["zones"]));
    let zones: SortedSet<&str> = group_zones().chain(strings_under_keys(cluster, &["zones"])).collect();
    let is_pool_node = |item: &&Item| groups.iter().all(|group| group.text("name") != item.text("group"));
    let pool_nodes: Vec<&Item> =
        tables.list("observed_nodes").unwrap_or_default().iter().filter(is_pool_node).collect();
    types.extend(pool_nodes.iter().filter_map(|item| item.text("instance_type")));
    let nodes =
        groups.iter().map(number).chain(pool_nodes.iter().map(|item| strings_under_keys(item, &["names"]).len())).sum();
    let type_names = match types.len() {
        0 => String::new(),
        1..=3 => format!(" of {}", types.into_iter().collect::<Vec<_>>().join(", ")),
        more => format!(" of {more} types"),
    };
    let within = match cluster.get("zones").map(|item| &item.node) {
        Some(Node::Integer(count)) => format!(" in {count} zones"),
        _ if zones.is_empty() => String::new(),
        _ => format!(" in {}", counted(zones.len(), "zone")),
    };
    Some(format!("{}{type_names}{within}", counted(nodes, "node")))
}

/// Returns the strings under `keys`, each of which holds a string or a list of strings.
fn strings_under_keys<'i>(table: &'i Item, keys: &[&str]) -> Vec<&'i str> {
    let strings = |item: &'i Item| match &item.node {
        Node::Text(text) => vec![text.as_str()],
        Node::List(items) => items
            .iter()
            .filter_map(|item| match &item.node {
                Node::Text(text) => Some(text.as_str()),
                _ => None,
            })
            .collect(),
        _ => Vec::new(),
    };
    keys.iter().filter_map(|key| table.get(key)).flat_map(strings).collect()
}
