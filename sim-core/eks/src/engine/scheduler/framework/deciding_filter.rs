//! Finds the filter that a user would have to satisfy to make an unschedulable pod schedulable.

use super::filters::{CandidateNode, Filters, Rejection};
use super::{Placement, PodKey};
use crate::ids::NodeId;
use crate::plan::ZoneId;
use crate::record::DecidingFilter;
use std::collections::BTreeMap;

/// The filter for each of CPU, memory, GPUs and the pod limit, in the order in which a pod's requests are stored.
const RESOURCE_FILTERS: [DecidingFilter; 4] =
    [DecidingFilter::Cpu, DecidingFilter::Memory, DecidingFilter::Gpus, DecidingFilter::PodSlots];

impl Placement {
    /// Returns the filter that keeps a pod unschedulable, judged by the nodes that come closest to fitting the pod.
    /// Also returns a flag that is true if no amount of free resources would make the pod fit. This is more specific
    /// than kube-scheduler's message, which counts only the first filter that rejects each node.
    pub(crate) fn deciding_filter(&self, pod: PodKey, volume_zone: Option<ZoneId>) -> (DecidingFilter, bool) {
        let filters = Filters::new(self, self.template(pod), volume_zone);
        let unlimited_extras = vec![i64::MAX; self.classes.extra_resources.len()];
        let mut nodes_lacking: BTreeMap<DecidingFilter, u32> = BTreeMap::new();
        // The first topology filter that rejects any node, and the first that rejects a node with enough resources.
        let (mut constraint, mut constraint_despite_capacity) = (None, None);
        let mut has_schedulable_node = false;
        for index in (0..self.nodes.len()).filter(|index| self.nodes[*index].has_node_object) {
            let node = self.candidate_node(index);
            has_schedulable_node |= self.is_schedulable(NodeId(index as u32));
            let emptied = CandidateNode { free: &[i64::MAX; 4], free_extras: &unlimited_extras, ..node };
            match filters.check(&emptied).map_err(topology_filter_of) {
                Ok(()) => {
                    let requests = filters.template.requests;
                    let first_insufficient = (0..requests.len()).find(|kind| requests[*kind] > node.free[*kind].max(0));
                    let resource =
                        first_insufficient.map_or(DecidingFilter::OtherResource, |kind| RESOURCE_FILTERS[kind]);
                    *nodes_lacking.entry(resource).or_default() += 1;
                }
                Err(Some(filter)) => {
                    constraint = constraint.or(Some(filter));
                    let has_capacity = filters.check_resources(&node).is_ok();
                    constraint_despite_capacity = constraint_despite_capacity.or(has_capacity.then_some(filter));
                }
                Err(None) => {}
            }
        }
        match nodes_lacking.into_iter().max_by_key(|(_, nodes)| *nodes) {
            Some((resource, _)) => (constraint_despite_capacity.unwrap_or(resource), false),
            None => match (constraint, volume_zone, has_schedulable_node) {
                (Some(constraint), ..) => (constraint, true),
                (None, Some(_), _) => (DecidingFilter::VolumeZone, true),
                (None, None, true) => (DecidingFilter::Labels, true),
                (None, None, false) => (DecidingFilter::NoNodes, true),
            },
        }
    }
}

/// Returns the filter that caused a rejection by topology spread or pod affinity, and `None` for any other rejection.
fn topology_filter_of(rejection: Rejection) -> Option<DecidingFilter> {
    match rejection {
        Rejection::MaxSkew | Rejection::MissingTopologyLabel => Some(DecidingFilter::TopologySpread),
        Rejection::PodAffinity | Rejection::PodAntiAffinity | Rejection::ExistingAntiAffinity => {
            Some(DecidingFilter::PodAffinity)
        }
        _ => None,
    }
}
