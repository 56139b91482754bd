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
//! | rule | decided in |
//! | --- | --- |
//! | worker counts and retry backoff; `--kube-api-qps` and `--kube-api-burst` | `work_queue`; `client` |
//! | a Deployment's `maxSurge` and `maxUnavailable`, proportional scaling | `deployment` |
//! | `Recreate`, paused rollouts, `minReadySeconds` | `handlers/rollout` |
//! | canary and blue-green steps of Argo Rollouts | `argo_rollout` |
//! | slow-start batches; which pods a scale-down deletes first | `replica_set`; `scale_down` |
//! | `podManagementPolicy`, `partition`, a StatefulSet's `maxUnavailable` | `stateful_set` |
//! | a DaemonSet's rolling update; which nodes run its pods | `daemon_set`; `daemon_set_view` |
//! | `parallelism`, `completions`, `backoffLimit`; `ttlSecondsAfterFinished` | `job`; `handlers/job` |
//! | `concurrencyPolicy`, `startingDeadlineSeconds` | `handlers/cron_job` |
//! | HPA: `minReplicas` and `maxReplicas`, several metrics | `pod_autoscaler` |
//! | HPA: usage ratio, tolerance, unready pods and missing metrics | `pod_autoscaler/replica_calculator` |
//! | HPA: stabilization window, `behavior` policies | `pod_autoscaler/normalizer` |
//! | HPA: which pods have a sample, the CPU initialization period | `pod_autoscaler/metrics_server` |
//! | EndpointSlice writes; their propagation to kube-proxy | `endpoint_slice`; `handlers/endpoint_slice` |
//! | attach and force-detach, `maxWaitForUnmountDuration`; Multi-Attach error | `volumes`; `handlers/volumes` |
//! | `--node-monitor-period`; `--node-monitor-grace-period` | `node_lifecycle`; `node_lifecycle/heartbeats` |
//! | `--unhealthy-zone-threshold`, `--node-eviction-rate`, full disruption | `node_lifecycle/disruption` |
//! | the rate-limited queue of nodes to taint; `tolerationSeconds` | `taint_queue`; `taint_eviction` |
//! | the out-of-service taint, `kubectl delete --force` | `handlers/out_of_service` |
//! | deletion of a terminated instance's Node | `cloud_node` |
//! | orphaned pods, `--terminated-pod-gc-threshold` | `pod_gc` |
//! | `disruptionsAllowed`, `unhealthyPodEvictionPolicy`, refused evictions | `budgets` |
//! | a budget's percentages; which pods count as healthy | `budget_arithmetic`; `budget_view` |
//! | `kubectl drain`, retries of evictions | `handlers/drain` |
//! | ResourceQuota admission, `exceeded quota` | `quotas` |
//!
//! `state` holds the state of all controllers, and `timeline_events` words their events. `handlers` has a file for each
//! controller, and `handlers/control_loop` has the loop that they share.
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
