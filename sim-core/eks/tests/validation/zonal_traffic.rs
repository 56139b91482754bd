//! Validation groups S4 and S5: the distribution of traffic across zones.

use crate::sources;
use crate::table::{Evidence, Tolerance, check_rows, rule_evidence};
use crate::traffic_fixtures::{
    at_second, default_load_balancer, last_failure_seconds, proportion_row, request_counts_until,
    start_traffic_simulation, web_traffic_layout,
};
use sim_eks::plan::traffic::{LoadBalancer, LoadBalancerKind};
use sim_traffic::{
    BalancerEvent, Change, Counts, Dial, Endpoint, PodId, Topology, Traffic, TrafficDistribution, ZoneId,
};

const CROSS_ZONE_BALANCING_EVIDENCE: Evidence = rule_evidence("S4", sources::ELB_USER_GUIDE);
const PREFER_CLOSE_EVIDENCE: Evidence = rule_evidence("S5", sources::SERVICE_PROXY_DOCS);

/// Returns the number of requests that a pod has accepted, and the number of requests sent to all pods, at time
/// `seconds`.
fn accepted_and_sent_counts(traffic: &mut Traffic, seconds: f64, pod: u32) -> (u64, u64) {
    (
        traffic.at(at_second(seconds)).pod(PodId(pod)).expect("a pod").accepted,
        request_counts_until(traffic, seconds).sent,
    )
}

/// Starts traffic to an NLB with two targets in one zone and eight in the other, as in AWS's "How Elastic Load
/// Balancing works".
fn start_nlb_traffic_with_uneven_zones(cross_zone: bool) -> Traffic {
    let mut layout = web_traffic_layout(
        500.0,
        Some(LoadBalancer { cross_zone: Some(cross_zone), ..default_load_balancer(LoadBalancerKind::Nlb) }),
    );
    layout.balancers[0].zones.pop();
    // The rules are about the address that a client tries first.
    let mut topology = Topology::from(layout);
    topology.dial = Dial::OneAddress;
    start_traffic_simulation(topology, &[0, 0, 1, 1, 1, 1, 1, 1, 1, 1], 1)
}

#[test]
fn each_zone_gets_equal_traffic_without_cross_zone_load_balancing() {
    for (cross_zone, setting, shares) in [(false, "off", [0.25, 0.0625]), (true, "on", [0.1, 0.1])] {
        let mut traffic = start_nlb_traffic_with_uneven_zones(cross_zone);
        check_rows(&[(0, 2, shares[0]), (2, 8, shares[1])].map(|(pod, targets, published)| {
            let (count, sent) = accepted_and_sent_counts(&mut traffic, 100.0, pod);
            proportion_row(
                CROSS_ZONE_BALANCING_EVIDENCE,
                format!("cross-zone {setting}: fraction of traffic per target in the zone with {targets} of 10"),
                published,
                count,
                sent,
            )
        }));
    }
}

#[test]
fn half_of_requests_fail_until_the_failed_zone_expires_from_dns_caches() {
    let mut traffic = start_nlb_traffic_with_uneven_zones(false);
    traffic.change(at_second(0.0), Change::Zone { zone: ZoneId(0), dark: true });
    let balancer_events = traffic.take_moments(at_second(200.0));
    let (left, _) = balancer_events
        .iter()
        .find(|(_, moment)| matches!(moment, BalancerEvent::LeftDns(..)))
        .expect("the zone leaves DNS");
    let early: Counts = traffic.at(at_second(200.0)).flows()[0].windows[..5].iter().sum();
    let lingers = last_failure_seconds(&request_counts_until(&mut traffic, 200.0)) - left.as_secs_f64();
    check_rows(&[
        proportion_row(
            CROSS_ZONE_BALANCING_EVIDENCE,
            "one of two zones down: initial error rate of clients that try one address",
            0.5,
            early.failed(),
            early.sent,
        ),
        CROSS_ZONE_BALANCING_EVIDENCE.comparison_row(
            "one of two zones down: time from DNS removal to the last failure, s",
            60.0,
            lingers,
            Tolerance::Between(57.0, 60.0),
        ),
    ]);
}

/// Source: kubernetes.io/docs/reference/networking/virtual-ips. Endpoints are chosen at random, so the traffic
/// fractions have a sampling error.
#[test]
fn prefer_close_keeps_traffic_in_zones_that_have_a_pod() {
    let cases = [
        ("no preference", TrafficDistribution::Any, Endpoint::Ready, [1.0 / 6.0; 3], 2.0 / 3.0),
        ("PreferClose", TrafficDistribution::SameZone, Endpoint::Ready, [1.0 / 3.0, 1.0 / 6.0, 1.0 / 9.0], 0.0),
        (
            "PreferClose, a's pod deleted",
            TrafficDistribution::SameZone,
            Endpoint::Absent,
            [0.0, 7.0 / 30.0, 8.0 / 45.0],
            1.0 / 3.0,
        ),
    ];
    for (case, distribution, first_pod, shares, across) in cases {
        let mut layout = web_traffic_layout(500.0, None);
        (layout.services[0].distribution, layout.services[0].bytes) = (distribution, 1);
        let mut traffic = start_traffic_simulation(layout, &[0, 1, 1, 2, 2, 2], 1);
        traffic.change(at_second(0.0), Change::Endpoint(PodId(0), first_pod));
        traffic.change(at_second(0.0), Change::Settled);
        for ((pod, zone), published) in [(0, 'a'), (1, 'b'), (3, 'c')].into_iter().zip(shares) {
            let (count, sent) = accepted_and_sent_counts(&mut traffic, 100.0, pod);
            check_rows(&[proportion_row(
                PREFER_CLOSE_EVIDENCE,
                format!("1, 2 and 3 pods, {case}: fraction of traffic per pod in zone {zone}"),
                published,
                count,
                sent,
            )]);
        }
        let (all, label) = (
            request_counts_until(&mut traffic, 100.0),
            format!("1, 2 and 3 pods, {case}: fraction of cross-zone traffic"),
        );
        check_rows(&[proportion_row(PREFER_CLOSE_EVIDENCE, label, across, all.bytes_across_zones_cluster, all.bytes)]);
    }
}
