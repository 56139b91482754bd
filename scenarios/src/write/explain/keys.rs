//! `ekssim explain KEY`: the description of a scenario key, a kind of fault or change, or a shorthand of `--set`.

use super::format_row;
use crate::tables::fields::type_name;
use crate::tables::format::{CHANGE_KINDS, COMMON_STEP_KEYS, FAULT_KINDS, IfAbsent, Key, SCENARIO, ValueType};
use crate::tables::set_overrides::{NODES_KEY, split_key_path};
use crate::text::problem::nearest;
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::{CompactSort, SortedSet};

/// The most keys of one name that are described in full.
const DESCRIBED_MAX: usize = 3;
/// What a path has in the place of a list's entry.
const ENTRY: &str = "NAME";

/// Describes what has the full path `name`, such as `deployments.web.replicas`. The entry's name may be left out.
pub fn explain_key(name: &str) -> Option<String> {
    let shorthand = |meaning: &str, example: u32| {
        let row = format_row(("to set", format!("--set {name}={example}")));
        Some(format!("{name} (a shorthand of --set)\n  {meaning}\n\n{row}"))
    };
    match name {
        NODES_KEY => {
            return shorthand("The desired size of the cluster's only node group. Its min and max make way for it.", 9);
        }
        "zones" => return Some(shorthand("The same as cluster.zones.", 2)? + "\n" + &explain_key("cluster.zones")?),
        _ => {}
    }
    for (noun, kinds) in [("fault", FAULT_KINDS), ("change", CHANGE_KINDS)] {
        if let Some((_, schema)) = kinds.iter().find(|(kind, _)| *kind == name) {
            let keys = Vec::from_iter(schema.key_names()).join(", ");
            let rows = [("keys", keys), ("to add", format!("--{noun} {name},KEY=VALUE"))].map(format_row);
            return Some(format!("{name} (a kind of {noun})\n  {}\n\n{}", schema.description, rows.concat()));
        }
    }
    let segments = split_key_path(name.trim_matches(['[', ']', '+']));
    let (mut rest, mut keys, mut prefix) = (&segments[..], Vec::from_iter(SCENARIO.keys), String::new());
    loop {
        let first = rest.split_off_first()?;
        let key = *keys.iter().find(|key| key.is_named(first))?;
        let path = prefix + key.name;
        if rest.is_empty() || matches!(key.kind, ValueType::TextMap | ValueType::IntegerMap | ValueType::Objectives) {
            return Some(describe(&path, key));
        }
        (keys, prefix) = (children(key), prefix_below(&path, key));
        let names_table = keys.iter().any(|it| it.is_named(&rest[0]) && !children(it).is_empty());
        if is_list(key) && rest.len() > 1 && !names_table {
            rest = &rest[1..];
        }
    }
}

/// Describes the keys of any table that are called `name`, such as `replicas`.
pub fn explain_nested_keys(name: &str) -> Option<String> {
    let mut found: Vec<(String, &Key)> = Vec::new();
    for (path, key) in
        all_keys().into_iter().filter(|(path, key)| key.is_named(name) || path.ends_with(&format!(".{name}")))
    {
        if !found.iter().any(|(other, it)| *other == path || it.description == key.description) {
            found.push((path, key));
        }
    }
    let others = found.split_off(found.len().min(DESCRIBED_MAX));
    let mut texts = Vec::from_iter(found.iter().map(|(path, key)| describe(path, key)));
    if !others.is_empty() {
        texts.push(format!("See also {}.\n", short_list(others.iter().map(|(path, _)| path), 6, ListStyle::And)));
    }
    (!texts.is_empty()).then(|| texts.join("\n"))
}

/// Returns the key, or the path of one, that is spelled almost like `name`, unless one of `others` is closer.
pub fn nearest_key(name: &str, others: &[&str]) -> Option<String> {
    let keys = all_keys();
    let names = keys.iter().flat_map(|(path, key)| [key.name, path.as_str()]);
    nearest(name, others.iter().copied().chain(names)).filter(|it| !others.contains(it)).map(str::to_owned)
}

/// Returns the path of each key with its description and the values that it can have, for a search. A key that several
/// tables share appears once.
pub fn described_keys() -> Vec<(String, String)> {
    let mut described: Vec<(String, String)> = Vec::new();
    let mut seen = SortedSet::new();
    for (path, key) in all_keys() {
        if !seen.insert((key.name, key.description)) {
            continue;
        }
        described.push(match key.kind {
            ValueType::OneOf(words) => (path, format!("{} One of {}.", key.description, words.join(", "))),
            _ => (path, key.description.to_owned()),
        });
    }
    described
}

/// Returns each kind of fault and change with its description.
pub fn described_step_kinds() -> Vec<(&'static str, &'static str)> {
    FAULT_KINDS.iter().chain(CHANGE_KINDS).map(|(kind, schema)| (*kind, schema.description)).collect()
}

/// Returns every key with its path. Those that describe a cluster come before those of dumps, faults and variants.
/// Within each part, the outer ones come first.
fn all_keys() -> Vec<(String, &'static Key)> {
    let mut all = Vec::from_iter(SCENARIO.keys.iter().map(|key| (key.name.to_owned(), key)));
    let mut next = 0;
    while let Some((path, key)) = all.get(next).cloned() {
        let prefix = prefix_below(&path, key);
        all.extend(children(key).into_iter().map(|child| (format!("{prefix}{}", child.name), child)));
        next += 1;
    }
    all.compact_sort_by_cached_key(|(path, _)| match path.split_once('.') {
        Some(("variants", _)) => 2,
        Some((table, _)) if ["faults", "changes"].contains(&table) || table.starts_with("observed_") => 1,
        _ => 0,
    });
    all
}

fn children(key: &Key) -> Vec<&'static Key> {
    match key.kind {
        ValueType::Table(schema)
        | ValueType::Tables(schema)
        | ValueType::PathOrTable(schema)
        | ValueType::FlagOrTable(schema) => schema.keys.iter().collect(),
        ValueType::TaggedTables(kinds) => kinds.iter().flat_map(|(_, it)| it.keys).chain(COMMON_STEP_KEYS).collect(),
        _ => Vec::new(),
    }
}

fn is_list(key: &Key) -> bool {
    matches!(key.kind, ValueType::Tables(_) | ValueType::TaggedTables(_))
}

fn prefix_below(path: &str, key: &Key) -> String {
    if is_list(key) { format!("{path}.{ENTRY}.") } else { format!("{path}.") }
}

fn describe(path: &str, key: &Key) -> String {
    let kind = match key.kind {
        ValueType::OneOf(words) => format!("one of {}", words.join(", ")),
        ValueType::Count(low, high) => format!("an integer, {low} to {high}"),
        _ => type_name(&key.kind).to_owned(),
    };
    let default = match key.if_absent {
        IfAbsent::Required => "none; the key is required",
        IfAbsent::Default(text) | IfAbsent::Derived(text) => text,
    };
    let last = match (key.kind, children(key)) {
        (ValueType::TaggedTables(kinds), _) => ("kinds", Vec::from_iter(kinds.iter().map(|it| it.0)).join(", ")),
        (_, keys) if keys.is_empty() => ("to set", format!("--set {path}=VALUE")),
        (_, keys) => ("keys", Vec::from_iter(keys.iter().map(|it| it.name)).join(", ")),
    };
    let rows = [("kind", kind), ("default", default.to_owned()), last].map(format_row);
    format!("{path} (a scenario key)\n  {}\n\n{}", key.description, rows.concat())
}
