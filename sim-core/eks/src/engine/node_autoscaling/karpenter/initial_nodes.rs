//! Builds the initial cluster state: adds the nodes that Karpenter would have launched before the run.
//!
//! Karpenter puts all pods of one batch on as few nodes as it can, even if the last of them doubles a node's size. The
//! pods of a running cluster came in many batches, so those that would take a much larger node are taken to have come
//! later.

use crate::engine::cluster::initial_state::{CanJoinFn, InitialState};
use crate::engine::cluster::node::Launch;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::node_claim::{LaunchId, NodeClaim};
use crate::engine::node_autoscaling::karpenter::node_pool::NodePool;
use crate::engine::node_autoscaling::karpenter::node_pools::NodePools;
use crate::engine::node_autoscaling::karpenter::option_set::{OptionSet, set_of};
use crate::engine::node_autoscaling::karpenter::provisioning::ProvisioningPlan;
use crate::engine::node_autoscaling::karpenter::scheduling::{PodGroupAssignment, PodSource};
use crate::engine::node_autoscaling::karpenter::startup_taints;
use crate::engine::node_autoscaling::karpenter::state::Karpenter;
use crate::engine::node_autoscaling::simulation::{ClusterSnapshot, EquivalentPods};
use crate::ids::GroupId;
use crate::model::Model;
use sim_kernel::StreamId;

const INITIAL_TOPOLOGY_DOMAIN_STREAM: StreamId = StreamId::new("karpenter/initial-topology-domain");
/// A smaller node costs at most this fraction of the most expensive one so far.
const SMALLER_NODE_PRICE: f64 = 0.8;
/// The number of times that planning is repeated with smaller nodes.
const SMALLER_SIZES: usize = 2;
/// The fraction of one batch's price below which several batches replace it. The value is an assumption.
const BATCHED_PRICE_MAX: f64 = 0.9;

/// The prices of a plan's new nodes, in US dollars per hour.
struct PlanPrices {
    /// The price of each NodePool's most expensive new node.
    highest_by_pool: Vec<Option<f64>>,
    total: f64,
}

impl InitialState {
    /// Loads the NodePools from the model, and adds nodes until each static NodePool has its `replicas`.
    pub(crate) fn load_node_pools(&mut self, model: &Model, can_join: &impl CanJoinFn) {
        self.karpenter.pools = NodePools::of(self.cluster_view(model));
        let groups: Vec<GroupId> = self.karpenter.pools.iter().map(|pool| pool.group).collect();
        for group in groups {
            for _ in self.ec2.node_groups()[group.index()].instance_count()..model.static_pool_size(group).unwrap_or(0)
            {
                self.add_node_for_claim(model, self.karpenter.claim_for_static_pool(group), can_join);
            }
        }
    }

    /// Runs provisioning once for the `pending` pods, and adds the resulting nodes. Returns whether any node was added.
    pub(crate) fn add_karpenter_nodes(
        &mut self,
        model: &Model,
        pending: Vec<EquivalentPods>,
        can_join: &impl CanJoinFn,
    ) -> bool {
        let nodes = self.cluster.node_count();
        for claim in self.plan_karpenter_nodes(model, pending, can_join).map_or(Vec::new(), |plan| plan.claims) {
            self.add_node_for_claim(model, claim, can_join);
        }
        self.cluster.node_count() > nodes
    }

    /// Adds the nodes that the capacity buffers need.
    pub(crate) fn add_initial_buffer_nodes(&mut self, model: &Model, can_join: &impl CanJoinFn) {
        let view = ClusterView::new(model, &self.cluster, &self.scheduler, &self.ec2, &self.node_autoscaler);
        self.karpenter.resize_capacity_buffers(view, &self.fargate);
        if self.karpenter.buffers.is_empty() {
            return;
        }
        // One provisioning run may not be enough. While Karpenter plans, each NodeClaim counts toward the NodePool's
        // limits with its largest instance type, so the limits can seem reached before they are.
        for _ in 0..self.karpenter.buffers.iter().sum::<u32>() {
            if !self.add_karpenter_nodes(model, Vec::new(), can_join) {
                break;
            }
        }
        self.karpenter.spare_on =
            self.plan_karpenter_nodes(model, Vec::new(), can_join).map_or(Vec::new(), |plan| plan.buffer_nodes());
    }

    /// Plans the nodes for one batch, and again with smaller nodes. Smaller nodes win if they are clearly cheaper and
    /// leave each NodePool the same number of pods. Returns `None` if there is no NodePool.
    fn plan_karpenter_nodes(
        &mut self,
        model: &Model,
        pending: Vec<EquivalentPods>,
        can_join: &impl CanJoinFn,
    ) -> Option<ProvisioningPlan> {
        if self.karpenter.pools.is_empty() {
            return None;
        }
        let mut usable: Vec<_> =
            self.karpenter.pools.iter().map(|pool| self.usable_options(model, pool, can_join)).collect();
        let mut plan_with = |usable: &[OptionSet]| {
            let pods = pending.iter().map(|pods| PodGroupAssignment::new(PodSource::Pending, *pods)).collect();
            let draw = self.karpenter.key.draw(INITIAL_TOPOLOGY_DOMAIN_STREAM, 0, u64::from(self.cluster.node_count()));
            let usable_in = |pool: &NodePool| usable[self.karpenter.pools.index_of(pool.group)].clone();
            let mut snapshot =
                ClusterSnapshot::new(model, &self.cluster, &mut self.scheduler, &self.ec2, &self.node_autoscaler);
            self.karpenter.plan_nodes_for(&mut snapshot, pods, draw, &usable_in)
        };
        let mut best = plan_with(&usable);
        if best.claims.is_empty() {
            return Some(best);
        }
        let mut prices = self.karpenter.prices_of(&best);
        let mut price_to_beat = prices.total * BATCHED_PRICE_MAX;
        for _ in 0..SMALLER_SIZES {
            keep_smaller_options(&mut usable, &self.karpenter.pools, &prices);
            let plan = plan_with(&usable);
            if plan.pods_by_pool(usable.len()) != best.pods_by_pool(usable.len()) {
                break;
            }
            prices = self.karpenter.prices_of(&plan);
            if prices.total < price_to_beat {
                best = plan;
                price_to_beat = prices.total;
            }
        }
        Some(best)
    }

    fn add_node_for_claim(&mut self, model: &Model, claim: NodeClaim, can_join: &impl CanJoinFn) {
        let (pool, max_types) = (&self.karpenter.pools[claim.pool], model.parameters.karpenter.types_per_call as usize);
        let id = LaunchId::Initial { node_count: u64::from(self.cluster.node_count()) };
        let usable = self.usable_options(model, pool, can_join);
        if let Some(option) = claim.create_fleet_options(pool, &usable, max_types, self.karpenter.key, id).first() {
            let option = &pool.launch_options[*option];
            let launch = Launch { group: pool.group, offering: option.offering, zone: option.zone };
            if let Some(node) = self.add_initial_node(model, launch, None, can_join) {
                startup_taints::add_to_node(model, &mut self.cluster, &mut self.scheduler, node);
                startup_taints::remove_if_daemons_ready(model, &mut self.cluster, &mut self.scheduler, node);
            }
        }
    }

    /// Returns the launch options of a NodePool whose nodes get an IP address and can join the cluster.
    fn usable_options(&self, model: &Model, pool: &NodePool, can_join: &impl CanJoinFn) -> OptionSet {
        let (group, mut options) = (pool.group.index(), pool.no_options());
        for &zone in &model.cluster.node_groups[group].zones {
            if can_join(group, zone) && self.has_address_for_initial_node(model, group, zone) {
                options.union_with(&pool.options_by_zone[zone.index()]);
            }
        }
        options
    }
}

impl Karpenter {
    fn prices_of(&self, plan: &ProvisioningPlan) -> PlanPrices {
        let mut highest = vec![None; self.pools.len()];
        let mut total = 0.0;
        for claim in &plan.claims {
            let price = claim.options(&self.pools[claim.pool]).next().map_or(0.0, |option| option.usd_per_hour);
            highest[claim.pool] = Some(price.max(highest[claim.pool].unwrap_or(0.0)));
            total += price;
        }
        PlanPrices { highest_by_pool: highest, total }
    }
}

/// Narrows each NodePool's `usable` options to those that are clearly cheaper than its most expensive planned node. A
/// NodePool without such options keeps all.
fn keep_smaller_options(usable: &mut [OptionSet], pools: &[NodePool], prices: &PlanPrices) {
    for ((options, pool), highest) in usable.iter_mut().zip(pools).zip(&prices.highest_by_pool) {
        let limit = highest.map_or(f64::INFINITY, |price| SMALLER_NODE_PRICE * price);
        let smaller = set_of(&pool.launch_options, |option| option.usd_per_hour <= limit);
        if !options.is_disjoint(&smaller) {
            options.intersect_with(&smaller);
        }
    }
}
