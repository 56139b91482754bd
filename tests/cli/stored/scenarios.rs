//! The scenario format of the first release. `keys.txt` lists every key, fault and change kind, enum value, parameter
//! and metric, and the files in `scenarios/` use all of them.

use super::file;
use crate::support::TestDir;
use std::collections::BTreeSet;
use std::fs;
use toml::de::{DeTable, DeValue};

const KEYS: &str = include_str!("../../data/stored/keys.txt");

#[test]
#[ignore = "slow"]
fn every_released_scenario_passes_check() {
    let dir = TestDir::new();
    for (path, _) in scenarios() {
        let (code, out, err) = dir.run(&format!("check '{path}'"));
        assert_eq!((code, err.as_str()), (0, ""), "{path}: {out}");
    }
}

#[test]
fn scenarios_cover_every_released_key() {
    let mut used_keys = BTreeSet::new();
    for (path, text) in scenarios() {
        let scenario = DeTable::parse(&text).unwrap_or_else(|error| panic!("{path}: {error}")).into_inner();
        for (name, value) in &scenario {
            hold(name.get_ref(), value.get_ref(), &mut used_keys);
        }
    }
    // A variant has the same tables as a scenario.
    let variant_keys: Vec<String> =
        used_keys.iter().filter_map(|key| key.strip_prefix("variants[].")).map(str::to_owned).collect();
    used_keys.extend(variant_keys);
    let missing: Vec<&str> = KEYS.lines().filter(|key| !used_keys.contains(*key)).collect();
    assert!(missing.is_empty(), "{missing:#?}");
}

#[test]
#[ignore = "slow"]
fn every_released_built_in_scenario_exists() {
    let dir = TestDir::new();
    for name in include_str!("../../data/stored/library.txt").lines() {
        let (code, _, err) = dir.run(&format!("check {name}"));
        assert_eq!((code, err.as_str()), (0, ""), "{name}");
    }
}

/// Returns the path and text of each scenario.
fn scenarios() -> Vec<(String, String)> {
    let entries = fs::read_dir(file("scenarios")).expect("a folder");
    let paths = entries.map(|entry| entry.expect("readable").path().display().to_string());
    let read = |path: String| fs::read_to_string(&path).map(|text| (path, text)).expect("text");
    paths.filter(|path| path.ends_with(".toml")).map(read).collect()
}

/// Collects the key of each value in the notation of `keys.txt`: `clients[].class`, `clients[].class = admin`,
/// `faults[sts.slow].by`.
fn hold(key: &str, value: &DeValue<'_>, used_keys: &mut BTreeSet<String>) {
    match value {
        DeValue::Table(table) => {
            for (name, value) in table {
                hold(&format!("{key}.{}", name.get_ref()), value.get_ref(), used_keys);
            }
        }
        DeValue::Array(items) => {
            for item in items {
                let is_step = key.ends_with("faults") || key.ends_with("changes");
                let kind = item.get_ref().get("kind").and_then(|kind| kind.get_ref().as_str()).filter(|_| is_step);
                hold(&format!("{key}[{}]", kind.unwrap_or_default()), item.get_ref(), used_keys);
            }
        }
        DeValue::String(word) => {
            used_keys.insert(format!("{key} = {word}"));
        }
        _ => {}
    }
    used_keys.insert(key.to_owned());
}
