//! cluster_autoscaler

pub(crate) mod estimator;
pub(crate) mod group_state;
pub(crate) mod handlers;
pub(crate) mod scale_down;
pub(crate) mod scan_loop;
