//! The processing of a request in its pod.
//!
//! ```text
//! (503 | queue) -> worker -> processing, once CPU is available -> downstream calls -> response
//! ```

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::RequestStep;
use crate::change::Process;
use crate::components::attempts::{Attempt, AttemptPhase};
use crate::components::fabric::NetworkPath;
use crate::components::service::RequestWork;
use crate::ids::{AttemptId, ServerId};
use crate::outcomes::{Cause, Failure, Symptom};
use crate::traffic::Traffic;

pub const SERVICE_TIME_STREAM: StreamId = StreamId::new("traffic/work");
/// A request waits this long for CPU soon after its pod or node has run out of it, and rarely before.
const LONG_CPU_WAIT: SimDuration = SimDuration::from_millis(50);

impl Traffic {
    #[inline(always)]
    pub(super) fn on_arrival_at_pod(&mut self, now: SimTime, id: AttemptId) {
        let attempt = &mut self.attempts[id];
        let server_id = attempt.route.server;
        let server = &mut self.servers[server_id.index()];
        if server.process == Process::Frozen {
            return self.on_arrival_at_frozen_pod(now, id);
        }
        (attempt.is_held_by_pod, attempt.process_generation, attempt.first_outbound_pool) =
            (true, server.generation, server.first_pool);
        server.requests_in_flight += 1;
        if server.queue.is_empty() && server.workers.try_take(now) {
            self.count_accepted_attempt(id);
            return self.start_work(now, id);
        }
        let (length, expected_wait) = server.queue_length_and_wait(now);
        if length < self.layout.services[server.service.index()].queue as usize {
            server.queue.push_back((now, id));
            if server.queue.len() == 1 {
                self.schedule_queue_check_for_next_free_worker(server_id);
            }
            self.count_accepted_attempt(id);
            self.record_possible_timeout_cause(id, Cause::Queueing, expected_wait);
        } else {
            attempt.response_error =
                Some(Failure { symptom: Symptom::Http503, cause: Cause::QueueFull, at: server.service });
            self.send_response(now, id);
        }
    }

    #[inline(always)]
    pub(super) fn count_accepted_attempt(&mut self, id: AttemptId) {
        let route = self.attempts[id].route;
        let server = &mut self.servers[route.server.index()];
        server.accepted_requests += 1;
        let (bytes, zone) = (self.layout.services[server.service.index()].bytes, server.zone);
        self.aggregator.cross_zone_hops += u64::from(route.entry_zone != zone);
        let via = self.targets.get(route.target.index()).map_or(route.entry_zone, |target| target.zone);
        let weight = self.weight_of(id);
        self.window_counts_mut(id).add_bytes(bytes, weight, [route.entry_zone, via, zone]);
    }

    /// Starts the work of an attempt that has acquired a worker.
    fn start_work(&mut self, now: SimTime, id: AttemptId) {
        let end = now + self.draw_work_and_reserve_cpu(now, id);
        let attempt = &self.attempts[id];
        let service = &self.layout.services[self.servers[attempt.route.server.index()].service.index()];
        // A request that lacks DNS still tries its first calls, whose lookups keep the load on CoreDNS.
        let makes_calls = !service.calls.is_empty() && attempt.response_error.is_none_or(|it| it.cause == Cause::Dns);
        if !(makes_calls && service.holds_worker) {
            self.release_worker(end, attempt.route.server);
        }
        if makes_calls {
            self.request_steps.schedule(end, RequestStep::MakeNextCalls(id))
        } else {
            self.send_response(end, id)
        }
    }

    /// Draws an attempt's service time and whether the application returns an error. Charges the attempt's CPU time to
    /// the pod. Returns how long the work takes, including the wait for CPU.
    #[inline(always)]
    fn draw_work_and_reserve_cpu(&mut self, now: SimTime, id: AttemptId) -> SimDuration {
        let attempt = &mut self.attempts[id];
        let server = &mut self.servers[attempt.route.server.index()];
        let (pod, service) = (server.impairment, self.services[server.service.index()].impairment);
        let mut draw = self.run_key.draw(SERVICE_TIME_STREAM, attempt.random_key, 0);
        let RequestWork { service_time: time, cpu } = self.handler_settings[server.service.index()].draw_work(
            &attempt.request,
            &self.run_key,
            [pod, service],
            &mut draw,
        );
        let errors = pod.errors + service.errors - pod.errors * service.errors;
        if errors > 0.0 && draw.chance(errors) {
            let cause = self.services[server.service.index()].error_cause;
            attempt.response_error = Some(Failure { symptom: Symptom::Http500, cause, at: server.service });
        }
        let cpu_wait = server.reserve_cpu(&mut self.cores_by_node, now, cpu);
        let cpu_wait = cpu_wait + server.add_throttling_delay(now, time, cpu_wait);
        attempt.network_time += server.response_delay;
        let service_time = time + server.response_delay;
        if service_time >= self.min_significant_delay {
            self.record_possible_timeout_cause(id, Cause::Slow, service_time);
        }
        if cpu_wait > SimDuration::ZERO {
            self.window_counts_mut(id).throttled += self.weight_of(id);
            self.record_possible_timeout_cause(id, Cause::Throttled, cpu_wait);
            if cpu_wait >= LONG_CPU_WAIT {
                self.long_cpu_wait_at = Some(now);
            }
        }
        time + cpu_wait
    }

    #[inline(always)]
    pub(super) fn remove_from_pod(&mut self, id: AttemptId) {
        let attempt = &self.attempts[id];
        let server = &mut self.servers[attempt.route.server.index()];
        server.requests_in_flight -= u32::from(server.generation == attempt.process_generation);
        self.attempts.release_from_pod(id);
    }

    #[inline(always)]
    pub(super) fn release_worker(&mut self, at: SimTime, id: ServerId) {
        let server = &mut self.servers[id.index()];
        if self.is_fast_path_disabled {
            return self.request_steps.schedule(at, RequestStep::WorkerFree(id, server.generation));
        }
        server.workers.release_at(at);
        if !server.queue.is_empty() {
            self.schedule_queue_check(at, id);
        }
    }

    fn schedule_queue_check_for_next_free_worker(&mut self, id: ServerId) {
        self.schedule_queue_check(self.servers[id.index()].workers.earliest_end_time(), id);
    }

    /// Schedules a check of the pod's queue at `at`, unless an earlier check is scheduled.
    pub(super) fn schedule_queue_check(&mut self, at: SimTime, id: ServerId) {
        let server = &mut self.servers[id.index()];
        if at < server.next_queue_check_at {
            server.next_queue_check_at = at;
            self.request_steps.schedule(at, RequestStep::ServeQueue(id));
        }
    }

    pub(super) fn on_queue_check(&mut self, now: SimTime, id: ServerId) {
        // Ignore this event if an earlier queue check has replaced it. Handling it would schedule a duplicate check.
        if self.servers[id.index()].next_queue_check_at != now {
            return;
        }
        self.serve_queue(now, id);
        self.servers[id.index()].next_queue_check_at = SimTime::MAX;
        let server = &self.servers[id.index()];
        if !server.queue.is_empty() && server.process != Process::Frozen {
            self.schedule_queue_check_for_next_free_worker(id);
        }
    }

    pub(super) fn on_worker_free(&mut self, now: SimTime, id: ServerId, generation: u16) {
        if self.servers[id.index()].generation == generation {
            self.servers[id.index()].workers.release();
            self.serve_queue(now, id);
        }
    }

    fn serve_queue(&mut self, now: SimTime, server: ServerId) {
        if self.servers[server.index()].process == Process::Frozen {
            return;
        }
        let drops_abandoned =
            self.handler_settings[self.servers[server.index()].service.index()].drops_abandoned_requests;
        while let Some(&(queued_at, id)) = self.servers[server.index()].queue.front()
            && self.servers[server.index()].workers.try_take(now)
        {
            self.servers[server.index()].queue.pop_front();
            if drops_abandoned && self.attempts[id].phase != AttemptPhase::AwaitingResponse {
                self.servers[server.index()].workers.release();
                self.remove_from_pod(id);
                continue;
            }
            let weight = self.weight_of(id);
            self.window_counts_mut(id).add_queue_wait(now - queued_at, weight);
            if now - queued_at >= self.min_significant_delay {
                self.record_possible_timeout_cause(id, Cause::Queueing, now - queued_at);
            }
            self.start_work(now, id);
        }
    }

    /// Returns the reason why the pod that is handling an attempt can no longer work on it, if there is one.
    #[inline(always)]
    pub(super) fn work_interruption_cause(&self, attempt: &Attempt) -> Option<Cause> {
        if attempt.request.sent_at >= self.cluster_changed_at {
            return None;
        }
        let server = &self.servers[attempt.route.server.index()];
        let killed = (server.generation != attempt.process_generation).then_some(Cause::PodKilled);
        let frozen = (server.process == Process::Frozen).then_some(Cause::PodFrozen);
        self.fabric.path_to_node(server.zone, server.node).err().or(killed).or(frozen)
    }

    /// Returns the reason why the response to an attempt cannot reach the client, if any.
    #[inline(always)]
    pub(super) fn response_loss_cause(&self, attempt: &Attempt) -> Option<Cause> {
        if attempt.request.sent_at >= self.cluster_changed_at {
            return None;
        }
        self.response_loss_cause_after_cluster_change(attempt)
    }

    #[cold]
    fn response_loss_cause_after_cluster_change(&self, attempt: &Attempt) -> Option<Cause> {
        match self.response_path(attempt) {
            Err(Cause::BalancerUnreachable) => Some(Cause::BalancerUnreachable),
            path => self.work_interruption_cause(attempt).or(path.err()),
        }
    }

    /// Returns the network path from an attempt's pod back to its client, or the reason why that path is down.
    pub(super) fn response_path(&self, attempt: &Attempt) -> Result<NetworkPath, Cause> {
        let sender = &self.senders[attempt.request.flow.index()];
        let last_leg = match sender.frontend {
            Some(_) => self.fabric.path_to_balancer(attempt.route.entry_zone)?,
            None if sender.is_service_to_service => self.servers[attempt.request.client as usize].interface_path,
            None => NetworkPath::default(),
        };
        let path = self.path_from_sender(&attempt.request, attempt.route)?;
        if last_leg.loss >= 1.0 { Err(Cause::Network) } else { Ok(path.followed_by(last_leg)) }
    }
}
