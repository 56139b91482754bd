//! A run receives the API load that was measured or asked for, or says that it did not.

use super::{number, study};
use crate::support::TestDir;
use serde_json::Value;

const CLUSTER: &str = "cluster = { version = '1.35', node_groups = [{ name = 'general', desired = 6 }] }";

fn run(scenario: &str, options: &str) -> Value {
    let dir = TestDir::new();
    dir.write("load.toml", &format!("{CLUSTER}\n{scenario}"));
    study(&dir, &format!("run load.toml --replications 1 --sensitivity off {options}")).1
}

#[test]
#[ignore = "slow"]
fn an_open_loop_client_reports_what_it_offered_and_what_was_served() {
    let verdict = |rate: &str, objective: &str| {
        let requests = format!("[{{ rate = '{rate}', objects = 10000, object_bytes = 5000, resource = 'secrets' }}]");
        let client =
            format!("{{ class = 'operator', name = 'load', does = 'list', count = 2, requests = {requests} }}");
        let scenario =
            format!("duration = '90s'\nwarm_up = '30s'\nclients = [{client}]\nobjectives = {{ {objective} }}");
        run(&scenario, "")["verdict"].clone()
    };
    assert_eq!(verdict("2/s", "'client.load.rate' = '>= 1.5'"), "met");
    assert_eq!(verdict("40/s", "'client.load.rate' = '>= 30'"), "missed");
    // The objective holds, but only because most of the load was not served.
    assert_ne!(verdict("40/s", "'client.load.offered' = '>= 30'"), "met");
}

#[test]
fn etcd_without_an_alarm_is_met_and_its_growth_is_extrapolated() {
    let scenario = "duration = '2h'
clients = [{ class = 'operator', name = 'pipeline', does = 'create', interval = '1728ms' }]
parameters.object_bytes.applied = 10000
objectives = { 'etcd.alarm' = '<= 0' }";
    let result = run(scenario, "");
    assert_eq!(result["verdict"], "met");
    // 50,000 objects of 10 kB a day fill 8 GB.
    assert!(["15 days", "16 days"].iter().any(|days| result.to_string().contains(days)), "{}", result["answer"]);
}

#[test]
#[ignore = "slow"]
fn measured_writes_to_nodes_load_the_api() {
    let dir = TestDir::new();
    dir.write("cluster.toml", &format!("{CLUSTER}\ndeployments = [{{ name = 'web', replicas = 2 }}]"));
    dir.write(
        "load.yaml",
        "kind: PrometheusSnapshot
version: 1
window: {start: 1790000000, end: 1790086400, step: 600, resolution: 300, peakAt: 1790040000}
queries:
- source: api-server
  measure: requests
  result: [{name: nodes, detail: PUT, scope: resource, mean: 20, peak: 1200, atPeak: 1200}]
",
    );
    let (code, result) = study(&dir, "headroom --set replications=1 -f cluster.toml -f load.yaml");
    // At the peak, ten minutes of old revisions exceed the quota.
    assert_eq!((code, number(&super::limit(&result, "etcd-size")["breaks_at"])), (99, 1.0));
    assert_eq!(result["headroom"]["busiest_client"]["name"], "writes of nodes");
}

#[test]
fn a_scale_out_has_its_cost_afterwards() {
    let scenario = "duration = '15m'
autoscaler.kind = 'karpenter'
node_pools = [{ name = 'default' }]
deployments = [{ name = 'web', replicas = 1, cpu = '1' }]
changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 100, at = '2m' }]";
    // 100 cores cost over 2,000 USD a month.
    assert_eq!(run(scenario, "--objective cost.month.end>=2000")["verdict"], "met");
}

#[test]
fn an_unknown_instance_type_is_estimated_with_a_warning() {
    let dir = TestDir::new();
    dir.write("cluster.toml", &CLUSTER.replace("desired", "instance_type = 'r9g.2xlarge', desired"));
    let (code, out, errors) = dir.run("check -f cluster.toml");
    assert!(code == 0 && out.contains("r9g.2xlarge") && out.contains("estimated"), "{out}{errors}");
}
