//! Tests replays. A replay is the recorded state of the cluster over the course of a run, and the HTML report animates
//! it. The tests check which runs get a replay, and that each replay agrees with its run's metrics and timeline.

use crate::support::TestDir;
use ekssim::{Report, Simulation};
use serde_json::{Value, json};
use sim_eks::record::{DetailedRecord, WaitPhase};
use sim_eks::replay::{
    DatabaseStatus, EtcdRole, Limit, NodeState, NodeStatus, PodState, PodStatus, Replay, Role, Track, WorkloadKind,
    ZoneStatus,
};
use sim_eks::{Model, ModelRun, record_replay};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// One node in each zone, with free capacity.
const CLUSTER: &str = r#"
duration = "12m"
warm_up = "30s"
[cluster]
name = "shop"
region = "eu-west-1"
version = "1.35"
zones = ["a", "b", "c"]
[[cluster.node_groups]]
name = "general"
instance_type = "m5.large"
private = true
min = 3
desired = 3
max = 3
[[deployments]]
name = "web"
replicas = 6
spread_zones = true
[parameters]
node_group.replace_instances = false
placement.api_server_zones = "a,b"
placement.etcd_leader_zone = "a"
placement.controllers_zone = "b"
"#;
const NAT_IN_EACH_ZONE: &str = "[network]\nnat = \"HighlyAvailable\"\n";
const ZONE_A_POWER_LOSS: &str = "[[faults]]\nkind = \"zone.power_loss\"\nzone = \"a\"\nat = \"1m\"\n";
const GENEROUS_REPLAY_SIZE_LIMIT: usize = 1_000_000;

fn simulation(dir: &TestDir, parts: &[&str]) -> Simulation {
    dir.write("s.toml", &format!("{CLUSTER}{}", parts.concat()));
    Simulation::new(dir.path().join("s.toml").to_string_lossy()).threads(1)
}

fn model(parts: &[&str], sets: &[&str]) -> Arc<Model> {
    let dir = TestDir::new();
    Arc::new(sets.iter().fold(simulation(&dir, parts), |all, set| all.set(*set)).load().expect("a model"))
}

fn run_with_replay(model: &Arc<Model>, bytes_max: usize) -> (DetailedRecord, Replay) {
    let (record, replay) = record_replay(model, 1, 0, bytes_max, &AtomicBool::new(false)).expect("a run");
    assert_eq!(replay.invalid_part(), None);
    (record, replay)
}

fn state_at<T>(track: &Track<T>, seconds: u64) -> &T {
    track.at(seconds * 1000).expect("a state")
}

fn count_nodes(replay: &Replay, seconds: u64, predicate: impl Fn(&NodeState) -> bool) -> u32 {
    let listed = replay.nodes.iter().filter(|node| node.states.at(seconds * 1000).is_some_and(&predicate)).count();
    let rows = replay.node_counts.iter().filter(|row| predicate(&row.state));
    listed as u32 + rows.filter_map(|row| row.counts.at(seconds * 1000)).sum::<u32>()
}

fn count_pods(replay: &Replay, seconds: u64, predicate: impl Fn(&PodState) -> bool) -> u32 {
    let states = replay.pods.iter().filter_map(|pod| pod.states.at(seconds * 1000));
    let listed = states.filter(|placement| predicate(&replay.pod_states[placement.state])).count();
    let rows = replay.pod_counts.iter().filter(|row| predicate(&replay.pod_states[row.state]));
    listed as u32 + rows.filter_map(|row| row.counts.at(seconds * 1000)).sum::<u32>()
}

/// Asserts that the node and pod counts in `replay` match the run's time series at each of `instants` (in seconds). A
/// time series stores only the mean of each time window. So each instant must be in a window during which the counts do
/// not change.
fn assert_counts_match_time_series(replay: &Replay, record: &DetailedRecord, instants: &[u64]) {
    for &seconds in instants {
        let counts = [
            ("nodes.ready", count_nodes(replay, seconds, |node| node.is_ready)),
            ("pods.serving", count_pods(replay, seconds, |pod| pod.is_serving)),
            ("pods.pending", count_pods(replay, seconds, |pod| pod.is_pending)),
        ];
        for (name, count) in counts {
            for all in [&record.series, &replay.series] {
                let series = all.iter().find(|series| series.name == name).expect(name);
                let mean = series.values[(seconds as f64 / series.window_s) as usize].expect("a value");
                assert!((mean - f64::from(count)).abs() < 1e-6, "{name} at {seconds} s: {count} against {mean}");
            }
        }
    }
}

#[test]
fn replay_of_a_zone_failure_shows_each_state_of_a_lost_pod() {
    let db =
        "[[deployments]]\nname = \"db\"\nkind = \"StatefulSet\"\nreplicas = 3\nspread_zones = true\nvolume = \"1Gi\"\n";
    let out_of_service = "[[changes]]\nkind = \"nodes.out_of_service\"\nzone = \"a\"\nat = \"8m\"\n";
    let (record, replay) = run_with_replay(
        &model(&[NAT_IN_EACH_ZONE, db, ZONE_A_POWER_LOSS, out_of_service], &[]),
        GENEROUS_REPLAY_SIZE_LIMIT,
    );
    assert!(!replay.is_aggregated && replay.limits.is_empty() && replay.pod_counts.is_empty(), "{:?}", replay.limits);
    assert_counts_match_time_series(&replay, &record, &[40, 70, 300, 700]);
    assert_eq!(replay.events, record.timeline);

    let zones = |seconds| replay.zones.iter().map(|zone| state_at(&zone.states, seconds).status).collect::<Vec<_>>();
    assert_eq!(zones(59), [ZoneStatus::Up; 3]);
    assert_eq!(zones(60), [ZoneStatus::PowerLoss, ZoneStatus::Up, ZoneStatus::Up]);
    assert_eq!(count_nodes(&replay, 70, |node| node.status == NodeStatus::Failed && node.is_ready), 1);
    assert_eq!(count_nodes(&replay, 300, |node| node.status == NodeStatus::NotReady && !node.is_ready), 1);

    let web = replay.workloads.iter().position(|workload| workload.name == "default/web").expect("web");
    assert!(replay.services.iter().any(|service| service.name == "default/web" && service.workloads == [web]));
    let replicas = [40, 300, 700].map(|seconds| *state_at(&replay.workloads[web].replicas, seconds));
    assert_eq!(replicas.map(|now| (now.serving, now.desired)), [(6, 6), (4, 6), (4, 6)]);
    // The failed zone still counts as a topology domain because its node still exists. So the spread constraint keeps
    // the replacement pods out of the other zones.
    let violates_spread = |pod: &PodState| pod.message.as_ref().is_some_and(|text| text.contains("topology spread"));
    assert_eq!([300, 700].map(|seconds| count_pods(&replay, seconds, violates_spread)), [0, 2]);
    let lost = replay.pods.iter().find(|pod| {
        pod.workload == web
            && pod.states.at(0).and_then(|placement| placement.node).is_some_and(|node| replay.nodes[node].zone == 0)
    });
    let state = |seconds| &replay.pod_states[state_at(&lost.expect("a web pod in zone a").states, seconds).state];
    assert_eq!((state(70).status, state(70).wait), (PodStatus::Lost, Some(WaitPhase::Detection)));
    assert_eq!(state(300).wait, Some(WaitPhase::Toleration));
    assert_eq!([state(470).status, state(700).status], [PodStatus::Terminating, PodStatus::Gone]);

    let waits_for_its_volume = |pod: &PodState| {
        (pod.wait, pod.volume_zone) == (Some(WaitPhase::Unschedulable), Some(0))
            && pod.message.as_ref().is_some_and(|message| message.starts_with("0/3 nodes are available"))
    };
    assert_eq!(count_pods(&replay, 700, waits_for_its_volume), 1, "{:#?}", replay.pod_states);
}

#[test]
fn etcd_election_is_recorded_between_regular_samples() {
    let (record, replay) =
        run_with_replay(&model(&[NAT_IN_EACH_ZONE, ZONE_A_POWER_LOSS], &["duration=3m"]), GENEROUS_REPLAY_SIZE_LIMIT);
    let plane = &replay.control_plane;
    let [(0, before), (60_000, during), (elected_ms, after)] = plane.etcd.changes() else { panic!("{:?}", plane.etcd) };
    assert!(before.has_leader && during.has_quorum && !during.has_leader && after.has_leader);
    let election = record.measures.iter().find(|metric| metric.name == "etcd.election").and_then(|it| it.value);
    let late_ms = (elected_ms - 60_000) as f64 - 1000.0 * election.expect("an election");
    assert!((0.0..=100.0).contains(&late_ms), "{late_ms}");
    let roles = |seconds| plane.etcd_members.iter().map(|it| state_at(&it.states, seconds).role).collect::<Vec<_>>();
    assert_eq!(roles(59), [EtcdRole::Leader, EtcdRole::Follower, EtcdRole::Follower]);
    assert!(roles(70)[0] == EtcdRole::Down && roles(70).contains(&EtcdRole::Leader));
    assert_eq!(state_at(&plane.controllers_leader, 59).map(|server| plane.servers[server].zone), Some(1));
}

#[test]
fn losing_the_single_nat_gateway_blocks_the_paths_of_other_zones() {
    let (_, replay) = run_with_replay(
        &model(&["[network]\nnat = \"Single\"\n", ZONE_A_POWER_LOSS], &["duration=3m"]),
        GENEROUS_REPLAY_SIZE_LIMIT,
    );
    let [gateway] = &replay.network.nat_gateways[..] else { panic!("{:?}", replay.network.nat_gateways) };
    assert_eq!((gateway.zone, &state_at(&gateway.states, 0).used_by[..]), (0, &[0, 1, 2][..]));
    assert!(state_at(&gateway.states, 59).is_up && !state_at(&gateway.states, 60).is_up);
    let path = replay.network.paths.iter().find(|path| path.client.is_none() && path.zone == Some(2)).expect("a path");
    let (before, after) = (state_at(&path.states, 59), state_at(&path.states, 170));
    assert!(before.is_open && !before.is_private && before.nat_gateway == Some(0) && before.reason.is_none());
    assert!(!after.is_open && after.reason.as_ref().is_some_and(|reason| reason.contains("NAT gateway")), "{after:?}");
}

#[test]
fn recording_a_replay_with_traffic_does_not_change_the_results() {
    let traffic = r#"
[[load_balancers]]
name = "web"
service = "web"
type = "alb"
[[traffic]]
name = "web"
rate = "5/s"
[[dependencies]]
name = "orders"
type = "rds-multi-az"
zone = "a"
standby_zones = ["b"]
[[calls]]
from = "web"
to = "orders"
"#;
    let model = model(&[NAT_IN_EACH_ZONE, traffic, ZONE_A_POWER_LOSS], &["duration=5m"]);
    let (recorded, replay) = run_with_replay(&model, GENEROUS_REPLAY_SIZE_LIMIT);
    let plain = sim_study::recorded::<ModelRun>((&model, 1), 0, None, &AtomicBool::new(false)).expect("a run");
    assert!(recorded == plain && replay.run.digest == plain.digest.to_string());

    let healthy = |seconds| state_at(&replay.load_balancers[0].targets, seconds).healthy.clone();
    assert_eq!([healthy(50), healthy(65), healthy(200)], [[2, 2, 2], [2, 2, 2], [0, 2, 2]]);
    let database = &replay.databases[0];
    assert_eq!(database.instances, ["eu-west-1a", "eu-west-1b"]);
    let states = [50, 70, 299].map(|seconds| *state_at(&database.states, seconds)).map(|now| (now.status, now.primary));
    let (available, failing_over) = (DatabaseStatus::Available, DatabaseStatus::FailingOver);
    assert_eq!(states, [(available, Some(0)), (failing_over, Some(0)), (available, Some(1))]);
}

#[test]
fn oversized_replay_is_aggregated_and_keeps_its_totals() {
    let small =
        |index| format!("[[deployments]]\nname = \"app-{index}\"\nreplicas = 2\ncpu = \"1m\"\nmemory = \"1Mi\"\n");
    let many: String = (0..20).map(small).collect();
    let objective = "[objectives]\n\"workload.web.recovery\" = \"<= 10m\"\n";
    let model = model(&[NAT_IN_EACH_ZONE, &many, ZONE_A_POWER_LOSS, objective], &[]);
    let bytes = |replay: &Replay| serde_json::to_string(replay).expect("JSON").len();
    let (record, listed) = run_with_replay(&model, GENEROUS_REPLAY_SIZE_LIMIT);
    let (_, merged) = self::run_with_replay(&model, bytes(&listed) - 9_000);
    assert!(merged.is_aggregated && merged.pods.is_empty() && merged.nodes.is_empty());
    assert!(bytes(&merged) <= bytes(&listed) - 9_000, "{} of {}", bytes(&merged), bytes(&listed));

    let others = merged.workloads.last().expect("workloads");
    let count = (listed.workloads.len() + 1 - merged.workloads.len()) as u64;
    assert_eq!(others.kind, WorkloadKind::Others, "{:?}", merged.limits);
    assert!(merged.limits.contains(&Limit::MergedWorkloads { count }), "{:?}", merged.limits);
    assert!(merged.limits.contains(&Limit::Aggregated { nodes: 3, pods: listed.pods.len() as u64 }));
    let web = merged
        .services
        .iter()
        .find(|service| service.name == "default/web")
        .expect("a service with an objective is not merged");
    assert_eq!(merged.workloads[web.workloads[0]].name, "default/web");

    let instants = [40, 80, 320, 680];
    assert_counts_match_time_series(&merged, &record, &instants);
    for seconds in instants {
        let serving = merged.workloads.iter().filter_map(|it| it.replicas.at(seconds * 1000)).map(|now| now.serving);
        assert_eq!(serving.sum::<u32>(), count_pods(&listed, seconds, |pod| pod.is_serving));
        let is_tolerating = |pod: &PodState| pod.wait == Some(WaitPhase::Toleration);
        assert_eq!(count_pods(&merged, seconds, is_tolerating), count_pods(&listed, seconds, is_tolerating));
    }
}

#[test]
fn replay_of_thousands_of_pods_stores_only_counts() {
    let model = model(
        &[NAT_IN_EACH_ZONE, ZONE_A_POWER_LOSS],
        &[
            "duration=90s",
            "nodes=150",
            "deployments.0.replicas=3000",
            "deployments.0.cpu=10m",
            "deployments.0.memory=10Mi",
        ],
    );
    let (record, replay) = run_with_replay(&model, GENEROUS_REPLAY_SIZE_LIMIT);
    assert!(matches!(replay.limits[..], [Limit::Aggregated { nodes: 150, pods: 3001.. }]), "{:?}", replay.limits);
    assert!(replay.pods.is_empty() && replay.pod_counts.len() < 50);
    assert_counts_match_time_series(&replay, &record, &[40, 60, 80]);
    assert_eq!(count_nodes(&replay, 80, |node| node.status == NodeStatus::Failed), 50);
}

#[test]
fn replay_shows_the_control_plane_only_after_its_creation() {
    let (_, replay) = run_with_replay(
        &Arc::new(Simulation::new("create-managed").load().expect("a model")),
        GENEROUS_REPLAY_SIZE_LIMIT,
    );
    let created_ms = replay.control_plane.etcd.changes()[0].0;
    let first_node_ms = replay.nodes.iter().map(|node| node.states.changes()[0].0).min().expect("nodes");
    assert!((300_000..first_node_ms).contains(&created_ms), "{created_ms} and {first_node_ms}");
    assert!(replay.control_plane.servers.iter().all(|server| server.states.at(created_ms - 1).is_none()));
    assert!(replay.network.paths.iter().all(|path| path.states.at(created_ms - 1).is_none()));
}

/// Runs a short zone failure scenario seven times and returns the report. The etcd election time differs from run to
/// run. The scenario has one variant, with a longer election timeout.
fn etcd_election_report(threads: usize) -> Report {
    let rest = "[objectives]\n\"etcd.election\" = \"<= 5s\"\n[[variants]]\nname = \"slow\"\nparameters = { etcd.election_timeout = \"3s\" }\n";
    let dir = TestDir::new();
    let simulation = simulation(&dir, &[NAT_IN_EACH_ZONE, ZONE_A_POWER_LOSS, rest]).set("duration=80s");
    simulation.replications(7).threads(threads).run().expect("a report")
}

#[test]
fn report_has_replays_of_the_median_run_the_worst_run_and_each_variant() {
    let report = etcd_election_report(1);
    let column = report.findings.total.iter().position(|metric| metric.name == "etcd.election").expect("the metric");
    let mut runs: Vec<_> = report.findings.runs.iter().map(|run| (run.values[column], run.replication)).collect();
    runs.sort_by(|a, b| a.partial_cmp(b).expect("numbers"));

    let labels: Vec<_> = report.replays.iter().map(|replay| &replay.run).collect();
    let roles: Vec<_> = labels.iter().map(|run| (run.role, run.variant.as_deref())).collect();
    assert_eq!(roles, [(Role::Representative, None), (Role::Worst, None), (Role::Paired, Some("slow"))], "{runs:?}");
    let shown: Vec<_> =
        labels.iter().map(|run| (run.metric.as_ref().and_then(|it| it.value), run.replication)).collect();
    let paired = report.variants[0].findings.runs[runs[3].1 as usize].values[column];
    assert_eq!(shown, [runs[3], runs[6], (paired, runs[3].1)]);
    assert!(labels.iter().all(|run| run.zone.as_deref() == Some("eu-west-1a")));

    let json = report.to_json();
    assert_eq!(json, etcd_election_report(2).to_json());
    assert_eq!(Report::from_json(&json).expect("a record").replays, report.replays);
}

#[test]
fn replay_of_a_missed_verdict_shows_a_run_that_misses() {
    // The only replica is in the failed zone in about a third of the runs, so the median run has no outage.
    let rest = "[[deployments]]\nname = \"db\"\nreplicas = 1\n[service_limits]\nother = \"30s\"\n";
    for zone in ["a", "every"] {
        let dir = TestDir::new();
        let simulation = simulation(&dir, &[NAT_IN_EACH_ZONE, ZONE_A_POWER_LOSS, rest]).set("duration=2m");
        let simulation = simulation.set("objectives={ \"workload.db.downtime\" = \"<= 1s in 100% of runs\" }");
        let report = simulation.set(format!("faults.0.zone={zone}")).replications(7).run().expect("a report");
        assert!(reports::verdict(&report).missed);
        let metric = report.replays[0].run.metric.as_ref().expect("a metric");
        let column = report.findings.total.iter().position(|it| it.name == metric.name).expect("the metric");
        let harmless = report.findings.runs.iter().filter(|run| run.values[column] == Some(0.0)).count();
        assert!(harmless >= 4 && metric.value > Some(0.0), "{zone}: {harmless} harmless runs, {metric:?}");
    }
}

#[test]
fn replay_shows_the_stated_outage_although_another_metric_decides() {
    let rest = "[[deployments]]\nname = \"db\"\nreplicas = 1\n[objectives]\n\"api.availability\" = \">= 1%\"\n";
    for seed in 1..=4 {
        let dir = TestDir::new();
        let simulation = simulation(&dir, &[NAT_IN_EACH_ZONE, ZONE_A_POWER_LOSS, rest]).set("duration=2m");
        let report = simulation.set("faults.0.zone=every").seed(seed).replications(5).run().expect("a report");
        assert_eq!(report.blast_radius.down[0].name, "default/db");
        let db = report.replays[0].workloads.iter().find(|it| it.name == "default/db").expect("the workload");
        assert_eq!(state_at(&db.replicas, 110).serving, 0, "seed {seed}");
        assert_eq!(Report::from_json(&report.to_json()).expect("a record").replay_outages, report.replay_outages);
    }
}

#[test]
fn corrupt_replay_is_an_error_but_a_missing_one_is_not() {
    let dir = TestDir::new();
    let report = simulation(&dir, &[NAT_IN_EACH_ZONE]).set("duration=60s").replications(1).run().expect("a report");
    let mut whole: Value = serde_json::from_str(&report.to_json()).expect("JSON");
    let damages = [
        ("/pods/0/workload", json!(99), "`pods`"),
        ("/pods/0/states/0/1/node", json!(3), "`pods`"),
        ("/nodes/0/zone", json!(9), "`nodes`"),
        ("/control_plane/controllers_leader/0/1", json!(7), "`controllers_leader`"),
        ("/zones/0/states/0/0", json!(61_000), "`zones`"),
        ("/interval_ms", json!(0), "`times`"),
    ];
    for (path, value, part) in damages {
        let mut damaged = whole.clone();
        *damaged["replays"][0].pointer_mut(path).expect(path) = value;
        let error = Report::from_json(&damaged.to_string()).expect_err(path).to_string();
        assert!(error.contains(part), "{path}: {error}");
    }
    whole.as_object_mut().expect("an object").remove("replays");
    assert!(Report::from_json(&whole.to_string()).expect("a record").replays.is_empty());
}
