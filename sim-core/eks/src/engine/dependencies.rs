//! Databases, caches and other services outside the cluster, such as Amazon RDS and ElastiCache.
//!
//! A dependency is either regional, or has a primary and optional standbys that each run in one zone. A failover starts
//! when the primary's zone loses power or is isolated, or when an injected fault forces one.
//!
//! Clients recover when three conditions hold: the new primary accepts writes, the old DNS record has expired from
//! their caches, and their connections to the old primary have timed out. The simulation of application traffic
//! represents each instance of a dependency as a server outside the cluster.
//!
//! Not modelled: failback, and failovers caused by latency or packet loss.
//!
//! | Files | Contents |
//! | --- | --- |
//! | `failover` | Multi-AZ failover: detection, promotion of a standby, DNS TTL, and the timeout of dead connections |
//! | `handlers` | how zone faults and network ACLs affect an instance, and the timeline of an outage |
//! | `state` | the outages of each dependency, and the servers that represent it in the traffic simulation |
//!
//! Entry points: `sync_dependencies` when a fault begins or ends, `force_dependency_failover`, and `advance_dependency`
//! for timers.
//!
//! # Recovery after a failover
//!
//! `dependency.failover` and `dependency.down` take a `dependency` key. After a failover, the old primary becomes a
//! standby, and there is no failback. Node and pod faults do not affect dependencies.
//!
//! If the primary moves to another zone, latency and cross-zone cost change with it.
//!
//! Clients recover after the service does, when both of these delays have passed:
//!
//! | Delay | Starts at | Default |
//! | --- | --- | --- |
//! | `dns_ttl` + `client_dns_cache` | The promotion | 5 s + 0 s |
//! | `client_dead_after`, unless the old host responds first | The time that the primary stopped responding | 10 s |

pub(crate) mod failover;
mod handlers;
pub(crate) mod state;
