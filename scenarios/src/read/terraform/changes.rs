//! Pairs the Terraform resources before and after a change, and classifies how each resource changes. The results
//! contain no attribute values except resource IDs.

use super::parser::PlanOrState;
use super::prior_state::{self, Action};
use super::resources::{Resource, ResourceMode};
use super::routes::is_default_route;
use super::source::comparison::{self, Replacement};
use super::{allow_list, digest, helm_releases, path_without_secrets};
use serde_json::Value;
use sim_kernel::{CompactSort, SortedMap, SortedSet};
use std::fmt;

/// The attributes that the importer reads only in part. A change to one of these attributes might not be simulated.
const PARTLY_IMPORTED_ATTRIBUTES: [&str; 4] = ["image_id", "user_data", "user_data_base64", "target_group_arns"];
/// The attributes of `aws_autoscaling_group` whose change starts an instance refresh, which by default keeps 90 % of the
/// instances healthy. Source: the documentation of that resource.
const REFRESH_TRIGGERS: [&str; 3] = ["launch_configuration", "launch_template", "mixed_instances_policy"];

/// A Terraform resource that is created, deleted, replaced or updated. Updates of only tags and descriptions do not
/// count.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ResourceChange {
    pub address: String,
    pub type_name: String,
    pub action: Action,
    /// Whether a plan or source states the order of a replacement. Two states do not.
    pub has_known_order: bool,
    /// Whether this resource type is part of the simulated cluster.
    pub is_simulated: bool,
    /// Whether an update changes attributes that the importer reads.
    pub changes_imported_attributes: bool,
    /// Whether an update changes attributes that the importer does not read.
    pub changes_discarded_attributes: bool,
    /// The paths of those attributes and Helm values, as far as they are known.
    pub unsimulated_edits: Vec<String>,
    /// An edited attribute that replaces the resource, unless it already has that value in AWS.
    pub may_be_replaced_by: Option<&'static str>,
    /// Whether an update makes some values unknown until apply. Such values are assumed to stay the same.
    pub has_unknown_values: bool,
    pub node_replacement: NodeReplacement,
    /// The resource's ID before the change.
    pub old_id: Option<String>,
    /// The line of source that the change edits, or that declares the resource.
    pub source_line: Option<String>,
}

/// How the nodes of a node group that is updated are replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeReplacement {
    No,
    /// EKS replaces them for a new Kubernetes version, AMI or launch template version, even if only its tags differ.
    RollingUpdate,
    /// Auto Scaling replaces self-managed nodes for a new launch template or instance types.
    InstanceRefresh {
        min_healthy_percent: u32,
    },
}

/// The location of a resource: the index of its plan or state, and its index within that document.
type ResourcePosition = (usize, usize);

/// Returns the resource changes from `before` to `after`, sorted by action and address.
///
/// Also modifies both arguments to make them comparable. A moved resource gets its new address in `before` too. A value
/// that is unknown until apply gets its old value in `after`.
pub(crate) fn diff_resources(
    before: &mut [(u32, PlanOrState)],
    after: &mut [(u32, PlanOrState)],
) -> Vec<ResourceChange> {
    if before.is_empty() || after.is_empty() {
        return Vec::new();
    }
    comparison::apply_moves(before, after);
    keep_undestroyed_resources(before, after);
    let mut changes = unsimulated_resource_changes(before, after);
    let pairs = pair_resources(before, after);
    for (old, new) in pairs {
        let old_document = old.map_or(0, |(document, _)| document);
        let mut old = old.map(|(document, index)| &mut before[document].1.root_module.resources[index]);
        // A deleted resource has no position in `after`, so use the index of its document in `before`. For a plan,
        // `before` and `after` list their documents in the same order.
        let document = new.map_or(old_document.min(after.len() - 1), |(document, _)| document);
        let PlanOrState { root_module: root, prior_state: prior, stale_resources, .. } = &mut after[document].1;
        let mut new = new.map(|(_, index)| &mut root.resources[index]);
        if let (Some(old), Some(new)) = (&mut old, &mut new) {
            old.copy_address_from(new);
            comparison::point_to_edit(old, new);
            // A replacement gets all new values.
            if let Some(kept) =
                comparison::without_ignored_edits(old, new).filter(|it| infer_action(old, it) == Action::Update)
            {
                **new = kept;
            }
            if infer_action(old, new) == Action::Update {
                comparison::keep_computed_values(old, new);
            }
        }
        stale_resources
            .extend(old.as_deref().filter(|old| prior_state::leaves_stale_references(old, new.as_deref())).cloned());
        let address = new.as_deref().or(old.as_deref()).map_or("", |resource| &resource.address);
        let planned = prior.as_ref().and_then(|prior| prior.actions.get(address).copied());
        changes.extend(classify_change(old.as_deref(), new, planned));
    }
    for change in changes.iter_mut().filter(|it| it.action == Action::Delete && it.source_line.is_some()) {
        change.source_line =
            comparison::line_of_remaining_instances(&change.address, after).or(change.source_line.take());
    }
    changes.compact_sort_by(|a, b| (a.action, &a.address).cmp(&(b.action, &b.address)));
    changes
}

/// Copies to `after` what a `removed` block only forgets, and the deleted add-ons that have `preserve`, whose software EKS
/// leaves running. Source: the EKS API reference, DeleteAddon.
fn keep_undestroyed_resources(before: &[(u32, PlanOrState)], after: &mut [(u32, PlanOrState)]) {
    let forgotten = Vec::from_iter(after.iter().flat_map(|(_, it)| it.forgotten.clone()));
    let is_forgotten = |address: &str| forgotten.iter().any(|it| comparison::is_within(address, it));
    for (address, digest) in before.iter().flat_map(|(_, it)| &it.unsimulated_digests).filter(|it| is_forgotten(it.0)) {
        after[0].1.unsimulated_digests.insert(address.clone(), *digest);
    }
    let deleted = pair_resources(before, after).into_iter().filter_map(|(old, new)| old.filter(|_| new.is_none()));
    for position @ (document, _) in deleted {
        let old = resource_at(before, position);
        let resources = &mut after[document.min(after.len() - 1)].1.root_module.resources;
        let is_same = |new: &Resource| ["cluster_name", "addon_name"].iter().all(|key| new.get(key) == old.get(key));
        let is_preserved = old.type_name == "aws_eks_addon" && old.flag("preserve") == Some(true);
        if is_preserved && !resources.iter().any(is_same) || is_forgotten(&old.address) {
            resources.push(old.clone());
        }
    }
}

fn resource_at(side: &[(u32, PlanOrState)], (document, index): ResourcePosition) -> &Resource {
    &side[document].1.root_module.resources[index]
}

fn managed_resource_positions(side: &[(u32, PlanOrState)]) -> Vec<ResourcePosition> {
    let all = side
        .iter()
        .enumerate()
        .flat_map(|(at, (_, it))| (0..it.root_module.resources.len()).map(move |index| (at, index)));
    all.filter(|position| resource_at(side, *position).mode == ResourceMode::Managed).collect()
}

/// Pairs resources in three passes: by address and ID, by ID alone (a move), and by address alone (a replacement).
fn pair_resources(
    before: &[(u32, PlanOrState)],
    after: &[(u32, PlanOrState)],
) -> Vec<(Option<ResourcePosition>, Option<ResourcePosition>)> {
    type Key = fn(&Resource) -> Option<[&str; 2]>;
    let keys: [Key; 3] = [
        |it| Some([it.address.as_str(), it.text("id")?]),
        |it| Some([it.type_name.as_str(), it.text("id")?]),
        |it| Some([it.address.as_str(), ""]),
    ];
    let (mut old, mut new, mut pairs) =
        (managed_resource_positions(before), managed_resource_positions(after), Vec::new());
    for key in keys {
        let mut by_key: SortedMap<Option<[&str; 2]>, Vec<ResourcePosition>> = SortedMap::new();
        old.iter().rev().for_each(|at| by_key.entry(key(resource_at(before, *at))).or_default().push(*at));
        new.retain(|at| {
            let counterpart = key(resource_at(after, *at)).and_then(|key| by_key.get_mut(&Some(key))?.pop());
            pairs.extend(counterpart.map(|counterpart| (Some(counterpart), Some(*at))));
            counterpart.is_none()
        });
        old = by_key.into_values().flatten().collect();
        old.compact_sort();
    }
    pairs.extend(old.into_iter().map(|at| (Some(at), None)).chain(new.into_iter().map(|at| (None, Some(at)))));
    pairs
}

impl ResourceChange {
    fn new(address: &str, type_name: &str, action: Action) -> ResourceChange {
        ResourceChange {
            address: address.to_owned(),
            type_name: type_name.to_owned(),
            action,
            has_known_order: false,
            is_simulated: allow_list::is_simulated_type(type_name),
            changes_imported_attributes: false,
            changes_discarded_attributes: false,
            unsimulated_edits: Vec::new(),
            may_be_replaced_by: None,
            has_unknown_values: false,
            node_replacement: NodeReplacement::No,
            old_id: None,
            source_line: None,
        }
    }

    /// Returns the verb that describes the action.
    pub fn verb(&self) -> ChangeVerb {
        match self.action {
            Action::Create => ChangeVerb::Created,
            Action::Update => ChangeVerb::Changed,
            Action::Delete => ChangeVerb::Deleted,
            Action::Replace | Action::CreateBeforeDestroy => ChangeVerb::Replaced,
        }
    }
}

/// The verb in a sentence about a changed object. `Display` prints the singular form, such as `is deleted`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChangeVerb {
    Created,
    Changed,
    Deleted,
    Replaced,
}

impl ChangeVerb {
    /// Returns the past participle, such as `deleted`.
    pub fn participle(self) -> &'static str {
        match self {
            ChangeVerb::Created => "created",
            ChangeVerb::Changed => "changed",
            ChangeVerb::Deleted => "deleted",
            ChangeVerb::Replaced => "replaced",
        }
    }
}

impl fmt::Display for ChangeVerb {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "is {}", self.participle())
    }
}

/// Classifies the change of one resource, or returns `None` if nothing relevant changes.
fn classify_change(
    old: Option<&Resource>,
    new: Option<&mut Resource>,
    planned: Option<Action>,
) -> Option<ResourceChange> {
    let action = match (old, new.as_deref()) {
        (Some(old), Some(new)) => planned.filter(|it| *it != Action::Delete).unwrap_or_else(|| infer_action(old, new)),
        (Some(_), None) => Action::Delete,
        (None, _) => Action::Create,
    };
    let either = new.as_deref().or(old)?;
    let mut change = ResourceChange::new(&either.address, &either.type_name, action);
    change.source_line = either.source.as_ref().map(|it| it.declaration.clone());
    // Routes to other private networks are not simulated.
    change.is_simulated &=
        either.type_name != "aws_route" || either.text("destination_cidr_block").is_some_and(is_default_route);
    (change.has_known_order, change.old_id) =
        (planned.is_some() || either.source.is_some(), old.and_then(|old| old.text("id")).map(str::to_owned));
    let (Action::Update, Some(old), Some(new)) = (action, old, new) else { return Some(change) };
    change.node_replacement = node_replacement_of(old, new);
    let mut attributes = Value::Object(std::mem::take(&mut new.attributes));
    // What source leaves unknown has a diagnostic of its own.
    change.has_unknown_values = new.source.is_none()
        && restore_unknown_values(&mut attributes, &mut new.after_unknown, &Value::Object(old.attributes.clone()));
    if let Value::Object(attributes) = attributes {
        new.attributes = attributes;
    }
    change.changes_imported_attributes =
        digest::of_attributes(&old.attributes) != digest::of_attributes(&new.attributes);
    change.unsimulated_edits = unsimulated_edits(old, new);
    change.changes_discarded_attributes = !change.unsimulated_edits.is_empty()
        || new.source.is_none() && old.discarded_attributes_hash != new.discarded_attributes_hash;
    if new.source.is_some() {
        change.may_be_replaced_by = comparison::replacing_attributes(old, new, Replacement::Possible).pop();
    }
    let matters =
        change.changes_imported_attributes || change.changes_discarded_attributes || change.has_unknown_values;
    (matters || change.node_replacement != NodeReplacement::No).then_some(change)
}

/// Infers the action from two versions of a resource.
fn infer_action(old: &Resource, new: &Resource) -> Action {
    if new.source.is_some() {
        return comparison::action_of(old, new);
    }
    let differs = |key: &str| old.get(key).map(digest::of_value) != new.get(key).map(digest::of_value);
    if old.type_name == "aws_eks_node_group"
        && !comparison::replacing_attributes(old, new, Replacement::Certain).is_empty()
    {
        // Two node groups cannot have the same name, so the new one can be created first only if the name changes.
        if differs("node_group_name") { Action::CreateBeforeDestroy } else { Action::Replace }
    } else if differs("id") {
        Action::CreateBeforeDestroy
    } else {
        Action::Update
    }
}

fn node_replacement_of(old: &Resource, new: &Resource) -> NodeReplacement {
    let is_planned = new.source.is_none();
    let differs = |path: &str| is_planned && new.is_unknown(path) || old.get(path) != new.get(path);
    let has_other_template = || {
        REFRESH_TRIGGERS
            .into_iter()
            .chain(new.texts("instance_refresh.triggers"))
            .any(|key| is_planned && new.contains_unknown_value(key) || differs(key))
    };
    match new.type_name.as_str() {
        "aws_eks_node_group" if ["version", "release_version", "launch_template.version"].into_iter().any(differs) => {
            NodeReplacement::RollingUpdate
        }
        "aws_autoscaling_group" if new.get("instance_refresh.strategy").is_some() && has_other_template() => {
            let percent = new.count("instance_refresh.preferences.min_healthy_percentage");
            NodeReplacement::InstanceRefresh { min_healthy_percent: percent.map_or(90, |it| it.min(100) as u32) }
        }
        _ => NodeReplacement::No,
    }
}

fn unsimulated_edits(old: &Resource, new: &Resource) -> Vec<String> {
    let [before, after] = [old, new].map(|resource| {
        let mut digests = resource.source.as_ref().map(|it| it.discarded.clone()).unwrap_or_default();
        for (key, value) in resource.attributes.iter().filter(|it| PARTLY_IMPORTED_ATTRIBUTES.contains(&it.0.as_str()))
        {
            digests.insert(key.clone(), digest::of_value(value));
        }
        if resource.type_name == "helm_release" {
            add_leaf_digests("", &helm_releases::unsimulated_values(resource), &mut digests);
        }
        digests
    });
    let paths = SortedSet::from_iter(before.keys().chain(after.keys()));
    let digest = |side: &SortedMap<String, u64>, path: &String| side.get(path).copied().unwrap_or(0);
    let edited = paths.into_iter().filter(|it| digest(&before, it) != digest(&after, it));
    Vec::from_iter(SortedSet::from_iter(edited.map(|it| path_without_secrets(it))))
}

fn add_leaf_digests(path: &str, value: &Value, digests: &mut SortedMap<String, u64>) {
    match value {
        Value::Null => {}
        Value::Object(fields) => {
            for (key, value) in fields {
                add_leaf_digests(format!("{path}.{key}").trim_start_matches('.'), value, digests);
            }
        }
        // In Helm's values, 0 and false override a default.
        leaf => _ = digests.insert(path.to_owned(), digest::of_value(&leaf.to_string().into())),
    }
}

/// Restores the old values of the attributes that are unknown until apply. Skips the IDs of other resources, which are
/// resolved separately. Returns whether any restored attribute could affect the simulation.
fn restore_unknown_values(new: &mut Value, unknown: &mut Value, old: &Value) -> bool {
    match (new, unknown) {
        (Value::Object(new), Value::Object(unknown)) => {
            let mut matters = false;
            unknown.retain(|key, flags| {
                let is_whole = *flags == true || flags.as_array().is_some_and(|it| it.contains(&Value::Bool(true)));
                if is_reference_attribute(key) {
                    return true;
                } else if !is_whole {
                    matters |= new.get_mut(key).is_some_and(|value| restore_unknown_values(value, flags, &old[key]));
                    return true;
                }
                // A changed `version` is already reported, either as a node replacement or as a change to an attribute
                // that is not simulated.
                matters |= !digest::is_ignored_attribute(key) && key != "version" && key != "release_version";
                new.remove(key);
                new.extend(old.get(key).map(|value| (key.clone(), value.clone())));
                false
            });
            matters
        }
        (Value::Array(new), Value::Array(unknown)) => {
            let blocks = new.iter_mut().zip(unknown).enumerate();
            blocks.fold(false, |matters, (index, (new, unknown))| {
                restore_unknown_values(new, unknown, &old[index]) | matters
            })
        }
        _ => false,
    }
}

fn is_reference_attribute(key: &str) -> bool {
    key.ends_with("_id")
        || key.ends_with("_ids")
        || key.contains("target_group")
        || ["subnets", "subnet_mapping"].contains(&key)
        || ["id", "security_groups", "vpc_zone_identifier", "launch_configuration", "route", "ingress", "egress"]
            .contains(&key)
}

/// Returns the changes to resources that are not simulated. Changes are detected by comparing the hashes of the
/// resources' attributes.
fn unsimulated_resource_changes(before: &[(u32, PlanOrState)], after: &[(u32, PlanOrState)]) -> Vec<ResourceChange> {
    let digests = |side: &[(u32, PlanOrState)]| {
        let mut sums: SortedMap<String, u64> = SortedMap::new();
        for (address, digest) in side.iter().flat_map(|(_, document)| &document.unsimulated_digests) {
            sums.entry(address.clone()).and_modify(|sum| *sum = sum.wrapping_add(*digest)).or_insert(*digest);
        }
        sums
    };
    let (old, new) = (digests(before), digests(after));
    let planned =
        |address: &String| after.iter().find_map(|(_, it)| it.prior_state.as_ref()?.actions.get(address).copied());
    let change = |address: &String| {
        let type_name = allow_list::unsimulated_type_in_address(address);
        let action = match (old.get(address), new.get(address)) {
            (None, _) => {
                (type_name.is_empty() || allow_list::is_risky_to_create(type_name)).then_some(Action::Create)?
            }
            (_, None) => Action::Delete,
            (old, new) => {
                planned(address).filter(|it| it.is_replacement()).or((old != new).then_some(Action::Update))?
            }
        };
        Some(ResourceChange { is_simulated: false, ..ResourceChange::new(address, type_name, action) })
    };
    old.keys().chain(new.keys()).collect::<SortedSet<_>>().into_iter().filter_map(change).collect()
}

/// Removes resources from `shared`, a plan or state that applies both before and after the change. A resource is
/// removed if one of the compared documents in `sides` manages it too. The copy in `shared` would otherwise hide the
/// change.
pub(crate) fn remove_compared_resources(shared: &mut PlanOrState, sides: &[&PlanOrState]) {
    let resources =
        sides.iter().flat_map(|side| &side.root_module.resources).filter(|it| it.mode == ResourceMode::Managed);
    // A cluster's ID is its name, which is unique only within a Region and account, so prefer the ARN.
    let key = |it: &Resource| Some((it.type_name.clone(), it.text("arn").or(it.text("id"))?.to_owned()));
    let managed: SortedSet<(String, String)> = resources.filter_map(key).collect();
    shared.root_module.resources.retain(|resource| key(resource).is_none_or(|key| !managed.contains(&key)));
}
