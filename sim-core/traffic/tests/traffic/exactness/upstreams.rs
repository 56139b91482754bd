//! Property test: the fast path changes no result with client-side balancing, proxies and sidecars.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use sim_kernel::{Distribution, RunKey, SimTime, StreamId};
use sim_traffic::*;

use super::{CaseGenerator, PODS_PER_SERVICE, SERVICE_COUNT, check_and_snapshot_results};
use crate::fixtures::*;

impl CaseGenerator {
    fn topology_with_upstreams(&mut self) -> Topology {
        let mut topology = Topology::from(self.random_layout());
        for (service, options) in topology.layout.services.iter_mut().zip(&mut topology.services) {
            (options.connection_age_max, options.drops_abandoned) =
                (self.pick(&[None, Some(ms(700))]), self.flip_coin());
            for (call, options) in service.calls.iter_mut().zip(&mut options.calls) {
                options.balancing = self.0.chance(0.8).then(|| self.random_balancing(call));
                options.proxy = self.0.chance(0.8).then(|| self.random_proxy(call));
            }
        }
        topology
    }

    fn random_balancing(&mut self, call: &Call) -> Balancing {
        let by_dns = matches!(call.client.connections, Connections::Multiplexed { .. }) && self.flip_coin();
        let discovery =
            if by_dns { Discovery::Dns { min_interval: ms(self.pick(&[0, 500])) } } else { Discovery::Watch };
        let mut balancing =
            Balancing::new(discovery, self.pick(&[Distribution::constant(0.0), Distribution::uniform(0.0, 1.0)]));
        balancing.algorithm = self.pick(&[Algorithm::RoundRobin, Algorithm::Random, Algorithm::LeastOutstanding]);
        (balancing.reselections, balancing.locality) = (self.pick(&[0, 5]), self.pick(&[None, Some(1.4)]));
        let mut detection = OutlierDetection::new(self.pick(&[0, 1, 3]), ms(100), ms(self.pick(&[0, 300])));
        (detection.consecutive_gateway_errors, detection.max_ejection_time) = (self.pick(&[0, 2]), secs(1));
        detection.max_ejection_percent = self.pick(&[50.0, 100.0]);
        detection.panic_threshold_percent = self.pick(&[0.0, 60.0]);
        balancing.outlier_detection = self.pick(&[None, Some(detection)]);
        balancing
    }

    fn random_proxy(&mut self, call: &Call) -> Proxy {
        use RetryOn::*;
        let is_route = call.fan_out <= 1.0 && self.0.chance(0.7);
        let role = if is_route { ProxyRole::Gateway } else { ProxyRole::Sidecar(self.random_client()) };
        let mut proxy = Proxy::new(role, self.pick(&[StatusCodes::NGINX, StatusCodes::ENVOY]));
        proxy.retry_on = vec![Refused, ConnectTimeout, ResetBeforeRequest, Reset, Timeout, Http500, Http502, Http503];
        proxy.retry_on.retain(|_| self.0.chance(0.7));
        proxy.non_idempotent = self.pick(&[0.0, 0.5]);
        proxy.timeout = self.pick(&[None, None, Some(ms(150)), Some(ms(500))]);
        proxy.retry_within = self.pick(&[None, Some(ms(300))]);
        proxy
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn fast_path_matches_reference_behind_proxies(seed: u64) {
        let mut generator = CaseGenerator(RunKey::new(seed, 0).draw(StreamId::new("test"), 0, 0));
        let topology = generator.topology_with_upstreams();
        let is_open_loop = topology.layout.sources.iter().all(|source| matches!(source.load, Load::Open { .. }));
        let mut fast = start_traffic_from_topology(topology, PODS_PER_SERVICE);
        let (mut reference, mut polled) = (fast.clone().one_by_one(), fast.clone());
        let mut now = SimTime::ZERO;
        while now < at(12) {
            let next = now + ms(generator.pick(&[0, 10, 100, 100, 300, 2500]));
            for _ in 0..5 {
                now += generator.0.part_of(next - now);
                polled.at(now);
            }
            now = next;
            let (kind, changes, state) = (generator.0.below(8), generator.random_changes(), generator.flip_coin());
            let pod = PodId(generator.0.below((PODS_PER_SERVICE * SERVICE_COUNT).into()) as u32);
            for traffic in [&mut fast, &mut reference, &mut polled] {
                match kind {
                    0 => traffic.freeze_endpoints(now, pod, state),
                    1 => traffic.set_sidecar(now, pod, state),
                    _ => changes.iter().for_each(|change| traffic.change(now, change.clone())),
                }
            }
            let expected = check_and_snapshot_results(&mut reference, now);
            prop_assert!(check_and_snapshot_results(&mut fast, now) == expected, "the fast path differs at {now}");
            prop_assert!(check_and_snapshot_results(&mut polled, now) == expected, "reading changed something by {now}");
        }
        if is_open_loop {
            (0..2).for_each(|source| fast.change(now, Change::Rate(SourceId(source), 0.0)));
            // A pod with one worker can take hours to empty its queue if each request waits for many retries.
            prop_assert!((5..16).any(|power| fast.at(at(1 << power)).in_flight() == 0), "a request never ended");
        }
    }
}
