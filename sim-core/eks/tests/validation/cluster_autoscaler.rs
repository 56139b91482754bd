//! Validation group D8: Cluster Autoscaler's scale-up latency, its scale-down delay and its limit on NotReady nodes.

use crate::harness::{TestScenario, base_scenario, find_timeline_event, metric_value};
use crate::sources;
use crate::table::{Evidence, Tolerance, check_rows, rule_evidence};
use sim_eks::Record;
use sim_eks::plan::{Change, NodeGroup, Taint, TaintEffect, ZoneId};
use sim_kernel::{SimDuration, SimTime};

const AUTOSCALER_FAQ_EVIDENCE: Evidence = rule_evidence("D8", sources::AUTOSCALER_FAQ);
const FORMULA_EVIDENCE: Evidence = rule_evidence("D8", sources::FORMULA);

/// Returns a cluster with ten pods per node. At minute 7, the Deployment scales up so far that about a dozen more nodes
/// are needed.
fn scale_up_scenario(nodes: u32) -> TestScenario {
    let more = nodes * 18 + 200;
    let mut scenario = base_scenario(nodes).with_cluster_autoscaler().with_duration_minutes(12);
    scenario.plan.cluster.node_groups[0].max = nodes + 30;
    scenario.at(7, Change::ScaleDeployment { deployment: 0, replicas: more })
}

fn mean_and_max_scale_up_latency(records: &[Record]) -> (f64, f64) {
    let all = |name: &str| records.iter().map(|record| metric_value(record, name)).collect::<Vec<f64>>();
    let (means, longest) = (all("autoscaler.latency.mean"), all("autoscaler.latency.max"));
    (means.iter().sum::<f64>() / means.len() as f64, longest.into_iter().fold(0.0, f64::max))
}

#[test]
#[ignore = "slow"]
fn unschedulable_pod_triggers_scale_up_after_half_a_scan_interval() {
    let (mean, longest) = mean_and_max_scale_up_latency(&scale_up_scenario(12).run_with_seeds(1..61));
    let (slow_mean, slow) = mean_and_max_scale_up_latency(
        &scale_up_scenario(12).set("cluster_autoscaler.scan_interval", "60s").run_with_seeds(1..61),
    );
    let (large_mean, large) = mean_and_max_scale_up_latency(&scale_up_scenario(120).run_with_seeds(1..4));
    check_rows(&[
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "under 100 nodes: time from unschedulable pod to scale-up request, mean, s",
            5.0,
            mean,
            Tolerance::Absolute(1.0),
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "under 100 nodes: time from unschedulable pod to scale-up request, longest, s",
            "at most 30",
            longest,
            Tolerance::Between(9.0, 15.0),
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "120 nodes: time from unschedulable pod to scale-up request, longest, s",
            "at most 60",
            large,
            Tolerance::Between(3.0, 15.0),
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "120 nodes: time from unschedulable pod to scale-up request, mean, s (source: 100 to 1000 nodes)",
            15.0,
            large_mean,
            Tolerance::KnownMismatch(1.0, 11.0),
        ),
        FORMULA_EVIDENCE.comparison_row(
            "scan every 60 s: time from unschedulable pod to scale-up request, mean, s",
            30.0,
            slow_mean,
            Tolerance::Absolute(6.0),
        ),
        FORMULA_EVIDENCE.comparison_row(
            "scan every 60 s instead of 10 s, with a node startup of 120 s: slowdown, %",
            38.0,
            ((120.0 + slow) / (120.0 + longest) - 1.0) * 100.0,
            Tolerance::Absolute(3.0),
        ),
    ]);
}

/// Returns a cluster with one idle node in a separate node group. If `scales_up` is true, new pods make the other node
/// group scale up at minute 9.
fn idle_node_scenario(scales_up: bool) -> TestScenario {
    let mut scenario = base_scenario(3).with_cluster_autoscaler().with_duration_minutes(25);
    let general = scenario.plan.cluster.node_groups[0].clone();
    (scenario.plan.deployments[0].replicas, scenario.plan.warm_up) = (45, SimDuration::ZERO);
    let taints = vec![Taint { key: "idle".to_owned(), value: String::new(), effect: TaintEffect::NoSchedule }];
    let idle = NodeGroup { name: "idle".to_owned(), desired: 1, max: 2, taints, ..general };
    scenario.plan.cluster.node_groups.push(idle);
    let more = Change::ScaleDeployment { deployment: 0, replicas: 60 };
    if scales_up { scenario.at(9, more) } else { scenario }
}

/// Returns the minimum and maximum of 30 runs for the time until the idle node is removed, in seconds. The time counts
/// from the scale-up if `scales_up` is true, and from the start of the run otherwise.
fn min_and_max_removal_seconds(scales_up: bool) -> (f64, f64) {
    let records = idle_node_scenario(scales_up).run_with_seeds(1..31);
    let times = records.iter().map(|record| {
        let removed = find_timeline_event(record, "instance/unneeded").expect("the node is removed").first;
        let from = find_timeline_event(record, "autoscaler/decides").map_or(SimTime::ZERO, |decides| decides.first);
        assert_eq!(from > SimTime::ZERO, scales_up);
        removed.saturating_since(from).as_secs_f64()
    });
    times.fold((f64::INFINITY, 0.0), |(shortest, longest), time| (time.min(shortest), time.max(longest)))
}

#[test]
fn idle_node_is_removed_ten_minutes_after_detection_and_last_scale_up() {
    let ((shortest, longest), (shortest_after, longest_after)) =
        (min_and_max_removal_seconds(false), min_and_max_removal_seconds(true));
    // The reference times from the Cluster Autoscaler FAQ exclude the duration of the AWS API call.
    check_rows(&[
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "idle node: time to removal, shortest, s",
            605.0,
            shortest,
            Tolerance::Absolute(3.0),
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "idle node: time to removal, longest, s",
            615.0,
            longest,
            Tolerance::Absolute(3.0),
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "idle node, with a scale-up a minute before it is due: time to removal, shortest, s",
            605.0,
            shortest_after,
            Tolerance::Absolute(3.0),
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "idle node, with a scale-up a minute before it is due: time to removal, longest, s",
            615.0,
            longest_after,
            Tolerance::Between(605.0, 615.0),
        ),
    ]);
}

/// Runs a cluster whose nodes are spread over `zones` zones. All nodes in zone a fail permanently, and are not
/// replaced.
fn run_with_failed_zone(nodes: u32, zones: usize) -> Record {
    let mut scenario = base_scenario(nodes)
        .with_cluster_autoscaler()
        .set("node_group.replace_instances", "false")
        .with_duration_minutes(30);
    let group = &mut scenario.plan.cluster.node_groups[0];
    group.zones.truncate(zones);
    group.subnets.truncate(zones);
    scenario.plan.deployments[0].replicas = nodes * 16;
    scenario
        .pin_control_plane("b,c", "b", "b")
        .at(7, Change::NodeLoss { zone: ZoneId(0), share: 1.0, lasts: None })
        .run_to_end()
}

#[test]
fn autoscaler_halts_if_over_three_nodes_and_over_45_percent_are_not_ready() {
    let stops = |record: &Record| f64::from(u8::from(find_timeline_event(record, "autoscaler/unhealthy").is_some()));
    let (third, few, half) = (run_with_failed_zone(9, 3), run_with_failed_zone(4, 2), run_with_failed_zone(10, 2));
    check_rows(&[
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "3 of 9 nodes NotReady: autoscaling stops",
            0.0,
            stops(&third),
            Tolerance::Exact,
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "2 of 4 nodes NotReady: autoscaling stops",
            0.0,
            stops(&few),
            Tolerance::Exact,
        ),
        AUTOSCALER_FAQ_EVIDENCE.comparison_row(
            "5 of 10 nodes NotReady: autoscaling stops",
            1.0,
            stops(&half),
            Tolerance::Exact,
        ),
    ]);
    for record in [&third, &few] {
        assert!(find_timeline_event(record, "autoscaler/decides").is_some(), "autoscaling continues");
    }
    assert!(find_timeline_event(&half, "autoscaler/decides").is_none());
}
