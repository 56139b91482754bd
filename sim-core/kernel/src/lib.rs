//! A discrete-event simulation kernel that is independent of what is simulated.
//!
//! ```text
//!   Simulation::run_until ──pop──> Calendar ──(now, event)──> Model::handle ──schedule──> Calendar
//!          └── Digest of every (now, event)
//! ```
//!
//! | Module | Contents |
//! | --- | --- |
//! | [`time`] | Simulated time, in integer nanoseconds |
//! | [`duration_text`] | The syntax of durations, such as `1m30s` |
//! | [`calendar`] | The queue of pending events |
//! | [`model`] | The [`Model`] trait and the event loop |
//! | [`random`] | Reproducible random numbers, each computed from a key |
//! | [`distributions`] | Probability distributions and their text syntax |
//! | [`stations`] | Queues, servers and token buckets |
//! | [`statistics`] | Histograms, moments and time averages |
//! | [`digest`] | A hash of all handled events, to check that runs are reproducible |
//!
//! A [`Simulation`] holds all the state of a run, so a clone continues exactly like the original.
//!
//! # Example
//!
//! ```
//! use sim_kernel::{Calendar, Model, SimDuration, SimTime, Simulation};
//!
//! /// A clock that ticks every second and counts its ticks.
//! struct Clock { ticks: u64 }
//!
//! #[derive(Clone, Copy, Hash)]
//! struct Tick;
//!
//! impl Model for Clock {
//!     type Event = Tick;
//!     fn handle(&mut self, _now: SimTime, tick: Tick, calendar: &mut Calendar<Tick>) {
//!         self.ticks += 1;
//!         calendar.schedule_after(SimDuration::from_secs(1), tick);
//!     }
//! }
//!
//! let mut simulation = Simulation::new(Clock { ticks: 0 });
//! simulation.future().schedule(SimTime::ZERO, Tick);
//! simulation.run_until(SimTime::ZERO + SimDuration::from_secs(10))?;
//! assert_eq!(simulation.model.ticks, 11);
//! # Ok::<(), sim_kernel::LivelockError>(())
//! ```

#![forbid(unsafe_code)]

pub mod calendar;
mod collections;
pub mod digest;
pub mod distributions;
pub mod duration_text;
pub mod model;
pub mod random;
pub mod stations;
pub mod statistics;
pub mod time;

pub use calendar::{Calendar, Lane};
pub use collections::{CompactSort, SortedMap, SortedSet, sorted_map, sorted_set};
pub use digest::Digest;
pub use distributions::{Distribution, DistributionError};
pub use model::{LivelockError, Model, Simulation};
pub use random::{Draw, RunKey, StreamId};
pub use time::{SimDuration, SimTime};
