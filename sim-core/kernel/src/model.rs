//! The trait that a model implements, and the event loop that runs it.

use std::fmt;
use std::hash::Hash;

use crate::calendar::Calendar;
use crate::digest::Digest;
use crate::time::SimTime;

/// The maximum number of events at one instant. A run that exceeds it fails with [`LivelockError`].
const MAX_EVENTS_PER_INSTANT: u64 = 10_000_000;

/// The state and event handlers of a simulated system.
pub trait Model {
    /// The event type, typically an enum of small values.
    type Event: Copy + Hash;

    /// Handles `event` at time `now`, and schedules any follow-up events in `calendar`.
    fn handle(&mut self, now: SimTime, event: Self::Event, calendar: &mut Calendar<Self::Event>);

    /// Prefetches into the CPU cache the data that `handle` will need for an event that is likely to fire soon. The CPU
    /// can then load the data of several events in parallel. This method must not change the model's behaviour.
    #[inline]
    fn foresee(&self, _event: &Self::Event) {}
}

/// The error for a livelocked run: more than ten million events occurred at one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LivelockError {
    /// The time at which the clock stopped advancing.
    pub at: SimTime,
}

impl fmt::Display for LivelockError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "the simulation is stuck at {}: more than {MAX_EVENTS_PER_INSTANT} events occur at \
            the same instant",
            self.at
        )
    }
}

impl std::error::Error for LivelockError {}

/// A model with its calendar (the queue of pending events) and a hash of the events handled so far. A cloned simulation
/// continues exactly like the original.
#[derive(Clone, Debug)]
pub struct Simulation<M: Model> {
    /// The simulated system.
    pub model: M,
    calendar: Calendar<M::Event>,
    digest: Digest,
    handled: u64,
    /// The number of events that were handled before the current instant.
    events_before_current_instant: u64,
    current_instant: SimTime,
}

impl<M: Model> Simulation<M> {
    /// Creates a simulation of `model` at time zero, with an empty calendar.
    pub fn new(model: M) -> Simulation<M> {
        Simulation {
            model,
            calendar: Calendar::new(),
            digest: Digest::EMPTY,
            handled: 0,
            events_before_current_instant: 0,
            current_instant: SimTime::ZERO,
        }
    }

    /// Returns the calendar (the queue of pending events). Use it to schedule initial events, faults and changes.
    pub fn future(&mut self) -> &mut Calendar<M::Event> {
        &mut self.calendar
    }

    /// Calls `change` with the model and the calendar, so that the caller can modify them at the current simulated time
    /// without scheduling an event.
    pub fn act(&mut self, change: impl FnOnce(&mut M, &mut Calendar<M::Event>)) {
        change(&mut self.model, &mut self.calendar);
    }

    /// Returns the current simulated time. This is the `limit` of the last call of [`Simulation::run_until`], or zero
    /// before the first call.
    pub fn now(&self) -> SimTime {
        self.calendar.now()
    }

    /// Handles all events up to and including `limit` in order, then advances the clock to `limit`.
    ///
    /// Splitting a run into several calls does not change its result. With [`SimTime::MAX`], the run continues until no
    /// event is pending, and the clock stays at the last event.
    ///
    /// # Errors
    /// [`LivelockError`] if more than ten million events occur at one instant. The remaining events stay pending.
    ///
    /// # Panics
    /// If `limit` is before [`Simulation::now`].
    pub fn run_until(&mut self, limit: SimTime) -> Result<(), LivelockError> {
        while let Some((now, event)) = self.calendar.pop_until(limit) {
            if now != self.current_instant {
                self.current_instant = now;
                self.events_before_current_instant = self.handled;
            }
            self.handled += 1;
            self.calendar.come_near().iter().for_each(|next| self.model.foresee(next));
            self.digest.record_event(now, &event);
            self.model.handle(now, event, &mut self.calendar);
            if self.handled - self.events_before_current_instant > MAX_EVENTS_PER_INSTANT {
                return Err(LivelockError { at: now });
            }
        }
        if limit != SimTime::MAX {
            self.calendar.advance_to(limit);
        }
        Ok(())
    }

    /// Returns the digest of all (time, event) pairs handled so far.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// Returns the number of events handled so far.
    pub fn handled(&self) -> u64 {
        self.handled
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::SimDuration;

    /// A test model whose two event kinds schedule each other. It uses varying delays, zero delays and a `Lane` (a
    /// queue for events with a fixed delay).
    #[derive(Clone)]
    struct PingPongModel {
        steps: u64,
        lane: crate::calendar::Lane,
    }

    #[derive(Clone, Copy, Debug, Hash)]
    enum PingPongEvent {
        Left(u32),
        Right { walker: u32, hops: u8 },
    }

    impl Model for PingPongModel {
        type Event = PingPongEvent;

        fn handle(&mut self, _now: SimTime, step: PingPongEvent, calendar: &mut Calendar<PingPongEvent>) {
            self.steps += 1;
            let delay = SimDuration::from_nanos(self.steps.wrapping_mul(0x9e37_79b9) % 1_000);
            match step {
                PingPongEvent::Left(walker) => calendar.schedule_after(delay, PingPongEvent::Right { walker, hops: 2 }),
                PingPongEvent::Right { walker, hops: 0 } => {
                    calendar.schedule_in_lane(self.lane, PingPongEvent::Left(walker))
                }
                PingPongEvent::Right { walker, hops } => {
                    calendar.schedule_after(SimDuration::ZERO, PingPongEvent::Right { walker, hops: hops - 1 });
                }
            }
        }
    }

    fn ping_pong_simulation() -> Simulation<PingPongModel> {
        let mut calendar = Calendar::new();
        let lane = calendar.lane(SimDuration::from_nanos(700));
        let mut simulation = Simulation::new(PingPongModel { steps: 0, lane });
        *simulation.future() = calendar;
        for walker in 0..50 {
            simulation.future().schedule(SimTime::from_nanos(10), PingPongEvent::Left(walker));
        }
        simulation
    }

    #[test]
    fn clone_continues_like_original() {
        let mut original = ping_pong_simulation();
        original.run_until(SimTime::from_nanos(20_000)).unwrap();
        let mut clone = original.clone();
        original.run_until(SimTime::from_nanos(90_000)).unwrap();
        clone.run_until(SimTime::from_nanos(90_000)).unwrap();
        assert!(original.handled() > 1_000);
        assert_eq!(original.digest(), clone.digest());
        assert_eq!(original.model.steps, clone.model.steps);
    }

    #[test]
    fn splitting_a_run_does_not_change_it() {
        let (mut whole, mut pieces) = (ping_pong_simulation(), ping_pong_simulation());
        whole.run_until(SimTime::from_nanos(30_000)).unwrap();
        for piece in 1..=30 {
            pieces.run_until(SimTime::from_nanos(piece * 1_000)).unwrap();
        }
        assert_eq!(whole.digest(), pieces.digest());
        assert_eq!(whole.now(), pieces.now());
    }

    #[test]
    fn digest_differs_once_events_differ() {
        let (mut one, mut other) = (ping_pong_simulation(), ping_pong_simulation());
        other.future().schedule(SimTime::from_nanos(20_000), PingPongEvent::Left(50));
        one.run_until(SimTime::from_nanos(19_999)).unwrap();
        other.run_until(SimTime::from_nanos(19_999)).unwrap();
        assert_eq!(one.digest(), other.digest());
        one.run_until(SimTime::from_nanos(20_000)).unwrap();
        other.run_until(SimTime::from_nanos(20_000)).unwrap();
        assert_ne!(one.digest(), other.digest());
    }

    #[test]
    fn livelock_returns_an_error() {
        struct LivelockingModel;
        impl Model for LivelockingModel {
            type Event = u8;
            fn handle(&mut self, now: SimTime, event: u8, calendar: &mut Calendar<u8>) {
                calendar.schedule(now, event);
            }
        }
        let mut simulation = Simulation::new(LivelockingModel);
        simulation.future().schedule(SimTime::from_nanos(3), 0);
        let stuck = simulation.run_until(SimTime::MAX).unwrap_err();
        assert_eq!(stuck, LivelockError { at: SimTime::from_nanos(3) });
        assert_eq!(
            stuck.to_string(),
            "the simulation is stuck at 0:00:00.000: more than 10000000 events occur at the same instant"
        );
    }

    #[test]
    fn most_events_are_prefetched_before_they_fire() {
        #[derive(Default)]
        struct PrefetchRecorder {
            handled: u32,
            prefetched: std::cell::RefCell<Vec<u32>>,
        }

        impl Model for PrefetchRecorder {
            type Event = u32;

            fn handle(&mut self, _now: SimTime, _event: u32, _calendar: &mut Calendar<u32>) {
                self.handled += 1;
            }

            fn foresee(&self, event: &u32) {
                // Events fire in numerical order, and the current event has not been counted yet.
                assert!(*event >= self.handled, "{event} was handled before");
                self.prefetched.borrow_mut().push(*event);
            }
        }

        let mut simulation = Simulation::new(PrefetchRecorder::default());
        for event in 0..10_000 {
            let at = SimTime::ZERO + SimDuration::from_micros(u64::from(event) * 17);
            simulation.future().schedule(at, event);
        }
        simulation.run_until(SimTime::MAX).expect("the run is not stuck");
        let prefetched = simulation.model.prefetched.into_inner();
        assert!(prefetched.len() > 9_000, "{} of them", prefetched.len());
    }
}
