//! Custom resources whose operators create pods.
//!
//! A cluster dump contains the pods that an operator has created, but plain manifests do not. For a few common
//! operators, the missing pods are derived from the custom resource. Any other operator leaves a gap, which prevents MET.
//!
//! # Known operators
//!
//! Without a dump, these custom resources become StatefulSets with their replicas, requests, volumes and scheduling
//! constraints:
//!
//! - Prometheus Operator: `Prometheus`, `Alertmanager`.
//! - CloudNativePG: `Cluster`.
//! - Strimzi: `Kafka`, `KafkaNodePool`.
//! - Elastic Cloud on Kubernetes: `Elasticsearch`.
//! - Others: `RabbitmqCluster`, Zalando's `postgresql`, Crunchy's `PostgresCluster`, `MongoDBCommunity`, `CrdbCluster`,
//!   `PerconaXtraDBCluster`, `ZookeeperCluster`, MinIO's `Tenant`, `OpenSearchCluster`.

mod budgets;
mod data_stores;
mod kafka_defaults;
mod settings;

pub(super) use budgets::operator_name;

use super::buffered_diagnostics::{BufferedDiagnostics, display_name};
use super::containers::Container;
use super::disruption_budgets::{Budget, DisruptionBudgets};
use super::field_cursor::FieldCursor;
use super::pod::{Pod, SourceLine};
use super::registry::{Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, WorkloadSource};
use super::resources::{Resources, to_scenario_units};
use super::selectors::Labels;
use super::storage::Claim;
use crate::read::fields::{is_harmless_kind, may_describe_pods, missing_pods_warning};
use crate::read::releases::is_live;
use crate::tables::account::Fate;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use kafka_defaults::KafkaDefaults;
use settings::OperatorSettings;
use sim_eks::objects::{Defect, DefectKind, Diagnostic, DiagnosticKind, HOSTNAME_LABEL, Severity};
use sim_kernel::{SortedMap, SortedSet};

/// The `spec` fields that suggest that the operator of a custom resource creates pods.
const FIELDS_IMPLYING_PODS: [&str; 8] =
    ["replicas", "instances", "replicaCount", "podTemplate", "nodeSets", "members", "clusterSize", "resources"];

/// Custom resource kinds whose operators create pods, even if no `spec` field suggests it.
const KINDS_WITH_PODS: [&str; 10] = [
    "Kafka",
    "Kibana",
    "OpenTelemetryCollector",
    "DatadogAgent",
    "RayCluster",
    "RayService",
    "SparkApplication",
    "FlinkDeployment",
    "InferenceService",
    "CronWorkflow",
];

/// API groups whose resources create no pods, even if they have a `spec` field such as `resources`.
const API_GROUPS_WITHOUT_PODS: [&str; 6] =
    ["k8s.io", "karpenter.sh", "k8s.aws", "argoproj.io", "fluxcd.io", "crossplane.io"];

/// The API groups whose resources get a public route from their operator, unless a label keeps them inside the cluster.
const SELF_PUBLISHING_GROUPS: [&str; 2] = ["serving.knative.dev", "serving.kserve.io"];

/// The most shards of a Prometheus that are simulated.
const SHARDS_MAX: u64 = 100;

/// The namespace, kind and name of a custom resource.
type CustomResourceKey = (String, String, String);

#[derive(Debug)]
struct CustomResource {
    line: Line,
    /// The StatefulSets that model the resource's pods, each as name, replicas and pod template. `None` if the operator
    /// is not supported.
    stateful_sets: Option<Vec<(String, u64, Pod)>>,
    /// The PodDisruptionBudgets that the operator creates, each with its name.
    budgets: Vec<(String, Budget)>,
    is_public: bool,
    /// Whether the resource comes from an API server.
    is_live: bool,
}

/// The imported custom resources.
#[derive(Debug, Default)]
pub(super) struct OperatorResources {
    resources: SortedMap<CustomResourceKey, CustomResource>,
    /// The owners of the pods and workloads in the input. If a custom resource is in this set, its real pods are known,
    /// so none are derived.
    referenced_owners: SortedSet<CustomResourceKey>,
    has_live_pods: bool,
    kafka_defaults: KafkaDefaults,
    settings: OperatorSettings,
}

impl OperatorResources {
    /// Imports an object if it is a custom resource whose operator creates pods, and returns true in that case. For a
    /// pod or a workload, only records the object's owner.
    pub fn import_object(&mut self, kind: &str, namespace: &str, name: &str, object: FieldCursor<'_>) -> bool {
        if ["Pod", "Deployment", "StatefulSet", "DaemonSet", "Job", "StrimziPodSet"].contains(&kind) {
            let owner = super::registry::controller_reference(object).filter(|(kind, _)| *kind != "ReplicaSet");
            self.referenced_owners
                .extend(owner.map(|(kind, name)| (namespace.to_owned(), kind.to_owned(), name.to_owned())));
        }
        self.has_live_pods |= kind == "Pod" && is_live(object.node);
        let group =
            object.text("apiVersion").and_then(|version| version.split_once('/')).map_or("", |(group, _)| group);
        self.settings.record((group, kind), (namespace, name), object);
        let Some(spec) = object.get("spec").filter(|_| group.contains('.')) else { return false };
        let reader =
            StatefulSetBuilder { object, spec, namespace, name, display_name: display_name(kind, namespace, name) };
        let layout = data_stores::layout_of(group, kind);
        let derived = match (group, kind) {
            _ if layout.is_some() => layout.map(|layout| reader.derive_data_store(layout)),
            ("monitoring.coreos.com", "Prometheus" | "Alertmanager") => Some(reader.derive_prometheus(kind)),
            ("postgresql.cnpg.io", "Cluster") => Some(vec![reader.derive_postgres()]),
            ("kafka.strimzi.io", "Kafka" | "KafkaNodePool") => {
                self.kafka_defaults.record(kind, &reader);
                Some(reader.derive_kafka(kind))
            }
            ("elasticsearch.k8s.elastic.co", "Elasticsearch") => Some(reader.derive_elasticsearch()),
            _ if KINDS_WITH_PODS.contains(&kind) || group == "serving.knative.dev" => None,
            _ if API_GROUPS_WITHOUT_PODS.iter().any(|other| group.ends_with(other)) => {
                return false;
            }
            _ if is_harmless_kind(object.node) => return false,
            _ if FIELDS_IMPLYING_PODS
                .iter()
                .any(|key| spec.node.peek(key).is_some_and(|it| may_describe_pods(key, it))) =>
            {
                None
            }
            _ => return false,
        };
        let budgets = reader.derive_budgets(group, kind);
        let is_public = SELF_PUBLISHING_GROUPS.contains(&group)
            && kind.ends_with("Service")
            && !object.string_map("metadata.labels").values().any(|value| value == "cluster-local");
        // A single message is reported for the whole custom resource. Mark all its fields as read, so that they are not
        // also reported as unsupported.
        object.mark_all_read();
        let reference = (namespace.to_owned(), kind.to_owned(), name.to_owned());
        self.resources.insert(
            reference,
            CustomResource {
                line: object.line(),
                stateful_sets: derived,
                budgets,
                is_public,
                is_live: is_live(object.node),
            },
        );
        true
    }

    /// Adds a StatefulSet for each supported custom resource whose pods are not in the input. Warns about such a
    /// resource if its operator is not supported.
    pub fn finish(
        &mut self,
        registry: &mut WorkloadRegistry,
        all_budgets: &mut DisruptionBudgets,
        notes: &mut Diagnostics,
        diagnostics: &mut Diagnostics,
    ) {
        diagnostics.has_live_pods |= self.has_live_pods;
        for (reference, CustomResource { line, stateful_sets: derived, budgets, is_public, is_live }) in
            std::mem::take(&mut self.resources)
        {
            for (name, budget) in budgets {
                all_budgets.add_derived(&reference.0, name, budget);
            }
            let (namespace, kind, name) = reference.clone();
            let object_name = display_name(&kind, &namespace, &name);
            let has_pods = self.referenced_owners.contains(&reference);
            match has_pods || derived.is_some() {
                true => diagnostics.account.add(&object_name, line, Fate::Simulated, ""),
                false => diagnostics.account.add(&object_name, line, Fate::Unresolved, "its pods are not in the input"),
            }
            if has_pods {
                continue;
            } else if is_public {
                let text = format!(
                    "{object_name} is public by default, and is not simulated. Add its pods, list them in service_limits.public_services, and accept this"
                );
                let defect = Defect::new(DefectKind::Unresolved, format!("{namespace}/{name}"), Severity::Open, text);
                diagnostics.add_defect(line, defect);
                continue;
            }
            let Some(derived) = derived else {
                let mut missing = missing_pods_warning(&object_name);
                // A dump of the namespace has its pods under another owner, or they have ended.
                let may_be_own = |owner: &CustomResourceKey| is_live || owner.2.starts_with(&name);
                if self.referenced_owners.iter().any(|owner| owner.0 == namespace && may_be_own(owner)) {
                    missing = Diagnostic { kind: DiagnosticKind::MissingInput, settings: Vec::new(), ..missing };
                }
                notes.warnings.push((line, missing));
                continue;
            };
            for (name, replicas, mut pod) in derived {
                let key = |kind| WorkloadKey { namespace: namespace.clone(), kind, name: name.clone() };
                if [WorkloadKind::StatefulSet, WorkloadKind::Deployment]
                    .iter()
                    .any(|kind| registry.workloads.contains_key(&key(*kind)))
                {
                    continue;
                }
                let text = "simulated as a StatefulSet, without the operator's sidecars; \
                     for a more accurate result, add the output of kubectl get pods -o yaml";
                notes.note_assumption(line, &object_name, text);
                self.kafka_defaults.apply(&reference, &mut pod);
                self.settings.add_scheduling_rules(&namespace, &mut pod);
                pod.scenario_table = pod.scenario_table.with_line(line);
                pod.scenario_table.set_text("pod_management", line, "Parallel");
                let workload = Workload { source: WorkloadSource::Manifest, replicas: Some(replicas), pod };
                registry.workloads.insert(key(WorkloadKind::StatefulSet), workload);
            }
        }
        self.settings.apply(registry);
    }
}

/// Returns whether `object` is a custom resource whose operator creates pods that cannot be derived from it.
pub(crate) fn has_unknown_pods(object: &Node) -> bool {
    let (copy, mut operators) = (object.clone(), OperatorResources::default());
    let object = FieldCursor::new(1, &copy);
    operators.import_object(object.text("kind").unwrap_or_default(), "default", "", object);
    operators.resources.values().any(|it| it.stateful_sets.is_none())
}

/// Derives StatefulSets from one custom resource. Each is returned as name, replicas and pod template.
struct StatefulSetBuilder<'a> {
    object: FieldCursor<'a>,
    spec: FieldCursor<'a>,
    namespace: &'a str,
    name: &'a str,
    display_name: String,
}

fn labels_from_pairs(pairs: &[(&str, &str)]) -> Labels {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

/// Returns whether the nodes of an Elasticsearch node set have a role. By default, a node has all roles. The role `data`
/// includes the tiers, such as `data_hot`.
fn has_node_role(set: FieldCursor<'_>, role: &str) -> bool {
    let Some(config) = set.get("config") else { return true };
    let setting = |key: &str| config.get(&format!("node.{key}")).or_else(|| config.get("node")?.get(key));
    let Some(roles) = setting("roles") else {
        return setting(role).and_then(|flag| flag.node.text()) != Some("false");
    };
    match roles.node.text() {
        Some(list) => list.contains(role),
        None => roles.items("").any(|listed| listed.text("").is_some_and(|name| name.starts_with(role))),
    }
}

impl<'a> StatefulSetBuilder<'a> {
    /// Builds a pod from the pod spec fields in `spec`. `container` is the name of the main container. If `spec` gives
    /// that container no requests or limits, they are read from the `resources` field of `owner`.
    fn build_pod(&self, spec: Option<FieldCursor<'a>>, container: &str, owner: FieldCursor<'a>, labels: Labels) -> Pod {
        // `Pod::read_with_spec` needs cursors for a pod and a pod spec, which a custom resource may lack. Pass the
        // resource's `metadata` in their place: it has no pod fields, so it reads as empty.
        let blank = self.object.get("metadata").unwrap_or(self.object);
        let mut pod = Pod::read_with_spec(
            blank,
            spec.unwrap_or(blank),
            self.namespace,
            BufferedDiagnostics::new(&self.display_name),
        );
        pod.labels = labels;
        pod.containers.has_unknown_probes = true;
        pod.containers.pod_level_resources = Resources::default();
        if !pod.containers.has_container(container) {
            pod.containers.add(Container {
                name: container.to_owned(),
                source_line: SourceLine(owner.line()),
                ..Container::default()
            });
        }
        let resources = Resources::read(owner, &mut pod.diagnostics);
        let main = pod.containers.all.iter_mut().find(|each| each.name == container);
        if let Some(main) = main.filter(|main| main.resources == Resources::default()) {
            main.resources = resources;
        }
        pod
    }

    fn add_claim_template(pod: &mut Pod, name: &str, storage: FieldCursor<'_>, class_field: &str) {
        let Some(size) = storage.quantity("size") else { return };
        let class = storage.text(class_field).map(str::to_owned);
        let claim = Claim {
            source_line: SourceLine(storage.line()),
            size_bytes: to_scenario_units("storage", size),
            storage_class: class,
            ..Claim::default()
        };
        pod.volumes.claim_templates.insert(name.to_owned(), claim);
    }

    /// Derives the StatefulSets of a Prometheus or Alertmanager resource, one for each shard. The resource's `spec` has
    /// the same scheduling fields as a pod spec. The meaning of `replicas` and `shards` follows the Prometheus Operator
    /// API reference. The pod names and labels are assumptions.
    fn derive_prometheus(&self, kind: &str) -> Vec<(String, u64, Pod)> {
        let shards = self.spec.count("shards").unwrap_or(1).clamp(1, SHARDS_MAX);
        (0..shards).map(|shard| self.derive_prometheus_shard(kind, (shards > 1).then_some(shard))).collect()
    }

    fn derive_prometheus_shard(&self, kind: &str, shard: Option<u64>) -> (String, u64, Pod) {
        let program = kind.to_ascii_lowercase();
        let mut pod_labels = self.spec.string_map("podMetadata.labels");
        pod_labels.extend(labels_from_pairs(&[
            ("app.kubernetes.io/name", &program),
            ("app.kubernetes.io/instance", self.name),
            (&program, self.name),
        ]));
        pod_labels.extend(shard.map(|shard| ("operator.prometheus.io/shard".to_owned(), shard.to_string())));
        let mut pod = self.build_pod(Some(self.spec), &program, self.spec, pod_labels);
        match self.spec.at("storage.volumeClaimTemplate") {
            Some(template) => _ = pod.volumes.claim_templates.insert("db".to_owned(), Claim::read(template)),
            None => pod.volumes.has_local_storage = true,
        }
        let suffix = shard.filter(|shard| *shard > 0).map_or_else(String::new, |shard| format!("-shard-{shard}"));
        (format!("{program}-{}{suffix}", self.name), self.spec.count("replicas").unwrap_or(1), pod)
    }

    /// Derives the StatefulSet of a CloudNativePG cluster, whose instances prefer different nodes by default. Source:
    /// cloudnative-pg/cloudnative-pg, pkg/specs/pods.go, `CreateGeneratedAntiAffinity`.
    fn derive_postgres(&self) -> (String, u64, Pod) {
        let pod_labels = labels_from_pairs(&[("cnpg.io/cluster", self.name)]);
        let mut pod = self.build_pod(Some(self.spec), "postgres", self.spec, pod_labels.clone());
        let affinity = self.spec.get("affinity");
        if let Some(affinity) = affinity {
            pod.node_constraints
                .merge_from_running_pod(super::node_constraints::NodeConstraints::read(affinity, false, false));
        }
        for field in ["additionalPodAffinity", "additionalPodAntiAffinity"] {
            if let Some(terms) = affinity.and_then(|affinity| affinity.get(field)) {
                pod.diagnostics.warn(
                    DiagnosticKind::UnsimulatedField,
                    terms.line(),
                    format!("its {field} is not simulated; add the output of kubectl get pods -o yaml"),
                );
            }
        }
        if affinity.and_then(|affinity| affinity.flag("enablePodAntiAffinity")) != Some(false) {
            let text = |field| affinity.and_then(|affinity| affinity.text(field)).filter(|text| !text.is_empty());
            let weight = (text("podAntiAffinityType") != Some("required")).then_some(100);
            let topology = text("topologyKey").unwrap_or(HOSTNAME_LABEL);
            pod.inter_pod_constraints.add_anti_affinity(
                self.namespace,
                pod_labels,
                topology,
                weight,
                SourceLine(self.spec.line()),
            );
        }
        for field in ["storage", "walStorage"] {
            self.spec
                .get(field)
                .into_iter()
                .for_each(|it| Self::add_claim_template(&mut pod, field, it, "storageClass"));
        }
        (self.name.to_owned(), self.spec.count("instances").unwrap_or(1), pod)
    }

    /// Derives the StatefulSets of a Strimzi Kafka or KafkaNodePool. A Kafka without `replicas` gets no brokers here,
    /// because KafkaNodePools define them. Replica counts, requests and volume sizes come from the resource. The pod
    /// names and labels are assumptions.
    fn derive_kafka(&self, kind: &str) -> Vec<(String, u64, Pod)> {
        let pool_cluster = self.object.string_map("metadata.labels").remove("strimzi.io/cluster");
        let cluster = pool_cluster.as_deref().unwrap_or(self.name);
        let parts = match kind {
            "Kafka" => ["kafka", "zookeeper"].map(|program| (program, program, self.spec.get(program))).to_vec(),
            _ => vec![(self.name, "kafka", Some(self.spec))],
        };
        let mut derived = Vec::new();
        for (name, program, part) in parts {
            let Some((part, replicas)) = part.and_then(|part| Some((part, part.count("replicas")?))) else { continue };
            let mut pod_labels = labels_from_pairs(&[
                ("strimzi.io/cluster", cluster),
                ("strimzi.io/name", &format!("{cluster}-{program}")),
                ("app.kubernetes.io/name", program),
            ]);
            if kind == "KafkaNodePool" {
                pod_labels.insert("strimzi.io/pool-name".to_owned(), name.to_owned());
                for role in ["broker", "controller"] {
                    let has_role = part.items("roles").any(|listed| listed.text("") == Some(role));
                    pod_labels.insert(format!("strimzi.io/{role}-role"), has_role.to_string());
                }
            }
            pod_labels.extend(part.string_map("template.pod.metadata.labels"));
            let mut pod = self.build_pod(part.at("template.pod"), program, part, pod_labels);
            for (index, storage) in part.get("storage").into_iter().chain(part.items("storage.volumes")).enumerate() {
                Self::add_claim_template(&mut pod, &format!("data-{index}"), storage, "class");
            }
            derived.push((format!("{cluster}-{name}"), replicas, pod));
        }
        derived
    }

    /// Derives the StatefulSets of an Elastic Cloud on Kubernetes cluster. By default, a pod has 2Gi of memory, a 1Gi
    /// volume and preferred host anti-affinity. Source: elastic/cloud-on-k8s,
    /// pkg/controller/elasticsearch/{nodespec,volume}/defaults.go.
    fn derive_elasticsearch(&self) -> Vec<(String, u64, Pod)> {
        let mut derived = Vec::new();
        for set in self.spec.items("nodeSets") {
            let name = format!("{}-es-{}", self.name, set.text("name").unwrap_or("default"));
            let cluster_labels = labels_from_pairs(&[("elasticsearch.k8s.elastic.co/cluster-name", self.name)]);
            let mut pod_labels = set.string_map("podTemplate.metadata.labels");
            pod_labels.extend(cluster_labels.clone());
            pod_labels.insert("elasticsearch.k8s.elastic.co/statefulset-name".to_owned(), name.clone());
            for role in ["master", "data"] {
                pod_labels
                    .insert(format!("elasticsearch.k8s.elastic.co/node-{role}"), has_node_role(set, role).to_string());
            }
            let mut pod = self.build_pod(set.at("podTemplate.spec"), "elasticsearch", set, pod_labels);
            let main = pod.containers.all.iter_mut().find(|each| each.name == "elasticsearch");
            if let Some(main) = main.filter(|main| main.resources == Resources::default()) {
                let memory = SortedMap::from([("memory".to_owned(), 2_000 << 30)]);
                main.resources = Resources { requests: memory.clone(), limits: memory };
            }
            let origin = SourceLine(set.line());
            if !pod.inter_pod_constraints.has_affinity_terms() {
                pod.inter_pod_constraints.add_anti_affinity(
                    self.namespace,
                    cluster_labels,
                    HOSTNAME_LABEL,
                    Some(100),
                    origin,
                );
            }
            for (index, template) in set.items("volumeClaimTemplates").enumerate() {
                pod.volumes.claim_templates.insert(format!("data-{index}"), Claim::read(template));
            }
            if pod.volumes.claim_templates.is_empty() {
                pod.volumes
                    .claim_templates
                    .insert("data".to_owned(), Claim { source_line: origin, size_bytes: 1 << 30, ..Claim::default() });
            }
            derived.push((name, set.count("count").unwrap_or(1), pod));
        }
        derived
    }
}
