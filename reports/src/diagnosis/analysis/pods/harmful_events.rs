//! Explains the harms that are counted from their events: lost work, DaemonSets that cannot start, overloads of DNS and
//! refused operations.

use super::blockers;
use super::indexed_run::IndexedRun;
use super::preconditions::{PodRemovalReason, find_disruption, zone_rebalancing_cause};
use crate::diagnosis::analysis::events::describe_event;
use crate::diagnosis::analysis::ip_addresses::exhausted_subnet_cause;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::record::{EventKind, HarmKind, SUBNET_IS_FULL, TimelineEvent};

/// Returns the cause of each event that is `harm`. Amounts are counts of events.
pub(in crate::diagnosis::analysis) fn diagnose(run: &IndexedRun<'_>, harm: HarmKind) -> Vec<Part> {
    let part = |event: &TimelineEvent| {
        let name = run.event_details(event).and_then(|details| details.workload.as_ref());
        let workload = (0..run.model.workload_count()).find(|it| Some(&run.model.workload_full_name(*it)) == name);
        let part = match (harm, workload) {
            (HarmKind::FailedJob | HarmKind::LostBarePod, Some(workload)) => lost_work_cause(run, workload, event),
            (HarmKind::BlockedDaemonPods, Some(set)) => {
                Part { workload: name.cloned(), ..start_blocker(run, set, event) }
            }
            (HarmKind::FailedLookups, _) => match run.find_workload_index("kube-system/coredns") {
                Some(coredns) => run.workload_part(coredns, Stage::Connection, Cause::ClusterDns, event.text.clone()),
                None => Part::new(Stage::Connection, Cause::ClusterDns, Subject::Cluster, 1.0, &event.text),
            },
            _ => refusal_cause(run, event),
        };
        part.scaled(event.count as f64).with_events(run.causal_chain_ids(Some(event.id)))
    };
    harm.events(run.model, run.record).map(part).collect()
}

fn lost_work_cause(run: &IndexedRun<'_>, workload: usize, event: &TimelineEvent) -> Part {
    let (name, job) = (run.spec().workload(workload).declared_name(), &run.model.deployments[workload].control.job);
    let victims = match job {
        Some(job) => format!("pods of the Job {name}, whose backoffLimit is {}", job.backoff_limit),
        None => format!("the bare pod {name}, and nothing runs it again"),
    };
    let action = match find_disruption(run, workload, event.cause) {
        Some((PodRemovalReason::ZoneRebalancing, cause)) => {
            return Part { workload: Some(name), ..zone_rebalancing_cause(run, cause, &victims) };
        }
        Some((_, cause)) if cause.is(EventKind::AutoscalerRemoves) => "the Cluster Autoscaler evicts",
        Some((_, cause)) if cause.is_any(&[EventKind::KarpenterReplacesDrifted, EventKind::KarpenterExpired]) => {
            "Karpenter evicts"
        }
        Some((PodRemovalReason::Consolidation, _)) => "Karpenter evicts",
        Some((PodRemovalReason::Drain, _)) => "a drain evicts",
        _ => "a disruption stops",
    };
    let is_undisturbed = run.event_by_id(event.cause).is_none_or(|cause| cause.is(EventKind::JobCreated));
    let (cause, text) = match job {
        Some(job) if job.failures > 0.0 && is_undisturbed => {
            (Cause::Fault, format!("the pods of the Job {name} exit with more errors than its backoffLimit allows"))
        }
        _ => (Cause::EvictedWork, format!("{action} {victims}")),
    };
    let part = run.workload_part(workload, Stage::Eviction, cause, text);
    Part { subject: Subject::Workload(name.clone()), workload: Some(name), ..part }
}

fn start_blocker(run: &IndexedRun<'_>, set: usize, event: &TimelineEvent) -> Part {
    let failed_pulls = [EventKind::PodNoImage, EventKind::PodNoService, EventKind::AwsNoImage, EventKind::DiskFull];
    match run.event_by_id(event.cause) {
        Some(blocker) if blocker.is_any(&failed_pulls) => blockers::image_pull_blocker(run, set, blocker),
        Some(blocker) if blocker.is(EventKind::PodNoAddress) => {
            blockers::ip_address_blocker(run, blocker, run.measured_period())
        }
        None => blockers::ip_address_blocker(run, event, run.measured_period()),
        Some(_) => run.workload_part(set, Stage::Other, Cause::Other, describe_event(run.model, run.record, event)),
    }
}

fn refusal_cause(run: &IndexedRun<'_>, event: &TimelineEvent) -> Part {
    let details = run.event_details(event);
    if details.is_some_and(|details| details.reason.as_deref() == Some(SUBNET_IS_FULL)) {
        return Part { text: event.text.clone(), ..exhausted_subnet_cause(run.model) };
    }
    let (cause, subject) = match details.and_then(|details| details.node_group.clone()) {
        Some(group) if event.is(EventKind::GroupNoAmi) => (Cause::AmiFamily, Subject::NodeGroup(group)),
        Some(group) => (Cause::VersionSkew, Subject::NodeGroup(group)),
        None if event.is(EventKind::ControlPlaneTooLarge) => (Cause::EtcdQuota, Subject::Cluster),
        None => (Cause::Other, Subject::Cluster),
    };
    Part::new(Stage::Other, cause, subject, 1.0, describe_event(run.model, run.record, event))
}
