//! What is to be told of one workload, kept until it is sure that the workload is part of the scenario.

use crate::diagnostics::{Class, Diagnostics, Remark};
use crate::scenario::tree::Line;

/// Remarks on a workload.
#[derive(Debug, Default)]
pub(super) struct Remarks {
    /// The workload as its author knows it: `Deployment shop/web`.
    pub about: String,
    diagnostics: Diagnostics,
}

impl Remarks {
    /// None so far of a workload.
    pub fn new(about: impl Into<String>) -> Remarks {
        Remarks { about: about.into(), diagnostics: Diagnostics::default() }
    }

    /// Something that no file says.
    pub fn assume(&mut self, line: Line, text: impl Into<String>) {
        let remark = self.remark(line, text);
        self.diagnostics.assumed.push(remark);
    }

    /// Something that does not do what its author wants.
    pub fn warn(&mut self, line: Line, text: impl Into<String>) {
        let remark = self.remark(line, text);
        self.diagnostics.warnings.push(remark);
    }

    /// Something that the model leaves out, once for the workload.
    pub fn leave_out(&mut self, name: impl Into<String>, line: Line) {
        self.diagnostics.not_modelled.entry(name.into()).or_insert((1, line));
    }

    /// Something that the model leaves out and that can change a verdict, once for the workload.
    pub fn leave_out_as(&mut self, class: Class, name: impl Into<String>, line: Line) {
        let name = name.into();
        self.diagnostics.classes.insert(name.clone(), class);
        self.leave_out(name, line);
    }

    fn remark(&self, line: Line, text: impl Into<String>) -> Remark {
        Remark { line, about: self.about.clone(), text: text.into() }
    }

    /// Tells them.
    pub fn tell(self, diagnostics: &mut Diagnostics) {
        diagnostics.join(self.diagnostics);
    }
}

/// A workload as kubectl names it; the namespace `default` goes without saying.
pub(super) fn about(kind: &str, namespace: &str, name: &str) -> String {
    match namespace {
        "default" => format!("{kind} {name}"),
        _ => format!("{kind} {namespace}/{name}"),
    }
}
