//! Converts each KEDA ScaledObject to the HorizontalPodAutoscaler that KEDA would create for it.
//!
//! Source: kedacore/keda-docs, reference/scaledobject-spec.md, scalers/cpu.md and scalers/memory.md.

use super::metrics::{HpaMetric, MetricValue, ResourceMetric, parse_metric_resource};
use super::{ImportedAutoscaler, REPLICAS_MAX, behavior, read_integer_in_range};
use crate::read::workloads::buffered_diagnostics::BufferedDiagnostics;
use crate::read::workloads::field_cursor::FieldCursor;

/// The default of `maxReplicaCount`. The default of `minReplicaCount` is 0.
const DEFAULT_MAX_REPLICAS: u64 = 100;

pub(super) fn read(namespace: &str, object: FieldCursor<'_>, remarks: BufferedDiagnostics) -> ImportedAutoscaler {
    let annotation = |key: &str| object.at("metadata.annotations")?.get(key);
    let paused_at = annotation("autoscaling.keda.sh/paused-replicas")
        .and_then(|count| read_integer_in_range(count, "", 0, REPLICAS_MAX));
    let is_paused = annotation("autoscaling.keda.sh/paused").is_some_and(|flag| flag.node.text() == Some("true"));
    let mut metrics: Vec<HpaMetric> = object.items("spec.triggers").filter_map(read_trigger).collect();
    if metrics.is_empty() {
        metrics.push(HpaMetric::Unsimulated("External", "no trigger".to_owned()));
    }
    ImportedAutoscaler {
        min_replicas: read_integer_in_range(object, "spec.minReplicaCount", 0, REPLICAS_MAX).unwrap_or(0),
        max_replicas: Some(
            read_integer_in_range(object, "spec.maxReplicaCount", 1, REPLICAS_MAX).unwrap_or(DEFAULT_MAX_REPLICAS),
        ),
        metrics,
        behavior: behavior::behavior_tables(object.at("spec.advanced.horizontalPodAutoscalerConfig.behavior")),
        is_scaled_object: true,
        paused_replicas: (is_paused || paused_at.is_some()).then_some(paused_at),
        ..ImportedAutoscaler::read_common_fields(namespace, object, remarks)
    }
}

fn read_trigger(trigger: FieldCursor<'_>) -> Option<HpaMetric> {
    let kind = trigger.text("type").filter(|kind| !kind.trim().is_empty())?;
    trigger.mark_all_read();
    let Some(resource) = parse_metric_resource(kind) else {
        return Some(HpaMetric::Unsimulated("External", kind.to_owned()));
    };
    let types = ["Utilization", "AverageValue"];
    let amount = match trigger.one_of("metricType", &types).or_else(|| trigger.one_of("metadata.type", &types)) {
        Some("Utilization") => trigger.count("metadata.value").map(MetricValue::Utilization),
        Some(_) => trigger.quantity("metadata.value").map(|value| MetricValue::from_quantity(resource, value)),
        None => None,
    };
    let Some(amount) =
        amount.filter(|amount| !matches!(amount, MetricValue::Utilization(0) | MetricValue::AverageValue(0)))
    else {
        // A value that is already rejected has its own message.
        if ["metricType", "metadata.type", "metadata.value"]
            .iter()
            .all(|path| trigger.at(path).is_none_or(|it| it.node.problem().is_none()))
        {
            trigger.reject("a trigger with a metricType and a metadata.value above 0");
        }
        return None;
    };
    let container = trigger.text("metadata.containerName").filter(|name| !name.is_empty()).map(str::to_owned);
    Some(HpaMetric::Resource(ResourceMetric { resource, container, amount }))
}
