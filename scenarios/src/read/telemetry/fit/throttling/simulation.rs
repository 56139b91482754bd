//! A simulation of the call graph in which only CPU quotas delay requests.

use super::AvailableCpu;
use crate::read::telemetry::fit::graph::{Graph, Node, NodeId};
use crate::read::telemetry::fit::network_round_trip_seconds;
use sim_eks::objects::CpuQuota;
use sim_kernel::{Distribution, Draw, RunKey, SimDuration, SimTime, SortedMap, StreamId};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

const REPLAY_STREAM: StreamId = StreamId::new("fit/throttling");
/// The target number of simulated requests to the service that is closest to its CPU limit. More are simulated if
/// needed to cover [`REPLAY_SECONDS_MIN`], and fewer if the total would exceed [`SIMULATED_REQUESTS_MAX`].
const TARGET_REQUEST_COUNT: f64 = 40_000.0;
const REPLAY_SECONDS_MIN: f64 = 3.0;
/// The maximum number of simulated requests, summed over all services.
const SIMULATED_REQUESTS_MAX: f64 = 200_000.0;

/// Throttling statistics for the simulated requests that use one of a service's processing time distributions.
#[derive(Clone, Default)]
pub(super) struct ThrottlingStats {
    pub request_count: usize,
    pub total_delay_seconds: f64,
    /// The processing time and the throttling delay of each throttled request, in seconds.
    pub throttled_requests: Vec<(f64, f64)>,
}

/// A request that one pod is processing, like a frame of a call stack.
struct RequestState {
    node: NodeId,
    operation: usize,
    next_stage: usize,
    pending_tasks: usize,
    parent: Option<usize>,
    /// A random value that selects which pod of each callee receives this request's calls. It is fixed per request,
    /// because a caller reuses its connection and so keeps reaching the same pod.
    pod_selection_hash: u64,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Arrival(NodeId),
    /// The request at this index in [`ThrottlingSimulation::requests`] has finished its own processing, or one of its
    /// calls has returned.
    TaskDone(usize),
}

pub(super) struct ThrottlingSimulation<'g> {
    graph: &'g Graph,
    limits: &'g [Option<AvailableCpu>],
    /// The distributions of the CPU time per request, in seconds. The outer index is the service, and the inner index
    /// matches [`Node::self_times`]. The inner list is empty for a service without a CPU limit.
    cpu_time_distributions: Vec<Vec<Distribution>>,
    quotas: SortedMap<(NodeId, u64), CpuQuota>,
    requests: Vec<RequestState>,
    events: BinaryHeap<Reverse<(SimTime, Event)>>,
    random: Draw,
    stats: Vec<Vec<ThrottlingStats>>,
}

impl<'g> ThrottlingSimulation<'g> {
    pub fn new(graph: &'g Graph, limits: &'g [Option<AvailableCpu>]) -> Self {
        let cpu =
            graph.nodes.iter().zip(limits).map(|(node, limit)| limit.and_then(|_| cpu_times(node)).unwrap_or_default());
        let cpu = cpu.collect();
        let replayed = graph.nodes.iter().map(|node| vec![ThrottlingStats::default(); node.self_times.len()]).collect();
        let (quotas, frames, events) = Default::default();
        ThrottlingSimulation {
            graph,
            limits,
            cpu_time_distributions: cpu,
            quotas,
            requests: frames,
            events,
            random: RunKey::new(0, 0).draw(REPLAY_STREAM, 0, 0),
            stats: replayed,
        }
    }

    /// Runs the simulation and returns the throttling statistics. The outer index is the service, and the inner index
    /// matches [`Node::self_times`].
    pub fn run(mut self) -> Vec<Vec<ThrottlingStats>> {
        let rate: f64 = self.graph.nodes.iter().map(|node| node.simulated_rate).sum();
        let limited = self.graph.nodes.iter().zip(self.limits).filter_map(|(node, limit)| {
            let limit = limit.filter(|_| node.simulated_rate > 0.0)?;
            Some((
                node.simulated_rate * node.cpu?.seconds_per_request / (limit.millicores * limit.pods) as f64,
                node.simulated_rate,
            ))
        });
        let busiest = limited.max_by(|one, other| one.0.total_cmp(&other.0));
        let visits = busiest
            .map_or(0.0, |(_, node_rate)| rate * (TARGET_REQUEST_COUNT / node_rate).max(REPLAY_SECONDS_MIN))
            .min(SIMULATED_REQUESTS_MAX) as usize;
        for node in (0..self.graph.nodes.len()).filter(|node| self.graph.nodes[*node].external_rate > 0.0) {
            self.schedule_arrival(SimTime::ZERO, node);
        }
        while let Some(Reverse((now, event))) = self.events.pop().filter(|_| self.requests.len() < visits) {
            match event {
                Event::Arrival(node) => {
                    self.schedule_arrival(now, node);
                    self.start_request(now, node, None, None);
                }
                Event::TaskDone(frame) => self.on_task_done(now, frame),
            }
        }
        self.stats
    }

    /// Schedules the next external request to a service. The interval is capped at one hour, which is long enough for
    /// every CPU quota to refill.
    fn schedule_arrival(&mut self, now: SimTime, node: NodeId) {
        let gap = (self.random.exponential() / self.graph.nodes[node].external_rate).min(3600.0);
        self.events.push(Reverse((now + SimDuration::from_secs_f64(gap), Event::Arrival(node))));
    }

    fn start_request(&mut self, now: SimTime, id: NodeId, operation: Option<usize>, parent: Option<usize>) {
        let node = &self.graph.nodes[id];
        let mut rest = self.random.uniform() * node.operations.iter().map(|operation| operation.weight).sum::<f64>();
        let mut is_drawn = |weight: f64| {
            rest -= weight;
            rest < 0.0
        };
        let operation = operation.or_else(|| node.operations.iter().position(|it| is_drawn(it.weight))).unwrap_or(0);
        let (level, affinity) = (self.random.uniform(), self.random.next_u64());
        let time = node.operations.get(operation).map_or(0, |operation| operation.self_time_index);
        let mut seconds = node.self_times.get(time).map_or(0.0, |distribution| distribution.quantile(level));
        if let Some((limit, cpu)) = self.limits[id].zip(self.cpu_time_distributions[id].get(time)) {
            let pod = parent.map_or(affinity, |parent| self.requests[parent].pod_selection_hash) % limit.pods;
            let quota = self.quotas.entry((id, pod)).or_insert_with(|| CpuQuota::new(limit.millicores));
            let (wait, replayed) =
                (quota.reserve(now, cpu.duration(&mut self.random)).as_secs_f64(), &mut self.stats[id][time]);
            replayed.request_count += 1;
            replayed.total_delay_seconds += wait;
            replayed.throttled_requests.extend((wait > 0.0).then_some((seconds, wait)));
            seconds += wait;
        }
        self.events.push(Reverse((now + SimDuration::from_secs_f64(seconds), Event::TaskDone(self.requests.len()))));
        self.requests.push(RequestState {
            node: id,
            operation,
            next_stage: 0,
            pending_tasks: 1,
            parent,
            pod_selection_hash: affinity,
        });
    }

    fn on_task_done(&mut self, now: SimTime, index: usize) {
        self.requests[index].pending_tasks -= 1;
        let (graph, RequestState { node, operation, parent, .. }) = (self.graph, &self.requests[index]);
        let (stages, parent) =
            (graph.nodes[*node].operations.get(*operation).map_or(&[][..], |it| &it.stages), *parent);
        while self.requests[index].pending_tasks == 0 {
            let Some(stage) = stages.get(self.requests[index].next_stage) else {
                let arrives = now + SimDuration::from_secs_f64(network_round_trip_seconds());
                return self.events.extend(parent.map(|parent| Reverse((arrives, Event::TaskDone(parent)))));
            };
            self.requests[index].next_stage += 1;
            for call in stage {
                if self.random.chance(call.probability) {
                    self.requests[index].pending_tasks += 1;
                    self.start_request(now, call.callee, call.operation, Some(index));
                }
            }
        }
    }
}

/// Returns one CPU time distribution for each processing time distribution in [`Node::self_times`]. As in the main
/// simulation, the mean CPU time is proportional to the mean processing time.
fn cpu_times(node: &Node) -> Option<Vec<Distribution>> {
    let (cpu, node_mean) = (node.cpu.filter(|cpu| cpu.seconds_per_request > 1e-9)?, node.overall_self_time()?.mean());
    let variance = cpu.coefficient_of_variation * cpu.coefficient_of_variation;
    let cpu_time = |mean: f64| {
        Distribution::gamma(variance.recip(), (variance * cpu.seconds_per_request * mean / node_mean).min(1e6))
    };
    Some(node.self_times.iter().map(|time| cpu_time(time.mean())).collect())
}
