//! The margins of memory, startup time and load in `audit`, `diff` and `headroom`.

use crate::studies::parse_json;
use crate::support::TestDir;
use serde_json::{Value, json};

const CLUSTER: &str = "[network]\nnat = 'HighlyAvailable'\naccess = 'public-and-private'\n[cluster]\nregion = 'eu-west-1'\n\
                       [[cluster.node_groups]]\nname = 'general'\ninstance_type = 'm6i.xlarge'\ndesired = 6\nprivate = true\n";
/// The time of every dump.
const NOW: &str = "2026-05-20T12:00:00Z";

/// A well-built workload of three pods, and what a dump says about them.
#[derive(Clone)]
struct App {
    kind: &'static str,
    containers: Value,
    /// The fields of each container's status, by its name.
    statuses: Value,
    ready_at: Option<&'static str>,
    /// The memory usage of each container.
    usage: Value,
}

fn container(name: &str, limit: &str) -> Value {
    json!({ "name": name, "image": "111122223333.dkr.ecr.eu-west-1.amazonaws.com/web:1",
            "resources": { "requests": { "cpu": "100m", "memory": limit }, "limits": { "memory": limit } } })
}

fn terminated(reason: &str, exit_code: u32, from: &str, to: &str) -> Value {
    json!({ "terminated": { "reason": reason, "exitCode": exit_code, "startedAt": from, "finishedAt": to } })
}

impl App {
    fn using(memory: &str, limit: &str) -> App {
        let (containers, usage) = (json!([container("web", limit)]), json!({ "web": memory }));
        App { kind: "Deployment", containers, statuses: json!({}), ready_at: None, usage }
    }

    fn with(mut self, field: &str, value: Value) -> App {
        self.containers[0][field] = value;
        self
    }

    fn oom_killed_at(mut self, time: &str) -> App {
        self.statuses["web"] =
            json!({ "restartCount": 2, "lastState": terminated("OOMKilled", 137, "2026-01-01T00:00:00Z", time) });
        self
    }

    /// Its containers started at 11:00:00, and its probe allows 60 s.
    fn ready_at(time: &'static str, probe: &str) -> App {
        let timing =
            json!({ "httpGet": { "path": "/healthz", "port": 80 }, "periodSeconds": 5, "failureThreshold": 13 });
        let readiness = json!({ "httpGet": { "path": "/ready", "port": 80 }, "periodSeconds": 5 });
        let statuses = json!({ "web": { "state": { "running": { "startedAt": "2026-05-20T11:00:00Z" } } } });
        App { statuses, ready_at: Some(time), ..App::using("200Mi", "512Mi") }
            .with(probe, timing)
            .with("readinessProbe", readiness)
    }

    fn manifest(&self) -> String {
        let selector = json!({ "matchLabels": { "app": "web" } });
        let spread = json!({ "maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "labelSelector": selector,
                             "whenUnsatisfiable": "ScheduleAnyway" });
        let mut spec = json!({ "selector": selector, "template": { "metadata": { "labels": { "app": "web" } },
                               "spec": { "containers": self.containers } } });
        let metadata = json!({ "name": "web", "namespace": "shop" });
        let mut objects = Vec::new();
        if self.kind == "Deployment" {
            spec["replicas"] = 3.into();
            spec["template"]["spec"]["topologySpreadConstraints"] = json!([spread]);
            objects.push(json!({ "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata,
                                 "spec": { "maxUnavailable": 1, "selector": selector } }));
        }
        objects.push(json!({ "apiVersion": "apps/v1", "kind": self.kind, "metadata": metadata, "spec": spec }));
        format!("{:#}", json!({ "apiVersion": "v1", "kind": "List", "items": objects }))
    }

    fn dump(&self) -> String {
        let owner = if self.kind == "Deployment" { ("ReplicaSet", "web-6d5f8c7b9d") } else { (self.kind, "web") };
        let status = |container: &Value| {
            let mut status = json!({ "name": container["name"], "ready": true });
            let fields = self.statuses[container["name"].as_str().expect("a name")].as_object();
            fields.into_iter().flatten().for_each(|(key, value)| status[key] = value.clone());
            status
        };
        let statuses: Vec<Value> = self.containers.as_array().into_iter().flatten().map(status).collect();
        let usage = self.usage.as_object().into_iter().flatten();
        let usage: Vec<Value> =
            usage.map(|(name, it)| json!({ "name": name, "usage": { "cpu": "20m", "memory": it } })).collect();
        let mut objects = Vec::new();
        for suffix in ["x7kbb", "x7kcb", "x7kdb"] {
            let metadata = json!({ "name": format!("{}-{suffix}", owner.1), "namespace": "shop",
                                   "labels": { "app": "web", "pod-template-hash": "6d5f8c7b9d" },
                                   "ownerReferences": [{ "kind": owner.0, "name": owner.1, "controller": true }] });
            let ready = json!({ "type": "Ready", "status": "True", "lastTransitionTime": self.ready_at });
            objects.push(json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": { "containers": self.containers },
                                 "status": { "phase": "Running", "conditions": [ready], "containerStatuses": statuses } }));
            objects.push(json!({ "apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": metadata,
                                 "timestamp": NOW, "containers": usage }));
        }
        format!("{:#}", json!({ "apiVersion": "v1", "kind": "List", "items": objects }))
    }

    fn files(&self) -> TestDir {
        let dir = TestDir::new();
        dir.write("cluster.toml", CLUSTER);
        dir.write("web.json", &self.manifest());
        dir.write("dump.json", &self.dump());
        dir
    }

    /// Returns the first margin of a resource.
    fn margin(&self, resource: &str) -> Value {
        let result = study(&self.files(), &format!("headroom --set replications=1 {FILES}"));
        let mut margins = result["headroom"]["margins"].as_array().into_iter().flatten();
        margins.find(|margin| margin["resource"] == resource).cloned().unwrap_or_default()
    }

    fn audit(&self, flags: &str) -> Value {
        study(&self.files(), &format!("audit {FILES} --replications 1 {flags}"))
    }

    /// Compares its manifest with that of `changed`.
    fn diff(&self, changed: &App, flags: &str) -> Value {
        let dir = self.files();
        dir.write("new.json", &changed.manifest());
        study(&dir, &format!("diff web.json new.json -f cluster.toml --scenario steady-state --replications 1 {flags}"))
    }
}

const FILES: &str = "-f cluster.toml -f web.json -f dump.json";

fn study(dir: &TestDir, line: &str) -> Value {
    let (code, _, errors) = dir.run(&format!("{line} --out out"));
    assert!(code == 0 || code == 99, "{line}: {errors}");
    parse_json(&dir.read("out/result.json"))
}

/// Returns the name of each deciding weakness, and whether the audit's changes remove it.
fn deciding(result: &Value) -> Vec<(&str, bool)> {
    let weaknesses = result["audit"]["weaknesses"].as_array().into_iter().flatten().filter(|it| it["decides"] == true);
    weaknesses.map(|it| (it["name"].as_str().unwrap_or_default(), it["is_fixed"] == true)).collect()
}

fn says(result: &Value, words: &str) -> bool {
    result["answer"].to_string().contains(words)
}

#[test]
#[ignore = "slow"]
fn memory_within_five_percent_of_the_limit_is_a_weakness_whose_patch_removes_it() {
    let dir = App::using("500Mi", "512Mi").files();
    let result = study(&dir, &format!("audit {FILES} --replications 1 --patch fix"));
    assert_eq!(deciding(&result), [("memory-margin:shop/web", true)]);
    let sets = json!(["deployments.shop/web.memory_limit=640Mi", "deployments.shop/web.memory=640Mi"]);
    assert_eq!(result["remedies"][0]["set"], sets);
    assert!(dir.read("fix/changes/deployment-shop-web.yaml").contains("640Mi"));
    // The patch's copy of the input has the usage, and no old pod that would override the new limit.
    dir.write("patched.yaml", &dir.read("fix/manifests.yaml").replacen("512Mi", "640Mi", 2));
    assert_eq!(
        study(&dir, "headroom --set replications=1 -f cluster.toml -f patched.yaml")["headroom"]["margins"][0]["margin"],
        0.28
    );

    let command = result["audit"]["weaknesses"][0]["command"].as_str().expect("a command");
    let run = format!("{} --replications 2 --sensitivity off", command.trim_start_matches("ekssim ").replace('\'', ""));
    assert_eq!(
        [run.clone(), format!("{run} --set deployments.shop/web.memory_limit=640Mi")].map(|it| dir.run(&it).0),
        [99, 0]
    );
}

#[test]
#[ignore = "slow"]
fn ordinary_usage_is_met_and_missing_usage_is_said() {
    let app = App::using("480Mi", "512Mi");
    let result = app.audit("--no-fixes");
    assert_eq!((&result["verdict"], says(&result, "not judged")), (&"met".into(), false), "{}", result["answer"]);
    assert!(says(&result, "memory of shop/web (+6 %)"), "{}", result["answer"]);
    let result = study(&app.files(), "audit -f cluster.toml -f web.json --replications 1 --no-fixes");
    assert_eq!((&result["verdict"], says(&result, "not judged")), (&"met".into(), true), "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn fixed_heap_decides_only_after_an_oom_kill_or_if_it_exceeds_the_limit() {
    let with_heap =
        |size: &str| App::using("500Mi", "512Mi").with("env", json!([{ "name": "JAVA_OPTS", "value": size }]));
    let result = with_heap("-Xmx384m").audit("");
    assert_eq!((&result["verdict"], says(&result, "by design")), (&"met".into(), true), "{}", result["answer"]);
    assert_eq!(with_heap("-Xmx1g").margin("memory")["decides"], true);
    assert_eq!(with_heap("-Xmx384m").oom_killed_at("2026-05-19T00:00:00Z").margin("memory")["decides"], true);
    assert_eq!(App::using("500Mi", "512Mi").with("image", json!("memcached:1.6")).margin("memory")["decides"], false);
}

#[test]
#[ignore = "slow"]
fn oom_kill_is_a_weakness_while_it_is_recent_and_the_limit_is_the_same() {
    let killed = App::using("100Mi", "512Mi").oom_killed_at("2026-05-19T00:00:00Z");
    assert_eq!(deciding(&killed.audit("")), [("oom-kill:shop/web", true)]);
    assert_eq!(App::using("100Mi", "512Mi").oom_killed_at("2026-04-19T00:00:00Z").margin("memory")["thin"], false);
    let dir = killed.files();
    dir.write("raised.json", &App::using("100Mi", "1Gi").manifest());
    assert_eq!(
        study(&dir, &format!("headroom --set replications=1 {FILES} -f raised.json"))["headroom"]["margins"][0]["margin"],
        1.0
    );
    dir.write("limits.toml", "[service_limits.accepted]\n'oom-kill:shop/web' = 'a known leak'\n");
    for command in ["headroom --set replications=1", "audit --replications 1 --no-fixes"] {
        assert_eq!(study(&dir, &format!("{command} {FILES} -f limits.toml"))["verdict"], "met", "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn sidecar_and_daemon_set_have_margins_of_their_own() {
    let containers = json!([container("web", "1Gi"), container("proxy", "128Mi")]);
    let app = App { containers, usage: json!({ "web": "200Mi", "proxy": "126Mi" }), ..App::using("", "") };
    let result = app.audit("");
    assert_eq!(deciding(&result), [("memory-margin:shop/web", true)]);
    assert_eq!(result["remedies"][0]["set"][0], "deployments.shop/web.containers.proxy.memory_limit=192Mi");
    let agent = App { kind: "DaemonSet", ..App::using("100Mi", "128Mi").oom_killed_at("2026-05-20T00:00:00Z") };
    assert_eq!(deciding(&agent.audit("")), [("oom-kill:web", true)]);
}

#[test]
#[ignore = "slow"]
fn limit_that_no_node_can_hold_is_not_recommended() {
    let result = App::using("13800Mi", "14000Mi").audit("");
    assert!(deciding(&result).contains(&("memory-margin:shop/web", false)), "{}", result["answer"]);
    assert!(!result["remedies"].to_string().contains("memory_limit"), "{}", result["remedies"]);
}

#[test]
#[ignore = "slow"]
fn observed_start_within_ten_percent_of_the_probe_is_a_weakness() {
    let slow = App::ready_at("2026-05-20T11:00:56Z", "startupProbe");
    assert_eq!(deciding(&slow.audit("")), [("startup-margin:shop/web", true)]);
    assert_eq!(App::ready_at("2026-05-20T11:00:40Z", "startupProbe").margin("startup")["margin"], 0.5);
    // A pod that became Ready again later, and a liveness probe that asks something else, say nothing.
    assert_eq!(App::ready_at("2026-05-20T11:30:00Z", "startupProbe").margin("startup"), Value::Null);
    let independent = App::ready_at("2026-05-20T11:00:56Z", "livenessProbe");
    assert_eq!(independent.margin("startup"), Value::Null);
    let same = independent
        .with("readinessProbe", json!({ "httpGet": { "path": "/healthz", "port": 80 }, "periodSeconds": 5 }));
    assert_eq!(same.margin("startup")["decides"], true);
}

#[test]
#[ignore = "slow"]
fn crash_loop_is_named_after_the_probe_only_if_its_runs_end_with_it() {
    let crashing = |exit_code, ended| {
        let last = terminated("Error", exit_code, "2026-05-20T11:58:00Z", ended);
        let status = json!({ "ready": false, "restartCount": 7, "lastState": last, "state": { "waiting": { "reason": "CrashLoopBackOff" } } });
        App { statuses: json!({ "web": status }), ..App::ready_at(NOW, "startupProbe") }
    };
    assert_eq!(deciding(&crashing(1, "2026-05-20T11:58:02Z").audit("")), [("crash-loop:shop/web", false)]);
    let result = crashing(137, "2026-05-20T11:59:05Z").audit("");
    assert_eq!(deciding(&result), [("liveness-probe:shop/web", true)]);
}

#[test]
#[ignore = "slow"]
fn change_that_leaves_a_thin_margin_is_a_regression() {
    let (app, names) = (App::using("400Mi", "1Gi"), json!(["regression:margins:shop/web"]));
    let result = app.diff(&App::using("", "410Mi"), "-f dump.json");
    assert_eq!((&result["verdict"], &result["regression_names"]), (&"missed".into(), &names));
    assert_eq!(app.diff(&App::using("", "410Mi"), "-f dump.json --accept regression:margins")["verdict"], "met");
    assert_eq!(app.diff(&App::using("", "512Mi"), "-f dump.json")["verdict"], "met");
    assert!(says(&app.diff(&App::using("", "410Mi"), ""), "not judged"));

    let thin = App::using("500Mi", "512Mi");
    assert_eq!(thin.diff(&App::using("", "1Gi"), "-f dump.json")["improvements"], 1);
    let app = App::ready_at("2026-05-20T11:00:40Z", "startupProbe");
    let mut impatient = app.clone();
    impatient.containers[0]["startupProbe"]["failureThreshold"] = 9.into();
    assert_eq!(app.diff(&impatient, "-f dump.json")["regression_names"], names);
}

#[test]
#[ignore = "slow"]
fn headroom_shows_the_downtime_beyond_a_margin() {
    let margin = App::using("400Mi", "500Mi").margin("memory");
    assert_eq!((&margin["margin"], &margin["decides"]), (&0.25.into(), &false.into()));
    assert!(margin["downtime_s"].as_f64() > Some(60.0), "{margin}");
}

#[test]
#[ignore = "slow"]
fn load_margin_is_where_requests_begin_to_fail_and_ends_the_growth_of_a_store() {
    let dir = TestDir::new();
    let web = "[[deployments]]\nname = 'web'\nreplicas = 2\ncpu = '250m'\ncpu_limit = '500m'\ncpu_per_request = '10ms'\nservice_time = '10ms'\n";
    let traffic = |rate: u32| format!("[[traffic]]\nname = 'users'\nto = 'web'\nrate = '{rate}/s'\n");
    dir.write("cluster.toml", &format!("{CLUSTER}{web}{}", traffic(50)));
    let margin = study(&dir, "headroom --set replications=1 -f cluster.toml")["headroom"]["margins"][0].clone();
    assert!(margin["margin"].as_f64().is_some_and(|it| (it - 1.0).abs() < 0.01), "{margin}");
    let code_at = |rate: u32| {
        dir.write("grown.toml", &format!("{CLUSTER}{web}{}", traffic(rate)));
        dir.run("run steady-state -f grown.toml --replications 1 --sensitivity off --set duration=4m --objective traffic.availability>=99%").0
    };
    assert_eq!([80, 125].map(code_at), [0, 99]);

    dir.write("store.toml", &format!("{CLUSTER}{web}kind = 'StatefulSet'\nvolume = '1Gi'\n{}", traffic(50)));
    let result = study(&dir, "headroom --set replications=1 -f store.toml --traffic-grows 3x");
    assert_eq!(
        (&result["verdict"], &result["headroom"]["limits"][0]["kind"]),
        (&"missed".into(), &"service-load".into())
    );
}

#[test]
#[ignore = "slow"]
fn crash_loop_is_told_from_a_recovered_start_and_outlasts_a_change_of_requests() {
    let restarted = |restarts: u32, from, to| {
        let (last, state) = (terminated("Error", 1, from, to), json!({ "running": { "startedAt": to } }));
        let statuses = json!({ "web": { "restartCount": restarts, "lastState": last, "state": state } });
        App { statuses, ..App::using("100Mi", "512Mi") }
    };
    assert_eq!(restarted(3, "2026-05-20T11:51:58Z", "2026-05-20T11:52:00Z").audit("--no-fixes")["verdict"], "met");
    let frequent = restarted(900, "2026-05-20T11:46:00Z", "2026-05-20T11:58:00Z");
    let dir = frequent.files();
    dir.write("larger.json", &App::using("", "1Gi").manifest());
    dir.write("repaired.json", &App::using("", "512Mi").with("image", json!("web:2")).manifest());
    let with = |file: &str| study(&dir, &format!("audit {FILES} -f {file} --replications 1 --no-fixes"));
    assert_eq!(deciding(&with("larger.json")), [("crash-loop:shop/web", false)]);
    assert_eq!(deciding(&with("repaired.json")), []);
}

#[test]
#[ignore = "slow"]
fn delays_of_readiness_probes_are_no_startup_time() {
    let mut app = App::ready_at("2026-05-20T11:00:58Z", "startupProbe");
    app.containers[0]["readinessProbe"]["successThreshold"] = 4.into();
    assert_eq!(app.margin("startup")["thin"], false);
    let mut app = App::ready_at("2026-05-20T11:00:58Z", "startupProbe");
    let mut proxy = container("proxy", "128Mi");
    proxy["readinessProbe"] = json!({ "tcpSocket": { "port": 81 }, "initialDelaySeconds": 55 });
    app.containers.as_array_mut().expect("a list").push(proxy);
    assert_eq!(app.margin("startup"), Value::Null);
}

/// Edits the objects of a dump.
fn edit_dump(dir: &TestDir, edit: impl Fn(&mut Vec<Value>)) {
    let mut dump = parse_json(&dir.read("dump.json"));
    edit(dump["items"].as_array_mut().expect("a list"));
    dir.write("dump.json", &format!("{dump:#}"));
}

#[test]
#[ignore = "slow"]
fn workload_that_fills_a_node_beyond_its_requests_needs_higher_ones() {
    let result_with = |usage: &str| {
        let dir = App::using(usage, "1Gi").with("resources", json!({ "requests": { "memory": "1Gi" } })).files();
        edit_dump(&dir, |objects| {
            objects.iter_mut().filter(|it| it["kind"] == "Pod").for_each(|pod| pod["spec"]["nodeName"] = "a".into());
            let labels = json!({ "node.kubernetes.io/instance-type": "m6i.xlarge", "topology.kubernetes.io/zone": "eu-west-1a" });
            objects.push(json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "a", "labels": labels },
                                 "status": { "allocatable": { "cpu": "3920m", "memory": "14000Mi", "pods": "58" } } }));
        });
        study(&dir, &format!("headroom --set replications=1 {FILES}"))
    };
    let full = result_with("4600Mi");
    assert_eq!(full["verdict"], "missed");
    assert!(says(&full, "deployments.shop/web.memory=4608Mi"), "{}", full["answer"]);
    assert_eq!(result_with("3000Mi")["headroom"]["margins"][0]["decides"], false);
}

#[test]
#[ignore = "slow"]
fn recent_eviction_is_a_weakness_that_names_the_resource() {
    let audit_with = |time: &str| {
        let dir = App::using("100Mi", "512Mi").files();
        edit_dump(&dir, |objects| {
            let mut pod = objects[0].clone();
            pod["metadata"]["name"] = "web-6d5f8c7b9d-x7kfb".into();
            let message = "The node was low on resource: inodes. Container memory-cache was using 3Gi.";
            pod["status"] = json!({ "phase": "Failed", "reason": "Evicted", "message": message, "startTime": time });
            objects.push(pod);
        });
        study(&dir, &format!("audit {FILES} --replications 1"))
    };
    let result = audit_with("2026-05-19T00:00:00Z");
    assert_eq!((deciding(&result), says(&result, "inodes")), (vec![("evicted:shop/web", false)], true));
    assert_eq!(audit_with("2026-03-19T00:00:00Z")["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn oom_kills_of_a_built_in_daemon_set_are_a_weakness() {
    let dir = App { kind: "DaemonSet", ..App::using("100Mi", "128Mi").oom_killed_at("2026-05-20T00:00:00Z") }.files();
    dir.write("dump.json", &dir.read("dump.json").replace("\"web", "\"aws-node").replace("shop", "kube-system"));
    dir.write("web.json", &App::using("", "128Mi").manifest());
    let result = study(&dir, &format!("audit {FILES} --replications 1 --no-fixes"));
    assert!(deciding(&result).contains(&("oom-kill:aws-node", false)), "{}", result["answer"]);
}
