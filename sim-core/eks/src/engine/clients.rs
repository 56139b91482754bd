//! clients

pub(crate) mod backoff;
pub(crate) mod connections;
pub(crate) mod exec_streams;
pub(crate) mod external;
pub(crate) mod handlers;
pub(crate) mod informer;
pub(crate) mod outage;
pub(crate) mod runaway;
pub(crate) mod state;
pub(crate) mod submitter;
pub(crate) mod workload;
