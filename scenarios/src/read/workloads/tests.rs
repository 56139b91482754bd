use super::WorkloadImporter;
use crate::load::{Extras, Request, load_model};
use crate::read::files::parse_objects;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::table_builder::Table;
use crate::tables::tree::{Item, Line, Node};
use sim_eks::plan::Plan;

mod pod_spec_fields;
mod published_manifests;
mod related_objects;

/// The result of an import: the scenario lists as TOML, and the diagnostics.
struct ImportResult {
    toml: String,
    diagnostics: Diagnostics,
}

fn import(texts: &[&str]) -> ImportResult {
    let (mut workloads, mut diagnostics) = (WorkloadImporter::default(), Diagnostics::default());
    for (file, text) in texts.iter().enumerate() {
        for object in parse_objects(text) {
            let kind = object.get("kind").and_then(|kind| kind.node.text()).unwrap_or_default().to_owned();
            assert!(
                workloads.import_object(file as u32 + 1, &object, &mut diagnostics) || kind == "ServiceAccount",
                "{kind}"
            );
        }
    }
    let mut scenario = Table::new(Line::default());
    workloads.finish(&mut scenario, &mut diagnostics);
    let Node::Table(entries) = Item::from(scenario).node else { unreachable!("a Table converts to a table node") };
    let mut toml = String::new();
    for entry in entries {
        match entry.item.node {
            Node::List(items) => {
                items.into_iter().for_each(|item| toml.push_str(&format_table(&format!("[[{}]]", entry.key), item)));
            }
            _ => toml.push_str(&format_table(&format!("[{}]", entry.key), entry.item)),
        }
    }
    ImportResult { toml, diagnostics }
}

fn format_table(header: &str, item: Item) -> String {
    let Node::Table(entries) = item.node else { panic!("{header} holds tables") };
    let lines = entries.into_iter().map(|entry| format!("{} = {}\n", entry.key, format_value(entry.item.node)));
    format!("{header}\n{}", lines.collect::<String>())
}

fn format_value(node: Node) -> String {
    match node {
        Node::Text(text) => format!("{text:?}"),
        Node::Integer(text) | Node::Float(text) | Node::Date(text) => text,
        Node::Flag(flag) => flag.to_string(),
        Node::List(items) => {
            let items: Vec<String> = items.into_iter().map(|item| format_value(item.node)).collect();
            format!("[{}]", items.join(", "))
        }
        Node::Table(entries) => {
            let entries =
                entries.into_iter().map(|entry| format!("{:?} = {}", entry.key, format_value(entry.item.node)));
            format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
        }
    }
}

impl ImportResult {
    /// Returns the TOML lines of the only imported workload. Omits the table header, the name, the labels, the image
    /// and `replicas = 1`.
    fn workload_toml_lines(&self) -> String {
        let common = ["[[", "name = ", "labels = ", "image = ", "replicas = 1\n", "replicas_assumed = "];
        let lines = self.toml.lines().filter(|line| !common.iter().any(|start| format!("{line}\n").starts_with(start)));
        lines.collect::<Vec<_>>().join("\n")
    }

    /// Returns all diagnostics, one per line.
    fn messages(&self) -> String {
        let remarks = self.diagnostics.applied_defaults.iter().cloned().chain(self.diagnostics.warning_messages());
        let remarks = remarks.map(|remark| format!("{}: {}: {}", remark.line.number, remark.subject, remark.text));
        let not_modelled = self
            .diagnostics
            .unmodelled_features
            .iter()
            .map(|(name, (count, _))| format!("not modelled: {name} ({count})"));
        remarks.chain(not_modelled).collect::<Vec<_>>().join("\n")
    }

    /// Wraps the imported workloads in a minimal scenario, and loads it. Panics if the scenario is invalid.
    fn load_plan(&self) -> Plan {
        let folder = tempfile::tempdir().expect("failed to create a temporary directory");
        let file = folder.path().join("imported.toml");
        let head = "duration = \"1h\"\n[cluster]\nnode_groups = [{ name = \"general\", desired = 6, max = 9, instance_type = \"m5.4xlarge\" }]\n";
        std::fs::write(&file, format!("{head}{}", self.toml)).expect("failed to write a test file");
        let scenario = file.to_str().expect("the path is valid UTF-8");
        let plan = load_model(&Request { scenario, cluster: None, sets: &[], still: false }, Extras::default())
            .map(|model| model.plan);
        plan.unwrap_or_else(|errors| panic!("{errors}\n{}", self.toml))
    }
}
