//! Tests that comparisons stop early when they can, and that stopping early hides no regression.

use super::{AUTOSCALER, CLUSTER, assert_has_regression, dir_with_old_and_new_config, run_diff};

const ZONE_LOST: &str = "old.toml new.toml --scenario suite-2/zone-lost";
const PREFERS_FIRST_ZONE: &str = "preferred_nodes = [\"100: topology.kubernetes.io/zone in eu-west-1a\"]";

#[test]
fn harmless_edit_ends_early_unless_lost_pods_may_no_longer_fit() {
    for (autoscaler, cpu, ends_early) in [("", "190m", true), (AUTOSCALER, "210m", true), ("", "210m", false)] {
        let dir = dir_with_old_and_new_config(&format!("{CLUSTER}{autoscaler}"), &[("200m", cpu)]);
        let result = run_diff(&dir, &format!("{ZONE_LOST} --traffic web=1/s"));
        // Each side has 18 runs of normal operation, and at most 6 in each of three zones.
        assert_eq!(result["runs"].as_u64().unwrap() <= 2 * (18 + 3 * 6), ends_early, "{result}");
        assert_eq!(result["verdict"], "met", "{result}");
    }
}

/// Zone a has two nodes and zone b has one. In a third of the placements `batch` now fills the node in zone b, which
/// leaves both pods of `cart` in zone a. With this seed, none of the first three placements is of that kind.
#[test]
fn regression_of_another_service_in_some_placements_is_found() {
    let old = format!(
        r#"
deployments = [
    {{ name = "coredns", namespace = "kube-system", replicas = 3 }},
    {{ name = "cart", replicas = 2, cpu = "600m" }},
    {{ name = "batch", replicas = 1, cpu = "1500m", {PREFERS_FIRST_ZONE} }},
]
[cluster]
region = "eu-west-1"
version = "1.35"
node_groups = [{{ name = "general", instance_type = "m5.large", desired = 3, zones = ["a", "b"] }}]
"#
    );
    let dir = dir_with_old_and_new_config(&old, &[(&format!(", {PREFERS_FIRST_ZONE}"), "")]);
    let diff = |options: &str| run_diff(&dir, &format!("{ZONE_LOST} --traffic cart=1/s --seed 7 {options}"));
    assert_eq!(diff("--replications 3")["verdict"], "met");
    assert_has_regression(&diff(""), &["a zone fails", "default/batch"]);
}
