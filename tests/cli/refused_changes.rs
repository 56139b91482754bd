//! A change that has to wait for the API, and the objective on its duration.

use crate::studies::parse_json;
use crate::support::TestDir;

const SCENARIO: &str = "
duration = '15m'
warm_up = '1m'
cluster = { name = 'c', region = 'eu-west-1', zones = ['a', 'b', 'c'], node_groups = [{ name = 'general', desired = 3 }] }
deployments = [{ name = 'web', replicas = 3, cpu = '100m', memory = '128Mi' }]
";
/// The API refuses writes from 2m to about 5m.
const QUORUM_LOSS: &str =
    "--fault etcd.member_loss,zone=a,at=2m,duration=3m --fault etcd.member_loss,zone=b,at=2m,duration=3m";

fn result(dir: &TestDir, options: &str) -> serde_json::Value {
    let (code, _, errors) = dir.run(&format!("run study.toml {options} --replications 4 --sensitivity off --out out"));
    assert!(matches!(code, 0 | 99), "{options}: {errors}");
    parse_json(&dir.read("out/result.json"))
}

#[test]
#[ignore = "slow"]
fn duration_of_a_change_includes_its_wait_for_the_api() {
    for (change, metric) in [
        ("kind = 'deployment.scale', replicas = 6", "workload.growth"),
        ("kind = 'deployment.update'", "deployments.rollout"),
    ] {
        let dir = TestDir::new();
        let write = |at: &str| {
            dir.write("study.toml", &format!("{SCENARIO}changes = [{{ {change}, deployment = 'web', at = '{at}' }}]"))
        };
        let options = format!("{QUORUM_LOSS} --objective {metric}<=1m");
        write("150s");
        // The shorter run ends before the API is back.
        for duration in ["15m", "280s"] {
            let late = result(&dir, &format!("{options} --set duration={duration}"));
            assert_eq!(late["verdict"], "missed", "{metric} in {duration}");
            let mut remarks = late["short_answer"]["remarks"].as_array().expect("remarks").iter();
            let cause = remarks.find(|it| it["topic"] == "cause").expect("a cause").to_string();
            assert!(cause.contains("lost quorum") || cause.contains("refuses the change"), "{cause}");
        }
        write("12m");
        assert_eq!(result(&dir, &options)["verdict"], "met", "{metric} after the outage");
    }
}

#[test]
#[ignore = "slow"]
fn later_change_neither_overtakes_a_refused_one_nor_hides_its_wait() {
    let scale = |replicas: u32| format!("kind = 'deployment.scale', replicas = {replicas}");
    let update = || "kind = 'deployment.update'".to_owned();
    for (first, second, metric) in
        [(scale(5), scale(6), "workload.growth"), (update(), update(), "deployments.rollout")]
    {
        // The retries of the two changes come in either order.
        for (early, late) in [(150, 281), (151, 280)] {
            let dir = TestDir::new();
            let change = |keys: &str, at: u32| format!("{{ {keys}, deployment = 'web', at = '{at}s' }}");
            dir.write(
                "study.toml",
                &format!("{SCENARIO}changes = [{}, {}]", change(&first, early), change(&second, late)),
            );
            let result = result(&dir, &format!("{QUORUM_LOSS} --objective {metric}<=150s"));
            assert_eq!(result["verdict"], "missed", "{metric} at {early} s and {late} s");
            assert!(!dir.read("out/record.json").contains("scaled from 6 to 5"));
        }
    }
}
