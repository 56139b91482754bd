//! Tests that a verdict is MET only if the whole question was answered, and that no setting that decides is dropped.

use crate::output_formats::parse_and_validate_result;
use crate::support::TestDir;
use serde_json::{Value, json};

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: prod, region: eu-west-1}\n\
    vpc: {nat: {gateway: HighlyAvailable}}\nnodeGroups:\n- {name: general, instanceType: m6i.xlarge, desiredCapacity: 3}\n";
const RUN: &str = "run incidents/audit --replications 1 --sensitivity off";
const AUDIT: &str = "audit --no-fixes --replications 1";

fn deployment(name: &str, replicas: u32) -> Value {
    let labels = json!({ "app": name });
    let container =
        json!({ "name": name, "image": format!("{name}:1"), "resources": { "requests": { "cpu": "100m" } } });
    let template = json!({ "metadata": { "labels": labels }, "spec": { "containers": [container] } });
    json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": name, "namespace": "app" },
        "spec": { "replicas": replicas, "selector": { "matchLabels": labels }, "template": template },
    })
}

fn release(api_version: &str, kind: &str) -> Value {
    json!({ "apiVersion": api_version, "kind": kind, "metadata": { "name": "shop", "namespace": "app" }, "spec": {} })
}

fn dir_with(objects: &[Value]) -> TestDir {
    let dir = TestDir::new();
    dir.write("cluster.yaml", &objects.iter().fold(CLUSTER.to_owned(), |all, object| format!("{all}---\n{object}\n")));
    dir
}

/// Runs a command on `cluster.yaml`, and returns its exit code and `result.json`.
fn result_of(dir: &TestDir, command: &str) -> (i32, Value) {
    let (code, _, err) = dir.run(&format!("{command} -f cluster.yaml --quiet --out out"));
    assert!(code == 0 || code == 99, "{command}: {err}");
    (code, parse_and_validate_result(&dir.read("out/result.json")))
}

#[track_caller]
fn assert_open(result: &Value, reason: &str, first_line: &str) {
    assert_eq!((&result["verdict"], &result["scope"]["missing"][0]["reason"]), (&json!("open"), &json!(reason)));
    assert!(result["answer"][0]["text"].as_str().expect("a sentence").starts_with(first_line), "{}", result["answer"]);
}

fn check_output(dir: &TestDir, more: &str) -> String {
    let (code, out, err) = dir.run(&format!("check -f cluster.yaml {more}"));
    assert_eq!(code, 0, "{err}");
    out
}

#[test]
#[ignore = "slow"]
fn unrendered_release_of_each_tool_is_open() {
    let kinds = [
        ("helm.toolkit.fluxcd.io/v2", "HelmRelease"),
        ("kustomize.toolkit.fluxcd.io/v1", "Kustomization"),
        ("argoproj.io/v1alpha1", "Application"),
    ];
    for (api_version, kind) in kinds {
        let dir = dir_with(&[deployment("web", 3), release(api_version, kind)]);
        let (code, result) = result_of(&dir, RUN);
        assert_eq!(code, 0);
        assert_open(&result, "unrendered", "OPEN: 1 release was not read (app/shop)");
        assert_eq!(result["scope"]["cluster"], "prod");
    }
}

#[test]
#[ignore = "slow"]
fn open_audit_fails_other_commands_only_with_the_flag() {
    let dir = dir_with(&[deployment("web", 3), release("helm.toolkit.fluxcd.io/v2", "HelmRelease")]);
    let (code, result) = result_of(&dir, &format!("{AUDIT} --fail-on-open"));
    assert_open(&result, "unrendered", "OPEN: 1 release");
    assert_eq!([code, dir.run("report out").0, dir.run("report out --fail-on-open").0], [99, 0, 99]);
    let sweep = "sweep incidents/audit network.nat=Single,HighlyAvailable --replications 1 --fail-on-open";
    assert_eq!(dir.run(&format!("{sweep} -f cluster.yaml --out sweep")).0, 99);
    assert!(dir.run("diff cluster.yaml cluster.yaml --fail-on-open --brief --out diff").1.starts_with("MET"));
    assert!(dir.run("report out --brief").1.starts_with("OPEN  1 release was not read"));
    assert!(dir.run("report out --format junit").1.contains("<failure type=\"open\""));
}

#[test]
#[ignore = "slow"]
fn release_counts_as_read_if_it_is_rendered_live_or_declared() {
    let helm_release = release("helm.toolkit.fluxcd.io/v2", "HelmRelease");
    let (mut rendered, mut live) = (deployment("web", 3), [deployment("web", 3), helm_release.clone()]);
    rendered["metadata"]["labels"] = json!({ "app.kubernetes.io/instance": "shop" });
    live.iter_mut().for_each(|object| object["metadata"]["uid"] = json!("1"));
    let cases = [
        ([rendered, helm_release.clone()], ""),
        (live, ""),
        ([deployment("web", 3), helm_release], "--set rendered=shop"),
    ];
    for (objects, flags) in cases {
        let (code, result) = result_of(&dir_with(&objects), &format!("{RUN} --fail-on-open {flags}"));
        assert_eq!((code, &result["verdict"], &result["scope"]["missing"]), (0, &json!("met"), &json!([])));
    }
}

#[test]
#[ignore = "slow"]
fn audit_of_example_pods_is_open() {
    assert_open(&result_of(&dir_with(&[]), AUDIT).1, "no_workloads", "OPEN: Your files have no application");
}

#[test]
#[ignore = "slow"]
fn fault_without_a_target_is_open_but_an_absorbed_one_is_met() {
    let dir = dir_with(&[deployment("web", 3)]);
    let (_, result) = result_of(&dir, &format!("{RUN} --fault spot.reclaim"));
    assert_open(&result, "fault_without_effect", "OPEN: At 5m, a fault has no effect");
    assert_eq!(result_of(&dir, &format!("{RUN} --fault node.stop,count=1")).1["verdict"], "met");
}

/// Runs a command on a cluster whose controllers can create five pods a second. `more` is added to its scenario.
fn result_with_churn(churn: u32, more: &str, command: &str) -> Value {
    let dir = TestDir::new();
    let scenario = format!(
        "duration = '3m'\nservice_limits = false\n\
         cluster.node_groups = [{{ name = 'general', desired = 40, instance_type = 'm5.2xlarge' }}]\n\
         workload = {{ pods_per_node = 30, churn = '{churn}/s' }}\nparameters = {{ 'controllers.qps' = 5 }}\n\
         objectives = {{ 'api.availability' = '>= 99%' }}\n{more}"
    );
    dir.write("churn.toml", &scenario);
    let (code, _, err) = dir.run(&format!("{command} --replications 1 --quiet --out out"));
    assert_eq!(code, 0, "{err}");
    parse_and_validate_result(&dir.read("out/result.json"))
}

#[test]
#[ignore = "slow"]
fn churn_is_open_only_if_it_is_not_delivered() {
    let verdict_at = |churn: u32| result_with_churn(churn, "", "run churn.toml --sensitivity off");
    assert_eq!(verdict_at(2)["verdict"], "met");
    assert_open(&verdict_at(20), "undelivered_load", "OPEN: The churn asks for 10.0 new pods a second, but only");
}

#[test]
#[ignore = "slow"]
fn alternative_or_variant_is_not_met_without_its_load() {
    for (churn, verdict) in [(3, "met"), (20, "open")] {
        let compared = result_with_churn(2, "", &format!("compare churn.toml --try workload.churn={churn}/s"));
        assert_eq!(compared["rows"][0]["verdict"], "met");
        assert_eq!(compared["rows"][1]["verdict"], verdict);
        assert_eq!(compared["short_answer"]["verdict"], "met", "today's cluster passes");
        let shared = format!("[[variants]]\nname = 'busy'\nworkload.churn = '{churn}/s'\n");
        let answer = result_with_churn(2, &shared, "run churn.toml --sensitivity off")["answer"].to_string();
        assert_eq!(answer.contains("meets every objective"), verdict == "met", "{answer}");
        assert_eq!(answer.contains("churn asks for"), verdict == "open", "{answer}");
        let variant = format!(
            "[[variants]]\nname = 'busy'\nworkload.churn = '{churn}/s'\nobjectives = {{ 'api.availability' = '>= 98%' }}\n"
        );
        assert_eq!(result_with_churn(2, &variant, "run churn.toml --sensitivity off")["verdict"], verdict);
    }
}

#[test]
#[ignore = "slow"]
fn study_without_variants_is_open_if_one_has_its_own_objectives() {
    let dir = dir_with(&[deployment("web", 3)]);
    dir.write(
        "own.toml",
        "duration = '3m'\nobjectives = { 'api.availability' = '>= 99%' }\n\
         [[variants]]\nname = 'cut'\nfaults = [{ kind = 'nat.loss', at = '2m' }]\nobjectives = { 'nodes.end' = '<= 1' }\n",
    );
    let (code, run) = result_of(&dir, "run own.toml --replications 2 --sensitivity off");
    assert!(code == 99 && run["answer"].to_string().contains("misses an objective of its own"), "{}", run["answer"]);
    let (_, stored, errors) = dir.run("compare out out --brief");
    assert!(stored.starts_with("OPEN"), "{stored}{errors}");
    dir.write("plain.toml", "duration = '3m'\nobjectives = { 'api.availability' = '>= 99%' }\n");
    let mixed = result_of(&dir, "compare plain.toml own.toml --replications 2").1;
    assert_eq!([&mixed["rows"][0]["verdict"], &mixed["rows"][1]["verdict"]], ["met", "open"]);
    let studies = [
        "advise own.toml",
        "size own.toml",
        "sweep own.toml nodes=3,4",
        // These runs end before the variant's fault.
        "sweep own.toml duration=80s,90s",
        "compare own.toml --try nodes=4",
    ];
    for study in studies {
        let result = result_of(&dir, &format!("{study} --replications 2")).1;
        assert_eq!(result["short_answer"]["verdict"], "open", "{study}");
        assert_eq!(result["scope"]["missing"][0]["reason"], "unjudged_variant", "{study}");
        let base = result_of(&dir, &format!("{study} --replications 2 --set variants=null")).1;
        assert_eq!(base["short_answer"]["verdict"], "met", "{study}");
    }
}

#[test]
#[ignore = "slow"]
fn met_names_the_lost_internet_only_if_running_pods_lose_it() {
    let (zone, gateway) = ("zone.power_loss,zone=every,duration=2m", "nat.loss,zone=a,duration=2m");
    let cases = [
        ("Single", true, zone, true),
        ("Single", true, gateway, true),
        ("HighlyAvailable", true, gateway, true),
        ("HighlyAvailable", true, zone, false),
        ("Single", true, "zone.power_loss,zone=b,duration=2m", false),
        ("Single", true, "subnet.disrupt,zone=a,subnets=public,duration=2m", true),
        ("Single", true, "subnet.disrupt,zone=a,subnets=private,duration=2m", false),
        ("Single", false, zone, false),
        ("Single", true, "node.stop,count=1", false),
    ];
    for (nat, is_private, fault, is_named) in cases {
        let dir = dir_with(&[deployment("web", 3)]);
        let group = format!("privateNetworking: {is_private}, desiredCapacity");
        dir.write(
            "cluster.yaml",
            &dir.read("cluster.yaml").replace("HighlyAvailable", nat).replace("desiredCapacity", &group),
        );
        let (_, screen, errors) = dir.run(&format!("{RUN} -f cluster.yaml --fault {fault} --brief"));
        let screen = Vec::from_iter(screen.split_whitespace()).join(" ");
        assert!(screen.starts_with("MET"), "{nat}, {fault}: {screen}{errors}");
        assert_eq!(screen.contains("lose the internet"), is_named, "{nat}, {fault}: {screen}");
    }
}

#[test]
#[ignore = "slow"]
fn compared_runs_keep_their_own_warning_about_the_internet() {
    let dir = dir_with(&[deployment("web", 3)]);
    dir.write(
        "cluster.yaml",
        &dir.read("cluster.yaml").replace("desiredCapacity", "privateNetworking: true, desiredCapacity"),
    );
    dir.run(&format!("{RUN} -f cluster.yaml --out calm"));
    dir.run(&format!("{RUN} -f cluster.yaml --fault subnet.disrupt,zone=a,subnets=public,duration=2m --out cut"));
    for order in ["calm cut", "cut calm"] {
        let text = Vec::from_iter(dir.run(&format!("compare {order}")).1.split_whitespace()).join(" ");
        assert!(text.contains("\"cut\", without the NAT gateway") && !text.contains("would fail (likewise"), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn reservations_of_the_kubelet_leave_less_room_for_pods() {
    let mut web = deployment("web", 3);
    web["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"] = json!({ "cpu": "3", "memory": "12Gi" });
    let dir = dir_with(&[web]);
    let cluster = dir.read("cluster.yaml");
    let verdict_with = |config: &str| {
        dir.write(
            "cluster.yaml",
            &cluster.replace("Capacity: 3", &format!("Capacity: 3, kubeletExtraConfig: {config}")),
        );
        result_of(&dir, "run steady-state --replications 1 --sensitivity off").1["verdict"].clone()
    };
    assert_eq!(verdict_with("{systemReserved: {memory: 500Mi}}"), "met");
    for config in ["systemReserved: {memory: 4Gi}", "kubeReserved: {cpu: 1}", "evictionHard: {memory.available: 4Gi}"] {
        assert_eq!(verdict_with(&format!("{{{config}}}")), "missed", "{config}");
    }
}

#[test]
fn cluster_config_in_json_is_read_among_yaml_documents() {
    let dir = TestDir::new();
    let config = json!({
        "apiVersion": "eksctl.io/v1alpha5", "kind": "ClusterConfig", "metadata": { "name": "live", "region": "eu-west-2" },
        "managedNodeGroups": [{ "name": "general" }],
    });
    dir.write("cluster.yaml", &format!("---\n{config}\n---\n{}\n", deployment("web", 2)));
    assert!(check_output(&dir, "").contains("cluster live,"));
}

#[test]
fn control_plane_settings_are_used_or_named() {
    let dir = TestDir::new();
    let controllers = json!({
        "podGcControllerConfig": { "terminatedPodGcThreshold": 10000 },
        "horizontalPodAutoscalerControllerConfig": { "horizontalPodAutoscalerSyncPeriod": "10s" },
    });
    let cluster = json!({ "cluster": {
        "name": "prod", "arn": "arn:aws:eks:eu-west-1:111122223333:cluster/prod", "version": "1.35",
        "resourcesVpcConfig": { "controlPlaneEgressMode": "CUSTOMER_ROUTED" },
        "controlPlaneScalingConfig": { "tier": "tier-ultra" }, "kubeApiServerConfig": { "eventTtl": "10m" },
        "kubeControllerManagerConfig": controllers,
    } });
    dir.write("cluster.yaml", &cluster.to_string());
    let (imported, report) = (dir.run("import -f cluster.yaml").1, check_output(&dir, ""));
    for setting in [r#""hpa.sync_period" = "10s""#, r#""controllers.terminated_pod_threshold" = "10000""#] {
        assert!(imported.contains(setting), "{imported}");
    }
    assert!(["ultra", "controlPlaneEgressMode", "eventTtl"].iter().all(|name| report.contains(name)), "{report}");
}

#[test]
fn conflicting_limits_are_both_named() {
    let dir = dir_with(&[deployment("web", 3)]);
    dir.write("one.toml", "[service_limits]\nservices = { 'app/web' = '5s', web = '1h' }\n");
    assert!(check_output(&dir, "az-failure -f one.toml").contains(r#""app/web" = "5s" and "web" = "1h""#));

    dir.write("a.toml", "[service_limits]\nother = '5s'\n");
    dir.write("b.toml", "[service_limits]\nother = '1h'\n");
    dir.write("on.toml", "service_limits = true\n");
    assert!(check_output(&dir, "az-failure -f a.toml -f b.toml").contains("other is set in a.toml:2 and in b.toml:2"));
    assert!(dir.run("import -f cluster.yaml -f a.toml -f on.toml").1.contains(r#"other = "5s""#));
}

#[test]
#[ignore = "slow"]
fn descheduler_and_a_fragile_webhook_for_releases_are_warnings() {
    let rule = json!({ "apiGroups": ["networking.k8s.io"], "apiVersions": ["v1"], "operations": ["*"], "resources": ["ingresses"] });
    let backend = json!({ "service": { "name": "validator", "namespace": "app" } });
    let webhook = json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": { "name": "rules" }, "webhooks": [{ "name": "rules.example.com", "rules": [rule], "clientConfig": backend }],
    });
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": { "name": "validator", "namespace": "app" },
        "spec": { "selector": { "app": "validator" }, "ports": [{ "port": 443 }] },
    });
    let warnings = |replicas| {
        let objects =
            [deployment("descheduler", 1), deployment("validator", replicas), service.clone(), webhook.clone()];
        result_of(&dir_with(&objects), RUN).1["warnings"].to_string()
    };
    let (single, replicated) = (warnings(1), warnings(2));
    assert!(single.contains("it evicts pods") && single.contains("blocks releases that change ingresses"), "{single}");
    assert!(!replicated.contains("blocks releases"), "{replicated}");
}

#[test]
#[ignore = "slow"]
fn policy_that_changes_the_blamed_field_is_named_on_the_weakness() {
    let answer_with = |mutation: Value| {
        let rule = json!({ "name": "rule", "mutate": { "patchStrategicMerge": { "spec": mutation } } });
        let policy = json!({
            "apiVersion": "kyverno.io/v1", "kind": "ClusterPolicy", "metadata": { "name": "defaults" },
            "spec": { "rules": [rule] },
        });
        let command = format!("{AUDIT} --set service_limits.other=1m --set service_limits.namespaces.kube-system=none");
        result_of(&dir_with(&[deployment("web", 1), policy]), &command).1["answer"].to_string()
    };
    let doubt = "single-replica:app/web may not be real: ClusterPolicy defaults may change replicas";
    assert!(answer_with(json!({ "replicas": 2 })).contains(doubt));
    assert!(!answer_with(json!({ "template": { "spec": { "tolerations": [] } } })).contains("may not be real"));
}

#[test]
fn import_of_two_pre_stop_scripts_can_be_read_again() {
    let mut web = deployment("web", 2);
    let container = |name| json!({ "name": name, "image": "web:1", "lifecycle": { "preStop": { "exec": { "command": ["/stop"] } } } });
    web["spec"]["template"]["spec"]["containers"] = json!([container("web"), container("sidecar")]);
    let dir = dir_with(&[web]);
    dir.write("imported.toml", &dir.run("import -f cluster.yaml").1);
    let (code, _, err) = dir.run("check -f imported.toml");
    assert_eq!(code, 0, "{err}");
}

/// The incident's run is longer than normal operation, so it has more Jobs before the workload that blocks it.
#[test]
#[ignore = "slow"]
fn audit_finds_a_deadlocked_rollout_of_karpenter_with_any_number_of_cron_jobs() {
    let mut karpenter = deployment("karpenter", 3);
    let term =
        json!({ "topologyKey": "kubernetes.io/hostname", "labelSelector": { "matchLabels": { "app": "karpenter" } } });
    let outside = json!({ "matchExpressions": [{ "key": "karpenter.sh/nodepool", "operator": "DoesNotExist" }] });
    karpenter["spec"]["template"]["spec"]["containers"][0]["image"] = json!("karpenter/controller:1.8.0");
    karpenter["spec"]["template"]["spec"]["affinity"] = json!({
        "podAntiAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": [term] },
        "nodeAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": { "nodeSelectorTerms": [outside] } },
    });
    let pool =
        json!({ "apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": { "name": "pool" }, "spec": {} });
    let cron_job = |index: u32| {
        let pod = json!({ "spec": { "containers": [{ "name": "job", "image": "job:1" }] } });
        json!({
            "apiVersion": "batch/v1", "kind": "CronJob", "metadata": { "name": format!("job{index}") },
            "spec": { "schedule": "*/5 * * * *", "jobTemplate": { "spec": { "template": pod } } },
        })
    };
    for count in [1, 3] {
        let objects =
            [karpenter.clone(), pool.clone(), deployment("web", 2)].into_iter().chain((0..count).map(cron_job));
        let (code, result) = result_of(&dir_with(&Vec::from_iter(objects)), AUDIT);
        assert!(code == 99 && result["rows"].to_string().contains("pod-affinity:app/karpenter"), "{}", result["rows"]);
    }
}

#[test]
#[ignore = "slow"]
fn update_of_an_autoscaled_group_in_five_zones_finishes() {
    let dir = TestDir::new();
    let scenario = "duration = '90m'\nautoscaler = { kind = 'cluster-autoscaler', node_selector = { role = 'core' } }\n\
        deployments = [{ name = 'web', replicas = 2, cpu = '100m', node_selector = { role = 'core' } }]\n\
        changes = [{ kind = 'node_group.update', node_group = 'batch', at = '6m' }]\n\
        [cluster]\nregion = 'us-east-1'\nzones = ['a', 'b', 'c', 'd', 'f']\nnode_groups = [\n\
        { name = 'core', desired = 2, labels = { role = 'core' } }, { name = 'batch', min = 1, desired = 4, max = 5 },\n]\n";
    dir.write("update.toml", scenario);
    let (code, _, err) = dir.run("run update.toml --replications 18 --quiet --out out");
    assert_eq!(code, 0, "{err}");
}
