//! Finds the values of an object that an accessor has refused.

use super::kind_of;
use crate::diagnostics::{Diagnostics, Remark};
use crate::scenario::tree::Line;
use crate::yaml::{Node, Usage, Value};
use std::fmt::Write;

/// One step of the path to a value.
#[derive(Clone, Copy)]
enum Step<'a> {
    Key(&'a str),
    Index(usize),
}

/// Reports every value of `object` that an accessor has refused, and a missing name.
pub(crate) fn report_refused(file: u32, object: &Node, diagnostics: &mut Diagnostics) {
    let line = Line { file, ..Line::from(object.line) };
    collect_refused(object, line, &mut Vec::new(), &mut diagnostics.refused);
    if lacks_name(object) {
        diagnostics.refused.push(Remark {
            line,
            about: "metadata.name".to_owned(),
            text: "missing required field".to_owned(),
        });
    }
}

/// Whether an object is a workload without a name. Two of those would silently replace each other.
fn lacks_name(object: &Node) -> bool {
    let is_workload = matches!(kind_of(object), Some("Deployment" | "StatefulSet" | "DaemonSet" | "Job" | "CronJob"));
    let given = |key| object.peek("metadata").and_then(|metadata| metadata.peek(key)).filter(|name| !name.is_empty());
    is_workload && given("name").is_none() && given("generateName").is_none()
}

fn collect_refused<'a>(node: &'a Node, line: Line, path: &mut Vec<Step<'a>>, refused: &mut Vec<Remark>) {
    if let Some(problem) = node.problem() {
        refused.push(Remark { line, about: show_path(path), text: problem.to_owned() });
        return;
    }
    let mut visit = |step, child: &'a Node, number: usize| {
        path.push(step);
        collect_refused(child, Line { file: line.file, ..Line::from(number) }, path, refused);
        path.pop();
    };
    match &node.value {
        Value::Scalar { .. } => {}
        Value::List(items) => {
            for (index, item) in items.iter().enumerate() {
                visit(Step::Index(index), item, item.line);
            }
        }
        Value::Map(entries) => {
            for entry in entries.iter().filter(|entry| entry.node.usage() != Usage::Unread) {
                visit(Step::Key(&entry.key), &entry.node, entry.line);
            }
        }
    }
}

/// A path such as `spec.containers[0].image`.
fn show_path(path: &[Step<'_>]) -> String {
    let mut shown = String::new();
    for step in path {
        let _ = match step {
            Step::Key(key) if shown.is_empty() => write!(shown, "{key}"),
            Step::Key(key) => write!(shown, ".{key}"),
            Step::Index(index) => write!(shown, "[{index}]"),
        };
    }
    shown
}
