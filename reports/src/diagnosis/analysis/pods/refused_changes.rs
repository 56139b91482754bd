//! The part of a scale-out or a rollout in which the API refused the change.

use super::indexed_run::{IndexedRun, TimeWindow, window_seconds};
use super::{blockers, diagnose_scale_out, updates};
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::record::{EventKind, LastPod};
use sim_kernel::SimTime;

/// Splits `workload.growth`, which is `value` seconds, by cause. `last` is the pod that completed the scale-out.
pub(super) fn diagnose_growth(run: &IndexedRun<'_>, last: Option<&LastPod>, value: f64) -> Vec<Part> {
    let ends = [last.and_then(|pod| pod.serves).unwrap_or(run.end), run.end];
    let Some(wait) = wait_for_api(run, EventKind::DeploymentScaled, &ends, value) else {
        return diagnose_scale_out(run, last, value);
    };
    let last = last.map(|pod| LastPod { missed_since: wait.1, ..pod.clone() });
    with_wait(run, wait, diagnose_scale_out(run, last.as_ref(), (value - window_seconds(wait)).max(0.0)))
}

/// Splits `deployments.rollout`, which is `value` seconds, by cause.
pub(super) fn diagnose_rollout(run: &IndexedRun<'_>, value: f64) -> Vec<Part> {
    let completions = run.events_of_kind(EventKind::DeploymentRolledOut).iter().map(|event| event.last);
    match wait_for_api(run, EventKind::DeploymentUpdated, &Vec::from_iter(completions.chain([run.end])), value) {
        Some(wait) => {
            with_wait(run, wait, updates::diagnose_rollout_duration(run, (value - window_seconds(wait)).max(0.0)))
        }
        None => updates::diagnose_rollout_duration(run, value),
    }
}

/// Finds the wait of the change that was due `value` seconds before one of `ends`. An event of the kind `accepted` ends it.
fn wait_for_api(run: &IndexedRun<'_>, accepted: EventKind, ends: &[SimTime], value: f64) -> Option<TimeWindow> {
    let mut refusals = run.events_of_kind(EventKind::ChangeRefused).iter().map(|event| event.first);
    let due_at =
        refusals.find(|due_at| ends.iter().any(|end| (window_seconds((*due_at, *end)) - value).abs() < 1.0))?;
    let accepted_at = run.events_of_kind(accepted).iter().map(|event| event.first).find(|at| *at > due_at);
    Some((due_at, accepted_at.unwrap_or(run.end)))
}

fn with_wait(run: &IndexedRun<'_>, wait: TimeWindow, mut parts: Vec<Part>) -> Vec<Part> {
    let cause = blockers::api_outage_cause(run, wait).filter(|part| !part.is_ordinary).unwrap_or_else(|| {
        Part::new(Stage::Creation, Cause::Fault, Subject::Cluster, 1.0, "the API server refuses the change")
    });
    parts.push(Part { stage: Stage::Creation, ..cause.scaled(window_seconds(wait)) });
    parts
}
