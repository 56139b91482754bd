//! The interface between the cluster and application traffic. `sim-traffic` simulates the requests themselves.
//!
//! Application requests are not events in the cluster's event queue. `sim-traffic` runs a separate traffic simulation,
//! which catches up to the current time whenever the cluster reports a change or reads a result. Changes of pods,
//! endpoints, failed nodes and faults are reported immediately. A periodic sync, once a second, reports the state of
//! nodes, zones, CoreDNS and load balancer controllers. The sync also reads back probe results, readiness gates and CPU
//! usage. Synthetic requests run in a second simulation, which has no effect on CPU or DNS, and syncs less often.
//!
//! Modelled here: preStop hooks and SIGTERM, sidecar shutdown, the readiness gates and fail-open rules of the AWS Load
//! Balancer Controller, AWS credentials at startup, and the DNS load of new connections. Routing, connections, health
//! checks and retries belong to `sim-traffic`.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `simulations` | the simulations of stated and of synthetic requests |
//! | `state` | one traffic simulation and its pods; the `periodSeconds` and `failureThreshold` of probes |
//! | `handlers` | the start of the traffic, and the order of the periodic sync |
//! | `handlers/pods` | preStop hooks, SIGTERM, and ready or terminating endpoints |
//! | `handlers/readiness_and_probes` | pod readiness gates; readiness and liveness probes that time out under load |
//! | `handlers/infrastructure` | zones, links, and which nodes are targets (`exclude-from-external-load-balancers`) |
//! | `handlers/load_balancer_controller` | the leader of the AWS Load Balancer Controller |
//! | `handlers/load_balancer_addresses` | the free subnet addresses that an ALB needs in order to scale |
//! | `fail_open` | the load balancer targets that stay registered while no target is ready (`EndpointsFailOpen`) |
//! | `proxies`, `handlers/proxies` | the shutdown of gateways and sidecars, and stale endpoints without istiod |
//! | `handlers/credentials` | IRSA and Pod Identity at a pod's start |
//! | `dns_load`, `handlers/dns_load` | the query backlog, OOM kill and record expiry of CoreDNS replicas |
//! | `handlers/pod_faults`, `handlers/network_acls` | injected faults on pods and subnets |
//! | `handlers/outages`, `handlers/dependencies` | stores without quorum or primary; databases outside the cluster |
//! | `warm_up` | the slow first requests of a new container |
//! | `load_history` | the values of an HPA's custom and external metrics |
//! | `aggregation` | whether traffic may be extrapolated from a sample of requests, or thinned |
//! | `causes`, `handlers/timeline` | the timeline events about failed requests, probes and targets, and their causes |
//!
//! Entry points: `start_traffic`, `handle_traffic_event`, `sync_pod_to_traffic`, `sync_node_to_traffic`,
//! `sync_infrastructure_to_traffic`, and `traffic_link` for a pod's endpoint, faults and preStop hook.
//!
//! # Failures and their parameters
//!
//! - A pod is deleted. Clients see 502s or refused connections after SIGTERM, then timeouts once the pod is gone. That
//!   ends when traffic to the pod stops: 1 to 12 s for an ALB, about 2 min for an NLB, 1 to 3 s for kube-proxy
//!   (`lb_controller.reconcile_time`, `alb.deregistration_time`, `service_nlb.deregistration_time`,
//!   `pod.endpoint_propagation`).
//! - A new pod becomes Ready. Clients see 503s, if the old pods are already gone. That ends when it is a healthy
//!   target. A readiness gate makes the rollout wait for this (`alb.registration_time`, `lb_controller.gate_period`).
//! - A node fails. Clients see 504s and timeouts. That ends when health checks fail, or the node is NotReady
//!   (`alb.check_interval`, `alb.unhealthy_threshold`, `node_lifecycle.grace_period`).
//! - A zone goes down. Open connections to its address time out, and new ones are slow. That ends when the address is
//!   removed from DNS and caches expire (`elb.zone_detection`, `elb.dns_ttl`, `app_client.dns_cache`).
//! - No node can reach the API server. Clients see no errors with IP targets, which stay registered. A ClusterIP loses
//!   its endpoints if kube-proxy still receives updates. That ends when the nodes are Ready again
//!   (`node_lifecycle.grace_period`).
//! - The last replica is lost. Clients see only failures. That ends when the pod is evicted and its replacement is
//!   serving (`node_lifecycle.toleration`).
//! - A gRPC peer fails. Clients see timeouts of every call. That ends when TCP times out, after 15 min without
//!   keepalive pings (`app_client.dead_after`).
//! - New connections overload CoreDNS. Clients see timeouts of calls, and CoreDNS might run out of memory. That ends
//!   when retries stop, or CoreDNS gets more memory (`coredns.call_search_queries`, `coredns.memory_limit_mib`).
//! - Subnets are full. Clients see 503s above the ALB's `capacity`. That ends when each zone has eight available IP
//!   addresses (`elb.free_addresses`).
//! - Pods are overloaded. Clients see high latency, 503s and failed probes. That ends when the HorizontalPodAutoscaler
//!   adds pods (`hpa.metrics_period`).
//!
//! The groups `service_nlb` and `classic_lb` have the same timers as `alb`; `nlb` is the API server load balancer.

mod aggregation;
mod causes;
mod dns_load;
mod fail_open;
mod handlers;
pub(crate) mod load_history;
mod proxies;
pub(crate) mod simulations;
pub(crate) mod state;
mod warm_up;
