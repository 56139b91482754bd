//! Explains why workloads had too few serving pods. The diagnosis gives the time that each missing replica spent in
//! each stage. It also names the preconditions that made the loss possible, such as a single replica.
//!
//! A wait (`PodWait`) lasts from the moment at which a replica is missing until a pod serves in its place. The engine
//! records the phases of every wait, such as scheduling and the image pull.
//!
//! - `time_attribution` attributes each moment to one of the concurrent waits.
//! - `phases` and `scheduling` find the cause of each phase.
//! - `preconditions` finds the reason why the replicas were lost.

mod blockers;
mod disk;
mod graceful_shutdown;
pub(super) mod harmful_events;
mod indexed_run;
mod instance_replacement;
mod karpenter;
mod legacy_records;
mod memory;
mod phases;
mod preconditions;
mod refused_changes;
mod scheduling;
mod shared_claims;
mod stranded;
mod time_attribution;
mod unmanaged;
mod updates;

use super::{events, traffic};
use crate::diagnosis::{Cause, Part, Stage, Subject};
pub(super) use indexed_run::IndexedRun;
use indexed_run::TimeWindow;
pub(super) use preconditions::{only_fails_probes, zone_rebalancing_cause};
use sim_eks::Model;
use sim_eks::record::{
    DEGRADED, DOWNTIME, DRAIN_BLOCKERS, DetailedRecord, DownPeriod, DownReason, LastPod, PodWait, REPLICATED_DOWNTIME,
    SERVICE_RECOVERY, SERVICES_DOWN, STRANDED_PODS, ServiceDowntime, ServiceImpact, StrandingReason, WaitPhase,
    WorkloadWaits, service_metric,
};
use sim_kernel::{CompactSort, SimDuration, SimTime};
use time_attribution::{BlameRule, PhaseSpan};
pub(super) use updates::diagnose_rejected_releases;

/// The maximum number of workloads or services in one run's diagnosis. The diagnosis keeps the ones with the longest
/// disruption.
const DIAGNOSED_WORKLOADS_MAX: usize = 500;
/// A normal delay (`Part::is_ordinary`) is omitted if it is below this fraction of its workload's lost time. The delays
/// of the slowest workload, which determines the metric, are always kept.
const REPORTED_DELAY_FRACTION_MIN: f64 = 0.15;
/// The number of slowest pods that are averaged to explain a high percentile of the startup latency.
const SLOWEST_PODS_SAMPLE_SIZE: usize = 5;

/// Splits a pod or node metric by cause. Returns an empty list for other metrics.
pub(super) fn diagnose_metric(model: &Model, record: &DetailedRecord, metric: &str) -> Vec<Part> {
    let run = IndexedRun::new(model, record);
    let Some(value) = run.metric_value(metric) else { return Vec::new() };
    match metric {
        _ if super::metrics::has_best_value(record, metric) => Vec::new(),
        "workload.recovery" => diagnose_recovery_time(&run, record.last_pod.as_ref(), value, &run.all_pod_waits()),
        SERVICE_RECOVERY => diagnose_service_recovery(&run, value),
        "workload.growth" => refused_changes::diagnose_growth(&run, record.last_pods.get(metric), value),
        "workload.availability" => diagnose_missing_replicas(&run, &run.all_pod_waits()),
        DOWNTIME | REPLICATED_DOWNTIME | SERVICES_DOWN | DEGRADED => diagnose_service_metric(&run, metric),
        "pods.pending.end" => diagnose_pending_at_end(&run),
        "pods.without_capacity" => {
            // The metric does not count the pods that wait for the zone of their volume.
            let mut parts = diagnose_pending_at_end(&run);
            parts.retain(|part| part.cause != Cause::ZonalVolume);
            parts
        }
        STRANDED_PODS => stranded::causes(&run, |_| true),
        "pods.ready.p99_without_room" | "fargate.ready.p99" | "fargate.placed.max" => {
            diagnose_startup_latency(&run, metric, value)
        }
        "pods.restarts.max" => phases::diagnose_restarts(&run, value),
        "deployments.rollout" => refused_changes::diagnose_rollout(&run, value),
        "node_groups.update" => updates::diagnose_node_group_update(&run, value),
        DRAIN_BLOCKERS => updates::diagnose_drain_blockers(&run, &record.details.drain_blockers),
        "evictions.refused" => updates::diagnose_refused_evictions(&run),
        "disk.evicted" => disk::diagnose_evictions(&run),
        "memory.killed" | "memory.evicted" => memory::diagnose_metric(&run, metric),
        _ if metric.ends_with(".replicas.peak") => Vec::from_iter(hpa_maximum_cause(&run, metric, value)),
        _ if metric.starts_with("pods.start.") => diagnose_startup_latency(&run, metric, value),
        _ if service_metric(metric).is_some() => diagnose_service_metric(&run, metric),
        _ => diagnose_workload_metric(&run, metric, value).unwrap_or_default(),
    }
}

/// Splits a service's downtime by cause. The outages of the services that it needs are left out. Amounts are in
/// seconds.
pub(super) fn diagnose_service_downtime(run: &IndexedRun<'_>, downtime: &ServiceDowntime) -> Vec<Part> {
    let service = run.record.details.services.iter().find(|service| service.service == downtime.service);
    let workload = service.and_then(|service| service.workloads.first()).unwrap_or(&downtime.service);
    let mut parts = Vec::new();
    for period in downtime.periods.iter().filter(|period| !matches!(period.reason, DownReason::Needs { .. })) {
        let (from, until) = (period.from, period.until.unwrap_or(run.end));
        let overload =
            run.find_workload_index(workload).and_then(|it| traffic::services::overload_causes(run, it, (from, until)));
        let in_requests =
            || period.reason.is_seen_in_requests().then(|| request_causes(run, downtime, workload, period));
        if let Some(causes) = overload.or_else(in_requests) {
            parts.extend(super::metrics::scale_to_total(indexed_run::window_seconds((from, until)), causes));
            continue;
        }
        if let Some(index) = run.find_workload_index(workload).filter(|_| period.reason == DownReason::LockLost) {
            let name = run.workload_display_name(index);
            let text =
                format!("the primary of {name} turns read-only when it cannot renew its lock in the Kubernetes API");
            let part = run.workload_part(index, Stage::Precondition, Cause::PrimaryLock, text);
            parts.push(part.scaled(indexed_run::window_seconds((from, until))));
            continue;
        }
        let window = match (graceful_shutdown::pod_exit_time(run, service, period), &period.reason) {
            // A failover does not wait for the old primary to exit, but the loss of that pod is recorded only then.
            (Some(exit), DownReason::PrimaryFailover) => (exit, exit + until.saturating_since(from)),
            (
                Some(exit),
                DownReason::NoServingPod
                | DownReason::QuorumLost { .. }
                | DownReason::TooFewCopies { .. }
                | DownReason::PrimaryLost,
            ) => {
                parts.extend(graceful_shutdown::slow_exit_cause(run, workload, (from, exit.min(until))));
                (exit.min(until), until)
            }
            _ => (from, until),
        };
        let Some(service) = service.filter(|_| window.0 < window.1) else { continue };
        let causes = match period.reason {
            DownReason::NoServingPod => diagnose_outages(run, service, window),
            _ => diagnose_lost_quorum_or_primary(run, service, window),
        };
        // A precondition, such as a single replica, accounts for the whole period and the registration that follows it.
        let registration =
            downtime.periods.iter().find(|it| it.from == until && it.reason == DownReason::NoHealthyTarget);
        let until = registration.map_or(until, |period| period.until.unwrap_or(run.end));
        let factor = indexed_run::window_seconds((from, until)) / indexed_run::window_seconds(window);
        parts.extend(causes.into_iter().map(|it| if it.stage == Stage::Precondition { it.scaled(factor) } else { it }));
    }
    parts
}

/// Returns the causes of a period in which a service had serving pods, but its requests failed. Amounts are relative
/// weights.
///
/// A load balancer always needs time to use a new pod. That time is the cause after an outage of the pods, and whenever
/// no setting explains why the old targets were lost so soon.
fn request_causes(run: &IndexedRun<'_>, downtime: &ServiceDowntime, workload: &str, period: &DownPeriod) -> Vec<Part> {
    let lacks_target = period.reason == DownReason::NoHealthyTarget;
    let follows_pod_outage =
        downtime.periods.iter().any(|it| it.until == Some(period.from) && it.reason == DownReason::NoServingPod);
    let span = (period.from, period.until.unwrap_or(run.end));
    let mut causes = match lacks_target && follows_pod_outage {
        true if run.model.objects.traffic.load_balancers.is_empty() => Vec::new(),
        _ => traffic::services::failure_causes(run, &downtime.service, span),
    };
    // A new pod outside the load balancer's zones is never registered.
    causes.retain(|part| !(lacks_target && follows_pod_outage) || part.cause == Cause::LoadBalancerZones);
    if lacks_target && causes.iter().all(|part| part.is_ordinary || part.stage == Stage::Precondition) {
        causes = Vec::from_iter(run.find_workload_index(workload).map(|workload| {
            let name = run.workload_display_name(workload);
            let text =
                format!("the load balancer uses a new {name} pod only once its target is registered and healthy");
            run.workload_part(workload, Stage::Routing, Cause::TargetRegistration, text)
        }));
    }
    causes
}

/// Splits a `window` in which a service had serving pods, but was down, by cause.
fn diagnose_lost_quorum_or_primary(run: &IndexedRun<'_>, service: &ServiceImpact, window: TimeWindow) -> Vec<Part> {
    let (workloads, seconds) = (run.pod_waits_of_service(service), indexed_run::window_seconds(window));
    let blamed = time_attribution::attribute_time_to_pods(&workloads, &[window], BlameRule::FirstReady);
    let mut parts = scale_amounts_to_total(time_attribution::weighted_causes(run, &blamed.spans), seconds);
    for waits in &workloads {
        let shortage = waits.shortages.iter().find(|it| indexed_run::overlap((it.from, it.until), window).is_some());
        let causes = shortage.map(|shortage| preconditions::shortage_preconditions(run, waits, shortage));
        parts.extend(causes.into_iter().flatten().map(|part| part.scaled(seconds)));
    }
    parts
}

/// Returns the reasons why a workload lacked serving pods between `from` and `until`. Amounts are in seconds.
pub(super) fn replica_shortage_causes(
    model: &Model,
    record: &DetailedRecord,
    workload: usize,
    from: SimTime,
    until: SimTime,
) -> Vec<Part> {
    let run = IndexedRun::new(model, record);
    let Some(waits) = run.pod_waits_of(workload) else { return Vec::new() };
    let name = model.workload_full_name(workload);
    let window = (from, until.max(from + SimDuration::from_secs(1)));
    let services = record.details.services.iter().filter(|service| service.workloads.contains(&name));
    let outage_parts = services.map(|service| diagnose_outages(&run, service, window)).find(|parts| !parts.is_empty());
    outage_parts.unwrap_or_else(|| {
        let mut parts = time_attribution::weighted_causes(
            &run,
            &time_attribution::attribute_time_to_pods(&[waits], &[window], BlameRule::LastReady).spans,
        );
        for shortage in waits.shortages.iter().filter(|shortage_range| {
            indexed_run::overlap((shortage_range.from, shortage_range.until), window).is_some()
        }) {
            let lost = indexed_run::window_seconds(
                indexed_run::overlap((shortage.from, shortage.until), window).unwrap_or(window),
            );
            parts.extend(
                preconditions::shortage_preconditions(&run, waits, shortage).into_iter().map(|part| part.scaled(lost)),
            );
        }
        parts
    })
}

/// Splits the recovery time of `workloads` by cause. `value` is the time in seconds until all their replicas were
/// serving, and `last` is the last pod to become ready.
fn diagnose_recovery_time(
    run: &IndexedRun<'_>,
    last: Option<&LastPod>,
    value: f64,
    workloads: &[&WorkloadWaits],
) -> Vec<Part> {
    let shortages = workloads.iter().flat_map(|workload_waits| &workload_waits.shortages);
    let longest = shortages.max_by_key(|shortage| shortage.until.saturating_since(shortage.from));
    let Some(from) = last.map(|pod| pod.missed_since).or(longest.map(|shortage| shortage.from)) else {
        return Vec::new();
    };
    let window = (from, from + SimDuration::from_secs_f64(value));
    let critical = time_attribution::attribute_time_to_pods(workloads, &[window], BlameRule::LastReady);
    let mut parts = time_attribution::causes_with_preconditions(run, &critical.spans);
    let unexplained: f64 = critical.uncovered.iter().copied().map(indexed_run::window_seconds).sum();
    if unexplained >= 1.0 && !parts.is_empty() {
        parts.push(delay_before_pod_loss_cause(&parts).scaled(unexplained));
    }
    if workloads.len() > 1 {
        // At this point, `parts` explain the overall recovery time, which the slowest workload determines. They supply
        // only the `impact` values, so clear their amounts. The `amount` values come from a separate diagnosis of each
        // workload.
        parts.iter_mut().for_each(|part| part.amount = 0.0);
        let workload_waits = |waits| {
            time_attribution::causes_with_preconditions(
                run,
                &time_attribution::attribute_time_to_pods(&[waits], &[window], BlameRule::LastReady).spans,
            )
        };
        parts.extend(select_informational_parts(workloads.iter().copied().map(workload_waits).collect()));
    }
    parts
}

/// Splits the duration of a scale-out, which is `value` seconds, by cause. `last` is the pod that completed it.
fn diagnose_scale_out(run: &IndexedRun<'_>, last: Option<&LastPod>, value: f64) -> Vec<Part> {
    let scaled = last.and_then(|pod| run.pod_waits_of(run.find_workload_index(&pod.workload)?));
    let Some(mut scaled) = scaled.cloned() else {
        return diagnose_recovery_time(run, last, value, &run.all_pod_waits());
    };
    // A scale-out does not wait for the pods in a zone that is under a zonal shift.
    scaled.waits.retain(|wait| wait.steps.iter().all(|step| step.phase != WaitPhase::ShiftedAway));
    diagnose_recovery_time(run, last, value, &[&scaled])
}

/// Splits `service.recovery`, which is `value` seconds, by cause.
fn diagnose_service_recovery(run: &IndexedRun<'_>, value: f64) -> Vec<Part> {
    let details = &run.record.details;
    let slowest = details.slowest_to_recover.as_ref().and_then(|name| run.pod_waits_of(run.find_workload_index(name)?));
    let Some(slowest) = slowest else { return Vec::new() };
    let lengths = slowest.shortages.iter().map(|it| indexed_run::window_seconds((it.from, it.until)));
    let own = if details.reduced_redundancy.is_empty() { value } else { lengths.fold(0.0, f64::max).min(value) };
    let mut parts = diagnose_recovery_time(run, None, own, &[slowest]);
    if value - own >= 1.0 && !parts.is_empty() {
        let text = "replicas that waited for their volumes start once the zone is back";
        parts.push(Part::new(Stage::Readiness, Cause::Fault, Subject::Cluster, value - own, text).into_ordinary());
    }
    parts
}

/// Returns a `Part` for the time between the start of a fault and the loss of the first pod. If one of `parts` explains
/// why the pods were lost, such as a memory limit, the new `Part` has the same cause.
fn delay_before_pod_loss_cause(parts: &[Part]) -> Part {
    let removes_pods = |part: &&Part| {
        matches!(
            part.cause,
            Cause::MemoryLimit
                | Cause::MemoryRequest
                | Cause::NoMemoryLimit
                | Cause::DiskPressure
                | Cause::RootVolume
                | Cause::EphemeralStorageLimit
                | Cause::SingleNatGateway
        )
    };
    match parts.iter().filter(removes_pods).max_by(|a, b| a.impact.total_cmp(&b.impact)) {
        Some(part) => Part { stage: Stage::Detection, amount: 1.0, impact: 1.0, ..part.clone() },
        None => {
            let text = "pods fail only some time after the fault begins";
            Part::new(Stage::Detection, Cause::Fault, Subject::Cluster, 1.0, text).into_ordinary()
        }
    }
}

/// Selects the significant `Part`s from `groups`, which has one list for each workload or service. The selected parts
/// get an `impact` of 0, because they are listed for information and do not add to the metric.
fn select_informational_parts(mut groups: Vec<Vec<Part>>) -> Vec<Part> {
    let total =
        |parts: &[Part]| parts.iter().filter(|part| part.stage != Stage::Precondition).map(|part| part.amount).sum();
    groups.compact_sort_by(|a, b| f64::total_cmp(&total(b), &total(a)));
    let mut kept = Vec::new();
    for parts in groups.into_iter().take(DIAGNOSED_WORKLOADS_MAX) {
        let min_amount = REPORTED_DELAY_FRACTION_MIN * total(&parts);
        let main = parts.into_iter().filter(|part| !part.is_ordinary || part.amount >= min_amount);
        kept.extend(main.map(|part| Part { impact: 0.0, ..part }));
    }
    kept
}

/// Splits the total time of missing replicas among its causes.
fn diagnose_missing_replicas(run: &IndexedRun<'_>, workloads: &[&WorkloadWaits]) -> Vec<Part> {
    let mut workloads: Vec<_> = workloads.iter().filter(|waits| waits.missing_s > 0.0).collect();
    workloads.compact_sort_by(|a, b| b.missing_s.total_cmp(&a.missing_s));
    let mut parts = Vec::new();
    for waits in workloads.into_iter().take(DIAGNOSED_WORKLOADS_MAX) {
        let spans = time_attribution::spans_during_shortages(waits, &[run.measured_period()]);
        parts.extend(scale_amounts_to_total(time_attribution::causes_with_preconditions(run, &spans), waits.missing_s));
    }
    parts
}

/// Scales `parts` so that their amounts, excluding preconditions, add up to `total`. The unscaled amounts can fall
/// short of `total`, because the engine keeps details only for the replicas that were missing longest.
fn scale_amounts_to_total(parts: Vec<Part>, total: f64) -> Vec<Part> {
    let listed: f64 = parts.iter().filter(|part| part.stage != Stage::Precondition).map(|part| part.amount).sum();
    if listed > 0.0 { parts.into_iter().map(|part| part.scaled(total / listed)).collect() } else { Vec::new() }
}

/// Splits the downtime or degraded time of one service, or of all services, by cause.
fn diagnose_service_metric(run: &IndexedRun<'_>, metric: &str) -> Vec<Part> {
    let Some(deciding) = run.record.details.deciding_service(metric) else { return Vec::new() };
    let is_degraded = metric.ends_with("degraded");
    let service_parts = |service: &ServiceImpact| match is_degraded {
        true => {
            let blamed = time_attribution::attribute_time_to_pods(
                &run.pod_waits_of_service(service),
                &[run.measured_period()],
                BlameRule::LastReady,
            );
            scale_amounts_to_total(
                time_attribution::causes_with_preconditions(run, &blamed.spans),
                service.degraded.as_secs_f64(),
            )
        }
        false => {
            scale_amounts_to_total(diagnose_outages(run, service, (SimTime::ZERO, run.end)), service.down.as_secs_f64())
        }
    };
    let is_counted = |service: &&ServiceImpact| {
        let is_affected = if is_degraded { service.degraded } else { service.down } > SimDuration::ZERO;
        is_affected && service.is_service && (metric != REPLICATED_DOWNTIME || service.replicas > 1)
    };
    let services = run.record.details.services.iter().filter(is_counted);
    if metric == SERVICES_DOWN {
        let normalized_parts = |service: &ServiceImpact| {
            let seconds = service.down.as_secs_f64();
            service_parts(service).into_iter().map(move |part| Part { impact: part.amount / seconds, ..part })
        };
        return services.take(DIAGNOSED_WORKLOADS_MAX).flat_map(normalized_parts).collect();
    }
    let mut parts = service_parts(deciding);
    if service_metric(metric).is_none() {
        let others = services.filter(|service| service.service != deciding.service);
        parts.extend(select_informational_parts(others.map(service_parts).collect()));
    }
    parts
}

/// Returns the causes of a service's outages, counting only the time in `within`. An outage ends as soon as one pod
/// serves.
fn diagnose_outages(run: &IndexedRun<'_>, service: &ServiceImpact, within: TimeWindow) -> Vec<Part> {
    let workloads = run.pod_waits_of_service(service);
    let mut parts = Vec::new();
    for outage in &service.outages {
        let Some(window) = indexed_run::overlap((outage.from, outage.until.unwrap_or(run.end)), within) else {
            continue;
        };
        let stages = time_attribution::weighted_causes(
            run,
            &time_attribution::attribute_time_to_pods(&workloads, &[window], BlameRule::FirstReady).spans,
        );
        let preconditions = match outage.never_served {
            true => Vec::new(),
            false => preconditions::outage_preconditions(run, &workloads, outage.from, service.replicas),
        };
        parts.extend(preconditions.into_iter().map(|part| part.scaled(indexed_run::window_seconds(window))));
        parts.extend(scale_amounts_to_total(stages, indexed_run::window_seconds(window)));
    }
    parts
}

/// Blames the `maxReplicas` of a workload's HPA for its peak number of replicas, if the workload reaches that limit and
/// no objective asks for fewer replicas.
fn hpa_maximum_cause(run: &IndexedRun<'_>, metric: &str, peak: f64) -> Option<Part> {
    let workload = run.find_workload_index(metric.strip_prefix("workload.")?.strip_suffix(".replicas.peak")?)?;
    let max = run.spec().workload(workload).hpa_max_replicas().filter(|max| peak >= f64::from(*max))?;
    if run.model.objectives.iter().any(|objective| objective.measure == metric && objective.is_upper()) {
        return None;
    }
    let name = run.workload_display_name(workload);
    let text = format!("the HPA of {name} has maxReplicas {max}, so {name} can never keep more replicas than that");
    let mut part = run.workload_part(workload, Stage::Creation, Cause::HpaMaximum, text);
    let full_name = run.model.workload_full_name(workload);
    let mut objects = run.model.objects.pod_autoscalers.iter();
    if let Some(object) = objects.rfind(|object| object.workload == full_name && !object.source.is_empty()) {
        part = part.with_source_location(&object.source);
    }
    Some(part.scaled(peak))
}

/// Splits a per-workload metric, such as `workload.web.recovery`, by cause.
fn diagnose_workload_metric(run: &IndexedRun<'_>, metric: &str, value: f64) -> Option<Vec<Part>> {
    let (name, suffix) = metric.strip_prefix("workload.")?.rsplit_once('.')?;
    let workload_waits = run.pod_waits_of(run.find_workload_index(name)?)?;
    let serving_fraction =
        |shortage: &sim_eks::record::Shortage| f64::from(shortage.serving) / f64::from(shortage.wanted.max(1));
    let measured = workload_waits.shortages.iter().filter(|shortage| shortage.until > run.measured_period().0);
    Some(match suffix {
        "recovery" => diagnose_recovery_time(run, run.record.last_pods.get(metric), value, &[workload_waits]),
        "availability" => diagnose_missing_replicas(run, &[workload_waits]),
        "serving" => {
            let worst = measured.min_by(|a, b| serving_fraction(a).total_cmp(&serving_fraction(b)))?;
            let preconditions = preconditions::shortage_preconditions(run, workload_waits, worst);
            let window = (worst.worst_at, worst.until);
            let waits = || {
                time_attribution::weighted_causes(
                    run,
                    &time_attribution::attribute_time_to_pods(&[workload_waits], &[window], BlameRule::FirstReady)
                        .spans,
                )
            };
            // This metric is the lowest fraction of replicas that served at any moment, so the speed of recovery does
            // not affect it. Report why the replicas were lost together, and mention the duration only in
            // `Part::detail`.
            let majority = match run.metric_value(&format!("workload.{name}.quorum")).map(|share| 1.0 - share) {
                Some(lost) if lost > 0.0 => {
                    let measured = run.end.saturating_since(run.measured_period().0);
                    format!(
                        "in one run, a majority of the replicas is unavailable for {}",
                        events::format_duration_with_run_percent(run.model, measured.scaled(lost))
                    )
                }
                _ => "a majority of the replicas is always available".to_owned(),
            };
            let parts = if preconditions.is_empty() { waits() } else { preconditions };
            parts.into_iter().map(|part| part.with_detail(&majority)).collect()
        }
        "quorum" => {
            let mut parts = Vec::new();
            for shortage in measured.filter(|shortage| serving_fraction(shortage) <= 0.5) {
                let window = (shortage.worst_at, shortage.until);
                parts.extend(time_attribution::weighted_causes(
                    run,
                    &time_attribution::attribute_time_to_pods(&[workload_waits], &[window], BlameRule::FirstReady)
                        .spans,
                ));
                let preconditions = preconditions::shortage_preconditions(run, workload_waits, shortage);
                parts.extend(preconditions.into_iter().map(|part| part.scaled(indexed_run::window_seconds(window))));
            }
            parts
        }
        _ => return None,
    })
}

/// Returns the reasons why pods are still Pending at the end of the run, from the last phase of each pod. Amounts are
/// pod counts.
fn diagnose_pending_at_end(run: &IndexedRun<'_>) -> Vec<Part> {
    // The waits do not cover every DaemonSet.
    let mut parts = stranded::causes(run, |stranded| stranded.reason == StrandingReason::FullNode);
    for waits in run.all_pod_waits().into_iter().filter(|waits| waits.pending_at_end > 0).take(DIAGNOSED_WORKLOADS_MAX)
    {
        let served = run.spec().workload(waits.workload).served_daemon_set();
        if served.is_some_and(|set| run.record.details.stranded_pods.iter().any(|it| it.workload == set.index())) {
            continue;
        }
        let last_steps = waits
            .waits
            .iter()
            .filter(|wait| wait.is_unfinished)
            .filter_map(|wait| PhaseSpan::all_of_wait(waits, wait).last());
        let is_pending = |span: &PhaseSpan<'_>| (WaitPhase::Gated..=WaitPhase::Starting).contains(&span.step.phase);
        let causes = last_steps.filter(is_pending).flat_map(|span| pending_pod_causes(run, &span));
        parts.extend(scale_amounts_to_total(causes.collect(), f64::from(waits.pending_at_end)));
    }
    parts
}

/// Returns the reasons why a pod is Pending at the end of the run. A pod may be starting normally and be Pending only
/// because it was created late. The result then names the event that led to the pod's creation.
fn pending_pod_causes(run: &IndexedRun<'_>, span: &PhaseSpan<'_>) -> Vec<Part> {
    let mut parts = phases::diagnose_phase(run, span);
    for part in parts.iter_mut().filter(|part| part.is_ordinary && span.step.phase >= WaitPhase::Attachment) {
        part.text = format!(
            "the run ends while new {} pods are starting",
            run.workload_display_name(span.workload_waits.workload)
        );
        let origin = run.event_by_id(span.wait.origin);
        part.detail = origin.map(|event| format!("in one run, they follow from this event: {}", event.text));
    }
    parts
}

/// Splits a high percentile or the maximum of the pod startup latency among its causes. The split is an average over
/// the slowest pods that the metric covers.
fn diagnose_startup_latency(run: &IndexedRun<'_>, metric: &str, value: f64) -> Vec<Part> {
    let is_start = metric.starts_with("pods.start.");
    let has_phase = |wait: &PodWait, phase| wait.steps.iter().any(|step| step.phase == phase);
    let is_counted = |wait: &&PodWait| match metric {
        "pods.ready.p99_without_room" => {
            has_phase(wait, WaitPhase::Unschedulable) || has_phase(wait, WaitPhase::NodeLaunch)
        }
        _ if is_start => !has_phase(wait, WaitPhase::Unschedulable),
        _ => has_phase(wait, WaitPhase::NodeLaunch),
    };
    let is_timed = |span: &PhaseSpan<'_>| match span.step.phase {
        phase if is_start => (WaitPhase::Gated..=WaitPhase::Attachment).contains(&phase),
        phase if metric == "fargate.placed.max" => phase == WaitPhase::NodeLaunch,
        phase => phase >= WaitPhase::Gated,
    };
    let mut pods: Vec<Vec<PhaseSpan<'_>>> = Vec::new();
    for workload_waits in run.all_pod_waits() {
        let waits = workload_waits.waits.iter().filter(is_counted).filter(|wait| wait.until > run.measured_period().0);
        pods.extend(
            waits.map(|wait| PhaseSpan::all_of_wait(workload_waits, wait).filter(is_timed).collect::<Vec<_>>()),
        );
    }
    let time = |spans: &[PhaseSpan<'_>]| spans.iter().map(|span| span.attributed_seconds).sum::<f64>();
    pods.compact_sort_by(|a, b| time(b).total_cmp(&time(a)));
    pods.truncate(SLOWEST_PODS_SAMPLE_SIZE);
    let spans: Vec<PhaseSpan<'_>> = pods.concat();
    let waited = (time(&spans) / pods.len().max(1) as f64).min(value);
    let mut parts =
        scale_amounts_to_total(time_attribution::weighted_causes(run, &spans), if is_start { waited } else { value });
    if is_start && value > waited {
        let text = "the kubelet creates each pod's sandbox and starts its containers";
        parts.push(
            Part::new(Stage::Readiness, Cause::StartupTime, Subject::Cluster, value - waited, text).into_ordinary(),
        );
    }
    parts
}
