//! The output of `ekssim size`: the chosen cluster size, its nodes, the resource that smaller sizes lack, and the lines
//! to change in the user's files.

use super::capacity_check::CapacityCheck;
use super::config_edits::ConfigEdits;
use super::failing_runs::FailingRuns;
use super::fargate_result::FargateResult;
use super::kept_nodes::KeptNodes;
use super::peak_load::PeakLoad;
use super::pricing::{monthly_cost, surplus_credit_cost};
use super::rejection_reason::{Rejection, RejectionReason, format_name_list};
use super::request_range::SizeRange;
use super::run_analysis::{self, MissedObjective};
use super::running_nodes::RunningNodes;
use super::search::{CandidateState, ComparisonResults, FargateOption, SearchState, SizeCandidate, SizeSearch};
use super::search::{Question, ReplicaAdvice};
use super::size_sequence::has_zone_failure;
use crate::runs::trial::{Trial, replications_that_miss};
use crate::studies::shared::arithmetic::Arithmetic;
use crate::studies::shared::limits::exceeded_quotas_after_change;
use crate::studies::shared::missing_requests::{MissingRequests, SET_REQUESTS};
use crate::studies::shared::pod_limit::lacks_addresses;
use reports::diagnosis::Cause;
use reports::internal::answer::{Answer, Entry, Label, NextStep, Place, STATE_REPLICAS, Topic};
use reports::internal::{Evidence, Judged, Miss, added_defect, judge};
use reports::{Cell, Column, Detail, Row, RunWarning, StudyResult};
use serde_json::{Value, json};
use sim_eks::internal::{ListStyle, short_list};
use sim_eks::quantity::counted;
use sim_eks::spec::Spec;
use sim_study::{Unit, VerdictStatus};
use std::collections::BTreeMap;

/// The maximum number of inconclusive candidates that are listed.
const MAX_LISTED: usize = 5;
/// The command that is suggested for service outages. It includes a downtime objective, because `ekssim advise` would
/// otherwise have no reason to keep a service up.
const ADVISE_COMMAND_FOR_OUTAGES: &str = "`ekssim advise` with --objective 'workload.replicated_downtime<=1m'";

/// The next step for weaknesses that no size removes.
const AUDIT: &str = "Run `ekssim audit` for the causes and fixes";

/// The size that the search has chosen, with the data needed to describe it.
struct ChosenSize<'c> {
    searcher: &'c SearchState<'c>,
    state_index: usize,
    state: &'c CandidateState<'c>,
    trial: &'c Trial,
    running_nodes: Option<RunningNodes<'c>>,
    /// The edits that change the cluster to this size. Each desired size includes the nodes that an autoscaler added
    /// before the fault.
    changes: ConfigEdits,
}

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
    let is_kept = |rule: &&KeptNodes| {
        !search.has_explicit_node_counts || chosen.as_ref().is_none_or(|it| rule.is_kept_by(&it.state.candidate.model))
    };
    let (kept_rules, broken_rules): (Vec<&KeptNodes>, Vec<&KeptNodes>) = search.kept_nodes.iter().partition(is_kept);
    let mut doubts = search.doubts.clone();
    doubts.extend(quotas.into_iter().take(1).map(|quota| quota.text));
    doubts.extend(broken_rules.into_iter().map(|rule| rule.reason.clone()));
    let range = comparisons.request_range.as_ref().zip(chosen.as_ref());
    let may_need_more = range.is_some_and(|(range, chosen)| range.may_exceed(&chosen.summary()));
    if let Some(miss) = &searcher.miss_of_survivors {
        conclusion = format!("With a zone lost, the pods that are left miss a target on any nodes: {miss}");
    }
    let verdict = match verdict {
        _ if !search.confined_workloads.is_empty() || searcher.miss_of_survivors.is_some() => {
            Some(VerdictStatus::Missed)
        }
        Some(VerdictStatus::Met) if !doubts.is_empty() || !search.assumed_replicas.is_empty() || may_need_more => {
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

/// Builds the table row of a candidate that was simulated. `rejection_reason` is the reason why the candidate is rejected, if it
/// is.
pub(super) fn candidate_row(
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
pub(super) fn row_for_failed_capacity_check(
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
fn with_price(mut row: Row, state: &CandidateState<'_>) -> Row {
    if let (Some(cell), Some(usd)) = (row.cells.get_mut(state.candidate.model.objectives.len()), state.monthly_cost_usd)
        && cell.value.is_some()
    {
        *cell = Cell { measure: cell.measure.take(), ..Cell::usd(usd) };
    }
    row
}

/// Returns the price of the cluster as it is. That of the same size among the candidates counts, if there is one.
fn current_cost(searcher: &SearchState<'_>, comparisons: &ComparisonResults<'_>) -> Option<f64> {
    let current = comparisons.current_cluster.as_ref()?;
    let is_same =
        |it: &&CandidateState<'_>| it.candidate.changes.display_lines.is_empty() && !searcher.search.has_growth;
    let same = searcher.candidate_states.iter().find(is_same);
    same.and_then(|it| it.monthly_cost_usd).or(monthly_cost(&current.findings))
}

fn table_rows(searcher: &SearchState<'_>, comparisons: &ComparisonResults<'_>) -> Vec<Row> {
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

fn candidate_counts_note(entries: &[CandidateState<'_>]) -> String {
    let run = entries.iter().filter(|entry| entry.runs > 0).count();
    let rejected = entries.iter().filter(|entry| entry.monthly_cost_usd.is_none()).count();
    format!(
        "Of {}, {rejected} failed the capacity check and {run} ran. The HTML report lists them. More expensive \
         candidates get fewer replications, so they may be inconclusive.",
        counted(entries.len(), "candidate")
    )
}

pub(super) fn format_usd(amount: Option<f64>) -> String {
    Cell::usd(amount.unwrap_or(0.0)).text
}

impl<'c> ChosenSize<'c> {
    fn new(searcher: &'c SearchState<'c>, at: usize, trial: &'c Trial) -> Self {
        let (entry, running) = (&searcher.candidate_states[at], RunningNodes::of(trial));
        let changes = match searcher.search.node_group_definitions.as_ref().zip(running.as_ref()) {
            Some((definitions, running)) => {
                definitions.edits_for(&entry.candidate.resize, |group| running.count_in_groups(&[group]))
            }
            None => entry.candidate.changes.clone(),
        };
        ChosenSize { searcher, state_index: at, state: entry, trial, running_nodes: running, changes }
    }

    /// Returns the number of nodes of a group before the fault.
    fn running_nodes_in_group(&self, group: usize) -> u32 {
        self.running_nodes.as_ref().map_or(0, |running| running.count_in_groups(&[group]))
    }

    /// Returns the number of nodes that the Cluster Autoscaler has added to the resized groups before the fault.
    fn nodes_added_by_autoscaler(&self) -> u32 {
        let sizes = self.state.candidate.resize.groups.iter();
        sizes.map(|size| self.running_nodes_in_group(size.group_index).saturating_sub(size.nodes)).sum()
    }

    fn entries(&self, comparisons: &ComparisonResults<'_>) -> Vec<Entry> {
        let mut entries = Vec::from_iter(
            self.describe_current(comparisons)
                .map(|text| Entry::also(format!("Today the cluster has {text}")).under(Topic::Today)),
        );
        if comparisons.request_range.is_some() {
            let text = format!("{}. The table is for {}", SizeRange::assumption(), self.summary().name);
            entries.push(Label::Caveat.entry(text));
        }
        entries.extend(self.frequent_failures_caveat());
        let search = self.searcher.search;
        let is_decisive = search.missing_requests.as_ref().is_some_and(MissingRequests::makes_sizing_unreliable);
        entries.extend(missing_requests_warning(search).filter(|_| is_decisive));
        entries.extend(assumed_replicas_warning(search));
        entries.extend(hpa_cap_warning(search));
        entries.extend(self.explain_size_independent_misses());
        entries.extend(self.explain_next_smaller_size());
        entries.extend(self.outages());
        entries.extend(
            self.running_nodes
                .iter()
                .flat_map(|running| {
                    [(running.peak_count > 0).then(|| Label::Nodes.entry(running.describe())), self.headroom(running)]
                })
                .flatten(),
        );
        entries.extend(missing_requests_warning(search).filter(|_| !is_decisive));
        match &self.changes.display_lines[..] {
            _ if search.shrinks(self.state.candidate) && !self.searcher.are_objectives_met() => {
                entries.push(no_change("because a cluster that misses an objective should not shrink"))
            }
            _ if !self.is_safe() => entries.push(no_change("until that problem is solved")),
            [] if !search.completeness.is_complete() => {
                entries.push(no_change("because a smaller size can be judged only with all workloads"))
            }
            [] => entries.push(
                Label::Change
                    .entry(if is_decisive {
                        "do not shrink the cluster, which may even need more nodes"
                    } else {
                        "keep the size that the cluster has"
                    })
                    .in_full("none, the cluster already has this size"),
            ),
            lines => {
                entries.extend(lines.iter().map(|line| Label::Change.entry(line).only_in_account()));
                // The screen has all edits or none: without its new minimum, an autoscaler would shrink a group again.
                entries.push(Label::Change.entry(format!("change {}", lines.join("; "))).only_on_screen());
            }
        }
        for zone in comparisons.rows_by_zone.iter().filter(|zone| {
            self.searcher.are_objectives_met() && self.is_safe() && zone.outcome == Some(VerdictStatus::Missed)
        }) {
            let why = zone.why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            let text = format!("this size misses an objective if the fault is in {}{why}", zone.name);
            entries.push(Label::Caveat.entry(text).stating(zone.outcome));
        }
        entries
    }

    /// Returns whether the size may be recommended: nothing is broken with it, and it adds no doubt to those of today.
    fn is_safe(&self) -> bool {
        let is_broken = self.state.judged.as_ref().is_some_and(|it| it.verdict() == Some(VerdictStatus::Missed));
        let today = self.searcher.search.current_model.as_ref();
        !(is_broken && self.searcher.are_objectives_met())
            && self.searcher.miss_of_survivors.is_none()
            && self.searcher.search.doubt_about_shrinking(&self.state.candidate.model).is_none()
            && today.is_none_or(|today| added_defect(today, &self.state.candidate.model).is_none())
    }

    fn summary(&self) -> ChosenSizeSummary {
        let candidate = self.state.candidate;
        let nodes_before = self.running_nodes.as_ref().map_or(candidate.nodes, RunningNodes::count_before_fault);
        let name = match Some(nodes_before).filter(|nodes| *nodes != candidate.nodes) {
            Some(nodes) if candidate.nodes == 0 => {
                format!("{} from {}", counted(nodes as usize, "node"), candidate.name)
            }
            Some(nodes) => format!("{} in all, with {}", counted(nodes as usize, "node"), candidate.name),
            None => candidate.name.clone(),
        };
        let name = match self.nodes_added_by_autoscaler() {
            0 => name,
            added => format!("{name} and {added} more that the Cluster Autoscaler adds"),
        };
        ChosenSizeSummary { name, nodes_before, monthly_cost_usd: self.state.monthly_cost_usd }
    }

    fn headline(&self, request_range: Option<&SizeRange>) -> String {
        let (search, summary) = (self.searcher.search, self.summary());
        let lacks_requests = search.missing_requests.as_ref().is_some_and(MissingRequests::makes_sizing_unreliable);
        let credits = if surplus_credit_cost(&self.trial.findings) > 0.0 { " with surplus CPU credits" } else { "" };
        let size = format!("{}, at {} a month{credits}", summary.name, summary.cost_text());
        let unsure = "too many pods lack resource requests to size this cluster";
        let has_inconclusive =
            self.searcher.candidate_states.iter().any(|state| state.outcome() == Some(VerdictStatus::Open));
        let none = if has_inconclusive { "No size is shown to meet" } else { "No size meets" };
        let unschedulable: Vec<&str> = run_analysis::unschedulable_before_fault(self.trial).into_keys().collect();
        match (self.searcher.are_objectives_met(), request_range.and_then(SizeRange::describe)) {
            _ if !search.confined_workloads.is_empty() => format!(
                "No size holds {} when a zone is lost, because no node in a second zone can run them (results for {size})",
                format_name_list(&search.confined_workloads)
            ),
            (false, _) if !unschedulable.is_empty() => format!(
                "No size that was tried can schedule {}, so the capacity is unknown (results for {size})",
                format_name_list(&unschedulable)
            ),
            (true, Some(range)) if request_range.is_some_and(|it| it.starts_below(&summary)) => {
                format!("Keep {size}, until the pods are measured: they need {range}")
            }
            (true, Some(range)) => format!("The pods need {range}"),
            (false, Some(range)) => {
                format!("{none} every objective, and the pods need {range}")
            }
            (true, None) if lacks_requests => format!("Every objective is met with {size}, but {unsure}"),
            (false, None) if lacks_requests => {
                format!("{none} every objective, and {unsure} (results for {size})")
            }
            (true, None) if search.question != Question::Objectives && !search.completeness.is_complete() => {
                format!("When a zone is lost, the pods that were simulated fit on {size}")
            }
            (true, None) if search.question != Question::Objectives && !search.has_smaller_candidates => {
                format!(
                    "When a zone is lost, the pods fit on {size}, if each workload without a replica count has one pod"
                )
            }
            (true, None) if search.question != Question::Objectives => {
                let outages = if self.outages().is_some() { ", but services can still go down" } else { "" };
                let when = match search.needs_spare_nodes {
                    true => "when a zone is lost",
                    false => "within 10m of a zone's loss, if nodes can be launched,",
                };
                format!("The cheapest size that holds the pods {when} is {size}{outages}")
            }
            (true, None) => self.headline_for_met_objectives(&size),
            (false, None) => format!("{none} every objective, although there is enough capacity with {size}"),
        }
    }

    /// Says so if the size is not shown to work in 9 runs of 10. The search accepts such a size only if no larger size
    /// that it tried does better.
    fn frequent_failures_caveat(&self) -> Option<Entry> {
        let failing = FailingRuns::of(self.trial, self.searcher.size_independent_metrics(self.state_index))?;
        let family = self.searcher.family_of(self.state_index);
        let heading = Column::of_measure(failing.metric()).heading;
        let reason = match family.is_some_and(|it| it.often_missed_metrics.iter().any(|it| it == failing.metric())) {
            true => {
                format!("larger sizes often miss the target for the {heading} too, so it is judged only on its mean")
            }
            false if failing.are_frequent() => format!("no larger size that was tried does better on the {heading}"),
            false => return None,
        };
        // The warning that a target is met only on average already counts the runs, if it is about this target.
        let warnings = RunWarning::of_model(&self.trial.model, &self.trial.findings, &self.trial.records);
        let has_other_misses = self.trial.model.objectives.iter().any(|it| {
            it.measure != failing.metric()
                && replications_that_miss(it, &self.trial.findings).into_iter().next().is_some()
        });
        let is_counted = !has_other_misses && warnings.iter().any(reports::internal::is_met_on_average);
        Some(Label::Caveat.entry(if is_counted { reason } else { format!("{}, and {reason}", failing.describe()) }))
    }

    /// Returns a headline that says that the size meets every objective, and names the services that still go down.
    fn headline_for_met_objectives(&self, size: &str) -> String {
        let claim = match self.searcher.candidate_states.len() {
            1 if self.trial.model.cluster.node_groups.is_empty() => {
                format!("The cluster has no nodes to size, and every objective is met with {size}")
            }
            1 => format!("Every objective is met with {size}"),
            _ if !self.searcher.search.has_smaller_candidates => {
                format!("Without shrinking the cluster, the cheapest size that meets every objective is {size}")
            }
            _ => format!("The cheapest size that meets every objective is {size}"),
        };
        let without_pods = run_analysis::services_down(self.trial, true);
        match (&without_pods[..], &run_analysis::services_down_with_pods(self.trial)[..]) {
            ([], []) => claim,
            ([service], []) => format!("{claim}, but the fault can take {} down completely", service.name),
            ([], [service]) => format!("{claim}, but the fault can take {} down", service.name),
            (some, others) => {
                format!("{claim}, but the fault can take {} replicated services down", some.len() + others.len())
            }
        }
    }

    /// Returns the largest candidate with the same instance type and settings as the chosen one, and its results. The
    /// search runs that candidate only to check whether more nodes fix a problem. Returns `None` if it was not run.
    fn largest_size(&self) -> Option<(&SizeCandidate, &Trial)> {
        let (at, trial) = self.searcher.families.get(&self.state.candidate.family_id)?.largest.as_ref()?;
        Some((self.searcher.candidate_states[*at].candidate, trial))
    }

    /// Describes the objectives that are missed for reasons other than size.
    fn explain_size_independent_misses(&self) -> Vec<Entry> {
        let mut misses: Vec<MissedObjective<'_>> = Vec::new();
        // The services over their limits have one line of their own.
        for miss in run_analysis::missed_objectives(self.trial).filter(|it| it.describe_exceeded_limits().is_none()) {
            if misses.iter().all(|known| known.objective != miss.objective) {
                misses.push(miss);
            }
        }
        let next_step = match run_analysis::is_slowed_by_its_size(self.trial) {
            true => "Try fewer, larger nodes with --types, or run `ekssim advise` to find another fix",
            false => "Run `ekssim advise` to find a fix",
        };
        let largest = self.largest_size().filter(|(largest, _)| largest.name != self.state.candidate.name);
        let largest = largest.map(|(it, _)| format!(" ({} also misses)", it.name)).unwrap_or_default();
        let mut problems: Vec<String> = misses.iter().map(|miss| self.describe_miss(miss)).collect();
        if let Some(first) = problems.first_mut() {
            *first += &format!(". More nodes do not help{largest}. {next_step}");
        }
        problems.into_iter().map(|text| Label::Why.entry(text)).collect()
    }

    fn describe_miss(&self, miss: &MissedObjective<'_>) -> String {
        let cause = miss.size_independent_cause().map(|cause| format!(", because {cause}")).unwrap_or_default();
        format!("{}{cause}", miss.describe())
    }

    /// Explains why the next smaller size is not enough.
    fn explain_next_smaller_size(&self) -> Option<Entry> {
        let chosen = self.state.candidate;
        let before = self.searcher.candidate_states[..self.state_index].iter();
        let smaller = before
            .filter(|entry| entry.candidate.family_id == chosen.family_id && entry.candidate.nodes <= chosen.nodes)
            .filter(|entry| entry.outcome() != Some(VerdictStatus::Open));
        // If several candidates have the same node count, this picks the first. That candidate has neither raised
        // NodePool limits nor a capacity buffer.
        let nearest = smaller.min_by_key(|entry| chosen.nodes - entry.candidate.nodes);
        let label = if self.searcher.are_objectives_met() { Label::Why } else { Label::LimitingFactor };
        match nearest {
            Some(entry) => explain_rejection(entry, label),
            None if chosen.nodes > 1 && self.searcher.search.has_explicit_node_counts => {
                Some(Label::Caveat.entry("a smaller size may be enough. Widen --nodes to test it"))
            }
            None => None,
        }
    }

    /// Gives the nodes and the price of the cluster as it is, unless it has this size.
    fn describe_current(&self, comparisons: &ComparisonResults<'_>) -> Option<String> {
        let trial = comparisons.current_cluster.as_ref().filter(|_| !self.changes.display_lines.is_empty())?;
        let nodes = counted(RunningNodes::of(trial)?.count_before_fault() as usize, "node");
        Some(format!("{nodes}, at {} a month", format_usd(current_cost(self.searcher, comparisons))))
    }

    /// Describes the nodes' utilization, and whether the other zones can absorb a zone failure without new nodes.
    fn headroom(&self, running: &RunningNodes<'_>) -> Option<Entry> {
        let (_, mut text) = running.most_utilized_resource()?;
        let chosen = self.state.candidate;
        let zone_loss_shortage = |candidate: &SizeCandidate| {
            let check = CapacityCheck::of(&candidate.model);
            let groups = candidate.model.cluster.node_groups.iter().enumerate();
            let counts: Vec<u32> =
                groups.map(|(index, group)| group.desired.max(self.running_nodes_in_group(index))).collect();
            check.shortage_after_zone_loss(&check.distribute_nodes_over_zones(&counts))
        };
        let has_pools = chosen.model.cluster.node_groups.iter().any(|group| group.pool.is_some());
        if has_pools {
            text.push_str(&match chosen.model.capacity_buffers.len() {
                0 => ". The NodePools have no capacity buffer".to_owned(),
                buffers => format!(", including {}", counted(buffers, "capacity buffer")),
            });
        }
        if running.only_zone().is_some() {
            return Some(Label::Headroom.entry(text));
        }
        if has_zone_failure(&chosen.model) && zone_loss_shortage(chosen).is_some() {
            text.push_str(". After a zone outage, some pods must wait for new nodes");
            let mut larger = self.searcher.candidate_states[self.state_index..]
                .iter()
                .filter(|entry| entry.candidate.family_id == chosen.family_id);
            if let Some(entry) = larger.find(|entry| zone_loss_shortage(entry.candidate).is_none()) {
                let (name, price) = (&entry.candidate.name, format_usd(entry.monthly_cost_usd));
                text.push_str(&format!(". They would fit on {name}, at {price} a month"));
            }
        } else if has_zone_failure(&chosen.model) && !has_pools {
            text.push_str(". The other zones have enough free capacity for the pods of a failed zone");
        }
        Some(Label::Headroom.entry(text))
    }

    /// Names the services that go down although the size is sufficient, and leaves their causes to `ekssim audit`.
    fn outages(&self) -> Option<Entry> {
        let (trial, search) = (self.trial, self.searcher.search);
        let only_zone = self.running_nodes.as_ref().and_then(RunningNodes::only_zone);
        if let Some(zone) = only_zone.filter(|_| has_zone_failure(&trial.model)) {
            let text = format!("all nodes run in {zone}, so an outage of that zone takes every service down. {AUDIT}");
            return Some(Label::ServicesDown.entry(text));
        }
        let replicated = run_analysis::services_down(trial, true);
        let over_limit = trial.outcomes.over_limit().map(|service| service.name.clone());
        let with_pods = run_analysis::services_down_with_pods(trial).into_iter().map(|service| service.name.clone());
        let without_pods =
            replicated.iter().cloned().chain(run_analysis::services_down(trial, false)).map(|it| it.name);
        let mut names: Vec<String> = Vec::new();
        for name in over_limit.chain(with_pods).chain(without_pods) {
            names.extend(Some(name).filter(|name| !names.contains(name)));
        }
        let is_compared = search.rejects_avoidable_outages || replicated.is_empty();
        let size = if is_compared { "at any size" } else { "at this size, which the search allowed" };
        let verb = if names.len() == 1 { "goes" } else { "go" };
        let longest =
            trial.blast_radius.down.iter().find(|it| names.contains(&it.name)).map_or_else(String::new, |it| {
                let time = reports::show_value(Unit::Seconds, it.downtime_s.round());
                format!(
                    ". {} has {}, and is down for {time} of the run",
                    it.name,
                    counted(it.replicas as usize, "replica")
                )
            });
        let worst = trial.outcomes.over_limit().next().map_or(longest, |service| {
            let time = reports::show_value(Unit::Seconds, service.downtime_s.round());
            let bound = if service.is_unfinished { "more than " } else { "" };
            let cause = if service.cause.is_empty() { String::new() } else { format!(" ({})", service.cause) };
            match service.describe_time_lost() {
                Some(lost) => format!(". {} loses {lost}{cause}", service.name),
                None => format!(". {} is down for {bound}{time}, over its limit{cause}", service.name),
            }
        });
        (!names.is_empty())
            .then(|| Label::ServicesDown.entry(format!("{} {verb} down {size}{worst}", format_name_list(&names))))
    }

    fn json(&self) -> Value {
        let (candidate, running) = (self.state.candidate, self.running_nodes.as_ref());
        let names = |replicated| {
            run_analysis::services_down(self.trial, replicated).into_iter().map(|it| it.name).collect::<Vec<_>>()
        };
        let resized: Vec<usize> = candidate.resize.groups.iter().map(|size| size.group_index).collect();
        json!({
            "nodes": candidate.nodes + self.nodes_added_by_autoscaler(),
            "instance_type": candidate.instance_type,
            "usd_a_month": self.summary().cost_in_whole_cents(),
            "set": self.changes.sets,
            "changes": self.changes.display_lines,
            "nodes_before": running.map(RunningNodes::count_before_fault),
            "nodes_peak": running.map(|running| running.peak_count),
            "groups": running.map(|running| running.json(&resized)),
            "fullest": running.and_then(RunningNodes::most_utilized_resource).map(|(resource, _)| resource.key()),
            "replicated_down": names(true),
            "single_replica_down": names(false),
        })
    }
}

fn no_change(reason: &str) -> Entry {
    Label::Change.entry(format!("keep today's size, {reason}")).in_full(format!("none, {reason}"))
}

fn missing_requests_warning(search: &SizeSearch) -> Option<Entry> {
    let missing = search.missing_requests.as_ref()?;
    let consequence = match (missing.makes_sizing_unreliable(), search.has_smaller_candidates) {
        (true, false) => {
            "Measure them with `ekssim snapshot --prometheus URL -o prod/`, and run this again with -f prod/. Until \
             then, no smaller cluster is recommended"
        }
        (true, true) => "Such pods fit on any node, so a size below the current one may not be safe",
        (false, _) => "The size reserves no capacity for them, so check their usage before you remove nodes",
    };
    Some(Label::InputToVerify.entry(format!("{}. {consequence}", missing.describe())))
}

fn assumed_replicas_warning(search: &SizeSearch) -> Option<Entry> {
    let verb = match search.assumed_replicas.len() {
        0 => return None,
        1 => "has",
        _ => "have",
    };
    let consequence = match search.has_smaller_candidates {
        true => "a size below the current one may not be safe",
        false => "no smaller cluster is recommended",
    };
    Some(Label::InputToVerify.entry(format!(
        "{} {verb} no spec.replicas and no autoscaler in the input. The size rests on an assumed single replica, so \
         {consequence}. Add the autoscaler's manifest, or --set deployments.NAME.replicas=N",
        format_name_list(&search.assumed_replicas)
    )))
}

fn hpa_cap_warning(search: &SizeSearch) -> Option<Entry> {
    let text = format!(
        "the HorizontalPodAutoscaler of {} allows fewer pods than the growth requires. The size is based on its \
         maxReplicas. If you need more pods, raise maxReplicas and run this again",
        format_name_list(&search.hpa_capped_workloads)
    );
    (!search.hpa_capped_workloads.is_empty()).then(|| Label::InputToVerify.entry(text))
}

fn explain_no_sufficient_size(searcher: &SearchState<'_>) -> (Option<VerdictStatus>, String, Vec<Entry>) {
    let entries = &searcher.candidate_states;
    let none = match entries.len() {
        1 => "No candidate size".to_owned(),
        all => format!("None of the {all} candidate sizes"),
    };
    let reason_key = entries.last().and_then(|entry| entry.rejection_reason.as_ref()).map(|reason| reason.key);
    let (verdict, conclusion) = match entries.iter().all(|entry| entry.outcome() == Some(VerdictStatus::Missed)) {
        true if reason_key == Some(Rejection::Zones) => {
            (VerdictStatus::Missed, format!("{none} keeps the services up"))
        }
        true => {
            let reason = entries.last().and_then(|it| Some((&it.candidate.name, &it.rejection_reason.as_ref()?.brief)));
            let reason = reason
                .filter(|_| searcher.search.question == Question::Capacity)
                .map_or_else(String::new, |(name, reason)| format!(", not even {name} ({reason})"));
            (VerdictStatus::Missed, format!("{none} meets every objective{reason}"))
        }
        false => (VerdictStatus::Open, format!("{none} is shown to meet every objective")),
    };
    let has_no_fixed_nodes = entries.last().is_some_and(|entry| entry.candidate.nodes == 0);
    let has_too_many_slots = entries.last().is_some_and(|entry| {
        let model = &entry.candidate.model;
        model.cluster.node_groups.iter().any(|group| lacks_addresses(model, group))
    });
    let next = match (reason_key, has_no_fixed_nodes) {
        (Some(Rejection::Zones), true) => format!(
            "NodePools provision nodes where the pods need them, so spread the replicas across zones with \
             ScheduleAnyway. To get the change, run {ADVISE_COMMAND_FOR_OUTAGES}"
        ),
        (Some(Rejection::Zones), false) => "widen --nodes, or accept the outage with --allow-downtime".to_owned(),
        (Some(Rejection::IpAddresses), _) if has_too_many_slots => {
            "lower maxPods, or enable prefix delegation. Run `ekssim advise` to test both".to_owned()
        }
        (Some(Rejection::IpAddresses), _) => {
            "more nodes do not add IP addresses. Run `ekssim advise` to find a fix".to_owned()
        }
        (_, true) => "run `ekssim advise` to find other fixes".to_owned(),
        (_, false) => "widen --nodes or --types, or run `ekssim advise` to find other fixes".to_owned(),
    };
    let why =
        entries.last().and_then(|it| explain_rejection(it, Label::Why)).map(|why| [why, Label::NextStep.entry(next)]);
    let search = searcher.search;
    let checks = [missing_requests_warning(search), assumed_replicas_warning(search), hpa_cap_warning(search)];
    (Some(verdict), conclusion, checks.into_iter().flatten().chain(why.into_iter().flatten()).collect())
}

/// The first screen has the reason in its table.
fn explain_rejection(entry: &CandidateState<'_>, label: Label) -> Option<Entry> {
    Some(
        label
            .entry(format!("{} misses: {}", entry.candidate.name, entry.rejection_reason.as_ref()?.text))
            .only_in_account(),
    )
}

fn inconclusive_candidates(cheaper: &[CandidateState<'_>]) -> Option<Entry> {
    let inconclusive: Vec<&CandidateState<'_>> =
        cheaper.iter().filter(|entry| entry.outcome() == Some(VerdictStatus::Open)).collect();
    let runs = counted(inconclusive.first()?.runs as usize, "run");
    let names = short_list(inconclusive.iter().map(|entry| &entry.candidate.name), MAX_LISTED, ListStyle::Commas);
    let text = format!("Inconclusive after {runs}: {names}, which might be enough. Raise --max-replications to decide");
    Some(Entry::also(text).stating(Some(VerdictStatus::Open)))
}
