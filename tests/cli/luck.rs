//! Tests that no verdict is MET by luck, or above a result that is over its limit.

use crate::support::TestDir;
use serde_json::Value;

const CLUSTER: &str = r#"
[cluster]
region = "eu-west-1"
node_groups = [{ name = "general", desired = 12, private = true }]
[network]
nat = "HighlyAvailable"
"#;
const PUBLIC: &str = "load_balancers = [{ name = 'web', type = 'alb' }]\n";
const SPREAD: &str =
    "topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', when_unsatisfiable = 'ScheduleAnyway' }]";
const DATABASE: &str =
    "dependencies = [{ name = 'db', type = 'rds-multi-az' }]\ncalls = [{ from = 'web', to = 'db' }]\n";

/// Runs a command on a file with `tables` and the cluster. Returns the verdict, and the first screen on one line.
fn answer(command: &str, tables: &str) -> (String, String) {
    let dir = TestDir::new();
    dir.write("in.toml", &format!("{tables}{CLUSTER}"));
    dir.write("limits.toml", "[service_limits]\npublic = '30s'\n");
    let fixes = if command.starts_with("audit") { "--no-fixes" } else { "--sensitivity off" };
    let (_, stdout, stderr) = dir.run(&format!("{command} {fixes} --brief --out out"));
    assert!(dir.path().join("out/result.json").exists(), "{command}: {stderr}");
    let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("JSON");
    (result["verdict"].as_str().unwrap_or_default().to_owned(), Vec::from_iter(stdout.split_whitespace()).join(" "))
}

fn assert_verdict(command: &str, tables: &str, expected: &str) -> String {
    let (verdict, screen) = answer(command, tables);
    assert_eq!(verdict, expected, "{command}: {screen}");
    screen
}

fn web(replicas: u32) -> String {
    format!("deployments = [{{ name = 'web', replicas = {replicas}, {SPREAD} }}]\n{PUBLIC}")
}

fn scenario(fault: &str, tables: &str) -> String {
    format!("duration = '15m'\nfaults = [{{ {fault}, at = '2m' }}]\n{tables}")
}

#[test]
fn failure_of_one_node_takes_the_worst_for_every_seed() {
    for seed in 1..=3 {
        let command = format!("run node-failure in.toml --seed {seed} --replications 1");
        assert_verdict(&command, &web(1), "missed");
        assert_verdict(&command, &web(3), "met");
    }
}

#[test]
fn node_that_only_a_run_shows_to_be_worse_decides() {
    // The public service is the most exposed, and keeps its limit. The other one never starts in time.
    let tables = format!(
        "deployments = [{{ name = 'web', replicas = 1, cpu = '1' }}, {{ name = 'slow', replicas = 1, cpu = '1', answers_after = '10m' }}]
         {PUBLIC}service_limits.public = '9m'\n"
    );
    let screen = assert_verdict("run node-failure in.toml --replications 2", &tables, "missed");
    assert!(screen.contains("default/slow is down"), "{screen}");
    assert_verdict("run node-failure in.toml --replications 2", &tables.replace("'10m'", "'10s'"), "met");
}

#[test]
fn weakness_in_some_placements_is_missed_with_its_chance_after_one_run() {
    for fault in ["kind = 'zone.power_loss', zone = 'a'", "kind = 'node.stop', share = '25%'"] {
        for seed in 1..=3 {
            let command = format!("run in.toml --seed {seed} --replications 1");
            let screen = assert_verdict(&command, &scenario(fault, &web(1)), "missed");
            assert!(screen.contains("drawn pod placements expose default/web"), "{screen}");
        }
    }
    assert_verdict("run in.toml --replications 1", &scenario("kind = 'zone.power_loss', zone = 'a'", &web(3)), "met");
}

#[test]
fn exposure_that_the_runs_cannot_cover_is_open() {
    let many =
        Vec::from_iter((0..12).map(|at| format!("{{ name = 'app{at}', replicas = 1, cpu = '500m' }}"))).join(", ");
    let tables = scenario("kind = 'zone.power_loss', zone = 'a'", &format!("deployments = [{many}]\n"));
    let screen = assert_verdict("run in.toml --replications 1", &tables, "open");
    assert!(screen.contains("none of the runs covers"), "{screen}");
    assert_verdict("run in.toml", &tables, "met");
}

#[test]
fn own_scenario_has_limits_until_they_are_turned_off() {
    let tables = scenario("kind = 'node.stop', deployment = 'web'", &web(1));
    let command = "run in.toml --replications 2 --objective api.availability>=90%";
    assert_verdict(command, &tables, "missed");
    let screen = assert_verdict(&format!("{command} -f limits.toml"), &tables, "missed");
    assert!(screen.contains("Your limit on downtime is 30 s"), "{screen}");
    assert_verdict(command, &format!("service_limits = false\n{tables}"), "met");
}

#[test]
fn default_limits_do_not_loosen_a_stated_recovery_time() {
    let db =
        format!("deployments = [{{ name = 'db', kind = 'StatefulSet', replicas = 3, volume = '1Gi', {SPREAD} }}]\n");
    let tables = scenario("kind = 'zone.power_loss', zone = 'a'", &db);
    let command = "run in.toml --replications 2 --objective workload.recovery<=10m";
    assert_verdict(command, &tables, "missed");
    assert_verdict(command, &format!("service_limits = true\n{tables}"), "met");
}

#[test]
fn rollout_that_outlasts_the_run_is_open() {
    let tables = format!(
        "duration = '5m'\nchanges = [{{ kind = 'deployment.update', deployment = 'web', at = '1m' }}]\n{}",
        web(3)
    );
    assert_verdict("run in.toml --replications 1 --set deployments.web.answers_after=3m", &tables, "open");
    assert_verdict("run in.toml --replications 1", &tables, "met");
}

#[test]
fn failover_has_one_printed_limit_that_other_incidents_lack() {
    let tables = web(3) + DATABASE;
    let failover = scenario("kind = 'dependency.failover', dependency = 'db'", &tables);
    let screen = assert_verdict("run in.toml --replications 3", &failover, "met");
    assert!(screen.contains("If db fails over, a public service that needs it has 3m"), "{screen}");
    assert_verdict("run in.toml --replications 2 --set dependencies.db.failover_time=185s", &failover, "missed");
    let outage = scenario("kind = 'dependency.down', dependency = 'db', duration = '90s'", &tables);
    assert!(!assert_verdict("run in.toml --replications 2", &outage, "missed").contains("has 3m"));
}

#[test]
fn bound_on_downtime_must_hold_in_nine_runs_of_ten() {
    let failover = scenario("kind = 'dependency.failover', dependency = 'db'", &(web(3) + DATABASE));
    let screen = assert_verdict("run in.toml --objective service.downtime<=100s", &failover, "missed");
    assert!(screen.contains("in 90 % of runs, but"), "{screen}");
    assert_verdict("run in.toml --objective service.downtime<=150s", &failover, "met");
}

#[test]
fn longer_run_does_not_hide_failed_requests() {
    let tables = format!("{}{DATABASE}traffic = [{{ name = 'web', rate = '1/s' }}]\n", web(3));
    let failover = scenario("kind = 'dependency.failover', dependency = 'db'", &tables);
    assert_verdict("run in.toml --replications 1 --set duration=36h", &failover, "missed");
}

#[test]
fn class_of_clients_counts_what_a_host_without_power_cannot_send() {
    let bastion = "clients = [{ name = 'bastion', class = 'admin', place = 'vpc', zone = 'a' }]\n";
    let outage = |zone| scenario(&format!("kind = 'zone.power_loss', zone = '{zone}', duration = '8m'"), bastion);
    for objective in ["api.availability.admin>=90%", "api.outage.admin<=5m"] {
        let command = format!("run in.toml --replications 6 --objective {objective}");
        assert_verdict(&command, &outage("a"), "missed");
        assert_verdict(&command, &outage("b"), "met");
    }
}

#[test]
fn audit_misses_the_latency_target_that_run_misses() {
    let tables = format!("{}traffic = [{{ name = 'web', rate = '2/s' }}]\nnormal_operation.p99 = '1ms'\n", web(3));
    let screen = assert_verdict("audit in.toml --replications 2", &tables, "missed");
    assert!(screen.contains("misses its latency target"), "{screen}");
}
