//! dependencies

pub(crate) mod failover;
pub(crate) mod handlers;
pub(crate) mod state;
