//! Tests the fault `fargate.outage`, during which Fargate launches no pod.

use crate::short_summary::words;
use crate::support::TestDir;
use serde_json::Value;

const WEB: &str = "duration = '14m'\nwarm_up = '1m'\ndeployments = [{ name = 'web', replicas = 3 }]
objectives = { 'workload.recovery' = '<= 20m' }\n";
const ON_FARGATE: &str = "cluster.fargate_profiles = \
    [{ name = 'all', selectors = [{ namespace = 'default' }, { namespace = 'kube-system' }] }]";
const ON_NODES: &str = "cluster.node_groups = [{ name = 'general', desired = 3 }]";
const OUTAGE: &str = "--fault fargate.outage,at=2m,duration=7m";
const DELETION: &str = "--fault pod.kill,deployment=web,count=1,at=3m";
/// The time from the deletion to the end of the outage.
const WAIT_S: f64 = 360.0;

struct Run {
    screen: String,
    record: Value,
}

impl Run {
    fn of(cluster: &str, flags: &str) -> Run {
        let dir = TestDir::new();
        dir.write("in.toml", &format!("{WEB}{cluster}"));
        let (code, screen, errors) =
            dir.run(&format!("run in.toml {flags} --replications 1 --sensitivity off --brief --out out"));
        assert!(matches!(code, 0 | 99), "{errors}");
        Run { screen: words(&screen), record: serde_json::from_str(&dir.read("out/record.json")).expect("a record") }
    }

    fn mean(&self, metric: &str) -> f64 {
        let mut estimates = self.record["findings"]["total"].as_array().expect("estimates").iter();
        estimates.find(|it| it["name"] == metric).and_then(|it| it["mean"].as_f64()).expect(metric)
    }
}

#[test]
fn running_pods_keep_serving() {
    let run = Run::of(ON_FARGATE, &format!("{OUTAGE} --traffic web=1/s"));
    assert_eq!(run.mean("workload.availability"), 1.0);
    assert_eq!(run.mean("traffic.availability"), 1.0);
}

#[test]
fn deleted_pod_stays_pending_while_the_outage_lasts() {
    let run = Run::of(ON_FARGATE, &format!("{OUTAGE} {DELETION} --set duration=8m30s"));
    assert_eq!(run.mean("pods.pending.end"), 1.0);
    assert_eq!(run.mean("service.web.downtime"), 0.0);
}

#[test]
fn deleted_pod_is_replaced_when_the_outage_ends() {
    let run = Run::of(ON_FARGATE, &format!("{OUTAGE} {DELETION}"));
    let recovery = run.mean("workload.web.recovery");
    assert!((WAIT_S..WAIT_S + 180.0).contains(&recovery), "{recovery}");
    assert_eq!(run.mean("pods.pending.end"), 0.0);
    assert!(run.screen.contains("Fargate has an outage"), "{}", run.screen);
}

#[test]
fn deleted_pod_is_replaced_within_two_minutes_without_an_outage() {
    let recovery = Run::of(ON_FARGATE, DELETION).mean("workload.web.recovery");
    assert!((30.0..120.0).contains(&recovery), "{recovery}");
}

#[test]
fn outage_leaves_the_verdict_open_on_a_cluster_without_fargate() {
    let screen = Run::of(ON_NODES, OUTAGE).screen;
    assert!(screen.starts_with("OPEN At 2m, a fault has no effect: nothing starts a pod on Fargate"), "{screen}");
}
