//! What the answer of a run says about its variants.

use crate::answer::alternatives::{COMPARED_METRICS_MAX, name_missed_target};
use crate::answer::headline::focus::Focus;
use crate::answer::headline::limits::describe_first_over_limit;
use crate::diagnosis::Report;
use crate::results::comparison::{Comparison, VARIANT_NOUN};
use crate::results::short_answer::{Place, ShortAnswer, Table, Topic};
use crate::results::{StudyResult, VerdictStatus};
use sim_eks::record::SERVICES_OVER_LIMIT;

/// The most variants whose miss an answer explains.
const EXPLAINED_MAX: usize = 2;

/// Compares the base plan with its variants, also on the metrics that the scenario is about.
pub(super) fn compare(report: &Report, focus: &Focus<'_>) -> (Comparison, Table) {
    let order = Vec::from_iter(0..report.variants.len());
    let mut metrics = focus.comparison_metrics(report);
    metrics.retain(|it| !["cost.month.total", SERVICES_OVER_LIMIT].contains(it));
    metrics.truncate(COMPARED_METRICS_MAX);
    let choices = StudyResult { heading: VARIANT_NOUN.to_owned(), ..report.choices(&order) };
    report.side_by_side(&order, &choices, None, &metrics)
}

/// If the base scenario misses, adds the variants that do not. Otherwise says why those that miss do.
pub(super) fn add_remarks(answer: &mut ShortAnswer, report: &Report, comparison: &Comparison) {
    let Some((base, others)) = comparison.table.rows.split_first() else { return };
    let is_base_missed = base.outcome == Some(VerdictStatus::Missed);
    let (mut passing, mut explained) = (Vec::new(), Vec::new());
    for (index, row) in others.iter().enumerate() {
        let phrase = report.variant_phrase(&row.name);
        if row.outcome == Some(VerdictStatus::Met) {
            passing.push(phrase);
        } else if row.outcome == Some(VerdictStatus::Missed) && !explained.contains(&&row.why) {
            let outage = report.variant_blast_radii.get(index).and_then(describe_first_over_limit);
            let text = match (outage, &row.why) {
                (Some(outage), Some(why)) => format!("{phrase}, {outage}: {why}"),
                (None, Some(why)) => format!("{phrase}, {} is missed: {why}", name_missed_target(row)),
                (Some(outage), None) => format!("{phrase}, {outage}"),
                (None, None) => continue,
            };
            answer.add(Topic::Also, Place::answer_if(!is_base_missed && explained.len() < EXPLAINED_MAX), text);
            explained.push(&row.why);
        }
    }
    if is_base_missed && !passing.is_empty() {
        let text = format!("as the table shows, every target is met {}", passing.join(", or "));
        answer.add(Topic::Question, Place::Answer, text);
        // It is no longer true that nothing helps.
        if answer.actions.is_empty() {
            answer.remarks.iter_mut().filter(|it| it.topic == Topic::Left).for_each(|it| it.place = Place::Details);
        }
    } else if answer.verdict == Some(VerdictStatus::Met) && !explained.is_empty() {
        let mut text = "Avoid the rows that are missed".to_owned();
        if !super::unjudged_outages::passes_without_downtime_limit(report) {
            text = format!("Nothing is needed {}. {text}", report.variant_phrase(&report.plan.base));
        }
        answer.add(Topic::Fix, Place::Answer, text);
    }
}
