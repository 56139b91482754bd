//! API clients behave like client-go, and each of their requests is due once.

use crate::manifest_helpers::{load, metric, run};

const CLUSTER: &str = "warm_up = '10s'\nworkload = { pods_per_node = 1, deployments = 1 }\n\
    cluster = { version = '1.35', zones = ['a', 'b', 'c'], node_groups = [{ name = 'main', desired = 6 }] }\n\
    parameters.placement.api_server_zones = 'a,b'\nparameters.control_plane.repair = false\n";

/// Returns the mean of each metric over `runs` replications.
fn means<const N: usize>(scenario: &str, runs: u32, names: [&str; N]) -> [f64; N] {
    let model = load(&[], &format!("{CLUSTER}{scenario}"));
    let records = Vec::from_iter((0..runs).map(|replication| run(&model, replication)));
    names.map(|name| records.iter().map(|record| metric(record, name)).sum::<f64>() / f64::from(runs))
}

#[test]
fn dead_connection_costs_a_busy_client_only_its_100_streams() {
    let lost = ["a", "b"].map(|zone| {
        let scenario = format!(
            "duration = '110s'\nclients = [{{ class = 'operator', name = 'sync', does = 'get', rate = '50/s' }}]\n\
             faults = [{{ kind = 'apiserver.member_loss', zone = '{zone}', at = '20s' }}]"
        );
        (1.0 - means(&scenario, 4, ["client.sync.availability"])[0]) * 50.0 * 100.0
    });
    assert!((95.0..105.0).contains(&(lost[0] + lost[1])), "{lost:?}");
}

#[test]
fn hanging_dial_does_not_make_a_healthy_node_not_ready() {
    let scenario = "duration = '4m'\nfaults = [{ kind = 'zone.power_loss', zone = 'a', at = '1m' }]";
    let [not_ready] = means(scenario, 20, ["nodes.not_ready_falsely"]);
    assert!(not_ready <= 0.05, "{not_ready}");
}

#[test]
fn clients_with_and_without_retries_are_served_while_the_api_is_up() {
    let scenario = "duration = '60m'\n\
        clients = [{ class = 'admin' }, { class = 'ci' }, { class = 'agents', name = 'agent', does = 'watch' }]\n\
        faults = [{ kind = 'apiserver.member_loss', zone = 'a', at = '10m', duration = '30m' }, \
                  { kind = 'apiserver.member_loss', zone = 'b', at = '10m', duration = '30m' }]";
    let names = [
        "api.availability.admin",
        "api.availability.ci",
        "api.availability.kubelet",
        "api.availability.controllers",
        "client.agent.availability",
    ];
    for (name, served) in names.iter().zip(means(scenario, 6, names)) {
        assert!((served - 0.5).abs() < 0.05, "{name}: {served}");
    }
    let [down] = means(scenario, 2, ["client.agent.time_down"]);
    assert!((1700.0..2000.0).contains(&down), "{down}");
}

#[test]
fn operator_runs_again_once_its_pod_is_evicted() {
    let down = |zone: &str| {
        let scenario = format!(
            "duration = '15m'\nparameters.node_group.replace_instances = false\n\
             clients = [{{ class = 'operator', name = 'sync', does = 'get', rate = '2/s' }}]\n\
             faults = [{{ kind = 'node.stop', {zone} share = '100%', at = '1m' }}]"
        );
        (1.0 - means(&scenario, 2, ["client.sync.availability"])[0]) * 890.0
    };
    // The grace period of 50 s, and the toleration of 300 s.
    let (one_zone, all_zones) = (down("zone = 'a',"), down(""));
    assert!((330.0..390.0).contains(&one_zone), "{one_zone}");
    assert!(all_zones > 800.0, "no node is left: {all_zones}");
}

#[test]
fn calls_to_a_lost_etcd_follower_hang_until_its_connection_closes() {
    for (failure, hanging_s) in [("killed", 0.0), ("silent", 10.0), ("frozen", 40.0)] {
        let scenario = format!(
            "duration = '110s'\nparameters.placement.etcd_leader_zone = 'a'\n\
             clients = [{{ class = 'operator', name = 'sync', does = 'create', rate = '6/s' }}]\n\
             faults = [{{ kind = 'etcd.member_loss', zone = 'c', failure = '{failure}', at = '20s' }}]"
        );
        // Every third call goes to that member.
        let seconds = (1.0 - means(&scenario, 6, ["client.sync.availability"])[0]) * 100.0 * 3.0;
        assert!((seconds - hanging_s).abs() < 3.0, "{failure}: {seconds}");
    }
}

#[test]
fn kubelets_that_never_register_are_down_for_the_whole_run() {
    let scenario = "duration = '10m'\nnetwork = { access = 'public', public_access_cidrs = ['198.51.100.0/24'] }";
    let [served, down] = means(scenario, 1, ["api.availability.kubelet", "api.time_down.kubelet"]);
    assert_eq!(served, 0.0);
    assert!(down > 480.0, "{down}");
}
