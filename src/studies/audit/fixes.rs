//! Searches for the changes that remove the weaknesses, and audits the cluster again with all of them.
//!
//! The search is the same as in `ekssim advise`. It handles one incident at a time, and keeps the changes found so far.

use super::editable::{EditableWorkloads, is_exempt};
use super::findings::Finding;
use super::fix_effect::SMALLER_HARM_FRACTION;
use super::progress::AuditPhase;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Simulator, Survey};
use super::weaknesses::{self, Weakness, expected_harm_s};
use super::{dropped_requests, margins};
use crate::studies::shared::cluster_incidents::{Kind, SCENARIO, Scope, ZONE_OUTAGE};
use crate::studies::shared::fixes::{AccumulatedChanges, Recommendation, TestedFix};
use crate::studies::shared::remedies::EditedObject;
use reports::Question;
use reports::diagnosis::{Cause, Subject};
use reports::internal::audit::FixEffect;
use reports::internal::causes::Trait;
use scenarios::internal::{ReplicaSafety, keeps_data};
use sim_kernel::internal::{CompactSort, SortedMap, SortedSet};
use sim_study::{StudyError, VerdictStatus};
use std::cmp::Reverse;

/// The maximum number of rounds. Each round searches for changes, and then audits the cluster with them.
const ROUNDS_MAX: usize = 2;
/// The maximum number of incidents to search fixes for in one round.
const SEARCHES_PER_ROUND_MAX: usize = 12;
/// The minimum number of pod placements that a search starts with.
const SEARCH_PLACEMENTS_MIN: u32 = 2;

#[derive(Default)]
pub(super) struct Fixes {
    pub changes: Vec<Recommendation>,
    /// The further changes that help, but that only the owner can tell are safe, each with what it edits.
    pub questions: Vec<(Question, Vec<EditedObject>)>,
    /// Maps the `--set` arguments of each searched incident to the `--set` arguments of the fixes found for it.
    pub searched: SortedMap<Vec<String>, Vec<String>>,
    /// The audit of the cluster with all changes; `None` if there are none.
    pub after: Option<Survey>,
    /// The weaknesses of `after`.
    pub remaining: Vec<Weakness>,
    /// The workloads whose quorum is in too few zones even with the changes.
    pub exposed_quorums: Vec<String>,
    /// Whether the user has turned the search off.
    pub is_skipped: bool,
}

/// Searches for fixes to the weaknesses that fail the audit, and to those that drop requests.
pub(super) fn search(before: &Survey, weaknesses: &[Weakness], simulator: &Simulator<'_>) -> Result<Fixes, StudyError> {
    let mut fixes = Fixes { remaining: weaknesses.to_vec(), ..Fixes::default() };
    let mut changes = AccumulatedChanges::default();
    let is_exempt = |cause, edited: &EditedObject| is_exempt(cause, edited, weaknesses);
    let listed = || before.findings.iter().filter(|finding| finding.decides());
    let weak_roots: SortedSet<&String> = listed().map(|finding| &finding.impact.root).collect();
    let was_weak = |finding: &Finding| weak_roots.contains(&&finding.impact.root);
    let may_edit = EditableWorkloads::of(&before.cluster.model, &before.findings);
    let is_exempt_from_patch =
        |cause, edited: &EditedObject| is_exempt(cause, edited) || !may_edit.allows(cause, edited);
    let thin = margins::to_widen(before);
    if !thin.is_empty() {
        let load = |sets: &[String]| simulator.source.model_variation(SCENARIO, sets).ok();
        changes.widen_margins(&before.cluster.model, &thin, &load, simulator.runner)?;
    }
    for round in 0..ROUNDS_MAX {
        let survey = fixes.after.as_ref().unwrap_or(before);
        apply_evident_remedies(&fixes.remaining, &mut changes, simulator)?;
        let runs = runs_to_fix(survey, survey.findings.iter().filter(|it| is_fixable(it, survey) && was_weak(it)));
        let count = runs.len();
        for (number, run) in (1..).zip(runs) {
            (simulator.progress.on_phase)(AuditPhase::SearchingFixes { number, count });
            // A fix to a workload usually covers its other failures too. If it does not, the next round handles them.
            let changed: Vec<EditedObject> = changes.recommendations().into_iter().flat_map(|it| it.edited).collect();
            let is_addressed = |it: &Finding| it.context.incident == Kind::Failure && edits_root_of(it, &changed);
            if round == 0
                && survey.findings.iter().filter(|it| it.run.sets == run.sets && it.decides()).all(is_addressed)
            {
                continue;
            }
            let incident =
                if round == 0 { incident_to_search(survey, &run, &changes, simulator) } else { run.sets.clone() };
            let load = |sets: &[String]| simulator.source.model_variation(SCENARIO, &[sets, &incident].concat()).ok();
            let earlier = changes.sets();
            changes.extend(&load, &is_exempt_from_patch, placements_to_search(&run, simulator), simulator.runner)?;
            let added = changes.sets().into_iter().filter(|set| !earlier.contains(set));
            fixes.searched.entry(run.sets).or_default().extend(added);
        }
        if round == 0 {
            search_dropped_requests(before, weaknesses, simulator, &mut changes, &mut fixes.searched)?;
        }
        let sets = Some(changes.sets()).filter(|sets| *sets != survey.cluster.changes);
        let Some(cluster) = sets.and_then(|sets| Cluster::load(&simulator.source, sets).ok()) else { break };
        (simulator.progress.on_phase)(AuditPhase::ConfirmingFixes { changes: changes.recommendations().len() });
        let mut after = Survey::run(&cluster, &Simulator { reports_runs: false, ..*simulator })?;
        margins::test_fixes(before, &mut after, simulator)?;
        super::defects::add_findings(&mut after, Some(before));
        let Ok(in_zone_outage) = cluster.with_incident(&simulator.source, &[ZONE_OUTAGE.to_owned()]) else { break };
        let (remaining, searched) = (weaknesses::group(&after.findings, &after.dropped), fixes.searched.clone());
        let ([count_before, harm_before], [count_after, harm_after]) = (deciding_harm(survey), deciding_harm(&after));
        let mut tested =
            Fixes { changes: changes.recommendations(), searched, after: Some(after), remaining, ..Fixes::default() };
        let helps = |is_counted: &dyn Fn(&Weakness) -> bool| {
            fixes.remaining.iter().any(|it| is_counted(it) && tested.effect_on(it, survey) != FixEffect::Unchanged)
        };
        let is_better = count_after < count_before || harm_after < SMALLER_HARM_FRACTION * harm_before;
        // Estimates of the same harm differ a little between two audits.
        let is_no_worse = SMALLER_HARM_FRACTION * count_after <= count_before;
        let fix = TestedFix {
            model: &in_zone_outage,
            is_missed_without: fixes.remaining.iter().any(|weakness| weakness.decides),
            verdict: tested.remaining.iter().any(|weakness| weakness.decides).then_some(VerdictStatus::Missed),
            helps: helps(&|it| it.decides && it.findings.iter().any(was_weak)) && is_better
                || helps(&Weakness::is_fixable_drop) && is_no_worse,
        };
        let Some(accepted) = fix.accept() else { break };
        tested.exposed_quorums = accepted.exposed_quorums;
        fixes = tested;
    }
    fixes.questions = search_questions(fixes.after.as_ref().unwrap_or(before), &is_exempt, simulator)?;
    Ok(fixes)
}

/// Returns whether a finding decides, and needs a search. That of a margin does not, nor that of a lone pod that must stay
/// alone and that cannot move in time.
fn is_fixable(finding: &Finding, survey: &Survey) -> bool {
    let Cluster { model, graph, .. } = &survey.cluster;
    let is_stuck =
        |index| keeps_data(model, index) && matches!(ReplicaSafety::of(model, graph, index), ReplicaSafety::Unsafe(_));
    let is_lone_store = finding.impact.cause.id.kind == Cause::SingleReplica
        && survey.case_of(finding).first.scope == Scope::Zone
        && survey.cluster.workloads_of(&finding.impact.root).into_iter().all(is_stuck);
    finding.decides() && !is_lone_store && !finding.impact.cause.id.kind.is_observed()
}

fn placements_to_search(run: &PlannedRun, simulator: &Simulator<'_>) -> u32 {
    (run.replication + 1).max(SEARCH_PLACEMENTS_MIN).min(simulator.placements)
}

fn edits_root_of(finding: &Finding, edited: &[EditedObject]) -> bool {
    edited.iter().any(|object| object.concerns_any(&finding.context.root_objects))
}

/// Adds the remedies of the deciding weaknesses that need no search.
fn apply_evident_remedies(
    weaknesses: &[Weakness],
    changes: &mut AccumulatedChanges,
    simulator: &Simulator<'_>,
) -> Result<(), StudyError> {
    let load =
        |sets: &[String]| simulator.source.model_variation(SCENARIO, &[sets, &[ZONE_OUTAGE.into()]].concat()).ok();
    for weakness in weaknesses.iter().filter(|it| it.decides && it.id.kind.has(Trait::HasEvidentRemedy)) {
        let services = weakness.primary_findings().map(|finding| finding.impact.root.clone()).collect();
        changes.apply_evident_remedy(weakness.id.kind, &services, &load, simulator.runner)?;
    }
    Ok(())
}

/// Searches for the changes that only the owner can tell are safe. `survey` is that of the cluster with the safe ones.
fn search_questions(
    survey: &Survey,
    is_exempt: &dyn Fn(Cause, &EditedObject) -> bool,
    simulator: &Simulator<'_>,
) -> Result<Vec<(Question, Vec<EditedObject>)>, StudyError> {
    let open = || survey.findings.iter().filter(|finding| is_fixable(finding, survey));
    let mut questions = AccumulatedChanges::for_questions();
    for run in runs_to_fix(survey, open()) {
        let asked: Vec<EditedObject> = questions.questions().into_iter().flat_map(|(_, edited)| edited).collect();
        if !open().filter(|finding| finding.run.sets == run.sets).all(|finding| edits_root_of(finding, &asked)) {
            (simulator.progress.on_phase)(AuditPhase::SearchingQuestions);
            let load =
                |sets: &[String]| survey.cluster.with_incident(&simulator.source, &[sets, &run.sets].concat()).ok();
            questions.extend(&load, is_exempt, placements_to_search(&run, simulator), simulator.runner)?;
        }
    }
    Ok(questions.questions())
}

/// Returns the `--set` arguments of a run's incident. They turn synthetic requests off if no finding and no setting
/// needs them, which makes the search faster. The audit that confirms the changes always has them.
fn incident_to_search(
    survey: &Survey,
    run: &PlannedRun,
    changes: &AccumulatedChanges,
    simulator: &Simulator<'_>,
) -> Vec<String> {
    let without = [&run.sets[..], &["synthetic_requests=false".to_owned()]].concat();
    let is_enough = survey.cluster.model.objects.synthetic_traffic.is_some()
        && survey.findings.iter().filter(|it| it.run.sets == run.sets).all(|it| it.impact.shows_without_requests)
        && simulator.source.model_variation(SCENARIO, &[changes.sets(), without.clone()].concat()).is_ok();
    if is_enough { without } else { run.sets.clone() }
}

/// Searches for the changes that keep rollouts and drains from dropping requests. One search covers the rollouts of all
/// workloads. A drain is searched only for the weaknesses that no rollout shows.
fn search_dropped_requests(
    survey: &Survey,
    weaknesses: &[Weakness],
    simulator: &Simulator<'_>,
    changes: &mut AccumulatedChanges,
    searched: &mut SortedMap<Vec<String>, Vec<String>>,
) -> Result<(), StudyError> {
    let mut by_case: SortedMap<usize, Vec<&Finding>> = SortedMap::new();
    for finding in weaknesses.iter().filter(|weakness| weakness.is_fixable_drop()).map(Weakness::main) {
        by_case.entry(finding.run.case).or_default().push(finding);
    }
    for (case, findings) in by_case.iter() {
        (simulator.progress.on_phase)(AuditPhase::SearchingDropFixes);
        let (case, cluster) = (&survey.cluster.cases[*case], &survey.cluster);
        let roots = || findings.iter().map(|finding| &finding.impact.root);
        let rollouts = (case.first.scope == Scope::Rollout).then(|| dropped_requests::rollouts_of(roots(), cluster));
        let incident = [rollouts.unwrap_or_default(), case.sets(), vec![dropped_requests::objective()]].concat();
        let objects = findings.iter().flat_map(|it| it.context.root_objects.iter().chain(&it.context.cause_objects));
        let objects: Vec<Subject> = objects.cloned().collect();
        // A loss within the limit does not justify more replicas or another update strategy.
        let is_exempt =
            |cause: Cause, it: &EditedObject| !cause.has(Trait::FixedByDraining) || !it.concerns_any(&objects);
        let load = |sets: &[String]| simulator.source.model_variation(SCENARIO, &[sets, &incident].concat()).ok();
        let earlier = changes.sets();
        changes.extend(&load, &is_exempt, SEARCH_PLACEMENTS_MIN.min(simulator.placements), simulator.runner)?;
        let added: Vec<String> = changes.sets().into_iter().filter(|set| !earlier.contains(set)).collect();
        findings.iter().for_each(|it| searched.entry(it.run.sets.clone()).or_default().extend(added.clone()));
    }
    Ok(())
}

/// Returns one run for each incident of `findings`. Zonal incidents come first, because their fixes usually
/// cover node failures too. Ties go to the incident with the most findings.
fn runs_to_fix<'s>(survey: &Survey, findings: impl Iterator<Item = &'s Finding>) -> Vec<PlannedRun> {
    let mut findings: Vec<&Finding> = findings.collect();
    let mut counts: SortedMap<&[String], usize> = SortedMap::new();
    findings.iter().for_each(|finding| *counts.entry(&finding.run.sets).or_default() += 1);
    findings.compact_sort_by_key(|finding| {
        let (case, count) = (survey.case_of(finding), counts[&finding.run.sets[..]]);
        (
            finding.run.case > 0,
            case.is_secondary(),
            case.first.scope != Scope::Zone,
            case.needs_target(),
            Reverse(count),
        )
    });
    let mut runs: Vec<PlannedRun> = Vec::new();
    for finding in findings {
        if runs.len() < SEARCHES_PER_ROUND_MAX && runs.iter().all(|run| run.sets != finding.run.sets) {
            runs.push(PlannedRun { replication: finding.first_replication, ..finding.run.clone() });
        }
    }
    runs
}

/// Returns the expected number of the findings that fail the audit, and their expected harm in seconds.
fn deciding_harm(survey: &Survey) -> [f64; 2] {
    let deciding = || survey.findings.iter().filter(|finding| finding.decides());
    [deciding().map(|finding| finding.chance).sum(), deciding().map(expected_harm_s).sum()]
}
