//! The scheduler's event handlers: queueing, cycles and bindings, and the requests of a preemption.

pub(crate) mod preemption;
pub(crate) mod scheduling;
