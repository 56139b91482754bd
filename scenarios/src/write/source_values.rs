//! Finds the lines in the user's files that define a node group, a workload or the NAT gateways. Reports use them to
//! tell the user what to edit.

use crate::known::library::find_built_in;
use crate::load::{Extras, Request};
use crate::tables::tree::{self, Item};
use crate::text::source;
use crate::text::yaml::{Node, parse_documents};
use std::path::{Path, PathBuf};

/// A setting in one of the user's files, with the file and line that define it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceValue {
    /// The path of the file that defines the setting.
    pub file: PathBuf,
    /// The line number, starting at 1.
    pub line: usize,
    /// The key as spelled in the file, such as `desired` or `desiredCapacity`.
    pub key: String,
    /// The value as written.
    pub value: String,
}

/// The keys for a node group's instance type and size. Each pair has the key in a scenario file and the key in an
/// eksctl file.
const NODE_GROUP_KEYS: [[&str; 2]; 4] =
    [["instance_type", "instanceType"], ["min", "minSize"], ["desired", "desiredCapacity"], ["max", "maxSize"]];
/// The maximum size of a scenario or eksctl file that is read again to locate a value, in MiB.
const FILE_SIZE_MAX_MIB: u64 = 4;

impl SourceValue {
    /// Returns whether this setting is the node group key that scenario files call `key`. For example, `desired` also
    /// matches eksctl's `desiredCapacity`.
    pub fn is(&self, key: &str) -> bool {
        NODE_GROUP_KEYS.iter().any(|names| names[0] == key && names.contains(&&*self.key))
    }
}

/// Returns the settings in the user's files that define a node group's size and instance type. The result is empty if
/// no file sets them.
pub fn size_of_group(request: &Request<'_>, extras: Extras<'_>, group: &str) -> Vec<SourceValue> {
    let imported = extras.imported;
    if let Some(file) = imported.and_then(|imported| imported.eksctl_source()) {
        return find_in_eksctl_file(&file.path, &file.text, group);
    }
    if let Some(path) = request.cluster {
        return source::read(path, FILE_SIZE_MAX_MIB, "an eksctl file")
            .map_or_else(|_| Vec::new(), |text| find_in_eksctl_file(path, &text, group));
    }
    if let Some(imported) = imported.filter(|imported| imported.has_cluster()) {
        let file = |number: u32| imported.files().get((number as usize).checked_sub(1)?).cloned();
        return find_in_scenario(imported.tables(), file, group);
    }
    let path = Path::new(request.scenario);
    parse_user_scenario(request).map_or_else(Vec::new, |tree| find_in_scenario(&tree, |_| Some(path.to_owned()), group))
}

/// Returns the file and line of a NodePool key, such as `cpu_limit`, if one of the user's files sets it.
pub fn place_of_pool_key(request: &Request<'_>, extras: Extras<'_>, pool: &str, key: &str) -> Option<String> {
    place_of_entry(request, extras, &|tables| {
        tables.list("node_pools")?.iter().find(|found| found.text("name") == Some(pool))?.entry(key)
    })
}

/// Returns the file and line that choose the NAT gateways, if one of the user's files does.
pub fn place_of_nat_gateways(request: &Request<'_>, extras: Extras<'_>) -> Option<String> {
    let Some(file) = extras.imported.and_then(|imported| imported.eksctl_source()) else {
        let of_source = extras.imported.and_then(|imported| {
            let gateway = imported.tables().get("network")?.list("nat_gateways")?.first()?;
            Some(imported.addresses().source_lines.get(&gateway.line)?.full_place_of(&[]))
        });
        return of_source.or_else(|| place_of_entry(request, extras, &|tables| tables.get("network")?.entry("nat")));
    };
    let line_in = |root: &Node| Some(root.get("vpc")?.node.get("nat")?.node.get("gateway")?.line);
    let line = parse_documents(&file.path, &file.text).ok()?.roots.iter().find_map(line_in)?;
    Some(format!("{}:{line}", file.path.display()))
}

/// Returns the file and line of the Deployment or StatefulSet `namespace/name`.
pub fn place_of_workload(request: &Request<'_>, extras: Extras<'_>, full_name: &str) -> Option<String> {
    let (namespace, name) = full_name.split_once('/')?;
    let is_named = |table: &&Item| {
        let written = table.text("name");
        written == Some(full_name) || written == Some(name) && table.text("namespace").unwrap_or("default") == namespace
    };
    place_of_entry(request, extras, &|tables| tables.list("deployments")?.iter().find(is_named)?.entry("name"))
}

/// Adds the directory to a source position such as `web.yaml:12`, because a model stores only file names. If several
/// input files have that name, prefers the file in the same directory as the source position `near`.
pub fn place_with_directory(extras: Extras<'_>, place: &str, near: Option<&str>) -> String {
    let (name, position) = place.split_at(place.find(':').unwrap_or(place.len()));
    let files = extras.imported.iter().flat_map(|imported| imported.files());
    let mut matching = files.filter(|file| file.ends_with(name));
    let directory = near.and_then(|near| Path::new(near.split(':').next()?).parent());
    let file = matching.clone().find(|file| file.parent() == directory).or_else(|| matching.next());
    file.map_or_else(|| place.to_owned(), |file| format!("{}{position}", file.display()))
}

fn place_of_entry(
    request: &Request<'_>,
    extras: Extras<'_>,
    find: &dyn Fn(&Item) -> Option<&tree::Entry>,
) -> Option<String> {
    let line_in = |tables: &Item| find(tables).map(|entry| entry.line).filter(|line| line.number > 0);
    if let Some((imported, line)) = extras.imported.and_then(|imported| Some((imported, line_in(imported.tables())?))) {
        if let Some(place) = imported.terraform_resource_at(line, &find(imported.tables())?.key) {
            return Some(place);
        }
        let file = imported.files().get((line.file as usize).checked_sub(1)?)?;
        return Some(imported.addresses().format_position(&file.display().to_string(), line));
    }
    line_in(&parse_user_scenario(request)?).map(|line| format!("{}:{}", request.scenario, line.number))
}

/// Parses the user's scenario file. Returns `None` for a built-in scenario, or if the file cannot be read.
fn parse_user_scenario(request: &Request<'_>) -> Option<Item> {
    if find_built_in(request.scenario).is_some() {
        return None;
    }
    tree::parse(&source::read(Path::new(request.scenario), FILE_SIZE_MAX_MIB, "a scenario").ok()?).ok()
}

fn find_in_scenario(tables: &Item, file: impl Fn(u32) -> Option<PathBuf>, group: &str) -> Vec<SourceValue> {
    let groups = tables.get("cluster").and_then(|cluster| cluster.list("node_groups")).unwrap_or_default();
    let Some(found) = groups.iter().find(|found| found.text("name") == Some(group)) else { return Vec::new() };
    let entries = found.entries().iter().filter(|entry| NODE_GROUP_KEYS.iter().any(|[key, _]| *key == entry.key));
    let written = |entry: &tree::Entry| {
        let value = match &entry.item.node {
            tree::Node::Integer(value) | tree::Node::Text(value) => value.clone(),
            _ => return None,
        };
        // Values that were inferred from a cluster dump have no source line.
        let line = Some(entry.line.number as usize).filter(|line| *line > 0)?;
        let file = file(entry.line.file)
            .filter(|file| file.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml")))?;
        Some(SourceValue { file, line, key: entry.key.clone(), value })
    };
    entries.filter_map(written).collect()
}

fn find_in_eksctl_file(path: &Path, text: &str, group: &str) -> Vec<SourceValue> {
    let Ok(documents) = parse_documents(path, text) else { return Vec::new() };
    let lists = ["managedNodeGroups", "nodeGroups"];
    let find_in_document = |root: &Node| -> Vec<SourceValue> {
        let groups = lists.iter().filter_map(|list| root.get(list)).flat_map(|list| list.node.items());
        let has_name = |node: &Node| node.get("name").and_then(|name| name.node.text()) == Some(group);
        let Some((_, found)) = groups.into_iter().find(|(_, node)| has_name(node)) else { return Vec::new() };
        let entries = NODE_GROUP_KEYS.iter().filter_map(|[_, key]| found.get(key));
        let written = entries.map(|entry| SourceValue {
            file: path.to_owned(),
            line: entry.line,
            key: entry.key.clone(),
            value: entry.node.as_string(),
        });
        written.collect()
    };
    documents.roots.iter().map(find_in_document).find(|found| !found.is_empty()).unwrap_or_default()
}
