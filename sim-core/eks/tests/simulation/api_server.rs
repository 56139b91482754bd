//! An API server under load: CPU, priority levels, timeouts and memory.

use crate::harness::{
    TestScenario, base_scenario, failure_count, find_timeline_event, metric_value, optional_metric_value, request_stats,
};
use sim_eks::Record;
use sim_eks::plan::{Change, Client, ExternalClient, ZoneId};
use sim_kernel::SimDuration;

/// Adds `count` administrators.
fn with_admin_clients(scenario: TestScenario, count: u32) -> TestScenario {
    let mut scenario = scenario;
    let client = Client {
        name: "admins".to_owned(),
        class: ExternalClient::Admin,
        place: Default::default(),
        count,
        oidc: false,
    };
    scenario.plan.clients.push(client);
    scenario
}

fn p99_latency_ms(record: &Record, class: &str) -> f64 {
    metric_value(record, &format!("api.latency.p99.{class}")) * 1e3
}

/// Large LIST requests keep most of the API server's cores busy. Small requests stay fast, because the CPU is shared in
/// time slices.
#[test]
fn slow_lists_do_not_block_small_requests() {
    let lists = with_admin_clients(base_scenario(30), 1)
        .set("admin.list_share", "1")
        .set("admin.interval", "exponential(0.25s)")
        .set("object_bytes.pod", "700000") // 300 pods: 210 MB
        .with_duration_minutes(10);
    let sliced = lists.run_to_end();
    let unsliced = lists.set("api_server.time_slice", "1s").run_to_end();
    assert!(metric_value(&sliced, "api.latency.p50.admin") > 1.5, "a LIST takes its CPU time");
    let (fair, unfair) = (p99_latency_ms(&sliced, "kubelet"), p99_latency_ms(&unsliced, "kubelet"));
    assert!(fair < 300.0 && unfair > 1500.0, "{fair} ms in slices, {unfair} ms behind whole LISTs");
}

/// An overloaded priority level queues each request for at most a quarter of the request timeout, and then rejects the
/// request. Other priority levels are unaffected.
#[test]
#[ignore = "slow"]
fn saturated_priority_level_rejects_after_15_seconds_and_spares_other_levels() {
    let flood = with_admin_clients(base_scenario(60), 40)
        .set("admin.list_share", "1")
        .set("admin.interval", "exponential(1s)")
        .set("api_server.list_cpu", "2s")
        .set("object_bytes.pod", "100") // 600 pods: one seat
        .with_duration_minutes(10);
    let record = flood.run_to_end();
    assert!(metric_value(&record, "api.rejected.global-default") > 1000.0);
    let wait = metric_value(&record, "api.queue_wait.p99.global-default");
    assert!((10.0..=15.0).contains(&wait), "{wait}");
    for level in ["node-high", "system", "leader-election", "workload-high"] {
        assert_eq!(metric_value(&record, &format!("api.rejected.{level}")), 0.0, "{level}");
        assert!(
            optional_metric_value(&record, &format!("api.queue_wait.p99.{level}")).unwrap_or(0.0) == 0.0,
            "{level}"
        );
    }
    let leases = request_stats(&record, "kubelet", "renew node lease");
    assert_eq!(leases.succeeded + leases.inside, leases.sent);
    assert!(failure_count(request_stats(&record, "admin", "list"), "429") > 1000);
    let shorter = flood.set("flow_control.queue_wait_share", "0.05").run_to_end();
    let wait = metric_value(&shorter, "api.queue_wait.p99.global-default");
    assert!((2.0..=3.0).contains(&wait), "a twentieth of 60 s: {wait}");
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// A request without a client-side timeout is subject to the API server's timeout of 60 s, which includes the time in
/// the queue.
#[test]
fn server_fails_a_request_after_its_request_timeout() {
    let slow = with_admin_clients(base_scenario(3), 1)
        .set("admin.list_share", "1")
        .set("admin.interval", "2m")
        .set("object_bytes.pod", "1500000") // 30 pods: 45 MB, encoded and compressed in 90 s
        .set("api_server.json_mb_per_s", "1")
        .set("api_server.gzip_mb_per_s", "1")
        .with_duration_minutes(20);
    let lists = |record: &Record| request_stats(record, "admin", "list").clone();
    let record = slow.run_to_end();
    let (sent, errors) = (lists(&record).sent, failure_count(&lists(&record), "5xx"));
    assert!(sent > 5 && errors + lists(&record).inside == sent, "{errors} of {sent}");
    let error =
        find_timeline_event(&record, "request/failed admin 5xx").expect("the deadline passes").first.as_secs_f64();
    assert!((180.0..180.2).contains(&error), "started after two minutes: {error}");
    let long_timeout = slow.set("api_server.request_timeout", "100s").run_to_end();
    assert_eq!(failure_count(&lists(&long_timeout), "5xx"), 0);
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// A LIST request holds memory while it is served. Too many concurrent LISTs get the API server OOM-killed, and the
/// server restarts.
#[test]
fn concurrent_large_lists_oom_kill_the_server() {
    let storm = with_admin_clients(base_scenario(30), 40)
        .set("admin.list_share", "1")
        .set("admin.interval", "exponential(20s)")
        .set("object_bytes.pod", "1500000") // 300 pods: 450 MB, 3.8 s of CPU
        .with_duration_minutes(20);
    let record = storm.run_to_end();
    let killed = find_timeline_event(&record, "server/out-of-memory").expect("sixteen gibibytes are not enough");
    assert!(
        killed.count >= 1
            && find_timeline_event(&record, "server/crash").is_some_and(|crash| crash.cause == Some(killed.id))
    );
    assert!(failure_count(request_stats(&record, "admin", "list"), "connection lost") > 5, "its connections are reset");
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
    let more_memory = storm.set("api_server.memory_gib", "1000").run_to_end();
    assert!(find_timeline_event(&more_memory, "server/out-of-memory").is_none());
}

/// Since Kubernetes 1.31, an API server responds to informers with 429 until its watch cache is initialized. The test
/// restarts both servers. The load balancer then has no healthy target, so it fails open and sends connections to
/// servers that are still initializing.
#[test]
fn new_server_rejects_informers_until_its_watch_cache_is_initialized() {
    let duration = Some(SimDuration::from_secs(10));
    let server_loss = |zone| Change::ApiServerLoss { zone: Some(ZoneId(zone)), lasts: duration };
    let restart = base_scenario(30)
        .pin_control_plane("a,b", "c", "b")
        .set("control_plane.first_lists_per_s", "10") // about 360 objects: 36 s to initialize
        .at(10, server_loss(0))
        .at(10, server_loss(1))
        .with_duration_minutes(20);
    let rejection_count = |record: &Record| -> u64 {
        let kubelets = record.clients.iter().filter(|client| client.class == "kubelet");
        kubelets.flat_map(|client| &client.verbs).map(|verb| failure_count(verb, "429")).sum()
    };
    let record = restart.run_to_end();
    assert!(rejection_count(&record) > 20, "30 kubelets are affected: {}", rejection_count(&record));
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
    assert_eq!(rejection_count(&restart.clone().set("watch_cache.refuses_until_filled", "false").run_to_end()), 0);
    let mut older = restart;
    older.plan.cluster.version.minor = 30;
    assert_eq!(rejection_count(&older.run_to_end()), 0, "before 1.31 it serves them");
}

/// Every change to an object costs API server CPU time for each client that watches the object.
#[test]
fn higher_cpu_cost_per_watch_event_raises_request_latency() {
    let baseline = base_scenario(300).with_duration_minutes(10);
    let (light, heavy) = (baseline.run_to_end(), baseline.set("api_server.watch_event_cpu", "120ms").run_to_end());
    let (light, heavy) = (p99_latency_ms(&light, "controllers"), p99_latency_ms(&heavy, "controllers"));
    assert!(heavy > light + 5.0, "{light} ms and {heavy} ms: 30 leases a second, one watcher each, on four cores");
}

/// A DELETE makes two etcd calls: a consistent read of the object, and then the write. The test sets the latency of
/// each call to 1 s, so a DELETE takes 2 s.
#[test]
fn deletion_reads_its_object_before_it_writes() {
    let mut churned =
        base_scenario(3).with_duration_minutes(10).set("etcd.backend", "journal").set("etcd.journal_latency", "1s");
    churned.plan.churn = 0.5;
    let record = churned.run_to_end();
    let median = |class, name| request_stats(&record, class, name).latency_s.expect("some succeed")[1];
    let (created, deleted) = (median("controllers", "create pod"), median("submitter", "delete any pod"));
    assert!((1.0..1.1).contains(&created) && (2.0..2.1).contains(&deleted), "{created} and {deleted}");
}
