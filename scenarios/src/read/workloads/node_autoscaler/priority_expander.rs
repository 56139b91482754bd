//! Imports the ConfigMap of the Cluster Autoscaler's priority expander.
//!
//! Source: `kubernetes-sigs/cluster-autoscaler pkg/expander/priority/priority.go`.

use super::super::buffered_diagnostics::BufferedDiagnostics;
use super::super::field_cursor::FieldCursor;
use crate::tables::table_builder::Table;
use crate::tables::tree::Line;
use crate::text::yaml::{Value, parse_fragment};
use regex_lite::Regex;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;
use std::path::Path;

const CONFIG_MAP_NAME: &str = "cluster-autoscaler-priority-expander";

/// The `data.priorities` text of the priority expander's ConfigMap, by namespace.
#[derive(Debug, Default)]
pub(in crate::read::workloads) struct PriorityExpanderConfigs(SortedMap<String, (String, Line)>);

impl PriorityExpanderConfigs {
    /// Records an object if it is the expander's ConfigMap.
    pub fn record(&mut self, kind: &str, object: FieldCursor<'_>) {
        if kind == "ConfigMap"
            && object.text("metadata.name") == Some(CONFIG_MAP_NAME)
            && let Some(priorities) = object.at("data.priorities")
        {
            let namespace = object.text("metadata.namespace").filter(|name| !name.is_empty()).unwrap_or("default");
            let text = priorities.node.text().unwrap_or_default().to_owned();
            self.0.insert(namespace.to_owned(), (text, priorities.line()));
        }
    }

    /// Converts the priority expander's ConfigMap in `namespace` to the `priority_patterns` of the autoscaler's table.
    /// Warns if the ConfigMap is invalid.
    pub fn write_priority_patterns(&self, namespace: &str, table: &mut Table, remarks: &mut BufferedDiagnostics) {
        let Some((text, line)) = self.0.get(namespace) else { return };
        match parse_priorities(text, *line) {
            Some(entries) => _ = table.set_table_list("priority_patterns", *line, entries),
            None => {
                let text = format!(
                    "the Cluster Autoscaler ignores the ConfigMap {CONFIG_MAP_NAME}, because its priorities are not a map from \
                     integers to lists of regular expressions"
                );
                remarks.warn(DiagnosticKind::RefusedOperation, *line, text);
            }
        }
    }
}

/// Parses the ConfigMap's `priorities` into entries of the scenario list `priority_patterns`. Returns `None` if any
/// part of the text is invalid.
fn parse_priorities(text: &str, line: Line) -> Option<Vec<Table>> {
    let documents = parse_fragment(Path::new(""), text, 0).ok()?;
    let Value::Map(entries) = &documents.roots.first()?.value else { return None };
    let mut tables = Vec::new();
    for entry in entries.iter().filter(|entry| !entry.node.is_null()) {
        let Value::List(items) = &entry.node.value else { return None };
        let mut patterns = Vec::new();
        for item in items {
            let pattern = item.text().filter(|pattern| Regex::new(pattern).is_ok())?;
            patterns.push(if pattern.trim().is_empty() { ".*" } else { pattern }.to_owned());
        }
        // Skip negative priorities, because they never make the priority expander prefer a node group.
        if let Ok(priority) = u64::try_from(entry.key.parse::<i64>().ok()?)
            && !patterns.is_empty()
        {
            let mut table = Table::new(line);
            table
                .set_integer("priority", line, priority.min(i32::MAX as u64))
                .set_text_list("patterns", line, patterns);
            tables.push(table);
        }
    }
    Some(tables)
}
