//! Reports pod lifecycle changes to the traffic simulation, for the pods that serve requests. Deleting a pod starts two
//! independent sequences:
//!
//! ```text
//! deleted -> kubelet -> preStop -> SIGTERM: the port closes -> exit or SIGKILL: the address is gone
//!         -> EndpointSlice -> kube-proxies; controller -> load balancer: no new traffic
//! ```

use super::TrafficLink;
use crate::cause::Cause;
use crate::engine::cluster::pod::{Containers, PodObjectState};
use crate::engine::event::steps::TrafficStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::kubelet::pod_startup::PodStartup;
use crate::engine::metrics::failure_episodes::classify_pod_exit;
use crate::engine::metrics::timeline::InvolvedObjects;
use crate::engine::traffic::causes::pod_exit_cause;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::traffic::state::{ReadinessGate, ServingPod};
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::objects::TerminationStep;
use crate::plan::traffic::{OnSigterm, Reuse};
use crate::quantity::show_duration;
use crate::record::{EventKind, Weight};
use sim_kernel::SimTime;
use sim_traffic::{Change, Endpoint, Process, ServiceId};

/// A traffic simulation, and the index of a workload in its `traffic.servers`.
type KindAndServer = (TrafficKind, usize);

impl World {
    /// Reports a change in a pod's state to the traffic simulation, if the pod serves requests.
    #[inline]
    pub(crate) fn sync_pod_to_traffic(&mut self, now: SimTime, pod: PodId) {
        for kind in self.traffic.kinds() {
            let state = &self.cluster.pods[pod.index()];
            if let (Some(server), Some(node)) = (self.traffic[kind].server_index_of(state.deployment), state.node) {
                self.sync_pod_process_to_traffic(now, (kind, server), pod, node);
            }
        }
    }

    fn sync_pod_process_to_traffic(&mut self, now: SimTime, (kind, server): KindAndServer, pod: PodId, node: NodeId) {
        let state = &self.cluster.pods[pod.index()];
        let (object, containers) = (state.object(), state.containers());
        let entry = self.traffic[kind].pods.get(&pod).map(|entry| (entry.process, entry.endpoint));
        let (before, endpoint) = entry.unwrap_or((Process::Gone, Endpoint::Absent));
        let process = self.traffic_link().process_state_of(pod, node, before);
        if before == Process::Gone && process != Process::Gone {
            self.add_pod_to_traffic(now, (kind, server), pod, node);
        }
        if self.faults.affecting_pod(&self.cluster, pod).next().is_some() {
            self.traffic_link().sync_pod_faults(now, kind, pod);
        }
        let [was_up, is_up] = [before, process].map(|process| matches!(process, Process::Serving | Process::Frozen));
        if is_up && !was_up {
            let startup = PodStartup { model: &self.model, key: self.key, pod: &self.cluster.pods[pod.index()] };
            let traffic = &mut self.traffic[kind];
            traffic.start_probes(now, pod, startup);
            traffic.start_sidecar(now, pod);
            traffic.start_warm_up(now, pod);
        }
        let is_running = (object, containers) == (PodObjectState::Bound, Containers::Running);
        if was_up && !is_running {
            let exit = classify_pod_exit(&self.cluster, pod, node);
            let cause = pod_exit_cause(&self.cluster, pod, node);
            self.traffic[kind].last_pod_exit_causes[server] = cause;
            self.traffic[kind].pod_history.record_pod_exit(now, server, exit, cause);
        }
        // Two kinds of pod leave the EndpointSlice although their Ready condition does not change. One is a pod that
        // stops running while its readiness gate is closed. The other is a terminating pod that has exited.
        if endpoint == Endpoint::Gated && !is_running || endpoint == Endpoint::Terminating && process == Process::Gone {
            self.traffic[kind].set_endpoint_state(now, pod, Endpoint::Absent);
        }
        self.traffic[kind].set_process_state(now, pod, process);
    }

    fn add_pod_to_traffic(&mut self, now: SimTime, (kind, server): KindAndServer, pod: PodId, node: NodeId) {
        self.report_node(now, kind, node);
        let traffic = &self.traffic[kind];
        let mut gated = traffic.model.traffic.load_balancers.iter().filter(|balancer| balancer.readiness_gate);
        let has_gate = gated.any(|balancer| traffic.frontends[server].contains(&balancer.server));
        let gate = if has_gate && !self.cluster.pods[pod.index()].is_ready() {
            ReadinessGate::Closed
        } else {
            ReadinessGate::Open
        };
        let added = Change::PodAdded {
            pod: sim_traffic::PodId(pod.0),
            service: ServiceId(server as u16),
            node: sim_traffic::NodeId(node.0),
            cpu_limit_milli: traffic.model.traffic.servers[server].cpu_limit_milli,
        };
        self.traffic[kind].simulation.change(now, added);
        self.traffic[kind].pods.insert(pod, ServingPod::new(server, node, gate));
    }
}

impl TrafficLink<'_> {
    /// Returns how a pod's process treats requests now. `before` is the state that was last reported.
    #[inline]
    fn process_state_of(&self, pod: PodId, node: NodeId, before: Process) -> Process {
        let state = &self.cluster.pods[pod.index()];
        match (state.object(), state.containers()) {
            (PodObjectState::Gone, _) | (_, Containers::Stopped) => Process::Gone,
            (_, Containers::Running) if self.faults.is_pod_blocked_on_volume(self.cluster, pod) => Process::Frozen,
            (_, Containers::Running) => Process::Serving,
            (_, Containers::Stopping) => before,
            (_, Containers::Started)
                if (PodStartup { model: self.model, key: self.key, pod: state }).is_ready_prematurely() =>
            {
                Process::Down
            }
            // A failed node cannot reset connections, so its clients notice no change.
            _ if before == Process::Gone || !self.cluster.nodes[node.index()].is_running() => before,
            _ => Process::Down,
        }
    }

    /// Reports a pod's endpoint state to the traffic simulations after the pod's EndpointSlice has been written.
    pub(crate) fn sync_endpoint(&mut self, now: SimTime, pod: PodId) {
        for kind in self.traffic.kinds_with(pod) {
            let (state, traffic) = (&self.cluster.pods[pod.index()], &mut self.traffic[kind]);
            let ServingPod { server_index: server, node, endpoint: before, process, .. } = traffic.pods[&pod];
            let endpoint = match state.object() {
                _ if state.is_ready() && !state.is_left_out => Endpoint::Ready,
                PodObjectState::Terminating if before != Endpoint::Absent && process != Process::Gone => {
                    Endpoint::Terminating
                }
                _ => Endpoint::Absent,
            };
            traffic.set_endpoint_state(now, pod, endpoint);
            let is_removed = before == Endpoint::Ready && endpoint != Endpoint::Ready;
            if is_removed
                && !traffic.pods.values().any(|it| (it.server_index, it.endpoint) == (server, Endpoint::Ready))
            {
                traffic.update_fail_open_targets(now, self.cluster);
            }
            if kind != TrafficKind::Stated {
                continue;
            }
            if is_removed {
                let cause = self.traffic.request_failure_cause(self.cluster, self.faults, server, Some(node));
                let action = "is no longer a ready endpoint";
                self.record_pod_event(now, (kind, server), cause, EventKind::TrafficEndpointRemoved, action);
                self.record_stuck_connections(now, server, node, cause);
            } else if endpoint == Endpoint::Ready && before != endpoint && now > SimTime::ZERO {
                let (cause, action) = (state.story, "becomes a ready endpoint");
                self.record_pod_event(now, (kind, server), cause, EventKind::TrafficEndpointAdded, action);
            }
        }
    }

    /// Records a timeline event if gRPC clients stay connected to a pod on a failed node. They stay connected because
    /// removing an endpoint affects only new connections.
    fn record_stuck_connections(&mut self, now: SimTime, server: usize, node: NodeId, cause: Cause) {
        let traffic = &self.traffic[TrafficKind::Stated];
        // Calls through a sidecar do not get stuck, because the sidecar closes the connection when the endpoint is
        // removed.
        let is_multiplexed = |frontend: &usize| {
            self.model.traffic.calls().any(|call| {
                let is_balanced = self.model.proxy_policy(&call.name).is_some_and(|policy| !policy.uses_cluster_ip);
                call.to == *frontend && call.client.connections == Reuse::Multiplexed && !is_balanced
            })
        };
        if !self.cluster.nodes[node.index()].is_running() && traffic.frontends[server].iter().any(is_multiplexed) {
            let limit = show_duration(self.model.parameters.app_client.dead_after);
            let action = format!("is down, but gRPC clients keep their connections to it open for {limit}");
            self.record_pod_event(now, (TrafficKind::Stated, server), cause, EventKind::TrafficConnectionKept, &action);
        }
    }

    /// Starts a pod's preStop hook at time `from`, and schedules SIGTERM for the end of the hook.
    pub(crate) fn run_pre_stop_hook(&mut self, from: SimTime, pod: PodId, calendar: &mut Calendar) {
        let shutdown_delay = self.begin_proxy_shutdown(from, pod, calendar);
        let state = &self.cluster.pods[pod.index()];
        let sigterm = from + self.model.pod_start(state.deployment).stop.pre_stop;
        if self.traffic.kinds_with(pod).next().is_some() {
            calendar.schedule(sigterm + shutdown_delay, Event::Traffic(TrafficStep::Sigterm(pod, state.generation())));
        }
        for kind in self.traffic.kinds_with(pod) {
            let traffic = &mut self.traffic[kind];
            let name = &traffic.model.traffic.servers[traffic.pods[&pod].server_index].name;
            if let Some(step) = traffic.model.objects.traffic.servers.get(name).and_then(|it| it.fails_health_check) {
                let start = if step == TerminationStep::Sigterm { sigterm } else { from };
                traffic.simulation.fail_health_checks(sim_traffic::PodId(pod.0), start);
            }
        }
    }

    /// Makes a serving pod drain or exit, unless its container has been replaced since the signal was scheduled.
    pub(super) fn on_sigterm(&mut self, now: SimTime, pod: PodId, generation: u32) {
        if self.cluster.pods[pod.index()].generation() != generation {
            return;
        }
        for kind in self.traffic.kinds_with(pod) {
            let traffic = &mut self.traffic[kind];
            let ServingPod { server_index: server, process, .. } = traffic.pods[&pod];
            let process = match traffic.model.traffic.servers[server].on_sigterm {
                OnSigterm::Drain if process == Process::Serving => Process::Closing,
                OnSigterm::Exit if process == Process::Serving => Process::Down,
                _ => continue,
            };
            traffic.set_process_state(now, pod, process);
            if kind == TrafficKind::Stated {
                let (cause, action) = (traffic.last_pod_exit_causes[server], "receives SIGTERM and closes its port");
                self.record_pod_event(now, (kind, server), cause, EventKind::TrafficSigterm, action);
            }
        }
    }

    /// Records a timeline event about a pod of the workload `server`. `action` completes the sentence "NAME pod ...".
    pub(super) fn record_pod_event(
        &mut self,
        now: SimTime,
        (kind, server): KindAndServer,
        cause: Cause,
        event: EventKind,
        action: &str,
    ) -> Cause {
        let config = &self.traffic[kind].model.traffic.servers[server];
        let text = || format!("{} pod {action}", config.name);
        let subject = InvolvedObjects::from(WorkloadId(config.deployment as u32)).with_dedup_key(server as u64);
        self.timeline.record(now, Weight::Step, cause, event, subject, text)
    }
}
