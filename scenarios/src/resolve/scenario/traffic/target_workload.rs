//! Makes `--traffic NAME=RATE` work with any built-in scenario.
//!
//! A scenario's `target` key names the workload under test. That workload is replaced by the one that the user names.
//! If the user names none, the main entry point in the user's files is used. If the named workload does not exist, a
//! small placeholder Deployment is added.

use super::{note_assumption, tables};
use crate::known::library::ADD_ON_NAMESPACES;
use crate::resolve::scenario::workload;
use crate::tables::fields::Fields;
use crate::tables::set_overrides::{KeyOverride, has_entry_name};
use crate::tables::tree::{Item, Node};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::PlannedWorkload;
use sim_eks::quantity::Resources;
use std::cmp::Reverse;

/// The number of replicas of the placeholder Deployment: one for each of three zones.
const PLACEHOLDER_REPLICAS: u32 = 3;
/// The resource requests of a placeholder pod. They equal the defaults of the scenario format.
const PLACEHOLDER_REQUESTS: Resources = Resources { milli_cpu: 100, memory_mib: 128 };

/// Adds a placeholder Deployment for each `traffic` entry whose name matches no Deployment, Service, load balancer or
/// route.
pub(crate) fn add_placeholder_deployments(
    file: &Fields,
    deployments: &mut Vec<PlannedWorkload>,
    notes: &mut Vec<Diagnostic>,
) {
    let unaddressed = tables(file, "traffic").iter().filter(|fields| !fields.has("to"));
    for name in unaddressed.filter_map(|fields| fields.text("name")) {
        let mut others = ["services", "load_balancers", "routes"].into_iter().flat_map(|list| tables(file, list));
        let is_alias = others.any(|it| {
            it.text("name") == Some(name)
                && ["deployment", "service", "selector", "backends"].iter().any(|key| it.has(key))
        });
        if !is_alias && !name.contains('/') && deployments.iter().all(|known| known.name != *name) {
            deployments.push(PlannedWorkload {
                name: name.clone(),
                ..workload::generated_deployment(0, PLACEHOLDER_REPLICAS, PLACEHOLDER_REQUESTS)
            });
            note_assumption(
                notes,
                "deployments",
                format!("{name} with {PLACEHOLDER_REPLICAS} replicas, to receive the traffic of that name"),
            );
        }
    }
}

/// The scenario lists in which an entry's `name` is the name of a traffic source.
const LISTS_NAMED_AFTER_TRAFFIC: [&str; 3] = ["traffic", "load_balancers", "routes"];
/// The scenario lists in which an entry's `name` is the name of a workload.
const LISTS_NAMED_AFTER_WORKLOAD: [&str; 3] = ["deployments", "services", "mesh_policies"];
/// The keys that refer to a workload.
const WORKLOAD_REFERENCE_KEYS: [&str; 5] = ["deployment", "service", "from", "to", "run_on_fargate"];

/// The name of a scenario's `target` workload, and the user's names that replace it.
struct TargetRenaming<'a> {
    old_name: String,
    new_traffic_name: &'a str,
    new_deployment_name: &'a str,
    /// The name by which other scenario entries refer to the Deployment. For an imported Deployment, this is
    /// `namespace/name`.
    new_deployment_reference: String,
}

/// Replaces a scenario's `target` workload with the first workload that the user sends traffic to. The scenario's
/// faults, changes and variants are updated too. If the user's files have workloads but no traffic,
/// [`choose_main_workload`] picks the workload, and a warning names it. `--set target=NAME` takes precedence.
///
/// Returns the name by which the scenario now refers to the workload, or `None` if nothing was replaced.
pub(crate) fn replace_target_workload(
    scenario: &mut Item,
    imported: Option<&Item>,
    sets: &[KeyOverride],
    notes: &mut Vec<Diagnostic>,
) -> Option<String> {
    let old = scenario.text("target")?;
    let from_files = imported.and_then(|imported| imported.list("traffic")).unwrap_or_default();
    let from_sets = sets.iter().filter(|set| set.segments.len() > 2 && set.segments[0] == "traffic");
    let from_sets = from_sets.map(|set| set.segments[1].as_str()).filter(|name| name.parse::<usize>().is_err());
    let names: Vec<&str> = from_sets.chain(from_files.iter().filter_map(|item| item.text("name"))).collect();
    let named = names.iter().find(|name| **name == old).or(names.first()).map(|name| (*name).to_owned());
    let has_traffic = scenario.get("traffic").is_some();
    // Without traffic, only the faults and changes refer to the target. Setting their `deployment` key therefore
    // selects the target too.
    let sets_target = |set: &&KeyOverride| match &set.segments[..] {
        [key] => key == "target",
        [list, _, key] => !has_traffic && ["faults", "changes"].contains(&list.as_str()) && key == "deployment",
        _ => false,
    };
    let named = sets.iter().rfind(sets_target).map(|set| set.value.clone()).or(named);
    let traffic = &named.or_else(|| choose_main_workload(imported?, old))?;
    if has_traffic && !names.contains(&traffic.as_str()) {
        let mut warning = target_choice_warning(scenario, old, traffic);
        if sets.iter().any(|set| matches!(&set.segments[..], [list, _, key] if list == "traffic" && key == "rate")) {
            warning.kind = DiagnosticKind::RunSetup;
        }
        notes.push(warning);
    }
    let traffic = traffic.as_str();
    let (deployment, reference) = match imported.filter(|imported| imported.get("deployments").is_some()) {
        Some(imported) => {
            let found = deployment_receiving_traffic(imported, traffic)?;
            let name = found.text("name").filter(|name| !name.is_empty())?;
            (name, format!("{}/{name}", found.text("namespace").unwrap_or("default")))
        }
        None if deployment_receiving_traffic(scenario, traffic).is_some() => return None,
        None => (traffic, traffic.to_owned()),
    };
    let renaming = TargetRenaming {
        old_name: old.to_owned(),
        new_traffic_name: traffic,
        new_deployment_name: deployment,
        new_deployment_reference: reference,
    };
    rename_target_workload(scenario, "", &renaming);
    if imported
        .and_then(|imported| imported.list("routes"))
        .is_some_and(|all| all.iter().any(|it| has_entry_name(it, traffic)))
    {
        remove_route(scenario, traffic);
    }
    Some(renaming.new_deployment_reference)
}

/// Chooses which workload in the user's files receives the traffic. This is `target` if it exists, and otherwise the
/// application with the most replicas. Applications behind a route or load balancer are considered first, then
/// applications behind a Service, then all others.
fn choose_main_workload(imported: &Item, target: &str) -> Option<String> {
    if deployment_receiving_traffic(imported, target).is_some() {
        return Some(target.to_owned());
    }
    let items = |list: &str| imported.list(list).unwrap_or_default().iter();
    let is_application = |workload: &Item| {
        let mut proxies = items("proxies").filter_map(|proxy| proxy.text("deployment").or(proxy.text("name")));
        !ADD_ON_NAMESPACES.contains(&workload.text("namespace").unwrap_or("default"))
            && !proxies.any(|name| has_entry_name(workload, name))
            && workload.get("one_per_node").is_none()
            && count_or_one(workload, "replicas") > 0
    };
    let largest = |lists: &[&str]| {
        let names =
            lists.iter().flat_map(|list| items(list).filter_map(move |item| unambiguous_name(item, items(list))));
        let ranked = names.filter_map(|name| {
            let workload = deployment_receiving_traffic(imported, &name).filter(|workload| is_application(workload))?;
            let is_stateful = workload.text("kind") == Some("StatefulSet");
            Some((is_stateful, Reverse(count_or_one(workload, "replicas")), name))
        });
        ranked.min().map(|(.., name)| name)
    };
    largest(&["routes", "load_balancers"]).or_else(|| largest(&["services"])).or_else(|| largest(&["deployments"]))
}

/// Returns the name of a list entry. The name is `namespace/name` if another entry of the list has the same name.
fn unambiguous_name<'i>(item: &Item, list: impl Iterator<Item = &'i Item>) -> Option<String> {
    let name = item.text("name")?;
    Some(match list.filter(|other| other.text("name") == Some(name)).count() {
        1 => name.to_owned(),
        _ => format!("{}/{name}", item.text("namespace").unwrap_or("default")),
    })
}

fn target_choice_warning(scenario: &Item, target: &str, chosen: &str) -> Diagnostic {
    let traffic = scenario.list("traffic").unwrap_or_default().iter().find(|table| has_entry_name(table, target));
    let rate =
        traffic.and_then(|table| table.text("rate")).map_or(String::new(), |rate| format!(", at an assumed {rate}"));
    let text = format!("only {chosen} is tested{rate}. Choose the workload and its real rate with --traffic NAME=RATE");
    Diagnostic::new(DiagnosticKind::AssumedRate, "", "traffic", text)
}

/// Removes the scenario's route called `name`. The scenario's variants then modify the user's route of that name
/// instead.
fn remove_route(scenario: &mut Item, name: &str) {
    let Node::Table(entries) = &mut scenario.node else { return };
    for entry in entries.iter_mut().filter(|entry| entry.key == "routes") {
        if let Node::List(routes) = &mut entry.item.node {
            routes.retain(|route| !has_entry_name(route, name));
        }
    }
}

/// Returns the largest Deployment that receives the traffic called `name`. The lookup follows any load balancer, route
/// and Service in between.
pub(crate) fn deployment_receiving_traffic<'i>(tables: &'i Item, name: &str) -> Option<&'i Item> {
    let named = |list: &str, name: &str| tables.list(list)?.iter().find(|item| has_entry_name(item, name));
    let mut name = name;
    name = named("traffic", name).and_then(|traffic| traffic.text("to")).unwrap_or(name);
    if let Some(balancer) = named("load_balancers", name) {
        name = balancer.text("service").unwrap_or(name);
    } else if let Some(route) = named("routes", name).filter(|_| named("services", name).is_none()) {
        let backends = route.list("backends").unwrap_or_default().iter();
        let backend = backends.min_by_key(|backend| Reverse(count_or_one(backend, "weight"))).unwrap_or(route);
        if let Some(deployment) = backend.text("deployment") {
            return named("deployments", deployment);
        }
        name = backend.text("service").unwrap_or(name);
    }
    match named("services", name) {
        Some(service) if service.get("selector").is_some() => {
            largest_selected_deployment(service, tables.list("deployments")?)
        }
        service => named("deployments", service.and_then(|service| service.text("deployment")).unwrap_or(name)),
    }
}

/// Reads a count that defaults to 1.
fn count_or_one(table: &Item, key: &str) -> u64 {
    match table.get(key).map(|item| &item.node) {
        Some(Node::Integer(count)) => count.parse().unwrap_or(1),
        _ => 1,
    }
}

fn largest_selected_deployment<'i>(service: &Item, deployments: &'i [Item]) -> Option<&'i Item> {
    let namespace = service.text("namespace").unwrap_or("default");
    let selector = service.get("selector")?;
    let is_selected = |deployment: &&Item| {
        let label = |key: &str| deployment.get("labels")?.text(key);
        deployment.text("namespace").unwrap_or("default") == namespace
            && selector.entries().iter().all(|entry| label(&entry.key) == selector.text(&entry.key))
    };
    deployments
        .iter()
        .filter(is_selected)
        .min_by_key(|each| (Reverse(count_or_one(each, "replicas")), each.text("name")))
}

/// Renames the target workload wherever `item` refers to it. `list` is the key that holds `item`, such as `routes`.
/// Unrelated strings that equal the old name, such as label values, are kept.
fn rename_target_workload(item: &mut Item, list: &str, names: &TargetRenaming<'_>) {
    let entries = match &mut item.node {
        Node::Table(entries) => entries,
        Node::List(items) => return items.iter_mut().for_each(|item| rename_target_workload(item, list, names)),
        _ => return,
    };
    for entry in entries {
        let new = match entry.key.as_str() {
            "name" if LISTS_NAMED_AFTER_TRAFFIC.contains(&list) => Some(names.new_traffic_name),
            "name" if LISTS_NAMED_AFTER_WORKLOAD.contains(&list) => Some(names.new_deployment_name),
            key if WORKLOAD_REFERENCE_KEYS.contains(&key) => Some(names.new_deployment_reference.as_str()),
            _ => None,
        };
        match (&mut entry.item.node, new) {
            (Node::Text(text), Some(new)) if *text == names.old_name => new.clone_into(text),
            _ => rename_target_workload(&mut entry.item, &entry.key, names),
        }
    }
}
