//! The Kubernetes objects of `kubectl_manifest` and `kubernetes_manifest`.

use super::allow_list::UNIMPORTED_WORKLOAD_TYPES;
use super::clusters::SelectedCluster;
use super::inventory::{Inventory, InventoryEntry};
use super::observed_objects::{self, ObservedObjects, is_workload_kind};
use super::output::TranslationOutput;
use crate::read::fields::json_to_node;
use crate::read::files::drop_bulky_and_secret_fields;
use crate::text::yaml::{self, Node, Value, parse_fragment};
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::DiagnosticKind;
use std::path::Path;

pub(super) fn translate(inventory: &Inventory, cluster: &SelectedCluster<'_>, output: &mut TranslationOutput<'_>) {
    let mut first_workload = None;
    for resource in cluster.resources_of_types(inventory, "kubectl_manifest kubernetes_manifest") {
        let Some(objects) = manifest_objects(resource) else {
            // A dump has the pods of whatever it deploys, and source has a gap that names the unknown value.
            let is_in_gap =
                resource.source.is_some() && ["manifest", "yaml_body"].iter().any(|it| resource.is_unknown(it));
            let kind = if output.observed.has_running_pods || is_in_gap {
                DiagnosticKind::MissingInput
            } else {
                DiagnosticKind::UnreadObject
            };
            output.warn(kind, resource, "manifest", "unknown until apply or not valid YAML, so the object is ignored");
            continue;
        };
        for mut object in objects {
            let kind = observed_objects::text(&object, &["kind"]).unwrap_or("Secret");
            if is_workload_kind(kind) {
                first_workload.get_or_insert(resource);
            }
            if kind != "Secret" {
                drop_bulky_and_secret_fields(&mut object);
                resource.text("override_namespace").into_iter().for_each(|name| set_namespace(&mut object, name));
                output.add_yaml_object(resource, object);
            }
        }
    }
    if let Some(first) = first_workload.filter(|_| !output.observed.has_workloads) {
        let text =
            "only the workloads that Terraform applies are simulated; add the manifests of the others, or a snapshot";
        output.warn(DiagnosticKind::NoWorkloads, first, "workloads", text);
    }
    let mut unread = cluster.resources_of_types(inventory, UNIMPORTED_WORKLOAD_TYPES);
    unread.retain(|it| !output.observed.has_running_pods && !has_manifest(it, output.observed));
    if let Some(first) = unread.first() {
        let text = format!(
            "its workloads are not read ({}). Add their manifests, or a snapshot",
            short_list(unread.iter().map(|it| &it.address), 3, ListStyle::And)
        );
        output.warn(DiagnosticKind::UnreadObject, first, "Kubernetes provider", text);
    }
}

/// Whether another file has the object of a resource such as `kubernetes_stateful_set_v1`.
fn has_manifest(resource: &InventoryEntry, observed: &ObservedObjects) -> bool {
    let Some(name) = resource.text("metadata.name") else { return false };
    let kind = resource.type_name.trim_start_matches("kubernetes_").trim_end_matches("_v1").replace('_', "");
    observed.has_object(&kind, &format!("{}/{name}", resource.text("metadata.namespace").unwrap_or("default")))
}

fn manifest_objects(resource: &InventoryEntry) -> Option<Vec<Node>> {
    if let Some(manifest) = resource.get("manifest") {
        // A raw state file wraps a dynamically typed attribute in an object with `value` and `type`.
        let manifest = manifest.get("value").filter(|_| manifest.get("kind").is_none()).unwrap_or(manifest);
        return Some(vec![json_to_node(manifest)]);
    }
    // Prefer `yaml_body_parsed`, in which the provider has masked the sensitive fields.
    let text = resource.text("yaml_body_parsed").or(resource.text("yaml_body"))?;
    Some(parse_fragment(Path::new(""), text, 0).ok()?.roots)
}

fn set_namespace(object: &mut Node, namespace: &str) {
    let Value::Map(entries) = &mut object.value else { return };
    let metadata = entries.iter_mut().find(|entry| entry.key == "metadata");
    if let Some(Value::Map(fields)) = metadata.map(|entry| &mut entry.node.value) {
        fields.retain(|field| field.key != "namespace");
        fields.push(yaml::Entry { key: "namespace".to_owned(), line: 1, node: json_to_node(&namespace.into()) });
    }
}
