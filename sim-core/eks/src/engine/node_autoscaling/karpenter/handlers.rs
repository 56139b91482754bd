//! Event handlers.

pub(crate) mod capacity_buffer;
pub(crate) mod disruption;
pub(crate) mod drift;
pub(crate) mod expiration;
pub(crate) mod instance_status;
pub(crate) mod provisioning;
