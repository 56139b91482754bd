//! The lifecycle of an API server: how crashes, shutdowns and replacements affect its clients and the load balancer.

use crate::harness::{
    self, TestScenario, at_minute, base_scenario, failure_count, find_timeline_event, metric_value,
    optional_metric_value, request_stats,
};
use sim_eks::plan::{Change, Step, StorageChange, ZoneId};
use sim_eks::quantity::Tier;
use sim_kernel::{SimDuration, SimTime};

/// If the API server process crashes but its machine keeps running, the kernel resets the open connections and refuses
/// new ones. Clients move to another server within a second. Detecting a dead machine would take them much longer.
#[test]
fn crashed_server_resets_connections_and_refuses_new_ones_until_it_restarts() {
    let base = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .with_duration_minutes(20)
        .set("admin.interval", "200ms");
    let record = base.clone().at(10, Change::ApiServerCrash { zone: Some(ZoneId(0)) }).run_to_end();
    let reset = find_timeline_event(&record, "connection/reset kubelet").expect("open connections are reset");
    assert!(reset.first.saturating_since(at_minute(10)).as_secs_f64() < 0.1);
    assert!(metric_value(&record, "api.outage.kubelet") < 1.0, "{}", metric_value(&record, "api.outage.kubelet"));
    let refused = find_timeline_event(&record, "dial/refused eu-west-1a").expect("until it runs again");
    let restarted = find_timeline_event(&record, "API server in eu-west-1a is responding again")
        .expect("it starts by itself")
        .first;
    assert!((10.0..=30.0).contains(&restarted.saturating_since(at_minute(10)).as_secs_f64()));
    assert!(refused.last <= restarted);
    let gets = request_stats(&record, "admin", "get");
    assert_eq!(failure_count(gets, "dial timed out"), 0, "no dial waits for a dead address");
    assert_eq!(optional_metric_value(&record, "controllers.failover"), None, "the leaders in b keep renewing");
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// The load balancer keeps sending new connections to a target for 30 to 40 s after marking it unhealthy
/// (aws/containers-roadmap issue 470).
#[test]
fn terminated_server_resets_connections_but_the_nlb_briefly_keeps_routing_to_it() {
    let mut base = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .with_duration_minutes(20)
        .set("admin.interval", "100ms");
    base.plan.clients[0].count = 10;
    // Slow down failure detection, so that EKS replaces the server later.
    let slow = base.set("nlb.cross_zone", "true").set("control_plane.detection", "3m");
    let gone = slow.at(10, Change::ApiServerTermination { zone: Some(ZoneId(0)) });
    let record = gone.clone().run_to_end();
    let reset = find_timeline_event(&record, "connection/reset kubelet").expect("its kernel resets the connections");
    assert!(reset.first.saturating_since(at_minute(10)).as_secs_f64() < 0.1 && reset.count > 15, "{reset:?}");
    assert!(failure_count(request_stats(&record, "admin", "get"), "connection lost") > 0, "requests in flight fail");
    let last_hanging_dial = |record: &sim_eks::Record| {
        let dials = record.timeline.iter().filter(|event| event.kind == "dial/silent");
        dials.map(|event| event.last).max().expect("new flows reach the terminated instance")
    };
    let without_lag = last_hanging_dial(&gone.set("nlb.routing_lag", "0s").run_to_end());
    let later = last_hanging_dial(&record).saturating_since(without_lag).as_secs_f64();
    assert!((25.0..=45.0).contains(&later), "{later}");
    assert!(find_timeline_event(&record, "server/replaced eu-west-1a").is_some());
}

/// When an API server crashes, the scheduler and the controller managers on the same machine keep running, but cannot
/// reach the API over loopback. A leader among them steps down only if the API server does not restart within the lease
/// renew deadline of 10 s.
#[test]
fn colocated_leader_steps_down_only_if_its_crashed_api_server_restarts_slowly() {
    let base = base_scenario(6).pin_control_plane("a,b", "c", "a").with_duration_minutes(20);
    let crash = base.at(10, Change::ApiServerCrash { zone: None });
    let quick = crash.clone().set("api_server.restart_time", "5s").run_to_end();
    assert_eq!(optional_metric_value(&quick, "controllers.failover"), None, "renewed within the deadline");
    let slow = crash.set("api_server.restart_time", "60s").run_to_end();
    let stepped_down = find_timeline_event(&slow, "leadership/gives-up").expect("the holder cannot renew");
    let after = stepped_down.first.saturating_since(at_minute(10)).as_secs_f64();
    assert!((7.5..=10.1).contains(&after), "10 s after its last renewal: {after}");
    assert!(find_timeline_event(&slow, "leadership/acts kube-controller-manager eu-west-1b").is_some());
}

/// The API server crashes at time zero, so the leader's first lease renewal fails. The leader retries every 2 s, and
/// one retry would fall exactly on the renew deadline of 10 s. The leader steps down instead of sending that retry.
#[test]
fn leader_does_not_retry_exactly_at_its_renew_deadline() {
    let mut crash = base_scenario(3)
        .pin_control_plane("a,b", "c", "a")
        .with_duration_minutes(2)
        .set("api_server.restart_time", "60s");
    crash.plan.warm_up = SimDuration::ZERO;
    crash.plan.steps.push(Step { at: SimTime::ZERO, change: Change::ApiServerCrash { zone: Some(ZoneId(0)) } });
    for record in crash.with_engine_modes(|modes| modes.shuffle_ties = true).run_with_seeds(0..6) {
        assert!(find_timeline_event(&record, "leadership/gives-up").is_some());
        assert_eq!(request_stats(&record, "controllers", "renew leadership").abandoned, 0);
    }
}

/// `/readyz` checks etcd, so every API server is unhealthy while etcd has no quorum. The load balancer then resets the
/// connections and fails open, which means that it routes to all targets. A TCP health check does not detect the quorum
/// loss.
#[test]
fn quorum_loss_makes_targets_unhealthy_only_with_a_readyz_check() {
    let mut lost =
        base_scenario(30).pin_control_plane("a,b", "a", "a").with_external_clients().with_duration_minutes(20);
    for zone in [1, 2] {
        lost = lost.at(10, Change::EtcdMemberLoss { zone: Some(ZoneId(zone)), lasts: None });
    }
    let readyz_check = lost.run_to_end();
    for zone in ["a", "b"] {
        assert!(
            find_timeline_event(&readyz_check, &format!("marks the API server in eu-west-1{zone} unhealthy")).is_some()
        );
    }
    assert!(find_timeline_event(&readyz_check, "connection/reset kubelet").is_some());
    assert!(
        failure_count(request_stats(&readyz_check, "admin", "get"), "5xx") > 0,
        "it fails open: requests still reach the servers"
    );
    let tcp_check = lost.set("nlb.check_readyz", "false").run_to_end();
    assert!(find_timeline_event(&tcp_check, "nlb/unhealthy").is_none());
    assert!(find_timeline_event(&tcp_check, "connection/reset kubelet").is_none());
}

/// With `nlb.interval_from_end`, the health check interval starts when the previous check ends. Checks of an
/// unresponsive target are then one timeout plus one interval apart.
#[test]
fn dead_target_takes_longer_to_detect_if_the_interval_starts_when_a_health_check_ends() {
    let lost = base_scenario(3)
        .pin_control_plane("a,b", "c", "b")
        .with_duration_minutes(20)
        .set("nlb.unhealthy_threshold", "5")
        .set("control_plane.repair", "false");
    let lost = lost
        .set("nlb.health_check_interval", "10s")
        .at(10, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None });
    let detection_seconds = |scenario: &harness::TestScenario| {
        let record = scenario.run_to_end();
        let marked_unhealthy = find_timeline_event(&record, "nlb/unhealthy eu-west-1a").expect("found").first;
        marked_unhealthy.saturating_since(at_minute(10)).as_secs_f64()
    };
    for seed in 1..6 {
        let lost = lost.clone().seed(seed);
        assert!((50.0..=60.0).contains(&detection_seconds(&lost)), "4 x 10 s + 10 s after the first one");
        assert!(
            (90.0..=100.0).contains(&detection_seconds(&lost.set("nlb.interval_from_end", "true"))),
            "4 x 20 s + 10 s"
        );
    }
}

/// The API servers in a zone share that zone's endpoint address. When one server crashes, only the connections to that
/// server are reset.
#[test]
fn connections_to_a_zone_are_spread_over_its_api_servers() {
    let base =
        base_scenario(120).pin_control_plane("a,b", "c", "b").set("api_server.count", "6").with_duration_minutes(20);
    let record = base.clone().at(10, Change::ApiServerCrash { zone: Some(ZoneId(0)) }).run_to_end();
    let reset = find_timeline_event(&record, "connection/reset kubelet").expect("some are").count;
    assert!((8..=35).contains(&reset), "a sixth of 120 kubelets: {reset}");
    assert_eq!(record.placement.api_servers.len(), 6);
    let many_servers = base_scenario(30).set("api_server.count", "12").run_to_end();
    assert!(many_servers.balances.iter().all(|balance| balance.holds()), "{:?}", many_servers.balances);
}

/// Counts the API requests that failed with "connection refused", which means that the last address that the client
/// tried refused the connection. Requests from controllers are excluded.
fn count_refused_requests(record: &sim_eks::Record) -> u64 {
    let outside = record.clients.iter().filter(|client| client.class != "controllers");
    outside.flat_map(|client| &client.verbs).map(|verb| failure_count(verb, "connection refused")).sum()
}

/// EKS detects a failed API server instance and launches a replacement. If the original zone is down, the replacement
/// starts in another zone. The replacement becomes a load balancer target and receives connections. The old instance
/// does not restart when its zone recovers.
#[test]
fn server_in_a_failed_zone_is_replaced_in_another_zone() {
    let lost =
        base_scenario(60).pin_control_plane("a,b", "c", "b").with_zone_a_outage().set("control_plane.detection", "60s");
    let record = lost.clone().set("control_plane.launch_time", "300s").run_to_end();
    let replaced = find_timeline_event(&record, "server/replaced eu-west-1a eu-west-1c");
    assert_eq!(replaced.expect("zone c holds none").first.saturating_since(at_minute(10)).as_secs_f64(), 60.0);
    let new =
        find_timeline_event(&record, "API server in eu-west-1c is launched and running").expect("it starts").first;
    assert_eq!(new.saturating_since(at_minute(10)).as_secs_f64(), 360.0);
    assert!(find_timeline_event(&record, "dns/listed eu-west-1c").is_some_and(|listed| listed.first > new));
    assert!(find_timeline_event(&record, "API server in eu-west-1a is responding again").is_none(), "it was replaced");
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
    let unrepaired = lost.set("control_plane.repair", "false").run_to_end();
    assert!(find_timeline_event(&unrepaired, "server/replaced").is_none());
    assert!(find_timeline_event(&unrepaired, "API server in eu-west-1a is responding again").is_some());
}

/// A failed instance in a healthy zone is replaced in the same zone.
#[test]
fn failed_server_in_a_healthy_zone_is_replaced_in_that_zone() {
    let lost =
        base_scenario(30).pin_control_plane("a,b", "c", "a").at(10, Change::ApiServerLoss { zone: None, lasts: None });
    let record = lost.run_to_end();
    assert!(find_timeline_event(&record, "server/replaced eu-west-1a eu-west-1a").is_some());
    let launched = find_timeline_event(&record, "API server in eu-west-1a is launched and running").expect("replaced");
    let after = launched.first.saturating_since(at_minute(10)).as_secs_f64();
    assert!((120.0..1500.0).contains(&after), "medians of 60 s and 300 s: {after}");
}

/// No request fails in a graceful rolling restart if two conditions hold. First, the shutdown delay is at least the
/// longest time that the health checks need to detect a shutdown: (unhealthy threshold + 1) x interval. Second, each
/// server is healthy again before the next server stops.
#[test]
fn graceful_rolling_restart_fails_no_client_requests() {
    let base = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .with_duration_minutes(40)
        .set("nlb.health_check_interval", "10s");
    let restart = base.set("admin.interval", "500ms").set("dns.ttl", "5s").at(10, Change::RestartApiServers);
    let record = restart.set("control_plane.restart_gap", "180s").run_to_end();
    let exits = record.timeline.iter().filter(|event| event.text.contains("exits")).count();
    assert_eq!(exits, 2, "both restart");
    assert_eq!(count_refused_requests(&record), 0);
    assert_eq!(metric_value(&record, "api.availability.kubelet"), 1.0);
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// In an upgrade, EKS launches new API servers and waits until they pass their health checks. EKS then stops the old
/// servers one by one. Old and new versions run side by side for a while, and clients see almost no errors.
#[test]
fn upgrade_replaces_all_servers_with_almost_no_client_errors() {
    let upgrade = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .at(10, Change::UpgradeControlPlane);
    let record = upgrade.clone().run_to_end();
    let started_at = find_timeline_event(&record, "control-plane/update 1.35").expect("asked for").first;
    let ends = find_timeline_event(&record, "control-plane/updated 1.35").expect("it ends").first;
    let duration = ends.saturating_since(started_at).as_secs_f64() / 60.0;
    assert!((8.0..=27.0).contains(&duration), "{duration}");
    let new = record.timeline.iter().filter(|event| event.text.contains("is launched and running")).count();
    let gone = record.timeline.iter().filter(|event| event.text.contains("its instance is terminated")).count();
    assert_eq!((new, gone), (2, 2));
    assert_eq!(metric_value(&record, "api.availability.kubelet"), 1.0);
    assert!(metric_value(&record, "api.availability.admin") > 0.999);
    let shuffled = upgrade.with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
    assert_eq!(shuffled.timeline, record.timeline, "the order of ties does not matter");
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// Changing the control plane tier replaces the API servers and changes the price. EKS rejects other control plane
/// updates while the change is in progress.
#[test]
fn tier_change_replaces_servers_changes_the_price_and_blocks_other_updates() {
    let base = base_scenario(6)
        .pin_control_plane("a,b", "c", "b")
        .at(10, Change::ChangeTier { tier: "4xl".parse().expect("a tier") });
    let base = base.set("cost.date", "2026-12-01"); // the last day of standard support for 1.34
    let record = base.at(12, Change::UpgradeControlPlane).run_to_end();
    assert!(
        find_timeline_event(&record, "control plane update is rejected: another update is still replacing").is_some()
    );
    let ends = find_timeline_event(&record, "control-plane/updated 4xl").expect("it ends").first;
    let new = record.timeline.iter().filter(|event| event.text.contains("is launched and running")).count();
    assert_eq!(new, 3, "one server per zone");
    let after = at_minute(60).saturating_since(ends).as_secs_f64() / 3600.0;
    let counted = 55.0 / 60.0;
    let expected = 0.10 * (counted - after) + 7.0 * after;
    assert!((metric_value(&record, "cost.control_plane") - expected).abs() < 1e-6);
}

/// EKS rolls an upgrade back if the new servers do not become healthy.
#[test]
fn upgrade_is_rolled_back_if_new_servers_stay_unhealthy() {
    let upgrade = base_scenario(6)
        .pin_control_plane("a,b", "c", "b")
        .set("nlb.registration", "1h")
        .set("control_plane.roll_patience", "1m");
    let record = upgrade.with_duration_minutes(90).at(10, Change::UpgradeControlPlane).run_to_end();
    assert!(find_timeline_event(&record, "control-plane/returns").is_some());
    assert!(find_timeline_event(&record, "control-plane/updated 1.35").is_none());
    assert_eq!(metric_value(&record, "api.availability.kubelet"), 1.0, "the old servers keep serving");
}

/// EKS upgrades the control plane when support for its Kubernetes version ends, after a delay that the test sets to ten
/// minutes. The nodes keep their version.
#[test]
fn unsupported_version_is_upgraded_automatically() {
    let mut cluster =
        base_scenario(6).pin_control_plane("a,b", "c", "b").set("control_plane.forced_upgrade_delay", "10m");
    cluster.plan.cluster.version.minor = 32;
    let run_on_date = |day: &str, policy: &str| {
        cluster.clone().set("cost.date", day).set("control_plane.extended_support", policy).run_to_end()
    };
    let forced = "control-plane/update 1.32 1.33";
    let record = run_on_date("2027-03-23", "true");
    assert_eq!(find_timeline_event(&record, forced).expect("the end of support is reached").first, at_minute(10));
    assert!(find_timeline_event(&record, "control-plane/updated 1.33").is_some());
    assert!(find_timeline_event(&record, "nodes/older 1.32").is_some());
    assert_eq!(metric_value(&record, "nodes.versions_behind"), 1.0);
    assert_eq!(metric_value(&record, "api.availability.kubelet"), 1.0);
    let days = [("2027-03-22", "true"), ("2027-03-24", "true"), ("2026-03-23", "true"), ("2026-03-23", "false")];
    let was_forced = days.map(|(day, policy)| find_timeline_event(&run_on_date(day, policy), forced).is_some());
    assert_eq!(
        was_forced,
        [false, false, false, true],
        "only at the end of support, which is earlier without extended support"
    );
    let in_time = cluster.set("cost.date", "2027-03-23").set("control_plane.forced_upgrade_delay", "40m");
    assert!(
        find_timeline_event(&in_time.at(6, Change::UpgradeControlPlane).run_to_end(), forced).is_none(),
        "the user upgraded first"
    );
}

#[test]
fn kubelet_version_skew_is_limited_to_three_minor_versions() {
    let mut cluster = base_scenario(3)
        .pin_control_plane("a,b", "c", "b")
        .set("control_plane.upgrade_time", "10m")
        .with_duration_minutes(150);
    cluster.plan.cluster.version.minor = 30;
    let thrice =
        [5, 30, 55].into_iter().fold(cluster, |scenario, minute| scenario.at(minute, Change::UpgradeControlPlane));
    let record = thrice.clone().at(130, Change::UpgradeControlPlane).run_to_end();
    assert!(
        find_timeline_event(
            &record,
            "upgrade to 1.34 is rejected: node group general runs 1.30 and must be updated first"
        )
        .is_some()
    );
    assert_eq!(metric_value(&record, "nodes.versions_behind"), 3.0);
    let update = Change::UpdateNodeGroup { node_group: 0, max_unavailable: 3, force: false };
    let record = thrice.at(80, update).at(130, Change::UpgradeControlPlane).run_to_end();
    assert!(find_timeline_event(&record, "control-plane/updated 1.34").is_some());
    assert_eq!(metric_value(&record, "nodes.versions_behind"), 1.0);
}

/// A zone failure during an upgrade delays the upgrade, but does not stop it.
#[test]
fn zone_failure_delays_an_upgrade_in_progress() {
    let upgrade = base_scenario(30)
        .pin_control_plane("a,b", "c", "b")
        .at(6, Change::UpgradeControlPlane)
        .with_duration_minutes(120);
    let record = upgrade.with_zone_a_outage().run_to_end();
    let ends = find_timeline_event(&record, "control-plane/updated 1.35")
        .expect("the upgrade completes despite the zone failure")
        .first;
    assert!(ends > at_minute(14));
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// A zonal shift removes the API endpoint's address in that zone from DNS. Existing connections stay open.
#[test]
fn zonal_shift_moves_new_connections_but_not_established_ones() {
    let lasts = Some(SimDuration::from_mins(10));
    let shift = Change::ZonalShift { zone: ZoneId(0), lasts };
    let record = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .with_duration_minutes(30)
        .at(10, shift)
        .run_to_end();
    let gone = find_timeline_event(&record, "dns/withdrawn eu-west-1a").expect("withdrawn").first;
    assert!(gone.saturating_since(at_minute(10)).as_secs_f64() <= 30.0);
    assert!(find_timeline_event(&record, "dns/listed eu-west-1a").expect("listed again").first >= at_minute(20));
    assert!(find_timeline_event(&record, "API connection from a kubelet").is_none(), "open flows stay");
    assert_eq!(metric_value(&record, "api.availability"), 1.0);
}

/// TLS handshakes cost CPU time. In a reconnect storm, the handshakes queue for the API server's cores until clients
/// time out. The test gives each kubelet one watch instead of the default twelve, because reopening all those watches
/// would itself take a second of CPU time.
#[test]
#[ignore = "slow"]
fn reconnect_storm_queues_on_the_cores_of_the_remaining_server() {
    let base = base_scenario(300)
        .pin_control_plane("a,b", "c", "b")
        .with_duration_minutes(15)
        .set("api_server.cores", "1")
        .set("kubelet.lease_renew_interval", "1s")
        .set("informer.kubelet_watches", "1");
    let crash = base.at(10, Change::ApiServerCrash { zone: Some(ZoneId(0)) }).set("api_server.restart_time", "10m");
    let longest = |cpu: &str| {
        let record = crash.clone().set("connection.tls_cpu", cpu).run_to_end();
        request_stats(&record, "kubelet", "renew node lease").latency_s.expect("renewals")[3]
    };
    let (light, heavy) = (longest("1ms"), longest("7ms"));
    // About 150 kubelets dial for five informers each, and a handshake takes 6 ms longer in the second run. That adds
    // 4.5 s of CPU time. The kubelets' LIST requests take equally long in both runs, so they do not affect the difference.
    assert!((2.5..6.5).contains(&(heavy - light)), "750 handshakes of 7 ms on one core: {light} and {heavy}");
    let storm = crash.set("connection.tls_cpu", "200ms").run_to_end();
    assert!(find_timeline_event(&storm, "dial/handshake eu-west-1b").is_some());
}

/// The API server occasionally sends an HTTP/2 GOAWAY. The kubelet then opens a new connection, and no request fails.
#[test]
fn goaway_moves_clients_to_other_connections_without_an_error() {
    let base = base_scenario(60)
        .pin_control_plane("a,b", "c", "b")
        .with_duration_minutes(30)
        .set("connection.goaway_chance", "0.02");
    let record = base.run_to_end();
    assert_eq!(metric_value(&record, "api.availability"), 1.0);
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

/// The load balancer drops a connection that exceeds the idle timeout, and answers the next packet with a TCP reset.
/// Clients that send a ping every 30 s never reach the idle timeout.
#[test]
fn load_balancer_drops_a_flow_after_its_idle_timeout() {
    let quiet = base_scenario(12)
        .set("kubelet.lease_renew_interval", "7m")
        .set("node_lifecycle.grace_period", "20m")
        .with_duration_minutes(40);
    let quiet = quiet.set("kubelet.status_report_interval", "1d");
    let resets = |scenario: &harness::TestScenario| {
        find_timeline_event(&scenario.run_to_end(), "nlb/idle").map_or(0, |event| event.count)
    };
    assert_eq!(resets(&quiet), 0, "pings keep it alive");
    let without_pings = quiet.set("connection.read_idle", "1h");
    assert!(resets(&without_pings) >= 12, "{}", resets(&without_pings));
    assert_eq!(resets(&without_pings.set("nlb.idle_timeout", "500s")), 0);
}

/// EKS periodically evaluates the load on a control plane of the standard tier. If several consecutive evaluations find
/// an overload, EKS replaces the API servers with larger ones.
#[test]
#[ignore = "slow"]
fn standard_control_plane_scales_with_load() {
    let busy = base_scenario(120)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .set("admin.interval", "10ms")
        .set("admin.list_share", "0");
    let busy = busy.set("api_server.get_cpu", "60ms").set("scaling.delay", "6m").set("control_plane.launch_time", "1m");
    let record = busy.clone().with_duration_minutes(30).run_to_end();
    assert!(find_timeline_event(&record, "control-plane/scales standard").is_some());
    assert!(find_timeline_event(&record, "control plane scaling completes after").is_some());
    let fixed = busy.set("scaling.enabled", "false").with_duration_minutes(30).run_to_end();
    assert!(find_timeline_event(&fixed, "control-plane/scales").is_none());
}

/// A control plane cannot return to the standard tier if its etcd database is larger than 8 GB
/// (awsdocs/amazon-eks-user-guide).
#[test]
fn large_database_blocks_a_change_to_the_standard_tier() {
    let downgrade = |bytes| {
        let mut scenario =
            base_scenario(6).with_duration_minutes(40).set("control_plane.tier", "xl").set("etcd.quota_gb", "16");
        scenario = scenario.set("object_bytes.other", bytes);
        scenario.at(10, Change::ChangeTier { tier: Tier::Standard }).run_to_end()
    };
    let refused = downgrade("8100000000");
    assert!(find_timeline_event(&refused, "control-plane/too-large standard 8.10 8").is_some());
    assert!(find_timeline_event(&refused, "control plane tier change").is_none());
    assert!(find_timeline_event(&downgrade("7900000000"), "control-plane/update xl standard").is_some());
}

/// On a graceful shutdown, the scheduler releases its leader lease. The controller managers keep their leases, because
/// releasing them (KEP-5366) is off by default. So a standby controller manager must wait for the lease to expire.
#[test]
fn scheduler_releases_its_lease_on_shutdown_and_controller_manager_does_not() {
    let failover_seconds = |record: &sim_eks::Record, component: &str| -> f64 {
        let text = format!("{component} in ");
        let found = record
            .timeline
            .iter()
            .find(|event| event.text.contains(&text) && event.text.contains("becomes the leader"));
        let words: Vec<&str> = found.expect("a standby takes over").text.split(' ').collect();
        let duration = words[words.iter().position(|word| *word == "after").expect("the text has a duration") + 1];
        sim_eks::quantity::parse_duration(duration).expect("a duration").as_secs_f64()
    };
    let upgrade = base_scenario(6).pin_control_plane("a,b", "c", "b").at(10, Change::UpgradeControlPlane);
    let record = upgrade.run_to_end();
    let [scheduler, controllers] =
        ["kube-scheduler", "kube-controller-manager"].map(|name| failover_seconds(&record, name));
    assert!(scheduler < 9.0, "a standby's next poll, and its lists: {scheduler}");
    assert!((12.0..27.0).contains(&controllers), "{controllers}");
    let kept = upgrade.clone().set("leader_election.scheduler_releases", "false").run_to_end();
    assert!(failover_seconds(&kept, "kube-scheduler") > 12.0);
    let released = upgrade.set("leader_election.controllers_release", "true").run_to_end();
    assert!(failover_seconds(&released, "kube-controller-manager") < 9.0);
}

/// The control plane tier determines etcd's quota and the client rate limits of the control plane components.
#[test]
fn tier_change_applies_its_rate_limits_and_etcd_quota() {
    let with_tier_change = |scenario: TestScenario, tier: Option<Tier>| match tier {
        Some(tier) => scenario.at(6, Change::ChangeTier { tier }),
        None => scenario,
    };
    // Scales up by 2,400 pods at minute 40. Returns the duration of the scale-up as a number of time series intervals.
    let scale_up_windows = |tier| {
        let scenario =
            with_tier_change(base_scenario(300).pin_control_plane("a,b", "c", "b").with_duration_minutes(60), tier);
        let record = scenario.at(40, Change::ScaleDeployment { deployment: 0, replicas: 5400 }).run_to_end();
        let serving = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
        let from = (40.0 * 60.0 / serving.window_s) as usize;
        serving.values[from..].iter().flatten().filter(|pods| **pods < 5390.0).count()
    };
    let (standard, larger) = (scale_up_windows(None), scale_up_windows(Some(Tier::Xl)));
    assert!(standard > 2 * larger, "20 creations a second, or 180: {standard} and {larger} windows");
    let run_filling_etcd = |tier| {
        let scenario =
            with_tier_change(base_scenario(6).with_duration_minutes(60).set("object_bytes.other", "7900000000"), tier);
        let what = StorageChange::Fill { per_second: 10, object_bytes: 100_000 };
        scenario.at(40, Change::EtcdStorage { what, lasts: Some(SimDuration::from_mins(10)) }).run_to_end()
    };
    assert!(find_timeline_event(&run_filling_etcd(None), "etcd/alarm 8.00").is_some());
    assert!(find_timeline_event(&run_filling_etcd(Some(Tier::Xl)), "etcd/alarm").is_none(), "16 GB");
}

/// A zonal shift can move traffic away from only one zone at a time (Elastic Load Balancing user guide, zonal shift).
#[test]
fn traffic_is_shifted_away_from_one_zone_at_a_time() {
    let lasts = Some(SimDuration::from_mins(10));
    let both = base_scenario(6)
        .pin_control_plane("a,b", "c", "b")
        .with_duration_minutes(30)
        .at(10, Change::ZonalShift { zone: ZoneId(0), lasts });
    let record = both.at(12, Change::ZonalShift { zone: ZoneId(1), lasts }).run_to_end();
    assert!(find_timeline_event(&record, "nlb/shift-refused eu-west-1b").is_some());
    assert!(
        find_timeline_event(&record, "nlb/shift-ends eu-west-1a").is_some()
            && find_timeline_event(&record, "etcd/goes-home eu-west-1b").is_none()
    );
}

#[test]
fn change_to_the_current_tier_is_rejected() {
    let record = base_scenario(6).at(10, Change::ChangeTier { tier: "standard".parse().expect("a tier") }).run_to_end();
    assert!(
        find_timeline_event(&record, "already on this tier").is_some()
            && find_timeline_event(&record, "begins").is_none()
    );
}
