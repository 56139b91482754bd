//! Derives StatefulSets from the custom resources of database and message broker operators. These resources differ only
//! in their field names, so one table describes them all.
//!
//! The fields and defaults follow each operator's API reference. The pod labels include only those that Services,
//! PodDisruptionBudgets and scheduling constraints usually select, or that identify the software.

use super::super::affinity::InterPodConstraints;
use super::super::field_cursor::FieldCursor;
use super::super::node_constraints::NodeConstraints;
use super::super::pod::{Pod, SourceLine};
use super::super::resources::{ResourceList, Resources, to_scenario_units};
use super::super::storage::Claim;
use super::{StatefulSetBuilder, labels_from_pairs};
use sim_eks::objects::{DiagnosticKind, HOSTNAME_LABEL};

const RABBITMQ_NO_SPREAD_ANNOTATION: &str = "rabbitmq.com/disable-default-topology-spread-constraints";

/// The field paths and defaults of the pod settings in one kind of custom resource.
pub(super) struct Layout {
    group: &'static str,
    kind: &'static str,
    /// The path within `spec` to the settings of one group of pods, or to a list of such groups. All other paths are
    /// relative to a group.
    part: &'static str,
    /// The suffix of the StatefulSet's name.
    suffix: &'static str,
    /// The name of the main container, which identifies the software.
    container: &'static str,
    /// The label whose value is the name of the custom resource.
    name_label: &'static str,
    /// Other pod labels.
    labels: &'static [(&'static str, &'static str)],
    /// Pod labels that are not in the selector of the operator's PodDisruptionBudget. `NAME` is replaced with the
    /// custom resource's name, and `POOL` with the name of the group of pods.
    non_selector_labels: &'static [(&'static str, &'static str)],
    /// The path of the user's own pod labels.
    user_labels_path: &'static str,
    /// The field with the replica count, and its default.
    replicas: (&'static str, u64),
    /// The path of the mapping that has `tolerations`, `nodeSelector` and, usually, `affinity`.
    pod_spec: &'static str,
    /// The path of the mapping that has `resources`.
    resources: &'static str,
    /// The main container's requests if the resource gives none, in millicores and bytes.
    default_requests: Option<(u128, u128)>,
    /// The fields that the importer does not read, although they affect pod placement or quorum membership.
    unread: &'static [&'static str],
    /// The paths of the volume's size and of its StorageClass.
    storage: (&'static str, &'static str),
    /// The volume size in GiB if the custom resource sets none. 0 means that the pods have no volume by default.
    default_gib: u64,
    /// The name of the PodDisruptionBudget that the operator creates, if any. `NAME` is replaced with the custom
    /// resource's name.
    pub budget_name: Option<&'static str>,
}

const COMMON: Layout = Layout {
    group: "",
    kind: "",
    part: "",
    suffix: "",
    container: "",
    name_label: "app.kubernetes.io/instance",
    labels: &[],
    non_selector_labels: &[],
    user_labels_path: "labels",
    replicas: ("replicas", 3),
    pod_spec: "",
    resources: "",
    default_requests: None,
    unread: &[],
    storage: ("storage.size", "storage.storageClassName"),
    default_gib: 0,
    budget_name: None,
};

static LAYOUTS: [Layout; 9] = [
    Layout {
        group: "rabbitmq.com",
        kind: "RabbitmqCluster",
        suffix: "-server",
        container: "rabbitmq",
        name_label: "app.kubernetes.io/name",
        labels: &[("app.kubernetes.io/component", "rabbitmq")],
        user_labels_path: "override.statefulSet.spec.template.metadata.labels",
        replicas: ("replicas", 1),
        default_requests: Some((1_000, 2 << 30)),
        storage: ("persistence.storage", "persistence.storageClassName"),
        default_gib: 10,
        ..COMMON
    },
    Layout {
        group: "acid.zalan.do",
        kind: "postgresql",
        container: "spilo",
        name_label: "cluster-name",
        labels: &[("application", "spilo")],
        replicas: ("numberOfInstances", 1),
        storage: ("volume.size", "volume.storageClass"),
        unread: &["nodeAffinity"],
        ..COMMON
    },
    Layout {
        group: "postgres-operator.crunchydata.com",
        kind: "PostgresCluster",
        part: "instances",
        container: "database",
        name_label: "postgres-operator.crunchydata.com/cluster",
        non_selector_labels: &[
            ("postgres-operator.crunchydata.com/patroni", "NAME-ha"),
            ("postgres-operator.crunchydata.com/instance-set", "POOL"),
        ],
        user_labels_path: "metadata.labels",
        replicas: ("replicas", 1),
        storage: ("dataVolumeClaimSpec.resources.requests.storage", "dataVolumeClaimSpec.storageClassName"),
        budget_name: Some("NAME-instances"),
        ..COMMON
    },
    Layout {
        group: "mongodbcommunity.mongodb.com",
        kind: "MongoDBCommunity",
        container: "mongod",
        non_selector_labels: &[("app", "NAME-svc")],
        user_labels_path: "statefulSet.spec.template.metadata.labels",
        replicas: ("members", 3),
        default_requests: Some((500, 400_000_000)),
        unread: &["arbiters"],
        pod_spec: "statefulSet.spec.template.spec",
        default_gib: 10,
        ..COMMON
    },
    Layout {
        group: "crdb.cockroachlabs.com",
        kind: "CrdbCluster",
        container: "cockroachdb",
        labels: &[("app.kubernetes.io/name", "cockroachdb")],
        replicas: ("nodes", 3),
        storage: ("dataStore.pvc.spec.resources.requests.storage", "dataStore.pvc.spec.storageClassName"),
        budget_name: Some("NAME"),
        ..COMMON
    },
    Layout {
        group: "pxc.percona.com",
        kind: "PerconaXtraDBCluster",
        part: "pxc",
        suffix: "-pxc",
        container: "pxc",
        labels: &[("app.kubernetes.io/component", "pxc")],
        replicas: ("size", 3),
        storage: (
            "volumeSpec.persistentVolumeClaim.resources.requests.storage",
            "volumeSpec.persistentVolumeClaim.storageClassName",
        ),
        unread: &["affinity.advanced"],
        budget_name: Some("NAME-pxc"),
        ..COMMON
    },
    Layout {
        group: "zookeeper.pravega.io",
        kind: "ZookeeperCluster",
        container: "zookeeper",
        labels: &[("kind", "ZookeeperMember")],
        non_selector_labels: &[("app", "NAME"), ("release", "NAME")],
        user_labels_path: "pod.labels",
        pod_spec: "pod",
        resources: "pod",
        storage: ("persistence.spec.resources.requests.storage", "persistence.spec.storageClassName"),
        default_gib: 20,
        budget_name: Some("NAME"),
        ..COMMON
    },
    Layout {
        group: "minio.min.io",
        kind: "Tenant",
        part: "pools",
        container: "minio",
        name_label: "v1.min.io/tenant",
        replicas: ("servers", 4),
        storage: ("volumeClaimTemplate.spec.resources.requests.storage", "volumeClaimTemplate.spec.storageClassName"),
        ..COMMON
    },
    Layout {
        group: "opensearch.opster.io",
        kind: "OpenSearchCluster",
        part: "nodePools",
        container: "opensearch",
        name_label: "opster.io/opensearch-cluster",
        storage: ("diskSize", "persistence.pvc.storageClass"),
        default_gib: 30,
        ..COMMON
    },
];

/// Returns the layout of a kind of custom resource, if the kind is supported.
pub(super) fn layout_of(group: &str, kind: &str) -> Option<&'static Layout> {
    LAYOUTS.iter().find(|layout| layout.group == group && layout.kind == kind)
}

impl Layout {
    /// Returns the labels that all pods of the custom resource `name` share.
    pub fn selector_labels<'a>(&self, name: &'a str) -> Vec<(&'static str, &'a str)> {
        let mut labels: Vec<(&'static str, &'a str)> = self.labels.to_vec();
        labels.push((self.name_label, name));
        labels
    }
}

impl<'a> StatefulSetBuilder<'a> {
    /// Derives one StatefulSet for each group of pods in the custom resource.
    pub(super) fn derive_data_store(&self, layout: &Layout) -> Vec<(String, u64, Pod)> {
        let Some(part) = self.spec.at(layout.part) else { return Vec::new() };
        if !layout.part.ends_with('s') {
            return vec![self.derive_pod_group(layout, part, format!("{}{}", self.name, layout.suffix))];
        }
        let derive_pool = |(index, pool): (usize, FieldCursor<'a>)| {
            let name = pool.text("name").or(pool.text("component")).map_or(format!("pool-{index}"), str::to_owned);
            self.derive_pod_group(layout, pool, format!("{}-{name}", self.name))
        };
        part.items("").enumerate().map(derive_pool).collect()
    }

    fn derive_pod_group(&self, layout: &Layout, part: FieldCursor<'a>, name: String) -> (String, u64, Pod) {
        let mut labels = part.string_map(layout.user_labels_path);
        labels.extend(labels_from_pairs(&layout.selector_labels(self.name)));
        for (key, pattern) in layout.non_selector_labels {
            labels
                .entry((*key).to_owned())
                .or_insert(pattern.replace("POOL", part.text("name").unwrap_or("00")).replace("NAME", self.name));
        }
        if part.get("roles").is_some() {
            let roles: Vec<&str> = part.items("roles").filter_map(|role| role.text("")).collect();
            labels.insert("node.roles".to_owned(), roles.join("."));
        }
        let owner = part.at(layout.resources).unwrap_or(part);
        let mut pod = self.build_pod(part.at(layout.pod_spec), layout.container, owner, labels);
        set_default_requests(layout, &mut pod);
        self.add_scheduling_rules(layout, part, &mut pod);
        let (size_path, class_path) = layout.storage;
        let declared = part.quantity(size_path).map(|size| to_scenario_units("storage", size));
        let size_bytes = declared.unwrap_or(layout.default_gib << 30);
        if size_bytes > 0 {
            let storage_class = part.text(class_path).map(str::to_owned);
            let claim = Claim { source_line: SourceLine(part.line()), size_bytes, storage_class, ..Claim::default() };
            pod.volumes.claim_templates.insert("data".to_owned(), claim);
        }
        let (replicas_path, default_replicas) = layout.replicas;
        (name, part.count(replicas_path).unwrap_or(default_replicas), pod)
    }

    /// Adds the scheduling constraints that an operator sets by default or derives from operator-specific fields.
    fn add_scheduling_rules(&self, layout: &Layout, part: FieldCursor<'a>, pod: &mut Pod) {
        let (labels, origin) = (labels_from_pairs(&layout.selector_labels(self.name)), SourceLine(part.line()));
        match layout.kind {
            // Source: rabbitmq/cluster-operator, internal/resource/statefulset.go, `defaultTopologySpreadConstraints`.
            "RabbitmqCluster" => {
                if let Some(spec) = part.at("override.statefulSet.spec.template.spec") {
                    pod.node_constraints.merge_from_running_pod(NodeConstraints::read(spec, false, false));
                    pod.inter_pod_constraints.merge_from_running_pod(InterPodConstraints::read(spec, self.namespace));
                }
                let annotations = self.object.string_map("metadata.annotations");
                if !annotations.iter().any(|(key, value)| key == RABBITMQ_NO_SPREAD_ANNOTATION && value == "true") {
                    pod.inter_pod_constraints.add_default_zone_spread(labels, origin);
                }
            }
            // Source: CrunchyData/postgres-operator, `defaultTopologySpreadConstraints`.
            "PostgresCluster" if !self.spec.is_true("disableDefaultPodScheduling") => {
                pod.inter_pod_constraints.add_default_zone_spread(labels, origin);
            }
            // Source: percona/percona-xtradb-cluster-operator, `reconcileAffinityOpts`.
            "PerconaXtraDBCluster" if part.at("affinity.advanced").is_none() => {
                let topology = part.text("affinity.antiAffinityTopologyKey").unwrap_or(HOSTNAME_LABEL);
                if topology != "none" {
                    pod.inter_pod_constraints.add_anti_affinity(self.namespace, labels, topology, None, origin);
                }
            }
            _ => {}
        }
        for field in layout.unread {
            if let Some(value) = part.at(field).filter(|value| value.node.text() != Some("0")) {
                let text = format!("its field {field} is not simulated; add the output of kubectl get pods -o yaml");
                pod.diagnostics.warn(DiagnosticKind::UnsimulatedField, value.line(), text);
            }
        }
    }
}

fn set_default_requests(layout: &Layout, pod: &mut Pod) {
    let Some((milli_cpu, bytes)) = layout.default_requests else { return };
    let main = pod.containers.all.iter_mut().find(|each| each.name == layout.container);
    if let Some(main) = main.filter(|main| main.resources == Resources::default()) {
        main.resources.requests =
            ResourceList::from([("cpu".to_owned(), milli_cpu), ("memory".to_owned(), bytes * 1_000)]);
    }
}
