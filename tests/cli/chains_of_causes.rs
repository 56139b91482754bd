//! The first screen follows what the engine has recorded from the harm back to the fault, and names a loop.
//! `tests/generated/causes.py` checks that the first cause matters.

use crate::short_summary::part;
use crate::support::{TestDir, data};
use serde_json::Value;

const NODES: &str = "cluster.node_groups = [{ name = 'main', instance_type = 'm5.xlarge', desired = 6 }]\n";
/// Six pods serve 30 requests a second.
const WEB: &str = "name = 'web', replicas = 6, cpu = '1', workers = 2, service_time = '400ms'";

/// Returns the first screen on one line, and the causes of the first objective.
fn run(scenario: &str) -> (String, Vec<Value>) {
    let dir = TestDir::new();
    dir.write("incident.toml", scenario);
    let (code, screen, errors) = dir.run("run incident.toml --replications 2 --sensitivity off --brief --out out");
    assert!([0, 99].contains(&code), "{errors}");
    let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("JSON");
    let causes = result["diagnosis"][0]["causes"].as_array().cloned().unwrap_or_default();
    (screen.split_whitespace().collect::<Vec<_>>().join(" "), causes)
}

fn web(keys: &str, traffic: &str, faults: &str) -> String {
    format!(
        "duration = '10m'\n{NODES}deployments = [{{ {WEB}, {keys} }}]\nload_balancers = [{{ name = 'web' }}]\n\
         traffic = [{{ name = 'web', {traffic} }}]\nfaults = [{faults}]"
    )
}

#[test]
fn busy_pods_that_fail_health_checks_are_not_taken_for_new_targets() {
    let fault = "{ kind = 'pod.kill', deployment = 'web', count = 3, at = '2m' }";
    let (screen, causes) = run(&web("answers_after = '90s'", "rate = '24/s'", fault));
    assert!(causes.iter().any(|it| it["cause"] == "busy-targets" && it["loop"] == true), "{causes:?}");
    assert!(causes.iter().all(|it| it["cause"] != "readiness-gate"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn liveness_probe_that_restarts_slowed_pods_is_named_as_a_loop() {
    let probe = "answers_after = '20s', liveness_probe = { period = '10s', timeout = '1s' }";
    let slowdown = |duration| {
        format!(
            "{{ kind = 'deployment.impair', deployment = 'web', slowdown = '2x', at = '2m', duration = '{duration}' }}"
        )
    };
    let (screen, causes) = run(&web(probe, "rate = '22/s'", &slowdown("8m")));
    assert_eq!(causes[0]["cause"], "fault");
    assert!(screen.contains("liveness probe") && screen.contains("a loop that feeds itself"), "{screen}");
    // The restarts outlast a brief slowdown.
    assert_eq!(run(&web(probe, "rate = '22/s'", &slowdown("1m"))).1[0]["cause"], "liveness-probe");
}

#[test]
fn cold_pods_come_before_the_health_checks_that_they_fail() {
    let rollout = "changes = [{ kind = 'deployment.update', deployment = 'web', at = '2m' }]";
    let scenario = web("warm_up = '5m', warm_up_slowdown = '4x', pre_stop = '20s'", "rate = '18/s'", "");
    assert_eq!(run(&format!("{scenario}\n{rollout}")).1[0]["cause"], "warm-up");
}

#[test]
fn slight_warm_up_is_not_blamed_for_the_overload_after_pods_are_killed() {
    let fault = "{ kind = 'pod.kill', deployment = 'web', count = 3, at = '2m' }";
    let settings = "warm_up = '5m', warm_up_slowdown = '1.05x', answers_after = '90s'";
    let (screen, causes) = run(&web(settings, "rate = '24/s'", fault));
    assert!(causes.iter().all(|it| it["cause"] != "warm-up"), "{screen}");
}

#[test]
fn trivial_cause_is_not_named_beside_a_loop() {
    let fault = "{ kind = 'pod.kill', deployment = 'web', count = 3, at = '2m' }";
    let probe = "answers_after = '60s', liveness_probe = { period = '10s', timeout = '1s' }";
    let (screen, _) = run(&web(probe, "rate = '22/s'", fault));
    assert!(screen.contains("a loop that feeds itself") && !screen.contains("preStop"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn hpa_without_a_quorum_is_not_blamed_and_neither_is_a_slight_slowdown() {
    let hpa = "cpu_per_request = '200ms', hpa_min = 6, hpa_max = 18, hpa_target = '80%'";
    let faults = "{ kind = 'deployment.impair', deployment = 'web', slowdown = '1.02x', at = '1m' }, \
        { kind = 'etcd.partition', target = 'all', at = '2m' }";
    let (screen, causes) =
        run(&web(hpa, "rate = '22/s', shape = 'ramp', peak = '1.8x', at = '3m', over = '3m'", faults));
    let text = causes[0]["text"].as_str().unwrap_or_default();
    assert!(text.contains("quorum") && text.contains("the HPA of web adds no pods"), "{screen}");
}

#[test]
fn quorum_that_is_back_before_the_load_rises_is_not_blamed() {
    let hpa = "cpu_per_request = '200ms', hpa_min = 6, hpa_max = 18, hpa_target = '80%'";
    let fault = "{ kind = 'etcd.partition', target = 'all', at = '1m', duration = '150s' }";
    assert_eq!(
        run(&web(hpa, "rate = '22/s', shape = 'ramp', peak = '2.2x', at = '5m', over = '10s'", fault)).1[0]["cause"],
        "hpa-delay"
    );
}

#[test]
fn slight_slowdown_that_saturates_the_pods_is_the_cause() {
    let fault = "{ kind = 'deployment.impair', deployment = 'web', slowdown = '1.09x', at = '1m' }";
    let (screen, _) = run(&web("queue = 20", "rate = '28.5/s'", fault));
    assert!(screen.contains("1.09 times slower"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn even_spread_is_not_blamed_on_a_missing_constraint() {
    let scenario = web("answers_after = '30s'", "rate = '22/s'", "{ kind = 'zone.power_loss', zone = 'a', at = '2m' }");
    let (screen, causes) = run(&format!("{scenario}\ncluster.zones = ['a', 'b']"));
    assert_eq!(causes[0]["cause"], "two-zones", "{screen}");
    assert!(!screen.contains("spread constraint"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn webhook_that_costs_the_controllers_their_leases_keeps_its_own_pod_down() {
    let scenario = |timeout| {
        format!(
            "duration = '12m'\n{NODES}deployments = [{{ name = 'policy', replicas = 1 }}]\n\
             webhooks = [{{ name = 'policy', reviews = 'all', deployment = 'policy', timeout = '{timeout}', failure_policy = 'Ignore' }}]\n\
             faults = [{{ kind = 'node.stop', deployment = 'policy', at = '2m' }}]"
        )
    };
    // A brief fault near the end does not take the blame.
    let partition = ", { kind = 'etcd.partition', target = 'all', at = '11m30s' }]";
    let (screen, _) = run(&(scenario("5s").trim_end_matches(']').to_owned() + partition));
    assert!(["Webhook policy", "Leases", "a loop"].iter().all(|it| screen.contains(it)), "{screen}");
    assert!(!run(&scenario("3s")).0.contains("a loop"));
}

#[test]
fn lost_control_plane_is_no_failover() {
    let faults =
        ["a", "b", "c"].map(|zone| format!("{{ kind = 'apiserver.member_loss', zone = '{zone}', at = '2m' }}"));
    let parameters = "parameters = { api_server.count = 3, control_plane.repair = false }";
    let (screen, _) = run(&format!("duration = '8m'\n{NODES}{parameters}\nfaults = [{}]", faults.join(", ")));
    assert!(screen.starts_with("OPEN") && screen.contains("control plane is down"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn headline_without_objectives_is_the_worst_harm() {
    let scenario = |faults| {
        format!(
            "duration = '10m'\n{NODES}deployments = [{{ name = 'web', replicas = 2 }}]\nparameters.etcd.quota_gb = 0.5\n\
             changes = [{{ kind = 'deployment.scale', deployment = 'web', replicas = 3, at = '1m' }}]\nfaults = [{faults}]"
        )
    };
    let (screen, _) = run(&scenario("{ kind = 'etcd.fill', per_second = 5, object_bytes = 1000000, at = '2m' }"));
    assert!(screen.starts_with("OPEN API requests from "), "{screen}");
    assert!(screen.contains("The etcd database refuses writes"), "{screen}");
    let errors = scenario("{ kind = 'deployment.impair', deployment = 'web', errors = '40%', at = '2m' }");
    let (screen, _) = run(&format!("{errors}\nload_balancers = [{{ name = 'web' }}]"));
    assert!(screen.starts_with("MISSED Some requests to default/web fail"), "{screen}");
    assert!(run(&scenario("")).0.starts_with("MET Scaling out takes"));
}

#[test]
#[ignore = "slow"]
fn single_nat_gateway_that_passes_by_accident_says_so_and_is_not_recommended() {
    let dir = TestDir::new();
    let cluster = NODES.replace("desired = 6", "desired = 6, private = true");
    let network = "network = { nat = 'HighlyAvailable', access = 'public' }";
    dir.write("prod.toml", &format!("{cluster}{network}\ndeployments = [{{ name = 'web', replicas = 3 }}]"));
    let screen =
        |sets| dir.run(&format!("run nat-outage -f prod.toml {sets} --replications 1 --sensitivity off --brief")).1;
    assert!(screen("--set network.nat=Single").contains("by accident"));
    assert!(!screen("").contains("by accident"));
    let (_, swept, _) =
        dir.run("sweep nat-outage -f prod.toml network.nat=HighlyAvailable,Single --replications 1 --brief");
    assert!(swept.contains("by accident"), "{swept}");
    dir.run("compare nat-outage -f prod.toml --try network.nat=Single --replications 1 --out out");
    let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("JSON");
    assert_ne!(result["recommended"], "network.nat=Single", "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn replays_of_public_incidents_name_the_reported_cause() {
    for (name, words) in [
        ("agent-relist", "LISTs of all pods that kindling sends from every node exhaust the memory"),
        ("autoscaler-preempted", "are preempted"),
        ("control-plane-dns", "control plane is down"),
        ("drift-redis", "replacement of drifted nodes"),
        ("etcd-ebs", "slow disk"),
        ("etcd-events", "exceeds its quota"),
        ("fargate-launches", "Fargate launch fails"),
        ("hpa-unready", "readiness probe"),
    ] {
        let scenario = std::fs::read_to_string(data(&format!("incidents/{name}.toml"))).expect("the file exists");
        let (screen, _) = run(&scenario);
        assert!(part(&screen, "Why").contains(words), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn watches_that_lag_behind_busy_api_servers_are_named_as_a_loop() {
    let storm = include_str!("../../sim-core/eks/tests/simulation/watches_and_defragmentation/storm.toml");
    let (screen, _) = run(&storm.replace("EVENT_CPU", "8ms").replace("MEMORY", "16"));
    assert!(screen.contains("watches fall behind"), "{screen}");
}
