//! Nodes that fail because of their pods: memory that outruns the eviction manager, and full root volumes.

use crate::support::TestDir;
use ekssim::{Report, Simulation};
use reports::diagnosis::Cause;
use serde_json::{Value, json};

/// Three nodes with about 7 GiB of allocatable memory each, in one zone.
const LEAK: &str = "duration = '25m'
warm_up = '30s'
instances.memory_hang_percent = 100
cluster.node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 3, zones = ['a'] }]
deployments = [{ name = 'metrics', replicas = 1, memory = '0Mi', memory_used = '2Gi' }]
faults = [{ kind = 'workload.leak', deployment = 'metrics', per_minute = '60Gi', up_to = '8Gi', at = '1m' }]
objectives = { 'workload.metrics.downtime' = '<= 0', 'nodes.not_ready' = '<= 0', 'memory.killed' = '<= 0' }";

/// One node with a root volume of 20 GiB, and an image that takes 6 GiB of it.
const DISK: &str = "duration = '15m'
warm_up = '30s'
cluster.node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 1, volume_gib = 20 }]
deployments = [{ name = 'web', replicas = 1, image_size = '2Gi' }]
objectives = { 'disk.evicted' = '<= 0', 'workload.web.downtime' = '<= 0' }";
const MISSED: i32 = 99;
const ROLLOUT: &str = "changes+=deployment.update,deployment=web,at=1m";

fn run(scenario: &str, sets: &[&str]) -> Report {
    let dir = TestDir::new();
    dir.write("case.toml", scenario);
    let simulation = Simulation::new(dir.path().join("case.toml").to_string_lossy()).threads(1);
    let simulation = sets.iter().fold(simulation, |simulation, set| simulation.set(*set));
    simulation.replications(1).run().unwrap_or_else(|error| panic!("{sets:?}: {error}"))
}

/// Returns the value of a metric whose best value is zero.
fn value(report: &Report, metric: &str) -> f64 {
    report.diagnosis(metric).expect("a diagnosis").loss
}

fn main_cause(report: &Report, metric: &str) -> Option<Cause> {
    report.diagnosis(metric)?.main_cause().map(|main| main.cause)
}

fn event_count(report: &Report, kind: &str) -> u64 {
    report.records[0].timeline.iter().filter(|event| event.kind == kind).map(|event| event.count).sum()
}

fn advised_settings(scenario: &str) -> Vec<String> {
    let dir = TestDir::new();
    dir.write("case.toml", scenario);
    let (_, out, err) = dir.run("advise case.toml --replications 2 --format json");
    let result: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{err}"));
    let sets = result["remedies"].as_array().expect("a list").iter().flat_map(|it| it["set"].as_array().expect("sets"));
    sets.map(|set| set.as_str().expect("a string").to_owned()).collect()
}

#[test]
fn fast_leak_without_a_limit_hangs_one_node_after_another() {
    let report = run(LEAK, &[]);
    assert!(value(&report, "nodes.not_ready") >= 2.0);
    assert_eq!(main_cause(&report, "workload.metrics.downtime"), Some(Cause::NoMemoryLimit));
}

#[test]
fn limit_above_the_size_of_the_node_does_not_prevent_a_hang() {
    let report = run(LEAK, &["deployments.metrics.memory_limit=32Gi"]);
    assert_eq!(main_cause(&report, "workload.metrics.downtime"), Some(Cause::NoMemoryLimit));
    assert!(event_count(&report, "memory/hang") > 0);
}

#[test]
fn volume_of_a_hung_node_keeps_its_pod_down_for_minutes() {
    let stateful = LEAK.replace("replicas = 1,", "replicas = 1, kind = 'StatefulSet', volume = '20Gi',");
    let report = run(&stateful, &["duration=6m"]);
    assert!(value(&report, "workload.metrics.downtime") > 280.0);
}

#[test]
fn slow_leak_is_evicted_in_time() {
    let report = run(&LEAK.replace("60Gi", "300Mi"), &[]);
    assert!(event_count(&report, "memory/evicted") > 0);
    assert_eq!(value(&report, "nodes.not_ready"), 0.0);
}

#[test]
fn leak_with_a_fitting_limit_is_only_oom_killed() {
    let report = run(LEAK, &["deployments.metrics.memory_limit=4Gi"]);
    assert_eq!(main_cause(&report, "memory.killed"), Some(Cause::MemoryLimit));
    assert_eq!(value(&report, "nodes.not_ready"), 0.0);
}

#[test]
fn advice_sets_request_limit_and_node_size_together() {
    let expected = [
        "deployments.default/metrics.memory=10240Mi",
        "deployments.default/metrics.memory_limit=10240Mi",
        "cluster.node_groups.general.instance_type=m5.xlarge",
    ];
    assert_eq!(advised_settings(&LEAK.replace("25m", "5m")), expected);
}

#[test]
fn images_that_exceed_the_root_volume_cause_evictions() {
    let report = run(DISK, &["deployments.web.image_size=6Gi"]);
    assert_eq!(main_cause(&report, "disk.evicted"), Some(Cause::RootVolume));
    assert_eq!(main_cause(&report, "workload.web.downtime"), Some(Cause::RootVolume));
}

#[test]
fn pull_fails_on_a_full_volume_if_no_pod_can_be_evicted() {
    let scenario = DISK.replace("'disk.evicted' = '<= 0'", "'deployments.rollout' = '<= 5m'");
    let sets = ["deployments.web.image_size=4Gi", "deployments.web.priority=system-cluster-critical", ROLLOUT];
    let report = run(&scenario, &sets);
    assert!(event_count(&report, "disk/full") > 0);
    assert_eq!(main_cause(&report, "deployments.rollout"), Some(Cause::RootVolume));
}

#[test]
fn rollout_needs_space_for_the_old_and_the_new_image() {
    let image = "deployments.web.image_size=4Gi";
    assert_eq!(event_count(&run(DISK, &[image]), "disk/pressure"), 0);
    assert!(event_count(&run(DISK, &[image, ROLLOUT]), "disk/pressure") > 0);
}

#[test]
fn images_that_fit_cause_no_disk_pressure() {
    assert_eq!(event_count(&run(DISK, &[ROLLOUT]), "disk/pressure"), 0);
}

#[test]
fn assumed_image_size_never_fills_a_volume() {
    let report = run(&DISK.replace(", image_size = '2Gi'", ""), &["image.size_mib=9000", ROLLOUT]);
    assert_eq!(event_count(&report, "disk/pressure"), 0);
}

/// The system and two images of 7.2 GiB take 87 % of the volume, which is between the two thresholds.
#[test]
fn garbage_collection_deletes_the_old_image_without_disk_pressure() {
    let report = run(DISK, &["deployments.web.image_size=2450Mi", ROLLOUT]);
    assert_eq!([event_count(&report, "disk/images-deleted"), event_count(&report, "disk/pressure")], [1, 0]);
}

#[test]
fn growing_ephemeral_storage_fills_the_volume_unless_it_has_a_limit() {
    let growth = "deployments.web.ephemeral_storage_per_hour=60Gi";
    assert_eq!(main_cause(&run(DISK, &[growth]), "disk.evicted"), Some(Cause::RootVolume));
    let limited = run(DISK, &[growth, "deployments.web.ephemeral_storage_limit=4Gi"]);
    assert_eq!(main_cause(&limited, "disk.evicted"), Some(Cause::EphemeralStorageLimit));
    assert_eq!(event_count(&limited, "disk/pressure"), 0);
}

#[test]
fn advice_enlarges_the_root_volume_for_the_images() {
    assert_eq!(advised_settings(&DISK.replace("2Gi", "6Gi")), ["cluster.node_groups.general.volume_gib=50"]);
}

/// Writes a dump of one node with a volume of 100 GiB, which runs `web` and reports an image of `image_gib`.
fn write_dump(dir: &TestDir, image_gib: u64) {
    let labels = json!({"eks.amazonaws.com/nodegroup": "general", "topology.kubernetes.io/zone": "eu-west-1a",
        "node.kubernetes.io/instance-type": "m5.large"});
    let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "one", "labels": labels}, "status": {
        "allocatable": {"cpu": "1930m", "memory": "7Gi", "pods": "29", "ephemeral-storage": "89Gi"},
        "images": [{"names": ["docker.io/library/web@sha256:0", "docker.io/library/web:1"], "sizeBytes": image_gib << 30}]}});
    let spec = json!({"containers": [{"name": "web", "image": "web:1", "resources": {"limits": {"ephemeral-storage": "2Gi"}}}],
        "volumes": [{"name": "cache", "emptyDir": {"sizeLimit": "1Gi"}}]});
    let web = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {"replicas": 1,
        "selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}}, "spec": spec}}});
    let mut pod = json!({"apiVersion": "v1", "kind": "Pod", "spec": spec, "status": {"phase": "Running"},
        "metadata": {"name": "web-5d9c7b-x7kbb", "labels": {"app": "web", "pod-template-hash": "5d9c7b"},
        "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-5d9c7b", "controller": true}]}});
    pod["spec"]["nodeName"] = json!("one");
    dir.write("dump.json", &json!({"apiVersion": "v1", "kind": "List", "items": [node, web, pod]}).to_string());
}

fn steady_state_exit_code(dir: &TestDir, options: &str) -> i32 {
    dir.run(&format!("run steady-state -f dump.json --replications 2 --set duration=10m {options}")).0
}

#[test]
#[ignore = "slow"]
fn image_sizes_and_storage_limits_of_a_dump_are_simulated() {
    let dir = TestDir::new();
    write_dump(&dir, 6);
    assert_eq!(steady_state_exit_code(&dir, ""), 0);
    assert_eq!(steady_state_exit_code(&dir, "--set cluster.node_groups.general.volume_gib=20"), MISSED);
    assert_eq!(steady_state_exit_code(&dir, "--set deployments.web.ephemeral_storage_used=1500Mi"), MISSED);
}

#[test]
fn images_that_an_observed_node_holds_are_taken_to_fit() {
    let dir = TestDir::new();
    write_dump(&dir, 40);
    assert_eq!(steady_state_exit_code(&dir, ""), 0);
}

#[test]
#[ignore = "slow"]
fn diff_fails_a_volume_that_shrinks_below_its_images() {
    let dir = TestDir::new();
    for gib in [20, 60, 100] {
        let cluster = DISK.replace("2Gi", "6Gi").replace("volume_gib = 20", &format!("volume_gib = {gib}"));
        let tables = cluster.lines().filter(|line| line.starts_with("cluster") || line.starts_with("deployments"));
        dir.write(&format!("{gib}.toml"), &tables.collect::<Vec<_>>().join("\n").replace("desired = 1", "desired = 2"));
    }
    // Replacing the node group disrupts the single replica at any size, so the transition is left out.
    let is_worse_afterwards = |gib: u32| {
        let (_, out, _) = dir.run(&format!("diff 100.toml {gib}.toml --replications 2 --format json"));
        let result: Value = serde_json::from_str(&out).expect("JSON");
        let mut names = result["regression_names"].as_array().expect("a list").iter().filter_map(Value::as_str);
        names.any(|name| !name.starts_with("regression:transition:"))
    };
    assert_eq!([is_worse_afterwards(20), is_worse_afterwards(60)], [true, false]);
}
