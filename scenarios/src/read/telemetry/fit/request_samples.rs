//! Prepares traced visits for the simulation, and groups them by service. A visit is one request to one service. Each
//! visit is reduced to the calls that can be simulated and its self time, which is the time not spent in those calls.

use super::concurrency::ConcurrentCalls;
use super::distribution::subtract_delay;
use super::graph::{Graph, NodeId};
use super::{Findings, network_round_trip_seconds};
use crate::read::telemetry::traces::{Call, ServiceRequest, ServiceRequestId, Traces, Trigger};

/// The maximum number of calls that are simulated for one request to a service. The duration of any further calls is
/// added to the service's own processing time.
pub(super) const CALLS_MAX: usize = 500;

/// A traced request to one service, reduced to what the simulation can reproduce: the service's own processing time and
/// its calls.
pub(super) struct ServiceRequestSample {
    pub id: ServiceRequestId,
    /// Identifies the client request that caused this request. All requests in one call tree have the same value.
    pub client_request_id: usize,
    /// Whether the client request was fast (0), medium (1) or slow (2). See [`super::latency_bands`].
    pub latency_band: usize,
    /// The number of real requests that this traced request represents, given the trace sampling.
    pub weight: f64,
    /// The hash of the span name.
    pub span_name_hash: u32,
    /// The latency in seconds. It is the duration of the client span, or of the server span if there is no client span.
    pub latency: f64,
    pub has_client_span: bool,
    /// The part of the latency outside the server span, in seconds.
    pub seconds_outside_server_span: f64,
    /// The service's own processing time in seconds: the latency minus the time in calls and in network round trips.
    pub self_time: f64,
    pub is_external: bool,
    pub failed: bool,
    /// The requests that this one makes to other services. Each inner list is a stage of parallel calls, and the stages
    /// run in sequence.
    pub stages: Vec<Vec<ServiceRequestId>>,
}

/// The traces, together with a mapping from their services to the nodes of the call graph.
pub(super) struct TracesWithGraphNodes<'t> {
    pub traces: &'t Traces,
    /// The call graph node of each service, indexed like [`Traces::services`].
    pub node_by_service: Vec<NodeId>,
}

/// The first request to a simulated service in the call tree of a client request.
struct ExternalRequest {
    visit: ServiceRequestId,
    weight: f64,
    is_trace_complete: bool,
}

impl TracesWithGraphNodes<'_> {
    pub fn node(&self, visit: ServiceRequestId) -> NodeId {
        self.node_by_service[self.traces.service_requests[visit].service]
    }

    /// Adds the number of traced requests to each node of the call graph, and the number of traced calls to each edge.
    pub fn add_counts_to_graph(&self, graph: &mut Graph) {
        for request in &self.traces.requests {
            for visit in self.traces.service_requests_of(request) {
                let node = self.node_by_service[visit.service];
                graph.nodes[node].traced_requests += request.weight();
                for call in synchronous_calls(visit) {
                    graph.edges.entry((node, self.node(call.callee))).or_default().traced_calls += request.weight();
                }
            }
        }
        for entry in self.external_requests(graph) {
            graph.nodes[self.node(entry.visit)].traced_external_requests += entry.weight;
        }
    }

    /// Returns the traced requests to each service, indexed like [`Graph::nodes`]. Only requests that a client waits
    /// for are included.
    ///
    /// Incomplete traces lack some calls, so they are normally skipped. They are used if they are the majority of the
    /// traces that start at a service.
    pub fn request_samples_by_node(&self, graph: &Graph, findings: &mut Findings) -> Vec<Vec<ServiceRequestSample>> {
        let (entries, concurrency) =
            (self.external_requests(graph), ConcurrentCalls::new(self.traces, &self.node_by_service));
        let mut balance = vec![0_i64; graph.nodes.len()];
        entries.iter().for_each(|it| balance[self.node(it.visit)] += if it.is_trace_complete { 1 } else { -1 });
        let mut visits_by_node: Vec<Vec<ServiceRequestSample>> = graph.nodes.iter().map(|_| Vec::new()).collect();
        for entry in entries.iter().filter(|entry| entry.is_trace_complete || balance[self.node(entry.visit)] < 0) {
            let mut pending = vec![(entry.visit, None)];
            while let Some((id, call)) = pending.pop() {
                let (converted_visit, calls) = self.to_request_sample(id, call, graph, &concurrency);
                findings.nodes_with_truncated_calls.extend((calls.len() == CALLS_MAX).then(|| self.node(id)));
                pending.extend(calls.into_iter().map(|call| (call.callee, Some(call))));
                visits_by_node[self.node(id)].push(ServiceRequestSample {
                    client_request_id: entry.visit,
                    weight: entry.weight,
                    ..converted_visit
                });
            }
        }
        visits_by_node
    }

    /// Returns the first request to a simulated service in each trace. If a trace starts at an ingress proxy, a timer
    /// or a load generator, the requests that this component sends are returned instead.
    fn external_requests(&self, graph: &Graph) -> Vec<ExternalRequest> {
        let mut entries = Vec::new();
        for request in self.traces.requests.iter().filter(|request| request.trigger != Trigger::Message) {
            let mut pending = vec![request.root];
            while let Some(id) = pending.pop() {
                let (visit, node) = (&self.traces.service_requests[id], &graph.nodes[self.node(id)]);
                if node.is_gateway || id == request.root && request.trigger == Trigger::Internal {
                    pending.extend(synchronous_calls(visit).map(|call| call.callee));
                } else if visit.has_own_span {
                    entries.push(ExternalRequest {
                        visit: id,
                        weight: request.weight(),
                        is_trace_complete: request.is_complete,
                    });
                }
            }
        }
        entries
    }

    /// Converts a traced request for the simulation, and returns it with the calls that can be simulated. A call that
    /// would create a cycle is inlined: the callee's processing time and outgoing calls are attributed to the caller.
    fn to_request_sample(
        &self,
        id: ServiceRequestId,
        call: Option<Call>,
        graph: &Graph,
        concurrency: &ConcurrentCalls<'_>,
    ) -> (ServiceRequestSample, Vec<Call>) {
        let (visit, node) = (&self.traces.service_requests[id], self.node(id));
        let latency = call.map_or(visit.duration, |call| call.duration).as_secs_f64();
        let is_seen_by_caller = call.is_some_and(|call| call.has_client_span);
        let (mut stages, mut parts, mut left) = (Vec::<Vec<Call>>::new(), vec![visit], CALLS_MAX);
        while let Some(part) = parts.pop() {
            for stage in concurrency.parallel_call_groups(part) {
                let (mut kept, inlined_calls): (Vec<Call>, Vec<Call>) =
                    stage.into_iter().partition(|call| graph.can_simulate_call(node, self.node(call.callee)));
                parts.extend(inlined_calls.iter().map(|call| &self.traces.service_requests[call.callee]));
                kept.truncate(left);
                left -= kept.len();
                stages.extend((!kept.is_empty()).then_some(kept));
            }
        }
        // In the simulation, a group of parallel calls lasts as long as its slowest call and always takes a network
        // round trip. Without a client span, the measured call duration lacks that round trip, so subtract it
        // separately.
        let seconds = |call: &Call| call.duration.as_secs_f64();
        let waited: f64 = stages.iter().map(|stage| stage.iter().map(seconds).fold(0.0, f64::max)).sum();
        let without_span = stages.iter().filter(|stage| stage.iter().all(|call| !call.has_client_span)).count();
        let network = (without_span + usize::from(is_seen_by_caller)) as f64 * network_round_trip_seconds();
        let converted_visit = ServiceRequestSample {
            id,
            client_request_id: id,
            latency_band: 0,
            weight: 1.0,
            span_name_hash: visit.span_name_hash,
            latency,
            has_client_span: is_seen_by_caller,
            seconds_outside_server_span: (latency - visit.duration.as_secs_f64()).max(0.0),
            self_time: subtract_delay((latency - waited).max(0.0), network),
            is_external: call.is_none(),
            failed: visit.failed,
            stages: stages.iter().map(|stage| stage.iter().map(|call| call.callee).collect()).collect(),
        };
        (converted_visit, stages.concat())
    }
}

fn synchronous_calls(visit: &ServiceRequest) -> impl Iterator<Item = &Call> {
    visit.calls.iter().filter(|call| call.stage.is_some())
}
