//! Tests the public service in the examples of the built-in scenarios.

use crate::support::TestDir;
use ekssim::Simulation;
use sim_eks::Model;
use sim_kernel::SimDuration;

const CLUSTER: &str = "cluster = { node_groups = [{ name = 'own', desired = 3, max = 6, private = true }] }";
const WORKLOADS: &str = "deployments = [{ name = 'service-1' }, { name = 'shop' }, { name = 'web' }]";

fn load(simulation: Simulation) -> Model {
    simulation.load().unwrap_or_else(|errors| panic!("{errors}"))
}

fn public_workloads(model: &Model) -> Vec<&str> {
    model.objects.service_map.entry_points.iter().flat_map(|it| &it.workloads).map(String::as_str).collect()
}

fn scenarios_with_example_users() -> impl Iterator<Item = &'static str> {
    scenarios::library().iter().filter(|it| it.text.contains("\nexample = true")).map(|it| it.name)
}

#[test]
fn examples_have_users() {
    for name in scenarios_with_example_users().chain(["zone-outage", "zone-loss-at-peak"]) {
        assert!(load(Simulation::new(name)).objects.synthetic_traffic.is_some(), "{name}");
    }
}

#[test]
fn example_stays_public_with_other_settings() {
    for set in ["workload.deployments=1", "traffic.service-1.rate=5/s", "load_balancers.service-1.target_type=instance"]
    {
        assert_eq!(public_workloads(&load(Simulation::new("zone-outage").set(set))), ["default/service-1"], "{set}");
    }
}

#[test]
#[ignore = "slow"]
fn own_cluster_or_workloads_get_neither_the_load_balancer_nor_its_hook() {
    let place = TestDir::new();
    for text in [CLUSTER, WORKLOADS] {
        place.write("mine.toml", text);
        for name in scenarios_with_example_users() {
            let model = load(Simulation::new(name).file(place.path().join("mine.toml")));
            assert!(public_workloads(&model).is_empty(), "{name}: {text}");
            assert!(
                model.deployments.iter().all(|it| it.control.start.stop.pre_stop == SimDuration::ZERO),
                "{name}: {text}"
            );
        }
    }
}

#[test]
fn copy_of_a_scenario_drops_the_load_balancer_too() {
    let place = TestDir::new();
    place.write("copy.toml", &format!("# A copy.\n{}", place.run("scenarios zone-outage").1));
    place.write("mine.toml", WORKLOADS);
    let copy = Simulation::new(place.path().join("copy.toml").to_str().expect("a UTF-8 path"));
    assert!(public_workloads(&load(copy.file(place.path().join("mine.toml")))).is_empty());
}

#[test]
fn setting_that_removes_the_workload_removes_its_load_balancer() {
    for other in ["duration=1h", "traffic.web.rate=5/s"] {
        let simulation = || Simulation::new("zone-outage").set("workload.pods_per_node=0").set(other);
        assert_eq!(load(simulation()).notes, load(simulation().set("load_balancers=null")).notes, "{other}");
    }
}

#[test]
fn invalid_example_load_balancer_is_an_error() {
    let place = TestDir::new();
    place.write(
        "typo.toml",
        &place.run("scenarios zone-outage").1.replace("example = true", "example = true\ntpye = 1"),
    );
    assert!(place.run("show typo.toml").2.contains("tpye"));
}
