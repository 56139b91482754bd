//! ec2

pub(crate) mod api;
pub(crate) mod auto_scaling_group;
pub(crate) mod boot;
pub(crate) mod group_update;
pub(crate) mod handlers;
