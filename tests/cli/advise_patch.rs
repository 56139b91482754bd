//! `ekssim advise --patch`: the files that it writes, its output, and the files that it must not modify.

use crate::support::{TestDir, capture_output};
use std::fs;

const CLUSTER: &str = "apiVersion: eksctl.io/v1alpha5\r\nkind: ClusterConfig\r\nmetadata: {name: shop, region: eu-west-1}\r\n\
    managedNodeGroups:\r\n- {name: general, desiredCapacity: 3}\r\n";
const MANIFESTS: &str = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {password: planted}\n---\n\
    apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  replicas: 3\n  selector: {matchLabels: {app: web}}\n  \
    template:\n    metadata: {labels: {app: web}}\n    spec: {containers: [{name: web, image: web:1}]}\n";
/// A scenario whose objective is a recovery within 4 minutes of a zone failure. The default toleration of 5 minutes for
/// an unreachable node is too long for that.
const SCENARIO: &str = "duration = \"8m\"\nclients = []\n[[faults]]\nkind = \"zone.power_loss\"\nzone = \"a\"\nat = \"1m\"\n\
    [objectives]\n\"workload.web.recovery\" = \"<= 4m\"\n";

fn input_dir() -> TestDir {
    let dir = TestDir::new();
    fs::create_dir(dir.path().join("in")).expect("writable");
    dir.write("in/cluster.yaml", CLUSTER);
    dir.write("in/web.yaml", MANIFESTS);
    dir.write("question.toml", SCENARIO);
    dir
}

#[test]
fn patch_writes_a_kustomize_component_for_manifests_from_stdin() {
    let dir = input_dir();
    fs::create_dir_all(dir.path().join("fix/changes")).expect("writable");
    dir.write("fix/changes/outdated.yaml", "# Written by ekssim advise --patch.\n");
    dir.write("fix/.ekssim-files", "changes/outdated.yaml\n");
    let mut command = dir.ekssim("advise question.toml -f in/cluster.yaml -f - --replications 4 --patch fix");
    command.write_stdin(MANIFESTS);
    let (_, out, err) = capture_output(command);
    let check = "\n    kubectl kustomize fix | ekssim run question.toml -f in/cluster.yaml -f - ";
    assert!(
        out.contains(check) && out.contains("--seed 2\n") && out.contains("only the simulated fields"),
        "{out}{err}"
    );
    assert!(dir.read("fix/changes/deployment-web.yaml").contains("tolerationSeconds: "));
    assert!(dir.read("fix/README.md").contains("kubectl patch deployment/web --type strategic --patch-file "));
    assert!(
        !dir.read("fix/manifests.yaml").contains("planted") && !dir.path().join("fix/changes/outdated.yaml").exists()
    );
    assert_eq!(dir.read("in/cluster.yaml"), CLUSTER);
}

#[test]
fn patch_rejects_a_directory_with_inputs_results_or_other_files() {
    let dir = input_dir();
    fs::create_dir(dir.path().join("mine")).expect("writable");
    dir.write("mine/kustomization.yaml", "resources: []\n");
    for (options, problem) in [
        ("--patch in", "contains the input in"),
        ("--patch new/../in", "contains the input in"),
        ("--patch .", "contains the input"),
        ("--patch fix --out fix/results", "is also used for the results"),
        ("--patch mine", "contains mine/kustomization.yaml, which ekssim did not write"),
        ("--patch mine/kustomization.yaml", ": not a directory"),
    ] {
        let (code, _, err) = dir.run(&format!("advise question.toml -f in {options}"));
        assert!(code == 2 && err.contains(problem), "{options}: {err}");
    }
    assert_eq!((dir.read("in/web.yaml").as_str(), dir.entries().len()), (MANIFESTS, 3));
}

#[test]
#[ignore = "slow"]
fn second_patch_replaces_an_edited_file_but_not_a_copy_or_a_rewritten_one() {
    let dir = input_dir();
    let line = "advise question.toml -f in --replications 2 --patch fix";
    dir.run(line);
    let generated = dir.read("fix/changes/deployment-web.yaml");
    let edited = format!("{generated}# edited\n");
    dir.write("fix/changes/deployment-web.yaml", &edited);
    dir.run(line);
    assert_eq!(dir.read("fix/changes/deployment-web.yaml"), generated);

    for (name, text) in [("fix/changes/mine.yaml", edited.as_str()), ("fix/kustomization.yaml", "resources: []\n")] {
        dir.write(name, text);
        let (code, _, err) = dir.run(line);
        assert!(code == 2 && err.contains(&format!("contains {name}, which ekssim did not write")), "{err}");
        assert_eq!(dir.read(name), text);
        fs::remove_file(dir.path().join(name)).expect("the file exists");
    }
}
