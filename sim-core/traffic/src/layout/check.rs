//! Validation of a layout.

use std::fmt::{self, Display};
use std::ops::RangeInclusive;

use sim_kernel::SimDuration;

use super::{Balancer, Client, Entry, Layout, Load, Service, Source, TargetGroup};
use crate::ids::ServiceId;

const YEAR: SimDuration = SimDuration::from_secs(365 * 86_400);
pub(crate) const ANY_TIME: RangeInclusive<SimDuration> = SimDuration::ZERO..=YEAR;
pub(crate) const POSITIVE_TIME: RangeInclusive<SimDuration> = SimDuration::from_micros(1)..=YEAR;
const PERIOD: RangeInclusive<SimDuration> = SimDuration::from_millis(100)..=YEAR;
const ITEMS_MAX: usize = 30_000;
const DEPTH_MAX: usize = 64;
const CALLS_PER_REQUEST_MAX: f64 = 100_000.0;

/// The first validation error in a [`Layout`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LayoutError {
    /// The field, such as `services[2].workers`.
    pub field: String,
    /// The expected and actual values, as text.
    pub problem: String,
}

impl Display for LayoutError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.field, self.problem)
    }
}

impl std::error::Error for LayoutError {}

pub(crate) type Checked = Result<(), LayoutError>;

impl Layout {
    /// Checks the documented range of each field, and that every ID refers to an existing item.
    ///
    /// # Errors
    /// Returns the first violation. Further limits are 365 days per duration, 30,000 items of each kind, acyclic call
    /// chains of at most 64 services, and 100,000 calls per request on average.
    pub fn check(&self) -> Checked {
        self.check_with_members(&[])
    }

    /// Like [`Layout::check`], but also takes the [`members`](crate::ServiceOptions::members) of each Service into
    /// account.
    pub(crate) fn check_with_members(&self, members: &[Vec<ServiceId>]) -> Checked {
        within("zones", self.zones, 1..=15)?;
        within("window", self.window, SimDuration::from_millis(1)..=YEAR)?;
        within("network.round_trip_in_zone", self.network.round_trip_in_zone, ANY_TIME)?;
        within("network.round_trip_across_zones", self.network.round_trip_across_zones, ANY_TIME)?;
        within("network.round_trip_outside", self.network.round_trip_outside, ANY_TIME)?;
        within("network.retransmission", self.network.retransmission, SimDuration::ZERO..=SimDuration::from_mins(60))?;
        within("network.dns_timeout", self.network.dns_timeout, ANY_TIME)?;
        within("network.dns_attempts", self.network.dns_attempts, 1..=100)?;
        within("controller.workers", self.controller.workers, 1..=u32::MAX)?;
        within("controller.calls_per_second", self.controller.calls_per_second, 0.001..=1e6)?;
        within("controller.burst", self.controller.burst, 1..=u32::MAX)?;
        within("controller.targets_per_call", self.controller.targets_per_call, 1..=u32::MAX)?;
        within("calls", self.services.iter().map(|service| service.calls.len()).sum(), 0..=ITEMS_MAX)?;
        each("services", &self.services, |service| self.check_service(service))?;
        each("balancers", &self.balancers, |balancer| self.check_balancer(balancer))?;
        each("groups", &self.groups, |group| self.check_group(group))?;
        each("sources", &self.sources, |source| self.check_source(source))?;
        self.check_members(members)?;
        self.check_call_graph(members)
    }

    fn check_members(&self, members: &[Vec<ServiceId>]) -> Checked {
        within("members", members.len(), 0..=self.services.len())?;
        for member in members.iter().flatten() {
            exists("members", member.index(), self.services.len())?;
            if members.get(member.index()).is_some_and(|nested| !nested.is_empty()) {
                return invalid("members", format!("service {} has members of its own", member.0));
            }
        }
        Ok(())
    }

    fn check_service(&self, service: &Service) -> Checked {
        within("workers", service.workers, 1..=u32::MAX)?;
        within("cpu_share", service.cpu_share, 0.0..=1.0)?;
        each("calls", &service.calls, |call| {
            exists("to", call.to.index(), self.services.len())?;
            within("fan_out", call.fan_out, 0.0..=1000.0)?;
            check_client(&call.client)
        })
    }

    fn check_balancer(&self, balancer: &Balancer) -> Checked {
        within("zones", balancer.zones.len(), 1..=15)?;
        balancer.zones.iter().try_for_each(|zone| exists("zones", zone.index(), self.zones.into()))?;
        within("idle_timeout", balancer.idle_timeout, POSITIVE_TIME)?;
        within("connect_timeout", balancer.connect_timeout, ANY_TIME)?;
        within("dns_ttl", balancer.dns_ttl, ANY_TIME)?;
        let Some(capacity) = balancer.capacity else { return Ok(()) };
        within("capacity.initial", capacity.initial, 1.0..=1e12)?;
        within("capacity.growth", capacity.growth, 1.0..=1e6)?;
        within("capacity.period", capacity.period, POSITIVE_TIME)
    }

    fn check_group(&self, group: &TargetGroup) -> Checked {
        exists("balancer", group.balancer.index(), self.balancers.len())?;
        exists("service", group.service.index(), self.services.len())?;
        within("check.interval", group.check.interval, PERIOD)?;
        within("check.timeout", group.check.timeout, ANY_TIME)?;
        within("deregistration_delay", group.deregistration_delay.unwrap_or_default(), ANY_TIME)?;
        within("slow_start", group.slow_start, ANY_TIME)
    }

    fn check_source(&self, source: &Source) -> Checked {
        match source.entry {
            Entry::Balancer(group) => exists("entry", group.index(), self.groups.len())?,
            Entry::ClusterIp(service) => exists("entry", service.index(), self.services.len())?,
        }
        within("clients", source.clients, 1..=1_000_000)?;
        within("dns_cache", source.dns_cache, ANY_TIME)?;
        check_client(&source.client)?;
        match &source.load {
            Load::Closed { pace, .. } => within("load.pace", *pace, SimDuration::from_nanos(1)..=YEAR),
            Load::Open { rates, period, .. } => {
                within("load.period", period.unwrap_or(YEAR), PERIOD)?;
                let mut earlier = SimDuration::ZERO;
                rates.iter().try_for_each(|&(at, rate)| {
                    within("load.rates", at, std::mem::replace(&mut earlier, at)..=YEAR * 100)?;
                    within("load.rates", rate, 0.0..=1e7)
                })
            }
        }
    }

    /// Checks the depth and fan-out of the call graph. Iteration n resolves the services whose longest call chain has n
    /// services.
    fn check_call_graph(&self, members: &[Vec<ServiceId>]) -> Checked {
        let mut calls: Vec<Option<f64>> = vec![None; self.services.len()];
        for _ in 0..DEPTH_MAX {
            let downstream_calls = |service: &Service| {
                service.calls.iter().map(|call| Some(call.fan_out * (1.0 + calls[call.to.index()]?))).sum()
            };
            calls = self.services.iter().map(downstream_calls).collect();
            for (shared, members) in members.iter().enumerate().filter(|(_, members)| !members.is_empty()) {
                let max_calls =
                    members.iter().try_fold(0.0, |max_calls, member| Some(calls[member.index()]?.max(max_calls)));
                calls[shared] = max_calls;
            }
        }
        each("services", &calls, |calls| match *calls {
            Some(calls) if calls <= CALLS_PER_REQUEST_MAX => Ok(()),
            Some(calls) => {
                invalid("calls", format!("a request causes {calls:.0} calls, but the limit is {CALLS_PER_REQUEST_MAX}"))
            }
            None => invalid("calls", format!("the calls form a cycle or pass through more than {DEPTH_MAX} services")),
        })
    }
}

pub(crate) fn check_client(client: &Client) -> Checked {
    within("client.timeout", client.timeout, POSITIVE_TIME)?;
    within("client.connect_timeout", client.connect_timeout, ANY_TIME)?;
    within("client.retries", client.retries, 0..=100)?;
    within("client.backoff_max", client.backoff_max, ANY_TIME)?;
    within("client.jitter", client.jitter, 0.0..=1.0)?;
    let Some(budget) = client.budget else { return Ok(()) };
    within("client.budget.per_request", budget.per_request, 0.0..=1e9)?;
    within("client.budget.burst", budget.burst, 0.0..=1e12)
}

fn each<T>(field: &str, items: &[T], check: impl Fn(&T) -> Checked) -> Checked {
    within(field, items.len(), 0..=ITEMS_MAX)?;
    items.iter().enumerate().try_for_each(|(index, item)| {
        check(item).or_else(|error| invalid(&format!("{field}[{index}].{}", error.field), error.problem))
    })
}

pub(crate) fn within<T: PartialOrd + Display>(field: &str, found: T, allowed: RangeInclusive<T>) -> Checked {
    if allowed.contains(&found) {
        return Ok(());
    }
    invalid(field, format!("expected {} to {}, found {found}", allowed.start(), allowed.end()))
}

pub(crate) fn exists(field: &str, index: usize, count: usize) -> Checked {
    if index < count { Ok(()) } else { invalid(field, format!("expected an index below {count}, found {index}")) }
}

pub(crate) fn invalid(field: &str, problem: String) -> Checked {
    Err(LayoutError { field: field.to_owned(), problem })
}
