//! Node failures: the times at which nodes become NotReady, are tainted and lose their pods, and the settings that
//! determine those times. The comparisons with published data are in `validation/node_failure.rs`.

use crate::harness::{
    TestScenario, at_minute, base_scenario, deployment, find_timeline_event, metric_value, node_loss_in_zone_a,
    optional_metric_value,
};
use sim_eks::plan::{Change, ZoneId};
use sim_eks::record::Weight;
use sim_kernel::SimDuration;

/// In a small zone, the node lifecycle controller stops tainting nodes once the fraction of NotReady nodes exceeds
/// `--unhealthy-zone-threshold`. The controller taints at most two nodes before that happens.
#[test]
fn tainting_stops_in_a_small_partially_disrupted_zone() {
    for record in node_loss_in_zone_a(40, 0.6).with_duration_minutes(60).run_with_seeds(1..5) {
        assert_eq!(metric_value(&record, "nodes.not_ready"), 24.0);
        assert!(metric_value(&record, "nodes.tainted") <= 2.0);
        assert!(optional_metric_value(&record, "nodes.last_tainted").is_none_or(|last| last < 70.0));
        assert!(
            metric_value(&record, "workload.recovery") >= 2400.0,
            "the pods stay on their failed nodes until the run ends"
        );
    }
}

#[test]
fn evictions_stop_when_all_zones_are_down() {
    let mut all = node_loss_in_zone_a(30, 1.0).with_duration_minutes(40);
    for zone in [1, 2] {
        all = all.at(10, Change::NodeLoss { zone: ZoneId(zone), share: 1.0, lasts: None });
    }
    for record in all.run_with_seeds(1..5) {
        assert_eq!(metric_value(&record, "nodes.not_ready"), 90.0);
        let stop = find_timeline_event(&record, "evictions/stop").expect("the last monitor pass stops evictions").first;
        let stop = stop.saturating_since(at_minute(10)).as_secs_f64();
        let first = find_timeline_event(&record, "node/not-ready")
            .expect("ninety")
            .first
            .saturating_since(at_minute(10))
            .as_secs_f64();
        let last = metric_value(&record, "nodes.last_tainted");
        assert!(last < stop + 1.0, "only taints requested before the stop: {last} s, {stop} s");
        // In each zone, the controller taints one node immediately, and then one node every ten seconds.
        let allowed = 3.0 * (1.0 + ((stop - first) / 10.0).floor());
        let tainted = metric_value(&record, "nodes.tainted");
        assert!(tainted <= allowed && stop < 90.0, "{tainted} of {allowed} until {stop} s");
    }
}

/// The eviction rate limiter delays the taint of the second node by ten seconds. The pods of that node are evicted 300
/// s after the taint.
#[test]
fn failed_zone_of_two_nodes_is_tainted_within_seventy_seconds() {
    for record in node_loss_in_zone_a(2, 1.0).with_duration_minutes(20).run_with_seeds(1..20) {
        let tainted = metric_value(&record, "nodes.last_tainted");
        assert!((50.0..70.0).contains(&tainted), "{tainted}");
        let later = metric_value(&record, "pods.last_evicted") - tainted;
        assert!((300.0..300.1).contains(&later), "{later}");
    }
}

/// A failed node becomes NotReady after the grace period, with two corrections. The grace period starts at the node's
/// last heartbeat, which was 0 to 10 s before the failure. And the controller notices the expiry only at its next node
/// health check, 0 to 5 s later.
///
/// Since Kubernetes 1.34, that check also queues the node for tainting. In earlier versions, the following check queues
/// the node, 5 s later (`kubernetes/kubernetes` pull 120816).
#[test]
fn failed_node_is_not_ready_after_the_grace_period_and_evicted_five_minutes_later() {
    for (minor, grace, from, queued) in [(34, "50s", 40.0, 0.0), (33, "50s", 40.0, 5.0), (31, "40s", 30.0, 5.0)] {
        let mut scenario =
            node_loss_in_zone_a(5, 0.2).set("node_lifecycle.grace_period", grace).with_duration_minutes(20);
        scenario.plan.cluster.version.minor = minor;
        let records = scenario.run_with_seeds(1..40);
        let times: Vec<f64> = records.iter().map(|record| metric_value(record, "nodes.last_not_ready")).collect();
        assert!(times.iter().all(|time| (from..from + 15.1).contains(time)), "{times:?}");
        let mean = times.iter().sum::<f64>() / times.len() as f64;
        // Each time to NotReady includes two uniform random terms, of 0 to 10 s and 0 to 5 s. So the standard deviation
        // is 3.2 s, and the standard error over 39 runs is 3.2 s / sqrt(39) = 0.52 s.
        assert!((mean - (from + 7.5)).abs() < 3.0 * 0.52, "{mean}");
        for (record, not_ready) in records.iter().zip(times) {
            let evicted = metric_value(record, "pods.last_evicted") - not_ready - queued;
            assert!((299.9..300.3).contains(&evicted), "{evicted} with Kubernetes 1.{minor}");
        }
    }
}

#[test]
fn eviction_rate_determines_taint_times_and_toleration_determines_eviction_times() {
    let base = node_loss_in_zone_a(10, 1.0).with_duration_minutes(40);
    let at = |scenario: TestScenario, name: &str| metric_value(&scenario.run_to_end(), name);
    let tainted = at(base.clone(), "nodes.last_tainted");
    let fast = base.clone().set("node_lifecycle.eviction_rate", "1");
    assert!(at(fast, "nodes.last_tainted") < tainted - 80.0);
    let long_toleration = base.clone().set("node_lifecycle.toleration", "600s");
    assert!((at(long_toleration.clone(), "nodes.last_tainted") - tainted).abs() < 0.1);
    assert!((at(long_toleration, "pods.last_evicted") - tainted - 600.0).abs() < 0.1);
    let strict = node_loss_in_zone_a(40, 0.6)
        .set("node_lifecycle.large_zone_nodes", "30")
        .with_duration_minutes(60)
        .run_to_end();
    assert!(metric_value(&strict, "nodes.tainted") > 20.0, "a zone of 40 nodes is a large one now");
}

/// A new kube-controller-manager leader restarts the grace period of every node when it first checks node health.
#[test]
fn leader_failover_delays_not_ready_detection() {
    for record in base_scenario(60)
        .pin_control_plane("a,b", "c", "a")
        .with_zone_a_outage()
        .with_duration_minutes(20)
        .run_with_seeds(1..6)
    {
        let not_ready = find_timeline_event(&record, "node/not-ready eu-west-1a").expect("the nodes become NotReady");
        let after = not_ready.first.saturating_since(at_minute(10)).as_secs_f64();
        let failover = metric_value(&record, "controllers.failover");
        assert!((failover + 50.0..failover + 55.2).contains(&after), "{after} against {failover}");
    }
}

/// The node lifecycle controller may send a burst of 30 requests, and then 20 per second. Each failed node needs twelve
/// requests: one for the Node, ten for its web pods and one for its kube-proxy pod. Eight workers each handle one node
/// at a time.
#[test]
fn not_ready_updates_are_limited_by_the_controller_qps() {
    let spread = |scenario: TestScenario| {
        let record = scenario.run_to_end();
        let events = record.timeline.iter().filter(|event| event.text == "node in eu-west-1a is NotReady");
        let (first, last) = (events.clone().map(|event| event.first).min(), events.map(|event| event.last).max());
        last.zip(first)
            .map(|(last, first)| last.saturating_since(first).as_secs_f64())
            .expect("the nodes become NotReady")
    };
    let lost = base_scenario(900).pin_control_plane("a,b", "c", "a").with_zone_a_outage().with_duration_minutes(15);
    let seconds = spread(lost.clone());
    assert!((173.7..178.6).contains(&seconds), "300 nodes found in one pass, 3,600 requests: {seconds}");
    assert!(spread(lost.clone().set("controllers.qps", "200")) < 17.9);
    let mut bare = lost;
    bare.plan.deployments[0].replicas = 0;
    let seconds = spread(bare);
    assert!((27.9..28.6).contains(&seconds), "with kube-proxy alone, 600 requests: {seconds}");
}

/// If a running node is marked NotReady, its pods are removed from the Service endpoints. The pods are added again when
/// the kubelet reports them as Ready.
#[test]
#[ignore = "slow"]
fn running_node_marked_not_ready_loses_its_service_endpoints_temporarily() {
    let outage = base_scenario(300).pin_control_plane("a,b", "c", "b").with_zone_a_outage().with_duration_minutes(20);
    // The test needs a run without a controller manager failover, because a failover restarts the nodes' grace periods.
    let outage = outage.set("controllers.qps", "10000").set("controllers.burst", "10000");
    let records = outage.set("node_lifecycle.grace_period", "40s").run_with_seeds(0..9);
    let kept = |record: &&sim_eks::Record| optional_metric_value(record, "controllers.failover").is_none();
    let record = records.iter().find(kept).expect("the leader survives in most runs");
    let falsely = find_timeline_event(record, "node/not-ready-falsely").expect("some");
    assert!(falsely.cause.is_some(), "the zone outage is the cause");
    let ready_again = find_timeline_event(record, "node/ready-again eu-west-1b").expect("they report");
    assert!(ready_again.last.saturating_since(falsely.last) < SimDuration::from_secs(60));
    let serving = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
    let window = |seconds: usize| serving.values[seconds / 10].expect("a window");
    assert!(window(640) < 1900.0, "2,000 pods live, many of which are not listed: {}", window(640));
    assert!(window(700) > 1999.0, "{}", window(700));
}

#[test]
fn node_that_recovers_within_the_toleration_keeps_its_pods() {
    let run_outage = |duration| {
        let mut scenario =
            node_loss_in_zone_a(10, 1.0).set("node_group.power_return_spread", "0s").with_duration_minutes(30);
        scenario = scenario.set("node_group.boot_time", "20s");
        scenario.plan.steps.clear();
        let duration = Some(SimDuration::from_secs(duration));
        scenario.at(10, Change::NodeLoss { zone: ZoneId(0), share: 1.0, lasts: duration }).run_to_end()
    };
    let back_in_time = run_outage(150);
    assert!(metric_value(&back_in_time, "nodes.tainted") > 3.0);
    assert_eq!(
        [metric_value(&back_in_time, "pods.evicted"), metric_value(&back_in_time, "pods.recreated")],
        [0.0, 0.0]
    );
    assert!(metric_value(&back_in_time, "workload.recovery") < 150.0 + 20.0 + 40.0);
    assert_eq!(metric_value(&run_outage(5), "nodes.not_ready"), 0.0, "the outage is shorter than the grace period");
}

#[test]
fn pods_that_tolerate_an_unreachable_node_stay_on_it() {
    let mut lost = node_loss_in_zone_a(10, 1.0).with_duration_minutes(30);
    let key = Some("node.kubernetes.io/unreachable".to_owned());
    lost.plan.deployments[0].tolerations = vec![sim_eks::plan::Toleration { key, value: None, effect: None }];
    let record = lost.run_to_end();
    assert_eq!([metric_value(&record, "nodes.tainted"), metric_value(&record, "pods.evicted")], [10.0, 0.0]);
}

#[test]
fn pods_are_evicted_after_their_own_toleration_seconds() {
    let mut lost = node_loss_in_zone_a(2, 1.0).with_duration_minutes(20);
    lost.plan.deployments[0].control.evicted_after = Some(SimDuration::from_secs(30));
    let record = lost.run_to_end();
    let later = metric_value(&record, "pods.last_evicted") - metric_value(&record, "nodes.last_tainted");
    assert!((30.0..30.1).contains(&later), "{later}");
    assert!(
        find_timeline_event(&record, "evicted after 30s").is_some() && find_timeline_event(&record, "30s to").is_none()
    );
    lost.plan.deployments.push(deployment("patient", 6));
    let record = lost.run_to_end();
    assert!(find_timeline_event(&record, "evicted after 30s to 5m").is_some());
    let later = metric_value(&record, "pods.last_evicted") - metric_value(&record, "nodes.last_tainted");
    assert!((300.0..300.1).contains(&later), "{later}");
}

/// Returns the value of the time series `name` at `seconds` after the start of the run.
fn series_value_at(record: &sim_eks::Record, name: &str, seconds: usize) -> f64 {
    let series = record.series.iter().find(|series| series.name == name).expect("a series");
    series.values[seconds / series.window_s as usize].expect("a window")
}

/// The `workload.connections.failed` metric ignores connections from pods in the partitioned zone, because users cannot
/// reach those pods. One in three connections from the other pods fails, until the unreachable pods are removed from
/// the Service endpoints. The result does not depend on the zones of the API servers.
#[test]
fn zone_partition_fails_only_cross_zone_connections() {
    for api_servers in ["b,c", "a,b"] {
        let duration = Some(SimDuration::from_mins(20));
        let cut = Change::ZoneCut { zone: ZoneId(0), internet: true, lasts: duration };
        let record = base_scenario(30)
            .pin_control_plane(api_servers, "b", "b")
            .with_duration_minutes(40)
            .at(10, cut)
            .run_to_end();
        let failing = |seconds| series_value_at(&record, "workload.connections.failed", seconds);
        assert_eq!(failing(590), 0.0);
        // `failing` is a fraction of 92 pods. The partitioned zone has 30 of the 90 web pods, and up to two CoreDNS
        // pods.
        let behind = failing(620) * 92.0;
        assert!((29.99..32.01).contains(&behind), "{behind} with API servers in {api_servers}");
        assert!(failing(720) < 0.01, "{} with API servers in {api_servers}", failing(720));
        assert_eq!(failing(1_780), 0.0);
        assert!(failing(2_100) < 0.01, "{}", failing(2_100));
        let recovery = metric_value(&record, "workload.recovery");
        assert!((350.0..600.0).contains(&recovery), "other nodes take the pods over: {recovery}");
    }
}

/// Overall availability is 90 %, because 90 of 100 replicas are serving. The ten replicas of the Deployment `huge` are
/// unschedulable, so the availability of that workload is zero.
#[test]
fn availability_counts_replicas_overall_and_per_workload() {
    let mut lacking =
        base_scenario(9).with_zone_a_outage().set("node_group.replace_instances", "false").with_duration_minutes(15);
    lacking.plan.deployments[0].replicas = 90;
    lacking.plan.deployments.push(deployment("huge", 10));
    lacking.plan.deployments[1].requests.milli_cpu = 5_000;
    lacking.plan.steps.clear();
    let baseline = lacking.run_to_end();
    assert!((metric_value(&baseline, "workload.availability") - 0.9).abs() < 1e-9);
    let per_workload = ["web", "huge"].map(|name| metric_value(&baseline, &format!("workload.{name}.availability")));
    assert_eq!(per_workload, [1.0, 0.0]);
    let pending = baseline.series.iter().find(|series| series.name == "pods.pending").expect("a series");
    assert_eq!(pending.values.last(), Some(&Some(metric_value(&baseline, "pods.pending.end"))));
    assert_eq!(metric_value(&baseline, "pods.pending.end"), 10.0);

    let with_outage = lacking.with_zone_a_outage().run_to_end();
    let is_unfinished = |name: &str| with_outage.unfinished.iter().any(|unfinished| unfinished == name);
    assert!(is_unfinished("workload.recovery") && is_unfinished("workload.huge.recovery"));
    assert!(metric_value(&with_outage, "workload.web.availability") < 1.0);
}

/// A Deployment scales up during a fault, and its new pods stay unschedulable. The run then reports that the workload
/// has not recovered, rather than a recovery time of zero.
#[test]
fn workload_has_not_recovered_while_added_pods_are_unschedulable() {
    let shortage =
        base_scenario(9).with_duration_minutes(40).at(10, Change::ZonePowerLoss { zone: ZoneId(0), lasts: None });
    let mut full = shortage.set("node_group.replace_instances", "false");
    full.plan.deployments[0].replicas = 0;
    let record = full.clone().at(12, Change::ScaleDeployment { deployment: 0, replicas: 400 }).run_to_end();
    assert!(record.unfinished.contains(&"workload.recovery".to_owned()), "{:?}", record.unfinished);
    let record = full.at(12, Change::ScaleDeployment { deployment: 0, replicas: 20 }).run_to_end();
    assert_eq!((optional_metric_value(&record, "workload.recovery"), record.unfinished.len()), (Some(0.0), 0));
}

/// Every new node has the not-ready taint until its pod network is up. That is normal, so the timeline event has the
/// lowest importance (`Weight::Detail`).
#[test]
fn startup_taint_of_a_new_node_is_a_minor_timeline_event() {
    let grown = base_scenario(9).with_duration_minutes(25).at(10, Change::scaled_to(0, 12)).run_to_end();
    let new = find_timeline_event(&grown, "node/new-not-ready").expect("three");
    assert_eq!(new.weight, Weight::Detail);
    assert!(find_timeline_event(&grown, "evicted after").is_none());
}
