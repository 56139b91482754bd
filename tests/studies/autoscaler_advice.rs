//! Tests that the diagnosis and the advice for topology spread and capacity problems take the cluster's node autoscaler
//! into account.

use crate::studies::{Remedy, remedies_for};
use crate::tests::support::TestDir;

const ZONE_OUTAGE_SCENARIO: &str = "duration = '20m'
warm_up = '1m'
clients = []
faults = [{ kind = 'zone.power_loss', zone = 'a', at = '2m' }]
objectives = { 'workload.web.recovery' = '<= 10m', 'workload.web.downtime' = '<= 1m' }
";
const SYSTEM_NODE_GROUP: &str =
    "cluster.node_groups = [{ name = 'system', desired = 3, taints = ['CriticalAddonsOnly:NoSchedule'] }]\n";
const KARPENTER: &str = "autoscaler = { kind = 'karpenter', cpu = '100m' }
node_pools = [{ name = 'apps', cpu_limit = 100, requirements = ['node.kubernetes.io/instance-type in m5.large'] }]
";
const CLUSTER_AUTOSCALER: &str = "autoscaler = { kind = 'cluster-autoscaler', replicas = 2 }\n";
const STRICT_ZONE_SPREAD: &str =
    "topology_spread = [{ topology_key = 'topology.kubernetes.io/zone', node_taints_policy = 'Honor' }]";
const SCHEDULE_ANYWAY: &str = "deployments.default/web.topology_spread.0.when_unsatisfiable=ScheduleAnyway";

fn scenario_dir(cluster: &str, web: &str) -> TestDir {
    let dir = TestDir::new();
    dir.write(
        "case.toml",
        &format!("{ZONE_OUTAGE_SCENARIO}{cluster}\ndeployments = [{{ name = 'web', cpu = '1', {web} }}]"),
    );
    dir
}

fn karpenter_scenario_dir(web: &str) -> TestDir {
    scenario_dir(&format!("{SYSTEM_NODE_GROUP}{KARPENTER}"), web)
}

fn remedies(dir: &TestDir) -> Vec<Remedy> {
    let scenario = crate::Simulation::new(dir.path().join("case.toml").to_string_lossy());
    remedies_for(&scenario.load().expect("a valid scenario"))
}

/// Returns the `--set` arguments that contain `text`, from all remedies that are offered for the scenario in `dir`.
fn remedy_settings_containing(dir: &TestDir, text: &str) -> Vec<String> {
    remedies(dir).into_iter().flat_map(|remedy| remedy.sets).filter(|set| set.contains(text)).collect()
}

fn run_and_read_summary(dir: &TestDir, options: &str) -> String {
    dir.run(&format!("run case.toml --replications 1 --quiet --out out {options}"));
    dir.read("out/summary.txt").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn strict_spread_rather_than_node_pool_limits_is_blamed_for_pending_pods() {
    let text = run_and_read_summary(&karpenter_scenario_dir(&format!("replicas = 3, {STRICT_ZONE_SPREAD}")), "");
    let why = "why: Karpenter launches no node for web: its topology spread constraint (maxSkew 1, DoNotSchedule) still \
               counts eu-west-1a, which has failed";
    assert!(text.contains(why), "{text}");
}

#[test]
fn pool_limit_stays_the_cause_if_the_spread_does_not_need_the_failed_zone() {
    let dir = karpenter_scenario_dir(&format!("replicas = 2, {STRICT_ZONE_SPREAD}"));
    let text = run_and_read_summary(&dir, "--set node_pools.apps.cpu_limit=2");
    assert!(text.contains("NodePool apps is at its limits") && !text.contains("still counts"), "{text}");
}

#[test]
fn schedule_anyway_is_the_question_for_a_strict_spread_on_karpenter() {
    let dir = karpenter_scenario_dir("replicas = 3, spread_zones = true");
    assert_eq!(remedy_settings_containing(&dir, "web.topology_spread.0.node_taints_policy"), Vec::<String>::new());
    let (_, out, errors) = dir.run("advise case.toml --replications 2 --format json");
    let advice = serde_json::from_str::<serde_json::Value>(&out).expect("JSON");
    assert!(!advice["remedies"].to_string().contains(SCHEDULE_ANYWAY), "{out}{errors}");
    assert!(advice["questions"][0]["set"].to_string().contains(SCHEDULE_ANYWAY), "{}", advice["questions"]);
}

#[test]
fn required_zone_spread_is_offered_only_if_the_autoscaler_can_satisfy_it() {
    let group = |name: &str, zones: &str| format!("{{ name = '{name}', desired = 3, max = 9, zones = [{zones}] }}");
    let spanning = format!("cluster.node_groups = [{}]\n", group("general", "'a', 'b', 'c'"));
    let zonal = ["a", "b", "c"].map(|zone| group(zone, &format!("'{zone}'"))).join(", ");
    let karpenter = format!("{SYSTEM_NODE_GROUP}{KARPENTER}");
    for (cluster, replicas, expected) in [
        (karpenter.clone(), 3, &["ScheduleAnyway"][..]),
        (karpenter.clone(), 2, &["ScheduleAnyway", "Honor"]),
        (karpenter, 1, &["ScheduleAnyway"]),
        (format!("{spanning}{CLUSTER_AUTOSCALER}"), 3, &["ScheduleAnyway"]),
        (format!("{spanning}{CLUSTER_AUTOSCALER}"), 2, &["Honor"]),
        (format!("cluster.node_groups = [{zonal}]\n{CLUSTER_AUTOSCALER}"), 3, &["Honor"]),
        (spanning, 3, &["Honor"]),
    ] {
        let sets = remedy_settings_containing(
            &scenario_dir(&cluster, &format!("replicas = {replicas}")),
            "web.topology_spread.0",
        );
        let policies = sets.iter().filter(|set| !set.contains("topology_key") && !set.contains("same_revision"));
        let values: Vec<&str> = policies.filter_map(|set| set.rsplit('=').next()).collect();
        assert_eq!(values, expected, "{replicas} replicas in {cluster}");
    }
}

#[test]
fn capacity_remedies_target_only_the_node_group_or_pool_that_runs_the_pods() {
    let on_pool = karpenter_scenario_dir("replicas = 3");
    assert_eq!(remedy_settings_containing(&on_pool, "cluster.node_groups"), Vec::<String>::new());
    assert_eq!(remedy_settings_containing(&on_pool, "node_pools.apps.cpu_limit"), ["node_pools.apps.cpu_limit=200"]);
    assert_eq!(remedy_settings_containing(&on_pool, "capacity_buffers").len(), 1);

    let auto_mode = scenario_dir("autoscaler.kind = 'auto-mode'\ncluster.node_groups = []", "replicas = 3");
    assert_eq!(remedy_settings_containing(&auto_mode, "capacity_buffers"), Vec::<String>::new());

    let group = "cluster.node_groups = [{ name = 'general', desired = 3 }]\n";
    let raises_maximum = |autoscaler: &str| {
        let remedies = remedies(&scenario_dir(&format!("{group}{autoscaler}"), "replicas = 3"));
        remedies.iter().any(|remedy| remedy.name.starts_with("set a higher maximum size"))
    };
    assert!(raises_maximum(CLUSTER_AUTOSCALER) && !raises_maximum(""));
}

#[test]
fn autoscaled_group_is_not_extended_to_all_zones_if_its_pods_have_volumes() {
    let cluster = format!(
        "cluster.node_groups = [{{ name = 'general', desired = 2, max = 9, zones = ['a'] }}]\n{CLUSTER_AUTOSCALER}"
    );
    let stateless = scenario_dir(&cluster, "replicas = 2");
    let extension = remedies(&stateless).into_iter().find(|remedy| remedy.name.starts_with("run nodes in every zone"));
    assert!(extension.expect("the remedy is offered").sets.contains(&"cluster.node_groups.general.min=3".to_owned()));
    let stateful = scenario_dir(&cluster, "replicas = 2, kind = 'StatefulSet', volume = '1Gi'");
    assert_eq!(remedy_settings_containing(&stateful, "general.zones"), Vec::<String>::new());
}

/// Runs `advise` on a scale-out without a fault. Asserts that the advice meets the objective, and returns its settings.
#[track_caller]
fn advice_for_scale_out(cluster: &str, web: &str, replicas: u32) -> String {
    let dir = TestDir::new();
    let head = "duration = '12m'\nwarm_up = '1m'\nclients = []\nobjectives = { 'pods.pending.end' = '<= 0' }\n";
    dir.write("case.toml", &format!("{head}{cluster}\ndeployments = [{{ name = 'web', replicas = 0, {web} }}]"));
    let change = format!("--change deployment.scale,name=web,replicas={replicas},at=2m");
    let (_, out, errors) = dir.run(&format!("advise case.toml {change} --replications 2 --format json"));
    let advice = serde_json::from_str::<serde_json::Value>(&out).expect("JSON");
    assert_eq!(advice["advised"]["verdict"], "met", "{:#}{errors}", advice["answer"]);
    advice["remedies"][0]["set"].to_string()
}

#[test]
#[ignore = "slow"]
fn limits_in_the_flags_of_the_cluster_autoscaler_are_raised() {
    for (flag, expected) in [
        ("nodes = ['2:4:general']", "autoscaler.nodes="),
        ("max_nodes_total = 4", "autoscaler.max_nodes_total=null"),
        ("cores_total = '0:8'", "autoscaler.cores_total=null"),
        ("cores_total = '4:8'", "autoscaler.cores_total=4:320000"),
    ] {
        let group = "cluster.node_groups = [{ name = 'general', desired = 3, max = 9 }]";
        let cluster = format!("{group}\nautoscaler = {{ kind = 'cluster-autoscaler', {flag} }}");
        let sets = advice_for_scale_out(&cluster, "cpu = '1200m'", 6);
        assert!(sets.contains(expected), "{flag}: {sets}");
    }
}

#[test]
fn cluster_wide_limit_is_kept_if_a_higher_group_maximum_is_enough() {
    let group = "cluster.node_groups = [{ name = 'general', desired = 3, max = 4 }]";
    let cluster = format!("{group}\nautoscaler = {{ kind = 'cluster-autoscaler', cores_total = '0:400' }}");
    let sets = advice_for_scale_out(&cluster, "cpu = '1200m'", 6);
    assert!(sets.contains("general.max=") && !sets.contains("cores_total"), "{sets}");
}

#[test]
fn group_that_the_cluster_autoscaler_does_not_know_gets_tags() {
    let autoscaler =
        "autoscaler = { kind = 'cluster-autoscaler', discovery_tags = ['k8s.io/cluster-autoscaler/enabled'] }";
    for tags in ["team = 'a'", "'k8s.io/cluster-autoscaler/enabled' = 'true'"] {
        let batch = format!(
            "name = 'batch', desired = 0, max = 5, managed = false, labels.role = 'batch', tags = {{ {tags} }}"
        );
        let cluster =
            format!("cluster.node_groups = [{{ name = 'general', desired = 2 }}, {{ {batch} }}]\n{autoscaler}");
        let sets = advice_for_scale_out(&cluster, "cpu = '1', node_selector.role = 'batch'", 2);
        assert!(sets.contains("node-template/label/role"), "{sets}");
        assert_eq!(sets.contains("cluster-autoscaler/enabled"), tags.starts_with("team"), "{sets}");
    }
}

#[test]
fn maximum_is_not_raised_for_a_group_that_the_cluster_autoscaler_does_not_find() {
    let cluster = "cluster.node_groups = [{ name = 'general', desired = 3, max = 4 }]
        autoscaler = { kind = 'cluster-autoscaler', discovery_tags = [] }";
    let remedies = remedies(&scenario_dir(cluster, "replicas = 3"));
    assert!(!remedies.iter().any(|remedy| remedy.name.starts_with("set a higher maximum size")), "{remedies:?}");
}

#[test]
fn dns_policy_default_is_offered_only_if_the_autoscaler_needs_cluster_dns() {
    assert_eq!(
        remedy_settings_containing(&karpenter_scenario_dir("replicas = 3"), "dns_policy"),
        ["autoscaler.dns_policy=Default"]
    );
    let independent = KARPENTER.replace("cpu = '100m'", "dns_policy = 'Default'");
    assert_eq!(
        remedy_settings_containing(
            &scenario_dir(&format!("{SYSTEM_NODE_GROUP}{independent}"), "replicas = 3"),
            "dns_policy"
        ),
        Vec::<String>::new()
    );
}

#[test]
fn max_pods_above_the_ip_capacity_is_fixed_by_prefix_delegation_or_a_lower_limit() {
    let group = "cluster.node_groups = [{ name = 'general', desired = 2, allocatable = { 'm5.large' = 'pods=110' } }]";
    let sets = advice_for_scale_out(group, "cpu = '10m', memory = '16Mi'", 70);
    assert!(sets.contains("vpc_cni.prefix_delegation=true"), "{sets}");
    let lowered = remedy_settings_containing(&scenario_dir(group, "replicas = 3"), "allocatable");
    assert!(matches!(&lowered[..], [set] if set.ends_with(",pods=29")), "{lowered:?}");
    let pool = KARPENTER.replace("cpu_limit = 100", "max_pods = 110");
    assert_eq!(
        remedy_settings_containing(&scenario_dir(&format!("{SYSTEM_NODE_GROUP}{pool}"), "replicas = 3"), "max_pods"),
        ["node_pools.apps.max_pods=null"]
    );
}
