//! Decides whether the Terraform source of the input is used.
//!
//! Any other description of the cluster outranks it. Source that gives no valid cluster is left out, and the rest of the
//! input is judged without it.

use super::Importer;
use crate::load::validate_at_rest;
use crate::read::files::InputItem;
use crate::read::terraform::{PlanOrState, SourceGap, SourceRoot, is_workload_kind, object_identities, text_in};
use crate::tables::diagnostics::FolderNotes;
use crate::tables::import_notes::SKIPPED_FILE_PLACE;
use crate::tables::tree;
use crate::text::problem::{INVENTORY_FIELD, InputError, InputErrors};
use crate::text::yaml::Node;
use sim_eks::list_format::{ListStyle, short_list};
use sim_eks::objects::{Defect, DefectKind, Diagnostic, DiagnosticKind, Severity};
use sim_kernel::Digest;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What each diagnostic about source starts with.
pub const FIELD: &str = "Terraform source";

#[derive(Clone, Default)]
pub(crate) struct SourceRoots {
    /// The root modules, by file number.
    pub roots: Vec<(u32, Arc<SourceRoot>)>,
    /// Whether other input describes the cluster.
    pub is_outranked: bool,
    has_other_input: bool,
}

impl SourceRoots {
    /// Notes an item of the other input.
    pub fn record(&mut self, item: &InputItem) {
        self.has_other_input = true;
        self.is_outranked |= match item {
            InputItem::Eksctl(_) => true,
            InputItem::Terraform(document) => document.describes_cluster(),
            InputItem::Object(object) => match text_in(object, &["kind"]) {
                Some(kind) => kind == "Node",
                None => object.peek("cluster").or(object.peek("nodegroup")).is_some(),
            },
            InputItem::Scenario(text) if text.contains("cluster") => tree::parse(text).is_ok_and(|it| {
                it.text("cluster").is_some() || it.get("cluster").is_some_and(|it| it.get("region").is_some())
            }),
            _ => false,
        };
    }

    pub fn digests(&self) -> Vec<Digest> {
        self.roots.iter().map(|(_, root)| root.digest).collect()
    }

    pub fn gaps(&self) -> impl Iterator<Item = &SourceGap> {
        self.roots.iter().flat_map(|(_, root)| &root.gaps)
    }

    /// Returns the documents to import, and notes what they lack, or why there are none.
    pub fn documents(&self, notes: &mut FolderNotes) -> Vec<(u32, PlanOrState)> {
        if !self.roots.iter().any(|(_, root)| root.is_of_cluster()) {
            return Vec::new();
        }
        let mut ordered = Vec::from_iter(self.roots.iter().map(|(_, root)| root).filter(|it| it.is_of_cluster()));
        ordered.extend(self.roots.iter().map(|(_, root)| root).filter(|it| !it.is_of_cluster()));
        let names = short_list(ordered.iter().map(|it| &it.description), 2, ListStyle::And);
        if self.is_outranked {
            let text = "not read, because other input describes the cluster. To judge the source, exclude that input";
            notes.diagnostics.push(Diagnostic::new(
                DiagnosticKind::SkippedFile,
                SKIPPED_FILE_PLACE,
                format!("{FIELD} in {names}"),
                text,
            ));
            return Vec::new();
        }
        let documents = Vec::from_iter(self.roots.iter().map(|(file, root)| (*file, root.document.clone())));
        // Without its nodes, a cluster would hide the weaknesses of the workloads.
        let may_lack_nodes = self.gaps().next().is_some() && !ordered.iter().any(|it| it.has_compute());
        let has_cluster = !may_lack_nodes && ordered.iter().any(|it| !it.clusters.is_empty());
        let errors = match ordered.iter().filter(|it| !it.clusters.is_empty()).count() {
            1 if may_lack_nodes => Some(InputError::new(Path::new(FIELD), 0, "", "none of its nodes are known").into()),
            _ if !has_cluster => None,
            1 => validate(&documents).err(),
            _ => Some(
                InputError::new(Path::new(FIELD), 0, "", "there are several; pass one root module, and its --var-file")
                    .into(),
            ),
        };
        let is_used = has_cluster && errors.is_none();
        let mut gaps = Vec::from_iter(ordered.iter().flat_map(|root| &root.gaps));
        // Nothing else is worth fixing before the source can be read.
        if gaps.iter().any(|it| it.is_unread && it.may_hide_cluster) && !is_used {
            gaps.retain(|it| it.is_unread);
        }
        for gap in gaps {
            let kind =
                if is_used || !gap.is_unread { DiagnosticKind::UnknownSetting } else { DiagnosticKind::UnreadCluster };
            let diagnostic = Diagnostic::new(kind, &gap.place, FIELD, &gap.text).about(&gap.object);
            let settings = if is_used { gap.settings.clone() } else { Vec::new() };
            let diagnostic = Diagnostic { settings, commands: Vec::from_iter(gap.command.clone()), ..diagnostic };
            notes.diagnostics.extend((!notes.diagnostics.contains(&diagnostic)).then_some(diagnostic));
        }
        if let Some(InputError { field, problem, .. }) = errors.as_ref().and_then(|it| it.0.first()) {
            let field = if field.is_empty() { String::new() } else { format!("{field}: ") };
            let text = format!("the cluster of {names} is not simulated: {field}{problem}");
            notes
                .diagnostics
                .push(Diagnostic::new(DiagnosticKind::UnreadCluster, "", FIELD, text).about("terraform/unread"));
        }
        if !is_used {
            return Vec::new();
        }
        for text in ordered.iter().flat_map(|root| &root.assumptions) {
            notes.diagnostics.push(Diagnostic::new(DiagnosticKind::AppliedDefault, "", FIELD, text));
        }
        notes.add_chosen(&format!("Terraform in {names}"));
        notes.variable_files.extend(ordered.iter().rev().flat_map(|root| root.variable_files.clone()));
        documents
    }

    /// Fails if source that is not used was the only input. `notes` must have the reasons.
    pub fn check_has_other_input(&self, place: &Path, notes: &FolderNotes) -> Result<(), InputError> {
        if self.has_other_input || self.roots.is_empty() {
            return Ok(());
        }
        let mut text = "no cluster could be read from the Terraform source".to_owned();
        for Diagnostic { place, text: reason, .. } in notes.diagnostics.iter().filter(|it| it.field == FIELD) {
            text += &format!("\n  {place}{}{reason}", if place.is_empty() { "" } else { ": " });
        }
        Err(InputError::new(place, 0, INVENTORY_FIELD, text))
    }
}

/// Returns what keeps a workload from a miss, if it was rendered without some of its values.
pub(super) fn gap_of_workload(object: &Node, unknown_values: &str) -> Option<Defect> {
    let (_, name) = object_identities(object).pop().filter(|(kind, _)| is_workload_kind(kind))?;
    let text = format!("{name} is not judged, because it depends on the values of {unknown_values}");
    Some(Defect::new(DefectKind::ModelGap, name, Severity::Open, text))
}

fn validate(documents: &[(u32, PlanOrState)]) -> Result<(), InputErrors> {
    let mut importer = Importer::default();
    for (file, (_, document)) in (1..).zip(documents) {
        importer.terraform.add_document(file, document.clone());
    }
    let mut imported = importer.finish(vec![PathBuf::from(FIELD); documents.len()], None)?;
    imported.missing_workloads_error = None;
    validate_at_rest(&imported)
}
