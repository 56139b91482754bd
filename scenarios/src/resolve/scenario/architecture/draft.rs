//! The tables of a cluster while an architecture changes them.

use super::Resolver;
use crate::resolve::scenario::eksctl_tables::Translation;
use crate::resolve::scenario::example_pods::settings_to_pin_example_pods;
use crate::resolve::scenario::node_pools::declared_name;
use crate::tables::fields::Errors;
use crate::tables::set_overrides::{self, has_entry_name};
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use sim_eks::Model;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::plan::NodeGroup;
use sim_eks::preflight::Capacity;
use sim_eks::spec::Spec;
use sim_kernel::{SortedMap, SortedSet};
use std::sync::Arc;

pub(super) const NODE_GROUPS: &[&str] = &["cluster", "node_groups"];
pub(super) const NODE_POOLS: &[&str] = &["node_pools"];
/// What a scenario does to a cluster. It may name objects that only exist after the change.
const INCIDENT_KEYS: [&str; 6] = ["faults", "changes", "variants", "objectives", "created", "stop_conditions"];

#[derive(Clone)]
pub(super) struct Draft<'a> {
    pub cluster: Translation,
    /// The cluster before the change.
    pub before: Arc<Model>,
    /// The source position of new values.
    pub line: Line,
    resolve: Resolver<'a>,
    errors: &'a Errors,
}

impl<'a> Draft<'a> {
    pub fn new(cluster: Translation, resolve: Resolver<'a>, line: Line, errors: &'a Errors) -> Result<Self, String> {
        let before = Arc::new(model_of(&cluster, resolve, errors)?);
        Ok(Draft { cluster, before, line, resolve, errors })
    }

    /// Resolves the tables as they are now.
    pub fn model(&self) -> Result<Model, String> {
        model_of(&self.cluster, self.resolve, self.errors)
    }

    /// Resolves only the tables under `keys`, without workloads.
    pub fn model_of_keys(&self, keys: &[&str]) -> Result<Model, String> {
        let mut cluster = self.cluster.clone();
        if let Node::Table(entries) = &mut cluster.tables.node {
            entries.retain(|entry| keys.contains(&entry.key.as_str()));
        }
        cluster.tables.set_node("deployments", Node::List(Vec::new()));
        model_of(&cluster, self.resolve, self.errors)
    }

    /// Returns a draft whose [`Draft::before`] has the changes so far.
    pub fn next_step(&self) -> Result<Self, String> {
        Draft::new(self.cluster.clone(), self.resolve, self.line, self.errors)
    }

    /// Returns the workloads that had nodes to run on, and now have none.
    pub fn unplaceable_workloads(&self) -> Result<Vec<String>, String> {
        let (before, after) = (fitting_groups(&self.before), fitting_groups(&self.model()?));
        let lost = after
            .iter()
            .filter(|(name, groups)| groups.is_empty() && before.get(*name).is_none_or(|it| !it.is_empty()));
        Ok(lost.map(|(name, _)| name.clone()).collect())
    }

    pub fn finish(self) -> Result<Translation, String> {
        match &self.unplaceable_workloads()?[..] {
            [] => Ok(self.cluster),
            names => Err(format!("no node would match the selectors and requests of {}", list(names))),
        }
    }

    /// Returns a table, which is created if necessary.
    pub fn table(&mut self, path: &[&str]) -> &mut Item {
        let mut table = &mut self.cluster.tables;
        for key in path {
            if table.get(key).is_none() {
                table.set(key, Table::new(self.line).into());
            }
            table = table.get_mut(key).expect("the tables were resolved, so each key of the path has a table");
        }
        table
    }

    /// Edits a list of tables. An absent list counts as empty, and a list that becomes empty is removed.
    pub fn edit_list(&mut self, path: &[&str], edit: impl FnOnce(&mut Vec<Item>)) {
        let (Some((key, parents)), line) = (path.split_last(), self.line) else { return };
        let parent = self.table(parents);
        let (mut items, line) = parent.get(key).map_or((Vec::new(), line), |it| (it.items().to_vec(), it.line));
        let was_empty = items.is_empty();
        edit(&mut items);
        if !items.is_empty() {
            parent.set(key, Item { line, node: Node::List(items) });
        } else if !was_empty {
            parent.remove(key);
        }
    }

    pub fn edit_each(&mut self, path: &[&str], edit: impl FnMut(&mut Item)) {
        self.edit_list(path, |items| items.iter_mut().for_each(edit));
    }

    /// Edits the table of a node group or NodePool. Returns false for a built-in NodePool, which has none.
    pub fn edit_group(&mut self, group: &NodeGroup, edit: impl FnOnce(&mut Item)) -> bool {
        let mut is_found = false;
        self.edit_list(list_of(group), |tables| {
            is_found = tables.iter_mut().find(|it| it.text("name") == Some(declared_name(group))).map(edit).is_some();
        });
        is_found
    }

    /// Returns the table of a workload of [`Draft::before`]. CoreDNS may have none.
    pub fn workload(&mut self, index: usize) -> Option<&mut Item> {
        let name = Spec::of(&self.before).workload(index).declared_name();
        let key = if self.before.deployments[index].control.job.is_some() { "jobs" } else { "deployments" };
        let Node::List(tables) = &mut self.cluster.tables.get_mut(key)?.node else { return None };
        tables.iter_mut().find(|it| has_entry_name(it, &name))
    }

    /// Lets the scheduler place all pods again, and keeps example pods from following the number of nodes.
    pub fn detach_pods_from_nodes(&mut self) {
        self.cluster.tables.remove("observed_nodes");
        for key in ["deployments", "jobs"] {
            self.edit_each(&[key], |workload| workload.remove("observed_pods"));
        }
        for key in ["autoscaler", "second_autoscaler"] {
            self.cluster.tables.get_mut(key).into_iter().for_each(|it| it.remove("observed_pods"));
        }
        let (pinned, _) = set_overrides::split_keys_and_parameters(&settings_to_pin_example_pods(&self.before));
        let problems = set_overrides::apply(&mut self.cluster.tables, &pinned, self.line);
        debug_assert!(problems.is_empty(), "the settings of example pods fit every scenario: {problems:?}");
    }
}

fn model_of(cluster: &Translation, resolve: Resolver<'_>, errors: &Errors) -> Result<Model, String> {
    let (mut cluster, mut errors) = (cluster.clone(), errors.empty_copy());
    INCIDENT_KEYS.into_iter().for_each(|key| cluster.tables.remove(key));
    cluster.tables.set_node("synthetic_requests", Node::Flag(false));
    match (resolve(cluster, &mut errors), errors.first()) {
        (Some(model), None) => Ok(model),
        (_, error) => Err(error.map(ToString::to_string).unwrap_or_default()),
    }
}

pub(super) fn list_of(group: &NodeGroup) -> &'static [&'static str] {
    if group.pool.is_some() { NODE_POOLS } else { NODE_GROUPS }
}

pub(super) fn is_node_autoscaler(model: &Model, workload: usize) -> bool {
    model.autoscaler.iter().chain(&model.objects.node_autoscaling.second).any(|it| it.deployment == Some(workload))
}

/// Returns the node groups and NodePools that can run each workload, apart from those on Fargate.
pub(super) fn fitting_groups(model: &Model) -> SortedMap<String, SortedSet<usize>> {
    let (capacity, mut all) = (Capacity::of(model), SortedMap::new());
    for (index, pods) in capacity.pods.iter().enumerate() {
        if model.cluster.fargate_profile_of(&model.deployments[index]).is_none() {
            all.insert(model.workload_full_name(index), pods.fits.iter().map(|it| capacity.nodes[*it].group).collect());
        }
    }
    all
}

pub(super) fn texts(table: &Item, key: &str) -> Vec<String> {
    let items = table.list(key).unwrap_or_default().iter();
    items.filter_map(|it| if let Node::Text(text) = &it.node { Some(text.clone()) } else { None }).collect()
}

/// Sets a list of strings, or removes the key if there are none.
pub(super) fn set_texts(table: &mut Item, key: &str, texts: Vec<String>) {
    table.remove(key);
    if !texts.is_empty() {
        let items = texts.into_iter().map(|text| Item { line: table.line, node: Node::Text(text) }).collect();
        table.set_node(key, Node::List(items));
    }
}

pub(super) fn list(names: &[impl AsRef<str>]) -> String {
    short_list(names, 1, ListStyle::AndAllowingOneExtra)
}
