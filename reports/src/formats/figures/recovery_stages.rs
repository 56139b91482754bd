//! The waterfall chart of a recovery, with one bar for each stage, such as failure detection or pod readiness.

use crate::diagnosis::blast_radius::format_outage_duration;
use crate::diagnosis::{Diagnosis, Report, Stage, Verdict};
use crate::formats::chart::{BarStyle, Gantt, GanttBar, GanttRow, Mark, MarkKind};
use crate::results::sentence_format;
use crate::results::summary::{self, count_with_noun};
use sim_study::{Estimate, Objective, Unit};

/// The metrics that are charted even without an objective.
const DEFAULT_METRICS: [&str; 2] = ["workload.recovery", "workload.growth"];
/// The objective's target is drawn as a mark only if the target is at most this multiple of the recovery time. A larger
/// target would compress the bars, so it appears only as text.
const DRAWN_TARGET_RATIO_MAX: f64 = 5.0;
/// Stage durations are rounded to whole seconds if the total is at least this many seconds, and otherwise to tenths.
const WHOLE_SECONDS_THRESHOLD_S: f64 = 100.0;

/// Returns the waterfall chart for the recovery metric that matters most to the verdict; `None` if no such metric shows
/// a delay.
pub(crate) fn recovery_stage_chart(report: &Report) -> Option<Gantt> {
    let verdict = Verdict::evaluate(&report.plan.objectives, &report.findings);
    let by_importance = verdict.deciding().into_iter().chain(&verdict.objectives);
    let objectives =
        by_importance.map(|judgement| &judgement.objective).filter(|candidate| candidate.variant.is_none());
    let with_objective = objectives.map(|objective| (objective.measure.as_str(), Some(objective)));
    let candidates = with_objective.chain(DEFAULT_METRICS.map(|metric| (metric, None)));
    candidates.filter(|(metric, _)| is_pod_wait_metric(metric)).find_map(|(metric, objective)| {
        let estimate = report.judged_estimate(metric).filter(|candidate| candidate.unit == Unit::Seconds)?;
        let total_s = estimate.mean.filter(|mean| *mean >= 1.0)?;
        build_waterfall_chart(
            report,
            report.diagnosis(metric)?.as_ref(),
            (estimate, total_s),
            objective.filter(|candidate| candidate.is_upper()),
        )
    })
}

/// Returns whether a metric measures the time spent waiting for pods. Only such metrics can be split into sequential
/// stages. Other durations, such as request latency or the length of an update, cannot.
fn is_pod_wait_metric(metric: &str) -> bool {
    ["workload.", "pods.", "fargate."].iter().any(|prefix| metric.starts_with(prefix))
}

fn build_waterfall_chart(
    report: &Report,
    diagnosis: &Diagnosis,
    (estimate, total_s): (&Estimate, f64),
    objective: Option<&Objective>,
) -> Option<Gantt> {
    let stages = apportion_duration(&diagnosis.stages(), total_s);
    if stages.iter().all(|(stage, _)| *stage == Stage::Other) {
        return None;
    }
    let main = stage_of_main_cause(diagnosis, &stages);
    let mut rows = Vec::new();
    let mut from_s = 0.0;
    for (stage, seconds) in stages {
        let is_main = Some(stage) == main;
        let style = if is_main { BarStyle::MainStage } else { BarStyle::Stage };
        rows.push(GanttRow {
            name: stage.label().to_owned(),
            annotation: stage.description().to_owned(),
            duration_labels: vec![format_outage_duration(seconds, false)],
            is_bold: is_main,
            bars: vec![GanttBar { from_s, to_s: from_s + seconds, style, is_unfinished: false }],
        });
        from_s += seconds;
    }
    let is_unfinished = estimate.unfinished > 0;
    rows.push(GanttRow {
        name: "total".to_owned(),
        annotation: objective.map_or_else(String::new, |objective| format!("target {}", objective.text)),
        duration_labels: vec![format_outage_duration(total_s, is_unfinished)],
        is_bold: true,
        bars: vec![GanttBar { from_s: 0.0, to_s: total_s, style: BarStyle::Total, is_unfinished }],
    });
    let target =
        objective.filter(|objective| objective.threshold <= DRAWN_TARGET_RATIO_MAX * total_s).map(|objective| {
            let (at, label) = (objective.threshold.max(0.0), format!("target {}", objective.text));
            Mark { from_s: at, to_s: at, label, kind: MarkKind::Fault }
        });
    Some(Gantt {
        title: format!("{}, by stage", sentence_format::capitalized(&summary::metric_heading(&estimate.name))),
        subtitle: runs_subtitle(report, diagnosis, estimate),
        width: Gantt::IMAGE_FILE_WIDTH,
        end_s: target.as_ref().map_or(total_s, |target| total_s.max(target.to_s)),
        marks: Vec::from_iter(target),
        rows,
        legend: vec![(BarStyle::MainStage, "the stage that matters most")],
        arrow_legend_label: "ongoing when the run ends",
        notes: Vec::from_iter(main.and_then(|stage| describe_main_cause_in_stage(diagnosis, stage))),
    })
}

fn runs_subtitle(report: &Report, diagnosis: &Diagnosis, estimate: &Estimate) -> String {
    let variant = crate::diagnosis::variants::names(report).into_iter().next().filter(|_| !report.variants.is_empty());
    let variant_suffix = variant.map_or_else(String::new, |name| format!(" of \"{name}\""));
    let mut text = if estimate.n == 1 {
        format!("The only run{variant_suffix}.")
    } else {
        format!("Mean of {} runs{variant_suffix}.", estimate.n)
    };
    if diagnosis.runs < estimate.n {
        text += &format!(
            " The stages are those of the {} recorded in full.",
            count_with_noun(diagnosis.runs.into(), "run")
        );
    }
    if (1..estimate.n).contains(&estimate.unfinished) {
        text += &format!(" It was still ongoing at the end of {}.", count_with_noun(estimate.unfinished.into(), "run"));
    }
    text
}

/// Divides `total_s` among the stages in proportion to their `impacts`. The rounded parts add up to the rounded total.
fn apportion_duration(impacts: &[(Stage, f64)], total_s: f64) -> Vec<(Stage, f64)> {
    let ticks_per_second = if total_s >= WHOLE_SECONDS_THRESHOLD_S { 1.0 } else { 10.0 };
    let total_impact: f64 = impacts.iter().map(|(_, impact)| impact).sum();
    // Round the end time of each stage rather than its length, so that rounding errors do not accumulate.
    let (mut cumulative_impact, mut boundary, mut parts) = (0.0, 0.0, Vec::new());
    for (stage, impact) in impacts {
        cumulative_impact += impact;
        let next = (cumulative_impact / total_impact * total_s * ticks_per_second).round();
        if next > boundary {
            parts.push((*stage, (next - boundary) / ticks_per_second));
        }
        boundary = next;
    }
    parts
}

/// Returns the stage in which the highest-ranked cause adds the most time. Only the `shown` stages are considered.
fn stage_of_main_cause(diagnosis: &Diagnosis, shown: &[(Stage, f64)]) -> Option<Stage> {
    let causes = diagnosis.causes();
    let mut parts = causes.iter().flat_map(|cause| &cause.parts).filter(|part| part.impact > 0.0);
    parts.find(|part| shown.iter().any(|(stage, _)| *stage == part.stage)).map(|part| part.stage)
}

/// Describes the cause that adds the most time to a stage: `Toleration: pods stay on an unreachable node for 5m.`
fn describe_main_cause_in_stage(diagnosis: &Diagnosis, stage: Stage) -> Option<String> {
    let largest = diagnosis.parts.iter().find(|part| part.stage == stage)?;
    Some(format!("{}: {}.", sentence_format::capitalized(stage.label()), largest.text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounded_stages_add_up_to_the_total() {
        let impacts =
            [(Stage::Detection, 1.0), (Stage::TaintQueue, 1e-6), (Stage::Toleration, 1.0), (Stage::Readiness, 1.0)];
        let expected = [(Stage::Detection, 33.0), (Stage::Toleration, 34.0), (Stage::Readiness, 33.0)];
        assert_eq!(apportion_duration(&impacts, 100.4), expected);
    }
}
