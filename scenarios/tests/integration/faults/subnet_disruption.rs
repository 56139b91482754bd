//! Tests `subnet.disrupt`, which cuts off subnets with network ACLs.

use super::{event_times, fault_table, load, run, series_value_at};
use crate::manifest_helpers::metric;
use sim_eks::{Model, Record};

/// Three private nodes, one in each zone, with one web pod on each. Zone b has an API server.
const CLUSTER: &str = r#"
warm_up = "10s"
parameters = { placement = { api_server_zones = "a,b" } }
cluster = { region = "eu-west-1", zones = ["a", "b", "c"], node_groups = [{ name = "main", desired = 3, private = true }] }
deployments = [{ name = "web", replicas = 3, topology_spread = [{ topology_key = "topology.kubernetes.io/zone" }] }]
"#;
const PUBLIC_ENDPOINT: &str = "network = { access = 'public', nat = 'HighlyAvailable' }\n";
const PRIVATE_ENDPOINT: &str = "network = { access = 'private', nat = 'HighlyAvailable' }\n";
const BALANCED_TRAFFIC: &str = "load_balancers = [{ name = 'web', check_interval = '10s' }]
traffic = [{ name = 'web', to = 'web', rate = '10/s', connections = 'per-request', timeout = '1s' }]\n";

fn model(minutes: u32, settings: &str, faults: &[&str]) -> Model {
    let faults: String = faults.iter().copied().map(fault_table).collect();
    load(&format!("duration = '{minutes}m'\n{CLUSTER}{settings}{faults}")).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Simulates five minutes, with a `subnet.disrupt` fault from 60 s to 240 s. `keys` holds the fault's other TOML keys.
fn run_disrupted(settings: &str, keys: &str) -> Record {
    run(model(5, settings, &[&format!("subnet.disrupt at = '1m', duration = '3m', {keys}")]))
}

fn ready_nodes_during_fault(settings: &str, keys: &str) -> f64 {
    series_value_at(&run_disrupted(settings, keys), "nodes.ready", 230.0)
}

#[test]
fn node_stays_ready_only_if_it_has_a_path_to_the_api_endpoint() {
    assert_eq!(ready_nodes_during_fault(PRIVATE_ENDPOINT, "zone = 'b'"), 3.0, "an interface shares the subnet");
    assert_eq!(ready_nodes_during_fault(PRIVATE_ENDPOINT, "zone = 'c'"), 2.0);
    assert_eq!(ready_nodes_during_fault(PRIVATE_ENDPOINT, "zone = 'c', scope = 'availability-zone'"), 2.0);
    assert_eq!(ready_nodes_during_fault(PUBLIC_ENDPOINT, "zone = 'b'"), 2.0);
    assert_eq!(ready_nodes_during_fault(PUBLIC_ENDPOINT, "zone = 'b', scope = 'availability-zone'"), 3.0);
    assert_eq!(ready_nodes_during_fault(PUBLIC_ENDPOINT, "zone = 'b', subnets = 'public'"), 2.0, "its NAT is cut off");
    assert_eq!(ready_nodes_during_fault(PRIVATE_ENDPOINT, "zone = 'c', subnets = 'public'"), 3.0);
}

#[test]
fn pod_on_a_ready_node_is_not_replaced_and_does_not_serve() {
    let record = run(model(10, PRIVATE_ENDPOINT, &["subnet.disrupt zone = 'b', at = '1m', duration = '8m'"]));
    assert!(metric(&record, "workload.recovery") >= 480.0);
    assert!(metric(&record, "workload.recovery") < 485.0);
}

#[test]
fn instance_joins_after_a_short_disruption_but_not_after_a_long_one() {
    let ready_nodes_at_end = |keys: &str| {
        let cut = format!("subnet.disrupt zone = 'b', at = '1m', {keys}");
        let record = run(model(20, PRIVATE_ENDPOINT, &[&cut, "node.terminate zone = 'b', at = '1m'"]));
        assert_eq!(series_value_at(&record, "nodes.ready", 470.0), 2.0);
        (series_value_at(&record, "nodes.ready", 1190.0), event_times(&record, "node/never-joins").len())
    };
    assert_eq!(ready_nodes_at_end("duration = '8m'"), (3.0, 0));
    assert_eq!(ready_nodes_at_end("duration = '16m'"), (2.0, 1));
    assert_eq!(ready_nodes_at_end("duration = '16m', bootstrap_timeout = '1h'"), (3.0, 0));
}

#[test]
fn bootstrap_reaches_an_ec2_endpoint_in_its_own_subnet() {
    let waits = |endpoints: &str| {
        let network =
            format!("network = {{ access = 'private', nat = 'HighlyAvailable', vpc_endpoints = [{endpoints}] }}\n");
        let record =
            run(model(8, &network, &["subnet.disrupt zone = 'b', at = '1m'", "node.terminate zone = 'b', at = '1m'"]));
        !event_times(&record, "node/bootstrap-waits").is_empty()
    };
    assert!(waits("") && !waits("'ec2'"));
}

#[test]
fn fargate_pods_do_not_serve_during_a_subnet_disruption() {
    let profile = "fargate_profiles = [{ name = 'apps', selectors = [{ namespace = 'default' }] }], node_groups";
    let cuts =
        ["a", "b", "c"].map(|zone| fault_table(&format!("subnet.disrupt zone = '{zone}', at = '1m', duration = '2m'")));
    let cluster = CLUSTER.replace("node_groups", profile);
    let text = format!("duration = '5m'\n{cluster}{PUBLIC_ENDPOINT}{}", cuts.concat());
    let record = run(load(&text).unwrap_or_else(|errors| panic!("{errors}")));
    assert!((120.0..200.0).contains(&metric(&record, "workload.web.recovery")));
}

#[test]
fn only_elasticache_fails_over_by_itself() {
    let downtime = |kind: &str, more: &[&str]| {
        let settings = format!(
            "dependencies = [{{ name = 'db', type = '{kind}', zone = 'c', standby_zones = ['a'], failover_time = '30s' }}]\n"
        );
        let faults = [&["subnet.disrupt zone = 'c', at = '1m', duration = '3m'"][..], more].concat();
        metric(&run(model(5, &settings, &faults)), "dependency.db.downtime")
    };
    assert_eq!(downtime("rds-multi-az", &[]), 180.0);
    assert_eq!(downtime("elasticache", &[]), 35.0);
    assert!(downtime("rds-multi-az", &["dependency.failover dependency = 'db', at = '1m'"]) <= 35.0);
}

#[test]
fn load_balancer_stops_using_a_ready_pod_that_it_cannot_reach() {
    let failed = |exact: bool, keys: &str| {
        metric(
            &run_disrupted(&format!("exact = {exact}\n{PRIVATE_ENDPOINT}{BALANCED_TRAFFIC}"), keys),
            "traffic.failed",
        )
    };
    // Until the health checks fail, a third of the requests go to the pod in zone b.
    for exact in [false, true] {
        let (all, between_zones) =
            (failed(exact, "zone = 'b'"), failed(exact, "zone = 'b', scope = 'availability-zone'"));
        assert!((30.0..150.0).contains(&all), "{all}");
        assert!((15.0..all).contains(&between_zones), "{between_zones}");
    }
}

#[test]
fn calls_pass_within_a_zone_and_to_regional_services_but_not_between_zones() {
    let failed = |database: &str| {
        let settings = format!(
            "{PUBLIC_ENDPOINT}traffic = [{{ name = 'web', to = 'web', rate = '3/s', timeout = '2s', connections = 'per-request' }}]
load_balancers = [{{ name = 'web' }}]
dependencies = [{{ name = 'db', {database} }}]
calls = [{{ from = 'web', to = 'db', timeout = '1s' }}]\n"
        );
        metric(&run_disrupted(&settings, "zone = 'b', scope = 'availability-zone'"), "traffic.failed")
    };
    let (regional, inside, outside) =
        (failed("type = 'regional'"), failed("type = 'rds', zone = 'b'"), failed("type = 'rds', zone = 'a'"));
    // Only the load balancer node in zone b reaches the pod in zone b, so that pod gets a ninth of the 540 requests.
    assert!(regional < 30.0, "{regional}");
    assert!((40.0..100.0).contains(&outside), "{outside}");
    assert!((440.0..510.0).contains(&inside), "{inside}");
}

#[test]
fn fault_in_every_zone_moves_with_the_other_faults() {
    let model = model(5, "", &["subnet.disrupt zone = 'every', at = '1m'", "node.terminate zone = 'every', at = '2m'"]);
    let per_zone = model.in_every_zone();
    assert_eq!(per_zone.len(), 3);
    for (zone, model) in per_zone {
        let schedule = model.objects.schedule(&model);
        assert_eq!(schedule[0].description, format!("network ACLs cut off subnet private-{zone} permanently"));
        assert!(schedule[1].description.contains(&zone), "{}", schedule[1].description);
    }
}

#[test]
fn subnets_are_selected_by_name_or_id_within_the_zone() {
    let describe = |keys: &str| {
        let subnets =
            "network.subnets = [{ name = 'apps', id = 'subnet-0a', zone = 'b', cidr = '192.168.240.0/24' }]\n";
        let fault = fault_table(&format!("subnet.disrupt at = '1m', {keys}"));
        let model =
            load(&format!("duration = '5m'\n{CLUSTER}{subnets}{fault}")).map_err(|errors| errors.to_string())?;
        Ok::<_, String>(model.objects.schedule(&model).remove(0).description)
    };
    for name in ["apps", "subnet-0a"] {
        let description = describe(&format!("zone = 'b', subnets = '{name}'"));
        assert_eq!(description.as_deref(), Ok("network ACLs cut off subnet apps permanently"));
    }
    assert!(describe("zone = 'a', subnets = 'apps'").unwrap_err().contains("requires zone = \"eu-west-1b\""));
    assert!(describe("zone = 'b', subnets = 'privat'").unwrap_err().contains("private"));
}

#[test]
fn partition_of_a_whole_zone_points_to_the_subnet_fault() {
    let warns = |fault: &str| model(5, "", &[fault]).notes.iter().any(|note| note.text.contains("use subnet.disrupt"));
    assert!(warns("network.partition zone = 'b', at = '1m'"));
    assert!(!warns("network.partition zone = 'b', count = 1, at = '1m'"));
}
