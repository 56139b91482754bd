//! In-cluster clients: programs on the cluster's nodes that use the API with a service account. Each process of such a
//! client has a connection, a rate limiter and workers. A worker sends one request at a time, unless its client has
//! open-loop requests ([`crate::objects::ApiLoad`]). Each worker then sends one kind of them at a fixed rate.
//!
//! These programs have no pod objects. `operator_pod` moves those with a fixed number of replicas.

use super::informer::Informer;
use super::operator_pod::OperatorPod;
use crate::api_op::{Caller, InClusterCall};
use crate::engine::api_server::pod_watches::{PodWatch, SlowReader};
use crate::engine::api_server::watch_cache::WatchCache;
use crate::engine::clients::outage::OutageTracker;
use crate::engine::clients::state::Clients;
use crate::engine::cluster::ClusterState;
use crate::ids::{NodeId, WorkloadId};
use crate::model::Model;
use crate::objects::ApiRequests;
use crate::parameters::Parameters;
use crate::plan::{WorkloadCall, WorkloadClient};
use crate::spec::Spec;
use sim_kernel::stations::TokenBucket;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};

const THINK_TIME_STREAM: StreamId = StreamId::new("workload/pace");
const OPEN_LOOP_STREAM: StreamId = StreamId::new("workload/open-loop");
const SENDER_STREAM: StreamId = StreamId::new("workload/sender");
/// The latency of a request to an idle control plane, in seconds. Only the order of magnitude matters.
const IDLE_LATENCY_S: f64 = 0.005;

/// Returns the requests per second of one process of a closed-loop client, if the control plane answers promptly.
pub(crate) fn unhindered_rate(client: &WorkloadClient, parameters: &Parameters) -> f64 {
    let cycle_s = client.interval.as_secs_f64() + parameters.workload.pace.mean() + IDLE_LATENCY_S;
    (f64::from(client.workers) / cycle_s).min(client.qps as f64)
}

/// Whether a client has a fixed number of real processes.
pub(super) fn is_operator(model: &Model, client: usize) -> bool {
    model.workloads[client].replicas.is_some() && !model.objects.api_load.replaying_clients.contains(&client)
}

/// Returns the call with which a client that does `does` sends `requests`.
pub(crate) fn call_of(does: WorkloadCall, requests: &ApiRequests) -> InClusterCall {
    match does {
        // A cached GET costs about as much as a cached LIST of one object.
        WorkloadCall::List | WorkloadCall::Get if requests.is_cached => InClusterCall::Fill,
        WorkloadCall::List => InClusterCall::List,
        WorkloadCall::Get => InClusterCall::Get,
        WorkloadCall::Apply => InClusterCall::Apply,
        WorkloadCall::Create => InClusterCall::Create,
        WorkloadCall::Update => InClusterCall::Update,
        WorkloadCall::Watch => InClusterCall::Watch,
    }
}

/// The number of pods that the API server examines to serve a LIST request.
pub(crate) struct ExaminedPodCounts {
    /// The number of pods in the response.
    pub(crate) matched: u64,
    /// The number of pods that were examined but did not match.
    pub(crate) skipped: u64,
}

/// One process of an in-cluster client.
#[derive(Clone, Debug)]
pub struct Process {
    /// The client's index in `Plan::workloads`.
    pub client: u32,
    /// The node that the process runs on.
    pub node: NodeId,
    /// The index of the process's API connection in the connection table.
    pub connection: u32,
    /// The index of the process's first worker. The workers of a process have consecutive indices.
    pub worker: u32,
    /// The periods in which all requests of the process's workers failed.
    pub outage: OutageTracker,
    generation: u32,
    is_running: bool,
    qps: f64,
    burst: u64,
    rate_limiter: TokenBucket,
}

/// A worker of an in-cluster client process. It sends one request at a time.
#[derive(Clone, Debug)]
pub struct Worker {
    /// The index of the process that the worker belongs to.
    pub process: u32,
    /// The number of requests that the worker has sent. It is part of the seed of each request's random numbers.
    pub requests: u32,
    /// The state of the worker's informer, and the worker's backoff after failed requests.
    pub informer: Informer,
}

impl Process {
    /// Creates a stopped process that is limited to `rate` requests per second, with a burst of `burst`.
    pub fn new(client: u32, node: NodeId, connection: u32, worker: u32, (rate, burst): (f64, u64)) -> Self {
        let bucket = TokenBucket::per_second(rate, burst);
        let outage = OutageTracker::default();
        Process {
            client,
            node,
            connection,
            worker,
            outage,
            generation: 0,
            is_running: false,
            qps: rate,
            burst,
            rate_limiter: bucket,
        }
    }

    /// Returns a counter that increases whenever the process starts or stops. Events that carry an earlier value are
    /// stale.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Whether the process is running.
    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// Starts the process with a full token bucket.
    pub fn start(&mut self) {
        self.is_running = true;
        self.generation += 1;
        self.rate_limiter = TokenBucket::per_second(self.qps, self.burst);
    }

    /// Stops the process. Returns whether it was running.
    pub fn stop(&mut self) -> bool {
        self.generation += 1;
        std::mem::take(&mut self.is_running)
    }

    /// Makes the timers of the process's workers stale.
    pub(super) fn cancel_timers(&mut self) {
        self.generation += 1;
    }

    /// Reserves a token from the rate limiter, and returns the time at which the request may be sent.
    pub fn reserve_token(&mut self, now: SimTime) -> SimTime {
        self.rate_limiter.reserve(now)
    }
}

impl Worker {
    /// Creates a worker that has sent no requests.
    pub fn new(process: u32) -> Self {
        Worker { process, requests: 0, informer: Informer::default() }
    }
}

impl Clients {
    /// Adds a stopped process of an in-cluster client on a node, with its workers. Returns the index of the process.
    pub(super) fn add_process(&mut self, model: &Model, client: u32, node: NodeId) -> u32 {
        let workload = &model.workloads[client as usize];
        let process = self.in_cluster_processes.len() as u32;
        let first_worker = self.workers.len() as u32;
        let limit = (workload.qps as f64, workload.burst);
        let connection = 0; // the caller adds the connection, which needs the index of the process
        self.in_cluster_processes.push(Process::new(client, node, connection, first_worker, limit));
        if is_operator(model, client as usize) {
            self.operators.push(OperatorPod::new(process));
        }
        let kinds = model.objects.api_load.indices_of_client(client as usize);
        self.open_loop_kinds.extend(kinds.map(Some));
        let is_closed_loop = self.open_loop_kinds.len() == first_worker as usize;
        if is_closed_loop {
            self.open_loop_kinds.extend((0..workload.workers).map(|_| None));
        }
        self.workers.extend((self.workers.len()..self.open_loop_kinds.len()).map(|_| Worker::new(process)));
        self.place_process(process, node);
        process
    }

    /// Adds a process to those of a node.
    pub(super) fn place_process(&mut self, process: u32, node: NodeId) {
        if self.processes_by_node.len() <= node.index() {
            self.processes_by_node.resize(node.index() + 1, Vec::new());
        }
        self.processes_by_node[node.index()].push(process);
    }

    /// Returns the processes on a node, whether or not they run.
    pub(super) fn processes_on(&self, node: NodeId) -> &[u32] {
        self.processes_by_node.get(node.index()).map_or(&[], Vec::as_slice)
    }

    /// Gives each open-loop worker of a new process its part of the requests. The process is number `index` of `count`.
    pub(super) fn draw_senders(&mut self, model: &Model, key: RunKey, process: u32, index: u32, count: u32) {
        self.rate_factors.resize(self.workers.len(), 1.0);
        for worker in self.workers_of_process(process) {
            let requests = self.open_loop_requests(model, Caller::Workload(worker));
            let Some(ApiRequests { processes: Some(processes), sender, .. }) = requests else { continue };
            let sender = if model.objects.api_load.shares_one_server { "" } else { sender };
            // Each recorded process of the sender is assigned to a simulated one. The draws depend on the sender's
            // name, so all its kinds of requests get the same assignment.
            let entity = sender.bytes().fold(0_u64, |hash, byte| hash.wrapping_mul(131).wrapping_add(byte.into()));
            let draws =
                (0..*processes).map(|it| key.draw(SENDER_STREAM, entity, it.into()).uniform() * f64::from(count));
            let assigned_here = draws.filter(|drawn| *drawn as u32 == index).count();
            self.rate_factors[worker as usize] = assigned_here as f64 * f64::from(count) / f64::from(*processes);
        }
    }

    #[inline]
    pub(super) fn process_of_worker(&self, worker: u32) -> &Process {
        &self.in_cluster_processes[self.workers[worker as usize].process as usize]
    }

    /// Returns the index in `Plan::workloads` of a worker's client.
    pub(super) fn client_of_worker(&self, worker: u32) -> usize {
        self.process_of_worker(worker).client as usize
    }

    /// Returns the indices of a process's workers.
    pub(super) fn workers_of_process(&self, process: u32) -> std::ops::Range<u32> {
        let next = self.in_cluster_processes.get(process as usize + 1);
        self.in_cluster_processes[process as usize].worker..next.map_or(self.workers.len() as u32, |next| next.worker)
    }

    /// Returns the requests that `caller` sends, if it is an open-loop worker.
    #[inline]
    pub(crate) fn open_loop_requests<'m>(&self, model: &'m Model, caller: Caller) -> Option<&'m ApiRequests> {
        let Caller::Workload(worker) = caller else { return None };
        Some(&model.objects.api_load.requests[(*self.open_loop_kinds.get(worker as usize)?)?])
    }

    /// Whether only a sample of a worker's requests may be simulated.
    #[inline]
    pub(super) fn may_sample(&self, worker: u32) -> bool {
        self.sampling.is_enabled() && self.open_loop_kinds.get(worker as usize).is_some_and(Option::is_some)
    }

    /// Returns the number of requests that one counts for, if `caller` has sent it at `sent_at`.
    #[inline]
    pub(crate) fn request_weight(&self, caller: Caller, sent_at: SimTime) -> u64 {
        match caller {
            Caller::Workload(worker) if self.may_sample(worker) => {
                self.sampling.weight_at(self.client_of_worker(worker), sent_at)
            }
            _ => 1,
        }
    }

    /// Draws the time until an open-loop worker's next request, which may be the first of a sample. Returns `None` for
    /// any other worker.
    pub(super) fn draw_open_loop_interval(
        &self,
        model: &Model,
        key: RunKey,
        worker: u32,
        is_first: bool,
    ) -> Option<SimDuration> {
        let rate = self.open_loop_requests(model, Caller::Workload(worker))?.per_second
            * self.rate_factors.get(worker as usize).unwrap_or(&1.0);
        let ordinal = self.sampling.switch_count() << 32 | u64::from(self.workers[worker as usize].requests);
        let mut draw = key.draw(OPEN_LOOP_STREAM, u64::from(worker), ordinal);
        // A sample takes every nth arrival, so that its count is as precise as that of the whole load. The gap has the
        // mean and the variance of n exponential ones.
        let gap = match self.request_weight(Caller::Workload(worker), SimTime::MAX) {
            1 => draw.exponential(),
            weight if is_first => weight as f64 * draw.uniform(),
            weight => weight as f64 + (weight as f64).sqrt() * (draw.exponential() - 1.0),
        };
        let seconds = gap / rate;
        Some(SimDuration::from_secs_f64(seconds.min(2.0 * model.duration.as_secs_f64())))
    }

    /// Returns how a worker reads its watch, or `None` if it keeps up with any rate.
    pub(super) fn slow_reader(&self, model: &Model, worker: u32) -> Option<SlowReader> {
        let time_per_event = model.objects.api_load.time_per_watch_event(self.client_of_worker(worker))?;
        Some(SlowReader::new(time_per_event, model.parameters.object_bytes.pod))
    }

    /// Notes that an API server executes a worker's watch request. Returns the CPU time to send the changes that the
    /// worker has missed by lagging. As upstream, the request holds its seat for that time.
    pub(crate) fn start_replay(&mut self, model: &Model, now: SimTime, worker: u32, cache: &WatchCache) -> SimDuration {
        let reader = self.slow_reader(model, worker);
        let informer = &mut self.workers[worker as usize].informer;
        let (Some(synced_until), Some(lag)) = (informer.synced_until(), &mut informer.lag) else {
            return SimDuration::ZERO;
        };
        lag.replay_started_at = now;
        model.parameters.api_server.watch_event_cpu * PodWatch::count_replayed(synced_until, reader, cache)
    }

    /// Draws a worker's processing time between two requests.
    pub(super) fn draw_think_time(&self, parameters: &Parameters, key: RunKey, worker: u32) -> SimDuration {
        let ordinal = u64::from(self.workers[worker as usize].requests);
        parameters.workload.pace.duration(&mut key.draw(THINK_TIME_STREAM, u64::from(worker), ordinal))
    }

    /// Counts the pods that the API server examines for a worker's LIST. The watch cache has indexes by node and by
    /// namespace, so it examines no pods outside the selected node or namespace. It has no label index, so it must
    /// check a label selector against each remaining pod.
    pub(crate) fn count_pods_examined_by_list(
        &self,
        model: &Model,
        cluster: &ClusterState,
        caller: Caller,
    ) -> ExaminedPodCounts {
        let Caller::Workload(worker) = caller else { unreachable!("only workers send filtered LISTs") };
        let process = self.process_of_worker(worker);
        let selection = &model.workloads[process.client as usize].selection;
        let mut listed = ExaminedPodCounts { matched: 0, skipped: 0 };
        let mut examine = |workload: WorkloadId, pods: u64| {
            // Looking up a DaemonSet's namespace and labels is slow, so the lookups are skipped for a LIST without
            // filters.
            let spec = Spec::of(model).workload(workload.index());
            let is_in_namespace = selection.namespace.is_none() || selection.is_in_namespace(spec.namespace());
            let has_labels = selection.labels.is_empty() || selection.has_labels(spec.labels());
            if is_in_namespace && has_labels {
                listed.matched += pods;
            } else if is_in_namespace || selection.own_node {
                listed.skipped += pods;
            }
        };
        if selection.own_node {
            for pod in cluster.nodes[process.node.index()].pods() {
                examine(cluster.pods[pod.index()].deployment, 1);
            }
        } else {
            let workloads = model.deployments.len() + cluster.daemon_sets.len();
            for workload in (0..workloads as u32).map(WorkloadId) {
                examine(workload, cluster.pods.objects_of(workload));
            }
        }
        listed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_sends_a_burst_and_then_follows_the_rate_limit() {
        let mut process = Process::new(0, NodeId(0), 0, 0, (5.0, 2));
        process.start();
        let send_times = [0; 4].map(|_| process.reserve_token(SimTime::ZERO).as_nanos() / 1_000_000);
        assert_eq!(send_times, [0, 0, 200, 400]);
        assert!(process.stop() && !process.stop() && !process.is_running());
        process.start();
        let later = SimTime::ZERO + SimDuration::from_millis(1);
        assert_eq!((process.reserve_token(later), process.generation()), (later, 4), "a restart refills the bucket");
    }
}
