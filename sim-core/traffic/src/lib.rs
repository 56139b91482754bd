//! Simulates individual requests to the services of a Kubernetes cluster, from the client to the response.
//!
//! ```text
//! client -> DNS -> load balancer -> (node port) -> pod -> CoreDNS -> ClusterIP -> pod -> ...
//!   retries,        health checks,    kube-proxy    queue, workers,
//!   connections     registration                    CPU limit
//! ```
//!
//! The crate is independent of the control plane and has no defaults. The caller describes the fixed configuration in a
//! [`Layout`], reports each [`Change`] to pods, nodes and zones with [`Traffic::change`], and reads the results with
//! [`Traffic::at`]. Both methods first simulate all requests up to the current time, so the caller needs no events for
//! requests in its own event queue. How often the caller reads the results does not affect them.
//!
//! A proxy such as ingress-nginx is modeled as an ordinary Service, with one call for each of its routes. A sidecar
//! applies a proxy's load balancing and retries to the calls of its pod. Client-side gRPC balancing uses the same code,
//! with a host list from DNS. A dependency such as a database is a server on a node outside the cluster.
//!
//! With [`Traffic::aggregating`], steady traffic is simulated request by request for only a short period. The counts
//! for the remaining time are extrapolated from that period. While the cluster changes, one request can stand for several.
//!
//! For a complete example, see `tests/traffic/fixtures.rs`, which builds a [`Layout`] and adds nodes and pods.
//!
//! # What is not modeled
//!
//! - A request reaches its pod at the instant it is sent, and network latency is added to the response. TLS handshakes
//!   and data transfer take no time.
//! - Clients other than proxies retry every kind of failure, and do not cancel work that has timed out.
//! - TCP has no fast retransmit and no congestion control, and the requests on one HTTP/2 connection retransmit
//!   separately. A pod's own packet loss does not affect its DNS queries.
//! - Suspending a process does not extend work in flight, which ends at its scheduled time or when the process resumes.
//!   A pod on a partitioned node makes no calls, not even to pods on the same node.
//! - Load balancers have no passive health checks, anomaly mitigation, sticky sessions or surge queue.
//! - A request's completion time is fixed when it gets a worker. Later changes to its pod's CPU share or limit do not
//!   affect it.
//! - Proxies have no circuit breakers, slow start, consistent hashing, or ejection by success rate. The workers of one
//!   proxy pod share one round-robin position. gRPC reconnects to a pod without backoff.

mod aggregation;
mod balancing;
mod call_options;
mod change;
mod components;
mod dial;
mod drain;
mod exponential;
mod handlers;
mod ids;
mod latencies;
mod layout;
mod node_cpu;
mod operations;
mod outcomes;
mod reader;
mod tcp;
mod timer_queue;
mod timing_wheel;
mod topology;
mod traffic;

pub use aggregation::Aggregation;
pub use balancing::*;
pub use call_options::{Alternative, ClassCost};
pub use change::{Change, Endpoint, Impairment, Node, Process};
pub use components::network_acls::{DisruptedSubnet, SubnetMember};
pub use components::quota::Quota as CpuQuota;
pub use dial::Dial;
pub use ids::{BalancerId, GroupId, NodeId, PodId, ServiceId, SourceId, ZoneId};
pub use latencies::Latencies;
pub use layout::{
    Algorithm, Balancer, BalancerKind, Call, Capacity, Client, Connections, Controller, Entry, HealthCheck, Layout,
    LayoutError, Load, Network, RetryBudget, Service, Source, TargetGroup, TargetType, TrafficDistribution,
};
pub use node_cpu::PodCpu;
pub use operations::{Operation, OperationStep};
pub use outcomes::{
    BalancerEvent, Caller, Cause, Counts, Failure, FailureSummary, Flow, GroupHealth, PodLoad, Symptom, Target,
    TargetEvent,
};
pub use reader::Reader;
pub use tcp::Tcp;
pub use topology::*;
pub use traffic::Traffic;
