//! Scheduling latency and throughput, the replay of pod traces (lists of pod arrivals), and unschedulable pods.

use crate::harness::{
    self, TestScenario, base_scenario, deployment, metric_value, optional_metric_value, request_stats,
};
use sim_eks::plan::{Change, PodTrace, TracePod, ZoneId};
use sim_eks::quantity::Resources;
use sim_kernel::{Digest, SimDuration, SimTime};

/// Adds a pod trace (a list of pod arrivals) with `pods` bare pods. Starting at second 1, `per_second` pods arrive each
/// second. Each pod runs for `duration` seconds.
fn with_pod_trace(
    mut scenario: TestScenario,
    pods: u32,
    per_second: u32,
    duration: u64,
    milli_cpu: u64,
) -> TestScenario {
    let first_shape = scenario.plan.deployments.len() as u32;
    let mut shape = deployment("trace", 0);
    shape.requests = Resources { milli_cpu, memory_mib: 64 };
    scenario.plan.deployments.push(shape);
    let rows = (0..pods).map(|pod| TracePod {
        arrival: SimTime::ZERO
            + SimDuration::from_micros(1_000_000 + u64::from(pod) * 1_000_000 / u64::from(per_second)),
        duration: SimDuration::from_secs(duration),
        shape: 0,
    });
    let rows = rows.collect();
    scenario.plan.pod_trace = Some(PodTrace { file: "test".to_owned(), digest: Digest::EMPTY, first_shape, rows });
    scenario.plan.warm_up = SimDuration::from_secs(0);
    scenario
}

fn cluster_without_pods(nodes: u32) -> TestScenario {
    let mut idle = base_scenario(nodes);
    idle.plan.deployments = vec![deployment("web", 0)];
    idle
}

#[test]
fn replayed_pods_cause_api_requests_at_each_lifecycle_step() {
    let record = with_pod_trace(cluster_without_pods(6), 200, 2, 30, 100).with_duration_minutes(10).run_to_end();
    assert_eq!(metric_value(&record, "pods.finished"), 200.0);
    for (class, name, count) in [
        ("submitter", "submit pod", 200),
        ("controllers", "bind pod", 200),
        ("kubelet", "report pod status", 400), // one at pod start and one at pod exit
        ("submitter", "delete finished pod", 200),
    ] {
        assert_eq!(request_stats(&record, class, name).succeeded, count, "{name}");
    }
    assert_eq!(metric_value(&record, "pods.pending.end"), 0.0);
    assert!(record.balances.iter().all(sim_eks::record::Balance::holds), "{:#?}", record.balances);
}

#[test]
fn pending_pods_get_the_resources_of_finished_pods() {
    // Each of the three nodes has 1,830m of free CPU, so it fits one pod that requests 1,000m. The nine pods therefore
    // run three at a time, for a minute each.
    let record = with_pod_trace(cluster_without_pods(3), 9, 1_000, 60, 1_000).with_duration_minutes(10).run_to_end();
    assert_eq!(metric_value(&record, "pods.finished"), 9.0);
    let fits = with_pod_trace(cluster_without_pods(3), 3, 1_000, 60, 1_000).with_duration_minutes(10).run_to_end();
    assert!(optional_metric_value(&fits, "scheduler.latency.p99").is_some_and(|latency| latency < 0.2));
    assert!(
        harness::find_timeline_event(&record, "pod/no-room").is_some()
            && harness::find_timeline_event(&fits, "pod/no-room").is_none()
    );
}

#[test]
fn bare_pods_of_a_failed_zone_are_not_replaced() {
    let lost = Change::ZonePowerLoss { zone: ZoneId(0), lasts: None };
    let record = with_pod_trace(cluster_without_pods(6), 60, 10, 100_000, 100)
        .at(1, lost)
        .with_duration_minutes(30)
        .run_to_end();
    assert_eq!(metric_value(&record, "pods.recreated"), 60.0, "created once each, by the client");
    assert!(metric_value(&record, "pods.evicted") > 0.0);
    assert!(record.balances.iter().all(sim_eks::record::Balance::holds), "{:#?}", record.balances);
}

/// The default topology spread applies only to pods of a controller, so nothing counteracts `MostAllocated` here.
#[test]
fn bare_pods_have_no_default_topology_spread() {
    let mut scenario = with_pod_trace(cluster_without_pods(6), 6, 1, 300, 200);
    scenario.objects.scoring_strategy.is_most_allocated = true;
    let finished = [0, 1, 2].map(|zone| {
        let outage = scenario.clone().at(1, Change::ZonePowerLoss { zone: ZoneId(zone), lasts: None });
        metric_value(&outage.with_duration_minutes(10).run_to_end(), "pods.finished")
    });
    assert!(finished.iter().any(|pods| *pods <= 1.0), "no zone has most of the pods: {finished:?}");
}

#[test]
fn pod_trace_results_do_not_depend_on_the_order_of_simultaneous_events() {
    let scenario = with_pod_trace(cluster_without_pods(6), 400, 20, 20, 300).with_duration_minutes(5);
    let shuffled = scenario.clone().with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
    let plain = scenario.run_to_end();
    assert_eq!(plain.measures, shuffled.measures);
    assert_eq!(plain.clients, shuffled.clients);
}

#[test]
fn pods_are_bound_at_the_scheduler_client_rate_limit() {
    // Give the API server enough cores to create all pods at once. Otherwise creating the pods takes several seconds,
    // and the scheduler starts to bind pods during that time.
    let burst = |qps: &str| {
        let burst = with_pod_trace(cluster_without_pods(60), 1_000, 100_000, 3_600, 50).set("api_server.cores", "64");
        burst.set("flow_control.seats", "100000").set("scheduler.qps", qps).with_duration_minutes(2).run_to_end()
    };
    let slow = metric_value(&burst("50"), "scheduler.latency.p99");
    assert!((17.0..18.6).contains(&slow), "{slow} s for the 990th of 1,000 with a burst of 100 and 50/s");
    assert!(metric_value(&burst("10000"), "scheduler.latency.p99") < 2.0);
}

#[test]
fn churn_replaces_pods_at_the_configured_rate_and_keeps_the_pod_count() {
    let mut churned = base_scenario(30).with_duration_minutes(10);
    churned.plan.churn = 4.0;
    churned.plan.warm_up = SimDuration::from_secs(0);
    let record = churned.run_to_end();
    let deleted = request_stats(&record, "submitter", "delete any pod").succeeded;
    assert_eq!(deleted, 1_200, "half of four a second, for ten minutes");
    assert!((metric_value(&record, "pods.recreated") - 1_200.0).abs() < 10.0);
    assert!(metric_value(&record, "pods.start.p99.worst") < 5.0, "the service level");
    assert!(metric_value(&record, "pods.pending.end") < 5.0);
    let shuffled = churned.with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
    assert_eq!(record.measures, shuffled.measures);
}
