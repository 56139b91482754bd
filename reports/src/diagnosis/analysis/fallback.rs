//! The fallback diagnosis, for metrics that no other module explains. It finds the timeline events that affect the
//! metric, and the setting behind those events.

use super::metrics::metric_value;
use super::{api, cpu};
use crate::diagnosis::analysis::events::{
    self, causal_chain, describe_event, format_duration, format_duration_with_run_percent, format_time_range,
};
use crate::diagnosis::{Cause, Part, Stage, Subject};
use crate::results::summary::count_with_noun;
use sim_eks::Model;
use sim_eks::record::{DetailedRecord, EventKind, TimelineEvent, Weight};
use sim_eks::spec::{Spec, StepSpec};
use sim_kernel::SimDuration;

/// Event kinds that prevent new nodes from being added.
const SCALE_UP_BLOCKERS: &[EventKind] = &[
    EventKind::AutoscalerIdle,
    EventKind::PodNoService,
    EventKind::NodeNeverJoins,
    EventKind::NodeNeverInitialises,
    EventKind::KarpenterStartupTaint,
    EventKind::AutoscalerUnhealthy,
    EventKind::AutoscalerPhantoms,
    EventKind::KarpenterNoCapacity,
    EventKind::GroupNoCapacity,
    EventKind::AutoscalerRefused,
    EventKind::FargateQuota,
    EventKind::FargateNoCapacity,
    EventKind::FargateNoSize,
    EventKind::KarpenterCannot,
    EventKind::AutoscalerCannot,
    EventKind::AwsNoInstance,
    EventKind::GroupThrottled,
    EventKind::KarpenterThrottled,
    EventKind::FargateThrottled,
];
/// Event kinds that prevent a pod from being created or from starting.
const POD_START_BLOCKERS: &[EventKind] = &[
    EventKind::PodOverQuota,
    EventKind::PodProbeFailed,
    EventKind::PodNoAddress,
    EventKind::PodNoImage,
    EventKind::PodNoService,
    EventKind::AwsNoImage,
    EventKind::PodBoundToZone,
];
/// Event kinds that add nodes.
pub(super) const NODE_ADDITION_EVENTS: &[EventKind] = &[
    EventKind::KarpenterProvisions,
    EventKind::AutoscalerDecides,
    EventKind::GroupScaled,
    EventKind::UpdateScaleUp,
    EventKind::InstanceReplaced,
];
/// Event kinds that take serving pods out of service.
const POD_LOSS_EVENTS: &[EventKind] = &[
    EventKind::PodsDead,
    EventKind::PodsKilled,
    EventKind::MemoryEvicted,
    EventKind::DiskEvicted,
    EventKind::DiskLimit,
    EventKind::MemoryLimit,
    EventKind::NodeNotReadyFalsely,
    EventKind::PodPreempted,
    EventKind::GroupShift,
    EventKind::NodeDrained,
    EventKind::NodeEmptied,
    EventKind::KarpenterInterrupted,
    EventKind::KarpenterReplacesDrifted,
    EventKind::KarpenterReplacesUnderutilized,
    EventKind::KarpenterRemovesUnderutilized,
    EventKind::KarpenterExpired,
    EventKind::FargatePatch,
    EventKind::DeploymentUpdated,
    EventKind::TaintSet,
    EventKind::FaultBegins,
];

/// Maps metric name prefixes to the event kinds that can explain such a metric. The first row with a matching prefix
/// applies. Within a row, the most significant event kind comes first.
const EVENT_KINDS_BY_METRIC: &[(&[&str], &[&[EventKind]])] = &[
    (&["nodes.not_ready_falsely"], &[&[EventKind::NodeNotReadyFalsely]]),
    (&["nodes.not_ready", "nodes.last_not_ready"], &[&[EventKind::NodeNotReady, EventKind::NodeNotReadyFalsely]]),
    (&["nodes.tainted", "nodes.last_tainted"], &[&[EventKind::NodeTainted]]),
    (&["nodes.deleted"], &[&[EventKind::NodeDeleted, EventKind::NodeDeletedEarly]]),
    (&["nodes.replaced"], &[&[EventKind::InstanceReplaced]]),
    (&["nodes.repaired"], &[&[EventKind::NodeRepaired]]),
    (&["nodes.moved"], &[&[EventKind::GroupRebalances]]),
    (&["nodes.removed"], &[&[EventKind::InstanceUnneeded]]),
    (&["nodes.versions_behind"], &[&[EventKind::NodesOlder]]),
    (&["nodes.drained", "evictions.refused"], &[&[EventKind::PodRefused, EventKind::NodeEmptied]]),
    (&["nodes.limited", "fargate."], &[SCALE_UP_BLOCKERS, &[EventKind::FargateLaunched]]),
    (
        &["nodes.start"],
        &[&[
            EventKind::PodNoService,
            EventKind::Ec2Unreached,
            EventKind::Ec2Throttled,
            EventKind::NodeReady,
            EventKind::NodeReplacementReady,
        ]],
    ),
    (&["nodes.addresses"], &[]),
    (&["nodes."], &[NODE_ADDITION_EVENTS]),
    (
        &["node_groups.update"],
        &[&[EventKind::PodRefused, EventKind::GroupNoCapacity, EventKind::UpdateFails, EventKind::NodeEmptied]],
    ),
    (
        &["control_plane.update"],
        &[&[
            EventKind::ControlPlaneReturns,
            EventKind::ControlPlaneRefused,
            EventKind::ControlPlaneUnchanged,
            EventKind::ServerStopping,
        ]],
    ),
    (
        &["deployments.rollout"],
        &[
            POD_START_BLOCKERS,
            SCALE_UP_BLOCKERS,
            &[EventKind::WebhookUnanswered, EventKind::PodNoRoom, EventKind::DeploymentRolledOut],
        ],
    ),
    (&["pods.evicted", "pods.last_evicted"], &[&[EventKind::PodEvicted]]),
    (&["pods.killed"], &[&[EventKind::InstanceRetired, EventKind::PodsKilled, EventKind::NodeShutsDown]]),
    (&["pods.preempted"], &[&[EventKind::PodPreempted]]),
    (
        &["pods.without_address", "subnet."],
        &[&[EventKind::SubnetShort, EventKind::Ec2Unreached, EventKind::Ec2Throttled, EventKind::PodNoAddress]],
    ),
    (&["ec2.throttled"], &[&[EventKind::Ec2Throttled]]),
    (
        &["pods.image", "pods.without_image", "registry.", "kubelet.pulls"],
        &[&[EventKind::PodNoImage, EventKind::PodNoService, EventKind::AwsNoImage, EventKind::ImagePull]],
    ),
    (
        &["pods.pending", "pods.ready", "pods.finished"],
        &[POD_START_BLOCKERS, SCALE_UP_BLOCKERS, &[EventKind::PodNoRoom]],
    ),
    (
        &["pods.start", "scheduler."],
        &[&[EventKind::PodNoAddress, EventKind::VolumeWait, EventKind::EtcdNoQuorum, EventKind::DeploymentScaled]],
    ),
    (
        &["autoscaler."],
        &[&[
            EventKind::AutoscalerIdle,
            EventKind::AutoscalerUnhealthy,
            EventKind::AutoscalerCannot,
            EventKind::AutoscalerDecides,
        ]],
    ),
    (&["workload.", "pods.recreated"], &[POD_LOSS_EVENTS, POD_START_BLOCKERS, &[EventKind::PodNoRoom]]),
    (&["dns."], &[&[EventKind::DnsLoses, EventKind::PodsDead, EventKind::FaultBegins]]),
    (&["etcd.election"], &[&[EventKind::EtcdNoQuorum, EventKind::EtcdElected, EventKind::EtcdLeaderLost]]),
    (&["etcd.writes_lost"], &[&[EventKind::EtcdWriteLost]]),
    (
        &["etcd.write.", "etcd.read."],
        &[&[EventKind::EtcdDisk, EventKind::ZoneImpaired, EventKind::EtcdDefragmentation, EventKind::EtcdWaited]],
    ),
    (&["etcd."], &[&[EventKind::EtcdNoSpace, EventKind::EtcdAlarm, EventKind::EtcdFill]]),
    (&["controllers.failover"], &[&[EventKind::EtcdNoQuorum, EventKind::LeadershipGivesUp, EventKind::LeadershipActs]]),
    (&["ci.jobs"], &[&[EventKind::CiFailed]]),
    (&["exec.failed"], &[&[EventKind::ExecUnreached]]),
    (&["exec."], &[&[EventKind::ExecBroken]]),
    (&["memory.evicted"], &[&[EventKind::MemoryEvicted]]),
    (&["memory.killed"], &[&[EventKind::MemoryLimit, EventKind::MemoryNoneLeft]]),
    (&["consolidation."], &[&[EventKind::KarpenterRefuses]]),
];

/// Attributes the whole value of a metric to one timeline event. It takes the first event kind in
/// `EVENT_KINDS_BY_METRIC` that occurred in the run, and then the most frequent event of that kind.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str, total: f64) -> Vec<Part> {
    let row = EVENT_KINDS_BY_METRIC.iter().find(|(names, _)| names.iter().any(|name| metric.starts_with(name)));
    let mut kinds = row.into_iter().flat_map(|(_, kinds)| kinds.iter().copied().flatten());
    let part_for_kind = |kind: &EventKind| {
        most_frequent_event_cause(
            model,
            record,
            &record.timeline.iter().filter(|event| event.is(*kind)).collect::<Vec<_>>(),
        )
    };
    // Release 0.1.0 recorded events without a kind, so its events never match. Report the metric as unexplained only if
    // all events have a kind.
    let has_kinds = record.timeline.iter().all(|event| !event.kind.is_empty());
    let part = kinds.find_map(part_for_kind).or_else(|| has_kinds.then(|| unknown_cause(model, record)));
    // The amount is normally the metric's value. For a metric such as free IP addresses, however, 0 is a bad value, and
    // a cause with amount 0 would disappear from the report. Use the amount 1 in that case.
    Vec::from_iter(part.map(|part| part.scaled(if total > 0.0 { total } else { 1.0 })))
}

/// Returns the cause of `event`, as a `Part` with amount 1. The search follows the causal chain from `event` toward the
/// root cause. It stops at the first event that identifies a setting or limit.
pub(super) fn event_cause(model: &Model, record: &DetailedRecord, event: &TimelineEvent) -> Part {
    let classified = causal_chain(record, event).find_map(|event| Some((event, cause_for_event_kind(record, event)?)));
    if let Some(part) =
        api::control_plane_cause(model, record, event).filter(|found| classified.is_none() && !found.is_ordinary)
    {
        return part;
    }
    let has_fault = Spec::of(model).steps().any(StepSpec::is_fault);
    let (deciding_event, cause) = classified.unwrap_or((event, if has_fault { Cause::Fault } else { Cause::Other }));
    let details = record.details.of(deciding_event);
    let workload = details.and_then(|found| found.workload.clone());
    // If a probe failed for lack of CPU, report the CPU shortage, because the probe failure is only a symptom.
    let is_starved = deciding_event.is_any(&[EventKind::CpuRestarted, EventKind::CpuUnready]);
    let is_named = |index: &usize| is_starved && workload == Some(model.workload_full_name(*index));
    if let Some(part) =
        (0..model.workload_count()).find(is_named).and_then(|index| cpu::cpu_shortage_cause(model, record, index))
    {
        return part.with_events(events::causal_chain_ids(record, event));
    }
    let source = workload.as_ref().and_then(|name| model.objects.workloads.get(name)).map_or("", |found| &found.source);
    let group = || details.and_then(|found| found.node_group.clone()).map(Subject::NodeGroup);
    let subject = workload.map(Subject::Workload).or_else(group).unwrap_or(Subject::Cluster);
    let part = Part::new(Stage::Other, cause, subject, 1.0, describe_event(model, record, event));
    part.with_source_location(source).with_events(events::causal_chain_ids(record, event))
}

/// Returns the setting or limit that is responsible for `event`, if the event's kind or details identify one.
fn cause_for_event_kind(record: &DetailedRecord, event: &TimelineEvent) -> Option<Cause> {
    use EventKind::*;
    if record.details.of(event).is_some_and(|details| details.nat_gateway.is_some()) {
        return Some(Cause::SingleNatGateway);
    }
    Some(match event.event_kind()? {
        AutoscalerIdle | AutoscalerUnhealthy => Cause::AutoscalerUnavailable,
        AutoscalerCannot | KarpenterCannot => Cause::NodeGroupMaximum,
        AutoscalerDecides
        | KarpenterProvisions
        | KarpenterStartupTaint
        | FargateLaunched
        | NodeReady
        | NodeReplacementReady => Cause::NodeLaunchTime,
        AutoscalerRemoves
        | AutoscalerRemovesEmpty
        | InstanceUnneeded
        | KarpenterExpired
        | KarpenterRefuses
        | KarpenterRemovesUnderutilized
        | KarpenterReplacesDrifted
        | KarpenterReplacesUnderutilized => Cause::Consolidation,
        CapacityShort | FargateNoCapacity | GroupNoCapacity | KarpenterNoCapacity => Cause::InstanceCapacity,
        CpuNoCredits => Cause::CpuCredits,
        CpuRestarted | PodProbeFailed | TrafficRestarted => Cause::LivenessProbe,
        CpuSaturated => Cause::NodeCpu,
        CpuUnready | TrafficUnready => Cause::ReadinessProbe,
        DiskEvicted | DiskPressure => Cause::DiskPressure,
        DiskFull => Cause::RootVolume,
        DiskLimit => Cause::EphemeralStorageLimit,
        DnsLoses | DnsOutOfMemory | DnsRecordsExpire => Cause::ClusterDns,
        Ec2Throttled | FargateQuota | FargateThrottled | GroupThrottled | KarpenterThrottled => Cause::AwsQuota,
        AwsNoImage | PodNoImage => Cause::ImageRegistry,
        GroupRebalances => Cause::ZoneRebalancing,
        ImagePull => Cause::ImagePullTime,
        InterfaceNoAddress | PodNoAddress | SubnetShort | TrafficNoAddresses => Cause::IpAddresses,
        KarpenterInterrupted | SpotNotice => Cause::SpotInterruption,
        MemoryEvicted | MemoryNoneLeft => Cause::MemoryRequest,
        MemoryHang => Cause::NoMemoryLimit,
        MemoryLimit => Cause::MemoryLimit,
        NodesOlder => Cause::VersionSkew,
        PodBoundToZone => Cause::ZonalVolume,
        PodNoRoom => Cause::NoSpareCapacity,
        PodOverQuota => Cause::ResourceQuota,
        PodPreempted => Cause::Preemption,
        PodRefused => Cause::DisruptionBudget,
        Ec2Unreached | PodNoService if event.cause.is_none() => Cause::MissingVpcEndpoint,
        VolumeWait => Cause::VolumeAttachment,
        _ => return None,
    })
}

/// Returns the cause of the most frequent event in `events`, which must all have the same kind. `Part::detail` gives
/// the frequency or duration of the events, or explains their effect on the metric.
fn most_frequent_event_cause(model: &Model, record: &DetailedRecord, events: &[&TimelineEvent]) -> Option<Part> {
    let event = events.iter().rev().max_by_key(|event| event.count)?;
    // Scale-ins and scale-outs share an event kind but are counted separately.
    let is_scale_in = |event: &TimelineEvent| record.details.of(event).is_some_and(|details| details.is_scale_in);
    let repeats: Vec<&TimelineEvent> =
        events.iter().copied().filter(|other| is_scale_in(other) == is_scale_in(event)).collect();
    let fault = Spec::of(model).steps().find(|step| event.cause.is_none() && step.start_time() == event.first);
    let stop = record.timeline.iter().find(|event| event.is(EventKind::FaultStopped));
    let until_stop = fault
        .filter(|step| step.is_fault())
        .zip(stop)
        .map(|(step, stop)| stop.first.saturating_since(step.start_time()));
    let duration = fault.and_then(StepSpec::duration).map(|duration| duration.min(until_stop.unwrap_or(duration)));
    let time = match (duration, repeats.iter().map(|event| event.count).sum()) {
        (Some(duration), _) => format!("it lasts for {}", format_duration_with_run_percent(model, duration)),
        (None, 1) => format!("in one run, it happens {}", format_time_range(&repeats)),
        (None, times) => {
            format!("in one run, it happens {} {}", count_with_noun(times, "time"), format_time_range(&repeats))
        }
    };
    let explanation = event.event_kind().and_then(|kind| explain_effect_on_metric(model, record, kind));
    let consequence = record.timeline.iter().find(|next| next.cause == Some(event.id) && next.weight >= Weight::Turn);
    Some(
        event_cause(model, record, event)
            .with_detail(explanation.unwrap_or(time))
            .with_events(consequence.map(|next| next.id)),
    )
}

/// Explains how events of `kind` affect the metric. Returns `None` if the event's own text needs no further
/// explanation.
fn explain_effect_on_metric(model: &Model, record: &DetailedRecord, kind: EventKind) -> Option<String> {
    match kind {
        EventKind::NodeNotReadyFalsely => {
            let kubelet_outage = SimDuration::from_secs_f64(metric_value(record, "api.outage.kubelet")?);
            let grace = format_duration(model.parameters.node_lifecycle.grace_period);
            Some(format!(
                "{} for up to {}, and the node monitor grace period is {grace}",
                super::unaffected_metrics::kubelet_problem(record),
                format_duration(kubelet_outage)
            ))
        }
        EventKind::InstanceRetired => {
            Some("the node is not drained first, so a PodDisruptionBudget does not help".to_owned())
        }
        EventKind::PodsKilled | EventKind::NodeShutsDown => {
            let refusals = record.timeline.iter().filter(|event| event.is(EventKind::PodRefused));
            refusals
                .max_by_key(|event| event.count)
                .map(|event| format!("the drain did not finish in time: {}", event.text))
        }
        EventKind::NodeDrained
        | EventKind::NodeEmptied
        | EventKind::KarpenterInterrupted
        | EventKind::KarpenterReplacesDrifted
        | EventKind::KarpenterReplacesUnderutilized
        | EventKind::KarpenterRemovesUnderutilized
        | EventKind::KarpenterExpired => Some("a drain evicts pods before their replacements are Ready".to_owned()),
        _ => None,
    }
}

/// Returns a `Part` that says that no timeline event explains the metric.
fn unknown_cause(model: &Model, record: &DetailedRecord) -> Part {
    let has_fault = record.timeline.iter().any(|event| event.is(EventKind::FaultBegins));
    let text = match Spec::of(model).steps().next().is_none() && !has_fault {
        true => "this is the cluster's steady state, because the run has no fault and no change",
        false => "no fault or change in the timeline explains this value. Run without them to see the steady state",
    };
    Part::new(Stage::Other, Cause::Other, Subject::Cluster, 1.0, text).into_ordinary()
}
