//! The settings that a Strimzi KafkaNodePool inherits from its Kafka.
//!
//! A pool inherits `resources` and `template`, each as a whole, unless the pool sets that field. Source: Strimzi's
//! guide, "Configuring node pools".

use super::super::pod::Pod;
use super::super::resources::Resources;
use super::{CustomResourceKey, StatefulSetBuilder};
use sim_kernel::{SortedMap, SortedSet};

#[derive(Debug, Default)]
pub(super) struct KafkaDefaults {
    /// The pod template of each Kafka, by namespace and name.
    pods: SortedMap<(String, String), Pod>,
    pools_without_template: SortedSet<CustomResourceKey>,
}

impl KafkaDefaults {
    /// Records a Kafka or a KafkaNodePool.
    pub fn record(&mut self, kind: &str, reader: &StatefulSetBuilder<'_>) {
        let (namespace, name) = (reader.namespace.to_owned(), reader.name.to_owned());
        if kind == "KafkaNodePool" && reader.spec.get("template").is_none() {
            self.pools_without_template.insert((namespace, kind.to_owned(), name));
        } else if let Some(kafka) = reader.spec.get("kafka") {
            let labels = kafka.string_map("template.pod.metadata.labels");
            self.pods.insert((namespace, name), reader.build_pod(kafka.at("template.pod"), "kafka", kafka, labels));
        }
    }

    /// Adds the inherited settings to the pod of a custom resource, if the resource is a node pool.
    pub fn apply(&self, resource: &CustomResourceKey, pod: &mut Pod) {
        let cluster = pod.labels.get("strimzi.io/cluster").filter(|_| resource.1 == "KafkaNodePool");
        let Some(defaults) = cluster.and_then(|name| self.pods.get(&(resource.0.clone(), name.clone()))) else {
            return;
        };
        if self.pools_without_template.contains(resource) {
            pod.node_constraints = defaults.node_constraints.clone();
            pod.inter_pod_constraints = defaults.inter_pod_constraints.clone();
            pod.labels.extend(defaults.labels.clone());
        }
        for (container, inherited) in pod.containers.all.iter_mut().zip(&defaults.containers.all) {
            if container.resources == Resources::default() {
                container.resources = inherited.resources.clone();
            }
        }
    }
}
