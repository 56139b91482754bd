//! The scheduler's failure reasons, the initial pod placement, and volumes that pin pods to a zone.

use super::manifest_helpers::{
    HOSTNAME_LABEL, ZONE_LABEL, ZONE_OUTAGE, container, deployment, load, metric, nodes, run, spread_constraint,
};
use serde_json::{Value, json};
use sim_eks::preflight::{Obstacle, fits_no_node, unschedulable_at_start};

const IDLE_SCENARIO: &str = "duration = \"1m\"\n";

fn cluster(zones: &str, objects: impl IntoIterator<Item = Value>) -> Vec<Value> {
    nodes(zones).into_iter().chain(objects).collect()
}

/// Returns a scenario in which zone `a` fails. Pods in other zones are not affected, because the API servers stay up
/// and no node is replaced or rebalanced.
fn zone_outage_scenario() -> String {
    let parameters = "[parameters]\nplacement.api_server_zones = \"b,c\"\nnode_group.replace_instances = false\n";
    format!("duration = \"16m\"\nwarm_up = \"1m\"\n{parameters}{ZONE_OUTAGE}")
}

/// Returns the number of Pending pods and the scheduler's FailedScheduling message. Asserts that
/// `unschedulable_at_start`, which does not simulate, gives the same number and message as a simulation run.
fn pending_pods_and_message(objects: &[Value]) -> (u32, String) {
    let model = load(objects, IDLE_SCENARIO);
    let [found] = &unschedulable_at_start(&model)[..] else { panic!("one workload is unschedulable") };
    let record = run(&model, 0);
    assert_eq!(metric(&record, "pods.pending.end"), f64::from(found.pods));
    assert!(record.timeline.iter().any(|event| event.text.ends_with(&found.message)), "{}", found.message);
    (found.pods, found.message.clone())
}

/// Returns a PersistentVolumeClaim and, if `zone` is given, a bound PersistentVolume in that zone.
fn claim_and_volume(zone: Option<&str>) -> Vec<Value> {
    let mut claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "5Gi"}}}});
    let Some(zone) = zone else { return vec![claim] };
    claim["spec"]["volumeName"] = json!("disk");
    let term =
        json!({"matchExpressions": [{"key": ZONE_LABEL, "operator": "In", "values": [format!("eu-west-1{zone}")]}]});
    let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"},
        "spec": {"csi": {"driver": "ebs.csi.aws.com"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}});
    vec![claim, volume]
}

fn deployment_with_claim(replicas: u32, cpu: &str) -> Value {
    let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]);
    deployment("stock", "stock", replicas, json!({"volumes": volumes, "containers": [container("app", cpu)]}))
}

/// Returns a running pod of a Deployment, as it appears in a dump.
fn running_pod_of(deployment: &Value, number: u32, node: &str) -> Value {
    let name = deployment["metadata"]["name"].as_str().expect("a name");
    let mut pod = deployment["spec"]["template"].clone();
    (pod["apiVersion"], pod["kind"], pod["status"]) = (json!("v1"), json!("Pod"), json!({"phase": "Running"}));
    pod["metadata"]["name"] = json!(format!("{name}-7d9f-{number}"));
    pod["metadata"]["labels"]["pod-template-hash"] = json!("7d9f");
    pod["metadata"]["ownerReferences"] =
        json!([{"kind": "ReplicaSet", "name": format!("{name}-7d9f"), "controller": true}]);
    pod["spec"]["nodeName"] = json!(node);
    pod
}

#[test]
fn each_filter_plugin_reports_its_unschedulable_reason() {
    let web = |replicas, spec| cluster("abc", [deployment("web", "web", replicas, spec)]);
    let term = |app: &str| json!({"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": HOSTNAME_LABEL, "labelSelector": {"matchLabels": {"app": app}}}]});
    let mut with_port = container("app", "100m");
    with_port["ports"] = json!([{"containerPort": 80, "hostPort": 80}]);
    let mut four_zones = spread_constraint(ZONE_LABEL, "web");
    four_zones["minDomains"] = json!(4);
    let cases = [
        (web(5, json!({"containers": [container("app", "3")]})), 2, "3 Insufficient cpu"),
        (web(2, json!({"nodeSelector": {"lane": "fast"}})), 2, "3 node(s) didn't match Pod's node affinity/selector"),
        (web(4, json!({"containers": [with_port]})), 1, "3 node(s) didn't have free ports for the requested pod ports"),
        (
            web(4, json!({"affinity": {"podAntiAffinity": term("web")}})),
            1,
            "3 node(s) didn't match pod anti-affinity rules",
        ),
        (web(1, json!({"affinity": {"podAffinity": term("cache")}})), 1, "3 node(s) didn't match pod affinity rules"),
        (
            web(5, json!({"topologySpreadConstraints": [four_zones]})),
            2,
            "3 node(s) didn't match pod topology spread constraints",
        ),
        (
            web(1, json!({"topologySpreadConstraints": [spread_constraint("rack", "web")]})),
            1,
            "3 node(s) didn't match pod topology spread constraints (missing required label)",
        ),
    ];
    for (objects, pods, reason) in cases {
        assert_eq!(pending_pods_and_message(&objects), (pods, format!("0/3 nodes are available: {reason}")));
    }
}

#[test]
fn message_counts_nodes_by_the_first_filter_that_rejects_them() {
    let mut objects =
        cluster("abcabc", claim_and_volume(Some("a")).into_iter().chain([deployment_with_claim(1, "100m")]));
    objects[0]["spec"] = json!({"unschedulable": true});
    objects[3]["spec"] = json!({"taints": [{"key": "gpu", "effect": "NoSchedule"}]});
    let reasons =
        "1 node(s) had untolerated taint(s), 1 node(s) were unschedulable, 4 node(s) had volume node affinity conflict";
    assert_eq!(pending_pods_and_message(&objects), (1, format!("0/6 nodes are available: {reasons}")));
}

#[test]
fn workload_scaled_to_zero_is_reported_if_it_fits_no_empty_node() {
    let arm = deployment("arm", "arm", 0, json!({"nodeSelector": {"kubernetes.io/arch": "arm64"}}));
    let large = deployment("large", "large", 0, json!({"containers": [container("app", "3900m")]}));
    let model = load(&cluster("abc", [arm, large, deployment("web", "web", 1, json!({}))]), IDLE_SCENARIO);
    let found = fits_no_node(&model);
    let found: Vec<_> = found.iter().map(|each| (model.workload_name(each.workload), each.obstacle)).collect();
    assert_eq!(found, [("arm", Obstacle::Labels), ("large", Obstacle::Cpu)], "DaemonSets take 150m of 3,920m");
}

#[test]
fn unknown_pod_placement_is_randomized_per_replication() {
    let model = load(&cluster("abcabc", [deployment("db", "db", 1, json!({}))]), &zone_outage_scenario());
    let lost = (0..36).filter(|run_number| metric(&run(&model, *run_number), "workload.db.availability") < 1.0).count();
    // On average, the pod is placed in zone `a` in 12 of the 36 replications. The accepted range is about three
    // standard deviations on each side.
    assert!((4..=20).contains(&lost), "in zone a in {lost} of 36 replications");
}

#[test]
fn run_starts_with_the_placement_of_the_dump() {
    let web = deployment("web", "web", 3, json!({}));
    let dump_on =
        |node| cluster("abcabc", (0..3).map(|number| running_pod_of(&web, number, node)).chain([web.clone()]));
    let scenario = zone_outage_scenario() + "[objectives]\n\"workload.web.serving\" = \">= 0%\"\n";
    for replication in 0..2 {
        assert_eq!(metric(&run(&load(&dump_on("node-0"), &scenario), replication), "workload.web.serving"), 0.0);
        assert_eq!(metric(&run(&load(&dump_on("node-1"), &scenario), replication), "workload.web.serving"), 1.0);
    }
}

#[test]
fn pod_imported_in_crash_loop_backoff_is_not_ready() {
    let web = deployment("web", "web", 2, json!({}));
    let mut crashing = running_pod_of(&web, 0, "node-0");
    crashing["status"]["containerStatuses"] =
        json!([{"name": "app", "ready": false, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}]);
    let objects = cluster("abc", [crashing, running_pod_of(&web, 1, "node-1"), web]);
    let record = run(&load(&objects, "duration = \"5m\"\nwarm_up = \"1m\"\n"), 0);
    assert_eq!(metric(&record, "workload.web.availability"), 0.5);
}

#[test]
fn deployment_recovers_only_when_the_zone_of_its_volume_does() {
    let recovery = |zone, replication| {
        let objects = cluster("abcabc", claim_and_volume(zone).into_iter().chain([deployment_with_claim(1, "200m")]));
        metric(&run(&load(&objects, &zone_outage_scenario()), replication), "workload.stock.recovery")
    };
    assert!(recovery(Some("a"), 0) > 600.0, "the outage lasts 600 s");
    assert_eq!(recovery(Some("b"), 0), 0.0);
    let drawn: Vec<f64> = (0..12).map(|replication| recovery(None, replication)).collect();
    assert!(drawn.iter().all(|seconds| *seconds == 0.0 || *seconds > 600.0), "volumes cannot change zones: {drawn:?}");
    assert!(drawn.iter().any(|seconds| *seconds > 600.0), "{drawn:?}");
}

#[test]
fn rolling_update_is_stuck_on_a_volume_that_another_node_holds() {
    let update = "duration = \"8m\"\n[[changes]]\nkind = \"deployment.update\"\ndeployment = \"stock\"\nat = \"1m\"\n";
    let record_with = |strategy| {
        // Zone `a` has two nodes, and each fits only one of these pods. A surge pod must therefore run on the second
        // node.
        let mut stock = deployment_with_claim(1, "2");
        stock["spec"]["strategy"] = json!({"type": strategy});
        run(&load(&cluster("abca", claim_and_volume(Some("a")).into_iter().chain([stock])), update), 0)
    };
    let stuck = record_with("RollingUpdate");
    assert!(stuck.timeline.iter().any(|event| event.text.starts_with("Multi-Attach error")));
    assert_eq!((metric(&stuck, "pods.pending.end"), metric(&stuck, "workload.stock.availability")), (1.0, 1.0));
    let recreated = record_with("Recreate");
    assert_eq!(metric(&recreated, "pods.pending.end"), 0.0);
    assert!((1.0..180.0).contains(&metric(&recreated, "deployments.rollout")));
}

#[test]
fn volume_fault_affects_a_deployment_with_a_pvc() {
    let pause = "duration = \"4m\"\nwarm_up = \"0s\"\n[[faults]]\nkind = \"volume.pause_io\"\ndeployment = \"stock\"\nat = \"1m\"\nlasts = \"1m\"\n";
    let record = run(
        &load(
            &cluster("abc", claim_and_volume(Some("b")).into_iter().chain([deployment_with_claim(1, "200m")])),
            pause,
        ),
        0,
    );
    assert!((0.7..0.76).contains(&metric(&record, "workload.stock.availability")), "down for one of four minutes");
}

#[test]
fn pods_on_one_node_share_a_volume() {
    let scale = "duration = \"4m\"\nwarm_up = \"3m\"\n[[changes]]\nkind = \"deployment.scale\"\ndeployment = \"stock\"\nreplicas = 3\nat = \"1m\"\n";
    let record = run(
        &load(
            &cluster("abc", claim_and_volume(Some("b")).into_iter().chain([deployment_with_claim(2, "200m")])),
            scale,
        ),
        0,
    );
    assert_eq!((metric(&record, "pods.pending.end"), metric(&record, "workload.stock.availability")), (0.0, 1.0));
}
