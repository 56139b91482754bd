//! Compares what a client sees of control plane faults with real etcd members and kube-apiservers behind HAProxy, as
//! recorded by `tests/real-software/measure_control_plane.py`.
//!
//! No parameter is fitted to the recordings. `cargo test --workspace control_plane_vs_real -- --include-ignored --nocapture` prints the
//! simulated and measured values.

use crate::manifest_helpers::{load, metric, run};
use flate2::read::GzDecoder;
use serde::Deserialize;
use std::{fs, io};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/real-software/control-plane");
const CASES: [&str; 6] = [
    "kill-api-server",
    "freeze-api-server",
    "kill-etcd-leader",
    "freeze-etcd-leader",
    "kill-etcd-quorum",
    "freeze-etcd-quorum",
];
const REPLICATIONS: u32 = 20;
const STATUS_CREATED: u16 = 201;

#[derive(Deserialize)]
struct Recording {
    rate: usize,
    seconds: f64,
    repetitions: Vec<Repetition>,
}

#[derive(Deserialize)]
struct Repetition {
    /// The HTTP status of each request, in the order in which they were due.
    status: Vec<u16>,
}

/// The means over the runs of a case.
#[derive(Debug, Default)]
struct Harm {
    share_not_served: f64,
    seconds_down: f64,
}

fn read_recording(case: &str) -> Recording {
    let file = fs::File::open(format!("{DIRECTORY}/{case}.json.gz")).expect("a recording");
    serde_json::from_str(&io::read_to_string(GzDecoder::new(file)).expect("compressed text")).expect("JSON")
}

fn share_not_served(statuses: &[u16]) -> f64 {
    statuses.iter().filter(|status| **status != STATUS_CREATED).count() as f64 / statuses.len() as f64
}

fn measured(recording: &Recording) -> Harm {
    let (mut harm, count) = (Harm::default(), recording.repetitions.len() as f64);
    for Repetition { status } in &recording.repetitions {
        let seconds_down = status.chunks(recording.rate).filter(|second| share_not_served(second) > 0.5).count();
        harm.share_not_served += share_not_served(status) / count;
        harm.seconds_down += seconds_down as f64 / count;
    }
    harm
}

fn simulated(case: &str) -> Harm {
    let read = |name: &str| fs::read_to_string(format!("{DIRECTORY}/{name}.toml")).expect("a scenario");
    let scenario = [read("common"), read(case)].concat();
    // The real fault hits the client's API server. In each replication, so does exactly one of these two scenarios.
    let other_server = case.ends_with("api-server").then(|| scenario.replace("\nzone = \"a\"", "\nzone = \"b\""));
    let (mut harm, count) = (Harm::default(), f64::from(REPLICATIONS));
    for text in std::iter::once(scenario).chain(other_server) {
        let model = load(&[], &text);
        for replication in 0..REPLICATIONS {
            let record = run(&model, replication);
            harm.share_not_served += (1.0 - metric(&record, "client.probe.availability")) / count;
            harm.seconds_down += metric(&record, "client.probe.time_down") / count;
        }
    }
    harm
}

#[test]
#[ignore = "slow"]
fn five_of_six_faults_agree_within_25_percent_or_two_seconds() {
    let mut misses = Vec::new();
    for case in CASES {
        let recording = read_recording(case);
        let (model, real) = (simulated(case), measured(&recording));
        println!("{case}: simulated {model:.4?}, measured {real:.4?}");
        let in_seconds = [
            ("not served", model.share_not_served * recording.seconds, real.share_not_served * recording.seconds),
            ("time down", model.seconds_down, real.seconds_down),
        ];
        for (quantity, model, real) in in_seconds {
            if (model - real).abs() > f64::max(0.25 * real, 2.0) {
                misses.push(format!("{case}: {quantity} is {:.1} times the real value", model / real));
            }
        }
    }
    // docs/model/validation.md publishes this miss.
    assert_eq!(misses, ["freeze-etcd-leader: not served is 1.3 times the real value"]);
}
