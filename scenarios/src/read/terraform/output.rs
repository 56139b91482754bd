//! Collects the objects and diagnostics that result from translating Terraform resources.

use super::inventory::InventoryEntry;
use super::observed_objects::{self, ObservedObjects};
use super::{DeclaredObject, TranslatedObject};
use crate::read::fields::json_to_node;
use crate::read::releases::Release;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::terraform_addresses::TerraformAddresses;
use crate::text::yaml::Node;
use serde_json::{Value, json};
use sim_eks::objects::DiagnosticKind;
use sim_eks::quantity::counted;

pub(super) struct TranslationOutput<'a> {
    pub observed: &'a ObservedObjects,
    pub diagnostics: &'a mut Diagnostics,
    pub addresses: TerraformAddresses,
    /// The numbers of the files that are plans.
    pub plan_files: Vec<u32>,
    pub has_unknown_routes: bool,
    pub releases: Vec<Release>,
    objects: Vec<TranslatedObject>,
    /// The synthetic line numbers of the Terraform resources that are overridden by an object in another input file.
    overridden_resource_lines: Vec<crate::tables::tree::Line>,
}

impl<'a> TranslationOutput<'a> {
    pub fn new(observed: &'a ObservedObjects, diagnostics: &'a mut Diagnostics) -> Self {
        let (addresses, plan_files, objects, replaced) = Default::default();
        TranslationOutput {
            observed,
            diagnostics,
            addresses,
            plan_files,
            has_unknown_routes: false,
            releases: Vec::new(),
            objects,
            overridden_resource_lines: replaced,
        }
    }

    /// Adds an AWS CLI response or a Kubernetes object.
    pub fn add_json_object(&mut self, source: &InventoryEntry, object: &Value) {
        self.add_yaml_object(source, json_to_node(object));
    }

    /// Adds an AWS CLI response whose list, named `list`, contains only `item`.
    pub fn add_aws_list_item(&mut self, source: &InventoryEntry, list: &str, item: Value) {
        self.add_json_object(source, &json!({ list: [item] }));
    }

    pub fn add_yaml_object(&mut self, source: &InventoryEntry, mut object: Node) {
        self.addresses.insert(source.line, &source.address);
        if self.observed.overrides(&object) {
            return self.overridden_resource_lines.push(source.line);
        }
        object.set_line_recursively(source.line.number as usize);
        self.objects.push((source.line.file, object));
    }

    /// Adds a Helm release whose manifests Terraform does not store.
    pub fn add_unrendered_release(&mut self, source: &InventoryEntry, name: &str) {
        self.addresses.insert(source.line, &source.address);
        self.releases.push(Release::of_terraform(name, source.text("namespace"), source.line));
    }

    /// Warns of an assumption or a misconfiguration that can change whether a scenario passes.
    pub fn warn(&mut self, kind: DiagnosticKind, source: &InventoryEntry, subject: &str, text: impl Into<String>) {
        let remark = self.remark(source, subject, text.into());
        self.diagnostics.warn(kind, remark.line, remark.subject, remark.text);
    }

    pub fn note_assumption(&mut self, source: &InventoryEntry, subject: &str, text: impl Into<String>) {
        let remark = self.remark(source, subject, text.into());
        self.diagnostics.applied_defaults.push(remark);
    }

    fn remark(&mut self, source: &InventoryEntry, subject: &str, text: String) -> Message {
        self.addresses.insert(source.line, &source.address);
        Message { line: source.line, subject: subject.to_owned(), text }
    }

    pub fn is_empty(&self) -> bool {
        self.objects.is_empty() && self.overridden_resource_lines.is_empty()
    }

    /// Returns the kinds of the Kubernetes objects added so far.
    pub fn kinds(&self) -> impl Iterator<Item = &str> {
        self.objects.iter().filter_map(|(_, object)| observed_objects::text(object, &["kind"]))
    }

    /// Adds an object in which a Terraform resource has been merged with its counterpart from another input file.
    pub fn add_merged_object(&mut self, DeclaredObject { mut object, line, address }: DeclaredObject) {
        self.addresses.insert(line, &address);
        object.set_line_recursively(line.number as usize);
        self.objects.push((line.file, object));
    }

    /// Returns the translated objects and their Terraform addresses. Also reports the resources that other input files
    /// override. That report is omitted if `are_changes_merged` is true, because the planned changes are then already merged
    /// into the objects of those files.
    pub fn finish(mut self, are_changes_merged: bool) -> (Vec<TranslatedObject>, TerraformAddresses) {
        if are_changes_merged {
            self.overridden_resource_lines.clear();
        }
        let planned = self.overridden_resource_lines.iter().find(|line| self.plan_files.contains(&line.file));
        if let Some(&line) = planned.or(self.overridden_resource_lines.first()) {
            let mut text = format!(
                "other input files also describe {}, starting with this one, and their values are used",
                counted(self.overridden_resource_lines.len(), "resource")
            );
            if planned.is_some() {
                text.push_str(". To simulate the planned changes, omit those files");
                self.diagnostics.warn(DiagnosticKind::IgnoredInput, line, "Terraform", text);
            } else {
                self.diagnostics.note_assumption(line, "Terraform", text);
            }
        }
        (self.objects, self.addresses)
    }
}
