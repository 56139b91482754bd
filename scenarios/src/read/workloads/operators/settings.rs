//! The settings that operators pass to the software in their pods. They are added to the pods' own settings, so that the
//! table of known software reads both alike, whether the pods are derived or come from a cluster dump.

use super::super::field_cursor::FieldCursor;
use super::super::pod::{Pod, SourceLine};
use super::super::registry::WorkloadRegistry;
use crate::text::yaml::Node;
use sim_eks::objects::HOSTNAME_LABEL;
use sim_kernel::SortedMap;

/// The API group and kind of a custom resource, the pod label that has its name, and its `spec` fields with settings.
const RESOURCES: [((&str, &str), &str, &[&str]); 5] = [
    (("postgresql.cnpg.io", "Cluster"), "cnpg.io/cluster", &["postgresql.synchronous", "failoverDelay"]),
    (("acid.zalan.do", "postgresql"), ZALANDO_LABEL, &["patroni"]),
    (
        ("postgres-operator.crunchydata.com", "PostgresCluster"),
        "postgres-operator.crunchydata.com/cluster",
        &["patroni"],
    ),
    (("kafka.strimzi.io", "Kafka"), STRIMZI_LABEL, &["kafka.config", "kafka.rack"]),
    (("crdb.cockroachlabs.com", "CrdbCluster"), "app.kubernetes.io/instance", &["additionalArgs"]),
];
const ZALANDO_LABEL: &str = "cluster-name";
const STRIMZI_LABEL: &str = "strimzi.io/cluster";
/// The setting which says that the pod's custom resource is in the input.
const HAS_RESOURCE: &str = "operator_resource";

/// Pairs of a dotted path and a value.
type Pairs = Vec<(String, String)>;
/// A namespace, and the key and value of a pod label.
type PodSet = (String, &'static str, String);

#[derive(Debug, Default)]
pub(super) struct OperatorSettings {
    by_pods: SortedMap<PodSet, Pairs>,
    /// The `replicas` and `min.insync.replicas` of each KafkaTopic.
    topics: SortedMap<PodSet, Vec<(u32, Option<u32>)>>,
    /// The configuration of Zalando's operator, which applies to all its clusters.
    zalando: Pairs,
}

fn flatten(path: &str, node: &Node, pairs: &mut Pairs) {
    pairs.extend(node.text().map(|text| (path.to_owned(), text.to_owned())));
    node.peek_entries().iter().for_each(|entry| flatten(&format!("{path}.{}", entry.key), &entry.node, pairs));
    for item in node.peek_items().iter().filter_map(Node::text) {
        let (key, value) = item.split_once('=').unwrap_or((path, item));
        pairs.push((key.to_owned(), value.to_owned()));
    }
}

fn peek<'n>(node: &'n Node, path: &str) -> Option<&'n Node> {
    path.split('.').try_fold(node, Node::peek)
}

fn value_of<'p>(pairs: &'p Pairs, name: &str) -> Option<&'p str> {
    pairs.iter().find(|(path, _)| path.ends_with(&format!(".{name}"))).map(|(_, value)| value.as_str())
}

impl OperatorSettings {
    /// Records the settings in an object, if it has any.
    pub fn record(&mut self, kind: (&str, &str), (namespace, name): (&str, &str), object: FieldCursor<'_>) {
        let node = object.node;
        let mut add = |label: &'static str, value: String, parent: &Node, fields: &[&str]| {
            let pairs = self.by_pods.entry((namespace.to_owned(), label, value)).or_default();
            *pairs = vec![(HAS_RESOURCE.to_owned(), "true".to_owned())];
            fields.iter().for_each(|field| peek(parent, field).into_iter().for_each(|it| flatten(field, it, pairs)));
        };
        if let Some(((_, label, fields), spec)) = RESOURCES.iter().find(|(of, ..)| *of == kind).zip(node.peek("spec")) {
            return add(label, name.to_owned(), spec, fields);
        }
        match kind {
            ("elasticsearch.k8s.elastic.co", "Elasticsearch") => {
                for set in peek(node, "spec.nodeSets").into_iter().flat_map(Node::peek_items) {
                    let set_name = format!("{name}-es-{}", set.peek("name").and_then(Node::text).unwrap_or("default"));
                    add("elasticsearch.k8s.elastic.co/statefulset-name", set_name, set, &["config"]);
                }
            }
            ("kafka.strimzi.io", "KafkaTopic") => {
                let number = |node: Option<&Node>| node?.text()?.parse().ok();
                let cluster = peek(node, "metadata.labels").and_then(|labels| labels.peek(STRIMZI_LABEL)?.text());
                let in_sync = number(peek(node, "spec.config").and_then(|config| config.peek("min.insync.replicas")));
                if let Some((cluster, replicas)) = cluster.zip(number(peek(node, "spec.replicas"))) {
                    let pods = (namespace.to_owned(), STRIMZI_LABEL, cluster.to_owned());
                    self.topics.entry(pods).or_default().push((replicas, in_sync));
                }
            }
            ("acid.zalan.do", "OperatorConfiguration") => {
                node.peek("configuration").into_iter().for_each(|it| flatten("", it, &mut self.zalando));
            }
            ("", "ConfigMap") if name.contains("postgres-operator") => {
                node.peek("data").into_iter().for_each(|it| flatten("", it, &mut self.zalando));
            }
            _ => {}
        }
    }

    /// Adds the anti-affinity that the configuration of Zalando's operator asks for to a derived pod. Source:
    /// zalando/postgres-operator, docs/reference/operator_parameters.md.
    pub fn add_scheduling_rules(&self, namespace: &str, pod: &mut Pod) {
        let setting = |name: &str| value_of(&self.zalando, name);
        if pod.labels.contains_key(ZALANDO_LABEL) && setting("enable_pod_antiaffinity") == Some("true") {
            let weight = (setting("pod_antiaffinity_preferred_during_scheduling") == Some("true")).then_some(1);
            let topology = setting("pod_antiaffinity_topology_key").unwrap_or(HOSTNAME_LABEL);
            let (labels, line) = (pod.labels.clone(), SourceLine(pod.scenario_table.line()));
            pod.inter_pod_constraints.add_anti_affinity(namespace, labels, topology, weight, line);
        }
    }

    /// Gives each pod the settings of its custom resource.
    pub fn apply(&mut self, registry: &mut WorkloadRegistry) {
        for (pods, mut pairs) in std::mem::take(&mut self.by_pods) {
            let topics = self.topics.get(&pods).map_or(&[][..], Vec::as_slice);
            let weakest = weakest_topic(&pairs, topics).into_iter().flat_map(|(replicas, in_sync)| {
                [("topic_replicas".to_owned(), replicas.to_string()), ("topic_in_sync".to_owned(), in_sync.to_string())]
            });
            pairs.extend(weakest);
            let (namespace, label, value) = pods;
            if label == ZALANDO_LABEL && value_of(&pairs, "failsafe_mode").is_none() {
                let global = value_of(&self.zalando, "enable_patroni_failsafe_mode");
                pairs.extend(global.map(|is_on| ("failsafe_mode".to_owned(), is_on.to_owned())));
            }
            let in_namespace = registry.workloads.iter_mut().filter(|(key, _)| key.namespace == namespace);
            for (_, workload) in in_namespace.filter(|(_, workload)| workload.pod.labels.get(label) == Some(&value)) {
                workload.pod.operator_settings.clone_from(&pairs);
            }
        }
    }
}

/// Returns the replicas and the in-sync replicas of the topic that survives the fewest lost brokers. The brokers'
/// default counts as a topic.
fn weakest_topic(brokers: &Pairs, topics: &[(u32, Option<u32>)]) -> Option<(u32, u32)> {
    let number = |name: &str| value_of(brokers, name)?.parse::<u32>().ok();
    let default = number("default.replication.factor").map(|replicas| (replicas, None));
    let resolve = |(replicas, own): (u32, Option<u32>)| (replicas, own.or(number("min.insync.replicas")).unwrap_or(1));
    let all = topics.iter().copied().chain(default).map(resolve);
    all.min_by_key(|(replicas, in_sync)| (replicas.saturating_sub(*in_sync), *replicas))
}
