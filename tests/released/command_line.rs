//! The command line of the first release: every command, flag and exit code.

use crate::file;
use crate::support::Place;
use std::fs;

/// Command lines that worked in the first release, in a runnable order. Together they use all of [`FLAGS`].
const COMMANDS: &str = "
run question.toml
run question.toml --replications 2 --seed 3 --threads 1 --out now --color never
run question.toml --cluster cluster.yaml --pods pods.csv --set kubelet.lease_renew_interval=5s --still --replications 1 --quiet --out then
run question.toml -q --format json --set etcd.fsync=1ms --set nlb.cross_zone=true --replications 1 --out json
run question.toml -q --format text --replications 1 --out text
check question.toml
check question.toml --cluster cluster.yaml --color always
check cluster.yaml
check az-failure
paths question.toml
paths question.toml --cluster cluster.yaml --pods pods.csv --set dns.ttl=5s --still --at 5m --at end --seed 2 --format table --color auto
paths question.toml --from nodes --closed --variant private --format json
create --cluster cluster.yaml
create --cluster cluster.yaml --set creation.vpc=2m --still --seed 2 --replications 2 --format table --color never
create --cluster cluster.yaml --format json
show az-failure
show question.toml --cluster cluster.yaml --pods pods.csv --set dns.ttl=5s --still --color never
scenarios
scenarios az-failure
scenarios --color never
explain
explain etcd
explain etcd.election_timeout --color never
report now
report now/record.json --out again --format text --color never
report now --format json
compare now then
compare now then json text --color never
schema
schema --color never
completions bash
completions elvish
completions fish
completions powershell
completions zsh --color never
help
help run
--help
-h
--version
-V
";

/// The flags of each command, as listed in the first release's help.
const FLAGS: &str = "
run: --cluster --pods --set --still --seed --replications --threads --out -q --quiet --format --color
check: --cluster --color
paths: --cluster --pods --set --still --at --seed --from --closed --variant --format --color
create: --cluster --set --still --seed --replications --format --color
show: --cluster --pods --set --still --color
scenarios: --color
explain: --color
report: --out --format --color
compare: --color
schema: --color
completions: --color
";

#[test]
#[ignore = "slow"]
fn every_released_command_succeeds() {
    let dir = place();
    for line in COMMANDS.lines().filter(|line| !line.is_empty()) {
        let (code, out, err) = dir.run(line);
        assert!(code == 0 && !out.is_empty(), "{line}: {code}: {err}");
    }
}

#[test]
#[ignore = "slow"]
fn commands_cover_every_released_flag_and_have_help() {
    let dir = Place::new();
    for line in FLAGS.lines().filter(|line| !line.is_empty()) {
        let (command, flags) = line.split_once(": ").expect("a command and its flags");
        let lines = || COMMANDS.lines().filter(|line| line.split(' ').next() == Some(command));
        for flag in flags.split(' ') {
            assert!(lines().any(|line| line.split(' ').any(|word| word == flag)), "{command} {flag}");
        }
        for help in [format!("{command} --help"), format!("{command} -h"), format!("help {command}")] {
            assert_eq!(dir.run(&help).0, 0, "{help}");
        }
    }
}

/// Exit codes 1 and 70 need a system failure or a bug, and 130 and 143 need a signal. `tests/cli` covers those.
#[test]
#[ignore = "slow"]
fn exit_codes_keep_their_meaning() {
    let dir = place();
    dir.write("missed.toml", &dir.read("question.toml").replace(">= 1%", ">= 99.99999%"));
    for (line, expected) in [
        ("run question.toml --replications 1 --out out", 0),
        ("run missed.toml --replications 1 --out missed", 99),
        ("report missed", 99),
        ("run nowhere.toml", 2),
        ("run question.toml --seed x", 2),
        ("check question.toml --nonsense", 2),
    ] {
        assert_eq!(dir.run(line).0, expected, "{line}");
    }
}

/// The help of `paths` and `create` documents the fields of their JSON output.
#[test]
fn json_has_the_documented_fields() {
    let dir = place();
    for (line, fields) in [
        (
            "paths question.toml --format json",
            "schema scenario cluster seed replication case moments at_s endpoint_access public private public_access_cidrs \
             paths flow from to nodes group zone family open addresses published answering way name address decided_by \
             opened_by round_trip_s",
        ),
        (
            "create --cluster cluster.yaml --format json",
            "schema cluster region seed creations replication ready ended_s failure tasks what state begun_s ended_s why \
             phases listing nodes daemon_sets pods services",
        ),
    ] {
        let (_, out, _) = dir.run(line);
        for field in fields.split_whitespace() {
            assert!(out.contains(&format!("\"{field}\":")), "{line}: {field}");
        }
    }
}

/// Returns a test directory with the files that the commands refer to.
fn place() -> Place {
    let dir = Place::new();
    for (name, from) in
        [("question.toml", "question.toml"), ("cluster.yaml", "cluster.yaml"), ("pods.csv", "scenarios/pods.csv")]
    {
        fs::copy(file(from), dir.path().join(name)).expect("a copy");
    }
    dir
}
