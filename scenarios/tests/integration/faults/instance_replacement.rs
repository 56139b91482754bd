//! How long it takes to replace instances, containers and the load balancer controller's leader.

use super::{event_times, fault_table, load, run, series_value_at};
use crate::manifest_helpers::metric;
use sim_eks::Record;

const MANAGED_NODES: &str = "cluster = { version = '1.33', node_groups = [{ name = 'main', desired = 3 }] }
deployments = [{ name = 'web', replicas = 3 }]\n";
const KARPENTER_NODES: &str = "cluster = { version = '1.33', node_groups = [{ name = 'main', desired = 2 }] }
autoscaler = { kind = 'karpenter' }
node_pools = [{ name = 'apps', labels = { tier = 'apps' } }]
deployments = [{ name = 'web', replicas = 2, node_selector = { tier = 'apps' } }]\n";

fn run_with(minutes: u32, settings: &str, faults: &[&str]) -> Record {
    let faults: String = faults.iter().copied().map(fault_table).collect();
    let text = format!("duration = '{minutes}m'\nwarm_up = '10s'\n{settings}{faults}");
    run(load(&text).unwrap_or_else(|errors| panic!("{errors}")))
}

/// Returns the seconds from the start of the run to the first and to the last replacement launch.
fn first_and_last_replacement(record: &Record) -> (f64, f64) {
    let launches = || record.timeline.iter().filter(|event| event.kind == "instance/replaced");
    let (first, last) = (launches().map(|event| event.first).min(), launches().map(|event| event.last).max());
    (first.expect("a replacement").as_secs_f64(), last.expect("a replacement").as_secs_f64())
}

#[test]
fn small_group_replaces_one_instance_per_health_check_after_terminate_shutdown_or_stop() {
    let settings = format!("{MANAGED_NODES}parameters.node_group.impaired_detection = '1m'\n");
    for kind in ["node.terminate", "node.shutdown", "node.stop"] {
        let record = run_with(9, &settings, &[&format!("{kind} at = '1m'")]);
        let (first, last) = first_and_last_replacement(&record);
        assert!(first > 60.0 && first <= 180.0, "{kind}: {first}");
        assert!((last - first - 240.0).abs() < 0.001, "{kind}: {first} to {last}");
        assert_eq!(metric(&record, "nodes.replaced"), 3.0, "{kind}");
    }
}

#[test]
fn batch_size_and_health_check_interval_can_be_set() {
    let replacements = |keys: &str| {
        let settings = format!("{MANAGED_NODES}instances = {{ {keys} }}\n");
        first_and_last_replacement(&run_with(4, &settings, &["node.terminate at = '1m'"]))
    };
    assert_eq!(replacements("health_check_interval = '0s'"), (60.0, 60.0));
    let (first, last) = replacements("replacement_percent = 100");
    assert!(first > 60.0 && first == last, "{first} to {last}");
}

#[test]
fn scale_in_cancels_the_replacement_of_a_terminated_instance() {
    let settings = "cluster = { version = '1.33', node_groups = [{ name = 'main', min = 1, desired = 3, max = 3 }] }
changes = [{ kind = 'node_group.scale', node_group = 'main', desired = 2, at = '61s' }]
instances.health_check_interval = '3m'\n";
    let record = run_with(6, settings, &["node.terminate count = 1, at = '1m'"]);
    assert_eq!(["nodes.replaced", "nodes.end"].map(|name| metric(&record, name)), [0.0, 2.0]);
}

#[test]
fn stopped_instance_keeps_its_node_and_starts_when_the_fault_ends() {
    for version in ["1.33", "1.34"] {
        let settings = MANAGED_NODES.replace("1.33", version) + "parameters.node_group.replace_instances = false\n";
        let record = run_with(6, &settings, &["node.shutdown at = '1m', duration = '3m'"]);
        assert_eq!([235.0, 355.0].map(|second| series_value_at(&record, "nodes.ready", second)), [0.0, 3.0]);
        assert_eq!(["nodes.deleted", "nodes.replaced"].map(|name| metric(&record, name)), [0.0, 0.0]);
        assert_eq!(event_times(&record, "node/shuts-down").is_empty(), version == "1.33");
    }
}

#[test]
fn karpenter_replaces_a_stopped_instance_at_once_but_not_a_failed_one() {
    let run_fault = |kind: &str| run_with(5, KARPENTER_NODES, &[&format!("{kind} node_group = 'apps', at = '1m'")]);
    let stopped = run_fault("node.shutdown");
    assert!(metric(&stopped, "workload.web.downtime") < 120.0);
    assert_eq!(metric(&stopped, "nodes.deleted"), 1.0);
    assert!(metric(&run_fault("node.stop"), "workload.web.downtime") > 180.0);
}

#[test]
fn container_that_always_pulls_restarts_only_when_its_registry_is_back() {
    let downtime = |policy: &str| {
        let settings = format!(
            "cluster.node_groups = [{{ name = 'main', desired = 2 }}]
deployments = [{{ name = 'web', replicas = 2, registry = 'public', image_pull_policy = '{policy}' }}]\n"
        );
        let faults = ["registry.outage at = '30s', duration = '150s'", "container.kill deployment = 'web', at = '1m'"];
        metric(&run_with(7, &settings, &faults), "workload.web.downtime")
    };
    assert!((120.0..240.0).contains(&downtime("Always")));
    assert!(downtime("IfNotPresent") < 30.0);
}

const BALANCED_TRAFFIC: &str = "load_balancers = [{ name = 'web' }]
traffic = [{ name = 'web', to = 'web', rate = '1/s' }]\n";

#[test]
fn load_balancer_controller_has_no_leader_until_the_lease_expires() {
    let settings = format!(
        "{BALANCED_TRAFFIC}cluster.node_groups = [{{ name = 'main', desired = 2 }}]
deployments = [{{ name = 'web', replicas = 2 }}, {{ name = 'aws-load-balancer-controller', replicas = 2 }}]\n"
    );
    let record = run_with(2, &settings, &["pod.kill deployment = 'aws-load-balancer-controller', at = '1m'"]);
    let elected = event_times(&record, "traffic/controller-elected");
    assert!(matches!(elected[..], [at] if (75.0..100.0).contains(&at)), "{elected:?}");
}

#[test]
fn assumed_load_balancer_controller_loses_its_leader_with_the_leaders_node() {
    let settings = format!(
        "{BALANCED_TRAFFIC}cluster.node_groups = [{{ name = 'one', desired = 1 }}, {{ name = 'two', desired = 1 }}]
deployments = [{{ name = 'web', replicas = 2 }}]\n"
    );
    let elections = ["one", "two"].map(|group| {
        let record = run_with(2, &settings, &[&format!("node.stop node_group = '{group}', at = '1m'")]);
        event_times(&record, "traffic/controller-elected")
    });
    assert!(matches!(elections.concat()[..], [at] if (75.0..79.0).contains(&at)), "{elections:?}");
}

/// Zone a's etcd member is replaced in another zone, which then has two members. That zone fails after zone a is back.
#[test]
fn etcd_journal_survives_the_loss_of_a_zone_with_two_members() {
    let settings = format!(
        "{MANAGED_NODES}parameters.etcd = {{ backend = 'journal', detection = '30s', launch_time = '30s', home_after = '1h' }}\n"
    );
    for zone in ["b", "c"] {
        let second = format!("zone.power_loss zone = '{zone}', at = '12m'");
        let record = run_with(15, &settings, &["zone.power_loss zone = 'a', at = '1m', duration = '7m'", &second]);
        assert_eq!(event_times(&record, "etcd/replaced").first(), Some(&90.0), "zone {zone}");
        assert_eq!(event_times(&record, "etcd/no-journal").first(), None, "zone {zone}");
    }
}
