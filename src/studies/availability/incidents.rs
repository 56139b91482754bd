//! The incidents that can affect a cluster in a year, with their rates and durations.

use super::minutes_after_warm_up;
use crate::studies::shared::Source;
use scenarios::{InputErrors, applications};
use sim_eks::Plan;
use sim_eks::objects::Objects;
use sim_study::years::{MINUTES_OF_A_YEAR, Rate, overlaps};
use std::sync::Arc;

/// A kind of recurring incident.
#[derive(Clone, Debug, PartialEq)]
pub struct Incident {
    /// The name, such as `zone-lost`.
    pub name: String,
    /// The number of occurrences per year.
    pub rate: Rate,
    /// A description of the data that the rate is based on.
    pub source: String,
    /// The variants of the incident (zone and duration), each with its probability. Empty if the incident never occurs.
    pub forms: Vec<(f64, Arc<Plan>)>,
}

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

/// Loads the incidents for a cluster with `nodes` nodes. The list starts with a baseline, which is one hour without an
/// incident, followed by the [`INCIDENTS`]. `custom_rates` overrides the default rates by incident name.
///
/// The second result has the Kubernetes objects of every variant of the incidents, for
/// [`super::Availability::with_objects`].
///
/// # Errors
/// Returns all errors in the cluster's input.
pub fn incidents_with_objects(
    source: &Source<'_>,
    nodes: f64,
    custom_rates: &[(String, Rate)],
) -> Result<(Vec<Incident>, Vec<Objects>), InputErrors> {
    let baseline = source.model("incidents/none", &[])?;
    let zones: Vec<&str> =
        baseline.cluster.zones.iter().filter(|zone| zone.in_cluster).map(|zone| &*zone.name).collect();
    let (loader, zone_count) = (IncidentLoader { source, custom_rates }, zones.len() as f64);
    // us-east-1 has far more events than any other region.
    let (zone_outage_rate, launch_outage_rate) = match &*baseline.cluster.region {
        "us-east-1" => (
            rate_from_event_count(8, 96.0, "zone", zone_count, POST_EVENT_SUMMARIES_SOURCE),
            rate_from_event_count(3, 1.0, "region", 1.0, HEALTH_DASHBOARD_SOURCE),
        ),
        _ => (
            rate_from_event_count(4, 108.0, "zone", zone_count, HEALTH_DASHBOARD_SOURCE),
            rate_from_event_count(6, 34.0, "region", 1.0, HEALTH_DASHBOARD_SOURCE),
        ),
    };
    let sets_per_zone = || zones.iter().map(|zone| vec![format!("faults.0.zone={zone}")]).collect::<Vec<_>>();
    let mut variants = equally_likely_variants(
        "zone-lost",
        1.0 - CAPACITY_SHORTAGE_PROBABILITY,
        with_durations(&sets_per_zone(), 1, &ZONE_OUTAGE_MINUTES),
    );
    variants.extend(equally_likely_variants(
        "zone-lost-no-capacity",
        CAPACITY_SHORTAGE_PROBABILITY,
        with_durations(&sets_per_zone(), 2, &ZONE_OUTAGE_MINUTES),
    ));
    let zone_lost = loader.load_incident("zone-lost", zone_outage_rate, variants)?;
    let hours =
        (Rate::known(MINUTES_OF_A_YEAR / minutes_after_warm_up(&baseline)), "every hour of the year".to_owned());
    let cut_off =
        equally_likely_variants("zone-cut-off", 1.0, with_durations(&sets_per_zone(), 1, &NETWORK_DISRUPTION_MINUTES));
    let all = [
        loader.load_incident("no incident", hours, equally_likely_variants("none", 1.0, vec![Vec::new()]))?,
        loader.load_two_zone_outage(&zones, zone_lost.0.rate)?,
        zone_lost,
        loader.load_incident(
            "zone-cut-off",
            rate_from_event_count(5, 34.0, "region", 1.0, HEALTH_DASHBOARD_SOURCE),
            cut_off,
        )?,
        loader.load_incident(
            "no-new-nodes",
            launch_outage_rate,
            equally_likely_variants("no-new-nodes", 1.0, with_durations(&[Vec::new()], 1, &LAUNCH_OUTAGE_MINUTES)),
        )?,
        loader.load_node_failure(sets_per_zone(), nodes)?,
        loader.load_rollout(&baseline)?,
    ];
    let (incidents, objects): (Vec<_>, Vec<_>) = all.into_iter().unzip();
    Ok((incidents, objects.concat()))
}

struct IncidentLoader<'a> {
    source: &'a Source<'a>,
    custom_rates: &'a [(String, Rate)],
}

/// A variant of an incident before it is loaded: its probability, scenario name and `--set` arguments.
type IncidentVariant = (f64, &'static str, Vec<String>);

/// A loaded incident, with the Kubernetes objects of each of its variants.
type LoadedIncident = (Incident, Vec<Objects>);

impl IncidentLoader<'_> {
    fn load_incident(
        &self,
        name: &str,
        published: (Rate, String),
        variants: Vec<IncidentVariant>,
    ) -> Result<LoadedIncident, InputErrors> {
        let custom = self.custom_rates.iter().rfind(|(custom, _)| custom == name);
        let (rate, source) = custom.map_or(published, |(_, rate)| (*rate, "your own rate".to_owned()));
        let (mut incident, mut objects) =
            (Incident { name: name.to_owned(), rate, source, forms: Vec::new() }, Vec::new());
        for (probability, scenario, sets) in variants.into_iter().filter(|_| rate.ends()[1] > 0.0) {
            let model = self.source.model(&format!("incidents/{scenario}"), &sets)?;
            incident.forms.push((probability, Arc::new(model.plan)));
            objects.push(model.objects);
        }
        Ok((incident, objects))
    }

    fn load_two_zone_outage(&self, zones: &[&str], single_zone_rate: Rate) -> Result<LoadedIncident, InputErrors> {
        let mean = ZONE_OUTAGE_MINUTES.iter().sum::<f64>() / ZONE_OUTAGE_MINUTES.len() as f64;
        let overlap =
            |outages_per_year: f64| overlaps(2, zones.len() as u32, outages_per_year / zones.len() as f64, mean);
        let rate = Rate::Between {
            rate: overlap(single_zone_rate.a_year()).0,
            ends: single_zone_rate.ends().map(|end| overlap(end).0),
        };
        let pairs = zones.iter().enumerate().flat_map(|(at, a)| zones[at + 1..].iter().map(move |b| (a, b)));
        let pairs: Vec<_> =
            pairs.map(|(a, b)| vec![format!("faults.0.zone={a}"), format!("faults.1.zone={b}")]).collect();
        let source =
            "two independent zone outages that overlap. To model a common cause, pass --rate two-zones-lost=RATE";
        let variants = equally_likely_variants(
            "two-zones-lost",
            1.0,
            with_durations(&pairs, 2, &[overlap(single_zone_rate.a_year()).1]),
        );
        self.load_incident("two-zones-lost", (rate, source.to_owned()), variants)
    }

    /// Loads the incident in which one node fails. `zones` has the `--set` arguments that place the fault in each zone.
    /// If the cluster has fewer nodes than zones, a fault in an empty zone causes no downtime.
    fn load_node_failure(&self, mut zones: Vec<Vec<String>>, nodes: f64) -> Result<LoadedIncident, InputErrors> {
        let slots = nodes.max(zones.len() as f64);
        let share = format!("faults.0.share={:.4}%", 100.0 * zones.len() as f64 / slots);
        zones.iter_mut().for_each(|sets| sets.push(share.clone()));
        let rate = Rate::Between { rate: 0.02 * slots, ends: [0.01 * slots, 0.08 * slots] };
        self.load_incident(
            "node-lost",
            (rate, SERVER_FAILURE_SOURCE.to_owned()),
            equally_likely_variants("node-lost", 1.0, zones),
        )
    }

    /// Returns the rollout incident. Each variant updates one workload, with equal probability.
    fn load_rollout(&self, baseline: &Plan) -> Result<LoadedIncident, InputErrors> {
        let stride = applications(baseline).count().div_ceil(MAX_WORKLOADS_ROLLED_OUT).max(1);
        let update = |workload| vec![format!("changes=[{}]", scenarios::change_of(workload, None))];
        let variants =
            equally_likely_variants("none", 1.0, applications(baseline).step_by(stride).map(update).collect());
        self.load_incident("rollout", (Rate::known(0.0), String::new()), variants)
    }
}

/// Returns the yearly incident rate of a cluster that spans `exposed` zones or regions, and a description of its
/// source. The rate is estimated from `events` observed in `years` zone-years or region-years.
fn rate_from_event_count(events: u32, years: f64, scope: &str, exposed: f64, source: &str) -> (Rate, String) {
    (Rate::Counted { events, years: years / exposed }, format!("{events} events in {years} {scope}-years: {source}"))
}

fn equally_likely_variants(
    scenario: &'static str,
    probability: f64,
    settings: Vec<Vec<String>>,
) -> Vec<IncidentVariant> {
    let each = probability / settings.len() as f64;
    settings.into_iter().map(|sets| (each, scenario, sets)).collect()
}

/// Combines each entry of `settings` with each duration in `minutes`, and returns the `--set` arguments of every
/// combination. The duration is applied to the scenario's first `faults` faults.
fn with_durations(settings: &[Vec<String>], faults: usize, minutes: &[f64]) -> Vec<Vec<String>> {
    let with = |sets: &[String], minutes: f64| {
        let durations = (0..faults).map(|fault| format!("faults.{fault}.lasts={minutes:.0}m"));
        sets.iter().cloned().chain(durations).chain([format!("duration={:.0}m", minutes + PADDING_MINUTES)]).collect()
    };
    settings.iter().flat_map(|sets| minutes.iter().map(move |minutes| with(sets, *minutes))).collect()
}
