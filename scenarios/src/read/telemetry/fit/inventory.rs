//! An index of the workloads, Services and dependencies that the manifests and scenario files define. Their TOML tables
//! are held here while measured values are added, and are then put back into the scenario.

use crate::known::library::ADD_ON_NAMESPACES;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Entry, Item, Line, Node};
use crate::tables::user_input;
use crate::text::typed_quantity::{parse_typed_cpu, parse_typed_memory};
use sim_kernel::{SortedMap, SortedSet};

pub(super) const DEPLOYMENTS: &str = "deployments";
pub(super) const DAEMON_SETS: &str = "daemon_sets";
const WORKLOAD_LISTS: [&str; 3] = [DEPLOYMENTS, "jobs", DAEMON_SETS];
pub(super) const DEFAULT_NAMESPACE: &str = "default";

/// An index into [`Inventory::workloads`].
pub(super) type WorkloadId = usize;

/// A workload of any kind.
pub(super) struct Workload {
    /// The key of the scenario list that contains the workload: `deployments`, `jobs` or `daemon_sets`.
    pub list_key: &'static str,
    pub name: String,
    pub namespace: String,
    pub table: Item,
    /// Whether the workload appears only in telemetry.
    pub is_telemetry_only: bool,
    /// Whether the workload is excluded from the scenario.
    pub is_dropped: bool,
}

/// A Service with the Deployments and StatefulSets that it selects.
pub(super) struct Service {
    pub name: String,
    pub namespace: String,
    pub selected_workloads: Vec<WorkloadId>,
}

/// A receiver of requests. Each variant holds an index into the corresponding list of the [`Inventory`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    Workload(WorkloadId),
    /// A Service that selects several workloads.
    Service(usize),
    Dependency(usize),
}

/// Writes values derived from telemetry into scenario tables. Keys that the user's scenario files set are not
/// overwritten.
pub(in crate::read::telemetry) struct TableEditor {
    /// The source position that is recorded for derived values: the first telemetry file, without a line number.
    pub source_position: Line,
    pub scenario_files: Vec<u32>,
}

pub(super) struct Inventory {
    pub workloads: Vec<Workload>,
    pub services: Vec<Service>,
    pub dependencies: Vec<Item>,
    /// The number of `dependencies` that the input files define. These come first in the list, and the remaining ones
    /// appear only in telemetry.
    pub declared_dependency_count: usize,
    pub calls: Vec<Item>,
    /// The rest of the scenario, without the workloads, dependencies and calls.
    pub other_tables: Item,
    pub editor: TableEditor,
    dropped_dependencies: SortedSet<usize>,
    workloads_by_name: SortedMap<String, Vec<WorkloadId>>,
    services_by_name: SortedMap<String, Vec<usize>>,
}

impl Inventory {
    pub fn new(mut tables: Item, editor: TableEditor) -> Self {
        let workloads = WORKLOAD_LISTS.map(|list| (list, take_list(&mut tables, list)));
        let (dependencies, calls) = (take_list(&mut tables, "dependencies"), take_list(&mut tables, "calls"));
        let mut inventory = Inventory {
            workloads: Vec::new(),
            services: Vec::new(),
            declared_dependency_count: dependencies.len(),
            dependencies,
            calls,
            other_tables: tables,
            editor,
            dropped_dependencies: SortedSet::new(),
            workloads_by_name: SortedMap::new(),
            services_by_name: SortedMap::new(),
        };
        for (list, tables) in workloads {
            tables.into_iter().for_each(|table| _ = inventory.add_workload(list, table, false));
        }
        inventory.services = inventory.list("services").iter().map(|table| inventory.read_service(table)).collect();
        for (index, service) in inventory.services.iter().enumerate() {
            inventory.services_by_name.entry(service.name.clone()).or_default().push(index);
        }
        inventory
    }

    pub fn into_tables(self) -> Item {
        let (mut tables, line) = (self.other_tables, self.editor.source_position);
        for workload in self.workloads.into_iter().filter(|workload| !workload.is_dropped) {
            append(&mut tables, workload.list_key, line, [workload.table]);
        }
        let kept = (0..).zip(self.dependencies).filter(|(index, _)| !self.dropped_dependencies.contains(index));
        append(&mut tables, "dependencies", line, kept.map(|(_, table)| table));
        append(&mut tables, "calls", line, self.calls);
        if let Node::Table(entries) = &mut tables.node {
            entries.retain(|entry| entry.key != "calls" || !entry.item.items().is_empty());
        }
        tables
    }

    pub fn add_workload(&mut self, list: &'static str, table: Item, is_telemetry_only: bool) -> WorkloadId {
        let (name, namespace) = (table.text("name").unwrap_or_default().to_owned(), namespace_of(&table).to_owned());
        self.workloads_by_name.entry(name.clone()).or_default().push(self.workloads.len());
        self.workloads.push(Workload { list_key: list, name, namespace, table, is_telemetry_only, is_dropped: false });
        self.workloads.len() - 1
    }

    /// Appends tables to one of the lists in `other_tables`, such as `traffic` or `clients`.
    pub fn append_to_list(&mut self, list: &str, tables: impl IntoIterator<Item = Table>) {
        append(&mut self.other_tables, list, self.editor.source_position, tables.into_iter().map(Item::from));
    }

    /// Copies the keys of `measured` into the table of a dependency, or into the table of each workload behind the
    /// target.
    pub fn set_measured_values(&mut self, target: Target, measured: &Table) {
        if let Target::Dependency(index) = target {
            self.editor.set_measured_values(&mut self.dependencies[index], measured.clone());
        }
        for member in self.workloads_of(target) {
            self.editor.set_measured_values(&mut self.workloads[member].table, measured.clone());
        }
    }

    /// Adds tables derived from telemetry as defaults. If a scenario file has a table of the same name, that table's
    /// keys take precedence.
    pub fn add_as_defaults(&mut self, fitted: Table) {
        let both = user_input::merge_files(&fitted.into(), &self.other_tables);
        let Node::Table(existing) = &mut self.other_tables.node else { return };
        let Node::Table(entries) = both.node else { return };
        for entry in entries {
            match existing.iter_mut().find(|existing| existing.key == entry.key) {
                Some(existing) => *existing = entry,
                None => existing.push(entry),
            }
        }
    }

    /// Leaves a dependency out of the scenario, unless an input file defines it.
    pub fn drop_dependency(&mut self, index: usize) {
        self.dropped_dependencies.extend((index >= self.declared_dependency_count).then_some(index));
    }

    pub fn list(&self, key: &str) -> &[Item] {
        self.other_tables.list(key).unwrap_or_default()
    }

    pub fn workloads_named(&self, name: &str) -> &[WorkloadId] {
        self.workloads_by_name.get(name).map_or(&[], Vec::as_slice)
    }

    pub fn services_named(&self, name: &str) -> &[usize] {
        self.services_by_name.get(name).map_or(&[], Vec::as_slice)
    }

    pub fn dependency_named(&self, name: &str) -> Option<usize> {
        self.dependencies.iter().position(|table| table.text("name") == Some(name))
    }

    /// Returns whether the input files define a Deployment or StatefulSet outside the namespaces of cluster add-ons.
    pub fn has_applications(&self) -> bool {
        let is_described = |workload: &&Workload| workload.list_key == DEPLOYMENTS && !workload.is_telemetry_only;
        self.workloads.iter().filter(is_described).any(|workload| !ADD_ON_NAMESPACES.contains(&&*workload.namespace))
    }

    /// Resolves `NAME` or `NAMESPACE/NAME` to a Deployment or StatefulSet.
    pub fn resolve_deployment(&self, reference: &str) -> Option<WorkloadId> {
        let (namespace, name) = split_reference(reference);
        let matches = |workload: &Workload| {
            workload.list_key == DEPLOYMENTS && namespace.is_none_or(|it| it == workload.namespace)
        };
        self.workloads_named(name).iter().copied().find(|index| matches(&self.workloads[*index]))
    }

    /// Resolves `NAME` or `NAMESPACE/NAME` to a target of requests.
    pub fn resolve_target(&self, reference: &str) -> Option<Target> {
        let (namespace, name) = split_reference(reference);
        let matches = |index: &&usize| namespace.is_none_or(|it| it == self.services[**index].namespace);
        let service = self.services_named(name).iter().find(matches).and_then(|index| self.target_of_service(*index));
        service
            .or_else(|| self.resolve_deployment(reference).map(Target::Workload))
            .or_else(|| self.dependency_named(reference).map(Target::Dependency))
    }

    pub fn target_of_service(&self, index: usize) -> Option<Target> {
        match self.services[index].selected_workloads[..] {
            [] => None,
            [only] => Some(Target::Workload(only)),
            _ => Some(Target::Service(index)),
        }
    }

    /// Returns the workloads whose pods serve a target.
    pub fn workloads_of(&self, target: Target) -> Vec<WorkloadId> {
        match target {
            Target::Workload(index) => vec![index],
            Target::Service(index) => self.services[index].selected_workloads.clone(),
            Target::Dependency(_) => Vec::new(),
        }
    }

    /// Returns a target's name, qualified with its namespace if the name is not unique.
    pub fn reference_name(&self, target: Target) -> String {
        let (namespace, name) = match target {
            Target::Workload(index) => (&self.workloads[index].namespace, &self.workloads[index].name),
            Target::Service(index) => (&self.services[index].namespace, &self.services[index].name),
            Target::Dependency(index) => return self.dependencies[index].text("name").unwrap_or_default().to_owned(),
        };
        let workloads = self.workloads_named(name).iter().map(|index| &self.workloads[*index]);
        let workload_namespaces =
            workloads.filter(|it| it.list_key == DEPLOYMENTS && !it.is_dropped).map(|it| &it.namespace);
        let service_namespaces = self.services_named(name).iter().map(|index| &self.services[*index].namespace);
        // Qualify a user's workload named `coredns`. The scenario gets `kube-system/coredns` even if no file lists it,
        // so the bare name would be ambiguous.
        let hides_add_on = name == "coredns" && namespace != "kube-system";
        match !hides_add_on && workload_namespaces.chain(service_namespaces).all(|other| other == namespace) {
            true => name.clone(),
            false => format!("{namespace}/{name}"),
        }
    }

    /// Returns the workloads that `tables` refer to. `keys` lists the keys that may hold the reference, in order of
    /// preference.
    pub fn referenced_workloads<'i>(
        &self,
        tables: impl IntoIterator<Item = &'i Item>,
        keys: &[&str],
    ) -> SortedSet<WorkloadId> {
        let target = |table: &Item| {
            let reference = keys.iter().find_map(|key| table.text(key))?;
            self.resolve_target(&format!("{}/{reference}", namespace_of(table)))
                .or_else(|| self.resolve_target(reference))
        };
        tables.into_iter().filter_map(target).flat_map(|target| self.workloads_of(target)).collect()
    }

    /// Returns the workloads behind a load balancer or a route.
    pub fn exposed_workloads(&self) -> SortedSet<WorkloadId> {
        let routes = self.list("routes").iter();
        let backends = routes.flat_map(|route| route.list("backends").unwrap_or(std::slice::from_ref(route)));
        let entries = self.list("load_balancers").iter().chain(self.list("unknown_entries")).chain(backends);
        self.referenced_workloads(entries, &["deployment", "service", "name"])
    }

    /// Returns the workloads that run an ingress proxy.
    pub fn gateway_workloads(&self) -> SortedSet<WorkloadId> {
        let gateways = self.list("proxies").iter().filter(|proxy| proxy.text("preset") != Some("istio-sidecar"));
        self.referenced_workloads(gateways, &["deployment", "name"])
    }

    fn read_service(&self, table: &Item) -> Service {
        let (name, namespace) = (table.text("name").unwrap_or_default(), namespace_of(table));
        let members = match table.get("selector") {
            Some(selector) => {
                let has_label = |workload: &Workload, key: &str| {
                    workload.table.get("labels").and_then(|labels| labels.text(key)) == selector.text(key)
                };
                let is_selected = |candidate: &Workload| {
                    (candidate.list_key, &*candidate.namespace) == (DEPLOYMENTS, namespace)
                        && selector.entries().iter().all(|entry| has_label(candidate, &entry.key))
                };
                (0..self.workloads.len()).filter(|index| is_selected(&self.workloads[*index])).collect()
            }
            None => {
                let reference = table.text("deployment").unwrap_or(name);
                Vec::from_iter(
                    self.resolve_deployment(&format!("{namespace}/{reference}"))
                        .or_else(|| self.resolve_deployment(reference)),
                )
            }
        };
        Service { name: name.to_owned(), namespace: namespace.to_owned(), selected_workloads: members }
    }
}

impl Workload {
    /// Returns the main container's table, if the workload lists its containers.
    pub fn main_container(&self) -> Option<&Item> {
        match self.table.list("containers")? {
            [only] => Some(only),
            all => all.iter().find(|container| is_flag_set(container, "main")),
        }
    }

    /// Returns the value of `key` from the workload's table, or from the main container's table if the workload does
    /// not set it.
    pub fn main_container_value(&self, key: &str) -> Option<&Item> {
        self.table.get(key).or_else(|| self.main_container()?.get(key))
    }

    pub fn milli_cpu_limit(&self) -> Option<u64> {
        parse_typed_cpu(scalar_text(self.main_container_value("cpu_limit")?)?).ok().filter(|limit| *limit > 0)
    }

    /// Returns the memory usage of the whole pod, in MiB, at which the main container is OOM-killed. Every other
    /// container is assumed to use exactly its memory request.
    pub fn memory_limit_mib(&self) -> Option<u64> {
        let amount = |table: &Item, key: &str| parse_typed_memory(scalar_text(table.get(key)?)?).ok();
        amount(&self.table, "memory_limit").or_else(|| {
            let main = self.main_container()?;
            let others = self.table.list("containers")?.iter().filter(|container| !std::ptr::eq(*container, main));
            Some(others.filter_map(|it| amount(it, "memory")).fold(amount(main, "memory_limit")?, u64::saturating_add))
        })
    }

    pub fn replicas(&self) -> u64 {
        integer_value(&self.table, "replicas").unwrap_or(1)
    }
}

impl TableEditor {
    pub fn new_table(&self) -> Table {
        Table::new(self.source_position)
    }

    /// Returns whether the value of `key` in `table` comes from one of the user's scenario files.
    pub fn is_set_by_scenario(&self, table: &Item, key: &str) -> bool {
        table.entry(key).is_some_and(|entry| self.scenario_files.contains(&entry.line.file))
    }

    /// Copies the keys of `measured` into `table`, except those that a scenario file sets.
    pub fn set_measured_values(&self, table: &mut Item, measured: Table) {
        let Node::Table(entries) = Item::from(measured).node else { return };
        for entry in entries {
            if self.is_set_by_scenario(table, &entry.key) {
                continue;
            }
            let Node::Table(existing) = &mut table.node else { return };
            match existing.iter_mut().find(|existing| existing.key == entry.key) {
                Some(existing) => *existing = entry,
                None => existing.push(entry),
            }
        }
    }
}

pub(super) fn remove_keys(table: &mut Item, keys: &[&str]) {
    if let Node::Table(entries) = &mut table.node {
        entries.retain(|entry| !keys.contains(&entry.key.as_str()));
    }
}

/// Returns a mutable reference to the list under `key`.
pub(super) fn list_mut<'t>(table: &'t mut Item, key: &str) -> Option<&'t mut Vec<Item>> {
    let Node::Table(entries) = &mut table.node else { return None };
    match &mut entries.iter_mut().find(|entry| entry.key == key)?.item.node {
        Node::List(items) => Some(items),
        _ => None,
    }
}

/// Returns the source text of a string or a number.
pub(super) fn scalar_text(item: &Item) -> Option<&str> {
    match &item.node {
        Node::Text(text) | Node::Integer(text) | Node::Float(text) => Some(text),
        _ => None,
    }
}

pub(super) fn integer_value(table: &Item, key: &str) -> Option<u64> {
    scalar_text(table.get(key)?)?.parse().ok()
}

pub(super) fn is_flag_set(table: &Item, flag: &str) -> bool {
    table.get(flag).is_some_and(|item| item.node == Node::Flag(true))
}

fn namespace_of(table: &Item) -> &str {
    table.text("namespace").unwrap_or(DEFAULT_NAMESPACE)
}

fn split_reference(reference: &str) -> (Option<&str>, &str) {
    reference.split_once('/').map_or((None, reference), |(namespace, name)| (Some(namespace), name))
}

/// Removes and returns the items of the list under `key`. The key stays, with an empty list.
fn take_list(tables: &mut Item, key: &str) -> Vec<Item> {
    list_mut(tables, key).map(std::mem::take).unwrap_or_default()
}

/// Appends items to the list under `key`, and creates the list if needed. Does nothing if the value is not a list,
/// because the scenario reader reports that error later.
fn append(tables: &mut Item, key: &str, line: Line, items: impl IntoIterator<Item = Item>) {
    let mut items = items.into_iter().peekable();
    if tables.get(key).is_none()
        && items.peek().is_some()
        && let Node::Table(entries) = &mut tables.node
    {
        entries.push(Entry { key: key.to_owned(), line, item: Item { line, node: Node::List(Vec::new()) } });
    }
    if let Some(list) = list_mut(tables, key) {
        list.extend(items);
    }
}
