//! Tests the handling of input files. Each of eksctl's example files must either run, or give an error that names the
//! file. Invalid input must give a clear error.

use crate::support::{TestDir, capture_output};
use crate::sweeps::sweep_length;
use std::fs;
use std::path::{Path, PathBuf};

/// Returns the input files in a subdirectory of `scenarios/tests/data`, sorted by name.
fn input_files(directory: &str) -> Vec<PathBuf> {
    let directory = crate::support::project().join("scenarios/tests/data").join(directory);
    let entries = fs::read_dir(&directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    files.retain(|path| {
        path.extension().is_some_and(|extension| ["toml", "yaml", "json"].iter().any(|it| extension == *it))
    });
    files.sort();
    files
}

fn is_toml(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "toml")
}

/// Returns whether an error message starts with the name of `file` and a colon. A line number may follow.
fn starts_with_location(line: &str, file: &Path) -> bool {
    line.strip_prefix("error: ").is_some_and(|rest| rest.starts_with(&format!("{}:", file.display())))
}

#[test]
#[ignore = "slow"]
fn every_eksctl_example_gives_a_result_or_an_error_with_its_location() {
    let examples = input_files("eksctl");
    assert_eq!(examples.len(), 16);
    for file in examples.into_iter().chain(input_files("eksctl/own")).take(sweep_length(4, usize::MAX)) {
        let dir = TestDir::new().with_pages();
        let line = format!(
            "run az-failure --replications 1 --sensitivity off --quiet --out out --cluster '{}'",
            file.display()
        );
        let (code, out, err) = dir.run(&line);
        let report = dir.path().join("out/report.html");
        match code {
            0 | 99 => assert!(report.is_file() && !out.is_empty(), "{}", file.display()),
            2 => {
                assert!(err.lines().all(|line| starts_with_location(line, &file)), "{err}");
                assert!(dir.entries().is_empty());
            }
            _ => panic!("{}: {code}: {err}", file.display()),
        }
    }
}

#[test]
#[ignore = "slow"]
fn cluster_warnings_are_printed_by_check_run_and_create() {
    let dir = TestDir::new();
    dir.write(
        "office.yaml",
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: eu-west-1, version: \"1.32\"}\n\
         vpc: {publicAccessCIDRs: [198.51.100.7/32]}\nmanagedNodeGroups: [{name: a, desiredCapacity: 2}]\n",
    );
    let (code, out, err) = dir.run("check office.yaml");
    assert_eq!((code, err.as_str()), (0, ""));
    for warning in
        ["line 4: node group a: it cannot reach the API endpoint", "version: Kubernetes 1.32 is in extended support"]
    {
        assert!(out.contains(warning), "{out}");
    }
    for command in ["run az-failure --replications 1 --quiet --out out", "create"] {
        let (_, out, err) = dir.run(&format!("{command} --cluster office.yaml"));
        assert!(out.contains("group a: it cannot reach the API endpoint"), "{command}: {out}{err}");
    }
}

#[test]
#[ignore = "slow"]
fn every_command_that_reads_a_cluster_substitutes_environment_variables() {
    let dir = TestDir::new();
    dir.write(
        "template.yaml",
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nmetadata: {name: a, region: \"${REGION}\"}\n\
         managedNodeGroups: [{name: a, desiredCapacity: 2}]\n",
    );
    dir.write("question.toml", "duration = \"1m\"\ncluster = \"template.yaml\"\nreplications = 1\n");
    for line in [
        "check template.yaml",
        "check az-failure --cluster template.yaml",
        "check question.toml",
        "run question.toml --quiet --out out",
        "show question.toml",
        "paths question.toml",
        "create --cluster template.yaml",
    ] {
        let run_with = |options: &str| {
            let mut command = dir.ekssim(&format!("{line}{options}"));
            command.env("REGION", "us-west-2");
            capture_output(command)
        };
        let (code, out, err) = run_with(" --env");
        assert!(code == 0 && out.contains("us-west-2"), "{line}: {out}{err}");
        let (code, _, err) = run_with("");
        assert!(code == 2 && err.contains("set the variable REGION and add --env"), "{line}: {err}");
    }
}

#[test]
#[ignore = "slow"]
fn every_invalid_input_is_rejected_and_writes_nothing() {
    let dir = TestDir::new();
    let invalid = input_files("wrong");
    assert!(invalid.len() >= 50, "{}", invalid.len());
    for file in invalid {
        let shown = file.display();
        let line =
            if is_toml(&file) { format!("run '{shown}'") } else { format!("run az-failure --cluster '{shown}'") };
        let (code, out, err) = dir.run(&line);
        assert_eq!((code, out.as_str()), (2, ""), "{shown}: {err}");
        assert!(err.lines().all(|line| line.starts_with("error: ")) && !err.is_empty(), "{shown}: {err}");
        assert!(dir.entries().is_empty(), "{shown}");
    }
}

#[test]
fn directories_and_oversized_files_are_rejected() {
    let dir = TestDir::new();
    for name in ["folder.toml", "folder.yaml"] {
        fs::create_dir(dir.path().join(name)).expect("writable");
    }
    for name in ["huge.toml", "huge.yaml"] {
        let file = fs::File::create(dir.path().join(name)).expect("writable");
        file.set_len(100_000_000).expect("a sparse file");
    }
    for line in [
        "run folder.toml",
        "run huge.toml",
        "run az-failure --cluster folder.yaml",
        "run az-failure --cluster huge.yaml",
        "check huge.yaml",
    ] {
        let (code, out, err) = dir.run(line);
        assert_eq!((code, out.as_str(), err.lines().count()), (2, "", 1), "{line}: {err}");
        assert!(err.contains("folder.") || err.contains("huge."), "{line}: {err}");
    }
}

const WEB: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n\
    spec: {replicas: 2, template: {spec: {containers: [{name: web, image: web:1}]}}}\n";

/// Returns a directory with the manifest `in/web.yaml` and `files` next to it.
fn manifest_dir(files: &[(&str, &str)]) -> TestDir {
    let dir = TestDir::new();
    for (name, text) in [("web.yaml", WEB)].iter().chain(files) {
        let path = dir.path().join("in").join(name);
        fs::create_dir_all(path.parent().expect("a parent")).expect("writable");
        fs::write(path, text).expect("writable");
    }
    dir
}

#[test]
fn directory_is_read_like_the_list_of_its_files() {
    let top = "Mon Dec 28 09:15:00 UTC 2026\nNAME CPU(cores) MEMORY(bytes)\nweb-0 120m 80Mi\n";
    let settings = "[[deployments]]\nname = \"web\"\nreplicas = 7\n";
    let dir = manifest_dir(&[("size.toml", settings), ("top.txt", &top.repeat(2)), ("README.md", "# Web\n")]);
    let imported = dir.run("import -f in");
    assert!(imported.1.contains("replicas = 7") && imported.1.contains("120m"), "{imported:?}");
    assert_eq!(imported, dir.run("import -f in/top.txt -f in/web.yaml -f in/size.toml"));

    dir.write("mine.toml", &settings.replace('7', "9").replace("[[", "servces = []\n[["));
    let (_, out, err) = dir.run("import -f mine.toml -f in");
    assert!(out.contains("replicas = 9") && err.contains("the key is unknown; did you mean services"), "{out}{err}");
}

#[test]
fn skipped_file_is_reported_without_failing_the_command() {
    let expected = manifest_dir(&[]).run("check --strict -f in").0;
    for (name, text, reason) in [
        ("cluster.toml", "cluster = \"other.yaml\"\n", "it defines a cluster"),
        ("question.toml", "duration = \"1m\"\n", "a scenario is for ekssim run"),
        ("top.txt", "Mon 09:15:00\nNAME CPU(cores) MEMORY(bytes)\nerror\n", "more than the output of kubectl top"),
        ("main.tf", "resource \"aws_eks_node_group\" \"a\" {}\n", "no Terraform root module with a cluster"),
    ] {
        let (code, out, err) = manifest_dir(&[(name, text)]).run("check --strict -f in");
        let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
        let named = format!("in/{name}: not read");
        assert!(code == expected && words.contains(&named) && words.contains(reason), "{name}: {out}{err}");
    }
}

#[test]
#[ignore = "slow"]
fn run_names_skipped_files_but_not_its_scenario_or_earlier_output() {
    let dir = manifest_dir(&[
        ("other.toml", "cluster = \"other.yaml\"\n"),
        (
            "question.toml",
            "duration = \"1m\"\nreplications = 1\n[cluster]\nregion = \"eu-west-1\"\nnode_groups = [{ name = \"a\", desired = 2 }]\n",
        ),
        ("fix/kustomization.yaml", &format!("# {}\n", scenarios::patch::SIGNATURE)),
    ]);
    for options in ["", "--out results", ""] {
        let (code, out, err) = dir.run(&format!("run in/question.toml -R -f . {options}"));
        assert!(code == 0 && out.contains("in/other.toml: not read"), "{out}{err}");
        assert_eq!(out.matches("not read").count(), 1, "{out}");
    }
}
