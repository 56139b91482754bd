//! Merges the user's files (`-f`) with a scenario that has no examples. Both state facts, so neither replaces the other.
//!
//! Lists are merged by name and tables by key. Where both state a value, the scenario's applies, as that of `--set` would.
//! Only a whole cluster and generated pods give way, because they stand in for the real ones.

use super::fields::Errors;
use super::set_overrides::has_entry_name;
use super::table_builder::is_same_value;
use super::tree::{Item, Line, Node};
use super::user_input::{
    GENERATING_KEYS, TABLES_WITH_SCENARIO_PRECEDENCE, WORKLOAD_LISTS, merge_clients, merge_service_limits,
    without_generated_pods,
};
use super::variant_lists::merge_tables_by_name;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_kernel::CompactSort;

/// Returns the scenario with the user's tables.
pub(crate) fn merge(scenario: &Item, user: &Item) -> Item {
    let mut merged = scenario.clone();
    for entry in user.entries() {
        let (key, own) = (entry.key.as_str(), &entry.item);
        let item = match scenario.get(key) {
            None => own.clone(),
            Some(_) if key == "cluster" && has_whole_cluster(scenario) => own.clone(),
            Some(stated) if key == "service_limits" => merge_service_limits(stated, own),
            Some(stated) => merge_value(key, stated, own),
        };
        merged.set(key, item);
    }
    if has_listed_pods(scenario, user) {
        if let Some(workload) = merged.get_mut("workload") {
            *workload = without_generated_pods(workload);
        }
        if merged.get("deployments").is_none() {
            // Without the key, a default workload would be generated.
            merged.set_node("deployments", Node::List(Vec::new()));
        }
    }
    merged
}

fn merge_value(key: &str, stated: &Item, own: &Item) -> Item {
    let (Node::List(stated_items), Node::List(own_items)) = (&stated.node, &own.node) else {
        return own.overridden_by(stated);
    };
    // An entry without a name cannot be matched, but the same one in both files is one entry.
    let is_repeated =
        |item: &&Item| item.get("name").is_none() && stated_items.iter().any(|it| is_same_value(&it.node, &item.node));
    let own_items = &Vec::from_iter(own_items.iter().filter(|it| !is_repeated(it)).cloned());
    let mut items = match key {
        "clients" => merge_clients(own, stated).items().to_vec(),
        _ => merge_tables_by_name(own_items, stated_items),
    };
    // `--set traffic.0.rate` means the scenario's first entry. Workloads keep their order, which gives pods their draws.
    if !WORKLOAD_LISTS.contains(&key) {
        items.compact_sort_by_key(|item| {
            let line = item.get("name").unwrap_or(item).line;
            if line.file == 0 && line.number > 0 { line.number } else { u32::MAX }
        });
    }
    Item { line: stated.line, node: Node::List(items) }
}

/// Whether the scenario's `cluster` has nodes, and is not just a few settings for another one.
fn has_whole_cluster(scenario: &Item) -> bool {
    let has_nodes = |cluster: &Item| ["node_groups", "fargate_profiles"].iter().any(|key| cluster.get(key).is_some());
    scenario.text("cluster").is_some()
        || scenario.get("cluster").is_some_and(has_nodes)
        || scenario.get("node_pools").is_some()
}

/// Whether one side lists workloads, which the generated pods of the other side cannot join.
fn has_listed_pods(scenario: &Item, user: &Item) -> bool {
    WORKLOAD_LISTS.iter().any(|key| user.get(key).is_some())
        || scenario.get("deployments").is_some() && user.get("workload").is_some()
}

/// Names each stated value that [`merge`] does not use, and refuses the settings of a cluster that cannot be merged.
/// `has_eksctl_file` says whether the user's cluster is such a file, which is not among the tables.
pub(crate) fn report_conflicts(
    [scenario, user]: [&Item; 2],
    has_eksctl_file: bool,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) {
    let mut warn = |errors: &Errors, line: Line, field: &str, text: &str| {
        notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, errors.format_position(line), field, text));
    };
    if let Some(cluster) = scenario.entry("cluster").filter(|_| has_eksctl_file || user.get("cluster").is_some()) {
        if has_whole_cluster(scenario) {
            warn(errors, cluster.line, "cluster", "not used, because the cluster of your other files replaces it");
        } else if has_eksctl_file {
            let problem =
                "cannot be merged with an eksctl file; state these settings there, or with --set cluster.KEY=VALUE";
            errors.add(cluster.line, "cluster", problem);
        }
    }
    for workload in [scenario, user].iter().filter_map(|tables| tables.entry("workload")) {
        if has_listed_pods(scenario, user) && GENERATING_KEYS.iter().any(|key| workload.item.get(key).is_some()) {
            warn(errors, workload.line, "workload", "no pods are generated, because another file lists the workloads");
        }
    }
    let mut overridden = Vec::new();
    for entry in scenario.entries() {
        let key = entry.key.as_str();
        let is_meant = TABLES_WITH_SCENARIO_PRECEDENCE.contains(&key) || ["cluster", "service_limits"].contains(&key);
        if let Some(own) = user.get(key).filter(|_| !is_meant) {
            collect_overridden(key.to_owned(), [&entry.item, own], &mut overridden);
        }
    }
    if let Some((_, line)) = overridden.first() {
        let field = short_list(overridden.iter().map(|(path, _)| path), 3, ListStyle::And);
        warn(errors, *line, &field, "the scenario overrides what your other files state");
    }
}

/// Collects the path and the line of each value of the scenario that differs from the user's.
/// Names the workloads of a scenario with examples whose stated values give way to a workload of the same name.
pub(crate) fn report_replaced_workloads([scenario, user]: [&Item; 2], notes: &mut Vec<Diagnostic>, errors: &Errors) {
    let [stated, own] = [scenario, user].map(|it| it.get("deployments").map_or(&[][..], Item::items));
    for item in stated {
        if let Some(name) = item.text("name").filter(|name| own.iter().any(|it| it.text("name") == Some(name))) {
            let text = format!(
                "not used, because your workload replaces it. Change that with --set deployments.{name}.KEY=VALUE"
            );
            let (place, field) = (errors.format_position(item.line), format!("deployments.{name}"));
            notes.push(Diagnostic::new(DiagnosticKind::IgnoredInput, place, field, text));
        }
    }
}

fn collect_overridden(path: String, [stated, own]: [&Item; 2], found: &mut Vec<(String, Line)>) {
    match (&stated.node, &own.node) {
        (Node::Table(entries), Node::Table(_)) => {
            for entry in entries.iter().filter(|entry| entry.key != "name") {
                if let Some(own) = own.get(&entry.key) {
                    collect_overridden(format!("{path}.{}", entry.key), [&entry.item, own], found);
                }
            }
        }
        (Node::List(items), Node::List(own_items)) => {
            for item in items {
                let Some(name) = item.text("name") else { continue };
                let full_name = item.text("namespace").map_or(name.to_owned(), |it| format!("{it}/{name}"));
                if let Some(own) = own_items.iter().find(|it| has_entry_name(it, &full_name)) {
                    collect_overridden(format!("{path}.{name}"), [item, own], found);
                }
            }
        }
        (stated_value, own_value) if stated_value != own_value => found.push((path, stated.line)),
        _ => {}
    }
}
