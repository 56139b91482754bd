//! Removes a scenario's example cluster and workloads. Redirects the scenario's faults, changes and objectives to the
//! user's objects.

use super::{note, steps_mut};
use crate::resolve::scenario::traffic::target_workload::{deployment_receiving_traffic, replace_target_workload};
use crate::resolve::scenario::{Overrides, ScenarioSource};
use crate::tables::set_overrides::has_entry_name;
use crate::tables::tree::{Entry, Item, Node};
use sim_eks::objects::{Diagnostic, DiagnosticKind};

/// The keys that describe the example cluster, apart from `cluster` itself.
const EXAMPLE_CLUSTER_KEYS: [&str; 3] = ["network", "autoscaler", "node_pools"];
/// The lists that describe the example workloads. `load_balancers` is omitted, because a user's workload without a load
/// balancer uses the scenario's load balancer.
const EXAMPLE_WORKLOAD_KEYS: [&str; 7] =
    ["deployments", "daemon_sets", "services", "calls", "dependencies", "proxies", "routes"];
/// The keys of `[own_cluster]` that replace the scenario's keys of the same name.
const REPLACED_KEYS: [&str; 12] = [
    "title",
    "question",
    "target",
    "run_on_fargate",
    "deployments",
    "daemon_sets",
    "clients",
    "faults",
    "changes",
    "objectives",
    "parameters",
    "variants",
];
/// The prefix of an objective that applies to each of the user's dependencies.
const EVERY_DEPENDENCY_PREFIX: &str = "dependency.*.";

/// A scenario that is being adapted to the user's cluster.
#[derive(Clone)]
pub(crate) struct AdaptedScenario {
    pub scenario: Item,
    /// The `[own_cluster]` table.
    pub(super) settings: Item,
    /// The user's workload that replaces the scenario's `target`, as `namespace/name`.
    pub(super) target: Option<String>,
    /// Whether the scenario needs a backend (a workload that the target calls), but the target calls no workload.
    pub(super) lacks_backend: bool,
    /// Whether the user's files have an ingress controller or a gateway.
    pub(super) has_proxy: bool,
    /// Whether the scenario has a `target`.
    needs_target: bool,
    /// The sentences that tell the user what the scenario acts on, and what it adds.
    pub(super) subject: Vec<String>,
    pub(super) notes: Vec<Diagnostic>,
}

impl AdaptedScenario {
    /// Returns whether the scenario needs a target workload, but the user's files have no suitable one.
    pub(super) fn lacks_target(&self) -> bool {
        self.needs_target && self.target.is_none()
    }

    /// Returns whether a flag in `[own_cluster]` is true.
    pub(super) fn is_enabled(&self, key: &str) -> bool {
        self.settings.get(key).is_some_and(|item| item.node == Node::Flag(true))
    }

    /// Removes the scenario's objective on a metric that cannot have a value on the user's cluster.
    pub(super) fn remove_objective(&mut self, metric: &str) {
        if let Some(objectives) = self.scenario.get_mut("objectives") {
            objectives.remove(metric);
        }
    }
}

/// Returns the scenario without its examples. Returns `None` if the scenario runs as it is written: it is not meant to
/// be adapted, the user gave no files, or the files lack the workloads that the scenario acts on.
pub(crate) fn replace(source: &ScenarioSource, original: &Item, overrides: &Overrides<'_>) -> Option<AdaptedScenario> {
    let user = overrides.imported?.tables;
    let empty = Item { line: original.line, node: Node::Table(Vec::new()) };
    let settings = original.get("own_cluster").or(source.is_in_library().then_some(&empty))?.clone();
    let needs_target = original.get("target").or(settings.get("target")).is_some();
    if !overrides.has_workloads() && (needs_target || !overrides.replaces_cluster) {
        return None;
    }
    let mut scenario = original.clone();
    remove_examples(&mut scenario, overrides);
    if source.is_in_library() {
        // A built-in scenario's limits are meant for its example workloads. Removing the key selects the default
        // limits.
        scenario.remove("service_limits");
    }
    for entry in settings.entries().iter().filter(|entry| REPLACED_KEYS.contains(&entry.key.as_str())) {
        scenario.set(&entry.key, entry.item.clone());
    }
    let mut notes = Vec::new();
    let target = replace_target_workload(&mut scenario, Some(user), &overrides.scenario_keys, &mut notes);
    scenario.remove("target");
    let subject = Vec::from_iter(settings.text("note").map(str::to_owned));
    let has_proxy = user.list("routes").is_some_and(|routes| !routes.is_empty());
    let mut adapted =
        AdaptedScenario { scenario, settings, target, lacks_backend: false, has_proxy, needs_target, subject, notes };
    adapted.report_target();
    adapted.repeat_in_every_zone();
    adapted.prefer_user_load_balancer(user);
    adapted.replace_backend(user);
    if !overrides.scenario_keys.iter().any(|set| set.segments.last().is_some_and(|key| key == "webhook")) {
        adapted.replace_webhook(user);
    }
    expand_dependency_objectives(&mut adapted.scenario, user);
    adapted.remove_variants_of_examples(user);
    Some(adapted)
}

fn remove_examples(scenario: &mut Item, overrides: &Overrides<'_>) {
    scenario.remove("webhooks");
    if overrides.replaces_cluster {
        EXAMPLE_CLUSTER_KEYS.into_iter().for_each(|key| scenario.remove(key));
    }
    if overrides.has_workloads() {
        EXAMPLE_WORKLOAD_KEYS.into_iter().for_each(|key| scenario.remove(key));
    } else if let Some(Node::List(examples)) = scenario.get_mut("deployments").map(|item| &mut item.node) {
        // The example pods run on the user's nodes, which lack the labels of the example cluster.
        examples.iter_mut().for_each(|example| example.remove("node_selector"));
    }
}

impl AdaptedScenario {
    /// Tells the user which workload is the target. A scenario with traffic is skipped, because its warning about the
    /// request rate already names the workload.
    fn report_target(&mut self) {
        if let Some(target) = self.target.as_ref().filter(|_| self.scenario.get("traffic").is_none()) {
            self.subject.insert(0, format!("This run acts on {target}; choose another with --set target=NAME"));
        }
    }

    /// Applies `own_cluster.every_zone`, which runs the scenario once per zone. Otherwise the scenario might test only
    /// the zone that matters least to the user.
    fn repeat_in_every_zone(&mut self) {
        if !self.is_enabled("every_zone") {
            return;
        }
        let zone = steps_mut(&mut self.scenario).find_map(|step| step.text("zone").map(str::to_owned));
        let Some(zone) = zone else { return };
        for step in steps_mut(&mut self.scenario).filter(|step| step.text("zone") == Some(zone.as_str())) {
            step.set_node("zone", Node::Text("every".to_owned()));
        }
    }

    /// Removes the scenario's load balancers. They are kept only if one of them receives the target's traffic, and no
    /// load balancer or route in the user's files leads to the target.
    fn prefer_user_load_balancer(&mut self, user: &Item) {
        let traffic = self.scenario.list("traffic").and_then(<[Item]>::first).and_then(|source| source.text("name"));
        let balancers = self.scenario.list("load_balancers").unwrap_or_default();
        let receives_traffic = balancers.iter().any(|balancer| balancer.text("name") == traffic);
        let Some(target) = self.target.as_ref().filter(|_| receives_traffic) else {
            return self.scenario.remove("load_balancers");
        };
        let entries = ["load_balancers", "routes"].into_iter().flat_map(|list| user.list(list).unwrap_or_default());
        let mut served = entries.filter_map(|entry| deployment_receiving_traffic(user, entry.text("name")?));
        if served.any(|workload| has_entry_name(workload, target)) {
            self.scenario.remove("load_balancers");
        } else {
            self.subject.push(format!("No load balancer in your files leads to {target}, so one is assumed"));
        }
    }

    /// Replaces the example `backend` with the first workload that the target calls.
    fn replace_backend(&mut self, user: &Item) {
        let (Some(example), Some(target)) = (self.settings.text("backend"), &self.target) else { return };
        let workload = |name: &str| user.list("deployments")?.iter().find(|it| has_entry_name(it, name));
        let is_from_target =
            |call: &&Item| call.text("from").and_then(workload).is_some_and(|from| has_entry_name(from, target));
        let calls = user.list("calls").unwrap_or_default().iter().filter(is_from_target);
        let Some(backend) = calls.filter_map(|call| call.text("to")).find(|to| workload(to).is_some()) else {
            self.lacks_backend = true;
            return;
        };
        for step in steps_mut(&mut self.scenario).filter(|step| step.text("deployment") == Some(example)) {
            step.set_node("deployment", Node::Text(backend.to_owned()));
        }
        self.subject.push(format!("The backend is {backend}; choose another with --set faults.0.deployment=NAME"));
    }

    /// Redirects the webhook faults to one of the user's webhooks. Prefers a webhook that fails closed, because its
    /// outage does the most harm.
    fn replace_webhook(&mut self, user: &Item) {
        let webhooks =
            user.list("webhooks").unwrap_or_default().iter().filter(|it| it.text("reviews") != Some("releases"));
        let chosen = webhooks.min_by_key(|webhook| webhook.text("failure_policy") == Some("Ignore"));
        let Some(name) = chosen.and_then(|webhook| webhook.text("name")) else { return };
        for step in steps_mut(&mut self.scenario).filter(|step| step.get("webhook").is_some()) {
            step.set_node("webhook", Node::Text(name.to_owned()));
            self.subject.push(format!("This run acts on {name}; choose another with --set faults.0.webhook=NAME"));
        }
    }

    /// Removes the variants that change a removed example object. The variants in `[own_cluster]` are all kept.
    fn remove_variants_of_examples(&mut self, user: &Item) {
        let exists = |list: &str, entry: &Item| {
            let mut known = [&self.scenario, user].into_iter().flat_map(|tables| tables.list(list).unwrap_or_default());
            entry.text("name").is_some_and(|name| known.any(|other| other.text("name") == Some(name)))
        };
        let changes_example = |entry: &Entry| {
            ["cluster", "autoscaler"].contains(&entry.key.as_str())
                || entry.item.items().iter().any(|item| !exists(&entry.key, item))
        };
        let is_own = self.settings.get("variants").is_some();
        let variants = self.scenario.list("variants").unwrap_or_default().iter().cloned();
        let (kept, removed): (Vec<Item>, Vec<Item>) =
            variants.partition(|variant| is_own || !variant.entries().iter().any(changes_example));
        for name in removed.iter().filter_map(|variant| variant.text("name")) {
            let text = format!("the variant \"{name}\" is skipped, because it changes the scenario's example");
            self.notes.push(note(DiagnosticKind::AppliedDefault, "variants", &text));
        }
        ["variants", "base", "base_label"].into_iter().for_each(|key| self.scenario.remove(key));
        if !kept.is_empty() {
            self.scenario.set_node("base", Node::Text("your cluster".to_owned()));
            self.scenario.set_node("variants", Node::List(kept));
        }
    }
}

/// Replaces each objective on `dependency.*` with one objective for each of the user's dependencies.
fn expand_dependency_objectives(scenario: &mut Item, user: &Item) {
    let Some(Node::Table(objectives)) = scenario.get_mut("objectives").map(|item| &mut item.node) else { return };
    let dependencies = user.list("dependencies").unwrap_or_default();
    let expand = |objective: &Entry| match objective.key.strip_prefix(EVERY_DEPENDENCY_PREFIX) {
        Some(metric) => {
            let names = dependencies.iter().filter_map(|dependency| dependency.text("name"));
            names.map(|name| Entry { key: format!("dependency.{name}.{metric}"), ..objective.clone() }).collect()
        }
        None => vec![objective.clone()],
    };
    *objectives = objectives.iter().flat_map(expand).collect();
}
