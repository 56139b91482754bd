//! Ranks nodes by how much their failure exposes, for a fault on one unnamed node.
//!
//! The rank follows from the placement alone, so it can be wrong. A study therefore also tries the nodes of other
//! workloads, through [`crate::objects::Objects::workload_on_worst_node`].

use super::selector::TargetSelector;
use crate::engine::cluster::pod::Containers;
use crate::spec::{PodPlacement, Spec};
use sim_kernel::{SimDuration, SortedMap};
use std::cmp::Reverse;

/// What the failure of a node exposes. The fields are in the order of their weight.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeExposure {
    /// The running pods of the workload that a study asks for.
    requested_pods: u32,
    /// The shortest limit of a service that can go down.
    shortest_limit: Option<Reverse<SimDuration>>,
    public_services_down: u32,
    services_down: u32,
    /// The largest share of its pods that a service loses, in thousandths.
    largest_loss: usize,
    serving_pods: u32,
}

impl TargetSelector<'_> {
    /// Returns the exposure of each node, by its ID.
    pub(super) fn node_exposures(&self) -> Vec<NodeExposure> {
        let mut exposures = vec![NodeExposure::default(); self.cluster.nodes.len()];
        for pod in self.cluster.pods.iter().filter(|pod| pod.containers() == Containers::Running) {
            if let Some(node) = pod.node
                && !pod.is_daemon()
                && Some(pod.deployment.index()) == self.model.objects.workload_on_worst_node
            {
                exposures[node.index()].requested_pods += 1;
            }
        }
        let placement = PodPlacement::new(Spec::of(self.model), &self.cluster.serving_pods(self.model));
        for (index, service) in self.graph.services().iter().enumerate().filter(|(_, it)| it.is_judged) {
            let (pods, mut counts) = (placement.pods_needed_by(service), SortedMap::<u32, usize>::new());
            pods.iter().for_each(|pod| *counts.entry(pod.node).or_default() += 1);
            for (node, count) in counts {
                let exposure = &mut exposures[node as usize];
                exposure.serving_pods += count as u32;
                exposure.largest_loss = exposure.largest_loss.max(1_000 * count / pods.len());
                if !placement.puts_at_risk(service, &|pod| pod.node == node) {
                    continue;
                }
                for down in self.graph.dependents(index).into_iter().chain([index]) {
                    let down = &self.graph.services()[down];
                    exposure.shortest_limit = exposure.shortest_limit.max(down.limit.map(Reverse));
                    exposure.public_services_down += u32::from(down.is_public);
                    exposure.services_down += 1;
                }
            }
        }
        exposures
    }
}
