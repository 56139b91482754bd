//! The result of importing the user's files. The `load` functions merge this result into a scenario.

use crate::tables::account::AccountEntry;
use crate::tables::object_references::References;
use crate::tables::resource_ids::ResourceIds;
use crate::tables::terraform_addresses::{TerraformAddresses, attributes_of_key};
use crate::tables::tree::{Item, Line};
use crate::text::problem::{InputError, InputErrors};
use sim_eks::model::Memo;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::Note;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The user's cluster and workloads, converted to scenario tables.
#[derive(Clone, Debug, PartialEq)]
pub struct Imported {
    /// The input files, in the order in which they were read.
    pub(crate) files: Vec<PathBuf>,
    /// The settings files among `files` that were found in a directory and are invalid.
    pub(crate) unused_files: Vec<PathBuf>,
    /// The errors of the first of those, unless unread input may explain them.
    pub(crate) settings_errors: Option<InputErrors>,
    /// The eksctl file, if there is one.
    pub(crate) eksctl_file: Option<EksctlSource>,
    /// Whether the input is a design, as `ekssim init` writes it, and has no Kubernetes objects.
    pub(crate) has_design: bool,
    pub(crate) tables: Item,
    pub(crate) notes: Vec<Note>,
    pub(crate) other_files: Option<Diagnostic>,
    /// The diagnostics that have commands. No table holds a command, because a stranger's file could state one too.
    pub(crate) with_commands: Vec<Diagnostic>,
    /// The errors of the objects that were left out, unless a placeholder explains them.
    pub(crate) invalid_objects: Vec<InputError>,
    pub(crate) objects: BTreeMap<String, u64>,
    /// The error to report if the input has no workloads. Without this error, a built-in scenario would silently
    /// simulate its own example pods.
    pub(crate) missing_workloads_error: Option<InputError>,
    pub(crate) addresses: TerraformAddresses,
    pub(crate) resource_ids: ResourceIds,
    pub(crate) references: References,
    pub(crate) account: Vec<AccountEntry>,
    /// The cache that all models of this input share.
    pub(crate) memo: Memo,
}

/// The path and contents of an eksctl file.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct EksctlSource {
    pub path: PathBuf,
    /// The file's contents, with placeholders substituted.
    pub text: String,
    /// In a comparison, the contents before the change. What differs from them outranks a dump.
    pub deployed_text: Option<String>,
}

impl Imported {
    /// Creates an import without notes.
    pub(crate) fn of_tables(files: Vec<PathBuf>, eksctl_file: Option<EksctlSource>, tables: Item) -> Imported {
        Imported {
            files,
            unused_files: Vec::new(),
            settings_errors: None,
            eksctl_file,
            has_design: false,
            tables,
            notes: Vec::new(),
            other_files: None,
            with_commands: Vec::new(),
            invalid_objects: Vec::new(),
            objects: BTreeMap::new(),
            missing_workloads_error: None,
            addresses: TerraformAddresses::default(),
            resource_ids: ResourceIds::default(),
            references: References::default(),
            account: Vec::new(),
            memo: Memo::default(),
        }
    }

    /// Returns the importer's notes: warnings, defaults that were applied, and features that are not modeled.
    pub fn notes(&self) -> &[Note] {
        &self.notes
    }

    /// Returns the fate of each entry point, hop, maker of pods, volume and host of a known kind.
    pub fn account(&self) -> &[AccountEntry] {
        &self.account
    }

    /// Returns the note that counts the files of other tools in the directories.
    pub fn other_files(&self) -> Option<&Diagnostic> {
        self.other_files.as_ref()
    }

    /// Returns the errors of the objects in a directory that are invalid as they are written, and were left out.
    pub fn invalid_objects(&self) -> &[InputError] {
        &self.invalid_objects
    }

    /// Returns the paths of the imported files, as the user gave them on the command line.
    pub fn files(&self) -> &[PathBuf] {
        &self.files
    }

    /// Returns the `-f` argument for the file at `index` in [`Imported::files`]. If the user selected one cluster in a
    /// Terraform file, the argument has the form `FILE#ADDRESS`. Returns `None` for an invalid settings file that was
    /// found in a directory, and for the source of rendered manifests.
    pub fn argument_of(&self, index: usize) -> Option<PathBuf> {
        if self.addresses.rendered_files.contains_key(&(index as u32 + 1)) {
            return None;
        }
        let mut argument =
            self.files.get(index).filter(|file| !self.unused_files.contains(file))?.clone().into_os_string();
        if let Some(selector) = self.addresses.cluster_selectors.get(&(index as u32 + 1)) {
            argument.push(format!("#{selector}"));
        }
        Some(argument.into())
    }

    /// Returns the tfvars files that the chosen environment gave to its Terraform source.
    pub fn variable_files(&self) -> &[PathBuf] {
        &self.addresses.variable_files
    }

    /// Returns the file and address of the Terraform resource that defines a node group, if any. For source, returns
    /// the line that sets a key of the group.
    pub fn terraform_place_of_group(&self, group: &str, key: &str) -> Option<String> {
        let groups = self.tables.get("cluster")?.list("node_groups")?;
        self.terraform_resource_at(groups.iter().find(|table| table.text("name") == Some(group))?.get("min")?.line, key)
    }

    /// Returns the file and address of the Terraform resource at `line`. The importer gives each Terraform resource a
    /// synthetic line number. Returns `None` if `line` is not such a number. For source, returns the line that sets `key`.
    pub(crate) fn terraform_resource_at(&self, line: Line, key: &str) -> Option<String> {
        if let Some(lines) = self.addresses.source_lines.get(&line) {
            return Some(lines.full_place_of(attributes_of_key(key)));
        }
        let address = self.addresses.get(line)?;
        Some(format!("{}: {address}", self.files.get((line.file as usize).checked_sub(1)?)?.display()))
    }

    pub(crate) fn addresses(&self) -> &TerraformAddresses {
        &self.addresses
    }

    /// Returns the number of imported objects of each kind.
    pub fn objects(&self) -> &BTreeMap<String, u64> {
        &self.objects
    }

    /// Whether the input defines the cluster itself, as opposed to only workloads.
    pub fn has_cluster(&self) -> bool {
        self.eksctl_file.is_some() || self.tables.get("cluster").is_some()
    }

    /// Returns whether the files define any workload. If not, a built-in scenario runs its example pods.
    pub fn has_workloads(&self) -> bool {
        has_workloads(&self.tables)
    }

    /// Returns the error for input whose workloads are missing, for example if it has only Argo CD Applications.
    pub(crate) fn missing_workloads_error(&self) -> Option<&InputError> {
        self.missing_workloads_error.as_ref()
    }

    /// Drops that error if there is a cluster to judge, and its cause is in one of `files`.
    pub(crate) fn expect_no_workloads_from(&mut self, files: &[PathBuf]) {
        let has_cluster =
            self.has_cluster() || self.with_commands.iter().any(|it| it.kind == DiagnosticKind::UnreadCluster);
        self.missing_workloads_error.take_if(|it| has_cluster && files.contains(&it.file));
    }

    /// Returns the eksctl file that defines the cluster.
    pub(crate) fn eksctl_source(&self) -> Option<&EksctlSource> {
        self.eksctl_file.as_ref()
    }

    /// Returns the path of the eksctl file, if there is one.
    pub fn eksctl_path(&self) -> Option<&PathBuf> {
        self.eksctl_file.as_ref().map(|cluster| &cluster.path)
    }

    /// Returns the imported scenario tables.
    pub(crate) fn tables(&self) -> &Item {
        &self.tables
    }
}

pub(crate) fn has_workloads(tables: &Item) -> bool {
    ["deployments", "jobs", "daemon_sets", "workload"].iter().any(|key| tables.get(key).is_some())
}
