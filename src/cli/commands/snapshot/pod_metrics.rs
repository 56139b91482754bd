//! Collects the current CPU and memory use of pods from the Metrics API, which `kubectl top` also reads.

use super::cli_call::{CallError, CliCall};
use super::kubernetes::kubectl_call;
use super::{Collector, print_note};
use crate::cli::arguments::Snapshot;
use crate::cli::exit::Failure;
use serde_json::{Value, json};

pub const FILE_NAME: &str = "k8s-podmetrics.json";

pub fn list_call(arguments: &Snapshot) -> CliCall {
    kubectl_call(arguments, &["get", "--raw", "/apis/metrics.k8s.io/v1beta1/pods"])
}

/// Collects the pod metrics. They are optional, so a failed call only prints a note and does not mark the snapshot as
/// incomplete.
pub fn collect(arguments: &Snapshot, collector: &mut Collector) -> Result<(), Failure> {
    let call = list_call(arguments);
    let mut list = collector.folder.start_list(FILE_NAME)?;
    match call.run_streaming(collector.timeout, &mut |pod| list.push(&trim_pod_metrics(&pod))) {
        Ok(_) if list.count() == 0 => {}
        Ok(_) => {
            collector.resource_counts.push(format!("pod metrics ({})", list.count()));
            collector.folder.finish_list(list)?;
        }
        Err(CallError::ResourceNotFound) => {
            print_note("skipped the CPU and memory use of pods: the cluster has no Metrics API")
        }
        Err(problem) => print_note(&format!(
            "skipped the CPU and memory use of pods: {}. For details, run: {call}",
            problem.reason(call.program)
        )),
    }
    Ok(())
}

fn trim_pod_metrics(pod: &Value) -> Value {
    // Skip a container whose CPU or memory usage is missing. The importer would reject the whole snapshot because of
    // such a container.
    let is_measured = |container: &&Value| ["cpu", "memory"].iter().all(|key| container["usage"][key].is_string());
    let containers = pod["containers"].as_array().into_iter().flatten().filter(is_measured).map(|container| {
        let usage = &container["usage"];
        json!({"name": container["name"], "usage": {"cpu": usage["cpu"], "memory": usage["memory"]}})
    });
    json!({
        "apiVersion": "metrics.k8s.io/v1beta1",
        "kind": "PodMetrics",
        "metadata": {"name": pod["metadata"]["name"], "namespace": pod["metadata"]["namespace"]},
        "timestamp": pod["timestamp"],
        "containers": containers.collect::<Vec<_>>(),
    })
}
