//! EC2 instances, Auto Scaling groups and managed node groups.
//!
//! An instance launches, boots and registers its Node object. The node becomes Ready once its network is up. An
//! instance can stop and restart, and EC2 can reclaim a Spot Instance.
//!
//! An Auto Scaling group maintains its desired size, replaces unhealthy instances, and rebalances its zones. For a
//! managed node group, EKS also drains nodes before terminating them, rolls out updates, and optionally repairs nodes.
//! Karpenter's instances go through the same lifecycle but belong to no Auto Scaling group.
//!
//! Not modelled: launch templates, warm pools, custom AMIs, and capacity shortages that arise when many customers move
//! out of a failed zone.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `state` | all groups and their updates, the launch rate limit and the Spot Instances at risk |
//! | `auto_scaling_group` | a group's sizes, the zone of the next launch or termination, and how much to rebalance |
//! | `health_check` | a group's unhealthy instances, and the pace of their replacement |
//! | `capacity` | whether a launch succeeds: insufficient capacity, the vCPU quota, full subnets, mixed instances |
//! | `group_members` | which instance a scale-in removes, and when node auto repair is suspended |
//! | `boot` | boot times by AMI and instance family, and the termination delay |
//! | `group_update` | the surge and `maxUnavailable` of a managed node group update |
//! | `api` | throttling of the VPC CNI's calls to EC2 |
//! | `handlers/instance` | launch, boot, registration, Ready, and loss of power |
//! | `handlers/auto_scaling_group` | reaching the desired size, launch retries, and the drain before a termination |
//! | `handlers/group_update` | the phases of an update, `PodEvictionFailure` and `NodeCreationFailure` |
//! | `handlers/health_check`, `handlers/node_repair` | when health checks and node auto repair replace an instance |
//! | `handlers/rebalancing` | when `AZRebalance` starts, and what suspends it |
//! | `handlers/spot` | rebalance recommendations and Spot interruption notices |
//! | `handlers/stop_and_start` | `StopInstances` and `StartInstances` |
//!
//! Entry points: `handle_instance_event`, `reconcile_node_group`, `set_desired_size`, `request_instance`,
//! `terminate_instance`, `stop_instance`, `on_node_registered`, `on_node_status_updated`, `start_spot_reclaim`,
//! and the handlers `group_updates`, `instance_timers` and `node_startup`.
//!
//! # Boot, termination and rebalancing
//!
//! - Boot: the time depends on the AMI and instance family. EKS Auto Mode takes 35 % of it
//!   (`instances.auto_mode_boot_percent`), and bare metal 10 minutes more (`instances.metal_delay`). The node then
//!   registers, and becomes Ready when its VPC CNI pod is running.
//! - Pod startup: pods get an IP address, pull images within node and registry limits, and share the node's CPU. With
//!   `imagePullPolicy: Always`, every container restart needs the registry too.
//! - Termination: bare metal takes 10 minutes longer, and an instance with GPUs 4m30s longer
//!   (`instances.gpu_termination_delay`).
//! - Failed instances: Auto Scaling groups and Karpenter replace them. Node auto repair replaces nodes that are
//!   NotReady for 30 minutes.
//! - Zone rebalancing: Auto Scaling groups launch before they terminate. Managed nodes are drained for up to 15
//!   minutes.
//! - Node group deletion: `node_group.delete` drains all managed nodes at once, and terminates them after 5 minutes
//!   despite PodDisruptionBudgets.

pub(crate) mod api;
pub(crate) mod auto_scaling_group;
pub(crate) mod boot;
mod capacity;
mod group_members;
pub(crate) mod group_update;
mod handlers;
mod health_check;
pub(crate) mod state;
