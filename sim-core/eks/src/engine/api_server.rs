//! The API servers of the EKS control plane, and the Network Load Balancer in front of them.
//!
//! A request is authenticated, admitted by API Priority and Fairness, run on the server's cores, reviewed by admission
//! webhooks and passed to etcd, as in kube-apiserver. EKS replaces failed instances, scales a standard control plane
//! and upgrades it with rolling updates. Not modelled: garbage collection, the 3 MiB request limit, and the changes
//! that mutating webhooks make.
//!
//! A request is simulated in one of two ways:
//!
//! - *Full simulation* (also called the plain path) has an event for each step. Tests use it as the reference.
//! - The *fast path* copies the latency and CPU cost from a *sample*, which is a recent, fully simulated request.
//!
//! Routine requests take the fast path while the control plane is healthy and lightly loaded. Samples already include
//! the delays from contention, so the fast path needs no etcd model of its own. Both paths use the same code for
//! timers, authentication and the effects of writes. A fault therefore finds the same timers, token caches and objects,
//! whichever path the earlier requests took.
//!
//! `Objects::exact` selects full simulation for a whole run. If a handler schedules an event that can make requests
//! fail, it must also call `FastPathState::register_upcoming_disruption`.
//!
//! | To find | Open |
//! | --- | --- |
//! | a request's path from its client and back; client timeouts | `handlers/request`, `requests` |
//! | its path inside the server: 429, `--request-timeout`, OOM kills | `handlers/request_processing` |
//! | IAM tokens, STS, the token cache, 401 | `authentication`, `handlers/authentication` |
//! | API Priority and Fairness: `nominalConcurrencyShares`, `lendablePercent`, borrowing | `flow_control` |
//! | fair queuing and `queueLengthLimit`; `handSize` | `flow_control/priority_level`, `flow_control/shuffle_sharding` |
//! | the seats of a LIST or a write; `Retry-After` | `flow_control/work_estimator`, `flow_control/retry_after` |
//! | a request's flow distinguisher and CPU time; WatchList | `request_costs` |
//! | admission webhooks: `failurePolicy`; `timeoutSeconds` and matching | `handlers/admission_webhooks`, `webhooks` |
//! | the watch cache's history, and "too old resource version" | `watch_cache` |
//! | the number of watchers; slow watchers, and when they are ended | `watchers`, `pod_watches` |
//! | one API server and its resources; all of them together | `server`, `cores`, `memory`; `state`, `fleet` |
//! | `--shutdown-delay-duration`, draining, restarts, replacement of a failed instance | `handlers/lifecycle` |
//! | upgrades, version skew, end of support, tier changes, rollback | `handlers/rolling_update` |
//! | automatic scaling of a standard control plane | `scaling` |
//! | the NLB's health thresholds, cross-zone routing, fail-open and DNS addresses | `load_balancer` |
//! | `/readyz`; when the NLB checks it, deregistration, zonal shifts | `health`, `handlers/load_balancer` |
//! | when the fast path is enabled | `handlers/fast_path_checks`, `load_meter` |
//! | which requests take the fast path, and its samples | `handlers/fast_path_requests`, `fast_path` |
//! | the steady demand on the control plane, computed without a simulation | `demand` |
//!
//! The thresholds of the fast path are in `objects/fast_path_limits.rs`.
//!
//! Entry points:
//!
//! - Requests: `send_api_request`, `renew_node_lease`, `finish_request_on_server`, and `fan_out_to_watchers` after a
//!   commit.
//! - Events: `handle_request_event`, `handle_server_event`, `handle_nlb_event` and `handle_nlb_target_event`.
//! - Operations: `start_control_plane_upgrade`, `start_tier_change` and `start_rolling_restart`.
//! - `nlb_handler` gives access to the NLB's nodes, targets and zonal shifts, and `control_plane_updates` to the checks
//!   that precede an update.
//!
//! # What is modeled
//!
//! - API Priority and Fairness: all priority levels and the EKS FlowSchemas, with seats, borrowing, shuffle sharding,
//!   fair queuing, multi-seat requests and `Retry-After`.
//! - API server resources: requests share cores in time slices, and their CPU cost depends on verb and object size.
//!   Each server has a watch cache, does work for every watcher, and can be OOM-killed.
//! - API server lifecycle: crashes, restarts, graceful shutdown, replacement in another zone, scaling with load, and
//!   rolling upgrades. A tier change also changes the scheduler and controller rates. From Kubernetes 1.34, the
//!   provisioned tiers have more seats.

pub(crate) mod authentication;
pub(crate) mod cores;
pub(crate) mod demand;
pub(crate) mod fast_path;
pub(crate) mod fleet;
pub(crate) mod flow_control;
mod handlers;
pub(crate) mod health;
pub(crate) mod load_balancer;
pub(crate) mod load_meter;
pub(crate) mod memory;
pub(crate) mod pod_watches;
mod request_costs;
pub(crate) mod requests;
pub(crate) mod scaling;
pub(crate) mod server;
pub(crate) mod state;
pub(crate) mod watch_cache;
pub(crate) mod watchers;
pub(crate) mod webhooks;
