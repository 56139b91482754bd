//! Where HorizontalPodAutoscalers get their metrics, and which of those the model does not know.

use super::Spec;
use crate::objects::{Metric, MetricResource};

/// What is not known about the metric of an HPA whose workload gets stated traffic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetricGap {
    /// The workload, as `namespace/name`.
    pub workload: String,
    /// The name of the metric.
    pub metric: String,
    /// Its position in `hpa_metrics`.
    pub position: usize,
    /// What it is guessed to follow; `None` if the HPA does not scale on it in a run.
    pub guess: Option<&'static str>,
}

impl Spec<'_> {
    /// Returns the workload of metrics-server. Without one, the resource metrics never fail.
    pub fn metrics_server(self) -> Option<usize> {
        (0..self.plan().deployments.len()).find(|index| {
            let workload = self.workload(*index);
            workload.name() == "metrics-server" || workload.software().name == "Metrics Server"
        })
    }

    /// Returns the metrics that are guessed or not simulated, although requests could move them.
    pub fn metric_gaps(self) -> Vec<MetricGap> {
        let (plan, mut gaps) = (self.plan(), Vec::new());
        for hpa in &self.objects().pod_autoscalers {
            if !plan.traffic.servers.iter().any(|server| plan.workload_full_name(server.deployment) == hpa.workload) {
                continue;
            }
            let containers = self.objects().workloads.get(&hpa.workload).map_or(&[][..], |it| &it.template.containers);
            for (position, metric) in hpa.metrics.iter().enumerate() {
                let (metric, guess) = match metric {
                    Metric::Other(name) => (name.clone(), None),
                    Metric::Load(load) if load.is_guessed => (load.name.clone(), Some(load.signal.name())),
                    Metric::Resource { resource: MetricResource::Cpu, container: Some(name), .. }
                        if containers.iter().any(|it| it.name == *name && !it.is_main) =>
                    {
                        (format!("cpu of {name}"), None)
                    }
                    _ => continue,
                };
                gaps.push(MetricGap { workload: hpa.workload.clone(), metric, position, guess });
            }
        }
        gaps
    }
}

impl MetricGap {
    /// Returns what is not known, and the setting that states it.
    pub fn describe(&self) -> String {
        let MetricGap { workload, metric, position, guess } = self;
        let doubt =
            guess.map_or_else(|| "is not simulated".to_owned(), |signal| format!("is guessed to follow {signal}"));
        format!(
            "the metric {metric} of the HPA of {workload} {doubt}. State follows and average_value in \
             deployments.NAME.hpa_metrics.{position}; see `ekssim explain follows`"
        )
    }
}
