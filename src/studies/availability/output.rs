//! The output of `ekssim availability`: the probability of meeting the target, the downtime of a typical and of a bad
//! year, and the incidents and services ranked by downtime.

use super::services::ServiceYear;
use super::{Availability, Incident, REQUEST_AVAILABILITY};
use crate::studies::shared::year::{YEAR_LEAVES_OUT, describe_stray_failures, do_guesses_matter, is_routine};
use reports::answer::{Answer, Entry};
use reports::chart::{Axis, Curve, Diagram, Dot, Scatter};
use reports::diagnosis::judge::Judged;
use reports::results::short_answer::{NextStep, Topic};
use reports::results::study_result::label::Label;
use reports::results::study_result::scorecard::incident_name;
use reports::{Cell, Column, Detail, Row, StudyResult, show_value, significant};
use serde_json::{Map, Value, json};
use sim_eks::quantity::counted;
use sim_kernel::CompactSort;
use sim_study::Unit;
use sim_study::years::{
    Cause, DowntimeDistribution, IntervalEstimate, MINUTES_OF_A_YEAR, chance_to_keep, chance_within, lost_in,
    minutes_within,
};

/// The number of points on the chart's curve.
const CURVE_POINTS: u32 = 80;
/// The number of services that the terminal and Markdown output list.
const LISTED_SERVICES_MAX: usize = 4;
/// The most incidents in the answer, the most harmful first.
const LISTED_INCIDENTS_MAX: usize = 6;
/// The factor by which failed requests must exceed the worst service's downtime to get a caveat. Requests always fail
/// for a little longer than their service is down. The value is an assumption.
const NOTABLE_REQUEST_LOSS_FACTOR: f64 = 1.25;
/// No yearly availability is given as more than this, because the year leaves out many causes of outages.
const HIGHEST_STATED_AVAILABILITY: f64 = 0.99999;
/// The chance of meeting the target from which the answer advises no change. The value is an assumption.
const SAFE_CHANCE: f64 = 0.99;
/// The metric for the fraction of failed connections to services.
const FAILED_CONNECTIONS_METRIC: &str = "workload.connections.failed";

/// The downtime that the first incidents of a study cause. It is that of the first of `services` if there are any, and
/// otherwise that of the metric.
pub(super) struct Downtime<'a> {
    pub incidents: &'a [Incident],
    pub by_metric: Vec<Cause>,
    pub services: Vec<ServiceYear>,
}

/// The time lost by the service whose users lose the most.
pub(super) struct Users {
    pub year: ServiceYear,
    /// The same if no guessed call is real.
    pub without_guesses: ServiceYear,
    /// Whether stray failures without an incident are left out.
    pub omits_strays: bool,
}

impl Downtime<'_> {
    fn causes(&self) -> &[Cause] {
        self.services.first().map_or(&self.by_metric, |worst| &worst.causes)
    }

    /// Returns the incidents that occur, the most harmful first.
    fn order(&self) -> Vec<usize> {
        let causes = self.causes();
        let mut order = Vec::from_iter((0..causes.len()).filter(|at| self.incidents[*at].has_row()));
        order.retain(|at| *at > 0 || causes[0].minutes() > 0.0);
        order.compact_sort_by(|a, b| causes[*b].minutes().total_cmp(&causes[*a].minutes()));
        order
    }

    fn table(&self, heading: &str, allowed: f64, is_listed: fn(&str) -> bool) -> Detail {
        let columns = [
            ("rate", "events a year"),
            ("each", "mean downtime each"),
            ("a_year", "downtime a year"),
            ("chance_without", "chance without it"),
        ];
        let listed = self.order().into_iter().filter(|at| is_listed(&self.incidents[*at].name));
        Detail {
            heading: heading.to_owned(),
            columns: columns.map(|(name, heading)| Column::new(name, heading)).into(),
            rows: listed.map(|at| incident_row(&self.incidents[at], self.causes(), at, allowed)).collect(),
        }
    }

    fn figures(&self, allowed: f64) -> Map<String, Value> {
        let causes = self.causes();
        let named = [
            ("chance", json!(chance_within(causes, allowed))),
            ("minutes_a_year", json!(minutes_within(causes))),
            ("minutes_allowed", json!(allowed)),
            ("ordinary_year_minutes", json!(lost_in(causes, 0.5))),
            ("bad_year_minutes", json!(lost_in(causes, 0.95))),
        ];
        let worst_service = self.services.first().map(|worst| ("service", json!(worst.name)));
        named.into_iter().chain(worst_service).map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// Builds the result.
pub(super) fn build_result(
    availability: &Availability,
    [failures, year]: [&Downtime<'_>; 2],
    users: Option<&Users>,
    judged: &Judged,
    empty: StudyResult,
) -> StudyResult {
    let (allowed, causes) = (availability.allowed_minutes(), year.causes());
    let target = format!("{} %", significant(availability.keep * 100.0, 9));
    let mut answer = build_answer(availability, year, users, judged, &target);
    let shown = |table: Detail| {
        let rows = table.rows.into_iter().map(|row| Row { name: incident_name(&row.name).to_owned(), ..row });
        Detail { rows: rows.collect(), ..table }
    };
    let routine = shown(year.table("routine change", allowed, is_routine));
    let mut incidents = shown(year.table("incident", allowed, |_| true));
    for (index, row) in incidents.rows.iter_mut().enumerate() {
        row.name = row.name.replace('-', " ");
        row.is_minor = index >= LISTED_INCIDENTS_MAX;
    }
    // The chances without a cause are details.
    answer.screen.add_rows("incident", &incidents.heading, &incidents.columns[..3], &incidents.rows);
    if let Some(mut table) = services_table(year.incidents, &year.services) {
        table
            .rows
            .iter_mut()
            .flat_map(|row| &mut row.cells)
            .for_each(|it| it.text = incident_name(&it.text).to_owned());
        answer.screen.add_rows("service", &table.heading, &table.columns, &table.rows);
    }
    let mut named = failures.figures(allowed);
    let mut whole_year = year.figures(allowed);
    whole_year.insert("causes".to_owned(), json!(shown(year.table("cause", allowed, |_| true)).rows));
    named.insert("whole_year".to_owned(), whole_year.into());
    named.extend(users.map(|it| ("time_lost".to_owned(), time_lost_to_json(year.incidents, it))));
    let Detail { heading, columns, rows } = failures.table("cause", allowed, |_| true);
    let services = services_table(failures.incidents, &failures.services);
    let result = StudyResult {
        title: "Availability over a year".to_owned(),
        named: named.into_iter().collect(),
        heading,
        columns,
        rows,
        details: services.into_iter().chain(Some(routine).filter(|it| !it.rows.is_empty())).collect(),
        notes: notes(availability, [failures, year]),
        pictures: vec![downtime_exceedance_chart(causes, (allowed, &target), lost_in(causes, 0.95))],
        ..empty
    };
    result.with_answer(answer)
}

fn build_answer(
    availability: &Availability,
    year: &Downtime<'_>,
    users: Option<&Users>,
    judged: &Judged,
    target: &str,
) -> Answer {
    let (allowed, causes) = (availability.allowed_minutes(), year.causes());
    let (probability, mean) = (chance_within(causes, allowed), minutes_within(causes));
    let [typical, bad] = [0.5, 0.95].map(|fraction| lost_in(causes, fraction));
    let chance = format!(
        "The chance of meeting {target} availability over a year, or at most {} of downtime, is {}{}",
        format_minutes(allowed),
        format_with_interval(probability, format_probability),
        describe_subject(&year.services)
    );
    let mut answer = Answer::new(judged.headline_of_figure(chance.clone()).without_target());
    // Two percentages in one sentence are hard to tell apart.
    let in_steps = format!(
        "The target of {target} availability allows {} of downtime a year. The chance of staying within that is {}{}",
        format_minutes(allowed),
        format_with_interval(probability, format_probability),
        describe_subject(&year.services)
    );
    if let Some(first) = answer.screen.conclusion.first_mut() {
        *first = first.replace(&chance, &in_steps);
    }
    answer.add(Entry::conclusion(YEAR_LEAVES_OUT).only_on_screen());
    let [in_typical, in_bad] = [typical, bad].map(format_minutes);
    let mut years = format!("A typical year has {in_typical} of downtime, and 95 % of years have at most {in_bad}");
    if mean.value > bad {
        years += &format!(". Rare long outages raise the mean to {}", format_minutes(mean.value));
    }
    answer.add(Entry::also(years));
    let caveat = caveat(availability, &year.by_metric, mean.value);
    if let Some(users) = users.filter(|it| it.omits_strays) {
        answer.add(Label::Caveat.entry(describe_stray_failures(&users.year.name)));
    }
    if let Some(Users { year: users, without_guesses, .. }) =
        users.filter(|it| it.year.minutes.value > 0.0 && caveat.is_none())
    {
        let routine = year.incidents.iter().zip(&users.causes).filter(|(it, _)| is_routine(&it.name));
        let [all, routine] =
            [users.minutes.value, routine.fold(0.0, |sum, it| sum + it.1.minutes())].map(format_minutes);
        let mut text = format!(
            "The users of {} lose {all} a year in failed requests, {routine} of it in routine changes",
            users.name
        );
        if do_guesses_matter(60.0 * users.minutes.value, 60.0 * without_guesses.minutes.value) {
            text +=
                &format!(". Without the guessed calls, they lose {}", format_minutes(without_guesses.minutes.value));
        }
        answer.add(Entry::also(format!("{text}. That is downtime only while most requests fail")).in_full(text));
    }
    let mean_availability = match 1.0 - mean.value / MINUTES_OF_A_YEAR {
        share if share > HIGHEST_STATED_AVAILABILITY => {
            format!("over {}", show_value(Unit::Share, HIGHEST_STATED_AVAILABILITY))
        }
        share => show_value(Unit::Share, share.max(0.0)),
    };
    let average = format_with_interval(mean, format_minutes);
    let average = format!("The long-term average is {average} of downtime a year, or {mean_availability} availability");
    answer.add(Entry::also(average).in_details());
    let worst = year.order().first().copied().filter(|_| mean.value > 0.0);
    answer.extend(worst.map(|at| main_cause(availability, at, 100.0 * causes[at].minutes() / mean.value)));
    answer.extend(caveat.map(|text| Label::Caveat.entry(text)));
    let step = match worst.filter(|_| probability.value < SAFE_CHANCE) {
        Some(at) => format!(
            "Reduce the downtime in the incident \"{}\" first. The audit finds its cause, and tests a fix",
            incident_name(&availability.incidents[at].name).replace('-', " ")
        ),
        None => "Nothing is needed for this target".to_owned(),
    };
    // An input that is broken or incomplete has a step of its own.
    answer.extend(answer.screen.verdict.is_none().then(|| Entry::context(Topic::Fix, step)));
    answer.suggest(NextStep::Audit);
    answer.screen.figures = vec![
        (format!("chance of {target}"), format_probability(probability.value)),
        ("downtime in a typical year".to_owned(), in_typical),
        ("downtime in a bad year".to_owned(), in_bad),
    ];
    answer
}

fn time_lost_to_json(incidents: &[Incident], Users { year: users, without_guesses, .. }: &Users) -> Value {
    let occurring = incidents.iter().zip(&users.causes).filter(|(it, _)| it.has_row());
    let incidents = occurring.map(|(incident, cause)| {
        json!({
            "name": incident_name(&incident.name),
            "is_routine": is_routine(&incident.name),
            "events_a_year": incident.rate.a_year(),
            "minutes_each": cause.cost,
        })
    });
    json!({ "service": users.name, "minutes_a_year": users.minutes, "minutes_a_year_without_guesses": without_guesses.minutes, "incidents": Value::from_iter(incidents) })
}

fn main_cause(availability: &Availability, incident: usize, percent: f64) -> Entry {
    if incident == 0 {
        let text = "of the downtime occurs without any incident. For details, run `ekssim run incidents/none`";
        return Label::Why.entry(format!("{percent:.0} % {text}"));
    }
    let name = incident_name(&availability.incidents[incident].name);
    let share = if percent >= 99.5 { "nearly all".to_owned() } else { format!("{percent:.0} %") };
    let text = format!("the incident \"{}\" causes {share} of the downtime", name.replace('-', " "));
    Label::Why.entry(text).in_full(format!("{name} causes {share} of the downtime"))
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

fn notes(availability: &Availability, [failures, year]: [&Downtime<'_>; 2]) -> Vec<String> {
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
    let mut tables =
        "The tables of causes and services leave out the routine changes, apart from --rollouts.".to_owned();
    if let Some((one, other)) = failures.services.first().zip(year.services.first()).filter(|(a, b)| a.name != b.name) {
        tables += &format!(" The causes are those of {}, and the routine changes those of {}.", one.name, other.name);
    }
    let sources = year.order().into_iter().map(|at| &year.incidents[at]);
    let sources = sources.map(|it| format!("{}: {}.", incident_name(&it.name), it.source));
    let exclusions = "Each event is assumed to affect a whole zone. Not included: bad releases and other human errors (which \
         cause more outages than AWS does), events that AWS does not publish, other AWS services, and calls to the \
         internet.";
    [method, tables].into_iter().chain(sources).chain([exclusions.to_owned()]).collect()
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
