//! What was not read gives no MET and no smaller cluster, and an unknown value stays unknown.
//! `tests/generated/unread_input.py` checks the first rule for every study.

use super::terraform::MANAGED;
use super::{AUDIT, CLUSTER, Repository, workload};

const SIZE: &str = "size --replications 1";
const THREE_GATEWAYS: &str = "NAT gateways: one each in a, b, c";
const PROVIDER_WORKLOAD: &str = "resource \"kubernetes_deployment_v1\" \"api\" {\n  metadata {\n    name = \"api\"\n    namespace = \"shop\"\n  }\n}\n";

fn oversized(files: &[(&str, &str)]) -> Repository {
    let repository = Repository::of(files);
    repository.write_in("", &[("cluster.yaml", &CLUSTER.replace("desiredCapacity: 3", "desiredCapacity: 9"))]);
    repository
}

fn with_source(files: &[(&str, &str)]) -> Repository {
    let repository = Repository::of(&MANAGED);
    repository.write_in("", &[("web.yaml", &workload("web", 3))]);
    repository.write_in("", files);
    repository
}

#[test]
#[ignore = "slow"]
fn size_shrinks_a_cluster_only_with_all_its_workloads() {
    let web = workload("web", 3).replace("cpu: 100m", "cpu: 100m, memory: 128Mi");
    let add_on = workload("metrics-server", 2).replace("shop", "kube-system");
    let whole = oversized(&[("web.yaml", &web)]).json(&format!("{SIZE} ."));
    assert_eq!((whole["verdict"].as_str(), whole["best"]["nodes"].as_u64() < Some(9)), (Some("met"), true));
    let operated =
        "{apiVersion: kafka.strimzi.io/v1beta2, kind: KafkaConnect, metadata: {name: feed}, spec: {replicas: 9}}\n";
    let sized = oversized(&[("web.yaml", &web), ("feed.yaml", operated)]).json(&format!("{SIZE} ."));
    assert_eq!(sized["best"]["nodes"].as_u64(), Some(9));
    let owned = "{apiVersion: v1, kind: Pod, metadata: {name: feed-0, ownerReferences: [{kind: StrimziPodSet, name: feed-connect, \
                 controller: true}]}, spec: {containers: [{name: app, image: feed, resources: {requests: {cpu: 100m, memory: 128Mi}}}]}}\n";
    let dumped =
        oversized(&[("web.yaml", &web), ("feed.yaml", operated), ("pods.yaml", owned)]).json(&format!("{SIZE} ."));
    assert!(dumped["best"]["nodes"].as_u64().is_some_and(|it| it < 9), "{}", dumped["best"]);
    for files in [&[][..], &[("add-on.yaml", &*add_on)], &[("web.yaml", &*web), ("api-values.yaml", "image: api\n")]] {
        let result = oversized(files).json(&format!("{SIZE} ."));
        assert_eq!(
            (result["verdict"].as_str(), result["best"]["nodes"].as_u64()),
            (Some("open"), Some(9)),
            "{files:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn smaller_size_that_the_user_names_is_not_recommended_without_the_application() {
    let repository = oversized(&[("add-on.yaml", &workload("metrics-server", 2).replace("shop", "kube-system"))]);
    let sized = repository.json(&format!("{SIZE} . --nodes 8"));
    assert_eq!((sized["verdict"].as_str(), sized["best"].is_null()), (Some("open"), true));
    let compared = repository.json("compare zone-outage . --try nodes=8 --try fargate --replications 2");
    assert!(!["nodes=8", "fargate"].iter().any(|it| compared["recommended"] == *it), "{}", compared["recommended"]);
}

#[test]
fn sample_does_not_stand_for_the_application() {
    let sample = ("docs/examples/hello.yaml", &*workload("hello", 2));
    let repository = Repository::of(&[("cluster.yaml", CLUSTER), sample]);
    assert_eq!((repository.replicas(".").len(), repository.unjudged(".")), (0, vec!["unread-file".to_owned()]));
    assert!(repository.unjudged(". --exclude docs").is_empty());

    let alone = Repository::of(&[sample]);
    assert_eq!((alone.replicas("."), alone.unjudged(".")), (vec!["2".to_owned()], vec!["unread-file".to_owned()]));
    assert!(alone.unjudged("docs/examples").is_empty());
}

#[test]
fn values_prevent_met_without_a_local_chart() {
    for (path, text, is_unread) in [
        ("values/api.yaml", "image: api\n", true),
        ("deploy/api.values.yml", "image: api\n", true),
        ("helm/api.yaml", "api:\n  replicaCount: 12\n", true),
        ("helm/api.yaml", "resources: {requests: {cpu: 2}}\n", true),
        ("deploy/api.yaml", "image: api\nreplicas: 3\n", true),
        ("helm/trainer.yaml", "resources:\n  requests:\n    nvidia.com/gpu: 1\n", true),
        ("gateway.yaml", "resources:\n  requests: 100\n", false),
        ("values-example.yaml", "replicaCount: 12\n", false),
        ("values.yaml", "# replicaCount: 12\n", false),
        ("config/production.yaml", "database: {pool: 5}\n", false),
    ] {
        let repository = Repository::of(&[("cluster.yaml", CLUSTER), ("web.yaml", &workload("web", 3)), (path, text)]);
        assert_eq!(repository.unjudged(".").len(), usize::from(is_unread), "{path}: {text}");
    }
}

#[test]
fn workload_of_the_kubernetes_provider_needs_its_own_manifest() {
    let repository = with_source(&[("api.tf", PROVIDER_WORKLOAD)]);
    assert_eq!(repository.unjudged("."), ["unread-object"]);
    let pod =
        "{apiVersion: v1, kind: Pod, metadata: {name: debug}, spec: {containers: [{name: shell, image: busybox}]}}\n";
    repository.write_in("", &[("debug.yaml", pod)]);
    assert_eq!(repository.unjudged("."), ["unread-object"]);
    repository.write_in("", &[("api.yaml", &workload("api", 3))]);
    assert!(repository.unjudged(".").is_empty());
}

#[test]
fn unknown_route_leaves_the_other_routes_and_all_gateways() {
    let repository = with_source(&[("firewall.tf", "resource \"aws_networkfirewall_firewall\" \"it\" {}\n")]);
    let unknown = "vpc_endpoint_id = aws_networkfirewall_firewall.it.firewall_status";
    repository.replace("network.tf", "gateway_id = aws_internet_gateway.main.id", unknown);
    repository.assert_prints("check .", &[THREE_GATEWAYS]);
    assert_eq!(repository.unjudged("."), ["unknown-setting"]);
}

#[test]
fn zones_outrank_the_region_of_the_provider() {
    let repository = with_source(&[("terraform.tfvars", "single_nat_gateway = true\n")]);
    repository.replace("network.tf", "${var.region}", "eu-central-1");
    repository.assert_prints("check .", &["zones eu-central-1a", "NAT gateways: one, in a"]);
    assert_eq!(repository.unjudged("."), ["rejected-setting"]);
    assert!(repository.unjudged(". --var region=eu-central-1").is_empty());
}

#[test]
fn data_source_finds_the_subnets_of_its_own_root_module() {
    let lookup = "data \"aws_subnets\" \"it\" {\n  tags = { \"kubernetes.io/role/internal-elb\" = 1 }\n}\n";
    let repository = with_source(&[("lookup.tf", lookup)]);
    repository.replace("main.tf", "aws_subnet.private[*].id", "data.aws_subnets.it.ids");
    assert!(repository.unjudged(".").is_empty());
    repository.replace("lookup.tf", "internal-elb", "other");
    assert_eq!(repository.unjudged("."), ["unknown-setting"]);
}

#[test]
#[ignore = "slow"]
fn unknown_allow_list_excuses_no_shared_gateway() {
    let variable = "variable \"admins\" {}\n";
    let values = "single_nat_gateway = true\nendpoint_private_access = false\n";
    let repository =
        with_source(&[("admins.tf", variable), ("terraform.tfvars", values), ("worker.yaml", &workload("worker", 1))]);
    repository.replace("main.tf", "  vpc_config {\n", "  vpc_config {\n    public_access_cidrs = var.admins\n");
    assert_eq!(repository.verdict("audit . --no-fixes"), "missed");
}

#[test]
#[ignore = "slow"]
fn miss_of_an_assumed_volume_is_open() {
    let mounting = workload("viewer", 1).replace(
        "      containers:",
        "      volumes: [{name: files, persistentVolumeClaim: {claimName: files}}]\n      containers:",
    );
    let second = mounting.replace("viewer", "editor").replace("files", "drafts");
    let repository = Repository::of(&[("cluster.yaml", CLUSTER), ("viewer.yaml", &mounting), ("editor.yaml", &second)]);
    let commands = [format!("{AUDIT} ."), "run zone-outage . --replications 2".to_owned()];
    assert_eq!(commands.each_ref().map(|it| repository.first_word(it)), ["OPEN", "OPEN"]);
    let public = "--set service_limits.public_services=[\"shop/viewer\"]";
    assert_eq!(commands.each_ref().map(|it| repository.first_word(&format!("{it} {public}"))), ["MISSED", "MISSED"]);
    assert_eq!(repository.first_word(&format!("{} {public} --set service_limits.public=5m", commands[1])), "OPEN");
    let claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: files, namespace: shop}, \
                 spec: {accessModes: [ReadWriteOnce], storageClassName: gp2}}\n";
    repository.write_in("", &[("claim.yaml", claim)]);
    assert_eq!(commands.each_ref().map(|it| repository.first_word(it)), ["MISSED", "MISSED"]);
}

#[test]
#[ignore = "slow"]
fn open_leads_with_the_application_before_a_detail() {
    let repository = Repository::of(&MANAGED);
    repository.write_in("", &[("type.tf", "variable \"type\" {}\n")]);
    repository.replace("main.tf", "var.instance_type", "var.type");
    let text = repository.text(&format!("{AUDIT} . --brief"));
    assert!(text.starts_with("OPEN Your files have no application"), "{text}");
}

#[test]
#[ignore = "slow"]
fn cluster_is_judged_although_nothing_can_be_rendered() {
    let application = "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: shop}, \
                       spec: {source: {repoURL: 'https://git.example.com/shop.git', path: manifests}}}\n";
    let remote = ("deploy/kustomization.yaml", "resources: [https://example.com/shop.yaml]\n");
    let repository = Repository::of(&[("cluster.yaml", CLUSTER), ("argo/shop.yaml", application), remote]);
    assert_eq!(repository.verdict(&format!("{AUDIT} .")), "open");
}
