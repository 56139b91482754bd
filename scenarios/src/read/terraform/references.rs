//! Resolves the references in a Terraform plan to resources whose IDs are unknown until apply.
//!
//! Each resource that a plan creates gets a placeholder ID. An attribute that refers to such a resource is unknown in
//! the plan. This module fills in the attribute by following the references in the plan's `configuration`.
//!
//! `configuration` omits locals, dynamic blocks, functions and arithmetic, so a reference may lead to several candidate
//! resources. Each choice among candidates is reported as an assumption.

mod assumptions;
mod attributes;
mod candidates;
mod known_modules;
mod modules;
mod placeholders;
mod region;
mod search;
mod syntax;
#[cfg(test)]
mod tests;
mod value_selection;

use super::resources::{Resource, ResourceMode, ResourceWarning, RootModule};
use attributes::{AttributeLocation, REFERENCE_ATTRIBUTES, ReferenceAttribute};
use modules::ModuleTree;
use placeholders::ResourceIds;
use search::ReferenceSearch;
use serde_json::Value;
use sim_eks::list_format::{ListStyle, short_list};
use sim_kernel::{CompactSort, SortedMap};
use value_selection::Resolution;

/// The maximum number of references and candidates that are examined per plan. A resource needs a few dozen.
const MAX_SEARCH_STEPS: usize = 3_000_000;

/// The maximum number of names in a list in a warning, such as the addresses of other affected resources.
const MAX_LISTED_ADDRESSES: usize = 3;

/// Gives each resource that the plan creates a placeholder `id` that starts with `prefix`, and fills in the attributes
/// that refer to such a resource. Returns the assumptions that were made.
pub(super) fn resolve(root: &mut RootModule, prefix: &str) -> Vec<ResourceWarning> {
    let RootModule { resources, configuration, variables, .. } = root;
    let mut modules = ModuleTree::new(resources, configuration, variables);
    let mut findings = AssumptionWarnings::default();
    region::fill_cluster_regions(resources, &modules);
    let mut ids = ResourceIds::assign(resources, prefix);
    if ids.has_placeholders() {
        let mut steps_left = MAX_SEARCH_STEPS;
        for link in REFERENCE_ATTRIBUTES {
            let search = ReferenceSearch::new(&mut modules, resources, &ids, link.target_kind, &mut steps_left);
            for (index, location, resolution) in resolve_attribute(link, search) {
                apply_resolution(&mut resources[index], &location, resolution, &mut findings);
            }
            ids.assign_vpc_default_ids(resources, link);
        }
        ids.fill_cluster_vpcs(resources);
    }
    findings.into_list()
}

/// Resolves the attribute `link` in every resource in which the attribute is unknown until apply. Returns one entry per
/// value: the index of the resource, the location of the value, and the result.
fn resolve_attribute(
    link: &ReferenceAttribute,
    mut search: ReferenceSearch<'_, '_>,
) -> Vec<(usize, AttributeLocation, Resolution)> {
    let mut resolutions = Vec::new();
    for (index, resource) in search.resources.iter().enumerate() {
        if resource.mode == ResourceMode::Managed && link.referring_types.contains(&resource.type_name.as_str()) {
            for location in link.unknown_locations(resource, search.ids.is_created_by_plan(index)) {
                let resolution = value_selection::choose_value(&mut search, index, link, &location);
                resolutions.push((index, location, resolution));
            }
        }
    }
    resolutions
}

fn apply_resolution(
    resource: &mut Resource,
    location: &AttributeLocation,
    resolution: Resolution,
    findings: &mut AssumptionWarnings,
) {
    let finding = match resolution {
        Resolution::Resolved { value, assumption } => {
            location.set(resource, value);
            assumption
        }
        Resolution::Unset => {
            location.set(resource, Value::Null);
            None
        }
        Resolution::Unknown { reason } => reason.map(str::to_owned),
    };
    if let Some(text) = finding {
        findings.add(&resource.address, text);
    }
}

/// The warnings about assumptions. Maps each message to the addresses of the affected resources, so resources with the
/// same message share one warning.
#[derive(Default)]
struct AssumptionWarnings(SortedMap<String, Vec<String>>);

impl AssumptionWarnings {
    fn add(&mut self, address: &str, text: String) {
        self.0.entry(text).or_default().push(address.to_owned());
    }

    fn into_list(self) -> Vec<ResourceWarning> {
        let finding = |(mut text, mut addresses): (String, Vec<String>)| {
            addresses.compact_sort();
            addresses.dedup();
            let address = addresses.remove(0);
            if !addresses.is_empty() {
                text += &format!(". This also applies to {}", format_name_list(&addresses));
            }
            ResourceWarning { address, text }
        };
        self.0.into_iter().map(finding).collect()
    }
}

/// Lists the first names and counts the rest: `a, b, c and 4 more`.
fn format_name_list<T: AsRef<str>>(names: &[T]) -> String {
    short_list(names, MAX_LISTED_ADDRESSES, ListStyle::And)
}
