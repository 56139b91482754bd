//! faults

pub(crate) mod alarm;
pub(crate) mod handlers;
pub(crate) mod state;
