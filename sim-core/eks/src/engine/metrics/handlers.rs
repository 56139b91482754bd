//! The collectors that read the state of several components, during a run and at its end.

mod api_failures;
mod bill;

mod pod_waits;
mod service_pod_counts;
mod store_locks;
mod stranded_pods;
mod unfinished_waits;

pub(crate) mod workload_usage;
