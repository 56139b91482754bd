//! EKS on AWS Fargate, where each pod runs in its own micro-VM, and each micro-VM is a Node.
//!
//! The model follows the EKS user guide. It covers Fargate profiles, the launch rate limits, the vCPU quota, and OS
//! patching. `crate::platform` has the pod sizes, and what Fargate cannot run. The Fargate scheduler launches a
//! micro-VM for a pod, and binds the pod once the Node is Ready. Each Fargate profile has a `GroupId`, and is numbered
//! after the last node group.
//!
//! Not modelled: capacity shortages in a single zone that has power, profiles that change during a run (except in
//! cluster creation), several subnets in one zone, ephemeral storage, and the Fargate scheduler's own Lease.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `state` | the launcher and the patching of a run |
//! | `launcher` | the choice of profile and zone, the launch rate limits, the vCPU quota and the running micro-VMs |
//! | `patching` | the micro-VMs that OS patching has yet to replace |
//! | `micro_vm` | the micro-VMs at the start of a run |
//! | `handlers/launch` | the Fargate scheduler: launches, retries, binding and termination |
//! | `handlers/patching` | the evictions of OS patching, and the deletion of pods that a PodDisruptionBudget keeps |
//!
//! Entry points: `start_fargate_scheduler`, `handle_fargate_event`, `on_fargate_pod_created`, `on_micro_vm_ready`,
//! `on_micro_vm_terminated` and `start_fargate_patching`.

mod handlers;
pub(crate) mod launcher;
mod micro_vm;
pub(crate) mod patching;
pub(crate) mod state;
