//! Reports the fields of an object that the importer did not read.

use super::{MappingSchema, kind_of};
use crate::read::releases::is_live;
use crate::tables::diagnostics::{Diagnostics, IgnoredField, Impact};
use crate::tables::tree::Line;
use crate::text::problem::{did_you_mean, nearest};
use crate::text::yaml::{Entry, Node, ReadStatus, Value, truncate_for_message};

/// Reports the fields of an imported object that the importer did not read. Each field is reported under its path.
pub(crate) fn report_ignored_fields(file: u32, object: &Node, diagnostics: &mut Diagnostics) {
    if object.read_status() != ReadStatus::Skipped && !has_skipped_containers(object) {
        let path = kind_of(object).unwrap_or_default().to_owned();
        let mut visitor = IgnoredFieldVisitor { file, path, is_live: is_live(object), diagnostics };
        visitor.visit(object, MappingSchema::of_object(object));
    }
}

/// Returns whether the importer skipped the containers of a pod or workload. This happens for a pod that has an owner,
/// and for a finished Job. The importer only counts such objects, so it does not report their ignored fields.
pub(super) fn has_skipped_containers(object: &Node) -> bool {
    let mut spec = object.peek("spec");
    for template in ["jobTemplate", "template"] {
        spec = spec.and_then(|spec| spec.peek(template)?.peek("spec")).or(spec);
    }
    spec.and_then(|spec| spec.peek("containers"))
        .is_some_and(|containers| containers.read_status() == ReadStatus::Unread)
}

struct IgnoredFieldVisitor<'a> {
    file: u32,
    /// The path to the current value, without list indices.
    path: String,
    /// Whether the object comes from a running cluster.
    is_live: bool,
    diagnostics: &'a mut Diagnostics,
}

impl IgnoredFieldVisitor<'_> {
    fn visit(&mut self, node: &Node, schema: MappingSchema) {
        match &node.value {
            _ if node.read_status() == ReadStatus::Skipped => {}
            Value::Scalar { .. } => {}
            Value::List(items) => items.iter().for_each(|item| self.visit(item, schema)),
            Value::Map(entries) => {
                for entry in entries {
                    let length = self.path.len();
                    if length > 0 {
                        self.path.push('.');
                    }
                    self.path.push_str(&entry.key);
                    self.visit_entry(entry, schema);
                    self.path.truncate(length);
                }
            }
        }
    }

    fn visit_entry(&mut self, entry: &Entry, schema: MappingSchema) {
        let line = Line { file: self.file, ..Line::from(entry.line) };
        let is_read = entry.node.read_status() != ReadStatus::Unread;
        let Some(field) = schema.field(&entry.key) else {
            if !is_read && !entry.node.is_null() && !entry.node.is_empty() {
                self.report(unknown_field_warning(&entry.key, schema, line));
            }
            return;
        };
        let is_scalar = matches!(entry.node.value, Value::Scalar { .. });
        if field.type_name == Some("Pod") && !is_scalar {
            // Restart the path at `Pod`, so that a field of a pod template is reported under one path for all kinds of
            // workload.
            let outer = std::mem::replace(&mut self.path, "Pod".to_owned());
            self.visit(&entry.node, MappingSchema::of_field(field));
            self.path = outer;
        } else if field.type_name.is_some() && !is_scalar || is_read && field.impact != Impact::Ignore {
            self.visit(&entry.node, MappingSchema::of_field(field));
        } else if !is_read && field.impact != Impact::Ignore && !field.is_default(&entry.node) {
            // The pods of a dump show the containers that an annotation adds.
            let is_observed = self.is_live && self.path.starts_with("Pod.metadata.annotations.");
            let impact = if is_observed && field.impact == Impact::Gap { Impact::Warn } else { field.impact };
            self.report(IgnoredField::not_modelled(&truncate_for_message(&entry.key), impact, line));
        }
    }

    fn report(&mut self, field: IgnoredField) {
        let path = self.path.rsplit_once('.').map_or(self.path.clone(), |(parent, key)| {
            // Shorten the last key, because a map key can be arbitrarily long.
            format!("{parent}.{}", truncate_for_message(key))
        });
        self.diagnostics.add_ignored_field(path, field);
    }
}

/// Creates the warning for an unknown key. kubectl rejects an object with an unknown key, while Helm and Argo CD drop
/// the key and apply the object.
fn unknown_field_warning(key: &str, schema: MappingSchema, line: Line) -> IgnoredField {
    let hint = match nearest(key, schema.known_keys()) {
        Some(_) => did_you_mean(key, schema.known_keys()),
        None => format!("; check the spelling and indentation of {}", truncate_for_message(key)),
    };
    IgnoredField { impact: Impact::Warn, text: format!("unknown field, ignored{hint}"), count: 1, line }
}
