//! A load balancer apart from its targets: its addresses in DNS, and its own capacity.

use sim_kernel::SimTime;

use crate::ids::Zones;
use crate::layout::{Balancer, Capacity};

#[derive(Clone, Debug)]
pub struct BalancerState {
    pub zones: Zones,
    /// The zones in which AWS has noticed that the balancer's node is unreachable.
    pub failed: Zones,
    pub controller_works: bool,
    /// The share of health checks that fail for no fault of the target.
    pub false_failures: f64,
    pub size: Option<Size>,
    /// What DNS has answered since when. The first entry also holds before the run.
    records: Vec<(SimTime, Zones)>,
}

impl BalancerState {
    pub fn new(balancer: &Balancer) -> Self {
        let zones = balancer.zones.iter().copied().collect();
        Self {
            zones,
            failed: Zones::default(),
            controller_works: true,
            false_failures: 0.0,
            size: balancer.capacity.map(Size::new),
            records: vec![(SimTime::ZERO, zones)],
        }
    }

    /// The addresses that a look-up at `time` returned.
    pub fn addresses_at(&self, time: SimTime) -> Zones {
        self.records[self.records[1..].partition_point(|&(since, _)| since < time)].1
    }

    /// Publishes addresses, and returns those that they replace.
    pub fn publish(&mut self, now: SimTime, addresses: Zones) -> Zones {
        let before = self.addresses_at(SimTime::MAX);
        if before != addresses {
            self.records.push((now, addresses));
        }
        before
    }

    /// When the addresses last changed, if they have.
    pub fn last_published(&self) -> Option<SimTime> {
        self.records[1..].last().map(|&(since, _)| since)
    }

    /// Lets every cache expire.
    pub fn settle(&mut self) {
        self.records.drain(..self.records.len() - 1);
    }
}

/// The present capacity of a balancer that grows with its load. It never shrinks.
#[derive(Clone, Debug)]
pub struct Size {
    pub can_grow: bool,
    rule: Capacity,
    per_second: f64,
    second: u64,
    carried: f64,
    peak: f64,
    grown: SimTime,
}

impl Size {
    fn new(rule: Capacity) -> Self {
        Self {
            can_grow: true,
            rule,
            per_second: rule.initial,
            second: 0,
            carried: 0.0,
            peak: 0.0,
            grown: SimTime::ZERO,
        }
    }

    /// Takes one more request, if it has room in this second.
    pub fn admit(&mut self, now: SimTime) -> bool {
        if self.can_grow && now - self.grown >= self.rule.period {
            (self.per_second, self.grown) = (self.per_second.max(self.peak * self.rule.growth), now);
        }
        let second = now.as_nanos() / 1_000_000_000;
        if second != self.second {
            (self.second, self.carried) = (second, 0.0);
        }
        let has_room = self.carried < self.per_second;
        self.carried += f64::from(has_room);
        self.peak = self.peak.max(self.carried);
        has_room
    }
}
