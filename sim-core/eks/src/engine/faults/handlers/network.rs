//! Latency, packet loss and partitions of single pods and nodes.
//!
//! ```text
//! a pod's link  -> requests, its calls, health checks, DNS queries, webhook calls; the kubelet's probes, but for a partition
//! a node's link -> the same for all its pods, but no probe; cut: its connections to the API fall silent -> NotReady
//! ```

use crate::engine::clients::connections::Owner;
use crate::engine::event::Calendar;
use crate::engine::faults::state::ActiveFault;
use crate::engine::network::pod_link::PodLink;
use crate::engine::world::World;
use crate::fault::Effect;
use crate::ids::{NodeId, PodId};
use sim_kernel::{Purpose, SimDuration, SimTime};

const PROBE: Purpose = Purpose::new("disturbance/probe");

impl World {
    /// The way between a pod and its peers.
    pub(crate) fn link_of(&self, pod: PodId) -> PodLink {
        self.faults_on(pod).fold(PodLink::default(), impaired)
    }

    /// What the network adds to a kubelet's probe, which opens a connection and sends a request; `None` if it gets no answer.
    pub(crate) fn probe_delay(&self, now: SimTime, pod: PodId) -> Option<SimDuration> {
        let is_in_the_way = |fault: &&ActiveFault| fault.nodes.is_empty() && fault.effect != Effect::Partition;
        let link = self.faults_on(pod).filter(is_in_the_way).fold(PodLink::default(), impaired);
        let mut draw = self.key.draw(PROBE, self.cluster.pods[pod.index()].entity(), now.as_nanos());
        let connect = link.round_trip(self.model.parameters.connection.syn_retry, &mut draw)?;
        Some(connect + link.round_trip(self.model.parameters.network.rto_min, &mut draw)?)
    }

    /// Whether no packet leaves or reaches a node.
    pub(crate) fn is_isolated(&self, node: NodeId) -> bool {
        self.faults.on_node(node).any(ActiveFault::isolates_nodes)
    }

    /// The partition of some nodes has begun or ended: their connections fall silent, or carry on.
    pub(super) fn nodes_part_or_rejoin(&mut self, now: SimTime, fault: &ActiveFault, calendar: &mut Calendar) {
        for slot in 0..self.connections.slots() {
            let node = match self.connections.at(slot).owner {
                Owner::Kubelet(node) => node,
                Owner::Workload(process) => self.clients.processes[process as usize].node,
                _ => continue,
            };
            if fault.nodes.contains_key(&node) {
                self.connections.at_mut(slot).origin = self.origin_of(node);
                self.path_returns(now, slot, calendar);
            }
        }
        self.silence_broken(now, fault.cause, calendar);
        self.dials_hear(now, calendar);
        fault.nodes.keys().for_each(|node| self.traffic_follows_node(now, *node));
    }

    /// The latest partition of nodes that is in force.
    pub(crate) fn partition_of_nodes(&self) -> Option<&ActiveFault> {
        self.faults.active().rfind(|fault| fault.isolates_nodes())
    }
}

/// A link with one more fault on it.
pub(crate) fn impaired(link: PodLink, fault: &ActiveFault) -> PodLink {
    match fault.effect {
        Effect::Delay(by) => link.slower(by),
        Effect::Loss(share) => link.losing(share),
        Effect::Partition => link.losing(1.0),
        _ => link,
    }
}
