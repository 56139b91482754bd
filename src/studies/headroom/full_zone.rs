//! The growth at which the node group of one zone may be full, while the others are not.
//!
//! The Cluster Autoscaler puts pods without a zone spread into any group. Once they fill one, a pod whose spread requires
//! that zone stays Pending. That can be too rare for the runs to show, so arithmetic keeps the answer below it.

use super::cluster::GrowingCluster;
use super::confirmation::CHANCE_MARGIN;
use crate::studies::shared::limits::limit::{Basis, JUST_ABOVE, Kind, Limit, Usage};
use scenarios::audience::is_application;
use scenarios::growth::WorkloadGrowth;

/// Lowers the limits of zonal node groups. A `required` growth that only this margin breaks is not known to fail.
pub(super) fn keep_margin(cluster: &GrowingCluster, limits: &mut [Limit], [required, horizon]: [f64; 2]) {
    for limit in limits.iter_mut() {
        let (Kind::NodeGroup(group), Some(index)) = (limit.today.kind, limit.index) else { continue };
        let unused = nodes_left_in_other_zones(cluster, group);
        if unused == 0.0 {
            continue;
        }
        let usage_at = |growth: f64| {
            let usage = cluster.usage_at(growth).swap_remove(index);
            vec![Usage { is_exceeded: usage.needed > usage.capacity - unused, ..usage }]
        };
        let Some(full) = Limit::find_all(&usage_at, horizon * CHANCE_MARGIN)[0].breaks_at else { continue };
        let safe = (full / CHANCE_MARGIN).max(JUST_ABOVE);
        if limit.breaks_within(safe) {
            continue;
        }
        if safe <= required && !limit.breaks_within(required) {
            limit.today.basis = limit.today.basis.max(Basis::Assumed);
        }
        let all_full = full * limit.today.capacity / (limit.today.capacity - unused);
        (limit.harms_at, limit.breaks_at) = (limit.harms_at.or(Some(all_full)), Some(safe));
        "one zone can fill first, and its pods stay Pending".clone_into(&mut limit.today.effect);
    }
    Limit::sort(limits);
}

/// Returns the nodes that a pool may still lack when its first zone is full, if a workload needs that zone.
fn nodes_left_in_other_zones(cluster: &GrowingCluster, first: usize) -> f64 {
    let (model, growing) = (&cluster.model, &cluster.growing);
    let mut spare_by_zone = std::collections::BTreeMap::new();
    for (index, max) in cluster.data_plane.pool_of(first) {
        let group = &model.cluster.node_groups[index];
        let [zone] = group.zones[..] else { return 0.0 };
        *spare_by_zone.entry(zone.index()).or_insert(0.0) += f64::from(max.saturating_sub(group.desired));
    }
    let (mut has_spread, mut has_others) = (false, false);
    for (index, groups) in sim_eks::preflight::fitting_groups(model).iter().enumerate() {
        if groups.contains(&first) && is_application(model, index) && growing.kinds()[index] != WorkloadGrowth::Load {
            let is_spread = growing.grows_in_every_zone(model, index);
            (has_spread, has_others) = (has_spread || is_spread, has_others || !is_spread);
        }
    }
    if !has_spread || !has_others {
        return 0.0;
    }
    // Without balancing, each node is assumed to go to a random group. A group then lags by up to about twice the square
    // root of its new nodes.
    let is_balanced = model.objects.node_autoscaling.cluster_autoscaler.balance_similar_node_groups;
    let lags = spare_by_zone.values().map(|spare: &f64| spare.min(if is_balanced { 1.0 } else { 2.0 * spare.sqrt() }));
    lags.clone().sum::<f64>() - lags.reduce(f64::min).unwrap_or(0.0)
}
