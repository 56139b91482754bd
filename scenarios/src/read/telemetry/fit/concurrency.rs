//! Finds the calls that a service makes concurrently.
//!
//! A single trace does not show this reliably. A short call may end before the next call starts, even though the
//! service does not wait for the first call. So all requests with the same set of callees are analyzed together. Two
//! calls that often overlap are treated as concurrent in all of these requests.

use super::graph::NodeId;
use crate::read::telemetry::traces::{Call, ServiceRequest, Traces};
use sim_kernel::{CompactSort, SortedMap, SortedSet};

/// Two calls count as concurrent if they overlap in at least this fraction of requests. The value is an assumption;
/// rarer overlaps may be clock skew.
const OVERLAP_FRACTION_MIN: f64 = 0.2;
/// The maximum number of distinct callees for which a request is analyzed. This bounds the number of callee pairs. For
/// a request with more callees, only its own trace decides which calls are concurrent.
const CALLEES_MAX: usize = 32;

/// Counts how often calls overlap in time, among the requests to one service that have the same set of callees.
#[derive(Default)]
struct OverlapCounts {
    request_count: u32,
    /// For each pair of callees, the number of requests in which the calls to both overlap. The lower node ID comes
    /// first.
    overlaps_by_callee_pair: SortedMap<(NodeId, NodeId), u32>,
}

pub(super) struct ConcurrentCalls<'t> {
    traces: &'t Traces,
    /// The call graph node of each service, indexed like [`Traces::services`].
    node_by_service: &'t [NodeId],
    overlaps: SortedMap<(NodeId, SortedSet<NodeId>), OverlapCounts>,
}

impl<'t> ConcurrentCalls<'t> {
    pub fn new(traces: &'t Traces, nodes: &'t [NodeId]) -> Self {
        let mut found = ConcurrentCalls { traces, node_by_service: nodes, overlaps: SortedMap::new() };
        for visit in &traces.service_requests {
            let stages = parallel_call_groups_in_trace(visit);
            let Some(key) = found.service_and_callees(visit, &stages) else { continue };
            let callees: Vec<SortedSet<NodeId>> = stages.iter().map(|stage| found.callees(stage)).collect();
            let pairs: SortedSet<(NodeId, NodeId)> =
                callees.iter().flat_map(|stage| callee_pairs(stage, stage)).collect();
            let overlaps = found.overlaps.entry(key).or_default();
            overlaps.request_count += 1;
            pairs.into_iter().for_each(|pair| *overlaps.overlaps_by_callee_pair.entry(pair).or_default() += 1);
        }
        found
    }

    /// Returns the synchronous calls that a service makes for one request. Concurrent calls are grouped into a stage,
    /// and the stages run in sequence.
    pub fn parallel_call_groups(&self, visit: &ServiceRequest) -> Vec<Vec<Call>> {
        let traced = parallel_call_groups_in_trace(visit);
        let Some(overlaps) = self.service_and_callees(visit, &traced).and_then(|key| self.overlaps.get(&key)) else {
            return traced;
        };
        let threshold = OVERLAP_FRACTION_MIN * f64::from(overlaps.request_count);
        let is_concurrent = |pair: (NodeId, NodeId)| {
            overlaps.overlaps_by_callee_pair.get(&pair).is_some_and(|it| f64::from(*it) >= threshold)
        };
        let can_merge = |last: &[Call], next: &[Call]| {
            let (last, next) = (self.callees(last), self.callees(next));
            last.is_disjoint(&next) && callee_pairs(&last, &next).all(is_concurrent)
        };
        let mut stages: Vec<Vec<Call>> = Vec::new();
        for stage in traced {
            match stages.last_mut().filter(|last| can_merge(last, &stage)) {
                Some(last) => last.extend(stage),
                None => stages.push(stage),
            }
        }
        stages
    }

    fn callees(&self, calls: &[Call]) -> SortedSet<NodeId> {
        calls.iter().map(|call| self.node_by_service[self.traces.service_requests[call.callee].service]).collect()
    }

    fn service_and_callees(&self, visit: &ServiceRequest, stages: &[Vec<Call>]) -> Option<(NodeId, SortedSet<NodeId>)> {
        let callees = self.callees(&stages.concat());
        (2..=CALLEES_MAX).contains(&callees.len()).then(|| (self.node_by_service[visit.service], callees))
    }
}

fn parallel_call_groups_in_trace(visit: &ServiceRequest) -> Vec<Vec<Call>> {
    let mut calls: Vec<Call> = visit.calls.iter().filter(|call| call.stage.is_some()).copied().collect();
    calls.compact_sort_by_key(|call| call.stage);
    calls.chunk_by(|one, next| one.stage == next.stage).map(<[Call]>::to_vec).collect()
}

fn callee_pairs<'s>(
    these: &'s SortedSet<NodeId>,
    those: &'s SortedSet<NodeId>,
) -> impl Iterator<Item = (NodeId, NodeId)> + 's {
    these.iter().flat_map(move |one| those.iter().map(move |other| (*one.min(other), *one.max(other))))
}
