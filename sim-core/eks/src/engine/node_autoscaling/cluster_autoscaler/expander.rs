//! The expanders, which choose the node group to scale up.
//!
//! Source: `kubernetes-sigs/cluster-autoscaler pkg/expander`.

use crate::engine::node_autoscaling::autoscaler::Scaler;
use crate::engine::node_autoscaling::cluster_autoscaler::estimator::ScaleUpEstimate;
use crate::engine::node_autoscaling::cluster_view::ClusterView;
use crate::engine::node_autoscaling::instance_size::InstanceSize;
use crate::engine::node_autoscaling::simulation::{CPU, MEMORY, count_pods};
use crate::objects::ExpanderKind;
use crate::plan::AutoscalerKind;
use sim_kernel::Draw;

/// Chooses one estimate by applying the configured expanders in order. Each expander keeps only the estimates that it
/// scores best. A remaining tie is broken at random.
pub(super) fn choose_best_estimate(
    view: ClusterView<'_>,
    mut estimates: Vec<ScaleUpEstimate>,
    draw: &mut Draw,
) -> Option<ScaleUpEstimate> {
    let AutoscalerKind::ClusterAutoscaler { expander, priorities } =
        &Scaler::ClusterAutoscaler.config(view.model)?.kind
    else {
        return None;
    };
    let single = [ExpanderKind::from(*expander)];
    let chain = &view.model.objects.node_autoscaling.cluster_autoscaler.expanders;
    for expander in if chain.is_empty() { &single[..] } else { chain } {
        let score = |estimate: &ScaleUpEstimate| match expander {
            ExpanderKind::Random => draw.uniform(),
            ExpanderKind::LeastWaste => -wasted_resource_fraction(view, estimate),
            ExpanderKind::LeastNodes => -f64::from(estimate.node_count),
            ExpanderKind::MostPods => f64::from(count_pods(&estimate.pods)),
            ExpanderKind::Priority => f64::from(priorities.get(estimate.template.group.index()).copied().unwrap_or(0)),
        };
        let scores: Vec<f64> = estimates.iter().map(score).collect();
        let best = scores.iter().copied().fold(f64::NEG_INFINITY, f64::max);
        let mut scores = scores.into_iter();
        estimates.retain(|_| scores.next() == Some(best));
    }
    (!estimates.is_empty()).then(|| estimates.swap_remove(draw.below(estimates.len() as u64) as usize))
}

/// Returns the score of the `least-waste` expander: the unrequested fraction of the new nodes' CPU plus the unrequested
/// fraction of their memory. The fractions are based on the nodes' full capacity, so kubelet reservations and
/// DaemonSets count as waste.
fn wasted_resource_fraction(view: ClusterView<'_>, estimate: &ScaleUpEstimate) -> f64 {
    let size = InstanceSize::of(view.model.cluster.offering(estimate.template.offering));
    let unrequested = |resource: usize, capacity: u64| {
        let requests = estimate
            .pods
            .iter()
            .map(|pods| view.scheduler.cache().requests_of(pods.key.workload)[resource] as f64 * f64::from(pods.count));
        1.0 - requests.sum::<f64>() / (capacity.max(1) as f64 * f64::from(estimate.node_count))
    };
    unrequested(CPU, size.vcpus * 1000) + unrequested(MEMORY, size.memory_mib)
}
