//! The table of candidate sizes: its rows, their prices, and which of them are worth showing.

use crate::runs::trial::Trial;
use crate::studies::size::pricing::monthly_cost;
use crate::studies::size::rejection_reason::RejectionReason;
use crate::studies::size::run_analysis;
use crate::studies::size::search::{CandidateState, ComparisonResults, SearchState, SizeCandidate, SizeSearch};
use reports::{Cell, Row};
use sim_eks::quantity::counted;
use sim_study::{Unit, VerdictStatus};

/// Builds the table row of a candidate that was simulated. `rejection_reason` is the reason why the candidate is rejected, if it
/// is.
pub(in crate::studies::size) fn candidate_row(
    search: &SizeSearch,
    candidate: &SizeCandidate,
    trial: &Trial,
    rejection_reason: Option<&RejectionReason>,
) -> Row {
    let judged = search.judge(&candidate.model, Some(trial));
    let mut row = Row {
        name: candidate.name.clone(),
        settings: candidate.settings.clone(),
        ..judged.row(reports::diagnosed_row(&candidate.model, &trial.findings, &trial.diagnoses, &[]))
    };
    let down = run_analysis::services_down(trial, true).len() + run_analysis::services_down_with_pods(trial).len();
    row.cells
        .extend(search.rejects_avoidable_outages.then(|| Cell::figure(Unit::Count, down as f64, down.to_string())));
    // The judge has the verdict on a missed objective. The search has requirements of its own besides.
    let outcome = if trial.verdict == Some(VerdictStatus::Missed) { row.outcome } else { Some(VerdictStatus::Missed) };
    match rejection_reason {
        Some(reason) => Row { outcome, why: Some(reason.text.clone()), ..row },
        None if run_analysis::missed_objectives(trial).next().is_some() => Row { outcome, ..row },
        None => Row { why: judged.describe_reason(), ..row },
    }
}

/// Builds the table row of a candidate that was rejected without a run, because its nodes cannot hold the pods.
pub(in crate::studies::size) fn row_for_failed_capacity_check(
    search: &SizeSearch,
    candidate: &SizeCandidate,
    rejection_reason: &RejectionReason,
) -> Row {
    let columns = candidate.model.objectives.len() + 1 + usize::from(search.rejects_avoidable_outages);
    Row {
        name: candidate.name.clone(),
        settings: candidate.settings.clone(),
        outcome: Some(VerdictStatus::Missed),
        cells: vec![Cell::words(""); columns],
        why: Some(rejection_reason.text.clone()),
        ..Row::default()
    }
}

/// Gives a row the price by which its size was sorted. Traffic between zones makes that of each run differ a little.
pub(super) fn with_price(mut row: Row, state: &CandidateState<'_>) -> Row {
    if let (Some(cell), Some(usd)) = (row.cells.get_mut(state.candidate.model.objectives.len()), state.monthly_cost_usd)
        && cell.value.is_some()
    {
        *cell = Cell { measure: cell.measure.take(), ..Cell::usd(usd) };
    }
    row
}

/// Returns the price of the cluster as it is. That of the same size among the candidates counts, if there is one.
pub(super) fn current_cost(searcher: &SearchState<'_>, comparisons: &ComparisonResults<'_>) -> Option<f64> {
    let current = comparisons.current_cluster.as_ref()?;
    let is_same =
        |it: &&CandidateState<'_>| it.candidate.changes.display_lines.is_empty() && !searcher.search.has_growth;
    let same = searcher.candidate_states.iter().find(is_same);
    same.and_then(|it| it.monthly_cost_usd).or(monthly_cost(&current.findings))
}

pub(super) fn table_rows(searcher: &SearchState<'_>, comparisons: &ComparisonResults<'_>) -> Vec<Row> {
    let (search, entries) = (searcher.search, &searcher.candidate_states);
    let of_entry = |(at, entry): (usize, &CandidateState<'_>)| {
        let is_chosen = searcher.chosen.as_ref().is_some_and(|(chosen, _)| *chosen == at);
        let largest = searcher.families.get(&entry.candidate.family_id).and_then(|family| family.largest.as_ref());
        let as_largest = largest.filter(|(largest, _)| *largest == at);
        let row = entry.row.clone().or_else(|| Some(candidate_row(search, entry.candidate, &as_largest?.1, None)))?;
        let is_minor = !is_chosen && !is_last_before_result_changes(entries, at);
        Some(Row { is_chosen, is_minor, ..with_price(row, entry) })
    };
    let mut rows: Vec<Row> = entries.iter().enumerate().filter_map(of_entry).collect();
    let tested = comparisons.fargate.iter().filter(|fargate| !fargate.has_untested_objectives);
    rows.extend(tested.map(|fargate| {
        candidate_row(search, fargate.candidate, &fargate.trial, fargate.rejection_beyond_objectives().as_ref())
    }));
    rows
}

/// Returns whether the candidate at index `at` is worth showing in the table. It is if the next larger candidate with
/// the same instance type and settings has a different verdict or rejection reason, or was not run.
///
/// If several candidates have the same node count and the same rejection reason, only the first is shown.
fn is_last_before_result_changes(entries: &[CandidateState<'_>], at: usize) -> bool {
    let current = &entries[at];
    let is_same_family = |other: &&CandidateState<'_>| other.candidate.family_id == current.candidate.family_id;
    let is_duplicate = |other: &CandidateState<'_>| {
        current.rejection_reason.is_some()
            && other.rejection_reason == current.rejection_reason
            && other.candidate.nodes == current.candidate.nodes
    };
    let outcome_and_reason =
        |entry: &CandidateState<'_>| (entry.outcome(), entry.rejection_reason.as_ref().map(|reason| reason.key));
    let next = entries[at + 1..].iter().filter(is_same_family).find(|other| !is_duplicate(other));
    !entries[..at].iter().filter(is_same_family).any(is_duplicate)
        && next.is_none_or(|next| outcome_and_reason(next) != outcome_and_reason(current))
}

pub(super) fn candidate_counts_note(entries: &[CandidateState<'_>]) -> String {
    let run = entries.iter().filter(|entry| entry.runs > 0).count();
    let rejected = entries.iter().filter(|entry| entry.monthly_cost_usd.is_none()).count();
    format!(
        "Of {}, {rejected} failed the capacity check and {run} ran. The HTML report lists them. More expensive \
         candidates get fewer replications, so they may be inconclusive.",
        counted(entries.len(), "candidate")
    )
}
