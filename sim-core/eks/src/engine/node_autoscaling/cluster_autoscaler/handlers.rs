//! Event handlers.

pub(crate) mod scale_down;
pub(crate) mod scale_up;
