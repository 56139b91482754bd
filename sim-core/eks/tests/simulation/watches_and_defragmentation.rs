//! Watches that fall behind, and the defragmentation of etcd. Two tests replay what
//! `tests/real-software/measure_watches_and_defragmentation.py` has recorded, and print both sides with `--nocapture`.

use crate::harness::{find_timeline_event, metric_value, optional_metric_value, request_stats};
use scenarios::{Extras, Request};
use serde_json::Value;
use sim_eks::record::TimelineEvent;
use sim_eks::{Model, Record, Run};
use sim_kernel::{SimDuration, SimTime};
use sim_study::ReplicableModel;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

const RECORDINGS: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/real-software/watches-and-defragmentation");
const SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/simulation/watches_and_defragmentation");

/// Loads a scenario, after replacing its placeholders.
fn try_load(folder: &str, name: &str, replacements: &[(&str, &str)]) -> Result<Model, String> {
    static FILES: AtomicU32 = AtomicU32::new(0);
    let mut text = fs::read_to_string(format!("{folder}/{name}.toml")).expect("a scenario");
    for (placeholder, value) in replacements {
        text = text.replace(placeholder, value);
    }
    let number = FILES.fetch_add(1, Ordering::Relaxed);
    let path = format!("{}/{name}-{}-{number}.toml", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    fs::write(&path, text).expect("a file");
    let request = Request { scenario: &path, cluster: None, sets: &[], still: false };
    let model = scenarios::load_model(&request, Extras::default()).map_err(|errors| errors.to_string());
    fs::remove_file(&path).expect("the file");
    model
}

fn load(folder: &str, name: &str, replacements: &[(&str, &str)]) -> Model {
    try_load(folder, name, replacements).unwrap_or_else(|errors| panic!("{errors}"))
}

fn simulate(model: Model) -> Record {
    let model = Arc::new(model);
    let mut run = Run::of_model(&model, 1, 0);
    run.run_until(model.end()).expect("the run ends");
    let record = run.finish();
    assert_eq!(sim_study::Outcome::contradiction(&record), None);
    record
}

fn recording(name: &str) -> Value {
    serde_json::from_str(&fs::read_to_string(format!("{RECORDINGS}/{name}.json")).expect("a recording")).expect("JSON")
}

fn assert_within_factor_of_two(what: &str, simulated: Option<f64>, real: Option<f64>) {
    println!("{what}: simulated {simulated:.1?}, real {real:.1?}");
    match simulated.zip(real) {
        Some((simulated, real)) => assert!((real / 2.0..=real * 2.0).contains(&simulated), "{what}"),
        None => assert_eq!(simulated, real, "{what}"),
    }
}

/// Counts the requests whose verb has `word`, of all clients whose class has `class`.
fn count_sent(record: &Record, class: &str, word: &str) -> u64 {
    let verbs = record.clients.iter().filter(|client| client.class.contains(class)).flat_map(|client| &client.verbs);
    verbs.filter(|verb| verb.verb.contains(word)).map(|verb| verb.sent).sum()
}

fn first_second(record: &Record, query: &str) -> Option<f64> {
    find_timeline_event(record, query).map(|event| event.first.as_secs_f64())
}

/// Returns the kinds of an event and its causes, in that order.
fn chain_of<'r>(record: &'r Record, query: &str) -> Vec<&'r str> {
    let cause_of = |event: &&TimelineEvent| record.timeline.iter().find(|other| Some(other.id) == event.cause);
    std::iter::successors(find_timeline_event(record, query), cause_of).map(|event| event.kind.as_str()).collect()
}

#[test]
fn slow_watcher_is_ended_and_resumes_or_lists_as_a_real_one_does() {
    let real = recording("watches");
    // The API server only counts the watches that it ends. The slowest client is the first.
    for (index, rate) in ["5", "10", "25", "100"].into_iter().enumerate() {
        let requests = &real["requests_by_read_rate"][rate].as_array().expect("a list")[2..];
        let first = |verb: &str| requests.iter().find(|it| it["verb"] == verb).and_then(|it| it["at_s"].as_f64());
        let model = Arc::new(load(RECORDINGS, "watches", &[("READ_RATE", rate)]));
        let (mut run, mut resumed) = (Run::of_model(&model, 1, 0), None);
        for second in (10..=240).step_by(10) {
            run.run_until(SimTime::ZERO + SimDuration::from_secs(second)).expect("time advances");
            if resumed.is_none() && count_sent(&run.clone().finish(), "workload", "watch pods") > 0 {
                resumed = Some(second as f64);
            }
        }
        let record = run.finish();
        let ended = first("watch").and(real["ended_s"][index].as_f64());
        assert_within_factor_of_two(&format!("{rate}/s is ended"), first_second(&record, "watch/slow-client"), ended);
        assert_within_factor_of_two(&format!("{rate}/s has resumed"), resumed, first("watch"));
        assert_within_factor_of_two(&format!("{rate}/s lists"), first_second(&record, "watch/relist"), first("list"));
        let count_real = |verb: &str| requests.iter().filter(|it| it["verb"] == verb).count() as u64;
        assert_eq!(count_sent(&record, "workload", "list pods"), count_real("list"), "{rate}/s");
        assert!(count_sent(&record, "workload", "watch pods").abs_diff(count_real("watch")) <= 1, "{rate}/s");
        if first("list").is_some() {
            assert_eq!(chain_of(&record, "watch/relist")[..2], ["watch/relist", "watch/slow-client"]);
        }
    }
}

fn storm(event_cpu: &str, memory_gib: &str) -> Record {
    let record = simulate(load(SCENARIOS, "storm", &[("EVENT_CPU", event_cpu), ("MEMORY", memory_gib)]));
    for event in record.timeline.iter().filter(|it| it.kind.starts_with("watch/") || it.kind.starts_with("server/")) {
        println!("{event_cpu}: {:.1} s, {} times: {}", event.first.as_secs_f64(), event.count, event.text);
    }
    record
}

#[test]
fn server_with_enough_cpu_ends_no_watch() {
    assert!(storm("25us", "16").timeline.iter().all(|event| !event.kind.starts_with("watch/")));
}

/// Source: kubernetes/kubernetes issue 116903.
#[test]
fn server_without_enough_cpu_turns_watches_into_lists_that_use_up_its_memory() {
    let record = storm("2ms", "1.02");
    assert!(count_sent(&record, "workload", "list pods") > 0);
    assert_eq!(
        chain_of(&record, "server/out-of-memory")[..3],
        ["server/out-of-memory", "watch/relist", "watch/server-behind"]
    );
}

#[test]
fn defragmentation_fails_writes_and_delays_reads_as_a_real_one_does() {
    for (case, real) in recording("defragmentations")["cases"].as_object().expect("cases") {
        let (member, seconds) = (case.trim_end_matches("-held"), real["seconds"].as_f64().expect("a number"));
        let replacements = [("MEMBER", member), ("SECONDS", &seconds.round().to_string())];
        let record = simulate(load(RECORDINGS, "defragmentations", &replacements));
        let (creates, gets) = (request_stats(&record, "workload", "create"), request_stats(&record, "workload", "get"));
        let [mean_get, .., longest_get] = gets.latency_s.expect("gets succeed");
        let failed: u64 = creates.failed.iter().map(|(_, count)| count).sum();
        let compare = |what: &str, simulated: Option<f64>, real: &Value| {
            assert_within_factor_of_two(&format!("{case}, {what}"), simulated, real.as_f64());
        };
        compare("failed creates", Some(failed as f64), &real["creates"]["errors"]["500 etcdserver: request timed out"]);
        let first_failure = first_second(&record, "request/failed 5xx").map(|second| second - 10.0);
        compare("time to fail", first_failure, &real["creates"]["longest_s"]);
        // A delayed read waits for half of the time on average.
        compare("delayed gets", Some(mean_get * gets.succeeded as f64 / (seconds / 2.0)), &real["gets"]["delayed"]);
        compare("longest get", Some(longest_get), &real["gets"]["longest_s"]);
        assert_eq!(gets.failed.len(), real["gets"]["errors"].as_object().expect("errors").len());
        assert_eq!(optional_metric_value(&record, "etcd.election").is_some(), real["election"] == true);
        assert_eq!(chain_of(&record, "request/failed 5xx")[1..], ["etcd/defragmentation", "fault/begins"]);
    }
}

#[test]
fn routine_defragmentation_takes_the_members_in_turn_for_20_seconds_each() {
    let record = simulate(load(SCENARIOS, "light_load", &[("per_member = \"40s\", ", "")]));
    let events = record.timeline.iter().filter(|event| event.kind == "etcd/defragmentation");
    assert_eq!(events.map(|event| event.first.as_secs_f64()).collect::<Vec<_>>(), [60.0, 80.0, 100.0]);
}

#[test]
fn sampled_load_loses_as_much_to_a_defragmentation_as_the_whole_load() {
    let mut model = load(SCENARIOS, "light_load", &[]);
    assert!(model.objects.api_load.sampling.is_some());
    let sampled = 1.0 - metric_value(&simulate(model.clone()), "client.sync.availability");
    model.objects.exact = true;
    let exact = 1.0 - metric_value(&simulate(model), "client.sync.availability");
    println!("not served: sampled {sampled:.4}, exact {exact:.4}");
    assert!(exact > 0.1 && (sampled / exact - 1.0).abs() < 0.1);
}

#[test]
fn invalid_watch_rate_and_member_are_refused() {
    let error = |name, replacements| try_load(RECORDINGS, name, replacements).expect_err("an error");
    assert!(error("watches", &[("READ_RATE", "0")]).contains("watch_rate"));
    assert!(error("watches", &[("READ_RATE", "5"), ("\"watch\"", "\"list\"")]).contains("applies only with does"));
    assert!(error("defragmentations", &[("MEMBER", "every"), ("SECONDS", "5")]).contains("expected \"all\""));
}
