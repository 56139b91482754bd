//! Tests the diagnosis of scheduling failures, including pods that were already unschedulable before the fault.

use super::{assert_contains_all, run_for_headline};
use crate::support::TestDir;

const CLUSTER: &str = r#"
duration = "12m"
warm_up = "1m"
cluster.node_groups = [{ name = "general", instance_type = "m5.large", desired = 3 }]
faults = [{ kind = "zone.power_loss", zone = "a", at = "2m" }, { kind = "capacity.shortage", at = "2m" }]
changes = [{ kind = "nodes.out_of_service", zone = "a", at = "4m" }]
"#;

/// Runs the `CLUSTER` scenario with the extra TOML in `rest`, and returns the first paragraph of the summary.
fn summary_headline(rest: &str) -> String {
    let dir = TestDir::new();
    dir.write("case.toml", &format!("{CLUSTER}{rest}"));
    run_for_headline(&dir, "run case.toml --replications 1 --format markdown --quiet --out out");
    dir.read("out/summary.txt").lines().take_while(|line| !line.is_empty()).map(str::trim).collect::<Vec<_>>().join(" ")
}

fn stateful_set_with_volumes(name: &str) -> String {
    format!(
        r#"{{ name = "{name}", namespace = "data", kind = "StatefulSet", replicas = 3, spread_zones = true, volume = "1Gi" }}"#
    )
}

/// A workload whose node selector matches no node, so that its pods are Pending from the start.
const UNSCHEDULABLE_WORKLOAD: &str =
    r#"{ name = "web", namespace = "shop", replicas = 4, node_selector = { lane = "front" } }"#;

#[test]
#[ignore = "slow"]
fn diagnosis_ignores_a_workload_of_the_same_name_in_another_namespace() {
    let why = |other: &str| {
        let api = r#"{ name = "api", namespace = "shop", replicas = 3, cpu = "1200m", evicted_after = "30s" }"#;
        let objective = r#"objectives = { "workload.shop/api.recovery" = "<= 5m" }"#;
        let objective = if other == "api" { objective.to_owned() } else { objective.replace("shop/", "") };
        let text =
            summary_headline(&format!("deployments = [{}, {api}]\n{objective}", stateful_set_with_volumes(other)));
        text.split("why: ").nth(1).and_then(|why| why.split(" trigger: ").next()).expect("a reason").to_owned()
    };
    let same_name = why("api");
    assert!(same_name.contains("InsufficientInstanceCapacity") && !same_name.contains("volume"), "{same_name}");
    assert_eq!(same_name, why("store"));
}

#[test]
fn always_unschedulable_pods_are_not_blamed_on_the_fault() {
    let text = summary_headline(&format!(
        "deployments = [{UNSCHEDULABLE_WORKLOAD}]\nobjectives = {{ 'workload.recovery' = '<= 5m' }}"
    ));
    let why = "why: 4 pods of shop/web (nodeSelector lane=front) are unschedulable before the fault: 0/3 nodes are";
    assert_contains_all(&text, &["MISSED", why, "trigger: it hardly matters that zone eu-west-1a loses power"]);
    assert!(!text.contains("marked NotReady"), "{text}");
}

#[test]
fn met_verdict_mentions_always_unschedulable_pods() {
    let text = summary_headline(&format!(
        "service_limits = false\ndeployments = [{UNSCHEDULABLE_WORKLOAD}]\nobjectives = {{ 'api.availability' = '>= 10%' }}"
    ));
    assert_contains_all(&text, &["MET", "unhealthy: 4 pods of shop/web"]);
}

#[test]
#[ignore = "slow"]
fn diagnosis_names_and_counts_workloads_with_volumes_in_the_failed_zone() {
    let workloads = format!("{}, {}", stateful_set_with_volumes("db"), stateful_set_with_volumes("queue"));
    let rest =
        |workloads: &str| format!("deployments = [{workloads}]\nobjectives = {{ 'workload.recovery' = '<= 5m' }}");
    let volumes = "is in the failed zone eu-west-1a [also 1 other workload]";
    assert_contains_all(&summary_headline(&rest(&workloads)), &["why: the EBS volume of data/", volumes]);
    // The summary names both the unschedulable workload and the volumes, because the objective would still be missed if
    // only that workload were fixed.
    let both = summary_headline(&rest(&format!("{workloads}, {UNSCHEDULABLE_WORKLOAD}")));
    assert_contains_all(&both, &["unschedulable before the fault", "Also, the EBS volume of data/", volumes]);
}

#[test]
fn pods_that_a_quota_rejects_from_the_start_are_not_blamed_on_the_fault() {
    let text = summary_headline(
        r#"deployments = [{ name = "web", namespace = "shop", replicas = 4 }]
resource_quotas = [{ name = "team", namespace = "shop", pods = 3 }]
objectives = { "workload.availability" = ">= 99%" }"#,
    );
    assert_contains_all(&text, &["MISSED", "already before the fault, ", "exceeded quota"]);
}

#[test]
fn zonal_volume_stays_the_cause_if_another_pod_is_lost_after_the_zone_recovers() {
    let dir = TestDir::new();
    let scenario = r#"
duration = "25m"
warm_up = "1m"
cluster.node_groups = [{ name = "general", desired = 3 }]
faults = [
    { kind = "zone.power_loss", zone = "a", at = "2m", lasts = "15m" },
    { kind = "pod.kill", deployment = "web", at = "17m10s" },
]
changes = [
    { kind = "nodes.out_of_service", zone = "a", at = "4m" },
]
objectives = { "workload.recovery" = "<= 5m" }
"#;
    let web = r#"{ name = "web", replicas = 3, spread_zones = true, answers_after = "5m" }"#;
    dir.write("case.toml", &format!("{scenario}deployments = [{}, {web}]", stateful_set_with_volumes("db")));
    let (_, text) = run_for_headline(&dir, "run case.toml --replications 1");
    assert_contains_all(&text, &["why: the EBS volume of data/db is in the failed zone eu-west-1a"]);
}

#[test]
fn availability_that_was_lost_before_a_drain_is_not_blamed_on_it() {
    let dir = TestDir::new();
    let scenario = r#"
duration = "8m"
warm_up = "1m"
cluster.node_groups = [{ name = "general", desired = 3 }]
changes = [{ kind = "node.drain", node_group = "general", at = "2m" }]
objectives = { "workload.availability" = ">= 99%" }
"#;
    dir.write(
        "case.toml",
        &format!("{scenario}deployments = [{UNSCHEDULABLE_WORKLOAD}, {{ name = 'api', replicas = 3 }}]"),
    );
    let (_, text) = run_for_headline(&dir, "run case.toml --replications 1");
    assert_contains_all(
        &text,
        &["why: 4 pods of shop/web (nodeSelector lane=front) are unschedulable before the first change"],
    );
}

#[test]
#[ignore = "slow"]
fn zone_spread_constraint_is_diagnosed_in_every_syntax() {
    let host = r#"{ topology_key = "kubernetes.io/hostname", max_skew = 5 }"#;
    for spread in [
        format!("spread_zones = true, topology_spread = [{host}]"),
        format!("zone_skew = 1, topology_spread = [{host}]"),
        "spread_zones = true, host_skew = 5".to_owned(),
    ] {
        let web = format!(r#"deployments = [{{ name = "web", replicas = 6, {spread} }}]"#);
        let text = summary_headline(&format!("{web}\nobjectives = {{ 'workload.recovery' = '<= 3m' }}"));
        assert_contains_all(&text, &["the topology spread constraint of web (maxSkew 1, DoNotSchedule)"]);
    }
}

#[test]
#[ignore = "slow"]
fn unmodeled_ebs_csi_driver_is_highlighted_only_if_a_pod_mounts_a_volume() {
    // The HTML report has a list of things that the simulator does not model. The list starts with the entries that
    // affect this run.
    let is_relevant = |tables: &str| {
        let dir = TestDir::new().with_pages();
        let cluster = r#"cluster.node_groups = [{ name = "general", desired = 3 }]"#;
        dir.write("case.toml", &format!("duration = \"1m\"\nwarm_up = \"0s\"\n{cluster}\n{tables}"));
        run_for_headline(&dir, "run case.toml --replications 1 --quiet --out out");
        let page = dir.read("out/report.html");
        page.find("The pods of the EBS CSI driver").expect("the note about the omitted pods")
            < page.find("more that do not affect this run").expect("the rest")
    };
    let workload = |keys: &str| format!("deployments = [{{ name = \"db\", replicas = 1, {keys} }}]\n");
    let claim = "volume_claims = [{ name = \"data\", size = \"10Gi\" }]\n";

    assert!(is_relevant(&(workload("volume_claims = [\"data\"]") + claim)));
    assert!(is_relevant(&workload("kind = \"StatefulSet\", volume = \"1Gi\"")));
    assert!(!is_relevant(&workload("kind = \"StatefulSet\"")));
}

#[test]
fn pods_pending_before_a_dependency_fault_are_not_blamed_on_it() {
    let dir = TestDir::new();
    let scenario = r#"
duration = "5m"
warm_up = "1m"
cluster.node_groups = [{ name = "general", instance_type = "m5.large", desired = 3 }]
dependencies = [{ name = "db", type = "rds", zone = "a" }]
faults = [{ kind = "dependency.down", dependency = "db", at = "2m", lasts = "1m" }]
objectives = { "workload.availability" = ">= 99%" }
"#;
    dir.write("case.toml", &format!("{scenario}deployments = [{UNSCHEDULABLE_WORKLOAD}]"));
    assert_contains_all(
        &run_for_headline(&dir, "run case.toml --replications 1").1,
        &["are unschedulable before the fault"],
    );
}
