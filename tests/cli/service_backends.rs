//! Tests that the studies judge DaemonSets, bare pods and pods with a low priority, if a load balancer leads to them.

use crate::support::TestDir;
use serde_json::Value;

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {publicAccess: true, privateAccess: true}}
managedNodeGroups:
- {name: general, instanceType: m5.large, desiredCapacity: 3, privateNetworking: true}
- {name: edge, instanceType: m5.large, desiredCapacity: 1, privateNetworking: true, labels: {role: edge}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, externalTrafficPolicy: Local, selector: {app: web}, ports: [{port: 80}]}}
---
";

/// Returns the cluster with a controller for `web`. `spec` and `pod` are further fields, each ending in a comma.
fn with_controller(kind: &str, spec: &str, pod: &str) -> String {
    format!(
        "{CLUSTER}{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: web}}, spec: {{{spec}
  selector: {{matchLabels: {{app: web}}}},
  template: {{metadata: {{labels: {{app: web}}}}, spec: {{{pod} containers: [{{name: web, image: web}}]}}}}}}}}\n"
    )
}

/// Returns the weaknesses of `web` that an audit finds. Asserts that no remedy changes the settings of `web`.
fn weaknesses_of_web(manifests: &str) -> Vec<String> {
    let dir = TestDir::new();
    dir.write("cluster.yaml", manifests);
    let (_, out, err) = dir.run("audit -f cluster.yaml --replications 6 --format json --quiet");
    let result: Value = serde_json::from_str(&out).unwrap_or_else(|_| panic!("{err}"));
    assert!(!result["remedies"].to_string().contains("deployments.default/web"), "{}", result["remedies"]);
    let weaknesses = result["audit"]["weaknesses"].as_array().expect("a list").iter();
    let names = weaknesses
        .filter(|it| it["decides"] == true)
        .map(|weakness| weakness["name"].as_str().expect("a name").to_owned());
    names.filter(|name| name.ends_with("default/web")).collect()
}

#[test]
#[ignore = "slow"]
fn audit_blames_a_daemon_set_only_for_its_nodes() {
    let on_one_node = with_controller("DaemonSet", "", "nodeSelector: {role: edge},");
    assert_eq!(weaknesses_of_web(&on_one_node), ["daemon-set-nodes:default/web"]);
    let on_every_node = with_controller("DaemonSet", "", "");
    assert_eq!(weaknesses_of_web(&on_every_node), [""; 0]);
    // In a subnet cut, kube-proxy keeps sending requests to the pods there.
    assert_eq!(weaknesses_of_web(&on_every_node.replace("Local", "Cluster")), ["unavailable:default/web"]);
}

#[test]
#[ignore = "slow"]
fn audit_blames_a_bare_pod_for_its_lack_of_a_controller() {
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}}, \
        spec: {containers: [{name: web, image: web}]}}";
    assert_eq!(weaknesses_of_web(&format!("{CLUSTER}{pod}")), ["bare-pod:default/web"]);
}

#[test]
#[ignore = "slow"]
fn diff_fails_if_a_public_service_is_left_with_one_pod() {
    let low_priority = |replicas| with_controller("Deployment", replicas, "priority: -1,");
    let daemon_set = |pod| with_controller("DaemonSet", "", pod);
    let changes = [
        [with_controller("Deployment", "replicas: 3,", ""), low_priority("replicas: 1,")],
        [daemon_set(""), daemon_set("nodeSelector: {role: edge},")],
    ];
    for [before, after] in changes {
        let dir = TestDir::new();
        dir.write("before.yaml", &before);
        dir.write("after.yaml", &after);
        let (code, out, err) = dir.run("diff before.yaml after.yaml --replications 3 --quiet");
        assert_eq!(code, 99, "{out}{err}");
    }
}
