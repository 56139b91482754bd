//! Tests that what was not simulated prevents MET, fails a gate, and supports no smaller cluster even if it is accepted.

use super::diagnostics::{BASE, healthy_cluster, input, run, stored, verdict};
use crate::support::TestDir;
use serde_json::Value;

const FLINK: &str = "{apiVersion: flink.apache.org/v1beta1, kind: FlinkDeployment, metadata: {name: orders, namespace: shop}, \
    spec: {taskManager: {replicas: 40}}}";
const RELEASE: &str =
    "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: orders, namespace: shop}, spec: {}}";
const POLICY: &str = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny, namespace: shop}, \
    spec: {podSelector: {}, policyTypes: [Ingress]}}";
const POD: &str = "{apiVersion: v1, kind: Pod, metadata: {name: db-0, namespace: shop, uid: b2, ownerReferences: \
    [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: c3, controller: true}]}, \
    spec: {containers: [{name: db, image: db, resources: {requests: {cpu: 100m, memory: 64Mi}}}]}}";
const DIFF: &str = "diff -f cluster.yaml --before web.yaml --after web.yaml";

fn custom_resource(version: &str, kind: &str, spec: &str) -> String {
    format!("{{apiVersion: {version}, kind: {kind}, metadata: {{name: it, namespace: shop}}, spec: {spec}}}")
}

fn worker(pod: &str, container: &str) -> String {
    let container =
        format!("{{{container} name: worker, image: worker, resources: {{requests: {{cpu: 100m, memory: 64Mi}}}}}}");
    let template = format!("{{metadata: {{labels: {{app: worker}}}}, spec: {{{pod} containers: [{container}]}}}}");
    custom_resource("apps/v1", "Deployment", &format!("{{replicas: 3, template: {template}}}"))
}

fn with_object(text: &str) -> TestDir {
    let dir = healthy_cluster().with_default_gates();
    dir.write("it.yaml", text);
    dir
}

fn accept(dir: &TestDir, name: &str) {
    dir.write("limits.toml", &format!("[service_limits.accepted]\n\"{name}\" = \"reviewed\"\n"));
}

fn gaps_of(object: &str) -> usize {
    let (_, out, errors) = with_object(object).run(&format!("check {BASE} -f it.yaml --format json"));
    let checked: Value = serde_json::from_str(&out).expect(&errors);
    checked["defects"].as_array().into_iter().flatten().filter(|it| it["severity"] == "open").count()
}

#[test]
fn unread_pods_and_fields_are_gaps_and_their_twins_are_not() {
    let autoscaler = |mode: &str| {
        let spec = format!("{{updatePolicy: {{updateMode: '{mode}'}}}}");
        custom_resource("autoscaling.k8s.io/v1", "VerticalPodAutoscaler", &spec)
    };
    let policy = |rule: &str| {
        let spec = format!("{{rules: [{{{rule}: {{spec: {{tolerations: [], containers: []}}}}}}]}}");
        custom_resource("kyverno.io/v1", "ClusterPolicy", &spec)
    };
    let gate = |name: &str| worker(&format!("readinessGates: [{{conditionType: {name}}}],"), "");
    let tidb = custom_resource("pingcap.com/v1alpha1", "TidbCluster", "{tikv: {replicas: 3}}");
    let live = |object: &str| object.replace("metadata: {", "metadata: {uid: a1, ");
    for (gap, twin) in [
        (FLINK.to_owned(), custom_resource("jetstream.nats.io/v1beta2", "Stream", "{replicas: 3}")),
        (tidb.clone(), POLICY.to_owned()),
        (worker("schedulerName: volcano,", ""), worker("schedulerName: default-scheduler,", "")),
        (worker("resourceClaims: [{name: gpu}],", ""), worker("misspelled: 1,", "")),
        (worker("", "lifecycle: {postStart: {exec: {command: [warm]}}},"), worker("hostname: worker,", "")),
        (gate("example.com/warm"), gate("target-health.elbv2.k8s.aws/web")),
        (autoscaler("Recreate"), autoscaler("Off")),
        (policy("mutate"), policy("validate")),
        (
            worker("runtimeClassName: gvisor,", ""),
            custom_resource("http.keda.sh/v1alpha1", "HTTPScaledObject", "{replicas: {min: 0, max: 9}}"),
        ),
        (format!("{FLINK}\n---\n{POD}"), format!("{}\n---\n{POD}", live(FLINK))),
        (live(&tidb), format!("{}\n---\n{POD}", live(&tidb))),
    ] {
        assert_eq!(gaps_of(&gap), 1, "{gap}");
        assert_eq!(gaps_of(&twin), 0, "{twin}");
    }
}

#[test]
#[ignore = "slow"]
fn gap_fails_a_gate_until_its_printed_name_is_accepted() {
    for (object, name) in [
        (FLINK.to_owned(), "not-judged:FlinkDeployment/shop/orders"),
        (RELEASE.to_owned(), "not-judged:HelmRelease/shop/orders"),
        (worker("schedulerName: volcano,", ""), "not-judged:Pod.spec.schedulerName"),
    ] {
        let (dir, command) = (with_object(&object), run(&format!("{BASE} -f it.yaml --brief")));
        let (code, screen, _) = dir.run(&command);
        assert_eq!(code, 99, "{screen}");
        assert!(screen.starts_with("OPEN") && screen.contains(name), "{screen}");
        accept(&dir, name);
        let (code, screen, _) = dir.run(&format!("{command} -f limits.toml"));
        assert_eq!((code, &screen[..3]), (0, "MET"), "{screen}");
        assert_eq!(verdict(&dir, &format!("headroom {BASE} -f it.yaml -f limits.toml")), "met", "{name}");
    }
}

#[test]
fn open_verdict_fails_the_gate_and_its_junit_unless_that_is_allowed() {
    let (dir, command) = (with_object(FLINK), run(&format!("{BASE} -f it.yaml --out out --format junit")));
    for (line, code, has_failure) in [
        (command.clone(), 99, true),
        (format!("{command} --allow-open"), 0, false),
        ("report out --format junit".to_owned(), 0, true),
        ("report out --format junit --allow-open --fail-on-open".to_owned(), 99, true),
    ] {
        let (found, junit, _) = dir.run(&line);
        assert_eq!((found, junit.contains("<failure")), (code, has_failure), "{line}: {junit}");
    }
}

#[test]
#[ignore = "slow"]
fn accepted_gap_supports_no_smaller_or_cheaper_cluster() {
    let dir = with_object(RELEASE);
    dir.write("cluster.yaml", &input("cluster").replace("desiredCapacity: 3", "desiredCapacity: 6"));
    accept(&dir, "not-judged:HelmRelease/shop/orders");
    for study in ["compare steady-state --try nodes=3 --try network.nat=Single", "sweep steady-state nodes=3,6"] {
        let passing_rows = |files: &str| {
            let result = stored(&dir, &format!("{study} {BASE} {files} --replications 2"), "result.json");
            let rows = result["rows"].as_array().expect("rows");
            [rows.iter().filter(|row| row["verdict"] == "met").count(), rows.len()]
        };
        let [passing, all] = passing_rows("");
        assert_eq!(passing, all, "{study}");
        assert_eq!(passing_rows("-f it.yaml -f limits.toml")[0], 1, "{study}");
    }
}

#[test]
#[ignore = "slow"]
fn size_is_open_if_an_unsimulated_metric_can_ask_for_more_pods_than_fit() {
    for (maximum, expected) in [(2000, "open"), (7, "met")] {
        let trigger = "{type: aws-sqs-queue, metadata: {queueURL: orders, queueLength: '5'}}";
        let spec = format!(
            "{{scaleTargetRef: {{name: web}}, minReplicaCount: 6, maxReplicaCount: {maximum}, triggers: [{trigger}]}}"
        );
        let dir = with_object(&custom_resource("keda.sh/v1alpha1", "ScaledObject", &spec));
        assert_eq!(verdict(&dir, &format!("size {BASE} -f it.yaml --nodes 6 --replications 2")), expected);
    }
}

#[test]
fn diff_does_not_pass_an_unsimulated_edit_until_it_is_accepted() {
    let hook = |path: &str| worker("", &format!("lifecycle: {{preStop: {{httpGet: {{port: 80, path: {path}}}}}}},"));
    for (before, after, name) in [
        (
            POLICY.replace("deny", "other"),
            format!("{}\n---\n{POLICY}", POLICY.replace("deny", "other")),
            "NetworkPolicy shop/deny",
        ),
        (POLICY.to_owned(), POLICY.replace("Ingress", "Egress"), "NetworkPolicy shop/deny"),
        (FLINK.to_owned(), FLINK.replace("40", "80"), "FlinkDeployment shop/orders"),
        (worker("schedulerName: one,", ""), worker("schedulerName: other,", ""), "Deployment shop/it"),
        (hook("/drain"), hook("/quit"), "Deployment shop/it"),
    ] {
        let (dir, command) = (with_object(&after), format!("{DIFF} --before old.yaml --after it.yaml --brief"));
        dir.write("old.yaml", &before);
        let (code, screen, _) = dir.run(&command);
        assert_eq!(code, 99, "{screen}");
        assert!(screen.contains(&format!("--accept '{name}'")), "{screen}");
        assert_eq!(dir.run(&format!("{command} --accept '{name}'")).0, 0, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn diff_does_not_pass_what_it_could_not_judge_until_it_is_accepted() {
    let limited = |limit| worker("", "").replace("64Mi}", &format!("64Mi}}, limits: {{memory: {limit}}}"));
    let scheduled = |more| worker(&format!("schedulerName: volcano, {more}"), "");
    for (before, after, name) in [
        (limited("2Gi"), limited("128Mi"), "not-judged:margins"),
        (scheduled(""), scheduled("nodeSelector: {kubernetes.io/os: linux},"), "not-judged:Pod.spec.schedulerName"),
    ] {
        let dir = with_object(&after);
        let command = format!("{DIFF} --before old.yaml --after it.yaml --replications 2 --brief");
        dir.write("old.yaml", &before);
        let (code, screen, _) = dir.run(&command);
        assert!(code == 99 && screen.starts_with("OPEN") && screen.contains(name), "{screen}");
        assert_eq!(dir.run(&format!("{command} --accept '{name}'")).0, 0, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn diff_judges_a_new_service_by_its_limits() {
    let ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: shop, annotations: \
        {alb.ingress.kubernetes.io/scheme: internet-facing, alb.ingress.kubernetes.io/target-type: ip}}, \
        spec: {ingressClassName: alb, defaultBackend: {service: {name: web, port: {number: 80}}}}}";
    let healthy = format!("{}---\n{ingress}", input("web")).replace("web", "checkout");
    let recreated = healthy.replace("replicas: 3", "replicas: 3\n  strategy: {type: Recreate}");
    let command = format!("{DIFF} --after it.yaml --set service_limits.public=20s --replications 2");
    for (service, regression) in [
        (healthy.replace("replicas: 3", "replicas: 1"), Some("regression:zone-outage:shop/checkout")),
        (recreated, Some("regression:rollout:shop/checkout")),
        (healthy, None),
    ] {
        let result = stored(&with_object(&service), &command, "result.json");
        let names = result["regression_names"].as_array().expect("names");
        assert!(regression.map_or(names.is_empty(), |name| names.contains(&name.into())), "{regression:?}: {names:?}");
    }
}
