//! Measures how much of a service one failure can take down, in a given placement of its pods.

use crate::runs::placement::Placement;
use sim_eks::spec::{GraphService, ServingPod};
use sim_kernel::SortedMap;
use std::cmp::Reverse;

/// A set of nodes that fail together.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FailureDomain {
    Node,
    SpotInstances,
    Zone,
}

/// The worst-case impact of losing one failure domain on a service, in one pod placement.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exposure {
    /// The fraction of the service's pods that are lost.
    pub lost_fraction: f64,
    /// Whether the service has no pod left, or can lose its quorum or primary.
    pub is_down: bool,
}

impl FailureDomain {
    /// Returns the number of a pod's node or zone, or `None` if no failure of this kind hits the pod.
    fn place_of(self, pod: &ServingPod) -> Option<usize> {
        match self {
            FailureDomain::Node => Some(pod.node as usize),
            FailureDomain::SpotInstances => pod.is_on_spot.then_some(0),
            FailureDomain::Zone => Some(pod.zone.index()),
        }
    }

    /// Returns the place that one failure must hit to take down as many of `pods` as it can.
    fn fullest_place(self, pods: &[&ServingPod]) -> Option<usize> {
        let mut counts: SortedMap<usize, usize> = SortedMap::new();
        pods.iter().filter_map(|pod| self.place_of(pod)).for_each(|place| *counts.entry(place).or_default() += 1);
        counts.into_iter().min_by_key(|(_, count)| Reverse(*count)).map(|(place, _)| place)
    }
}

impl Placement {
    /// Returns what a service loses if the failure hits the node or zone that has most of its pods.
    pub fn exposure(&self, service: &GraphService, domain: FailureDomain) -> Exposure {
        let pods = self.pods.pods_needed_by(service);
        let fullest = domain.fullest_place(&pods);
        let is_lost = |pod: &ServingPod| domain.place_of(pod).is_some_and(|place| Some(place) == fullest);
        Exposure {
            lost_fraction: pods.iter().filter(|pod| is_lost(pod)).count() as f64 / pods.len().max(1) as f64,
            is_down: pods.is_empty() || self.pods.puts_at_risk(service, &is_lost),
        }
    }
}
