//! Timeline events of the kubelet: their messages and causes.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::metrics::Metrics;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;

/// Records the CPU shortages and the evictions that kubelets observe.
pub(super) struct KubeletEvents<'a> {
    pub(super) model: &'a Model,
    pub(super) cluster: &'a ClusterState,
    pub(super) kubelets: &'a Kubelets,
    pub(super) faults: &'a Faults,
    pub(super) metrics: &'a mut Metrics,
}

impl KubeletEvents<'_> {
    pub(super) fn record_cpu_saturation(&mut self, now: SimTime, node: NodeId, is_out_of_credits: bool) {
        let (kind, text) = match is_out_of_credits {
            true => (EventKind::CpuNoCredits, "has no CPU credits left and is throttled to its baseline"),
            false => (EventKind::CpuSaturated, "has been at full CPU utilization for 10s"),
        };
        let zone = self.cluster.zone_of(node);
        let text = format!("node in {} {text}", self.model.zone_name(zone));
        self.metrics.timeline.record(now, Weight::Step, self.faults.latest_cause, kind, zone, || text);
    }

    pub(super) fn record_cpu_starvation_probe_failure(
        &mut self,
        now: SimTime,
        workload: WorkloadId,
        kind: EventKind,
        description: &str,
    ) -> Cause {
        let cause = self.kubelets.cpu_loads[workload.index()].story.max(self.faults.latest_cause);
        let text = || format!("{} pod fails its {description}", self.model.workload_name(workload.index()));
        self.metrics.timeline.record(now, Weight::Step, cause, kind, workload, text)
    }

    pub(super) fn record_taint_eviction(&mut self, now: SimTime, pod: PodId, node: NodeId, cause: Cause) -> Cause {
        if !self.cluster.pods[pod.index()].is_evicted {
            return cause;
        }
        self.metrics.cluster_mut().on_pod_evicted(now);
        let zone = self.cluster.zone_of(node);
        let name = self.model.zone_name(zone);
        let text = || format!("pod is evicted from a tainted node in {name}");
        self.metrics.timeline.record(now, Weight::Step, cause, EventKind::PodEvicted, zone, text).or(cause)
    }
}
