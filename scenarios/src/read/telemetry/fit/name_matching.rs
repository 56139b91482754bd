//! Matches the names in telemetry with workloads, Services and dependencies.
//!
//! The first rule that finds one workload applies: the exact name, a similar name, and then a name with a prefix. A
//! prefix, or a name that matches several workloads, gives a warning. A database also matches a dependency whose name
//! begins its hostname. Without manifests, every measured workload is assumed, with its measured pods and with requests
//! equal to its usage.

use super::Findings;
use super::inventory::{DEFAULT_NAMESPACE, DEPLOYMENTS, Inventory, Target, WorkloadId};
use crate::read::telemetry::metrics::NamespacedName;
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// Generic suffixes of service names, which are ignored when names are compared.
const GENERIC_SUFFIXES: [&str; 5] = ["service", "svc", "server", "deployment", "app"];
/// The length limit of a Kubernetes name, minus space for a numeric suffix.
const NAME_LENGTH_MAX: usize = 56;
/// The maximum number of unknown external hosts that each become a separate dependency. Beyond this limit, the hosts
/// with the fewest requests, such as webhook receivers, share a single dependency.
const EXTERNAL_HOSTS_MAX: usize = 100;

/// A service name from telemetry, with the details that help to match it to a workload.
pub(super) struct TelemetryName<'q> {
    pub name: &'q str,
    pub namespace: Option<&'q str>,
    /// Likely workload names, best first.
    pub workload_hints: &'q [String],
    /// Whether the service appears only in its callers' telemetry. Such a service may be outside the cluster.
    pub is_seen_only_by_callers: bool,
    /// The number of pods; 0 if unknown.
    pub pod_count: u64,
    /// The request volume, which is used to find the least busy external hosts. It may be a count or a rate, but must
    /// use the same unit in all queries passed to one [`NameMatcher::resolve_targets`] call.
    pub request_volume: f64,
}

impl<'q> TelemetryName<'q> {
    pub fn from_name(name: &'q NamespacedName, is_peer: bool) -> Self {
        TelemetryName {
            name: &name.name,
            namespace: name.namespace.as_deref(),
            workload_hints: &[],
            is_seen_only_by_callers: is_peer,
            pod_count: 0,
            request_volume: 0.0,
        }
    }

    fn candidate_names(&self) -> impl Iterator<Item = &'q str> {
        self.workload_hints.iter().map(String::as_str).chain([self.name])
    }
}

pub(super) struct NameMatcher {
    /// Maps the name of a workload in the `default` namespace to the namespace in which telemetry shows it. The two
    /// often differ, because manifests tend to omit the namespace.
    measured_namespaces: SortedMap<String, String>,
    /// Maps a workload to the index of its Service, if that Service selects several versions of one application, such
    /// as stable and canary.
    multi_version_service_by_workload: SortedMap<WorkloadId, usize>,
}

impl NameMatcher {
    /// Creates a matcher. `measured` has the namespace and name of every workload and service in the telemetry.
    pub fn new(measured: &SortedSet<(&str, &str)>, inventory: &Inventory, findings: &mut Findings) -> Self {
        let (mut counts, mut namespaces) = (SortedMap::<&str, usize>::new(), SortedMap::<&str, Vec<&str>>::new());
        for &(namespace, name) in measured {
            let is_in = |expected: &str| {
                inventory.workloads_named(name).iter().any(|it| inventory.workloads[*it].namespace == expected)
            };
            if is_in(DEFAULT_NAMESPACE) && (namespace == DEFAULT_NAMESPACE || !is_in(namespace)) {
                *counts.entry(namespace).or_default() += 1;
                namespaces.entry(name).or_default().push(namespace);
            }
        }
        let mut installed_in = SortedMap::new();
        for (name, mut all) in namespaces {
            all.compact_sort_by_key(|namespace| {
                (*namespace != DEFAULT_NAMESPACE, std::cmp::Reverse(counts[namespace]))
            });
            if all.len() > 1 && all[0] != DEFAULT_NAMESPACE {
                findings.ambiguous_names.insert(format!(
                    "{name} (measured in {}; {} is used)",
                    all.join(" and "),
                    all[0]
                ));
            }
            installed_in.insert(name.to_owned(), all[0].to_owned());
        }
        let mut versions = SortedMap::new();
        for (index, service) in inventory.services.iter().enumerate().filter(|(_, it)| it.selected_workloads.len() > 1)
        {
            let names = || service.selected_workloads.iter().map(|member| &inventory.workloads[*member].name);
            let are_versions =
                names().all(|name| name.starts_with(&service.name)) || names().any(|it| *it == service.name);
            if are_versions && service.selected_workloads.iter().all(|member| !versions.contains_key(member)) {
                versions.extend(service.selected_workloads.iter().map(|member| (*member, index)));
            }
        }
        NameMatcher { measured_namespaces: installed_in, multi_version_service_by_workload: versions }
    }

    /// Returns the workload, of any kind, that matches a measured name.
    pub fn find_workload(
        &self,
        name: &NamespacedName,
        inventory: &Inventory,
        findings: &mut Findings,
    ) -> Option<WorkloadId> {
        let query = TelemetryName::from_name(name, false);
        let all = inventory.workloads_named(&name.name).iter().filter(|index| !inventory.workloads[**index].is_dropped);
        let all: Vec<(&str, WorkloadId)> = all.map(|index| (&*inventory.workloads[*index].namespace, *index)).collect();
        // Scenarios do not store the namespace of a DaemonSet, so a DaemonSet is matched by name alone.
        let is_daemon =
            |(_, index): &&(&str, WorkloadId)| inventory.workloads[*index].list_key == super::inventory::DAEMON_SETS;
        let others: Vec<(&str, WorkloadId)> = all.iter().filter(|it| !is_daemon(it)).copied().collect();
        self.select_by_namespace(&query, &name.name, &others, findings)
            .or_else(|| all.iter().find(is_daemon).map(|it| it.1))
    }

    /// Resolves each service name from one telemetry source to a workload, Service or dependency. A name without a
    /// match is added to the inventory as a new workload or dependency.
    pub fn resolve_targets(
        &mut self,
        queries: &[TelemetryName<'_>],
        inventory: &mut Inventory,
        findings: &mut Findings,
    ) -> Vec<Target> {
        let mut found: Vec<Option<Target>> =
            queries.iter().map(|it| self.find_exact_match(it, inventory, findings)).collect();
        let mut taken: SortedSet<WorkloadId> =
            found.iter().flatten().flat_map(|it| inventory.workloads_of(*it)).collect();
        let keys: Vec<Vec<String>> =
            inventory.workloads.iter().map(|workload| normalized_name_forms(&workload.name)).collect();
        for (query, found) in queries.iter().zip(&mut found).filter(|(_, found)| found.is_none()) {
            *found = self.find_similar_workload(query, &keys, &taken, inventory, findings).map(Target::Workload);
            taken.extend(found.iter().flat_map(|target| inventory.workloads_of(*target)));
        }
        merge_least_busy_external_hosts(queries, &mut found, inventory);
        let found = queries
            .iter()
            .zip(found)
            .map(|(query, found)| found.unwrap_or_else(|| add_unmatched_target(query, inventory)));
        let found: Vec<Target> = found.collect();
        for &target in &found {
            if let Target::Service(index) = target
                && inventory.services[index]
                    .selected_workloads
                    .iter()
                    .all(|member| !self.multi_version_service_by_workload.contains_key(member))
            {
                self.multi_version_service_by_workload
                    .extend(inventory.services[index].selected_workloads.iter().map(|member| (*member, index)));
            }
        }
        found.into_iter().map(|target| self.multi_version_service_or_target(target, inventory)).collect()
    }

    /// If the target is one of several versions of an application, such as stable and canary, returns the Service that
    /// selects all versions. Otherwise returns the target's workload or dependency.
    pub fn multi_version_service_or_target(&self, target: Target, inventory: &Inventory) -> Target {
        let members = inventory.workloads_of(target);
        let service = members.iter().find_map(|member| self.multi_version_service_by_workload.get(member));
        service
            .map(|index| Target::Service(*index))
            .or(members.first().map(|it| Target::Workload(*it)))
            .unwrap_or(target)
    }

    fn find_exact_match(
        &self,
        query: &TelemetryName<'_>,
        inventory: &Inventory,
        findings: &mut Findings,
    ) -> Option<Target> {
        let mut in_cluster = |name: &str| {
            let workloads = inventory.workloads_named(name).iter().map(|index| (&inventory.workloads[*index], *index));
            let workloads = workloads.filter(|(workload, _)| workload.list_key == DEPLOYMENTS);
            let mut all: Vec<(&str, Target)> =
                workloads.map(|(it, index)| (&*it.namespace, Target::Workload(index))).collect();
            for &index in inventory.services_named(name) {
                let namespace = &*inventory.services[index].namespace;
                if all.iter().all(|(other, _)| *other != namespace) {
                    all.extend(inventory.target_of_service(index).map(|target| (namespace, target)));
                }
            }
            self.select_by_namespace(query, name, &all, findings)
        };
        query.candidate_names().find_map(&mut in_cluster).or_else(|| {
            // Match an RDS or ElastiCache host name by its first two DNS labels. The resource name is the first label,
            // or the second label if the first is a role such as `master`.
            let labels = query.name.split('.').take(2).chain([query.name]);
            let valid = sanitize_name(query.name);
            let mut names = labels.chain([&*valid]).filter(|_| query.is_seen_only_by_callers);
            names.find_map(|name| inventory.dependency_named(name)).map(Target::Dependency)
        })
    }

    /// Finds a workload whose name is similar to the queried name. The names may differ in punctuation, case, a suffix
    /// such as `-service`, or a prefix such as a Helm release name.
    fn find_similar_workload(
        &self,
        query: &TelemetryName<'_>,
        all_keys: &[Vec<String>],
        taken: &SortedSet<WorkloadId>,
        inventory: &Inventory,
        findings: &mut Findings,
    ) -> Option<WorkloadId> {
        let query_keys: Vec<String> =
            query.candidate_names().filter_map(|name| normalized_name_forms(name).into_iter().next()).collect();
        let is_unmatched_deployment =
            |index: &usize| inventory.workloads[*index].list_key == DEPLOYMENTS && !taken.contains(index);
        [1, usize::MAX].into_iter().find_map(|compared| {
            let is_similar = |index: &usize| all_keys[*index].iter().take(compared).any(|key| query_keys.contains(key));
            let all = (0..all_keys.len()).filter(is_unmatched_deployment).filter(is_similar);
            let all: Vec<(&str, WorkloadId)> =
                all.map(|index| (&*inventory.workloads[index].namespace, index)).collect();
            let found = self.select_by_namespace(query, query.name, &all, findings)?;
            let workload = &inventory.workloads[found];
            let matches =
                if compared == 1 { &mut findings.similar_name_matches } else { &mut findings.name_suffix_matches };
            matches.extend((!workload.is_telemetry_only).then(|| format!("{} as {}", query.name, workload.name)));
            Some(found)
        })
    }

    /// Returns the candidate from `all` that is in the query's namespace. If several candidates match, reports the name
    /// as ambiguous and returns `None`.
    fn select_by_namespace<T: Copy>(
        &self,
        query: &TelemetryName<'_>,
        name: &str,
        all: &[(&str, T)],
        findings: &mut Findings,
    ) -> Option<T> {
        let within = |namespace: &str| {
            all.iter().filter(|(candidate_namespace, _)| *candidate_namespace == namespace).collect::<Vec<_>>()
        };
        let is_installed_in = |namespace: &str| {
            self.measured_namespaces.get(name).is_none_or(|candidate_namespace| candidate_namespace == namespace)
        };
        let candidates = match query.namespace {
            Some(namespace) if within(namespace).is_empty() && is_installed_in(namespace) => within(DEFAULT_NAMESPACE),
            Some(namespace) => within(namespace),
            None => all.iter().collect(),
        };
        if candidates.len() > 1 {
            findings.ambiguous_names.insert(format!("{name} ({} workloads match)", candidates.len()));
        }
        (candidates.len() == 1).then(|| candidates[0].1)
    }
}

/// Returns the normalized forms of a name for fuzzy matching. The first form has no punctuation or generic suffix, and
/// each further form drops one more leading word. For example, `shop-cart-svc` gives `shopcart` and `cart`.
fn normalized_name_forms(name: &str) -> Vec<String> {
    let lower = name.to_ascii_lowercase();
    let words: Vec<&str> = lower.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty()).collect();
    let key = |first: usize| {
        let joined = words[first..].concat();
        let stem = GENERIC_SUFFIXES.iter().find_map(|ending| joined.strip_suffix(ending)).unwrap_or(&joined);
        (!stem.is_empty()).then(|| stem.to_owned())
    };
    (0..words.len()).filter_map(key).collect()
}

/// Converts a name to one that is valid in Kubernetes and in metric names.
pub(super) fn sanitize_name(name: &str) -> String {
    let lower = name.to_ascii_lowercase();
    let words: Vec<&str> = lower.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty()).collect();
    let mut valid = if words.is_empty() { "unnamed".to_owned() } else { words.join("-") };
    valid.truncate(NAME_LENGTH_MAX);
    valid.trim_end_matches('-').to_owned()
}

/// Returns `name`, or `name` with a numeric suffix such as `-2` if the name is already taken.
pub(super) fn unique_name(name: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (2_u64..).map(|number| format!("{name}-{number}"));
    [name.to_owned()].into_iter().chain(numbered).find(|name| !is_taken(name)).unwrap_or_default()
}

fn merge_least_busy_external_hosts(
    queries: &[TelemetryName<'_>],
    found: &mut [Option<Target>],
    inventory: &mut Inventory,
) {
    let mut peers: Vec<usize> =
        (0..queries.len()).filter(|it| queries[*it].is_seen_only_by_callers && found[*it].is_none()).collect();
    if peers.len() > EXTERNAL_HOSTS_MAX {
        peers.compact_sort_by(|one, other| queries[*other].request_volume.total_cmp(&queries[*one].request_volume));
        let shared = add_unmatched_target(
            &TelemetryName::from_name(&NamespacedName { namespace: None, name: "other-peers".to_owned() }, true),
            inventory,
        );
        peers[EXTERNAL_HOSTS_MAX..].iter().for_each(|peer| found[*peer] = Some(shared));
    }
}

/// Adds a service that matches nothing to the inventory. A service with its own telemetry becomes a workload. A service
/// that appears only in its callers' telemetry becomes an external dependency.
fn add_unmatched_target(query: &TelemetryName<'_>, inventory: &mut Inventory) -> Target {
    let (line, mut table) = (inventory.editor.source_position, inventory.editor.new_table());
    let namespace = query.namespace.filter(|_| !query.is_seen_only_by_callers).map(sanitize_name);
    let is_taken = |name: &str| match &namespace {
        Some(namespace) => inventory.resolve_target(&format!("{namespace}/{name}")).is_some(),
        None => inventory.resolve_target(name).is_some(),
    };
    table.set_text("name", line, unique_name(&sanitize_name(query.name), is_taken));
    if query.is_seen_only_by_callers {
        table.set_text("type", line, "regional");
        inventory.dependencies.push(table.into());
        return Target::Dependency(inventory.dependencies.len() - 1);
    }
    if let Some(namespace) = namespace.filter(|namespace| namespace != DEFAULT_NAMESPACE) {
        table.set_text("namespace", line, namespace);
    }
    table.set_integer("replicas", line, query.pod_count.max(1));
    Target::Workload(inventory.add_workload(DEPLOYMENTS, table.into(), true))
}
