//! Readiness gates and probes, the periodic checks through which traffic affects the cluster.
//!
//! ```text
//! controller: is the target healthy? -> the readiness gate opens -> the kubelet reports the pod Ready
//! kubelet: a probe waits too long    -> the pod is not Ready, or its container restarts
//! ```

use super::TrafficLink;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::event::Calendar;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::traffic::state::{ReadinessGate, TrafficState};
use crate::engine::world::World;
use crate::ids::PodId;
use crate::record::{EventKind, FailedCheck};
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Endpoint;
use std::collections::BTreeMap;

/// The pods that need action after a round of probes. The `usize` is the pod's index in `traffic.servers`.
#[derive(Default)]
struct ProbeResults {
    became_unready: Vec<(PodId, usize)>,
    /// The pods whose Ready condition may have to change.
    to_sync: Vec<PodId>,
    to_restart: Vec<(PodId, usize)>,
}

impl World {
    /// Returns whether a running pod is held unready by a closed readiness gate or a failing readiness probe.
    pub(crate) fn is_held_unready(&self, pod: PodId) -> bool {
        let is_held = |kind| {
            let (traffic, entry) = (&self.traffic[kind], &self.traffic[kind].pods[&pod]);
            entry.readiness_gate != ReadinessGate::Open
                || entry.readiness_prober.is_failing(traffic.model.traffic.servers[entry.server_index].readiness_probe)
        };
        if self.traffic.kinds_with(pod).any(is_held) {
            return true;
        }
        let (Some(cpu), Some(node)) = (&self.cpu, self.cluster.pods[pod.index()].node) else { return false };
        // The probes of stated traffic already wait for CPU.
        self.traffic.kinds_with(pod).all(|kind| kind != TrafficKind::Stated)
            && cpu.is_unready_from_starvation(pod, node)
    }

    pub(super) fn poll_readiness_gates(&mut self, now: SimTime, kind: TrafficKind, calendar: &mut Calendar) {
        if !self.traffic[kind].model.traffic.load_balancers.iter().any(|balancer| balancer.readiness_gate)
            || !self.is_lb_controller_working(now, kind)
        {
            return;
        }
        let next_poll = ReadinessGate::NextPollAt(now + self.model.parameters.lb_controller.gate_period);
        let traffic = &mut self.traffic[kind];
        let mut opened = Vec::new();
        for (pod, entry) in &mut traffic.pods {
            if matches!(entry.readiness_gate, ReadinessGate::NextPollAt(due) if due <= now) {
                let is_open = traffic.simulation.at(now).gate_is_open(sim_traffic::PodId(pod.0));
                entry.readiness_gate = if is_open { ReadinessGate::Open } else { next_poll };
                if is_open {
                    opened.push((*pod, entry.server_index));
                }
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

    /// Runs the probes that are due. Marks pods unready or restarts their containers if probes keep failing.
    pub(super) fn probe_serving_pods(&mut self, now: SimTime, kind: TrafficKind, calendar: &mut Calendar) {
        let delays = self.traffic_link().probe_delays(now, kind);
        let ProbeResults { became_unready, to_sync, mut to_restart } =
            self.traffic[kind].run_probes(now, &self.cluster, &delays);
        for (pod, server) in became_unready {
            let cause = self.traffic.probe_failure_cause(&self.cluster, &self.kubelets, &self.faults, kind, pod);
            let action = "fails its readiness probe (timeout) and becomes unready";
            self.traffic[kind].last_pod_exit_causes[server] =
                self.traffic_link().record_pod_event(now, (kind, server), cause, EventKind::TrafficUnready, action);
        }
        for pod in to_sync {
            self.sync_pod(now, pod, calendar);
        }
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

impl TrafficState {
    /// Runs the readiness and liveness probes that are due. `delays` is the result of `probe_delays`.
    fn run_probes(
        &mut self,
        now: SimTime,
        cluster: &ClusterState,
        delays: &BTreeMap<PodId, Option<SimDuration>>,
    ) -> ProbeResults {
        let mut results = ProbeResults::default();
        for (&pod, entry) in &mut self.pods {
            let config = &self.model.traffic.servers[entry.server_index];
            if entry.ejected_by.is_none()
                && entry.readiness_prober.is_resting(now, config.readiness_probe)
                && entry.liveness_prober.is_resting(now, config.liveness_probe)
            {
                continue;
            }
            let state = &cluster.pods[pod.index()];
            if (state.object(), state.containers()) != (PodObjectState::Bound, Containers::Running) {
                continue;
            }
            let id = sim_traffic::PodId(pod.0);
            let network_delay = || delays.get(&pod).copied().unwrap_or(Some(SimDuration::ZERO));
            let mut response_time = || Some(self.simulation.at(now).probe_wait(id)? + network_delay()?);
            let has_readiness_changed =
                entry.readiness_prober.run_if_due(now, config.readiness_probe, &mut response_time);
            let is_unready = entry.readiness_prober.is_failing(config.readiness_probe);
            let became_unready = has_readiness_changed && is_unready;
            let is_killed = entry.liveness_prober.run_if_due(now, config.liveness_probe, response_time);
            if state.is_ready() && !is_unready {
                entry.ejected_by = None;
            }
            if is_killed || became_unready {
                // The pod's requests are to blame only if they delay the probe more than the network does.
                let queue_wait = self.simulation.at(now).probe_wait(id);
                let is_overloaded = queue_wait.zip(network_delay()).is_some_and(|(queue, network)| queue > network);
                let check = if is_killed { FailedCheck::LivenessProbe } else { FailedCheck::ReadinessProbe };
                entry.ejected_by = is_overloaded.then_some(check);
            }
            if became_unready {
                results.became_unready.push((pod, entry.server_index));
            }
            if has_readiness_changed || is_unready && state.is_ready() {
                results.to_sync.push(pod);
            }
            if is_killed {
                results.to_restart.push((pod, entry.server_index));
            }
        }
        results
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
