//! node_autoscaling

pub(crate) mod autoscaler;
pub(crate) mod cluster_autoscaler;
pub(crate) mod handlers;
pub(crate) mod karpenter;
