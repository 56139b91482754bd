//! The way from a folder to a fix: input paths, next commands, the short help and the end of a log.

use crate::explain::commands_in;
use crate::manual::copy_folder;
use crate::support::{TestDir, data};
use ekssim::{Cause, Simulation, SimulationError, VerdictStatus};
use serde_json::Value;
use std::process::Command;

const STORE: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: db}\nspec:\n  replicas: 1\n  \
    selector: {matchLabels: {app: db}}\n  template:\n    metadata: {labels: {app: db}}\n    \
    spec: {containers: [{name: db, image: 'postgres:16', resources: {requests: {cpu: 250m}}}]}\n---\n\
    apiVersion: v1\nkind: Service\nmetadata: {name: db}\nspec: {selector: {app: db}, ports: [{port: 80}]}\n";

fn shop() -> TestDir {
    let dir = TestDir::new();
    copy_folder(&crate::support::project().join("examples/shop"), dir.path());
    dir
}

/// Returns a cluster whose only service has one replica, and cannot safely get another.
fn cluster_without_a_fix() -> TestDir {
    let dir = TestDir::new();
    dir.write(
        "cluster.yaml",
        &shop().read("cluster.yaml").replace("Single", "HighlyAvailable\n  clusterEndpoints: {privateAccess: true}"),
    );
    dir.write("db.yaml", STORE);
    dir.write("team.toml", "[service_limits]\nother = '3m'\n");
    dir
}

/// Runs a command, and returns its exit code and the last line under `Next`, or under `Do` if nothing is left to run.
fn next_after(dir: &TestDir, command: &str) -> (i32, String) {
    let (code, screen, errors) = dir.run(&format!("{} --brief", command.trim_start_matches("ekssim ")));
    let screen = screen.replace("\\\n        ", "");
    let next = screen.split_once("\nNext ").and_then(|(_, rest)| rest.split_once("\nReport ")?.0.lines().last());
    let next = next.or_else(|| screen.split_once("\nDo ")?.1.lines().next());
    (code, next.unwrap_or_else(|| panic!("{command}: {screen}{errors}")).trim().to_owned())
}

/// Follows the `screen` of `ekssim audit .` in a copy of the shop, which the test of the guide to audits has run.
pub fn assert_screens_lead_to_a_passing_audit(dir: TestDir, screen: &str) {
    assert!(screen.contains("\n        ekssim audit . --patch fix/\nReport "), "{screen}");
    assert!(screen.contains("Add a NAT gateway"), "{screen}");
    let mut next = "ekssim audit . --patch fix/".to_owned();
    for _ in 0..8 {
        if let Some((apply, audit)) = next.split_once(" && ") {
            assert!(
                Command::new("sh").args(["-c", apply]).current_dir(dir.path()).status().expect("a shell").success()
            );
            next = audit.to_owned();
        }
        assert!(!next.contains("--accept-all") && !next.contains("orders-db"), "{next}");
        let code;
        (code, next) = next_after(&dir, &next);
        if code == 0 {
            break;
        }
    }
    assert_eq!(next, "Nothing.");
}

#[test]
#[ignore = "slow"]
fn miss_without_a_fix_leads_to_an_acceptance_that_passes() {
    let dir = cluster_without_a_fix();
    let (_, next) = next_after(&dir, "audit . --replications 1");
    assert!(next.contains("--accept-all"), "{next}");
    assert_eq!(next_after(&dir, &next), (0, "Nothing.".to_owned()), "{next}");
}

#[test]
#[ignore = "slow"]
fn study_continues_with_the_choice_that_meets_the_objectives() {
    let (dir, scenario) = (TestDir::new(), "suite-1/zone-lost-no-capacity");
    for command in [format!("sweep {scenario} nodes=6,9,12"), format!("compare {scenario} --try nodes=9")] {
        let (_, next) = next_after(&dir, &format!("{command} --replications 2"));
        assert_eq!(next, format!("ekssim run {scenario} --set nodes=9"));
    }
    assert_eq!(next_after(&shop(), "headroom ."), (0, "ekssim audit .".to_owned()));
}

#[test]
#[ignore = "slow"]
fn path_is_read_like_a_recursive_filename() {
    let dir = shop();
    for command in [
        "check",
        "show",
        "paths",
        "show zone-outage",
        "check peak.toml",
        "size --nodes 9..9 --replications 1 --format csv",
    ] {
        let (code, out, err) = dir.run(&format!("{command} ."));
        assert!(code == 0 && !out.is_empty(), "{command}: {err}");
        assert_eq!(out, dir.run(&format!("{command} -f . -R")).1, "{command}");
    }
    assert!(dir.run("check cluster.yaml manifests").1.contains("5 Deployments"));
    assert!(dir.run("check manifests/cart.yaml").1.contains("1 Deployment"));
    assert!(dir.run("check manifests -f .").2.contains("Pass every directory with -f, or none"));
}

#[test]
fn scenario_keeps_its_meaning_beside_a_directory_of_its_name() {
    let dir = shop();
    let built_in = dir.run("show rollout").1;
    std::fs::rename(dir.path().join("manifests"), dir.path().join("rollout")).expect("writable");
    assert_eq!(dir.run("show rollout").1, built_in);
    assert!(dir.run("show ./rollout").1.contains("payments"));
    assert!(dir.run("show zone-drill.json .").1.starts_with("zone-drill"));
}

#[test]
#[ignore = "slow"]
fn miss_names_each_skipped_subdirectory() {
    let dir = cluster_without_a_fix();
    for team in ["blue", "green"] {
        std::fs::create_dir(dir.path().join(team)).expect("writable");
        dir.write(&format!("{team}/db.yaml"), STORE);
    }
    let (code, screen, _) = dir.run("audit -f . --replications 2 --no-fixes --brief");
    assert!(code == 99 && screen.contains("./blue/ and ./green/: not read. Add -R"), "{screen}");
}

#[test]
fn directory_skips_an_experiment_but_not_a_manifest_that_mentions_one() {
    let dir = shop();
    dir.write("db.yaml", &format!("# actionId\n{STORE}"));
    let (_, out, _) = dir.run("check .");
    assert!(out.contains("zone-drill.json: not read") && out.contains("6 Deployments"), "{out}");
}

#[test]
#[ignore = "slow"]
fn log_ends_with_the_short_answer() {
    let dir = cluster_without_a_fix();
    let run = format!("run '{}'", data("small.toml"));
    for command in [&run, "headroom . --set replications=1", "audit . --replications 1 --patch fix"] {
        let (_, brief, errors) = dir.run(&format!("{command} --brief"));
        assert!(!errors.contains("More: --verbose"), "{errors}");
        let (_, out, log) = dir.run(command);
        assert!(log.ends_with(&brief) && !out.contains("More: --verbose"), "{command}: {log}");
        for option in ["--quiet", "--format json"] {
            assert!(!dir.run(&format!("{command} {option}")).2.contains("More: --verbose"), "{command} {option}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn short_help_fits_on_a_screen() {
    let dir = TestDir::new();
    let (_, overview, _) = dir.run("-h");
    assert_eq!(commands_in(&overview)[0].len(), 7);
    for command in commands_in(&dir.run("--help").1).concat().into_iter().filter(|it| *it != "help") {
        let output = dir.ekssim(&format!("{command} -h")).env("COLUMNS", "80").output().expect("the program starts");
        let help = String::from_utf8_lossy(&output.stdout);
        assert!(help.lines().count() <= 24, "{help}");
    }
    assert!(dir.run("audit --help").1.contains("--shard"));
}

#[test]
#[ignore = "slow"]
fn explain_takes_terms_as_screens_write_them() {
    let dir = TestDir::new();
    for (term, expected) in [
        ("chance", "worst zone"),
        ("pod placements", "worst zone"),
        ("placement", "etcd_leader_zone"),
        ("OPEN", "--fail-on-open"),
        ("subnet cut", "(an incident)"),
        ("Single replica", "(a weakness)"),
        ("runs with services over their limit", "service.over_limit"),
    ] {
        assert!(dir.run(&format!("explain {term}")).1.contains(expected), "{term}");
    }
    assert!(dir.run("explain chanse").2.ends_with("did you mean chance\n"));
}

#[test]
#[ignore = "slow"]
fn library_gives_the_answers_of_the_commands() {
    let dir = cluster_without_a_fix();
    let json = |command: &str| -> Value { serde_json::from_str(&dir.run(command).1).expect("JSON") };
    let cluster = Simulation::from_path(dir.path()).replications(2);
    let (audit, printed) = (cluster.audit().expect("an audit"), json("audit . --replications 2 --format json"));
    let first = &audit.weaknesses[0];
    assert_eq!((audit.verdict(), first.kind), (VerdictStatus::Missed, Cause::SingleReplica));
    assert_eq!(printed["audit"]["weaknesses"][0]["name"], first.name);
    assert_eq!(next_after(&dir, &format!("{} --replications 2", first.command)).0, 99);
    let (headroom, printed) =
        (cluster.headroom(3.0).expect("a study"), json("headroom . --traffic-grows 3x --format json"));
    assert_eq!(printed["verdict"], headroom.verdict().word());
    assert_eq!(printed["headroom"]["limits"][0]["name"], headroom.limits[0].name);
    assert!(matches!(cluster.headroom(f64::NAN), Err(SimulationError::InvalidGrowth(_))));
    assert!(matches!(cluster.set("service_limits=false").audit(), Err(SimulationError::NoLimits)));
    assert!(matches!(Simulation::new("rollout").audit(), Err(SimulationError::NoFiles)));
}
