//! Diagnoses control plane overloads: finds the responsible client and its API Priority and Fairness level.

use crate::diagnosis::analysis::events::causal_chain;
use crate::diagnosis::analysis::metrics::metric_value;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use crate::results::numbers::show;
use crate::results::summary::count_with_noun;
use sim_eks::api_op::Level;
use sim_eks::plan::{WorkloadCall, WorkloadClient};
use sim_eks::record::{ApiUser, DetailedRecord, EventKind, TimelineEvent};
use sim_eks::{Model, Resource};
use sim_study::Unit;

/// The utilization of a resource at which requests start to queue for it.
const OVERLOAD_UTILIZATION_THRESHOLD: f64 = 0.9;
/// The minimum fraction of the API servers' CPU time that a client must use to be blamed for an overload.
const HEAVY_CLIENT_CPU_FRACTION: f64 = 0.2;

/// Returns the API server or etcd resource with the highest peak utilization.
fn busiest_resource(record: &DetailedRecord) -> Option<(Resource, f64)> {
    let serving = [Resource::ApiServerCpu, Resource::ApiServerSeats, Resource::ApiServerMemory, Resource::EtcdCpu];
    let demands = serving
        .into_iter()
        .filter_map(|resource| Some((resource, metric_value(record, &format!("limit.{}", resource.name()))?)));
    demands.max_by(|(_, one), (_, other)| one.total_cmp(other))
}

pub(super) fn is_overloaded(record: &DetailedRecord) -> bool {
    busiest_resource(record).is_some_and(|(_, demand)| demand >= OVERLOAD_UTILIZATION_THRESHOLD)
        || has_run_out_of_memory(record)
}

fn has_run_out_of_memory(record: &DetailedRecord) -> bool {
    record.timeline.iter().any(|event| event.is(EventKind::ServerOutOfMemory))
}

pub(super) fn describe_peak_demand(record: &DetailedRecord) -> Option<String> {
    busiest_resource(record).map(|(resource, demand)| {
        format!("demand for the {} peaks at {}", resource.description(), show(Unit::Share, demand))
    })
}

/// Returns the cause of an `api.rejected` or `limit.*` (peak utilization) metric. The `Part` has amount 1, and the
/// caller scales it.
pub(super) fn limit_or_rejection_cause(model: &Model, record: &DetailedRecord, metric: &str) -> Part {
    let controller_resources = [Resource::Scheduler, Resource::SchedulerClient, Resource::ControllerClients];
    let part = match controller_resources.into_iter().find(|kind| metric.strip_prefix("limit.") == Some(kind.name())) {
        Some(resource) => {
            let text = format!("creating and deleting pods uses the {}", resource.description());
            Part::new(Stage::Queueing, Cause::ControllerRate, Subject::Cluster, 1.0, text)
        }
        None => overload_cause(model, record, Level::ALL.into_iter().find(|level| metric.ends_with(level.name()))),
    };
    if metric.starts_with("limit.") && metric_value(record, metric) < Some(OVERLOAD_UTILIZATION_THRESHOLD) {
        part.into_ordinary()
    } else {
        part
    }
}

/// Attributes an overload to the heaviest API client, as a `Part` with amount 1. `full_level` is the API Priority and
/// Fairness level that rejected requests, if any.
pub(super) fn overload_cause(model: &Model, record: &DetailedRecord, full_level: Option<Level>) -> Part {
    let users = &record.details.requests.api_users;
    let all: f64 = users.iter().map(|user| user.cpu_s).sum();
    let planned_client =
        |user: &ApiUser| model.workloads.iter().find(|client| user.client.as_ref() == Some(&client.name));
    let full_level = full_level.or_else(|| level_with_highest(record, "api.rejected"));
    // A client that takes much of the CPU slows every level. Otherwise, blame the client that fills the rejecting level.
    let heavy = users.iter().filter(|user| user.cpu_s >= HEAVY_CLIENT_CPU_FRACTION * all).find_map(planned_client);
    let at_full_level = users.iter().filter_map(planned_client).find(|it| full_level == Some(priority_level_of(it)));
    let lacks_cpu = metric_value(record, &format!("limit.{}", Resource::ApiServerCpu.name()))
        >= Some(OVERLOAD_UTILIZATION_THRESHOLD);
    let client = if lacks_cpu { heavy.or(at_full_level) } else { at_full_level.or(heavy) };
    // Records that earlier ekssim versions wrote have no CPU time per client. In that case, blame the scenario's API
    // client if there is only one.
    let client = client.or_else(|| model.workloads.first().filter(|_| users.is_empty() && model.workloads.len() == 1));
    let effect = if has_run_out_of_memory(record) {
        "exhaust the memory of the API servers"
    } else if is_overloaded(record) {
        "overload the API servers"
    } else {
        "load the API servers"
    };
    let part = match client {
        Some(client) => {
            let level = match model.parameters.flow_control.enabled {
                true => format!("at priority level {}", priority_level_of(client).name()),
                false => "with API Priority and Fairness off".to_owned(),
            };
            let text = format!("{} {effect} {level}", describe_requests(client));
            Part::new(Stage::Queueing, Cause::ApiClientLoad, Subject::Client(client.name.clone()), 1.0, text)
        }
        None => {
            let sender = users.first().map(|user| user.client.as_deref().unwrap_or(user.class.name()));
            let source = sender
                .map_or_else(|| "the cluster's own requests".to_owned(), |sender| format!("requests from {sender}"));
            let level = full_level.or_else(|| level_with_highest(record, "api.queue_wait.p99"));
            let level =
                level.map_or_else(String::new, |level| format!(", and priority level {} is full", level.name()));
            Part::new(
                Stage::Queueing,
                Cause::ControlPlaneCapacity,
                Subject::Cluster,
                1.0,
                format!("{source} {effect}{level}"),
            )
        }
    };
    let reached =
        record.timeline.iter().filter(|event| event.is_any(&[EventKind::ServerOutOfMemory, EventKind::LimitReached]));
    let follows_lag = |it: &TimelineEvent| causal_chain(record, it).any(|it| it.is(EventKind::WatchServerBehind));
    let part = match record.timeline.iter().any(|it| it.is(EventKind::WatchRelist) && follows_lag(it)) {
        true => part.into_loop("makes watches fall behind, so that their clients list again"),
        false => part,
    };
    Part { detail: describe_peak_demand(record), ..part }.with_events(reached.take(2).map(|event| event.id))
}

/// Returns the priority level with the highest value of a metric, if any is above zero.
fn level_with_highest(record: &DetailedRecord, metric: &str) -> Option<Level> {
    let value = |level: Level| Some((level, metric_value(record, &format!("{metric}.{}", level.name()))?));
    let values = Level::ALL.into_iter().filter_map(value).filter(|(_, value)| *value > 0.0);
    values.max_by(|(_, one), (_, other)| one.total_cmp(other)).map(|(level, _)| level)
}

fn priority_level_of(client: &WorkloadClient) -> Level {
    if client.system { Level::WorkloadHigh } else { Level::WorkloadLow }
}

/// Describes a client's requests: `the LISTs of all pods that node-agent sends from every node`.
fn describe_requests(client: &WorkloadClient) -> String {
    let is_narrowed = client.selection != Default::default();
    let verb = match client.does {
        WorkloadCall::List | WorkloadCall::Watch if is_narrowed => "LISTs",
        WorkloadCall::List => "LISTs of all pods",
        WorkloadCall::Watch => "watches and LISTs of all pods",
        WorkloadCall::Get => "GETs",
        WorkloadCall::Apply | WorkloadCall::Create | WorkloadCall::Update => "writes",
    };
    let from = match client.replicas {
        Some(replicas) => count_with_noun(u64::from(replicas) * u64::from(client.workers), "worker"),
        None => "every node".to_owned(),
    };
    format!("the {verb} that {} sends from {from}", client.name)
}
