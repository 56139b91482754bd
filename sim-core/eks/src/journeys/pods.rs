//! Journeys of pods: where they go, what they need to start, and how they end.

pub mod fargate;
pub mod fargate_patch;
pub mod image_pull;
mod outages;
pub mod pod;
pub mod pod_changes;
pub mod pod_gc;
pub mod preemption;
pub mod scheduling;
mod start_probes;
pub mod volumes;
mod waits;
