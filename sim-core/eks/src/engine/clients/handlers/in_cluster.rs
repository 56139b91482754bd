//! In-cluster clients: programs on the nodes that use the API with a service account, such as operators and node
//! agents.
//!
//! ```text
//! start -> Due -> rate limiter -> Turn -> request -> response -> interval -> Due ...
//!                                           |-> 429: wait for Retry-After; other errors: backoff, or a hot loop
//! ```
//!
//! `worker_watches.rs` has the informers of the clients that watch.

use super::outage_metrics::{log_lost_process, log_stopped_worker};
use crate::api_op::{ApiOp, Caller, InClusterCall, Outcome, User};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::clients::connections::{ConnectionOwner, ConnectionState, Connections};
use crate::engine::clients::in_cluster::{Process, call_of, is_operator};
use crate::engine::clients::informer::{NextInformerRequest, draw_watch_timeout};
use crate::engine::clients::operator_pod::was_drained;
use crate::engine::clients::rng_keys::rng_key_of_worker;
use crate::engine::clients::state::Clients;
use crate::engine::event::steps::ApiClientStep;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{ApiServerId, Component, NodeId};
use crate::model::Model;
use crate::objects::ApiRequests;
use crate::plan::{Change, WorkloadCall};
use crate::record::{EventKind, Weight};
use sim_kernel::{RunKey, SimTime, StreamId};

const START_DELAY_STREAM: StreamId = StreamId::new("workload/start");
const FIRST_REQUEST_OFFSET_STREAM: StreamId = StreamId::new("workload/phase");
const BACKOFF_JITTER_STREAM: StreamId = StreamId::new("workload/pause");

/// The handler that schedules the requests of the workers of in-cluster clients, and opens and stops their watches.
pub(super) struct ClientWorkers<'a> {
    pub(super) model: &'a Model,
    pub(super) key: RunKey,
    pub(super) connections: &'a Connections,
    pub(super) api: &'a mut ApiLayer,
    pub(super) clients: &'a mut Clients,
}

impl World {
    #[inline]
    pub(super) fn client_workers(&mut self) -> ClientWorkers<'_> {
        ClientWorkers {
            model: &self.model,
            key: self.key,
            connections: &self.connections,
            api: &mut self.api,
            clients: &mut self.clients,
        }
    }

    /// Starts the in-cluster clients that are running at time zero. Each worker sends its first request at a random
    /// time within its request interval.
    pub(crate) fn start_in_cluster_clients(&mut self, calendar: &mut Calendar) {
        let model = self.model.clone();
        let nodes = self.cluster.node_count();
        for (client, workload) in (0..).zip(&model.workloads) {
            // An open-loop client keeps its rate in a small cluster, where its processes share nodes.
            let is_open_loop = model.objects.api_load.is_open_loop(client as usize);
            let processes =
                workload.replicas.filter(|count| *count <= nodes || is_open_loop && nodes > 0).unwrap_or(nodes);
            for index in 0..processes {
                let node = NodeId(index % nodes);
                if !self.cluster.nodes[node.index()].has_network() {
                    continue; // the client starts on this node once the node has joined
                }
                let process = self.clients.add_process(&self.model, client, node);
                self.clients.draw_senders(&model, self.key, process, index, processes);
                let origin = self.node_network().origin_of(node);
                if !is_client_deployed(&self.model, SimTime::ZERO, client) {
                    self.clients.in_cluster_processes[process as usize].connection =
                        self.connections.add(ConnectionOwner::Workload(process), origin);
                    continue;
                }
                let is_replaying = model.objects.api_load.replaying_clients.contains(&(client as usize));
                let server = is_replaying.then(|| ApiServerId((index as usize % self.api.servers.len()) as u16));
                let connection =
                    self.open_initial_connection_to(server, ConnectionOwner::Workload(process), origin, calendar);
                self.clients.in_cluster_processes[process as usize].connection = connection;
                self.clients.in_cluster_processes[process as usize].start();
                for worker in self.clients.workers_of_process(process) {
                    self.client_workers().start_at_time_zero(worker, calendar);
                }
            }
        }
    }

    /// Starts the in-cluster clients on a node whose network has become ready. These are the clients that run on every
    /// node, and the clients that ran on this node before the node failed.
    pub(crate) fn start_in_cluster_clients_on_node(&mut self, now: SimTime, node: NodeId, calendar: &mut Calendar) {
        if self.clients.processes_on(node).is_empty() {
            for client in 0..self.model.workloads.len() as u32 {
                if self.model.workloads[client as usize].replicas.is_some() {
                    continue; // a client with a fixed number of replicas moves only when it is evicted
                }
                let process = self.clients.add_process(&self.model, client, node);
                let origin = self.node_network().origin_of(node);
                self.clients.in_cluster_processes[process as usize].connection =
                    self.connections.add(ConnectionOwner::Workload(process), origin);
            }
        }
        for index in 0..self.clients.processes_on(node).len() {
            let process = self.clients.processes_on(node)[index];
            let state = &self.clients.in_cluster_processes[process as usize];
            if !state.is_running() && is_client_deployed(&self.model, now, state.client) {
                self.start_client_process(now, process, calendar);
            }
        }
    }

    /// Stops the in-cluster clients on a node that has failed.
    pub(crate) fn stop_in_cluster_clients_on_node(&mut self, now: SimTime, node: NodeId) {
        for index in 0..self.clients.processes_on(node).len() {
            let process = self.clients.processes_on(node)[index];
            let state = &self.clients.in_cluster_processes[process as usize];
            if state.is_running()
                && is_operator(&self.model, state.client as usize)
                && !was_drained(&self.cluster.nodes[node.index()])
            {
                self.metrics.schedules.lost_processes.insert(process, now);
                pause_sampling_if_lost(self, now, process);
            }
            self.stop_client_process(now, process);
        }
    }

    /// Starts the processes of an in-cluster client, except on nodes whose network is down. `step_index` is the index
    /// of the scenario step that deploys the client.
    pub(crate) fn deploy_in_cluster_client(
        &mut self,
        now: SimTime,
        step_index: u32,
        client: u32,
        calendar: &mut Calendar,
    ) {
        let text = self.model.describe(&Change::StartWorkload { workload: client as usize });
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::WorkloadStart, u64::from(step_index), || text);
        for process in 0..self.clients.in_cluster_processes.len() as u32 {
            let state = &self.clients.in_cluster_processes[process as usize];
            if state.client == client && !state.is_running() && self.cluster.nodes[state.node.index()].has_network() {
                self.start_client_process(now, process, calendar);
            }
        }
    }

    /// Restarts every running process of an in-cluster client.
    pub(crate) fn restart_in_cluster_client(&mut self, now: SimTime, client: u32, calendar: &mut Calendar) {
        let name = self.model.workloads[client as usize].name.clone();
        let message = || format!("all {name} processes restart");
        self.metrics.timeline.record(now, Weight::Turn, None, EventKind::WorkloadRestart, u64::from(client), message);
        for process in 0..self.clients.in_cluster_processes.len() as u32 {
            let state = &self.clients.in_cluster_processes[process as usize];
            if state.client == client && state.is_running() {
                self.stop_client_process(now, process);
                self.start_client_process(now, process, calendar);
            }
        }
    }

    fn start_client_process(&mut self, now: SimTime, process: u32, calendar: &mut Calendar) {
        log_lost_process(self, now, process);
        if self.clients.may_sample(self.clients.in_cluster_processes[process as usize].worker) {
            self.clients.sampling.pause_through(now);
            update_sampling(self, now, calendar);
        }
        self.clients.in_cluster_processes[process as usize].start();
        let generation = self.clients.in_cluster_processes[process as usize].generation();
        for worker in self.clients.workers_of_process(process) {
            let mut draw = self.key.draw(START_DELAY_STREAM, u64::from(worker), u64::from(generation));
            let starts_at = now
                + self.model.parameters.workload.start_spread.duration(&mut draw)
                + self.clients.draw_think_time(&self.model.parameters, self.key, worker);
            calendar.schedule(starts_at, Event::InClusterClient(worker, generation, ApiClientStep::Due));
        }
    }

    fn stop_client_process(&mut self, now: SimTime, process: u32) {
        if !self.clients.in_cluster_processes[process as usize].stop() {
            return;
        }
        self.abandon_connection(now, self.clients.in_cluster_processes[process as usize].connection);
        for worker in self.clients.workers_of_process(process) {
            self.client_workers().stop_watch(worker, None);
            self.clients.workers[worker as usize].informer.lag = None;
            log_stopped_worker(self, now, worker);
        }
        self.clients.in_cluster_processes[process as usize].outage.on_client_stopped(now);
    }

    /// Handles a timer of an in-cluster client's worker. Ignores timers that were set before the process or its watch
    /// restarted.
    pub(crate) fn handle_client_worker_event(
        &mut self,
        now: SimTime,
        worker: u32,
        generation: u32,
        step: ApiClientStep,
        calendar: &mut Calendar,
    ) {
        let process = self.clients.workers[worker as usize].process as usize;
        let current = match step {
            ApiClientStep::WatchEnded => self.clients.workers[worker as usize].informer.generation(),
            ApiClientStep::Due | ApiClientStep::Turn => self.clients.in_cluster_processes[process].generation(),
        };
        if generation != current || !self.clients.in_cluster_processes[process].is_running() {
            return;
        }
        match step {
            ApiClientStep::Due if self.clients.open_loop_kinds[worker as usize].is_some() => {
                self.metrics.clients.on_sent(
                    now,
                    self.model.clients.len() + self.clients.in_cluster_processes[process].client as usize,
                    self.clients.request_weight(Caller::Workload(worker), now),
                );
                self.send_worker_request(now, worker, calendar);
                let interval =
                    self.clients.draw_open_loop_interval(&self.model, self.key, worker, false).unwrap_or_default();
                calendar.schedule(now + interval, Event::InClusterClient(worker, generation, step));
                update_sampling(self, now, calendar);
            }
            ApiClientStep::Due => {
                let send_at = self.clients.in_cluster_processes[process].reserve_token(now);
                if send_at <= now {
                    return self.send_worker_request(now, worker, calendar);
                }
                calendar.schedule(send_at, Event::InClusterClient(worker, generation, ApiClientStep::Turn));
            }
            ApiClientStep::Turn => self.send_worker_request(now, worker, calendar),
            ApiClientStep::WatchEnded => self.end_worker_watch(now, worker, None, calendar),
        }
    }

    pub(super) fn send_worker_request(&mut self, now: SimTime, worker: u32, calendar: &mut Calendar) {
        let client = self.clients.process_of_worker(worker).client;
        let workload = &self.model.workloads[client as usize];
        let account = if workload.system { User::KubeSystem(client) } else { User::ServiceAccount(client) };
        let requests = self.clients.open_loop_requests(&self.model, Caller::Workload(worker));
        let call = match (workload.does, self.clients.workers[worker as usize].informer.next()) {
            (WorkloadCall::Watch, NextInformerRequest::List) => InClusterCall::Fill,
            (does, _) => call_of(does, requests.unwrap_or(&ApiRequests::default())),
        };
        let cause = self.clients.workers[worker as usize].informer.lag.and_then(|lag| lag.event);
        self.send_api_request(now, Caller::Workload(worker), ApiOp::Workload(call, account), cause, calendar);
    }

    /// Handles the outcome of a request from an in-cluster client's worker.
    pub(crate) fn on_client_worker_response(
        &mut self,
        now: SimTime,
        worker: u32,
        op: ApiOp,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        if self.clients.open_loop_kinds[worker as usize].is_some() {
            return update_sampling(self, now, calendar);
        }
        let informer = &mut self.clients.workers[worker as usize].informer;
        match (outcome, op) {
            (Outcome::Succeeded, ApiOp::Workload(InClusterCall::Fill, _)) => {
                informer.record_list(now);
                self.send_worker_request(now, worker, calendar);
            }
            (Outcome::Succeeded, ApiOp::Workload(InClusterCall::Watch, _)) => {
                self.on_worker_watch_accepted(now, worker, calendar)
            }
            (Outcome::Succeeded, _) => {
                let interval = self.model.workloads[self.clients.client_of_worker(worker)].interval;
                self.client_workers().schedule_request(now + interval, worker, calendar);
            }
            (Outcome::TooManyRequests, _) if informer.try_count_retry(self.model.parameters.informer.retries) => {
                let retry_at = now + self.clients.current_retry_after;
                self.client_workers().schedule_request(retry_at, worker, calendar);
            }
            _ => self.client_workers().retry_request(now, worker, calendar),
        }
    }
}

impl ClientWorkers<'_> {
    fn start_at_time_zero(&mut self, worker: u32, calendar: &mut Calendar) {
        let fraction = self.key.draw(FIRST_REQUEST_OFFSET_STREAM, u64::from(worker), 0).uniform();
        let state = self.clients.process_of_worker(worker);
        let workload = &self.model.workloads[state.client as usize];
        if let Some(interval) = self.clients.draw_open_loop_interval(self.model, self.key, worker, true) {
            let due = Event::InClusterClient(worker, state.generation(), ApiClientStep::Due);
            return calendar.schedule(SimTime::ZERO + interval, due);
        }
        if workload.does != WorkloadCall::Watch {
            let first = SimTime::ZERO
                + workload.interval.scaled(fraction)
                + self.clients.draw_think_time(&self.model.parameters, self.key, worker);
            return calendar.schedule(first, Event::InClusterClient(worker, state.generation(), ApiClientStep::Due));
        }
        let ConnectionState::Open { server, .. } = self.connections.at(state.connection).state else { return };
        self.clients.workers[worker as usize].informer.record_list(SimTime::ZERO);
        let generation = self.open_watch(SimTime::ZERO, worker, server);
        let ends_at = SimTime::ZERO
            + draw_watch_timeout(&self.model.parameters, self.key, rng_key_of_worker(worker), generation)
                .scaled(fraction);
        calendar.schedule(ends_at, Event::InClusterClient(worker, generation, ApiClientStep::WatchEnded));
    }

    /// Schedules the retry of a worker's failed request. A client that is configured without backoff retries
    /// immediately.
    pub(super) fn retry_request(&mut self, now: SimTime, worker: u32, calendar: &mut Calendar) {
        if !self.model.workloads[self.clients.client_of_worker(worker)].back_off {
            return self.schedule_request(now, worker, calendar);
        }
        let backoff = &mut self.clients.workers[worker as usize].informer.backoff;
        let fraction = self.key.draw(BACKOFF_JITTER_STREAM, u64::from(worker), backoff.failures()).uniform();
        let delay = backoff.record_failure(now, fraction, &self.model.parameters.informer);
        self.schedule_request(now + delay, worker, calendar);
    }

    fn schedule_request(&mut self, at: SimTime, worker: u32, calendar: &mut Calendar) {
        let generation = self.clients.process_of_worker(worker).generation();
        let think_time = self.clients.draw_think_time(&self.model.parameters, self.key, worker);
        calendar.schedule(at + think_time, Event::InClusterClient(worker, generation, ApiClientStep::Due));
    }
}

/// Moves the operators whose pods have been deleted. `leader` is the generation of the leading controller manager.
pub(crate) fn replace_evicted_operators(world: &mut World, now: SimTime, leader: u32, calendar: &mut Calendar) {
    for index in 0..world.clients.operators.len() {
        let process = world.clients.operators[index].process;
        let Process { client, node, connection, .. } = world.clients.in_cluster_processes[process as usize];
        let node = &world.cluster.nodes[node.index()];
        let is_deleted = world.clients.operators[index].check_deletion(now, node, leader, &world.model.parameters);
        pause_sampling_if_lost(world, now, process);
        if !is_deleted {
            continue;
        }
        let is_deployed = is_client_deployed(&world.model, now, client);
        world.stop_client_process(now, process);
        let has_scheduler = world.api.leader(Component::Scheduler).is_some();
        let new_node = if has_scheduler { world.clients.node_for_operator(&world.cluster) } else { None };
        match new_node {
            Some(new_node) => {
                world.clients.move_operator(index, new_node);
                world.connections.at_mut(connection).origin = world.node_network().origin_of(new_node);
                if is_deployed {
                    world.start_client_process(now, process, calendar);
                }
            }
            None if is_deployed => {
                world.metrics.schedules.lost_processes.entry(process).or_insert(now);
            }
            None => {}
        }
    }
}

/// Pauses sampling while a process is lost with its node. Each request that is due from it then counts as missed, so
/// the requests of its replicas must be counted one by one too.
fn pause_sampling_if_lost(world: &mut World, now: SimTime, process: u32) {
    let worker = world.clients.in_cluster_processes[process as usize].worker;
    if world.clients.may_sample(worker) && world.metrics.schedules.lost_processes.contains_key(&process) {
        world.clients.sampling.pause_through(now + world.model.parameters.node_lifecycle.grace_period);
    }
}

/// Pauses or resumes the sampling of open-loop requests. The next request of each worker is then drawn again.
pub(super) fn update_sampling(world: &mut World, now: SimTime, calendar: &mut Calendar) {
    let clients = &mut world.clients;
    if !clients.sampling.is_enabled() {
        return;
    }
    clients.sampling.pause_if_control_plane_is_disturbed(now, &world.api, &world.etcd, &world.faults);
    if !clients.sampling.update(now) {
        return;
    }
    for index in 0..clients.in_cluster_processes.len() {
        let process = &clients.in_cluster_processes[index];
        if !process.is_running() || !clients.may_sample(process.worker) {
            continue;
        }
        clients.in_cluster_processes[index].cancel_timers();
        let generation = clients.in_cluster_processes[index].generation();
        for worker in clients.workers_of_process(index as u32) {
            let interval = clients.draw_open_loop_interval(&world.model, world.key, worker, true).unwrap_or_default();
            calendar.schedule(now + interval, Event::InClusterClient(worker, generation, ApiClientStep::Due));
        }
    }
}

/// Returns whether an in-cluster client is deployed at `now`. If a scenario step starts the client, the client is
/// deployed only from that step's time.
fn is_client_deployed(model: &Model, now: SimTime, client: u32) -> bool {
    let starts_client = |change: &Change| *change == Change::StartWorkload { workload: client as usize };
    model.steps.iter().all(|step| step.at <= now || !starts_client(&step.change))
}
