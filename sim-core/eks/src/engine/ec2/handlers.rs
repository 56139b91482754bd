//! Event handlers for instances, Auto Scaling groups, Spot interruptions and the operations of managed node groups.

pub(crate) mod auto_scaling_group;
pub(crate) mod group_update;
pub(crate) mod instance;
pub(crate) mod node_repair;
pub(crate) mod rebalancing;
pub(crate) mod spot;
