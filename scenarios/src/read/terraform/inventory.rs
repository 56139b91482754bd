//! An index of the resources of all Terraform root modules, by type and ID.

use super::output::TranslationOutput;
use super::parser::PlanOrState;
use super::references;
use super::resources::{InstanceKey, Resource, ResourceMode};
use crate::tables::tree::Line;
use sim_eks::objects::DiagnosticKind;
use sim_kernel::SortedMap;
use std::ops::Deref;

/// A Terraform resource with a synthetic line number. Messages print the resource's address in place of that number.
#[derive(Debug)]
pub(super) struct InventoryEntry {
    pub line: Line,
    resource: Resource,
}

#[derive(Debug, Default)]
pub(super) struct Inventory {
    by_type: SortedMap<String, ResourcesOfType>,
    /// The previous versions of the routes, rules, attachments and NAT gateways that a plan deletes or changes.
    pub stale_resources: Vec<InventoryEntry>,
    /// Whether any `aws_ec2_tag` resource sets a tag that Kubernetes controllers read. The importer does not track
    /// which resource gets the tag, so any subnet may have it.
    pub has_ec2_tag_resources: bool,
    /// Whether there is any `aws_autoscaling_group_tag` resource. Any Auto Scaling group may have its tag.
    pub has_separate_group_tags: bool,
    /// The number of the file that was passed as `FILE#ADDRESS`, and the `ADDRESS` part, which selects a cluster.
    pub cluster_selector: Option<(u32, String)>,
}

#[derive(Debug, Default)]
struct ResourcesOfType {
    entries: Vec<InventoryEntry>,
    /// The index in `entries` of each resource, by ARN or ID.
    by_id: SortedMap<String, usize>,
}

impl Deref for InventoryEntry {
    type Target = Resource;

    fn deref(&self) -> &Resource {
        &self.resource
    }
}

impl InventoryEntry {
    /// Returns the resource's ID, or its address if it has no ID yet.
    pub fn id(&self) -> &str {
        self.text("id").unwrap_or(&self.address)
    }

    pub fn is_managed(&self) -> bool {
        self.mode == ResourceMode::Managed
    }

    /// Returns a short name: the innermost `for_each` key, or the name of the resource or of its module.
    pub fn short_name(&self) -> String {
        let indexes = [&self.index].into_iter().chain(self.module_path.last().map(|step| &step.index));
        let key =
            indexes.flatten().find_map(|index| if let InstanceKey::ForEach(key) = index { Some(key) } else { None });
        let module_name = self.module_path.last().filter(|_| self.name == "this").map(|step| &step.name);
        key.or(module_name).unwrap_or(&self.name).clone()
    }

    /// Returns a sort key that is greater for more closely related resources. The key holds whether both resources are
    /// in the same file, and the length of their common module path.
    pub fn module_proximity(&self, other: &InventoryEntry) -> (bool, usize) {
        let shared = self.module_path.iter().zip(&other.module_path).take_while(|(step, other)| step == other).count();
        if self.line.file == other.line.file { (true, shared) } else { (false, 0) }
    }
}

impl Inventory {
    pub fn new(documents: Vec<(u32, PlanOrState)>, output: &mut TranslationOutput<'_>) -> Inventory {
        let mut inventory = Inventory::default();
        // Number the resources from line 2, because line 1 is reserved for values without a source position.
        let mut number = 1;
        let has_several_plans = documents.iter().filter(|(_, document)| document.is_plan).count() > 1;
        for (position, (file, mut document)) in (1..).zip(documents) {
            let mut warnings_by_address: SortedMap<String, Vec<String>> = SortedMap::new();
            if document.is_plan {
                output.plan_files.push(file);
                // A resource that a plan creates gets its address as a placeholder ID. Two plans may use the same
                // address, so add a short prefix per plan.
                let prefix = if has_several_plans { format!("plan{position}-") } else { String::new() };
                for finding in references::resolve(&mut document.root_module, &prefix) {
                    warnings_by_address.entry(finding.address).or_default().push(finding.text);
                }
            }
            for address in document.unsimulated_digests.keys() {
                let type_name = super::allow_list::unsimulated_type_in_address(address);
                inventory.has_ec2_tag_resources |= type_name == "aws_ec2_tag";
                inventory.has_separate_group_tags |= type_name == "aws_autoscaling_group_tag";
            }
            if document.is_partial {
                let text = "the plan is incomplete, as with -target, so resources may be missing".to_owned();
                output.diagnostics.warn(DiagnosticKind::MissingInput, Line { file, number: 0 }, "plan", text);
            }
            for resource in document.root_module.resources {
                number += 1;
                let entry = InventoryEntry { line: Line { file, number }, resource };
                output.addresses.source_lines.extend(entry.source.clone().map(|lines| (entry.line, lines)));
                for path in entry.source.iter().flat_map(|it| &it.ignored_edits) {
                    output.warn(
                        DiagnosticKind::IgnoredInput,
                        &entry,
                        path,
                        "the edit has no effect, because of ignore_changes",
                    );
                }
                for path in entry.source.iter().flat_map(|it| &it.kept_values) {
                    let text = "it keeps its value when it is omitted, but would have the default in a new resource";
                    output.warn(DiagnosticKind::IgnoredInput, &entry, path, text);
                }
                for text in warnings_by_address.remove(&entry.address).unwrap_or_default() {
                    output.warn(DiagnosticKind::Assumption, &entry, "references", text);
                }
                inventory.by_type.entry(entry.type_name.clone()).or_default().add(entry);
            }
            for resource in document.stale_resources {
                number += 1;
                inventory.stale_resources.push(InventoryEntry { line: Line { file, number }, resource });
            }
            if let Some(selector) = document.cluster_selector {
                output.addresses.cluster_selectors.insert(file, selector.clone());
                inventory.cluster_selector = Some((file, selector));
            }
        }
        inventory
    }

    /// Returns the resources and data sources of the space-separated `types`.
    pub fn entries_of_types(&self, types: &'static str) -> impl Iterator<Item = &InventoryEntry> + Clone {
        types.split_whitespace().filter_map(|name| self.by_type.get(name)).flat_map(|group| &group.entries)
    }

    pub fn find_by_id(&self, types: &str, id: &str) -> Option<&InventoryEntry> {
        let mut groups = types.split_whitespace().filter_map(|name| self.by_type.get(name));
        groups.find_map(|group| Some(&group.entries[*group.by_id.get(id)?]))
    }
}

impl ResourcesOfType {
    /// Adds an entry. If two entries describe the same AWS object, a managed resource wins over a data source.
    /// Otherwise the later entry wins.
    fn add(&mut self, entry: InventoryEntry) {
        // A cluster's ID is its name, which is unique only within a Region and account, so prefer the ARN.
        let id = entry.text("arn").unwrap_or(entry.id()).to_owned();
        let is_identified = entry.type_name.starts_with("aws_") && entry.get("id").is_some();
        match self.by_id.get(&id).filter(|_| is_identified) {
            Some(&known) if entry.is_managed() || !self.entries[known].is_managed() => self.entries[known] = entry,
            Some(_) => {}
            None => {
                self.by_id.insert(id, self.entries.len());
                self.entries.push(entry);
            }
        }
    }
}
