//! Tests of the traffic simulation alone, driven by scripted changes. Comparisons with published results are in
//! `sim-eks`, because they need that crate's default parameters.

mod aggregation;
mod balancers;
mod client_side_balancing;
mod clients;
mod exactness;
mod fixtures;
mod in_cluster;
mod intermittent;
mod interruptions;
mod layout_limits;
mod node_cpu;
mod operations;
mod proxies;
mod real_nginx;
mod servers;
