//! Fargate's micro-VMs at the start of a run, and the pods that they run.

use crate::engine::cluster::initial_state::InitialState;
use crate::engine::cluster::node::{Launch, Node};
use crate::engine::cluster::pod::Pod;
use crate::ids::{GroupId, NodeId, PodId, WorkloadId};
use crate::plan::{Plan, ZoneId};
use sim_kernel::Draw;

impl InitialState {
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
        let (profile, size) = (self.fargate.launcher.profile_of(workload)?, self.fargate.launcher.size_of(workload)?);
        let group = plan.cluster.node_groups.len() + profile;
        let has_capacity = |zone| can_join(group, zone) && self.has_address_for_initial_node(plan, group, zone);
        let zone = self.fargate.launcher.draw_zone(profile, draw, has_capacity)?;
        if !self.fargate.launcher.has_quota(size) {
            return None;
        }
        self.reserve_address_for_initial_node(plan, group, zone);
        let launch = Launch { group: GroupId(group as u16), offering: plan.cluster.first_offering(group), zone };
        let node = self.cluster.add_node(Node::running(launch));
        self.fargate.launcher.record_launch(node, pod, workload, (profile, zone));
        self.scheduler.cache_mut().add_micro_vm(zone, launch.offering, size);
        self.controllers.on_node_added(zone);
        self.scheduler.cache_mut().set_has_node_object(node, true);
        self.controllers.record_ready_condition(node, self.cluster.nodes[node.index()].ready());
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
