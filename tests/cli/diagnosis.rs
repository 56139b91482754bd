//! Tests that the first lines of the summary name the cause of a verdict, and that `ekssim advise` names the change
//! that fixes the cause.

mod pods;
mod scheduling;

use crate::support::{TestDir, data};
use serde_json::Value;

/// Returns the quoted path of the test scenario `name`. Each of these scenarios misses its objective for exactly one
/// reason.
fn scenario_path(name: &str) -> String {
    format!("'{}'", data(&format!("causes/{name}.toml")))
}

/// Runs a command. Returns its exit code and its output up to the first empty line, joined into one line.
fn run_for_headline(dir: &TestDir, command: &str) -> (i32, String) {
    let (code, out, err) = dir.run(command);
    assert!(code == 0 || code == 99, "{command}: {err}");
    (code, out.lines().take_while(|line| !line.is_empty()).map(str::trim).collect::<Vec<_>>().join(" "))
}

fn assert_contains_all(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in: {text}"));
}

/// Asserts that `ekssim advise` reports `reason` and `remedy` for the scenario `name`. Also asserts that `ekssim run`
/// meets the objective with the advised settings.
fn assert_diagnosed_and_fixed(name: &str, reason: &str, remedy: &str) {
    let dir = TestDir::new();
    let (_, advice) = run_for_headline(&dir, &format!("advise {} --replications 2", scenario_path(name)));
    assert_contains_all(
        &advice,
        &["MET: the objectives can be met with", &format!("fix: {remedy}"), "as it is: MISSED", "never", reason],
    );
    let sets = advice.split("change: ").nth(1).and_then(|rest| rest.split(" as it is:").next()).expect("settings");
    let sets = [" question:", " remains:"].iter().fold(sets, |sets, label| sets.split(label).next().unwrap_or(sets));
    let (code, fixed) = run_for_headline(&dir, &format!("run {} --replications 1 {sets}", scenario_path(name)));
    assert!(code == 0 && fixed.contains("MET") && fixed.contains("margin to the target"), "{fixed}");
}

#[test]
#[ignore = "slow"]
fn single_nat_gateway_is_fixed_by_one_per_zone() {
    assert_diagnosed_and_fixed(
        "nat",
        "why: nodes cannot reach the API server because the only NAT gateway",
        "add a NAT gateway in each zone",
    );
}

#[test]
#[ignore = "slow"]
fn insufficient_instance_capacity_is_fixed_by_spare_nodes() {
    assert_diagnosed_and_fixed(
        "capacity",
        "gets InsufficientInstanceCapacity from EC2 for its only instance type, m5.large",
        "run more nodes in node group general",
    );
}

#[test]
fn node_group_that_the_pods_cannot_use_is_not_blamed() {
    let dir = TestDir::new();
    let batch = "[[cluster.node_groups]]\nname = 'batch'\ndesired = 12\ntaints = ['batch=true:NoSchedule']\n";
    dir.write("two.toml", &format!("{}{batch}", include_str!("../data/causes/capacity.toml")));
    assert_contains_all(
        &run_for_headline(&dir, "run two.toml --replications 1").1,
        &["why: node group general gets InsufficientInstanceCapacity"],
    );
}

#[test]
#[ignore = "slow"]
fn pdb_that_allows_no_eviction_is_fixed_by_a_looser_one() {
    assert_diagnosed_and_fixed(
        "budget",
        "the PodDisruptionBudget of web (minAvailable: 3) blocks evictions",
        "use a less strict PodDisruptionBudget for web",
    );
}

#[test]
#[ignore = "slow"]
fn ip_exhaustion_is_fixed_by_larger_subnets() {
    assert_diagnosed_and_fixed("addresses", "a subnet has run out of IP addresses", "use a larger VPC");
}

#[test]
#[ignore = "slow"]
fn registry_rate_limit_is_fixed_by_ecr() {
    assert_diagnosed_and_fixed("registry", "the public registry rate-limits", "pull images from ECR for web");
}

#[test]
#[ignore = "slow"]
fn autoscaler_outage_is_fixed_by_nodes_in_every_zone_and_the_lone_replica_is_named() {
    assert_diagnosed_and_fixed(
        "healer",
        "Cluster Autoscaler is itself down, so no node is added",
        "run nodes in every zone",
    );
    // The single zone hides that weakness, so its fix comes from the next command.
    let (_, out, _) = TestDir::new().run(&format!("advise {} --replications 3", scenario_path("healer")));
    assert_contains_all(&out, &["remains: kube-system/cluster-autoscaler", "(single replica)"]);
}

#[test]
fn advice_finds_no_fix_for_a_volume_in_the_failed_zone() {
    let (_, advice) =
        run_for_headline(&TestDir::new(), &format!("advise {} --replications 1", scenario_path("volume")));
    assert_contains_all(
        &advice,
        &["MISSED: no fix was found", "the EBS volume of db is in the failed zone eu-west-1a", "db: never"],
    );
}

#[test]
fn advice_also_fixes_a_second_cause_that_the_first_one_masks() {
    let private = "--set cluster.node_groups.general.private=true";
    let (_, advice) =
        run_for_headline(&TestDir::new(), &format!("advise {} {private} --replications 1", scenario_path("capacity")));
    assert_contains_all(
        &advice,
        &[
            "can be met with 2 changes",
            "fix: add a NAT gateway in each zone",
            "fix: run more nodes in node group general",
        ],
    );
}

#[test]
#[ignore = "slow"]
fn summary_gives_the_cause_after_the_verdict_and_the_stored_report_repeats_the_fix() {
    let dir = TestDir::new();
    let (_, out, _) = dir.run(&format!("run {} --replications 6 --out out", scenario_path("nat")));
    assert_contains_all(
        out.lines().skip(2).find(|line| !line.starts_with(' ')).expect("a line after the verdict"),
        &["why: nodes cannot reach the API server because the only NAT gateway"],
    );
    assert_contains_all(&out, &["fix: add a NAT gateway in each zone, for 68 USD a month more", "stops evicting pods"]);
    assert_contains_all(
        &run_for_headline(&dir, "report out").1,
        &["--set network.nat=HighlyAvailable", "in eu-west-1c (6 runs each)"],
    );
}

#[test]
#[ignore = "slow"]
fn met_verdict_in_one_zone_warns_about_the_zone_with_the_nat_gateway() {
    let run = |runs| {
        run_for_headline(
            &TestDir::new(),
            &format!("run {} --set faults.0.zone=b --replications {runs}", scenario_path("nat")),
        )
    };
    assert_contains_all(
        &run(6).1,
        &["but: MISSED if eu-west-1a fails instead of eu-west-1b", "the only NAT gateway, in eu-west-1a"],
    );
    assert_contains_all(&run(1).1, &["MET", "eu-west-1a, which has the only NAT gateway"]);
}

#[test]
fn each_missed_objective_has_its_own_cause() {
    let sets = [
        "network.nat=HighlyAvailable",
        "deployments.web.evicted_after=45s",
        "objectives.workload.web.recovery=<1m",
        "objectives.nodes.not_ready=<1",
        "objectives.cost.month.total=<100",
        "objectives.api.availability=>=100%",
    ];
    let (_, text) = run_for_headline(
        &TestDir::new(),
        &format!("run {} --replications 1 --set {}", scenario_path("nat"), sets.join(" --set ")),
    );
    assert_contains_all(
        &text,
        &[
            "for up to 45s",
            "node in eu-west-1a is NotReady (zone",
            "the cost comes from m5.large",
            "Requests from kubelet fail with",
        ],
    );
}

#[test]
#[ignore = "slow"]
fn quorum_survives_losing_one_of_three_zones_but_not_one_of_two() {
    let run = |zones: &str| {
        let objectives = r#"'objectives={"workload.db.serving"=">= 2 of 3"}'"#;
        run_for_headline(
            &TestDir::new(),
            &format!("run {} --replications 1 --set {objectives} --set cluster.zones={zones}", scenario_path("volume")),
        )
    };
    assert_contains_all(
        &run("a,b,c").1,
        &["MET", "66.67 % in the worst run", "majority of the replicas is always available"],
    );
    assert_contains_all(
        &run("a,b").1,
        &["MISSED", "33.33 % in the worst run", "a majority of the replicas is unavailable for 28m"],
    );
}

#[test]
#[ignore = "slow"]
fn variant_objective_affects_the_exit_code() {
    let dir = TestDir::new();
    let scenario = include_str!("../data/causes/nat.toml").split("[objectives]").next().expect("a scenario");
    for (bound, code, word) in [("10m", 0, "MET"), ("1m", 99, "MISSED")] {
        let variant_keys = format!("network.nat = 'HighlyAvailable'\nobjectives.'workload.recovery' = '<= {bound}'");
        dir.write("mine.toml", &format!("{scenario}[[variants]]\nname = 'three'\n{variant_keys}"));
        let (found, text) = run_for_headline(&dir, "run mine.toml --replications 1");
        assert_eq!(found, code, "{text}");
        assert_contains_all(
            &text,
            &[word, "with \"three\", restoring", "pods stay on an unreachable node for up to 5m"],
        );
    }
    dir.write("mine.toml", scenario);
    assert_contains_all(
        &run_for_headline(&dir, "run mine.toml --replications 1").1,
        &["takes more than 13m (not over when the run ends)", "why: nodes cannot reach the API"],
    );
}

#[test]
#[ignore = "slow"]
fn duration_metric_still_ongoing_at_the_end_misses_its_objective() {
    let second = r#"'faults=[{kind="zone.power_loss",zone="a",at="2m"},{kind="zone.power_loss",zone="b",at="2m"}]'"#;
    for (metric, set) in [("pods.ready.p99_without_room", "title=healer"), ("etcd.election", second)] {
        let sets = format!("--set {set} --set 'objectives={{\"{metric}\"=\"<= 1h\"}}'");
        assert_contains_all(
            &run_for_headline(&TestDir::new(), &format!("run {} --replications 1 {sets}", scenario_path("healer"))).1,
            &["MISSED", " more than 1", "(target <= 1h; not over when the run ends)"],
        );
    }
}

/// Two configurations that run with the same seed use the same random numbers, so run n of one can be compared with run
/// n of the other. If the runs were independent instead, the variance of the difference would be the sum of the two
/// variances.
#[test]
#[ignore = "slow"]
fn paired_differences_have_twenty_times_less_variance_than_independent_ones() {
    let recoveries = |set: &str| -> Vec<f64> {
        let (_, out, _) = TestDir::new().run(&format!(
            "run az-failure --set faults.0.zone=a --set duration=25m --replications 18 --sensitivity off --format json --set objectives={{}} {set}"
        ));
        let record: Value = serde_json::from_str(&out).expect("a record");
        let list = |key: &str| record["findings"][key].as_array().expect("a list").iter();
        let column = list("total").position(|estimate| estimate["name"] == "workload.recovery").expect("a metric");
        list("runs").map(|run| run["values"][column].as_f64().expect("a time")).collect()
    };
    let variance = |values: &[f64]| {
        let mean = values.iter().sum::<f64>() / values.len() as f64;
        values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / (values.len() - 1) as f64
    };
    let (baseline, shorter_grace) = (recoveries(""), recoveries("--set node_lifecycle.grace_period=40s"));
    let differences: Vec<f64> =
        baseline.iter().zip(&shorter_grace).map(|(baseline, shorter_grace)| shorter_grace - baseline).collect();
    let (paired, independent) = (variance(&differences), variance(&baseline) + variance(&shorter_grace));
    assert!(paired > 0.0 && independent >= 20.0 * paired, "{independent} against {paired}");
}

/// Runs a built-in scenario once, without its variants, and returns the first paragraph of the summary.
fn single_run_headline(arguments: &str) -> String {
    run_for_headline(
        &TestDir::new(),
        &format!("run {arguments} --replications 1 --sensitivity off --set variants=null"),
    )
    .1
}

#[test]
fn stuck_node_group_update_is_listed_first_in_the_verdict() {
    assert_contains_all(
        &single_run_headline("nodegroup-upgrade"),
        &["objectives; the node group update fails", "why: the PodDisruptionBudget of database"],
    );
}

#[test]
fn coredns_scaled_to_zero_is_reported_as_the_cause() {
    assert_contains_all(
        &single_run_headline("dns-outage --set traffic.web.rate=2/s"),
        &["why: CoreDNS is scaled to 0 replicas"],
    );
}

#[test]
fn failures_outside_the_window_of_an_objective_do_not_count_against_it() {
    let text = single_run_headline("dns-overload --set traffic.web.rate=2/s");
    assert_contains_all(
        &text,
        &["every request succeeds afterward", "why: none of the requests that this objective covers failed"],
    );
}

#[test]
#[ignore = "slow"]
fn briefly_not_ready_node_in_a_healthy_zone_is_not_reported_as_lost() {
    let dir = TestDir::new();
    dir.write(
        "case.toml",
        "duration = '4m'\ncluster.node_groups = [{ name = 'general', desired = 3 }]
deployments = [{ name = 'web', replicas = 2, spread_zones = true }]
faults = [{ kind = 'zone.cut_off', zone = 'b', at = '1m' }]
objectives = { 'workload.downtime' = '<= 0' }",
    );
    // This grace period, that of Kubernetes 1.31, ends before a kubelet closes a dead connection.
    let (_, text) = run_for_headline(
        &dir,
        "run case.toml --replications 18 --sensitivity off --set node_lifecycle.grace_period=40s",
    );
    assert_contains_all(&text, &["MISSED", "why: a node in a healthy zone is briefly NotReady"]);
}

#[test]
#[ignore = "slow"]
fn missing_pdb_is_not_blamed_for_a_long_wait_for_spot_capacity() {
    let dir = TestDir::new();
    dir.write(
        "case.toml",
        "duration = '12m'
cluster.node_groups = [{ name = 'general', desired = 2 }]
autoscaler.kind = 'karpenter'
node_pools = [{ name = 'spot', requirements = ['karpenter.sh/capacity-type in spot'] }]
deployments = [{ name = 'web', replicas = 2, node_selector = { 'karpenter.sh/nodepool' = 'spot' } }]
faults = [{ kind = 'capacity.shortage', at = '1m' }, { kind = 'spot.reclaim', share = '100%', at = '2m' }]
objectives = { 'workload.downtime' = '<= 0' }",
    );
    let (_, text) = run_for_headline(&dir, "run case.toml --replications 1 --sensitivity off");
    assert_contains_all(&text, &["why: both replicas of web run on one node"]);
}
