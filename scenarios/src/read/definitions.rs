//! Finds the objects that lose a definition, because another file has a different one.
//!
//! A later argument may replace a workload of an earlier one on purpose. Within one argument the user has chosen no order,
//! and a route that is replaced takes its hosts with it.

use super::fields::is_harmless_kind;
use super::references::{is_cluster_scoped, nodes_at, text_at};
use super::releases::is_live;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::{Node, Value};
use sim_eks::objects::{Defect, DefectKind, DiagnosticKind, Severity};
use sim_kernel::{CompactSort, Digest, SortedMap};
use std::path::{Path, PathBuf};

const WORKLOAD_KINDS: [&str; 3] = ["Deployment", "StatefulSet", "Rollout"];
/// The kinds that several applications of one cluster often bring along.
const SHARED_KINDS: [&str; 7] =
    ["Namespace", "Secret", "ConfigMap", "ServiceAccount", "StorageClass", "IngressClass", "PriorityClass"];
const HOST_FIELDS: [&str; 5] =
    ["spec.rules.host", "spec.hostnames", "spec.hosts", "spec.virtualhost.fqdn", "spec.routes.match"];

const EXPORTED_PREFIX: &str = "exported ";

/// The kind, namespace and name of an object.
pub(crate) type Identity = [String; 3];

/// Something of which a cluster has only one.
#[derive(Clone, Debug)]
pub(crate) struct Definition {
    pub identity: Identity,
    pub digest: Digest,
    /// Whether a second, different definition shows by itself that two clusters are mixed.
    pub is_decisive: bool,
}

impl Definition {
    /// Returns `None` for an object of a running cluster, which a manifest is meant to replace.
    pub fn of_object(object: &Node, default_namespace: Option<&str>) -> Option<Definition> {
        if is_live(object)
            || ["status.readyReplicas", "status.observedGeneration"].iter().any(|it| text_at(object, it).is_some())
        {
            return None;
        }
        Definition::of_any(object, default_namespace)
    }

    /// Returns the definition of an object from a running cluster, which conflicts only with another such object.
    pub fn of_exported(object: &Node) -> Option<Definition> {
        let mut definition = Definition::of_any(object, None)?;
        definition.identity[0].insert_str(0, EXPORTED_PREFIX);
        Some(definition)
    }

    pub fn is_exported(&self) -> bool {
        self.identity[0].starts_with(EXPORTED_PREFIX)
    }

    fn of_any(object: &Node, default_namespace: Option<&str>) -> Option<Definition> {
        let (kind, name) = (text_at(object, "kind")?, text_at(object, "metadata.name")?);
        let labels = if kind == "Namespace" { "metadata.labels" } else { "metadata.annotations" };
        let namespace = text_at(object, "metadata.namespace").or(default_namespace).unwrap_or("default");
        Some(Definition {
            identity: [kind, if is_cluster_scoped(kind) { "" } else { namespace }, name].map(str::to_owned),
            digest: digest_of(object, &["spec", "data", "webhooks", "value", "parameters", labels])
                .unwrap_or(Digest::of_bytes(b"")),
            is_decisive: !SHARED_KINDS.contains(&kind) && !is_harmless_kind(object) && kind != "Node",
        })
    }

    /// Stands for a whole file or directory, such as an eksctl file.
    pub fn of_whole(kind: &str, path: &Path, is_decisive: bool) -> Definition {
        let digest = Digest::of_bytes(path.as_os_str().as_encoded_bytes());
        Definition { identity: [kind, "", ""].map(str::to_owned), digest, is_decisive }
    }
}

/// Whether `ekssim snapshot` wrote a file.
pub(crate) fn is_in_snapshot(file: &Path) -> bool {
    file.with_file_name("snapshot.json").is_file()
}

struct Occurrence {
    line: Line,
    digest: Digest,
    /// For a workload or route without a namespace, the digest of its `spec` or its hosts.
    unscoped: Option<Digest>,
}

#[derive(Default)]
pub(crate) struct Definitions(SortedMap<Identity, Vec<Occurrence>>);

impl Definitions {
    pub fn record(&mut self, file: u32, object: &Node, default_namespace: Option<&str>) {
        let Some(definition) = Definition::of_object(object, default_namespace).filter(|it| it.is_decisive) else {
            return;
        };
        let fields = if WORKLOAD_KINDS.contains(&&*definition.identity[0]) { &["spec"][..] } else { &HOST_FIELDS };
        let unscoped = text_at(object, "metadata.namespace").is_none().then(|| digest_of(object, fields)).flatten();
        let line = Line { file, ..Line::from(object.line) };
        self.0.entry(definition.identity).or_default().push(Occurrence { line, digest: definition.digest, unscoped });
    }

    /// Reports each object that loses a definition. `arguments` has the argument that gave each of `files`.
    pub fn report(&self, arguments: &[usize], files: &[PathBuf], diagnostics: &mut Diagnostics) {
        let index = |it: &Occurrence| it.line.file as usize - 1;
        for ([kind, namespace, name], definitions) in self.0.iter() {
            let Some((last, earlier)) = definitions.split_last() else { continue };
            let is_workload = WORKLOAD_KINDS.contains(&kind.as_str());
            let is_unordered =
                |it: &Occurrence| it.line.file != last.line.file && arguments[index(it)] == arguments[index(last)];
            let differs_unscoped =
                |it: &Occurrence| it.unscoped.zip(last.unscoped).is_some_and(|(one, other)| one != other);
            if let Some(lost) = earlier.iter().find(|it| differs_unscoped(it) && (!is_workload || is_unordered(it))) {
                let text = format!(
                    "{kind} {name} has several definitions and no namespace, so only the last is read. Pass one environment at a time"
                );
                let kind = if is_workload { DefectKind::ModelGap } else { DefectKind::Unresolved };
                diagnostics
                    .add_defect(lost.line, Defect::new(kind, format!("{namespace}/{name}"), Severity::Open, text));
            } else if let Some(lost) = earlier.iter().find(|it| it.digest != last.digest && is_unordered(it))
                && ![lost, last].iter().any(|it| is_in_snapshot(&files[index(it)]))
            {
                let text = format!(
                    "another definition in {} replaces this one. Exclude one of them",
                    files[index(last)].display()
                );
                diagnostics.warn(DiagnosticKind::UnreadObject, lost.line, format!("{kind} {name}"), text);
            }
        }
    }
}

fn digest_of(object: &Node, fields: &[&str]) -> Option<Digest> {
    let content: String = fields.iter().flat_map(|field| nodes_at(object, field)).map(canonical).collect();
    (!content.is_empty()).then(|| Digest::of_bytes(content.as_bytes()))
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
