//! Applies pod and node faults to the affected pods in the traffic simulation.

use super::TrafficLink;
use crate::cause::Cause;
use crate::engine::event::Calendar;
use crate::engine::faults::state::ActiveFault;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::world::World;
use crate::fault::{Effect, Target};
use crate::ids::PodId;
use crate::record::EventKind;
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Change;
use std::collections::BTreeMap;

impl World {
    /// OOM-kills each container whose number of requests in flight exceeds the limit that an active fault has set.
    pub(super) fn kill_overloaded_containers(&mut self, now: SimTime, calendar: &mut Calendar) {
        let limit = |fault: &ActiveFault| match (&fault.target, &fault.effect) {
            (&Target::Workload(workload), &Effect::Limit(in_flight)) => Some((workload, in_flight, fault.cause)),
            _ => None,
        };
        for (workload, in_flight, cause) in self.faults.active().filter_map(limit).collect::<Vec<_>>() {
            let Some(traffic) = &mut self.traffic.stated else { return };
            for pod in traffic.find_overloaded_pods(now, &self.cluster, workload, in_flight) {
                let reason = "too many requests are in flight";
                self.oom_kill_container(now, pod, cause, (EventKind::MemoryLimit, reason), calendar);
            }
        }
    }
}

impl TrafficLink<'_> {
    /// Updates a pod in the traffic simulation after a fault on the pod, its node or its volume has begun or ended.
    pub(crate) fn on_pod_fault_changed(&mut self, now: SimTime, pod: PodId, cause: Cause) {
        for kind in self.traffic.kinds_with(pod) {
            let active_cause = self.faults.affecting_pod(self.cluster, pod).last().and_then(|fault| fault.cause);
            let server = self.traffic[kind].pods[&pod].server_index;
            let exit_cause = &mut self.traffic[kind].last_pod_exit_causes[server];
            // A fault that has ended no longer explains failures.
            *exit_cause = active_cause.or(exit_cause.filter(|exit_cause| Some(*exit_cause) != cause));
            self.sync_pod_faults(now, kind, pod);
        }
    }

    /// Reports the combined delay, packet loss and error rate of a pod's active faults to the traffic simulation.
    pub(super) fn sync_pod_faults(&mut self, now: SimTime, kind: TrafficKind, pod: PodId) {
        if !self.traffic[kind].pods.contains_key(&pod) {
            return;
        }
        let mut added_delay = SimDuration::ZERO;
        let mut success_rate = 1.0;
        for fault in self.faults.affecting_pod(self.cluster, pod) {
            if let Effect::DegradeRequests { errors, delay, .. } = fault.effect {
                added_delay += delay;
                success_rate *= 1.0 - errors;
            }
        }
        let (link, id) = (self.faults.pod_link(self.cluster, pod), sim_traffic::PodId(pod.0));
        let simulation = &mut self.traffic[kind].simulation;
        simulation.change(now, Change::PodLink { pod: id, delay: link.delay, loss: link.loss });
        simulation.change(now, Change::PodDelay(id, added_delay));
        self.traffic[kind].set_error_rate(now, pod, 1.0 - success_rate);
    }

    /// Returns the delay that faults add to the kubelet's probes, for each affected pod that serves requests. A delay
    /// of `None` means that the pod does not respond.
    pub(super) fn probe_delays(&self, now: SimTime, kind: TrafficKind) -> BTreeMap<PodId, Option<SimDuration>> {
        if !self.faults.can_fail_probes() {
            return BTreeMap::new();
        }
        let pods = self.traffic[kind].pods.keys().copied();
        pods.filter(|pod| self.faults.affecting_pod(self.cluster, *pod).next().is_some())
            .map(|pod| (pod, self.faults.draw_probe_network_delay(self.model, self.key, self.cluster, now, pod)))
            .collect()
    }
}
