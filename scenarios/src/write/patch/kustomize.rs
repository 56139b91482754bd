//! Writes the differences between the user's manifests and the edited ones as a kustomize Component.
//!
//! Kustomize reads no files outside the kustomization's directory. The output directory therefore also gets a copy of
//! the user's manifests, which serves as the base. The copy has only what is on the allow-list.
//!
//! Kustomize applies a Component before the `namespace` field of the kustomization that uses it. So each patch has a
//! target, which names a namespace only where that is needed to tell two objects apart.

use super::{COMPONENT, COPY, Patches, SIGNATURE, allow_list, sources};
use crate::tables::manifests::Manifests;
use crate::tables::manifests::value::{Value, map};
use sim_eks::quantity::counted;

/// The API groups for which Kustomize and kubectl support strategic merge patches. Objects in other groups get a JSON
/// patch, because a plain merge patch would replace whole lists, such as the containers of an Argo Rollout.
const STRATEGIC_MERGE_API_GROUPS: [&str; 7] =
    ["", "apps", "autoscaling", "batch", "policy", "networking.k8s.io", "admissionregistration.k8s.io"];

/// Whether a strategic merge patch matches the items of a list field by `name`.
pub(super) fn is_merged_by_name(field: &str) -> bool {
    ["containers", "initContainers", "webhooks"].contains(&field)
}

/// A patch of a Kubernetes object, or a new object.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ObjectPatch {
    /// The path of the patch file in the output directory.
    pub file: String,
    /// The object's kind, with its API group if it is a custom resource.
    pub kind: String,
    /// The object's name.
    pub name: String,
    /// The object's namespace, if its manifest has one.
    pub namespace: Option<String>,
    /// The `--type` argument for `kubectl patch`. `None` if the file holds a new object instead of a patch.
    pub patch_type: Option<&'static str>,
}

/// Adds the files of the Components to `patches`. `edited` holds the edited objects in the order of `manifests`, followed
/// by the new objects. Returns the edits of values that have the same effect.
pub(super) fn add_kustomize_files(
    manifests: &Manifests,
    edited: &[Value],
    patches: &mut Patches,
) -> Vec<sources::ValuesEdit> {
    let mut changed = Vec::new();
    for (index, after) in edited.iter().enumerate() {
        let before = manifests.objects.get(index).map(|manifest| &manifest.object);
        if before != Some(after) {
            changed.push(add_patch_or_resource(before, after, edited, patches));
        }
    }
    if !changed.is_empty() {
        patches.files.push((format!("{COMPONENT}/kustomization.yaml"), component_of(&changed)));
    }
    sources::add_source_files(manifests, &changed, patches)
}

/// Adds the redacted copy of the user's manifests, and the kustomization that applies the Component to it.
pub(super) fn add_copy(manifests: &Manifests, edited: &[Value], patches: &mut Patches) {
    let copy = allowed_manifests(manifests, edited, patches);
    let mut root = map([("apiVersion", "kustomize.config.k8s.io/v1beta1".into()), ("kind", "Kustomization".into())]);
    root.list_mut(&["resources"]).extend((!copy.is_empty()).then(|| COPY.into()));
    if !patches.objects.is_empty() {
        root.list_mut(&["components"]).push(COMPONENT.into());
    }
    patches.files.push(("kustomization.yaml".to_owned(), to_yaml_with_header(&root)));
    let warning = "# The simulated fields of your manifests, to preview the changes. Do not apply this to a cluster.";
    if !copy.is_empty() {
        patches.files.push((COPY.to_owned(), format!("# {SIGNATURE}\n{warning}\n{}", copy.join("---\n"))));
    }
}

fn to_yaml_with_header(value: &Value) -> String {
    format!("# {SIGNATURE}\n{}", value.to_block_yaml())
}

/// A patched or new object, with the file that a Component needs for it.
pub(super) struct ChangedObject<'a> {
    /// `None` for a new object.
    pub before: Option<&'a Value>,
    pub after: &'a Value,
    pub file_name: String,
    pub text: String,
    target: Value,
}

/// Returns the `kustomization.yaml` of a Component whose directory has the files of `objects`.
pub(super) fn component_of<'c>(objects: impl IntoIterator<Item = &'c ChangedObject<'c>>) -> String {
    let mut component = map([("apiVersion", "kustomize.config.k8s.io/v1alpha1".into()), ("kind", "Component".into())]);
    for object in objects {
        let path = Value::from(object.file_name.as_str());
        match object.before {
            None => component.list_mut(&["resources"]).push(path),
            Some(_) => component.list_mut(&["patches"]).push(map([("path", path), ("target", object.target.clone())])),
        }
    }
    to_yaml_with_header(&component)
}

/// Returns the target that selects `object` among `all`, also while it has no namespace yet.
fn target_of(object: &Value, all: &[Value]) -> Value {
    // The fields of a target are regular expressions.
    let pattern = |text: &str| text.replace('.', "\\.");
    let mut target = map([("kind", object.kind().into()), ("name", Value::Text(pattern(object.name())))]);
    if !object.api_group().is_empty() {
        target.set(&["group"], object.api_group());
    }
    let is_namesake = |other: &&Value| {
        (other.kind(), other.name()) == (object.kind(), object.name()) && other.namespace() != object.namespace()
    };
    if all.iter().any(|other| is_namesake(&other)) {
        // Kustomize matches an object without a namespace as one in `default`.
        let is_default_taken = all.iter().filter(is_namesake).any(|other| other.namespace() == "default");
        let or_none = if is_default_taken || object.namespace() == "default" { "" } else { "|default" };
        target.set(&["namespace"], Value::Text(format!("{}{or_none}", object.namespace())));
    }
    target
}

fn add_patch_or_resource<'a>(
    before: Option<&'a Value>,
    after: &'a Value,
    all: &[Value],
    patches: &mut Patches,
) -> ChangedObject<'a> {
    let namespace = after.at_path(&["metadata", "namespace"]).exists().then(|| after.namespace());
    let file_name = unique_file_name(after.kind(), namespace, after.name(), patches);
    let is_built_in = STRATEGIC_MERGE_API_GROUPS.contains(&after.api_group());
    let text = to_yaml_with_header(&before.map_or_else(|| after.clone(), |before| patch_between(before, after)));
    let patch_type = before.map(|_| if has_strategic_merge(after) { "strategic" } else { "json" });
    let file = format!("{COMPONENT}/{file_name}");
    let kind = if is_built_in { after.kind().to_owned() } else { format!("{}.{}", after.kind(), after.api_group()) };
    let (name, namespace) = (after.name().to_owned(), namespace.map(str::to_owned));
    patches.files.push((file.clone(), text.clone()));
    patches.objects.push(ObjectPatch { file, kind, name, namespace, patch_type });
    ChangedObject { before, after, file_name, text, target: target_of(after, all) }
}

/// Joins words into a name that is safe in a path.
pub(super) fn file_stem(words: &[&str]) -> String {
    let safe = |letter: char| if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { '-' };
    words.join("-").chars().map(safe).take(120).collect()
}

/// Returns an unused file name for an object, with unsafe characters replaced.
fn unique_file_name(kind: &str, namespace: Option<&str>, name: &str, patches: &Patches) -> String {
    let words: Vec<&str> = [Some(kind), namespace, Some(name)].into_iter().flatten().collect();
    let stem = file_stem(&words);
    let mut names = std::iter::once(format!("{stem}.yaml")).chain((2..).map(|number| format!("{stem}-{number}.yaml")));
    let is_free = |name: &String| patches.objects.iter().all(|other| other.file != format!("{COMPONENT}/{name}"));
    names.find(is_free).expect("the numbered candidates are unbounded")
}

fn has_strategic_merge(object: &Value) -> bool {
    STRATEGIC_MERGE_API_GROUPS.contains(&object.api_group()) && object.get("apiVersion").exists()
}

/// Returns the strategic merge patch or the JSON patch that turns one object into another.
pub(super) fn patch_between(before: &Value, after: &Value) -> Value {
    if has_strategic_merge(after) {
        return strategic_merge_patch(before, after);
    }
    let mut operations = Vec::new();
    add_json_patch_operations("", before, after, &mut operations);
    Value::List(operations)
}

fn strategic_merge_patch(before: &Value, after: &Value) -> Value {
    let mut patch = map([("apiVersion", after.get("apiVersion").clone()), ("kind", after.kind().into())]);
    for field in ["name", "namespace"].into_iter().filter(|field| after.at_path(&["metadata", field]).exists()) {
        patch.set(&["metadata", field], after.at_path(&["metadata", field]).clone());
    }
    add_merge_patch_fields(before, after, &mut patch);
    // The API server has filled in this field, and rejects it beside Recreate.
    if patch.at_path(&["spec", "strategy", "type"]).text() == "Recreate" {
        patch.set(&["spec", "strategy", "rollingUpdate"], Value::Null);
    }
    patch
}

/// Adds the differences between two mappings to a strategic merge patch.
fn add_merge_patch_fields(before: &Value, after: &Value, patch: &mut Value) {
    for (key, _) in before.entries().iter().filter(|(key, old)| old.exists() && !after.get(key).exists()) {
        patch.set(&[key], Value::Null);
    }
    for (key, new) in after.entries().iter().filter(|(key, new)| before.get(key) != new) {
        let (old, target) = (before.get(key), patch.get_or_insert_path(&[key]));
        match (old, new) {
            (Value::Map(_), Value::Map(_)) => add_merge_patch_fields(old, new, target),
            // List the unchanged items in the patch too. Kustomize moves the items that a patch lists to the front, so
            // a partial list would change the order.
            (Value::List(old), Value::List(new)) if is_merged_by_name(key) => {
                let item_patch = |(old, new): (&Value, &Value)| {
                    let mut patch = map([("name", new.get("name").clone())]);
                    add_merge_patch_fields(old, new, &mut patch);
                    patch
                };
                *target = old.iter().zip(new).map(item_patch).collect();
            }
            // Replace the whole list instead of merging. The merge key `topologyKey` is not unique within the list, and
            // a merge would keep the items that the edit has removed.
            (Value::List(_), Value::List(new)) if key == "topologySpreadConstraints" => {
                *target = new.iter().cloned().chain([map([("$patch", "replace".into())])]).collect();
            }
            _ => *target = new.clone(),
        }
    }
}

/// Adds the operations of a JSON patch (RFC 6902) that turn one value into another.
fn add_json_patch_operations(pointer: &str, before: &Value, after: &Value, operations: &mut Vec<Value>) {
    let operation = |name: &str, path: &str, value: &Value| {
        map([("op", name.into()), ("path", path.into()), ("value", value.clone())])
    };
    let child_pointer = |key: &str| format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"));
    match (before, after) {
        _ if before == after => {}
        (Value::Map(old), Value::Map(new)) => {
            for (key, _) in old.iter().filter(|(key, old)| old.exists() && !after.get(key).exists()) {
                operations.push(map([("op", "remove".into()), ("path", Value::Text(child_pointer(key)))]));
            }
            for (key, value) in new.iter().filter(|(_, value)| value.exists()) {
                add_json_patch_operations(&child_pointer(key), before.get(key), value, operations);
            }
        }
        (Value::List(old), Value::List(new)) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate().filter(|(_, (old, new))| old != new) {
                let item = child_pointer(&index.to_string());
                // Add a `test` operation on the item's name or key. If the user later reorders the list, the patch then
                // fails instead of changing the wrong item.
                let identity = ["name", "key"].into_iter().find(|field| old.get(field).exists());
                operations.extend(identity.map(|field| operation("test", &format!("{item}/{field}"), old.get(field))));
                add_json_patch_operations(&item, old, new, operations);
            }
        }
        _ => operations.push(operation(if before.exists() { "replace" } else { "add" }, pointer, after)),
    }
}

fn is_pod_of(object: &Value, workload: &Value) -> bool {
    let (labels, selector) =
        (object.at_path(&["metadata", "labels"]), workload.at_path(&["spec", "selector", "matchLabels"]));
    object.kind() == "Pod"
        && object.namespace() == workload.namespace()
        && object.name().starts_with(workload.name())
        && selector.entries().iter().all(|(key, value)| labels.get(key) == value)
}

/// Returns the allowed part of the user's objects as YAML documents. It has neither Secrets nor the pods that a patch
/// replaces, whose containers would override the patched ones in a simulation.
fn allowed_manifests(manifests: &Manifests, edited: &[Value], patches: &mut Patches) -> Vec<String> {
    let (mut documents, mut unnamed) = (Vec::new(), 0);
    let objects = manifests.objects.iter().map(|manifest| &manifest.object);
    let containers = |workload: &Value| workload.at_path(&["spec", "template", "spec", "containers"]).clone();
    let changed = objects.clone().zip(edited).filter(|(before, after)| before != after);
    let rolled_out: Vec<&Value> =
        changed.filter(|(old, new)| containers(old) != containers(new)).map(|it| it.0).collect();
    for ((object, after), mut allowed) in objects.zip(edited).zip(allow_list::allowed_objects(manifests)) {
        if object.kind() == "Secret" {
            patches.secrets_left_out += 1;
        } else if object.name().is_empty() {
            unnamed += 1;
        } else if !rolled_out.iter().any(|workload| is_pod_of(object, workload)) {
            patches.secrets_left_out += allow_list::omitted_string_count(object, &allowed);
            if !has_strategic_merge(after) {
                allow_list::add_patched_paths(object, after, &mut allowed);
            }
            documents.push(allowed.to_block_yaml());
        }
    }
    if unnamed > 0 {
        patches
            .notes
            .push(format!("{COPY} omits {} without a name, which Kustomize rejects.", counted(unnamed, "object")));
    }
    documents
}
