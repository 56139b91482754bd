//! Terraform and OpenTofu plans and states, translated into the AWS CLI responses and Kubernetes objects that the other importers
//! read.
//!
//! ```text
//!   file --formats, reading, allowed--> resources --references--> with ids --inventory--> all root modules, joined by id
//!        --clusters, node_groups, network, security_groups, databases, kubernetes--> objects --observed--> those that count
//! ```
//!
//! For a comparison, `prior` gives the state that a plan starts from, and `changes` pairs the resources of two sides.
//!
//! These files hold secrets. Only the attributes in [`allowed`] are kept, and no error quotes a value.

mod allowed;
mod changes;
mod clusters;
mod databases;
mod digest;
mod formats;
mod helm;
mod inventory;
mod kubernetes;
mod network;
mod network_acls;
mod node_groups;
mod observed;
mod output;
mod prior;
mod reading;
mod references;
mod resources;
mod routes;
mod security_groups;
mod user_data;

use crate::diagnostics::{Diagnostics, Remark};
use crate::scenario::addresses::Addresses;
use crate::scenario::tree::Line;
use crate::yaml::Node;
pub(super) use changes::{NewNodes, ResourceChange, compare, leave_to_sides};
pub(super) use formats::{BINARY_PLAN, SOURCE, is_source, near_miss};
use inventory::Inventory;
use observed::Observed;
pub(super) use observed::{Identity, RESPONSES, identities, is_workload, text as text_in};
use output::Output;
pub(super) use prior::Action;
pub(super) use reading::{Document, read};
use std::collections::BTreeMap;

/// The Terraform files so far, and what the other files say about the same things.
#[derive(Debug, Default)]
pub(super) struct Terraform {
    documents: Vec<(u32, Document)>,
    observed: Observed,
    /// For a side of a comparison, the objects that combine a changed resource with what other files describe.
    merged: Option<Vec<Declared>>,
}

/// The object that a resource stands for.
#[derive(Clone, Debug)]
pub(super) struct Declared {
    pub object: Node,
    pub line: Line,
    pub address: String,
}

/// An object that stands for a resource, and the number of that resource's file.
pub(super) type Translated = (u32, Node);

impl Terraform {
    pub fn take(&mut self, file: u32, document: Document) {
        self.documents.push((file, document));
    }

    /// Notes an object of another file. It replaces the resource that declares the same thing.
    pub fn observe(&mut self, object: &Node) {
        self.observed.note(object);
    }

    /// The number of plans and states.
    pub fn count(&self) -> u64 {
        self.documents.len() as u64
    }

    /// Makes this a side of a comparison. `merged` replaces the resources that declare the same things.
    pub fn reconcile(&mut self, merged: Vec<Declared>) {
        merged.iter().for_each(|declared| self.observed.note(&declared.object));
        self.merged = Some(merged);
    }

    /// The objects of all resources, also of those that other files describe. There are none if no cluster can be chosen.
    pub fn declared(self) -> BTreeMap<Identity, Declared> {
        let (objects, addresses) = self.translate(&mut Diagnostics::default());
        let declared = |(file, object): Translated| {
            let line = Line { file, ..Line::from(object.line) };
            Some((identities(&object).pop()?, Declared { address: addresses.get(line)?.to_owned(), line, object }))
        };
        objects.into_iter().filter_map(declared).collect()
    }

    /// The objects of all files, and the address behind each of their lines.
    pub fn finish(mut self, diagnostics: &mut Diagnostics) -> (Vec<Translated>, Addresses) {
        self.observed.wins = true;
        self.translate(diagnostics)
    }

    fn translate(self, diagnostics: &mut Diagnostics) -> (Vec<Translated>, Addresses) {
        let Some((first, _)) = self.documents.first() else { return Default::default() };
        let whole_file = Line { file: *first, number: 0 };
        let mut output = Output::new(&self.observed, diagnostics);
        let inventory = Inventory::new(self.documents, &mut output);
        let is_compared = self.merged.is_some();
        self.merged.into_iter().flatten().for_each(|declared| output.add_merged(declared));
        match clusters::choose(&inventory, &self.observed) {
            Ok(cluster) => {
                network::translate(&inventory, &cluster, &mut output);
                clusters::translate(&inventory, &cluster, &mut output);
                let attached = node_groups::translate(&inventory, &cluster, &mut output);
                security_groups::translate(&inventory, &cluster, &attached, &mut output);
                databases::translate(&inventory, &mut output);
                kubernetes::translate(&inventory, &cluster, &mut output);
                helm::translate(&inventory, &cluster, &mut output);
            }
            Err((file, text)) => {
                output.diagnostics.refused.push(Remark { line: Line { file, number: 0 }, about: String::new(), text });
            }
        }
        if !is_compared && output.is_empty() && output.diagnostics.refused.is_empty() {
            let text = "expected an EKS cluster, a VPC or a database, found none of them; pass the plan or state of the \
                        root module that has aws_eks_cluster";
            let remarks = if self.observed.is_empty() {
                &mut output.diagnostics.refused
            } else {
                &mut output.diagnostics.warnings
            };
            remarks.push(Remark { line: whole_file, about: "resources".to_owned(), text: text.to_owned() });
        }
        output.finish(is_compared)
    }
}

/// The resources of a plan or state.
#[cfg(test)]
fn root_of(text: &str) -> resources::RootModule {
    let documents = read(std::path::Path::new("plan.json"), text.as_bytes(), None);
    documents.unwrap_or_else(|error| panic!("{error}")).remove(0).root
}
