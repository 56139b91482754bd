//! Request sources: open-loop arrivals, and closed-loop users that wait for each response.

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::{ControlEvent, MIN_STEP_DELAY, RequestStep};
use crate::components::arrivals::{ArrivalProcess, next_rate_step};
use crate::components::attempts::{Request, Tally, derive_key};
use crate::components::operations::RequestedOperation;
use crate::ids::{AttemptId, FlowId, SourceId};
use crate::layout::Load;
use crate::traffic::Traffic;

const SOURCE_START_STREAM: StreamId = StreamId::new("traffic/start");
const THINK_TIME_STREAM: StreamId = StreamId::new("traffic/think");
/// The multiples of this number, 2^16 divided by the golden ratio, cover all 16-bit numbers evenly at any length. The
/// content of a thinned request selects its latency, so a few requests give the whole distribution.
const EVEN_STRIDE: u16 = 40_503;

impl Traffic {
    pub(crate) fn start_source(&mut self, id: SourceId) {
        let source = &self.layout.sources[id.index()];
        let mut draw = self.run_key.draw(SOURCE_START_STREAM, id.0.into(), 0);
        let is_poisson = matches!(source.load, Load::Open { poisson: true, .. });
        self.arrivals.push(ArrivalProcess::new(if is_poisson { draw.exponential() } else { draw.uniform() }));
        let Load::Closed { think, pace } = &source.load else { return self.advance_rate_curve(SimTime::ZERO, id) };
        let cycle = SimDuration::from_secs_f64(think.mean().min(1e9)).max(*pace);
        for user in 0..source.clients {
            let at = SimTime::ZERO + draw.part_of(cycle);
            let key = source_request_key(id, user.into());
            let first = self.attempts.add(key, self.new_source_request(key, FlowId(id.0), user, at));
            self.request_steps.schedule(at, RequestStep::Send(first));
        }
    }

    pub(super) fn advance_rate_curve(&mut self, now: SimTime, id: SourceId) {
        let Load::Open { rates, period, .. } = &self.layout.sources[id.index()].load else { return };
        let (rate, duration) = next_rate_step(rates, *period, now);
        self.on_rate_change(now, id, rate * self.arrivals[id.index()].rate_factor);
        let arrivals = &mut self.arrivals[id.index()];
        arrivals.set_rate(now, rate, arrivals.rate_factor);
        arrivals.next_rate_step_at = duration.map_or(SimTime::MAX, |duration| now + duration);
        if let Some(duration) = duration {
            self.control_events.schedule(now + duration, ControlEvent::RateChange(id));
        }
    }

    #[inline(never)]
    pub(crate) fn on_open_loop_arrival(&mut self, now: SimTime, id: SourceId) {
        let (source, arrivals) = (&self.layout.sources[id.index()], &mut self.arrivals[id.index()]);
        let client = arrivals.take_arrival(now, &self.run_key, id, source);
        let key = source_request_key(id, arrivals.count);
        let (weight, number) = (arrivals.weight, arrivals.count);
        let mut request = self.new_source_request(key, FlowId(id.0), client, now);
        if weight > 1 {
            request.tally = Tally::of_weight(weight);
            request.content = (number as u16).wrapping_mul(EVEN_STRIDE);
        }
        self.send_first_attempt::<false>(now, key, request);
    }

    /// Schedules a closed-loop user's next request after the previous one has ended. Does nothing for an open-loop
    /// source.
    #[inline(always)]
    pub(super) fn schedule_next_user_request(&mut self, now: SimTime, key: u64, previous: Request) {
        let Load::Closed { think, pace } = &self.layout.sources[previous.flow.index()].load else { return };
        let at = (now + think.duration(&mut self.run_key.draw(THINK_TIME_STREAM, key, 0)).max(MIN_STEP_DELAY))
            .max(previous.sent_at + *pace);
        let key = derive_key(key, 0);
        let next = self.attempts.add(key, self.new_source_request(key, previous.flow, previous.client, at));
        self.request_steps.schedule(at, RequestStep::Send(next));
    }

    #[inline(always)]
    fn new_source_request(&self, key: u64, flow: FlowId, client: u32, sent_at: SimTime) -> Request {
        let pool = self.senders[flow.index()].first_pool + client;
        let (parent, source) = (AttemptId::default(), SourceId(flow.0));
        Request {
            sent_at,
            tally: Tally::of_weight(1),
            client,
            pool_index: pool,
            parent_attempt: parent,
            flow,
            source,
            retry_count: 0,
            operation: RequestedOperation::NONE,
            content: key as u16,
        }
    }
}

fn source_request_key(source: SourceId, number: u64) -> u64 {
    derive_key(0, u64::from(source.0) << 48 | number)
}
