//! A small adapter for each engine. Each runs its own event loop as its documentation recommends.

pub mod desque;
pub mod kernel;
pub mod nexosim;
pub mod simcore;
pub mod std_heap;

/// An engine that runs a workload.
pub trait Contender {
    /// Handles about `events` more events and returns the actual number.
    fn run(&mut self, events: u64) -> u64;

    /// Returns [`World::trace`].
    fn trace(&self) -> u64;
}
