//! The effect of a zone outage on user requests.

use super::{RunResult, load, load_inline_scenario, run, shop_manifests};
use sim_eks::record::FailureCause::{BalancerUnreachable, NoEndpoint, NoTarget, QueueFull, ZoneDark};

/// The `--set` overrides for these tests. They keep the control plane outside zone a and disable node replacement. They
/// also make the load balancer take exactly 60 s to remove a failed zone from DNS.
const COMMON_SETTINGS: &str =
    "placement.api_server_zones=b,c; placement.etcd_leader_zone=b; placement.controllers_zone=b;
    elb.zone_detection=60s; node_group.replace_instances=false; duration=10m; warm_up=30s";

/// Runs a scenario in which zone a loses power at 60 s. The traffic is 100 requests/s, and each pod can serve 20
/// requests/s.
fn run_zone_outage(sets: &str) -> RunResult {
    let tables = r#"deployments = [{ name = "web", workers = 2, queue = 20, service_time = "100ms" }]
        traffic = [{ name = "web", rate = "100/s" }]
        faults = [{ kind = "zone.power_loss", zone = "a", at = "1m" }]"#;
    let result = run(&load_inline_scenario(tables, &format!("{COMMON_SETTINGS}; {sets}")).expect("a plan"));
    result.assert_metric_in("traffic.failed.before", ..=0.0);
    result
}

#[test]
fn errors_end_within_the_detection_time_with_zone_spread_and_headroom() {
    let result = run_zone_outage("deployments.web.replicas=12; deployments.web.spread_zones=true");
    // The ALB stops using the failed pods after two health checks 15 s apart, plus a timeout of 5 s.
    assert!((80.0..=95.0).contains(&result.last_failure_time(ZoneDark)), "{}", result.last_failure_time(ZoneDark));
    // At the load balancer's address in the failed zone, only open connections fail. New ones move on to another.
    result.assert_metric_in("traffic.error_burst", 20.0..36.0);
    assert!(result.0.failed_requests.iter().all(|failed| [ZoneDark, BalancerUnreachable].contains(&failed.cause)));
}

#[test]
fn overload_lasts_until_pods_are_replaced_without_headroom() {
    let result = run_zone_outage("deployments.web.replicas=6");
    let (evicted, healthy, overload_end) = (
        result.first_event_time("pod/evicted"),
        result.first_event_time("traffic/healthy"),
        result.last_failure_time(QueueFull),
    );
    assert!(
        evicted > 400.0 && healthy > evicted && (healthy - 1.0..healthy + 25.0).contains(&overload_end),
        "{healthy} {overload_end}"
    );
}

#[test]
fn service_is_down_if_all_replicas_are_in_the_failed_zone() {
    let result = run_zone_outage(
        r#"deployments.web.replicas=9; deployments.web.node_selector={ "topology.kubernetes.io/zone" = "eu-west-1a" }"#,
    );
    result.assert_metric_in("traffic.worst_minute", ..=0.0).assert_metric_in("traffic.availability.during", ..0.02);
    assert!(
        result.last_failure_time(NoTarget) > 599.0 && result.0.unfinished.contains(&"traffic.error_burst".to_owned())
    );
}

#[test]
#[ignore = "slow"]
fn changing_a_timeout_moves_the_matching_outage_stage_by_the_same_amount() {
    let shop_with = |sets: &str| {
        let sets =
            format!("{COMMON_SETTINGS}; faults.0.at=1m; traffic.frontend.rate=20/s; app_client.dead_after=20s;{sets}");
        run(&load("az-failure", &shop_manifests(), &sets).expect("a plan"))
    };
    let baseline = shop_with("");
    let order = [
        "zone/dark",
        "traffic/failing",
        "node/not-ready",
        "traffic/endpoint-removed",
        "pod/evicted",
        "traffic/endpoint-added",
        "traffic/recovered",
    ];
    assert!(
        order.map(|kind| baseline.first_event_time(kind)).is_sorted(),
        "{:?}",
        order.map(|kind| baseline.first_event_time(kind))
    );
    let assert_shifts = |set: &str, value_of: &dyn Fn(&RunResult) -> f64, by: f64| {
        let moved = value_of(&shop_with(set)) - value_of(&baseline);
        assert!((moved - by).abs() < 8.0, "{set} moves it by {moved} s, not by {by} s");
    };
    let burst = |result: &RunResult| result.metric("traffic.error_burst");
    assert_shifts("node_lifecycle.toleration=120s", &burst, -180.0);
    assert_shifts("node_lifecycle.grace_period=110s", &burst, 60.0);
    assert_shifts("pod.endpoint_propagation=32s", &|result| result.last_failure_time(NoEndpoint), 30.0);
    assert_shifts("elb.zone_detection=20s", &|result| result.first_event_time("traffic/left-dns"), -40.0);
    // Without keep-alive pings, callers take longer to notice a dead gRPC connection than any of the timers above.
    // `app_client.dead_after` is that detection time, so it determines how long the errors last.
    let stuck = shop_with("app_client.dead_after=480s");
    stuck.assert_metric_in("traffic.error_burst", 475.0..495.0);
    // The event `connection-kept` can come slightly after the first `endpoint-removed`. The zone's endpoints are
    // removed a few milliseconds apart, and the first pod to be removed may have no open connection.
    let kept_after =
        stuck.first_event_time("traffic/connection-kept") - stuck.first_event_time("traffic/endpoint-removed");
    assert!((0.0..0.1).contains(&kept_after), "{kept_after}");
}

#[test]
fn health_checks_decide_how_long_dead_pods_get_requests() {
    let last = |sets: &str| {
        run_zone_outage(&format!("deployments.web.replicas=12; {sets}")).last_failure_time(ZoneDark) - 60.0
    };
    assert!((7.0..=12.0).contains(&last("alb.check_interval=5s; alb.check_timeout=2s")));
    // If the ALB needs ten failed health checks, Kubernetes reacts first: the node becomes NotReady and its pods are
    // deregistered.
    assert!((40.0..=70.0).contains(&last("alb.unhealthy_threshold=10")));
}

#[test]
fn zonal_shift_moves_traffic_away_from_a_slow_zone() {
    let tables = r#"cluster.zonal_shift = true
        deployments = [{ name = "web", replicas = 6 }]
        traffic = [{ name = "web", rate = "20/s" }]
        faults = [{ kind = "zone.impair", zone = "a", latency = "200ms", loss = "0%", at = "10s" }]"#;
    let run_with = |sets: &str| run(&load_inline_scenario(tables, &format!("warm_up=4m; {sets}")).expect("a plan"));
    run_with("zonal_shift.autoshift=false").assert_metric_in("traffic.latency.p95", 0.4..);
    run_with("zonal_shift.detection=10s").assert_metric_in("traffic.latency.p99", ..0.2);
}
