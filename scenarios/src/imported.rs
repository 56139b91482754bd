//! The result of an import, which the loaders merge into a scenario.

use crate::problem::InputError;
use crate::scenario::addresses::Addresses;
use crate::scenario::tree::{Item, Line};
use sim_eks::plan::Note;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// What people have, as tables of a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct Imported {
    /// The files that it comes from, in the order in which they were read.
    pub(crate) files: Vec<PathBuf>,
    /// The eksctl file among them.
    pub(crate) cluster: Option<ClusterText>,
    pub(crate) tables: Item,
    pub(crate) notes: Vec<Note>,
    pub(crate) objects: BTreeMap<String, u64>,
    /// Why a scenario must not run on its example pods in place of the missing workloads.
    pub(crate) no_workload: Option<InputError>,
    pub(crate) addresses: Addresses,
}

/// An eksctl file that was read.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClusterText {
    pub path: PathBuf,
    /// Its text, with placeholders filled in.
    pub text: String,
}

impl Imported {
    /// What was assumed, left out, and does not do what its author wants.
    pub fn notes(&self) -> &[Note] {
        &self.notes
    }

    /// The files that were read, as the user named them.
    pub fn files(&self) -> &[PathBuf] {
        &self.files
    }

    /// The argument of `-f` that reads the file with this index in [`Imported::files`] again. It has the `#ADDRESS` that chose a
    /// cluster in a Terraform file.
    pub fn argument_of(&self, index: usize) -> Option<PathBuf> {
        let mut argument = self.files.get(index)?.clone().into_os_string();
        if let Some(selector) = self.addresses.selectors.get(&(index as u32 + 1)) {
            argument.push(format!("#{selector}"));
        }
        Some(argument.into())
    }

    /// The file and address of the Terraform resource that defines a node group, if one does.
    pub fn resource_of_group(&self, group: &str) -> Option<String> {
        let groups = self.tables.get("cluster")?.list("node_groups")?;
        self.resource_at(groups.iter().find(|table| table.text("name") == Some(group))?.get("min")?.line)
    }

    /// The file and address of the Terraform resource that a line stands for.
    pub(crate) fn resource_at(&self, line: Line) -> Option<String> {
        let address = self.addresses.get(line)?;
        Some(format!("{}: {address}", self.files.get((line.file as usize).checked_sub(1)?)?.display()))
    }

    pub(crate) fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// How many objects of each kind there were.
    pub fn objects(&self) -> &BTreeMap<String, u64> {
        &self.objects
    }

    /// Whether it has a cluster, and not only what runs on one.
    pub fn has_cluster(&self) -> bool {
        self.cluster.is_some() || self.tables.get("cluster").is_some()
    }

    /// The error for input whose workloads are missing, such as Argo CD Applications alone.
    pub(crate) fn no_workload(&self) -> Option<&InputError> {
        self.no_workload.as_ref()
    }

    /// The eksctl file that its cluster comes from.
    pub(crate) fn cluster_file(&self) -> Option<&ClusterText> {
        self.cluster.as_ref()
    }

    /// The path of that file.
    pub fn eksctl_path(&self) -> Option<&PathBuf> {
        self.cluster.as_ref().map(|cluster| &cluster.path)
    }

    /// The tables of a scenario that stand for it.
    pub(crate) fn tables(&self) -> &Item {
        &self.tables
    }
}
