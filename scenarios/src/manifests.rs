//! The user's Kubernetes objects with all their fields, which an ordinary import does not keep.

pub(crate) mod value;

use crate::scenario::tree::Line;
use crate::yaml::Node;
use std::collections::BTreeMap;
use value::Value;

/// The Kubernetes objects among the inputs. See [`crate::import_with_manifests`].
#[derive(Clone, Debug, Default)]
pub struct Manifests {
    pub(crate) objects: Vec<Manifest>,
    /// The numbers of the files that hold any, from 1.
    files: Vec<u32>,
}

/// An object, and where it begins.
#[derive(Clone, Debug)]
pub(crate) struct Manifest {
    pub(crate) line: Line,
    pub(crate) object: Value,
}

impl Manifest {
    /// Copies an object of a file; `None` for an output of the AWS CLI.
    pub(crate) fn new(file: u32, node: &Node) -> Option<Manifest> {
        node.peek("kind")?;
        let mut object = Value::from(node);
        // Both repeat the object, and the second one its secret values.
        object.remove(&["metadata", "managedFields"]);
        object.remove(&["metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"]);
        Some(Manifest { line: Line { file, ..Line::from(node.line) }, object })
    }
}

impl Manifests {
    /// Of an object that is defined twice the last definition counts, as with `kubectl apply`. Kustomize would refuse both.
    pub(crate) fn new(all: Vec<Manifest>) -> Manifests {
        let mut files: Vec<u32> = all.iter().map(|manifest| manifest.line.file).collect();
        files.dedup();
        let identity = |manifest: &Manifest| {
            let object = &manifest.object;
            [object.group(), object.kind(), object.namespace(), object.name()].map(str::to_owned)
        };
        let last: BTreeMap<_, usize> = all.iter().map(identity).zip(0..).collect();
        let counts = |(index, manifest): &(usize, Manifest)| {
            manifest.object.name().is_empty() || last[&identity(manifest)] == *index
        };
        Manifests { objects: all.into_iter().enumerate().filter(counts).map(|(_, manifest)| manifest).collect(), files }
    }

    /// Whether the file with this index in [`crate::Imported::files`] holds a Kubernetes object.
    pub fn are_in_file(&self, index: usize) -> bool {
        self.files.iter().any(|file| *file as usize == index + 1)
    }
}

/// The parts of a Kubernetes object.
impl Value {
    pub fn kind(&self) -> &str {
        self.get("kind").text()
    }

    /// Its API group; empty for the core group.
    pub fn group(&self) -> &str {
        self.get("apiVersion").text().split_once('/').map_or("", |(group, _)| group)
    }

    pub fn name(&self) -> &str {
        self.at(&["metadata", "name"]).text()
    }

    /// Its namespace, as the import and kustomize assume it.
    pub fn namespace(&self) -> &str {
        Some(self.at(&["metadata", "namespace"]).text()).filter(|name| !name.is_empty()).unwrap_or("default")
    }

    /// Whether a controller has created it, and would undo a change.
    pub fn is_owned(&self) -> bool {
        self.at(&["metadata", "ownerReferences"]).items().iter().any(|owner| owner.get("controller").text() == "true")
    }

    /// Whether Helm or Argo CD runs it only during a release or a test.
    pub fn is_hook(&self) -> bool {
        ["helm.sh/hook", "argocd.argoproj.io/hook"]
            .iter()
            .any(|key| self.at(&["metadata", "annotations", key]).exists())
    }

    /// The labels of its pods, if it is a pod or has a template of them.
    pub fn pod_labels(&self) -> &Value {
        match self.kind() {
            "Pod" => self.at(&["metadata", "labels"]),
            "CronJob" => self.at(&["spec", "jobTemplate", "spec", "template", "metadata", "labels"]),
            _ => self.at(&["spec", "template", "metadata", "labels"]),
        }
    }

    /// Whether these labels have all of `wanted`.
    pub fn has_labels(&self, wanted: &Value) -> bool {
        wanted.entries().iter().all(|(key, value)| self.get(key).exists() && self.get(key).text() == value.text())
    }

    /// Whether this label selector matches `labels`.
    pub fn selects(&self, labels: &Value) -> bool {
        let is_met = |expression: &Value| {
            let label = labels.get(expression.get("key").text());
            let is_listed =
                label.exists() && expression.get("values").items().iter().any(|it| it.text() == label.text());
            match expression.get("operator").text() {
                "In" => is_listed,
                "NotIn" => !is_listed,
                "Exists" => label.exists(),
                _ => !label.exists(),
            }
        };
        self.exists()
            && labels.has_labels(self.get("matchLabels"))
            && self.get("matchExpressions").items().iter().all(is_met)
    }
}
