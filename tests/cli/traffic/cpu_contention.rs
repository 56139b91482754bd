//! Tests CPU contention on a node. Request handling, a workload's background `load`, stress faults and container
//! startup all share the node's CPU.

use super::{RunResult, TestDir};
use scenarios::{Extras, Request};
use sim_eks::Run;
use sim_eks::record::{CpuRecord, WorkloadLoad};
use sim_kernel::{RunKey, StreamId};
use sim_study::ReplicableModel;
use std::sync::Arc;

const ONE_NODE: &str = "cluster.node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 1 }]";
/// Ten pods whose traffic needs eight cores.
const OVERLOADED_WEB: &str =
    "deployments = [{ name = 'web', replicas = 10, cpu = '100m', service_time = '20ms', cpu_per_request = '20ms' }]
    traffic = [{ name = 'web', rate = '400/s' }]";

fn scenario_dir(minutes: u32, cluster: &str, tables: &str) -> TestDir {
    let dir = TestDir::new();
    dir.write("own.toml", &format!("duration = '{minutes}m'\nwarm_up = '20s'\n{cluster}\n{tables}\n"));
    dir
}

fn simulate(minutes: u32, cluster: &str, tables: &str) -> (RunResult, CpuRecord) {
    let dir = scenario_dir(minutes, cluster, tables);
    let path = dir.path().join("own.toml");
    let request = Request { scenario: &path.to_string_lossy(), cluster: None, sets: &[], still: false };
    let model = scenarios::load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}"));
    let model = Arc::new(model);
    let mut run = Run::of_model(&model, 1, 0);
    run.run_until(model.end()).expect("the run completes");
    let record = run.finish_detailed();
    (RunResult(record.record), record.details.cpu.unwrap_or_default())
}

/// Runs the scenario once and returns its summary as one line.
fn summary(minutes: u32, cluster: &str, tables: &str) -> String {
    let (_, out, errors) = scenario_dir(minutes, cluster, tables).run("run own.toml --replications 1");
    format!("{out} {errors}").split_whitespace().collect::<Vec<_>>().join(" ")
}

fn workload_cpu_usage<'c>(cpu: &'c CpuRecord, name: &str) -> &'c WorkloadLoad {
    cpu.workloads
        .iter()
        .find(|workload| workload.workload.rsplit('/').next() == Some(name))
        .expect("the workload used CPU")
}

#[track_caller]
fn assert_cpu_usage(cpu: &CpuRecord, name: &str, milli: f64) {
    let found = workload_cpu_usage(cpu, name).milli_cpu;
    assert!((found - milli).abs() <= 0.03 * milli, "{name} uses {found:.0}m, not {milli}m");
}

#[track_caller]
fn assert_contains(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected:?} is not in: {text}");
}

#[test]
fn overloaded_node_throughput_is_limited_by_its_cores() {
    let (result, cpu) = simulate(1, ONE_NODE, OVERLOADED_WEB);
    result
        .assert_metric_in("traffic.availability", ..=0.25)
        .assert_metric_in("cpu.node.mean", 0.97..=1.0)
        .assert_metric_in("cpu.saturated", 35.0..);
    assert_cpu_usage(&cpu, "web", 200.0);
}

#[test]
fn summary_names_the_saturated_node_and_the_workloads_that_use_its_cpu() {
    let text = summary(1, ONE_NODE, OVERLOADED_WEB);
    assert_contains(&text, "is saturated for");
    assert_contains(&text, "by web ");
    assert_contains(&text, "Closest to its limit: the CPU of node 0 (m5.large");
}

#[test]
#[ignore = "slow"]
fn size_accounts_for_the_cpu_usage_of_traffic() {
    let (_, out, _) = scenario_dir(1, ONE_NODE, OVERLOADED_WEB).run("size own.toml --nodes 1..2 --replications 2");
    assert_contains(&out, "None of the 2 candidate sizes");
}

#[test]
fn lightly_loaded_node_adds_no_latency() {
    let p95 = |tables: &str| simulate(2, ONE_NODE, &tables.replace("400/s", "2/s")).0.metric("traffic.latency.p95");
    assert_eq!(p95(OVERLOADED_WEB), p95(&OVERLOADED_WEB.replace("cpu_per_request = '20ms'", "cpu_per_request = '0s'")));
}

#[test]
fn busy_pods_share_node_cpu_in_proportion_to_their_cpu_requests() {
    let loads = "deployments = [{ name = 'big', replicas = 1, cpu = '1', load = '8' }, { name = 'small', replicas = 1, cpu = '250m', load = '8' }]";
    let request_driven = loads.replace("load = '8'", "service_time = '10ms', cpu_per_request = '10ms'");
    let traffic = "traffic = [{ name = 'big', rate = '300/s' }, { name = 'small', rate = '300/s' }]";
    let mixed = loads.replacen("load = '8'", "service_time = '10ms', cpu_per_request = '10ms'", 1);
    let only_big = "traffic = [{ name = 'big', rate = '300/s' }]";
    for tables in [loads.to_owned(), format!("{request_driven}\n{traffic}"), format!("{mixed}\n{only_big}")] {
        // CPU requests of 1000m and 250m give cgroup `cpu.weight` values of 39 and 10, so the node's 2000m are split
        // 39:10.
        let (_, cpu) = simulate(1, ONE_NODE, &tables);
        assert_cpu_usage(&cpu, "big", 1592.0);
        assert_cpu_usage(&cpu, "small", 408.0);
    }
}

#[test]
fn unused_cpu_goes_to_other_pods_up_to_their_limits() {
    let tables = "deployments = [
        { name = 'quiet', replicas = 1, cpu = '1', load = '300m' },
        { name = 'limited', replicas = 1, cpu = '250m', cpu_limit = '500m', load = '8' },
        { name = 'best-effort', replicas = 1, cpu = '0', memory = '0', load = '8' }]";
    let (result, cpu) = simulate(1, ONE_NODE, tables);
    [("quiet", 300.0), ("limited", 500.0), ("best-effort", 1200.0)]
        .iter()
        .for_each(|(name, milli)| assert_cpu_usage(&cpu, name, *milli));
    result.assert_metric_in("cpu.throttled", 0.99..).assert_metric_in("cpu.starved", 0.99..);
}

#[test]
fn daemon_sets_and_sidecars_consume_cpu() {
    let tables = "daemon_sets = [{ name = 'logs', cpu = '500m', cpu_use = '400m' }]
        [[deployments]]
        name = 'web'
        replicas = 1
        load = '8'
        containers = [
            { name = 'app', main = true, cpu = '100m', cpu_limit = '1' },
            { name = 'proxy', cpu = '100m', cpu_limit = '200m', cpu_use = '300m' }]";
    let (result, cpu) = simulate(1, ONE_NODE, tables);
    assert_cpu_usage(&cpu, "logs", 400.0);
    assert_cpu_usage(&cpu, "web", 1200.0);
    result.assert_metric_in("cpu.node.mean", 0.79..0.81);
}

#[test]
fn hpa_sees_throttled_cpu_usage() {
    // The CPU limit caps each pod's usage at 100 % of its request. That equals the HPA target, so the HPA does not
    // scale out.
    let scales = |limit: &str| {
        let web = "name = 'web', replicas = 2, cpu = '200m', load = '1', hpa_max = 9, hpa_target = '100%'";
        let (result, _) = simulate(3, ONE_NODE, &format!("deployments = [{{ {web}{limit} }}]"));
        result.0.timeline.iter().any(|event| event.kind == "deployment/autoscaled")
    };
    assert!(scales("") && !scales(", cpu_limit = '200m'"));
}

#[test]
fn probes_fail_when_a_pod_is_starved_of_cpu() {
    let probed = |probe: &str, load: &str| {
        let web = format!("name = 'web', replicas = 1, cpu = '100m', load = '{load}', {probe} = {{ timeout = '1s' }}");
        simulate(3, ONE_NODE, &format!("deployments = [{{ {web} }}]")).0
    };
    assert!(probed("readiness_probe", "3").first_event_time("cpu/unready") < 45.0);
    assert!(probed("liveness_probe", "3").first_event_time("cpu/restarted") < 45.0);
    probed("readiness_probe", "1900m").assert_metric_in("workload.availability", 1.0..);
}

#[test]
fn startup_is_slower_under_a_cpu_limit_and_on_a_saturated_node() {
    let recovery = |web: &str, neighbor: &str| {
        let tables = format!(
            "deployments = [{{ name = 'web', replicas = 1, cpu = '250m', startup_cpu = '20s', readiness_period = '1s'{web} }},
                {{ name = 'batch', replicas = 1, cpu = '1'{neighbor} }}]
            faults = [{{ kind = 'container.kill', deployment = 'web', at = '30s' }}]"
        );
        simulate(3, ONE_NODE, &tables).0
    };
    recovery("", "").assert_metric_in("workload.recovery", 20.0..26.0);
    recovery(", cpu_limit = '250m'", "").assert_metric_in("workload.recovery", 80.0..86.0);
    // Startup needs 20 s of CPU time. The busy `batch` pod leaves the `web` pod only 408m, so startup takes 49 s.
    recovery("", ", load = '8'").assert_metric_in("workload.recovery", 49.0..55.0);
    let killed = recovery(", cpu_limit = '250m', liveness_probe = { period = '10s', failures = 4 }", "");
    assert!(killed.0.timeline.iter().any(|event| event.is(sim_eks::record::EventKind::PodProbeFailed)));
}

#[test]
#[ignore = "slow"]
fn diagnosis_distinguishes_cpu_throttling_from_unbalanced_requests() {
    let limited =
        "deployments = [{ name = 'web', replicas = 2, cpu = '100m', cpu_limit = '130m', cpu_per_request = '10ms' }]
        traffic = [{ name = 'web', rate = '60/s' }]";
    let text = summary(1, ONE_NODE, limited);
    assert_contains(&text, "web is throttled at its CPU limit of 130m");
    assert!(!text.contains("is saturated") && !text.contains("of its requests"), "{text}");

    let pinned = "deployments = [{ name = 'front', replicas = 1 },
            { name = 'back', replicas = 6, cpu = '100m', cpu_limit = '500m', cpu_per_request = '10ms' }]
        calls = [{ from = 'front', to = 'back', connections = 'multiplexed' }]
        traffic = [{ name = 'front', rate = '70/s' }]";
    assert_contains(&summary(1, ONE_NODE, pinned), "One of the 6 pods of back gets 100 % of its requests");
    simulate(1, ONE_NODE, pinned).0.assert_metric_in("service.back.busiest_pod", 1.0..);
}

#[test]
fn fargate_pod_is_limited_to_its_provisioned_cpu_and_memory() {
    let fargate = "cluster.fargate_profiles = [{ name = 'all', selectors = [{ namespace = 'default' }] }]";
    let web = "name = 'web', namespace = 'default', replicas = 1, cpu = '400m', memory = '512Mi'";
    assert_cpu_usage(&simulate(1, fargate, &format!("deployments = [{{ {web}, load = '2' }}]")).1, "web", 500.0);
    let request_driven = format!(
        "deployments = [{{ {web}, cpu_per_request = '10ms' }}]\ntraffic = [{{ name = 'web', rate = '100/s' }}]"
    );
    assert_contains(&summary(1, fargate, &request_driven), "web is throttled at its Fargate pod size of 500m");
    // This Fargate pod gets 1 GiB, of which Kubernetes components reserve 256 MiB. That leaves 768 MiB for the
    // container.
    let using = |memory| simulate(1, fargate, &format!("deployments = [{{ {web}, memory_used = '{memory}' }}]")).0;
    using("768Mi").assert_metric_in("memory.killed", ..=0.0);
    using("800Mi").assert_metric_in("memory.killed", 1.0..);
}

#[test]
fn burstable_node_falls_to_its_baseline_or_pays_for_credits() {
    let node = |more: &str| {
        format!("cluster.node_groups = [{{ name = 'general', instance_type = 't3.medium', desired = 1{more} }}]")
    };
    let web = "deployments = [{ name = 'web', replicas = 1, load = '1400m' }]";
    assert_cpu_usage(&simulate(1, &node(", cpu_credits = 'standard'"), web).1, "web", 400.0);
    // The pod uses one vCPU more than the instance's baseline. Surplus CPU credits cost 5 cents per vCPU-hour, and a
    // month has 730 hours.
    simulate(1, &node(""), web).0.assert_metric_in("cpu.surplus_cost", 35.0..37.0);
    assert_contains(&summary(1, &node(""), web), "above its baseline of 400m");

    let spike = "deployments = [{ name = 'web', replicas = 1, load = '100m' }]
        changes = [{ kind = 'workload.load', deployment = 'web', cpu = '1400m', at = '20s' }]";
    assert_cpu_usage(&simulate(1, &node(", cpu_credits = 'standard'"), spike).1, "web", 1400.0);
}

#[test]
fn traffic_beyond_the_bandwidth_of_a_node_gets_a_warning() {
    let tables = "deployments = [{ name = 'web', replicas = 2, request_bytes = 2000000 }]
        traffic = [{ name = 'web', rate = '100/s', arrivals = 'even' }]";
    simulate(1, ONE_NODE, tables).0.assert_metric_in("network.node.peak", 2.1..2.2);
    assert_contains(&summary(1, ONE_NODE, tables), "its baseline bandwidth is about 750 Mbit/s");
}

#[test]
fn run_without_cpu_usage_has_no_cpu_metrics() {
    let (result, cpu) = simulate(1, ONE_NODE, "deployments = [{ name = 'web' }]");
    assert!(cpu == CpuRecord::default() && result.0.measures.iter().all(|metric| !metric.name.starts_with("cpu.")));
}

#[test]
#[ignore = "slow"]
fn cpu_requests_or_limits_protect_from_a_noisy_neighbor() {
    let (code, out, _) = TestDir::new().run("run noisy-neighbour --replications 2 --set duration=2m");
    let out = out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(code, 99, "{out}");
    assert_contains(&out, "by batch ");
    for sets in ["deployments.web.cpu=700m", "deployments.batch.cpu_limit=1"] {
        let request = Request { scenario: "noisy-neighbour", cluster: None, sets: &[sets.to_owned()], still: false };
        let model = Arc::new(scenarios::load_model(&request, Extras::default()).expect("a scenario"));
        let mut run = Run::of_model(&model, 1, 0);
        run.run_until(model.end()).expect("the run completes");
        RunResult(run.finish())
            .assert_metric_in("traffic.failed", ..=0.0)
            .assert_metric_in("traffic.latency.p99", ..0.25);
    }
}

/// The simulator accounts separately for the CPU time that requests consume and for the CPU capacity of nodes. This
/// test checks that consumption never exceeds that capacity.
#[test]
#[ignore = "slow"]
fn cpu_consumed_never_exceeds_capacity() {
    for seed in 0..24 {
        let mut draw = RunKey::new(seed, 0).draw(StreamId::new("test"), 0, 0);
        let (mut deployments, mut traffic, mut faults) = (Vec::new(), Vec::new(), Vec::new());
        for name in ["a", "b", "c", "d"].into_iter().take(1 + draw.below(4) as usize) {
            let (replicas, request) = (1 + draw.below(2), [0, 10, 100, 200][draw.below(4) as usize]);
            let mut keys =
                format!("name = '{name}', replicas = {replicas}, cpu = '{request}m', workers = {}", 1 + draw.below(32));
            if draw.chance(0.4) {
                keys += &format!(", cpu_limit = '{}m'", 200 + draw.below(1500));
            }
            if draw.chance(0.7) {
                keys += &format!(", service_time = '30ms', cpu_per_request = '{}ms'", 1 + draw.below(30));
                let spike = format!("shape = 'spike', peak = '8x', at = '{}s', lasts = '2s'", 25 + draw.below(20));
                traffic.push(format!("{{ name = '{name}', rate = '{}/s', {spike} }}", 1 + draw.below(80)));
            } else {
                keys += &format!(", load = '{}m'", 1 + draw.below(3000));
            }
            if draw.chance(0.3) {
                faults.push(format!(
                    "{{ kind = 'pod.stress', deployment = '{name}', cpu = 2, at = '30s', lasts = '10s' }}"
                ));
            }
            deployments.push(format!("{{ {keys} }}"));
        }
        if draw.chance(0.3) {
            faults.push("{ kind = 'node.stress', cpu = '80%', at = '35s', lasts = '10s' }".to_owned());
        }
        let [deployments, traffic, faults] = [deployments, traffic, faults].map(|list| list.join(", "));
        let tables = format!("deployments = [{deployments}]\ntraffic = [{traffic}]\nfaults = [{faults}]");
        let (result, cpu) = simulate(1, ONE_NODE, &tables);
        let used: f64 = cpu.workloads.iter().map(|workload| workload.cpu_seconds).sum();
        assert!(used <= 2.0 * 40.0, "seed {seed}: {used} s of CPU in 40 s\n{tables}");
        for workload in &cpu.workloads {
            let limit = workload.limit_milli.map_or(f64::INFINITY, |limit| limit as f64 * 1.02);
            assert!(workload.pods.iter().all(|pod| pod.milli_cpu <= limit), "seed {seed}: {workload:?}");
        }
        result.assert_metric_in("cpu.node.peak", ..=1.0);
    }
}
