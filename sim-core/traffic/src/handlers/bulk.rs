//! The fast path, which computes an uneventful first attempt in a single step.
//!
//! ```text
//! healthy route? -> worker free at a known time? -> each call likewise? -> response in time? -> recorded
//!       no                      no                          no                    no
//!     `send`               `reach_pod`                `call_ended`             `reply`
//! ```
//!
//! At the first "no", the attempt falls back to the event-by-event handlers. This module therefore contains no failure
//! logic, and falls back in any case of doubt. `tests/traffic/exactness.rs` checks that disabling it changes no count.

mod clear_way;
mod upstream_way;

use sim_kernel::SimTime;

use super::serving::WORK;
use super::{Step, TICK};
use crate::change::Impairment;
use crate::components::pool::Connection;
use crate::components::tries::{Phase, Request, key_of_call};
use crate::facts::Cause;
use crate::ids::{FlowId, TryId};
use crate::traffic::Traffic;
use clear_way::ClearWay;

impl Traffic {
    /// Sends the first attempt of a request or call. Returns the arrival time of the response if the fast path
    /// completes it.
    #[inline(always)]
    pub(super) fn send_first<const IS_CALL: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        request: Request,
    ) -> Option<SimTime> {
        if IS_CALL && self.senders[request.flow.index()].upstream.is_some() {
            return self.send_first_upstream(now, key, request);
        }
        self.send_in_bulk::<IS_CALL, false>(now, key, request)
    }

    #[inline(never)]
    fn send_first_upstream(&mut self, now: SimTime, key: u64, request: Request) -> Option<SimTime> {
        self.send_in_bulk::<true, true>(now, key, request)
    }

    #[inline(always)]
    fn send_in_bulk<const IS_CALL: bool, const IS_UPSTREAM: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        mut request: Request,
    ) -> Option<SimTime> {
        let flow = request.flow.index();
        let sender = &self.senders[flow];
        if !sender.books_ahead {
            return self.go_on_at_client(now, key, request);
        }
        // Drawn first, so that the computation overlaps with loading the connection pools from memory.
        let mut draw = self.run.draw(WORK, key, 0);
        let work = sender.handler.draw_work(&request, (&self.run, key), [Impairment::NONE; 2], &mut draw);
        let Some((way, deadline)) = self.take_way::<IS_CALL, IS_UPSTREAM>(now, key, &mut request) else {
            return self.go_on_at_client(now, key, request);
        };
        let (sender, server) = (&mut self.senders[flow], &mut self.servers[way.route.server.index()]);
        let (window, counts) = self.flows[flow].count_sent(now, self.layout.window);
        request.window = window;
        sender.earn();
        if way.is_new {
            counts.connections += 1;
            self.look_ups += u64::from(!IS_UPSTREAM && sender.front.is_none());
        }

        let Some(job) = server.book(now, &sender.handler, work, &mut self.cores, self.notable_delay, self.horizon)
        else {
            let id = self.enter::<IS_UPSTREAM>(key, request, way, deadline);
            return self.go_on_at_pod(now, id);
        };
        counts.carry(sender.handler.bytes, [way.route.from, way.via, server.zone]);
        if job.start > now {
            counts.wait(job.start - now);
        }

        let (due, makes_calls) = (job.end + way.travel, sender.handler.calls > 0);
        if makes_calls || due >= self.horizon || due >= deadline {
            server.in_flight += 1;
            let held = (true, server.life, server.first_pool);
            let id = self.enter::<IS_UPSTREAM>(key, request, way, deadline);
            let this = &mut self.tries[id];
            (this.is_held, this.life, this.first_pool) = held;
            if job.start > now {
                self.blame(id, Cause::Queueing, job.expected_wait);
            }
            let (at, step) = if makes_calls { (job.end, Step::Call(id)) } else { (due, Step::Answer(id)) };
            self.steps.schedule(at, step);
            if !IS_UPSTREAM || self.has_own_deadline(now, id) {
                self.watch_deadline(request.flow, id);
            }
            return None;
        }
        counts.latencies.record(due - now);
        let kept = |opened| Connection::new(due, opened, way.route);
        if !IS_CALL && sender.is_proxied() {
            sender.books_ahead &= self.targets[way.route.target.index()].pool.put(kept(way.opened_behind));
        }
        if sender.is_pooled() {
            sender.books_ahead &= self.pools[request.pool as usize].put(kept(way.opened));
        }
        if IS_UPSTREAM && sender.upstream.as_ref().is_some_and(|upstream| upstream.tracks_peers) {
            self.peers[request.pool].succeed(due);
        }
        if IS_CALL && job.start > now {
            let service = sender.service;
            self.blame_service(request.parent, service, Cause::Queueing, job.expected_wait);
        }
        Some(due)
    }

    /// Routes an attempt on the fast path and returns the route and the deadline.
    #[inline(always)]
    fn take_way<const IS_CALL: bool, const IS_UPSTREAM: bool>(
        &mut self,
        now: SimTime,
        key: u64,
        request: &mut Request,
    ) -> Option<(ClearWay, SimTime)> {
        if IS_UPSTREAM {
            return self.take_upstream_way(now, key, request);
        }
        let deadline = now + self.senders[request.flow.index()].timeout.0;
        self.take_clear_way::<IS_CALL>(now, key, *request).map(|way| (way, deadline))
    }

    /// Makes an attempt's next call. If that is the last call and completes on the fast path, also records the
    /// attempt's response.
    #[inline(always)]
    pub(super) fn call_in_bulk(&mut self, now: SimTime, id: TryId) {
        let this = &mut self.tries[id];
        let sender = &self.senders[this.request.flow.index()];
        let handler = &sender.handler;
        let is_throttled = self.servers[this.route.server.index()].run_window.is_some();
        if !sender.books_ahead || !handler.calls_each_once || is_throttled || this.request.sent < self.changed {
            return self.call(now, id);
        }
        let (flow, client) = (FlowId(handler.first_flow.0 + this.next_call), this.route.server);
        let pool = this.first_pool + u32::from(this.next_call);
        (this.next_call, this.pending) = (this.next_call + 1, 1);
        let is_last = this.next_call == handler.calls;
        let request = Request { client: client.0, pool, flow, ..this.request.call(now, id) };
        let key = key_of_call(this.key, flow, 0);
        let Some(end) = self.send_first::<true>(now, key, request) else { return };
        if !is_last {
            self.steps.schedule(end + TICK, Step::Call(id));
        } else {
            self.book_answers(end, id);
        }
    }

    /// Records the response of an attempt whose last call ends at `end`, and those of its ancestors that wait for
    /// nothing else.
    #[inline(always)]
    fn book_answers(&mut self, mut end: SimTime, mut id: TryId) {
        while let Some(due) = self.book_answer(end, id) {
            let request = &self.tries[id].request;
            if !self.senders[request.flow.index()].is_call {
                return;
            }
            let parent = request.parent;
            self.upstream_answered(due, id);
            (end, id) = (due, parent);
            let this = &self.tries[id];
            let sender = &self.senders[this.request.flow.index()];
            let is_last = this.pending == 1 && this.next_call == sender.handler.calls && this.calls_end <= end;
            let is_throttled = self.servers[this.route.server.index()].run_window.is_some();
            if !is_last
                || is_throttled
                || !sender.books_ahead
                || this.error.is_some()
                || this.request.sent < self.changed
            {
                break;
            }
        }
        self.last_call_ended(end, id);
    }

    /// Records the response to a call or an open-loop request if it is certain to arrive in time, and returns its
    /// arrival time. The attempt's slot is freed, but stays readable until the next attempt is added.
    #[inline(always)]
    fn book_answer(&mut self, end: SimTime, id: TryId) -> Option<SimTime> {
        let this = &self.tries[id];
        let (flow, due) = (this.request.flow.index(), end + this.travel);
        let sender = &mut self.senders[flow];
        let is_in_time = this.phase == Phase::Waiting && due < this.deadline.min(self.horizon);
        if !is_in_time || !(sender.is_open_loop || sender.is_call) || sender.handler.holds_worker {
            return None;
        }
        self.servers[this.route.server.index()].in_flight -= 1;
        self.flows[flow].windows[this.request.window as usize].latencies.record(due - this.request.sent);
        let kept = |opened| Connection::new(due, opened, this.route);
        if sender.is_proxied() {
            sender.books_ahead &= self.targets[this.route.target.index()].pool.put(kept(this.opened_behind));
        }
        if sender.is_pooled() {
            sender.books_ahead &= self.pools[this.request.pool as usize].put(kept(this.opened));
        }
        self.tries.let_go(id);
        self.tries.end(id);
        Some(due)
    }

    /// Adds an attempt that has reached its pod to the table.
    #[inline(always)]
    fn enter<const IS_UPSTREAM: bool>(
        &mut self,
        key: u64,
        request: Request,
        way: ClearWay,
        deadline: SimTime,
    ) -> TryId {
        let sender = &self.senders[request.flow.index()];
        let id = self.tries.add(key, request);
        let this = &mut self.tries[id];
        (this.phase, this.deadline, this.failure.at) = (Phase::Waiting, deadline, sender.service);
        (this.route, this.travel) = (way.route, way.travel);
        (this.opened, this.opened_behind) = (way.opened, way.opened_behind);
        if IS_UPSTREAM && self.upstream(request.flow).is_route {
            self.note_route(request.parent, id);
        }
        id
    }

    /// Returns whether an attempt sent at `now` is limited by its own timeout, and not by that of the proxy's client.
    #[inline(always)]
    fn has_own_deadline(&self, now: SimTime, id: TryId) -> bool {
        self.tries[id].deadline == now + self.senders[self.tries[id].request.flow.index()].timeout.0
    }

    #[inline(always)]
    fn go_on_at_client(&mut self, now: SimTime, key: u64, request: Request) -> Option<SimTime> {
        let id = self.tries.add(key, request);
        self.send(now, id);
        None
    }

    #[cold]
    #[inline(never)]
    fn go_on_at_pod(&mut self, now: SimTime, id: TryId) -> Option<SimTime> {
        let (key, flow) = (self.tries[id].key, self.tries[id].request.flow);
        self.reach_pod(now, id);
        if self.tries.is_waiting(id, key) && self.has_own_deadline(now, id) {
            self.watch_deadline(flow, id);
        }
        None
    }

    #[inline(never)]
    fn last_call_ended(&mut self, end: SimTime, id: TryId) {
        self.call_ended(end, id, None);
    }
}
