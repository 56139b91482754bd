//! Why any other measure is what it is: the facts that it counts or waits for, and what brought those about.

use super::chain::{brief, leaderless, nodes_cut_off, of_the_run, percent, told, when};
use super::pods::NO_ROOM;
use super::{Reason, value};
use crate::numbers::show;
use crate::story::{self, counted};
use sim_eks::Plan;
use sim_eks::record::{DetailedRecord, EventKind, Fact, Weight};
use sim_kernel::{SimDuration, SimTime};
use sim_study::Unit;

/// Kinds of facts that keep a pod from being created, or from starting.
const NO_START: &[EventKind] = &[
    EventKind::PodOverQuota,
    EventKind::PodProbeFailed,
    EventKind::PodNoAddress,
    EventKind::PodNoImage,
    EventKind::PodNoService,
    EventKind::AwsNoImage,
    EventKind::PodBoundToZone,
];
/// Kinds of facts that bring new nodes.
const NEW_NODES: &[EventKind] = &[
    EventKind::KarpenterProvisions,
    EventKind::AutoscalerDecides,
    EventKind::GroupScaled,
    EventKind::UpdateScaleUp,
    EventKind::InstanceReplaced,
];
/// Kinds of facts that cost serving pods.
pub(super) const LOST_PODS: &[EventKind] = &[
    EventKind::PodsDead,
    EventKind::PodsKilled,
    EventKind::MemoryEvicted,
    EventKind::DiskEvicted,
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

/// The kinds of facts behind the measures whose names begin so, the most telling first. The first row that matches counts.
const BEHIND: &[(&[&str], &[&[EventKind]])] = &[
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
    (&["nodes.limited", "fargate."], &[NO_ROOM, &[EventKind::FargateLaunched]]),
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
    (&["nodes."], &[NEW_NODES]),
    (
        &["node_groups.update"],
        &[&[EventKind::PodRefused, EventKind::GroupNoCapacity, EventKind::UpdateFails, EventKind::NodeEmptied]],
    ),
    (
        &["control_plane.update"],
        &[&[EventKind::ControlPlaneReturns, EventKind::ControlPlaneRefused, EventKind::ServerStopping]],
    ),
    (
        &["deployments.rollout"],
        &[NO_START, NO_ROOM, &[EventKind::WebhookUnanswered, EventKind::PodNoRoom, EventKind::DeploymentRolledOut]],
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
    (&["pods.pending", "pods.ready", "pods.finished"], &[NO_START, NO_ROOM, &[EventKind::PodNoRoom]]),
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
    (&["workload.", "pods.recreated"], &[LOST_PODS, NO_START, &[EventKind::PodNoRoom]]),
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

/// Why a measure is what it is.
pub(super) fn reason(plan: &Plan, record: &DetailedRecord, measure: &str) -> Option<Reason> {
    let found = record.measures.iter().find(|found| found.name == measure)?;
    let best = match found.better {
        sim_study::Better::Up if found.unit == Unit::Share => Some(1.0),
        sim_study::Better::Down => Some(0.0),
        _ => None,
    };
    if Some(found.value?) == best {
        return spared(plan, record, measure);
    }
    if measure.starts_with("cost.") {
        return bill(record, measure);
    }
    if measure.starts_with("nodes.not_ready")
        && let Some((way, time)) = nodes_cut_off(plan, record, SimTime::ZERO, plan.end())
    {
        return Some(Reason { sentence: format!("{} for {}", way.cause, of_the_run(plan, time)), ..way });
    }
    if ["etcd.election", "controllers.failover"].contains(&measure)
        && let Some((why, time)) = leaderless(plan, record, SimTime::ZERO, plan.end())
        && Some(2.0 * time.as_secs_f64()) > found.value
    {
        return Some(Reason { sentence: format!("{}, for {}", why.cause, of_the_run(plan, time)), ..why });
    }
    if let Some(why) = super::pods::lost_together(plan, record, measure) {
        return Some(why);
    }
    let row = BEHIND.iter().find(|(names, _)| names.iter().any(|name| measure.starts_with(name)));
    let mut kinds = row.into_iter().flat_map(|(_, kinds)| kinds.iter().copied().flatten());
    let of_kind = |kind: &EventKind| {
        lasting(plan, record, &record.timeline.iter().filter(|fact| fact.is(*kind)).collect::<Vec<_>>())
    };
    // The facts of release 0.1.0 have no kinds.
    let has_kinds = record.timeline.iter().all(|fact| !fact.kind.is_empty());
    kinds.find_map(of_kind).or_else(|| has_kinds.then(|| untraced(plan, record)))
}

/// The rule by which a kind of fact does harm, where its text does not say so.
fn rule(plan: &Plan, record: &DetailedRecord, kind: EventKind) -> Option<String> {
    match kind {
        EventKind::NodeNotReadyFalsely => {
            let silence = SimDuration::from_secs_f64(value(record, "api.outage.kubelet")?);
            let grace = brief(plan.parameters.node_lifecycle.grace_period);
            Some(format!("kubelets were without the API for up to {}, and the grace period is {grace}", brief(silence)))
        }
        EventKind::InstanceRetired => Some("no drain comes first, so no disruption budget helps".to_owned()),
        EventKind::PodsKilled | EventKind::NodeShutsDown => {
            let refusals = record.timeline.iter().filter(|fact| fact.is(EventKind::PodRefused));
            refusals.max_by_key(|fact| fact.count).map(|fact| format!("the drain did not end in time: {}", fact.text))
        }
        EventKind::NodeDrained
        | EventKind::NodeEmptied
        | EventKind::KarpenterInterrupted
        | EventKind::KarpenterReplacesDrifted
        | EventKind::KarpenterReplacesUnderutilized
        | EventKind::KarpenterRemovesUnderutilized
        | EventKind::KarpenterExpired => Some("a drain evicts pods before their replacements serve".to_owned()),
        _ => None,
    }
}

/// The commonest of some facts of one kind as a reason, with how often and for how long they happened.
pub(super) fn lasting(plan: &Plan, record: &DetailedRecord, facts: &[&Fact]) -> Option<Reason> {
    let commonest = facts.iter().rev().max_by_key(|fact| fact.count)?;
    let why = told(plan, record, commonest);
    let fault = plan.steps.iter().find(|step| commonest.cause.is_none() && step.at == commonest.first);
    let stop = record.timeline.iter().find(|fact| fact.is(EventKind::FaultStopped));
    let until_stop =
        fault.filter(|step| step.change.is_fault()).zip(stop).map(|(step, stop)| stop.first.saturating_since(step.at));
    let lasts = fault.and_then(|step| step.change.lasts()).map(|lasts| lasts.min(until_stop.unwrap_or(lasts)));
    let time = match (lasts, facts.iter().map(|fact| fact.count).sum()) {
        (Some(lasts), _) => format!("for {}", of_the_run(plan, lasts)),
        (None, 1) => when(plan, facts),
        (None, times) => format!("{} {}", counted(times, "time"), when(plan, facts)),
    };
    let rule = commonest.event_kind().and_then(|kind| rule(plan, record, kind));
    let rule = rule.map_or_else(String::new, |rule| format!("; {rule}"));
    let follows = record.timeline.iter().find(|fact| fact.cause == Some(commonest.id) && fact.weight >= Weight::Turn);
    Some(Reason { sentence: format!("{}, {time}{rule}", why.cause), ..why }.resting_on(follows.map(|fact| fact.id)))
}

/// What can be said where the timeline has no fact on a measure.
fn untraced(plan: &Plan, record: &DetailedRecord) -> Reason {
    // The faults of dependencies are no steps of the plan.
    let has_fault = record.timeline.iter().any(|event| event.is(EventKind::FaultBegins));
    Reason::plain(match plan.steps.is_empty() && !has_fault {
        true => "this is the cluster's steady state: the run has no fault and no change",
        false => "the timeline traces it to no fault or change; a run without them shows the steady state",
    })
}

/// What kept a measure at its best.
fn spared(plan: &Plan, record: &DetailedRecord, measure: &str) -> Option<Reason> {
    let first = |kind: EventKind| record.timeline.iter().find(|fact| fact.is(kind));
    let silence = value(record, "api.outage.kubelet").map(SimDuration::from_secs_f64).unwrap_or_default();
    let grace = plan.parameters.node_lifecycle.grace_period;
    let nodes = match first(EventKind::LeadershipGivesUp).or(first(EventKind::LeadershipActs)) {
        _ if silence == SimDuration::ZERO => "every kubelet kept reaching the API".to_owned(),
        Some(_) if silence > grace => {
            format!(
                "kubelets were without the API for {}, but a new leader of the controllers restarts their grace period",
                brief(silence)
            )
        }
        _ => format!(
            "kubelets were without the API for at most {}, and the grace period is {}",
            brief(silence),
            brief(grace)
        ),
    };
    match (measure, first(EventKind::EvictionsStop)) {
        ("pods.evicted", Some(stop)) => Some(told(plan, record, stop)),
        _ if measure.ends_with(".quorum") => super::pods::lost_together(plan, record, measure)
            .or_else(|| Some(Reason::plain("a majority always serves"))),
        ("pods.pending.end", _) if record.creation.is_some() => creation(record),
        ("pods.pending.end", _) => Some(Reason::plain("every pod has found a node and started by the end")),
        _ if sim_eks::record::is_about_requests(measure) && record.failed_requests.is_empty() => {
            Some(Reason::plain("no request failed in this run"))
        }
        _ if measure.starts_with("nodes.not_ready") => Some(Reason::plain(nodes)),
        _ if super::is_of_pods(measure) || measure == "pods.evicted" => {
            Some(Reason::plain(match value(record, "nodes.not_ready") {
                Some(0.0) => format!("running pods serve on while their nodes stay Ready; {nodes}"),
                _ => "the nodes that turned NotReady cost none of these pods".to_owned(),
            }))
        }
        _ => Some(Reason::plain(format!("{}: none in this run", story::heading(measure)))),
    }
}

/// Where the time goes when a cluster is created, and when its first pods serve.
fn creation(record: &DetailedRecord) -> Option<Reason> {
    let creation = record.creation.as_ref()?;
    let whole = creation.ended?.saturating_since(SimTime::ZERO);
    let timed = creation.tasks.iter().filter_map(|task| Some((task.ended?.saturating_since(task.begun?), &task.what)));
    let mut tasks: Vec<_> = timed.collect();
    tasks.sort_by_key(|(took, _)| std::cmp::Reverse(*took));
    let share = |took: &SimDuration| percent(took.as_secs_f64(), whole.as_secs_f64());
    let longest: Vec<String> =
        tasks.iter().take(3).map(|(took, what)| format!("{what} {} ({})", brief(*took), share(took))).collect();
    let serves = record
        .last_pods
        .get("workload.growth")
        .and_then(|pod| Some(format!("; {} serves at {}", pod.workload, story::clock(pod.serves?))));
    let cause = format!("eksctl takes {}", brief(whole));
    Some(Reason::new(&cause, format!("{cause}: {}{}", longest.join(", "), serves.unwrap_or_default())))
}

/// The largest line of the bill, or of the part of it that a measure names.
fn bill(record: &DetailedRecord, measure: &str) -> Option<Reason> {
    let part = measure.trim_start_matches("cost.").trim_start_matches("month.");
    let is_part = record.bill.iter().any(|line| line.part == part);
    let lines = record.bill.iter().filter(|line| if is_part { line.part == part } else { line.part != "idle" });
    let priced: Vec<_> = lines.filter_map(|line| Some((line, line.usd()?))).collect();
    let (line, usd) = priced.iter().max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    let share = percent(*usd, priced.iter().map(|(_, usd)| usd).sum());
    let amount = format!("{} {}", show(Unit::Count, line.quantity), line.unit);
    Some(Reason::new(
        &line.what,
        format!("the largest item is {}, with {share} of the run's cost ({amount})", line.what),
    ))
}
