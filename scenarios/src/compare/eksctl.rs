//! Compares eksctl files. A scenario holds only the path of its eksctl file, so the file's fields are compared as a
//! separate tree.

use super::edits::{self, Edit};
use super::inputs::ObjectsWithFileNumbers;
use super::scenario_trees::EKSCTL_KEY;
use super::sides::drop_aws_responses;
use crate::load::import::toml_writer::to_toml;
use crate::read::terraform::text_in;
use crate::tables::tree::{Entry, Item, Line, Node};
use crate::text::environment::{Variables, filled_in};
use crate::text::yaml::{self, parse_fragment};
use sim_eks::plan::{Cluster, CreationOptions};
use std::path::Path;

/// Parses the eksctl `ClusterConfig` in `text` into a tree. Returns an empty tree for invalid text, because the eksctl
/// reader reports the error elsewhere.
pub(super) fn parse_tree(text: &str, file: u32) -> Item {
    let roots = parse_fragment(Path::new(""), text, 0).map(|read| read.roots).unwrap_or_default();
    let listed = roots.iter().filter_map(|root| root.peek("items")).flat_map(|list| list.items().map(|(_, item)| item));
    let config = roots.iter().chain(listed).find(|root| text_in(root, &["kind"]) == Some("ClusterConfig"));
    config.map_or(Item { line: Line { file, number: 0 }, node: Node::Table(Vec::new()) }, |config| {
        yaml_to_tree(config, file)
    })
}

fn yaml_to_tree(node: &yaml::Node, file: u32) -> Item {
    let line = Line { file, ..Line::from(node.line) };
    let entry = |entry: &yaml::Entry| Entry { key: entry.key.clone(), line, item: yaml_to_tree(&entry.node, file) };
    let node = match (&node.value, node.boolean()) {
        (yaml::Value::Map(entries), _) => {
            Node::Table(entries.iter().filter(|it| !it.node.is_null()).map(entry).collect())
        }
        (yaml::Value::List(_), _) => Node::List(node.items().map(|(_, item)| yaml_to_tree(item, file)).collect()),
        (_, Some(truth)) => Node::Flag(truth),
        // A number keeps its spelling, so that version 1.30 does not become 1.3.
        (yaml::Value::Scalar { text, plain: true }, _) if text.parse::<f64>().is_ok() => Node::Float(text.clone()),
        (yaml::Value::Scalar { text, .. }, _) => Node::Text(text.clone()),
    };
    Item { line, node }
}

/// Formats a tree as flow-style YAML.
pub(super) fn tree_to_yaml(item: &Item) -> String {
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    match &item.node {
        Node::Text(text) => quoted(text),
        Node::Integer(text) | Node::Float(text) | Node::Date(text) => text.clone(),
        Node::Flag(flag) => flag.to_string(),
        Node::List(items) => format!("[{}]", items.iter().map(tree_to_yaml).collect::<Vec<_>>().join(", ")),
        Node::Table(entries) => {
            let pairs = entries.iter().map(|entry| format!("{}: {}", quoted(&entry.key), tree_to_yaml(&entry.item)));
            format!("{{{}}}", pairs.collect::<Vec<_>>().join(", "))
        }
    }
}

/// Everything that an eksctl file gives the simulation: its cluster, its options and its tables as TOML.
type SimulatedSettings = (Cluster, CreationOptions, [String; 2]);

fn parse_simulated_settings(text: &str) -> Option<SimulatedSettings> {
    let (cluster, file) = crate::read::eksctl::translate(Path::new(""), text, &[]).ok()?;
    let tables = ["cluster", "scoring_strategy"].map(|key| file.tables.get(key).map(to_toml).unwrap_or_default());
    Some((cluster, file.options, tables))
}

/// Detects edits of an eksctl file that do not affect the simulation.
pub(super) struct NoOpEditDetector<'t> {
    /// The old and the new eksctl file, each as a tree of values and as a parsed cluster.
    old_and_new_configs: [(&'t Item, SimulatedSettings); 2],
}

impl<'t> NoOpEditDetector<'t> {
    /// Returns `None` unless both trees have a valid eksctl file.
    pub fn new(before: &'t Item, after: &'t Item) -> Option<NoOpEditDetector<'t>> {
        let side = |tree: &'t Item| {
            tree.get(EKSCTL_KEY).and_then(|config| Some((config, parse_simulated_settings(&tree_to_yaml(config))?)))
        };
        Some(NoOpEditDetector { old_and_new_configs: [side(before)?, side(after)?] })
    }

    /// Returns whether an edit has no effect on the parsed cluster. This is checked in both directions: by applying the
    /// edit to the old file, and by reverting the edit in the new file.
    pub fn is_no_op(&self, edit: &Edit) -> bool {
        let is_unchanged = |((config, parsed), values): (&(&Item, SimulatedSettings), &Vec<Item>)| {
            let mut config = (*config).clone();
            edits::set_at_path(&mut config, &edit.path[1..], values);
            parse_simulated_settings(&tree_to_yaml(&config)).as_ref() == Some(parsed)
        };
        edit.path[0].text() == EKSCTL_KEY
            && self.old_and_new_configs.iter().zip([&edit.after, &edit.before]).all(is_unchanged)
    }
}

/// Drops the AWS CLI responses that would hide a difference between the old and the new eksctl file.
/// These objects describe the running cluster, so they would override the settings of both files.
pub(super) fn drop_overriding_objects(
    observed: &mut ObjectsWithFileNumbers,
    texts: [&str; 2],
    variables: Option<Variables>,
) {
    let filled = |text: &str| variables.map_or_else(|| text.to_owned(), |variables| filled_in(text, variables));
    let [Some((before, _, [_, old_scoring])), Some((after, _, [_, new_scoring]))] =
        texts.map(|text| parse_simulated_settings(&filled(text)))
    else {
        return;
    };
    let (old, new) = (&before.network, &after.network);
    if old.subnets != new.subnets || old.nat_gateways != new.nat_gateways {
        drop_aws_responses(observed, &["Vpcs", "Subnets", "RouteTables", "NatGateways"]);
    }
    if old.vpc_endpoints != new.vpc_endpoints {
        drop_aws_responses(observed, &["VpcEndpoints"]);
    }
    if old.access != new.access || old_scoring != new_scoring {
        drop_aws_responses(observed, &["cluster"]);
    }
}
