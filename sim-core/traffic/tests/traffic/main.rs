//! The traffic on its own, driven by scripted changes. Published results are compared in `sim-eks`, which has the
//! defaults.

mod aggregation;
mod balancers;
mod client_side;
mod clients;
mod exactness;
mod in_cluster;
mod interruptions;
mod limits;
mod node_cpu;
mod operations;
mod proxies;
mod real_nginx;
mod rig;
mod servers;
