//! Finds the objects of several environments that became one, because they have the same name and no namespace.
//!
//! A later argument may replace a workload of an earlier one on purpose. Within one argument the user has chosen no order,
//! and a route that is replaced takes its hosts with it.

use super::references::{nodes_at, text_at};
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, Value};
use sim_eks::objects::{Defect, DefectKind, Severity};
use sim_kernel::Digest;
use sim_kernel::internal::{CompactSort, SortedMap};
use std::path::PathBuf;

const WORKLOAD_KINDS: [&str; 3] = ["Deployment", "StatefulSet", "Rollout"];
const HOST_FIELDS: [&str; 5] =
    ["spec.rules.host", "spec.hostnames", "spec.hosts", "spec.virtualhost.fqdn", "spec.routes.match"];

/// Each definition of a workload or route without a namespace, by kind and name. The digest is that of a workload's
/// `spec`, or of a route's hosts.
#[derive(Default)]
pub(crate) struct Definitions(SortedMap<(String, String), Vec<(Line, Digest)>>);

impl Definitions {
    pub fn record(&mut self, file: u32, object: &Node) {
        let (Some(kind), Some(name), None) =
            (text_at(object, "kind"), text_at(object, "metadata.name"), text_at(object, "metadata.namespace"))
        else {
            return;
        };
        let fields = if WORKLOAD_KINDS.contains(&kind) { &["spec"][..] } else { &HOST_FIELDS };
        let content: String = fields.iter().flat_map(|field| nodes_at(object, field)).map(canonical).collect();
        if !content.is_empty() {
            let definition = (Line { file, ..Line::from(object.line) }, Digest::of_bytes(content.as_bytes()));
            self.0.entry((kind.to_owned(), name.to_owned())).or_default().push(definition);
        }
    }

    /// Adds a defect for each object that loses a definition. `files` were found under `arguments`.
    pub fn report(&self, arguments: &[PathBuf], files: &[PathBuf], namespace: &str, diagnostics: &mut Diagnostics) {
        let argument_of = |line: &Line| {
            let file = files.get((line.file as usize).checked_sub(1)?)?;
            arguments.iter().rposition(|argument| file.starts_with(argument))
        };
        for ((kind, name), definitions) in self.0.iter() {
            let Some(((last, kept), earlier)) = definitions.split_last() else { continue };
            let is_workload = WORKLOAD_KINDS.contains(&kind.as_str());
            let is_on_purpose =
                |line: &Line| is_workload && (line.file == last.file || argument_of(line) != argument_of(last));
            if let Some((line, _)) = earlier.iter().find(|(line, digest)| digest != kept && !is_on_purpose(line)) {
                let text = format!(
                    "{kind} {name} has several definitions and no namespace, so only the last is read. Pass one environment at a time"
                );
                let kind = if is_workload { DefectKind::ModelGap } else { DefectKind::Unresolved };
                diagnostics.add_defect(*line, Defect::new(kind, format!("{namespace}/{name}"), Severity::Open, text));
            }
        }
    }
}

/// Formats a value so that the order of its keys does not matter.
fn canonical(node: &Node) -> String {
    match &node.value {
        Value::Scalar { text, .. } => format!("{text:?}"),
        Value::List(items) => format!("[{}]", String::from_iter(items.iter().map(canonical))),
        Value::Map(entries) => {
            let mut entries: Vec<String> =
                entries.iter().map(|it| format!("{:?}{}", it.key, canonical(&it.node))).collect();
            entries.compact_sort();
            format!("{{{}}}", entries.concat())
        }
    }
}
