//! Scenario tests for node auto repair. The Auto Scaling group's own health checks replace nothing here.

use crate::story::{Story, at_minute, fact, loss_in_zone_a, measure};
use sim_eks::plan::{Change, ZoneId};

/// Returns a scenario with auto repair in which a fraction of zone a's nodes stops permanently at minute 10.
fn repaired(nodes: u32, fraction: f64) -> Story {
    let mut story = loss_in_zone_a(nodes, fraction);
    story.plan.cluster.node_groups[0].auto_repair = true;
    story
}

#[test]
fn not_ready_node_is_replaced_after_thirty_minutes() {
    let record = repaired(2, 0.5).record();
    assert_eq!(measure(&record, "nodes.repaired"), 1.0);
    let [not_ready, repair] = ["node/not-ready", "node/repaired"].map(|text| fact(&record, text).expect(text).first);
    let waited = repair.saturating_since(not_ready).as_secs_f64();
    assert!((1810.0..1860.1).contains(&waited), "{waited} s");
    assert!(fact(&record, "node/replacement-ready").is_some());
}

#[test]
fn node_is_not_replaced_without_auto_repair() {
    let record = loss_in_zone_a(2, 0.5).record();
    assert_eq!(measure(&record, "nodes.repaired"), 0.0);
    assert!(fact(&record, "replacement").is_none());
}

#[test]
fn repair_is_suspended_above_twenty_percent_unhealthy_in_larger_groups() {
    let large = repaired(2, 1.0).record();
    assert_eq!(measure(&large, "nodes.repaired"), 0.0, "two of six");
    assert!(fact(&large, "too many nodes are NotReady").is_some());
    assert_eq!(measure(&repaired(1, 1.0).record(), "nodes.repaired"), 1.0, "one of three");
}

#[test]
fn repair_is_suspended_during_a_zonal_shift() {
    let shifted = repaired(2, 0.5).at(30, Change::ShiftCluster { zone: ZoneId(2), lasts: None });
    let record = shifted.record();
    assert_eq!(measure(&record, "nodes.repaired"), 0.0);
    let fact = fact(&record, "a zonal shift is active").expect("EKS says why");
    assert!(fact.first > at_minute(40));
}
