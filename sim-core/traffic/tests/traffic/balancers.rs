//! Tests of load balancer behaviour as clients see it.

use sim_kernel::Distribution;
use sim_traffic::*;

use crate::fixtures::*;

const POD: PodId = PodId(0);

fn unreachable_node(number: u32) -> Change {
    Change::Node(NodeId(number), Node { reachable: false, ..healthy_node(number) })
}

#[test]
fn requests_fail_if_pre_stop_ends_before_deregistration_propagates() {
    // The controller takes 1 s to deregister the pod, and the load balancer takes another 5 s to stop using it. The pod
    // gets 30 requests per second.
    for (pre_stop, lost) in [(0, 177..=183), (4, 57..=63), (7, 0..=0)] {
        let mut traffic = start_traffic(alb_layout(), 4);
        traffic.change(at(10), Change::Endpoint(POD, Endpoint::Terminating));
        traffic.change(at(10 + pre_stop), Change::Process(POD, Process::Closing));
        let counts = source_counts(&mut traffic, 30);
        assert_within(counts.failed(), lost);
        assert!(failure_kinds(&counts).iter().all(|&failure| failure == (Symptom::Http502, Cause::PortClosed)));
    }
}

#[test]
fn unreachable_target_times_out_after_10s_on_new_and_60s_on_reused_connections() {
    let mut traffic = start_traffic(alb_layout(), 4);
    traffic.change(at(10), unreachable_node(0));
    let failed = [20, 60, 69, 71].map(|second| source_counts(&mut traffic, second).failed());
    assert!(failed[0] == 0 && failed[1] >= 590 && failed[1] == failed[2] && failed[3] > failed[2], "{failed:?}");
    let counts = source_counts(&mut traffic, 100);
    assert_eq!(failure_kinds(&counts), [(Symptom::Http504, Cause::NodeUnreachable)]);
    assert_within(last_failure_time_s(&counts), 30.0..=45.0);
}

#[test]
fn alb_fails_open_and_classic_returns_503_without_healthy_targets() {
    let failures_with = |kind| {
        let mut traffic = start_traffic(balancer_layout(kind, TargetType::Ip), 3);
        traffic.change(at(1), Change::ChecksFail(BalancerId(0), 1.0));
        assert_eq!(traffic.at(at(60)).healthy_targets(GroupId(0)), 0);
        failure_kinds(&source_counts(&mut traffic, 60))
    };
    assert_eq!(failures_with(BalancerKind::Application), []);
    assert_eq!(failures_with(BalancerKind::ClassicHttp), [(Symptom::Http503, Cause::NoTarget)]);
    assert_eq!(
        failure_kinds(&source_counts(&mut start_traffic(alb_layout(), 0), 5)),
        [(Symptom::Http503, Cause::NoTarget)]
    );
}

#[test]
fn readiness_gate_waits_for_the_controller_the_registration_and_one_check() {
    let mut traffic = start_traffic(alb_layout(), 1);
    traffic.change(at(1), Change::Controller { balancer: BalancerId(0), works: false });
    apply_changes(
        &mut traffic,
        2,
        changes_adding_ready_pod(1, 0, None).into_iter().chain([Change::Endpoint(PodId(1), Endpoint::Gated)]),
    );
    traffic.change(at(30), Change::Controller { balancer: BalancerId(0), works: true });
    assert!(!traffic.at(at(39)).gate_is_open(PodId(1)));
    assert_eq!(accepted_requests(&mut traffic, 39, 1), 0);
    assert!(traffic.at(at(40)).gate_is_open(PodId(1)));
    assert_within(accepted_requests(&mut traffic, 40, 1), 57..=63);
}

#[test]
fn controller_rate_limit_delays_many_target_groups() {
    let mut layout = alb_layout();
    layout.controller.reconcile = Distribution::constant(0.0);
    layout.groups = vec![layout.groups[0].clone(); 60];
    let mut traffic = start_traffic(layout, 2);
    traffic.change(at(10), Change::Endpoint(POD, Endpoint::Absent));
    let events = traffic.take_moments(at(30));
    let last = events.iter().rfind(|(_, event)| matches!(event, BalancerEvent::Target(.., TargetEvent::Deregistered)));
    assert_eq!(last.unwrap().0, at(10 + (60 - 20) / 4));
}

#[test]
fn deregistration_delay_resets_only_the_requests_that_outlast_it() {
    for (delay, expected) in [(10, vec![(Symptom::Http502, Cause::ConnectionCut)]), (30, vec![])] {
        let mut layout = alb_layout();
        (layout.services[0].service_time, layout.services[0].workers) = (Distribution::constant(20.0), 10_000);
        layout.groups[0].deregistration_delay = Some(secs(delay));
        let mut traffic = start_traffic(layout, 2);
        traffic.change(at(10), Change::Endpoint(POD, Endpoint::Terminating));
        assert_eq!(failure_kinds(&source_counts(&mut traffic, 60)), expected);
    }
}

#[test]
fn clients_use_failed_zone_address_until_detection_and_ttl_have_passed() {
    let mut traffic = start_traffic_from_topology(with_one_address(alb_layout()), 6);
    traffic.change(at(10), Change::Zone { zone: ZoneId(0), dark: true });
    assert_within(last_failure_time_s(&source_counts(&mut traffic, 200)), 100.0..=110.0);
    traffic.change(at(200), Change::Zone { zone: ZoneId(0), dark: false });
    let mut events = traffic.take_moments(at(300));
    events.retain(|(_, event)| !matches!(event, BalancerEvent::Target(..)));
    let (balancer, zone) = (BalancerId(0), ZoneId(0));
    assert_eq!(
        events,
        [(at(50), BalancerEvent::LeftDns(balancer, zone)), (at(240), BalancerEvent::JoinedDns(balancer, zone))]
    );
}

#[test]
fn zonal_shift_is_immediate_with_cross_zone_and_waits_for_dns_without() {
    for (cross_zone, end) in [(true, 9.9..=10.0), (false, 60.0..=70.0)] {
        let mut layout = alb_layout();
        layout.groups[0].cross_zone = cross_zone;
        let mut traffic = start_traffic(layout, 3);
        traffic.change(at(0), Change::PodImpaired(POD, Impairment { slowdown: 1.0, errors: 1.0 }));
        traffic.change(at(10), Change::ZonalShift(Some(ZoneId(0))));
        assert_within(last_failure_time_s(&source_counts(&mut traffic, 100)), end);
    }
}

#[test]
fn balancer_node_drops_targets_it_is_partitioned_from() {
    let mut traffic = start_traffic(alb_layout(), 3);
    apply_changes(
        &mut traffic,
        10,
        [1, 2].map(|to| Change::Link { from: Some(ZoneId(0)), to: ZoneId(to), delay: ms(0), loss: 1.0 }),
    );
    assert_within(last_failure_time_s(&source_counts(&mut traffic, 150)), 25.0..=45.0);
    assert_eq!(traffic.at(at(150)).healthy_targets(GroupId(0)), 3);
}

#[test]
fn instance_targets_route_to_failed_node_unless_policy_is_local() {
    for (target_type, end) in [(TargetType::Instance, 101.0..=102.0), (TargetType::InstanceLocal, 30.0..=45.0)] {
        let mut traffic =
            start_traffic_from_topology(with_one_address(balancer_layout(BalancerKind::Network, target_type)), 6);
        traffic.change(at(10), unreachable_node(0));
        traffic.change(at(100), Change::Endpoint(POD, Endpoint::Absent));
        let counts = source_counts(&mut traffic, 150);
        assert_within(last_failure_time_s(&counts), end);
        assert_eq!(counts.bytes_across_zones_cluster == 0, target_type == TargetType::InstanceLocal);
    }
}

#[test]
fn nlb_resets_connections_to_unhealthy_targets_and_after_idle_timeout() {
    let mut layout = balancer_layout(BalancerKind::Network, TargetType::Ip);
    layout.sources[0].client.connections = POOLED_CONNECTIONS;
    let mut traffic = start_traffic(layout.clone(), 3);
    traffic.change(at(10), unreachable_node(0));
    assert!(failure_kinds(&source_counts(&mut traffic, 50)).contains(&(Symptom::Reset, Cause::ConnectionCut)));

    (layout.sources[0].clients, layout.sources[0].load) = (1, constant_load(1.0 / 70.0, false));
    assert_eq!(
        failure_kinds(&source_counts(&mut start_traffic(layout, 3), 300)),
        [(Symptom::Reset, Cause::IdleClosed)]
    );
}

#[test]
fn new_target_gets_about_half_the_usual_traffic_during_slow_start() {
    let mut layout = alb_layout();
    layout.groups[0].slow_start = secs(100);
    let mut traffic = start_traffic(layout, 9);
    apply_changes(&mut traffic, 1, changes_adding_ready_pod(9, 0, None));
    // The new pod's weight w rises from 0 to 1, and the pod gets w / (9 + w) of the traffic. It should therefore
    // receive 621 of the 12,000 requests during slow start.
    assert_within(accepted_requests(&mut traffic, 110, 9), 570..=670);
}
