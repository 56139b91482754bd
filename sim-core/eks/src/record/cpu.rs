//! The CPU that nodes and pods used after the warm-up.

use serde::{Deserialize, Serialize};
use sim_kernel::{SimDuration, SimTime};

/// The use of the CPU in a run with traffic, `load` or stress.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CpuRecord {
    /// The busiest nodes, the busiest first, and those that a workload's figures or a ceiling point to.
    pub nodes: Vec<NodeLoad>,
    /// How many nodes had anything that used CPU, and how many of them were saturated for ten seconds or more.
    pub busy_nodes: u32,
    /// See `busy_nodes`.
    pub saturated_nodes: u32,
    /// The workloads that used CPU, the largest user first.
    pub workloads: Vec<WorkloadLoad>,
}

/// What one node did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct NodeLoad {
    /// Its number in the run.
    pub number: u32,
    /// Its instance type; `None` for a Fargate pod.
    pub instance_type: Option<String>,
    /// The name of its zone.
    pub zone: String,
    /// Its vCPUs, in millicores.
    pub milli_cpu: u64,
    /// The mean share of its capacity that was used.
    pub utilization: f64,
    /// The highest share in ten seconds.
    pub peak_utilization: f64,
    /// The time in which it used 95 % or more.
    pub saturated: SimDuration,
    /// The longest such time without a break.
    pub longest_saturation: SimDuration,
    /// When it was first saturated.
    pub first_saturated: Option<SimTime>,
    /// Its largest users, the largest first: while it was saturated, if it was for ten seconds or more.
    pub users: Vec<CpuUser>,
    /// The millicores that a burstable instance can sustain.
    pub baseline_milli: Option<u64>,
    /// The time in which it was saturated below its vCPUs, for lack of CPU credits.
    pub out_of_credits: SimDuration,
    /// What its mean use costs in surplus credits in a month, USD.
    pub surplus_usd: f64,
    /// The highest Mbit/s of its pods' requests and responses in ten seconds.
    pub peak_mbps: f64,
    /// Its baseline bandwidth.
    pub baseline_mbps: u64,
}

/// A workload's part of a node's CPU.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CpuUser {
    /// The workload's name; `None` for stress outside the pods.
    pub workload: Option<String>,
    /// Its mean use in millicores.
    pub milli_cpu: f64,
}

/// What the pods of one workload did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct WorkloadLoad {
    /// The workload as `namespace/name`; a DaemonSet by its name alone.
    pub workload: String,
    /// The CPU request of a pod, in millicores.
    pub request_milli: u64,
    /// The CPU limit of its main container.
    pub limit_milli: Option<u64>,
    /// The CPU time of all its pods, in seconds.
    pub cpu_seconds: f64,
    /// The mean use of a pod, in millicores.
    pub milli_cpu: f64,
    /// The mean requests a second of a pod.
    pub requests_per_s: f64,
    /// The share of its pods' seconds in which their limit held them back.
    pub throttled: f64,
    /// The share in which a saturated node did.
    pub starved: f64,
    /// The seconds that its requests waited for the limit, all together.
    pub limit_wait_s: f64,
    /// The seconds that they waited for a core.
    pub node_wait_s: f64,
    /// The number of the node that held its pods back most, if one did.
    pub worst_node: Option<u32>,
    /// The largest share of its requests that one pod took.
    pub busiest_pod_share: Option<f64>,
    /// How many pods it had during the run.
    pub pod_count: u32,
    /// Those that ran for ten seconds or more, at less than a tenth of the mean rate of requests.
    pub idle_pods: u32,
    /// The seconds that the starts of its pods lost for lack of CPU, all together.
    pub start_delay_s: f64,
    /// Its busiest pods, the busiest first.
    pub pods: Vec<PodLoad>,
}

/// What one pod did.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct PodLoad {
    /// Which of its workload's pods it is, in the order of their creation.
    pub number: u32,
    /// The number of its node.
    pub node: u32,
    /// Its mean use in millicores.
    pub milli_cpu: f64,
    /// Its mean requests a second.
    pub requests_per_s: f64,
}

impl CpuRecord {
    /// The node with this number, if it is listed.
    pub fn node(&self, number: u32) -> Option<&NodeLoad> {
        self.nodes.iter().find(|node| node.number == number)
    }
}

impl NodeLoad {
    /// Whether it was saturated for longer than a burst or the start of some pods takes.
    pub fn was_saturated(&self) -> bool {
        self.longest_saturation.as_secs_f64() >= 10.0
    }

    /// Its peak traffic as a share of its baseline bandwidth.
    pub fn network_utilization(&self) -> f64 {
        self.peak_mbps / self.baseline_mbps.max(1) as f64
    }
}

/// The names of the metrics of a whole cluster that a run has if [`crate::Model::uses_cpu`].
pub fn cpu_measures() -> impl Iterator<Item = &'static str> + Clone {
    crate::measures::cpu::CLUSTER.iter().map(|row| row.name)
}
