//! The assumptions section: parameters, applied defaults, features that are not modeled, and warnings.

use crate::diagnosis::Report;
use crate::diagnosis::report::partition_unmodeled_features;
use crate::results::summary;
use crate::results::text::harmless;
use serde::Serialize;
use sim_eks::parameters::SourcePart;
use sim_eks::plan::NoteKind;
use sim_eks::{Confidence, DECLARATIONS, Declaration, Omission, Parameters, Plan};

#[derive(Serialize)]
pub struct AssumptionsSection {
    /// The parameters that were set explicitly or differ from their defaults.
    changed: Vec<ParameterRow>,
    /// The other parameters, grouped by the first segment of their path.
    groups: Vec<(String, Vec<ParameterRow>)>,
    count: usize,
    /// The number of parameters at each confidence level.
    confidence: [(&'static str, usize); 3],
    applied_defaults: Vec<Note>,
    not_modelled: Vec<Note>,
    version: String,
    version_differences: Vec<&'static str>,
    omissions: Vec<&'static Omission>,
    other_omissions: Vec<&'static Omission>,
    warnings: Vec<Note>,
}

#[derive(Serialize)]
struct ParameterRow {
    path: &'static str,
    value: String,
    default: &'static str,
    origin: String,
    source: Vec<SourcePart>,
    confidence: &'static str,
    description: &'static str,
}

#[derive(Serialize)]
struct Note {
    location: String,
    field: String,
    text: String,
}

/// Builds the assumptions section of a report.
pub fn assumptions_section(report: &Report) -> AssumptionsSection {
    let plan = &report.plan;
    let defaults = Parameters::default();
    let mut changed = Vec::new();
    let mut groups: Vec<(String, Vec<ParameterRow>)> = Vec::new();
    for declared in DECLARATIONS {
        let parameter = parameter_row(plan, declared);
        if plan.parameters.get(declared.path) != defaults.get(declared.path) || !parameter.origin.is_empty() {
            changed.push(parameter);
            continue;
        }
        let group = declared.path.split('.').next().unwrap_or_default();
        match groups.last_mut() {
            Some((last, members)) if last == group => members.push(parameter),
            _ => groups.push((group.to_owned(), vec![parameter])),
        }
    }
    let mut warnings = notes_of_kind(plan, NoteKind::Warning);
    warnings.extend(summary::recording_warnings(report).into_iter().map(|text| Note {
        location: String::new(),
        field: "simulation".to_owned(),
        text: harmless(&text),
    }));
    let (omissions, other_omissions) = partition_unmodeled_features(report);
    AssumptionsSection {
        changed,
        groups,
        count: DECLARATIONS.len(),
        confidence: [Confidence::Documented, Confidence::Measured, Confidence::Inferred].map(|confidence| {
            (
                confidence_label(confidence),
                DECLARATIONS.iter().filter(|declared| declared.confidence == confidence).count(),
            )
        }),
        applied_defaults: notes_of_kind(plan, NoteKind::Filled),
        not_modelled: notes_of_kind(plan, NoteKind::NotModelled),
        version: format!("{}.{}", plan.cluster.version.major, plan.cluster.version.minor),
        version_differences: summary::version_differences(plan),
        omissions,
        other_omissions,
        warnings,
    }
}

fn parameter_row(plan: &Plan, declared: &Declaration) -> ParameterRow {
    let origin = plan.settings.iter().rev().find(|setting| setting.path == declared.path);
    ParameterRow {
        path: declared.path,
        value: harmless(&plan.parameters.get(declared.path).unwrap_or_default()),
        default: declared.default,
        origin: origin.map(|setting| harmless(&setting.origin)).unwrap_or_default(),
        source: declared.source_parts(),
        confidence: confidence_label(declared.confidence),
        description: declared.governs,
    }
}

fn confidence_label(confidence: Confidence) -> &'static str {
    match confidence {
        Confidence::Documented => "documented",
        Confidence::Measured => "measured",
        Confidence::Inferred => "inferred",
    }
}

fn notes_of_kind(plan: &Plan, kind: NoteKind) -> Vec<Note> {
    let matching = plan.notes.iter().filter(|note| note.kind == kind);
    matching
        .map(|note| Note { location: harmless(&note.place), field: harmless(&note.field), text: harmless(&note.text) })
        .collect()
}
