//! Latency, packet loss and partitions of single pods and nodes.
//!
//! ```text
//! fault on a pod  -> application requests, health checks, DNS queries, webhook calls; probes, except in a partition
//! fault on a node -> the same traffic of all its pods, but no probes; a partition also stalls API calls -> NotReady
//! ```

use crate::engine::clients::connections::ConnectionOwner;
use crate::engine::event::Calendar;
use crate::engine::faults::state::ActiveFault;
use crate::engine::world::World;
use sim_kernel::SimTime;

impl World {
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
                self.connections.at_mut(slot).origin = self.node_network().origin_of(node);
                self.resume_connection_if_path_is_up(now, slot, calendar);
            }
        }
        self.mark_connections_on_failed_paths(now, fault.cause, calendar);
        self.resume_hanging_dials(now, calendar);
        for &node in fault.nodes.keys() {
            self.sync_node_to_traffic(now, node);
        }
    }
}
