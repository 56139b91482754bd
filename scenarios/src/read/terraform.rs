//! Translates Terraform and OpenTofu plans, states and source into the AWS CLI responses and Kubernetes objects that the other
//! importers read.
//!
//! 1. [`parser`] streams a file into resources, and [`references`] resolves the IDs that are unknown until apply.
//!    [`source`] gives the same resources from `.tf` files.
//! 2. [`inventory`] joins the resources of all root modules by ID.
//! 3. [`clusters`], [`node_groups`], [`network`] and the other translators convert resources into objects.
//! 4. [`observed_objects`] indexes the objects in the other input files, which override the translated objects.
//!
//! For `ekssim diff`, [`prior_state`] provides a plan's prior state, and [`changes`] pairs the resources before and
//! after the change.
//!
//! Plans and states hold secrets. Only the attributes in [`allow_list`] are kept, and no error quotes a value.
//!
//! All other attributes are reduced to a hash ([`digest`]), which shows only whether they change.
//!
//! Each resource gets a synthetic line number, so that it has a source position like any other input. Messages print
//! the resource's address in place of that number.

mod allow_list;
mod changes;
mod clusters;
mod databases;
mod digest;
mod helm_releases;
mod inventory;
mod kubernetes_manifests;
mod load_balancers;
mod network;
mod network_acls;
mod node_groups;
mod observed_objects;
mod output;
mod parser;
mod prior_state;
mod references;
mod resource_references;
mod resources;
mod routes;
mod security_groups;
mod source;
mod unsupported_formats;
mod user_data;

use super::releases::Release;
use crate::tables::diagnostics::{Diagnostics, Message};
use crate::tables::object_references::Reference;
use crate::tables::terraform_addresses::TerraformAddresses;
use crate::tables::tree::Line;
use crate::text::yaml::Node;
pub(crate) use changes::{ChangeVerb, NodeReplacement, ResourceChange, diff_resources, remove_compared_resources};
use inventory::Inventory;
use observed_objects::ObservedObjects;
pub(crate) use observed_objects::{
    ObjectIdentity, RESPONSE_ID_FIELDS, is_workload_kind, object_identities, text as text_in,
};
use output::TranslationOutput;
pub(crate) use parser::{PlanOrState, read};
pub(crate) use prior_state::Action;
pub(crate) use resources::without_root;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;
pub use source::TerraformAssignment;
pub(crate) use source::{
    ChartAddress, ChartValues, HelmRelease, OtherRoot, RootKind, RootRequest, SourceGap, SourceRoot,
    path_without_secrets, suggests_secret, with_sources,
};
pub(crate) use unsupported_formats::{BINARY_PLAN_ERROR, SOURCE_CODE_ERROR, is_source_file, unsupported_format_error};

/// The Terraform files read so far, and an index of the objects in the other input files.
#[derive(Debug, Default)]
pub(crate) struct TerraformImporter {
    documents: Vec<(u32, PlanOrState)>,
    observed_objects: ObservedObjects,
    /// The objects of the changed resources, merged with their counterparts from the running cluster. `None` unless
    /// this import is for `ekssim diff`.
    merged_objects: Option<Vec<DeclaredObject>>,
}

/// The Kubernetes object or AWS CLI response that a Terraform resource translates to.
#[derive(Clone, Debug)]
pub(crate) struct DeclaredObject {
    pub object: Node,
    pub line: Line,
    pub address: String,
}

/// A translated object, with the file number of its resource.
pub(super) type TranslatedObject = (u32, Node);

#[derive(Default)]
pub(crate) struct Translation {
    pub objects: Vec<TranslatedObject>,
    /// The Terraform addresses of the objects' synthetic line numbers.
    pub addresses: TerraformAddresses,
    pub references: Vec<Reference>,
    pub releases: Vec<Release>,
    /// Whether the routes are left out, because one of them is unknown until apply.
    pub has_unknown_routes: bool,
}

impl TerraformImporter {
    pub fn add_document(&mut self, file: u32, document: PlanOrState) {
        self.documents.push((file, document));
    }

    /// Records an object from a non-Terraform file. The object overrides a Terraform resource that declares the same
    /// object.
    pub fn record_observed_object(&mut self, object: &Node) {
        self.observed_objects.record(object);
    }

    /// The number of plans and states.
    pub fn document_count(&self) -> u64 {
        self.documents.len() as u64
    }

    /// Returns the charts of all Helm releases.
    pub fn helm_charts(&self) -> impl Iterator<Item = &str> {
        let resources = self.documents.iter().flat_map(|(_, document)| &document.root_module.resources);
        resources.filter(|resource| resource.type_name == "helm_release").filter_map(|release| release.text("chart"))
    }

    /// Marks this import as the old or the new cluster of `ekssim diff`. `merged` holds objects of the running cluster
    /// with the Terraform changes already applied. They replace the Terraform resources that declare the same objects.
    pub fn set_merged_objects(&mut self, merged: Vec<DeclaredObject>) {
        merged.iter().for_each(|declared| self.observed_objects.record(&declared.object));
        self.merged_objects = Some(merged);
    }

    /// Returns the translated objects of all resources, even if another input file describes the same object. The
    /// result is empty if no single EKS cluster can be selected.
    pub fn into_declared_objects(self) -> SortedMap<ObjectIdentity, DeclaredObject> {
        let Translation { objects, addresses, .. } = self.translate(&mut Diagnostics::default());
        let declared = |(file, object): TranslatedObject| {
            let line = Line { file, ..Line::from(object.line) };
            Some((
                object_identities(&object).pop()?,
                DeclaredObject { address: addresses.get(line)?.to_owned(), line, object },
            ))
        };
        objects.into_iter().filter_map(declared).collect()
    }

    /// Translates the resources that no other input file describes.
    pub fn finish(mut self, diagnostics: &mut Diagnostics) -> Translation {
        self.observed_objects.takes_precedence = true;
        self.translate(diagnostics)
    }

    fn translate(self, diagnostics: &mut Diagnostics) -> Translation {
        let Some((first, _)) = self.documents.first() else { return Default::default() };
        let whole_file = Line { file: *first, number: 0 };
        let mut output = TranslationOutput::new(&self.observed_objects, diagnostics);
        let inventory = Inventory::new(self.documents, &mut output);
        let is_compared = self.merged_objects.is_some();
        self.merged_objects.into_iter().flatten().for_each(|declared| output.add_merged_object(declared));
        match clusters::select_cluster(&inventory, &self.observed_objects) {
            Ok(cluster) => {
                network::translate(&inventory, &cluster, &mut output);
                clusters::translate(&inventory, &cluster, &mut output);
                let attached = node_groups::translate(&inventory, &cluster, &mut output);
                security_groups::translate(&inventory, &cluster, &attached, &mut output);
                load_balancers::translate(&inventory, &mut output);
                databases::translate(&inventory, &mut output);
                kubernetes_manifests::translate(&inventory, &cluster, &mut output);
                helm_releases::translate(&inventory, &cluster, &mut output);
            }
            Err((file, text)) => {
                output.diagnostics.errors.push(Message {
                    line: Line { file, number: 0 },
                    subject: String::new(),
                    text,
                });
            }
        }
        if !is_compared && output.is_empty() && output.diagnostics.errors.is_empty() {
            let text = "expected an EKS cluster, a VPC or a database, found none of them; pass the plan or state of the \
                        root module that has aws_eks_cluster";
            if self.observed_objects.is_empty() {
                output.diagnostics.errors.push(Message {
                    line: whole_file,
                    subject: "resources".to_owned(),
                    text: text.to_owned(),
                });
            } else {
                output.diagnostics.warn(DiagnosticKind::IgnoredInput, whole_file, "resources", text);
            }
        }
        let (has_unknown_routes, releases) = (output.has_unknown_routes, std::mem::take(&mut output.releases));
        let (objects, addresses) = output.finish(is_compared);
        Translation {
            objects,
            addresses,
            references: resource_references::list(&inventory),
            releases,
            has_unknown_routes,
        }
    }
}

/// Parses a plan or state, and returns its root module.
#[cfg(test)]
fn parse_root_module(text: &str) -> resources::RootModule {
    let documents = read(std::path::Path::new("plan.json"), text.as_bytes(), None);
    documents.unwrap_or_else(|error| panic!("{error}")).remove(0).root_module
}
