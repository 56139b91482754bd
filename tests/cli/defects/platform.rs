//! The platform that the input shows, and the gaps of a model that differs from the dump.

use super::*;

fn daemon_set(name: &str, image: &str) -> Value {
    let template = json!({ "spec": { "hostNetwork": true, "containers": [{ "name": "agent", "image": image }] } });
    let mut set = object("apps/v1", "DaemonSet", name, json!({ "template": template }));
    set["metadata"]["namespace"] = json!("kube-system");
    set
}

/// Returns a dump with 40 running pods on each node, whose interfaces have addresses for 27.
fn dense_dump() -> Vec<Value> {
    let mut objects = vec![deployment(), service(), node(0), node(1), node(2)];
    objects[0]["spec"]["replicas"] = json!(120);
    objects[2..]
        .iter_mut()
        .for_each(|it| it["status"]["allocatable"] = json!({ "cpu": "16", "memory": "60Gi", "pods": "110" }));
    objects.extend((0..120).map(|number| pod(number, ready())));
    objects
}

#[test]
#[ignore = "slow"]
fn pods_on_an_overlay_take_no_addresses_unless_the_vpc_cni_runs_too() {
    let mut objects = [dense_dump(), vec![daemon_set("cilium", "quay.io/cilium/cilium:v1.18.0")]].concat();
    let result = result_of(&dir_with(&objects), "headroom --set replications=1 -f in.json");
    assert_eq!(result["verdict"], "met");
    assert_eq!(defects(&result), [""; 0]);
    objects.push(daemon_set("aws-node", "amazon-k8s-cni:v1.20.0"));
    assert_eq!(
        defects(&result_of(&dir_with(&objects), "headroom --set replications=1 -f in.json")),
        ["model-gap:m5-large open"]
    );
}

#[test]
#[ignore = "slow"]
fn pods_that_run_only_in_the_dump_are_a_gap_of_the_model() {
    let dir = dir_with(&dense_dump());
    for command in
        ["audit --no-fixes --replications 1", "run steady-state --replications 1", "headroom --set replications=1"]
    {
        let result = result_of(&dir, &format!("{command} -f in.json"));
        assert_eq!(result["verdict"], "open", "{command}");
        assert_eq!(defects(&result), ["model-gap:m5-large open"], "{command}");
    }
    for setting in ["network.overlay=true", "vpc_cni.prefix_delegation=true"] {
        assert_eq!(defects_in(&dir, &format!("-f in.json --set {setting}")), [""; 0], "{setting}");
    }
}

#[test]
#[ignore = "slow"]
fn node_local_cache_takes_load_off_coredns() {
    let verdict = |objects: &[Value]| {
        let command = "headroom --set replications=1 -f in.json -f cluster.yaml --set coredns.names_per_second=30000";
        result_of(&dir_with(objects), command)["headroom"]["limits"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|it| it["kind"] == "coredns")
            .and_then(|it| it["used"].as_f64())
    };
    let cache = daemon_set("node-local-dns", "registry.k8s.io/dns/k8s-dns-node-cache:1.26.4");
    let [without, with] = [verdict(&[deployment()]), verdict(&[deployment(), cache])].map(|it| it.expect("the use"));
    assert!((with / without - 0.1).abs() < 0.01, "{with} of {without}");
}

/// Returns three self-managed nodes that `web` fills, and a Cluster Autoscaler.
fn full_autoscaled_group() -> Vec<Value> {
    let (mut web, mut autoscaler) = (deployment(), deployment());
    web["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"] = json!("1200m");
    autoscaler["metadata"] = json!({ "name": "cluster-autoscaler", "namespace": "kube-system" });
    let container = json!({ "name": "app", "image": "registry.k8s.io/autoscaling/cluster-autoscaler:v1.34.0" });
    autoscaler["spec"] = json!({ "replicas": 2, "template": { "spec": { "containers": [container] } } });
    vec![web, autoscaler, service(), node(0), node(1), node(2)]
}

#[test]
#[ignore = "slow"]
fn unknown_maximum_gives_open_and_the_auto_scaling_group_decides() {
    let dir = dir_with(&full_autoscaled_group());
    let verdict = |more: &str| {
        result_of(&dir, &format!("headroom --set replications=1 -f in.json --traffic-grows 3x {more}"))["verdict"]
            .clone()
    };
    assert_eq!(verdict(""), "open");
    for (max, expected) in [(4, "missed"), (20, "met")] {
        let group = json!({
            "AutoScalingGroupName": "workers",
            "MinSize": 3,
            "DesiredCapacity": 3,
            "MaxSize": max,
            "Instances": [{ "InstanceId": "i-0" }, { "InstanceId": "i-1" }, { "InstanceId": "i-2" }],
            "Tags": [{ "Key": "k8s.io/cluster-autoscaler/enabled", "Value": "true" }],
        });
        dir.write("groups.json", &json!({ "AutoScalingGroups": [group] }).to_string());
        assert_eq!(verdict("-f groups.json"), expected, "{max}");
    }
}

#[test]
#[ignore = "slow"]
fn run_that_misses_for_an_unknown_maximum_is_open() {
    let dir = dir_with(&full_autoscaled_group());
    let verdict = |more: &str| {
        result_of(
            &dir,
            &format!("run incidents/growth -f in.json --set growth=2 --replications 1 --sensitivity off {more}"),
        )["verdict"]
            .clone()
    };
    assert_eq!(verdict(""), "open");
    assert_eq!(verdict("--set cluster.node_groups.m5-large.max=3"), "missed");
}

#[test]
fn cluster_info_dump_gives_its_objects_and_none_of_its_logs() {
    let list =
        |kind: &str, items: &[Value]| format!("{:#}\n", json!({ "kind": kind, "apiVersion": "v1", "items": items }));
    let (dir, nodes) = (TestDir::new(), list("NodeList", &[node(0), node(1), node(2)]));
    let logs =
        "==== START logs for container a of pod b/c ====\n{ hunter2==== END logs for container a of pod b/c ====\n";
    dir.write("dump.txt", &format!("{nodes}{logs}{}", list("List", &[deployment()])));
    let (code, imported, errors) = dir.run("import -f .");
    assert_eq!(code, 0, "{errors}");
    assert!(imported.contains("name = \"web\"") && imported.contains("desired = 3"), "{imported}");
    assert!(!imported.contains("hunter2"));
}
