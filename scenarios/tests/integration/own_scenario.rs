//! What a scenario file states is merged with the user's other files, or refused.

use scenarios::{Extras, Filenames, Request, import, load_model};
use sim_eks::Model;
use std::fs;
use tempfile::TempDir;

const CLUSTER: &str = "cluster.node_groups = [{ name = 'general', desired = 3 }]\n";
const EKSCTL: &str = "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: shop, region: eu-west-1}\n\
    managedNodeGroups: [{name: general, instanceType: m6i.large, desiredCapacity: 3}]\n";
const WEB: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web, namespace: shop}\nspec:\n  replicas: 2\n  \
    template: {spec: {containers: [{name: app, image: app, resources: {requests: {cpu: 250m}}}]}}\n";

/// Loads a scenario with the other files. Each is recognized by its content.
fn load(scenario: &str, others: &[&str], sets: &[String]) -> Result<Model, String> {
    let folder = TempDir::new().expect("a folder");
    let path = folder.path().join("own.toml");
    fs::write(&path, scenario).expect("a file");
    let paths = Vec::from_iter((0..others.len()).map(|index| folder.path().join(format!("input-{index}"))));
    for (path, text) in paths.iter().zip(others) {
        fs::write(path, text).expect("a file");
    }
    let imported = import(&Filenames { paths: &paths, ..Filenames::default() }).expect("valid files");
    let request = Request { scenario: path.to_str().expect("UTF-8"), cluster: None, sets, still: false };
    load_model(&request, Extras { imported: Some(&imported), ..Extras::default() }).map_err(|it| it.to_string())
}

fn load_run(stated: &str, others: &[&str]) -> Model {
    load(&format!("duration = '10m'\n{stated}"), others, &[]).expect("valid input")
}

fn workloads(model: &Model) -> Vec<String> {
    let own = model.deployments.iter().filter(|it| it.name != "coredns");
    own.map(|it| format!("{}/{} {}", it.namespace, it.name, it.replicas)).collect()
}

fn warns_of(model: &Model, field: &str) -> bool {
    model.diagnostics.iter().any(|it| it.kind.name() == "ignored-input" && it.field == field)
}

#[test]
fn table_means_the_same_in_the_scenario_as_in_another_file() {
    let traffic = "[[traffic]]\nname = 'web'\nrate = '5/s'\n";
    let files = format!(
        "{CLUSTER}{traffic}[[jobs]]\nname = 'report'\n[[daemon_sets]]\nname = 'logs'\n[[load_balancers]]\nname = 'web'\n"
    );
    for stated in [
        "[[deployments]]\nname = 'web'\nservice_time = '110ms'\ncpu_per_request = '100ms'",
        "[[deployments]]\nname = 'shop/web'\nreplicas = 6",
        "[[deployments]]\nname = 'batch'\nreplicas = 4",
        "[[jobs]]\nname = 'backup'",
        "[[daemon_sets]]\nname = 'agent'\ncpu = '200m'",
        "[[traffic]]\nname = 'web'\nrate = '50/s'",
        "[[load_balancers]]\nname = 'web'\ntype = 'nlb'",
        "cluster.zones = 2",
        "start_time = '20:45'",
    ] {
        let describe = |model: Model| {
            let text = serde_json::to_value(&model.plan).expect("a plan");
            let mut plan = text.as_object().expect("a table").clone();
            plan.remove("notes");
            plan
        };
        let in_scenario = describe(load_run(stated, &[WEB, &files]));
        assert_eq!(in_scenario, describe(load_run("", &[WEB, &files, stated])), "{stated}");
    }
}

#[test]
fn scenario_overrides_a_manifest_with_a_warning() {
    let model =
        load_run("deployments = [{ name = 'web', replicas = 6 }, { name = 'batch', replicas = 1 }]", &[CLUSTER, WEB]);
    assert_eq!(workloads(&model), ["shop/web 6", "default/batch 1"]);
    assert!(warns_of(&model, "deployments.web.replicas"));
}

#[test]
fn declared_examples_give_way() {
    let stated = "example_workloads = true\ndeployments = [{ name = 'web', replicas = 6 }, { name = 'batch' }]";
    assert_eq!(workloads(&load_run(stated, &[CLUSTER, WEB])), ["shop/web 2"]);
}

#[test]
fn whole_cluster_and_generated_pods_give_way_with_a_warning() {
    let model = load_run(&format!("{CLUSTER}workload.pods_per_node = 5"), &[EKSCTL, WEB]);
    assert_eq!(workloads(&model), ["shop/web 2"]);
    assert!(warns_of(&model, "cluster"));
    assert!(warns_of(&model, "workload"));
}

#[test]
fn cluster_settings_are_refused_beside_an_eksctl_file() {
    let error = load("duration = '10m'\ncluster.zonal_shift = true", &[EKSCTL, WEB], &[]).expect_err("a conflict");
    assert!(error.contains("own.toml:2: cluster: cannot be merged with an eksctl file"), "{error}");
}

#[test]
fn duration_does_not_make_a_design_a_scenario() {
    let error = load(CLUSTER, &[WEB], &["duration=15m".to_owned()]).expect_err("a design");
    assert!(error.contains("expected a scenario, found a design"), "{error}");
}
