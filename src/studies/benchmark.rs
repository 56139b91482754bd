//! Architectures side by side over a fixed suite of questions.

use super::cell::Count;
use crate::Study;
use crate::trial::{Among, Trial, ask};
use reports::{Answer, Cell, Column, Row, Sentence};
use serde_json::json;
use sim_eks::Plan;
use sim_study::{Judged, StudyError};
use std::sync::Arc;

/// Architectures, and the questions that each has to answer.
#[derive(Clone, Debug, PartialEq)]
pub struct Benchmark {
    /// The version of the suite.
    pub suite: u32,
    /// The architectures by their names.
    pub columns: Vec<String>,
    /// The questions.
    pub questions: Vec<Question>,
    /// What a month of each architecture costs, US dollars.
    pub usd_a_month: Vec<f64>,
}

/// One question of the suite.
#[derive(Clone, Debug, PartialEq)]
pub struct Question {
    /// What it is called: `a zone is lost`.
    pub title: String,
    /// Its plan for each architecture.
    pub plans: Vec<Arc<Plan>>,
    /// What could mend a miss there: names with the plans that they make.
    pub remedies: Vec<Vec<(String, Arc<Plan>)>>,
}

/// Most runs for a cell whose verdict is close.
pub const RUNS_MAX: u32 = 36;
/// Runs that tell whether a change mends a miss.
const RUNS_OF_A_REMEDY: u32 = 6;
/// Architectures beside which intervals have no room.
const FEW: usize = 3;

/// Asks each architecture every question.
///
/// # Errors
/// As [`crate::study`].
pub fn benchmark(asked: &Benchmark, study: &Study<'_>) -> Result<Answer, StudyError> {
    let (count, mut rows) = (Count::default(), Vec::new());
    let mut met = vec![0_u32; asked.columns.len()];
    for question in &asked.questions {
        let (mut cells, mut told) = (Vec::new(), Vec::new());
        for (at, plan) in question.plans.iter().enumerate() {
            let trial = count.during(study, |study| ask(plan, study, Among::ALONE))?;
            met[at] += u32::from(trial.outcome == Some(Judged::Met));
            if trial.outcome == Some(Judged::Missed) {
                let row = reports::row(plan, &trial.findings, &trial.records, &[]);
                let remedy = count.during(study, |study| remedy(&question.remedies[at], study))?;
                let remedy = remedy.map(|name| format!("; {name} mends it")).unwrap_or_default();
                let why = format!("{}{remedy}", row.why.as_deref().unwrap_or("missed"));
                match told.iter_mut().find(|(_, other): &&mut (String, String)| *other == why) {
                    Some((names, _)) => names.push_str(&format!(", {}", asked.columns[at])),
                    None => told.push((asked.columns[at].clone(), why)),
                }
            }
            cells.push(cell(plan, &trial, asked.columns.len() <= FEW));
        }
        let told: Vec<String> = told.into_iter().map(|(names, why)| format!("{names}: {why}")).collect();
        let why = (!told.is_empty()).then(|| told.join("; "));
        rows.push(Row { name: question.title.clone(), cells, why, ..Row::default() });
    }
    let price = |usd: &f64| Cell::figure(*usd, format!("{usd:.0} USD"));
    rows.push(Row {
        name: "a month".to_owned(),
        cells: asked.usd_a_month.iter().map(price).collect(),
        ..Row::default()
    });
    let all = asked.questions.len();
    let told = asked.columns.iter().zip(&met).map(|(name, met)| format!("{name} {met} of {all}"));
    Ok(Answer {
        study: "benchmark".to_owned(),
        title: "when …".to_owned(),
        seed: study.seed,
        sentences: vec![Sentence::answer(None, format!("questions met: {}", told.collect::<Vec<_>>().join(", ")))],
        columns: asked.columns.iter().map(|name| Column::new(name, name)).collect(),
        rows,
        notes: vec![format!(
            "suite {} ({all} questions), 95 % intervals, {}, seed {}; each verdict is wrong in 5 of 100 close calls",
            asked.suite,
            concat!("ekssim ", env!("CARGO_PKG_VERSION")),
            study.seed
        )],
        named: [("suite".to_owned(), json!(asked.suite))].into(),
        ..Answer::default()
    })
}

/// The verdict as a mark, and the figure of the first objective that decides it.
fn cell(plan: &Plan, trial: &Trial, has_interval: bool) -> Cell {
    let row = reports::row(plan, &trial.findings, &trial.records, &[]);
    let objectives = plan.objectives.len();
    let decisive = row.cells.iter().take(objectives).find(|cell| cell.outcome == trial.outcome);
    let figure = decisive.cloned().unwrap_or_default();
    let mark = match trial.outcome {
        Some(Judged::Met) => "✓",
        Some(Judged::Missed) => "✗",
        _ => "?",
    };
    let text = if has_interval { &figure.text } else { figure.text.split(" ±").next().unwrap_or_default() };
    Cell { text: format!("{mark} {text}"), outcome: trial.outcome, ..figure }
}

/// The first of some changes with which a plan surely meets its objectives, by its name.
///
/// # Errors
/// As [`crate::study`].
pub(super) fn remedy(tried: &[(String, Arc<Plan>)], study: &Study<'_>) -> Result<Option<String>, StudyError> {
    for (name, plan) in tried {
        let quick = Study { runs: crate::Runs::Exactly(RUNS_OF_A_REMEDY), ..*study };
        if ask(plan, &quick, Among::ALONE)?.outcome == Some(Judged::Met) {
            return Ok(Some(name.clone()));
        }
    }
    Ok(None)
}
