//! Finds the sizes at which the Cluster Autoscaler would have left the node groups before a run.

use super::Run;
use crate::engine::controllers::budget_view::BudgetView;
use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_autoscaler::state::ClusterAutoscaler;
use crate::engine::node_autoscaling::simulation::ClusterSnapshot;
use crate::model::Model;
use std::sync::Arc;

/// The most times that the pods are placed again on fewer nodes.
const ROUNDS_MAX: usize = 12;

/// Returns the size of each node group once the Cluster Autoscaler finds no more nodes to remove. Only the groups that
/// `may_shrink` change. The pods are placed with a fixed seed, so all replications start with the same nodes.
pub fn settled_sizes(model: &Model, may_shrink: &dyn Fn(usize) -> bool) -> Vec<u32> {
    let groups = &model.cluster.node_groups;
    let mut sizes: Vec<u32> = groups.iter().map(|group| group.desired).collect();
    let scales_down = Scaler::ClusterAutoscaler.config(model).is_some()
        && model.objects.node_autoscaling.cluster_autoscaler.scale_down;
    for _ in 0..ROUNDS_MAX {
        if !scales_down || (0..groups.len()).all(|index| sizes[index] <= groups[index].min || !may_shrink(index)) {
            break;
        }
        let mut smaller = model.clone();
        smaller.cluster.node_groups.iter_mut().zip(&sizes).for_each(|(group, size)| group.desired = *size);
        let mut run = Run::of_model(&Arc::new(smaller), 0, 0);
        let world = &mut run.simulation.model;
        let mut snapshot = ClusterSnapshot::new(
            &world.model,
            &world.cluster,
            &mut world.scheduler,
            &world.ec2,
            &world.node_autoscaler,
        );
        let pdbs = BudgetView::new(&world.model, &world.cluster, &world.controllers, &world.metrics);
        let after = ClusterAutoscaler::sizes_after_scale_down(&mut snapshot, pdbs);
        let size_of = |index: usize| if may_shrink(index) { after[index].min(sizes[index]) } else { sizes[index] };
        let next: Vec<u32> = (0..groups.len()).map(size_of).collect();
        if next == std::mem::replace(&mut sizes, next.clone()) {
            break;
        }
    }
    sizes
}
