//! A second replica of unknown software is recommended for a plain server, and is a question if it may keep sessions.

use crate::support::TestDir;
use scenarios::replica_safety::ReplicaSafety;
use sim_eks::spec::ServiceGraph;

const MANIFESTS: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  replicas: 1\n  \
    selector: {matchLabels: {app: web}}\n  template:\n    metadata: {labels: {app: web}}\n    \
    spec: {containers: [{name: app, image: example/web:1, env: []}]}\n---\n\
    {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}\n---\n\
    {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: front, annotations: {}}, \
    spec: {ingressClassName: nginx, defaultBackend: {service: {name: web, port: {number: 80}}}}}\n# more\n";

fn safety_with(old: &str, new: &str) -> ReplicaSafety {
    let dir = TestDir::new();
    dir.write("web.yaml", &MANIFESTS.replace(old, new));
    let model = ekssim::Simulation::from_path(dir.path()).load().expect("a model");
    let index = model.deployments.iter().position(|it| it.name == "web").expect("the workload");
    ReplicaSafety::of(&model, &ServiceGraph::of(&model), index)
}

#[test]
fn sign_of_sessions_makes_a_second_replica_a_question() {
    let rule = "---\n{apiVersion: networking.istio.io/v1, kind: DestinationRule, metadata: {name: rule}, \
        spec: {host: web.default.svc.cluster.local, trafficPolicy: {loadBalancer: {consistentHash: {useSourceIp: true}}}}}";
    for (old, sign, [value, harmless]) in [
        ("ports:", "sessionAffinity: ClientIP, ports:", ["ClientIP", "None"]),
        ("{}", "{nginx.ingress.kubernetes.io/affinity: cookie}", ["cookie", "''"]),
        ("{}", "{alb.ingress.kubernetes.io/target-group-attributes: stickiness.enabled=true}", ["true", "false"]),
        ("[]", "[{name: SESSION_DRIVER, value: file}]", ["file", "database"]),
        ("# more", rule, ["web.default", "web.other"]),
    ] {
        assert!(matches!(safety_with(old, sign), ReplicaSafety::Unknown(_)), "{sign}");
        assert_eq!(safety_with(old, &sign.replace(value, harmless)), ReplicaSafety::Unproven, "{sign}");
    }
}

/// Released scripts read `fix/changes`. Without egress all nodes fail, which hides the single replica.
#[test]
#[ignore = "slow"]
fn advice_fixes_a_single_replica_that_another_weakness_has_hidden() {
    let dir = TestDir::new();
    dir.write("web.yaml", MANIFESTS);
    dir.write(
        "cluster.yaml",
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
         vpc: {nat: {gateway: Single}}\nmanagedNodeGroups: [{name: main, desiredCapacity: 3, privateNetworking: true}]\n",
    );
    dir.run("advise zone-outage cluster.yaml web.yaml --set faults.0.zone=a --replications 6 --patch fix");
    assert!(dir.read("fix/eksctl.diff").contains("HighlyAvailable"));
    assert!(dir.read("fix/changes/deployment-web.yaml").contains("replicas: 2"));
}
