//! Comparisons of the model with formulas, documented rules and measurements. Each comparison is a row of the
//! validation table in `docs/model/validation-results.md`. That page explains the group IDs (such as C1), and says
//! how to regenerate the table.

#[path = "../harness/mod.rs"]
mod harness;

mod sources;
mod summary;
mod table;

mod api_request_costs;
mod cluster_autoscaler;
mod cluster_creation;
mod cluster_operations;
mod coredns;
mod cost;
mod eks_measurements;
mod etcd_bench;
mod etcd_costs;
mod etcd_put_latency;
mod etcd_throughput;
mod fargate;
mod graceful_shutdown;
mod horizontal_pod_autoscaler;
mod inter_zone_latency;
mod ip_address_exhaustion;
mod lease_failover;
mod load_balancers;
mod max_pods;
mod node_failure;
mod node_group_update;
mod priority_and_fairness;
mod queueing_theory;
mod rate_limits;
mod rolling_updates;
mod scalability_slos;
mod scheduler_throughput;
mod traffic_clients;
mod traffic_fixtures;
mod vpc_cni_warm_pool;
mod zonal_traffic;
