//! Endpoint updates and shutdown for gateway and sidecar proxies. A "classic" sidecar is an ordinary container, as
//! opposed to a native sidecar.
//!
//! ```text
//! EndpointSlice -> API server -> the proxy's own watch, or istiod -> the proxy's list of pods
//! deleted -> preStop -> SIGTERM -> a gateway's shutdown delay -> it drains -> exit
//!         -> SIGTERM to a classic sidecar -> it drains -> exit, whatever the application does
//! ```

use super::TrafficLink;
use crate::engine::cluster::pod::Containers;
use crate::engine::event::{Calendar, Event};
use crate::engine::traffic::proxies::ProxyContainerKind;
use crate::engine::traffic::simulations::TrafficKind;
use crate::engine::traffic::state::ServingPod;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId, WorkloadId};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};
use sim_traffic::Process;
use std::collections::BTreeMap;

impl World {
    /// Freezes the endpoint list of each proxy that no longer receives endpoint updates. Unfreezes the list when the
    /// updates resume.
    pub(super) fn update_proxy_watches(&mut self, now: SimTime, kind: TrafficKind) {
        let traffic = &self.traffic[kind];
        if traffic.proxies.iter().all(Option::is_none) {
            return;
        }
        let mut control_plane_nodes: BTreeMap<WorkloadId, Vec<NodeId>> = BTreeMap::new();
        let mut changed = Vec::new();
        for (&pod, entry) in traffic.pods.iter().filter(|(_, entry)| entry.process != Process::Gone) {
            let Some(proxy) = traffic.proxies[entry.server_index] else { continue };
            let gets_updates = match proxy.mesh_control_plane {
                None => self.can_node_watch_api(entry.node),
                Some(workload) => {
                    let nodes =
                        control_plane_nodes.entry(workload).or_insert_with(|| self.mesh_control_plane_nodes(workload));
                    nodes.iter().any(|other| self.node_network().can_nodes_connect(&self.zones, entry.node, *other))
                }
            };
            let frozen = !gets_updates;
            if frozen != entry.endpoints_frozen {
                changed.push((pod, entry.node, proxy.mesh_control_plane, frozen));
            }
        }
        for (pod, node, control_plane, frozen) in changed {
            let traffic = &mut self.traffic[kind];
            traffic.pods.entry(pod).and_modify(|entry| entry.endpoints_frozen = frozen);
            traffic.simulation.freeze_endpoints(now, sim_traffic::PodId(pod.0), frozen);
            if frozen && self.cluster.nodes[node.index()].is_running() {
                self.traffic_link().record_frozen_endpoints(now, control_plane);
            }
        }
    }

    fn can_node_watch_api(&self, node: NodeId) -> bool {
        self.cluster.nodes[node.index()].is_running() && self.is_kubelet_watching(node)
    }

    /// Returns the nodes that run a pod of the service mesh's control plane, such as istiod, and can watch the API
    /// server.
    fn mesh_control_plane_nodes(&self, workload: WorkloadId) -> Vec<NodeId> {
        let sets = self.cluster.deployments[workload.index()].replica_sets().iter();
        let pods = sets.flat_map(|set| self.cluster.replica_sets[set.index()].pods());
        let running = pods.filter(|pod| {
            self.cluster.pods[pod.index()].containers() == Containers::Running
                && !self.faults.is_pod_blocked_on_volume(&self.cluster, **pod)
        });
        running
            .filter_map(|pod| self.cluster.pods[pod.index()].node)
            .filter(|node| self.can_node_watch_api(*node))
            .collect()
    }
}

impl TrafficLink<'_> {
    /// Starts the shutdown of a pod's proxy at time `from`. Returns how long the pod keeps serving after SIGTERM. The
    /// result is zero unless the pod is a gateway.
    ///
    /// The kubelet stops ordinary containers in parallel, each after its own preStop hook. It stops native sidecars
    /// afterwards (`killContainersWithSyncResult` in kuberuntime_container.go).
    pub(super) fn begin_proxy_shutdown(&mut self, from: SimTime, pod: PodId, calendar: &mut Calendar) -> SimDuration {
        let proxy = self.traffic.kinds().find_map(|kind| self.traffic[kind].proxy_of_pod(pod));
        match proxy.map(|proxy| proxy.container_kind) {
            Some(ProxyContainerKind::Gateway { shutdown_delay }) => return shutdown_delay,
            Some(ProxyContainerKind::ClassicSidecar { exits_after }) => {
                calendar
                    .schedule(from + exits_after, Event::SidecarExit(pod, self.cluster.pods[pod.index()].generation()));
            }
            Some(ProxyContainerKind::NativeSidecar) | None => {}
        }
        SimDuration::ZERO
    }

    /// Stops a sidecar that has finished draining. This applies only to sidecars that run as ordinary containers.
    pub(crate) fn on_sidecar_exit(&mut self, now: SimTime, pod: PodId, generation: u32) {
        if self.cluster.pods[pod.index()].generation() != generation {
            return;
        }
        for kind in self.traffic.kinds_with(pod) {
            let traffic = &mut self.traffic[kind];
            let ServingPod { server_index: server, process, .. } = traffic.pods[&pod];
            if process == Process::Gone {
                continue;
            }
            traffic.simulation.set_sidecar(now, sim_traffic::PodId(pod.0), false);
            traffic.last_change_at = now;
            if process == Process::Serving {
                let (cause, action) =
                    (traffic.last_pod_exit_causes[server], "loses its sidecar while the application is still serving");
                self.record_pod_event(now, (kind, server), cause, EventKind::TrafficSidecarExited, action);
            }
        }
    }

    fn record_frozen_endpoints(&mut self, now: SimTime, control_plane: Option<WorkloadId>) {
        let model = self.model;
        let text = || match control_plane {
            Some(workload) => {
                let name = model.workload_name(workload.index());
                format!("proxies keep stale endpoints because {name} is down or unreachable")
            }
            None => "proxies keep stale endpoints because they cannot reach the API server".to_owned(),
        };
        let key = control_plane.map_or(0, |workload| u64::from(workload.0) + 1);
        self.timeline.record(now, Weight::Step, self.faults.latest_cause, EventKind::TrafficEndpointsFrozen, key, text);
    }
}
