//! creation

pub(crate) mod handlers;
pub(crate) mod tasks;
