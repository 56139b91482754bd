//! Graceful node shutdown, when EC2 terminates an instance that still runs pods:
//!
//! ```text
//! OS shutdown -> the kubelet delays the shutdown: the node is NotReady, and pods are terminated, critical pods last
//! shutdown delayed -> all pods have stopped, or the grace period is over -> Drained: the instance is gone
//! OS shutdown on an AMI without graceful shutdown -> the pods die with the instance
//! ```
//!
//! A pod remains a Service endpoint until its kubelet reports that it has terminated (kubernetes/kubernetes issue
//! 116965). It usually closes its port earlier, so the service graph stops counting it then.

use crate::engine::clients::state::Clients;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::Pod;
use crate::engine::ec2::state::Ec2;
use crate::engine::event::steps::{InstanceStep, PodStep};
use crate::engine::event::{Calendar, Event};
use crate::engine::traffic::simulations::TrafficSimulations;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::model::Model;
use crate::plan::traffic::OnSigterm;
use crate::plan::{AmiFamily, SYSTEM_CLUSTER_CRITICAL};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};

/// The first Kubernetes minor version whose Amazon Linux 2023 nodes shut down gracefully.
const GRACEFUL_SHUTDOWN_MIN_VERSION: u32 = 34;

impl World {
    /// Starts a graceful shutdown if the node supports the feature and has running pods. Returns whether a graceful
    /// shutdown started, which delays the termination of the instance.
    pub(crate) fn begin_graceful_shutdown(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) -> bool {
        let pods = self.kubelet_view().pods_for_graceful_shutdown(node);
        if pods.is_empty() || !can_shut_down_gracefully(&self.model, &self.clients, &self.cluster, &self.ec2, node) {
            return false;
        }
        let (zone, cause) = (self.cluster.zone_of(node), self.cluster.nodes[node.index()].story);
        let name = self.model.zone_name(zone);
        let text = || format!("node in {name} begins a graceful shutdown");
        let event = self.metrics.timeline.record(now, Weight::Step, cause, EventKind::NodeShutsDown, zone, text);
        self.cluster.nodes[node.index()].start_graceful_shutdown(event.or(cause));
        self.report_node_status(now, node, event.or(cause), calendar);
        let parameters = &self.model.parameters.node_group;
        let (total_grace, critical_grace, power_off_time) =
            (parameters.shutdown_grace, parameters.shutdown_grace_critical, parameters.shutdown_end);
        let is_critical = |pod: &PodId| {
            self.faults.pod_priority(&self.model, &self.cluster.pods[pod.index()]) >= SYSTEM_CLUSTER_CRITICAL
        };
        let (critical, regular): (Vec<PodId>, Vec<PodId>) = pods.into_iter().partition(is_critical);
        let regular_grace = SimDuration::from_nanos(total_grace.as_nanos().saturating_sub(critical_grace.as_nanos()));
        let regular_time =
            self.terminate_pods_for_shutdown(now, SimDuration::ZERO, node, &regular, regular_grace, calendar);
        let total_time = self.terminate_pods_for_shutdown(now, regular_time, node, &critical, critical_grace, calendar);
        let generation = self.cluster.nodes[node.index()].generation();
        calendar.schedule(now + total_time + power_off_time, Event::Instance(node, generation, InstanceStep::Drained));
        true
    }

    /// Starts terminating `pods` at `now + offset`. Each pod has at most `grace` to stop. The pods are marked as
    /// failed, which makes their controllers replace them. Returns the duration from `now` until the last pod has
    /// stopped.
    fn terminate_pods_for_shutdown(
        &mut self,
        now: SimTime,
        offset: SimDuration,
        node: NodeId,
        pods: &[PodId],
        grace: SimDuration,
        calendar: &mut Calendar,
    ) -> SimDuration {
        let (mut signal_offset, mut last_stopped) = (offset, offset);
        for &pod in pods {
            signal_offset += self.model.parameters.kubelet.pod_pace;
            self.cluster.record_stateful_pod_loss(now, pod, self.cluster.nodes[node.index()].story);
            let state = &mut self.cluster.pods[pod.index()];
            state.has_failed = true;
            let stop = self.model.pod_start(state.deployment).stop;
            let stopped = signal_offset + stop.takes(self.model.parameters.pod.termination_grace).min(grace);
            let closed =
                time_until_port_closes(&self.model, &self.traffic, state.deployment).map(|time| signal_offset + time);
            self.update_pod(now, pod, Pod::stop_containers);
            self.traffic_link().run_pre_stop_hook(now + signal_offset, pod, calendar);
            let generation = self.cluster.pods[pod.index()].generation();
            if let Some(closed) = closed.filter(|closed| *closed < stopped) {
                calendar.schedule(now + closed, Event::PortClosed(pod, generation));
            }
            calendar.schedule(now + stopped, Event::Pod(pod, generation, PodStep::Stopped));
            last_stopped = last_stopped.max(stopped);
        }
        last_stopped
    }
}

/// Returns the time from the start of a pod's termination until it refuses connections, or `None` if it accepts them
/// until it exits. A workload without simulated traffic is assumed to close its port on SIGTERM.
fn time_until_port_closes(model: &Model, traffic: &TrafficSimulations, workload: WorkloadId) -> Option<SimDuration> {
    let sigterm = model.pod_start(workload).stop.pre_stop;
    let Some((traffic, server)) = traffic.server_of(workload) else { return Some(sigterm) };
    let closes = (traffic.model.traffic.servers[server].on_sigterm != OnSigterm::Ignore).then_some(sigterm);
    match traffic.model.proxy_of(server) {
        Some(gateway) if !gateway.is_sidecar() => {
            Some(closes? + gateway.closes_after().unwrap_or(gateway.shutdown_delay))
        }
        Some(sidecar) if !sidecar.native => closes.into_iter().chain([sidecar.exits_after()]).min(),
        _ => closes,
    }
}

fn can_shut_down_gracefully(model: &Model, clients: &Clients, cluster: &ClusterState, ec2: &Ec2, node: NodeId) -> bool {
    let state = &cluster.nodes[node.index()];
    let Some(group) = model.cluster.node_groups.get(state.group.index()) else { return false };
    let kubelet_version = ec2.node_groups()[state.group.index()].kubelet;
    let min_version = if group.ami == AmiFamily::AmazonLinux2023 { GRACEFUL_SHUTDOWN_MIN_VERSION } else { u32::MAX };
    let is_enabled = model.parameters.node_group.graceful_shutdown.holds(kubelet_version, min_version);
    is_enabled && state.is_running() && clients.is_kubelet_running(node) && !state.is_shutting_down()
}
