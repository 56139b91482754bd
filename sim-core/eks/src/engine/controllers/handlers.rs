//! The event handlers of each controller. `control_loop` has the work queue and request handling that they share.

pub(crate) mod budgets;
pub(crate) mod cloud_node;
pub(crate) mod cron_job;
pub(crate) mod daemon_set;
pub(crate) mod deployment;
pub(crate) mod drain;
pub(crate) mod endpoint_slice;
pub(crate) mod job;
pub(crate) mod node_lifecycle;
pub(crate) mod out_of_service;
pub(crate) mod pod_autoscaler;
pub(crate) mod pod_gc;
pub(crate) mod quotas;
pub(crate) mod replica_set;
pub(crate) mod requests;
pub(crate) mod rollout;
pub(crate) mod stateful_set;
pub(crate) mod taint_eviction;
pub(crate) mod volumes;
