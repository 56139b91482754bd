//! The errors, warnings and assumptions that the importers and the telemetry fit collect.

use crate::manifests::Manifest;
use crate::scenario::tree::Line;
use std::collections::BTreeMap;

/// What is told of an import beside its result.
#[derive(Clone, Debug, Default)]
pub(crate) struct Diagnostics {
    /// What no file says and the simulator needs, and what it has assumed.
    pub assumed: Vec<Remark>,
    /// What does not do what its author wants: a HorizontalPodAutoscaler whose target is missing.
    pub warnings: Vec<Remark>,
    /// What the model leaves out, by its name: `NetworkPolicy`, `Deployment.spec.strategy.rollingUpdate.maxSurge`. How often, and
    /// where first.
    pub not_modelled: BTreeMap<String, (u64, Line)>,
    /// The fields and kinds that no importer has read, by their paths.
    pub unread: BTreeMap<String, Unread>,
    /// The entries of `not_modelled` that can change a verdict.
    pub classes: BTreeMap<String, Class>,
    /// The warnings, by their text, that lapse once a scenario lists enough dependencies: the note's key, and how many.
    pub lapses: BTreeMap<String, (&'static str, u64)>,
    /// The first file without any object, such as an empty list of kubectl.
    pub empty_file: Option<u32>,
    /// Invalid values, each with the path of its field. With any of them the import fails.
    pub refused: Vec<Remark>,
    /// Whole copies of the Kubernetes objects, if they are to be patched.
    pub manifests: Option<Vec<Manifest>>,
}

/// A remark on a line.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Remark {
    pub line: Line,
    /// What it is about, as its author knows it: `Deployment shop/web`.
    pub about: String,
    /// What is to be known of it; no final period.
    pub text: String,
}

impl Diagnostics {
    /// Counts something that the model leaves out.
    pub fn leave_out(&mut self, name: impl Into<String>, line: Line) {
        self.not_modelled.entry(name.into()).or_insert((0, line)).0 += 1;
    }

    /// Counts something that the model leaves out and that can change a verdict, always or with traffic.
    pub fn leave_out_as(&mut self, class: Class, name: impl Into<String>, line: Line) {
        let name = name.into();
        self.classes.insert(name.clone(), class);
        self.leave_out(name, line);
    }

    /// Counts an occurrence of a field or a kind that was not read.
    pub fn add_unread(&mut self, path: String, unread: Unread) {
        self.unread.entry(path).and_modify(|known| known.count += unread.count).or_insert(unread);
    }

    /// Adds what others tell.
    pub fn join(&mut self, others: Diagnostics) {
        self.assumed.extend(others.assumed);
        self.warnings.extend(others.warnings);
        self.refused.extend(others.refused);
        self.empty_file = self.empty_file.or(others.empty_file);
        self.classes.extend(others.classes);
        for (path, unread) in others.unread {
            self.add_unread(path, unread);
        }
        for (name, (count, line)) in others.not_modelled {
            self.not_modelled.entry(name).or_insert((0, line)).0 += count;
        }
    }
}

/// What it means when a field or a kind is not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// It has no effect on what is simulated.
    Ignore,
    /// It is unlikely to change a verdict.
    Note,
    /// It can change a verdict if requests are simulated.
    Traffic,
    /// It can change a verdict.
    Warn,
}

/// A field or a kind that was not read, with all its occurrences.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Unread {
    pub class: Class,
    /// What to say about it; no final period.
    pub text: String,
    pub count: u64,
    /// The first occurrence.
    pub line: Line,
}

impl Unread {
    /// The first occurrence of a field or a kind that the API has and the model lacks. The text of a warning repeats its `name`,
    /// because warnings with equal texts are merged.
    pub(crate) fn not_modelled(name: &str, class: Class, line: Line) -> Unread {
        let text = match class {
            Class::Ignore | Class::Note => "not modeled".to_owned(),
            Class::Traffic => format!("not modeled, and {name} can change the result if traffic is simulated"),
            Class::Warn => format!("not modeled, and {name} can change the result"),
        };
        Unread { class, text, count: 1, line }
    }
}
