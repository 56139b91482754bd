//! The calls that a request makes after its own work.

use sim_kernel::{Purpose, SimDuration, SimTime};

use super::{Step, TICK};
use crate::components::operations::Named;
use crate::components::tries::{Request, Try, key_of_call};
use crate::facts::{Cause, Failure, Symptom};
use crate::ids::{FlowId, TryId};
use crate::operations::OperationStep;
use crate::traffic::Traffic;

const ALTERNATIVE: Purpose = Purpose::new("traffic/alternative");
const FAN_OUT: Purpose = Purpose::new("traffic/fan-out");

impl Traffic {
    /// Makes the calls of an attempt's next stage, or replies if no stage is left.
    #[inline(never)]
    pub(super) fn call(&mut self, now: SimTime, id: TryId) {
        if self.halted(&self.tries[id]).is_some() {
            if !self.suspend_calls(id) {
                self.finish_calls(now, id);
            }
            return;
        }
        let Try { key, route, request, next_call, .. } = self.tries[id];
        let (service, source) = (self.servers[route.server.index()].service.index(), request.source);
        let done = self.handlers[service].calls;
        let mut next = if next_call > done { next_call } else { self.scripts[service].first_for(source, next_call) };
        // Holds one extra pending count until all calls are sent, so that a call that completes immediately does not
        // end the stage.
        self.tries[id].pending = 1;
        let mut made = 0;
        while made == 0
            && let Some(mut stage) = self.scripts[service].stage(next)
        {
            next = self.scripts[service].first_for(source, stage.end);
            while !stage.is_empty() {
                let first = stage.start.into();
                let uniform = || self.run.draw(ALTERNATIVE, key, first).uniform();
                if let Some(index) = self.scripts[service].choose(&mut stage, source, uniform) {
                    let fan_out = self.layout.services[service].calls[usize::from(index)].fan_out;
                    made += self.fan_out(now, id, service, OperationStep { fan_out, ..OperationStep::new(index) }, 0);
                }
            }
        }
        if next == done {
            let operations = &self.handlers[service].operations;
            next =
                operations.of(request.operation, &self.run, key).map_or(done, |operation| operations.start(operation));
        }
        if made == 0 && next > done {
            next = self.take_steps(now, id, service, next);
        }
        self.tries[id].next_call = next;
        self.call_ended(now, id, None);
    }

    /// Runs operation steps from `position` until a stage has made a call, and returns the position after that stage.
    #[inline(never)]
    fn take_steps(&mut self, now: SimTime, id: TryId, service: usize, mut position: u16) -> u16 {
        let (source, mut made) = (self.tries[id].request.source, 0);
        while let Some(placed) = self.scripts[service].step(position) {
            if self.scripts[service].is_for(placed.step.call, source) {
                made += self.fan_out(now, id, service, placed.step, placed.earlier);
            }
            position = placed.next;
            if made > 0 && !placed.has_parallel_next {
                break;
            }
        }
        position
    }

    /// Sends a call as many times as its fan-out requires, and returns that number. The attempt may already have sent
    /// the same call `earlier` times.
    #[inline(always)]
    fn fan_out(&mut self, now: SimTime, id: TryId, service: usize, step: OperationStep, earlier: u16) -> u16 {
        let Try { key, route, request, first_pool, .. } = self.tries[id];
        let OperationStep { call: index, fan_out, operation, .. } = step;
        let ordinal = u64::from(earlier) << 16 | u64::from(index);
        let fraction = fan_out - f64::from(fan_out as u16);
        let one_more = fraction > 0.0 && self.run.draw(FAN_OUT, key, ordinal).chance(fraction);
        let count = fan_out as u16 + u16::from(one_more);
        self.tries[id].pending += count;
        let (flow, pool) = (FlowId(self.handlers[service].first_flow.0 + index), first_pool + u32::from(index));
        let operation = Named::new(operation);
        let request = Request { client: route.server.0, pool, flow, operation, ..request.call(now, id) };
        for number in earlier..earlier + count {
            if let Some(response_at) = self.send_first::<true>(now, key_of_call(key, flow, number), request) {
                self.call_ended(response_at, id, None);
            }
        }
        count
    }

    /// Handles the end of one of an attempt's calls. For a successful call, `at` may be in the future.
    #[inline(always)]
    pub(super) fn call_ended(&mut self, at: SimTime, id: TryId, failure: Option<Failure>) {
        let this = &mut self.tries[id];
        this.error = this.error.or(failure.map(|failure| Failure { symptom: Symptom::Http500, ..failure }));
        this.calls_end = this.calls_end.max(at);
        this.pending -= 1;
        if this.pending > 0 {
            return;
        }
        // A throttled pod reads the responses only once it runs again.
        let server = &mut self.servers[this.route.server.index()];
        let wait = server.wait_to_run(this.calls_end, SimDuration::ZERO, SimDuration::ZERO);
        let (end, service) = (this.calls_end + wait, server.service);
        if wait > SimDuration::ZERO {
            self.blame(id, Cause::Throttled, wait);
        }
        let this = &self.tries[id];
        if this.error.is_none() && usize::from(this.next_call) != self.layout.services[service.index()].calls.len() {
            self.steps.schedule(end + TICK, Step::Call(id));
        } else {
            self.finish_calls(end, id);
        }
    }

    #[inline(always)]
    fn finish_calls(&mut self, at: SimTime, id: TryId) {
        let this = &self.tries[id];
        let server = &self.servers[this.route.server.index()];
        if self.layout.services[server.service.index()].holds_worker && server.life == this.life {
            self.release_worker(at + TICK, this.route.server);
        }
        self.reply(at, id);
    }
}
