//! Tests files that eksctl accepts, but that describe a cluster that will not work as intended. Each file must get a
//! warning at the relevant line.

use super::{cluster_config, note_locations, parse_valid};
use sim_eks::plan::NoteKind;

/// Appends the YAML in `rest` to a four-line ClusterConfig, and returns the line number and field of each warning.
fn warning_locations(rest: &str) -> Vec<String> {
    note_locations(&parse_valid(&cluster_config("eu-west-1", rest)), NoteKind::Warning)
}

#[test]
fn nodes_outside_public_access_cidrs_get_a_warning() {
    let with_access = |ranges: &str, more: &str| {
        warning_locations(&format!(
            "vpc:\n  publicAccessCIDRs: {ranges}\n{more}\nmanagedNodeGroups: [{{name: a, privateNetworking: true}}]\n"
        ))
    };
    assert_eq!(with_access("[198.51.100.7/32]", ""), ["6 node group a"]);
    assert!(with_access("[198.51.100.7/32]", "  clusterEndpoints: {privateAccess: true}").is_empty());
    assert!(with_access("[198.51.100.7/32, 0.0.0.0/0]", "").is_empty());
    let no_nodes = "vpc: {publicAccessCIDRs: [198.51.100.7/32]}\n";
    assert!(warning_locations(no_nodes).is_empty(), "there are no nodes to lock out");
    assert_eq!(
        warning_locations(&format!("{no_nodes}fargateProfiles: [{{name: f, selectors: [{{namespace: a}}]}}]\n")).len(),
        1
    );
}

#[test]
fn cluster_autoscaler_without_a_route_to_aws_gets_a_warning() {
    let group = "managedNodeGroups:\n- name: a\n  privateNetworking: true\n  iam:\n    withAddonPolicies:\n      autoScaler: true\n";
    let private = |more: &str| warning_locations(&format!("{group}privateCluster: {{enabled: true{more}}}\n"));
    assert_eq!(private(""), ["10 managedNodeGroups[0].iam.withAddonPolicies.autoScaler"]);
    assert!(private(", additionalEndpointServices: [autoscaling]").is_empty());
    assert!(warning_locations(group).is_empty(), "there is a NAT gateway");
    let account = "iam:\n  withOIDC: true\n  serviceAccounts:\n  - metadata: {name: cluster-autoscaler}\n    wellKnownPolicies: {autoScaler: true}\n";
    let private = format!(
        "{account}privateCluster: {{enabled: true}}\nmanagedNodeGroups: [{{name: a, privateNetworking: true}}]\n"
    );
    assert_eq!(warning_locations(&private), ["9 iam.serviceAccounts[0].wellKnownPolicies.autoScaler"]);
}

#[test]
fn prefix_delegation_without_nitro_gets_a_warning() {
    let addon =
        "addons: [{name: vpc-cni, configurationValues: '{\"env\": {\"ENABLE_PREFIX_DELEGATION\": \"true\"}}'}]\n";
    let parse_with_type = |kind: &str| {
        parse_valid(&cluster_config(
            "eu-west-1",
            &format!("{addon}managedNodeGroups: [{{name: a, instanceType: {kind}}}]\n"),
        ))
    };
    assert_eq!(
        note_locations(&parse_with_type("t2.xlarge"), NoteKind::Warning),
        ["6 managedNodeGroups[0].instanceType"]
    );
    assert!(note_locations(&parse_with_type("t3.xlarge"), NoteKind::Warning).is_empty());
    let read =
        parse_with_type("t3.xlarge").notes.into_iter().find(|note| note.field == "addons[0].configurationValues");
    assert_eq!(read.map(|note| note.text).as_deref(), Some("sets vpc_cni.prefix_delegation = true"));
}

#[test]
fn subnets_too_small_for_max_size_get_a_warning() {
    let warnings_for = |max: u32, more: &str| {
        warning_locations(&format!(
            "vpc: {{cidr: 10.0.0.0/22}}\n{more}managedNodeGroups:\n- name: a\n  instanceType: m5.large\n  desiredCapacity: 2\n  maxSize: {max}\n"
        ))
    };
    // The three /25 subnets have 123 usable addresses each. A node takes 20 addresses (two ENIs with ten each), so six
    // nodes fit in a subnet, and 18 in total.
    assert!(warnings_for(18, "").is_empty());
    assert_eq!(warnings_for(19, ""), ["10 managedNodeGroups[0].maxSize"]);
    let fewer = "addons: [{name: vpc-cni, configurationValues: '{\"env\": {\"WARM_IP_TARGET\": \"2\"}}'}]\n";
    assert!(warnings_for(19, fewer).is_empty(), "WARM_IP_TARGET shrinks the warm pool");
}
