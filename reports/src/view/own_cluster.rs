//! The view of a scenario that was adapted to the user's own cluster.

use super::{Importance, Note, View, sentence_format};
use crate::{Report, VerdictStatus};
use sim_eks::spec::Spec;

/// Builds the view of a run with `build`. If the scenario was adapted to the user's cluster, the view says what the
/// scenario targets or why it does not apply. Secondary variants then appear only in the detailed output.
pub(super) fn view_of(report: &Report, build: fn(&Report) -> View) -> View {
    let spec = Spec::of_plan(&report.plan);
    if let Some(reason) = spec.why_not_applicable() {
        let headline = sentence_format::capitalized(reason) + ".";
        return View { verdict: Some(VerdictStatus::Unknown), headline, tables: Vec::new(), notes: Vec::new() };
    }
    if spec.subject().is_none() && !spec.has_secondary_variants() {
        return build(report);
    }
    let mut shown = report.clone();
    shown.document.plan.notes.retain(|note| note.field != Spec::SUBJECT_FIELD);
    if spec.has_secondary_variants() {
        shown.document.plan.variants.clear();
        shown.document.variants.clear();
        shown.variant_blast_radii.clear();
    }
    let mut view = build(&shown);
    let subject = spec.subject().map(|text| Note {
        sentence_label: None,
        heading: "Tested".to_owned(),
        text: sentence_format::capitalized(&sentence_format::format_sentence(text)),
        importance: Importance::Caveat,
        warning_count: 1,
        is_pinned: true,
    });
    view.notes.splice(..0, subject);
    view
}
