//! Scenario tests for the Cluster Autoscaler's scale-down. Also checks invariants in random autoscaling scenarios.

use crate::harness::{TestScenario, base_scenario, find_timeline_event, metric_value};
use sim_eks::Run;
use sim_eks::plan::{Amount, AutoscalerKind, Change, DisruptionBudget, Expander, NodeGroup, Plan, ZoneId};
use sim_eks::record::Record;
use sim_kernel::{Draw, RunKey, SimDuration, SimTime, StreamId};
use sim_study::{Outcome, ReplicableModel};
use std::sync::Arc;

/// Returns a scenario with six nodes of ten pods each. At minute 7 the workload scales down to twenty pods, which fit
/// on two nodes.
fn scale_down_scenario() -> TestScenario {
    let mut scenario = base_scenario(6).with_cluster_autoscaler().with_duration_minutes(60);
    scenario.plan.deployments[1].replicas = 1;
    scenario.at(7, Change::ScaleDeployment { deployment: 0, replicas: 20 })
}

fn run_and_count_removed_nodes(scenario: &TestScenario) -> f64 {
    metric_value(&scenario.run_to_end(), "nodes.removed")
}

#[test]
fn underutilized_nodes_are_removed_one_at_a_time_and_their_pods_rescheduled() {
    let record = scale_down_scenario().run_to_end();
    assert_eq!((metric_value(&record, "nodes.removed"), metric_value(&record, "pods.pending.end")), (4.0, 0.0));
    let started = find_timeline_event(&record, "autoscaler/removes").expect("the autoscaler removes a node");
    assert!((1020.0..1080.0).contains(&started.first.as_secs_f64()), "ten minutes after 7:00: {started:?}");
    assert_eq!(
        started.cause,
        find_timeline_event(&record, "deployment/scaled web 60 20").map(|event| event.id),
        "{started:?}"
    );
    let terminated = find_timeline_event(&record, "instance/unneeded").expect("instances are terminated");
    assert!(
        terminated.first.saturating_since(started.first) >= SimDuration::from_secs(5 + 30),
        "the wait and the pods' grace"
    );
    assert!(find_timeline_event(&record, "node/deleted").is_some());
}

#[test]
fn pdb_that_allows_no_disruption_blocks_scale_down() {
    let mut kept = scale_down_scenario();
    kept.plan.deployments[0].control.budget = Some(DisruptionBudget::MinAvailable(Amount::Share(1.0)));
    assert_eq!(run_and_count_removed_nodes(&kept), 0.0);
    kept.plan.deployments[0].control.budget = Some(DisruptionBudget::MaxUnavailable(Amount::Pods(1)));
    assert!(run_and_count_removed_nodes(&kept) > 0.0, "the pods can be evicted one at a time");
}

#[test]
fn kube_system_pods_block_scale_down_unless_they_have_a_pdb() {
    let mut system = scale_down_scenario();
    system.plan.deployments[0].namespace = "kube-system".to_owned();
    assert_eq!(run_and_count_removed_nodes(&system), 0.0);
    system.plan.deployments[0].control.budget = Some(DisruptionBudget::MaxUnavailable(Amount::Pods(2)));
    assert!(run_and_count_removed_nodes(&system) > 0.0);
}

#[test]
fn scale_down_respects_the_minimum_size() {
    let mut bounded = scale_down_scenario();
    bounded.plan.cluster.node_groups[0].min = 5;
    assert_eq!(run_and_count_removed_nodes(&bounded), 1.0);
}

#[test]
fn topology_spread_keeps_a_node_in_each_zone() {
    let mut spread = scale_down_scenario();
    spread.plan.deployments[0].spread_zones = true;
    assert_eq!(run_and_count_removed_nodes(&spread), 3.0, "each zone keeps one");
}

#[test]
fn empty_nodes_are_removed_ten_at_a_time() {
    let mut empty = base_scenario(14).with_cluster_autoscaler();
    empty.plan.deployments[0].replicas = 0;
    empty.plan.duration = SimDuration::from_secs(10 * 60 + 19);
    assert_eq!(run_and_count_removed_nodes(&empty), 10.0);
    assert_eq!(run_and_count_removed_nodes(&empty.with_duration_minutes(14)), 13.0, "its own node stays");
}

#[test]
fn drain_blocked_by_a_pdb_is_canceled_after_two_minutes() {
    let mut slow = scale_down_scenario().set("pod.readiness_delay", "constant(20m)").with_duration_minutes(22);
    slow.plan.deployments[0].control.budget = Some(DisruptionBudget::MaxUnavailable(Amount::Pods(1)));
    let record = slow.run_to_end();
    let started = find_timeline_event(&record, "autoscaler/removes").expect("it begins");
    let canceled = find_timeline_event(&record, "autoscaler/keeps").expect("the drain is canceled");
    let waited = canceled.first.saturating_since(started.first).as_secs_f64();
    assert!((125.0..126.0).contains(&waited), "{waited}");
    assert_eq!(metric_value(&record, "nodes.removed"), 0.0);
}

#[test]
fn scale_down_is_unaffected_by_metrics_collection_and_simultaneous_event_order() {
    let plain = scale_down_scenario().run_to_end();
    assert_eq!(
        scale_down_scenario().with_engine_modes(|modes| modes.probes_off = true).run_to_end().digest,
        plain.digest
    );
    let shuffled = scale_down_scenario().with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
    let values = |record: &Record| record.measures.iter().map(|metric| metric.value).collect::<Vec<_>>();
    assert_eq!(values(&shuffled), values(&plain));
}

const RANDOM_PLAN_STREAM: StreamId = StreamId::new("test/scale-in");

/// Returns a plan with two autoscaled node groups, a random PodDisruptionBudget, and up to six faults or scaling steps.
fn random_plan(draw: &mut Draw) -> Plan {
    let mut scenario = base_scenario(2 + draw.below(8) as u32).with_cluster_autoscaler().with_duration_minutes(45);
    let plan = &mut scenario.plan;
    let first = plan.cluster.node_groups[0].clone();
    let (min, desired) = (draw.below(3) as u32, 3 + draw.below(4) as u32);
    plan.cluster.node_groups[0].max = 4 + draw.below(20) as u32;
    plan.cluster.node_groups[0].desired = plan.cluster.node_groups[0].desired.min(plan.cluster.node_groups[0].max);
    plan.cluster.node_groups.push(NodeGroup { name: "more".to_owned(), min, desired, max: desired + 6, ..first });
    let priorities = vec![0, draw.below(2) as i32];
    let kind = AutoscalerKind::ClusterAutoscaler { expander: Expander::LeastWaste, priorities };
    plan.autoscaler.as_mut().expect("the plan has an autoscaler").kind = kind;
    plan.deployments[0].control.budget =
        draw.chance(0.5).then(|| DisruptionBudget::MaxUnavailable(Amount::Pods(draw.below(4) as u32)));
    plan.deployments[0].spread_zones = draw.chance(0.3);
    for _ in 0..draw.below(7) {
        let minute = 2 + draw.below(38);
        let lasts = Some(SimDuration::from_mins(1 + draw.below(15)));
        let zone = ZoneId(draw.below(3) as u8);
        let change = match draw.below(6) {
            0 => Change::CapacityShortage {
                zone: draw.chance(0.5).then_some(zone),
                node_group: None,
                instance_type: None,
                spot: false,
                lasts,
            },
            1 => Change::NodeLoss { zone, share: draw.uniform(), lasts },
            2 => Change::ZonePowerLoss { zone, lasts },
            3 => Change::scaled_to(1, draw.below(14) as u32),
            4 => Change::LeakMemory { deployment: 0, mib_per_minute: 10 + draw.below(1_000), up_to_mib: None },
            _ => Change::ScaleDeployment { deployment: 0, replicas: draw.below(200) as u32 },
        };
        scenario = scenario.at(minute, change);
    }
    scenario.plan.steps.sort_by_key(|step| step.at);
    scenario.plan
}

#[test]
fn random_scenarios_respect_group_sizes_and_node_capacity_and_conserve_pods() {
    let (mut launched, mut removed) = (0.0, 0.0);
    for number in 0..16 {
        let plan = Arc::new(random_plan(&mut RunKey::new(7, 0).draw(RANDOM_PLAN_STREAM, number, 0)));
        let mut run = Run::start(&plan, number, 0);
        for minute in 0..90 {
            run.run_until(SimTime::ZERO + SimDuration::from_secs(30) * minute).expect("simulated time advances");
            let accounting = run.books();
            for [min, desired, max, _] in &accounting.groups {
                assert!(min <= desired && desired <= max, "plan {number}: {accounting:?}");
            }
            assert!(accounting.overfull.is_empty(), "plan {number}: {accounting:?}");
            assert_eq!(
                accounting.created,
                accounting.living.iter().sum::<usize>() + accounting.deleted,
                "plan {number}: {accounting:?}"
            );
        }
        run.run_until(plan.end()).expect("it ends");
        let record = run.finish();
        assert_eq!(record.contradiction(), None, "plan {number}");
        launched += metric_value(&record, "nodes.launched");
        removed += metric_value(&record, "nodes.removed");
    }
    assert!(launched > 20.0 && removed > 20.0, "the plans exercise scaling: {launched} launched, {removed} removed");
}

/// After a user drains a node, the Cluster Autoscaler finds the node unneeded and removes it.
#[test]
fn manually_drained_node_is_removed() {
    let mut drained = base_scenario(6).with_cluster_autoscaler().with_duration_minutes(40);
    drained.plan.deployments[0].replicas = 85;
    assert_eq!(run_and_count_removed_nodes(&drained), 0.0, "every node is needed");
    assert_eq!(run_and_count_removed_nodes(&drained.at(7, Change::DrainNodes { node_group: 0, nodes: 1 })), 1.0);
}
