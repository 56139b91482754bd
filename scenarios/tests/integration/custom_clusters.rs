//! Tests scenarios on user-supplied clusters: default workloads, missing prerequisites and lint warnings.

use crate::load;
use crate::sweeps::sweep_length;
use scenarios::{Request, library};
use sim_eks::Plan;
use sim_eks::plan::{Change, NoteKind};
use std::path::Path;

fn test_data_path(name: &str) -> String {
    format!("{}/data/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Loads a built-in scenario with the cluster from an eksctl file in the test data.
fn load_on_cluster(scenario: &str, file: &str) -> Plan {
    load(&Request { scenario, cluster: Some(Path::new(&test_data_path(file))), sets: &[], still: false })
        .unwrap_or_else(|errors| panic!("{errors}"))
}

/// Writes a one-hour scenario to a file and loads it.
fn load_text(name: &str, text: &str) -> Plan {
    let file = format!("{}/{name}.toml", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(&file, format!("duration = \"1h\"\n{text}")).expect("the scratch folder");
    load(&Request { scenario: &file, cluster: None, sets: &[], still: false })
        .unwrap_or_else(|errors| panic!("{errors}"))
}

/// Counts the replicas of the default Deployments. The loader adds these Deployments to a scenario that defines no
/// workloads.
fn default_workload_replicas(plan: &Plan) -> u32 {
    plan.deployments.iter().filter(|each| each.name.starts_with("service-")).map(|each| each.replicas).sum()
}

/// The built-in scenarios that cannot run on every cluster, each with the error for a cluster that lacks the
/// prerequisite.
const MISSING_PREREQUISITE_ERRORS: [(&str, &str); 8] = [
    ("balancer-without-addresses", "the cluster has no node group"),
    ("botched-node-rollover", "the cluster has no node group"),
    ("node-update-with-traffic", "the cluster has no managed node group"),
    ("capacity-buffer", "capacity buffers require autoscaler.kind = \"karpenter\""),
    ("nodegroup-upgrade", "the cluster has no managed node group"),
    ("nat-loss-private-cluster", "the VPC has no NAT gateway"),
    ("bastion-private", "the VPC has no private subnet in us-west-2b"),
    ("endpoint-modes", "the VPC has no private subnet in us-west-2b"),
];

#[test]
#[ignore = "slow"]
fn every_eksctl_file_loads_with_every_scenario_or_reports_the_missing_prerequisite() {
    let in_folder = |name: &str| {
        let entries = std::fs::read_dir(test_data_path(name)).expect("the examples");
        entries.map(|entry| entry.unwrap().path()).collect::<Vec<_>>()
    };
    let mut files = [in_folder("eksctl"), in_folder("eksctl/own")].concat();
    files.retain(|file| file.extension().is_some_and(|ending| ending == "yaml"));
    files.sort();
    assert!(files.len() >= 27);
    files.truncate(sweep_length(3, files.len()));
    for (file, built_in) in files.iter().flat_map(|file| library().iter().map(move |built_in| (file, built_in))) {
        let plan = match load(&Request { scenario: built_in.name, cluster: Some(file), sets: &[], still: false }) {
            Err(errors) => {
                let missing = MISSING_PREREQUISITE_ERRORS.iter().find(|(name, _)| *name == built_in.name);
                let missing = missing.unwrap_or_else(|| panic!("{}: {errors}", built_in.name)).1;
                let expected = format!("{}: {} cannot run on this cluster: {missing}", file.display(), built_in.name);
                assert!(errors.to_string().lines().all(|line| line.starts_with(&expected)), "{expected}: {errors}");
                continue;
            }
            Ok(plan) => plan,
        };
        let variants = plan.variants.iter().map(|variant| &variant.plan.cluster);
        for group in variants.chain([&plan.cluster]).flat_map(|cluster| &cluster.node_groups) {
            assert_eq!(
                group.zones.len(),
                group.subnets.len(),
                "{}: {} has a subnet in each zone",
                built_in.name,
                group.name
            );
        }
        let (pods, nodes): (u32, u32) = (plan.deployments.iter().map(|each| each.replicas).sum(), plan.cluster.nodes());
        // The loader sizes only the default workload to fit the cluster. Skip the size check if the scenario defines
        // its own Deployments, or if an autoscaler can add nodes.
        let is_listed = built_in.text.contains("[[deployments]]");
        let fit = plan.autoscaler.is_some() || is_listed || pods <= 20.max(2 + 10 * nodes);
        // Every cluster has at least the CoreDNS pods, except with EKS Auto Mode.
        assert!((pods >= 2 || plan.has_auto_mode()) && fit, "{}: {pods} pods on {nodes} nodes", file.display());
        let has_warning = plan.notes.iter().any(|note| note.kind == NoteKind::Warning && note.field == "cluster");
        let has_pools = plan.cluster.node_groups.iter().any(|group| group.pool.is_some());
        let has_fargate = !plan.cluster.fargate_profiles.is_empty();
        assert_eq!(has_warning, nodes == 0 && !has_pools && !has_fargate, "{}: {}", built_in.name, file.display());
        assert!(plan.notes.iter().all(|note| !note.place.contains('/')), "{:?}", plan.notes);
    }
}

#[test]
fn auto_mode_and_fargate_clusters_get_the_default_workload() {
    let auto_mode = load_text("auto-mode-alone", "cluster = {}\nautoscaler = { kind = \"auto-mode\" }\n");
    let profile = "{ name = \"f\", selectors = [{ namespace = \"default\" }] }";
    let fargate = load_text("fargate-alone", &format!("cluster = {{ fargate_profiles = [{profile}] }}\n"));
    let load_file = |file: &str| load_on_cluster("az-failure", file);
    for plan in [load_file("eksctl/own/auto-mode.yaml"), fargate, auto_mode] {
        assert_eq!((plan.cluster.nodes(), default_workload_replicas(&plan)), (0, 60), "{}", plan.cluster.name);
    }
    assert_eq!(
        default_workload_replicas(&load_file("eksctl/02-custom-vpc-cidr-no-nodes.yaml")),
        0,
        "the cluster has no nodes"
    );
}

#[test]
fn scenario_resolves_a_custom_control_plane_security_group() {
    let plan = load_on_cluster("private-endpoint-switch", "eksctl/own/cloudformation-vpc.yaml");
    let Change::SecurityRule { group, .. } = plan.steps[0].change else { panic!("{:?}", plan.steps[0]) };
    assert_eq!(plan.cluster.network.security_groups[group].name, "sg-1");
}

/// Returns the line number and field of each warning about a scenario, such as `2 autoscaler`.
fn warning_locations(name: &str, text: &str) -> Vec<String> {
    let plan = load_text(name, text);
    let warnings = plan.notes.iter().filter(|note| note.kind == NoteKind::Warning);
    warnings.map(|note| format!("{} {}", note.place.rsplit(':').next().unwrap_or_default(), note.field)).collect()
}

#[test]
fn nodes_that_cannot_join_get_a_warning() {
    let warnings_for = |more: &str| {
        let group = "cluster = { node_groups = [{ name = \"a\", desired = 2, private = true }] }\n";
        warning_locations("locked-out", &format!("{group}[network]\n{more}\n"))
    };
    assert_eq!(warnings_for("public_access_cidrs = [\"198.51.100.7\"]"), ["4 node group a"]);
    assert!(warnings_for("public_access_cidrs = [\"198.51.100.7\", \"nat-gateways\"]").is_empty());
    assert!(warnings_for("public_access_cidrs = [\"198.51.100.7\"]\naccess = \"public-and-private\"").is_empty());
}

#[test]
fn cluster_autoscaler_without_a_route_to_aws_gets_a_warning() {
    let warnings_for = |endpoints: &str| {
        let group = "cluster = { node_groups = [{ name = \"a\", desired = 2, max = 4, private = true }] }\n";
        let network = "[network]\naccess = \"private\"\nnat = \"Disable\"\n";
        let endpoints = format!("vpc_endpoints = [\"ec2\", \"ecr.api\", \"ecr.dkr\", \"s3\", \"sts\"{endpoints}]\n");
        warning_locations(
            "no-way",
            &format!("autoscaler = {{ kind = \"cluster-autoscaler\" }}\n{group}{network}{endpoints}"),
        )
    };
    assert_eq!(warnings_for(""), ["6 kube-system/cluster-autoscaler"]);
    assert!(warnings_for(", \"autoscaling\"").is_empty());
}

#[test]
fn subnets_too_small_for_max_size_get_a_warning() {
    let warnings_for = |max: u32| {
        let group = format!("[[cluster.node_groups]]\nname = \"a\"\ndesired = 2\nmax = {max}\n");
        warning_locations("small-subnets", &format!("[network]\ncidr = \"10.0.0.0/22\"\n{group}"))
    };
    assert!(warnings_for(18).is_empty());
    assert_eq!(warnings_for(19), ["7 cluster.node_groups[0].max"]);
}

/// `--cluster` replaces the scenario's own cluster with an eksctl file. A warning about the cluster must therefore give
/// a location in the eksctl file, not in the scenario.
#[test]
fn eksctl_warning_is_reported_once_at_its_eksctl_line() {
    let file = format!("{}/large.yaml", env!("CARGO_TARGET_TMPDIR"));
    let text = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: { name: large, region: us-east-1, version: '1.35' }
managedNodeGroups:
  - { name: workers, instanceType: m5.xlarge, desiredCapacity: 1000 }
";
    std::fs::write(&file, text).expect("the scratch folder");
    let plan = load(&Request { scenario: "az-failure", cluster: Some(Path::new(&file)), sets: &[], still: false })
        .unwrap_or_else(|errors| panic!("{errors}"));
    let warnings: Vec<_> = plan.notes.iter().filter(|note| note.text.contains("VPC CNI warm pool")).collect();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].place.contains("large.yaml"), "{warnings:?}");
}
