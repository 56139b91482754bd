//! What is known of the control plane decides, and what is assumed does not.

use super::{cluster_dir, headroom, study};
use crate::support::TestDir;
use serde_json::Value;

fn measured(keys: &str, options: &str) -> Value {
    let dir = cluster_dir(40, &format!("measured_api = {{ source = 'a test', {keys} }}"));
    headroom(&dir, &format!("--set add_on_load=true {options}"))
}

#[test]
#[ignore = "slow"]
fn an_unpublished_rate_is_open_however_high_the_measured_one_is() {
    for rate in ["12/s", "24/s"] {
        let keys = format!("pod_creations = '{rate}'");
        let result = measured(&keys, "--traffic-grows 2x");
        assert_eq!((&result["verdict"], &result["headroom"]["cheapest_tier"]), (&"open".into(), &"standard".into()));
        assert_eq!(measured(&keys, "")["verdict"], "met");
    }
    assert_eq!(
        measured("pod_creations = '12/s', controller_pod_creations = '1/s'", "--traffic-grows 2x")["verdict"],
        "met"
    );
}

#[test]
#[ignore = "slow"]
fn a_cheaper_tier_needs_a_measured_peak_that_it_bears() {
    let tier = |keys: &str| measured(keys, "--set control_plane.tier=4xl")["headroom"]["cheapest_tier"].clone();
    let cases = ["window = '30s'", "daily_peak = true", "daily_peak = true, pod_creations = '30/s'"];
    assert_eq!(cases.map(tier), ["4xl", "standard", "xl"]);
}

#[test]
#[ignore = "slow"]
fn only_the_live_data_of_etcd_is_known_to_grow() {
    let verdict =
        |live: &str| measured(&format!("etcd_bytes = 6_000_000_000{live}"), "--traffic-grows 2x")["verdict"].clone();
    let cases = ["", ", etcd_live_bytes = 1_000_000_000", ", etcd_live_bytes = 5_000_000_000"];
    assert_eq!(cases.map(verdict), ["open", "met", "missed"]);
    assert_eq!(measured("etcd_bytes = 8_300_000_000", "")["verdict"], "open");
}

#[test]
#[ignore = "slow"]
fn a_row_of_a_sweep_whose_requests_mostly_fail_is_not_met() {
    let dir = TestDir::new();
    let scenario = "duration = '20s'\nwarm_up = '12s'\ncluster.node_groups = [{ name = 'general', desired = 100 }]
clients = [{ class = 'operator', name = 'load', does = 'apply', count = 12, rate = '200/s' }]
objectives = { 'client.load.latency.p99' = '<= 10s' }";
    dir.write("load.toml", scenario);
    let rows = &study(&dir, "sweep load.toml clients.0.rate=100/s,1200/s --replications 1").1["rows"];
    assert_eq!([&rows[0]["verdict"], &rows[1]["verdict"]], ["met", "missed"]);
}
