//! Applies `--set` arguments to copies of the user's manifests.
//!
//! Each argument is also applied to a copy of the imported scenario tables. The tables must stay up to date, because a
//! later argument may use a list index or a key that exists only in the scenario format, such as `spread_zones`.

use super::{allow_list, kustomize};
use crate::tables::manifests::Manifests;
use crate::tables::manifests::value::{Value, map};
use crate::tables::set_overrides::{self, has_entry_name, split_key_path};
use crate::tables::tree::{Item, Line, Node};
use crate::text::typed_quantity::{kubernetes_cpu, kubernetes_memory};
use sim_eks::Model;
use sim_eks::quantity::parse_duration;

/// A parsed `--set` argument.
pub(super) struct SetArgument<'s> {
    pub text: &'s str,
    path: Vec<String>,
    pub value: &'s str,
}

/// The reason why a `--set` argument cannot be turned into a patch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PatchError {
    /// No manifest field corresponds to the `--set` argument.
    NoManifestField,
    ManifestNotInInput,
    /// A controller owns the object and would undo the patch.
    OwnedByController,
    /// The manifest has a form that cannot be edited safely.
    Unsupported,
    /// The patch would repeat a value that is not on the allow-list.
    MayRepeatSecret,
}

pub(super) type EditResult<T = ()> = Result<T, PatchError>;

impl PatchError {
    /// Appends this reason to the text of a manual step.
    pub fn append_to(self, text: String) -> String {
        text + match self {
            PatchError::NoManifestField => "",
            PatchError::ManifestNotInInput => " Its manifest is not in the input.",
            PatchError::OwnedByController => {
                " Change the resource that owns it, because its controller would undo a patch."
            }
            PatchError::Unsupported => " Its manifest cannot be patched safely.",
            PatchError::MayRepeatSecret => " A patch would repeat text from its manifest that may be secret.",
        }
    }
}

impl<'s> SetArgument<'s> {
    pub fn parse(text: &'s str) -> SetArgument<'s> {
        let (path, value) = text.split_once('=').unwrap_or((text, ""));
        SetArgument { text, path: split_key_path(path.trim()), value: value.trim() }
    }

    pub fn path(&self) -> Vec<&str> {
        self.path.iter().map(String::as_str).collect()
    }

    pub fn is_null(&self) -> bool {
        self.value == "null"
    }

    pub fn parse_integer(&self) -> EditResult<u64> {
        self.value.parse().map_err(|_| PatchError::Unsupported)
    }

    /// Parses the value as a duration in whole seconds, rounded up.
    pub fn parse_seconds(&self) -> EditResult<u64> {
        let duration = parse_duration(self.value).map_err(|_| PatchError::Unsupported)?;
        Ok(duration.as_nanos().div_ceil(1_000_000_000))
    }

    /// Returns the value for a manifest. Kubernetes rejects some quantities that `--set` takes, such as `1GB`.
    pub fn manifest_value(&self) -> String {
        match self.path.last().map(String::as_str) {
            Some("cpu" | "cpu_limit") => kubernetes_cpu(self.value),
            Some("memory" | "memory_limit") => kubernetes_memory(self.value),
            _ => self.value.to_owned(),
        }
    }

    /// Parses the value as a Kubernetes `IntOrString`, such as `2` or `25%`.
    pub fn int_or_percent(&self) -> Value {
        self.parse_integer().map_or_else(|_| self.value.into(), Value::from)
    }

    /// Splits `a,b`, `{a,b}` or `["a", "b"]` into items. Items cannot contain commas.
    pub fn list_items(&self) -> Vec<&'s str> {
        let items = self.value.trim_matches(['[', ']', '{', '}']).split(',');
        items.map(|item| item.trim_matches([' ', '"', '\''])).filter(|item| !item.is_empty()).collect()
    }
}

/// A `--set` argument, together with the imported scenario table before and after the argument is applied.
pub(super) struct EditRequest<'t> {
    pub setting: &'t SetArgument<'t>,
    /// The part of the `--set` path after the table's name. For `deployments.web.replicas`, this is `["replicas"]`.
    pub key_path: &'t [&'t str],
    pub table_before: &'t Item,
    pub table_after: &'t Item,
}

impl EditRequest<'_> {
    pub fn name(&self) -> &str {
        self.table_before.text("name").unwrap_or_default()
    }

    pub fn namespace(&self) -> &str {
        self.table_before.text("namespace").unwrap_or("default")
    }

    /// Compares the list `key` before and after the `--set` argument is applied. Returns the removed strings and the
    /// added strings.
    pub fn removed_and_added_items(&self, key: &str) -> [Vec<&str>; 2] {
        let [before, after] = [self.table_before, self.table_after].map(|table| list_item_texts(table, key));
        [(&before, &after), (&after, &before)]
            .map(|(these, those)| these.iter().copied().filter(|text| !those.contains(text)).collect())
    }
}

fn list_item_texts<'t>(table: &'t Item, key: &str) -> Vec<&'t str> {
    table.list(key).unwrap_or_default().iter().map(scalar_text).collect()
}

/// Returns the text of a scalar, or an empty string for any other value.
pub(super) fn scalar_text(item: &Item) -> &str {
    match &item.node {
        Node::Text(text) | Node::Integer(text) | Node::Float(text) => text,
        Node::Flag(true) => "true",
        Node::Flag(false) => "false",
        _ => "",
    }
}

/// Holds the manifests while they are being edited.
pub(super) struct ManifestEditor<'a> {
    pub manifests: &'a Manifests,
    /// The user's objects in the order of `manifests`, followed by the objects that the edits have added.
    pub objects: Vec<Value>,
    pub tables: Item,
    /// The model with all changes applied.
    pub model: &'a Model,
    notes: Vec<String>,
    pub original_load_overrides: Vec<String>,
}

/// The edited objects, with notes for the user.
pub(super) struct EditedManifests {
    pub objects: Vec<Value>,
    pub notes: Vec<String>,
    pub original_load_overrides: Vec<String>,
}

impl<'a> ManifestEditor<'a> {
    pub fn new(manifests: &'a Manifests, tables: Option<&Item>, model: &'a Model) -> ManifestEditor<'a> {
        let objects = manifests.objects.iter().map(|manifest| manifest.object.clone()).collect();
        let tables = tables.cloned().unwrap_or(Item { line: Line::default(), node: Node::Table(Vec::new()) });
        ManifestEditor { manifests, objects, tables, model, notes: Vec::new(), original_load_overrides: Vec::new() }
    }

    pub fn finish(self) -> EditedManifests {
        EditedManifests {
            objects: self.objects,
            notes: self.notes,
            original_load_overrides: self.original_load_overrides,
        }
    }

    /// Applies a `--set` argument to the Kubernetes objects that it affects. On error, the objects are left unchanged.
    pub fn edit(&mut self, setting: &SetArgument<'_>) -> EditResult {
        let earlier: Vec<(usize, Value)> = self.edited_indices().map(|at| (at, self.objects[at].clone())).collect();
        let (object_count, note_count) = (self.objects.len(), self.notes.len());
        let result = self.apply(setting).and_then(|()| self.check_allow_list());
        if result.is_err() {
            self.objects.truncate(object_count);
            self.notes.truncate(note_count);
            for index in self.edited_indices().collect::<Vec<usize>>() {
                self.objects[index] = self.manifests.objects[index].object.clone();
            }
            earlier.into_iter().for_each(|(index, object)| self.objects[index] = object);
        }
        result
    }

    /// Returns the indices of the user's objects that differ from their manifests.
    fn edited_indices(&self) -> impl Iterator<Item = usize> {
        (0..self.manifests.objects.len()).filter(|at| self.objects[*at] != self.manifests.objects[*at].object)
    }

    fn check_allow_list(&self) -> EditResult {
        let repeats = |index: usize| {
            let (before, after) = (&self.manifests.objects[index].object, &self.objects[index]);
            allow_list::repeats_redacted_value(before, after, &kustomize::patch_between(before, after))
        };
        if self.edited_indices().any(repeats) { Err(PatchError::MayRepeatSecret) } else { Ok(()) }
    }

    fn apply(&mut self, setting: &SetArgument<'_>) -> EditResult {
        let path = setting.path();
        let (list, name, key) = match path[..] {
            ["services", name, "traffic_distribution"] => return self.set_traffic_distribution(name, setting),
            ["autoscaler", "kind"] => return Err(PatchError::NoManifestField),
            ["autoscaler", _, ..] => ("autoscaler", "", &path[1..]),
            [list, name, _, ..] => (list, name, &path[2..]),
            _ => return Err(PatchError::NoManifestField),
        };
        let edit = match list {
            "deployments" => ManifestEditor::edit_deployment,
            "daemon_sets" => ManifestEditor::edit_daemon_set,
            "autoscaler" => ManifestEditor::edit_node_autoscaler,
            "disruption_budgets" => ManifestEditor::edit_pdb,
            "resource_quotas" => ManifestEditor::edit_quota,
            "load_balancers" => ManifestEditor::edit_load_balancer,
            "webhooks" => ManifestEditor::edit_webhook,
            "node_pools" => ManifestEditor::edit_node_pool,
            "proxies" => ManifestEditor::edit_istio_sidecar,
            _ => return Err(PatchError::NoManifestField),
        };
        let before = self.imported_table(list, name).ok_or(PatchError::ManifestNotInInput)?.clone();
        if !set_overrides::apply(
            &mut self.tables,
            &set_overrides::split_keys_and_parameters(&[setting.text.to_owned()]).0,
            Line::default(),
        )
        .is_empty()
        {
            return Err(PatchError::NoManifestField);
        }
        let after = self.imported_table(list, name).ok_or(PatchError::NoManifestField)?.clone();
        edit(self, &EditRequest { setting, key_path: key, table_before: &before, table_after: &after })
    }

    /// Returns the entry called `name` in the imported scenario list `list`, such as `deployments`. If `name` is empty,
    /// returns the top-level table `list`, such as `autoscaler`.
    pub fn imported_table(&self, list: &str, name: &str) -> Option<&Item> {
        let list = self.tables.get(list)?;
        if name.is_empty() { Some(list) } else { list.items().iter().find(|item| has_entry_name(item, name)) }
    }

    /// Returns the index of the first matching object.
    pub fn find_object_index(&self, predicate: impl Fn(&Value) -> bool) -> Option<usize> {
        self.objects.iter().position(predicate)
    }

    /// Returns the index of the Kubernetes object from which `table` was imported. The object must match `predicate`,
    /// and the table's source line must be within the object's text.
    ///
    /// Several objects can qualify, because minified JSON has all objects on one line. In that case, the object with
    /// the longest name is chosen, because callers match names by prefix.
    pub fn source_object_index(&self, table: &Item, predicate: impl Fn(&Value) -> bool) -> EditResult<usize> {
        let lines = || self.manifests.objects.iter().map(|manifest| manifest.line);
        let start = lines().filter(|line| line.file == table.line.file && *line <= table.line).max();
        let candidates =
            lines().enumerate().filter(|(index, line)| Some(*line) == start && predicate(&self.objects[*index]));
        let longest = candidates.map(|(index, _)| index).max_by_key(|index| self.objects[*index].name().len());
        self.require_editable(longest)
    }

    /// Unwraps the object index in `found`. Returns an error if the object is missing, has no name, or is owned by a
    /// controller.
    pub fn require_editable(&self, found: Option<usize>) -> EditResult<usize> {
        match found.filter(|index| !self.objects[*index].name().is_empty()) {
            None => Err(PatchError::ManifestNotInInput),
            Some(index) if self.objects[index].has_controller_owner() => Err(PatchError::OwnedByController),
            Some(index) => Ok(index),
        }
    }

    /// Adds a new object for a workload, such as a PodDisruptionBudget, and returns the new object's index. The new
    /// object gets the workload's namespace and name. A numeric suffix is added if the name is taken.
    pub fn add_object_for_workload(&mut self, workload: usize, api_version: &str, kind: &str, spec: Value) -> usize {
        let owner = &self.objects[workload];
        let is_free = |name: &String| {
            self.find_object_index(|other| {
                other.kind() == kind && other.namespace() == owner.namespace() && other.name() == name
            })
            .is_none()
        };
        let numbered = (2..).map(|number| format!("{}-{number}", owner.name()));
        let name = std::iter::once(owner.name().to_owned())
            .chain(numbered)
            .find(is_free)
            .expect("the numbered candidates are unbounded");
        let mut metadata = map([("name", Value::Text(name))]);
        if owner.at_path(&["metadata", "namespace"]).exists() {
            metadata.set(&["namespace"], owner.namespace());
        }
        let object =
            map([("apiVersion", api_version.into()), ("kind", kind.into()), ("metadata", metadata), ("spec", spec)]);
        self.objects.push(object);
        self.objects.len() - 1
    }

    /// Returns a label selector that matches only the pods of a workload.
    pub fn exclusive_selector_of(&self, workload: usize) -> EditResult<Value> {
        let object = &self.objects[workload];
        let labels = object.pod_labels();
        let is_other_workload = |other: &&Value| {
            other.namespace() == object.namespace()
                && !std::ptr::eq(*other, object)
                && !other.has_controller_owner()
                && !other.is_hook()
        };
        let others: Vec<&Value> = self.objects.iter().filter(is_other_workload).map(Value::pod_labels).collect();
        let selected_other = |selector: &Value| others.iter().find(|other| other.exists() && selector.selects(other));
        let existing = object.at_path(&["spec", "selector"]);
        if existing.selects(labels) && selected_other(existing).is_none() {
            return Ok(existing.clone());
        }
        if labels.entries().is_empty() {
            return Err(PatchError::Unsupported);
        }
        // Another workload, such as a canary, may have all of this workload's pod labels plus an extra label. A
        // `DoesNotExist` requirement on the extra label excludes the other workload's pods.
        let mut selector = map([("matchLabels", labels.clone())]);
        while let Some(other) = selected_other(&selector) {
            let (key, _) =
                other.entries().iter().find(|(key, _)| !labels.get(key).exists()).ok_or(PatchError::Unsupported)?;
            let does_not_exist = map([("key", key.as_str().into()), ("operator", "DoesNotExist".into())]);
            selector.list_mut(&["matchExpressions"]).push(does_not_exist);
        }
        Ok(selector)
    }

    pub fn add_note(&mut self, text: impl Into<String>) {
        let text = text.into();
        if !self.notes.contains(&text) {
            self.notes.push(text);
        }
    }
}
