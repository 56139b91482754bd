//! Property tests of aggregation, which extrapolates request counts, on random layouts and cluster changes. Aggregation
//! must hide no failure and lose no request. Its results must not depend on how often they are read.

use sim_kernel::{Distribution, RunKey, SimTime, StreamId};
use sim_traffic::*;

use super::{CaseGenerator, PODS_PER_SERVICE, check_and_snapshot_results};
use crate::fixtures::*;

const CASE_COUNT: u64 = 16;
/// The seconds between two sets of changes.
const CHANGE_INTERVAL_S: u64 = 200;

/// Returns a random topology with more workers, longer queues and longer timeouts. Without these changes, requests in
/// the random layouts fail almost constantly.
fn lightly_loaded_topology(generator: &mut CaseGenerator) -> Topology {
    let mut layout = generator.random_layout();
    for service in &mut layout.services {
        (service.workers, service.queue) = (generator.pick(&[10, 50, 100]), generator.pick(&[100, 500, 500]));
        service.service_time = generator.pick(&[
            Distribution::constant(0.01),
            Distribution::exponential(0.01),
            Distribution::lognormal(0.01, 0.04),
        ]);
        service.keep_alive = generator.pick(&[None, None, None, Some(secs(100))]);
        for call in &mut service.calls {
            (call.client.timeout, call.fan_out) = (secs(generator.pick(&[5, 10])), call.fan_out.min(0.5));
        }
    }
    for source in &mut layout.sources {
        (source.load, source.client.timeout) = (constant_load(80.0, generator.flip_coin()), secs(10));
    }
    (layout.balancers[0].capacity, layout.balancers[0].idle_timeout) = (None, secs(generator.pick(&[60, 350, 350])));
    layout.window = secs(10);
    let mut topology = Topology::from(layout);
    generator.randomize_call_graph(&mut topology);
    topology
}

fn failures_since_window(traffic: &mut Traffic, now: SimTime, window: u64) -> f64 {
    let windows = traffic.at(now).flows()[..2].iter().flat_map(|flow| flow.windows.iter().skip(window as usize));
    windows.map(Counts::failed).sum::<u64>() as f64
}

#[test]
#[ignore = "slow"]
fn aggregation_hides_no_failure_and_is_unaffected_by_polling() {
    let (mut healthy_steps, mut failing_steps) = (0, 0);
    for seed in 0..CASE_COUNT {
        let mut generator = CaseGenerator(RunKey::new(seed, 0).draw(StreamId::new("test"), 0, 0));
        let mut fast = start_traffic_from_topology(lightly_loaded_topology(&mut generator), PODS_PER_SERVICE)
            .aggregating(Aggregation::default());
        let mut polled = fast.clone();
        for start in [0, CHANGE_INTERVAL_S, 2 * CHANGE_INTERVAL_S] {
            // Find the first second in which the run extrapolates requests. From that second on, a copy of the run
            // simulates every request and serves as the reference.
            let first_aggregated_second = (start..start + CHANGE_INTERVAL_S).find(|second| {
                polled.at(at(*second) + generator.0.part_of(secs(1)));
                fast.at(at(*second)).aggregated() < fast.at(at(second + 1)).aggregated()
            });
            let end = at(start + CHANGE_INTERVAL_S);
            if let Some(second) = first_aggregated_second.filter(|second| second + 40 < start + CHANGE_INTERVAL_S) {
                let mut reference = fast.clone();
                (second + 1..start + CHANGE_INTERVAL_S).for_each(|second| reference.stop_aggregating(at(second)));
                let [found, expected] =
                    [&mut fast, &mut reference].map(|traffic| failures_since_window(traffic, end, second / 10 + 1));
                assert!((found - expected).abs() <= 0.2 * expected, "{seed}: {found} failures for {expected}");
                *(if expected == 0.0 { &mut healthy_steps } else { &mut failing_steps }) += 1;
            }
            assert!(
                check_and_snapshot_results(&mut fast, end) == check_and_snapshot_results(&mut polled, end),
                "{seed}: reading changed something"
            );
            let errors = Change::ServiceImpaired(ServiceId(0), Impairment { slowdown: 1.0, errors: 0.3 });
            for change in generator
                .random_changes()
                .into_iter()
                .chain(generator.random_changes())
                .chain((seed % 4 == 0).then_some(errors))
            {
                [&mut fast, &mut polled].into_iter().for_each(|traffic| traffic.change(end, change.clone()));
            }
        }
    }
    assert!(
        healthy_steps >= CASE_COUNT && failing_steps >= 2,
        "only {healthy_steps} and {failing_steps} were aggregated"
    );
}
