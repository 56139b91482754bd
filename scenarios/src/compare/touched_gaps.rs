//! Decides whether a change touches what is not known on either side. Only the edits that are known to leave a gap alone
//! are listed, so a new key touches it.

use super::Comparison;
use super::edited_parts::{EVICTION_KEYS, ROLLOUT_KEYS, SHUTDOWN_KEYS, is_among};
use super::edits::Edit;
use super::scenario_trees::EKSCTL_KEY;
use super::sides::{AFTER, BEFORE, ComparisonInputs};
use super::unsimulated_changes::has_same_content;
use crate::tables::imported::Imported;
use crate::tables::object_references::ReferenceKind;
use crate::tables::set_overrides::derived_keys::SCHEDULING_KEYS;
use crate::tables::tree::{Item, Node};
use sim_eks::objects::SettingGroup;
use sim_kernel::SortedSet;

/// The keys of a workload that say neither where its pods fit nor what they need there.
const SOFTWARE_KEYS: &str =
    "image image_size image_pull_policy readiness_probe liveness_probe startup_probe termination_grace";
const WORKLOAD_LISTS: &str = "deployments jobs disruption_budgets services load_balancers routes calls volume_claims";

fn only_adds_nodes(edit: &Edit) -> bool {
    let count =
        |items: &[Item]| if let Node::Integer(text) = &items.first()?.node { text.parse::<u64>().ok() } else { None };
    let is_size = matches!(
        edit.path_segments()[..],
        ["cluster", "node_groups", _, "min" | "desired" | "max"]
            | [EKSCTL_KEY, _, _, "minSize" | "desiredCapacity" | "maxSize"]
    );
    is_size && count(&edit.before).zip(count(&edit.after)).is_some_and(|(before, after)| after > before)
}

fn touches(edit: &Edit, group: SettingGroup) -> bool {
    match (&edit.path_segments()[..], group) {
        (["dependencies", ..], _) => group == SettingGroup::Databases || group == SettingGroup::Topology,
        (_, SettingGroup::Databases) => edit.path[0].text() == "calls",
        (["deployments" | "jobs", _, key, ..], _)
            if [SOFTWARE_KEYS, ROLLOUT_KEYS, EVICTION_KEYS, SHUTDOWN_KEYS].iter().any(|keys| is_among(key, keys)) =>
        {
            false
        }
        (_, SettingGroup::Topology | SettingGroup::Nodes) => true,
        ([list, ..], _) => !is_among(list, WORKLOAD_LISTS) && !only_adds_nodes(edit),
        ([], _) => true,
    }
}

pub(super) fn edits_selector_of_unread_pods(sides: &ComparisonInputs<'_>, imports: [&Imported; 2]) -> bool {
    let references = imports.iter().flat_map(|it| &it.references.all);
    let empty = references.filter(|it| it.kind == ReferenceKind::Selection && it.problem.is_some());
    let empty = SortedSet::from_iter(empty.map(|it| it.source.replace(" default/", " ")));
    let objects = [BEFORE, AFTER].map(|side| sides.objects_by_identity(side));
    objects.iter().flat_map(|it| it.keys()).any(|identity @ (kind, name)| {
        let [old, new] = objects.each_ref().map(|side| side.get(identity));
        empty.contains(&format!("{kind} {}", name.trim_start_matches("default/")))
            && old.zip(new).is_none_or(|(old, new)| !has_same_content(&old.1, &new.1))
    })
}

impl Comparison {
    /// Returns whether the effect of the change may depend on these settings. None stands for any.
    pub fn depends_on(&self, settings: &[SettingGroup]) -> bool {
        let settings = if settings.is_empty() { &[SettingGroup::Topology] } else { settings };
        self.scenario_trees.is_none()
            || !self.transitions.is_empty() && settings != [SettingGroup::Databases]
            || self.edits().any(|edit| settings.iter().any(|group| touches(edit, *group)))
    }

    /// Returns whether the change affects where the pods of an existing workload run.
    pub fn edits_scheduling(&self) -> bool {
        self.edits().any(|it| matches!(it.path_segments()[..], ["deployments" | "jobs", _, key, ..] if SCHEDULING_KEYS.contains(&key)))
    }

    /// Returns whether the change may harm a workload that is not in the input: it changes the cluster, or takes away
    /// something that the workload may use.
    pub fn may_harm_unread_workloads(&self) -> bool {
        let is_own_matter = |edit: &Edit| match edit.path_segments()[..] {
            ["deployments" | "jobs", _, "labels", ..] => false,
            ["deployments" | "jobs" | "disruption_budgets", _, _, ..] | ["network", "ports", ..] => true,
            [list, _] => is_among(list, WORKLOAD_LISTS) && edit.before.is_empty(),
            _ => only_adds_nodes(edit),
        };
        self.scenario_trees.is_none() && (self.before.is_some() || self.after.is_some())
            || !self.transitions.is_empty()
            || !self.emptied_services.is_empty()
            || self.edits_selector_of_unread_pods
            || self.unsimulated.iter().any(|it| it.is_removal)
            || !self.edits().all(is_own_matter)
    }
}
