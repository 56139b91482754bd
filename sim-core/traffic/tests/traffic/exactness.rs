//! Property tests on random layouts and cluster changes. They check that the fast path changes no result, that reading
//! the results more often changes nothing, and that every request is counted.

mod aggregation;
mod call_graphs;
mod upstreams;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use sim_kernel::{Distribution, Draw, RunKey, SimTime, StreamId};
use sim_traffic::*;

use crate::fixtures::*;

const PODS_PER_SERVICE: u32 = 4;
const SERVICE_COUNT: u32 = 3;

struct CaseGenerator(Draw);

impl CaseGenerator {
    fn pick<T: Clone>(&mut self, options: &[T]) -> T {
        options[self.0.below(options.len() as u64) as usize].clone()
    }

    fn flip_coin(&mut self) -> bool {
        self.0.chance(0.5)
    }

    fn random_client(&mut self) -> Client {
        let small = Connections::Pooled { idle_max: self.pick(&[0, 1, 2]), idle_timeout: ms(300) };
        Client {
            timeout: ms(self.pick(&[20, 200, 3000])),
            connect_timeout: ms(self.pick(&[0, 200, 1000])),
            connections: self.pick(&[
                Connections::PerRequest,
                POOLED_CONNECTIONS,
                small,
                Connections::Multiplexed { dead_after: secs(1) },
            ]),
            connection_age_max: self.pick(&[None, Some(secs(1))]),
            retries: self.pick(&[0, 1, 2]),
            backoff: ms(self.pick(&[0, 10])),
            jitter: self.pick(&[0.0, 1.0]),
            budget: self.pick(&[None, Some(RetryBudget { per_request: 0.1, burst: 3.0 })]),
            ..BASE_CLIENT
        }
    }

    /// Returns a random layout. Constant service times and zero network latency produce many simultaneous events.
    fn random_layout(&mut self) -> Layout {
        use BalancerKind::*;
        let kind = self.pick(&[Application, Network, ClassicTcp, ClassicHttp]);
        let mut layout =
            balancer_layout(kind, self.pick(&[TargetType::Ip, TargetType::Instance, TargetType::InstanceLocal]));
        (1..SERVICE_COUNT).for_each(|_| add_downstream_service(&mut layout, self.random_client()));
        layout.services[0].calls.push(Call {
            to: ServiceId(2),
            fan_out: 1.0,
            required: true,
            client: self.random_client(),
        });
        layout.services.iter_mut().for_each(|service| self.randomize_service(service));
        layout.sources.push(cluster_ip_layout().sources.remove(0));
        for source in &mut layout.sources {
            let users = Load::Closed { think: Distribution::constant(0.0), pace: ms(100) };
            let ramp =
                Load::Open { rates: vec![(secs(1), 0.0), (secs(3), 200.0)], period: Some(secs(4)), poisson: true };
            source.load = self.pick(&[constant_load(100.0, true), constant_load(100.0, false), users, ramp]);
            (source.clients, source.client) = (self.pick(&[1, 10]), self.random_client());
        }
        let network = &mut layout.network;
        (network.proxy_delay, network.dns_timeout) = (Distribution::uniform(0.0, 1.0), ms(100));
        if self.flip_coin() {
            (network.round_trip_in_zone, network.round_trip_across_zones, network.round_trip_outside) =
                Default::default();
        }
        self.randomize_balancer(&mut layout.balancers[0], &mut layout.groups[0]);
        if self.flip_coin() {
            self.favor_fast_path(&mut layout);
        }
        layout
    }

    /// Adjusts a layout so that most requests take the fast path. A single short timeout or fractional fan-out would
    /// make most requests bypass the fast path.
    fn favor_fast_path(&mut self, layout: &mut Layout) {
        let timeout = ms(self.pick(&[100, 400, 3000]));
        layout.sources.iter_mut().for_each(|source| source.client.timeout = timeout);
        layout.services[0].calls.truncate(self.pick(&[0, 1, 2, 2]));
        for call in layout.services.iter_mut().flat_map(|service| &mut service.calls) {
            (call.fan_out, call.client.timeout) = (1.0, timeout);
        }
        layout.balancers[0].capacity = None;
    }

    fn randomize_service(&mut self, service: &mut Service) {
        (service.workers, service.queue) = (self.pick(&[1, 3, 50, 100]), self.pick(&[0, 3, 100]));
        service.service_time = self.pick(&[
            Distribution::constant(0.0),
            Distribution::constant(0.01),
            Distribution::exponential(0.01),
            Distribution::lognormal(0.01, 1.0),
        ]);
        (service.holds_worker, service.keep_alive) = (self.flip_coin(), self.pick(&[None, Some(ms(30))]));
        service.distribution = self.pick(&[
            sim_traffic::TrafficDistribution::Any,
            sim_traffic::TrafficDistribution::SameZone,
            sim_traffic::TrafficDistribution::SameNode,
        ]);
        for call in &mut service.calls {
            (call.fan_out, call.required) = (self.pick(&[0.0, 0.5, 1.0, 2.5]), self.flip_coin());
        }
    }

    fn randomize_balancer(&mut self, balancer: &mut Balancer, group: &mut TargetGroup) {
        for distribution in [
            &mut balancer.registration,
            &mut balancer.deregistration,
            &mut balancer.ejection,
            &mut balancer.zone_detection,
        ] {
            *distribution = self.pick(&[Distribution::constant(0.0), Distribution::uniform(0.0, 2.0)]);
        }
        (balancer.idle_timeout, balancer.connect_timeout, balancer.dns_ttl) =
            (ms(self.pick(&[150, 5000])), ms(100), secs(1));
        balancer.capacity = self.pick(&[None, Some(Capacity { initial: 70.0, growth: 1.5, period: secs(2) })]);
        group.algorithm = self.pick(&[Algorithm::RoundRobin, Algorithm::Random, Algorithm::LeastOutstanding]);
        (group.cross_zone, group.slow_start) = (self.flip_coin(), secs(self.pick(&[0, 2])));
        (group.check.interval, group.check.timeout) = (ms(400), ms(self.pick(&[50, 400])));
        group.deregistration_delay = self.pick(&[None, Some(secs(0)), Some(secs(2))]);
    }

    fn random_changes(&mut self) -> Vec<Change> {
        use Process::*;
        let number = self.0.below((PODS_PER_SERVICE * SERVICE_COUNT).into()) as u32;
        let (pod, service, zone) = (PodId(number), (number / PODS_PER_SERVICE) as u16, healthy_node(number).zone);
        let fraction = self.pick(&[0.0, 0.0, 0.3, 1.0]);
        vec![match self.0.below(25) {
            0..4 => return changes_adding_ready_pod(number, service, self.pick(&[None, Some(300)])).into(),
            4..8 => Change::Process(pod, self.pick(&[Down, Serving, Closing, Frozen, Gone])),
            8..10 => Change::Endpoint(
                pod,
                self.pick(&[Endpoint::Absent, Endpoint::Gated, Endpoint::Ready, Endpoint::Terminating]),
            ),
            10 => Change::Node(
                NodeId(number),
                Node { zone, reachable: self.flip_coin(), watching: self.flip_coin(), eligible: self.flip_coin() },
            ),
            11 => Change::Zone { zone, dark: self.flip_coin() },
            12 => Change::Link { from: self.pick(&[None, Some(ZoneId(0))]), to: zone, delay: ms(10), loss: fraction },
            13 => Change::Dns { loss: fraction, time: ms(1) },
            14 => Change::PodImpaired(pod, Impairment { slowdown: 5.0, errors: fraction }),
            15 => Change::ZonalShift(self.pick(&[None, Some(zone)])),
            16 => Change::Controller { balancer: BalancerId(0), works: self.flip_coin() },
            17 => Change::ChecksFail(BalancerId(0), fraction),
            18 => Change::Rate(SourceId(0), 3.0 * fraction),
            19 => Change::PodLink { pod, delay: ms(self.pick(&[0, 10])), loss: fraction },
            20 => Change::PodCpu(pod, self.pick(&[None, Some(100), Some(2000)])),
            21 => Change::PodDelay(pod, ms(self.pick(&[0, 30]))),
            22 => Change::DnsErrors(fraction),
            23 => Change::ServiceImpaired(ServiceId(service), Impairment { slowdown: 1.0 + fraction, errors: 0.0 }),
            _ => Change::Settled,
        }]
    }
}

fn check_and_snapshot_results(traffic: &mut Traffic, now: SimTime) -> impl PartialEq + std::fmt::Debug + use<> {
    let balancer_events = traffic.take_moments(now);
    let reader = traffic.at(now);
    let totals = reader.flows().iter().map(Flow::total);
    assert_eq!(totals.map(|counts| counts.sent - counts.answered() - counts.failed()).sum::<u64>(), reader.in_flight());
    for (index, flow) in reader.flows().iter().enumerate() {
        assert!(reader.failures(index).eq(flow.total().losses.iter().map(|loss| (loss.failure, loss.count))));
    }
    let pods: Vec<_> =
        (0..PODS_PER_SERVICE * SERVICE_COUNT).map(|pod| (reader.pod(PodId(pod)), reader.pod_cpu(PodId(pod)))).collect();
    (balancer_events, pods, reader.look_ups(), reader.open_connections(BalancerId(0)), reader.flows().to_vec())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, max_shrink_iters: 0, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn fast_path_matches_reference_however_often_it_is_read(seed: u64) {
        let mut generator = CaseGenerator(RunKey::new(seed, 0).draw(StreamId::new("test"), 0, 0));
        let layout = generator.random_layout();
        let is_open_loop = layout.sources.iter().all(|source| matches!(source.load, Load::Open { .. }));
        let mut topology = Topology::from(layout);
        generator.randomize_call_graph(&mut topology);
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
            for change in generator.random_changes() {
                [&mut fast, &mut reference, &mut polled].into_iter().for_each(|traffic| traffic.change(now, change.clone()));
            }
            if seed.is_multiple_of(2) {
                let (number, borrows) = (generator.0.below((PODS_PER_SERVICE * SERVICE_COUNT).into()) as u32, generator.flip_coin());
                let allowance = generator.pick(&[0, 10, 500]);
                let (cores, share) = (generator.pick(&[300, 1000, 2500]), generator.pick(&[100, 2000]));
                for traffic in [&mut fast, &mut reference, &mut polled] {
                    traffic.set_node_cpu(now, NodeId(0), cores);
                    let service = ServiceId((number / PODS_PER_SERVICE) as u16);
                    let added = Change::PodAdded { pod: PodId(number), service, node: NodeId(0), cpu_limit_milli: None };
                    let [_, _, serves, is_ready] = changes_adding_ready_pod(number, service.0, None);
                    [added, serves, is_ready].into_iter().for_each(|change| traffic.change(now, change));
                    traffic.set_cpu_share(now, PodId(number), share, borrows);
                    traffic.set_cpu_allowance(now, PodId(number), allowance);
                }
            }
            let expected = check_and_snapshot_results(&mut reference, now);
            prop_assert!(check_and_snapshot_results(&mut fast, now) == expected, "the fast path differs at {now}");
            prop_assert!(check_and_snapshot_results(&mut polled, now) == expected, "reading changed something by {now}");
        }
        if is_open_loop {
            (0..2).for_each(|source| fast.change(now, Change::Rate(SourceId(source), 0.0)));
            let totals: Vec<_> = fast.at(at(30)).flows()[..2].iter().map(Flow::total).collect();
            prop_assert!(totals.iter().all(|all| all.sent == all.answered() + all.failed()), "a request never ended");
        }
    }
}

#[test]
fn clone_matches_original_and_rekeyed_clone_diverges() {
    let mut layout = cluster_ip_layout();
    layout.services[0].service_time = Distribution::exponential(0.01);
    let mut original = start_traffic(layout, 3);
    original.at(at(5));
    let (mut clone, mut branch) = (original.clone(), original.clone());
    branch.rekey(at(5), RunKey::new(1, 0).branch(1));
    let expected = std::thread::spawn(move || source_counts(&mut original, 10)).join().unwrap();
    assert_eq!(source_counts(&mut clone, 10), expected);
    assert_ne!(source_counts(&mut branch, 10), expected);
}

#[test]
fn multiplexed_connection_to_an_alb_survives_target_deregistration() {
    let mut layout = alb_layout();
    layout.groups[0].deregistration_delay = Some(secs(0));
    layout.sources[0].client.connections = Connections::Multiplexed { dead_after: secs(900) };
    let mut traffic = start_traffic(layout, 3);
    traffic.change(at(10), Change::Endpoint(PodId(0), Endpoint::Absent));
    let slow = |zone| Change::Link { from: None, to: ZoneId(zone), delay: ms(5), loss: 0.0 };
    apply_changes(&mut traffic, 12, (0..3).map(slow));
    assert_eq!(source_counts(&mut traffic, 30).connections, 60);
}
