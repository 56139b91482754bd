//! Writes the workloads as tables of a scenario.

use super::super::cluster::ExternalHost;
use super::addresses::AddressResolver;
use super::registry::{Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource};
use super::selectors::Labels;
use super::service_selectors::ServiceSelector;
use super::storage::shared;
use super::traffic::{Routes, TrafficImporter, TrafficTables};
use crate::tables::account::Fate;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Entry;
use sim_kernel::{CompactSort, SortedMap};

/// The scenario keys that only some workload kinds support. Each is paired with the pod spec field that it comes from.
const KIND_SPECIFIC_FIELDS: [(&str, &str); 3] = [
    ("gpus", "containers.resources.nvidia.com/gpu"),
    ("gated_for", "schedulingGates"),
    ("init_containers", "initContainers"),
];

/// The scenario lists, in the order in which they are written.
const SCENARIO_LIST_ORDER: [&str; 11] = [
    "deployments",
    "jobs",
    "daemon_sets",
    "services",
    "load_balancers",
    "proxies",
    "routes",
    "mesh_policies",
    "unknown_entries",
    "calls",
    "dependencies",
];

/// Writes all workloads to the scenario, in input order. Returns the hosts outside the cluster that appear in the
/// workloads' configuration, and the routes.
pub(super) fn write_workloads(
    mut registry: WorkloadRegistry,
    traffic: &TrafficImporter,
    resolver: &AddressResolver,
    scenario: &mut Table,
    diagnostics: &mut Diagnostics,
) -> (Vec<ExternalHost>, Routes) {
    let mut workloads: Vec<(WorkloadKey, Workload)> = std::mem::take(&mut registry.workloads).into_iter().collect();
    workloads.compact_sort_by_cached_key(|(key, _)| (key.namespace.clone(), key.name.clone()));
    let names: Vec<String> = workloads.iter().map(|(key, _)| registry.name_in_scenario(key).to_owned()).collect();
    let workload_index = BackendIndex::new(&workloads, &names);
    let hosts = external_hosts(&workloads, &workload_index);
    let TrafficTables { scenario_lists: lists, sidecars, single_pod_workloads, routes, .. } =
        traffic.build_tables(&workloads, &workload_index, diagnostics);
    let mut lists = SortedMap::from_iter(lists);
    for (list, tables) in shared::link(&workloads, &workload_index, (resolver, &routes), diagnostics) {
        lists.entry(list).or_default().extend(tables);
    }
    for index in single_pod_workloads {
        let table = &mut workloads[index].1.pod.scenario_table;
        if !table.has("availability") {
            table.set_text("availability", table.line(), "fixed-primary");
        }
    }
    for (index, sidecar) in sidecars {
        let table = &mut workloads[index].1.pod.scenario_table;
        table.set_text("sidecar", table.line(), sidecar);
    }
    for ((key, mut workload), name) in workloads.into_iter().zip(names) {
        let table = workload_table(&key, name, &mut workload);
        if !table.has("one_per_node") {
            diagnostics.account.add(key.display_name(), table.line(), Fate::Simulated, "");
        }
        lists.entry(key.kind.scenario_list_key()).or_default().push(table);
        workload.pod.diagnostics.flush_to(diagnostics);
    }
    for list in SCENARIO_LIST_ORDER {
        if let Some(tables) = lists.remove(list).filter(|tables| !tables.is_empty()) {
            let line = tables[0].line();
            scenario.set_table_list(list, line, tables);
        }
    }
    (hosts, routes)
}

fn external_hosts(workloads: &[(WorkloadKey, Workload)], workload_index: &BackendIndex) -> Vec<ExternalHost> {
    let mut hosts = Vec::new();
    for (index, (_, workload)) in workloads.iter().enumerate() {
        for address in
            workload.pod.traffic_settings.backend_addresses.iter().filter(|address| address.service.is_none())
        {
            let caller = workload_index.get(index).map(|candidate| candidate.name.clone());
            hosts.push(ExternalHost { calling_workload: caller, host: address.host.clone(), line: address.line });
        }
    }
    hosts
}

fn workload_table(key: &WorkloadKey, name: String, workload: &mut Workload) -> Table {
    let mut table = std::mem::replace(&mut workload.pod.scenario_table, Table::new(Default::default()));
    let line = table.line();
    table.set_text("name", line, name).set_text("namespace", line, key.namespace.as_str());
    match key.kind {
        WorkloadKind::Deployment | WorkloadKind::StatefulSet => {
            table.set_text("kind", line, key.kind.name()).set_integer("replicas", line, workload.replicas.unwrap_or(1));
            // If an autoscaler targets the workload, `replicas` is already set here.
            table.set_flag("replicas_assumed", line, workload.replicas.is_none());
        }
        WorkloadKind::Job if workload.source == WorkloadSource::Pods => {
            let pods = workload.replicas.unwrap_or(1);
            table.set_integer("completions", line, pods).set_integer("parallelism", line, pods);
        }
        WorkloadKind::Job | WorkloadKind::DaemonSet => {}
    }
    let (table, others) = table.normalize_for_list(key.kind.scenario_list_key());
    for other in others {
        report_unsupported_field(key.kind, &other, workload);
    }
    table
}

/// Reports a pod spec field as not modeled, because a scenario does not support it for this kind of workload.
/// `unsupported` is the scenario entry that was dropped.
fn report_unsupported_field(kind: WorkloadKind, unsupported: &Entry, workload: &mut Workload) {
    let field = KIND_SPECIFIC_FIELDS.iter().find(|(key, _)| *key == unsupported.key).map(|(_, field)| field);
    if let Some(field) = field {
        workload
            .pod
            .diagnostics
            .add_unmodelled_feature(format!("{}.spec.template.spec.{field}", kind.name()), unsupported.line);
    }
}

/// A Deployment or StatefulSet that a Service may select.
pub(super) struct BackendWorkload {
    pub index: usize,
    key: WorkloadKey,
    labels: Labels,
    /// Whether the workload counts as a service only if the scenario lists a Service for it. That holds for bare pods
    /// and for pods with a negative priority.
    pub needs_listed_service: bool,
    /// The workload's name in the scenario. It has the form `namespace/name` if the name alone is not unique.
    pub name: String,
}

/// The Deployments and StatefulSets, indexed by pod label. The index makes Service selectors fast to evaluate in a
/// cluster with thousands of workloads.
pub(super) struct BackendIndex {
    workloads: Vec<BackendWorkload>,
    by_label: SortedMap<(String, String), Vec<usize>>,
}

impl BackendIndex {
    fn new(workloads: &[(WorkloadKey, Workload)], names: &[String]) -> BackendIndex {
        let listed = || {
            workloads
                .iter()
                .zip(names)
                .enumerate()
                .filter(|(_, ((key, _), _))| key.kind.scenario_list_key() == SCENARIO_LIST_ORDER[0])
        };
        let mut name_counts: SortedMap<&str, u32> = SortedMap::new();
        listed().for_each(|(_, (_, name))| *name_counts.entry(name).or_insert(0) += 1);
        let selectable = listed().map(|(index, ((key, workload), name))| BackendWorkload {
            index,
            key: key.clone(),
            labels: workload.pod.labels.clone(),
            needs_listed_service: workload.pod.scenario_table.has("bare_pods") || workload.pod.has_negative_priority(),
            name: if name_counts[name.as_str()] > 1 { format!("{}/{name}", key.namespace) } else { name.clone() },
        });
        let selectable: Vec<BackendWorkload> = selectable.collect();
        let mut by_label: SortedMap<(String, String), Vec<usize>> = SortedMap::new();
        for (position, candidate) in selectable.iter().enumerate() {
            for (key, value) in &candidate.labels {
                by_label.entry((key.clone(), value.clone())).or_default().push(position);
            }
        }
        BackendIndex { workloads: selectable, by_label }
    }

    /// Returns the workload at `index` in the list of all workloads. Returns `None` for a DaemonSet or a Job, which
    /// cannot be a Service backend in a simulation.
    pub fn get(&self, index: usize) -> Option<&BackendWorkload> {
        self.workloads
            .binary_search_by_key(&index, |candidate| candidate.index)
            .ok()
            .map(|position| &self.workloads[position])
    }

    /// Returns the workloads whose pods a Service selects. An empty selector selects none.
    pub fn matching_selector(&self, selector: &ServiceSelector) -> Vec<&BackendWorkload> {
        let with = |(key, value): (&String, &String)| self.by_label.get(&(key.clone(), value.clone()));
        let is_selected = |candidate: &&BackendWorkload| selector.selects(&candidate.key, &candidate.labels);
        match selector.template_labels.iter().filter_map(with).min_by_key(|positions| positions.len()) {
            Some(fewest) => fewest.iter().map(|position| &self.workloads[*position]).filter(is_selected).collect(),
            None if selector.ordinal.is_some() => self.workloads.iter().filter(is_selected).collect(),
            None => Vec::new(),
        }
    }
}
