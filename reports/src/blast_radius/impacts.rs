//! Adds up the outages of runs. The sums are integers, so the order of the runs does not matter.

use super::BlastRadius;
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

/// The runs in which a service or dependency was affected, by how badly.
#[derive(Clone, Debug, Default)]
pub(super) struct Sums {
    pub replicas: u32,
    /// By [`Severity`].
    by_severity: [Affected; 3],
    pub dependency_cause: Option<&'static str>,
}

/// Runs are averaged only with their like: outages of seconds would otherwise shorten those of minutes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Severity {
    Down,
    BrieflyDown,
    Degraded,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Affected {
    pub runs: u32,
    /// The runs in which it was not running in the first place.
    pub never_served: u32,
    pub down: Time,
    pub degraded: Time,
}

/// A sum of times.
#[derive(Clone, Debug, Default)]
pub(super) struct Time {
    nanos: u128,
    pub is_unfinished: bool,
}

impl Impacts {
    /// Adds a run that ended at `end`. Call it once for each replication.
    pub fn add(&mut self, record: &DetailedRecord, end: SimTime) {
        let mut went_down = 0;
        for impact in record.details.services.iter().filter(|impact| impact.is_service) {
            let severity = Severity::of(impact.down, impact.is_down_at_end);
            went_down += u32::from(severity == Severity::Down && !impact.never_served());
            self.services.entry(impact.service.clone()).or_default().add_service(impact, severity);
        }
        for dependency in record.details.dependencies.iter().filter(|each| !each.outages.is_empty()) {
            self.dependencies.entry(dependency.name.clone()).or_default().add_dependency(dependency, end);
        }
        self.runs += 1;
        self.most_down = self.most_down.max(went_down);
    }
}

impl Severity {
    /// The worst first.
    pub const ALL: [Severity; 3] = [Severity::Down, Severity::BrieflyDown, Severity::Degraded];

    fn of(down: SimDuration, is_unfinished: bool) -> Severity {
        match down.as_secs_f64() {
            0.0 => Severity::Degraded,
            seconds if seconds < BlastRadius::BRIEF_S && !is_unfinished => Severity::BrieflyDown,
            _ => Severity::Down,
        }
    }
}

impl Sums {
    /// The runs of one severity, if there are any.
    pub fn with(&self, severity: Severity) -> Option<&Affected> {
        Some(&self.by_severity[severity as usize]).filter(|affected| affected.runs > 0)
    }

    fn add_service(&mut self, impact: &ServiceImpact, severity: Severity) {
        self.replicas = self.replicas.max(impact.replicas);
        let affected = &mut self.by_severity[severity as usize];
        affected.runs += 1;
        affected.never_served += u32::from(impact.never_served());
        affected.down.add(impact.down, impact.is_down_at_end);
        affected.degraded.add(impact.degraded, impact.is_degraded_at_end);
    }

    fn add_dependency(&mut self, dependency: &DependencyRecord, end: SimTime) {
        let down = dependency.outages.iter().map(|outage| outage.length(end)).sum();
        let is_unfinished = dependency.outages.iter().any(|outage| outage.until.is_none());
        let affected = &mut self.by_severity[Severity::of(down, is_unfinished) as usize];
        affected.runs += 1;
        affected.down.add(down, is_unfinished);
        affected.degraded.add(down, is_unfinished);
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

impl Affected {
    /// The mean downtime and the mean degraded time, in seconds.
    pub fn means_s(&self) -> [f64; 2] {
        let mean = |time: &Time| SimDuration::from_nanos((time.nanos / u128::from(self.runs.max(1))) as u64);
        [&self.down, &self.degraded].map(|time| mean(time).as_secs_f64())
    }
}

impl Time {
    fn add(&mut self, time: SimDuration, is_unfinished: bool) {
        self.nanos += u128::from(time.as_nanos());
        self.is_unfinished |= is_unfinished;
    }
}
