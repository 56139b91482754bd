//! The collectors that read the state of several components, during a run and at its end.

pub(crate) mod api_failures;
pub(crate) mod bill;

pub(crate) mod open_waits;
pub(crate) mod pod_waits;
pub(crate) mod servers;

pub(crate) mod usage;
