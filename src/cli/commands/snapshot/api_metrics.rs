//! Collects scrapes of `/metrics` from the API servers and CoreDNS. They show load, rejections and failures.
//!
//! Each call can reach another server, and a rate needs two scrapes of the same one. So there are two rounds of several
//! calls. Both come after the snapshot's own requests, which would otherwise count as load.

use super::cli_call::CliCall;
use super::kubernetes::kubectl_call;
use super::{Collector, print_note};
use crate::cli::arguments::Snapshot;
use crate::cli::exit::Failure;
use scenarios::{scraped_server, trim_scrape};
use std::collections::BTreeMap;
use std::time::Duration;

/// Each program that is scraped: what is measured, the file, and the path of its metrics. The API server forwards a
/// request for the Service `kube-dns` to any of its pods.
const TARGETS: [(&str, &str, &str); 2] = [
    ("the API servers", "k8s-apiserver-metrics.prom", "/metrics"),
    ("CoreDNS", "k8s-coredns-metrics.prom", "/api/v1/namespaces/kube-system/services/kube-dns:metrics/proxy/metrics"),
];
/// The calls of one round. They reach both of two servers in 15 of 16 rounds.
const CALLS_PER_ROUND: usize = 5;

pub fn file_names() -> [&'static str; 2] {
    TARGETS.map(|(_, file_name, _)| file_name)
}

/// Returns the call for each of [`TARGETS`], or none if nothing is to be measured.
pub fn calls(arguments: &Snapshot) -> Vec<CliCall> {
    let targets = TARGETS.iter().filter(|_| arguments.measure_seconds > 0);
    targets.map(|(_, _, path)| kubectl_call(arguments, &["get", "--raw", path])).collect()
}

/// Collects the scrapes. They are optional, so a failed call counts as not measured.
pub fn collect(arguments: &Snapshot, collector: &mut Collector) -> Result<(), Failure> {
    let mut reached = Vec::new();
    // The API servers come last in the first round and first in the second, so that the other calls are not their load.
    for ((name, file_name, _), call) in TARGETS.into_iter().zip(calls(arguments)).rev() {
        match scrape_each_server(&call, collector.timeout) {
            Ok(scrapes) => reached.insert(0, (name, file_name, call, scrapes)),
            Err(reason) => collector.record_not_measured(format!("the load of {name}"), &reason, &call),
        }
    }
    if let Some((name, ..)) = reached.first() {
        print_note(&format!("measuring the load of {name} for {} s", arguments.measure_seconds));
        std::thread::sleep(Duration::from_secs(arguments.measure_seconds));
    }
    for (name, file_name, call, mut scrapes) in reached {
        match scrape_each_server(&call, collector.timeout) {
            Ok(later) => scrapes.extend(later),
            Err(reason) => print_note(&format!("the second scrape failed, so the load of {name} is unknown: {reason}")),
        }
        collector.resource_counts.push(format!("scrapes of {name} ({})", scrapes.len()));
        collector.folder.write_text(file_name, &scrapes.concat())?;
    }
    Ok(())
}

/// Returns one trimmed scrape of each server that the calls reach.
fn scrape_each_server(call: &CliCall, timeout: Duration) -> Result<Vec<String>, String> {
    let mut by_server = BTreeMap::new();
    for _ in 0..CALLS_PER_ROUND {
        let text = trim_scrape(&call.run_for_text(timeout).map_err(|problem| problem.reason(call.program))?);
        let server = scraped_server(&text).ok_or("the response is not the expected metrics")?.to_owned();
        by_server.entry(server).or_insert(text);
    }
    Ok(by_server.into_values().collect())
}
