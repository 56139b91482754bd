//! The traffic on its own, driven by scripted changes. Published results are compared in `sim-eks`, which has the
//! defaults.

mod balancers;
mod clients;
mod exactness;
mod in_cluster;
mod interruptions;
mod limits;
mod node_cpu;
mod rig;
mod servers;
