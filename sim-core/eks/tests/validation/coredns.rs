//! Validation group D9: the capacity of CoreDNS, compared with the CoreDNS scaling guide, and the VPC resolver's packet
//! limit.

use crate::sources;
use crate::table::{Evidence, Tolerance, calibration_evidence, check_rows, rule_evidence};
use sim_eks::Parameters;
use sim_eks::ids::NodeId;
use sim_eks::preflight::{dns_settings, offered};
use sim_eks::state_machines::{OfferedLoad, Replica, serve};

const SCALING_GUIDE_EVIDENCE: Evidence = calibration_evidence("D9", sources::COREDNS_SCALING);
const VPC_RESOLVER_EVIDENCE: Evidence = rule_evidence("D9", sources::VPC_RESOLVER);

/// Returns the highest number of lookups per second that one CoreDNS replica serves without dropping any.
/// `external_share` is the fraction of lookups for names outside the cluster.
fn max_lookup_rate(external_share: f64) -> f64 {
    let mut parameters = Parameters::default().coredns;
    (parameters.external_share, parameters.both_families, parameters.cache_hits) = (external_share, false, 1.0);
    let one = [Replica { node: NodeId(0), answers: true }];
    let loses = |names: u32| serve(offered(f64::from(names), &parameters), &one, &dns_settings(&parameters)).lost > 0.0;
    let names: Vec<u32> = (0..60_000).step_by(10).collect();
    f64::from(names[names.partition_point(|names| !loses(*names)) - 1])
}

#[test]
fn replica_capacity_matches_scaling_guide() {
    let (internal, external) = (max_lookup_rate(0.0), max_lookup_rate(1.0));
    check_rows(&[
        SCALING_GUIDE_EVIDENCE.comparison_row(
            "one replica on two vCPUs, cluster names resolved per second (circular: `coredns.core_rate`)",
            33_669.0,
            internal,
            Tolerance::Relative(0.05),
        ),
        SCALING_GUIDE_EVIDENCE.comparison_row(
            "one replica on two vCPUs, external names resolved per second (circular: `coredns.core_rate`)",
            6_733.0,
            external,
            Tolerance::Relative(0.05),
        ),
        SCALING_GUIDE_EVIDENCE.comparison_row(
            "cost of an external name, in cluster names (circular: `coredns.search_queries`)",
            5.0,
            internal / external,
            Tolerance::Relative(0.01),
        ),
    ]);
}

#[test]
fn vpc_resolver_accepts_1024_packets_per_second_from_each_node() {
    let settings = dns_settings(&Parameters::default().coredns);
    let offered = OfferedLoad { queries: 10_000.0, upstream: 10_000.0 };
    let passes = |nodes: [u32; 2]| {
        let replicas = nodes.map(|node| Replica { node: NodeId(node), answers: true });
        offered.upstream - serve(offered, &replicas, &settings).dropped
    };
    check_rows(&[
        VPC_RESOLVER_EVIDENCE.comparison_row(
            "two replicas on two nodes: packets/s to the VPC resolver",
            2048.0,
            passes([0, 1]),
            Tolerance::Exact,
        ),
        VPC_RESOLVER_EVIDENCE.comparison_row(
            "two replicas on one node: packets/s to the VPC resolver",
            1024.0,
            passes([0, 0]),
            Tolerance::Exact,
        ),
    ]);
}
