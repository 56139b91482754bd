//! The data from which the HTML report animates one run: the nodes, pods and other objects, and their state changes.
//!
//! The cluster's state is sampled repeatedly, and each object keeps a [`Track`] of its changes. Times are milliseconds
//! since the start of the run. Objects refer to each other by their index in the lists of the [`Replay`].

mod compute;
mod control_plane;
mod network;
mod shrink;
mod track;
mod validation;

pub use compute::{
    Node, NodeCount, NodeGroup, NodeGroupKind, NodeState, NodeStatus, Pod, PodCount, PodPlace, PodState, PodStatus,
    Replicas, Service, Workload, WorkloadKind,
};
pub use control_plane::{
    ApiBalancer, ApiServer, ApiServerState, ApiServerStatus, ControlPlane, EtcdMember, EtcdMemberState, EtcdRole,
    EtcdState, Health,
};
pub use network::{
    ApiPath, Database, DatabaseState, DatabaseStatus, EndpointAccess, Interface, LoadBalancer, NatGateway, NatState,
    Network, PathState, Targets, Zone, ZoneState, ZoneStatus,
};
pub use track::Track;

use crate::record::TimelineEvent;
use serde::{Deserialize, Serialize};
use sim_study::{Series, Unit};

/// The state history of each object in one run.
///
/// Normally, [`Replay::nodes`] and [`Replay::pods`] list every node and pod. If [`Replay::is_aggregated`] is true,
/// those lists are empty, and [`Replay::node_counts`] and [`Replay::pod_counts`] are filled instead.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Replay {
    /// The run that the replay shows.
    pub run: RunLabel,
    /// The time at which the warm-up ends, in milliseconds.
    pub warm_up_ms: u64,
    /// The time at which the run ends, in milliseconds.
    pub end_ms: u64,
    /// The regular sampling interval. The cluster's state was also sampled shortly after timeline events and at the end
    /// of the run.
    pub interval_ms: u64,
    /// The kinds of detail that were left out to limit the replay's size and recording time.
    pub limits: Vec<Limit>,
    /// The zones, in the order of the plan.
    pub zones: Vec<Zone>,
    /// The API servers, their load balancer and etcd. In a run that creates the cluster, these components appear only
    /// once the cluster exists.
    pub control_plane: ControlPlane,
    /// The API endpoint and the network paths to it.
    pub network: Network,
    /// The load balancers of applications.
    pub load_balancers: Vec<LoadBalancer>,
    /// The dependencies outside the cluster.
    pub databases: Vec<Database>,
    /// The node groups and NodePools in the order of the plan, then the Fargate profiles.
    pub groups: Vec<NodeGroup>,
    /// The cluster's workloads, which pods and services refer to by index.
    pub workloads: Vec<Workload>,
    /// The services whose downtime is measured.
    pub services: Vec<Service>,
    /// The distinct pod states. [`Replay::pods`] and [`Replay::pod_counts`] refer to them by index.
    pub pod_states: Vec<PodState>,
    /// Whether nodes and pods are counted by node group and zone instead of being listed.
    pub is_aggregated: bool,
    /// Every node and Fargate micro-VM, indexed by its node ID.
    pub nodes: Vec<Node>,
    /// Every pod that existed at any of the times when the state was sampled.
    pub pods: Vec<Pod>,
    /// The number of nodes by node group, zone and state.
    pub node_counts: Vec<NodeCount>,
    /// The number of pods by workload, node group, zone and state.
    pub pod_counts: Vec<PodCount>,
    /// The run's timeline events. Their times are in nanoseconds, whereas the rest of the replay uses milliseconds. The
    /// `cause` of an event may refer to an event that is missing from this list.
    pub events: Vec<TimelineEvent>,
    /// The run's main time series, rounded to six significant digits. Each value is the mean over one time window.
    pub series: Vec<Series>,
}

/// Identifies the run that a replay shows, and says why that run was chosen.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RunLabel {
    /// The name of the scenario variant; `None` for the base scenario.
    pub variant: Option<String>,
    /// The reason why the run was chosen.
    pub role: Role,
    /// The replication number, starting at 0.
    pub replication: u32,
    /// The name of the zone that the run's faults affect, if there is one.
    pub zone: Option<String>,
    /// The metric by which the run was chosen.
    pub metric: Option<MetricValue>,
    /// The hash of all simulation events of the run. The hash equals [`crate::Record::digest`] for the same
    /// replication.
    pub digest: String,
}

/// The reason why a run was chosen for a replay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Role {
    /// The run has the median value of [`RunLabel::metric`]. If the objective on that metric is missed, the median is
    /// taken over the replications that miss the objective.
    #[default]
    Representative,
    /// The run has the worst value of [`RunLabel::metric`] among all replications.
    Worst,
    /// The run simulates a scenario variant with the same random numbers as the [`Role::Representative`] run.
    Paired,
}

/// The value of a metric in one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MetricValue {
    /// The metric's name, such as `workload.recovery`.
    pub name: String,
    /// The unit of `value`.
    pub unit: Unit,
    /// The value; `None` if the run has none.
    pub value: Option<f64>,
    /// Whether the end of the run cut the measured duration short. If so, the true value is larger than `value`.
    pub is_unfinished: bool,
}

/// A kind of detail that was left out of a replay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
#[non_exhaustive]
pub enum Limit {
    /// The run has too many nodes or pods to list, so they are counted by node group and zone.
    Aggregated {
        /// The number of nodes that existed during the run.
        nodes: u64,
        /// The number of pods that existed during the run.
        pods: u64,
    },
    /// The workloads that were least affected by faults are merged into one entry, which has the kind
    /// [`WorkloadKind::Others`].
    MergedWorkloads {
        /// The number of merged workloads.
        count: u64,
    },
    /// The time resolution is reduced. The counts of nodes, pods, replicas and load balancer targets change at most
    /// once per `interval_ms`.
    Coarsened {
        /// The minimum time between two changes of a count, in milliseconds.
        interval_ms: u64,
    },
    /// Some timeline events did not trigger an extra sample of the cluster's state. The effects of those events appear
    /// only at the next regular sampling time.
    UnsampledEvents {
        /// The time of the first event that triggered no sample, in milliseconds.
        from_ms: u64,
    },
    /// The least important timeline events are not listed.
    OmittedEvents {
        /// The number of omitted events.
        count: u64,
    },
    /// Some scenario variants have no replay. In a report with several replays, this entry appears only in the first
    /// replay.
    OmittedVariants {
        /// The number of omitted variants.
        count: u64,
    },
    /// The worst run has no replay, because simulating it again would take too long.
    OmittedWorstRun {
        /// The replication number of the worst run.
        replication: u32,
    },
}

impl MetricValue {
    /// Creates a metric value.
    pub fn new(name: impl Into<String>, unit: Unit, value: Option<f64>, is_unfinished: bool) -> MetricValue {
        MetricValue { name: name.into(), unit, value, is_unfinished }
    }
}

fn is_false(flag: &bool) -> bool {
    !flag
}
