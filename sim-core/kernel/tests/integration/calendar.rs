//! Tests of the public API of `Calendar`, the queue of pending events. They cover event order, simultaneous events,
//! fixed-delay queues (`Lane`), time limits, cloning and `shuffle_ties`.

use proptest::prelude::*;
use sim_kernel::{Calendar, SimDuration, SimTime};

fn at_nanos(nanos: u64) -> SimTime {
    SimTime::from_nanos(nanos)
}

fn duration_nanos(nanos: u64) -> SimDuration {
    SimDuration::from_nanos(nanos)
}

fn pop_all<E: Copy>(calendar: &mut Calendar<E>) -> Vec<(u64, E)> {
    std::iter::from_fn(|| calendar.pop()).map(|(time, event)| (time.as_nanos(), event)).collect()
}

#[test]
fn events_are_ordered_by_time_then_scheduling_order() {
    let mut calendar = Calendar::new();
    for (nanos, event) in [(30, "c"), (10, "a1"), (20, "b"), (10, "a2"), (0, "now")] {
        calendar.schedule(at_nanos(nanos), event);
    }
    assert_eq!(calendar.next_time(), Some(SimTime::ZERO));
    assert_eq!(calendar.len(), 5);
    assert_eq!(pop_all(&mut calendar), [(0, "now"), (10, "a1"), (10, "a2"), (20, "b"), (30, "c")]);
    assert_eq!(calendar.now(), at_nanos(30));
    assert_eq!((calendar.scheduled(), calendar.peak(), calendar.is_empty()), (5, 5, true));
}

#[test]
fn zero_delay_event_fires_after_events_already_due_at_that_time() {
    let mut calendar = Calendar::new();
    calendar.schedule(at_nanos(5), 'a');
    calendar.schedule(at_nanos(5), 'b');
    assert_eq!(calendar.pop(), Some((at_nanos(5), 'a')));
    calendar.schedule_after(SimDuration::ZERO, 'c');
    assert_eq!(pop_all(&mut calendar), [(5, 'b'), (5, 'c')]);
}

#[test]
fn fixed_delay_queues_fire_after_regular_events_in_creation_order() {
    let mut calendar = Calendar::new();
    let (first, second) = (calendar.lane(duration_nanos(10)), calendar.lane(duration_nanos(10)));
    calendar.schedule_in_lane(second, "second lane");
    calendar.schedule_in_lane(first, "first lane");
    calendar.schedule(at_nanos(10), "answer");
    assert_eq!(calendar.pop(), Some((at_nanos(10), "answer")));
    calendar.schedule(at_nanos(10), "late answer");
    assert_eq!(calendar.pop(), Some((at_nanos(10), "late answer")));
    assert_eq!(calendar.pop(), Some((at_nanos(10), "first lane")));
    calendar.schedule(at_nanos(10), "later still");
    assert_eq!(pop_all(&mut calendar), [(10, "later still"), (10, "second lane")]);
}

#[test]
fn events_after_limit_stay_pending() {
    let mut calendar = Calendar::new();
    let lane = calendar.lane(duration_nanos(20));
    calendar.schedule(at_nanos(10), 'a');
    calendar.schedule_in_lane(lane, 'b');
    assert_eq!(calendar.pop_until(at_nanos(9)), None);
    assert_eq!(calendar.pop_until(at_nanos(10)), Some((at_nanos(10), 'a')));
    assert_eq!(calendar.pop_until(at_nanos(19)), None);
    calendar.advance_to(at_nanos(19));
    assert_eq!(calendar.next_time(), Some(at_nanos(20)));
    assert_eq!(calendar.pop_until(at_nanos(20)), Some((at_nanos(20), 'b')));
    assert_eq!(calendar.pop_until(SimTime::MAX), None);
}

#[test]
fn events_scheduled_after_unsuccessful_pop_stay_ordered() {
    // The calendar groups events into buckets by the hex digits of their time. This test schedules events that share a
    // bucket with events that are already pending. First, `pop_until` is called before the 100 events are due, so they
    // stay together in one bucket. The clock then advances to 0x1400, which has the same leading digit as their times.
    // Finally, 40 earlier events are scheduled, and one event in the midst of the 100.
    let mut calendar = Calendar::new();
    (0..100).for_each(|event| calendar.schedule(at_nanos(0x1800 + 8 * event), event));
    assert_eq!(calendar.pop_until(at_nanos(0x1400)), None);
    calendar.advance_to(at_nanos(0x1400));
    (0..40).for_each(|event| calendar.schedule(at_nanos(0x1400 + 16 * event), 100 + event));
    calendar.schedule(at_nanos(0x1900), 140);
    let times = pop_all(&mut calendar).into_iter().map(|(time, _)| time).collect::<Vec<_>>();
    assert_eq!(times.len(), 141);
    assert!(times.is_sorted(), "{times:x?}");
}

#[test]
fn events_at_maximum_time_fire_in_order() {
    let mut calendar = Calendar::new();
    let lane = calendar.lane(SimDuration::MAX);
    let empty = calendar.lane(duration_nanos(1));
    calendar.schedule_in_lane(lane, 0);
    calendar.schedule(SimTime::MAX, 1);
    calendar.schedule(SimTime::MAX, 2);
    calendar.schedule(at_nanos(7), 3);
    let _ = empty;
    assert_eq!(pop_all(&mut calendar), [(7, 3), (u64::MAX, 1), (u64::MAX, 2), (u64::MAX, 0)]);
}

#[test]
#[should_panic(expected = "nothing is scheduled for the past: 0:00:00.000 is before 0:00:00.002")]
fn scheduling_in_the_past_panics() {
    let mut calendar = Calendar::new();
    calendar.schedule(at_nanos(2_000_000), ());
    calendar.pop();
    calendar.schedule(at_nanos(0), ());
}

#[test]
#[should_panic(expected = "no pending event is passed over")]
fn advancing_past_pending_event_panics() {
    let mut calendar = Calendar::new();
    calendar.schedule(at_nanos(2), ());
    calendar.advance_to(at_nanos(3));
}

#[test]
fn shuffling_depends_on_key_and_reorders_only_simultaneous_events() {
    let shuffled = |key: Option<u64>| {
        let mut calendar = Calendar::new();
        let lane = calendar.lane(duration_nanos(1));
        calendar.schedule_in_lane(lane, 1_000);
        (0..100).for_each(|event| calendar.schedule(at_nanos(event % 2), event));
        key.into_iter().for_each(|key| calendar.shuffle_ties(key));
        (100..200).for_each(|event| calendar.schedule(at_nanos(event % 2), event));
        pop_all(&mut calendar)
    };
    let (plain, one, other) = (shuffled(None), shuffled(Some(1)), shuffled(Some(2)));
    assert_eq!(one, shuffled(Some(1)));
    assert_ne!(one, plain);
    assert_ne!(one, other);
    assert_eq!(one.last(), Some(&(1, 1_000)));
    let sorted = |mut events: Vec<(u64, u64)>| {
        assert!(events.is_sorted_by_key(|event| event.0));
        events.sort_unstable();
        events
    };
    assert_eq!(sorted(one), sorted(plain.clone()));
    assert_eq!(sorted(other), sorted(plain));
}

#[test]
fn zero_delay_events_are_shuffled_with_other_simultaneous_events() {
    // Each of 20 events schedules another for the same instant. Some new events must fire before some original ones.
    let mut calendar = Calendar::new();
    calendar.shuffle_ties(7);
    (0..20).for_each(|event| calendar.schedule(at_nanos(1), event));
    let mut order = Vec::new();
    while let Some((now, event)) = calendar.pop() {
        order.push(event);
        if event < 20 {
            calendar.schedule(now, event + 20);
        }
    }
    assert_eq!(order.len(), 40);
    let first_new = order.iter().position(|&event| event >= 20).unwrap();
    let last_old = order.iter().rposition(|&event| event < 20).unwrap();
    assert!(first_new < last_old, "{order:?}");
}

/// An operation on a calendar.
#[derive(Clone, Debug)]
enum Operation {
    Schedule { delay: u64 },
    ScheduleBurst { delay: u64, count: usize },
    ScheduleInLane { lane: usize },
    Pop { count: usize },
    PopUntil { delay: u64, advance: bool },
}

fn any_operation() -> impl Strategy<Value = Operation> {
    // Generates delays of every magnitude, with many duplicates to cause ties.
    let delay = || prop_oneof![0..4_u64, 0..1_000_u64, (0..50_u32).prop_map(|bit| 1 << bit), 0..1_u64 << 50];
    prop_oneof![
        8 => delay().prop_map(|delay| Operation::Schedule { delay }),
        1 => (delay(), 1..200_usize).prop_map(|(delay, count)| Operation::ScheduleBurst { delay, count }),
        2 => (0..3_usize).prop_map(|lane| Operation::ScheduleInLane { lane }),
        4 => (1..60_usize).prop_map(|count| Operation::Pop { count }),
        2 => (delay(), any::<bool>()).prop_map(|(delay, advance)| Operation::PopUntil { delay, advance }),
    ]
}

/// A simple reference implementation of the calendar. It keeps the pending events in a list and pops the smallest by
/// (time, queue, sequence number). The queue is 0 for a regular event. For an event in a fixed-delay queue (`Lane`), it
/// is 1 plus the index into `FIXED_QUEUE_DELAYS`.
#[derive(Default)]
struct ReferenceCalendar {
    pending: Vec<(u64, usize, u32)>,
}

impl ReferenceCalendar {
    fn pop_until(&mut self, limit: u64) -> Option<(SimTime, u32)> {
        let next = (0..self.pending.len()).min_by_key(|&index| self.pending[index])?;
        (self.pending[next].0 <= limit)
            .then(|| self.pending.swap_remove(next))
            .map(|(time, _, event)| (at_nanos(time), event))
    }
}

const FIXED_QUEUE_DELAYS: [u64; 3] = [100, 0, 1 << 30];

struct CalendarWithReference {
    calendar: Calendar<u32>,
    lanes: [sim_kernel::Lane; 3],
    reference: ReferenceCalendar,
    scheduled_count: u32,
}

impl CalendarWithReference {
    fn new() -> CalendarWithReference {
        let mut calendar = Calendar::new();
        let lanes = FIXED_QUEUE_DELAYS.map(|delay| calendar.lane(duration_nanos(delay)));
        CalendarWithReference { calendar, lanes, reference: ReferenceCalendar::default(), scheduled_count: 0 }
    }

    fn schedule(&mut self, delay: u64) {
        let time = self.calendar.now() + duration_nanos(delay);
        self.calendar.schedule(time, self.scheduled_count);
        self.reference.pending.push((time.as_nanos(), 0, self.scheduled_count));
        self.scheduled_count += 1;
    }

    fn schedule_in_lane(&mut self, lane: usize) {
        let time = self.calendar.now() + duration_nanos(FIXED_QUEUE_DELAYS[lane]);
        self.calendar.schedule_in_lane(self.lanes[lane], self.scheduled_count);
        self.reference.pending.push((time.as_nanos(), 1 + lane, self.scheduled_count));
        self.scheduled_count += 1;
    }

    fn pop_until(&mut self, limit: SimTime) -> Result<bool, TestCaseError> {
        let popped = self.calendar.pop_until(limit);
        prop_assert_eq!(popped, self.reference.pop_until(limit.as_nanos()));
        prop_assert_eq!(self.calendar.len(), self.reference.pending.len());
        Ok(popped.is_some())
    }

    fn apply(&mut self, operation: &Operation) -> Result<(), TestCaseError> {
        match *operation {
            Operation::Schedule { delay } => self.schedule(delay),
            Operation::ScheduleBurst { delay, count } => (0..count).for_each(|_| self.schedule(delay)),
            Operation::ScheduleInLane { lane } => self.schedule_in_lane(lane),
            Operation::Pop { count } => {
                for _ in 0..count {
                    self.pop_until(SimTime::MAX)?;
                }
            }
            Operation::PopUntil { delay, advance } => {
                let limit = self.calendar.now() + duration_nanos(delay);
                while self.pop_until(limit)? {}
                if advance {
                    self.calendar.advance_to(limit);
                }
            }
        }
        let next = self.reference.pending.iter().min().map(|&(time, ..)| at_nanos(time));
        prop_assert_eq!(self.calendar.next_time(), next);
        Ok(())
    }
}

proptest! {
    #[test]
    fn calendar_matches_oracle_for_any_operations(operations in proptest::collection::vec(any_operation(), 1..120)) {
        let mut checked = CalendarWithReference::new();
        for operation in &operations {
            checked.apply(operation)?;
        }
        while checked.pop_until(SimTime::MAX)? {}
    }

    #[test]
    fn clone_made_at_any_point_continues_like_original(
        before_clone in proptest::collection::vec(any_operation(), 1..60),
        after_clone in proptest::collection::vec(any_operation(), 1..60),
    ) {
        let mut original = CalendarWithReference::new();
        for operation in &before_clone {
            original.apply(operation)?;
        }
        let mut clone = CalendarWithReference {
            calendar: original.calendar.clone(),
            reference: ReferenceCalendar { pending: original.reference.pending.clone() },
            ..original
        };
        for operation in &after_clone {
            original.apply(operation)?;
            clone.apply(operation)?;
        }
        prop_assert_eq!(pop_all(&mut original.calendar), pop_all(&mut clone.calendar));
    }
}
