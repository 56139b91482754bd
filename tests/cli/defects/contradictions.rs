//! Objects that disagree, and objects that the API server rejects.

use super::*;

const FILES: &str = "-f in.json -f cluster.yaml";
const POD_SPEC: &str = "/0/spec/template/spec";

/// Returns a public service with a ConfigMap and a Namespace, after setting the fields at these JSON pointers.
fn shop(edits: &[(&str, Value)]) -> Vec<Value> {
    let backend = json!({ "service": { "name": "web", "port": { "number": 80 } } });
    let mut ingress = object(
        "networking.k8s.io/v1",
        "Ingress",
        "web",
        json!({ "ingressClassName": "alb", "defaultBackend": backend }),
    );
    ingress["metadata"]["annotations"] = json!({ "alb.ingress.kubernetes.io/target-type": "ip" });
    let settings = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": { "name": "settings", "namespace": "shop" },
        "data": { "mode": "live" },
        "binaryData": { "logo": "AAAA" },
    });
    let namespace = json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": "shop" } });
    let mut all = json!([deployment(), service(), ingress, settings, namespace]);
    for (pointer, value) in edits {
        let (parent, key) = pointer.rsplit_once('/').expect("a pointer");
        all.pointer_mut(&parent.replace("POD", POD_SPEC)).expect("the parent")[key] = value.clone();
    }
    all.as_array().expect("a list").clone()
}

fn variable(key: &str, is_optional: bool) -> (&'static str, Value) {
    let source = json!({ "configMapKeyRef": { "name": "settings", "key": key, "optional": is_optional } });
    ("POD/containers/0/env", json!([{ "name": "SETTING", "valueFrom": source }]))
}

fn volume(key: &str) -> (&'static str, Value) {
    (
        "POD/volumes",
        json!([{ "name": "files", "configMap": { "name": "settings", "items": [{ "key": key, "path": "a" }] } }]),
    )
}

fn enforcing(level: &str) -> (&'static str, Value) {
    ("/4/metadata/labels", json!({ "pod-security.kubernetes.io/enforce": level }))
}

#[test]
#[ignore = "slow"]
fn contradiction_is_missed_in_run_and_in_the_diff_that_introduces_it() {
    let probe = json!({ "httpGet": { "port": "admin" } });
    let cases = [
        ("broken-reference", vec![("/1/spec/ports/0/targetPort", json!("web"))]),
        ("broken-reference", vec![("POD/containers/0/ports", json!([]))]),
        ("broken-reference", vec![("/2/spec/defaultBackend/service/port/number", json!(81))]),
        ("broken-reference", vec![("POD/containers/0/readinessProbe", probe)]),
        ("broken-reference", vec![("/0/spec/selector/matchLabels/tier", json!("front"))]),
        ("broken-reference", vec![variable("url", false)]),
        ("broken-reference", vec![volume("url")]),
        ("invalid-object", vec![enforcing("baseline"), ("POD/hostPID", json!(true))]),
        ("invalid-object", vec![enforcing("restricted")]),
        ("invalid-object", vec![("/2/apiVersion", json!("networking.k8s.io/v1beta1"))]),
        ("invalid-object", vec![("POD/containers/0/name", json!("my_app"))]),
    ];
    for (kind, edits) in cases {
        let dir = dir_with(&shop(&edits));
        assert_eq!(defects_in(&dir, FILES), [format!("{kind}:shop/web missed")], "{edits:?}");
        write_objects(&dir, "before.json", &shop(&[]));
        let diff = "-f cluster.yaml --scenario zone-outage --replications 1";
        assert_eq!(result_of(&dir, &format!("diff before.json in.json {diff}"))["verdict"], "missed", "{edits:?}");
        assert_eq!(result_of(&dir, &format!("diff in.json in.json {diff}"))["verdict"], "met", "{edits:?}");
    }
}

#[test]
#[ignore = "slow"]
fn reference_that_may_work_is_no_defect() {
    let nginx = ("/2/spec/ingressClassName", json!("nginx"));
    let by_target_port = ("/2/spec/defaultBackend/service/port", json!({ "name": "http" }));
    let cases = [
        vec![],
        vec![("/1/spec/ports/0/targetPort", json!(9090))],
        vec![("POD/containers/0/livenessProbe", json!({ "httpGet": { "port": "admin" } }))],
        vec![("POD/serviceAccountName", json!("elsewhere"))],
        vec![variable("url", true)],
        vec![volume("logo")],
        vec![variable("url", false), ("/0/spec/replicas", json!(0))],
        vec![enforcing("baseline")],
        vec![("/1/spec/ports/0/targetPort", json!("injected")), ("POD/containers/0/image", json!("auto"))],
        vec![("/3/metadata/name", json!("${NAME}"))],
    ];
    for edits in cases {
        assert_eq!(defects_in(&dir_with(&shop(&edits)), FILES), [""; 0], "{edits:?}");
    }
    let elsewhere = ("/2/spec/defaultBackend/service/name", json!("elsewhere"));
    for (edits, absent) in [(vec![nginx, by_target_port], "nginx"), (vec![elsewhere], "shop/elsewhere")] {
        assert_eq!(defects_in(&dir_with(&shop(&edits)), FILES), [format!("unresolved:{absent} open")]);
    }
}

#[test]
#[ignore = "slow"]
fn absent_target_is_a_defect_only_if_a_snapshot_listed_its_kind() {
    let dir = dir_with(&shop(&[("POD/serviceAccountName", json!("gone"))]));
    let index = |missing: Value| json!({ "apiVersion": "ekssim/v1", "kind": "Snapshot", "files": ["k8s-services.json"], "missing": missing });
    dir.write("complete.json", &index(json!([{ "what": "all AWS resources" }])).to_string());
    dir.write("forbidden.json", &index(json!([{ "what": "serviceaccounts" }])).to_string());
    assert_eq!(defects_in(&dir, &format!("{FILES} -f complete.json")), ["broken-reference:shop/web missed"]);
    assert_eq!(defects_in(&dir, &format!("{FILES} -f forbidden.json")), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn audit_gives_a_contradiction_its_file_and_line() {
    let result =
        result_of(&dir_with(&shop(&[variable("url", false)])), &format!("audit {FILES} --no-fixes --replications 1"));
    let first = &result["audit"]["weaknesses"][0];
    assert_eq!(first["name"], "broken-reference:shop/web");
    assert_eq!(first["source"], "in.json:4");
}

#[test]
#[ignore = "slow"]
fn name_of_a_cron_job_has_at_most_52_characters() {
    for (length, count) in [(52, 0), (53, 1)] {
        let template = json!({ "spec": { "template": deployment()["spec"]["template"] } });
        let job = object(
            "batch/v1",
            "CronJob",
            &"a".repeat(length),
            json!({ "schedule": "0 0 1 1 *", "jobTemplate": template }),
        );
        assert_eq!(defects_in(&dir_with(&[deployment(), job]), FILES).len(), count);
    }
}

#[test]
#[ignore = "slow"]
fn api_version_is_a_defect_from_the_release_that_removed_it() {
    let dir =
        dir_with(&[deployment(), object("flowcontrol.apiserver.k8s.io/v1beta3", "FlowSchema", "batch", json!({}))]);
    assert_eq!(defects_in(&dir, FILES), ["invalid-object:shop/batch missed"]);
    dir.write("cluster.yaml", &CLUSTER.replace("1.34", "1.31"));
    assert_eq!(defects_in(&dir, FILES), ["blocked-upgrade:shop/batch named"]);
    dir.write("cluster.yaml", &CLUSTER.replace("1.34", "1.30"));
    assert_eq!(defects_in(&dir, FILES), [""; 0]);
}

#[test]
fn diff_fails_a_change_that_starts_a_workload_whose_reference_was_broken() {
    let dir = dir_with(&shop(&[variable("url", false)]));
    write_objects(&dir, "before.json", &shop(&[variable("url", false), ("/0/spec/replicas", json!(0))]));
    let broken = result_of(&dir, "diff before.json in.json -f cluster.yaml")["broken_references"].to_string();
    assert!(broken.contains("key url of ConfigMap shop/settings does not exist"), "{broken}");
}

#[test]
fn diff_fails_a_change_that_stops_a_workload_behind_a_route() {
    let dir = dir_with(&shop(&[("/0/spec/replicas", json!(0))]));
    write_objects(&dir, "before.json", &shop(&[]));
    assert_eq!(result_of(&dir, "diff before.json in.json -f cluster.yaml")["verdict"], "missed");
}
