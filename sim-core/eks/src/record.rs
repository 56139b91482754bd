//! The results of one run as plain data, called a [`Record`]. Reports are built only from records.

mod blocked_changes;
mod conservation;
mod cpu;
mod creation;
mod dependency;
mod details;
pub(crate) mod down_reason_kind;
pub(crate) mod event_kind;
pub(crate) mod harm;
mod last_pod;
mod network_paths;
mod node_groups;
mod pod_waits;
mod reachability;
mod request_losses;
mod requests;
mod service_calls;
mod service_downtime;
mod service_outages;
mod service_requests;
mod stranded_pods;
pub(crate) mod trace;
mod traffic;

use crate::measures::{self, metric_count, metric_names};
use crate::plan::workload_names::{
    long_running_workloads, workload_names_in_metrics, workloads_without_trace_templates,
};
use crate::plan::{Client, Plan, PlannedWorkload, WorkloadClient};
pub use blocked_changes::{DEADLOCKED_ROLLOUTS, DRAIN_BLOCKERS, FAILED_NODE_GROUP_UPDATES, LOCKED_OUT_CLIENTS};
pub use conservation::Balance;
pub use cpu::{CpuRecord, CpuUser, NodeLoad, PodLoad, WorkloadLoad, cpu_measures};
pub use creation::{CreationRecord, DaemonSetLine, Listing, NodeLine, PhaseRecord, PodLine, ServiceLine, TaskRecord};
pub use dependency::{
    DEPENDENCY_DOWNTIME, DependencyOutage, DependencyRecord, OutageCause, dependency_failure_in_words,
    dependency_measures, is_about_dependencies,
};
pub use details::{Baseline, DetailedRecord, Details, EventDetails, LeaderlessPeriod, UnschedulablePods};
pub use down_reason_kind::DownReasonKind;
pub use event_kind::EventKind;
pub use harm::HarmKind;
pub use last_pod::LastPod;
pub use network_paths::{Flow, NodeGroupInZone, Path};
pub use node_groups::NodeGroupUse;
pub use pod_waits::{DecidingFilter, PodWait, SchedulingFailure, Shortage, WaitPhase, WaitStep, WorkloadWaits};
pub use reachability::{
    BlockedPath, ClientReachability, EndpointPath, InterfaceRecord, NetworkRecord, NetworkSnapshot,
};
pub use request_losses::{RequestLoss, SYNTHETIC_LOSS, SyntheticFailures};
pub use requests::{
    ApiFailures, ApiUser, Blockage, BusyWindow, FailedCheck, FailureEpisode, FlowRecord, PodExit, RequestDetails,
    RunPhase, ServerLoad, ServerState,
};
use serde::{Deserialize, Serialize};
pub use service_calls::CallRecord;
pub use service_downtime::{
    DownPeriod, DownReason, LimitStatus, NeedKind, PUBLIC_DOWNTIME, ReducedRedundancy, SERVICE_DOWNTIME,
    SERVICE_RECOVERY, SERVICES_OVER_LIMIT, ServiceDowntime, is_about_service_graph, service_downtime_metric,
    service_in_downtime_metric,
};
pub use service_outages::{
    DEGRADED, DOWNTIME, LostReplica, REPLICATED_DOWNTIME, ReplicaLoss, SERVICE_MEASURES, SERVICES_DOWN, ServiceImpact,
    ServiceOutage, service_measures_of, service_metric,
};
pub use service_requests::{
    LimitDoubt, PUBLIC_TIME_LOST, RequestTiming, SERVICE_TIME_LOST, ServiceRequests, is_about_service_time_lost,
    service_in_time_lost_metric,
};
use sim_kernel::{Digest, SimTime};
pub use sim_study::Unit;
use sim_study::{Case, Metric, Outcome, Series};
use std::collections::BTreeMap;
pub use stranded_pods::{STRANDED_PODS, StrandedPods, StrandingReason};
pub use trace::{BlockReason, DNS_PORT, Hop};
pub use traffic::{
    FailedRequests, FailureCause, Symptom, failure_in_words, is_about_requests, request_measures, senders,
    symptom_in_metrics, traffic_measures,
};

/// The names of the metrics that every run reports, in the order of `Record::measures`. An objective may refer to any
/// of these metrics.
pub const MEASURES: &[&str] = &metric_names::<{ metric_count(measures::ALWAYS_REPORTED) }>(measures::ALWAYS_REPORTED);

/// The suffixes of the per-client metrics, as in `client.admin.outage`.
pub const CLIENT_MEASURES: [&str; 3] = ["availability", "latency.p99", "outage"];

/// The additional metrics of a cluster with Fargate profiles.
pub const FARGATE_MEASURES: [&str; 9] = metric_names(measures::FARGATE);

/// The additional metrics of a cluster with EKS Auto Mode.
pub const AUTO_MODE_MEASURES: [&str; 2] = metric_names(measures::AUTO_MODE);

/// The additional metrics of a cluster in which a NodePool uses the `Balanced` consolidation policy.
pub const BALANCED_MEASURES: [&str; 2] = metric_names(measures::BALANCED_CONSOLIDATION);

/// The additional metrics of a run in which a pod's memory usage may differ from its memory request.
pub const MEMORY_MEASURES: [&str; 2] = metric_names(measures::MEMORY);

/// The suffixes of the per-workload metrics, as in `workload.web.recovery`. Every StatefulSet has the metrics `serving`
/// and `quorum`. A Deployment has those two only if an objective refers to the Deployment.
pub const WORKLOAD_MEASURES: [&str; 4] = ["availability", "recovery", "serving", "quorum"];

/// The suffixes of the replica count metrics, as in `workload.web.replicas.peak`. A workload has these metrics if it
/// has an autoscaler or an objective refers to it.
pub const REPLICA_MEASURES: [&str; 2] = ["replicas.peak", "replicas.end"];

/// Returns the names of one workload's replica metrics.
pub(crate) fn replica_metric_names(name: &str) -> [String; 2] {
    REPLICA_MEASURES.map(|suffix| ["workload.", name, ".", suffix].concat())
}

/// Returns the names of the replica metrics of all Deployments and StatefulSets.
pub fn replica_measures(deployments: &[PlannedWorkload]) -> Vec<String> {
    workload_names_in_metrics(deployments).flat_map(|name| replica_metric_names(&name)).collect()
}

/// The maximum number of workloads up to which every workload gets its own metrics. In a plan with more workloads, only
/// those that an objective refers to get their own metrics.
pub const WORKLOADS_TOLD: usize = 50;

/// EC2's error code for a launch in a subnet without free IP addresses, as stored in [`EventDetails::reason`].
pub const SUBNET_IS_FULL: &str = "InsufficientFreeAddressesInSubnet";

/// Returns the names of one workload's metrics.
pub(crate) fn workload_metric_names(name: &str) -> [String; 4] {
    WORKLOAD_MEASURES.map(|suffix| format!("workload.{name}.{suffix}"))
}

/// Returns the names of the per-workload metrics of all Deployments and StatefulSets.
pub fn workload_measures(deployments: &[PlannedWorkload]) -> Vec<String> {
    workload_names_in_metrics(deployments).flat_map(|name| workload_metric_names(&name)).collect()
}

/// Returns the index and name of each workload that has per-workload metrics, such as `workload.web.recovery`.
pub(crate) fn workloads_with_own_metrics(plan: &Plan) -> Vec<(usize, String)> {
    let is_within_limit = workloads_without_trace_templates(plan).len() <= WORKLOADS_TOLD;
    long_running_workloads(plan).filter(|(_, name)| is_within_limit || has_workload_objective(plan, name)).collect()
}

/// Whether any objective refers to a per-workload metric of the workload named `workload`.
pub(crate) fn has_workload_objective(plan: &Plan, workload: &str) -> bool {
    let metric_names = workload_metric_names(workload);
    plan.objectives.iter().any(|objective| metric_names.contains(&objective.measure))
}

/// Returns the names of the per-client metrics: first for the external `clients`, then for the in-cluster API clients
/// in `workloads`.
pub fn client_measures(clients: &[Client], workloads: &[WorkloadClient]) -> Vec<String> {
    let names = clients.iter().map(|client| &client.name).chain(workloads.iter().map(|workload| &workload.name));
    names.flat_map(|name| CLIENT_MEASURES.map(|suffix| format!("client.{name}.{suffix}"))).collect()
}

/// Returns a metric's unit, or [`Unit::Count`] for an unknown name.
pub fn unit_of(metric: &str) -> Unit {
    measures::find(metric).map_or(Unit::Count, |row| row.unit)
}

/// The results of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The replication number, from 0.
    pub replication: u32,
    /// A rolling hash of all simulation events that the run handled.
    pub digest: Digest,
    /// The zones of the control plane components at the start of the run.
    pub placement: PlacementRecord,
    /// A label that lists the control plane components that were in the zones affected by faults. Also holds the
    /// probability that the components are placed that way.
    pub case: Case,
    /// The API request results for each kind of client, such as `kubelet` or `admin`.
    pub clients: Vec<ClientRecord>,
    /// The network path and request results of each external API client, in the order of [`Plan::clients`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<ClientReachability>,
    /// The blocked network paths: the clients and nodes that could not reach the API endpoint for some time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub closed_ways: Vec<BlockedPath>,
    /// Snapshots of the network. Only the record of the first replication has snapshots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<NetworkRecord>,
    /// The timeline events in order of first occurrence. The list holds at most `Record::FACTS_MAX` events.
    pub timeline: Vec<TimelineEvent>,
    /// The number of timeline events that were dropped because the timeline had reached `Record::FACTS_MAX`.
    pub facts_dropped: u64,
    /// The value of each metric in this run.
    pub measures: Vec<Metric>,
    /// The names of the duration metrics that were cut short by the end of the run, such as an ongoing outage. The true
    /// value of such a metric is larger than the recorded value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unfinished: Vec<String>,
    /// The pod that determined `workload.recovery`: the last pod to start serving during the longest recovery of any
    /// workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_pod: Option<LastPod>,
    /// Maps a metric name to the last pod to start serving, which determined the metric's value. There are entries for
    /// `workload.growth`, and for the recovery metric of each workload that an objective refers to.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_pods: BTreeMap<String, LastPod>,
    /// The failed application requests, by cause.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_requests: Vec<FailedRequests>,
    /// The time series that the run recorded.
    pub series: Vec<Series>,
    /// The conservation checks. Each entry counts the items, such as requests or pods, that entered and left one
    /// component. The counts show whether the simulator lost or duplicated any item.
    pub balances: Vec<Balance>,
    /// The itemized costs for the time after the warm-up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bill: Vec<BillLine>,
    /// The results of cluster creation, if the run created the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creation: Option<CreationRecord>,
}

impl Record {
    /// The maximum number of events in a timeline.
    pub(crate) const FACTS_MAX: usize = 2_000;
}

impl Outcome for Record {
    fn measures(&self) -> &[Metric] {
        &self.measures
    }
    fn series(&self) -> &[Series] {
        &self.series
    }
    fn case(&self) -> &Case {
        &self.case
    }
    fn unfinished(&self) -> &[String] {
        &self.unfinished
    }
    /// Describes the first failed conservation check, if any.
    fn contradiction(&self) -> Option<String> {
        let failed_check = self.balances.iter().find(|balance| !balance.holds())?;
        let Balance { station, arrived, left, refused, lost, inside } = failed_check;
        Some(format!(
            "the conservation check for {station} failed: {arrived} arrived, but {left} left, {refused} \
             were refused, {lost} were lost and {inside} remain"
        ))
    }
}

/// One line of the bill.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BillLine {
    /// The cost category: the metric name without the `cost.` prefix.
    pub part: String,
    /// The billed item.
    pub what: String,
    /// The usage after the warm-up.
    pub quantity: f64,
    /// The unit of `quantity`.
    pub unit: String,
    /// The unit price in US dollars; `None` if it is unknown.
    pub usd_per_unit: Option<f64>,
    /// The parameter or price table that the price comes from, and any assumptions behind the price.
    pub source: String,
}

impl BillLine {
    /// Returns the line's cost in US dollars, or `None` if the price is unknown.
    pub fn usd(&self) -> Option<f64> {
        self.usd_per_unit.map(|price| price * self.quantity)
    }
}

/// The zone names of the control plane components at the start of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementRecord {
    /// Zones with an API server.
    pub api_servers: Vec<String>,
    /// Zone of the etcd leader.
    pub etcd_leader: String,
    /// Zone of the kube-controller-manager leader.
    pub controllers: String,
}

/// The results of the API requests that one kind of client sent after the warm-up.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClientRecord {
    /// The kind of client, such as `kubelet`, `controllers`, `admin`, `ci`, or `workload` for an in-cluster client.
    pub class: String,
    /// The results by verb. Each attempt counts as one request.
    pub verbs: Vec<VerbRecord>,
}

/// The results of the API requests that one kind of client sent with one verb.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct VerbRecord {
    /// The verb and resource, such as `renew node lease`, `get` or `list`.
    pub verb: String,
    /// Requests sent.
    pub sent: u64,
    /// Requests that succeeded.
    pub succeeded: u64,
    /// The number of failed requests for each error that the client saw.
    pub failed: Vec<(String, u64)>,
    /// Requests whose client stopped before they finished.
    pub abandoned: u64,
    /// Requests still in flight when the run ended.
    pub inside: u64,
    /// The latency of successful requests, in seconds: mean, median, 99th percentile and maximum.
    pub latency_s: Option<[f64; 4]>,
}

/// An event in the run's timeline. If the same event occurs several times with the same cause, one entry counts all
/// occurrences.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimelineEvent {
    /// The event's ID. An event always has a greater ID than the event that caused it.
    pub id: u32,
    /// The ID of the event that caused this one.
    pub cause: Option<u32>,
    /// The time of the first occurrence.
    pub first: SimTime,
    /// The time of the last occurrence.
    pub last: SimTime,
    /// The number of occurrences.
    pub count: u64,
    /// The stable name of the event's kind, such as `node/not-ready`. Empty in records written by ekssim 0.1.0.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub kind: String,
    /// The message, such as `node NotReady in eu-west-1a`. The message does not include the number of occurrences.
    pub text: String,
    /// The event's importance, from minor detail to final result.
    pub weight: Weight,
}

/// The importance of a timeline event. The variants are ordered from least to most important.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Weight {
    /// A minor detail.
    Detail,
    /// An ordinary event that links a cause to its effects.
    Step,
    /// A milestone, such as a fault, an outage or a recovery.
    Turn,
    /// A final result for a workload, such as "all pods are serving again" or "some pods are still unschedulable".
    Outcome,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn balance(station: &str, left: u64) -> Balance {
        Balance { station: station.to_owned(), arrived: 10, left, refused: 2, lost: 1, inside: 3 }
    }

    #[test]
    fn unbalanced_counts_fail_the_conservation_check() {
        let mut record = Record {
            failed_requests: Vec::new(),
            replication: 0,
            digest: Digest::of_bytes(b""),
            placement: PlacementRecord {
                api_servers: Vec::new(),
                etcd_leader: String::new(),
                controllers: String::new(),
            },
            case: Case { label: String::new(), probability: 1.0 },
            clients: Vec::new(),
            places: Vec::new(),
            closed_ways: Vec::new(),
            network: None,
            timeline: Vec::new(),
            facts_dropped: 0,
            measures: Vec::new(),
            unfinished: Vec::new(),
            last_pod: None,
            last_pods: BTreeMap::new(),
            series: Vec::new(),
            balances: vec![balance("pods", 4)],
            bill: Vec::new(),
            creation: None,
        };
        assert_eq!(record.contradiction(), None);
        record.balances.push(balance("Nodes", 5));
        let message = record.contradiction().expect("11 of 10");
        assert!(message.starts_with("the conservation check for Nodes failed: 10 arrived, but 5 left"), "{message}");
    }
}
