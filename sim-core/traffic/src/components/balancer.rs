//! The DNS records and the capacity of a load balancer. Its targets are in the `target_group` module.

use sim_kernel::SimTime;

use crate::ids::ZoneSet;
use crate::layout::{Balancer, Capacity};

#[derive(Clone, Debug)]
pub struct BalancerState {
    pub zones: ZoneSet,
    /// The zones in which AWS has detected that the load balancer node is unreachable.
    pub failed_zones: ZoneSet,
    pub is_controller_working: bool,
    /// The fraction of health checks that fail regardless of the target's state.
    pub spurious_check_failure_rate: f64,
    pub capacity: Option<BalancerCapacity>,
    /// The history of the load balancer's DNS record. Each entry has a start time and the zones whose addresses are in
    /// the record. The first entry also applies to times before the run.
    dns_record_history: Vec<(SimTime, ZoneSet)>,
}

impl BalancerState {
    pub fn new(balancer: &Balancer) -> Self {
        let zones = balancer.zones.iter().copied().collect();
        Self {
            zones,
            failed_zones: ZoneSet::default(),
            is_controller_working: true,
            spurious_check_failure_rate: 0.0,
            capacity: balancer.capacity.map(BalancerCapacity::new),
            dns_record_history: vec![(SimTime::ZERO, zones)],
        }
    }

    /// Returns the zones whose load balancer addresses were in the DNS record at `time`.
    pub fn zones_in_dns_at(&self, time: SimTime) -> ZoneSet {
        self.dns_record_history[self.dns_record_history[1..].partition_point(|&(since, _)| since < time)].1
    }

    /// Returns the zones whose addresses have been in the DNS record at `time` or later.
    pub fn zones_in_dns_since(&self, time: SimTime) -> ZoneSet {
        let later = self.dns_record_history.iter().filter(|(since, _)| *since >= time).map(|(_, zones)| *zones);
        later.chain([self.zones_in_dns_at(time)]).flat_map(ZoneSet::iter).collect()
    }

    /// Sets the zones whose addresses are in the DNS record, and returns the previous zones.
    pub fn set_zones_in_dns(&mut self, now: SimTime, addresses: ZoneSet) -> ZoneSet {
        let before = self.zones_in_dns_at(SimTime::MAX);
        if before != addresses {
            self.dns_record_history.push((now, addresses));
        }
        before
    }

    /// Returns the time of the last change of addresses, if any.
    pub fn dns_record_changed_at(&self) -> Option<SimTime> {
        self.dns_record_history[1..].last().map(|&(since, _)| since)
    }

    /// Forgets all earlier versions of the DNS record, as if every DNS cache had expired.
    pub fn expire_dns_caches(&mut self) {
        self.dns_record_history.drain(..self.dns_record_history.len() - 1);
    }
}

/// The current capacity of a load balancer that scales up with its load. It never scales down.
#[derive(Clone, Debug)]
pub struct BalancerCapacity {
    pub can_scale_up: bool,
    settings: Capacity,
    max_requests_per_second: f64,
    current_second: u64,
    admitted_this_second: f64,
    peak_rate: f64,
    last_scaled_at: SimTime,
}

impl BalancerCapacity {
    fn new(settings: Capacity) -> Self {
        Self {
            can_scale_up: true,
            settings,
            max_requests_per_second: settings.initial,
            current_second: 0,
            admitted_this_second: 0.0,
            peak_rate: 0.0,
            last_scaled_at: SimTime::ZERO,
        }
    }

    /// Counts a request against the capacity of the current second. Returns false if that capacity is exhausted.
    pub fn try_admit_request(&mut self, now: SimTime) -> bool {
        if self.can_scale_up && now - self.last_scaled_at >= self.settings.period {
            (self.max_requests_per_second, self.last_scaled_at) =
                (self.max_requests_per_second.max(self.peak_rate * self.settings.growth), now);
        }
        let second = now.as_nanos() / 1_000_000_000;
        if second != self.current_second {
            (self.current_second, self.admitted_this_second) = (second, 0.0);
        }
        let has_capacity = self.admitted_this_second < self.max_requests_per_second;
        self.admitted_this_second += f64::from(has_capacity);
        self.peak_rate = self.peak_rate.max(self.admitted_this_second);
        has_capacity
    }
}
