//! Point-in-time readings from `kubectl top pods` or the Metrics API, grouped by workload.

use super::snapshot::{list_items, non_empty_text_field, required_field};
use super::{NamespacedName, Series, Source, Usage};
use crate::text::quantity;
use crate::text::yaml::Node;
use sim_kernel::SortedMap;

/// The characters of generated names (`alphanums` in k8s.io/apimachinery/pkg/util/rand).
const RANDOM_NAME_CHARACTERS: &str = "bcdfghjklmnpqrstvwxz2456789";
/// Kubernetes generates a pod name from a prefix of at most this length and 5 random characters.
const NAME_PREFIX_LENGTH_MAX: usize = 58;
const RANDOM_SUFFIX_LENGTH: usize = 5;

/// The resource use of some pods at one moment.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Reading {
    pub(super) source: Source,
    /// The usage of each pod, by container name. If the source reports only pod totals, each pod has one entry with an
    /// empty name.
    pub(super) pods: SortedMap<NamespacedName, SortedMap<String, ContainerUsage>>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct ContainerUsage {
    pub cores: f64,
    pub bytes: f64,
}

/// The kind of each workload in the input files. The outer key is the workload's name, and the inner key is its
/// namespace.
pub(super) type DeclaredWorkloads = SortedMap<String, SortedMap<Option<String>, String>>;

/// Parses a Kubernetes quantity, without rounding nanocores up to millicores.
pub(super) fn parse_exact_quantity(text: &str) -> Option<f64> {
    let (number, divisor) = match (text.strip_suffix('n'), text.strip_suffix('u')) {
        (Some(number), _) => (number, 1e12),
        (_, Some(number)) => (number, 1e9),
        _ => (text, 1e3),
    };
    quantity::parse_milli_units(text)?;
    quantity::parse_milli_units(number).map(|(thousandths, _)| thousandths as f64 / divisor)
}

/// Reads the pod and containers of a `PodMetrics` object. Returns `None` if it is invalid.
pub(super) fn read_pod_metrics(object: &Node) -> Option<(NamespacedName, SortedMap<String, ContainerUsage>)> {
    let metadata = required_field(object, "metadata")?;
    let name = required_field(metadata, "name")?.checked_text()?.to_owned();
    let container = |container: &Node| {
        let usage = required_field(container, "usage")?;
        let resource = |key| {
            let value = required_field(usage, key)?;
            value.checked_quantity().and_then(|_| parse_exact_quantity(value.text()?))
        };
        let (cores, bytes) = (resource("cpu"), resource("memory"));
        Some((
            required_field(container, "name")?.checked_text()?.to_owned(),
            ContainerUsage { cores: cores?, bytes: bytes? },
        ))
    };
    let containers = list_items(object, "containers").filter_map(container).collect();
    Some((
        NamespacedName { namespace: non_empty_text_field(metadata, "namespace").map(str::to_owned), name },
        containers,
    ))
}

/// Computes each workload's mean and peak usage over all point-in-time readings.
pub(super) fn usage_by_workload(
    readings: &[Reading],
    declared: &DeclaredWorkloads,
) -> SortedMap<NamespacedName, Usage> {
    let mut samples: SortedMap<NamespacedName, (Usage, Vec<WorkloadSample>)> = SortedMap::new();
    for reading in readings {
        let mut now: SortedMap<NamespacedName, WorkloadSample> = SortedMap::new();
        for (pod, containers) in reading.pods.iter().filter(|(_, containers)| !containers.is_empty()) {
            let (name, kind) = owning_workload(pod, declared);
            let (usage, _) = samples.entry(name.clone()).or_insert_with(|| (Usage::new(reading.source), Vec::new()));
            usage.kind = kind.map(str::to_owned);
            for (container, used) in containers.iter().filter(|(container, _)| !container.is_empty()) {
                let highest = usage.container_memory_bytes.entry(container.clone()).or_default();
                *highest = highest.max(used.bytes);
            }
            now.entry(name).or_default().add_pod(containers);
        }
        for (name, sample) in now {
            samples.entry(name).and_modify(|(_, samples)| samples.push(sample));
        }
    }
    samples.into_iter().map(|(name, (usage, samples))| (name, summarize(usage, &samples))).collect()
}

/// The total usage of one workload's pods at one moment.
#[derive(Default)]
struct WorkloadSample {
    pods: f64,
    cores: f64,
    largest_pod_bytes: f64,
    container_cores: SortedMap<String, f64>,
}

impl WorkloadSample {
    fn add_pod(&mut self, containers: &SortedMap<String, ContainerUsage>) {
        self.pods += 1.0;
        self.largest_pod_bytes = self.largest_pod_bytes.max(containers.values().map(|it| it.bytes).sum());
        for (name, ContainerUsage { cores, .. }) in containers {
            self.cores += cores;
            if !name.is_empty() {
                *self.container_cores.entry(name.clone()).or_default() += cores;
            }
        }
    }
}

fn summarize(mut usage: Usage, samples: &[WorkloadSample]) -> Usage {
    let series = |value: fn(&WorkloadSample) -> f64| {
        let mean = samples.iter().map(value).sum::<f64>() / samples.len() as f64;
        Some(Series { mean, peak: samples.iter().map(value).fold(mean, f64::max), ..Series::default() })
    };
    usage.pods = series(|sample| sample.pods);
    usage.cpu_cores = series(|sample| sample.cores);
    usage.pod_memory_bytes = series(|sample| sample.largest_pod_bytes);
    let detailed = samples.iter().filter(|sample| !sample.container_cores.is_empty()).count();
    for (name, cores) in samples.iter().flat_map(|sample| &sample.container_cores) {
        *usage.container_cpu_cores.entry(name.clone()).or_default() += cores / detailed as f64;
    }
    usage
}

/// Returns the name and kind of the workload that owns a pod. Prefers a workload from the input files that would
/// generate this pod name. Otherwise the name is guessed from the pod name, and the kind is `None`.
fn owning_workload<'d>(pod: &NamespacedName, declared: &'d DeclaredWorkloads) -> (NamespacedName, Option<&'d str>) {
    let kind_of = |name: &str| {
        let mut kinds = declared.get(name)?.iter();
        let is_namespace_unknown = |namespace: &Option<String>| namespace.is_none() || pod.namespace.is_none();
        let same_namespace = kinds.clone().find(|(namespace, _)| **namespace == pod.namespace);
        same_namespace
            .or_else(|| kinds.find(|(namespace, _)| is_namespace_unknown(namespace)))
            .map(|(_, kind)| kind.as_str())
    };
    let declared_owner =
        |(name, kinds): (&str, &[&str])| Some((name.to_owned(), kind_of(name).filter(|kind| kinds.contains(kind))?));
    let found = possible_owners(&pod.name).into_iter().find_map(declared_owner).or_else(|| {
        // Kubernetes truncates a long name prefix, which also removes the hyphen before the random suffix.
        let prefix = pod
            .name
            .get(..NAME_PREFIX_LENGTH_MAX)
            .filter(|_| pod.name.len() == NAME_PREFIX_LENGTH_MAX + RANDOM_SUFFIX_LENGTH)?;
        let longer = declared.range(prefix.to_owned()..).next().map(|(name, _)| name.as_str());
        let names = [longer.filter(|name| name.starts_with(prefix)), prefix.rsplit_once('-').map(|(name, _)| name)];
        names.into_iter().flatten().find_map(|name| Some((name.to_owned(), kind_of(name)?)))
    });
    let (name, kind) = found.unzip();
    (
        NamespacedName {
            namespace: pod.namespace.clone(),
            name: name.unwrap_or_else(|| guessed_owner(&pod.name).to_owned()),
        },
        kind,
    )
}

/// Returns the workload names that a pod name could have been generated from. Each name comes with the workload kinds
/// that name their pods in this way.
fn possible_owners(pod: &str) -> Vec<(&str, &'static [&'static str])> {
    let mut owners: Vec<(&str, &'static [&'static str])> = Vec::new();
    let Some((front, last)) = pod.rsplit_once('-') else { return owners };
    if last.parse::<u32>().is_ok() {
        owners.push((front, &["StatefulSet"]));
    }
    if last.len() == RANDOM_SUFFIX_LENGTH {
        owners.push((front, &["DaemonSet", "Job", "ReplicationController"]));
        // These kinds put a hash, a timestamp or an index before the random suffix. A word in that position is part of
        // the workload's name: `web-agent-x7k2p` is not a pod of `web`.
        let is_word =
            |text: &str| text.contains(['a', 'e', 'i', 'o', 'u']) && !text.contains(|it: char| it.is_ascii_digit());
        if let Some((name, _)) = front.rsplit_once('-').filter(|(_, middle)| !is_word(middle)) {
            owners.push((name, &["Deployment", "Rollout", "CronJob", "Job"]));
        }
    }
    owners
}

/// Guesses the workload name from a pod name. For example, `web-5f6585d649-fnmft`, `web-fnmft` and `web-0` all give
/// `web`. The Prometheus queries of `ekssim snapshot` use the same patterns.
fn guessed_owner(pod: &str) -> &str {
    let is_generated = |text: &str| text.chars().all(|letter| RANDOM_NAME_CHARACTERS.contains(letter));
    let is_hash = |text: &str| match text.len() {
        6..=10 if text.chars().all(|letter| letter.is_ascii_hexdigit()) => true,
        8..=10 => is_generated(text),
        _ => false,
    };
    let Some((front, last)) = pod.rsplit_once('-') else { return pod };
    match front.rsplit_once('-') {
        Some((name, hash)) if last.len() == RANDOM_SUFFIX_LENGTH && is_hash(hash) => name,
        _ if last.len() == RANDOM_SUFFIX_LENGTH && is_generated(last) => front,
        _ if (1..RANDOM_SUFFIX_LENGTH).contains(&last.len()) && last.bytes().all(|it| it.is_ascii_digit()) => front,
        _ => pod,
    }
}
