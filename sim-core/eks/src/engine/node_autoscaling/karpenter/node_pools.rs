//! All NodePools of a cluster, with the launch options that suit each kind of pod.
//!
//! None of this changes during a run, so all runs of a cluster share it.

use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::karpenter::node_pool::NodePool;
use crate::engine::node_autoscaling::karpenter::option_set::OptionSet;
use crate::engine::scheduler::framework::{NewNodesId, NodeRequirements, Placement};
use crate::ids::{GroupId, OfferingId};
use sim_kernel::CompactSort;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

/// The NodePools, in the order in which Karpenter tries them: by descending weight, then by descending name
/// (`OrderByWeight`). It dereferences to that list.
#[derive(Debug, Default)]
pub(super) struct NodePools {
    list: Vec<NodePool>,
    /// The nodes from which the NodePools were built.
    source: Option<NewNodesId>,
    /// The index in `list` of each node group that is a NodePool.
    indices: Vec<Option<usize>>,
    /// The price in US dollars per hour, indexed by offering.
    prices: Vec<f64>,
    /// The domains in which pending pods can get a new node, indexed by topology key and then by domain.
    topology_domains: Vec<Vec<bool>>,
    has_prefer_no_schedule_taint: bool,
    /// Indexed by [`NodeRequirements::index`], and computed on first use.
    matches: Vec<OnceLock<PoolMatches>>,
}

/// The NodePools whose labels and taints suit one set of [`NodeRequirements`]. Static NodePools are left out.
#[derive(Debug)]
pub(super) struct PoolMatches {
    /// The index of each NodePool that has suitable launch options, in ascending order, with those options.
    pub(super) options: Vec<(usize, OptionSet)>,
    /// The domains of the NodePools whose taints are tolerated, indexed by topology key and then by domain.
    pub(super) tolerated_domains: Vec<Vec<bool>>,
}

impl PoolMatches {
    /// Returns the suitable launch options of a NodePool, or `None` if it has none.
    pub(super) fn options_of(&self, pool: usize) -> Option<&OptionSet> {
        let position = self.options.binary_search_by_key(&pool, |(index, _)| *index).ok()?;
        Some(&self.options[position].1)
    }
}

impl NodePools {
    /// Returns the NodePools of a cluster. They are built only if no related model has the same new nodes.
    pub(super) fn of(view: ClusterView<'_>) -> Arc<NodePools> {
        let source = Some(view.scheduler.cache().new_nodes_id());
        view.model.memo.get_or_compute(|known: &NodePools| known.source == source, |_| NodePools::new(view))
    }

    fn new(view: ClusterView<'_>) -> NodePools {
        let (model, placement) = (view.model, view.scheduler.cache());
        let prices: Vec<f64> = model.cluster.offerings().map(|(_, offering)| model.price_of(offering)).collect();
        let groups = (0..).map(GroupId).zip(&model.cluster.node_groups);
        let mut order: Vec<_> =
            groups.filter_map(|(id, group)| Some(((group.pool.as_ref()?.weight, &group.name), id))).collect();
        order.compact_sort_by(|a, b| b.0.cmp(&a.0));
        let list: Vec<NodePool> = order.into_iter().map(|(_, group)| NodePool::new(view, group, &prices)).collect();
        let mut indices = vec![None; model.cluster.node_groups.len()];
        for (index, pool) in list.iter().enumerate() {
            indices[pool.group.index()] = Some(index);
        }
        let dynamic = || list.iter().filter(|pool| !pool.is_static);
        NodePools {
            source: Some(placement.new_nodes_id()),
            indices,
            prices,
            topology_domains: domains_of(placement, dynamic()),
            has_prefer_no_schedule_taint: dynamic().any(|pool| pool.has_prefer_no_schedule_taint),
            matches: (0..placement.node_requirements_count()).map(|_| OnceLock::new()).collect(),
            list,
        }
    }

    /// Returns the index of a NodePool.
    pub(super) fn index_of(&self, group: GroupId) -> usize {
        self.indices[group.index()].expect("the group is a NodePool")
    }

    /// Returns the price of an offering in US dollars per hour.
    pub(super) fn price_of(&self, offering: OfferingId) -> f64 {
        self.prices[offering.index()]
    }

    /// Returns the domains of a topology key in which some NodePool that is not static can launch a node.
    pub(super) fn topology_domains(&self, key: usize) -> &[bool] {
        &self.topology_domains[key]
    }

    /// Returns whether some NodePool that is not static has a `PreferNoSchedule` taint.
    pub(super) fn has_prefer_no_schedule_taint(&self) -> bool {
        self.has_prefer_no_schedule_taint
    }

    /// Returns the NodePools and launch options that suit a pod's requirements.
    pub(super) fn matching(&self, placement: &Placement, requirements: NodeRequirements) -> &PoolMatches {
        self.matches[requirements.index()].get_or_init(|| {
            let dynamic = || self.list.iter().enumerate().filter(|(_, pool)| !pool.is_static);
            let is_tolerated = |pool: &&NodePool| {
                let first = pool.launch_options.first();
                first.is_some_and(|option| placement.tolerates_new_node(requirements, &option.empty_node))
            };
            PoolMatches {
                options: dynamic()
                    .filter_map(|(index, pool)| Some((index, pool.options_meeting(placement, requirements)?)))
                    .collect(),
                tolerated_domains: domains_of(placement, dynamic().map(|(_, pool)| pool).filter(is_tolerated)),
            }
        })
    }
}

impl Deref for NodePools {
    type Target = [NodePool];

    fn deref(&self) -> &[NodePool] {
        &self.list
    }
}

/// Returns the union of the topology domains of some NodePools.
fn domains_of<'a>(placement: &Placement, pools: impl Iterator<Item = &'a NodePool>) -> Vec<Vec<bool>> {
    let mut union: Vec<Vec<bool>> = placement.domains_per_topology_key().map(|count| vec![false; count]).collect();
    for pool in pools {
        let pairs = union.iter_mut().flatten().zip(pool.topology_domains.iter().flatten());
        for (is_in_union, is_in_pool) in pairs {
            *is_in_union |= is_in_pool;
        }
    }
    union
}
