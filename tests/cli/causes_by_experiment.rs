//! Paired runs find the causes of a miss. `tests/generated/causes.py` checks the same on random incidents.

use crate::support::TestDir;
use serde_json::Value;

const WEB: &str = r#"
service_limits = false
duration = "8m"
cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 3 }]
deployments = [{ name = "web", replicas = 3, workers = 8, service_time = "50ms", spread_zones = true }]
load_balancers = [{ name = "web" }]
traffic = [{ name = "web", rate = "5/s" }]
objectives = { "traffic.availability" = ">= 99%" }
"#;
const ERRORS: &str =
    r#"{ kind = "deployment.impair", deployment = "web", errors = "100%", at = "2m", duration = "3m" }"#;
const PACKET_LOSS: &str = r#"{ kind = "network.loss", deployment = "web", loss = "100%", at = "2m", duration = "3m" }"#;
const CRASH: &str = r#"{ kind = "apiserver.crash", at = "2m" }"#;

const LAUNCHES_FAIL: &str = r#"
duration = "25m"
service_limits = true
autoscaler = { kind = "karpenter" }
node_pools = [{ name = "apps" }]
cluster.node_groups = [{ name = "system", desired = 2 }]
traffic = [{ name = "web", rate = "12/s", shape = "ramp", peak = "4x", at = "4m", over = "14m" }]
faults = [{ kind = "aws_api.outage", service = "ec2", at = "3m" }]

[[deployments]]
name = "web"
replicas = 8
cpu = "1"
cpu_limit = "1"
workers = 4
service_time = "500ms"
cpu_per_request = "380ms"
hpa_min = 8
hpa_max = 40
hpa_target = "60%"
node_selector = { "karpenter.sh/nodepool" = "apps" }
"#;

const REGISTRY: &str = r#"
duration = "25m"
service_limits = true
cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 3 }]
deployments = [{ name = "proxy", replicas = 2, registry = "internet", preferred_nodes = ["100: topology.kubernetes.io/zone in eu-west-1a"] }]
load_balancers = [{ name = "proxy" }]
faults = [{ kind = "zone.power_loss", zone = "a", at = "3m" }, { kind = "registry.outage", at = "3m", duration = "18m" }]
"#;

const ETCD_FLAPS: &str = r#"
service_limits = false
duration = "16m"
cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 9 }]
deployments = [{ name = "web", replicas = 6, cpu = "1", workers = 2, service_time = "400ms", cpu_per_request = "200ms", hpa_min = 6, hpa_max = 24, hpa_target = "60%" }]
load_balancers = [{ name = "web", readiness_gate = true }]
traffic = [{ name = "web", rate = "18/s", shape = "ramp", peak = "2.4x", at = "3m", over = "6m" }]
faults = [{ kind = "etcd.partition", target = "all", at = "2m", duration = "60s", repeat = 9, every = "65s" }]
"#;

/// The first screen on one line, and the result.
struct Answer {
    screen: String,
    result: Value,
}

impl Answer {
    fn of(scenario: &str, replications: u32) -> Answer {
        let dir = TestDir::new();
        dir.write("it.toml", scenario);
        let (_, screen, _) =
            dir.run(&format!("run it.toml --replications {replications} --sensitivity off --brief --out out"));
        let result = serde_json::from_str(&dir.read("out/result.json")).expect("a result");
        Answer { screen: Vec::from_iter(screen.split_whitespace()).join(" "), result }
    }

    fn of_faults(faults: &[&str]) -> Answer {
        Answer::of(&format!("{WEB}faults = [{}]", faults.join(", ")), 2)
    }

    #[track_caller]
    fn assert_says(&self, text: &str) {
        assert!(self.screen.contains(text), "{text} is not in: {}", self.screen);
    }

    #[track_caller]
    fn assert_lacks(&self, text: &str) {
        assert!(!self.screen.contains(text), "{text} is in: {}", self.screen);
    }

    /// Returns what the paired runs say about the triggers. The screen leaves that to the page if there is only one.
    fn triggers(&self) -> String {
        let remarks = self.result["short_answer"]["remarks"].as_array().expect("remarks");
        let texts = remarks.iter().filter(|it| it["topic"] == "trigger").filter_map(|it| it["text"].as_str());
        Vec::from_iter(texts.filter(|it| it.contains(". If "))).join("\n")
    }

    fn experiment(&self) -> &Value {
        &self.result["diagnosis"][0]["experiment"]
    }
}

#[test]
fn harmless_fault_is_told_from_the_one_that_matters() {
    for faults in [[CRASH, ERRORS], [ERRORS, CRASH]] {
        let answer = Answer::of_faults(&faults);
        answer
            .assert_says("Why web fails 100 % of its requests for 3m. If that does not happen, every request succeeds");
        answer.assert_says("It hardly matters that the API server");
    }
}

#[test]
fn two_faults_that_each_suffice_are_both_named() {
    let answer = Answer::of_faults(&[ERRORS, PACKET_LOSS]);
    answer.assert_says("Each of these would be enough by itself: web fails 100 %");
    answer.assert_says("Without any of them, every request succeeds");
}

#[test]
fn faults_that_miss_the_target_only_together_have_no_single_cause() {
    let brief = |minute| {
        format!(
            r#"{{ kind = "deployment.impair", deployment = "web", errors = "5{minute}%", at = "{minute}m", duration = "5s" }}"#
        )
    };
    let faults = Vec::from_iter((1..=7).map(brief)).join(", ");
    let scenario = WEB.replace("5/s", "60/s").replace("99%", "98.5%");
    Answer::of(&format!("{scenario}faults = [{faults}]"), 2).assert_says("No single one of these decides");
}

#[test]
fn miss_that_the_fault_does_not_cause_says_so() {
    let overloaded = WEB.replace("workers = 8, service_time = \"50ms\"", "workers = 1, service_time = \"800ms\"");
    let answer = Answer::of(&format!("{overloaded}faults = [{CRASH}]"), 2);
    answer.assert_says("It hardly matters that the API server");
    answer.assert_says("too few for its load. Do If you run more replicas of web");
    // The effect of that change comes from fewer runs than the rest of the answer.
    answer.assert_says("every request succeeds, in 1 paired run.");
}

#[test]
fn one_candidate_or_a_pass_needs_no_further_run() {
    let single = Answer::of_faults(&[ERRORS]);
    assert_eq!(single.result["verdict"], "missed");
    assert_eq!(single.experiment(), &Value::Null);
    let passing = Answer::of_faults(&[CRASH, &ERRORS.replace("100%", "0.1%")]);
    assert_eq!(passing.result["verdict"], "met");
    assert_eq!(passing.experiment(), &Value::Null);
}

#[test]
fn experiment_is_the_same_on_any_number_of_threads_and_in_the_stored_record() {
    let dir = TestDir::new();
    dir.write("it.toml", &format!("{WEB}faults = [{CRASH}, {ERRORS}, {PACKET_LOSS}]"));
    let [one, four] = [1, 4].map(|threads| {
        dir.run(&format!("run it.toml --replications 3 --sensitivity off --threads {threads} --out out"));
        let result: Value = serde_json::from_str(&dir.read("out/result.json")).expect("a result");
        (result["diagnosis"].clone(), dir.read("out/record.json"))
    });
    assert!(one == four && one.0[0]["experiment"].is_object());
    let stored = reports::Report::from_json(&one.1).expect("a record");
    assert_eq!(stored.answer().named["diagnosis"], one.0);
}

#[test]
#[ignore = "slow"]
fn outage_of_ec2_is_named_with_few_and_with_many_replications() {
    for replications in [2, 6] {
        let answer = Answer::of(LAUNCHES_FAIL, replications);
        answer.assert_says("Why All calls to the AWS ec2 API fail permanently. If that does not happen, the time lost");
        answer.assert_says("no node is launched, and new pods stay Pending");
        assert_eq!(answer.result["diagnosis"][0]["causes"][0]["cause"], "fault");
    }
}

#[test]
#[ignore = "slow"]
fn registry_outage_is_not_put_down_to_a_nat_gateway_that_no_node_uses() {
    let answer = Answer::of(REGISTRY, 6);
    answer.assert_says(
        "Public image registries are down for 18m. If that does not happen, the time lost of default/proxy",
    );
    answer.assert_lacks("NAT");
}

#[test]
#[ignore = "slow"]
fn etcd_that_loses_its_quorum_again_and_again_is_one_trigger() {
    for replications in [2, 6] {
        let answer = Answer::of(ETCD_FLAPS, replications);
        answer.assert_says("Why The etcd members are partitioned from each other for 1m, 9 times, and the traffic");
        answer.assert_says("If only one of the two happens, every request succeeds");
        answer.assert_says("etcd has lost quorum");
    }
}

#[test]
#[ignore = "slow"]
fn saturated_database_is_named_instead_of_the_hpa_of_its_caller() {
    let scenario = r#"
        duration = "12m"
        service_limits = true
        cluster.node_groups = [{ name = "main", instance_type = "m5.xlarge", desired = 3 }]
        deployments = [{ name = "api", replicas = 3, cpu = "500m", workers = 5, blocking = true, service_time = "60ms", cpu_per_request = "50ms", hpa_min = 3, hpa_max = 15, hpa_target = "40%" }]
        dependencies = [{ name = "postgres", type = "rds", workers = 20, latency = "400ms" }]
        calls = [{ from = "api", to = "postgres" }]
        load_balancers = [{ name = "api", readiness_gate = true }]
        traffic = [{ name = "api", rate = "9/s", shape = "spike", peak = "10x", at = "3m", over = "2m", duration = "5m" }]
    "#;
    let answer = Answer::of(scenario, 2);
    answer.assert_says("calls queue at postgres");
    answer.assert_lacks("HPA");
}

#[test]
#[ignore = "slow"]
fn zone_rebalancing_is_named_for_the_requests_that_it_fails() {
    let scenario = r#"
        duration = "35m"
        settled = false
        autoscaler = { kind = "cluster-autoscaler" }
        cluster.node_groups = [{ name = "main", managed = false, min = 3, desired = 9, max = 12 }]
        deployments = [
            { name = "web", replicas = 6, cpu = "1", pre_stop = "20s", node_affinity = ["topology.kubernetes.io/zone in eu-west-1b,eu-west-1c"] },
            { name = "batch", replicas = 3, cpu = "1", node_selector = { "topology.kubernetes.io/zone" = "eu-west-1a" } },
        ]
        load_balancers = [{ name = "web", readiness_gate = true }]
        traffic = [{ name = "web", rate = "15/s" }]
        changes = [{ kind = "deployment.scale", deployment = "batch", replicas = 0, at = "3m" }]
        objectives = { "traffic.web.worst_minute" = ">= 99%" }
    "#;
    let answer = Answer::of(scenario, 6);
    answer.assert_says("An Auto Scaling group rebalances its zones (AZRebalance)");
    answer.assert_says("Do Suspend AZRebalance in main");
    answer.assert_says("In a trial with that change, the worst-minute success rate");
}

#[test]
fn rollout_whose_duration_is_judged_is_not_its_own_trigger() {
    let scenario = r#"
        duration = "12m"
        cluster.node_groups = [{ name = "main", desired = 3 }]
        deployments = [{ name = "web", replicas = 3, registry = "internet" }]
        changes = [{ kind = "deployment.update", deployment = "web", at = "2m" }]
        faults = [{ kind = "registry.outage", at = "1m", duration = "6m" }]
        objectives = { "deployments.rollout" = "<= 3m" }
    "#;
    let answer = Answer::of(scenario, 2);
    answer.assert_says("Why Public image registries are down for 6m.");
    answer.assert_says("The web image cannot be pulled: the public registry is unreachable");
    let triggers = answer.triggers();
    assert!(triggers.contains("registries are down for 6m. If that does not happen, the rollout takes"), "{triggers}");
    assert!(!triggers.contains("updated to a new image"), "{triggers}");
}

#[test]
#[ignore = "slow"]
fn nat_gateway_is_named_if_the_record_shows_that_the_pulls_fail_there() {
    let private =
        REGISTRY.replace("desired = 3 }]", "desired = 3, private = true }]\nnetwork.access = \"public-and-private\"");
    let scenario = private.replace(r#", { kind = "registry.outage", at = "3m", duration = "18m" }"#, "");
    Answer::of(&scenario, 2).assert_says("the public registry is unreachable without the NAT gateway in eu-west-1a");
    Answer::of(&scenario, 6).assert_says("Nodes cannot pull images without the only NAT gateway");
}
