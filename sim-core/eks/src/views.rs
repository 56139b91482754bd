//! Views of a world from outside, which change nothing: its flows, its ways to the API, the cluster that it has created.

mod api_failures;
pub(crate) mod capacity;
mod cpu;
mod creation;
mod last_pod;
mod open_waits;
mod paths;
mod servers;
pub(crate) mod unschedulable;
mod ways;
