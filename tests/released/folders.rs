//! Folders that released versions read, with the exit code and the files of each command.
//!
//! To check that a release did what its cases say, run this test with `EKSSIM_RELEASE=PATH/COMMIT`.

use crate::file;
use crate::support::{Place, capture_output, program};
use assert_cmd::Command;
use std::fs;
use std::path::{Path, PathBuf};

struct Case {
    release: &'static str,
    /// It runs in a copy of `folders/`.
    command: &'static str,
    exit_code: i32,
    written: &'static [&'static str],
}

const RESULT: &[&str] = &["out/result.json", "out/report.html"];

const CASES: [Case; 11] = [
    // One replica of a plain server.
    Case {
        release: "7189b66f",
        command: "audit cluster.yaml stages/prod --patch fix",
        exit_code: 99,
        written: &["fix/manifests.diff", "fix/changes/kustomization.yaml", "fix/changes/deployment-shop-web.yaml"],
    },
    Case {
        release: "1987bb17",
        command: "audit cluster.yaml stages/prod --patch fix --only single-replica",
        exit_code: 99,
        written: &["fix/manifests.diff", "fix/patches/single-replica-shop-web/manifests.diff"],
    },
    // Two files of one directory define an object.
    Case {
        release: "7189b66f",
        command: "audit -f cluster.yaml -f stages/prod -f twice",
        exit_code: 99,
        written: RESULT,
    },
    Case { release: "7189b66f", command: "import -R -f twice", exit_code: 0, written: &[] },
    Case { release: "1987bb17", command: "import -f twice --env=named", exit_code: 0, written: &[] },
    // Several environments.
    Case { release: "7189b66f", command: "audit cluster.yaml stages", exit_code: 99, written: RESULT },
    Case { release: "7189b66f", command: "check cluster.yaml stages", exit_code: 0, written: &[] },
    Case { release: "1987bb17", command: "check stages --env=absent", exit_code: 2, written: &[] },
    // Terraform source of another Region, with two tfvars files.
    Case { release: "7189b66f", command: "audit source --cluster cluster.yaml", exit_code: 99, written: RESULT },
    Case { release: "7189b66f", command: "audit source", exit_code: 99, written: RESULT },
    Case { release: "1987bb17", command: "check source --env=large", exit_code: 0, written: &[] },
];

#[test]
#[ignore = "slow"]
fn released_folders_keep_their_exit_codes_and_files() {
    let old_program = std::env::var_os("EKSSIM_RELEASE").map(PathBuf::from);
    let mut problems = Vec::new();
    for case in CASES.iter().filter(|case| old_program.as_ref().is_none_or(|it| it.ends_with(case.release))) {
        let dir = Place::new();
        copy_tree(Path::new(&file("folders")), dir.path());
        let mut command = Command::new(old_program.clone().unwrap_or_else(program));
        command.current_dir(dir.path()).args(case.command.split(' '));
        if case.command.starts_with("audit") {
            command.args(["--replications", "2", "--out", "out"]);
        }
        let (code, _, errors) = capture_output(command);
        let missing = Vec::from_iter(case.written.iter().filter(|name| !dir.path().join(name).is_file()));
        if code != case.exit_code || !missing.is_empty() {
            problems.push(format!("{}: exit code {code}, without {missing:?}: {errors}", case.command));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
#[ignore = "slow"]
fn library_reads_several_environments_and_fixes_a_single_replica() {
    let simulation = ekssim::Simulation::from_path(file("folders/stages")).file(file("folders/cluster.yaml"));
    let report = simulation.replications(2).audit().expect("an audit");
    assert!(report.weaknesses.iter().any(|it| it.name == "single-replica:shop/web" && it.is_fixed));
    assert!(report.changes.iter().any(|it| it.check_first.concat().contains("can run twice")));
}

fn copy_tree(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a directory");
    for entry in fs::read_dir(from).expect("a directory").map(|entry| entry.expect("an entry")) {
        if entry.path().is_dir() {
            copy_tree(&entry.path(), &to.join(entry.file_name()));
        } else {
            fs::copy(entry.path(), to.join(entry.file_name())).expect("a copy");
        }
    }
}
