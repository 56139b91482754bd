//! What would help a cluster: one change at a time, ranked by what it saves for each dollar.

use crate::{Document, Runs, Study, study};
use reports::{Answer, Judged, VariantFindings, choices, judge_all};
use sim_eks::plan::Variant;
use sim_eks::{Plan, Run};
use sim_study::{Better, StudyError, Subject};
use std::sync::Arc;

/// What helps, the best first, and the names of what does not.
pub fn advice(document: &Document) -> Answer {
    let order = ranking(document);
    let others = (0..document.variants.len()).filter(|at| !order.contains(at)).map(|at| &document.variants[at].name);
    let others = others.map(String::as_str).collect::<Vec<_>>().join("; ");
    let mut answer = Answer { study: "advise".to_owned(), ..choices(document, &order) };
    match (order.is_empty(), others.is_empty()) {
        (_, true) => {}
        (true, _) => answer.notes.insert(0, format!("nothing here helps; tried: {others}")),
        (false, _) => answer.notes.insert(0, format!("no surely better result: {others}")),
    }
    answer
}

/// The variants that surely improve an objective: those that meet the most objectives first, of equal ones the best bargain.
fn ranking(document: &Document) -> Vec<usize> {
    let columns = document.findings.total.iter();
    let bounded = |name: &str| document.plan.objectives.iter().any(|objective| objective.measure == name);
    let places: Vec<(usize, Better)> =
        columns.enumerate().filter(|(_, of)| bounded(&of.name)).map(|(at, of)| (at, of.better)).collect();
    let month = document.findings.total.iter().position(|of| of.name == "cost.month.total");
    let saved = |variant: &VariantFindings| -> f64 {
        let shares = places.iter().filter_map(|(at, better)| {
            let (difference, base) = (&variant.differences[*at], document.findings.total[*at].mean?);
            let (mean, half) = (difference.mean?, difference.half_width.unwrap_or(0.0));
            let gain = if *better == Better::Down { -mean } else { mean };
            (gain > half).then(|| gain / base.abs().max(1e-9))
        });
        shares.sum()
    };
    let dollars = |variant: &VariantFindings| month.and_then(|at| variant.differences[at].mean).unwrap_or(0.0).max(1.0);
    let met = |variant: &VariantFindings| {
        let judged = judge_all(&document.plan.objectives, &variant.findings);
        judged.iter().filter(|judgement| judgement.outcome == Judged::Met).count()
    };
    let worth = |(at, variant)| (at, met(variant), saved(variant) / dollars(variant));
    let mut ranked: Vec<(usize, usize, f64)> = document.variants.iter().enumerate().map(worth).collect();
    ranked.retain(|(_, _, worth)| *worth > 0.0);
    ranked.sort_by(|(_, met, worth), (_, others, other)| others.cmp(met).then(other.total_cmp(worth)));
    ranked.into_iter().map(|(at, _, _)| at).collect()
}

/// Runs of each change that may end up as the advice below a missed objective.
const QUICK_RUNS: u32 = 6;
/// Events that such advice may take, in all runs together: a second or two.
const QUICK_EVENTS: u64 = 10_000_000;

/// The best of some changes to a plan that misses its objectives, in a sentence; `None` if none of them helps, or it would take
/// more than a second or two to know.
///
/// # Errors
/// As [`study`].
pub fn quick_advice(
    plan: &Plan,
    tried: Vec<(String, Plan)>,
    settings: &Study<'_>,
) -> Result<Option<String>, StudyError> {
    let mut plan = plan.clone();
    plan.variants = tried.into_iter().map(|(name, plan)| Variant { name, plan }).collect();
    let runs = (plan.variants.len() as u64 + 1) * u64::from(QUICK_RUNS);
    if plan.variants.is_empty() || events(&plan, settings.seed)?.saturating_mul(runs) > QUICK_EVENTS {
        return Ok(None);
    }
    let document = study(plan, &Study { runs: Runs::Exactly(QUICK_RUNS), finished: None, ..*settings })?;
    let best = ranking(&document).first().map(|best| &document.variants[*best].name);
    let row = choices(&document, &ranking(&document)).rows.into_iter().nth(1);
    let headings = reports::columns(&document.plan.objectives, &[]);
    let told = best.zip(row).map(|(name, row)| {
        let cells = headings.iter().zip(&row.cells).map(|(column, cell)| format!("{} {}", column.heading, cell.text));
        format!("{name}: {}", cells.collect::<Vec<_>>().join(", "))
    });
    Ok(told)
}

/// Events of one run.
fn events(plan: &Plan, seed: u64) -> Result<u64, StudyError> {
    let plan = Arc::new(plan.clone());
    let mut run = Run::start(&plan, seed, 0);
    run.run_until(plan.end()).map_err(|stuck| StudyError::Stuck { replication: 0, stuck })?;
    Ok(run.costs().events)
}
