//! Turns scenario tables into a model, and adjusts that model.

pub mod growth;
pub mod measured;
pub(crate) mod peak;
pub mod pod_trace;
pub mod quiet_hour;
pub mod scenario;
