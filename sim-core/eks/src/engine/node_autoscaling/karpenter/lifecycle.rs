//! The lifecycle timers of Karpenter's nodes: expiration, registration and EC2 status checks.

use crate::engine::cluster::ClusterState;
use crate::engine::cluster::node::Instance;
use crate::engine::ec2::state::Ec2;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::ids::{GroupId, NodeId};
use crate::model::Model;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const NODE_AGE_STREAM: StreamId = StreamId::new("karpenter/age");
const STATUS_CHECK_FAILURE_STREAM: StreamId = StreamId::new("karpenter/status-check");

impl Karpenter {
    /// Sets the expiration times of the nodes that exist at the start of the run. The first of these nodes was launched
    /// `fleet_age` before the run, and the others within `fleet_spread` after it. If `fleet_age` exceeds `expireAfter`,
    /// each node is assumed to have been replaced whenever it expired.
    pub(super) fn set_initial_expirations(&mut self, view: ClusterView<'_>, key: RunKey) {
        let parameters = &view.model.parameters.karpenter;
        let (age, spread) = (parameters.fleet_age.as_nanos(), parameters.fleet_spread);
        let expiration_of = |id: NodeId, lifetime: SimDuration| {
            let remaining = SimDuration::from_nanos(lifetime.as_nanos() - age % lifetime.as_nanos());
            // Each generation of nodes has launch times of its own.
            let mut draw = key.draw(NODE_AGE_STREAM, u64::from(id.0), age / lifetime.as_nanos());
            SimTime::ZERO + remaining + spread.scaled(draw.uniform())
        };
        for (id, node) in view.node_pool_nodes() {
            if let Some(pool) = view.node_pool(node.group) {
                self.set_expiration(id, expiration_of(id, pool.expire_after));
            }
        }
    }

    /// Draws the time when the EC2 status checks of a stopped instance fail.
    pub(crate) fn on_instance_stopped(&mut self, view: ClusterView<'_>, key: RunKey, now: SimTime, node: NodeId) {
        let generation = view.cluster.nodes[node.index()].generation();
        let distribution = &view.model.parameters.karpenter.status_check_failure;
        let time =
            distribution.duration(&mut key.draw(STATUS_CHECK_FAILURE_STREAM, u64::from(node.0), u64::from(generation)));
        self.record_impaired_instance(node, generation, now + time);
    }

    /// Returns the launched nodes that did not register in time. Stops tracking the nodes that have registered or were
    /// terminated.
    pub(super) fn find_registration_timeouts(&mut self, view: ClusterView<'_>, now: SimTime) -> Vec<NodeId> {
        let timeout = view.model.parameters.karpenter.registration_timeout;
        self.launched.retain(|(_, node)| {
            let node = &view.cluster.nodes[node.index()];
            node.ready().is_none() && node.instance() != Instance::Terminated
        });
        self.launched.iter().filter(|(at, _)| now >= *at + timeout).map(|(_, node)| *node).collect()
    }

    /// Sets a NodePool's kubelet version to the version in the latest AMI, once the NodePool has no drifted nodes left.
    pub(super) fn update_kubelet_versions(&self, model: &Model, cluster: &ClusterState, ec2: &mut Ec2) {
        let (minor, _) = self.newest_ami;
        for group in (0..ec2.node_groups().len() as u16).map(GroupId) {
            let mut drifted = self.drifted.iter();
            if model.cluster.node_groups[group.index()].pool.is_some()
                && !drifted.any(|node| cluster.nodes[node.index()].group == group)
            {
                ec2.set_kubelet_version(group, minor);
            }
        }
    }
}
