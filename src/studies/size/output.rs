//! The output of `ekssim size`: the chosen cluster size, its nodes, the resource that smaller sizes lack, and the lines
//! to change in the user's files.
//!
//! This file puts the result together. `chosen_size` gives its headline, `explanation` the statements below that, and
//! `table` its rows.

mod chosen_size;
mod explanation;
mod table;

pub(super) use table::{candidate_row, row_for_failed_capacity_check};

use super::fargate_result::FargateResult;
use super::kept_nodes::KeptNodes;
use super::peak_load::PeakLoad;
use super::running_nodes::RunningNodes;
use super::search::{CandidateState, ComparisonResults, FargateOption, Question, ReplicaAdvice, SearchState};
use crate::studies::shared::arithmetic::Arithmetic;
use crate::studies::shared::limits::exceeded_quotas_after_change;
use crate::studies::shared::missing_requests::SET_REQUESTS;
use chosen_size::ChosenSize;
use explanation::{explain_no_sufficient_size, inconclusive_candidates};
use reports::answer::judged::STATE_REPLICAS;
use reports::answer::{Answer, Entry};
use reports::diagnosis::Cause;
use reports::diagnosis::judge::{Evidence, Judged, Miss, judge};
use reports::results::short_answer::{NextStep, Place, Topic};
use reports::results::study_result::label::Label;
use reports::{Cell, Column, Detail, Row, StudyResult};
use serde_json::{Value, json};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_study::VerdictStatus;
use std::collections::BTreeMap;
use table::{candidate_counts_note, current_cost, table_rows, with_price};

/// The name and cost of a chosen size.
pub(super) struct ChosenSizeSummary {
    pub name: String,
    /// The node count of the whole cluster before the fault.
    pub nodes_before: u32,
    monthly_cost_usd: Option<f64>,
}

impl ChosenSizeSummary {
    pub fn cost_text(&self) -> String {
        format_usd(self.monthly_cost_usd)
    }

    pub fn cost_in_whole_cents(&self) -> Option<f64> {
        self.monthly_cost_usd.map(|usd| (usd * 100.0).round() / 100.0)
    }
}

pub(super) fn summarize_chosen_size(searcher: &SearchState<'_>) -> Option<ChosenSizeSummary> {
    searcher.chosen.as_ref().map(|(at, trial)| ChosenSize::new(searcher, *at, trial).summary())
}

pub(super) fn build_result(
    searcher: &SearchState<'_>,
    comparisons: &ComparisonResults<'_>,
    peak: Option<&PeakLoad>,
    empty: StudyResult,
) -> StudyResult {
    let (search, entries) = (searcher.search, &searcher.candidate_states);
    let chosen = searcher.chosen.as_ref().map(|(at, trial)| ChosenSize::new(searcher, *at, trial));
    let (verdict, mut conclusion, entries_of_size) = match &chosen {
        Some(it) => (it.state.outcome(), it.headline(comparisons.request_range.as_ref()), it.entries(comparisons)),
        None => explain_no_sufficient_size(searcher),
    };
    if let Some((at, gain)) = &searcher.advantage {
        conclusion += &format!(
            ", apart from {}, which saves little and is worse for users ({gain})",
            entries[*at].candidate.name
        );
    }
    let (best_fargate, other_fargate): (Vec<_>, Vec<_>) = comparisons.fargate.iter().partition(|it| it.is_best());
    best_fargate.iter().for_each(|fargate| conclusion += &format!(", while {}", fargate.headline_suffix()));
    let usd = chosen.as_ref().and_then(|it| it.state.monthly_cost_usd).filter(|_| searcher.are_objectives_met());
    let replicas = comparisons.replicas.as_ref().and_then(|advice| describe_replicas(advice, usd));
    let today = search.current_model.as_ref().zip(chosen.as_ref());
    let quotas =
        today.map_or_else(Vec::new, |(today, it)| exceeded_quotas_after_change(today, &it.state.candidate.model));
    let chosen_model = chosen.as_ref().map(|it| &it.state.candidate.model);
    let is_in_doubt = |rule: &KeptNodes| chosen_model.is_some_and(|it| rule.leaves_doubt_about(it));
    let is_kept = |rule: &&KeptNodes| {
        !is_in_doubt(rule) && (!search.has_explicit_node_counts || chosen_model.is_none_or(|it| rule.is_kept_by(it)))
    };
    let (kept_rules, broken_rules): (Vec<&KeptNodes>, Vec<&KeptNodes>) = search.kept_nodes.iter().partition(is_kept);
    let lacks_nodes_for_hpa = search.kept_nodes.iter().any(is_in_doubt);
    if lacks_nodes_for_hpa {
        conclusion += ", but an HPA can ask for more pods than that holds";
    }
    let mut doubts = search.doubts.clone();
    doubts.extend(quotas.into_iter().take(1).map(|quota| quota.text));
    doubts.extend(broken_rules.into_iter().map(|rule| rule.reason.clone()));
    let range = comparisons.request_range.as_ref().zip(chosen.as_ref());
    let may_need_more = range.is_some_and(|(range, chosen)| range.may_exceed(&chosen.summary()));
    if let Some(miss) = &searcher.miss_of_survivors {
        conclusion = format!("With a zone lost, the pods that are left miss a target on any nodes: {miss}");
    }
    let misses_in_another_zone = comparisons.rows_by_zone.iter().any(|it| it.outcome == Some(VerdictStatus::Missed));
    let verdict = match verdict {
        _ if !search.confined_workloads.is_empty() || searcher.miss_of_survivors.is_some() => {
            Some(VerdictStatus::Missed)
        }
        Some(VerdictStatus::Met)
            if !doubts.is_empty() || misses_in_another_zone || !search.assumed_replicas.is_empty() || may_need_more =>
        {
            Some(VerdictStatus::Open)
        }
        verdict => verdict,
    };
    let judged = judge_answer(searcher, verdict);
    let (verdict, is_met) = (judged.verdict(), searcher.are_objectives_met());
    let is_safe = chosen.as_ref().is_none_or(ChosenSize::is_safe);
    let conclusion = peak.map(|it| it.introduce(&conclusion)).unwrap_or(conclusion);
    let mut answer =
        Answer::new(if is_safe { judged.headline_of_figure(conclusion) } else { judged.headline(conclusion) });
    let steps = [
        (!search.assumed_replicas.is_empty(), STATE_REPLICAS),
        (may_need_more, SET_REQUESTS),
        (misses_in_another_zone, "size for the worst zone, with zone = \"every\" in the fault"),
        (lacks_nodes_for_hpa, "lower the HPA's maximum to what you need, or test more nodes with --nodes"),
        (!doubts.is_empty(), "settle the doubt under Judged"),
    ];
    if let Some((_, step)) = steps.iter().find(|(applies, _)| *applies && verdict == Some(VerdictStatus::Open)) {
        answer.screen.decide_by(step);
    }
    answer.extend(doubts.into_iter().map(|text| Label::Caveat.entry(text)));
    let (replicas, fewer_replicas) = replicas.unzip();
    answer.extend(replicas);
    let arithmetic = chosen.as_ref().map_or_else(Vec::new, |it| Arithmetic::of(&it.state.candidate.model));
    Arithmetic::add_to(&arithmetic, chosen.as_ref().map_or(0, |it| it.summary().nodes_before), &mut answer);
    if searcher.miss_of_survivors.is_some() {
        answer.add(Label::NextStep.entry(
            "give the busiest workload more pods at the peak, with a lower target or higher bounds for its HPA",
        ));
    }
    for kept in kept_rules.into_iter().filter(|it| it.is_assumed || !search.has_explicit_node_counts) {
        answer.add(if kept.is_assumed { Label::Caveat } else { Label::Why }.entry(&kept.reason));
    }
    // Fargate has its row, and needs an explanation only if it is the best choice.
    answer.extend(best_fargate.iter().map(|fargate| fargate.entry().placed(Place::Answer)));
    answer.extend(entries_of_size);
    answer.extend(inconclusive_candidates(
        &entries[..chosen.as_ref().filter(|_| is_met).map_or(entries.len(), |it| it.state_index)],
    ));
    if let Some(FargateOption::Impossible(reason)) = &search.fargate {
        answer.add(Label::Fargate.entry(format!("not a candidate, because {reason}")));
    }
    answer.extend(other_fargate.into_iter().map(FargateResult::entry));

    if is_safe {
        answer.screen.next_steps = next_steps(search.question, verdict, chosen.as_ref());
    } else if verdict == Some(VerdictStatus::Open) && search.completeness.is_complete() {
        answer.screen.next_note = Some("Try other --types or settings.".to_owned());
    }

    let objectives = entries.first().map_or(&[][..], |entry| &entry.candidate.model.objectives);
    let mut columns = reports::columns(objectives, &[]);
    let is_minor = comparisons.rows_by_zone.iter().all(|zone| zone.outcome == verdict);
    let zone_row = |zone: &Row| Some(Row { why: None, is_minor, ..with_price(zone.clone(), chosen.as_ref()?.state) });
    let zones = comparisons.rows_by_zone.iter().filter_map(zone_row).collect();
    let zones =
        Detail { heading: "recommended size, by failed zone".to_owned(), columns: columns.clone(), rows: zones };
    let nodes = chosen.as_ref().and_then(|chosen| chosen.running_nodes.as_ref()).map(RunningNodes::table);
    columns
        .extend(search.rejects_avoidable_outages.then(|| Column::new("replicated_down", "replicated services down")));
    let mut rows = table_rows(searcher, comparisons);
    rows.iter_mut().for_each(|row| row.is_chosen &= is_safe);
    let mut named = BTreeMap::from([("best".to_owned(), Value::Null)]);
    named.extend(chosen.map(|chosen| (if is_met && is_safe { "best" } else { "capacity" }.to_owned(), chosen.json())));
    let current_cost = current_cost(searcher, comparisons);
    named.extend(current_cost.map(|usd| ("current_usd_a_month".to_owned(), json!((usd * 100.0).round() / 100.0))));
    named.extend((!arithmetic.is_empty()).then(|| ("arithmetic".to_owned(), json!(arithmetic))));
    named.extend(comparisons.fargate.iter().map(|fargate| ("fargate".to_owned(), fargate.json())));
    named.extend(fewer_replicas.flatten().map(|json| ("fewer_replicas".to_owned(), json)));
    named.extend(comparisons.request_range.iter().map(|range| ("range".to_owned(), range.json())));
    if !search.assumed_replicas.is_empty() {
        named.insert("assumed_replicas".to_owned(), json!(search.assumed_replicas));
    }
    named.extend(search.missing_requests.iter().map(|missing| {
        let fields =
            json!({ "pods": missing.pod_count, "of": missing.total_pod_count, "workloads": missing.workloads });
        ("missing_requests".to_owned(), fields)
    }));
    let result = StudyResult {
        named,
        heading: search.title.clone(),
        details: std::iter::once(zones).chain(nodes.filter(|table| !table.rows.is_empty())).collect(),
        columns,
        pictures: [reports::frontiers(objectives, &rows), super::user_charts::charts(searcher)].concat(),
        rows,
        notes: search
            .notes
            .iter()
            .cloned()
            .chain((entries.len() > 1).then(|| candidate_counts_note(entries)))
            .collect(),
        ..empty
    };
    super::answer::add_sizes(&mut answer, &result, searcher);
    let warnings = Vec::from_iter(searcher.chosen.iter().flat_map(|(_, trial)| trial.warnings()));
    result.with_answer(answer).with_reasons(&judged, &warnings)
}

/// Returns the entry on the replicas, and the JSON of a size with fewer. That must cost less than the chosen one's `usd`.
fn describe_replicas(advice: &ReplicaAdvice, usd: Option<f64>) -> Option<(Entry, Option<Value>)> {
    match advice {
        ReplicaAdvice::More(text) => Some((Label::Replicas.entry(text), None)),
        ReplicaAdvice::Fewer { text, size, sets } => {
            let saving = Some(usd? - size.monthly_cost_usd?).filter(|saving| *saving >= 1.0)?;
            let brief = format!(
                "If the stated rate is the peak, you can go further: {text} keep the targets, with {} for another {} a month less",
                counted(size.nodes_before as usize, "node"),
                format_usd(Some(saving))
            );
            let entry = Label::Replicas.entry(format!("{brief}: {}", reports::set_flags(sets))).under(Topic::Question);
            Some((entry, Some(json!({ "name": size.name, "usd_a_month": size.cost_in_whole_cents(), "set": sets }))))
        }
    }
}

/// Judges the chosen size, or else the largest that has no avoidable defect. `of_search` is the verdict by the requirements of the search.
fn judge_answer(searcher: &SearchState<'_>, of_search: Option<VerdictStatus>) -> Judged {
    let states = &searcher.candidate_states;
    let of_input = |it: &CandidateState<'_>| searcher.search.judge(&it.candidate.model, None);
    let safer = |one, other| if of_input(one).is_outranked_by(&of_input(other)) { other } else { one };
    let Some(state) =
        searcher.chosen.as_ref().map(|(at, _)| &states[*at]).or_else(|| states.iter().rev().reduce(safer))
    else {
        return judge(Evidence { of_runs: of_search, ..Evidence::default() });
    };
    let (search, model) = (searcher.search, &state.candidate.model);
    let mut evidence = state.judged.clone().unwrap_or_else(|| search.judge(model, None)).evidence().clone();
    if !search.confined_workloads.is_empty() {
        evidence.misses.push(Miss::new(
            Spec::of(model),
            search.confined_workloads.clone(),
            vec![Cause::NodesInOneZone],
        ));
    } else if evidence.misses.is_empty() {
        evidence.misses.push(Miss::default());
    }
    judge(Evidence { of_runs: of_search, ..evidence })
}

/// Returns the steps after a search. They continue with the chosen size, and not with one that was rejected.
fn next_steps(question: Question, verdict: Option<VerdictStatus>, chosen: Option<&ChosenSize<'_>>) -> Vec<NextStep> {
    let changes = chosen.map(|it| &it.changes).filter(|changes| !changes.display_lines.is_empty());
    let sets = changes.map(|changes| changes.sets.clone()).unwrap_or_default();
    let is_met = verdict == Some(VerdictStatus::Met);
    let has_problem = verdict == Some(VerdictStatus::Missed) || chosen.is_some_and(|it| it.outages().is_some());
    let command = match question {
        // The sizes of many node groups do not fit into a command, so today's cluster then gets the advice.
        Question::Objectives if has_problem && !is_met => {
            return vec![NextStep::Advise(sets), NextStep::Advise(Vec::new())];
        }
        Question::Objectives if has_problem => Some(NextStep::Advise(sets)),
        Question::Objectives => is_met.then_some(NextStep::Run(sets)),
        Question::Capacity => has_problem.then_some(NextStep::Audit),
    };
    command.into_iter().chain((is_met && changes.is_some()).then_some(NextStep::Edit)).collect()
}

pub(super) fn format_usd(amount: Option<f64>) -> String {
    Cell::usd(amount.unwrap_or(0.0)).text
}
