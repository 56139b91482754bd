//! Validation group D6: `maxPods` by instance type. Source: aws/amazon-vpc-cni-k8s misc/eni-max-pods.txt;
//! awslabs/amazon-eks-ami, max-pods-calculator. The tests of the instance type catalogue check the formula against the
//! published values for all 1,391 types.

use crate::sources;
use crate::table::{Evidence, Row, Tolerance, check_rows, rule_evidence};
use sim_eks::preflight::max_pods;

const MAX_PODS_EVIDENCE: Evidence = rule_evidence("D6", sources::CNI_MAX_PODS);

fn exact_match_row(label: String, published: u32, actual: u32) -> Row {
    MAX_PODS_EVIDENCE.comparison_row(label, f64::from(published), actual.into(), Tolerance::Exact)
}

#[test]
fn max_pods_follow_from_interfaces_and_addresses() {
    let types = [
        ("m5.large", 3, 10, 2, 29),
        ("t3.small", 3, 4, 2, 11),
        ("t3.medium", 3, 6, 2, 17),
        ("c5.xlarge", 4, 15, 4, 58),
        ("m5.24xlarge", 15, 50, 96, 737),
        ("c7g.medium", 2, 4, 1, 8),
        ("p5.48xlarge", 2, 50, 192, 100),
    ];
    for (name, enis, addresses, vcpu, published) in types {
        check_rows(&[exact_match_row(
            format!("{name}: pods"),
            published,
            max_pods(enis, addresses, vcpu, false, false),
        )]);
    }
    check_rows(&[
        exact_match_row("m5.large, prefixes: pods".to_owned(), 110, max_pods(3, 10, 2, true, false)),
        exact_match_row("m5.24xlarge, prefixes: pods".to_owned(), 250, max_pods(15, 50, 96, true, false)),
        exact_match_row("m5.large, custom networking: pods".to_owned(), 20, max_pods(3, 10, 2, false, true)),
    ]);
}
