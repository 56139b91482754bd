//! The follow-up runs that `ekssim run` adds after its verdict. They find the causes of a miss, rerun a
//! replication that shows it, repeat the faults in the other zones, and search for a fix.
//!
//! The budget for these runs is counted in simulated events instead of wall-clock time. The result is therefore the
//! same on every machine.

use super::advisor::confirmation_seed;
use super::experiment;
use super::limited_run::{LimitedRun, run_within_limit};
use crate::runs::Runner;
use crate::runs::trial::{MultipleTestCorrection, ReportedOutages, Task, Trial, run_to_verdict};
use crate::studies::shared::fixes::acceptance::TestedFix;
use crate::studies::shared::fixes::goals::Goal;
use crate::studies::shared::fixes::paired::{Comparison, Effect};
use crate::studies::shared::fixes::recommendation::recommendations;
use crate::studies::shared::fixes::search::{FullRunResults, Retest, Search, loader_at_load_of};
use crate::studies::shared::fixes::{Assessment, Recommendation, format_cost};
use crate::studies::shared::remedies::Remedy;
use crate::{Report, RunOptions, StoppingRule};
use reports::diagnosis::verdict::judge_deciding;
use reports::results::short_answer::{ShortAnswer, format_names};
use reports::{Figure, Fix, Question, RunResults, TrialSummary, VerdictStatus};
use sim_eks::Model;
use sim_eks::record::{SERVICES_DOWN, SERVICES_OVER_LIMIT};
use sim_study::{Estimate, Objective, RunStatus, StudyError};
use std::sync::Arc;

/// The budget for repeating the faults in the other zones, in simulated events. The search for a fix has a separate
/// budget of the same size. Simulating this many events takes a second or two.
const EVENT_BUDGET: u64 = 12_000_000;
/// The number of replications that repeat the faults in another zone, and the number that confirm a fix. If the
/// original run has fewer replications than this, neither is done.
const FOLLOW_UP_RUNS: u32 = 6;
/// The number of drawbacks that the suggested fix states. A drawback with something to check first is always stated.
const STATED_DRAWBACKS_MAX: usize = 2;

/// Adds follow-up runs to a report: it repeats the faults in the other zones, and searches for a fix if an objective is
/// missed or a service goes down. The results are stored in [`RunResults::follow_up`].
///
/// `resolve` loads the model with a remedy applied. It must return `None` if the remedy does not apply to the model.
///
/// Both need at least 6 replications, and are skipped if they would take more than a second or two. The causes of a miss
/// are always ordered by paired runs, which changes [`Report::diagnoses`].
///
/// # Errors
/// Fails in the same cases as [`crate::study_model`].
pub fn follow_up_report(
    report: &mut Report,
    resolve: &dyn Fn(&Remedy) -> Option<Model>,
    options: &RunOptions<'_>,
) -> Result<(), StudyError> {
    if report.plan.objectives.is_empty() || report.plan.modes.probes_off {
        return Ok(());
    }
    let judgements = judge_deciding(&report.plan.objectives, &report.findings);
    let missed: Vec<&Objective> = judgements
        .iter()
        .filter(|judgement| judgement.outcome == VerdictStatus::Missed)
        .map(|judgement| &judgement.objective)
        .collect();
    let model = Arc::new(report.model().without_variants());
    let resolve = |sets: &[String]| resolve(&Remedy { name: sets.join(" "), sets: sets.to_vec() });
    let verdict = reports::verdict(report);
    if verdict.missed {
        let deciding = Vec::from_iter(verdict.deciding().into_iter().map(|it| &it.objective));
        experiment::add_to(report, &model, &deciding, &loader_at_load_of(&model, &resolve), &Runner::new(options)?)?;
    }
    if report.findings.replications < FOLLOW_UP_RUNS {
        return Ok(());
    }
    let other_zone_models = model.elsewhere();
    let needs_fix = !missed.is_empty() || !ReportedOutages::of(&report.blast_radius).down.is_empty();
    if !needs_fix && other_zone_models.is_empty() {
        return Ok(());
    }
    for objective in &missed {
        let Some(replication) = worst_replication_to_rerun(report, objective) else { continue };
        if let LimitedRun::Complete(run) = run_within_limit(&model, replication, options, |_| false)? {
            report.add_missed_run(run.finish_detailed());
        }
    }
    let Some(events_per_run) =
        first_run_event_count(report, &model, options)?.filter(|events_per_run| *events_per_run <= EVENT_BUDGET / 2)
    else {
        return Ok(());
    };
    let affordable_runs = (EVENT_BUDGET / events_per_run.max(1)) as u32;
    if !other_zone_models.is_empty() {
        report.document.follow_up.other_zones = run_other_zones(other_zone_models, affordable_runs, options)?;
    }
    if needs_fix && affordable_runs > 2 * FOLLOW_UP_RUNS {
        let mut steps = ShortAnswer::default();
        (report.document.follow_up.fix, report.questions) =
            find_fix(report, &model, &resolve, affordable_runs / 2, options, &mut steps)?;
        report.prepared_answer = steps;
    }
    Ok(())
}

/// Returns the number of simulated events in replication 0. If the report does not have that number, the replication is
/// rerun to count the events. Returns `None` if that rerun exceeds half of [`EVENT_BUDGET`].
fn first_run_event_count(
    report: &Report,
    model: &Arc<Model>,
    options: &RunOptions<'_>,
) -> Result<Option<u64>, StudyError> {
    let first = report.detailed_records().into_iter().find(|record| record.replication == 0);
    match first.map(|record| record.details.work).filter(|work| *work > 0) {
        None => match run_within_limit(model, 0, options, |run| run.work() > EVENT_BUDGET / 2)? {
            LimitedRun::Complete(mut run) => Ok(Some(run.work())),
            LimitedRun::CutShort(_) => Ok(None),
        },
        known => Ok(known),
    }
}

/// Returns the replication that misses `objective` by the largest amount. The caller reruns that replication to get a
/// detailed record. Returns `None` if the report already has a detailed record of any replication that misses the
/// objective.
fn worst_replication_to_rerun(results: &RunResults, objective: &Objective) -> Option<u32> {
    let RunResults { findings, records, follow_up, .. } = results;
    let metric = reports::diagnosis::verdict::limits::judged_metric(&objective.measure, findings);
    let column = findings.total.iter().position(|estimate| estimate.name == metric)?;
    let with_status = |status| -> Vec<(u32, f64)> {
        let runs = findings.runs.iter().filter(|run| RunStatus::of_run(objective, run, column) == Some(status));
        runs.filter_map(|run| Some((run.replication, run.values[column]?))).collect()
    };
    // An unfinished run shows less than one that fails, but an objective can be missed by such runs alone.
    let misses = [RunStatus::Fails, RunStatus::Unfinished].into_iter().map(with_status).find(|it| !it.is_empty())?;
    let is_recorded = records
        .iter()
        .chain(&follow_up.missed_runs)
        .any(|record| misses.iter().any(|(run, _)| *run == record.replication));
    let badness = |value: f64| if objective.is_upper() { value } else { -value };
    let worst = misses.iter().max_by(|(_, a), (_, b)| badness(*a).total_cmp(&badness(*b)));
    worst.filter(|_| !is_recorded).map(|(run, _)| *run)
}

fn run_exact_replications(model: &Arc<Model>, runs: u32, options: &RunOptions<'_>) -> Result<Trial, StudyError> {
    run_to_verdict(
        model,
        &RunOptions { runs: StoppingRule::Exactly(runs), ..*options },
        MultipleTestCorrection::SINGLE_PLAN,
    )
}

/// Repeats the faults in the other zones. `zone_models` has the name and the model for each zone, and `affordable_runs` is the
/// total number of runs that the budget allows.
fn run_other_zones(
    zone_models: Vec<(String, Model)>,
    affordable_runs: u32,
    options: &RunOptions<'_>,
) -> Result<Vec<TrialSummary>, StudyError> {
    let runs = (affordable_runs / zone_models.len().max(1) as u32).min(FOLLOW_UP_RUNS);
    let run_zone = |(zone, model): (String, Model)| {
        let model = Arc::new(model);
        let found = run_exact_replications(&model, runs, options)?;
        Ok(TrialSummary::diagnosed(&zone, &model, &found.findings, &found.diagnoses))
    };
    zone_models.into_iter().filter(|_| runs > 0).map(run_zone).collect()
}

/// Searches for a fix as `ekssim advise` does, but with at most `affordable_runs` runs. A few runs with a different seed
/// then compare the cluster with and without the fix.
///
/// If no fix is found, returns [`Fix::NotFound`] when an objective is missed and at least one change was tested, and
/// `None` otherwise. The questions are about what the fix leaves, and get the same number of runs again.
/// `steps` gets each problem with its remedy, and what is known about the result.
fn find_fix(
    report: &Report,
    model: &Arc<Model>,
    resolve: &dyn Fn(&[String]) -> Option<Model>,
    affordable_runs: u32,
    options: &RunOptions<'_>,
    steps: &mut ShortAnswer,
) -> Result<(Option<Fix>, Vec<Question>), StudyError> {
    let runner = Runner::new(options)?;
    let load = loader_at_load_of(model, resolve);
    let mut search = Search::new(model, &load, &runner, affordable_runs);
    search.original_collection = Some(model.collection);
    let ReportedOutages { down, over_limit } = ReportedOutages::of(&report.blast_radius);
    let evidence = FullRunResults {
        findings: &report.findings,
        diagnoses: report.diagnoses.iter().collect(),
        services_down: down,
    };
    let is_missed = reports::verdict(report).missed;
    let is_found = search.find_fixes(&evidence)?;
    let not_found = (is_missed && !search.last_tested_by_kind.is_empty())
        .then_some(Fix::NotFound { tried: search.last_tested_by_kind.len() });
    let without_fix = |search: &mut Search<'_>| {
        let questions = search.find_questions(&evidence, options.seed, affordable_runs)?;
        *steps = search.problems_and_remedies(report, &questions, &Retest::default());
        Ok((not_found.filter(|_| questions.is_empty()), questions))
    };
    if !is_found {
        return without_fix(&mut search);
    }
    let runs = FOLLOW_UP_RUNS.div_ceil(model.zones_judged() as u32);
    let task = Task { seed: confirmation_seed(options.seed), ..Task::new(&search.current_version.model, options) };
    let changed = Assessment::of_task(&task.with_exact_runs(runs).without_case_details(), &runner)?;
    let unchanged = changed.repeat_without_changes(model, runs, &runner)?;
    let comparison = Comparison { unchanged: &unchanged, changed: &changed };
    let (changes, sets) = (recommendations(&search), search.current_version.sets());
    let names: Vec<&str> = changes.iter().map(|change| change.name.as_str()).collect();
    let mut change = TrialSummary::diagnosed(&names.join(", and "), model, &changed.findings, &[]);
    change.runs = runs * changed.model.zones_judged() as u32;
    change.figures.retain(|figure| is_worth_showing(figure, &search.goals, &comparison));
    let improves =
        |goal: &Goal| goal.needs_improvement && comparison.effect_on(&goal.objective) == Some(Effect::Better);
    let is_confirmed = search.goals.iter().any(improves) || !comparison.brought_within_limit().is_empty();
    let prevents_outage = !comparison.kept_up().is_empty();
    let fix = TestedFix {
        model: &changed.model,
        // So few runs can miss an objective by chance, which they then do without the fix too.
        is_missed_without: is_missed || unchanged.verdict == Some(VerdictStatus::Missed),
        verdict: changed.verdict,
        helps: true,
    };
    let Some(accepted) = fix.accept() else {
        search.object_to_all(&changed.describe_new_miss());
        return without_fix(&mut search);
    };
    if prevents_outage && changes.iter().any(|change| !change.serves_objectives) {
        change.figures.extend(services_down_figure(&changed));
    }
    let mut caveats = Vec::new();
    if !(is_confirmed || prevents_outage) {
        caveats.push(reports::answer::run::remedies::UNPROVEN_FIX.to_owned());
    }
    let untested = Vec::from_iter(comparison.untested_limits(over_limit));
    if !untested.is_empty() {
        change.figures.retain(|it| it.estimate.name != SERVICES_OVER_LIMIT || it.outcome == VerdictStatus::Missed);
        caveats
            .push(format!("The rarer long outages of {} were not retested, and may remain", format_names(&untested)));
    }
    if !accepted.exposed_quorums.is_empty() {
        caveats.push("A quorum still needs nodes in a third zone".to_owned());
    }
    let questions = search.find_questions(&changed.evidence(), changed.seed, affordable_runs)?;
    let retest = Retest { improves_objective: is_confirmed, brought_within_limit: comparison.brought_within_limit() };
    *steps = search.problems_and_remedies(report, &questions, &retest);
    let mut terms = [vec![describe_terms(&changes, search.added_monthly_cost_usd)], caveats.clone()].concat();
    if !steps.fixes_first_problem() {
        terms.push("It does not address the main cause of the miss".to_owned());
    }
    change.why = Some(terms.join(". "));
    steps.add_result_of_fix(&change, [&report.blast_radius, &changed.blast_radius], caveats);
    Ok((Some(Fix::Found { change, sets, usd_a_month: search.added_monthly_cost_usd }), questions))
}

/// Returns whether the fix improves the figure's objective, or leaves or makes it missed. Without the misses, the fix
/// would look complete.
fn is_worth_showing(figure: &Figure, goals: &[Goal], comparison: &Comparison<'_>) -> bool {
    let Some(goal) = goals.iter().find(|goal| goal.objective.measure == figure.estimate.name) else { return false };
    let (effect, is_missed) = (comparison.effect_on(&goal.objective), figure.outcome == VerdictStatus::Missed);
    match goal.needs_improvement {
        true => effect == Some(Effect::Better) || is_missed,
        false => effect == Some(Effect::Worse) && is_missed,
    }
}

/// Counts the services that go down for a fault in any zone, as the `down` line of the summary does. The metric in the
/// findings covers only the fault in one zone.
fn services_down_figure(assessment: &Assessment) -> Option<Figure> {
    let metric = assessment.findings.total.iter().find(|estimate| estimate.name == SERVICES_DOWN)?;
    let count = assessment.outcomes.services_down().len() as f64;
    let estimate = Estimate { mean: Some(count), half_width: Some(0.0), range: Some([count; 2]), ..metric.clone() };
    Some(Figure { outcome: VerdictStatus::Unknown, estimate })
}

/// Returns the price of the changes, followed by one sentence with their drawbacks.
fn describe_terms(changes: &[Recommendation], usd_a_month: f64) -> String {
    let is_stated =
        |(index, change): &(usize, &Recommendation)| *index < STATED_DRAWBACKS_MAX || !change.check_first.is_empty();
    let mut drawbacks: Vec<&str> =
        changes.iter().enumerate().filter(is_stated).map(|(_, change)| change.drawback.as_str()).collect();
    if drawbacks.len() < changes.len() {
        drawbacks.push("ekssim advise lists the other drawbacks");
    }
    let cost = format_cost(usd_a_month, changes.iter().any(|change| change.has_other_costs));
    let later: String = drawbacks.iter().skip(1).map(|drawback| format!("; {}", as_clause(drawback))).collect();
    format!("{cost}. {}{later}", drawbacks.first().unwrap_or(&""))
}

/// Converts the first letter of a sentence to lowercase, unless the sentence starts with an acronym or a name such as
/// `CoreDNS`.
fn as_clause(sentence: &str) -> String {
    let (word, rest) = sentence.split_once(' ').unwrap_or((sentence, ""));
    let is_name = word.chars().skip(1).any(char::is_uppercase);
    if is_name { sentence.to_owned() } else { format!("{} {rest}", word.to_lowercase()) }
}
