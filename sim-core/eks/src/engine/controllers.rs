//! controllers

pub(crate) mod argo_rollout;
pub(crate) mod budgets;
pub(crate) mod client;
pub(crate) mod cloud_node;
pub(crate) mod cron_job;
pub(crate) mod daemon_set;
pub(crate) mod deployment;
pub(crate) mod disruption_budget;
pub(crate) mod drain;
pub(crate) mod endpoint_slice;
pub(crate) mod handlers;
pub(crate) mod job;
pub(crate) mod node_lifecycle;
pub(crate) mod pod_autoscaler;
pub(crate) mod pod_gc;
pub(crate) mod quotas;
pub(crate) mod replica_set;
pub(crate) mod state;
pub(crate) mod stateful_set;
pub(crate) mod taint_eviction;
pub(crate) mod volumes;
pub(crate) mod work_queue;
pub(crate) mod zone_taints;
