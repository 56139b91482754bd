//! Stations of compute: nodes, the groups that launch them, and those who drain them.

pub mod boot;
pub mod cluster_autoscaler;
pub mod consolidation;
pub(crate) mod cpu;
pub mod drain;
pub mod fargate;
pub mod fargate_patch;
pub mod group_growth;
pub mod group_update;
pub mod image_store;
pub mod karpenter;
pub mod kubelet;
pub mod memory;
pub mod node;
pub mod node_autoscaler;
pub mod node_group;
pub mod scale_in;
pub mod scan_loop;
pub mod volumes;
pub mod vpc_cni;
pub mod zonal_shift;
