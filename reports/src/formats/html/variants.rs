//! The variants section of the HTML report. It shows every metric for the base plan and for each variant, with the
//! variant's difference from the base plan.

use crate::diagnosis::variants::Row;
use crate::diagnosis::{Report, variants as side_by_side};
use crate::results::text::harmless;
use crate::results::{VariantFindings, summary};
use serde::Serialize;
use sim_eks::Model;
use sim_eks::record::TimelineEvent;

#[derive(Serialize)]
pub struct VariantsSection {
    names: Vec<String>,
    objectives: Option<Vec<String>>,
    /// The rows of the table of key metrics.
    key_metrics: Vec<Row>,
    all_metrics: Vec<Row>,
    details: Vec<VariantDetails>,
}

/// The settings that a variant changes, and the major events of its timeline.
#[derive(Serialize)]
struct VariantDetails {
    name: String,
    settings: Vec<String>,
    milestones: Vec<(String, String)>,
}

/// The maximum number of rows in the table of key metrics.
const KEY_ROWS_MAX: usize = 12;
/// The maximum number of timeline events that are listed for each variant.
const MILESTONES_MAX: usize = 12;

/// Builds the variants section; `None` if the plan has no variants.
pub fn variants_section(report: &Report) -> Option<VariantsSection> {
    let results = &report.document;
    (!results.variants.is_empty()).then(|| VariantsSection {
        names: side_by_side::names(results),
        objectives: side_by_side::objectives(results),
        key_metrics: side_by_side::key_rows(results, KEY_ROWS_MAX),
        all_metrics: side_by_side::all_rows(results),
        details: all_variant_details(report),
    })
}

fn all_variant_details(report: &Report) -> Vec<VariantDetails> {
    let model = report.model();
    report
        .variants
        .iter()
        .zip(model.variant_models())
        .map(|(results, variant_model)| variant_details(&model, results, &variant_model))
        .collect()
}

fn variant_details(base: &Model, results: &VariantFindings, variant_model: &Model) -> VariantDetails {
    let milestone = |event: &TimelineEvent| {
        (
            summary::format_time_since_first_fault(&variant_model.plan, &variant_model.objects, event),
            harmless(&event.text),
        )
    };
    VariantDetails {
        name: harmless(&results.name),
        settings: base.differences(variant_model).iter().map(|text| harmless(text)).collect(),
        milestones: summary::select_major_events(&results.timeline, MILESTONES_MAX).iter().map(milestone).collect(),
    }
}
