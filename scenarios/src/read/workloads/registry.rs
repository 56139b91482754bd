//! The registry of workloads. A Deployment, its ReplicaSets and its pods all map to one entry.

use super::buffered_diagnostics::display_name;
use super::field_cursor::FieldCursor;
use super::pod::Pod;
use super::selectors::Selector;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::{SortedMap, SortedSet};

pub(crate) const DEFINED_TWICE_WARNING: &str = "defined twice; the last definition is used, as with kubectl apply";

/// The kind of a workload in a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WorkloadKind {
    Deployment,
    StatefulSet,
    DaemonSet,
    Job,
}

impl WorkloadKind {
    /// Returns the Kubernetes kind.
    pub fn name(self) -> &'static str {
        match self {
            WorkloadKind::Deployment => "Deployment",
            WorkloadKind::StatefulSet => "StatefulSet",
            WorkloadKind::DaemonSet => "DaemonSet",
            WorkloadKind::Job => "Job",
        }
    }

    /// Returns the key of the scenario list that holds workloads of this kind, such as `deployments`.
    pub fn scenario_list_key(self) -> &'static str {
        match self {
            WorkloadKind::Deployment | WorkloadKind::StatefulSet => "deployments",
            WorkloadKind::DaemonSet => "daemon_sets",
            WorkloadKind::Job => "jobs",
        }
    }
}

/// The namespace, kind and name that identify a workload.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WorkloadKey {
    pub namespace: String,
    pub kind: WorkloadKind,
    pub name: String,
}

impl WorkloadKey {
    /// Returns the workload's name for messages, such as `Deployment shop/web`.
    pub fn display_name(&self) -> String {
        display_name(self.kind.name(), &self.namespace, &self.name)
    }
}

/// The kind of input that a workload is derived from. The variants are ordered from least to most authoritative.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WorkloadSource {
    Pods,
    ReplicaSets,
    Manifest,
}

/// A workload that is being imported.
#[derive(Debug)]
pub(super) struct Workload {
    pub source: WorkloadSource,
    /// The desired replica count. `None` if the manifest leaves it to an autoscaler or to the default.
    pub replicas: Option<u64>,
    pub pod: Pod,
}

/// The workloads imported so far, with their names in the scenario.
#[derive(Debug, Default)]
pub(super) struct WorkloadRegistry {
    pub workloads: SortedMap<WorkloadKey, Workload>,
    /// The new names of workloads that had to be renamed, because another workload in the scenario has the same name.
    replacement_names: SortedMap<WorkloadKey, String>,
    newest_replica_sets: SortedMap<WorkloadKey, (bool, CreationSortKey)>,
}

/// Returns whether a workload of another kind has the name of a Deployment that a scenario may add.
fn has_name_of_add_on(key: &WorkloadKey) -> bool {
    let reserved: &[&str] = match key.kind {
        WorkloadKind::Deployment | WorkloadKind::DaemonSet => &[],
        // It can serve as CoreDNS.
        WorkloadKind::StatefulSet => &["karpenter", "cluster-autoscaler"],
        _ => &["karpenter", "cluster-autoscaler", "coredns"],
    };
    key.namespace == "kube-system" && reserved.contains(&key.name.as_str())
}

impl WorkloadRegistry {
    /// Renames workloads whose names collide. In a scenario, a Deployment, a StatefulSet and a Job in one namespace
    /// cannot share a name. DaemonSet names must be unique in the whole cluster.
    pub fn assign_unique_names(&mut self) {
        let scope =
            |key: &WorkloadKey| if key.kind == WorkloadKind::DaemonSet { String::new() } else { key.namespace.clone() };
        let mut taken: SortedSet<(String, String)> =
            super::BUILT_IN_DAEMON_SETS.iter().map(|name| (String::new(), (*name).to_owned())).collect();
        let clashing: Vec<&WorkloadKey> = self
            .workloads
            .keys()
            .filter(|key| !taken.insert((scope(key), key.name.clone())) || has_name_of_add_on(key))
            .collect();
        for key in clashing {
            let stem = match key.kind {
                WorkloadKind::DaemonSet => format!("{}-{}", key.namespace, key.name),
                _ => format!("{}-{}", key.name, key.kind.name().to_lowercase()),
            };
            let (mut name, mut number) = (stem.clone(), 1);
            while !taken.insert((scope(key), name.clone())) {
                number += 1;
                name = format!("{stem}-{number}");
            }
            self.replacement_names.insert(key.clone(), name);
        }
    }

    /// Returns a workload's name in the scenario.
    pub fn name_in_scenario<'a>(&'a self, key: &'a WorkloadKey) -> &'a str {
        self.replacement_names.get(key).unwrap_or(&key.name)
    }

    /// Returns the workloads in a namespace whose pods match a selector, sorted by key.
    pub fn matching_workloads(&self, namespace: &str, selector: &Selector) -> Vec<WorkloadKey> {
        let first =
            WorkloadKey { namespace: namespace.to_owned(), kind: WorkloadKind::Deployment, name: String::new() };
        let in_namespace = self.workloads.range(first..).take_while(|(key, _)| key.namespace == namespace);
        in_namespace
            .filter(|(_, workload)| selector.matches(&workload.pod.labels))
            .map(|(key, _)| key.clone())
            .collect()
    }

    /// Adds a workload that a manifest defines. A later definition replaces an earlier one, as with `kubectl apply`.
    pub fn add(&mut self, key: WorkloadKey, mut workload: Workload) {
        if let Some(earlier) = self.workloads.get(&key).filter(|earlier| earlier.source == WorkloadSource::Manifest) {
            let is_same = earlier.replicas == workload.replicas && earlier.pod.is_equivalent(&workload.pod);
            workload.pod.is_changed_by_later_manifest = earlier.pod.is_changed_by_later_manifest || !is_same;
            if !is_same {
                workload.pod.diagnostics.warn(
                    DiagnosticKind::DefinedTwice,
                    workload.pod.scenario_table.line(),
                    DEFINED_TWICE_WARNING,
                );
            }
        }
        self.workloads.insert(key, workload);
    }

    /// Infers a Deployment from one of its ReplicaSets. Does nothing if the Deployment object is in the input. The
    /// replica counts of all ReplicaSets are added up. The pod template comes from the newest ReplicaSet that has
    /// replicas.
    pub fn add_replica_set(&mut self, key: WorkloadKey, replicas: u64, age: CreationSortKey, pod: Pod) {
        let before = match self.workloads.get(&key) {
            Some(known) if known.source == WorkloadSource::Manifest => return,
            known => known.and_then(|known| known.replicas).unwrap_or(0),
        };
        let rank = (replicas > 0, age);
        if self.newest_replica_sets.get(&key).is_none_or(|newest| *newest < rank) {
            self.newest_replica_sets.insert(key.clone(), rank);
            self.workloads.insert(key.clone(), Workload { source: WorkloadSource::ReplicaSets, replicas: None, pod });
        }
        if let Some(workload) = self.workloads.get_mut(&key) {
            workload.replicas = Some(before.saturating_add(replicas));
        }
    }
}

/// A sort key that orders objects by creation time, then by name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CreationSortKey(String, String);

impl CreationSortKey {
    /// Reads an object's creation time and name.
    pub fn read(object: FieldCursor<'_>) -> CreationSortKey {
        let text = |path| object.text(path).unwrap_or_default().to_owned();
        CreationSortKey(text("metadata.creationTimestamp"), text("metadata.name"))
    }
}

/// Returns the kind and name of an object's controller.
pub(super) fn controller_reference(object: FieldCursor<'_>) -> Option<(&str, &str)> {
    let references = || object.items("metadata.ownerReferences");
    let owner = references().find(|owner| owner.is_true("controller")).or_else(|| references().next())?;
    Some((owner.text("kind")?, owner.text("name")?))
}

/// Derives a Deployment's name from the name of its ReplicaSet: `web-5d4f8c` becomes `web`. A ReplicaSet name without
/// the pod template hash is returned unchanged.
pub(super) fn strip_template_hash<'a>(replica_set: &'a str, labels: FieldCursor<'_>) -> &'a str {
    let hashes = ["pod-template-hash", "rollouts-pod-template-hash"].into_iter().filter_map(|key| labels.text(key));
    let mut names = hashes.filter_map(|hash| replica_set.strip_suffix(hash)?.strip_suffix('-'));
    names.find(|name| !name.is_empty()).unwrap_or(replica_set)
}
