//! `ekssim size` without a scenario, and what it shares with `headroom`.

use super::{cluster_dir, edited, study};
use crate::support::TestDir;

/// Twelve nodes with twenty pods, which three nodes hold, and a store that is down whenever its zone is.
fn oversized(more: &str) -> TestDir {
    let store =
        "'256Mi' }, { name = 'db', kind = 'StatefulSet', replicas = 1, cpu = '100m', memory = '1Gi', volume = '1Gi' }";
    let dir = edited(cluster_dir(12, more), "autoscaler.kind = 'cluster-autoscaler'", "");
    edited(edited(dir, "desired = 3", "desired = 12"), "'256Mi' }", store)
}

#[test]
#[ignore = "slow"]
fn size_without_a_scenario_holds_the_pods_when_a_zone_is_lost() {
    let (code, result) = study(&oversized(""), "size -f cluster.toml --replications 3");
    assert_eq!((code, &result["best"]["nodes"]), (0, &5.into()));
    assert_eq!(TestDir::new().run("size").0, 2);
}

#[test]
fn a_size_beyond_the_account_s_quota_is_rejected() {
    assert_eq!(study(&oversized("ec2_quotas.standard = '32'"), "size -f cluster.toml --replications 3").0, 99);
}

#[test]
#[ignore = "slow"]
fn a_cluster_that_misses_at_any_size_does_not_shrink() {
    let (code, result) = study(&oversized(""), "size zone-outage -f cluster.toml --replications 3");
    assert_eq!((code, &result["capacity"]["nodes"]), (99, &12.into()));
}

#[test]
fn no_size_holds_the_pods_of_a_cluster_in_one_zone() {
    let dir = edited(oversized(""), "desired = 12", "desired = 12, zones = ['a']");
    assert_eq!(study(&dir, "size -f cluster.toml --replications 2").0, 99);
}

#[test]
#[ignore = "slow"]
fn a_load_that_outgrows_its_pods_is_not_met_by_more_nodes() {
    let dir = edited(oversized(""), "volume = '1Gi'", "volume = '1Gi', load = '600m', cpu_limit = '1'");
    let verdict = |growth: &str| {
        study(&dir, &format!("size -f cluster.toml --nodes 12 --replications 2 --traffic-grows {growth}")).1["verdict"]
            .clone()
    };
    assert_eq!(["1.5x", "2x"].map(verdict), ["met", "open"]);
}

#[test]
#[ignore = "slow"]
fn a_size_at_which_an_upgrade_strands_a_volume_is_rejected() {
    let dir = edited(edited(oversized(""), "desired = 12", "min = 1, desired = 4"), "replicas = 20", "replicas = 4");
    let (_, result) = study(&dir, "size -f cluster.toml --replications 6");
    assert_eq!(result["best"]["nodes"], 3, "{}", result["answer"]);
    assert!(result["rows"].to_string().contains("adds the weakness zone-without-node"), "{}", result["rows"]);
}

#[test]
#[ignore = "slow"]
fn no_node_is_bought_for_the_standby_of_karpenter() {
    let dir = TestDir::new();
    let group =
        "{ name = 'system', instance_type = 'm5.large', desired = 2, taints = ['CriticalAddonsOnly=true:NoSchedule'] }";
    let pools = "autoscaler.kind = 'karpenter'\nnode_pools = [{ name = 'general' }]";
    dir.write("cluster.toml", &format!("cluster.node_groups = [{group}]\n{pools}\n{}", super::WEB));
    let (_, result) = study(&dir, "size -f cluster.toml --replications 2 --group system");
    assert_eq!(result["best"]["nodes"], 2, "{}", result["answer"]);
}
