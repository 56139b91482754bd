//! ClusterIP, DNS, and calls between services.

use sim_traffic::*;

use crate::fixtures::*;

fn two_tier_layout(client: Client) -> Layout {
    let mut layout = cluster_ip_layout();
    add_downstream_service(&mut layout, client);
    layout
}

#[test]
fn kube_proxy_routes_to_closed_port_until_it_receives_the_update() {
    for (watching, end) in [(true, 11.8..=12.0), (false, 29.5..=30.0)] {
        let mut traffic = start_traffic(two_tier_layout(BASE_CLIENT), 2);
        traffic.change(at(5), Change::Node(NodeId(0), Node { watching, ..healthy_node(0) }));
        apply_changes(
            &mut traffic,
            10,
            [Change::Endpoint(PodId(2), Endpoint::Absent), Change::Process(PodId(2), Process::Closing)],
        );
        let counts = source_counts(&mut traffic, 30);
        assert_within(last_failure_time_s(&counts), end);
        assert_eq!(
            counts.losses[0].failure,
            Failure { symptom: Symptom::Http500, cause: Cause::PortClosed, at: ServiceId(1) }
        );
    }
}

#[test]
fn terminating_endpoints_serve_only_when_no_ready_one_is_left() {
    let mut traffic = start_traffic(cluster_ip_layout(), 2);
    traffic.change(at(1), Change::Endpoint(PodId(0), Endpoint::Terminating));
    assert_eq!(accepted_requests(&mut traffic, 3, 0), accepted_requests(&mut traffic, 10, 0));
    traffic.change(at(10), Change::Endpoint(PodId(1), Endpoint::Absent));
    assert_eq!(source_counts(&mut traffic, 20).failed(), 0);
    traffic.change(at(20), Change::Endpoint(PodId(0), Endpoint::Absent));
    assert_eq!(failure_kinds(&source_counts(&mut traffic, 30)), [(Symptom::Refused, Cause::NoEndpoint)]);
}

#[test]
fn grpc_connection_ignores_new_pods_and_stays_with_unreachable_one() {
    let connections = Connections::Multiplexed { dead_after: secs(30) };
    let mut traffic = start_traffic(two_tier_layout(Client { connections, timeout: secs(1), ..BASE_CLIENT }), 1);
    apply_changes(&mut traffic, 1, changes_adding_ready_pod(2, 1, None));
    assert_eq!(accepted_requests(&mut traffic, 10, 2), 0);
    let dead = Change::Node(NodeId(1), Node { reachable: false, ..healthy_node(1) });
    apply_changes(&mut traffic, 10, [dead, Change::Endpoint(PodId(1), Endpoint::Absent)]);
    assert_within(last_failure_time_s(&source_counts(&mut traffic, 60)), 39.9..=40.0);
}

#[test]
fn lost_dns_queries_delay_or_fail_new_connections_only() {
    let run = |connections| {
        let mut layout = cluster_ip_layout();
        (layout.sources[0].clients, layout.sources[0].client.connections) = (1, connections);
        let mut traffic = start_traffic(layout, 3);
        traffic.change(at(10), Change::Dns { loss: 0.5, time: ms(0) });
        traffic.at(at(80)).flows()[0].windows[10..60].iter().sum::<Counts>()
    };
    let counts = run(Connections::PerRequest);
    assert_eq!(failure_kinds(&counts), [(Symptom::NameNotResolved, Cause::Dns)]);
    assert_within(counts.failed(), 1400..=1600);
    assert_within(counts.latencies.share_at_most(secs(4)).unwrap(), 0.64..=0.69);
    assert_eq!(run(POOLED_CONNECTIONS).failed(), 0);
}

#[test]
fn timeout_is_attributed_to_the_service_that_hangs() {
    let mut layout = two_tier_layout(BASE_CLIENT);
    layout.sources[0].client.timeout = secs(1);
    let mut traffic = start_traffic(layout, 1);
    traffic.change(at(5), Change::Process(PodId(1), Process::Frozen));
    let failures: Vec<_> = source_counts(&mut traffic, 10).losses.iter().map(|loss| loss.failure).collect();
    assert_eq!(failures, [Failure { symptom: Symptom::Timeout, cause: Cause::PodFrozen, at: ServiceId(1) }]);
}

#[test]
fn optional_call_that_hangs_exhausts_a_thread_pool_but_not_an_event_loop() {
    for (holds_worker, expected) in [(true, vec![(Symptom::Http503, Cause::QueueFull)]), (false, vec![])] {
        let mut layout = two_tier_layout(Client { timeout: secs(2), ..BASE_CLIENT });
        (layout.services[0].holds_worker, layout.services[0].calls[0].required) = (holds_worker, false);
        let mut traffic = start_traffic(layout, 1);
        traffic.change(at(5), Change::Process(PodId(1), Process::Frozen));
        assert_eq!(failure_kinds(&source_counts(&mut traffic, 20)), expected);
    }
}

#[test]
fn dns_error_fails_request_immediately() {
    let mut traffic = start_traffic(cluster_ip_layout(), 3);
    traffic.change(at(0), Change::DnsErrors(1.0));
    let counts = source_counts(&mut traffic, 1);
    assert_eq!((counts.failed(), failure_kinds(&counts)), (120, vec![(Symptom::NameNotResolved, Cause::Dns)]));
}

/// Returns traffic in which Service 0 selects one pod of Service 1 and three pods of Service 2. Service 3 has one pod.
fn start_with_multi_member_service(change: impl Fn(&mut Layout)) -> Traffic {
    let mut layout = cluster_ip_layout();
    layout.services.resize(4, layout.services[0].clone());
    change(&mut layout);
    let mut topology = Topology::from(layout);
    topology.services[0].members = vec![ServiceId(1), ServiceId(2)];
    let mut traffic = Traffic::of_topology(topology, sim_kernel::RunKey::new(1, 0)).unwrap();
    let pods = (0..).zip([1, 2, 2, 2, 3]).flat_map(|(pod, service)| changes_adding_ready_pod(pod, service, None));
    apply_changes(&mut traffic, 0, pods.chain([Change::Settled]));
    traffic
}

#[test]
fn service_with_members_routes_to_all_member_pods_which_keep_their_settings() {
    let mut traffic = start_with_multi_member_service(|layout| {
        layout.services[1].service_time = sim_kernel::Distribution::constant(0.2);
        layout.services[1].calls.push(Call { to: ServiceId(3), fan_out: 1.0, required: true, client: BASE_CLIENT });
    });
    let slow = accepted_requests(&mut traffic, 20, 0);
    assert_within(slow, 540..=660);
    assert_within(accepted_requests(&mut traffic, 20, 4), slow - 20..=slow);
    assert_within(source_counts(&mut traffic, 20).latencies.share_at_most(ms(100)).unwrap(), 0.72..=0.78);
}

#[test]
fn multi_workload_service_has_same_counts_with_and_without_fast_path() {
    let mut fast = start_with_multi_member_service(|layout| {
        layout.services[0].service_time = sim_kernel::Distribution::constant(5.0)
    });
    let mut single = fast.clone().one_by_one();
    assert_eq!(source_counts(&mut fast, 10), source_counts(&mut single, 10));
}
