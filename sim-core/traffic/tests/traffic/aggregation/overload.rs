//! Aggregation of traffic that overloads its pods.

use sim_kernel::Distribution;
use sim_traffic::*;

use super::{AggregatedAndFullRun, failed_count, fast_or_slow, first_and_last_failing_window, latency_quantile_s};
use crate::fixtures::*;

const PODS: u32 = 3;

/// Returns a layout in which three pods can serve 1,680 requests per second.
fn layout_with_rate(rate: f64) -> Layout {
    let mut layout = alb_layout();
    (layout.window, layout.network.round_trip_outside) = (secs(10), ms(20));
    let (service, source) = (&mut layout.services[0], &mut layout.sources[0]);
    (service.workers, service.queue, service.cpu_share) = (8, 80, 0.014);
    service.service_time = Distribution::lognormal(0.01, 0.04);
    source.load = constant_load(rate, true);
    source.client.connections = Connections::Pooled { idle_max: 2, idle_timeout: secs(90) };
    (source.client.timeout, source.client.connection_age_max) = (secs(30), Some(secs(60)));
    layout
}

fn overloaded_pair() -> AggregatedAndFullRun {
    AggregatedAndFullRun::new(layout_with_rate(3000.0), PODS)
}

fn is_aggregated(edit: impl FnOnce(&mut Layout)) -> bool {
    let mut layout = layout_with_rate(3000.0);
    edit(&mut layout);
    AggregatedAndFullRun::new(layout, PODS).extrapolated_fraction(150) > 0.0
}

#[track_caller]
fn assert_same_outcomes(pair: &mut AggregatedAndFullRun, second: u64) {
    pair.assert_close(second, 0.01, failed_count);
    pair.assert_close(second, 0.01, |reader| reader.flows()[0].total().answered() as f64);
    pair.assert_close(second, 0.01, |reader| reader.service_cpu(ServiceId(0)).as_secs_f64());
    pair.assert_close(second, 0.04, |reader| latency_quantile_s(reader, 0.5));
    pair.assert_close(second, 0.04, |reader| latency_quantile_s(reader, 0.99));
    assert_eq!(
        failure_kinds(&source_counts(&mut pair.aggregated, second)),
        failure_kinds(&source_counts(&mut pair.fully_simulated, second))
    );
}

#[test]
#[ignore = "slow"]
fn steady_overload_keeps_its_outcomes_and_pod_load() {
    let mut layout = layout_with_rate(11_000.0);
    (layout.services[0].workers, layout.services[0].queue) = (32, 511);
    let mut pair = AggregatedAndFullRun::new(layout, PODS);
    for traffic in [&mut pair.aggregated, &mut pair.fully_simulated] {
        for pod in 0..PODS {
            traffic.set_node_cpu(at(0), NodeId(pod), 800);
            traffic.set_cpu_share(at(0), PodId(pod), 800, true);
        }
    }
    assert!(pair.extrapolated_fraction(200) > 0.5);
    assert_same_outcomes(&mut pair, 200);
    pair.assert_close(200, 0.03, |reader| reader.pod(PodId(0)).unwrap().in_flight.into());
    pair.assert_close(200, 0.2, |reader| reader.pod(PodId(0)).unwrap().probe.unwrap().as_secs_f64());
}

#[test]
#[ignore = "slow"]
fn overload_through_a_zone_outage_matches_full_simulation() {
    let mut pair = overloaded_pair();
    pair.apply_changes(205, [Change::Zone { zone: ZoneId(0), dark: true }]);
    pair.apply_changes(250, [Change::Endpoint(PodId(0), Endpoint::Absent)]);
    pair.apply_changes(600, [Change::Zone { zone: ZoneId(0), dark: false }]);
    assert!(pair.extrapolated_fraction(900) > 0.4);
    assert_same_outcomes(&mut pair, 900);
}

#[test]
fn scale_out_ends_overload_as_in_full_simulation() {
    let mut pair = overloaded_pair();
    assert!(pair.extrapolated_fraction(305) > 0.65);
    pair.apply_changes(305, (PODS..12).flat_map(|pod| changes_adding_ready_pod(pod, 0, None)));
    assert_same_outcomes(&mut pair, 400);
    for traffic in [&mut pair.aggregated, &mut pair.fully_simulated] {
        assert_eq!(first_and_last_failing_window(traffic, 400), [Some(0), Some(31)]);
    }
}

#[test]
fn small_rate_change_in_overload_ends_extrapolation() {
    let mut pair = overloaded_pair();
    apply_changes(&mut pair.aggregated, 100, [Change::Rate(SourceId(0), 1.01)]);
    let skipped = pair.aggregated.at(at(101)).aggregated();
    assert!(skipped > 0 && pair.aggregated.at(at(120)).aggregated() == skipped);
}

#[test]
fn traffic_near_capacity_is_not_aggregated() {
    for (rate, expected) in [(1600.0, false), (1800.0, false), (2400.0, false), (2600.0, true)] {
        assert_eq!(is_aggregated(|layout| *layout = layout_with_rate(rate)), expected, "{rate}/s");
    }
}

#[test]
fn overload_with_a_stall_that_can_fail_a_probe_is_not_aggregated() {
    for (stall, expected) in [(2.0, false), (0.01, true)] {
        let found = is_aggregated(|layout| {
            (layout.services[0].workers, layout.services[0].service_time) = (1, fast_or_slow(1e-7, stall));
        });
        assert_eq!(found, expected, "stall of {stall} s");
    }
}

#[test]
fn overload_with_a_noisy_throughput_is_not_aggregated() {
    assert!(!is_aggregated(|layout| {
        (layout.services[0].queue, layout.services[0].service_time) = (0, Distribution::exponential(0.1));
    }));
}

#[test]
fn overload_near_a_timeout_is_not_aggregated() {
    assert!(!is_aggregated(|layout| layout.services[0].queue = 400));
    assert!(!is_aggregated(|layout| layout.groups[0].check.timeout = ms(300)));
    assert!(!is_aggregated(|layout| layout.sources[0].client.timeout = secs(1)));
}

#[test]
fn overload_with_retries_calls_or_a_heavy_tail_is_not_aggregated() {
    assert!(!is_aggregated(|layout| layout.sources[0].client.retries = 1));
    assert!(!is_aggregated(|layout| add_downstream_service(layout, BASE_CLIENT)));
    assert!(!is_aggregated(|layout| layout.services[0].service_time = Distribution::lognormal(0.01, 0.06)));
}

#[test]
fn overload_of_a_throttled_or_delayed_pod_is_not_aggregated() {
    for change in [Change::PodCpu(PodId(0), Some(120)), Change::PodLink { pod: PodId(0), delay: ms(400), loss: 0.0 }] {
        let mut pair = overloaded_pair();
        pair.apply_changes(0, [change]);
        assert_eq!(pair.extrapolated_fraction(150), 0.0);
    }
}

#[test]
fn overload_under_a_latency_objective_is_not_aggregated() {
    let mut settings = Aggregation::default();
    settings.watches_latency = true;
    assert_eq!(start_traffic(layout_with_rate(3000.0), PODS).aggregating(settings).at(at(150)).aggregated(), 0);
}
