//! The controllers of kube-controller-manager and the cloud controller manager, and `kubectl drain`.
//!
//! Each controller follows its upstream package under `pkg/controller`. Watch events add keys to a work queue, and
//! workers sync these keys. Requests go through a rate-limited client, and the state changes only when etcd commits a
//! request.
//!
//! A new leader lists all objects again and inherits no timers. Grace periods, tolerations and the waits for volume
//! unmounts therefore restart.
//!
//! Left out: rollbacks, `maxSurge` of DaemonSets, indexed Jobs, Job deadlines and failure policies, custom HPA metrics,
//! the delay of a PodDisruptionBudget's status, and the owner garbage collector and namespace controller.
//!
//! | files | contents |
//! | --- | --- |
//! | `work_queue`, `client` | the queue and the API client of every controller |
//! | `deployment`, `replica_set`, `scale_down`, `argo_rollout` | rollouts and replicas |
//! | `stateful_set`, `daemon_set`, `daemon_set_view`, `job`, `cron_job` | the other workload kinds |
//! | `pod_autoscaler` | the HorizontalPodAutoscaler and its metrics |
//! | `endpoint_slice`, `volumes` | EndpointSlices; the attach-detach controller |
//! | `node_lifecycle`, `taint_queue`, `taint_eviction`, `cloud_node`, `pod_gc` | the response to failed nodes |
//! | `budgets`, `budget_view`, `budget_arithmetic`, `drain`, `quotas` | evictions and ResourceQuota admission |
//! | `state`, `timeline_events` | the controllers' state, and policies compiled from the model; timeline events |
//! | `handlers` | the event handlers of each controller, and the control loop that they share |
//!
//! Entry points:
//!
//! - `on_started_leading` and `Controllers::on_stopped_leading`, from leader election;
//! - `on_cluster_write_committed` and `on_controller_or_kubelet_response`, from the API server;
//! - `on_replica_changed` and the `on_daemon_pod_*` and `on_job_pod_*` handlers, when a pod changes;
//! - `queue_controller_request`, `request_pod_deletion` and `request_eviction`, for components that send requests;
//! - `scale_workload`, `start_workload_rollout`, `drain_nodes`, `add_node_taint` and the like, for scenario steps;
//! - `volume_operations` and the `wait_for_volume_*` functions, from the scheduler and the kubelet;
//! - `controller_timers` and the `handle_*_event` functions, for the controllers' timers;
//! - `budget_view` and `daemon_set_view`, for read-only queries.

mod argo_rollout;
pub(crate) mod budget_arithmetic;
pub(crate) mod budget_view;
pub(crate) mod budgets;
pub(crate) mod client;
pub(crate) mod cloud_node;
mod cron_job;
pub(crate) mod daemon_set;
pub(crate) mod daemon_set_view;
pub(crate) mod deployment;
pub(crate) mod drain;
pub(crate) mod endpoint_slice;
mod handlers;
pub(crate) mod job;
pub(crate) mod node_lifecycle;
pub(crate) mod pod_autoscaler;
pub(crate) mod pod_gc;
pub(crate) mod quotas;
pub(crate) mod replica_set;
mod scale_down;
pub(crate) mod state;
pub(crate) mod stateful_set;
mod taint_eviction;
pub(crate) mod taint_queue;
mod timeline_events;
pub(crate) mod volumes;
pub(crate) mod work_queue;
