//! Reads variants, which are modified copies of a scenario that run side by side. A variant's keys are merged into the
//! scenario's TOML tree, and the result is resolved like any other scenario.

use crate::tables::fields::{Errors, Fields};
use crate::tables::set_overrides::{self, KeyOverride};
use crate::tables::tree::{Item, Line, Node};
use crate::tables::variant_lists::{DroppedEntries, dropped_entries, merge_lists};
use crate::text::problem::{InputError, quoted};
use sim_eks::objects::{Diagnostic, DiagnosticKind};
use sim_eks::plan::{Network, Note, NoteKind, Plan, Variant};
use std::collections::BTreeMap;

/// The maximum number of variants. More variants are hard to compare side by side, so they call for a parameter sweep.
const VARIANTS_MAX: usize = 8;

/// A variant merged with its base scenario, as a TOML tree that is not validated yet.
pub(crate) struct VariantSource {
    pub name: String,
    pub tree: Item,
    /// The tree to use if `tree` turns out to be invalid. Here the variant's lists replace the scenario's lists,
    /// instead of being merged with them by entry name.
    pub fallback_tree: Option<Item>,
    /// The file and line that define the variant, for messages.
    source_position: String,
    /// The key path of the variant, such as `variants[0]`, for messages.
    key_path: String,
    /// Whether the variant uses the scenario's faults and changes.
    pub inherits_faults_and_changes: bool,
    /// The metrics on which the variant has its own objectives.
    objective_metrics: Vec<String>,
}

impl VariantSource {
    /// Applies the `--set` overrides to this variant. An override that does not fit the variant is skipped.
    pub fn apply_overrides(&mut self, keys: &[KeyOverride], line: Line) {
        let trees = std::iter::once(&mut self.tree).chain(&mut self.fallback_tree);
        for tree in trees {
            set_overrides::apply(tree, keys, line);
            super::objectives::resolve_conditional_objectives(tree);
        }
    }

    /// Builds the variant from its resolved plan. Each objective that the variant itself defines is labelled with the
    /// variant's name.
    pub fn build_variant(&self, mut plan: Plan) -> Variant {
        for objective in
            plan.objectives.iter_mut().filter(|objective| self.objective_metrics.contains(&objective.measure))
        {
            objective.text = format!("{} in the variant {}", objective.text, quoted(&self.name));
            objective.variant = Some(self.name.clone());
        }
        Variant { name: self.name.clone(), plan }
    }

    /// Returns the warning that the variant's lists could not be merged with the scenario's.
    pub fn merge_failure_warning(&self, error: &InputError) -> Diagnostic {
        let text = format!(
            "the lists of the variant {} replace the scenario's lists because merging them fails: {}: {}",
            quoted(&self.name),
            error.field,
            error.problem
        );
        Diagnostic::new(DiagnosticKind::RunSetup, self.source_position.clone(), self.key_path.clone(), text)
    }
}

/// The plan that is being resolved: the base scenario or a variant.
pub(crate) enum PlanRole<'a> {
    /// The base scenario, with its resolved variants.
    Scenario(&'a [Variant]),
    /// A variant, with the source that it is resolved from.
    Variant(&'a VariantSource),
}

impl PlanRole<'_> {
    /// Returns whether to accept a fault's target, such as a NAT gateway. `has` tests whether a network contains the
    /// target.
    ///
    /// The base scenario also accepts a target that exists only in a variant. A variant that inherits the scenario's
    /// faults accepts any target, because the fault may be meant for the base scenario or for another variant.
    pub fn accepts_fault_target(&self, network: &Network, has: impl Fn(&Network) -> bool) -> bool {
        has(network)
            || match self {
                PlanRole::Scenario(variants) => variants.iter().any(|variant| has(&variant.plan.cluster.network)),
                PlanRole::Variant(variant) => variant.inherits_faults_and_changes,
            }
    }
}

/// Reads the variants and merges each one with the scenario. Invalid variants are skipped. If the user provides the
/// cluster (`is_user_cluster`), variants that change the cluster are skipped too.
pub(crate) fn read(
    file: &Fields,
    tree: &Item,
    is_user_cluster: bool,
    notes: &mut Vec<Diagnostic>,
    errors: &mut Errors,
) -> Vec<VariantSource> {
    let tables = file.tables("variants").map_or(&[][..], Vec::as_slice);
    if tables.is_empty() {
        return Vec::new();
    }
    if tables.len() > VARIANTS_MAX {
        errors.add(
            file.line_of("variants"),
            "variants",
            format!("expected at most {VARIANTS_MAX} variants, found {}", tables.len()),
        );
        return Vec::new();
    }
    let scenario = without_keys(tree, &["base", "base_label", "variants"]);
    let mut taken: Vec<&String> = file.text("base").into_iter().collect();
    let mut sources = Vec::new();
    for (table, overrides) in tables.iter().zip(tree.list("variants").unwrap_or_default()) {
        let Some(name) = table.text("name") else { continue };
        check_variant(table, overrides, name, &taken, errors);
        taken.push(name);
        if is_user_cluster && table.has("cluster") {
            let place = errors.format_position(table.line_of("cluster"));
            let text = format!(
                "the variant {} is skipped because it changes the cluster, and your own cluster is used",
                quoted(name)
            );
            notes.push(Diagnostic::new(DiagnosticKind::RunSetup, place, table.key_path("cluster"), text));
        } else if !errors.has_error_under(&table.path) {
            let overrides = without_keys(overrides, &["name", "label"]);
            // If the variant has its own objectives, leave out the scenario's objectives here. `attach_to_base_plan`
            // adds them after both plans are resolved.
            let scenario = without_keys(&scenario, if table.has("objectives") { &["objectives"] } else { &[] });
            let completed = merge_lists(&overrides, &scenario);
            let dropped = dropped_entries(&completed, &scenario).into_iter();
            notes.extend(dropped.map(|dropped| dropped_entries_note(dropped, name, table, errors)));
            let inherits_steps = !table.has("faults") && !table.has("changes");
            sources.push(VariantSource {
                name: name.clone(),
                tree: scenario.overridden_by(&completed),
                fallback_tree: (completed != overrides).then(|| scenario.overridden_by(&overrides)),
                source_position: errors.format_position(table.line),
                key_path: table.path.clone(),
                inherits_faults_and_changes: inherits_steps,
                objective_metrics: super::flattened_entries(table, "objectives")
                    .iter()
                    .map(|leaf| leaf.path.clone())
                    .collect(),
            });
        }
    }
    sources
}

/// Returns a note that lists the scenario's entries that are missing from a variant.
fn dropped_entries_note(dropped: DroppedEntries, variant: &str, table: &Fields, errors: &Errors) -> Diagnostic {
    let (kind, hint) = match dropped.is_workload_or_traffic {
        true => (DiagnosticKind::RunSetup, "; list them in the variant to keep them"),
        false => (DiagnosticKind::AppliedDefault, ""),
    };
    let text = format!("the variant {} drops {} from the scenario{hint}", quoted(variant), dropped.names);
    let place = errors.format_position(dropped.line);
    Diagnostic::new(kind, place, table.key_path(&dropped.list_path), text)
}

/// Returns the labels of the base scenario and of the variants, by name.
pub(crate) fn labels(file: &Fields) -> BTreeMap<String, String> {
    let mut labels = BTreeMap::new();
    for variant in file.tables("variants").into_iter().flatten() {
        if let (Some(name), Some(label)) = (variant.text("name"), variant.text("label")) {
            labels.insert(name.clone(), label.clone());
        }
    }
    if let (Some(name), Some(label)) = (file.text("base"), file.text("base_label")) {
        labels.insert(name.clone(), label.clone());
    }
    labels
}

/// Attaches the variants to the base plan. The notes of each variant move to the base plan, except for duplicates.
pub(crate) fn attach_to_base_plan(model: &mut sim_eks::Model, base: &str, mut variants: Vec<Variant>) {
    let plan = &mut model.plan;
    for (Variant { name, plan: variant }, objects) in variants.iter_mut().zip(&model.variant_objects) {
        variant.objectives.retain(|objective| objective.variant.is_some());
        variant.objectives.splice(..0, plan.objectives.iter().cloned());
        // Report a warning about a source line once, instead of once per variant.
        let is_reported = |note: &Note| {
            let is_same =
                |known: &Note| (known.kind, &known.place, &known.field) == (note.kind, &note.place, &note.field);
            note.kind == NoteKind::Warning && !note.place.is_empty() && plan.notes.iter().any(is_same)
        };
        // The note on its architecture is what defines a variant.
        let notes = variant.notes.extract_if(.., |note| super::NamedArchitecture::of_field(&note.field).is_none());
        for note in Vec::from_iter(notes.filter(|note| !plan.notes.contains(note) && !is_reported(note))) {
            let (kind, text) =
                (objects.note_kinds.of(&note), format!("{} (in the variant {})", note.text, quoted(name)));
            plan.notes.push(model.objects.note_kinds.add(&Diagnostic::new(kind, note.place, note.field, text)));
        }
    }
    if !variants.is_empty() {
        base.clone_into(&mut plan.base);
    }
    plan.variants = variants;
}

fn check_variant(table: &Fields, overrides: &Item, name: &String, taken: &[&String], errors: &mut Errors) {
    if without_keys(overrides, &["name", "label"]).entries().is_empty() {
        let problem = "the variant changes nothing; add a key such as parameters or network";
        errors.add(table.line, table.path.clone(), problem);
    }
    if taken.contains(&name) {
        let problem = format!("{} is already the name of another variant or of the base scenario", quoted(name));
        errors.add(table.line_of("name"), table.key_path("name"), problem);
    }
}

/// Returns a copy of a table without `keys`.
fn without_keys(table: &Item, keys: &[&str]) -> Item {
    let kept = table.entries().iter().filter(|entry| !keys.contains(&entry.key.as_str()));
    Item { line: table.line, node: Node::Table(kept.cloned().collect()) }
}
