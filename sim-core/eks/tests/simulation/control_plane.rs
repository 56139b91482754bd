//! Tests how control plane failures affect API clients, and which timeouts determine the impact.

use crate::harness::{
    self, at_minute, base_scenario, failure_count, find_timeline_event, metric_value, optional_metric_value,
    request_stats,
};
use sim_eks::plan::{Change, ZoneId};
use sim_kernel::{Distribution, SimDuration};

/// The latency of a write without load is the sum of its parts: network delay, API server CPU time and etcd.
#[test]
fn write_latency_without_load_is_the_sum_of_its_components() {
    let baseline = base_scenario(3)
        .set("network.rtt_in_zone", "0.2ms")
        .set("network.rtt_between_zones", "1ms")
        .without_jitter()
        .with_duration_minutes(20);
    let record = baseline.pin_control_plane("a,b", "a", "a").run_to_end();
    let latency = request_stats(&record, "controllers", "renew leadership").latency_s.expect("renewals");
    // CPU times in ms: the API server's update, etcd's request and proposal, one iteration of its Raft loop, applying
    // one entry, and receiving one message from another process.
    let (update, request, proposal, iteration, apply, message) = (0.68, 0.04, 0.11, 0.05, 0.02, 0.075);
    let loopback = 0.08;
    let quorum = iteration + 1.0 + 2.0 * message + 0.55; // a follower's round trip and its fsync
    let direct = loopback + update + 0.2 + request + proposal + message + quorum + iteration + apply;
    let forwarded = 4.0 * 0.5 + 2.0 * message + 2.0 * iteration + apply; // to a follower, to the leader, and back
    let through_a_follower = loopback + update + request + proposal + quorum + forwarded;
    let mean_ms = latency[0] * 1e3;
    assert!(
        (direct - 0.02..=through_a_follower + 0.02).contains(&mean_ms),
        "{direct} <= {mean_ms} <= {through_a_follower}"
    );
    let expected = (direct + 2.0 * through_a_follower) / 3.0;
    assert!((mean_ms - expected).abs() < 0.1, "{mean_ms} against {expected}: two calls in three go through a follower");
}

#[test]
fn requests_succeed_and_leases_renew_every_ten_seconds_without_faults() {
    let record = base_scenario(60).with_external_clients().run_to_end();
    assert_eq!(metric_value(&record, "api.availability"), 1.0);
    let renewals = request_stats(&record, "kubelet", "renew node lease");
    let expected = 60.0 * 55.0 * 60.0 / 10.0;
    assert!((renewals.sent as f64 / expected - 1.0).abs() < 0.01, "{} against {expected}", renewals.sent);
    assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
}

#[test]
fn latency_in_the_first_minute_matches_the_tenth() {
    let mut baseline = base_scenario(300).with_duration_minutes(12);
    baseline.plan.warm_up = SimDuration::ZERO;
    let record = baseline.run_to_end();
    let p50 = record.series.iter().find(|series| series.name == "api.latency.p50.kubelet").expect("a series");
    let minute = |n: usize| p50.values[n * 6..(n + 1) * 6].iter().flatten().sum::<f64>() / 6.0;
    assert!((minute(0) / minute(9) - 1.0).abs() < 0.05, "{} and {}", minute(0), minute(9));
}

/// If the etcd leader fails while it handles a write, that write fails after etcd's request timeout of 7 s
/// (etcd-io/etcd server/config/config.go, ReqTimeout). A write that arrives during the election is only delayed.
#[test]
fn write_in_flight_when_the_etcd_leader_fails_times_out_after_seven_seconds() {
    let lost = base_scenario(300).pin_control_plane("b,c", "a", "b").with_zone_a_outage().with_duration_minutes(20);
    let record = lost.run_to_end();
    let election = metric_value(&record, "etcd.election");
    assert!((0.9..2.2).contains(&election), "{election}");
    assert!(metric_value(&record, "etcd.writes_lost") > 5.0);
    let errors = find_timeline_event(&record, "request/failed kubelet 5xx").expect("lost writes fail");
    let after = errors.first.saturating_since(at_minute(10)).as_secs_f64();
    assert!((7.0..7.3).contains(&after), "{after}");
    let fast = lost.set("etcd.request_timeout", "1s").set("etcd.election_timeout", "500ms").run_to_end();
    let errors = find_timeline_event(&fast, "request/failed kubelet 5xx").expect("lost writes fail");
    let after = errors.first.saturating_since(at_minute(10)).as_secs_f64();
    assert!((2.0..2.3).contains(&after), "1 s and two election timeouts of 0.5 s: {after}");
    assert!(metric_value(&fast, "etcd.election") < 1.1);
}

/// Calls to a failed etcd member stall until the API server's connection to that member times out. The timeout expires
/// ten seconds after the first stalled call.
#[test]
fn calls_to_a_dead_follower_stall_until_the_connection_times_out() {
    let lost = base_scenario(300)
        .pin_control_plane("b,c", "b", "b")
        .with_zone_a_outage()
        .with_duration_minutes(20)
        .set("kubelet.heartbeat_timeout", "60s");
    let first_error = |record: &sim_eks::Record| {
        let errors = find_timeline_event(record, "request/failed kubelet 5xx").expect("stalled calls fail");
        errors.first.saturating_since(at_minute(10)).as_secs_f64()
    };
    let record = lost.run_to_end();
    assert_eq!(
        (optional_metric_value(&record, "etcd.election"), metric_value(&record, "etcd.writes_lost")),
        (None, 0.0)
    );
    assert!((10.0..10.5).contains(&first_error(&record)), "{}", first_error(&record));
    let long_timeout = lost.clone().set("etcd.member_give_up", "20s").run_to_end();
    assert!((20.0..20.5).contains(&first_error(&long_timeout)), "{}", first_error(&long_timeout));
    let endless = lost.set("etcd.member_give_up", "1h").set("kubelet.heartbeat_timeout", "90s").run_to_end();
    assert!((60.0..60.5).contains(&first_error(&endless)), "the API server's own timeout: {}", first_error(&endless));
}

/// A client detects a dead API server 45 s after it last received data: a read-idle timeout of 30 s plus a ping timeout
/// of 15 s (kubernetes/kubernetes issue 121793). If the client then dials the dead address again, the dial of one of its
/// informers usually frees it within two seconds.
#[test]
fn kubelet_outage_includes_the_read_idle_timeout_but_not_the_dial_timeout() {
    let lost = base_scenario(300).pin_control_plane("a,b", "c", "b").with_zone_a_outage().with_duration_minutes(20);
    let outage = |scenario: &harness::TestScenario| metric_value(&scenario.run_to_end(), "api.outage.kubelet");
    let default = outage(&lost);
    assert!(
        (35.0..47.0).contains(&default),
        "last read up to 10 s before, 45 s, at worst the next heartbeat: {default}"
    );
    let quick = outage(&lost.clone().set("connection.read_idle", "10s"));
    assert!((default - quick - 20.0).abs() < 3.0, "20 s earlier: {default} and {quick}");
    let dial = outage(&lost.clone().set("connection.dial_timeout", "10s"));
    assert!((default - dial).abs() < 4.0, "5 s instead of 15 s: {default} and {dial}");
    let with_faster_health_checks = outage(&lost.set("nlb.health_check_interval", "10s"));
    assert_eq!(with_faster_health_checks, default, "without cross-zone the dead NLB node checks nothing");
}

/// An NLB node resets the connections to a dead API server once that server fails its health checks. Only a running NLB
/// node can do so. In a zone outage, the NLB node in the server's zone is down too, and the other NLB nodes check the
/// server only if cross-zone load balancing is on. If only the API server fails, the NLB node in its own zone resets
/// the connections.
#[test]
#[ignore = "slow"]
fn nlb_detects_a_dead_target_only_if_a_running_nlb_node_checks_it() {
    let base = base_scenario(300)
        .pin_control_plane("a,b", "c", "b")
        .set("connection.read_idle", "10m")
        .with_duration_minutes(30);
    let zone_outage = base.clone().with_zone_a_outage();
    assert!(find_timeline_event(&zone_outage.run_to_end(), "nlb/unhealthy").is_none());
    let server_loss = base.at(10, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None });
    for lost in [zone_outage.set("nlb.cross_zone", "true"), server_loss] {
        let reset_after = |scenario: &harness::TestScenario| {
            let record = scenario.run_to_end();
            let marked_unhealthy =
                find_timeline_event(&record, "nlb/unhealthy eu-west-1a").expect("a running NLB node checks");
            let reset = find_timeline_event(&record, "connection/reset kubelet").expect("open flows are reset");
            assert!(
                reset.first.saturating_since(marked_unhealthy.first).as_secs_f64() < 0.1,
                "the reset follows after a one-way delay"
            );
            marked_unhealthy.first.saturating_since(at_minute(10)).as_secs_f64()
        };
        assert!((40.0..=70.0).contains(&reset_after(&lost)), "n = 2, I = 30 s, T = 10 s");
        assert!((20.0..=30.0).contains(&reset_after(&lost.set("nlb.health_check_interval", "10s"))), "I = T = 10 s");
    }
}

/// The API endpoint's address in a failed zone is removed from DNS after the health checks fail and the change is
/// published. Resolvers stop returning the address within one TTL after that.
#[test]
fn dead_address_leaves_dns_and_resolver_caches_within_the_ttl() {
    let lost = base_scenario(3)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .with_zone_a_outage()
        .with_duration_minutes(20);
    let last_failed_dial_s = |scenario: &harness::TestScenario| {
        let record = scenario.run_to_end();
        let withdrawn = find_timeline_event(&record, "dns/withdrawn eu-west-1a").expect("withdrawn").first;
        let last_failed_dial = find_timeline_event(&record, "the address is unreachable")
            .expect("clients dial the unreachable address")
            .last;
        last_failed_dial.saturating_since(withdrawn).as_secs_f64()
    };
    let default = last_failed_dial_s(&lost);
    assert!((15.0..=76.0).contains(&default), "a minute, and the 15 s of the dial: {default}");
    let short = last_failed_dial_s(&lost.set("dns.ttl", "5s"));
    assert!(short <= 21.0, "{short}");
}

/// With one standby replica, the leader lease fails over in 13 to 23 s, and in 17.4 s on average. The new leader then
/// makes its initial LISTs.
#[test]
fn controller_leases_fail_over_in_about_seventeen_seconds() {
    let lost = base_scenario(3).pin_control_plane("a,b", "c", "a").set("leader_election.informer_sync", "0s");
    let lost = lost.at(6, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None }).with_duration_minutes(8);
    let times: Vec<f64> =
        lost.run_with_seeds(0..200).iter().map(|record| metric_value(record, "controllers.failover")).collect();
    let mean = times.iter().sum::<f64>() / times.len() as f64;
    let variance = times.iter().map(|time| (time - mean).powi(2)).sum::<f64>() / (times.len() - 1) as f64;
    let standard_error = (variance / times.len() as f64).sqrt();
    assert!((mean - 17.36).abs() < 0.1 + 3.0 * standard_error, "{mean} +- {standard_error}");
    assert!(times.iter().all(|time| (12.9..=23.1).contains(time)), "{times:?}");
}

#[test]
fn leader_steps_down_without_quorum_and_none_is_elected_until_etcd_recovers() {
    let lost = base_scenario(3)
        .pin_control_plane("b,c", "c", "b")
        .set("control_plane.repair", "false")
        .with_duration_minutes(40);
    let duration = Some(SimDuration::from_mins(10));
    let lost = lost
        .at(10, Change::ZonePowerLoss { zone: ZoneId(0), lasts: duration })
        .at(11, Change::EtcdMemberLoss { zone: Some(ZoneId(1)), lasts: duration });
    let record = lost.run_to_end();
    assert!(find_timeline_event(&record, "leadership/gives-up kube-controller-manager eu-west-1b").is_some());
    assert!(metric_value(&record, "api.availability") < 0.9);
    assert!(metric_value(&record, "controllers.failover") > 400.0, "etcd has no quorum for nine minutes");
}

/// The error that a client sees depends on where its request was when the failure happened.
#[test]
fn zone_outage_causes_timeouts_lost_connections_and_5xx_but_no_429() {
    let record =
        base_scenario(300).pin_control_plane("a,b", "a", "a").with_external_clients().with_zone_a_outage().run_to_end();
    let renewals = request_stats(&record, "kubelet", "renew node lease");
    for error in ["timed out", "connection lost", "5xx"] {
        assert!(failure_count(renewals, error) > 0, "{error}: {:?}", renewals.failed);
    }
    assert_eq!(failure_count(renewals, "429"), 0);
}

/// Healthy nodes in other zones can become NotReady because their lease renewals hang on the dead API server. This test
/// checks the fraction of such nodes:
///
/// - With a grace period of 40 s, all nodes on that server become NotReady, since their leases get at least 45 s old.
/// - With 50 s, a node becomes NotReady only if the dials of its heartbeat and five informers all go to the dead address.
/// - With 65 s, or with a read-idle timeout of 10 s, no node becomes NotReady.
///
/// Runs with a controller manager failover are excluded, because a new leader restarts every node's grace period. About
/// ten runs remain, each with 200 running nodes, which gives a standard error below 0.02.
///
/// The scenario has no pods and a high controller rate limit, so that the node lifecycle controller checks the healthy
/// nodes promptly. Otherwise, the controller would still be updating the dead nodes and their pods while the healthy
/// nodes renewed their leases.
#[test]
#[ignore = "slow"]
fn false_not_ready_fraction_depends_on_grace_period_and_read_idle_timeout() {
    let lost = base_scenario(300).pin_control_plane("a,b", "c", "b").with_zone_a_outage().with_duration_minutes(20);
    let mut lost = lost.set("controllers.qps", "10000").set("controllers.burst", "10000");
    lost.plan.deployments[0].replicas = 0;
    let fraction = |scenario: &harness::TestScenario| {
        let has_no_failover =
            |record: &sim_eks::Record| optional_metric_value(record, "controllers.failover").is_none();
        let records: Vec<_> = scenario.run_with_seeds(0..16).into_iter().filter(has_no_failover).collect();
        assert!(records.len() >= 8, "{} of 16", records.len());
        records.iter().map(|record| metric_value(record, "nodes.not_ready_falsely.share")).sum::<f64>()
            / records.len() as f64
    };
    let fraction_with = |path: &str, setting: &str| fraction(&lost.clone().set(path, setting));
    let grace = |setting: &str| fraction_with("node_lifecycle.grace_period", setting);
    assert!((grace("40s") - 0.50).abs() < 0.06, "{}", grace("40s"));
    assert!((grace("50s") - 0.5 / 64.0).abs() < 0.006, "{}", grace("50s"));
    assert_eq!(grace("65s"), 0.0);
    assert_eq!(fraction_with("connection.read_idle", "10s"), 0.0);
}

/// A new controller manager leader restarts the grace period of every node. In this test, the old leader is in the
/// failed zone, so the restart gives healthy nodes enough time to renew their leases. Dead nodes become NotReady only
/// after the failover, the initial LISTs and a full grace period.
#[test]
fn new_controller_manager_leader_restarts_every_grace_period() {
    let lost = base_scenario(300).pin_control_plane("a,b", "c", "a").with_zone_a_outage().with_duration_minutes(20);
    let record = lost.run_to_end();
    assert_eq!(metric_value(&record, "nodes.not_ready_falsely"), 0.0);
    let failover = metric_value(&record, "controllers.failover");
    let last = metric_value(&record, "nodes.last_not_ready");
    assert!(
        (failover + 100.0..failover + 110.0).contains(&last),
        "{failover} + 50 s + up to 5 s, and 100 nodes and their 1,000 pods at 20 requests a second: {last}"
    );
}

/// Three engine modes must not change the results: disabling metrics collection, shuffling simultaneous events, and
/// simulating the heartbeats and idle timers that the engine normally skips.
#[test]
fn timeline_is_unaffected_by_metrics_collection_event_order_and_skipped_events() {
    let lost = base_scenario(90).pin_control_plane("a,b", "a", "a").with_external_clients().with_zone_a_outage();
    let plain = lost.run_to_end();
    let without_metrics = lost.clone().with_engine_modes(|modes| modes.probes_off = true).run_to_end();
    assert_eq!(without_metrics.digest, plain.digest);
    let others: [fn(&mut sim_eks::plan::Modes); 3] = [
        |modes| modes.shuffle_ties = true,
        |modes| modes.explicit_heartbeats = true,
        |modes| modes.explicit_read_idle = true,
    ];
    for other in others {
        let record = lost.clone().with_engine_modes(other).run_to_end();
        assert_ne!(record.digest, plain.digest, "the mode must change the events");
        assert_eq!(record.timeline, plain.timeline);
        assert_eq!((record.measures, record.series), (plain.measures.clone(), plain.series.clone()));
    }
}

/// Checks that the engine's fast path for heartbeats drops no requests. Each running node must renew its lease once
/// every ten seconds, with a tolerance of 1 %.
#[test]
fn every_running_node_renews_its_lease_every_ten_seconds() {
    let mut scenario =
        base_scenario(300).pin_control_plane("b,c", "b", "b").set("node_group.replace_instances", "false");
    scenario.plan.warm_up = SimDuration::ZERO;
    scenario.plan.steps.push(sim_eks::plan::Step {
        at: at_minute(10),
        change: Change::ZonePowerLoss { zone: ZoneId(0), lasts: None },
    });
    let renewals = request_stats(&scenario.run_to_end(), "kubelet", "renew node lease").succeeded as f64;
    let expected = (300.0 * 600.0 + 200.0 * 3000.0) / 10.0;
    assert!((renewals / expected - 1.0).abs() < 0.01, "{renewals} against {expected}");
}

/// Every request is accounted for, and no request stays stuck in a failed component.
#[test]
fn no_request_is_lost_or_stuck_after_a_zone_outage() {
    for (api_servers, etcd, controllers) in [("a,b", "a", "a"), ("b,c", "a", "b"), ("a,c", "b", "c")] {
        let record = base_scenario(60)
            .pin_control_plane(api_servers, etcd, controllers)
            .with_external_clients()
            .with_zone_a_outage()
            .run_to_end();
        for balance in &record.balances {
            assert!(balance.holds(), "{balance:?}");
        }
        for verb in record.clients.iter().flat_map(|client| &client.verbs) {
            assert!(verb.inside <= 20, "few requests are in flight at the end: {verb:?}");
        }
    }
}

#[test]
fn cloned_run_continues_identically_and_a_reseeded_clone_diverges() {
    use sim_study::ReplicableModel;
    let scenario = base_scenario(60).pin_control_plane("a,b", "a", "a").with_zone_a_outage();
    let mut original = scenario.start();
    original.run_until(at_minute(9)).expect("simulated time advances");
    let mut clone = original.clone();
    let mut branch = original.clone();
    branch.branch(1);
    let records = [&mut original, &mut clone, &mut branch].map(|run| {
        run.run_until(at_minute(60)).expect("simulated time advances");
        run.clone().finish()
    });
    assert_eq!(records[0], records[1]);
    assert_ne!(records[0].digest, records[2].digest);
    assert_eq!(records[0], scenario.run_to_end(), "a run in several steps equals an uninterrupted run");
}

#[test]
fn cloned_run_differs_only_by_the_change_applied_to_it() {
    use sim_study::ReplicableModel;
    let scenario = base_scenario(60).pin_control_plane("a,b", "a", "a").with_duration_minutes(20);
    let mut baseline = scenario.start();
    baseline.run_until(at_minute(10)).expect("simulated time advances");
    let mut zone_failure = baseline.clone();
    zone_failure.apply(&Change::ZonePowerLoss { zone: ZoneId(0), lasts: None });
    for run in [&mut baseline, &mut zone_failure] {
        run.run_until(at_minute(20)).expect("simulated time advances");
    }
    assert!(zone_failure.level() > baseline.level());
    let (baseline, zone_failure) = (baseline.finish(), zone_failure.finish());
    assert!(
        find_timeline_event(&baseline, "zone/dark").is_none()
            && find_timeline_event(&zone_failure, "zone/dark").is_some()
    );
    let planned = scenario.with_zone_a_outage().run_to_end();
    assert_eq!(
        metric_value(&zone_failure, "etcd.election"),
        metric_value(&planned, "etcd.election"),
        "the runs are identical before the fork"
    );
}

/// etcd may respond after a request has timed out or has been retried on another member. Such a late response must not
/// release the request's API Priority and Fairness seats a second time. The test provokes late responses with repeated
/// leader failures and a high round-trip time.
#[test]
fn late_etcd_responses_do_not_release_seats_twice() {
    let mut scenario =
        base_scenario(12).with_external_clients().with_duration_minutes(12).set("network.rtt_between_zones", "100ms");
    for second in (300..500).step_by(10) {
        let change = Change::EtcdMemberLoss { zone: None, lasts: Some(SimDuration::from_secs(3)) };
        scenario
            .plan
            .steps
            .push(sim_eks::plan::Step { at: sim_kernel::SimTime::ZERO + SimDuration::from_secs(second), change });
    }
    for record in scenario.run_with_seeds(0..12) {
        assert!(record.balances.iter().all(|balance| balance.holds()), "{:?}", record.balances);
    }
}

/// A consistent LIST from the watch cache waits 3 s for etcd, then fails (kubernetes/apiserver
/// pkg/storage/cacher/watch_cache.go, blockTimeout).
#[test]
fn permanent_etcd_quorum_loss_fails_reads_lists_and_writes() {
    let mut lost = base_scenario(6)
        .pin_control_plane("a,b", "a", "a")
        .with_external_clients()
        .set("control_plane.repair", "false")
        .with_duration_minutes(30);
    for zone in [1, 2] {
        lost = lost.at(10, Change::EtcdMemberLoss { zone: Some(ZoneId(zone)), lasts: None });
    }
    let record = lost.run_to_end();
    for (class, name) in [("admin", "list"), ("admin", "get"), ("ci", "apply")] {
        let verb = request_stats(&record, class, name);
        assert!(failure_count(verb, "5xx") as f64 > 0.7 * verb.sent as f64, "{verb:?}");
    }
    for class in ["kubelet", "admin", "ci", "controllers"] {
        let outage = metric_value(&record, &format!("api.outage.{class}"));
        assert!((1180.0..=1201.0).contains(&outage), "{class}: {outage}");
    }
    assert_eq!(metric_value(&record, "etcd.writes_lost"), 0.0, "the leader never died");
    assert!(metric_value(&record, "controllers.failover") > 1180.0, "no leader until the end");
}

#[test]
fn restoring_power_does_not_restart_a_server_with_another_active_fault() {
    let scenario = base_scenario(6).pin_control_plane("a,b", "c", "b").with_duration_minutes(60);
    let scenario = scenario.at(6, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: None }).with_zone_a_outage();
    let record = scenario.run_to_end();
    assert!(find_timeline_event(&record, "zone/lit eu-west-1a").is_some());
    assert!(find_timeline_event(&record, "API server in eu-west-1a is responding again").is_none());
}

/// A TCP SYN is retransmitted after 1, 3, 7 and 15 s. A connection attempt therefore succeeds if the destination
/// recovers before the last retransmission.
#[test]
fn hanging_dial_succeeds_when_its_address_recovers() {
    let mut lost = base_scenario(0)
        .pin_control_plane("a,b", "c", "b")
        .with_external_clients()
        .with_duration_minutes(12)
        .set("api_server.start_time", "0s");
    lost = lost.at(6, Change::ApiServerLoss { zone: Some(ZoneId(0)), lasts: Some(SimDuration::from_secs(5)) });
    let longest = |scenario: &harness::TestScenario| {
        request_stats(&scenario.run_to_end(), "admin", "get").latency_s.expect("some succeed")[3]
    };
    let with_retransmission = longest(&lost.clone().set("admin.interval", "100ms"));
    assert!(
        (3.0..8.0).contains(&with_retransmission),
        "a SYN sent just after the loss gets through at its third retransmission: {with_retransmission}"
    );
    let without_retransmission = longest(&lost.set("admin.interval", "100ms").set("connection.syn_retry", "1m"));
    assert!((15.0..15.5).contains(&without_retransmission), "{without_retransmission}");
}

/// `Record::case` has a label that lists the control plane components in the affected zones. If faults affect several
/// zones, the label covers all of them. A zone with packet loss or added latency also counts as affected.
#[test]
fn placement_label_lists_control_plane_components_in_all_affected_zones() {
    let zone_failure = |zone| Change::ZonePowerLoss { zone: ZoneId(zone), lasts: Some(SimDuration::from_mins(1)) };
    let placement_case = |servers: &str, leader: &str, controllers: &str| {
        base_scenario(3)
            .pin_control_plane(servers, leader, controllers)
            .with_duration_minutes(7)
            .at(6, zone_failure(0))
            .at(6, zone_failure(1))
            .run_to_end()
            .case
    };
    assert_eq!(placement_case("a,b", "c", "a").label, "the zones held all API servers and the controllers' leader");
    assert_eq!(placement_case("a,c", "b", "c").label, "the zones held an API server and the etcd leader");
    let impairment =
        Change::ZoneImpairment { zone: ZoneId(0), latency: Distribution::constant(0.04), loss: 0.0, lasts: None };
    let case = base_scenario(3).with_duration_minutes(7).at(6, impairment).run_to_end().case;
    assert!(case.probability < 0.5 && case.label.starts_with("the zone held"), "{case:?}");
}
