//! The fields that are dropped while a file is parsed, because they are bulky or secret. Every other field reaches the importer.

use crate::text::yaml::{Node, Value};

/// A position within a Kubernetes object, such as `metadata` or `spec`. The position determines which fields are
/// dropped. The items of a list have the same position as the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ObjectPart {
    /// The top level of the object.
    TopLevel,
    Metadata,
    Annotations,
    Spec,
    Volume,
    Other,
}

use ObjectPart::*;

impl ObjectPart {
    /// Returns the part of the object that the value under `key` belongs to, or `None` if that value is dropped.
    pub fn part_under_key(self, key: &str) -> Option<ObjectPart> {
        match (self, key) {
            (TopLevel, "stringData") => None,
            (TopLevel, "metadata") => Some(Metadata),
            (TopLevel, "spec") => Some(Spec),
            (Metadata, "managedFields") => None,
            (Metadata, "annotations") => Some(Annotations),
            // This annotation copies the whole object, including a Secret's data.
            (Annotations, "kubectl.kubernetes.io/last-applied-configuration") => None,
            // These fields hold the schemas of a CustomResourceDefinition.
            (Spec, "versions" | "validation") => None,
            // Every pod has a projected volume of 20 lines for its service account token.
            (Spec, "volumes") => Some(Volume),
            (Volume, "projected") => None,
            _ => Some(Other),
        }
    }
}

/// Recursively removes the bulky fields from `node`, which is the given `part` of a Kubernetes object.
pub(super) fn drop_bulky_fields(node: &mut Node, part: ObjectPart) {
    match &mut node.value {
        Value::Scalar { .. } => {}
        Value::List(items) => items.iter_mut().for_each(|item| drop_bulky_fields(item, part)),
        Value::Map(entries) => entries.retain_mut(|entry| match part.part_under_key(&entry.key) {
            Some(Other) => true,
            Some(part) => {
                drop_bulky_fields(&mut entry.node, part);
                true
            }
            None => false,
        }),
    }
}

/// Drops the bulky fields of an object, and the `data` of a Secret. The streaming parsers cannot drop `data`
/// themselves. kubectl prints `data` before `kind`, so a parser does not yet know that the object is a Secret.
pub(crate) fn drop_bulky_and_secret_fields(object: &mut Node) {
    drop_bulky_fields(object, TopLevel);
    // Only the keys of a ConfigMap's binary files are needed.
    if let Value::Map(entries) = &mut object.value
        && let Some(Value::Map(files)) =
            entries.iter_mut().find(|it| it.key == "binaryData").map(|it| &mut it.node.value)
    {
        files.iter_mut().for_each(|file| file.node.value = Value::Scalar { text: String::new(), plain: false });
    }
    let is_secret = object.get("kind").and_then(|kind| kind.node.text()) == Some("Secret");
    if let (true, Value::Map(entries)) = (is_secret, &mut object.value) {
        entries.retain(|entry| entry.key != "data");
    }
}
