//! The blast radius: the services that go down or lose replicas, over all replications and all evaluated zones.
//!
//! A service's downtime is averaged only over the runs in which the service was affected. Including the other runs
//! would make a rare outage look short.

mod drawn;
mod impacts;
mod limits;
mod limits_table;
mod table;
mod users;

pub use drawn::{DrawnExposure, DrawnRole};
pub use impacts::Impacts;
pub use limits::{LimitResults, ServiceResult};
pub(crate) use table::{CAUSE_HEADING, format_outage_duration};
pub use users::ServiceFigures;

use super::run_warnings::{RunWarning, assumed_replicas_warning};
use crate::diagnosis::Diagnosis;
use crate::diagnosis::analysis::outage_cause;
use impacts::{AffectedRuns, OutageTotals};
use serde::{Deserialize, Serialize};
use sim_eks::Model;
use sim_eks::objects::MonitoredService;
use sim_kernel::CompactSort;
use std::collections::{BTreeMap, BTreeSet};

/// The largest factor by which a run's downtime may fall below the service's longest downtime and still count toward
/// the mean downtime. Much shorter outages probably have a different cause.
const COMPARABLE_DOWNTIME_RATIO_MAX: f64 = 4.0;

/// The services and dependencies that the faults and changes of a model affect.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct BlastRadius {
    /// The number of services in the cluster.
    pub services: u32,
    /// The largest number of services that went down in one run. Two kinds of service are not counted: those that were
    /// down only briefly, and those that were already down before the fault.
    pub most_down: u32,
    /// The number of zones that were evaluated. The fault targets each of these zones in a separate set of runs.
    pub zones: u32,
    /// The services that went down completely in any run, the longest outage first. Services that were already down
    /// before the fault come last.
    pub down: Vec<DownService>,
    /// The services that lost replicas but never went down, the longest degraded time first.
    pub degraded: Vec<DownService>,
    /// The dependencies outside the cluster that went down, the longest outage first.
    pub dependencies: Vec<DownService>,
    /// The downtime that each affected service's users see, compared with the service's downtime limit. `None` if the
    /// scenario has no service limits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<LimitResults>,
    /// What the users of each public or harmed service feel, the public services first. Empty in the records of releases
    /// that did not store it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<ServiceFigures>,
    /// The workloads without `spec.replicas` whose assumed single replica explains every missed objective. The verdict
    /// is then OPEN. Empty if nothing is missed, or if a miss has another cause.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub assumed_replicas: Vec<String>,
    /// What the drawn placements add to the runs, if anything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drawn: Option<DrawnExposure>,
}

/// An affected service or dependency. If several zones were failed in turn, the times come from the zone whose failure
/// caused the longest outage.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DownService {
    /// A service as `namespace/name`, or the name of a dependency.
    pub name: String,
    /// The workloads of a service, as `namespace/name`.
    pub workloads: Vec<String>,
    /// The service's desired replica count; 0 for a dependency.
    pub replicas: u32,
    /// The zones whose failure takes the service down. For a service that never goes down, these are the zones whose
    /// failure makes it lose replicas. Empty if the faults do not target a single zone.
    pub zones: Vec<String>,
    /// The number of runs in which the service went down. A run is ignored if its downtime is less than a quarter of
    /// the service's longest downtime. Such a run does not count toward `zones` or the mean times either.
    pub runs_down: u32,
    /// The fraction of pod placements in which the failure of some zone causes the outage. It is set only for a
    /// service, if several zones fail in turn.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub share_of_placements: Option<f64>,
    /// The total number of runs that were simulated for the zones in `zones`.
    pub runs: u32,
    /// The number of runs, in any zone, that `runs_down` omits because their downtime is less than a quarter of the
    /// longest downtime. Only runs with a downtime of at least [`BlastRadius::BRIEF_S`] are counted.
    pub runs_shorter: u32,
    /// The mean downtime in seconds, over the runs in which the service went down.
    pub downtime_s: f64,
    /// The longest downtime in any one run, in seconds. `None` if the service never went down, and in the records of
    /// releases that did not store it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_downtime_s: Option<f64>,
    /// The mean time with at least one missing replica, in seconds, over the same runs as `downtime_s`. It includes the
    /// downtime.
    pub degraded_s: f64,
    /// Whether the service was still down at the end of any run. If so, `downtime_s` is a lower bound.
    pub is_unfinished: bool,
    /// Whether the service still lacked a replica at the end of any run.
    pub is_degraded_at_end: bool,
    /// Whether the service was already down before the fault.
    pub never_served: bool,
    /// A short description of the cause of the outage.
    pub cause: Option<String>,
    /// For an ingress controller or gateway, the services that it routes to. For a dependency, the workloads that call
    /// it.
    pub dependents: Vec<String>,
}

/// The results of all runs in which the faults target the same zone.
#[derive(Clone, Copy)]
pub struct ZoneRuns<'a> {
    zone: Option<&'a str>,
    impacts: &'a Impacts,
    diagnoses: &'a [Diagnosis],
}

impl<'a> ZoneRuns<'a> {
    /// Groups the results of one zone. `zone` is the name of the zone that the faults target, if any.
    pub fn new(zone: Option<&'a str>, impacts: &'a Impacts, diagnoses: &'a [Diagnosis]) -> ZoneRuns<'a> {
        ZoneRuns { zone, impacts, diagnoses }
    }
}

impl DownService {
    /// Returns the fraction of pod placements in which the outage occurs.
    pub(crate) fn chance(&self) -> f64 {
        self.share_of_placements.unwrap_or(f64::from(self.runs_down) / f64::from(self.runs.max(1)))
    }

    /// Returns whether the service went down, but recovered in less than [`BlastRadius::BRIEF_S`].
    pub fn is_brief(&self) -> bool {
        self.runs_down > 0 && self.downtime_s < BlastRadius::BRIEF_S && !self.is_unfinished
    }
}

impl BlastRadius {
    pub(crate) fn exceeds_a_limit(&self) -> bool {
        self.limits.as_ref().is_some_and(|it| !it.with_status(sim_eks::record::LimitStatus::Over).is_empty())
    }

    /// The duration in seconds below which an outage counts as brief. The value is an assumption. It is chosen to
    /// exceed both a pod restart and the time that a healthy node stays NotReady while its kubelet reconnects.
    pub const BRIEF_S: f64 = 30.0;

    /// Computes the blast radius of a model. `zones` has one entry for each zone that the faults targeted in turn.
    pub fn of(model: &Model, zones: &[ZoneRuns<'_>]) -> BlastRadius {
        let services: Vec<MonitoredService> =
            model.monitored_services().into_iter().filter(|service| service.is_service).collect();
        let (mut down, mut degraded) = (Vec::new(), Vec::new());
        for service in &services {
            let Some((mut row, worst)) = summarize_outages(&service.name, zones, |impacts| &impacts.services) else {
                continue;
            };
            row.workloads = service.workloads.iter().map(|index| model.workload_full_name(*index)).collect();
            if row.runs_down == 0 {
                degraded.push(row);
                continue;
            }
            row.cause = row.workloads.iter().find_map(|workload| outage_cause(worst.diagnoses, workload));
            row.dependents = services_behind_gateways(model, &row.workloads, &services);
            down.push(row);
        }
        let mut dependencies: Vec<DownService> = affected_dependencies(model, zones).collect();
        for rows in [&mut down, &mut degraded, &mut dependencies] {
            rows.compact_sort_by(|a, b| {
                let longer = b.downtime_s.total_cmp(&a.downtime_s).then(b.degraded_s.total_cmp(&a.degraded_s));
                a.never_served.cmp(&b.never_served).then(longer).then_with(|| a.name.cmp(&b.name))
            });
        }
        let most_down = zones.iter().map(|zone| zone.impacts.max_services_down).max().unwrap_or(0);
        BlastRadius {
            users: users::figures(model, zones),
            assumed_replicas: Vec::new(),
            drawn: None,
            services: services.len() as u32,
            most_down,
            zones: zones.len() as u32,
            down,
            degraded,
            dependencies,
            limits: model.objects.service_limits.is_some().then(|| LimitResults::of(model, zones)),
        }
    }

    /// Returns whether no service or dependency was affected. Also returns true for results that an earlier ekssim
    /// version saved without outage data.
    pub(crate) fn is_empty(&self) -> bool {
        self.down.is_empty() && self.degraded.is_empty() && self.dependencies.is_empty()
    }
}

/// Returns whether an outage is long enough to be averaged with a service's longest outage.
pub fn is_comparable_outage(downtime_s: f64, longest_s: f64) -> bool {
    downtime_s * COMPARABLE_DOWNTIME_RATIO_MAX >= longest_s
}

/// Summarizes the outages of the service or dependency `name`. Also returns the runs of the zone whose failure had the
/// longest effect. Returns `None` if `name` was never affected.
fn summarize_outages<'z, 'a>(
    name: &str,
    zones: &'z [ZoneRuns<'a>],
    table: impl Fn(&Impacts) -> &BTreeMap<String, AffectedRuns>,
) -> Option<(DownService, &'z ZoneRuns<'a>)> {
    let found: Vec<(&ZoneRuns<'_>, &AffectedRuns)> =
        zones.iter().filter_map(|zone| Some((zone, table(zone.impacts).get(name)?))).collect();
    let outages = || found.iter().flat_map(|(_, affected)| &affected.outage_runs);
    let longest = outages().map(OutageTotals::mean_downtime_s).reduce(f64::max);
    let comparable_totals = |affected: &AffectedRuns| match longest {
        None => affected.degraded_totals,
        Some(longest) => {
            let comparable =
                affected.outage_runs.iter().filter(|run| is_comparable_outage(run.mean_downtime_s(), longest));
            comparable.copied().fold(OutageTotals::default(), OutageTotals::plus)
        }
    };
    let mut totals: Vec<(&ZoneRuns<'_>, OutageTotals)> =
        found.iter().map(|(zone, entry)| (*zone, comparable_totals(entry))).collect();
    totals.retain(|(_, total)| total.run_count > 0);
    let length =
        |total: &OutageTotals| if longest.is_some() { total.mean_downtime_s() } else { total.mean_degraded_s() };
    let (worst, worst_zone_totals) = *totals.iter().rev().max_by(|a, b| length(&a.1).total_cmp(&length(&b.1)))?;
    let all = totals.iter().map(|(_, total)| *total).fold(OutageTotals::default(), OutageTotals::plus);
    let is_shorter =
        |run: &&OutageTotals| longest.is_some_and(|longest| !is_comparable_outage(run.mean_downtime_s(), longest));
    let placements = zones.iter().map(|zone| zone.impacts.run_count).min().unwrap_or(0);
    // The share is shown beside the worst zone's downtime, so a zone with less than half of that does not count.
    let alike = found.iter().filter(|(_, it)| length(&comparable_totals(it)) >= length(&worst_zone_totals) / 2.0);
    let runs = alike.flat_map(|(_, affected)| affected.outage_runs.iter().zip(&affected.replications));
    let hit: BTreeSet<&u32> =
        runs.filter(|(run, it)| !is_shorter(run) && limits::is_in_every_zone(zones, **it)).map(|(_, it)| it).collect();
    let share_of_placements = (zones.len() > 1 && !hit.is_empty()).then(|| hit.len() as f64 / f64::from(placements));
    let mut zones: Vec<String> = totals.iter().filter_map(|(zone, _)| zone.zone.map(str::to_owned)).collect();
    zones.compact_sort();
    let row = DownService {
        name: name.to_owned(),
        replicas: table(worst.impacts)[name].replicas,
        zones,
        share_of_placements,
        runs_down: if longest.is_some() { all.run_count } else { 0 },
        runs: totals.iter().map(|(zone, _)| zone.impacts.run_count).sum(),
        runs_shorter: outages().filter(is_shorter).filter(|run| run.mean_downtime_s() >= BlastRadius::BRIEF_S).count()
            as u32,
        downtime_s: worst_zone_totals.mean_downtime_s(),
        longest_downtime_s: longest,
        degraded_s: worst_zone_totals.mean_degraded_s(),
        is_unfinished: all.is_down_at_end,
        is_degraded_at_end: all.is_degraded_at_end,
        never_served: all.runs_down_before_fault == all.run_count,
        ..DownService::default()
    };
    Some((row, worst))
}

/// Returns the services that receive traffic through any of `workloads`. Empty unless one of the workloads is a gateway
/// or ingress controller.
fn services_behind_gateways(model: &Model, workloads: &[String], services: &[MonitoredService]) -> Vec<String> {
    let routed = &model.objects.service_map.routed;
    let behind: BTreeSet<&String> = workloads.iter().filter_map(|gateway| routed.get(gateway)).flatten().collect();
    if behind.is_empty() {
        return Vec::new();
    }
    let is_behind = |index: &usize| behind.contains(&model.workload_full_name(*index));
    services
        .iter()
        .filter(|service| service.workloads.iter().any(is_behind))
        .map(|service| service.name.clone())
        .collect()
}

fn affected_dependencies<'a>(model: &'a Model, zones: &'a [ZoneRuns<'_>]) -> impl Iterator<Item = DownService> + 'a {
    model.objects.dependencies.iter().enumerate().filter_map(|(index, dependency)| {
        let (row, worst) = summarize_outages(&dependency.name, zones, |impacts| &impacts.dependencies)?;
        let cause = worst.impacts.dependencies[&dependency.name].dependency_outage_cause.map(str::to_owned);
        let calls = model.objects.dependency_calls.iter().filter(|entry| entry.call.to == index);
        let callers = calls.filter_map(|entry| model.traffic.servers.get(entry.server));
        let callers: BTreeSet<String> = callers.map(|server| model.workload_full_name(server.deployment)).collect();
        Some(DownService { cause, dependents: callers.into_iter().collect(), ..row })
    })
}

impl BlastRadius {
    /// Returns the warning that the misses rest on [`BlastRadius::assumed_replicas`].
    pub fn doubt(&self) -> Option<RunWarning> {
        (!self.assumed_replicas.is_empty()).then(|| assumed_replicas_warning(&self.assumed_replicas))
    }
}
