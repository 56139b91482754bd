//! Accumulates the outages of runs. The results do not depend on the order in which runs are added.

use super::BlastRadius;
use sim_eks::record::{
    DependencyOutage, DependencyRecord, DetailedRecord, OutageCause, ReducedRedundancy, ServiceDowntime, ServiceImpact,
    ServiceRequests,
};
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeMap;

/// The accumulated impact of a model's runs on its services and dependencies.
#[derive(Clone, Debug, Default)]
pub struct Impacts {
    pub(super) run_count: u32,
    pub(super) max_services_down: u32,
    pub(super) services: BTreeMap<String, AffectedRuns>,
    pub(super) dependencies: BTreeMap<String, AffectedRuns>,
    pub(super) downtimes_by_replication: BTreeMap<u32, Vec<ServiceDowntime>>,
    pub(super) requests_by_replication: BTreeMap<u32, Vec<ServiceRequests>>,
    /// The longest wait for a zonal volume, by workload.
    pub(super) reduced_redundancy: BTreeMap<String, ReducedRedundancy>,
}

/// The runs in which a service or dependency was affected.
#[derive(Clone, Debug, Default)]
pub(super) struct AffectedRuns {
    pub replicas: u32,
    /// One entry for each run with an outage.
    pub outage_runs: Vec<OutageTotals>,
    /// The replication of each of those runs.
    pub replications: Vec<u32>,
    /// The totals of the runs in which replicas were missing but the service stayed up.
    pub degraded_totals: OutageTotals,
    pub dependency_outage_cause: Option<&'static str>,
}

/// Outage times summed over one or more runs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OutageTotals {
    pub run_count: u32,
    /// The number of runs in which the service was already down before the fault.
    pub runs_down_before_fault: u32,
    down_nanos: u128,
    degraded_nanos: u128,
    pub is_down_at_end: bool,
    pub is_degraded_at_end: bool,
}

impl Impacts {
    /// Adds a run that ended at `end`. Call it once for each replication.
    pub fn add(&mut self, record: &DetailedRecord, end: SimTime) {
        let mut went_down = 0;
        for impact in record.details.services.iter().filter(|impact| impact.is_service) {
            let is_long = impact.down.as_secs_f64() >= BlastRadius::BRIEF_S || impact.is_down_at_end;
            went_down += u32::from(is_long && !impact.never_served());
            let affected = self.services.entry(impact.service.clone()).or_default();
            affected.add_service_impact(impact);
            affected.replications.resize(affected.outage_runs.len(), record.replication);
        }
        for dependency in record.details.dependencies.iter().filter(|entry| !entry.outages.is_empty()) {
            self.dependencies.entry(dependency.name.clone()).or_default().add_dependency_outages(dependency, end);
        }
        self.downtimes_by_replication.insert(record.replication, record.details.service_downtimes.clone());
        self.requests_by_replication.insert(record.replication, record.details.service_requests.clone());
        for wait in &record.details.reduced_redundancy {
            let longest = self.reduced_redundancy.entry(wait.workload.clone()).or_insert_with(|| wait.clone());
            if (wait.duration, wait.waiting, wait.replicas) > (longest.duration, longest.waiting, longest.replicas) {
                longest.clone_from(wait);
            }
        }
        self.run_count += 1;
        self.max_services_down = self.max_services_down.max(went_down);
    }
}

impl AffectedRuns {
    fn add_service_impact(&mut self, impact: &ServiceImpact) {
        let run = OutageTotals {
            run_count: 1,
            runs_down_before_fault: impact.never_served().into(),
            down_nanos: impact.down.as_nanos().into(),
            degraded_nanos: impact.degraded.as_nanos().into(),
            is_down_at_end: impact.is_down_at_end,
            is_degraded_at_end: impact.is_degraded_at_end,
        };
        self.replicas = self.replicas.max(impact.replicas);
        if impact.down > SimDuration::ZERO {
            self.outage_runs.push(run);
        } else {
            self.degraded_totals = self.degraded_totals.plus(run);
        }
    }

    fn add_dependency_outages(&mut self, dependency: &DependencyRecord, end: SimTime) {
        let nanos = dependency.outages.iter().map(|outage| u128::from(outage.length(end).as_nanos())).sum();
        let is_unfinished = dependency.outages.iter().any(|outage| outage.until.is_none());
        self.outage_runs.push(OutageTotals {
            run_count: 1,
            runs_down_before_fault: 0,
            down_nanos: nanos,
            degraded_nanos: nanos,
            is_down_at_end: is_unfinished,
            is_degraded_at_end: is_unfinished,
        });
        self.dependency_outage_cause =
            self.dependency_outage_cause.max(dependency.outages.iter().map(describe_outage_cause).max());
    }
}

fn describe_outage_cause(outage: &DependencyOutage) -> &'static str {
    match outage.cause {
        OutageCause::HeldDown => "the fault keeps it down",
        _ if outage.fails_over => "it fails over",
        _ => "no standby takes over",
    }
}

impl OutageTotals {
    pub fn plus(self, other: OutageTotals) -> OutageTotals {
        OutageTotals {
            run_count: self.run_count + other.run_count,
            runs_down_before_fault: self.runs_down_before_fault + other.runs_down_before_fault,
            down_nanos: self.down_nanos + other.down_nanos,
            degraded_nanos: self.degraded_nanos + other.degraded_nanos,
            is_down_at_end: self.is_down_at_end || other.is_down_at_end,
            is_degraded_at_end: self.is_degraded_at_end || other.is_degraded_at_end,
        }
    }

    /// Returns the mean downtime, in seconds.
    pub fn mean_downtime_s(&self) -> f64 {
        self.seconds_per_run(self.down_nanos)
    }

    /// Returns the mean degraded time, in seconds.
    pub fn mean_degraded_s(&self) -> f64 {
        self.seconds_per_run(self.degraded_nanos)
    }

    fn seconds_per_run(&self, nanos: u128) -> f64 {
        SimDuration::from_nanos((nanos / u128::from(self.run_count.max(1))) as u64).as_secs_f64()
    }
}
