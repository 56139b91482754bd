//! Event handlers for launching and patching Fargate micro-VMs.

mod launch;
mod patching;
