//! Tells ekssim's TOML files from those of other tools. One of ours is always read, so that a mistake in it is an error.

use super::file_role::Role;
use super::folder::{Folder, parent};
use super::listing::Listing;
use crate::resolve::scenario::architecture::NamedArchitecture;
use crate::tables::fields::{normalize_whitespace, unknown_top_level_key_hint};
use crate::tables::format::{Key, NORMAL_OPERATION, SCENARIO, TableSchema, ValueType};
use crate::tables::tree::{self, Entry, Item, Node};
use crate::tables::user_input::{can_user_provide_key, paths_mut};
use crate::text::problem::{InputError, did_you_mean, nearest};
use crate::text::source;
use ekssim_terraform::Access;
use sim_eks::list_format::{ListStyle, short_list};
use std::path::Path;

/// The size above which a TOML file is not ours.
const SIZE_MAX_MIB: u64 = 4;
/// The length up to which other words are similar to the name of a table.
const SHORT_NAME_MAX: usize = 8;
/// Keys of ours that the files of any tool may have, so that they identify no table.
const COMMON_KEYS: [&str; 14] = [
    "name",
    "namespace",
    "version",
    "type",
    "kind",
    "labels",
    "region",
    "zone",
    "zones",
    "image",
    "address",
    "host",
    "port",
    "path",
];

/// What a TOML file of ours is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TomlKind {
    /// A cluster with its workloads and targets, as `ekssim init` writes it. It has no duration.
    Design,
    /// Other settings without a duration, such as limits.
    Settings,
    /// A scenario with a cluster to which nothing happens.
    IdleScenario,
    /// Any other scenario, which may be invalid.
    Scenario,
}

impl TomlKind {
    /// Returns `None` unless `path` is a regular file with valid TOML and that extension.
    pub fn of_file(path: &Path) -> Option<TomlKind> {
        read(path).map(|(tables, _)| TomlKind::of(&tables))
    }

    fn of(tables: &Item) -> TomlKind {
        let has = |key: &str| tables.get(key).is_some();
        if ["faults", "changes", "variants", "created"].into_iter().any(has) {
            return TomlKind::Scenario;
        }
        let is_input =
            tables.entries().iter().all(|it| it.key == "title" || can_user_provide_key(&it.key) || is_own(it));
        match (has("duration"), has("cluster")) {
            (true, true) => TomlKind::IdleScenario,
            (false, true) if is_input || has(NORMAL_OPERATION) => TomlKind::Design,
            (false, false) if is_input => TomlKind::Settings,
            _ => TomlKind::Scenario,
        }
    }
}

fn read(path: &Path) -> Option<(Item, String)> {
    if !path.extension()?.eq_ignore_ascii_case("toml") || !path.is_file() {
        return None;
    }
    let text = source::read(path, SIZE_MAX_MIB, "TOML").ok()?;
    Some((tree::parse(&text).ok()?, text))
}

/// Lets the last directory of `listing` stand for its design, unless it has a real cluster or manifests. Any other file
/// with a cluster is taken only if the directory `is_alone` on the command line.
pub(super) fn adopt_design(listing: &mut Listing, is_alone: bool) -> Result<(), InputError> {
    let (folder, mut designs, mut scenarios) = (listing.folders.len() - 1, Vec::new(), Vec::new());
    for file in listing.files.iter_mut().filter(|file| file.folder == folder) {
        match file.role {
            Role::Objects | Role::Infrastructure | Role::Kustomization | Role::Chart | Role::Helmfile => return Ok(()),
            Role::TerraformSource { .. } => return Ok(()),
            Role::Skipped(..) => {}
            _ => continue,
        }
        let Some((tables, text)) = read(&file.path) else { continue };
        match TomlKind::of(&tables) {
            _ if !is_alone && tables.get(NORMAL_OPERATION).is_none() => {}
            TomlKind::Design => designs.push((file, text)),
            TomlKind::IdleScenario => scenarios.push((file, text)),
            _ => {}
        }
    }
    let folder = &listing.folders[folder];
    match (&mut designs[..], &mut scenarios[..]) {
        ([(file, text)], _) | ([], [(file, text)]) => file.role = Role::Settings(text.clone()),
        ([], _) => {}
        (several, _) => {
            let names = short_list(several.iter().map(|(file, _)| folder.name(&file.path)), 3, ListStyle::And);
            return Err(InputError::new(&folder.given, 0, "", format!("has several designs, {names}; name one")));
        }
    }
    Ok(())
}

/// Rejects a misspelled table of ours, without which a run would pass on the defaults. A design has no foreign key at all.
pub(crate) fn check_spelling(path: &Path, tables: &Item) -> Result<(), InputError> {
    for entry in tables.entries().iter().filter(|entry| SCENARIO.key(&entry.key).is_none()) {
        if is_misspelled(entry) || tables.get(NORMAL_OPERATION).is_some() {
            let problem = format!("unknown key{}", unknown_top_level_key_hint(&entry.key));
            return Err(InputError::new(path, entry.line.number as usize, &entry.key, problem));
        }
    }
    Ok(())
}

/// Whether a table with an unknown name is surely one of ours. A similar name and a key such as `name` do not show that.
fn is_misspelled(entry: &Entry) -> bool {
    let has_content = !entry.item.entries().is_empty() || !entry.item.items().is_empty();
    let Some(key) = setting_like(entry).filter(|_| has_content && is_own(entry)) else { return false };
    if key.name.contains('_') && entry.key.replace('-', "_").eq_ignore_ascii_case(key.name) {
        return true;
    }
    let (schema, tables) = match key.kind {
        ValueType::Tables(schema) if entry.item.entries().is_empty() => (schema, entry.item.items()),
        ValueType::Tables(schema)
        | ValueType::Table(schema)
        | ValueType::PathOrTable(schema)
        | ValueType::FlagOrTable(schema) => (schema, std::slice::from_ref(&entry.item)),
        // `is_own` has found the name of a parameter or a metric.
        _ => return true,
    };
    let keys = || tables.iter().flat_map(Item::entries).map(|it| it.key.as_str());
    // Another tool may have the singular or the plural of our name, or a short word like it, but not a typo.
    let is_typo = key.name.len() > SHORT_NAME_MAX && entry.key.trim_end_matches('s') != key.name.trim_end_matches('s');
    keys().all(|it| schema.key(it).is_some()) && (is_typo || keys().any(|it| !COMMON_KEYS.contains(&it)))
}

/// Removes and returns an `architecture` that is another tool's, such as a processor's. A design has no foreign key.
pub(crate) fn take_foreign_architecture(tables: &mut Item) -> Option<Entry> {
    let entry = tables.entry(NamedArchitecture::KEY)?.clone();
    if is_own(&entry) || tables.get(NORMAL_OPERATION).is_some() {
        return None;
    }
    tables.remove(NamedArchitecture::KEY);
    Some(entry)
}

/// Returns the line of the first path in a TOML file that leaves the repository.
pub(super) fn line_of_outside_path(file: &Path, folder: &Folder) -> Option<u32> {
    let mut tables = tree::parse(&source::read(file, SIZE_MAX_MIB, "TOML").ok()?).ok()?;
    for item in paths_mut(&mut tables) {
        let Node::Text(text) = &item.node else { continue };
        // Validation changes the white space of a text, and so the file that it names.
        let written = Path::new(".").join(text).to_string_lossy().into_owned();
        let validated = normalize_whitespace(&written).unwrap_or_default();
        if [written, validated].iter().any(|it| folder.access(&parent(file).join(it)) == Access::Denied) {
            return Some(item.line.number);
        }
    }
    None
}

/// `start` is the start of the file's text, as far as it can be decoded.
pub(super) fn role_of(path: &Path, start: &str) -> Role {
    match source::read(path, SIZE_MAX_MIB, "TOML") {
        Ok(text) if !text.contains('\0') => role_of_text(text),
        Ok(_) => role_of_text(start.to_owned()),
        Err(error) => match role_of_text(start.to_owned()) {
            Role::Settings(_) => Role::unread(format!("not read: {}. Correct that, or exclude it", error.why)),
            role => role,
        },
    }
}

fn role_of_text(text: String) -> Role {
    let Ok(tables) = tree::parse(&text) else { return role_of_invalid(text) };
    let own = tables.entries().iter().filter(|entry| is_own(entry)).count();
    let can_be_foreign = |key: &str| SCENARIO.key(key).is_none() || key == NamedArchitecture::KEY;
    let foreign = tables.entries().iter().filter(|entry| !is_own(entry) && can_be_foreign(&entry.key)).count();
    if tables.get("duration").is_some() && foreign <= own {
        Role::scenario()
    } else if tables.get("service_limits").is_some()
        && tables.get("cluster").and(tables.get(NORMAL_OPERATION)).is_none()
    {
        Role::Limits
    } else if own == 0 || foreign > own {
        Role::Other
    } else if let Some(key) = only_similar_key(&tables) {
        let hint = did_you_mean(key, SCENARIO.key_names());
        Role::skipped(&format!("not read, because it seems to be another tool's. The key {key} is unknown{hint}"))
    } else if tables.get("cluster").is_none() {
        Role::Settings(text)
    } else if own == 1 {
        Role::skipped("not read, because it defines a cluster. To use that cluster, pass the file with -f")
    } else {
        Role::unread("not read, because it defines a cluster. Pass it with -f, or exclude it")
    }
}

/// Returns a key that resembles one of ours, if nothing else suggests that the file is ours.
fn only_similar_key(tables: &Item) -> Option<&str> {
    let mut own = tables.entries().iter().filter(|entry| is_own(entry));
    if own.clone().any(|entry| SCENARIO.key(&entry.key).is_some() || is_misspelled(entry)) {
        return None;
    }
    own.next().map(|entry| entry.key.as_str())
}

/// Invalid TOML is ours if it has the header of a list that other tools do not have.
fn role_of_invalid(text: String) -> Role {
    let mut headers =
        text.lines().filter_map(|line| line.trim().strip_prefix("[[")).map(|it| it.trim_end_matches(']').trim());
    if ["service_limits", "[service-limits", "[normal_operation]"].iter().any(|it| text.contains(it)) {
        Role::Limits
    } else if headers
        .any(|key| can_user_provide_key(key) && !["services", "routes", "jobs", "dependencies"].contains(&key))
    {
        Role::Settings(text)
    } else {
        Role::Other
    }
}

/// Returns the setting whose name an entry has, perhaps misspelled.
fn setting_like(entry: &Entry) -> Option<&'static Key> {
    let settings = || SCENARIO.key_names().filter(|key| can_user_provide_key(key));
    SCENARIO.key(settings().find(|key| *key == entry.key).or_else(|| nearest(&entry.key, settings()))?)
}

/// Whether an entry has the name of a setting, perhaps misspelled, and mostly its keys.
fn is_own(entry: &Entry) -> bool {
    let Some(key) = setting_like(entry) else { return false };
    let is_exact = key.name == entry.key;
    match (key.kind, &entry.item.node) {
        _ if key.name == NamedArchitecture::KEY => is_exact && entry.item.items().iter().any(names_architecture),
        (ValueType::Tables(schema), Node::List(items)) => items.first().is_none_or(|item| has_keys_of(schema, item)),
        (ValueType::Tables(schema) | ValueType::Table(schema) | ValueType::PathOrTable(schema), Node::Table(_)) => {
            has_keys_of(schema, &entry.item)
        }
        (ValueType::FlagOrTable(schema), _) => is_exact || has_keys_of(schema, &entry.item),
        (ValueType::PathOrTable(_), Node::Text(path)) => [".yaml", ".yml", ".json"].iter().any(|it| path.ends_with(it)),
        (ValueType::Tables(_) | ValueType::Table(_) | ValueType::PathOrTable(_), _) => false,
        (ValueType::Parameters | ValueType::Objectives, _) if !is_exact => names_parameter_or_metric("", &entry.item),
        // The name of a parameter or a metric has a group.
        (ValueType::Parameters | ValueType::Objectives, _) => {
            entry.item.entries().iter().any(|it| it.key.contains('.') || !it.item.entries().is_empty())
        }
        _ => is_exact,
    }
}

fn names_architecture(item: &Item) -> bool {
    matches!(&item.node, Node::Text(name) if nearest(name, NamedArchitecture::ALL.iter().map(|it| it.name)).is_some())
}

fn names_parameter_or_metric(prefix: &str, table: &Item) -> bool {
    table.entries().iter().any(|entry| {
        let name = format!("{prefix}{}", entry.key);
        sim_eks::parameters::declaration(&name).is_some()
            || sim_eks::measures::find(&name).is_some()
            || names_parameter_or_metric(&format!("{name}."), &entry.item)
    })
}

fn has_keys_of(schema: &TableSchema, table: &Item) -> bool {
    let is_known =
        |entry: &&Entry| schema.key(&entry.key).is_some() || nearest(&entry.key, schema.key_names()).is_some();
    let known = table.entries().iter().filter(is_known).count();
    known > 0 && 2 * known >= table.entries().len()
}
