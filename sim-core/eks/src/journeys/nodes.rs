//! Journeys of instances and their nodes, from launch to termination, and the groups that they belong to.

pub mod cloud_node;
mod disk;
pub mod drain;
pub mod group_update;
pub mod instance;
pub mod instance_status;
pub mod kubelet;
pub mod memory;
pub mod node_group;
pub mod node_lifecycle;
pub mod node_repair;
pub mod node_services;
pub mod out_of_service;
pub mod rebalancing;
pub mod shutdown;
pub mod spot;
mod taints;
