//! The failures that can affect a cluster in a year, with their rates and durations. [`routine`] adds the routine changes.

mod routine;

pub use routine::ROUTINE_CHANGES;
pub(crate) use routine::{NODE_EXPIRY, NODE_UPGRADE, is_added_routine, is_routine, is_self_managed};

use crate::runs::trial::Trial;
use scenarios::add_ons::is_add_on;
use scenarios::applications;
use sim_eks::quantity::show_duration;
use sim_eks::run::instances;
use sim_eks::spec::ServiceGraph;
use sim_eks::{Model, Plan, Run};
use sim_kernel::{SimDuration, SortedSet};
use sim_study::ReplicableModel;
use sim_study::years::{MINUTES_OF_A_YEAR, Rate, overlaps};
use std::sync::Arc;

/// The sentence that stands beside every yearly figure.
pub(crate) const YEAR_LEAVES_OUT: &str =
    "The year leaves out bad releases and other human errors, which cause more outages than AWS does";

/// A failure or a routine change that recurs.
pub(crate) struct YearlyIncident {
    pub name: &'static str,
    pub rate: Rate,
    /// Where the rate comes from.
    pub source: String,
    /// Empty if the incident never occurs.
    pub variants: Vec<Variant>,
}

impl YearlyIncident {
    /// Repeats the variants at the highest of the [`LOAD_LEVELS`] at the very peak, where they add nothing to the year.
    pub fn add_variants_at_peak(&mut self) {
        let highest = format!("load_at={}%", LOAD_LEVELS[3].0);
        let mut added = Vec::new();
        for variant in self.variants.iter().filter(|it| it.sets.last() == Some(&highest)) {
            let sets = [&variant.sets[..variant.sets.len() - 1], &["load_at=peak".to_owned()]].concat();
            added.push(Variant { probability: 0.0, scenario: variant.scenario.clone(), sets });
        }
        self.variants.extend(added);
    }
}

/// An incident in one place, and with one duration.
pub(crate) struct Variant {
    pub probability: f64,
    pub scenario: String,
    pub sets: Vec<String>,
}

impl Variant {
    /// Divides the variant among the [`LOAD_LEVELS`].
    fn at_each_load(&self) -> [Variant; 4] {
        LOAD_LEVELS.map(|(percentile, probability)| Variant {
            probability: self.probability * probability,
            scenario: self.scenario.clone(),
            sets: [&self.sets[..], &[format!("load_at={percentile}%")]].concat(),
        })
    }

    /// Returns how long its faults last, if they end by themselves.
    pub fn outage_minutes(&self) -> Option<f64> {
        self.sets.iter().find_map(|set| set.split_once(".lasts=")?.1.strip_suffix('m')?.parse().ok())
    }

    /// Returns the settings with which its faults last only `fault`, in a run of `run`.
    pub fn shortened(&self, fault: SimDuration, run: SimDuration) -> Vec<String> {
        let shorten = |set: &String| match set.split_once(".lasts=") {
            Some((path, _)) => format!("{path}.lasts={}", show_duration(fault)),
            None => set.clone(),
        };
        self.sets.iter().map(shorten).chain([format!("duration={}", show_duration(run))]).collect()
    }
}

/// What decides the incidents of a year.
pub(crate) struct Year<'a> {
    /// The cluster while nothing happens.
    pub baseline: &'a Model,
    pub nodes: Nodes,
    /// The user's rates, by the names of the incidents.
    pub custom_rates: &'a [(String, Rate)],
    /// Whether each fault has only the mean of its durations. Once a cluster has settled in an outage, its loss grows
    /// in proportion to the time, so this gives the same mean in fewer runs.
    pub has_mean_durations: bool,
}

/// The nodes of a cluster shortly after its warm-up.
#[derive(Default)]
pub(crate) struct Nodes {
    /// Their number, with those of Fargate.
    pub count: f64,
    /// The node group of each EC2 instance, and its type if it is a Spot Instance.
    pub instances: Vec<(usize, Option<String>)>,
}

/// The name and the scenario of the hours in which nothing happens.
pub(crate) const NO_INCIDENT: &str = "no incident";
pub(crate) const BASELINE_SCENARIO: &str = "incidents/none";

/// The names of the incidents whose yearly rates the user can override.
pub const INCIDENTS: [&str; 6] =
    ["zone-lost", "two-zones-lost", "zone-cut-off", "no-new-nodes", "node-lost", "rollout"];

/// Zone outage durations in minutes: the quintile means of a log-normal distribution with median 180 and sigma 0.9,
/// fitted to 13 events that AWS has published.
const ZONE_OUTAGE_MINUTES: [f64; 5] = [55.0, 113.0, 182.0, 294.0, 706.0];
/// Durations of EC2 launch outages in minutes: the quintile means of a log-normal distribution with median 125 and
/// sigma 1.0, fitted to 6 events.
const LAUNCH_OUTAGE_MINUTES: [f64; 5] = [34.0, 75.0, 126.0, 216.0, 580.0];
/// The durations in minutes of the five regional network disruptions in the AWS Health Dashboard archive.
const NETWORK_DISRUPTION_MINUTES: [f64; 5] = [32.0, 33.0, 61.0, 85.0, 519.0];
/// The fraction of zone outages during which EC2 has no spare capacity in the other zones. The value is an assumption,
/// based on the AWS events of March and May 2026.
const CAPACITY_SHORTAGE_PROBABILITY: f64 = 0.3;
/// The levels of a traffic curve at which incidents happen: the middle of each part of its time as a percentile, and the
/// size of that part. The parts are smaller near the peak, where the harm rises fastest. The lowest comes first, because
/// the first run without an incident is subtracted from all others.
const LOAD_LEVELS: [(u32, f64); 4] = [(20, 0.4), (55, 0.3), (80, 0.2), (95, 0.1)];
/// The maximum number of workloads whose rollouts are simulated.
const MAX_WORKLOADS_ROLLED_OUT: usize = 18;
/// The total number of minutes that a run simulates before and after its incident.
const PADDING_MINUTES: f64 = 50.0;

const HEALTH_DASHBOARD_SOURCE: &str =
    "AWS Health Dashboard, August 2025 to August 2026, github.com/mimobn/aws-status-archive";
const POST_EVENT_SUMMARIES_SOURCE: &str =
    "AWS's reports on us-east-1 since 2011, aws.amazon.com/premiumsupport/technology/pes";
const SERVER_FAILURE_SOURCE: &str =
    "2 % of instances a year (1 to 8 %), inferred from Vishwanath and Nagappan, SoCC 2010";

impl Nodes {
    pub fn has_spot(&self) -> bool {
        self.instances.iter().any(|(_, spot_type)| spot_type.is_some())
    }

    pub fn count_in(&self, group: usize) -> usize {
        self.instances.iter().filter(|(it, _)| *it == group).count()
    }

    pub fn of(model: &Model) -> Nodes {
        let duration = model.duration.min(model.warm_up + SimDuration::from_mins(2));
        let shortened = Arc::new(model.with_plan(Plan { duration, ..model.plan.clone() }));
        let mut run = Run::of_model(&shortened, 1, 0);
        // The runs of the study report such an error.
        if run.run_until(shortened.end()).is_err() {
            return Nodes::default();
        }
        let instances = instances(&run).map(|(group, it)| (group, it.spot.then(|| it.instance_type.clone()))).collect();
        let count = run.finish().measures.iter().find(|it| it.name == "nodes.end").and_then(|it| it.value);
        Nodes { count: count.unwrap_or(0.0), instances }
    }
}

impl Year<'_> {
    /// Returns the baseline, which is one hour without an incident, and the [`INCIDENTS`].
    pub fn failures(&self) -> Vec<YearlyIncident> {
        let cluster = &self.baseline.cluster;
        let zones = Vec::from_iter(cluster.zones.iter().filter(|zone| zone.in_cluster).map(|zone| &*zone.name));
        // us-east-1 has far more events than any other region.
        let (zone_outage_rate, launch_outage_rate) = match &*cluster.region {
            "us-east-1" => (
                rate_from_event_count(8, 96.0, "zone", zones.len() as f64, POST_EVENT_SUMMARIES_SOURCE),
                rate_from_event_count(3, 1.0, "region", 1.0, HEALTH_DASHBOARD_SOURCE),
            ),
            _ => (
                rate_from_event_count(4, 108.0, "zone", zones.len() as f64, HEALTH_DASHBOARD_SOURCE),
                rate_from_event_count(6, 34.0, "region", 1.0, HEALTH_DASHBOARD_SOURCE),
            ),
        };
        let by_zone = Vec::from_iter(zones.iter().map(|zone| vec![format!("faults.0.zone={zone}")]));
        let outages = |faults| self.with_durations(&by_zone, faults, &ZONE_OUTAGE_MINUTES);
        let mut variants = equally_likely("zone-lost", 1.0 - CAPACITY_SHORTAGE_PROBABILITY, outages(1));
        variants.extend(equally_likely("zone-lost-no-capacity", CAPACITY_SHORTAGE_PROBABILITY, outages(2)));
        let zone_lost = self.incident("zone-lost", zone_outage_rate, variants);
        let hours = Rate::known(MINUTES_OF_A_YEAR / minutes_after_warm_up(self.baseline));
        let cut_off = self.with_durations(&by_zone, 1, &NETWORK_DISRUPTION_MINUTES);
        let shortages = self.with_durations(&[Vec::new()], 1, &LAUNCH_OUTAGE_MINUTES);
        vec![
            self.incident(
                NO_INCIDENT,
                (hours, "every hour of the year".to_owned()),
                equally_likely("none", 1.0, vec![Vec::new()]),
            ),
            self.two_zone_outage(&zones, zone_lost.rate),
            zone_lost,
            self.incident(
                "zone-cut-off",
                rate_from_event_count(5, 34.0, "region", 1.0, HEALTH_DASHBOARD_SOURCE),
                equally_likely("zone-cut-off", 1.0, cut_off),
            ),
            self.incident("no-new-nodes", launch_outage_rate, equally_likely("no-new-nodes", 1.0, shortages)),
            self.node_failure(by_zone),
            self.incident("rollout", (Rate::known(0.0), String::new()), rollouts(self.baseline)),
        ]
    }

    fn custom_rate(&self, name: &str) -> Option<Rate> {
        self.custom_rates.iter().rfind(|(custom, _)| custom == name).map(|(_, rate)| *rate)
    }

    fn incident(&self, name: &'static str, default: (Rate, String), mut variants: Vec<Variant>) -> YearlyIncident {
        let (rate, source) = self.custom_rate(name).map_or(default, |rate| (rate, "your own rate".to_owned()));
        variants.retain(|_| rate.ends()[1] > 0.0);
        if !self.baseline.objects.daily_load.rates.is_empty() {
            variants = variants.iter().flat_map(Variant::at_each_load).collect();
        }
        YearlyIncident { name, rate, source, variants }
    }

    fn two_zone_outage(&self, zones: &[&str], single_zone_rate: Rate) -> YearlyIncident {
        let overlap = |outages_per_year: f64| {
            overlaps(2, zones.len() as u32, outages_per_year / zones.len() as f64, mean_of(&ZONE_OUTAGE_MINUTES))
        };
        let (rate, minutes) = overlap(single_zone_rate.a_year());
        let rate = Rate::Between { rate, ends: single_zone_rate.ends().map(|end| overlap(end).0) };
        let pairs = zones.iter().enumerate().flat_map(|(at, a)| zones[at + 1..].iter().map(move |b| (a, b)));
        let pairs: Vec<_> =
            pairs.map(|(a, b)| vec![format!("faults.0.zone={a}"), format!("faults.1.zone={b}")]).collect();
        let source =
            "two independent zone outages that overlap. To model a common cause, pass --rate two-zones-lost=RATE";
        let variants = equally_likely("two-zones-lost", 1.0, self.with_durations(&pairs, 2, &[minutes]));
        self.incident("two-zones-lost", (rate, source.to_owned()), variants)
    }

    /// Returns the incident in which one node fails. `zones` has the `--set` arguments that place the fault in each zone.
    /// If the cluster has fewer nodes than zones, a fault in an empty zone causes no downtime.
    fn node_failure(&self, mut zones: Vec<Vec<String>>) -> YearlyIncident {
        let slots = self.nodes.count.max(zones.len() as f64);
        let share = format!("faults.0.share={:.4}%", 100.0 * zones.len() as f64 / slots);
        zones.iter_mut().for_each(|sets| sets.push(share.clone()));
        let rate = Rate::Between { rate: 0.02 * slots, ends: [0.01 * slots, 0.08 * slots] };
        self.incident("node-lost", (rate, SERVER_FAILURE_SOURCE.to_owned()), equally_likely("node-lost", 1.0, zones))
    }

    /// Combines each entry of `settings` with each duration in `minutes`, and returns the `--set` arguments of every
    /// combination. The duration is applied to the scenario's first `faults` faults.
    fn with_durations(&self, settings: &[Vec<String>], faults: usize, minutes: &[f64]) -> Vec<Vec<String>> {
        let mean = [mean_of(minutes)];
        let minutes = if self.has_mean_durations { &mean } else { minutes };
        let with = |sets: &[String], minutes: f64| {
            let durations = (0..faults).map(|fault| format!("faults.{fault}.lasts={minutes:.0}m"));
            sets.iter()
                .cloned()
                .chain(durations)
                .chain([format!("duration={:.0}m", minutes + PADDING_MINUTES)])
                .collect()
        };
        settings.iter().flat_map(|sets| minutes.iter().map(move |minutes| with(sets, *minutes))).collect()
    }
}

/// Each variant updates one workload.
fn rollouts(baseline: &Plan) -> Vec<Variant> {
    let stride = applications(baseline).count().div_ceil(MAX_WORKLOADS_ROLLED_OUT).max(1);
    let update = |workload| vec![format!("changes=[{}]", scenarios::change_of(workload, None))];
    equally_likely("none", 1.0, applications(baseline).step_by(stride).map(update).collect())
}

fn mean_of(minutes: &[f64]) -> f64 {
    minutes.iter().sum::<f64>() / minutes.len() as f64
}

/// Returns the yearly incident rate of a cluster that spans `exposed` zones or regions, and a description of its
/// source. The rate is estimated from `events` observed in `years` zone-years or region-years.
fn rate_from_event_count(events: u32, years: f64, scope: &str, exposed: f64, source: &str) -> (Rate, String) {
    (Rate::Counted { events, years: years / exposed }, format!("{events} events in {years} {scope}-years: {source}"))
}

fn equally_likely(scenario: &str, probability: f64, settings: Vec<Vec<String>>) -> Vec<Variant> {
    let probability = probability / settings.len() as f64;
    settings.into_iter().map(|sets| Variant { probability, scenario: format!("incidents/{scenario}"), sets }).collect()
}

pub(crate) fn minutes_after_warm_up(plan: &Plan) -> f64 {
    (plan.duration.as_secs_f64() - plan.warm_up.as_secs_f64()) / 60.0
}

/// Returns whether the quiet hours of a service had only stray failures, which give no rate to multiply by the hours of a
/// year. `baseline` has the runs without an incident.
pub(crate) fn has_only_stray_failures(baseline: &Trial, service: &str) -> bool {
    let mut failed_by_run = Vec::new();
    for run in baseline.outcomes.runs() {
        match run.get(service) {
            Some(outcome) if outcome.down_with_guesses > SimDuration::ZERO => return false,
            outcome => failed_by_run.push(outcome.map_or(0, |it| it.failed_requests)),
        }
    }
    are_stray(&failed_by_run)
}

/// Failures are stray if no run has two, and at most every other run has one.
fn are_stray(failed_by_run: &[u64]) -> bool {
    let total: u64 = failed_by_run.iter().sum();
    failed_by_run.iter().all(|failed| *failed <= 1) && (1..=failed_by_run.len().div_ceil(2) as u64).contains(&total)
}

/// Says what [`has_only_stray_failures`] leaves out of the year.
pub(crate) fn describe_stray_failures(service: &str) -> String {
    format!(
        "single requests to {service} failed without an incident. They are too few to give a rate, so the year omits them"
    )
}

/// Returns whether guessed calls change a figure by enough for an answer to give both. The margins are assumed.
pub(crate) fn do_guesses_matter(with_guesses_s: f64, without_s: f64) -> bool {
    with_guesses_s > 1.1 * without_s + 5.0
}

/// Returns the services that are no add-ons. An add-on's outage counts through the applications that need it.
pub(crate) fn application_services(model: &Model) -> SortedSet<String> {
    let mut services = model.monitored_services();
    services.retain(|service| service.is_service && !service.workloads.iter().all(|it| is_add_on(model, *it)));
    services.into_iter().map(|service| service.name).collect()
}

/// Returns the services whose time lost is that of the users: the public ones, or else all applications.
pub(crate) fn user_services(model: &Model) -> SortedSet<String> {
    let graph = ServiceGraph::of(model);
    let public = SortedSet::from_iter(
        graph.services().iter().filter(|it| it.is_public && it.is_judged).map(|it| it.name.clone()),
    );
    if public.is_empty() { application_services(model) } else { public }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_stray_until_they_recur() {
        for stray in [&[1][..], &[0, 1], &[1, 0, 0, 1, 0, 0]] {
            assert!(are_stray(stray), "{stray:?}");
        }
        for other in [&[0, 0][..], &[1, 1], &[2, 0, 0, 0], &[1, 1, 1, 0]] {
            assert!(!are_stray(other), "{other:?}");
        }
    }
}
