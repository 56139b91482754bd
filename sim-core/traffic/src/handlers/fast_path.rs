//! The fast path, which computes a request's first attempt in a single step if nothing can go wrong with it.
//!
//! ```text
//! healthy route? -> worker free at a known time? -> each call likewise? -> response in time? -> recorded
//!       no                      no                          no                    no
//! `send_attempt`     `on_arrival_at_pod`            `on_call_ended`         `send_response`
//! ```
//!
//! At the first "no", the attempt falls back to the event-by-event handler shown below that question. This module
//! therefore contains no failure logic, and falls back whenever a failure is possible. `tests/traffic/exactness.rs`
//! checks that disabling the fast path changes no request count.

mod route;
mod upstream;

use sim_kernel::SimTime;

use super::serving::SERVICE_TIME_STREAM;
use super::{MIN_STEP_DELAY, RequestStep};
use crate::change::Impairment;
use crate::components::attempts::{AttemptPhase, Request, random_key_for_call};
use crate::components::pool::Connection;
use crate::ids::{AttemptId, FlowId};
use crate::outcomes::Cause;
use crate::traffic::Traffic;
use route::FastPathRoute;

impl Traffic {
    /// Sends the first attempt of a request or call. Returns the arrival time of the response if the fast path
    /// completes the attempt.
    #[inline(always)]
    pub(super) fn send_first_attempt<const IS_CALL: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        request: Request,
    ) -> Option<SimTime> {
        if IS_CALL && self.senders[request.flow.index()].upstream.is_some() {
            return self.send_first_upstream_attempt(now, key, request);
        }
        self.send_on_fast_path::<IS_CALL, false>(now, key, request)
    }

    #[inline(never)]
    fn send_first_upstream_attempt(&mut self, now: SimTime, key: u64, request: Request) -> Option<SimTime> {
        self.send_on_fast_path::<true, true>(now, key, request)
    }

    #[inline(always)]
    fn send_on_fast_path<const IS_CALL: bool, const IS_UPSTREAM: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        mut request: Request,
    ) -> Option<SimTime> {
        let flow = request.flow.index();
        let sender = &self.senders[flow];
        if !sender.uses_fast_path {
            return self.fall_back_before_routing(now, key, request);
        }
        // Draw the service time first, as an optimization: the processor can compute it while waiting for the
        // connection pools to load from memory.
        let mut draw = self.run_key.draw(SERVICE_TIME_STREAM, key, 0);
        let work = sender.handler.draw_work(&request, &self.run_key, [Impairment::NONE; 2], &mut draw);
        let Some((fast_route, deadline)) = self.route_on_fast_path::<IS_CALL, IS_UPSTREAM>(now, key, &mut request)
        else {
            return self.fall_back_before_routing(now, key, request);
        };
        let (sender, server) = (&mut self.senders[flow], &mut self.servers[fast_route.route.server.index()]);
        let counts = self.flows[flow].count_sent(now, self.layout.window, &mut request.tally);
        let weight = request.tally.weight();
        self.aggregator.extrapolated_requests += weight - 1;
        sender.credit_retry_budget();
        if fast_route.is_new_connection {
            counts.connections += weight;
            self.dns_lookup_count += u64::from(!IS_UPSTREAM && sender.frontend.is_none());
        }

        let Some(reservation) = server.try_reserve_worker(
            now,
            &sender.handler,
            work,
            &mut self.cores_by_node,
            self.min_significant_delay,
            self.undisturbed_until,
        ) else {
            let id = self.insert_routed_attempt::<IS_UPSTREAM>(key, request, fast_route, deadline);
            return self.fall_back_after_routing(now, id);
        };
        self.aggregator.cross_zone_hops += u64::from(fast_route.route.entry_zone != server.zone);
        counts.add_bytes(
            sender.handler.bytes_per_request,
            weight,
            [fast_route.route.entry_zone, fast_route.target_zone, server.zone],
        );
        if reservation.start > now {
            counts.add_queue_wait(reservation.start - now, weight);
        }

        let (due, makes_calls) = (reservation.end + fast_route.network_time, sender.handler.call_count > 0);
        if makes_calls || due >= self.undisturbed_until || due >= deadline {
            server.requests_in_flight += 1;
            let held = (true, server.generation, server.first_pool);
            let id = self.insert_routed_attempt::<IS_UPSTREAM>(key, request, fast_route, deadline);
            let attempt = &mut self.attempts[id];
            (attempt.is_held_by_pod, attempt.process_generation, attempt.first_outbound_pool) = held;
            if reservation.start > now {
                self.record_possible_timeout_cause(id, Cause::Queueing, reservation.expected_wait);
            }
            let (at, step) = if makes_calls {
                (reservation.end, RequestStep::MakeNextCalls(id))
            } else {
                (due, RequestStep::DeliverResponse(id))
            };
            self.request_steps.schedule(at, step);
            if !IS_UPSTREAM || self.has_regular_deadline(now, id) {
                self.enqueue_deadline(request.flow, id);
            }
            return None;
        }
        self.aggregator.thinning.record_latency(counts, &request, due - now, false);
        let conn = |opened| Connection::new(due, opened, fast_route.route);
        if !IS_CALL && sender.is_behind_layer_7_balancer() {
            sender.uses_fast_path &=
                self.targets[fast_route.route.target.index()].pool.put(conn(fast_route.backend_opened_at));
        }
        if sender.uses_connection_pool() {
            sender.uses_fast_path &=
                self.connection_pools[request.pool_index as usize].put(conn(fast_route.client_opened_at));
        }
        if IS_UPSTREAM && sender.upstream.as_ref().is_some_and(|upstream| upstream.tracks_backend_pods) {
            self.peers[request.pool_index].record_success(due);
        }
        if IS_CALL && reservation.start > now {
            let service = sender.service;
            self.record_possible_timeout_cause_in(
                request.parent_attempt,
                service,
                Cause::Queueing,
                reservation.expected_wait,
            );
        }
        Some(due)
    }

    /// Routes an attempt on the fast path and returns the route and the deadline.
    #[inline(always)]
    fn route_on_fast_path<const IS_CALL: bool, const IS_UPSTREAM: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        request: &mut Request,
    ) -> Option<(FastPathRoute, SimTime)> {
        if IS_UPSTREAM {
            return self.route_upstream_on_fast_path(now, key, request);
        }
        let deadline = now + self.senders[request.flow.index()].timeout_and_symptom.0;
        self.route_and_take_connections::<IS_CALL>(now, key, *request).map(|fast_route| (fast_route, deadline))
    }

    /// Makes the next downstream call for an attempt. If this is the last call and it completes on the fast path, also
    /// records the pod's response to the attempt.
    #[inline(always)]
    pub(super) fn make_next_call_on_fast_path(&mut self, now: SimTime, id: AttemptId) {
        let attempt = &mut self.attempts[id];
        let sender = &self.senders[attempt.request.flow.index()];
        let handler = &sender.handler;
        let is_throttled = self.servers[attempt.route.server.index()].unthrottled_window.is_some();
        if !sender.uses_fast_path
            || !handler.makes_each_call_once
            || is_throttled
            || attempt.request.sent_at < self.cluster_changed_at
        {
            return self.make_next_calls(now, id);
        }
        let (flow, client) = (FlowId(handler.first_flow.0 + attempt.next_call), attempt.route.server);
        let pool = attempt.first_outbound_pool + u32::from(attempt.next_call);
        (attempt.next_call, attempt.pending_calls) = (attempt.next_call + 1, 1);
        let is_last = attempt.next_call == handler.call_count;
        let request = Request { client: client.0, pool_index: pool, flow, ..attempt.request.child_call(now, id) };
        let key = random_key_for_call(attempt.random_key, flow, 0);
        let Some(end) = self.send_first_attempt::<true>(now, key, request) else { return };
        if !is_last {
            self.request_steps.schedule(end + MIN_STEP_DELAY, RequestStep::MakeNextCalls(id));
        } else {
            self.record_responses_up_call_chain(end, id);
        }
    }

    /// Records the response to an attempt whose last downstream call ends at `end`. Then walks up the call chain and
    /// records the response of each caller that has no other call left.
    #[inline(always)]
    fn record_responses_up_call_chain(&mut self, mut end: SimTime, mut id: AttemptId) {
        while let Some(due) = self.record_response_early(end, id) {
            let request = &self.attempts[id].request;
            if !self.senders[request.flow.index()].is_service_to_service {
                return;
            }
            let parent = request.parent_attempt;
            self.on_upstream_response(due, id);
            (end, id) = (due, parent);
            let attempt = &self.attempts[id];
            let sender = &self.senders[attempt.request.flow.index()];
            let is_last = attempt.pending_calls == 1
                && attempt.next_call == sender.handler.call_count
                && attempt.last_call_ended_at <= end;
            let is_throttled = self.servers[attempt.route.server.index()].unthrottled_window.is_some();
            if !is_last
                || is_throttled
                || !sender.uses_fast_path
                || attempt.response_error.is_some()
                || attempt.request.sent_at < self.cluster_changed_at
            {
                break;
            }
        }
        self.on_last_call_ended(end, id);
    }

    /// Records the response to an attempt before it arrives, and returns its arrival time. Returns `None` unless the
    /// response is certain to arrive before the deadline. Also returns `None` for a closed-loop user's request, and if
    /// the pod holds a worker during its calls.
    ///
    /// On success, the attempt's entry in `attempts` is freed, but stays readable until the next attempt is added.
    #[inline(always)]
    fn record_response_early(&mut self, end: SimTime, id: AttemptId) -> Option<SimTime> {
        let attempt = &self.attempts[id];
        let (flow, due) = (attempt.request.flow.index(), end + attempt.network_time);
        let sender = &mut self.senders[flow];
        let is_in_time =
            attempt.phase == AttemptPhase::AwaitingResponse && due < attempt.deadline.min(self.undisturbed_until);
        if !is_in_time
            || !(sender.is_open_loop || sender.is_service_to_service)
            || sender.handler.holds_worker_during_calls
        {
            return None;
        }
        self.servers[attempt.route.server.index()].requests_in_flight -= 1;
        let (counts, latency) =
            (&mut self.flows[flow].windows[attempt.request.tally.window()], due - attempt.request.sent_at);
        self.aggregator.thinning.record_latency(counts, &attempt.request, latency, attempt.was_held_up());
        let conn = |opened| Connection::new(due, opened, attempt.route);
        if sender.is_behind_layer_7_balancer() {
            sender.uses_fast_path &=
                self.targets[attempt.route.target.index()].pool.put(conn(attempt.backend_connection_opened_at));
        }
        if sender.uses_connection_pool() {
            sender.uses_fast_path &=
                self.connection_pools[attempt.request.pool_index as usize].put(conn(attempt.connection_opened_at));
        }
        self.attempts.release_from_pod(id);
        self.attempts.release_from_client(id);
        Some(due)
    }

    /// Adds an attempt to `attempts` when the fast path has routed it to a pod but cannot complete it.
    #[inline(always)]
    fn insert_routed_attempt<const IS_UPSTREAM: bool>(
        &mut self,
        key: u64,
        request: Request,
        fast_route: FastPathRoute,
        deadline: SimTime,
    ) -> AttemptId {
        let sender = &self.senders[request.flow.index()];
        let id = self.attempts.add(key, request);
        let attempt = &mut self.attempts[id];
        (attempt.phase, attempt.deadline, attempt.failure.at) =
            (AttemptPhase::AwaitingResponse, deadline, sender.service);
        (attempt.route, attempt.network_time) = (fast_route.route, fast_route.network_time);
        (attempt.connection_opened_at, attempt.backend_connection_opened_at) =
            (fast_route.client_opened_at, fast_route.backend_opened_at);
        if IS_UPSTREAM && self.upstream(request.flow).is_gateway_route {
            self.record_forwarding(request.parent_attempt, id);
        }
        id
    }

    /// Returns whether the deadline of an attempt sent at `now` comes from the attempt's own timeout. An attempt that a
    /// proxy forwards may instead inherit an earlier deadline from the proxy's client.
    #[inline(always)]
    fn has_regular_deadline(&self, now: SimTime, id: AttemptId) -> bool {
        self.attempts[id].deadline == now + self.senders[self.attempts[id].request.flow.index()].timeout_and_symptom.0
    }

    #[inline(always)]
    fn fall_back_before_routing(&mut self, now: SimTime, key: u64, request: Request) -> Option<SimTime> {
        let id = self.attempts.add(key, request);
        self.send_attempt(now, id);
        None
    }

    #[cold]
    #[inline(never)]
    fn fall_back_after_routing(&mut self, now: SimTime, id: AttemptId) -> Option<SimTime> {
        let (key, flow) = (self.attempts[id].random_key, self.attempts[id].request.flow);
        self.on_arrival_at_pod(now, id);
        if self.attempts.is_awaiting_response(id, key) && self.has_regular_deadline(now, id) {
            self.enqueue_deadline(flow, id);
        }
        None
    }

    #[inline(never)]
    fn on_last_call_ended(&mut self, end: SimTime, id: AttemptId) {
        self.on_call_ended(end, id, None);
    }
}
