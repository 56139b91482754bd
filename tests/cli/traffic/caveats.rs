//! Tests that warnings about traffic and CPU appear next to the verdict, and that `ekssim size` recommends enough nodes
//! for the load.

use super::TestDir;
use serde_json::{Value, json};

const SCENARIO_HEADER: &str = "duration = '1m'\nwarm_up = '10s'
    cluster.node_groups = [{ name = 'general', instance_type = 'm5.large', desired = 1, max = 9 }]";
/// Traffic that needs 2.06 cores, on a node with 2 vCPUs. The queue grows so slowly that no request times out before
/// the run ends.
const SLIGHT_OVERLOAD: &str =
    "deployments = [{ name = 'web', replicas = 4, cpu = '100m', service_time = '20ms', cpu_per_request = '20ms' }]
    traffic = [{ name = 'web', rate = '103/s', arrivals = 'even' }]";

fn scenario_dir(tables: &str) -> TestDir {
    let dir = TestDir::new();
    dir.write("own.toml", &format!("{SCENARIO_HEADER}\n{tables}\n"));
    dir
}

/// Runs a command and returns its stdout and stderr as one line.
fn command_output(dir: &TestDir, command: &str) -> String {
    let (_, out, errors) = dir.run(command);
    format!("{out} {errors}").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow"]
fn overload_gives_a_warning_before_any_request_fails() {
    let dir = scenario_dir(SLIGHT_OVERLOAD);
    let text = command_output(&dir, "run own.toml --replications 1");
    assert!(text.contains("MET: ") && text.contains("Warning: web has no spare CPU"), "{text}");
    let text = command_output(&dir, "run own.toml --replications 1 --set traffic.web.rate=70/s");
    assert!(text.contains("MET: ") && !text.contains("no spare CPU"), "{text}");
}

#[test]
fn size_command_rejects_a_slightly_overloaded_cluster() {
    let text = command_output(&scenario_dir(SLIGHT_OVERLOAD), "size own.toml --nodes 1..2 --replications 4");
    assert!(text.starts_with("The cheapest size that meets every objective is 2 × m5.large"), "{text}");
}

#[test]
fn size_provides_cpu_for_the_load_unless_an_objective_allows_saturation() {
    let dir = scenario_dir(
        "deployments = [{ name = 'web', replicas = 6, cpu = '100m', load = '4500m' }]
        objectives = { 'pods.pending.end' = '<= 0' }",
    );
    let command = "size own.toml --nodes 1..2 --replications 4";
    let text = command_output(&dir, command);
    assert!(text.contains("None of the 2 candidate sizes") && text.contains("cpu.starved <= 5%"), "{text}");
    let text = command_output(&dir, &format!("{command} --set 'objectives.cpu.saturated=<= 1h'"));
    assert!(text.starts_with("The cheapest size that meets every objective is 1 × m5.large"), "{text}");
}

#[test]
#[ignore = "slow"]
fn cpu_starvation_objective_is_decided_early_only_with_ample_headroom() {
    let runs_at = |load: &str, target: &str| {
        let dir = scenario_dir(&format!(
            "deployments = [{{ name = 'web', replicas = 2, cpu = '100m', load = '{load}' }}]
            objectives = {{ 'cpu.starved' = '<= {target}' }}"
        ));
        let (code, out, _) = dir.run("run own.toml --sensitivity off --quiet --format json");
        let findings = &serde_json::from_str::<Value>(&out).expect("JSON")["findings"];
        assert_eq!((code, &findings["decisions"][0]["value"]), (0, &json!(0.0)), "{load}");
        findings["replications"].clone()
    };
    // The node has 2 vCPUs, so a load of 1000m leaves ample headroom and 1700m does not.
    assert_eq!([runs_at("1000m", "5%"), runs_at("1700m", "5%"), runs_at("1000m", "0%")], [18, 72, 72]);
}

#[test]
fn traffic_assumption_warnings_do_not_displace_other_warnings() {
    let workload = |name: &str, env: Value| {
        let container = json!({"name": "app", "image": "app:1", "env": env});
        let pod = json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}});
        [
            json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
                "spec": {"replicas": 1, "selector": {"matchLabels": {"app": name}}, "template": pod}}),
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
                "spec": {"selector": {"app": name}, "ports": [{"port": 80}]}}),
            json!({"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name},
                "spec": {"scaleTargetRef": {"kind": "Deployment", "name": name}, "maxReplicas": 5}}),
        ]
    };
    let env = json!([{"name": "DB_HOST", "value": "orders.abc.eu-west-1.rds.amazonaws.com"},
        {"name": "CART_URL", "value": "http://cart"}]);
    let ingress = json!({"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "web"},
        "spec": {"ingressClassName": "traefik", "defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}});
    let items = [&workload("web", env)[..], &workload("cart", json!([])), &[ingress]].concat();
    let dir = TestDir::new();
    dir.write("app.json", &json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string());
    let text = command_output(&dir, "run rollout -f app.json --traffic web=2/s --set duration=2m --replications 1");
    for field in ["entry", "calls", "dependencies"] {
        assert!(text.contains(&format!("Warning: {field}: ")), "{field}: {text}");
    }
    assert!(text.contains("Warning: HorizontalPodAutoscaler"), "they must not crowd out the others: {text}");
}

#[test]
fn dependency_outage_appears_in_the_timeline_and_calls_are_shown_as_text() {
    let dir = scenario_dir(
        "deployments = [{ name = 'web', replicas = 2 }]
        traffic = [{ name = 'web', rate = '20/s' }]
        dependencies = [{ name = 'db', type = 'rds', zone = 'a' }]
        calls = [{ from = 'web', to = 'db', timeout = '1s', stage = 1 }]
        faults = [{ kind = 'dependency.down', dependency = 'db', at = '30s', lasts = '5m' }]",
    );
    let text = command_output(&dir, "run own.toml --replications 1");
    assert!(text.contains("0:00:30 +0.000s"), "{text}");
    assert!(text.contains("Requests fail for more than 2"), "{text}");
    let shown = command_output(&dir, "show own.toml");
    assert!(shown.contains("web to db") && !shown.contains("{\""), "{shown}");
}

#[test]
fn pods_that_never_get_a_node_count_toward_autoscaler_latency() {
    let dir = scenario_dir(
        "autoscaler = { kind = 'cluster-autoscaler' }
        deployments = [{ name = 'web', replicas = 1, cpu = '1' }]
        changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 20, at = '15s' }]
        objectives = { 'autoscaler.latency.max' = '<= 30s' }",
    );
    let text = command_output(&dir, "run own.toml --set duration=4m --replications 1");
    assert!(text.contains("MISSED: "), "{text}");
}

#[test]
fn cpu_objective_is_explained_by_the_busiest_node() {
    let dir = scenario_dir(&format!("{SLIGHT_OVERLOAD}\nobjectives = {{ 'cpu.node.peak' = '<= 80%' }}"));
    let text = command_output(&dir, "run own.toml --replications 1");
    assert!(
        text.contains("why: web uses the CPU of the busiest node. Node 0 (m5.large, eu-west-1a) is saturated for"),
        "{text}"
    );
}

#[test]
fn latency_is_explained_by_the_interruption_that_delayed_requests() {
    let dir = scenario_dir(
        "deployments = [{ name = 'web', replicas = 2 }]
        traffic = [{ name = 'web', rate = '20/s' }]
        dependencies = [{ name = 'db', type = 'rds', zone = 'b' }]
        calls = [{ from = 'web', to = 'db', timeout = '20s' }]
        faults = [{ kind = 'zone.cut_off', zone = 'b', at = '30s', lasts = '3s' }]
        objectives = { 'traffic.latency.p99' = '<= 200ms' }",
    );
    let text = command_output(&dir, "run own.toml --replications 1");
    assert!(text.contains("MISSED: ") && text.contains("why: db is unreachable in eu-west-1b"), "{text}");
}
