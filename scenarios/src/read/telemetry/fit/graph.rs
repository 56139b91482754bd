//! The service call graph that is derived from telemetry. It holds each service's request rates, operations (request
//! types) and calls.

use super::cpu::CpuFit;
use super::distribution::Distribution;
use super::inventory::Target;
use crate::read::telemetry::metrics::RequestMetrics;
use sim_kernel::{CompactSort, SortedMap};

/// An index into [`Graph::nodes`].
pub(super) type NodeId = usize;

#[derive(Default)]
pub(super) struct Graph {
    pub nodes: Vec<Node>,
    /// The measured calls, by caller and callee.
    pub edges: SortedMap<(NodeId, NodeId), Edge>,
    /// All nodes in topological order, with callers before callees. A measured call to an earlier node is a back edge,
    /// which would create a cycle.
    pub topological_order: Vec<NodeId>,
    by_target: SortedMap<Target, NodeId>,
}

/// A service or dependency that appears in the telemetry.
pub(super) struct Node {
    pub target: Target,
    /// The node's position in [`Graph::topological_order`].
    pub topological_index: usize,
    /// Whether the node is an ingress proxy. Its outgoing calls count as external requests to its backends.
    pub is_gateway: bool,
    /// The metrics for all requests to this service, if any source measures them.
    pub request_metrics: Option<RequestMetrics>,
    /// The rate of requests from outside the measured services, per second, if metrics provide it.
    pub external_rate_from_metrics: Option<f64>,
    /// The number of requests to this service in the traces. It is scaled up if the traces state their sampling
    /// probability.
    pub traced_requests: f64,
    /// The part of `traced_requests` that comes from external clients rather than from other services.
    pub traced_external_requests: f64,
    /// The measured requests per second: from metrics if available, and otherwise from traces.
    pub measured_rate: Option<f64>,
    /// The simulated requests per second from external clients.
    pub external_rate: f64,
    /// The simulated total requests per second.
    pub simulated_rate: f64,
    pub operations: Vec<Operation>,
    /// The distributions of the self time, which is the latency minus the time spent in calls. Each operation refers to
    /// one distribution. Empty if no latency was measured.
    pub self_times: Vec<Distribution>,
    pub latency: Option<MeasuredLatency>,
    /// The estimated time that calls to this service wait in a queue, in seconds. For each call, the client span is
    /// longer than the server span by the network time plus any queueing time. The estimate is the mean of this
    /// difference minus its median. `None` if there are too few client spans.
    pub queueing_seconds: Option<f64>,
    pub failed_fraction: f64,
    pub cpu: Option<CpuFit>,
    /// Reasons why the simulation of this service may differ from the measurements, as text for the report.
    pub notes: Vec<String>,
}

#[derive(Default)]
pub(super) struct Edge {
    pub traced_calls: f64,
    pub request_metrics: Option<RequestMetrics>,
}

/// A type of request to a service. Each type has its own outgoing calls and its own distribution of processing time.
#[derive(Clone, Debug, Default)]
pub(super) struct Operation {
    /// The number of measured requests.
    pub measured_requests: f64,
    /// The relative probability of this operation. It is used for requests that do not specify an operation.
    pub weight: f64,
    /// The index of this operation's processing time distribution in [`Node::self_times`].
    pub self_time_index: usize,
    /// The outgoing calls. Each inner list is a stage of parallel calls, and the stages run in sequence.
    pub stages: Vec<Vec<Call>>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Call {
    pub callee: NodeId,
    /// The index into the callee's [`Node::operations`]. If `None`, an operation is chosen at random by weight.
    pub operation: Option<usize>,
    pub probability: f64,
}

/// The latency that a simulation should reproduce.
pub(super) struct MeasuredLatency {
    pub distribution: Distribution,
    pub mean_seconds: f64,
    pub sample_count: Option<u64>,
    pub is_client_side: bool,
}

impl Graph {
    /// Returns the node of a target, adding it if needed.
    pub fn get_or_add_node(&mut self, target: Target) -> NodeId {
        *self.by_target.entry(target).or_insert_with(|| {
            self.nodes.push(Node::new(target));
            self.nodes.len() - 1
        })
    }

    pub fn find(&self, target: Target) -> Option<NodeId> {
        self.by_target.get(&target).copied()
    }

    pub fn edges_from(&self, caller: NodeId) -> impl Iterator<Item = (NodeId, &Edge)> {
        self.edges.range((caller, 0)..(caller + 1, 0)).map(|((_, callee), edge)| (*callee, edge))
    }

    /// Sorts the nodes topologically. The depth-first search starts at the entry points and follows the busiest calls
    /// first. If the graph has a cycle, the back edge, which cannot be simulated, therefore tends to be a rare call.
    pub fn sort_topologically(&mut self) {
        let size =
            |edge: &Edge| edge.traced_calls + edge.request_metrics.as_ref().map_or(0.0, |requests| requests.rate.mean);
        let callees = |caller: NodeId| {
            let mut callees: Vec<(NodeId, f64)> = self.edges_from(caller).map(|(to, edge)| (to, size(edge))).collect();
            callees.compact_sort_by(|one, other| one.1.total_cmp(&other.1));
            callees
        };
        let entry = |node: &NodeId| {
            self.nodes[*node].traced_external_requests + self.nodes[*node].external_rate_from_metrics.unwrap_or(0.0)
        };
        let mut starts: Vec<NodeId> = (0..self.nodes.len()).collect();
        starts.compact_sort_by(|one, other| entry(other).total_cmp(&entry(one)));
        let (mut is_seen, mut order) = (vec![false; starts.len()], Vec::new());
        for start in starts {
            let mut path =
                Vec::from_iter((!std::mem::replace(&mut is_seen[start], true)).then(|| (start, callees(start))));
            while let Some((node, remaining_callees)) = path.last_mut() {
                match remaining_callees.pop() {
                    Some((next, _)) if !std::mem::replace(&mut is_seen[next], true) => path.push((next, callees(next))),
                    Some(_) => {}
                    None => {
                        order.push(*node);
                        path.pop();
                    }
                }
            }
        }
        order.reverse();
        order.iter().enumerate().for_each(|(rank, node)| self.nodes[*node].topological_index = rank);
        self.topological_order = order;
    }

    /// Returns whether a call can be simulated. Calls that would create a cycle and calls to an ingress proxy cannot.
    pub fn can_simulate_call(&self, caller: NodeId, callee: NodeId) -> bool {
        self.nodes[caller].topological_index < self.nodes[callee].topological_index && !self.nodes[callee].is_gateway
    }

    /// Computes the request rate of every node, callers first. The `entry_rate` callback is given a node and the rate
    /// of calls from other nodes. It returns the rate of external requests to that node.
    pub fn propagate_rates(&mut self, mut entry_rate: impl FnMut(NodeId, &Node, f64) -> f64) {
        let mut rates_by_operation: Vec<Vec<f64>> =
            self.nodes.iter().map(|node| vec![0.0; node.operations.len()]).collect();
        let mut rates_without_operation = vec![0.0; self.nodes.len()];
        for &id in &self.topological_order {
            let (node, operation_rates) = (&mut self.nodes[id], std::mem::take(&mut rates_by_operation[id]));
            let internal_rate = rates_without_operation[id] + operation_rates.iter().sum::<f64>();
            node.external_rate = entry_rate(id, node, internal_rate);
            node.simulated_rate = internal_rate + node.external_rate;
            let weights: f64 = node.operations.iter().map(|operation| operation.weight).sum();
            for (operation, operation_rates) in node.operations.iter().zip(operation_rates) {
                let rate =
                    operation_rates + (rates_without_operation[id] + node.external_rate) * operation.weight / weights;
                for call in operation.stages.iter().flatten() {
                    let sum = call.operation.map_or(&mut rates_without_operation[call.callee], |index| {
                        &mut rates_by_operation[call.callee][index]
                    });
                    *sum += rate * call.probability;
                }
            }
        }
    }
}

impl Node {
    fn new(target: Target) -> Self {
        Node {
            target,
            topological_index: 0,
            is_gateway: false,
            request_metrics: None,
            external_rate_from_metrics: None,
            traced_requests: 0.0,
            traced_external_requests: 0.0,
            measured_rate: None,
            external_rate: 0.0,
            simulated_rate: 0.0,
            operations: Vec::new(),
            self_times: Vec::new(),
            latency: None,
            queueing_seconds: None,
            failed_fraction: 0.0,
            cpu: None,
            notes: Vec::new(),
        }
    }

    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.operations.iter().flat_map(|operation| operation.stages.iter().flatten())
    }

    pub fn calls_per_request(&self) -> f64 {
        let calls = |operation: &Operation| operation.stages.iter().flatten().map(|call| call.probability).sum::<f64>();
        let total: f64 = self.operations.iter().map(|operation| operation.measured_requests).sum();
        self.operations.iter().map(|operation| calls(operation) * operation.measured_requests / total).sum()
    }

    /// Returns the self time distribution over all operations.
    pub fn overall_self_time(&self) -> Option<Distribution> {
        match &self.self_times[..] {
            [] => None,
            [only] => Some(only.clone()),
            times => Distribution::mixture(
                self.operations.iter().map(|it| (it.measured_requests, &times[it.self_time_index])),
            ),
        }
    }
}

/// Converts a mean number of calls into a list of calls. For example, 2.3 becomes two certain calls and one with
/// probability 0.3.
pub(super) fn calls_for_mean_count(callee: NodeId, operation: Option<usize>, mean: f64) -> impl Iterator<Item = Call> {
    let probabilities = (0..mean.ceil() as u32).map(move |made| (mean - f64::from(made)).min(1.0));
    probabilities.filter(|it| *it > 1e-6).map(move |probability| Call { callee, operation, probability })
}
