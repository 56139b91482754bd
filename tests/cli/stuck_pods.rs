//! Tests the harm that needs no outage: probes that kill or eject pods, pods that stay Pending indefinitely, and releases
//! that a webhook rejects. Each case has a healthy twin.

use crate::output_formats::parse_and_validate_result;
use crate::support::TestDir;
use serde_json::{Value, json};

const RUN: &str = "run incidents/audit --replications 1 --sensitivity off";
const AUDIT: &str = "audit --replications 1 --patch fix";
const ROLLOUT: &str = "run rollout --replications 1 --sensitivity off --traffic web=5/s";
const UPGRADE: &str = "--change node_group.update,node_group=general";

fn cluster(zones: usize, nodes: u32) -> Value {
    let zones: Vec<String> = ["a", "b", "c", "d"][..zones].iter().map(|zone| format!("us-east-1{zone}")).collect();
    let group = json!({
        "name": "general", "instanceType": "m5.large", "privateNetworking": true,
        "desiredCapacity": nodes, "minSize": nodes, "maxSize": nodes,
    });
    json!({
        "apiVersion": "eksctl.io/v1alpha5", "kind": "ClusterConfig", "metadata": { "name": "prod", "region": "us-east-1" },
        "availabilityZones": zones, "vpc": { "nat": { "gateway": "HighlyAvailable" } }, "managedNodeGroups": [group],
    })
}

fn object(api_version: &str, kind: &str, name: &str, spec: Value) -> Value {
    let metadata = json!({ "name": name, "namespace": "app", "labels": { "app": name } });
    json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec })
}

/// Returns a workload whose container has the extra `fields`. A DaemonSet has no `replicas`.
fn workload(kind: &str, name: &str, replicas: Option<u32>, fields: &Value) -> Value {
    let labels = json!({ "app": name });
    let mut container = json!({
        "name": name, "image": format!("111122223333.dkr.ecr.us-east-1.amazonaws.com/{name}:1"),
        "resources": { "requests": { "cpu": "10m", "memory": "32Mi" } }, "readinessProbe": probe(3),
    });
    fields.as_object().into_iter().flatten().for_each(|(key, value)| container[key] = value.clone());
    let template = json!({ "metadata": { "labels": labels }, "spec": { "containers": [container] } });
    let mut spec = json!({ "selector": { "matchLabels": labels }, "template": template });
    if let Some(replicas) = replicas {
        spec["replicas"] = json!(replicas);
    }
    object("apps/v1", kind, name, spec)
}

/// Returns a Deployment that is spread across zones, and its Service.
fn served(name: &str, replicas: u32, fields: &Value) -> [Value; 2] {
    let mut deployment = workload("Deployment", name, Some(replicas), fields);
    deployment["spec"]["template"]["spec"]["topologySpreadConstraints"] = json!([{
        "maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule",
        "nodeTaintsPolicy": "Honor", "labelSelector": { "matchLabels": { "app": name } },
    }]);
    [deployment, object("v1", "Service", name, json!({ "selector": { "app": name }, "ports": [{ "port": 443 }] }))]
}

fn probe(failures: u32) -> Value {
    json!({ "httpGet": { "path": "/", "port": 443 }, "periodSeconds": 5, "failureThreshold": failures })
}

fn manifests(objects: &[Value]) -> String {
    objects.iter().map(|object| format!("---\n{object}\n")).collect()
}

/// The exit code and files of one command.
struct Output {
    code: i32,
    dir: TestDir,
    result: Value,
}

impl Output {
    fn of(objects: &[Value], command: &str) -> Output {
        let dir = TestDir::new();
        dir.write("cluster.yaml", &manifests(&objects[..1]));
        dir.write("app.yaml", &manifests(&objects[1..]));
        let (code, _, err) = dir.run(&format!("{command} -f cluster.yaml -f app.yaml --quiet --out out"));
        assert!(code == 0 || code == 99, "{command}: {err}");
        Output { code, result: parse_and_validate_result(&dir.read("out/result.json")), dir }
    }

    /// Returns the causes of a metric in a run, the largest first.
    fn causes(&self, metric: &str) -> Vec<String> {
        let record: Value = serde_json::from_str(&self.dir.read("out/record.json")).expect("a record");
        let diagnoses = record["diagnoses"].as_array().into_iter().flatten();
        let parts = diagnoses.filter(|it| it["metric"] == metric).flat_map(|it| it["parts"].as_array()).flatten();
        let unusual = parts.filter(|part| part["is_ordinary"] != true);
        unusual.map(|part| part["cause"].as_str().expect("a cause").to_owned()).collect()
    }

    #[track_caller]
    fn assert_missed(&self, metric: &str, cause: &str) {
        assert_eq!((self.code, self.causes(metric).first().map(String::as_str)), (99, Some(cause)));
    }

    /// Returns the name of each weakness that decides an audit, and whether the changes remove it.
    fn weaknesses(&self) -> Vec<(&str, bool)> {
        let all = self.result["audit"]["weaknesses"].as_array().expect("an audit").iter();
        let deciding = all.filter(|weakness| weakness["decides"] == true);
        deciding.map(|it| (it["name"].as_str().expect("a name"), it["is_fixed"] == true)).collect()
    }

    fn has_remedy(&self, set: &str) -> bool {
        let remedies = self.result["remedies"].as_array().expect("an audit");
        remedies.iter().flat_map(|remedy| remedy["set"].as_array()).flatten().any(|it| it == set)
    }
}

/// Returns the exit code and `result.json` of a diff.
fn diff(before: &[Value], after: &[Value], flags: &str) -> (i32, String) {
    let dir = TestDir::new();
    dir.write("before.yaml", &manifests(before));
    dir.write("after.yaml", &manifests(after));
    let (code, ..) = dir.run(&format!("diff before.yaml after.yaml --replications 1 --quiet --out out {flags}"));
    (code, dir.read("out/result.json"))
}

fn with_probe(kind: &str, failures: u32) -> Vec<Value> {
    [&[cluster(3, 3)][..], &served("web", 3, &json!({ kind: probe(failures) }))].concat()
}

#[test]
#[ignore = "slow"]
fn rollout_is_missed_if_a_probe_kills_every_new_pod() {
    // With 100 failures, the run ends before the first kill.
    for (kind, failures, startup) in [("startupProbe", 13, 120), ("livenessProbe", 3, 40), ("startupProbe", 100, 550)] {
        let command = format!("{ROLLOUT} --set deployments.web.answers_after={startup}s");
        Output::of(&with_probe(kind, failures), &command).assert_missed("deployments.deadlocked", "liveness-probe");
    }
    let healthy =
        Output::of(&with_probe("startupProbe", 60), &format!("{ROLLOUT} --set deployments.web.answers_after=120s"));
    assert_eq!(healthy.causes("deployments.deadlocked"), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn rollout_is_missed_if_new_pods_keep_crashing_or_cannot_pull_their_image() {
    let throttled = "--set deployments.web.startup_cpu=30s --set deployments.web.cpu_limit=100m";
    for flags in [throttled, "--fault aws_api.outage,service=ecr.dkr,at=50s,duration=10m"] {
        let run = Output::of(&with_probe("startupProbe", 13), &format!("{ROLLOUT} --set duration=6m {flags}"));
        assert_ne!(run.causes("deployments.deadlocked"), [""; 0], "{flags}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_lengthens_a_startup_probe_that_kills_every_new_pod() {
    let audit =
        Output::of(&with_probe("startupProbe", 13), &format!("{AUDIT} --set deployments.web.answers_after=120s"));
    assert!(audit.weaknesses().contains(&("liveness-probe:app/web", true)), "{:?}", audit.weaknesses());
    assert!(audit.has_remedy("deployments.app/web.startup_probe.failures=60"));
}

#[test]
#[ignore = "slow"]
fn probe_is_the_cause_only_if_the_busy_pod_would_catch_up() {
    let objects = [&[cluster(3, 3)][..], &served("web", 1, &json!({}))].concat();
    let spike = |duration: &str, more: &str| {
        let sets = [
            "deployments.web.workers=1 --set deployments.web.service_time=200ms --set traffic.web.shape=spike",
            "traffic.web.peak=8/s --set traffic.web.at=6m --set traffic.web.timeout=50s",
        ];
        let sets = sets.join(" --set ");
        Output::of(
            &objects,
            &format!("{RUN} --traffic web=1/s --set {sets} --set traffic.web.duration={duration} {more}"),
        )
    };
    spike("40s", "").assert_missed("traffic.availability", "readiness-probe");
    spike("10m", "").assert_missed("traffic.availability", "too-few-replicas");
    assert_eq!(
        spike("40s", "--set deployments.web.readiness_probe.timeout=30s").causes("traffic.availability"),
        [""; 0]
    );
}

/// Returns a cluster with four zones, and a StatefulSet that has a volume in three of them.
fn with_volumes(nodes: u32) -> Vec<Value> {
    let mut set = workload("StatefulSet", "db", Some(3), &json!({}));
    let claim = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } });
    set["spec"]["volumeClaimTemplates"] = json!([{ "metadata": { "name": "data" }, "spec": claim }]);
    let budget = json!({ "maxUnavailable": 1, "selector": { "matchLabels": { "app": "db" } } });
    let service = json!({ "selector": { "app": "db" }, "ports": [{ "port": 443 }] });
    vec![
        cluster(4, nodes),
        set,
        object("policy/v1", "PodDisruptionBudget", "db", budget),
        object("v1", "Service", "db", service),
    ]
}

const VOLUME_ZONES: &str = "--set deployments.db.volume_zones=us-east-1a,us-east-1b,us-east-1c";

#[test]
#[ignore = "slow"]
fn upgrade_strands_a_volume_if_there_are_fewer_nodes_than_zones() {
    let command = format!("{RUN} {VOLUME_ZONES} {UPGRADE}");
    Output::of(&with_volumes(3), &command).assert_missed("pods.stranded", "zone-without-node");
    assert_eq!(Output::of(&with_volumes(4), &command).code, 0);
}

#[test]
#[ignore = "slow"]
fn pod_is_not_stranded_while_its_zone_is_down_or_its_node_is_cordoned() {
    let steps = [
        "--fault zone.power_loss,zone=us-east-1a",
        "--fault zone.power_loss,zone=us-east-1a,duration=30m",
        "--change node.drain,node_group=general",
    ];
    for step in steps {
        let run = Output::of(&with_volumes(4), &format!("{RUN} {VOLUME_ZONES} {step}"));
        assert_eq!(run.causes("pods.stranded"), [""; 0], "{step}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_keeps_a_node_in_the_zone_of_each_volume() {
    let audit = Output::of(&with_volumes(3), &format!("{AUDIT} {VOLUME_ZONES}"));
    assert!(audit.weaknesses().contains(&("zone-without-node:general", true)), "{:?}", audit.weaknesses());
    assert!(audit.has_remedy("cluster.node_groups.general.desired=4"));
    assert_eq!(
        Output::of(&with_volumes(4), &format!("audit --replications 1 --no-fixes {VOLUME_ZONES}")).weaknesses(),
        []
    );
}

/// Returns six nodes that the pods of a Deployment nearly fill, and a DaemonSet.
fn with_daemon_set(replicas: u32, requests: &Value, priority_class: Option<&str>) -> Vec<Value> {
    let resources = json!({ "resources": { "requests": requests } });
    let mut agent = workload("DaemonSet", "agent", None, &resources);
    if let Some(class) = priority_class {
        agent["spec"]["template"]["spec"]["priorityClassName"] = json!(class);
    }
    vec![cluster(3, 6), workload("Deployment", "tenants", Some(replicas), &resources), agent]
}

#[test]
#[ignore = "slow"]
fn daemon_set_without_priority_is_stranded_on_a_node_that_lacks_any_resource() {
    let command = "run incidents/audit --replications 2 --sensitivity off --fault node.terminate --set duration=30m";
    for (replicas, requests) in
        [(140, json!({ "cpu": "10m" })), (18, json!({ "cpu": "400m" })), (24, json!({ "memory": "1200Mi" }))]
    {
        Output::of(&with_daemon_set(replicas, &requests, None), command)
            .assert_missed("pods.stranded", "daemon-set-priority");
        let critical = with_daemon_set(replicas, &requests, Some("system-node-critical"));
        let healthy = Output::of(&critical, &format!("{command} --set objectives+=pods.stranded<=0"));
        assert_eq!(healthy.causes("pods.stranded"), [""; 0], "{requests}");
    }
}

#[test]
#[ignore = "slow"]
fn audit_patches_the_priority_of_a_stranded_daemon_set() {
    // The other pods reach a new node first most reliably if they have waited for it.
    let audit = Output::of(&with_daemon_set(18, &json!({ "cpu": "400m" }), None), &format!("{AUDIT} --fail-on-pairs"));
    assert!(audit.weaknesses().contains(&("daemon-set-priority:agent", true)), "{:?}", audit.weaknesses());
    assert!(audit.dir.read("fix/changes/daemonset-app-agent.yaml").contains("priorityClassName: system-node-critical"));
    assert_eq!(Output::of(&with_daemon_set(3, &json!({ "cpu": "100m" }), None), AUDIT).code, 0);
}

/// Returns a Deployment with a Service, an Ingress and a ConfigMap, and a webhook on `resource` with the extra `fields`.
fn with_webhook(replicas: u32, resource: &str, fields: &Value) -> Vec<Value> {
    let rule = json!({ "apiGroups": ["*"], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": [resource] });
    let backend = json!({ "service": { "name": "guard", "namespace": "app" } });
    let mut webhook = json!({ "name": "guard.example.com", "rules": [rule], "clientConfig": backend });
    fields.as_object().into_iter().flatten().for_each(|(key, value)| webhook[key] = value.clone());
    let configuration = json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": { "name": "guard" }, "webhooks": [webhook],
    });
    let route = json!({ "defaultBackend": { "service": { "name": "web", "port": { "number": 443 } } } });
    let settings =
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "web", "namespace": "app" } });
    let others = [configuration, object("networking.k8s.io/v1", "Ingress", "web", route), settings];
    [&[cluster(3, 3)][..], &served("web", 3, &json!({})), &served("guard", replicas, &json!({})), &others].concat()
}

#[test]
#[ignore = "slow"]
fn webhook_that_is_down_rejects_exactly_the_releases_that_it_intercepts() {
    let release =
        "--change deployment.scale,deployment=guard,replicas=0 --change deployment.update,deployment=web,at=8m";
    let causes = |resource, fields: Value| {
        Output::of(&with_webhook(1, resource, &fields), &format!("{RUN} {release}")).causes("deployments.deadlocked")
    };
    for resource in ["ingresses", "services", "configmaps", "deployments"] {
        assert_eq!(causes(resource, json!({})), ["admission-webhook"], "{resource}");
    }
    let selector = |app: &str| json!({ "matchLabels": { "app": app } });
    assert_eq!(causes("ingresses", json!({ "objectSelector": selector("web") })), ["admission-webhook"]);
    let exempting = [
        json!({ "objectSelector": selector("other") }),
        json!({ "namespaceSelector": selector("other") }),
        json!({ "failurePolicy": "Ignore" }),
    ];
    for fields in exempting {
        assert_eq!(causes("ingresses", fields.clone()), [""; 0], "{fields}");
    }
    assert_eq!(causes("statefulsets", json!({})), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn audit_adds_a_replica_to_a_webhook_that_releases_need() {
    let name = "admission-webhook:guard.example.com";
    let audit = Output::of(
        &with_webhook(1, "services", &json!({})),
        &format!("{AUDIT} --set deployments.guard.more_replicas=safe"),
    );
    assert!(audit.weaknesses().contains(&(name, true)), "{:?}", audit.weaknesses());
    let healthy = Output::of(&with_webhook(2, "services", &json!({})), "audit --replications 1 --no-fixes");
    assert!(!healthy.weaknesses().contains(&(name, false)));
}

#[test]
#[ignore = "slow"]
fn diff_fails_a_change_that_strands_a_volume() {
    let regression = "regression:node-upgrade:general:pods.stranded";
    assert!(diff(&with_volumes(4), &with_volumes(3), VOLUME_ZONES).1.contains(regression));
}

#[test]
#[ignore = "slow"]
fn diff_fails_a_change_that_lets_a_webhook_block_releases() {
    let webhook = |policy: &str| with_webhook(1, "services", &json!({ "failurePolicy": policy }));
    assert_eq!(diff(&webhook("Ignore"), &webhook("Fail"), "").0, 99);
    assert_eq!(diff(&webhook("Fail"), &webhook("Ignore"), "").0, 0);
}
