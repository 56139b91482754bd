//! Warns about admission policies that change the fields of pods on which a result depends.
//!
//! Policies are not evaluated. A policy counts as changing every known field that its mutation mentions.

use super::releases::is_live;
use super::terraform::text_in;
use crate::tables::diagnostics::Diagnostics;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::spec::Spec;

/// The API group of each policy engine, its kinds that can mutate, and the keys under which they say how.
const ENGINES: [(&str, &str, &str); 4] = [
    ("kyverno.io", "ClusterPolicy Policy", "mutate generate"),
    ("policies.kyverno.io", "MutatingPolicy NamespacedMutatingPolicy GeneratingPolicy", "mutations generate"),
    ("mutations.gatekeeper.sh", "Assign ModifySet", "location parameters"),
    ("admissionregistration.k8s.io", "MutatingAdmissionPolicy", "mutations"),
];
const SIMULATED_FIELDS: &str = "replicas topologySpreadConstraints podAntiAffinity nodeAffinity nodeSelector tolerations \
    priorityClassName requests limits preStop terminationGracePeriodSeconds readinessProbe livenessProbe strategy \
    PodDisruptionBudget";

/// Adds a warning if `object` is such a policy. Returns whether it is one.
pub(crate) fn warn(file: u32, object: &Node, diagnostics: &mut Diagnostics) -> bool {
    let group = text_in(object, &["apiVersion"]).and_then(|version| version.split('/').next());
    let kind = text_in(object, &["kind"]).unwrap_or_default();
    let engine = ENGINES.iter().find(|engine| group == Some(engine.0) && engine.1.split(' ').any(|it| it == kind));
    // The pods of a running cluster have already been changed.
    let (Some((.., keys)), Some(spec), false) = (engine, object.peek("spec"), is_live(object)) else { return false };
    let fields: Vec<&str> =
        SIMULATED_FIELDS.split_whitespace().filter(|field| mentions(spec, field, Some(keys))).collect();
    if fields.is_empty() {
        return false;
    }
    let name = text_in(object, &["metadata", "name"]).unwrap_or_default();
    let text = format!(
        "{kind} {name} may change {} of your workloads, and policies are not evaluated. ekssim snapshot reads the pods as \
         they run",
        fields.join(", ")
    );
    let subject = format!("{}{}", Spec::MUTATED_FIELD_PREFIX, fields.join(" "));
    let gap = Diagnostic::new(DiagnosticKind::UnsimulatedField, "", subject, text).about(format!("{kind} {name}"));
    diagnostics.warnings.push((Line { file, ..Line::from(object.line) }, gap));
    true
}

/// Returns whether a key or a text names `field`. With `below`, only what is under one of those keys counts.
fn mentions(node: &Node, field: &str, below: Option<&str>) -> bool {
    let has_word =
        |text: &str| below.is_none() && text.split(|letter: char| !letter.is_alphanumeric()).any(|it| it == field);
    let rest = |key: &str| below.filter(|keys| keys.split(' ').all(|it| it != key));
    node.text().is_some_and(has_word)
        || node.peek_items().iter().any(|item| mentions(item, field, below))
        || node
            .peek_entries()
            .iter()
            .any(|entry| has_word(&entry.key) || mentions(&entry.node, field, rest(&entry.key)))
}
