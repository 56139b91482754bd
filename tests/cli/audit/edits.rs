//! Tests that each weakness gets the remedy of its own cause, and that the owner decides on what may be unsafe.

use super::{audit, weakness};
use crate::support::TestDir;
use serde_json::Value;

pub(super) const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: prod, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {publicAccess: true, privateAccess: true}}
";
pub(super) const NODES: &str = "managedNodeGroups: [{name: general, desiredCapacity: 3, privateNetworking: true}]\n";
pub(super) const WEB: &str = "---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: example.com/web:1
        resources: {requests: {cpu: 100m}}
";
pub(super) const SERVICE: &str = "---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
";
pub(super) const INGRESS: &str = "---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
  annotations: {alb.ingress.kubernetes.io/scheme: internet-facing, alb.ingress.kubernetes.io/target-type: ip}
spec: {ingressClassName: alb, defaultBackend: {service: {name: web, port: {number: 80}}}}
";

pub(super) fn audit_of(parts: &[&str]) -> (TestDir, Value) {
    audit_with(parts, "")
}

pub(super) fn audit_with(parts: &[&str], options: &str) -> (TestDir, Value) {
    let dir = dir_with(parts);
    let (_, result) = audit(&dir, &format!("-f all.yaml --replications 1 --out out {options}"));
    (dir, result)
}

/// Returns a directory whose `all.yaml` has the cluster and these parts.
pub(super) fn dir_with(parts: &[&str]) -> TestDir {
    let dir = TestDir::new();
    dir.write("all.yaml", &[CLUSTER, &parts.concat()].concat());
    dir
}

/// Returns whether the safe changes, and whether the questions, have a text.
pub(super) fn offered(result: &Value, text: &str) -> [bool; 2] {
    ["remedies", "questions"].map(|list| result[list].to_string().contains(text))
}

/// Returns whether a reason against a second replica takes the place of its patch.
fn doubts_second_replica(parts: &[&str]) -> bool {
    let (_, result) = audit_of(parts);
    let has_reason = result["answer"].to_string().contains("may not be safe, because");
    assert_eq!(offered(&result, "replicas=2"), [!has_reason, false]);
    has_reason
}

/// Returns whether the input gives a reason against a second replica.
fn has_reason_against_second_replica(parts: &[&str]) -> bool {
    let (code, imported, errors) = dir_with(parts).run("import -f all.yaml");
    assert_eq!(code, 0, "{errors}");
    imported.contains("more_replicas_reason = ")
}

#[test]
#[ignore = "slow"]
fn blocked_rollout_gets_a_free_setting_from_every_command() {
    let apart = "      affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                 [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}\n";
    let (dir, result) = audit_of(&[NODES, &WEB.replace("replicas: 1", "replicas: 3"), apart]);
    assert_eq!([offered(&result, "max_unavailable=1"), offered(&result, "desired")], [[true, false], [false; 2]]);
    assert_eq!(weakness(&result, "pod-affinity:default/web")["with_changes"], "improved");
    for command in ["advise", "run"] {
        let (_, out, _) = dir.run(&format!(
            "{command} incidents/audit -f all.yaml --change deployment.update,deployment=web --replications 6"
        ));
        assert!(out.contains("maxUnavailable") && !out.contains("more nodes"), "{out}");
    }
}

#[test]
#[ignore = "slow"]
fn pod_whose_containers_share_files_is_doubled_only_by_its_owner() {
    let shared = |name: &str, options: &str| {
        let mount = |options| format!("        volumeMounts: [{{name: {name}, mountPath: /etc/flags{options}}}]\n");
        let volume = format!("      volumes: [{{name: {name}, emptyDir: {{}}}}]\n");
        let editor = "      - name: editor\n        image: example.com/editor:1\n";
        [NODES, WEB, &mount(""), editor, &mount(options), &volume, SERVICE, INGRESS].concat()
    };
    assert!(doubts_second_replica(&[&shared("flags", "")]));
    assert!(!doubts_second_replica(&[&shared("flags", ", readOnly: true")]));
    assert!(has_reason_against_second_replica(&[&shared("upload-cache", "")]));
    assert!(!has_reason_against_second_replica(&[&shared("app-logs", "")]));
}

#[test]
#[ignore = "slow"]
fn pod_with_an_identity_key_is_doubled_only_by_its_owner() {
    for (name, is_plain) in [("identity", false), ("validator-key", false), ("wallet", false), ("tls-certs", true)] {
        let volume = format!("      volumes: [{{name: {name}, secret: {{secretName: peer}}}}]\n");
        let doubts = if name == "identity" { doubts_second_replica } else { has_reason_against_second_replica };
        assert_eq!(doubts(&[NODES, WEB, &volume, SERVICE, INGRESS]), !is_plain, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn slow_pods_that_one_drain_evicts_get_a_budget() {
    let probe = "        readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 400}\n";
    let (_, result) = audit_of(&[NODES, &WEB.replace("replicas: 1", "replicas: 2"), probe, SERVICE, INGRESS]);
    let fix = &weakness(&result, "no-disruption-budget:default/web")["fix"];
    assert!(fix.to_string().contains("add a PodDisruptionBudget"), "{fix}");
}

#[test]
#[ignore = "slow"]
fn rollout_on_one_volume_keeps_the_type_of_its_strategy() {
    let volume = "      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]\n---\n\
                  {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce]}}\n";
    let (dir, _) = audit_with(&[&NODES.replace('3', "9"), WEB, volume], "--patch fix");
    let change = dir.read("fix/changes/deployment-web.yaml");
    assert!(change.contains("maxSurge: 0") && !change.contains("Recreate"), "{change}");
}

#[test]
#[ignore = "slow"]
fn patch_keeps_the_delay_of_a_probe() {
    let probe = "        readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 90, periodSeconds: 30}\n";
    let (_, result) = audit_of(&[NODES, WEB, probe, "  strategy: {type: Recreate}\n", SERVICE, INGRESS]);
    assert_eq!(offered(&result, "readiness probe"), [false; 2], "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn fargate_gets_replicas_but_no_spread() {
    let profile = "fargateProfiles: [{name: all, selectors: [{namespace: default}, {namespace: kube-system}]}]\n";
    let (_, result) = audit_of(&[profile, WEB, SERVICE, INGRESS]);
    assert_eq!([offered(&result, "replicas=2"), offered(&result, "spread")], [[true, false], [false; 2]]);
}

#[test]
#[ignore = "slow"]
fn nlb_gets_a_question_with_a_short_sleep_instead_of_one_of_minutes() {
    let nlb = SERVICE
        .replace("{name: web}", "{name: web, annotations: {service.beta.kubernetes.io/aws-load-balancer-type: nlb}}")
        .replace("spec: {", "spec: {type: LoadBalancer, externalTrafficPolicy: Local, ");
    let (_, result) = audit_of(&[NODES, &WEB.replace("replicas: 1", "replicas: 2"), &nlb]);
    for part in ["external_traffic_policy=Cluster", "pre_stop=5s"] {
        assert_eq!(offered(&result, part), [false, true], "{}", result["answer"]);
    }
}

#[test]
#[ignore = "slow"]
fn page_has_each_edit_under_its_weakness_with_its_line_and_price() {
    let dir = dir_with(&[NODES, WEB, SERVICE, INGRESS]).with_pages();
    audit(&dir, "-f all.yaml --replications 1 --out out");
    let page = dir.read("out/report.html");
    let table =
        page.split("<section id=\"actions\"").nth(1).and_then(|rest| rest.split("</table>").next()).expect("a table");
    for text in ["single-replica:", "run 2 replicas", "all.yaml:8", "no extra cost", "drawback"] {
        assert!(table.contains(text), "no {text} in {table}");
    }
}

#[test]
#[ignore = "slow"]
fn patch_lengthens_the_sleep_of_a_proxy_too_and_adds_no_namespace_to_the_file() {
    let hook = "        lifecycle:\n          preStop:\n            sleep:\n              seconds: 1\n";
    let objects = [
        &WEB.replace("replicas: 1", "replicas: 3"),
        hook,
        "      - name: proxy\n        image: nginx\n",
        hook,
        SERVICE,
        INGRESS,
    ];
    let objects = objects
        .concat()
        .replace("{name: web}", "{name: web, namespace: shop}")
        .replace("\n  name: web\n", "\n  name: web\n  namespace: shop\n");
    let (dir, _) = audit_with(&[NODES, &objects], "--patch fix");
    let diff = dir.read("fix/manifests.diff");
    assert_eq!((diff.matches("seconds: 35").count(), diff.contains("Namespace")), (2, false), "{diff}");
    assert!(dir.read("fix/README.md").contains("kubectl label namespace shop "));
}
