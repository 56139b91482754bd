//! The effect of pod and node faults on requests, and the errors for invalid faults.

use super::{RunResult, load_inline_scenario, run};
use crate::support::TestDir;

/// Four pods that together serve 100 requests/s over persistent connections. Each request takes 10 ms.
const WEB: &str = r#"warm_up = "0s"
deployments = [{ name = "web", replicas = 4, cpu = "100m", service_time = "10ms" }]
traffic = [{ name = "web", rate = "100/s" }]
"#;
const CONNECTION_PER_REQUEST: &str = "traffic.web.via=cluster-ip; traffic.web.connections=per-request";
const WITH_READINESS_PROBE: &str = "deployments.web.readiness_probe.timeout=1s";

/// Returns the `WEB` scenario with a `[[faults]]` table for each of `faults`. A fault is written like `network.loss
/// deployment = 'web', loss = '4%'`. Every fault lasts from just after 1m until just before 3m.
fn scenario_with_faults(faults: &[&str]) -> String {
    let table = |fault: &&str| {
        let (kind, keys) = fault.split_once(' ').unwrap_or((fault, ""));
        format!("[[faults]]\nkind = '{kind}'\nat = '60.001s'\nlasts = '119.998s'\n{}\n", keys.replace(", ", "\n"))
    };
    WEB.to_owned() + &faults.iter().map(table).collect::<String>()
}

fn run_with_faults(faults: &[&str], sets: &str) -> RunResult {
    run(&load_inline_scenario(&scenario_with_faults(faults), sets).unwrap_or_else(|errors| panic!("{errors}")))
}

/// Asserts that a latency quantile rises by `increase` seconds during the faults and recovers afterwards. A tolerance
/// of 5 % allows for the resolution of the latency histogram.
#[track_caller]
fn assert_latency_increase(result: &RunResult, quantile: &str, increase: f64) {
    let name = format!("traffic.latency.{quantile}");
    let baseline = result.metric(&format!("{name}.before"));
    result.assert_metric_in(&format!("{name}.during"), 0.95 * (baseline + increase)..1.05 * (baseline + increase));
    result.assert_metric_in(&format!("{name}.after"), ..1.05 * baseline);
}

#[test]
fn pod_and_node_latency_faults_add_up_on_each_round_trip() {
    let faults = ["network.latency deployment = 'web', latency = '200ms'", "network.latency latency = '100ms'"];
    assert_latency_increase(&run_with_faults(&faults, ""), "p50", 0.3);
    // The TCP handshake and the request are each delayed by 0.3 s. The DNS query before them is delayed by 0.1 s,
    // because the fault also affects the nodes that run CoreDNS.
    assert_latency_increase(&run_with_faults(&faults, CONNECTION_PER_REQUEST), "p50", 0.3 + 0.3 + 0.1);
}

#[test]
fn lost_packet_costs_a_retransmission_timeout() {
    // Each request needs two round trips. So 8 % of the requests lose one packet, and 0.5 % lose more than one.
    let result = run_with_faults(&["network.loss deployment = 'web', loss = '4%'"], CONNECTION_PER_REQUEST);
    assert_latency_increase(&result, "p50", 0.0);
    assert_latency_increase(&result, "p95", 0.2);
}

#[test]
fn zone_slowdown_delays_only_requests_within_that_zone() {
    let result = run_with_faults(&["zone.slowdown zone = 'a', latency = '200ms'"], CONNECTION_PER_REQUEST);
    assert_latency_increase(&result, "p50", 0.0);
    assert_latency_increase(&result, "p99", 0.4);
}

#[test]
fn probes_detect_a_blackholed_port_but_not_a_partition() {
    let sets = format!("{CONNECTION_PER_REQUEST}; {WITH_READINESS_PROBE}");
    // One of the four pods is affected, so a quarter of the requests fail. With a blackholed port, requests fail until
    // the third readiness probe has failed and kube-proxy has synced. With a partition, the pod stays Ready, and
    // requests fail for 105 s of the fault's 120 s. They succeed in the last 15 s, because TCP retransmits the SYN and
    // the fifth SYN is sent after the partition ends.
    for (kind, failed) in [("network.partition", 2_470.0..2_780.0), ("network.port_blackhole", 450.0..900.0)] {
        run_with_faults(&[&format!("{kind} deployment = 'web', count = 1")], &sets)
            .assert_metric_in("traffic.failed", failed)
            .assert_metric_in("traffic.failed.after", ..=0.0);
    }
}

#[test]
fn webhook_times_out_behind_a_slow_link() {
    let sets = "traffic=[]; webhooks=[{ name = 'guard', deployment = 'web', timeout = '2s' }];
        changes=[{ kind = 'deployment.scale', deployment = 'coredns', replicas = 3, at = '70s' }]";
    run_with_faults(&["network.latency deployment = 'web', latency = '1s'"], sets)
        .assert_metric_in("workload.growth", 1.0..30.0);
    run_with_faults(&["network.latency deployment = 'web', latency = '3s'"], sets)
        .assert_metric_in("workload.growth", 110.0..);
}

#[test]
fn http_aborts_are_independent_and_delays_occupy_no_worker() {
    let abort = "http.fault deployment = 'web', abort = '20%'";
    run_with_faults(&[abort, abort], "")
        .assert_metric_in("traffic.availability.during", 0.626..0.654)
        .assert_metric_in("traffic.failed.after", ..=0.0);
    assert_latency_increase(
        &run_with_faults(
            &["http.fault deployment = 'web', delay = '2s'"],
            &format!("{CONNECTION_PER_REQUEST}; deployments.web.workers=4"),
        ),
        "p50",
        2.0,
    );
}

#[test]
fn dns_faults_affect_new_connections() {
    assert_latency_increase(&run_with_faults(&["dns.slow by = '500ms'"], CONNECTION_PER_REQUEST), "p50", 0.5);
    run_with_faults(&["dns.error share = '50%'"], CONNECTION_PER_REQUEST)
        .assert_metric_in("traffic.availability.during", 0.486..0.514);
    // The resolver retries once if it gets no response, so a lookup fails with a probability of 50 % × 50 %.
    run_with_faults(&["dns.error share = '50%', answer = 'silent'"], CONNECTION_PER_REQUEST)
        .assert_metric_in("traffic.availability.during", 0.738..0.762);
}

#[test]
fn cpu_stress_throttles_a_server_that_needs_more_than_the_remaining_cpu() {
    // Each pod needs 200m of CPU: 25 requests/s at 8 ms each.
    let busy = "deployments.web.cpu_per_request=8ms";
    let pod_stress = "pod.stress deployment = 'web', cpu = 4";
    let is_overloaded = |fault, more: &str| {
        run_with_faults(&[fault], &format!("{busy}; {more}")).metric("traffic.latency.p50.during") > 1.0
    };
    // With `pod.stress`, the server competes with four stress threads in its container, so it gets a fifth of the CPU
    // limit. With `node.stress`, the pod gets only as much CPU as it requests.
    assert!(is_overloaded(pod_stress, "deployments.web.cpu_limit=800m"));
    assert!(!is_overloaded(pod_stress, "deployments.web.cpu_limit=1300m"));
    assert!(is_overloaded("node.stress cpu = '100%'", "deployments.web.cpu=160m"));
    assert!(!is_overloaded("node.stress cpu = '100%'", "deployments.web.cpu=260m"));
}

#[test]
fn hpa_sees_pod_stress_with_and_without_traffic() {
    let sets = "deployments.web.hpa_min=4; deployments.web.hpa_max=20; deployments.web.hpa_target=50%";
    for traffic in ["traffic.web.rate=1/s", "traffic=[]; deployments.web.load=1m"] {
        // The four pods use 95m each and the HPA's target is 50m per pod, so the HPA scales to eight pods.
        let result = run_with_faults(&["pod.stress deployment = 'web', cpu = '95m'"], &format!("{sets}; {traffic}"));
        let scaled: Vec<_> = result.0.timeline.iter().filter(|event| event.kind == "deployment/autoscaled").collect();
        assert!(matches!(scaled[..], [only] if only.text.contains("from 4 to 8 pods")), "{scaled:?}");
    }
}

#[test]
fn container_is_oom_killed_only_above_its_in_flight_limit() {
    let oom = "pod.oom deployment = 'web', in_flight = 20";
    run_with_faults(&[oom], "").assert_metric_in("memory.killed", ..=0.0);
    // The slowdown adds 25 in-flight requests per second to each pod. Each pod therefore exceeds the limit of 20 within
    // a second.
    let result = run_with_faults(&[oom, "deployment.impair deployment = 'web', slowdown = '200x'"], "");
    assert!((60.5..62.5).contains(&result.assert_metric_in("memory.killed", 4.0..).first_event_time("memory/limit")));
}

#[test]
fn pod_on_a_paused_volume_stops_responding_and_then_recovers() {
    let sets = format!(
        "{CONNECTION_PER_REQUEST}; {WITH_READINESS_PROBE}; deployments.web.kind=StatefulSet; deployments.web.volume=1Gi"
    );
    run_with_faults(&["volume.pause_io deployment = 'web', count = 1"], &sets)
        .assert_metric_in("traffic.failed.timeout", 450.0..900.0)
        .assert_metric_in("workload.recovery", 120.0..135.0);
}

#[test]
fn repeated_fault_selects_new_pods_each_time() {
    let kills = "faults=[{ kind = 'pod.kill', deployment = 'web', count = 2, at = 'PT1M', repeat = 3, every = '1m' }]";
    run_with_faults(&[], kills).assert_metric_in("pods.recreated", 6.0..=6.0);
}

#[test]
fn stop_condition_ends_a_fault_and_its_measurement_window() {
    let stop = "stop_conditions=[{ measure = 'traffic.availability', below = '95%', for = '30s' }]";
    let result = run_with_faults(&["http.fault deployment = 'web', abort = '100%'"], stop);
    assert!((80.0..91.0).contains(&result.first_event_time("fault/ends")));
    result.assert_metric_in("traffic.availability.during", ..0.34).assert_metric_in("traffic.failed.after", ..=0.0);
}

#[test]
fn fault_without_a_target_is_reported() {
    for (fault, sets) in [
        ("http.fault deployment = 'coredns', abort = '5%'", ""),
        ("network.latency deployment = 'web', latency = '1s'", "traffic=[]"),
        ("network.partition deployment = 'web'", "deployments.web.replicas=0"),
        ("node.stop zone = 'b'", "cluster.node_groups=[{ name = 'general', desired = 2, zones = ['a'] }]"),
    ] {
        assert_eq!(run_with_faults(&[fault], sets).first_event_time("fault/no-target").round(), 60.0, "{fault}");
    }
}

#[test]
#[ignore = "slow"]
fn summary_names_the_fault() {
    let dir = TestDir::new();
    let head = "duration = '4m'\nreplications = 2\ncluster.node_groups = [{ name = 'general', desired = 3 }]";
    let objectives = "objectives = { 'traffic.latency.p99' = '<= 500ms', 'traffic.availability' = '>= 99%' }";
    let faults = scenario_with_faults(&["http.fault deployment = 'web', abort = '50%', delay = '1s'"]);
    dir.write("own.toml", &format!("{head}\n{objectives}\n{faults}"));
    let summary = dir.run("run own.toml --quiet").1.split_whitespace().collect::<Vec<_>>().join(" ");
    let (reasons, _) = summary.split_once("effects:").expect("the headline");
    assert_eq!(
        reasons.matches("all web pods abort 50 % of requests and delay responses by 1s").count(),
        1,
        "{summary}"
    );
    assert!(reasons.contains("target >= 99%, for the same reason"), "{summary}");
}

#[test]
fn invalid_faults_are_rejected_with_a_hint() {
    for (fault, message) in [
        ("network.corrupt", "use network.loss"),
        ("clock.skew", "clock skew is not simulated"),
        ("node.drain", "it belongs under [[changes]]"),
        ("network.loss loss = '101%'", "loss: expected a percentage above 0% and up to 100%, found \"101%\""),
        ("network.latency latency = '2h'", "to 1h, found 2h"),
        ("network.partition deployment = 'web', node_group = 'general'", "targets either nodes or pods"),
        ("disk.fill share = '5%', count = 1", "count: cannot be set together with share"),
        ("pod.stress deployment = 'web'", "set cpu, memory or both"),
        ("node.taint taint = 'chaos'", "key=value:effect"),
        ("volume.detach deployment = 'web'", "web has no volume"),
        ("dns.error repeat = 2", "every: missing required key"),
        ("dns.error repeat = 5, every = '1m'", "leaves time for only 4"),
        ("sts.outage repeat = 2, every = '1m'", "the fault repeats while STS is still down"),
    ] {
        let errors = load_inline_scenario(&scenario_with_faults(&[fault]), "").expect_err(fault);
        assert!(errors.contains(message), "{fault}: {errors}");
    }
}
