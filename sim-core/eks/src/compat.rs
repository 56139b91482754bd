//! Released items that the engine no longer uses. Each is re-exported at its old path.

pub(crate) mod event;
pub(crate) mod shortage;
mod stations;
