//! Validation group D10: cost calculations, compared with prices and bills from us-east-1 and ap-northeast-2. Also
//! checks the hourly cost of a small cluster: three m5.large, the control plane, three NAT gateways and an idle load
//! balancer.

use crate::harness::{TestScenario, base_scenario, metric_value};
use crate::sources;
use crate::table::{Evidence, Tolerance, check_rows, rule_evidence};
use sim_eks::Parameters;
use sim_eks::plan::NatMode;
use sim_eks::platform::{fargate_size, fargate_usd_per_hour};
use sim_eks::quantity::{Price, Resources};
use sim_eks::state_machines::{cross_zone_gb, cross_zone_share};

const FARGATE_PRICE_EVIDENCE: Evidence = rule_evidence("D10", sources::FARGATE_PRICES);
const EC2_PRICE_EVIDENCE: Evidence = rule_evidence("D10", sources::EC2_PRICES);
const EKS_PRICE_EVIDENCE: Evidence = rule_evidence("D10", sources::EKS_PRICES);
const NAT_PRICE_EVIDENCE: Evidence = rule_evidence("D10", sources::VPC_PRICES);

/// The tolerance for prices that must match in all published digits. It allows only for floating-point rounding.
const ROUNDING_TOLERANCE: Tolerance = Tolerance::Absolute(1e-9);

fn fargate_pod_hourly_usd(gib: f64, region: &str) -> f64 {
    let cost = Parameters::default().cost;
    let requests = Resources { milli_cpu: 1000, memory_mib: (gib * 1024.0) as u64 };
    let size = fargate_size(requests, &cost).expect("a size");
    fargate_usd_per_hour(size, region, &cost).expect("a price")
}

/// Returns a scenario with three m5.large nodes in `region`, a NAT gateway in each zone and a load balancer. The run
/// lasts one hour after the warm-up.
fn small_cluster_scenario(region: &str) -> TestScenario {
    let mut small =
        base_scenario(3).with_duration_minutes(65).set("cost.load_balancers", "1").set("cost.nat_gb_per_hour", "0");
    small = small.set("cost.date", "2026-12-01"); // the last day of standard support for the cluster's version
    small.plan.cluster.region = region.to_owned();
    small.plan.cluster.network.set_nat(NatMode::HighlyAvailable);
    small.plan.cluster.node_groups[0].offerings[0].usd_per_hour =
        Price::of_regions(&[("us-east-1", Some(0.096)), ("ap-northeast-2", Some(0.118))]);
    small
}

fn small_cluster_hourly_usd(region: &str) -> f64 {
    let record = small_cluster_scenario(region).run_to_end();
    let parts = ["control_plane", "instances.on_demand", "nat_gateways", "load_balancers"];
    parts.iter().map(|part| metric_value(&record, &format!("cost.{part}"))).sum()
}

#[test]
fn fargate_rounds_up_and_bills_by_vcpu_and_memory() {
    check_rows(&[
        FARGATE_PRICE_EVIDENCE.comparison_row(
            "1 vCPU, 8 GB on Fargate, us-east-1, USD/h",
            0.120965,
            fargate_pod_hourly_usd(8.0, "us-east-1"),
            ROUNDING_TOLERANCE,
        ),
        FARGATE_PRICE_EVIDENCE.comparison_row(
            "1 vCPU, 8 GB on Fargate, ap-northeast-2, USD/h",
            0.13911,
            fargate_pod_hourly_usd(8.0, "ap-northeast-2"),
            ROUNDING_TOLERANCE,
        ),
        FARGATE_PRICE_EVIDENCE.comparison_row(
            "1 vCPU, 7.5 GB on Fargate, us-east-1, USD/h",
            0.07604,
            fargate_pod_hourly_usd(7.5, "us-east-1"),
            ROUNDING_TOLERANCE,
        ),
    ]);
}

#[test]
fn hourly_cost_of_small_cluster_matches_price_list() {
    check_rows(&[
        EC2_PRICE_EVIDENCE.comparison_row(
            "3 m5.large, 3 NAT, 1 ALB, us-east-1, USD/h",
            0.5455,
            small_cluster_hourly_usd("us-east-1"),
            ROUNDING_TOLERANCE,
        ),
        EC2_PRICE_EVIDENCE.comparison_row(
            "3 m5.large, 3 NAT, 1 ALB, ap-northeast-2, USD/h",
            0.6535,
            small_cluster_hourly_usd("ap-northeast-2"),
            ROUNDING_TOLERANCE,
        ),
    ]);
}

/// The two published bills cover 38 and 611 hours, but the test simulates only one hour. Setting `cost.month` to the
/// billed hours makes the monthly cost metrics extrapolate to those hours.
#[test]
fn extended_support_and_nat_gateway_costs_match_published_bills() {
    let extended =
        small_cluster_scenario("ap-northeast-2").set("cost.date", "2026-12-02").set("cost.month", "38h").run_to_end();
    let mut nat = small_cluster_scenario("ap-northeast-2").set("cost.month", "611h");
    nat.plan.cluster.network.set_nat(NatMode::Single);
    let hours = metric_value(&nat.clone().run_to_end(), "cost.month.nat_gateways");
    let gb = 8.90 / 611.0;
    let both = metric_value(&nat.set("cost.nat_gb_per_hour", &gb.to_string()).run_to_end(), "cost.month.nat_gateways");
    check_rows(&[
        EKS_PRICE_EVIDENCE.comparison_row(
            "EKS, 38 h in extended support, USD",
            22.80,
            metric_value(&extended, "cost.month.control_plane"),
            ROUNDING_TOLERANCE,
        ),
        NAT_PRICE_EVIDENCE.comparison_row(
            "NAT gateway, 611 h, ap-northeast-2, USD",
            36.05,
            hours,
            Tolerance::Absolute(0.005),
        ),
        NAT_PRICE_EVIDENCE.comparison_row(
            "NAT gateway, 8.90 GB, ap-northeast-2, USD",
            0.525,
            both - hours,
            Tolerance::Absolute(0.0005),
        ),
    ]);
}

#[test]
fn cross_zone_traffic_is_billed_to_both_sender_and_receiver() {
    let share = cross_zone_share(&[1.0, 1.0, 1.0]);
    let usd = cross_zone_gb(1024.0, share) * 0.01;
    let run =
        small_cluster_scenario("us-east-1").set("cost.pod_gb_per_hour", &(1024.0 / 730.0).to_string()).run_to_end();
    check_rows(&[
        EC2_PRICE_EVIDENCE.comparison_row(
            "1 TB between pods spread evenly over 3 zones, USD",
            13.65,
            usd,
            Tolerance::Absolute(0.005),
        ),
        EC2_PRICE_EVIDENCE.comparison_row(
            "1 TB between pods spread evenly over 3 zones, monthly cost of a run, USD",
            13.65,
            metric_value(&run, "cost.month.cross_zone"),
            Tolerance::Absolute(0.005),
        ),
    ]);
}
