//! Explains why a metric kept its best possible value.

use super::metrics::{has_best_value, metric_value};
use crate::diagnosis::analysis::events::{describe_event, format_duration, format_percent_of};
use crate::results::summary;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, EventKind, SYNTHETIC_LOSS, is_about_dependencies, is_about_requests};
use sim_kernel::{CompactSort, SimDuration, SimTime};

/// Returns a clause that explains why a metric has its best possible value, such as 100 % availability. Returns `None`
/// if the metric has any other value.
pub(super) fn best_value_reason(model: &Model, record: &DetailedRecord, metric: &str) -> Option<String> {
    if !has_best_value(record, metric) {
        return None;
    }
    let is_pod_metric = metric.starts_with("workload.") || metric == "pods.evicted";
    let stop = record.timeline.iter().find(|event| event.is(EventKind::EvictionsStop));
    Some(match (metric, stop, clients_of_metric(metric)) {
        (_, _, Some(clients)) => explain_no_api_failures(record, clients),
        ("pods.evicted", Some(stop), _) => describe_event(model, record, stop),
        ("pods.pending.end", ..) => describe_cluster_creation(record)
            .unwrap_or_else(|| "every pod is scheduled and running by the end of the run".to_owned()),
        _ if metric.ends_with(".quorum") => "a majority of the replicas is always available".to_owned(),
        (SYNTHETIC_LOSS, ..) => "no synthetic request failed".to_owned(),
        _ if is_about_dependencies(metric) => explain_unaffected_dependency(record, metric),
        _ if is_about_requests(metric) && record.failed_requests.is_empty() => "no request failed".to_owned(),
        _ if is_about_requests(metric) && metric.contains(".availability") => {
            "none of the requests that this objective covers failed".to_owned()
        }
        _ if metric.starts_with("nodes.not_ready") => explain_why_nodes_stayed_ready(model, record),
        _ if is_pod_metric && metric_value(record, "nodes.not_ready") == Some(0.0) => {
            format!(
                "running pods keep serving because their nodes stay Ready. Meanwhile, {}",
                explain_why_nodes_stayed_ready(model, record)
            )
        }
        _ if is_pod_metric => "none of these pods was lost on the nodes that became NotReady".to_owned(),
        _ => format!("{}: none", summary::metric_heading(metric)),
    })
}

/// Returns the API clients that an availability or outage metric covers: `kubelet` for `api.outage.kubelet`. Returns
/// `None` for other metrics.
fn clients_of_metric(metric: &str) -> Option<&str> {
    let client_name = |rest| str::strip_suffix(rest, ".availability").or_else(|| str::strip_suffix(rest, ".outage"));
    (metric == "api.availability")
        .then_some("any client")
        .or_else(|| metric.strip_prefix("api.availability.").or_else(|| metric.strip_prefix("api.outage.")))
        .or_else(|| client_name(metric.strip_prefix("client.")?))
}

fn explain_no_api_failures(record: &DetailedRecord, clients: &str) -> String {
    let because = match () {
        () if metric_value(record, "api.rejected") > Some(0.0) => {
            ", because API Priority and Fairness rejects only other clients' requests"
        }
        () if record.timeline.iter().any(|event| event.is(EventKind::ServerStopping)) => {
            ", because a terminating API server keeps serving while its clients reconnect"
        }
        () => "",
    };
    format!("no API request from {clients} failed{because}")
}

fn explain_unaffected_dependency(record: &DetailedRecord, metric: &str) -> String {
    let name = metric.strip_prefix("dependency.").and_then(|rest| rest.rsplit_once('.')).map(|(name, _)| name);
    match record.details.dependencies.iter().find(|dependency| Some(dependency.name.as_str()) == name) {
        Some(dependency) if !dependency.outages.is_empty() => {
            format!("the clients of {} reconnect at once", dependency.name)
        }
        Some(dependency) => match &dependency.zone {
            Some(zone) => format!("no fault affected the primary of {} in {zone}", dependency.name),
            None => format!("no fault affected {}", dependency.name),
        },
        None => "no fault affected a dependency".to_owned(),
    }
}

/// Says why the kubelets' heartbeats failed.
pub(super) fn kubelet_problem(record: &DetailedRecord) -> &'static str {
    match metric_value(record, "etcd.alarm") > Some(0.0) {
        true => "a full etcd rejected the kubelets' heartbeats",
        false => "kubelets could not reach the API server",
    }
}

/// Explains why no running node became NotReady.
fn explain_why_nodes_stayed_ready(model: &Model, record: &DetailedRecord) -> String {
    let kubelet_outage = metric_value(record, "api.outage.kubelet").map(SimDuration::from_secs_f64).unwrap_or_default();
    let grace = model.parameters.node_lifecycle.grace_period;
    let has_new_leader =
        || record.timeline.iter().any(|event| event.is_any(&[EventKind::LeadershipGivesUp, EventKind::LeadershipActs]));
    let problem = kubelet_problem(record);
    match format_duration(kubelet_outage) {
        _ if kubelet_outage == SimDuration::ZERO => "every kubelet could always reach the API server".to_owned(),
        time if kubelet_outage > grace && has_new_leader() => format!(
            "{problem} for {time}, but a new kube-controller-manager leader restarts the node monitor grace period"
        ),
        time if kubelet_outage > grace => {
            format!("{problem} for up to {time}, but no node became NotReady")
        }
        time => format!(
            "kubelets lost the API server for at most {time}, within the node monitor grace period of {}",
            format_duration(grace)
        ),
    }
}

/// Describes the longest tasks of cluster creation, and the time at which the first pods serve.
fn describe_cluster_creation(record: &DetailedRecord) -> Option<String> {
    let creation = record.creation.as_ref()?;
    let whole = creation.ended?.saturating_since(SimTime::ZERO);
    let timed = creation.tasks.iter().filter_map(|task| Some((task.ended?.saturating_since(task.begun?), &task.what)));
    let mut tasks: Vec<_> = timed.collect();
    tasks.compact_sort_by_key(|(took, _)| std::cmp::Reverse(*took));
    let share = |took: &SimDuration| format_percent_of(took.as_secs_f64(), whole.as_secs_f64());
    let longest: Vec<String> = tasks
        .iter()
        .take(3)
        .map(|(took, task_name)| format!("{task_name} {} ({})", format_duration(*took), share(took)))
        .collect();
    let last = record.last_pods.get("workload.growth");
    let serves = last
        .and_then(|pod| Some(format!("; {} is Ready at {}", pod.workload, summary::format_clock_time(pod.serves?))));
    Some(format!("eksctl takes {}: {}{}", format_duration(whole), longest.join(", "), serves.unwrap_or_default()))
}
