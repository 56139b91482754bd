//! Importing Nodes, NodePools and node autoscalers from the user's files into the model.

use scenarios::{Filenames, import, load_at_rest};
use sim_eks::Model;
use sim_eks::objects::{DisruptionReason, NodeBudget};
use sim_eks::plan::{Amount, NodeGroup, NoteKind};

pub const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
managedNodeGroups:
- {name: general, instanceType: m5.large, minSize: 2, desiredCapacity: 2, maxSize: 6}
";
pub const GENERAL_GROUP_LABEL: &str = "eks.amazonaws.com/nodegroup: general";

/// Imports the manifests, applies the `--set` overrides, and returns the model.
pub fn import_model(manifests: &str, sets: &[&str]) -> Model {
    let folder = tempfile::tempdir().expect("a folder");
    let paths = [folder.path().join("cluster.yaml")];
    std::fs::write(&paths[0], manifests).expect("a file");
    let imported =
        import(&Filenames { paths: &paths, ..Filenames::default() }).unwrap_or_else(|errors| panic!("{errors}"));
    let sets: Vec<String> = sets.iter().map(|set| (*set).to_owned()).collect();
    load_at_rest(&imported, &sets, None).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Returns a Node manifest with extra labels and `spec` fields.
pub fn node(name: &str, instance_type: &str, zone: char, labels: &str, spec: &str) -> String {
    format!(
        "---
apiVersion: v1
kind: Node
metadata:
  name: {name}
  labels: {{node.kubernetes.io/instance-type: {instance_type}, topology.kubernetes.io/zone: eu-west-1{zone},
    kubernetes.io/hostname: {name}, beta.kubernetes.io/os: linux, {labels}}}
spec: {{{spec}}}
status:
  allocatable: {{cpu: 1930m, memory: 7Gi, pods: '29', ephemeral-storage: 70Gi}}
  conditions: [{{type: Ready, status: 'True'}}]
"
    )
}

/// Returns a NodePool named `apps` with the given requirements and extra `spec` fields.
pub fn node_pool_manifest(requirements: &str, spec: &str) -> String {
    format!(
        "---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {{name: apps}}
spec: {{template: {{spec: {{nodeClassRef: {{name: apps}}, requirements: [{requirements}]}}}}, {spec}}}
"
    )
}

fn find_node_group<'m>(model: &'m Model, name: &str) -> &'m NodeGroup {
    model.cluster.node_groups.iter().find(|group| group.name == name).expect("the group")
}

fn sorted_node_names(model: &Model) -> Vec<&str> {
    let mut names: Vec<&str> = model.objects.nodes.iter().map(|node| node.name.as_str()).collect();
    names.sort_unstable();
    names
}

pub fn has_warning(model: &Model, text: &str) -> bool {
    model.notes.iter().any(|note| note.kind == NoteKind::Warning && note.text.contains(text))
}

fn zone_imbalanced_nodes() -> String {
    let nodes = [("a1", 'a'), ("a2", 'a'), ("a3", 'a'), ("b1", 'b'), ("c1", 'c')];
    nodes.map(|(name, zone)| node(name, "m5.large", zone, GENERAL_GROUP_LABEL, "")).concat()
}

#[test]
fn nodes_keep_their_own_labels_taints_and_state() {
    let special = node(
        "b",
        "m5.xlarge",
        'b',
        &format!("{GENERAL_GROUP_LABEL}, team: shop, disk: ssd"),
        "unschedulable: true, taints: [{key: gpu, effect: NoSchedule}, {key: node.kubernetes.io/unschedulable, effect: NoSchedule}]",
    );
    let plain = node("a", "m5.large", 'a', &format!("{GENERAL_GROUP_LABEL}, team: shop"), "");
    let model = import_model(&(plain + &special.replace("'True'", "Unknown")), &[]);
    let general = find_node_group(&model, "general");
    assert_eq!((general.desired, general.offerings.len(), general.labels["team"].as_str()), (2, 2, "shop"));
    assert!(general.taints.is_empty() && !general.labels.contains_key("disk"));
    let [a, b] = &model.objects.nodes[..] else { panic!("two nodes") };
    assert!(a.labels.is_empty() && !a.unschedulable && !a.not_ready);
    assert_eq!(
        (b.zone.as_str(), b.instance_type.as_str(), b.labels["disk"].as_str()),
        ("eu-west-1b", "m5.xlarge", "ssd")
    );
    assert_eq!((b.taints.len(), b.unschedulable, b.not_ready), (1, true, true));
    assert_eq!(b.other_allocatable["ephemeral-storage"], 70 << 30);
}

#[test]
fn nodes_with_public_addresses_are_in_public_subnets() {
    let is_public = |dump: &str| {
        let model = import_model(dump, &[]);
        model.cluster.network.subnets[find_node_group(&model, "general").subnets[0]].public
    };
    let public = zone_imbalanced_nodes()
        .replace("status:\n", "status:\n  addresses: [{type: ExternalIP, address: 192.0.2.1}]\n");
    assert!(is_public(&public) && !is_public(&zone_imbalanced_nodes()));
}

#[test]
fn set_flag_drops_imported_nodes_that_conflict_with_it() {
    let dump = zone_imbalanced_nodes();
    assert_eq!(sorted_node_names(&import_model(&dump, &["nodes=3"])), ["a1", "b1", "c1"]);
    assert_eq!(sorted_node_names(&import_model(&dump, &["nodes=9"])).len(), 5);
    assert_eq!(sorted_node_names(&import_model(&dump, &["cluster.node_groups.general.zones=b,c"])), ["b1", "c1"]);
    let mixed = dump + &node("c2", "m5.xlarge", 'c', GENERAL_GROUP_LABEL, "");
    assert_eq!(
        sorted_node_names(&import_model(&mixed, &["cluster.node_groups.general.instance_type=m5.xlarge"])),
        ["c2"]
    );
}

#[test]
fn imported_node_count_overrides_eksctl_size_but_not_the_set_flag() {
    let files = CLUSTER.to_owned() + &zone_imbalanced_nodes();
    assert_eq!(find_node_group(&import_model(&files, &[]), "general").desired, 5);
    assert_eq!(sorted_node_names(&import_model(&files, &["nodes=3"])), ["a1", "b1", "c1"]);
}

#[test]
fn import_keeps_both_autoscalers_if_karpenter_nodes_have_no_node_pool_manifest() {
    let scaler = "---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cluster-autoscaler, namespace: kube-system}
spec: {template: {spec: {containers: [{name: main, image: autoscaling/cluster-autoscaler:v1}]}}}
";
    let pool_node = node("k", "c5.large", 'b', "karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: spot", "");
    let model = import_model(&(zone_imbalanced_nodes() + &pool_node + scaler), &[]);
    assert_eq!(model.autoscaler.as_ref().map(|first| first.name()), Some("Karpenter"));
    assert_eq!(model.objects.node_autoscaling.second.as_ref().map(|second| second.name()), Some("Cluster Autoscaler"));
    assert!(model.objects.nodes.iter().any(|node| node.group == "apps" && node.spot));
    let is_watch_omission = |omission: &&sim_eks::Omission| omission.what.contains("Cluster Autoscaler's own watches");
    assert!(sim_eks::OMISSIONS.iter().find(is_watch_omission).expect("the omission").matters_to(&model));
    assert!(has_warning(&model, "is not in the input") && has_warning(&model, "no running Karpenter Deployment"));
}

#[test]
fn pool_requirements_select_types_and_zones_and_allow_spot_by_default() {
    let requirements = "{key: karpenter.k8s.aws/instance-generation, operator: Gte, values: ['7']},
  {key: karpenter.k8s.aws/instance-generation, operator: Lte, values: ['7']},
  {key: karpenter.k8s.aws/instance-category, operator: In, values: [m]},
  {key: karpenter.k8s.aws/instance-memory, operator: In, values: ['8192']},
  {key: karpenter.k8s.aws/instance-cpu-manufacturer, operator: In, values: [amd]},
  {key: topology.kubernetes.io/zone, operator: NotIn, values: [eu-west-1a]}";
    let model = import_model(&(CLUSTER.to_owned() + &node_pool_manifest(requirements, "")), &[]);
    let apps = find_node_group(&model, "apps");
    let offerings: Vec<_> = apps.offerings.iter().map(|each| (each.instance_type.as_str(), each.spot)).collect();
    assert_eq!(offerings, [("m7a.large", false), ("m7a.large", true)]);
    assert_eq!(apps.zones.iter().map(|zone| zone.0).collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn pool_limits_and_budgets_reach_the_model() {
    let spec = "limits: {memory: 32Gi, nodes: 4, nvidia.com/gpu: 2}, disruption: {budgets: [{nodes: '2'},
  {nodes: 50%, reasons: [Empty]}, {nodes: '0', schedule: '0 9 * * *', duration: 8h}]}";
    let unknown = "{key: karpenter.k8s.aws/instance-network-bandwidth, operator: Gt, values: ['1000']}";
    let model = import_model(&(CLUSTER.to_owned() + &node_pool_manifest(unknown, spec)), &[]);
    let settings = &model.objects.node_autoscaling.pools["apps"];
    assert_eq!(
        (settings.memory_limit_mib, settings.node_limit, settings.gpu_limit),
        (Some(32 << 10), Some(4), Some(2))
    );
    let empty_budget = NodeBudget::new(Amount::Share(0.5), vec![DisruptionReason::Empty]);
    assert_eq!(settings.budgets[..2], [NodeBudget::new(Amount::Pods(2), Vec::new()), empty_budget]);
    assert_eq!(settings.budgets[2].active, Some(Vec::new()));
    assert!(has_warning(&model, "is inactive") && has_warning(&model, "instance-network-bandwidth"));
}

#[test]
fn node_group_may_have_the_name_of_a_pool() {
    let model = import_model(&(CLUSTER.replace("general", "apps") + &node_pool_manifest("", "")), &[]);
    assert!(find_node_group(&model, "apps").pool.is_some());
    assert_eq!(find_node_group(&model, "apps-nodegroup").labels["eks.amazonaws.com/nodegroup"], "apps");
}

#[test]
fn unknown_node_ages_get_a_warning_if_expire_after_is_short() {
    let dump = zone_imbalanced_nodes() + &node("k", "c5.large", 'b', "karpenter.sh/nodepool: apps", "");
    let warns_with = |sets: &[&str]| has_warning(&import_model(&dump, sets), "assumed to be new");
    assert!(!warns_with(&[]) && warns_with(&["node_pools.apps.expire_after=90m"]));
    assert!(!warns_with(&["node_pools.apps.expire_after=90m", "karpenter.fleet_age=1h"]));
}
