//! Event handlers that run the Cluster Autoscaler's scans and apply their decisions.

pub(crate) mod scale_down;
pub(crate) mod scale_up;
