//! Reports the unserved requests and the outages of API clients to the metrics.
//!
//! An outage is a period in which all requests of one client fail.

use crate::api_op::{ApiOp, Caller, ClientClass, Outcome, Resource, WorkKind};
use crate::engine::clients::outage::OutageTracker;
use crate::engine::metrics::requests::schedule::{Attempt, Missed, candidate_period};
use crate::engine::network::vpc::SiteId;
use crate::engine::world::World;
use crate::plan::WorkloadCall;
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// Records a request's outcome. If the request ends an outage of its client, also records the duration of that
    /// outage.
    #[inline]
    pub(crate) fn record_client_outcome(
        &mut self,
        now: SimTime,
        started_at: SimTime,
        caller: Caller,
        op: ApiOp,
        outcome: Outcome,
    ) {
        let metrics_index = self.clients.metrics_index(&self.model, &self.vpc, caller);
        if let Some(metrics_index) = metrics_index {
            let weight = self.clients.request_weight(caller, started_at);
            self.metrics.clients.record_attempts(now, started_at, metrics_index, outcome, weight);
            if outcome == Outcome::Succeeded {
                let due_at = first_attempt_time(self, caller, op).unwrap_or(started_at);
                self.metrics.clients.logs[metrics_index].record_served(due_at, now.saturating_since(due_at), weight);
            }
        }
        if let Caller::Workload(worker) = caller
            && self.clients.may_sample(worker)
        {
            let client = self.clients.client_of_worker(worker);
            self.clients.sampling.on_response(now, started_at, client, outcome);
        }
        if outcome.is_error() || matches!(caller, Caller::Workload(_)) || self.metrics.schedules.has_blocked_lease() {
            log_attempt(self, caller, op, Attempt { sent_at: started_at, ended_at: now, outcome });
        }
        if op.work() == WorkKind::Cached && !matches!(caller, Caller::Workload(_)) {
            // The watch cache can respond while etcd is down, so a cached read does not end an outage. In-cluster
            // clients are an exception, because some of them send only cached reads.
            return;
        }
        let outage = outage_tracker(self, caller);
        if let Some(duration) = outage.record_outcome(now, started_at, outcome) {
            self.metrics.requests.record_outage(op.class(), duration);
            if let (Caller::Workload(_) | Caller::External(_), Some(metrics_index)) = (caller, metrics_index) {
                self.metrics.clients.record_outage(metrics_index, duration);
            }
        }
    }

    /// Records the outages that are still ongoing at the end of the run.
    pub(crate) fn record_ongoing_outages(&mut self, end: SimTime) {
        for worker in 0..self.clients.workers.len() as u32 {
            log_stopped_worker(self, end, worker);
        }
        for process in 0..self.clients.in_cluster_processes.len() as u32 {
            log_lost_process(self, end, process);
        }
        self.metrics.requests.log_silent_controllers(end);
        for client in 0..self.clients.external_clients.len() as u32 {
            for op in self.clients.external_clients[client as usize].retried_commands() {
                log_failed_command(self, client, op);
            }
        }
        let kubelets = self.clients.kubelets.iter().map(|kubelet| (ClientClass::Kubelet, kubelet.outage));
        let components =
            self.api.component_clients.iter().flatten().map(|client| (ClientClass::Controllers, client.outage));
        let externals = self.clients.external_clients.iter().map(|external| (external.class.into(), external.outage));
        let processes = self.clients.in_cluster_processes.iter().map(|process| (ClientClass::Workload, process.outage));
        let submitter = std::iter::once((ClientClass::Submitter, self.clients.load_generator.outage));
        for (class, outage) in kubelets.chain(components).chain(externals).chain(submitter).chain(processes) {
            if let Some(duration) = outage.longest_unresolved_outage(end) {
                self.metrics.requests.record_outage(class, duration);
            }
        }
        // The runaway clients, which fill etcd, are no client of the scenario.
        for external in self.clients.external_clients.iter().filter(|it| it.origin.site != SiteId::CONTROL_PLANE) {
            if let Some(duration) = external.outage.longest_unresolved_outage(end) {
                self.metrics.clients.record_outage(self.vpc.kind_of(external.origin.site), duration);
            }
        }
        for process in &self.clients.in_cluster_processes {
            if let Some(duration) = process.outage.longest_unresolved_outage(end) {
                self.metrics.clients.record_outage(self.model.clients.len() + process.client as usize, duration);
            }
        }
    }
}

/// Records an attempt that has ended in the metrics of its class and of its client.
#[inline]
pub(crate) fn record_attempt(world: &mut World, caller: Caller, op: ApiOp, attempt: Attempt) {
    let Attempt { sent_at, ended_at, outcome } = attempt;
    let weight = world.clients.request_weight(caller, sent_at);
    world.metrics.requests.record_outcomes((sent_at, ended_at.saturating_since(sent_at)), op, outcome, weight);
    if outcome == Outcome::Succeeded && !world.metrics.schedules.take_retried_failure(caller, op, sent_at) {
        let due_at = first_attempt_time(world, caller, op).unwrap_or(sent_at);
        world.metrics.requests.record_served((due_at, ended_at.saturating_since(due_at)), op, weight);
    }
    world.record_client_outcome(ended_at, sent_at, caller, op, outcome);
}

#[inline]
fn outage_tracker(world: &mut World, caller: Caller) -> &mut OutageTracker {
    match caller {
        Caller::Kubelet(node) => &mut world.clients.kubelets[node.index()].outage,
        Caller::Submitter(_) | Caller::Churn(_) => &mut world.clients.load_generator.outage,
        Caller::Workload(worker) => {
            let process = world.clients.workers[worker as usize].process;
            &mut world.clients.in_cluster_processes[process as usize].outage
        }
        Caller::External(client) => &mut world.clients.external_clients[client as usize].outage,
        Caller::Component(component, server) => {
            &mut world.api.component_clients[component.index()][server.index()].outage
        }
    }
}

/// Returns when an external client's command was due, if an attempt of it has failed.
#[inline]
fn first_attempt_time(world: &World, caller: Caller, op: ApiOp) -> Option<SimTime> {
    let Caller::External(client) = caller else { return None };
    world.clients.external_clients[client as usize].first_attempt_time(op)
}

/// Logs a command that gets no further attempt.
pub(super) fn log_failed_command(world: &mut World, client: u32, op: ApiOp) {
    if let Some(due_at) = world.clients.external_clients[client as usize].end_command(op) {
        log_missed(world, Caller::External(client), op.class(), Missed::one(due_at), 1);
    }
}

/// Logs the due requests that an attempt has left unserved.
fn log_attempt(world: &mut World, caller: Caller, op: ApiOp, attempt: Attempt) {
    let (schedules, parameters) = (&mut world.metrics.schedules, &world.model.parameters);
    let mut missed = [Missed::of_attempt(attempt), Missed::default()];
    match caller {
        // A kubelet that cannot register misses its heartbeats too.
        Caller::Kubelet(node) if op.resource() == Resource::Leases || matches!(op, ApiOp::RegisterNode(_)) => {
            missed[0] =
                schedules.on_lease_attempt(node.index() as u64, parameters.kubelet.lease_renew_interval, attempt);
        }
        Caller::Component(component, server) if op.resource() == Resource::Leases => {
            let sender = (component.index() as u64 + 1) << 32 | server.index() as u64;
            missed[0] = schedules.on_lease_attempt(sender, candidate_period(parameters), attempt);
        }
        Caller::Workload(worker) if world.clients.open_loop_kinds.get(worker as usize) == Some(&None) => {
            let client = world.clients.client_of_worker(worker);
            match world.model.workloads[client].does {
                WorkloadCall::Watch => missed[0] = schedules.on_watch_attempt(client, worker as usize, attempt),
                _ => missed = schedules.on_worker_attempt(client, worker as usize, attempt),
            }
        }
        // A command is logged after its last attempt.
        Caller::External(client) if attempt.outcome.is_error() => {
            return world.clients.external_clients[client as usize].note_failure(op, attempt.sent_at);
        }
        // A request that fails in the warm-up counts with its first retry after it.
        _ if attempt.sent_at < SimTime::ZERO + world.model.warm_up => {}
        // An HPA does not retry: each sync sends a new request.
        Caller::Kubelet(_) | Caller::Component(..) | Caller::Submitter(_)
            if attempt.outcome.is_error() && !matches!(op, ApiOp::ReadMetrics(_)) =>
        {
            missed[0] = schedules.on_failure_with_retries(caller, op, attempt);
        }
        _ => {}
    }
    let weight = world.clients.request_weight(caller, attempt.sent_at);
    for requests in missed {
        log_missed(world, caller, op.class(), requests, weight);
    }
}

/// Logs the requests that were due from a blocked worker until it stopped, or until the run ended.
pub(super) fn log_stopped_worker(world: &mut World, now: SimTime, worker: u32) {
    let missed =
        world.metrics.schedules.on_worker_stopped(now, world.clients.client_of_worker(worker), worker as usize);
    log_missed(world, Caller::Workload(worker), ClientClass::Workload, missed, 1);
}

/// Logs the requests that were due from a process since it was lost with its node, if it was.
pub(super) fn log_lost_process(world: &mut World, now: SimTime, process: u32) {
    let Some(since) = world.metrics.schedules.lost_processes.remove(&process) else { return };
    let model = world.model.clone();
    let client = world.clients.in_cluster_processes[process as usize].client as usize;
    for caller in world.clients.workers_of_process(process).map(Caller::Workload) {
        let period = match world.clients.open_loop_requests(&model, caller).map(|it| 1.0 / it.per_second) {
            Some(seconds) if seconds > model.duration.as_secs_f64() => continue,
            Some(seconds) => SimDuration::from_secs_f64(seconds),
            None => world.metrics.schedules.usual_period(client),
        };
        log_missed(world, caller, ClientClass::Workload, Missed::between(since, now, period), 1);
    }
}

fn log_missed(world: &mut World, caller: Caller, class: ClientClass, missed: Missed, weight: u64) {
    if missed.count() == 0 || world.model.modes.probes_off {
        return;
    }
    world.metrics.requests.logs[class as usize].record_not_served(missed, weight);
    if let Some(client) = world.clients.metrics_index(&world.model, &world.vpc, caller) {
        world.metrics.clients.logs[client].record_not_served(missed, weight);
    } else if let Caller::Kubelet(node) = caller {
        for due_at in missed.times() {
            world.metrics.struck_zone.record_due(due_at, world.cluster.nodes[node.index()].zone, None);
        }
    }
}
