//! Imports HorizontalPodAutoscalers and KEDA ScaledObjects, and infers the CPU and memory usage of their pods.

mod behavior;
mod keda;
mod metrics;

use super::buffered_diagnostics::{BufferedDiagnostics, display_name};
use super::field_cursor::FieldCursor;
use super::registry::{Workload, WorkloadKey, WorkloadKind, WorkloadRegistry, controller_reference};
use super::resources::to_scenario_units;
use crate::read::status;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::quantity::{show_cpu, show_memory};
pub(super) use behavior::read_integer_in_range;
use metrics::{HpaMetric, MetricValue, ResourceMetric};
use sim_eks::objects::{Diagnostic, DiagnosticKind, MetricResource};
use sim_kernel::{CompactSort, SortedMap};

/// The largest CPU utilization target, in percent, that the scenario key `hpa_target` accepts.
const CPU_TARGET_PERCENT_MAX: u64 = 1_000;
/// The percentage of its CPU limit that a container is assumed to use without being throttled.
const UNTHROTTLED_PERCENT: u64 = 80;
/// The largest replica count that a scenario accepts.
const REPLICAS_MAX: u64 = 100_000;

/// The `scaleTargetRef` kinds whose scaling is simulated. The importer turns an object of these kinds into a Deployment
/// or StatefulSet with the same name.
const SCALE_TARGET_KINDS: [&str; 5] = ["Deployment", "StatefulSet", "Rollout", "ReplicaSet", "ReplicationController"];

/// All autoscalers, by namespace, kind and name.
#[derive(Debug, Default)]
pub(super) struct PodAutoscalers(SortedMap<(String, String, String), ImportedAutoscaler>);

impl PodAutoscalers {
    /// Reads a HorizontalPodAutoscaler or a ScaledObject.
    pub fn import_object(&mut self, kind: &str, namespace: String, name: String, object: FieldCursor<'_>) {
        let remarks = BufferedDiagnostics::new(display_name(kind, &namespace, &name));
        let read = if kind == "ScaledObject" { keda::read } else { ImportedAutoscaler::read };
        let mut scaler = read(&namespace, object, remarks);
        let key = (namespace, kind.to_owned(), name);
        // A manifest says nothing about the status, so that of the dump holds in either order.
        scaler.failed_state = scaler.failed_state.or(self.0.get(&key).and_then(|it| it.failed_state.clone()));
        self.0.insert(key, scaler);
    }

    /// Writes each autoscaler's settings to the table of its target workload.
    pub fn apply(self, registry: &mut WorkloadRegistry, diagnostics: &mut Diagnostics) {
        let mut by_target: SortedMap<WorkloadKey, Vec<ImportedAutoscaler>> = SortedMap::new();
        for mut scaler in self.0.into_values() {
            let (kind, name) = (&scaler.target_kind, &scaler.target.name);
            let problem = if !SCALE_TARGET_KINDS.contains(&kind.as_str()) {
                format!("its target, {kind} {name}, is a custom resource, and scaling it is not simulated")
            } else if !registry.workloads.contains_key(&scaler.target) {
                format!("its target, {kind} {name}, is not in the input, so it has no effect")
            } else {
                by_target.entry(scaler.target.clone()).or_default().push(scaler);
                continue;
            };
            scaler.diagnostics.warn(DiagnosticKind::SuspectReference, scaler.line, problem);
            scaler.diagnostics.flush_to(diagnostics);
        }
        for (target, mut scalers) in by_target {
            let failed_state = scalers.iter().find_map(|it| it.failed_state.clone());
            // A cluster dump contains both a ScaledObject and the HPA that KEDA creates for it. Use the HPA, because
            // its status has the current metrics. If the ScaledObject is paused, use the ScaledObject instead.
            if scalers.iter().any(|scaler| scaler.is_owned_by_keda) {
                // The names that KEDA gives its metrics do not say what they measure.
                if let Some(metrics) = scalers.iter().find(|it| it.is_scaled_object).map(|it| it.metrics.clone()) {
                    let is_custom = |metric: &HpaMetric| matches!(metric, HpaMetric::Custom(_));
                    for hpa in scalers.iter_mut().filter(|it| it.is_owned_by_keda) {
                        if hpa.metrics.iter().any(is_custom) && metrics.iter().any(is_custom) {
                            hpa.metrics.clone_from(&metrics);
                        }
                    }
                }
                scalers.retain(|scaler| !scaler.is_scaled_object || scaler.paused_replicas.is_some());
                scalers.compact_sort_by_key(|scaler| scaler.paused_replicas.is_none());
            }
            let is_ambiguous = scalers.iter().filter(|scaler| scaler.paused_replicas.is_none()).count() > 1;
            let Some(mut scaler) = scalers.into_iter().next() else { continue };
            if is_ambiguous {
                // When several HPAs select the same pods, the HPA controller's `validateAndParseSelector` fails with
                // AmbiguousSelector.
                let text = format!(
                    "{} has several autoscalers (AmbiguousSelector), so Kubernetes only enforces their minimum \
                         and maximum replicas",
                    target.display_name()
                );
                scaler.diagnostics.warn(DiagnosticKind::NoPodScaling, scaler.line, text);
                scaler.metrics = vec![HpaMetric::Failed("ambiguous selector".to_owned())];
            }
            if let Some(state) = failed_state
                && scaler.paused_replicas.is_none()
            {
                let name = format!("{}/{}", target.namespace, registry.name_in_scenario(&target));
                let text = format!("its status is {state}, so it adds no pods to {name}");
                let failure = Diagnostic::new(DiagnosticKind::FailedScaler, "", &scaler.diagnostics.display_name, text);
                diagnostics.warnings.push((scaler.line, failure.about(name)));
                scaler.metrics = vec![HpaMetric::Failed("no metrics".to_owned())];
            }
            if let Some(workload) = registry.workloads.get_mut(&target) {
                scaler.apply_to_workload(workload);
            }
            scaler.diagnostics.flush_to(diagnostics);
        }
    }
}

#[derive(Debug)]
struct ImportedAutoscaler {
    target: WorkloadKey,
    target_kind: String,
    min_replicas: u64,
    max_replicas: Option<u64>,
    metrics: Vec<HpaMetric>,
    behavior: Vec<(&'static str, Table)>,
    /// The current usage per pod, from the HPA's `status`.
    current_metrics: Vec<ResourceMetric>,
    current_replicas: Option<u64>,
    is_scaled_object: bool,
    /// Whether this is an HPA that KEDA created for a ScaledObject.
    is_owned_by_keda: bool,
    /// `Some` if a KEDA annotation pauses autoscaling. The inner value is the replica count in
    /// `autoscaling.keda.sh/paused-replicas`, if that annotation is set.
    paused_replicas: Option<Option<u64>>,
    /// The condition that keeps the autoscaler from acting.
    failed_state: Option<String>,
    line: Line,
    diagnostics: BufferedDiagnostics,
}

impl ImportedAutoscaler {
    fn read(namespace: &str, object: FieldCursor<'_>, remarks: BufferedDiagnostics) -> ImportedAutoscaler {
        let min = read_integer_in_range(object, "spec.minReplicas", 0, REPLICAS_MAX).unwrap_or(1);
        ImportedAutoscaler {
            min_replicas: min,
            max_replicas: read_integer_in_range(object, "spec.maxReplicas", min.max(1), i32::MAX as u64)
                .map(|max| max.min(REPLICAS_MAX)),
            metrics: metrics::read_target_metrics(object),
            behavior: behavior::behavior_tables(object.at("spec.behavior")),
            current_metrics: metrics::read_current_metrics(object),
            current_replicas: object.count("status.currentReplicas").filter(|pods| *pods > 0),
            ..ImportedAutoscaler::read_common_fields(namespace, object, remarks)
        }
    }

    /// Reads the fields that HorizontalPodAutoscalers and ScaledObjects share.
    fn read_common_fields(
        namespace: &str,
        object: FieldCursor<'_>,
        remarks: BufferedDiagnostics,
    ) -> ImportedAutoscaler {
        let target_kind = object.text("spec.scaleTargetRef.kind").unwrap_or("Deployment").to_owned();
        ImportedAutoscaler {
            target: WorkloadKey {
                namespace: namespace.to_owned(),
                kind: if target_kind == "StatefulSet" { WorkloadKind::StatefulSet } else { WorkloadKind::Deployment },
                name: object.text("spec.scaleTargetRef.name").unwrap_or_default().to_owned(),
            },
            target_kind,
            min_replicas: 1,
            max_replicas: None,
            metrics: Vec::new(),
            behavior: Vec::new(),
            current_metrics: Vec::new(),
            current_replicas: None,
            is_scaled_object: false,
            is_owned_by_keda: controller_reference(object).is_some_and(|(kind, _)| kind == "ScaledObject"),
            paused_replicas: None,
            failed_state: status::of_object(object.node).map(|it| it.state),
            line: object.at("spec").unwrap_or(object).line(),
            diagnostics: remarks,
        }
    }

    fn apply_to_workload(&mut self, workload: &mut Workload) {
        if let Some(replicas) = self.paused_replicas {
            workload.replicas = replicas.or(workload.replicas);
            return;
        }
        let min = self.min_replicas.max(1);
        let declared = workload.replicas.or(self.current_replicas).unwrap_or(min);
        // An HPA does not scale a workload that has zero replicas. KEDA, in contrast, scales such a workload up to
        // `minReplicaCount`.
        if declared == 0 && !(self.is_scaled_object && self.min_replicas > 0) {
            if self.is_scaled_object {
                self.diagnostics.warn(
                    DiagnosticKind::Approximation,
                    self.line,
                    "its target has 0 replicas, and scaling from zero is not simulated",
                );
            }
            return;
        }
        let max = self.max_replicas.unwrap_or(declared).max(min);
        if self.max_replicas != Some(max) {
            let text = format!(
                "the maximum replica count is missing or below the minimum, which Kubernetes rejects; {max} is assumed"
            );
            let kind = self.max_replicas.map_or(DiagnosticKind::IncompleteObject, |_| DiagnosticKind::InvalidValue);
            self.diagnostics.warn(kind, self.line, text);
        }
        let replicas = declared.clamp(min, max);
        workload.replicas = Some(replicas);
        self.adapt_metrics_to_pod(workload);
        if let Some((per_pod, is_observed)) = self.usage_per_pod(workload, MetricResource::Cpu) {
            let per_pod = if is_observed { per_pod } else { within_cpu_limit(per_pod, workload) };
            let pods = self.current_replicas.filter(|_| is_observed).unwrap_or(replicas);
            workload.pod.scenario_table.set_text("load", self.line, show_cpu(per_pod.saturating_mul(pods)));
        }
        if let Some((per_pod, _)) = self.usage_per_pod(workload, MetricResource::Memory) {
            let limit = workload
                .pod
                .requests
                .oom_threshold_bytes
                .filter(|limit| *limit > 0)
                .map_or(u64::MAX, |limit| limit >> 20);
            workload.pod.scenario_table.set_text("memory_used", self.line, show_memory(per_pod.min(limit)));
        }
        self.write_hpa_keys(&mut workload.pod.scenario_table, min, max);
    }

    /// Adapts the metrics to the target's pod template. If the pod has a pod-level request, a utilization percentage
    /// becomes an absolute value. A metric for a container that the pod does not have has no values.
    fn adapt_metrics_to_pod(&mut self, workload: &Workload) {
        let containers = &workload.pod.containers;
        // With pod-level resources, utilization is relative to the pod-level request (upstream's `calculateRequests`).
        let apply_pod_level_request = |metric: &mut ResourceMetric| {
            let pod_request = containers
                .pod_level_resources
                .requests
                .get(metric.resource.name())
                .filter(|_| metric.container.is_none());
            if let (MetricValue::Utilization(percent), Some(request)) =
                (metric.amount, pod_request.filter(|request| **request > 0))
            {
                metric.amount =
                    MetricValue::from_quantity(metric.resource, request.saturating_mul(percent.into()).div_ceil(100));
            }
        };
        self.current_metrics.iter_mut().for_each(apply_pod_level_request);
        for metric in &mut self.metrics {
            let HpaMetric::Resource(resource_metric) = metric else { continue };
            apply_pod_level_request(resource_metric);
            if let Some(name) = resource_metric.container.as_ref().filter(|name| !containers.has_container(name)) {
                self.diagnostics.warn(
                    DiagnosticKind::NoPodScaling,
                    self.line,
                    format!("the pods have no container named {name}, so that metric has no values"),
                );
                *metric = HpaMetric::Failed(format!("{} of {name}", resource_metric.resource.name()));
            }
        }
    }

    fn write_hpa_keys(&mut self, table: &mut Table, min: u64, max: u64) {
        let line = self.line;
        table.set_integer("hpa_min", line, min).set_integer("hpa_max", line, max);
        match self.metrics[..] {
            [
                HpaMetric::Resource(ResourceMetric {
                    resource: MetricResource::Cpu,
                    container: None,
                    amount: MetricValue::Utilization(percent),
                }),
            ] if (1..=CPU_TARGET_PERCENT_MAX).contains(&percent) => {
                table.set_text("hpa_target", line, format!("{percent}%"))
            }
            _ => table.set_table_list("hpa_metrics", line, self.metrics.iter().map(|metric| metric.to_table(line))),
        };
        for (key, rules) in std::mem::take(&mut self.behavior) {
            table.set_subtable(key, rules);
        }
    }

    /// Returns the usage of `resource` per pod, in millicores or MiB. The flag is true if the usage comes from the
    /// autoscaler's status. Returns `None` if no metric tracks the resource.
    ///
    /// If the status has no current value, the usage is assumed to equal the lowest target among the metrics. At that
    /// usage, the autoscaler neither adds nor removes replicas.
    fn usage_per_pod(&mut self, workload: &Workload, resource: MetricResource) -> Option<(u64, bool)> {
        let main = workload.pod.containers.main_name();
        let usage_of = |metric: &ResourceMetric| {
            let covers_main = metric.container.as_ref().is_none_or(|name| name == main);
            (metric.resource == resource && covers_main).then(|| whole_pod_usage(workload, metric))
        };
        let tracked = self.metrics.iter().filter_map(|metric| match metric {
            HpaMetric::Resource(metric) if metric.resource == resource => Some(usage_of(metric)),
            _ => None,
        });
        let targets: Vec<Option<u64>> = tracked.collect();
        if targets.is_empty() {
            return None;
        }
        // If all metrics are for sidecar containers, their targets say nothing about the whole pod. Assume that the pod
        // uses exactly its request.
        let lowest_target =
            targets.into_iter().flatten().min().unwrap_or_else(|| requested_amount(workload, resource, None));
        if let Some(observed) = self.current_metrics.iter().filter_map(usage_of).max() {
            return Some((observed, true));
        }
        let name = if resource == MetricResource::Cpu { "CPU" } else { "memory" };
        self.diagnostics.note_assumption(
            self.line,
            format!("the {name} usage of the pods is unknown, so it is assumed to be at the target"),
        );
        Some((lowest_target, false))
    }
}

/// Returns an assumed usage of a pod in millicores, reduced to what its main container may use. All load runs there.
fn within_cpu_limit(usage: u64, workload: &Workload) -> u64 {
    let Some(main) = workload.pod.containers.main() else { return usage };
    let Some(limit) = main.resources.limits.get("cpu").filter(|it| **it > 0) else { return usage };
    let limit = to_scenario_units("cpu", *limit);
    let unthrottled = limit.saturating_mul(UNTHROTTLED_PERCENT) / 100;
    let [own, total] = [Some(main.name.as_str()), None].map(|it| requested_amount(workload, MetricResource::Cpu, it));
    match usage.saturating_mul(own).checked_div(total).unwrap_or(usage) {
        _ if usage <= unthrottled => usage,
        share if share < limit => share,
        _ => unthrottled,
    }
}

/// Converts a metric's value to the usage of the whole pod. If the metric covers only one container, the other
/// containers are assumed to use no CPU and exactly their memory request.
fn whole_pod_usage(workload: &Workload, metric: &ResourceMetric) -> u64 {
    let covered = requested_amount(workload, metric.resource, metric.container.as_deref());
    let used = match metric.amount {
        MetricValue::Utilization(percent) => covered.saturating_mul(percent) / 100,
        MetricValue::AverageValue(value) => value,
    };
    match metric.resource {
        MetricResource::Memory => {
            used.saturating_add(requested_amount(workload, metric.resource, None).saturating_sub(covered))
        }
        _ => used,
    }
}

/// Returns the request of `container`, in millicores or MiB. Without a `container`, returns the total of all regular
/// containers and native sidecars.
fn requested_amount(workload: &Workload, resource: MetricResource, container: Option<&str>) -> u64 {
    let covered =
        workload.pod.containers.long_running().filter(|running| container.is_none_or(|name| running.name == name));
    let amounts = covered.filter_map(|running| running.resources.requests.get(resource.name()));
    let units = to_scenario_units(resource.name(), amounts.fold(0_u128, |sum, amount| sum.saturating_add(*amount)));
    if resource == MetricResource::Cpu { units } else { units.div_ceil(1 << 20) }
}
