//! Compares simulated pods on a one-vCPU node with real Linux processes on one core. `tests/real-software/` has the
//! test cases, the measurements and the measurement script.
//!
//! No parameter is fitted to these measurements. `cargo test --workspace percent_of_linux -- --nocapture` prints the
//! measured and simulated values.

use crate::manifest_helpers::{load, metric, run};
use serde_json::Value;

const CASES: &str = include_str!("../../../tests/real-software/cpu_cases.json");
const MEASUREMENTS: &str = include_str!("../../../tests/real-software/cpu_measured.json");
const COMPARED_METRICS: [&str; 3] = ["failed", "throughput", "p95_ms"];
/// The length of the simulation, in minutes. The real measurement lasts one minute, so simulated counts are divided by
/// this value.
const SIMULATED_MINUTES: f64 = 5.0;

/// Returns the CPU request that gives a pod the same share of the CPU as a process with the given nice value. The three
/// requests have the cgroup weights 15, 8 and 4. These are proportional to the Linux scheduler weights of nice 0, 3 and
/// 6, which are 1024, 526 and 272.
fn cpu_request_for_nice_value(nice: &Value) -> &'static str {
    match nice.as_u64() {
        Some(0) => "370m",
        Some(3) => "200m",
        Some(6) => "100m",
        _ => panic!("unknown nice value {nice}"),
    }
}

fn scenario(processes: &[Value]) -> String {
    let mut text = "duration = \"5m10s\"\nwarm_up = \"10s\"\n".to_owned();
    text += "cluster = { node_groups = [{ name = \"main\", instance_type = \"m6g.medium\", desired = 1 }] }\n";
    for (index, process) in processes.iter().enumerate() {
        text += &format!(
            "[[deployments]]\nname = \"p{index}\"\nreplicas = 1\ncpu = \"{}\"\n",
            cpu_request_for_nice_value(&process["nice"])
        );
        let Some(rate) = process["rate"].as_u64() else {
            text += "cpu_use = \"1\"\n";
            continue;
        };
        text += "workers = 1\nqueue = 20\nservice_time = \"20ms\"\ncpu_per_request = \"20ms\"\n";
        text += &format!("[[traffic]]\nname = \"p{index}\"\nrate = \"{rate}/s\"\nvia = \"cluster-ip\"\n");
    }
    text
}

#[test]
fn errors_throughput_and_p95_are_within_25_percent_of_linux() {
    let cases: Vec<Value> = serde_json::from_str(CASES).unwrap();
    let measured: Value = serde_json::from_str(MEASUREMENTS).unwrap();
    let mut misses = Vec::new();
    for case in &cases {
        let name = case["name"].as_str().unwrap();
        let record = run(&load(&[], &scenario(case["processes"].as_array().unwrap())), 0);
        for (index, real) in measured[name].as_array().unwrap().iter().enumerate() {
            let [failed, answered, p95] = ["failed", "answered", "latency.p95"]
                .map(|suffix| metric(&record, &format!("traffic.p{index}.{suffix}")));
            let model = [failed / SIMULATED_MINUTES, answered / SIMULATED_MINUTES / 60.0, p95 * 1000.0];
            println!("{name}, server {index}: predicted {model:.1?}, measured {real}");
            for (quantity, model) in COMPARED_METRICS.into_iter().zip(model) {
                let real = real[quantity].as_f64().unwrap();
                if (model - real).abs() > 0.25 * real {
                    misses.push(format!("{name}, server {index}: {quantity}"));
                }
            }
        }
    }
    assert_eq!(misses, [""; 0]);
}
