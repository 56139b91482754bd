//! Event handlers for launching and patching Fargate micro-VMs.

pub(crate) mod launch;
pub(crate) mod patching;
