//! The sensitivity section of the HTML report. It shows tornado charts, and the results with each assumed value set to
//! the low and the high end of its plausible range.

use crate::diagnosis::sensitivity::{Conclusion, Sensitivity, TestedAssumption, TestedEnd};
use crate::formats::chart::render_inline_svg;
use crate::results::text::harmless;
use serde::Serialize;
use sim_study::VerdictStatus;

#[derive(Serialize)]
pub struct SensitivitySection {
    /// Whether every assumption was tested.
    is_full: bool,
    zone: String,
    charts: Vec<String>,
    /// The heading of each objective, with the objective's value in the original run.
    objectives: Vec<(String, String)>,
    assumptions: Vec<AssumptionRow>,
}

#[derive(Serialize)]
struct AssumptionRow {
    key: String,
    title: String,
    assumed: String,
    conclusion: &'static str,
    /// Whether the assumption changes, or may change, the verdict.
    is_deciding: bool,
    lookup_instructions: String,
    source: String,
    ends: Vec<RangeEndResult>,
}

#[derive(Serialize)]
struct RangeEndResult {
    value: String,
    runs: u32,
    /// The formatted value and the verdict of each objective.
    results: Vec<(String, &'static str)>,
}

pub fn sensitivity_section(sensitivity: &Sensitivity) -> SensitivitySection {
    let objectives = sensitivity.objectives.iter();
    let mut assumptions = sensitivity.assumptions_by_importance();
    assumptions.retain(|assumption| sensitivity.is_full || assumption.is_relevant);
    SensitivitySection {
        is_full: sensitivity.is_full,
        zone: harmless(sensitivity.zone.as_deref().unwrap_or_default()),
        charts: sensitivity.tornado_charts().iter().map(render_inline_svg).collect(),
        objectives: objectives
            .map(|reference| {
                (
                    harmless(&format!("{} {}", reference.heading(), reference.objective.text)),
                    reference.format_effect(&reference.result),
                )
            })
            .collect(),
        assumptions: assumptions.into_iter().map(|tested| assumption_row(sensitivity, tested)).collect(),
    }
}

fn assumption_row(sensitivity: &Sensitivity, tested: &TestedAssumption) -> AssumptionRow {
    let conclusion = sensitivity.conclusion(tested);
    AssumptionRow {
        key: harmless(&tested.key),
        title: harmless(&tested.title),
        assumed: harmless(&tested.assumed),
        conclusion: conclusion.words(),
        is_deciding: conclusion <= Conclusion::MayDecide,
        lookup_instructions: harmless(&tested.look_up),
        source: harmless(&tested.source),
        ends: tested.ends.iter().map(|tested| range_end_result(sensitivity, tested)).collect(),
    }
}

fn range_end_result(sensitivity: &Sensitivity, tested: &TestedEnd) -> RangeEndResult {
    let mark = |outcome| match outcome {
        VerdictStatus::Met => "✓",
        VerdictStatus::Missed => "✗",
        VerdictStatus::Open | VerdictStatus::Unknown => "?",
    };
    let figures = sensitivity.objectives.iter().enumerate().map(|(index, reference)| match tested.effects.get(index) {
        Some(effect) => {
            (format!("{} {}", mark(effect.outcome), reference.format_effect(effect)), effect.outcome.word())
        }
        None => (String::new(), ""),
    });
    RangeEndResult { value: harmless(&tested.value), runs: tested.runs, results: figures.collect() }
}
