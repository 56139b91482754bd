//! Readiness gates and probes, the periodic checks through which traffic affects the cluster.
//!
//! ```text
//! controller: is the target healthy? -> the readiness gate opens -> the kubelet reports the pod Ready
//! kubelet: a probe waits too long    -> the pod is not Ready, or its container restarts
//! ```

use super::TrafficLink;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::event::Calendar;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::traffic::state::ReadinessGate;
use crate::engine::world::World;
use crate::ids::PodId;
use crate::record::{EventKind, FailedCheck};
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Endpoint;

impl World {
    /// Returns whether a running pod is held unready by a closed readiness gate or a failing readiness probe.
    pub(crate) fn is_held_unready(&self, pod: PodId) -> bool {
        let is_held = |kind| {
            let (traffic, entry) = (&self.traffic[kind], &self.traffic[kind].pods[&pod]);
            entry.readiness_gate != ReadinessGate::Open
                || entry.readiness_prober.is_failing(traffic.model.traffic.servers[entry.server_index].readiness_probe)
        };
        // The probes of stated traffic already wait for CPU.
        let cpu = self.cpu.as_ref().filter(|_| self.traffic.kinds_with(pod).all(|kind| kind != TrafficKind::Stated));
        let node = self.cluster.pods[pod.index()].node;
        self.traffic.kinds_with(pod).any(is_held)
            || cpu.zip(node).is_some_and(|(cpu, node)| cpu.is_unready_from_starvation(pod, node))
    }

    pub(super) fn poll_readiness_gates(&mut self, now: SimTime, kind: TrafficKind, calendar: &mut Calendar) {
        if !self.traffic[kind].model.traffic.load_balancers.iter().any(|balancer| balancer.readiness_gate)
            || !self.is_lb_controller_working(now, kind)
        {
            return;
        }
        let next_poll = ReadinessGate::NextPollAt(now + self.model.parameters.lb_controller.gate_period);
        let (traffic, mut opened) = (&mut self.traffic[kind], Vec::new());
        for (pod, entry) in &mut traffic.pods {
            if matches!(entry.readiness_gate, ReadinessGate::NextPollAt(due) if due <= now) {
                let is_open = traffic.simulation.at(now).gate_is_open(sim_traffic::PodId(pod.0));
                entry.readiness_gate = if is_open { ReadinessGate::Open } else { next_poll };
                opened.extend(is_open.then_some((*pod, entry.server_index)));
            }
        }
        for (pod, server) in opened {
            let cause = self.cluster.pods[pod.index()].story;
            self.traffic_link().record_pod_event(
                now,
                (kind, server),
                cause,
                EventKind::TrafficGateOpen,
                "passes its readiness gate",
            );
            self.sync_pod(now, pod, calendar);
        }
    }

    pub(super) fn probe_serving_pods(&mut self, now: SimTime, kind: TrafficKind, calendar: &mut Calendar) {
        let delays = self.traffic_link().probe_delays(now, kind);
        let traffic = &mut self.traffic[kind];
        let (mut to_restart, mut unready, mut to_report) = (Vec::new(), Vec::new(), Vec::new());
        for (&pod, entry) in &mut traffic.pods {
            let config = &traffic.model.traffic.servers[entry.server_index];
            if entry.ejected_by.is_none()
                && entry.readiness_prober.is_resting(now, config.readiness_probe)
                && entry.liveness_prober.is_resting(now, config.liveness_probe)
            {
                continue;
            }
            let state = &self.cluster.pods[pod.index()];
            if (state.object(), state.containers()) != (PodObjectState::Bound, Containers::Running) {
                continue;
            }
            let delay = || delays.get(&pod).copied().unwrap_or(Some(SimDuration::ZERO));
            let mut wait = || Some(traffic.simulation.at(now).probe_wait(sim_traffic::PodId(pod.0))? + delay()?);
            let has_changed = entry.readiness_prober.run_if_due(now, config.readiness_probe, &mut wait);
            let fails = entry.readiness_prober.is_failing(config.readiness_probe);
            let is_killed = entry.liveness_prober.run_if_due(now, config.liveness_probe, wait);
            if state.is_ready() && !fails {
                entry.ejected_by = None;
            }
            if is_killed || has_changed && fails {
                let queue = traffic.simulation.at(now).probe_wait(sim_traffic::PodId(pod.0));
                let check = if is_killed { FailedCheck::LivenessProbe } else { FailedCheck::ReadinessProbe };
                entry.ejected_by = queue.zip(delay()).filter(|(queue, network)| queue > network).map(|_| check);
            }
            unready.extend((has_changed && fails).then_some((pod, entry.server_index)));
            to_report.extend((has_changed || fails && state.is_ready()).then_some(pod));
            to_restart.extend(is_killed.then_some((pod, entry.server_index)));
        }
        for (pod, server) in unready {
            let cause = self.traffic.probe_failure_cause(&self.cluster, &self.kubelets, &self.faults, kind, pod);
            let action = "fails its readiness probe (timeout) and becomes unready";
            self.traffic[kind].last_pod_exit_causes[server] =
                self.traffic_link().record_pod_event(now, (kind, server), cause, EventKind::TrafficUnready, action);
        }
        to_report.into_iter().for_each(|pod| self.sync_pod(now, pod, calendar));
        to_restart.retain(|(pod, _)| {
            self.cluster.pods[pod.index()].node.is_some_and(|node| self.clients.is_kubelet_running(node))
        });
        for (pod, server) in to_restart {
            let cause = self.traffic.probe_failure_cause(&self.cluster, &self.kubelets, &self.faults, kind, pod);
            let action = "fails its liveness probe (timeout) and is restarted";
            self.cluster.pods[pod.index()].story =
                self.traffic_link().record_pod_event(now, (kind, server), cause, EventKind::TrafficRestarted, action);
            self.restart_container(now, pod, calendar);
        }
    }
}

impl TrafficLink<'_> {
    /// Registers a pod as a load balancer target once its containers are ready, although its readiness gate is still
    /// closed.
    pub(crate) fn on_containers_ready(&mut self, now: SimTime, pod: PodId) {
        let poll_at = now + self.model.parameters.lb_controller.gate_period;
        for kind in self.traffic.kinds() {
            let entry = self.traffic[kind].pods.get_mut(&pod);
            if let Some(entry) =
                entry.filter(|entry| entry.readiness_gate != ReadinessGate::Open && entry.endpoint == Endpoint::Absent)
            {
                entry.readiness_gate = ReadinessGate::NextPollAt(poll_at);
                self.traffic[kind].set_endpoint_state(now, pod, Endpoint::Gated);
            }
        }
    }
}
