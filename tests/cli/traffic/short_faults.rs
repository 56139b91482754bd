//! Tests short faults and the end of a run. A fault that is shorter than every timeout only delays requests. Requests
//! that still hang when a run ends count as failed.

use super::{RunResult, load_inline_scenario, run};

/// A lightly loaded StatefulSet that opens a new connection to a second workload for each request. Each request
/// therefore depends on the load balancer, a volume, DNS and the pod network.
const SHOP: &str = r#"warm_up = "0s"
deployments = [{ name = "web", kind = "StatefulSet", volume = "1Gi", replicas = 3 }, { name = "cart", replicas = 3 }]
calls = [{ from = "web", to = "cart", connections = "per-request", timeout = "20s" }]
traffic = [{ name = "web", rate = "60/s" }]
"#;

fn run_with_fault(fault: &str, times: &str, sets: &str) -> RunResult {
    let (kind, keys) = fault.split_once(' ').unwrap_or((fault, ""));
    let tables = format!("{SHOP}[[faults]]\nkind = '{kind}'\n{}", format!("{times}, {keys}").replace(", ", "\n"));
    run(&load_inline_scenario(&tables, &format!("duration=45s;{sets}")).unwrap_or_else(|errors| panic!("{errors}")))
}

#[test]
#[ignore = "slow"]
fn three_second_interruption_delays_requests_and_fails_none() {
    let faults = [
        "network.partition deployment = 'web'",
        "network.partition deployment = 'cart'",
        "network.partition zone = 'a'",
        "network.port_blackhole deployment = 'web'",
        "network.loss deployment = 'web', loss = '90%'",
        "network.loss loss = '100%'",
        "network.latency deployment = 'web', latency = '1s'",
        "zone.cut_off zone = 'a'",
        "zone.impair zone = 'a', loss = '20%', latency = '300ms'",
        "zone.slowdown zone = 'a', latency = '1s'",
        "volume.pause_io deployment = 'web'",
        "http.fault deployment = 'cart', delay = '1s'",
        "dns.error answer = 'silent'",
        "dns.slow by = '1m'",
    ];
    let entries = [
        "",
        "load_balancers.web.target_type=instance; traffic.web.connections=per-request",
        "load_balancers.web.type=nlb",
        "traffic.web.via=cluster-ip; traffic.web.connections=per-request",
    ];
    for fault in faults {
        for entry in entries {
            let result = run_with_fault(fault, "at = '20s', lasts = '3s'", entry);
            assert_eq!(result.0.failed_requests, [], "{fault} with {entry}");
            assert!(result.metric("traffic.latency.p99.during") > 0.9, "{fault} with {entry}");
        }
    }
}

#[test]
fn short_faults_off_the_request_path_fail_no_request() {
    for fault in [
        "kubelet.stop",
        "node.credentials_loss",
        "nat.loss",
        "eni.loss zone = 'a'",
        "apiserver.member_loss",
        "etcd.partition target = 'all'",
        "load_balancer.controller_down",
        "load_balancer.checks_fail share = '100%'",
        "dns.upstream_loss",
        "volume.stuck",
        "node.stress cpu = '100%'",
        "pod.stress deployment = 'web', cpu = '1'",
    ] {
        assert_eq!(run_with_fault(fault, "at = '20s', lasts = '3s'", "").0.failed_requests, [], "{fault}");
    }
}

#[test]
fn short_faults_that_kill_processes_still_fail_requests() {
    for fault in ["zone.power_loss zone = 'a'", "node.stop zone = 'a'", "volume.detach deployment = 'web'"] {
        assert!(run_with_fault(fault, "at = '20s', lasts = '3s'", "").metric("traffic.failed") > 20.0, "{fault}");
    }
}

#[test]
fn requests_that_hang_at_the_end_of_a_run_count_as_failed() {
    for fault in ["volume.pause_io deployment = 'web'", "network.partition deployment = 'cart'"] {
        let result = run_with_fault(fault, "at = '40s'", "traffic.web.arrivals=even");
        // Five seconds of requests, and those of the last 100 ms that were still in flight.
        result.assert_metric_in("traffic.open_at_end", 300.0..=306.0).assert_metric_in("traffic.failed", 300.0..=306.0);
        result.assert_metric_in("traffic.availability", 0.88..0.89);
        assert!(result.0.unfinished.contains(&"traffic.error_burst".to_owned()));
    }
}

#[test]
fn requests_in_flight_at_the_end_of_a_healthy_run_succeed() {
    let result = run(&load_inline_scenario(SHOP, "duration=20s; deployments.cart.service_time=1s").expect("a plan"));
    result.assert_metric_in("traffic.open_at_end", 35.0..90.0).assert_metric_in("traffic.failed", ..=0.0);
}

#[test]
fn api_requests_that_hang_at_the_end_count_as_failed() {
    let tables = "faults = [{ kind = 'etcd.partition', target = 'all', at = '56s' }]";
    run(&load_inline_scenario(tables, "duration=1m").expect("a plan")).assert_metric_in("api.availability", ..0.999);
}

#[test]
fn unfinished_image_pulls_count_toward_the_pull_time_percentiles() {
    let tables = r#"deployments = [{ name = "web", replicas = 1, image = "docker.io/library/web:1", image_size = "100Mi" }]
        faults = [{ kind = "aws_api.outage", service = "ecr.dkr", at = "20s" }, { kind = "registry.outage", at = "20s" }]
        changes = [{ kind = "deployment.update", deployment = "web", at = "1m" }]"#;
    let result = run(&load_inline_scenario(tables, "").unwrap_or_else(|errors| panic!("{errors}")));
    result.assert_metric_in("pods.image.p99", 230.0..240.0);
    assert!(result.0.unfinished.contains(&"pods.image.p99".to_owned()));
}
