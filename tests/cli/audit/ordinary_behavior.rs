//! Tests that ordinary clusters get no finding from the way in which an incident is set up.

use super::stores::CLUSTER;
use super::{audit, findings_of};
use crate::support::TestDir;
use std::collections::BTreeSet;

/// Returns a workload. `spec` and `pod` are further fields of its spec and of its pod spec, each with a final comma.
fn workload(kind: &str, name: &str, image: &str, (spec, pod): (&str, &str)) -> String {
    format!(
        "---\napiVersion: apps/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec} template: {{\
         metadata: {{labels: {{app: {name}}}}}, spec: {{{pod} containers: [{{name: main, image: '{image}'}}]}}}}}}\n"
    )
}

fn findings_in(manifests: &str) -> BTreeSet<(String, String)> {
    let dir = TestDir::new();
    dir.write("all.yaml", manifests);
    findings_of(&audit(&dir, "-f all.yaml --no-fixes --replications 1").1)
}

fn has_incident(findings: &BTreeSet<(String, String)>, name: &str) -> bool {
    findings.iter().any(|(_, incidents)| incidents.starts_with(&format!("[\"{name}")))
}

#[test]
#[ignore = "slow"]
fn autoscaler_rolls_out_with_its_own_strategy() {
    let apart = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                 [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cluster-autoscaler}}}]}},";
    for (unavailable, is_stuck) in [(1, false), (0, true)] {
        let spec = format!("replicas: 3, strategy: {{rollingUpdate: {{maxUnavailable: {unavailable}}}}},");
        let autoscaler = workload("Deployment", "cluster-autoscaler", "cluster-autoscaler:v1.35.0", (&spec, apart));
        assert_eq!(has_incident(&findings_in(&format!("{CLUSTER}{autoscaler}")), "rollout"), is_stuck);
    }
}

#[test]
#[ignore = "slow"]
fn process_exits_long_before_its_grace_period_unless_it_ignores_sigterm() {
    let dir = TestDir::new();
    let set = workload("StatefulSet", "metrics", "prom/prometheus:v3", ("", "terminationGracePeriodSeconds: 900,"));
    dir.write("all.yaml", &format!("{CLUSTER}{set}"));
    let command = "run incidents/audit -f all.yaml --change deployment.update,deployment=metrics --replications 1";
    assert_eq!(dir.run(command).0, 0);
    assert_eq!(dir.run(&format!("{command} --set deployments.metrics.on_sigterm=ignore")).0, 99);
}

#[test]
#[ignore = "slow"]
fn restart_of_a_proxy_replaces_its_pods_one_by_one() {
    let spread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, \
                  whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: edge}}}],";
    let others = "---\napiVersion: v1\nkind: Namespace\n\
        metadata: {name: default, labels: {elbv2.k8s.aws/pod-readiness-gate-inject: enabled}}\n\
        ---\napiVersion: v1\nkind: Service\nmetadata: {name: edge, annotations: \
        {service.beta.kubernetes.io/aws-load-balancer-type: nlb-ip}}\n\
        spec: {type: LoadBalancer, selector: {app: edge}, ports: [{port: 80}]}\n\
        ---\napiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 80}]}\n\
        ---\napiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: web}\n\
        spec: {ingressClassName: nginx, defaultBackend: {service: {name: web, port: {number: 80}}}}\n";
    let web = workload("Deployment", "web", "example/web:1", ("replicas: 3,", ""));
    for (strategy, is_down) in [("RollingUpdate", false), ("Recreate", true)] {
        let spec = format!("replicas: 3, strategy: {{type: {strategy}}},");
        let edge = workload("Deployment", "edge", "registry.k8s.io/ingress-nginx/controller:v1.12.0", (&spec, spread));
        let findings = findings_in(&format!("{CLUSTER}{edge}{web}{others}"));
        assert_eq!(has_incident(&findings, "restart:"), is_down, "{findings:?}");
    }
}

#[test]
#[ignore = "slow"]
fn incidents_begin_at_the_size_that_the_cluster_autoscaler_keeps() {
    let findings = |desired: u32| {
        let cluster =
            CLUSTER.replace("desiredCapacity: 3", &format!("desiredCapacity: {desired}, minSize: 3, maxSize: 8"));
        let names = ["cluster-autoscaler", "one", "two", "three", "four"];
        let workloads =
            names.map(|name| workload("Deployment", name, &format!("example/{name}:1"), ("replicas: 1,", "")));
        findings_in(&(cluster + &workloads.concat()))
    };
    assert_eq!(findings(6), findings(3));
}
