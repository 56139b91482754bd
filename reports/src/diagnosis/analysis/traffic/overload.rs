//! Diagnoses why requests queue at a server, which is a workload that receives requests.
//!
//! The record has the load, and the pods that were desired, running and routed to. Each gap between these numbers is a
//! candidate, with its share of the missing capacity. Paired runs then show which of them matter.

use super::context::{FailureEpisode, SendTimeRange, TrafficContext};
use super::{latency, routing};
use crate::diagnosis::analysis::metrics::scale_to_total;
use crate::diagnosis::analysis::{api, cpu, faults};
use crate::diagnosis::cpu::CpuShortageCause;
use crate::diagnosis::{Cause, Part, Stage, Subject};
use crate::results::summary::count_with_noun;
use sim_eks::objects::{HorizontalPodAutoscaler, LoadSignal, LoadTargetKind, Metric, MetricResource, MetricTarget};
use sim_eks::plan::traffic::{Reuse, TrafficDistribution};
use sim_eks::quantity::show_duration;
use sim_eks::record::{EventKind, FailedCheck, FailureCause, ServerLoad, ServerState, WorkloadLoad};
use sim_eks::spec::StepSpec;
use sim_kernel::{CompactSort, SimDuration, SimTime};

/// The highest utilization at which pods can keep up with their requests.
const SATURATION_UTILIZATION: f64 = 0.95;
/// The load counts as unbalanced if one pod receives at least this multiple of the mean request rate per pod.
const LOAD_IMBALANCE_FACTOR: f64 = 1.3;
/// Queueing is blamed on a CPU shortage if the time spent waiting for CPU is at least this fraction of the service
/// time.
const NOTABLE_CPU_WAIT_FRACTION: f64 = 0.25;
/// The time for which an overload explains an outage after its last sign. Pods stay unready or restart for about this
/// long. The value is an assumption.
pub(super) const OVERLOAD_AFTERMATH: SimDuration = SimDuration::from_mins(1);

/// The load on a server during a period in which its requests were queued or rejected.
#[derive(Clone, Copy)]
pub(super) struct LoadSnapshot {
    pub server: usize,
    /// The start and end of the period.
    pub period: SendTimeRange,
    pub state: ServerState,
    pub load: ServerLoad,
    /// Whether the requests are known to have waited for CPU, rather than for a worker.
    pub waits_for_cpu: bool,
}

/// The maximum throughput of one pod of a server.
struct PodCapacity {
    /// The maximum number of requests per second.
    max_requests_per_s: f64,
    /// Whether `max_requests_per_s` is limited by CPU, rather than by the number of workers.
    is_cpu_bound: bool,
    workers: u32,
    /// The CPU time of a request, in seconds.
    cpu_per_request_s: f64,
}

/// Returns the causes of requests that failed in a queue. The amount of each returned `Part` is a relative weight. If
/// the queue is only the backlog of an earlier overload, the function returns the causes of that overload.
pub(super) fn queue_failure_causes(context: &TrafficContext<'_>, episode: &FailureEpisode<'_>) -> Vec<Part> {
    if let Some(slowdown) = explain_slowdown(context, &episode.load_snapshot()) {
        return vec![slowdown];
    }
    let capacity = PodCapacity::of(context, episode.run_totals.at);
    let is_overloaded = |candidate: &FailureEpisode<'_>| {
        let state = candidate.server_state;
        let pods =
            if state.ejected_by == Some(FailedCheck::HealthCheck) { state.answering } else { usable_pod_count(state) };
        capacity.utilization(candidate.server_load.attempts_per_s, pods) >= SATURATION_UTILIZATION
    };
    let is_earlier = |other: &&FailureEpisode<'_>| {
        is_queue_failure(other.run_totals.cause)
            && (other.flow_index, other.run_totals.at) == (episode.flow_index, episode.run_totals.at)
            && other.first_sent_at < episode.first_sent_at
    };
    let mut earlier: Vec<&FailureEpisode<'_>> = context.episodes.iter().filter(is_earlier).collect();
    earlier.compact_sort_by_key(|other| std::cmp::Reverse(other.last_sent_at));
    let mut since = episode.first_sent_at;
    let contiguous = earlier.into_iter().take_while(|other| {
        let continues = other.last_sent_at + context.model.parameters.app_client.quiet_time >= since;
        since = since.min(other.first_sent_at);
        continues
    });
    let origin = std::iter::once(episode).chain(contiguous).find(|candidate| is_overloaded(candidate));
    explain_server_queueing(context, &origin.unwrap_or(episode).load_snapshot())
}

/// Returns the number of pods that receive requests and can serve them. If a load balancer has no healthy target, it
/// fails open and sends requests to all pods. In that case, every responsive pod is counted.
fn usable_pod_count(state: ServerState) -> u32 {
    state.targets.filter(|targets| *targets > 0).map_or(state.answering, |targets| targets.min(state.answering))
}

/// Returns the reasons why requests queue at a server. The amount of each returned `Part` is a relative weight.
pub(super) fn explain_server_queueing(context: &TrafficContext<'_>, snapshot: &LoadSnapshot) -> Vec<Part> {
    let LoadSnapshot { server, period: span, state, load, .. } = *snapshot;
    let (capacity, shortage) = (PodCapacity::of(context, server), cpu_shortage(context, snapshot));
    let usable_pods = usable_pod_count(state);
    let utilization = capacity.utilization(load.attempts_per_s, usable_pods);
    if let Some(slowdown) = explain_slowdown(context, snapshot) {
        return vec![slowdown];
    }
    if shortage.is_none()
        && let Some(parts) = explain_blocked_workers(context, snapshot)
    {
        return parts;
    }
    if utilization < SATURATION_UTILIZATION
        && let Some(parts) = explain_queueing_below_capacity(context, snapshot, &capacity, shortage)
    {
        return parts;
    }
    let needed = capacity.pods_needed(load.without_retries_per_s);
    if needed <= f64::from(usable_pods) && utilization >= SATURATION_UTILIZATION {
        return vec![explain_retry_storm(context, server)];
    }
    let autoscaler = context.model.pod_autoscalers().swap_remove(context.server(server).deployment);
    // Pods that keep up on average still queue at times, and then each missing one counts.
    let needed = if needed > f64::from(usable_pods) { needed } else { f64::from(state.desired) };
    let gap = |had: u32, wanted: u32| (needed.min(f64::from(wanted)) - f64::from(had)).max(0.0);
    let (mut parts, mut missing, mut too_few) =
        (Vec::new(), gap(state.answering, state.desired), gap(state.desired, u32::MAX));
    // While pods are lacking, the checks that the others fail are a symptom.
    let is_symptom = state.ejected_by.is_some() && (state.answering < state.desired || too_few > 0.0);
    let unrouted = gap(usable_pods, state.answering);
    match context.balancers.iter().find(|it| it.spec.server == server) {
        Some(balancer) if unrouted > 0.0 && !is_symptom => {
            parts.push(routing::explain_unregistered_targets(context, balancer, span, state).scaled(unrouted));
        }
        _ if too_few == 0.0 && state.answering < state.desired => missing += unrouted,
        _ => {}
    }
    if missing > 0.0 {
        let causes = match explain_ejection(context, server, state).filter(|it| it.cause != Cause::BusyTargets) {
            Some(_) if too_few > 0.0 => Vec::new(),
            _ => explain_failed_probes(context, snapshot)
                .unwrap_or_else(|| explain_overload_from_missing_pods(context, snapshot, autoscaler.as_ref())),
        };
        parts.extend(scale_to_total(missing, causes));
    }
    if parts.is_empty() {
        too_few = 1.0;
    }
    if too_few > 0.0 {
        let is_overloaded = capacity.pods_needed(load.attempts_per_s) > f64::from(state.desired);
        let causes = match (autoscaler, shortage) {
            (Some(autoscaler), _) if is_overloaded || shortage.is_none() => {
                vec![explain_hpa_shortfall(context, snapshot, &capacity, &autoscaler)]
            }
            (_, Some(shortage @ (CpuShortageCause::CpuLimit(_) | CpuShortageCause::FargatePodSize(_)))) => {
                cpu_shortage_causes(context, server, shortage)
            }
            (_, Some(shortage)) if !is_overloaded => cpu_shortage_causes(context, server, shortage),
            _ => vec![explain_too_few_replicas(context, snapshot, &capacity, "")],
        };
        parts.extend(scale_to_total(too_few, causes));
    }
    parts
}

/// Blames a fault or a warm-up that slows the pods enough to overload them.
fn explain_slowdown(context: &TrafficContext<'_>, snapshot: &LoadSnapshot) -> Option<Part> {
    let LoadSnapshot { server, period: span, state, load, .. } = *snapshot;
    let without_ejections = if state.ejected_by.is_some() { state.desired } else { usable_pod_count(state) };
    let unslowed = PodCapacity::of(context, server).utilization(load.without_retries_per_s, without_ejections);
    let saturates = |slowdown: f64| (unslowed..unslowed * slowdown).contains(&SATURATION_UTILIZATION);
    let matters =
        |step: StepSpec<'_>| saturates(faults::slowdown(step)) || step.is(|(_, effect)| effect.consumes_cpu());
    // A loop can keep an overload going long after the slowdown.
    let middle = span.0 + span.1.saturating_since(span.0) / 2;
    let span = if state.ejected_by.is_some() { (middle, middle) } else { span };
    let cold = || explain_cold_pods(context, server, span, saturates);
    context.blame_active_fault(server, span, Stage::Queueing, matters).or_else(cold)
}

/// Blames the warm-up of a server, if its slowdown `matters` and one of its pods was warming up during `span`.
pub(super) fn explain_cold_pods(
    context: &TrafficContext<'_>,
    server: usize,
    span: SendTimeRange,
    matters: impl Fn(f64) -> bool,
) -> Option<Part> {
    let settings = context.model.objects.traffic.servers.get(&context.server(server).name)?;
    let warm_up = settings.warm_up.filter(|it| matters(it.slowdown))?;
    let mut events = context.events_of(server, span, &[EventKind::TrafficWarmsUp]);
    let event = events.find(|event| event.last + warm_up.duration >= span.0)?;
    let (name, duration) = (context.display_name(server), show_duration(warm_up.duration));
    let text =
        format!("new pods of {name} warm up for {duration}, and are {} times as slow at first", warm_up.slowdown);
    Some(context.blame_server(server, Stage::Queueing, Cause::WarmUp, text).with_events([event.id]))
}

/// Blames what kept an HPA from acting, if the overload began or went on meanwhile.
fn explain_idle_hpa(context: &TrafficContext<'_>, snapshot: &LoadSnapshot, max_replicas: u32) -> Option<Part> {
    let LoadSnapshot { server, period: span, state, .. } = *snapshot;
    if state.desired >= max_replicas {
        return None;
    }
    let (idle, record) = (format!("the HPA of {} adds no pods", context.display_name(server)), context.record);
    let overlaps = |from: SimTime, until: SimTime| from <= span.1 && span.0 <= until + OVERLOAD_AFTERMATH;
    for stall in record.details.leaderless_periods.iter().filter(|it| overlaps(it.from, it.until)) {
        if let Some(part) = api::stalled_controllers_cause(context.model, record, (stall.from, stall.until)) {
            return Some(Part { stage: Stage::Queueing, text: format!("{}, and {idle}", part.text), ..part });
        }
    }
    let mut events = context.events_of(server, span, &[EventKind::DeploymentNoMetrics]);
    let event = events.find(|event| overlaps(event.first, event.last))?;
    let text = format!("{idle} while {} is down", record.details.of(event)?.reason.as_ref()?);
    Some(context.blame_server(server, Stage::Queueing, Cause::HpaMetrics, text).with_events([event.id]))
}

/// Explains why requests queue although the pods have enough total capacity.
fn explain_queueing_below_capacity(
    context: &TrafficContext<'_>,
    snapshot: &LoadSnapshot,
    capacity: &PodCapacity,
    shortage: Option<CpuShortageCause<'_>>,
) -> Option<Vec<Part>> {
    let server = snapshot.server;
    let utilization = capacity.utilization(snapshot.load.attempts_per_s, usable_pod_count(snapshot.state));
    let has_saturated_pod = cpu_usage(context, server).is_none_or(|usage| {
        usage
            .pods
            .first()
            .is_none_or(|it| it.requests_per_s / usage.requests_per_s * utilization >= SATURATION_UTILIZATION)
    });
    let uneven = explain_pinned_connections(context, server).or_else(|| explain_zonal_routing(context, server));
    match (uneven, shortage) {
        (Some(part), _) if shortage.is_none() || has_saturated_pod => Some(vec![part]),
        (_, Some(shortage @ CpuShortageCause::SaturatedNode(_))) => {
            Some(cpu_shortage_causes(context, server, shortage))
        }
        _ => None,
    }
}

impl PodCapacity {
    fn of(context: &TrafficContext<'_>, server: usize) -> PodCapacity {
        let (server_spec, defaults) = (context.server(server), &context.model.parameters.server);
        let (workers, service_s) =
            (server_spec.workers.unwrap_or(defaults.workers as u32), context.service_time(server).mean());
        let cpu_s = server_spec.cpu_per_request.unwrap_or(defaults.cpu_per_request).as_secs_f64().min(service_s);
        let node =
            cpu_usage(context, server).and_then(|entry| context.record.details.cpu.as_ref()?.node(entry.worst_node?));
        let cores = [server_spec.cpu_limit_milli, node.map(|node| node.milli_cpu)].into_iter().flatten().min();
        let worker_rate = f64::from(workers) / service_s;
        let cpu_rate = cores.map_or(f64::INFINITY, |milli| milli as f64 / 1000.0 / cpu_s);
        PodCapacity {
            max_requests_per_s: worker_rate.min(cpu_rate),
            is_cpu_bound: cpu_rate < worker_rate,
            workers,
            cpu_per_request_s: cpu_s,
        }
    }

    /// Returns the number of pods that keep up with `requests_per_s` requests per second.
    fn pods_needed(&self, requests_per_s: f64) -> f64 {
        self.utilization(requests_per_s, 1) / SATURATION_UTILIZATION
    }

    /// Returns the utilization of `pods` pods at `requests_per_s` requests per second.
    fn utilization(&self, requests_per_s: f64, pods: u32) -> f64 {
        requests_per_s / (self.max_requests_per_s * f64::from(pods)).max(f64::MIN_POSITIVE)
    }
}

fn cpu_usage<'r>(context: &TrafficContext<'r>, server: usize) -> Option<&'r WorkloadLoad> {
    cpu::workload_cpu_usage(context.model, context.record, context.server(server).deployment)
}

/// Returns the kind of CPU shortage that a server's pods had; `None` if no shortage slowed their requests notably.
fn cpu_shortage<'r>(context: &TrafficContext<'r>, snapshot: &LoadSnapshot) -> Option<CpuShortageCause<'r>> {
    let (record, usage) = (context.record.details.cpu.as_ref()?, cpu_usage(context, snapshot.server)?);
    let totals = context.flows_into(snapshot.server).filter_map(|flow| context.flow_totals(flow, None));
    let work_s = totals.map(|entry| entry.sent as f64).sum::<f64>() * context.service_time(snapshot.server).mean();
    let is_significant =
        snapshot.waits_for_cpu || usage.limit_wait_s + usage.node_wait_s >= NOTABLE_CPU_WAIT_FRACTION * work_s;
    CpuShortageCause::of(record, usage).filter(|_| is_significant)
}

fn cpu_shortage_causes(context: &TrafficContext<'_>, server: usize, shortage: CpuShortageCause<'_>) -> Vec<Part> {
    cpu::cpu_shortage_causes(context.model, context.record, context.server(server).deployment, shortage)
}

fn is_load_unbalanced(context: &TrafficContext<'_>, server: usize) -> bool {
    cpu_usage(context, server).is_some_and(|entry| {
        entry.pods.first().is_some_and(|pod| pod.requests_per_s >= LOAD_IMBALANCE_FACTOR * entry.requests_per_s)
    })
}

fn describe_busiest_pod(context: &TrafficContext<'_>, server: usize) -> Option<String> {
    let (name, usage) = (context.display_name(server), cpu_usage(context, server)?);
    let (pods, share) = (usage.pod_count, 100.0 * usage.busiest_pod_share?);
    Some(format!("one of the {pods} pods of {name} gets {share:.0} % of its requests"))
}

/// Explains the fraction of a server's requests that its busiest pod received.
pub(super) fn explain_busiest_pod(context: &TrafficContext<'_>, server: usize) -> Option<Part> {
    explain_pinned_connections(context, server).or_else(|| explain_zonal_routing(context, server)).or_else(|| {
        let replicas = count_with_noun(context.healthy_server_state(server).desired.into(), "replica");
        let text = format!("{} has {replicas}", context.display_name(server));
        let part = context.blame_server(server, Stage::Routing, Cause::TooFewReplicas, text);
        Some(part.with_detail(describe_busiest_pod(context, server)?).into_ordinary())
    })
}

fn explain_pinned_connections(context: &TrafficContext<'_>, server: usize) -> Option<Part> {
    let is_pinned = |flow: &usize| match context.call_of_flow(*flow) {
        Some(call) => context.model.is_pinned(call),
        None => context.client_policy(*flow).connections == Reuse::Multiplexed,
    };
    let flows = context.flows_into(server).filter(is_pinned);
    let flow = flows.max_by_key(|flow| context.flow_totals(*flow, None).map(|entry| entry.sent))?;
    let recorded = context
        .call_of_flow(flow)
        .and_then(|call| context.record.details.calls.iter().find(|entry| entry.name == call.name));
    let pods = match recorded.and_then(|call| call.pinned_pods) {
        Some((used, all)) => format!("at most {used} of {all} pods"),
        None if is_load_unbalanced(context, server) => "a few pods".to_owned(),
        None => return None,
    };
    let text = format!("long-lived connections pin {} to {pods}", context.describe_senders(flow));
    let part = context.blame_sender(flow, Stage::Routing, Cause::PinnedConnections, text);
    Some(Part { detail: describe_busiest_pod(context, server), ..part })
}

fn explain_zonal_routing(context: &TrafficContext<'_>, server: usize) -> Option<Part> {
    let name = context.display_name(server);
    let part = match context.balancers.iter().find(|entry| entry.spec.server == server && !entry.cross_zone) {
        Some(balancer) => {
            let title = balancer.spec.title();
            let text = format!(
                "cross-zone load balancing is off on {title}, so a zone with few {name} pods gets as much traffic as the others"
            );
            balancer.blame(Stage::Routing, Cause::ZonalRouting, text)
        }
        None if context.server(server).distribution.is_some_and(|entry| entry != TrafficDistribution::Any) => {
            let text =
                format!("the trafficDistribution of {name} keeps requests near their callers, where it has few pods");
            context.blame_server(server, Stage::Routing, Cause::ZonalRouting, text)
        }
        None => return None,
    };
    is_load_unbalanced(context, server).then(|| Part { detail: describe_busiest_pod(context, server), ..part })
}

/// If a server's running pods could keep up, but their workers are blocked on outgoing calls, returns the reasons why those calls are slow or fail.
fn explain_blocked_workers(context: &TrafficContext<'_>, snapshot: &LoadSnapshot) -> Option<Vec<Part>> {
    let (server, (from, until)) = (snapshot.server, snapshot.period);
    let is_outgoing = |flow: &usize| context.flows[*flow].caller.is_some_and(|(caller, _)| caller == server);
    let calls: Vec<usize> = (0..context.flows.len()).filter(is_outgoing).collect();
    let utilization =
        PodCapacity::of(context, server).utilization(snapshot.load.attempts_per_s, snapshot.state.answering);
    if !context.server(server).blocking || calls.is_empty() || utilization >= SATURATION_UTILIZATION {
        return None;
    }
    // A server's index is lower than the indices of the servers that it calls. Only higher indices are searched, so the
    // recursion through `explain_episode` terminates.
    let failures =
        context.episodes.iter().filter(|failure| calls.contains(&failure.flow_index) && failure.run_totals.at > server);
    let concurrent = failures
        .filter(|failure| failure.first_sent_at <= until && failure.last_sent_at >= from)
        .max_by_key(|failure| failure.count);
    let mut parts = match concurrent {
        Some(episode) => super::explain_episode(context, episode),
        None => latency::slow_call_causes(context, snapshot, &calls)?,
    };
    let name = context.display_name(server);
    for part in &mut parts {
        part.detail = Some(format!("the workers of {name} wait for these calls"));
        if matches!(part.subject, Subject::Dependency(_)) {
            part.workload = Some(context.model.workload_full_name(context.server(server).deployment));
        }
    }
    Some(parts)
}

/// Blames a retry storm on one traffic source or call. The candidates are those whose requests reach `server`, directly
/// or through other servers. The candidate with the most retries per request is blamed.
fn explain_retry_storm(context: &TrafficContext<'_>, server: usize) -> Part {
    let mut upstream: Vec<usize> = context.flows_into(server).collect();
    for caller in (0..server).rev() {
        if upstream.iter().any(|flow| context.flows[*flow].caller.is_some_and(|(sender, _)| sender == caller)) {
            upstream.extend(context.flows_into(caller));
        }
    }
    let retries = |flow: &usize| {
        context.flow_totals(*flow, None).map_or(0.0, |entry| entry.retries as f64 / entry.sent.max(1) as f64)
    };
    let flow = upstream.into_iter().max_by(|one, other| retries(one).total_cmp(&retries(other))).unwrap_or_default();
    let (client, model) = (context.client_policy(flow), context.model);
    let proxy_retries =
        context.call_of_flow(flow).and_then(|call| model.proxy_policy(&call.name)).map(|entry| entry.retries);
    let times = proxy_retries.max(client.retries).map_or(model.parameters.app_client.retries, u64::from);
    let budget = if client.retry_budget.is_none() { " without a retry budget" } else { "" };
    let (senders, times, name) =
        (context.describe_senders(flow), count_with_noun(times, "time"), context.display_name(server));
    let text = format!("{senders} retry up to {times}{budget}");
    context.blame_sender(flow, Stage::Queueing, Cause::RetryStorm, text).into_loop(&format!("keeps {name} overloaded"))
}

/// Explains why a server had no capacity to spare.
fn explain_lack_of_headroom(
    context: &TrafficContext<'_>,
    snapshot: &LoadSnapshot,
    autoscaler: Option<&HorizontalPodAutoscaler>,
) -> Part {
    let LoadSnapshot { server, state, .. } = *snapshot;
    if let Some(lost) = autoscaler.and_then(|it| explain_idle_hpa(context, snapshot, it.max_replicas)) {
        return lost;
    }
    if let Some(autoscaler) = autoscaler.filter(|_| state.desired > context.healthy_server_state(server).desired) {
        return explain_late_scale_out(context, server, autoscaler);
    }
    let (replicas, name) = (count_with_noun(state.desired.into(), "replica"), context.display_name(server));
    let text = format!("{name} has {replicas}, too few to serve its load while some are missing");
    context.blame_server(server, Stage::Queueing, Cause::TooFewReplicas, text)
}

/// Returns the causes of an overload in which the desired replicas could serve the load, but some of them are missing.
fn explain_overload_from_missing_pods(
    context: &TrafficContext<'_>,
    snapshot: &LoadSnapshot,
    autoscaler: Option<&HorizontalPodAutoscaler>,
) -> Vec<Part> {
    let LoadSnapshot { server, period: span, state, .. } = *snapshot;
    let mut parts = scale_to_total(1.0, routing::explain_missing_pods(context, server, span, state));
    let headroom = explain_lack_of_headroom(context, snapshot, autoscaler);
    if parts.iter().all(|part| part.cause == Cause::Other) {
        return vec![headroom];
    }
    // A temporary shortage of pods is normal, because replacement pods take time to start. If nothing unusual caused or
    // prolonged the shortage, the real cause is that the workload has no spare replicas.
    let has_precondition = parts.iter().any(|part| part.stage == Stage::Precondition && !part.is_ordinary);
    // An earlier HPA would not have helped the pods that it did ask for, and that a fault kept from starting.
    let is_premise = |part: &Part| part.cause == Cause::Fault && headroom.cause != Cause::HpaDelay;
    let is_usual = |part: &&Part| part.stage != Stage::Precondition && (part.is_ordinary || is_premise(part));
    let usual: f64 = parts.iter().filter(is_usual).map(|part| part.amount).sum();
    if !has_precondition && state.answering > 0 {
        parts.push(Part { stage: Stage::Precondition, ..headroom.scaled(usual) });
    }
    parts
}

/// Returns the causes of an overload of `server` during `span`, in which the pods that were left could not serve the
/// load. Returns `None` if there was no overload, or if those pods should have sufficed. `lost` is the number of
/// replicas that were missing for other reasons than failed probes.
pub(super) fn explain_collapse(
    context: &TrafficContext<'_>,
    server: usize,
    span: SendTimeRange,
    lost: u32,
) -> Option<Vec<Part>> {
    let is_recent = |(first, last): SendTimeRange| first <= span.1 && span.0 <= last + OVERLOAD_AFTERMATH;
    let episodes = context.episodes.iter().filter(|episode| episode.run_totals.at == server);
    let mut recent = episodes.clone().filter(|episode| is_recent(episode.send_time_range()));
    let fails_probes = recent.clone().any(|it| it.server_state.ejected_by > Some(FailedCheck::HealthCheck));
    if !fails_probes && !recent.any(|episode| is_queue_failure(episode.run_totals.cause)) {
        return None;
    }
    let mut snapshot = episodes.max_by_key(|it| (is_recent(it.send_time_range()), it.count))?.load_snapshot();
    if let Some(causes) = explain_blocked_workers(context, &snapshot) {
        return Some(causes);
    }
    let desired = snapshot.state.desired;
    let left = desired.checked_sub(lost).filter(|left| *left > 0)?;
    let utilization = PodCapacity::of(context, server).utilization(snapshot.load.without_retries_per_s, left);
    // Busy pods answer their probes late and leave the endpoints, which overloads the others.
    let spreads =
        fails_probes && context.blame_active_fault(server, span, Stage::Queueing, faults::slows_pods).is_none();
    if utilization < SATURATION_UTILIZATION && !spreads {
        return None;
    }
    if let Some(causes) = explain_overload_at_full_replicas(context, &snapshot) {
        return Some(causes);
    }
    (snapshot.period, snapshot.state.answering, snapshot.state.targets) = ((span.0, span.0), left, None);
    let autoscaler = context.model.pod_autoscalers().swap_remove(context.server(server).deployment);
    let zones = context.model.cluster.zones.iter().filter(|zone| zone.in_cluster).count().max(1) as u32;
    if lost > desired.div_ceil(zones) {
        return Some(explain_overload_from_missing_pods(context, &snapshot, autoscaler.as_ref()));
    }
    // No placement loses fewer replicas in a zone outage. The lack of capacity both allows the outage and prolongs it.
    let headroom = explain_lack_of_headroom(context, &snapshot, autoscaler.as_ref());
    Some(vec![Part { stage: Stage::Precondition, ..headroom.clone() }, headroom])
}

fn is_queue_failure(cause: FailureCause) -> bool {
    matches!(cause, FailureCause::QueueFull | FailureCause::Queueing | FailureCause::Throttled)
}

/// Returns the causes of an overload that would persist even if all desired pods were serving. Returns `None` if the
/// desired pods could serve the load. During such an overload, failing probes and health checks are symptoms, not
/// causes.
pub(super) fn explain_overload_at_full_replicas(
    context: &TrafficContext<'_>,
    snapshot: &LoadSnapshot,
) -> Option<Vec<Part>> {
    let LoadSnapshot { server, mut state, load, .. } = *snapshot;
    let is_overloaded = PodCapacity::of(context, server).utilization(load.without_retries_per_s, state.desired)
        >= SATURATION_UTILIZATION;
    state.targets = None;
    if state.ejected_by > Some(FailedCheck::HealthCheck) {
        state.answering = state.desired;
    }
    (is_overloaded || matches!(cpu_shortage(context, snapshot), Some(CpuShortageCause::SaturatedNode(_))))
        .then(|| explain_server_queueing(context, &LoadSnapshot { state, ..*snapshot }))
}

/// Explains why a failed probe restarted pods or removed them from the endpoints; `None` if no probe failed.
///
/// Probes wait in the same queue as requests, so an injected fault or an overload can make them fail. The probe's
/// settings are the first cause only if there was neither.
pub(super) fn explain_failed_probes(context: &TrafficContext<'_>, snapshot: &LoadSnapshot) -> Option<Vec<Part>> {
    let LoadSnapshot { server, period: span, state, .. } = *snapshot;
    let Some(ejection) = explain_ejection(context, server, state).filter(|it| it.cause != Cause::BusyTargets) else {
        let event = context.find_event(server, span, &[EventKind::TrafficRestarted, EventKind::TrafficUnready])?;
        let fault = context.blame_active_fault(server, span, Stage::Routing, faults::degrades_network)?;
        return Some(vec![fault.with_detail(format!("a {}", event.text))]);
    };
    if let Some(slowdown) = explain_slowdown(context, snapshot) {
        return Some(vec![slowdown]);
    }
    explain_overload_at_full_replicas(context, snapshot).or(Some(vec![ejection]))
}

/// Blames the check that took pods out of service because they were busy.
pub(super) fn explain_ejection(context: &TrafficContext<'_>, server: usize, state: ServerState) -> Option<Part> {
    let (spec, name) = (context.server(server), context.display_name(server));
    let (cause, probe, kind, effect) = match state.ejected_by? {
        FailedCheck::LivenessProbe => (Cause::LivenessProbe, spec.liveness_probe?, "liveness", "restarts"),
        FailedCheck::ReadinessProbe => (Cause::ReadinessProbe, spec.readiness_probe?, "readiness", "removes"),
        _ => {
            let balancer = context.balancers.iter().find(|it| it.spec.server == server)?;
            let text = format!("the busy pods of {name} fail the health checks of {}", balancer.spec.title());
            let part = context.blame_server(server, Stage::Routing, Cause::BusyTargets, text);
            return Some(part.into_loop("then overloads the others"));
        }
    };
    let pods = if state.desired == 1 { "its only pod, which is busy but still answers" } else { "busy pods" };
    let timeout = show_duration(probe.timeout);
    let text = format!("the {kind} probe of {name} times out after {timeout} under load, and {effect} {pods}");
    let part = context.blame_server(server, Stage::Routing, cause, text).with_events(state.exit_event);
    Some(if state.desired == 1 { part } else { part.into_loop("overloads the others") })
}

fn explain_hpa_shortfall(
    context: &TrafficContext<'_>,
    snapshot: &LoadSnapshot,
    capacity: &PodCapacity,
    autoscaler: &HorizontalPodAutoscaler,
) -> Part {
    let (server, max) = (snapshot.server, autoscaler.max_replicas);
    if snapshot.state.desired < max
        && !autoscaler.metrics.iter().any(|metric| exceeds_target_at_full_load(context, server, capacity, metric))
    {
        let suffix = match autoscaler.metrics.iter().any(|metric| matches!(metric, Metric::Other(_))) {
            true => ", and a metric of its HPA is not simulated",
            false => ", and no metric of its HPA reflects that load",
        };
        return explain_too_few_replicas(context, snapshot, capacity, suffix);
    }
    if let Some(lost) = explain_idle_hpa(context, snapshot, max) {
        return lost;
    }
    if snapshot.state.desired < max
        && capacity.utilization(snapshot.load.without_retries_per_s, max) < SATURATION_UTILIZATION
    {
        return explain_late_scale_out(context, server, autoscaler);
    }
    let text = format!("the HPA of {} has maxReplicas {max}, too few for its load", context.display_name(server));
    with_hpa_manifest_location(context.blame_server(server, Stage::Queueing, Cause::HpaMaximum, text), autoscaler)
}

/// Returns whether an HPA metric exceeds its target when a pod is fully loaded.
fn exceeds_target_at_full_load(
    context: &TrafficContext<'_>,
    server: usize,
    capacity: &PodCapacity,
    metric: &Metric,
) -> bool {
    if let Metric::Load(load) = metric {
        return match load.signal {
            _ if load.target_kind == LoadTargetKind::Value => true,
            LoadSignal::RequestRate => capacity.max_requests_per_s > load.target,
            LoadSignal::BusyWorkers => f64::from(capacity.workers) > load.target,
            _ => true,
        };
    }
    let Metric::Resource { resource: MetricResource::Cpu, target, .. } = metric else { return false };
    let Ok(request) = context.model.metric_request(context.server(server).deployment, metric) else { return false };
    let milli_cpu = 1000.0 * capacity.max_requests_per_s * capacity.cpu_per_request_s;
    match *target {
        MetricTarget::Utilization(percent) => milli_cpu > request as f64 * percent / 100.0,
        MetricTarget::AverageValue(value) => milli_cpu > value as f64,
        _ => true,
    }
}

fn explain_late_scale_out(context: &TrafficContext<'_>, server: usize, autoscaler: &HorizontalPodAutoscaler) -> Part {
    let (name, min) = (context.display_name(server), autoscaler.min_replicas);
    let text = format!("the HPA of {name}, with minReplicas {min}, adds pods only after the load has risen");
    with_hpa_manifest_location(context.blame_server(server, Stage::Queueing, Cause::HpaDelay, text), autoscaler)
}

fn with_hpa_manifest_location(part: Part, autoscaler: &HorizontalPodAutoscaler) -> Part {
    if autoscaler.source.is_empty() { part } else { part.with_source_location(&autoscaler.source) }
}

fn explain_too_few_replicas(
    context: &TrafficContext<'_>,
    snapshot: &LoadSnapshot,
    capacity: &PodCapacity,
    suffix: &str,
) -> Part {
    let LoadSnapshot { server, state, load, .. } = *snapshot;
    let (name, replicas) = (context.display_name(server), count_with_noun(state.desired.into(), "replica"));
    let workers_suffix = if capacity.is_cpu_bound {
        String::new()
    } else {
        format!(" with {} each", count_with_noun(capacity.workers.into(), "worker"))
    };
    let text = format!("{name} has {replicas}{workers_suffix}, too few for its load{suffix}");
    let part = context.blame_server(server, Stage::Queueing, Cause::TooFewReplicas, text);
    if capacity.utilization(load.attempts_per_s, state.desired) < SATURATION_UTILIZATION {
        return part;
    }
    let (max_rate, request_rate) = (capacity.max_requests_per_s * f64::from(state.desired), load.attempts_per_s);
    part.with_detail(format!(
        "the pods can serve about {max_rate:.0} requests per second but receive {request_rate:.0}"
    ))
}
