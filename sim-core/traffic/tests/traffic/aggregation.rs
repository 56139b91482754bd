//! Compares aggregated traffic, whose request counts are extrapolated, with the same traffic simulated request by
//! request.

mod overload;
mod shortcuts;
mod thinning;

use sim_kernel::{Distribution, SimDuration};
use sim_traffic::*;

use crate::fixtures::*;

const PODS_PER_SERVICE: u32 = 6;

/// Returns a layout with two services behind an ALB. A `rate` of 200 requests per second is a light load for these
/// services.
fn two_tier_layout(rate: f64) -> Layout {
    let mut layout = alb_layout();
    layout.window = secs(10);
    (layout.services[0].service_time, layout.services[0].queue) = (Distribution::lognormal(0.01, 0.04), 500);
    layout.sources[0].load = constant_load(rate, true);
    layout.sources[0].client = Client { timeout: secs(30), connections: POOLED_CONNECTIONS, ..BASE_CLIENT };
    layout.sources[0].client.connection_age_max = Some(secs(60));
    add_downstream_service(&mut layout, Client { timeout: secs(10), connections: POOLED_CONNECTIONS, ..BASE_CLIENT });
    layout
}

/// The same traffic with and without aggregation.
struct AggregatedAndFullRun {
    aggregated: Traffic,
    fully_simulated: Traffic,
}

impl AggregatedAndFullRun {
    fn new(topology: impl Into<Topology>, pods: u32) -> Self {
        let reference = start_traffic_from_topology(topology.into(), pods);
        Self { aggregated: reference.clone().aggregating(Aggregation::default()), fully_simulated: reference }
    }

    fn apply_changes(&mut self, second: u64, changes: impl IntoIterator<Item = Change> + Clone) {
        apply_changes(&mut self.aggregated, second, changes.clone());
        apply_changes(&mut self.fully_simulated, second, changes);
    }

    /// Returns the fraction of requests and calls up to `second` that aggregation counted without simulating them.
    fn extrapolated_fraction(&mut self, second: u64) -> f64 {
        let reader = self.aggregated.at(at(second));
        reader.aggregated() as f64 / reader.flows().iter().map(|flow| flow.total().sent).sum::<u64>() as f64
    }

    #[track_caller]
    fn assert_close(&mut self, second: u64, tolerance: f64, value: impl Fn(Reader<'_>) -> f64) {
        let [fast, reference] =
            [&mut self.aggregated, &mut self.fully_simulated].map(|traffic| value(traffic.at(at(second))));
        assert!(reference > 0.0 && (fast / reference - 1.0).abs() <= tolerance, "{fast} differs from {reference}");
    }

    /// Asserts that both runs have identical counts, and that some requests failed.
    #[track_caller]
    fn assert_same_failures(&mut self, second: u64) {
        assert!(self.aggregated.at(at(second)).flows() == self.fully_simulated.at(at(second)).flows());
        assert!(source_counts(&mut self.aggregated, second).failed() > 0);
    }
}

fn latency_quantile_s(reader: Reader<'_>, q: f64) -> f64 {
    reader.flows()[0].total().latencies.quantile(q).unwrap().as_secs_f64()
}

fn failed_count(reader: Reader<'_>) -> f64 {
    reader.flows()[0].total().failed() as f64
}

/// Returns the indices of the first and the last time window in which a request failed.
fn first_and_last_failing_window(traffic: &mut Traffic, second: u64) -> [Option<usize>; 2] {
    let (windows, fails) = (&traffic.at(at(second)).flows()[0].windows, |counts: &Counts| counts.failed() > 0);
    [windows.iter().position(fails), windows.iter().rposition(fails)]
}

#[test]
fn steady_traffic_keeps_its_counts_latencies_bytes_and_cpu() {
    let mut pair = AggregatedAndFullRun::new(two_tier_layout(200.0), PODS_PER_SERVICE);
    assert_within(pair.extrapolated_fraction(1200), 0.93..=0.96);
    pair.assert_close(1200, 0.0, |reader| reader.flows()[0].total().sent as f64);
    pair.assert_close(1200, 0.002, |reader| reader.flows()[1].total().answered() as f64);
    pair.assert_close(1200, 0.02, |reader| latency_quantile_s(reader, 0.5));
    pair.assert_close(1200, 0.06, |reader| latency_quantile_s(reader, 0.99));
    pair.assert_close(1200, 0.02, |reader| reader.flows()[0].total().latencies.mean().unwrap().as_secs_f64());
    pair.assert_close(1200, 0.02, |reader| reader.flows()[0].total().bytes_across_zones_balancer as f64);
    pair.assert_close(1200, 0.03, |reader| reader.service_cpu(ServiceId(1)).as_secs_f64());
    pair.assert_close(1200, 0.03, |reader| reader.pod(PodId(0)).unwrap().accepted as f64);
    assert_eq!(source_counts(&mut pair.aggregated, 1200).failed(), 0);
}

#[test]
fn connection_count_is_preserved_with_many_clients() {
    let mut layout = two_tier_layout(200.0);
    layout.sources[0].clients = 5000;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    assert!(pair.extrapolated_fraction(900) > 0.7);
    pair.assert_close(900, 0.05, |reader| reader.flows()[0].total().connections as f64);
}

#[test]
fn clients_do_not_all_reconnect_at_once_when_aggregation_stops() {
    let mut layout = two_tier_layout(200.0);
    layout.sources[0].clients = 200;
    let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(Aggregation::default());
    traffic.stop_aggregating(at(630));
    traffic.at(at(690)).flows()[0].windows[63..69]
        .iter()
        .for_each(|counts| assert_within(counts.connections, 20..=100));
}

#[test]
fn aggregation_periodically_returns_to_full_simulation() {
    let mut traffic = start_traffic(two_tier_layout(200.0), PODS_PER_SERVICE).aggregating(Aggregation::default());
    let sent = source_counts(&mut traffic, 6000).sent as f64;
    assert_within(6000.0 * (1.0 - traffic.at(at(6000)).aggregated() as f64 / (2.0 * sent)), 180.0..=200.0);
}

#[test]
fn hour_of_steady_traffic_needs_about_a_minute_of_full_simulation() {
    let mut layout = two_tier_layout(3000.0);
    layout.services.iter_mut().for_each(|service| service.workers = 100);
    let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(Aggregation::default());
    let sent = source_counts(&mut traffic, 3600).sent as f64;
    assert_within(sent / (3600.0 * 3000.0), 0.999..=1.001);
    assert_within(3600.0 * (1.0 - traffic.at(at(3600)).aggregated() as f64 / (2.0 * sent)), 60.0..=70.0);
}

#[test]
fn cpu_usage_varies_during_aggregation_and_does_not_jump_when_it_stops() {
    let mut traffic = start_traffic(two_tier_layout(200.0), PODS_PER_SERVICE).aggregating(Aggregation::default());
    let mut used = vec![0.0];
    for second in 0..400 {
        let now = at(second) + ms(900);
        used.push(traffic.at(now).service_cpu(ServiceId(0)).as_secs_f64());
        if second == 300 {
            traffic.stop_aggregating(now + ms(50));
        }
    }
    let cores: Vec<f64> = used.windows(2).map(|pair| pair[1] - pair[0]).collect();
    cores.iter().for_each(|cores| assert_within(*cores, 1.8..=4.0));
    assert!(cores[100..300].iter().any(|cores| *cores < 2.6) && cores[100..300].iter().any(|cores| *cores > 3.1));
}

#[test]
fn waits_for_a_dead_address_match_full_simulation() {
    let mut layout = two_tier_layout(200.0);
    layout.sources[0].client.connections = Connections::PerRequest;
    layout.sources[0].client.timeout = layout.sources[0].client.connect_timeout;
    let wait = layout.sources[0].client.connect_timeout / 4;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    pair.apply_changes(605, [Change::Zone { zone: ZoneId(0), dark: true }]);
    let [aggregated, full] = [&mut pair.aggregated, &mut pair.fully_simulated].map(|traffic| {
        let latencies = source_counts(traffic, 800).latencies;
        latencies.buckets().filter(|(low, ..)| *low > wait).map(|(.., count)| count as u64).sum::<u64>() as f64
    });
    assert!(full > 1000.0, "{full}");
    assert_within(aggregated / full, 0.93..=1.07);
}

#[test]
fn zone_outage_failures_match_full_simulation() {
    let mut pair = AggregatedAndFullRun::new(with_one_address(two_tier_layout(200.0)), PODS_PER_SERVICE);
    let zone = |dark| [Change::Zone { zone: ZoneId(0), dark }];
    pair.apply_changes(605, zone(true));
    pair.apply_changes(
        650,
        (0..2 * PODS_PER_SERVICE).step_by(3).map(|pod| Change::Endpoint(PodId(pod), Endpoint::Absent)),
    );
    pair.apply_changes(1500, zone(false));
    assert_within(pair.extrapolated_fraction(2000), 0.7..=0.9);
    pair.assert_close(2000, 0.03, failed_count);
    for traffic in [&mut pair.aggregated, &mut pair.fully_simulated] {
        assert_eq!(first_and_last_failing_window(traffic, 2000)[0], Some(60));
    }
    // Half a window.
    pair.assert_close(2000, 5.0 / 690.0, |reader| last_failure_time_s(&reader.flows()[0].total()));
}

#[test]
fn rollout_failures_match_full_simulation() {
    let mut pair = AggregatedAndFullRun::new(two_tier_layout(200.0), PODS_PER_SERVICE);
    for (old, second) in (0..PODS_PER_SERVICE).zip((400..).step_by(20)) {
        pair.apply_changes(second, changes_adding_ready_pod(100 + old, 0, None));
        pair.apply_changes(second + 1, [Change::Endpoint(PodId(old), Endpoint::Absent)]);
        pair.apply_changes(second + 1, [Change::Process(PodId(old), Process::Closing)]);
        pair.apply_changes(second + 3, [Change::Process(PodId(old), Process::Gone)]);
    }
    assert_within(pair.extrapolated_fraction(1200), 0.7..=0.9);
    pair.assert_close(1200, 0.02, failed_count);
}

#[test]
fn requests_in_flight_and_open_connections_persist_during_aggregation() {
    let mut layout = two_tier_layout(200.0);
    (layout.services[0].service_time, layout.services[0].workers) = (Distribution::constant(1.0), 100);
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    assert!(pair.extrapolated_fraction(500) > 0.8);
    let lookups = pair.aggregated.at(at(500)).look_ups();
    assert_within(pair.aggregated.at(at(500)).open_connections(BalancerId(0)), 200..=600);
    pair.aggregated.stop_aggregating(at(500));
    assert_within(pair.aggregated.at(at(501)).look_ups() - lookups, 0..=3);
    assert!(pair.extrapolated_fraction(905) > 0.8);
    pair.apply_changes(905, (0..PODS_PER_SERVICE).map(|pod| Change::Process(PodId(pod), Process::Down)));
    let [fast, reference] = [&mut pair.aggregated, &mut pair.fully_simulated].map(|traffic| {
        let windows = &traffic.at(at(906)).flows()[0].windows;
        *windows[90].losses.iter().find(|loss| loss.failure.cause == Cause::PodKilled).unwrap()
    });
    assert_within(fast.count as f64 / reference.count as f64, 0.75..=1.25);
    assert_within(fast.first, at(903)..=at(905));
}

#[test]
fn overload_ramp_failures_match_full_simulation() {
    let mut layout = two_tier_layout(200.0);
    (layout.services[0].workers, layout.services[0].queue) = (2, 200);
    layout.sources[0].load =
        Load::Open { rates: vec![(secs(300), 200.0), (secs(600), 1000.0)], period: None, poisson: true };
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    assert_within(pair.extrapolated_fraction(650), 0.1..=0.25);
    pair.assert_close(650, 0.04, failed_count);
}

#[test]
fn aggregated_cpu_usage_follows_a_slowly_rising_request_rate() {
    let mut layout = two_tier_layout(200.0);
    layout.sources[0].load =
        Load::Open { rates: vec![(secs(0), 200.0), (secs(10_000), 300.0)], period: None, poisson: true };
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    assert_within(pair.extrapolated_fraction(2000), 0.7..=0.9);
    pair.assert_close(2000, 0.02, |reader| reader.service_cpu(ServiceId(0)).as_secs_f64());
}

#[test]
fn traffic_near_saturation_is_not_aggregated() {
    let mut layout = two_tier_layout(200.0);
    (layout.services[0].workers, layout.services[0].service_time) = (1, Distribution::constant(0.024));
    assert_eq!(AggregatedAndFullRun::new(layout, PODS_PER_SERVICE).extrapolated_fraction(600), 0.0);

    let mut pair = AggregatedAndFullRun::new(two_tier_layout(200.0), PODS_PER_SERVICE);
    pair.apply_changes(0, (0..PODS_PER_SERVICE).map(|pod| Change::PodCpu(PodId(pod), Some(590))));
    assert_eq!(pair.extrapolated_fraction(600), 0.0);
}

/// In each case, failures are so rare that a short period of full simulation usually contains none. Extrapolating from
/// that period would miss the failures.
#[test]
fn traffic_with_rare_failures_is_not_aggregated() {
    let start_with_rare_failures = |change: fn(&mut Layout), errors: f64| {
        let mut layout = two_tier_layout(200.0);
        change(&mut layout);
        let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
        pair.apply_changes(0, [Change::ServiceImpaired(ServiceId(1), Impairment { slowdown: 1.0, errors })]);
        pair
    };
    start_with_rare_failures(|_| {}, 2e-5).assert_same_failures(1200);
    start_with_rare_failures(|layout| layout.services[0].calls[0].client.timeout = ms(300), 0.0)
        .assert_same_failures(1200);
    start_with_rare_failures(|layout| (layout.services[0].workers, layout.services[0].queue) = (3, 2), 0.0)
        .assert_same_failures(4800);
    assert_eq!(
        start_with_rare_failures(|layout| layout.services[0].keep_alive = Some(secs(5)), 0.0)
            .extrapolated_fraction(300),
        0.0
    );
}

fn fast_or_slow(slow_probability: f64, slow_seconds: f64) -> Distribution {
    Distribution::mixture(vec![
        (1.0 - slow_probability, Distribution::constant(0.003)),
        (slow_probability, Distribution::constant(slow_seconds)),
    ])
}

#[test]
fn rare_stall_prevents_aggregation_only_if_it_can_block_a_pod() {
    // Each case is (index of the slow Service, workers of each Service, whether aggregation is expected).
    let cases =
        [(0, [1, 50], false), (1, [50, 1], false), (1, [1, 50], false), (0, [50, 50], true), (1, [50, 50], true)];
    for (slow, workers, is_aggregated) in cases {
        let mut layout = two_tier_layout(200.0);
        for (service, workers) in layout.services.iter_mut().zip(workers) {
            (service.workers, service.queue, service.holds_worker) = (workers, 5000, true);
            service.service_time = Distribution::constant(0.003);
        }
        layout.services[slow].service_time = fast_or_slow(1e-6, 4.0);
        let fraction = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE).extrapolated_fraction(200);
        assert_eq!(fraction > 0.0, is_aggregated, "service {slow} stalls, with {workers:?} workers");
    }
}

#[test]
fn latency_objective_prevents_aggregation_only_if_a_percentile_is_unstable() {
    for (service_time, is_aggregated) in
        [(fast_or_slow(0.0098, 0.5), false), (Distribution::lognormal(0.01, 0.04), true)]
    {
        let (mut layout, mut settings) = (two_tier_layout(200.0), Aggregation::default());
        (layout.services[0].service_time, settings.watches_latency) = (service_time, true);
        let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(settings);
        assert_eq!(traffic.at(at(200)).aggregated() > 0, is_aggregated);
    }
}

#[test]
fn traffic_whose_retries_hide_most_failures_is_not_aggregated() {
    let mut layout = two_tier_layout(200.0);
    layout.sources[0].client.retries = 2;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    pair.apply_changes(0, [Change::ServiceImpaired(ServiceId(1), Impairment { slowdown: 1.0, errors: 0.04 })]);
    pair.assert_same_failures(900);
}

#[test]
fn retry_storm_outlasts_its_trigger_as_it_does_without_aggregation() {
    let mut layout = two_tier_layout(200.0);
    layout.services.truncate(1);
    layout.services[0] = Service {
        workers: 1,
        service_time: Distribution::constant(0.015),
        calls: Vec::new(),
        ..layout.services[0].clone()
    };
    (layout.sources[0].client.timeout, layout.sources[0].client.retries) = (secs(1), 3);
    // HTTP health checks would make the ALB stop using overloaded pods, which can end the retry storm by chance.
    layout.groups[0].check.http = false;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    pair.apply_changes(300, [Change::Rate(SourceId(0), 4.0)]);
    pair.apply_changes(320, [Change::Rate(SourceId(0), 1.0)]);
    let skipped = pair.aggregated.at(at(320)).aggregated();
    assert!(skipped > 40_000 && pair.aggregated.at(at(600)).aggregated() == skipped);
    assert!(failed_count(pair.aggregated.at(at(600))) > 50_000.0);
    pair.assert_close(600, 0.01, failed_count);
}

#[test]
fn steady_partial_failure_keeps_its_rate_in_every_window() {
    let mut layout = two_tier_layout(200.0);
    layout.services[0].calls[0].client.connections = Connections::PerRequest;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    let link = |loss| {
        [PODS_PER_SERVICE, PODS_PER_SERVICE + 1].map(|pod| Change::PodLink {
            pod: PodId(pod),
            delay: SimDuration::ZERO,
            loss,
        })
    };
    pair.apply_changes(100, link(1.0));
    pair.apply_changes(1003, link(0.0));
    assert_within(pair.extrapolated_fraction(1100), 0.7..=0.9);
    pair.assert_close(1100, 0.04, failed_count);
    for counts in &pair.aggregated.at(at(1100)).flows()[0].windows[10..99] {
        assert_eq!(counts.sent, counts.answered() + counts.failed());
        assert_within(counts.failed() as f64 / counts.sent as f64, 0.29..=0.38);
    }
}

#[test]
fn failures_that_depend_on_a_single_connection_are_not_aggregated() {
    let mut layout = two_tier_layout(200.0);
    let client = &mut layout.services[0].calls[0].client;
    client.connections = Connections::Multiplexed { dead_after: secs(900) };
    client.connection_age_max = Some(secs(120));
    let mut pair = AggregatedAndFullRun::new(layout, 1);
    pair.apply_changes(0, changes_adding_ready_pod(2, 1, None));
    pair.apply_changes(0, [Change::PodImpaired(PodId(2), Impairment { slowdown: 1.0, errors: 1.0 })]);
    pair.assert_same_failures(900);
}

#[test]
fn simulates_failures_option_disables_aggregation_of_failing_traffic() {
    let mut settings = Aggregation::default();
    settings.simulates_failures = true;
    let mut pair = AggregatedAndFullRun::new(two_tier_layout(200.0), PODS_PER_SERVICE);
    pair.aggregated = pair.aggregated.aggregating(settings);
    pair.apply_changes(0, [Change::ServiceImpaired(ServiceId(1), Impairment { slowdown: 1.0, errors: 0.3 })]);
    pair.assert_same_failures(300);
}

#[test]
fn dead_multiplexed_connection_is_replaced_on_time_despite_aggregation() {
    let mut layout = two_tier_layout(200.0);
    layout.services[0].calls[0].client.connections = Connections::Multiplexed { dead_after: secs(900) };
    let mut pair = AggregatedAndFullRun::new(layout, 1);
    pair.apply_changes(200, [Change::Node(NodeId(1), Node { reachable: false, ..healthy_node(1) })]);
    pair.apply_changes(210, changes_adding_ready_pod(2, 1, None));
    pair.apply_changes(210, [Change::Endpoint(PodId(1), Endpoint::Absent)]);
    assert_within(pair.extrapolated_fraction(1500), 0.8..=0.9);
    pair.assert_close(1500, 0.002, failed_count);
    assert_within(last_failure_time_s(&source_counts(&mut pair.aggregated, 1500)), 1099.0..=1101.0);
}

#[test]
fn aggregation_starts_only_once_a_watched_flow_has_enough_requests() {
    let mut layout = two_tier_layout(200.0);
    layout.services[0].calls[0].fan_out = 0.05;
    let mut settings = Aggregation::default();
    settings.watched_flows.push(1);
    let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(settings);
    assert_eq!(traffic.at(at(180)).aggregated(), 0);
    assert!(traffic.at(at(240)).aggregated() > 0);
}

#[test]
fn requests_in_flight_are_drained_if_a_run_ends_during_aggregation() {
    let mut traffic = start_traffic(two_tier_layout(200.0), PODS_PER_SERVICE).aggregating(Aggregation::default());
    let end = at(300) + ms(500);
    let sent = start_traffic(two_tier_layout(200.0), PODS_PER_SERVICE).at(end).flows()[0].total().sent;
    let all = traffic.drained_flows(end)[0].total();
    assert_eq!((all.sent, all.answered()), (sent, sent));
}
