//! scheduler

pub(crate) mod capacity;
pub(crate) mod cycle;
pub(crate) mod framework;
pub(crate) mod handlers;
pub(crate) mod preemption;
pub(crate) mod queue;
pub(crate) mod unschedulable;
