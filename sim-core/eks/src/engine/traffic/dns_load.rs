//! The DNS load that application requests put on CoreDNS. Also tracks the query backlog and the expired records of each
//! CoreDNS replica.

use crate::ids::PodId;
use crate::parameters::CorednsParameters;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// The DNS state that is kept between traffic syncs.
#[derive(Clone, Debug, Default)]
pub(crate) struct DnsLoad {
    /// The total number of DNS lookups so far.
    pub(super) total_lookups: u64,
    /// The lookup rate during the last sync period.
    pub(super) lookups_per_second: f64,
    /// The running CoreDNS replicas that are endpoints of the DNS Service.
    pub(super) replicas: BTreeMap<PodId, DnsReplica>,
    /// The fraction of the replicas' records that have expired.
    pub expired_fraction: f64,
}

/// A running replica of CoreDNS.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DnsReplica {
    /// The number of unanswered queries.
    pub(super) backlog: f64,
    /// The time at which the replica lost its watch on the API server.
    pub(super) disconnected_at: Option<SimTime>,
}

impl DnsLoad {
    /// Returns the queries per second that reach CoreDNS for new connections, excluding retries.
    pub fn queries_per_second(&self, coredns: &CorednsParameters) -> f64 {
        let families = if coredns.both_families { 2 } else { 1 }; // A and AAAA
        let queries = (1 + coredns.call_search_queries) * families;
        self.lookups_per_second * queries as f64 * (1.0 - coredns.node_cache_hits)
    }
}

impl DnsReplica {
    /// Updates the backlog after `period` has passed. `excess` is the demand minus the capacity, in queries per second,
    /// and may be negative. Queries older than `timeout` are dropped.
    pub(super) fn update_backlog(&mut self, excess: f64, period: SimDuration, timeout: SimDuration) {
        let max_backlog = excess.max(0.0) * timeout.as_secs_f64();
        self.backlog = (self.backlog + excess * period.as_secs_f64()).clamp(0.0, max_backlog);
    }

    /// Returns the fraction of the replica's DNS records that have expired since the replica lost its API server watch.
    /// The records' ages are assumed to be uniformly distributed. A zero `lifetime` disables expiry.
    pub(super) fn expired_fraction(&self, now: SimTime, lifetime: SimDuration) -> f64 {
        match self.disconnected_at {
            Some(since) if lifetime > SimDuration::ZERO => {
                ((now - since).as_secs_f64() / lifetime.as_secs_f64()).min(1.0)
            }
            _ => 0.0,
        }
    }
}
