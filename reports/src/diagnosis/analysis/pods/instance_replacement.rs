//! Explains the time that pods wait for an Auto Scaling group to replace lost instances.

use super::indexed_run::IndexedRun;
use super::time_attribution::PhaseSpan;
use crate::diagnosis::cause::Trait;
use crate::diagnosis::{Part, Stage};
use sim_eks::record::{EventKind, TimelineEvent, WaitPhase};

/// Adds Auto Scaling's health check to the explanation of an unschedulable pod, if the pod waited for the launch of a
/// replacement instance. The cause is unchanged, because with free capacity on another node the pod would not have
/// waited.
pub(super) fn add_wait_for_replacement(run: &IndexedRun<'_>, span: &PhaseSpan<'_>, part: &mut Part) {
    let lacks_node = part.stage != Stage::Precondition && part.cause.has(Trait::WaitsForLostNode);
    if !lacks_node || part.predates_fault || span.next_phase() != Some(WaitPhase::NodeLaunch) {
        return;
    }
    let detections = [EventKind::InstanceFoundTerminated, EventKind::InstanceImpaired];
    let Some(detection) = detections.into_iter().find_map(|kind| run.events_in_window(kind, span.window).next()) else {
        return;
    };
    let batch = full_batch_event(run, span);
    let wait = batch.map_or("Auto Scaling replaces a lost instance only after its health check", |event| &event.text);
    part.text = format!("{}; {wait}", part.text);
    part.stage = Stage::InstanceReplacement;
    part.evidence_event_ids.push(batch.unwrap_or(detection).id);
}

/// Returns the first `GroupBatchFull` event during the pod's wait, if any. The event means that an Auto Scaling group
/// postponed instance replacements to its next batch.
pub(super) fn full_batch_event<'r>(run: &IndexedRun<'r>, span: &PhaseSpan<'_>) -> Option<&'r TimelineEvent> {
    run.events_in_window(EventKind::GroupBatchFull, (span.wait.from(), span.window.1)).next()
}
