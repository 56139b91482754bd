//! `ekssim create`: the timeline of a cluster creation, its outcome, and the resulting resources.

use crate::support::TestDir;
use serde_json::Value;

const EKSCTL_EXAMPLE_NAMES: [&str; 16] = [
    "01-simple-cluster",
    "02-custom-vpc-cidr-no-nodes",
    "03-two-nodegroups",
    "04-existing-vpc",
    "05-advanced-nodegroups",
    "08-spot-instances",
    "09-nat-gateways",
    "15-managed-nodes",
    "16-fargate-profile",
    "24-nodegroup-subnets",
    "25-addons",
    "26-managed-nodegroup-spot-instances",
    "29-cluster-with-karpenter",
    "30-vpc-with-ip-family",
    "34-taints",
    "41-zonal-shift",
];

fn eksctl_example_path(name: &str) -> String {
    format!("{}/scenarios/tests/data/eksctl/{name}.yaml", crate::support::project().display())
}

fn cluster_config_with(groups: &str) -> String {
    format!(
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {{name: c, region: eu-west-1, version: \"1.34\"}}\n{groups}"
    )
}

#[test]
#[ignore = "slow"]
fn every_eksctl_example_creates_a_cluster() {
    let dir = TestDir::new();
    for name in EKSCTL_EXAMPLE_NAMES {
        let (code, out, err) = dir.run(&format!("create --cluster '{}'", eksctl_example_path(name)));
        assert_eq!((code, err.as_str()), (0, ""), "{name}");
        assert!(out.contains(" is ready after ") && out.contains("kube-dns"), "{name}: {out}");
        assert!(out.lines().all(|line| line.chars().count() <= 100), "{name}: {out}");
    }
    assert!(dir.entries().is_empty(), "nothing is written");
}

#[test]
fn create_prints_the_same_warnings_as_check() {
    let dir = TestDir::new();
    let profile = |at: u32| format!("  - {{name: p{at}, selectors: [{{namespace: n{at}}}]}}\n");
    let profiles: String = (0..11).map(profile).collect();
    dir.write("many.yaml", &cluster_config_with(&format!("fargateProfiles:\n{profiles}")));
    let warning = "found 11; the default quota is 10 Fargate profiles";
    for command in ["check many.yaml", "create --cluster many.yaml", "create --cluster many.yaml --format json"] {
        let (_, out, _) = dir.run(command);
        assert!(out.contains(warning), "{command}: {out}");
    }
}

#[test]
fn json_lists_every_task_and_the_resulting_nodes() {
    let line = format!(
        "create --cluster '{}' --format json --replications 2 --seed 3",
        eksctl_example_path("15-managed-nodes")
    );
    let (code, out, _) = TestDir::new().run(&line);
    let json: Value = serde_json::from_str(&out).expect("JSON");
    assert_eq!((code, &json["schema"], json["creations"].as_array().map(Vec::len)), (0, &Value::from(1), Some(2)));
    let first = &json["creations"][0];
    assert_eq!((&first["ready"], &first["failure"]), (&Value::from(true), &Value::from("")));
    let nodes = first["listing"]["nodes"].as_array().expect("nodes");
    assert_eq!(nodes.len(), 9);
    assert!(first["tasks"].as_array().expect("tasks").iter().all(|task| task["state"] == "done"));
    assert_eq!(TestDir::new().run(&line).1, out, "the same seed gives the same output");
}

#[test]
fn repeated_creations_report_the_distribution_of_creation_times() {
    let line = format!("create --cluster '{}' --replications 5", eksctl_example_path("01-simple-cluster"));
    let (code, out, _) = TestDir::new().run(&line);
    assert_eq!(code, 0);
    assert!(out.contains("5 cluster creations, 0 failed") && out.contains("Median"), "{out}");
}

/// Nodes without egress cannot join the cluster. EKS then marks the node group as failed, and its CloudFormation stack
/// rolls back.
#[test]
fn failed_creation_is_reported_and_exits_with_99() {
    let dir = TestDir::new();
    let groups = "vpc: {nat: {gateway: Disable}}\nmanagedNodeGroups:\n- {name: ng, privateNetworking: true}\n";
    dir.write("closed.yaml", &cluster_config_with(groups));
    let (code, out, err) = dir.run("create --cluster closed.yaml");
    assert_eq!((code, err.as_str()), (99, ""), "{out}");
    assert!(out.contains("NodeCreationFailure") && out.contains("rollback"), "{out}");
    assert!(out.contains("eksctl failed to create cluster c after"), "{out}");
}

#[test]
fn config_that_eksctl_rejects_is_rejected_before_simulating() {
    let dir = TestDir::new();
    let vpc = "vpc:\n  subnets:\n    private:\n      eu-west-1a: {id: s-1}\n      eu-west-1b: {id: s-2}\n";
    dir.write("private.yaml", &cluster_config_with(&format!("{vpc}managedNodeGroups:\n- name: ng\n")));
    let (code, out, err) = dir.run("create --cluster private.yaml");
    assert_eq!((code, out.as_str()), (2, ""));
    assert!(err.contains("managedNodeGroups[0].privateNetworking: must be true"), "{err}");
    let (code, _, err) = dir.run("create --cluster nothing.yaml");
    assert_eq!(code, 2, "{err}");
}
