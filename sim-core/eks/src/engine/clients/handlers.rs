//! The event handlers for connections and watches, and for each kind of API client.

pub(crate) mod churn;
pub(crate) mod connection;
pub(crate) mod exec;
pub(crate) mod external;
mod outages;
pub(crate) mod pod_trace;
mod request_keys;
pub(crate) mod watches;
pub(crate) mod workload;
