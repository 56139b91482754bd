//! Compares each service's downtime with its limit. For each pod placement, only the worst zone failure counts.

use super::ZoneRuns;
use crate::diagnosis::analysis::{explain_service_downtime, label_service_downtime};
use crate::results::numbers::show;
use serde::{Deserialize, Serialize};
use sim_eks::Model;
use sim_eks::record::{DownReason, LimitStatus, ReducedRedundancy, ServiceDowntime};
use sim_kernel::{CompactSort, SimDuration};
use sim_study::Unit;
use std::collections::{BTreeMap, BTreeSet};

/// The services that did not work in some run of a scenario with service limits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LimitResults {
    /// The services and dependencies, the most harmful outage first.
    pub services: Vec<ServiceResult>,
    /// The longest wait for a zonal volume, for each workload whose service stayed up while its replicas waited.
    pub reduced_redundancy: Vec<ReducedRedundancy>,
}

/// The outages of one service or dependency. If the service ever exceeds its limit, the fields describe only the runs
/// in which it does.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceResult {
    /// A service as `namespace/name`, or the name of a DaemonSet or dependency.
    pub name: String,
    /// Whether this is a database or another service outside the cluster.
    pub is_dependency: bool,
    /// Whether the service takes traffic from outside the cluster.
    pub is_public: bool,
    /// The worst status in any run.
    pub status: LimitStatus,
    /// The limit in seconds, in the worst run; `None` if the service has none.
    pub limit_s: Option<f64>,
    /// The downtime in seconds after the worst zone failure, averaged over the affected pod placements.
    pub downtime_s: f64,
    /// The longest downtime in any one run, in seconds. `None` in the records of releases that did not store it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_downtime_s: Option<f64>,
    /// Whether the service was still down at the end of a run. If so, `downtime_s` is a lower bound.
    pub is_unfinished: bool,
    /// Whether the longest outage ended only after a fault did whose duration is assumed. It then has no bound.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lasts_until_repair: bool,
    /// The limit on time lost that the service exceeds, in seconds, if its downtime exceeds no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exceeded_lost_limit_s: Option<f64>,
    /// The time lost in the same runs as `downtime_s`. It is set together with `exceeded_lost_limit_s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_lost_s: Option<f64>,
    /// The longest time for which the service lost over a tenth of its requests, in seconds, if that left the limit
    /// undecided. Only the records of releases without time lost have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub losing_requests_s: Option<f64>,
    /// Whether the service did not work even before the fault.
    pub never_ran: bool,
    /// The number of placements in which the failure of some zone causes the outage.
    pub affected_placements: u32,
    /// The total number of pod placements, including the unaffected ones.
    pub placements: u32,
    /// The zones whose failure causes the outage in some placement. Empty if the faults do not target a zone.
    pub zones: Vec<String>,
    /// Whether the zones differ between the affected placements.
    pub zone_varies: bool,
    /// A short description of the cause.
    pub cause: String,
    /// Sentences that trace the outage to its root cause and name the setting behind it, without a final period.
    pub explanation: String,
    /// The service whose outage takes this one down; `None` if the failure originates in this service.
    pub root: Option<String>,
    /// The callers that probably fail too. Their calls to this service are guessed from the callers' configuration.
    pub probably_affected: Vec<String>,
}

/// The downtime of a service in one run.
#[derive(Clone, Copy)]
pub(super) struct Outage<'a> {
    pub zone: &'a ZoneRuns<'a>,
    pub replication: u32,
    pub downtime: &'a ServiceDowntime,
}

/// The outages of one service that are like its worst one.
pub(super) struct CountedOutages<'a> {
    pub worst: Outage<'a>,
    all: Vec<Outage<'a>>,
    /// The worst of them in each placement that has any.
    pub by_placement: BTreeMap<u32, Outage<'a>>,
    /// The number of all placements.
    pub placements: u32,
}

impl<'a> CountedOutages<'a> {
    pub fn by_service(zones: &'a [ZoneRuns<'a>]) -> BTreeMap<&'a str, CountedOutages<'a>> {
        let mut outages: BTreeMap<&str, Vec<Outage<'a>>> = BTreeMap::new();
        for zone in zones {
            for (replication, downtimes) in &zone.impacts.downtimes_by_replication {
                for downtime in downtimes {
                    let outage = Outage { zone, replication: *replication, downtime };
                    outages.entry(&downtime.service).or_default().push(outage);
                }
            }
        }
        outages.into_iter().filter_map(|(name, all)| Some((name, CountedOutages::of(zones, all)?))).collect()
    }

    fn of(zones: &[ZoneRuns<'_>], mut all: Vec<Outage<'a>>) -> Option<Self> {
        let harm = |it: &ServiceDowntime| if it.exceeded_lost_limit.is_some() { it.lost } else { it.down };
        let worst = *all.iter().rev().max_by_key(|it| (severity(it.downtime.status), harm(it.downtime)))?;
        let ServiceDowntime { status, down: longest, .. } = *worst.downtime;
        // If the limit is not exceeded, ignore much shorter outages, which probably have a different cause.
        let is_comparable = |outage: &Outage<'_>| {
            super::is_comparable_outage(outage.downtime.down.as_secs_f64(), longest.as_secs_f64())
        };
        all.retain(|it| it.downtime.status == status && (status == LimitStatus::Over || is_comparable(it)));
        let has_shared = all.iter().any(|outage| is_in_every_zone(zones, outage.replication));
        all.retain(|outage| !has_shared || is_in_every_zone(zones, outage.replication));
        let placements = placement_count(zones, has_shared);
        let mut by_placement = BTreeMap::new();
        for outage in &all {
            let known = by_placement.entry(outage.replication).or_insert(*outage);
            if harm(outage.downtime) > harm(known.downtime) {
                *known = *outage;
            }
        }
        Some(CountedOutages { worst, all, by_placement, placements })
    }

    pub fn mean_s(&self, time: fn(&ServiceDowntime) -> SimDuration) -> f64 {
        self.by_placement.values().map(|it| time(it.downtime).as_secs_f64()).sum::<f64>()
            / self.by_placement.len() as f64
    }
}

/// Returns the number of placements that count for a harm. Some zones can have more runs than others. Only the
/// replications that every zone has count, if the harm `is_shared` by one of them.
pub(super) fn placement_count(zones: &[ZoneRuns<'_>], is_shared: bool) -> u32 {
    let counts = zones.iter().map(|zone| zone.impacts.run_count);
    if is_shared { counts.min() } else { counts.max() }.unwrap_or(0)
}

pub(super) fn is_in_every_zone(zones: &[ZoneRuns<'_>], replication: u32) -> bool {
    zones.iter().all(|zone| zone.impacts.downtimes_by_replication.contains_key(&replication))
}

impl LimitResults {
    /// Describes the downtime of each service that was down in any run, also if the scenario has no service limits.
    pub fn of<'a>(model: &Model, zones: &'a [ZoneRuns<'a>]) -> LimitResults {
        let mut services = Vec::from_iter(CountedOutages::by_service(zones).values().map(|it| summarize(model, it)));
        rank_by_harm(&mut services);
        let mut reduced_redundancy: Vec<ReducedRedundancy> =
            zones.iter().flat_map(|zone| zone.impacts.reduced_redundancy.values()).cloned().collect();
        reduced_redundancy.compact_sort_by_key(|wait| std::cmp::Reverse(wait.duration));
        let mut seen = BTreeSet::new();
        reduced_redundancy.retain(|wait| seen.insert(wait.workload.clone()));
        LimitResults { services, reduced_redundancy }
    }

    /// Returns whether an outage is clearly longer than `seconds`.
    pub(crate) fn has_outage_longer_than(&self, seconds: f64) -> bool {
        self.services.iter().any(|service| !service.is_brief() && service.downtime_s > seconds * 1.01)
    }

    /// Returns the services with this status, the most harmful outage first.
    pub(crate) fn with_status(&self, status: LimitStatus) -> Vec<&ServiceResult> {
        self.services.iter().filter(|service| service.status == status).collect()
    }
}

impl ServiceResult {
    /// Returns whether the service stays within its limit and works again in less than [`super::BlastRadius::BRIEF_S`].
    pub(crate) fn is_brief(&self) -> bool {
        self.status == LimitStatus::Within && self.downtime_s < super::BlastRadius::BRIEF_S && !self.is_unfinished
    }

    pub(crate) fn is_longer_than_limit(&self) -> bool {
        self.limit_s.is_some_and(|limit| self.downtime_s > limit)
    }

    /// Returns whether the downtime must be shown as a lower bound: the run ended first, or only the lack of a bound
    /// puts it over its limit.
    pub(crate) fn has_no_bound(&self) -> bool {
        self.is_unfinished
            || self.lasts_until_repair && self.status == LimitStatus::Over && Some(self.downtime_s) <= self.limit_s
    }

    /// Returns the time lost and the limit that it exceeds, as text, if the downtime exceeds none.
    pub fn describe_time_lost(&self) -> Option<String> {
        let [lost, limit] = [self.time_lost_s?, self.exceeded_lost_limit_s?].map(|it| show(Unit::Seconds, it));
        Some(format!("{lost} of requests, over its limit of {limit}"))
    }

    /// Returns the fraction of pod placements in which the outage occurs.
    pub fn chance(&self) -> f64 {
        f64::from(self.affected_placements) / f64::from(self.placements.max(1))
    }
}

fn severity(status: LimitStatus) -> u8 {
    match status {
        LimitStatus::Over => 2,
        LimitStatus::Within => 0,
        _ => 1,
    }
}

/// Summarizes all outages of one service.
fn summarize(model: &Model, counted: &CountedOutages<'_>) -> ServiceResult {
    let CountedOutages { worst, all: ref outages, ref by_placement, placements } = *counted;
    let ServiceDowntime { status, down, limit, .. } = *worst.downtime;
    let longest = outages.iter().map(|it| it.downtime.down).fold(down, SimDuration::max);
    let downtime_s = counted.mean_s(|it| it.down);
    let lost_limit = outages.iter().find_map(|outage| outage.downtime.exceeded_lost_limit);
    let lost_limit = lost_limit.filter(|_| limit.is_none_or(|limit| downtime_s <= limit.as_secs_f64()));
    let all_zones: BTreeSet<&str> = outages.iter().filter_map(|outage| outage.zone.zone).collect();
    let callers: BTreeSet<&String> = outages.iter().flat_map(|outage| &outage.downtime.probably_affected).collect();
    let root = root_of(model, worst);
    ServiceResult {
        name: worst.downtime.service.clone(),
        is_dependency: worst.downtime.is_dependency,
        is_public: worst.downtime.is_public,
        status,
        limit_s: worst.downtime.limit.map(|limit| limit.as_secs_f64()),
        downtime_s,
        longest_downtime_s: Some(longest.as_secs_f64()),
        is_unfinished: outages.iter().any(|outage| outage.downtime.is_down_at_end),
        lasts_until_repair: worst.downtime.lasts_until_repair,
        exceeded_lost_limit_s: lost_limit.map(SimDuration::as_secs_f64),
        time_lost_s: lost_limit.map(|_| counted.mean_s(|it| it.lost)),
        losing_requests_s: None,
        never_ran: outages.iter().all(|outage| outage.downtime.never_ran),
        affected_placements: by_placement.len() as u32,
        placements,
        zone_varies: outages.len() < by_placement.len() * all_zones.len(),
        zones: all_zones.into_iter().map(str::to_owned).collect(),
        cause: label_service_downtime(model, worst.downtime, root, worst.zone.diagnoses),
        explanation: explain_service_downtime(model, worst.downtime, root, worst.zone.diagnoses),
        root: (root.service != worst.downtime.service).then(|| root.service.clone()),
        probably_affected: callers.into_iter().cloned().collect(),
    }
}

/// Returns the downtime of the root-cause service in the same run.
fn root_of<'a>(model: &Model, outage: Outage<'a>) -> &'a ServiceDowntime {
    let reason = outage.downtime.main_period(model.end()).map(|period| &period.reason);
    let Some(DownReason::Needs { root, .. }) = reason else { return outage.downtime };
    let mut same_run = outage.zone.impacts.downtimes_by_replication[&outage.replication].iter();
    same_run.find(|downtime| downtime.service == *root).unwrap_or(outage.downtime)
}

/// Sorts the services that exceed their limit first. Among equals, public services come first, then those that more
/// services depend on, and then those with the longer expected downtime.
fn rank_by_harm(services: &mut [ServiceResult]) {
    let mut dependents: BTreeMap<String, usize> = BTreeMap::new();
    for service in services.iter() {
        *dependents.entry(service.name.clone()).or_default() += service.probably_affected.len();
        if let Some(root) = &service.root {
            *dependents.entry(root.clone()).or_default() += 1;
        }
    }
    let rank = |it: &ServiceResult| (severity(it.status), !it.is_brief(), it.is_public, dependents[&it.name]);
    let expected_downtime = |it: &ServiceResult| it.time_lost_s.unwrap_or(it.downtime_s) * it.chance();
    services.compact_sort_by(|a, b| rank(b).cmp(&rank(a)).then(expected_downtime(b).total_cmp(&expected_downtime(a))));
}
