//! Compares thinned traffic, in which one request stands for several while the cluster changes, with all requests.

use super::*;

const PODS: u32 = 24;
const RATE: f64 = 2000.0;
/// Go's default, with which a busy client opens a connection for every third request.
const SMALL_POOL: Connections = Connections::Pooled { idle_max: 2, idle_timeout: secs(90) };

fn layout() -> Layout {
    let mut layout = two_tier_layout(RATE);
    for service in &mut layout.services {
        (service.service_time, service.cpu_share) = (Distribution::lognormal(0.04, 0.1), 0.1);
    }
    (layout.sources[0].clients, layout.sources[0].client.connections) = (100, SMALL_POOL);
    layout.services[0].calls[0].client.connections = SMALL_POOL;
    layout
}

fn tolerant() -> Aggregation {
    let mut settings = Aggregation::default();
    (settings.tolerated_failures, settings.tolerated_time_lost) = (u64::MAX, secs(1));
    settings
}

fn pair(layout: Layout) -> AggregatedAndFullRun {
    let fully_simulated = start_traffic(layout, PODS);
    AggregatedAndFullRun { aggregated: fully_simulated.clone().aggregating(tolerant()), fully_simulated }
}

fn zone_outage() -> [Change; 1] {
    [Change::Zone { zone: ZoneId(0), dark: true }]
}

/// Returns the share of the requests and calls that is simulated in the 20 s after some changes.
fn simulated_share(layout: Layout, settings: Aggregation, changes: Vec<Change>) -> f64 {
    let mut traffic = start_traffic(layout, PODS).aggregating(settings);
    let sent_and_omitted = |traffic: &mut Traffic, second| {
        let reader = traffic.at(at(second));
        [reader.flows().iter().map(|flow| flow.total().sent).sum(), reader.aggregated()].map(|count| count as f64)
    };
    apply_changes(&mut traffic, 80, zone_outage().into_iter().chain(changes));
    let [before, after] = [80, 100].map(|second| sent_and_omitted(&mut traffic, second));
    1.0 - (after[1] - before[1]) / (after[0] - before[0])
}

#[test]
fn zone_outage_keeps_its_failures_connections_and_load_with_a_fraction_of_the_requests() {
    assert_within(simulated_share(layout(), tolerant(), Vec::new()), 0.08..=0.15);
    let mut pair = pair(layout());
    pair.apply_changes(20, zone_outage());
    // Calls fail on new connections, so their share depends on how busy each pool is. The 1,900 that are simulated
    // have a standard error of 2.3 %.
    pair.assert_close(100, 0.07, |reader| reader.flows()[1].total().failed() as f64);
    pair.assert_close(100, 0.04, failed_count);
    pair.assert_close(100, 0.04, |reader| reader.flows()[0].total().connections as f64);
    pair.assert_close(100, 0.04, |reader| reader.look_ups() as f64);
    pair.assert_close(100, 0.02, |reader| reader.flows()[0].total().bytes as f64);
    pair.assert_close(100, 0.02, |reader| reader.service_cpu(ServiceId(0)).as_secs_f64());
    pair.assert_close(100, 0.03, |reader| reader.pod(PodId(1)).unwrap().accepted as f64);
    pair.assert_close(100, 0.02, |reader| latency_quantile_s(reader, 0.5));
    let reader = pair.aggregated.at(at(100));
    let open = |counts: Counts| counts.sent - counts.answered() - counts.failed();
    assert_eq!(reader.flows().iter().map(|flow| open(flow.total())).sum::<u64>(), reader.in_flight());
}

#[test]
fn latency_of_each_window_has_no_more_error_than_a_sample_of_all_requests() {
    let mut pair = pair(layout());
    let p99 = latency_quantile_s(pair.aggregated.at(at(20)), 0.99);
    for second in (20..120).step_by(2) {
        pair.apply_changes(second, [Change::ChecksFail(BalancerId(0), 0.0)]);
    }
    assert!(pair.extrapolated_fraction(120) > 0.75);
    // The standard error is 1.5 % with all 20,000 requests of a window, and would be 4.7 % with a random tenth.
    let error = |counts: &Counts| counts.latencies.quantile(0.99).unwrap().as_secs_f64() / p99 - 1.0;
    let windows = &pair.aggregated.at(at(120)).flows()[0].windows[2..12];
    assert_within((windows.iter().map(|it| error(it).powi(2)).sum::<f64>() / 10.0).sqrt(), 0.0..=0.02);
}

/// Returns runs that lose some pods of the first tier at 80 s, while they are thinned. The cluster then changes too often
/// for a sample, so only the load of each second can end the thinning.
fn pair_that_loses_pods(workers: u32, lost_pods: u32) -> AggregatedAndFullRun {
    let mut layout = layout();
    layout.services[0].workers = workers;
    assert!(simulated_share(layout.clone(), tolerant(), Vec::new()) < 0.2, "the intact service is thinned");
    let mut pair = pair(layout);
    pair.apply_changes(80, (0..lost_pods).map(|pod| Change::Endpoint(PodId(pod), Endpoint::Absent)));
    for second in (82..160).step_by(2) {
        pair.apply_changes(second, [Change::ChecksFail(BalancerId(0), 0.0)]);
    }
    pair
}

#[test]
fn survivors_that_cannot_take_the_load_get_every_request() {
    let mut pair = pair_that_loses_pods(12, 18);
    pair.assert_close(160, 0.05, failed_count);
    pair.assert_close(160, 0.05, |reader| latency_quantile_s(reader, 0.99));
}

#[test]
fn waits_at_a_higher_load_are_measured_with_every_request() {
    let mut pair = pair_that_loses_pods(12, 15);
    pair.assert_close(160, 0.05, |reader| latency_quantile_s(reader, 0.95));
    pair.assert_close(160, 0.15, |reader| reader.flows()[0].total().queued as f64);
}

#[test]
fn a_timeout_needs_less_margin_if_it_is_retried() {
    let with_retries = |retries| {
        let mut layout = layout();
        (layout.sources[0].client.timeout, layout.sources[0].client.retries) = (secs(2), retries);
        pair(layout)
    };
    assert_eq!(with_retries(0).extrapolated_fraction(60), 0.0);
    let mut retried = with_retries(2);
    assert!(retried.extrapolated_fraction(120) > 0.75);
    assert_eq!(failed_count(retried.fully_simulated.at(at(120))), 0.0);
    retried.assert_close(120, 0.04, |reader| latency_quantile_s(reader, 0.99));
}

#[test]
fn every_request_is_simulated_where_the_rate_decides() {
    let with = |edit: fn(&mut Layout)| {
        let mut layout = layout();
        edit(&mut layout);
        simulated_share(layout, tolerant(), Vec::new())
    };
    let after = |change| simulated_share(layout(), tolerant(), vec![change]);
    let mut strict = tolerant();
    strict.tolerated_failures = 10;
    let cases = [
        ("an objective allows few failures", simulated_share(layout(), strict, Vec::new())),
        ("calls hold workers", with(|it| it.services[0].holds_worker = true)),
        ("connections last", with(|it| it.services[0].calls[0].client.connections = POOLED_CONNECTIONS)),
        ("there are few clients", with(|it| it.sources[0].clients = 10)),
        (
            "retries have a budget",
            with(|it| it.sources[0].client.budget = Some(RetryBudget { per_request: 0.1, burst: 10.0 })),
        ),
        ("a pod is slow", after(Change::PodImpaired(PodId(1), Impairment { slowdown: 2.0, errors: 0.0 }))),
        ("a pod hangs", after(Change::Process(PodId(1), Process::Frozen))),
        ("a link is slow", after(Change::Link { from: None, to: ZoneId(1), delay: ms(5), loss: 0.0 })),
        ("the rate changes", after(Change::Rate(SourceId(0), 1.2))),
    ];
    for (name, share) in cases {
        assert_eq!(share, 1.0, "{name}");
    }
}

#[test]
fn slower_pods_that_join_a_service_raise_its_latency() {
    let mut topology = Topology::from(layout());
    let (layout, options) = (&mut topology.layout, &mut topology.services);
    layout.services.push(Service { service_time: Distribution::constant(0.3), ..layout.services[1].clone() });
    layout.services.push(layout.services[1].clone());
    layout.services[0].calls[0].to = ServiceId(3);
    options.resize(4, options[1].clone());
    options[3].members = vec![ServiceId(1), ServiceId(2)];
    let mut traffic = Traffic::of_topology(topology, sim_kernel::RunKey::new(1, 0)).unwrap().aggregating(tolerant());
    let pods = |numbers: std::ops::Range<u32>| {
        numbers.flat_map(|pod| changes_adding_ready_pod(pod, (pod / PODS) as u16, None))
    };
    apply_changes(&mut traffic, 0, pods(0..2 * PODS).chain([Change::Settled]));
    apply_changes(&mut traffic, 30, pods(2 * PODS..2 * PODS + 3));
    assert!(traffic.at(at(100)).flows()[1].windows[8].latencies.quantile(0.95).unwrap() > ms(290));
}

#[test]
fn calls_that_now_cross_zones_take_longer() {
    let mut layout = layout();
    (layout.services[1].distribution, layout.network.round_trip_across_zones) = (TrafficDistribution::SameZone, ms(40));
    let mut pair = pair(layout);
    let outside_first_zone = (PODS..2 * PODS).filter(|pod| pod % 3 > 0);
    pair.apply_changes(30, outside_first_zone.map(|pod| Change::Endpoint(PodId(pod), Endpoint::Absent)));
    pair.assert_close(120, 0.04, |reader| latency_quantile_s(reader, 0.5));
}

#[test]
fn large_source_does_not_hide_that_a_small_one_now_crosses_zones() {
    let mut layout = layout();
    layout.services[0].calls.clear();
    layout.services[0].distribution = TrafficDistribution::SameZone;
    layout.services[1].distribution = TrafficDistribution::SameZone;
    layout.services[1].service_time = Distribution::lognormal(0.02, 0.04);
    layout.network.round_trip_across_zones = ms(5);
    let source = |service, rate| Source {
        entry: Entry::ClusterIp(ServiceId(service)),
        load: constant_load(rate, true),
        clients: 99,
        client: BASE_CLIENT,
        dns_cache: secs(0),
    };
    layout.sources = vec![source(1, 40.0), source(0, 4000.0)];
    let mut pair = pair(layout);
    let outside_first_zone = (PODS..2 * PODS).filter(|pod| pod % 3 > 0);
    pair.apply_changes(80, outside_first_zone.map(|pod| Change::Endpoint(PodId(pod), Endpoint::Absent)));
    let median_after = |reader: Reader<'_>| {
        let counts: Counts = reader.flows()[0].windows[10..].iter().sum();
        counts.latencies.quantile(0.5).unwrap().as_secs_f64()
    };
    pair.assert_close(200, 0.05, median_after);
}

#[test]
fn ordinary_slow_request_is_not_counted_twice() {
    let mut layout = layout();
    // A tenth of the requests takes long enough to be noted as the possible cause of a timeout.
    layout.services.push(Service { service_time: Distribution::constant(0.001), ..layout.services[1].clone() });
    let client = Client { timeout: ms(600), ..BASE_CLIENT };
    layout.services[0].calls.push(Call { to: ServiceId(2), fan_out: 1.0, required: true, client });
    let mut pair = pair(layout);
    for second in (20..100).step_by(2) {
        pair.apply_changes(second, [Change::ChecksFail(BalancerId(0), 0.0)]);
    }
    assert!(pair.extrapolated_fraction(100) > 0.6);
    pair.assert_close(100, 0.02, |reader| latency_quantile_s(reader, 0.5));
}

#[test]
fn pools_that_were_left_out_keep_no_dead_connections() {
    let mut traffic = start_traffic(layout(), PODS).aggregating(tolerant());
    apply_changes(&mut traffic, 20, [Change::Node(NodeId(PODS), Node { reachable: false, ..healthy_node(PODS) })]);
    apply_changes(&mut traffic, 25, [Change::Endpoint(PodId(PODS), Endpoint::Absent)]);
    traffic.stop_aggregating(at(35));
    assert!(last_failure_time_s(&source_counts(&mut traffic, 60)) < 28.0);
}

#[test]
fn reading_the_results_more_often_changes_nothing() {
    let mut runs = [(); 2].map(|()| start_traffic(layout(), PODS).aggregating(tolerant()));
    runs.iter_mut().for_each(|traffic| traffic.change(at(20) + ms(700), zone_outage()[0].clone()));
    for step in 0..300 {
        runs[0].at(at(21) + ms(130) * step);
    }
    let [often, once] = runs.each_mut().map(|traffic| traffic.at(at(70)));
    assert!(often.flows() == once.flows());
    assert_eq!((often.pod(PodId(1)), often.look_ups()), (once.pod(PodId(1)), once.look_ups()));
}
