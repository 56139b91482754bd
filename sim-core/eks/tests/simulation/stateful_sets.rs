//! StatefulSets: ordinals, volumes that pin their pods to a zone, and the time that a pod waits for its volume.

use crate::harness::{
    TestScenario, base_scenario, find_timeline_event, metric_value, optional_metric_value, request_stats,
};
use sim_eks::Record;
use sim_eks::plan::{Change, DisruptionBudget, WorkloadKind, ZoneId};
use sim_kernel::SimDuration;

/// Returns a cluster of `nodes` nodes in three zones, with a StatefulSet of `pods` pods that each have a volume.
fn stateful_set_scenario(nodes: u32, pods: u32) -> TestScenario {
    let mut scenario = base_scenario(nodes).pin_control_plane("b,c", "b", "b");
    scenario.plan.deployments[0].name = "db".to_owned();
    scenario.plan.deployments[0].replicas = pods;
    scenario.plan.deployments[0].control.kind = WorkloadKind::StatefulSet;
    scenario.plan.deployments[0].control.volume_gib = Some(20);
    scenario
}

fn event_time_minutes(text: &str, record: &Record) -> f64 {
    let event = find_timeline_event(record, text).unwrap_or_else(|| panic!("no event {text}: {:#?}", record.timeline));
    event.first.as_secs_f64() / 60.0
}

/// Returns the downtime of each failed pod, in minutes. The values are parsed from the timeline events that report a
/// pod as Ready again.
fn pod_downtime_minutes(record: &Record) -> Vec<f64> {
    let recoveries = record.timeline.iter().filter(|event| event.text.contains("is Ready again in"));
    let minutes = |text: &str| {
        let downtime = sim_eks::quantity::parse_duration(text.split(", ").last()?.split(' ').next()?).ok()?;
        Some(downtime.as_secs_f64() / 60.0)
    };
    recoveries.filter_map(|event| minutes(&event.text)).collect()
}

/// Stops half of the six nodes in zone a.
fn with_three_node_failures(scenario: TestScenario) -> TestScenario {
    scenario.at(10, Change::NodeLoss { zone: ZoneId(0), share: 0.5, lasts: None })
}

/// A drained pod moves to another node of its zone in about a minute, as measured in kubernetes-sigs/aws-ebs-csi-driver
/// issue 861. Most of that time is the pod's termination grace period and the kubelet's status update interval.
#[test]
fn volume_moves_with_its_pod_in_about_a_minute() {
    let drained =
        stateful_set_scenario(9, 9).at(10, Change::DrainNodes { node_group: 0, nodes: 1 }).with_duration_minutes(20);
    for record in drained.run_with_seeds(1..4) {
        for name in ["attach volume", "detach volume", "report volume attached"] {
            assert_eq!(request_stats(&record, "controllers", name).succeeded, 1, "{name}");
        }
        let pods = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
        let missing = pods.values.iter().flatten().map(|serving| 9.0 - serving).sum::<f64>() * 10.0;
        assert!((20.0..90.0).contains(&missing), "seconds without the pod: {missing}");
        assert!(
            find_timeline_event(&record, "is force-detached").is_none()
                && find_timeline_event(&record, "force-deletes").is_none()
        );
    }
}

/// A dead node never reports its volumes as unmounted. So the volumes are force-detached six minutes after the pod and
/// the Node object are deleted. In kubernetes-sigs/aws-ebs-csi-driver issue 861, the measured delay was eight minutes,
/// counted from the node's termination.
#[test]
fn volume_of_a_dead_node_is_force_detached_after_six_minutes() {
    // Use 30 nodes, because a node group of that size replaces three instances at once.
    let three_failures = Change::NodeLoss { zone: ZoneId(0), share: 0.3, lasts: None };
    let lost = stateful_set_scenario(30, 30).at(10, three_failures).with_duration_minutes(60);
    let record = lost.clone().set("node_group.impaired_detection", "60s").run_to_end();
    assert_eq!(metric_value(&record, "nodes.deleted"), 3.0, "their instances were terminated");
    let wait = event_time_minutes("volume/wait", &record);
    let forced = event_time_minutes("is force-detached: it was not unmounted in time", &record);
    assert!((5.9..6.2).contains(&(forced - wait)), "{wait} and {forced}");
    let downtime = pod_downtime_minutes(&record);
    assert_eq!(downtime.len(), 3, "{downtime:?}");
    assert!(downtime.iter().all(|minutes| (7.5..11.0).contains(minutes)), "{downtime:?}");
    let recoveries =
        find_timeline_event(&record, "stateful/back eu-west-1a").expect("there are other nodes in the zone");
    assert!(recoveries.cause.is_some());
    let short_wait = lost.set("node_group.impaired_detection", "60s").set("volumes.unmount_wait", "1m").run_to_end();
    assert!(self::pod_downtime_minutes(&short_wait).iter().all(|minutes| (2.5..6.0).contains(minutes)));
}

/// A StatefulSet pod that is stuck in Terminating is not replaced as long as the Node object exists. If a user
/// force-deletes the pod, the replacement pod still waits for the volume to detach. The out-of-service taint avoids
/// that wait.
#[test]
fn force_deletion_and_out_of_service_taint_release_stuck_pods() {
    let lost = || {
        with_three_node_failures(stateful_set_scenario(18, 18))
            .set("node_group.replace_instances", "false")
            .with_duration_minutes(60)
    };
    let untouched = lost().run_to_end();
    assert_eq!((pod_downtime_minutes(&untouched).len(), metric_value(&untouched, "pods.recreated")), (0, 0.0));
    let forced = lost().at(20, Change::ForceDeletePods { deployment: 0 }).run_to_end();
    let out_of_service = lost().at(20, Change::OutOfService { zone: ZoneId(0), lasts: None }).run_to_end();
    for (record, min, max) in [(&forced, 16.0, 19.0), (&out_of_service, 10.1, 12.5)] {
        let downtime = pod_downtime_minutes(record);
        assert_eq!(downtime.len(), 3, "{downtime:?}");
        assert!(downtime.iter().all(|minutes| (min..max).contains(minutes)), "{downtime:?}");
    }
    assert!(
        find_timeline_event(&out_of_service, "force-detached: its node has the out-of-service taint")
            .is_some_and(|event| event.count == 1)
    );
    assert_eq!(request_stats(&out_of_service, "controllers", "put node out of service").succeeded, 3);
    // The out-of-service taint evicts pods without waiting for their 5-minute toleration to expire.
    let early = lost().at(12, Change::OutOfService { zone: ZoneId(0), lasts: None }).run_to_end();
    assert!(
        pod_downtime_minutes(&early).iter().all(|minutes| (2.1..4.5).contains(minutes)),
        "{:?}",
        pod_downtime_minutes(&early)
    );
}

/// The replacement pods are unschedulable, because their volumes are in the failed zone. The pods start when that zone
/// recovers.
#[test]
fn volume_in_a_failed_zone_keeps_its_pod_pending() {
    let zone_outage = |gib| {
        let mut scenario = stateful_set_scenario(9, 9)
            .with_zone_a_outage()
            .with_duration_minutes(80)
            .set("node_group.power_return_spread", "10s");
        scenario.plan.deployments[0].control.volume_gib = gib;
        // Use one node group per zone. A multi-zone group would launch the replacement nodes in other zones, so zone a
        // would have no nodes after it recovers.
        let groups = &mut scenario.plan.cluster.node_groups;
        for zone in 1..3 {
            let mut group = groups[0].clone();
            group.name = format!("zone-{zone}");
            (group.zones, group.subnets) = (vec![ZoneId(zone)], vec![usize::from(zone)]);
            groups.push(group);
        }
        (groups[0].zones, groups[0].subnets) = (vec![ZoneId(0)], vec![0]);
        groups.iter_mut().for_each(|group| group.desired = 3);
        scenario.run_to_end()
    };
    let (bound, free) = (zone_outage(Some(20)), zone_outage(None));
    let pending = event_time_minutes("pod/bound-to-zone eu-west-1a", &bound);
    assert!((11.0..40.0).contains(&pending), "{pending}");
    let recovery = metric_value(&bound, "workload.recovery") / 60.0;
    assert!((30.0..50.0).contains(&recovery), "with the zone: {recovery}");
    let elsewhere = metric_value(&free, "workload.recovery") / 60.0;
    assert!(elsewhere < 25.0, "without volumes they run in other zones: {elsewhere}");
}

/// The scheduler first selects a node for a new pod. The volume is then created in that node's zone, and only then is
/// the pod bound. All volumes are billed.
#[test]
fn volume_is_created_in_the_zone_of_its_pod() {
    let grown = stateful_set_scenario(9, 6)
        .at(10, Change::ScaleDeployment { deployment: 0, replicas: 9 })
        .with_duration_minutes(30);
    let slow = grown.clone().set("volumes.create_time", "60s").run_to_end();
    let record = grown.run_to_end();
    assert_eq!(metric_value(&record, "pods.recreated"), 3.0);
    assert_eq!(request_stats(&record, "controllers", "attach volume").succeeded, 3);
    let serving = |record: &Record| {
        let series = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
        (60..180).find(|window| series.values[*window] == Some(9.0)).expect("all pods eventually serve") - 60
    };
    let (fast, delayed) = (serving(&record), serving(&slow));
    assert!((15..25).contains(&(delayed - fast)), "three times a minute, one after another: {fast} and {delayed}");
    let claimed = record.bill.iter().find(|line| line.what == "persistent volumes").expect("a line");
    let gib_hours = claimed.quantity * 730.0;
    let expected = 20.0 * (6.0 * 25.0 + 3.0 * 19.5) / 60.0;
    assert!((gib_hours - expected).abs() < 10.0, "{gib_hours} GiB-hours, about {expected}");
}

#[test]
fn volume_limit_caps_the_pods_on_a_node() {
    let mut crowded = stateful_set_scenario(3, 12).set("volumes.per_node", "3").with_duration_minutes(10);
    crowded.plan.deployments[0].control.is_parallel = true;
    let record = crowded.clone().at(6, Change::ScaleDeployment { deployment: 0, replicas: 13 }).run_to_end();
    let serving = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
    assert_eq!(serving.values[59], Some(9.0), "three on each of three nodes");
    let higher_limit = crowded.set("volumes.per_node", "4").run_to_end();
    let serving = higher_limit.series.iter().find(|series| series.name == "pods.serving").expect("a series");
    assert_eq!(serving.values[59], Some(12.0));
}

/// Pods are replaced in descending order of their ordinals. At most two pods are not serving at any time. One is the
/// pod that is being replaced. The other is the previously replaced pod, which can be Ready before it is a Service
/// endpoint.
#[test]
fn rolling_update_replaces_one_pod_at_a_time() {
    let updated = stateful_set_scenario(9, 9).set("volumes.mount_time", "2s").with_duration_minutes(40);
    let updated = updated.at(10, Change::UpdateDeployment { deployment: 0 });
    let record = updated.clone().run_to_end();
    assert_eq!(metric_value(&record, "pods.recreated"), 9.0);
    let serving = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
    assert!(serving.values.iter().flatten().all(|pods| *pods >= 7.0));
    let duration = metric_value(&record, "deployments.rollout");
    assert!((9.0 * 31.0..9.0 * 90.0).contains(&duration), "at least nine grace periods: {duration}");
    assert!(find_timeline_event(&record, "deployment/rolled-out db").is_some_and(|event| event.cause.is_some()));
    let mut without = updated;
    without.plan.deployments[0].control.volume_gib = None;
    let faster = metric_value(&without.run_to_end(), "deployments.rollout");
    assert!(
        faster + 9.0 * 1.9 < duration,
        "nine times a mount, and an attachment where the pod finds another node: {faster} and {duration}"
    );
}

/// With `podManagementPolicy: Parallel`, no pod waits for another.
#[test]
fn parallel_stateful_set_creates_pods_concurrently() {
    let scale_up_windows = |is_parallel| {
        let mut grown = stateful_set_scenario(9, 3)
            .at(10, Change::ScaleDeployment { deployment: 0, replicas: 9 })
            .with_duration_minutes(30);
        grown.plan.deployments[0].control.is_parallel = is_parallel;
        let record = grown.run_to_end();
        let series = record.series.iter().find(|series| series.name == "pods.serving").expect("a series");
        (60..180).find(|window| series.values[*window] == Some(9.0)).expect("all pods eventually serve") - 60
    };
    let (in_order, in_parallel) = (scale_up_windows(false), scale_up_windows(true));
    assert!(in_parallel * 3 < in_order, "{in_parallel} and {in_order} windows of ten seconds");
}

/// The attach/detach controller waits six minutes for an unmount before it force-detaches a volume. A new
/// kube-controller-manager leader restarts that wait.
#[test]
fn controller_failover_restarts_the_unmount_wait() {
    let lost = |at| {
        let mut lost = with_three_node_failures(stateful_set_scenario(18, 18))
            .set("node_group.impaired_detection", "60s")
            .with_duration_minutes(60);
        if let Some(minute) = at {
            lost = lost.at(minute, Change::ApiServerLoss { zone: None, lasts: Some(SimDuration::from_mins(5)) });
        }
        let downtime = pod_downtime_minutes(&lost.run_to_end());
        downtime.iter().sum::<f64>() / downtime.len() as f64
    };
    let (baseline, failed_over) = (lost(None), lost(Some(16)));
    assert!((1.5..6.5).contains(&(failed_over - baseline)), "{baseline} and {failed_over} minutes");
}

/// The random delays of a volume depend on its pod's ordinal, not on the order of events. So shuffling simultaneous
/// events does not change the results.
#[test]
fn stateful_set_results_do_not_depend_on_the_order_of_simultaneous_events() {
    let mut lost = with_three_node_failures(stateful_set_scenario(18, 18))
        .set("node_group.impaired_detection", "uniform(50s, 70s)")
        .with_duration_minutes(40);
    lost = lost.at(30, Change::OutOfService { zone: ZoneId(0), lasts: None });
    lost.plan.deployments[0].control.budget = Some(DisruptionBudget::MaxUnavailable(sim_eks::plan::Amount::Pods(1)));
    let baseline = lost.run_to_end();
    let shuffled = lost.with_engine_modes(|modes| modes.shuffle_ties = true).run_to_end();
    assert_eq!((baseline.measures, baseline.timeline), (shuffled.measures, shuffled.timeline));
    assert_eq!(optional_metric_value(&run_without_faults(), "workload.recovery"), None);
}

fn run_without_faults() -> Record {
    stateful_set_scenario(3, 3).with_duration_minutes(10).run_to_end()
}
