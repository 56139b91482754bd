//! A NodeClaim, which is a request for one node. It lists the launch options that suit its pods. A launch option is a
//! combination of instance type, capacity type and zone.
//!
//! Source: `kubernetes-sigs/karpenter pkg/controllers/disruption/consolidation.go` and `multinodeconsolidation.go`;
//! `aws/karpenter-provider-aws pkg/providers/instance/instance.go`.
//!
//! Left out: reserved capacity, and EC2's preference for Spot pools with more spare capacity over cheaper pools.

use crate::engine::node_autoscaling::karpenter::node_pool::{LaunchOption, NodePool};
use crate::engine::node_autoscaling::karpenter::option_set::OptionSet;
use crate::ids::NodeId;
use crate::parameters::KarpenterParameters;
use sim_kernel::{RunKey, StreamId};

const ON_DEMAND_ZONE_ORDER_STREAM: StreamId = StreamId::new("karpenter/zone");
const SPOT_ZONE_ORDER_STREAM: StreamId = StreamId::new("karpenter/spot-zone");

/// A node to launch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NodeClaim {
    /// The index of the NodePool.
    pub(super) pool: usize,
    /// The launch options that fit the pods.
    pub(super) options: OptionSet,
    /// The `minValues` of each NodePool requirement. The `BestEffort` policy may have lowered these numbers.
    pub(super) min_values: Vec<u32>,
}

/// Identifies the launch of a NodeClaim, so that each launch has its own random draws.
#[derive(Clone, Copy, Debug)]
pub(super) enum LaunchId {
    /// The `nth` NodeClaim of a provisioning run.
    Provisioning { run: u64, nth: u64 },
    /// The `nth` replacement of a disruption whose first node is `old`.
    Replacement { old: NodeId, nth: u64 },
    /// A node of a static NodePool, launched when the run has had `node_count` nodes.
    StaticPool { node_count: u64 },
    /// A node of the initial state, added after `node_count` others.
    Initial { node_count: u64 },
}

impl LaunchId {
    /// Returns the entity that keys the draws. The top 16 bits tell the variants apart.
    pub(super) fn entity(self) -> u64 {
        match self {
            LaunchId::Provisioning { run, nth } => run << 16 | nth,
            LaunchId::Replacement { old, nth } => 1 << 48 | nth << 32 | u64::from(old.0),
            LaunchId::StaticPool { node_count } => 2 << 48 | node_count,
            LaunchId::Initial { node_count } => 3 << 48 | node_count,
        }
    }
}

/// A node that consolidation would replace.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReplacedNode {
    pub(super) usd_per_hour: f64,
    pub(super) is_spot: bool,
    /// Whether keeping this node is an alternative to launching the replacement. This is the case if several nodes are
    /// replaced and the replacement may have this node's instance type.
    pub(super) may_match_replacement_type: bool,
}

impl NodeClaim {
    /// Returns a NodeClaim that allows `options`, which are those of the NodePool at index `pool`.
    pub(super) fn new(pools: &[NodePool], pool: usize, options: OptionSet) -> Self {
        let min_values = pools[pool].min_values.iter().map(|requirement| requirement.min).collect();
        NodeClaim { pool, options, min_values }
    }

    /// Returns the NodeClaim's launch options, cheapest first.
    pub(super) fn options<'a>(&self, pool: &'a NodePool) -> impl Iterator<Item = &'a LaunchOption> {
        self.options.ones().map(|option| &pool.launch_options[option])
    }

    /// Returns whether the NodeClaim allows any of `options`.
    pub(super) fn allows_any(&self, options: &[usize]) -> bool {
        options.iter().any(|option| self.options.contains(*option))
    }

    /// Keeps only the launch options that are `preferred`. Keeps all options if none is preferred.
    fn prefer_options(&mut self, preferred: &OptionSet) {
        if !self.options.is_disjoint(preferred) {
            self.options.intersect_with(preferred);
        }
    }

    /// Keeps the launch options of the `limit` cheapest instance types, and returns the number of instance types that
    /// remain.
    fn truncate_instance_types(&mut self, pool: &NodePool, limit: usize) -> usize {
        let (mut kept, mut types) = (pool.no_options(), 0);
        for option in self.options.ones() {
            if types == limit {
                break;
            }
            if !kept.contains(option) {
                let instance_type = pool.launch_options[option].instance_type_id as usize;
                kept.extend(pool.options_by_instance_type[instance_type].iter().copied());
                types += 1;
            }
        }
        self.options.intersect_with(&kept);
        types
    }

    /// Returns whether at least one launch option remains and the remaining options satisfy `minValues`.
    fn is_satisfiable(&self, pool: &NodePool) -> bool {
        let mut requirements = pool.min_values.iter().zip(&self.min_values);
        !self.options.is_clear()
            && requirements.all(|(values, &min)| {
                values.options_with_distinct_values(self.options.ones(), min).len() == min as usize
            })
    }

    /// Keeps only the launch options that cost less than the `replaced` nodes together (upstream:
    /// `computeConsolidation`). Returns `None` if too few options remain.
    ///
    /// Spot options are preferred if there are any. A Spot option replaces Spot nodes only if Spot-to-Spot
    /// consolidation is enabled. A single Spot node is replaced only if many cheaper instance types are available.
    /// Without that rule, repeated consolidation would end on the cheapest type, which may have little spare capacity.
    pub(super) fn restrict_to_cheaper_than(
        mut self,
        pool: &NodePool,
        replaced: &[ReplacedNode],
        parameters: &KarpenterParameters,
    ) -> Option<Self> {
        let is_spot_to_spot = replaced.iter().all(|node| node.is_spot) && !self.options.is_disjoint(&pool.spot_options);
        if is_spot_to_spot && !parameters.spot_to_spot {
            return None;
        }
        // If the replacement may have the instance type of a replaced node, Karpenter could keep that node instead. The
        // replacement must therefore also be cheaper than that node (upstream: `filterOutSameInstanceType`).
        let could_stay = replaced.iter().filter(|node| node.may_match_replacement_type);
        let total = replaced.iter().map(|node| node.usd_per_hour).sum();
        let price = could_stay.map(|node| node.usd_per_hour).fold(total, f64::min);
        self.prefer_options(&pool.spot_options);
        self.options.remove_range(pool.launch_options.partition_point(|option| option.usd_per_hour < price)..);
        if is_spot_to_spot && replaced.len() == 1 {
            let flexibility = parameters.spot_flexibility as usize;
            if self.options.count_ones(..) < flexibility
                || self.clone().truncate_instance_types(pool, flexibility) < flexibility
            {
                return None;
            }
            // Keep only the cheapest instance types. If EC2 launched a more expensive type, the new node would be
            // consolidated again. Keep more types if `minValues` requires them.
            let mut candidates = (flexibility..=self.options.count_ones(..)).map(|types| {
                let mut truncated = self.clone();
                truncated.truncate_instance_types(pool, types);
                truncated
            });
            return candidates.find(|claim| claim.is_satisfiable(pool));
        }
        self.is_satisfiable(pool).then_some(self)
    }

    /// Returns the indices of the launch options for the `CreateFleet` request, in the order in which EC2 tries them.
    /// All options have the same capacity type. The list is empty if too few options are available for `minValues`.
    ///
    /// EC2 does not balance launches across zones. An On-Demand price is the same in all zones, so the zones are tried
    /// in a new random order for each `launch`. Spot prices differ between zones, so the same zone stays the cheapest:
    /// for Spot, one random order is used for the whole run.
    pub(super) fn create_fleet_options(
        mut self,
        pool: &NodePool,
        available: &OptionSet,
        max_types: usize,
        key: RunKey,
        launch: LaunchId,
    ) -> Vec<usize> {
        self.options.intersect_with(available);
        if self.min_values.is_empty() {
            self.prefer_options(&pool.ordinary_options);
        }
        // `SpotOfferingFilter`: Spot must not cost more than the cheapest On-Demand option.
        if let Some(on_demand) = self.options.difference(&pool.spot_options).next() {
            let price = pool.launch_options[on_demand].usd_per_hour;
            let mut too_expensive = pool.spot_options.clone();
            too_expensive.remove_range(..pool.launch_options.partition_point(|option| option.usd_per_hour <= price));
            self.options.difference_with(&too_expensive);
        }
        self.truncate_instance_types(pool, max_types);
        if !self.is_satisfiable(pool) {
            return Vec::new();
        }
        self.prefer_options(&pool.spot_options);
        let mut request: Vec<usize> = self.options.ones().collect();
        let options = &pool.launch_options;
        let is_spot = options[request[0]].is_spot;
        let (stream, entity) =
            if is_spot { (SPOT_ZONE_ORDER_STREAM, 0) } else { (ON_DEMAND_ZONE_ORDER_STREAM, launch.entity()) };
        let zone_ranks: Vec<u64> =
            (0..pool.options_by_zone.len() as u64).map(|zone| key.draw(stream, entity, zone).next_u64()).collect();
        for zones in request.chunk_by_mut(|a, b| options[*a].offering == options[*b].offering) {
            zones.sort_by_key(|option| zone_ranks[options[*option].zone.index()]);
        }
        request
    }
}
