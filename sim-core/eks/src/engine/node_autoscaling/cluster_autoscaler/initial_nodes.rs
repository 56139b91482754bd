//! Builds the initial cluster state: adds the nodes that the Cluster Autoscaler would have launched before the run.

use crate::engine::cluster::initial_state::{CanJoinFn, InitialState};
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_autoscaler::node_groups::is_autoscaled;
use crate::engine::node_autoscaling::cluster_autoscaler::scale_up::{
    GroupIncrease, ScaleUpDecision, choose_scale_up, is_expendable,
};
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, EquivalentPods};
use crate::model::Model;
use crate::plan::NodeGroup;
use sim_kernel::{RunKey, StreamId};

const INITIAL_SCAN_STREAM: StreamId = StreamId::new("cluster-autoscaler/initial-scan");

/// The maximum number of scans that try to find a node group for the pending pods. A later scan can succeed because
/// each scan may copy a different node as a group's template.
const MAX_INITIAL_SCANS: usize = 20;

impl InitialState {
    /// Performs one scale-up for the `pending` pods, if the cluster has a Cluster Autoscaler. Returns whether any node
    /// was added.
    pub(crate) fn add_cluster_autoscaler_nodes(
        &mut self,
        model: &Model,
        key: RunKey,
        mut pending: Vec<EquivalentPods>,
        can_join: &impl CanJoinFn,
    ) -> bool {
        if Scaler::ClusterAutoscaler.config(model).is_none() {
            return false;
        }
        let mut autoscaler = ClusterAutoscaler::new(self.ec2.node_groups().len());
        let mut draw = key.draw(INITIAL_SCAN_STREAM, 0, u64::from(self.cluster.node_count()));
        // Skip a group whose nodes cannot launch or cannot join the cluster, because a real autoscaler would have put
        // it in backoff.
        let can_grow = |(index, group): (usize, &NodeGroup)| {
            group.zones.iter().all(|zone| can_join(index, *zone))
                && group.zones.iter().any(|zone| self.has_address_for_initial_node(model, index, *zone))
        };
        let can_grow: Vec<bool> = model.cluster.node_groups.iter().enumerate().map(can_grow).collect();
        let mut snapshot =
            ClusterSnapshot::new(model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
        pending.retain(|pods| !is_expendable(snapshot.view(), pods.key.workload));
        let scale_up = (0..MAX_INITIAL_SCANS).find_map(|_| {
            let mut templates = autoscaler.choose_template_nodes(snapshot.view(), &mut draw);
            templates.retain(|template| {
                let group = template.group.index();
                is_autoscaled(snapshot.view(), group) && can_grow[group]
            });
            match choose_scale_up(&mut snapshot, &templates, &pending, &mut draw) {
                ScaleUpDecision::Expand { increases, .. } => Some(increases),
                _ => None,
            }
        });
        for &GroupIncrease { group, added } in scale_up.iter().flatten() {
            self.ec2.set_desired_size(group, self.ec2.node_groups()[group.index()].desired_size() + added);
            self.fill_initial_node_group(model, group, can_join);
            // The autoscaler cancels its request for the nodes that got no IP address.
            self.ec2.set_desired_size(group, self.ec2.node_groups()[group.index()].instance_count());
        }
        scale_up.is_some()
    }
}
