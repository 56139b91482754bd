//! Formats the advice: the overall effect, each change with its cost and drawback, and the remaining problems.

use super::Advice;
use crate::studies::shared::fixes::goals::Goal;
use crate::studies::shared::fixes::paired::Effect;
use crate::studies::shared::fixes::patch::step_to_choose;
use crate::studies::shared::fixes::{Assessment, Recommendation, WeaknessPatch, format_cost};
use crate::studies::shared::remedies::{format_names, quorums_in_too_few_zones};
use crate::studies::shared::root_cause::RootCause;
use crate::{PROGRAM, Report};
use reports::answer::study::format_cell;
use reports::answer::{Answer, Entry};
use reports::diagnosis::judge::{Evidence, Judged, judge};
use reports::diagnosis::verdict::judge_deciding;
use reports::diagnosis::{Cause, Diagnosis, Subject};
use reports::results::numbers::format_chance;
use reports::results::short_answer::{NextStep, Place, Table, TableRow, format_grouped_names};
use reports::results::study_result::label::Label;

use reports::answer::alternatives::name_and_target;
use reports::diagnosis::blast_radius::ServiceResult;
use reports::{Cell, Column, Difference, Judgement, Row, RunWarning, StudyResult, VerdictStatus, set_flags};
use scenarios::replica_safety::{ReplicaSafety, keeps_data};
use serde_json::{Value, json};
use sim_eks::Model;
use sim_eks::plan::workloads_with_full_name;
use sim_eks::quantity::counted;
use sim_eks::record::LimitStatus;
use sim_eks::spec::{ServiceGraph, Spec};
use sim_kernel::SortedMap;

/// The maximum number of `--set` arguments that the summary lists.
const MAX_LISTED_SETS: usize = 12;
/// The most causes of remaining outages in the answer. The page has all.
const LISTED_OUTAGES_MAX: usize = 2;
const UNKNOWN_CAUSE: &str = "cause unknown";

pub(super) fn build_result(advice: &Advice) -> StudyResult {
    let before = report_for(&advice.before);
    let mut result = StudyResult { study: "advise".to_owned(), ..before.choices(&[]) };
    reports::answer::alternatives::UNCHANGED.clone_into(&mut result.rows[0].name);
    result.rows.extend(advice.after.as_ref().map(|after| changed_cluster_row(advice, after, &result.rows[0])));
    result.pictures = reports::frontiers(&advice.before.model.objectives, &result.rows);
    result.notes = notes(advice);
    result.named.insert("remedies".to_owned(), advice.changes.iter().map(change_as_json).collect());
    result.named.insert("questions".to_owned(), json!(advice.questions));
    result.named.insert(WeaknessPatch::KEY.to_owned(), json!(advice.patches));
    let alternatives = advice.alternatives.iter();
    let alternatives = alternatives.map(|it| json!({ "name": it.name, "set": it.sets, "usd_a_month": it.usd_a_month }));
    result.named.insert("alternatives".to_owned(), alternatives.collect());
    result.named.extend(advice.after.as_ref().map(|after| ("advised".to_owned(), result_as_json(advice, after))));
    let Assessment { model, findings, records, blast_radius, .. } = advice.result();
    let mut warnings = RunWarning::of_model(model, findings, records);
    warnings.extend(blast_radius.doubt());
    let judged = judged(advice.result());
    let mut answer = answer(advice, &judged, &result);
    before.add_as_baseline(&mut answer, &warnings);
    let result = result.with_answer(answer).with_reasons(&judged, &warnings).with_input_warnings(&[Spec::of(model)]);
    result.with_clusters(&[Spec::of(&advice.before.model)])
}

pub(super) fn judged(assessment: &Assessment) -> Judged {
    judge(Evidence { of_runs: assessment.verdict, ..report_for(assessment).judged().evidence().clone() })
}

fn answer(advice: &Advice, judged: &Judged, result: &StudyResult) -> Answer {
    let effects = advice.after.as_ref().map_or_else(String::new, |after| describe_all_effects(advice, after));
    let is_repaired = result.rows[0].outcome == Some(VerdictStatus::Missed) && judged.passes();
    let headline = judged.headline(conclusion(advice) + if is_repaired { ", but are missed today" } else { "" });
    let mut answer = Answer::naming_verdict(headline, Vec::new(), Some(conclusion(advice) + &effects));
    // The doubt that leads the headline is about the changed cluster.
    if advice.after.as_ref().is_some_and(|it| it.blast_radius.users.iter().any(|it| it.doubt.is_some()))
        && let Some(doubt) = answer.screen.conclusion.first_mut().filter(|it| it.starts_with("Service "))
    {
        *doubt = format!("Even with the changes below, {}", reports::results::sentence_format::uncapitalized(doubt));
    }
    answer.screen.add_table(objectives_table(advice, result));
    let (needed, others): (Vec<_>, Vec<_>) = advice.changes.iter().partition(|change| change.serves_objectives);
    for change in needed.into_iter().chain(others) {
        let mut action = change.to_action();
        if advice.changes.len() == 1 {
            action.protects = format_grouped_names(&[&advice.brought_within_limit[..], &advice.kept_up].concat());
        }
        if !change.serves_objectives {
            action.cost += " (no objective needs it)";
        }
        answer.add(change.entry(action));
    }
    let sets = advice.sets();
    let settings = match sets.len() {
        ..=MAX_LISTED_SETS => set_flags(&sets),
        count => format!("{count} settings. They are listed in result.json, and --patch DIR writes them as patches"),
    };
    answer.extend((!sets.is_empty()).then(|| Label::Change.entry(settings).in_details()));
    answer.extend(advice.questions.iter().map(|question| question.entry()));
    answer.extend(describe_exposed_quorums(&advice.result().model));
    answer.extend(describe_remaining_misses(advice));
    let outages = describe_remaining_outages(advice).into_iter().enumerate();
    answer.extend(outages.map(|(index, entry)| entry.placed(Place::answer_if(index < LISTED_OUTAGES_MAX))));
    let change = format!("{}{}", if advice.usd_a_month >= 0.5 { "+" } else { "" }, Cell::usd(advice.usd_a_month).text);
    answer.screen.figures = vec![
        ("changes to make".to_owned(), advice.changes.len().to_string()),
        ("a month for the changes".to_owned(), change),
    ];
    answer.screen.next_steps = match sets.is_empty() {
        true => [NextStep::ApplyPatch].into_iter().chain(step_to_choose(advice.patches.iter())).collect(),
        false => vec![NextStep::ApplyPatch, NextStep::WritePatch, NextStep::Confirm(sets), NextStep::Edit],
    };
    answer
}

/// Returns a row for each objective that is not met both before and after the changes. The remaining misses lead.
fn objectives_table(advice: &Advice, result: &StudyResult) -> Table {
    let row = |column: usize| {
        let cells: Vec<&Cell> = result.rows.iter().map(|row| &row.cells[column]).collect();
        let objective = advice.before.model.objectives.get(column).filter(|it| it.decides())?;
        let (name, [_, target]) = (reports::answer::alternatives::short_heading(objective), name_and_target(objective));
        let has = |verdict| cells.iter().any(|cell| cell.outcome == Some(verdict));
        let is_open = cells.last()?.outcome != Some(VerdictStatus::Met);
        (is_open || has(VerdictStatus::Missed)).then_some(())?;
        let values = cells.iter().map(|cell| format_cell(cell)).chain([String::new()]).take(2);
        Some(TableRow::new(None, Place::Answer, [name].into_iter().chain(values).chain([target]).collect()))
    };
    let is_left =
        |column: &usize| result.rows.last().is_some_and(|it| it.cells[*column].outcome == Some(VerdictStatus::Missed));
    let (left, others): (Vec<_>, Vec<_>) = (0..result.columns.len()).partition(is_left);
    let rows = left.into_iter().chain(others).filter_map(row).collect();
    Table::new("objective", &["objective", "today", "with the changes", "target"], 1..3, rows)
}

fn report_for(assessment: &Assessment) -> Report {
    let Assessment { model, seed, findings, records, diagnoses, blast_radius, .. } = assessment.clone();
    let mut report = Report::new(PROGRAM, seed, Model::clone(&model), findings, records);
    (report.diagnoses, report.blast_radius) = (diagnoses, blast_radius);
    report
}

fn judgements(assessment: &Assessment) -> Vec<Judgement> {
    judge_deciding(&assessment.model.objectives, &assessment.findings)
}

fn metric_heading(judgement: &Judgement) -> String {
    Column::of_measure(&judgement.objective.measure).heading
}

/// Returns whether the changes meet the objectives, and what they cost.
fn conclusion(advice: &Advice) -> String {
    let Some(after) = &advice.after else { return no_change_summary(advice) };
    let has_other_costs = advice.changes.iter().any(|change| change.has_other_costs);
    let changes =
        format!("{}, {}", counted(advice.changes.len(), "change"), format_cost(advice.usd_a_month, has_other_costs));
    match (after.verdict, advice.changes.iter().any(|change| change.serves_objectives)) {
        (Some(VerdictStatus::Missed | VerdictStatus::Open), _) if describe_gains(advice, after).is_empty() => {
            format!("the objectives are not met with {changes}, and the runs cannot tell the benefit from chance")
        }
        (Some(VerdictStatus::Met), false) if advice.before.verdict != Some(VerdictStatus::Missed) => {
            format!("the objectives are met, and fewer services go down with {changes}")
        }

        (Some(VerdictStatus::Met), _) => format!("the objectives can be met with {changes}"),
        (Some(VerdictStatus::Missed), false) => {
            format!("no change meets the objectives, but fewer services go down with {changes}")
        }
        (Some(VerdictStatus::Missed), true) => {
            let missed = judgements(after).iter().filter(|it| it.outcome == VerdictStatus::Missed).count();
            let subject = if missed > 1 { format!("{missed} objectives are") } else { "an objective is".to_owned() };
            format!("{subject} still missed, but the results improve with {changes}")
        }
        (_, false) if advice.before.verdict == Some(VerdictStatus::Missed) => {
            format!("an objective is missed today, and the verdict is inconclusive with {changes}")
        }
        (_, false) => format!("no objective is missed, and fewer services go down with {changes}"),
        (_, true) => format!("the verdict is inconclusive, but the results improve with {changes}"),
    }
}

fn describe_all_effects(advice: &Advice, after: &Assessment) -> String {
    let results = describe_gains(advice, after);
    let gains = if results.is_empty() { String::new() } else { format!(": {}", results.join("; ")) };
    let is_regression = |old, new| (old, new) == (VerdictStatus::Met, VerdictStatus::Missed);
    match describe_effects(advice, after, Effect::Worse, is_regression).join("; ") {
        regressions if regressions.is_empty() => gains,
        regressions => format!("{gains}. Newly missed: {regressions}"),
    }
}

/// Returns a clause for each improvement that the paired runs confirm.
fn describe_gains(advice: &Advice, after: &Assessment) -> Vec<String> {
    let serves_objectives = advice.changes.iter().any(|change| change.serves_objectives);
    let decided_verdict = |old, _| serves_objectives && Some(old) == advice.before.verdict;
    let mut gains = describe_effects(advice, after, Effect::Better, decided_verdict);
    for (names, state) in [(&advice.kept_up, "up"), (&advice.brought_within_limit, "within the limit")] {
        let verb = if names.len() == 1 { "stays" } else { "stay" };
        gains.extend((!names.is_empty()).then(|| format!("{} {verb} {state}", format_names(names))));
    }
    gains
}

/// Compares the values of each objective on which the changes have `effect`. `is_relevant` gets the objective's verdicts
/// without and with the changes.
fn describe_effects(
    advice: &Advice,
    after: &Assessment,
    effect: Effect,
    is_relevant: impl Fn(VerdictStatus, VerdictStatus) -> bool,
) -> Vec<String> {
    let (sets, goals) = (advice.sets(), Goal::for_objectives(&after.model));
    let mut clauses = Vec::new();
    for (index, (old, new)) in judgements(&advice.before).iter().zip(&judgements(after)).enumerate() {
        let has_effect = advice.effects[index] == Some(effect) && goals[index].is_affected_by(&sets);
        let (old_value, new_value) = (old.value_and_interval().0, new.value_and_interval().0);
        if has_effect && is_relevant(old.outcome, new.outcome) && old_value != new_value {
            clauses.push(format!("{} {new_value} instead of {old_value}", metric_heading(new)));
        }
    }
    clauses
}

fn no_change_summary(advice: &Advice) -> String {
    let tried = match advice.rejected.len() {
        _ if !advice.questions.is_empty() => "no change that helps is known to be safe".to_owned(),
        0 => "ekssim knows no setting that addresses the cause".to_owned(),
        1 => "the only change that was tested did not help enough".to_owned(),
        count => format!("none of the {count} changes that were tested helped enough"),
    };
    let goes_down = !advice.before.outcomes.services_down().is_empty();
    let Assessment { model, findings, records, .. } = &advice.before;
    let has_caveat = RunWarning::of_model(model, findings, records).iter().any(RunWarning::is_about_verdict);
    match advice.before.verdict {
        Some(VerdictStatus::Met) if goes_down => format!("every objective is met, but services go down and {tried}"),
        Some(VerdictStatus::Met) if has_caveat => "every objective is already met, but see the caveat below".to_owned(),
        Some(VerdictStatus::Met) => "every objective is already met, so no change is needed".to_owned(),
        Some(VerdictStatus::Missed) if !advice.questions.is_empty() => {
            "the objectives are missed, and the fix needs your decision".to_owned()
        }
        Some(VerdictStatus::Missed) => format!("no fix was found, because {tried}"),
        _ if !advice.questions.is_empty() => {
            "some objectives are inconclusive, and the change that helps needs your decision".to_owned()
        }
        _ => "no objective is missed, but some are inconclusive, and no change was found that helps".to_owned(),
    }
}

fn describe_exposed_quorums(model: &Model) -> Option<Entry> {
    let names = quorums_in_too_few_zones(model);
    (!names.is_empty()).then(|| {
        Label::RemainingProblem.entry(format!(
            "the quorum of {} needs nodes in a third zone, because one of two zones always holds half of the members \
             or more",
            format_names(&names)
        ))
    })
}

/// Describes each objective that is still missed. Each sentence gives the main cause and, if known, the reason why no
/// setting can remove that cause.
fn describe_remaining_misses(advice: &Advice) -> Vec<Entry> {
    let result = advice.result();
    let missed = judgements(result).into_iter().filter(|judgement| judgement.outcome == VerdictStatus::Missed);
    let mut explained = Vec::new();
    let sentence = |judgement: Judgement| {
        let [name, target] = name_and_target(&judgement.objective);
        let mut text = format!("{name}: {}, target {target}", judgement.value_and_interval().0);
        let diagnosis = Diagnosis::find(&result.diagnoses, &judgement.objective.measure);
        if let Some(main) = diagnosis.and_then(Diagnosis::main_cause) {
            text += &format!(", because {}", main.text());
            let name = RootCause::of(main.parts[0]).id.name();
            let has_patch = advice.patches.iter().any(|patch| patch.weaknesses.contains(&name));
            let obstacle = main.cause.info().obstacle;
            if !obstacle.is_empty() && !has_patch && !explained.contains(&main.cause) {
                text += &format!(". {obstacle}");
                explained.push(main.cause);
            }
        }
        Label::RemainingProblem.entry(format!("this target is still missed: {text}")).in_full(text)
    };
    missed.map(sentence).collect()
}

/// Describes the services that still lose too much time, and those that go down, grouped by cause.
fn describe_remaining_outages(advice: &Advice) -> Vec<Entry> {
    let result = advice.result();
    let (model, graph) = (&*result.model, ServiceGraph::of(&result.model));
    let mut groups: SortedMap<(&str, Option<String>), Vec<String>> = SortedMap::new();
    let mut losses = Vec::new();
    for service in result.outcomes.over_limit() {
        let text =
            service.describe_time_lost().map(|lost| format!("{} can lose {lost} ({})", service.name, service.cause));
        losses.extend(text.map(|text| Label::RemainingProblem.entry(text)));
    }
    let is_down = |name: &String| result.outcomes.result_of(name).is_none_or(|it| it.time_lost_s.is_none());
    for name in result.outcomes.services_down().into_iter().filter(is_down) {
        // The summary of a service without pods has the causes that explain why no remedy applies.
        let without_pods = result.blast_radius.down.iter().find(|it| it.name == name);
        let Some(service) = without_pods.filter(|it| !it.never_served && !it.is_brief()) else {
            let cause = result.outcomes.result_of(&name).map_or(UNKNOWN_CAUSE, |it| &it.cause);
            groups.entry((cause, None)).or_default().push(name);
            continue;
        };
        let has = |cause: &Cause| {
            let mut parts =
                result.diagnoses.iter().chain(&result.other_zone_diagnoses).flat_map(|diagnosis| &diagnosis.parts);
            parts.any(|it| {
                it.cause == *cause && matches!(&it.subject, Subject::Workload(name) if service.workloads.contains(name))
            })
        };
        let workloads = || service.workloads.iter().flat_map(|name| workloads_with_full_name(model, name));
        let of_data = [Cause::ZonalVolume, Cause::SingleReplica].into_iter().find(has).map(|it| it.info().obstacle);
        let of_singleton = |index| match ReplicaSafety::of(model, &graph, index) {
            ReplicaSafety::Unlikely(reason) => Some(format!("A second replica may not be safe, because {reason}")),
            ReplicaSafety::Unsafe(reason) => Some(format!("A second replica is not safe, because {reason}")),
            _ => None,
        };
        let unfixable = match workloads().any(|index| keeps_data(model, index)) {
            true => of_data.map(str::to_owned),
            false => workloads().find_map(of_singleton).filter(|_| has(&Cause::SingleReplica)),
        };
        groups.entry((service.cause.as_deref().unwrap_or(UNKNOWN_CAUSE), unfixable)).or_default().push(name);
    }
    let (down_before, outages) = (advice.before.outcomes.services_down(), result.outcomes.significant_outages());
    let sentence = |((cause, unfixable), names): ((&str, Option<String>), Vec<String>)| {
        let verb = if names.len() == 1 { "goes" } else { "go" };
        let obstacle = unfixable.map_or_else(String::new, |obstacle| format!(". {obstacle}"));
        let still = if names.iter().all(|name| down_before.contains(name)) { " still" } else { "" };
        let own = || outages.iter().filter(|outage| names.contains(&outage.name));
        let is_within = |name: &String| {
            result.outcomes.result_of(name).is_some_and(|it| it.status == LimitStatus::Within && it.limit_s.is_some())
        };
        let over = result.outcomes.over_limit().filter(|service| names.contains(&service.name));
        let within = match over.map(ServiceResult::chance).reduce(f64::max) {
            Some(chance) if chance < 1.0 => format!(", over the limit in {} of pod placements", format_chance(chance)),
            Some(_) => ", over the limit".to_owned(),
            None => if names.iter().all(is_within) { ", within the limit" } else { "" }.to_owned(),
        };
        let seconds = own().map(|outage| outage.downtime_s.round()).fold(0.0, f64::max);
        let bound = if own().any(|outage| outage.is_unfinished) { "more than" } else { "about" };
        let time = format!("{bound} {}", reports::show_value(sim_study::Unit::Seconds, seconds));
        Label::RemainingProblem
            .entry(format!("{}{still} {verb} down for {time} ({cause}){within}{obstacle}", format_names(&names)))
    };
    let is_over = |names: &[String]| result.outcomes.over_limit().any(|service| names.contains(&service.name));
    let (over, others): (Vec<_>, Vec<_>) = groups.into_iter().partition(|(_, names)| is_over(names));
    losses.into_iter().chain(over.into_iter().chain(others).map(sentence)).collect()
}

/// Builds the table row for the cluster with the changes applied.
///
/// The differences in the objectives come from the paired runs on the confirming seed. The cost difference comes from
/// the search, which simulated the cluster with and without the changes on the same seed. `after` was simulated with a
/// different seed, so its cost would add random noise to the difference.
fn changed_cluster_row(advice: &Advice, after: &Assessment, before: &Row) -> Row {
    let mut row = report_for(after).choices(&[]).rows.swap_remove(0);
    for ((cell, estimate), effect) in row.cells.iter_mut().zip(&advice.differences).zip(&advice.effects) {
        let Some(estimate) = estimate else { continue };
        cell.difference = Difference::of(estimate);
        // If all pairs of runs differ in the same direction, show the difference despite its wide confidence interval.
        if let Some(difference) = cell.difference.as_mut().filter(|it| effect.is_some() && !it.is_significant) {
            let sign = if difference.value < 0.0 { "−" } else { "+" };
            difference.text = format!("{sign} {}", reports::show_value(estimate.unit, difference.value.abs()));
        }
    }
    after.carried_over_objectives.iter().for_each(|index| row.cells[*index] = before.cells[*index].clone());
    if let (Some(cell), Some(usd)) = (row.cells.last_mut(), reports::month(&advice.before.findings)) {
        *cell = Cell { difference: Some(Difference::usd(advice.usd_a_month)), ..Cell::usd(usd + advice.usd_a_month) };
    }
    let name = match &advice.changes[..] {
        [only] => only.name.clone(),
        changes => format!("with the {} changes", changes.len()),
    };
    Row { name, is_chosen: true, ..row }
}

fn notes(advice: &Advice) -> Vec<String> {
    let runs = |assessment: &Assessment| counted(assessment.findings.replications as usize, "replication");
    let zones =
        if advice.before.model.judges_every_zone() { " Every zone was tested, and the worst is shown." } else { "" };
    let confirmed = advice.after.as_ref().map_or_else(String::new, |after| {
        format!(
            " The changes were confirmed with {} of seed {}, which the search did not use, and compared with the \
             current configuration on that seed.",
            runs(after),
            after.seed
        )
    });
    let basis = format!(
        "The current configuration was run with {}.{confirmed}{zones} Monthly costs are for the cluster before any \
         fault.",
        runs(&advice.before)
    );
    let rejected =
        (!advice.rejected.is_empty()).then(|| format!("Tested but not recommended: {}.", advice.rejected.join("; ")));
    std::iter::once(basis).chain(rejected).collect()
}

fn change_as_json(change: &Recommendation) -> Value {
    json!({
        "name": change.name,
        "set": change.sets,
        "cause": change.cause.name(),
        "usd_a_month": change.usd_a_month,
        "has_other_costs": change.has_other_costs,
        "drawback": change.drawback,
        "objects": change.objects,
        "check_first": change.check_first,
        "serves_objectives": change.serves_objectives,
    })
}

fn result_as_json(advice: &Advice, after: &Assessment) -> Value {
    json!({ "verdict": advice.verdict(), "seed": after.seed, "usd_a_month": advice.usd_a_month, "kept_up": advice.kept_up })
}
