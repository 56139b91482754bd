//! Scenario tests of the whole model, and checks of the code's structure. They share one binary, because each test
//! binary compiles its own copy of the simulation.

#[path = "../story/mod.rs"]
mod story;

mod api_server;
mod clients;
mod cluster_autoscaler;
mod cluster_disruption;
mod cluster_healing;
mod control_plane;
mod controllers;
mod coredns;
mod costs;
mod creation;
mod daemon_sets;
mod disturbances;
mod etcd_consensus;
mod etcd_replacement;
mod etcd_storage;
mod fargate;
mod group_update;
mod images;
mod jobs;
mod karpenter;
mod measures;
mod memory;
mod metastable;
mod network;
mod network_faults;
mod node_repair;
mod node_search;
mod omissions;
mod placing;
mod preemption;
mod rebalancing;
mod regional_nat;
mod scale_in;
mod scheduler;
mod server_life;
mod settings;
mod spot;
mod stateful_sets;
mod tidy;
mod timers;
mod zonal_shift;
