//! Latency, packet loss and partitions of single pods and nodes.
//!
//! ```text
//! fault on a pod  -> application requests, health checks, DNS queries, webhook calls; probes, except in a partition
//! fault on a node -> the same traffic of all its pods, but no probes; a partition also stalls API calls -> NotReady
//! ```

use crate::engine::clients::connections::ConnectionOwner;
use crate::engine::event::Calendar;
use crate::engine::faults::state::ActiveFault;
use crate::engine::network::pod_link_quality::PodLink;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::{NodeId, PodId};
use sim_kernel::{SimDuration, SimTime, StreamId};

const PROBE_PACKET_LOSS_STREAM: StreamId = StreamId::new("disturbance/probe");

impl World {
    /// Returns the combined delay and packet loss that the active faults add to a pod's network link.
    pub(crate) fn pod_link_with_faults(&self, pod: PodId) -> PodLink {
        self.faults_on_pod(pod).fold(PodLink::default(), add_fault_to_link)
    }

    /// Returns the delay that network faults add to a kubelet probe, for the TCP handshake and the request together.
    /// Returns `None` if the probe gets no response.
    pub(crate) fn draw_probe_network_delay(&self, now: SimTime, pod: PodId) -> Option<SimDuration> {
        let affects_probe = |fault: &&ActiveFault| fault.nodes.is_empty() && fault.effect != Effect::Partition;
        let link = self.faults_on_pod(pod).filter(affects_probe).fold(PodLink::default(), add_fault_to_link);
        let mut draw = self.key.draw(PROBE_PACKET_LOSS_STREAM, self.cluster.pods[pod.index()].entity(), now.as_nanos());
        let handshake_delay = link.draw_extra_round_trip_time(self.model.parameters.connection.syn_retry, &mut draw)?;
        Some(handshake_delay + link.draw_extra_round_trip_time(self.model.parameters.network.rto_min, &mut draw)?)
    }

    /// Returns whether a fault isolates a node from the network.
    pub(crate) fn is_node_isolated(&self, node: NodeId) -> bool {
        self.faults.affecting_node(node).any(ActiveFault::isolates_nodes)
    }

    /// Blocks the API connections of a fault's nodes when their partition begins, and resumes the connections when it
    /// ends.
    pub(super) fn on_node_partition_changed(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        for slot in 0..self.connections.slots() {
            let owner = self.connections.at(slot).owner;
            let node = match (owner, owner.autoscaler_pod()) {
                (_, Some(client)) => self.node_autoscaler.leader_candidate(client).node,
                (ConnectionOwner::Kubelet(node), _) => node,
                (ConnectionOwner::Workload(process), _) => self.clients.in_cluster_processes[process as usize].node,
                _ => continue,
            };
            if fault.nodes.contains_key(&node) {
                self.connections.at_mut(slot).origin = self.network_origin_of(node);
                self.resume_connection_if_path_is_up(now, slot, calendar);
            }
        }
        self.mark_connections_on_failed_paths(now, fault.cause, calendar);
        self.resume_hanging_dials(now, calendar);
        fault.nodes.keys().for_each(|node| self.sync_node_to_traffic(now, *node));
    }

    /// Returns the latest active fault that partitions nodes.
    pub(crate) fn latest_node_partition(&self) -> Option<&ActiveFault> {
        self.faults.active().rfind(|fault| fault.isolates_nodes())
    }
}

/// Returns `link` with the effect of `fault` added.
pub(crate) fn add_fault_to_link(link: PodLink, fault: &ActiveFault) -> PodLink {
    match fault.effect {
        Effect::Delay(delay) => link.with_added_delay(delay),
        Effect::PacketLoss(loss) => link.with_added_loss(loss),
        Effect::Partition => link.with_added_loss(1.0),
        _ => link,
    }
}
