//! Imports the mutating and validating webhooks that intercept simulated API writes.
//!
//! A webhook's `rules` are matched as in Kubernetes:
//! staging/src/k8s.io/apiserver/pkg/admission/plugin/webhook/predicates/rules.
//!
//! # What webhooks intercept
//!
//! Each webhook in a MutatingWebhookConfiguration or ValidatingWebhookConfiguration becomes a `[[webhooks]]` entry,
//! which the `webhook.down` and `webhook.slow` faults can target. If the run creates the cluster, a webhook takes
//! effect when its first pod is serving.
//!
//! An unavailable webhook with `failurePolicy: Fail` rejects a release that writes an object that it intercepts, and
//! the release is not retried. A release is assumed to write its Deployment or StatefulSet, the Services that select
//! its pods, their Ingresses and HTTPRoutes, and the ConfigMaps and Secrets of its namespace, as far as they are in the
//! input. Helm and Argo CD usually do, because the labels of those objects have the version.
//!
//! Namespace and object selectors apply. A webhook that uses a URL, or whose workload is not in the input, is always
//! available. With the policy `Fail`, `matchConditions` and other rules for pods, nodes, Leases, ReplicaSets or
//! EndpointSlices cause a warning. Rules only for other resources are ignored.

use super::super::autoscaling::read_integer_in_range;
use super::super::namespaces::Namespaces;
use super::super::registry::{Workload, WorkloadKey, WorkloadRegistry};
use super::super::selectors::{Labels, Selector};
use super::{
    BufferedDiagnostics, Diagnostics, FieldCursor, Line, NamespacedName, Table, TrafficImporter, is_valid_name,
    reserve_unique_name,
};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

/// The maximum number of webhooks in a scenario.
const WEBHOOKS_MAX: usize = 100;

/// An API write: its operation, API group, resource (with any subresource), and whether the resource is namespaced.
type ApiWrite = (&'static str, &'static str, &'static str, bool);

const POD_CREATION: ApiWrite = ("CREATE", "", "pods", true);

/// The API writes, other than pod creation, that a cluster needs to recover from a failure.
const RECOVERY_WRITES: [ApiWrite; 11] = [
    ("UPDATE", "coordination.k8s.io", "leases", true),
    ("CREATE", "", "nodes", false),
    ("UPDATE", "", "nodes", false),
    ("UPDATE", "", "nodes/status", false),
    ("CREATE", "", "pods/binding", true),
    ("CREATE", "", "pods/eviction", true),
    ("UPDATE", "", "pods/status", true),
    ("DELETE", "", "pods", true),
    ("CREATE", "apps", "replicasets", true),
    ("UPDATE", "apps", "deployments", true),
    ("UPDATE", "discovery.k8s.io", "endpointslices", true),
];

/// The API writes with which a release is applied.
const RELEASE_WRITES: [ApiWrite; 8] = [
    ("UPDATE", "apps", "deployments", true),
    ("UPDATE", "apps", "statefulsets", true),
    ("UPDATE", "apps", "daemonsets", true),
    ("UPDATE", "", "services", true),
    ("UPDATE", "", "configmaps", true),
    ("UPDATE", "", "secrets", true),
    ("UPDATE", "networking.k8s.io", "ingresses", true),
    ("UPDATE", "gateway.networking.k8s.io", "httproutes", true),
];

/// One webhook of a MutatingWebhookConfiguration or ValidatingWebhookConfiguration.
#[derive(Debug)]
pub(super) struct Webhook {
    line: Line,
    /// The display name of the webhook configuration.
    configuration_name: String,
    name: String,
    /// The Service that the API server calls, and the Service's port. `None` if the webhook is called by URL.
    service: Option<(NamespacedName, u64)>,
    timeout_seconds: u64,
    fails_closed: bool,
    intercepts_pod_creation: bool,
    /// The resource names of the [`RECOVERY_WRITES`] that this webhook intercepts, such as `leases`.
    intercepted_recovery_writes: Vec<&'static str>,
    /// Likewise for the [`RELEASE_WRITES`].
    intercepted_release_writes: Vec<&'static str>,
    namespace_selector: Selector,
    object_selector: Selector,
    has_match_conditions: bool,
}

/// Reads the webhooks of a MutatingWebhookConfiguration or ValidatingWebhookConfiguration. Skips each webhook that
/// intercepts neither pod creation nor any of the [`RECOVERY_WRITES`] and [`RELEASE_WRITES`].
pub(super) fn read(kind: &str, name: &str, object: FieldCursor<'_>) -> Vec<Webhook> {
    // The default failure policy and timeout differ between v1beta1 and v1.
    let is_beta = object.text("apiVersion").is_some_and(|version| version.ends_with("v1beta1"));
    let (default_policy, default_timeout) = if is_beta { ("Ignore", 30) } else { ("Fail", 10) };
    let mut webhooks = Vec::new();
    for webhook in object.items("webhooks") {
        let intercepts = |write: &ApiWrite| webhook.items("rules").any(|rule| rule_matches(rule, *write));
        let resources_of = |writes: &[ApiWrite]| writes.iter().filter(|it| intercepts(it)).map(|it| it.2).collect();
        let selector = |field: &str| webhook.get(field).map(Selector::read).unwrap_or_default();
        let read = Webhook {
            line: webhook.line(),
            configuration_name: format!("{kind} {name}"),
            name: webhook.text("name").filter(|name| is_valid_name(name)).unwrap_or("webhook").to_owned(),
            service: webhook.at("clientConfig.service").and_then(read_service_reference),
            timeout_seconds: read_integer_in_range(webhook, "timeoutSeconds", 1, 30).unwrap_or(default_timeout),
            fails_closed: webhook.one_of("failurePolicy", &["Fail", "Ignore"]).unwrap_or(default_policy) == "Fail",
            intercepts_pod_creation: intercepts(&POD_CREATION),
            intercepted_recovery_writes: resources_of(&RECOVERY_WRITES),
            intercepted_release_writes: resources_of(&RELEASE_WRITES),
            namespace_selector: selector("namespaceSelector"),
            object_selector: selector("objectSelector"),
            has_match_conditions: webhook.items("matchConditions").next().is_some(),
        };
        webhook.mark_all_read(); // the other fields only configure how the webhook is called
        if read.intercepts_pod_creation
            || read.intercepted_recovery_writes.len() + read.intercepted_release_writes.len() > 0
        {
            webhooks.push(read);
        }
    }
    webhooks
}

fn read_service_reference(service: FieldCursor<'_>) -> Option<(NamespacedName, u64)> {
    let name = (service.text("namespace")?.to_owned(), service.text("name")?.to_owned());
    Some((name, read_integer_in_range(service, "port", 1, 65_535).unwrap_or(443)))
}

fn rule_matches(rule: FieldCursor<'_>, (operation, group, resource, is_namespaced): ApiWrite) -> bool {
    let listed = |field: &str| rule.items(field).filter_map(|item| item.text(""));
    let covers = |pattern: &str, value: &str| pattern == "*" || pattern == value;
    let has = |field: &str, value: &str| listed(field).any(|pattern| covers(pattern, value));
    let (name, subresource) = resource.split_once('/').unwrap_or((resource, ""));
    let has_resource = listed("resources").any(|pattern| {
        let (name_pattern, subresource_pattern) = pattern.split_once('/').unwrap_or((pattern, ""));
        covers(name_pattern, name) && covers(subresource_pattern, subresource)
    });
    let scope = rule.one_of("scope", &["*", "Namespaced", "Cluster"]).unwrap_or("*");
    let in_scope = covers(scope, if is_namespaced { "Namespaced" } else { "Cluster" });
    has("operations", operation) && has("apiGroups", group) && has("apiVersions", "v1") && has_resource && in_scope
}

impl TrafficImporter {
    /// Writes the scenario's `webhooks` list. Call this method only after all workloads are imported.
    pub fn write_webhooks(&self, registry: &WorkloadRegistry, scenario: &mut Table, diagnostics: &mut Diagnostics) {
        let (mut tables, mut taken) = (Vec::new(), SortedSet::new());
        for webhook in self.webhooks.values().flatten() {
            let mut buffered = BufferedDiagnostics::new(&webhook.configuration_name);
            if let Some(mut table) = self.webhook_table(webhook, registry, &mut buffered) {
                table.set_text("name", webhook.line, reserve_unique_name(&webhook.name, "", &mut taken));
                if tables.len() < WEBHOOKS_MAX {
                    tables.push(table.normalize_for_list("webhooks").0);
                } else {
                    buffered.warn(
                        DiagnosticKind::UnreadObject,
                        webhook.line,
                        format!("only the first {WEBHOOKS_MAX} webhooks are simulated"),
                    );
                }
            }
            buffered.flush_to(diagnostics);
        }
        self.report_unknown_namespaces(registry, diagnostics);
        if let Some(line) = tables.first().map(Table::line) {
            scenario.set_table_list("webhooks", line, tables);
        }
    }

    /// Converts a webhook to a scenario table. Returns `None` if the webhook intercepts neither the creation of a
    /// simulated pod nor a release.
    fn webhook_table(
        &self,
        webhook: &Webhook,
        registry: &WorkloadRegistry,
        buffered: &mut BufferedDiagnostics,
    ) -> Option<Table> {
        let (line, name, match_all) = (webhook.line, &webhook.name, Selector::default());
        let namespaces = self.namespaces_matching(&webhook.namespace_selector, registry);
        let is_unscoped = webhook.namespace_selector == match_all && webhook.object_selector == match_all;
        let intercepts_all = is_unscoped && webhook.intercepted_recovery_writes.len() == RECOVERY_WRITES.len();
        let matches_a_pod = |namespace: &&str| {
            // An `objectSelector` that matches pods without labels always counts as a match, because a scenario may add
            // workloads whose pods have no labels.
            webhook.object_selector.matches(&Labels::new())
                || !registry.matching_workloads(namespace, &webhook.object_selector).is_empty()
        };
        let intercepts_pods = webhook.intercepts_pod_creation && namespaces.iter().any(matches_a_pod);
        let (releases, resources) = self.intercepted_releases(webhook, &namespaces, registry);
        if webhook.fails_closed && !intercepts_all {
            self.report_blocked_writes(webhook, &resources, registry, buffered);
        }
        if !intercepts_pods && releases.is_empty() {
            return None;
        }
        if webhook.fails_closed && webhook.has_match_conditions {
            buffered.warn(
                DiagnosticKind::Assumption,
                line,
                format!("the matchConditions of {name} are not evaluated, and are assumed to be true"),
            );
        }
        let mut table = Table::new(line);
        let reviews = match (intercepts_pods, intercepts_all) {
            (false, _) => "releases",
            (true, false) => "pods",
            (true, true) => "all",
        };
        table.set_text("reviews", line, reviews);
        if !releases.is_empty() {
            table.set_text_list("releases", line, releases);
            table.set_text_list("release_resources", line, resources.iter().map(|it| (*it).to_owned()));
        }
        table.set_text("timeout", line, format!("{}s", webhook.timeout_seconds));
        table.set_text("failure_policy", line, if webhook.fails_closed { "Fail" } else { "Ignore" });
        if intercepts_pods && webhook.namespace_selector != match_all {
            table.set_text_list("namespaces", line, namespaces.into_iter().map(str::to_owned));
        }
        if intercepts_pods && webhook.object_selector != match_all {
            webhook.object_selector.write(&mut table, line);
        }
        self.write_webhook_backend(webhook, registry, &mut table, buffered);
        Some(table)
    }

    /// Returns the workloads in `namespaces` whose releases fail while the webhook's pods are down, and the resources
    /// through which it intercepts them.
    fn intercepted_releases(
        &self,
        webhook: &Webhook,
        namespaces: &[&str],
        registry: &WorkloadRegistry,
    ) -> (Vec<String>, SortedSet<&'static str>) {
        let (mut releases, mut resources) = (Vec::new(), SortedSet::new());
        let writes = &webhook.intercepted_release_writes;
        if !webhook.fails_closed || writes.is_empty() || self.backends_of(webhook, registry).is_empty() {
            return (releases, resources);
        }
        let mut by_namespace = SortedMap::new();
        for (key, workload) in registry.workloads.iter() {
            if key.kind.scenario_list_key() != "deployments" || !namespaces.contains(&key.namespace.as_str()) {
                continue;
            }
            let is_behind = |name: &String| {
                let service = self.services.get(&(key.namespace.clone(), name.clone()));
                service.is_some_and(|it| !it.selector.is_empty() && it.selector.selects(key, &workload.pod.labels))
            };
            let intercepted: &Vec<_> = by_namespace.entry(&key.namespace).or_insert_with(|| {
                let objects = self.released_objects.in_namespace(&key.namespace).iter();
                objects
                    .filter(|it| writes.contains(&it.resource) && webhook.object_selector.matches(&it.labels))
                    .collect()
            });
            let written: Vec<_> =
                intercepted.iter().filter(|it| it.is_written_by(key, is_behind)).map(|it| it.resource).collect();
            releases
                .extend((!written.is_empty()).then(|| format!("{}/{}", key.namespace, registry.name_in_scenario(key))));
            resources.extend(written);
        }
        (releases, resources)
    }

    /// Reports the writes, other than pod creation, that a webhook blocks while it is down. `simulated` are the
    /// resources through which it blocks simulated releases.
    fn report_blocked_writes(
        &self,
        webhook: &Webhook,
        simulated: &SortedSet<&'static str>,
        registry: &WorkloadRegistry,
        buffered: &mut BufferedDiagnostics,
    ) {
        let (line, name) = (webhook.line, &webhook.name);
        let mut recovery = webhook.intercepted_recovery_writes.clone();
        recovery.retain(|resource| !simulated.contains(resource));
        recovery.dedup();
        if !recovery.is_empty() {
            let resources = recovery.join(", ");
            buffered.warn(
                DiagnosticKind::BlockingWebhook,
                line,
                format!("while {name} is down, it blocks writes to {resources}, which is not simulated"),
            );
        } else if !webhook.intercepted_release_writes.is_empty() {
            let resources = webhook.intercepted_release_writes.join(", ");
            let scope = match simulated.is_empty() {
                true => "which is not simulated",
                false => "and each release is assumed to write all objects of its workload",
            };
            let text = format!("while {name} is down, it blocks releases that change {resources}, {scope}");
            // With several replicas, the webhook is hardly more fragile than the release itself.
            match self.replicas_behind(webhook, registry) {
                1 => buffered.warn(DiagnosticKind::BlockingWebhook, line, format!("{text}. It has a single replica")),
                _ => buffered.warn(DiagnosticKind::CommonWeakness, line, text),
            }
        }
    }

    /// Returns the namespaces that match `selector`. The candidates are `default`, `kube-system` and the namespaces of
    /// the imported workloads.
    fn namespaces_matching<'a>(&'a self, selector: &Selector, registry: &'a WorkloadRegistry) -> Vec<&'a str> {
        let workload_namespaces = registry.workloads.keys().map(|key| key.namespace.as_str());
        let all: SortedSet<&str> = workload_namespaces.chain(["default", "kube-system"]).collect();
        let matches = |name: &&str| {
            let mut labels = self.namespace_labels.get(*name).cloned().unwrap_or_default();
            labels.insert(Namespaces::NAME_LABEL.to_owned(), (*name).to_owned());
            selector.matches(&labels)
        };
        all.into_iter().filter(matches).collect()
    }

    /// Returns the Deployments and StatefulSets that the webhook's Service selects.
    fn backends_of(&self, webhook: &Webhook, registry: &WorkloadRegistry) -> Vec<WorkloadKey> {
        let service = webhook.service.as_ref().and_then(|(name, _)| self.services.get(name));
        let service = service.filter(|service| !service.selector.is_empty());
        let is_backend = |(key, workload): &(&WorkloadKey, &Workload)| {
            key.kind.scenario_list_key() == "deployments"
                && service.is_some_and(|service| service.selector.selects(key, &workload.pod.labels))
        };
        registry.workloads.iter().filter(is_backend).map(|(key, _)| key.clone()).collect()
    }

    fn replicas_behind(&self, webhook: &Webhook, registry: &WorkloadRegistry) -> u64 {
        self.backends_of(webhook, registry).iter().map(|key| registry.workloads[key].replicas.unwrap_or(1)).sum()
    }

    /// Finds the workload behind the webhook's Service, and writes the workload's name and target port to `table`.
    fn write_webhook_backend(
        &self,
        webhook: &Webhook,
        registry: &WorkloadRegistry,
        table: &mut Table,
        buffered: &mut BufferedDiagnostics,
    ) {
        let Some((name, port)) = &webhook.service else { return };
        let (line, service) = (webhook.line, self.services.get(name).filter(|service| !service.selector.is_empty()));
        let backends = self.backends_of(webhook, registry);
        let largest = backends.iter().rev().max_by_key(|key| registry.workloads[*key].replicas.unwrap_or(1));
        let (Some(service), Some(key)) = (service, largest) else {
            let text = format!(
                "no Deployment or StatefulSet in the input serves {}, so it is assumed to be always available",
                webhook.name
            );
            return if webhook.fails_closed {
                buffered.warn(DiagnosticKind::BlockingWebhook, line, text)
            } else {
                buffered.note_assumption(line, text)
            };
        };
        if backends.len() > 1 && webhook.fails_closed {
            buffered.warn(
                DiagnosticKind::Approximation,
                line,
                format!("several workloads serve {}, but only {} is called", webhook.name, key.name),
            );
        }
        let is_in_scope =
            self.namespaces_matching(&webhook.namespace_selector, registry).contains(&key.namespace.as_str());
        if webhook.fails_closed
            && webhook.intercepts_pod_creation
            && is_in_scope
            && webhook.object_selector.matches(&registry.workloads[key].pod.labels)
        {
            let text = format!(
                "{} intercepts its own pods, so if all of them are lost, no replacement can be created",
                webhook.name
            );
            buffered.warn(DiagnosticKind::BlockingWebhook, line, text);
        }
        table.set_text("deployment", line, format!("{}/{}", key.namespace, registry.name_in_scenario(key)));
        let named = |target: &String| registry.workloads[key].pod.containers.named_port_number(target);
        let target = service.target_ports.get(port).and_then(|target| target.parse().ok().or_else(|| named(target)));
        table.set_integer("port", line, target.filter(|target| (1..=65_535).contains(target)).unwrap_or(*port));
    }

    /// Adds a note that lists the workload namespaces whose Namespace object is not in the input. The labels of such a
    /// namespace are unknown, so a webhook's `namespaceSelector` may match differently in the real cluster.
    fn report_unknown_namespaces(&self, registry: &WorkloadRegistry, diagnostics: &mut Diagnostics) {
        let mut webhooks = self.webhooks.values().flatten();
        let depends_on_labels =
            |webhook: &&Webhook| webhook.fails_closed && webhook.namespace_selector != Selector::default();
        let Some(webhook) = webhooks.find(depends_on_labels) else { return };
        let used: SortedSet<&str> = registry.workloads.keys().map(|key| key.namespace.as_str()).collect();
        let unknown: Vec<&str> = used.into_iter().filter(|name| !self.namespace_labels.contains_key(*name)).collect();
        if !unknown.is_empty() {
            let names = short_list(unknown, 1, ListStyle::Commas);
            let mut buffered = BufferedDiagnostics::new("webhooks");
            buffered.note_assumption(
                webhook.line,
                format!("no labels are assumed for the Namespace {names}, which the input does not include"),
            );
            buffered.flush_to(diagnostics);
        }
    }
}
