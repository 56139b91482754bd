//! The calls that a request makes after its own work.

use sim_kernel::{Purpose, SimTime};

use super::{Step, TICK};
use crate::facts::{Failure, Symptom};
use crate::ids::{FlowId, TryId};
use crate::stations::tries::{Request, Try, key_of_call};
use crate::traffic::Traffic;

const FAN_OUT: Purpose = Purpose::new("traffic/fan-out");

impl Traffic {
    /// Makes a try's next call, or replies if it has none left.
    #[inline(never)]
    pub(super) fn call(&mut self, now: SimTime, id: TryId) {
        let Try { key, route, .. } = self.tries[id];
        if self.halted(&self.tries[id]).is_some() {
            return self.finish_calls(now, id);
        }
        let Some((flow, count)) = self.next_call(id) else { return self.finish_calls(now, id) };
        self.tries[id].pending = count;
        let pool = self.tries[id].first_pool + u32::from(self.tries[id].next_call - 1);
        let request = Request { sent: now, window: 0, client: route.server.0, pool, parent: id, flow, attempt: 0 };
        for number in 0..count {
            if let Some(answered) = self.send_first::<true>(now, key_of_call(key, flow, number), request) {
                self.call_ended(answered, id, None);
            }
        }
    }

    /// The flow and the fan-out of the next call that a try does make.
    #[inline(always)]
    fn next_call(&mut self, id: TryId) -> Option<(FlowId, u16)> {
        let this = &mut self.tries[id];
        let service = self.servers[this.route.server.index()].service.index();
        loop {
            let index = this.next_call;
            let fan_out = self.layout.services[service].calls.get(usize::from(index))?.fan_out;
            this.next_call += 1;
            let fraction = fan_out - f64::from(fan_out as u16);
            let one_more = fraction > 0.0 && self.run.draw(FAN_OUT, this.key, index.into()).chance(fraction);
            let count = fan_out as u16 + u16::from(one_more);
            if count > 0 {
                return Some((FlowId(self.handlers[service].first_flow.0 + index), count));
            }
        }
    }

    /// One of a try's calls ends at `at`, which may lie ahead if it succeeds.
    #[inline(always)]
    pub(super) fn call_ended(&mut self, at: SimTime, id: TryId, failure: Option<Failure>) {
        let this = &mut self.tries[id];
        this.error = this.error.or(failure.map(|failure| Failure { symptom: Symptom::Http500, ..failure }));
        this.calls_end = this.calls_end.max(at);
        this.pending -= 1;
        if this.pending > 0 {
            return;
        }
        let (end, service) = (this.calls_end, self.servers[this.route.server.index()].service);
        if this.error.is_none() && usize::from(this.next_call) < self.layout.services[service.index()].calls.len() {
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
