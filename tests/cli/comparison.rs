//! Tests the table of alternatives, their page, and the grid of a sweep.

use crate::short_summary::{assert_layout, part, words};
use crate::support::TestDir;
use reports::{StudyResult, Style, VerdictStatus};

const CLUSTER: &str = "cluster.node_groups = [{ name = 'general', desired = 3 }]\n";
const SCENARIO: &str = "duration = '3m'\nwarm_up = '20s'\nnetwork.nat = 'HighlyAvailable'
faults = [{ kind = 'zone.power_loss', zone = 'a', at = '30s' }]
deployments = [{ name = 'web', replicas = 3 }]\ntraffic = [{ name = 'web', rate = '5/s' }]
objectives = { 'traffic.latency.p99' = '<= 180ms', 'traffic.availability' = '>= 99.99%', 'workload.recovery' = '<= 1m' }\n";

/// Returns the result, and the blocks of its screen at 80 columns that are tables, with single spaces.
fn result_and_tables(scenario: &str, command: &str) -> (StudyResult, Vec<String>) {
    let dir = TestDir::new();
    dir.write("in.toml", &[CLUSTER, scenario].concat());
    let (code, _, errors) = dir.run(&format!("{command} --replications 1 --out out"));
    assert!(matches!(code, 0 | 99), "{errors}");
    let result = StudyResult::from_json(&dir.read("out/result.json")).expect("a result");
    let screen = screen_of(&result);
    assert_layout(&screen, 80);
    (result, screen.split("\n\n").filter(|it| it.starts_with("  ")).map(words).collect())
}

fn screen_of(result: &StudyResult) -> String {
    result.view().to_brief(Style { colour: false, width: 80 }, None)
}

#[test]
fn comparison_is_one_table_and_its_page_has_overlays_and_cost_items() {
    let long = "cluster.node_groups.general.instance_type=m5.xlarge";
    let (result, tables) =
        result_and_tables(SCENARIO, &format!("compare in.toml --try network.nat=Single --try {long}"));
    assert_eq!(result.verdict, Some(VerdictStatus::Missed));
    let [table] = &tables[..] else { panic!("{tables:#?}") };
    assert_eq!(table.matches("missed ").count(), 3, "{table}");
    for text in [long, " lost ", "p99 latency", "replicas back", "USD", "request success rate", "default/web"] {
        assert!(table.contains(text), "{text}: {table}");
    }
    let judged = part(&screen_of(&result), "Judged");
    for target in ["p99 is at most 180 ms", "at least 99.99 % of requests", "all replicas takes at most 60 s"] {
        assert!(judged.contains(target), "{target}: {judged}");
    }
    let page = result.to_html();
    assert!(page.contains("default/web: availability: today, "));
    assert!(page.contains("target 180 ms, over time"));
    for row in result.named["comparison"]["costs"]["rows"].as_array().expect("rows") {
        let usd = Vec::from_iter(row["cells"].as_array().expect("cells").iter().filter_map(|it| it["value"].as_f64()));
        let [items @ .., _other, total] = &usd[..] else { panic!("{row}") };
        assert!(items.len() >= 2, "instances and NAT gateways: {row}");
        assert!((usd.iter().sum::<f64>() - 2.0 * total).abs() < 0.01, "{row}");
    }
}

#[test]
#[ignore = "slow"]
fn variants_have_the_same_table_and_each_shows_the_service_that_it_harms() {
    let scenario = "duration = '3m'\nwarm_up = '20s'\ndeployments = [{ name = 'web' }, { name = 'pay' }]
traffic = [{ name = 'web', rate = '5/s' }, { name = 'pay', rate = '5/s' }]
faults = [{ kind = 'network.partition', deployment = 'web', at = '30s', duration = '90s' }]
variants = [{ name = 'other', faults = [{ kind = 'network.partition', deployment = 'pay', at = '30s', duration = '30s' }] }]";
    let (result, tables) = result_and_tables(scenario, "run in.toml --sensitivity off");
    assert!(result.named["comparison"]["table"]["rows"][1]["cells"][0]["value"].as_f64() > Some(10.0), "{tables:#?}");
    let note = "for requests to default/web, but with other, the time lost is that of default/pay.";
    assert!(tables.concat().contains(note), "{tables:#?}");
}

#[test]
fn comparison_of_api_load_keeps_the_figures_of_its_client() {
    let scenario = "duration = '1m'\nwarm_up = '20s'\nobjectives = { 'client.op.latency.p99' = '<= 1s' }
clients = [{ class = 'operator', name = 'op', does = 'update', rate = '5/s' }]";
    let (result, tables) = result_and_tables(scenario, "compare in.toml --try clients.0.rate=9/s");
    for text in ["served lost slow", "for requests from op to the Kubernetes API."] {
        assert!(tables[0].contains(text), "{text}: {tables:#?}");
    }
    let judged = part(&screen_of(&result), "Judged");
    assert!(judged.contains("p99 API latency for op is at most 1 s"), "{judged}");
}
