//! Journeys of requests to the API: clients, their connections and the balancer, and what an API server does with them.

pub mod admission;
pub mod api_request;
mod at_once;
pub mod authentication;
pub mod balancing;
pub mod churn;
pub mod connection;
pub mod exec;
pub mod external_client;
mod leader_leases;
pub mod pod_trace;
mod resampling;
pub mod serving;
mod steady_state;
pub mod watches;
pub mod workload;
