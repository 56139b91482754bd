//! Summarizes each workload for the `references` module, which checks the references between objects.

pub(crate) use super::addresses::Address as WorkloadAddress;
use super::pod::is_generated_label;
use super::registry::{WorkloadKey, WorkloadKind, WorkloadRegistry};
use super::selectors::{Labels, is_database_role_label};
use sim_kernel::SortedMap;

/// The pods of one workload.
#[derive(Debug)]
pub(crate) struct PodSet {
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
    /// The workload's name in the scenario's `deployments`, if that list has it.
    pub name_in_deployments: Option<String>,
    pub labels: Labels,
    pub has_replicas: bool,
    /// Whether the dump has a Ready pod of the present template.
    pub has_ready_pod: bool,
    /// The names of the containers' ports, including those of injected sidecars that the dump shows.
    pub port_names: Vec<String>,
    /// The numbers of those ports, in the same order.
    pub port_numbers: Vec<u64>,
    pub addresses: Vec<WorkloadAddress>,
    /// The owner, such as `RayCluster llm`, if it also has pods of another template.
    pub owner_with_roles: Option<String>,
}

impl PodSet {
    /// Returns the workload's name for messages, such as `Deployment shop/web`.
    pub fn display_name(&self) -> String {
        format!("{} {}/{}", self.kind, self.namespace, self.name)
    }
}

/// Summarizes the workloads. Call this while `registry` still has the node autoscalers.
pub(super) fn summarize(registry: &WorkloadRegistry) -> SortedMap<WorkloadKey, PodSet> {
    let mut pod_sets = SortedMap::new();
    for (key, workload) in &registry.workloads {
        let pods = PodSet {
            kind: if workload.pod.scenario_table.has("one_per_node") { WorkloadKind::DaemonSet } else { key.kind }
                .name(),
            namespace: key.namespace.clone(),
            name: key.name.clone(),
            name_in_deployments: None,
            labels: workload.pod.labels.clone(),
            has_replicas: workload.replicas != Some(0),
            has_ready_pod: !workload.pod.is_changed_by_later_manifest
                && workload.pod.observed_pods.iter().any(|pod| pod.unready.is_none()),
            port_names: workload.pod.containers.all.iter().flat_map(|it| &it.ports).map(|it| it.name.clone()).collect(),
            port_numbers: workload.pod.containers.all.iter().flat_map(|it| it.port_numbers()).collect(),
            addresses: workload.pod.traffic_settings.backend_addresses.clone(),
            owner_with_roles: workload.pod.owner_with_roles.clone(),
        };
        pod_sets.insert(key.clone(), pods);
    }
    pod_sets
}

/// Adds the scenario names of the Deployments and StatefulSets that remain in `registry`.
pub(super) fn with_scenario_names(
    pod_sets: SortedMap<WorkloadKey, PodSet>,
    registry: &WorkloadRegistry,
) -> Vec<PodSet> {
    let with_name = |(key, pods): (WorkloadKey, PodSet)| {
        let is_listed = matches!(key.kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet)
            && registry.workloads.contains_key(&key);
        PodSet { name_in_deployments: is_listed.then(|| registry.name_in_scenario(&key).to_owned()), ..pods }
    };
    pod_sets.into_iter().map(with_name).collect()
}

/// Returns whether a selector's label comes from a pod template, as opposed to a controller or an operator.
/// `selector_keys` are all keys of the selector.
pub(crate) fn is_template_label<'a>(key: &str, selector_keys: impl Iterator<Item = &'a String>) -> bool {
    !is_generated_label(key) && !is_database_role_label(key, selector_keys)
}
