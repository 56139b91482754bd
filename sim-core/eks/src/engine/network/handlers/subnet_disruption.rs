//! Subnets that network ACLs cut off, as in the AWS FIS action `aws:network:disrupt-connectivity`.
//!
//! ```text
//! begins: connections across the subnet's boundary hang -> kubelets redial -> NotReady, unless an EKS network
//!         interface is in their subnet; pods and databases in the subnet do not serve
//! launch: the instance boots -> its bootstrap waits for the EC2 API -> it joins after the fault, or gives up
//! ends:   TCP retransmits, and the connections that are still open resume
//! ```
//!
//! EC2 status checks do not cross a network ACL, so Auto Scaling keeps all instances.
//!
//! # Effects of a subnet disruption
//!
//! With `scope = "all"`:
//!
//! - Nodes: they become NotReady, unless they use the private endpoint and share the subnet with an EKS network
//!   interface. Auto Scaling keeps them.
//! - Pods: they count as not serving, with either scope. On a Ready node, they stay in their Services and are not
//!   replaced.
//! - New instances: the launch succeeds. nodeadm waits `bootstrap_timeout` (10 min) for the EC2 API, and then the
//!   instance never joins. Auto Scaling keeps it, and Karpenter deletes it after 15 min.
//! - Databases and caches: with either scope, ElastiCache fails over, and the others stay unreachable unless you add
//!   `dependency.failover`.
//! - NAT gateways, load balancer nodes, EKS network interfaces and interface VPC endpoints: only their own subnet
//!   reaches them. EKS takes such an interface out of DNS, as it does a lost one.
//!
//! ekssim assumes that databases and VPC endpoints are in each zone's first private subnet, and that load balancers are
//! in its public subnet if the VPC has any. If EKS may put a network interface into the nodes' subnet, it does. The
//! zones of the API servers vary by replication, so the nodes can stay Ready in some runs only. A kubelet whose
//! connection crosses the cut can be NotReady for some seconds while it reconnects, even in another zone.

use crate::cause::Cause;
use crate::engine::event::Calendar;
use crate::engine::world::World;
use crate::ids::{NodeId, PodId};
use crate::objects::SubnetDisruption;
use sim_kernel::SimTime;

impl World {
    /// Replaces the network ACLs of the subnets that the fault with the index `step` targets.
    pub(crate) fn start_subnet_disruption(
        &mut self,
        now: SimTime,
        step: u32,
        disruption: &SubnetDisruption,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let nodes = (0..self.cluster.node_count()).map(NodeId);
        let connected: Vec<NodeId> = nodes.filter(|node| self.node_network().acl_of(*node).is_none()).collect();
        self.vpc.add_acl(&self.model.cluster, step, disruption, cause);
        self.network.vpc_change_cause = cause;
        for node in connected {
            if self.node_network().acl_of(node).is_some() && self.cluster.nodes[node.index()].is_running() {
                self.cluster.nodes[node.index()].story = cause;
            }
        }
        self.sync_api_server_enis(now, cause, calendar);
        self.mark_connections_on_failed_paths(now, cause, calendar);
        self.on_network_acls_changed(now);
    }

    /// Restores the network ACLs that the fault with the index `step` replaced.
    pub(crate) fn end_subnet_disruption(&mut self, now: SimTime, step: u32, cause: Cause, calendar: &mut Calendar) {
        self.vpc.remove_acl(step);
        self.sync_api_server_enis(now, cause, calendar);
        for slot in 0..self.connections.slots() {
            self.resume_connection_if_path_is_up(now, slot, calendar);
        }
        self.resume_hanging_dials(now, calendar);
        self.update_exec_streams(now, cause, calendar);
        self.on_network_acls_changed(now);
    }

    fn on_network_acls_changed(&mut self, now: SimTime) {
        // An empty update makes `update_pod` evaluate again whether each pod serves.
        for pod in (0..self.cluster.pods.len() as u32).map(PodId) {
            self.update_pod(now, pod, |_| {});
        }
        self.sync_network_acls_to_traffic(now);
    }
}
