//! Resolves HorizontalPodAutoscalers. The plan already holds each HPA's replica bounds and CPU target. An HPA is added
//! to `model.objects` only if it has further settings.

mod load_metrics;

use super::WorkloadTable;
use super::grouped_notes::GroupedNotes;
use crate::resolve::scenario::traffic::values::{HOUR, SECOND, read_duration_in_range, read_with_parser, reject};
use crate::tables::fields::{Errors, Fields};
use crate::text::problem::quoted;
use crate::text::typed_quantity::{parse_percent, parse_typed_cpu, parse_typed_memory};
use sim_eks::Model;
use sim_eks::objects::{
    DiagnosticKind, HorizontalPodAutoscaler, Metric, MetricProblem, MetricResource, MetricTarget, ScalingBehavior,
    ScalingPolicy, ScalingRules, SelectPolicy,
};
use sim_kernel::SimDuration;

/// The first Kubernetes minor version in which the feature gate HPAConfigurableTolerance is on by default.
const FIRST_MINOR_VERSION_WITH_TOLERANCE: u32 = 35;

/// Adds the HorizontalPodAutoscalers to the model.
pub(super) fn resolve(_file: &Fields, workloads: &[WorkloadTable<'_>], model: &mut Model, errors: &mut Errors) {
    let mut notes = GroupedNotes::default();
    for table in workloads.iter().filter(|table| table.list_key == "deployments") {
        let fields = table.fields;
        if !fields.has("hpa_max") {
            for key in ["hpa_metrics", "hpa_scale_up", "hpa_scale_down"].into_iter().filter(|key| fields.has(key)) {
                reject(fields, key, "requires hpa_max", errors);
            }
            continue;
        }
        let Some(index) = table.deployment_index else { continue };
        let Some(bounds) = model.deployments[index].control.autoscaler else { continue };
        let shorthand = HorizontalPodAutoscaler::from(bounds);
        let mut autoscaler = shorthand.clone();
        autoscaler.metrics = read_metrics(fields, &shorthand.metrics[0], workloads, model, errors);
        autoscaler.behavior = read_behavior(fields, errors);
        let place = errors.format_position(fields.line_of("hpa_max"));
        drop_unsupported_tolerances(&mut autoscaler, model, index, &place, &mut notes);
        warn_about_unusable_metrics(&autoscaler, model, index, &place, &mut notes);
        clamp_initial_replicas(&autoscaler, model, index, &place, &mut notes);
        if has_hpa_on_resource(fields, MetricResource::Memory) && !fields.has("memory_used") {
            reject(
                fields,
                "hpa_metrics",
                "an autoscaler on memory requires the pods' memory usage; set memory_used",
                errors,
            );
        }
        if autoscaler != shorthand {
            (autoscaler.workload, autoscaler.source) = (model.workload_full_name(index), place);
            model.objects.pod_autoscalers.push(autoscaler);
        }
    }
    notes.append_to(&mut model.diagnostics);
}

/// Whether a Deployment's table has an HPA that scales on `resource`.
pub(in crate::resolve::scenario) fn has_hpa_on_resource(fields: &Fields, resource: MetricResource) -> bool {
    let listed = fields.tables("hpa_metrics");
    let is_listed = listed.into_iter().flatten().any(|metric| {
        metric.text("type").is_some_and(|kind| kind == "Resource")
            && metric.text("name").is_some_and(|name| name == resource.name())
    });
    let by_shorthand = resource == MetricResource::Cpu && (listed.is_none() || fields.has("hpa_target"));
    fields.count("hpa_max").is_some() && (is_listed || by_shorthand)
}

fn read_metrics(
    fields: &Fields,
    shorthand: &Metric,
    workloads: &[WorkloadTable<'_>],
    model: &Model,
    errors: &mut Errors,
) -> Vec<Metric> {
    let Some(listed) = fields.tables("hpa_metrics") else { return vec![shorthand.clone()] };
    let mut metrics = Vec::new();
    for metric in listed {
        metrics.extend(match metric.text("type").map(String::as_str) {
            Some("Resource") => read_resource_metric(metric, errors),
            _ => load_metrics::read(metric, fields, workloads, model, errors),
        });
    }
    if fields.has("hpa_target") {
        metrics.retain(|metric| {
            !matches!(metric, Metric::Resource { resource: MetricResource::Cpu, container: None, .. })
        });
        metrics.push(shorthand.clone());
    } else if listed.is_empty() {
        reject(
            fields,
            "hpa_metrics",
            "the list is empty; add a metric, or remove the key to use CPU utilization",
            errors,
        );
    }
    metrics
}

fn read_resource_metric(fields: &Fields, errors: &mut Errors) -> Option<Metric> {
    let name = fields.text("name")?;
    for key in load_metrics::OWN_KEYS.into_iter().filter(|key| fields.has(key)) {
        reject(fields, key, "applies only to a metric of type Pods, Object or External", errors);
    }
    let Some(resource) = [MetricResource::Cpu, MetricResource::Memory].into_iter().find(|each| each.name() == name)
    else {
        reject(
            fields,
            "name",
            format!("expected cpu or memory, found {}; other metrics need a type", quoted(name)),
            errors,
        );
        return None;
    };
    if fields.has("utilization") == fields.has("average_value") {
        reject(fields, "utilization", "expected exactly one of utilization and average_value", errors);
        return None;
    }
    let positive = |text: &str| parse_percentage(text).filter(|percent| *percent > 0.0);
    let parse = if resource == MetricResource::Cpu { parse_typed_cpu } else { parse_typed_memory };
    let amount = |text: &str| parse(text).ok().filter(|amount| *amount > 0);
    let utilization =
        read_with_parser(fields, "utilization", "a percentage above 0%, such as \"60%\"", positive, errors);
    let value =
        read_with_parser(fields, "average_value", "a quantity above 0, such as \"500m\" or \"1Gi\"", amount, errors);
    let target = utilization.map(MetricTarget::Utilization).or(value.map(MetricTarget::AverageValue))?;
    Some(Metric::Resource { resource, container: fields.text("container").cloned(), target })
}

fn parse_percentage(text: &str) -> Option<f64> {
    parse_percent(text).filter(|percent| *percent >= 0.0)
}

fn read_behavior(fields: &Fields, errors: &mut Errors) -> Option<ScalingBehavior> {
    let [up, down] = ["hpa_scale_up", "hpa_scale_down"].map(|key| Some(read_scaling_rules(fields.table(key)?, errors)));
    if up.is_none() && down.is_none() {
        return None;
    }
    let mut behavior = ScalingBehavior::default();
    (behavior.scale_up, behavior.scale_down) = (up.unwrap_or_default(), down.unwrap_or_default());
    Some(behavior)
}

/// Reads an HPA's `scaleUp` or `scaleDown` rules. The allowed ranges match `pkg/apis/autoscaling/validation` in
/// Kubernetes.
fn read_scaling_rules(fields: &Fields, errors: &mut Errors) -> ScalingRules {
    let mut rules = ScalingRules::default();
    rules.stabilization_window =
        read_duration_in_range(fields, "stabilization_window", SimDuration::ZERO..=HOUR, errors);
    rules.select_policy = match fields.text("select_policy").map(String::as_str) {
        Some("Min") => SelectPolicy::Min,
        Some("Disabled") => SelectPolicy::Disabled,
        _ => SelectPolicy::Max,
    };
    let tolerance = read_with_parser(fields, "tolerance", "a percentage such as \"5%\"", parse_percentage, errors);
    rules.tolerance = tolerance.map(|percent| percent / 100.0);
    rules.policies =
        fields.tables("policies").into_iter().flatten().filter_map(|each| read_scaling_policy(each, errors)).collect();
    rules
}

fn read_scaling_policy(fields: &Fields, errors: &mut Errors) -> Option<ScalingPolicy> {
    let period = read_duration_in_range(fields, "period", SECOND..=SimDuration::from_mins(30), errors)?;
    let value = *fields.count("value")? as u32;
    let is_pods = fields.text("type")? == "Pods";
    Some(if is_pods { ScalingPolicy::Pods(value, period) } else { ScalingPolicy::Percent(value, period) })
}

/// Drops an HPA's `tolerance` on Kubernetes versions before 1.35. A real API server also drops the field when the
/// HPAConfigurableTolerance feature gate is off.
fn drop_unsupported_tolerances(
    autoscaler: &mut HorizontalPodAutoscaler,
    model: &Model,
    index: usize,
    place: &str,
    notes: &mut GroupedNotes,
) {
    let Some(behavior) =
        autoscaler.behavior.as_mut().filter(|_| model.cluster.version.minor < FIRST_MINOR_VERSION_WITH_TOLERANCE)
    else {
        return;
    };
    if behavior.scale_up.tolerance.take().or(behavior.scale_down.tolerance.take()).is_some() {
        let text = "Kubernetes ignores a HorizontalPodAutoscaler's tolerance before version 1.35";
        notes.add(
            DiagnosticKind::IgnoredInput,
            "HorizontalPodAutoscaler",
            text,
            place,
            model.workload_full_name(index),
        );
    }
}

fn warn_about_unusable_metrics(
    autoscaler: &HorizontalPodAutoscaler,
    model: &Model,
    index: usize,
    place: &str,
    notes: &mut GroupedNotes,
) {
    use DiagnosticKind::{NoPodScaling, UnmappedMetric};
    const NOT_SIMULATED: &str = "this metric is not simulated, unless hpa_metrics says what it follows and gives its target. \
        minReplicas and maxReplicas still apply, and the other metrics can only scale up";
    for metric in &autoscaler.metrics {
        let (kind, text, detail) = match (metric, model.metric_request(index, metric)) {
            (Metric::Other(name), _) => (UnmappedMetric, NOT_SIMULATED, name.clone()),
            (Metric::Load(load), _) if load.is_guessed => (
                UnmappedMetric,
                "what this metric follows is guessed from its name; state it with follows in hpa_metrics",
                format!("{}: {}", load.name, load.signal.name()),
            ),
            (Metric::Failed(name), _) => (
                NoPodScaling,
                "this metric has no values. minReplicas and maxReplicas still apply, and the other metrics can only scale up",
                name.clone(),
            ),
            (Metric::Resource { resource, container, .. }, Err(problem)) => {
                let name =
                    resource.name().to_owned() + &container.as_ref().map_or(String::new(), |it| format!(" of {it}"));
                match problem {
                    MetricProblem::NoRequest(container) => (
                        NoPodScaling,
                        "a utilization target requires a request in every container, so Kubernetes does not scale on this metric",
                        format!("{} has no {name} request", container.as_deref().unwrap_or("the pod")),
                    ),
                    MetricProblem::NoContainer(_) => (
                        NoPodScaling,
                        "the metric names a container that the pod does not have, so Kubernetes does not scale on it",
                        name,
                    ),
                    _ => (UnmappedMetric, NOT_SIMULATED, name),
                }
            }
            _ => continue,
        };
        let subject = format!("{} ({detail})", model.workload_full_name(index));
        notes.add(kind, "HorizontalPodAutoscaler", text, place, subject);
    }
}

/// Clamps a workload's initial replica count to the HPA's `minReplicas` and `maxReplicas`. A run starts in steady
/// state, in which the HPA has already enforced these bounds.
fn clamp_initial_replicas(
    autoscaler: &HorizontalPodAutoscaler,
    model: &mut Model,
    index: usize,
    place: &str,
    notes: &mut GroupedNotes,
) {
    let replicas = model.deployments[index].replicas;
    let bounded = replicas.min(autoscaler.max_replicas).max(autoscaler.min_replicas);
    if replicas != 0 && replicas != bounded {
        model.deployments[index].replicas = bounded;
        let subject = format!("{} ({bounded} instead of {replicas})", model.workload_full_name(index));
        notes.add(
            DiagnosticKind::AppliedDefault,
            "replicas",
            "adjusted to the autoscaler's minReplicas or maxReplicas",
            place,
            subject,
        );
    }
}
