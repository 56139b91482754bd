//! The edits that change the cluster to a candidate size, both as `--set` arguments and as changed lines of the user's
//! files.

use super::groups::{format_instance_types, is_autoscaled};
use crate::studies::shared::Source;
use crate::studies::shared::settings::node_group_setting;
use scenarios::SourceValue;
use scenarios::scenario::node_pools::declared_name;
use sim_eks::Model;
use sim_eks::plan::NodeGroup;
use std::sync::Arc;

/// A set of edits, as `--set` arguments and for display.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ConfigEdits {
    /// The `--set` arguments.
    pub sets: Vec<String>,
    /// The edits for display, such as `shop.toml:9: desired 6 → 9`.
    pub display_lines: Vec<String>,
}

/// The new size of a node group.
#[derive(Clone)]
pub(super) struct GroupSize {
    /// The index of the group.
    pub group_index: usize,
    pub nodes: u32,
    /// Whether the size includes spare nodes. An autoscaler would remove them, so the group's minimum size must be
    /// raised to keep them.
    pub has_headroom: bool,
    /// The value to which the group's maximum size is raised, if it is lower.
    pub required_max_size: u32,
    /// The new instance type, if it changes.
    pub instance_type: Option<String>,
}

/// The differences between a candidate and the current cluster.
#[derive(Clone, Default)]
pub(super) struct ResizePlan {
    pub groups: Vec<GroupSize>,
    pub other_edits: ConfigEdits,
}

type PlacesByKey = Vec<(&'static str, String)>;

/// The node groups as the user's files define them, with the file and line of each size setting.
pub(super) struct NodeGroupDefinitions {
    model: Arc<Model>,
    /// For each group, the lines of the user's files that set its size, and where Terraform sets each key.
    source_locations: Vec<(Vec<SourceValue>, PlacesByKey)>,
}

impl NodeGroupDefinitions {
    pub fn new(model: Arc<Model>, source: &Source<'_>, scenario: &str) -> NodeGroupDefinitions {
        let locate = |group: &NodeGroup| {
            let in_terraform = |key| Some((key, source.terraform_place_of_group(declared_name(group), key)?));
            (
                source.size_of_group(scenario, declared_name(group)),
                ["desired", "min", "max", "instance_type"].into_iter().filter_map(in_terraform).collect(),
            )
        };
        let positions = model.cluster.node_groups.iter().map(locate).collect();
        NodeGroupDefinitions { model, source_locations: positions }
    }

    /// Returns the edits that apply `resize`. `running_nodes` gives the number of nodes that a group ran in the
    /// simulation, and the group's desired size is raised to at least that number.
    pub fn edits_for(&self, resize: &ResizePlan, running_nodes: impl Fn(usize) -> u32) -> ConfigEdits {
        let mut changes = ConfigEdits::default();
        for size in &resize.groups {
            let (source_values, in_terraform) = &self.source_locations[size.group_index];
            let desired = size.nodes.max(running_nodes(size.group_index));
            changes.extend(&ConfigEdits::resize_group(&self.model, size, desired, source_values, in_terraform));
        }
        changes.extend(&resize.other_edits);
        changes
    }
}

impl ConfigEdits {
    /// Creates changes from settings that have no line in the user's files, and are therefore displayed as `--set`
    /// flags.
    pub fn from_set_arguments(sets: Vec<String>) -> ConfigEdits {
        let lines = if sets.is_empty() { Vec::new() } else { vec![reports::set_flags(&sets)] };
        ConfigEdits { sets, display_lines: lines }
    }

    pub fn extend(&mut self, other: &ConfigEdits) {
        self.sets.extend_from_slice(&other.sets);
        self.display_lines.extend_from_slice(&other.display_lines);
    }

    /// Returns the changes that resize a node group, lowering its minimum or raising its maximum as needed. `source_values`
    /// has the lines of the user's files that set the group's size, and `in_terraform` the place of each key.
    fn resize_group(
        model: &Model,
        size: &GroupSize,
        desired: u32,
        source_values: &[SourceValue],
        in_terraform: &[(&str, String)],
    ) -> ConfigEdits {
        let group = &model.cluster.node_groups[size.group_index];
        let is_autoscaled = is_autoscaled(model, group);
        let min = if is_autoscaled && size.has_headroom { size.nodes } else { group.min.min(size.nodes) };
        let max = group.max.max(desired).max(size.required_max_size);
        let declared = model.objects.daily_load.declared_nodes.get(&group.name).copied().unwrap_or(group.desired);
        let counts = [("desired", declared, desired), ("min", group.min, min), ("max", group.max, max)];
        let counts = counts.map(|(key, old, new)| (key, old.to_string(), new.to_string()));
        let new_type = size.instance_type.clone().map(|new| ("instance_type", format_instance_types(group), new));
        let keys: Vec<_> = counts.into_iter().chain(new_type).filter(|(_, old, new)| old != new).collect();

        let group_suffix = match (model.cluster.node_groups.len(), desired) {
            (1, _) => String::new(),
            (_, 0) => format!(" ({}, which no pod in your files needs)", group.name),
            _ => format!(" ({})", group.name),
        };
        let (mut changes, mut keys_not_in_files) = (ConfigEdits::default(), Vec::new());
        for (key, old, new) in &keys {
            let set = node_group_setting(group, key, new);
            changes.sets.push(set.clone());
            // Do not ask the user to raise the desired size, because the autoscaler launches the needed nodes itself.
            if *key == "desired" && is_autoscaled && desired > declared && min <= declared {
                continue;
            }
            if let Some((_, resource)) = in_terraform.iter().find(|(name, _)| name == key) {
                changes.display_lines.push(format!("{resource}: {} {old} → {new}", terraform_attribute(group, key)));
                continue;
            }
            match source_values.iter().find(|value| value.is(key)) {
                Some(SourceValue { file, line, key, value }) => {
                    changes
                        .display_lines
                        .push(format!("{}:{line}: {key} {value} → {new}{group_suffix}", file.display()));
                }
                // If the file omits the minimum or maximum, that key defaults to the desired size. Editing the desired
                // size is then enough.
                None if ["min", "max"].contains(key) && !is_autoscaled && !changes.display_lines.is_empty() => {}
                None => keys_not_in_files.push((set, format!("{key} {old} → {new}"))),
            }
        }
        let (sets, descriptions): (Vec<String>, Vec<String>) = keys_not_in_files.into_iter().unzip();
        if model.objects.nodes.is_empty() {
            changes.display_lines.extend(ConfigEdits::from_set_arguments(sets).display_lines);
        } else if !descriptions.is_empty() {
            let why = if desired == 0 { " (no pod in your files needs it)" } else { "" };
            changes.display_lines.push(format!(
                "node group {} of the running cluster: {}{why}",
                group.name,
                descriptions.join(", ")
            ));
        }
        changes
    }
}

/// Returns the attribute name of a node group key in `aws_eks_node_group` or `aws_autoscaling_group`.
fn terraform_attribute<'k>(group: &NodeGroup, key: &'k str) -> &'k str {
    match (key, group.managed) {
        ("min", _) => "min_size",
        ("max", _) => "max_size",
        ("desired", true) => "desired_size",
        ("desired", false) => "desired_capacity",
        ("instance_type", true) => "instance_types",
        _ => key,
    }
}
