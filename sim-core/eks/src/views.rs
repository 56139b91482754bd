//! Views of a world from outside, which change nothing: its flows, its ways to the API, the cluster that it has created.

pub(crate) mod capacity;
mod cpu;
mod creation;
mod last_pod;
mod open_waits;
mod paths;
pub(crate) mod unschedulable;
mod ways;
