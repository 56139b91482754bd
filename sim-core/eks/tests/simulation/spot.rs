//! Scenario tests for Spot interruptions, and for Auto Scaling groups with a mixed instances policy.

use crate::harness::{TestScenario, at_minute, base_scenario, find_timeline_event, metric_value};
use sim_eks::Record;
use sim_eks::plan::{AmiFamily, CapacityTypeMix, Change, Offering};
use sim_kernel::SimDuration;

/// Returns a nine-node Spot group with forty pods. EC2 reclaims a third of the nodes at minute 10.
fn spot_interruption_scenario(managed: bool) -> TestScenario {
    let mut scenario = base_scenario(9).with_duration_minutes(30);
    scenario.plan.deployments[0].replicas = 40;
    let group = &mut scenario.plan.cluster.node_groups[0];
    (group.managed, group.offerings[0].spot) = (managed, true);
    scenario.at(10, Change::SpotReclaim { zone: None, node_group: None, share: 0.34, recommended: None })
}

fn minutes_from_interruption_to_event(record: &Record, text: &str) -> f64 {
    let found = find_timeline_event(record, text).unwrap_or_else(|| panic!("{text}: {:#?}", record.timeline));
    found.first.saturating_since(at_minute(10)).as_secs_f64() / 60.0
}

#[test]
fn managed_group_drains_and_replaces_interrupted_instances_immediately() {
    let record = spot_interruption_scenario(true).run_to_end();
    assert!(find_timeline_event(&record, "spot/notice EC2 3 9").is_some());
    assert!(minutes_from_interruption_to_event(&record, "instance/replaced") < 0.1);
    assert_eq!(metric_value(&record, "pods.killed"), 0.0, "all leave within two minutes");
    assert_eq!((metric_value(&record, "nodes.launched"), metric_value(&record, "pods.pending.end")), (3.0, 0.0));
}

#[test]
fn simultaneous_shortage_blocks_spot_replacements_even_if_listed_later() {
    let shortage =
        Change::CapacityShortage { zone: None, node_group: None, instance_type: None, spot: false, lasts: None };
    let record = spot_interruption_scenario(true).at(10, shortage).run_to_end();
    assert_eq!(metric_value(&record, "nodes.launched"), 0.0);
}

#[test]
fn self_managed_group_ignores_the_interruption_notice() {
    let record = spot_interruption_scenario(false).run_to_end();
    let shutdown = minutes_from_interruption_to_event(&record, "node/shuts-down");
    assert!((1.99..2.1).contains(&shutdown), "after the notice: {shutdown}");
    assert!(minutes_from_interruption_to_event(&record, "instance launched") >= 1.99);
    assert_eq!(metric_value(&record, "pods.pending.end"), 0.0);
}

/// Since Kubernetes 1.34, Amazon Linux 2023 sets the kubelet's `shutdownGracePeriod` (awslabs/amazon-eks-ami,
/// nodeadm/internal/kubelet/config.go).
#[test]
fn amazon_linux_2023_shuts_pods_down_gracefully_since_kubernetes_1_34() {
    let run_interruption = |minor, ami| {
        let mut scenario = spot_interruption_scenario(false);
        scenario.plan.cluster.version.minor = minor;
        scenario.plan.cluster.node_groups[0].ami = ami;
        let record = scenario.run_to_end();
        assert_eq!(metric_value(&record, "pods.pending.end"), 0.0);
        (find_timeline_event(&record, "pods/killed").is_some(), metric_value(&record, "workload.connections.failed"))
    };
    let (old, graceful, other) = (
        run_interruption(33, AmiFamily::AmazonLinux2023),
        run_interruption(34, AmiFamily::AmazonLinux2023),
        run_interruption(34, AmiFamily::Bottlerocket),
    );
    assert!(old.0 && !graceful.0 && other.0);
    assert!(graceful.1 < old.1 / 10.0, "services list dead pods for {} and {} of the time", old.1, graceful.1);
}

#[test]
fn on_demand_instances_are_not_reclaimed() {
    let mut on_demand = spot_interruption_scenario(true);
    on_demand.plan.cluster.node_groups[0].offerings[0].spot = false;
    assert!(find_timeline_event(&on_demand.run_to_end(), "spot/notice EC2 0 0").is_some());
}

#[test]
fn mixed_group_keeps_its_on_demand_base_and_percentage() {
    let mut mixed = spot_interruption_scenario(false);
    let group = &mut mixed.plan.cluster.node_groups[0];
    let on_demand = Offering { spot: false, ..group.offerings[0].clone() };
    group.offerings.insert(0, on_demand);
    group.mix = Some(CapacityTypeMix { base: 2, percent: 25 });
    // Four of the nine nodes are On-Demand: the base capacity of two, plus 25 % of the other seven nodes, rounded up.
    assert!(find_timeline_event(&mixed.run_to_end(), "spot/notice EC2 2 5").is_some());
}

#[test]
fn spot_shortage_does_not_affect_on_demand_launches() {
    let lasts = Some(SimDuration::from_mins(10));
    let run_with_shortage = |spot| {
        let shortage = Change::CapacityShortage { zone: None, node_group: None, instance_type: None, spot, lasts };
        let mut scenario = base_scenario(9).with_duration_minutes(30).at(9, shortage);
        scenario.plan.deployments[0].replicas = 40;
        scenario.at(10, Change::scaled_to(0, 10)).run_to_end()
    };
    assert!(
        find_timeline_event(&run_with_shortage(true), "group/no-capacity").is_none()
            && find_timeline_event(&run_with_shortage(false), "group/no-capacity").is_some()
    );
}

/// A node group with several instance types launches the second type if EC2 has no capacity for the first. The timeline
/// reports which type was launched. A group with only one type waits for capacity.
#[test]
fn group_falls_back_to_the_next_available_instance_type() {
    let run_with_shortage = |others: &[&str]| {
        let instance_type = Some("m5.large".to_owned());
        let shortage =
            Change::CapacityShortage { zone: None, node_group: None, instance_type, spot: false, lasts: None };
        let mut scenario = base_scenario(9).with_duration_minutes(30).at(9, shortage);
        let group = &mut scenario.plan.cluster.node_groups[0];
        let first = Offering { instance_type: "m5.large".to_owned(), ..group.offerings[0].clone() };
        let next = others.iter().map(|name| Offering { instance_type: (*name).to_owned(), ..first.clone() });
        group.offerings = next.collect();
        group.offerings.insert(0, first);
        scenario.at(10, Change::scaled_to(0, 12)).run_to_end()
    };
    let (alone, with_fallback) = (run_with_shortage(&[]), run_with_shortage(&["m5a.large", "m5n.large"]));
    assert!(
        find_timeline_event(&alone, "group/no-capacity").is_some()
            && find_timeline_event(&alone, "instance launched").is_none()
    );
    assert!(
        find_timeline_event(&with_fallback, "no capacity in any").is_none()
            && find_timeline_event(&with_fallback, "m5n.large instance launched").is_none()
    );
    let launched = with_fallback.timeline.iter().filter(|event| event.text.contains("m5a.large instance launched"));
    assert_eq!(launched.map(|event| event.count).sum::<u64>(), 3);
}

/// After an EC2 rebalance recommendation, a managed node group launches a replacement before it drains the old node. If
/// the Spot interruption notice arrives before the replacement is Ready, the old node is drained immediately (EKS user
/// guide, managed node groups).
#[test]
fn rebalance_recommendation_lets_a_managed_group_launch_replacements_before_draining() {
    let recommended = |seconds, managed| {
        let mut scenario = spot_interruption_scenario(managed);
        let Change::SpotReclaim { recommended, .. } = &mut scenario.plan.steps[0].change else { panic!("the reclaim") };
        *recommended = Some(SimDuration::from_secs(seconds));
        scenario.run_to_end()
    };
    let early = recommended(900, true);
    assert!(
        find_timeline_event(&early, "spot/recommendation 3 9").is_some()
            && find_timeline_event(&early, "spot/replaced").is_some()
    );
    // Exclude the instances that the Auto Scaling group launched to rebalance its zones.
    let launched = metric_value(&early, "nodes.launched") - metric_value(&early, "nodes.moved");
    assert_eq!((launched, metric_value(&early, "pods.killed")), (3.0, 0.0));
    assert!(
        find_timeline_event(&recommended(10, true), "spot/notice 3 3").is_some(),
        "no instance is Ready after 10 s"
    );
    assert!(
        find_timeline_event(&recommended(900, false), "spot/notice 3 3").is_some(),
        "a self-managed group ignores the recommendation"
    );
}

/// When a Spot interruption evicts a pod, the recovery time runs until the replacement pod is serving.
#[test]
fn recovery_time_includes_pods_evicted_by_an_interruption() {
    let recovery = metric_value(&spot_interruption_scenario(true).run_to_end(), "workload.recovery");
    assert!((1.0..300.0).contains(&recovery), "{recovery}");
}

/// A scale-in keeps the configured proportions of On-Demand and Spot Instances (EC2 Auto Scaling user guide, mixed
/// instances groups).
#[test]
fn mixed_group_keeps_its_on_demand_base_on_scale_in() {
    let mut mixed = base_scenario(10).with_duration_minutes(40).at(10, Change::scaled_to(0, 3));
    mixed.plan.deployments[0].replicas = 6;
    let group = &mut mixed.plan.cluster.node_groups[0];
    group.managed = false;
    group.offerings.push(Offering { spot: true, ..group.offerings[0].clone() });
    group.mix = Some(CapacityTypeMix { base: 2, percent: 50 });
    let left = mixed.at(30, Change::SpotReclaim { zone: None, node_group: None, share: 1.0, recommended: None });
    assert!(
        find_timeline_event(&left.run_to_end(), "spot/notice EC2 0 0").is_some(),
        "two, and half of the third, rounded up"
    );
}
