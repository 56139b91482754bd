//! Tests the file of environments, and what the first screen says about the input.

use super::{AUDIT, CLUSTER, Repository, workload};

const FILE: &str = "ekssim-environments.toml";

fn one_line(screen: &str) -> String {
    Vec::from_iter(screen.split_whitespace()).join(" ")
}

#[test]
#[ignore = "slow"]
fn first_screen_names_the_cluster_or_says_that_it_is_assumed() {
    let repository = Repository::of(&[("web.yaml", &workload("web", 3))]);
    let commands = [AUDIT, "run zone-outage --replications 1 --sensitivity off", "size --replications 1"];
    for expected in ["an assumed cluster", "cluster shop from infra/cluster.yaml"] {
        for command in commands {
            let (_, screen, errors) = repository.run(&format!("{command} . --brief"));
            assert!(one_line(&screen).to_lowercase().contains(expected), "{command}: {screen}{errors}");
        }
        repository.write_in("infra", &[("cluster.yaml", CLUSTER)]);
    }
}

#[test]
#[ignore = "slow"]
fn written_file_gives_the_same_environments_and_outranks_detection() {
    let repository = Repository::of(&[
        ("cluster.yaml", CLUSTER),
        ("prod/web.yaml", &workload("web", 3)),
        ("staging/web.yaml", &workload("web", 1)),
    ]);
    let replicas = || ["prod", "staging"].map(|name| repository.replicas(&format!(". --env {name}")));
    let detected = replicas();
    assert_ne!(detected[0], detected[1]);
    let (code, _, errors) = repository.run("init");
    assert_eq!(code, 0, "{errors}");
    assert_eq!(replicas(), detected, "{}", repository.0.read(FILE));

    let swapped = "[environments.prod]\ncluster = 'cluster.yaml'\npaths = ['staging']\n\
                   [environments.staging]\ncluster = 'cluster.yaml'\npaths = ['prod']\n";
    repository.write_in("", &[(FILE, swapped)]);
    assert_eq!(replicas(), [detected[1].clone(), detected[0].clone()]);
}

#[test]
fn mistake_in_the_file_has_its_line_and_field() {
    let repository = Repository::of(&[("cluster.yaml", CLUSTER), ("apps/web.yaml", &workload("web", 3))]);
    for line in ["path = ['apps']", "paths = 3", "paths = ['absent']", "paths = ['../apps']", "paths = ['/etc']"] {
        repository.write_in("", &[(FILE, &format!("[environments.prod]\ncluster = 'cluster.yaml'\n{line}\n"))]);
        let (code, _, errors) = repository.run("check .");
        assert!(code == 2 && errors.contains(&format!("{FILE}:3")) && errors.contains("path"), "{line}: {errors}");
    }
}

#[test]
#[ignore = "slow"]
fn bad_object_is_unjudged_if_it_was_found_and_an_error_if_it_was_named() {
    let bad = workload("worker", 7).replace("replicas: 7", "replicas: many");
    let repository =
        Repository::of(&[("cluster.yaml", CLUSTER), ("web.yaml", &workload("web", 3)), ("worker.yaml", &bad)]);
    let (_, screen, errors) = repository.run(&format!("{AUDIT} . --brief"));
    assert!(screen.starts_with("OPEN") && screen.contains("worker.yaml:5"), "{screen}{errors}");
    assert_eq!(repository.run("check -f cluster.yaml -f web.yaml -f worker.yaml").0, 2);
}

#[test]
#[ignore = "slow"]
fn bad_object_is_reported_without_its_value() {
    let bad = workload("worker", 7).replace("replicas: 7", "replicas: planted");
    let repository = Repository::of(&[("web.yaml", &workload("web", 3)), ("worker.yaml", &bad)]);
    let result = repository.json(&format!("{AUDIT} .")).to_string();
    assert!(result.contains("worker.yaml:5") && !result.contains("planted"), "{result}");
}
