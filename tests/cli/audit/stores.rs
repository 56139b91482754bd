//! Tests the audit of databases that operators run.

use super::{audit, findings_of};
use crate::support::TestDir;
use serde_json::Value;

pub(super) const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {privateAccess: true, publicAccess: true}}
managedNodeGroups: [{name: general, instanceType: m6i.large, desiredCapacity: 3, privateNetworking: true}]
";
const SPREAD: &str = "affinity: {topologyKey: topology.kubernetes.io/zone, podAntiAffinityType: required";

fn cloudnative_pg(spec: &str) -> String {
    format!(
        "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nmetadata: {{name: db}}\nspec: {{storage: {{size: 1Gi}}, {spec}}}\n"
    )
}

fn audit_of(dir: &TestDir, manifests: &str, flags: &str) -> Value {
    dir.write("all.yaml", &format!("{CLUSTER}---\n{manifests}"));
    audit(dir, &format!("-f all.yaml {flags}")).1
}

fn harms_database_in(result: &Value, incident: &str) -> bool {
    findings_of(result).contains(&("default/db".to_owned(), format!("[\"{incident}\"]")))
}

pub(super) fn weakness<'r>(result: &'r Value, name: &str) -> Option<&'r Value> {
    result["audit"]["weaknesses"].as_array().expect("a list").iter().find(|weakness| weakness["name"] == name)
}

#[test]
#[ignore = "slow"]
fn patroni_turns_read_only_without_the_api_until_its_failsafe_is_on() {
    let dir = TestDir::new();
    let manifest = "apiVersion: acid.zalan.do/v1\nkind: postgresql\nmetadata: {name: db}\n\
                    spec: {numberOfInstances: 2, volume: {size: 1Gi}}\n";
    let result = audit_of(&dir, manifest, "--replications 1 --patch patch");
    assert!(harms_database_in(&result, "api-outage"), "{}", result["audit"]["findings"]);
    assert_eq!(weakness(&result, "primary-lock:default/db").map(|it| &it["is_fixed"]), Some(&true.into()));
    assert!(patch_text(&dir).contains("failsafe_mode"), "{}", patch_text(&dir));
    let six_servers = audit_of(&dir, manifest, "--no-fixes --replications 1 --set api_server.count=6");
    assert!(harms_database_in(&six_servers, "api-outage"), "the outage stops every API server");

    let safe = manifest.replace("2,", "2, patroni: {failsafe_mode: true},");
    assert!(!harms_database_in(&audit_of(&dir, &safe, "--no-fixes --replications 1"), "api-outage"));
}

fn patch_text(dir: &TestDir) -> String {
    let folders = ["patch", "patch/changes"].map(|folder| std::fs::read_dir(dir.path().join(folder)));
    let files = folders.into_iter().flatten().flatten().flatten();
    files.filter_map(|file| std::fs::read_to_string(file.path()).ok()).collect()
}

#[test]
#[ignore = "slow"]
fn cut_off_primary_that_stays_ready_is_not_replaced() {
    let result = audit_of(&TestDir::new(), &cloudnative_pg(&format!("instances: 3, {SPREAD}}}")), "--no-fixes");
    assert!(weakness(&result, "failover-trigger:default/db").is_some(), "{}", result["audit"]["weaknesses"]);
    assert!(harms_database_in(&result, "subnet-cut"));
    assert!(!harms_database_in(&result, "zone-outage"));
    assert!(!harms_database_in(&result, "node-upgrade:general"));
}

#[test]
#[ignore = "slow"]
fn karpenter_replaces_the_node_of_a_primary_only_with_a_termination_grace_period() {
    for (grace, is_blocked) in [("", true), (", terminationGracePeriod: 1h", false)] {
        let types = "{key: node.kubernetes.io/instance-type, operator: In, values: [m6i.large]}";
        let pool = format!(
            "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {{name: apps}}\n\
             spec: {{template: {{spec: {{requirements: [{types}]{grace}}}}}}}\n---\n"
        );
        let database =
            cloudnative_pg(&format!("instances: 3, {SPREAD}, nodeSelector: {{karpenter.sh/nodepool: apps}}}}"));
        let result = audit_of(&TestDir::new(), &(pool + &database), "--no-fixes --replications 1");
        assert_eq!(harms_database_in(&result, "node-upgrade:apps"), is_blocked, "{}", result["audit"]["findings"]);
    }
}

#[test]
#[ignore = "slow"]
fn sole_instance_gets_a_standby_in_its_custom_resource() {
    let dir = TestDir::new();
    let result = audit_of(&dir, &cloudnative_pg("instances: 1"), "--replications 1 --patch patch");
    assert!(result["remedies"].to_string().contains("replicas=2"), "{}", result["audit"]["weaknesses"]);
    let patch = patch_text(&dir);
    assert!(patch.contains("/spec/instances") && patch.contains("topologySpreadConstraints"), "{patch}");
    assert!(
        result["answer"].to_string().contains("The retest also finds these weaknesses: failover-trigger:default/db"),
        "{}",
        result["answer"]
    );
}

#[test]
#[ignore = "slow"]
fn data_on_an_empty_dir_is_a_finding_that_decides() {
    let manifest = "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec: {replicas: 1, template: {spec: {\
        containers: [{name: db, image: 'mysql:8', volumeMounts: [{name: data, mountPath: /var/lib/mysql}]}], \
        volumes: [{name: data, emptyDir: {}}]}}}\n";
    let result = audit_of(&TestDir::new(), manifest, "--no-fixes --replications 1");
    assert_eq!(weakness(&result, "ephemeral-data:default/db").map(|it| &it["decides"]), Some(&true.into()));
    let missed = audit_of(&TestDir::new(), manifest, "--no-fixes --replications 1 --set service_limits.other=1m");
    let headline = missed["short_answer"]["conclusion"][0].to_string();
    assert!(headline.contains("can lose data for lack of a volume"), "{headline}");
}
