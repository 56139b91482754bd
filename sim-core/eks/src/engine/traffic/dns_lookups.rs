//! The DNS look-ups of requests as a load on CoreDNS: their rate, and what each replica holds and knows.

use crate::ids::PodId;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// What is remembered from one reading of the traffic to the next.
#[derive(Clone, Debug, Default)]
pub(crate) struct LookUps {
    /// Look-ups in all, and their rate in the last period.
    pub total: u64,
    pub per_second: f64,
    /// The listed replicas that run.
    pub replicas: BTreeMap<PodId, DnsReplica>,
    /// The share of their records that has expired.
    pub expired: f64,
}

/// A running replica of CoreDNS.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DnsReplica {
    /// Queries that it has taken and not answered.
    pub backlog: f64,
    /// Since when it has had no watch on the API server.
    pub cut_off: Option<SimTime>,
}

impl DnsReplica {
    /// For a period it gets `excess` queries a second more than it answers (or fewer). It holds none beyond `patience`.
    pub fn takes(&mut self, excess: f64, period: SimDuration, patience: SimDuration) {
        let most = excess.max(0.0) * patience.as_secs_f64();
        self.backlog = (self.backlog + excess * period.as_secs_f64()).clamp(0.0, most);
    }

    /// The share of its records that has expired, if their ages are spread evenly. A lifetime of zero is none.
    pub fn expired(&self, now: SimTime, lifetime: SimDuration) -> f64 {
        let since = self.cut_off.filter(|_| lifetime > SimDuration::ZERO);
        since.map_or(0.0, |since| ((now - since).as_secs_f64() / lifetime.as_secs_f64()).min(1.0))
    }
}
