//! Tests the verdict of the built-in scenarios on service limits, and the first screen that reports it.

use crate::short_summary::{assert_layout, part};
use crate::support::TestDir;
use serde_json::{Value, json};

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata: {name: shop, region: eu-west-1, version: '1.35'}
availabilityZones: [eu-west-1a, eu-west-1b, eu-west-1c]
vpc: {nat: {gateway: HighlyAvailable}, clusterEndpoints: {publicAccess: true, privateAccess: true}}
managedNodeGroups: [{name: general, instanceType: m5.large, desiredCapacity: 3, privateNetworking: true}]
";

fn workload(kind: &str, name: &str, image: &str, replicas: u32) -> Value {
    let labels = json!({"app": name});
    let container = json!({"name": name, "image": image, "resources": {"requests": {"cpu": "100m"}}});
    let spread = json!({"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "nodeTaintsPolicy": "Honor",
        "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": labels}});
    let pod = json!({"containers": [container], "topologySpreadConstraints": [spread]});
    json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {"replicas": replicas,
        "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}})
}

fn volume_claim() -> Value {
    json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
}

fn stateful_set(name: &str, image: &str, replicas: u32) -> Value {
    let mut set = workload("StatefulSet", name, image, replicas);
    set["spec"]["volumeClaimTemplates"] = json!([volume_claim()]);
    set
}

fn public_service() -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
        "spec": {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}})
}

/// Runs a command on the cluster and `objects`. Returns the exit code, the short summary on one line, and the result.
fn run(command: &str, objects: &[Value]) -> (i32, String, Value) {
    run_with_follow_up(&format!("{command} --sensitivity off"), objects)
}

/// Like [`run`], but with the search for a fix.
fn run_with_follow_up(command: &str, objects: &[Value]) -> (i32, String, Value) {
    let dir = TestDir::new();
    dir.write("cluster.yaml", CLUSTER);
    dir.write("app.json", &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string());
    let (code, screen, errors) = dir.run(&format!("run {command} -f cluster.yaml -f app.json --brief --out out"));
    assert!([0, 99].contains(&code), "{errors}");
    assert_layout(&screen, 100);
    let result = serde_json::from_str(&dir.read("out/result.json")).expect("the result is JSON");
    (code, screen.split_whitespace().collect::<Vec<_>>().join(" "), result)
}

fn objective<'r>(result: &'r Value, metric: &str) -> Option<&'r Value> {
    result["rows"].as_array()?.iter().find(|row| row["name"].as_str().is_some_and(|name| name.starts_with(metric)))
}

#[test]
#[ignore = "slow"]
fn single_volume_is_judged_by_its_own_zone() {
    let (code, screen, result) = run("az-failure --replications 4", &[stateful_set("db", "postgres:17", 1)]);
    assert_eq!(code, 99);
    assert!(screen.starts_with("MISSED If a zone fails, default/db is down for about 3"), "{screen}");
    assert!(part(&screen, "Judged").contains("10m for any other"), "{screen}");
    assert!(part(&screen, "Why").contains("db has a single replica"), "{screen}");
    // More nodes only move the volume to another zone, which can fail too.
    assert!(!part(&screen, "Do").contains("default/db is not harmed"), "{screen}");
    let recovery = &objective(&result, "workload.recovery").expect("the released objective")["cells"][0];
    assert!(recovery["value"].as_f64().is_some_and(|seconds| seconds > 1800.0), "{recovery}");
    assert_eq!(recovery["measure"], "workload.recovery");
}

#[test]
#[ignore = "slow"]
fn replica_that_waits_for_its_volume_is_reduced_redundancy() {
    let (_, screen, result) = run("az-failure --replications 2", &[stateful_set("etcd", "etcd:v3.6.0", 3)]);
    for metric in ["workload.recovery", "service.over_limit"] {
        assert_eq!(objective(&result, metric).expect("an objective")["verdict"], "met", "{screen}");
    }
    assert!(screen.contains("1 of 3 default/etcd replicas waits up to 30m for a volume"), "{screen}");
    assert!(screen.contains("Kubernetes API (admin) "), "{screen}");
    // The value excludes the wait for the volume, so it must not be labeled `workload.recovery`, which includes that
    // wait.
    assert_eq!(
        objective(&result, "workload.recovery").expect("an objective")["cells"][0]["measure"],
        "service.recovery"
    );
}

#[test]
#[ignore = "slow"]
fn public_service_is_ranked_above_a_longer_outage() {
    let objects = [stateful_set("db", "postgres:17", 1), workload("Deployment", "web", "web:1", 1), public_service()];
    let (code, screen, result) = run("az-failure --replications 1", &objects);
    let services = &result["blast_radius"]["limits"]["services"];
    assert_eq!((code, &services[0]["name"], &services[0]["limit_s"]), (99, &json!("default/web"), &json!(60.0)));
    assert_eq!(services[1]["name"], "default/db", "{screen}");
    assert!(screen.contains("p99 during default/web "), "{screen}");
    assert!(part(&screen, "Why").contains("web has a single replica"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn removing_the_objectives_removes_the_default_limits() {
    let command = "az-failure --replications 1 --set objectives=null";
    let (code, _, result) = run(command, &[stateful_set("db", "postgres:17", 1)]);
    assert_eq!((code, objective(&result, "service.over_limit")), (0, None));
}

#[test]
fn deadlocked_rollout_gives_a_missed_verdict() {
    let mut web = workload("Deployment", "web", "web:1", 1);
    let pod = &mut web["spec"]["template"]["spec"];
    pod["volumes"] = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]);
    pod["containers"][0]["volumeMounts"] = json!([{"name": "data", "mountPath": "/data"}]);
    let (code, screen, _) = run("rollout --traffic web=1/s --replications 1", &[web, volume_claim()]);
    assert_eq!(code, 99, "{screen}");
    assert!(screen.starts_with("MISSED The rollout is deadlocked") && !screen.contains("longer duration"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn rollout_whose_surge_pod_exceeds_a_quota_is_deadlocked() {
    let verdict_with_quota = |pods: &str| {
        let quota = json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"},
            "spec": {"hard": {"pods": pods}}});
        let command = "incidents/audit --change deployment.update,deployment=web --replications 1";
        run(command, &[workload("Deployment", "web", "web:1", 3), quota])
    };
    let (code, screen, _) = verdict_with_quota("3");
    assert!(code == 99 && screen.contains("deadlocked") && screen.contains("ResourceQuota"), "{screen}");
    assert_eq!(verdict_with_quota("4").0, 0);
}

#[test]
fn run_that_ends_during_an_outage_leaves_the_limit_undecided() {
    let command = "az-failure --replications 1 --set duration=13m";
    let (_, screen, result) = run(command, &[workload("Deployment", "web", "web:1", 1)]);
    let limit = objective(&result, "service.over_limit").expect("the limit");
    assert_eq!((&limit["verdict"], &limit["cells"][0]["text"]), (&json!("open"), &json!("undecided")), "{screen}");
}

#[test]
#[ignore = "slow"]
fn lockout_is_missed_for_a_declared_client_and_a_caveat_for_any_other() {
    let dir = TestDir::new();
    let switch =
        "run steady-state --change endpoint.access,access=private,at=5m --replications 1 --sensitivity off --brief";
    let (code, screen, errors) =
        dir.run(&format!(r#"{switch} --set clients=[{{name="me",class="admin",place="internet"}}]"#));
    assert_eq!(code, 99, "{screen}{errors}");
    assert!(screen.starts_with("MISSED  The change locks me out") && screen.contains("  locked out  "), "{screen}");
    let (code, screen, _) = dir.run(switch);
    assert!(code == 0 && screen.contains("lockout of admin and ci is no miss"), "{screen}");
}

#[test]
fn public_service_is_down_while_coredns_is_scaled_to_zero() {
    let objects = [workload("Deployment", "web", "web:1", 3), public_service()];
    let (code, screen, _) = run("dns-outage --traffic web=1/s --replications 1", &objects);
    assert!(code == 99 && screen.starts_with("MISSED default/web is down for about 5m"), "{screen}");
    assert!(screen.contains("the scenario scales kube-system/coredns to 0 replicas"), "{screen}");
}

#[test]
fn caller_needs_dns_only_if_it_opens_a_connection_for_each_request() {
    let report = ekssim::Simulation::new("dns-outage").set("traffic.web.rate=1/s").replications(1).threads(1).run();
    let report = report.expect("a run");
    let findings = [&report.findings, &report.variants[0].findings];
    let [new, kept] = findings.map(|it| it.total.iter().find(|it| it.name == "service.web.downtime")?.mean);
    assert!(new.is_some_and(|seconds| (290.0..330.0).contains(&seconds)) && kept == Some(0.0), "{new:?}, {kept:?}");
    let screen = report.view().to_brief(reports::Style { colour: false, width: 100 }, None);
    assert!(screen.contains("default/web is down for about 5m") && !screen.contains("working"), "{screen}");
    let details = report.to_text(reports::Style { colour: false, width: 500 });
    assert!(details.contains("1 other keeps running"), "{details}");
}

#[test]
#[ignore = "slow"]
fn long_fix_stays_whole_with_its_drawback() {
    let name = |index| format!("backend-with-a-name-as-long-as-those-that-helm-generates-{index}");
    let mut objects: Vec<Value> = (0..5).map(|index| workload("Deployment", &name(index), "nginx:1", 1)).collect();
    objects[0]["spec"]["priorityClassName"] = json!("misplaced");
    objects.extend((0..5).map(|index| {
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": name(index)});
        json!({"apiVersion": "autoscaling/v1", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name(index)},
            "spec": {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 3}})
    }));
    let command = "az-failure --replications 6 --set duration=20m --set faults.0.at=6m --set service_limits.other=1m";
    let (_, screen, _) = run_with_follow_up(command, &objects);
    let parts = ["Run 2 replicas of ", "The extra pods use node capacity", " and 3 others and spread them out"];
    assert!(parts.iter().all(|text| part(&screen, "Do").contains(text)), "{screen}");
}

#[test]
#[ignore = "slow"]
fn public_service_is_down_while_a_fault_fails_half_of_the_dns_lookups() {
    let objects = [workload("Deployment", "web", "web:1", 3), public_service()];
    for (fault, is_down) in [
        ("dns.error", true),
        ("dns.error,share=50%", true),
        ("dns.error,share=90%,answer=silent", true),
        ("dns.slow,by=1m", true),
        ("dns.error,share=10%", false),
        ("dns.error,share=50%,answer=silent", false),
        ("dns.slow,by=100ms", false),
    ] {
        let command = format!("steady-state --fault {fault},at=6m,duration=2m --set duration=9m --replications 1");
        let (code, screen, _) = run(&command, &objects);
        let parts = ["MISSED default/web is down for about 2m.", "coredns, which is unusable: "];
        assert_eq!(
            (code == 99, parts.iter().all(|part| screen.contains(part))),
            (is_down, is_down),
            "{fault}: {screen}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn dns_faults_take_services_down_without_coredns_pods_failing() {
    let dir = TestDir::new();
    let auto_mode = CLUSTER.split("managedNodeGroups").next().expect("the cluster");
    dir.write("cluster.yaml", &format!("{auto_mode}autoModeConfig: {{enabled: true}}\n"));
    let mut objects = ["web", "worker", "pooled"].map(|name| workload("Deployment", name, "app:1", 2)).to_vec();
    objects.push(public_service());
    dir.write("app.json", &json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string());
    dir.write(
        "calls.toml",
        r#"dependencies = [{ name = "db", type = "rds" }]
calls = [{ from = "worker", to = "db", connections = "per-request" }, { from = "pooled", to = "db" }]"#,
    );
    for (fault, expected) in [("dns.error", [120.0, 120.0, 0.0]), ("dns.upstream_loss", [0.0, 120.0, 0.0])] {
        let inputs = "-f cluster.yaml -f app.json -f calls.toml --set service_limits.other=1m --sensitivity off";
        let command = format!("run incidents/audit {inputs} --fault {fault},duration=2m --replications 1 --out out");
        let (code, screen, errors) = dir.run(&format!("{command} --brief"));
        assert!(code == 99 && screen.contains("cannot resolve"), "{fault}: {screen}{errors}");
        let record = std::fs::read_to_string(dir.path().join("out/record.json")).expect("a record");
        let record: Value = serde_json::from_str(&record).expect("JSON");
        let metrics = record["findings"]["total"].as_array().expect("a list");
        let downtimes = ["web", "worker", "pooled"].map(|name| {
            metrics
                .iter()
                .find(|it| it["name"] == format!("service.{name}.downtime"))
                .and_then(|it| it["mean"].as_f64())
        });
        assert_eq!(downtimes, expected.map(Some), "{fault}");
    }
}

#[test]
fn recovery_is_blamed_on_the_store_that_is_down_and_not_on_one_that_works() {
    let mut slow = stateful_set("etcd", "quay.io/coreos/etcd:v3.6.0", 3);
    slow["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] =
        json!({"tcpSocket": {"port": 2379}, "initialDelaySeconds": 120});
    let objects = [slow, stateful_set("minio", "quay.io/minio/minio:latest", 4)];
    let (_, _, result) = run("az-failure --replications 1", &objects);
    let mut diagnoses = result["diagnosis"].as_array().expect("a list").iter();
    let recovery = diagnoses.find(|it| it["metric"].as_str().is_some_and(|name| name.ends_with(".recovery")));
    let cause = recovery.expect("a diagnosis of the recovery")["causes"][0].to_string();
    assert!(cause.contains("minio") && !cause.contains("etcd"), "{cause}");
}

#[test]
#[ignore = "slow"]
fn zonal_shift_drill_is_missed_only_if_the_other_zones_lack_capacity() {
    for (cpu, expected) in [("10m", 0), ("400m", 99)] {
        let mut web = workload("Deployment", "web", "web:1", 6);
        web["spec"]["template"]["spec"]["containers"][0]["resources"] = json!({"requests": {"cpu": cpu}});
        let (code, screen, _) = run("zonal-shift-drill --replications 1", &[web]);
        assert_eq!(code, expected, "{screen}");
        assert!(!screen.contains("pods in the shifted zone"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn lockout_of_unknown_clients_gets_a_manual_fix() {
    let (code, screen, _) =
        run("private-endpoint-switch --replications 2", &[workload("Deployment", "web", "web:1", 3)]);
    assert!(code == 99 && part(&screen, "Do").contains("Before the change, give each client a route"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn slow_exit_in_a_graceful_node_shutdown_counts_as_downtime_and_is_named() {
    let mut web = workload("Deployment", "web", "web", 1);
    web["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(100);
    let command = "incidents/audit --fault node.terminate,zone=every,count=1 --replications 6 \
                   --set deployments.web.ends_after=100s";
    let (code, screen, result) = run(command, &[web, public_service()]);
    assert_eq!(code, 99, "{screen}");
    assert!(screen.contains("single replica"), "{screen}");
    assert!(result["answer"].to_string().contains("web pods close their port"), "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn objective_on_serving_pods_warns_if_the_service_misses_it() {
    let database = json!({"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "metadata": {"name": "db"},
        "spec": {"instances": 3, "storage": {"size": "1Gi"}, "affinity": {"podAntiAffinityType": "required"}}});
    for (objective, expected) in [("workload.downtime<=30s", true), ("workload.downtime<=5m", false)] {
        let command = format!("az-failure --replications 6 --objective '{objective}'");
        let (_, _, result) = run(&command, std::slice::from_ref(&database));
        let mut warnings = result["warnings"].as_array().into_iter().flatten();
        assert_eq!(warnings.any(|warning| warning["field"] == "pods_only"), expected, "{objective}: {result}");
    }
}

#[test]
#[ignore = "slow"]
fn mean_outage_is_not_stated_as_an_upper_bound() {
    let singles = ["cart", "search"].map(|name| workload("Deployment", name, name, 1));
    let (_, screen, result) = run("az-failure --replications 6", &singles);
    let services = result["blast_radius"]["limits"]["services"].as_array().expect("a list");
    let highest = |key: &str| services.iter().filter_map(|service| service[key].as_f64()).fold(0.0, f64::max);
    let [mean, longest] = ["downtime_s", "longest_downtime_s"].map(highest);
    assert!(longest > mean + 1.0, "{longest} {mean}");
    let expected = format!("the worst for about {}", reports::show_value(sim_study::Unit::Seconds, mean.round()));
    assert!(screen.contains(&expected), "{expected}: {screen}");
}
