//! One priority level: its seats, its queues, and fair queuing between them.
//!
//! Fair queuing uses virtual time to choose among the queues. Each request's work, in seat-seconds, is charged to the
//! request's queue. The next request to run is the one with the earliest virtual finish time among the heads of the
//! queues. If that request needs more seats than are free, all other requests of the level wait too.

use super::retry_after::RetryAfterTracker;
use super::seat_demand::SeatDemand;
use super::shuffle_sharding::{deal, effective_hand_size};
use super::work_estimator::Width;
use super::{Admission, Seat};
use crate::api_op::Level;
use crate::ids::RequestRef;
use sim_kernel::{SimDuration, SimTime};
use std::collections::VecDeque;

/// The configuration of a priority level.
#[derive(Clone, Copy, Debug, Default)]
pub struct LevelConfig {
    /// The nominal concurrency shares.
    pub(super) nominal_concurrency_shares: u64,
    /// The fraction of nominal seats that other levels may borrow, 0 to 1.
    pub(super) lendable_fraction: f64,
    /// The number of queues. A level without queues rejects requests that find no free seat.
    pub(super) queue_count: u64,
    /// The number of queues that shuffle sharding assigns to each flow (`handSize`).
    pub(super) hand_size: u64,
    /// The maximum number of requests in one queue.
    pub(super) queue_length_limit: u64,
    /// The largest fraction of nominal seats that one request may take, 0 to 1.
    pub(super) max_seats_per_request_fraction: f64,
    /// The service time assumed for a request until it finishes.
    pub(super) estimated_service_time: SimDuration,
}

/// A priority level of one API server.
#[derive(Clone, Debug)]
pub struct PriorityLevel {
    level: Level,
    pub(super) config: LevelConfig,
    pub(super) nominal_seats: u64,
    pub(super) seat_limit: u64,
    pub(super) demand: SeatDemand,
    pub(super) retry_after_tracker: RetryAfterTracker,
    pub(super) request_counts: RequestCounts,
    queues: Vec<Queue>,
    waiting_requests: u64,
    queued_seat_demand: u64,
    seats_used: u64,
    executing_requests: u64,
    active_queue_count: u64,
    enqueue_count: u64,
    round_robin_index: usize,
    /// The virtual time of fair queuing, in seat-nanoseconds. It is the amount of service that one queue would have
    /// received so far if the seats were always shared equally among the active queues.
    virtual_time: u64,
    virtual_time_updated_at: SimTime,
}

/// The number of requests that have arrived at a level, and their outcomes.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestCounts {
    pub(super) arrived: u64,
    pub(super) finished: u64,
    pub(super) rejected: u64,
    pub(super) dropped: u64,
}

#[derive(Clone, Debug, Default)]
struct Queue {
    /// The virtual start time of the queue's next request.
    virtual_start_time: u64,
    waiting_requests: VecDeque<QueuedRequest>,
    /// The work of the queued requests, in seat-nanoseconds.
    queued_work: u64,
    executing_requests: u64,
}

#[derive(Clone, Copy, Debug)]
struct QueuedRequest {
    request: RequestRef,
    width: Width,
    queued_at: SimTime,
    virtual_arrival_time: u64,
}

impl PriorityLevel {
    pub(super) fn new(level: Level, config: LevelConfig) -> Self {
        PriorityLevel {
            level,
            config,
            nominal_seats: 0,
            seat_limit: 0,
            demand: SeatDemand::default(),
            retry_after_tracker: RetryAfterTracker::default(),
            request_counts: RequestCounts::default(),
            queues: vec![Queue::default(); config.queue_count as usize],
            waiting_requests: 0,
            queued_seat_demand: 0,
            seats_used: 0,
            executing_requests: 0,
            active_queue_count: 0,
            enqueue_count: 0,
            round_robin_index: 0,
            virtual_time: 0,
            virtual_time_updated_at: SimTime::ZERO,
        }
    }

    /// Returns the maximum number of seats that one request can take.
    pub(super) fn max_seats_per_request(&self) -> u64 {
        let limit = (self.nominal_seats as f64 * self.config.max_seats_per_request_fraction).ceil() as u64;
        limit.min(self.nominal_seats / self.config.hand_size.max(1)).max(1)
    }

    pub(super) fn lendable_seats(&self) -> u64 {
        (self.nominal_seats as f64 * self.config.lendable_fraction).round() as u64
    }

    pub(super) fn waiting_requests(&self) -> u64 {
        self.waiting_requests
    }

    pub(super) fn seats_used(&self) -> u64 {
        self.seats_used
    }

    pub(super) fn in_flight_request_count(&self) -> u64 {
        self.waiting_requests + self.executing_requests
    }

    /// Executes, queues or rejects a request. Shuffle sharding assigns several queues to `flow`, and the request joins
    /// the one with the least queued work.
    pub(super) fn admit(&mut self, now: SimTime, flow: u64, request: RequestRef, width: Width) -> Admission {
        self.request_counts.arrived += 1;
        if self.queues.is_empty() {
            return self.admit_without_queues(now, width);
        }
        self.advance_virtual_time(now);
        let queue = self.choose_queue(flow);
        if self.queues[queue].waiting_requests.len() as u64 >= self.config.queue_length_limit {
            self.request_counts.rejected += 1;
            return Admission::Rejected;
        }
        self.enqueue_count += 1;
        if self.queues[queue].waiting_requests.is_empty() && self.queues[queue].executing_requests == 0 {
            self.queues[queue].virtual_start_time = self.virtual_time;
            self.active_queue_count += 1;
        }
        if self.waiting_requests == 0 && self.can_execute(width) {
            return Admission::Seated(self.execute(now, queue, width, now));
        }
        let work = self.estimated_work(width);
        let entry = &mut self.queues[queue];
        entry.waiting_requests.push_back(QueuedRequest {
            request,
            width,
            queued_at: now,
            virtual_arrival_time: self.virtual_time,
        });
        entry.queued_work += work;
        self.waiting_requests += 1;
        self.queued_seat_demand += width.held();
        self.update_demand(now);
        Admission::Queued(queue as u16)
    }

    fn admit_without_queues(&mut self, now: SimTime, width: Width) -> Admission {
        if !self.can_execute(width) {
            self.request_counts.rejected += 1;
            return Admission::Rejected;
        }
        self.executing_requests += 1;
        self.seats_used += width.held();
        self.update_demand(now);
        Admission::Seated(Seat { level: self.level, queue: 0, width, since: now, waited: SimDuration::ZERO })
    }

    /// Returns the queue of the flow's hand that has the least queued work. The search starts at a different card for
    /// each request, so that ties do not always go to the same queue. Mirrors upstream's `shuffleShardLocked`.
    fn choose_queue(&self, flow: u64) -> usize {
        let size = effective_hand_size(self.config.queue_count, self.config.hand_size);
        let first = (self.enqueue_count % size as u64) as usize;
        if self.waiting_requests == 0 {
            let hand = deal(flow, self.config.queue_count, first as u64 + 1);
            return usize::from(hand.cards()[first]); // all queues are empty, so they tie
        }
        let hand = deal(flow, self.config.queue_count, self.config.hand_size);
        let cards = hand.cards();
        let order = cards[first..].iter().chain(&cards[..first]);
        let shortest = order.min_by_key(|card| self.queues[usize::from(**card)].queued_work);
        usize::from(*shortest.expect("a hand has a card"))
    }

    fn estimated_work(&self, width: Width) -> u64 {
        u64::from(width.initial) * self.config.estimated_service_time.as_nanos() + final_seat_work(width)
    }

    /// Whether a request can execute now. A request that needs more seats than the level's limit may execute only while
    /// no other request of the level is executing.
    fn can_execute(&self, width: Width) -> bool {
        let runs_alone = width.held() > self.seat_limit && self.executing_requests == 0;
        self.seats_used + width.held() <= self.seat_limit || runs_alone || self.level == Level::Exempt
    }

    fn execute(&mut self, now: SimTime, queue: usize, width: Width, queued_at: SimTime) -> Seat {
        self.queues[queue].virtual_start_time += self.estimated_work(width);
        self.queues[queue].executing_requests += 1;
        self.executing_requests += 1;
        self.seats_used += width.held();
        self.update_demand(now);
        let waited = now.saturating_since(queued_at);
        Seat { level: self.level, queue: queue as u16, width, since: now, waited }
    }

    /// Dispatches the next queued request, if enough seats are free.
    pub(super) fn dispatch(&mut self, now: SimTime) -> Option<(RequestRef, Seat)> {
        let is_full = self.executing_requests > 0 && !self.can_execute(Width::ONE);
        if self.waiting_requests == 0 || is_full {
            return None;
        }
        self.advance_virtual_time(now);
        let queue = self.earliest_finishing_queue()?;
        let head = self.queues[queue].waiting_requests.front().copied().expect("the chosen queue is not empty");
        if !self.can_execute(head.width) {
            return None;
        }
        self.round_robin_index = queue;
        self.queues[queue].waiting_requests.pop_front();
        self.account_for_dequeue(queue, head.width);
        Some((head.request, self.execute(now, queue, head.width, head.queued_at)))
    }

    /// Returns the queue whose head has the earliest virtual finish time. Ties are broken round-robin.
    fn earliest_finishing_queue(&self) -> Option<usize> {
        let next = self.round_robin_index + 1;
        let round_robin_order = (next..self.queues.len()).chain(0..next.min(self.queues.len()));
        let finish_time = |queue: usize| {
            let queue = &self.queues[queue];
            queue.waiting_requests.front().map(|head| queue.virtual_start_time + self.estimated_work(head.width))
        };
        let first = round_robin_order
            .filter_map(|queue| Some((finish_time(queue)?, queue)))
            .reduce(|a, b| if b.0 < a.0 { b } else { a });
        first.map(|(_, queue)| queue)
    }

    fn account_for_dequeue(&mut self, queue: usize, width: Width) {
        self.queues[queue].queued_work -= self.estimated_work(width);
        self.waiting_requests -= 1;
        self.queued_seat_demand -= width.held();
    }

    /// Finishes an executing request. A write keeps the seats for notifying its watchers until
    /// [`PriorityLevel::release_final_seats`] is called.
    pub(super) fn finish(&mut self, now: SimTime, seat: Seat) {
        self.advance_virtual_time(now);
        self.request_counts.finished += 1;
        self.executing_requests -= 1;
        self.seats_used -= seat.width.held() - u64::from(seat.width.last);
        self.update_demand(now);
        if self.queues.is_empty() {
            return;
        }
        let actual_work =
            now.saturating_since(seat.since).as_nanos() * u64::from(seat.width.initial) + final_seat_work(seat.width);
        let charged_work = self.estimated_work(seat.width);
        let queue = &mut self.queues[usize::from(seat.queue)];
        queue.virtual_start_time = (queue.virtual_start_time + actual_work).saturating_sub(charged_work);
        queue.executing_requests -= 1;
        self.update_queue_after_departure(usize::from(seat.queue));
    }

    /// Releases the seats that a finished write kept while its watchers were being notified.
    pub(super) fn release_final_seats(&mut self, now: SimTime, seats: u64) {
        self.advance_virtual_time(now);
        self.seats_used -= seats;
        self.update_demand(now);
    }

    /// Updates a queue after one of its requests has finished or was canceled. A queue without waiting or executing
    /// requests becomes inactive. If requests are waiting, the queue's virtual start time is raised to the virtual
    /// arrival time of the first one, so that the queue gets no credit for earlier idle time.
    fn update_queue_after_departure(&mut self, queue: usize) {
        let queue = &mut self.queues[queue];
        match queue.waiting_requests.front() {
            Some(head) => queue.virtual_start_time = queue.virtual_start_time.max(head.virtual_arrival_time),
            None if queue.executing_requests == 0 => self.active_queue_count -= 1,
            None => {}
        }
    }

    /// Removes a request from a queue. Returns false if it is not in that queue.
    pub(super) fn cancel(&mut self, now: SimTime, queue: u16, request: RequestRef) -> bool {
        let queue = usize::from(queue);
        let Some(position) = self.queues[queue].waiting_requests.iter().position(|waiting| waiting.request == request)
        else {
            return false;
        };
        self.advance_virtual_time(now);
        let removed = self.queues[queue].waiting_requests.remove(position).expect("the position is in the queue");
        self.account_for_dequeue(queue, removed.width);
        self.request_counts.rejected += 1;
        self.update_demand(now);
        self.update_queue_after_departure(queue);
        true
    }

    /// Drops all executing and queued requests, and appends the queued ones to `queued`.
    pub(super) fn drop_all(&mut self, now: SimTime, queued: &mut Vec<RequestRef>) {
        self.request_counts.dropped += self.in_flight_request_count();
        for queue in &mut self.queues {
            queued.extend(queue.waiting_requests.drain(..).map(|waiting| waiting.request));
            *queue = Queue::default();
        }
        self.waiting_requests = 0;
        self.queued_seat_demand = 0;
        self.seats_used = 0;
        self.executing_requests = 0;
        self.active_queue_count = 0;
        self.demand = SeatDemand::default();
        self.demand.set(now, 0);
        self.retry_after_tracker = RetryAfterTracker::default();
    }

    fn update_demand(&mut self, now: SimTime) {
        self.demand.set(now, self.seats_used + self.queued_seat_demand);
    }

    /// Advances virtual time at the rate at which each active queue is served.
    fn advance_virtual_time(&mut self, now: SimTime) {
        let active_seats = (self.seats_used + self.queued_seat_demand).min(self.seat_limit);
        let work = now.saturating_since(self.virtual_time_updated_at).as_nanos() * active_seats;
        self.virtual_time += work.checked_div(self.active_queue_count).unwrap_or(0);
        self.virtual_time_updated_at = now;
    }
}

/// Returns the work of notifying a write's watchers, in seat-nanoseconds.
fn final_seat_work(width: Width) -> u64 {
    u64::from(width.last) * width.after.as_nanos()
}
