//! What the input shows outranks the model: the status of workloads, contradictions, measured harm and the platform.

mod api;
mod conditions;
mod contradictions;
mod degenerate;
mod diagnostics;
mod eks_as_shipped;
mod gaps;
mod harms;
mod margins_and_causes;
mod platform;
mod public_paths;
mod status;
mod studies;

use crate::support::TestDir;
use serde_json::{Value, json};

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\n\
    metadata: {name: prod, region: eu-west-1, version: '1.34'}\navailabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]\n\
    vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {publicAccess: true, privateAccess: true}}\n\
    managedNodeGroups: [{name: general, instanceType: m5.large, desiredCapacity: 3, privateNetworking: true}]\n";

/// Returns a well-built Deployment, `shop/web`.
fn deployment() -> Value {
    let labels = json!({ "app": "web" });
    let container = json!({
        "name": "app",
        "image": "example.com/web:1",
        "ports": [{ "name": "http", "containerPort": 8080 }],
        "resources": { "requests": { "cpu": "100m", "memory": "128Mi" } },
    });
    let spread = json!({
        "maxSkew": 1,
        "topologyKey": "topology.kubernetes.io/zone",
        "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": { "matchLabels": labels },
    });
    let template = json!({
        "metadata": { "labels": labels },
        "spec": { "containers": [container], "topologySpreadConstraints": [spread] },
    });
    let spec = json!({ "replicas": 3, "selector": { "matchLabels": labels }, "template": template });
    object("apps/v1", "Deployment", "web", spec)
}

fn service() -> Value {
    let ports = json!([{ "port": 80, "targetPort": "http" }]);
    object("v1", "Service", "web", json!({ "selector": { "app": "web" }, "ports": ports }))
}

fn object(version: &str, kind: &str, name: &str, spec: Value) -> Value {
    json!({ "apiVersion": version, "kind": kind, "metadata": { "name": name, "namespace": "shop" }, "spec": spec })
}

/// Returns a node in the zone with this index, whose last heartbeat was at noon.
fn node(zone: usize) -> Value {
    let labels = json!({
        "node.kubernetes.io/instance-type": "m5.large",
        "topology.kubernetes.io/zone": format!("eu-west-1{}", ["a", "b", "c"][zone]),
    });
    let ready = json!({ "type": "Ready", "status": "True", "lastHeartbeatTime": "2026-05-01T12:00:00Z" });
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": { "name": format!("n{zone}"), "labels": labels },
        "spec": { "providerID": format!("aws:///zone/i-{zone}") },
        "status": { "conditions": [ready] },
    })
}

/// Returns a pod of [`deployment`], created at eleven.
fn pod(number: usize, status: Value) -> Value {
    let mut pod = object("v1", "Pod", &format!("web-{number}"), deployment()["spec"]["template"]["spec"].take());
    pod["metadata"]["labels"] = json!({ "app": "web" });
    pod["metadata"]["creationTimestamp"] = json!("2026-05-01T11:00:00Z");
    pod["metadata"]["ownerReferences"] = json!([{ "kind": "ReplicaSet", "name": "web", "controller": true }]);
    (pod["spec"]["nodeName"], pod["status"]) = (json!(format!("n{}", number % 3)), status);
    pod
}

fn ready() -> Value {
    json!({ "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] })
}

fn dir_with(objects: &[Value]) -> TestDir {
    let dir = TestDir::new();
    write_objects(&dir, "in.json", objects);
    dir.write("cluster.yaml", CLUSTER);
    dir
}

fn write_objects(dir: &TestDir, file: &str, objects: &[Value]) {
    dir.write(file, &format!("{:#}", json!({ "apiVersion": "v1", "kind": "List", "items": objects })));
}

fn result_of(dir: &TestDir, command: &str) -> Value {
    let (code, _, errors) = dir.run(&format!("{command} --out out"));
    let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("a result");
    let is_gate = ["run", "audit", "size", "headroom", "diff"].iter().any(|it| result["study"] == *it);
    assert_eq!(code, if is_gate && result["verdict"] == "missed" { 99 } else { 0 }, "{command}: {errors}");
    result
}

/// Returns each defect of a result as `kind:object severity`.
fn defects(result: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let all = result["scope"]["defects"].as_array().into_iter().flatten();
    all.map(|it| format!("{}:{} {}", text(&it["kind"]), text(&it["object"]), text(&it["severity"]))).collect()
}

/// Returns the defects that the quickest command finds in the files of `arguments`.
fn defects_in(dir: &TestDir, arguments: &str) -> Vec<String> {
    defects(&result_of(dir, &format!("run steady-state --replications 1 --sensitivity off {arguments}")))
}
