//! Diagnoses pods that wait for a ReadWriteOnce volume that a running pod keeps on another node.

use super::indexed_run::IndexedRun;
use super::phases::part_blaming_workload;
use super::time_attribution::PhaseSpan;
use crate::diagnosis::{Cause, Part};
use sim_eks::record::EventKind;

/// Returns the setting that requires one volume to be attached to two nodes at once. Returns `None` if the pod gets the
/// volume, or if no running pod holds it.
pub(super) fn claim_conflict_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Option<Part> {
    let (index, workload) = (span.workload(), run.spec().workload(span.workload()));
    let claim = workload.shared_volume_claims().first()?;
    let mut shortages = span.workload_waits.shortages.iter();
    let is_holder_serving = !shortages.any(|shortage| shortage.serving == 0 && shortage.until >= run.end);
    if !span.wait.is_unfinished || span.next_phase().is_some() || !is_holder_serving {
        return None;
    }
    let refusal = run.most_frequent_workload_event(index, &[EventKind::VolumeWait], (span.wait.from(), run.end))?;
    let mut updates = run.events_of_kind(EventKind::DeploymentUpdated).iter();
    let is_updated =
        updates.any(|update| update.first <= span.window.0 && run.workload_of_event(update) == Some(index));
    let name = run.workload_display_name(index);
    let (cause, text) = if is_updated && workload.keeps_claim_during_rollout() {
        let text = format!(
            "the rolling update of {name} can never finish: an old pod keeps the ReadWriteOnce claim {claim} until a \
             new pod, which needs that claim on another node, is Ready"
        );
        (Cause::RolloutStrategy, text)
    } else {
        let text = format!(
            "the replicas of {name} share the ReadWriteOnce claim {claim}, so a pod on a second node can never start"
        );
        (Cause::VolumeAttachment, text)
    };
    Some(part_blaming_workload(run, span, cause, text).with_events([refusal.id]))
}
