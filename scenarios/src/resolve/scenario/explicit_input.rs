//! Tracks which keys and parameters are set explicitly by the scenario, the user's files or `--set`. The resolved model
//! lacks this information, because an explicit value can equal the default.

use super::{Overrides, ScenarioSource, traffic};
use crate::tables::set_overrides;
use crate::tables::tree::{Item, Line};
use crate::text::problem::InputErrors;
use sim_kernel::SortedMap;

/// The keys and parameters that the user's input sets explicitly, before defaults are applied.
pub(crate) struct ExplicitInput {
    tree: Item,
    /// The `--set` overrides of parameters.
    parameters: Vec<String>,
    /// The index of each Deployment in the `deployments` list, by name and then namespace.
    workload_indices: SortedMap<String, SortedMap<String, usize>>,
    has_known_node_group_defaults: bool,
}

impl ExplicitInput {
    /// Merges the scenario with the imported files and the `--set` overrides. The input is not validated again, so it
    /// must already have been loaded without errors.
    pub fn read(source: &ScenarioSource, mut overrides: Overrides<'_>) -> Result<ExplicitInput, InputErrors> {
        let mut base = source.tables()?;
        super::example_balancers::remove_for_user_input(&mut base, &overrides);
        if let Some(adapted) = super::own_cluster::examples::replace(source, &base, &overrides) {
            base = adapted.scenario;
        }
        let imported = overrides.imported.map(|imported| imported.tables);
        set_overrides::additions::assign_addition_contexts(&mut overrides.scenario_keys, &base, &mut Vec::new());
        traffic::target_workload::replace_target_workload(
            &mut base,
            imported,
            &overrides.scenario_keys,
            &mut Vec::new(),
        );
        let mut tree = imported.map_or_else(|| base.clone(), |imported| source.merge(&base, imported));
        overrides.split_eksctl_keys(&tree);
        set_overrides::apply(&mut tree, &overrides.scenario_keys, Line::default());

        let mut workloads: SortedMap<String, SortedMap<String, usize>> = SortedMap::new();
        for (index, table) in tree.list("deployments").unwrap_or_default().iter().enumerate() {
            let (name, namespace) =
                (table.text("name").unwrap_or_default(), table.text("namespace").unwrap_or("default"));
            workloads.entry(name.to_owned()).or_default().insert(namespace.to_owned(), index);
        }
        let has_known_node_groups =
            overrides.eksctl_path.is_some() || source.is_built_in() && !overrides.replaces_cluster;
        Ok(ExplicitInput {
            tree,
            parameters: overrides.parameters,
            workload_indices: workloads,
            has_known_node_group_defaults: has_known_node_groups,
        })
    }

    /// Whether the scenario's top-level table `table` sets `key` explicitly.
    pub fn has_key(&self, table: &str, key: &str) -> bool {
        self.tree.get(table).is_some_and(|table| table.get(key).is_some())
    }

    pub fn has_top_level_key(&self, key: &str) -> bool {
        self.tree.get(key).is_some()
    }

    /// Whether a parameter is set explicitly.
    pub fn has_parameter(&self, path: &str) -> bool {
        let nested = path.split_once('.').and_then(|(group, name)| self.tree.get("parameters")?.get(group)?.get(name));
        let is_set = |set: &String| set.split_once('=').is_some_and(|(key, _)| key.trim() == path);
        nested.is_some() || self.has_key("parameters", path) || self.parameters.iter().any(is_set)
    }

    /// Returns the entry called `name` in the scenario list `list`. Names are matched in the same way as in a `--set`
    /// path.
    pub fn entry_named(&self, list: &str, name: &str) -> Option<&Item> {
        self.tree.list(list)?.iter().find(|table| set_overrides::has_entry_name(table, name))
    }

    /// Returns the table of a Deployment or StatefulSet.
    pub fn workload_table(&self, namespace: &str, name: &str) -> Option<&Item> {
        self.tree.list("deployments")?.get(*self.workload_indices.get(name)?.get(namespace)?)
    }

    /// Whether several namespaces have a Deployment or StatefulSet of this name.
    pub fn is_ambiguous_name(&self, name: &str) -> bool {
        self.workload_indices.get(name).is_some_and(|namespaces| namespaces.len() > 1)
    }

    /// Returns the tables of the node groups that the user defined. Returns an empty list if the cluster is a built-in
    /// example or comes from an eksctl file. In those two cases, an omitted key has a known default, so no value has to
    /// be guessed.
    pub fn user_node_groups(&self) -> &[Item] {
        let cluster = self.tree.get("cluster").filter(|_| !self.has_known_node_group_defaults);
        cluster.and_then(|cluster| cluster.list("node_groups")).unwrap_or_default()
    }
}
