//! Tests the entries of weaknesses and incidents, and the other commands that list or describe things.

use crate::support::TestDir;
use reports::diagnosis::cause::CAUSES;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

fn output_of(dir: &TestDir, command: &str) -> String {
    let (code, out, err) = dir.run(command);
    assert_eq!(code, 0, "{command}: {err}");
    out
}

/// Returns the names of the entries on a page of the reference.
fn entries_of(topic: &str) -> BTreeSet<String> {
    let page = output_of(&TestDir::new(), &format!("reference {topic}"));
    page.lines().filter_map(|line| Some(line.strip_prefix("### ")?.trim_matches('`').to_owned())).collect()
}

fn read_source(path: impl AsRef<Path>) -> String {
    fs::read_to_string(crate::support::project().join(path)).expect("a source file")
}

/// Returns the string literals of lowercase letters and hyphens that directly follow `prefix` in `source`.
fn names_after(prefix: &str, source: &str) -> Vec<String> {
    let literals = source.split(prefix).skip(1).filter_map(|rest| rest.trim_start().strip_prefix('"')?.split_once('"'));
    let is_name = |text: &&str| !text.is_empty() && text.chars().all(|it| it.is_ascii_lowercase() || it == '-');
    literals.map(|(text, _)| text).filter(is_name).map(str::to_owned).collect()
}

#[test]
fn reference_has_an_entry_for_every_cause() {
    assert_eq!(entries_of("weaknesses"), CAUSES.iter().map(|cause| cause.name()).collect());
}

#[test]
#[ignore = "slow"]
fn every_incident_of_audit_and_availability_has_an_entry() {
    let dir = TestDir::new();
    let of_audit = names_after("=> (", &read_source("src/studies/shared/cluster_incidents.rs"));
    assert!(of_audit.len() >= 19, "{of_audit:?}");
    for name in
        of_audit.iter().map(String::as_str).chain(ekssim::studies::INCIDENTS).chain(ekssim::studies::ROUTINE_CHANGES)
    {
        assert!(output_of(&dir, &format!("explain {name}")).contains("(an incident)"), "{name}");
    }
}

#[test]
fn reference_pages_match_the_entries() {
    for topic in ["weaknesses", "incidents"] {
        let (file, page) = (format!("docs/reference/{topic}.md"), format!("reference {topic}"));
        assert!(read_source(&file) == output_of(&TestDir::new(), &page), "run `ekssim {page} > {file}`");
    }
}

#[test]
#[ignore = "slow"]
fn explain_takes_names_as_results_print_them() {
    let dir = TestDir::new();
    for (name, expected) in [
        ("single-replica", "single-replica (a weakness)"),
        ("single-replica:shop/payments", "\"single-replica:shop/payments\" = "),
        ("node-upgrade:general", "node-upgrade (an incident)"),
        ("regression:zone-lost:shop/cart", "zone-outage (an incident)"),
        ("az-failure", "zone-outage (an incident)"),
        ("consolidation", "consolidation (a weakness)"),
        ("consolidation", "consolidation (an incident)"),
        ("weaknesses", "single-nat-gateway"),
        ("incidents", "subnet-cut"),
    ] {
        assert!(output_of(&dir, &format!("explain {name}")).contains(expected), "{name}");
    }
    let (code, _, err) = dir.run("explain single-replicas:shop/payments");
    assert!(code == 2 && err.contains("did you mean single-replica"), "{err}");
}

#[test]
fn input_without_its_option_gets_a_hint() {
    let dir = TestDir::new();
    fs::create_dir(dir.path().join("prod")).expect("a writable folder");
    for (command, hint) in [("create", "-f prod/"), ("run", "ekssim run zone-outage prod/")] {
        let (code, _, err) = dir.run(&format!("{command} prod/"));
        assert!(code == 2 && err.contains(hint), "{command}: {err}");
    }
    for command in ["audit --prod", "scenarios rollout prod/"] {
        assert!(!dir.run(command).2.contains("-f "), "{command}");
    }
}

#[test]
#[ignore = "slow"]
fn zone_outage_is_the_scenario_az_failure() {
    let dir = TestDir::new();
    let findings_of = |name: &str| {
        let (_, json, err) = dir.run(&format!("run {name} --replications 1 --sensitivity off --format json"));
        serde_json::from_str::<Value>(&json).unwrap_or_else(|_| panic!("{err}"))["findings"].take()
    };
    let findings = findings_of("zone-outage");
    assert!(findings.is_object() && findings == findings_of("az-failure"));
}

#[test]
fn availability_takes_the_incident_names_of_the_audit() {
    let dir = TestDir::new();
    let others = "--rate two-zones-lost=0 --rate zone-cut-off=0 --rate no-new-nodes=0 --replications 1 --format json";
    let rows_with = |rates: &str| {
        let json = output_of(&dir, &format!("availability {rates} {others}"));
        serde_json::from_str::<Value>(&json).expect("JSON")["rows"].take()
    };
    let rows = rows_with("--rate zone-outage=0 --rate node-failure=2");
    assert!(rows.is_array() && rows == rows_with("--rate zone-lost=0 --rate node-lost=2"));
}

#[test]
fn only_scenario_names_start_a_line_of_the_list() {
    let list = output_of(&TestDir::new(), "scenarios");
    let mut listed: Vec<_> = list.lines().filter(|it| !it.starts_with(' ')).map(|it| it.split(' ').next()).collect();
    let mut expected: Vec<_> = scenarios::library().iter().map(|it| it.name).map(Some).collect();
    listed.sort();
    expected.sort();
    assert_eq!(listed, expected, "each scenario needs a group in src/cli/commands/scenarios.rs");
}

#[test]
fn list_of_scenarios_leads_with_ten() {
    let list = output_of(&TestDir::new(), "scenarios");
    assert_eq!(list.lines().next(), Some("  -- Start with these --"));
    let first = list.lines().skip(1).take_while(|line| !line.starts_with(' '));
    let names = Vec::from_iter(first.filter_map(|line| line.split(' ').next()));
    assert_eq!(names.len(), 10, "{list}");
    assert_eq!(names[..3], ["zone-outage", "private-endpoint-switch", "scale-out-10x"]);
}

/// Returns the commands that the program's help describes, and those that it only names.
pub(crate) fn commands_in(help: &str) -> [Vec<&str>; 2] {
    let lines = |heading: &str| help.split_once(heading).expect(heading).1.lines().take_while(|line| !line.is_empty());
    let main = lines("\nCommands:\n").filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let groups = lines("\nOther commands:\n").filter_map(|line| line.rsplit_once("  "));
    [main.collect(), groups.flat_map(|(_, names)| names.split(", ")).collect()]
}

#[test]
fn help_leads_with_the_main_commands_and_lists_every_command_once() {
    let dir = TestDir::new();
    let (script, help) = (output_of(&dir, "completions fish"), output_of(&dir, "--help"));
    let offers = script.lines().filter(|line| line.contains("needs_command\" -f -a"));
    let mut commands: Vec<_> = offers.filter_map(|line| line.split('"').nth(3)).collect();
    let [main, others] = commands_in(&help);
    assert_eq!(main, ["init", "run", "compare", "size", "headroom", "benchmark", "audit"]);
    let mut listed = [main, others].concat();
    listed.sort_unstable();
    commands.sort_unstable();
    assert_eq!(listed, commands);
}

fn expand_references(value: &Value, root: &Value) -> Value {
    match value {
        Value::Object(keys) => match keys.get("$ref").and_then(Value::as_str) {
            Some(target) if keys.len() == 1 => expand_references(root.pointer(&target[1..]).expect("a target"), root),
            _ => keys.iter().map(|(key, it)| (key.clone(), expand_references(it, root))).collect(),
        },
        Value::Array(items) => items.iter().map(|it| expand_references(it, root)).collect(),
        other => other.clone(),
    }
}

#[test]
#[ignore = "slow"]
fn printed_schema_is_under_a_megabyte_and_expands_to_the_full_schema() {
    let text = output_of(&TestDir::new(), "schema");
    assert!(text.len() < 1_000_000, "{} bytes", text.len());
    let printed: Value = serde_json::from_str(&text).expect("JSON");
    let mut expanded = expand_references(&printed, &printed);
    expanded.as_object_mut().expect("an object").remove("$defs");
    assert!(expanded == scenarios::schema());
}
