//! The memory of a node and its pods, as the eviction manager and the OOM killer see it.

use super::memory::{MemoryConsumer, MemoryUsage, PressureMonitor, outruns_eviction, to_kill, used};
use super::view::KubeletView;
use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, Pod, PodObjectState};
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::state::Kubelets;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use sim_kernel::{RunKey, SimTime, StreamId};

const FIRST_EVICTION_CHECK_OFFSET_STREAM: StreamId = StreamId::new("memory/look-phase");
const HANG_STREAM: StreamId = StreamId::new("memory/hang");
const LEAK_RATE_JITTER_STREAM: StreamId = StreamId::new("memory/growth");

/// A mebibyte, in bytes.
pub(super) const MIB: u64 = 1 << 20;

/// Thresholds for the total memory usage of a node's pods, in bytes.
pub(super) struct MemoryThresholds {
    /// The kubelet evicts pods above this usage.
    pub(super) eviction: u64,
    /// The kernel OOM-kills a container at this usage.
    pub(super) oom_kill: u64,
}

impl KubeletView<'_> {
    /// Returns the time of a kubelet's first periodic eviction check at or after `from`.
    pub(super) fn next_eviction_check_time(&self, node: NodeId, from: SimTime) -> SimTime {
        let period = self.model.parameters.eviction.period;
        let phase = period.scaled(self.key.draw(FIRST_EVICTION_CHECK_OFFSET_STREAM, u64::from(node.0), 0).uniform());
        let first = SimTime::ZERO + phase;
        first + period * from.saturating_since(first).as_nanos().div_ceil(period.as_nanos())
    }

    /// Fargate evicts no pods. Its OOM threshold is the memory of the Fargate pod size, minus the Kubernetes overhead.
    pub(super) fn memory_thresholds(&self, node: NodeId) -> MemoryThresholds {
        if self.cluster.is_micro_vm(node) {
            let pod = self.cluster.nodes[node.index()].pods().first();
            let size = pod.and_then(|pod| self.fargate.launcher().size_of(self.cluster.pods[pod.index()].deployment));
            let usable =
                size.map(|size| size.memory_mib.saturating_sub(self.model.parameters.cost.fargate_overhead_mib));
            // A Fargate pod may use all of the usable memory. It is killed at one byte more.
            return MemoryThresholds {
                eviction: u64::MAX,
                oom_kill: usable.map_or(u64::MAX, |mib| mib_to_bytes(mib) + 1),
            };
        }
        let allocatable = self.model.cluster.offering(self.cluster.nodes[node.index()].offering).allocatable.memory_mib;
        let available_mib = allocatable - self.faults.node_memory_stress_mib(node, allocatable);
        MemoryThresholds {
            eviction: mib_to_bytes(available_mib),
            oom_kill: mib_to_bytes(available_mib + self.model.parameters.eviction.memory_mib),
        }
    }

    pub(super) fn oom_victim(&self, now: SimTime, node: NodeId) -> Option<PodId> {
        let consumers = self.memory_consumers(node);
        to_kill(&consumers, now, used(&consumers, now) >= self.memory_thresholds(node).oom_kill)
    }

    /// Returns the pod that hangs a node, if the node has just run out of memory and the OOM killer comes too late. A
    /// container that reaches its own limit is always killed in time.
    pub(super) fn pod_that_hangs(&self, now: SimTime, node: NodeId) -> Option<PodId> {
        let (consumers, eviction) = (self.memory_consumers(node), &self.model.parameters.eviction);
        let is_full = used(&consumers, now) >= self.memory_thresholds(node).oom_kill;
        if !is_full || self.cluster.is_micro_vm(node) || consumers.iter().any(|it| it.exceeds_limit(now)) {
            return None;
        }
        let pod = outruns_eviction(&consumers, now, eviction.period, mib_to_bytes(eviction.memory_mib))?;
        let state = &self.cluster.pods[pod.index()];
        let chance = f64::from(self.model.objects.instances.memory_hang_percent) / 100.0;
        (self.key.draw(HANG_STREAM, state.entity(), u64::from(state.generation())).uniform() < chance).then_some(pod)
    }

    pub(super) fn memory_limit(&self, workload: WorkloadId) -> Option<u64> {
        self.model.deployments.get(workload.index())?.control.memory.limit_mib.map(mib_to_bytes)
    }

    fn memory_request(&self, workload: WorkloadId) -> u64 {
        let (_, memory_mib) = self.scheduler.cpu_and_memory_requests(workload);
        mib_to_bytes(memory_mib)
    }

    pub(super) fn memory_usage(&self, pod: PodId) -> MemoryUsage {
        let request = self.memory_request(self.cluster.pods[pod.index()].deployment);
        let usage = self.kubelets.pod_memory.usage_of(pod).unwrap_or(MemoryUsage::steady(request));
        usage.plus(mib_to_bytes(self.faults.pod_stress_demand(self.cluster, pod, SimTime::MAX).memory_mib))
    }

    /// Returns the pods that a kubelet may evict. DaemonSet pods are excluded, because they would be recreated at once.
    pub(super) fn evictable_pods(&self, node: NodeId) -> Vec<MemoryConsumer> {
        let is_exempt =
            |consumer: &MemoryConsumer| consumer.is_critical() || self.cluster.pods[consumer.pod.index()].is_daemon();
        self.memory_consumers(node)
            .into_iter()
            .filter(|consumer| !consumer.is_leaving && !is_exempt(consumer))
            .collect()
    }

    /// Returns the pods that use memory on a node.
    pub(super) fn memory_consumers(&self, node: NodeId) -> Vec<MemoryConsumer> {
        let pods = self.cluster.nodes[node.index()].pods().iter().copied();
        let running = pods.filter(|pod| has_running_containers(&self.cluster.pods[pod.index()]));
        let consumer = |pod: PodId| {
            let state = &self.cluster.pods[pod.index()];
            MemoryConsumer {
                pod,
                uses: self.memory_usage(pod),
                requests: self.memory_request(state.deployment),
                limit: self.memory_limit(state.deployment),
                priority: self.faults.pod_priority(self.model, state),
                is_leaving: state.object() != PodObjectState::Bound || state.containers() == Containers::Stopping,
            }
        };
        running.map(consumer).collect()
    }
}

impl Kubelets {
    /// Sets a pod's memory usage from `now` on. Does nothing unless the workload has a configured usage or a leak. Each
    /// container leaks at a slightly different, random rate.
    pub(super) fn set_memory_usage(
        &mut self,
        model: &Model,
        key: RunKey,
        cluster: &ClusterState,
        now: SimTime,
        pod: PodId,
    ) {
        let state = &cluster.pods[pod.index()];
        let (workload, generation) = (state.deployment, state.generation());
        let Some(spec) = model.deployments.get(workload.index()) else { return };
        let leak = self.pod_memory.leak_of(workload).filter(|leak| state.revision <= leak.revision);
        let used = spec.control.memory.used_mib;
        if used.is_none() && leak.is_none() {
            return;
        }
        let initial_usage = MemoryUsage::steady(mib_to_bytes(used.unwrap_or(spec.requests.memory_mib)));
        let usage = self.pod_memory.usage_of(pod).unwrap_or(initial_usage);
        let usage = leak.map_or(usage, |leak| {
            let jitter = 2.0 * key.draw(LEAK_RATE_JITTER_STREAM, state.entity(), u64::from(generation)).uniform() - 1.0;
            let rate_factor = 1.0 + model.parameters.eviction.growth_spread * jitter;
            usage.with_growth(now, (leak.per_second as f64 * rate_factor) as u64, leak.most)
        });
        self.pod_memory.set_usage(pod, generation, usage);
    }

    /// Returns the timeline event to report as the cause of an OOM kill or of memory pressure.
    ///
    /// The result is the latest of three events: the cause stored on the pod, the start of the workload's memory leak,
    /// and the start of memory stress on the node. If none exists, the result is the last change of the node's
    /// MemoryPressure condition.
    pub(super) fn find_memory_shortage_cause(
        &mut self,
        cluster: &ClusterState,
        faults: &Faults,
        node: NodeId,
        pod: PodId,
    ) -> Cause {
        let state = &cluster.pods[pod.index()];
        let leak = self.pod_memory.leak_of(state.deployment).and_then(|leak| leak.story);
        state.story.max(leak).max(faults.memory_stress_cause(node)).or(self.memory_monitor(cluster, node).story)
    }

    pub(super) fn memory_monitor(&mut self, cluster: &ClusterState, node: NodeId) -> &mut PressureMonitor {
        self.pod_memory.node(node, cluster.nodes[node.index()].generation())
    }
}

pub(super) fn mib_to_bytes(mib: u64) -> u64 {
    mib.saturating_mul(MIB)
}

/// Returns whether a pod's containers are running, ready or not.
pub(super) fn has_running_containers(pod: &Pod) -> bool {
    matches!(pod.containers(), Containers::Started | Containers::Running | Containers::Stopping)
}
