//! The scheduler's event handlers: queueing, cycles and bindings, and the requests of a preemption.

mod preemption;
mod scheduling;
