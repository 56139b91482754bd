//! Event handlers.

pub(crate) mod launch;
pub(crate) mod patching;
