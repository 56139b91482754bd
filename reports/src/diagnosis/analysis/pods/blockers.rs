//! Explains why pods could not be created, scheduled or started: API outages, admission failures, AWS errors, and
//! problems of the node autoscalers.

use super::disk;
use super::indexed_run::{IndexedRun, TimeWindow, event_overlap_seconds, overlap, window_seconds};
use super::phases::part_blaming_cluster;
use crate::diagnosis::analysis::{api, baseline, events, faults, ip_addresses};
use crate::diagnosis::egress::uses_nat_gateway_in;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::api_op::ClientClass;
use sim_eks::fault::Target;
use sim_eks::plan::{AutoscalerKind, NodeAutoscaler};
use sim_eks::record::{BlockedPath, EventKind, PodWait, SUBNET_IS_FULL, TimelineEvent, WaitPhase};
use sim_eks::spec::StepSpec;
use sim_kernel::{CompactSort, SimDuration};

/// The minimum time for which the Cluster Autoscaler and Karpenter back off from a node group or instance type after a
/// failed launch.
const LAUNCH_BACKOFF_MIN: SimDuration = SimDuration::from_secs(180);
/// The longest time, in seconds, that a kubelet is assumed to need to fail over to another API server. The kubelet's
/// node can be NotReady during that time.
const KUBELET_FAILOVER_MAX_S: f64 = 60.0;

/// Returns whether `event` kept recurring for more than a third of `window`, measured from its first to its last
/// occurrence. Briefer events are not reported as causes.
fn lasts_over_third_of_window(event: &TimelineEvent, window: TimeWindow) -> bool {
    3.0 * event_overlap_seconds(event, window) > window_seconds(window)
}

fn part_from_event(run: &IndexedRun<'_>, cause: Cause, event: &TimelineEvent) -> Part {
    part_blaming_cluster(cause, &event.text).with_events(run.causal_chain_ids(Some(event.id)))
}

/// Attributes an event to the injected fault that caused it, using the fault's description.
fn injected_fault_part(run: &IndexedRun<'_>, event: &TimelineEvent) -> Part {
    let fault = run.causal_chain(Some(event.id)).find(|event| event.is(EventKind::FaultBegins)).unwrap_or(event);
    part_blaming_cluster(Cause::Fault, &fault.text).with_events(run.causal_chain_ids(Some(event.id)))
}

/// Blames a NAT gateway on the path to the ELB API, if it is down during `window`. Of several gateways, one that fails
/// with its zone is not to blame, because its nodes are down too.
pub(super) fn lost_egress_cause(run: &IndexedRun<'_>, window: TimeWindow) -> Option<Part> {
    let network = &run.model.cluster.network;
    let is_only = network.nat_gateways.len() == 1;
    if !is_only && network.vpc_endpoints.contains(&sim_eks::plan::AwsService::Elasticloadbalancing) {
        return None;
    }
    let mut used = network.nat_gateways.iter().filter(|it| uses_nat_gateway_in(&run.model.cluster, it.zone));
    let gateway = used.find(|gateway| {
        let fails = |step: StepSpec<'_>| {
            step.is(|it| matches!(it, (Target::NatGateways(zone), _) if zone.is_none_or(|it| it == gateway.zone)))
        };
        is_only && run.has_zone_failed(gateway.zone, window) || run.describe_active_fault(window, fails).is_some()
    })?;
    Some(failed_nat_gateway_cause(run, run.zone_name(gateway.zone)))
}

/// Returns why, for more than half of `window`, the controllers had no leader, or nodes in healthy zones could not reach
/// the API server.
pub(super) fn api_outage_cause(run: &IndexedRun<'_>, window: TimeWindow) -> Option<Part> {
    if let Some(stall) = api::stalled_controllers_cause(run.model, run.record, window) {
        return Some(stall);
    }
    let blocked_seconds = |path: &BlockedPath| -> f64 {
        let closed = path.closed.iter().filter_map(|(from, until)| overlap((*from, until.unwrap_or(run.end)), window));
        closed.map(window_seconds).sum()
    };
    let is_from_healthy_zone =
        |path: &BlockedPath| path.nodes.as_ref().is_some_and(|nodes| !run.has_zone_failed(nodes.zone, window));
    let mut paths = run.record.closed_ways.iter().enumerate().filter(|(_, path)| is_from_healthy_zone(path));
    let (index, _) = paths.find(|(_, path)| 2.0 * blocked_seconds(path) > window_seconds(window))?;
    let effects = [EventKind::NodeNotReadyFalsely, EventKind::EvictionsStop];
    let events = effects
        .into_iter()
        .filter_map(|kind| run.events_of_kind(kind).first())
        .flat_map(|event| run.causal_chain_ids(Some(event.id)));
    Some(api::blocked_path_cause(run.model, run.record, index).with_events(events))
}

/// Returns the reason why the kubelets' API requests failed, if those failures explain the missing replica. This
/// requires that the failures made the replica's node NotReady, along with most other running nodes.
pub(super) fn kubelet_request_failure_cause(run: &IndexedRun<'_>, wait: &PodWait) -> Option<Part> {
    let first =
        wait.steps.first().filter(|step| matches!(step.phase, WaitPhase::TaintQueue | WaitPhase::Toleration))?;
    run.causal_chain(first.event).find(|event| event.is(EventKind::NodeNotReadyFalsely))?;
    run.metric_value("nodes.not_ready_falsely.share").filter(|share| *share > 0.5)?;
    run.kubelet_failure_cause
        .get_or_init(|| api::main_request_failure_cause(run.model, run.record, ClientClass::Kubelet))
        .clone()
}

/// Blames a control plane failover for a replica that was briefly missing. This applies if another zone failed, and the
/// replica's own node was NotReady only until its kubelet reconnected.
pub(super) fn kubelet_failover_cause(run: &IndexedRun<'_>, wait: &PodWait) -> Option<Part> {
    let is_on_unready_node = |phase| matches!(phase, WaitPhase::TaintQueue | WaitPhase::Toleration);
    let first = wait.steps.first().filter(|step| is_on_unready_node(step.phase))?;
    let (window, (_, zone)) = ((wait.from(), wait.until), wait.lost_on?);
    let is_elsewhere = run.failed_zones(window).next().is_some() && !run.has_zone_failed(zone, window);
    let event = run.causal_chain(first.event).find(|event| event.is(EventKind::NodeNotReadyFalsely))?;
    let text = "a node in a healthy zone is briefly NotReady, until its kubelet reconnects to another API server";
    (is_elsewhere && window_seconds(window) <= KUBELET_FAILOVER_MAX_S)
        .then(|| part_blaming_cluster(Cause::ControlPlaneFailover, text).into_ordinary().with_events([event.id]))
}

fn failed_nat_gateway_cause(run: &IndexedRun<'_>, zone: &str) -> Part {
    let is_in_failed_zone = run.failed_zones(run.measured_period()).any(|failed| run.zone_name(failed) == zone);
    let failure =
        if is_in_failed_zone { format!("is in the failed zone {zone}") } else { format!("in {zone} has failed") };
    let assumed = events::assumed_nat_caveat(run.model);
    part_blaming_cluster(
        Cause::SingleNatGateway,
        format!("{assumed}nodes cannot reach AWS services: their NAT gateway {failure}"),
    )
}

/// Returns the reason why a pod or node could not reach an AWS service, given the event that reports it.
pub(super) fn aws_unreachable_cause(run: &IndexedRun<'_>, event: &TimelineEvent) -> Part {
    let details = run.event_details(event);
    let window = (event.first, event.last);
    let part = if let Some(zone) = details.and_then(|details| details.nat_gateway.as_deref()) {
        failed_nat_gateway_cause(run, zone)
    } else if let Some(outage) = run.describe_active_fault(window, faults::fails_aws_calls) {
        part_blaming_cluster(Cause::Fault, outage)
    } else if run
        .causal_chain(Some(event.id))
        .any(|event| event.is_any(&[EventKind::FaultBegins, EventKind::StsTrouble]))
    {
        injected_fault_part(run, event)
    } else {
        let is_after_change = run.causal_chain(Some(event.id)).any(|event| event.is(EventKind::VpcChange));
        let cause = if is_after_change { Cause::SecurityGroup } else { Cause::MissingVpcEndpoint };
        let is_pod_event = event.is(EventKind::PodNoService);
        part_blaming_cluster(
            cause,
            details.and_then(|details| details.reason.as_deref()).filter(|_| is_pod_event).unwrap_or(&event.text),
        )
    };
    part.with_events(run.causal_chain_ids(Some(event.id)))
}

/// Returns the reason why a workload's pods could not be created during `window`.
pub(super) fn pod_creation_blocker(run: &IndexedRun<'_>, workload: usize, window: TimeWindow) -> Option<Part> {
    if let Some(event) = run.most_frequent_workload_event(workload, &[EventKind::PodOverQuota], window) {
        let namespace = run.model.namespace_of(workload);
        let quota = run.model.objects.resource_quotas.iter().find(|quota| quota.namespace == namespace);
        let predates_fault =
            run.includes_pre_fault_moment(window) && run.includes_pre_fault_moment((event.first, run.end));
        let already = if predates_fault {
            format!("already {}, ", baseline::baseline_time_phrase(run.spec()))
        } else {
            String::new()
        };
        let text = format!(
            "{already}a ResourceQuota in namespace {namespace} rejects new {} pods",
            run.workload_display_name(workload)
        );
        let mut part = run.workload_part(workload, Stage::Other, Cause::ResourceQuota, text).with_events([event.id]);
        part.detail = run
            .event_details(event)
            .and_then(|details| details.reason.as_ref())
            .map(|found| format!("the API server returned \"{found}\""));
        return Some(Part { predates_fault, ..part.with_source_location(quota.map_or("", |quota| &quota.source)) });
    }
    let webhook_timeout = run.events_in_window(EventKind::WebhookUnanswered, window).max_by_key(|event| event.count);
    let webhook_timeout_s: f64 = run
        .events_in_window(EventKind::WebhookUnanswered, window)
        .map(|event| event_overlap_seconds(event, window))
        .sum();
    if let Some(part) = webhook_timeout
        .filter(|_| 4.0 * webhook_timeout_s > window_seconds(window))
        .and_then(|found| failing_webhook_cause(run, found, window))
    {
        return Some(part);
    }
    let full = run.events_in_window(EventKind::EtcdNoSpace, window).next()?;
    Some(api::full_database_cause(run.model).with_events(run.causal_chain_ids(Some(full.id))))
}

/// Returns a `Part` that blames an unresponsive webhook with `failurePolicy: Fail`. If several webhooks have that
/// policy, one that had no serving pod during `window` is preferred.
fn failing_webhook_cause(run: &IndexedRun<'_>, event: &TimelineEvent, window: TimeWindow) -> Option<Part> {
    let ignores_all = run.model.parameters.webhook.ignore_failures;
    let fail_closed = run.spec().pod_webhooks().filter(|webhook| !webhook.ignores_failure && !ignores_all);
    let lacked_pods = |workload: usize| {
        let mut shortages = run.pod_waits_of(workload).into_iter().flat_map(|waits| &waits.shortages);
        shortages.any(|shortage| shortage.serving == 0 && overlap((shortage.from, shortage.until), window).is_some())
    };
    let name = &fail_closed.min_by_key(|webhook| !webhook.deployment.is_some_and(lacked_pods))?.name;
    let text = format!("the admission webhook {name} does not respond and fails closed, so no pod can be created");
    let part = Part::new(Stage::Other, Cause::AdmissionWebhook, Subject::Webhook(name.clone()), 1.0, text);
    Some(part.with_events(run.causal_chain_ids(Some(event.id))))
}

/// Returns the reason why a node had no IP address for a pod.
pub(super) fn ip_address_blocker(run: &IndexedRun<'_>, event: &TimelineEvent, window: TimeWindow) -> Part {
    let before = (run.measured_period().0.min(window.0), window.1);
    let cause_event = run.event_by_id(event.cause);
    // A `PodNoAddress` event has a `reason` only if a node has more pods than it can ever have IP addresses. Which of
    // the node's pods get no address is random, so the `reason` may be on another pod's event. If this pod never
    // starts, accept such a `reason` too.
    let with_reason = |found: &TimelineEvent| Some((found.id, run.event_details(found)?.reason.as_deref()?));
    let reason_of_other_pod = || run.events_in_window(EventKind::PodNoAddress, window).find_map(with_reason);
    if let Some((id, reason)) = with_reason(event).or_else(|| reason_of_other_pod().filter(|_| window.1 == run.end)) {
        return part_blaming_cluster(Cause::IpAddresses, format!("{reason}, so pods stay in ContainerCreating"))
            .with_events([id]);
    }
    if let Some(unreachable_event) = run.events_in_window(EventKind::Ec2Unreached, window).next() {
        return aws_unreachable_cause(run, unreachable_event);
    }
    if let Some(exhausted) = cause_event
        .filter(|found| found.is(EventKind::SubnetShort))
        .or_else(|| run.events_in_window(EventKind::SubnetShort, before).next())
    {
        return ip_addresses::exhausted_subnet_cause(run.model).with_events([exhausted.id, event.id]);
    }
    if let Some(failed) = run.events_in_window(EventKind::AwsNoAttachment, window).next() {
        return injected_fault_part(run, failed);
    }
    match run.events_in_window(EventKind::Ec2Throttled, window).next() {
        Some(throttled) => part_from_event(run, Cause::AwsQuota, throttled),
        None => part_blaming_cluster(Cause::IpAddresses, "pods wait for the VPC CNI to assign an IP address")
            .with_events([event.id]),
    }
}

/// Returns the reason why a pod's image could not be pulled.
pub(super) fn image_pull_blocker(run: &IndexedRun<'_>, workload: usize, event: &TimelineEvent) -> Part {
    if let Some(volume) = disk::root_volume_cause(run, event).filter(|_| event.is(EventKind::DiskFull)) {
        return volume;
    }
    match event.event_kind() {
        Some(EventKind::PodNoService) => aws_unreachable_cause(run, event),
        Some(EventKind::AwsNoImage) => injected_fault_part(run, event),
        _ => {
            let reason = run.event_details(event).and_then(|details| details.reason.as_deref()).unwrap_or(&event.text);
            let text = format!("the {} image cannot be pulled: {reason}", run.workload_display_name(workload));
            let lacks_nat_gateway = run.event_details(event).is_some_and(|details| details.nat_gateway.is_some());
            Part { lacks_nat_gateway, ..run.workload_part(workload, Stage::Other, Cause::ImageRegistry, text) }
                .with_events(run.causal_chain_ids(Some(event.id)))
        }
    }
}

/// Returns the reason why the node groups with the indices `groups` could not add nodes during `window`.
pub(super) fn scale_up_blocker(run: &IndexedRun<'_>, window: TimeWindow, groups: &[usize]) -> Option<Part> {
    let find_persistent =
        |kind| run.events_in_window(kind, window).find(|event| lasts_over_third_of_window(event, window));
    let since_backoff =
        (window.0 - LAUNCH_BACKOFF_MIN.min(window.0.saturating_since(sim_kernel::SimTime::ZERO)), window.1);
    let any = |kind| run.events_in_window(kind, since_backoff).next();
    let refusals = [EventKind::GroupNoCapacity, EventKind::KarpenterNoCapacity].into_iter();
    let refusals = refusals.flat_map(|kind| run.events_in_window(kind, since_backoff));
    let mut refused: Vec<(&TimelineEvent, Part)> =
        refusals.filter_map(|event| Some((event, launch_failure_cause(run, event, groups)?))).collect();
    refused.compact_sort_by_key(|(event, _)| !lasts_over_third_of_window(event, window));
    // If EC2 rejects instance launches for much of the window, blame the rejections, even if the autoscaler is also
    // down.
    if let Some((_, part)) = refused.first().filter(|(event, _)| lasts_over_third_of_window(event, window)) {
        return Some(part.clone());
    }
    let unhealthy = || {
        find_persistent(EventKind::AutoscalerUnhealthy)
            .map(|event| part_from_event(run, Cause::AutoscalerUnavailable, event))
    };
    let never_ready = [EventKind::NodeNeverJoins, EventKind::NodeNeverInitialises];
    let throttled = [EventKind::GroupThrottled, EventKind::KarpenterThrottled];
    let is_for_groups = |event: &&TimelineEvent| {
        let manages = |group: &usize| autoscaler_of_node_group(run, *group) == autoscaler_of_event(run, event);
        groups.is_empty() || groups.iter().any(manages)
    };
    let mut stalls = run.events_in_window(EventKind::AutoscalerIdle, window).filter(is_for_groups);
    (stalls
        .find(|event| lasts_over_third_of_window(event, window))
        .map(|event| unavailable_autoscaler_cause(run, event, window)))
    .or_else(unhealthy)
    .or_else(|| find_persistent(EventKind::PodNoService).map(|event| aws_unreachable_cause(run, event)))
    .or_else(|| any(EventKind::NodeBootstrapWaits).map(|event| part_from_event(run, Cause::Fault, event)))
    .or_else(|| never_ready.into_iter().find_map(any).map(|event| injected_fault_part(run, event)))
    .or_else(|| {
        find_persistent(EventKind::KarpenterStartupTaint)
            .map(|event| part_from_event(run, Cause::NodeLaunchTime, event))
    })
    .or_else(|| refused.into_iter().next().map(|(_, part)| part))
    .or_else(|| find_persistent(EventKind::AwsNoInstance).map(|event| injected_fault_part(run, event)))
    .or_else(|| {
        throttled.into_iter().find_map(find_persistent).map(|event| part_from_event(run, Cause::AwsQuota, event))
    })
}

fn autoscalers<'r>(run: &IndexedRun<'r>) -> impl Iterator<Item = &'r NodeAutoscaler> + use<'r> {
    run.model.autoscaler.iter().chain(&run.model.objects.node_autoscaling.second)
}

/// Returns the autoscaler that would manage the node group `group`: Karpenter or EKS Auto Mode for a NodePool, and
/// otherwise the Cluster Autoscaler.
pub(super) fn autoscaler_of_node_group<'r>(run: &IndexedRun<'r>, group: usize) -> Option<&'r NodeAutoscaler> {
    let is_pool = run.model.cluster.node_groups.get(group)?.pool.is_some();
    autoscalers(run).find(|autoscaler| (autoscaler.kind == AutoscalerKind::Karpenter) == is_pool)
}

/// Returns the autoscaler that `event` is about. If the event names no workload, as in records of earlier ekssim
/// versions, this returns the first autoscaler.
fn autoscaler_of_event<'r>(run: &IndexedRun<'r>, event: &TimelineEvent) -> Option<&'r NodeAutoscaler> {
    let workload = run.workload_of_event(event);
    autoscalers(run).find(|autoscaler| workload.is_none() || autoscaler.deployment == workload)
}

fn unavailable_autoscaler_cause(run: &IndexedRun<'_>, event: &TimelineEvent, window: TimeWindow) -> Part {
    // The event has a `reason` or a NAT gateway only if the autoscaler was running but could not reach AWS.
    if run.event_details(event).is_some_and(|details| details.reason.is_some() || details.nat_gateway.is_some()) {
        let part = aws_unreachable_cause(run, event);
        let effect =
            if part.cause == Cause::Fault { ", so no node is launched, and new pods stay Pending" } else { "" };
        return Part { text: format!("{}{effect}", part.text), ..part };
    }
    let planned = autoscaler_of_event(run, event);
    let workload = planned.and_then(|autoscaler| autoscaler.deployment);
    let workload_event =
        |kind| workload.and_then(|workload| run.most_frequent_workload_event(workload, &[kind], window));
    let no_dns = workload_event(EventKind::AutoscalerNoDns).filter(|event| lasts_over_third_of_window(event, window));
    let reason = no_dns.or_else(|| workload_event(EventKind::AutoscalerExits));
    let name = planned.map_or("the autoscaler", |found| found.name());
    let problem = reason.map_or_else(|| format!("{name} is itself down"), |event| event.text.clone());
    let (text, event) = (format!("{problem}, so no node is added"), reason.unwrap_or(event));
    let part = match workload {
        Some(workload) => run.workload_part(workload, Stage::Other, Cause::AutoscalerUnavailable, text),
        None => part_blaming_cluster(Cause::AutoscalerUnavailable, text),
    };
    part.with_events(run.causal_chain_ids(Some(event.id)))
}

/// Returns the reason why EC2 rejected the instance launch that `event` reports. Returns `None` if the instance's node
/// group is not in `groups`. Also returns `None` if the launch failed only because its zone was down.
fn launch_failure_cause(run: &IndexedRun<'_>, event: &TimelineEvent, groups: &[usize]) -> Option<Part> {
    let index = run.node_group_of_event(event).filter(|group| groups.contains(group))?;
    let group = &run.model.cluster.node_groups[index];
    let name = format!("{} {}", if group.pool.is_some() { "NodePool" } else { "node group" }, group.name);
    let window = (event.first, event.last);

    let (cause, text) = if let Some(outage) = run.describe_active_fault(window, faults::is_ec2_outage) {
        (Cause::Fault, format!("{name} can launch no node: {outage}"))
    } else if run.event_details(event).is_some_and(|details| details.reason.as_deref() == Some(SUBNET_IS_FULL)) {
        (Cause::IpAddresses, format!("the subnets of {name} have no IP address left for a new node"))
    } else if run.event_by_id(event.cause).is_some_and(|cause| cause.is(EventKind::CapacityShort)) {
        let first = &group.offerings.first()?.instance_type;
        let has_one_type = group.offerings.iter().all(|offering| offering.instance_type == *first);
        let types = if has_one_type && run.describe_active_fault(window, faults::sells_out_everything).is_some() {
            format!("its only instance type, {first}, as it would for any type")
        } else if has_one_type {
            format!("its only instance type, {first}")
        } else {
            "all of its instance types".to_owned()
        };
        (Cause::InstanceCapacity, format!("{name} gets InsufficientInstanceCapacity from EC2 for {types}"))
    } else {
        let quota = run.describe_active_fault(window, faults::lowers_vcpu_quota)?;
        (Cause::AwsQuota, format!("{name} cannot scale out: {quota}"))
    };
    let part = Part::new(Stage::Other, cause, Subject::NodeGroup(group.name.clone()), 1.0, text);
    Some(part.with_events(run.causal_chain_ids(Some(event.id))))
}

/// Returns the reason why Fargate could not launch a micro-VM during `window`.
pub(super) fn fargate_launch_blocker(run: &IndexedRun<'_>, workload: usize, window: TimeWindow) -> Option<Part> {
    const BLOCKERS: [(EventKind, Cause); 3] = [
        (EventKind::FargateQuota, Cause::AwsQuota),
        (EventKind::FargateNoCapacity, Cause::InstanceCapacity),
        (EventKind::FargateThrottled, Cause::AwsQuota),
    ];
    if let Some(event) = run.most_frequent_workload_event(workload, &[EventKind::FargateNoSize], window) {
        return Some(
            run.workload_part(workload, Stage::Other, Cause::NoSpareCapacity, &event.text).with_events([event.id]),
        );
    }
    let is_blocking = |event: &&TimelineEvent| {
        lasts_over_third_of_window(event, window)
            || event.is(EventKind::FargateThrottled) && window_seconds(window) > 90.0
    };
    let part_for_kind = |(kind, cause)| {
        run.events_in_window(kind, window).find(is_blocking).map(|event| part_from_event(run, cause, event))
    };
    BLOCKERS.into_iter().find_map(part_for_kind)
}

/// Returns a `Part` that blames a node taint for unschedulable pods, if a taint was in effect at the midpoint of
/// `window`.
pub(super) fn node_taint_cause(run: &IndexedRun<'_>, window: TimeWindow) -> Option<Part> {
    let middle = window.0 + window.1.saturating_since(window.0) / 2;
    let events_before_midpoint = |kinds: [EventKind; 2]| {
        kinds.into_iter().flat_map(|kind| run.events_of_kind(kind)).filter(move |event| event.first <= middle)
    };
    let has_ended = |taint: &TimelineEvent| {
        // One timeline entry stands for all the nodes of a group, whose DiskPressure comes and goes.
        let is_final = |end: &TimelineEvent| end.last <= middle && end.last >= taint.last;
        let mut ends = events_before_midpoint([EventKind::FaultEnds, EventKind::DiskRelief]);
        ends.any(|end| end.cause == Some(taint.id) && (taint.cause.is_some() || is_final(end)))
    };
    let taint = events_before_midpoint([EventKind::TaintSet, EventKind::DiskPressure])
        .filter(|taint| !has_ended(taint))
        .last()?;
    if let Some(volume) = disk::root_volume_cause(run, taint) {
        return Some(volume);
    }
    let cause = if taint.is(EventKind::DiskPressure) { Cause::DiskPressure } else { Cause::NoSpareCapacity };
    Some(
        part_blaming_cluster(cause, format!("{}, and no other node has free capacity", taint.text))
            .with_events(run.causal_chain_ids(Some(taint.id))),
    )
}
