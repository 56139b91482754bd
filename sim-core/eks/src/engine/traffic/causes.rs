//! Finds the timeline events that explain failed requests, failed probes and the exits of pods.

use crate::cause::Cause;
use crate::engine::cluster::ClusterState;
use crate::engine::cluster::pod::Containers;
use crate::engine::faults::state::Faults;
use crate::engine::kubelet::state::Kubelets;
use crate::engine::traffic::simulations::{TrafficKind, TrafficSimulations};
use crate::fault::Target;
use crate::ids::{NodeId, PodId};
use sim_traffic::Process;

impl TrafficSimulations {
    /// Returns the timeline event that most likely explains why requests to the workload or Service `server` fail. The
    /// first choice is the failure or cordon of `node`. The second is the cause of the server's last pod exit, and the
    /// third is the latest fault.
    pub(super) fn request_failure_cause(
        &self,
        cluster: &ClusterState,
        faults: &Faults,
        server: usize,
        node: Option<NodeId>,
    ) -> Cause {
        let host = node.map(|node| &cluster.nodes[node.index()]);
        let node_cause = host.filter(|host| !host.is_running() || !host.is_schedulable()).and_then(|host| host.story);
        let traffic = self.stated.as_ref()?;
        let pod_cause =
            traffic.backends[server].iter().filter_map(|backend| traffic.last_pod_exit_causes[*backend]).max();
        node_cause.or(pod_cause).or(faults.latest_cause)
    }

    pub(super) fn probe_failure_cause(
        &self,
        cluster: &ClusterState,
        kubelets: &Kubelets,
        faults: &Faults,
        kind: TrafficKind,
        pod: PodId,
    ) -> Cause {
        let entry = &self[kind].pods[&pod];
        match entry.ejected_by {
            Some(_) => self.overload_cause(cluster, kubelets, faults, kind, entry.server_index),
            None => faults.affecting_pod(cluster, pod).last().and_then(|fault| fault.cause).or(faults.latest_cause),
        }
    }

    /// Returns the latest event that raised the load on the pods of `server`, slowed them, or took one away. Pods that
    /// the overload itself took out do not count.
    pub(super) fn overload_cause(
        &self,
        cluster: &ClusterState,
        kubelets: &Kubelets,
        faults: &Faults,
        kind: TrafficKind,
        server: usize,
    ) -> Cause {
        let traffic = &self[kind];
        // Timeline events are numbered in order, so the greatest cause is the latest.
        let mut latest = None;
        for &backend in &traffic.backends[server] {
            let workload = traffic.model.traffic.servers[backend].deployment;
            let slowdowns = faults.with_target(Target::Workload(workload));
            latest = latest.max(kubelets.cpu_load_cause(workload)).max(slowdowns.filter_map(|it| it.cause).max());
            for (pod, entry) in traffic.pods.iter().filter(|(_, entry)| entry.server_index == backend) {
                let host = &cluster.nodes[entry.node.index()];
                if !host.is_running() {
                    latest = latest.max(host.story);
                } else if entry.process != Process::Serving && entry.ejected_by.is_none() {
                    latest = latest.max(cluster.pods[pod.index()].story);
                }
            }
        }
        latest.or(faults.latest_cause)
    }
}

pub(super) fn pod_exit_cause(cluster: &ClusterState, pod: PodId, node: NodeId) -> Cause {
    let (state, host) = (&cluster.pods[pod.index()], &cluster.nodes[node.index()]);
    match state.containers() {
        _ if !host.is_running() || !host.is_schedulable() => host.story,
        Containers::Restarting => state.story,
        _ => cluster.deployments[state.deployment.index()].story,
    }
}
