//! Request processing in an API server: flow control, CPU time, memory, and the fan-out of changes to watchers.
//!
//! ```text
//! Arrives -> (429 | queue -> QueueDeadline: 429) -> seated -> a core, slice by slice -> etcd -> releases its seats
//!               |                                     |                                 |
//!               '------- the client's or the server's timeout expires: the request is canceled
//! ```

use crate::api_op::{ApiOp, Caller, InClusterCall, Level, Outcome, Resource, Verb, WorkKind};
use crate::cause::Cause;
use crate::engine::api_server::cores::CpuJob;
use crate::engine::api_server::flow_control::{Admission, Seat, priority_level};
use crate::engine::api_server::memory::watch_cache_memory;
use crate::engine::api_server::request_costs::RequestCosts;
use crate::engine::api_server::requests::{Request, Requests, ServerPhase};
use crate::engine::api_server::state::ApiLayer;
use crate::engine::api_server::watchers::server_notifying_kubelet;
use crate::engine::event::{Calendar, Event};
use crate::engine::world::World;
use crate::ids::{ApiServerId, RequestRef};
use crate::record::{EventKind, Weight};
use sim_kernel::{SimDuration, SimTime};

impl World {
    /// Returns a read-only view for computing the seats and CPU time of requests.
    #[inline]
    pub(crate) fn request_costs(&self) -> RequestCosts<'_> {
        RequestCosts {
            model: &self.model,
            key: self.key,
            requests: &self.requests,
            api: &self.api,
            etcd: &self.etcd,
            clients: &self.clients,
            cluster: &self.cluster,
            ec2: &self.ec2,
        }
    }

    /// Passes an authenticated request to API Priority and Fairness.
    pub(super) fn enter_flow_control(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        if !self.requests.at(slot).is_awaited() {
            return self.requests.drop_from_server(slot); // the client has already timed out
        }
        let request_ref = self.requests.handle_of(slot);
        let Request { caller, aim: op, server, .. } = *self.requests.at(slot);
        let stated_level = self.clients.open_loop_requests(&self.model, caller).and_then(|requests| requests.level);
        let level = match stated_level {
            Some(level) if self.model.parameters.flow_control.enabled => level,
            _ => priority_level(&self.model.parameters, caller, op),
        };
        let flow = self.request_costs().flow_hash(slot);
        let width = self.request_costs().required_seats(slot, level);
        let timeouts = self.clients.timeout_queues.for_request(caller, op);
        if !timeouts.is_set_by_client {
            calendar.schedule_in_lane(timeouts.request_timeout_queue, Event::ServerDeadline(request_ref));
        }
        match self.api.servers[server.index()].flow_control.start_request(now, level, flow, request_ref, width) {
            Admission::Seated(seat) => self.execute_request(now, slot, seat, calendar),
            Admission::Queued(queue) => {
                self.requests.at_mut(slot).standing = ServerPhase::Queued(level, queue);
                calendar.schedule_in_lane(timeouts.apf_wait_timeout_queue, Event::QueueDeadline(request_ref));
            }
            Admission::Rejected => self.reject_with_429(now, slot, level, calendar),
        }
        self.dispatch_queued_requests(now, server, calendar);
    }

    /// Rejects a request with 429 and `Retry-After`.
    fn reject_with_429(&mut self, now: SimTime, slot: u32, level: Level, calendar: &mut Calendar) {
        let server = self.requests.at(slot).server;
        let seconds = self.api.servers[server.index()].flow_control.record_rejection(now, level);
        self.requests.at_mut(slot).retry_after = SimDuration::from_secs_f64(seconds as f64);
        self.metrics.flow.record_rejection(now, level);
        self.send_api_response(now, slot, Outcome::TooManyRequests, calendar);
    }

    /// Rejects a request that has waited in its queue for too long.
    pub(crate) fn on_queue_timeout(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if !self.requests.is_current(request) {
            return;
        }
        let Request { standing: ServerPhase::Queued(level, _), server, .. } = *self.requests.at(request.slot) else {
            return;
        };
        self.cancel_request_on_server(now, request.slot, calendar);
        self.reject_with_429(now, request.slot, level, calendar);
        self.dispatch_queued_requests(now, server, calendar);
    }

    /// Fails a request whose server-side timeout has expired. Time spent in a queue counts toward this timeout.
    pub(crate) fn on_server_timeout(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if self.requests.is_current(request) && self.requests.at(request.slot).standing != ServerPhase::Outside {
            self.cancel_request_on_server(now, request.slot, calendar);
            self.send_api_response(now, request.slot, Outcome::ServerError, calendar);
        }
    }

    /// Cancels a request on its API server. If the request's CPU job was already submitted, the job runs to completion.
    /// The request keeps its seats until then.
    pub(super) fn cancel_request_on_server(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let request = self.requests.handle_of(slot);
        let Request { standing: server_phase, server, server_life, .. } = *self.requests.at(slot);
        let process = &mut self.api.servers[server.index()];
        if process.generation() != server_life {
            return self.requests.drop_from_server(slot);
        }
        match server_phase {
            ServerPhase::Outside | ServerPhase::Arriving | ServerPhase::Cancelled(_) => return,
            ServerPhase::Queued(level, queue) => {
                process.flow_control.cancel_queued_request(now, level, queue, request);
                self.requests.at_mut(slot).standing = ServerPhase::Outside;
            }
            ServerPhase::OnCores(seat) => self.requests.at_mut(slot).standing = ServerPhase::Cancelled(seat),
            ServerPhase::InEtcd(seat) => {
                self.requests.at_mut(slot).standing = ServerPhase::Outside;
                self.api.release_seats(&mut self.requests, now, slot, seat, calendar);
            }
        }
        self.requests.at_mut(slot).start_etcd_attempt();
        self.dispatch_queued_requests(now, server, calendar);
    }

    /// Starts to execute a request that has acquired its seats.
    fn execute_request(&mut self, now: SimTime, slot: u32, seat: Seat, calendar: &mut Calendar) {
        let Request { caller, aim: op, server, begun: started_at, .. } = *self.requests.at(slot);
        let weight = self.clients.request_weight(caller, started_at);
        self.metrics.flow.record_dispatches(seat.since, seat.level, seat.waited, weight);
        self.requests.at_mut(slot).standing = ServerPhase::OnCores(seat);
        if self.api.needs_uninitialized_watch_cache(&self.model, &self.requests, slot) {
            return self.release_seats_and_reject_with_429(now, slot, calendar);
        }
        self.allocate_list_memory(now, slot, calendar);
        let mut cpu = self.request_costs().draw_cpu_time(slot);
        if let (Caller::Workload(worker), ApiOp::Workload(InClusterCall::Watch, _)) = (caller, op) {
            cpu += self.clients.start_replay(&self.model, now, worker, &self.api.servers[server.index()].watch_cache);
        }
        if !self.etcd.is_runaway_client(caller) {
            self.metrics.api_failure_causes.add_cpu_time(
                now,
                self.clients.metrics_index(&self.model, &self.vpc, caller),
                op.class(),
                cpu * weight,
            );
        }
        let job = CpuJob::Request(self.requests.handle_of(slot));
        self.api.servers[server.index()].cores.charge_wakeup_cpu(self.model.parameters.api_server.wake_up_cpu);
        self.api.submit_cpu_job(now, server, job, cpu, calendar);
    }

    /// Allocates memory for the response to a LIST. Schedules an OOM kill of the API server if there is not enough
    /// memory.
    fn allocate_list_memory(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let Request { caller, aim: op, server, cause, .. } = *self.requests.at(slot);
        if op.verb_kind() != Verb::List || self.request_costs().uses_watch_list(op, server) {
            return;
        }
        let parameters = &self.model.parameters;
        let response_bytes =
            self.request_costs().response_object_count(caller, op) * self.request_costs().object_bytes(caller, op);
        let bytes = (response_bytes as f64 * parameters.api_server.list_memory_factor) as u64;
        let cache_bytes = watch_cache_memory(&self.model, &self.cluster);
        self.requests.at_mut(slot).memory = bytes;
        let process = &mut self.api.servers[server.index()];
        if !process.memory.allocate(bytes, cache_bytes) {
            process.out_of_memory_cause = if matches!(op, ApiOp::Workload(..)) { cause } else { None };
            let after_this_instant = now + SimDuration::from_nanos(1); // after all other events at `now`
            calendar.schedule(after_this_instant, Event::OutOfMemory(server, process.generation()));
        }
    }

    /// Responds with 429 to a request that already holds seats, and releases these seats. The caller must then call
    /// `dispatch_queued_requests`.
    fn release_seats_and_reject_with_429(&mut self, now: SimTime, slot: u32, calendar: &mut Calendar) {
        let wait = self.model.parameters.watch_cache.retry_after;
        let request = self.requests.at_mut(slot);
        request.retry_after = wait;
        if let ServerPhase::OnCores(seat) = std::mem::replace(&mut request.standing, ServerPhase::Outside) {
            self.api.release_seats(&mut self.requests, now, slot, seat, calendar);
        }
        self.send_api_response(now, slot, Outcome::TooManyRequests, calendar);
    }

    /// OOM-kills an API server's process.
    #[cold]
    pub(crate) fn on_server_out_of_memory(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        let process = &self.api.servers[server.index()];
        if process.generation() != generation || !process.is_up() {
            return;
        }
        let name = self.model.zone_name(process.zone);
        let cause = self.metrics.timeline.record(
            now,
            Weight::Turn,
            process.out_of_memory_cause,
            EventKind::ServerOutOfMemory,
            u64::from(server.0),
            || format!("API server in {name} is OOM-killed: LIST requests used up its memory"),
        );
        self.crash_api_server(now, server, cause, calendar);
    }

    /// Delivers a committed write to every API server. Each server spends CPU time to decode the object for its watch
    /// cache and to encode the object for its watchers, and ends the watches that are too far behind.
    pub(crate) fn fan_out_to_watchers(
        &mut self,
        now: SimTime,
        caller: Caller,
        op: ApiOp,
        cause: Cause,
        calendar: &mut Calendar,
    ) {
        let parameters = &self.model.parameters;
        let decoding = op.caching_cpu(self.request_costs().object_bytes(caller, op), parameters);
        let watch_event_cpu = parameters.api_server.watch_event_cpu;
        let watch_batch_cpu = parameters.api_server.watch_batch_cpu;
        let wake_up_cpu = parameters.api_server.wake_up_cpu;
        let kubelet_server = server_notifying_kubelet(&self.cluster, &self.clients, op);
        let resource = op.resource();
        let mut lagging = Vec::new();
        for server in self.api.server_ids() {
            if !self.api.servers[server.index()].is_up() {
                continue;
            }
            let watchers =
                self.request_costs().watcher_count(caller, op, server) + u64::from(kubelet_server == Some(server));
            let process = &mut self.api.servers[server.index()];
            process.watch_cache.record_change(now, resource);
            if resource == Resource::Pods {
                process.pod_watches.dispatch(now, &process.watch_cache, &mut lagging);
            }
            let cpu = decoding + watch_event_cpu * watchers;
            process.fan_out += cpu;
            process.cores.charge_wakeup_cpu(wake_up_cpu);
            process.cores.charge_fan_out_cpu(cpu);
            if process.fan_out >= watch_batch_cpu {
                let batch_cpu = std::mem::take(&mut process.fan_out);
                process.pod_watches.on_fan_out_submitted(&process.watch_cache);
                self.api.submit_cpu_job(now, server, CpuJob::FanOut, batch_cpu, calendar);
            }
        }
        for (worker, reason) in lagging {
            self.end_worker_watch(now, worker, Some((reason, cause)), calendar);
        }
    }

    /// Starts the queued requests that have acquired seats. If requests are still queued, schedules the next
    /// redistribution of seats.
    fn dispatch_queued_requests(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        while let Some((request, seat)) = self.api.servers[server.index()].flow_control.pop_dispatched() {
            self.execute_request(now, request.slot, seat, calendar);
        }
        if let Some(at) = self.api.servers[server.index()].flow_control.arm_borrowing_timer() {
            calendar.schedule(at.max(now), Event::RebalanceSeats(server));
        }
    }

    /// Handles the timer for the periodic redistribution of an API server's seats among its priority levels. This timer
    /// is set only while requests are queued.
    pub(crate) fn on_borrowing_period_end(&mut self, now: SimTime, server: ApiServerId, calendar: &mut Calendar) {
        self.api.servers[server.index()].flow_control.on_borrowing_period_end(now);
        self.dispatch_queued_requests(now, server, calendar);
    }

    /// Releases the seats that a finished write kept while its watchers were being notified.
    #[cold]
    pub(crate) fn release_final_seats(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        level: Level,
        seats: u16,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        if self.api.servers[server.index()].generation() == generation {
            self.api.servers[server.index()].flow_control.release_final_seats(now, level, seats.into());
            self.dispatch_queued_requests(now, server, calendar);
        }
    }

    /// Handles the timer of a CPU core, which fires when a job finishes or uses up its time slice.
    pub(crate) fn on_core_timer(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        core: u8,
        generation: u32,
        calendar: &mut Calendar,
    ) {
        let finished_job = self.api.servers[server.index()].cores.on_timer(now, core, generation);
        self.api.schedule_core_timers(server, calendar);
        match finished_job {
            Some(CpuJob::Request(request)) => self.on_request_cpu_done(now, request, calendar),
            Some(CpuJob::Start) => self.on_initial_lists_done(now, server, calendar),
            Some(CpuJob::Handshake(connection)) => self.on_connection_established(now, connection, calendar),
            Some(CpuJob::FanOut) => self.api.servers[server.index()].pod_watches.on_fan_out_done(),
            None => {}
        }
    }

    fn on_request_cpu_done(&mut self, now: SimTime, request: RequestRef, calendar: &mut Calendar) {
        if !self.requests.is_current(request) {
            return;
        }
        let Request { standing: server_phase, server, aim: op, cause, .. } = *self.requests.at(request.slot);
        match server_phase {
            ServerPhase::OnCores(_)
                if self.budget_view().is_refused_eviction(op) || self.refuse_pod_if_over_quota(now, op, cause) =>
            {
                self.finish_request_on_server(now, request.slot, Outcome::Withheld, calendar);
            }
            ServerPhase::OnCores(seat) => {
                self.requests.at_mut(request.slot).standing = ServerPhase::InEtcd(seat);
                if op.work() == WorkKind::Stream {
                    return self.dial_kubelet_for_exec(now, request.slot, calendar);
                }
                if op.work() == WorkKind::Cached {
                    return self.finish_request_on_server(now, request.slot, Outcome::Succeeded, calendar);
                }
                self.send_to_etcd(now, request.slot, calendar);
            }
            ServerPhase::Cancelled(seat) => {
                self.requests.at_mut(request.slot).standing = ServerPhase::Outside;
                self.api.release_seats(&mut self.requests, now, request.slot, seat, calendar);
                self.requests.free_if_over(request.slot);
                self.dispatch_queued_requests(now, server, calendar);
            }
            _ => unreachable!("a request on a core holds seats"),
        }
    }

    /// Finishes a request on its API server: releases the request's seats, starts queued requests, and sends the
    /// response.
    pub(crate) fn finish_request_on_server(
        &mut self,
        now: SimTime,
        slot: u32,
        outcome: Outcome,
        calendar: &mut Calendar,
    ) {
        let request = self.requests.at_mut(slot);
        let server = request.server;
        let server_phase = std::mem::replace(&mut request.standing, ServerPhase::Outside);
        if let ServerPhase::OnCores(seat) | ServerPhase::InEtcd(seat) = server_phase {
            if outcome == Outcome::Succeeded && self.api_fast_path.is_marked_for_sampling(self.requests.handle_of(slot))
            {
                self.record_request_sample(now, slot, seat);
            }
            self.api.release_seats(&mut self.requests, now, slot, seat, calendar);
            self.dispatch_queued_requests(now, server, calendar);
        }
        self.send_api_response(now, slot, outcome, calendar);
    }
}

impl ApiLayer {
    /// Releases the memory and seats of a finished request. If a write keeps seats for notifying its watchers,
    /// schedules their release.
    fn release_seats(&mut self, requests: &mut Requests, now: SimTime, slot: u32, seat: Seat, calendar: &mut Calendar) {
        let request = requests.at_mut(slot);
        let (server, memory) = (request.server, std::mem::take(&mut request.memory));
        let process = &mut self.servers[server.index()];
        process.memory.free(memory);
        if let Some(hold_time) = process.flow_control.finish_request(now, seat) {
            let event = Event::ReleaseFinalSeats(server, seat.level, seat.width.last, process.generation());
            calendar.schedule(now + hold_time, event);
        }
    }

    /// Submits a job to an API server's cores. [`World::on_core_timer`] runs the next step when the job has finished.
    pub(crate) fn submit_cpu_job(
        &mut self,
        now: SimTime,
        server: ApiServerId,
        job: CpuJob,
        cpu: SimDuration,
        calendar: &mut Calendar,
    ) {
        self.servers[server.index()].cores.submit(now, job, cpu);
        self.schedule_core_timers(server, calendar);
    }

    fn schedule_core_timers(&mut self, server: ApiServerId, calendar: &mut Calendar) {
        while let Some(timer) = self.servers[server.index()].cores.pop_timer() {
            calendar.schedule(timer.at, Event::Core(server, timer.core, timer.generation));
        }
    }
}
