//! The files that released versions wrote, the fields of their JSON, and the identifiers in those fields.
//!
//! Each file in `outputs/` lists them for one release. To add a release, build it and run this test with
//! `EKSSIM_RELEASE=PATH/RELEASE`, where the last part is the name of the program.

use crate::file;
use crate::stored;
use crate::support::{capture_output, program};
use assert_cmd::Command;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// Each command writes to the directory `out`. A release that lacks a command has no entries for it.
const COMMANDS: [&str; 21] = [
    "run study.toml",
    "advise study.toml",
    "size study.toml",
    "sweep study.toml nodes=3,6",
    "compare study.toml --try nodes=6",
    "calibrate study.toml 2m --set nodes=6",
    "benchmark cluster.yaml",
    "availability -f cluster.yaml",
    "diff study.toml smaller.toml --scenario study.toml",
    "diff study.toml smaller.toml",
    "audit -f smaller.toml --set service_limits.other=1m",
    // Some fields exist only for a question, and some only for a fix without a condition.
    "audit -f smaller.toml --set service_limits.other=1m --set deployments.web.keeps_sessions=true",
    "audit -f smaller.toml --set service_limits.other=1m --set deployments.web.more_replicas=safe",
    // Some exist only if healthy nodes become NotReady, or if a metric differs.
    "run study.toml --set node_lifecycle.grace_period=40s",
    "diff study.toml smaller.toml --scenario study.toml --set node_lifecycle.grace_period=40s",
    "diff study.toml smaller.toml --set node_lifecycle.grace_period=40s",
    "audit -f smaller.toml --set service_limits.other=1m --set node_lifecycle.grace_period=40s",
    // The requests that wait for a drained replica are served, so only a lower limit leaves the upgrade to be named.
    "audit -f smaller.toml --set service_limits.public=10s --set deployments.web.keeps_sessions=true",
    "compare study.toml --try object_bytes.lease=20000",
    "headroom -f smaller.toml",
    "headroom -f snapshot",
];
/// The depth to which `record.json` is listed. Deeper fields depend on what happens in a run.
const RECORD_DEPTH: usize = 2;
/// Parts of the paths whose single words may change: results, prose, layout, places and hashes.
const NO_IDENTIFIERS: [&str; 11] = [
    ".verdict",
    ".outcome",
    ".text",
    ".heading",
    ".short_answer",
    ".replay",
    ".source",
    ".place",
    "hash",
    ".digest",
    ".patch.key",
];

#[test]
#[ignore = "slow"]
fn released_files_json_fields_and_identifiers_are_still_written() {
    if let Some(program) = std::env::var_os("EKSSIM_RELEASE") {
        let commit = Path::new(&program).file_name().expect("a program").to_string_lossy();
        let lines: String = outputs_of(Path::new(&program)).into_iter().map(|line| line + "\n").collect();
        return fs::write(file(&format!("outputs/{commit}.txt")), lines).expect("writable");
    }
    let current = outputs_of(&program());
    for commit in ["da985f0", "b2905642", "b3c9a91d", "ee6675dc", "7189b66f", "0.2.2", "1987bb17", "0.3.0", "0.4.0"] {
        let released = fs::read_to_string(file(&format!("outputs/{commit}.txt"))).expect("a listing");
        let lost: Vec<&str> = released.lines().filter(|line| !current.contains(*line)).collect();
        assert!(!released.is_empty() && lost.is_empty(), "since {commit}: {lost:#?}");
    }
}

/// Returns a line for each file, each JSON field and each identifier, such as `advise result.json .remedies[].name: string`
/// and `diff result.json .regression_names[] = regression:zone-outage:default/web`.
fn outputs_of(program: &Path) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for line in COMMANDS {
        let dir = stored::unpack("snapshot/");
        let smaller = dir.read("study.toml").replace("replicas = 6", "replicas = 1");
        dir.write("smaller.toml", &format!("{smaller}[[load_balancers]]\nname = \"web\"\n"));
        let name = line.split(' ').next().expect("a command");
        let mut command = Command::new(program);
        command.current_dir(dir.path()).args(line.split(' ')).args(["--out", "out"]);
        if name != "headroom" {
            command.args(["--replications", "2"]);
        }
        capture_output(command);
        list_files(&dir.path().join("out"), &format!("{name} "), &mut lines);
    }
    lines
}

fn list_files(directory: &Path, prefix: &str, lines: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).into_iter().flatten().map(|entry| entry.expect("an entry")) {
        let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            list_files(&entry.path(), &format!("{name}/"), lines);
            continue;
        }
        if name.ends_with(".json") {
            let value = serde_json::from_slice(&fs::read(entry.path()).expect("readable")).expect("JSON");
            let depth = if name.ends_with("record.json") { RECORD_DEPTH } else { usize::MAX };
            list_fields(&value, &format!("{name} "), depth, lines);
        }
        lines.insert(name);
    }
}

fn list_fields(value: &Value, path: &str, depth: usize, lines: &mut BTreeSet<String>) {
    let kind = match value {
        Value::Null => return,
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(text) => {
            if is_identifier(text) && !NO_IDENTIFIERS.iter().any(|part| path.contains(part)) {
                lines.insert(format!("{path} = {text}"));
            }
            "string"
        }
        Value::Array(items) => {
            items.iter().for_each(|item| list_fields(item, &format!("{path}[]"), depth, lines));
            "array"
        }
        Value::Object(fields) => {
            for (key, field) in fields.iter().filter(|_| depth > 0) {
                list_fields(field, &format!("{path}.{key}"), depth - 1, lines);
            }
            "object"
        }
    };
    lines.insert(format!("{path}: {kind}"));
}

/// Returns whether a script might look for a text, as for `zone-outage` or `single-replica:default/web`.
fn is_identifier(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_lowercase())
        && text.chars().all(|char| char.is_ascii_alphanumeric() || "-_.:/".contains(char))
}
