//! Reports the unserved requests and the outages of API clients to the metrics.
//!
//! An outage is a period in which all requests of one client fail.

use crate::api_op::{ApiOp, Caller, ClientClass, Outcome, Resource, WorkKind};
use crate::engine::metrics::requests::schedule::{Attempt, Missed};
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
        let metrics_index = self.client_metrics_index(caller);
        if let Some(metrics_index) = metrics_index {
            let weight = self.clients.request_weight(caller, started_at);
            self.metrics.clients.record_attempts(now, started_at, metrics_index, outcome, weight);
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
        if let (Caller::External(client), Some(metrics_index)) = (caller, metrics_index) {
            let outage = &mut self.clients.external_clients[client as usize].users_outage;
            if let Some(duration) = outage.hears(now, started_at, outcome) {
                self.metrics.clients.outage(metrics_index, duration);
            }
        }
        let outage = match caller {
            Caller::Kubelet(node) => &mut self.clients.kubelets[node.index()].outage,
            Caller::Submitter(_) | Caller::Churn(_) => &mut self.clients.load_generator.outage,
            Caller::Workload(worker) => {
                let process = self.clients.workers[worker as usize].process;
                &mut self.clients.in_cluster_processes[process as usize].outage
            }
            Caller::External(client) => &mut self.clients.external_clients[client as usize].outage,
            Caller::Component(component, server) => {
                &mut self.api.component_clients[component.index()][server.index()].outage
            }
        };
        if let Some(duration) = outage.hears(now, started_at, outcome) {
            self.metrics.requests.outage(op.class(), duration);
            if let (Caller::Workload(_), Some(metrics_index)) = (caller, metrics_index) {
                self.metrics.clients.outage(metrics_index, duration);
            }
        }
    }

    /// Returns the caller's index in the per-client metrics. These metrics list the external clients first, and then
    /// the in-cluster clients. Returns `None` for any other kind of caller.
    #[inline]
    pub(crate) fn client_metrics_index(&self, caller: Caller) -> Option<usize> {
        match caller {
            Caller::External(client) => {
                Some(self.vpc.kind_of(self.clients.external_clients[client as usize].origin.site))
            }
            Caller::Workload(_) if caller.as_autoscaler_lease_client().is_some() => None,
            Caller::Workload(worker) => Some(self.model.clients.len() + self.clients.client_of_worker(worker)),
            _ => None,
        }
    }

    /// Records the outages that are still ongoing at the end of the run.
    pub(crate) fn record_ongoing_outages(&mut self, end: SimTime) {
        (0..self.clients.workers.len() as u32).for_each(|worker| log_stopped_worker(self, end, worker));
        (0..self.clients.in_cluster_processes.len() as u32).for_each(|process| log_lost_process(self, end, process));
        self.metrics.requests.log_silent_controllers(end);
        let kubelets = self.clients.kubelets.iter().map(|kubelet| (ClientClass::Kubelet, kubelet.outage));
        let components =
            self.api.component_clients.iter().flatten().map(|client| (ClientClass::Controllers, client.outage));
        let externals = self.clients.external_clients.iter().map(|external| (external.class.into(), external.outage));
        let processes = self.clients.in_cluster_processes.iter().map(|process| (ClientClass::Workload, process.outage));
        let submitter = std::iter::once((ClientClass::Submitter, self.clients.load_generator.outage));
        for (class, outage) in kubelets.chain(components).chain(externals).chain(submitter).chain(processes) {
            if let Some(duration) = outage.lasts(end) {
                self.metrics.requests.outage(class, duration);
            }
        }
        for external in &self.clients.external_clients {
            if let Some(duration) = external.users_outage.lasts(end) {
                self.metrics.clients.outage(self.vpc.kind_of(external.origin.site), duration);
            }
        }
        for process in &self.clients.in_cluster_processes {
            if let Some(duration) = process.outage.lasts(end) {
                self.metrics.clients.outage(self.model.clients.len() + process.client as usize, duration);
            }
        }
    }
}

/// Logs the due requests that an attempt has left unserved.
fn log_attempt(world: &mut World, caller: Caller, op: ApiOp, attempt: Attempt) {
    let (schedules, parameters) = (&mut world.metrics.schedules, &world.model.parameters);
    let mut missed = [Missed::of_attempt(attempt), Missed::default()];
    match caller {
        Caller::Kubelet(node) if op.resource() == Resource::Leases => {
            missed[0] =
                schedules.on_lease_attempt(node.index() as u64, parameters.kubelet.lease_renew_interval, attempt);
        }
        Caller::Component(component, server) if op.resource() == Resource::Leases => {
            let sender = (component.index() as u64 + 1) << 32 | server.index() as u64;
            missed[0] = schedules.on_lease_attempt(sender, parameters.leader_election.retry_period, attempt);
        }
        Caller::Workload(worker) if world.clients.open_loop_kinds.get(worker as usize) == Some(&None) => {
            let client = world.clients.client_of_worker(worker);
            if world.model.workloads[client].does != WorkloadCall::Watch {
                missed = schedules.on_worker_attempt(client, worker as usize, attempt);
            }
        }
        _ => {}
    }
    let weight = world.clients.request_weight(caller, attempt.sent_at);
    missed.into_iter().for_each(|missed| log_missed(world, caller, op.class(), missed, weight));
}

/// Logs the requests that were due from a blocked worker until it stopped, or until the run ended.
pub(super) fn log_stopped_worker(world: &mut World, now: SimTime, worker: u32) {
    let missed =
        world.metrics.schedules.on_worker_stopped(now, world.clients.client_of_worker(worker), worker as usize);
    log_missed(world, Caller::Workload(worker), ClientClass::Workload, missed, 1);
}

/// Returns for how long requests are due from a process that is lost with its node, if any are. The model does not move
/// the process, so they are due only until Kubernetes would have evicted its pod.
pub(super) fn time_due_after_loss(world: &World, process: u32) -> Option<SimDuration> {
    let (model, client) = (&world.model, world.clients.in_cluster_processes[process as usize].client as usize);
    let is_operator =
        model.workloads[client].replicas.is_some() && !model.objects.api_load.replaying_clients.contains(&client);
    if !is_operator || model.workloads[client].does == WorkloadCall::Watch {
        return None;
    }
    Some(model.parameters.node_lifecycle.grace_period + model.parameters.node_lifecycle.toleration)
}

/// Logs the requests that were due from a process since it was lost with its node, if it was.
pub(super) fn log_lost_process(world: &mut World, now: SimTime, process: u32) {
    let Some(since) = world.metrics.schedules.lost_processes.remove(&process) else { return };
    let Some(time_due) = time_due_after_loss(world, process) else { return };
    let (model, until) = (world.model.clone(), now.min(since + time_due));
    let client = world.clients.in_cluster_processes[process as usize].client as usize;
    for caller in world.clients.workers_of_process(process).map(Caller::Workload) {
        let period = match world.clients.open_loop_requests(&model, caller).map(|it| 1.0 / it.per_second) {
            Some(seconds) if seconds > model.duration.as_secs_f64() => continue,
            Some(seconds) => SimDuration::from_secs_f64(seconds),
            None => world.metrics.schedules.usual_period(client),
        };
        log_missed(world, caller, ClientClass::Workload, Missed::between(since, until, period), 1);
    }
}

fn log_missed(world: &mut World, caller: Caller, class: ClientClass, missed: Missed, weight: u64) {
    if world.model.modes.probes_off {
        return;
    }
    for due_at in missed.times() {
        world.metrics.requests.logs[class as usize].record_not_served(due_at, weight);
        if let Some(client) = world.client_metrics_index(caller) {
            world.metrics.clients.logs[client].record_not_served(due_at, weight);
        } else if let Caller::Kubelet(node) = caller {
            world.metrics.struck_zone.record_due(due_at, world.cluster.nodes[node.index()].zone, None);
        }
    }
}
