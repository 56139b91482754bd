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
//! | Files | Contents |
//! | --- | --- |
//! | `state`, `server`, `fleet`, `scaling` | the shared state, one API server, the instances and their size |
//! | `requests`, `request_costs` | the requests in flight, and their seats and CPU time |
//! | `authentication`, `flow_control`, `webhooks` | the stages that can reject a request |
//! | `cores`, `memory`, `watch_cache`, `watchers` | the resources of one API server |
//! | `pod_watches` | the watches that fall behind, and when they are ended |
//! | `load_balancer`, `health` | the NLB, and the health of its targets |
//! | `fast_path`, `load_meter` | the state and samples of the fast path, and the load that ends it |
//!
//! `handlers/request.rs` moves a request between its client and an API server. `handlers/request_processing.rs`
//! processes the request inside the server. The thresholds of the fast path are in `objects/fast_path_limits.rs`.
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
//! - Controllers and scheduler: leader election with Leases. Each controller has its own client, rate limit, workers
//!   and backoff. A scheduling cycle takes longer the more nodes it evaluates.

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
