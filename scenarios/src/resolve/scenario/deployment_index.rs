//! Matches the `[[deployments]]` tables of a scenario with the planned workloads, by namespace and name.

use crate::tables::fields::Fields;
use sim_eks::plan::PlannedWorkload;
use sim_kernel::SortedMap;

/// The index of each workload in `Plan::deployments`.
pub(super) struct DeploymentIndex(SortedMap<String, usize>);

impl DeploymentIndex {
    /// Indexes the workloads. Of two with the same name, the first is found.
    pub fn of(deployments: &[PlannedWorkload]) -> DeploymentIndex {
        let mut indices = SortedMap::new();
        for (index, planned) in deployments.iter().enumerate() {
            indices.entry(format!("{}/{}", planned.namespace, planned.name)).or_insert(index);
        }
        DeploymentIndex(indices)
    }

    pub fn find(&self, namespace: &str, name: &str) -> Option<usize> {
        self.0.get(&format!("{namespace}/{name}")).copied()
    }

    /// Returns the index of the workload that a table describes.
    pub fn find_table(&self, fields: &Fields) -> Option<usize> {
        self.find(fields.text("namespace")?, fields.text("name")?)
    }
}

/// Returns the table of each workload. Generated workloads, Jobs and add-ons have none.
pub(super) fn tables_by_deployment<'f>(file: &'f Fields, deployments: &[PlannedWorkload]) -> Vec<Option<&'f Fields>> {
    let (index, mut tables) = (DeploymentIndex::of(deployments), vec![None; deployments.len()]);
    for fields in file.tables("deployments").into_iter().flatten() {
        if let Some(deployment) = index.find_table(fields) {
            tables[deployment].get_or_insert(fields);
        }
    }
    tables
}
