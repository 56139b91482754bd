//! Makes findings of thin margins, and of the crashes in a snapshot.
//!
//! They are measured, so they need no statistical test. One rehearsal of each shows its harm, and the same rehearsal
//! tests its fix.

use super::findings::Finding;
use super::harm::Outcome;
use super::schedule::PlannedRun;
use super::survey::{Cluster, Simulator, Survey};
use crate::studies::shared::cluster_incidents::{Event, Incident};
use crate::studies::shared::impact::{Impact, source_of};
use crate::studies::shared::margins::{Crash, Margin, Resource, service_of};
use crate::studies::shared::root_cause::{RootCause, WeaknessId};
use reports::diagnosis::{Cause, Subject};
use reports::results::audit::Harm;
use sim_study::StudyError;

/// The most margins that are rehearsed, the thinnest first. The others are reported without a downtime.
const REHEARSALS_MAX: usize = 12;
const EVENTS: [(Resource, Event); 2] = [(Resource::Memory, Event::MemoryGrowth), (Resource::Startup, Event::SlowStart)];

/// Returns an incident for each resource that has a margin.
pub(super) fn incidents(margins: &[Margin]) -> impl Iterator<Item = Incident> {
    let judged = EVENTS.into_iter().filter(|(resource, _)| margins.iter().any(|it| it.resource == *resource));
    judged.map(|(_, event)| Incident::of_margin(event))
}

/// Returns the margins that need a fix.
pub(super) fn to_widen(survey: &Survey) -> Vec<&Margin> {
    let decides = |margin: &&Margin| {
        let id = weakness_id(&survey.cluster, margin.workload, margin.cause());
        margin.decides() && survey.findings.iter().any(|it| it.decides() && it.impact.cause.id == id)
    };
    survey.cluster.margins.iter().filter(decides).collect()
}

/// Adds the findings of margins and crashes to a survey.
pub(super) fn add_findings(survey: &mut Survey, simulator: &Simulator<'_>) -> Result<(), StudyError> {
    let cluster = &survey.cluster.clone();
    // A probe that kills starts already has its weakness from the runs.
    let is_known = |margin: &Margin| {
        let id = weakness_id(cluster, margin.workload, Cause::LivenessProbe);
        let covers = |it: &Finding| (it.decides() || it.accepted.is_some()) && it.impact.cause.id == id;
        margin.resource == Resource::Startup && margin.spare() < 0.0 && survey.findings.iter().any(covers)
    };
    let thin: Vec<&Margin> = cluster.margins.iter().filter(|margin| margin.is_thin() && !is_known(margin)).collect();
    let runs: Vec<PlannedRun> = thin.iter().map(|margin| rehearsal(margin, cluster)).collect();
    let outcomes = rehearse(cluster, &runs, simulator)?;
    for ((margin, run), outcome) in thin.into_iter().zip(runs).zip(outcomes) {
        let cause = root_cause(cluster, margin.workload, margin.cause(), margin.describe(&cluster.model));
        let usual = if margin.resource == Resource::Startup { Harm::BlockedOperation } else { Harm::Restarts };
        let mut impacts = impacts(&cause, usual, outcome.as_ref());
        if let Some(excuse) = margin.excuse() {
            impacts.iter_mut().for_each(|it| it.explanation = format!("{}, but {excuse}", it.explanation));
        }
        survey.runs.extend(outcome.map(|_| (run.clone(), Outcome::default())));
        add(survey, impacts, &run, margin.decides());
    }
    for Crash { workload, cause, text } in Crash::all(&cluster.model) {
        let at_rest = PlannedRun::at_rest();
        add(survey, impacts(&root_cause(cluster, workload, cause, text), Harm::Restarts, None), &at_rest, true);
    }
    Ok(())
}

/// Repeats the rehearsals of `before` on the changed cluster, and adds a finding for each that still does harm.
pub(super) fn test_fixes(before: &Survey, after: &mut Survey, simulator: &Simulator<'_>) -> Result<(), StudyError> {
    let (old, new) = (&before.cluster, &after.cluster.clone());
    let is_widened = |margin: &&Margin| {
        let mut same = new.margins.iter().filter(|it| it.identity(&new.model) == margin.identity(&old.model));
        // The rehearsal of a sidecar is a crash loop, which no limit prevents.
        !margin.is_sidecar && same.all(|it| !it.is_thin())
    };
    let widened: Vec<&Margin> = to_widen(before).into_iter().filter(is_widened).collect();
    let in_new = |margin: &&Margin| PlannedRun { case: case_of(margin, new), ..rehearsal(margin, old) };
    let runs: Vec<PlannedRun> = widened.iter().map(in_new).collect();
    for ((margin, run), outcome) in widened.iter().zip(&runs).zip(rehearse(new, &runs, simulator)?) {
        let text = format!("the {} still runs out", margin.title(&old.model));
        let cause = root_cause(old, margin.workload, margin.cause(), text);
        let is_harmed = outcome.as_ref().is_some_and(|it| it.has_restarts);
        add(after, if is_harmed { impacts(&cause, Harm::Restarts, outcome.as_ref()) } else { Vec::new() }, run, true);
    }
    Ok(())
}

fn case_of(margin: &Margin, cluster: &Cluster) -> usize {
    cluster.cases.iter().position(|case| EVENTS.contains(&(margin.resource, case.first.event))).unwrap_or(0)
}

/// Returns the run that uses up a margin. It has no `--set` arguments if there is none.
fn rehearsal(margin: &Margin, cluster: &Cluster) -> PlannedRun {
    let sets = margin.rehearsal(&cluster.model).unwrap_or_default();
    PlannedRun { case: case_of(margin, cluster), sets, zone: None, replication: 0, at_risk: Vec::new() }
}

fn rehearse(
    cluster: &Cluster,
    runs: &[PlannedRun],
    simulator: &Simulator<'_>,
) -> Result<Vec<Option<Outcome>>, StudyError> {
    let mut outcomes = simulator.runner.parallel_map(&runs[..runs.len().min(REHEARSALS_MAX)], |run| {
        if run.sets.is_empty() { Ok(None) } else { simulator.simulate_one(cluster, run) }
    })?;
    outcomes.resize(runs.len(), None);
    Ok(outcomes)
}

pub(super) fn weakness_id(cluster: &Cluster, workload: usize, kind: Cause) -> WeaknessId {
    WeaknessId { kind, object: Subject::Workload(service_of(&cluster.model, &cluster.graph, workload)) }
}

fn root_cause(cluster: &Cluster, workload: usize, kind: Cause, text: String) -> RootCause {
    let id = weakness_id(cluster, workload, kind);
    RootCause {
        source: source_of(&cluster.model, id.service().unwrap_or_default(), Some(workload)),
        ..RootCause::new(kind, id.object, text)
    }
}

/// Returns the outages that start at the object of `cause` in its rehearsal. If that object does not exceed its limit,
/// its harm is `usual`.
fn impacts(cause: &RootCause, usual: Harm, outcome: Option<&Outcome>) -> Vec<Impact> {
    let root = cause.id.service().unwrap_or_default().to_owned();
    let own = Impact::without_downtime(root.clone(), usual, cause.clone());
    let outages = outcome.iter().flat_map(|it| &it.impacts).filter(|it| it.harm == Harm::Outage && it.root == root);
    let outage = |it: &Impact| Impact {
        service: it.service.clone(),
        harm: Harm::Outage,
        downtime_s: it.downtime_s,
        is_unfinished: it.is_unfinished,
        ..own.clone()
    };
    let mut impacts: Vec<Impact> = outages.map(outage).collect();
    if impacts.iter().all(|it| it.service != root) {
        impacts.push(own);
    }
    impacts
}

fn add(survey: &mut Survey, impacts: Vec<Impact>, run: &PlannedRun, decides: bool) {
    for impact in impacts {
        let mut finding = Finding::observed(survey, impact, run.clone(), 1.0);
        finding.counts = decides && finding.accepted.is_none();
        survey.findings.push(finding);
    }
}
