//! leader_election

pub(crate) mod handlers;
pub(crate) mod lease;
