//! Tests two features of `ekssim diff`: running the incidents of `ekssim audit`, and accepting regressions by name.

use super::references::shop_with_edit;
use super::{CLUSTER, OUTAGE_OPTIONS, assert_has_regression, dir_with_old_and_new_config, rows_with_result, run_diff};
use serde_json::Value;

fn has_row(result: &Value, title: &str) -> bool {
    result["rows"].as_array().unwrap().iter().any(|row| row["name"] == title)
}

#[test]
#[ignore = "slow"]
fn edited_workload_is_rolled_out_and_loses_its_node() {
    let dir = shop_with_edit("  replicas: 3\n", "  replicas: 3\n  minReadySeconds: 1\n  strategy: {type: Recreate}\n");
    let result = run_diff(&dir, "old.yaml new.yaml -f cluster.yaml --replications 1 --traffic storefront=1/s");
    assert_has_regression(&result, &["a rollout of shop/cart", "strategy"]);
    assert!(has_row(&result, "a node failure under shop/cart") && !has_row(&result, "a node failure"), "{result}");
}

/// No scenario of the suite makes a database fail over.
#[test]
#[ignore = "slow"]
fn database_that_loses_its_standby_exceeds_its_limit_in_a_failover() {
    let database = "[[dependencies]]\nname = \"orders\"\ntype = \"rds-multi-az\"\n";
    let old = format!("{CLUSTER}{database}[service_limits]\nservices = {{ orders = \"150s\" }}\n");
    let dir = dir_with_old_and_new_config(&old, &[("rds-multi-az", "rds")]);
    let result = run_diff(&dir, "old.toml new.toml --replications 1 --traffic web=1/s");
    assert_has_regression(&result, &["a failover of orders", "runs over the limit, orders"]);
}

#[test]
#[ignore = "slow"]
fn regression_passes_if_it_is_accepted_by_name() {
    let dir = dir_with_old_and_new_config(CLUSTER, &[("replicas = 3", "replicas = 1")]);
    let diff = |options: &str| run_diff(&dir, &format!("old.toml new.toml {OUTAGE_OPTIONS} {options}"));
    let name = "regression:outage:default/cart";
    assert_eq!(diff("")["regression_names"], serde_json::json!([name]));
    let other = diff("--accept regression:outage:default/web");
    assert!(other["verdict"] == "missed" && other["notes"].to_string().contains("names nothing"), "{other}");
    let accepted = diff(&format!("--accept {name}"));
    assert!(accepted["verdict"] == "met" && rows_with_result(&accepted, "accepted").len() == 1, "{accepted}");

    dir.write("limits.toml", "[service_limits.accepted]\n\"regression:outage\" = \"carts may wait\"\n");
    let accepted = diff("-f limits.toml");
    assert!(accepted["verdict"] == "met" && accepted["notes"].to_string().contains("carts may wait"), "{accepted}");
}
