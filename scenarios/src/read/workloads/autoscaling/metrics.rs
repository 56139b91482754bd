//! The metrics of a HorizontalPodAutoscaler, in its spec and in its status.

use crate::read::workloads::field_cursor::FieldCursor;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::quantity::{parse_milli_units, show_cpu, show_memory};
use sim_eks::objects::MetricResource;

/// The target CPU utilization of an autoscaler without metrics, in percent. Source: upstream's
/// `SetDefaults_HorizontalPodAutoscaler`.
const DEFAULT_CPU_TARGET_PERCENT: u64 = 80;

/// A metric with its target or its current value.
#[derive(Clone, Debug)]
pub(super) enum HpaMetric {
    Resource(ResourceMetric),
    Custom(CustomMetric),
    /// A metric with this name that has no values in the real cluster.
    Failed(String),
}

/// A metric of type `Pods`, `Object` or `External`.
#[derive(Clone, Debug)]
pub(super) struct CustomMetric {
    kind: &'static str,
    name: String,
    /// Further keys of its entry in `hpa_metrics`.
    keys: Vec<(&'static str, String)>,
}

impl CustomMetric {
    pub fn new(kind: &'static str, name: &str) -> CustomMetric {
        CustomMetric { kind, name: name.to_owned(), keys: Vec::new() }
    }

    pub fn with(mut self, key: &'static str, value: String) -> CustomMetric {
        self.keys.push((key, value));
        self
    }

    /// Adds a target. One that is no quantity above 0 is left out, so that the metric is not simulated.
    pub fn with_target(self, key: &'static str, target: Option<FieldCursor<'_>>) -> CustomMetric {
        match target.and_then(|it| parse_milli_units(it.node.text()?)) {
            Some((milli @ 1.., _)) if milli % 1000 == 0 => self.with(key, (milli / 1000).to_string()),
            Some((milli @ 1.., _)) => self.with(key, format!("{milli}m")),
            _ => self,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct ResourceMetric {
    pub resource: MetricResource,
    pub container: Option<String>,
    pub amount: MetricValue,
}

/// A current or target usage per pod.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum MetricValue {
    /// A percentage of the request.
    Utilization(u64),
    /// An absolute usage, in millicores or MiB.
    AverageValue(u64),
}

impl MetricValue {
    /// Converts a Kubernetes quantity, given in milli-units, to millicores for CPU or to MiB for memory.
    pub fn from_quantity(resource: MetricResource, thousandths: u128) -> MetricValue {
        let value = if resource == MetricResource::Cpu { thousandths } else { thousandths.div_ceil(1000 << 20) };
        MetricValue::AverageValue(u64::try_from(value).unwrap_or(u64::MAX))
    }
}

impl HpaMetric {
    fn cpu_utilization(percent: u64) -> HpaMetric {
        HpaMetric::Resource(ResourceMetric {
            resource: MetricResource::Cpu,
            container: None,
            amount: MetricValue::Utilization(percent),
        })
    }

    /// Converts the metric to an entry of the scenario list `hpa_metrics`.
    pub fn to_table(&self, line: Line) -> Table {
        let mut table = Table::new(line);
        let ResourceMetric { resource, container, amount } = match self {
            HpaMetric::Resource(metric) => metric,
            HpaMetric::Custom(CustomMetric { kind, name, keys }) => {
                table.set_text("name", line, name).set_text("type", line, *kind);
                for (key, value) in keys {
                    table.set_text(key, line, value);
                }
                return table;
            }
            HpaMetric::Failed(name) => {
                table
                    .set_text("name", line, name)
                    .set_text("type", line, "External")
                    .set_text("follows", line, "nothing");
                return table;
            }
        };
        table.set_text("name", line, resource.name());
        if let Some(container) = container {
            table.set_text("container", line, container);
        }
        match *amount {
            MetricValue::Utilization(percent) => table.set_text("utilization", line, format!("{percent}%")),
            MetricValue::AverageValue(value) if *resource == MetricResource::Cpu => {
                table.set_text("average_value", line, show_cpu(value))
            }
            MetricValue::AverageValue(value) => table.set_text("average_value", line, show_memory(value)),
        };
        table
    }
}

/// Parses the name of a metric resource: `cpu` or `memory`.
pub(super) fn parse_metric_resource(name: &str) -> Option<MetricResource> {
    [MetricResource::Cpu, MetricResource::Memory].into_iter().find(|resource| resource.name() == name)
}

/// Reads the metrics of the spec, with their targets.
pub(super) fn read_target_metrics(object: FieldCursor<'_>) -> Vec<HpaMetric> {
    let v1_metric = object.count("spec.targetCPUUtilizationPercentage").map(HpaMetric::cpu_utilization);
    let mut metrics: Vec<HpaMetric> =
        v1_metric.into_iter().chain(object.items("spec.metrics").filter_map(read_target_metric)).collect();
    // An `autoscaling/v1` HPA stores all metrics except CPU utilization in an annotation.
    if object.at("metadata.annotations").and_then(|all| all.get("autoscaling.alpha.kubernetes.io/metrics")).is_some() {
        metrics.push(HpaMetric::Custom(CustomMetric::new("External", "autoscaling.alpha.kubernetes.io/metrics")));
    }
    if metrics.is_empty() {
        metrics.push(HpaMetric::cpu_utilization(DEFAULT_CPU_TARGET_PERCENT));
    }
    metrics
}

fn read_target_metric(metric: FieldCursor<'_>) -> Option<HpaMetric> {
    let kind = metric.one_of("type", &["Resource", "ContainerResource", "Pods", "Object", "External"]);
    if let Some(kind) = kind.filter(|kind| !kind.ends_with("Resource")) {
        let source = metric.get(&kind.to_lowercase());
        let name = source.and_then(|source| source.text("metric.name").or_else(|| source.text("metricName")));
        // One warning covers the whole metric, so do not also report its fields as unsupported.
        metric.mark_all_read();
        let custom = CustomMetric::new(kind, name.filter(|name| !name.trim().is_empty()).unwrap_or(kind));
        let field = |paths: [&str; 2]| paths.into_iter().find_map(|path| source?.at(path));
        return Some(HpaMetric::Custom(match field(["target.averageValue", "targetAverageValue"]) {
            None if kind != "Pods" => custom.with_target("value", field(["target.value", "targetValue"])),
            average => custom.with_target("average_value", average),
        }));
    }
    let source = metric.get("resource").or_else(|| metric.get("containerResource"));
    let name = source.and_then(|source| source.text("name")).filter(|name| !name.trim().is_empty());
    if let Some(name) = name.filter(|name| parse_metric_resource(name).is_none()) {
        metric.mark_all_read();
        return Some(HpaMetric::Custom(CustomMetric::new("External", name)));
    }
    let read = read_resource_metric(metric, "target")
        .filter(|read| !matches!(read.amount, MetricValue::Utilization(0) | MetricValue::AverageValue(0)));
    if read.is_none() {
        metric.reject("a resource with an averageUtilization or averageValue above 0");
    }
    read.map(HpaMetric::Resource)
}

/// Reads the current resource metrics from the status.
pub(super) fn read_current_metrics(object: FieldCursor<'_>) -> Vec<ResourceMetric> {
    let listed = object.items("status.currentMetrics").filter_map(|metric| read_resource_metric(metric, "current"));
    let v1_metric = object.count("status.currentCPUUtilizationPercentage").map(|percent| ResourceMetric {
        resource: MetricResource::Cpu,
        container: None,
        amount: MetricValue::Utilization(percent),
    });
    listed.chain(v1_metric).collect()
}

/// Reads a resource metric. `value_field` is `target` for a metric in the spec, and `current` for a metric in the
/// status. Also accepts the flat fields of `autoscaling/v2beta1`, such as `targetAverageUtilization`.
fn read_resource_metric(metric: FieldCursor<'_>, value_field: &str) -> Option<ResourceMetric> {
    let source = metric.get("resource").or_else(|| metric.get("containerResource"))?;
    let resource = parse_metric_resource(source.text("name")?)?;
    let values = source.get(value_field);
    let field = |name: &str| {
        let nested = values.and_then(|values| values.get(&format!("average{name}")));
        nested.or_else(|| source.get(&format!("{value_field}Average{name}")))
    };
    // The `type` field is validated, but does not affect the result. As in upstream's
    // `computeStatusForResourceMetricGeneric`, `averageValue` is used if it is set, and `averageUtilization` otherwise.
    values.and_then(|values| values.one_of("type", &["Utilization", "AverageValue", "Value"]));
    let value =
        field("Value").and_then(|value| value.quantity("")).map(|value| MetricValue::from_quantity(resource, value));
    let percent = field("Utilization").and_then(|percent| percent.count("")).map(MetricValue::Utilization);
    Some(ResourceMetric {
        resource,
        container: source.text("container").map(str::to_owned),
        amount: value.or(percent)?,
    })
}
