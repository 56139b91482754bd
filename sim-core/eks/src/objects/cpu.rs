//! The CPU that workloads use besides their requests and their `load`, and the ceilings of instances.

use super::is_default;
use crate::plan::traffic::Probe;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// The millicores that a program uses until it answers, where its workload gives no `startup_cpu`. Assumed: a start is
/// mostly waiting, so that a guess alone does not slow the pods that start together on an idle node.
pub const STARTUP_MILLI_CPU: u64 = 250;

/// Requests that wait this long for a core are a backlog, whatever else is known of the node: a whole CFS period.
pub(crate) const CLEAR_BACKLOG: SimDuration = SimDuration::from_millis(100);

/// USD for a vCPU-hour of surplus credits of a T2, T3 or T3a instance in unlimited mode, and of a T4g instance.
/// Source: EC2's On-Demand pricing page, Linux.
pub const SURPLUS_USD_PER_VCPU_HOUR: [f64; 2] = [0.05, 0.04];

/// CPU use and ceilings. What has no entry has the defaults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CpuSettings {
    /// By the full name of the workload.
    #[serde(skip_serializing_if = "is_default")]
    pub workloads: BTreeMap<String, CpuUse>,
    /// By the name of the node group.
    #[serde(skip_serializing_if = "is_default")]
    pub node_groups: BTreeMap<String, InstanceLimits>,
}

/// The CPU use of each pod of a workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CpuUse {
    /// The millicores that its main container uses all the time.
    pub main_milli: u64,
    /// The same of its other containers, by name.
    pub sidecar_milli: BTreeMap<String, u64>,
    /// The CPU time that its program needs before it answers.
    pub startup: Option<SimDuration>,
    /// The readiness probe that waits behind the workload's `load`.
    pub readiness_probe: Option<Probe>,
    /// The liveness probe that does.
    pub liveness_probe: Option<Probe>,
}

/// The settings of a node group's instances that decide their ceilings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct InstanceLimits {
    /// Whether burstable instances are in unlimited mode; `None` for EC2's default, which is so for all but T2.
    pub has_unlimited_credits: Option<bool>,
    /// The baseline bandwidth in Mbit/s; `None` to estimate it from the instance type.
    pub network_mbps: Option<u64>,
}
