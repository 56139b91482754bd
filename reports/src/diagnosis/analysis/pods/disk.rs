//! Diagnoses the evictions and failed image pulls that a lack of disk space causes.

use super::indexed_run::IndexedRun;
use super::phases::part_blaming_cluster;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::model::RootVolume;
use sim_eks::record::{EventKind, TimelineEvent};

/// The kinds of event with which a kubelet evicts a pod for its disk.
pub(super) const EVICTIONS: [EventKind; 2] = [EventKind::DiskEvicted, EventKind::DiskLimit];

/// Splits `disk.evicted` by cause. Amounts are pod counts.
pub(super) fn diagnose_evictions(run: &IndexedRun<'_>) -> Vec<Part> {
    let events = EVICTIONS.iter().flat_map(|kind| run.events_of_kind(*kind));
    events.map(|event| eviction_cause(run, event).scaled(event.count as f64)).collect()
}

/// Returns the cause of one of [`EVICTIONS`].
pub(super) fn eviction_cause(run: &IndexedRun<'_>, event: &TimelineEvent) -> Part {
    let part = exceeded_limit_cause(run, event).or_else(|| root_volume_cause(run, event)).unwrap_or_else(|| {
        part_blaming_cluster(Cause::DiskPressure, "node disks fill up (DiskPressure), so the kubelets evict pods")
    });
    part.with_events(run.causal_chain_ids(Some(event.id)))
}

fn exceeded_limit_cause(run: &IndexedRun<'_>, event: &TimelineEvent) -> Option<Part> {
    let workload = run.workload_of_event(event).filter(|_| event.is(EventKind::DiskLimit))?;
    let limit = run.model.workload(workload)?.template.ephemeral_storage.limit_mib?;
    let name = run.workload_display_name(workload);
    let text = format!("{name} exceeds its ephemeral storage limit of {limit}Mi, so the kubelet evicts it");
    Some(run.workload_part(workload, Stage::Other, Cause::EphemeralStorageLimit, text))
}

/// Blames a node group's root volume, if `event` follows from images and pods that fill it, and not from a fault.
pub(super) fn root_volume_cause(run: &IndexedRun<'_>, event: &TimelineEvent) -> Option<Part> {
    let mut chain = run.causal_chain(Some(event.id));
    let shortage = chain.find(|event| event.is_any(&[EventKind::DiskPressure, EventKind::DiskFull]))?;
    let index = run.node_group_of_event(shortage)?;
    let group = &run.model.cluster.node_groups[index];
    let gib = RootVolume::smallest_of(run.model, index)?.gib;
    let effect =
        if shortage.is(EventKind::DiskFull) { "image pulls fail" } else { "nodes report DiskPressure and evict pods" };
    let text = format!(
        "the {gib} GiB root volume of {} is too small for its pods' images and ephemeral storage, so {effect}",
        group.name
    );
    let detail = format!(
        "an unpacked image is assumed to take up to {} times its download size (image.unpacked)",
        run.model.parameters.image.unpacked
    );
    let part = Part::new(Stage::Other, Cause::RootVolume, Subject::NodeGroup(group.name.clone()), 1.0, text);
    Some(part.with_detail(detail).with_events(run.causal_chain_ids(Some(event.id))))
}
