//! The CPU usage of workloads that comes neither from traffic nor from the `load` setting. Also holds the CPU credit
//! and bandwidth limits of instances.

use super::is_default;
use crate::plan::traffic::Probe;
use serde::{Deserialize, Serialize};
use sim_kernel::SimDuration;
use std::collections::BTreeMap;

/// The millicores that an application uses while it starts, if its workload sets no `startup_cpu`. The value is an
/// assumption. It is low because an application mostly waits during startup. A higher default would also slow down pods
/// that start together on an idle node.
pub(crate) const STARTUP_MILLI_CPU: u64 = 250;

/// A pod that waits at least this long for CPU always counts as having a backlog of work. The value is one CFS period.
pub(crate) const BACKLOG_WAIT_THRESHOLD: SimDuration = SimDuration::from_millis(100);

/// The price in USD of a vCPU-hour of surplus credits in unlimited mode. The first value is for T2, T3 and T3a, and the
/// second is for T4g. Source: EC2's On-Demand pricing page, Linux.
pub(crate) const SURPLUS_USD_PER_VCPU_HOUR: [f64; 2] = [0.05, 0.04];

/// CPU usage and instance limits. Workloads and node groups without an entry have the defaults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CpuSettings {
    /// The CPU usage of workloads, by full name.
    #[serde(skip_serializing_if = "is_default")]
    pub workloads: BTreeMap<String, CpuUse>,
    /// The instance limits of node groups, by name.
    #[serde(skip_serializing_if = "is_default")]
    pub node_groups: BTreeMap<String, InstanceLimits>,
}

/// The CPU usage of each pod of a workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CpuUse {
    /// The constant usage of the main container, in millicores.
    pub main_milli: u64,
    /// The constant usage of the other containers by name, in millicores.
    pub sidecar_milli: BTreeMap<String, u64>,
    /// The CPU time that the program needs before it responds to requests.
    pub startup: Option<SimDuration>,
    /// The readiness probe. Responding to it competes for CPU with the workload's `load`.
    pub readiness_probe: Option<Probe>,
    /// The liveness probe. Responding to it competes for CPU with the workload's `load`.
    pub liveness_probe: Option<Probe>,
}

/// The CPU credit mode and network bandwidth of a node group's instances.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct InstanceLimits {
    /// Whether burstable instances are in unlimited mode. `None` is EC2's default: unlimited for all families except
    /// T2.
    pub has_unlimited_credits: Option<bool>,
    /// The baseline bandwidth in Mbit/s; `None` to estimate it from the instance type.
    pub network_mbps: Option<u64>,
}
