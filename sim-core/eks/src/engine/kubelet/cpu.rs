//! The CPU model, in which application requests, each workload's configured `load`, stress processes and starting
//! containers compete for a node's cores.
//!
//! CPU usage is in millicores, and work is in millicore-seconds. Only the pods that can use CPU, and their nodes, are
//! tracked. Once a second, a sync records each node's usage and reallocates its CPU.
//!
//! The `sim-traffic` crate simulates application requests, using the CPU that [`node::NodeCpu::allocate`] allocates to
//! them. All other work is called background work. It is modelled as a continuous demand that shares the remaining CPU.
//!
//! # Sources and effects of CPU usage
//!
//! - Requests (`cpu_per_request`): up to one core for each busy worker.
//! - The load on a workload (`load`, the change `workload.load`): divided among its Ready pods. With traffic, only the
//!   amount above the initial `load`.
//! - Steady use (`cpu_use` on a Deployment, Job, DaemonSet or container): the same in each pod.
//! - Application startup (`startup_cpu`): that much CPU time before it responds, spread over `answers_after` if set, or
//!   else on one core.
//! - Application startup (only `answers_after`): 250m or the container's limit is assumed throughout startup.
//! - The container runtime (`pod.start_cpu`): for each pod that starts.
//! - Stress (`pod.stress`, `node.stress`): in the main container, or outside all pods.
//!
//! A request's CPU time is a fixed part of its service time. If most of that time is waiting, set
//! `cpu_distribution = "independent"`. The CPU time is then drawn from a gamma distribution with the coefficient of
//! variation `cpu_variation`, and can exceed the service time.
//!
//! CPU starvation affects these components:
//!
//! - Clients: higher latency, then timeouts and 503s.
//! - The HorizontalPodAutoscaler: it sees actual usage, not demand, so a throttled pod hides part of its load.
//! - `readiness_probe`, `liveness_probe`: they queue behind requests or, without traffic, behind up to 10 s of unserved
//!   `load`.
//! - A starting container: it starts more slowly, and might fail its startup or liveness probe.
//!
//! The HTML report has node and pod tables, as does the detailed summary if a node was saturated or a pod was
//! throttled. `details` in `record.json` lists the 20 busiest nodes and each workload's 10 busiest pods.

mod allocation;
mod calm_nodes;
pub(super) mod consumer;
mod fair_share;
mod instance_limits;
mod load_receivers;
mod metrics_server_samples;
pub(crate) mod node;
mod node_table;
mod pod_tracking;
pub(super) mod profile;
mod solo_allocation;
pub(crate) mod usage;

use crate::ids::{NodeId, PodId};
use consumer::CpuConsumer;
use load_receivers::LoadReceivers;
use metrics_server_samples::MetricsServerSamples;
use node::SyncSchedule;
use node_table::NodeTable;
use profile::CpuProfile;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;
use usage::PodUsage;

/// The CPU state of all nodes that have CPU usage.
#[derive(Clone, Debug, Default)]
pub(crate) struct CpuModel {
    /// The CPU settings of each workload.
    pub workload_profiles: Vec<CpuProfile>,
    pub nodes: NodeTable,
    pub(super) load_receivers: LoadReceivers,
    pub metrics_server_samples: MetricsServerSamples,
    /// The usage totals of terminated containers, keyed by `Pod::entity`.
    pub terminated_container_usage: BTreeMap<u64, PodUsage>,
    pub(super) sync_schedule: SyncSchedule,
    /// Whether the division of each workload's configured CPU `load` among its ready pods is up to date.
    pub(super) is_load_distribution_current: bool,
    /// Whether the samples of the last metrics-server scrape are still valid. Any change of a CPU allocation
    /// invalidates them.
    pub(super) are_samples_current: bool,
    /// Whether any HPA reads those samples.
    has_hpa: bool,
}

impl CpuModel {
    pub(super) fn new(workload_profiles: Vec<CpuProfile>, sync_schedule: SyncSchedule, has_hpa: bool) -> CpuModel {
        let load_receivers = LoadReceivers::new(workload_profiles.len());
        CpuModel { workload_profiles, sync_schedule, load_receivers, has_hpa, ..CpuModel::default() }
    }

    fn consumer(&self, pod: PodId, node: NodeId) -> Option<&CpuConsumer> {
        self.nodes.get(node)?.consumers.iter().find(|consumer| consumer.pod == pod)
    }

    pub fn consumers(&self) -> impl Iterator<Item = &CpuConsumer> {
        self.nodes.iter().flat_map(|(_, node)| &node.consumers)
    }

    /// Returns whether any workload uses CPU, while running or while starting.
    pub fn has_cpu_usage(&self) -> bool {
        self.workload_profiles.iter().any(|profile| profile.uses_cpu() || profile.startup.is_some())
    }

    /// Returns a pair for a starting pod: the application's start time, and the startup delay that CPU shortage has
    /// caused so far.
    pub(super) fn app_start_time_and_delay(
        &self,
        now: SimTime,
        pod: PodId,
        node: NodeId,
    ) -> Option<(SimTime, SimDuration)> {
        self.consumer(pod, node)?.startup.map(|startup| (startup.started_at, startup.delay(now)))
    }

    /// Returns whether a pod's readiness probe is failing because of CPU starvation.
    pub fn is_unready_from_starvation(&self, pod: PodId, node: NodeId) -> bool {
        let Some(consumer) = self.consumer(pod, node) else { return false };
        consumer.probers.is_some_and(|probers| {
            probers.readiness.is_failing(self.workload_profiles[consumer.workload.index()].readiness_probe)
        })
    }

    /// Brings all usage totals up to date. The periodic CPU accounting skips nodes with constant usage (dormant nodes),
    /// so their usage is added here.
    pub fn catch_up_dormant_nodes(&mut self) {
        for id in self.nodes.iter().map(|(id, _)| id).collect::<Vec<_>>() {
            if let Some(node) = self.nodes.activate(id) {
                node.catch_up_skipped_syncs(self.sync_schedule, &self.workload_profiles);
            }
        }
    }

    /// Saves the usage totals of a terminated container.
    fn save_terminated_usage(&mut self, consumer: CpuConsumer) {
        if consumer.usage.measured_seconds > 0.0 {
            self.terminated_container_usage
                .entry(consumer.pod_entity)
                .and_modify(|sum| sum.add(&consumer.usage))
                .or_insert(consumer.usage);
        }
    }
}
