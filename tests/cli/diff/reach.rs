//! Tests that a diff simulates only what a change can reach, and that this hides no regression.

use super::{AUTOSCALER, CLUSTER, assert_has_regression, dir_with_old_and_new_config, run_diff};

const PREFERS_FIRST_ZONE: &str = "preferred_nodes = [\"100: topology.kubernetes.io/zone in eu-west-1a\"]";

fn diff_of(old: &str, edit: (&str, &str), options: &str) -> serde_json::Value {
    run_diff(&dir_with_old_and_new_config(old, &[edit]), &format!("old.toml new.toml {options}"))
}

#[test]
#[ignore = "slow"]
fn edit_runs_only_the_incidents_in_which_it_can_matter() {
    let old = format!("{CLUSTER}[[jobs]]\nname = \"report\"\nschedule = \"5 * * * *\"\ncpu = \"10m\"\n")
        .replace("m5.large", "m5.2xlarge");
    for (edit, incidents) in [
        (("\"5 *", "\"9 *"), &[][..]),
        (("replicas = 3", "replicas = 3\nmax_surge = \"2\""), &["a rollout of default/cart"]),
        (("\"1\"", "\"30%\""), &["a node upgrade of general"]),
        (
            ("[[jobs]]", "[[deployments]]\nname = \"new\"\nreplicas = 3\n[[jobs]]"),
            &[
                "a rollout of 3 other workloads",
                "a rollout of default/new",
                "a node upgrade of general",
                "a zone outage",
                "a subnet cut",
                "a NAT gateway outage",
            ],
        ),
    ] {
        let result = diff_of(&old, edit, "");
        let mut names: Vec<&str> =
            result["rows"].as_array().unwrap().iter().map(|row| row["name"].as_str().unwrap()).collect();
        names.dedup();
        assert_eq!(names[1..], *incidents, "{edit:?}");
        assert!(
            result["verdict"] == "met" && result["runs"].as_u64() < Some(25 * (incidents.len() as u64 + 1)),
            "{}",
            result["runs"]
        );
    }
}

#[test]
#[ignore = "slow"]
fn new_workload_reaches_the_others_if_it_takes_their_spare_capacity() {
    let large = "[[deployments]]\nname = \"large\"\nreplicas = 3\ncpu = \"900m\"\npriority = \"10\"\n[network]";
    let old = CLUSTER.replace("max = 9", "max = 3");
    assert_has_regression(&diff_of(&old, ("[network]", large), ""), &["default/large"]);
}

#[test]
#[ignore = "slow"]
fn released_names_of_incidents_still_accept_their_regressions() {
    let old = format!("{CLUSTER}{AUTOSCALER}");
    let accepted =
        ["zone-lost", "node-lost", "node-upgrade"].map(|name| format!("--accept regression:{name}:default/cart"));
    let diff = |options: &str| diff_of(&old, ("replicas = 3", "replicas = 1"), &format!("--replications 1 {options}"));
    let names = diff("")["regression_names"].to_string();
    for incident in ["zone-outage", "node-failure"] {
        assert!(names.contains(&format!("\"regression:{incident}:default/cart\"")), "{incident}: {names}");
    }
    assert_eq!(diff(&accepted.join(" "))["regression_names"], serde_json::json!([]));
}

#[test]
#[ignore = "slow"]
fn prefix_delegation_passes_only_where_a_block_must_be_free() {
    let edit = ("[network]", "[parameters]\n\"vpc_cni.prefix_delegation\" = true\n[network]");
    for (network, verdict) in [("", "met"), ("free_addresses = { private-eu-west-1a = 2000 }\n", "open")] {
        let old = CLUSTER.replace("access =", &format!("{network}access ="));
        let result = diff_of(&old, edit, super::OUTAGE_OPTIONS);
        assert_eq!(result["verdict"], verdict, "{result}");
    }
}

/// Zone a has two nodes and zone b has one. In a third of the placements `batch` now fills the node in zone b, which
/// leaves both pods of `cart` in zone a. With this seed, none of the first three placements is of that kind.
#[test]
#[ignore = "slow"]
fn regression_of_another_service_in_some_placements_is_found() {
    let old = format!(
        r#"
deployments = [
    {{ name = "coredns", namespace = "kube-system", replicas = 3 }},
    {{ name = "cart", replicas = 2, cpu = "600m" }},
    {{ name = "batch", replicas = 1, cpu = "1500m", {PREFERS_FIRST_ZONE} }},
]
[cluster]
region = "eu-west-1"
version = "1.35"
node_groups = [{{ name = "general", instance_type = "m5.large", desired = 3, zones = ["a", "b"] }}]
"#
    );
    let dir = dir_with_old_and_new_config(&old, &[(&format!(", {PREFERS_FIRST_ZONE}"), "")]);
    let diff = |options: &str| run_diff(&dir, &format!("old.toml new.toml --seed 7 {options}"));
    assert_eq!(diff("--replications 3")["verdict"], "met");
    assert_has_regression(&diff(""), &["a zone outage", "default/batch"]);
}
