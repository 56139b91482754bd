//! Checks that each timeout or interval parameter changes the times of only the expected events. In the scenario, one
//! zone fails. That zone has the etcd leader and one of the two API servers. The tests change one parameter at a time.
//!
//! Each request has its own reproducible random numbers. So if a parameter does not affect an event, the event's time
//! stays the same to the nanosecond.

use crate::harness::{at_minute, base_scenario, find_timeline_event, optional_metric_value};
use sim_eks::Record;
use std::collections::BTreeSet;

/// The observed events. Each entry has a description and the time in seconds after the zone failure, or `None` if the
/// event did not happen.
type EventTimes = Vec<(&'static str, Option<f64>)>;

fn event_times_after_fault(record: &Record) -> EventTimes {
    let after = |text: &str| {
        find_timeline_event(record, text).map(|event| event.first.saturating_since(at_minute(10)).as_secs_f64())
    };
    let last = |text: &str| {
        find_timeline_event(record, text).map(|event| event.last.saturating_since(at_minute(10)).as_secs_f64())
    };
    vec![
        ("the election", optional_metric_value(record, "etcd.election")),
        ("the first error of a lost write", after("request/failed kubelet 5xx")),
        ("the end of connections to the dead member", after("etcd/link")),
        ("the first kubelet connection timeout", after("connection/given-up kubelet")),
        ("the last kubelet connection timeout", last("connection/given-up kubelet")),
        ("the first dial timeout", after("the address is unreachable")),
        ("the last dial timeout", last("the address is unreachable")),
        ("the withdrawal of the address", after("dns/withdrawn")),
        ("the target becomes unhealthy", after("nlb/unhealthy")),
    ]
}

/// Returns the descriptions of the events whose times differ between `before` and `after`.
fn events_with_changed_times(before: &EventTimes, after: &EventTimes) -> BTreeSet<&'static str> {
    before.iter().zip(after).filter(|(before, after)| before.1 != after.1).map(|(before, _)| before.0).collect()
}

#[test]
#[ignore = "slow"]
fn each_timeout_parameter_shifts_only_the_expected_events() {
    let mut lost = base_scenario(300)
        .pin_control_plane("a,b", "a", "b")
        .with_external_clients()
        .with_zone_a_outage()
        .with_duration_minutes(20);
    lost.plan.clients.pop(); // Remove the CI client, whose retries would add requests with new random delays.
    let before = event_times_after_fault(&lost.run_to_end());
    let connection_timeouts: &[&str] = &["the first kubelet connection timeout", "the last kubelet connection timeout"];
    let expectations: [(&str, &str, &[&str]); 13] = [
        ("etcd.election_timeout", "2s", &["the election", "the first error of a lost write"]),
        ("etcd.request_timeout", "3s", &["the first error of a lost write"]),
        ("etcd.member_give_up", "20s", &["the end of connections to the dead member"]),
        ("connection.read_idle", "20s", connection_timeouts),
        ("connection.ping_timeout", "10s", connection_timeouts),
        ("connection.dial_timeout", "20s", &["the first dial timeout", "the last dial timeout"]),
        ("dns.ttl", "5s", &["the last dial timeout"]),
        ("nlb.address_check", "90s", &["the withdrawal of the address", "the last dial timeout"]),
        ("nlb.publication", "90s", &["the withdrawal of the address", "the last dial timeout"]),
        ("nlb.health_check_interval", "10s", &[]),
        ("nlb.unhealthy_threshold", "5", &[]),
        ("node_lifecycle.grace_period", "40s", &[]),
        ("leader_election.lease_duration", "20s", &[]),
    ];
    for (path, setting, expected) in expectations {
        let after = event_times_after_fault(&lost.clone().set(path, setting).run_to_end());
        let expected: BTreeSet<&str> = expected.iter().copied().collect();
        assert_eq!(events_with_changed_times(&before, &after), expected, "{path} = {setting}\n{before:?}\n{after:?}");
    }
}

/// The fault starts at the same time in every run. But each periodic health check starts at a random offset, so the
/// delay from the fault to the next check varies between runs.
#[test]
fn periodic_checks_have_a_random_phase_relative_to_the_fault() {
    let zone_failure = base_scenario(6).set("nlb.cross_zone", "true").with_zone_a_outage();
    let records = zone_failure.with_duration_minutes(15).run_with_seeds(0..40);
    for (text, seconds) in [("node/not-ready", 5.0), ("nlb/unhealthy", 10.0)] {
        let found = records.iter().filter_map(|record| find_timeline_event(record, text));
        let mut phases: Vec<f64> = found.map(|event| event.first.as_secs_f64() % seconds / seconds).collect();
        phases.sort_by(f64::total_cmp);
        assert!(phases.len() > 15, "{text}: {phases:?}");
        let widest = phases.windows(2).map(|pair| pair[1] - pair[0]).fold(0.0, f64::max);
        assert!(widest < 0.35, "{text}: {phases:?}");
    }
}
