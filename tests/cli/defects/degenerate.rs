//! Valid clusters that lack a usual part, or have an unusual number of one. Each gets an answer.

use super::*;

const AUDIT: &str = "audit --no-fixes --replications 1";

#[test]
#[ignore = "slow"]
fn audit_without_an_application_says_that_coredns_cannot_run() {
    let dir = TestDir::new();
    let (without_nodes, _) = CLUSTER.split_once("managedNodeGroups").expect("a node group");
    for (cluster, is_broken) in
        [(CLUSTER, false), (without_nodes, true), (&CLUSTER.replace("HighlyAvailable", "Disable"), true)]
    {
        dir.write("cluster.yaml", cluster);
        let result = result_of(&dir, &format!("{AUDIT} cluster.yaml"));
        assert_eq!(result["verdict"], if is_broken { "missed" } else { "open" }, "{}", result["answer"]);
    }
}

/// Returns a directory whose `api.toml` has measured `servers`.
fn dir_with_api_servers(servers: u32) -> TestDir {
    let dir = dir_with(&[deployment()]);
    dir.write("api.toml", &format!("[measured_api]\nservers = {servers}\n"));
    dir
}

/// Returns the simulated number of API servers, and the warnings.
fn simulated_servers(measured: u32, sets: &str) -> (u64, String) {
    let dir = dir_with_api_servers(measured);
    let result = result_of(
        &dir,
        &format!("run steady-state cluster.yaml -f api.toml --replications 1 --sensitivity off {sets}"),
    );
    let record = reports::Report::from_json(&dir.read("out/record.json")).expect("a record");
    (record.plan.parameters.api_server.count, result["warnings"].to_string())
}

#[test]
#[ignore = "slow"]
fn measured_api_servers_are_at_least_two_unless_their_number_is_stated() {
    let (servers, warnings) = simulated_servers(1, "");
    assert!(servers == 2 && warnings.contains("api_server.count=1"), "{servers} {warnings}");
    assert_eq!(simulated_servers(3, "").0, 3);
    assert_eq!(simulated_servers(1, "--set api_server.count=1").0, 1);
    assert_eq!(simulated_servers(3, "--set api_server.count=2").0, 2);
}

#[test]
fn measured_value_that_conflicts_with_a_stated_one_is_left_out_with_a_warning() {
    let (servers, warnings) = simulated_servers(3, "--set placement.api_server_zones=a,b");
    assert!(servers == 2 && warnings.contains("the value 3 of the measured control plane"), "{servers} {warnings}");
}

#[test]
#[ignore = "slow"]
fn healthy_cluster_is_met_with_an_odd_number_of_api_servers() {
    for options in ["-f api.toml", "--set api_server.count=3", "--set control_plane.tier=4xl"] {
        let result = result_of(&dir_with_api_servers(1), &format!("{AUDIT} cluster.yaml in.json {options}"));
        assert_eq!(result["verdict"], "met", "{options}: {}", result["answer"]);
    }
}

#[test]
#[ignore = "slow"]
fn login_belongs_to_the_pod_and_not_to_a_shared_image() {
    let workload = |name: &str, logs_in: bool| {
        let mut workload = deployment();
        workload["metadata"]["namespace"] = json!(name);
        let pod = &mut workload["spec"]["template"]["spec"];
        pod["containers"][0]["image"] = json!("nginx:1");
        pod["initContainers"] = json!([{ "name": "setup", "image": "busybox:1" }]);
        pod["imagePullSecrets"] = if logs_in { json!([{ "name": "docker-hub" }]) } else { json!([]) };
        workload
    };
    for logged_in in ["a", "b"] {
        let dir = dir_with(&["a", "b"].map(|name| workload(name, name == logged_in)));
        dir.write("cluster.yaml", &CLUSTER.replace("HighlyAvailable", "Single"));
        for updated in ["a", "b"] {
            let rollout = format!("--change deployment.update,deployment={updated}/web --set image.public_pulls=1");
            result_of(
                &dir,
                &format!("run steady-state cluster.yaml in.json {rollout} --replications 1 --sensitivity off"),
            );
            let is_throttled = dir.read("out/record.json").contains("rate-limits the IP address");
            assert_eq!(is_throttled, updated != logged_in, "{logged_in} logs in, and {updated} is updated");
        }
    }
}

#[test]
fn workload_of_another_kind_may_have_the_name_of_an_add_on() {
    let pool = object("karpenter.sh/v1", "NodePool", "apps", json!({ "template": { "spec": { "requirements": [] } } }));
    for (version, kind, name) in [("apps/v1", "StatefulSet", "karpenter"), ("batch/v1", "Job", "coredns")] {
        let mut namesake = object(version, kind, name, deployment()["spec"].take());
        namesake["metadata"]["namespace"] = json!("kube-system");
        let (code, _, errors) = dir_with(&[pool.clone(), namesake]).run("check -f in.json -f cluster.yaml");
        assert_eq!(code, 0, "{errors}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_of_auto_mode_without_any_pod_is_open() {
    let (dir, (without_nodes, _)) = (TestDir::new(), CLUSTER.split_once("managedNodeGroups").expect("a node group"));
    dir.write("cluster.yaml", &format!("{without_nodes}autoModeConfig: {{enabled: true}}\n"));
    assert_eq!(result_of(&dir, &format!("{AUDIT} cluster.yaml"))["verdict"], "open");
}
