//! Merges the lists of a variant into the lists of its base scenario. A variant is an alternative configuration that
//! the scenario file defines. Entries are matched by name, so a variant can change one Deployment and keep the others.

use super::set_overrides::derived_keys::merge_workload_change;
use super::tree::{Entry, Item, Line, Node};
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::SortedMap;

/// The lists whose entries are merged by name. For any other list, the variant's version replaces the scenario's
/// version.
const LISTS_MERGED_BY_NAME: [&str; 11] = [
    "deployments",
    "jobs",
    "daemon_sets",
    "traffic",
    "services",
    "load_balancers",
    "calls",
    "dependencies",
    "proxies",
    "routes",
    "mesh_policies",
];

/// The name of the Deployment that every cluster has. A variant that lists only CoreDNS keeps the scenario's other
/// Deployments.
const COREDNS: &str = "coredns";

/// The top-level lists of named tables that a variant replaces entirely, instead of merging them by name.
const REPLACED_LISTS: [&str; 4] = ["clients", "webhooks", "node_pools", "capacity_buffers"];

/// Lists within `cluster` that a variant replaces.
const REPLACED_CLUSTER_LISTS: [&str; 2] = ["node_groups", "fargate_profiles"];

/// The entries of one scenario list that are missing from a variant, because the variant replaces the list.
pub(crate) struct DroppedEntries {
    /// The list's path, such as `cluster.node_groups`.
    pub list_path: String,
    /// The source line on which the variant defines the list.
    pub line: Line,
    /// Whether the entries describe workloads or traffic. Users rarely intend to drop such entries.
    pub is_workload_or_traffic: bool,
    /// The names of the dropped entries, formatted for a message.
    pub names: String,
}

/// Returns a copy of `variant` in which the lists in `LISTS_MERGED_BY_NAME` are merged with those of `scenario`. A list
/// is merged only if it names an entry of the scenario's list, or CoreDNS. Otherwise the variant's list is kept
/// unchanged.
pub(crate) fn merge_lists(variant: &Item, scenario: &Item) -> Item {
    let Node::Table(entries) = &variant.node else { return variant.clone() };
    let merge_entry = |entry: &Entry| {
        let base = LISTS_MERGED_BY_NAME.contains(&entry.key.as_str()).then(|| scenario.list(&entry.key)).flatten();
        match (base, &entry.item.node) {
            (Some(base), Node::List(overrides)) if should_merge_by_name(overrides, base) => {
                let item = Item { line: entry.item.line, node: Node::List(merge_tables_by_name(base, overrides)) };
                Entry { item, ..entry.clone() }
            }
            _ => entry.clone(),
        }
    };
    Item { line: variant.line, node: Node::Table(entries.iter().map(merge_entry).collect()) }
}

/// Returns the list entries that `scenario` has and `variant` lacks. `variant` must be the result of [`merge_lists`].
pub(crate) fn dropped_entries(variant: &Item, scenario: &Item) -> Vec<DroppedEntries> {
    fn cluster_table(item: &Item) -> Option<&Item> {
        item.get("cluster")
    }
    let top_level = LISTS_MERGED_BY_NAME
        .iter()
        .chain(&REPLACED_LISTS)
        .map(|key| (*key, (*key).to_owned(), Some(variant), Some(scenario)));
    let in_cluster = REPLACED_CLUSTER_LISTS.iter();
    let in_cluster =
        in_cluster.map(|key| (*key, format!("cluster.{key}"), cluster_table(variant), cluster_table(scenario)));
    // A scenario without `deployments` gets a generated default workload. The exception is a scenario that replays a
    // recorded pod trace (`workload.pods`).
    let has_trace = scenario.get("workload").is_some_and(|workload| workload.get("pods").is_some());
    let dropped = top_level.chain(in_cluster).filter_map(|(key, path, variant, scenario)| {
        let variant = variant?.entry(key)?;
        let Node::List(overrides) = &variant.item.node else { return None };
        let overrides = NameIndex::new(overrides);
        let is_kept = |item: &&Item| overrides.find(item, |other| has_compatible_namespace(other, item)).is_some();
        let dropped_names = match scenario?.list(key) {
            Some(base) => summarize_names(base.iter().filter(|item| !is_kept(item)))?,
            None if key == LISTS_MERGED_BY_NAME[0] && !has_trace => "the generated workload".to_owned(),
            None => return None,
        };
        Some(DroppedEntries {
            list_path: path,
            line: variant.line,
            is_workload_or_traffic: LISTS_MERGED_BY_NAME.contains(&key),
            names: dropped_names,
        })
    });
    dropped.collect()
}

/// Formats the names of the first few tables, followed by the number of remaining tables. Returns `None` if no table
/// has a name.
fn summarize_names<'i>(items: impl Iterator<Item = &'i Item>) -> Option<String> {
    const NAMES_SHOWN_MAX: usize = 5;
    let names: Vec<&str> = items.filter_map(|item| item.text("name")).collect();
    (!names.is_empty()).then(|| short_list(names, NAMES_SHOWN_MAX, ListStyle::Commas))
}

/// Maps names to the tables of a list. The index avoids linear searches in long lists.
struct NameIndex<'i>(SortedMap<&'i str, Vec<(usize, &'i Item)>>);

impl<'i> NameIndex<'i> {
    fn new(items: &'i [Item]) -> Self {
        let mut tables: SortedMap<&str, Vec<(usize, &Item)>> = SortedMap::new();
        for (index, item) in items.iter().enumerate() {
            if let Some(name) = item.text("name") {
                tables.entry(name).or_default().push((index, item));
            }
        }
        NameIndex(tables)
    }

    /// Returns the index of the table that `item` overrides. The name of `item` may have the form `NAMESPACE/NAME`,
    /// which is also used in reports and in `[[calls]]`.
    fn index_overridden_by(&self, item: &Item) -> Option<usize> {
        self.find(item, |other| has_compatible_namespace(item, other)).or_else(|| {
            let (namespace, name) = item.text("name")?.split_once('/')?;
            let is_match = |other| namespace_of(other) == namespace && has_compatible_namespace(item, other);
            self.0.get(name)?.iter().find(|(_, other)| is_match(other)).map(|(index, _)| *index)
        })
    }

    /// Returns the index of the first table with `item`'s name that satisfies `predicate`.
    fn find(&self, item: &Item, predicate: impl Fn(&Item) -> bool) -> Option<usize> {
        let tables = self.0.get(item.text("name")?)?;
        tables.iter().find(|(_, other)| predicate(other)).map(|(index, _)| *index)
    }
}

/// Whether a variant's list (`overrides`) names CoreDNS or an entry of the scenario's list (`base`). If so, the two
/// lists are merged. If not, the variant's list replaces the scenario's list.
fn should_merge_by_name(overrides: &[Item], base: &[Item]) -> bool {
    let base = NameIndex::new(base);
    let has_match = |item: &Item| base.index_overridden_by(item).is_some();
    overrides.iter().any(|item| item.text("name") == Some(COREDNS) || has_match(item))
}

/// Merges two lists by name. Matching tables are updated in place, and new ones are appended.
pub(super) fn merge_tables_by_name(base: &[Item], overrides: &[Item]) -> Vec<Item> {
    let by_name = NameIndex::new(base);
    let mut merged = base.to_vec();
    for item in overrides {
        match by_name.index_overridden_by(item) {
            Some(index) => {
                merged[index] = merge_workload_change(&merged[index], &without_qualified_name(item, &merged[index]))
            }
            None => merged.push(item.clone()),
        }
    }
    merged
}

/// Returns whether `item` has no namespace, or has the same namespace as `other`.
fn has_compatible_namespace(item: &Item, other: &Item) -> bool {
    item.text("namespace").is_none_or(|namespace| namespace == namespace_of(other))
}

fn namespace_of(table: &Item) -> &str {
    table.text("namespace").unwrap_or("default")
}

/// Returns `change` without its `name` key if that name differs from the name of `table`. If the key were kept, an
/// override with `name = "shop/web"` would rename the Deployment `web` to `shop/web`.
fn without_qualified_name(change: &Item, table: &Item) -> Item {
    let is_kept = |entry: &&Entry| entry.key != "name" || change.text("name") == table.text("name");
    Item { line: change.line, node: Node::Table(change.entries().iter().filter(is_kept).cloned().collect()) }
}

#[cfg(test)]
mod tests {
    use super::super::tree::parse;
    use super::*;

    /// Merges a variant into a scenario. Returns each resulting Deployment as `name replicas memory`, and the names of
    /// the entries that the variant dropped.
    fn merge(scenario: &str, variant: &str) -> (Vec<String>, Vec<String>) {
        let scenario = parse(scenario).expect("TOML");
        let merged = merge_lists(&parse(variant).expect("TOML"), &scenario);
        let shown = |item: &Item| {
            let number = |key| match item.get(key).map(|item| &item.node) {
                Some(Node::Integer(number) | Node::Text(number)) => number.clone(),
                _ => "-".to_owned(),
            };
            format!("{} {} {}", item.text("name").unwrap_or("?"), number("replicas"), number("memory"))
        };
        let deployments = merged.list("deployments").unwrap_or_default().iter().map(shown).collect();
        (deployments, dropped_entries(&merged, &scenario).into_iter().map(|dropped| dropped.names).collect())
    }

    #[test]
    fn variant_deployment_is_merged_by_name_and_keeps_the_others() {
        let scenario = "deployments = [{name = 'app', replicas = 600}, {name = 'dns', replicas = 2, memory = '70Mi'}]";
        for (variant, result) in [
            ("deployments = [{name = 'dns', replicas = 6}]", ["app 600 -", "dns 6 70Mi"].as_slice()),
            ("deployments = [{name = 'app', replicas = 1}, {name = 'x'}]", &["app 1 -", "dns 2 70Mi", "x - -"]),
            ("deployments = [{name = 'coredns', replicas = 6}]", &["app 600 -", "dns 2 70Mi", "coredns 6 -"]),
            (
                "deployments = [{name = 'dns', namespace = 'a'}, {name = 'app'}]",
                &["app 600 -", "dns 2 70Mi", "dns - -"],
            ),
        ] {
            assert_eq!(
                merge(scenario, variant),
                (result.iter().map(ToString::to_string).collect(), vec![]),
                "{variant}"
            );
        }
    }

    #[test]
    fn qualified_name_changes_the_deployment_in_that_namespace() {
        let scenario = "deployments = [{name = 'web', replicas = 1}, {name = 'web', namespace = 'shop', replicas = 2}]";
        for (name, result) in [("shop/web", ["web 1 -", "web 6 -"]), ("default/web", ["web 6 -", "web 2 -"])] {
            let (deployments, dropped) = merge(scenario, &format!("deployments = [{{name = '{name}', replicas = 6}}]"));
            assert_eq!((deployments, dropped.len()), (result.map(str::to_owned).to_vec(), 0), "{name}");
        }
    }

    #[test]
    fn list_without_matching_names_replaces_the_scenario_list() {
        let others = merge("deployments = [{name = 'large'}, {name = 'cache'}]", "deployments = [{name = 'small'}]");
        assert_eq!(others, (vec!["small - -".to_owned()], vec!["large, cache".to_owned()]));
        let dropped_default = merge("duration = '1h'", "deployments = [{name = 'small'}]").1;
        assert_eq!(dropped_default, ["the generated workload"]);
        let groups = |names: &str| format!("cluster = {{node_groups = [{names}]}}");
        let group = merge(&groups("{name = 'a'}, {name = 'b'}"), &groups("{name = 'b', desired = 3}")).1;
        assert_eq!(group, ["a"]);
    }
}
