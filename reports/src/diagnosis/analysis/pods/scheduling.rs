//! Diagnoses unschedulable pods: the scheduler filter that rejected them, and the reason why no node was added.

use super::indexed_run::IndexedRun;
use super::phases::{mark_ordinary_if_brief, part_blaming_cluster, part_blaming_workload};
use super::time_attribution::PhaseSpan;
use super::{blockers, instance_replacement, karpenter, memory, stranded};
use crate::diagnosis::analysis::{baseline, faults};
use crate::diagnosis::autoscaler_tags::missing_tags;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use sim_eks::objects::ZONE_LABEL;
use sim_eks::record::{DecidingFilter, EventKind, SchedulingFailure, WaitPhase};
use sim_eks::spec::{SpreadSpec, StepSpec};

/// The time in seconds within which an autoscaler is assumed to request a node for an unschedulable pod.
const NORMAL_SCALE_UP_DECISION_S: f64 = 90.0;
/// The time in seconds up to which the launch of a node or Fargate micro-VM is assumed to be normal.
const NORMAL_LAUNCH_S: f64 = 240.0;
/// If a pod is unschedulable for at most this many seconds, the diagnosis assumes that it only waited for terminating
/// pods to free their resources.
const TERMINATION_WAIT_MAX_S: f64 = 45.0;

/// Returns a `Part` that blames the pod's EBS volume, if the volume is in a failed zone.
pub(super) fn stranded_volume_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Option<Part> {
    let zone = span.wait.volume_zone.filter(|zone| run.has_zone_failed(*zone, span.window))?;
    let text = format!(
        "the EBS volume of {} is in the failed zone {}",
        run.workload_display_name(span.workload()),
        run.zone_name(zone)
    );
    let event = run.most_frequent_workload_event(
        span.workload(),
        &[EventKind::PodBoundToZone],
        (span.wait.from(), span.wait.until),
    );
    Some(part_blaming_workload(run, span, Cause::ZonalVolume, text).with_events(event.map(|event| event.id)))
}

/// Returns the reasons why a pod was unschedulable. Each `Part` has an amount of one second, and the caller scales it.
pub(super) fn unschedulable_causes(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Vec<Part> {
    if let Some(volume) = stranded_volume_cause(run, span).or_else(|| stranded::empty_zone_cause(run, span)) {
        return vec![volume];
    }
    let unknown = SchedulingFailure::default();
    let failure = span
        .step
        .rejection
        .and_then(|index| span.workload_waits.rejections.get(usize::from(index)))
        .unwrap_or(&unknown);
    let pending = run.most_frequent_workload_event(
        span.workload(),
        &[EventKind::PodNoRoom, EventKind::PodBoundToZone],
        span.window,
    );
    let mut parts = scheduling_failure_causes(run, span, failure);
    let is_unhealthy = run.includes_pre_fault_moment(span.window) && parts.iter().any(|part| !part.is_ordinary);
    let preexisting = is_unhealthy
        .then(|| baseline::describe_unschedulable_workload(run.model, run.record, span.workload()))
        .flatten();
    for part in &mut parts {
        part.evidence_event_ids.extend(pending.map(|event| event.id));
        if part.detail.is_none()
            && !failure.message.is_empty()
            && !part.is_ordinary
            && is_shown_by_scheduler_message(part.cause)
        {
            part.detail =
                Some(format!("in one run, the scheduler reported \"{}\"", failure.message.trim_end_matches('.')));
        }
        if let Some(preexisting) =
            preexisting.as_ref().filter(|_| run.spec().steps().next().is_some() || failure.groups.is_empty())
        {
            let is_implied = failure.groups.is_empty() || part.cause == Cause::NoSpareCapacity;
            (part.text, part.detail) = match is_implied {
                true => (preexisting.clone(), None),
                false => (part.text.clone(), Some(preexisting.clone())),
            };
        }
        part.predates_fault = preexisting.is_some();
        if !failure.is_autoscaled || failure.limited_group.is_some() {
            instance_replacement::add_wait_for_replacement(run, span, part);
        }
    }
    parts
}

/// Returns whether the scheduler's FailedScheduling message is evidence for `cause`.
fn is_shown_by_scheduler_message(cause: Cause) -> bool {
    matches!(cause, Cause::TopologySpread | Cause::PodAffinity | Cause::NodeSelector | Cause::NoSpareCapacity)
}

fn scheduling_failure_causes(run: &IndexedRun<'_>, span: &PhaseSpan<'_>, failure: &SchedulingFailure) -> Vec<Part> {
    let is_brief = span.duration_s() <= TERMINATION_WAIT_MAX_S && span.next_phase().is_some();
    let constraint = constraint_cause(run, span, failure);
    let is_prompt =
        span.next_phase().is_some_and(|next| next == WaitPhase::NodeLaunch || next == WaitPhase::Unschedulable)
            && span.duration_s() <= NORMAL_SCALE_UP_DECISION_S;
    if failure.is_autoscaled && (is_prompt || is_brief) && failure.limited_group.is_none_or(|_| is_brief) {
        let blocker = karpenter::failed_zone_cause(run, span);
        return vec![blocker.unwrap_or_else(|| normal_launch_time_cause(run, span).into_ordinary())];
    }
    if failure.groups.is_empty() {
        return vec![constraint.unwrap_or_else(|| no_fitting_node_group_cause(run, span, failure))];
    }
    let blocker = blockers::scale_up_blocker(run, span.window, &failure.groups);
    if let Some(spread) = karpenter::unsatisfiable_zone_spread_cause(run, span, failure) {
        return match blocker {
            Some(blocker) => vec![Part { stage: Stage::Precondition, ..spread }, blocker],
            None => vec![spread],
        };
    }
    let is_inter_pod_constraint =
        matches!(failure.filter, DecidingFilter::TopologySpread | DecidingFilter::PodAffinity);
    let Some(constraint) = constraint.filter(|_| is_inter_pod_constraint) else {
        return vec![blocker.unwrap_or_else(|| no_scale_up_cause(run, span, failure, is_brief))];
    };
    // If the constraint rejects even empty nodes, more nodes of the same kind may not help. Blame the lack of a
    // scale-up only if empty nodes would pass.
    let scale_up_cause =
        blocker.or_else(|| (!failure.rejects_empty_nodes).then(|| no_scale_up_cause(run, span, failure, is_brief)));
    match scale_up_cause {
        Some(scale_up_cause) if scale_up_cause.is_ordinary => vec![scale_up_cause],
        Some(scale_up_cause) => {
            // If new nodes would have satisfied the constraint, the main cause is the autoscaler's failure to add
            // nodes.
            let is_secondary = !failure.rejects_empty_nodes && scale_up_cause.cause != Cause::NoSpareCapacity;
            vec![Part { stage: Stage::Precondition, is_ordinary: is_secondary, ..constraint }, scale_up_cause]
        }
        None => vec![Part { is_ordinary: is_brief, ..constraint }],
    }
}

/// Returns the pod's own scheduling constraint that rejected the nodes, if any.
fn constraint_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>, failure: &SchedulingFailure) -> Option<Part> {
    let name = run.workload_display_name(span.workload());
    let has_failed_zone = run.failed_zones(span.window).next().is_some();
    let effect = match (failure.rejects_empty_nodes, has_failed_zone) {
        (true, true) => "allows no more pods on the nodes outside the failed zone",
        (true, false) => "allows no more pods on any node",
        (false, _) => "keeps its pods off the nodes with free capacity",
    };
    let (cause, text) = match failure.filter {
        DecidingFilter::TopologySpread => {
            let skew = max_skew(run, span.workload());
            (
                Cause::TopologySpread,
                format!("the topology spread constraint of {name} (maxSkew {skew}, DoNotSchedule) {effect}"),
            )
        }
        DecidingFilter::PodAffinity => {
            (Cause::PodAffinity, format!("the required pod affinity or anti-affinity of {name} {effect}"))
        }
        DecidingFilter::Labels => {
            let selector = baseline::format_node_selector(&run.model.deployments[span.workload()]);
            let place = if has_failed_zone { " outside the failed zone" } else { "" };
            (
                Cause::NodeSelector,
                format!("no node{place} matches the node affinity and tolerations of {name}{selector}"),
            )
        }
        DecidingFilter::VolumeZone => {
            let zone = span.wait.volume_zone.map_or("its zone", |zone| run.zone_name(zone));
            (Cause::ZonalVolume, format!("the EBS volume of {name} ties it to {zone}, where the pod fits on no node"))
        }
        _ => return None,
    };
    Some(part_blaming_workload(run, span, cause, text))
}

/// Returns the `maxSkew` of a workload's `DoNotSchedule` topology spread constraint. If there are several constraints,
/// those on zones take precedence, and the smallest `maxSkew` wins.
fn max_skew(run: &IndexedRun<'_>, workload: usize) -> u32 {
    let required = run.spec().workload(workload).topology_spread().filter(SpreadSpec::is_required);
    let deciding = required.min_by_key(|spread| (spread.topology_key() != ZONE_LABEL, spread.max_skew()));
    deciding.map_or(1, |spread| spread.max_skew())
}

/// Describes the resource that the nodes lack, as a clause.
fn describe_insufficient_resource(filter: DecidingFilter) -> &'static str {
    match filter {
        DecidingFilter::Cpu => "no node has enough unrequested CPU",
        DecidingFilter::Memory => "no node has enough unrequested memory",
        DecidingFilter::Gpus => "no node has a free GPU",
        DecidingFilter::PodSlots => "no node has a free pod slot (maxPods)",
        DecidingFilter::NoNodes | DecidingFilter::OtherResource => "no node has free capacity",
        _ => "no eligible node has free capacity",
    }
}

fn no_fitting_node_group_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>, failure: &SchedulingFailure) -> Part {
    let place = if run.failed_zones(span.window).next().is_some() { " outside the failed zone" } else { "" };
    let (name, lacking) = (run.workload_display_name(span.workload()), describe_insufficient_resource(failure.filter));
    let text = format!("{lacking} for {name}, and no node group can launch one that fits{place}");
    part_blaming_workload(run, span, Cause::NoSpareCapacity, text)
}

fn waits_for_its_zone(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> bool {
    let spec = sim_eks::spec::Spec::of(run.model);
    !spec.steps().any(|step| step.is_fault())
        && !has_reached_cluster_wide_limit(run)
        && spec
            .workload(span.workload())
            .topology_spread()
            .any(|it| it.is_required() && it.topology_key() != sim_eks::objects::HOSTNAME_LABEL)
}

/// Explains why no node was added even though no component failed: a node group's size limit, a taint, or the lack of
/// an autoscaler.
fn no_scale_up_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>, failure: &SchedulingFailure, is_brief: bool) -> Part {
    let (name, lacking) = (run.workload_display_name(span.workload()), describe_insufficient_resource(failure.filter));
    if let Some(limit) = failure.limited_group.and_then(|group| node_group_limit_cause(run, span, group, lacking)) {
        return limit;
    }
    if let Some(taint) = blockers::node_taint_cause(run, span.window) {
        return taint;
    }
    if let Some(memory) = memory::lost_capacity_cause(run, span) {
        return memory;
    }
    if failure.is_autoscaled {
        let refusals = [EventKind::AutoscalerCannot, EventKind::KarpenterCannot];
        let refusal = refusals.into_iter().find_map(|kind| run.events_in_window(kind, span.window).next());
        return match (refusal.filter(|_| span.duration_s() > NORMAL_LAUNCH_S), span.wait.volume_zone) {
            (Some(event), Some(zone)) => {
                let text =
                    format!("the EBS volume of {name} ties it to {}, where no node is added", run.zone_name(zone));
                part_blaming_workload(run, span, Cause::ZonalVolume, text).with_events([event.id])
            }
            // With nothing broken, some group could take the pod but for its spread.
            (Some(event), None) if event.is(EventKind::AutoscalerCannot) && waits_for_its_zone(run, span) => {
                let text =
                    format!("the topology spread of {name} needs a zone in which the Cluster Autoscaler adds no node");
                part_blaming_workload(run, span, Cause::TopologySpread, text).with_events([event.id])
            }
            (Some(event), None) => {
                let is_limited = event.is(EventKind::AutoscalerCannot) && has_reached_cluster_wide_limit(run);
                let cause = if is_limited { Cause::NodeGroupMaximum } else { Cause::AutoscalerUnavailable };
                part_blaming_cluster(cause, &event.text).with_events([event.id])
            }
            (None, _) => launch_delay_cause(run, span),
        };
    }
    let unusable = failure.groups.iter().find_map(|group| explain_unscalable_node_group(run, span.workload(), *group));
    let fitting: Vec<_> = failure.groups.iter().filter_map(|group| run.model.cluster.node_groups.get(*group)).collect();
    let autoscaler = unusable.unwrap_or_else(|| match (&run.model.autoscaler, &fitting[..]) {
        (Some(autoscaler), [only]) if only.pool.is_none() => {
            format!("it fits only node group {}, which {} does not manage", only.name, autoscaler.name())
        }
        (Some(autoscaler), _) => format!("{} manages no node group that fits it", autoscaler.name()),
        (None, _) => "the cluster has no autoscaler".to_owned(),
    });
    let text = format!("{lacking} for {name}, and {autoscaler}");
    let mut tags_by_group = failure.groups.iter().map(|group| missing_tags(run.model, span.workload(), *group));
    let missing_tags = tags_by_group.find(|tags| !tags.is_empty()).unwrap_or_default();
    Part { is_ordinary: is_brief, missing_tags, ..part_blaming_workload(run, span, Cause::NoSpareCapacity, text) }
}

/// Returns whether the Cluster Autoscaler limits the nodes, vCPUs or memory of the whole cluster, and a size limit kept
/// it from adding nodes.
fn has_reached_cluster_wide_limit(run: &IndexedRun<'_>) -> bool {
    let flags = &run.model.objects.node_autoscaling.cluster_autoscaler;
    let has_limit = flags.max_nodes_total.is_some() || flags.cores_total.is_some() || flags.memory_total_gib.is_some();
    has_limit && run.metric_value("nodes.limited.size").is_some_and(|seconds| seconds > 0.0)
}

/// Describes the setting that prevents an autoscaler from scaling up `group`, even though the pods of `workload` would
/// fit on the group's nodes.
fn explain_unscalable_node_group(run: &IndexedRun<'_>, workload: usize, group: usize) -> Option<String> {
    let (name, settings) = (&run.model.cluster.node_groups.get(group)?.name, &run.model.objects.node_autoscaling);
    if settings.pools.get(name).is_some_and(|pool| pool.lacks_subnets) {
        return Some(format!("NodePool {name} launches nothing, because its node class selects no subnet"));
    }
    if settings.pools.get(name).is_some_and(|pool| pool.is_not_ready) {
        return Some(format!("NodePool {name} launches nothing, because it or its node class is not Ready"));
    }
    let discovery = settings.groups.get(name)?;
    if discovery.is_undiscovered {
        return Some(format!(
            "neither the discovery tags nor --nodes of the Cluster Autoscaler select node group {name}"
        ));
    }
    let reason = match run.spec().workload(workload).tag_missing_from(discovery.template.as_ref()?) {
        Some(tag) => format!("the group lacks the tag {tag}"),
        None => "it expects a node that does not fit: the group's first instance type in the first zone, as described by the node-template tags".to_owned(),
    };
    Some(format!("the Cluster Autoscaler does not scale up the empty node group {name}, because {reason}"))
}

fn node_group_limit_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>, group: usize, lacking: &str) -> Option<Part> {
    let planned = run.model.cluster.node_groups.get(group)?;
    let name = &planned.name;
    let (limit, refusal) = match &planned.pool {
        None => {
            let refusal = run.events_in_window(EventKind::AutoscalerCannot, span.window).next();
            let discovery = run.model.objects.node_autoscaling.groups.get(name);
            let max = match discovery.and_then(|discovery| discovery.size_limits) {
                Some([_, max]) if max < planned.max => format!("{max} in the Cluster Autoscaler's --nodes"),
                _ => planned.max.to_string(),
            };
            (format!("node group {name} is at its maximum size of {max}"), refusal)
        }
        Some(pool) => {
            // A NodePool may have limits without reaching them, so blame the limits only if Karpenter reported that it
            // could not provision a node.
            let refusal = run.events_in_window(EventKind::KarpenterCannot, span.window).next()?;
            (format!("NodePool {name} is at its {}", format_pool_limits(run, name, pool.cpu_limit)), Some(refusal))
        }
    };
    let text = format!("{limit}, and {lacking}");
    let part = Part::new(Stage::Other, Cause::NodeGroupMaximum, Subject::NodeGroup(name.clone()), 1.0, text);
    Some(part.with_events(refusal.map(|event| event.id)))
}

/// Formats a NodePool's limits: `limits (cpu: 100, memory: 400Gi)`.
fn format_pool_limits(run: &IndexedRun<'_>, pool: &str, cpus: Option<u64>) -> String {
    let settings = run.model.objects.node_autoscaling.pools.get(pool).cloned().unwrap_or_default();
    let memory = |mib: u64| if mib.is_multiple_of(1024) { format!("{}Gi", mib / 1024) } else { format!("{mib}Mi") };
    let limits = [
        cpus.map(|cpus| format!("cpu: {cpus}")),
        settings.memory_limit_mib.map(|mib| format!("memory: {}", memory(mib))),
        settings.gpu_limit.map(|gpus| format!("nvidia.com/gpu: {gpus}")),
        settings.node_limit.map(|nodes| format!("nodes: {nodes}")),
        settings.replicas.map(|nodes| format!("replicas: {nodes}")),
    ];
    format!("limits ({})", limits.into_iter().flatten().collect::<Vec<_>>().join(", "))
}

fn launch_delay_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Part {
    let blocker = karpenter::failed_zone_cause(run, span);
    blocker.unwrap_or_else(|| mark_ordinary_if_brief(NORMAL_LAUNCH_S, span, normal_launch_time_cause(run, span)))
}

/// Returns a `Part` that blames the normal launch time of a new node. The `Part` names the first NodePool that the pod
/// fits, or else the first node group that the pod fits.
fn normal_launch_time_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Part {
    let groups = span.workload_waits.rejections.iter().flat_map(|failure| &failure.groups);
    let groups = groups.filter_map(|index| Some((*index, run.model.cluster.node_groups.get(*index)?)));
    let first = groups.min_by_key(|(_, group)| group.pool.is_none());
    let autoscaler =
        first.and_then(|(index, _)| blockers::autoscaler_of_node_group(run, index)).or(run.model.autoscaler.as_ref());
    let launcher = autoscaler.map_or("their node group", |autoscaler| autoscaler.name());
    let subject = first.map_or(Subject::Cluster, |(_, group)| Subject::NodeGroup(group.name.clone()));
    Part::new(
        Stage::Other,
        Cause::NodeLaunchTime,
        subject,
        1.0,
        format!("pods wait while {launcher} launches new nodes"),
    )
}

/// Returns the reason why a pod waited for its node or Fargate micro-VM to launch. The `Part` has an amount of one
/// second, and the caller scales it.
pub(super) fn node_launch_cause(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Part {
    let planned = &run.model.deployments[span.workload()];
    let is_fargate = run.model.cluster.fargate_profile_of(planned).is_some();
    let is_slow = |step: StepSpec<'_>| {
        faults::added_launch_delay(step).is_some_and(|delay| 3.0 * delay.as_secs_f64() > span.duration_s())
    };
    let slowed = run.describe_active_fault(span.window, is_slow).map(|fault| part_blaming_cluster(Cause::Fault, fault));
    if is_fargate {
        let usual = || {
            mark_ordinary_if_brief(
                NORMAL_LAUNCH_S,
                span,
                part_blaming_cluster(Cause::NodeLaunchTime, "Fargate launches a micro-VM for each pod"),
            )
        };
        let cut_off = run
            .describe_active_fault(span.window, |step| step.subnet_disruption().is_some())
            .filter(|_| span.duration_s() > NORMAL_LAUNCH_S)
            .map(|fault| part_blaming_cluster(Cause::Fault, format!("a Fargate node cannot join while {fault}")));
        let blocker = blockers::fargate_launch_blocker(run, span.workload(), span.window);
        return blocker.or(slowed).or(cut_off).unwrap_or_else(usual);
    }
    let stalled =
        (span.duration_s() > NORMAL_LAUNCH_S).then(|| blockers::scale_up_blocker(run, span.window, &[])).flatten();
    if let Some(part) = slowed.or(stalled) {
        return part;
    }
    // Without an autoscaler, a new node can only be the replacement for a lost node. The pod had to wait for the
    // replacement because it fit nowhere else. So blame whatever made the pod unschedulable in the previous phase.
    let before = PhaseSpan::all_of_wait(span.workload_waits, span.wait)
        .take(span.step_index)
        .last()
        .filter(|previous| previous.step.phase == WaitPhase::Unschedulable);
    let reason =
        before.filter(|_| run.model.autoscaler.is_none()).and_then(|before| unschedulable_causes(run, &before).pop());
    let launch = [EventKind::AutoscalerDecides, EventKind::KarpenterProvisions, EventKind::NodeReady];
    let events =
        launch.into_iter().filter_map(|kind| run.events_in_window(kind, (span.wait.from(), span.window.1)).next());
    let part = reason.filter(|part| !part.is_ordinary).unwrap_or_else(|| launch_delay_cause(run, span));
    part.with_events(events.map(|event| event.id))
}
