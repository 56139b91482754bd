//! Tests the built-in network scenarios. Their security groups and routes must produce the behavior that each scenario
//! describes.

use crate::support::TestDir;
use serde_json::Value;

/// Runs a built-in scenario once and returns the texts of its timeline events, in order.
fn run_for_timeline(scenario: &str) -> Vec<String> {
    let dir = TestDir::new();
    let (code, _, err) = dir.run(&format!("run {scenario} --replications 1 --out out"));
    assert!(code == 0 || code == 99, "{code}: {err}");
    let record: Value = serde_json::from_str(&dir.read("out/record.json")).expect("JSON");
    let timeline = record["records"][0]["timeline"].as_array().expect("a timeline");
    timeline.iter().map(|event| event["text"].as_str().expect("a string").to_owned()).collect()
}

fn position_of(events: &[String], text: &str) -> usize {
    events.iter().position(|event| event.contains(text)).unwrap_or_else(|| panic!("{text} is not in {events:#?}"))
}

#[test]
#[ignore = "slow"]
fn locked_out_host_cannot_delete_the_cluster_until_a_rule_allows_it() {
    let events = run_for_timeline("private-endpoint-lockout");
    let order = [
        "endpoint access update from public to private begins",
        "admin host cannot reach the API server: no inbound rule of ControlPlaneSecurityGroup allows TCP 443 from",
        "admin host cannot delete the cluster",
        "security group ControlPlaneSecurityGroup allows port 443 from",
        "admin host reaches the API server and can delete the cluster",
    ];
    let positions = order.map(|text| position_of(&events, text));
    assert!(positions.is_sorted(), "{positions:?}");
    assert!(events.iter().all(|event| !event.contains("NotReady")), "nodes reach the API server by another path");
}

#[test]
#[ignore = "slow"]
fn private_cluster_without_its_nat_gateway_cannot_start_new_pods() {
    let events = run_for_timeline("nat-loss-private-cluster");
    position_of(&events, "pod is stuck in ContainerCreating");
    position_of(&events, "is unreachable: the NAT gateway");
    assert!(events.iter().all(|event| !event.contains("NotReady")), "private access keeps them Ready");
}
