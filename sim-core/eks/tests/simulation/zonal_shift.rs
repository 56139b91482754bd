//! Manual and automatic zonal shifts. Pods in the shifted zone keep running, but the zone gets no new pods, no new
//! nodes and no Service traffic.

use crate::harness::{TestScenario, at_minute, base_scenario, find_timeline_event, metric_value};
use sim_eks::Record;
use sim_eks::plan::{Change, ZoneId};
use sim_kernel::SimDuration;

const SHIFTED_ZONE: ZoneId = ZoneId(0);

/// Returns a cluster with six nodes and 30 pods. A manual zonal shift moves traffic away from zone a between minutes 10
/// and 30.
fn manual_shift_scenario() -> TestScenario {
    let mut scenario = base_scenario(6).with_duration_minutes(50);
    scenario.plan.deployments[0].replicas = 30;
    scenario.at(10, Change::ShiftCluster { zone: SHIFTED_ZONE, lasts: Some(SimDuration::from_mins(20)) })
}

fn with_zonal_shift_enabled(mut scenario: TestScenario) -> TestScenario {
    scenario.plan.cluster.zonal_shift = true;
    scenario
}

/// Returns the value of the time series `name` at the given minute.
fn series_value_at_minute(record: &Record, name: &str, minute: u64) -> f64 {
    let series = record.series.iter().find(|series| series.name == name).expect("a series");
    series.values[(minute as f64 * 60.0 / series.window_s) as usize].expect("a value")
}

#[test]
fn services_exclude_the_zone_until_the_shift_expires() {
    let record = manual_shift_scenario().run_to_end();
    assert_eq!([5, 20, 40].map(|minute| series_value_at_minute(&record, "pods.serving", minute)), [30.0, 20.0, 30.0]);
    for (name, expected) in [("pods.recreated", 0.0), ("nodes.not_ready", 0.0), ("nodes.drained", 0.0)] {
        assert_eq!(metric_value(&record, name), expected, "{name}");
    }
    assert!(find_timeline_event(&record, "group/shift-ends eu-west-1a").is_some());
}

#[test]
fn service_keeps_endpoints_in_the_shifted_zone_if_it_has_no_others() {
    let mut scenario = manual_shift_scenario();
    scenario.plan.cluster.node_groups[0].zones.truncate(1);
    scenario.plan.cluster.node_groups[0].subnets.truncate(1);
    let record = scenario.run_to_end();
    assert_eq!(series_value_at_minute(&record, "pods.serving", 20), 30.0);
}

/// The ten new pods do not have to wait for the new nodes, because they fit on the existing nodes in zones b and c.
#[test]
fn new_pods_and_nodes_start_in_the_other_zones() {
    let grows = manual_shift_scenario()
        .at(12, Change::ScaleDeployment { deployment: 0, replicas: 40 })
        .at(14, Change::scaled_to(0, 8));
    let record = grows.run_to_end();
    assert_eq!(series_value_at_minute(&record, "pods.serving", 20), 30.0, "twenty existing pods and ten new ones");
    assert!(find_timeline_event(&record, "instance/launched eu-west-1a").is_none(), "{:#?}", record.timeline);
    let launched = find_timeline_event(&record, "instance/launched").expect("two nodes more");
    assert!(launched.first < at_minute(15));
}

#[test]
fn second_manual_shift_is_rejected() {
    let twice = manual_shift_scenario()
        .at(15, Change::ShiftCluster { zone: ZoneId(1), lasts: Some(SimDuration::from_mins(5)) });
    let record = twice.run_to_end();
    assert!(find_timeline_event(&record, "zonal shift is rejected").is_some());
    assert_eq!(series_value_at_minute(&record, "pods.serving", 25), 20.0, "the first shift continues");
}

#[test]
fn zonal_autoshift_moves_traffic_away_from_a_failed_zone_and_back() {
    let record = with_zonal_shift_enabled(base_scenario(6)).with_zone_a_outage().with_duration_minutes(70).run_to_end();
    let at =
        |text: &str| find_timeline_event(&record, text).unwrap_or_else(|| panic!("{text}")).first.as_secs_f64() / 60.0;
    let [away, back] = [at("group/shift"), at("group/shift-ends")];
    assert!((13.0..=17.0).contains(&away), "minute {away}");
    assert!((42.0..=55.0).contains(&back), "minute {back}");
    let without_autoshift = with_zonal_shift_enabled(base_scenario(6))
        .with_zone_a_outage()
        .set("zonal_shift.autoshift", "false")
        .run_to_end();
    assert!(find_timeline_event(&without_autoshift, "traffic moves away from").is_none());
    assert!(
        find_timeline_event(&base_scenario(6).with_zone_a_outage().run_to_end(), "traffic moves away from").is_none(),
        "not enabled"
    );
}

/// The node group does not rebalance into zone a during the shift, even though the zone has recovered.
#[test]
fn rebalancing_waits_for_the_end_of_the_shift() {
    let long = base_scenario(6)
        .with_zone_a_outage()
        .with_duration_minutes(80)
        .at(15, Change::ShiftCluster { zone: SHIFTED_ZONE, lasts: Some(SimDuration::from_mins(45)) });
    let record = long.run_to_end();
    let moved = find_timeline_event(&record, "group/rebalances").expect("the group eventually rebalances");
    assert!(moved.first >= at_minute(60), "{:?}", moved.first);
}

#[test]
fn zonal_shift_timeline_does_not_depend_on_the_order_of_simultaneous_events() {
    let scenario = with_zonal_shift_enabled(manual_shift_scenario()).with_zone_a_outage();
    let shuffled = scenario.clone().with_engine_modes(|modes| modes.shuffle_ties = true);
    assert_eq!(scenario.run_to_end().timeline, shuffled.run_to_end().timeline);
}

/// Zone b fails during the autoshift away from zone a, and stays down.
#[test]
fn autoshift_moves_to_a_second_impaired_zone_when_the_first_recovers() {
    let record = with_zonal_shift_enabled(base_scenario(6))
        .with_zone_a_outage()
        .at(30, Change::ZonePowerLoss { zone: ZoneId(1), lasts: None })
        .with_duration_minutes(60)
        .run_to_end();
    let first_ends = find_timeline_event(&record, "group/shift-ends eu-west-1a").expect("zone a recovers");
    let second_begins = find_timeline_event(&record, "group/shift eu-west-1b").expect("a second autoshift");
    assert_eq!(second_begins.first, first_ends.first);
}
