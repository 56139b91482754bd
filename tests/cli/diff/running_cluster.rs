//! Tests that `ekssim diff` applies a change of manifests to the running cluster, and stops it only for harm.

use super::{assert_has_regression, run_diff, summary_text};
use crate::support::TestDir;
use serde_json::{Value, json};

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: library, region: eu-west-1}\n\
    vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {privateAccess: true, publicAccess: true}}\n\
    managedNodeGroups: [{name: general, instanceType: m6i.xlarge, desiredCapacity: 3, privateNetworking: true}]\n";
const CLAIM: &str = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],";
const SERVICE: &str = "spec: {selector: {app: mailer}, ports: [{port: 80}]}";
const ONE_RUN: &str = "--replications 1";
/// A service that starts with one replica would miss its limits.
const NO_LIMITS: &str = "--set service_limits.namespaces.loans=none";

fn object(version: &str, kind: &str, name: &str, fields: &str) -> String {
    format!("---\n{{apiVersion: {version}, kind: {kind}, metadata: {{name: {name}, namespace: loans}}, {fields}}}\n")
}

fn deployment(name: &str, replicas: u32, pod: &str) -> String {
    let container = format!(
        "{{name: main, image: example/{name}:1, ports: [{{containerPort: 80}}], resources: {{requests: {{cpu: 100m}}}}}}"
    );
    let template = format!("{{metadata: {{labels: {{app: {name}}}}}, spec: {{{pod} containers: [{container}]}}}}");
    let spec =
        format!("spec: {{replicas: {replicas}, selector: {{matchLabels: {{app: {name}}}}}, template: {template}}}");
    object("apps/v1", "Deployment", name, &spec)
}

fn in_zone(zone: &str) -> String {
    if zone.is_empty() {
        String::new()
    } else {
        format!("nodeSelector: {{topology.kubernetes.io/zone: eu-west-1{zone}}},")
    }
}

fn sides(old: &str, new: &str) -> TestDir {
    let (dir, common) = (TestDir::new(), format!("{CLUSTER}{}", deployment("reminders", 1, "")));
    dir.write("old.yaml", &format!("{common}{old}"));
    dir.write("new.yaml", &format!("{common}{new}"));
    dir
}

fn diff(old: &str, new: &str, options: &str) -> Value {
    run_diff(&sides(old, new), &format!("old.yaml new.yaml {options}"))
}

#[test]
#[ignore = "slow"]
fn pod_cannot_leave_the_zone_of_its_volume() {
    let store = |zone| {
        deployment("index", 1, &(in_zone(zone) + CLAIM)).replace("replicas:", "strategy: {type: Recreate}, replicas:")
    };
    assert_has_regression(&diff(&store("a"), &store("b"), ONE_RUN), &["normal operation", "loans/index"]);
    assert_eq!(diff(&store("a"), &store(""), "--replications 2")["verdict"], "met");
    assert_eq!(
        diff(&store("a"), &store("b").replace("claimName: data", "claimName: fresh"), "--replications 2")["regressions"],
        0
    );
    let idle = store("a").replace("replicas: 1", "replicas: 0");
    assert_eq!(diff(&idle, &store("b"), &format!("{ONE_RUN} {NO_LIMITS}"))["verdict"], "open");
    let unknown = diff(&store(""), &store("b"), "--replications 2");
    assert!(unknown["verdict"] == "open" && summary_text(&unknown).contains("its volume may be in"), "{unknown}");
}

#[test]
#[ignore = "slow"]
fn stateful_set_cannot_be_moved_or_spread_without_its_volumes() {
    let claims =
        "volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: 1Gi}}}}], replicas:";
    let set = |pod: &str| deployment("index", 3, pod).replace("Deployment", "StatefulSet").replace("replicas:", claims);
    let spread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, \
        whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: index}}}],";
    for (old, new) in [(spread, &*in_zone("a")), (&*in_zone("a"), spread)] {
        assert_has_regression(&diff(&set(old), &set(new), ONE_RUN), &["normal operation", "loans/index"]);
    }
    assert_eq!(diff(&set(spread), &set(spread).replace("1Gi", "1024Mi"), ONE_RUN)["verdict"], "met");
    let larger = diff(&set(spread), &set(spread).replace("1Gi", "2Gi"), ONE_RUN);
    assert!(larger["verdict"] == "open" && summary_text(&larger).contains("cannot change in place"), "{larger}");
}

#[test]
#[ignore = "slow"]
fn workload_without_replicas_is_absent() {
    for (old, new, verb) in [(1, 0, "stops"), (0, 1, "starts")] {
        for options in [NO_LIMITS, "--scenario zone-outage --replications 6"] {
            let result = diff(&deployment("mailer", old, ""), &deployment("mailer", new, ""), options);
            assert!(summary_text(&result).starts_with(&format!("This change {verb} loans/mailer")), "{result}");
            assert_eq!([&result["verdict"], &result["improvements"]], [&json!("met"), &json!(0)]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn unused_service_may_lose_its_workload_but_not_its_selector() {
    let (service, worker) = (object("v1", "Service", "mailer", SERVICE), deployment("mailer", 1, ""));
    let result = diff(&format!("{service}{worker}"), &service, ONE_RUN);
    assert!(
        result["verdict"] == "met" && summary_text(&result).contains("loans/mailer (left without pods)"),
        "{result}"
    );
    let exposed = service.replace("ports:", "type: NodePort, ports:");
    assert_eq!(diff(&format!("{exposed}{worker}"), &exposed, ONE_RUN)["verdict"], "missed");
    let misspelled = service.replace("app: mailer", "app: miler") + &worker;
    assert_eq!(diff(&format!("{service}{worker}"), &misspelled, ONE_RUN)["verdict"], "missed");
}

#[test]
#[ignore = "slow"]
fn deleted_object_passes_only_if_its_users_can_be_seen_and_are_gone() {
    let rbac = "rbac.authorization.k8s.io/v1";
    let role = object(rbac, "ClusterRole", "issue", "rules: [{apiGroups: [cert-manager.io]}]");
    let binding = |subject| {
        object(rbac, "ClusterRoleBinding", "issue", &format!("roleRef: {{name: issue}}, subjects: [{subject}]"))
    };
    let rights =
        [role, binding("{kind: ServiceAccount, name: issuer}"), object("v1", "ServiceAccount", "issuer", "")].concat();
    let controller = deployment("issuer", 1, "serviceAccountName: issuer,");
    let secret = object("v1", "Secret", "token", "");
    let certificate = object("cert-manager.io/v1", "Certificate", "web", "spec: {secretName: web}");
    let projected = deployment("web", 2, "volumes: [{name: all, projected: {sources: [{secret: {name: token}}]}}],");
    for (deleted, kept, verdict) in [
        (&secret, "", "met"),
        (&secret, &projected, "open"),
        (&secret.replace("loans", "loans, labels: {argocd.argoproj.io/secret-type: repository}"), "", "open"),
        (&object("v1", "ServiceAccount", "default", ""), "", "open"),
        (&object("v1", "Service", "mailer", SERVICE), "", "met"),
        (&format!("{controller}{rights}"), "", "met"),
        (&format!("{controller}{rights}"), &certificate, "open"),
        (&controller, &rights, "open"),
        (&binding("{kind: Group, name: on-call}"), "", "open"),
        (&object("v1", "PersistentVolumeClaim", "data", "spec: {}"), "", "open"),
    ] {
        let result = diff(&format!("{deleted}{kept}"), kept, ONE_RUN);
        assert_eq!(result["verdict"], verdict, "{deleted}{kept}{}", summary_text(&result));
    }
}

#[test]
#[ignore = "slow"]
fn probe_of_a_declared_port_passes() {
    let old = deployment("mailer", 2, "");
    for (port, verdict) in [(80, "met"), (81, "open")] {
        let new = old.replace("name: main,", &format!("name: main, livenessProbe: {{tcpSocket: {{port: {port}}}}},"));
        assert_eq!(diff(&old, &new, ONE_RUN)["verdict"], verdict);
    }
}

#[test]
#[ignore = "slow"]
fn small_pods_can_leave_a_large_one_without_a_node() {
    let large = deployment("large", 1, "").replace("100m", "3300m");
    let result = diff(&large, &(large.clone() + &deployment("small", 2, "").replace("100m", "700m")), "");
    assert_has_regression(&result, &["a rollout", "loans/small"]);
}

#[test]
fn allow_list_may_grow_but_not_shrink() {
    let with = |ranges: &str| {
        let annotations =
            format!("loans, annotations: {{service.beta.kubernetes.io/load-balancer-source-ranges: '{ranges}'}}");
        object("v1", "Service", "mailer", SERVICE).replace("loans", &annotations)
    };
    for (ranges, verdict) in
        [("192.0.2.0/24, 198.51.100.7", "met"), ("192.0.2.0/26", "open"), ("192.0.2.0/25,oops", "open")]
    {
        assert_eq!(diff(&with("192.0.2.0/25"), &with(ranges), ONE_RUN)["verdict"], verdict, "{ranges}");
    }
}

#[test]
#[ignore = "slow"]
fn comment_shows_new_warnings_and_folds_old_ones() {
    let old =
        (0..5).map(|at| deployment(&format!("alone-{at}"), 1, "")).collect::<String>() + &deployment("index", 1, CLAIM);
    let dir = sides(&old, &(old.clone() + &deployment("zeta", 1, "")));
    let comment = dir.run("diff old.yaml new.yaml --format markdown").1;
    let (shown, folded) = comment.split_once("<details>").unwrap();
    assert!(shown.contains("New with this change: loans/zeta has a single replica"), "{comment}");
    assert!(!shown.contains("alone") && !shown.contains("index"), "{comment}");
    assert!(folded.contains("loans/index"), "{comment}");
}

#[test]
fn sleep_of_a_sidecar_does_not_stand_in_for_that_of_the_application() {
    let sleep = "lifecycle: {preStop: {sleep: {seconds: 20}}},";
    let new = deployment("web", 2, "")
        .replace("containers: [", &format!("containers: [{{{sleep} name: logs, image: fluent-bit:1}}, "));
    let result = diff(&new.replace("name: main,", &format!("name: main, {sleep}")), &new, ONE_RUN);
    assert_eq!(result["changes"], json!(["loans/web: preStop is no longer 20s"]));
}
