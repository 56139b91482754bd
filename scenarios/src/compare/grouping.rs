//! Groups the edits to a scenario into changes that can each be applied alone.
//!
//! Edits that concern the same part of the cluster (the same [`EditTopic`]) form one group. An edit that adds or
//! removes a table is grouped with the edits that add or remove references to that table. If a group still gives an
//! invalid model when applied alone, it is merged with the groups that it depends on.

use super::edits::Edit;
use super::scenario_trees::{EKSCTL_KEY, ScenarioTrees};
use super::{Change, descriptions};
use crate::load::{Extras, Request, load_model};
use crate::read::terraform::ResourceChange;
use sim_kernel::{SortedMap, SortedSet};

/// The maximum number of models that are loaded to validate the groups of edits.
const VALIDATION_LOADS_MAX: usize = 40;

/// The part of the cluster that an edit concerns. Changes are listed in the order of these variants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EditTopic {
    /// The kind of file that describes the cluster changes: either the old or the new input has an eksctl file, but not
    /// both. Old and new cluster settings cannot be mixed in that case.
    ClusterFileKind,
    /// A node group, a NodePool or a Fargate profile.
    NodeSource(String),
    Nat,
    ApiEndpoint,
    /// Zones, subnets and address ranges.
    NetworkLayout,
    SecurityGroups,
    VpcEndpoints,
    KubernetesVersion,
    /// A workload together with the objects that have the same name, such as its Service. Any other named item in a
    /// scenario list has this topic too.
    NamedObject(String),
    Parameter(String),
    Other(String),
    /// Pod placement and free IP addresses, which change as a consequence of changes to nodes or workloads.
    PodPlacement,
}

/// Returns the topics of an edit. Most edits have exactly one topic. The exception is an edit to the list of node
/// groups, NodePools or Fargate profiles that use a subnet or security group. Such an edit has one topic for each added
/// or removed name.
pub(super) fn topics_of_edit(edit: &Edit) -> Vec<EditTopic> {
    let topic = match edit.path_segments()[..] {
        [EKSCTL_KEY] | ["cluster"] => EditTopic::ClusterFileKind,
        ["network", "subnets" | "security_groups", _, "node_groups" | "node_pools" | "fargate_profiles"]
        | ["network", "assumed_members"] => {
            let users = edit.added_or_removed_strings().into_iter().map(|name| EditTopic::NodeSource(name.to_owned()));
            return users
                .chain(edit.added_or_removed_strings().is_empty().then_some(EditTopic::NetworkLayout))
                .collect();
        }
        ["network", "subnets", _, "node_addresses" | "available_addresses"] => EditTopic::PodPlacement,
        [_, _, "observed_pods" | "container_history", ..] | [_, "observed_pods" | "container_history", ..] => {
            EditTopic::PodPlacement
        }
        ["add_on_history", ..] => EditTopic::PodPlacement,
        ["cluster", "version"] | ["cluster", "node_groups", _, "version"] | [EKSCTL_KEY, "metadata", "version"] => {
            EditTopic::KubernetesVersion
        }
        ["cluster", "node_groups" | "fargate_profiles", name, ..]
        | [EKSCTL_KEY, "managedNodeGroups" | "nodeGroups" | "fargateProfiles", name, ..]
        | ["node_pools" | "observed_nodes", name, ..] => EditTopic::NodeSource(name.to_owned()),
        ["network", "nat" | "nat_gateways", ..]
        | ["network", "subnets", _, "nat_gateway"]
        | [EKSCTL_KEY, "vpc", "nat", ..] => EditTopic::Nat,
        ["network", "access" | "public_access_cidrs"]
        | [EKSCTL_KEY, "vpc", "clusterEndpoints" | "publicAccessCIDRs", ..]
        | [EKSCTL_KEY, "privateCluster", ..] => EditTopic::ApiEndpoint,
        ["network", "ports", id, ..] => EditTopic::NamedObject(id.to_owned()),
        ["network", "security_groups", ..] => EditTopic::SecurityGroups,
        ["network", "vpc_endpoints"] => EditTopic::VpcEndpoints,
        ["network", ..] | ["cluster", "zones" | "region"] | [EKSCTL_KEY, "vpc" | "availabilityZones", ..] => {
            EditTopic::NetworkLayout
        }
        ["parameters", name, ..] => EditTopic::Parameter(name.to_owned()),
        [EKSCTL_KEY | "cluster", key, ..] => EditTopic::Other(key.to_owned()),
        [_, id, ..] if matches!(edit.path[1], super::edits::PathSegment::ListItem(_)) => {
            EditTopic::NamedObject(id.to_owned())
        }
        _ => EditTopic::Other(edit.path[0].text().to_owned()),
    };
    vec![topic]
}

/// A union-find structure over topics. It maps each topic to its parent.
#[derive(Default)]
struct DisjointSets(SortedMap<EditTopic, EditTopic>);

impl DisjointSets {
    /// Returns the representative of a topic's set, which is its smallest member.
    fn representative(&self, topic: &EditTopic) -> EditTopic {
        std::iter::successors(Some(topic), |topic| self.0.get(*topic)).last().unwrap_or(topic).clone()
    }

    fn merge_sets<'t>(&mut self, topics: impl IntoIterator<Item = &'t EditTopic>) {
        let mut representatives: SortedSet<EditTopic> =
            topics.into_iter().map(|topic| self.representative(topic)).collect();
        if let Some(first) = representatives.pop_first() {
            self.0.extend(representatives.into_iter().map(|other| (other, first.clone())));
        }
    }
}

pub(super) fn group_into_changes(trees: &ScenarioTrees, edits: Vec<Edit>, resources: &[ResourceChange]) -> Vec<Change> {
    let edit_topics: Vec<Vec<EditTopic>> = edits.iter().map(topics_of_edit).collect();
    let sets = link_related_topics(&edits, &edit_topics);
    let mut groups: SortedMap<EditTopic, Vec<Edit>> = SortedMap::new();
    for (edit, topics) in edits.into_iter().zip(&edit_topics) {
        groups.entry(sets.representative(&topics[0])).or_default().push(edit);
    }
    let groups = merge_invalid_groups(trees, groups.into_values().collect());
    groups.into_iter().map(|edits| descriptions::describe_change(trees, edits, resources)).collect()
}

fn link_related_topics(edits: &[Edit], edit_topics: &[Vec<EditTopic>]) -> DisjointSets {
    let mut sets = DisjointSets::default();
    let all = || edits.iter().zip(edit_topics);
    let mut by_name: SortedMap<&str, Vec<&EditTopic>> = SortedMap::new();
    for (id, topics) in all().filter_map(|(edit, topics)| Some((edit.added_or_removed_item_id()?, topics))) {
        by_name.entry(id.rsplit('/').next().unwrap_or(id)).or_default().extend(topics);
    }
    for (edit, topics) in all().filter(|(_, topics)| topics[0] != EditTopic::PodPlacement) {
        let named =
            edit.added_or_removed_strings().into_iter().filter_map(|text| by_name.get(text.rsplit('/').next()?));
        sets.merge_sets(topics.iter().chain(named.flatten().copied()));
    }
    // A new node group may replace an old one, so keep additions and deletions in one change. The deletion alone could
    // leave the cluster without nodes.
    let node_edits = || all().filter(|(_, topics)| matches!(topics[0], EditTopic::NodeSource(_)));
    let added_or_removed = || node_edits().filter(|(edit, _)| edit.added_or_removed_item_id().is_some());
    if added_or_removed().any(|(edit, _)| edit.before.is_empty())
        && added_or_removed().any(|(edit, _)| edit.after.is_empty())
    {
        sets.merge_sets(added_or_removed().flat_map(|(_, topics)| topics));
    }
    if let Some(cause) = edit_topics
        .iter()
        .flatten()
        .filter(|it| matches!(it, EditTopic::NodeSource(_) | EditTopic::NamedObject(_)))
        .min()
    {
        sets.merge_sets([cause, &EditTopic::PodPlacement]);
    }
    if edit_topics.iter().any(|topics| topics[0] == EditTopic::ClusterFileKind) {
        let is_cluster_edit = |edit: &Edit| {
            [EKSCTL_KEY, "cluster", "network", "observed_nodes", "parameters"].contains(&edit.path_segments()[0])
        };
        sets.merge_sets(all().filter(|(edit, _)| is_cluster_edit(edit)).flat_map(|(_, topics)| topics));
    }
    sets
}

/// Merges groups of edits that cannot be applied alone. A group that gives an invalid model is merged with the first
/// other group that makes the model valid. If there is no such group, all groups are merged into one.
fn merge_invalid_groups(trees: &ScenarioTrees, mut groups: Vec<Vec<Edit>>) -> Vec<Vec<Edit>> {
    let mut checks = 0;
    let mut is_valid = |parts: &[&Vec<Edit>]| {
        checks += 1;
        let request = Request { scenario: "steady-state", cluster: None, sets: &[], still: false };
        let imported = || trees.tree_to_imported(trees.tree_with_edits(parts.iter().copied().flatten()));
        checks > VALIDATION_LOADS_MAX
            || load_model(&request, Extras { imported: Some(&imported()), ..Extras::default() }).is_ok()
    };
    if groups.len() < 2 || !is_valid(&[]) {
        return groups;
    }
    // An edit that only changes values of an existing object does not depend on any other group.
    let is_independent = |edit: &Edit| {
        matches!(topics_of_edit(edit)[0], EditTopic::NamedObject(_) | EditTopic::PodPlacement)
            && edit.added_or_removed_item_id().is_none()
    };
    let mut at = 0;
    while at < groups.len() {
        if groups[at].iter().all(is_independent) || is_valid(&[&groups[at]]) {
            at += 1;
            continue;
        }
        let Some(other) = (0..groups.len()).find(|other| *other != at && is_valid(&[&groups[at], &groups[*other]]))
        else {
            return vec![groups.concat()];
        };
        let last = groups.remove(at.max(other));
        groups[at.min(other)].extend(last);
        at += usize::from(other > at);
    }
    groups
}
