//! Reports the values of an object that were marked as invalid while the importer read them.

use super::kind_of;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::tree::Line;
use crate::text::yaml::{Node, ReadStatus, Redaction, Value};
use sim_eks::objects::DiagnosticKind;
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
    let mut rejected = Vec::new();
    collect_invalid_values(object, line, quoting, &mut Vec::new(), &mut rejected);
    for (may_be_new, Message { line, subject, text }) in rejected {
        match name_if_foreign(object) {
            Some(name) if may_be_new => diagnostics.warn(
                DiagnosticKind::UnknownValue,
                line,
                format!("{name} {subject}"),
                format!("{text}. It may be newer than this release, and is ignored"),
            ),
            _ => diagnostics.errors.push(Message { line, subject, text }),
        }
    }
    if is_unnamed_workload(object) {
        diagnostics.errors.push(Message {
            line,
            subject: "metadata.name".to_owned(),
            text: "missing required field".to_owned(),
        });
    }
}

/// Returns the name of a custom resource or of a response of EKS. Their projects add values at any time.
fn name_if_foreign(object: &Node) -> Option<String> {
    let Some(kind) = kind_of(object) else { return object.peek("cluster").map(|_| "EKS".to_owned()) };
    let (group, _) = object.peek("apiVersion")?.text()?.split_once('/')?;
    let is_custom = group.contains('.') && (!group.ends_with(".k8s.io") || group == "gateway.networking.k8s.io");
    let names = ["namespace", "name"].into_iter().filter_map(|key| object.peek("metadata")?.peek(key)?.text());
    is_custom.then(|| format!("{kind} {}", Vec::from_iter(names).join("/")))
}

/// Returns whether a value is a word or an expression. A wrong number, an unrendered template and a mistake in a
/// container are errors in any resource.
fn may_be_new(value: &Node, path: &[PathSegment<'_>]) -> bool {
    let is_of_kubernetes =
        path.iter().any(|it| matches!(it, PathSegment::Key("containers" | "initContainers" | "metadata")));
    !is_of_kubernetes
        && value
            .text()
            .is_some_and(|text| text.parse::<f64>().is_err() && !text.contains("{{") && !text.starts_with('$'))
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
    errors: &mut Vec<(bool, Message)>,
) {
    if let Some(problem) = node.problem() {
        errors.push((
            may_be_new(node, path),
            Message { line, subject: format_path(path), text: problem.message(quoting) },
        ));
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
