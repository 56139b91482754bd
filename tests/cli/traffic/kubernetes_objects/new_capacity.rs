//! New capacity takes time: pods warm up, and node autoscalers need time to decide.

use super::*;
use crate::support::TestDir;

/// A rollout of three pods that use half of their CPU limit.
const ROLLOUT: &str = "duration = '6m'
warm_up = '30s'
deployments = [{ name = 'web', replicas = 3, cpu = '1', cpu_limit = '1', service_time = '30ms', cpu_per_request = '25ms', pre_stop = '15s' }]
load_balancers = [{ name = 'web', readiness_gate = true }]
traffic = [{ name = 'web', rate = '60/s' }]
changes = [{ kind = 'deployment.update', deployment = 'web', at = '1m' }]
objectives = { 'traffic.latency.p99' = '<= 500ms' }";

#[test]
fn warm_up_slows_only_new_pods() {
    let record = run(&load(ROLLOUT, "", &["deployments.web.warm_up=2m"]));
    assert!(metric(&record, "traffic.latency.p99.before") < 0.2);
    assert!(metric(&record, "traffic.latency.p99") > 1.0);
    assert_eq!(events(&record, "traffic/warms-up").iter().map(|event| event.count).sum::<u64>(), 3);
    let with_spare_cpu = run(&load(ROLLOUT, "", &["deployments.web.warm_up=2m", "deployments.web.cpu_limit=3"]));
    assert!(metric(&with_spare_cpu, "traffic.latency.p99") < 0.5);
}

#[test]
#[ignore = "slow"]
fn warm_up_is_tested_as_an_assumption_and_named_as_a_cause() {
    let dir = TestDir::new();
    dir.write("rollout.toml", &format!("{CLUSTER}\n{ROLLOUT}"));
    let (code, assumed, _) = dir.run("run rollout.toml --brief --set deployments.web.pre_stop=28s");
    assert!(code == 0 && assumed.contains("The warm-up of new pods is assumed to be"), "{assumed}");
    let (code, stated, _) = dir.run("run rollout.toml --brief --replications 3 --set deployments.web.warm_up=2m --set deployments.web.warm_up_slowdown=2.4x");
    assert!(code == 99 && stated.contains("warm up for 2m"), "{stated}");
}

#[test]
fn cluster_autoscaler_needs_a_refresh_for_each_group_without_capacity() {
    let groups = (0..4).map(|it| format!("{{ name = 's{it}', spot = true, managed = false, desired = 0, max = 9 }}"));
    let groups =
        format!("cluster.node_groups=[{{ name = 'general', desired = 1 }}, {}]", Vec::from_iter(groups).join(", "));
    let scenario = "duration = '7m'
deployments = [{ name = 'web', replicas = 1, cpu = '1' }]
autoscaler = { kind = 'cluster-autoscaler', expander = 'random' }
faults = [{ kind = 'capacity.shortage', at = '1m' }]
changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 3, at = '1m' }]";
    let record = run(&load(scenario, "", &[&groups, "cluster.version=1.35"]));
    let refusals =
        Vec::from_iter(record.timeline.iter().filter(|it| it.is(sim_eks::record::EventKind::AutoscalerRefused)));
    assert!(refusals.len() >= 4, "{refusals:?}");
    assert!(refusals.windows(2).all(|pair| (pair[1].first - pair[0].first).as_secs_f64() >= 60.0), "{refusals:?}");
}

#[test]
fn karpenter_takes_its_time_for_each_pod() {
    let scenario = "duration = '6m'
deployments = [{ name = 'web', replicas = 1, cpu = '4' }]
autoscaler = { kind = 'karpenter' }
changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 30, at = '1m' }]";
    let [instant, slow] = ["0s", "2s"].map(|time| {
        metric(&run(&load(scenario, "", &[&format!("autoscaler.time_per_pod={time}")])), "workload.growth")
    });
    // The three nodes hold nine pods, which leaves 21 for Karpenter.
    assert!((slow - instant - 42.0).abs() < 5.0, "{instant} {slow}");
}
