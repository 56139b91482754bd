//! Fargate's micro-VMs and pods in the cluster state.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::{Launch, Node};
use crate::engine::cluster::pod::Pod;
use crate::engine::controllers::daemon_set::DaemonSet;
use crate::engine::network::vpc_cni::AddressPool;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::plan::{Plan, ZoneId};
use sim_kernel::{Draw, SimTime};

impl ClusterState {
    /// Returns whether a node is a Fargate micro-VM. A micro-VM's `GroupId` identifies its Fargate profile, and
    /// profiles are numbered after the last node group.
    #[inline]
    pub(crate) fn is_micro_vm(&self, node: NodeId) -> bool {
        self.nodes[node.index()].group.index() >= self.node_groups.len()
    }

    /// Adds the micro-VM for a pod.
    pub(super) fn add_micro_vm(&mut self, node: Node, pod: PodId, workload: WorkloadId) -> NodeId {
        let profile = node.group.index() - self.node_groups.len();
        let id = NodeId(self.node_count());
        let size = self.fargate.size_of(workload).expect("a launched pod has a Fargate size");
        self.fargate.record_launch(id, pod, workload, (profile, node.zone));
        self.placement.add_micro_vm(node.zone, node.offering, size);
        self.daemon_sets.iter_mut().for_each(DaemonSet::add_node);
        self.node_lifecycle.add(node.zone);
        self.nodes.push(node);
        self.ip_address_pools.push(AddressPool::new(SimTime::ZERO));
        id
    }

    /// Adds a micro-VM that is already running a pod when the simulation starts. Returns `None` if Fargate could not
    /// have launched the micro-VM, for example for lack of quota or IP addresses.
    pub(crate) fn add_initial_micro_vm(
        &mut self,
        plan: &Plan,
        pod: PodId,
        workload: WorkloadId,
        draw: &mut Draw,
        can_join: &impl Fn(usize, ZoneId) -> bool,
    ) -> Option<NodeId> {
        let (profile, size) = (self.fargate.profile_of(workload)?, self.fargate.size_of(workload)?);
        let group = plan.cluster.node_groups.len() + profile;
        let has_capacity = |zone| can_join(group, zone) && self.has_address_for_initial_node(plan, group, zone);
        let zone = self.fargate.draw_zone(profile, draw, has_capacity)?;
        if !self.fargate.has_quota(size) {
            return None;
        }
        self.reserve_address_for_initial_node(plan, group, zone);
        let launch = Launch { group: GroupId(group as u16), offering: plan.cluster.first_offering(group), zone };
        let node = self.add_micro_vm(Node::running(launch), pod, workload);
        self.placement.set_has_node_object(node, true);
        self.node_lifecycle.record_ready_condition(node, self.nodes[node.index()].ready());
        Some(node)
    }
}

impl Pod {
    /// Returns whether the pod was assigned to a Fargate profile.
    #[inline]
    pub(crate) fn has_fargate_profile(&self) -> bool {
        self.fargate_profile.is_some()
    }
}
