//! Tests trade-offs in `ekssim diff`. With a NAT gateway in each zone, a cluster with a public endpoint recovers from
//! any zone outage. The downside is that Kubernetes evicts the pods of a zone whose gateway fails. With a single
//! gateway, all nodes are cut off together, and no pod is evicted.

use super::{assert_has_regression, dir_with_old_and_new_config, rows_with_result, run_diff, summary_text};

/// The only pod of `payments` starts in the zone of the only NAT gateway.
const CLUSTER: &str = r#"
network = { access = "public", nat = "Single" }
deployments = [
    { name = "web", replicas = 6 },
    { name = "mail", replicas = 1 },
    { name = "payments", replicas = 1, preferred_nodes = ["100: topology.kubernetes.io/zone in eu-west-1a"] },
]
calls = [{ from = "web", to = "payments", share = "5%", connections = "per-request", guessed = true }]
[cluster]
region = "eu-west-1"
node_groups = [{ name = "general", instance_type = "m5.large", desired = 3, private = true }]
"#;
const ARGUMENTS: &str = "old.toml new.toml --scenario suite-2/peak-nat-lost --traffic web=1/s --replications 1";
const FIX: (&str, &str) = ("\"Single\"", "\"HighlyAvailable\"");

#[test]
#[ignore = "slow"]
fn nat_gateway_in_each_zone_passes_as_a_trade_off() {
    let result = run_diff(&dir_with_old_and_new_config(CLUSTER, &[FIX]), ARGUMENTS);
    let text = summary_text(&result);
    assert!(result["verdict"] == "met" && text.contains("passes as a trade-off"), "{text}");
    assert!(rows_with_result(&result, "trade-off")[0].starts_with("a NAT gateway fails at a peak"), "{result}");
}

#[test]
#[ignore = "slow"]
fn loss_is_no_trade_off_if_it_is_large_exceeds_a_limit_or_has_another_cause_than_the_gain() {
    let other_gain = ("\"mail\", replicas = 1", "\"mail\", replicas = 3, spread_zones = true");
    let mail_in_b = "\"mail\", replicas = 1, preferred_nodes = [\"100: topology.kubernetes.io/zone in eu-west-1b\"]";
    for (cluster, edits) in [
        (CLUSTER.replace("5%", "100%"), &[FIX][..]),
        (format!("{CLUSTER}[service_limits]\nother = \"4m\"\n"), &[FIX]),
        (CLUSTER.replace("eu-west-1a", "eu-west-1b").replace(other_gain.0, mail_in_b), &[FIX, other_gain]),
    ] {
        let result = run_diff(&dir_with_old_and_new_config(&cluster, edits), ARGUMENTS);
        assert_has_regression(&result, &["a NAT gateway fails at a peak", "nat"]);
        assert_eq!(result["trade_offs"], 0);
    }
}
