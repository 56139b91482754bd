//! Tests that imported files give the same simulation input, whether they are loaded directly or first saved as a
//! scenario file.

use scenarios::{Extras, Filenames, Imported, Request, import, library, load_at_rest, load_model};
use sim_eks::Plan;
use std::fs;
use std::path::{Path, PathBuf};

fn data_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(name)
}

fn example_cluster() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/cluster.yaml")
}

fn import_paths(paths: &[PathBuf]) -> Imported {
    let filenames = Filenames { paths, ..Filenames::default() };
    import(&filenames).unwrap_or_else(|errors| panic!("{errors}"))
}

fn load_scenario(scenario: &str, imported: &Imported) -> Result<Plan, String> {
    let request = Request { scenario, cluster: None, sets: &[], still: false };
    let extras = Extras { imported: Some(imported), ..Extras::default() };
    load_model(&request, extras).map(|model| model.plan).map_err(|errors| errors.to_string())
}

#[test]
#[ignore = "slow"]
fn cluster_dump_runs_under_every_built_in_scenario() {
    for file in ["dump.json", "dump.yaml"] {
        let imported = import_paths(&[data_path(file)]);
        for scenario in library() {
            let plan = load_scenario(scenario.name, &imported).unwrap_or_else(|errors| panic!("{file}: {errors}"));
            let has_steps =
                ["\n[[faults]]", "\n[[changes]]", "\nchanges = [{"].iter().any(|it| scenario.text.contains(it));
            let applies = sim_eks::spec::Spec::of_plan(&plan).why_not_applicable().is_none();
            assert_eq!(!plan.steps.is_empty(), has_steps && applies, "{}", scenario.name);
        }
    }
}

#[test]
fn saved_import_round_trips_to_the_same_plan() {
    let folder = tempfile::tempdir().expect("a folder");
    let manifests = data_path("manifests");
    for paths in [vec![data_path("dump.json")], vec![manifests.clone()], vec![example_cluster(), manifests]] {
        let imported = import_paths(&paths);
        let written = folder.path().join("shop.toml");
        fs::write(&written, imported.scenario()).expect("a file");
        let again = import_paths(&[written]);
        assert_eq!(again.scenario(), imported.scenario(), "{paths:?}");
        let plans = [&imported, &again].map(|imported| load_scenario("az-failure", imported).expect("a plan"));
        assert_eq!(plans[0].hash(), plans[1].hash(), "{paths:?}");
        assert_eq!(plans[0].deployments, plans[1].deployments);
        if imported.has_cluster() {
            let at_rest = load_at_rest(&again, &[], None).expect("a plan");
            assert_eq!(at_rest.cluster, plans[0].cluster);
        }
    }
}

#[test]
fn imported_workloads_replace_the_examples_of_a_scenario() {
    let imported = import_paths(&[data_path("manifests")]);
    let names = |scenario: &str| -> Vec<String> {
        let plan = load_scenario(scenario, &imported).expect("a plan");
        plan.deployments.into_iter().map(|deployment| deployment.name).collect()
    };
    let (with_zone_failure, with_scale_out) = (names("az-failure"), names("scale-out-10x"));
    assert!(
        with_zone_failure.contains(&"frontend".to_owned())
            && !with_zone_failure.iter().any(|name| name.starts_with("service-"))
    );
    assert!(with_scale_out.contains(&"frontend".to_owned()) && !with_scale_out.contains(&"shop".to_owned()));
    assert!(!names("nodegroup-upgrade").contains(&"database".to_owned()), "only a node label has that name");
}
