//! Tests `ekssim size` at the peak load that was measured in a real cluster. The expected sizes follow from the
//! capacity of an m5.large, which has 1,780m of CPU and about 6.8 GiB of memory available for pods.

use super::assert_contains;
use crate::studies::parse_json;
use crate::support::TestDir;
use serde_json::Value;

const FAULT_FREE_SCENARIO: &str = "
duration = '3m'
warm_up = '1m'
clients = []
objectives = { 'workload.availability' = '>= 99%' }
cluster = { region = 'eu-west-1', node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 8 }] }
";
const WEB_WITHOUT_RESOURCE_REQUESTS: &str = "deployments = [{ name = 'web', replicas = 6, cpu = '0', memory = '0' }]";

fn scenario_dir(tables: &str) -> TestDir {
    let dir = TestDir::new();
    dir.write("quiet.toml", &format!("{FAULT_FREE_SCENARIO}{tables}"));
    dir
}

/// Runs `ekssim size`. Returns the JSON result, and the summary text from that result as one string.
fn run_size(tables: &str, options: &str) -> (Value, String) {
    let line = format!("size quiet.toml --types m5.large --replications 2 --threads 1 --format json {options}");
    let (_, out, errors) = scenario_dir(tables).run(&line);
    assert!(!out.is_empty(), "{errors}");
    let result = parse_json(&out);
    let sentences = result["answer"].to_string();
    (result, sentences)
}

#[test]
#[ignore = "slow"]
fn pods_without_requests_are_sized_for_their_peak_cpu_and_its_growth() {
    // At the peak, each of the six pods uses 800m of CPU, so two pods fit on a node.
    let measured =
        "measured = [{ name = 'web', cpu = '1', peak_cpu = '4800m', memory = '90Mi', peak_memory = '100Mi' }]";
    let tables = format!("{WEB_WITHOUT_RESOURCE_REQUESTS}\n{measured}");
    let (result, text) = run_size(&tables, "");
    assert_eq!(result["best"]["nodes"], 3, "{text}");
    assert_contains(&text, "At the measured peak, the cheapest size");
    assert_contains(&text, "must handle 4.8 CPUs and 600 MiB. default/web uses more than it requests");
    assert_contains(&text, "CPU requests and usage: 5 CPUs needed, 3.6 CPUs available");
    assert_contains(&result["best"]["set"].to_string(), "measured_load=peak");
    assert!(result.get("missing_requests").is_none() && !text.contains("Warning"), "{text}");
    // CoreDNS and the DaemonSets add 650m of CPU to the 4.8 CPUs of `web`.
    assert_contains(&text, "CPU requests and usage take 94 % of 5.8 CPUs");

    let (result, text) = run_size(&tables, "--traffic-grows 3x");
    assert_eq!((&result["best"]["nodes"], &result["measured_load"]["cpu_cores"]), (&9.into(), &14.4.into()), "{text}");
    assert_contains(&text, "At 3 times the measured peak");
}

#[test]
#[ignore = "slow"]
fn pods_that_use_more_memory_than_they_request_need_more_nodes() {
    let tables = "deployments = [{ name = 'web', replicas = 6, cpu = '100m', memory = '256Mi' }]
                  measured = [{ name = 'web', memory = '1Gi', peak_memory = '3Gi' }]";
    let (result, text) = run_size(tables, "");
    assert_eq!(result["best"]["nodes"], 3, "{text}");
    assert_contains(&result["notes"].to_string(), "memory.evicted <= 0 and memory.killed <= 0");
    assert_eq!(run_size(tables, "--set measured_load=as-written").0["best"]["nodes"], 1);
}

#[test]
fn karpenter_does_not_add_nodes_for_usage_above_requests() {
    let tables = "autoscaler = { kind = 'karpenter' }
                  deployments = [{ name = 'web', replicas = 12, cpu = '100m', memory = '64Mi' }]
                  measured = [{ name = 'web', cpu = '1', peak_cpu = '9' }]";
    let (result, text) = run_size(tables, "--group general --nodes 2");
    assert_eq!(result["verdict"], "missed", "{text}");
    assert_contains(&text, "Autoscalers add no nodes for usage above requests");
}

#[test]
#[ignore = "slow"]
fn single_usage_sample_is_not_treated_as_a_peak() {
    let (result, text) = run_size(
        &format!("{WEB_WITHOUT_RESOURCE_REQUESTS}\nmeasured = [{{ name = 'web', cpu = '1', memory = '90Mi' }}]"),
        "",
    );
    assert_eq!(result["best"]["nodes"], 8, "{text}");
    assert_contains(&text, "At the measured load,");
    assert_contains(&text, "the load of web is a mean or a single sample, not a peak");
}

/// An autoscaled `web` workload. At the peak of 400 requests/s, it needs 4 CPUs. The HPA targets 50 % of a 500m
/// request, so it scales to 16 pods.
const AUTOSCALED_WEB: &str = "
traffic = [{ name = 'web', rate = '50/s' }]
measured = [{ name = 'web', rate = '50/s', peak_rate = '400/s', cpu = '500m', peak_cpu = '4' }]
[[deployments]]
name = 'web'
replicas = 2
cpu = '500m'
memory = '128Mi'
service_time = '20ms'
cpu_per_request = '10ms'
hpa_min = 2
hpa_max = 30
hpa_target = '50%'
";

#[test]
#[ignore = "slow"]
fn autoscaled_pods_are_sized_for_the_peak_rate() {
    let (result, text) = run_size(AUTOSCALED_WEB, "--nodes 2..8");
    assert_eq!(
        (&result["best"]["nodes"], &result["measured_load"]["requests_per_s"]),
        (&6.into(), &400.0.into()),
        "{text}"
    );
}

#[test]
fn hpa_scales_on_measured_peak_cpu_without_traffic() {
    // The run is longer than the HPA's five-minute stabilization window. If the HPA did not see the peak CPU usage, it
    // would have time to scale in.
    let tables = AUTOSCALED_WEB.replace("traffic = [{ name = 'web', rate = '50/s' }]", "") + "load = '500m'";
    let line =
        "run quiet.toml --set measured_load=peak --set duration=10m --replications 1 --sensitivity off --format json";
    let (_, out, errors) = scenario_dir(&tables).run(line);
    assert!(!out.is_empty(), "{errors}");
    let metrics = parse_json(&out)["records"][0]["measures"].clone();
    let replicas = metrics.as_array().unwrap().iter().find(|metric| metric["name"] == "workload.web.replicas.end");
    assert_eq!(replicas.unwrap()["value"], 16.0);
}
