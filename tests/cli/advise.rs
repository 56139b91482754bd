//! Tests that `ekssim advise` fixes the diagnosed causes, keeps only the necessary changes, and reports the remaining
//! problems.

use crate::support::TestDir;
use serde_json::Value;

const THREE_NODE_GROUP: &str = "cluster.node_groups = [{ name = 'general', desired = 3 }]\n";
const ZONE_OUTAGE: &str = "duration = '12m'\nfaults = [{ kind = 'zone.cut_off', zone = 'every', at = '1m' }]\n";

/// The `result.json` of `ekssim advise` for a scenario.
struct AdviceJson(Value);

impl AdviceJson {
    fn for_scenario(scenario: &str) -> AdviceJson {
        AdviceJson::run_in(&TestDir::new(), scenario, "")
    }

    fn run_in(dir: &TestDir, scenario: &str, options: &str) -> AdviceJson {
        dir.write("case.toml", scenario);
        let (code, out, err) = dir.run(&format!("advise case.toml --replications 2 --format json {options}"));
        assert_eq!(code, 0, "{err}");
        AdviceJson(serde_json::from_str(&out).expect("JSON"))
    }

    fn recommended_changes(&self) -> &[Value] {
        self.0["remedies"].as_array().expect("a list")
    }

    fn advised_settings(&self) -> Vec<&str> {
        let sets = self.recommended_changes().iter().flat_map(|change| change["set"].as_array().expect("a list"));
        sets.map(|set| set.as_str().expect("a string")).collect()
    }

    fn summary_text(&self) -> String {
        let sentences = self.0["answer"].as_array().expect("a list").iter();
        sentences.map(|sentence| sentence["text"].as_str().expect("a string")).collect::<Vec<_>>().join("\n")
    }

    /// Asserts that the verdict is MET and that the advised settings are `expected`, in any order.
    #[track_caller]
    fn assert_met_with_settings(&self, expected: &[&str]) {
        let (mut found, mut expected) = (self.advised_settings(), expected.to_vec());
        found.sort_unstable();
        expected.sort_unstable();
        assert_eq!((found, self.0["advised"]["verdict"].as_str()), (expected, Some("met")), "{}", self.summary_text());
    }
}

#[test]
fn advice_adds_a_security_group_rule_for_a_blocked_admin_host() {
    AdviceJson::for_scenario(&format!(
        "duration = '3m'\n{THREE_NODE_GROUP}network.access = 'private'
clients = [{{ name = 'bastion', class = 'admin', place = 'vpc', address = '192.168.100.7', zone = 'a' }}]
objectives = {{ 'api.availability.admin' = '>= 99%' }}"
    ))
    .assert_met_with_settings(&["network.extra_cidrs=192.168.100.7/32"]);
}

#[test]
fn advice_raises_the_cpu_limit_of_only_the_throttled_workload() {
    let advice = AdviceJson::for_scenario(&format!(
        "duration = '2m'\n{THREE_NODE_GROUP}deployments = [
    {{ name = 'web', replicas = 2, cpu_limit = '130m', service_time = '30ms', cpu_per_request = '30ms' }},
    {{ name = 'idle', cpu_limit = '130m' }},
]
traffic = [{{ name = 'web', rate = '2/s', via = 'cluster-ip' }}]
objectives = {{ 'traffic.latency.p50' = '<= 50ms' }}"
    ));
    advice.assert_met_with_settings(&["deployments.default/web.cpu_limit=1000m"]);
    let change = &advice.recommended_changes()[0];
    assert!(change["cause"] == "cpu-limit" && change["drawback"].as_str().is_some_and(|text| text.contains("CPU")));
    assert!(change["usd_a_month"].as_f64().is_some_and(|usd| usd.abs() < 0.5), "{change}");
}

/// The scenario has two defects: no startup probe and no preStop hook. Without a startup probe, the liveness probe
/// kills every new pod, so the rollout never terminates an old pod. The missing preStop hook therefore has no effect
/// until the first defect is fixed.
#[test]
fn masked_cause_is_found_after_the_first_is_fixed() {
    AdviceJson::for_scenario(&format!(
        "duration = '6m'\n{THREE_NODE_GROUP}deployments = [{{ name = 'web', replicas = 2, answers_after = '50s', liveness_probe = {{}} }}]
load_balancers = [{{ name = 'web', readiness_gate = true }}]
traffic = [{{ name = 'web', rate = '5/s' }}]
changes = [{{ kind = 'deployment.update', deployment = 'web', at = '1m' }}]
objectives = {{ 'traffic.failed' = '<= 0', 'deployments.rollout' = '<= 4m' }}"
    ))
    .assert_met_with_settings(&[
        "deployments.default/web.startup_probe.period=10s",
        "deployments.default/web.startup_probe.failures=30",
        "deployments.default/web.pre_stop=35s",
"deployments.default/web.termination_grace=65s",
    ]);
}

#[test]
fn advice_raises_the_memory_request_and_adds_nodes_for_it() {
    let advice = AdviceJson::for_scenario(
        "duration = '8m'
cluster.node_groups = [{ name = 'general', instance_type = 't3.small', desired = 2 }]
deployments = [{ name = 'web', replicas = 4, memory = '64Mi', memory_used = '900Mi' }]
objectives = { 'workload.web.availability' = '>= 99.9%' }",
    );
    assert!(advice.advised_settings().contains(&"deployments.default/web.memory=960Mi"), "{}", advice.summary_text());
    assert!(
        advice.summary_text().starts_with("MET: the objectives can be met with 2 changes, for ")
            && advice.summary_text().contains("more nodes in node group general")
    );
}

#[test]
fn advice_lets_the_pdb_evict_crashing_pods() {
    AdviceJson::for_scenario(&format!(
        "duration = '25m'\n{THREE_NODE_GROUP}deployments = [{{ name = 'web', replicas = 3, pdb_max_unavailable = '1' }}]
faults = [{{ kind = 'pod.crash_loop', deployment = 'web', at = '1m' }}]
changes = [{{ kind = 'node_group.update', node_group = 'general', at = '2m' }}]
objectives = {{ 'node_groups.update' = '<= 20m' }}"
    ))
    .assert_met_with_settings(&["deployments.default/web.pdb_unhealthy_pod_eviction_policy=AlwaysAllow"]);
}

#[test]
fn services_that_go_down_get_advice_even_if_objectives_are_met() {
    let advice = AdviceJson::for_scenario(&format!(
        "{ZONE_OUTAGE}{THREE_NODE_GROUP}deployments = [{{ name = 'web', more_replicas = 'safe' }}, {{ name = 'cache', image = 'redis:7' }}]
objectives = {{ 'workload.recovery' = '<= 10m' }}"
    ));
    advice.assert_met_with_settings(&[
        "deployments.default/web.replicas=2",
        "deployments.default/web.topology_spread.0.topology_key=topology.kubernetes.io/zone",
        "deployments.default/web.topology_spread.0.node_taints_policy=Honor",
        "deployments.default/web.topology_spread.0.same_revision=true",
    ]);
    let text = advice.summary_text();
    assert!(
        text.starts_with("MET: the objectives are met, and fewer services go down")
            && text.contains("default/web stays up")
    );
    assert!(
        text.contains("remains: default/cache still goes down") && text.contains("must replicate its data"),
        "{text}"
    );
    assert_eq!(advice.recommended_changes()[0]["serves_objectives"], false);
}

#[test]
#[ignore = "slow"]
fn advice_shortens_web_and_coredns_tolerations_and_meets_the_objective_with_another_seed() {
    let dir = TestDir::new();
    let scenario = format!(
        "{ZONE_OUTAGE}{THREE_NODE_GROUP}deployments = [{{ name = 'web', replicas = 3 }}]\nobjectives = {{ 'workload.recovery' = '<= 3m' }}"
    );
    let advice = AdviceJson::run_in(&dir, &scenario, "");
    advice.assert_met_with_settings(&[
        "deployments.default/web.toleration_seconds=30",
        "deployments.kube-system/coredns.toleration_seconds=30",
    ]);
    assert_ne!(advice.0["advised"]["seed"], advice.0["seed"]);
    let (code, out, _) = dir
        .run(&format!("run case.toml --replications 2 --seed 7 --set {}", advice.advised_settings().join(" --set ")));
    assert_eq!(code, 0, "{out}");
    assert_eq!(AdviceJson::run_in(&dir, &scenario, "--threads 1").0["remedies"], advice.0["remedies"]);
}

#[test]
fn standby_database_is_not_reported_as_free() {
    let advice = AdviceJson::for_scenario(&format!(
        "{ZONE_OUTAGE}{THREE_NODE_GROUP}deployments = []\ndependencies = [{{ name = 'db', type = 'rds', zone = 'b' }}]
objectives = {{ 'dependency.db.downtime' = '<= 5m' }}"
    ));
    advice.assert_met_with_settings(&["dependencies.db.type=rds-multi-az"]);
    assert!(
        advice
            .summary_text()
            .starts_with("MET: the objectives can be met with 1 change, at a cost that is not simulated"),
        "{}",
        advice.summary_text()
    );
}

#[test]
fn eks_managed_limit_is_named_and_nothing_is_advised() {
    let advice = AdviceJson::for_scenario(&format!(
        "{ZONE_OUTAGE}{THREE_NODE_GROUP}deployments = [{{ name = 'web', replicas = 3, evicted_after = '1s' }}]
objectives = {{ 'workload.web.recovery' = '<= 20s' }}"
    ));
    let text = advice.summary_text();
    assert!(advice.advised_settings().is_empty() && text.starts_with("MISSED: no fix was found"), "{text}");
    assert!(text.contains("EKS manages this setting, and you cannot change it"), "{text}");
}

#[test]
fn set_flag_can_edit_default_coredns_and_append_a_spread_constraint() {
    let dir = TestDir::new();
    dir.write("case.toml", &format!("duration = '1m'\n{THREE_NODE_GROUP}deployments = [{{ name = 'web' }}]"));
    let scenario = ekssim::Simulation::new(dir.path().join("case.toml").to_string_lossy());
    let listed = scenario.clone().set("deployments.coredns.replicas=2").load().expect("CoreDNS can be set");
    assert_eq!(listed.deployments, scenario.load().expect("a valid scenario").deployments);
    let constraint =
        |index| scenario.clone().set(format!("deployments.web.topology_spread.{index}.topology_key=rack")).load();
    assert!(constraint(0).is_ok() && constraint(1).is_err());
}

/// While the PodDisruptionBudget blocks the node group update, no pod is evicted and all replicas stay available. Any
/// change that unblocks the update therefore lowers replica availability. `advise` must recommend the change anyway.
#[test]
#[ignore = "slow"]
fn shared_pdb_is_loosened_although_drains_then_lower_availability() {
    let dir = TestDir::new();
    let deployment = |name: &str| {
        format!(
            "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {name}}}\nspec:\n  replicas: 2
  selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: {{labels: {{app: {name}, tier: front}}}}
    spec: {{containers: [{{name: app, image: app, resources: {{requests: {{cpu: 250m}}}}}}]}}\n---\n"
        )
    };
    let budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: front}
spec: {minAvailable: 4, selector: {matchLabels: {tier: front}}}\n";
    dir.write("app.yaml", &(deployment("web") + &deployment("api") + budget));
    let scenario = format!(
        "duration = '30m'\n{THREE_NODE_GROUP}changes = [{{ kind = 'node_group.update', node_group = 'general', at = '1m' }}]
objectives = {{ 'node_groups.update' = '<= 25m', 'workload.web.availability' = '>= 99.99%' }}"
    );
    let advice = AdviceJson::run_in(&dir, &scenario, "-f app.yaml");
    let text = advice.summary_text();
    assert_eq!(
        advice.recommended_changes()[0]["name"],
        "use a less strict PodDisruptionBudget for default/front (maxUnavailable 1)",
        "{text}"
    );
    assert!(text.contains("always. Newly missed: replica availability"), "{text}");
}

#[test]
fn rollout_blocked_by_a_quota_is_open() {
    let text = AdviceJson::for_scenario(&format!(
        "duration = '3m'\n{THREE_NODE_GROUP}deployments = [{{ name = 'web', replicas = 2, cpu = '500m', max_unavailable = '0' }}]
resource_quotas = [{{ name = 'cpu', cpu = '1' }}]
changes = [{{ kind = 'deployment.update', deployment = 'web', at = '1m' }}]
objectives = {{ 'workload.downtime' = '<= 0' }}"
    ))
    .summary_text();
    assert!(text.starts_with("OPEN: A rollout does not complete in 2 of 2 runs"), "{text}");
}

#[test]
fn higher_node_group_maximum_is_not_reported_as_free() {
    let advice = AdviceJson::for_scenario(
        "duration = '8m'\ncluster.node_groups = [{ name = 'general', desired = 2, max = 2 }]
autoscaler.kind = 'cluster-autoscaler'
deployments = [{ name = 'web', replicas = 2, cpu = '1' }]
changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 3, at = '1m' }]
objectives = { 'pods.pending.end' = '<= 0' }",
    );
    assert!(
        advice
            .summary_text()
            .starts_with("MET: the objectives can be met with 1 change, at a cost that is not simulated"),
        "{}",
        advice.summary_text()
    );
}

#[test]
fn singleton_scheduler_gets_no_second_replica() {
    let advice = AdviceJson::for_scenario(&format!(
        "{ZONE_OUTAGE}{THREE_NODE_GROUP}deployments = [{{ name = 'heartbeat' }}, {{ name = 'celery-beat' }}, {{ name = 'sync', max_surge = '0' }}]
objectives = {{ 'workload.recovery' = '<= 10m' }}"
    ));
    let text = advice.summary_text();
    assert!(advice.advised_settings().is_empty(), "{text}");
    assert!(text.contains("heartbeat.replicas=2") && text.matches(".replicas=2").count() == 1, "{text}");
    assert!(text.contains("default/celery-beat") && text.contains("it must not run twice"), "{text}");
}
