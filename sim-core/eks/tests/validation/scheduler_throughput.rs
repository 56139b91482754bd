//! Validation group C4: scheduler throughput, with and without a client rate limit.
//!
//! Part (a) uses the thresholds of upstream's `scheduler_perf` test as of 2025: 5,000 nodes with 4 cores, pods that
//! request 100m, and no client rate limit (kubernetes/kubernetes,
//! test/integration/scheduler_perf/misc/performance-config.yaml). The scheduler's costs were fitted to these
//! thresholds. The cases follow that file:
//!
//! - Unschedulable: 9-core pods arrive at 5/s alongside 10,000 measured pods, with 100 or 20,000 initial pods.
//! - DaemonSet: two DaemonSets create 30,000 pods on 15,000 nodes.
//! - Preemption: 20,000 low-priority pods of 0.9 cores fill the nodes; 3-core preemptors then arrive at 5/s.
//! - Gated: 20,000 pods are deleted at 50/s while 10,000 others are gated.
//! - Deletion: 5,000 pods are deleted at 100/s alongside 5,000 measured pods.
//! - Mixed churn: one node joins per second, and a 9-core pod is retried about once a second.
//! - Extended resources: each scheduling cycle filters all 5,000 nodes, of which only one fits.
//!
//! Three cases differ from upstream:
//!
//! - Deletion: upstream's deleted pods linger because of finalizers, which the scheduler ignores.
//! - Mixed churn: upstream recreates the large pod every second. Here no node is removed, and Services cost the
//!   scheduler nothing.
//! - Extended resources: upstream gives each node a unique resource. Here only one node has the requested resource.

use crate::harness::{TestScenario, base_scenario, deployment, enlarge_subnets, metric_value};
use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows, prediction_evidence, rule_evidence};
use sim_eks::plan::{Change, DaemonSet, NodeGroup, PodTrace, Step, TracePod};
use sim_eks::quantity::Resources;
use sim_kernel::{Digest, SimDuration, SimTime};

const SCHEDULER_PERF_EVIDENCE: Evidence = calibration_evidence("C4 (a)", sources::SCHEDULER_PERF);
const DEFAULT_RATE_LIMIT_EVIDENCE: Evidence = rule_evidence("C4 (b)", sources::SCHEDULER_DEFAULTS);
const TIER_RATE_LIMIT_EVIDENCE: Evidence = rule_evidence("C4 (c)", sources::CONTROL_PLANE_TIERS);
const GKE_BENCHMARK_EVIDENCE: Evidence = prediction_evidence("C4 (c)", sources::GKE_BENCHMARK);

/// Returns a cluster of empty nodes with 4 cores and 32 GiB each. The API server is so large that it is never the
/// bottleneck.
fn cluster_without_pods(nodes: u32) -> TestScenario {
    let mut cluster = base_scenario(nodes)
        .set("api_server.cores", "64")
        .set("flow_control.seats", "100000")
        .set("etcd.cores", "16")
        .set("pod.sandbox_time", "10m"); // pods never start, because upstream's test has no kubelets
    let node = &mut cluster.plan.cluster.node_groups[0].offerings[0];
    node.allocatable = Resources { milli_cpu: 4_100, memory_mib: 32_768 };
    (node.max_pods, node.max_enis, node.ipv4_per_eni) = (111, 15, 50);
    enlarge_subnets(&mut cluster.plan.cluster.network);
    cluster.plan.deployments = vec![deployment("web", 0)];
    cluster.plan.warm_up = SimDuration::from_secs(0);
    cluster
}

/// Adds bursts of bare pods, starting at second 1. Each burst is (millicores per pod, pod count, pods per second).
fn with_pod_bursts(mut cluster: TestScenario, bursts: &[(u64, u32, f64)]) -> TestScenario {
    let first_shape = cluster.plan.deployments.len() as u32;
    let mut rows = Vec::new();
    for (shape, &(milli_cpu, pods, per_second)) in (0..).zip(bursts) {
        let requests = Resources { milli_cpu, memory_mib: 250 };
        cluster
            .plan
            .deployments
            .push(sim_eks::plan::PlannedWorkload { requests, ..deployment(&format!("shape-{shape}"), 0) });
        rows.extend((0..pods).map(|pod| TracePod {
            arrival: SimTime::ZERO + SimDuration::from_secs_f64(1.0 + f64::from(pod) / per_second),
            duration: SimDuration::from_mins(60),
            shape,
        }));
    }
    rows.sort_by_key(|row| row.arrival);
    cluster.plan.pod_trace = Some(PodTrace { file: "burst".to_owned(), digest: Digest::EMPTY, first_shape, rows });
    cluster
}

fn measure_throughput(cluster: TestScenario) -> f64 {
    metric_value(&cluster.with_duration_minutes(2).run_to_end(), "scheduler.throughput")
}

#[test]
#[ignore = "slow"]
fn unthrottled_throughput_depends_on_nodes_evaluated() {
    let unthrottled = |nodes, bursts: &[(u64, u32, f64)]| {
        let unthrottled = with_pod_bursts(cluster_without_pods(nodes), bursts);
        measure_throughput(unthrottled.set("scheduler.qps", "100000").set("scheduler.burst", "100000"))
    };
    let tolerance = Tolerance::UpToMultiple(1.6);
    let basic = unthrottled(5_000, &[(100, 10_000, 5_000.0)]);
    let more = unthrottled(5_000, &[(100, 50_000, 5_000.0)]);
    let unschedulable = unthrottled(5_000, &[(100, 10_100, 5_000.0), (9_000, 60, 5.0)]);
    let after_many = unthrottled(5_000, &[(100, 30_000, 5_000.0), (9_000, 180, 5.0)]);
    let few_nodes = unthrottled(100, &[(10, 10_000, 5_000.0)]);
    let many_nodes = unthrottled(65_000, &[(100, 15_000, 5_000.0)]);
    check_rows(&[
        SCHEDULER_PERF_EVIDENCE.comparison_row(
            "pods/s, basic, 5,000 nodes, 10,000 pods (circular: `scheduler.filter_time`, `score_time`)",
            680.0,
            basic,
            tolerance,
        ),
        SCHEDULER_PERF_EVIDENCE.comparison_row(
            "pods/s, basic, 5,000 nodes, 50,000 pods (circular: `scheduler.filter_time`, `score_time`)",
            810.0,
            more,
            tolerance,
        ),
        SCHEDULER_PERF_EVIDENCE.comparison_row(
            "pods/s with unschedulable pods, 100 initial pods",
            590.0,
            unschedulable,
            tolerance,
        ),
        SCHEDULER_PERF_EVIDENCE.comparison_row(
            "pods/s with unschedulable pods, 20,000 initial pods",
            600.0,
            after_many,
            tolerance,
        ),
        GKE_BENCHMARK_EVIDENCE.comparison_row(
            "pods/s on 65,000 nodes (source: 65,000 pods running after about 150 s; here 15,000 are scheduled)",
            433.0,
            many_nodes,
            Tolerance::Relative(0.2),
        ),
    ]);
    assert!(few_nodes > basic && basic > many_nodes, "{few_nodes}, {basic}, {many_nodes} pods/s");
}

/// Returns the throughput without client rate limits on the scheduler or the controllers.
fn measure_unthrottled_throughput(cluster: TestScenario) -> f64 {
    let cluster = cluster.set("scheduler.qps", "100000").set("scheduler.burst", "100000");
    measure_throughput(cluster.set("controllers.qps", "100000").set("controllers.burst", "100000"))
}

#[test]
fn daemon_set_pods_skip_filtering_of_other_nodes() {
    let mut rolled_out = cluster_without_pods(15_000);
    for name in ["agent", "monitor"] {
        rolled_out.plan.cluster.daemon_sets.push(DaemonSet {
            name: name.to_owned(),
            created: Some(SimTime::ZERO + SimDuration::from_secs(1)),
            ..DaemonSet::default()
        });
    }
    let actual = measure_unthrottled_throughput(rolled_out);
    check_rows(&[SCHEDULER_PERF_EVIDENCE.comparison_row(
        "pods/s, DaemonSet, 15,000 nodes (circular: `scheduler.cycle_time`)",
        1_100.0,
        actual,
        Tolerance::UpToMultiple(1.6),
    )]);
}

#[test]
#[ignore = "slow"]
fn asynchronous_preemption_delays_other_pods_only_while_it_selects_victims() {
    let full = cluster_without_pods(5_000).set("pod.termination_grace", "0s");
    // The pods whose throughput is measured arrive after the low-priority pods have filled the nodes. There are so many
    // of them that the scheduler stays busy until the run ends.
    let mut full = with_pod_bursts(full, &[(900, 20_000, 5_000.0), (3_000, 100, 5.0), (100, 30_000, 5_000.0)]);
    full.plan.deployments[2].control.priority = 10;
    let trace = full.plan.pod_trace.as_mut().expect("the plan has a pod trace");
    trace.rows.iter_mut().filter(|row| row.shape != 0).for_each(|row| row.arrival += SimDuration::from_secs(39));
    trace.rows.sort_by_key(|row| row.arrival);
    full.plan.warm_up = SimDuration::from_secs(40);
    let record =
        full.set("scheduler.qps", "100000").set("scheduler.burst", "100000").with_duration_minutes(1).run_to_end();
    assert!(metric_value(&record, "pods.preempted") > 30.0, "{}", metric_value(&record, "pods.preempted"));
    let actual = metric_value(&record, "scheduler.throughput");
    check_rows(&[SCHEDULER_PERF_EVIDENCE.comparison_row(
        "pods/s with asynchronous preemption, 5,000 nodes",
        570.0,
        actual,
        Tolerance::UpToMultiple(1.6),
    )]);
}

#[test]
#[ignore = "tens of thousands of pods"]
fn gated_pods_do_not_slow_scheduling_during_deletions() {
    let mut gated = cluster_without_pods(1).set("pod.sandbox_time", "10ms");
    let node = &mut gated.plan.cluster.node_groups[0].offerings[0];
    node.allocatable = Resources { milli_cpu: 10_000_000, memory_mib: 100_000_000 };
    node.max_pods = 100_000;
    let mut gated = with_pod_bursts(gated, &[(10, 10_000, 5_000.0), (10, 20_000, 5_000.0), (10, 20_000, 5_000.0)]);
    gated.plan.deployments[1].control.placing.gated_for = Some(SimDuration::from_mins(60));
    let trace = gated.plan.pod_trace.as_mut().expect("the plan has a pod trace");
    let second = SimDuration::from_secs(1);
    let mut leaving = 0u64;
    for row in &mut trace.rows {
        if row.shape == 1 {
            row.duration = second * 25 + SimDuration::from_millis(20 * leaving); // 50 pods are deleted per second
            leaving += 1;
        } else if row.shape == 2 {
            row.arrival += second * 25;
        }
    }
    trace.rows.sort_by_key(|row| row.arrival);
    let actual = measure_unthrottled_throughput(gated);
    check_rows(&[SCHEDULER_PERF_EVIDENCE.comparison_row(
        "pods/s while 10,000 are gated and 50/s are deleted, one node",
        910.0,
        actual,
        Tolerance::UpToMultiple(1.6),
    )]);
}

#[test]
fn deleted_pods_cost_the_scheduler_nothing() {
    let mut deleted =
        with_pod_bursts(cluster_without_pods(5_000).set("pod.sandbox_time", "10ms"), &[(10, 5_000, 5_000.0); 2]);
    let trace = deleted.plan.pod_trace.as_mut().expect("the plan has a pod trace");
    let leaving = trace.rows.iter_mut().filter(|row| row.shape == 1);
    (0u64..).zip(leaving).for_each(|(number, row)| row.duration = SimDuration::from_millis(10 * number));
    let actual = measure_unthrottled_throughput(deleted);
    check_rows(&[SCHEDULER_PERF_EVIDENCE.comparison_row(
        "pods/s while 100/s are deleted, 5,000 nodes",
        830.0,
        actual,
        Tolerance::UpToMultiple(1.6),
    )]);
}

#[test]
fn pod_that_fits_one_node_requires_filtering_all_nodes() {
    let mut rare = with_pod_bursts(cluster_without_pods(5_000), &[(0, 5_000, 5_000.0)]);
    let groups = &mut rare.plan.cluster.node_groups;
    let mut special = NodeGroup { name: "special".to_owned(), desired: 1, ..groups[0].clone() };
    (special.offerings[0].gpus, special.offerings[0].max_pods) = (10_000, 10_000);
    groups.push(special);
    let shape = &mut rare.plan.deployments[1];
    (shape.requests, shape.control.placing.gpus) = (Resources::default(), 1);
    let actual = measure_unthrottled_throughput(rare);
    check_rows(&[SCHEDULER_PERF_EVIDENCE.comparison_row(
        "pods/s, extended resources, one node of 5,000 fits (circular: `scheduler.reject_time`)",
        180.0,
        actual,
        Tolerance::UpToMultiple(1.6),
    )]);
}

#[test]
fn new_nodes_requeue_unschedulable_pods_without_slowing_others() {
    let mut mixed = with_pod_bursts(cluster_without_pods(5_000), &[(100, 10_000, 5_000.0), (9_000, 4, 4.0)]);
    for second in 1..15 {
        let at = SimTime::ZERO + SimDuration::from_secs(second);
        let desired = 5_000 + second as u32;
        mixed.plan.steps.push(Step { at, change: Change::scaled_to(0, desired) });
    }
    let actual = measure_unthrottled_throughput(
        mixed.set("node_group.launch_time", "100ms").set("node_group.boot_time", "100ms"),
    );
    check_rows(&[SCHEDULER_PERF_EVIDENCE.comparison_row(
        "pods/s, mixed with churn, 5,000 nodes",
        710.0,
        actual,
        Tolerance::UpToMultiple(1.6),
    )]);
}

#[test]
#[ignore = "slow"]
fn scheduler_qps_limits_the_binding_rate() {
    let thousand =
        with_pod_bursts(cluster_without_pods(100), &[(10, 1_000, 100_000.0)]).with_duration_minutes(1).run_to_end();
    // The 99th percentile is the latency of the 990th of 1,000 pods. The rate limiter's burst covers the first 100
    // pods, so that latency is the time for 890 rate-limited bindings. Multiplying it by 900 / 890 gives the time to
    // bind all pods.
    let p99 = metric_value(&thousand, "scheduler.latency.p99");
    let limited = |qps: f64| {
        let mut limited = with_pod_bursts(cluster_without_pods(10_000), &[(100, (qps * 90.0) as u32, qps * 1.5)]);
        limited.plan.warm_up = SimDuration::from_secs(20); // skips the rate limiter's initial burst
        limited.plan.duration = SimDuration::from_secs(60);
        limited = limited.set("scheduler.qps", &qps.to_string());
        metric_value(&limited.run_to_end(), "scheduler.throughput")
    };
    let limits: [f64; 4] = [50.0, 167.0, 283.0, 400.0];
    let actual = limits.map(limited);
    let mut rows = vec![DEFAULT_RATE_LIMIT_EVIDENCE.comparison_row(
        "time to schedule 1,000 pods at the default rate limit, s",
        18.0,
        p99 * 900.0 / 890.0,
        Tolerance::Relative(0.05),
    )];
    for (limit, actual) in limits.into_iter().zip(actual) {
        // The upper bound allows for one extra pod that is bound exactly on the boundary of the 40 s measurement
        // window.
        rows.push(TIER_RATE_LIMIT_EVIDENCE.comparison_row(
            format!("pods/s at saturation, limit {limit}"),
            limit,
            actual,
            Tolerance::Between(limit - 1.0, limit + 1.0 / 40.0),
        ));
    }
    check_rows(&rows);
    assert!(actual.is_sorted(), "{actual:?}");
}
