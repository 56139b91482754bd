//! The collectors that read the state of several components, during a run and at its end.

mod api_failures;
mod bill;

mod open_waits;
mod pod_waits;
mod servers;

pub(crate) mod usage;
