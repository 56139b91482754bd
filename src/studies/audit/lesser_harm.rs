//! Finds the harm that no target forbids, but that an owner would want to know. It is named on the first screen with its
//! fix, and does not decide.
//!
//! This file reads the runs: replicas that are missing for long, in over 1 in 10 placements of an incident without a target on
//! that. `configured` adds what follows from the configuration, and `guessed_calls` the public services that probably fail too.
//!
//! Only `lost-egress`, `lost-spread` and zone rebalancing get a patch.

mod configured;
mod guessed_calls;

use super::findings::Finding;
use super::schedule::PlannedRun;
use super::survey::{Simulator, Survey};
use super::weaknesses::Weakness;
use crate::studies::shared::cluster_incidents::Scope;
use crate::studies::shared::impact::Impact;
use crate::studies::shared::root_cause::WeaknessId;
use reports::answer::Entry;
use reports::diagnosis::Cause;
use reports::results::audit::Harm;
use reports::results::short_answer::Place;
use reports::results::study_result::label::Label;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use sim_study::is_frequent;

/// The most causes in the answer of an audit that passes.
const LEADING_CAUSES: usize = 3;

pub(super) fn findings(survey: &Survey, simulator: &Simulator<'_>) -> Vec<Finding> {
    let mut findings =
        [configured::findings(survey, simulator), simulated(survey), guessed_calls::findings(survey)].concat();
    findings.retain(|it| !survey.cluster.is_stand_in || it.holds_in_any_cluster());
    findings.retain(|it| survey.cluster.has_application || it.impact.harm == Harm::LostEgress);
    findings
}

/// Returns a finding for each cause that does harm in more placements of a single incident than a limit allows.
fn simulated(survey: &Survey) -> Vec<Finding> {
    let mut hits: SortedMap<(usize, &WeaknessId), Vec<(&PlannedRun, &Impact)>> = SortedMap::new();
    let mut placements: SortedMap<usize, SortedSet<u32>> = SortedMap::new();
    for (run, outcome) in &survey.runs {
        let case = &survey.cluster.cases[run.case];
        if !case.is_secondary() && case.first.scope != Scope::Rollout {
            placements.entry(run.case).or_default().insert(run.replication);
            outcome.lesser.iter().for_each(|it| hits.entry((run.case, &it.cause.id)).or_default().push((run, it)));
        }
    }
    let mut findings = Vec::new();
    for ((case, _), found) in hits.iter() {
        let harmful: SortedSet<u32> = found.iter().map(|(run, _)| run.replication).collect();
        let (chance, (run, impact)) = (harmful.len() as f64 / placements[case].len() as f64, found[0]);
        if is_frequent(chance) {
            let (Impact { service, harm, cause, .. }, title) = (impact, survey.cluster.cases[*case].title());
            let explanation = format!("in {title}, {service} {}: {}", harm.words().1, cause.text);
            findings.push(named(survey, Impact { explanation, ..impact.clone() }, run.clone(), chance, None));
        }
    }
    findings
}

/// Creates a finding whose fix is `fix`, or else the first sentence of its cause's usual fix.
fn named(survey: &Survey, impact: Impact, run: PlannedRun, chance: f64, fix: Option<String>) -> Finding {
    let usual = crate::studies::shared::fixes::obstacle::usual_fix(impact.cause.id.kind);
    let mut finding = Finding::observed(survey, impact, run, chance);
    finding.usual_fix = fix.or(Some(usual));
    finding
}

/// Returns one entry for each kind of cause that no deciding weakness has. The answer has the first few, or
/// only the first if the verdict `is_missed`.
pub(super) fn entries(survey: &Survey, weaknesses: &[Weakness], is_missed: bool) -> Vec<Entry> {
    let mut by_kind: SortedMap<Cause, Vec<&Finding>> = SortedMap::new();
    for finding in survey.dropped.iter().filter(|it| it.usual_fix.is_some() && it.accepted.is_none()) {
        if !weaknesses.iter().any(|it| it.decides && it.id == finding.impact.cause.id) {
            by_kind.entry(finding.impact.cause.id.kind).or_default().push(finding);
        }
    }
    let mut causes: Vec<Vec<&Finding>> = by_kind.into_values().collect();
    causes.compact_sort_by_key(|findings| std::cmp::Reverse(findings[0].impact.harm));
    let entry = |(position, findings): (usize, &Vec<&Finding>)| {
        let (first, objects) = (findings[0], SortedSet::from_iter(findings.iter().map(|it| &it.impact.cause.id)));
        let more = if objects.len() > 1 { format!(" ({} such cases)", objects.len()) } else { String::new() };
        let text = format!("{}{more}. {}", first.impact.explanation, first.usual_fix.as_deref().unwrap_or_default());
        match first.impact.cause.id.kind {
            Cause::GuessedCall => Label::Caveat.entry(text),
            Cause::NoReadinessProbe => Entry::also(text),
            _ => Label::Caveat
                .entry(text)
                .placed(Place::answer_if(position < if is_missed { 1 } else { LEADING_CAUSES })),
        }
    };
    causes.iter().enumerate().map(entry).collect()
}
