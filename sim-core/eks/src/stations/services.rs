//! Stations of what runs on the cluster: Deployments, their ReplicaSets, their pods, and what they keep to.

pub(crate) mod alarm;
pub mod autoscaler;
pub mod bill;
pub(crate) mod budgets;
pub mod coredns;
pub mod creation;
pub(crate) mod cron_job;
pub mod daemon_set;
pub(crate) mod dependency;
pub mod deployment;
pub mod disruption_budget;
pub mod fargate_size;
pub mod identity;
pub mod job;
pub mod load;
pub(crate) mod look_ups;
pub mod pod;
pub mod pods;
pub(crate) mod progressive;
pub(crate) mod quotas;
pub mod registry;
pub mod replica_set;
pub mod service;
pub(crate) mod serving;
pub(crate) mod start_probes;
pub mod stateful_set;
