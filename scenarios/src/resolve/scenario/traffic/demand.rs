//! Reads the load that a traffic source sends: a request rate with a shape such as a spike, a CSV file of rates, or
//! closed-loop users.

use super::super::load_start::LoadStart;
use super::super::run_end::RunEnd;
use super::rates_file;
use super::values::{
    MILLISECOND, MONTH, SECOND, ZERO, optional_str, parse_peak_rate, read_duration_in_range, read_request_rate,
    read_time_distribution, read_u32, read_with_parser, reject, reject_keys_if_set,
};
use crate::resolve::peak::hold_percentile;
use crate::resolve::scenario::ScenarioSource;
use crate::tables::fields::{Errors, Fields};
use sim_eks::Model;
use sim_eks::objects::{DailyLoad, Diagnostic, DiagnosticKind, Levels, SettingGroup};
use sim_eks::plan::traffic::Demand;
use sim_kernel::{SimDuration, SimTime};

/// The start time of a spike or ramp and, for a spike, its end time.
type SurgeInterval = Option<(SimTime, Option<SimTime>)>;

/// Request rates over time.
#[derive(Default)]
struct RateCurve {
    rates: Vec<(SimDuration, f64)>,
    period: Option<SimDuration>,
    surge: SurgeInterval,
}

const RATE_CURVE_KEYS: [&str; 6] = ["shape", "peak", "at", "over", "duration", "period"];

/// Reads a source's demand. If the run holds one level of its curve, the others go to the model's daily load.
pub(super) fn read(
    fields: &Fields,
    source: &ScenarioSource,
    (start, end): (LoadStart, RunEnd),
    model: &mut Model,
    errors: &mut Errors,
) -> Option<(Demand, SurgeInterval)> {
    if fields.has("users") {
        return Some((read_closed_loop(fields, errors)?, None));
    }
    reject_keys_if_set(fields, &["think_time"], "requires users", errors);
    let RateCurve { mut rates, mut period, mut surge } = if fields.has("file") {
        reject_keys_if_set(
            fields,
            &[&RATE_CURVE_KEYS[..], &["rate"]].concat(),
            "cannot be set together with file, which defines the rates",
            errors,
        );
        let path = source.path_at(fields.line_of("file"), fields.text("file")?);
        let is_held = |length| start.of_curve(fields, length).is_some();
        let rates = rates_file::read(&path, end.duration, &is_held, &mut model.diagnostics, errors)?;
        RateCurve { rates, ..RateCurve::default() }
    } else {
        let mut notes = Vec::new();
        let curve = read_rate_curve(fields, end, &mut notes, errors)?;
        // The only note is about a surge after the end of the run.
        model.diagnostics.extend(notes.into_iter().filter(|_| !start.holds_surge(fields)));
        curve
    };
    let is_curve = rates.len() > 1 && (period.is_some() || fields.has("file"));
    if is_curve && let Some(percentile) = start.of_curve(fields, rates[rates.len() - 1].0) {
        let levels = hold_percentile(&mut rates, percentile);
        model.objects.daily_load.rates.extend(fields.text("name").cloned().zip(levels));
        period = None;
    } else if !is_curve && start.holds_surge(fields) {
        let (_, lasting) = rates[rates.len() - 1];
        hold_percentile(&mut rates, 1.0);
        surge = None;
        // A spike passes, so a month is priced at the rate after it.
        let level = Some(lasting / rates[0].1).filter(|level| *level < 1.0);
        let levels = level.map(|level| Levels::new(level, vec![level; DailyLoad::HOURS]));
        model.objects.daily_load.rates.extend(fields.text("name").cloned().zip(levels));
    }
    let poisson = optional_str(fields, "arrivals")? == "poisson";
    Some((Demand::Open { rates, period, poisson, clients: read_u32(fields, "clients") }, surge))
}

fn read_closed_loop(fields: &Fields, errors: &mut Errors) -> Option<Demand> {
    let others = [&RATE_CURVE_KEYS[..], &["file", "arrivals", "clients"]].concat();
    reject_keys_if_set(
        fields,
        &others,
        "cannot be set together with users, who send each request after the previous response",
        errors,
    );
    let users = read_u32(fields, "users")?;
    let pace_s =
        read_request_rate(fields, "rate", 0.001, errors).map(|rate| (f64::from(users) / rate).min(MONTH.as_secs_f64()));
    Some(Demand::Closed {
        users,
        think: read_time_distribution(fields, "think_time", errors)?,
        pace: pace_s.map_or(MILLISECOND, SimDuration::from_secs_f64),
    })
}

/// Checks the keys of a `[[traffic]]` entry against its `shape`, such as `spike`. Reports required keys that are
/// missing, and keys that do not apply to the shape.
fn check_rate_curve_keys(fields: &Fields, shape: &str, errors: &mut Errors) {
    let (needed, unused): (&[&str], &[&str]) = match shape {
        "ramp" => (&["peak", "at"], &["duration", "period"]),
        "spike" => (&["peak", "at", "duration"], &["period"]),
        "daily" => (&["peak"], &["over", "duration"]),
        _ => (&[], &RATE_CURVE_KEYS[1..]),
    };
    if !fields.has("rate") {
        reject(fields, "rate", "missing required key; set rate (such as \"200/s\"), file or users", errors);
    }
    for key in needed.iter().filter(|key| !fields.has(key)) {
        reject(fields, key, format!("missing required key; the shape {shape} requires {}", needed.join(", ")), errors);
    }
    reject_keys_if_set(fields, unused, &format!("does not apply to the shape {shape}"), errors);
}

fn read_rate_curve(
    fields: &Fields,
    end: RunEnd,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Option<RateCurve> {
    let shape = optional_str(fields, "shape")?;
    check_rate_curve_keys(fields, shape, errors);
    let base = read_request_rate(fields, "rate", 0.0, errors)?;
    if shape == "constant" {
        return Some(RateCurve { rates: vec![(ZERO, base)], ..RateCurve::default() });
    }
    let peak = read_peak_rate(fields, base, errors)?;
    if shape == "daily" {
        let period = read_duration_in_range(fields, "period", SECOND..=MONTH, errors)?;
        let at = read_duration_in_range(fields, "at", ZERO..=period, errors).unwrap_or(period / 2);
        return Some(RateCurve { rates: Demand::wave([base, peak], period, at), period: Some(period), surge: None });
    }
    let at = read_duration_in_range(fields, "at", ZERO..=end.limit_for(fields, "at").min(MONTH), errors)?;
    let over = read_duration_in_range(fields, "over", ZERO..=MONTH, errors).unwrap_or(ZERO);
    let peak_end =
        read_duration_in_range(fields, "duration", MILLISECOND..=MONTH, errors).map(|length| at + over + length);
    let mut rates = vec![(at, base), (at + over, peak)];
    rates.extend(peak_end.into_iter().flat_map(|peak_end| [(peak_end, peak), (peak_end + over, base)]));
    if at > end.duration {
        let consequence = format!("the {shape} is not simulated. Let it start earlier, or make its peak the rate");
        let late = end.describe_late(DiagnosticKind::UnsimulatedHarm, fields, "at", &consequence, errors);
        notes.push(late.concerning(SettingGroup::Traffic));
        return Some(RateCurve { rates, ..RateCurve::default() });
    }
    Some(RateCurve {
        rates,
        period: None,
        surge: Some((SimTime::ZERO + at, peak_end.map(|peak_end| SimTime::ZERO + peak_end + over))),
    })
}

fn read_peak_rate(fields: &Fields, base: f64, errors: &mut Errors) -> Option<f64> {
    let expected = format!("a rate such as 600/s or a multiple such as 3x, up to {}/s", Demand::RATE_MAX);
    read_with_parser(fields, "peak", &expected, |text| parse_peak_rate(text, base), errors)
}
