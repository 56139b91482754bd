//! Keeps the example pods constant while a cluster changes. They are otherwise generated in proportion to its nodes.

use crate::known::library::applications;
use sim_eks::Plan;
use sim_eks::spec::{NoteTopic, Spec};

/// Returns whether the pods of a plan were generated, because its input has none.
pub fn has_example_pods(plan: &Plan) -> bool {
    plan.pod_trace.is_none() && Spec::of_plan(plan).has_note(NoteTopic::ExamplePods)
}

/// Returns the `--set` arguments that replace a plan's generated pods with a list of the same Deployments. There are none
/// if it has no such pods.
pub fn settings_to_pin_example_pods(plan: &Plan) -> Vec<String> {
    if !has_example_pods(plan) {
        return Vec::new();
    }
    let mut tables = Vec::new();
    for workload in applications(plan) {
        let (cpu, memory) = (workload.requests.milli_cpu, workload.requests.memory_mib);
        tables.push(format!(
            r#"{{ name = "{}", replicas = {}, cpu = "{cpu}m", memory = "{memory}Mi" }}"#,
            workload.name, workload.replicas
        ));
    }
    let unset = ["pods_per_node", "deployments", "cpu", "memory"].map(|key| format!("workload.{key}=null"));
    unset.into_iter().chain([format!("deployments=[{}]", tables.join(", "))]).collect()
}
