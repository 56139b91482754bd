//! A node's `maxPods`, as determined by EKS, its AMIs, the VPC CNI and the eksctl file.

use super::{cluster_config, data_path, note_locations, parse_valid};
use crate::load;
use scenarios::Request;
use sim_eks::Plan;
use sim_eks::plan::NoteKind;

const PREFIX_DELEGATION_ADD_ON: &str =
    "addons: [{name: vpc-cni, configurationValues: '{\"env\":{\"ENABLE_PREFIX_DELEGATION\":\"true\"}}'}]\n";

/// Loads the `az-failure` scenario on a ClusterConfig that ends with the YAML in `rest`. Applies `sets` as `--set`
/// overrides.
fn load_plan(rest: &str, sets: &[&str]) -> Plan {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let file = folder.path().join("cluster.yaml");
    std::fs::write(&file, cluster_config("us-east-1", rest)).expect("written");
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    load(&Request { scenario: "az-failure", cluster: Some(&file), sets: &sets, still: false })
        .unwrap_or_else(|errors| panic!("{errors}"))
}

/// Returns `maxPods` for each instance type of each node group.
fn max_pods_by_group(plan: &Plan) -> Vec<Vec<u32>> {
    let max_pods =
        |group: &sim_eks::plan::NodeGroup| group.offerings.iter().map(|offering| offering.max_pods).collect();
    plan.cluster.node_groups.iter().map(max_pods).collect()
}

#[test]
fn max_pods_of_managed_groups_is_capped_by_eks() {
    let groups = "managedNodeGroups: [{name: a, instanceType: m5.16xlarge}, {name: b, instanceType: m5.4xlarge}]\n\
        nodeGroups: [{name: c, instanceType: m5.16xlarge}]\n";
    assert_eq!(max_pods_by_group(&load_plan(groups, &[])), [vec![250], vec![110], vec![737]]);
}

#[test]
fn managed_group_uses_max_pods_of_its_smallest_type() {
    let types = "[t3a.xlarge, t3.medium]";
    let groups = format!(
        "managedNodeGroups: [{{name: a, instanceTypes: {types}}}]\nnodeGroups: [{{name: b, instancesDistribution: {{instanceTypes: {types}}}}}]\n"
    );
    assert_eq!(max_pods_by_group(&load_plan(&groups, &[])), [vec![17, 17], vec![58, 17]]);
}

#[test]
fn prefix_delegation_raises_max_pods_of_managed_nitro_nodes() {
    let groups = "managedNodeGroups: [{name: a}, {name: b, instanceType: t2.xlarge}]\nnodeGroups: [{name: c}]\n";
    let read = format!("{PREFIX_DELEGATION_ADD_ON}{groups}");
    assert_eq!(max_pods_by_group(&load_plan(&read, &[])), [vec![110], vec![44], vec![29]]);
    assert_eq!(
        max_pods_by_group(&load_plan(groups, &["vpc_cni.prefix_delegation=true"])),
        [vec![110], vec![44], vec![29]]
    );
    assert_eq!(
        max_pods_by_group(&load_plan(&read, &["vpc_cni.prefix_delegation=false"])),
        [vec![29], vec![44], vec![29]]
    );
    let warned = note_locations(&parse_valid(&cluster_config("us-east-1", &read)), NoteKind::Warning);
    assert_eq!(
        warned,
        ["6 managedNodeGroups[1].instanceType", "7 nodeGroups[0].maxPodsPerNode"],
        "T2 does not support prefixes, and self-managed nodes keep their maxPods"
    );
}

#[test]
fn explicit_max_pods_is_kept_up_to_the_eks_limit() {
    let groups = "managedNodeGroups: [{name: a, maxPodsPerNode: 29}, {name: b, maxPodsPerNode: 200}, {name: c, ami: ami-1, maxPodsPerNode: 200}]\n\
        nodeGroups: [{name: d, kubeletExtraConfig: {maxPods: 60}}]\n";
    let read = format!("{PREFIX_DELEGATION_ADD_ON}{groups}");
    assert_eq!(max_pods_by_group(&load_plan(&read, &[])), [vec![29], vec![110], vec![200], vec![60]]);
    let warned = note_locations(&parse_valid(&cluster_config("us-east-1", &read)), NoteKind::Warning);
    assert_eq!(warned, ["6 managedNodeGroups[1].maxPodsPerNode"], "EKS caps maxPods");
}

#[test]
fn script_that_sets_max_pods_gets_a_warning() {
    let script = "nodeGroups:\n- name: a\n  preBootstrapCommands:\n  - echo hello\n  - sed -i 's/x/--max-pods=110/' /etc/eks/bootstrap.sh\n";
    assert_eq!(
        note_locations(&parse_valid(&cluster_config("us-east-1", script)), NoteKind::Warning),
        ["9 nodeGroups[0].preBootstrapCommands"]
    );
    let other_scripts = super::read_cluster_file("05-advanced-nodegroups.yaml");
    assert!(
        !note_locations(&other_scripts, NoteKind::Warning).iter().any(|field| field.contains("Commands")),
        "{}",
        data_path("").display()
    );
}
