//! The output of `ekssim availability`: the probability of meeting the target, the downtime of a typical and of a bad
//! year, and the incidents and services ranked by downtime.

use super::services::ServiceYear;
use super::{Availability, Incident, REQUEST_AVAILABILITY};
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::internal::answer::{Answer, Entry, Label, NextStep, Weight};
use reports::internal::{Judged, incident_name};
use reports::{Cell, Column, Detail, Row, StudyResult, show_value, significant};
use serde_json::json;
use sim_eks::quantity::counted;
use sim_kernel::internal::CompactSort;
use sim_study::Unit;
use sim_study::years::{
    Cause, DowntimeDistribution, IntervalEstimate, MINUTES_OF_A_YEAR, chance_to_keep, chance_within, lost_in,
    minutes_within,
};

/// The number of points on the chart's curve.
const CURVE_POINTS: u32 = 80;
/// The number of services that the terminal and Markdown output list.
const LISTED_SERVICES_MAX: usize = 4;
/// The factor by which failed requests must exceed the worst service's downtime to get a caveat. Requests always fail
/// for a little longer than their service is down. The value is an assumption.
const NOTABLE_REQUEST_LOSS_FACTOR: f64 = 1.25;
/// The metric for the fraction of failed connections to services.
const FAILED_CONNECTIONS_METRIC: &str = "workload.connections.failed";

/// Builds the result. It is about the first of `services` if there are any, and otherwise about `by_metric`.
pub(super) fn build_result(
    availability: &Availability,
    by_metric: &[Cause],
    services: &[ServiceYear],
    judged: &Judged,
    empty: StudyResult,
) -> StudyResult {
    let (allowed, causes) = (availability.allowed_minutes(), services.first().map_or(by_metric, |worst| &worst.causes));
    let (probability, mean) = (chance_within(causes, allowed), minutes_within(causes));
    let [typical, bad] = [0.5, 0.95].map(|fraction| lost_in(causes, fraction));
    let target = format!("{} %", significant(availability.keep * 100.0, 9));
    let mut order: Vec<usize> = (0..causes.len()).filter(|at| !availability.incidents[*at].forms.is_empty()).collect();
    order.retain(|at| *at > 0 || causes[0].minutes() > 0.0);
    order.compact_sort_by(|a, b| causes[*b].minutes().total_cmp(&causes[*a].minutes()));
    let mean_availability = show_value(Unit::Share, (1.0 - mean.value / MINUTES_OF_A_YEAR).max(0.0));
    let chance = format!(
        "The chance of meeting {target} availability over a year, or at most {} of downtime, is {}{}",
        format_minutes(allowed),
        format_with_interval(probability, format_probability),
        describe_subject(services)
    );
    let mut answer = Answer::new(judged.headline_of_figure(chance).without_target());
    let [in_typical, in_bad] = [typical, bad].map(format_minutes);
    let mut years = format!("A typical year has {in_typical} of downtime, and 95 % of years have at most {in_bad}");
    if mean.value > bad {
        years += &format!(". Rare long outages raise the mean to {}", format_minutes(mean.value));
    }
    answer.add(Entry::also(years).weighing(Weight::Essential));
    let average = format_with_interval(mean, format_minutes);
    let average = format!("The long-term average is {average} of downtime a year, or {mean_availability} availability");
    answer.add(Entry::also(average).weighing(Weight::Background));
    let worst = order.first().filter(|_| mean.value > 0.0);
    answer.extend(worst.map(|&at| main_cause(availability, at, 100.0 * causes[at].minutes() / mean.value)));
    answer.extend(caveat(availability, by_metric, mean.value).map(|text| Label::Caveat.entry(text)));
    answer.suggest(NextStep::Audit);
    let named = [
        ("chance", json!(probability)),
        ("minutes_a_year", json!(mean)),
        ("minutes_allowed", json!(allowed)),
        ("ordinary_year_minutes", json!(typical)),
        ("bad_year_minutes", json!(bad)),
    ];
    let worst_service = services.first().map(|worst| ("service", json!(worst.name)));
    let columns = [
        ("rate", "events a year"),
        ("each", "mean downtime each"),
        ("a_year", "downtime a year"),
        ("chance_without", "chance without it"),
    ];
    let result = StudyResult {
        title: "Availability over a year".to_owned(),
        named: named.into_iter().chain(worst_service).map(|(name, value)| (name.to_owned(), value)).collect(),
        heading: "cause".to_owned(),
        columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: order.iter().map(|&at| incident_row(&availability.incidents[at], causes, at, allowed)).collect(),
        details: Vec::from_iter(services_table(&availability.incidents, services)),
        notes: notes(availability, &order),
        pictures: vec![downtime_exceedance_chart(causes, (allowed, &target), bad)],
        ..empty
    };
    answer.screen.figures = vec![
        (format!("chance of {target}"), format_probability(probability.value)),
        ("downtime in a typical year".to_owned(), in_typical),
        ("downtime in a bad year".to_owned(), in_bad),
    ];
    // The chances without a cause are details.
    let shown = result.for_display().into_owned();
    answer.screen.add_rows("incident", &shown.heading, &shown.columns[..3], &shown.rows);
    shown.details.iter().for_each(|it| answer.screen.add_rows("service", &it.heading, &it.columns, &it.rows));
    result.with_answer(answer)
}

fn main_cause(availability: &Availability, incident: usize, percent: f64) -> Entry {
    Label::Why.entry(match incident {
        0 => format!(
            "{percent:.0} % of the downtime occurs without any incident. For details, run `ekssim run incidents/none`"
        ),
        _ => format!("{} causes {percent:.0} % of the downtime", incident_name(&availability.incidents[incident].name)),
    })
}

/// Returns the end of the headline, which names the service that it is about.
fn describe_subject(services: &[ServiceYear]) -> String {
    match services {
        [] => String::new(),
        [only] => format!(" for {}", only.name),
        [worst, ..] if worst.minutes.value == 0.0 => " for every service".to_owned(),
        [worst, ..] => format!(" for {}, the worst of {}", worst.name, counted(services.len(), "service")),
    }
}

/// Says what the study's metric leaves out. `minutes` is the mean yearly downtime that the study reports.
fn caveat(availability: &Availability, by_metric: &[Cause], minutes: f64) -> Option<String> {
    let metric = availability.measure.as_str();
    if metric == FAILED_CONNECTIONS_METRIC {
        let text = "no requests were simulated, so downtime counts failed connections between pods, not what users see. Add \
             --traffic NAME=RATE to simulate requests";
        return Some(text.to_owned());
    }
    if ["api.", "client."].iter().any(|prefix| metric.starts_with(prefix)) {
        let text = "no incident originates in the control plane, so this figure leaves out the failures of EKS itself";
        return Some(text.to_owned());
    }
    let request_minutes = minutes_within(by_metric).value;
    (request_minutes > NOTABLE_REQUEST_LOSS_FACTOR * minutes).then(|| {
        format!(
            "requests also fail while no service is down, and add up to {} a year. To count them, add --metric \
             {REQUEST_AVAILABILITY}",
            format_minutes(request_minutes)
        )
    })
}

fn services_table(incidents: &[Incident], services: &[ServiceYear]) -> Option<Detail> {
    let row = |(rank, service): (usize, &ServiceYear)| {
        let harmful = incidents.iter().zip(&service.causes).filter(|(_, cause)| cause.minutes() > 0.0);
        let main_cause = harmful.max_by(|(_, a), (_, b)| a.minutes().total_cmp(&b.minutes()));
        let cells = vec![
            Cell::figure(Unit::Share, service.chance, format_probability(service.chance)),
            downtime_cell(service.minutes),
            Cell::words(main_cause.map_or("", |(incident, _)| &incident.name)),
        ];
        let is_minor = rank >= LISTED_SERVICES_MAX || main_cause.is_none();
        Row { name: service.name.clone(), cells, is_minor, ..Row::default() }
    };
    let columns = [("chance", "chance of the target"), ("a_year", "downtime a year"), ("cause", "main cause")];
    (!services.is_empty()).then(|| Detail {
        heading: "service".to_owned(),
        columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
        rows: services.iter().enumerate().map(row).collect(),
    })
}

fn downtime_cell(minutes: IntervalEstimate) -> Cell {
    Cell {
        interval: Some(minutes.interval.map(|minutes| minutes * 60.0)),
        ..Cell::figure(Unit::Seconds, minutes.value * 60.0, format_minutes(minutes.value))
    }
}

fn incident_row(incident: &Incident, causes: &[Cause], at: usize, allowed: f64) -> Row {
    let cause = &causes[at];
    let without = chance_to_keep(&[&causes[..at], &causes[at + 1..]].concat(), allowed);
    let rate = IntervalEstimate { value: cause.rate.a_year(), interval: cause.rate.ends() };
    let times = format_with_interval(rate, |rate| significant(rate, 2));
    let lost = minutes_within(&causes[at..=at]);
    let cells = vec![
        Cell { interval: Some(rate.interval), ..Cell::figure(Unit::Count, rate.value, times) },
        downtime_cell(cause.cost),
        downtime_cell(lost),
        Cell::figure(Unit::Share, without, format_probability(without)),
    ];
    Row { name: incident.name.clone(), cells, ..Row::default() }
}

fn notes(availability: &Availability, order: &[usize]) -> Vec<String> {
    let definition = match availability.is_by_service() {
        true => "Downtime is the time in which a service does not work in simulations of this cluster. The causes are \
             those of the worst service"
            .to_owned(),
        false => format!(
            "Downtime is computed from {} in simulations of this cluster: an hour at 50 % counts as 30 minutes",
            availability.measure
        ),
    };
    let method = format!("{definition}. Ranges in parentheses are 95 % confidence intervals.");
    let sources = order.iter().map(|at| {
        format!("{}: {}.", incident_name(&availability.incidents[*at].name), availability.incidents[*at].source)
    });
    let exclusions = "Each event is assumed to affect a whole zone. Not included: bad releases and other human errors (which \
         cause more outages than AWS does), events that AWS does not publish, other AWS services, calls to the \
         internet, Spot interruptions, and rollouts unless you pass --rollouts.";
    [method].into_iter().chain(sources).chain([exclusions.to_owned()]).collect()
}

/// Returns a chart of the probability that a year has more than a given amount of downtime.
fn downtime_exceedance_chart(causes: &[Cause], (allowed, target): (f64, &str), bad: f64) -> Diagram {
    let max_minutes = (1.1 * allowed.max(bad)).max(1.0);
    let years = DowntimeDistribution::up_to(causes, max_minutes);
    let dot = |minutes: f64| Dot { x: minutes * 60.0, y: Some(1.0 - years.at_most(minutes)), ..Dot::default() };
    let mut dots: Vec<Dot> =
        (0..=CURVE_POINTS).map(|at| dot(max_minutes * f64::from(at) / f64::from(CURVE_POINTS))).collect();
    dots.push(Dot { label: format!("a bad year: {}", format_minutes(bad)), ..dot(bad) });
    dots.compact_sort_by(|a, b| a.x.total_cmp(&b.x));
    Diagram::Scatter(Scatter {
        title: "Chance of more downtime than this in a year".to_owned(),
        x: Axis {
            limit: Some((allowed * 60.0, format!("{target} allows {}", format_minutes(allowed)))),
            ..Axis::new("downtime in a year", Unit::Seconds)
        },
        y: Axis::new("", Unit::Share),
        curves: vec![Curve::line("", dots)],
    })
}

/// Formats an estimate with its confidence interval. The interval is omitted if both bounds round to the same text.
fn format_with_interval(estimate: IntervalEstimate, show: impl Fn(f64) -> String) -> String {
    let [value, low, high] = [estimate.value, estimate.interval[0], estimate.interval[1]].map(show);
    if low == high { value } else { format!("{value} ({low} to {high})") }
}

fn format_minutes(minutes: f64) -> String {
    match minutes * 60.0 {
        seconds if seconds > 1e-6 && seconds < 0.5 => "< 1 s".to_owned(),
        seconds => show_value(Unit::Seconds, seconds.round()),
    }
}

/// Formats a probability as a percentage with one decimal. More digits would be misleading, because the incident rates
/// are estimated from only a few events.
fn format_probability(chance: f64) -> String {
    match chance * 100.0 {
        percent if percent > 99.9 => "> 99.9 %".to_owned(),
        percent if percent < 0.1 => "< 0.1 %".to_owned(),
        percent => format!("{percent:.1} %"),
    }
}
