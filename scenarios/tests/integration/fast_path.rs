//! Compares the simulator's fast paths with its exact path. The fast paths skip events while the cluster is in a steady
//! state. The exact path simulates every event, and is selected by `exact = true`.
//!
//! With `EKSSIM_ALL_SCENARIOS=1`, the tests cover all built-in scenarios and 200 random ones, which takes minutes.

use crate::fuzz;
use scenarios::{Extras, Request, library, load_model};
use sim_eks::plan::{Change, ZoneId};
use sim_eks::record::DetailedRecord;
use sim_eks::{Model, Run};
use sim_kernel::statistics::Summary;
use sim_kernel::{RunKey, SimDuration, SimTime, StreamId};
use sim_study::{Outcome, ReplicableModel};
use std::path::PathBuf;
use std::sync::Arc;

const SCENARIO_STREAM: StreamId = StreamId::new("fast-path/scenario");

const REPLICATIONS: u32 = 4;
/// The critical value of Student's t-distribution for a 95 % confidence interval from `REPLICATIONS` runs.
const STUDENT_T_95: f64 = 3.18;

/// A cluster with 150 nodes and two API clients.
const LARGE_CLUSTER_SCENARIO: &str = r#"
duration = "15m"
warm_up = "65s"
clients = [{ class = "admin" }, { class = "ci" }]
deployments = [{ name = "web", replicas = 300 }]

[cluster]
region = "eu-west-1"
version = "1.34"
zones = ["a", "b", "c"]
node_groups = [{ name = "general", instance_type = "m5.large", desired = 150, max = 200 }]
"#;

/// A scenario with CPU load and probes. The load saturates the nodes and then drops, and later a zone fails.
const CPU_LOAD_SCENARIO: &str = r#"
duration = "20m"
warm_up = "65s"
changes = [
    { kind = "workload.load", deployment = "web", cpu = "40", at = "304s" },
    { kind = "workload.load", deployment = "web", cpu = "3", at = "487s" },
]
faults = [{ kind = "zone.power_loss", zone = "a", at = "700s", duration = "2m" }]

[cluster]
region = "eu-west-1"
version = "1.34"
zones = ["a", "b", "c"]
node_groups = [{ name = "general", instance_type = "m5.large", desired = 6, max = 9 }]

[[deployments]]
name = "web"
replicas = 9
cpu = "300m"
load = "2"
hpa_max = 15
readiness_probe = { period = "7s" }
liveness_probe = { period = "13s" }

[[deployments]]
name = "idle"
replicas = 12
"#;

fn should_compare_all_scenarios() -> bool {
    std::env::var_os("EKSSIM_ALL_SCENARIOS").is_some()
}

/// Writes a scenario to a temporary file, and returns the file's path.
fn write_scenario(name: &str, text: &str) -> String {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("fast-path-{name}.toml"));
    std::fs::write(&path, text).expect("a scenario is written");
    path.to_str().expect("a path in UTF-8").to_owned()
}

/// Loads a scenario twice: first with the fast paths enabled, then with `exact=true`. Returns `None` if the scenario is
/// invalid.
fn fast_and_exact_models(scenario: &str, sets: &[&str]) -> Option<[Arc<Model>; 2]> {
    let [fast, exact] = ["exact=false", "exact=true"].map(|exact| {
        let sets: Vec<String> = sets.iter().copied().chain([exact]).map(str::to_owned).collect();
        load_model(&Request { scenario, cluster: None, sets: &sets, still: false }, Extras::default()).ok()
    });
    Some([Arc::new(fast?), Arc::new(exact?)])
}

/// Runs one replication, and returns its results and the number of simulated events.
fn run(model: &Arc<Model>, replication: u32) -> (DetailedRecord, u64) {
    let mut run = Run::of_model(model, 1, replication);
    run.run_until(model.end()).expect("the run advances");
    let events = run.costs().events;
    let record = run.finish_detailed();
    assert_eq!(record.contradiction(), None);
    (record, events)
}

/// Runs the first replication on the fast path and on the exact path.
fn run_fast_and_exact(name: &str, text: &str, sets: &[&str]) -> [(DetailedRecord, u64); 2] {
    fast_and_exact_models(&write_scenario(name, text), sets).expect("a valid scenario").map(|model| run(&model, 0))
}

fn metric_value(record: &DetailedRecord, metric: &str) -> Option<f64> {
    record.measures.iter().find(|entry| entry.name == metric)?.value
}

#[track_caller]
fn assert_near(label: &str, fast: f64, exact: f64, tolerance: f64) {
    assert!(
        (fast - exact).abs() <= tolerance * exact.abs(),
        "{label}: {fast} on the fast path, {exact} on the exact path"
    );
}

/// Returns the known bias of the fast path for a metric, in the metric's unit.
///
/// The fast path simulates only some of the API requests and skips the rest. A simulated read therefore does not queue
/// behind skipped writes, and skipped requests do not add to the peak concurrency.
fn known_fast_path_bias(metric: &str) -> f64 {
    match metric {
        "etcd.read.p99" => 0.001,
        _ if metric.starts_with("limit.") => 0.0001,
        _ => 0.0,
    }
}

/// Runs a scenario on the fast path and on the exact path. Returns a message for each metric whose two 95 % confidence
/// intervals do not overlap.
fn differing_metrics(name: &str, models: &[Arc<Model>; 2]) -> Vec<String> {
    let records = models.each_ref().map(|model| (0..REPLICATIONS).map(|at| run(model, at).0).collect::<Vec<_>>());
    let disagreement = |metric: &str| {
        let [fast, exact] = records.each_ref().map(|records| {
            let mut summary = Summary::default();
            records.iter().filter_map(|record| metric_value(record, metric)).for_each(|value| summary.record(value));
            summary
        });
        if fast.count().abs_diff(exact.count()) > u64::from(REPLICATIONS / 2) {
            return Some(format!("{name}: {metric} has {} values, and {} when exact", fast.count(), exact.count()));
        }
        let (means, errors) = ([fast.mean()?, exact.mean()?], fast.standard_error()? + exact.standard_error()?);
        let is_apart = (means[0] - means[1]).abs()
            > STUDENT_T_95 * errors + known_fast_path_bias(metric).max(1e-3 * means[1].abs());
        is_apart.then(|| format!("{name}: {metric} is {}, and {} when exact", means[0], means[1]))
    };
    records[1][0].measures.iter().filter_map(|entry| disagreement(&entry.name)).collect()
}

#[test]
#[ignore = "slow"]
fn fast_and_exact_paths_agree_on_built_in_scenarios() {
    let usual = ["az-failure", "etcd-leader-loss", "sts-outage", "private-endpoint-lockout"];
    let others = library().iter().map(|scenario| scenario.name).filter(|name| !usual.contains(name));
    let names = usual.into_iter().chain(others.filter(|_| should_compare_all_scenarios()));
    let found: Vec<Vec<String>> =
        names.map(|name| differing_metrics(name, &fast_and_exact_models(name, &[]).expect(name))).collect();
    assert!(found.len() >= usual.len());
    assert_eq!(found.concat(), Vec::<String>::new());
}

#[test]
#[ignore = "slow"]
fn fast_and_exact_paths_agree_on_random_scenarios() {
    let draws = (0..).map(|number| (number, RunKey::new(1, 0).draw(SCENARIO_STREAM, number, 0)));
    let accepted = draws.filter_map(|(number, mut draw)| {
        let (text, sets) = (fuzz::random_scenario(&mut draw), fuzz::random_overrides(&mut draw));
        let path = write_scenario(&number.to_string(), &text);
        let words: Vec<&str> = sets.iter().map(String::as_str).collect();
        Some((
            format!("{path} {sets:?}"),
            fast_and_exact_models(&path, &words).filter(|_| !fuzz::overrides_request_interval(&sets))?,
        ))
    });
    let compared = accepted.take(if should_compare_all_scenarios() { 200 } else { 12 });
    let found: Vec<String> = compared.flat_map(|(name, models)| differing_metrics(&name, &models)).collect();
    assert_eq!(found, Vec::<String>::new());
}

#[test]
fn fast_path_matches_steady_state_metrics_with_under_a_third_of_the_events() {
    let [(fast, fast_events), (exact, exact_events)] = run_fast_and_exact("steady", LARGE_CLUSTER_SCENARIO, &[]);
    assert!(3 * fast_events < exact_events, "{fast_events} of {exact_events} events");
    for (fast, exact) in fast.clients.iter().zip(&exact.clients).flat_map(|(a, b)| a.verbs.iter().zip(&b.verbs)) {
        assert!(fast.succeeded.abs_diff(exact.succeeded) <= 3 && fast.failed.is_empty(), "{fast:?} {exact:?}");
        let [fast, exact] = [fast, exact].map(|verb| (&verb.verb, verb.latency_s.expect("requests succeed")[0]));
        assert_near(fast.0, fast.1, exact.1, 0.1);
    }
    let metrics = [
        ("etcd.database_gb", 0.001),
        ("api.latency.p50.kubelet", 0.03),
        ("api.latency.p99.kubelet", 0.03),
        ("api.latency.p50.controllers", 0.03),
        ("etcd.write.p50", 0.03),
        ("limit.api_server.cpu", 0.1),
        ("limit.etcd.cpu", 0.1),
    ];
    for (metric, tolerance) in metrics {
        assert_near(
            metric,
            metric_value(&fast, metric).expect(metric),
            metric_value(&exact, metric).expect(metric),
            tolerance,
        );
    }
    for (fast, exact) in fast.series.iter().zip(&exact.series) {
        let [windows, exact_windows] = [fast, exact].map(|series| series.values.iter().flatten().count());
        assert!(windows.abs_diff(exact_windows) <= 1, "{}: {windows} and {exact_windows} windows", fast.name);
    }
}

fn admin_connection_failures(record: &DetailedRecord) -> u64 {
    let admin = record.clients.iter().filter(|client| client.class == "admin").flat_map(|client| &client.verbs);
    let lost = sim_eks::api_op::Outcome::ConnectionLost.name();
    admin.flat_map(|verb| &verb.failed).filter(|(error, _)| error == lost).map(|(_, count)| count).sum()
}

/// In-flight requests fail when their API server dies, and such requests are most of the admin client's failures in a
/// zone outage. To count as many failures as the exact path, the fast path must simulate the requests that are in
/// flight when the outage starts.
#[test]
fn fast_and_exact_paths_agree_on_fault_detection_time_and_failed_requests() {
    let sets = ["faults+=zone.power_loss,zone=a,at=10m", "placement.api_server_zones=a,b", "admin.interval=20ms"];
    let [(fast, _), (exact, _)] = run_fast_and_exact("fault", LARGE_CLUSTER_SCENARIO, &sets);
    for kind in ["connection/given-up", "node/not-ready", "dns/withdrawn"] {
        let first =
            |record: &DetailedRecord| record.timeline.iter().find(|event| event.kind == kind).expect(kind).first;
        // The fast path uses the mean latency for Lease renewals instead of a random latency. The two paths therefore
        // drift apart by a few tenths of a millisecond with each of the leader's 300 renewals. The tolerance of 0.25 s
        // allows for the total drift.
        assert!((first(&fast).as_secs_f64() - first(&exact).as_secs_f64()).abs() < 0.25, "{kind}");
    }
    assert!(admin_connection_failures(&exact) > 0);
    assert_eq!(admin_connection_failures(&fast), admin_connection_failures(&exact));
}

#[test]
fn fast_path_is_disabled_if_api_requests_may_fail_or_queue() {
    let settings = [
        "etcd.volumes=gp2",
        "kubelet.heartbeat_timeout=100ms",
        "api_server.update_cpu=lognormal(median 1ms, p95 30ms)",
        "flow_control.seats=6",
        "objectives.slo.mutating=<= 20ms",
        "faults+=sts.outage,at=1s",
        "faults+=etcd.slow_disk,member=leader,at=1s",
    ];
    for setting in settings {
        let [(fast, _), (exact, _)] = run_fast_and_exact("plain", LARGE_CLUSTER_SCENARIO, &["duration=4m", setting]);
        assert_eq!((fast.digest, &fast.measures), (exact.digest, &exact.measures), "{setting}");
    }
}

/// The test gives etcd gp2 volumes, which disables the fast path for API requests. The fast and exact runs then differ
/// only in how they compute the CPU usage of nodes.
#[test]
fn idle_node_fast_path_does_not_change_cpu_usage_or_probe_results() {
    let [loaded, with_starts] =
        [write_scenario("loaded", CPU_LOAD_SCENARIO).as_str(), "zonal-shift-drill"].map(|scenario| {
            fast_and_exact_models(scenario, &["etcd.volumes=gp2"]).expect(scenario).map(|model| run(&model, 0).0)
        });
    assert!(metric_value(&loaded[1], "cpu.saturated") > Some(10.0));
    assert!(loaded[1].timeline.iter().any(|event| event.kind.starts_with("cpu/") && event.text.contains("probe")));
    for [fast, exact] in [loaded, with_starts] {
        assert_eq!(fast.timeline, exact.timeline);
        for (fast, exact) in fast.measures.iter().zip(&exact.measures) {
            assert_near(&exact.name, fast.value.unwrap_or(-1.0), exact.value.unwrap_or(-1.0), 1e-9);
        }
    }
}

#[test]
fn exact_mode_changes_the_hash_and_a_cloned_run_matches_its_original() {
    let [fast, exact] = fast_and_exact_models(&write_scenario("clone", LARGE_CLUSTER_SCENARIO), &["duration=4m"])
        .expect("a valid scenario");
    assert_ne!(fast.hash(), exact.hash());
    let mut original = Run::of_model(&fast, 1, 0);
    original.run_until(fast.end() - fast.warm_up).expect("the run advances");
    let mut clone = original.clone();
    clone.run_until(fast.end()).expect("the run advances");
    assert_eq!(clone.finish_detailed().record, run(&fast, 0).0.record);
}

/// The fast path must simulate the requests that are in flight when a fault starts. This must hold even if an unrelated
/// change, here a scale-out, occurs 1 ms before the fault.
#[test]
fn in_flight_requests_fail_at_a_fault_that_closely_follows_a_change() {
    let sets = [
        "changes+=deployment.scale,name=web,replicas=301,at=599.999s",
        "faults+=zone.power_loss,zone=a,at=10m",
        "placement.api_server_zones=a,b",
        "admin.interval=20ms",
        "duration=12m",
    ];
    let [fast, exact] = run_fast_and_exact("close", LARGE_CLUSTER_SCENARIO, &sets)
        .map(|(record, _)| admin_connection_failures(&record));
    assert!(exact > 0 && fast == exact, "{fast} and {exact}");
}

/// In a steady state, the fast path skips the standby controllers' attempts to acquire the leader Lease. `Run::apply`
/// injects an unscheduled fault during this period, and the failover time must still be correct.
#[test]
fn injected_fault_gives_the_same_controller_failover_time_on_both_paths() {
    let models =
        fast_and_exact_models("steady-state", &["placement.api_server_zones=a,b", "placement.controllers_zone=a"]);
    let [fast, exact] = models.expect("a valid scenario").map(|model| {
        let mut run = Run::of_model(&model, 1, 0);
        run.run_until(SimTime::ZERO + SimDuration::from_secs(407)).expect("the run advances");
        run.apply(&Change::ZonePowerLoss { zone: ZoneId(0), lasts: None });
        run.run_until(model.end()).expect("the run advances");
        metric_value(&run.finish_detailed(), "controllers.failover").expect("a failover")
    });
    assert!((fast - exact).abs() < 0.25, "{fast} s and {exact} s");
}

#[test]
#[ignore = "slow"]
fn forked_runs_reduce_variance_without_bias_or_side_effects() {
    let sets = ["duration=12m", "admin.interval=500ms"];
    let [model, _] = fast_and_exact_models("az-failure", &sets).expect("a valid scenario");
    let mut without_objectives = Model::clone(&model);
    without_objectives.objectives.clear();
    let (copied, alone) = (run(&model, 0).0, run(&Arc::new(without_objectives), 0).0);
    assert_eq!((copied.digest, &copied.clients), (alone.digest, &alone.clients));
    assert_eq!(metric_value(&alone, "api.availability.admin.expected"), None);

    let (mut counted, mut expected, mut difference) = <(Summary, Summary, Summary)>::default();
    for (record, _) in (0..90).map(|replication| run(&model, replication)) {
        let [observed, mean] =
            ["", ".expected"].map(|end| metric_value(&record, &format!("api.availability.admin{end}")).expect(end));
        counted.record(observed);
        expected.record(mean);
        difference.record(mean - observed);
    }
    let error = |summary: &Summary| summary.standard_error().expect("many runs");
    assert!(difference.mean().expect("many runs").abs() < 3.0 * error(&difference));
    assert!(error(&expected) < 0.85 * error(&counted), "{} and {}", error(&expected), error(&counted));
}
