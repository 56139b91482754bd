use super::*;
use crate::load::import::toml_writer;
use crate::load::{Extras, Request, load_model};
use crate::read::files;
use crate::tables::diagnostics::Message;
use sim_eks::Plan;
use std::fs;

/// Imports objects, and returns the scenario text and the diagnostics.
fn import(objects: &str) -> (String, Diagnostics) {
    let (mut cluster, mut diagnostics) = (Cluster::default(), Diagnostics::default());
    for object in &files::parse_objects(objects) {
        cluster.import_object(1, object, &mut diagnostics);
    }
    let mut scenario = Table::new(Line { file: 1, number: 1 });
    cluster.finish(&mut scenario, &mut diagnostics);
    (toml_writer::to_toml(&scenario.into()).trim_start().to_owned(), diagnostics)
}

/// Loads a scenario with the imported tables.
fn load_plan(scenario: &str) -> Plan {
    let folder = tempfile::TempDir::new().expect("failed to create a temporary directory");
    let file = folder.path().join("a.toml");
    fs::write(&file, format!("duration = \"1h\"\n{scenario}")).expect("failed to write a test file");
    let request = Request { scenario: &file.to_string_lossy(), cluster: None, sets: &[], still: false };
    load_model(&request, Extras::default()).unwrap_or_else(|errors| panic!("{errors}\n{scenario}")).plan
}

fn format_remarks(remarks: &[Message]) -> Vec<String> {
    remarks.iter().map(|remark| format!("{}: {}", remark.subject, remark.text)).collect()
}

/// Returns a Node manifest with the labels that the importer reads. `more` holds additional label lines.
fn node_manifest(name: &str, instance_type: &str, zone: &str, more: &str) -> String {
    format!(
        "---
apiVersion: v1
kind: Node
metadata:
  name: {name}
  labels:
    node.kubernetes.io/instance-type: {instance_type}
    topology.kubernetes.io/region: eu-west-1
    topology.kubernetes.io/zone: eu-west-1{zone}
    kubernetes.io/hostname: {name}
    team: shop
{more}spec:
  providerID: aws:///eu-west-1{zone}/i-1
status:
  allocatable: {{cpu: 1930m, memory: 7220184Ki, pods: \"29\"}}
  capacity: {{cpu: \"2\", memory: 7900000Ki, pods: \"29\"}}
  nodeInfo: {{kubeletVersion: v1.34.2-eks-70ce843}}
"
    )
}

const GENERAL_GROUP_LABELS: &str =
    "    eks.amazonaws.com/nodegroup: general\n    eks.amazonaws.com/capacityType: ON_DEMAND\n";

#[test]
fn similar_nodes_form_a_node_group() {
    let nodes = ["a", "b", "c", "a2"]
        .map(|name| node_manifest(&format!("n-{name}"), "m5.large", &name[..1], GENERAL_GROUP_LABELS))
        .concat();
    let (scenario, diagnostics) = import(&nodes);
    let expected = r#"[cluster]
region = "eu-west-1"
version = "1.34"
zones = ["eu-west-1a", "eu-west-1b", "eu-west-1c"]

[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
desired = 4
max_assumed = true
labels = { "eks.amazonaws.com/nodegroup" = "general", team = "shop" }
allocatable = { "m5.large" = "cpu=1930m,memory=7050Mi,pods=29" }
private = true

[network]
unknown = ["nat", "access"]

[[observed_nodes]]
group = "general"
names = ["n-a", "n-a2"]
zone = "eu-west-1a"
instance_type = "m5.large"
allocatable = { cpu = "1930m", memory = "7050Mi", pods = "29" }
"#;
    assert!(scenario.starts_with(expected), "{scenario}");
    assert_eq!(format_remarks(&diagnostics.applied_defaults).len(), 1, "{:?}", diagnostics.applied_defaults);
    let plan = load_plan(&scenario);
    let offering = &plan.cluster.node_groups[0].offerings[0];
    assert_eq!(
        (offering.allocatable.milli_cpu, offering.allocatable.memory_mib, offering.max_pods),
        (1_930, 7_050, 29)
    );
}

#[test]
fn node_group_takes_its_size_from_aws_and_its_allocatable_resources_from_nodes() {
    let response = "---\nnodegroup:\n  nodegroupName: general\n  scalingConfig: {minSize: 2, maxSize: 9, desiredSize: 3}\n  instanceTypes: [m5.large, m5a.large]\n  subnets: [subnet-1, subnet-2]\n";
    let subnets = "---\nSubnets:\n- {SubnetId: subnet-1, AvailabilityZone: eu-west-1a, CidrBlock: 10.0.0.0/24}\n- {SubnetId: subnet-2, AvailabilityZone: eu-west-1b, CidrBlock: 10.0.32.0/19}\n- {SubnetId: subnet-3, AvailabilityZone: eu-west-1c, CidrBlock: 10.0.64.0/19}\n";
    let nodes =
        ["a", "b"].map(|zone| node_manifest(&format!("n-{zone}"), "m5.large", zone, GENERAL_GROUP_LABELS)).concat();
    let (scenario, diagnostics) = import(&format!("{response}{subnets}{nodes}"));
    for line in [
        "zones = [\"eu-west-1a\", \"eu-west-1b\"]",
        "instance_types = [\"m5.large\", \"m5a.large\"]",
        "min = 2",
        "desired = 3",
        "max = 9",
        "allocatable = { \"m5.large\" = \"cpu=1930m,memory=7050Mi,pods=29\" }",
        "name = \"private-eu-west-1a\"\nzone = \"eu-west-1a\"\ncidr = \"10.0.0.0/24\"",
    ] {
        assert!(scenario.contains(line), "{line} is missing in\n{scenario}");
    }
    assert_eq!(format_remarks(&diagnostics.applied_defaults), [""; 0]);
    assert_eq!(load_plan(&scenario).cluster.node_groups.len(), 1);
    let alone = import(response).0;
    assert_eq!(load_plan(&alone).cluster.node_groups[0].max, 9, "{alone}");
}

#[test]
fn node_group_is_split_only_by_capacity_type() {
    let spot = GENERAL_GROUP_LABELS.replace("ON_DEMAND", "SPOT");
    let tainted = node_manifest("t", "m5.large", "b", GENERAL_GROUP_LABELS).replace("spec:\n", "spec:\n  taints:\n  - {key: gpu, value: \"yes\", effect: NoSchedule}\n  - {key: node.kubernetes.io/unreachable, effect: NoExecute}\n");
    let nodes = [
        node_manifest("a", "m5.large", "a", GENERAL_GROUP_LABELS),
        node_manifest("b", "m5.large", "b", GENERAL_GROUP_LABELS),
        node_manifest("c", "m5.xlarge", "b", &spot),
        tainted,
        node_manifest("d", "m5.large", "a", "    alpha.eksctl.io/nodegroup-name: own\n"),
        node_manifest("e", "m5.large", "a", ""),
    ];
    let cluster = load_plan(&import(&nodes.concat()).0).cluster;
    let shown = |group: &sim_eks::plan::NodeGroup| {
        let offering = group.preferred();
        format!("{} {} {} {} {}", group.name, group.desired, offering.spot, group.managed, group.taints.len())
    };
    let expected = [
        "general 3 false true 0",
        "general-m5-xlarge 1 true true 0",
        "own 1 false false 0",
        "m5-large 1 false false 0",
    ];
    assert_eq!(cluster.node_groups.iter().map(shown).collect::<Vec<_>>(), expected);
}

#[test]
fn cluster_settings_are_imported_from_a_describe_cluster_response() {
    let (scenario, diagnostics) = import(
        r#"{"cluster": {"name": "shop", "arn": "arn:aws:eks:eu-central-1:111122223333:cluster/shop", "version": "1.34",
        "resourcesVpcConfig": {"subnetIds": ["subnet-1"], "endpointPublicAccess": true, "endpointPrivateAccess": true,
        "publicAccessCidrs": ["203.0.113.0/24"]}, "kubernetesNetworkConfig": {"ipFamily": "ipv4"},
        "zonalShiftConfig": {"enabled": true}, "upgradePolicy": {"supportType": "STANDARD"},
        "controlPlaneScalingConfig": {"tier": "tier-xl"}, "computeConfig": {"enabled": false}}}"#,
    );
    let expected = r#"[cluster]
name = "shop"
region = "eu-central-1"
version = "1.34"
zonal_shift = true
"#;
    assert!(scenario.contains(expected), "{scenario}");
    assert!(format_remarks(&diagnostics.applied_defaults)[0].contains("the zones of the subnets are unknown"));
    let plan = load_plan(&scenario);
    assert_eq!((plan.cluster.network.access.public, plan.cluster.network.access.private), (true, true));
    assert_eq!(plan.cluster.network.access.public_cidrs[0].to_string(), "203.0.113.0/24");
    assert!(!plan.parameters.control_plane.extended_support);
}

#[test]
fn non_aws_and_unknown_nodes_get_the_nearest_instance_type() {
    let kind = "kind: Node\nmetadata: {name: kind-control-plane}\nspec: {providerID: \"kind://docker/kind/a\"}\nstatus: {capacity: {cpu: \"8\", memory: 32000000Ki}, allocatable: {cpu: \"8\", memory: 32000000Ki, pods: \"110\"}}\n";
    let (scenario, diagnostics) = import(kind);
    let diagnostics = format_remarks(&diagnostics.applied_defaults);
    assert!(
        diagnostics[0].starts_with("Node kind-control-plane: the node runs on kind, not on AWS, so "),
        "{diagnostics:?}"
    );
    assert!(
        diagnostics[1].starts_with("cluster: the input has no region, so eu-west-1 with three zones is assumed"),
        "{diagnostics:?}"
    );
    assert_eq!(load_plan(&scenario).cluster.node_groups[0].preferred().vcpu(), 8);
    let (scenario, diagnostics) = import(&node_manifest("a", "m99x.large", "a", GENERAL_GROUP_LABELS));
    assert!(format_remarks(&diagnostics.applied_defaults)[0].contains("the instance type m99x.large is unknown"));
    assert_eq!(load_plan(&scenario).cluster.node_groups[0].preferred().vcpu(), 2);
}

#[test]
fn karpenter_examples_import_as_node_pools() {
    let (scenario, diagnostics) = import(include_str!("../../../tests/data/manifests/karpenter-nodepools.yaml"));
    let expected = r#"[autoscaler]
kind = "karpenter"

[[node_pools]]
name = "limitcpu100"
requirements = ["kubernetes.io/arch in amd64", "kubernetes.io/os in linux", "karpenter.sh/capacity-type in on-demand", "karpenter.k8s.aws/instance-category in c,m,r", "karpenter.k8s.aws/instance-generation gt 2"]
cpu_limit = 100
"#;
    assert!(scenario.starts_with(expected), "{scenario}");
    assert_eq!(diagnostics.unmodelled_features.keys().collect::<Vec<_>>(), [""; 0]);
    let system = "[[cluster.node_groups]]\nname = \"system\"\ndesired = 2\n";
    assert_eq!(load_plan(&format!("{scenario}\n{system}")).cluster.node_groups.len(), 3);
}

#[test]
fn node_pool_settings_are_imported() {
    let pool = "apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: spot}
spec:
  weight: 10
  limits: {cpu: \"200\", memory: 800Gi}
  disruption:
    consolidationPolicy: WhenEmpty
    consolidateAfter: Never
    budgets:
    - {nodes: \"20%\"}
    - {nodes: \"0\", schedule: \"0 9 * * *\", duration: 8h}
  template:
    metadata: {labels: {tier: cheap}}
    spec:
      expireAfter: 168h0m0s
      taints: [{key: spot, effect: NoSchedule}]
      requirements:
      - {key: topology.kubernetes.io/zone, operator: In, values: [eu-west-1a]}
      - {key: karpenter.k8s.aws/instance-memory, operator: Gt, values: [\"4096\"]}
      - {key: example.com/team, operator: In, values: [shop]}
";
    let (scenario, diagnostics) = import(pool);
    let expected = r#"[[node_pools]]
name = "spot"
requirements = ["topology.kubernetes.io/zone in eu-west-1a", "karpenter.k8s.aws/instance-memory gt 4096", "example.com/team in shop", "karpenter.sh/capacity-type in spot,on-demand"]
weight = 10
cpu_limit = 200
memory_limit = "819200Mi"
labels = { tier = "cheap" }
taints = ["spot:NoSchedule"]
consolidation = "when-empty"
consolidate_after = "87600h"
expire_after = "168h0m0s"

[[node_pools.budgets]]
nodes = "20%"

[[node_pools.budgets]]
nodes = "0"
schedule = "0 9 * * * for 8h"
"#;
    assert!(scenario.ends_with(expected), "{scenario}");
    assert!(diagnostics.unmodelled_features.is_empty());
    assert_eq!(load_plan(&format!("{scenario}\n[cluster]\n")).cluster.node_groups.len(), 1);
}

#[test]
fn missing_node_pool_is_inferred_from_its_nodes() {
    let pool_labels = "    karpenter.sh/nodepool: batch\n    karpenter.sh/capacity-type: spot\n";
    let nodes =
        node_manifest("a", "m5.large", "a", GENERAL_GROUP_LABELS) + &node_manifest("b", "c5.xlarge", "b", pool_labels);
    let (scenario, diagnostics) = import(&nodes);
    assert!(
        scenario.contains("\"node.kubernetes.io/instance-type in c5.xlarge\", \"karpenter.sh/capacity-type in spot\""),
        "{scenario}"
    );
    assert!(
        format_remarks(&diagnostics.warning_messages())
            .iter()
            .any(|it| it.starts_with("NodePool batch: the NodePool has 1 node but is not in the input"))
    );
    assert_eq!(load_plan(&scenario).cluster.node_groups.len(), 2);
    let auto_mode_labels =
        pool_labels.replace("batch", "general-purpose") + "    eks.amazonaws.com/compute-type: auto\n";
    let (scenario, _) = import(&node_manifest("a", "c6i.large", "a", &auto_mode_labels));
    assert!(scenario.contains("kind = \"auto-mode\"") && !scenario.contains("node_pools"), "{scenario}");
    assert_eq!(load_plan(&scenario).cluster.node_groups.len(), 2);
}

#[test]
fn fargate_profile_is_inferred_from_its_pods() {
    let node = node_manifest("fargate-ip-1", "", "a", "    eks.amazonaws.com/compute-type: fargate\n");
    let pod = "---\nkind: Pod\nmetadata:\n  namespace: jobs\n  labels: {eks.amazonaws.com/fargate-profile: batch}\n";
    let (scenario, diagnostics) = import(&format!("{node}{pod}"));
    assert!(scenario.contains("[[cluster.fargate_profiles]]\nname = \"batch\""), "{scenario}");
    assert_eq!(diagnostics.applied_defaults.len(), 2, "{:?}", diagnostics.applied_defaults);
    assert_eq!(load_plan(&scenario).cluster.fargate_profiles[0].selectors[0].namespace, "jobs");
    let (_, diagnostics) = import(&node);
    assert!(format_remarks(&diagnostics.warning_messages())[0].contains("does not say which pods run there"));
}
