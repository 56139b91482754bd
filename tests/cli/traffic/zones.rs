//! What users see when a zone goes dark.

use super::{Seen, load, run, shop, written};
use sim_eks::record::FailureCause::{BalancerUnreachable, NoEndpoint, NoTarget, QueueFull, ZoneDark};

/// The control plane is elsewhere, the load balancer's address leaves DNS after a known time, and no node is replaced.
const PINNED: &str = "placement.api_server_zones=b,c; placement.etcd_leader_zone=b; placement.controllers_zone=b;
    elb.zone_detection=60s; node_group.replace_instances=false; duration=10m; warm_up=30s";

/// Zone a goes dark at 60 s under 100 requests a second; a pod can answer 20.
fn zone_lost(sets: &str) -> Seen {
    let tables = r#"deployments = [{ name = "web", workers = 2, queue = 20, service_time = "100ms" }]
        traffic = [{ name = "web", rate = "100/s" }]
        faults = [{ kind = "zone.power_loss", zone = "a", at = "1m" }]"#;
    let seen = run(&written(tables, &format!("{PINNED}; {sets}")).expect("a plan"));
    seen.has("traffic.failed.before", ..=0.0);
    seen
}

#[test]
fn with_spread_and_room_the_burst_ends_within_the_detection_time() {
    let seen = zone_lost("deployments.web.replicas=12; deployments.web.spread_zones=true");
    // Two checks 15 s apart, and a time-out of 5 s.
    assert!((80.0..=95.0).contains(&seen.last_failure(ZoneDark)), "{}", seen.last_failure(ZoneDark));
    // The address in the zone: 60 s to leave DNS, and a TTL of 60 s.
    seen.has("traffic.error_burst", 60.0..121.0);
    assert!(seen.0.failed_requests.iter().all(|failed| [ZoneDark, BalancerUnreachable].contains(&failed.cause)));
}

#[test]
fn with_exactly_enough_pods_overload_lasts_until_capacity_comes() {
    let seen = zone_lost("deployments.web.replicas=6");
    let (evicted, healthy, over) =
        (seen.first("pod/evicted"), seen.first("traffic/healthy"), seen.last_failure(QueueFull));
    assert!(
        evicted > 400.0 && healthy > evicted && (healthy - 1.0..healthy + 25.0).contains(&over),
        "{healthy} {over}"
    );
}

#[test]
fn with_all_replicas_in_the_lost_zone_there_is_an_outage() {
    let seen = zone_lost(
        r#"deployments.web.replicas=9; deployments.web.node_selector={ "topology.kubernetes.io/zone" = "eu-west-1a" }"#,
    );
    seen.has("traffic.worst_minute", ..=0.0).has("traffic.availability.during", ..0.02);
    assert!(seen.last_failure(NoTarget) > 599.0 && seen.0.unfinished.contains(&"traffic.error_burst".to_owned()));
}

#[test]
fn each_timer_moves_its_part_of_the_shops_error_burst() {
    let shop_with = |sets: &str| {
        let sets = format!("{PINNED}; faults.0.at=1m; traffic.frontend.rate=20/s; app_client.dead_after=20s;{sets}");
        run(&load("az-failure", &shop(), &sets).expect("a plan"))
    };
    let usual = shop_with("");
    let order = [
        "zone/dark",
        "traffic/failing",
        "node/not-ready",
        "traffic/endpoint-removed",
        "pod/evicted",
        "traffic/endpoint-added",
        "traffic/recovered",
    ];
    assert!(order.map(|kind| usual.first(kind)).is_sorted(), "{:?}", order.map(|kind| usual.first(kind)));
    let moves = |set: &str, what: &dyn Fn(&Seen) -> f64, by: f64| {
        let moved = what(&shop_with(set)) - what(&usual);
        assert!((moved - by).abs() < 8.0, "{set} moves it by {moved} s, not by {by} s");
    };
    let burst = |seen: &Seen| seen.value("traffic.error_burst");
    moves("node_lifecycle.toleration=120s", &burst, -180.0);
    moves("node_lifecycle.grace_period=110s", &burst, 60.0);
    moves("pod.endpoint_propagation=32s", &|seen| seen.last_failure(NoEndpoint), 30.0);
    moves("elb.zone_detection=20s", &|seen| seen.first("traffic/left-dns"), -40.0);
    // Without keep-alive pings, the callers' gRPC connections outlast all of that.
    let stuck = shop_with("app_client.dead_after=480s");
    stuck.has("traffic.error_burst", 475.0..495.0);
    // The pods of the zone are removed within milliseconds of each other, and not all of them have a connection.
    let kept_after = stuck.first("traffic/connection-kept") - stuck.first("traffic/endpoint-removed");
    assert!((0.0..0.1).contains(&kept_after), "{kept_after}");
}

#[test]
fn health_checks_decide_how_long_dead_pods_get_requests() {
    let last = |sets: &str| zone_lost(&format!("deployments.web.replicas=12; {sets}")).last_failure(ZoneDark) - 60.0;
    assert!((7.0..=12.0).contains(&last("alb.check_interval=5s; alb.check_timeout=2s")));
    // Slow checks are overtaken by NotReady and the deregistration that follows it.
    assert!((40.0..=70.0).contains(&last("alb.unhealthy_threshold=10")));
}

#[test]
fn a_zonal_shift_takes_users_away_from_a_slow_zone() {
    let tables = r#"cluster.zonal_shift = true
        deployments = [{ name = "web", replicas = 6 }]
        traffic = [{ name = "web", rate = "20/s" }]
        faults = [{ kind = "zone.impair", zone = "a", latency = "200ms", loss = "0%", at = "10s" }]"#;
    let with = |sets: &str| run(&written(tables, &format!("warm_up=4m; {sets}")).expect("a plan"));
    with("zonal_shift.autoshift=false").has("traffic.latency.p95", 0.4..);
    with("zonal_shift.detection=10s").has("traffic.latency.p99", ..0.2);
}
