//! The interface between the cluster and application traffic. `sim-traffic` simulates the requests themselves.
//!
//! Application requests are not events in the cluster's event queue. `sim-traffic` runs a separate traffic simulation,
//! which catches up to the current time whenever the cluster reports a change or reads a result. Changes of pods,
//! endpoints, failed nodes and faults are reported immediately. A periodic sync, once a second, reports the state of
//! nodes, zones, CoreDNS and load balancer controllers. The sync also reads back probe results, readiness gates and CPU
//! usage. Synthetic requests run in a second simulation, which has no
//! effect on CPU or DNS, and syncs less often.
//!
//! Modelled here: preStop hooks and SIGTERM, sidecar shutdown, the readiness gates and fail-open rules of the AWS Load
//! Balancer Controller, AWS credentials at startup, and the DNS load of new connections. Routing, connections, health
//! checks and retries belong to `sim-traffic`.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `simulations` | the simulations of stated and of synthetic requests |
//! | `state` | one traffic simulation, and the pods that serve requests with their probes and readiness gates |
//! | `fail_open` | the load balancer targets that stay registered while no target is ready |
//! | `proxies` | gateways and sidecars |
//! | `dns_load` | the query backlog and record expiry of CoreDNS replicas |
//! | `aggregation` | whether steady traffic may be extrapolated from a sample of requests |
//! | `handlers` | the event handlers, which exchange state between the cluster and the traffic simulation |
//!
//! Entry points: `start_traffic`, `handle_traffic_event`, `sync_pod_to_traffic`, `sync_endpoint_to_traffic`,
//! `sync_node_to_traffic`, `sync_infrastructure_to_traffic` and `run_pre_stop_hook`.

mod aggregation;
mod dns_load;
mod fail_open;
mod handlers;
mod proxies;
pub(crate) mod simulations;
pub(crate) mod state;
