//! karpenter

pub(crate) mod cluster_view;
pub(crate) mod consolidation;
pub(crate) mod handlers;
pub(crate) mod provisioner;
