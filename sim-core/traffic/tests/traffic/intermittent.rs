//! Tests of the sources that send only while something on their path changes.

use crate::fixtures::*;
use sim_kernel::RunKey;
use sim_traffic::*;

/// Returns one pod behind an ALB, with a source that sends five requests a second while it is not paused.
fn start_intermittent_traffic() -> Traffic {
    let mut layout = alb_layout();
    layout.sources[0].load = constant_load(5.0, false);
    let mut traffic = Traffic::of_topology(layout.into(), RunKey::new(1, 0)).unwrap().intermittent(ms(200));
    apply_changes(&mut traffic, 0, changes_adding_ready_pod(0, 0, None).into_iter().chain([Change::Settled]));
    traffic
}

#[test]
fn source_pauses_while_nothing_changes() {
    let mut traffic = start_intermittent_traffic();
    let sent = source_counts(&mut traffic, 60).sent;
    assert_within(sent, 50..=150);
    assert_eq!(source_counts(&mut traffic, 3_600).sent, sent);
}

#[test]
fn long_outage_is_counted_in_full_although_its_source_pauses() {
    let mut traffic = start_intermittent_traffic();
    apply_changes(&mut traffic, 100, [Change::Process(PodId(0), Process::Gone)]);
    apply_changes(&mut traffic, 1_100, changes_adding_ready_pod(1, 0, None));
    apply_changes(&mut traffic, 1_100, [Change::Endpoint(PodId(0), Endpoint::Absent)]);
    let counts = source_counts(&mut traffic, 3_600);
    let last_failure_s = last_failure_time_s(&counts);
    assert_within(last_failure_s, 1_105.0..=1_140.0);
    let failed: u64 = counts.losses.iter().map(|loss| loss.count).sum();
    assert_within(failed as f64 / 5.0 - (last_failure_s - 100.0), -1.0..=1.0);
}
