//! Reads what pods ask of their node that not every compute platform has: capabilities, host namespaces, kinds of volume
//! and EKS Pod Identity. No field is marked as read, because none changes how a pod that runs behaves.

use super::field_cursor::FieldCursor;
use super::registry::{Workload, WorkloadKey};
use crate::read::references::{nodes_at, text_at};
use crate::tables::table_builder::Table;
use crate::text::yaml::Node;
use sim_eks::platform::Need;
use sim_kernel::SortedSet;

/// What one pod spec asks for.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct NodeFeatures {
    added_capabilities: SortedSet<String>,
    pub volume_types: SortedSet<String>,
    has_host_namespace: bool,
    allows_privilege_escalation: bool,
}

impl NodeFeatures {
    pub fn read(spec: FieldCursor<'_>) -> NodeFeatures {
        let (spec, mut features) = (spec.node, NodeFeatures::default());
        features.has_host_namespace = ["hostPID", "hostIPC"].iter().any(|key| text_at(spec, key) == Some("true"));
        for container in [nodes_at(spec, "initContainers"), nodes_at(spec, "containers")].concat() {
            let added = nodes_at(container, "securityContext.capabilities.add").into_iter().filter_map(Node::text);
            features.added_capabilities.extend(added.map(str::to_ascii_uppercase));
            features.allows_privilege_escalation |=
                text_at(container, "securityContext.allowPrivilegeEscalation") == Some("true");
        }
        for volume in nodes_at(spec, "volumes") {
            for entry in volume.peek_entries().iter().filter(|it| !it.node.is_null()) {
                match entry.key.as_str() {
                    "csi" => features.volume_types.extend(text_at(volume, "csi.driver").map(str::to_owned)),
                    "name" | "persistentVolumeClaim" => {}
                    key if !Need::KUBELET_VOLUMES.contains(&key) => _ = features.volume_types.insert(key.to_owned()),
                    _ => {}
                }
            }
        }
        features
    }

    /// Adds what admission has given a running pod.
    pub fn merge(&mut self, observed: NodeFeatures) {
        self.added_capabilities.extend(observed.added_capabilities);
        self.volume_types.extend(observed.volume_types);
    }

    pub fn write(&self, table: &mut Table) {
        let line = table.line();
        table.set_text_list("added_capabilities", line, self.added_capabilities.iter().cloned());
        table.set_text_list("volume_types", line, self.volume_types.iter().cloned());
        for (key, is_set) in
            [("host_namespace", self.has_host_namespace), ("privilege_escalation", self.allows_privilege_escalation)]
        {
            if is_set {
                table.set_flag(key, line, true);
            }
        }
    }
}

/// The ServiceAccounts that have an association of EKS Pod Identity, by namespace and name.
#[derive(Debug, Default)]
pub(super) struct PodIdentities(SortedSet<(String, String)>);

impl PodIdentities {
    pub fn record_eksctl_file(&mut self, root: &Node) {
        for association in nodes_at(root, "iam.podIdentityAssociations") {
            self.add(association, "serviceAccountName");
        }
    }

    /// Examines any object for an association of AWS Controllers for Kubernetes.
    pub fn record_object(&mut self, object: &Node) {
        if text_at(object, "kind") == Some("PodIdentityAssociation") {
            nodes_at(object, "spec").into_iter().for_each(|spec| self.add(spec, "serviceAccount"));
        }
    }

    fn add(&mut self, association: &Node, account_key: &str) {
        let account = text_at(association, "namespace").zip(text_at(association, account_key));
        self.0.extend(account.map(|(namespace, name)| (namespace.to_owned(), name.to_owned())));
    }

    /// Gives a workload the credentials of its ServiceAccount's association.
    pub fn apply(&self, key: &WorkloadKey, workload: &mut Workload) {
        let account = (key.namespace.clone(), workload.pod.traffic_settings.service_account.clone());
        let table = &mut workload.pod.scenario_table;
        if self.0.contains(&account) && !table.has("credentials") {
            let line = table.line();
            table.set_text("credentials", line, "pod-identity");
        }
    }
}
