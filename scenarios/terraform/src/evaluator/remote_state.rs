//! Finds the root module whose state `terraform_remote_state` or `tfe_outputs` reads. No backend is read.
//!
//! The name of the state is compared with the `backend` or `cloud` block of each neighbor. If none has that name, a
//! neighbor that names no state may be assumed to write it. Several matches are no match.
//!
//! Source: the Terraform documentation of the backends `s3`, `gcs`, `remote` and `local`.

use super::{Assignment, Evaluator, Root, WORKSPACE_VARIABLE};
use crate::boundary::normalized;
use crate::syntax::Block;
use crate::unknown::Outcome;
use crate::value::{Data, Value};
use std::collections::BTreeMap;
use std::path::Path;

const DEFAULT_WORKSPACE: &str = "default";
const DEFAULT_KEY_PREFIX: &str = "env:";

/// The state that a data source asks for.
struct State {
    backend: String,
    /// The bucket or the organization, if it is known.
    container: Option<String>,
    /// The key or the path, or the name of a workspace in HCP Terraform.
    name: String,
    workspace: Option<String>,
}

/// How a neighbor's backend compares with a [`State`]. A match has the workspace in which the neighbor is applied.
enum Match {
    Stated(Option<String>),
    Possible(Option<String>),
    No,
}

/// The index of a root module, with the workspace in which it is applied.
type Writer = (usize, Option<String>);

fn text_at(object: &Value, name: &str) -> Outcome<Option<String>> {
    object.known()?.field(name).map(|it| Ok(it.exact_text()?.to_string())).transpose()
}

/// Returns the key, the prefix in Google Cloud Storage, or the workspace that a backend states.
fn name_of_state(backend: &Block) -> Option<String> {
    let constant = |name: &str| backend.constant(name).filter(|it| !it.is_empty());
    let workspaces = backend.blocks.iter().find(|it| it.keyword == "workspaces");
    constant("key").or(constant("prefix")).or(workspaces.and_then(|it| it.constant("name")))
}

/// The root modules of an evaluation, by what their backends state. It spares comparing each state with all of them.
#[derive(Default)]
pub(super) struct StateIndex {
    by_name: BTreeMap<String, Vec<usize>>,
    /// Those whose workspaces have a prefix.
    with_prefix: Vec<usize>,
}

impl StateIndex {
    /// Returns the root modules whose backend may state this name. A workspace puts directories before a key.
    fn find(&self, name: &str) -> Vec<usize> {
        let mut found = self.with_prefix.clone();
        for start in [0].into_iter().chain(name.match_indices('/').map(|(at, _)| at + 1)) {
            found.extend(self.by_name.get(&name[start..]).into_iter().flatten());
        }
        found
    }
}

/// What the names of root modules say about their states. By default, they say nothing.
pub trait StateNames {
    /// Whether a root module whose backend does not name its state would usually give it this name.
    fn may_name_state(&self, _root: &Root, _name: &str) -> bool {
        false
    }

    /// Whether a root module has the variables of a workspace, if the name of that tells.
    fn is_of_workspace(&self, _root: &Root, _workspace: &str) -> Option<bool> {
        None
    }
}

impl StateNames for () {}

impl State {
    /// `caller` is the directory of the root module that reads the state.
    fn compare(&self, caller: &Path, directory: &Path, backend: Option<&Block>) -> Match {
        let constant = |name: &str| backend.and_then(|it| it.constant(name)).filter(|it| !it.is_empty());
        let kind = backend.map(|it| it.labels.first().map_or("remote", String::as_str));
        if self.backend == "local" {
            let own = normalized(&directory.join(constant("path").unwrap_or("terraform.tfstate".to_owned())));
            let is_own = kind.is_none_or(|it| it == "local") && own == normalized(&caller.join(&self.name));
            return if is_own { Match::Stated(self.workspace.clone()) } else { Match::No };
        }
        let container = constant("bucket").or(constant("organization"));
        if kind.is_some_and(|it| it != self.backend)
            || container.as_ref().zip(self.container.as_ref()).is_some_and(|(own, asked)| own != asked)
        {
            return Match::No;
        }
        let workspaces = backend.and_then(|it| it.blocks.iter().find(|it| it.keyword == "workspaces"));
        if let Some(prefix) = workspaces.and_then(|it| it.constant("prefix")) {
            return self.name.strip_prefix(&prefix).map_or(Match::No, |it| Match::Stated(Some(it.to_owned())));
        }
        let Some(own) = backend.and_then(name_of_state) else {
            return Match::Possible(if self.backend == "remote" {
                Some(self.name.clone())
            } else {
                self.workspace.clone()
            });
        };
        let prefix = constant("workspace_key_prefix").unwrap_or(DEFAULT_KEY_PREFIX.to_owned());
        let workspace =
            self.name.strip_prefix(&format!("{prefix}/")).and_then(|it| it.strip_suffix(&format!("/{own}")));
        match workspace.filter(|it| !it.contains('/')) {
            Some(workspace) => Match::Stated(Some(workspace.to_owned())),
            None if own == self.name => Match::Stated(self.workspace.clone()),
            None => Match::No,
        }
    }
}

impl Evaluator<'_> {
    /// Returns the root module that writes the state of a data source, or `None` if that is not known.
    pub(super) fn outputs_of_state(&mut self, resource: usize) -> Outcome<Option<Value>> {
        if self.roots.len() == 1 {
            return Ok(None);
        }
        let Some(state) = self.state_of(resource)? else { return Ok(None) };
        let named = if state.backend == "local" { Vec::new() } else { self.state_index().find(&state.name) };
        let [mut stated, mut assumed] = self.writers_of(&state, &named)?;
        if stated.is_empty() {
            [stated, assumed] = self.writers_of(&state, &Vec::from_iter(0..self.roots.len()))?;
        }
        let is_assumed = stated.is_empty();
        let mut matches = if is_assumed { assumed } else { stated };
        if is_assumed || matches.len() > 1 {
            matches.retain(|(index, _)| !self.root_at(*index).is_of_other_environment);
        }
        let [(index, workspace)] = &matches[..] else { return Ok(None) };
        let (was_read, module) = (self.roots[*index].is_read, self.open(*index));
        if let Some(workspace) = workspace.as_deref().map(Value::from) {
            let variables = &mut self.roots[*index].variables;
            if was_read && variables.get(WORKSPACE_VARIABLE).is_some_and(|it| it.order(&workspace).is_ne()) {
                return Ok(None);
            }
            variables.insert(WORKSPACE_VARIABLE.to_owned(), workspace);
        }
        self.roots[*index].is_read = true;
        if is_assumed && *index != super::MAIN {
            self.result.assumed_joins.push((self.resources[resource].address.clone(), index - 1));
        }
        Ok(Some(Data::Module(module).into()))
    }

    fn state_index(&mut self) -> &StateIndex {
        let index = self.state_index.take().unwrap_or_else(|| {
            let mut index = StateIndex::default();
            for root in 0..self.roots.len() {
                let directory = &self.root_at(root).directory;
                let Some(backend) = self.sources.configuration(directory).backend.clone() else { continue };
                if backend.blocks.iter().any(|it| it.keyword == "workspaces" && it.constant("prefix").is_some()) {
                    index.with_prefix.push(root);
                } else if let Some(name) = name_of_state(&backend) {
                    index.by_name.entry(name).or_default().push(root);
                }
            }
            index
        });
        self.state_index.insert(index)
    }

    /// Returns those of `roots` whose backend names a state, and those that are only named like it.
    fn writers_of(&mut self, state: &State, roots: &[usize]) -> Outcome<[Vec<Writer>; 2]> {
        let (mut stated, mut assumed, caller) = (Vec::new(), Vec::new(), self.root());
        for &index in roots {
            self.spend(10)?;
            let root = self.root_at(index);
            let backend = self.sources.configuration(&root.directory).backend.clone();
            // The tfvars files of another environment cannot be those of this state.
            let has_files = root.assignments.iter().any(|it| matches!(it, Assignment::FoundFile(_)));
            let found = state.compare(&caller.directory, &root.directory, backend.as_deref());
            let is_of_workspace = match &found {
                Match::Stated(Some(workspace)) => self.inputs.names.is_of_workspace(root, workspace),
                _ => None,
            };
            match found {
                _ if root.directory == caller.directory => {}
                _ if !is_of_workspace.unwrap_or(!(root.is_of_other_environment && has_files)) => {}
                Match::Stated(workspace) => stated.push((index, workspace)),
                Match::Possible(workspace) if self.inputs.names.may_name_state(root, &state.name) => {
                    assumed.push((index, workspace))
                }
                _ => {}
            }
        }
        Ok([stated, assumed])
    }

    fn state_of(&mut self, resource: usize) -> Outcome<Option<State>> {
        let mut argument = |name: &str| -> Outcome<Option<String>> {
            let value = self.set_attribute(resource, name)?;
            if value.is_null() { Ok(None) } else { Ok(Some(value.exact_text()?.to_string())) }
        };
        let (workspace, container) = (argument("workspace")?, argument("organization").ok().flatten());
        let Some(backend) = argument("backend")? else {
            return Ok(workspace.map(|name| State { backend: "remote".to_owned(), container, name, workspace: None }));
        };
        let (config, workspace) =
            (self.set_attribute(resource, "config")?, workspace.filter(|it| it != DEFAULT_WORKSPACE));
        let container = ["bucket", "organization"].iter().find_map(|it| text_at(&config, it).ok().flatten());
        let name = match (backend.as_str(), &workspace) {
            ("local", _) => text_at(&config, "path")?,
            ("gcs", _) => text_at(&config, "prefix")?,
            ("remote", _) => {
                let Some(block) = config.known()?.field("workspaces") else { return Ok(None) };
                let block = block.items().ok().and_then(<[Value]>::first).unwrap_or(block);
                let prefixed = text_at(block, "prefix")?.zip(workspace.clone()).map(|(prefix, name)| prefix + &name);
                text_at(block, "name")?.or(prefixed)
            }
            ("s3", Some(workspace)) => {
                let prefix = text_at(&config, "workspace_key_prefix")?.unwrap_or(DEFAULT_KEY_PREFIX.to_owned());
                text_at(&config, "key")?.map(|key| format!("{prefix}/{workspace}/{key}"))
            }
            _ => text_at(&config, "key")?,
        };
        Ok(name.map(|name| State { backend, container, name, workspace }))
    }
}
