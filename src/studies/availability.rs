//! How much of a year is lost: how often each incident occurs, and the minutes of service that it costs this cluster.

use super::cell::Count;
use crate::trial::{Among, ask};
use crate::{Runs, Study};
use reports::{Answer, Cell as Figure, Column, Row, Sentence};
use serde_json::json;
use sim_eks::Plan;
use sim_eks::quantity::show_duration;
use sim_kernel::SimDuration;
use sim_study::years::{Cause, Cost, MINUTES_OF_A_YEAR, Rate, chance_to_keep, chance_within, lost_in, minutes_within};
use sim_study::{Better, Findings, Mean, Point, StudyError, Unit};
use std::sync::Arc;

/// What may happen to a cluster in a year, and what is to be kept.
#[derive(Clone, Debug, PartialEq)]
pub struct Availability {
    /// The share of a year that is to be available.
    pub keep: f64,
    /// The measure whose loss counts: a share over time.
    pub measure: String,
    /// The incidents.
    pub incidents: Vec<Incident>,
}

/// Something that happens now and then.
#[derive(Clone, Debug, PartialEq)]
pub struct Incident {
    /// What it is called.
    pub name: String,
    /// How often it occurs a year.
    pub rate: Rate,
    /// Where the rate comes from.
    pub source: String,
    /// The forms that it takes, each with its chance: which zone, for how long.
    pub forms: Vec<(f64, Arc<Plan>)>,
}

/// Runs of each form of an incident.
pub const RUNS: u32 = 6;

/// Runs every incident, and works out the year from that.
///
/// # Errors
/// As [`crate::study`].
pub fn availability(asked: &Availability, study: &Study<'_>) -> Result<Answer, StudyError> {
    let runs = match study.runs {
        Runs::Exactly(runs) => Runs::Exactly(runs),
        _ => Runs::Exactly(RUNS),
    };
    let (count, mut causes) = (Count::default(), Vec::new());
    for incident in &asked.incidents {
        let (mut costs, mut points) = (Vec::new(), Vec::new());
        for (form, (chance, plan)) in incident.forms.iter().enumerate() {
            let trial = count.during(&Study { runs, ..*study }, |study| ask(plan, study, Among::ALONE))?;
            let minutes = lost(plan, &trial.findings, &asked.measure);
            let each = chance / minutes.len().max(1) as f64;
            points.extend(minutes.iter().map(|minutes| Point { case: form, y: *minutes, x: 1.0 }));
            costs.extend(minutes.into_iter().map(|minutes| Cost { minutes, chance: each }));
        }
        let weights: Vec<f64> = incident.forms.iter().map(|(chance, _)| *chance).collect();
        let half_width = Mean::of(&points, &weights).and_then(|mean| mean.half_width(0.05)).unwrap_or(0.0);
        causes.push(Cause { rate: incident.rate, costs, half_width });
    }
    Ok(answer(asked, &causes, study.seed))
}

/// The minutes that each run of a plan loses.
fn lost(plan: &Plan, findings: &Findings, measure: &str) -> Vec<f64> {
    let Some(column) = findings.total.iter().position(|estimate| estimate.name == measure) else { return Vec::new() };
    let measured = (plan.duration.as_secs_f64() - plan.warm_up.as_secs_f64()) / 60.0;
    let share = |value: f64| if findings.total[column].better == Better::Up { 1.0 - value } else { value };
    findings.runs.iter().filter_map(|run| Some(share(run.values[column]?).clamp(0.0, 1.0) * measured)).collect()
}

fn answer(asked: &Availability, causes: &[Cause], seed: u64) -> Answer {
    let allowed = ((1.0 - asked.keep) * MINUTES_OF_A_YEAR).floor() as u32;
    let (chance, minutes, bad) = (chance_within(causes, allowed), minutes_within(causes), lost_in(causes, 0.95));
    let keep = percent(asked.keep);
    let first = format!(
        "{} chance ({} to {}) to keep {keep} of a year, which allows to lose {}",
        percent(chance.value),
        percent(chance.ends[0]),
        percent(chance.ends[1]),
        time(f64::from(allowed))
    );
    let year = |minutes: Option<u32>| {
        minutes.map_or_else(|| "more than 11 days".to_owned(), |minutes| time(f64::from(minutes)))
    };
    let second = format!(
        "an ordinary year loses {}, a bad one (1 of 20) {}; the mean over many years is {} ({} to {})",
        year(lost_in(causes, 0.5)),
        year(bad),
        time(minutes.value),
        time(minutes.ends[0]),
        time(minutes.ends[1])
    );
    let mut rows: Vec<(f64, Row)> = Vec::new();
    for (at, (incident, cause)) in asked.incidents.iter().zip(causes).enumerate() {
        let others: Vec<Cause> =
            causes.iter().enumerate().filter(|(other, _)| *other != at).map(|(_, of)| of.clone()).collect();
        let gain = chance_to_keep(&others, allowed) - chance.value;
        let [low, high] = cause.rate.ends();
        let rate = cause.rate.a_year();
        let ends = if low < high { format!(" ({} to {})", number(low), number(high)) } else { String::new() };
        let cells = vec![
            Figure { interval: Some([low, high]), ..Figure::figure(rate, format!("{}{ends}", number(rate))) },
            Figure::figure(cause.cost() * 60.0, time(cause.cost())),
            Figure::figure(cause.minutes() * 60.0, time(cause.minutes())),
            Figure::figure(gain, percent(gain.max(0.0))),
        ];
        rows.push((
            gain,
            Row { name: incident.name.clone(), cells, why: Some(incident.source.clone()), ..Row::default() },
        ));
    }
    rows.sort_by(|(a, _), (b, _)| b.total_cmp(a));
    let column = |name: &str, heading: &str| Column::new(name, heading);
    Answer {
        study: "availability".to_owned(),
        title: "loses a year".to_owned(),
        seed,
        sentences: vec![Sentence::answer(None, first), Sentence::answer(None, second)],
        columns: vec![
            column("a_year", "times a year"),
            column("seconds_each", "each costs"),
            column("seconds_a_year", "in a year"),
            column("chance_without", "chance without it"),
        ],
        rows: rows.into_iter().map(|(_, row)| row).collect(),
        notes: vec![format!(
            "minutes by {}, from runs of this cluster; most years have no incident, a few have hours; the last column is what the chance would gain",
            asked.measure
        )],
        named: [
            ("chance".to_owned(), json!(chance)),
            ("minutes_a_year".to_owned(), json!(minutes)),
            ("bad_year_minutes".to_owned(), json!(bad)),
            ("minutes_allowed".to_owned(), json!(allowed)),
        ]
        .into(),
        ..Answer::default()
    }
}

fn time(minutes: f64) -> String {
    match minutes {
        minutes if minutes < 0.05 => "0s".to_owned(),
        minutes => show_duration(SimDuration::from_secs((minutes * 60.0).round() as u64)),
    }
}

fn percent(share: f64) -> String {
    reports::show_value(Unit::Share, share)
}

fn number(value: f64) -> String {
    if value < 10.0 { format!("{value:.2}") } else { format!("{value:.0}") }
}
