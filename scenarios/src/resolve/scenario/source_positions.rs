//! Finds the file and line that define a part of a model. Lint warnings show these source positions.

use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// Locates the keys of a scenario, including imported ones, by file and line.
pub(crate) struct SourcePositions<'a> {
    file: &'a Fields,
    errors: &'a Errors,
    workload_tables: OnceCell<WorkloadTables<'a>>,
}

/// The table of each workload, by namespace and name.
type WorkloadTables<'a> = BTreeMap<(&'a str, &'a str), &'a Fields>;

/// A source position such as `web.yaml:12`, and the path of the key.
type KeyLocation = (String, String);

impl<'a> SourcePositions<'a> {
    pub(super) fn new(file: &'a Fields, errors: &'a Errors) -> Self {
        SourcePositions { file, errors, workload_tables: OnceCell::new() }
    }

    fn locate_key(&self, table: &Fields, key: &str) -> KeyLocation {
        (self.errors.format_position(table.line_of(key)), table.key_path(key))
    }

    pub fn locate_top_level_key(&self, key: &str) -> KeyLocation {
        self.locate_key(self.file, key)
    }

    /// Returns the position of the entry `name` of a list in `[network]`, or else that of the key or the table.
    pub fn network_position(&self, key: &str, name: &str) -> String {
        let Some(network) = self.file.table("network") else { return String::new() };
        let entries = if name.is_empty() { None } else { network.tables(key) };
        let entry = entries.into_iter().flatten().find(|it| it.text("name").is_some_and(|own| own == name));
        let fallback = if key == "subnets" { "nat" } else { key };
        self.errors.format_position(entry.map_or(network.line_of(fallback), |it| it.line))
    }

    /// Locates a key of `[network]`, if it is set.
    pub fn locate_network_key(&self, key: &str) -> Option<KeyLocation> {
        self.file
            .table("network")
            .filter(|it| it.has(key) && !self.errors.is_from_eksctl(it.line_of(key)))
            .map(|network| self.locate_key(network, key))
    }

    /// Returns the location of the first of `keys` that the node group at `index` sets. If the group sets none of them,
    /// the last of `keys` is used. Returns `None` if the scenario file does not define the group.
    pub fn locate_node_group_key(&self, index: usize, keys: &[&str]) -> Option<KeyLocation> {
        let groups = self.file.table("cluster")?.tables("node_groups")?;
        let group = groups.get(index)?;
        let key = keys.iter().find(|key| group.has(key)).or(keys.last())?;
        (!self.errors.is_from_eksctl(group.line_of(key))).then(|| self.locate_key(group, key))
    }

    /// Returns the source position of a NodePool's key. Returns an empty string for a default NodePool, which no file
    /// defines.
    pub fn node_pool_key_position(&self, name: &str, key: &str) -> String {
        let mut pools = self.file.tables("node_pools").into_iter().flatten();
        let pool = pools.find(|pool| pool.text("name").is_some_and(|found| found == name));
        pool.map(|pool| self.locate_key(pool, key).0).unwrap_or_default()
    }

    /// Returns the source position of a workload's key. If the key is absent, the position of the workload's table is
    /// used. Returns an empty string for a workload that no file defines.
    pub fn workload_key_position(&self, model: &Model, index: usize, key: &str) -> String {
        let Some(deployment) = model.deployments.get(index) else { return String::new() };
        let tables = self.workload_tables.get_or_init(|| index_workload_tables(self.file));
        let table_named = |name: &str| tables.get(&(deployment.namespace.as_str(), name)).copied();
        // A CronJob's Jobs are named `NAME-NUMBER`.
        let cron_job = || {
            let (name, _) = deployment.name.rsplit_once('-').filter(|_| deployment.control.job.is_some())?;
            let mut jobs = self.file.tables("jobs").into_iter().flatten();
            jobs.find(|job| job.has("schedule") && namespace_and_name(job) == Some((&deployment.namespace, name)))
        };
        let table = table_named(&deployment.name).or_else(cron_job);
        table.map(|table| self.errors.format_position(table.line_of(key))).unwrap_or_default()
    }
}

fn namespace_and_name(table: &Fields) -> Option<(&str, &str)> {
    Some((table.text("namespace")?, table.text("name")?))
}

fn index_workload_tables(file: &Fields) -> WorkloadTables<'_> {
    let mut by_name = WorkloadTables::new();
    for table in ["deployments", "jobs"].into_iter().filter_map(|list| file.tables(list)).flatten() {
        if let Some(name) = namespace_and_name(table) {
            by_name.entry(name).or_insert(table);
        }
    }
    by_name
}
