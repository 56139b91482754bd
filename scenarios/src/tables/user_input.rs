//! Merges the user's files (`-f`) with each other, and into a scenario that has examples. The user's files provide the
//! cluster and its workloads. The scenario provides the faults, changes and timing. [`super::own_scenario`] merges them
//! with any other scenario.

use super::fields::unknown_top_level_key_hint;
use super::format::{KUBERNETES_OBJECT_KEYS, NORMAL_OPERATION, SCENARIO};
use super::tree::{Entry, Item, Line, Node};
use super::variant_lists::merge_tables_by_name;
use std::path::{Path, PathBuf};

/// The top-level keys that the user's files may provide, in addition to [`KUBERNETES_OBJECT_KEYS`]. Only the scenario
/// can set other keys.
pub(crate) const USER_PROVIDED_KEYS: [&str; 38] = [
    "architecture",
    "cluster",
    "observed_cluster",
    "network",
    "workload",
    "deployments",
    "jobs",
    "daemon_sets",
    "clients",
    "autoscaler",
    "node_pools",
    "capacity_buffers",
    "webhooks",
    "traffic",
    "services",
    "load_balancers",
    "calls",
    "dependencies",
    "objectives",
    "service_limits",
    NORMAL_OPERATION,
    "parameters",
    "notes",
    "defects",
    "proxies",
    "routes",
    "mesh_policies",
    "unknown_entries",
    "measured",
    "measured_api",
    "ec2_quotas",
    "quotas",
    "measured_dns",
    "add_on_history",
    "add_on_load",
    "metrics_server",
    "client_dial",
    "rendered",
];

/// The keys that a design or a file of settings may provide too. In a scenario, they belong to its own run.
const RUN_SETTING_KEYS: [&str; 7] =
    ["start_time", "synthetic_requests", "settled", "exact", "run_on_fargate", "measured_load", "load_at"];

pub(crate) fn can_user_provide_key(key: &str) -> bool {
    USER_PROVIDED_KEYS.contains(&key) || KUBERNETES_OBJECT_KEYS.iter().any(|known| known.name == key)
}

/// The lists in which the user's entries are merged with the scenario's entries instead of replacing them. The
/// scenario's entries are kept because its faults may target them.
const MERGED_LISTS: [&str; 10] = [
    "webhooks",
    "capacity_buffers",
    "traffic",
    "services",
    "calls",
    "dependencies",
    "proxies",
    "routes",
    "mesh_policies",
    "measured",
];

/// The tables in which the scenario's values override the user's values, because the scenario exists to test these
/// settings.
pub(super) const TABLES_WITH_SCENARIO_PRECEDENCE: [&str; 4] =
    ["instances", "network", "parameters", "scoring_strategy"];

/// The lists that define workloads. If the user provides any of these lists, the scenario's placeholder pods are
/// dropped.
pub(super) const WORKLOAD_LISTS: [&str; 3] = ["deployments", "jobs", "daemon_sets"];

/// The lists whose entries are only examples if a scenario sets `example_workloads`. If the user provides workloads,
/// these lists are removed from such a scenario, even if its other keys refer to their entries.
const EXAMPLE_WORKLOAD_LISTS: [&str; 4] = ["deployments", "services", "load_balancers", "calls"];

/// The keys of `[workload]` that generate pods.
pub(super) const GENERATING_KEYS: [&str; 4] = ["pods_per_node", "deployments", "cpu", "memory"];

/// Merges the user's tables into the scenario.
pub(crate) fn merge_into(scenario: &Item, user: &Item) -> Item {
    let (Node::Table(base), Node::Table(user_entries)) = (&scenario.node, &user.node) else { return scenario.clone() };
    let has_user_workloads = user_entries.iter().any(|entry| WORKLOAD_LISTS.contains(&entry.key.as_str()));
    let has_examples = scenario.get("example_workloads").is_some_and(|item| matches!(item.node, Node::Flag(true)));
    let is_kept =
        |entry: &&Entry| !(has_user_workloads && has_examples && EXAMPLE_WORKLOAD_LISTS.contains(&entry.key.as_str()));
    let base: Vec<&Entry> = base.iter().filter(is_kept).collect();
    let mut merged: Vec<Entry> = Vec::new();
    for &entry in &base {
        let user = user_entries.iter().find(|user| user.key == entry.key);
        let item = match (entry.key.as_str(), user) {
            ("deployments", _) if has_user_workloads => Some(merge_deployments(scenario, &entry.item, user)),
            ("workload", _) if has_user_workloads => Some(without_generated_pods(&entry.item)),
            (_, None) => None,
            (key, Some(user)) if TABLES_WITH_SCENARIO_PRECEDENCE.contains(&key) => {
                Some(user.item.overridden_by(&entry.item))
            }
            ("clients", Some(user)) => Some(merge_clients(&entry.item, &user.item)),
            (key, Some(user)) if MERGED_LISTS.contains(&key) => Some(merge_by_name(&entry.item, &user.item)),
            (NORMAL_OPERATION, Some(user)) => Some(entry.item.overridden_by(&user.item)),
            ("load_balancers", Some(user)) => Some(append_missing(&entry.item, &user.item)),
            ("daemon_sets", Some(user)) if scenario.get("own_cluster").is_some() => {
                Some(append_missing(&user.item, &entry.item))
            }
            ("notes" | "defects", Some(user)) => {
                Some(Item { line: entry.item.line, node: Node::List([entry.item.items(), user.item.items()].concat()) })
            }
            ("objectives", Some(user)) => Some(entry.item.overridden_by(&user.item)),
            ("service_limits", Some(user)) => Some(merge_service_limits(&entry.item, &user.item)),
            (_, Some(user)) => Some(user.item.clone()),
        };
        merged.push(Entry { item: item.unwrap_or_else(|| entry.item.clone()), ..entry.clone() });
    }
    let others = user_entries.iter().filter(|user| base.iter().all(|entry| entry.key != user.key));
    merged.extend(others.cloned());
    if has_user_workloads && merged.iter().all(|entry| entry.key != "deployments") {
        // Add an empty `deployments` list. Without the key, a default workload sized to the cluster would be generated.
        let item = Item { line: user.line, node: Node::List(Vec::new()) };
        merged.push(Entry { key: "deployments".to_owned(), line: user.line, item });
    }
    let mut merged = Item { line: scenario.line, node: Node::Table(merged) };
    // Generated pods replace the scenario's Deployments too. They cannot join those that the scenario acts on.
    if let (Some(workload), Some(examples), false) =
        (user.get("workload"), scenario.get("deployments"), has_user_workloads)
        && GENERATING_KEYS.iter().any(|key| workload.get(key).is_some())
    {
        if merge_deployments(scenario, examples, None).items().is_empty() {
            merged.remove("deployments");
        } else {
            merged.set("workload", without_generated_pods(workload));
        }
    }
    merged
}

/// Merges API clients by name. One without a name is called after its class.
pub(super) fn merge_clients(base: &Item, user: &Item) -> Item {
    fn name(client: &Item) -> Option<&str> {
        client.text("name").or(client.text("class"))
    }
    let mut kept = base.items().to_vec();
    for own in user.items() {
        kept.retain(|it| name(it) != name(own) || it.get("name").and(own.get("name")).is_some());
    }
    Item { line: base.line, node: Node::List(merge_tables_by_name(&kept, user.items())) }
}

/// Merges the user's service limits with the scenario's. The values that the scenario sets take precedence.
pub(super) fn merge_service_limits(scenario: &Item, user: &Item) -> Item {
    match scenario.node {
        Node::Flag(true) => user.clone(),
        Node::Table(_) if scenario.entries().is_empty() => user.clone(),
        _ => user.overridden_by(scenario),
    }
}

/// Removes `service_limits` from the user's tables.
pub(crate) fn remove_service_limits(tables: &mut Item) {
    if let Node::Table(entries) = &mut tables.node {
        entries.retain(|entry| entry.key != "service_limits");
    }
}

/// Returns the user's Deployments, followed by the scenario's Deployments that are still needed. A Deployment is needed
/// if another key of the scenario refers to it and the user defines none of that name.
fn merge_deployments(scenario: &Item, base: &Item, user: Option<&Entry>) -> Item {
    let user_deployments: &[Item] = user.map_or(&[], |entry| entry.item.items());
    let mut referenced = Vec::new();
    // Skip the `cluster` table. It never refers to a Deployment, but a node label may happen to equal a Deployment's
    // name.
    let others = scenario.entries().iter().filter(|entry| !["deployments", "cluster"].contains(&entry.key.as_str()));
    others.for_each(|entry| collect_strings(&entry.item, &mut referenced));
    let is_kept = |item: &&Item| {
        let name = item.text("name").unwrap_or_default();
        let is_reference = |word: &&str| word.rsplit('/').next() == Some(name);
        referenced.iter().any(is_reference) && user_deployments.iter().all(|other| other.text("name") != Some(name))
    };
    let kept: Vec<Item> = base.items().iter().filter(is_kept).cloned().collect();
    Item { line: base.line, node: Node::List(user_deployments.iter().cloned().chain(kept).collect()) }
}

/// Collects all strings in a value.
fn collect_strings<'i>(item: &'i Item, found: &mut Vec<&'i str>) {
    match &item.node {
        Node::Text(text) => found.push(text),
        Node::List(items) => items.iter().for_each(|item| collect_strings(item, found)),
        Node::Table(entries) => entries.iter().for_each(|entry| collect_strings(&entry.item, found)),
        _ => {}
    }
}

/// Returns the `[workload]` table without the keys that generate pods. The keys for pod traces and load tests are kept.
pub(super) fn without_generated_pods(workload: &Item) -> Item {
    let Node::Table(entries) = &workload.node else { return workload.clone() };
    let kept = entries.iter().filter(|entry| !GENERATING_KEYS.contains(&entry.key.as_str())).cloned();
    Item { line: workload.line, node: Node::Table(kept.collect()) }
}

/// Merges two lists by entry name. The entries of `user` take precedence.
fn merge_by_name(base: &Item, user: &Item) -> Item {
    Item { line: base.line, node: Node::List(merge_tables_by_name(base.items(), user.items())) }
}

/// Returns the entries of `base`, followed by the entries of `user` whose names are not in `base`.
fn append_missing(base: &Item, user: &Item) -> Item {
    let others = user.items().iter().filter(|item| base.items().iter().all(|it| it.text("name") != item.text("name")));
    Item { line: base.line, node: Node::List(base.items().iter().chain(others).cloned().collect()) }
}

/// Filters a scenario file that was passed with `-f`. Returns a table with only the keys that a `-f` file may provide.
/// Also returns the name, line and warning of each dropped key that deserves one: an unknown key, or one such as
/// `faults`.
pub(crate) fn extract_user_keys(scenario: Item) -> (Item, Vec<(String, Line, String)>) {
    let is_scenario = scenario.get("duration").is_some();
    let Node::Table(entries) = scenario.node else { return (scenario, Vec::new()) };
    let is_kept = |key: &str| can_user_provide_key(key) || !is_scenario && RUN_SETTING_KEYS.contains(&key);
    let (kept, others): (Vec<Entry>, Vec<Entry>) = entries.into_iter().partition(|entry| is_kept(&entry.key));
    let warning = |key: &str| match key {
        _ if ["faults", "changes", "variants", "created"].contains(&key) || RUN_SETTING_KEYS.contains(&key) => {
            Some("ignored, because only the cluster and workloads of a scenario file are read with -f".to_owned())
        }
        "title" | "question" => None,
        _ if SCENARIO.key(key).is_some() => {
            (!is_scenario).then(|| "ignored, because only the scenario or --set can state it".to_owned())
        }
        _ => Some(format!("ignored, because the key is unknown{}", unknown_top_level_key_hint(key))),
    };
    let ignored = others.iter().filter_map(|it| Some((it.key.clone(), it.line, warning(&it.key)?))).collect();
    (Item { line: scenario.line, node: Node::Table(kept) }, ignored)
}

/// Merges the tables of two files. Lists are merged by entry name, and the second file takes precedence.
pub(crate) fn merge_files(first: &Item, second: &Item) -> Item {
    let (Node::Table(first_entries), Node::Table(second_entries)) = (&first.node, &second.node) else {
        return second.clone();
    };
    let mut entries = first_entries.clone();
    for entry in second_entries {
        match entries.iter_mut().find(|existing| existing.key == entry.key) {
            None => entries.push(entry.clone()),
            Some(existing) if entry.key == "defects" => {
                existing.item.node = Node::List([existing.item.items(), entry.item.items()].concat())
            }
            Some(existing) if matches!((&existing.item.node, &entry.item.node), (Node::List(_), Node::List(_))) => {
                existing.item = merge_by_name(&existing.item, &entry.item)
            }
            // `true` only turns the limits on, and must not reset them.
            Some(existing) if entry.key == "service_limits" && matches!(entry.item.node, Node::Flag(true)) => {
                existing.item = if existing.item.entries().is_empty() { &entry.item } else { &existing.item }.clone()
            }
            Some(existing) => existing.item = merge_files(&existing.item, &entry.item),
        }
    }
    Item { line: first.line, node: Node::Table(entries) }
}

/// Returns each downtime limit that `later` replaces with another value: its key, its old and its new value.
pub(crate) fn replaced_service_limits<'i>(earlier: &'i Item, later: &'i Item) -> Vec<(String, [&'i Item; 2])> {
    fn collect<'i>(path: String, [old, new]: [&'i Item; 2], found: &mut Vec<(String, [&'i Item; 2])>) {
        match (&old.node, &new.node) {
            (Node::Text(before), Node::Text(after)) if before != after => found.push((path, [old, new])),
            (Node::Table(_), Node::Flag(false)) => found.push((path, [old, new])),
            _ => {
                let shared = new.entries().iter().filter(|entry| entry.key != "accepted");
                for (entry, old) in shared.filter_map(|entry| Some((entry, old.get(&entry.key)?))) {
                    collect(format!("{path}.{}", entry.key), [old, &entry.item], found);
                }
            }
        }
    }
    let mut found = Vec::new();
    if let (Some(old), Some(new)) = (earlier.get("service_limits"), later.get("service_limits")) {
        collect("service_limits".to_owned(), [old, new], &mut found);
    }
    found
}

/// Resolves a scenario's CSV paths relative to `folder`. If the `cluster` key holds the path of an eksctl file, removes
/// that key and returns the resolved path.
pub(crate) fn resolve_paths_and_take_eksctl_path(scenario: &mut Item, folder: &Path) -> Option<PathBuf> {
    for item in paths_mut(scenario) {
        if let Node::Text(path) = &mut item.node {
            *path = folder.join(&*path).to_string_lossy().into_owned();
        }
    }
    let eksctl_path = PathBuf::from(scenario.text("cluster")?);
    scenario.remove("cluster");
    Some(eksctl_path)
}

/// Returns every value of a file that names another file if it is a text.
pub(crate) fn paths_mut(tables: &mut Item) -> Vec<&mut Item> {
    let mut paths = Vec::new();
    for entry in tables.entries_mut() {
        match entry.key.as_str() {
            "cluster" => paths.push(&mut entry.item),
            "workload" => paths.extend(entry.item.get_mut("pods")),
            "traffic" => {
                if let Node::List(sources) = &mut entry.item.node {
                    paths.extend(sources.iter_mut().filter_map(|source| source.get_mut("file")));
                }
            }
            _ => {}
        }
    }
    paths
}

/// Makes way for an eksctl file. A `cluster` that a dump shows becomes `observed_cluster`. One that is only stated is
/// removed, and its line is returned.
pub(crate) fn set_cluster_aside(tables: &mut Item, is_from_aws: bool) -> Option<Line> {
    let cluster = tables.entry("cluster")?.clone();
    tables.remove("cluster");
    if !is_from_aws && tables.get("observed_nodes").is_none() {
        return Some(cluster.line);
    }
    tables.set("observed_cluster", cluster.item);
    None
}
