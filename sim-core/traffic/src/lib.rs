//! Requests to the services of a Kubernetes cluster, each one followed from its client to its answer.
//!
//! ```text
//! client -> DNS -> load balancer -> (node port) -> pod -> CoreDNS -> ClusterIP -> pod -> ...
//!   retries,        health checks,    kube-proxy    queue, workers,
//!   connections     registration                    CPU limit
//! ```
//!
//! The crate knows nothing of the control plane, and has no defaults. Its owner describes what is fixed in a
//! [`Layout`], reports each [`Change`] of pods, nodes and zones with [`Traffic::change`], and reads the results with
//! [`Traffic::at`]. Both first let the requests catch up with the present, so no request is an event in the owner's
//! calendar, and reading changes no result.
//!
//! `tests/traffic/rig.rs` builds a whole layout and a cluster for it.
//!
//! # What is left out
//!
//! - A request reaches its pod at the instant it is sent; the time on the network is added to the answer. TLS
//!   handshakes and bandwidth take no time.
//! - Clients other than proxies retry every kind of failure, do not cancel work that has timed out, and try one
//!   address for each try.
//! - TCP has no fast retransmit and no congestion control, and the requests on one HTTP/2 connection retransmit
//!   separately. A pod's own packet loss does not affect its DNS queries.
//! - A pause does not lengthen work in flight, which ends at its own time or when the process resumes. A pod on a node
//!   that is cut off makes no calls, not even to pods on the same node.
//! - Load balancers have no passive health checks, anomaly mitigation, sticky sessions or surge queue.
//! - A request's end is fixed when it gets a worker: a later change of its pod's CPU share or limit does not move it.
//! - Proxies have no circuit breakers, slow start, consistent hashing, or ejection by success rate. The workers of one
//!   proxy pod share their turn in round robin, and the time-out of a try includes connecting. gRPC reconnects to a pod
//!   without a back-off.

mod balancing;
mod call_options;
mod change;
mod drain;
mod exponential;
mod facts;
mod ids;
mod journeys;
mod latencies;
mod layout;
mod node_cpu;
mod reader;
mod stations;
mod tcp;
mod topology;
mod traffic;
mod wheel;

pub use balancing::*;
pub use call_options::{Alternative, ClassCost};
pub use change::{Change, Endpoint, Impairment, Node, Process};
pub use facts::{
    Caller, Cause, Counts, Failure, Flow, GroupHealth, Loss, Moment, PodLoad, Symptom, Target, TargetEvent,
};
pub use ids::{BalancerId, GroupId, NodeId, PodId, ServiceId, SourceId, ZoneId};
pub use latencies::Latencies;
pub use layout::{
    Algorithm, Balancer, BalancerKind, Call, Capacity, Client, Connections, Controller, Distribution, Entry,
    HealthCheck, Layout, LayoutError, Load, Network, RetryBudget, Service, Source, TargetGroup, TargetType,
};
pub use node_cpu::PodCpu;
pub use reader::Reader;
pub use tcp::Tcp;
pub use topology::*;
pub use traffic::Traffic;
