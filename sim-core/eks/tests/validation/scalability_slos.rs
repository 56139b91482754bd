//! Validation group C8: the Kubernetes SLOs at the scalability thresholds (kubernetes/community,
//! sig-scalability/slos/slos.md and configs-and-limits/thresholds.md). The cluster has 5,000 nodes, 150,000 pods, a
//! churn of 20 pods a second and the default parameters.
//!
//! The SLOs are upper limits, not measurements. They say nothing about the model's accuracy, so these tests add no rows
//! to the validation table.

use crate::harness::{base_scenario, deployment, enlarge_subnets, metric_value};
use sim_eks::Record;

/// Runs a cluster at the scalability thresholds for ten minutes after a five-minute warm-up, with `churn` pod creations
/// and deletions per second.
fn run_at_scalability_thresholds(churn: f64, overrides: &[(&str, &str)]) -> Record {
    let mut large = base_scenario(5_000).with_duration_minutes(15);
    let node = &mut large.plan.cluster.node_groups[0].offerings[0];
    (node.max_pods, node.allocatable.milli_cpu, node.allocatable.memory_mib) = (58, 7_900, 29_000);
    (node.max_enis, node.ipv4_per_eni) = (4, 15);
    enlarge_subnets(&mut large.plan.cluster.network);
    large.plan.deployments = (0..300).map(|number| deployment(&format!("app-{number}"), 500)).collect();
    large.plan.churn = churn;
    for (path, value) in overrides {
        large = large.set(path, value);
    }
    large.run_to_end()
}

#[test]
#[ignore = "slow"]
fn cluster_at_scalability_thresholds_meets_slos() {
    let record = run_at_scalability_thresholds(20.0, &[]);
    for (metric, limit) in [("slo.mutating", 1.0), ("slo.read.resource", 1.0), ("pods.start.p99.worst", 5.0)] {
        let actual = metric_value(&record, metric);
        assert!(actual > 0.0 && actual <= limit, "{metric}: {actual} s");
    }
}

/// A cluster beyond the scalability thresholds may miss the SLOs, and the `limit.*` metrics then show the bottleneck.
/// The test raises the controllers' rate limit and multiplies the churn by ten. The scheduler's client rate limit
/// becomes the bottleneck.
#[test]
#[ignore = "tens of thousands of pods"]
fn tenfold_churn_delays_pod_startup_and_reports_the_bottleneck() {
    let overrides = [("controllers.qps", "1000"), ("controllers.burst", "1000")];
    let record = run_at_scalability_thresholds(200.0, &overrides);
    let start = metric_value(&record, "pods.start.p99.worst");
    assert!(start > 5.0, "ten times the churn: pods start within {start} s");
    let shares = record.measures.iter().filter(|measure| measure.name.starts_with("limit."));
    let limit = shares.max_by(|a, b| a.value.unwrap_or(0.0).total_cmp(&b.value.unwrap_or(0.0))).expect("limits");
    assert_eq!(limit.name, "limit.scheduler.qps");
    assert!(limit.value.is_some_and(|share| share > 1.0), "{:?}", limit.value);
}
