//! Finds the harm that keeps every service within its limit, but that `ekssim run` would judge or an owner would want to
//! know. It is named on the first screen with its fix, and does not decide.
//!
//! This file reads the runs. `configured` adds what follows from the configuration, and `guessed_calls` the public services
//! that probably fail too.
//!
//! Only `lost-egress`, `lost-spread` and zone rebalancing get a patch. Missing replicas, restarts and saturated CPU
//! count if they occur in over 1 in 10 placements.

mod configured;
mod guessed_calls;

use super::findings::Finding;
use super::harm::Outcome;
use super::schedule::{Case, PlannedRun};
use super::survey::{Simulator, Survey};
use super::weaknesses::Weakness;
use crate::studies::shared::cluster_incidents::{Event, Scope};
use crate::studies::shared::impact::{Impact, operation_impacts};
use crate::studies::shared::root_cause::WeaknessId;
use reports::answer::Entry;
use reports::diagnosis::Cause;
use reports::results::audit::Harm;
use reports::results::short_answer::Place;
use reports::results::study_result::label::Label;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, SERVICE_RECOVERY};
use sim_eks::spec::ServiceGraph;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use sim_study::is_frequent;

/// The objectives of the built-in scenario `steady-state`, as a metric, its highest value and the harm beyond that.
const AT_REST: &[(&str, f64, Harm)] = &[
    ("workload.degraded", 600.0, Harm::MissingReplicas),
    ("pods.restarts.max", 1.0, Harm::Restarts),
    ("memory.evicted", 0.0, Harm::Restarts),
    ("disk.evicted", 0.0, Harm::Restarts),
    ("cpu.saturated", 300.0, Harm::SaturatedCpu),
];
/// Likewise of `zone-outage`.
const IN_FAILURE: &[(&str, f64, Harm)] = &[(SERVICE_RECOVERY, 600.0, Harm::MissingReplicas)];
/// The most causes in the answer of an audit that passes.
const LEADING_CAUSES: usize = 3;

/// Returns the harm in one run to the services that have no other impact in `outcome`.
pub(super) fn impacts(
    model: &Model,
    graph: &ServiceGraph,
    record: &DetailedRecord,
    case: &Case,
    outcome: &Outcome,
) -> Vec<Impact> {
    let objectives = match case.first.event {
        _ if case.second.is_some() || case.first.is_in_quiet_hour => &[],
        Event::SteadyState => AT_REST,
        Event::NodeFailure | Event::SpotWave | Event::ZoneOutage | Event::NatOutage => IN_FAILURE,
        _ => &[],
    };
    let mut impacts = Vec::new();
    for &(metric, most, harm) in objectives {
        if record.measures.iter().any(|it| it.name == metric && it.value > Some(most)) {
            impacts.extend(operation_impacts(model, graph, record, metric, harm));
        }
    }
    // A dump's broken pods are defects already.
    let is_known = |service: &String| {
        outcome.impacts.iter().any(|it| it.service == *service)
            || model.objects.defects.iter().any(|it| it.kind.is_status_of_pods() && it.object == *service)
    };
    impacts.retain(|impact| !is_known(&impact.service));
    impacts
}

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
    for ((case, id), found) in hits.iter() {
        let harmful: SortedSet<u32> = found.iter().map(|(run, _)| run.replication).collect();
        let (chance, (run, impact)) = (harmful.len() as f64 / placements[case].len() as f64, found[0]);
        if is_frequent(chance) && (*case == 0 || !hits.contains_key(&(0, *id))) {
            let (Impact { service, harm, cause, .. }, title) = (impact, survey.cluster.cases[*case].title());
            let explanation = format!("in {title}, {service} {}: {}", harm.words().1, cause.text);
            let objectives =
                (if *case == 0 { AT_REST } else { IN_FAILURE }).iter().filter(|(.., beyond)| beyond == harm);
            let suffix = if *harm == Harm::Restarts { " if measured" } else { "s" };
            let mut run = run.clone();
            run.sets.extend(objectives.map(|(metric, most, _)| format!("objectives+={metric}<={most}{suffix}")));
            let fix = (*harm == Harm::LostTime)
                .then(|| "Its pods there stay Ready. Set service_limits.time_lost to make this count".to_owned());
            findings.push(named(survey, Impact { explanation, ..impact.clone() }, run, chance, fix));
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
