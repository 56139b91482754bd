//! API Priority and Fairness (APF) of one API server: priority levels that lend seats to each other, with shuffle
//! sharding and fair queuing.
//!
//! A *seat* is APF's unit of concurrency, and a request's *width* is the number of seats that it takes. The flow schema
//! and the flow distinguisher assign each request to a flow. If too few seats are free, the request waits in one of the
//! flow's queues. The request is rejected with 429 if that queue is full or the wait is too long.
//!
//! At the end of each *borrowing period* (ten seconds), the seats are redistributed in proportion to each level's
//! demand. An event is scheduled for this only while requests are queued. Otherwise the redistribution is applied when
//! the next request arrives or finishes.

mod priority_level;
mod retry_after;
mod seat_demand;
mod shuffle_sharding;
mod work_estimator;

use crate::api_op::{ApiOp, Caller, Level, WorkKind};
use crate::ids::RequestRef;
use crate::parameters::{FlowControlParameters, Parameters};
use crate::record::Balance;
use priority_level::{LevelConfig, PriorityLevel};
use seat_demand::{PeriodDemand, SeatAllocationInput, allocate_seats};
pub use shuffle_sharding::deal;
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;
pub use work_estimator::{ListSize, Width};

/// The first minor version of Kubernetes that estimates the seats of a LIST from its bytes.
pub(super) const LIST_SEATS_BY_BYTES_SINCE_MINOR: u32 = 34;

/// A priority level's decision on an arriving request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// The request executes immediately.
    Seated(Seat),
    /// The request waits for seats in this queue.
    Queued(u16),
    /// The request is rejected with 429, because its queue is full or its level has neither queues nor free seats.
    Rejected,
}

/// The seats of an executing request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seat {
    /// The priority level that the seats belong to.
    pub level: Level,
    /// The queue that the request was dispatched from.
    pub queue: u16,
    /// The request's work estimate: its initial and final seats.
    pub width: Width,
    /// The time at which the request got the seats.
    pub since: SimTime,
    /// The time that the request spent in its queue.
    pub waited: SimDuration,
}

/// The priority levels of one API server.
#[derive(Clone, Debug)]
pub struct FlowControl {
    levels: [PriorityLevel; Level::COUNT],
    total_seats: u64,
    borrowing_period: SimDuration,
    period_ends_at: SimTime,
    is_period_timer_set: bool,
    max_retry_after_seconds: u64,
    dispatched_requests: VecDeque<(RequestRef, Seat)>,
    /// Each level's minimum, maximum and target number of seats at the last redistribution. If these are unchanged, as
    /// is usual under light load, the seat limits are not recomputed.
    last_allocation_inputs: Option<[SeatAllocationInput; Level::COUNT]>,
}

impl FlowControl {
    /// The priority level that models `--max-requests-inflight` when APF is disabled.
    const READ_ONLY_LEVEL: Level = Level::WorkloadLow;
    /// The priority level that models `--max-mutating-requests-inflight` when APF is disabled.
    const MUTATING_LEVEL: Level = Level::WorkloadHigh;

    /// Creates the levels, with seats distributed as after a long idle period.
    pub fn new(parameters: &FlowControlParameters) -> Self {
        let mut flow_control = FlowControl {
            levels: Level::ALL.map(|level| PriorityLevel::new(level, level_config(level, parameters))),
            total_seats: 0,
            borrowing_period: parameters.borrowing_period,
            period_ends_at: SimTime::ZERO + parameters.borrowing_period,
            is_period_timer_set: false,
            max_retry_after_seconds: if parameters.enabled {
                parameters.retry_after_max.as_secs_f64() as u64
            } else {
                1
            },
            dispatched_requests: VecDeque::new(),
            last_allocation_inputs: None,
        };
        flow_control.resize(parameters.seats);
        flow_control
    }

    /// Shortens the first period between seat redistributions to `fraction_left` (0 to 1) of its normal length. This
    /// keeps the API servers from all redistributing their seats at the same time.
    pub(crate) fn stagger_borrowing_period(&mut self, fraction_left: f64) {
        self.period_ends_at = SimTime::ZERO + self.borrowing_period.scaled(fraction_left);
    }

    /// Sets the total number of seats.
    pub(crate) fn resize(&mut self, total: u64) {
        self.total_seats = total;
        self.last_allocation_inputs = None;
        let shares: u64 = self.levels.iter().map(|level| level.config.nominal_concurrency_shares).sum();
        for level in &mut self.levels {
            level.nominal_seats = (total * level.config.nominal_concurrency_shares).div_ceil(shares.max(1));
        }
        self.redistribute_seats(|_| PeriodDemand::default());
    }

    /// Returns the nominal seats of a level: its share of the total, rounded up.
    pub fn nominal_seats(&self, level: Level) -> u64 {
        self.levels[level.index()].nominal_seats
    }

    /// Returns the current seat limit of a level, after lending and borrowing.
    pub fn seats(&self, level: Level) -> u64 {
        self.levels[level.index()].seat_limit
    }

    /// Returns the number of a level's seats that are in use.
    #[cfg(test)]
    pub(crate) fn seats_used(&self, level: Level) -> u64 {
        self.levels[level.index()].seats_used()
    }

    /// Returns a level's cumulative demand in seat-seconds, of both queued and executing requests.
    pub(crate) fn demand_seat_seconds(&self, level: Level) -> f64 {
        self.levels[level.index()].demand.total_seat_seconds()
    }

    /// Returns the maximum number of seats that one request can take in a level.
    pub(crate) fn max_seats_per_request(&self, level: Level) -> u64 {
        self.levels[level.index()].max_seats_per_request()
    }

    /// Returns the seats that a level can have once it has borrowed all that the others lend. `demands` has the mean
    /// seat demand of each level.
    pub(super) fn seats_within_reach(&self, level: Level, demands: &[f64; Level::COUNT]) -> f64 {
        let available = |(index, lender): (usize, &PriorityLevel)| {
            if index == level.index() {
                return lender.nominal_seats as f64;
            }
            (lender.lendable_seats() as f64).min(lender.nominal_seats as f64 - demands[index]).max(0.0)
        };
        self.levels.iter().enumerate().map(available).sum::<f64>().max(1.0)
    }

    /// Whether a level has no queued requests and at least `seats` free seats.
    pub(super) fn has_free_seats(&self, level: Level, seats: u64) -> bool {
        let state = &self.levels[level.index()];
        level == Level::Exempt || state.waiting_requests() == 0 && state.seats_used() + seats <= state.seat_limit
    }

    /// Counts a request that is not simulated step by step (the fast path). The request is assumed to delay no other
    /// request. `seat_time` is its service time multiplied by its number of seats.
    #[inline]
    pub(super) fn record_uncontended_request(&mut self, level: Level, seat_time: SimDuration) {
        let state = &mut self.levels[level.index()];
        state.request_counts.arrived += 1;
        state.request_counts.finished += 1;
        state.demand.add_seat_seconds(seat_time.as_secs_f64());
    }

    /// Executes, queues or rejects a request of a flow.
    pub fn start_request(
        &mut self,
        now: SimTime,
        level: Level,
        flow: u64,
        request: RequestRef,
        width: Width,
    ) -> Admission {
        self.apply_due_redistributions(now);
        let admission = self.levels[level.index()].admit(now, flow, request, width);
        if let Admission::Queued(_) = admission {
            self.dispatch(now, level.index());
        }
        admission
    }

    /// Finishes an executing request. Queued requests that get the released seats are returned by
    /// [`FlowControl::pop_dispatched`].
    ///
    /// A write may keep some seats, called final seats, while its watchers are notified. In that case, the result is
    /// how long these seats stay occupied. Call [`FlowControl::release_final_seats`] after that time.
    pub(crate) fn finish_request(&mut self, now: SimTime, seat: Seat) -> Option<SimDuration> {
        self.apply_due_redistributions(now);
        let level = seat.level.index();
        self.levels[level].finish(now, seat);
        self.dispatch(now, level);
        (seat.width.last > 0).then_some(seat.width.after)
    }

    /// Releases the seats that a finished write kept while its watchers were being notified.
    pub(crate) fn release_final_seats(&mut self, now: SimTime, level: Level, seats: u64) {
        self.apply_due_redistributions(now);
        self.levels[level.index()].release_final_seats(now, seats);
        self.dispatch(now, level.index());
    }

    /// Removes a request from its queue. Returns false if it is not queued.
    pub(crate) fn cancel_queued_request(
        &mut self,
        now: SimTime,
        level: Level,
        queue: u16,
        request: RequestRef,
    ) -> bool {
        self.apply_due_redistributions(now);
        let was_queued = self.levels[level.index()].cancel(now, queue, request);
        if was_queued {
            self.dispatch(now, level.index()); // the removed request may have blocked others
        }
        was_queued
    }

    /// Records a rejection, and returns its `Retry-After` value in seconds.
    pub fn record_rejection(&mut self, now: SimTime, level: Level) -> u64 {
        self.levels[level.index()].retry_after_tracker.record_drop(now, self.max_retry_after_seconds)
    }

    /// Removes and returns the next request that has left its queue and acquired seats. The caller must then execute
    /// it.
    pub(crate) fn pop_dispatched(&mut self) -> Option<(RequestRef, Seat)> {
        self.dispatched_requests.pop_front()
    }

    /// Returns the time at which the caller must call [`FlowControl::on_borrowing_period_end`]. Returns `None` if no
    /// request is queued, or if an earlier call has already asked for this timer.
    pub(crate) fn arm_borrowing_timer(&mut self) -> Option<SimTime> {
        let is_needed = !self.is_period_timer_set && self.levels.iter().any(|level| level.waiting_requests() > 0);
        self.is_period_timer_set |= is_needed;
        is_needed.then_some(self.period_ends_at)
    }

    /// Redistributes the seats among the priority levels. Call it at the time that
    /// [`FlowControl::arm_borrowing_timer`] returned.
    pub(crate) fn on_borrowing_period_end(&mut self, now: SimTime) {
        self.is_period_timer_set = false;
        self.apply_due_redistributions(now);
    }

    /// Drops all executing and queued requests, as when the API server dies. Returns the queued ones.
    pub(crate) fn drop_all(&mut self, now: SimTime) -> Vec<RequestRef> {
        let mut queued = Vec::new();
        for level in &mut self.levels {
            level.drop_all(now, &mut queued);
        }
        queued.extend(self.dispatched_requests.drain(..).map(|(request, _)| request));
        self.resize(self.total_seats);
        queued
    }

    /// Returns the number of executing and queued requests, over all levels.
    pub(crate) fn request_count(&self) -> u64 {
        self.levels.iter().map(PriorityLevel::in_flight_request_count).sum()
    }

    /// Returns the request counts of all levels for a conservation check: each request that arrived must be finished,
    /// rejected, dropped or in flight. `station` is the name under which the counts are reported.
    pub(crate) fn balance(&self, station: String) -> Balance {
        let sum = |count: fn(&PriorityLevel) -> u64| self.levels.iter().map(count).sum();
        Balance {
            station,
            arrived: sum(|level| level.request_counts.arrived),
            left: sum(|level| level.request_counts.finished),
            refused: sum(|level| level.request_counts.rejected),
            lost: sum(|level| level.request_counts.dropped),
            inside: sum(PriorityLevel::in_flight_request_count),
        }
    }

    fn dispatch(&mut self, now: SimTime, level: usize) {
        while let Some(dispatched) = self.levels[level].dispatch(now) {
            self.dispatched_requests.push_back(dispatched);
        }
    }

    /// Applies all periodic redistributions of seats that are due by `now`.
    #[inline]
    fn apply_due_redistributions(&mut self, now: SimTime) {
        while self.period_ends_at <= now {
            let end = self.period_ends_at;
            self.period_ends_at += self.borrowing_period;
            self.redistribute_seats(|level| level.demand.end_period(end));
            for level in 0..Level::COUNT {
                self.dispatch(end, level);
            }
        }
    }

    /// Redistributes the seats among the levels, according to the `demand` of each. Mirrors upstream's
    /// `updateBorrowingLocked`.
    fn redistribute_seats(&mut self, mut demand: impl FnMut(&mut PriorityLevel) -> PeriodDemand) {
        let mut claims = [SeatAllocationInput { min: 0.0, max: 0.0, target: 0.0 }; Level::COUNT];
        for (level, claim) in self.levels.iter_mut().zip(&mut claims) {
            let PeriodDemand { high_water_mark, smoothed } = demand(level);
            let min =
                (level.nominal_seats - level.lendable_seats()).max(level.nominal_seats.min(high_water_mark)) as f64;
            *claim = SeatAllocationInput {
                min,
                max: self.total_seats.max(level.nominal_seats) as f64,
                target: smoothed.max(min),
            };
        }
        if self.last_allocation_inputs.replace(claims) == Some(claims) {
            return;
        }
        let total_nominal_seats = self.levels.iter().map(|level| level.nominal_seats).sum::<u64>();
        if let Some(allocation) = allocate_seats(total_nominal_seats as f64, &claims) {
            for (level, seats) in self.levels.iter_mut().zip(allocation) {
                level.seat_limit = seats.round() as u64;
            }
        }
    }
}

/// Returns the configuration of a level. `exempt` and `catch-all` have no queues.
fn level_config(level: Level, parameters: &FlowControlParameters) -> LevelConfig {
    let p = parameters;
    let (shares, lendable, queues, hand_size) = match level {
        // Without APF, the shares of 2 and 1 reproduce `--max-requests-inflight` (400) and
        // `--max-mutating-requests-inflight` (200).
        FlowControl::READ_ONLY_LEVEL if !p.enabled => (2, 0.0, 0, 1),
        FlowControl::MUTATING_LEVEL if !p.enabled => (1, 0.0, 0, 1),
        _ if !p.enabled => (0, 0.0, 0, 1),
        Level::Exempt => (0, 0.0, 0, 1),
        Level::LeaderElection => (
            p.leader_election_shares,
            p.leader_election_lendable,
            p.leader_election_queues,
            p.leader_election_hand_size,
        ),
        Level::NodeHigh => (p.node_high_shares, p.node_high_lendable, p.node_high_queues, p.node_high_hand_size),
        Level::System => (p.system_shares, p.system_lendable, p.system_queues, p.system_hand_size),
        Level::WorkloadHigh => {
            (p.workload_high_shares, p.workload_high_lendable, p.workload_high_queues, p.workload_high_hand_size)
        }
        Level::WorkloadLow => {
            (p.workload_low_shares, p.workload_low_lendable, p.workload_low_queues, p.workload_low_hand_size)
        }
        Level::GlobalDefault => {
            (p.global_default_shares, p.global_default_lendable, p.global_default_queues, p.global_default_hand_size)
        }
        Level::CatchAll => (p.catch_all_shares, 0.0, 0, 1),
    };
    LevelConfig {
        nominal_concurrency_shares: shares,
        lendable_fraction: lendable,
        queue_count: queues,
        hand_size,
        queue_length_limit: p.queue_length,
        max_seats_per_request_fraction: p.widest_request,
        estimated_service_time: p.estimated_service,
    }
}

/// Returns the priority level of a request.
#[inline(always)]
pub(super) fn priority_level(parameters: &Parameters, caller: Caller, op: ApiOp) -> Level {
    match op.flow_schema(caller).level() {
        level if parameters.flow_control.enabled || level == Level::Exempt => level,
        _ if op.work() == WorkKind::Write => FlowControl::MUTATING_LEVEL,
        _ => FlowControl::READ_ONLY_LEVEL,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parameters::Parameters;

    const SYSTEM_LEVEL: Level = Level::System;

    fn request(slot: u32) -> RequestRef {
        RequestRef { slot, generation: 0 }
    }

    fn at_secs(seconds: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(seconds)
    }

    /// Returns a `FlowControl` whose `system` level has `seats` seats, and whose other levels have none.
    fn flow_control_with_only_system_level(seats: u64, change: impl FnOnce(&mut FlowControlParameters)) -> FlowControl {
        let mut parameters = Parameters::default().flow_control;
        let p = &mut parameters;
        (p.node_high_shares, p.leader_election_shares, p.workload_high_shares) = (0, 0, 0);
        (p.workload_low_shares, p.global_default_shares, p.catch_all_shares) = (0, 0, 0);
        p.seats = seats;
        change(p);
        FlowControl::new(&parameters)
    }

    fn width_with_initial_seats(seats: u16) -> Width {
        Width { initial: seats, ..Width::ONE }
    }

    fn expect_seat(admission: Admission) -> Seat {
        let Admission::Seated(seat) = admission else { panic!("{admission:?}") };
        seat
    }

    #[test]
    fn full_level_queues_then_rejects_and_dispatches_in_order() {
        let mut flow = flow_control_with_only_system_level(1, |p| {
            (p.system_queues, p.system_hand_size, p.queue_length) = (1, 1, 2)
        });
        let mut arrive = |slot| flow.start_request(at_secs(1), SYSTEM_LEVEL, 7, request(slot), Width::ONE);
        let seat = expect_seat(arrive(0));
        assert_eq!([1, 2, 3].map(arrive), [Admission::Queued(0), Admission::Queued(0), Admission::Rejected]);
        assert!(
            flow.cancel_queued_request(at_secs(2), SYSTEM_LEVEL, 0, request(1))
                && !flow.cancel_queued_request(at_secs(2), SYSTEM_LEVEL, 0, request(1))
        );
        flow.finish_request(at_secs(3), seat);
        let (next, seat) = flow.pop_dispatched().expect("a request is queued");
        assert_eq!((next, seat.waited), (request(2), SimDuration::from_secs(2)));
        flow.finish_request(at_secs(4), seat);
        assert!(flow.pop_dispatched().is_none() && flow.balance(String::new()).holds());
    }

    #[test]
    fn wide_request_at_queue_head_blocks_its_level_until_enough_seats_are_free() {
        let mut flow = flow_control_with_only_system_level(10, |p| (p.system_queues, p.system_hand_size) = (1, 1));
        let seats = [0, 1].map(|slot| {
            expect_seat(flow.start_request(at_secs(0), SYSTEM_LEVEL, 0, request(slot), width_with_initial_seats(4)))
        });
        assert_eq!(
            flow.start_request(at_secs(0), SYSTEM_LEVEL, 0, request(2), width_with_initial_seats(8)),
            Admission::Queued(0)
        );
        assert_eq!(
            flow.start_request(at_secs(0), SYSTEM_LEVEL, 0, request(3), Width::ONE),
            Admission::Queued(0),
            "two seats are free"
        );
        flow.finish_request(at_secs(1), seats[0]);
        assert_eq!(flow.pop_dispatched(), None, "only six seats are free");
        flow.finish_request(at_secs(2), seats[1]);
        let dispatched = [0, 1].map(|_| flow.pop_dispatched().map(|(request, _)| request));
        assert_eq!(dispatched, [Some(request(2)), Some(request(3))]);
    }

    #[test]
    fn final_seats_are_held_during_and_after_the_request() {
        let mut flow = flow_control_with_only_system_level(10, |p| (p.system_queues, p.system_hand_size) = (1, 1));
        let width = Width::of_write(100, 10, &Parameters::default().flow_control);
        let seat = expect_seat(flow.start_request(at_secs(0), SYSTEM_LEVEL, 0, request(0), width));
        assert_eq!(flow.seats_used(SYSTEM_LEVEL), 10);
        assert_eq!(flow.start_request(at_secs(0), SYSTEM_LEVEL, 0, request(1), Width::ONE), Admission::Queued(0));
        let after = flow.finish_request(at_secs(1), seat);
        assert_eq!((after, flow.pop_dispatched()), (Some(width.after), None), "the events are being sent");
        flow.release_final_seats(at_secs(1) + width.after, SYSTEM_LEVEL, 10);
        assert_eq!(flow.pop_dispatched().map(|(request, _)| request), Some(request(1)));
    }

    /// With fair queuing, a flow's only request does not wait for the forty requests of another flow.
    #[test]
    fn flow_with_one_request_is_served_before_the_backlog_of_another_flow() {
        let mut flow = flow_control_with_only_system_level(1, |p| p.system_hand_size = 1);
        let mut seat = expect_seat(flow.start_request(at_secs(0), SYSTEM_LEVEL, 1, request(0), Width::ONE));
        for slot in 1..40 {
            assert_eq!(
                flow.start_request(at_secs(0), SYSTEM_LEVEL, 1, request(slot), Width::ONE),
                Admission::Queued(1)
            );
        }
        assert_eq!(flow.start_request(at_secs(0), SYSTEM_LEVEL, 2, request(99), Width::ONE), Admission::Queued(2));
        let mut order = Vec::new();
        for second in 1..=3 {
            flow.finish_request(at_secs(second), seat);
            let (next, next_seat) = flow.pop_dispatched().expect("requests are queued");
            (seat, order) = (next_seat, [order, vec![next.slot]].concat());
        }
        assert!(order.contains(&99), "{order:?}");
    }

    /// Idle levels lend seats to a busy level. The total number of seats stays constant, and each level keeps its
    /// minimum. A lending level gets its seats back when its own demand rises.
    #[test]
    fn busy_level_borrows_after_ten_seconds_and_lenders_reclaim_seats() {
        let mut flow = FlowControl::new(&Parameters::default().flow_control);
        let sum = |flow: &FlowControl| Level::ALL.map(|level| flow.seats(level)).iter().sum::<u64>();
        assert!(sum(&flow).abs_diff(602) <= 3, "rounded shares of 602: {}", sum(&flow));
        let idle = flow.seats(SYSTEM_LEVEL);
        let seats: Vec<Seat> = (0..idle as u32)
            .map(|slot| {
                expect_seat(flow.start_request(
                    at_secs(1),
                    SYSTEM_LEVEL,
                    u64::from(slot) * 7919,
                    request(slot),
                    Width::ONE,
                ))
            })
            .collect();
        let queued = (0..300).filter(|slot| {
            let admission =
                flow.start_request(at_secs(1), SYSTEM_LEVEL, slot * 104_729, request(1000 + *slot as u32), Width::ONE);
            matches!(admission, Admission::Queued(_))
        });
        assert_eq!((queued.count(), flow.arm_borrowing_timer()), (300, Some(at_secs(10))));
        flow.on_borrowing_period_end(at_secs(10));
        let busy_seats = flow.seats(SYSTEM_LEVEL);
        assert!(busy_seats > 2 * idle, "{idle} seats, then {busy_seats}");
        assert_eq!(
            std::iter::from_fn(|| flow.pop_dispatched()).count() as u64,
            busy_seats - idle,
            "borrowed seats are used at once"
        );
        assert!(flow.seats(Level::WorkloadLow) >= 24 && flow.seats(Level::LeaderElection) >= 25);
        assert!(sum(&flow).abs_diff(602) <= 3, "{}", sum(&flow));
        for seat in seats {
            flow.finish_request(at_secs(11), seat);
        }
        let busy = (0..200).map(|slot| {
            flow.start_request(at_secs(12), Level::WorkloadLow, slot * 7919, request(5000 + slot as u32), Width::ONE)
        });
        assert!(busy.filter(|admission| matches!(admission, Admission::Seated(_))).count() < 100);
        flow.on_borrowing_period_end(at_secs(20));
        assert!(flow.seats(Level::WorkloadLow) >= 200, "its high-water mark, up to its nominal seats");
    }
}
