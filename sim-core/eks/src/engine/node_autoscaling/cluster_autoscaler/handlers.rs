//! Event handlers that run the Cluster Autoscaler's scans and apply their decisions.

mod scale_down;
mod scale_up;
