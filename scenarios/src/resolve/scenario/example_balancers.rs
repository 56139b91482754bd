//! Decides whether a scenario keeps its load balancers with `example = true`. They give the example workloads users,
//! and must never stand in the way of the user's files or settings.

use super::Overrides;
use crate::tables::set_overrides::has_entry_name;
use crate::tables::tree::{Item, Node};
use crate::text::problem::InputErrors;
use sim_eks::Model;

const LIST: &str = "load_balancers";

/// Removes the example load balancers if the cluster or the workloads are the user's.
pub(super) fn remove_for_user_input(scenario: &mut Item, overrides: &Overrides<'_>) {
    let names_cluster_file =
        scenario.text("cluster").is_some() || overrides.scenario_keys.iter().any(|set| set.path == "cluster");
    if overrides.replaces_cluster || names_cluster_file || overrides.has_workloads() {
        remove(scenario);
    }
}

/// Builds the scenario, without its example load balancers if a setting has removed a workload behind them. Only the
/// model tells which workloads exist, because the generated ones depend on the nodes.
pub(super) fn build_with_those_that_fit(
    mut scenario: Item,
    build: impl Fn(Item) -> Result<Model, InputErrors>,
) -> Result<Model, InputErrors> {
    let backends = backends(&scenario);
    if backends.is_empty() {
        return build(scenario);
    }
    let built = build(scenario.clone());
    if built.as_ref().is_ok_and(|model| all_have_pods(&backends, model)) {
        return built;
    }
    remove(&mut scenario);
    match build(scenario) {
        Ok(model) if !all_have_pods(&backends, &model) => Ok(model),
        _ => built,
    }
}

fn all_have_pods(names: &[String], model: &Model) -> bool {
    names.iter().all(|name| {
        let mut running = model.deployments.iter().enumerate().filter(|(_, it)| it.replicas > 0);
        running.any(|(index, it)| it.name == *name || model.workload_full_name(index) == *name)
    })
}

fn is_example(balancer: &Item) -> bool {
    balancer.get("example").is_some_and(|flag| flag.node == Node::Flag(true))
}

fn backends(scenario: &Item) -> Vec<String> {
    let examples = scenario.list(LIST).unwrap_or_default().iter().filter(|it| is_example(it));
    examples.filter_map(|it| it.text("service").or(it.text("name"))).map(str::to_owned).collect()
}

/// Removes the example load balancers, and the preStop hooks that wait for them.
fn remove(scenario: &mut Item) {
    let backends = backends(scenario);
    if backends.is_empty() {
        return;
    }
    if let Some(Node::List(workloads)) = scenario.get_mut("deployments").map(|list| &mut list.node) {
        for workload in workloads.iter_mut().filter(|it| backends.iter().any(|name| has_entry_name(it, name))) {
            workload.remove("pre_stop");
        }
    }
    let Some(Node::List(balancers)) = scenario.get_mut(LIST).map(|list| &mut list.node) else { return };
    balancers.retain(|balancer| !is_example(balancer));
    if balancers.is_empty() {
        scenario.remove(LIST);
    }
}
