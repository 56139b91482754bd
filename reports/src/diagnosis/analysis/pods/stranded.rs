//! Explains the pods that stay Pending indefinitely, because a volume or a DaemonSet ties them to a full node or zone.

use super::indexed_run::IndexedRun;
use super::time_attribution::PhaseSpan;
use super::unmanaged;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::plan::ZoneId;
use sim_eks::quantity::counted;
use sim_eks::record::{EventKind, StrandedPods, StrandingReason};

/// Returns the causes of the stranded pods that `is_counted` selects. Amounts are pod counts.
pub(super) fn causes(run: &IndexedRun<'_>, is_counted: fn(&StrandedPods) -> bool) -> Vec<Part> {
    let stranded = run.record.details.stranded_pods.iter().filter(|stranded| is_counted(stranded));
    stranded.map(|stranded| cause_of(run, stranded).scaled(f64::from(stranded.pods))).collect()
}

/// Blames the lack of a node in the zone of a pod's volume, if the pod is still stranded there when the run ends.
pub(super) fn empty_zone_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Option<Part> {
    let volume_zone = span.wait.volume_zone.filter(|_| span.wait.is_unfinished)?;
    let stranded = run.record.details.stranded_pods.iter().find(|it| {
        it.workload == span.workload()
            && matches!(it.reason, StrandingReason::EmptyZone { zone, .. } if zone == volume_zone)
    })?;
    Some(cause_of(run, stranded))
}

fn cause_of(run: &IndexedRun<'_>, stranded: &StrandedPods) -> Part {
    let (workload, name) = (stranded.workload, run.workload_display_name(stranded.workload));
    let full_name = run.model.workload_full_name(workload);
    let mut part = match stranded.reason {
        StrandingReason::EmptyZone { zone, node_group } => {
            let (group, reason) = explain_empty_zone(run, zone, node_group);
            let text = format!("the zone of an EBS volume of {name} is left without a node, because {reason}");
            let detail = format!("in one run, the volume is in {}", run.zone_name(zone));
            Part::new(Stage::Scheduling, Cause::ZoneWithoutNode, Subject::NodeGroup(group), 1.0, text)
                .with_detail(detail)
        }
        StrandingReason::FullZone(zone) => {
            let text =
                format!("no node in the zone of an EBS volume of {name} can take its pod, and no node is added there");
            let detail = format!("in one run, the volume is in {}", run.zone_name(zone));
            run.workload_part(workload, Stage::Scheduling, Cause::NoSpareCapacity, text).with_detail(detail)
        }
        StrandingReason::NoNode => return cause_of_job(run, workload),
        _ => unmanaged::low_priority_cause(run, workload),
    };
    let kind =
        if stranded.reason == StrandingReason::FullNode { EventKind::PodNoRoom } else { EventKind::PodBoundToZone };
    let mut events = run.events_of_kind(kind).iter();
    let event = events.rfind(|it| run.event_details(it).is_some_and(|it| it.workload.as_ref() == Some(&full_name)));
    part.workload = Some(full_name);
    part.with_events(run.causal_chain_ids(event.map(|event| event.id)))
}

/// Returns the name of a node group, and a clause on why it has no node in `zone`.
fn explain_empty_zone(run: &IndexedRun<'_>, zone: ZoneId, node_group: usize) -> (String, String) {
    let group = &run.model.cluster.node_groups[node_group];
    let (name, zones) = (&group.name, group.zones.len());
    let reason = match () {
        () if !group.zones.contains(&zone) => "no node group that can run the pod has a subnet there".to_owned(),
        () if group.pool.is_some() => format!("NodePool {name} launches none"),
        () if (group.desired as usize) < zones => {
            format!("node group {name} has {} for {}", counted(group.desired as usize, "node"), counted(zones, "zone"))
        }
        () if group.stays_uneven => format!("node group {name} does not rebalance its zones"),
        () => format!("node group {name} does not keep a node in each of its zones"),
    };
    (name.clone(), reason)
}

/// Explains why a Job never gets a node. The Jobs of a CronJob share its name, so that they have one cause.
fn cause_of_job(run: &IndexedRun<'_>, workload: usize) -> Part {
    let name = run.spec().workload(workload).declared_name();
    let waits = run
        .all_pod_waits()
        .into_iter()
        .filter(|it| run.spec().workload(it.workload).declared_name() == name)
        .min_by_key(|it| it.workload);
    let span = waits.and_then(|all| PhaseSpan::all_of_wait(all, all.waits.first()?).last());
    let diagnosed =
        span.and_then(|span| super::phases::diagnose_phase(run, &span).into_iter().find(|it| !it.is_ordinary));
    let mut part = diagnosed.unwrap_or_else(|| {
        run.workload_part(
            workload,
            Stage::Scheduling,
            Cause::NoSpareCapacity,
            format!("no node can run the pods of {name}"),
        )
    });
    if matches!(part.subject, Subject::Workload(_)) {
        part.subject = Subject::Workload(name.clone());
    }
    (part.workload, part.amount) = (Some(name), 1.0);
    part
}
