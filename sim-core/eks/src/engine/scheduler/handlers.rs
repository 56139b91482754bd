//! Event handlers.

pub(crate) mod preemption;
pub(crate) mod scheduling;
