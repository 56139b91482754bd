//! Validation group D4: the size of the VPC CNI's warm pool. Source: aws/amazon-vpc-cni-k8s, docs/eni-and-ip-target.md
//! and docs/prefix-and-ip-target.md.

use crate::sources;
use crate::table::{Evidence, Row, Tolerance, check_rows, rule_evidence};
use sim_eks::preflight::{AddressPool, PoolSettings};
use sim_kernel::SimDuration;

const SECONDARY_IP_EVIDENCE: Evidence = rule_evidence("D4", sources::CNI_IP_TARGET_DOCS);
const PREFIX_DELEGATION_EVIDENCE: Evidence = rule_evidence("D4", sources::CNI_PREFIX_TARGET_DOCS);

/// Returns the default settings for an instance with `enis` interfaces of `ipv4_per_eni` addresses each.
pub fn default_pool_settings(enis: u32, ipv4_per_eni: u32) -> PoolSettings {
    let seconds = SimDuration::from_secs;
    PoolSettings {
        enis,
        slots: ipv4_per_eni - 1,
        max_pods: enis * (ipv4_per_eni - 1) + 2,
        prefixes: false,
        custom_networking: false,
        warm_enis: 1,
        warm_ips: 0,
        minimum_ips: 0,
        warm_prefixes: 1,
        cooldown: seconds(30),
        eni_life: seconds(60),
        decrease_pause: seconds(30),
    }
}

/// Returns three validation table rows for a node with `pods` pods. The rows compare the numbers of ENIs, of allocated
/// addresses or prefixes, and of unused addresses.
fn pool_size_rows(name: &str, settings: &PoolSettings, pods: u32, [enis, total, unused]: [u32; 3]) -> [Row; 3] {
    let (pool, assigned) = AddressPool::settled(pods, settings, |_| true);
    assert_eq!(assigned.len() as u32, pods, "every pod has an address");
    let evidence = if settings.prefixes { PREFIX_DELEGATION_EVIDENCE } else { SECONDARY_IP_EVIDENCE };
    let row = |label: String, reference: u32, actual: u32| {
        evidence.comparison_row(label, f64::from(reference), actual.into(), Tolerance::Exact)
    };
    [
        row(format!("{name}, {pods} pods: network interfaces"), enis, pool.enis()),
        row(format!("{name}, {pods} pods: addresses or prefixes"), total, pool.total() / settings.block()),
        row(format!("{name}, {pods} pods: unused addresses"), unused, pool.available()),
    ]
}

/// A test case: `(pods, [ENIs, allocated addresses, unused addresses], addresses on each ENI)`.
type WarmPoolTestCase<'a> = (u32, [u32; 3], &'a [u32]);

#[test]
fn t3_small_pool_follows_warm_targets() {
    let targets = |warm_ips, minimum_ips| PoolSettings { warm_ips, minimum_ips, ..default_pool_settings(3, 4) };
    let cases: [(&str, PoolSettings, [WarmPoolTestCase; 3]); 3] = [
        ("WARM_ENI 1", targets(0, 0), [(0, [1, 3, 3], &[3]), (5, [3, 9, 4], &[3, 3, 3]), (9, [3, 9, 0], &[3, 3, 3])]),
        (
            "WARM_IP 1, MINIMUM_IP 1",
            targets(1, 1),
            [(0, [1, 1, 1], &[1]), (5, [2, 6, 1], &[3, 3]), (9, [3, 9, 0], &[3, 3, 3])],
        ),
        (
            "WARM_IP 2, MINIMUM_IP 5",
            targets(2, 5),
            [(0, [2, 5, 5], &[2, 3]), (5, [3, 7, 2], &[1, 3, 3]), (9, [3, 9, 0], &[3, 3, 3])],
        ),
    ];
    for (name, settings, cases) in cases {
        for (pods, expected, by_eni) in cases {
            check_rows(&pool_size_rows(&format!("t3.small, {name}"), &settings, pods, expected));
            let mut actual = AddressPool::settled(pods, &settings, |_| true).0.blocks_by_eni();
            actual.sort_unstable();
            assert_eq!(actual, by_eni, "{name}, {pods} pods");
        }
    }
}

#[test]
fn p3dn_24xlarge_pool_follows_warm_targets() {
    let by_ips = PoolSettings { warm_ips: 5, minimum_ips: 10, ..default_pool_settings(15, 50) };
    for (pods, expected) in [(0, [1, 49, 49]), (3, [2, 98, 95]), (95, [3, 147, 52])] {
        check_rows(&pool_size_rows("p3dn.24xlarge, WARM_ENI 1", &default_pool_settings(15, 50), pods, expected));
    }
    for (pods, expected) in [(0, [1, 10, 10]), (7, [1, 12, 5]), (15, [1, 20, 5]), (45, [2, 50, 5])] {
        check_rows(&pool_size_rows("p3dn.24xlarge, WARM_IP 5, MINIMUM_IP 10", &by_ips, pods, expected));
    }
}

#[test]
fn each_prefix_adds_sixteen_addresses() {
    let prefixes = PoolSettings { prefixes: true, max_pods: 110, ..default_pool_settings(3, 4) };
    let by_ips = PoolSettings { warm_ips: 1, minimum_ips: 1, ..prefixes };
    for (pods, expected) in [(0, [1, 1, 16]), (5, [1, 2, 27]), (16, [1, 2, 16]), (17, [1, 3, 31]), (58, [2, 5, 22])] {
        check_rows(&pool_size_rows("t3.small, WARM_PREFIX 1", &prefixes, pods, expected));
    }
    for (pods, expected) in [(0, [1, 1, 16]), (5, [1, 1, 11]), (17, [1, 2, 15]), (58, [2, 4, 6])] {
        check_rows(&pool_size_rows("t3.small, prefixes, WARM_IP 1, MINIMUM_IP 1", &by_ips, pods, expected));
    }
}
