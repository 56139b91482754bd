//! `ekssim calibrate --observed`, with the files of simulated drills and of a real control plane.

mod drill_files;

use crate::output_formats::run_study;
use crate::support::TestDir;
use drill_files::{event, list, timestamp};
use ekssim::Simulation;
use serde_json::{Value, json};
use sim_eks::recorder::record_history;
use std::sync::Arc;

/// One of three full nodes stops, and a database fails over. The replacement pod has to wait for a new node.
const SCENARIO: &str = r#"
title = "A node stops"
duration = "10m"
warm_up = "10s"
clients = []
[cluster]
region = "eu-west-1"

[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
desired = 3

[[deployments]]
name = "web"
replicas = 3
cpu = "1200m"
memory = "256Mi"

[[dependencies]]
name = "orders"
type = "rds-multi-az"

[[faults]]
kind = "node.stop"
zone = "first"
at = "20s"

[[faults]]
kind = "dependency.failover"
dependency = "orders"
at = "20s"
"#;
const SHORT_TIMERS: [&str; 2] = ["node_lifecycle.toleration=30s", "node_group.impaired_detection=uniform(180s, 200s)"];
const FAULT_TIME: &str = "--fault-time 2026-03-01T12:00:20Z";

/// A simulated drill. Its random numbers differ from those of the runs that it is compared with.
struct Drill {
    dir: TestDir,
    /// The settings that the drill and the simulation share.
    shared: Vec<&'static str>,
}

impl Drill {
    fn new(shared: &[&'static str], planted: &[&str]) -> Drill {
        let (dir, shared) = (TestDir::new(), [&SHORT_TIMERS[..], shared].concat());
        dir.write("drill.toml", SCENARIO);
        let simulation = Simulation::new(dir.path().join("drill.toml").display().to_string());
        let simulation = shared.iter().chain(planted).fold(simulation, |simulation, set| simulation.set(*set));
        let model = Arc::new(simulation.load().unwrap_or_else(|errors| panic!("{errors}")));
        drill_files::write(&dir, &record_history(&model, 77, 0).expect("the run finishes"));
        Drill { dir, shared }
    }

    fn command(&self, options: &str) -> String {
        let sets: Vec<String> = self.shared.iter().map(|set| format!("--set '{set}'")).collect();
        format!("calibrate drill.toml --observed drill --replications 10 --threads 1 {} {options}", sets.join(" "))
    }

    fn calibrate(&self, options: &str) -> Value {
        run_study(&self.dir, &self.command(options))
    }
}

fn milestone<'a>(result: &'a Value, id: &str) -> &'a Value {
    let found = result["milestones"].as_array().and_then(|all| all.iter().find(|found| found["id"] == id));
    found.unwrap_or_else(|| panic!("no {id} in {}", result["milestones"]))
}

#[test]
#[ignore = "slow"]
fn planted_slow_stage_is_named_and_its_setting_is_proposed() {
    let stateful = ["deployments.web.kind=StatefulSet", "deployments.web.volume=1Gi", "volumes.unmount_wait=10s"];
    let cases: [(&str, &str, &[&'static str]); 11] = [
        ("node-not-ready", "node_lifecycle.grace_period=100s", &[]),
        ("pod-evicted", "node_lifecycle.toleration=90s", &[]),
        ("instance-launched", "node_group.impaired_detection=400s", &[]),
        ("first-pod-created", "controllers.pod_gc_quarantine=150s", &["node_lifecycle.toleration=1h"]),
        ("node-registered", "node_group.boot_time=200s", &[]),
        ("node-ready", "node_group.cni_time=60s", &[]),
        ("volume-attached", "volumes.attach_time=120s", &stateful),
        ("image-pulled", "image.size_mib=3000", &[]),
        ("containers-started", "pod.start_time=30s", &[]),
        ("pods-ready", "pod.readiness_delay=80s", &[]),
        ("database-failed-over", "dependencies.orders.failover_time=300s", &[]),
    ];
    let mut misses = Vec::new();
    for (stage, planted, shared) in cases {
        let result = Drill::new(shared, &[planted]).calibrate(FAULT_TIME);
        let path = planted.split('=').next().expect("a path");
        if result["first_difference"] != stage || !result["explanations"].to_string().contains(path) {
            misses.push(format!("{planted}: {}", result["answer"]));
        }
    }
    assert!(misses.is_empty(), "{misses:#?}");
}

#[test]
#[ignore = "slow"]
fn slow_auto_scaling_group_makes_no_later_stage_differ_in_any_format() {
    let drill = Drill::new(&[], &["node_group.impaired_detection=400s"]);
    let drill = Drill { dir: drill.dir.with_pages(), ..drill };
    let result = drill.calibrate(&format!("{FAULT_TIME} --out out"));
    for later in ["node-registered", "node-ready", "pods-scheduled", "pods-ready"] {
        assert!(["agrees", "close"].map(Value::from).contains(&milestone(&result, later)["result"]), "{result}");
    }
    assert!(!result.to_string().contains("pod_gc"), "{result}");
    for format in ["text --verbose", "markdown", "csv", "junit"] {
        let (_, out, err) = drill.dir.run(&format!("report out --format {format}"));
        assert!(out.contains("instance launched"), "{format}: {out}{err}");
    }
    assert!(drill.dir.read("out/report.html").contains("Predicted and observed milestones"));
}

#[test]
fn unrelated_events_and_unknown_files_move_no_milestone() {
    let drill = Drill::new(&[], &[]);
    let clean = drill.calibrate(FAULT_TIME);
    assert_eq!(clean["first_difference"], Value::Null, "{}", clean["answer"]);
    let noise = vec![
        event(-900.0, "Node", "old", "NodeNotReady", ""),
        event(30.0, "Node", "node-1", "RegisteredNode", ""),
        event(40.0, "Pod", "default/web-9", "TaintManagerEviction", "Cancelling deletion of Pod"),
        event(25.0, "ReplicaSet", "default/web", "SuccessfulCreate", "Created pod: web-early"),
        event(70.0, "Pod", "monitoring/prometheus-0", "NodeNotReady", ""),
        event(80.0, "StatefulSet", "monitoring/prometheus", "SuccessfulCreate", "create Pod prometheus-0 in"),
        event(500.0, "ReplicaSet", "default/web-2", "SuccessfulCreate", "Created pod: web-2-a"),
        event(501.0, "Pod", "default/web-2-a", "Scheduled", ""),
        event(510.0, "Job", "default/backup", "SuccessfulCreate", "Created pod: backup-a"),
        event(511.0, "Pod", "default/backup-a", "Started", ""),
        event(3000.0, "ReplicaSet", "default/web", "SuccessfulCreate", "Created pod: web-z"),
    ];
    drill.dir.write("drill/noise.json", &list(noise));
    drill.dir.write("drill/notes.txt", "We started late.\n");
    let noisy = drill.calibrate(FAULT_TIME);
    assert_eq!(noisy["milestones"], clean["milestones"]);
    assert!(noisy["answer"].to_string().contains("notes.txt is not understood"), "{}", noisy["answer"]);
}

#[test]
fn minor_difference_does_not_hide_a_later_large_one() {
    let drill = Drill::new(&[], &["node_lifecycle.toleration=45s", "node_group.impaired_detection=400s"]);
    let result = drill.calibrate(FAULT_TIME);
    assert_eq!(result["first_difference"], "instance-launched", "{}", result["answer"]);
    assert_eq!(milestone(&result, "pod-evicted")["result"], "slower");
    assert!(result["answer"].to_string().contains("passed over"), "{}", result["answer"]);
}

#[test]
fn files_may_be_positional_and_a_misplaced_argument_is_explained() {
    let drill = Drill::new(&[], &[]);
    for files in ["drill", "--observed drill/events.json drill/objects.json drill/activities.json"] {
        let result = run_study(&drill.dir, &format!("calibrate drill.toml {files} --replications 1 {FAULT_TIME}"));
        assert!(milestone(&result, "instance-launched")["observed_s"].is_number(), "{result}");
    }
    for (arguments, advice) in [("-f drill", "--observed drill/"), ("--observed drill 5m", "cannot be combined")] {
        let (_, _, err) = drill.dir.run(&format!("calibrate drill.toml {arguments}"));
        assert!(err.contains(advice), "{err}");
    }
}

#[test]
#[ignore = "slow"]
fn fault_time_comes_from_the_experiment_or_is_a_stated_assumption() {
    let drill = Drill::new(&[], &[]);
    let assumed = drill.calibrate("");
    assert_eq!(milestone(&assumed, "node-not-ready")["result"], "assumed");
    assert!(assumed["answer"].to_string().contains("the fault is assumed at about 2026-03-01 12:00 UTC"));
    let known = drill.calibrate(FAULT_TIME);
    let action = json!({"actionId": "aws:ec2:stop-instances", "startTime": "2026-03-01T13:00:20.120000+01:00"});
    let experiment = json!({"experiment": {"startTime": timestamp(6.0), "actions": {"stop": action}}});
    drill.dir.write("drill/experiment.json", &experiment.to_string());
    assert_eq!(drill.calibrate("")["milestones"], known["milestones"]);
}

#[test]
fn milestone_on_one_side_only_is_a_missing_mechanism() {
    let drill = Drill::new(&[], &["node_group.replace_instances=false"]);
    drill.dir.write("drill/later.json", &list(vec![event(590.0, "Pod", "default/other-a", "Killing", "")]));
    let result = drill.calibrate(FAULT_TIME);
    assert_eq!(milestone(&result, "instance-launched")["result"], "only-predicted");
    assert_eq!(result["explanations"], json!([]));
    assert!(result["answer"].to_string().contains("a mechanism is missing"), "{}", result["answer"]);
}

#[test]
fn milestones_of_a_real_control_plane_agree() {
    let recording = format!("{}/kubernetes/drills/dead-zone", env!("CARGO_MANIFEST_DIR"));
    let fault_time = std::fs::read_to_string(format!("{recording}.fault-time.txt")).expect("a recording");
    let dir = TestDir::new();
    // The recording has no cloud provider to replace an instance, and its kubelets run no readiness probes.
    let sets = "--set node_group.replace_instances=false --set pod.readiness_delay=0s";
    let faults = "[[faults]]\nkind = \"node.stop\"\nzone = \"a\"\nat = \"20s\"\n";
    dir.write("stop.toml", &format!("title = \"Stop\"\nduration = \"7m\"\nwarm_up = \"10s\"\nclients = []\n{faults}"));
    for events in ["events.json.gz", "events-v1.yaml.gz"] {
        let files =
            format!("--observed '{recording}.observed/{events}' --observed '{recording}.observed/objects.json.gz'");
        let options = format!("--fault-time {fault_time} {sets} --replications 10");
        let result = run_study(&dir, &format!("calibrate stop.toml -f '{recording}.dump.json.gz' {files} {options}"));
        assert_eq!(result["first_difference"], Value::Null, "{}", result["answer"]);
        for (id, observed_s) in [("node-not-ready", 42.0), ("pod-evicted", 342.0), ("pod-unschedulable", 342.0)] {
            let found = milestone(&result, id);
            assert_eq!((&found["result"], &found["observed_s"]), (&json!("agrees"), &json!(observed_s)), "{id}");
        }
        assert_eq!(milestone(&result, "pods-ready")["result"], "agrees");
    }
}

#[test]
#[ignore = "slow"]
fn total_duration_alone_identifies_no_parameter() {
    let dir = TestDir::new();
    dir.write("drill.toml", SCENARIO);
    let result = run_study(&dir, "calibrate drill.toml 9m --replications 1 --set node_group.impaired_detection=100s");
    let answer = result["answer"].to_string();
    assert!(answer.contains("cannot tell which stage") && answer.contains("--observed"), "{answer}");
    assert!(!answer.contains("--set"), "{answer}");
}
