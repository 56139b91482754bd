//! The state of a load balancer other than its targets: its DNS records and its capacity.

use sim_kernel::SimTime;

use crate::ids::Zones;
use crate::layout::{Balancer, Capacity};

#[derive(Clone, Debug)]
pub struct BalancerState {
    pub zones: Zones,
    /// The zones in which AWS has detected that the load balancer node is unreachable.
    pub failed: Zones,
    pub is_controller_working: bool,
    /// The fraction of health checks that fail regardless of the target's state.
    pub false_failures: f64,
    pub size: Option<BalancerCapacity>,
    /// The history of DNS records, each with its start time. The first entry also applies before the run.
    records: Vec<(SimTime, Zones)>,
}

impl BalancerState {
    pub fn new(balancer: &Balancer) -> Self {
        let zones = balancer.zones.iter().copied().collect();
        Self {
            zones,
            failed: Zones::default(),
            is_controller_working: true,
            false_failures: 0.0,
            size: balancer.capacity.map(BalancerCapacity::new),
            records: vec![(SimTime::ZERO, zones)],
        }
    }

    /// Returns the addresses that a DNS lookup at `time` returned.
    pub fn addresses_at(&self, time: SimTime) -> Zones {
        self.records[self.records[1..].partition_point(|&(since, _)| since < time)].1
    }

    /// Publishes `addresses` and returns the previous ones.
    pub fn publish(&mut self, now: SimTime, addresses: Zones) -> Zones {
        let before = self.addresses_at(SimTime::MAX);
        if before != addresses {
            self.records.push((now, addresses));
        }
        before
    }

    /// Returns the time of the last change of addresses, if any.
    pub fn last_published(&self) -> Option<SimTime> {
        self.records[1..].last().map(|&(since, _)| since)
    }

    /// Drops all but the current record, as if every DNS cache had expired.
    pub fn settle(&mut self) {
        self.records.drain(..self.records.len() - 1);
    }
}

/// The current capacity of a load balancer that scales up with its load. It never scales down.
#[derive(Clone, Debug)]
pub struct BalancerCapacity {
    pub can_grow: bool,
    rule: Capacity,
    per_second: f64,
    second: u64,
    admitted: f64,
    peak: f64,
    grown: SimTime,
}

impl BalancerCapacity {
    fn new(rule: Capacity) -> Self {
        Self {
            can_grow: true,
            rule,
            per_second: rule.initial,
            second: 0,
            admitted: 0.0,
            peak: 0.0,
            grown: SimTime::ZERO,
        }
    }

    /// Admits a request if the capacity of the current second is not exhausted.
    pub fn admit(&mut self, now: SimTime) -> bool {
        if self.can_grow && now - self.grown >= self.rule.period {
            (self.per_second, self.grown) = (self.per_second.max(self.peak * self.rule.growth), now);
        }
        let second = now.as_nanos() / 1_000_000_000;
        if second != self.second {
            (self.second, self.admitted) = (second, 0.0);
        }
        let has_capacity = self.admitted < self.per_second;
        self.admitted += f64::from(has_capacity);
        self.peak = self.peak.max(self.admitted);
        has_capacity
    }
}
