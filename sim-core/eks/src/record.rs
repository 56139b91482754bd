//! The record: the results of one run, as plain data. Reports are built only from records.

mod calls;
mod cpu;
mod creation;
mod dependency;
mod details;
mod event_kind;
mod last_pod;
mod node_groups;
mod outage;
mod paths;
mod pod_waits;
mod requests;
mod traffic;
mod ways;

pub use crate::engine::conservation::Balance;
pub use crate::engine::scheduler::framework::DecidingFilter;
use crate::measures::{self, names, rows_of};
use crate::plan::metric_names::{listed_workloads, served_workloads, workload_names};
use crate::plan::{Client, Deployment, Plan, WorkloadClient};
pub use calls::CallRecord;
pub use cpu::{CpuRecord, CpuUser, NodeLoad, PodLoad, WorkloadLoad, cpu_measures};
pub use creation::{CreationRecord, DaemonSetLine, Listing, NodeLine, PhaseRecord, PodLine, ServiceLine, TaskRecord};
pub use dependency::{
    DEPENDENCY_DOWNTIME, DependencyOutage, DependencyRecord, OutageCause, dependency_failure_in_words,
    dependency_measures, is_about_dependencies,
};
pub use details::{Baseline, DetailedRecord, Details, EventDetails, UnschedulablePods};
pub use event_kind::EventKind;
pub use last_pod::LastPod;
pub use node_groups::NodeGroupUse;
pub use outage::{
    DEGRADED, DOWNTIME, LostReplica, REPLICATED_DOWNTIME, ReplicaLoss, SERVICE_MEASURES, SERVICES_DOWN, ServiceImpact,
    ServiceOutage, service_measures_of, service_metric,
};
pub use paths::{Flow, NodesAt, Path};
pub use pod_waits::{PodWait, SchedulingFailure, Shortage, WaitPhase, WaitStep, WorkloadWaits};
pub use requests::{
    ApiFailures, ApiUser, Blockage, BusyWindow, FailureEpisode, FlowRecord, PodExit, RequestDetails, RunPhase,
    ServerLoad, ServerState,
};
use serde::{Deserialize, Serialize};
use sim_kernel::{Digest, SimTime};
pub use sim_study::Unit;
use sim_study::{Case, Measure, Outcome, Series};
use std::collections::BTreeMap;
pub use traffic::{
    FailedRequests, FailureCause, Symptom, failure_in_words, is_about_requests, request_measures, senders,
    symptom_in_metrics, traffic_measures,
};
pub use ways::{ClosedWay, InterfaceRecord, NetworkMoment, NetworkRecord, PlacedClient, WayRecord};

/// The names of all measures that a record has, in this order: what an objective may bound.
pub const MEASURES: &[&str] = &names::<{ rows_of(measures::ALWAYS) }>(measures::ALWAYS);

/// What is measured of each kind of client of the plan by its name, after all others: `client.admin.outage`.
pub const CLIENT_MEASURES: [&str; 3] = ["availability", "latency.p99", "outage"];

/// What is measured in a cluster with Fargate profiles, after all others.
pub const FARGATE_MEASURES: [&str; 9] = names(measures::FARGATE);

/// What is measured in a cluster with EKS Auto Mode, after all others.
pub const AUTO_MODE_MEASURES: [&str; 2] = names(measures::AUTO_MODE);

/// What is measured where a NodePool has the consolidation policy `Balanced`, after all others.
pub const BALANCED_MEASURES: [&str; 2] = names(measures::BALANCED);

/// What is measured where pods may use other than the memory that they request, after all others.
pub const MEMORY_MEASURES: [&str; 2] = names(measures::MEMORY);

/// What is measured of each Deployment and StatefulSet by its name, after all others: `workload.web.recovery`. The last two
/// are measured of StatefulSets, and of the Deployments that an objective names.
pub const WORKLOAD_MEASURES: [&str; 4] = ["availability", "recovery", "serving", "quorum"];

/// What is measured of a workload that has an autoscaler, or that an objective names: `workload.web.replicas.peak`.
pub const REPLICA_MEASURES: [&str; 2] = ["replicas.peak", "replicas.end"];

/// The names of those measures of a workload.
pub(crate) fn replica_measures_of(name: &str) -> [String; 2] {
    REPLICA_MEASURES.map(|measure| format!("workload.{name}.{measure}"))
}

/// The names of those measures of all Deployments and StatefulSets, which objectives may bound.
pub fn replica_measures(deployments: &[Deployment]) -> Vec<String> {
    workload_names(deployments).flat_map(|name| replica_measures_of(&name)).collect()
}

/// Workloads of which that is told; of a plan with more, only those that an objective names.
pub const WORKLOADS_TOLD: usize = 50;

/// The [`EventDetails::reason`] of a launch that EC2 refuses because the subnet has no free IP address: its error code.
pub const SUBNET_IS_FULL: &str = "InsufficientFreeAddressesInSubnet";

/// The names of the measures of a workload.
pub(crate) fn workload_measures_of(name: &str) -> [String; 4] {
    WORKLOAD_MEASURES.map(|measure| format!("workload.{name}.{measure}"))
}

/// The names of the measures of a plan's Deployments and StatefulSets, which objectives may bound.
pub fn workload_measures(deployments: &[Deployment]) -> Vec<String> {
    workload_names(deployments).flat_map(|name| workload_measures_of(&name)).collect()
}

/// The workloads of which a run of a plan tells by themselves, by their indices and names.
pub(crate) fn told_workloads(plan: &Plan) -> Vec<(usize, String)> {
    let are_few = listed_workloads(plan).len() <= WORKLOADS_TOLD;
    served_workloads(plan).filter(|(_, name)| are_few || has_objective(plan, name)).collect()
}

/// Whether an objective names a workload.
pub(crate) fn has_objective(plan: &Plan, workload: &str) -> bool {
    let measures = workload_measures_of(workload);
    plan.objectives.iter().any(|objective| measures.contains(&objective.measure))
}

/// The names of the measures of a plan's clients: those outside the cluster, then programs on its nodes.
pub fn client_measures(clients: &[Client], workloads: &[WorkloadClient]) -> Vec<String> {
    let names = clients.iter().map(|client| &client.name).chain(workloads.iter().map(|workload| &workload.name));
    names.flat_map(|name| CLIENT_MEASURES.map(|measure| format!("client.{name}.{measure}"))).collect()
}

/// The unit of a measure by its name; a number for names that are no measure's.
pub fn unit_of(measure: &str) -> Unit {
    measures::find(measure).map_or(Unit::Count, |row| row.unit)
}

/// Everything that one run measured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// Which replication of the plan it was, from 0.
    pub replication: u32,
    /// The rolling digest over every handled event.
    pub digest: Digest,
    /// Where things stood when the run began.
    pub placement: PlacementRecord,
    /// The case of the mixture that was drawn.
    pub case: Case,
    /// What each class of clients saw.
    pub clients: Vec<ClientRecord>,
    /// What each kind of client of the plan saw, in its order, and by which way.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<PlacedClient>,
    /// Whose way to the API endpoint was closed for a time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub closed_ways: Vec<ClosedWay>,
    /// How the network stood; of the first replication only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<NetworkRecord>,
    /// What happened and why, in the order of first occurrence, at most [`Record::FACTS_MAX`].
    pub timeline: Vec<TimelineEvent>,
    /// Facts beyond the limit, not listed.
    pub facts_dropped: u64,
    /// The named results.
    pub measures: Vec<Measure>,
    /// The measures whose wait was not over at the end, so that the true value is larger.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unfinished: Vec<String>,
    /// The pod that the longest recovery waited for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_pod: Option<LastPod>,
    /// The pods that other waits ended with, by measure: `workload.growth`, and the recovery of each workload that an objective
    /// names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_pods: BTreeMap<String, LastPod>,
    /// Why requests of applications failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_requests: Vec<FailedRequests>,
    /// The results over time.
    pub series: Vec<Series>,
    /// Conservation at the end: what arrived must have left, been refused, timed out, been abandoned or be inside.
    pub balances: Vec<Balance>,
    /// What was paid for after the warm-up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bill: Vec<BillLine>,
    /// How the cluster was created, where it was in the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creation: Option<CreationRecord>,
}

impl Record {
    /// Most facts that a timeline lists.
    pub const FACTS_MAX: usize = 2_000;
}

impl Outcome for Record {
    fn measures(&self) -> &[Measure] {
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
    /// The first station whose books do not balance.
    fn contradiction(&self) -> Option<String> {
        let broken = self.balances.iter().find(|balance| !balance.holds())?;
        let Balance { station, arrived, left, refused, lost, inside } = broken;
        Some(format!(
            "the conservation check for {station} failed: {arrived} arrived, but {left} left, {refused} \
             were refused, {lost} were lost and {inside} remain"
        ))
    }
}

/// One line of the bill.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BillLine {
    /// The part of the cost: what follows `cost.` in the name of its measure.
    pub part: String,
    /// What was paid for.
    pub what: String,
    /// How much of it there was after the warm-up.
    pub quantity: f64,
    /// The unit of `quantity`.
    pub unit: String,
    /// US dollars for one unit; `None` where no price is known.
    pub usd_per_unit: Option<f64>,
    /// The parameter or the table that the price comes from, and what was assumed of it.
    pub source: String,
}

impl BillLine {
    /// US dollars; `None` where no price is known.
    pub fn usd(&self) -> Option<f64> {
        self.usd_per_unit.map(|price| price * self.quantity)
    }
}

/// Where the provider had put things when the run began, as zone names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementRecord {
    /// Zones with an API server.
    pub api_servers: Vec<String>,
    /// Zone of the etcd leader.
    pub etcd_leader: String,
    /// Zone of the controllers' leader.
    pub controllers: String,
}

/// What one class of clients saw, after the warm-up.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClientRecord {
    /// The class: `kubelet`, `controllers`, `admin`, `ci`, `workload`.
    pub class: String,
    /// Requests by verb: what was sent, and how each ended. One entry per attempt, as the client counts them.
    pub verbs: Vec<VerbRecord>,
}

/// The requests of one class with one verb.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct VerbRecord {
    /// The verb and resource: `renew-lease`, `get`, `list`.
    pub verb: String,
    /// Requests begun.
    pub sent: u64,
    /// Requests answered with success.
    pub succeeded: u64,
    /// Requests that failed, by the error that the client saw.
    pub failed: Vec<(String, u64)>,
    /// Requests whose client died before their end.
    pub abandoned: u64,
    /// Requests still under way when the run ended.
    pub inside: u64,
    /// Latency of the successful ones, seconds: mean, median, 99th percentile, largest.
    pub latency_s: Option<[f64; 4]>,
}

/// Something that happened, once or many times under one cause.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimelineEvent {
    /// Its number; causes have smaller ones.
    pub id: u32,
    /// The fact that brought it about.
    pub cause: Option<u32>,
    /// When it first happened, nanoseconds.
    pub first: SimTime,
    /// When it last happened; equal to `first` if once.
    pub last: SimTime,
    /// How often.
    pub count: u64,
    /// What kind of thing happened, in a word that stays when the text gets better: `node/not-ready`. Records of 0.1.0 have none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub kind: String,
    /// What happened, without a count: `node NotReady in eu-west-1a`.
    pub text: String,
    /// How much it matters to a reader.
    pub weight: Weight,
}

#[doc(hidden)]
pub use TimelineEvent as Fact;

/// How much a fact matters to a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Weight {
    /// For those who look closely.
    Detail,
    /// Part of the story.
    Step,
    /// A turning point: a fault, an outage, a recovery.
    Turn,
    /// How a turn ends for those who wait: every pod serves again, or has its place; or what keeps them waiting.
    Outcome,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn balance(station: &str, left: u64) -> Balance {
        Balance { station: station.to_owned(), arrived: 10, left, refused: 2, lost: 1, inside: 3 }
    }

    #[test]
    fn books_that_do_not_balance_contradict_each_other() {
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
        let what = record.contradiction().expect("11 of 10");
        assert!(what.starts_with("the conservation check for Nodes failed: 10 arrived, but 5 left"), "{what}");
    }
}
