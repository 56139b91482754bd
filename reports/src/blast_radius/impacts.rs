//! Adds up the outages of runs. The sums are integers, so the order of the runs does not matter.

use sim_eks::record::{DependencyOutage, DependencyRecord, DetailedRecord, OutageCause, ServiceImpact};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// What the runs of one model did to its services and dependencies.
#[derive(Clone, Debug, Default)]
pub struct Impacts {
    pub(super) runs: u32,
    pub(super) most_down: u32,
    pub(super) services: BTreeMap<String, Sums>,
    pub(super) dependencies: BTreeMap<String, Sums>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Sums {
    pub replicas: u32,
    pub down: Times,
    pub degraded: Times,
    pub degraded_when_down: Times,
    /// The runs in which it was not running in the first place.
    pub never_served: u32,
    pub dependency_cause: Option<&'static str>,
}

/// A time over the runs in which it was more than zero.
#[derive(Clone, Debug, Default)]
pub(super) struct Times {
    pub runs: u32,
    nanos: u128,
    pub is_unfinished: bool,
}

impl Impacts {
    /// Adds a run that ended at `end`. Call it once for each replication.
    pub fn add(&mut self, record: &DetailedRecord, end: SimTime) {
        let services = || record.details.services.iter().filter(|impact| impact.is_service);
        let went_down = services().filter(|impact| impact.down > SimDuration::ZERO && !impact.never_served());
        self.runs += 1;
        self.most_down = self.most_down.max(went_down.count() as u32);
        for impact in services() {
            self.services.entry(impact.service.clone()).or_default().add_service(impact);
        }
        for dependency in record.details.dependencies.iter().filter(|each| !each.outages.is_empty()) {
            self.dependencies.entry(dependency.name.clone()).or_default().add_dependency(dependency, end);
        }
    }
}

impl Sums {
    fn add_service(&mut self, impact: &ServiceImpact) {
        self.replicas = self.replicas.max(impact.replicas);
        self.degraded.add(impact.degraded, impact.is_degraded_at_end);
        if impact.down > SimDuration::ZERO {
            self.down.add(impact.down, impact.is_down_at_end);
            self.degraded_when_down.add(impact.degraded, impact.is_degraded_at_end);
            self.never_served += u32::from(impact.never_served());
        }
    }

    fn add_dependency(&mut self, dependency: &DependencyRecord, end: SimTime) {
        let down = dependency.outages.iter().map(|outage| outage.length(end)).sum();
        let is_unfinished = dependency.outages.iter().any(|outage| outage.until.is_none());
        self.down.add(down, is_unfinished);
        self.degraded_when_down.add(down, is_unfinished);
        self.dependency_cause = self.dependency_cause.max(dependency.outages.iter().map(cause_of).max());
    }
}

fn cause_of(outage: &DependencyOutage) -> &'static str {
    match outage.cause {
        OutageCause::HeldDown => "the fault holds it down",
        _ if outage.fails_over => "it fails over",
        _ => "no standby takes over",
    }
}

impl Times {
    fn add(&mut self, time: SimDuration, is_unfinished: bool) {
        self.runs += 1;
        self.nanos += u128::from(time.as_nanos());
        self.is_unfinished |= is_unfinished;
    }

    /// The mean in seconds; 0 without a run.
    pub fn mean_s(&self) -> f64 {
        SimDuration::from_nanos((self.nanos / u128::from(self.runs.max(1))) as u64).as_secs_f64()
    }
}
