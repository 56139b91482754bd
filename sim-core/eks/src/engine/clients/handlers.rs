//! The event handlers for connections and watches, and for each kind of API client.

mod callers;
mod churn;
mod connection;
mod dialing;
mod exec;
mod external;
mod in_cluster;
mod outage_metrics;
mod pod_trace;
mod watches;
mod worker_watches;

pub(crate) use connection::start_read_idle_timer;
pub(crate) use in_cluster::replace_evicted_operators;
pub(crate) use outage_metrics::record_attempt;
