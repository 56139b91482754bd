//! Named architectures transform the user's cluster. `tests/generated/architectures.py` checks that all commands agree on them.

use crate::output_formats::run_study;
use crate::support::TestDir;
use ekssim::Simulation;
use serde_json::{Value, json};
use sim_eks::Model;

const CLUSTER: &str = "cluster = { region = 'us-east-1', version = '1.35', node_groups = [
    { name = 'general', instance_type = 'm5.xlarge', desired = 3, private = true, labels = { team = 'a' } }] }
network = { nat = 'HighlyAvailable', access = 'public-and-private' }
[[deployments]]
name = 'web'
replicas = 6
cpu = '1'
memory = '1Gi'
spread_zones = true
";
const DATABASE: &str = "[[deployments]]\nname = 'db'\nkind = 'StatefulSet'\nreplicas = 1\nvolume = '10Gi'\n";

fn dir_with(more: &str) -> TestDir {
    let dir = TestDir::new();
    dir.write("prod.toml", &format!("{CLUSTER}{more}"));
    dir
}

fn simulation(dir: &TestDir, scenario: &str) -> Simulation {
    Simulation::new(scenario).file(dir.path().join("prod.toml")).replications(1).threads(1)
}

/// `sets` has settings that spaces separate.
fn load(more: &str, sets: &str) -> Result<Model, String> {
    let dir = dir_with(more);
    sets.split(' ').fold(simulation(&dir, "zone-outage"), Simulation::set).load().map_err(|errors| errors.to_string())
}

fn groups(model: &Model) -> Vec<(&str, u32)> {
    model.cluster.node_groups.iter().map(|group| (group.name.as_str(), group.desired)).collect()
}

fn compare(more: &str, options: &str) -> Value {
    run_study(
        &dir_with(more),
        &format!("compare steady-state -f prod.toml --replications 1 --set duration=6m {options}"),
    )
}

fn row<'r>(result: &'r Value, list: &str, name: &str) -> &'r Value {
    result[list].as_array().into_iter().flatten().find(|it| it["name"] == name).unwrap_or(&Value::Null)
}

#[test]
#[ignore = "slow"]
fn second_transformation_of_the_same_name_changes_nothing() {
    for name in scenarios::scenario::architecture::NamedArchitecture::ALL.map(|it| it.name) {
        let [once, twice] =
            [1, 2].map(|count| load(DATABASE, &vec![format!("architecture={name}"); count].join(" ")).expect(name));
        assert_eq!((&once.cluster, &once.deployments), (&twice.cluster, &twice.deployments), "{name}");
        assert_eq!(once.cluster.region, "us-east-1");
    }
}

#[test]
#[ignore = "slow"]
fn every_kind_of_compute_becomes_every_other() {
    let kinds = ["fargate", "karpenter", "auto-mode", "node-groups"];
    for (from, to) in kinds.into_iter().flat_map(|from| kinds.map(|to| (from, to))) {
        let model = load("", &format!("architecture={from} architecture={to}")).expect(to);
        let has = |is_pool: bool| model.cluster.node_groups.iter().any(|it| it.pool.is_some() == is_pool);
        let expected =
            [to == "fargate", to == "karpenter" || to == "auto-mode", to == "karpenter" || to == "node-groups"];
        assert_eq!([!model.cluster.fargate_profiles.is_empty(), has(true), has(false)], expected, "{from} to {to}");
    }
}

#[test]
fn pod_with_a_volume_keeps_nodes_beside_fargate_and_is_named() {
    let model = load(DATABASE, "nodes=12 architecture=fargate").expect("a model");
    let on_nodes = model.deployments.iter().filter(|it| model.cluster.fargate_profile_of(it).is_none());
    assert_eq!(Vec::from_iter(on_nodes.map(|it| &it.name)), ["db"]);
    assert_eq!(groups(&model), [("general", 3)]);
    assert!(model.notes.iter().any(|it| it.text.contains("EBS volumes (default/db)")), "{:?}", model.notes);
}

#[test]
fn node_pool_inherits_labels_but_not_the_name_of_a_group() {
    let with =
        |selector: &str| load(&format!("node_selector = {{ {selector} }}"), "architecture=karpenter").expect("a model");
    assert_eq!(groups(&with("team = 'a'")), [("system", 2), ("general-pool", 0)]);
    assert_eq!(groups(&with("'eks.amazonaws.com/nodegroup' = 'general'"))[0], ("general", 3));
}

#[test]
fn later_setting_applies_to_the_transformed_cluster() {
    let model = load("", "architecture=karpenter cluster.node_groups.system.desired=3").expect("a model");
    assert_eq!(groups(&model)[0], ("system", 3));
}

#[test]
fn two_zones_are_those_that_pods_need() {
    let pinned = |zone: char| {
        format!(
            "[[deployments]]\nname = '{zone}'\nreplicas = 1\nnode_selector = {{ 'topology.kubernetes.io/zone' = 'us-east-1{zone}' }}\n"
        )
    };
    let model = load(&pinned('c'), "architecture=two-zones").expect("a model");
    assert_eq!(
        Vec::from_iter(model.cluster.zones.iter().filter(|it| it.in_cluster).map(|it| &it.name)),
        ["us-east-1a", "us-east-1c"]
    );
    let error = load(&['a', 'b', 'c'].map(pinned).concat(), "architecture=two-zones").expect_err("no zone can go");
    assert!(error.contains("no node would match the selectors and requests of default/c"), "{error}");
}

#[test]
fn third_zone_gets_nodes_and_a_nat_gateway() {
    let cluster = load("", "architecture=two-zones architecture=three-zones").expect("a model").plan.cluster;
    assert_eq!((cluster.node_groups[0].zones.len(), cluster.network.nat_gateways.len()), (3, 3));
}

#[test]
fn wrong_names_are_refused_before_any_run() {
    for (name, expected) in [
        ("fargat", "did you mean fargate"),
        ("fargate,karpenter", "either fargate or karpenter"),
        (",", "found nothing"),
    ] {
        let (code, _, error) = dir_with("").run(&format!("compare zone-outage -f prod.toml --try spot --try {name}"));
        assert!(code == 2 && error.contains(expected), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn alternatives_and_a_cluster_with_spare_nodes_get_the_nodes_that_outlast_a_zone() {
    let result = compare("", "--set nodes=6 --try two-zones --try two-zones,nodes=5 --try fargate,spot");
    let changes = |name| row(&result, "architectures", name)["changes"].to_string();
    assert!(changes("resized").contains("2 nodes instead of 6"), "{}", result["architectures"]);
    assert!(changes("two-zones").contains("2 nodes instead of 6"), "{}", result["architectures"]);
    assert_eq!(row(&result, "architectures", "two-zones,nodes=5")["set"], json!(["architecture=two-zones", "nodes=5"]));
    assert!(row(&result, "architectures", "fargate,spot")["why_not"].to_string().contains("no Fargate Spot"));
}

#[test]
#[ignore = "slow"]
fn architecture_that_the_cluster_has_takes_the_place_of_resized() {
    let result = compare("", "--set nodes=6 --try node-groups");
    assert_eq!(result["rows"].as_array().map(Vec::len), Some(2), "{}", result["architectures"]);
    assert!(result["architectures"][0]["changes"].to_string().contains("2 nodes instead of 6"));
}

#[test]
fn raw_setting_says_that_it_leaves_nodes_empty() {
    let result = compare("", "--try run_on_fargate=web --try network.nat=Single");
    assert!(result["architectures"][0]["changes"].to_string().contains("3 of 3 nodes lose their pods"));
    assert_eq!(result["architectures"][1]["changes"], json!([]));
}

#[test]
#[ignore = "slow"]
fn private_endpoint_passes_only_if_the_clients_are_known_to_reach_it() {
    let verdict =
        |clients| row(&compare(clients, "--try private,nodes=3"), "rows", "private,nodes=3")["verdict"].clone();
    assert_eq!(verdict(""), "open");
    assert_ne!(verdict("[[clients]]\nclass = 'ci'\nplace = 'internet'"), "met");
    assert_ne!(verdict("[[clients]]\nclass = 'ci'\nplace = 'vpc'"), "met", "no security group admits it");
    assert_eq!(verdict("[[clients]]\nclass = 'ci'\nplace = 'vpc'\nsecurity_groups = ['eks-cluster-sg']"), "met");
}

#[test]
#[ignore = "slow"]
fn built_in_comparison_has_the_size_that_its_rule_finds() {
    let dir = dir_with("");
    let report = simulation(&dir, "two-or-three-zones").run().expect("a report");
    let size = run_study(&dir, "size prod.toml --set architecture=two-zones --allow-launches --replications 1");
    assert_eq!(report.plan.variants[0].plan.cluster.nodes(), 2);
    assert_eq!(size["best"]["nodes"], 2);
}

#[test]
#[ignore = "slow"]
fn benchmark_runs_the_users_workloads_on_a_named_architecture() {
    let dir = dir_with("");
    let compared = simulation(&dir, "zone-outage").compare(["fargate"]).expect("a comparison");
    let benchmark = simulation(&dir, "zone-outage").benchmark(1, ["fargate"]).expect("a benchmark");
    let rows = [compared.rows.iter().find(|row| row.name == "fargate"), benchmark.rows.last()];
    let prices = rows.map(|row| row.and_then(|row| row.cells.last()?.value).expect("a price").round());
    assert_eq!(prices[0], prices[1]);
}

#[test]
fn two_zones_keep_the_nodes_zones_and_a_standby() {
    let database = "[[dependencies]]\nname = 'db'\ntype = 'aurora'\nzone = 'b'\nstandby_zones = ['a']\n";
    let moved = load(database, "cluster.node_groups.general.zones=b,c architecture=two-zones").expect("a model");
    let expected = load(&database.replace("['a']", "['c']"), "cluster.zones=b,c").expect("a model");
    assert_eq!(moved.cluster.node_groups, expected.cluster.node_groups);
    assert_eq!(moved.objects.dependencies, expected.objects.dependencies);
}

#[test]
fn group_with_on_demand_nodes_does_not_become_a_spot_pool() {
    let model = load(
        "",
        "cluster.node_groups.general.managed=false cluster.node_groups.general.on_demand_percent=80 architecture=karpenter",
    );
    assert!(model.expect("a model").cluster.offerings().all(|(_, offering)| !offering.spot));
}

#[test]
#[ignore = "slow"]
fn variant_keeps_all_its_architectures_and_keys() {
    let dir = dir_with("");
    let variants = "variants=[{ name = 'x', architecture = ['two-zones', 'fargate'] }, \
        { name = 'y', architecture = ['fargate'], network = { nat = 'Single' } }]";
    let report = simulation(&dir, "steady-state").set("duration=6m").set(variants).run().expect("a report");
    let [x, y] = [0, 1].map(|at| &report.plan.variants[at].plan.cluster);
    assert_eq!((x.zones.iter().filter(|it| it.in_cluster).count(), x.nodes()), (2, 0));
    assert_eq!((y.network.nat_gateways.len(), y.nodes()), (1, 0));
    assert!(report.plan.notes.iter().any(|it| it.text.contains("architecture=two-zones,fargate")));
}

#[test]
fn value_with_commas_is_one_setting() {
    let set = "deployments.web.tolerations=a=b:NoSchedule,workload=batch:NoSchedule";
    assert_eq!(compare("", &format!("--try {set}"))["architectures"][0]["set"], json!([set]));
}

fn eksctl(instance_type: &str) -> String {
    format!(
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {{name: x, region: us-east-1}}
managedNodeGroups: [{{name: g, instanceType: {instance_type}, desiredCapacity: 2}}]\n"
    )
}

fn manifest(name: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  selector: {{matchLabels: {{app: a}}}}
  template:\n    metadata: {{labels: {{app: a}}}}
    spec: {{containers: [{{name: a, image: a, resources: {{requests: {{cpu: 250m, memory: 256Mi}}}}}}]}}\n"
    )
}

/// Returns the error of a command whose setting names nothing. It lists what was read, without a run.
fn error_of(dir: &TestDir, command: &str, set: &str) -> String {
    let (code, _, error) = dir.run(&format!("{command} --set {set}"));
    assert_eq!(code, 2, "{command}: {error}");
    error
}

#[test]
#[ignore = "slow"]
fn benchmark_takes_a_name_for_an_example_unless_the_file_has_workloads() {
    let dir = TestDir::new();
    dir.write("arm.yaml", &eksctl("m6g.large"));
    dir.write("karpenter+spot.yaml", &eksctl("m5.large"));
    dir.write("web.yaml", &manifest("web"));
    dir.write("both.yaml", &format!("{}---\n{}", eksctl("m6g.large"), manifest("web")));
    // Only the example has no node group of this name.
    for command in ["arm.yaml two-zones", "arm.yaml two-zones -f web.yaml", "both.yaml karpenter+spot.yaml xl"] {
        let error = error_of(&dir, &format!("benchmark {command}"), "cluster.node_groups.g.desired=3");
        assert!(error.contains("general"), "{command}: {error}");
    }
    let result = run_study(&dir, "benchmark both.yaml fargate --replications 1");
    assert!(row(&result, "architectures", "fargate")["why_not"].to_string().contains("arm64"));
}

#[test]
fn benchmark_reads_subdirectories_only_for_what_a_directory_lacks() {
    let dir = TestDir::new();
    std::fs::create_dir_all(dir.path().join("prod/more")).expect("a directory");
    dir.write("prod/cluster.yaml", &eksctl("m5.large"));
    dir.write("prod/more/api.yaml", &manifest("api"));
    let workloads = || error_of(&dir, "benchmark prod", "deployments.unknown.replicas=1");
    assert!(workloads().contains("expected one of api"), "{}", workloads());
    dir.write("prod/web.yaml", &manifest("web"));
    assert!(workloads().contains("expected one of web"), "{}", workloads());
}

#[test]
fn file_is_an_alternative_if_it_is_yaml_or_the_cluster_is_given() {
    let dir = TestDir::new();
    dir.write("a.yaml", &eksctl("m5.large"));
    dir.write("both.yaml", &format!("{}---\n{}", eksctl("m5.large"), manifest("mine")));
    dir.write("idle.toml", &format!("duration = '1h'\n{}", CLUSTER.replace("'web'", "'mine'")));
    for files in ["both.yaml", "idle.toml --cluster a.yaml"] {
        let error = error_of(&dir, &format!("compare zone-outage {files} --try nodes=3"), "deployments.no.replicas=1");
        assert!(!error.contains("mine"), "{files}: {error}");
    }
}
