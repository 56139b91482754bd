//! What a model is built from: the scenario's text, the user's files, and the overrides of the command line.

use super::eksctl_tables::Translation;
use super::{SourcePositions, TraceRequest};
use crate::known::library::{find_built_in, library};
use crate::tables::set_overrides::KeyOverride;
use crate::tables::terraform_addresses::TerraformAddresses;
use crate::tables::tree::{Item, Line, Node};
use crate::tables::{own_scenario, user_input};
use crate::tables::{set_overrides, tree};
use crate::text::problem::{InputError, InputErrors};
use sim_eks::Model;
use sim_eks::model::Memo;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::NoteTopic;
use std::path::{Path, PathBuf};

/// The tables that the importer has built from the user's files, with source positions. These tables are merged into
/// the scenario.
#[derive(Clone, Copy)]
pub(crate) struct ImportedTables<'a> {
    /// The imported files. The source positions in `tables` refer to them.
    pub files: &'a [PathBuf],
    /// Whether the files are a design.
    pub has_design: bool,
    pub tables: &'a Item,
    pub addresses: &'a TerraformAddresses,
    /// The cache that all models of these tables share.
    pub memo: &'a Memo,
    /// The importer's diagnostics that have commands.
    pub with_commands: &'a [Diagnostic],
}

/// The functions that [`super::build`] calls to read an eksctl file and to lint a model. They are passed as callbacks
/// to avoid a dependency cycle between modules.
pub(crate) struct Hooks<'a> {
    pub read_eksctl: &'a EksctlReaderFn<'a>,
    /// Adds the lint warnings to a model. Called only if the scenario has no errors.
    pub lint: &'a dyn Fn(&mut Model, &SourcePositions<'_>),
}

/// A function that translates an eksctl file, with `--set` overrides or, without any, as it was deployed.
type EksctlReaderFn<'a> = dyn Fn(&Path, Option<&[KeyOverride]>) -> Result<Translation, InputErrors> + 'a;

/// The command-line inputs that override a scenario.
#[derive(Clone)]
pub(crate) struct Overrides<'a> {
    /// The eksctl file that replaces the scenario's cluster.
    pub eksctl_path: Option<&'a Path>,
    /// Whether the user's input replaces the scenario's cluster.
    pub replaces_cluster: bool,
    /// Whether the eksctl file is that of `--cluster`, which also replaces the cluster of a dump.
    pub is_what_if: bool,
    /// The `--set` overrides of scenario keys.
    pub scenario_keys: Vec<KeyOverride>,
    /// The `--set` overrides that apply to the eksctl file. Empty if the cluster does not come from an eksctl file.
    pub eksctl_keys: Vec<KeyOverride>,
    /// The `--set` overrides of parameters.
    pub parameters: Vec<String>,
    /// Whether to use the median of every distribution and disable jitter (`--no-jitter`).
    pub no_jitter: bool,
    /// The pod trace options from the command line.
    pub pod_trace: TraceRequest<'a>,
    pub imported: Option<ImportedTables<'a>>,
}

impl Overrides<'_> {
    pub fn has_workloads(&self) -> bool {
        self.imported.is_some_and(|imported| imported.tables.get("deployments").is_some())
    }

    /// Returns a note that the scenario's example cluster or example pods are used. This happens if the user provides
    /// workloads without a cluster, or a cluster without workloads.
    pub(super) fn example_input_note(&self, plan: &Model, has_stand_in: bool) -> Option<Diagnostic> {
        let has_pods = self.has_workloads() || plan.pod_trace.is_some();
        let is_warned = sim_eks::spec::Spec::of(plan).has_note(NoteTopic::NoWorkloads);
        let text = match (self.replaces_cluster, has_pods) {
            _ if has_stand_in => {
                "no input file describes a cluster, so a stand-in with spare nodes in three zones is used; add your cluster with -f"
            }
            (false, true) => {
                "no input file describes a cluster, so the scenario's example cluster is used; add your cluster with -f"
            }
            (true, false) if !is_warned => {
                "no input file has workloads, so the scenario's example pods are used; add your workloads with -f"
            }
            _ => return None,
        };
        Some(Diagnostic::new(DiagnosticKind::AppliedDefault, "", NoteTopic::EXAMPLE_FIELD, text))
    }

    /// Moves the `--set` overrides of cluster settings from `scenario_keys` to `eksctl_keys` if the cluster comes from
    /// an eksctl file.
    pub(super) fn split_eksctl_keys(&mut self, scenario: &Item) {
        if self.eksctl_path.is_some() || scenario.text("cluster").is_some() {
            let targets_cluster =
                |set: &KeyOverride| ["cluster", set_overrides::NODES_KEY].contains(&set.segments[0].as_str());
            let is_other_file = |set: &KeyOverride| set.segments.len() == 1 && set.segments[0] == "cluster";
            let keys = std::mem::take(&mut self.scenario_keys).into_iter();
            (self.eksctl_keys, self.scenario_keys) = keys.partition(|set| targets_cluster(set) && !is_other_file(set));
        }
    }
}

/// A scenario's name and text.
pub(crate) struct ScenarioSource {
    pub name: String,
    /// The file name to show in error messages.
    pub file: PathBuf,
    /// The directory against which relative paths in the file are resolved. Built-in scenarios have no relative paths.
    pub folder: PathBuf,
    pub text: String,
    /// Whether the text is that of a file, and not compiled into the program.
    pub is_from_file: bool,
    /// The tables and warnings of a scenario that was converted from another format. They replace `text`.
    pub converted: Option<(Item, Vec<Diagnostic>)>,
}

impl ScenarioSource {
    pub(super) fn tables(&self) -> Result<Item, InputError> {
        match &self.converted {
            Some((tables, _)) => Ok(tables.clone()),
            None => tree::parse(&self.text).map_err(|error| {
                InputError::new(&self.file, error.line, "", format!("invalid TOML: {}", error.message))
            }),
        }
    }

    /// Whether the scenario's cluster and workloads are examples, which those of the user's files replace.
    pub(super) fn has_examples(&self, scenario: &Item) -> bool {
        !self.is_from_file
            || self.is_built_in()
            || library().iter().any(|known| known.text == self.text)
            || ["own_cluster", "target"].iter().any(|key| scenario.get(key).is_some())
            || scenario.get("example_workloads").is_some_and(|it| it.node == Node::Flag(true))
    }

    /// Returns the scenario with the tables of the user's files.
    pub(super) fn merge(&self, scenario: &Item, user: &Item) -> Item {
        if self.has_examples(scenario) {
            user_input::merge_into(scenario, user)
        } else {
            own_scenario::merge(scenario, user)
        }
    }

    /// Returns the file that a value names. The importer has resolved those of the user's files.
    pub(super) fn path_at(&self, line: Line, text: &str) -> PathBuf {
        let is_imported = line.file > 0 && line.number > 0;
        if is_imported { PathBuf::from(text) } else { self.folder.join(text) }
    }

    pub fn is_built_in(&self) -> bool {
        find_built_in(&self.name).is_some_and(|known| known.text == self.text)
    }

    /// Whether this is a scenario by which `size` judges a cluster.
    pub(super) fn is_about_capacity(&self) -> bool {
        self.is_built_in() && self.name.starts_with("incidents/capacity")
    }

    /// Whether the service limits in the user's files apply. They do unless the scenario only measures, as those of a
    /// benchmark suite or of the year do.
    pub(super) fn accepts_service_limits(&self, tree: &Item, sets: &[KeyOverride]) -> bool {
        self.is_users()
            || self.is_in_library()
            || self.is_about_capacity()
            || tree.get("service_limits").is_some()
            || sets.iter().any(|set| set.segments[0] == "service_limits")
    }

    /// Whether the user wrote it, as a scenario file or as an experiment.
    pub(super) fn is_users(&self) -> bool {
        self.is_from_file || self.converted.is_some()
    }

    /// Whether the scenario belongs to a benchmark suite or to the year, in which a random node fails.
    pub(super) fn only_measures(&self) -> bool {
        self.is_built_in() && !self.is_in_library() && self.name != "incidents/audit"
    }

    /// Whether `ekssim scenarios` lists this scenario. Unlike `is_built_in`, this is false for benchmark scenarios.
    pub(super) fn is_in_library(&self) -> bool {
        self.is_built_in() && library().iter().any(|known| known.text == self.text)
    }

    /// Creates the source of a scenario that is compiled into the program.
    pub fn internal(name: &str, text: &str) -> ScenarioSource {
        let (file, text) = (PathBuf::from(format!("{name}.toml")), text.to_owned());
        ScenarioSource {
            name: name.to_owned(),
            file,
            folder: PathBuf::new(),
            text,
            is_from_file: false,
            converted: None,
        }
    }
}
