//! `--set` can override every key of a scenario, whether the cluster is defined in the scenario or in an eksctl file.

use crate::load;
use scenarios::Request;
use sim_eks::Plan;
use std::path::Path;

const CLUSTER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/cluster.yaml");

fn try_load(scenario: &str, cluster: Option<&str>, sets: &[&str]) -> Result<Plan, String> {
    let sets: Vec<String> = sets.iter().map(ToString::to_string).collect();
    let request = Request { scenario, cluster: cluster.map(Path::new), sets: &sets, still: false };
    load(&request).map_err(|errors| errors.to_string())
}

fn plan(scenario: &str, sets: &[&str]) -> Plan {
    try_load(scenario, None, sets).unwrap_or_else(|errors| panic!("{sets:?}: {errors}"))
}

#[test]
fn set_is_equivalent_to_the_key_in_a_file() {
    let group = |set: &str| plan("az-failure", &[set]).cluster.node_groups.remove(0);
    assert_eq!(group("cluster.node_groups.general.instance_type=m6i.large").preferred().instance_type, "m6i.large");
    assert_eq!(group("cluster.node_groups[0].desired=7").desired, 7);
    assert_eq!(group("cluster.node_groups.0.labels.role=web").labels["role"], "web");
    assert_eq!(plan("az-failure", &["duration=2h"]).duration.as_secs_f64(), 7200.0);
    assert_eq!(plan("az-failure", &["faults.0.at=5m"]).steps[0].at.as_secs_f64(), 300.0);
    assert_eq!(plan("az-failure", &["network.nat=HighlyAvailable"]).cluster.network.nat_gateways.len(), 3);
    assert_eq!(plan("az-failure", &["cluster.zones=a,b"]).cluster.node_groups[0].zones.len(), 2);
    let objectives = plan("az-failure", &["objectives.workload.recovery=<= 2m"]).objectives;
    let recovery = objectives.iter().filter(|objective| objective.measure == "workload.recovery");
    assert_eq!(
        recovery.map(|objective| objective.threshold).collect::<Vec<_>>(),
        [120.0],
        "--set replaces the file's threshold"
    );
    let shop = |set: &str| plan("scale-out-10x", &[set]).deployments.into_iter().find(|one| one.name == "shop");
    assert_eq!(shop("deployments.shop.replicas=6").map(|shop| shop.replicas), Some(6));
    assert_eq!(shop("deployments.default/shop.replicas=6").map(|shop| shop.replicas), Some(6));
    assert!(plan("scale-out-10x", &["autoscaler=null"]).autoscaler.is_none(), "null removes a key, as in Helm");
}

#[test]
fn nodes_shorthand_extends_the_min_and_max_of_the_node_group() {
    let group = plan("az-failure", &["nodes=12"]).cluster.node_groups.remove(0);
    assert_eq!((group.min, group.desired, group.max), (3, 12, 12));
    let group = plan("az-failure", &["nodes=2"]).cluster.node_groups.remove(0);
    assert_eq!((group.min, group.desired, group.max), (2, 2, 9));
}

#[test]
fn set_applies_to_every_variant() {
    let plan = plan("single-nat-zone-loss", &["network.nat=Disable", "nodes=9"]);
    assert!(plan.variants.iter().all(|variant| variant.plan.cluster.network.nat_gateways.is_empty()));
    assert!(plan.variants.iter().all(|variant| variant.plan.cluster.nodes() == 9));
}

#[test]
fn same_set_paths_apply_to_an_eksctl_cluster() {
    let plan = |set: &str| {
        let plan = try_load("az-failure", Some(CLUSTER), &[set]).unwrap_or_else(|errors| panic!("{set}: {errors}"));
        plan.cluster
    };
    let name = plan("network.nat=Single").node_groups[0].name.clone();
    let group = |set: &str| plan(&set.replace("NAME", &name)).node_groups.remove(0);
    assert_eq!(group("cluster.node_groups.NAME.instance_type=m6i.large").preferred().instance_type, "m6i.large");
    assert_eq!(group("cluster.managedNodeGroups.NAME.volumeSize=123").volume_gib, Some(123));
    assert_eq!(plan("cluster.version=1.34").version.minor, 34);
    assert_eq!(plan("cluster.metadata.name=other").name, "other");
}

#[test]
fn invalid_value_in_a_referenced_deployment_gives_one_error() {
    for (set, message) in [
        ("deployments.shop.replicas=-3", "--set: deployments[0].replicas: expected 0 to 100000, found -3"),
        ("deployments.shop.memory=512", "did you mean 512Mi"),
    ] {
        let error = try_load("scale-out-10x", None, &[set]).expect_err(set);
        assert!(error.ends_with(message) && error.lines().count() == 1, "{error}");
    }
}

#[test]
fn set_suggests_nearest_key() {
    for (scenario, set, message) in [
        ("az-failure", "nodez=9", "--set: nodez: unknown key; did you mean nodes"),
        ("az-failure", "network.natt=Single", "--set: network.natt: unknown key \"natt\"; did you mean nat"),
        (
            "az-failure",
            "cluster.node_groups.generl.desired=9",
            "--set: cluster.node_groups.generl.desired: \"generl\" not found in node_groups; did you mean general",
        ),
        (
            "scale-out-10x",
            "deployments.web.replicas=9",
            "--set: deployments.web.replicas: \"web\" not found in deployments; expected one of shop",
        ),
        (
            "az-failure",
            "deployments.web.replicas=9",
            "--set: deployments.web.replicas: the scenario has no deployments",
        ),
        (
            "az-failure",
            "network.nat=Doubled",
            "--set: network.nat: expected one of Single, HighlyAvailable, Regional, Disable, found \"Doubled\"",
        ),
        (
            "az-failure",
            "cluster.node_groups.general=9",
            "--set: cluster.node_groups.general: the path ends at an entry of",
        ),
        ("az-failure", "duration.x=9", "--set: duration.x: duration is a single value and has no key \"x\""),
        ("az-failure", "nodes=few", "--set: nodes: expected a number of nodes, found \"few\""),
        (
            "healers-in-the-dead-zone",
            "nodes=9",
            "--set: nodes: the cluster has 2 node groups (general, system); set the size of one, such as cluster.node_groups.general.desired",
        ),
        ("az-failure", "etcd.election_timeou=2s", "did you mean etcd.election_timeout"),
    ] {
        let error = try_load(scenario, None, &[set]).expect_err(set);
        assert!(error.contains(message), "{set}: {error}");
    }
}

#[test]
fn set_accepts_inline_tables() {
    assert_eq!(plan("az-failure", &["network={ nat = \"Disable\" }"]).cluster.network.nat_gateways.len(), 0);
    let web = plan("az-failure", &["workload=null", "deployments=[{ name = \"web\", replicas = 4 }]"]);
    assert_eq!(web.deployments.iter().find(|one| one.name == "web").map(|web| web.replicas), Some(4));
}
