//! Tests which changes leave a sample valid, and when a short sample is enough.

use super::*;

/// Returns a light load of 3,000 requests per second on one Service, through an ALB that has the pods as its targets.
fn busy_layout() -> Layout {
    let mut layout = two_tier_layout(3000.0);
    layout.services.truncate(1);
    (layout.services[0].workers, layout.services[0].calls) = (100, Vec::new());
    layout
}

fn simulated_requests(traffic: &mut Traffic, second: u64) -> u64 {
    let reader = traffic.at(at(second));
    reader.flows().iter().map(|flow| flow.total().sent).sum::<u64>() - reader.aggregated()
}

/// Returns whether requests are simulated again after some changes to traffic that is being extrapolated.
fn restarts(layout: Layout, changes: Vec<Change>) -> bool {
    let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(Aggregation::default());
    let before = simulated_requests(&mut traffic, 100);
    apply_changes(&mut traffic, 100, changes);
    simulated_requests(&mut traffic, 103) > before + 100
}

#[test]
fn change_restarts_the_sample_only_if_a_request_can_notice_it() {
    let (new, old) = (PodId(100), PodId(0));
    let starting_pod = changes_adding_ready_pod(100, 0, None)[..3].to_vec();
    let impair = |pod| Change::PodImpaired(pod, Impairment { slowdown: 2.0, errors: 0.0 });
    let lose_node = |number| Change::Node(NodeId(number), Node { reachable: false, ..healthy_node(number) });
    let with_starting_pod = |change| [starting_pod.clone(), vec![change]].concat();
    let dns_errors = || vec![Change::DnsErrors(0.5)];
    let cases = [
        ("a pod starts", busy_layout(), starting_pod.clone(), false),
        ("an unused pod slows down", busy_layout(), with_starting_pod(impair(new)), false),
        ("its node is lost", busy_layout(), with_starting_pod(lose_node(100)), false),
        ("nobody asks the cluster's DNS", busy_layout(), dns_errors(), false),
        ("a target slows down", busy_layout(), vec![impair(old)], true),
        ("a target stops", busy_layout(), vec![Change::Process(old, Process::Down)], true),
        ("a target's node is lost", busy_layout(), vec![lose_node(0)], true),
        ("a caller asks the cluster's DNS", two_tier_layout(200.0), dns_errors(), true),
        ("a called pod gets ready", two_tier_layout(200.0), changes_adding_ready_pod(100, 1, None).to_vec(), true),
    ];
    for (name, layout, changes, expected) in cases {
        assert_eq!(restarts(layout, changes), expected, "{name}");
    }
}

#[test]
fn pod_that_broke_while_unused_fails_its_requests_once_it_is_a_target() {
    let mut layout = busy_layout();
    layout.groups[0].check.http = false;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    pair.apply_changes(70, changes_adding_ready_pod(100, 0, None));
    pair.apply_changes(70, [Change::PodImpaired(PodId(100), Impairment { slowdown: 1.0, errors: 1.0 })]);
    pair.assert_close(200, 0.03, failed_count);
}

#[test]
fn sample_is_short_unless_a_percentile_is_near_its_target() {
    let simulated_seconds = |target: SimDuration| {
        let mut settings = Aggregation::default();
        settings.latency_targets.push((99, target));
        simulated_requests(&mut start_traffic(busy_layout(), PODS_PER_SERVICE).aggregating(settings), 200) / 3000
    };
    let p99 = latency_quantile_s(start_traffic(busy_layout(), PODS_PER_SERVICE).at(at(70)), 0.99);
    assert_within(simulated_seconds(SimDuration::from_secs_f64(2.0 * p99)), 4..=10);
    assert_within(simulated_seconds(SimDuration::from_secs_f64(0.5 * p99)), 4..=10);
    assert_within(simulated_seconds(SimDuration::from_secs_f64(p99)), 60..=70);
}

#[test]
fn sample_is_long_if_connections_decide_which_pods_get_the_load() {
    let mut layout = busy_layout();
    layout.sources[0].entry = Entry::ClusterIp(ServiceId(0));
    layout.sources[0].client.connections = Connections::Multiplexed { dead_after: secs(900) };
    let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(Aggregation::default());
    assert!(simulated_requests(&mut traffic, 200) >= 60 * 3000);
}

#[test]
fn waits_for_a_dead_address_end_when_clients_have_forgotten_it() {
    let mut layout = busy_layout();
    layout.sources[0].load = constant_load(1000.0, true);
    layout.sources[0].client.connections = Connections::PerRequest;
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    pair.apply_changes(65, [Change::Zone { zone: ZoneId(0), dark: true }]);
    let [aggregated, full] = [&mut pair.aggregated, &mut pair.fully_simulated].map(|traffic| {
        let windows = &traffic.at(at(400)).flows()[0].windows;
        windows.iter().rposition(|counts| counts.latencies.quantile(1.0).is_some_and(|it| it > secs(1))).unwrap()
    });
    assert_within(aggregated, full - 1..=full + 1);
    assert!(pair.extrapolated_fraction(400) > 0.6);
}

/// Returns the requests that fail when a zone is lost at `second`, with and without aggregation. Each client has one
/// connection, and only its age ends a dead one.
fn failures_of_zone_loss_at(second: u64, earlier: &[(u64, Change)]) -> [f64; 2] {
    let mut layout = busy_layout();
    (layout.sources[0].load, layout.sources[0].clients) = (constant_load(4000.0, true), 1000);
    layout.sources[0].client.connections = Connections::Multiplexed { dead_after: secs(900) };
    let mut pair = AggregatedAndFullRun::new(layout, PODS_PER_SERVICE);
    earlier.iter().for_each(|(second, change)| pair.apply_changes(*second, [change.clone()]));
    assert!(pair.extrapolated_fraction(second) > 0.1);
    pair.apply_changes(second, [Change::Zone { zone: ZoneId(0), dark: true }]);
    [&mut pair.aggregated, &mut pair.fully_simulated].map(|traffic| failed_count(traffic.at(at(second + 100))))
}

#[test]
#[ignore = "slow"]
fn harm_to_old_connections_depends_neither_on_the_second_of_a_fault_nor_on_aggregation() {
    let [_, expected] = failures_of_zone_loss_at(90, &[]);
    let short_sample = [(70, Change::PodDelay(PodId(1), ms(1)))];
    let new_address = [(10, Change::ZonalShift(Some(ZoneId(0)))), (140, Change::ZonalShift(None))];
    for (second, earlier) in [(61, &[][..]), (119, &[]), (150, &short_sample), (300, &new_address)] {
        for failures in failures_of_zone_loss_at(second, earlier) {
            assert!((0.8..1.2).contains(&(failures / expected)), "{failures} at {second} s, but {expected} at 90 s");
        }
    }
}

#[test]
fn pod_whose_limit_changed_while_unused_is_not_throttled_later() {
    let mut pair = AggregatedAndFullRun::new(busy_layout(), PODS_PER_SERVICE);
    pair.apply_changes(100, changes_adding_ready_pod(100, 0, Some(20_000)));
    pair.apply_changes(100, [Change::PodCpu(PodId(100), Some(19_000))]);
    pair.assert_close(160, 0.1, |reader| latency_quantile_s(reader, 0.99));
    assert_eq!(source_counts(&mut pair.aggregated, 160).failed(), 0);
}

#[test]
fn sample_is_long_if_the_connections_of_a_balancer_decide_which_pods_get_the_load() {
    let mut layout = busy_layout();
    layout.groups[0].target_type = TargetType::Instance;
    layout.sources[0].client.connections = Connections::PerRequest;
    let mut traffic = start_traffic(layout, PODS_PER_SERVICE).aggregating(Aggregation::default());
    assert!(simulated_requests(&mut traffic, 200) >= 60 * 3000);
}
