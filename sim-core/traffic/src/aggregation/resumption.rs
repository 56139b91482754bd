//! Resumes the requests that were paused while traffic was extrapolated. Their timestamps move forward by the length of
//! the pause.

use sim_kernel::{SimDuration, SimTime, StreamId};

use super::SECOND;
use super::extrapolation::ExtrapolatedPeriod;
use crate::components::pool::Connection;
use crate::ids::{AttemptId, FlowId};
use crate::outcomes::FailureSummary;
use crate::traffic::Traffic;

const RENEWAL_STREAM: StreamId = StreamId::new("traffic/aggregate/renewal");

/// A shift that moves timestamps forward by `offset`, the time for which aggregation paused the requests. Timestamps
/// from before the last cluster change are not moved. If a connection has been idle or dead since before that change,
/// the pause therefore counts towards its timeouts.
#[derive(Clone, Copy, Debug)]
pub struct TimeShift {
    pub applies_from: SimTime,
    pub offset: SimDuration,
}

impl TimeShift {
    /// Returns `time` plus the offset, saturating at [`SimTime::MAX`]. A time before `applies_from` is unchanged.
    pub fn shifted(self, time: SimTime) -> SimTime {
        if time < self.applies_from {
            time
        } else {
            SimTime::from_nanos(time.as_nanos().saturating_add(self.offset.as_nanos()))
        }
    }

    /// Reverts [`TimeShift::shifted`].
    fn original(self, time: SimTime) -> SimTime {
        if time < self.applies_from { time } else { time - self.offset }
    }

    pub fn apply<'a>(self, times: impl IntoIterator<Item = &'a mut SimTime>) {
        times.into_iter().for_each(|time| *time = self.shifted(*time));
    }
}

impl Traffic {
    pub(super) fn resume_paused_requests(&mut self, now: SimTime, mut period: ExtrapolatedPeriod) {
        period.add_extrapolated_requests(self, now);
        let shift = TimeShift { applies_from: self.aggregator.last_change_at, offset: now - period.started_at };
        let in_flight: Vec<AttemptId> =
            self.attempts.iter().filter(|(_, attempt)| attempt.is_in_flight()).map(|(id, _)| id).collect();
        in_flight.into_iter().for_each(|id| self.move_to_shifted_reporting_window(id, period.started_at, shift));
        self.attempts.shift_times(shift);
        self.request_steps.shift_times(shift);
        self.timers.shift_times(shift);
        self.connection_pools.iter_mut().for_each(|pool| pool.shift_times(shift));
        self.targets.iter_mut().for_each(|target| target.pool.shift_times(shift));
        self.servers.iter_mut().for_each(|server| server.shift_times(shift));
        self.cores_by_node.iter_mut().flatten().for_each(|cores| cores.shift_times(shift));
        for upstream in self.senders.iter_mut().filter_map(|sender| sender.upstream.as_deref_mut()) {
            upstream.shift_times(shift);
        }
        (0..self.arrivals.len()).for_each(|source| self.renew_client_connections(now, source, shift));
    }

    /// Replaces the connections to a layer 7 load balancer that reached their age limit during the pause. A short sample
    /// does not wait for that, so they can be older than the last change, and would all expire at once.
    fn renew_client_connections(&mut self, now: SimTime, source: usize, shift: TimeShift) {
        let (flow, sender) = (FlowId(source as u16), &self.senders[source]);
        let Some(frontend) = sender.frontend.filter(|it| it.kind.routes_requests()) else { return };
        let (first_pool, lifetime) = (sender.first_pool, sender.connection_age_limit.as_nanos().max(1));
        let dns_changed_at = self.balancers[frontend.balancer.index()].dns_record_changed_at();
        let resolved_at = dns_changed_at.map_or(SimTime::ZERO, |it| it + self.dns_cache_lifetime(source, frontend));
        for client in 0..self.layout.sources[source].clients {
            let index = (first_pool + client) as usize;
            let mut pool = std::mem::take(&mut self.connection_pools[index]);
            for conn in pool.iter_mut().filter(|conn| conn.idle_since >= shift.applies_from) {
                conn.opened_at = shift.original(conn.opened_at);
                let due_at = self.renewal_time(flow, client, conn);
                if due_at > now {
                    continue;
                }
                let renewed_at = now - SimDuration::from_nanos((now - due_at).as_nanos() % lifetime);
                let mut route = conn.route();
                if conn.opened_at < resolved_at {
                    let key = self.run_key.draw(RENEWAL_STREAM, index as u64, conn.opened_at.as_nanos()).next_u64();
                    route.entry_zone =
                        self.resolve_balancer_address(renewed_at, key, flow, client, frontend.balancer).0;
                }
                *conn = Connection::new(conn.idle_since, renewed_at.min(conn.idle_since), route);
            }
            self.connection_pools[index] = pool;
        }
    }

    /// Moves a paused request to the reporting window that contains its shifted send time.
    ///
    /// A request that had been in flight for over a second before the pause is likely to fail, and its failure will be
    /// counted in the new window. Many such requests would make the new window look worse than it was. To compensate,
    /// each such request trades places with one failed request of the new window, which moves to the old window.
    fn move_to_shifted_reporting_window(&mut self, id: AttemptId, paused_at: SimTime, shift: TimeShift) {
        let request = &mut self.attempts[id].request;
        let (sent, shifted_sent_at) = (request.sent_at, shift.shifted(request.sent_at));
        let (old_window, weight) = (request.tally.window(), request.tally.weight());
        let window = (shifted_sent_at.as_nanos() / self.layout.window.as_nanos()) as usize;
        request.tally = request.tally.in_window(window);
        if old_window == window {
            return;
        }
        let flow = &mut self.flows[request.flow.index()];
        for _ in 0..weight {
            let counts = flow.window_at_mut(shifted_sent_at, self.layout.window);
            match (paused_at - sent > SECOND).then(|| counts.take_failure()).flatten() {
                Some(failure) => {
                    flow.windows[old_window].add_failures(FailureSummary { failure, count: 1, first: sent, last: sent })
                }
                None => {
                    counts.sent += 1;
                    flow.windows[old_window].sent -= 1;
                }
            }
        }
    }
}
