//! What the users of each service feel, over all runs. The figures of one service are means of the same runs, so they agree
//! with each other, and with what [`super::LimitResults`] says about its outage.

use super::limits::{CountedOutages, is_in_every_zone, placement_count};
use super::{BlastRadius, ZoneRuns, is_comparable_outage};
use serde::{Deserialize, Serialize};
use sim_eks::Model;
use sim_eks::record::{LimitDoubt, LimitStatus, ServiceRequests};
use sim_eks::spec::{GraphService, ServiceGraph};
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use sim_study::FAILING_FRACTION_MAX;
use std::cmp::Reverse;

/// The share of the placements from which a doubt counts. No further runs test it, so this is half of what a limit allows.
const DOUBTED_FRACTION_MIN: f64 = FAILING_FRACTION_MAX / 2.0;

/// The row of a service in the table that a run opens with. Each pod placement counts with its worst zone failure. If some
/// have a harm of [`BlastRadius::BRIEF_S`] or more, only those count. Times are in seconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ServiceFigures {
    /// A service as `namespace/name`, or the name of a DaemonSet or dependency.
    pub name: String,
    /// The `NAME` in the metrics `service.NAME.*`, which have the latencies.
    pub metric_name: String,
    /// Whether the service takes traffic from outside the cluster.
    pub is_public: bool,
    /// Whether this is a database or another service outside the cluster.
    pub is_dependency: bool,
    /// Whether the service exceeds a limit in some run.
    pub is_over_limit: bool,
    /// The share of the placements that the figures describe.
    pub share_of_placements: f64,
    /// The share of the requests that were served.
    pub served: Option<f64>,
    /// The same share during the incident.
    pub served_during: Option<f64>,
    /// The same share after it.
    pub served_after: Option<f64>,
    /// The failed share of the requests, summed over time.
    pub time_lost_s: Option<f64>,
    /// The part of that which only guessed calls cause.
    pub lost_by_guess_s: f64,
    /// The time in which the service was down.
    pub time_down_s: f64,
    /// The time in which its requests were slow or failed; `None` if it has no requests of its own.
    pub time_slow_s: Option<f64>,
    /// Whether a run ended while the service still lost time.
    pub is_losing_at_end: bool,
    /// Whether a run ended while it was down.
    pub is_down_at_end: bool,
    /// Whether a run ended while it was slow.
    pub is_slow_at_end: bool,
    /// Whether its latency rests on an assumed service time.
    pub assumes_latency: bool,
    /// What keeps the verdict from being MET.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<LimitDoubt>,
}

/// The requests of one service in one run.
struct Run<'a> {
    zone: &'a ZoneRuns<'a>,
    replication: u32,
    requests: &'a ServiceRequests,
}

/// Returns the public services and then the others, each with the most harmed first.
pub(super) fn figures<'a>(model: &Model, zones: &'a [ZoneRuns<'a>]) -> Vec<ServiceFigures> {
    let mut by_service: SortedMap<&str, Vec<Run<'a>>> = SortedMap::new();
    for zone in zones {
        for (&replication, all) in &zone.impacts.requests_by_replication {
            for requests in all {
                by_service.entry(&requests.service).or_default().push(Run { zone, replication, requests });
            }
        }
    }
    if by_service.is_empty() {
        return Vec::new();
    }
    let (graph, outages, mut all) = (ServiceGraph::of(model), CountedOutages::by_service(zones), Vec::new());
    for service in graph.services() {
        let Some(runs) = by_service.remove(&service.name.as_str()) else { continue };
        let outages = outages.get(service.name.as_str());
        let (shown, placements) = runs_with_outage(&runs, outages).unwrap_or_else(|| runs_with_loss(&runs, zones));
        all.push(ServiceFigures {
            is_over_limit: outages.is_some_and(|it| it.worst.downtime.status == LimitStatus::Over),
            doubt: usual_doubt(&runs, zones),
            ..means_of(service, &shown, placements)
        });
    }
    all.compact_sort_by(|a, b| a.rank().cmp(&b.rank()).then_with(|| a.name.cmp(&b.name)));
    all
}

impl ServiceFigures {
    pub(crate) fn has_guessed_harm(&self) -> bool {
        self.lost_by_guess_s >= 1.0
    }

    /// A proxy has no requests of its own, and comes after the services behind it.
    fn rank(&self) -> impl Ord + use<> {
        let expected_s = self.time_lost_s.unwrap_or(0.0) * self.share_of_placements;
        Reverse((
            self.is_public,
            self.is_over_limit,
            self.time_slow_s.is_some(),
            self.doubt.is_some(),
            expected_s as u64,
        ))
    }
}

/// Returns the runs of a service's outage and the number of placements, unless it is within the limit and brief, or
/// other harm matters more.
fn runs_with_outage<'a>(
    runs: &[Run<'a>],
    outages: Option<&CountedOutages<'_>>,
) -> Option<(Vec<&'a ServiceRequests>, u32)> {
    let outages = outages?;
    let downtime_s = outages.mean_s(|it| it.down);
    let is_minor = downtime_s < BlastRadius::BRIEF_S
        || runs.iter().any(|it| it.requests.doubt.is_some() || it.requests.lost_by_guess.as_secs_f64() > downtime_s);
    if outages.worst.downtime.status == LimitStatus::Within && is_minor {
        return None;
    }
    let mut shown = Vec::new();
    for (replication, outage) in &outages.by_placement {
        // With guessed calls, another zone of the placement can be worse.
        let of_placement = runs.iter().filter(|run| run.replication == *replication);
        let candidates = of_placement
            .filter(|it| std::ptr::eq(it.zone, outage.zone) || it.requests.lost_by_guess > outage.downtime.lost);
        shown.extend(candidates.map(|run| run.requests).max_by_key(|requests| requests.lost));
    }
    Some((shown, outages.placements))
}

/// Returns the run that loses most in each placement, and the number of placements.
fn runs_with_loss<'a>(runs: &[Run<'a>], zones: &[ZoneRuns<'_>]) -> (Vec<&'a ServiceRequests>, u32) {
    let most_s = runs.iter().map(|run| run.requests.lost.as_secs_f64()).fold(0.0, f64::max);
    let harmed = runs
        .iter()
        .filter(|it| most_s < BlastRadius::BRIEF_S || is_comparable_outage(it.requests.lost.as_secs_f64(), most_s));
    let has_shared = harmed.clone().any(|run| is_in_every_zone(zones, run.replication));
    let (placements, mut worst) = (placement_count(zones, has_shared), SortedMap::new());
    for run in harmed.filter(|run| !has_shared || is_in_every_zone(zones, run.replication)) {
        let known: &mut &ServiceRequests = worst.entry(run.replication).or_insert_with(|| run.requests);
        let [new, old] = [run.requests, *known].map(|it| (it.lost, it.timing.map(|timing| timing.slow)));
        if new > old {
            *known = run.requests;
        }
    }
    (worst.into_values().collect(), placements)
}

/// Returns the doubt of the runs that lose most together, unless doubts are rare.
fn usual_doubt(runs: &[Run<'_>], zones: &[ZoneRuns<'_>]) -> Option<LimitDoubt> {
    let (mut lost_s, mut doubted) = (SortedMap::<&LimitDoubt, f64>::new(), SortedSet::new());
    for run in runs {
        if let Some(doubt) = &run.requests.doubt {
            *lost_s.entry(doubt).or_default() += run.requests.lost.as_secs_f64();
            doubted.insert(run.replication);
        }
    }
    let (usual, _) = lost_s.iter().max_by(|a, b| a.1.total_cmp(b.1))?;
    (doubted.len() as f64 >= DOUBTED_FRACTION_MIN * f64::from(placement_count(zones, true))).then(|| (*usual).clone())
}

fn means_of(service: &GraphService, runs: &[&ServiceRequests], placements: u32) -> ServiceFigures {
    let mean = |value: fn(&ServiceRequests) -> Option<f64>| {
        let values = Vec::from_iter(runs.iter().filter_map(|run| value(run)));
        (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
    };
    ServiceFigures {
        name: service.name.clone(),
        metric_name: service.metric_name.clone(),
        is_public: service.is_public,
        is_dependency: service.is_dependency,
        share_of_placements: runs.len() as f64 / f64::from(placements.max(1)),
        served: mean(|it| Some(it.served)),
        served_during: mean(|it| it.timing?.served_during),
        served_after: mean(|it| it.timing?.served_after),
        time_lost_s: mean(|it| Some(it.lost.as_secs_f64())),
        lost_by_guess_s: mean(|it| Some(it.lost_by_guess.as_secs_f64())).unwrap_or(0.0),
        time_down_s: mean(|it| Some(it.down.as_secs_f64())).unwrap_or(0.0),
        time_slow_s: mean(|it| Some(it.timing?.slow.as_secs_f64())),
        is_losing_at_end: runs.iter().any(|it| it.is_losing_at_end),
        is_down_at_end: runs.iter().any(|it| it.is_down_at_end),
        is_slow_at_end: runs.iter().any(|it| it.is_losing_at_end || it.timing.is_some_and(|it| it.is_slow_at_end)),
        assumes_latency: runs.iter().any(|it| it.timing.is_some_and(|it| it.is_assumed)),
        ..ServiceFigures::default()
    }
}
