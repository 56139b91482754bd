//! Parses `/metrics` of the API server or CoreDNS in the Prometheus text format. A file may hold several scrapes, one after another.

use crate::text::problem::InputError;
use crate::text::source::describe_io_error;
use sim_kernel::SortedSet;
use std::collections::BTreeMap;
use std::io::{BufRead, Read};
use std::path::Path;

pub(super) const REQUESTS: &str = "apiserver_request_total";
pub(super) const REJECTIONS: &str = "apiserver_flowcontrol_rejected_requests_total";
pub(super) const STREAMED_LISTS: &str = "apiserver_watch_list_duration_seconds_count";
pub(super) const DNS_RESPONSES: &str = "coredns_dns_responses_total";
pub(super) const ETCD_LIVE_BYTES: &str = "etcd_mvcc_db_total_size_in_use_in_bytes";
pub(super) const START_TIME: &str = "process_start_time_seconds";
/// A histogram that weighs its values by their duration, so that its count is a clock in nanoseconds.
pub(super) const CLOCK: &str = "apiserver_flowcontrol_read_vs_write_current_requests_count";

/// The metrics that are read.
const METRICS: [&str; 31] = [
    "apiserver_cache_list_returned_objects_total",
    "apiserver_flowcontrol_dispatched_requests_total",
    "apiserver_flowcontrol_nominal_limit_seats",
    CLOCK,
    REJECTIONS,
    "apiserver_request_duration_seconds_bucket",
    "apiserver_request_duration_seconds_count",
    "apiserver_request_duration_seconds_sum",
    "apiserver_request_sli_duration_seconds_bucket",
    REQUESTS,
    "apiserver_resource_objects",
    "apiserver_resource_size_estimate_bytes",
    "apiserver_response_sizes_count",
    "apiserver_response_sizes_sum",
    "apiserver_storage_db_total_size_in_bytes",
    "apiserver_storage_list_returned_objects_total",
    "apiserver_storage_objects",
    "apiserver_storage_size_bytes",
    "apiserver_watch_cache_events_received_total",
    "apiserver_watch_events_sizes_count",
    "apiserver_watch_events_sizes_sum",
    "apiserver_watch_events_total",
    STREAMED_LISTS,
    DNS_RESPONSES,
    "etcd_db_total_size_in_bytes",
    ETCD_LIVE_BYTES,
    "go_sched_gomaxprocs_threads",
    "kubernetes_build_info",
    "process_cpu_seconds_total",
    "process_resident_memory_bytes",
    START_TIME,
];
/// The most lines that may precede the first metric of a scrape.
const LEADING_LINES_MAX: usize = 20;
const LINE_BYTES_MAX: u64 = 1 << 20;
const SAMPLES_MAX: usize = 2_000_000;

/// The labels of a series, as the scrape writes them between the braces.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Labels(String);

/// One response of one API server.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Scrape {
    series: BTreeMap<&'static str, BTreeMap<Labels, f64>>,
    /// The timestamp of its samples in seconds, if they have one.
    pub(super) timestamp: Option<f64>,
}

impl Labels {
    /// Returns the value of a label, or an empty text. The labels that are read never contain a comma or a quote.
    pub fn get(&self, name: &str) -> &str {
        let mut pairs = self.0.split(',');
        pairs
            .find_map(|pair| pair.trim().strip_prefix(name)?.strip_prefix("=\"")?.strip_suffix('"'))
            .unwrap_or_default()
    }

    /// Returns the plural name of the resource. Before Kubernetes 1.34, some metrics add its group or its etcd prefix,
    /// and those of watches have only its kind.
    pub fn resource(&self) -> String {
        let name = Some(self.get("resource")).filter(|it| !it.is_empty()).unwrap_or(self.get("resource_prefix"));
        match name.rsplit('/').next().and_then(|name| name.split('.').next()).unwrap_or_default() {
            "minions" => "nodes".to_owned(),
            "" => plural_of(&self.get("kind").to_ascii_lowercase()),
            name => name.to_owned(),
        }
    }
}

impl Scrape {
    pub(super) fn series(&self, metric: &str) -> impl Iterator<Item = (&Labels, f64)> + use<'_> {
        self.series.get(metric).into_iter().flatten().map(|(labels, value)| (labels, *value))
    }

    pub(super) fn value(&self, metric: &str, labels: &Labels) -> Option<f64> {
        self.series.get(metric)?.get(labels).copied()
    }

    pub(super) fn has(&self, metric: &str) -> bool {
        self.series.contains_key(metric)
    }

    pub(super) fn highest(&self, metric: &str) -> Option<f64> {
        self.series(metric).map(|(_, value)| value).reduce(f64::max)
    }
}

/// Returns the name that Kubernetes gives the resource of a kind in lower case.
fn plural_of(kind: &str) -> String {
    match kind.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
        _ if ["", "endpoints"].contains(&kind) => kind.to_owned(),
        Some(stem) => format!("{stem}ies"),
        None => format!("{kind}{}", if kind.ends_with(['s', 'x']) || kind.ends_with("ch") { "es" } else { "s" }),
    }
}

/// Returns whether a file starts like the metrics of an API server or of CoreDNS. A few other lines may come first,
/// such as a comment, a date or a warning of kubectl.
pub(crate) fn is_api_server_scrape(start: &str) -> bool {
    let is_metric = |line: &&str| {
        let name = line.trim_start_matches("# HELP ").trim_start_matches("# TYPE ");
        let is_sample = name.len() < line.len() || line.contains("\"} ");
        is_sample && ["aggregator_", "apiextensions_", "apiserver_", "coredns_"].iter().any(|it| name.starts_with(it))
    };
    let is_document = |line: &str| line.starts_with("```") || line.starts_with("apiVersion:") || line.starts_with('{');
    let lines = start.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.take(LEADING_LINES_MAX + 1).take_while(|line| !is_document(line)).any(|line| is_metric(&line))
}

fn metric_name(line: &str) -> &str {
    line.split(['{', ' ', '\t']).next().unwrap_or_default()
}

/// Returns the metric of a line that is read. Of a histogram, only the buckets of 1 s and of all requests are.
fn read_metric(line: &str) -> Option<&'static str> {
    let metric = METRICS[METRICS.binary_search(&metric_name(line)).ok()?];
    let is_needed =
        !metric.ends_with("_bucket") || ["le=\"1\"", "le=\"1.0\"", "le=\"+Inf\""].iter().any(|it| line.contains(it));
    is_needed.then_some(metric)
}

/// Returns the lines of a scrape that ekssim reads.
pub fn trim_scrape(text: &str) -> String {
    text.lines().filter(|line| read_metric(line).is_some()).flat_map(|line| [line, "\n"]).collect()
}

/// Returns a text that differs between the scrapes of different API servers or CoreDNS pods, or `None` if `text` is no such scrape.
pub fn scraped_server(text: &str) -> Option<&str> {
    text.lines()
        .find(|line| metric_name(line) == START_TIME)
        .filter(|_| text.contains(REQUESTS) || text.contains(DNS_RESPONSES))
}

/// Reads the scrapes of API servers in a file. The result is empty if the metrics are of another program.
pub(crate) fn read_scrapes(path: &Path, mut reader: impl BufRead) -> Result<Vec<Scrape>, InputError> {
    let (mut scrapes, mut bytes, mut samples) = (vec![Scrape::default()], Vec::new(), 0);
    let (mut family, mut finished_families) = ("", SortedSet::new());
    for number in 1.. {
        bytes.clear();
        let read = reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes);
        if read.map_err(|error| InputError::new(path, 0, "", describe_io_error(&error)))? == 0 {
            break;
        }
        let line = String::from_utf8_lossy(&bytes);
        let line = line.trim().trim_start_matches('\u{feff}');
        let Some(metric) = read_metric(line) else { continue };
        let sample = parse_sample(&line[metric.len()..]);
        if sample.is_none() && !bytes.ends_with(b"\n") {
            // The line is cut off. If the scrape lacks much else, a warning says so.
            continue;
        }
        let (labels, value, timestamp) = sample.ok_or_else(|| {
            InputError::new(
                path,
                number,
                metric,
                "expected labels and a number of 0 or more, as in NAME{verb=\"GET\"} 12",
            )
        })?;
        // A scrape lists each metric once, so a metric that comes again belongs to the next scrape.
        let own_family = metric.trim_end_matches("_bucket").trim_end_matches("_count").trim_end_matches("_sum");
        let is_repeated = scrapes.last().is_some_and(|scrape| scrape.value(metric, &labels).is_some());
        if is_repeated || own_family != family && finished_families.contains(&own_family) {
            scrapes.push(Scrape::default());
            finished_families = SortedSet::new();
        }
        family = own_family;
        finished_families.insert(family);
        let scrape = scrapes.last_mut().expect("the list starts with a scrape");
        scrape.timestamp = scrape.timestamp.or(timestamp);
        scrape.series.entry(metric).or_default().insert(labels, value);
        samples += 1;
        if samples > SAMPLES_MAX {
            return Err(InputError::new(
                path,
                number,
                "",
                "too many scrapes; keep the first and the last of each server",
            ));
        }
    }
    scrapes.retain(|scrape| scrape.has(REQUESTS) || scrape.has(DNS_RESPONSES));
    Ok(scrapes)
}

/// Parses what follows a metric's name: the labels, the value, and a timestamp in milliseconds.
fn parse_sample(text: &str) -> Option<(Labels, f64, Option<f64>)> {
    let (labels, numbers) = match text.strip_prefix('{') {
        Some(rest) => rest.split_at(rest.find("\"}").map(|at| at + 1).or_else(|| rest.find('}'))?),
        None => ("", text),
    };
    // An exemplar follows a `#`.
    let mut numbers = numbers.trim_start_matches('}').split('#').next()?.split_whitespace().map(str::parse::<f64>);
    // The API server reports -1 objects if it could not count them.
    let value = numbers.next()?.ok().filter(|value| (-1.0..=1e30).contains(value))?.max(0.0);
    let timestamp = numbers.next().transpose().ok()?.filter(|millis| millis.is_finite());
    Some((Labels(labels.to_owned()), value, timestamp.map(|millis| millis / 1e3)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn metrics_are_sorted_for_the_binary_search() {
        assert!(super::METRICS.is_sorted());
    }
}
