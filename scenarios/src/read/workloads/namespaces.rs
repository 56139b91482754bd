//! The labels and annotations of Namespaces.

use super::field_cursor::FieldCursor;
use super::pod::mesh_annotations;
use super::selectors::Labels;
use sim_kernel::SortedMap;

/// The imported Namespaces, by name.
#[derive(Debug, Default)]
pub(super) struct Namespaces(SortedMap<String, Namespace>);

#[derive(Debug, Default)]
struct Namespace {
    labels: Labels,
    mesh_annotations: SortedMap<String, String>,
}

impl Namespaces {
    /// The label that the API server gives every Namespace.
    pub const NAME_LABEL: &str = "kubernetes.io/metadata.name";

    /// Imports a Namespace. Several Helm charts may declare the same Namespace, so the labels of all declarations are
    /// merged.
    pub fn import_object(&mut self, name: &str, object: FieldCursor<'_>) {
        let namespace = self.0.entry(name.to_owned()).or_default();
        namespace.labels.extend(object.string_map("metadata.labels"));
        namespace.mesh_annotations.extend(mesh_annotations(object));
    }

    /// Whether the input has this Namespace.
    pub fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns the known labels of a Namespace, including its name label.
    pub fn labels(&self, name: &str) -> Labels {
        let mut labels = self.0.get(name).map(|namespace| namespace.labels.clone()).unwrap_or_default();
        labels.insert(Self::NAME_LABEL.to_owned(), name.to_owned());
        labels
    }

    /// Returns a Namespace's sidecar injection annotation.
    pub fn mesh_annotation(&self, name: &str, key: &str) -> Option<&String> {
        self.0.get(name)?.mesh_annotations.get(key)
    }
}
