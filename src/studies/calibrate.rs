//! How far a model is off a measured result, and which of its uncertain parameters would explain that.

use super::cell::Count;
use crate::trial::{Among, ask};
use crate::{Runs, Study};
use reports::{Answer, Cell, Column, Row, Sentence, show_value};
use serde_json::json;
use sim_eks::Plan;
use sim_eks::quantity::counted;
use sim_study::{Estimate, Findings, Judged, StudyError};
use std::sync::Arc;

/// A measured result, and what could explain it.
#[derive(Clone, Debug, PartialEq)]
pub struct Calibration {
    /// The plan of what was measured. Its one objective has the measured value as its threshold.
    pub plan: Arc<Plan>,
    /// What could explain it.
    pub groups: Vec<Group>,
}

/// Parameters about one thing, which are tried together first.
#[derive(Clone, Debug, PartialEq)]
pub struct Group {
    /// The plan with all of them much smaller, and with all of them much larger.
    pub ends: Vec<Arc<Plan>>,
    /// Each of them.
    pub knobs: Vec<Knob>,
}

/// A parameter, tried with other values.
#[derive(Clone, Debug, PartialEq)]
pub struct Knob {
    /// Its path.
    pub path: String,
    /// Whether its default is inferred or measured elsewhere, and not the documented one of a component.
    pub is_unsure: bool,
    /// Where its default comes from.
    pub source: String,
    /// By which factor it differs, and the plan with that, from the smallest factor on; 1 is not among them.
    pub tries: Vec<(f64, Arc<Plan>)>,
}

/// Runs that show whether a parameter matters at all, and runs that show how much.
const FIRST_RUNS: u32 = 3;
const RUNS: u32 = 6;
/// Parameters that are named.
const TOLD: usize = 6;

/// Compares a measured result with the model's.
///
/// # Errors
/// As [`crate::study`].
pub fn calibrate(asked: &Calibration, study: &Study<'_>) -> Result<Answer, StudyError> {
    let (count, plan) = (Count::default(), &asked.plan);
    let Some(objective) = plan.objectives.first() else { return Ok(Answer::default()) };
    let (measure, wanted) = (objective.measure.as_str(), objective.threshold);
    let run = |plan: &Arc<Plan>, runs: u32| {
        let exactly = Study { runs: Runs::Exactly(runs), ..*study };
        count.during(&exactly, |study| ask(plan, study, Among::ALONE)).map(|trial| trial.findings)
    };
    let runs = if let Runs::Exactly(runs) = study.runs { runs } else { Runs::FIRST };
    let base = run(plan, runs)?;
    let found = estimate(&base, measure);
    let agrees = found.is_some_and(|found| {
        let (mean, half) = (found.mean.unwrap_or(f64::NAN), found.half_width.unwrap_or(0.0));
        (mean - wanted).abs() <= half
    });
    let of_base = mean_of_first(&base, measure, FIRST_RUNS);
    // Whether one of some plans goes towards what was measured.
    let matters = |plans: &mut dyn Iterator<Item = &Arc<Plan>>| -> Result<bool, StudyError> {
        for plan in plans {
            let value = mean_of_first(&run(plan, FIRST_RUNS)?, measure, FIRST_RUNS);
            if value.zip(of_base).is_some_and(|(value, base)| is_towards(base, value, wanted)) {
                return Ok(true);
            }
        }
        Ok(false)
    };
    let mut explained = Vec::new();
    for group in asked.groups.iter().filter(|_| !agrees) {
        if !matters(&mut group.ends.iter())? {
            continue;
        }
        for knob in &group.knobs {
            let ends = [knob.tries.first(), knob.tries.last()].into_iter().flatten().map(|(_, plan)| plan);
            if !matters(&mut ends.into_iter())? {
                continue;
            }
            let mut points = vec![(1.0, mean_of_first(&base, measure, RUNS))];
            for (factor, plan) in &knob.tries {
                points.push((*factor, mean_of_first(&run(plan, RUNS)?, measure, RUNS)));
            }
            points.sort_by(|(a, _), (b, _)| a.total_cmp(b));
            explained.extend(factor_for(&points, wanted).map(|factor| (factor, knob)));
        }
    }
    // A documented default may have been changed in the cluster of the drill: it is named where nothing unsure explains.
    if explained.iter().any(|(_, knob)| knob.is_unsure) {
        explained.retain(|(_, knob)| knob.is_unsure);
    }
    // What has to change least is the likeliest explanation.
    let size = |factor: f64| if factor < 1.0 { 1.0 / factor } else { factor };
    explained.sort_by(|(a, _), (b, _)| size(*a).total_cmp(&size(*b)));
    Ok(answer(plan, found, (wanted, agrees), &explained, study.seed))
}

fn estimate<'f>(findings: &'f Findings, measure: &str) -> Option<&'f Estimate> {
    findings.total.iter().find(|estimate| estimate.name == measure)
}

/// The mean of a measure over the first runs, which every plan has with the same draws.
fn mean_of_first(findings: &Findings, measure: &str, runs: u32) -> Option<f64> {
    let column = findings.total.iter().position(|estimate| estimate.name == measure)?;
    let values: Vec<f64> = findings.runs.iter().take(runs as usize).filter_map(|run| run.values[column]).collect();
    (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
}

/// Whether a value goes at least a twentieth of the way from the model's to the measured one.
fn is_towards(base: f64, value: f64, wanted: f64) -> bool {
    (value - base) / (wanted - base) >= 0.05
}

/// The factor, nearest to 1, at which a line through some points takes the wanted value.
fn factor_for(points: &[(f64, Option<f64>)], wanted: f64) -> Option<f64> {
    let known: Vec<(f64, f64)> = points.iter().filter_map(|(factor, value)| Some((*factor, (*value)?))).collect();
    let crossing = |pair: &[(f64, f64)]| {
        let [(a, low), (b, high)] = pair else { return None };
        let share = (wanted - low) / (high - low);
        (0.0..=1.0).contains(&share).then(|| a + share * (b - a))
    };
    let found = known.windows(2).filter_map(crossing);
    found.min_by(|a, b| libm::log(*a).abs().total_cmp(&libm::log(*b).abs()))
}

fn answer(
    plan: &Plan,
    found: Option<&Estimate>,
    (wanted, agrees): (f64, bool),
    explained: &[(f64, &Knob)],
    seed: u64,
) -> Answer {
    let measured = found.map_or_else(|| wanted.to_string(), |found| show_value(found.unit, wanted));
    let model = found.map_or_else(|| "no value".to_owned(), reports::show_estimate);
    let heading = reports::columns(&plan.objectives, &[]).into_iter().next().map(|column| column.heading);
    let heading = heading.unwrap_or_default();
    let (outcome, verdict) = match (agrees, explained) {
        (true, _) => (Some(Judged::Met), "they agree".to_owned()),
        (_, []) => {
            (None, "no single parameter explains the difference within a quarter to four times its value".to_owned())
        }
        (_, [(_, knob), ..]) => {
            let kind = if knob.is_unsure { "uncertain parameter" } else { "setting of the cluster" };
            let alone = if explained.len() > 1 { ", each alone" } else { "" };
            (None, format!("{} would explain the difference{alone}", counted(explained.len(), kind)))
        }
    };
    let row = |(factor, knob): &(f64, &Knob)| {
        let text = plan.parameters.get(&knob.path).unwrap_or_default();
        let value = scaled(&text, *factor).unwrap_or(text);
        Row {
            name: format!("--set '{}={value}'", knob.path),
            settings: vec![(knob.path.clone(), value)],
            cells: vec![Cell::figure(*factor, format!("× {factor:.2}"))],
            why: Some(knob.source.clone()),
            is_chosen: false,
        }
    };
    Answer {
        study: "calibrate".to_owned(),
        title: plan.title.clone(),
        seed,
        sentences: vec![Sentence::answer(outcome, format!("{heading}: measured {measured}, simulated {model}; {verdict}"))],
        columns: vec![Column::new("factor", "of its default")],
        rows: explained.iter().take(TOLD).map(row).collect(),
        notes: vec!["values between those that were run are interpolated; nothing was changed: run the scenario with one of them to see".to_owned()],
        named: [("measured".to_owned(), json!(wanted)), ("simulated".to_owned(), json!(found.and_then(|of| of.mean)))].into(),
        ..Answer::default()
    }
}

/// A parameter's value with all its times, or its one number, multiplied: a duration, a law of durations, a count.
pub fn scaled(text: &str, factor: f64) -> Option<String> {
    if let Ok(number) = text.parse::<f64>() {
        // 0 is no size: it stands for what is not set.
        if number == 0.0 {
            return None;
        }
        let value = number * factor;
        let is_whole = !text.contains('.') && number.fract() == 0.0;
        return Some(if is_whole { format!("{:.0}", value.round().max(1.0)) } else { format!("{value:.4}") });
    }
    const UNITS: [&str; 8] = ["ms", "us", "ns", "min", "s", "m", "h", "d"];
    let (mut rest, mut written, mut is_scaled) = (text, String::new(), false);
    while let Some(at) = rest.find(|c: char| c.is_ascii_digit()) {
        written.push_str(&rest[..at]);
        let number = &rest[at..];
        let end = number.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(number.len());
        let (digits, after) = number.split_at(end);
        let is_word = written.ends_with(|c: char| c.is_alphabetic() || c == '_');
        let unit = UNITS
            .iter()
            .find(|unit| after.strip_prefix(**unit).is_some_and(|next| !next.starts_with(|c: char| c.is_alphabetic())));
        match (digits.parse::<f64>(), unit) {
            (Ok(value), Some(unit)) if !is_word => {
                let value = format!("{:.6}", value * factor);
                written.push_str(value.trim_end_matches('0').trim_end_matches('.'));
                written.push_str(unit);
                (rest, is_scaled) = (&after[unit.len()..], true);
            }
            _ => {
                written.push_str(digits);
                rest = after;
            }
        }
    }
    written.push_str(rest);
    is_scaled.then_some(written)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_multiplied_wherever_they_stand() {
        for (text, wanted) in [
            ("50s", Some("100s")),
            ("lognormal(median 0.55ms, p95 0.85ms)", Some("lognormal(median 1.1ms, p95 1.7ms)")),
            ("mixture(0.9: 2s, 0.1: uniform(1m, 3m))", Some("mixture(0.9: 4s, 0.1: uniform(2m, 6m))")),
            ("12", Some("24")),
            ("0.25", Some("0.5000")),
            ("0", None),
            ("true", None),
            ("spread over zones", None),
        ] {
            assert_eq!(scaled(text, 2.0).as_deref(), wanted, "{text}");
        }
    }

    #[test]
    fn the_factor_nearest_to_one_is_taken() {
        let points = [(0.5, Some(20.0)), (1.0, Some(10.0)), (2.0, Some(30.0))];
        let found = factor_for(&points, 15.0).expect("it lies between");
        assert!((found - 1.25).abs() < 1e-9 || (found - 0.75).abs() < 1e-9, "{found}");
        assert_eq!(factor_for(&points, 50.0), None);
        assert_eq!(factor_for(&[(1.0, None), (2.0, Some(1.0))], 1.0), None);
    }
}
