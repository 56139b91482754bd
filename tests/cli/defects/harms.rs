//! Harm counts even if every service stays up, and an audit names what `run` would miss.

use super::public_paths::{AUDIT, alb, deciding, service_named};
use super::*;

const RUN: &str = "run incidents/audit --replications 1 --sensitivity off -f in.json -f cluster.yaml";
const AUDIT_WITH_FIXES: &str = "audit --replications 1 -f in.json -f cluster.yaml";
const NODE_UPGRADE: &str = "--change node_group.update,node_group=general";

pub(super) fn says(result: &Value, text: &str) -> bool {
    result["short_answer"].to_string().contains(text)
}

fn has_weakness(result: &Value, name: &str) -> bool {
    result["audit"]["weaknesses"].as_array().expect("a list").iter().any(|it| it["name"] == name)
}

/// Asserts that an audit has one deciding weakness, and that a change with the setting `set` removes it.
#[track_caller]
fn assert_found_and_fixed(result: &Value, name: &str, set: &str) {
    assert_eq!(deciding(result), [name]);
    assert!(result["remedies"].to_string().contains(set), "{}", result["remedies"]);
    assert_eq!(result["audit"]["weaknesses"][0]["is_fixed"], true);
}

fn budget(mut limit: Value) -> Value {
    limit["selector"] = json!({ "matchLabels": { "app": "web" } });
    object("policy/v1", "PodDisruptionBudget", "web", limit)
}

/// Returns a public service that passes an audit. Its Deployment comes first.
fn shop(others: &[Value]) -> Vec<Value> {
    let mut web = deployment();
    let container = &mut web["spec"]["template"]["spec"]["containers"][0];
    container["readinessProbe"] = json!({ "tcpSocket": { "port": 8080 } });
    container["lifecycle"] = json!({ "preStop": { "sleep": { "seconds": 25 } } });
    [&[web, service(), alb(), budget(json!({ "maxUnavailable": 1 }))], others].concat()
}

fn batch_pod() -> Value {
    json!({ "restartPolicy": "Never", "containers": [{ "name": "work", "image": "example.com/work:1" }] })
}

fn cron_job(schedule: &str, mut job: Value) -> Value {
    job["template"] = json!({ "spec": batch_pod() });
    object("batch/v1", "CronJob", "report", json!({ "schedule": schedule, "jobTemplate": { "spec": job } }))
}

#[test]
#[ignore = "slow"]
fn stated_lookups_that_overload_dns_are_missed_and_a_light_load_is_not() {
    let (dir, load) = (
        dir_with(&shop(&[])),
        "--set coredns.external_share=0.8 --set coredns.cache_hits=0.5 --set coredns.names_per_second",
    );
    assert_eq!(result_of(&dir, &format!("{RUN} {load}=800"))["verdict"], "missed");
    assert_found_and_fixed(
        &result_of(&dir, &format!("{AUDIT_WITH_FIXES} {load}=800")),
        "cluster-dns:kube-system/coredns",
        "coredns",
    );
    assert_eq!(result_of(&dir, &format!("{AUDIT} {load}=5"))["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn evicted_job_is_missed_unless_it_retries_or_runs_again() {
    let verdict = |schedule: &str, run_time: &str, job: Value| {
        let dir = dir_with(&shop(&[cron_job(schedule, job)]));
        result_of(&dir, &format!("{RUN} {NODE_UPGRADE} --set jobs.report.run_time={run_time}"))["verdict"].take()
    };
    let ignore = json!({ "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget" }] });
    let fail = json!({ "action": "FailJob", "onExitCodes": { "operator": "NotIn", "values": [0] } });
    assert_eq!(verdict("@daily", "50m", json!({ "backoffLimit": 0 })), "missed");
    let on_code =
        |action: &str, code: u8| json!({ "action": action, "onExitCodes": { "operator": "In", "values": [code] } });
    for (retries, rules) in
        [(0, json!([on_code("Ignore", 143)])), (6, json!([on_code("Ignore", 137), on_code("FailIndex", 143)]))]
    {
        assert_eq!(
            verdict("@daily", "50m", json!({ "backoffLimit": retries, "podFailurePolicy": { "rules": rules } })),
            "missed"
        );
    }
    assert_eq!(verdict("@daily", "50m", json!({})), "met");
    assert_eq!(verdict("*/10 * * * *", "9m", json!({ "backoffLimit": 0 })), "met");
    assert_eq!(
        verdict("@daily", "50m", json!({ "backoffLimit": 0, "podFailurePolicy": { "rules": [ignore, fail] } })),
        "met"
    );
    assert_eq!(verdict("@daily", "50m", json!({ "podFailurePolicy": { "rules": [fail, ignore] } })), "missed");
}

#[test]
#[ignore = "slow"]
fn job_that_karpenter_evicts_gets_do_not_disrupt() {
    let dir = TestDir::new();
    dir.write(
        "jobs.toml",
        "duration = '30m'\nservice_limits = true\nautoscaler.kind = 'karpenter'\ndeployments = [{ name = 'web', replicas = 3 }]\n\
         cluster.node_groups = [{ name = 'system', desired = 3 }]\njobs = [\n\
         { name = 'short', completions = 6, parallelism = 6, run_time = '3m', cpu = '1200m', created = '2m' },\n\
         { name = 'long', completions = 8, parallelism = 8, run_time = '25m', cpu = '600m', created = '2m', backoff_limit = 0 }]",
    );
    let advice = result_of(&dir, "advise jobs.toml");
    assert!(says(&advice, "karpenter.sh/do-not-disrupt for default/long"), "{}", advice["short_answer"]);
    assert!(says(&advice, "can be met with 1 change"), "{}", advice["short_answer"]);
}

#[test]
#[ignore = "slow"]
fn audit_names_work_without_retries_even_if_it_is_not_due() {
    let dir = dir_with(&shop(&[
        cron_job("0 3 * * *", json!({ "backoffLimit": 0 })),
        object("v1", "Pod", "runner", batch_pod()),
    ]));
    let long = result_of(&dir, &format!("{AUDIT} --set jobs.report.run_time=2h"));
    assert_eq!(long["verdict"], "met");
    assert!(has_weakness(&long, "evicted-work:shop/report"));
    assert!(has_weakness(&long, "evicted-work:shop/runner"));
    assert!(!has_weakness(&result_of(&dir, AUDIT), "evicted-work:shop/report"));
}

#[test]
#[ignore = "slow"]
fn harm_without_an_objective_is_named_beside_the_verdict() {
    let dir = dir_with(&[deployment(), object("v1", "Pod", "runner", batch_pod())]);
    for step in [NODE_UPGRADE, "--fault node.terminate,count=3"] {
        assert!(
            says(&result_of(&dir, &format!("{RUN} {step}")), "shop/runner is stopped before it has finished"),
            "{step}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn daemon_set_that_cannot_pull_is_moved_to_ecr_unless_it_logs_in() {
    let audit = |secrets: Value| {
        let pod = json!({ "imagePullSecrets": secrets, "containers": [{ "name": "logs", "image": "example/logs:1" }] });
        let dir = dir_with(&shop(&[object("apps/v1", "DaemonSet", "logs", json!({ "template": { "spec": pod } }))]));
        result_of(&dir, &format!("{AUDIT_WITH_FIXES} --set image.public_pulls=1"))
    };
    assert_found_and_fixed(&audit(json!([])), "image-registry:logs", "daemon_sets.logs.registry=ecr");
    let logged_in = audit(json!([{ "name": "docker-hub" }]));
    assert_eq!(logged_in["verdict"], "met");
    assert!(says(&logged_in, "assumed to lift"), "{}", logged_in["short_answer"]);
}

#[test]
#[ignore = "slow"]
fn node_group_blocks_the_upgrade_by_its_version_or_its_ami() {
    let audit = |version: &str, group: &str, options: &str| {
        let dir = dir_with(&shop(&[]));
        let cluster = format!(
            "cluster = {{ version = '{version}', node_groups = [{{ name = 'general', desired = 3, {group} }}] }}"
        );
        dir.write(
            "cluster.toml",
            &format!("{cluster}\nnetwork = {{ nat = 'HighlyAvailable', access = 'public-and-private' }}"),
        );
        result_of(&dir, &format!("audit --replications 1 -f in.json -f cluster.toml {options}"))
    };
    assert_found_and_fixed(&audit("1.34", "version = '1.31'", ""), "version-skew:general", "version=1.34");
    assert_eq!(audit("1.34", "version = '1.32'", "--no-fixes")["verdict"], "met");
    let old_ami = audit("1.32", "ami_family = 'AmazonLinux2'", "");
    assert_eq!(deciding(&old_ami), ["ami-family:general"]);
    assert!(old_ami["questions"].to_string().contains("AmazonLinux2023"));
    assert_eq!(audit("1.31", "ami_family = 'AmazonLinux2'", "--no-fixes")["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn insight_in_error_blocks_only_the_upgrade_that_it_is_about() {
    let dir = dir_with(&shop(&[]));
    let status = json!({ "status": "ERROR" });
    let insight = json!({ "name": "Add-on versions", "category": "UPGRADE_READINESS", "kubernetesVersion": "1.35", "insightStatus": status });
    dir.write("insights.json", &json!({ "insights": [insight] }).to_string());
    dir.write("next.yaml", &CLUSTER.replace("1.34", "1.35"));
    let verdict = |command: &str| result_of(&dir, &format!("{command} -f insights.json"))["verdict"].take();
    assert_eq!(deciding(&result_of(&dir, &format!("{AUDIT} -f insights.json"))), ["blocked-upgrade:add-on-versions"]);
    assert_eq!(verdict(RUN), "met");
    assert_eq!(verdict(&format!("{RUN} --change control_plane.upgrade")), "missed");
    assert_eq!(verdict("diff cluster.yaml next.yaml -f in.json --replications 1"), "missed");
    assert_eq!(verdict(&AUDIT.replace("cluster.yaml", "next.yaml")), "met");
}

#[test]
#[ignore = "slow"]
fn shared_nat_gateway_is_on_the_first_screen_with_its_fix() {
    let dir = dir_with(&shop(&[]));
    assert!(result_of(&dir, AUDIT)["verdict"] == "met");
    dir.write("cluster.yaml", &CLUSTER.replace("HighlyAvailable", "Single"));
    let (code, screen, _) = dir.run(&format!("{} --brief", AUDIT.replace(" --no-fixes", "")));
    assert_eq!(code, 99, "{screen}");
    assert!(Vec::from_iter(screen.split_whitespace()).join(" ").contains("Add a NAT gateway in each zone"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn guessed_call_is_named_with_the_line_that_makes_it_decide() {
    let mut objects = shop(&service_named("login", 1));
    objects[0]["spec"]["template"]["spec"]["containers"][0]["env"] =
        json!([{ "name": "LOGIN_URL", "value": "http://login" }]);
    let (dir, audit) = (dir_with(&objects), format!("{AUDIT} --set service_limits.other=none"));
    assert_eq!(result_of(&dir, &audit)["verdict"], "open");
    // A subnet cut has no bound, so login misses even this limit of its own. The guessed call does not decide.
    let guessed = result_of(&dir, &format!("{AUDIT} --set service_limits.other=1h"));
    assert_eq!(deciding(&guessed), ["single-replica:shop/login"]);
    assert!(guessed["short_answer"]["conclusion"].to_string().contains("probably shop/web (public)"));
    let findings = guessed["audit"]["findings"].as_array().expect("findings");
    assert!(findings.iter().filter(|it| it["harm"] == "probable-outage").count() > 1, "one for each incident");
    let mut weaknesses = guessed["audit"]["weaknesses"].as_array().into_iter().flatten();
    let fix =
        weaknesses.find(|it| it["name"] == "guessed-call:shop/login").and_then(|it| it["fix"].as_str()).expect("a fix");
    dir.write("calls.toml", &fix[fix.find("calls =").expect("a line")..]);
    assert_eq!(deciding(&result_of(&dir, &format!("{audit} -f calls.toml"))), ["single-replica:shop/login"]);
}

fn hpa(min: u32) -> Value {
    let target = json!({ "apiVersion": "apps/v1", "kind": "Deployment", "name": "web" });
    object(
        "autoscaling/v2",
        "HorizontalPodAutoscaler",
        "web",
        json!({ "minReplicas": min, "maxReplicas": 6, "scaleTargetRef": target }),
    )
}

#[test]
#[ignore = "slow"]
fn autoscaled_service_is_audited_at_its_minimum_unless_a_day_shows_more() {
    let dir = dir_with(&shop(&[hpa(1)]));
    let result = result_of(&dir, AUDIT_WITH_FIXES);
    assert_found_and_fixed(&result, "single-replica:shop/web", "hpa_min=2");
    assert!(!result["remedies"].to_string().contains("replicas=2"));
    for (window, verdict) in [("1h", "missed"), ("48h", "met")] {
        dir.write(
            "measured.toml",
            &format!("measured = [{{ name = 'shop/web', window = '{window}', fewest_pods = 3 }}]"),
        );
        assert_eq!(result_of(&dir, &format!("{AUDIT} -f measured.toml"))["verdict"], verdict, "{window}");
    }
}

#[test]
#[ignore = "slow"]
fn budget_that_equals_the_minimum_blocks_drains() {
    let mut objects = shop(&[hpa(2)]);
    assert_eq!(result_of(&dir_with(&objects), AUDIT)["verdict"], "met");
    objects[3] = budget(json!({ "minAvailable": 2 }));
    assert_eq!(deciding(&result_of(&dir_with(&objects), AUDIT)), ["disruption-budget:shop/web"]);
    let run = result_of(
        &dir_with(&objects),
        &format!("{RUN} {NODE_UPGRADE} --set quiet_hour=true --set duration=10m --objective 'nodes.drain_blockers<=0'"),
    );
    assert!(says(&run, "(minAvailable: 2) blocks") && !says(&run, "do-not-disrupt"), "{}", run["short_answer"]);
}

#[test]
#[ignore = "slow"]
fn missing_readiness_probe_decides_only_with_a_known_startup_time() {
    let (mut objects, slow) = (shop(&[]), "--set deployments.web.answers_after=3m");
    assert_eq!(result_of(&dir_with(&objects), &format!("{AUDIT} {slow}"))["verdict"], "met");
    objects[0]["spec"]["template"]["spec"]["containers"][0]["readinessProbe"].take();
    let dir = dir_with(&objects);
    assert_found_and_fixed(
        &result_of(&dir, &format!("{AUDIT_WITH_FIXES} {slow}")),
        "no-readiness-probe:shop/web",
        "no_readiness_probe=false",
    );
    let unknown = result_of(&dir, AUDIT);
    assert_eq!(unknown["verdict"], "met");
    assert!(has_weakness(&unknown, "no-readiness-probe:shop/web"));
}

#[test]
#[ignore = "slow"]
fn recreate_is_blamed_for_the_requests_that_it_drops() {
    let mut objects = shop(&[]);
    objects[0]["spec"]["strategy"] = json!({ "type": "Recreate" });
    objects[1]["spec"]["type"] = json!("LoadBalancer");
    objects.remove(2);
    assert!(has_weakness(&result_of(&dir_with(&objects), AUDIT), "rollout-strategy:shop/web"));
}

#[test]
#[ignore = "slow"]
fn webhook_that_blocks_its_own_pods_must_exempt_them() {
    let rule = json!({ "operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"] });
    let backend = json!({ "service": { "namespace": "shop", "name": "web", "port": 80 } });
    let webhook = json!({
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": { "name": "policy" },
        "webhooks": [{ "name": "policy.example.com", "clientConfig": backend, "rules": [rule] }],
    });
    let result = result_of(
        &dir_with(&[deployment(), service(), budget(json!({ "maxUnavailable": 1 })), webhook]),
        AUDIT_WITH_FIXES,
    );
    assert_found_and_fixed(&result, "admission-webhook:policy.example.com", "exempts_itself=true");
    assert!(says(&result, "the run ends first"));
}

#[test]
#[ignore = "slow"]
fn audit_names_a_node_that_is_saturated_at_rest() {
    for (cpu, is_named) in [("3", true), ("200m", false)] {
        let result = result_of(
            &dir_with(&shop(&[])),
            &format!(
                "{AUDIT} --traffic web=1/s --set warm_up=1m --set duration=9m --set deployments.web.cpu_use={cpu}"
            ),
        );
        assert_eq!(says(&result, "saturates a node"), is_named, "{}", result["short_answer"]);
    }
}
