//! Selects the metrics to compare for an incident. These are the metrics of the scenario's objectives, plus additional
//! metrics that detect regressions which the objectives would miss.

use super::impairment::{Impairment, drain_blocking_workloads};
use super::incidents::{Incident, IncidentKind};
use super::metric::{Aggregation, FLOOR_DOWNTIME_S, FLOOR_FAILED_REQUEST_FRACTION, Metric, ValueSource};
use super::presence::{present_services, running_services, stopped_and_started};
use super::renames::former_names;
use super::runs::{RunsByZone, ZoneRuns, is_suite_scenario};
use crate::studies::shared::cluster_incidents::Event;
use crate::studies::shared::reach::Reach;
use reports::answer::requests::requesters;
use sim_eks::measures::requests::{RequestMetric, Requester};
use sim_eks::objects::DiagnosticKind;

use sim_eks::Model;
use sim_eks::plan::{Client, is_unknown_address};
use sim_eks::record::{HarmKind, service_downtime_metric, service_measures_of};
use sim_eks::spec::{ServiceGraph, Spec, StepSpec};
use sim_kernel::{SortedMap, SortedSet};
use sim_study::{FAILING_FRACTION_MAX, Objective, Unit};

// These constants are the `Metric::min_reference_loss` values for metrics without an objective. They keep a tiny
// increase from zero from counting as a regression. All are assumptions.

/// The [`Metric::min_reference_loss`] for the fraction of replicas that are unavailable, and for the fraction of API
/// requests that fail.
const FLOOR_AVAILABILITY: f64 = 0.02;
/// The [`Metric::min_reference_loss`] for the time in which requests fail or are slow.
const FLOOR_REQUEST_HARM_S: f64 = 120.0;
const FLOOR_RECOVERY_S: f64 = 120.0;
/// The [`Metric::min_reference_loss`] for synthetic requests that fail, in seconds of traffic. The default threshold
/// then notices the few seconds that a rollout behind an ALB loses without a preStop hook.
const FLOOR_DROPPED_REQUESTS_S: f64 = 4.0;
const FLOOR_LATENCY_S: f64 = 0.02;
const FLOOR_PODS: f64 = 1.0;
/// The [`Metric::min_reference_loss`] for the fraction of runs that end while a duration, such as a recovery time, is
/// still being measured.
const FLOOR_UNFINISHED_RUN_FRACTION: f64 = 0.5;
/// The [`Metric::min_reference_loss`] for the fraction of runs in which a service exceeds its limit. The default
/// threshold then allows 1 in 10 pod placements, as the limits do.
const FLOOR_OVER_LIMIT_FRACTION: f64 = 2.0 * FAILING_FRACTION_MAX;

/// Returns the metrics to compare for an incident. The metrics of the scenario's objectives come first.
pub(super) fn metrics_to_compare(incident: &Incident, sides: &[RunsByZone; 2], reach: &Reach) -> Vec<Metric> {
    let (kind, models) = (incident.kind, models_of(sides));
    if kind == IncidentKind::RolloutOfNewServices {
        let [_, started] = stopped_and_started(models);
        return over_limit_metrics(sides)
            .into_iter()
            .filter(|it| started.iter().any(|new| new == it.subject()))
            .collect();
    }
    let mut metrics = objective_metrics(models[0], &sides[1]);
    // Which Jobs and applications share the node of an edited workload or of a webhook is a matter of chance.
    let is_about_release = incident.event == Some(Event::WebhookNodeFailure) && !reach.is_cluster_wide;
    if incident.is_aimed_at_edit || is_about_release {
        metrics
            .retain(|it| !matches!(HarmKind::of_metric(&it.name), Some(HarmKind::FailedJob | HarmKind::LostBarePod)));
    }
    if is_about_release {
        return metrics;
    }
    let additional = match kind {
        IncidentKind::NormalOperation => {
            [success_rate_metrics(models), api_access_metrics(models), workload_health_metrics(sides)].concat()
        }
        IncidentKind::Fault if is_suite_traffic_peak(models[1]) => success_rate_metrics(models),
        IncidentKind::Fault if incident.event.is_none() => {
            let recovery = vec![Metric::new("workload.recovery", FLOOR_RECOVERY_S)];
            // Compare each service separately, because a service that never recovers would hide all others in the
            // cluster-wide recovery time. Do this only for a zone failure, because a node failure hits different
            // services in each run.
            let per_service = if sides[1].0.len() > 1 { degraded_time_metrics(models) } else { Vec::new() };
            [
                success_rate_metrics(models),
                incident_request_metrics(models, true),
                downtime_metrics(sides),
                recovery,
                per_service,
                blocked_drain_metrics(models),
            ]
            .concat()
        }
        IncidentKind::Fault | IncidentKind::Derived => derived_incident_metrics(incident, sides, reach),
        IncidentKind::Margins | IncidentKind::RolloutOfNewServices => Vec::new(),
        IncidentKind::ScaleOut => vec![Metric::new("pods.pending.end", FLOOR_PODS)],
        IncidentKind::Transition(_) => outage_metrics(sides),
    };
    let objective_metric_names: SortedSet<String> = metrics.iter().map(|metric| metric.name.clone()).collect();
    metrics.extend(additional.into_iter().filter(|metric| !objective_metric_names.contains(&metric.name)));
    if matches!(kind, IncidentKind::Fault | IncidentKind::Derived) {
        metrics.extend(dropped_request_metrics(sides).into_iter().filter(|it| reach.has(it.subject())));
    }
    let is_compared = |metric: &Metric| !incident.is_aimed_at_edit || reach.services.contains(metric.subject());
    metrics.extend(over_limit_metrics(sides).into_iter().filter(is_compared));
    with_former_names(metrics, models)
}

/// In the common losses of nodes, any longer downtime counts. In the other incidents, only that of an edited service does,
/// and the rest is judged by its limits.
fn derived_incident_metrics(incident: &Incident, sides: &[RunsByZone; 2], reach: &Reach) -> Vec<Metric> {
    let models = models_of(sides);
    let mut metrics = downtime_metrics(sides);
    match incident.event.filter(|_| !incident.is_aimed_at_edit) {
        Some(Event::ZoneOutage | Event::NodeUpgrade | Event::SpotWave | Event::NodeFailure | Event::PeakLoad) => {
            metrics.retain(|metric| reach.has(metric.subject()));
            metrics.extend([success_rate_metrics(models), incident_request_metrics(models, false)].concat());
        }
        _ => metrics.retain(|metric| reach.edited_services.contains(metric.subject())),
    }
    if incident.event == Some(Event::ZoneOutage) && (reach.is_cluster_wide || reach.is_capacity_scarce()) {
        metrics.extend(degraded_time_metrics(models));
    }
    [metrics, blocked_drain_metrics(models)].concat()
}

fn models_of(sides: &[RunsByZone; 2]) -> [&Model; 2] {
    sides.each_ref().map(|side| &*side.0[0].model)
}

/// Makes the metrics of each renamed service also read its values from before the change.
fn with_former_names(mut metrics: Vec<Metric>, models: [&Model; 2]) -> Vec<Metric> {
    let former_names = former_names(models);
    for metric in &mut metrics {
        metric.former_service_name = former_names.get(metric.subject()).cloned();
    }
    metrics
}

/// Returns the metrics of downtime and failed requests. Only these can count as the gain of a trade-off.
pub(super) fn outage_metrics(sides: &[RunsByZone; 2]) -> Vec<Metric> {
    let models = models_of(sides);
    with_former_names([success_rate_metrics(models), downtime_metrics(sides)].concat(), models)
}

/// Returns a metric for each service that loses synthetic requests in any run of a rollout or drain.
fn dropped_request_metrics(sides: &[RunsByZone; 2]) -> Vec<Metric> {
    let models = models_of(sides);
    let steps = || Spec::of(models[1]).steps();
    if steps().any(StepSpec::is_fault) || !steps().any(|it| it.updated_workload().is_some() || it.is_node_maintenance())
    {
        return Vec::new();
    }
    let outcomes = sides.iter().flat_map(RunsByZone::outcomes);
    let losing: SortedSet<&String> =
        outcomes.filter(|(_, it)| it.dropped.as_nanos() > 0).map(|(name, _)| name).collect();
    let metric = |(service, _)| Metric {
        value_source: ValueSource::PerWorkload(Impairment::DroppedRequests, service),
        unit: Unit::Seconds,
        ..Metric::new("", FLOOR_DROPPED_REQUESTS_S)
    };
    // A service that becomes public had no requests to lose.
    let graph = ServiceGraph::of(models[0]);
    let had_requests = |service: &str| graph.find(service).is_none_or(|index| graph.services()[index].is_public);
    services_in_both_models(models)
        .filter(|(service, _)| losing.contains(&service) && had_requests(service))
        .map(metric)
        .collect()
}

/// Returns a metric for each service or dependency that exceeds its limit in any run of either side. One that is
/// new has kept its limit before the change.
fn over_limit_metrics(sides: &[RunsByZone; 2]) -> Vec<Metric> {
    let outcomes = sides.iter().flat_map(RunsByZone::outcomes);
    let over: SortedSet<&String> = outcomes.filter(|(_, it)| it.is_over_limit()).map(|(name, _)| name).collect();
    if over.is_empty() {
        return Vec::new();
    }
    let models = models_of(sides);
    let (mut names, former_names) = (running_services(models[1]), former_names(models));
    names.extend(models[1].objects.dependencies.iter().map(|it| it.name.clone()));
    let metric = |name| Metric {
        value_source: ValueSource::PerWorkload(Impairment::OverLimit, name),
        unit: Unit::Share,
        ..Metric::new("", FLOOR_OVER_LIMIT_FRACTION)
    };
    let is_over = |name: &String| over.contains(&name) || former_names.get(name).is_some_and(|old| over.contains(&old));
    names.into_iter().filter(is_over).map(metric).collect()
}

/// Returns whether the model runs the traffic peak scenario of a benchmark suite. That scenario tests scaling and
/// destroys no replicas, so only request success rates are compared in addition to its objectives.
fn is_suite_traffic_peak(model: &Model) -> bool {
    is_suite_scenario(model) && model.traffic.sources.iter().any(|source| source.surge.is_some())
}

/// Returns the metrics to show for an incident that cannot be compared, because its model exists only before or only
/// after the change.
pub(super) fn metrics_without_comparison(side: &RunsByZone) -> Vec<Metric> {
    let mut metrics = objective_metrics(&side.0[0].model, side);
    metrics.retain(|metric| metric.objective.is_some());
    if metrics.is_empty() { vec![Metric::new("workload.availability", FLOOR_AVAILABILITY)] } else { metrics }
}

/// Returns the metrics of all objectives that exist before or after the change.
///
/// An objective is judged by the mean in the worst zone, which can hide a regression. So two derived metrics are added
/// where they apply. One is the mean over all zones. The other is the fraction of runs that end while the metric's
/// duration, such as a recovery time, is still being measured.
fn objective_metrics(before: &Model, later: &RunsByZone) -> Vec<Metric> {
    let ZoneRuns { model: after, findings, .. } = &later.0[0];
    let is_dropped = |earlier: &&Objective| after.objectives.iter().all(|later| later.measure != earlier.measure);
    let (mut metrics, mut additional) = (Vec::new(), Vec::new());
    for objective in after.objectives.iter().chain(before.objectives.iter().filter(is_dropped)) {
        if HarmKind::of_metric(&objective.measure).is_some_and(|harm| !is_comparable(harm, before, after)) {
            continue;
        }
        let measured = findings.total.iter().find(|estimate| estimate.name == objective.measure);
        let unit = measured.map_or_else(|| Metric::new(&objective.measure, 0.0).unit, |estimate| estimate.unit);
        let metric = Metric::of_objective(objective, unit);
        if objective.share_of_runs.is_none() && later.0.len() > 1 {
            additional.push(Metric { aggregation: Aggregation::MeanOfZones, objective: None, ..metric.clone() });
        }
        if objective.is_upper() && unit == Unit::Seconds {
            let plain = Metric::new(&objective.measure, FLOOR_UNFINISHED_RUN_FRACTION);
            additional.push(Metric {
                value_source: ValueSource::IsUnfinished,
                unit: Unit::Share,
                higher_is_better: false,
                ..plain
            });
        }
        metrics.push(metric);
    }
    metrics.extend(additional);
    metrics
}

/// Returns the success rate metrics for all requests and for each traffic source, because the failures of a small
/// source would vanish in the total.
fn success_rate_metrics(models: [&Model; 2]) -> Vec<Metric> {
    let sources =
        names_in_both_models(models, |model| model.traffic.sources.iter().map(|source| source.name.clone()).collect());
    let per_source = sources.iter().filter(|_| sources.len() > 1).map(|name| format!("traffic.{name}.availability"));
    let total = (!sources.is_empty()).then(|| "traffic.availability".to_owned());
    total.into_iter().chain(per_source).map(|name| Metric::new(name, FLOOR_FAILED_REQUEST_FRACTION)).collect()
}

/// Returns the other figures of the table that a run opens with, for each requester that both models have.
fn incident_request_metrics(models: [&Model; 2], has_api_clients: bool) -> Vec<Metric> {
    let (earlier, mut metrics) = (requesters(models[0]), Vec::new());
    let compares_api = has_api_clients && models[1].clients.iter().all(|client| is_access_known(client, models[1]));
    for requester in requesters(models[1]).into_iter().filter(|it| earlier.contains(it)) {
        let is_traffic = matches!(requester, Requester::Traffic | Requester::Source(_));
        if is_traffic || compares_api {
            let times = [RequestMetric::TimeDown, RequestMetric::TimeSlow];
            metrics.extend(
                (!is_traffic).then(|| Metric::new(requester.metric(RequestMetric::Served), FLOOR_AVAILABILITY)),
            );
            metrics.extend(times.map(|it| Metric::new(requester.metric(it), FLOOR_REQUEST_HARM_S)));
        }
    }
    metrics
}

/// Returns the downtime metrics of each service and dependency. Request metrics are not enough, because a scenario
/// sends requests to only some of the services.
fn downtime_metrics(sides: &[RunsByZone; 2]) -> Vec<Metric> {
    let models = models_of(sides);
    let names =
        names_in_both_models(models, |model| model.objects.dependencies.iter().map(|it| it.name.clone()).collect());
    let dependencies = names.iter().map(|name| Metric::new(format!("dependency.{name}.downtime"), FLOOR_DOWNTIME_S));
    service_downtime_metrics(services_in_both_models(models), sides).into_iter().chain(dependencies).collect()
}

/// Returns the time without pods of each service, and its downtime if the two differ in any run. Comparing the same
/// values twice would only make the tests less sensitive.
fn service_downtime_metrics(services: impl Iterator<Item = ServiceMetricName>, sides: &[RunsByZone; 2]) -> Vec<Metric> {
    let outcomes = sides.iter().flat_map(RunsByZone::outcomes);
    let differing: SortedSet<&String> =
        outcomes.filter(|(_, it)| it.down.total != it.without_pods.total).map(|(name, _)| name).collect();
    let former_names = former_names(models_of(sides));
    let mut metrics = Vec::new();
    for (service, metric_name) in services {
        let metric = |impairment, name: String| Metric {
            value_source: ValueSource::PerWorkload(impairment, service.clone()),
            ..Metric::new(name, FLOOR_DOWNTIME_S)
        };
        let [without_pods, _] = service_measures_of(&metric_name);
        metrics.push(metric(Impairment::TimeWithoutPods, without_pods));
        if std::iter::once(&service).chain(former_names.get(&service)).any(|name| differing.contains(&name)) {
            metrics.push(metric(Impairment::Downtime, service_downtime_metric(&metric_name)));
        }
    }
    metrics
}

fn degraded_time_metrics(models: [&Model; 2]) -> Vec<Metric> {
    let metric = |(service, metric_name): ServiceMetricName| {
        let [_, name] = service_measures_of(&metric_name);
        Metric {
            value_source: ValueSource::PerWorkload(Impairment::DegradedTime, service),
            ..Metric::new(name, FLOOR_RECOVERY_S)
        }
    };
    services_in_both_models(models).map(metric).collect()
}

/// A service as `namespace/name`, and its name in the names of metrics.
type ServiceMetricName = (String, String);

fn metric_names_by_service(model: &Model) -> SortedMap<String, String> {
    let services = present_services(model).into_iter().filter(|service| service.is_service);
    services.map(|service| (service.name, service.metric_name)).collect()
}

fn services_in_both_models([before, after]: [&Model; 2]) -> impl Iterator<Item = ServiceMetricName> {
    let (earlier, renamed) = (metric_names_by_service(before), former_names([before, after]));
    let later = metric_names_by_service(after).into_iter();
    later.filter(move |(name, _)| earlier.contains_key(name) || renamed.contains_key(name))
}

/// Whether an allow list holds an unknown address is unknown too.
fn is_access_known(client: &Client, model: &Model) -> bool {
    let (access, are_declared) = (&model.cluster.network.access, !model.has_diagnostic(DiagnosticKind::AssumedClients));
    !access.public && are_declared || access.admits_all() || !is_unknown_address(client.place.address())
}

/// Returns the metrics for API server access by administrators, CI and nodes.
fn api_access_metrics(models: [&Model; 2]) -> Vec<Metric> {
    let clients = names_in_both_models(models, |model| {
        model.clients.iter().filter(|it| is_access_known(it, models[1])).map(|client| client.name.clone()).collect()
    });
    let names = clients.iter().map(|name| format!("client.{name}.availability"));
    let names = names.chain(["api.availability.kubelet", "api.availability.workload"].map(str::to_owned));
    names.map(|name| Metric::new(name, FLOOR_AVAILABILITY)).collect()
}

/// Returns the metrics for the replicas of each workload, including new workloads, and for request latency.
fn workload_health_metrics(sides: &[RunsByZone; 2]) -> Vec<Metric> {
    let [_, after] = models_of(sides);
    // Skip overprovisioning placeholders, which may stay Pending by design.
    let workloads = (0..after.deployments.len()).filter(|index| !Spec::of(after).workload(*index).is_expendable());
    let unschedulable = workloads.map(|index| Metric {
        value_source: ValueSource::PerWorkload(Impairment::Unschedulable, after.workload_full_name(index)),
        ..Metric::new("", FLOOR_PODS)
    });
    let replicas = Metric::new("workload.availability", FLOOR_AVAILABILITY);
    let latency =
        Metric { value_source: ValueSource::MetricValue, ..Metric::new("traffic.latency.p95", FLOOR_LATENCY_S) };
    let service_downtimes = service_downtime_metrics(metric_names_by_service(after).into_iter(), sides);
    unschedulable.chain(service_downtimes).chain([replicas]).chain(after.has_traffic().then_some(latency)).collect()
}

fn blocked_drain_metrics(models: [&Model; 2]) -> Vec<Metric> {
    let new_names: SortedMap<String, String> = former_names(models).into_iter().map(|(new, old)| (old, new)).collect();
    let blocking = models.into_iter().flat_map(drain_blocking_workloads);
    let names: SortedSet<String> = blocking.map(|name| new_names.get(&name).cloned().unwrap_or(name)).collect();
    let metric = |name| Metric {
        value_source: ValueSource::PerWorkload(Impairment::BlocksDrains, name),
        ..Metric::new("", 1.0)
    };
    names.into_iter().map(metric).collect()
}

/// Returns the names that both models have.
fn names_in_both_models([before, after]: [&Model; 2], names: impl Fn(&Model) -> SortedSet<String>) -> Vec<String> {
    names(before).intersection(&names(after)).cloned().collect()
}

fn is_comparable(harm: HarmKind, before: &Model, after: &Model) -> bool {
    match harm {
        // The two sides would try different upgrades. The one that the change makes is a transition.
        HarmKind::RefusedOperation => before.cluster.version == after.cluster.version,
        // The first batch work of a cluster makes nothing worse.
        HarmKind::FailedJob => before.deployments.iter().any(|it| it.control.job.is_some()),
        HarmKind::LostBarePod => Spec::of(before).workloads().any(|it| it.has_bare_pods() && it.runs_to_completion()),
        _ => true,
    }
}
