//! faults

pub(crate) mod alarm;
pub(crate) mod effects;
pub(crate) mod handlers;
pub(crate) mod state;
pub(crate) mod stress;
