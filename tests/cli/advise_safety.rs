//! Tests that advice is safe to follow, reaches every service that has a fix, and claims only what the runs show.

use crate::support::TestDir;
use serde_json::Value;

const NODES: &str = "cluster.node_groups = [{ name = 'general', desired = 3 }]\n";
const ZONE_OUTAGE: &str = "duration = '15m'\nservice_limits = { other = '2m' }
faults = [{ kind = 'zone.cut_off', zone = 'every', at = '1m' }]\n";
const ETCD: &str = "{ name = 'etcd', kind = 'StatefulSet', replicas = 3, availability = 'quorum', votes = true, \
                    more_replicas = 'unsafe' }";

/// Runs `ekssim advise`, and returns its JSON result and all advised settings on one line.
fn advise(scenario: &str) -> (Value, String) {
    let dir = TestDir::new();
    dir.write("case.toml", scenario);
    let (code, out, err) = dir.run("advise case.toml --replications 2 --format json");
    assert_eq!(code, 0, "{err}");
    let result: Value = serde_json::from_str(&out).expect("JSON");
    let sets = result["remedies"].as_array().expect("a list").iter().map(|change| change["set"].to_string());
    let sets = sets.collect();
    (result, sets)
}

#[test]
#[ignore = "slow"]
fn unscalable_software_gets_no_more_replicas_and_unknown_software_is_named() {
    let (result, sets) = advise(&format!(
        "{ZONE_OUTAGE}{NODES}deployments = [{{ name = 'broker', more_replicas = 'unsafe' }},
{{ name = 'proxy', more_replicas = 'safe' }}, {{ name = 'a', replicas_assumed = true }}, {{ name = 'b' }},
{{ name = 'c' }}, {{ name = 'd' }}, {{ name = 'e' }}]"
    ));
    assert!(sets.contains("proxy.replicas=2") && !sets.contains("broker.replicas"), "{sets}");
    assert!(result["answer"].to_string().contains("its software is not safe to run twice"), "{}", result["answer"]);
    assert_eq!(sets.matches(".replicas=").count(), 1, "{sets}");
    let questions = result["questions"].to_string();
    assert!(
        questions.contains("check first that a, b, c, d, e can run twice") && questions.contains("what scales a,"),
        "{questions}"
    );
    assert!(!questions.contains("broker.replicas") && !sets.contains("broker.toleration"), "{questions}");
}

#[test]
#[ignore = "slow"]
fn short_summary_keeps_the_drawback() {
    let dir = TestDir::new();
    dir.write("case.toml", &format!("{ZONE_OUTAGE}{NODES}deployments = [{{ name = 'web' }}]"));
    for command in ["advise case.toml --replications 2 --brief", "run case.toml --replications 6 --brief"] {
        let text = dir.run(command).1.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("check first that web can run twice"), "{text}");
    }
}

#[test]
fn operator_pdb_is_neither_edited_nor_duplicated() {
    let (_, sets) = advise(&format!(
        "duration = '25m'\n{NODES}deployments = [{{ name = 'db', replicas = 2, labels = {{ app = 'db' }} }}]
disruption_budgets = [{{ name = 'db', selector = {{ app = 'db' }}, max_unavailable = '0', operator = 'Example' }}]
changes = [{{ kind = 'node_group.update', node_group = 'general', at = '1m' }}]
objectives = {{ 'node_groups.update' = '<= 20m' }}"
    ));
    assert!(!sets.contains("pdb_") && !sets.contains("disruption_budgets"), "{sets}");
}

#[test]
fn advice_keeps_the_private_endpoint_and_moves_the_client() {
    let (result, sets) = advise(&format!(
        "duration = '30m'\n{NODES}service_limits = true\nclients = [{{ name = 'pipeline', class = 'ci' }}]
changes = [{{ kind = 'endpoint.access', access = 'private', at = '1m' }}]"
    ));
    assert!(sets.contains("clients.pipeline.place=") && !sets.contains("access="), "{sets} {}", result["answer"]);
}

#[test]
fn host_without_an_address_is_allowed_by_its_subnet() {
    let (result, sets) = advise(&format!(
        "duration = '3m'\n{NODES}network.access = 'private'\nclients = [{{ class = 'admin', place = 'vpc' }}]
objectives = {{ 'api.availability.admin' = '>= 99%' }}"
    ));
    assert!(result["advised"]["verdict"] == "met" && !sets.contains("/32"), "{sets}");
}

#[test]
#[ignore = "slow"]
fn weakness_behind_another_gets_its_fix_if_that_is_safe() {
    // No replacement pod starts within this limit, so only a second replica in another zone can meet it.
    let outage = ZONE_OUTAGE.replace("'2m'", "'45s'");
    let (result, sets) = advise(&format!(
        "{outage}cluster.node_groups = [{{ name = 'general', desired = 3, zones = ['b'] }}]
deployments = [{{ name = 'web', more_replicas = 'safe' }}, {{ name = 'db', more_replicas = 'unsafe' }}]"
    ));
    assert!(sets.contains("general.zones=") && sets.contains("web.replicas=2"), "{sets}");
    assert!(!sets.contains("db.replicas"), "{sets}");
    assert!(result["answer"].to_string().contains("(single replica"), "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn quorum_in_two_zones_gets_a_third() {
    let (result, sets) = advise(&format!("{ZONE_OUTAGE}{NODES}cluster.zones = ['a', 'b']\ndeployments = [{ETCD}]"));
    assert!(sets.contains("cluster.zones=") && !sets.contains("etcd.replicas"), "{sets} {}", result["answer"]);
}

#[test]
fn quorum_that_a_drain_breaks_within_its_limit_gets_a_budget() {
    let (result, sets) = advise(&format!(
        "duration = '15m'\n{NODES}service_limits = true
deployments = [{{ name = 'mq', kind = 'StatefulSet', pod_management = 'Parallel', replicas = 3, \
availability = 'quorum', votes = true, host_skew = 1, readiness_initial_delay = '90s' }}]
changes = [{{ kind = 'node_group.update', node_group = 'general', at = '1m' }}]"
    ));
    assert_eq!(sets, r#"["deployments.default/mq.pdb_max_unavailable=1"]"#, "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn three_voters_for_a_small_quorum_are_a_question_unless_that_is_unsafe() {
    let member = "kind = 'StatefulSet', availability = 'quorum'";
    for masters in [1, 2] {
        let (result, sets) = advise(&format!(
            "{ZONE_OUTAGE}{NODES}deployments = [
{{ name = 'master', {member}, replicas = {masters}, votes = true, software_group = 'search' }},
{{ name = 'data', {member}, replicas = 3, votes = false, software_group = 'search' }},
{{ name = 'etcd', {member}, votes = true, more_replicas = 'unsafe' }}]"
        ));
        let answer = result["answer"].to_string();
        let asked = result["questions"].to_string();
        assert!(asked.contains("master.replicas=3") && asked.matches(".replicas=").count() == 1, "{answer}");
        assert!(!sets.contains(".replicas="), "{sets}");
        assert!(answer.contains("check first that new members of master join"), "{answer}");
    }
}

/// Returns the advice on a switch to the private endpoint. `vpc` has further keys of the eksctl file's `vpc`.
fn advise_on_endpoint_switch(vpc: &str) -> Value {
    let dir = TestDir::new();
    dir.write(
        "cluster.yaml",
        &format!(
            "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {{name: shop, region: eu-west-1}}
managedNodeGroups: [{{name: general}}]\nvpc: {{clusterEndpoints: {{publicAccess: true, privateAccess: true}}{vpc}}}\n"
        ),
    );
    let (_, out, err) = dir.run("advise private-endpoint-switch -f cluster.yaml --replications 2 --format json");
    serde_json::from_str(&out).expect(&err)
}

#[test]
#[ignore = "slow"]
fn clients_in_the_public_access_cidrs_move_into_the_vpc() {
    let result = advise_on_endpoint_switch(", publicAccessCIDRs: [203.0.113.0/24]");
    let change = result["remedies"][0].to_string();
    assert!(change.contains("move 203.0.113.0/24"), "{}", result["answer"]);
    assert!(change.contains("network.extra_cidrs=192.168.") && !change.contains("access="), "{change}");
    assert_eq!(result["advised"]["verdict"], "met");
}

#[test]
#[ignore = "slow"]
fn unknown_clients_of_an_open_endpoint_move_into_the_vpc_even_if_it_has_a_rule() {
    for (vpc, settings) in [("", 2), (", extraCIDRs: [192.168.0.0/16]", 1)] {
        let result = advise_on_endpoint_switch(vpc);
        let change = result["remedies"][0].to_string();
        assert!(change.contains("move administrators and CI"), "{}", result["answer"]);
        assert_eq!(change.matches('=').count(), settings, "{change}");
        assert_eq!(result["advised"]["verdict"], "met");
    }
}

#[test]
fn placeholder_client_in_an_unknown_subnet_gets_no_access_rule() {
    let dir = TestDir::new();
    dir.write("in.toml", &format!("{NODES}network.public_access_cidrs = ['nat-gateways']"));
    let (_, out, err) = dir.run("advise private-endpoint-switch -f in.toml --replications 2 --format json");
    let result: Value = serde_json::from_str(&out).expect(&err);
    assert_eq!(result["remedies"].as_array().map(Vec::len), Some(0), "{}", result["remedies"]);
    assert_eq!(result["answer"].to_string().matches("Check first who connects").count(), 1, "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn rollout_that_waits_for_its_own_volume_stops_the_old_pod_first() {
    let dir = TestDir::new();
    dir.write(
        "app.yaml",
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: wiki}\nspec:\n  replicas: 1
  selector: {matchLabels: {app: wiki}}\n  template:\n    metadata: {labels: {app: wiki}}\n    spec:
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers: [{name: app, image: wiki, resources: {requests: {cpu: 1200m}}}]\n",
    );
    let options = "--change deployment.update,name=wiki --set duration=25m --replications 2";
    let (_, out, err) = dir.run(&format!("advise steady-state -f app.yaml {options}"));
    assert!(
        out.contains("stop the old pods first in the rollouts of wiki") && out.contains("max_surge=0"),
        "{out}{err}"
    );
}

#[test]
fn fargate_behind_instance_targets_gets_ip_targets() {
    let (result, sets) = advise(
        "duration = '3m'\ndeployments = [{ name = 'web', replicas = 2 }]
cluster.fargate_profiles = [{ name = 'all', selectors = [{ namespace = 'default' }, { namespace = 'kube-system' }] }]
load_balancers = [{ name = 'web', target_type = 'instance' }]\ntraffic = [{ name = 'web', rate = '2/s' }]
objectives = { 'traffic.failed' = '<= 0' }",
    );
    assert_eq!(sets, r#"["load_balancers.web.target_type=ip"]"#, "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn manual_step_states_the_chosen_spread() {
    let dir = TestDir::new();
    dir.write(
        "case.toml",
        &format!("{ZONE_OUTAGE}{NODES}deployments = [{{ name = 'web', more_replicas = 'safe' }}, {{ name = 'job' }}]"),
    );
    let (code, _, err) = dir.run("advise case.toml --replications 2 --patch fix");
    assert_eq!(code, 0, "{err}");
    let guide = dir.read("fix/README.md");
    assert_eq!(guide.matches("with topologyKey topology.kubernetes.io/zone, maxSkew 1").count(), 1, "{guide}");
    assert!(guide.contains("| run 2 replicas of job") && guide.contains("check first"), "{guide}");
}

#[test]
fn advise_and_size_stop_if_the_scenario_does_not_apply() {
    let dir = TestDir::new();
    dir.write(
        "cluster.yaml",
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}
vpc: {clusterEndpoints: {publicAccess: false, privateAccess: true}}\nmanagedNodeGroups: [{name: general}]\n",
    );
    for command in ["advise", "size"] {
        let (code, out, err) = dir.run(&format!("{command} private-endpoint-switch -f cluster.yaml"));
        assert!(code != 0 && out.is_empty() && err.contains("private"), "{out}{err}");
    }
}

#[test]
#[ignore = "slow"]
fn fix_does_not_claim_a_rare_outage_that_its_runs_lack() {
    // With this seed, db exceeds its limit in the runs for the verdict, but not in the few that confirm the fix.
    let dir = TestDir::new();
    dir.write(
        "case.toml",
        &format!(
            "duration = '30m'\nservice_limits = {{ other = '10m', services = {{ web = '1m' }} }}
faults = [{{ kind = 'zone.power_loss', zone = 'every', at = '1m' }}]
{NODES}deployments = [{{ name = 'web', more_replicas = 'safe' }}, {{ name = 'db', kind = 'StatefulSet' }}]"
        ),
    );
    let text = dir.run("run case.toml --seed 2 --sensitivity off").1.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("The rarer long outages of default/db were not retested"), "{text}");
    assert!(!text.contains("every service stays within its limit"), "{text}");
}
