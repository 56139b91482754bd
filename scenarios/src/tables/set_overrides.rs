//! Applies Helm-style `--set` overrides to a scenario: `network.nat=HighlyAvailable`, `deployments.web.replicas=6`,
//! `faults.0.duration=1h`. A list entry is selected by name or by index.
//!
//! `--set` can also change simulation parameters, such as `etcd.election_timeout`. Those overrides are applied later,
//! when the parameters are resolved. The `additions` submodule implements `--fault`, `--change` and `--objective`.

pub(crate) mod additions;
pub(crate) mod derived_keys;
pub(crate) mod implicit_entries;
mod path;

use super::fields::unknown_key_hint;
use super::format::{DEFAULT_REGION, Key, NORMAL_OPERATION, SCENARIO, TableSchema, ValueType};
use super::tree::{self, Entry, Item, Line, Node};
use crate::known::catalogue;
use crate::text::problem::{did_you_mean, quoted};
pub(crate) use path::split_key_path;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::parameters::declaration;
use sim_kernel::CompactSort;

/// The scenario lists whose entries come from separate documents. The importer sorts them by name.
pub(crate) const SORTED_LISTS: [&str; 13] = [
    "deployments",
    "jobs",
    "daemon_sets",
    "services",
    "load_balancers",
    "proxies",
    "calls",
    "disruption_budgets",
    "resource_quotas",
    "volume_claims",
    "webhooks",
    "node_pools",
    "dependencies",
];

/// A `--set` override of a scenario key.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct KeyOverride {
    /// The key path as the user typed it, such as `deployments.web.replicas`.
    pub path: String,
    /// The key path, split at unquoted dots.
    pub segments: Vec<String>,
    pub value: String,
    /// The source position and default values for the fault, change or objective that this override adds.
    /// [`additions::assign_addition_contexts`] sets this field. It stays `None` for an override that cannot add
    /// anything.
    pub addition_context: Option<additions::AdditionContext>,
}

impl KeyOverride {
    /// Whether the override comes from `--fault`, `--change` or `--objective`.
    pub fn is_addition(&self) -> bool {
        additions::key_appended_to(&self.segments).is_some()
    }
}

/// The key in `--set nodes=9`, a shorthand that resizes the node group of a cluster with exactly one node group.
pub(crate) const NODES_KEY: &str = "nodes";

/// The lists in which `--set` creates an entry that does not exist yet. A name is enough to create such an entry,
/// because the entry applies to the workload of the same name by default.
const LISTS_WITH_AUTO_CREATED_ENTRIES: [&str; 6] =
    ["traffic", "services", "load_balancers", "proxies", "routes", "mesh_policies"];

/// Splits `--set` arguments into overrides of scenario keys and overrides of simulation parameters.
pub(crate) fn split_keys_and_parameters(sets: &[String]) -> (Vec<KeyOverride>, Vec<String>) {
    let (mut keys, mut parameters) = (Vec::new(), Vec::new());
    for set in sets {
        match parse_key_override(set) {
            Some(key) => keys.push(key),
            None => parameters.push(set.strip_prefix("parameters.").unwrap_or(set).to_owned()),
        }
    }
    (keys, parameters)
}

/// Returns whether `text` is `PATH=VALUE` with the path of a scenario key or a parameter.
pub fn is_setting(text: &str) -> bool {
    let is_parameter = |path: &str| declaration(path.trim().trim_start_matches("parameters.")).is_some();
    parse_key_override(text).is_some() || text.split_once('=').is_some_and(|(path, _)| is_parameter(path))
}

/// Parses a `--set` argument that overrides a scenario key. Returns `None` if the argument sets a simulation parameter
/// or is malformed.
fn parse_key_override(set: &str) -> Option<KeyOverride> {
    let (path, value) = set.split_once('=')?;
    let (path, value) = (path.trim(), value.trim().to_owned());
    let path = if path == "zones" { "cluster.zones" } else { path };
    let segments = split_key_path(path);
    let first = segments.first()?.as_str();
    let is_key = additions::key_appended_to(&segments).is_some()
        || first == NODES_KEY
        || first != "parameters" && SCENARIO.key_names().any(|name| name == first);
    (is_key && declaration(path).is_none()).then(|| KeyOverride {
        path: path.to_owned(),
        segments,
        value,
        addition_context: None,
    })
}

/// Returns the paths of the top-level scenario keys and their direct children. Error messages pick spelling suggestions
/// from this list.
pub(crate) fn known_key_paths() -> Vec<String> {
    let mut paths = vec![NODES_KEY.to_owned()];
    for key in SCENARIO.keys {
        paths.push(key.name.to_owned());
        if let ValueType::Table(schema) | ValueType::PathOrTable(schema) | ValueType::FlagOrTable(schema) = key.kind {
            paths.extend(schema.key_names().map(|name| format!("{}.{name}", key.name)));
        }
    }
    paths
}

/// Applies `--set` overrides to the parsed TOML tree of a scenario. The new values get `line` as their source position.
/// Returns each override that failed, with its error message.
pub(crate) fn apply<'s>(tree: &mut Item, overrides: &'s [KeyOverride], line: Line) -> Vec<(&'s KeyOverride, String)> {
    let apply = |set: &'s KeyOverride| {
        // What replaces all objectives, as a benchmark does, replaces these too.
        if set.segments == ["objectives"] && tree.get(NORMAL_OPERATION).is_some() {
            insert_value(tree, NORMAL_OPERATION, Item { line, node: Node::Table(Vec::new()) });
        }
        let added = set.addition_context.and_then(|addition| additions::apply(tree, set, addition));
        let result = added.unwrap_or_else(|| match set.segments[0].as_str() {
            NODES_KEY => set_node_count(tree, set, line),
            // `objectives=null` also removes the service limits, because they add objectives.
            "objectives" if set.segments.len() == 1 && set.value == "null" => ["objectives", "service_limits"]
                .into_iter()
                .try_for_each(|key| set_in_table(tree, &SCENARIO, &[key.to_owned()], "null", line)),
            _ => set_in_table(tree, &SCENARIO, &set.segments, &set.value, line),
        });
        result.err().map(|problem| (set, problem))
    };
    overrides.iter().filter_map(apply).collect()
}

/// Applies `--set nodes=N`, which sets the desired size of the cluster's only node group. Lowers `min` or raises `max`
/// if the new size is outside that range.
fn set_node_count(tree: &mut Item, set: &KeyOverride, line: Line) -> Result<(), String> {
    let desired: u64 = match (set.segments.len(), set.value.parse()) {
        (1, Ok(desired)) => desired,
        (1, _) => return Err(format!("expected a number of nodes, found {}", quoted(&set.value))),
        _ => return Err(format!("{NODES_KEY} has no nested keys; expected a setting such as {NODES_KEY}=9")),
    };
    let groups = child_mut(tree, "cluster").and_then(|cluster| child_mut(cluster, "node_groups"));
    let Some(Node::List(groups)) = groups.map(|groups| &mut groups.node) else {
        return Err("the cluster has no node groups".to_owned());
    };
    let [group] = &mut groups[..] else {
        let names: Vec<&str> = groups.iter().filter_map(|group| group.text("name")).collect();
        return Err(ambiguous_node_group_error(&names));
    };
    let number = |group: &Item, key: &str| match group.get(key).map(|item| &item.node) {
        Some(Node::Integer(number)) => number.parse::<u64>().ok(),
        _ => None,
    };
    let (min, max) = (number(group, "min"), number(group, "max"));
    let mut put =
        |key: &str, count: u64| insert_value(group, key, Item { line, node: Node::Integer(count.to_string()) });
    put("desired", desired);
    min.filter(|min| *min > desired).into_iter().for_each(|_| put("min", desired));
    max.filter(|max| *max < desired).into_iter().for_each(|_| put("max", desired));
    Ok(())
}

/// Returns the error message for `--set nodes=N` on a cluster that does not have exactly one node group.
pub(crate) fn ambiguous_node_group_error(names: &[&str]) -> String {
    let example = names.first().copied().unwrap_or("NAME");
    format!(
        "the cluster has {} node groups ({}); set the size of one, such as cluster.node_groups.{example}.desired",
        names.len(),
        names.join(", ")
    )
}

/// Sets the key at `path`, which is relative to `table`.
fn set_in_table(
    table: &mut Item,
    schema: &'static TableSchema,
    path: &[String],
    value: &str,
    line: Line,
) -> Result<(), String> {
    let Some((name, rest)) = path.split_first() else { return Err("expected a key".to_owned()) };
    let Some(key) = schema.key(name) else {
        return Err(format!(
            "unknown key {}{}",
            quoted(name),
            unknown_key_hint(name, &Vec::from_iter(schema.keys), "")
        ));
    };
    if rest.is_empty() {
        // An existing table already implies `true`, so do not overwrite its keys.
        let is_table = table.get(name).is_some_and(|item| matches!(item.node, Node::Table(_)));
        if matches!(key.kind, ValueType::FlagOrTable(_)) && value == "true" && is_table {
            return Ok(());
        }
        // A number of zones must not move the cluster out of those that it has.
        if let (ValueType::Zones, Ok(count @ 2..), Some(present)) = (key.kind, value.parse::<usize>(), table.list(name))
            && let Some(region) = catalogue::region(table.text("region").unwrap_or(DEFAULT_REGION))
        {
            let present =
                present.iter().filter_map(|it| if let Node::Text(zone) = &it.node { Some(&**zone) } else { None });
            let zones = region.first_zones(count, &Vec::from_iter(present))?;
            return set_key(table, name, key, &zones.join(","), line);
        }
        return set_key(table, name, key, value, line);
    }
    match &key.kind {
        ValueType::Table(schema) | ValueType::PathOrTable(schema) => {
            set_in_table(get_or_create_subtable(table, name, line)?, schema, rest, value, line)
        }
        ValueType::FlagOrTable(schema) => {
            if let Some(flag) = child_mut(table, name).filter(|item| matches!(item.node, Node::Flag(_))) {
                flag.node = Node::Table(Vec::new());
            }
            set_in_table(get_or_create_subtable(table, name, line)?, schema, rest, value, line)
        }
        ValueType::Tables(schema) => {
            if LISTS_WITH_AUTO_CREATED_ENTRIES.contains(&key.name) {
                create_entry_if_missing(table, name, &rest[0], line);
            }
            implicit_entries::add_implicit_entry(table, name, &rest[0], line);
            let (item, rest) = select_list_entry(table, name, rest)?;
            if derived_keys::WORKLOAD_LISTS.contains(&key.name) || key.name == "dependencies" {
                return set_in_workload(item, schema, rest, value, line);
            }
            set_in_table(item, schema, rest, value, line)
        }
        ValueType::TaggedTables(kinds) => {
            let (item, rest) = select_list_entry(table, name, rest)?;
            if rest == ["kind"] {
                additions::change_kind(item, kinds, value, line);
                return Ok(());
            }
            let kind = item.text("kind").and_then(|kind| kinds.iter().find(|(name, _)| *name == kind));
            let (_, schema) = kind.ok_or("the entry has a missing or unknown kind")?;
            let is_common =
                rest.first().is_some_and(|key| super::format::COMMON_STEP_KEYS.iter().any(|common| common.name == key));
            match is_common {
                true => set_common_step_key(item, rest, value, line),
                false => set_in_table(item, schema, rest, value, line),
            }
        }
        ValueType::Parameters | ValueType::Objectives | ValueType::TextMap | ValueType::IntegerMap => {
            let item = Item { line, node: parse_scalar_value(&key.kind, value) };
            insert_value(get_or_create_subtable(table, name, line)?, &rest.join("."), item);
            Ok(())
        }
        _ => Err(format!("{} is a single value and has no key {}", name, quoted(&rest.join(".")))),
    }
}

/// Sets the key at `path` in a workload's table. Also updates or removes other keys that depend on the changed key.
fn set_in_workload(
    table: &mut Item,
    schema: &'static TableSchema,
    path: &[String],
    value: &str,
    line: Line,
) -> Result<(), String> {
    let parts: Vec<&str> = path.iter().map(String::as_str).collect();
    let mirrored = derived_keys::mirrored_path(table, &parts, value);
    set_in_table(table, schema, path, value, line)?;
    // After `containers=[]`, keep the pod-level `cpu` and `memory` keys, because they are the pod's only remaining
    // resource requests.
    if parts != ["containers"] || table.list("containers").is_some_and(|containers| !containers.is_empty()) {
        derived_keys::remove_outdated_keys(table, &parts);
    }
    mirrored.map_or(Ok(()), |mirrored| set_in_table(table, schema, &mirrored, value, line))
}

/// Appends a table called `name` to the list under the key `list`. Does nothing if the list already has such a table,
/// or if `name` is a numeric index.
fn create_entry_if_missing(table: &mut Item, list: &str, name: &str, line: Line) {
    if child_mut(table, list).is_none() {
        insert_value(table, list, Item { line, node: Node::List(Vec::new()) });
    }
    let Some(Node::List(items)) = child_mut(table, list).map(|item| &mut item.node) else { return };
    if name.parse::<usize>().is_err() && !items.iter().any(|item| has_entry_name(item, name)) {
        let mut new = Item { line, node: Node::Table(Vec::new()) };
        insert_value(&mut new, "name", Item { line, node: Node::Text(name.to_owned()) });
        items.push(new);
    }
}

/// Sets one of the keys that every fault and change accepts, such as `name` or `after`.
fn set_common_step_key(step: &mut Item, path: &[String], value: &str, line: Line) -> Result<(), String> {
    let key =
        super::format::COMMON_STEP_KEYS.iter().find(|key| key.name == path[0]).expect("the caller checked the key");
    match path {
        [name] => set_key(step, name, key, value, line),
        _ => Err(format!("{} is a single value and has no key {}", path[0], quoted(&path[1..].join(".")))),
    }
}

/// Sets a key of a table. As in Helm, the value `null` removes the key.
fn set_key(table: &mut Item, name: &str, key: &Key, value: &str, line: Line) -> Result<(), String> {
    let node = (value != "null").then(|| parse_typed_value(&key.kind, value)).transpose()?;
    if let Node::Table(entries) = &mut table.node {
        entries.retain(|entry| !key.is_named(&entry.key));
    }
    if let Some(node) = node {
        let mut item = Item { line, node };
        set_source_line_recursively(&mut item, line);
        insert_value(table, name, item);
    }
    Ok(())
}

/// Sets the source line of a value and of all values nested in it. Errors in these values then point to `--set` instead
/// of the scenario file.
fn set_source_line_recursively(item: &mut Item, line: Line) {
    item.line = line;
    match &mut item.node {
        Node::List(items) => items.iter_mut().for_each(|item| set_source_line_recursively(item, line)),
        Node::Table(entries) => {
            for entry in entries {
                entry.line = line;
                set_source_line_recursively(&mut entry.item, line);
            }
        }
        _ => {}
    }
}

/// Parses a value according to its key's type.
fn parse_typed_value(kind: &ValueType, value: &str) -> Result<Node, String> {
    let is_list = value.starts_with('[');
    match kind {
        ValueType::Zones if value.parse::<u32>().is_ok() => Ok(Node::Integer(value.to_owned())),
        ValueType::Texts | ValueType::Zones if !is_list => {
            let inner = value.strip_prefix('{').and_then(|inner| inner.strip_suffix('}')).unwrap_or(value);
            let texts = inner.split(',').map(str::trim).filter(|text| !text.is_empty());
            let items = texts.map(|text| Item { line: Line::default(), node: Node::Text(text.to_owned()) });
            Ok(Node::List(items.collect()))
        }
        ValueType::PathOrTable(_) if !value.starts_with('{') => Ok(Node::Text(value.to_owned())),
        ValueType::Texts
        | ValueType::Zones
        | ValueType::TextMap
        | ValueType::IntegerMap
        | ValueType::Table(_)
        | ValueType::FlagOrTable(_)
        | ValueType::PathOrTable(_) => parse_toml(value),
        ValueType::Tables(_) | ValueType::TaggedTables(_) | ValueType::Parameters | ValueType::Objectives => {
            parse_toml(value)
        }
        _ => Ok(parse_scalar_value(kind, value)),
    }
}

/// Parses an inline TOML table or list.
fn parse_toml(value: &str) -> Result<Node, String> {
    let invalid = |why: String| format!("expected a TOML value, found {}: {why}", quoted(value));
    let tree = tree::parse(&format!("v = {value}")).map_err(|error| invalid(error.message))?;
    match tree.node {
        Node::Table(mut entries) if entries.len() == 1 => Ok(entries.remove(0).item.node),
        _ => Err(invalid("more than one value".to_owned())),
    }
}

/// Parses a scalar value.
fn parse_scalar_value(kind: &ValueType, value: &str) -> Node {
    let digits = value.strip_prefix('-').unwrap_or(value);
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_');
    match (kind, value) {
        (ValueType::Count(..) | ValueType::IntegerMap | ValueType::Seconds, _) if is_number => {
            Node::Integer(value.to_owned())
        }
        (ValueType::Flag, "true" | "false") => Node::Flag(value == "true"),
        _ => Node::Text(value.to_owned()),
    }
}

/// Returns the list entry that the first path segment selects, and the remaining segments.
fn select_list_entry<'t, 'p>(
    table: &'t mut Item,
    list: &str,
    path: &'p [String],
) -> Result<(&'t mut Item, &'p [String]), String> {
    let (selector, rest) = path.split_first().expect("the path is not empty");
    if rest.is_empty() {
        return Err(format!("the path ends at an entry of {list}; add a key: {list}.{selector}.KEY"));
    }
    let Some(Node::List(items)) = child_mut(table, list).map(|item| &mut item.node) else {
        return Err(format!("the scenario has no {list}"));
    };
    let is_selected = |item: &Item| has_entry_name(item, selector);
    // The importer sorts these lists, but an index counts in the order of the user's files.
    let mut in_file_order: Vec<usize> = (0..items.len()).collect();
    let index = selector.parse::<usize>().ok();
    if index.is_some() && SORTED_LISTS.contains(&list) && items.iter().all(|item| item.line.number > 0) {
        in_file_order.compact_sort_by_key(|index| items[*index].line);
    }
    let index = index.and_then(|index| in_file_order.get(index).copied());
    match items.iter().position(is_selected).or(index) {
        Some(index) => Ok((&mut items[index], rest)),
        None => {
            let names: Vec<&str> = items.iter().filter_map(|item| item.text("name")).collect();
            let hint = did_you_mean(selector, names.iter().copied());
            let hint = match names.len() {
                _ if !hint.is_empty() => hint,
                0 => format!("; expected an index below {}", items.len()),
                _ => format!("; expected one of {}", short_list(names, 12, ListStyle::Commas)),
            };
            Err(format!("{} not found in {list}{hint}", quoted(selector)))
        }
    }
}

/// Whether `selector` is the name of the table `item`, written as `NAME` or `NAMESPACE/NAME`.
///
/// An unnamed `[[clients]]` entry is matched by its `class` key. An unnamed `[[calls]]` entry is matched by `FROM-TO`,
/// such as `web-db`.
pub(crate) fn has_entry_name(item: &Item, selector: &str) -> bool {
    if let (None, Some(from), Some(to)) = (item.text("name"), item.text("from"), item.text("to")) {
        let [short_from, short_to] = [from, to].map(|name| name.rsplit('/').next().unwrap_or(name));
        return selector == format!("{from}-{to}") || selector == format!("{short_from}-{short_to}");
    }
    let name = item.text("name").or_else(|| item.text("class"));
    let namespace = item.text("namespace").unwrap_or("default");
    name.is_some_and(|name| {
        name == selector || selector.strip_prefix(namespace).and_then(|rest| rest.strip_prefix('/')) == Some(name)
    })
}

/// Returns the subtable under `key`, creating it if necessary.
fn get_or_create_subtable<'t>(table: &'t mut Item, key: &str, line: Line) -> Result<&'t mut Item, String> {
    if child_mut(table, key).is_none() {
        insert_value(table, key, Item { line, node: Node::Table(Vec::new()) });
    }
    let found = child_mut(table, key).ok_or("the parent of this key is not a table")?;
    match found.node {
        Node::Table(_) => Ok(found),
        _ => Err(format!("{key} is {}, not a table", found.node.describe())),
    }
}

fn child_mut<'t>(table: &'t mut Item, key: &str) -> Option<&'t mut Item> {
    let Node::Table(entries) = &mut table.node else { return None };
    entries.iter_mut().find(|entry| entry.key == key).map(|entry| &mut entry.item)
}

/// Inserts a value under a key, replacing any existing one.
fn insert_value(table: &mut Item, key: &str, item: Item) {
    let Node::Table(entries) = &mut table.node else { return };
    entries.retain(|entry| entry.key != key);
    entries.push(Entry { key: key.to_owned(), line: item.line, item });
}
