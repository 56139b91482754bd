//! Finds in a dump the workloads that fill their nodes' memory, and those whose pods a kubelet has evicted.

use super::container_history::{RECENT_FAILURE_S, time_at};
use super::field_cursor::FieldCursor;
use super::registry::{WorkloadKey, WorkloadKind, WorkloadRegistry};
use super::resources::to_scenario_units;
use crate::tables::table_builder::Table;
use crate::text::quantity::show_memory;
use sim_kernel::SortedMap;

/// The share of a node's memory by which a workload must exceed its requests to be blamed for it. It is an assumption.
const BLAMED_EXCESS_MIN: f64 = 0.05;
/// A word of an eviction's message, with the resource that it stands for. Source: pkg/kubelet/eviction/helpers.go.
const EVICTION_WORDS: [(&str, &str); 5] = [
    ("inodes", "inodes"),
    ("ephemeral", "ephemeral-storage"),
    ("diskpressure", "ephemeral-storage"),
    ("memory", "memory"),
    ("pids", "pids"),
];

/// What a pod lacks that exceeds its own limit on ephemeral storage, or that of an `emptyDir`.
const OWN_LIMIT: &str = "ephemeral-storage-limit";

/// Returns the resource that the message of an evicted pod names.
pub(crate) fn evicted_for(message: &str) -> Option<&'static str> {
    let message = message.to_ascii_lowercase();
    if message.contains("exceeds the") && message.contains("limit") || message == OWN_LIMIT {
        return Some(OWN_LIMIT);
    }
    let named = EVICTION_WORDS.iter().filter_map(|(word, resource)| Some((message.find(word)?, *resource)));
    named.min().map(|(_, resource)| resource)
}

/// The time of an eviction, and the resource that was lacking.
type Eviction = (Option<i64>, Option<&'static str>);

#[derive(Debug, Default)]
pub(super) struct NodePressure {
    allocatable_bytes: SortedMap<String, u64>,
    /// The time and the bytes of each pod's latest reading, by namespace and name.
    readings: SortedMap<(String, String), (Option<i64>, u64)>,
    evictions: SortedMap<WorkloadKey, Vec<Eviction>>,
    /// The used and the allocatable bytes of the fullest node for which a workload is to blame.
    fullest_nodes: SortedMap<WorkloadKey, [u64; 2]>,
}

impl NodePressure {
    /// Records the memory of a Node or PodMetrics object.
    pub fn record_memory(&mut self, object: FieldCursor<'_>) {
        let bytes = |object: FieldCursor<'_>, path| Some(to_scenario_units("memory", object.quantity(path)?));
        let text = |path| object.text(path).unwrap_or_default().to_owned();
        match object.node.peek("kind").and_then(|kind| kind.text()) {
            Some("Node") => {
                let allocatable = bytes(object, "status.allocatable.memory").filter(|bytes| *bytes > 0);
                self.allocatable_bytes.extend(allocatable.map(|bytes| (text("metadata.name"), bytes)));
            }
            Some("PodMetrics") => {
                // A patch directory keeps only what is read here, and the reader of metrics needs these too.
                object.items("containers").for_each(|it| _ = (it.text("name"), it.quantity("usage.cpu")));
                let used =
                    object.items("containers").filter_map(|it| bytes(it, "usage.memory")).fold(0, u64::saturating_add);
                let latest = self.readings.entry((text("metadata.namespace"), text("metadata.name"))).or_default();
                *latest = (*latest).max((time_at(object, "timestamp"), used));
            }
            _ => {}
        }
    }

    pub fn record_eviction(&mut self, workload: WorkloadKey, pod: FieldCursor<'_>) {
        let changes = pod.items("status.conditions").filter_map(|it| time_at(it, "lastTransitionTime"));
        let time = changes.max().or(time_at(pod, "status.startTime"));
        self.evictions.entry(workload).or_default().push((time, pod.text("status.message").and_then(evicted_for)));
    }

    /// Adds up the usage of each node, and blames the workload that exceeds its requests there the most.
    pub fn find_fullest_nodes(&mut self, registry: &WorkloadRegistry) {
        let mut nodes: SortedMap<&String, (u64, SortedMap<&WorkloadKey, u64>)> = SortedMap::new();
        for (key, workload) in registry.workloads.iter().filter(|_| !self.readings.is_empty()) {
            let request = workload.pod.containers.total_requests().memory_bytes;
            for pod in &workload.pod.observed_pods {
                let reading = self.readings.get(&(key.namespace.clone(), pod.name.clone()));
                let Some((node, (_, used))) = pod.node.as_ref().zip(reading) else { continue };
                let (total, excesses) = nodes.entry(node).or_default();
                let excess = excesses.entry(key).or_default();
                (*total, *excess) = (total.saturating_add(*used), excess.saturating_add(used.saturating_sub(request)));
            }
        }
        let share = |[used, allocatable]: [u64; 2]| used as f64 / allocatable as f64;
        for (node, (used, excesses)) in nodes {
            let greediest =
                excesses.into_iter().filter(|(key, _)| key.kind != WorkloadKind::Job).max_by_key(|(_, excess)| *excess);
            let Some(((key, excess), &allocatable)) = greediest.zip(self.allocatable_bytes.get(node)) else { continue };
            let fullest = self.fullest_nodes.get(key).map_or(0.0, |node| share(*node));
            if share([excess, allocatable]) >= BLAMED_EXCESS_MIN && share([used, allocatable]) > fullest {
                self.fullest_nodes.insert(key.clone(), [used, allocatable]);
            }
        }
    }

    /// Writes the keys of a workload to the history of its main container. `now` is the time of the dump.
    pub fn write(&self, workload: &WorkloadKey, now: Option<i64>, table: &mut Table) {
        let line = table.line();
        if let Some([used, allocatable]) = self.fullest_nodes.get(workload) {
            table.set_text("node_memory_used", line, show_memory(used >> 20));
            table.set_text("node_memory", line, show_memory(allocatable >> 20));
        }
        let is_recent = |time: Option<i64>| time.zip(now).is_none_or(|(time, now)| now - time <= RECENT_FAILURE_S);
        let recent = self.evictions.get(workload).into_iter().flatten().filter(|(time, _)| is_recent(*time));
        if let Some((_, resource)) = recent.clone().max() {
            table.set_integer("evicted", line, (recent.count() as u64).min(super::container_history::COUNT_MAX));
            resource.iter().for_each(|resource| _ = table.set_text("evicted_for", line, *resource));
        }
    }
}
