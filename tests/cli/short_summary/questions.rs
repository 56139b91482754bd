//! The first screen answers the question that was asked, in the scenario's own words.

use super::{assert_layout, part, words};
use crate::support::TestDir;
use serde_json::Value;

/// Runs a command in a directory whose `in.toml` is `scenario`. Returns the screen and the result.
fn answer(command: &str, scenario: &str) -> (String, Value) {
    let dir = TestDir::new();
    dir.write("in.toml", scenario);
    let (code, screen, errors) = dir.run(&format!("{command} --replications 1 --brief --out out"));
    assert!(matches!(code, 0 | 99), "{command}: {errors}");
    assert_layout(&screen, 100);
    (screen, serde_json::from_str(&dir.read("out/result.json")).expect("a result"))
}

/// Returns the words of the headline and of the table.
fn headline_and_table(screen: &str) -> [String; 2] {
    let mut blocks = screen.split("\n\n");
    [blocks.next(), blocks.next()].map(|block| words(block.expect("a block")))
}

#[test]
fn labels_of_variants_are_on_the_screen_and_their_names_in_the_result() {
    let scenario = "duration = '2m'\nwarm_up = '20s'\ncluster.node_groups = [{ name = 'general', desired = 3 }]
deployments = [{ name = 'web', replicas = 3 }]
faults = [{ kind = 'pod.kill', deployment = 'web', count = 1, at = '30s' }]
base = 'plain'\nbase_label = 'three nodes'
variants = [{ name = 'roomy', label = 'a spare node', cluster.node_groups = [{ name = 'general', desired = 4 }] }]";
    let (screen, result) = answer("run in.toml --sensitivity off", scenario);
    let [headline, table] = headline_and_table(&screen);
    assert!(headline.contains("with three nodes"), "{screen}");
    assert!(table.contains(" three nodes ") && table.contains(" a spare node "), "{screen}");
    assert!(!screen.contains("plain") && !screen.contains("roomy"), "{screen}");
    assert_eq!([0, 1].map(|row| &result["comparison"]["table"]["rows"][row]["name"]), ["plain", "roomy"]);
}

#[test]
fn sweep_chooses_the_passing_row_that_costs_least_before_a_scale_out() {
    let scenario = "duration = '6m'\nwarm_up = '30s'\nautoscaler.kind = 'cluster-autoscaler'
cluster.node_groups = [{ name = 'general', desired = 3, min = 1, max = 18 }]
deployments = [{ name = 'web', replicas = 2, cpu = '1' }]
changes = [{ kind = 'deployment.scale', deployment = 'web', replicas = 15, at = '1m' }]
objectives = { 'workload.growth' = '<= 4m' }";
    let setting = "cluster.node_groups.general.instance_type";
    let (screen, result) = answer(&format!("sweep in.toml {setting}=m6g.medium,m5.xlarge,m5.large"), scenario);
    let cost = |row: usize, metric: &str| {
        let mut cells = result["rows"][row]["cells"].as_array().expect("cells").iter();
        cells.find(|it| it["measure"] == metric).and_then(|it| it["value"].as_f64()).expect(metric)
    };
    // The cheapest row misses, and the first row that passes is the cheaper one only afterward.
    assert_eq!([0, 1, 2].map(|row| &result["rows"][row]["verdict"]), ["missed", "met", "met"]);
    assert!([0, 2, 1].map(|row| cost(row, "cost.month.total")).is_sorted(), "{screen}");
    assert!(cost(1, "cost.month.end") < cost(2, "cost.month.end"), "{screen}");

    assert_eq!(result["cheapest_row"], 2);
    let [_, table] = headline_and_table(&screen);
    assert!(table.contains("met → m5.large ") && table.matches('→').count() == 1, "{screen}");
    let usd = cost(2, "cost.month.total");
    assert!(part(&screen, "Do").contains(&format!("is {setting}=m5.large, at {usd:.0} USD a month")), "{screen}");
}

#[test]
fn endpoint_switch_says_how_long_it_takes_and_that_no_prepared_client_loses_access() {
    let (screen, _) = answer("run private-endpoint-switch --sensitivity off", "");
    let [headline, table] = headline_and_table(&screen);
    assert!(headline.starts_with("MET The change of endpoint access takes 5m"), "{screen}");
    assert!(headline.contains("No client loses access to the Kubernetes API"), "{screen}");
    assert!(table.contains("longest outage") && table.contains(" bastion public private 0 s "), "{screen}");
}

#[test]
fn endpoint_switch_says_who_loses_access_for_how_long_and_why() {
    // The bastion host gets its security group rule 40 minutes after the switch starts.
    let (screen, _) = answer("run private-endpoint-switch --sensitivity off --set changes.0.at=50m", "");
    let [headline, table] = headline_and_table(&screen);
    assert!(headline.starts_with("MISSED") && headline.contains("change of endpoint access takes 5m"), "{screen}");
    assert!(headline.contains("is interrupted for up to 39m") && headline.contains("s for bastion."), "{screen}");
    assert!(table.contains(" bastion public private 39m") && table.contains(" ci public private 0 s "), "{screen}");
    assert!(part(&screen, "Why").contains("No inbound rule of ControlPlaneSecurityGroup allows TCP 443"), "{screen}");
}
