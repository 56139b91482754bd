//! The kinds that a snapshot has listed in full. An object of such a kind that is not in the input does not exist.

use super::declarations::{nodes_at, text_at};
use crate::read::workloads::is_template_label;
use crate::text::yaml::Node;
use sim_kernel::SortedSet;

/// The kinds whose absence breaks what refers to them, with their names in a snapshot's index.
const NEEDED_KINDS: [(&str, &str); 6] = [
    ("Pod", "pods"),
    ("Service", "services"),
    ("ServiceAccount", "serviceaccounts"),
    ("PersistentVolumeClaim", "persistentvolumeclaims"),
    ("PriorityClass", "priorityclasses"),
    ("RuntimeClass", "runtimeclasses"),
];

#[derive(Debug, Default)]
pub(super) struct Listings {
    /// The files of the snapshot, and the resources that it could not collect.
    index: Option<[Vec<String>; 2]>,
    read_kinds: SortedSet<&'static str>,
    /// The namespace and labels of the pods. Some labels are set at run time, such as that of a leader.
    pod_labels: SortedSet<(String, Vec<(String, String)>)>,
}

impl Listings {
    pub fn record(&mut self, object: &Node) {
        let kind = text_at(object, "kind").unwrap_or_default();
        self.read_kinds.extend(NEEDED_KINDS.iter().map(|(known, _)| *known).find(|known| *known == kind));
        let texts = |path| nodes_at(object, path).into_iter().filter_map(Node::text).map(str::to_owned).collect();
        if text_at(object, "apiVersion") == Some("ekssim/v1") && kind == "Snapshot" {
            self.index = Some([texts("files"), texts("missing.what")]);
        }
        if kind == "Pod" {
            let entries = nodes_at(object, "metadata.labels").into_iter().flat_map(Node::peek_entries);
            let labels = entries.filter(|it| is_template_label(&it.key, std::iter::empty()));
            let labels = labels.map(|it| (it.key.clone(), it.node.text().unwrap_or_default().to_owned()));
            let namespace = text_at(object, "metadata.namespace").unwrap_or("default");
            self.pod_labels.insert((namespace.to_owned(), labels.collect()));
        }
    }

    pub fn has_snapshot(&self) -> bool {
        self.index.is_some()
    }

    /// Returns whether the input has every object of `kind` that the cluster has. A snapshot has no file for a kind
    /// without objects.
    pub fn is_complete(&self, kind: &str) -> bool {
        let Some(([files, missing], (kind, resource))) =
            self.index.as_ref().zip(NEEDED_KINDS.iter().find(|it| it.0 == kind))
        else {
            return false;
        };
        let has_file = |resource: &str| files.contains(&format!("k8s-{resource}.json"));
        let is_missing =
            missing.iter().any(|what| what.split('.').next() == Some(resource) || what == "all Kubernetes objects");
        !is_missing && has_file("services") && (!has_file(resource) || self.read_kinds.contains(kind))
    }

    /// Returns whether no pod of the cluster has the labels of `selector`.
    pub fn selects_no_pod(&self, namespace: &str, selector: &[(String, String)]) -> bool {
        let mut neighbors = self.pod_labels.iter().filter(|(other, _)| other == namespace);
        self.is_complete("Pod") && !neighbors.any(|(_, labels)| selector.iter().all(|label| labels.contains(label)))
    }
}
