//! Reports the values of an object that were marked as invalid while the importer read them.

use super::kind_of;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::tree::Line;
use crate::text::yaml::{Node, ReadStatus, Redaction, Value};
use std::fmt::Write;

/// One step of the path to a value.
#[derive(Clone, Copy)]
enum PathSegment<'a> {
    Key(&'a str),
    Index(usize),
}

/// Reports an error for every invalid value of `object`. Also reports an error if `object` is a workload without a
/// name.
pub(crate) fn report_invalid_values(file: u32, object: &Node, quoting: Redaction, diagnostics: &mut Diagnostics) {
    let line = Line { file, ..Line::from(object.line) };
    collect_invalid_values(object, line, quoting, &mut Vec::new(), &mut diagnostics.errors);
    if is_unnamed_workload(object) {
        diagnostics.errors.push(Message {
            line,
            subject: "metadata.name".to_owned(),
            text: "missing required field".to_owned(),
        });
    }
}

/// Whether an object is a workload without a name. Two unnamed workloads would silently overwrite each other.
fn is_unnamed_workload(object: &Node) -> bool {
    let is_workload = matches!(kind_of(object), Some("Deployment" | "StatefulSet" | "DaemonSet" | "Job" | "CronJob"));
    let given = |key| object.peek("metadata").and_then(|metadata| metadata.peek(key)).filter(|name| !name.is_empty());
    is_workload && given("name").is_none() && given("generateName").is_none()
}

fn collect_invalid_values<'a>(
    node: &'a Node,
    line: Line,
    quoting: Redaction,
    path: &mut Vec<PathSegment<'a>>,
    errors: &mut Vec<Message>,
) {
    if let Some(problem) = node.problem() {
        errors.push(Message { line, subject: format_path(path), text: problem.message(quoting) });
        return;
    }
    let mut visit = |step, child: &'a Node, number: usize| {
        path.push(step);
        collect_invalid_values(child, Line { file: line.file, ..Line::from(number) }, quoting, path, errors);
        path.pop();
    };
    match &node.value {
        Value::Scalar { .. } => {}
        Value::List(items) => {
            for (index, item) in items.iter().enumerate() {
                visit(PathSegment::Index(index), item, item.line);
            }
        }
        Value::Map(entries) => {
            for entry in entries.iter().filter(|entry| entry.node.read_status() != ReadStatus::Unread) {
                visit(PathSegment::Key(&entry.key), &entry.node, entry.line);
            }
        }
    }
}

/// Formats a path, such as `spec.containers[0].image`.
fn format_path(path: &[PathSegment<'_>]) -> String {
    let mut formatted = String::new();
    for step in path {
        let _ = match step {
            PathSegment::Key(key) if formatted.is_empty() => write!(formatted, "{key}"),
            PathSegment::Key(key) => write!(formatted, ".{key}"),
            PathSegment::Index(index) => write!(formatted, "[{index}]"),
        };
    }
    formatted
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::yaml::parse_documents;
    use std::path::Path;

    /// Returns the errors for an object whose five fields are invalid in different ways.
    fn error_messages(quoting: Redaction) -> Vec<String> {
        let text = "{count: $hunter2, policy: Alwayz, name: [hunter2], wording: hunter2, other: hunter2}";
        let object = &parse_documents(Path::new("plan.json"), text).expect("valid YAML").roots[0];
        let field = |key| &object.get(key).expect("a field of the object").node;
        field("count").checked_integer();
        field("policy").checked_one_of(&["Always"]);
        field("name").checked_text();
        field("wording").reject("a zone, found in the Region");
        field("other").reject_with_message("is set, found to conflict".to_owned());
        let mut diagnostics = Diagnostics::default();
        report_invalid_values(1, object, quoting, &mut diagnostics);
        diagnostics.errors.into_iter().map(|remark| remark.text).collect()
    }

    #[test]
    fn redacted_messages_omit_values_and_hints() {
        let expected = [
            "expected an integer, found another value",
            "expected one of Always, found another value",
            "expected a string, found another value",
            "expected a zone, found in the Region, found another value",
            "is set, found to conflict",
        ];
        assert_eq!(error_messages(Redaction::HideValue), expected);
    }

    #[test]
    fn verbatim_messages_keep_values_and_hints() {
        let messages = error_messages(Redaction::ShowValue);
        assert!(messages[0].contains("$hunter2") && messages[0].ends_with("with envsubst"), "{messages:?}");
        assert!(messages[1].contains("Alwayz") && messages[1].ends_with("did you mean Always"), "{messages:?}");
    }
}
