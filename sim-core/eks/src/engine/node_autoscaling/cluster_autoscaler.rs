//! The Cluster Autoscaler, which changes the desired size of Auto Scaling groups.
//!
//! Each scan updates the state of the node groups, then scales up for unschedulable pods. A scan that does not scale up
//! removes the nodes that have been unneeded for long enough. A group enters exponential backoff if its scale-up fails
//! or times out. A new leader starts with empty state.
//!
//! Follows `kubernetes/autoscaler cluster-autoscaler`, including two version changes. From 1.35, an unschedulable pod
//! triggers a scan early (frequent loops). From 1.36, failed launches do not count as upcoming nodes.
//!
//! Left out: no node is already marked as unneeded when a run starts. Upstream's scheduling hints, which keep a pod on
//! the same simulated node across scans, are not modeled either. The pods of a draining node trigger no scale-up until
//! they have been evicted.
//!
//! | file | contents |
//! | --- | --- |
//! | `state` | the autoscaler's state |
//! | `scan_loop` | `--scan-interval` and frequent loops |
//! | `node_groups` | node readiness, template nodes, and instances that never register |
//! | `group_state` | upcoming nodes, backoff, `--max-node-provision-time`, `--max-total-unready-percentage` |
//! | `scale_up` | the scale-up decision: `--new-pod-scale-up-delay`, expendable pods, balancing similar groups |
//! | `estimator` | bin packing: how many nodes a group would need |
//! | `expander` | `--expander`: `random`, `least-waste`, `least-nodes`, `most-pods` and `priority` |
//! | `limits` | `--max-nodes-total`, `--cores-total` and `--memory-total` |
//! | `scale_down_planner` | `--scale-down-unneeded-time`, `--scale-down-utilization-threshold`, which nodes go first |
//! | `removal_simulator` | what blocks a drain: PodDisruptionBudgets, `safe-to-evict`, local storage, system pods |
//! | `scale_down` | `--scale-down-delay-after-add` and the other cooldowns, and the removals in progress |
//! | `initial_nodes` | the nodes that the autoscaler has added before a run starts |
//! | `handlers/scale_up` | the main loop (`RunOnce`), and the call to `SetDesiredCapacity` |
//! | `handlers/scale_down` | taint, drain and termination: `--max-pod-eviction-time`, the longest grace period |
//!
//! Entry points: `handle_cluster_autoscaler_event`, `terminate_unneeded_node_if_drained`, `is_draining`,
//! `limit_scale_down_grace_period` and `on_pod_deleted`.
//!
//! # The Cluster Autoscaler's rules
//!
//! - Removals are simulated one after another. A PodDisruptionBudget that allows one disruption makes only one of its
//!   nodes unneeded at a time.
//! - Pods that are past their grace period by another grace period and 30 s are ignored. A NotReady node counts as
//!   empty, and is removed after 20 minutes.
//! - Pods below `--expendable-pods-priority-cutoff` are invisible. Their nodes count as empty, and they stop without an
//!   eviction.
//! - An eviction allows at most `--max-graceful-termination-sec`. A pod is killed after 10 minutes, even if its own
//!   grace period is longer.
//! - From 1.33, a kube-system pod without a PodDisruptionBudget blocks scale-down only for its first hour. The pods of
//!   the initial state count as new.

mod estimator;
mod expander;
pub(crate) mod group_state;
mod handlers;
mod initial_nodes;
mod limits;
pub(crate) mod node_groups;
mod removal_simulator;
pub(crate) mod scale_down;
mod scale_down_planner;
mod scale_up;
pub(crate) mod scan_loop;
pub(crate) mod state;
