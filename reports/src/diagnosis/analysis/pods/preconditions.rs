//! Explains why a workload lost replicas in the first place. It finds the trigger that removed the pods, such as a
//! drain, and the reason why several pods were affected at once. The diagnosis calls these causes preconditions.

use super::indexed_run::IndexedRun;
use super::{blockers, disk, memory, unmanaged};
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::objects::{UpdateStrategy, ZONE_LABEL};
use sim_eks::plan::ZoneId;
use sim_eks::quantity::show_duration;
use sim_eks::record::{EventKind, PodWait, Shortage, TimelineEvent, WaitPhase, WorkloadWaits};
use sim_eks::spec::Spec;
use sim_kernel::{SimDuration, SimTime};
use std::collections::BTreeSet;

/// The time for endpoints to reflect the loss of a pod.
const ENDPOINT_PROPAGATION_DELAY: SimDuration = SimDuration::from_secs(2);
/// Twice the length of EC2's two-minute Spot interruption notice.
const TWICE_SPOT_NOTICE_PERIOD: SimDuration = SimDuration::from_secs(240);

/// The reason why a pod was removed from a healthy node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PodRemovalReason {
    SpotInterruption,
    Consolidation,
    ZoneRebalancing,
    /// The deletion of the node group.
    NodeGroupDeletion,
    /// Any other drain: kubectl, a node group update, drift, expiry.
    Drain,
    Rollout,
    Preemption,
    MemoryPressure,
    /// The node ran out of memory and hung.
    NodeHang,
    /// DiskPressure, or the pod's own ephemeral storage limit.
    DiskPressure,
    /// A fault that targets pods.
    InjectedFault,
}

/// The replicas that were missing at one moment.
struct MissingReplicas<'w> {
    /// The history of missing replicas for the workload that most recently lost a replica.
    workload_waits: &'w WorkloadWaits,
    /// The wait of the most recently lost replica.
    latest_wait: &'w PodWait,
    /// The node and zone in which each missing replica had been running. A replica that only fails its probes has no
    /// entry, because its place is not why it is missing.
    previous_locations: Vec<(u32, ZoneId)>,
    missing: u32,
    desired: u32,
}

/// Returns the reason why a replica's previous pod was removed, and the timeline event that shows the reason. `wait`
/// describes the time for which the replica was missing.
fn find_removal_reason<'r>(
    run: &IndexedRun<'r>,
    waits: &WorkloadWaits,
    wait: &PodWait,
) -> Option<(PodRemovalReason, &'r TimelineEvent)> {
    let first = wait.steps.first()?;
    if first.phase == WaitPhase::Stopping {
        let evicted = |kinds| run.most_frequent_workload_event(waits.workload, kinds, (first.at, first.at));
        if let Some(event) = evicted(&[EventKind::MemoryEvicted]) {
            return Some((PodRemovalReason::MemoryPressure, event));
        }
        if let Some(event) = evicted(&disk::EVICTIONS) {
            return Some((PodRemovalReason::DiskPressure, event));
        }
    }
    find_disruption(run, waits.workload, removal_event_id(wait))
}

/// Searches the event `last` and its causes for the disruption that removed a pod of `workload`.
pub(super) fn find_disruption<'r>(
    run: &IndexedRun<'r>,
    workload: usize,
    last: Option<u32>,
) -> Option<(PodRemovalReason, &'r TimelineEvent)> {
    let mut drain = None;
    for event in run.causal_chain(last) {
        let found = match event.event_kind()? {
            EventKind::SpotNotice | EventKind::SpotRecommendation | EventKind::KarpenterInterrupted => {
                PodRemovalReason::SpotInterruption
            }
            EventKind::KarpenterRemovesUnderutilized
            | EventKind::KarpenterReplacesUnderutilized
            | EventKind::AutoscalerRemoves => PodRemovalReason::Consolidation,
            EventKind::GroupDeleted => PodRemovalReason::NodeGroupDeletion,
            EventKind::GroupRebalances => PodRemovalReason::ZoneRebalancing,
            EventKind::NodeDrain
            | EventKind::UpdateUpgrade
            | EventKind::KarpenterReplacesDrifted
            | EventKind::KarpenterExpired
            | EventKind::KarpenterRemovesSurplus
            | EventKind::FargatePatch => PodRemovalReason::Drain,
            EventKind::DeploymentUpdated if run.workload_of_event(event) == Some(workload) => PodRemovalReason::Rollout,
            EventKind::MemoryHang => PodRemovalReason::NodeHang,
            EventKind::PodPreempted => PodRemovalReason::Preemption,
            EventKind::FaultBegins if drain.is_none() => PodRemovalReason::InjectedFault,
            // Remember the drain, but keep searching: an earlier event may show what triggered it.
            EventKind::NodeDrained => {
                drain = Some((PodRemovalReason::Drain, event));
                continue;
            }
            // Stop here: earlier events in the chain explain why a node or pod was added, not why the pod was lost.
            EventKind::NodeReady
            | EventKind::NodeReplacementReady
            | EventKind::NodeReadyAgain
            | EventKind::DeploymentScaled => break,
            _ => continue,
        };
        return Some((found, event));
    }
    drain
}

/// Returns the timeline event from which to search for the reason why a replica's previous pod was removed.
fn removal_event_id(wait: &PodWait) -> Option<u32> {
    wait.steps.first().filter(|first| first.phase.is_on_failed_node()).and_then(|first| first.event).or(wait.origin)
}

/// Returns whether a replica is missing because a maintenance drain or a Spot interruption evicted its previous pod.
pub(super) fn was_caused_by_drain(run: &IndexedRun<'_>, waits: &WorkloadWaits, wait: &PodWait) -> bool {
    matches!(
        find_removal_reason(run, waits, wait),
        Some((PodRemovalReason::Drain | PodRemovalReason::NodeGroupDeletion | PodRemovalReason::SpotInterruption, _))
    )
}

/// Returns the setting that caused a pod's removal, as a `Part` of one second in the stage `Precondition`. Returns
/// `None` for injected faults, Spot interruptions and maintenance drains.
pub(super) fn pod_removal_cause(run: &IndexedRun<'_>, waits: &WorkloadWaits, wait: &PodWait) -> Option<Part> {
    let (trigger, event) = find_removal_reason(run, waits, wait)?;
    let (name, workload) = (run.workload_display_name(waits.workload), waits.workload);
    let cluster_part = |cause, text: String| Part::new(Stage::Precondition, cause, Subject::Cluster, 1.0, text);
    let part = match trigger {
        PodRemovalReason::Consolidation => {
            let autoscaler =
                if event.is(EventKind::AutoscalerRemoves) { "the Cluster Autoscaler" } else { "Karpenter" };
            cluster_part(
                Cause::Consolidation,
                format!("{autoscaler} removes underutilized nodes and evicts pods before their replacements are Ready"),
            )
        }
        PodRemovalReason::ZoneRebalancing => {
            zone_rebalancing_cause(run, event, "pods before their replacements are Ready").into_ordinary()
        }
        PodRemovalReason::Rollout => rollout_strategy_cause(run, workload),
        PodRemovalReason::Preemption => {
            let by = run
                .workload_of_event(event)
                .map_or_else(|| "another workload".to_owned(), |by| run.workload_display_name(by));
            let text = format!("{name} pods are preempted by higher-priority pods from {by}");
            run.workload_part(workload, Stage::Precondition, Cause::Preemption, text)
        }
        PodRemovalReason::MemoryPressure | PodRemovalReason::NodeHang => memory::oom_or_eviction_cause(run, event),
        PodRemovalReason::DiskPressure => disk::eviction_cause(run, event),
        PodRemovalReason::SpotInterruption
        | PodRemovalReason::NodeGroupDeletion
        | PodRemovalReason::Drain
        | PodRemovalReason::InjectedFault => {
            return None;
        }
    };
    Some(as_precondition(run, workload, part.with_events(run.causal_chain_ids(Some(event.id)))))
}

/// Blames the node group that `event` rebalances. `victims` is a noun phrase for the evicted pods.
pub fn zone_rebalancing_cause(run: &IndexedRun<'_>, event: &TimelineEvent, victims: &str) -> Part {
    let text = format!("an Auto Scaling group rebalances its zones (AZRebalance) and evicts {victims}");
    let group = run.event_details(event).and_then(|details| details.node_group.clone());
    Part::new(Stage::Eviction, Cause::ZoneRebalancing, group.map_or(Subject::Cluster, Subject::NodeGroup), 1.0, text)
}

fn as_precondition(run: &IndexedRun<'_>, workload: usize, part: Part) -> Part {
    Part { stage: Stage::Precondition, workload: Some(run.model.workload_full_name(workload)), ..part }
}

fn rollout_strategy_cause(run: &IndexedRun<'_>, workload: usize) -> Part {
    let name = run.workload_display_name(workload);
    let spec = run.spec().workload(workload);
    let is_recreated = spec.rollout_settings().strategy == UpdateStrategy::Recreate;
    let text = match is_recreated {
        true => format!("{name} uses the Recreate strategy, which stops all old pods before it starts a new one"),
        false => format!("a rollout of {name} stops old pods before their replacements are Ready (maxUnavailable)"),
    };
    let is_default = spec.declared_max_unavailable().is_none();
    Part {
        is_ordinary: is_default && !is_recreated,
        ..run.workload_part(workload, Stage::Precondition, Cause::RolloutStrategy, text)
    }
}

/// Returns the conditions that made a service outage possible, such as all replicas being in one zone. `at` is the
/// start of the outage. Each `Part` has an amount of one second, and the caller scales it.
pub(super) fn outage_preconditions(
    run: &IndexedRun<'_>,
    workloads: &[&WorkloadWaits],
    at: SimTime,
    replicas: u32,
) -> Vec<Part> {
    missing_replicas_at(workloads, at, replicas, replicas)
        .map(|loss| find_preconditions(run, &loss, at))
        .unwrap_or_default()
}

/// Returns the conditions that made a replica shortage possible, such as all replicas being on one node. They are
/// evaluated at the moment when the fewest replicas were serving.
pub(super) fn shortage_preconditions(run: &IndexedRun<'_>, waits: &WorkloadWaits, shortage: &Shortage) -> Vec<Part> {
    let loss = missing_replicas_at(
        &[waits],
        shortage.worst_at,
        shortage.wanted.saturating_sub(shortage.serving),
        shortage.wanted,
    );
    loss.map(|loss| find_preconditions(run, &loss, shortage.worst_at)).unwrap_or_default()
}

fn missing_replicas_at<'w>(
    workloads: &[&'w WorkloadWaits],
    at: SimTime,
    missing: u32,
    desired: u32,
) -> Option<MissingReplicas<'w>> {
    let all = workloads.iter().flat_map(|waits| waits.waits.iter().map(move |wait| (*waits, wait)));
    let ongoing: Vec<_> =
        all.filter(|(_, wait)| wait.from() <= at + ENDPOINT_PROPAGATION_DELAY && wait.until > at).collect();
    let (waits, last) = *ongoing.iter().max_by_key(|(_, wait)| (wait.lost_on.is_some(), wait.from()))?;
    let lost = ongoing.iter().filter(|(_, wait)| !only_fails_probes(wait));
    let previous_locations: Vec<_> = lost.filter_map(|(_, wait)| wait.lost_on).collect();
    let has_probe_failures = workloads.iter().flat_map(|waits| &waits.waits).any(only_fails_probes);
    let missing = match previous_locations.len() as u32 {
        lost @ 1.. if has_probe_failures => missing.min(lost),
        _ => missing,
    };
    Some(MissingReplicas { workload_waits: waits, latest_wait: last, previous_locations, missing, desired })
}

/// Returns whether a replica is missing because it fails its probes, and not because its pod was lost.
pub(in crate::diagnosis::analysis) fn only_fails_probes(wait: &PodWait) -> bool {
    wait.steps.first().is_some_and(|first| matches!(first.phase, WaitPhase::Unready | WaitPhase::Restarting))
}

/// Returns whether a rollout or a budget would have kept old pods until the new ones answer, if those had a probe.
fn is_ready_too_early(run: &IndexedRun<'_>, loss: &MissingReplicas<'_>, reason: PodRemovalReason) -> bool {
    let index = loss.workload_waits.workload;
    let workload = run.spec().workload(index);
    workload.premature_readiness().is_some()
        && match reason {
            PodRemovalReason::Rollout => {
                let can_overlap = loss.desired > 1
                    || run.model.deployments[index].control.kind == sim_eks::plan::WorkloadKind::Deployment;
                can_overlap && workload.rollout_settings().strategy != UpdateStrategy::Recreate
            }
            PodRemovalReason::Drain | PodRemovalReason::Consolidation | PodRemovalReason::ZoneRebalancing => {
                loss.missing > 1 && run.spec().disruption_budgets_of(index).next().is_some()
            }
            _ => false,
        }
}

fn find_preconditions(run: &IndexedRun<'_>, loss: &MissingReplicas<'_>, at: SimTime) -> Vec<Part> {
    let Some(first) = loss.latest_wait.steps.first() else { return Vec::new() };
    let trigger = find_removal_reason(run, loss.workload_waits, loss.latest_wait);
    let is_deleted = matches!(first.phase, WaitPhase::Creation | WaitPhase::Terminating);
    let lost_api = || {
        blockers::api_outage_cause(run, (at, loss.latest_wait.until))
            .or_else(|| blockers::kubelet_request_failure_cause(run, loss.latest_wait))
    };
    let is_cut_off = matches!(first.phase, WaitPhase::TaintQueue | WaitPhase::Toleration) && lost_api().is_some();
    let scale_in = scale_in_termination_cause(run, loss).filter(|_| !is_deleted);
    let is_in_failed_zone = loss.latest_wait.lost_on.is_some_and(|(_, zone)| run.has_zone_failed(zone, (at, at)));
    let unreplaced = unmanaged::lost_pod_cause(run, loss.workload_waits.workload, Stage::Precondition);
    let mut parts = match trigger.map(|(trigger, _)| trigger) {
        // The pod that hangs one node can hang the next, wherever the replicas are.
        Some(PodRemovalReason::NodeHang) => Vec::new(),
        Some(reason) if is_ready_too_early(run, loss, reason) => {
            let (workload, name) =
                (loss.workload_waits.workload, run.workload_display_name(loss.workload_waits.workload));
            let text = format!("{name} has no readiness probe, so its new pods are Ready before they can answer");
            vec![run.workload_part(workload, Stage::Precondition, Cause::NoReadinessProbe, text)]
        }
        Some(PodRemovalReason::Rollout) if unreplaced.is_some() => {
            vec![rollout_strategy_cause(run, loss.workload_waits.workload)]
        }
        // A DaemonSet replaces the pods that a fault removes from working nodes.
        Some(PodRemovalReason::InjectedFault) if unreplaced.is_some() && !first.phase.is_on_failed_node() => Vec::new(),
        _ if unreplaced.is_some() && !is_cut_off => Vec::from_iter(unreplaced),
        Some(PodRemovalReason::Rollout) if is_deleted || loss.latest_wait.lost_on.is_none() => {
            let part = rollout_strategy_cause(run, loss.workload_waits.workload);
            let is_ordinary = part.is_ordinary && loss.missing < loss.desired;
            let is_default_single_replica = loss.desired == 1 && part.is_ordinary;
            vec![if is_default_single_replica {
                single_replica_cause(run, loss, ", which a rollout replaces")
            } else {
                Part { is_ordinary, ..part }
            }]
        }
        Some(
            drain @ (PodRemovalReason::SpotInterruption
            | PodRemovalReason::Consolidation
            | PodRemovalReason::ZoneRebalancing
            | PodRemovalReason::NodeGroupDeletion
            | PodRemovalReason::Drain),
        ) if is_deleted => drain_preconditions(run, loss, drain, trigger.map(|(_, event)| event)),
        // The node group's instances were terminated while the pods were still running on them.
        Some(PodRemovalReason::NodeGroupDeletion) => {
            trigger.map(|(_, deletion)| node_group_deletion_cause(run, loss, deletion)).into_iter().collect()
        }
        _ if scale_in.is_some() => Vec::from_iter(scale_in),
        // If all nodes lose the API server at once, no pod placement would have helped.
        _ if is_cut_off => Vec::new(),
        // The node of the most recently lost replica was only briefly NotReady, so pod placement is not the cause.
        _ if loss.desired > 1 && blockers::kubelet_failover_cause(run, loss.latest_wait).is_some() => Vec::new(),
        _ if first.phase.is_on_failed_node() => placement_precondition(run, loss, at).into_iter().collect(),
        Some(PodRemovalReason::SpotInterruption | PodRemovalReason::ZoneRebalancing | PodRemovalReason::Drain) => {
            placement_precondition(run, loss, at).into_iter().collect()
        }
        Some(PodRemovalReason::InjectedFault) if first.phase == WaitPhase::Stopping || is_in_failed_zone => {
            placement_precondition(run, loss, at).into_iter().collect()
        }
        Some(PodRemovalReason::InjectedFault) if loss.desired == 1 => vec![single_replica_cause(run, loss, "")],
        Some(PodRemovalReason::InjectedFault) => trigger
            .map(|(_, fault)| Part::new(Stage::Precondition, Cause::Fault, Subject::Cluster, 1.0, &fault.text))
            .into_iter()
            .collect(),
        _ => Vec::new(),
    };
    match trigger {
        Some((PodRemovalReason::SpotInterruption, _)) => {
            let text = "EC2 reclaims Spot Instances";
            parts.push(
                Part::new(Stage::Precondition, Cause::SpotInterruption, Subject::Cluster, 1.0, text).into_ordinary(),
            );
        }
        Some((PodRemovalReason::Rollout, _)) => {}
        _ => parts.extend(pod_removal_cause(run, loss.workload_waits, loss.latest_wait)),
    }
    let events = run.causal_chain_ids(trigger.map(|(_, event)| event.id).or(loss.latest_wait.origin));
    parts
        .into_iter()
        .map(|part| as_precondition(run, loss.workload_waits.workload, part.with_events(events.iter().copied())))
        .collect()
}

impl MissingReplicas<'_> {
    /// Formats the number of missing replicas: `both replicas`, `all 3 replicas`, `2 of the 3 replicas`.
    fn format_count(&self) -> String {
        match (self.missing >= self.desired, self.desired) {
            (true, 2) => "both replicas".to_owned(),
            (true, all) => format!("all {all} replicas"),
            (false, all) => format!("{} of the {all} replicas", self.missing),
        }
    }

    fn node_count(&self) -> usize {
        self.previous_locations.iter().map(|(node, _)| node).collect::<BTreeSet<_>>().len()
    }
}

fn single_replica_cause(run: &IndexedRun<'_>, loss: &MissingReplicas<'_>, circumstance: &str) -> Part {
    let is_assumed = Spec::of(run.model).workload(loss.workload_waits.workload).has_assumed_replicas();
    let has = if is_assumed { "has no spec.replicas, so it is assumed to have" } else { "has" };
    let text =
        format!("{} {has} a single replica{circumstance}", run.workload_display_name(loss.workload_waits.workload));
    run.workload_part(loss.workload_waits.workload, Stage::Precondition, Cause::SingleReplica, text)
}

/// Blames the deletion of a node group for replicas that were still running when the group's instances were terminated.
fn node_group_deletion_cause(run: &IndexedRun<'_>, loss: &MissingReplicas<'_>, deletion: &TimelineEvent) -> Part {
    let name = run.workload_display_name(loss.workload_waits.workload);
    let is_managed =
        run.node_group_of_event(deletion).is_some_and(|group| run.model.cluster.node_groups[group].managed);
    let text = match is_managed && loss.workload_waits.has_disruption_budget {
        true => format!("{}, then terminates them despite the PodDisruptionBudget of {name}", deletion.text),
        false => deletion.text.clone(),
    };
    Part::new(Stage::Precondition, Cause::Fault, Subject::Cluster, 1.0, text)
}

/// Blames a node group's scale-in for replicas that were still running when their instances were terminated.
fn scale_in_termination_cause(run: &IndexedRun<'_>, loss: &MissingReplicas<'_>) -> Option<Part> {
    let (workload, wait) = (loss.workload_waits.workload, loss.latest_wait);
    let is_scale_in = |event: &&TimelineEvent| {
        event.is(EventKind::GroupScaled) && run.event_details(event).is_some_and(|details| details.is_scale_in)
    };
    let scale_in = run.causal_chain(removal_event_id(wait)).find(is_scale_in)?;
    let group = &run.model.cluster.node_groups[run.node_group_of_event(scale_in)?];
    let name = run.workload_display_name(workload);
    let refusal = run.most_frequent_workload_event(workload, &[EventKind::PodRefused], (scale_in.first, wait.from()));
    let limit = show_duration(run.model.parameters.node_group.drain_limit);
    let (cause, reason) = match (group.managed, refusal) {
        (true, Some(_)) => (
            Cause::DisruptionBudget,
            format!("their PodDisruptionBudget blocks the drain until it times out after {limit}"),
        ),
        (true, None) => (Cause::Fault, format!("the drain times out after {limit}")),
        (false, _) => (Cause::Fault, "a self-managed group does not drain its nodes".to_owned()),
    };
    let text = format!("the scale-in of node group {} terminates running {name} pods, because {reason}", group.name);
    Some(run.workload_part(workload, Stage::Precondition, cause, text))
}

/// Explains why one zone or node failure took out all the missing replicas, for example because they shared a node.
fn placement_precondition(run: &IndexedRun<'_>, loss: &MissingReplicas<'_>, at: SimTime) -> Option<Part> {
    let (workload, name, replicas) =
        (loss.workload_waits.workload, run.workload_display_name(loss.workload_waits.workload), loss.format_count());
    let (_, zone) = *loss.previous_locations.first()?;
    if loss.desired == 1 {
        return Some(single_replica_cause(run, loss, ""));
    }
    if run.has_zone_failed(zone, (at, at)) && loss.previous_locations.iter().all(|(_, other)| *other == zone) {
        let groups = sim_eks::preflight::fitting_groups(run.model).get(workload).cloned().unwrap_or_default();
        let zones =
            match BTreeSet::from_iter(groups.iter().flat_map(|it| &run.model.cluster.node_groups[*it].zones)).len() {
                0 => run.model.cluster.zones.iter().filter(|it| it.in_cluster).count() as u32,
                zones => zones as u32,
            };
        // No constraint improves on an even spread.
        let is_even = zones > 1 && loss.missing <= loss.desired.div_ceil(zones);
        let is_ordinary = is_even && (zones > 2 || loss.desired == 2 || 2 * loss.missing < loss.desired);
        let (cause, setting) = match (is_ordinary, is_even) {
            (true, _) => (Cause::ReplicasInOneZone, ""),
            (_, true) => (Cause::TwoZones, ", because its nodes are in only two zones"),
            _ => (Cause::ReplicasInOneZone, describe_weak_zone_spread(run, workload, zones)),
        };
        let verb = if loss.missing == 1 { "runs" } else { "run" };
        let text = format!("{replicas} of {name} {verb} in the failed zone {}{setting}", run.zone_name(zone));
        return Some(Part { is_ordinary, ..run.workload_part(workload, Stage::Precondition, cause, text) });
    }
    let text = match loss.node_count() {
        1 => format!("the failed node ran {replicas} of {name}"),
        nodes => format!("the {nodes} failed nodes ran {replicas} of {name}"),
    };
    let is_ordinary = loss.node_count() >= loss.previous_locations.len();
    Some(Part { is_ordinary, ..run.workload_part(workload, Stage::Precondition, Cause::ReplicasOnOneNode, text) })
}

/// Returns a clause on the setting that let a workload's replicas gather in one of the `zones` that have nodes.
fn describe_weak_zone_spread(run: &IndexedRun<'_>, workload: usize, zones: u32) -> &'static str {
    let (Some(planned), spec) = (run.model.deployments.get(workload), run.spec().workload(workload)) else { return "" };
    let spread = spec.topology_spread().filter(|it| it.topology_key() == ZONE_LABEL);
    match spread.map(|it| it.is_required()).max() {
        _ if run.model.cluster.fargate_profile_of(planned).is_some() => {
            ", because Fargate does not guarantee a spread across zones"
        }
        _ if planned.node_selector.contains_key(ZONE_LABEL) => ", which its node selector requires",
        _ if spec.node_affinity_by_setting_path().flat_map(|(_, all)| all).any(|it| it.key == ZONE_LABEL) => {
            ", and its node affinity restricts its zones"
        }
        _ if zones == 1 => ", the only zone of the node groups",
        None => ", and it has no topology spread constraint across zones",
        Some(false) => ", and its spread across zones is only a preference (ScheduleAnyway)",
        Some(true) => "",
    }
}

/// Explains why a drain could evict all the missing replicas at once, for example because there is no
/// PodDisruptionBudget.
fn drain_preconditions(
    run: &IndexedRun<'_>,
    loss: &MissingReplicas<'_>,
    drain: PodRemovalReason,
    event: Option<&TimelineEvent>,
) -> Vec<Part> {
    let (workload, name, replicas) =
        (loss.workload_waits.workload, run.workload_display_name(loss.workload_waits.workload), loss.format_count());
    let actor = match drain {
        PodRemovalReason::SpotInterruption => "a Spot interruption",
        PodRemovalReason::Consolidation => "the node autoscaler",
        PodRemovalReason::ZoneRebalancing => "zone rebalancing",
        PodRemovalReason::NodeGroupDeletion => "the deletion of a node group",
        _ => describe_drain_origin(run, event),
    };
    if loss.desired == 1 {
        return vec![single_replica_cause(run, loss, &format!(", and {actor} drains its node"))];
    }
    let nodes = if loss.node_count() == 1 { "the node" } else { "the nodes" };
    let drained = format!("{actor} drains {nodes} with {replicas} of {name}");
    let budget = match loss.workload_waits.has_disruption_budget {
        true => "whose PodDisruptionBudget allows that",
        false => "which has no PodDisruptionBudget",
    };
    let unprotected =
        run.workload_part(workload, Stage::Precondition, Cause::NoDisruptionBudget, format!("{drained}, {budget}"));
    let is_ordinary = loss.missing == 1 || loss.workload_waits.has_disruption_budget && 2 * loss.missing < loss.desired;
    // A PodDisruptionBudget can delay a Spot eviction by at most the two-minute notice. If the replacement pod takes
    // more than four minutes to serve, a budget would prevent less than half of the downtime. In that case, do not
    // blame the lack of a budget.
    let outlasts_notice = drain == PodRemovalReason::SpotInterruption
        && loss.latest_wait.until.saturating_since(loss.latest_wait.from()) > TWICE_SPOT_NOTICE_PERIOD;
    let mut parts = vec![Part { is_ordinary: is_ordinary || outlasts_notice, ..unprotected }];
    if loss.node_count() == 1 && loss.missing > 1 {
        let text = format!("{replicas} of {name} run on one node");
        parts.push(run.workload_part(workload, Stage::Precondition, Cause::ReplicasOnOneNode, text));
    }
    parts
}

/// Names the setting or change that started a drain, as the subject of a sentence.
fn describe_drain_origin(run: &IndexedRun<'_>, event: Option<&TimelineEvent>) -> &'static str {
    let describe = |event: &TimelineEvent| match event.event_kind()? {
        EventKind::KarpenterExpired => Some("Karpenter's expireAfter, which ignores the NodePool's budgets,"),
        EventKind::KarpenterReplacesDrifted => Some("Karpenter's replacement of drifted nodes"),
        EventKind::KarpenterRemovesSurplus => Some("the scale-in of a static NodePool"),
        EventKind::UpdateUpgrade => Some("a node group update"),
        EventKind::FargatePatch => Some("Fargate's OS patching"),
        EventKind::GroupScaled => Some("the scale-in of a node group"),
        EventKind::NodeDrain => Some("node maintenance"),
        _ => None,
    };
    run.causal_chain(event.map(|event| event.id)).find_map(describe).unwrap_or("node maintenance")
}
