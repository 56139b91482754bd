//! The prior state of a Terraform plan, and the planned action for each resource.
//!
//! Terraform refreshes the prior state before it plans. The prior state thus already includes the changes in
//! `resource_drift`, so drift is not treated as a planned change. The prior state also includes the resources that the
//! plan imports.

use super::resources::{Resource, ResourceMode};
use sim_kernel::{SortedMap, SortedSet};

/// The resource types whose deletion can leave a stale copy or ID in another resource. Route tables and security groups
/// hold inline copies of their routes and rules. A route holds the ID of its NAT gateway, and an Auto Scaling group the
/// target groups that are attached to it.
const STALE_REFERENCE_TYPES: [&str; 7] = [
    "aws_autoscaling_attachment",
    "aws_autoscaling_traffic_source_attachment",
    "aws_route",
    "aws_security_group_rule",
    "aws_vpc_security_group_ingress_rule",
    "aws_vpc_security_group_egress_rule",
    "aws_nat_gateway",
];

/// The planned action for a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Action {
    Delete,
    /// Deletes the resource, then creates its replacement.
    Replace,
    /// Creates the replacement, then deletes the resource (`create_before_destroy`).
    CreateBeforeDestroy,
    Create,
    Update,
}

/// The hash of the attributes of each resource that is not simulated, by resource address.
pub(super) type DigestsByAddress = SortedMap<String, u64>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct PriorState {
    /// Managed resources and data sources.
    pub resources: Vec<Resource>,
    pub unsimulated_digests: DigestsByAddress,
    /// The planned actions, by resource address. A resource has no entry if it is unchanged, or if Terraform only
    /// removes it from the state without destroying it.
    pub actions: SortedMap<String, Action>,
}

/// The contents of `resource_changes`.
#[derive(Default)]
pub(super) struct ResourceChanges {
    /// Whether `resource_changes` is non-empty.
    pub has_entries: bool,
    /// The prior values of the changed resources.
    pub before: PriorState,
    /// Maps the previous address of each moved resource to its new address.
    pub moved_addresses: SortedMap<String, String>,
}

impl Action {
    /// Parses a plan's action list, such as `["delete", "create"]`.
    pub(super) fn parse(actions: &[&str]) -> Option<Action> {
        match actions {
            ["create"] | ["create", "forget"] | ["forget", "create"] => Some(Action::Create),
            ["update"] => Some(Action::Update),
            ["delete"] => Some(Action::Delete),
            ["delete", "create"] => Some(Action::Replace),
            ["create", "delete"] => Some(Action::CreateBeforeDestroy),
            _ => None,
        }
    }

    pub fn is_replacement(self) -> bool {
        matches!(self, Action::Replace | Action::CreateBeforeDestroy)
    }
}

impl PriorState {
    /// Adds the resources that the prior state lacks, using `changes` and the planned values.
    ///
    /// Also adds to `planned` the resources that the plan omits although they will still exist. These are the resources
    /// that `-target` excludes, and the resources that Terraform removes from its state without destroying them.
    pub fn add_missing_resources(
        &mut self,
        changes: ResourceChanges,
        planned: &mut Vec<Resource>,
        planned_digests: &mut DigestsByAddress,
    ) {
        self.actions = changes.before.actions;
        if self.resources.iter().all(|resource| resource.mode == ResourceMode::Data)
            && self.unsimulated_digests.is_empty()
        {
            let is_unchanged = |address: &String| !self.actions.contains_key(address);
            let known = address_set(&self.resources);
            let exists =
                |it: &&Resource| !known.contains(&it.address) && (changes.has_entries || it.get("id").is_some());
            self.resources.extend(planned.iter().filter(exists).filter(|it| is_unchanged(&it.address)).cloned());
            self.unsimulated_digests = planned_digests.clone();
            self.unsimulated_digests.retain(|address, _| is_unchanged(address));
        }
        self.apply_moves(&changes.moved_addresses, planned);
        let known = address_set(&self.resources);
        self.resources.extend(changes.before.resources.into_iter().filter(|it| !known.contains(&it.address)));
        for (address, digest) in changes.before.unsimulated_digests {
            self.unsimulated_digests.entry(address).or_insert(digest);
        }
        // If the plan has `resource_changes`, it lists every deletion there, so all other prior resources survive.
        // Without `resource_changes`, a resource that is missing from the planned values may have been deleted. Such a
        // resource is not added to `planned`, unless the plan has no planned values at all.
        let is_listed = changes.has_entries || planned.is_empty();
        let survives = |address: &String| is_listed && self.actions.get(address) != Some(&Action::Delete);
        let known = address_set(planned);
        let others = self.resources.iter().filter(|it| !known.contains(&it.address));
        planned.extend(others.filter(|it| it.mode == ResourceMode::Data || survives(&it.address)).cloned());
        for (address, digest) in self.unsimulated_digests.iter().filter(|(address, _)| survives(address)) {
            planned_digests.entry(address.clone()).or_insert(*digest);
        }
    }

    /// Updates the addresses of moved resources, unless the prior state already uses the new addresses.
    fn apply_moves(&mut self, moved: &SortedMap<String, String>, planned: &[Resource]) {
        let known = address_set(&self.resources);
        let planned: SortedMap<&String, &Resource> = planned.iter().map(|it| (&it.address, it)).collect();
        for resource in &mut self.resources {
            if let Some(address) = moved.get(&resource.address).filter(|address| !known.contains(*address)) {
                match planned.get(address) {
                    Some(moved_resource) => resource.copy_address_from(moved_resource),
                    None => resource.address.clone_from(address),
                }
            }
        }
        for (previous, address) in moved {
            if !self.unsimulated_digests.contains_key(address)
                && let Some(digest) = self.unsimulated_digests.remove(previous)
            {
                self.unsimulated_digests.insert(address.clone(), digest);
            }
        }
    }
}

fn address_set(resources: &[Resource]) -> SortedSet<String> {
    resources.iter().map(|resource| resource.address.clone()).collect()
}

/// Whether other resources may keep a stale copy or ID of `old` after the plan is applied. `new` is the planned version
/// of the resource, or `None` if the plan deletes it.
pub(super) fn leaves_stale_references(old: &Resource, new: Option<&Resource>) -> bool {
    let differs = |new: &Resource| match old.type_name.as_str() {
        "aws_nat_gateway" => old.get("id") != new.get("id"),
        _ => old.attributes != new.attributes,
    };
    old.mode == ResourceMode::Managed
        && STALE_REFERENCE_TYPES.contains(&old.type_name.as_str())
        && new.is_none_or(differs)
}
