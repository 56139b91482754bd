//! Tells ekssim's TOML files from those of other tools. One of ours is always read, so that a mistake in it is an error.

use super::file_role::{Role, start_of};
use crate::tables::format::{SCENARIO, TableSchema, ValueType};
use crate::tables::tree::{self, Entry, Item, Node};
use crate::tables::user_input::can_user_provide_key;
use crate::text::problem::nearest;
use crate::text::source;
use std::path::Path;

/// The size above which a TOML file is not ours.
const SIZE_MAX_MIB: u64 = 4;

pub(super) fn role_of(path: &Path) -> Role {
    let read = source::read(path, SIZE_MAX_MIB, "TOML").ok();
    let Some((tables, text)) = read.and_then(|text| Some((tree::parse(&text).ok()?, text))) else {
        return role_of_invalid(&start_of(path, 1 << 16));
    };
    let own = tables.entries().iter().filter(|entry| is_own(entry)).count();
    let foreign = tables.entries().iter().filter(|entry| !is_own(entry) && SCENARIO.key(&entry.key).is_none()).count();
    if tables.get("duration").is_some() && foreign <= own {
        Role::scenario()
    } else if tables.get("service_limits").is_some() {
        Role::Limits
    } else if own == 0 || foreign > own {
        Role::Other
    } else if tables.get("cluster").is_none() {
        Role::Settings(text)
    } else if own == 1 {
        Role::skipped("not read, because it defines a cluster. To use that cluster, pass the file with -f")
    } else {
        Role::unread("not read, because it defines a cluster. Pass it with -f, or exclude it")
    }
}

/// Invalid TOML is ours if it has the header of a list that other tools do not have.
fn role_of_invalid(text: &str) -> Role {
    let mut headers =
        text.lines().filter_map(|line| line.trim().strip_prefix("[[")).map(|it| it.trim_end_matches(']').trim());
    if text.contains("service_limits") {
        Role::Limits
    } else if headers
        .any(|key| can_user_provide_key(key) && !["services", "routes", "jobs", "dependencies"].contains(&key))
    {
        Role::Settings(text.to_owned())
    } else {
        Role::Other
    }
}

/// Whether an entry has the name of a setting, perhaps misspelled, and mostly its keys.
fn is_own(entry: &Entry) -> bool {
    let settings = || SCENARIO.key_names().filter(|key| can_user_provide_key(key));
    let is_exact = settings().any(|key| key == entry.key);
    let name = if is_exact { Some(&*entry.key) } else { nearest(&entry.key, settings()) };
    let Some(key) = name.and_then(|name| SCENARIO.key(name)) else { return false };
    match (key.kind, &entry.item.node) {
        (ValueType::Tables(schema), Node::List(items)) => items.first().is_none_or(|item| has_keys_of(schema, item)),
        (ValueType::Tables(schema) | ValueType::Table(schema) | ValueType::PathOrTable(schema), Node::Table(_)) => {
            has_keys_of(schema, &entry.item)
        }
        (ValueType::PathOrTable(_), Node::Text(path)) => [".yaml", ".yml", ".json"].iter().any(|it| path.ends_with(it)),
        (ValueType::Tables(_) | ValueType::Table(_) | ValueType::PathOrTable(_), _) => false,
        // The name of a parameter or a metric has a group.
        (ValueType::Parameters | ValueType::Objectives, _) => {
            is_exact && entry.item.entries().iter().any(|it| it.key.contains('.') || !it.item.entries().is_empty())
        }
        _ => is_exact,
    }
}

fn has_keys_of(schema: &TableSchema, table: &Item) -> bool {
    let is_known =
        |entry: &&Entry| schema.key(&entry.key).is_some() || nearest(&entry.key, schema.key_names()).is_some();
    let known = table.entries().iter().filter(is_known).count();
    known > 0 && 2 * known >= table.entries().len()
}
