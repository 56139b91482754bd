//! Tests the year of `benchmark` and `availability`: its routine changes, and that the two agree.

use super::year_of;
use crate::output_formats::run_study;
use crate::support::TestDir;
use serde_json::Value;

/// One replica loses time in every incident that touches its node.
const SINGLE_REPLICA: &str = "[[deployments]]\nname = \"web\"\nreplicas = 1\ncpu = \"100m\"\nmemory = \"128Mi\"\n";

fn dir_with(architecture: &str, workloads: &str) -> TestDir {
    let (dir, path) = (
        TestDir::new(),
        format!("{}/scenarios/architectures/{architecture}.toml", crate::support::project().display()),
    );
    dir.write("it.toml", &(std::fs::read_to_string(path).unwrap() + workloads));
    dir
}

fn incident<'v>(year: &'v Value, name: &str) -> &'v Value {
    let mut incidents = year["incidents"].as_array().expect("incidents").iter();
    incidents.find(|it| it["name"] == name).unwrap_or(&Value::Null)
}

fn number(value: &Value) -> f64 {
    value.as_f64().expect("a number")
}

#[test]
#[ignore = "slow"]
fn routine_changes_are_in_the_year_and_leave_the_released_figures_alone() {
    let dir = dir_with("auto-mode", SINGLE_REPLICA);
    let result = run_study(&dir, "availability -f it.toml --replications 1 --rate zone-outage=0 --rate zone-cut-off=0");
    assert_eq!(result["ordinary_year_minutes"], 0.0);
    assert!(number(&result["whole_year"]["ordinary_year_minutes"]) > 5.0, "{}", result["whole_year"]);
    assert!(
        !result["answer"].to_string().contains("typical year has 0 s")
            && !result["rows"].to_string().contains("expiry")
    );
    // A new AMI replaces the node each week, before it can expire.
    assert_eq!(incident(&result["time_lost"], "node-upgrade")["events_a_year"], 52.0);
    assert_eq!(incident(&result["time_lost"], "node-expiry")["events_a_year"], 0.0);
    assert_eq!(incident(&result["time_lost"], "spot-interruption"), &Value::Null);
    assert_eq!(incident(&result["time_lost"], "rollout")["events_a_year"], 52.0);

    let rates = "--rate zone-outage=0 --rate zone-cut-off=0 --rate node-expiry=0 --rate node-upgrade=0 --rollouts 0";
    let without = run_study(&dir, &format!("availability -f it.toml --replications 1 {rates}"));
    assert_eq!(without["whole_year"]["ordinary_year_minutes"], 0.0);
    assert_eq!(without["minutes_a_year"], result["minutes_a_year"]);
}

#[test]
#[ignore = "slow"]
fn well_built_service_loses_nothing_in_routine_changes() {
    let spread = "zone_skew = 1\npre_stop = \"20s\"\npdb_max_unavailable = \"1\"\n";
    let dir = dir_with("spot", &(SINGLE_REPLICA.replace("replicas = 1", "replicas = 3") + spread));
    let changes = ["node-upgrade", "spot-interruption", "rollout"];
    let result = run_study(&dir, &format!("availability -f it.toml --replications 1 {}", year_of(&changes)));
    for name in changes {
        assert_eq!(incident(&result["time_lost"], name)["minutes_each"]["value"], 0.0, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn benchmark_agrees_with_availability_and_with_its_own_rows() {
    // All pods are in the first zone, and lose each of its outages to the end, whatever their placement.
    let pinned = format!("{SINGLE_REPLICA}node_selector = {{ \"topology.kubernetes.io/zone\" = \"eu-west-1a\" }}\n");
    let dir = dir_with("three-zones", &pinned);
    let benchmark = run_study(&dir, "benchmark it.toml --replications 1");
    let availability = run_study(&dir, "availability -f it.toml --replications 1");
    let (year, mut total_s) = (&benchmark["year"]["architectures"][0], 0.0);
    for own in year["incidents"].as_array().expect("incidents") {
        let other = incident(&availability["time_lost"], own["name"].as_str().expect("a name"));
        assert_eq!(own["events_a_year"], other["events_a_year"], "{own}");
        total_s += number(&own["events_a_year"]) * number(&own["each"]["mean"]["value"]);
    }
    assert!((total_s - number(&year["time_lost"]["mean"]["value"])).abs() < 0.01, "{year}");
    for name in ["zone-outage", "zone-cut-off"] {
        let expected_s = 60.0 * number(&incident(&availability["time_lost"], name)["minutes_each"]["value"]);
        let ratio = number(&incident(year, name)["each"]["mean"]["value"]) / expected_s;
        assert!(expected_s > 2_000.0 && (ratio - 1.0).abs() < 0.05, "{name}: {ratio} of {expected_s}");
    }
}

#[test]
#[ignore = "a long sweep"]
fn long_sweep_nodes_that_follow_a_daily_curve_fail_as_often_in_benchmark_as_in_availability() {
    let workloads = "[[deployments]]\nname = 'web'\nreplicas = 3\nhpa_min = 3\nhpa_max = 20\nhpa_target = '10%'\n\
        cpu = '1'\nmemory = '2Gi'\nservice_time = '500ms'\ncpu_per_request = '500ms'\n\
        [[load_balancers]]\nname = 'web'\ntype = 'alb'\n\
        [[traffic]]\nname = 'web'\nshape = 'daily'\nrate = '0.5/s'\npeak = '2/s'\n";
    let dir = dir_with("fargate", workloads);
    let others = ["zone-outage", "two-zones-lost", "zone-cut-off", "no-new-nodes", "node-upgrade", "rollout"];
    let options = format!("--replications 1 {}", others.map(|it| format!("--rate {it}=0")).join(" "));
    let benchmark = run_study(&dir, &format!("benchmark it.toml {options}"));
    let availability = run_study(&dir, &format!("availability -f it.toml {options}"));
    let [own, other] = [&benchmark["year"]["architectures"][0], &availability["time_lost"]]
        .map(|year| number(&incident(year, "node-failure")["events_a_year"]));
    assert_eq!(own, other);
}

#[test]
#[ignore = "slow"]
fn rare_incident_decides_only_at_the_rate_that_is_named() {
    let choice = |rate: &str| {
        let line =
            format!("benchmark two-zones --replications 1 {} {rate}", year_of(&["zone-outage", "two-zones-lost"]));
        run_study(&TestDir::new(), &line)["choice"].take()
    };
    assert_eq!(choice("")["misses"], false);
    let two_zones = &choice("--rate two-zones-lost=0.02")["targets"][0];
    assert_eq!([&two_zones["architecture"], &two_zones["verdict"]], ["two-zones", "missed"]);
    assert!(two_zones["incidents"].to_string().contains("two-zones-lost"), "{two_zones}");
}

#[test]
#[ignore = "slow"]
fn example_cluster_is_sized_for_the_given_workloads() {
    let dir = TestDir::new();
    dir.write("small.toml", &SINGLE_REPLICA.replace("replicas = 1", "replicas = 3"));
    let line = format!("benchmark three-zones -f small.toml --replications 1 {}", year_of(&[]));
    let result = run_study(&dir, &line);
    assert_eq!(result["details"][2]["rows"][0]["cells"][0]["text"], "2 m5.large", "{}", result["architectures"]);
    assert_eq!(run_study(&dir, &format!("{line} --set nodes=7"))["architectures"], Value::Null);
}

#[test]
#[ignore = "slow"]
fn upgrade_counts_although_a_budget_blocks_it_or_the_nodes_are_self_managed() {
    let upgrades_s = |workloads: &str, options: &str| {
        let line = format!("benchmark it.toml --replications 1 {options} {}", year_of(&["node-upgrade"]));
        let result = run_study(&dir_with("three-zones", workloads), &line);
        let incidents =
            ["node-upgrade", "node-drain"].map(|name| incident(&result["year"]["architectures"][0], name).clone());
        incidents.map(|it| (it["events_a_year"].as_f64(), it["each"]["mean"]["value"].as_f64()))
    };
    let [upgrade, drain] = upgrades_s(&format!("{SINGLE_REPLICA}pdb_min_available = \"1\"\n"), "");
    assert!(upgrade.1 > Some(0.0) && drain.0.is_none(), "{upgrade:?}");
    let [upgrade, drain] = upgrades_s(SINGLE_REPLICA, "--set cluster.node_groups.general.managed=false");
    assert_eq!([upgrade.0, drain.0], [None, Some(18.0)]);
}

#[test]
#[ignore = "slow"]
fn blocked_node_pool_is_not_chosen_for_losing_nothing() {
    let dir = dir_with("auto-mode", &format!("{SINGLE_REPLICA}pdb_min_available = \"1\"\n"));
    dir.write("free.toml", &dir.read("it.toml").replace("pdb_min_available = \"1\"\n", ""));
    let result = run_study(
        &dir,
        &format!("benchmark it.toml free.toml --replications 1 {}", year_of(&["node-upgrade", "node-expiry"])),
    );
    assert_eq!(result["choice"]["architecture"], "free", "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn each_of_many_deployments_is_rolled_out() {
    let mut all = Vec::from_iter((0..20).map(|at| SINGLE_REPLICA.replace("web", &format!("web-{at:02}"))));
    all[1] += "strategy = \"Recreate\"\n";
    let none = ekssim::studies::INCIDENTS[..5].iter().chain(&["node-upgrade"]).map(|it| format!("--rate {it}=0"));
    let line = format!("availability -f it.toml --replications 1 {}", Vec::from_iter(none).join(" "));
    assert_eq!(run_study(&dir_with("three-zones", &all.concat()), &line)["whole_year"]["service"], "default/web-01");
}

#[test]
#[ignore = "slow"]
fn own_fault_is_in_the_scenarios_and_not_in_every_hour_of_the_year() {
    let dir = dir_with("three-zones", SINGLE_REPLICA);
    let line = &format!("benchmark it.toml --replications 1 {}", year_of(&["node-failure", "node-upgrade"]));
    let with_fault = run_study(&dir, &format!("{line} --fault node.stop,count=6,at=35m"));
    assert_eq!(with_fault["year"]["architectures"], run_study(&dir, line)["year"]["architectures"]);
}
