//! The event calendar: pending events, ordered by time and then by the order in which they were scheduled.
//!
//! Events cannot be cancelled. Instead, a model stores its own deadlines and ignores events that have become stale.
//! Most timeouts become stale before they fire, and would bloat the main event queue. So events that all have the same
//! delay can go into a separate FIFO queue, which is called a lane.

mod far_events;
mod heap;
mod ladder;
mod near_events;
mod sorting_network;

use std::collections::VecDeque;

use crate::time::{SimDuration, SimTime};
use heap::Heap;
use ladder::Ladder;

/// The pending events and the clock of one run.
///
/// Events are ordered by time. At the same instant, events from [`Calendar::schedule`] fire first, in the order in
/// which they were scheduled. This includes events that a handler schedules for the current instant. Events in lanes
/// (the fixed-delay FIFO queues of [`Calendar::lane`]) fire afterwards, in the order in which the lanes were declared.
#[derive(Clone, Debug)]
pub struct Calendar<E> {
    now: SimTime,
    ladder: Ladder<E>,
    /// The main event queue after a call to [`Calendar::shuffle_ties`]. `ladder` is then unused.
    shuffled_heap: Option<Box<Heap<E>>>,
    lanes: Vec<LaneQueue<E>>,
    /// For each fixed-delay queue in `lanes`, the time of its first event and its index. An empty queue has
    /// [`EMPTY_LANE_HEAD`].
    lane_heads: Vec<(SimTime, usize)>,
    /// The minimum of `lane_heads`. It identifies the fixed-delay queue whose next event fires first.
    earliest_lane_head: (SimTime, usize),
    scheduled_count: u64,
    popped_count: u64,
    /// The maximum number of pending events, updated at each pop.
    peak_len: u64,
}

/// A handle to a FIFO queue of events that all have the same delay; see [`Calendar::lane`]. The handle is valid only in
/// the calendar that created it, and in clones of that calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lane(usize);

#[derive(Clone, Debug)]
struct LaneQueue<E> {
    delay: SimDuration,
    events: VecDeque<(SimTime, E)>,
}

const EMPTY_LANE_HEAD: (SimTime, usize) = (SimTime::MAX, usize::MAX);

impl<E: Copy> Calendar<E> {
    /// Creates an empty calendar at time zero.
    pub fn new() -> Calendar<E> {
        Calendar {
            now: SimTime::ZERO,
            ladder: Ladder::new(),
            shuffled_heap: None,
            lanes: Vec::new(),
            lane_heads: Vec::new(),
            earliest_lane_head: EMPTY_LANE_HEAD,
            scheduled_count: 0,
            popped_count: 0,
            peak_len: 0,
        }
    }

    /// Returns the current simulated time. Popping an event and calling [`Calendar::advance_to`] both advance this
    /// time.
    pub fn now(&self) -> SimTime {
        self.now
    }

    /// Returns the number of pending events, including events in the fixed-delay queues of [`Calendar::lane`].
    pub fn len(&self) -> usize {
        (self.scheduled_count - self.popped_count) as usize
    }

    /// Returns whether no event is pending.
    pub fn is_empty(&self) -> bool {
        self.scheduled_count == self.popped_count
    }

    /// Returns the total number of events scheduled so far, including events in the fixed-delay queues of
    /// [`Calendar::lane`].
    pub fn scheduled(&self) -> u64 {
        self.scheduled_count
    }

    /// Returns the maximum number of events that were pending at once, including events in the fixed-delay queues of
    /// [`Calendar::lane`].
    pub fn peak(&self) -> usize {
        self.len().max(self.peak_len as usize)
    }

    /// Schedules `event` at time `at`.
    ///
    /// # Panics
    /// If `at` is before [`Calendar::now`].
    #[inline]
    pub fn schedule(&mut self, at: SimTime, event: E) {
        if at < self.now {
            panic_scheduled_in_past(at, self.now);
        }
        match &mut self.shuffled_heap {
            None => self.ladder.push(at, self.now, event),
            Some(heap) => heap.push(at, event),
        }
        self.scheduled_count += 1;
    }

    /// Schedules `event` to fire after `delay`.
    ///
    /// # Panics
    /// If the resulting time exceeds [`SimTime::MAX`].
    #[inline]
    pub fn schedule_after(&mut self, delay: SimDuration, event: E) {
        self.schedule(self.now + delay, event);
    }

    /// Creates a lane: a FIFO queue for events that all have the same `delay`, such as timeouts.
    ///
    /// A lane is separate from the main event queue, so a long lane does not slow down other events. Each call creates
    /// a new lane, even if another lane has the same delay.
    pub fn lane(&mut self, delay: SimDuration) -> Lane {
        self.lanes.push(LaneQueue { delay, events: VecDeque::new() });
        self.lane_heads.push(EMPTY_LANE_HEAD);
        Lane(self.lanes.len() - 1)
    }

    /// Adds `event` to the fixed-delay queue `lane`. The event fires after that queue's delay.
    ///
    /// At the same instant, all events from [`Calendar::schedule`] fire first. So a response that arrives exactly at
    /// its deadline is handled before its timeout.
    ///
    /// # Panics
    /// If the resulting time exceeds [`SimTime::MAX`], or if another calendar created `lane`.
    #[inline]
    pub fn schedule_in_lane(&mut self, lane: Lane, event: E) {
        let queue = &mut self.lanes[lane.0];
        let at = self.now + queue.delay;
        if queue.events.is_empty() {
            self.lane_heads[lane.0] = (at, lane.0);
            self.earliest_lane_head = self.earliest_lane_head.min((at, lane.0));
        }
        queue.events.push_back((at, event));
        self.scheduled_count += 1;
    }

    /// Returns the time of the next event, or `None` if no event is pending.
    pub fn next_time(&self) -> Option<SimTime> {
        let pending = match &self.shuffled_heap {
            None => self.ladder.next_time(),
            Some(heap) => heap.next_time(),
        };
        let in_lanes = (self.earliest_lane_head != EMPTY_LANE_HEAD).then_some(self.earliest_lane_head.0);
        pending.into_iter().chain(in_lanes).min()
    }

    /// Removes the next event and advances the clock to its time.
    #[inline]
    pub fn pop(&mut self) -> Option<(SimTime, E)> {
        self.pop_until(SimTime::MAX)
    }

    /// Removes the next event if it is due at or before `limit`, and advances the clock to its time.
    #[inline]
    pub fn pop_until(&mut self, limit: SimTime) -> Option<(SimTime, E)> {
        let (time, event) = match self.pop_main_queue_event(limit.min(self.earliest_lane_head.0)) {
            Some(popped) => popped,
            None => self.pop_lane_event(limit)?,
        };
        debug_assert!(time >= self.now, "time never runs backwards");
        self.now = time;
        // Between two pops, the number of pending events never decreases. So the maximum always occurs just before a
        // pop.
        self.peak_len = self.peak_len.max(self.scheduled_count - self.popped_count);
        self.popped_count += 1;
        Some((time, event))
    }

    /// Returns events that will fire soon, so that the caller can prefetch their data. The events stay pending.
    ///
    /// Most calls return an empty slice. The other calls return a new batch of a few dozen events. Most events that
    /// were scheduled long in advance appear in one of these batches, but some events never do.
    #[inline]
    pub(crate) fn come_near(&mut self) -> &[E] {
        match &self.shuffled_heap {
            None => self.ladder.take_upcoming(),
            Some(_) => &[],
        }
    }

    /// Advances the clock to `now` without handling an event.
    ///
    /// # Panics
    /// If `now` is in the past or later than a pending event.
    pub fn advance_to(&mut self, now: SimTime) {
        assert!(now >= self.now, "time never runs backwards: {now} is before {}", self.now);
        assert!(self.next_time().is_none_or(|next| next >= now), "no pending event is passed over");
        self.now = now;
    }

    /// Makes simultaneous events fire in a pseudo-random order instead of in scheduling order. `key` is the seed for
    /// that order. The shuffling also applies to events that a handler schedules for the current instant. It does not
    /// apply to events from [`Calendar::schedule_in_lane`].
    ///
    /// Tests use this to check that results do not depend on the order of simultaneous events.
    pub fn shuffle_ties(&mut self, key: u64) {
        let mut heap = Heap::new(Some(key));
        while let Some((at, event)) = self.pop_main_queue_event(SimTime::MAX) {
            heap.push(at, event);
        }
        self.shuffled_heap = Some(Box::new(heap));
    }

    #[inline]
    fn pop_main_queue_event(&mut self, limit: SimTime) -> Option<(SimTime, E)> {
        match &mut self.shuffled_heap {
            None => self.ladder.pop_until(limit),
            Some(heap) => heap.pop_until(limit),
        }
    }

    #[inline(never)]
    fn pop_lane_event(&mut self, limit: SimTime) -> Option<(SimTime, E)> {
        let (time, lane) = self.earliest_lane_head;
        if time > limit || self.earliest_lane_head == EMPTY_LANE_HEAD {
            return None;
        }
        let events = &mut self.lanes[lane].events;
        let popped = events.pop_front();
        self.lane_heads[lane] = events.front().map_or(EMPTY_LANE_HEAD, |&(at, _)| (at, lane));
        self.earliest_lane_head = self.lane_heads.iter().copied().min().unwrap_or(EMPTY_LANE_HEAD);
        popped
    }
}

/// Panics because an event was scheduled in the past. This is a separate function to keep the formatting code out of
/// the hot path of `schedule`.
#[cold]
#[inline(never)]
fn panic_scheduled_in_past(at: SimTime, now: SimTime) -> ! {
    panic!("nothing is scheduled for the past: {at} is before {now}");
}

impl<E: Copy> Default for Calendar<E> {
    fn default() -> Calendar<E> {
        Calendar::new()
    }
}
