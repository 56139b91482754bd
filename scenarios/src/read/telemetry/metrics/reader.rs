//! Collects the metrics of all input files into one [`Metrics`].

use super::readings::{self, DeclaredWorkloads, Reading};
use super::snapshot::PrometheusSnapshot;
use super::{Metrics, NamespacedName, Source, Usage, requests, usage};
use crate::text::yaml::Node;
use sim_kernel::{SortedMap, SortedSet};

/// The workload kinds whose pods are named after the workload.
const WORKLOAD_KINDS: [&str; 7] =
    ["Deployment", "Rollout", "StatefulSet", "DaemonSet", "CronJob", "Job", "ReplicationController"];

/// The metrics read so far.
#[derive(Debug, Default)]
pub(crate) struct Reader {
    first_file: Option<u32>,
    snapshots: Vec<PrometheusSnapshot>,
    readings: Vec<Reading>,
    /// The index of the file that the last entry of `readings` came from. Further `PodMetrics` objects from that file
    /// are added to the same entry. `None` if that entry came from `kubectl top`.
    current_reading_file: Option<u32>,
    declared_workloads: DeclaredWorkloads,
}

impl Reader {
    /// Imports a `PrometheusSnapshot` or `PodMetrics` object, and records any validation errors on its YAML nodes.
    /// Returns the object's name in the import summary, such as `pod metric`.
    ///
    /// Returns `None` for any other kind. If the object is a workload, its name is recorded in order to match pods to
    /// it later.
    pub fn import_object(&mut self, file: u32, object: &Node) -> Option<&'static str> {
        let noun = match object.peek("kind").and_then(Node::text).unwrap_or_default() {
            "PrometheusSnapshot" => {
                self.snapshots.extend(PrometheusSnapshot::read(object));
                "Prometheus snapshot"
            }
            "PodMetrics" => {
                self.add_pod_metrics(file, object);
                "pod metric"
            }
            kind => {
                self.record_workload(kind, object);
                return None;
            }
        };
        self.first_file.get_or_insert(file);
        Some(noun)
    }

    /// Imports the pod usage that was parsed from `kubectl top` output.
    pub fn add_top_readings(&mut self, file: u32, readings: Vec<Reading>) {
        self.first_file.get_or_insert(file);
        self.readings.extend(readings);
        self.current_reading_file = None;
    }

    fn add_pod_metrics(&mut self, file: u32, object: &Node) {
        let Some((pod, containers)) = readings::read_pod_metrics(object) else { return };
        match self.readings.last_mut() {
            Some(last) if self.current_reading_file == Some(file) && !last.pods.contains_key(&pod) => {
                last.pods.insert(pod, containers);
            }
            _ => self.readings.push(Reading { source: Source::MetricsApi, pods: SortedMap::from([(pod, containers)]) }),
        }
        self.current_reading_file = Some(file);
    }

    fn record_workload(&mut self, kind: &str, object: &Node) {
        let Some(metadata) = object.peek("metadata").filter(|_| WORKLOAD_KINDS.contains(&kind)) else { return };
        let text = |key| metadata.peek(key).and_then(Node::text).map(str::to_owned);
        // Skip a Job that has an owner, because its pods are attributed to the CronJob.
        let is_owned = kind == "Job" && metadata.peek("ownerReferences").is_some();
        if let Some(name) = text("name").filter(|_| !is_owned) {
            self.declared_workloads.entry(name).or_default().insert(text("namespace"), kind.to_owned());
        }
    }

    /// Returns the index of the first metrics file and the combined metrics of all files. Returns `None` if no file had
    /// metrics.
    pub fn finish(self) -> Option<(u32, Metrics)> {
        let file = self.first_file?;
        let mut metrics = Metrics::default();
        let latest = self.snapshots.iter().max_by_key(|snapshot| snapshot.window.end);
        if let Some(snapshot) = latest {
            metrics.window = Some(snapshot.window);
            metrics.warnings.clone_from(&snapshot.warnings);
            metrics.workloads = usage::workloads(snapshot);
            metrics.api_server_load = usage::api_load(snapshot);
            metrics.dns_per_s = usage::dns_load(snapshot);
            requests::add_request_metrics(snapshot, &mut metrics);
        }
        if self.snapshots.len() > 1 {
            let count = self.snapshots.len();
            metrics.warnings.push(format!("the input has {count} Prometheus snapshots, and only the latest is used"));
        }
        add_readings(&mut metrics, readings::usage_by_workload(&self.readings, &self.declared_workloads));
        Some((file, metrics))
    }
}

/// Adds the usage from `kubectl top` or the Metrics API to the workloads that have no CPU usage from Prometheus.
fn add_readings(metrics: &mut Metrics, readings: SortedMap<NamespacedName, Usage>) {
    let measured = metrics.workloads.iter().filter(|(_, usage)| usage.cpu_cores.is_some()).map(|(name, _)| name);
    let with_namespace = measured.chain(readings.keys()).filter(|name| name.namespace.is_some());
    let with_namespace: SortedSet<String> = with_namespace.map(|name| name.name.clone()).collect();
    for (name, mut usage) in readings {
        let known = metrics.workloads.get(&name);
        let is_repeated = name.namespace.is_none() && with_namespace.contains(&name.name);
        if !is_repeated && known.is_none_or(|known| known.cpu_cores.is_none()) {
            usage.startup_seconds = known.map(|known| known.startup_seconds.clone()).unwrap_or_default();
            metrics.workloads.insert(name, usage);
        }
    }
}
